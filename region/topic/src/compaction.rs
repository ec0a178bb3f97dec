//! Compaction and lookup by key: decides when a run starts, protects the log until it has, and answers admin requests.
//!
//! The work itself is the [`storage_index::keys::Engine`]'s, which exists only while the topic is being compacted or has had recent lookups.
//! Earlier versions compacted with the cursor `__compaction`, which acknowledged superseded messages. A topic that has this cursor
//! is compacted when it is loaded, and the cursor is deleted afterwards. So the cursor also records an admin's request until its run ends.
//!
//! **Invariants**
//! - I1  at most one run is active, and none starts during a truncation or before every node supports format 6.
//! - I2  nothing after the horizon is trimmed, and nothing at all while the first run is pending, also after a crash or a failed run.
//! - I3  while a topic has a compaction threshold, either compaction or an unlimited retention keeps the latest value of every
//!   key.
//! - I4  the old cursor is deleted only after the compacted log is committed, so readers always have one of the two.

mod arrivals;
mod cleanup;
mod host;
mod lookup;
mod readers;
mod trigger;

use crate::TopicEnv;
use crate::call::reply::{fail, reply};
use crate::compaction::cleanup::Cause;
use crate::compaction::host::TopicHost;
use crate::compaction::readers::LaggingReaders;
use crate::compaction::trigger::{Due, Trigger};
use crate::log::requests::{Completion, Ticket};
use crate::log::{COMPACTION_CURSOR, TopicLog};
use crate::settings::TopicSettings;
use crate::subscriptions::Subscriptions;
use crate::summary::Idle;
use api::admin_command::{AdminReply, FailureKind};
use api::io::AdminId;
use api::log_command::RunState;
use api::stats::CompactionStats;
use base::{Mono, Position, earliest};
use managed::{SetName, TrimHolder};
use std::time::Duration;
use storage_index::keys::{Engine, Event};
use subscription::MoveReply;
use tenancy::CleanupPolicy;

const FORMAT_CHECK: Duration = Duration::from_secs(5);

/// A topic's compaction and key index.
#[derive(Debug, Default)]
pub struct Compaction {
    state: Option<Box<State>>,
}

/// Counters since the topic was loaded, and the size of its key index's memtable and cache.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CompactionTotals {
    pub succeeded: u64,
    pub failed: u64,
    pub removed_messages: u64,
    pub index_memory_bytes: u64,
}

#[derive(Debug)]
struct State {
    engine: Option<Box<Engine>>,
    /// When the pending or active run was requested, in Unix milliseconds.
    requested_ms: Option<u64>,
    trigger: Trigger,
    readers: LaggingReaders,
    /// When to consider a run again.
    check_at: Option<Mono>,
    /// A request that an earlier owner has accepted covers the entries up to this one.
    inherited_end: Option<Position>,
    has_compacted_log: bool,
    is_truncating: bool,
    /// The request that waits for the deletion of the compacted log.
    deletion: Option<AdminId>,
    failure: Option<String>,
    stats: CompactionStats,
    totals: CompactionTotals,
}

impl Compaction {
    fn state(&mut self, now: Mono) -> &mut State {
        self.state.get_or_insert_with(|| Box::new(State::new(now)))
    }

    pub(crate) fn idle(&self, log: &TopicLog, now: base::Now) -> Idle {
        let Some(state) = &self.state else { return Idle::Forever };
        let engine = state.engine.as_ref().and_then(|engine| engine.next_deadline());
        let has_deadline = engine.is_some() || state.readers.next_deadline().is_some();
        if has_deadline || self.is_running() || state.is_truncating || state.deletion.is_some() {
            return Idle::No;
        }
        match state.check_at {
            None => Idle::Forever,
            Some(_) => state.trigger.awaited_ms(log, now).map_or(Idle::No, Idle::Until),
        }
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        let state = self.state.as_ref()?;
        let engine = state.engine.as_ref().and_then(|engine| engine.next_deadline());
        earliest(earliest(state.check_at, state.readers.next_deadline()), engine)
    }

    pub(crate) fn is_running(&self) -> bool {
        self.state.as_ref().is_some_and(|state| state.requested_ms.is_some())
    }

    pub(crate) fn status(&self) -> RunState {
        match self.state.as_deref() {
            Some(State { requested_ms: Some(_), .. }) => RunState::Running,
            Some(State { failure: Some(reason), .. }) => RunState::Failed { reason: reason.clone() },
            Some(State { has_compacted_log: true, .. }) => RunState::Done,
            Some(_) | None => RunState::NotRun,
        }
    }

    pub(crate) fn stats(&self) -> CompactionStats {
        self.state.as_ref().map(|state| state.stats.clone()).unwrap_or_default()
    }

    pub fn totals(&self) -> CompactionTotals {
        let Some(state) = &self.state else { return CompactionTotals::default() };
        let index_memory_bytes = state.engine.as_ref().map_or(0, |engine| engine.memory_bytes() as u64);
        CompactionTotals { index_memory_bytes, ..state.totals }
    }

    /// Called when the topic becomes ready, before anything can be trimmed.
    pub(crate) fn open(&mut self, log: &mut TopicLog, env: &TopicEnv<'_>) {
        if log.is_compacted() {
            let state = self.state(env.now.mono);
            state.readers = LaggingReaders::at(log.compacted().horizon());
            state.inherited_end = host::has_stored_request(log).then(|| log.last_position());
            if log.compacted().horizon().is_some() && host::has_stored_request(log) {
                // Otherwise the status would report an interrupted run as a success.
                state.check_at = Some(env.now.mono);
                state.request_run(Cause::Request, log, env);
            } else {
                state.protect(log, env);
            }
        }
    }

    /// Delays the next run if the change affects what it keeps.
    pub(crate) fn handle_settings_changed(&mut self, before: &TopicSettings, log: &TopicLog, now: Mono) {
        let rules = |settings: &TopicSettings| {
            let retention = settings.kafka_cleanup().map(|_| settings.retention());
            (settings.policies.storage.compaction_threshold_bytes, settings.kafka_cleanup(), retention)
        };
        if log.is_ready() && rules(before) != rules(log.settings()) && (self.state.is_some() || trigger::is_needed(log))
        {
            self.state(now).trigger.record_change(now);
        }
    }

    /// Called when the log has grown or the policies have changed.
    pub(crate) fn consider_compaction(&mut self, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        if self.state.is_some() || trigger::is_needed(log) {
            self.state(env.now.mono).advance(log, env);
        }
    }

    pub(crate) fn on_compaction_deadline(&mut self, log: &mut TopicLog, subs: &Subscriptions, env: &mut TopicEnv<'_>) {
        if self.next_deadline().is_some_and(|due| due <= env.now.mono) {
            let state = self.state(env.now.mono);
            if state.readers.check(log, subs, env.now.mono) && log.is_ready() {
                state.protect(log, env);
            }
            state.advance(log, env);
        }
    }

    pub(crate) fn admin_compact(&mut self, id: AdminId, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        let state = self.state(env.now.mono);
        if state.requested_ms.is_some() {
            let reason = format!("topic {} is being compacted already", log.name());
            return fail(env.out, id, FailureKind::AlreadyExists, reason); // I1
        }
        if log.compaction_cursor().is_some() || has_no_growth(log) {
            reply(env.out, id, AdminReply::Done);
        } else {
            log.create_compaction_cursor(MoveReply::Admin(id), env.now, host::REQUEST_PROPERTY); // I2
        }
        state.request_run(Cause::Request, log, env);
        state.advance(log, env);
    }

    pub(crate) fn get_key(&mut self, id: AdminId, key: Vec<u8>, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        let state = self.state(env.now.mono);
        if state.engine.is_none() && !env.core.is_format_6_enabled() {
            let reason = format!("topic {} has no key index until every node of the region is upgraded", log.name());
            return fail(env.out, id, FailureKind::Precondition, reason);
        }
        let engine = state.engine.get_or_insert_with(|| new_engine(log, env));
        lookup::start(id, &key, engine, TopicHost { log, env, trigger: &state.trigger });
        state.advance(log, env);
    }

    /// Undoes compaction, for a request to delete the subscription `__compaction`.
    pub(crate) fn delete_compaction(&mut self, id: AdminId, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        if !log.is_compacted() && !self.is_running() {
            let reason =
                format!("Subscription {COMPACTION_CURSOR} not found: topic {} was never compacted", log.name());
            return fail(env.out, id, FailureKind::NotFound, reason);
        }
        let state = self.state(env.now.mono);
        if state.is_truncating || state.is_resetting() {
            let reason =
                format!("the compacted log of topic {} is being deleted; try again when that is done", log.name());
            return fail(env.out, id, FailureKind::AlreadyExists, reason);
        }
        state.deletion = Some(id);
        if state.engine.is_some() || log.compacted().horizon().is_some() {
            state.engine(log, env).reset(None);
        } else {
            state.finish_deletion(Ok(()), log, env);
        }
        state.advance(log, env);
    }

    /// Suspends runs for a truncation, or resumes them (I1).
    pub(crate) fn set_truncating(&mut self, is_truncating: bool, now: Mono) {
        let state = self.state(now);
        state.is_truncating = is_truncating;
        state.check_at = Some(now);
    }

    /// Deletes the index, empties the compacted log and moves its horizon to `end`. True once that is durable.
    pub(crate) fn truncate(&mut self, end: Position, log: &mut TopicLog, env: &mut TopicEnv<'_>) -> bool {
        let state = self.state(env.now.mono);
        let end = end.min(log.stable_position());
        // A compacted log that remains from an earlier `cleanup.policy` is removed, so that retention applies again.
        let is_remainder = log.cleanup_policy() == Some(CleanupPolicy::Delete);
        let horizon = log.compacted().horizon().filter(|_| !is_remainder).map(|horizon| horizon.max(end));
        let is_done = match log.compacted().summary() {
            Some(summary) => !is_remainder && summary.entries == 0 && summary.horizon >= end,
            None => log.ledger().store().attached(SetName::Keys).is_none(),
        };
        if !is_done {
            state.engine(log, env).reset(horizon);
            state.advance(log, env);
        } else if horizon.is_some() {
            state.readers = LaggingReaders::at(log.compacted().horizon());
            state.protect(log, env);
        }
        is_done
    }

    pub(crate) fn complete(&mut self, done: Completion, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        let Some(state) = &mut self.state else { return };
        let Some(engine) = &mut state.engine else { return };
        let ticket = match done.ticket() {
            Ticket::Read(read) => storage_index::keys::Ticket::Read(read),
            Ticket::Context(ctx) => storage_index::keys::Ticket::Context(ctx),
        };
        if let Some(completion) = host::for_engine(done).filter(|_| engine.owns(ticket)) {
            engine.complete(ticket, completion);
            state.advance(log, env);
        }
    }

    /// The topic is gone: fails the requests that wait.
    pub(crate) fn end(&mut self, reason: &str, env: &mut TopicEnv<'_>) {
        let Some(state) = self.state.take() else { return };
        let lookups = state.engine.iter().flat_map(|engine| engine.lookups()).map(AdminId);
        lookups.chain(state.deletion).for_each(|id| fail(env.out, id, FailureKind::Unavailable, reason));
    }
}

impl State {
    fn new(now: Mono) -> Self {
        Self {
            engine: None,
            requested_ms: None,
            trigger: Trigger::new(now),
            readers: LaggingReaders::at(None),
            check_at: None,
            inherited_end: None,
            has_compacted_log: false,
            is_truncating: false,
            deletion: None,
            failure: None,
            stats: CompactionStats::default(),
            totals: CompactionTotals::default(),
        }
    }

    fn engine(&mut self, log: &mut TopicLog, env: &TopicEnv<'_>) -> &mut Engine {
        self.engine.get_or_insert_with(|| new_engine(log, env))
    }

    fn is_resetting(&self) -> bool {
        self.engine.as_ref().is_some_and(|engine| engine.is_resetting())
    }

    /// Sets what the log keeps for compaction (I2, I3), and deletes the old cursor once it is superseded (I4).
    fn protect(&mut self, log: &mut TopicLog, env: &TopicEnv<'_>) {
        let horizon = log.compacted().horizon();
        self.has_compacted_log = horizon.is_some();
        let is_run_due = self.requested_ms.is_some() || log.lacks_first_compaction();
        let before_first_run = if is_run_due { Position::EARLIEST } else { Position::LATEST };
        let hold = horizon.map_or(before_first_run, |horizon| horizon.min(self.readers.hold()));
        // Each call may trim, so what keeps more comes first.
        if horizon.is_none() {
            log.apply_retention(env);
        }
        log.hold_trim(env.now, TrimHolder::Compaction, hold);
        if horizon.is_some() {
            log.apply_retention(env);
            if self.requested_ms.is_none() {
                log.delete_compaction_cursor(MoveReply::Ignore, env);
            }
        }
    }

    fn request_run(&mut self, cause: Cause, log: &mut TopicLog, env: &TopicEnv<'_>) {
        self.requested_ms = Some(env.now.wall_ms);
        self.trigger.cause = cause;
        self.failure = None;
        self.protect(log, env);
    }

    fn advance(&mut self, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        self.check_at = None;
        if !log.is_ready() {
            return;
        }
        self.trigger.observe(log, env.now);
        self.consider_run(log, env);
        let Some(engine) = &mut self.engine else { return };
        let events = engine.poll(&mut TopicHost { log, env, trigger: &self.trigger });
        if engine.is_idle(env.now.mono) {
            self.engine = None;
            env.limits.key_indexes.remove(log.slot());
        }
        for event in events {
            match event {
                Event::Lookup { id, result } => lookup::respond(AdminId(id), result, log, env),
                Event::Compacted(result) => self.finish_run(result, log, env),
                Event::Reset(result) => self.finish_deletion(result, log, env),
            }
        }
    }

    /// I1
    fn consider_run(&mut self, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        if self.is_truncating
            || self.is_resetting()
            || self.engine.as_ref().is_some_and(|engine| engine.is_compacting())
        {
            return;
        }
        if let Some(until) = log.compaction_delayed_until(env.now.mono) {
            self.check_at = Some(until);
            return;
        }
        if self.requested_ms.is_none() {
            let cause = match self.trigger.due(log, env.now) {
                Due::Run(cause) => cause,
                Due::RemoveCompactedLog => return self.engine(log, env).reset(None),
                Due::Later(at) => {
                    self.check_at = at;
                    return;
                }
            };
            // A pending run would block truncation for the whole upgrade.
            if !env.core.is_format_6_enabled() {
                self.check_at = Some(env.now.mono + FORMAT_CHECK);
                return;
            }
            self.request_run(cause, log, env);
        }
        // The standbys' confirmation wakes the topic.
        if self.inherited_end.is_some_and(|last| log.withholds(last)) {
            return;
        }
        // With Kafka's configs, a run also removes what has expired.
        if has_no_growth(log) && log.settings().kafka_cleanup().is_none() {
            self.finish_run(Ok(0), log, env);
        } else if env.core.is_format_6_enabled() {
            self.engine(log, env).compact();
        } else {
            self.check_at = Some(env.now.mono + FORMAT_CHECK);
        }
    }

    fn finish_run(
        &mut self,
        result: Result<u64, storage_index::keys::Error>,
        log: &mut TopicLog,
        env: &mut TopicEnv<'_>,
    ) {
        let now_ms = env.now.wall_ms;
        let since_ms = self.requested_ms.take();
        self.trigger.record_run(env.now.mono, result.is_ok());
        match result {
            Ok(removed) => {
                self.stats.last_compaction_removed_event_count = removed;
                self.stats.last_compaction_succeed_timestamp = now_ms;
                self.stats.last_compaction_duration_time_in_mills = now_ms.saturating_sub(since_ms.unwrap_or(now_ms));
                self.totals.succeeded += 1;
                self.totals.removed_messages += removed;
            }
            Err(error) => {
                self.failure = Some(format!("topic {} cannot be compacted: {error}", log.name()));
                self.stats.last_compaction_failed_timestamp = now_ms;
                self.totals.failed += 1;
            }
        }
        self.check_at = Some(env.now.mono);
        env.limits.key_indexes.end_run(log.slot());
        self.readers.handle_run_ended(env.now.mono);
        self.protect(log, env);
    }

    /// The engine's reset has ended, for a deletion, a truncation or a change of `cleanup.policy`.
    fn finish_deletion(
        &mut self,
        result: Result<(), storage_index::keys::Error>,
        log: &mut TopicLog,
        env: &mut TopicEnv<'_>,
    ) {
        if result.is_err() {
            self.trigger.record_run(env.now.mono, false);
        }
        if result.is_ok() && log.compacted().horizon().is_none() {
            log.forget_inherited_horizon(env.now);
        }
        if let Some(id) = self.deletion.take() {
            self.requested_ms = None;
            self.failure = None;
            self.stats = CompactionStats::default();
            env.limits.key_indexes.end_run(log.slot());
            match result {
                Ok(()) if log.compaction_cursor().is_some() => log.delete_compaction_cursor(MoveReply::Admin(id), env),
                Ok(()) => reply(env.out, id, AdminReply::Done),
                Err(error) => {
                    let reason = format!("the compacted log of topic {} cannot be deleted: {error}", log.name());
                    fail(env.out, id, FailureKind::Unavailable, reason);
                }
            }
        }
        self.check_at = Some(env.now.mono);
        self.readers = LaggingReaders::at(log.compacted().horizon());
        self.protect(log, env);
    }
}

fn has_no_growth(log: &TopicLog) -> bool {
    log.compacted().horizon().is_some_and(|horizon| horizon >= log.stable_position())
}

fn new_engine(log: &mut TopicLog, env: &TopicEnv<'_>) -> Box<Engine> {
    let hash_key = log.new_hash_key();
    let mut engine = Box::new(Engine::new(log.ledger(), hash_key));
    if let Some(rows) = env.core.options.sim_overrides.and_then(|overrides| overrides.index_records) {
        engine.limit_rows(rows);
    }
    engine
}
