//! Usage accounting for one topic: counts stored entries, reads those that a previous owner left uncounted, and updates the mark.
//!
//! **States**  Inactive → AwaitsMark → CatchingUp (entries after the mark are read) → Current → Inactive (the log is deleted).
//! Clients are served throughout.
//!
//! **Invariants**
//! - I1  entries that are owed or not covered by the mark are never trimmed.
//! - I2  a log is deleted once its mark shows everything counted and nothing stored, or after [`DELETE_TIMEOUT`].
//! - I3  a ledger whose size recovery only estimated is measured entry by entry, from the mark on, before the mark passes it.
//!
//! **Out of scope**  Marks and their updates (`accounting::mark`), counting acknowledgements (`accounting::outflow`).

use crate::accounting::accountant::{Accountant, UnloadedTopic};
use crate::accounting::mark::{LogSummary, MarkUpdate, PendingUsage, UpdateOutcome, UsageMark};
use crate::accounting::sweep::Sweep;
use crate::{Phase, Topic, TopicEnv};
use api::io::BrokerEffect;
use api::usage::Amount;
use base::{EntryId, Epoch, LedgerId, Mono, Position, earliest};
use managed::{Entry, Read, ReadError, ReadId};
use meta_api::{MetaResponse, Write};
use std::time::Duration;
use subscription::outflow::{LogAccess, OutflowRecord, OutflowTotals, Span};
use wire::stored::StoredHead;

const DELETE_TIMEOUT: Duration = Duration::from_secs(3);
pub const RETRY_AFTER: Duration = Duration::from_secs(1);
/// After this many consecutive failed reads the rest of the ledger stays uncounted; it would block trimming for ever.
pub const FAILURES_MAX: u32 = 300;
const READ_ENTRIES: u32 = 1_000;
const READ_BYTES: u64 = 1 << 20;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Stage {
    #[default]
    Inactive,
    AwaitsMark,
    CatchingUp,
    Current,
}

/// The topic's state in the accountant's queue.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
enum WriteState {
    #[default]
    Idle,
    Scheduled,
    Urgent,
    /// Its mark update is in flight.
    InFlight,
}

/// Accounting state of one topic.
#[derive(Debug, Default)]
pub struct Account {
    pending: PendingUsage,
    stage: Stage,
    write: WriteState,
    /// The next update must be written without delay.
    is_urgent: bool,
    /// A sweep loaded the topic, and it has had no request since.
    pub is_sweep_load: bool,
    /// The log was deleted before its mark was updated, so the sweep must remove the mark.
    keeps_mark: bool,
    /// The version of the log's record with which an update was rejected.
    outdated_version: u64,
    work: Option<Box<AccountWork>>,
}

/// State for catch-up and deletion, boxed because few topics need it at a time.
#[derive(Debug, Default)]
struct AccountWork {
    /// Uncounted entries of previous owners; the whole log until the mark is known.
    gap: Option<Span>,
    /// The ledger in which the gap begins, and its bytes before that (I3).
    measured: Option<(LedgerId, u64)>,
    reading: Option<ReadId>,
    /// When to retry reading the mark or the log.
    retry_at: Option<Mono>,
    failures: u32,
    /// When the log is deleted at the latest (I2).
    delete_by: Option<Mono>,
}

impl Account {
    /// Counts an entry that became durable.
    pub(super) fn count_stored(&mut self, position: Position, head: &StoredHead, bytes: u64) {
        self.pending.position = position;
        self.count_in(head, bytes);
    }

    fn count_in(&mut self, head: &StoredHead, bytes: u64) {
        let sum = if head.origin.is_some() { &mut self.pending.replicated } else { &mut self.pending.published };
        *sum += Amount(head.messages.into(), bytes);
    }

    pub(super) fn request_flush(&mut self) {
        self.is_urgent = true;
    }

    pub fn is_current(&self) -> bool {
        self.stage == Stage::Current
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        self.work.as_ref().and_then(|work| earliest(work.retry_at, work.delete_by))
    }
}

impl Topic {
    // ---- opening ----

    /// Called when the log is open, before any add or acknowledgement.
    pub(super) fn open_account(&mut self, env: &mut TopicEnv<'_>) {
        if let Some(record) = OutflowRecord::durable(&self.ledger) {
            (self.outflow.may_owe, self.outflow.record) = (record.oldest_owed().is_some(), record);
        }
        let last = self.ledger.last_confirmed();
        self.account.pending.position = last;
        // A new log skips reading the mark: its first update finds any mark of an earlier log of this name. With a quota, that
        // mark's bytes could block producers.
        let has_quota =
            env.core.directory.tenant(self.name.tenant()).is_some_and(|info| info.max_stored_bytes.is_some());
        if last == Position::EARLIEST && self.ledger.epoch() == Epoch(1) && !has_quota {
            self.account.stage = Stage::Current;
            return;
        }
        self.account.stage = Stage::AwaitsMark;
        let (gap, retry_at) = (Some((Position::EARLIEST, last)), Some(env.now.mono));
        self.account.work = Some(Box::new(AccountWork { gap, retry_at, ..AccountWork::default() }));
    }

    pub fn handle_mark(&mut self, response: MetaResponse, env: &TopicEnv<'_>) {
        let account = &mut self.account;
        let (Stage::AwaitsMark, MetaResponse::Value(found)) = (account.stage, response) else { return };
        let Some((work, (_, last))) = account.work.as_mut().and_then(|work| work.gap.map(|gap| (work, gap))) else {
            return;
        };
        let mut mark = match &found {
            Some(found) => UsageMark::decode(&found.value, last),
            None if self.ledger.is_metered() => UsageMark::default(),
            None => UsageMark { position: last, ..UsageMark::default() },
        };
        if mark.position > last {
            mark.position = Position::EARLIEST; // The mark belongs to an earlier log of this name.
        }
        (account.pending.mark, account.pending.version) = (mark, found.map(|found| found.version));
        (work.gap, work.retry_at) = ((mark.position < last).then(|| (mark.position.next(), last)), None);
        account.stage = if work.gap.is_some() { Stage::CatchingUp } else { Stage::Current };
        work.measured = (mark.tail > 0).then_some((mark.position.ledger, mark.tail));
        self.measure(mark.position, 0, env);
    }

    /// Adds the bytes of a previous owner's entry to its ledger's size, which is corrected at the last entry (I3).
    fn measure(&mut self, position: Position, bytes: u64, env: &TopicEnv<'_>) {
        let Some(work) = &mut self.account.work else { return };
        if position.entry == EntryId(0) && bytes > 0 {
            work.measured = Some((position.ledger, 0));
        }
        let Some((ledger, sum)) = work.measured.as_mut().filter(|(ledger, _)| *ledger == position.ledger) else {
            return;
        };
        *sum += bytes;
        if self.ledger.end_of_closed(*ledger) == Some(position) {
            self.ledger.correct_bytes(env.now, *ledger, *sum, &mut self.ledger_fx);
        }
    }

    // ---- after every input ----

    /// Makes all possible progress; true if the log has effects to settle.
    pub(super) fn settle_account(&mut self, env: &mut TopicEnv<'_>) -> bool {
        if self.account.stage == Stage::Inactive || !matches!(self.phase, Phase::Ready | Phase::Deleting) {
            return false;
        }
        if self.account.work.is_some() || self.outflow.record.next_owed().is_some() {
            self.advance_account(env);
        }
        let mut kept = self.account.pending.mark.position;
        if self.outflow.may_owe {
            let durable = OutflowRecord::durable(&self.ledger).and_then(|record| record.oldest_owed());
            let oldest = durable.into_iter().chain(self.outflow.record.oldest_owed()).min();
            self.outflow.may_owe = oldest.is_some();
            kept = oldest.map_or(kept, |oldest| kept.min(oldest.previous()));
        }
        self.ledger.keep_after(env.now, kept, &mut self.ledger_fx); // I1
        let delete_by = self.account.work.as_ref().and_then(|work| work.delete_by);
        if delete_by.is_some_and(|by| by <= env.now.mono || self.is_counted()) {
            self.account.keeps_mark = !self.is_counted(); // I2
            (self.account.stage, self.account.work) = (Stage::Inactive, None);
            self.ledger.delete(env.now, &mut self.ledger_fx);
        } else if self.account.is_sweep_load && self.is_counted() && self.ledger.is_record_idle() {
            self.account.is_sweep_load = false;
            if !env.core.keeps_loaded(self.ledger.total_entries(), self.ledger.cursor_ledger()) {
                self.begin_close(env);
            }
        }
        !self.ledger_fx.is_empty()
    }

    fn advance_account(&mut self, env: &mut TopicEnv<'_>) {
        let now = env.now.mono;
        loop {
            let work = self.account.work.get_or_insert_default();
            if work.reading.is_some() || work.retry_at.is_some_and(|at| at > now) {
                return;
            }
            work.retry_at = None;
            if self.account.stage == Stage::AwaitsMark {
                work.retry_at = Some(now + RETRY_AFTER);
                return env.out.request_mark(self.slot, &self.name);
            }
            let Some((first, last)) = work.gap.or_else(|| self.outflow.record.next_owed()) else {
                self.account.work.take_if(|work| work.delete_by.is_none());
                return;
            };
            let wanted = self.ledger.entries_after(first.previous()).saturating_sub(self.ledger.entries_after(last));
            let entries = u32::try_from(wanted).unwrap_or(u32::MAX).min(READ_ENTRIES);
            if entries == 0 {
                self.count_read(&[], last, env);
                continue;
            }
            match self.ledger.read(env.now, first, entries, READ_BYTES, &mut self.ledger_fx) {
                Read::Ready(entries) => self.apply_account_read(Ok(entries), env),
                Read::Pending(read) => work.reading = Some(read),
                Read::AtTail | Read::Busy => work.retry_at = Some(now + RETRY_AFTER),
            }
        }
    }

    /// Handles a completed read; false if accounting did not start it.
    pub(super) fn handle_account_read(
        &mut self,
        read: ReadId,
        result: &mut Option<Result<Vec<Entry>, ReadError>>,
        env: &mut TopicEnv<'_>,
    ) -> bool {
        let is_own = self.account.work.as_mut().and_then(|work| work.reading.take_if(|own| *own == read)).is_some();
        if let Some(result) = result.take_if(|_| is_own) {
            self.apply_account_read(result, env);
        }
        is_own
    }

    fn apply_account_read(&mut self, result: Result<Vec<Entry>, ReadError>, env: &mut TopicEnv<'_>) {
        let Some(work) = &mut self.account.work else { return };
        let Some((first, last)) = work.gap.or_else(|| self.outflow.record.next_owed()) else { return };
        match result {
            Ok(entries) => {
                work.failures = 0;
                let through = entries.last().map_or(last, |entry| entry.position.min(last));
                self.count_read(&entries[..entries.partition_point(|entry| entry.position <= last)], through, env);
            }
            Err(_) if work.failures < FAILURES_MAX => {
                (work.failures, work.retry_at) = (work.failures + 1, Some(env.now.mono + RETRY_AFTER));
            }
            Err(error) => {
                work.failures = 0;
                let first = self.ledger.next_position(first.previous());
                let through = self.ledger.end_of_closed(first.ledger).map_or(last, |end| end.min(last));
                let text = format!(
                    "entries {first} to {through} of {} could not be read and are missing in its usage: {error}",
                    self.name
                );
                env.out.effect(BrokerEffect::Alarm { text });
                self.count_read(&[], through, env);
            }
        }
    }

    /// Counts `entries`, which cover the pending range up to `through`.
    fn count_read(&mut self, entries: &[Entry], through: Position, env: &TopicEnv<'_>) {
        let Some(gap) = self.account.work.as_mut().map(|work| &mut work.gap).filter(|gap| gap.is_some()) else {
            let log = LogAccess { now: env.now, ledger: &mut self.ledger, fx: &mut self.ledger_fx };
            return self.outflow.count_owed(log, entries, through);
        };
        *gap = gap.filter(|(_, last)| through < *last).map(|(_, last)| (through.next(), last));
        if gap.is_none() {
            self.account.stage = Stage::Current;
        }
        for entry in entries {
            self.measure(entry.position, entry.data.len() as u64, env);
            if let Ok(head) = StoredHead::decode(&entry.data.head) {
                self.account.count_in(&head, entry.data.body.len() as u64);
            }
        }
    }

    // ---- mark updates ----

    fn log_summary(&self, outflow: Option<OutflowTotals>) -> LogSummary {
        let stored = match self.phase {
            Phase::Deleting => Amount::default(),
            _ => Amount(self.ledger.total_entries(), self.ledger.total_bytes()),
        };
        let sealed = self.ledger.sealed_cursor_ledger().filter(|_| !self.outflow.may_owe);
        let tail = self.ledger.bytes_of(self.account.pending.position.ledger);
        LogSummary { log_version: Some(self.ledger.record_version()), tail, stored, outflow, sealed }
    }

    fn durable_summary(&self) -> LogSummary {
        self.log_summary(OutflowRecord::durable(&self.ledger).map(|record| record.passed))
    }

    /// Whether the mark needs an update, now or once the cursors are durable.
    fn has_unwritten_usage(&self) -> bool {
        let passed = Some(self.outflow.record.passed).filter(|passed| passed.series != 0);
        self.account.is_current() && self.account.pending.next_update(&self.log_summary(passed)).is_some()
    }

    fn is_counted(&self) -> bool {
        self.account.is_current()
            && self.account.write != WriteState::InFlight
            && !self.outflow.may_owe
            && !self.has_unwritten_usage()
    }

    /// Queues unwritten usage with the accountant. Called after the topic has settled.
    pub fn report_account(&mut self, now: Mono, accountant: &mut Accountant, sweep: &mut Sweep) {
        if let Some(outflow) = self.outflow.if_used() {
            accountant.add(now, self.name.namespace(), outflow.take_unmarked());
        }
        if self.is_gone() {
            return self.hand_over_account(now, accountant, sweep);
        }
        let account = &self.account;
        let is_awaited = account.is_urgent || account.is_sweep_load || matches!(self.phase, Phase::Deleting);
        let wanted = if is_awaited { WriteState::Urgent } else { WriteState::Scheduled };
        // A closing log reports its final usage once it is closed.
        if account.write >= wanted || account.outdated_version == self.ledger.record_version() || !self.ledger.is_open()
        {
            return;
        }
        if !self.has_unwritten_usage() {
            self.account.is_urgent &= !self.account.is_current();
            return;
        }
        self.account.write = wanted;
        if is_awaited { accountant.schedule_now(self.slot) } else { accountant.schedule(now, self.slot) }
    }

    fn hand_over_account(&mut self, now: Mono, accountant: &mut Accountant, sweep: &mut Sweep) {
        let is_closed = self.ledger.ledgers_from(base::LedgerId(0)).all(|ledger| ledger.closed_ms.is_some())
            && self.ledger.sealed_cursor_ledger() == self.ledger.cursor_ledger();
        let is_whole = self.account.is_current() && is_closed && !self.outflow.may_owe;
        if self.account.keeps_mark || (self.account.stage != Stage::Inactive && !is_whole) {
            sweep.schedule(now);
        }
        // An aborted topic may have missed the confirmation of its last entries.
        if self.account.is_current()
            && self.account.pending.position == self.ledger.last_confirmed()
            && self.ledger.is_record_idle()
        {
            let (summary, pending) = (self.durable_summary(), std::mem::take(&mut self.account.pending));
            accountant.adopt_unloaded(self.slot, UnloadedTopic { name: self.name.clone(), pending, summary });
        }
    }

    /// Called by the accountant. If no update is possible now, the event that the topic waits for queues it again.
    pub fn take_mark_update(&mut self) -> Option<MarkUpdate> {
        let is_allowed = self.account.is_current() && self.ledger.is_open() && self.ledger.is_record_idle();
        let update = is_allowed.then(|| self.account.pending.next_update(&self.durable_summary())).flatten();
        self.account.write = if update.is_some() { WriteState::InFlight } else { WriteState::Idle };
        self.account.is_urgent &= update.is_none();
        update
    }

    pub fn handle_update_outcome(&mut self, update: &MarkUpdate, outcome: &UpdateOutcome, env: &mut TopicEnv<'_>) {
        self.account.write = WriteState::Idle;
        self.account.pending.apply_outcome(update, outcome);
        match outcome {
            UpdateOutcome::Written { .. } => (),
            UpdateOutcome::Outdated => self.account.outdated_version = update.log_version.unwrap_or(0),
            UpdateOutcome::MarkConflict(_) | UpdateOutcome::Retry => self.account.request_flush(),
        }
        if let Some(outflow) = self.outflow.if_used() {
            outflow.prune(&self.ledger);
        }
        // Covers a producer that was being admitted when the tenant reached its limit.
        if !self.producers.is_empty() && env.core.check_storage_quota(self.name.tenant()).is_err() {
            self.enforce_storage_quota(env);
        }
    }

    /// Closes all producers because the tenant reached its storage quota. They get the reason when they reconnect.
    pub fn enforce_storage_quota(&mut self, env: &mut TopicEnv<'_>) {
        if self.is_ready() {
            self.takeovers.record_departure();
            self.disconnect_producers(env);
        }
    }

    // ---- deleting ----

    /// Starts the deletion, which waits for accounting (I2). All clients are disconnected.
    pub(crate) fn delete_when_counted(&mut self, env: &TopicEnv<'_>) {
        self.phase = Phase::Deleting;
        if self.account.stage == Stage::Inactive {
            self.account.keeps_mark = true; // Its encryption key is missing, so nothing can be read.
            return self.ledger.delete(env.now, &mut self.ledger_fx);
        }
        self.account.work.get_or_insert_default().delete_by = Some(env.now.mono + DELETE_TIMEOUT);
    }

    /// The write that deletes the mark together with the topic's record.
    pub(super) fn mark_deletion(&self) -> Option<Write> {
        let is_deleted = self.account.pending.version.is_some() && !self.account.keeps_mark;
        is_deleted.then(|| Write::Delete { key: tenancy::keys::usage_mark_key(&self.name) })
    }
}
