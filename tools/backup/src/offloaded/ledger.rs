//! A ledger of the source, and where its entries are.

use super::pieces::Pieces;
use offload::{LedgerDescription, Location};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Ledger {
    pub(super) description: LedgerDescription,
    pub(super) stored: Stored,
    /// The entries that are hidden because the outcome of their transaction is unknown.
    pub(super) undecided: u64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Stored {
    /// The region reads it where it is.
    Offloaded(Location),
    /// The region copies it first.
    Journal(Pieces),
}

impl Ledger {
    pub(super) fn new(description: LedgerDescription, stored: Stored) -> Self {
        Self { description, stored, undecided: 0 }
    }

    /// Hides the entries after the first `kept`: a cut has removed them from the source's log, and not from the object.
    pub(super) fn hide_cut_entries(&mut self, kept: u64) {
        let description = &mut self.description;
        if kept < description.entries {
            let mut hidden = std::mem::take(&mut description.topic.aborted);
            hidden.push((kept.cast_signed(), description.entries.cast_signed() - 1));
            description.topic.aborted = super::logs::join_runs(hidden);
        }
    }

    pub(super) fn pieces(&self) -> Option<&Pieces> {
        match &self.stored {
            Stored::Offloaded(_) => None,
            Stored::Journal(pieces) => Some(pieces),
        }
    }

    pub(super) fn location(&self) -> Option<&Location> {
        match &self.stored {
            Stored::Offloaded(location) => Some(location),
            Stored::Journal(_) => None,
        }
    }
}
