//! The result of looking up the latest value of a key.

use crate::position::MessageIdView;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The longest key that can be looked up, in bytes.
pub const KEY_BYTES_MAX: usize = 16 << 10;

/// The latest message of a key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyValue {
    pub id: MessageIdView,
    /// Unix milliseconds.
    pub publish_time_ms: u64,
    pub event_time_ms: Option<u64>,
    pub properties: BTreeMap<String, String>,
    pub schema_version: Option<u64>,
    /// Decompressed; `None` for a tombstone.
    pub payload: Option<Vec<u8>>,
}
