//! The summary of a compacted log, which the log's metadata record stores, so that it is known without a read.
//!
//! Layout, big-endian: u8 version, the horizon, four u64 counts, then the last message if there is one, then the [`KafkaState`] if
//! there is one, then the first position if there is one. Further bytes are ignored.

use crate::codec::{put_position, take_position};
use base::Position;
use bytes::{Buf, BufMut, Bytes};

const VERSION: u8 = 1;

/// The extent and size of a compacted log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Summary {
    /// The last position of the topic's log that the run has covered.
    pub horizon: Position,
    pub entries: u64,
    /// Live messages.
    pub messages: u64,
    /// Stored bytes of the blocks.
    pub bytes: u64,
    pub blocks: u64,
    /// The position of the first entry, unless an older version has written the log.
    pub first: Option<Position>,
    /// The position and batch index of the last live message.
    pub last: Option<(Position, i32)>,
    /// Present if Kafka's `cleanup.policy` has caused the compaction, so that a later change of that config applies to this log.
    pub kafka: Option<KafkaState>,
}

/// What Kafka's retention and `delete.retention.ms` need to know about a compacted log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KafkaState {
    /// Retention has removed the entries before this position.
    pub start: Position,
    /// Kafka's log start offset.
    pub start_offset: u64,
    /// The size of the entries, without the compression of their blocks.
    pub bytes: u64,
    /// The size of the first entry, which retention removes next.
    pub first_bytes: u64,
    /// The time of the first entry, in Unix milliseconds.
    pub first_ms: u64,
    /// When the newest tombstone was first compacted; 0 if no tombstone waits for its removal.
    pub tombstone_ms: u64,
}

impl KafkaState {
    /// The state of a log without entries.
    pub fn empty(start: Position, start_offset: u64) -> Self {
        Self { start, start_offset, bytes: 0, first_bytes: 0, first_ms: 0, tombstone_ms: 0 }
    }

    fn put(self, out: &mut Vec<u8>) {
        put_position(out, self.start);
        for number in [self.start_offset, self.bytes, self.first_bytes, self.first_ms, self.tombstone_ms] {
            out.put_u64(number);
        }
    }

    /// Takes nothing unless the whole state is there.
    fn take(bytes: &mut &[u8]) -> Option<Self> {
        let mut rest = *bytes;
        let start = take_position(&mut rest)?;
        let mut number = || rest.try_get_u64().ok();
        let state = Self {
            start,
            start_offset: number()?,
            bytes: number()?,
            first_bytes: number()?,
            first_ms: number()?,
            tombstone_ms: number()?,
        };
        *bytes = rest;
        Some(state)
    }
}

impl Summary {
    pub(crate) const EMPTY: Self = Self {
        horizon: Position::EARLIEST,
        entries: 0,
        messages: 0,
        bytes: 0,
        blocks: 0,
        first: None,
        last: None,
        kafka: None,
    };

    pub(crate) fn encode(&self) -> Bytes {
        let mut out = vec![VERSION];
        put_position(&mut out, self.horizon);
        [self.entries, self.messages, self.bytes, self.blocks].into_iter().for_each(|count| out.put_u64(count));
        if let Some((position, index)) = self.last {
            put_position(&mut out, position);
            out.put_i32(index);
        }
        if let Some(kafka) = self.kafka {
            kafka.put(&mut out);
        }
        if let Some(first) = self.first {
            put_position(&mut out, first);
        }
        out.into()
    }

    pub(crate) fn decode(bytes: &[u8]) -> Option<Self> {
        let mut bytes = bytes.strip_prefix(&[VERSION])?;
        let horizon = take_position(&mut bytes)?;
        let mut count = || bytes.try_get_u64().ok();
        let entries = count()?;
        let messages = count()?;
        let stored = count()?;
        let blocks = count()?;
        let last = if blocks > 0 { Some((take_position(&mut bytes)?, bytes.try_get_i32().ok()?)) } else { None };
        let kafka = KafkaState::take(&mut bytes);
        let first = take_position(&mut bytes);
        Some(Self { horizon, entries, messages, bytes: stored, blocks, first, last, kafka })
    }
}
