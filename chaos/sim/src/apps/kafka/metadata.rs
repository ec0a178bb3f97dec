//! A client's cached view of the cluster.

use crate::history::apps::kafka::Partition;
use kafka_protocol::messages::MetadataResponse;
use std::collections::BTreeMap;
use uuid::Uuid;

pub(super) const NO_EPOCH: i32 = -1;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Address {
    pub(super) host: String,
    pub(super) port: u16,
}

impl Address {
    pub(super) fn new(host: &str, port: i32) -> Self {
        Self { host: host.to_owned(), port: port.try_into().expect("the server advertises a valid port") }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Leader {
    pub(super) broker: i32,
    pub(super) epoch: i32,
}

#[derive(Default)]
pub(super) struct Metadata {
    pub(super) brokers: BTreeMap<i32, Address>,
    pub(super) controller: i32,
    pub(super) leaders: BTreeMap<Partition, Leader>,
    pub(super) topic_ids: BTreeMap<String, Uuid>,
}

impl Metadata {
    /// Like real clients, it ignores a leader whose epoch is older than the one that it knows.
    pub(super) fn update(&mut self, response: &MetadataResponse) {
        self.brokers = response.brokers.iter().map(|one| (one.node_id.0, Address::new(&one.host, one.port))).collect();
        self.controller = response.controller_id.0;
        for topic in response.topics.iter().filter(|topic| topic.error_code == 0) {
            let name = topic.name.as_ref().map_or("", |name| name.as_str());
            let is_new_topic = self.topic_ids.insert(name.to_owned(), topic.topic_id) != Some(topic.topic_id);
            for partition in &topic.partitions {
                let new = Leader { broker: partition.leader_id.0, epoch: partition.leader_epoch };
                let known = self.leaders.entry(Partition::new(name, partition.partition_index)).or_insert(new);
                if is_new_topic || new.epoch == NO_EPOCH || new.epoch >= known.epoch {
                    *known = new;
                }
            }
        }
    }

    pub(super) fn leader(&self, partition: &Partition) -> Option<Leader> {
        self.leaders.get(partition).copied().filter(|leader| self.brokers.contains_key(&leader.broker))
    }
}
