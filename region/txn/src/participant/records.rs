//! The participant's durable state, as owner records of the topic's log. Numbers are big-endian.
//!
//! | key | value |
//! |---|---|
//! | `ta` position | a block of aborted entries |
//! | `th` | see `replicated` |
//! | `tl` | the last entry of any finished transaction; makes older versions refuse the log until that entry is trimmed |
//! | `to` id `d` | it is committed, and the topic has described its part for the commit log |
//! | `to` id `e` position | a block of the entries of an open transaction |
//! | `to` id `k` number | acknowledgements of the transaction: a cursor and its individual acks |
//! | `to` id `l` | the namespace of its transaction log, if it has one |
//! | `to` id `s` name `k` number, `to` id `s` name `u` | the same acknowledgements, if it has a transaction log. Cursors have other ids in other regions, so these name theirs, after its length |
//! | `to` id `u` cursor | the same, for its cumulative ack |
//! | `to` id `P`, `to` id `A` | its registration to publish or acknowledge: deadline, last entry at the time, owner |
//! | `to` id `Q`, `to` id `B` | the same, with a producer id and epoch before the owner |
//! | `tp` | the position up to which the entries of open transactions are in blocks |

use super::acks::TxnAck;
use super::positions::Block;
use api::producer_txn::ProducerEpoch;
use api::txn::{Access, Registration};
use base::{LedgerId, NamespaceName, Position, TxnId};
use bytes::{Buf, BufMut, Bytes};
use managed::{AckSet, CursorId, RecordChange};

pub(super) const PREFIX: &[u8] = b"t";
const ABORTED: &[u8] = b"ta";
const LAST: &[u8] = b"tl";
pub(super) const OPEN: &[u8] = b"to";
const PROGRESS: &[u8] = b"tp";

/// The cursor of a record of acknowledgements.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum CursorRef {
    Id(CursorId),
    Name(String),
}

/// A decoded record. Of one transaction, registrations sort first.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Record {
    Aborted(Block),
    Last(Position),
    Progress(Position),
    Registered {
        txn: TxnId,
        registration: Registration,
        after: Position,
    },
    Described(TxnId),
    Log {
        txn: TxnId,
        log: NamespaceName,
    },
    Entries {
        txn: TxnId,
        block: Block,
    },
    /// `number` distinguishes the records of individual acks.
    Acks {
        txn: TxnId,
        number: u64,
        cursor: CursorRef,
        acks: Vec<TxnAck>,
    },
}

impl Record {
    pub(super) fn put(self) -> RecordChange {
        let (key, value): (Vec<u8>, Bytes) = match self {
            Self::Aborted((key, bytes)) => (with_position(ABORTED.to_vec(), key), bytes),
            Self::Last(position) => (LAST.to_vec(), with_position(Vec::new(), position).into()),
            Self::Progress(position) => (PROGRESS.to_vec(), with_position(Vec::new(), position).into()),
            Self::Registered { txn, registration: Registration { access, owner, deadline_ms, producer }, after } => {
                let mut value = with_position(deadline_ms.to_be_bytes().to_vec(), after);
                if let Some(producer) = producer {
                    value.put_u64(producer.id);
                    value.put_u16(producer.epoch);
                }
                let (publish, acknowledge) = if producer.is_some() { (b"Q", b"B") } else { (b"P", b"A") };
                value.put_u8(owner.is_some().into());
                value.put_slice(owner.unwrap_or_default().as_bytes());
                (txn_key(txn, if access == Access::Publish { publish } else { acknowledge }), value.into())
            }
            Self::Described(txn) => (txn_key(txn, b"d"), Bytes::new()),
            Self::Entries { txn, block: (key, bytes) } => (with_position(txn_key(txn, b"e"), key), bytes),
            Self::Log { txn, log } => (txn_key(txn, b"l"), log.to_string().into()),
            Self::Acks { txn, number, cursor: CursorRef::Name(name), acks } => {
                let mut key = named_acks_key(txn, &name);
                if acks.iter().any(|ack| ack.is_cumulative) {
                    key.put_u8(b'u');
                } else {
                    key.put_u8(b'k');
                    key.put_u64(number);
                }
                (key, acks.iter().fold(Vec::new(), with_ack).into())
            }
            Self::Acks { txn, number, cursor: CursorRef::Id(cursor), acks } => {
                let is_cumulative = acks.iter().any(|ack| ack.is_cumulative);
                let mut key = txn_key(txn, if is_cumulative { b"u" } else { b"k" });
                key.put_u64(if is_cumulative { cursor.0 } else { number });
                (key, acks.iter().fold(cursor.0.to_be_bytes().to_vec(), with_ack).into())
            }
        };
        RecordChange::Put { key: key.into(), value }
    }

    /// `None` if the record is damaged or of a newer version.
    pub(super) fn decode(key: &[u8], bytes: &Bytes) -> Option<Self> {
        let (kind, mut key) = key.split_at_checked(2)?;
        let mut value = &bytes[..];
        let key = &mut key;
        let value = &mut value;
        let txn = match kind {
            ABORTED => return Some(Self::Aborted((take_position(key)?, bytes.clone()))),
            LAST => return take_position(value).map(Self::Last),
            PROGRESS => return take_position(value).map(Self::Progress),
            OPEN => TxnId { coordinator: key.try_get_u64().ok()?, sequence: key.try_get_u64().ok()? },
            _ => return None,
        };
        Some(match key.try_get_u8().ok()? {
            kind @ (b'P' | b'A' | b'Q' | b'B') => {
                let access = if matches!(kind, b'P' | b'Q') { Access::Publish } else { Access::Acknowledge };
                let deadline_ms = value.try_get_u64().ok()?;
                let after = take_position(value)?;
                let producer = match kind {
                    b'Q' | b'B' => {
                        Some(ProducerEpoch { id: value.try_get_u64().ok()?, epoch: value.try_get_u16().ok()? })
                    }
                    _ => None,
                };
                let owner = (value.try_get_u8().ok()? == 1).then_some(String::from_utf8(value.to_vec()).ok()?);
                Self::Registered { txn, registration: Registration { access, owner, deadline_ms, producer }, after }
            }
            b'd' => Self::Described(txn),
            b'e' => Self::Entries { txn, block: (take_position(key)?, bytes.clone()) },
            kind @ (b'k' | b'u') => {
                let cursor = CursorRef::Id(CursorId(value.try_get_u64().ok()?));
                Self::Acks { txn, number: key.try_get_u64().ok()?, cursor, acks: take_acks(value, kind == b'u')? }
            }
            b'l' => Self::Log { txn, log: NamespaceName::parse(str::from_utf8(value).ok()?).ok()? },
            b's' => {
                let length = key.try_get_u32().ok()?;
                let name = str::from_utf8(key.split_off(..length as usize)?).ok()?;
                let is_cumulative = key.try_get_u8().ok()? == b'u';
                let number = if is_cumulative { 0 } else { key.try_get_u64().ok()? };
                let cursor = CursorRef::Name(name.to_owned());
                Self::Acks { txn, number, cursor, acks: take_acks(value, is_cumulative)? }
            }
            _ => return None,
        })
    }
}

/// Removes everything about an open transaction.
pub(super) fn remove_txn(txn: TxnId) -> RecordChange {
    remove(txn_key(txn, b""))
}

pub(super) fn remove_named_acks(txn: TxnId, cursor: &str) -> RecordChange {
    remove(named_acks_key(txn, cursor))
}

fn named_acks_key(txn: TxnId, cursor: &str) -> Vec<u8> {
    let mut key = txn_key(txn, b"s");
    key.put_u32(cursor.len() as u32);
    key.put_slice(cursor.as_bytes());
    key
}

pub(super) fn remove_aborted(block: Position) -> RecordChange {
    remove(with_position(ABORTED.to_vec(), block))
}

/// The first position of the block of aborted entries that has this key.
pub(super) fn first_aborted(key: &[u8]) -> Option<Position> {
    take_position(&mut key.strip_prefix(ABORTED)?)
}

/// Whether the removal of a prefix can concern aborted entries.
pub(super) fn may_remove_aborted(prefix: &[u8]) -> bool {
    prefix.starts_with(ABORTED) || ABORTED.starts_with(prefix)
}

pub(super) fn remove(prefix: impl Into<Bytes>) -> RecordChange {
    RecordChange::Remove { prefix: prefix.into() }
}

pub(super) fn txn_key(txn: TxnId, kind: &[u8]) -> Vec<u8> {
    [OPEN, &txn.coordinator.to_be_bytes(), &txn.sequence.to_be_bytes(), kind].concat()
}

fn with_position(mut out: Vec<u8>, position: Position) -> Vec<u8> {
    out.put_u64(position.ledger.0);
    out.put_i64(position.entry.0);
    out
}

fn take_position(bytes: &mut &[u8]) -> Option<Position> {
    Some(Position::new(LedgerId(bytes.try_get_u64().ok()?), bytes.try_get_i64().ok()?))
}

fn with_ack(out: Vec<u8>, ack: &TxnAck) -> Vec<u8> {
    let mut out = with_position(out, ack.position);
    let words = ack.left.as_ref().map(AckSet::to_wire).unwrap_or_default();
    out.put_u32(words.len() as u32);
    words.into_iter().for_each(|word| out.put_i64(word));
    out
}

fn take_acks(bytes: &mut &[u8], is_cumulative: bool) -> Option<Vec<TxnAck>> {
    let mut acks = Vec::new();
    while !bytes.is_empty() {
        acks.push(take_ack(bytes, is_cumulative)?);
    }
    Some(acks)
}

fn take_ack(bytes: &mut &[u8], is_cumulative: bool) -> Option<TxnAck> {
    let position = take_position(bytes)?;
    let count = bytes.try_get_u32().ok()?;
    let words: Vec<i64> = (0..count).map(|_| bytes.try_get_i64().ok()).collect::<Option<_>>()?;
    Some(TxnAck { position, left: (count > 0).then(|| AckSet::from_wire(&words)), is_cumulative })
}
