//! The certificates of this process: made or read at the start, read again when their files change, warned of before they end.
//!
//! **What**  Two sets of files: those of the encrypted ports, and the region's identity, which other nodes and regions are shown.
//! What was read before stays in use when new files cannot be.
//!
//! **Not here**  What the files hold and mean (`tls`, `identity`), who presents them (`transport`, `peer`, `quic`).

mod reminder;

use crate::clock::Clock;
use crate::config::{ConfigError, ServerConfig};
use crate::numbers::ShellNumbers;
use crate::signals;
use base::RegionName;
use quic::Identity;
use reminder::Reminder;
use std::collections::BTreeSet;
use std::net::IpAddr;
use std::path::PathBuf;
use std::time::Duration;
use tls::{FileError, Seen, ServerTls, ServerTlsOptions, Validity, Watched, own_certificates};

/// How often file times are looked at, unless Pulsar's setting asks for more: a change counts within twice this.
const LOOK_EVERY_MAX: Duration = Duration::from_secs(4);
/// How often a certificate that this server made for itself is checked.
const OWN_EVERY_S: u64 = 3600;

/// Everything that ends one day.
#[derive(Debug)]
pub(crate) struct Certificates {
    ports: Option<Ports>,
    own: Option<Own>,
    region: Option<Region>,
    every: Duration,
}

/// What the encrypted ports present.
#[derive(Debug)]
struct Ports {
    tls: ServerTls,
    reminder: Reminder,
    /// Where lookups send clients.
    host: String,
}

/// Certificates that this server makes for itself.
#[derive(Debug)]
struct Own {
    folder: PathBuf,
    names: BTreeSet<String>,
    next_check_s: u64,
}

/// The region's identity.
#[derive(Debug)]
struct Region {
    identity: Identity,
    name: RegionName,
    folder: PathBuf,
    files: Watched,
    reminder: Reminder,
}

impl Certificates {
    /// Reads what the encrypted ports need, after making it if that is wanted.
    pub(crate) fn open(config: &ServerConfig) -> Result<Self, ConfigError> {
        config.doubts().iter().for_each(|doubt| tracing::warn!("{doubt}"));
        let mut tls = config.tls.clone();
        let own = config.own_certificates().map(|folder| Own { folder, names: names(config), next_check_s: 0 });
        if let Some(own) = &own {
            let made = own_certificates(&own.folder, &own.names);
            tls.certificate = Some(made.map_err(|error| ConfigError::new("--tls", error.to_string()))?.server);
        }
        let ports = match tls.options() {
            Some(options) => Some(Ports::open(options, config.host()).map_err(|error| tls.name(&error))?),
            None => None,
        };
        let every = Duration::from_secs(tls.refresh_check_s.max(1)).min(LOOK_EVERY_MAX);
        Ok(Self { ports, own, region: None, every })
    }

    /// For the listeners; `None` when none speaks TLS.
    pub(crate) fn ports(&self) -> Option<ServerTls> {
        self.ports.as_ref().map(|ports| ports.tls.clone())
    }

    /// Looks after the region's identity too, which was just read from `folder`.
    pub(crate) fn add_region(&mut self, identity: Identity, name: RegionName, folder: PathBuf) {
        let remedy = format!(
            "`meridian identity renew --region {name} --out {}` makes a new one, which the region's other nodes need too",
            folder.display()
        );
        let reminder = Reminder::new("region", "the certificate by which nodes and regions know each other", remedy);
        let files = Watched::new(Identity::files(&folder).into());
        self.region = Some(Region { identity, name, folder, files, reminder });
    }

    /// Looks after all certificates as long as the server runs, and tells `numbers` when they end.
    pub(crate) async fn watch(mut self, clock: Clock, numbers: ShellNumbers) {
        let mut reloads = signals::reloads();
        loop {
            let (every, now_s, numbers) = (self.every, clock.now().wall_ms / 1000, numbers.clone());
            // Files may lie on a disk that does not answer: sockets must not wait for it.
            let looked = tokio::task::spawn_blocking(move || {
                self.look(now_s, &numbers);
                self
            });
            let Ok(back) = looked.await else { return }; // The process is ending.
            self = back;
            // SIGHUP asks for a look at once.
            let _ = tokio::time::timeout(every, reloads.next()).await;
        }
    }

    fn look(&mut self, now_s: u64, numbers: &ShellNumbers) {
        if let Some(own) = &mut self.own {
            own.renew(now_s);
        }
        if let Some(ports) = &mut self.ports {
            ports.look();
            ports.reminder.tell(ports.tls.ends_s(), now_s, numbers);
        }
        if let Some(region) = &mut self.region {
            region.look();
            let ends_s = Validity::of(&region.identity.certificate()).map(|validity| validity.ends_s);
            ends_s.into_iter().for_each(|ends_s| region.reminder.tell(ends_s, now_s, numbers));
        }
    }
}

impl Reminder {
    fn tell(&mut self, ends_s: u64, now_s: u64, numbers: &ShellNumbers) {
        let help = "When the certificate ends, in Unix time.";
        numbers.gauge("meridian_certificate_end_seconds", help, &[("certificate", self.certificate)], ends_s as f64);
        if let Some(words) = self.due(ends_s, now_s) {
            tracing::warn!("{words}");
        }
    }
}

impl Own {
    fn renew(&mut self, now_s: u64) {
        if now_s < self.next_check_s {
            return;
        }
        self.next_check_s = now_s + OWN_EVERY_S;
        if let Err(error) = own_certificates(&self.folder, &self.names) {
            tracing::warn!("the certificate of --tls cannot be renewed: {error}");
        }
    }
}

impl Ports {
    fn open(options: ServerTlsOptions, host: String) -> Result<Self, FileError> {
        let mut warnings = Vec::new();
        let tls = ServerTls::load(options, &mut warnings)?;
        let remedy = "put a new one in its place, it is used without a restart".to_owned();
        let reminder = Reminder::new("client-port", "the certificate of the ports for TLS", remedy);
        let ports = Self { tls, reminder, host };
        ports.warn(warnings);
        Ok(ports)
    }

    fn look(&self) {
        match self.tls.look_again() {
            Seen::Same => (),
            Seen::Changed(renewed) => {
                tracing::info!("new connections get the new certificate, valid until {}", tls::date(renewed.ends_s));
                self.warn(renewed.warnings);
            }
            Seen::Refused(error) => {
                tracing::error!("the certificate read before stays in use, the new files cannot be used: {error}");
            }
        }
    }

    fn warn(&self, mut warnings: Vec<String>) {
        warnings.extend(self.tls.misnamed(&self.host).map(|names| {
            let has = if names.is_empty() { "no name at all (subjectAltName)".to_owned() } else { names };
            format!(
                "clients are sent to {}, and the certificate has {has}: those that verify host names refuse it. Set \
                 advertisedAddress (--advertised) to a name that the certificate has",
                self.host
            )
        }));
        warnings.iter().for_each(|warning| tracing::warn!("{warning}"));
    }
}

impl Region {
    fn look(&mut self) {
        match self.files.look(|| self.identity.read_again(&self.folder, &self.name)) {
            Seen::Same => (),
            Seen::Changed(()) => tracing::info!("other nodes and regions are shown the region's new certificate"),
            Seen::Refused(error) => tracing::error!("the region's certificate read before stays in use: {error}"),
        }
    }
}

/// What clients may call this server.
fn names(config: &ServerConfig) -> BTreeSet<String> {
    let mut names: BTreeSet<String> = ["localhost", "127.0.0.1", "::1"].map(str::to_owned).into();
    let host = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    let bind = (!config.bind.is_unspecified()).then(|| config.bind.to_string());
    let others = [Some(host.trim().to_owned()), bind, config.advertised.clone()];
    // A certificate has addresses without brackets and in one spelling, and no place for other letters.
    let plain = |name: String| {
        let bare = name.trim_matches(['[', ']']);
        bare.parse::<IpAddr>().map_or_else(|_| bare.to_owned(), |address| address.to_string())
    };
    names.extend(others.into_iter().flatten().map(plain).filter(|name| !name.is_empty() && name.is_ascii()));
    names
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_certificate_is_told_with_its_end_and_a_new_one_with_the_new_end() {
        let dir = tempfile::tempdir().unwrap();
        let region = RegionName::parse("east").unwrap();
        let mut config = ServerConfig::standalone(dir.path().to_owned(), region.clone());
        (config.tls.automatic, config.tls.pulsar_port) = (true, Some(0));
        let mut certificates = Certificates::open(&config).unwrap();
        let folder = dir.path().join("identity");
        let identity = Identity::load_or_create(&folder, &region).unwrap();
        certificates.add_region(identity.clone(), region.clone(), folder.clone());

        let numbers = ShellNumbers::new(&region);
        certificates.look(0, &numbers);
        let told = numbers.text();
        let ends_s = certificates.ports().unwrap().ends_s();
        for (name, ends_s) in
            [("client-port", ends_s), ("region", Validity::of(&identity.certificate()).unwrap().ends_s)]
        {
            let line =
                format!("meridian_certificate_end_seconds{{cluster=\"east\",certificate=\"{name}\"}} {ends_s}\n");
            assert!(told.contains(&line), "{told}");
        }
        let before = identity.certificate();
        Identity::renew(&folder, &region).unwrap();
        certificates.look(0, &numbers);
        assert_ne!(identity.certificate(), before);
    }

    #[test]
    fn a_server_is_called_by_every_name_that_it_is_known_to_have() {
        let mut config = ServerConfig::standalone("data".into(), RegionName::parse("east").unwrap());
        config.bind = "10.0.0.7".parse().unwrap();
        config.advertised = Some("broker.example.com".to_owned());
        let names = names(&config);
        for name in ["localhost", "127.0.0.1", "::1", "10.0.0.7", "broker.example.com"] {
            assert!(names.contains(name), "{name}");
        }
        config.advertised = Some("brücke".to_owned());
        assert!(super::names(&config).iter().all(|name| name.is_ascii()));
    }
}
