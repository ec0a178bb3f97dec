//! When a compaction starts by itself: after the log has grown by the threshold, to replace the cursor of an earlier version, or
//! as Kafka's configs require (`cleanup`).
//!
//! A run rewrites all live data. So if the growth is small beside the compacted log, the run waits longer the larger that log is.

use crate::compaction::arrivals::Arrivals;
use crate::compaction::cleanup::{Cause, Cleanup, Next};
use crate::log::TopicLog;
use base::{Mono, Now, Position};
use std::time::Duration;
use storage_index::keys::RunPlan;

const PAUSE_AFTER_SUCCESS: Duration = Duration::from_secs(1);
const PAUSE_AFTER_FAILURE: Duration = Duration::from_secs(30);
/// One change of Kafka's configs writes several records, and no run may see only some of them.
const PAUSE_AFTER_CHANGE: Duration = Duration::from_secs(3);
/// Limits a wait that is computed from the wall clock.
const WAIT_MAX: Duration = Duration::from_secs(3_600);
/// Growth by less than the compacted log's size divided by this is small.
const SMALL_GROWTH_DIVISOR: u64 = 4;
/// Runs for small growth rewrite at most this much on average, but wait at most [`SMALL_GROWTH_PAUSE_MAX`].
const SMALL_GROWTH_BYTES_PER_MS: u64 = 1 << 10;
const SMALL_GROWTH_PAUSE_MAX: Duration = Duration::from_secs(3_600);

#[derive(Debug)]
pub(super) struct Trigger {
    /// The end of the last run, or when the topic was loaded.
    idle_since: Mono,
    not_before: Mono,
    /// The end of the pause after the last change of settings.
    settled_at: Mono,
    arrivals: Arrivals,
    /// Of the pending or active run.
    pub cause: Cause,
}

/// What is due now.
pub(super) enum Due {
    Run(Cause),
    RemoveCompactedLog,
    /// Nothing before this time, unless the log or the settings change.
    Later(Option<Mono>),
}

impl Trigger {
    pub(super) fn new(now: Mono) -> Self {
        Self { idle_since: now, not_before: now, settled_at: now, arrivals: Arrivals::default(), cause: Cause::Request }
    }

    pub(super) fn record_run(&mut self, now: Mono, succeeded: bool) {
        let pause = if succeeded { PAUSE_AFTER_SUCCESS } else { PAUSE_AFTER_FAILURE };
        self.idle_since = now;
        self.not_before = now + pause;
    }

    pub(super) fn record_change(&mut self, now: Mono) {
        self.settled_at = now + PAUSE_AFTER_CHANGE;
    }

    /// Notes when the log's new entries were stored.
    pub(super) fn observe(&mut self, log: &TopicLog, now: Now) {
        let Some(cleanup) = Cleanup::of(log, &self.arrivals, now.wall_ms) else { return };
        let horizon = log.compacted().horizon().unwrap_or(Position::EARLIEST);
        let lag_ms = cleanup.min_lag_ms();
        self.arrivals.update(log.chain(), horizon, lag_ms, now.wall_ms);
    }

    pub(super) fn due(&self, log: &TopicLog, now: Now) -> Due {
        let due = match Cleanup::of(log, &self.arrivals, now.wall_ms).map(Cleanup::next) {
            _ if log.compaction_cursor().is_some() => Due::Run(Cause::Request),
            Some(Next::Run(cause)) => Due::Run(cause),
            Some(Next::RemoveCompactedLog) => Due::RemoveCompactedLog,
            Some(Next::Wait(at_ms)) => {
                let wait = Duration::from_millis(at_ms - now.wall_ms).min(WAIT_MAX);
                return Due::Later((at_ms < u64::MAX).then(|| now.mono + wait));
            }
            None if has_reached_threshold(log) => Due::Run(Cause::Request),
            None => return Due::Later(None),
        };
        let summary = log.compacted().summary().filter(|_| log.compaction_cursor().is_none());
        let at = self.due_for(growth(log), summary.map_or(0, |summary| summary.bytes)).max(self.settled_at);
        if at > now.mono { Due::Later(Some(at)) } else { due }
    }

    /// When Kafka's configs require the next run, if the trigger waits for nothing else.
    pub(super) fn awaited_ms(&self, log: &TopicLog, now: Now) -> Option<u64> {
        match Cleanup::of(log, &self.arrivals, now.wall_ms).map(Cleanup::next) {
            Some(Next::Wait(at_ms)) if log.compaction_cursor().is_none() => Some(at_ms),
            _ => None,
        }
    }

    /// What the pending run does if it starts now. An error says when it may start.
    pub(super) fn plan(&self, log: &TopicLog, now: Now) -> Result<RunPlan, Mono> {
        match Cleanup::of(log, &self.arrivals, now.wall_ms) {
            Some(_) if now.mono < self.settled_at => Err(self.settled_at),
            Some(cleanup) => Ok(cleanup.plan(self.cause)),
            None => Ok(RunPlan::default()),
        }
    }

    fn due_for(&self, growth: u64, compacted_bytes: u64) -> Mono {
        if growth >= compacted_bytes / SMALL_GROWTH_DIVISOR {
            return self.not_before;
        }
        let pause = Duration::from_millis(compacted_bytes / SMALL_GROWTH_BYTES_PER_MS).min(SMALL_GROWTH_PAUSE_MAX);
        self.not_before.max(self.idle_since + pause)
    }
}

/// Whether the topic needs a [`Trigger`] now. Kafka's configs also start runs after some time.
pub(super) fn is_needed(log: &TopicLog) -> bool {
    match log.settings().kafka_cleanup() {
        Some(_) => log.settings().policies.storage.compaction_threshold_bytes.is_some(),
        None => has_reached_threshold(log),
    }
}

fn has_reached_threshold(log: &TopicLog) -> bool {
    log.settings().policies.storage.compaction_threshold_bytes.is_some_and(|threshold| growth(log) >= threshold.max(1))
}

/// The bytes between the horizon and the stable position.
fn growth(log: &TopicLog) -> u64 {
    let chain = log.chain();
    let horizon = log.compacted().horizon().unwrap_or(Position::EARLIEST);
    chain.bytes_after(horizon).saturating_sub(chain.bytes_after(log.stable_position()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_large_compacted_log_is_rewritten_rarely_for_small_growth() {
        let mut trigger = Trigger::new(Mono(0));
        trigger.record_run(Mono(0), true);
        let seconds = |growth, compacted| trigger.due_for(growth, compacted).since(Mono(0)).as_secs();
        assert_eq!([seconds(1, 10 << 10), seconds(300 << 20, 1 << 30)], [1, 1]);
        assert_eq!([seconds(1 << 20, 1 << 30), seconds(1 << 20, 1 << 40)], [1_048, 3_600]);
        trigger.record_run(Mono(0), false);
        assert_eq!(trigger.due_for(1 << 30, 0), Mono(0) + PAUSE_AFTER_FAILURE);
    }
}
