//! The bookie state machine: serves ledger clients from one log.
//!
//! Adds, fences and deletions are appended to the log device and acknowledged once they are durable. Reads go to the device
//! through the sparse index. The cleaner compacts mostly dead files.
//!
//! **States**  per ledger: unknown → open (first entry durable) → fenced (fence durable) → deleted (tombstone in flight).
//! Per bookie: writable ⇄ read-only (low space); and limbo for ledgers that may have lost records.
//!
//! **Invariants**
//! - I1  `Stored`, `Deleted` and responses to fencing requests are sent only after their record is durable.
//! - I2  once a fence is in flight, adds without the recovery flag get `Fenced`; the fencing read sees every entry that was
//!   accepted before.
//! - I3  a negative response is given only if the entry is not indexed, in flight or possibly lost; damage, overload
//!   and limbo yield `Unknown`. Only the option `unclean_recovery` waives this for limbo.
//! - I5  in-flight adds ≤ `pending_bytes_max`; reads ≤ `pending_read_bytes_max` (or one read); waiters are bounded.
//! - I6  a file is freed only when it contains nothing indexed and no in-flight append can land in it.
//! - I7  a deleted ledger accepts no more entries, even after all its records are gone: deletions since the process
//!   started are remembered, and earlier ones are looked up in the metadata store.
//!
//! **Out of scope**  Quorums and ledger metadata (`ledger`), files and threads (`disk`), repair from other replicas.
//!
//! **Tests**  `machine/tests` against a reference model with a small disk; `chaos/sim` with a faulty one.

mod caching;
mod cleaner;
mod damage;
mod files;
mod id_ranges;
mod index;
mod ledger_table;
mod limbo;
mod member;
mod orphans;
mod pending;
mod reads;
mod runs;
mod scrub;
#[cfg(test)]
mod tests;
mod unverified;

use crate::disk::{AppendId, DiskEvent, DiskOp, Placement, Record};
use crate::layout::{self, RecoveredLog};
use crate::options::{BookieEffect, BookieOptions, BookieStats};
use base::{Effects, EntryData, EntryId, LedgerId, Mono, NodeId, Now, RequestId, earliest};
use cleaner::Cleaner;
use damage::{Cause, DamagedEntries};
pub(crate) use damage::{limbo_page, missing_in};
use files::file_no;
use index::Index;
use limbo::LimboState;
pub(crate) use member::Member;
use member::MemberMut;
use pending::{AppendOp, Pending, ReadParams, Waiter};
use reads::Reads;
use scrub::Scrubber;
pub use unverified::LedgerExistence;
use unverified::UnverifiedLedgers;
use wire::bookie::{AddOutcome, BookieRequest, BookieResponse, LacOutcome};

type Fx = Effects<BookieEffect>;

/// One bookie.
#[derive(Debug)]
pub struct Bookie {
    node: NodeId,
    options: BookieOptions,
    index: Index,
    pending: Pending,
    reads: Reads,
    cleaner: Cleaner,
    scrubber: Scrubber,
    limbo: LimboState,
    damaged: DamagedEntries,
    unverified: UnverifiedLedgers,
    read_only: bool,
    /// Free and total bytes, as last reported.
    space: Option<(u64, u64)>,
    stats: BookieStats,
}

#[derive(Debug)]
struct Add {
    id: RequestId,
    ledger: LedgerId,
    entry: EntryId,
    lac: EntryId,
    recovery: bool,
    cached: bool,
    data: EntryData,
}

/// What to do with an add.
#[derive(Clone, Copy, Debug)]
enum AddDecision {
    Write,
    /// A retry of an add that is in flight.
    Join(AppendId),
    /// A retry of an add that is durable.
    AlreadyStored,
    Fenced,
    ReadOnly,
    /// The bookie is overloaded or in limbo, or the entry is invalid.
    Unknown,
}

impl Bookie {
    /// A bookie over a log that the device has just opened.
    pub fn new(node: NodeId, options: BookieOptions, log: RecoveredLog) -> Self {
        let mut index = Index::new(options.unpacked_ledgers_max);
        for file in log.files {
            index.apply_file(&file);
        }
        index.drop_idle_tombstones();
        index.files.collect_empty();
        let stats = BookieStats { damaged_at_open: log.damage.len() as u64, ..BookieStats::default() };
        let mut bookie = Self {
            node,
            cleaner: Cleaner::default(),
            scrubber: Scrubber::default(),
            reads: Reads::default(),
            pending: Pending::default(),
            limbo: LimboState::open(options.start, &log.lost, &index),
            damaged: DamagedEntries::default(),
            unverified: UnverifiedLedgers::default(),
            read_only: false,
            space: None,
            options,
            index,
            stats,
        };
        if log.has_lost_cache && !base::seeded::is_active("PowerLossUnnoticed") {
            bookie.limbo.unwritten_marks = caching::mark_power_loss(&mut bookie.index);
        }
        for report in &log.damage {
            bookie.record_damage(file_no(report.file), report.offset, report.offset + 1, Cause::Location);
        }
        bookie
    }

    /// Handles a request from `from`. The response is emitted as an effect, now or after the disk I/O completes.
    pub fn handle_request(&mut self, _now: Now, from: NodeId, request: BookieRequest, fx: &mut Fx) {
        self.record_start(fx);
        match request {
            BookieRequest::Add { id, ledger, entry, lac, recovery, cached, data } => {
                self.add(from, Add { id, ledger, entry, lac, recovery, cached, data }, fx);
            }
            BookieRequest::Sync { ledger, .. } => self.sync(ledger, fx),
            BookieRequest::Read { id, ledger, from: entry, entries_max, bytes_max, fence } => {
                let params = ReadParams { fence, id, ledger, from: entry, entries_max, bytes_max };
                if fence {
                    self.fence(ledger, Waiter::Read { to: from, params }, fx);
                } else {
                    self.read(from, params, 0, fx);
                }
            }
            BookieRequest::ReadLac { id, ledger, fence } => {
                if fence {
                    self.fence(ledger, Waiter::Lac { to: from, id, ledger }, fx);
                } else {
                    self.respond_lac(from, id, ledger, fx);
                }
            }
            BookieRequest::Delete { id, ledger } => {
                self.delete(ledger, Some(Waiter::Delete { to: from, id, ledger }), fx);
            }
            BookieRequest::Repaired { id, ledger, loss } => self.handle_repaired(from, id, ledger, loss, fx),
            BookieRequest::Limbo { id, after } => self.respond_limbo(from, id, after, fx),
            BookieRequest::Missing { id, ledger, range } => self.respond_missing(from, id, ledger, range, fx),
        }
        self.release_files(fx);
    }

    /// Handles an event from the device.
    pub fn handle_disk(&mut self, now: Now, event: DiskEvent, fx: &mut Fx) {
        match event {
            DiskEvent::Written { ids } => {
                for id in ids {
                    self.on_written(id, fx);
                }
            }
            DiskEvent::Appended { done } => {
                for (id, placement) in done {
                    self.on_appended(now, id, placement, fx);
                }
            }
            DiskEvent::Read { id, outcome } => {
                if self.cleaner.awaits(id) {
                    self.clean_block(now, outcome, fx);
                } else if self.scrubber.awaits(id) {
                    self.scrub_block(outcome, fx);
                } else {
                    self.read_done(id, outcome, fx);
                }
            }
            DiskEvent::Space { free_bytes, total_bytes } => self.update_space(free_bytes, total_bytes),
        }
        self.release_files(fx);
    }

    /// When [`Bookie::on_deadline`] must be called next.
    pub fn next_deadline(&self) -> Option<Mono> {
        let start = self.limbo.needs_write().then_some(Mono::default());
        let waiter = earliest(start, self.scrubber.next_deadline(&self.options));
        earliest(waiter, self.cleaner.next_deadline(&self.index.files))
    }

    /// Runs due work: recording a whole-disk loss, and the next cleaner and scrubber steps.
    pub fn on_deadline(&mut self, now: Now, fx: &mut Fx) {
        self.record_start(fx);
        self.clean(now, fx);
        self.scrub(now, fx);
        self.release_files(fx);
    }

    pub fn node(&self) -> NodeId {
        self.node
    }

    /// Whether adds are refused because the disk is nearly full.
    pub fn is_read_only(&self) -> bool {
        self.read_only
    }

    /// The free space below which adds are refused.
    pub fn reserve_bytes(&self) -> u64 {
        self.options.reserve_bytes
    }

    /// A snapshot of counters and sizes.
    pub fn stats(&self) -> BookieStats {
        let (log_bytes, live_bytes) = self.index.files.totals();
        BookieStats {
            log_bytes,
            live_bytes,
            files: self.index.files.len() as u64,
            limbo_ledgers: self.incomplete_ledgers().len() as u64,
            limbo: self.limbo.is_global(),
            index_points: self.index.points() as u64,
            ..self.counters()
        }
    }

    /// The statistics that take constant time: without those of files, limbo and index points.
    pub fn counters(&self) -> BookieStats {
        let (free_bytes, total_bytes) = self.space.unwrap_or_default();
        BookieStats {
            free_bytes,
            total_bytes,
            ledgers: self.index.ledger_count() as u64,
            read_only: self.read_only,
            pending_bytes: self.pending.bytes(),
            pending_reads: self.reads.len() as u64,
            ..self.stats
        }
    }

    pub(crate) fn member(&self) -> Member<'_> {
        Member(self)
    }

    pub(crate) fn member_mut(&mut self) -> MemberMut<'_> {
        MemberMut(self)
    }

    fn add(&mut self, to: NodeId, add: Add, fx: &mut Fx) {
        let Add { id, ledger, entry, .. } = add;
        if self.unverified.contains(ledger) {
            return self.defer_add(to, add, fx); // I7
        }
        // A burst of adds must not take the reserve, without which the cleaner cannot free anything.
        if self.free_bytes() < self.options.reserve_bytes {
            self.read_only = true;
        }

        let outcome = match self.decide_add(&add) {
            AddDecision::Write => return self.write_entry(to, add, fx),
            AddDecision::Join(append) => {
                // The writer has timed out, so the entry must not wait any longer for a delayed fsync.
                self.sync(ledger, fx);
                let is_waiting = self.pending.join(append, Waiter::Add { to, id });
                if is_waiting {
                    return;
                }
                self.stats.overloaded_total += 1;
                AddOutcome::Unknown
            }
            AddDecision::AlreadyStored => AddOutcome::Stored,
            AddDecision::Fenced => {
                self.stats.adds_fenced_total += 1;
                AddOutcome::Fenced
            }
            AddDecision::ReadOnly => AddOutcome::ReadOnly,
            AddDecision::Unknown => {
                self.stats.overloaded_total += 1;
                AddOutcome::Unknown
            }
        };
        respond(to, BookieResponse::Added { id, ledger, entry, outcome }, fx);
    }

    /// Appends a new entry. The response follows when the disk reports it (I1).
    fn write_entry(&mut self, to: NodeId, add: Add, fx: &mut Fx) {
        let Add { id, ledger, entry, lac, cached, data, .. } = add;
        self.stats.entries_added_total += 1;
        self.stats.bytes_added_total += data.len() as u64;

        let cached = cached && self.limbo.marks_in_flight == 0; // `caching` I2
        let record = layout::with_cached(layout::entry_record(ledger, entry, lac, data), cached);
        self.append(AppendOp::Entry { ledger, entry, lac, cached }, record, Some(Waiter::Add { to, id }), fx);

        // The ledger gets no early response until one of its cached entries is durable (`caching` I1), so that fsync is not delayed.
        if cached && !self.is_cached(ledger) {
            fx.push(BookieEffect::Disk(DiskOp::Sync));
        }
    }

    fn decide_add(&self, add: &Add) -> AddDecision {
        if self.index.was_deleted(add.ledger) {
            return AddDecision::Fenced; // I7
        }

        // Fences are checked before retries: a fenced writer must get no further acknowledgement, even of a stored entry.
        let known = self.index.get(add.ledger);
        let known = known.as_deref();
        if !add.recovery {
            // A limbo mark fences too (LimboState I3).
            let has_fence_or_mark = known.is_some_and(|ledger| ledger.fence.is_some() || ledger.mark.is_some());
            if has_fence_or_mark || self.pending.fence(add.ledger).is_some() {
                return AddDecision::Fenced; // I2
            }
            // Until the loss is measured, a ledger known here may be incomplete and an unknown one may have been fenced.
            if self.limbo.is_global() {
                return if known.is_some() { AddDecision::Fenced } else { AddDecision::Unknown };
            }
        }

        // Retries are checked before the limits, because they need no space.
        let replaces_damaged = add.recovery && self.damaged.contains(add.ledger, add.entry); // DamagedEntries I2
        if !replaces_damaged && known.is_some_and(|ledger| ledger.runs.from(add.entry).is_some()) {
            return AddDecision::AlreadyStored;
        }
        if let Some(append) = self.pending.entry(add.ledger, add.entry) {
            return AddDecision::Join(append);
        }

        if self.read_only {
            return AddDecision::ReadOnly;
        }
        let len = add.data.len() as u64;
        let is_valid = add.entry >= EntryId(0)
            && len <= u64::from(self.options.entry_bytes_max)
            && add.data.head.len() <= usize::from(u16::MAX);
        let has_capacity = self.pending.bytes() + len <= self.options.pending_bytes_max || self.pending.len() == 0;
        if !is_valid || !has_capacity {
            return AddDecision::Unknown; // I5
        }
        AddDecision::Write
    }

    /// Fences the ledger, then resumes the waiting request.
    fn fence(&mut self, ledger: LedgerId, waiter: Waiter, fx: &mut Fx) {
        let fenced = self.index.get(ledger).is_some_and(|l| l.fence.is_some());
        if fenced || self.index.is_deleted(ledger) {
            return self.resume(waiter, fx);
        }
        if let Some(append) = self.pending.fence(ledger) {
            if !self.pending.join(append, waiter) {
                self.reject_overloaded(waiter, fx);
            }
            return;
        }
        if self.pending.bytes() > 2 * self.options.pending_bytes_max {
            return self.reject_overloaded(waiter, fx);
        }
        self.append(AppendOp::Fence { ledger }, layout::fence_record(ledger), Some(waiter), fx);
    }

    fn delete(&mut self, ledger: LedgerId, waiter: Option<Waiter>, fx: &mut Fx) {
        if let Some(append) = self.pending.delete(ledger) {
            if let Some(waiter) = waiter
                && !self.pending.join(append, waiter)
            {
                self.reject_overloaded(waiter, fx);
            }
            return;
        }
        let known = self.index.delete(ledger);
        self.forget_damage(ledger);
        if !known {
            let unseen = !self.index.is_deleted(ledger) && self.pending.has_ledger(ledger);
            if !unseen {
                // Deleted before, or never seen: there is nothing to make durable.
                self.index.forget(ledger);
                if let Some(waiter) = waiter {
                    self.resume(waiter, fx);
                }
                return;
            }
            self.index.delete_unseen(ledger);
        }
        self.append(AppendOp::Delete { ledger }, layout::delete_record(ledger), waiter, fx);
    }

    fn append(&mut self, op: AppendOp, record: Record, waiter: Option<Waiter>, fx: &mut Fx) {
        let id = self.pending.begin(op, record.len() as u64, waiter);
        fx.push(BookieEffect::Disk(DiskOp::Append { id, record }));
    }

    /// Applies a durable record to the index and responds to its waiters (I1).
    fn on_appended(&mut self, now: Now, id: AppendId, placement: Placement, fx: &mut Fx) {
        let Some(done) = self.pending.finish(id) else {
            return;
        };
        self.index.files.record_written(placement);
        let file = file_no(placement.file);
        match done.op {
            AppendOp::Entry { ledger, entry, lac, cached } => {
                let kept = self.index.apply_entry(ledger, entry, lac, placement);
                if cached {
                    self.index.set_cached(ledger);
                }
                self.clear_damage(ledger, entry);
                // The ledger may have been deleted while the entry was in flight (I7).
                let outcome = if kept { AddOutcome::Stored } else { AddOutcome::Fenced };
                for waiter in done.waiters() {
                    match waiter {
                        Waiter::Add { to, id } => {
                            respond(to, BookieResponse::Added { id, ledger, entry, outcome }, fx);
                        }
                        Waiter::Delete { .. } | Waiter::Read { .. } | Waiter::Lac { .. } | Waiter::Repaired { .. } => {
                            self.resume(waiter, fx);
                        }
                    }
                }
                return;
            }
            AppendOp::Fence { ledger } => self.index.apply_fence(ledger, file),
            AppendOp::Delete { ledger } => self.index.apply_tombstone(ledger, file),
            AppendOp::Mark { ledger, mark } => {
                self.limbo.marks_in_flight -= 1;
                self.index.apply_mark(ledger, mark, file);
            }
            AppendOp::Loss { loss } => {
                self.index.apply_loss(loss, file);
                self.on_loss_durable(loss);
            }
            AppendOp::MovedEntry { .. }
            | AppendOp::MovedFence { .. }
            | AppendOp::MovedTombstone { .. }
            | AppendOp::MovedMark { .. }
            | AppendOp::MovedLoss { .. } => self.on_relocated(now, done.op, placement),
        }
        for waiter in done.waiters() {
            self.resume(waiter, fx);
        }
    }

    /// Resumes a request whose append has completed.
    fn resume(&mut self, waiter: Waiter, fx: &mut Fx) {
        match waiter {
            Waiter::Add { .. } => unreachable!("Bookie: adds wait only for their own entry"),
            Waiter::Delete { to, id, ledger } => respond(to, BookieResponse::Deleted { id, ledger }, fx),
            Waiter::Read { to, params } => self.read(to, params, 0, fx),
            Waiter::Lac { to, id, ledger } => self.respond_lac(to, id, ledger, fx),
            Waiter::Repaired { to, id, ledger } => self.respond_repaired(to, id, ledger, fx),
        }
    }

    /// Rejects a request because too many are waiting (I5).
    fn reject_overloaded(&mut self, waiter: Waiter, fx: &mut Fx) {
        self.stats.overloaded_total += 1;
        match waiter {
            Waiter::Read { to, params } => reads::respond_unknown(to, &params, fx),
            Waiter::Lac { to, id, ledger } => {
                respond(to, BookieResponse::Lac { id, ledger, outcome: LacOutcome::Unknown }, fx);
            }
            Waiter::Repaired { to, id, ledger } => self.respond_repaired(to, id, ledger, fx),
            // These get no overload response; the requester times out instead.
            Waiter::Add { .. } | Waiter::Delete { .. } => (),
        }
    }

    fn respond_lac(&mut self, to: NodeId, id: RequestId, ledger: LedgerId, fx: &mut Fx) {
        let outcome = match self.index.get(ledger) {
            Some(known) => LacOutcome::Lac { lac: known.lac, last: known.runs.last() },
            None if self.may_have_lost(ledger) => LacOutcome::Unknown,
            None => LacOutcome::NoSuchLedger,
        };
        respond(to, BookieResponse::Lac { id, ledger, outcome }, fx);
    }

    fn update_space(&mut self, free_bytes: u64, total_bytes: u64) {
        self.space = Some((free_bytes, total_bytes));
        let reserve = self.options.reserve_bytes;
        // Hysteresis of half the reserve, so that one freed file does not cause flapping.
        let needed = if self.read_only { reserve + reserve / 2 } else { reserve };
        self.read_only = self.free_bytes() < needed;
        self.cleaner.recheck();
    }

    /// The space that the appends in flight leave; unlimited until the device has reported it.
    fn free_bytes(&self) -> u64 {
        self.space.map_or(u64::MAX, |(free_bytes, _)| free_bytes.saturating_sub(self.pending.bytes()))
    }

    /// Frees every file without live data (I6).
    fn release_files(&mut self, fx: &mut Fx) {
        while let Some(file) = self.index.files.take_empty() {
            self.stats.files_freed_total += 1;
            fx.push(BookieEffect::Disk(DiskOp::Free { file: files::file_id(file) }));
            self.index.drop_idle_tombstones();
        }
    }
}

fn respond(to: NodeId, response: BookieResponse, fx: &mut Fx) {
    fx.push(BookieEffect::Respond { to, response });
}
