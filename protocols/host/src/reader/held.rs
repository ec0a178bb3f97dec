//! The entries of one partition that the service has received, until their acknowledgements are durable.
//!
//! **Invariants**
//! - I1  an entry stays here while the broker could deliver it again, so that the service gets it once.

use api::request::AckedId;
use base::Position;
use std::collections::{BTreeMap, VecDeque};

const ACKS_PER_REQUEST_MAX: usize = 20_000;

#[derive(Debug, Default)]
struct Entry {
    /// The unacknowledged messages of a batch, 64 per word; empty for a single message.
    left: Box<[i64]>,
    /// How many there are.
    count: u32,
    is_queued: bool,
    /// It is acknowledged with the last chunk of its message.
    is_chunk: bool,
}

#[derive(Debug, Default)]
pub(super) struct Held {
    entries: BTreeMap<Position, Entry>,
    /// The earlier chunks of a message, by its last one.
    chunks: BTreeMap<Position, Vec<Position>>,
    /// Entries whose acknowledgements are not durable. The first `sent` of them are in flight.
    queue: VecDeque<Position>,
    sent: usize,
    /// How many have left the queue.
    pub confirmed: u64,
}

pub(super) fn has_bit(words: &[i64], index: u32) -> bool {
    words.is_empty() || words.get(index as usize / 64).is_some_and(|word| word >> (index % 64) & 1 == 1)
}

impl Held {
    pub(super) fn len(&self) -> u64 {
        self.entries.len() as u64
    }

    pub(super) fn contains(&self, position: Position) -> bool {
        self.entries.contains_key(&position)
    }

    /// The value of `confirmed` at which all acknowledgements so far are durable.
    pub(super) fn queued(&self) -> u64 {
        self.confirmed + self.queue.len() as u64
    }

    pub(super) fn has_acks(&self) -> bool {
        !self.queue.is_empty()
    }

    pub(super) fn chunks_of(&self, position: Position) -> &[Position] {
        self.chunks.get(&position).map_or(&[], Vec::as_slice)
    }

    pub(super) fn insert_chunk(&mut self, position: Position) {
        self.entries.insert(position, Entry { count: 1, is_chunk: true, ..Entry::default() });
    }

    /// `messages` has the ones that the service gets.
    pub(super) fn insert<T>(&mut self, position: Position, messages: &[Option<T>], chunks: Vec<Position>) {
        let word = |part: &[Option<T>]| part.iter().rev().fold(0, |word, one| word << 1 | i64::from(one.is_some()));
        let left = if messages.len() > 1 { messages.chunks(64).map(word).collect() } else { Box::default() };
        let count = messages.iter().flatten().count() as u32;
        self.entries.insert(position, Entry { left, count, is_queued: count == 0, is_chunk: false });
        self.queue.extend((count == 0).then_some(position));
        if !chunks.is_empty() {
            self.chunks.insert(position, chunks);
        }
    }

    /// Whether the broker would deliver exactly this many messages of the entry again (I1).
    pub(super) fn may_release(&self, position: Position, messages: u32) -> bool {
        let entry = self.entries.get(&position);
        entry.is_some_and(|entry| entry.count == messages && (entry.left.is_empty() || !self.has_acks()))
    }

    /// Drops an entry without acknowledging it.
    pub(super) fn forget(&mut self, position: Position) {
        for position in self.chunks.remove(&position).into_iter().flatten().chain([position]) {
            self.entries.remove(&position);
        }
    }

    /// Drops the entries up to the mark-delete position that the service has not acknowledged, and returns their messages.
    pub(super) fn forget_through(&mut self, last: Position) -> Vec<(Position, u32)> {
        let mut messages = Vec::new();
        for (position, entry) in self.entries.extract_if(..=last, |_, entry| entry.count > 0) {
            self.chunks.remove(&position);
            let indexes = (0..).filter(|index| has_bit(&entry.left, *index)).take(entry.count as usize);
            messages.extend(indexes.map(|index| (position, index)));
        }
        messages
    }

    pub(super) fn ack(&mut self, position: Position, index: u32) {
        let entry = self.entries.get_mut(&position);
        let Some(entry) = entry.filter(|entry| entry.count > 0 && has_bit(&entry.left, index)) else { return };
        if let Some(word) = entry.left.get_mut(index as usize / 64) {
            *word &= !(1 << (index % 64));
        }
        entry.count -= 1;
        if !std::mem::replace(&mut entry.is_queued, true) {
            self.queue.push_back(position);
        }
        self.chunks.remove(&position).into_iter().flatten().for_each(|chunk| self.ack(chunk, 0));
    }

    pub(super) fn ack_through(&mut self, last: Position, index: u32) {
        for (position, entry) in self.entries.range_mut(..last).filter(|(_, entry)| entry.count > 0 && !entry.is_chunk)
        {
            entry.count = 0;
            if !std::mem::replace(&mut entry.is_queued, true) {
                self.queue.push_back(*position);
            }
        }
        let chunks: Vec<_> = self.chunks.extract_if(..last, |_, _| true).flat_map(|(_, chunks)| chunks).collect();
        chunks.into_iter().for_each(|chunk| self.ack(chunk, 0));
        (0..=index.min(wire::payload::BATCH_MESSAGES_MAX)).for_each(|index| self.ack(last, index));
    }

    /// The oldest acknowledgements that are not durable, including those of a request that has failed.
    pub(super) fn next_acks(&mut self) -> Vec<AckedId> {
        self.sent = self.queue.len().min(ACKS_PER_REQUEST_MAX);
        let ids = self.queue.range(..self.sent).filter_map(|position| {
            let entry = self.entries.get_mut(position)?;
            entry.is_queued = false;
            let is_untouched = entry.count > 0 && entry.left.is_empty();
            let ack_set = if entry.count == 0 { Vec::new() } else { entry.left.to_vec() };
            (!is_untouched).then_some(AckedId { position: *position, ack_set })
        });
        ids.collect()
    }

    pub(super) fn confirm(&mut self) {
        self.confirmed += self.sent as u64;
        for position in self.queue.drain(..std::mem::take(&mut self.sent)) {
            // I1
            self.entries
                .extract_if(position..=position, |_, entry| entry.count == 0 && !entry.is_queued)
                .for_each(drop);
        }
        if self.entries.is_empty() {
            self.queue.shrink_to(16);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::LedgerId;

    fn at(entry: i64) -> Position {
        Position::new(LedgerId(1), entry)
    }

    fn acks(held: &mut Held) -> Vec<(i64, Vec<i64>)> {
        held.next_acks().into_iter().map(|id| (id.position.entry.0, id.ack_set)).collect()
    }

    #[test]
    fn a_batch_is_held_until_its_last_acknowledgement_is_durable() {
        let mut held = Held::default();
        held.insert(at(0), &[Some(()), None, Some(())], Vec::new());
        held.ack(at(0), 0);
        held.ack(at(0), 0);
        assert_eq!(acks(&mut held), [(0, vec![0b100])]);
        held.ack(at(0), 2);
        held.confirm();
        assert!(held.contains(at(0)) && held.confirmed < held.queued(), "Held I1");
        assert_eq!(acks(&mut held), [(0, vec![])]);
        assert_eq!(acks(&mut held), [(0, vec![])], "a failed request is repeated");
        held.confirm();
        assert_eq!((held.len(), held.confirmed), (0, held.queued()));
    }

    #[test]
    fn chunks_are_acknowledged_only_with_their_message() {
        let mut held = Held::default();
        held.insert_chunk(at(0));
        held.insert(at(1), &[Some(())], Vec::new());
        held.insert(at(2), &[Some(())], vec![at(0)]);
        held.insert(at(3), &[Some(()); 3], Vec::new());
        held.ack_through(at(1), 0);
        assert_eq!(acks(&mut held), [(1, vec![])]);
        held.confirm();
        held.ack_through(at(3), 1);
        assert_eq!(acks(&mut held), [(2, vec![]), (0, vec![]), (3, vec![0b100])]);
    }
}
