//! Opening a topic: record, log, replay.
//!
//! **States**  Record (read the metadata record, or create it together with the log's) → Log (the managed ledger recovers, unless
//! it is new) → Replay (rebuild the state derived from the log) → Subscriptions (one per cursor, in several steps if there are
//! thousands) → Ready.
//!
//! **Invariants**
//! - I1  the replay starts right after the checkpoint, or at the first entry, and ends at the last entry confirmed when the log
//!   opened; nothing is added meanwhile. If only deduplication needs it and there is no checkpoint, only the tail is replayed.

use crate::call::TopicCall;
use crate::checkpoint::Checkpointing;
use crate::links::Links;
use crate::log_state::{LogState, Track};
use crate::meters::TopicMeters;
use crate::producers::Producers;
use crate::publish::PublishQueue;
use crate::record::{RecordEvent, RecordStore, TopicRecord};
use crate::takeover::ConnSet;
use crate::{Phase, Subscriptions, Topic, TopicEnv, WAITERS_MAX, compaction};
use api::client::Durability;
use api::event::ErrorCode;
use base::{Effects, Mono, OwnerId, Position, RequestId, Rng, SubscriptionName, TopicName};
use context::outbox::TopicEvent;
use context::work::{STEP_UNITS_MAX, SUBSCRIPTIONS_PER_STEP};
use entry::EntryView;
use managed::{Checkpoint, Cursor, CursorId, Entry, ManagedLedger, OpenMode, Read, ReadError, ReadId};
use meta_api::MetaResponse;
use subscription::env::SubId;
use subscription::{Subscription, SubscriptionOptions};
use wire::stored::StoredHead;

/// Limits of one read during replay.
const REPLAY_ENTRIES: u32 = 1_000;
const REPLAY_BYTES: u64 = 4 << 20;

/// Limits of the tail replayed without a checkpoint. A topic that has had deduplication on for longer has a checkpoint.
const UNSAVED_ENTRIES_MAX: u64 = 200_000;
const UNSAVED_BYTES_MAX: u64 = 1 << 30;

/// The current step of opening.
#[derive(Debug)]
pub enum Opening {
    Record { create: CreateTopic },
    Log,
    Replay(Replay),
    Subscriptions(Box<SubscriptionLoad>),
}

/// The subscriptions built from the log's cursors so far. Kept separate until the topic is ready, so that no request finds them.
#[derive(Debug)]
pub struct SubscriptionLoad {
    subs: Subscriptions,
    remaining: std::vec::IntoIter<CursorId>,
    /// The options at the start of loading; policies may change before it ends.
    options: SubscriptionOptions,
    pub(super) due: Mono,
}

/// What to do when the record does not exist.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CreateTopic {
    Never,
    IfAbsent { properties: std::collections::BTreeMap<String, String> },
}

/// The part of the log still to be observed.
#[derive(Debug)]
pub struct Replay {
    next: Position,
    until: Position,
    reading: Option<ReadId>,
    mode: ReplayMode,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ReplayMode {
    /// Replay every entry.
    All,
    /// Only the message index is derived, so the last entry is enough.
    LastOnly,
}

impl Topic {
    /// Starts opening a topic.
    pub fn open(slot: OwnerId, name: TopicName, create: CreateTopic, rng: Rng, env: &mut TopicEnv<'_>) -> Self {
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
        ledger.set_zones(env.core.zones_of(name.namespace()));
        ledger.keep_after(env.now, Position::EARLIEST, &mut ledger_fx); // Trim nothing until the usage mark is known.
        Self {
            slot,
            phase: Phase::Opening(Opening::Record { create }),
            record,
            ledger,
            ledger_fx,
            log: LogState::new(env.core.options.region),
            log_grew: false,
            terminated: None,
            producers: Producers::default(),
            takeovers: Default::default(),
            awaiting_epoch: Default::default(),
            publishing: PublishQueue::default(),
            checkpointing: Checkpointing::default(),
            dedup_expiry: None,
            compaction: Default::default(),
            subs: Subscriptions::default(),
            searches: Default::default(),
            links: Links::default(),
            replicated: Default::default(),
            requests: Default::default(),
            waiters: Vec::new(),
            drain_until: None,
            backlog: Default::default(),
            admin: Default::default(),
            stats_requests: Default::default(),
            meters: TopicMeters::default(),
            account: Default::default(),
            outflow: Default::default(),
            publish_rate: Default::default(),
            settings,
            name,
            rng,
            has_spare_capacity: false,
        }
    }

    /// Handles a request now, or queues it until the topic is ready.
    pub fn handle_call(&mut self, call: TopicCall, env: &mut TopicEnv<'_>) {
        self.account.is_sweep_load = false;
        match &self.phase {
            Phase::Ready if !self.publishing.is_closing() => self.serve(call, env),
            Phase::Opening(_) if self.waiters.len() < WAITERS_MAX => self.waiters.push(call),
            Phase::Opening(_) => {
                let reason = format!("{WAITERS_MAX} requests already wait for topic {} to open; try again", self.name);
                call.reject(ErrorCode::TooMany, &reason, env.out);
            }
            Phase::Ready | Phase::Closing | Phase::Deleting => {
                let reason = format!("topic {} is closing; look it up again", self.name);
                call.reject(ErrorCode::NotReady, &reason, env.out);
            }
            Phase::Gone { code, reason } => {
                let (code, reason) = (*code, reason.clone());
                call.reject(code, &reason, env.out);
            }
        }
    }

    fn serve(&mut self, call: TopicCall, env: &mut TopicEnv<'_>) {
        match call {
            TopicCall::Produce(spec) => self.handle_produce(*spec, &ConnSet::new(), env),
            TopicCall::Subscribe(spec) => self.admit_consumer(spec, env),
            TopicCall::AckFor { conn, request_id, subscription, ids } => {
                self.handle_ack_for((conn, request_id), &subscription, &ids, env);
            }
            TopicCall::LastMessage { key, request_id, subscription } => {
                self.send_last_message(key, request_id, &subscription, env);
            }
            TopicCall::Admin { id, op } => self.handle_admin(id, op, env),
            TopicCall::LinkOpen { from, link, origin } => self.handle_link_open(from, link, origin, env),
        }
    }

    /// Handles a metadata response for the topic's own record.
    pub fn handle_record(&mut self, id: RequestId, response: MetaResponse, env: &mut TopicEnv<'_>) {
        let Some((event, next)) = self.record.handle_response(id, response) else { return };
        if let Some((id, request)) = next {
            env.out.effect(api::io::BrokerEffect::Meta { id, request });
        }
        match event {
            RecordEvent::Loaded => self.open_log(),
            RecordEvent::Created { log_version } => {
                self.open_log();
                self.ledger_fx = Effects::new(); // A new log does not need to read its record.
                self.ledger.open_created(env.now, log_version, &mut self.ledger_fx);
            }
            RecordEvent::LogExists => {
                let (id, request) = self.record.create_alone(tenancy::keys::namespace_key(self.name.namespace()));
                env.out.effect(api::io::BrokerEffect::Meta { id, request });
            }
            RecordEvent::Stored { change } => self.handle_record_stored(change, env),
            RecordEvent::Deleted => self.handle_record_deleted(env),
            RecordEvent::Lost { reason } => self.handle_record_lost(reason, env),
            RecordEvent::Rejected { reason } => {
                self.end(ErrorCode::NotAllowed, format!("topic {} cannot be created: {reason}", self.name), env)
            }
            RecordEvent::Retry { reason } => self.abort(reason, env),
        }
    }

    fn handle_record_lost(&mut self, reason: String, env: &mut TopicEnv<'_>) {
        let Phase::Opening(Opening::Record { create }) = &mut self.phase else {
            return self.abort(reason, env);
        };
        match std::mem::replace(create, CreateTopic::Never) {
            CreateTopic::IfAbsent { properties } => {
                let record = TopicRecord {
                    created_ms: env.now.wall_ms,
                    incarnation: self.rng.range(1, u64::MAX >> 11),
                    properties,
                    id_claim: env.core.deleted_claims.get(&self.name).map(Box::new),
                    ..TopicRecord::default()
                };
                let namespace = tenancy::keys::namespace_key(self.name.namespace());
                self.record.write_at_creation(env.core.clear_topic_tombstone(&self.name));
                let (id, request) = self.record.create(record, namespace, self.ledger.create_txn());
                env.out.effect(api::io::BrokerEffect::Meta { id, request });
            }
            CreateTopic::Never => {
                let reason = format!("topic {} cannot be opened: {reason}", self.name);
                self.end(ErrorCode::TopicNotFound, reason, env);
            }
        }
    }

    fn open_log(&mut self) {
        self.phase = Phase::Opening(Opening::Log);
        self.terminated = self.record.value.terminated;
        self.producers = Producers::with_epoch(self.record.value.epoch);
    }

    /// The log is open: restore the checkpoint, then replay what came after it.
    pub(crate) fn handle_log_opened(&mut self, checkpoint: Option<Checkpoint>, env: &mut TopicEnv<'_>) {
        if self.end_without_key(env) {
            return;
        }
        let had_checkpoint = checkpoint.is_some();
        if let Some(checkpoint) = checkpoint {
            match LogState::restore(env.core.options.region, checkpoint.position, &checkpoint.bytes) {
                Some(state) => self.log = state,
                None => {
                    let reason = format!("the checkpoint of topic {} at {} is damaged", self.name, checkpoint.position);
                    return self.end(ErrorCode::Storage, reason, env);
                }
            }
        }
        let until = self.ledger.last_confirmed();
        let all = had_checkpoint || self.settings.derives_state();
        let mode = if all { ReplayMode::All } else { ReplayMode::LastOnly };
        let next = match mode {
            ReplayMode::All if had_checkpoint || !self.settings.remote_regions.is_empty() => {
                self.ledger.next_position(self.log.observed()) // I1
            }
            ReplayMode::All => self.replay_start_without_checkpoint(),
            ReplayMode::LastOnly => until,
        };
        // The checkpoint may cover everything, but it never describes the last entry.
        let (next, mode) = if next > until { (until, ReplayMode::LastOnly) } else { (next, mode) };
        let replay = Replay { next, until, reading: None, mode };
        self.phase = Phase::Opening(Opening::Replay(replay));
        self.continue_replay(env);
    }

    /// Where the replay starts in a log without a checkpoint.
    fn replay_start_without_checkpoint(&self) -> Position {
        let (entries, first) = (self.ledger.total_entries(), self.ledger.next_position(self.log.observed()));
        let by_bytes = UNSAVED_BYTES_MAX / (self.ledger.total_bytes() / entries.max(1)).max(1);
        let skipped = entries.saturating_sub(UNSAVED_ENTRIES_MAX.min(by_bytes.max(1)));
        self.ledger.position_at(first, skipped).unwrap_or(first)
    }

    /// Reads until the end, a pending read or a failure.
    fn continue_replay(&mut self, env: &mut TopicEnv<'_>) {
        loop {
            let Phase::Opening(Opening::Replay(replay)) = &mut self.phase else { return };
            if replay.next > replay.until || replay.until.entry == base::EntryId::NONE {
                return self.begin_subscription_load(env);
            }
            match self.ledger.read(env.now, replay.next, REPLAY_ENTRIES, REPLAY_BYTES, &mut self.ledger_fx) {
                Read::Ready(entries) => {
                    if !self.observe_replayed(entries, env) {
                        return;
                    }
                }
                Read::Pending(id) => {
                    replay.reading = Some(id);
                    return;
                }
                // The last confirmed entry may be trimmed: then there is nothing left to observe.
                Read::AtTail => return self.begin_subscription_load(env),
                Read::Busy => return self.abort("the log is not readable after opening".to_owned(), env),
            }
        }
    }

    /// Handles a completed read; false if the replay did not start it.
    pub(crate) fn handle_replay_read(
        &mut self,
        id: ReadId,
        result: &mut Option<Result<Vec<Entry>, ReadError>>,
        env: &mut TopicEnv<'_>,
    ) -> bool {
        let Phase::Opening(Opening::Replay(replay)) = &mut self.phase else { return false };
        if replay.reading != Some(id) {
            return false;
        }
        replay.reading = None;
        let replayed = match result.take() {
            Some(Ok(entries)) => self.observe_replayed(entries, env),
            Some(Err(error)) => {
                self.abort(format!("the log cannot be replayed: {error}"), env);
                false
            }
            None => false,
        };
        if replayed {
            self.continue_replay(env);
        }
        true
    }

    fn observe_replayed(&mut self, entries: Vec<Entry>, env: &mut TopicEnv<'_>) -> bool {
        for entry in entries {
            let Phase::Opening(Opening::Replay(replay)) = &mut self.phase else { return false };
            if entry.position > replay.until {
                break;
            }
            let mode = replay.mode;
            replay.next = entry.position.next();
            let (head, hints) = match (StoredHead::decode(&entry.data.head), EntryView::of(&entry.data)) {
                (Ok(head), Ok(hints)) => (head, hints),
                (Err(error), _) => {
                    let reason = format!("entry {} has no readable head: {error}", entry.position);
                    self.end(ErrorCode::Storage, reason, env);
                    return false;
                }
                (_, Err(error)) => {
                    let reason = format!("entry {} has no readable metadata: {error}", entry.position);
                    self.end(ErrorCode::Storage, reason, env);
                    return false;
                }
            };
            match mode {
                ReplayMode::All => {
                    let track =
                        if self.settings.policies.deduplication_enabled { Track::Producers } else { Track::Nothing };
                    self.log.observe(&entry, &head, &hints, track);
                }
                ReplayMode::LastOnly => self.log.skip_to(&entry, &head, &hints),
            }
        }
        true
    }

    fn begin_subscription_load(&mut self, env: &mut TopicEnv<'_>) {
        let remaining = self.ledger.cursors().map(|(id, _)| id).collect::<Vec<_>>().into_iter();
        let options = self.settings.subscription_options();
        self.load_subscriptions(
            SubscriptionLoad { subs: Subscriptions::default(), remaining, options, due: env.now.mono },
            env,
        );
    }

    pub(super) fn continue_subscription_load(&mut self, env: &mut TopicEnv<'_>) {
        match std::mem::replace(&mut self.phase, Phase::Opening(Opening::Log)) {
            Phase::Opening(Opening::Subscriptions(load)) => self.load_subscriptions(*load, env),
            other => self.phase = other,
        }
    }

    fn load_subscriptions(&mut self, mut load: SubscriptionLoad, env: &mut TopicEnv<'_>) {
        for cursor in load.remaining.by_ref().take(SUBSCRIPTIONS_PER_STEP) {
            let name = self.ledger.cursor(cursor).map(Cursor::name).filter(|name| !is_internal_cursor(name));
            if let Some(name) = name.and_then(|name| SubscriptionName::parse(name).ok()) {
                let id = load.subs.fresh_id();
                load.subs.insert(self.make_subscription(id, name, cursor, Durability::Durable));
            }
        }
        if load.remaining.as_slice().is_empty() {
            self.become_ready(load, env);
        } else {
            env.out.work.add(STEP_UNITS_MAX);
            self.phase =
                Phase::Opening(Opening::Subscriptions(Box::new(SubscriptionLoad { due: env.now.mono, ..load })));
        }
    }

    fn become_ready(&mut self, load: SubscriptionLoad, env: &mut TopicEnv<'_>) {
        self.phase = Phase::Ready;
        self.log.next_index = self.ledger.resume_index(self.log.next_index);
        self.open_account(env);
        self.publishing = PublishQueue::after(self.log.next_index, self.log.last);
        self.subs = load.subs;
        let internal = self.ledger.cursors().filter(|(_, cursor)| is_internal_cursor(cursor.name()));
        let cursors: Vec<(CursorId, String)> = internal.map(|(id, cursor)| (id, cursor.name().to_owned())).collect();
        for (cursor, name) in cursors {
            if let Some(region) = name.strip_prefix(crate::links::CURSOR_PREFIX) {
                self.links.recovered(region, cursor);
            } else {
                self.adopt_compaction(cursor, env);
            }
        }
        if load.options != self.settings.subscription_options() {
            self.apply_subscription_options(env);
        }
        self.apply_durability(env);
        self.init_dedup(env);
        self.refresh_all_replicated(env);
        self.reconcile_links(env);
        self.consider_compaction(env);
        for call in std::mem::take(&mut self.waiters) {
            // Not `serve`: an earlier call may be an unload, after which the others must repeat the lookup.
            self.handle_call(call, env);
        }
        env.out.notify(TopicEvent::TopicChanged { slot: self.slot });
    }

    pub(crate) fn make_subscription(
        &self,
        id: SubId,
        name: SubscriptionName,
        cursor: CursorId,
        durability: Durability,
    ) -> Subscription {
        let mut sub = Subscription::new(id, name, cursor, durability, self.settings.subscription_options());
        if self.is_terminated_durably() {
            sub.mark_terminated();
        }
        sub
    }
}

/// Whether the cursor belongs to a replication link or to compaction.
fn is_internal_cursor(name: &str) -> bool {
    name.starts_with(crate::links::CURSOR_PREFIX) || name == compaction::COMPACTION_CURSOR
}
