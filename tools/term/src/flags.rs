//! Connection flags shared by the client commands.

use crate::duration;
use client::access::{AuthSettings, ClientConfig, ClientSettings, Overrides};
use client::exit::Failure;
use client::node::NodeClient;
use std::time::Duration;

/// The section of `--help` that lists these flags.
pub const HEADING: &str = "Connection";

/// Authentication and TLS settings, unparsed.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct AuthArgs {
    /// File with a token, or token:… for the token itself [env: MERIDIAN_AUTH_TOKEN]
    #[arg(long, help_heading = HEADING, value_name = "FILE")]
    pub auth_token: Option<String>,
    /// Authentication plugin: token, basic, tls, or the Pulsar class name of one of these [env: MERIDIAN_AUTH_PLUGIN]
    #[arg(long, help_heading = HEADING, value_name = "NAME", hide_short_help = true)]
    pub auth_plugin: Option<String>,
    /// Parameters of the authentication plugin: token:…, file:…, key:value,… or JSON [env: MERIDIAN_AUTH_PARAMS]
    #[arg(long, help_heading = HEADING, value_name = "TEXT", hide_short_help = true)]
    pub auth_params: Option<String>,
    /// CA certificates for verifying servers [env: MERIDIAN_TLS_TRUST_CERTS] [default: the system trust store]
    #[arg(long, help_heading = HEADING, value_name = "FILE", alias = "tls-trust-cert-path", alias = "tlsTrustCertsFilePath")]
    pub tls_trust_certs: Option<String>,
    /// Client certificate for TLS authentication [env: MERIDIAN_TLS_CERT]
    #[arg(long, help_heading = HEADING, value_name = "FILE")]
    pub tls_cert: Option<String>,
    /// Private key of the client certificate [env: MERIDIAN_TLS_KEY] [default: in the same file]
    #[arg(long, help_heading = HEADING, value_name = "FILE")]
    pub tls_key: Option<String>,
    /// Accept any server certificate; allows man-in-the-middle attacks [env: MERIDIAN_TLS_ALLOW_INSECURE]
    #[arg(long, help_heading = HEADING, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true",
          hide_short_help = true)]
    pub tls_allow_insecure: Option<bool>,
    /// Verify the host name in the server certificate [env: MERIDIAN_TLS_HOSTNAME_VERIFICATION] [default: true]
    #[arg(long, help_heading = HEADING, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true",
          alias = "tls-enable-hostname-verification", hide_short_help = true)]
    pub tls_hostname_verification: Option<bool>,
}

impl From<AuthArgs> for AuthSettings {
    fn from(args: AuthArgs) -> Self {
        Self {
            auth_token: args.auth_token,
            auth_plugin: args.auth_plugin,
            auth_params: args.auth_params,
            tls_trust_certs: args.tls_trust_certs,
            tls_cert: args.tls_cert,
            tls_key: args.tls_key,
            tls_allow_insecure: args.tls_allow_insecure,
            tls_hostname_verification: args.tls_hostname_verification,
        }
    }
}

/// Connection flags shared by all client commands, except the address.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct ConnectionArgs {
    /// Use the addresses and credentials saved under this name (see `meridian context`) [env: MERIDIAN_CONTEXT]
    #[arg(long, help_heading = HEADING, value_name = "NAME")]
    context: Option<String>,
    #[command(flatten)]
    auth: AuthArgs,
}

/// Flags of commands that use the Pulsar protocol.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct ServiceArgs {
    /// Address of a server, pulsar://host:port or pulsar+ssl://host:port, or its admin URL [env: MERIDIAN_SERVICE_URL]
    /// [default: pulsar://127.0.0.1:6650, then the admin URL]
    #[arg(long, help_heading = HEADING, value_name = "URL")]
    service_url: Option<String>,
    #[command(flatten)]
    connection: ConnectionArgs,
}

impl ServiceArgs {
    /// Whether a flag selects the server.
    pub fn names_a_server(&self) -> bool {
        self.service_url.is_some() || self.connection.context.is_some()
    }

    /// Merges all configuration sources.
    ///
    /// # Errors
    /// If a source cannot be read.
    pub fn access(&self) -> Result<ClientConfig, Failure> {
        self.connection.access(ClientSettings { service_url: self.service_url.clone(), ..ClientSettings::default() })
    }
}

impl ConnectionArgs {
    /// For a command whose own flag names conflict with these.
    pub fn new(context: Option<String>, auth: AuthArgs) -> Self {
        Self { context, auth }
    }

    /// These flags, unresolved; `flags` holds the command's other flags.
    pub fn overrides(&self, flags: ClientSettings) -> Overrides {
        Overrides {
            context: self.context.clone(),
            settings: ClientSettings { auth: self.auth.clone().into(), ..flags },
        }
    }

    /// Merges all configuration sources; `flags` holds the command's other flags.
    ///
    /// # Errors
    /// If a source cannot be read.
    pub fn access(&self, flags: ClientSettings) -> Result<ClientConfig, Failure> {
        self.overrides(flags).resolve()
    }
}

/// Flags of commands that use the admin API.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct AdminApiArgs {
    /// Address of the admin API of any node, http://host:port or https://host:port [env: MERIDIAN_ADMIN_URL]
    /// [default: http://127.0.0.1:8080]
    #[arg(long, help_heading = HEADING, value_name = "URL")]
    pub admin_url: Option<String>,
    #[command(flatten)]
    pub connection: ConnectionArgs,
}

impl AdminApiArgs {
    /// These flags, unresolved.
    pub fn overrides(&self) -> Overrides {
        self.connection.overrides(ClientSettings { admin_url: self.admin_url.clone(), ..ClientSettings::default() })
    }

    /// Merges all configuration sources.
    ///
    /// # Errors
    /// If a source cannot be read.
    pub fn access(&self) -> Result<ClientConfig, Failure> {
        self.overrides().resolve()
    }
}

/// Default request timeout of the diagnostic commands.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Parses the timeout of a request.
///
/// # Errors
/// If the text is not a duration, or is out of range.
pub fn request_timeout(text: &str) -> Result<Duration, String> {
    duration::within(duration::seconds, "100ms", "1h")(text)
}

/// Flags of the diagnostic commands, which use a short timeout because a node may hang.
#[derive(Debug, clap::Args)]
pub struct RegionArgs {
    #[command(flatten)]
    pub api: AdminApiArgs,
    /// Timeout of each request [default: 5s]
    #[arg(long, help_heading = HEADING, alias = "request-timeout", value_name = "DURATION", value_parser = request_timeout)]
    pub timeout: Option<Duration>,
}

impl RegionArgs {
    pub fn node(&self) -> Result<NodeClient, Failure> {
        let ClientConfig { web, caller, .. } = self.api.access()?;
        Ok(NodeClient::new(web, caller.with_timeout(self.timeout.unwrap_or(TIMEOUT))))
    }
}
