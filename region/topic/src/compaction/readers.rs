//! Keeps the ledgers that a run has compacted while connected compacted readers still need their tombstones.
//!
//! **Invariants**
//! - I1  the hold passes a horizon only after a check that followed its run, so no ledger is trimmed before the readers are seen.
//! - I2  a reader keeps the ledgers of a run for at least [`WAIT`], and at most twice that.
//!
//! **Tests**  `region/broker/src/topic_tests/compacted_reads.rs`.

use crate::log::TopicLog;
use crate::subscriptions::Subscriptions;
use base::{Mono, Position};
use std::time::Duration;

const CHECK_INTERVAL: Duration = Duration::from_secs(1);
const WAIT: Duration = Duration::from_secs(30 * 60);

/// How far the readers let the log be trimmed.
#[derive(Debug)]
pub(super) struct LaggingReaders {
    /// Never beyond the horizon (I1).
    hold: Position,
    /// When to stop waiting for the readers that have not reached this horizon (I2).
    expiry: Option<(Mono, Position)>,
    due: Option<Mono>,
}

impl LaggingReaders {
    /// No reader is waited for up to `horizon`.
    pub(super) fn at(horizon: Option<Position>) -> Self {
        Self { hold: horizon.unwrap_or(Position::EARLIEST), expiry: None, due: None }
    }

    pub(super) fn hold(&self) -> Position {
        self.hold
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        self.due
    }

    pub(super) fn handle_run_ended(&mut self, now: Mono) {
        self.due = Some(now);
    }

    /// Moves the hold to the slowest reader if a check is due; false if none is.
    pub(super) fn check(&mut self, log: &TopicLog, subs: &Subscriptions, now: Mono) -> bool {
        let (Some(_), Some(horizon)) = (self.due.take_if(|due| *due <= now), log.compacted().horizon()) else {
            return false;
        };
        if let Some((_, reached)) = self.expiry.take_if(|(at, _)| *at <= now) {
            self.hold = self.hold.max(reached);
        }
        let chain = log.chain();
        let needs = subs.by_id.values().filter_map(|sub| sub.log_needed_after(chain));
        let is_waited_for = |after: &Position| (self.hold.next()..=horizon).contains(&chain.next(*after));
        match needs.filter(is_waited_for).min() {
            Some(slowest) => {
                self.expiry.get_or_insert((now + WAIT, horizon));
                self.hold = slowest.max(self.hold);
                self.due = Some(now + CHECK_INTERVAL);
            }
            None => *self = Self::at(Some(horizon)),
        }
        true
    }
}
