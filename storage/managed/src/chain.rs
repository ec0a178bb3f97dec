//! The ledger chain, viewed as one sequence of entries.
//!
//! Every entry has a *rank*: its index in the sequence since this owner opened the log. Trimming never renumbers ranks, so they
//! serve as cache keys, and all position arithmetic uses them. Freeing a ledger raises the ranks before it, and keeps those after.
//! An entry whose loss is recorded has no rank, so every reader and cursor skips it.
//!
//! The chain knows only positions. In a copy, one of its ledgers may be stored in several parts (`record/addresses`), so the last
//! one can be closed and then continue.
//!
//! **Invariants**
//! - I1  ledger ids strictly ascend; ranks are dense: a ledger starts where the previous one ends.
//! - I2  only the last ledger grows.
//! - I3  `last` never moves back.
//!
//! **Out of scope**  Writing the ledgers (`append`), the stored metadata (`record`).

mod lost;

use crate::record::ManagedRecord;
use base::lazy_box::LazyBox;
use base::{EntryId, LedgerId, Position};
use lost::LostEntries;
use std::collections::VecDeque;
use std::ops::Range;

/// One ledger of the chain, for internal stats.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LedgerInfo {
    pub ledger: LedgerId,
    /// Lost ones included.
    pub entries: u64,
    pub bytes: u64,
    /// Unix milliseconds; `None`: not closed yet.
    pub closed_ms: Option<u64>,
}

#[derive(Clone, Copy, Debug)]
struct Link {
    info: LedgerInfo,
    start_rank: u64,
    start_bytes: u64,
    /// Its entries that are not lost.
    readable: u64,
}

impl Link {
    fn end_rank(&self) -> u64 {
        self.start_rank + self.readable
    }

    fn end_bytes(&self) -> u64 {
        self.start_bytes + self.info.bytes
    }

    fn last(&self) -> Position {
        position(self.info.ledger, self.info.entries) // One past the end.
            .previous()
    }
}

fn position(ledger: LedgerId, entry: u64) -> Position {
    Position { ledger, entry: EntryId(i64::try_from(entry).unwrap_or(i64::MAX)) }
}

/// The number of entries up to and including `entry`. Safe for any client-supplied value, including the maximum.
fn count(entry: EntryId) -> u64 {
    u64::try_from(entry.0).map_or(0, |entry| entry + 1)
}

/// The readable log. Queries on positions and sizes are O(log ledgers).
#[derive(Debug)]
pub struct Chain {
    links: VecDeque<Link>,
    last: Position,
    /// The last entry, and the ranks and bytes, of everything that was trimmed.
    trimmed: Position,
    trimmed_ranks: u64,
    trimmed_bytes: u64,
    /// The last entry of any freed ledger.
    freed: Position,
    /// A copy may never have had the entries up to here that precede its first one. Boxed, because most logs are no copies.
    skipped: Option<Box<Position>>,
    lost: LazyBox<LostEntries>,
    /// The index of the message after `last`; 0 while it is unknown.
    next_index: u64,
}

impl Chain {
    /// Builds the chain from a metadata record whose ledgers are all closed.
    pub(crate) fn new(record: &ManagedRecord) -> Self {
        let trimmed = record.trimmed;
        let mut chain = Self {
            links: VecDeque::new(),
            last: trimmed,
            trimmed,
            trimmed_ranks: 0,
            trimmed_bytes: 0,
            freed: record.freed,
            skipped: None,
            lost: LazyBox::default(),
            next_index: 0,
        };
        if let Some(lost) = LostEntries::of_record(record) {
            *chain.lost.or_default() = lost;
        }
        let mut parts = record.all_ledgers().peekable();
        while let Some(mut part) = parts.next() {
            let ledger = part.first_position().ledger;
            let mut bytes = part.plain_bytes();
            while let Some(next) = parts.next_if(|next| next.first_position().ledger == ledger) {
                bytes += next.plain_bytes();
                part = next;
            }
            let entries = count(part.last_position().entry);
            chain.push(LedgerInfo { ledger, entries, bytes, closed_ms: part.closed_ms });
        }
        chain
    }

    fn push(&mut self, mut info: LedgerInfo) {
        let start_rank = self.end_rank();
        let start_bytes = self.end_bytes();
        assert!(self.links.back().is_none_or(|link| link.info.ledger < info.ledger), "Chain I1: ledger ids ascend");
        let readable = info.entries - self.lost.count_before(info.ledger, info.entries);
        if readable > 0 {
            let last = position(info.ledger, self.lost.nth_surviving(info.ledger, readable - 1));
            assert!(last > self.last, "Chain I3: the end of the log moves forward");
            self.last = last;
        } else {
            info.bytes = 0;
        }
        let link = Link { info, start_rank, start_bytes, readable };
        if self.links.is_empty() {
            self.links.reserve_exact(1); // Most chains never have a second.
        }
        self.links.push_back(link);
    }

    /// Appends a new, open ledger, or opens the last one again.
    pub(crate) fn start(&mut self, ledger: LedgerId) {
        match self.links.back_mut().filter(|link| link.info.ledger == ledger) {
            Some(link) => link.info.closed_ms = None,
            None => self.push(LedgerInfo { ledger, entries: 0, bytes: 0, closed_ms: None }),
        }
    }

    /// Called before the first entry of a stored ledger is confirmed. Any entries that it skips are lost.
    pub(crate) fn resume_at(&mut self, first: Position) {
        let Some(link) = self.links.back_mut().filter(|link| link.info.ledger == first.ledger) else { return };
        let skipped = link.info.entries..first.entry.0.cast_unsigned();
        assert!(skipped.start <= skipped.end, "Chain I3: {first} follows {} entries", link.info.entries);
        link.info.entries = skipped.end;
        if !skipped.is_empty() || self.lost.as_used().is_some() {
            self.lost.or_default().resume(first.ledger, skipped);
        }
    }

    /// Appends a confirmed entry; returns its rank.
    pub(crate) fn confirm(&mut self, position: Position, bytes: u64) -> u64 {
        let Position { ledger, entry } = position;
        let last = self.links.back_mut().filter(|link| link.info.ledger == ledger);
        let Some(link) = last else { panic!("Chain I2: only the last ledger grows, {ledger} is not the last") };
        assert!(count(entry) == link.info.entries + 1, "Chain I2: entry {entry} follows {}", link.info.entries);
        let rank = link.end_rank();
        link.info.entries += 1;
        link.readable += 1;
        link.info.bytes += bytes;
        self.last = position;
        rank
    }

    /// Marks the ledger as closed; an empty one is removed.
    pub(crate) fn end(&mut self, ledger: LedgerId, closed_ms: u64) {
        let Ok(index) = self.links.binary_search_by_key(&ledger, |link| link.info.ledger) else { return };
        self.links[index].info.closed_ms = Some(closed_ms);
        if self.links[index].info.entries == 0 {
            self.links.remove(index);
        }
    }

    /// Corrects the size of a ledger.
    pub(crate) fn resize(&mut self, ledger: LedgerId, bytes: u64) {
        let Ok(index) = self.links.binary_search_by_key(&ledger, |link| link.info.ledger) else { return };
        self.links[index].info.bytes = bytes;
        let mut start_bytes = self.links[index].start_bytes;
        for link in self.links.range_mut(index..) {
            link.start_bytes = start_bytes;
            start_bytes = link.end_bytes();
        }
    }

    /// Removes the oldest ledgers up to and including `ledger`.
    pub(crate) fn trim(&mut self, ledger: LedgerId) {
        while let Some(link) = self.links.front().filter(|link| link.info.ledger <= ledger) {
            self.trimmed_ranks = link.end_rank();
            self.trimmed_bytes = link.end_bytes();
            if link.info.entries > 0 {
                self.trimmed = link.last();
                self.last = self.last.max(self.trimmed); // The log may have ended with lost entries.
            }
            self.links.pop_front();
        }
    }

    /// Removes these ledgers, given in ascending order, from the middle. Returns the first rank that keeps its entry.
    pub(crate) fn free(&mut self, ledgers: &[LedgerId]) -> u64 {
        let mut entries = 0;
        let mut bytes = 0;
        let mut kept_from = 0;
        for link in self.links.iter_mut().rev() {
            if ledgers.binary_search(&link.info.ledger).is_ok() {
                self.freed = self.freed.max(link.last());
                kept_from = kept_from.max(link.end_rank());
                entries += link.readable;
                bytes += link.info.bytes;
            } else {
                link.start_rank += entries;
                link.start_bytes += bytes; // I1
            }
        }
        self.links.retain(|link| ledgers.binary_search(&link.info.ledger).is_err());
        kept_from
    }

    /// The last entry that is no longer readable; after ledgers were freed, some earlier ones still are. While a trim waits for its
    /// commit, it is ahead of [`crate::RecordStore::trimmed_up_to`].
    pub fn dropped_up_to(&self) -> Position {
        let deleted = self.deleted_up_to();
        let Some(&skipped) = self.skipped.as_deref().filter(|skipped| **skipped > deleted) else { return deleted };
        let before_first = self.at(self.start_rank()).map_or(Position::LATEST, Position::previous);
        deleted.max(skipped.min(before_first))
    }

    /// Like [`Self::dropped_up_to`], for the entries that this log has had.
    pub fn deleted_up_to(&self) -> Position {
        self.trimmed.max(self.freed)
    }

    pub(crate) fn set_skipped(&mut self, last: Position) {
        self.skipped = (last != Position::EARLIEST).then(|| Box::new(last));
    }

    /// Whether this position is before the first readable entry, in a freed ledger, or lost.
    pub fn is_dropped(&self, position: Position) -> bool {
        let is_freed = position <= self.freed && self.info(position.ledger).is_none();
        position < self.first() || is_freed || self.is_lost(position)
    }

    /// Whether a recorded loss covers this position.
    pub fn is_lost(&self, position: Position) -> bool {
        u64::try_from(position.entry.0)
            .is_ok_and(|entry| self.lost_in(position.ledger).any(|lost| lost.contains(&entry)))
    }

    /// The lost entries of a ledger, in ascending order. The last range may reach beyond its end.
    pub fn lost_in(&self, ledger: LedgerId) -> impl Iterator<Item = &Range<u64>> {
        self.lost.of(ledger)
    }

    /// The parts of a range of a ledger's entries that are not lost.
    pub(crate) fn surviving(&self, ledger: LedgerId, entries: Range<u64>) -> impl Iterator<Item = Range<u64>> {
        self.lost.surviving(ledger, entries)
    }

    /// The readable entries of a ledger up to and including `entry`.
    fn readable_up_to(&self, link: &Link, entry: EntryId) -> u64 {
        let entries = count(entry).min(link.info.entries);
        if link.readable == link.info.entries {
            return entries;
        }
        entries - self.lost.count_before(link.info.ledger, entries)
    }

    // ---- whole chain ----

    pub fn next_index(&self) -> Option<u64> {
        Some(self.next_index).filter(|index| *index > 0)
    }

    pub(crate) fn set_next_index(&mut self, index: u64) {
        self.next_index = index;
    }

    /// The last durable entry ever confirmed, also when it was trimmed since. Before the first entry of all:
    /// [`Position::EARLIEST`].
    pub fn last_confirmed(&self) -> Position {
        self.last
    }

    /// Like [`Self::last_confirmed`], but lost entries count too. A copy continues after it.
    pub fn last_stored(&self) -> Position {
        let written = self.links.iter().rev().find(|link| link.info.entries > 0);
        written.map_or(self.last, Link::last)
    }

    /// The chain, oldest first.
    pub fn ledgers(&self) -> impl DoubleEndedIterator<Item = LedgerInfo> + ExactSizeIterator + '_ {
        self.links.iter().map(|link| link.info)
    }

    /// The ledgers from `first` on, oldest first, without a scan of the earlier ones.
    pub fn ledgers_from(&self, first: LedgerId) -> impl DoubleEndedIterator<Item = LedgerInfo> + '_ {
        self.links.range(self.links.partition_point(|link| link.info.ledger < first)..).map(|link| link.info)
    }

    pub(crate) fn info(&self, ledger: LedgerId) -> Option<LedgerInfo> {
        self.link_at_or_before(ledger).map(|link| link.info).filter(|info| info.ledger == ledger)
    }

    /// The ledger with the highest id.
    pub(crate) fn newest(&self) -> Option<LedgerInfo> {
        self.links.back().map(|link| link.info)
    }

    /// The first untrimmed rank.
    pub(crate) fn start_rank(&self) -> u64 {
        self.links.front().map_or(self.trimmed_ranks, |link| link.start_rank)
    }

    /// The rank of the next entry to be confirmed.
    pub(crate) fn end_rank(&self) -> u64 {
        self.links.back().map_or(self.trimmed_ranks, Link::end_rank)
    }

    fn start_bytes(&self) -> u64 {
        self.links.front().map_or(self.trimmed_bytes, |link| link.start_bytes)
    }

    fn end_bytes(&self) -> u64 {
        self.links.back().map_or(self.trimmed_bytes, Link::end_bytes)
    }

    /// Readable entries.
    pub fn entries(&self) -> u64 {
        self.end_rank() - self.start_rank()
    }

    /// Bytes of all readable entries.
    pub fn bytes(&self) -> u64 {
        self.end_bytes() - self.start_bytes()
    }

    // ---- positions and ranks ----

    fn link_at_or_before(&self, ledger: LedgerId) -> Option<&Link> {
        let index = self.links.partition_point(|link| link.info.ledger <= ledger);
        self.links.get(index.checked_sub(1)?)
    }

    /// The rank of the first entry after `position`.
    pub(crate) fn rank_after(&self, position: Position) -> u64 {
        match self.link_at_or_before(position.ledger) {
            None => self.start_rank(),
            Some(link) if link.info.ledger < position.ledger => link.end_rank(),
            Some(link) => link.start_rank + self.readable_up_to(link, position.entry),
        }
    }

    /// The rank of the first entry at or after `position`.
    pub(crate) fn rank_from(&self, position: Position) -> u64 {
        // Step back one entry; −1 is already before the first entry of its ledger.
        self.rank_after(Position { ledger: position.ledger, entry: position.entry.previous() })
    }

    /// The entry with this rank.
    pub(crate) fn at(&self, rank: u64) -> Option<Position> {
        let index = self.links.partition_point(|link| link.start_rank <= rank);
        let link = self.links.get(index.checked_sub(1)?)?;
        let ledger = link.info.ledger;
        (rank < link.end_rank()).then(|| position(ledger, self.lost.nth_surviving(ledger, rank - link.start_rank)))
    }

    /// The end rank of the consecutive entries that one ledger has from `rank` on.
    pub(crate) fn run_end(&self, rank: u64) -> Option<u64> {
        let Position { ledger, entry } = self.at(rank)?;
        let run = self.surviving(ledger, entry.0.cast_unsigned()..self.info(ledger)?.entries).next()?;
        Some(rank + (run.end - run.start))
    }

    /// The ledger that contains `rank`, with its first rank and its exclusive end rank.
    pub(crate) fn ledger_ranks(&self, rank: u64) -> Option<(LedgerId, u64, u64)> {
        let link = self.link_at_or_before(self.at(rank)?.ledger)?;
        Some((link.info.ledger, link.start_rank, link.end_rank()))
    }

    /// Whether this entry is durable, and neither trimmed nor lost.
    pub fn contains(&self, position: Position) -> bool {
        self.link_at_or_before(position.ledger)
            .filter(|link| link.info.ledger == position.ledger && position.entry >= EntryId(0))
            .is_some_and(|link| count(position.entry) <= link.info.entries && !self.is_lost(position))
    }

    /// The last entry of this ledger, even if that is lost; `None` when it is unknown or empty.
    pub(crate) fn last_of(&self, ledger: LedgerId) -> Option<Position> {
        let link = self.link_at_or_before(ledger).filter(|link| link.info.ledger == ledger)?;
        (link.info.entries > 0).then(|| link.last())
    }

    /// What a cursor must have passed so that it needs nothing up to `last`.
    pub(crate) fn needed_up_to(&self, last: Position) -> Position {
        if self.is_lost(last) { self.clamp(last).min(last) } else { last }
    }

    /// The last entry of a ledger that is closed and not trimmed.
    pub fn end_of_closed(&self, ledger: LedgerId) -> Option<Position> {
        let is_written = self.newest().is_some_and(|newest| newest.ledger == ledger && newest.closed_ms.is_none());
        self.last_of(ledger).filter(|_| !is_written)
    }

    /// The `n`-th readable entry counted from the first one at or after `first` (0 is that one); `None` beyond the end.
    /// For binary searches.
    pub fn position_at(&self, first: Position, n: u64) -> Option<Position> {
        self.at(self.rank_from(first).saturating_add(n))
    }

    /// The bytes of one ledger; 0 when it is trimmed.
    pub fn bytes_of(&self, ledger: LedgerId) -> u64 {
        self.info(ledger).map_or(0, |info| info.bytes)
    }

    /// The first readable entry, or the position after the last when there is none.
    pub fn first(&self) -> Position {
        self.at(self.start_rank()).unwrap_or_else(|| self.last.next())
    }

    /// The first readable entry after `position`; when there is none, the position after the last confirmed entry.
    pub fn next(&self, position: Position) -> Position {
        self.at(self.rank_after(position)).unwrap_or_else(|| self.last.next())
    }

    /// The last readable entry before `position`; when there is none, a mark-delete just before the first readable one.
    pub fn previous(&self, position: Position) -> Position {
        self.mark_before(self.rank_from(position))
    }

    /// The mark-delete that covers everything below `rank` and nothing else.
    fn mark_before(&self, rank: u64) -> Position {
        if rank > self.start_rank() {
            return self.at(rank - 1).unwrap_or(self.last);
        }
        match self.at(rank) {
            Some(first) => Position { ledger: first.ledger, entry: EntryId::NONE },
            None => self.last,
        }
    }

    /// The mark-delete nearest to `position`: the last readable entry at or before it, or just before the first one.
    pub fn clamp(&self, position: Position) -> Position {
        self.mark_before(self.rank_after(position))
    }

    /// Readable entries after `position`.
    pub fn entries_after(&self, position: Position) -> u64 {
        self.end_rank() - self.rank_after(position)
    }

    /// Bytes after `position`; within a ledger by its mean entry size.
    pub fn bytes_after(&self, position: Position) -> u64 {
        let before = match self.link_at_or_before(position.ledger) {
            None => self.start_bytes(),
            Some(link) if link.info.ledger < position.ledger => link.end_bytes(),
            Some(link) => {
                let passed = self.readable_up_to(link, position.entry);
                let share = u128::from(link.info.bytes) * u128::from(passed) / u128::from(link.readable.max(1));
                link.start_bytes + u64::try_from(share).unwrap_or(link.info.bytes)
            }
        };
        self.end_bytes() - before
    }
}
