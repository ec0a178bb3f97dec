//! Translation between the names and the ids of topics.

use base::{NamespaceName, TopicName};
pub use tenancy::{TopicId, TopicInfo};

/// The response is a [`FoundTopic`], or `Rejected`.
#[derive(Clone, Debug)]
pub enum TopicQuery {
    Name(TopicName),
    Id(NamespaceName, TopicId),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FoundTopic {
    pub request_id: u64,
    pub name: TopicName,
    pub info: TopicInfo,
    pub replicas: Replicas,
}

/// The replicas of each partition, as Kafka's clients see them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Replicas {
    /// The requested replication factor. The region may store more replicas, or have fewer nodes.
    pub factor: usize,
    /// Less than `factor` while replicas are missing because nodes are down; at least 1.
    pub in_sync: usize,
}

impl Replicas {
    /// In a region of `nodes`, of which `writable` take writes now.
    pub fn new(factor: usize, nodes: usize, writable: usize) -> Self {
        let missing = factor.min(nodes).saturating_sub(writable);
        Self { factor, in_sync: (factor - missing).max(1) }
    }
}
