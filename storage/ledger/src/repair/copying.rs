//! Copies the entries of one fragment to the bookies that take the places of lost ones, batch by batch.
//!
//! **States**  Pausing → Asking (what the bookies lack) → Pausing → Reading → Writing → Pausing → …;  Reading → Searching
//! (behind an entry that no copy gives) → Pausing.
//!
//! **Invariants**
//! - I1  the next batch is read only when every copy of the one before is durable.
//! - I2  an entry goes to exactly those targets whose slot is in its write set, and only when it is missing there.
//! - I3  an entry is passed over only after a read that no copy answered, and is remembered: the fragment is complete but
//!   for these.
//! - I4  entries are passed over at most [`SKIPS_MAX`] times and no longer than [`SKIP_TIME_MAX`]; then all the rest is.

use super::search::Search;
use super::targets::Targets;
use super::{RepairEffects, RepairOptions};
use crate::{LedgerEffect, ReplicationConfig, RequestIds, SeededBug};
use base::{EntryData, EntryId, LedgerId, Mono, NodeId, Now, RequestId};
use std::collections::BTreeSet;
use std::time::Duration;
use wire::bookie::{AddOutcome, BookieRequest, EntryRange};

/// Entries in one batch at most, however small they are.
const BATCH_ENTRIES: i64 = 4_096;
/// How often entries that no copy gives are passed over in one fragment …
const SKIPS_MAX: u32 = 1_000;
/// … and for how long: whoever comes later knows by then what its bookies lack.
const SKIP_TIME_MAX: Duration = Duration::from_secs(60);

/// What can be done now.
#[derive(Debug)]
pub(super) enum CopyStep {
    /// Something is under way, or it is too early.
    Wait,
    /// What the targets lack from here on.
    QueryMissing,
    Read {
        from: EntryId,
        entries_max: u32,
    },
    /// Nothing is left.
    Copied,
}

/// One copy that is not durable yet.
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
        missing: Vec<PendingWrite>,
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
    /// What no copy gave (I3), in order.
    unreadable: Vec<EntryRange>,
    skips: u32,
    skip_deadline: Option<Mono>,
    /// Who was asked what it lacks and said nothing.
    unresponsive: BTreeSet<NodeId>,
}

impl FragmentCopy {
    /// `lacks`: exactly what the targets lack; `None` asks them.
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

    /// What could not be copied.
    pub(super) fn unreadable(&self) -> &[EntryRange] {
        &self.unreadable
    }

    pub(super) fn is_complete(&self) -> bool {
        let known = self.targets.known_until() >= self.end && self.targets.next_missing(self.next).is_none();
        known && !matches!(self.stage, Stage::Writing { .. })
    }

    /// Seeded bug: nobody knows where the fragment ends.
    pub(super) fn is_unbounded(&self) -> bool {
        self.end == EntryId(i64::MAX - 1)
    }

    pub(super) fn end_here(&mut self) {
        self.end = self.next;
        self.targets.limit(self.end);
        self.stage = Stage::Pausing(Mono::default());
    }

    pub(super) fn next_step(&mut self, now: Now, throttled_until: Mono) -> CopyStep {
        let early = self.options.seeded.has(SeededBug::RepairSwapsEarly) && self.next > self.first;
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

    /// Asks the targets what they lack behind what is known; again those that did not answer in time. One that owes an answer.
    pub(super) fn query_missing(&mut self, now: Now, ids: &mut RequestIds, fx: &mut RepairEffects) -> Option<NodeId> {
        self.stage = Stage::Querying { deadline: now.mono + self.options.request_timeout };
        let range = EntryRange { first: self.targets.known_until(), end: self.end };
        self.targets.query(self.ledger, range, ids, fx)
    }

    /// What a bookie lacks.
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

    /// A batch was read: writes it.
    pub(super) fn write(
        &mut self,
        now: Now,
        entries: Vec<(EntryId, EntryData)>,
        ids: &mut RequestIds,
        fx: &mut RepairEffects,
    ) {
        let mut missing = Vec::new();
        for (entry, data) in entries {
            assert!(entry >= self.next && entry < self.end, "Copying I1: {entry} in {}..{}", self.next, self.end);
            self.next = entry.next();
            let writes = self.targets.targets_for(entry).map(|to| PendingWrite { entry, to, data: data.clone() }); // I2
            missing.extend(writes);
        }
        self.stage = Stage::Writing { missing, deadline: now.mono };
        self.resend_overdue(now, ids, fx);
        self.finish_batch();
    }

    /// The batch could not be read: pauses.
    pub(super) fn pause(&mut self, now: Now) {
        self.stage = Stage::Pausing(now.mono + self.options.request_timeout);
    }

    /// The next entry cannot be read from any copy: looks for one behind it, on these bookies.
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

    /// What lacks below `below` stays as it is (I3).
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

    /// Takes one bookie's answer: how many bytes are durable there now, if that is new.
    ///
    /// # Errors
    /// The bookie takes no copies.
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
                let write = missing.swap_remove(index);
                self.finish_batch();
                Ok(Some(write.data.len()))
            }
            AddOutcome::ReadOnly => Err(from),
            // No outcome, or deleted there, which the metadata will say: the deadline asks again.
            AddOutcome::Unknown | AddOutcome::Fenced => Ok(None),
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

    /// Asks again what was not answered in time; one of the bookies that owe an answer.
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

    /// Sends the copies again that were not answered in time; one of the bookies that owe an answer.
    fn resend_overdue(&mut self, now: Now, ids: &mut RequestIds, fx: &mut RepairEffects) -> Option<NodeId> {
        let Stage::Writing { missing, deadline } = &mut self.stage else { return None };
        if now.mono < *deadline {
            return None;
        }
        *deadline = now.mono + self.options.request_timeout;
        for PendingWrite { entry, to, data } in missing.iter() {
            let (id, ledger, data) = (ids.allocate(), self.ledger, data.clone());
            // Everything below a settled entry is confirmed.
            let (entry, lac) = (*entry, entry.previous());
            let request = BookieRequest::Add { id, ledger, entry, lac, recovery: true, data };
            fx.push(LedgerEffect::Bookie { to: *to, request });
        }
        missing.first().map(|write| write.to)
    }
}
