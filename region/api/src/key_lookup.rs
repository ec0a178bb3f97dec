//! The result of looking up the latest value of a key.

use crate::position::MessageIdView;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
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
    #[serde(serialize_with = "serialize_base64", deserialize_with = "deserialize_base64")]
    pub payload: Option<Vec<u8>>,
}

fn serialize_base64<S: Serializer>(bytes: &Option<Vec<u8>>, serializer: S) -> Result<S::Ok, S::Error> {
    bytes.as_ref().map(|bytes| STANDARD.encode(bytes)).serialize(serializer)
}

fn deserialize_base64<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Vec<u8>>, D::Error> {
    let text = Option::<String>::deserialize(deserializer)?;
    text.map(|text| STANDARD.decode(text)).transpose().map_err(serde::de::Error::custom)
}
