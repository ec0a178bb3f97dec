//! The options of one of a node's broker shards (ADR 0035).

use crate::BrokerOptions;
use base::NodeId;
use membership::{NodeRecord, Ownership, View};

impl BrokerOptions {
    /// The same options with the id and addresses of a shard.
    #[must_use]
    pub fn for_shard(&self, index: usize) -> Self {
        let Some(shard) = self.shards.get(index) else { return self.clone() };
        Self {
            node: self.node.shard(index),
            urls: shard.broker_urls(),
            kafka_address: shard.kafka_address.clone(),
            kafka_tls_address: shard.kafka_tls_address.clone(),
            ..self.clone()
        }
    }

    pub fn shard_count(&self) -> usize {
        self.shards.len().max(1)
    }

    /// Whether a shard runs in this process.
    pub fn is_on_this_node(&self, shard: NodeId) -> bool {
        shard.node() == self.node.node()
    }

    /// The version and the client addresses of this shard, in the form of a node's record.
    pub fn own_record(&self) -> NodeRecord {
        let mut record = NodeRecord {
            http_url: self.http_url.clone(),
            https_url: self.https_url.clone(),
            kafka_address: self.kafka_address.clone(),
            kafka_tls_address: self.kafka_tls_address.clone(),
            version: Some(membership::VERSION.to_owned()),
            shards: self.shards.clone(),
            listeners: self.listeners.clone(),
            ..NodeRecord::default()
        };
        record.set_broker_urls(self.urls.clone());
        record
    }

    /// The record of a standalone node with several shards. It is not stored, so that startup writes nothing.
    pub fn standalone_record(&self) -> Option<NodeRecord> {
        let first = self.shards.first().filter(|_| !self.shared && self.shard_count() > 1)?;
        let record = NodeRecord {
            // Owner records stay valid across restarts, until the number of shards changes.
            incarnation: self.shard_count() as u64,
            data_format: Some(self.data_format),
            newest_format: Some(entry::DATA_FORMAT_NEWEST),
            ..self.own_record()
        };
        Some(record.with_addresses(first))
    }

    pub(crate) fn ownership(&self) -> Ownership {
        match self.standalone_record() {
            Some(record) => Ownership::Shared(View::new(self.node, record.incarnation)),
            None if self.shared => Ownership::Shared(View::new(self.node, self.incarnation)),
            None => Ownership::Sole,
        }
    }
}
