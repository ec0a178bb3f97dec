//! The latest values of a compacted topic, in memory.

use bytes::Bytes;
use std::collections::{BTreeMap, VecDeque};
use std::ops::Bound;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// Deleted keys that are remembered, so that an older value from another region does not restore them.
const TOMBSTONES_MAX: usize = 10_000;

/// A key with its new value; `None` deletes it.
pub type Change = (String, Option<Bytes>);

#[derive(Debug)]
struct Row {
    value: Bytes,
    stamp: Stamp,
}

#[derive(Clone, Copy, Debug)]
struct Stamp {
    publish_time_ms: u64,
    /// An index into `Rows::origins`.
    origin: usize,
}

#[derive(Debug, Default)]
pub struct Rows {
    rows: BTreeMap<String, Row>,
    tombstones: BTreeMap<String, Stamp>,
    tombstone_order: VecDeque<String>,
    origins: Vec<String>,
    bytes: i64,
}

impl Rows {
    /// Applies the topic's next message by the rule of compaction: within a region the last message wins, and between regions the
    /// later publish time. `origin` is empty for this region.
    pub fn apply(&mut self, key: String, value: Option<&[u8]>, origin: &str, publish_time_ms: u64) {
        let origin = self.origins.iter().position(|known| known == origin).unwrap_or_else(|| {
            self.origins.push(origin.to_owned());
            self.origins.len() - 1
        });
        let old = self.stamp(&key).unwrap_or(Stamp { publish_time_ms, origin });
        if old.origin != origin && old.publish_time_ms > publish_time_ms {
            return;
        }
        let stamp = Stamp { publish_time_ms: publish_time_ms.max(old.publish_time_ms), origin };
        // The copy releases the buffer in which the message arrived.
        let value = value.filter(|value| !value.is_empty()).map(Bytes::copy_from_slice);
        self.bytes += row_bytes(&key, value.as_ref()) - row_bytes(&key, self.get(&key));
        match value {
            Some(value) => drop(self.rows.insert(key, Row { value, stamp })),
            None => self.remove(key, stamp),
        }
    }

    fn remove(&mut self, key: String, stamp: Stamp) {
        self.rows.remove(&key);
        if self.tombstones.insert(key.clone(), stamp).is_none() {
            self.tombstone_order.push_back(key);
        }
        if self.tombstone_order.len() > TOMBSTONES_MAX
            && let Some(oldest) = self.tombstone_order.pop_front()
        {
            self.tombstones.remove(&oldest);
        }
    }

    fn stamp(&self, key: &str) -> Option<Stamp> {
        self.rows.get(key).map(|row| row.stamp).or_else(|| self.tombstones.get(key).copied())
    }

    /// A publish time with which `changes` replace the current rows, even those of a region whose clock is ahead.
    pub fn publish_time_for(&self, changes: &[Change], now_ms: u64) -> u64 {
        let stamps = changes.iter().filter_map(|(key, _)| self.stamp(key));
        stamps
            .map(|old| old.publish_time_ms.saturating_add(u64::from(!self.origins[old.origin].is_empty())))
            .fold(now_ms, u64::max)
    }

    pub fn get(&self, key: &str) -> Option<&Bytes> {
        self.rows.get(key).map(|row| &row.value)
    }

    pub fn under<'a>(&'a self, prefix: &'a str) -> impl Iterator<Item = (&'a str, &'a Bytes)> {
        with_prefix(&self.rows, prefix).map(|(key, row)| (key.as_str(), &row.value))
    }

    pub fn bytes(&self) -> u64 {
        self.bytes.cast_unsigned()
    }

    /// The changes that write every row again.
    pub fn snapshot(&self) -> Vec<Change> {
        self.rows.iter().map(|(key, row)| (key.clone(), Some(row.value.clone()))).collect()
    }
}

/// Rows that one task updates and others read.
#[derive(Clone, Debug, Default)]
pub struct SharedRows(Arc<Mutex<Rows>>);

impl SharedRows {
    pub fn lock(&self) -> MutexGuard<'_, Rows> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// About the memory that a row takes.
pub(super) fn row_bytes(key: &str, value: Option<&Bytes>) -> i64 {
    value.map_or(0, |value| (128 + key.len() + value.len()) as i64)
}

pub(super) fn with_prefix<'a, V>(
    map: &'a BTreeMap<String, V>,
    prefix: &'a str,
) -> impl Iterator<Item = (&'a String, &'a V)> {
    map.range::<str, _>((Bound::Included(prefix), Bound::Unbounded)).take_while(move |(key, _)| key.starts_with(prefix))
}
