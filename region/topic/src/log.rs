//! The base that all components of a topic share: its identity, phase, settings, metadata record and log.
//!
//! Components read its state through accessors, and change it through the operations of this module and its children.
//! It calls no component. Where it cannot continue, it returns the reason to its caller.

pub(crate) mod appends;
mod caching;
mod compacted;
pub(crate) mod conversion;
mod copied_entries;
mod copied_progress;
pub(crate) mod copy;
pub mod dedup;
mod dispatch_rates;
pub mod foreign_ids;
mod former_copy;
pub(crate) mod group_hold;
mod handed_over;
mod idempotence;
pub(crate) mod imported;
mod journal;
mod kafka;
mod late_ranges;
mod lifecycle;
pub mod losses;
mod maintenance;
pub mod meters;
mod offload_meters;
pub(crate) mod origin_offset;
mod outgoing;
pub(crate) mod own_cursor;
mod placeholders;
pub mod record;
pub(crate) mod rejoining;
pub mod replay;
pub mod requests;
mod saved_state;
pub mod state;
pub(crate) mod tail;
pub(crate) mod time_index;
pub(crate) mod time_rule;
mod tombstones;
pub(crate) mod undecided;
mod visibility;

use crate::TopicEnv;
use crate::log::dispatch_rates::PublishRateSample;
use crate::log::meters::TopicMeters;
use crate::log::record::{RecordStore, TopicRecord};
use crate::log::replay::{CreateTopic, Opening};
use crate::log::requests::{Requester, Ticket};
use crate::log::state::LogState;
use crate::settings::{TopicSettings, log_retention};
use api::admin_command::MessageIdView;
use api::event::{BrokerError, ErrorCode};
use base::lazy_box::LazyBox;
use base::{Effects, LedgerId, Mono, Now, OwnerId, Position, RequestId, Rng, TopicName};
use managed::{CheckpointRule, CursorId, ManagedEffect, ManagedLedger, OpenMode};
use meta_api::MetaResponse;
use offload::{OffloadRequest, OffloadResult, TopicDescription};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use storage_index::compacted::CompactedLog;
use storage_index::delay::DelayIndex;
use subscription::env::{StorageRequests, SubId};
use subscription::outflow::Outflow;
use txn::participant::Participant;

/// A topic's log, with the state that is derived from it or needed to use it.
pub struct TopicLog {
    slot: OwnerId,
    name: TopicName,
    phase: Phase,
    record: Box<RecordStore>,
    settings: Arc<TopicSettings>,
    ledger: ManagedLedger,
    ledger_fx: Effects<ManagedEffect>,
    state: LogState,
    /// Entries became readable since subscriptions and links were last woken.
    needs_wake: bool,
    /// The offload rule is to be derived again when the topic settles.
    is_offload_stale: bool,
    terminated: Option<Box<Position>>,
    /// The termination is not stored yet.
    is_terminating: bool,
    /// When deduplication next expires idle producer names.
    dedup_expiry: Option<Mono>,
    /// The cursor with which an earlier version has hidden superseded messages, until a compacted log replaces it.
    compaction_cursor: Option<CursorId>,
    compacted: LazyBox<CompactedLog>,
    delays: LazyBox<DelayIndex>,
    /// `delays` is catching up with the log after it was created or loaded.
    is_indexing_delays: bool,
    txns: LazyBox<Participant>,
    awaits_commits: bool,
    /// It was loaded after a power loss that may have shortened it.
    was_truncated: bool,
    kafka: kafka::KafkaReaders,
    requests: StorageRequests,
    /// The pending requests of components other than subscriptions, which `requests` has.
    requesters: LazyBox<BTreeMap<Ticket, Requester>>,
    meters: TopicMeters,
    outflow: LazyBox<Outflow>,
    rare: LazyBox<RareState>,
    /// `None` unless the topic's standbys are exact copies.
    copy: Option<Box<copy::LogCopy>>,
    rng: Rng,
}

/// State that most topics never use.
#[derive(Debug, Default)]
struct RareState {
    publish_rate: LazyBox<PublishRateSample>,
    saved_state: LazyBox<saved_state::SavedState>,
    /// The oldest first.
    conversions: Vec<conversion::Conversion>,
    common: Option<former_copy::CommonPart>,
}

base::untouched!(RareState);

impl TopicLog {
    /// Starts reading the topic's record.
    pub(crate) fn open(slot: OwnerId, name: TopicName, create: CreateTopic, rng: Rng, env: &mut TopicEnv<'_>) -> Self {
        let settings = env.settings.of(&name, env.core);
        let mut record = Box::new(RecordStore::new(slot, tenancy::keys::topic_key(&name)));
        let (id, request) = record.read();
        env.out.effect(api::io::BrokerEffect::Meta { id, request });
        env.limits.attach(slot, &name, env.core);
        // The log's first request waits in `ledger_fx` until the record shows that the topic exists (`settle`).
        let mut ledger_fx = Effects::new();
        let mut ledger = ManagedLedger::open(
            slot,
            tenancy::keys::managed_ledger_key(&name),
            OpenMode::CreateIfAbsent,
            env.settings.intern_options(settings.managed_options(&name, env.core)),
            env.core.bookies.clone(),
            env.now,
            &mut ledger_fx,
        );
        ledger.context_mut().set_zones(env.core.zones_of(name.namespace()));
        if env.core.is_format_20_enabled() {
            ledger.context_mut().allow_losses();
        }
        ledger.hold_trim(env.now, managed::TrimHolder::Usage, Position::EARLIEST, &mut ledger_fx); // Trim nothing until the usage mark is known.
        let mut log = Self {
            slot,
            phase: Phase::Opening(Opening::Record { create, is_partition: env.core.is_existing_partition(&name) }),
            record,
            ledger,
            ledger_fx,
            state: LogState::new(env.core.options.region),
            needs_wake: false,
            is_offload_stale: true,
            terminated: None,
            is_terminating: false,
            dedup_expiry: None,
            compaction_cursor: None,
            compacted: LazyBox::default(),
            delays: LazyBox::default(),
            is_indexing_delays: false,
            txns: LazyBox::default(),
            awaits_commits: false,
            was_truncated: false,
            kafka: kafka::KafkaReaders::default(),
            requests: StorageRequests::default(),
            requesters: LazyBox::default(),
            meters: TopicMeters::default(),
            outflow: LazyBox::default(),
            rare: LazyBox::default(),
            copy: None,
            settings,
            name,
            rng,
        };
        log.take_copy_role(env);
        group_hold::begin_if_needed(&mut log, env);
        log
    }

    pub fn slot(&self) -> OwnerId {
        self.slot
    }

    pub fn name(&self) -> &TopicName {
        &self.name
    }

    pub fn phase(&self) -> &Phase {
        &self.phase
    }

    pub(crate) fn record(&self) -> &TopicRecord {
        &self.record.value
    }

    pub fn settings(&self) -> &TopicSettings {
        &self.settings
    }

    pub fn ledger(&self) -> &ManagedLedger {
        &self.ledger
    }

    pub fn chain(&self) -> &managed::Chain {
        self.ledger.chain()
    }

    pub(crate) fn state(&self) -> &LogState {
        &self.state
    }

    pub(crate) fn terminated(&self) -> Option<Position> {
        self.terminated.as_deref().copied()
    }

    pub(crate) fn dedup_expiry(&self) -> Option<Mono> {
        self.dedup_expiry
    }

    pub fn compaction_cursor(&self) -> Option<CursorId> {
        self.compaction_cursor
    }

    pub fn compacted(&self) -> &CompactedLog {
        &self.compacted
    }

    pub(crate) fn delays(&self) -> &LazyBox<DelayIndex> {
        &self.delays
    }

    pub(crate) fn is_indexing_delays(&self) -> bool {
        self.is_indexing_delays
    }

    pub(crate) fn txns(&self) -> &LazyBox<Participant> {
        &self.txns
    }

    pub(crate) fn meters(&self) -> &TopicMeters {
        &self.meters
    }

    pub(crate) fn outflow(&self) -> &Outflow {
        &self.outflow
    }

    pub(crate) fn needs_wake(&self) -> bool {
        self.needs_wake
    }

    pub(crate) fn last_message_id(&self) -> MessageIdView {
        let (position, batch_index) = self.last_visible().unwrap_or((Position::EARLIEST, None));
        MessageIdView { position, partition: self.partition(), batch_index: batch_index.unwrap_or(-1) }
    }

    /// The last entry that may be read: no transaction is open or undecided at or before it.
    pub fn stable_position(&self) -> Position {
        self.last_before(self.txns.as_used().and_then(Participant::first_unstable))
    }

    /// The position after which a subscription to new messages starts. It gets an open transaction whole. The entries that wait for
    /// the standbys are not new: that can be all of them when the topic opens.
    pub(crate) fn latest_start(&self) -> Position {
        self.last_before(self.txns.as_used().and_then(Participant::first_uncommitted))
    }

    /// The last entry that links may send.
    pub(crate) fn sendable_end(&self) -> Position {
        match self.copy_role() {
            None => self.ended_position(),
            Some(role) if role.is_primary => self.ledger.chain().last_confirmed(),
            Some(_) => Position::EARLIEST,
        }
    }

    /// The last entry that may be merged or compared: no transaction of this region is open at or before it.
    pub(crate) fn ended_position(&self) -> Position {
        self.last_before(self.txns.as_used().and_then(Participant::first_open))
    }

    fn last_before(&self, end: Option<Position>) -> Position {
        let chain = self.ledger.chain();
        end.map_or_else(|| chain.last_confirmed(), |first| chain.previous(first))
    }

    /// Whether a restart would find the topic terminated.
    pub fn is_terminated_durably(&self) -> bool {
        self.terminated.is_some() && !self.is_terminating
    }

    pub fn is_compacted(&self) -> bool {
        self.compaction_cursor.is_some() || self.compacted.horizon().is_some()
    }

    /// Creates the index of delayed messages unless it exists. It then follows the log.
    pub(crate) fn ensure_delay_index(&mut self) {
        self.is_indexing_delays |= self.delays.as_used().is_none();
        self.delays.or_default();
    }

    pub(crate) fn set_indexing_delays(&mut self, is_indexing: bool) {
        self.is_indexing_delays = is_indexing;
    }

    /// Runs `act` on the index of delayed messages, which subscriptions share with `delayed`. Creates it if necessary.
    pub(crate) fn with_delays<R>(&mut self, act: impl FnOnce(&mut DelayIndex, &ManagedLedger) -> R) -> R {
        act(self.delays.or_default(), &self.ledger)
    }

    /// The transaction participant, which subscriptions share with `transactions`. Creates it if necessary.
    pub(crate) fn participant(&mut self) -> &mut Participant {
        self.txns.or_default()
    }

    /// See [`Participant::prepare`].
    pub(crate) fn prepare_txn(&mut self, txn: base::TxnId) {
        self.txns.or_default().prepare(txn, &self.ledger);
    }

    /// See [`Participant::redo`].
    pub(crate) fn redo(&mut self, committed: &api::txn_log::Committed, now: Now) -> bool {
        self.txns.or_default().redo(committed, &self.ledger, now)
    }

    /// See [`Participant::finish_redo`].
    pub(crate) fn finish_redo(&mut self) {
        self.txns.or_default().finish_redo(&self.ledger);
    }

    /// Writes the participant's queued records.
    pub(crate) fn write_txn_records(&mut self, now: Now) {
        let next_ctx = || self.requests.context(SubId::TOPIC);
        self.txns.or_default().write(now, &mut self.ledger, next_ctx, &mut self.ledger_fx);
    }

    pub fn meters_mut(&mut self) -> &mut TopicMeters {
        &mut self.meters
    }

    pub(crate) fn fork_rng(&self, label: &str) -> Rng {
        self.rng.fork(label)
    }

    pub(crate) fn new_hash_key(&mut self) -> [u64; 2] {
        [self.rng.next_u64(), self.rng.next_u64()]
    }

    /// Makes the topic wake its subscriptions and links when it next settles.
    pub(crate) fn request_wake(&mut self) {
        self.needs_wake = true;
    }

    pub(crate) fn take_wake_request(&mut self) -> bool {
        std::mem::take(&mut self.needs_wake)
    }

    pub(crate) fn has_effects(&self) -> bool {
        !self.ledger_fx.is_empty()
    }

    pub(crate) fn take_effects(&mut self) -> Vec<ManagedEffect> {
        self.ledger_fx.take()
    }

    pub(crate) fn on_deadline(&mut self, now: Now) {
        if self.ledger.next_deadline().is_some_and(|at| at <= now.mono) {
            self.ledger.on_deadline(now, &mut self.ledger_fx);
        }
    }

    /// Called when the policies change and when [`Self::is_compacted`] does.
    pub(crate) fn apply_retention(&mut self, env: &TopicEnv<'_>) {
        let retention = log_retention(&self.settings, self.is_compacted());
        group_hold::begin_if_needed(self, env);
        time_rule::begin_if_needed(retention, env.now, self);
        self.ledger.set_retention(env.now, retention, &mut self.ledger_fx);
        group_hold::end_unless_needed(self, env);
    }

    /// Whether the topic is a table of latest values, which is never deleted as inactive.
    pub(crate) fn keeps_latest_values(&self) -> bool {
        self.is_compacted() || self.settings.policies.storage.compaction_threshold_bytes.is_some()
    }

    /// Holds trimming back to the last checkpoint while any state is derived from the log.
    pub(crate) fn apply_checkpoint_rule(&mut self, env: &TopicEnv<'_>) {
        let derives_state = self.settings.derives_state() || self.state.has_idempotent_producers();
        let rule = if derives_state { CheckpointRule::Required } else { CheckpointRule::Unused };
        self.ledger.set_checkpoint_rule(env.now, rule, &mut self.ledger_fx);
    }

    pub(crate) fn is_dedup_enabled(&self) -> bool {
        self.settings.policies.deduplication_enabled
    }

    /// Schedules the expiry of idle names, if any name is tracked.
    pub(crate) fn schedule_dedup_expiry(&mut self, env: &TopicEnv<'_>) {
        if self.dedup_expiry.is_none() && !self.state.dedup.is_empty() {
            self.dedup_expiry = Some(env.now.mono + idle_max(env));
        }
    }

    pub(crate) fn key_error(&self, env: &TopicEnv<'_>) -> Option<BrokerError> {
        let (code, reason) = env.core.keyring.key_error(self.name.tenant(), self.ledger.missing_key())?;
        Some((code, format!("topic {} is locked: {reason}", self.name)))
    }

    pub fn expiry(&self) -> Option<Duration> {
        let minutes = self.settings.policies.storage.subscription_expiration_minutes?;
        Some(Duration::from_secs(u64::from(minutes) * 60))
    }

    pub fn is_ready(&self) -> bool {
        matches!(self.phase, Phase::Ready)
    }

    pub fn is_gone(&self) -> bool {
        matches!(self.phase, Phase::Gone { .. })
    }

    /// The partition index; −1 for a non-partitioned topic.
    pub(crate) fn partition(&self) -> i32 {
        self.name.partition().and_then(|index| i32::try_from(index).ok()).unwrap_or(-1)
    }

    pub(crate) fn last_position(&self) -> Position {
        self.state.last.map_or(Position::EARLIEST, |last| last.position)
    }

    /// The error for new messages while the metadata store rejects the topic's next ledger.
    pub(crate) fn rollover_error(&self) -> Option<String> {
        self.ledger.store().rejection().map(|reason| format!("topic {} cannot start a ledger: {reason}", self.name))
    }

    /// Passes the new set of writable bookies to the log, for its next ledger and for ensemble changes.
    pub fn handle_bookies_changed(&mut self, env: &mut TopicEnv<'_>) {
        if self.is_gone() {
            return;
        }
        self.ledger.context_mut().set_replication(self.settings.replication(env.core));
        self.ledger.context_mut().set_zones(env.core.zones_of(self.name.namespace()));
        self.ledger.set_bookies(env.now, env.core.bookies.clone(), &mut self.ledger_fx);
    }

    pub fn handle_offload(&mut self, id: RequestId, result: OffloadResult, env: &mut TopicEnv<'_>) {
        if self.awaits_save(id) {
            self.finish_save(result.is_ok(), env.now.mono);
        } else if !self.is_gone() {
            self.meters.offload_mut().record_response(env.now, id, &result);
            self.ledger.handle_offload(env.now, managed::OffloadInput::Response(id, result), &mut self.ledger_fx);
        }
    }

    /// Passes the current offload rule to the log, which must know of the open transactions by then.
    pub(crate) fn apply_offload(&mut self, env: &TopicEnv<'_>) {
        if std::mem::take(&mut self.is_offload_stale) {
            let rule = env.core.options.offload.as_ref().and_then(|_| self.offload_rule(env.core));
            // The last snapshot of a table is never acknowledged, and keeps its whole ledger.
            let is_state = tenancy::ServiceTopic::is_internal(&self.name)
                || self.name.is_group_coordinator()
                || self.name.is_txn_log();
            let is_full = env.core.usage.full_tenants.contains(self.name.tenant());
            self.ledger.context_mut().set_small_ledgers(is_state && is_full);
            self.ledger.context_mut().set_rolls_early(is_state || (rule.is_some() && env.core.offloads_early));
            self.ledger.handle_offload(env.now, managed::OffloadInput::Rule(rule), &mut self.ledger_fx);
        }
    }

    /// Adds what only the topic knows to the description of a ledger.
    pub(crate) fn describe_offload(&self, request: &mut OffloadRequest, env: &TopicEnv<'_>) {
        let (OffloadRequest::Upload(job) | OffloadRequest::Verify(job)) = request else { return };
        let first = job.description.first.unwrap_or_else(|| Position::new(job.description.ledger, 0));
        let last = Position::new(first.ledger, first.entry.0 + job.description.entries.cast_signed() - 1);
        let aborted = self.txns.aborted().runs_from(first).take_while(|run| run.start() <= last);
        let stored_entry = |entry: i64| entry.clamp(first.entry.0, last.entry.0) - first.entry.0;
        let partitions = self.name.partition().and_then(|_| env.core.directory.partitions(&self.name.partitioned()));
        job.description.topic = TopicDescription {
            name: self.name.to_string(),
            created_ms: self.record.value.created_ms,
            partitions: partitions.unwrap_or(0),
            aborted: aborted.map(|run| (stored_entry(run.first), stored_entry(run.last))).collect(),
            compacted: self.keeps_latest_values(),
        };
    }

    /// Handles the response to a metadata request of the log.
    pub fn handle_log_meta(&mut self, id: RequestId, response: MetaResponse, env: &mut TopicEnv<'_>) {
        if !self.is_gone() {
            self.ledger.handle_meta(env.now, id, response, &mut self.ledger_fx);
        }
    }

    pub fn handle_ledger_id(&mut self, id: RequestId, ledger: LedgerId, env: &mut TopicEnv<'_>) {
        if !self.is_gone() {
            self.ledger.handle_ledger_id(env.now, id, ledger, &mut self.ledger_fx);
        }
    }

    /// Creates the records of the topic and its log; for a partition, only while its partitioned topic exists.
    fn create_record(&mut self, properties: BTreeMap<String, String>, is_partition: bool, env: &mut TopicEnv<'_>) {
        let mut record = TopicRecord {
            created_ms: env.now.wall_ms,
            incarnation: self.rng.range(1, u64::MAX >> 11),
            id_claim: env.core.deleted_claims.get(&self.name).map(Box::new),
            ..TopicRecord::default()
        };
        record.set_properties(properties, self.name.namespace(), env.now.wall_ms, env.core);
        let namespace = tenancy::keys::namespace_key(self.name.namespace());
        self.record.write_at_creation(env.core.clear_topic_tombstone(&self.name));
        let mut log = self.ledger.create_txn();
        log.compare.extend(is_partition.then(|| partition_guard(&self.name, env.core)));
        log.compare.extend(non_partitioned_guard(&self.name, env.core));
        log.compare.extend(env.core.generation_guard(&self.name));
        let (id, request) = self.record.create(record, namespace, log);
        env.out.effect(api::io::BrokerEffect::Meta { id, request });
    }
}

/// The condition for creating a non-partitioned topic. A partitioned one of that name may not be in this node's view yet, and would hide it.
pub(crate) fn non_partitioned_guard(name: &TopicName, core: &context::BrokerContext) -> Option<meta_api::Compare> {
    let can_be_hidden = name.partition().is_none() && core.directory.partitions(name) != Some(0);
    can_be_hidden.then(|| meta_api::Compare::Absent { key: tenancy::keys::partitioned_key(name) })
}

/// The condition for creating a partition. Kafka's producers recreate a deleted topic at once, and with fewer partitions, so for
/// their topics it is not enough that a record of that name exists.
fn partition_guard(name: &TopicName, core: &context::BrokerContext) -> meta_api::Compare {
    let key = tenancy::keys::partitioned_key(&name.partitioned());
    match core.version_of(&key) {
        // No record has this version.
        _ if !core.is_existing_partition(name) => meta_api::Compare::Version { key, version: u64::MAX },
        Some(version) if core.directory.is_kafka_topic(name) => meta_api::Compare::Version { key, version },
        _ => meta_api::Compare::Exists { key },
    }
}

/// Lifecycle state of a topic.
#[derive(Debug)]
pub enum Phase {
    Opening(Opening),
    Ready,
    /// Closing the log after an unload or before a reopen.
    Closing,
    /// Deleting the log and then the record; the requester gets its response at the end.
    Deleting,
    /// Finished; the broker drops the topic. `code` tells waiting clients whether to retry.
    Gone {
        code: ErrorCode,
        reason: String,
    },
}

/// Name of the compaction cursor, as in Pulsar.
pub const COMPACTION_CURSOR: &str = "__compaction";

/// How long an unused producer name is remembered.
pub(crate) fn idle_max(env: &TopicEnv<'_>) -> Duration {
    Duration::from_secs(60 * u64::from(env.core.directory.defaults().deduplication_inactivity_minutes))
}
