//! Admin operations on Kafka's groups and on the offsets of a log. The caller has authorized them.

use base::{Domain, NamespaceName, Position, TopicName};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The topic in which format 8 stored a namespace's groups.
pub fn legacy_topic(namespace: &NamespaceName) -> Option<TopicName> {
    TopicName::new(Domain::Persistent, namespace.clone(), TopicName::LEGACY_GROUPS).ok()
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum KafkaOp {
    /// This and the next two are for a coordinator's topic.
    Inspect(Selection),
    /// Commits for a group without members, and creates it if it is missing.
    Commit {
        group: String,
        offsets: Vec<GroupOffset>,
    },
    Delete {
        group: String,
        is_share: bool,
    },
    /// The bounds of a log, and the first offset at or after a time. As in Kafka's tools, both include open transactions.
    Offsets {
        time_ms: Option<u64>,
    },
    Locate {
        offset: u64,
    },
    /// Raises the first offset of a log.
    DeleteBefore {
        offset: u64,
    },
    /// Marks a log as the copy of another one, and raises its bounds to those of the original.
    ImportBounds {
        start: u64,
        end: u64,
    },
    #[serde(skip)]
    Migrate(Migration),
    #[serde(skip)]
    Hold(HoldMessage),
}

/// A message between a log and its group coordinator. It may be lost.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HoldMessage {
    /// Requests the lowest offset that groups have committed for the log.
    Request { log: TopicName, request_id: u64 },
    /// `lowest` has an offset for each region whose log the offsets refer to. `None` is this region.
    Response { log: TopicName, request_id: u64, lowest: Vec<(Option<base::RegionId>, u64)> },
}

/// The messages that move groups from the [`legacy_topic`] to the coordinator's, which is on the same node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Migration {
    /// A new coordinator waits for `Rows`.
    Request,
    Rows(Arc<[(Vec<u8>, Vec<u8>)]>),
    /// The coordinator's table is durable.
    Stored,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Selection {
    /// One group, with its members.
    One(String),
    /// A page of the groups whose names follow this one.
    After(String),
    /// The groups that fit into this many bytes of state.
    Within(usize),
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum KafkaReply {
    Groups(GroupPage),
    /// The JSON between nodes has one field for two results, and does not say which it holds. So `at_time` is the first offset at the
    /// time of [`KafkaOp::Offsets`] or, for an operation without a time, the start of a gap at the end of the log.
    Offsets {
        start: u64,
        end: u64,
        at_time: Option<u64>,
        /// For an operation without a time: the offsets that failovers have skipped.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        skipped: Vec<std::ops::Range<u64>>,
    },
    Located(RecordPosition),
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupPage {
    /// In name order.
    pub groups: Vec<GroupStatus>,
    /// Selected groups that did not fit.
    pub left_out: usize,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupStatus {
    pub name: String,
    /// Kafka's names for the group's type and state.
    pub kind: String,
    pub state: String,
    pub protocol_type: String,
    pub assignor: String,
    pub member_count: usize,
    pub members: Vec<MemberStatus>,
    pub offsets: Vec<GroupOffset>,
    /// Set for a share group, which has a subscription on these topics in place of offsets.
    pub shared_topics: Option<BTreeSet<String>>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct MemberStatus {
    pub member_id: String,
    pub instance_id: Option<String>,
    pub client_id: String,
    pub client_host: String,
    /// A rebalance waits for this member.
    pub is_awaited: bool,
    /// Partitions by topic.
    pub assignment: BTreeMap<String, BTreeSet<i32>>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct GroupOffset {
    pub topic: String,
    pub partition: i32,
    pub offset: i64,
    #[serde(default)]
    pub metadata: String,
    /// Unix milliseconds; ignored in a commit.
    #[serde(default)]
    pub committed_at: u64,
    /// Set if the offset is one of another region's log; ignored in a commit.
    #[serde(default)]
    pub region: Option<base::RegionId>,
}

/// Where a reader continues that starts at an offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RecordPosition {
    /// It reads the entries from this position on, which itself may have none.
    pub entry: Position,
    /// The records of that entry that precede the offset.
    pub skip: u32,
    /// Those of them that compaction has kept, if the entry is only in the compacted log.
    pub skip_live: u32,
    /// When this region accepted the entry that has the offset, in Unix milliseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub accepted_ms: Option<u64>,
}

/// A group with its lag, as the admin REST API shows it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct GroupReport {
    pub name: String,
    #[serde(rename = "type")]
    pub kind: String,
    pub state: String,
    pub protocol_type: String,
    pub assignor: String,
    pub member_count: usize,
    /// `None` if a partition is unavailable, or none has a lag.
    pub lag: Option<u64>,
    pub members: Vec<MemberStatus>,
    pub partitions: Vec<PartitionReport>,
}

impl GroupReport {
    pub fn is_rebalancing(&self) -> bool {
        !matches!(self.state.as_str(), "Stable" | "Empty")
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PartitionReport {
    pub topic: String,
    pub partition: i32,
    /// The committed one.
    pub offset: Option<i64>,
    pub metadata: String,
    pub committed_at: Option<u64>,
    pub start_offset: Option<u64>,
    pub end_offset: Option<u64>,
    pub lag: Option<u64>,
    pub member_id: Option<String>,
    /// Transactions at which `read_committed` consumers wait.
    pub open_transactions: Option<usize>,
    /// Why the partition's owner gave no offsets.
    pub error: Option<String>,
}
