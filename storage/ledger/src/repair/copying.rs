//! Batched copying of one fragment's entries to the replacement bookies.
//!
//! **States**  Pausing → Querying (the targets' missing entries) → Pausing → Reading → Writing → Pausing → …;  Reading →
//! Searching (for the next readable entry) → Pausing.
//!
//! **Invariants**
//! - I1  the next batch is read only when every write of the previous one is durable.
//! - I2  an entry goes to exactly those targets whose slot is in its write set, and only when it is missing there.
//! - I3  an entry is skipped only after a read failed on every replica, and is recorded: the fragment is complete except
//!   for these.
//! - I4  entries are skipped at most [`SKIPS_MAX`] times and for at most [`SKIP_TIME_MAX`]; then all the rest is skipped.

use super::search::Search;
use super::targets::Targets;
use super::{RepairEffects, RepairOptions};
use crate::{LedgerEffect, ReplicationConfig, RequestIds};
use base::{EntryData, EntryId, LedgerId, Mono, NodeId, Now, RequestId};
use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;
use wire::bookie::{AddOutcome, BookieRequest, EntryRange};

/// Maximum entries per batch, however small they are.
const BATCH_ENTRIES: i64 = 4_096;
/// Maximum number of times that unreadable entries are skipped in one fragment.
const SKIPS_MAX: u32 = 1_000;
/// Maximum time spent skipping in one fragment. A later repair queries its targets and continues.
const SKIP_TIME_MAX: Duration = Duration::from_secs(60);

/// The next action.
#[derive(Debug)]
pub(super) enum CopyStep {
    /// A request is in flight, or the rate limit applies.
    Wait,
    /// Query the targets for their missing entries.
    QueryMissing,
    Read {
        from: EntryId,
        entries_max: u32,
    },
    /// Nothing is left.
    Copied,
}

/// A replica write that is not durable yet.
#[derive(Debug)]
struct PendingWrite {
    entry: EntryId,
    to: NodeId,
    data: EntryData,
}

#[derive(Debug)]
enum Stage {
    /// Not before this.
    Pausing(Mono),
    Querying {
        deadline: Mono,
    },
    Reading,
    Searching(Search),
    Writing {
        missing: VecDeque<PendingWrite>,
        deadline: Mono,
    },
}

/// The copying of one fragment.
#[derive(Debug)]
pub(super) struct FragmentCopy {
    ledger: LedgerId,
    options: RepairOptions,
    first: EntryId,
    /// One above the last entry.
    end: EntryId,
    targets: Targets,
    /// Everything below is durable on its targets, or unreadable.
    next: EntryId,
    stage: Stage,
    /// Skipped entries (I3), in order.
    unreadable: Vec<EntryRange>,
    skips: u32,
    skip_deadline: Option<Mono>,
    /// Bookies that did not respond to a `Missing` request.
    unresponsive: BTreeSet<NodeId>,
}

impl FragmentCopy {
    /// `missing`: exactly the entries that the targets are missing; with `None` they are queried.
    pub(super) fn new(
        ledger: LedgerId,
        replication: ReplicationConfig,
        options: RepairOptions,
        (first, end): (EntryId, EntryId),
        slots: Vec<(u32, NodeId)>,
        missing: Option<&[EntryRange]>,
    ) -> Self {
        let targets = match missing {
            Some(missing) => Targets::with_missing(replication, slots, missing, end),
            None => Targets::unknown(replication, slots, first),
        };
        Self {
            ledger,
            options,
            first,
            end,
            targets,
            next: first,
            stage: Stage::Pausing(Mono::default()),
            unreadable: Vec::new(),
            skips: 0,
            skip_deadline: None,
            unresponsive: BTreeSet::new(),
        }
    }

    pub(super) fn first(&self) -> EntryId {
        self.first
    }

    pub(super) fn end(&self) -> EntryId {
        self.end
    }

    /// Slots, and the bookies that take them.
    pub(super) fn slots(&self) -> Vec<(u32, NodeId)> {
        self.targets.slots()
    }

    /// The entries that could not be copied.
    pub(super) fn unreadable(&self) -> &[EntryRange] {
        &self.unreadable
    }

    pub(super) fn is_complete(&self) -> bool {
        let known = self.targets.known_until() >= self.end && self.targets.next_missing(self.next).is_none();
        known && !self.is_writing()
    }

    pub(super) fn is_writing(&self) -> bool {
        matches!(self.stage, Stage::Writing { .. })
    }

    /// Whether the fragment's end is unknown; only with a seeded bug.
    pub(super) fn is_unbounded(&self) -> bool {
        self.end == EntryId(i64::MAX - 1)
    }

    pub(super) fn end_here(&mut self) {
        self.end = self.next;
        self.targets.limit(self.end);
        self.stage = Stage::Pausing(Mono::default());
    }

    pub(super) fn next_step(&mut self, now: Now, throttled_until: Mono) -> CopyStep {
        // Seeded bug (LedgerRepair I2): a replacement takes its slot before every entry is durable on it.
        let early = base::seeded::is_active("Ledger(RepairSwapsEarly)") && self.next > self.first;
        match &mut self.stage {
            Stage::Writing { .. } | Stage::Pausing(_) if early => CopyStep::Copied,
            Stage::Querying { .. } | Stage::Reading | Stage::Searching(_) | Stage::Writing { .. } => CopyStep::Wait,
            Stage::Pausing(until) => match self.targets.next_missing(self.next) {
                None if self.targets.known_until() < self.end => CopyStep::QueryMissing,
                None => CopyStep::Copied,
                Some(range) => {
                    *until = throttled_until.max(*until);
                    if now.mono < *until {
                        return CopyStep::Wait;
                    }
                    self.next = range.first;
                    self.stage = Stage::Reading;
                    let entries_max = (range.end.0 - range.first.0).min(BATCH_ENTRIES);
                    CopyStep::Read { from: range.first, entries_max: u32::try_from(entries_max).unwrap_or(1) }
                }
            },
        }
    }

    /// Queries (or re-queries) the targets for missing entries beyond the known range. Returns one that has yet to respond.
    pub(super) fn query_missing(&mut self, now: Now, ids: &mut RequestIds, fx: &mut RepairEffects) -> Option<NodeId> {
        self.stage = Stage::Querying { deadline: now.mono + self.options.request_timeout };
        let range = EntryRange { first: self.targets.known_until(), end: self.end };
        self.targets.query(self.ledger, range, ids, fx)
    }

    /// Handles a bookie's list of missing entries.
    pub(super) fn handle_missing(&mut self, now: Now, id: RequestId, until: EntryId, missing: Vec<EntryRange>) {
        match &mut self.stage {
            Stage::Querying { .. } => {
                if self.targets.handle_missing(id, until, missing) {
                    self.stage = Stage::Pausing(Mono::default());
                }
            }
            Stage::Searching(search) => {
                search.handle_missing(id, until, &missing);
                self.end_search(now);
            }
            Stage::Pausing(_) | Stage::Reading | Stage::Writing { .. } => (),
        }
    }

    /// Writes a batch that was read.
    pub(super) fn write(
        &mut self,
        now: Now,
        entries: Vec<(EntryId, EntryData)>,
        ids: &mut RequestIds,
        fx: &mut RepairEffects,
    ) {
        let mut missing = VecDeque::new();
        for (entry, data) in entries {
            assert!(entry >= self.next && entry < self.end, "FragmentCopy I1: {entry} in {}..{}", self.next, self.end);
            self.next = entry.next();
            let writes = self.targets.targets_for(entry).map(|to| PendingWrite { entry, to, data: data.clone() }); // I2
            missing.extend(writes);
        }
        self.stage = Stage::Writing { missing, deadline: now.mono };
        self.resend_overdue(now, ids, fx);
        self.finish_batch();
    }

    /// Pauses after a failed read.
    pub(super) fn pause(&mut self, now: Now) {
        self.stage = Stage::Pausing(now.mono + self.options.request_timeout);
    }

    /// Skips an entry that is unreadable on every replica, and searches `bookies` for the next readable one.
    pub(super) fn skip_unreadable(
        &mut self,
        now: Now,
        bookies: &BTreeSet<NodeId>,
        ids: &mut RequestIds,
        fx: &mut RepairEffects,
    ) {
        let until = *self.skip_deadline.get_or_insert(now.mono + SKIP_TIME_MAX);
        self.skips += 1;
        if self.skips > SKIPS_MAX || now.mono > until {
            return self.skip_rest(); // I4
        }
        let deadline = now.mono + self.options.request_timeout;
        let range = EntryRange { first: self.next.next(), end: self.targets.known_until().max(self.next.next()) };
        let sources = bookies.difference(&self.unresponsive).filter(|_| range.first < range.end).copied();
        self.stage = Stage::Searching(Search::start(self.ledger, range, sources, deadline, ids, fx));
        self.end_search(now);
    }

    fn end_search(&mut self, now: Now) {
        let Stage::Searching(search) = &self.stage else { return };
        if !search.is_done() && now.mono < search.deadline() {
            return;
        }
        self.unresponsive.extend(search.unresponsive());
        let found = search.found();
        self.skip_below(found);
    }

    fn skip_rest(&mut self) {
        self.targets.assume_missing(self.end);
        self.skip_below(self.end);
    }

    /// Records the missing entries below `below` as unreadable (I3).
    fn skip_below(&mut self, below: EntryId) {
        while let Some(range) = self.targets.next_missing(self.next).filter(|range| range.first < below) {
            let end = range.end.min(below);
            match self.unreadable.last_mut() {
                Some(last) if last.end == range.first => last.end = end,
                Some(_) | None => self.unreadable.push(EntryRange { first: range.first, end }),
            }
            self.next = end;
        }
        self.next = self.next.max(below);
        self.stage = Stage::Pausing(Mono::default());
    }

    /// Handles a bookie's response; returns the bytes that newly became durable.
    ///
    /// # Errors
    /// The bookie, if it is read-only.
    pub(super) fn handle_added(
        &mut self,
        from: NodeId,
        entry: EntryId,
        outcome: AddOutcome,
    ) -> Result<Option<usize>, NodeId> {
        let Stage::Writing { missing, .. } = &mut self.stage else { return Ok(None) };
        let Some(index) = missing.iter().position(|write| write.to == from && write.entry == entry) else {
            return Ok(None);
        };
        match outcome {
            AddOutcome::Stored => {
                let write = missing.remove(index); // Responses come in order, so this is nearly always the front.
                self.finish_batch();
                Ok(write.map(|write| write.data.len()))
            }
            AddOutcome::ReadOnly => Err(from),
            // Unknown outcome, or deleted on that bookie (the metadata will show it): the timeout retries.
            AddOutcome::Unknown | AddOutcome::Fenced | AddOutcome::Written => Ok(None),
        }
    }

    fn finish_batch(&mut self) {
        if matches!(&self.stage, Stage::Writing { missing, .. } if missing.is_empty()) {
            self.stage = Stage::Pausing(Mono::default());
        }
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        match &self.stage {
            Stage::Pausing(until) => Some(*until),
            Stage::Reading => None, // The reader has its own.
            Stage::Searching(search) => Some(search.deadline()),
            Stage::Querying { deadline } | Stage::Writing { deadline, .. } => Some(*deadline),
        }
    }

    /// Retries timed-out requests. Returns one of the bookies that have yet to respond.
    pub(super) fn on_deadline(&mut self, now: Now, ids: &mut RequestIds, fx: &mut RepairEffects) -> Option<NodeId> {
        match &self.stage {
            Stage::Querying { deadline } if *deadline <= now.mono => self.query_missing(now, ids, fx),
            Stage::Searching(_) => {
                self.end_search(now);
                None
            }
            Stage::Writing { .. } => self.resend_overdue(now, ids, fx),
            Stage::Querying { .. } | Stage::Pausing(_) | Stage::Reading => None,
        }
    }

    /// Resends timed-out writes. Returns one of the bookies that have yet to respond.
    fn resend_overdue(&mut self, now: Now, ids: &mut RequestIds, fx: &mut RepairEffects) -> Option<NodeId> {
        let Stage::Writing { missing, deadline } = &mut self.stage else { return None };
        if now.mono < *deadline {
            return None;
        }
        *deadline = now.mono + self.options.request_timeout;
        for PendingWrite { entry, to, data } in missing.iter() {
            let id = ids.allocate();
            let ledger = self.ledger;
            let data = data.clone();
            // Everything below a settled entry is confirmed.
            let lac = entry.previous();
            let entry = *entry;
            let request = BookieRequest::Add { id, ledger, entry, lac, recovery: true, cached: false, data };
            fx.push(LedgerEffect::Bookie { to: *to, request });
        }
        missing.front().map(|write| write.to)
    }
}
