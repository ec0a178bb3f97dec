//! What `meridian doctor` checks: a running region, or this machine before a start.
//!
//! Flags decide. Without any, the first of these applies: a region named by the environment or a context, a server running on
//! this machine, the machine itself.
//!
//! **Tests**  `chaos/live/python/cli/conventions.py`.

use super::region::STATUS;
use crate::finding::{Finding, Level};
use crate::server_cmd::ServerArgs;
use client::access::{Caller, WebUrl};
use client::exit::Failure;
use client::node::NodeClient;
use client::notice::Notice;
use client::runtime::block_on;
use server::{ServerConfig, preflight};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;
use term::flags::{AdminApiArgs, AuthArgs, ConnectionArgs, RegionArgs, request_timeout};

/// How long the process on the local HTTP port may take to identify itself.
const PROBE_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Debug, clap::Args)]
pub(super) struct TargetArgs {
    /// Check whether a server can start on this machine; any flag of `meridian server` implies this
    #[arg(long, conflicts_with = "running_region")]
    preflight: bool,
    #[command(flatten, next_help_heading = "A running region (requires a super user)")]
    running: Option<RunningArgs>,
    #[command(flatten, next_help_heading = "Before a start (the flags of `meridian server`)")]
    server: Option<ServerArgs>,
}

/// Any of these flags selects a running region. The shared connection flags would clash with the server's.
#[derive(Debug, clap::Args)]
#[group(id = "running_region", multiple = true, conflicts_with_all = ["data", "config", "broker_conf"])]
struct RunningArgs {
    /// Check the region that `meridian admin` would connect to
    #[arg(long)]
    running: bool,
    /// Address of the admin API of any node; --tls-cert and --tls-key are then the client certificate and key
    /// [env: MERIDIAN_ADMIN_URL]
    #[arg(long, value_name = "URL")]
    admin_url: Option<String>,
    /// Check the region of this context (see `meridian context`) [env: MERIDIAN_CONTEXT]
    #[arg(long, value_name = "NAME")]
    context: Option<String>,
    /// File with a token, or token:… for the token itself [env: MERIDIAN_AUTH_TOKEN]
    #[arg(long, value_name = "FILE")]
    auth_token: Option<String>,
    /// Authentication plugin: token, basic, tls, or the Pulsar class name of one of these
    #[arg(long, value_name = "NAME", hide_short_help = true)]
    auth_plugin: Option<String>,
    /// Parameters of the authentication plugin: token:…, file:…, key:value,… or JSON
    #[arg(long, value_name = "TEXT", hide_short_help = true)]
    auth_params: Option<String>,
    /// CA certificates for verifying servers [env: MERIDIAN_TLS_TRUST_CERTS] [default: the system trust store]
    #[arg(long, value_name = "FILE", alias = "tls-trust-cert-path", alias = "tlsTrustCertsFilePath")]
    tls_trust_certs: Option<String>,
    /// Accept any server certificate; allows man-in-the-middle attacks
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true",
          hide_short_help = true)]
    tls_allow_insecure: Option<bool>,
    /// Verify the host name in the server certificate [default: true]
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true",
          alias = "tls-enable-hostname-verification", hide_short_help = true)]
    tls_hostname_verification: Option<bool>,
    /// Timeout of each request [default: 5s]
    #[arg(long, alias = "request-timeout", value_name = "DURATION", value_parser = request_timeout)]
    timeout: Option<Duration>,
}

pub(super) enum Target<'a> {
    Region(Box<NodeClient>),
    /// With the flags of `meridian server`, if any were given.
    Machine(Option<&'a ServerArgs>),
    /// A server runs on this machine, but cannot be queried.
    Unchecked(Finding),
}

impl TargetArgs {
    pub(super) fn choose(&self) -> Result<Target<'_>, Failure> {
        let server = self.server.as_ref();
        if let Some(running) = &self.running {
            return Ok(Target::Region(Box::new(running.region(server).node()?)));
        }
        if self.preflight || server.is_some() {
            return Ok(Target::Machine(server));
        }
        let api = AdminApiArgs::default();
        let target = match ServerArgs::default().settings() {
            _ if api.overrides().has_admin_url()? => {
                Target::Region(Box::new(RegionArgs { api, timeout: None }.node()?))
            }
            Ok((config, _)) => block_on(local_server(&config))?,
            // The preflight checks report the error.
            Err(_) => Target::Machine(None),
        };
        if matches!(target, Target::Region(_)) {
            Notice::Note("checking a running region; to check whether a server can start here, add --preflight").emit();
        }
        Ok(target)
    }
}

impl RunningArgs {
    fn region(&self, server: Option<&ServerArgs>) -> RegionArgs {
        let auth = AuthArgs {
            auth_token: self.auth_token.clone(),
            auth_plugin: self.auth_plugin.clone(),
            auth_params: self.auth_params.clone(),
            tls_trust_certs: self.tls_trust_certs.clone(),
            tls_cert: server.and_then(|server| server.tls_cert.clone()),
            tls_key: server.and_then(|server| server.tls_key.clone()),
            tls_allow_insecure: self.tls_allow_insecure,
            tls_hostname_verification: self.tls_hostname_verification,
        };
        let connection = ConnectionArgs::new(self.context.clone(), auth);
        RegionArgs { api: AdminApiArgs { admin_url: self.admin_url.clone(), connection }, timeout: self.timeout }
    }
}

/// Looks for a server on the HTTP port and the data directory that `meridian server` would use.
async fn local_server(config: &ServerConfig) -> Result<Target<'static>, Failure> {
    let unchecked =
        |cause: String, remedy: &str| Target::Unchecked(Level::Warning.of("unchecked", cause).remedy(remedy));
    let Some(url) = local_url(config).await else {
        if !preflight::is_running(config) {
            return Ok(Target::Machine(None));
        }
        let cause = format!("a server is running on {}, but was not found on the HTTP port", config.data.display());
        return Ok(unchecked(cause, "pass its address with --admin-url"));
    };
    let api = AdminApiArgs { admin_url: Some(url.clone()), ..AdminApiArgs::default() };
    let node = RegionArgs { api, timeout: None }.node()?;
    Ok(match node.request(STATUS).await?.status {
        401 | 403 => unchecked(
            format!("a server is running at {url}, and only a super user may check it"),
            "pass a super user's token with --auth-token",
        ),
        _ => Target::Region(Box::new(node)),
    })
}

/// The admin URL, if the HTTP port is taken by a Meridian server. The probe sends no credentials, since another process may have
/// the port.
async fn local_url(config: &ServerConfig) -> Option<String> {
    let ports = preflight::ports(config);
    let taken = ports.iter().find(|port| port.setting == "--http-port" && port.bound.is_err())?.address;
    let host = match taken.ip() {
        IpAddr::V4(Ipv4Addr::UNSPECIFIED) => Ipv4Addr::LOCALHOST.into(),
        IpAddr::V6(Ipv6Addr::UNSPECIFIED) => Ipv6Addr::LOCALHOST.into(),
        host => host,
    };
    let url = format!("http://{}", SocketAddr::new(host, taken.port()));
    let probe = NodeClient::new(WebUrl::parse(&url).ok()?, Caller::anonymous().with_timeout(PROBE_TIMEOUT));
    probe.text("/ui/").await.ok()?.contains("<title>Meridian").then_some(url)
}
