//! Client configuration: server addresses, credentials and TLS trust.
//!
//! Flags, the environment, an Apache Pulsar `client.conf` and named contexts each supply [`ClientSettings`], which are merged
//! into a [`ClientConfig`]. The first source that sets a value wins: flags (including a context named by a flag), `MERIDIAN_…`
//! variables, the file named by `PULSAR_CLIENT_CONF`, the current context, the defaults.
//!
//! **Out of scope**  Sockets (`stream`), the Pulsar protocol (`pulsar`), HTTP (`http`).

mod conf;
mod contexts;
mod credentials;
mod forwarded;
#[cfg(test)]
mod tests;
mod urls;

pub use conf::environment;
pub use contexts::Contexts;
pub use credentials::Credentials;
pub(crate) use forwarded::DIRECT_CONNECT_TIMEOUT;
pub use urls::{Security, ServiceUrl, WebUrl};

use crate::exit::Failure;
use crate::notice::Notice;
use forwarded::ForwardedAddresses;
use net::tls::ClientTlsOptions;
use serde::{Deserialize, Serialize};
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

const SERVICE_URL: &str = "pulsar://127.0.0.1:6650";
const ADMIN_URL: &str = "http://127.0.0.1:8080";

/// Authentication and TLS settings, unparsed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default)]
pub struct AuthSettings {
    /// File with a token (or token:… for the token itself)
    #[serde(skip_serializing_if = "Option::is_none")]
    pub auth_token: Option<String>,
    /// Authentication plugin: token, basic, tls, or the Pulsar class name of one of these
    #[serde(skip_serializing_if = "Option::is_none")]
    pub auth_plugin: Option<String>,
    /// Parameters of the authentication plugin: token:…, file:…, key:value,… or JSON
    #[serde(skip_serializing_if = "Option::is_none")]
    pub auth_params: Option<String>,
    /// CA certificates for verifying servers [default: the system trust store]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tls_trust_certs: Option<String>,
    /// Client certificate for TLS authentication
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tls_cert: Option<String>,
    /// Private key of the client certificate [default: in the same file]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tls_key: Option<String>,
    /// Accept any server certificate; allows man-in-the-middle attacks
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tls_allow_insecure: Option<bool>,
    /// Verify the host name in the server certificate [default: true]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tls_hostname_verification: Option<bool>,
}

/// The settings of one configuration source.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default)]
pub struct ClientSettings {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub service_url: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub admin_url: Option<String>,
    #[serde(flatten)]
    pub auth: AuthSettings,
}

/// What the caller chose explicitly; it takes precedence over all other sources.
#[derive(Clone, Debug, Default)]
pub struct Overrides {
    /// A named context that supplies what `settings` leaves unset.
    pub context: Option<String>,
    pub settings: ClientSettings,
}

impl Overrides {
    /// Merges all configuration sources.
    ///
    /// # Errors
    /// If a source cannot be read.
    pub fn resolve(&self) -> Result<ClientConfig, Failure> {
        ClientConfig::of(self.sources()?)
    }

    /// Whether any source has an admin URL, so that the default does not apply.
    ///
    /// # Errors
    /// If a source cannot be read.
    pub fn has_admin_url(&self) -> Result<bool, Failure> {
        Ok(self.sources()?.iter().any(|source| source.admin_url.is_some()))
    }

    /// The sources, highest precedence first.
    fn sources(&self) -> Result<Vec<ClientSettings>, Failure> {
        let variable = |name: &str| std::env::var(name).ok().filter(|value| !value.trim().is_empty());
        let mut sources = vec![self.settings.clone()];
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
        Ok(sources)
    }
}

/// Resolved server addresses and credentials.
#[derive(Clone, Debug)]
pub struct ClientConfig {
    pub service: ServiceUrl,
    pub web: WebUrl,
    pub caller: Caller,
}

impl ClientConfig {
    /// Validates a context, so that unusable files are reported now and not by every later command.
    ///
    /// # Errors
    /// If the settings are invalid.
    pub fn check(settings: &ClientSettings) -> Result<(), Failure> {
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
    pub fn of_admin(url: &str, caller: Caller) -> Result<Self, Failure> {
        Ok(Self { service: ServiceUrl::parse(SERVICE_URL)?, web: WebUrl::parse(url)?, caller })
    }

    /// Configuration from one context alone.
    ///
    /// # Errors
    /// If the context does not exist or is invalid.
    pub fn of_context(name: &str) -> Result<Self, Failure> {
        Self::of(vec![Contexts::open()?.get(name)?])
    }

    /// The first source that sets a value wins.
    ///
    /// # Errors
    /// If a URL or the credentials are invalid.
    pub fn of(sources: Vec<ClientSettings>) -> Result<Self, Failure> {
        let first =
            |pick: fn(&ClientSettings) -> &Option<String>| sources.iter().find_map(|source| pick(source).clone());
        let service = first(|settings| &settings.service_url);
        let web = first(|settings| &settings.admin_url).unwrap_or_else(|| ADMIN_URL.to_owned());
        let mut login = None;
        let mut client_cert = None;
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
        let web = WebUrl::parse(&web)?;
        let service = match service {
            Some(url) => ServiceUrl::parse_for_tool(&url)?,
            None => ServiceUrl::parse(SERVICE_URL)?.with_fallback(&web),
        };
        Ok(Self { service, web, caller: Caller::new(login, options) })
    }
}

/// TLS configuration, built on first use.
type LazyTlsConfig = OnceLock<Result<Arc<rustls::ClientConfig>, String>>;

/// Client credentials and TLS trust. Clones share the TLS configuration and thus its resumable sessions.
#[derive(Clone, Debug)]
pub struct Caller {
    pub auth: Credentials,
    /// How long a server may stall a write or a response; with `None`, writes never time out.
    pub timeout: Option<Duration>,
    tls: Arc<(ClientTlsOptions, LazyTlsConfig)>,
    pub(crate) forwarded: ForwardedAddresses,
}

impl Caller {
    pub fn new(auth: Credentials, options: ClientTlsOptions) -> Self {
        Self {
            auth,
            timeout: None,
            tls: Arc::new((options, OnceLock::new())),
            forwarded: ForwardedAddresses::default(),
        }
    }

    /// Token authentication, in plaintext or with one trusted CA.
    pub fn with_token(token: &str, trust: Option<PathBuf>) -> Self {
        Self::new(Credentials::token(token), ClientTlsOptions { trust, ..ClientTlsOptions::default() })
    }

    pub fn with_timeout(self, timeout: Duration) -> Self {
        Self { timeout: Some(timeout), ..self }
    }

    /// No credentials, plaintext.
    pub fn anonymous() -> Self {
        Self::new(Credentials::Anonymous, ClientTlsOptions::default())
    }

    /// The TLS configuration. Files are read for the first encrypted connection.
    ///
    /// # Errors
    /// If a file is unusable; the message has its name, the cause and the remedy.
    pub fn tls(&self) -> Result<Arc<rustls::ClientConfig>, String> {
        let (options, config) = &*self.tls;
        let config = config.get_or_init(|| {
            let mut warnings = Vec::new();
            let config = net::tls::client_config(options, &mut warnings).map_err(|error| error.to_string());
            warnings.iter().for_each(|warning| Notice::TlsWarning(warning).emit());
            config
        });
        config.clone()
    }
}
