//! Rebuilds a participant when its topic opens: from the owner records, and from the entries that they do not list yet.

use super::Participant;
use super::open::Open;
use super::positions::Run;
use super::records::{self, CursorRef, Record};
use super::replicated::{HIDDEN, Replicated};
use base::{Now, Position};
use managed::{CursorId, Entry, ManagedLedger};
use std::time::Duration;
use wire::stored::StoredHead;

impl Participant {
    /// `Ok(None)` for a log without transactions. The caller then passes the entries from [`Self::scan_from`] to [`Self::scan`].
    ///
    /// # Errors
    /// The key of a record that cannot be decoded.
    pub fn recover(ledger: &ManagedLedger, now: Now) -> Result<Option<Self>, String> {
        let mut stored = ledger.cursors().owner_records(records::PREFIX).peekable();
        let restored = restored_runs(ledger);
        let replicated = Replicated::recover(ledger)?;
        if stored.peek().is_none() && restored.is_empty() && replicated.is_none() {
            return Ok(None);
        }
        let has_records = stored.peek().is_some();
        let replicated = replicated.unwrap_or_default();
        let mut own = Self { has_records, replicated, ..Self::default() };
        for (key, value) in stored.filter(|(key, _)| *key != HIDDEN) {
            match Record::decode(key, value).ok_or_else(|| format!("{key:?}"))? {
                // The id of a deleted cursor may be reused.
                Record::Acks { cursor, .. } if find_cursor(&cursor, ledger).is_none() => {
                    own.journal.push(vec![records::remove(key.clone())]);
                }
                record => own.restore(record, ledger, now).ok_or_else(|| format!("{key:?}"))?,
            }
        }
        own.aborted.insert(restored);
        // A former standby may have aborted entries that its primary had trimmed and forgotten.
        own.last_finished = own.last_finished.max(own.aborted.last());
        Ok(Some(own))
    }

    fn restore(&mut self, record: Record, ledger: &ManagedLedger, now: Now) -> Option<()> {
        match record {
            Record::Aborted(block) => self.aborted.restore(block),
            Record::Last(position) => self.last_finished = Some(position),
            Record::Progress(position) => self.saved_up_to = Some(position),
            Record::Registered { txn, registration, after } => {
                let open = self.open.entry(txn).or_insert_with(|| Open::new(&registration, now, Duration::ZERO));
                open.register(registration.access, after, 0);
                self.by_producer.extend(open.producer.map(|producer| (producer, txn)));
                self.resolves.insert((open.resolve_at, txn));
            }
            Record::Described(txn) => self.open.get_mut(&txn)?.is_described = true,
            Record::Log { txn, log } => self.set_log(txn, log),
            Record::Entries { txn, block } => {
                let open = self.open.get_mut(&txn)?;
                open.restore(block, now.wall_ms);
                self.unstable.insert(open.first?, txn);
            }
            Record::Acks { txn, number, cursor, acks } => {
                let cursor = find_cursor(&cursor, ledger)?;
                let open = self.open.get_mut(&txn)?;
                open.next_acks = open.next_acks.max(number + 1);
                acks.into_iter().for_each(|ack| drop(self.acks.insert(txn, cursor, ack)));
            }
        }
        Some(())
    }

    /// The first position that may hold an entry of an open transaction and is not listed in a record.
    pub fn scan_from(&self) -> Option<Position> {
        let after = self.open.values().filter_map(|open| open.after).min()?;
        Some(after.max(self.saved_up_to.unwrap_or(after)).next())
    }

    /// Takes the next entry of the scan.
    pub fn scan(&mut self, entry: &Entry, wall_ms: u64) {
        // Earlier entries with the same id belong to an earlier registration, which has ended.
        let is_own = |open: &Open| open.after.is_some_and(|after| entry.position > after);
        let txn = StoredHead::txn_of(&entry.data.head).filter(|txn| self.open.get(txn).is_some_and(is_own));
        self.track(entry.position, entry.data.len() as u64, txn, wall_ms);
    }
}

fn find_cursor(cursor: &CursorRef, ledger: &ManagedLedger) -> Option<CursorId> {
    match cursor {
        CursorRef::Id(id) => ledger.cursor(*id).map(|_| *id),
        CursorRef::Name(name) => ledger.cursors().durable_named(name),
    }
}

/// The aborted entries of ledgers that were restored from another region's objects. The log's record keeps them.
fn restored_runs(ledger: &ManagedLedger) -> Vec<Run> {
    let ledgers = ledger.store().record().restored().into_iter().flat_map(|restored| &restored.aborted);
    ledgers.flat_map(|(ledger, runs)| runs.iter().map(|&(first, last)| Run { ledger: *ledger, first, last })).collect()
}
