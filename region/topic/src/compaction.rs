//! Topic compaction: hides superseded values of each key from consumers with `readCompacted`.
//!
//! Nothing is rewritten: a dedicated durable cursor acknowledges the superseded messages. Consumers with `readCompacted` get the
//! remaining ones, all others get everything. Like any cursor, it retains the log from the oldest live value on and survives a
//! restart. Deleting the subscription `__compaction` undoes compaction, as in Pulsar.
//!
//! **States**  of a run: Create (first run only) → Read ⇄ Pause ⇄ Hide → Save → done.
//!
//! **Invariants**
//! - I1  at most one run is active.
//! - I2  a run covers the entries confirmed at its start, in reads of [`READ_ENTRIES`] and about [`READ_BYTES`], under the node's
//!   rate limit for digests: publishers and consumers have priority.
//! - I3  while a topic has a compaction threshold, either the cursor or an unlimited retention keeps the latest value of every
//!   key.

mod key_index;

use crate::TopicEnv;
use crate::call::reply::{fail, reply};
use crate::compaction::key_index::KeyIndex;
use crate::log::completion::Completion;
use crate::log::{COMPACTION_CURSOR, TopicLog};
use crate::subscriptions::Subscriptions;
use api::admin_command::{AdminReply, CompactionStatus, FailureKind, MessageIdView};
use api::client::ConsumerKey;
use api::event::ClientEvent;
use api::io::AdminId;
use api::stats::CompactionStats;
use base::lazy_box::LazyBox;
use base::{EntryId, LedgerId, Mono, Position, SubscriptionName, untouched};
use managed::{CursorError, CursorId, Entry, Read, ReadError, ReadId};
use std::collections::BTreeMap;
use std::time::Duration;
use subscription::MoveReply;
use subscription::env::SubId;

/// Cursor properties: the end of the last run, and the last message that it kept.
const UNTIL: &str = "compacted-until";
const LAST: &str = "last-message";

const READ_ENTRIES: u32 = 1_000;
const READ_BYTES: u64 = 1 << 20;
/// A step ends early at this `KeyIndex::cost`: compressed batches can be a thousand times their stored size.
const STEP_COST_MAX: usize = 4 << 20;
/// Entries hidden per cursor record.
const HIDE_ENTRIES: usize = 1_000;
const BUSY_RETRY: Duration = Duration::from_millis(100);

/// The result of the last run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CompactionResult {
    until: Position,
    /// The last kept message; `None` if the run hid everything.
    last: Option<(Position, i32)>,
}

/// The operation that a run waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    Create(u64),
    Read(ReadId),
    Hide(u64),
    Save(u64, CompactionResult),
    Pause(Mono),
}

#[derive(Debug)]
struct CompactionRun {
    since_ms: u64,
    next: Position,
    until: Position,
    index: KeyIndex,
    step: Step,
}

/// Runs the compaction of a topic. Its cursor is [`TopicLog::compaction_cursor`].
#[derive(Debug, Default)]
pub struct Compaction {
    state: LazyBox<CompactionState>,
}

/// The active run and the outcome of the last one.
#[derive(Debug, Default)]
struct CompactionState {
    run: Option<Box<CompactionRun>>,
    outcome: Option<CompactionResult>,
    failure: Option<String>,
    /// End position of the last threshold-triggered run, whether or not it succeeded.
    tried: Option<Position>,
    stats: CompactionStats,
}

untouched!(CompactionState);

impl Compaction {
    pub fn next_deadline(&self) -> Option<Mono> {
        match self.state.run.as_ref()?.step {
            Step::Pause(until) => Some(until),
            Step::Create(_) | Step::Read(_) | Step::Hide(_) | Step::Save(..) => None,
        }
    }

    pub(crate) fn status(&self) -> CompactionStatus {
        match (&self.state.run, &self.state.failure, self.state.outcome) {
            (Some(_), _, _) => CompactionStatus::Running,
            (None, Some(reason), _) => CompactionStatus::Failed { reason: reason.clone() },
            (None, None, Some(_)) => CompactionStatus::Done,
            (None, None, None) => CompactionStatus::NotRun,
        }
    }

    pub(crate) fn stats(&self) -> CompactionStats {
        self.state.stats.clone()
    }

    /// Restores the state from the compaction cursor found in the log.
    pub(crate) fn adopt_compaction(&mut self, cursor: CursorId, log: &mut TopicLog, env: &TopicEnv<'_>) {
        log.compaction_cursor = Some(cursor);
        self.state.outcome = log.ledger.cursor(cursor).and_then(|cursor| CompactionResult::of(cursor.properties()));
        log.apply_retention(env);
    }

    pub(crate) fn get_key(&mut self, id: AdminId, _key: Vec<u8>, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        fail(env.out, id, FailureKind::NotAllowed, format!("topic {} has no key index", log.name));
    }

    /// Handles a completion if it is this component's, and then takes it.
    pub(crate) fn complete(&mut self, _done: &mut Option<Completion>, _log: &mut TopicLog, _env: &mut TopicEnv<'_>) {}

    /// The topic is gone: fails the requests that wait.
    pub(crate) fn end(&mut self, _reason: &str, _env: &mut TopicEnv<'_>) {}

    pub(crate) fn admin_compact(&mut self, id: AdminId, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        if self.state.run.is_some() {
            let reason = format!("topic {} is being compacted already", log.name);
            return fail(env.out, id, FailureKind::AlreadyExists, reason); // I1
        }
        self.begin_compaction(log, env);
        reply(env.out, id, AdminReply::Done);
    }

    /// Starts a run if the log has grown by the policy's compaction threshold.
    pub(crate) fn consider_compaction(&mut self, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        let Some(threshold) = log.settings.policies.storage.compaction_threshold_bytes else { return };
        let done = self.state.outcome.map(|outcome| outcome.until).max(self.state.tried);
        let bytes = log.ledger.chain().bytes_after(done.unwrap_or(Position::EARLIEST));
        if self.state.run.is_none() && bytes >= threshold {
            self.state.tried = Some(log.ledger.chain().last_confirmed());
            self.begin_compaction(log, env);
        }
    }

    fn begin_compaction(&mut self, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        let first = log.ledger.chain().previous(log.ledger.chain().first());
        let step = match log.compaction_cursor {
            Some(_) => Step::Pause(env.now.mono),
            None => {
                let ctx = log.requests.context(SubId(0));
                let properties = BTreeMap::new();
                let cursor =
                    log.ledger.create_cursor(env.now, COMPACTION_CURSOR, first, properties, ctx, &mut log.ledger_fx);
                log.compaction_cursor = Some(cursor);
                Step::Create(ctx)
            }
        };
        let mark_delete = log.compaction_cursor.and_then(|id| log.ledger.cursor(id)).map(managed::Cursor::mark_delete);
        let next = log.ledger.chain().next(mark_delete.unwrap_or(first));
        let until = log.ledger.chain().last_confirmed();
        let run = CompactionRun { since_ms: env.now.wall_ms, next, until, index: KeyIndex::default(), step };
        self.state.failure = None;
        self.state.run = Some(Box::new(run));
    }

    pub(crate) fn on_compaction_deadline(&mut self, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        if self.next_deadline().is_some_and(|due| due <= env.now.mono) {
            self.advance_compaction(log, env);
        }
    }

    fn advance_compaction(&mut self, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        let (Some(cursor), Some(run)) = (log.compaction_cursor, &mut self.state.run) else { return };
        let is_read = run.next > run.until || run.until.entry == EntryId::NONE;
        if run.index.pending_hidden() >= HIDE_ENTRIES || (is_read && run.index.pending_hidden() > 0) {
            let holes_max = log.ledger.options().cursor_ranges_max;
            if log
                .ledger
                .cursor(cursor)
                .is_some_and(|cursor| cursor.holes() >= holes_max && run.next > cursor.last_acked())
            {
                let reason =
                    format!("its newest values are spread over more than {holes_max} ranges: use more partitions");
                return self.fail_compaction(reason, log, env);
            }
            let ctx = log.requests.context(SubId(0));
            run.step = Step::Hide(ctx);
            let hidden = run.index.take_hidden(HIDE_ENTRIES);
            return log.ledger.ack_each(env.now, cursor, &hidden, ctx, &mut log.ledger_fx);
        }
        if is_read {
            let ctx = log.requests.context(SubId(0));
            let last = run.index.last().map(|last| (last.position, last.index));
            let outcome = CompactionResult { until: run.until, last };
            run.step = Step::Save(ctx, outcome);
            let properties = outcome.properties();
            return log.ledger.set_cursor_properties(env.now, cursor, properties, ctx, &mut log.ledger_fx);
        }
        let wait_ms = env.limits.reserve_digest(env.now.mono, READ_BYTES); // I2
        if wait_ms > 0 {
            run.step = Step::Pause(env.now.mono + Duration::from_millis(wait_ms));
            return;
        }
        if let Some(end) = log.ledger.cursor(cursor).and_then(|cursor| cursor.acked_through(run.next)) {
            run.next = end.next();
        }
        match log.ledger.read(env.now, run.next, READ_ENTRIES, READ_BYTES, &mut log.ledger_fx) {
            Read::Ready(entries) => self.scan_entries(&entries, log, env),
            Read::Pending(read) => run.step = Step::Read(read),
            Read::AtTail => self.scan_entries(&[], log, env),
            Read::Busy => run.step = Step::Pause(env.now.mono + BUSY_RETRY),
        }
    }

    /// Handles a completed read; false if compaction did not start it.
    pub(crate) fn handle_compaction_read(
        &mut self,
        read: ReadId,
        result: &mut Option<Result<Vec<Entry>, ReadError>>,
        log: &TopicLog,
        env: &mut TopicEnv<'_>,
    ) -> bool {
        if self.state.run.as_ref().is_none_or(|run| run.step != Step::Read(read)) {
            return false;
        }
        match result.take() {
            Some(Ok(entries)) => self.scan_entries(&entries, log, env),
            Some(Err(error)) => self.fail_compaction(error.to_string(), log, env),
            None => (),
        }
        true
    }

    /// Indexes the entries of one read, then yields.
    fn scan_entries(&mut self, entries: &[Entry], log: &TopicLog, env: &mut TopicEnv<'_>) {
        let hidden = log.compaction_cursor.and_then(|id| log.ledger.cursor(id));
        let Some(run) = &mut self.state.run else { return };
        let mut outcome = Ok(());
        run.index.cost = 0;
        run.next = entries.last().map_or(run.until, |last| last.position).next();
        for entry in entries.iter().filter(|entry| entry.position <= run.until) {
            if run.index.cost >= STEP_COST_MAX {
                run.next = entry.position;
                break;
            }
            if outcome.is_ok() && hidden.is_some_and(|hidden| !hidden.is_acked(entry.position)) {
                let remaining = hidden.and_then(|hidden| hidden.batch_ack(entry.position));
                // An empty body counts as opaque, so an entry that cannot be converted stays visible.
                let body = entry::try_to_pulsar(&entry.data).unwrap_or_default();
                outcome = run.index.add_entry(entry.position, &body, remaining);
            }
        }
        run.step = Step::Pause(env.now.mono);
        if let Err(error) = outcome {
            self.fail_compaction(error.to_string(), log, env);
        }
    }

    /// Handles a completed cursor operation; false if compaction did not start it.
    pub(crate) fn handle_compaction_done(
        &mut self,
        ctx: u64,
        result: &Result<(), CursorError>,
        log: &mut TopicLog,
        env: &mut TopicEnv<'_>,
    ) -> bool {
        let Some(CompactionState { run: Some(run), stats, .. }) = self.state.if_used() else { return false };
        let step = run.step;
        match (step, result) {
            (Step::Create(waiting) | Step::Hide(waiting) | Step::Save(waiting, _), _) if waiting != ctx => {
                return false;
            }
            (Step::Read(_) | Step::Pause(_), _) => return false,
            (Step::Create(_), Err(error)) => {
                log.compaction_cursor = None;
                self.fail_compaction(error.to_string(), log, env);
            }
            (_, Err(error)) => self.fail_compaction(error.to_string(), log, env),
            (Step::Create(_) | Step::Hide(_), Ok(())) => run.step = Step::Pause(env.now.mono),
            (Step::Save(_, outcome), Ok(())) => {
                stats.last_compaction_removed_event_count = run.index.hidden_messages;
                stats.last_compaction_succeed_timestamp = env.now.wall_ms;
                stats.last_compaction_duration_time_in_mills = env.now.wall_ms.saturating_sub(run.since_ms);
                self.state.outcome = Some(outcome);
                self.state.run = None;
            }
        }
        if let Step::Create(_) = step {
            log.apply_retention(env); // I3
        }
        true
    }

    fn fail_compaction(&mut self, reason: String, log: &TopicLog, env: &TopicEnv<'_>) {
        self.state.run = None;
        self.state.failure = Some(format!("topic {} cannot be compacted: {reason}", log.name));
        self.state.stats.last_compaction_failed_timestamp = env.now.wall_ms;
    }

    /// Deletes the compaction cursor and state, for an admin request.
    pub(crate) fn delete_compaction(&mut self, id: AdminId, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        let Some(cursor) = log.compaction_cursor else {
            let reason = format!("Subscription {COMPACTION_CURSOR} not found: topic {} was never compacted", log.name);
            return fail(env.out, id, FailureKind::NotFound, reason);
        };
        self.state = LazyBox::default();
        log.compaction_cursor = None;
        log.apply_retention(env);
        let ctx = log.requests.context(SubId(0));
        log.cursor_replies.expect(ctx, MoveReply::Admin(id));
        log.ledger.delete_cursor(env.now, cursor, ctx, &mut log.ledger_fx);
    }

    /// The last message that this consumer can get.
    fn last_message_id_for(
        &self,
        name: &SubscriptionName,
        key: ConsumerKey,
        log: &TopicLog,
        subs: &Subscriptions,
    ) -> MessageIdView {
        let last = log.last_message_id();
        if log.ledger.chain().entries() == 0 {
            // Otherwise a reader would wait for ever for a trimmed message.
            return MessageIdView { position: Position::EARLIEST, batch_index: -1, ..last };
        }
        let sub = subs.by_name.get(name).and_then(|id| subs.by_id.get(id));
        let compacted = self.state.outcome.filter(|outcome| last.position <= outcome.until);
        match compacted.filter(|_| sub.is_some_and(|sub| sub.consumers.reads_compacted(key))) {
            None => last,
            Some(CompactionResult { last: Some((position, batch_index)), .. }) => {
                MessageIdView { position, batch_index, ..last }
            }
            Some(CompactionResult { last: None, .. }) => {
                MessageIdView { position: Position::EARLIEST, batch_index: -1, ..last }
            }
        }
    }

    pub(crate) fn send_last_message(
        &self,
        key: ConsumerKey,
        request_id: u64,
        name: &SubscriptionName,
        log: &TopicLog,
        subs: &Subscriptions,
        env: &mut TopicEnv<'_>,
    ) {
        let (mut last, acknowledged) = (self.last_message_id_for(name, key, log, subs), subs.mark_delete_of(name, log));
        let mut acknowledged = acknowledged.unwrap_or(Position::EARLIEST);
        if let Some(sub) = subs.by_name.get(name).and_then(|id| subs.by_id.get(id)) {
            (last.position, acknowledged) = (sub.ids.id_of(last.position), sub.ids.id_of(acknowledged));
        }
        env.out.emit(key.conn, ClientEvent::LastMessage { request_id, last, acknowledged });
    }
}

impl CompactionResult {
    fn properties(self) -> BTreeMap<String, String> {
        let last = self.last.map(|(position, index)| format!("{position}:{index}")).unwrap_or_default();
        [(UNTIL.to_owned(), self.until.to_string()), (LAST.to_owned(), last)].into()
    }

    fn of(properties: &BTreeMap<String, String>) -> Option<Self> {
        let numbers = |text: &str| text.split(':').map(|part| part.parse::<i64>().ok()).collect::<Option<Vec<_>>>();
        let position = |ledger: i64, entry| Some(Position::new(LedgerId(u64::try_from(ledger).ok()?), entry));
        let &[ledger, entry] = &numbers(properties.get(UNTIL)?)?[..] else { return None };
        let last = match numbers(properties.get(LAST)?).as_deref() {
            Some(&[ledger, entry, index]) => Some((position(ledger, entry)?, i32::try_from(index).ok()?)),
            _ => None,
        };
        Some(Self { until: position(ledger, entry)?, last })
    }
}
