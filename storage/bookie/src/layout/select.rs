//! Selective reads of one ledger's records from a file range that it shares with other ledgers.
//!
//! The bookie's index gives the byte range of each run of entries, which may be mostly records of other ledgers. The first read
//! of such a range scans it and remembers where every record is. Later reads, for any ledger, fetch only their own records.
//! Topics that were written together are therefore read with at most twice their bytes, in whatever order they catch up.
//!
//! **Invariants**
//! - I1  a [`Scanned`] lists every entry record in its range, and the range starts and ends at record boundaries.
//! - I2  at most [`LOCATIONS_MAX`] locations are cached; the chunk that was scanned first is evicted first.
//!
//! **Out of scope**  Verifying entries (`collect`), choosing the runs (`machine/reads`).

use super::types::{FileId, Selection};
use super::{CHUNK_BYTES, RecordScanner, ScanStep};
use base::{EntryId, FixedMap, LedgerId};
use bytes::Bytes;
use std::collections::VecDeque;
use std::ops::Range;

/// 12 MiB of locations, which cover 512 MiB of a log with 1 KiB entries.
const LOCATIONS_MAX: usize = 512 << 10;
/// The fixed cost of one remembered chunk, in locations.
const CHUNK_COST: usize = 8;

#[derive(Clone, Copy, Debug)]
struct Location {
    ledger: LedgerId,
    entry: EntryId,
    offset: u32,
    len: u32,
}

impl Location {
    fn range(&self) -> Range<u64> {
        u64::from(self.offset)..u64::from(self.offset) + u64::from(self.len)
    }
}

/// The part of one chunk that has been scanned, and its records in file order.
#[derive(Debug)]
struct Scanned {
    range: Range<u64>,
    locations: Vec<Location>,
}

/// The locations of records in recently scanned chunks. File ids are never reused, so nothing here becomes stale.
#[derive(Debug, Default)]
pub struct RecordLocator {
    chunks: FixedMap<(FileId, u64), Scanned>,
    oldest_first: VecDeque<(FileId, u64)>,
    cost: usize,
}

/// The copy of one run's records into the result.
struct RunCopy<'a, R> {
    selection: &'a Selection,
    run: Range<u64>,
    read: &'a mut R,
    out: &'a mut Vec<u8>,
}

impl RecordLocator {
    /// The selected records, back to back. `read` returns a byte range of the file, or less if it cannot. The result ends
    /// before the first run that is damaged or unreadable, or within it.
    pub fn select(&mut self, file: FileId, selection: &Selection, mut read: impl FnMut(Range<u64>) -> Bytes) -> Bytes {
        let mut out = Vec::with_capacity(selection.runs.iter().map(|run| run.bytes as usize).sum());
        for run in &selection.runs {
            let range = u64::from(run.offset)..u64::from(run.offset) + u64::from(run.span);
            let mut copy = RunCopy { selection, run: range.clone(), read: &mut read, out: &mut out };
            let is_sparse = run.span / 3 * 2 > run.bytes;
            if !(is_sparse && self.copy_sparse(file, &mut copy).is_some()) && copy.scan(range).is_none() {
                break;
            }
        }
        out.shrink_to_fit();
        out.into()
    }

    /// Copies nothing if it meets damage, which may lie outside the run.
    fn copy_sparse(&mut self, file: FileId, copy: &mut RunCopy<'_, impl FnMut(Range<u64>) -> Bytes>) -> Option<()> {
        let key = (file, copy.run.start / CHUNK_BYTES);
        let scanned = self.chunks.entry(key).or_insert_with(|| {
            self.oldest_first.push_back(key);
            self.cost += CHUNK_COST;
            Scanned { range: copy.run.start..copy.run.start, locations: Vec::new() }
        });
        let copied = copy.out.len();
        let known = scanned.locations.len();
        let outcome = copy.extend(scanned);
        self.cost += scanned.locations.len() - known;
        if outcome.is_none() {
            copy.out.truncate(copied);
        }
        while self.cost > LOCATIONS_MAX
            && let Some(oldest) = self.oldest_first.pop_front()
        {
            self.cost -= CHUNK_COST + self.chunks.remove(&oldest).map_or(0, |gone| gone.locations.len()); // I2
        }
        outcome
    }
}

impl<R: FnMut(Range<u64>) -> Bytes> RunCopy<'_, R> {
    fn wants(&self, location: &Location) -> bool {
        location.ledger == self.selection.ledger
            && self.selection.entries.contains(&location.entry)
            && self.run.contains(&u64::from(location.offset))
    }

    /// Copies the run, and extends `scanned` to cover it (I1).
    fn extend(&mut self, scanned: &mut Scanned) -> Option<()> {
        let front = self.scan(self.run.start..scanned.range.start)?;
        let own: Vec<Range<u64>> = scanned.locations.iter().filter(|at| self.wants(at)).map(Location::range).collect();
        for adjacent in own.chunk_by(|a, b| a.end == b.start) {
            let range = adjacent.first()?.start..adjacent.last()?.end;
            let len = range.end - range.start;
            self.out.extend_from_slice(&Some((self.read)(range)).filter(|bytes| bytes.len() as u64 == len)?);
        }
        let back = self.scan(scanned.range.end..self.run.end)?;
        if !front.is_empty() || !back.is_empty() {
            scanned.locations = [front.as_slice(), &scanned.locations, &back].concat();
        }
        scanned.range = scanned.range.start.min(self.run.start)..scanned.range.end.max(self.run.end);
        Some(())
    }

    /// Reads a whole range, copies the wanted records and returns the locations of all; `None` if it is damaged or cut short.
    fn scan(&mut self, range: Range<u64>) -> Option<Vec<Location>> {
        let mut locations = Vec::new();
        if range.is_empty() {
            return Some(locations);
        }
        let block = (self.read)(range.clone());
        let mut walk = RecordScanner::new(block.clone(), range.start);
        loop {
            match walk.step() {
                ScanStep::Record { view, offset, .. } if view.is_entry() => {
                    let at = usize::try_from(offset - range.start).ok()?;
                    let offset = u32::try_from(offset).ok()?;
                    let len = u32::try_from(view.len()).ok()?;
                    let location = Location { ledger: view.ledger, entry: view.entry, offset, len };
                    if self.wants(&location) {
                        self.out.extend_from_slice(block.get(at..at + view.len())?);
                    }
                    locations.push(location);
                }
                ScanStep::Record { .. } => (),
                ScanStep::End { offset } => return (offset >= range.end).then_some(locations),
                ScanStep::Damaged { .. } => return None,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::layout::{FileRun, collect, entry_record};
    use base::EntryData;

    const RECORD_BYTES: u32 = 100;

    /// Ten entries each of four ledgers, interleaved.
    fn log() -> Vec<u8> {
        let record = |n: u8| {
            let data = EntryData::new(Bytes::new(), vec![n; 60].into());
            let record = entry_record(LedgerId(u64::from(n % 4)), EntryId(i64::from(n / 4)), EntryId::NONE, data);
            [&record.header[..], &record.body].concat()
        };
        (0..40).flat_map(record).collect()
    }

    /// The first byte of each verified entry of a ledger, and the bytes read for them.
    fn read(locator: &mut RecordLocator, file: u64, log: &[u8], ledger: u32) -> (Vec<u8>, u64) {
        let offset = ledger * RECORD_BYTES;
        let span = 37 * RECORD_BYTES;
        let bytes = 10 * RECORD_BYTES;
        let runs = vec![FileRun { first: EntryId(0), count: 10, offset, span, bytes }];
        let selection = Selection { ledger: LedgerId(ledger.into()), entries: EntryId(0)..EntryId(10), runs };
        let mut read = 0;
        let records = locator.select(FileId(file), &selection, |range| {
            read += range.end - range.start;
            Bytes::copy_from_slice(&log[range.start as usize..range.end as usize])
        });
        let found = collect(RecordScanner::new(records, 0), selection.ledger, EntryId(0), 10, u32::MAX);
        (found.entries.iter().map(|entry| entry.data.body[0]).collect(), read)
    }

    #[test]
    fn only_the_first_reader_of_a_range_reads_the_records_of_others() {
        let mut locator = RecordLocator::default();
        let log = log();
        for (ledger, expected_bytes) in [(1, 3700), (3, 1100), (0, 1000), (2, 1000), (1, 1000)] {
            let expected: Vec<u8> = (ledger..40).step_by(4).collect();
            assert_eq!(read(&mut locator, 1, &log, ledger.into()), (expected, expected_bytes), "I1: ledger {ledger}");
        }
    }

    #[test]
    fn damage_outside_a_run_does_not_affect_it() {
        let mut locator = RecordLocator::default();
        let mut log = log();
        log[37 * RECORD_BYTES as usize + 9] ^= 1;
        assert_eq!(read(&mut locator, 1, &log, 1).0.len(), 9, "the header of its last entry is damaged");
        assert_eq!(read(&mut locator, 1, &log, 0).0.len(), 10);
        assert_eq!(read(&mut locator, 1, &log, 3).0.len(), 9, "a scan cannot pass the damage");
    }

    #[test]
    fn the_oldest_chunks_are_forgotten() {
        let mut locator = RecordLocator::default();
        let log = log();
        let files = (LOCATIONS_MAX / (37 + CHUNK_COST)) as u64 + 1;
        (0..files).for_each(|file| drop(read(&mut locator, file, &log, 0)));
        assert!(locator.cost <= LOCATIONS_MAX, "I2");
        assert_eq!([files - 1, 0].map(|file| read(&mut locator, file, &log, 0).1), [1000, 3700]);
    }
}
