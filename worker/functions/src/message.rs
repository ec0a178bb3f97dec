//! The messages that a function receives and publishes.

pub use entry::message::{INPUT_MESSAGE_ID, INPUT_TOPIC, Message, MessageId, Outgoing as Output, Properties, Schema};

use std::collections::BTreeSet;
use std::sync::Arc;

/// The [stream](crate::sequence) of a change event, a space, and its number.
pub const SEQUENCE: &str = "MERIDIAN_SEQUENCE";
/// The number of functions that a message has passed through, from the second on.
const HOPS: &str = "__pfn_hops__";
const HOPS_MAX: u32 = 64;

/// What an output takes from its input. On the output topic, the key, event time and properties default to those of the input.
pub trait FromInput {
    /// The same message, for another topic.
    fn copy_of(message: &Message) -> Self;

    /// A copy with the properties that Pulsar's clients give a dead letter, and the cause.
    fn dead_letter(message: &Message, topic: String, reason: &str) -> Self;

    /// Takes the key and the event time of `input`, where it has none.
    fn inherit_key(&mut self, input: &Message);

    fn inherit_properties(&mut self, input: &Message);

    /// Records that a function published it while processing `input`.
    ///
    /// # Errors
    /// Too many functions have passed the message on.
    fn derive_from(&mut self, input: &Message) -> Result<(), String>;
}

impl FromInput for Output {
    fn copy_of(message: &Message) -> Self {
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

    fn dead_letter(message: &Message, topic: String, reason: &str) -> Self {
        let mut copy = Self { topic: Some(topic), ..Self::copy_of(message) };
        copy.set_property("REAL_TOPIC", message.topic.to_string());
        copy.set_property("ORIGIN_MESSAGE_ID", message.id.to_string());
        copy.set_property("FUNCTION_ERROR", reason[..reason.floor_char_boundary(1024)].to_owned());
        copy
    }

    fn inherit_key(&mut self, input: &Message) {
        if self.key.is_none() {
            self.key = input.key.clone();
            self.key_is_binary = input.key_is_binary;
            self.ordering_key.clone_from(&input.ordering_key);
        }
        if self.event_time_ms == 0 {
            self.event_time_ms = input.event_time_ms;
        }
    }

    fn inherit_properties(&mut self, input: &Message) {
        if !input.properties.is_empty() {
            let own: BTreeSet<_> = self.properties.iter().map(|(name, _)| name).collect();
            let inherited = input.properties.iter().filter(|(name, _)| !is_lineage(name) && !own.contains(name));
            let inherited: Vec<_> = inherited.cloned().collect();
            self.properties.extend(inherited);
        }
    }

    fn derive_from(&mut self, input: &Message) -> Result<(), String> {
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
}

fn is_lineage(property: &str) -> bool {
    [INPUT_TOPIC, INPUT_MESSAGE_ID, HOPS, SEQUENCE].contains(&property)
}
