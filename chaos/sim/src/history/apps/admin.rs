//! What the operator and the workloads `lifecycle` and `backup` did and saw.

use super::MessageNumber;
use serde_json::Value;
use std::collections::BTreeMap;

#[derive(Clone, Debug, Default)]
pub struct AdminHistory {
    pub policy_writes: Vec<PolicyWrite>,
    /// The value on which the regions agreed after the faults.
    pub final_policies: BTreeMap<PolicyId, Value>,
    pub splits: Vec<Split>,
    /// Each region's bundle boundaries after the faults.
    pub final_boundaries: Vec<Vec<String>>,
    pub topic_reads: Vec<TopicRead>,
    /// Acknowledgements of the subscription that is backed up.
    pub acks: Vec<Acknowledgement>,
    pub restores: Vec<Restore>,
}

/// One policy of a namespace or topic.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct PolicyId {
    pub path: String,
    /// Set if each region has a value of its own.
    pub region: Option<usize>,
}

/// A request that sets a policy. Refused requests are not recorded.
#[derive(Clone, Debug)]
pub struct PolicyWrite {
    pub policy: PolicyId,
    pub region: usize,
    pub value: Value,
    pub request_step: u64,
    /// `None`: the outcome is unknown.
    pub confirmed_step: Option<u64>,
}

/// A confirmed split of the bundle between two boundaries, such as `0x40000000`.
#[derive(Clone, Debug)]
pub struct Split {
    pub region: usize,
    pub lower: String,
    pub upper: String,
}

/// The event after which a whole topic was read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReadAfter {
    Recreation,
    RegionAdded,
    RegionRemoved,
}

/// A whole topic, read while no producer was publishing.
#[derive(Clone, Debug)]
pub struct TopicRead {
    pub after: ReadAfter,
    pub topic: String,
    pub expected: Vec<MessageNumber>,
    pub found: Vec<MessageNumber>,
}

#[derive(Clone, Debug)]
pub struct Acknowledgement {
    pub message: MessageNumber,
    pub request_step: u64,
    pub confirmed_step: Option<u64>,
}

/// What clients found in a restored topic.
#[derive(Clone, Debug)]
pub struct Restore {
    /// When the backup started, and when it had its last snapshot.
    pub start_step: u64,
    pub cut_step: u64,
    pub log: Vec<MessageNumber>,
    /// What the restored subscription delivered.
    pub backlog: Vec<MessageNumber>,
}
