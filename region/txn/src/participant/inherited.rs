//! The transactions that a new primary inherits (ADR 0065): it finds those that its progress lacks, and redoes their commits.
//!
//! **Invariants**
//! - I1  every transaction with an entry beyond the copied progress is open until its log has been asked.
//! - I2  a redone commit has exactly the acknowledgements of its record.

use super::open::Open;
use super::preparation::{decode_acks, preparations_record, stored_preparations};
use super::records::Record;
use super::{Participant, PendingAcks};
use api::txn::{Access, Registration};
use api::txn_log::Committed;
use base::{NamespaceName, Now, Position, TxnId};
use managed::{Entry, ManagedLedger};
use std::time::Duration;
use wire::stored::StoredHead;

/// The registration of a transaction of which only entries or a record are known.
const UNKNOWN: Registration = Registration { access: Access::Publish, owner: None, deadline_ms: 0, producer: None };

impl Participant {
    /// Called before [`Self::scan`] for each entry after `covered`, which is where the log ended for the copied progress (I1).
    pub fn inherit(&mut self, entry: &Entry, covered: Position, log: &NamespaceName, now: Now) {
        let Some(txn) = StoredHead::txn_of(&entry.data.head) else { return };
        let open = self.open.entry(txn).or_insert_with(|| Open::new(&UNKNOWN, now, Duration::ZERO));
        if open.after.is_some() {
            return;
        }
        open.register(Access::Publish, covered, 0);
        open.is_described = true; // Its owner is not known, so it takes no further entry.
        self.resolves.insert((open.resolve_at, txn));
        let log = self.logs.entry(txn).or_insert_with(|| log.clone()).clone();
        let registered = Record::Registered { txn, registration: UNKNOWN, after: covered };
        self.journal.push(vec![registered.put(), Record::Described(txn).put(), Record::Log { txn, log }.put()]);
        self.has_records = true;
    }

    /// Forgets the pending acknowledgements. Their transactions are aborted or redone (I2).
    pub fn begin_redo(&mut self) {
        self.acks = PendingAcks::default();
    }

    /// Opens a committed transaction with its acknowledgements, so that it can be ended. False if the progress has its outcome.
    pub fn redo(&mut self, committed: &Committed, ledger: &ManagedLedger, now: Now) -> bool {
        let Committed { txn, part, .. } = committed;
        let is_lacking = self.open.contains_key(txn) || part.number > stored_preparations(ledger);
        if !is_lacking {
            return false;
        }
        self.preparations = self.preparations.max(part.number);
        self.open.entry(*txn).or_insert_with(|| Open::new(&UNKNOWN, now, Duration::ZERO));
        for (name, encoded) in &part.acks {
            let Some(cursor) = ledger.cursors().durable_named(name) else { continue };
            for ack in decode_acks(&encoded.0).unwrap_or_default() {
                self.acks.insert(*txn, cursor, ack);
            }
        }
        true
    }

    /// The open transactions that cannot outlast even a lossless failover: all but those that only publish for the log `own`.
    pub fn unable_to_continue<'a>(&'a self, own: &'a NamespaceName) -> impl Iterator<Item = TxnId> + 'a {
        let only_publishes = |open: &Open| open.registered[Access::Acknowledge as usize].is_none();
        let unable =
            self.open.iter().filter(move |(txn, open)| !only_publishes(open) || self.logs.get(txn) != Some(own));
        unable.map(|(txn, _)| *txn)
    }

    /// Stores that the progress has all redone commits. Earlier, a record with a lower number could still follow.
    pub fn finish_redo(&mut self, ledger: &ManagedLedger) {
        if self.preparations > stored_preparations(ledger) {
            self.journal.push(vec![preparations_record(self.preparations)]);
        }
    }

    /// Whether every decision so far is applied and durable.
    pub fn is_settled(&self) -> bool {
        self.ending.is_empty() && self.journal.is_idle()
    }

    /// Whether the log has taken every change so far.
    pub fn is_written(&self) -> bool {
        !self.journal.is_blocked()
    }
}
