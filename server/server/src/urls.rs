//! The URLs that this process advertises to clients, other nodes and other regions.
//!
//! All URLs have the same host, with the bound port of each protocol. TLS ports may exist in addition to the plaintext ports or
//! instead of them.

use crate::acceptor::PortSpec;
use crate::config::ServerConfig;
use crate::listener::Ports;
use crate::protocols::{HTTP, PULSAR};
use membership::{ListenerAddresses, ShardAddresses};
use std::net::SocketAddr;
use wire::commands::BrokerUrls;

/// Addresses that are known once the listeners are open.
#[derive(Clone)]
pub(crate) struct Urls {
    /// In URL form (IPv6 in brackets).
    host: String,
    /// By shard.
    ports: Vec<Ports>,
    pub(crate) quic: SocketAddr,
}

impl Urls {
    pub(crate) fn of(config: &ServerConfig, ports: Vec<Ports>, quic: SocketAddr) -> Self {
        Self { host: config.host(), ports, quic }
    }

    /// The addresses of every shard; empty if there is only one.
    pub(crate) fn shards(&self) -> Vec<ShardAddresses> {
        let addresses = |ports: &Ports| {
            let shard = Self { host: self.host.clone(), ports: vec![ports.clone()], quic: self.quic };
            let BrokerUrls { plain: pulsar_url, tls: pulsar_tls_url } = shard.broker();
            let kafka_address = shard.kafka_address();
            let kafka_tls_address = shard.kafka_tls_address();
            ShardAddresses { pulsar_url, pulsar_tls_url, kafka_address, kafka_tls_address }
        };
        if self.ports.len() > 1 { self.ports.iter().map(addresses).collect() } else { Vec::new() }
    }

    pub(crate) fn listeners(&self, config: &ServerConfig) -> ListenerAddresses {
        let mut all = ListenerAddresses::new();
        for own in config.advertised_listeners() {
            let ordinary = self.ports.get(own.shard).and_then(|ports| ports.get(own.spec.ready_key));
            let pair =
                ordinary.map(|at| (format!("{}:{}", self.host, at.port()), format!("{}:{}", own.host, own.port)));
            all.entry(own.name).or_default().extend(pair);
        }
        all
    }

    /// `host:port`.
    fn address(&self, ready_key: &str) -> Option<String> {
        self.ports[0].get(ready_key).map(|address| format!("{}:{}", self.host, address.port()))
    }

    fn url(&self, port: &PortSpec) -> Option<String> {
        self.address(port.ready_key).map(|address| format!("{}://{address}", port.scheme))
    }

    /// The URLs of the binary protocol.
    pub(crate) fn broker(&self) -> BrokerUrls {
        BrokerUrls { plain: self.url(&PULSAR.protocol.plain), tls: self.url(&PULSAR.protocol.tls) }
    }

    pub(crate) fn http_url(&self) -> Option<String> {
        self.url(&HTTP.protocol.plain)
    }

    pub(crate) fn https_url(&self) -> Option<String> {
        self.url(&HTTP.protocol.tls)
    }

    /// The URL that identifies this node: plaintext, unless that port is disabled.
    pub(crate) fn web_url(&self) -> String {
        self.http_url().or_else(|| self.https_url()).unwrap_or_default()
    }

    pub(crate) fn kafka_address(&self) -> Option<String> {
        self.address("kafka")
    }

    pub(crate) fn kafka_tls_address(&self) -> Option<String> {
        self.address("kafka_tls")
    }

    pub(crate) fn quic_url(&self, config: &ServerConfig) -> String {
        match config.advertised_quic() {
            Some(entry) => format!("quic://{}:{}", entry.host, entry.port),
            None => format!("quic://{}:{}", self.host, self.quic.port()),
        }
    }

    /// Whether a URL of one or more addresses names this process's host.
    pub(crate) fn is_ours(&self, url: &str) -> bool {
        let addresses = url.split_once("://").map_or(url, |(_, addresses)| addresses);
        addresses.split(',').any(|address| address.rsplit_once(':').is_some_and(|(host, _)| host == self.host))
    }

    /// Sets the addresses of clients and other regions in this node's record.
    pub(crate) fn write_to(&self, record: &mut membership::NodeRecord, config: &ServerConfig) {
        record.set_broker_urls(self.broker());
        record.http_url = self.web_url();
        record.https_url = self.https_url();
        record.kafka_address = self.kafka_address();
        record.kafka_tls_address = self.kafka_tls_address();
        record.shards = self.shards();
        record.listeners = self.listeners(config);
        record.quic_url = self.quic_url(config);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_open_port_has_its_url_and_an_ipv6_host_its_brackets() {
        let port = |port| SocketAddr::from(([0, 0, 0, 0], port));
        let urls = Urls {
            host: crate::config::url_host("2001:db8::7"),
            ports: vec![Ports(vec![
                ("pulsar", port(6650)),
                ("pulsar_tls", port(6651)),
                ("https", port(8443)),
                ("kafka_tls", port(9093)),
            ])],
            quic: SocketAddr::from(([0, 0, 0, 0], 6660)),
        };
        let BrokerUrls { plain, tls } = urls.broker();
        assert_eq!(plain.as_deref(), Some("pulsar://[2001:db8::7]:6650"));
        assert_eq!(tls.as_deref(), Some("pulsar+ssl://[2001:db8::7]:6651"));
        assert_eq!((urls.http_url(), urls.web_url()), (None, "https://[2001:db8::7]:8443".to_owned()));
        assert_eq!((urls.kafka_address(), urls.kafka_tls_address().as_deref()), (None, Some("[2001:db8::7]:9093")));
        let config = ServerConfig::standalone("data".into(), base::RegionName::parse("east").unwrap());
        assert_eq!(urls.quic_url(&config), "quic://[2001:db8::7]:6660");
        assert!(urls.is_ours("https://a:1,[2001:db8::7]:8443") && !urls.is_ours("https://a:8443"));
    }
}
