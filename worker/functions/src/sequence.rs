//! Sequence numbers of change events, by which a copy detects that it has missed some (ADR 0059).
//!
//! A *stream* is what one source publishes to one partition, in one region and term. Its numbers commit with its events, so they
//! have no holes. A reader may join a stream at any number.

use crate::message::{INPUT_TOPIC, Message};
use crate::placement::stable_hash;
use crate::positions::Writer;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The stream, a space, and the number.
pub const PROPERTY: &str = "MERIDIAN_SEQUENCE";
const STREAM_BYTES_MAX: usize = 64;
/// Per partition. A further stream replaces one of them.
const STREAMS_MAX: usize = 64;

fn short_hash(text: &str) -> String {
    format!("{:08x}", stable_hash(text) as u32)
}

pub fn stream(source_id: &str, partition: &str, writer: &Writer) -> String {
    format!("{source_id}-{}-{}", short_hash(partition), short_hash(&format!("{} {}", writer.term, writer.region)))
}

pub fn source_id(stream: &str) -> &str {
    stream.split('-').next().unwrap_or_default()
}

pub fn property(stream: &str, number: u64) -> (String, String) {
    use std::fmt::Write;
    let mut value = String::with_capacity(STREAM_BYTES_MAX);
    _ = write!(value, "{stream} {number}");
    (PROPERTY.to_owned(), value)
}

/// A function's output inherits the property, but may lack events.
fn number_of(message: &Message) -> Option<(&str, u64)> {
    let (stream, number) = message.property(PROPERTY)?.split_once(' ')?;
    Some((stream, number.parse().ok()?)).filter(|_| message.property(INPUT_TOPIC).is_none())
}

/// The cause of a gap, without the remedy.
pub fn describe_gap(missed: u64) -> String {
    format!(
        "{missed} of the source's events were removed before they were applied (by a TTL, a backlog quota, compaction, or a \
         command that skips messages)"
    )
}

/// The highest number of each stream that a reader follows in one partition.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sequences(BTreeMap<String, u64>);

impl Sequences {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn streams(&self) -> impl Iterator<Item = (&str, u64)> {
        self.0.iter().map(|(stream, last)| (stream.as_str(), *last))
    }

    /// Returns how many events are missing before this one. `is_wanted` decides whether to follow a new stream.
    pub fn advance(&mut self, message: &Message, is_wanted: impl FnOnce() -> bool) -> u64 {
        let Some((stream, number)) = number_of(message) else { return 0 };
        if let Some(last) = self.0.get_mut(stream) {
            let missed = number.saturating_sub(*last).saturating_sub(1);
            *last = number.max(*last);
            return missed;
        }
        // An application that forwards events to another topic may filter them.
        let is_direct = || stream.split('-').nth(1) == Some(short_hash(&message.topic).as_str());
        if stream.len() <= STREAM_BYTES_MAX && !stream.contains('\0') && is_wanted() && is_direct() {
            if self.0.len() >= STREAMS_MAX {
                self.0.pop_first();
            }
            self.0.insert(stream.to_owned(), number);
        }
        0
    }

    /// Earlier events do not matter after a truncation, and a restore may have lowered the numbers.
    pub fn restart(&mut self, truncation: &Message) {
        self.0.clear();
        self.advance(truncation, || true);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn event(source: &str, term: u64, number: u64) -> Message {
        let stream = stream(source, "topic", &Writer { region: "east".into(), regions: Vec::new(), term });
        Message { topic: "topic".into(), properties: vec![property(&stream, number)], ..Message::default() }
    }

    #[test]
    fn only_a_hole_within_a_stream_is_a_gap() {
        let mut sequences = Sequences::default();
        let log = [("a", 0, 7), ("b", 0, 20), ("a", 1, 30), ("a", 0, 3), ("a", 0, 8), ("a", 0, 11)];
        let missed = log.map(|(source, term, number)| sequences.advance(&event(source, term, number), || true));
        assert_eq!(missed, [0, 0, 0, 0, 0, 2]);
        sequences.restart(&event("a", 0, 2));
        assert_eq!(sequences.advance(&event("a", 0, 4), || true), 1, "after a restore");
    }

    #[test]
    fn forwarded_events_are_not_followed() {
        let (mut sequences, mut derived) = (Sequences::default(), event("a", 0, 1));
        derived.properties.push((INPUT_TOPIC.to_owned(), "input".to_owned()));
        sequences.advance(&derived, || true);
        sequences.advance(&Message { topic: "other".into(), ..event("a", 0, 1) }, || true);
        assert!(sequences.is_empty());
    }
}
