//! Queries on the log's positions and sizes. All are O(log ledgers).

use super::{ManagedLedger, Phase};
use crate::offsets::ledger_bounds;
use crate::{Entry, IndexSearch, IndexStep, LedgerInfo, ManagedOptions};
use base::{Epoch, LedgerId, Position};
use std::ops::Range;

impl ManagedLedger {
    /// Whether the log has opened and is not closing, being deleted or stopped.
    pub fn is_open(&self) -> bool {
        matches!(self.phase, Phase::Open)
    }

    pub fn options(&self) -> &ManagedOptions {
        &self.cx.options
    }

    /// The epoch under which this owner holds the log.
    pub fn epoch(&self) -> Epoch {
        self.store.record().epoch
    }

    /// The last durable entry ever confirmed, also when it was trimmed since. Before the first entry of all:
    /// [`Position::EARLIEST`].
    pub fn last_confirmed(&self) -> Position {
        self.chain.last()
    }

    /// The first readable entry, or the position after the last when there is none.
    pub fn first_position(&self) -> Position {
        self.chain.first()
    }

    /// The last entry that is no longer readable. It is ahead of [`Self::trimmed_up_to`] while a trim waits for its commit.
    pub fn dropped_up_to(&self) -> Position {
        self.chain.trimmed()
    }

    /// The last entry whose trim is committed; [`Position::EARLIEST`] while there is none.
    pub fn trimmed_up_to(&self) -> Position {
        self.store.record().trimmed
    }

    /// The last entry of a ledger that is closed and not trimmed.
    pub fn end_of_closed(&self, ledger: LedgerId) -> Option<Position> {
        let is_written =
            self.chain.newest().is_some_and(|newest| newest.ledger == ledger && newest.closed_ms.is_none());
        self.chain.last_of(ledger).filter(|_| !is_written)
    }

    /// Whether this entry is durable and not trimmed.
    pub fn contains(&self, position: Position) -> bool {
        self.chain.contains(position)
    }

    /// Readable entries after `position`.
    pub fn entries_after(&self, position: Position) -> u64 {
        self.chain.entries_after(position)
    }

    /// Bytes after `position`, estimated within one ledger by its mean entry size.
    pub fn bytes_after(&self, position: Position) -> u64 {
        self.chain.bytes_after(position)
    }

    /// The first readable entry after `position`; when there is none, the position after the last confirmed entry.
    pub fn next_position(&self, position: Position) -> Position {
        self.chain.next(position)
    }

    /// The last readable entry before `position`; when there is none, a mark-delete just before the first readable one.
    pub fn previous_position(&self, position: Position) -> Position {
        self.chain.previous(position)
    }

    /// The mark-delete nearest to `position`: the last readable entry at or before it, or just before the first one.
    pub fn clamp_mark_delete(&self, position: Position) -> Position {
        self.chain.clamp(position)
    }

    /// The `n`-th readable entry counted from the first one at or after `first` (0 is that one); `None` beyond the end.
    /// For binary searches.
    pub fn position_at(&self, first: Position, n: u64) -> Option<Position> {
        self.chain.at(self.chain.rank_from(first).saturating_add(n))
    }

    /// Takes the next message index that the owner's replay found, and returns the one to continue with, which is higher if the
    /// last entries are trimmed. The owner calls it after opening, before it allows trimming.
    pub fn resume_index(&mut self, replayed: u64) -> u64 {
        let next_index = replayed.max(self.store.record().next_index);
        self.chain.set_next_index(next_index);
        next_index
    }

    /// Advances a search with the entries that its last step asked for; none at first.
    pub fn find_index(&self, search: &mut IndexSearch, entries: &[Entry]) -> IndexStep {
        search.step(&self.chain, self.store.record(), entries)
    }

    /// The readable entries, counted from 0, that a search for a broker timestamp has to read: those before the range are older,
    /// and those after it are not.
    pub fn entries_around_time(&self, time_ms: u64) -> Range<u64> {
        let (low, high) = ledger_bounds(&self.chain, self.store.record(), |start| Some(start.time_ms()? < time_ms));
        low.rank - self.chain.start_rank()..high.rank - self.chain.start_rank()
    }

    /// Readable entries.
    pub fn total_entries(&self) -> u64 {
        self.chain.entries()
    }

    /// Bytes of all readable entries.
    pub fn total_bytes(&self) -> u64 {
        self.chain.bytes()
    }

    /// Adds accepted and not yet persisted.
    pub fn pending_adds(&self) -> usize {
        self.appender.pending()
    }

    /// Bytes of the pending adds.
    pub fn pending_bytes(&self) -> u64 {
        self.appender.pending_bytes()
    }

    /// The chain, oldest first.
    pub fn ledgers(&self) -> Vec<LedgerInfo> {
        self.chain.ledgers().collect()
    }

    /// The ledgers from `first` on, oldest first. Unlike [`Self::ledgers`], it neither copies nor scans the list.
    pub fn ledgers_from(&self, first: LedgerId) -> impl DoubleEndedIterator<Item = LedgerInfo> + '_ {
        self.chain.ledgers_from(first)
    }

    /// The cursor ledger, when there is one.
    pub fn cursor_ledger(&self) -> Option<LedgerId> {
        self.store.record().cursor_ledger
    }
}
