//! The part of the region's metadata that a service reads.

use base::NodeId;
use std::collections::{BTreeMap, BTreeSet};

/// The property of a namespace with the settings of its virtual host, as RabbitMQ's JSON.
pub const VIRTUAL_HOST_PROPERTY: &str = "rabbitmq.vhost";
/// The property of a namespace with the name under which it was created as a virtual host.
pub const VIRTUAL_HOST_NAME_PROPERTY: &str = "rabbitmq.name";

/// It follows a change within about a second.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Metadata {
    /// What the previous run has left for this one, if it was evicted here.
    pub memo: Option<std::sync::Arc<[u8]>>,
    /// It never changes during a run of the service.
    pub shard: super::Shard,
    /// Identifies the state topic in this region, once that exists. A restore changes it, and the ids of all topics.
    pub state_id: Option<u64>,
    /// `maxMessageSize` of the node or the tenant.
    pub message_bytes_max: Option<u32>,
    /// The same of the topics that have their own.
    pub topic_message_bytes_max: BTreeMap<String, u32>,
    /// Some node of the region does not know data format 15.
    pub awaits_format_15: bool,
    /// A standby region that does not know it.
    pub older_standby: Option<base::RegionName>,
    /// The nodes of an older version, which bill what a host reads from their topics as delivered.
    pub nodes_billing_reads: BTreeSet<NodeId>,
    /// All nodes of the region and of its standbys are known to read pages in a state topic (data format 22).
    pub supports_pages: bool,
    /// The queues of offline MQTT sessions are paged out when they take more memory than this.
    pub offline_memory_bytes: usize,
    /// Regions other than the primary accept producers too.
    pub has_remote_producers: bool,
    /// The acknowledgement time-out of queues that have none of their own.
    pub consumer_timeout_ms: Option<u64>,
    /// The `x-queue-type` of durable queues that are declared without one.
    pub default_queue_type: Option<String>,
}

impl Metadata {
    /// The largest payload that a topic takes.
    pub fn message_bytes_max_of(&self, topic: &str) -> usize {
        let limits = self.topic_message_bytes_max.get(topic).copied().into_iter().chain(self.message_bytes_max);
        limits.min().map_or(usize::MAX, |bytes| bytes as usize)
    }
}
