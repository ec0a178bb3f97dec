//! Concurrency limit for closing topic logs.
//!
//! Closing a log takes three metadata writes. Closing all of a node's logs at once would use more memory than the topics
//! themselves, and the writes would time out and be retried.
//!
//! **Invariants**
//! - I1  at most [`CONCURRENT_CLOSES_MAX`] topics close at once, and others wait only while that limit is reached.
//!
//! **Out of scope**  A waiting topic's behaviour (`topic`): it serves no clients and completes the requests it had accepted.
//!
//! **Tests**  `region/broker/src/topic_tests/many_topics.rs`.

use base::OwnerId;
use std::collections::BTreeSet;

/// Enough to fill the metadata store's write batches.
pub const CONCURRENT_CLOSES_MAX: usize = 1024;

/// The topics that are closing, and those queued to close.
#[derive(Debug, Default)]
pub struct CloseLimiter {
    in_progress: BTreeSet<OwnerId>,
    waiting: BTreeSet<OwnerId>,
}

impl CloseLimiter {
    /// Returns whether the topic may close now; otherwise queues it.
    pub fn try_begin(&mut self, slot: OwnerId) -> bool {
        let has_room = self.in_progress.len() < CONCURRENT_CLOSES_MAX;
        assert!(!has_room || self.waiting.is_empty(), "CloseLimiter I1: no topic waits below the limit");
        let set = if has_room { &mut self.in_progress } else { &mut self.waiting };
        set.insert(slot);
        has_room
    }

    /// Removes a topic, closed or not. Returns the next topic that may close.
    pub fn end(&mut self, slot: OwnerId) -> Option<OwnerId> {
        self.waiting.remove(&slot);
        self.in_progress.take(&slot)?;
        let next = self.waiting.pop_first()?;
        self.in_progress.insert(next);
        Some(next)
    }
}
