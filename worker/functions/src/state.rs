//! A function's state: values and counters, as the rows of a compacted topic.
//!
//! A value is one row. A counter has one row per *writer*, an instance in a region, and is their sum. Instances therefore never
//! overwrite each other's increments. As in Pulsar, values and counters share their keys, and a counter reads as eight bytes.
//!
//! **Invariants**
//! - I1  [`Rows`] holds only what the topic has delivered, which is committed.
//! - I2  after [`State::roll_back`], the state is that of the last [`State::accept`].
//!
//! **Tests**  `state/tests.rs`: random operations of several writers against a plain map.

mod rows;
#[cfg(test)]
mod tests;

pub use rows::{Change, Rows, SharedRows};

use bytes::Bytes;
use rows::{row_bytes, with_prefix};
use std::collections::BTreeMap;

pub const KEY_BYTES_MAX: usize = 4096;
pub const VALUE_BYTES_MAX: usize = 1 << 20;
/// Precedes a value, because an empty message would be a tombstone.
const VALUE_TAG: u8 = 1;

/// The row of a key's value. The rows of its counter have this prefix, and no row of another key has.
pub fn value_row(key: &str) -> String {
    format!("s/{}/{key}/", key.len())
}

/// The committed rows, and one writer's uncommitted changes.
#[derive(Debug)]
pub struct State {
    /// Only read here (I1).
    rows: SharedRows,
    writer: String,
    bytes_max: u64,
    accepted: BTreeMap<String, Option<Bytes>>,
    /// The changes of the current invocation.
    pending: BTreeMap<String, Option<Bytes>>,
    /// How much the changes add to the rows: all of them, and the accepted ones.
    growth: i64,
    accepted_growth: i64,
    accepted_bytes: i64,
}

impl Default for State {
    fn default() -> Self {
        Self::new(SharedRows::default(), "local".to_owned(), 64 << 20)
    }
}

impl State {
    pub fn new(rows: SharedRows, writer: String, bytes_max: u64) -> Self {
        let accepted = BTreeMap::new();
        let pending = BTreeMap::new();
        Self { rows, writer, bytes_max, accepted, pending, growth: 0, accepted_growth: 0, accepted_bytes: 0 }
    }

    pub fn get(&self, key: &str) -> Option<Vec<u8>> {
        if self.is_counter(key)
            && let Ok(sum) = self.counter(key)
        {
            return Some(sum.to_be_bytes().to_vec());
        }
        Some(self.row(&value_row(key))?.get(1..)?.to_vec())
    }

    pub fn is_counter(&self, key: &str) -> bool {
        let value = value_row(key);
        self.rows_under(&value).keys().any(|row| *row != value)
    }

    /// 0 for an unknown key.
    ///
    /// # Errors
    /// The key has a value that is not a number.
    pub fn counter(&self, key: &str) -> Result<i64, String> {
        let rows = self.rows_under(&value_row(key));
        let sum = rows.values().try_fold(0i64, |sum, row| Some(sum.wrapping_add(number(row)?)));
        sum.ok_or_else(|| format!("state key '{key}' has a value that is not a counter; delete it, or use another key"))
    }

    /// Returns the new value.
    ///
    /// # Errors
    /// A limit is exceeded, or the key has a value that is not a number.
    pub fn increment(&mut self, key: &str, amount: i64) -> Result<i64, String> {
        check_sizes(key, &[])?;
        let sum = self.counter(key)?;
        let row = value_row(key) + &self.writer;
        let sum = sum.checked_add(amount).ok_or_else(|| format!("counter '{key}' would exceed 64 bits"))?;
        let own = self.row(&row).and_then(|row| number(&row)).unwrap_or(0);
        self.set_row(row, tagged(&own.wrapping_add(amount).to_be_bytes()))?;
        Ok(sum)
    }

    /// # Errors
    /// A limit is exceeded.
    pub fn put(&mut self, key: &str, value: &[u8]) -> Result<(), String> {
        check_sizes(key, value)?;
        let row = value_row(key);
        self.set_row(row.clone(), tagged(value))?;
        self.rows_under(&row).into_keys().filter(|other| *other != row).for_each(|share| self.remove_row(share));
        Ok(())
    }

    pub fn delete(&mut self, key: &str) {
        self.rows_under(&value_row(key)).into_keys().for_each(|row| self.remove_row(row));
    }

    /// All keys, in no particular order.
    pub fn keys(&self) -> Vec<String> {
        let key_of = |row: String| {
            let (length, rest) = row[2..].split_once('/')?;
            Some(rest.get(..length.parse().ok()?)?.to_owned())
        };
        let mut keys: Vec<_> = self.rows_under("s/").into_keys().filter_map(key_of).collect();
        keys.dedup();
        keys
    }

    /// The size of all rows, with the uncommitted changes.
    pub fn bytes(&self) -> u64 {
        self.rows.lock().bytes().saturating_add_signed(self.growth)
    }

    /// The size of the accepted changes.
    pub fn written_bytes(&self) -> usize {
        self.accepted_bytes as usize
    }

    pub fn accept(&mut self) {
        self.accepted_growth = self.growth;
        while let Some((row, value)) = self.pending.pop_first() {
            let size = |value: &Option<Bytes>| row_bytes(&row, Some(value.as_ref().unwrap_or(&Bytes::new())));
            self.accepted_bytes += size(&value) - self.accepted.get(&row).map_or(0, size);
            self.accepted.insert(row, value);
        }
    }

    pub fn roll_back(&mut self) {
        // I2
        self.pending.clear();
        self.growth = self.accepted_growth;
    }

    /// The accepted changes. The caller commits them, and waits until the rows have them before it uses the state again.
    pub fn take_changes(&mut self) -> Vec<Change> {
        self.growth = 0;
        self.accepted_growth = 0;
        self.accepted_bytes = 0;
        std::mem::take(&mut self.accepted).into_iter().collect()
    }

    fn row(&self, row: &str) -> Option<Bytes> {
        let changed = self.pending.get(row).or_else(|| self.accepted.get(row));
        changed.cloned().unwrap_or_else(|| self.rows.lock().get(row).cloned())
    }

    pub(crate) fn rows_under(&self, prefix: &str) -> BTreeMap<String, Bytes> {
        let mut found: BTreeMap<_, _> =
            self.rows.lock().under(prefix).map(|(row, value)| (row.to_owned(), value.clone())).collect();
        for (row, value) in with_prefix(&self.accepted, prefix).chain(with_prefix(&self.pending, prefix)) {
            match value {
                Some(value) => found.insert(row.clone(), value.clone()),
                None => found.remove(row),
            };
        }
        found
    }

    fn set_row(&mut self, row: String, value: Bytes) -> Result<(), String> {
        let growth = row_bytes(&row, Some(&value)) - row_bytes(&row, self.row(&row).as_ref());
        if growth > 0 && self.bytes().saturating_add_signed(growth) > self.bytes_max {
            return Err(format!(
                "the function's state and windows have reached its memory limit of {} MiB; delete keys, or raise --ram",
                self.bytes_max >> 20
            ));
        }
        self.growth += growth;
        self.pending.insert(row, Some(value));
        Ok(())
    }

    fn remove_row(&mut self, row: String) {
        self.growth -= row_bytes(&row, self.row(&row).as_ref());
        // A row that only this invocation wrote needs no tombstone, so a loop of writes and deletions takes no memory.
        if self.accepted.contains_key(&row) || self.rows.lock().get(&row).is_some() {
            self.pending.insert(row, None);
        } else {
            self.pending.remove(&row);
        }
    }
}

fn check_sizes(key: &str, value: &[u8]) -> Result<(), String> {
    if key.len() > KEY_BYTES_MAX || value.len() > VALUE_BYTES_MAX {
        let key = key.len();
        let value = value.len();
        return Err(format!("a state key has at most 4 KiB and a value 1 MiB, not {key} and {value} bytes; split it"));
    }
    Ok(())
}

fn tagged(value: &[u8]) -> Bytes {
    [&[VALUE_TAG], value].concat().into()
}

fn number(row: &[u8]) -> Option<i64> {
    Some(i64::from_be_bytes(row.get(1..)?.try_into().ok()?))
}
