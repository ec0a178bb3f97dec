//! The metadata records of a region's nodes.
//!
//! `/nodes/ID`, `/alive/ID` and `/owners/T/N/BUNDLE` (`tenancy::keys`), as JSON. Missing fields take their defaults, so that a
//! newer node can read what an older one wrote.

use crate::NodeRole;
use base::NodeId;
use bytes::Bytes;
use meta_api::Write;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use tenancy::keys;
use wire::commands::BrokerUrls;

/// The version of this binary.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");

/// `/nodes/ID`: a node's identity and addresses. Written by the node itself, except `retiring`, `is_leaving` and `is_replaced`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct NodeRecord {
    /// Also stored on the node's disk, to detect a replaced disk.
    pub cookie: u64,
    /// Raised by one at each start.
    pub incarnation: u64,
    /// `host:port` for other nodes of the region.
    pub peer_address: String,
    /// `pulsar://host:port` for clients; the encrypted URL where the plain port is off.
    pub pulsar_url: String,
    /// `pulsar+ssl://host:port`. Nodes of the first version neither write nor read it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pulsar_tls_url: Option<String>,
    /// `http://host:port` of the admin API; the encrypted URL where the plain port is off.
    pub http_url: String,
    /// `https://host:port`, as above.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub https_url: Option<String>,
    /// `host:port` for Kafka clients, where that port is open. Older versions ignore it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kafka_address: Option<String>,
    /// The same for Kafka over TLS.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kafka_tls_address: Option<String>,
    /// `quic://host:port` for other regions.
    pub quic_url: String,
    /// The node's failure zone: a rack, a room or a data centre.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub zone: Option<String>,
    /// The node gives its bundles away and gets no new ones, nor new ledgers.
    pub draining: bool,
    /// A draining broker releases its bundles at a limited rate, and serves the others meanwhile.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub drains_gradually: bool,
    /// Binary version at the last start. A node of the first version drops the field, so it is never stale.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
    /// The node's data format, if its operator has raised it. Older versions drop the field.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data_format: Option<u32>,
    /// The newest data format that the node's binary reads. Versions before format 6 drop the field.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub newest_format: Option<u32>,
    /// The node's `replication.gateways`. Versions whose gateway is the metadata leader drop the field.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub gateways: Option<u8>,
    /// The node cannot reach another live node, so it is the last choice for a gateway.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub partitioned: bool,
    /// The node has no object store. Versions before format 18 drop the field.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub lacks_store: bool,
    /// What the node needs and lacks now. Older versions drop the field.
    #[serde(skip_serializing_if = "NodeFaults::is_empty")]
    pub faults: NodeFaults,
    /// The node was asked to stop, and serves until the region can do without it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub awaits_stop: bool,
    /// The node was scaled away. It gives up its vote and its entries before it stops, and is then removed.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_leaving: bool,
    /// The pod of a storage node on Kubernetes. Older versions drop the field.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pod: Option<Pod>,
    /// Another node has this one's address, and all of its entries that had a second replica.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_replaced: bool,
    /// All shards, starting with shard 0; empty if there is only one. Older versions drop the field.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub shards: Vec<ShardAddresses>,
    /// Older versions drop the field.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub listeners: ListenerAddresses,
    #[serde(skip_serializing_if = "NodeRole::is_all")]
    pub role: NodeRole,
    /// The node's bookie is being drained: it gets no new entries, and its replicas are copied to others.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub retiring: bool,
    /// Set when the node survives a lost majority: ledgers get as many replicas as in a region of this size, although the lost nodes
    /// are no longer registered.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub region_size_min: Option<u8>,
    /// The id of a removed node whose usage counters this one continues, so that counters do not multiply with replacements.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub usage_id: Option<NodeId>,
}

/// A pod of a Kubernetes StatefulSet.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Pod {
    pub namespace: String,
    pub stateful_set: String,
    pub ordinal: u64,
}

impl Pod {
    /// Whether both pods belong to one StatefulSet.
    pub fn is_sibling_of(&self, other: &Self) -> bool {
        self.namespace == other.namespace && self.stateful_set == other.stateful_set
    }

    /// Whether its StatefulSet no longer has this pod. A count of 0 shuts the region down, and removes no node.
    pub fn is_scaled_away(&self, replicas: u64) -> bool {
        replicas > 0 && self.ordinal >= replicas
    }
}

/// The faults that a node reports in its record. A full disk is in its load report instead, because it may be unable to write then.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct NodeFaults {
    /// It has not passed a check of the object store since it started, or has failed the last one.
    pub store: bool,
    /// It lacks a master key that the region uses.
    pub keys: bool,
    /// Its bookie may have lost entries that are not repaired yet.
    pub entries: bool,
}

impl NodeFaults {
    fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// Advertised listeners by name. Each maps ordinary addresses to those that its clients use instead, both as `host:port`.
pub type ListenerAddresses = BTreeMap<String, BTreeMap<String, String>>;

/// Where clients reach one broker shard; `None` for a port that is off.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ShardAddresses {
    pub pulsar_url: Option<String>,
    pub pulsar_tls_url: Option<String>,
    pub kafka_address: Option<String>,
    pub kafka_tls_address: Option<String>,
}

impl ShardAddresses {
    pub fn broker_urls(&self) -> BrokerUrls {
        BrokerUrls { plain: self.pulsar_url.clone(), tls: self.pulsar_tls_url.clone() }
    }
}

impl NodeRecord {
    /// The writes that remove this record of `node`. The cookie of a node with data stays, so that its disk cannot rejoin.
    pub fn removal(&self, node: NodeId) -> Vec<Write> {
        let delete = |key| Write::Delete { key };
        let master_keys = format!("{}{node}", keys::NODE_MASTER_KEYS);
        let mut writes = Vec::from([keys::node_key(node), keys::stamp_key(node), master_keys].map(delete));
        if !self.role.stores() {
            writes.push(delete(keys::cookie_key(self.cookie)));
        }
        if self.role.serves() {
            let id = self.usage_id.unwrap_or(node).0.to_string();
            writes.push(Write::Put { key: format!("{}{id}", keys::FREE_USAGE_IDS), value: id.into() });
        }
        writes
    }

    /// Takes back what a request to stop has recorded, as a new start does.
    pub fn cancel_stop(&mut self) {
        self.draining = false;
        self.awaits_stop = false;
        self.cancel_leaving();
    }

    /// From now on, the node's vote and entries go to other nodes.
    pub fn begin_leaving(&mut self) {
        self.is_leaving = true;
        self.retiring = true;
    }

    /// Lets a node that was leaving vote and take entries again.
    pub fn cancel_leaving(&mut self) {
        if self.is_leaving {
            self.is_leaving = false;
            self.retiring = false;
        }
    }

    /// Whether both are nodes with data at one address. Only one of them can run, so the other's disk was probably replaced.
    pub fn shares_address_with(&self, other: &Self) -> bool {
        let have_data = self.role.stores() && other.role.stores();
        have_data && !self.peer_address.is_empty() && self.peer_address == other.peer_address
    }

    /// Replaces the client addresses with those of a shard.
    #[must_use]
    pub fn with_addresses(mut self, shard: &ShardAddresses) -> Self {
        self.set_broker_urls(shard.broker_urls());
        Self { kafka_address: shard.kafka_address.clone(), kafka_tls_address: shard.kafka_tls_address.clone(), ..self }
    }

    /// Pulsar's name of a broker: `host:port` of its HTTP side.
    pub fn name(&self) -> &str {
        address_of(&self.http_url)
    }

    /// Whether `name`, a `host:port` with or without a scheme, refers to this node.
    pub fn is_named(&self, name: &str) -> bool {
        let own = [&self.http_url, &self.pulsar_url, &self.peer_address].into_iter().chain(&self.https_url);
        own.filter(|url| !url.is_empty()).any(|url| address_of(url).eq_ignore_ascii_case(address_of(name)))
    }

    /// Where clients reach the node.
    pub fn broker_urls(&self) -> BrokerUrls {
        let plain = (!self.pulsar_url.is_empty() && !is_encrypted(&self.pulsar_url)).then(|| self.pulsar_url.clone());
        let old = || is_encrypted(&self.pulsar_url).then(|| self.pulsar_url.clone());
        BrokerUrls { plain, tls: self.pulsar_tls_url.clone().or_else(old) }
    }

    /// Sets the URLs at which clients reach the node.
    pub fn set_broker_urls(&mut self, urls: BrokerUrls) {
        self.pulsar_url = urls.plain.or_else(|| urls.tls.clone()).unwrap_or_default();
        self.pulsar_tls_url = urls.tls;
    }

    /// The ordinary `host:port` of each Pulsar, Kafka and HTTP port, of all shards.
    pub fn client_addresses(&self) -> impl Iterator<Item = &str> {
        let shards = self.shards.iter().flat_map(|shard| {
            [&shard.pulsar_url, &shard.pulsar_tls_url, &shard.kafka_address, &shard.kafka_tls_address]
        });
        let optional = [&self.pulsar_tls_url, &self.https_url, &self.kafka_address, &self.kafka_tls_address];
        let all = optional.into_iter().chain(shards).flatten().chain([&self.pulsar_url, &self.http_url]);
        all.map(|url| address_of(url))
    }

    /// `http://host:port`; `None` where that port is off.
    pub fn plain_http_url(&self) -> Option<&str> {
        Some(self.http_url.as_str()).filter(|url| url.starts_with("http://"))
    }
}

/// `host:port` of a URL.
pub fn address_of(url: &str) -> &str {
    url.split_once("://").map_or(url, |(_, rest)| rest).trim().trim_end_matches('/')
}

fn is_encrypted(url: &str) -> bool {
    url.starts_with("pulsar+ssl://")
}

/// `/alive/ID`: this incarnation of the node counts as alive. The controller alone writes it; absent means down.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct AliveRecord {
    pub incarnation: u64,
}

/// `/owners/T/N/BUNDLE`: who serves the bundle, while `/alive/NODE` carries the same incarnation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct OwnerRecord {
    /// The id of a shard.
    pub node: NodeId,
    pub incarnation: u64,
    /// Raised by one with every change of the owner.
    pub epoch: u64,
    /// The owner closes the bundle's topics and then hands them to this node.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub moving_to: Option<NodeId>,
}

impl OwnerRecord {
    /// The record of a bundle without an owner, which keeps the last epoch. No node has the id 0.
    pub fn released(epoch: u64) -> Self {
        Self { node: NodeId(0), incarnation: 0, epoch, moving_to: None }
    }

    pub fn is_released(&self) -> bool {
        *self == Self::released(self.epoch)
    }
}

macro_rules! json {
    ($($record:ty),*) => {$(
        impl $record {
            /// The stored encoding.
            pub fn encode(&self) -> Bytes {
                // Numbers and strings always serialise.
                Bytes::from(serde_json::to_vec(self).unwrap_or_default())
            }

            /// Reads what `encode` wrote; `None` when the bytes are damaged.
            pub fn decode(bytes: &[u8]) -> Option<Self> {
                serde_json::from_slice(bytes).ok()
            }
        }
    )*};
}

json!(NodeRecord, AliveRecord, OwnerRecord);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_are_read_back_and_lacking_fields_have_their_defaults() {
        let node = NodeRecord { cookie: u64::MAX, zone: Some("a".to_owned()), ..NodeRecord::default() };
        assert_eq!(NodeRecord::decode(&node.encode()), Some(node));
        let owner = OwnerRecord { node: NodeId(3), incarnation: 2, epoch: 9, moving_to: None };
        assert_eq!(owner.encode(), r#"{"node":3,"incarnation":2,"epoch":9}"#);
        assert_eq!(OwnerRecord::decode(&owner.encode()), Some(owner));
        assert_eq!(NodeRecord::decode(b"{}"), Some(NodeRecord::default()));
        assert_eq!(AliveRecord::decode(br#"{"incarnation":4,"later":1}"#).unwrap().incarnation, 4);
        assert_eq!(OwnerRecord::decode(b"{"), None);
    }

    #[test]
    fn a_node_names_its_encrypted_ports_and_nodes_of_the_first_version_still_find_a_url() {
        let tls = Some("pulsar+ssl://a:6651".to_owned());
        let both = BrokerUrls { plain: Some("pulsar://a:6650".to_owned()), tls: tls.clone() };
        for (urls, old) in [(both, "pulsar://a:6650"), (BrokerUrls { plain: None, tls }, "pulsar+ssl://a:6651")] {
            let mut record = NodeRecord::default();
            record.set_broker_urls(urls.clone());
            assert_eq!((record.pulsar_url.as_str(), record.broker_urls()), (old, urls.clone()));
            let read_by_old = NodeRecord { pulsar_tls_url: None, ..record };
            assert_eq!(read_by_old.broker_urls().plain, urls.plain);
        }
        let written_by_old = br#"{"cookie":1,"incarnation":2,"peer_address":"a:6655","pulsar_url":"pulsar://a:6650","http_url":"http://a:8080","quic_url":"","draining":false}"#;
        let read = NodeRecord::decode(written_by_old).unwrap();
        assert_eq!(read.encode(), written_by_old.as_slice(), "a record without encrypted ports is as it was");
        assert_eq!(read.broker_urls(), BrokerUrls { plain: Some("pulsar://a:6650".to_owned()), tls: None });
        assert_eq!(NodeRecord::default().broker_urls(), BrokerUrls::default());
    }
}
