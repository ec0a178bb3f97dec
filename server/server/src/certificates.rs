//! Certificate lifecycle: loading or generation at startup, reload on file changes, renewal, and expiry warnings.
//!
//! There are two sets of files: those of the TLS ports, and the region identity presented to other nodes and regions. If new
//! files are invalid, the previous certificate stays in use.
//!
//! **Out of scope**  Parsing and validation (`tls`, `identity`), handshakes (`transport`, `peer`, `quic`).

mod expiry;

use crate::clock::Clock;
use crate::config::{ConfigError, ServerConfig};
use crate::metrics::ServerMetrics;
use crate::signals;
use base::RegionName;
use expiry::ExpiryWarning;
use net::tls::{FileError, FileWatcher, ReloadOutcome, ServerTls, ServerTlsOptions, Validity, ensure_certificates};
use quic::Identity;
use std::collections::BTreeSet;
use std::net::IpAddr;
use std::path::PathBuf;
use std::time::Duration;

/// Interval for polling file times, unless Pulsar's setting is shorter. A change takes effect within two intervals.
const POLL_INTERVAL_MAX: Duration = Duration::from_secs(4);
/// How often a self-generated certificate is checked for renewal.
const RENEWAL_CHECK_INTERVAL_S: u64 = 3600;

/// All certificates of this process.
#[derive(Debug)]
pub(crate) struct Certificates {
    ports: Option<ListenerCertificate>,
    generated: Option<GeneratedCertificate>,
    region: Option<RegionCertificate>,
    poll_interval: Duration,
}

/// The certificate that the TLS ports present.
#[derive(Debug)]
struct ListenerCertificate {
    tls: ServerTls,
    expiry: ExpiryWarning,
    /// The hosts that TLS clients are sent to.
    hosts: BTreeSet<String>,
}

/// A certificate that this server generates for itself.
#[derive(Debug)]
struct GeneratedCertificate {
    dir: PathBuf,
    subject_names: BTreeSet<String>,
    next_check_s: u64,
}

/// The region's identity.
#[derive(Debug)]
struct RegionCertificate {
    identity: Identity,
    dir: PathBuf,
    files: FileWatcher,
    expiry: ExpiryWarning,
}

impl Certificates {
    /// Loads the certificate of the TLS ports, generating it first if so configured.
    pub(crate) fn open(config: &ServerConfig) -> Result<Self, ConfigError> {
        config.warnings().iter().for_each(|warning| tracing::warn!("{warning}"));
        let mut tls = config.tls.clone();
        let generated = config.generated_certificate_dir().map(|dir| GeneratedCertificate {
            dir,
            subject_names: subject_names(config),
            next_check_s: 0,
        });
        if let Some(generated) = &generated {
            let made = ensure_certificates(&generated.dir, &generated.subject_names);
            tls.certificate = Some(made.map_err(|error| ConfigError::new("--tls", error.to_string()))?.server);
        }
        let ports = match tls.options() {
            Some(options) => {
                Some(ListenerCertificate::open(options, tls_hosts(config)).map_err(|error| tls.config_error(&error))?)
            }
            None => None,
        };
        let poll_interval = Duration::from_secs(tls.refresh_check_s.max(1)).min(POLL_INTERVAL_MAX);
        Ok(Self { ports, generated, region: None, poll_interval })
    }

    /// The listeners' TLS configuration; `None` without TLS ports.
    pub(crate) fn ports(&self) -> Option<ServerTls> {
        self.ports.as_ref().map(|ports| ports.tls.clone())
    }

    /// Also watches the region identity, which was just loaded from `dir`.
    pub(crate) fn add_region(&mut self, identity: Identity, name: RegionName, dir: PathBuf) {
        let remedy = format!(
            "put the CA's key into {} as a readable ca-key.pem, so that the node renews it. Or run `meridian identity renew --region \
             {name} --out DIR` where that key is, and copy the files to every node",
            dir.display()
        );
        let expiry = ExpiryWarning::new("region", "the region certificate", remedy);
        let files = FileWatcher::new(Identity::files(&dir).into());
        self.region = Some(RegionCertificate { identity, dir, files, expiry });
    }

    /// Polls all certificates while the server runs, and reports their expiry times to `metrics`.
    pub(crate) async fn watch(mut self, clock: Clock, metrics: ServerMetrics) {
        let mut reloads = signals::reloads();
        loop {
            let every = self.poll_interval;
            let now_s = clock.now().wall_ms / 1000;
            let metrics = metrics.clone();
            // File access may block on a hung disk, which must not stall sockets.
            let polled = tokio::task::spawn_blocking(move || {
                self.poll(now_s, &metrics);
                self
            });
            let Ok(back) = polled.await else { return }; // The process is exiting.
            self = back;
            // SIGHUP triggers an immediate poll.
            let _ = tokio::time::timeout(every, reloads.next()).await;
        }
    }

    fn poll(&mut self, now_s: u64, metrics: &ServerMetrics) {
        if let Some(own) = &mut self.generated {
            own.renew(now_s);
        }
        if let Some(ports) = &mut self.ports {
            ports.poll();
            ports.expiry.report(ports.tls.validity(), now_s, metrics);
        }
        if let Some(region) = &mut self.region {
            region.poll(now_s);
            region.expiry.report(region.identity.validity(), now_s, metrics);
        }
    }
}

impl ExpiryWarning {
    fn report(&mut self, validity: Validity, now_s: u64, metrics: &ServerMetrics) {
        let labels = [("certificate", self.certificate)];
        let help = "Start of the certificate's validity, in Unix time.";
        metrics.gauge("meridian_certificate_start_seconds", help, &labels, validity.not_before_s as f64);
        let help = "Expiry time of the certificate, in Unix time.";
        metrics.gauge("meridian_certificate_end_seconds", help, &labels, validity.not_after_s as f64);
        if let Some(warning) = self.due(validity, now_s) {
            tracing::warn!("{warning}");
        }
    }
}

impl GeneratedCertificate {
    fn renew(&mut self, now_s: u64) {
        if now_s < self.next_check_s {
            return;
        }
        self.next_check_s = now_s + RENEWAL_CHECK_INTERVAL_S;
        if let Err(error) = ensure_certificates(&self.dir, &self.subject_names) {
            tracing::warn!("the certificate of --tls cannot be renewed: {error}");
        }
    }
}

impl ListenerCertificate {
    fn open(options: ServerTlsOptions, hosts: BTreeSet<String>) -> Result<Self, FileError> {
        let mut warnings = Vec::new();
        let tls = ServerTls::load(options, &mut warnings)?;
        let remedy = "replace the file; it is reloaded without a restart".to_owned();
        let expiry = ExpiryWarning::new("client-port", "the certificate of the TLS ports", remedy);
        let ports = Self { tls, expiry, hosts };
        ports.warn(warnings);
        Ok(ports)
    }

    fn poll(&self) {
        match self.tls.reload_if_changed() {
            ReloadOutcome::Unchanged => (),
            ReloadOutcome::Changed(renewed) => {
                tracing::info!(
                    "new connections get the new certificate, valid until {}",
                    net::tls::date(renewed.expires_s)
                );
                self.warn(renewed.warnings);
            }
            ReloadOutcome::Failed(error) => {
                tracing::error!("the certificate read before stays in use, the new files cannot be used: {error}");
            }
        }
    }

    fn warn(&self, mut warnings: Vec<String>) {
        let mismatches = self.hosts.iter().filter_map(|host| Some((host, self.tls.host_mismatch(host)?)));
        warnings.extend(mismatches.map(|(host, names)| {
            let has = if names.is_empty() { "no name at all (subjectAltName)".to_owned() } else { names };
            format!(
                "clients are sent to {host}, and the certificate has {has}: those that verify host names refuse it. Set \
                 advertisedAddress (--advertised) and the listeners to names that the certificate has"
            )
        }));
        warnings.iter().for_each(|warning| tracing::warn!("{warning}"));
    }
}

impl RegionCertificate {
    fn poll(&mut self, now_s: u64) {
        match self.files.poll(|| self.identity.reload(&self.dir)) {
            ReloadOutcome::Unchanged => (),
            ReloadOutcome::Changed(()) => {
                tracing::info!("other nodes and regions are shown the region's new certificate")
            }
            ReloadOutcome::Failed(error) => {
                tracing::error!("the region's certificate read before stays in use: {error}")
            }
        }
        match self.identity.renew_if_due(now_s) {
            Ok(false) => (),
            Ok(true) => {
                let date = net::tls::date(self.identity.validity().not_after_s);
                tracing::info!("this node has renewed the region's certificate, which is now valid until {date}");
            }
            // The expiry warning reports this in time.
            Err(error) => tracing::debug!("the region's certificate cannot be renewed: {error}"),
        }
    }
}

/// The advertised host, and those of the listeners' TLS addresses.
fn tls_hosts(config: &ServerConfig) -> BTreeSet<String> {
    let listeners = config.advertised_listeners().into_iter().filter(|port| port.is_tls());
    listeners.map(|port| port.host).chain([config.host()]).collect()
}

/// The host names and addresses that clients may use for this server.
fn subject_names(config: &ServerConfig) -> BTreeSet<String> {
    let mut names: BTreeSet<String> = ["localhost", "127.0.0.1", "::1"].map(str::to_owned).into();
    let host = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    let bind = (!config.bind.is_unspecified()).then(|| config.bind.to_string());
    let others = [Some(host.trim().to_owned()), bind, config.advertised.clone()];
    // Certificates hold addresses in canonical form without brackets, and only ASCII names.
    let plain = |name: String| {
        let bare = name.trim_matches(['[', ']']);
        bare.parse::<IpAddr>().map_or_else(|_| bare.to_owned(), |address| address.to_string())
    };
    let listeners = config.advertised_listeners().into_iter().map(|port| port.host);
    names.extend(
        others.into_iter().flatten().chain(listeners).map(plain).filter(|name| !name.is_empty() && name.is_ascii()),
    );
    names
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_expiry_time_is_reported_and_a_renewal_is_loaded() {
        let dir = tempfile::tempdir().unwrap();
        let region = RegionName::parse("east").unwrap();
        let mut config = ServerConfig::standalone(dir.path().to_owned(), region.clone());
        config.tls.automatic = true;
        config.tls.pulsar_port = Some(0);
        let mut certificates = Certificates::open(&config).unwrap();
        let directory = dir.path().join("identity");
        let identity = Identity::load_or_create(&directory, &region).unwrap();
        certificates.add_region(identity.clone(), region.clone(), directory.clone());

        let metrics = ServerMetrics::new(&region);
        certificates.poll(0, &metrics);
        let text = metrics.text();
        let ends_s = certificates.ports().unwrap().validity().not_after_s;
        for (name, ends_s) in [("client-port", ends_s), ("region", identity.validity().not_after_s)] {
            let line =
                format!("meridian_certificate_end_seconds{{cluster=\"east\",certificate=\"{name}\"}} {ends_s}\n");
            assert!(text.contains(&line), "{text}");
        }
        let before = identity.fingerprint();
        net::identity::renew(&directory, &region, net::identity::CaChange::Replace).unwrap();
        certificates.poll(0, &metrics);
        assert_ne!(identity.fingerprint(), before);

        let ends_s = identity.validity().not_after_s;
        certificates.poll(ends_s - 1, &metrics);
        assert!(identity.validity().not_after_s > ends_s);
    }

    #[test]
    fn subject_names_include_every_known_name_of_the_server() {
        let mut config = ServerConfig::standalone("data".into(), RegionName::parse("east").unwrap());
        config.bind = "10.0.0.7".parse().unwrap();
        config.advertised = Some("broker.example.com".to_owned());
        let names = subject_names(&config);
        for name in ["localhost", "127.0.0.1", "::1", "10.0.0.7", "broker.example.com"] {
            assert!(names.contains(name), "{name}");
        }
        config.advertised = Some("brücke".to_owned());
        assert!(super::subject_names(&config).iter().all(|name| name.is_ascii()));
    }
}
