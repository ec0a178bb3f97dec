//! The record of the index: a position and the time at which it is due.

use base::{LedgerId, Position};

/// A record as it is stored in a run.
pub(crate) type Row = crate::runs::Row<3>;

/// Ordered by due time, then by position.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Record {
    /// Unix milliseconds.
    pub due_ms: u64,
    pub position: Position,
}

impl Record {
    /// Precedes every record.
    pub(crate) const FIRST: Self = Self::of_row([0; 3]);

    /// A record that stands for all held entries of a ledger.
    pub(crate) fn of_ledger(due_ms: u64, ledger: LedgerId) -> Self {
        Self { due_ms, position: Position::new(ledger, i64::MAX - 1) }
    }

    pub(crate) fn is_of_ledger(self) -> bool {
        self == Self::of_ledger(self.due_ms, self.position.ledger)
    }

    /// The lowest record after this one.
    pub(crate) fn next(self) -> Self {
        Self { position: Position::new(self.position.ledger, self.position.entry.0.saturating_add(1)), ..self }
    }

    pub(crate) fn row(self) -> Row {
        [self.due_ms, self.position.ledger.0, self.position.entry.0.max(0).cast_unsigned()]
    }

    pub(crate) const fn of_row([due_ms, ledger, entry]: Row) -> Self {
        Self { due_ms, position: Position { ledger: LedgerId(ledger), entry: base::EntryId(entry.cast_signed()) } }
    }
}
