//! What the encrypted ports present and ask, always as the files say now.
//!
//! **What**  [`ServerTls::config`] is asked for every new connection; [`ServerTls::reload_if_changed`] reads the files again once they
//! changed. Connections that stand already are not touched.
//!
//! **Invariants**
//! - I1  what cannot be used never takes the place of what can.
//! - I2  a session is resumed only under the files that it began under: nobody comes in by a certificate of an authority that
//!   is trusted no longer.
//!
//! **Not here**  When to look (`server::certificates`), sockets (`transport`).

use crate::cert_file::FileError;
use crate::certificate::{Validity, date};
use crate::client_auth::{ClientAuth, ClientVerifier};
use crate::explain::names;
use crate::file_watcher::{FileWatcher, ReloadOutcome};
use crate::pair::CertificateAndKey;
use crate::protocols::ProtocolSettings;
use crate::trust::TrustStore;
use rustls::client::verify_server_name;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::sign::SingleCertAndKey;
use rustls::{CertificateError, Error};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError, RwLock};

/// What the encrypted ports are told.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ServerTlsOptions {
    /// The certificate and those between it and its authority.
    pub certificate: PathBuf,
    pub key: PathBuf,
    /// Who vouches for clients; without it they are asked for no certificate.
    pub client_trust: Option<PathBuf>,
    pub client_auth: ClientAuth,
    /// Of the port for Pulsar clients.
    pub pulsar: ProtocolSettings,
    /// Of the port for HTTPS.
    pub web: ProtocolSettings,
}

/// One of the two listeners.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Listener {
    Pulsar,
    Web,
}

/// The settings of TLS for one listener. Clones share them.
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

/// What the files make.
#[derive(Clone, Debug)]
struct LoadedConfig {
    pulsar: Arc<rustls::ServerConfig>,
    web: Arc<rustls::ServerConfig>,
    client_verifier: Option<Arc<ClientVerifier>>,
    pair: CertificateAndKey,
    /// About the pair and the trust file, one line each.
    warnings: Vec<String>,
}

/// What new connections get since the files changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reloaded {
    pub expires_s: u64,
    /// One line each.
    pub warnings: Vec<String>,
}

impl ServerTls {
    /// Reads the files. What an operator should know of them is added to `warnings`, one line each.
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

    /// The same files under the rules for HTTPS.
    pub fn for_web(&self) -> Self {
        Self { shared: Arc::clone(&self.shared), listener: Listener::Web }
    }

    /// What a new connection is to use.
    pub fn config(&self) -> Arc<rustls::ServerConfig> {
        let current = self.shared.current.read().unwrap_or_else(PoisonError::into_inner);
        Arc::clone(match self.listener {
            Listener::Pulsar => &current.pulsar,
            Listener::Web => &current.web,
        })
    }

    /// The common name of a client's certificate after its handshake, `peer_certificates()` of the connection: the role that it
    /// logs in with. `None` without a certificate, and for one that nobody vouches for.
    pub fn client_name(&self, presented: Option<&[CertificateDer<'_>]>) -> Option<String> {
        let clients = self.shared.current.read().unwrap_or_else(PoisonError::into_inner).client_verifier.clone();
        clients?.name(presented?)
    }

    /// When the certificate ends, Unix seconds.
    pub fn expires_s(&self) -> u64 {
        self.shared.current.read().unwrap_or_else(PoisonError::into_inner).pair.validity.not_after_s
    }

    /// What the certificate names instead of `host`, `None` when it names it: clients compare both.
    pub fn host_mismatch(&self, host: &str) -> Option<String> {
        let pair = self.shared.current.read().unwrap_or_else(PoisonError::into_inner).pair.clone();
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

    /// Reads the files again when they changed since. Costs a few system calls otherwise.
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

    /// I1: a certificate that clients refuse is no successor of one that they take.
    fn check_replacement(&self, fresh: LoadedConfig) -> Result<LoadedConfig, FileError> {
        let now = UnixTime::now().as_secs();
        let current = self.shared.current.read().unwrap_or_else(PoisonError::into_inner);
        if fresh.pair.validity.contains(now) || !current.pair.validity.contains(now) {
            return Ok(fresh);
        }
        let Validity { not_before_s, not_after_s } = fresh.pair.validity;
        let cause = format!("the certificate is valid from {} to {} only", date(not_before_s), date(not_after_s));
        Err(FileError::new(&self.shared.options.certificate, cause))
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
            // Any certificate will do, and none is a name.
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
        let (pulsar, web) = (make(&options.pulsar)?, make(&options.web)?);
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
    // Sessions live with their clients, under a key that is made here (I2): ten thousand of them take no memory.
    config.ticketer = rustls::crypto::ring::Ticketer::new()?;
    Ok(Arc::new(config))
}
