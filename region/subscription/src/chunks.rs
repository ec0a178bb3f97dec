//! Routing of chunked messages on a Shared subscription: all chunks must reach the same consumer.
//!
//! Chunks are hashed to slots by message UUID, like keys on Key_Shared. The consumer that holds chunks of a slot gets the next
//! ones, in order; without a holder, round robin decides. So the rest of a message whose first chunks are acknowledged or missing
//! blocks nothing.
//!
//! **Invariants**
//! - I1  while a consumer holds chunks of a message, no other consumer gets any of it.
//!
//! **Out of scope**  Unchunked messages: they share the slot [`UNCHUNKED`], which is never held.

use super::draining::SlotHolders;
use super::replay::Replay;
use api::client::ConsumerKey;
use base::Position;
use entry::EntryView;
use wire::payload::murmur3_32;

#[cfg(test)]
mod tests;

/// The slot of unchunked entries, which any consumer may get.
pub(super) const UNCHUNKED: u16 = 0;
/// Maximum waiting chunked messages considered for one read.
const CANDIDATE_SLOTS_MAX: usize = 128;

/// The consumers that hold chunks.
#[derive(Debug, Default)]
pub(crate) struct Chunks {
    holders: SlotHolders,
}

/// The slot of an entry.
pub(super) fn slot_of(view: &EntryView) -> u16 {
    let Some(chunk) = &view.chunk else { return UNCHUNKED };
    // 1 to 65,535.
    u16::try_from(murmur3_32(&chunk.uuid) % u32::from(u16::MAX)).unwrap_or(0) + 1
}

impl Chunks {
    /// `None` if the entry must wait; otherwise the consumer that it is pinned to, if any.
    pub(super) fn allows(&self, slot: u16, source: Source, replay: &Replay) -> Option<Option<ConsumerKey>> {
        let is_next = match source {
            _ if slot == UNCHUNKED => true,
            Source::Log(_) => replay.first_of(slot).is_none(),
            Source::Replay(position) => replay.first_of(slot) == Some(position),
        };
        is_next.then(|| self.holders.holder(slot))
    }

    /// Records that an entry was sent to a consumer.
    pub(super) fn take(&mut self, slot: u16, key: ConsumerKey) {
        if slot != UNCHUNKED {
            self.holders.take(slot, key); // I1
        }
    }

    /// Records that an entry is no longer pending with its consumer.
    pub(super) fn release(&mut self, slot: u16) {
        if slot != UNCHUNKED {
            self.holders.release(slot);
        }
    }

    /// Up to `count` waiting entries that could be sent now, ascending. Those up to `after` cannot be read.
    pub(super) fn candidates(
        &self,
        (replay, after): (&Replay, Position),
        count: usize,
        can_take: impl Fn(ConsumerKey) -> bool,
    ) -> Vec<Position> {
        let mut found: Vec<Position> = replay.of_after(UNCHUNKED, after).take(count).collect();
        let chunked =
            replay.occupied_slots(UNCHUNKED + 1..=u16::MAX).filter(|slot| replay.first_of(*slot) > Some(after));
        for slot in chunked.filter(|slot| self.holders.holder(*slot).is_none_or(&can_take)).take(CANDIDATE_SLOTS_MAX) {
            found.extend(replay.of(slot).take(count));
        }
        found.sort_unstable();
        found.truncate(count);
        found
    }
}

/// Whether an entry was read from the log just now or waits in the replay queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    Log(Position),
    Replay(Position),
}
