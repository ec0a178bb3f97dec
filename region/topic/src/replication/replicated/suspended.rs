//! Replicated subscriptions that have nothing to do until a deadline passes or the log grows, and cost nothing per input meanwhile.
//!
//! **Tests**  `region/broker/src/topic_tests/generations.rs`.

use base::timers::Timers;
use base::{Mono, Position};
use std::collections::BTreeSet;
use subscription::env::SubId;

#[derive(Debug, Default)]
pub(crate) struct Suspended {
    /// Deadlines of subscriptions that wait for a response or for their next send.
    timers: Timers<SubId>,
    /// Subscriptions with acknowledgements of entries that the log did not have when it ended at `log_end`.
    awaiting_entries: BTreeSet<SubId>,
    log_end: Option<Position>,
}

impl Suspended {
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.timers.next()
    }

    /// Replaces what a subscription waits for.
    pub(crate) fn set(&mut self, id: SubId, deadline: Option<Mono>, awaits_entries: bool) {
        self.timers.set(id, deadline);
        if awaits_entries {
            self.awaiting_entries.insert(id);
        } else {
            self.awaiting_entries.remove(&id);
        }
    }

    /// Moves the subscriptions that can continue to `active`.
    pub(crate) fn resume(&mut self, now: Mono, log_end: Position, active: &mut BTreeSet<SubId>) {
        active.extend(std::iter::from_fn(|| self.timers.pop_due(now)));
        if self.log_end.replace(log_end) != Some(log_end) {
            active.append(&mut self.awaiting_entries);
        }
    }
}
