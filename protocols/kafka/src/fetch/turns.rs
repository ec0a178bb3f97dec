//! Divides a connection's read-ahead among its partitions.
//!
//! Each partition may read an even share ahead. With many partitions that is one batch, and every batch of a backlog would cost
//! the broker a permit, a read and an acknowledgement. Partitions whose backlog exceeds their share therefore take turns.
//!
//! **Invariants**
//! - I1  a turn starts only while the named partitions have buffered or requested less than [`READ_AHEAD_BYTES`] with it.
//! - I2  a partition that delivers nothing in its turn, as when it is throttled, delays the others by at most [`TURN_TIME`].
//! - I3  the partition whose last turn is the oldest is next, in whatever order the client names them.

use super::reader::Reader;
use super::{Fetcher, Partition, READ_AHEAD_BYTES, State};
use crate::task::Output;
use base::Mono;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};
use std::time::Duration;

pub(super) const TURN_TIME: Duration = Duration::from_millis(50);

impl Fetcher {
    pub(super) fn share(&self) -> u64 {
        READ_AHEAD_BYTES / self.by_id.len().max(1) as u64
    }

    /// Starts as many turns as fit (I1). Returns whether any partition takes turns.
    pub(super) fn start_turns(&mut self, now: Mono, out: &mut Output) -> bool {
        let share = self.share();
        let mut room = READ_AHEAD_BYTES;
        let mut queue = BinaryHeap::new();
        let mut has_turns = false;
        let mut sizes = BTreeMap::new();
        for wanted in &self.session.wanted {
            let Some(Partition { state: State::Open(reader), .. }) = self.by_id.get_mut(&wanted.reader) else {
                continue;
            };
            // Its share grows when other partitions leave.
            reader.read_ahead(share, out);
            room = room.saturating_sub(reserved_bytes(now, reader));
            has_turns |= reader.takes_turns(share);
            if reader.awaits_turn(share) {
                queue.push(Reverse((reader.last_turn, wanted.reader, &wanted.topic, wanted.bytes_max as u64))); // I3
            }
            if let Some(size) = reader.bytes_per_message {
                sizes.entry(&wanted.topic).and_modify(|largest| *largest = size.max(*largest)).or_insert(size);
            }
        }
        while let Some(Reverse((_, id, topic, bytes_max))) = queue.pop()
            && let Some(Partition { state: State::Open(reader), .. }) = self.by_id.get_mut(&id)
        {
            reader.bytes_per_message = reader.bytes_per_message.or_else(|| sizes.get(topic).copied());
            let bytes = reader.turn_bytes(share, bytes_max);
            let Some(rest) = room.checked_sub(bytes) else { break };
            room = rest;
            reader.last_turn = out.next_id();
            reader.turn_until = now + TURN_TIME;
            reader.grant(bytes, out);
        }
        has_turns
    }

    /// Gives every named partition its share, because the turns have not filled a response (I2).
    pub(super) fn skip_turns(&mut self, out: &mut Output) {
        let share = self.share();
        for wanted in &self.session.wanted {
            if let Some(Partition { state: State::Open(reader), .. }) = self.by_id.get_mut(&wanted.reader) {
                reader.grant(share, out);
            }
        }
    }
}

fn reserved_bytes(now: Mono, reader: &Reader) -> u64 {
    reader.buffered_bytes + if now < reader.turn_until { reader.requested_bytes() } else { 0 }
}
