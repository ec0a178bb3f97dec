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

use crate::admin::{fail, reply};
use crate::settings::TopicSettings;
use crate::{Topic, TopicEnv};
use api::admin_command::{AdminReply, CompactionStatus, FailureKind, MessageIdView};
use api::client::ConsumerKey;
use api::io::AdminId;
use api::stats::CompactionStats;
use base::{EntryId, LedgerId, Mono, Position, SubscriptionName};
use key_index::KeyIndex;
use managed::{CursorError, CursorId, Entry, Read, ReadError, ReadId, Retention};
use std::collections::BTreeMap;
use std::time::Duration;
use subscription::MoveReply;
use subscription::env::SubId;

/// Name of the compaction cursor, as in Pulsar.
pub const COMPACTION_CURSOR: &str = "__compaction";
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

/// Compaction state of a topic.
#[derive(Debug, Default)]
pub struct Compaction {
    pub cursor: Option<CursorId>,
    run: Option<Box<CompactionRun>>,
    outcome: Option<CompactionResult>,
    failure: Option<String>,
    /// End position of the last threshold-triggered run, whether or not it succeeded.
    tried: Option<Position>,
    stats: CompactionStats,
}

impl Compaction {
    pub fn cursor(&self) -> Option<CursorId> {
        self.cursor
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        match self.run.as_ref()?.step {
            Step::Pause(until) => Some(until),
            Step::Create(_) | Step::Read(_) | Step::Hide(_) | Step::Save(..) => None,
        }
    }

    pub(crate) fn status(&self) -> CompactionStatus {
        match (&self.run, &self.failure, self.outcome) {
            (Some(_), _, _) => CompactionStatus::Running,
            (None, Some(reason), _) => CompactionStatus::Failed { reason: reason.clone() },
            (None, None, Some(_)) => CompactionStatus::Done,
            (None, None, None) => CompactionStatus::NotRun,
        }
    }

    pub(crate) fn stats(&self) -> CompactionStats {
        self.stats.clone()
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

/// The retention of a topic's log. With a threshold and no compaction cursor yet, everything is kept for the first run (I3).
pub(crate) fn log_retention(settings: &TopicSettings, cursor: Option<CursorId>) -> Retention {
    match (settings.policies.storage.compaction_threshold_bytes, cursor) {
        (Some(_), None) => Retention::FOREVER,
        (Some(_), Some(_)) | (None, _) => settings.retention(),
    }
}

impl Topic {
    /// Restores the state from the compaction cursor found in the log.
    pub(crate) fn adopt_compaction(&mut self, cursor: CursorId, env: &TopicEnv<'_>) {
        self.compaction.cursor = Some(cursor);
        self.compaction.outcome =
            self.ledger.cursor(cursor).and_then(|cursor| CompactionResult::of(cursor.properties()));
        self.apply_retention(env);
    }

    /// Called when the policies change and when the compaction cursor comes or goes.
    pub(crate) fn apply_retention(&mut self, env: &TopicEnv<'_>) {
        let retention = log_retention(&self.settings, self.compaction.cursor);
        self.ledger.set_retention(env.now, retention, &mut self.ledger_fx);
    }

    /// Whether the topic is a table of latest values, which is never deleted as inactive.
    pub(crate) fn keeps_latest_values(&self) -> bool {
        self.compaction.cursor.is_some() || self.settings.policies.storage.compaction_threshold_bytes.is_some()
    }

    pub(crate) fn admin_compact(&mut self, id: AdminId, env: &mut TopicEnv<'_>) {
        if self.compaction.run.is_some() {
            let reason = format!("topic {} is being compacted already", self.name);
            return fail(env.out, id, FailureKind::AlreadyExists, reason); // I1
        }
        self.begin_compaction(env);
        reply(env.out, id, AdminReply::Done);
    }

    /// Starts a run if the log has grown by the policy's compaction threshold.
    pub(crate) fn consider_compaction(&mut self, env: &mut TopicEnv<'_>) {
        let Some(threshold) = self.settings.policies.storage.compaction_threshold_bytes else { return };
        let done = self.compaction.outcome.map(|outcome| outcome.until).max(self.compaction.tried);
        let bytes = self.ledger.bytes_after(done.unwrap_or(Position::EARLIEST));
        if self.compaction.run.is_none() && bytes >= threshold {
            self.compaction.tried = Some(self.ledger.last_confirmed());
            self.begin_compaction(env);
        }
    }

    fn begin_compaction(&mut self, env: &mut TopicEnv<'_>) {
        let first = self.ledger.previous_position(self.ledger.first_position());
        let step = match self.compaction.cursor {
            Some(_) => Step::Pause(env.now.mono),
            None => {
                let ctx = self.requests.context(SubId(0));
                let properties = BTreeMap::new();
                let cursor =
                    self.ledger.create_cursor(env.now, COMPACTION_CURSOR, first, properties, ctx, &mut self.ledger_fx);
                self.compaction.cursor = Some(cursor);
                Step::Create(ctx)
            }
        };
        let mark_delete =
            self.compaction.cursor.and_then(|id| self.ledger.cursor(id)).map(managed::Cursor::mark_delete);
        let next = self.ledger.next_position(mark_delete.unwrap_or(first));
        let until = self.ledger.last_confirmed();
        let run = CompactionRun { since_ms: env.now.wall_ms, next, until, index: KeyIndex::default(), step };
        self.compaction.failure = None;
        self.compaction.run = Some(Box::new(run));
    }

    pub(crate) fn on_compaction_deadline(&mut self, env: &mut TopicEnv<'_>) {
        if self.compaction.next_deadline().is_some_and(|due| due <= env.now.mono) {
            self.advance_compaction(env);
        }
    }

    fn advance_compaction(&mut self, env: &mut TopicEnv<'_>) {
        let (Some(cursor), Some(run)) = (self.compaction.cursor, &mut self.compaction.run) else { return };
        let is_read = run.next > run.until || run.until.entry == EntryId::NONE;
        if run.index.pending_hidden() >= HIDE_ENTRIES || (is_read && run.index.pending_hidden() > 0) {
            let holes_max = self.ledger.options().cursor_ranges_max;
            if self
                .ledger
                .cursor(cursor)
                .is_some_and(|cursor| cursor.holes() >= holes_max && run.next > cursor.last_acked())
            {
                let reason =
                    format!("its newest values lie in more than {holes_max} separate places: use more partitions");
                return self.fail_compaction(reason, env);
            }
            let ctx = self.requests.context(SubId(0));
            run.step = Step::Hide(ctx);
            let hidden = run.index.take_hidden(HIDE_ENTRIES);
            return self.ledger.ack_each(env.now, cursor, &hidden, ctx, &mut self.ledger_fx);
        }
        if is_read {
            let ctx = self.requests.context(SubId(0));
            let last = run.index.last().map(|last| (last.position, last.index));
            let outcome = CompactionResult { until: run.until, last };
            run.step = Step::Save(ctx, outcome);
            let properties = outcome.properties();
            return self.ledger.set_cursor_properties(env.now, cursor, properties, ctx, &mut self.ledger_fx);
        }
        let wait_ms = env.limits.reserve_digest(env.now.mono, READ_BYTES); // I2
        if wait_ms > 0 {
            run.step = Step::Pause(env.now.mono + Duration::from_millis(wait_ms));
            return;
        }
        if let Some(end) = self.ledger.cursor(cursor).and_then(|cursor| cursor.acked_through(run.next)) {
            run.next = end.next();
        }
        match self.ledger.read(env.now, run.next, READ_ENTRIES, READ_BYTES, &mut self.ledger_fx) {
            Read::Ready(entries) => self.scan_entries(&entries, env),
            Read::Pending(read) => run.step = Step::Read(read),
            Read::AtTail => self.scan_entries(&[], env),
            Read::Busy => run.step = Step::Pause(env.now.mono + BUSY_RETRY),
        }
    }

    /// Handles a completed read; false if compaction did not start it.
    pub(crate) fn handle_compaction_read(
        &mut self,
        read: ReadId,
        result: &mut Option<Result<Vec<Entry>, ReadError>>,
        env: &mut TopicEnv<'_>,
    ) -> bool {
        if self.compaction.run.as_ref().is_none_or(|run| run.step != Step::Read(read)) {
            return false;
        }
        match result.take() {
            Some(Ok(entries)) => self.scan_entries(&entries, env),
            Some(Err(error)) => self.fail_compaction(error.to_string(), env),
            None => (),
        }
        true
    }

    /// Indexes the entries of one read, then yields.
    fn scan_entries(&mut self, entries: &[Entry], env: &mut TopicEnv<'_>) {
        let hidden = self.compaction.cursor.and_then(|id| self.ledger.cursor(id));
        let Some(run) = &mut self.compaction.run else { return };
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
            self.fail_compaction(error.to_string(), env);
        }
    }

    /// Handles a completed cursor operation; false if compaction did not start it.
    pub(crate) fn handle_compaction_done(
        &mut self,
        ctx: u64,
        result: &Result<(), CursorError>,
        env: &mut TopicEnv<'_>,
    ) -> bool {
        let Some(Compaction { run: Some(run), stats, .. }) = self.compaction.if_used() else { return false };
        let step = run.step;
        match (step, result) {
            (Step::Create(waiting) | Step::Hide(waiting) | Step::Save(waiting, _), _) if waiting != ctx => {
                return false;
            }
            (Step::Read(_) | Step::Pause(_), _) => return false,
            (Step::Create(_), Err(error)) => {
                self.compaction.cursor = None;
                self.fail_compaction(error.to_string(), env);
            }
            (_, Err(error)) => self.fail_compaction(error.to_string(), env),
            (Step::Create(_) | Step::Hide(_), Ok(())) => run.step = Step::Pause(env.now.mono),
            (Step::Save(_, outcome), Ok(())) => {
                stats.last_compaction_removed_event_count = run.index.hidden_messages;
                stats.last_compaction_succeed_timestamp = env.now.wall_ms;
                stats.last_compaction_duration_time_in_mills = env.now.wall_ms.saturating_sub(run.since_ms);
                self.compaction.outcome = Some(outcome);
                self.compaction.run = None;
            }
        }
        if let Step::Create(_) = step {
            self.apply_retention(env);
        }
        true
    }

    fn fail_compaction(&mut self, reason: String, env: &TopicEnv<'_>) {
        self.compaction.run = None;
        self.compaction.failure = Some(format!("topic {} cannot be compacted: {reason}", self.name));
        self.compaction.stats.last_compaction_failed_timestamp = env.now.wall_ms;
    }

    /// Deletes the compaction cursor and state, for an admin request.
    pub(crate) fn delete_compaction(&mut self, id: AdminId, env: &mut TopicEnv<'_>) {
        let Some(cursor) = self.compaction.cursor else {
            let reason = format!("Subscription {COMPACTION_CURSOR} not found: topic {} was never compacted", self.name);
            return fail(env.out, id, FailureKind::NotFound, reason);
        };
        self.compaction = Default::default();
        self.apply_retention(env);
        let ctx = self.requests.context(SubId(0));
        self.admin.expect_cursor(ctx, MoveReply::Admin(id));
        self.ledger.delete_cursor(env.now, cursor, ctx, &mut self.ledger_fx);
    }

    /// The last message that this consumer can get.
    pub(crate) fn last_message_id_for(&self, name: &SubscriptionName, key: ConsumerKey) -> MessageIdView {
        let last = self.last_message_id();
        if self.ledger.total_entries() == 0 {
            // Otherwise a reader would wait for ever for a trimmed message.
            return MessageIdView { position: Position::EARLIEST, batch_index: -1, ..last };
        }
        let sub = self.subs.by_name.get(name).and_then(|id| self.subs.by_id.get(id));
        let compacted = self.compaction.outcome.filter(|outcome| last.position <= outcome.until);
        match compacted.filter(|_| sub.is_some_and(|sub| sub.reads_compacted(key))) {
            None => last,
            Some(CompactionResult { last: Some((position, batch_index)), .. }) => {
                MessageIdView { position, batch_index, ..last }
            }
            Some(CompactionResult { last: None, .. }) => {
                MessageIdView { position: Position::EARLIEST, batch_index: -1, ..last }
            }
        }
    }
}
