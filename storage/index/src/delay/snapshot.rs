//! The stored form of the index: the state of the attached set `delay`, and the snapshot in its first ledger.
//!
//! The set's other ledgers are the runs. The snapshot has the held and the cancelled positions, the reschedules, the records that
//! are in no run, and for each run its shape and the record at which it continues. Integers are big-endian.

use crate::codec::{put_position, take_position};
use crate::delay::index::{DelayIndex, Reschedule};
use crate::delay::positions::PositionSet;
use crate::delay::record::Record;
use crate::runs::RunMeta;
use base::{LedgerId, Position};
use bytes::{Buf, BufMut, Bytes};

const VERSION: u8 = 1;
/// The size of a snapshot's entries.
const ENTRY_BYTES: usize = 256 << 10;

/// The state of the attached set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SetState {
    /// The index covers the log up to this position.
    pub(crate) scanned: Position,
    /// The snapshot has cancellations or reschedules, which the log cannot restore.
    pub(crate) has_edits: bool,
}

impl SetState {
    pub(crate) fn encode(self) -> Bytes {
        let mut out = vec![VERSION, u8::from(self.has_edits)];
        put_position(&mut out, self.scanned);
        out.into()
    }

    pub(crate) fn decode(bytes: &[u8]) -> Option<Self> {
        let [VERSION, has_edits, rest @ ..] = bytes else { return None };
        Some(Self { scanned: take_position(&mut &rest[..])?, has_edits: *has_edits != 0 })
    }
}

/// A run, as a snapshot describes it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SavedRun {
    pub(crate) ledger: LedgerId,
    pub(crate) meta: RunMeta,
    /// The records before this one are released.
    pub(crate) from: Record,
}

/// The entries of a snapshot. `unwritten` are the records that are neither in `runs` nor among the index's recent ones.
pub(crate) fn encode(index: &DelayIndex, unwritten: &[Record], runs: &[SavedRun]) -> Vec<Bytes> {
    let mut out = Vec::new();
    index.held.encode(&mut out);
    index.cancelled.encode(&mut out);
    out.put_u64(index.rescheduled.len() as u64);
    for (&position, moved) in &index.rescheduled {
        put_record(&mut out, Record { due_ms: moved.due_ms, position });
        out.put_u64(moved.original_ms);
        out.put_u64(moved.changed_ms);
    }
    out.put_u64((index.recent.len() + unwritten.len()) as u64);
    index.recent.iter().chain(unwritten).for_each(|record| put_record(&mut out, *record));
    out.put_u64(runs.len() as u64);
    for run in runs {
        out.put_u64(run.ledger.0);
        out.put_u64(run.meta.rows);
        out.put_u32(run.meta.data_blocks);
        out.put_u32(run.meta.index_blocks);
        put_record(&mut out, run.from);
    }
    let all = Bytes::from(out);
    all.chunks(ENTRY_BYTES).map(|chunk| all.slice_ref(chunk)).collect()
}

/// Replaces the contents of `index` and returns the runs; `None`, without a change, if the snapshot is corrupt.
pub(crate) fn restore(entries: &[Bytes], index: &mut DelayIndex) -> Option<Vec<SavedRun>> {
    let bytes = entries.concat();
    let input = &mut &bytes[..];
    let held = PositionSet::decode(input)?;
    let cancelled = PositionSet::decode(input)?;
    let rescheduled = list(input, |input| {
        let Record { due_ms, position } = record(input)?;
        Some((
            position,
            Reschedule { due_ms, original_ms: input.try_get_u64().ok()?, changed_ms: input.try_get_u64().ok()? },
        ))
    })?;
    let recent = list(input, record)?;
    let runs = list(input, |input| {
        let ledger = LedgerId(input.try_get_u64().ok()?);
        let rows = input.try_get_u64().ok()?;
        let meta = RunMeta { rows, data_blocks: input.try_get_u32().ok()?, index_blocks: input.try_get_u32().ok()? };
        Some(SavedRun { ledger, meta, from: record(input)? })
    })?;
    index.held = held;
    index.cancelled = cancelled;
    index.rescheduled = rescheduled;
    index.recent = recent;
    Some(runs)
}

pub(crate) fn list<T, C: FromIterator<T>>(input: &mut &[u8], item: impl Fn(&mut &[u8]) -> Option<T>) -> Option<C> {
    (0..input.try_get_u64().ok()?).map(|_| item(input)).collect()
}

fn put_record(out: &mut Vec<u8>, record: Record) {
    out.put_u64(record.due_ms);
    put_position(out, record.position);
}

fn record(input: &mut &[u8]) -> Option<Record> {
    Some(Record { due_ms: input.try_get_u64().ok()?, position: take_position(input)? })
}
