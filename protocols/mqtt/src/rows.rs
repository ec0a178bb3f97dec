//! The keys of the stored state. Values are in postcard's format, so a later version may only append fields.

use serde::{Deserialize, Serialize};
use service::{Change, Env};

/// The first byte of a key. Numbers in the rest are big-endian.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub(crate) enum Table {
    /// One row.
    Checkpoint = b'c',
    /// By session.
    Sessions = b's',
    /// By session and filter.
    Subscriptions = b'f',
    /// By session and filter.
    Scans = b'n',
    /// By session and packet identifier.
    Receipts = b'p',
    /// By session and will.
    Wills = b'w',
    /// By entry.
    Entries = b'e',
    /// By body.
    Bodies = b'b',
    /// By run.
    Runs = b'u',
    /// By page.
    Pages = service::PAGE_KEY_PREFIX,
    /// By topic name.
    Retained = b'r',
    /// Of retained messages, by topic name.
    Deletions = b'd',
    /// One row, unless the namespace has one shard.
    ShardCount = b'h',
    /// In shard 0: the members of shared groups in other shards, by session and filter.
    Members = b'm',
    /// In the other shards: QoS 2 messages of shared groups, by session and by entry in shard 0.
    Loans = b'l',
    /// By producer and partition.
    Sequences = b'q',
    /// By the hash of a will, and its topic name.
    Presences = b'o',
}

impl Table {
    /// Those with many rows. Owners precede their rows.
    pub(crate) const LOAD_ORDER: [Self; 15] = [
        Self::Sessions,
        Self::Wills,
        Self::Subscriptions,
        Self::Members,
        Self::Scans,
        Self::Receipts,
        Self::Sequences,
        Self::Entries,
        Self::Runs,
        Self::Pages,
        Self::Loans,
        Self::Bodies,
        Self::Retained,
        Self::Deletions,
        Self::Presences,
    ];

    pub(crate) fn of(key: &[u8]) -> Option<Self> {
        Self::LOAD_ORDER
            .into_iter()
            .chain([Self::Checkpoint, Self::ShardCount])
            .find(|table| key.starts_with(&[*table as u8]))
    }

    pub(crate) fn key(self, id: u64) -> [u8; 9] {
        let mut key = [self as u8; 9];
        key[1..].copy_from_slice(&id.to_be_bytes());
        key
    }

    pub(crate) fn named(self, name: &[u8]) -> Vec<u8> {
        [&[self as u8], name].concat()
    }

    pub(crate) fn key_with(self, id: u64, rest: &[u8]) -> Vec<u8> {
        [&self.key(id), rest].concat()
    }
}

/// The inverse of [`Table::key_with`].
pub(crate) fn split_key(key: &[u8]) -> Option<(u64, &[u8])> {
    let (id, rest) = key.get(1..)?.split_first_chunk()?;
    Some((u64::from_be_bytes(*id), rest))
}

pub(crate) fn encode(value: &impl Serialize) -> Vec<u8> {
    postcard::to_vec(value).unwrap_or_default()
}

pub(crate) fn decode<'a, T: Deserialize<'a>>(value: &'a [u8]) -> Option<T> {
    postcard::from_bytes(value).ok()
}

/// Returns the size of the value.
pub(crate) fn put(key: &[u8], value: &impl Serialize, env: &mut dyn Env) -> usize {
    let value = encode(value);
    env.update(&[Change::Put(key, &value)]);
    value.len()
}

/// Returns the size of the value. Writes nothing if there is none.
pub(crate) fn remove(key: &[u8], env: &mut dyn Env) -> Option<usize> {
    let size = env.get(key)?.len();
    env.update(&[Change::Remove(key)]);
    Some(size)
}
