//! The translation between the positions of entries and their addresses (ADR 0065).
//!
//! A *position* names an entry for readers and cursors, and is the same in every copy of a log. An *address* is the ledger and
//! entry that store it in this region. The record, its offload marks and its losses use addresses, and the chain uses positions.
//! The two are equal unless a stored ledger has [`LedgerRecord::first`]. Several stored ledgers may then be *parts* of one ledger
//! of the chain.
//!
//! **Invariants**
//! - I1  addresses and positions ascend together.
//!
//! **Tests**  `machine/tests/copies.rs` checks I1.

use crate::record::{LedgerRecord, ManagedRecord};
use base::{EntryId, LedgerId, Loss, LossKind, Position};
use serde::{Deserialize, Serialize};
use std::ops::Range;

/// The state of a log in which a position has differed from its address.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Addresses {
    /// The last stored ledger that was trimmed.
    pub(crate) trimmed: LedgerId,
}

impl LedgerRecord {
    /// The position of its first entry.
    pub fn first_position(&self) -> Position {
        self.first.as_deref().copied().unwrap_or_else(|| Position::new(self.id, 0))
    }

    /// The position of its last entry. Only a closed ledger knows its length.
    pub fn last_position(&self) -> Position {
        position_in(self.first_position(), EntryId(self.entries.cast_signed() - 1))
    }

    /// The address of one of its positions.
    pub fn address_of(&self, position: Position) -> Position {
        Position::new(self.id, position.entry.0 - self.first_position().entry.0)
    }
}

/// The position of an entry of the stored ledger that begins at `first`.
pub(crate) fn position_in(first: Position, entry: EntryId) -> Position {
    Position::new(first.ledger, first.entry.0.saturating_add(entry.0))
}

/// This ledger, in a later tenure if it needs that to follow `last`.
pub(crate) fn ledger_after(ledger: LedgerId, last: LedgerId) -> LedgerId {
    let ledger = ledger.with_tenure(ledger.tenure().max(last.tenure()));
    if ledger > last { ledger } else { ledger.with_tenure(last.tenure().next()) }
}

impl ManagedRecord {
    /// The stored ledger that has this position, if the log has it.
    pub fn ledger_at(&self, position: Position) -> Option<&LedgerRecord> {
        let found = self.last_ledger_where(|ledger| ledger.first_position() <= position)?;
        (found.first_position().ledger == position.ledger).then_some(found)
    }

    /// The address of an entry of the log.
    pub fn address_of(&self, position: Position) -> Option<Position> {
        Some(self.ledger_at(position)?.address_of(position))
    }

    /// The stored ledgers of one ledger of the chain.
    pub(crate) fn parts_of(&self, ledger: LedgerId) -> impl Iterator<Item = &LedgerRecord> {
        let from = self.ledgers_skipping(move |part| part.first_position().ledger < ledger);
        from.take_while(move |part| part.first_position().ledger == ledger)
    }

    /// The stored ledgers after an address, such as an offload mark.
    pub fn ledgers_after(&self, address: LedgerId) -> impl Iterator<Item = &LedgerRecord> {
        self.ledgers_skipping(move |ledger| ledger.id <= address)
    }

    /// A position that separates the entries of the closed ledgers up to an address from all later ones.
    pub fn end_of(&self, address: LedgerId) -> Position {
        if self.addresses.is_none() {
            return Position::new(address, i64::MAX);
        }
        let last = self.last_ledger_where(|ledger| ledger.id <= address);
        last.map_or(self.trimmed, LedgerRecord::last_position)
    }

    /// The last position of a log whose ledgers are all closed. The pages need not be loaded.
    pub fn last_position(&self) -> Position {
        self.ledgers.last().map_or(self.trimmed, LedgerRecord::last_position)
    }

    /// The last stored ledger that was trimmed.
    pub fn trimmed_address(&self) -> LedgerId {
        self.addresses.as_ref().map_or(self.trimmed.ledger, |addresses| addresses.trimmed)
    }

    /// The highest address that the log has used for entries (I1).
    pub(crate) fn newest_address(&self) -> LedgerId {
        self.ledgers.last().map_or_else(|| self.trimmed_address(), |ledger| ledger.id)
    }

    /// Appends a stored ledger.
    pub(crate) fn push_ledger(&mut self, ledger: LedgerRecord) {
        if ledger.first.is_some() && self.addresses.is_none() {
            self.addresses = Some(Box::new(Addresses { trimmed: self.trimmed.ledger }));
        }
        self.ledgers.push(ledger);
    }

    /// The positions that a recorded loss covers. `None` unless it is of messages whose positions are still known.
    pub fn lost_positions(&self, loss: &Loss) -> Option<(LedgerId, Range<u64>)> {
        if loss.kind != LossKind::Messages {
            return None;
        }
        let entries = loss.entries();
        let Some(part) = self.ledger(loss.ledger) else {
            return self.addresses.is_none().then_some((loss.ledger, entries));
        };

        // A lost end reaches only as far as the part that continues the ledger.
        let first = part.first_position();
        let next = self.ledgers_after(part.id).next().map(LedgerRecord::first_position);
        let limit =
            next.filter(|next| next.ledger == first.ledger).map_or(u64::MAX, |next| next.entry.0.cast_unsigned());
        let shift = |entry: u64| entry.saturating_add(first.entry.0.cast_unsigned()).min(limit);
        Some((first.ledger, shift(entries.start)..shift(entries.end)))
    }

    /// The last ledger of the prefix for which `is_in_prefix` holds.
    fn last_ledger_where(&self, is_in_prefix: impl Fn(&LedgerRecord) -> bool) -> Option<&LedgerRecord> {
        match self.ledgers.partition_point(&is_in_prefix).checked_sub(1) {
            Some(index) => Some(&self.ledgers[index]),
            None => self.pages.as_ref()?.last_where(is_in_prefix),
        }
    }

    /// The ledgers after that prefix, without a scan of it.
    fn ledgers_skipping(
        &self,
        is_in_prefix: impl Fn(&LedgerRecord) -> bool + Copy,
    ) -> impl Iterator<Item = &LedgerRecord> {
        let paged = self.pages.iter().flat_map(move |pages| pages.iter_skipping(is_in_prefix));
        paged.chain(&self.ledgers[self.ledgers.partition_point(is_in_prefix)..])
    }
}
