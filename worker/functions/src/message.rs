//! The messages that a function receives and publishes.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

pub type Properties = Vec<(String, String)>;

/// Pulsar's properties that name the input of an output message.
pub const INPUT_TOPIC: &str = "__pfn_input_topic__";
pub const INPUT_MESSAGE_ID: &str = "__pfn_input_msg_id__";
/// The number of functions that a message has passed through, from the second on.
const HOPS: &str = "__pfn_hops__";
const HOPS_MAX: u32 = 64;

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
        write!(f, "{}:{}:{}", self.ledger, self.entry, self.partition)?;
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
pub struct Output {
    /// `None` is the function's output topic. There, the key, event time and properties default to those of the input.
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
    /// Set by the worker, and published as [`INPUT_TOPIC`] and [`INPUT_MESSAGE_ID`].
    pub input: Option<(Arc<str>, MessageId)>,
}

impl Output {
    /// The same message, for another topic.
    pub fn copy_of(message: &Message) -> Self {
        let mut copy = Self {
            value: message.value.clone(),
            is_copy: true,
            input: Some((Arc::clone(&message.topic), message.id)),
            ..Self::default()
        };
        copy.inherit_key(message);
        copy.inherit_properties(message);
        copy
    }

    /// A copy with the properties that Pulsar's clients give a dead letter, and the cause.
    pub fn dead_letter(message: &Message, topic: String, reason: &str) -> Self {
        let mut copy = Self { topic: Some(topic), ..Self::copy_of(message) };
        copy.set_property("REAL_TOPIC", message.topic.to_string());
        copy.set_property("ORIGIN_MESSAGE_ID", message.id.to_string());
        copy.set_property("FUNCTION_ERROR", reason[..reason.floor_char_boundary(1024)].to_owned());
        copy
    }

    /// Takes the key and the event time of `input`, where it has none.
    pub fn inherit_key(&mut self, input: &Message) {
        if self.key.is_none() {
            (self.key, self.key_is_binary) = (input.key.clone(), input.key_is_binary);
            self.ordering_key.clone_from(&input.ordering_key);
        }
        if self.event_time_ms == 0 {
            self.event_time_ms = input.event_time_ms;
        }
    }

    pub fn inherit_properties(&mut self, input: &Message) {
        if !input.properties.is_empty() {
            let own: BTreeSet<_> = self.properties.iter().map(|(name, _)| name).collect();
            let inherited = input.properties.iter().filter(|(name, _)| !is_lineage(name) && !own.contains(name));
            let inherited: Vec<_> = inherited.cloned().collect();
            self.properties.extend(inherited);
        }
    }

    /// Records that a function published it while processing `input`.
    ///
    /// # Errors
    /// Too many functions have passed the message on.
    pub fn derive_from(&mut self, input: &Message) -> Result<(), String> {
        self.properties.retain(|(name, _)| !is_lineage(name));
        self.input = Some((Arc::clone(&input.topic), input.id));
        // A delayed message starts a new count: a timer may repeat for ever.
        if input.property(INPUT_TOPIC).is_some() && self.deliver_at_ms <= input.publish_time_ms {
            let hops = input.property(HOPS).and_then(|text| text.parse().ok()).unwrap_or(1u32);
            if hops >= HOPS_MAX {
                return Err(format!(
                    "the message has passed through {HOPS_MAX} functions, so they feed each other; break the cycle"
                ));
            }
            self.properties.push((HOPS.to_owned(), (hops + 1).to_string()));
        }
        Ok(())
    }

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

fn is_lineage(property: &str) -> bool {
    [INPUT_TOPIC, INPUT_MESSAGE_ID, HOPS].contains(&property)
}

fn bytes_of(key: Option<&String>, value: Option<&Bytes>, properties: &Properties) -> usize {
    let properties: usize = properties.iter().map(|(name, value)| 48 + name.len() + value.len()).sum();
    200 + key.map_or(0, String::len) + value.map_or(0, Bytes::len) + properties
}
