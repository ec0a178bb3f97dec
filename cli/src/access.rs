//! How a command reaches a region: where it is, who is asking, whom to trust.
//!
//! **What**  Flags, the environment, a `client.conf` of Apache Pulsar and named contexts say the same things in the same words
//! ([`ClientSettings`]); [`ClientConfig`] is what they come to. Sources in order, the first that says something wins: flags (a context named by
//! one included), `MERIDIAN_…` variables, the file that `PULSAR_CLIENT_CONF` names, the context in use, the defaults.
//!
//! **Not here**  Sockets (`stream`), the Pulsar protocol (`client`), HTTP (`http`).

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

/// Who is asking and whom to trust, as it is written.
#[derive(Clone, Debug, Default, PartialEq, Eq, clap::Args, Deserialize, Serialize)]
#[serde(default)]
pub(crate) struct AuthSettings {
    /// File with a token (or token:… for the token itself)
    #[arg(long, value_name = "FILE")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) auth_token: Option<String>,
    /// Pulsar's way to name a login: token, basic, tls or its class names
    #[arg(long, value_name = "NAME", hide_short_help = true)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) auth_plugin: Option<String>,
    /// What the login needs: token:…, file:…, key:value,… or JSON
    #[arg(long, value_name = "TEXT", hide_short_help = true)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) auth_params: Option<String>,
    /// Certificates of the authorities that vouch for servers [default: those that this machine trusts]
    #[arg(long, value_name = "FILE", alias = "tls-trust-cert-path", alias = "tlsTrustCertsFilePath")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) tls_trust_certs: Option<String>,
    /// Certificate to log in with
    #[arg(long, value_name = "FILE")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) tls_cert: Option<String>,
    /// Its private key [default: in the same file]
    #[arg(long, value_name = "FILE")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) tls_key: Option<String>,
    /// Take any certificate of a server: whoever is in between reads everything
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true",
          hide_short_help = true)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) tls_allow_insecure: Option<bool>,
    /// Whether a server's certificate has to name the host [default: true]
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true",
          alias = "tls-enable-hostname-verification", hide_short_help = true)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) tls_hostname_verification: Option<bool>,
}

/// Everything that one source may say.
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

/// The flags that every command with a connection shares, but for the address.
#[derive(Clone, Debug, Default, clap::Args)]
pub(crate) struct ConnectionArgs {
    /// Take what is not given here from this context (see `meridian context`)
    #[arg(long, value_name = "NAME")]
    context: Option<String>,
    #[command(flatten)]
    auth: AuthSettings,
}

/// Flags of commands that speak Pulsar's protocol.
#[derive(Clone, Debug, Default, clap::Args)]
pub(crate) struct ServiceArgs {
    /// Address of a server, pulsar://host:port or pulsar+ssl://host:port [default: pulsar://127.0.0.1:6650]
    #[arg(long, value_name = "URL")]
    service_url: Option<String>,
    #[command(flatten)]
    connection: ConnectionArgs,
}

impl ServiceArgs {
    /// Whether the flags themselves say where to go.
    pub(crate) fn names_a_server(&self) -> bool {
        self.service_url.is_some() || self.connection.context.is_some()
    }

    /// Puts all sources together.
    ///
    /// # Errors
    /// When one of them cannot be read.
    pub(crate) fn access(&self) -> Result<ClientConfig, Failure> {
        self.connection.access(ClientSettings { service_url: self.service_url.clone(), ..ClientSettings::default() })
    }
}

impl ConnectionArgs {
    /// For a command whose own flags have some of the names of these.
    pub(crate) fn new(context: Option<String>, auth: AuthSettings) -> Self {
        Self { context, auth }
    }

    /// Puts all sources together; `flags` are those beside these.
    ///
    /// # Errors
    /// When one of them cannot be read.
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

/// Where to knock, and how.
#[derive(Clone, Debug)]
pub(crate) struct ClientConfig {
    pub(crate) service: ServiceUrl,
    pub(crate) web: WebUrl,
    pub(crate) caller: Caller,
}

impl ClientConfig {
    /// Tries the words of a context: files that cannot be used are named now and not at every later command.
    ///
    /// # Errors
    /// What is wrong with them.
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

    /// Of somebody who only speaks HTTP.
    ///
    /// # Errors
    /// When `url` is no address.
    pub(crate) fn of_admin(url: &str, caller: Caller) -> Result<Self, Failure> {
        Ok(Self { service: ServiceUrl::parse(SERVICE_URL)?, web: WebUrl::parse(url)?, caller })
    }

    /// What a context says by itself.
    ///
    /// # Errors
    /// When there is none of this name, or it cannot be used.
    pub(crate) fn of_context(name: &str) -> Result<Self, Failure> {
        Self::of(vec![Contexts::open()?.get(name)?])
    }

    /// The first source that says something wins.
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
        // Whoever shows a certificate and says nothing else logs in by it.
        let otherwise = if options.certificate.is_some() { Credentials::Certificate } else { Credentials::Anonymous };
        let login = login.unwrap_or(otherwise);
        Ok(Self {
            service: ServiceUrl::parse(&service)?,
            web: WebUrl::parse(&web)?,
            caller: Caller::new(login, options),
        })
    }
}

/// The settings of TLS, made when first needed.
type LazyTlsConfig = OnceLock<Result<Arc<rustls::ClientConfig>, String>>;

/// Who is asking, and whom they trust. Clones share the settings of TLS, and so the sessions that can be resumed.
#[derive(Clone, Debug)]
pub(crate) struct Caller {
    pub(crate) auth: Credentials,
    /// How long a server may take or answer nothing; `None` waits for a write as long as it takes.
    pub(crate) timeout: Option<Duration>,
    tls: Arc<(ClientTlsOptions, LazyTlsConfig)>,
}

impl Caller {
    pub(crate) fn new(auth: Credentials, options: ClientTlsOptions) -> Self {
        Self { auth, timeout: None, tls: Arc::new((options, OnceLock::new())) }
    }

    /// Somebody with a token who needs no TLS, or trusts one authority.
    pub(crate) fn with_token(token: &str, trust: Option<PathBuf>) -> Self {
        Self::new(Credentials::token(token), ClientTlsOptions { trust, ..ClientTlsOptions::default() })
    }

    pub(crate) fn with_timeout(self, timeout: Duration) -> Self {
        Self { timeout: Some(timeout), ..self }
    }

    /// Nobody, in clear.
    pub(crate) fn anonymous() -> Self {
        Self::new(Credentials::Anonymous, ClientTlsOptions::default())
    }

    /// The settings of TLS. Files are read when the first encrypted connection needs them.
    ///
    /// # Errors
    /// When a file cannot be used: its name, the cause, the remedy.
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
