//! Kafka's configs for compaction and retention: which run is due, and what it does.
//!
//! The entries after the horizon are *dirty*. Those that `min.compaction.lag.ms` no longer protects are *cleanable*.
//!
//! **Invariants**
//! - I1  the horizon passes only cleanable entries, also in a run that an admin has requested.
//! - I2  retention removes entries only through runs, so the compacted log never outlives the entries that supersede it.
//! - I3  every run that is due removes its own cause, so an idle topic comes to rest.
//!
//! **Tests**  `region/broker/src/topic_tests/kafka_cleanup.rs`.

use crate::compaction::arrivals::Arrivals;
use crate::log::TopicLog;
use base::Position;
use storage_index::compacted::KafkaState;
use storage_index::keys::{Expiry, RunPlan, Scope};
use tenancy::{CleanupPolicy, KAFKA_RETENTION_MINUTES, KafkaCleanup, Retention};

/// A run rewrites the compacted log, so it waits until retention is exceeded by this fraction (1/n).
const RETENTION_SLACK_DIVISOR: u64 = 4;

/// Why a run starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cause {
    /// An admin's request, or a trigger of Pulsar's.
    Request,
    Dirty,
    /// Tombstones have expired, or their lifetime has yet to start.
    Tombstones,
    Retention,
}

/// The next thing to do for a topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Next {
    Run(Cause),
    /// `cleanup.policy` is `delete`, and retention has emptied the compacted log.
    RemoveCompactedLog,
    /// Nothing before this time in Unix milliseconds, unless the log grows.
    Wait(u64),
}

/// The configs of a topic, applied to its logs at one moment.
pub(super) struct Cleanup<'a> {
    log: &'a TopicLog,
    arrivals: &'a Arrivals,
    configs: KafkaCleanup,
    /// The limits of the compacted log; `u64::MAX` if there is none.
    retention_ms: u64,
    retention_bytes: u64,
    now_ms: u64,
    /// The earliest future time that a check has seen.
    wake_ms: u64,
}

impl<'a> Cleanup<'a> {
    /// `None` unless a Kafka client has created or configured the topic.
    pub(super) fn of(log: &'a TopicLog, arrivals: &'a Arrivals, now_ms: u64) -> Option<Self> {
        let configs = log.settings().kafka_cleanup()?;
        let retention = match log.settings().policies.storage.retention {
            _ if !log.expires_latest_values() => Retention::new(-1, -1),
            // Only subscriptions retain messages, which Kafka's configs cannot express.
            own if own.keeps_nothing() => Retention::new(KAFKA_RETENTION_MINUTES, -1),
            own => own,
        };
        let [retention_ms, retention_bytes] =
            [retention.ms(), retention.bytes()].map(|limit| limit.unwrap_or(u64::MAX));
        Some(Self { log, arrivals, configs, retention_ms, retention_bytes, now_ms, wake_ms: u64::MAX })
    }

    /// `min.compaction.lag.ms`, which does not protect an entry from retention.
    pub(super) fn min_lag_ms(&self) -> u64 {
        self.configs.min_lag_ms.min(self.retention_ms)
    }

    pub(super) fn next(mut self) -> Next {
        let policy = self.log.cleanup_policy();
        let summary = self.log.compacted().summary();
        if policy == Some(CleanupPolicy::Delete) && summary.is_some_and(|summary| summary.entries == 0) {
            return Next::RemoveCompactedLog;
        }
        if policy == Some(CleanupPolicy::Delete) && self.log.compacted_kafka_state().is_none() {
            return Next::Run(Cause::Retention); // It finds the times that retention needs.
        }
        let cleanable = self.cleanable();
        if self.is_retention_due(cleanable) {
            Next::Run(Cause::Retention)
        } else if self.is_dirty_due(cleanable) {
            Next::Run(Cause::Dirty)
        } else if self.are_tombstones_due() {
            Next::Run(Cause::Tombstones)
        } else {
            Next::Wait(self.wake_ms)
        }
    }

    /// The configs may have changed since the run was found to be due.
    pub(super) fn plan(mut self, cause: Cause) -> RunPlan {
        let policy = self.log.cleanup_policy();
        let cleanable = self.cleanable();
        let is_cancelled = cause != Cause::Request && self.threshold().is_none();
        let (scope, bytes) = match cause {
            _ if policy == Some(CleanupPolicy::Delete) => (Scope::Nothing, self.excess_bytes(cleanable)),
            _ if is_cancelled => (Scope::Nothing, 0),
            Cause::Retention => (Scope::Nothing, self.excess_bytes(cleanable)), // I2
            Cause::Tombstones => (Scope::UpTo(Position::EARLIEST), 0),
            Cause::Request | Cause::Dirty if self.min_lag_ms() == 0 => (Scope::All, 0),
            Cause::Request | Cause::Dirty => {
                let has_expired = self.bytes_after(cleanable) >= self.retention_bytes;
                (Scope::UpTo(cleanable), if has_expired { u64::MAX } else { 0 }) // I1
            }
        };
        // The empty log of a cancelled first run is removed again.
        let stays_kafka = is_cancelled && self.log.compacted().summary().is_none_or(|summary| summary.kafka.is_some());
        let expiry = Expiry { before_ms: self.now_ms.saturating_sub(self.retention_ms), bytes };
        RunPlan { scope, expiry, kafka: (policy.is_some() || stays_kafka).then(|| self.start()) }
    }

    /// Compaction does not move the start of a partition.
    fn start(&self) -> KafkaState {
        if let Some(KafkaState { start, start_offset, .. }) = self.log.compacted_kafka_state() {
            return KafkaState::empty(start, start_offset);
        }
        let ledger = self.log.ledger();
        let has_values = self.log.compacted().summary().is_some_and(|summary| summary.entries > 0);
        let start_offset = match ledger.chain() {
            chain if has_values || chain.dropped_up_to() == Position::EARLIEST => 0,
            chain if chain.entries() == 0 => self.log.state().next_index,
            chain => managed::first_index(chain, ledger.store().record()).unwrap_or(0),
        };
        KafkaState::empty(Position::EARLIEST, start_offset)
    }

    /// The last cleanable position, or else the horizon.
    fn cleanable(&mut self) -> Position {
        if self.threshold().is_none() && self.log.cleanup_policy().is_some() {
            return self.horizon();
        }
        if self.min_lag_ms() == 0 {
            return self.log.stable_position().max(self.horizon());
        }
        let (old, next_ms) = self.arrivals.older_than(self.min_lag_ms(), self.now_ms);
        self.wake_ms = next_ms.unwrap_or(u64::MAX).min(self.wake_ms);
        let chain = self.log.chain();
        let ends = chain.ledgers_from(self.horizon().ledger).map_while(|info| chain.end_of_closed(info.ledger));
        let beyond_retention = ends.take_while(|end| self.bytes_after(*end) >= self.retention_bytes).last();
        beyond_retention.map_or(old, |end| end.max(old)).min(self.log.stable_position()).max(self.horizon())
    }

    fn is_dirty_due(&mut self, cleanable: Position) -> bool {
        let dirty = self.bytes_after(self.horizon()).saturating_sub(self.bytes_after(cleanable));
        let (Some(threshold), Some(oldest)) = (self.threshold(), self.arrivals.oldest().filter(|_| dirty > 0)) else {
            return false;
        };
        let KafkaCleanup { max_lag_ms, dirty_ppm, segment_ms, segment_bytes, .. } = self.configs;
        let clean = self.clean_bytes();
        let slack_bytes = self.retention_bytes / RETENTION_SLACK_DIVISOR;
        let stored = clean + self.bytes_after(self.horizon());
        let not_before_ms = if oldest.is_estimate { self.log.record().created_ms } else { oldest.first_ms };
        let is_worthwhile = u128::from(dirty) * 1_000_000 > u128::from(dirty_ppm) * u128::from(clean + dirty);
        (is_worthwhile && (dirty >= threshold.min(segment_bytes) || self.has_passed(oldest.first_ms, segment_ms)))
            || self.has_passed(not_before_ms, max_lag_ms)
            || self.has_expired(oldest.first_ms)
            || (dirty >= slack_bytes && stored > self.retention_bytes)
    }

    fn is_retention_due(&mut self, cleanable: Position) -> bool {
        let Some(state) = self.log.compacted_kafka_state().filter(|state| state.bytes > 0) else { return false };
        let bytes_min = (self.retention_bytes / RETENTION_SLACK_DIVISOR).max(state.first_bytes); // I3
        self.has_expired(state.first_ms) || self.excess_bytes(cleanable) >= bytes_min
    }

    /// One run removes all tombstones, when the newest has expired. A run for dirty entries removes those that have by then.
    fn are_tombstones_due(&mut self) -> bool {
        let is_compacted = self.log.cleanup_policy().is_some_and(|policy| policy != CleanupPolicy::Delete);
        match self.log.compacted().summary().filter(|_| is_compacted).map(|summary| summary.kafka) {
            Some(Some(state)) => {
                state.tombstone_ms > 0 && self.has_passed(state.tombstone_ms, self.configs.tombstone_ms)
            }
            Some(None) => true, // An older version or another policy has written the log.
            None => false,
        }
    }

    /// By how much the logs exceed `retention.bytes`. Cleanable entries do not count, because compaction may remove them.
    fn excess_bytes(&self, cleanable: Position) -> u64 {
        (self.clean_bytes() + self.bytes_after(cleanable)).saturating_sub(self.retention_bytes)
    }

    fn has_expired(&mut self, time_ms: u64) -> bool {
        let slack_ms = (self.retention_ms / RETENTION_SLACK_DIVISOR).min(self.configs.segment_ms).max(1);
        self.has_passed(time_ms, self.retention_ms.saturating_add(slack_ms))
    }

    /// If the time has not passed yet, the topic is checked again when it has.
    fn has_passed(&mut self, since_ms: u64, duration_ms: u64) -> bool {
        let end_ms = since_ms.saturating_add(duration_ms);
        if end_ms > self.now_ms {
            self.wake_ms = self.wake_ms.min(end_ms);
        }
        end_ms <= self.now_ms
    }

    fn threshold(&self) -> Option<u64> {
        self.log.settings().policies.storage.compaction_threshold_bytes
    }

    fn horizon(&self) -> Position {
        self.log.compacted().horizon().unwrap_or(Position::EARLIEST)
    }

    fn clean_bytes(&self) -> u64 {
        self.log.compacted().summary().map_or(0, |summary| summary.kafka.map_or(summary.bytes, |state| state.bytes))
    }

    fn bytes_after(&self, position: Position) -> u64 {
        self.log.chain().bytes_after(position)
    }
}
