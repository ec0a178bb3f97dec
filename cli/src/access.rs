//! Client configuration: server addresses, credentials and TLS trust.
//!
//! Flags, the environment, an Apache Pulsar `client.conf` and named contexts each supply [`ClientSettings`], which are merged
//! into a [`ClientConfig`]. The first source that sets a value wins: flags (including a context named by a flag), `MERIDIAN_…`
//! variables, the file named by `PULSAR_CLIENT_CONF`, the current context, the defaults.
//!
//! **Out of scope**  Sockets (`stream`), the Pulsar protocol (`client`), HTTP (`http`).

mod conf;
mod contexts;
mod credentials;
#[cfg(test)]
mod tests;
mod urls;

pub(crate) use contexts::Contexts;
pub(crate) use credentials::Credentials;
pub(crate) use urls::{Security, ServiceUrl, WebUrl};

use crate::exit::Failure;
use crate::term;
use serde::{Deserialize, Serialize};
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tls::ClientTlsOptions;

const SERVICE_URL: &str = "pulsar://127.0.0.1:6650";
const ADMIN_URL: &str = "http://127.0.0.1:8080";

/// Authentication and TLS settings, unparsed.
#[derive(Clone, Debug, Default, PartialEq, Eq, clap::Args, Deserialize, Serialize)]
#[serde(default)]
pub(crate) struct AuthSettings {
    /// File with a token (or token:… for the token itself)
    #[arg(long, value_name = "FILE")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) auth_token: Option<String>,
    /// Authentication plugin: token, basic, tls, or the Pulsar class name of one of these
    #[arg(long, value_name = "NAME", hide_short_help = true)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) auth_plugin: Option<String>,
    /// Parameters of the authentication plugin: token:…, file:…, key:value,… or JSON
    #[arg(long, value_name = "TEXT", hide_short_help = true)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) auth_params: Option<String>,
    /// CA certificates for verifying servers [default: the system trust store]
    #[arg(long, value_name = "FILE", alias = "tls-trust-cert-path", alias = "tlsTrustCertsFilePath")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) tls_trust_certs: Option<String>,
    /// Client certificate for TLS authentication
    #[arg(long, value_name = "FILE")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) tls_cert: Option<String>,
    /// Private key of the client certificate [default: in the same file]
    #[arg(long, value_name = "FILE")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) tls_key: Option<String>,
    /// Accept any server certificate; allows man-in-the-middle attacks
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true",
          hide_short_help = true)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) tls_allow_insecure: Option<bool>,
    /// Verify the host name in the server certificate [default: true]
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true",
          alias = "tls-enable-hostname-verification", hide_short_help = true)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) tls_hostname_verification: Option<bool>,
}

/// The settings of one configuration source.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default)]
pub(crate) struct ClientSettings {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) service_url: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) admin_url: Option<String>,
    #[serde(flatten)]
    pub(crate) auth: AuthSettings,
}

/// Connection flags shared by all client commands, except the address.
#[derive(Clone, Debug, Default, clap::Args)]
pub(crate) struct ConnectionArgs {
    /// Take unspecified settings from this context (see `meridian context`)
    #[arg(long, value_name = "NAME")]
    context: Option<String>,
    #[command(flatten)]
    auth: AuthSettings,
}

/// Flags of commands that use the Pulsar protocol.
#[derive(Clone, Debug, Default, clap::Args)]
pub(crate) struct ServiceArgs {
    /// Address of a server, pulsar://host:port or pulsar+ssl://host:port [default: pulsar://127.0.0.1:6650]
    #[arg(long, value_name = "URL")]
    service_url: Option<String>,
    #[command(flatten)]
    connection: ConnectionArgs,
}

impl ServiceArgs {
    /// Whether a flag selects the server.
    pub(crate) fn names_a_server(&self) -> bool {
        self.service_url.is_some() || self.connection.context.is_some()
    }

    /// Merges all configuration sources.
    ///
    /// # Errors
    /// If a source cannot be read.
    pub(crate) fn access(&self) -> Result<ClientConfig, Failure> {
        self.connection.access(ClientSettings { service_url: self.service_url.clone(), ..ClientSettings::default() })
    }
}

impl ConnectionArgs {
    /// For a command whose own flag names conflict with these.
    pub(crate) fn new(context: Option<String>, auth: AuthSettings) -> Self {
        Self { context, auth }
    }

    /// Merges all configuration sources; `flags` holds the command's other flags.
    ///
    /// # Errors
    /// If a source cannot be read.
    pub(crate) fn access(&self, flags: ClientSettings) -> Result<ClientConfig, Failure> {
        let variable = |name: &str| std::env::var(name).ok().filter(|value| !value.trim().is_empty());
        let flags = ClientSettings { auth: self.auth.clone(), ..flags };
        let mut sources = vec![flags];
        let contexts = Contexts::open()?;
        if let Some(name) = &self.context {
            sources.push(contexts.get(name)?);
        }
        sources.push(conf::environment(variable)?);
        if let Some(path) = variable("PULSAR_CLIENT_CONF") {
            sources.push(conf::client_conf(&PathBuf::from(path))?);
        }
        if self.context.is_none() {
            match variable("MERIDIAN_CONTEXT") {
                Some(name) => sources.push(contexts.get(&name)?),
                None => sources.extend(contexts.current()?),
            }
        }
        ClientConfig::of(sources)
    }
}

/// Resolved server addresses and credentials.
#[derive(Clone, Debug)]
pub(crate) struct ClientConfig {
    pub(crate) service: ServiceUrl,
    pub(crate) web: WebUrl,
    pub(crate) caller: Caller,
}

impl ClientConfig {
    /// Validates a context, so that unusable files are reported now and not by every later command.
    ///
    /// # Errors
    /// If the settings are invalid.
    pub(crate) fn check(settings: &ClientSettings) -> Result<(), Failure> {
        let access = Self::of(vec![settings.clone()])?;
        access.caller.auth.data().map_err(Failure::config)?;
        if access.service.security == Security::Tls
            || access.web.security == Security::Tls
            || settings.auth.tls_cert.is_some()
        {
            access.caller.tls().map_err(Failure::config)?;
        }
        Ok(())
    }

    /// Configuration for an HTTP-only client.
    ///
    /// # Errors
    /// If `url` is invalid.
    pub(crate) fn of_admin(url: &str, caller: Caller) -> Result<Self, Failure> {
        Ok(Self { service: ServiceUrl::parse(SERVICE_URL)?, web: WebUrl::parse(url)?, caller })
    }

    /// Configuration from one context alone.
    ///
    /// # Errors
    /// If the context does not exist or is invalid.
    pub(crate) fn of_context(name: &str) -> Result<Self, Failure> {
        Self::of(vec![Contexts::open()?.get(name)?])
    }

    /// The first source that sets a value wins.
    fn of(sources: Vec<ClientSettings>) -> Result<Self, Failure> {
        let first =
            |pick: fn(&ClientSettings) -> &Option<String>| sources.iter().find_map(|source| pick(source).clone());
        let service = first(|settings| &settings.service_url).unwrap_or_else(|| SERVICE_URL.to_owned());
        let web = first(|settings| &settings.admin_url).unwrap_or_else(|| ADMIN_URL.to_owned());
        let (mut login, mut client_cert) = (None, None);
        for AuthSettings { auth_token, auth_plugin, auth_params, tls_cert, tls_key, .. } in
            sources.iter().map(|source| &source.auth)
        {
            let parsed = Credentials::read(auth_token.as_deref(), auth_plugin.as_deref(), auth_params.as_deref())?;
            // A certificate and its key come from one source.
            let own = tls_cert.clone().map(|certificate| (certificate, tls_key.clone()));
            let own = own.or_else(|| parsed.as_ref().and_then(credentials::ParsedAuth::certificate));
            login = login.or_else(|| parsed.map(|parsed| parsed.credentials));
            client_cert = client_cert.or(own);
        }
        let flag = |pick: fn(&ClientSettings) -> Option<bool>| sources.iter().find_map(pick);
        let (certificate, key) = client_cert.map_or((None, None), |(certificate, key)| (Some(certificate), key));
        let options = ClientTlsOptions {
            trust: first(|settings| &settings.auth.tls_trust_certs).map(PathBuf::from),
            certificate: certificate.map(PathBuf::from),
            key: key.map(PathBuf::from),
            allow_insecure: flag(|settings| settings.auth.tls_allow_insecure).unwrap_or(false),
            any_host: !flag(|settings| settings.auth.tls_hostname_verification).unwrap_or(true),
        };
        // A client certificate without other credentials implies TLS authentication.
        let otherwise = if options.certificate.is_some() { Credentials::Certificate } else { Credentials::Anonymous };
        let login = login.unwrap_or(otherwise);
        Ok(Self {
            service: ServiceUrl::parse(&service)?,
            web: WebUrl::parse(&web)?,
            caller: Caller::new(login, options),
        })
    }
}

/// TLS configuration, built on first use.
type LazyTlsConfig = OnceLock<Result<Arc<rustls::ClientConfig>, String>>;

/// Client credentials and TLS trust. Clones share the TLS configuration and thus its resumable sessions.
#[derive(Clone, Debug)]
pub(crate) struct Caller {
    pub(crate) auth: Credentials,
    /// How long a server may stall a write or a response; with `None`, writes never time out.
    pub(crate) timeout: Option<Duration>,
    tls: Arc<(ClientTlsOptions, LazyTlsConfig)>,
}

impl Caller {
    pub(crate) fn new(auth: Credentials, options: ClientTlsOptions) -> Self {
        Self { auth, timeout: None, tls: Arc::new((options, OnceLock::new())) }
    }

    /// Token authentication, in plaintext or with one trusted CA.
    pub(crate) fn with_token(token: &str, trust: Option<PathBuf>) -> Self {
        Self::new(Credentials::token(token), ClientTlsOptions { trust, ..ClientTlsOptions::default() })
    }

    pub(crate) fn with_timeout(self, timeout: Duration) -> Self {
        Self { timeout: Some(timeout), ..self }
    }

    /// No credentials, plaintext.
    pub(crate) fn anonymous() -> Self {
        Self::new(Credentials::Anonymous, ClientTlsOptions::default())
    }

    /// The TLS configuration. Files are read for the first encrypted connection.
    ///
    /// # Errors
    /// If a file is unusable; the message has its name, the cause and the remedy.
    pub(crate) fn tls(&self) -> Result<Arc<rustls::ClientConfig>, String> {
        let (options, config) = &*self.tls;
        let config = config.get_or_init(|| {
            let mut warnings = Vec::new();
            let config = tls::client_config(options, &mut warnings).map_err(|error| error.to_string());
            warnings.iter().for_each(|warning| term::error_line(&format!("meridian: warning: {warning}")));
            config
        });
        config.clone()
    }
}
