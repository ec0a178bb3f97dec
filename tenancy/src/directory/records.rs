//! The metadata records of topics.

use crate::ChangeHistory;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The metadata record of a partitioned topic.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct PartitionedRecord {
    pub partitions: u32,
    /// Absent in records that older versions wrote.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub created_ms: Option<u64>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub properties: BTreeMap<String, String>,
    #[serde(skip_serializing_if = "ChangeHistory::is_empty")]
    pub property_history: ChangeHistory,
}

/// The metadata record of a topic or of one partition.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TopicRecord {
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub properties: BTreeMap<String, String>,
}

impl TopicRecord {
    /// Whether a stored record is worth parsing for its properties. Most have none.
    pub fn may_have_properties(stored: &[u8]) -> bool {
        stored.array_windows().any(|text| text == b"\"properties\"")
    }
}
