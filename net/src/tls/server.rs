//! Server TLS configuration with hot reload.
//!
//! Each new connection calls [`ServerTls::config`]; [`ServerTls::reload_if_changed`] rereads the files after a change.
//! Established connections are not affected.
//!
//! **Invariants**
//! - I1  invalid files never replace a valid configuration.
//! - I2  a session can be resumed only under the configuration that created it, so a certificate from a CA that is no
//!   longer trusted is never accepted.
//!
//! **Out of scope**  When to reload (`server::certificates`), sockets (`transport`).

use crate::tls::cert_file::FileError;
use crate::tls::certificate::{Validity, date};
use crate::tls::client_auth::{ClientAuth, ClientVerifier};
use crate::tls::explain::names;
use crate::tls::file_watcher::{FileWatcher, ReloadOutcome};
use crate::tls::pair::CertificateAndKey;
use crate::tls::protocols::ProtocolSettings;
use crate::tls::trust::TrustStore;
use rustls::client::verify_server_name;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::sign::SingleCertAndKey;
use rustls::{CertificateError, Error};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError, RwLock, RwLockReadGuard};

/// Settings of the TLS ports.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ServerTlsOptions {
    /// The certificate and its intermediates.
    pub certificate: PathBuf,
    pub key: PathBuf,
    /// CA file for clients; without it, no client certificate is requested.
    pub client_trust: Option<PathBuf>,
    pub client_auth: ClientAuth,
    /// For the Pulsar port.
    pub pulsar: ProtocolSettings,
    /// For the HTTPS port.
    pub web: ProtocolSettings,
}

/// One of the two listeners.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Listener {
    Pulsar,
    Web,
}

/// The TLS configuration of one listener. Clones share it.
#[derive(Clone, Debug)]
pub struct ServerTls {
    shared: Arc<Shared>,
    listener: Listener,
}

#[derive(Debug)]
struct Shared {
    options: ServerTlsOptions,
    current: RwLock<LoadedConfig>,
    watched: Mutex<FileWatcher>,
}

/// The configuration built from the current files.
#[derive(Clone, Debug)]
struct LoadedConfig {
    pulsar: Arc<rustls::ServerConfig>,
    web: Arc<rustls::ServerConfig>,
    client_verifier: Option<Arc<ClientVerifier>>,
    pair: CertificateAndKey,
    /// About the pair and the trust file, one line each.
    warnings: Vec<String>,
}

/// The result of a successful reload.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reloaded {
    pub expires_s: u64,
    /// One line each.
    pub warnings: Vec<String>,
}

impl ServerTls {
    /// Loads the files, and appends one-line warnings for the operator to `warnings`.
    ///
    /// # Errors
    /// [`FileError`] for the first file that cannot be used.
    pub fn load(options: ServerTlsOptions, warnings: &mut Vec<String>) -> Result<Self, FileError> {
        let watched = Mutex::new(FileWatcher::new(options.files()));
        let current = LoadedConfig::read(&options)?;
        warnings.extend(current.warnings.iter().cloned());
        let shared = Arc::new(Shared { options, current: RwLock::new(current), watched });
        Ok(Self { shared, listener: Listener::Pulsar })
    }

    /// The same certificates with the HTTPS protocol settings.
    pub fn for_web(&self) -> Self {
        Self { shared: Arc::clone(&self.shared), listener: Listener::Web }
    }

    /// The configuration for a new connection.
    pub fn config(&self) -> Arc<rustls::ServerConfig> {
        let current = self.current();
        Arc::clone(match self.listener {
            Listener::Pulsar => &current.pulsar,
            Listener::Web => &current.web,
        })
    }

    /// The client's role: the common name from the connection's `peer_certificates()` after the handshake. `None` without a
    /// certificate, or if it is not trusted.
    pub fn client_name(&self, presented: Option<&[CertificateDer<'_>]>) -> Option<String> {
        let clients = self.current().client_verifier.clone();
        clients?.name(presented?)
    }

    /// The certificate's validity period.
    pub fn validity(&self) -> crate::tls::Validity {
        self.current().pair.validity
    }

    /// The certificate's names if they do not cover `host`, which clients verify; `None` if they do.
    pub fn host_mismatch(&self, host: &str) -> Option<String> {
        let pair = self.current().pair.clone();
        let name = ServerName::try_from(host.trim_matches(['[', ']'])).ok()?;
        let named = ParsedCertificate::try_from(pair.certified.cert.first()?)
            .and_then(|certificate| verify_server_name(&certificate, &name));
        match named {
            Ok(()) => None,
            Err(Error::InvalidCertificate(CertificateError::NotValidForNameContext { presented, .. })) => {
                Some(names(&presented))
            }
            Err(_) => Some(String::new()),
        }
    }

    /// Reloads the files if they changed. Costs a few system calls otherwise.
    pub fn reload_if_changed(&self) -> ReloadOutcome<Reloaded, FileError> {
        let options = &self.shared.options;
        let mut watched = self.shared.watched.lock().unwrap_or_else(PoisonError::into_inner);
        watched.poll(|| {
            let fresh = self.check_replacement(LoadedConfig::read(options)?)?;
            let renewed = Reloaded { expires_s: fresh.pair.validity.not_after_s, warnings: fresh.warnings.clone() };
            *self.shared.current.write().unwrap_or_else(PoisonError::into_inner) = fresh;
            Ok(renewed)
        })
    }

    /// I1: an expired or not yet valid certificate does not replace a valid one.
    fn check_replacement(&self, fresh: LoadedConfig) -> Result<LoadedConfig, FileError> {
        let now = UnixTime::now().as_secs();
        let current = self.current();
        if fresh.pair.validity.contains(now) || !current.pair.validity.contains(now) {
            return Ok(fresh);
        }
        let Validity { not_before_s, not_after_s } = fresh.pair.validity;
        let cause = format!("the certificate is valid from {} to {} only", date(not_before_s), date(not_after_s));
        Err(FileError::new(&self.shared.options.certificate, cause))
    }

    fn current(&self) -> RwLockReadGuard<'_, LoadedConfig> {
        self.shared.current.read().unwrap_or_else(PoisonError::into_inner)
    }
}

impl ServerTlsOptions {
    fn files(&self) -> Vec<PathBuf> {
        [&self.certificate, &self.key].into_iter().chain(&self.client_trust).cloned().collect()
    }
}

impl LoadedConfig {
    fn read(options: &ServerTlsOptions) -> Result<Self, FileError> {
        let provider = options.pulsar.provider();
        let pair = CertificateAndKey::read(&options.certificate, &options.key, &provider)?;
        let trust = match &options.client_trust {
            Some(path) => Some(TrustStore::read(path, &provider)?),
            // Any certificate is accepted, and none yields a name.
            None if options.client_auth.required => Some(TrustStore::of(Vec::new(), &provider)),
            None => None,
        };
        let mut warnings = pair.warnings.clone();
        warnings.extend(trust.iter().zip(&options.client_trust).flat_map(|(trust, path)| trust.warnings(path)));
        let client_verifier = trust.map(|trust| Arc::new(ClientVerifier::new(trust, options.client_auth, &provider)));
        let make = |rules: &ProtocolSettings| {
            config(rules, &pair, client_verifier.as_ref())
                .map_err(|error| FileError::new(&options.certificate, error.to_string()))
        };
        let pulsar = make(&options.pulsar)?;
        let web = make(&options.web)?;
        Ok(Self { pulsar, web, client_verifier, pair, warnings })
    }
}

fn config(
    rules: &ProtocolSettings,
    pair: &CertificateAndKey,
    clients: Option<&Arc<ClientVerifier>>,
) -> Result<Arc<rustls::ServerConfig>, rustls::Error> {
    let builder =
        rustls::ServerConfig::builder_with_provider(rules.provider()).with_protocol_versions(&rules.versions())?;
    let builder = match clients {
        Some(clients) => builder.with_client_cert_verifier(Arc::clone(clients) as _),
        None => builder.with_no_client_auth(),
    };
    let mut config = builder.with_cert_resolver(Arc::new(SingleCertAndKey::from(Arc::clone(&pair.certified))));
    // Stateless session tickets under a new key (I2), so sessions cost the server no memory.
    config.ticketer = rustls::crypto::ring::Ticketer::new()?;
    Ok(Arc::new(config))
}
