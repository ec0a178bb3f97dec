//! The timers of the subscription and of the topic's index of delayed messages.

use super::Fixture;
use api::stats::SubscriptionBacklog;
use base::{Mono, earliest};
use std::time::Duration;

impl Fixture {
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        let wait = |due_ms: u64| Duration::from_millis(due_ms.saturating_sub(self.now.wall_ms));
        earliest(self.sub.next_deadline(), self.delays.next_due_ms().map(|due_ms| self.now.mono + wait(due_ms)))
    }

    pub(crate) fn on_deadline(&mut self) {
        while self.delays.if_used().is_some_and(|index| index.release_recent(self.now.wall_ms)) {}
        self.act(|sub, env| sub.on_deadline(env));
    }

    /// The backlog as the topic reports it.
    pub(crate) fn backlog_stats(&self) -> SubscriptionBacklog {
        let mut backlog = self.sub.stats(&self.log, self.now).backlog;
        self.sub.count_delayed(&self.log, &self.delays, &mut backlog);
        backlog
    }
}
