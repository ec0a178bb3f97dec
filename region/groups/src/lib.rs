//! Consumer groups: the coordinator of Kafka's group protocols for one namespace, with its state in a [`table::Table`].
//!
//! | module | job |
//! |---|---|
//! | [`limits`] | bounds and time-outs |
//! | `member`, `group` | membership and rebalances, in memory |
//! | `consumer`, `consumer_requests` | the consumer protocol, in which the coordinator assigns partitions |
//! | `embedded` | the subscriptions and assignments of classic consumers |
//! | `rows`, `codec` | the keys and values of the table |
//! | `share` | the members and topics of share groups |
//! | `offsets` | a group's committed offsets |
//! | `coordinator` | requests, timers, and responses that wait for the log |
//!
//! **Out of scope**  Kafka's frames (`kafka`), the log (`topic::group_host`), the permission to use a group (`broker`).
//!
//! **Tests**  `coordinator/tests.rs`; `coordinator/random_tests.rs` crashes the coordinator under random requests.

mod codec;
mod consumer;
mod consumer_requests;
mod coordinator;
mod embedded;
mod fencing;
mod group;
pub mod limits;
mod member;
mod offsets;
mod rows;
mod share;

use api::group::{GroupError, GroupReply, Partition};
use api::requester::Requester;
use api::share_group::ShareConfigs;
use api::topic_id::TopicInfo;
pub use coordinator::Coordinator;
pub use coordinator::eviction::GroupsSummary;
pub use coordinator::replication::{GroupReplication, Outgoing, RegionRole};
pub use coordinator::txn_offsets::TxnOffsets;

pub type Outcome = Result<GroupReply, GroupError>;

/// The key of the row that a coordinator writes when it opens a table.
pub const OPENED_KEY: &[u8] = rows::EPOCH;

/// The first byte of the keys of committed offsets, which a coordinator's table pages.
pub const PAGED_KIND: u8 = rows::OFFSETS[0];

/// Distinguishes a partition from a deleted one of the same name, whose offsets mean nothing in it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Incarnation {
    /// Of the partitioned topic, if there is one.
    pub topic: u64,
    /// Of the log; 0 for a partition whose log is not created yet.
    pub log: u64,
}

impl Incarnation {
    fn continues(self, earlier: Self) -> bool {
        if earlier.log == 0 { self.topic == earlier.topic } else { self.log == earlier.log }
    }
}

/// The namespace's topics, and the permissions of one request's sender.
pub trait Catalog {
    /// `None` if the topic does not exist.
    fn topic(&self, name: &str) -> Option<TopicInfo>;
    /// `None` if the partition does not exist.
    fn incarnation(&self, partition: &Partition) -> Option<Incarnation>;
    fn share_configs(&self, _group: &str) -> ShareConfigs {
        ShareConfigs::default()
    }
    fn may_consume(&self, group: &str, partition: &Partition) -> bool;
    fn may_use(&self, group: &str) -> bool;

    /// Whether every node can read a group that has members of both protocols.
    fn allows_mixed_groups(&self) -> bool {
        true
    }

    /// Whether the primary region took over in a failover.
    fn has_failed_over(&self) -> bool {
        false
    }

    /// This region, once the namespace's leader epochs name regions.
    fn epoch_region(&self) -> Option<base::RegionId> {
        None
    }

    fn is_protected(&self) -> bool {
        false
    }

    /// Changes whenever a topic of the namespace is created or deleted in this region.
    fn topics_digest(&self) -> u64 {
        0
    }

    fn is_replicated(&self, _: &Partition, _to: base::RegionId) -> bool {
        true
    }
}
