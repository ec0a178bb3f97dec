//! The names of streams, the property that has a number, and a reader's check of it.

use crate::message::{Message, SEQUENCE};
use crate::placement::stable_hash;
use crate::positions::Writer;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

const STREAM_BYTES_MAX: usize = 64;
/// Per partition. A further stream replaces one of them.
const STREAMS_MAX: usize = 256;
/// Follows the number if a function may lack earlier events of its input.
const PARTIAL: &str = " partial";
/// A function's hole for a loss in its input. It exceeds the numbers that a crashed session may have published without a commit.
pub(super) const RELAYED_HOLE: u64 = 1 << 32;

pub(super) fn short_hash(text: &str) -> u64 {
    stable_hash(text) & 0xff_ffff_ffff
}

pub(super) fn writer_suffix(writer: &Writer) -> String {
    format!("-{:08x}", stable_hash(&format!("{} {}", writer.term, writer.region)) as u32)
}

/// The name of a source's stream, and the prefix of a function's streams.
pub fn stream(source_id: &str, partition: &str, writer: &Writer) -> String {
    format!("{source_id}-{:x}{}", short_hash(partition), writer_suffix(writer))
}

/// The ID of the source or function that publishes the stream.
pub fn source_id(stream: &str) -> &str {
    stream.split('-').next().unwrap_or_default()
}

pub(super) fn partition_hash(stream: &str) -> Option<u64> {
    u64::from_str_radix(stream.split('-').nth(1)?, 16).ok()
}

pub(super) fn property(stream: &str, number: u64, is_partial: bool) -> (String, String) {
    use std::fmt::Write;
    let mut value = String::with_capacity(STREAM_BYTES_MAX);
    _ = write!(value, "{stream} {number}{}", if is_partial { PARTIAL } else { "" });
    (SEQUENCE.to_owned(), value)
}

/// The cause of a gap, without the remedy.
pub fn describe_gap(missed: u64) -> String {
    let missed = if missed > RELAYED_HOLE / 2 { "some".to_owned() } else { missed.to_string() };
    format!(
        "{missed} of the source's events were removed before they were applied (by a TTL, a backlog quota, compaction, a \
         command that skips messages, or a restore)"
    )
}

/// The place of an event in its stream.
#[derive(Clone, Copy)]
pub struct Numbered<'m> {
    pub stream: &'m str,
    pub number: u64,
    /// A function may lack earlier events of its input.
    pub is_partial: bool,
    /// The size of the hole before it; `None` if the reader does not follow the stream.
    pub missed: Option<u64>,
}

/// The last number of each stream that a reader follows in one partition.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sequences(BTreeMap<String, u64>);

impl Sequences {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn streams(&self) -> impl Iterator<Item = (&str, u64)> {
        self.0.iter().map(|(stream, last)| (stream.as_str(), *last))
    }

    pub fn last(&self, stream: &str) -> Option<u64> {
        self.0.get(stream).copied()
    }

    /// Whether it follows streams, but none of this source.
    pub fn has_only_others_than(&self, id: &str) -> bool {
        !self.is_empty() && self.0.keys().all(|stream| source_id(stream) != id)
    }

    /// Moves on in the message's stream, if it follows that. `None` if the message has no number for its partition.
    pub fn check<'m>(&mut self, message: &'m Message) -> Option<Numbered<'m>> {
        let (stream, rest) = message.property(SEQUENCE)?.split_once(' ')?;
        let digits = rest.strip_suffix(PARTIAL);
        let number: u64 = digits.unwrap_or(rest).parse().ok()?;
        let missed = self.0.get_mut(stream).map(|last| {
            let missed = number.saturating_sub(*last).saturating_sub(1);
            // A repetition restores old rows, so it must be complete too. That of another region can end at a failover.
            *last = if message.origin.is_none() { number } else { number.max(*last) };
            missed
        });
        // An application that forwards events to another topic may filter them.
        let is_valid = missed.is_some()
            || (stream.len() <= STREAM_BYTES_MAX
                && !stream.contains('\0')
                && partition_hash(stream) == Some(short_hash(&message.topic)));
        is_valid.then_some(Numbered { stream, number, is_partial: digits.is_some(), missed })
    }

    pub fn follow(&mut self, stream: &str, last: u64) {
        if let Some(known) = self.0.get_mut(stream) {
            *known = last;
            return;
        }
        if self.0.len() >= STREAMS_MAX {
            self.0.pop_first();
        }
        self.0.insert(stream.to_owned(), last);
    }

    /// Returns how many events are missing before this one. It joins a new stream at any number.
    pub fn advance(&mut self, message: &Message) -> u64 {
        let Some(event) = self.check(message) else { return 0 };
        if event.missed.is_none() {
            self.follow(event.stream, event.number);
        }
        event.missed.unwrap_or(0)
    }

    /// Earlier events do not matter after a truncation.
    pub fn restart(&mut self, truncation: &Message) {
        self.0.clear();
        self.advance(truncation);
    }
}
