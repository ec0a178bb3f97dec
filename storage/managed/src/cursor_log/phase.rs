//! The state of the current cursor ledger.

use crate::pending_ops::CommitGroup;
use base::{LedgerId, Mono, NodeId};
use ledger::LedgerWriter;

#[derive(Debug)]
pub(super) enum Phase {
    Absent,
    Sealed { ledger: LedgerId, bookies: Vec<NodeId> },
    Open(Box<OpenLedger>),
    Closing(Box<OpenLedger>),
}

#[derive(Debug)]
pub(super) struct OpenLedger {
    pub(super) writer: LedgerWriter,
    pub(super) group: Option<CommitGroup>,
    /// When to replace the ledger because it holds operations on owner records, of which none is left.
    pub(super) purge_at: Option<Mono>,
}

impl OpenLedger {
    pub(super) fn new(writer: LedgerWriter) -> Box<Self> {
        Box::new(Self { writer, group: None, purge_at: None })
    }
}
