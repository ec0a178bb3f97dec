//! Single messages, as clients and functions receive and publish them.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::sync::Arc;

pub type Properties = Vec<(String, String)>;

/// Pulsar's properties that name the input of an output message.
pub const INPUT_TOPIC: &str = "__pfn_input_topic__";
pub const INPUT_MESSAGE_ID: &str = "__pfn_input_msg_id__";

/// `partition` and `batch_index` are -1 if they do not apply.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct MessageId {
    pub ledger: u64,
    pub entry: u64,
    pub partition: i32,
    pub batch_index: i32,
}

/// The form that `meridian trace` takes.
impl fmt::Display for MessageId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}:{}", self.ledger.cast_signed(), self.entry.cast_signed(), self.partition)?;
        if self.batch_index < 0 { Ok(()) } else { write!(f, ":{}", self.batch_index) }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Schema {
    /// Pulsar's name of the type, such as `AVRO`.
    #[serde(rename = "type")]
    pub kind: String,
    pub definition: String,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Message {
    /// The full name of the topic or partition.
    pub topic: Arc<str>,
    pub id: MessageId,
    pub key: Option<String>,
    /// `key` is the Base64 text of a binary key.
    pub key_is_binary: bool,
    pub ordering_key: Option<Bytes>,
    /// `None` is a null value.
    pub value: Option<Bytes>,
    pub properties: Properties,
    pub publish_time_ms: u64,
    /// 0 if there is none.
    pub event_time_ms: u64,
    /// The schema with which the message was written.
    pub schema: Option<Arc<Schema>>,
    /// The region in which it was published, if that is another one.
    pub origin: Option<Arc<str>>,
}

impl Message {
    pub fn property(&self, name: &str) -> Option<&str> {
        self.properties.iter().find(|(key, _)| key == name).map(|(_, value)| value.as_str())
    }

    /// About the memory that it takes.
    pub fn bytes(&self) -> usize {
        bytes_of(self.key.as_ref(), self.value.as_ref(), &self.properties)
    }
}

/// A message to publish.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Outgoing {
    /// `None` is the sender's default, such as a function's output topic.
    pub topic: Option<String>,
    pub key: Option<String>,
    pub key_is_binary: bool,
    pub ordering_key: Option<Bytes>,
    pub value: Option<Bytes>,
    pub properties: Properties,
    /// 0 if there is none.
    pub event_time_ms: u64,
    /// Unix milliseconds; 0 delivers at once.
    pub deliver_at_ms: u64,
    /// A copy of an input is sent in chunks if it is too large.
    pub is_copy: bool,
    /// The message from which it was derived; published as [`INPUT_TOPIC`] and [`INPUT_MESSAGE_ID`].
    pub input: Option<(Arc<str>, MessageId)>,
}

impl Outgoing {
    /// At least its encoded size, and about the memory that it takes.
    pub fn bytes(&self) -> usize {
        let input = self.input.as_ref().map_or(0, |(topic, _)| topic.len());
        let ordering_key = self.ordering_key.as_ref().map_or(0, Bytes::len);
        bytes_of(self.key.as_ref(), self.value.as_ref(), &self.properties) + input + ordering_key
    }

    pub fn set_property(&mut self, name: &str, value: String) {
        self.properties.retain(|(key, _)| key != name);
        self.properties.push((name.to_owned(), value));
    }
}

fn bytes_of(key: Option<&String>, value: Option<&Bytes>, properties: &Properties) -> usize {
    let properties: usize = properties.iter().map(|(name, value)| 48 + name.len() + value.len()).sum();
    200 + key.map_or(0, String::len) + value.map_or(0, Bytes::len) + properties
}

/// How a producer groups messages into entries.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Batching {
    pub messages_max: usize,
    pub bytes_max: usize,
    pub by_key: bool,
    /// Pulsar's name of the codec.
    pub compression: &'static str,
}

impl Default for Batching {
    fn default() -> Self {
        Self { messages_max: 1000, bytes_max: 256 << 10, by_key: false, compression: "NONE" }
    }
}
