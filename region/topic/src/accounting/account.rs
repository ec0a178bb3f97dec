//! Usage accounting for one topic: counts stored entries, reads those that a previous owner left uncounted, and updates the mark.
//!
//! **States**  Inactive → AwaitsMark → CatchingUp (entries after the mark are read) → Current → Inactive (the log is deleted).
//! Clients are served throughout.
//!
//! **Invariants**
//! - I1  entries that are owed or not covered by the mark are never trimmed.
//! - I2  a log is deleted once its mark shows everything counted and nothing stored, or after [`DELETE_TIMEOUT`].
//! - I3  a ledger whose size recovery or a cut only estimated is measured entry by entry, from the mark on, before the mark passes it.
//!
//! **Out of scope**  Marks and their updates (`accounting::mark`), counting acknowledgements (`accounting::outflow`).

use crate::TopicEnv;
use crate::accounting::accountant::{Accountant, UnloadedTopic};
use crate::accounting::mark::{LogSummary, MarkUpdate, PendingUsage, UpdateOutcome, UsageMark, offloaded_amount};
use crate::accounting::sweep::Sweep;
use crate::log::requests::{ReadResult, Requester};
use crate::log::{Phase, TopicLog};
use api::publish::is_marked_as_copy;
use api::usage::Amount;
use base::{EntryId, Epoch, LedgerId, Mono, Position, earliest};
use managed::{Entry, Read, ReadId, TrimHolder};
use meta_api::{MetaResponse, Write};
use std::time::Duration;
use subscription::outflow::{OutflowRecord, OutflowTotals, Span};
use wire::stored::{EntryFormat, StoredHead};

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
    /// Set in a log that is copied. The entries of other regions' ledgers are replicated ones, though their heads have no origin.
    own_region: Option<base::RegionId>,
    /// A sweep loaded the topic, and it has had no request since.
    pub is_sweep_load: bool,
    /// The log was deleted before its mark was updated, so the sweep must remove the mark.
    keeps_mark: bool,
    /// The version of the log's record with which an update was rejected.
    outdated_version: u64,
    work: Option<Box<AccountWork>>,
    /// Set while the topic is being evicted. It is stored with the last mark.
    pub(crate) summary: Option<Box<crate::summary::Summary>>,
}

/// State for catch-up and deletion, boxed because few topics need it at a time.
#[derive(Debug, Default)]
struct AccountWork {
    /// Uncounted entries of previous owners; the whole log until the mark is known.
    gap: Option<Span>,
    /// The ledger in which the gap begins, and its bytes before that (I3).
    measured: Option<(LedgerId, u64)>,
    /// After a cut: the entries up to here are counted, and are read only to be measured.
    counted: Option<Position>,
    reading: Option<ReadId>,
    /// When to retry reading the mark or the log.
    retry_at: Option<Mono>,
    failures: u32,
    /// When the log is deleted at the latest (I2).
    delete_by: Option<Mono>,
}

impl Account {
    /// Counts an entry that became durable. `is_copy`: a service has stored the client's message in another topic too.
    pub(crate) fn count_stored(&mut self, position: Position, head: &StoredHead, bytes: u64, is_copy: bool) {
        self.pending.position = position;
        self.count_in(position, head, bytes, is_copy);
    }

    /// Like [`Self::count_stored`], in a standby. It may get the entries that it has once published a second time.
    pub(crate) fn count_copied(&mut self, position: Position, head: &StoredHead, bytes: u64) {
        self.pending.position = position;
        if !self.pending.is_state_log {
            self.pending.replicated += Amount(head.messages.into(), bytes);
        }
    }

    /// Whether the stored mark covers every entry, so that the log may be cut.
    pub(crate) fn has_counted_entries(&self) -> bool {
        self.is_current() && self.pending.mark.position >= self.pending.position
    }

    fn count_in(&mut self, position: Position, head: &StoredHead, bytes: u64, is_copy: bool) {
        if self.pending.is_state_log {
            return;
        }
        let is_replicated = head.origin.is_some() || self.own_region.is_some_and(|own| position.ledger.region() != own);
        let amount = Amount(head.messages.into(), bytes);
        if is_replicated {
            self.pending.replicated += amount;
        } else if !is_copy {
            self.pending.published += amount;
        }
    }

    pub(crate) fn request_flush(&mut self) {
        self.is_urgent = true;
    }

    pub fn is_current(&self) -> bool {
        self.stage == Stage::Current
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.work.as_ref().and_then(|work| earliest(work.retry_at, work.delete_by))
    }

    /// Called when the log is open, before any add or acknowledgement.
    pub(crate) fn open_account(&mut self, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        log.restore_outflow();
        self.pending.is_state_log = tenancy::is_state_log(log.name());
        self.own_region = log.copy_role().map(|_| env.core.options.region);
        let last = log.chain().last_confirmed();
        self.pending.position = last;
        // A new log skips reading the mark: its first update finds any mark of an earlier log of this name. With a quota, that
        // mark's bytes could block producers.
        let has_quota =
            env.core.directory.tenant(log.name().tenant()).is_some_and(|info| info.max_stored_bytes.is_some());
        if last == Position::EARLIEST && log.ledger().store().epoch() == Epoch(1) && !has_quota {
            self.stage = Stage::Current;
            return;
        }
        self.stage = Stage::AwaitsMark;
        let gap = Some((Position::EARLIEST, last));
        let retry_at = Some(env.now.mono);
        self.work = Some(Box::new(AccountWork { gap, retry_at, ..AccountWork::default() }));
    }

    pub fn handle_mark(&mut self, response: MetaResponse, log: &mut TopicLog, env: &TopicEnv<'_>) {
        let (Stage::AwaitsMark, MetaResponse::Value(found)) = (self.stage, response) else { return };
        let Some((work, (_, last))) = self.work.as_mut().and_then(|work| work.gap.map(|gap| (work, gap))) else {
            return;
        };
        let mut mark = match &found {
            Some(found) => UsageMark::decode(&found.value, last),
            None if log.ledger().store().is_metered() => UsageMark::default(),
            None => UsageMark { position: last, ..UsageMark::default() },
        };
        let is_cut = mark.position > last && log.copy_role().is_some();
        if is_cut {
            mark.position = last;
            mark.tail = 0;
        } else if mark.position > last && (mark.position.ledger == last.ledger || log.chain().is_lost(mark.position)) {
            mark.position = last; // Entries that were counted are lost.
        } else if mark.position > last {
            mark.position = Position::EARLIEST; // The mark belongs to an earlier log of this name.
        }
        // Restored entries are stored bytes, but no traffic.
        if let Some(restored) =
            log.ledger().store().record().restored().filter(|restored| restored.last > mark.position)
        {
            mark.position = restored.last;
            mark.tail = 0;
        }
        self.pending.mark = mark;
        self.pending.version = found.map(|found| found.version);
        work.gap = (mark.position < last).then(|| (mark.position.next(), last));
        if is_cut && log.chain().contains(last) {
            work.gap = Some((log.chain().next(Position::new(last.ledger, -1)), last)); // I3
            work.counted = Some(last);
        }
        work.retry_at = None;
        self.stage = if work.gap.is_some() { Stage::CatchingUp } else { Stage::Current };
        work.measured = (mark.tail > 0).then_some((mark.position.ledger, mark.tail));
        self.measure(mark.position, 0, log, env);
    }

    /// Adds the bytes of a previous owner's entry to its ledger's size, which is corrected at the last entry (I3).
    fn measure(&mut self, position: Position, bytes: u64, log: &mut TopicLog, env: &TopicEnv<'_>) {
        let Some(work) = &mut self.work else { return };
        if position.entry == EntryId(0) && bytes > 0 {
            work.measured = Some((position.ledger, 0));
        }
        let Some((_, sum)) = work.measured.as_mut().filter(|(ledger, _)| *ledger == position.ledger) else {
            return;
        };
        *sum += bytes;
        log.correct_bytes(env.now, position, *sum);
    }

    /// Makes all possible progress; true if the topic was loaded only to be counted and can be unloaded now.
    pub(crate) fn settle_account(&mut self, log: &mut TopicLog, env: &mut TopicEnv<'_>) -> bool {
        if self.stage == Stage::Inactive || !matches!(log.phase(), Phase::Ready | Phase::Deleting) {
            return false;
        }
        if self.work.is_some() || log.outflow().record.next_owed().is_some() {
            self.advance_account(log, env);
        }
        let mut kept = self.pending.mark.position;
        if let Some(oldest) = log.refresh_oldest_owed() {
            kept = kept.min(oldest.previous());
        }
        log.hold_trim(env.now, TrimHolder::Usage, kept); // I1
        if self.is_sweep_load && self.is_counted(log) && log.ledger().store().is_idle() {
            self.is_sweep_load = false;
            return !env.core.keeps_loaded(log.chain().entries(), log.ledger().store().cursor_ledger())
                && !context::offload_rules::has_work(env.core, log.ledger().store().record());
        }
        false
    }

    fn advance_account(&mut self, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        let now = env.now.mono;
        loop {
            let work = self.work.get_or_insert_default();
            if work.reading.is_some() || work.retry_at.is_some_and(|at| at > now) {
                return;
            }
            work.retry_at = None;
            if self.stage == Stage::AwaitsMark {
                work.retry_at = Some(now + RETRY_AFTER);
                return env.out.request_mark(log.slot(), log.name());
            }
            let Some((first, last)) = work.gap.or_else(|| log.outflow().record.next_owed()) else {
                self.work.take_if(|work| work.delete_by.is_none());
                return;
            };
            let wanted = log.chain().entries_after(first.previous()).saturating_sub(log.chain().entries_after(last));
            let entries = u32::try_from(wanted).unwrap_or(u32::MAX).min(READ_ENTRIES);
            if entries == 0 {
                self.count_read(&[], last, log, env);
                continue;
            }
            match log.read(Requester::Account, env.now, first, entries, READ_BYTES) {
                Read::Ready(entries) => self.apply_account_read(Ok(entries), log, env),
                Read::Pending(read) => work.reading = Some(read),
                Read::AtTail | Read::Busy => work.retry_at = Some(now + RETRY_AFTER),
            }
        }
    }

    pub(crate) fn handle_read(&mut self, result: ReadResult, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        if self.work.as_mut().and_then(|work| work.reading.take()).is_some() {
            self.apply_account_read(result, log, env);
        }
    }

    fn apply_account_read(&mut self, result: ReadResult, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        let Some(work) = &mut self.work else { return };
        let Some((first, last)) = work.gap.or_else(|| log.outflow().record.next_owed()) else { return };
        match result {
            Ok(entries) => {
                work.failures = 0;
                let through = entries.last().map_or(last, |entry| entry.position.min(last));
                self.count_read(&entries[..entries.partition_point(|entry| entry.position <= last)], through, log, env);
            }
            Err(_) if work.failures < FAILURES_MAX => {
                work.failures += 1;
                work.retry_at = Some(env.now.mono + RETRY_AFTER);
            }
            Err(error) => {
                work.failures = 0;
                let first = log.chain().next(first.previous());
                let through = log.chain().end_of_closed(first.ledger).map_or(last, |end| end.min(last));
                let text = format!(
                    "entries {first} to {through} of {} could not be read and are missing in its usage: {error}",
                    log.name()
                );
                env.out.alarm(text);
                self.count_read(&[], through, log, env);
            }
        }
    }

    /// Counts `entries`, which cover the pending range up to `through`.
    fn count_read(&mut self, entries: &[Entry], through: Position, log: &mut TopicLog, env: &TopicEnv<'_>) {
        let Some(gap) = self.work.as_mut().map(|work| &mut work.gap).filter(|gap| gap.is_some()) else {
            return log.count_owed(env.now, entries, through);
        };
        *gap = gap.filter(|(_, last)| through < *last).map(|(_, last)| (through.next(), last));
        if gap.is_none() {
            self.stage = Stage::Current;
        }
        let counted = self.work.as_ref().and_then(|work| work.counted);
        for entry in entries {
            self.measure(entry.position, entry.data.len() as u64, log, env);
            if let Some(head) = StoredHead::decode(&entry.data.head).ok().filter(|_| Some(entry.position) > counted) {
                // The log does not record which producers were hosts, so the mark is trusted here.
                let is_copy = head.format == EntryFormat::Pulsar && is_marked_as_copy(&entry.data.body);
                self.count_in(entry.position, &head, entry.data.body.len() as u64, is_copy);
            }
        }
    }

    fn log_summary(&self, outflow: Option<OutflowTotals>, log: &TopicLog) -> LogSummary {
        let chain = log.chain();
        let record = log.ledger().store().record();
        let (stored, offloaded) = match log.phase() {
            Phase::Deleting => Default::default(),
            _ => (Amount(chain.entries(), chain.bytes() + record.attached_bytes()), offloaded_amount(record)),
        };
        let sealed = log.ledger().cursors().sealed_ledger().filter(|_| !log.outflow().may_owe);
        let tail = log.chain().bytes_of(self.pending.position.ledger);
        LogSummary {
            log_version: Some(log.ledger().store().committed_version()),
            tail,
            stored,
            offloaded,
            outflow,
            sealed,
        }
    }

    fn durable_summary(&self, log: &TopicLog) -> LogSummary {
        self.log_summary(OutflowRecord::durable(log.ledger()).map(|record| record.passed), log)
    }

    /// Whether the mark needs an update, now or once the cursors are durable.
    fn has_unwritten_usage(&self, log: &TopicLog) -> bool {
        let passed = Some(log.outflow().record.passed).filter(|passed| passed.series != 0);
        self.is_current() && self.pending.next_update(&self.log_summary(passed, log)).is_some()
    }

    pub(crate) fn is_counted(&self, log: &TopicLog) -> bool {
        self.is_current()
            && self.write != WriteState::InFlight
            && !log.outflow().may_owe
            && !self.has_unwritten_usage(log)
    }

    /// Queues unwritten usage with the accountant. Called after the topic has settled.
    pub fn report_account(&mut self, now: Mono, accountant: &mut Accountant, sweep: &mut Sweep, log: &mut TopicLog) {
        if let Some(usage) = log.take_unmarked_usage() {
            accountant.add(now, log.name().namespace(), usage);
        }
        if log.is_gone() {
            return self.hand_over_account(now, accountant, sweep, log);
        }

        let is_awaited = self.is_urgent || self.is_sweep_load || matches!(log.phase(), Phase::Deleting);
        let wanted = if is_awaited { WriteState::Urgent } else { WriteState::Scheduled };
        // A closing log reports its final usage once it is closed.
        if self.write >= wanted
            || self.outdated_version == log.ledger().store().committed_version()
            || !log.ledger().is_open()
        {
            return;
        }
        if !self.has_unwritten_usage(log) {
            self.is_urgent &= !self.is_current();
            return;
        }
        self.write = wanted;
        if is_awaited { accountant.schedule_now(log.slot()) } else { accountant.schedule(now, log.slot()) }
    }

    fn hand_over_account(&mut self, now: Mono, accountant: &mut Accountant, sweep: &mut Sweep, log: &TopicLog) {
        let is_closed = log.chain().ledgers_from(base::LedgerId(0)).all(|ledger| ledger.closed_ms.is_some())
            && log.ledger().cursors().sealed_ledger() == log.ledger().store().cursor_ledger();
        let is_whole = self.is_current() && is_closed && !log.outflow().may_owe;
        let has_work = !is_whole || log.ledger().store().record().awaits_offload(false);
        if self.keeps_mark || (self.stage != Stage::Inactive && has_work) {
            sweep.schedule(now);
        }
        // An aborted topic may have missed the confirmation of its last entries.
        if self.is_current() && self.pending.position == log.chain().last_confirmed() && log.ledger().store().is_idle()
        {
            let unloaded = UnloadedTopic {
                name: log.name().clone(),
                log: self.durable_summary(log),
                summary: self.summary.clone().filter(|_| is_whole),
                pending: std::mem::take(&mut self.pending),
            };
            accountant.adopt_unloaded(log.slot(), unloaded);
        }
    }

    /// Called by the accountant. If no update is possible now, the event that the topic waits for queues it again.
    pub fn take_mark_update(&mut self, log: &TopicLog) -> Option<MarkUpdate> {
        let is_allowed = self.is_current() && log.ledger().is_open() && log.ledger().store().is_idle();
        let update = is_allowed.then(|| self.pending.next_update(&self.durable_summary(log))).flatten();
        self.write = if update.is_some() { WriteState::InFlight } else { WriteState::Idle };
        self.is_urgent &= update.is_none();
        update
    }

    pub(crate) fn apply_update_outcome(&mut self, update: &MarkUpdate, outcome: &UpdateOutcome, log: &mut TopicLog) {
        self.write = WriteState::Idle;
        self.pending.apply_outcome(update, outcome);
        match outcome {
            UpdateOutcome::Written { .. } => (),
            UpdateOutcome::Outdated => self.outdated_version = update.log_version.unwrap_or(0),
            UpdateOutcome::MarkConflict(_) | UpdateOutcome::Retry => self.request_flush(),
        }
        log.prune_outflow();
    }

    /// Starts the deletion, which waits for accounting (I2). All clients are disconnected.
    pub(crate) fn delete_when_counted(&mut self, log: &mut TopicLog, env: &TopicEnv<'_>) {
        log.begin_deletion();
        // An inactive account belongs to a log that cannot be read, such as one without its encryption key.
        let wait = if self.stage == Stage::Inactive { Duration::ZERO } else { DELETE_TIMEOUT };
        self.work.get_or_insert_default().delete_by = Some(env.now.mono + wait);
    }

    /// Ends the accounting if a deletion need not wait for it any more (I2). True if it has.
    pub(crate) fn end_for_deletion(&mut self, log: &TopicLog, now: Mono) -> bool {
        let Some(delete_by) = self.work.as_ref().and_then(|work| work.delete_by) else { return false };
        let is_counted = self.is_counted(log);
        if !is_counted && now < delete_by {
            return false;
        }
        self.keeps_mark = !is_counted;
        self.stage = Stage::Inactive;
        self.work = None;
        true
    }

    /// The write that deletes the mark together with the topic's record.
    pub(crate) fn mark_deletion(&self, log: &TopicLog) -> Option<Write> {
        let is_deleted = self.pending.version.is_some() && !self.keeps_mark;
        is_deleted.then(|| Write::Delete { key: tenancy::keys::usage_mark_key(log.name()) })
    }
}
