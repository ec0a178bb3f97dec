//! The first offset of a log, for consumers that read by offset.
//!
//! A deletion of records raises it, as an owner record of the cursor ledger. Retention then ends for the entries before it, while
//! subscriptions and links keep what they have not acknowledged.
//!
//! The record has the offset and the position, then the recent deletions, which earlier versions ignore and drop. Another record has the
//! gaps that failovers have left in an exact copy (ADR 0065), each as its first offset and its end.

use base::{LedgerId, Position};
use bytes::{Buf, BufMut, Bytes};
use managed::{ManagedLedger, RecordChange};
use std::ops::Range;
use storage_index::compacted::CompactedLog;

const KEY: &[u8] = b"start";
const GAPS_KEY: &[u8] = b"jumped";
const GAPS_MAX: usize = 64;
const DELETIONS_MAX: usize = 256;
/// The size of the record without the deletions.
const START_BYTES: usize = 24;

/// The start of a log after a deletion of records.
#[derive(Clone, Copy, Debug)]
pub struct LogStart {
    pub offset: u64,
    /// The entries up to here have only lower offsets.
    pub after: Position,
}

impl LogStart {
    /// The newest value, which may not be durable yet.
    pub fn of(ledger: &ManagedLedger) -> Option<Self> {
        let mut value = &ledger.cursors().owner_records(KEY).next()?.1[..];
        let offset = value.try_get_u64().ok()?;
        let ledger = LedgerId(value.try_get_u64().ok()?);
        Some(Self { offset, after: Position::new(ledger, value.try_get_i64().ok()?) })
    }

    /// The change that stores it. The start never moves back.
    pub fn change(self, ledger: &ManagedLedger, wall_ms: u64) -> RecordChange {
        let Self { offset, after } = Self::of(ledger).filter(|stored| stored.offset > self.offset).unwrap_or(self);
        let history = with_deletion(deletions(ledger), deleted_before(ledger)..offset, wall_ms);
        let numbers = [offset, after.ledger.0, after.entry.0.cast_unsigned()].into_iter();
        let value = numbers.chain(history.into_iter().flat_map(<[u64; 2]>::from)).flat_map(u64::to_be_bytes).collect();
        RecordChange::Put { key: Bytes::from_static(KEY), value }
    }
}

/// The records before this offset have been deleted on request.
pub fn deleted_before(ledger: &ManagedLedger) -> u64 {
    LogStart::of(ledger).map_or(0, |start| start.offset)
}

/// The recent values of [`deleted_before`], oldest first, each with the time from which it applied. For point-in-time restores.
pub fn deletions(ledger: &ManagedLedger) -> Vec<(u64, u64)> {
    let record = ledger.cursors().owner_records(KEY).next();
    let mut rest = record.as_ref().and_then(|(_, value)| value.get(START_BYTES..)).unwrap_or_default();
    std::iter::from_fn(|| rest.try_get_u64().ok().zip(rest.try_get_u64().ok())).collect()
}

fn with_deletion(mut history: Vec<(u64, u64)>, deleted: Range<u64>, wall_ms: u64) -> Vec<(u64, u64)> {
    if !deleted.is_empty() {
        history.extend((deleted.start == 0).then_some((0, 0)));
        history.push((deleted.end, history.last().map_or(wall_ms, |(_, last_ms)| wall_ms.max(*last_ms))));
    }
    history.split_off(history.len().saturating_sub(DELETIONS_MAX))
}

/// The offset from which on neither retention nor a deletion has removed a record; `u64::MAX` if they have removed all.
///
/// It follows the ledgers that were freed in the middle of the log, because a consumer would pass over them without an error.
/// `is_whole`: the log has lost no entry, so offsets before its first one are a harmless gap.
pub fn start_offset(ledger: &ManagedLedger, compacted: &CompactedLog, is_whole: bool) -> u64 {
    let chain = ledger.chain();
    let summary = compacted.summary();
    // Only Kafka's `cleanup.policy` records the first offset of a compacted log.
    let retained = if let Some(kafka) = summary.and_then(|summary| summary.kafka) {
        kafka.start_offset
    } else if is_whole || summary.is_some_and(|summary| summary.entries > 0) {
        0
    } else if chain.entries_after(chain.dropped_up_to()) == 0 {
        u64::MAX
    } else {
        managed::first_index(chain, ledger.store().record()).unwrap_or(0)
    };
    before_gaps(retained, ledger).max(deleted_before(ledger))
}

/// The change that records the offsets which a failover has skipped, unless there are none.
pub fn add_gap(ledger: &ManagedLedger, gap: Range<u64>) -> Option<RecordChange> {
    if gap.is_empty() {
        return None;
    }
    let mut value = Vec::new();
    for gap in [gap].into_iter().chain(gaps(ledger)).take(GAPS_MAX) {
        value.put_u64(gap.start);
        value.put_u64(gap.end);
    }
    Some(RecordChange::Put { key: GAPS_KEY.into(), value: value.into() })
}

/// How many of these offsets failovers have skipped.
pub fn skipped_within(offsets: &Range<u64>, ledger: &ManagedLedger) -> u64 {
    gaps(ledger).map(|gap| gap.end.min(offsets.end).saturating_sub(gap.start.max(offsets.start))).sum()
}

/// The offsets that failovers have skipped, newest first.
pub fn gaps(ledger: &ManagedLedger) -> impl Iterator<Item = Range<u64>> {
    let mut rest = ledger.cursors().owner_record(GAPS_KEY).map(|value| &value[..]).unwrap_or_default();
    std::iter::from_fn(move || Some(rest.try_get_u64().ok()?..rest.try_get_u64().ok()?))
}

/// A consumer in the gaps that directly precede the first record has missed nothing.
fn before_gaps(first: u64, ledger: &ManagedLedger) -> u64 {
    let is_at_end = |gap: &Range<u64>| ledger.chain().next_index().is_none_or(|next| next <= gap.end);
    let precedes = |gap: &Range<u64>, first| gap.end == first || (first == u64::MAX && is_at_end(gap));
    gaps(ledger).fold(first, |first, gap| if precedes(&gap, first) { gap.start } else { first })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_history_of_deletions_is_bounded_and_starts_at_zero_only_if_it_is_complete() {
        let first = with_deletion(Vec::new(), 0..5, 100);
        assert_eq!(with_deletion(first.clone(), 5..5, 200), [(0, 0), (5, 100)]);
        assert_eq!(with_deletion(Vec::new(), 5..7, 200), [(7, 200)]);
        let long = (5..900).fold(first, |history, offset| with_deletion(history, offset..offset + 1, 90));
        assert_eq!((long.len(), long.last()), (DELETIONS_MAX, Some(&(900, 100))));
    }
}
