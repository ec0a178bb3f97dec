//! Bounds the idle replicated topics that stay loaded, because a move of their namespace closes and opens each of them (ADR 0074).

use base::timers::Timers;
use base::{Mono, OwnerId};
use std::time::Duration;

const KEPT_MAX: usize = 250;
/// A topic that is used more often stays loaded, if the budget allows that.
const IDLE_TIME_MIN: Duration = Duration::from_secs(30);

#[derive(Debug, Default)]
pub(super) struct IdleReplicas {
    /// When each may be selected.
    timers: Timers,
    count: usize,
}

impl IdleReplicas {
    pub(super) fn add(&mut self, now: Mono, slot: OwnerId) {
        self.count += usize::from(self.timers.get(slot).is_none());
        self.timers.set(slot, Some(now + IDLE_TIME_MIN));
    }

    pub(super) fn remove(&mut self, slot: OwnerId) {
        if self.count > 0 && self.timers.get(slot).is_some() {
            self.count -= 1;
            self.timers.set(slot, None);
        }
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        (self.count > KEPT_MAX).then(|| self.timers.next()).flatten()
    }

    /// The next topic to select.
    pub(super) fn due(&self, now: Mono) -> Option<OwnerId> {
        self.timers.due(now).next().filter(|_| self.count > KEPT_MAX)
    }
}
