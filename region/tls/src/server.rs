//! What the encrypted ports present and ask, always as the files say now.
//!
//! **What**  [`ServerTls::config`] is asked for every new connection; [`ServerTls::look_again`] reads the files again once they
//! changed. Connections that stand already are not touched.
//!
//! **Invariants**
//! - I1  what cannot be used never takes the place of what can.
//! - I2  a session is resumed only under the files that it began under: nobody comes in by a certificate of an authority that
//!   is trusted no longer.
//!
//! **Not here**  When to look (`server::certificates`), sockets (`transport`).

use crate::certificate::{Validity, date};
use crate::clients::{Clients, Demand};
use crate::explain::names;
use crate::material::FileError;
use crate::pair::Pair;
use crate::rules::Rules;
use crate::trust::Trust;
use crate::watched::{Seen, Watched};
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
    pub demand: Demand,
    /// Of the port for Pulsar clients.
    pub pulsar: Rules,
    /// Of the port for HTTPS.
    pub web: Rules,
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
    current: RwLock<Current>,
    watched: Mutex<Watched>,
}

/// What the files make.
#[derive(Clone, Debug)]
struct Current {
    pulsar: Arc<rustls::ServerConfig>,
    web: Arc<rustls::ServerConfig>,
    clients: Option<Arc<Clients>>,
    pair: Pair,
    /// About the pair and the trust file, one line each.
    warnings: Vec<String>,
}

/// What new connections get since the files changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Renewed {
    pub ends_s: u64,
    /// One line each.
    pub warnings: Vec<String>,
}

impl ServerTls {
    /// Reads the files. What an operator should know of them is added to `warnings`, one line each.
    ///
    /// # Errors
    /// [`FileError`] for the first file that cannot be used.
    pub fn load(options: ServerTlsOptions, warnings: &mut Vec<String>) -> Result<Self, FileError> {
        let watched = Mutex::new(Watched::new(options.files()));
        let current = Current::read(&options)?;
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
        let clients = self.shared.current.read().unwrap_or_else(PoisonError::into_inner).clients.clone();
        clients?.name(presented?)
    }

    /// When the certificate ends, Unix seconds.
    pub fn ends_s(&self) -> u64 {
        self.shared.current.read().unwrap_or_else(PoisonError::into_inner).pair.validity.ends_s
    }

    /// What the certificate names instead of `host`, `None` when it names it: clients compare both.
    pub fn misnamed(&self, host: &str) -> Option<String> {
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
    pub fn look_again(&self) -> Seen<Renewed, FileError> {
        let options = &self.shared.options;
        let mut watched = self.shared.watched.lock().unwrap_or_else(PoisonError::into_inner);
        watched.look(|| {
            let fresh = self.prefer(Current::read(options)?)?;
            let renewed = Renewed { ends_s: fresh.pair.validity.ends_s, warnings: fresh.warnings.clone() };
            *self.shared.current.write().unwrap_or_else(PoisonError::into_inner) = fresh;
            Ok(renewed)
        })
    }

    /// I1: a certificate that clients refuse is no successor of one that they take.
    fn prefer(&self, fresh: Current) -> Result<Current, FileError> {
        let now = UnixTime::now().as_secs();
        let current = self.shared.current.read().unwrap_or_else(PoisonError::into_inner);
        if fresh.pair.validity.holds_at(now) || !current.pair.validity.holds_at(now) {
            return Ok(fresh);
        }
        let Validity { begins_s, ends_s } = fresh.pair.validity;
        let cause = format!("the certificate is valid from {} to {} only", date(begins_s), date(ends_s));
        Err(FileError::new(&self.shared.options.certificate, cause))
    }
}

impl ServerTlsOptions {
    fn files(&self) -> Vec<PathBuf> {
        [&self.certificate, &self.key].into_iter().chain(&self.client_trust).cloned().collect()
    }
}

impl Current {
    fn read(options: &ServerTlsOptions) -> Result<Self, FileError> {
        let provider = options.pulsar.provider();
        let pair = Pair::read(&options.certificate, &options.key, &provider)?;
        let trust = match &options.client_trust {
            Some(path) => Some(Trust::read(path, &provider)?),
            // Any certificate will do, and none is a name.
            None if options.demand.certificate => Some(Trust::of(Vec::new(), &provider)),
            None => None,
        };
        let mut warnings = pair.warnings.clone();
        warnings.extend(trust.iter().zip(&options.client_trust).flat_map(|(trust, path)| trust.warnings(path)));
        let clients = trust.map(|trust| Arc::new(Clients::new(trust, options.demand, &provider)));
        let make = |rules: &Rules| {
            config(rules, &pair, clients.as_ref())
                .map_err(|error| FileError::new(&options.certificate, error.to_string()))
        };
        let (pulsar, web) = (make(&options.pulsar)?, make(&options.web)?);
        Ok(Self { pulsar, web, clients, pair, warnings })
    }
}

fn config(
    rules: &Rules,
    pair: &Pair,
    clients: Option<&Arc<Clients>>,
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
