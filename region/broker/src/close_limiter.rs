//! Whose turn it is to close its log, when many topics close at once.
//!
//! **What**  Closing a log takes three writes of the metadata. Those of a whole node at once would take more memory than its
//! topics, and wait for so long that they are sent again.
//!
//! **Invariants**
//! - I1  at most [`CONCURRENT_CLOSES_MAX`] topics have their turn, and others wait only while so many have.
//!
//! **Not here**  What a topic does before its turn (`topic`): it serves nobody, and answers what it had taken.
//!
//! **Tests**  `topic/tests/many.rs`.

use base::OwnerId;
use std::collections::BTreeSet;

/// Enough to fill the batches of the metadata.
pub(crate) const CONCURRENT_CLOSES_MAX: usize = 1024;

/// See the module.
#[derive(Debug, Default)]
pub(crate) struct CloseLimiter {
    in_progress: BTreeSet<OwnerId>,
    waiting: BTreeSet<OwnerId>,
}

impl CloseLimiter {
    /// Whether it is this topic's turn; else it waits for it.
    pub(crate) fn try_begin(&mut self, slot: OwnerId) -> bool {
        let has_room = self.in_progress.len() < CONCURRENT_CLOSES_MAX;
        assert!(!has_room || self.waiting.is_empty(), "Closings I1: nobody waits beside a free turn");
        let set = if has_room { &mut self.in_progress } else { &mut self.waiting };
        set.insert(slot);
        has_room
    }

    /// A topic is gone, closed or not. Answers who gets its turn.
    pub(crate) fn end(&mut self, slot: OwnerId) -> Option<OwnerId> {
        self.waiting.remove(&slot);
        self.in_progress.take(&slot)?;
        let next = self.waiting.pop_first()?;
        self.in_progress.insert(next);
        Some(next)
    }
}
