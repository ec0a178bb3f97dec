//! The part of a point-in-time restore that needs the indexes of segments: which entries are excluded, and where each log starts and ends.
//!
//! An entry is *late* if the earlier backup lacks it and the region stored it after the point in time.
//!
//! **Invariants**
//! - I1  a transaction with a late entry in any log is excluded from all logs, also if that log is not restored.
//! - I2  where an index, a late entry or the time of a deletion is needed and unknown, the result has an omission.
//! - I3  no log ends below the offset at which it ended at that time.

use crate::index::Row;
use crate::manifest::{GroupPosition, Log, Manifest, Run, Segment};
use crate::missing::Omission;
use crate::region::REQUESTS_MAX;
use base::{Position, TopicName, TxnId};
use client::exit::Failure;
use futures_util::{StreamExt, TryStreamExt, stream};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug)]
pub(super) struct Timeline {
    at_ms: u64,
    /// By name and creation time.
    logs: BTreeMap<(TopicName, u64), History>,
    /// The segments that may have late entries of transactions, each with [`History::end`].
    late_segments: Vec<(TopicName, Segment, Option<Position>)>,
    /// A subscription or a group has advanced after the earlier backup.
    has_later_acks: bool,
    /// A log that may have had late entries whose transactions the backups do not show.
    incomplete: Option<TopicName>,
}

/// What the backups tell about one log.
#[derive(Clone, Debug, Default)]
struct History {
    /// The last entry of the earlier backup.
    end: Option<Position>,
    /// The first entry that the earlier backup excludes.
    open: Option<Position>,
    lacks_index: bool,
    start: Start,
    /// The first segment with a late entry.
    first_late: Option<Segment>,
    /// The end of the log in the last backup.
    end_offset: u64,
}

/// The transactions with late entries.
struct LateTransactions<'a> {
    known: BTreeSet<TxnId>,
    /// A log that may have had others.
    incomplete: Option<&'a TopicName>,
}

/// The first offset that `DeleteRecords` had left at the point in time.
#[derive(Clone, Copy, Debug, Default)]
enum Start {
    #[default]
    Unchanged,
    Offset(u64),
    Unknown,
}

/// Reads the index of a segment; `None` if it is missing or damaged.
pub(super) trait ReadIndex: AsyncFn(&TopicName, &Segment) -> Result<Option<Vec<Row>>, Failure> {}
impl<F: AsyncFn(&TopicName, &Segment) -> Result<Option<Vec<Row>>, Failure>> ReadIndex for F {}

impl History {
    /// Whether the earlier backup leaves it open if the entry is restored.
    fn is_undecided(&self, position: Position) -> bool {
        Some(position) > self.end || self.open.is_some_and(|open| open <= position)
    }
}

impl Start {
    fn at(earlier: &Log, later: &Log, at_ms: u64) -> Self {
        let known =
            earlier.deletions.last().map(|(offset, _)| *offset).or_else(|| earlier.start.is_none().then_some(0));
        // Earlier versions record only a position, which all trimmed offsets share.
        let is_same_record = later.start == earlier.start
            && (later.trimmed == earlier.trimmed || later.start.as_ref().map(|start| start.entry) > later.trimmed);
        match (later.deletions.iter().rfind(|(_, since_ms)| *since_ms <= at_ms), later.deletions.first()) {
            (Some(&(offset, _)), _) if Some(offset) > known => Self::Offset(offset),
            (Some(_), _) => Self::Unchanged,
            (None, Some(&(oldest, _))) if Some(oldest) == known => Self::Unchanged,
            (None, Some(_)) if known.is_none() && is_same_record => Self::Unchanged,
            (None, None) if later.start.is_none() || is_same_record => Self::Unchanged,
            (None, _) => Self::Unknown,
        }
    }
}

impl Timeline {
    /// `later` is sorted oldest first.
    pub(super) fn new(base: Option<&Manifest>, later: &[Manifest], at_ms: u64) -> Self {
        let incomplete = absent_log(base, later, at_ms).cloned();
        let mut timeline =
            Self { at_ms, logs: BTreeMap::new(), late_segments: Vec::new(), has_later_acks: false, incomplete };
        let empty = Log::default();
        for (name, log) in later.iter().flat_map(|manifest| &manifest.contents.logs) {
            let earlier = base.and_then(|base| base.contents.logs.get(name));
            let earlier = earlier.filter(|earlier| earlier.created_ms == log.created_ms).unwrap_or(&empty);
            let history = timeline.logs.entry((name.clone(), log.created_ms)).or_default();
            history.end = earlier.pieces.last().map(Segment::end);
            history.open = earlier.excluded.first().map(|&(ledger, first, _)| Position::new(ledger, first));
            history.start = Start::at(earlier, log, at_ms);
            history.end_offset = log.offsets.map_or(history.end_offset, |offsets| offsets.end);
            for segment in log.pieces.iter().filter(|segment| Some(segment.end()) > history.end) {
                history.lacks_index |= segment.index.is_none();
                if segment.index.is_some_and(|index| index.last_ms > at_ms) {
                    history.first_late.get_or_insert_with(|| segment.clone());
                }
                if segment.index.is_some_and(|index| index.has_transactions && index.last_ms > at_ms) {
                    timeline.late_segments.push((name.clone(), segment.clone(), history.end));
                }
            }
            if !name.is_system() && (history.lacks_index || may_lack_late_entries(earlier, log, at_ms)) {
                timeline.incomplete = Some(name.clone());
            }
            timeline.has_later_acks |= log.groups != earlier.groups
                || log.subscriptions.iter().any(|(name, own)| {
                    earlier.subscriptions.get(name).is_none_or(|was| was.acknowledged != own.acknowledged)
                });
        }
        timeline
    }

    /// Completes the logs that `point_in_time` has combined.
    pub(super) async fn apply(
        &self,
        logs: &mut BTreeMap<TopicName, Log>,
        read: &impl ReadIndex,
    ) -> Result<Vec<Omission>, Failure> {
        let mut late = BTreeSet::new();
        let mut unread = BTreeSet::new();
        let reads = stream::iter(&self.late_segments)
            .map(async |(name, segment, end)| read(name, segment).await.map(|rows| (name, *end, rows)));
        let mut reads = reads.buffer_unordered(REQUESTS_MAX);
        while let Some((name, end, rows)) = reads.try_next().await? {
            unread.extend(rows.is_none().then_some(name));
            late.extend(rows.iter().flatten().filter(|row| self.is_late(row, end)).filter_map(|row| row.txn));
        }
        let late = LateTransactions { known: late, incomplete: unread.iter().copied().chain(&self.incomplete).next() };
        let results = stream::iter(logs).map(async |(name, log)| {
            let Some(mut history) = self.logs.get(&(name.clone(), log.created_ms)).cloned() else { return Ok(Vec::new()) };
            history.lacks_index |= unread.contains(name);
            let mut texts = self.exclude(name, log, &history, &late, read).await?;
            if let Some(offsets) = &mut log.offsets {
                if let Start::Offset(offset) = history.start {
                    offsets.start = offsets.start.max(offset);
                }
                offsets.end = self.end_offset(name, &history, read).await?.max(offsets.end).max(offsets.start);
            }
            if !set_start(name, log, history.start, read).await? {
                texts.push(format!("records of {name} were deleted between two backups, which do not tell which of them by that time: they are back"));
            }
            Ok(texts.into_iter().map(|text| Omission::of(name, text)).collect())
        });
        results.buffered(REQUESTS_MAX).try_concat().await
    }

    fn is_late(&self, row: &Row, end: Option<Position>) -> bool {
        Some(row.position) > end && row.stored_ms > self.at_ms
    }

    /// The offset of the first late entry. Aborted and trimmed entries have no times, so those before it count as earlier (I3).
    async fn end_offset(&self, name: &TopicName, history: &History, read: &impl ReadIndex) -> Result<u64, Failure> {
        let Some(segment) = &history.first_late else { return Ok(history.end_offset) };
        let rows = read(name, segment).await?.unwrap_or_default();
        Ok(rows.iter().find(|row| self.is_late(row, history.end)).map_or(history.end_offset, |row| row.first_offset))
    }

    /// Excludes the late entries, and those of the transactions in `late` (I1). Returns the omissions.
    async fn exclude(
        &self,
        name: &TopicName,
        log: &mut Log,
        history: &History,
        late: &LateTransactions<'_>,
        read: &impl ReadIndex,
    ) -> Result<Vec<String>, Failure> {
        let mut runs = log.excluded.clone();
        let mut lacks_index = history.lacks_index;
        let mut has_transactions = false;
        let mut segments = std::mem::take(&mut log.pieces);
        for segment in segments.iter_mut().filter(|segment| history.is_undecided(segment.end())) {
            let rows = match segment.index {
                Some(index) if index.last_ms <= self.at_ms && !index.has_transactions => continue,
                Some(_) => read(name, segment).await?,
                None => None,
            };
            let Some(rows) = rows else {
                lacks_index = true;
                segment.until_ms = (Some(segment.end()) > history.end).then_some(self.at_ms);
                continue;
            };
            for row in rows.iter().filter(|row| history.is_undecided(row.position) && !log.excludes(row.position)) {
                if self.is_late(row, history.end) || row.txn.is_some_and(|txn| late.known.contains(&txn)) {
                    runs.push((row.position.ledger, row.position.entry.0, row.position.entry.0));
                } else {
                    has_transactions |= row.txn.is_some();
                }
            }
            merge(&mut runs);
        }
        log.pieces = segments;
        log.excluded = runs;
        let without_index = lacks_index.then(|| format!(
            "the backups lack storage times and transactions of {name}: its messages are selected by their publish times, and a \
             transaction can be restored in part"
        ));
        let without_acks = (has_transactions && self.has_later_acks).then(|| format!(
            "{name} has transactions from after the earlier backup: any acknowledgements and offsets in them are not restored, so \
             their input is processed again"
        ));
        let undecided = late.incomplete.filter(|_| has_transactions && !lacks_index).map(|other| format!(
            "{name} can have part of a transaction that was still open at that time: the backups do not show all transactions \
             that wrote to {other} afterwards"
        ));
        Ok(without_index.into_iter().chain(without_acks).chain(undecided).collect())
    }
}

/// The last of the entries after the end of `earlier` that were trimmed before `later` was copied.
pub(super) fn gap_end(earlier: Option<&Log>, later: &Log) -> Option<Position> {
    let end = earlier.and_then(|log| log.pieces.last().map(Segment::end).max(log.trimmed));
    let freed = later.pieces.iter().filter(|segment| segment.is_sparse()).map(Segment::end).max();
    later.trimmed.max(freed).filter(|last| *last > end.unwrap_or(Position::EARLIEST))
}

/// Whether there is a gap, and no entry after it was stored by that time.
fn may_lack_late_entries(earlier: &Log, later: &Log, at_ms: u64) -> bool {
    let last_early = later.pieces.iter().rfind(|segment| segment.index.is_some_and(|index| index.first_ms <= at_ms));
    gap_end(Some(earlier), later).is_some_and(|gap| last_early.is_none_or(|segment| segment.start() <= gap))
}

/// A log that may have existed after that time, and whose messages the last backup lacks.
fn absent_log<'a>(base: Option<&'a Manifest>, later: &'a [Manifest], at_ms: u64) -> Option<&'a TopicName> {
    let last = &later.last()?.contents;
    let deleted =
        base.into_iter().chain(later).flat_map(|manifest| &manifest.contents.logs).filter(|(name, log)| {
            last.logs.get(*name).is_none_or(|newest| newest.created_ms > log.created_ms.max(at_ms))
        });
    deleted.chain(&last.without_messages).map(|(name, _)| name).find(|name| !name.is_system())
}

/// Sorts runs, and joins those that touch.
fn merge(runs: &mut Vec<Run>) {
    runs.sort_unstable();
    runs.dedup_by(|(ledger, first, last), kept| {
        let touches = *ledger == kept.0 && *first <= kept.2.saturating_add(1);
        if touches {
            kept.2 = kept.2.max(*last);
        }
        touches
    });
}

/// Returns whether the start is exact. Otherwise it errs towards keeping records.
async fn set_start(name: &TopicName, log: &mut Log, start: Start, read: &impl ReadIndex) -> Result<bool, Failure> {
    let offset = match start {
        Start::Unchanged => return Ok(true),
        Start::Unknown => return Ok(false),
        Start::Offset(offset) => offset,
    };
    // Whether all entries so far are known to precede the offset.
    let mut is_passed = true;
    for segment in log.pieces.iter().filter(|segment| segment.aborted < segment.entries) {
        if segment.index.is_none_or(|index| index.end_offset <= offset) {
            is_passed = segment.index.is_some();
            continue;
        }
        let rows = read(name, segment).await?.unwrap_or_default();
        let row = rows.iter().find(|row| row.end_offset > offset);
        let Some(row) = row.filter(|row| is_passed || row.first_offset <= offset) else { return Ok(false) };
        let runs = rows.iter().filter(|run| run.position == row.position);
        let skip = runs.map(|run| offset.min(run.end_offset).saturating_sub(run.first_offset) as u32).sum();
        log.start = Some(GroupPosition { entry: row.position, skip, metadata: String::new(), offset: None });
        return Ok(true);
    }
    if let Some(last) = log.pieces.last().filter(|_| is_passed) {
        log.start = Some(GroupPosition { entry: last.end().next(), skip: 0, metadata: String::new(), offset: None });
    }
    Ok(is_passed)
}

#[cfg(test)]
mod tests;
