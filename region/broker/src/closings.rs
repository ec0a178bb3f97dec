//! Whose turn it is to close its log, when many topics close at once.
//!
//! **What**  Closing a log takes three writes of the metadata. Those of a whole node at once would take more memory than its
//! topics, and wait for so long that they are sent again.
//!
//! **Invariants**
//! - I1  at most [`CLOSINGS_MAX`] topics have their turn, and others wait only while so many have.
//!
//! **Not here**  What a topic does before its turn (`topic`): it serves nobody, and answers what it had taken.
//!
//! **Tests**  `topic/tests/many.rs`.

use base::OwnerId;
use std::collections::BTreeSet;

/// Enough to fill the batches of the metadata.
pub(crate) const CLOSINGS_MAX: usize = 1024;

/// See the module.
#[derive(Debug, Default)]
pub(crate) struct Closings {
    under_way: BTreeSet<OwnerId>,
    waiting: BTreeSet<OwnerId>,
}

impl Closings {
    /// Whether it is this topic's turn; else it waits for it.
    pub(crate) fn try_begin(&mut self, slot: OwnerId) -> bool {
        let has_room = self.under_way.len() < CLOSINGS_MAX;
        assert!(!has_room || self.waiting.is_empty(), "Closings I1: nobody waits beside a free turn");
        let among = if has_room { &mut self.under_way } else { &mut self.waiting };
        among.insert(slot);
        has_room
    }

    /// A topic is gone, closed or not. Answers who gets its turn.
    pub(crate) fn end(&mut self, slot: OwnerId) -> Option<OwnerId> {
        self.waiting.remove(&slot);
        self.under_way.take(&slot)?;
        let next = self.waiting.pop_first()?;
        self.under_way.insert(next);
        Some(next)
    }
}
