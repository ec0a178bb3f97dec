//! Repair errors.

use base::{EntryId, LedgerId, NodeId};

/// A failed repair. Entries already copied remain, and another repair may continue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize, thiserror::Error)]
pub enum RepairError {
    #[error(
        "{entries} of the entries {first} to {last} of ledger {ledger} cannot be read from any replica now; bring \
         its bookies back, then try again"
    )]
    Unreadable { ledger: LedgerId, first: EntryId, last: EntryId, entries: u64 },
    #[error("no bookie is available to replace a lost one of ledger {ledger}; add one")]
    NoReplacement { ledger: LedgerId },
    #[error("bookie {bookie} does not accept replicas of ledger {ledger}; try again with another one")]
    BookieUnavailable { ledger: LedgerId, bookie: NodeId },
    #[error("the metadata store does not answer for ledger {ledger}; try again")]
    MetadataUnavailable { ledger: LedgerId },
    #[error("ledger {ledger} is not closed; recover it before a bookie is refilled")]
    NotClosed { ledger: LedgerId },
}
