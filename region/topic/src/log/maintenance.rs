//! Trimming, memory and the settings of the managed ledger.

use super::TopicLog;
use crate::TopicEnv;
use crate::settings::TopicSettings;
use base::{Mono, Now, Position};
use managed::{FreeRule, ManagedOptions, OffloadInput, ReadCounts, TrimHolder};
use std::sync::Arc;
use std::time::Duration;
use subscription::log_start::LogStart;

/// Bytes of fully acknowledged entries that stay cached. The rest is freed for new entries while the memory is warm.
const CONSUMED_BYTES_KEPT: u64 = 1 << 20;
/// A tenant at its storage quota must not wait minutes for the space.
const CONSUMED_AGE_WHEN_FULL: Duration = Duration::from_secs(1);
/// For a ledger with at least one of [`QUOTA_PARTS`] of the storage quota.
const CONSUMED_AGE_WHEN_LARGE: Duration = Duration::from_secs(10);
const QUOTA_PARTS: u64 = 1_000;

impl TopicLog {
    pub(crate) fn roll_over(&mut self, now: Now) {
        self.ledger.roll_over(now, &mut self.ledger_fx);
    }

    /// Prevents trimming after `position`, until this holder's next call.
    pub(crate) fn hold_trim(&mut self, now: Now, holder: TrimHolder, position: Position) {
        self.ledger.hold_trim(now, holder, position, &mut self.ledger_fx);
    }

    pub(crate) fn trim_now(&mut self, now: Now) {
        self.ledger.trim_now(now, &mut self.ledger_fx);
    }

    pub(crate) fn trim_despite_retention(&mut self, now: Now, last: Position) {
        self.ledger.trim_despite_retention(now, last, &mut self.ledger_fx);
    }

    /// Lets the log trim the entries before its stored start offset.
    pub(crate) fn release_deleted(&mut self, now: Now) {
        if let Some(start) = LogStart::of(&self.ledger) {
            self.ledger.end_retention(now, start.after, &mut self.ledger_fx);
        }
    }

    /// Chooses how soon a consumed or purged ledger is rolled over and freed, by its weight in the tenant's storage quota.
    pub fn fit_consumed_age(&mut self, env: &TopicEnv<'_>) {
        let (quota, used) = env.core.storage_quota(self.name.tenant()).unwrap_or((u64::MAX, 0));
        let options = self.ledger.options();
        let current_bytes = self.chain().bytes_of(self.chain().last_confirmed().ledger);
        let age = if used >= quota {
            CONSUMED_AGE_WHEN_FULL
        } else if current_bytes >= quota / QUOTA_PARTS {
            CONSUMED_AGE_WHEN_LARGE
        } else {
            ManagedOptions::new(options.region, options.replication).consumed_age_min
        };
        if age != options.consumed_age_min {
            self.ledger.context_mut().set_consumed_age(age);
            self.is_offload_stale = true; // The size of a table's ledgers follows the storage quota too.
            self.trim_now(env.now);
        }
    }

    pub(crate) fn set_free_rule(&mut self, now: Now, rule: FreeRule) {
        if self.ledger.context_mut().set_free_rule(rule) {
            self.trim_now(now);
        }
    }

    pub(crate) fn correct_bytes(&mut self, now: Now, end: Position, bytes: u64) {
        self.ledger.correct_bytes(now, end, bytes, &mut self.ledger_fx);
    }

    /// Offloads the closed ledgers before that of `position`, at an operator's request.
    pub(crate) fn offload_before(&mut self, now: Now, position: Position) {
        self.ledger.handle_offload(now, OffloadInput::Before(position), &mut self.ledger_fx);
        self.meters.offload_mut().was_requested = true;
    }

    pub fn evict_cache(&mut self) {
        self.ledger.read_path_mut().evict_to(0);
    }

    /// Evicts what was read from the log, and returns the bytes of recent entries that stay cached.
    pub fn evict_blocks(&mut self) -> u64 {
        let read_path = self.ledger.read_path_mut();
        read_path.evict_to(read_path.cache_bytes() - read_path.block_bytes());
        read_path.cache_bytes()
    }

    pub(crate) fn evict_consumed(&mut self) {
        self.ledger.evict_consumed(CONSUMED_BYTES_KEPT);
    }

    /// Meters and returns the reads since the last call.
    pub fn take_read_counts(&mut self, now: Mono) -> ReadCounts {
        let reads = self.ledger.read_path_mut().take_counts();
        if reads.hit_entries + reads.miss_entries > 0 {
            self.meters.entries_read.record(now, reads.hit_entries + reads.miss_entries);
        }
        reads
    }

    /// Frees memory that only a busy topic needs.
    pub(crate) fn shrink(&mut self) {
        self.copy.iter_mut().for_each(|copy| copy.entries.shrink());
        self.ledger.shrink();
        self.prune_outflow();
        if let Some(compacted) = self.compacted.if_used() {
            compacted.shrink();
        }
    }

    /// Derives the settings from the current policies, and returns the previous ones.
    pub(crate) fn reload_settings(&mut self, env: &mut TopicEnv<'_>) -> Arc<TopicSettings> {
        self.is_offload_stale = true;
        std::mem::replace(&mut self.settings, env.settings.of(&self.name, env.core))
    }

    /// Applies the settings for quorums, segments and retention.
    pub(crate) fn apply_storage_settings(&mut self, env: &TopicEnv<'_>) {
        let before = self.ledger.options().replication;
        let after = self.settings.replication(env.core);
        self.ledger.context_mut().set_replication(after);
        self.ledger.context_mut().set_acks_min(self.settings.acks_min());
        self.ledger.context_mut().set_journal(self.settings.journal(env.core));
        // A ledger keeps its quorums. Kafka's configs apply to the next batch, so more replicas need a new ledger.
        if after.write_quorum() > before.write_quorum() && self.settings.kafka.is_some() {
            self.roll_over(env.now);
        }
        self.ledger.context_mut().set_segments(self.settings.segments());
        self.apply_retention(env);
    }

    pub(crate) fn apply_keys(&mut self, env: &TopicEnv<'_>) {
        self.ledger.set_keys(env.now, env.core.keyring.log_keys(self.name.tenant()), &mut self.ledger_fx);
    }

    pub(crate) fn allow_dense_holes(&mut self) {
        self.ledger.context_mut().allow_dense_holes();
    }

    #[cfg(feature = "testing")]
    pub fn set_cursor_ranges_max(&mut self, holes: usize) {
        self.ledger.context_mut().set_cursor_ranges_max(holes);
    }

    /// Sets the ownership condition of the log's metadata writes.
    pub fn set_guard(&mut self, guard: meta_api::Compare) {
        self.ledger.context_mut().set_guard(guard);
    }
}
