//! The participant of a standby whose log is an exact copy (ADR 0065).
//!
//! The primary's records are copied with the topic's progress, and are [recovered](super::Participant::recover) if this region takes
//! over. Until then it decides nothing, and needs only the aborted entries.

use super::Participant;
use super::records::{self, Record};
use base::Position;
use managed::{ManagedLedger, RecordChange};
use std::collections::BTreeSet;

impl Participant {
    /// `None` for a log without records of transactions.
    pub fn of_copy(ledger: &ManagedLedger) -> Option<Self> {
        let mut stored = ledger.cursors().owner_records(records::PREFIX).peekable();
        stored.peek()?;
        let mut own = Self::default();
        for (key, value) in stored {
            if let Some(Record::Aborted(block)) = Record::decode(key, value) {
                own.aborted.restore(block);
            }
        }
        Some(own)
    }

    /// Takes the changes of owner records that an update of the progress has made.
    pub fn follow(&mut self, changes: &[RecordChange], ledger: &ManagedLedger) {
        for change in changes {
            match change {
                RecordChange::Put { key, value } => {
                    if let Some(Record::Aborted(block)) = Record::decode(key, value) {
                        self.aborted.restore(block);
                    }
                }
                RecordChange::Remove { prefix } if records::may_remove_aborted(prefix) => {
                    self.aborted = Self::of_copy(ledger).unwrap_or_default().aborted;
                    return;
                }
                RecordChange::Remove { .. } => (),
            }
        }
    }
}

/// Whether a change of owner records concerns a participant.
pub fn is_txn_record(change: &RecordChange) -> bool {
    let (RecordChange::Put { key, .. } | RecordChange::Remove { prefix: key }) = change;
    key.starts_with(records::PREFIX)
}

/// Whether this is the key of aborted entries that begin at or before `last`. The primary forgets them with its own ledgers, which a
/// standby may keep for longer.
pub fn hides_entries_up_to(key: &[u8], last: Position) -> bool {
    records::first_aborted(key).is_some_and(|first| first <= last)
}

/// Whether a transaction is open in the stored records.
pub fn is_open_in(ledger: &ManagedLedger, txn: base::TxnId) -> bool {
    ledger.cursors().owner_records(&records::txn_key(txn, &[])).next().is_some()
}

/// Whether the stored records have an open transaction that a region's coordinator ends, and no transaction log.
pub fn has_open_without_log(ledger: &ManagedLedger) -> bool {
    let mut registered = BTreeSet::new();
    let mut with_log = BTreeSet::new();
    for (key, value) in ledger.cursors().owner_records(records::OPEN) {
        match Record::decode(key, value) {
            Some(Record::Registered { txn, .. }) => registered.insert(txn),
            Some(Record::Log { txn, .. }) => with_log.insert(txn),
            _ => continue,
        };
    }
    !registered.is_subset(&with_log)
}

/// The position after which the transactions that are open in the stored records may have entries.
pub fn open_after(ledger: &ManagedLedger) -> Option<Position> {
    let after = |(key, value): (&bytes::Bytes, _)| match Record::decode(key, value)? {
        Record::Registered { after, .. } => Some(after),
        _ => None,
    };
    ledger.cursors().owner_records(records::OPEN).filter_map(after).min()
}
