//! When a compaction starts by itself: after the log has grown by the threshold, or to replace the cursor of an earlier version.
//!
//! A run rewrites all live data. So if the growth is small beside the compacted log, the run waits longer the larger that log is.

use crate::log::TopicLog;
use base::{Mono, Position};
use std::time::Duration;

const PAUSE_AFTER_SUCCESS: Duration = Duration::from_secs(1);
const PAUSE_AFTER_FAILURE: Duration = Duration::from_secs(30);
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
}

impl Trigger {
    pub(super) fn new(now: Mono) -> Self {
        Self { idle_since: now, not_before: now }
    }

    pub(super) fn record_run(&mut self, now: Mono, succeeded: bool) {
        let pause = if succeeded { PAUSE_AFTER_SUCCESS } else { PAUSE_AFTER_FAILURE };
        (self.idle_since, self.not_before) = (now, now + pause);
    }

    /// When the next run is due, if the log stays as it is.
    pub(super) fn due(&self, log: &TopicLog) -> Option<Mono> {
        if log.compaction_cursor.is_some() {
            return Some(self.not_before);
        }
        Some(self.due_for(growth(log)?, log.compacted.summary().map_or(0, |summary| summary.bytes)))
    }

    fn due_for(&self, growth: u64, compacted_bytes: u64) -> Mono {
        if growth >= compacted_bytes / SMALL_GROWTH_DIVISOR {
            return self.not_before;
        }
        let pause = Duration::from_millis(compacted_bytes / SMALL_GROWTH_BYTES_PER_MS).min(SMALL_GROWTH_PAUSE_MAX);
        self.not_before.max(self.idle_since + pause)
    }
}

/// The bytes between the horizon and the stable position, if they reach the topic's threshold.
pub(super) fn growth(log: &TopicLog) -> Option<u64> {
    let threshold = log.settings.policies.storage.compaction_threshold_bytes?;
    let (chain, horizon) = (log.ledger.chain(), log.compacted.horizon().unwrap_or(Position::EARLIEST));
    let bytes = chain.bytes_after(horizon).saturating_sub(chain.bytes_after(log.stable_position()));
    (bytes >= threshold.max(1)).then_some(bytes)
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
