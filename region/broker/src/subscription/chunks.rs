//! Chunked messages on a Shared subscription: only one consumer can put one together.
//!
//! **What**  Chunks have slots by the name of their message, as the messages of a key have on a Key_Shared subscription. Whoever
//! holds chunks of a slot gets the next ones, in order; while nobody does, it is whoever's turn it is. So the rest of a message whose
//! beginning is acknowledged, or never came, stops nobody.
//!
//! **Invariants**
//! - I1  while a consumer holds chunks of a message, nobody else gets any of it.
//!
//! **Not here**  Messages that are not chunked: they share one slot, [`UNCHUNKED`], that nobody holds.

use super::consumer::ConsumerKey;
use super::draining::SlotHolders;
use super::replay::Replay;
use super::route::Source;
use base::Position;
use wire::payload::{PayloadHints, murmur3_32};

#[cfg(test)]
mod tests;

/// The slot of entries that anybody may get.
pub(super) const UNCHUNKED: u16 = 0;
/// Waiting chunked messages among which the oldest chunks are chosen for one read.
const CANDIDATE_SLOTS_MAX: usize = 128;

/// Who holds chunks.
#[derive(Debug, Default)]
pub(super) struct Chunks {
    holders: SlotHolders,
}

/// The slot of an entry.
pub(super) fn slot_of(hints: &PayloadHints) -> u16 {
    let Some(chunk) = &hints.chunk else { return UNCHUNKED };
    // 1 to 65,535.
    u16::try_from(murmur3_32(&chunk.uuid) % u32::from(u16::MAX)).unwrap_or(0) + 1
}

impl Chunks {
    /// Whether an entry may go out now, and to whom alone.
    pub(super) fn allows(&self, slot: u16, source: Source, replay: &Replay) -> Option<Option<ConsumerKey>> {
        let is_next = match source {
            _ if slot == UNCHUNKED => true,
            Source::Log(_) => replay.first_of(slot).is_none(),
            Source::Replay(position) => replay.first_of(slot) == Some(position),
        };
        is_next.then(|| self.holders.holder(slot))
    }

    /// An entry went to a consumer.
    pub(super) fn take(&mut self, slot: u16, key: ConsumerKey) {
        if slot != UNCHUNKED {
            self.holders.take(slot, key); // I1
        }
    }

    /// An entry no longer lies with its consumer.
    pub(super) fn release(&mut self, slot: u16) {
        if slot != UNCHUNKED {
            self.holders.release(slot);
        }
    }

    /// Up to `count` waiting entries that could go out now, ascending.
    pub(super) fn candidates(
        &self,
        replay: &Replay,
        count: usize,
        can_take: impl Fn(ConsumerKey) -> bool,
    ) -> Vec<Position> {
        let mut found: Vec<Position> = replay.of(UNCHUNKED).take(count).collect();
        let chunked = replay.occupied_slots(UNCHUNKED + 1..=u16::MAX);
        for slot in chunked.filter(|slot| self.holders.holder(*slot).is_none_or(&can_take)).take(CANDIDATE_SLOTS_MAX) {
            found.extend(replay.of(slot).take(count));
        }
        found.sort_unstable();
        found.truncate(count);
        found
    }
}
