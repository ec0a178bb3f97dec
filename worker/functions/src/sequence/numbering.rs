//! Gives events their sequence numbers.

use super::stream::{RELAYED_HOLE, partition_hash, property, short_hash, writer_suffix};
use crate::message::Output;
use crate::positions::{self, SEQUENCES, Writer};
use crate::state::{Change, Rows};
use std::collections::BTreeMap;

/// For one input of a function, which may publish to any number of topics. Further partitions get no numbers.
const OUTPUTS_MAX: usize = 4096;

/// The streams of a source, or those of one input partition of a function.
pub struct Numbering {
    id: String,
    suffix: String,
    /// By the hash of their partition.
    streams: BTreeMap<u64, Stream>,
    streams_max: usize,
    pub(super) is_partial: bool,
}

struct Stream {
    name: String,
    last: u64,
    is_changed: bool,
}

impl Numbering {
    /// `rows` must have the commits of all earlier sessions.
    pub fn load(id: &str, writer: &Writer, input: Option<&str>, rows: &Rows) -> Self {
        let suffix = writer_suffix(writer) + &input.map(|name| format!("-{:x}", short_hash(name))).unwrap_or_default();
        let names = rows.under(SEQUENCES).map(|(key, _)| &key[SEQUENCES.len()..]);
        let streams = names.filter(|name| name.ends_with(&suffix)).filter_map(|name| {
            let stream = Stream { name: name.to_owned(), last: positions::last_number(rows, name), is_changed: false };
            Some((partition_hash(name)?, stream))
        });
        let streams = streams.collect();
        let streams_max = if input.is_some() { OUTPUTS_MAX } else { usize::MAX };
        Self { id: id.to_owned(), suffix, streams, streams_max, is_partial: false }
    }

    pub fn assign(&mut self, partition: &str, message: &mut Output) {
        let hash = short_hash(partition);
        if self.streams.len() >= self.streams_max && !self.streams.contains_key(&hash) {
            return;
        }
        let first = || Stream { name: format!("{}-{hash:x}{}", self.id, self.suffix), last: 0, is_changed: false };
        let stream = self.streams.entry(hash).or_insert_with(first);
        stream.last = stream.last.wrapping_add(1);
        stream.is_changed = true;
        message.properties.push(property(&stream.name, stream.last, self.is_partial));
    }

    /// Leaves a hole in every stream.
    pub(super) fn skip(&mut self) {
        for stream in self.streams.values_mut() {
            stream.last = stream.last.wrapping_add(RELAYED_HOLE);
            stream.is_changed = true;
        }
    }

    /// The rows that must commit with the numbered messages, or after them.
    pub fn take_changes(&mut self) -> impl Iterator<Item = Change> {
        self.streams.values_mut().filter(|stream| stream.is_changed).map(|stream| {
            stream.is_changed = false;
            positions::row(SEQUENCES, &stream.name, Some(&stream.last.to_string()))
        })
    }
}
