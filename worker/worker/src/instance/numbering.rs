//! Gives a source's events their sequence numbers.

use base::TopicName;
use functions::message::Output;
use functions::positions::{self, SEQUENCES, Writer};
use functions::sequence;
use functions::state::{Change, SharedRows};

pub(super) struct Numbering {
    source_id: String,
    writer: Writer,
    /// The source's state, with the transactions of all earlier sessions.
    rows: SharedRows,
    streams: Vec<Stream>,
}

struct Stream {
    name: String,
    last: u64,
    is_changed: bool,
}

impl Numbering {
    pub(super) fn new(source_id: String, writer: Writer, rows: SharedRows) -> Self {
        Self { source_id, writer, rows, streams: Vec::new() }
    }

    /// The index of a partition's stream.
    pub(super) fn open(&mut self, partition: &TopicName) -> usize {
        let name = sequence::stream(&self.source_id, &partition.to_string(), &self.writer);
        self.streams.iter().position(|stream| stream.name == name).unwrap_or_else(|| {
            let last = positions::last_number(&self.rows.lock(), &name);
            self.streams.push(Stream { name, last, is_changed: false });
            self.streams.len() - 1
        })
    }

    pub(super) fn assign(&mut self, index: usize, message: &mut Output) {
        let stream = &mut self.streams[index];
        (stream.last, stream.is_changed) = (stream.last + 1, true);
        message.properties.push(sequence::property(&stream.name, stream.last));
    }

    /// The rows that must commit with the numbered messages.
    pub(super) fn take_changes(&mut self) -> impl Iterator<Item = Change> {
        self.streams.iter_mut().filter(|stream| stream.is_changed).map(|stream| {
            stream.is_changed = false;
            positions::row(SEQUENCES, &stream.name, Some(&stream.last.to_string()))
        })
    }
}
