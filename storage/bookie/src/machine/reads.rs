//! The read path: from the sparse index to a file range, and from its bytes to verified entries.
//!
//! Each request is served by one device read. It covers the run with the first entry and the following runs that are in order in
//! the same file, up to [`READ_BYTES_MAX`] (one run is always read whole). A long range that mostly belongs to this ledger is
//! read contiguously. Otherwise the device returns only the ledger's records (`layout/select`). Entries are slices of the
//! returned buffer unless they fill little of it; then they are copied, so that a cache that counts their bytes counts the memory
//! it holds. If the cleaner moved the entry meanwhile, the read is retried at the new location.
//!
//! **Invariants** (numbered as in `Bookie`)
//! - I4  only verified entries are returned: checksum, ledger and entry id match.

use super::files::{FileNo, file_id};
use super::pending::{ReadParams, Waiter};
use super::runs::Run;
use super::{Bookie, Fx, respond};
use crate::disk::{DiskOp, DiskReadError, ReadId, Selection};
use crate::layout::{self, DamageReport, RECORD_HEADER_BYTES, RecordScanner};
use crate::options::{BookieEffect, Damage};
use base::{EntryId, FixedMap, NodeId};
use bytes::Bytes;
use wire::bookie::{BookieResponse, ReadOutcome, StoredEntry};

/// A read of the device covers at most this much, unless one run is longer.
const READ_BYTES_MAX: u64 = 1 << 20;
/// The device rounds a shorter contiguous read up to this size.
const LONG_READ_BYTES: u64 = 256 << 10;
/// Runs in one selective read; each may cost a seek.
const SELECTED_RUNS_MAX: usize = 64;
/// Maximum retries of a read whose entry keeps being relocated.
const ATTEMPTS_MAX: u32 = 4;

#[derive(Clone, Debug, PartialEq, Eq)]
struct Span {
    file: FileNo,
    offset: u64,
    len: u32,
    only: Option<Box<Selection>>,
}

impl Span {
    /// The size of the device's response.
    fn response_bytes(&self) -> u64 {
        let Some(only) = &self.only else { return u64::from(self.len) };
        only.runs.iter().map(|run| u64::from(run.bytes)).sum()
    }
}

#[derive(Debug)]
struct InFlightRead {
    to: NodeId,
    params: ReadParams,
    span: Span,
    attempt: u32,
}

#[derive(Debug, Default)]
pub(super) struct Reads {
    in_flight: FixedMap<ReadId, InFlightRead>,
    bytes: u64,
    last_id: u64,
}

impl Reads {
    pub(super) fn next_id(&mut self) -> ReadId {
        self.last_id += 1;
        ReadId(self.last_id)
    }

    pub(super) fn abort(self, fx: &mut Fx) {
        self.in_flight.values().for_each(|read| respond_unknown(read.to, &read.params, fx));
    }

    pub(super) fn len(&self) -> usize {
        self.in_flight.len()
    }
}

impl Bookie {
    /// Serves a read: negative responses immediately, entries after the device read completes.
    pub(super) fn read(&mut self, to: NodeId, params: ReadParams, attempt: u32, fx: &mut Fx) {
        let ledger = params.ledger;
        let known = self.index.get(ledger);
        if let Some(runs) = known.as_ref().and_then(|l| l.runs.from(params.from)) {
            let span = plan_read(runs, &params);
            return self.start_read(InFlightRead { to, params, span, attempt }, fx);
        }
        if let Some(append) = self.pending.entry(ledger, params.from) {
            self.sync(ledger, fx);
            // The entry is in flight, so a negative response would soon be wrong (I3).
            if !self.pending.join(append, Waiter::Read { to, params }) {
                self.stats.overloaded_total += 1;
                respond_unknown(to, &params, fx);
            }
            return;
        }
        let accepts_loss = params.fence && self.options.unclean_recovery;
        let has_lost_cache = !self.limbo.is_global() && self.index.mark(ledger) == Some(layout::LimboMark::POWER_LOSS);
        let outcome = match known {
            _ if has_lost_cache && params.fence && !accepts_loss => ReadOutcome::NotSynced,
            _ if accepts_loss && self.may_have_lost(ledger) => ReadOutcome::GivenUp,
            _ if self.may_have_lost(ledger) && !self.index.is_deleted(ledger) => ReadOutcome::Unknown,
            Some(_) => ReadOutcome::NoSuchEntry,
            None if self.pending.has_ledger(ledger) => ReadOutcome::NoSuchEntry,
            None => ReadOutcome::NoSuchLedger,
        };
        respond(to, BookieResponse::Read { id: params.id, ledger, outcome }, fx);
    }

    fn start_read(&mut self, read: InFlightRead, fx: &mut Fx) {
        let room = self.options.pending_read_bytes_max.saturating_sub(self.reads.bytes);
        // A search for lost data would take the refusal for another failure of this entry.
        let is_probe = read.params.entries_max == 1 && self.damaged.contains(read.params.ledger, read.params.from);
        if read.span.response_bytes() > room && self.reads.len() > 0 && !is_probe {
            self.stats.overloaded_total += 1;
            return respond_unknown(read.to, &read.params, fx);
        }
        let id = self.reads.next_id();
        let Span { file, offset, len, only } = read.span.clone();
        fx.push(BookieEffect::Disk(DiskOp::Read { id, file: file_id(file), offset, len, only }));
        self.reads.bytes += read.span.response_bytes();
        self.reads.in_flight.insert(id, read);
    }

    /// Handles a completed or failed device read.
    pub(super) fn read_done(&mut self, id: ReadId, outcome: Result<Bytes, DiskReadError>, fx: &mut Fx) {
        let Some(InFlightRead { to, params, span, attempt }) = self.reads.in_flight.remove(&id) else {
            return;
        };
        self.reads.bytes -= span.response_bytes();
        let block = outcome.unwrap_or_default();
        let block_bytes = block.len();
        let walk = RecordScanner::new(block, span.offset);
        let mut found = layout::collect(walk, params.ledger, params.from, params.entries_max, params.bytes_max);
        if let Some(last) = found.entries.last() {
            self.damaged.record_read(params.ledger, params.from..=last.entry);
            // I4: `collect` returns only verified entries.
            self.stats.bytes_read_total += found.entries.iter().map(|e| e.data.len() as u64).sum::<u64>();
            release_if_mostly_unused(&mut found.entries, block_bytes);
            let outcome = ReadOutcome::Entries(found.entries);
            return respond(to, BookieResponse::Read { id: params.id, ledger: params.ledger, outcome }, fx);
        }
        let known = self.index.get(params.ledger);
        let runs = known.as_ref().and_then(|l| l.runs.from(params.from));
        let is_unmoved = runs.is_some_and(|runs| plan_read(runs, &params) == span);
        if !is_unmoved && attempt < ATTEMPTS_MAX {
            return self.read(to, params, attempt + 1, fx);
        }
        self.stats.damaged_reads_total += 1;
        if is_unmoved && self.damaged.insert_needed(params.ledger, params.from) {
            let file = file_id(span.file);
            let offset = span.offset;
            let report = DamageReport { file, offset, reason: "an entry cannot be read" };
            fx.push(BookieEffect::Damaged(Damage { report, entry: Some((params.ledger, params.from)) }));
        }
        respond_unknown(to, &params, fx); // I3: the entry is indexed, so it was stored here.
    }
}

pub(super) fn respond_unknown(to: NodeId, params: &ReadParams, fx: &mut Fx) {
    let ReadParams { id, ledger, .. } = *params;
    respond(to, BookieResponse::Read { id, ledger, outcome: ReadOutcome::Unknown }, fx);
}

/// Copies entries that use less than three quarters of the buffer they are slices of.
fn release_if_mostly_unused(entries: &mut [StoredEntry], buffer_bytes: usize) {
    let bytes: usize = entries.iter().map(|entry| entry.data.len()).sum();
    if (bytes + entries.len() * RECORD_HEADER_BYTES) * 4 >= buffer_bytes * 3 {
        return;
    }
    let mut copy = Vec::with_capacity(bytes);
    for entry in &*entries {
        copy.extend_from_slice(&entry.data.head);
        copy.extend_from_slice(&entry.data.body);
    }
    let mut copy = Bytes::from(copy);
    for entry in entries {
        entry.data.head = copy.split_to(entry.data.head.len());
        entry.data.body = copy.split_to(entry.data.body.len());
    }
}

/// Plans the device read: the first run, and the following ones that contain requested entries.
fn plan_read(runs: &[Run], params: &ReadParams) -> Span {
    let Some(first) = runs.first() else {
        unreachable!("Bookie: a read is planned over at least one run");
    };
    let offset = u64::from(first.offset);
    let length = |runs: &[Run]| runs.iter().map(Run::end_offset).max().unwrap_or(offset) - offset;
    let near = runs_to_read(runs, params, |_, run| run.end_offset().saturating_sub(offset) <= READ_BYTES_MAX);
    let own_bytes: u64 = near.iter().map(|run| u64::from(run.bytes)).sum();
    let is_dense = length(near) > LONG_READ_BYTES && own_bytes * 2 >= length(near);
    let mut spans = u64::from(first.span);
    let scattered = runs_to_read(runs, params, |count, run| {
        spans += u64::from(run.span);
        !is_dense && count < SELECTED_RUNS_MAX && spans <= READ_BYTES_MAX
    });
    let only = (scattered.len() > 1).then(|| {
        let end = EntryId(params.from.0.saturating_add(i64::from(params.entries_max.max(1))));
        let runs = scattered.iter().map(Run::in_file).collect();
        Box::new(Selection { ledger: params.ledger, entries: params.from..end, runs })
    });
    let Ok(len) = u32::try_from(length(if is_dense { near } else { scattered })) else {
        unreachable!("Bookie: a run lies within a file below 4 GiB");
    };
    Span { file: first.file, offset, len, only }
}

/// The first run, and those that follow it in the same file while more is asked for and `fits(count so far, run)`.
fn runs_to_read<'a>(runs: &'a [Run], params: &ReadParams, mut fits: impl FnMut(usize, &Run) -> bool) -> &'a [Run] {
    let mut bytes = 0;
    let ends = |(before, pair): (usize, &[Run])| {
        let first = &runs[0];
        let last = &pair[0];
        let run = &pair[1];
        bytes += u64::from(last.bytes);
        let in_order = run.file == first.file && run.first().0 == last.end() && run.offset >= first.offset;
        let is_needed =
            bytes < u64::from(params.bytes_max) && last.end() - params.from.0 < i64::from(params.entries_max);
        !(in_order && is_needed && fits(before + 1, run))
    };
    runs.windows(2).enumerate().position(ends).map_or(runs, |before| &runs[..=before])
}
