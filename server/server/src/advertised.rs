//! The ports of advertised listeners, from settings in the syntax of Pulsar's `advertisedListeners` and `bindAddresses`.
//!
//! A listener that has a `quic` address also serves other regions (ADR 0045).

use crate::acceptor::PortSpec;
use crate::config::{BIND_SETTING, ConfigError, ServerConfig, url_host};
use crate::protocols::{HTTP, KAFKA, PULSAR, enabled_ports, shard_ports};
use context::listeners::NAME_CHARS_MAX;
use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv6Addr, SocketAddr};

const ADVERTISED_SETTING: &str = "--advertised-listeners";
/// Every node's record holds them, once per shard.
const ENTRIES_MAX: usize = 48;
/// No client uses it, so it has no [`ListenerPort`].
const QUIC_SCHEME: &str = "quic";

/// Each scheme, with the ordinary port that serves the same clients, and whether each shard has one.
static SCHEMES: [(&str, &PortSpec, bool); 6] = [
    ("pulsar", &PULSAR.protocol.plain, true),
    ("pulsar+ssl", &PULSAR.protocol.tls, true),
    ("kafka", &KAFKA.protocol.plain, true),
    ("kafka+ssl", &KAFKA.protocol.tls, true),
    ("http", &HTTP.protocol.plain, false),
    ("https", &HTTP.protocol.tls, false),
];

/// One port of a listener.
#[derive(Debug)]
pub(crate) struct ListenerPort {
    pub name: String,
    scheme: &'static str,
    /// The ordinary port that it stands for.
    pub spec: &'static PortSpec,
    pub shard: usize,
    /// In URL form.
    pub host: String,
    pub port: u16,
}

impl ListenerPort {
    fn key(&self) -> (&str, &str, usize) {
        (&self.name, self.scheme, self.shard)
    }

    pub(crate) fn is_tls(&self) -> bool {
        self.scheme == "https" || self.scheme.ends_with("+ssl")
    }

    /// `None` if its host is a name.
    pub(crate) fn socket_address(&self) -> Option<SocketAddr> {
        Some(SocketAddr::new(self.host.trim_matches(['[', ']']).parse::<IpAddr>().ok()?, self.port))
    }
}

/// One `NAME:SCHEME://HOST:PORT`.
#[derive(Debug)]
pub(crate) struct ListenerEntry {
    pub name: String,
    /// In lower case.
    scheme: String,
    /// In URL form.
    pub host: String,
    pub port: u16,
}

impl ListenerEntry {
    fn parse(text: &str) -> Result<Self, String> {
        let split = || {
            let (name, url) = text.split_once(':')?;
            let (scheme, address) = url.split_once("://")?;
            Some((name.trim(), scheme.trim(), address.trim_end_matches('/').rsplit_once(':')?))
        };
        let (name, scheme, (host, port)) =
            split().ok_or("write NAME:SCHEME://HOST:PORT, such as external:kafka://edge.example.com:19092")?;
        let is_word =
            |text: &str| !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || "-._".contains(c));
        if !is_word(name) || name.len() > NAME_CHARS_MAX {
            return Err(format!("a name has 1 to {NAME_CHARS_MAX} letters, digits, '-', '.' or '_'"));
        }
        let bare = host.strip_prefix('[').and_then(|host| host.strip_suffix(']')).unwrap_or(host);
        if !is_word(host) && bare.parse::<Ipv6Addr>().is_err() {
            return Err("its host is neither a host name nor an IP address".to_owned());
        }
        let port = port.parse::<u16>().ok().filter(|port| *port > 0).ok_or("use a port from 1 to 65535")?;
        Ok(Self { name: name.to_owned(), scheme: scheme.to_ascii_lowercase(), host: url_host(bare), port })
    }
}

/// The ports of one entry, by shard. They count up, unless the first one has the ordinary number: then all do.
fn ports_of(entry: ListenerEntry, config: &ServerConfig) -> Result<Vec<ListenerPort>, String> {
    let ListenerEntry { name, scheme, host, port: first } = entry;
    let found = SCHEMES.iter().find(|(known, ..)| *known == scheme);
    let &(scheme, spec, is_per_shard) = found.ok_or(
        "the scheme must be pulsar, pulsar+ssl, kafka, kafka+ssl, http or https; an advertised listener can also have quic",
    )?;
    if (spec.configured)(config).is_none() {
        return Err(format!("the ordinary port for {} is off: set {}", spec.purpose, spec.flag));
    }
    let shards = if is_per_shard { config.resources().shards } else { 1 };
    let port_of = |shard| {
        let keeps_ports = shard > 0 && (spec.configured)(config) == Some(first);
        let ordinary = keeps_ports.then(|| shard_ports(config, shard).ok()).flatten().unwrap_or_default();
        let ordinary = ordinary.into_iter().find(|(own, port)| own.ready_key == spec.ready_key && *port > 0);
        let port = ordinary.map(|(_, port)| port).or_else(|| u16::try_from(usize::from(first) + shard).ok());
        let port = port.ok_or("it needs one port per shard: use a lower one")?;
        Ok(ListenerPort { name: name.clone(), scheme, spec, shard, host: host.clone(), port })
    };
    (0..shards).map(port_of).collect()
}

fn parse_all(setting: &str, entries: &[String], config: &ServerConfig) -> Result<Vec<ListenerPort>, ConfigError> {
    if entries.len() > ENTRIES_MAX {
        return Err(ConfigError::new(setting, format!("give at most {ENTRIES_MAX} entries")));
    }
    let mut all = Vec::<ListenerPort>::new();
    let mut addresses = BTreeSet::new();
    for entry in entries {
        let refuse = |rule: &str| ConfigError::new(setting, format!("'{entry}': {rule}"));
        let entry = ListenerEntry::parse(entry).map_err(|rule| refuse(&rule))?;
        if entry.scheme == QUIC_SCHEME && setting == ADVERTISED_SETTING {
            continue;
        }
        for port in ports_of(entry, config).map_err(|rule| refuse(&rule))? {
            if all.iter().any(|other| other.key() == port.key()) {
                return Err(refuse("a listener has one address per scheme"));
            }
            if !addresses.insert((port.host.clone(), port.port)) {
                let rule =
                    format!("another entry has port {} too; Pulsar and Kafka take one port per shard", port.port);
                return Err(refuse(&rule));
            }
            all.push(port);
        }
    }
    Ok(all)
}

impl ServerConfig {
    /// The addresses that clients of this node's listeners get. Call it only on a configuration that has passed its check.
    pub(crate) fn advertised_listeners(&self) -> Vec<ListenerPort> {
        parse_all(ADVERTISED_SETTING, &self.listeners.advertised, self).unwrap_or_default()
    }

    /// The further ports that the listeners open, likewise.
    pub(crate) fn bound_listeners(&self) -> Vec<(SocketAddr, ListenerPort)> {
        let all = parse_all(BIND_SETTING, &self.listeners.bound, self).unwrap_or_default();
        all.into_iter().filter_map(|port| Some((port.socket_address()?, port))).collect()
    }

    /// The address at which other regions reach this node, if a listener has one. They use that listener's other addresses too.
    pub(crate) fn advertised_quic(&self) -> Option<ListenerEntry> {
        self.quic_entries().next()
    }

    fn quic_entries(&self) -> impl Iterator<Item = ListenerEntry> {
        let entries = self.listeners.advertised.iter().filter_map(|text| ListenerEntry::parse(text).ok());
        entries.filter(|entry| entry.scheme == QUIC_SCHEME)
    }

    fn check_quic_entries(&self) -> Result<(), ConfigError> {
        if self.quic_entries().count() > 1 {
            return Err(ConfigError::new(ADVERTISED_SETTING, "other regions use one listener: give one quic address"));
        }
        let Some(ListenerEntry { name, host, .. }) = self.advertised_quic() else { return Ok(()) };
        if host.trim_matches(['[', ']']).parse::<IpAddr>().is_ok_and(|ip| ip.is_unspecified()) {
            let rule = format!(
                "the quic address of listener {name} is unspecified: give one that other regions can connect to"
            );
            return Err(ConfigError::new(ADVERTISED_SETTING, rule));
        }
        Ok(())
    }

    pub(crate) fn check_listeners(&self) -> Result<(), ConfigError> {
        self.check_quic_entries()?;
        let advertised = parse_all(ADVERTISED_SETTING, &self.listeners.advertised, self)?;
        let bound = parse_all(BIND_SETTING, &self.listeners.bound, self)?;
        let refuse = |setting, port: &ListenerPort, rule: &str| {
            Err(ConfigError::new(setting, format!("the {} address of listener {} {rule}", port.scheme, port.name)))
        };
        for port in &advertised {
            if port.socket_address().is_some_and(|address| address.ip().is_unspecified()) {
                return refuse(ADVERTISED_SETTING, port, "is unspecified: give one that clients can connect to");
            }
            if port.scheme.starts_with("kafka") && !bound.iter().any(|other| other.key() == port.key()) {
                let rule = "needs an entry in --bind-addresses, because Kafka clients choose a listener by its port";
                return refuse(ADVERTISED_SETTING, port, rule);
            }
        }
        for port in &bound {
            let is_open = !self.auth.authentication_enabled && !self.insecure;
            let mut ordinary = enabled_ports(self).map(|(_, number)| number);
            let rule = match port.socket_address().map(|address| address.ip()) {
                None => "needs an IP address as its host, such as 0.0.0.0",
                Some(ip) if !ip.is_loopback() && is_open => {
                    "is not a loopback address and authentication is off: set authenticationEnabled, or pass --insecure"
                }
                Some(ip)
                    if (ip == self.bind || ip.is_unspecified() || self.bind.is_unspecified())
                        && ordinary.any(|number| number == port.port) =>
                {
                    "is an ordinary port of this node: choose another port"
                }
                Some(_) if advertised.iter().any(|other| other.key() == port.key()) => continue,
                Some(_) => "needs an entry in --advertised-listeners",
            };
            return refuse(BIND_SETTING, port, rule);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Settings;
    use base::RegionName;

    fn settings() -> Settings {
        let mut config = ServerConfig::standalone("data".into(), RegionName::parse("east").unwrap());
        config.kafka_port = Some(9092);
        let mut settings = Settings::new(config);
        settings.set("resources", "shards", "2", "--shards").unwrap();
        settings
    }

    fn configure(advertised: &str, bound: &str) -> Result<ServerConfig, ConfigError> {
        let mut settings = settings();
        settings.set("server", "advertised_listeners", advertised, ADVERTISED_SETTING)?;
        settings.set("server", "bind_addresses", bound, BIND_SETTING)?;
        Ok(settings.finish()?.0)
    }

    #[test]
    fn pulsar_and_kafka_take_one_port_per_shard() {
        let config = configure("out:KAFKA://[2001:db8::7]:100/, out : http://edge:80,", "out:kafka://::1:200").unwrap();
        let all = config.advertised_listeners();
        let all: Vec<_> = all.iter().map(|one| (one.spec.ready_key, one.shard, one.host.as_str(), one.port)).collect();
        assert_eq!(
            all,
            [("kafka", 0, "[2001:db8::7]", 100), ("kafka", 1, "[2001:db8::7]", 101), ("http", 0, "edge", 80)]
        );
        let bound: Vec<_> = config.bound_listeners().iter().map(|(address, _)| address.to_string()).collect();
        assert_eq!(bound, ["[::1]:200", "[::1]:201"]);
        let same = configure("out:pulsar://edge:6650", "").unwrap().advertised_listeners();
        assert_eq!(Vec::from_iter(same.iter().map(|one| one.port)), [6650, 6700]);
    }

    #[test]
    fn a_quic_address_is_no_client_port_and_may_have_the_number_of_one() {
        let config = configure("out:http://edge:443,out:QUIC://edge:443", "").unwrap();
        assert_eq!(config.advertised_listeners().len(), 1);
        let quic = config.advertised_quic().unwrap();
        assert_eq!((quic.name.as_str(), quic.host.as_str(), quic.port), ("out", "edge", 443));
    }

    #[test]
    fn an_unusable_entry_is_refused_with_its_remedy() {
        for (advertised, bound, rule) in [
            ("pulsar://edge:6650", "", "write NAME:SCHEME"),
            ("a b:pulsar://edge:1", "", "a name has"),
            ("a:mqtt://edge:1", "", "the scheme must be"),
            ("a:https://edge:1", "", "set --https-port"),
            ("a:pulsar://ed/ge:1", "", "neither a host name"),
            ("a:pulsar://edge:0", "", "from 1 to 65535"),
            ("a:pulsar://edge:65535", "", "use a lower one"),
            ("a:pulsar://edge:1,a:pulsar://edge:5", "", "one address per scheme"),
            ("a:pulsar://edge:1,a:http://edge:2", "", "port 2 too"),
            ("a:pulsar://0.0.0.0:1", "", "is unspecified"),
            ("a:quic://[::]:1", "", "is unspecified"),
            ("a:quic://edge:1,b:quic://edge:2", "", "give one quic address"),
            ("a:quic://edge:1", "a:quic://127.0.0.1:1", "the scheme must be"),
            ("a:kafka://edge:1", "", "needs an entry in --bind-addresses"),
            ("", "a:pulsar://127.0.0.1:1", "needs an entry in --advertised-listeners"),
            ("a:pulsar://edge:1", "a:pulsar://edge:1", "needs an IP address"),
            ("a:pulsar://edge:1", "a:pulsar://0.0.0.0:1", "authentication is off"),
            ("a:pulsar://edge:1", "a:pulsar://127.0.0.1:6650", "an ordinary port"),
        ] {
            let error = configure(advertised, bound).unwrap_err().to_string();
            assert!(error.contains(rule), "{advertised} {bound}: {error}");
        }
    }

    #[test]
    fn unusable_entries_of_a_broker_conf_are_ignored_as_they_always_were() {
        let finish = |content| {
            let mut settings = settings();
            settings.properties("broker.conf", content).unwrap();
            let (config, ignored) = settings.finish().unwrap();
            (config.advertised_listeners().len(), config.bound_listeners().len(), ignored.join(" "))
        };
        assert_eq!(finish("advertisedListeners=a:pulsar://edge:1"), (2, 0, String::new()));
        let (advertised, bound, ignored) =
            finish("advertisedListeners=a:pulsar://edge:1\nbindAddresses=a:pulsar://127.0.0.1:6650");
        assert_eq!((advertised, bound), (2, 0));
        assert!(ignored.starts_with("bindAddresses (") && ignored.contains("an ordinary port"), "{ignored}");
        let (advertised, _, ignored) = finish("advertisedListeners=secret:pulsar+ssl://edge:1");
        assert!(advertised == 0 && ignored.contains("--pulsar-tls-port") && !ignored.contains("secret"), "{ignored}");
    }
}
