//! Appending entries, and the state about producers and other regions that follows them.

use super::dedup::{Arrival, DedupResult, Sequence};
use super::state::StoredEntry;
use super::{TopicLog, idle_max, time_index};
use crate::TopicEnv;
use base::{EntryData, Now, Position, RegionId, TxnId};
use entry::kafka::ProducerSequence;
use link::LinkReceiver;
use link::cursors::{OffsetLayout, OffsetMap, OriginIndex, PositionMap};
use managed::AddRejected;
use std::time::Duration;
use wire::stored::StoredHead;

/// Minimum interval between scans for idle producer names.
const EXPIRY_INTERVAL_MIN: Duration = Duration::from_secs(60);

/// The result of deduplicating a client's message.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct DedupCheck {
    pub is_duplicate: bool,
    /// The producer's name is also in use in another region.
    pub has_name_conflict: bool,
}

impl TopicLog {
    #[inline]
    pub(crate) fn add(
        &mut self,
        now: Now,
        ctx: u64,
        data: EntryData,
        head: &StoredHead,
        txn: Option<TxnId>,
        cached: bool,
    ) -> Result<(), AddRejected> {
        if let Some(txn) = txn {
            let txns = self.txns.or_default();
            let last = self.ledger.chain().last_confirmed();
            if head.origin.is_some() { txns.begin_replicated_append(last) } else { txns.begin_append(txn, last) }
        }
        if let Some(watched) = self.copy.as_mut().and_then(|copy| copy.watched_adds.as_mut()) {
            watched.push(data.clone());
        }
        self.ledger.append(now, ctx, data, cached, &mut self.ledger_fx)
    }

    /// Updates all derived state for an entry that has become durable.
    pub(crate) fn handle_stored(&mut self, position: Position, entry: &StoredEntry<'_>, env: &TopicEnv<'_>) {
        self.state.observe_stored(position, entry);
        if let Some(txns) = self.txns.if_used() {
            txns.observe(position, entry.bytes, entry.txn, env.now.wall_ms);
            if entry.txn.is_some() && entry.head.origin.is_some() {
                txns.end_replicated_append();
            }
        }
        if entry.head.origin.is_some() {
            let is_undecided = self.state.add_undecided(position, entry.txn.is_some(), &self.name);
            if is_undecided {
                self.apply_undecided();
            }
        }
        self.record_stored(position, entry.head.format, entry.latest_ms, entry.bytes, entry.latency, env);
    }

    /// The last step for any entry that has become durable. `latest_ms` is an upper bound of its messages' timestamps.
    pub(super) fn record_stored(
        &mut self,
        position: Position,
        format: entry::EntryFormat,
        latest_ms: u64,
        bytes: u64,
        latency: Duration,
        env: &TopicEnv<'_>,
    ) {
        time_index::observe(position, format, latest_ms, bytes, self, env);
        self.meters.record_written(env.now.mono, latency, bytes);
        self.meters.last_publish_ms = env.now.wall_ms;
        self.request_wake();
    }

    /// Leaves a gap in the offsets. No add may be in flight.
    pub(crate) fn skip_to_offset(&mut self, offset: u64) {
        self.state.observe_gap(offset);
        self.state.next_index = offset;
    }

    // ---- deduplication ----

    /// Checks a client's message, and reserves its sequence id if it is new.
    pub(crate) fn deduplicate(&mut self, sequence: Sequence<'_>) -> DedupCheck {
        // The conflict is checked first, because it depends on whether the id is new, which the push changes.
        let has_name_conflict = self.state.dedup.detect_name_conflict(sequence);
        let result = self.state.dedup.push(sequence);
        DedupCheck { is_duplicate: result == DedupResult::Duplicate, has_name_conflict }
    }

    pub(crate) fn count_late_if_resent(&mut self, sequence: Sequence<'_>) {
        self.state.dedup.count_late_if_resent(sequence);
    }

    pub(crate) fn rewind_if_reused(&mut self, sequence: Sequence<'_>, was_delayed: impl FnOnce(Arrival) -> bool) {
        self.state.dedup.rewind_if_reused(sequence, was_delayed);
    }

    /// False if the sequence id does not count in this region.
    pub(crate) fn reserve_replicated_sequence(&mut self, sequence: Sequence<'_>, is_connected: bool) -> bool {
        self.state.dedup.push_replicated(sequence, is_connected)
    }

    pub(crate) fn reserve_kafka_sequence(&mut self, sequence: ProducerSequence) {
        self.state.idempotence.or_default().push(sequence);
    }

    pub(crate) fn reserve_late_kafka_sequence(&mut self, sequence: ProducerSequence) {
        self.state.idempotence.or_default().push_late(sequence);
    }

    /// Lets each of Kafka's idempotent producers continue once after a gap. `None`: the primary region did not come from a failover.
    pub(crate) fn observe_failover(&mut self, term: Option<u64>) {
        if let Some(idempotence) = self.state.idempotence.if_used() {
            idempotence.replace_unknown_term(term.unwrap_or(0));
        }
        if let Some(term) = term {
            self.state.idempotence.or_default().observe_failover(term);
        }
    }

    /// Whether [`Self::observe_failover`] needs a checkpoint, which the caller then saves.
    pub(crate) fn take_unsaved_failover(&mut self) -> bool {
        let Some(idempotence) = self.state.idempotence.if_used() else { return false };
        idempotence.take_unsaved_failover()
    }

    /// Releases the sequence ids of the adds whose outcome is unknown.
    pub(crate) fn release_reserved_sequences(&mut self) {
        self.state.dedup.forget_unpersisted();
        if let Some(idempotence) = self.state.idempotence.if_used() {
            idempotence.forget_unpersisted();
        }
    }

    pub(crate) fn raise_sequence_id(&mut self, producer: &str, highest: u64, now: Now) {
        self.state.dedup.observe(Sequence { producer, highest, published_ms: 0, chunk: None }, now.wall_ms);
    }

    pub(crate) fn clear_sequence_ids(&mut self) {
        self.state.dedup.clear();
    }

    pub(crate) fn mark_producer_connected(&mut self, name: &str) {
        self.state.dedup.producer_connected(name);
    }

    pub(crate) fn mark_producer_idle(&mut self, name: &str, now: Now) {
        self.state.dedup.record_disconnect(name, now.wall_ms);
    }

    pub(crate) fn mark_all_producers_idle(&mut self, env: &TopicEnv<'_>) {
        self.state.dedup.record_all_disconnected(env.now.wall_ms);
        self.schedule_dedup_expiry(env);
    }

    /// Forgets the producer names that have been idle for too long, if a scan is due.
    pub(crate) fn expire_idle_producers(&mut self, is_connected: impl Fn(&str) -> bool, env: &TopicEnv<'_>) {
        if self.dedup_expiry.is_none_or(|at| at > env.now.mono) {
            return;
        }
        let now = env.now;
        let idle_max = idle_max(env);
        let idle_ms = u64::try_from(idle_max.as_millis()).unwrap_or(u64::MAX);
        let oldest_idle_ms = self.state.dedup.forget_idle(now.wall_ms.saturating_sub(idle_ms), is_connected);
        self.dedup_expiry = oldest_idle_ms.map(|since_ms| {
            let wait = Duration::from_millis(since_ms.saturating_add(idle_ms).saturating_sub(now.wall_ms));
            now.mono + wait.min(idle_max).max(EXPIRY_INTERVAL_MIN)
        });
    }

    // ---- other regions ----

    /// Advances the origin's watermark past an entry that was added for `receiver`.
    pub(crate) fn accept_replicated(&mut self, receiver: &mut LinkReceiver, position: Position, data: &EntryData) {
        receiver.handle_added(&mut self.state.origins, position, data);
    }

    /// Records where `region` has stored replicated entries, and returns all that is known of that.
    pub(crate) fn record_remote_positions(&mut self, region: RegionId, positions: PositionMap) -> &OriginIndex {
        let index = self.state.remote_indexes.or_default().entry(region).or_insert_with(|| OriginIndex::new(region));
        positions.0.into_iter().for_each(|range| index.observe_range(range));
        index
    }

    /// Called when the region has a new replica.
    pub(crate) fn forget_remote_positions(&mut self, region: RegionId) {
        self.state.remote_indexes.or_default().insert(region, OriginIndex::new(region));
    }

    pub(crate) fn record_remote_offsets(&mut self, region: RegionId, layout: OffsetLayout, complete: u64) {
        if let Some(map) = &mut self.state.offsets {
            map.handle_report(region, layout, complete);
        }
    }

    pub(crate) fn track_offsets(&mut self) -> &OffsetMap {
        self.state.track_offsets()
    }

    pub(crate) fn forget_trimmed_origins(&mut self) {
        self.state.origin_index.trim(self.ledger.chain().first());
    }

    pub(crate) fn record_subscription_deleted(&mut self, name: &str, generation: u32) {
        self.state.tombstones.or_default().insert(name, generation);
    }
}
