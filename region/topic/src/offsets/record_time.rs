//! Search by the timestamps that Kafka's producers give their records, which have no index and need not ascend.
//!
//! A small log is scanned. In a larger one the scan starts at the first entry that was stored at the wanted time, since a record
//! is normally older than its arrival. If that finds nothing nearby, as in imported history, the rest is bisected.

use base::Position;
use entry::{EntryFormat, EntryView};
use managed::{Chain, Entry};

/// A scan covers this much of the log.
const SCAN_ENTRIES: u64 = 4_000;
const SCAN_BYTES: u64 = 4 << 20;
const READ_ENTRIES: u32 = 500;

pub(super) enum TimeStep {
    Read { from: Position, entries: u32 },
    Done(Option<Entry>),
}

#[derive(Clone, Debug)]
pub(super) struct RecordSearch {
    /// `None` finds the largest timestamp.
    pub target_ms: Option<u64>,
    /// The entries after `low` up to `high` are still to be searched.
    low: Position,
    high: Position,
    best: Option<(u64, Entry)>,
    entries_read: u64,
    bytes_read: u64,
}

/// The first of the newest entries up to `last` that one scan covers, going by the mean entry size.
pub(super) fn tail_start(chain: &Chain, last: Position) -> Position {
    let covered = (SCAN_BYTES / (chain.bytes() / chain.entries().max(1)).max(1)).clamp(1, SCAN_ENTRIES);
    let before = chain.entries().saturating_sub(chain.entries_after(last) + covered);
    chain.position_at(chain.first(), before).unwrap_or_else(|| chain.first())
}

/// The largest timestamp of a Kafka batch. Other entries count as in a Pulsar seek.
pub(super) fn time_ms(entry: &Entry) -> u64 {
    let view = EntryView::of(&entry.data).ok().filter(|view| view.format == EntryFormat::Kafka);
    view.map_or_else(|| entry::seek_time_ms(&entry.data), |view| view.publish_time_ms)
}

impl RecordSearch {
    pub(super) fn new(target_ms: Option<u64>, last: Position) -> Self {
        Self { target_ms, low: Position::EARLIEST, high: last, best: None, entries_read: 0, bytes_read: 0 }
    }

    /// Starts the scan, or continues it after a batch whose matching records are deleted.
    pub(super) fn scan(&mut self, from: Position, last: Position) -> TimeStep {
        self.high = last;
        if from > last { TimeStep::Done(None) } else { TimeStep::Read { from, entries: READ_ENTRIES } }
    }

    /// Takes the result of the last read.
    pub(super) fn step(&mut self, entries: Vec<Entry>, chain: &Chain) -> TimeStep {
        let before = (self.low, self.high);
        for entry in entries {
            if entry.position > self.high {
                break;
            }
            self.entries_read += 1;
            self.bytes_read += entry.data.body.len() as u64;
            let time = time_ms(&entry);
            if self.target_ms.is_some_and(|target| time >= target) {
                (self.high, self.best) = (entry.position.previous(), Some((time, entry)));
                break;
            }
            self.low = entry.position;
            if self.target_ms.is_none() && self.best.as_ref().is_none_or(|(best, _)| time > *best) {
                self.best = Some((time, entry));
            }
        }
        let left = chain.entries_after(self.low).saturating_sub(chain.entries_after(self.high));
        // The compacted log cannot be bisected, so the scan continues to its end.
        let is_compacted = chain.is_dropped(self.low);
        let has_budget = is_compacted || self.entries_read < SCAN_ENTRIES && self.bytes_read < SCAN_BYTES;
        let next = match (self.target_ms, &self.best) {
            _ if before == (self.low, self.high) || self.low >= self.high => None,
            (Some(_), Some(_)) if has_budget || self.low == Position::EARLIEST => None,
            (Some(_), _) if !has_budget => {
                chain.position_at(chain.next(self.low), left / 2).filter(|_| left > 0).map(|middle| (middle, 1))
            }
            _ => Some((self.low.next(), READ_ENTRIES)),
        };
        match next {
            Some((from, entries)) => TimeStep::Read { from, entries },
            None => TimeStep::Done(self.best.take().map(|(_, entry)| entry)),
        }
    }
}
