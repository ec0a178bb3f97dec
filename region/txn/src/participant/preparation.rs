//! A topic's part in the transactions of a transaction log (ADR 0065): which log gets its replies, and its part of a redo record.
//!
//! | key | value |
//! |---|---|
//! | `l` namespace | empty: the transaction log of another namespace has used this topic |
//! | `n` | the number of the last preparation, big-endian |
//!
//! These owner records outlive those of `records`.
//!
//! **Invariants**
//! - I1  a preparation's number is stored before the transaction's outcome. So progress that has this number, and does not have the
//!   transaction as open, has its acknowledgements.

use super::acks::TxnAck;
use super::records::{self, Record};
use super::{Notice, Participant, WAITING_MAX};
use api::txn_log::{Encoded, Part};
use base::{LedgerId, NamespaceName, Position, TxnId, varint};
use bytes::{Buf, BufMut, Bytes};
use managed::{AckSet, CursorId, ManagedLedger, RecordChange};

const OTHER_LOGS: &[u8] = b"l";
const PREPARED: &[u8] = b"n";

/// The other namespaces whose transaction logs have used a topic.
pub fn other_logs(ledger: &ManagedLedger) -> impl Iterator<Item = NamespaceName> + '_ {
    let keys = ledger.cursors().owner_records(OTHER_LOGS).map(|(key, _)| &key[OTHER_LOGS.len()..]);
    keys.filter_map(|name| NamespaceName::parse(str::from_utf8(name).ok()?).ok())
}

pub fn other_log_record(namespace: &NamespaceName) -> RecordChange {
    let key = [OTHER_LOGS, namespace.to_string().as_bytes()].concat();
    RecordChange::Put { key: key.into(), value: Bytes::new() }
}

pub fn is_other_log_key(key: &[u8]) -> bool {
    key.starts_with(OTHER_LOGS)
}

pub(super) fn stored_preparations(ledger: &ManagedLedger) -> u64 {
    let stored = ledger.cursors().owner_record(PREPARED).and_then(|value| value[..].try_into().ok());
    stored.map_or(0, u64::from_be_bytes)
}

pub(super) fn preparations_record(number: u64) -> RecordChange {
    RecordChange::Put { key: Bytes::from_static(PREPARED), value: number.to_be_bytes().to_vec().into() }
}

impl Participant {
    /// Called for each message of a transaction log, before it is handled.
    pub fn set_log(&mut self, txn: TxnId, log: NamespaceName) {
        self.logs.insert(txn, log);
    }

    /// Whether a region's coordinator has an open transaction here, without a transaction log.
    pub fn has_open_without_log(&self) -> bool {
        self.open.keys().any(|txn| !self.logs.contains_key(txn))
    }

    /// The transaction log that gets the next reply. It is forgotten unless the transaction is open.
    pub fn take_log(&mut self, txn: TxnId) -> Option<NamespaceName> {
        if self.open.contains_key(&txn) { self.logs.get(&txn).cloned() } else { self.logs.remove(&txn) }
    }

    /// Called before the registration of a transaction whose log is that of another namespace.
    pub fn add_other_log(&mut self, log: &NamespaceName) {
        self.journal.push(vec![other_log_record(log)]);
    }

    /// Closes a transaction to further entries and acknowledgements. [`Notice::Prepared`] follows a write, which an owner that was
    /// replaced without noticing cannot make.
    pub fn prepare(&mut self, txn: TxnId, ledger: &ManagedLedger) {
        if self.journal.waiting() >= WAITING_MAX {
            return; // The coordinator repeats it.
        }
        self.preparations = self.preparations.max(stored_preparations(ledger)) + 1;
        let mut changes = vec![preparations_record(self.preparations)]; // I1
        if let Some(open) = self.open.get_mut(&txn) {
            open.is_described = true;
            changes.push(Record::Described(txn).put());
        }
        self.journal.push(changes);
        self.journal.notify(Notice::Prepared { txn, number: self.preparations });
    }

    /// `None` if the transaction is not open.
    pub fn part(&self, txn: TxnId, number: u64, ledger: &ManagedLedger) -> Option<Part> {
        self.open.get(&txn).filter(|_| !self.ending.contains_key(&txn))?;
        let mut part = Part { number, ..Part::default() };
        for (id, cumulative, positions) in self.acks.of(txn) {
            let Some(cursor) = ledger.cursor(id) else { continue };
            let individual = positions.iter().map(|&position| TxnAck {
                position,
                left: self.acks.ack_set(txn, id, position).cloned(),
                is_cumulative: false,
            });
            let acks = cumulative.cloned().into_iter().chain(individual).collect();
            part.acks.push((cursor.name().to_owned(), encode_acks(acks)));
        }
        Some(part)
    }

    /// Called when a cursor is deleted. The records of a transaction log's transactions name it, and would reach its successor.
    pub fn forget_cursor(&mut self, id: CursorId, name: &str) {
        let holders = self.logs.keys().filter(|txn| self.acks.of(**txn).any(|(own, ..)| own == id));
        self.journal.push(holders.map(|txn| records::remove_named_acks(*txn, name)).collect());
    }
}

/// In the order of their positions, each as LEB128: the distances of ledger and entry from the previous one, and twice the number of
/// words of its ack set, plus 1 if it is cumulative. The words follow.
fn encode_acks(mut acks: Vec<TxnAck>) -> Encoded {
    acks.sort_by_key(|ack| ack.position);
    let mut out = Vec::new();
    let mut previous = Position::new(LedgerId(0), 0);
    for TxnAck { position, left, is_cumulative } in acks {
        varint::put(&mut out, position.ledger.0 - previous.ledger.0);
        varint::put(&mut out, position.entry.0.wrapping_sub(previous.entry.0).cast_unsigned());
        let words = left.as_ref().map(AckSet::to_wire).unwrap_or_default();
        varint::put(&mut out, 2 * words.len() as u64 + u64::from(is_cumulative));
        words.into_iter().for_each(|word| out.put_i64(word));
        previous = position;
    }
    Encoded(out)
}

pub(super) fn decode_acks(mut bytes: &[u8]) -> Option<Vec<TxnAck>> {
    let bytes = &mut bytes;
    let mut acks = Vec::new();
    let mut position = Position::new(LedgerId(0), 0);
    while !bytes.is_empty() {
        let ledger = position.ledger.0.checked_add(varint::take(bytes).ok()?)?;
        let entry = position.entry.0.wrapping_add(varint::take(bytes).ok()?.cast_signed());
        position = Position::new(LedgerId(ledger), entry);
        let shape = varint::take(bytes).ok()?;
        let words: Vec<i64> = (0..shape / 2).map(|_| bytes.try_get_i64().ok()).collect::<Option<_>>()?;
        let left = (!words.is_empty()).then(|| AckSet::from_wire(&words));
        acks.push(TxnAck { position, left, is_cumulative: shape % 2 == 1 });
    }
    Some(acks)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn consecutive_acknowledgements_take_three_bytes_each() {
        let ack = |ledger, entry| TxnAck {
            position: Position::new(LedgerId(ledger), entry),
            left: None,
            is_cumulative: false,
        };
        let mut acks: Vec<_> = (0..1_000).map(|entry| ack(7, entry)).collect();
        assert_eq!(encode_acks(acks.clone()).0.len(), 3_000);

        acks.push(TxnAck { left: Some(AckSet::from_wire(&[5, -1])), is_cumulative: true, ..ack(1 << 60, 3) });
        assert_eq!(decode_acks(&encode_acks(acks.clone()).0), Some(acks));
    }
}
