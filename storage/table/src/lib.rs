//! Keyed state on a log, with snapshots: the store for state that grows with traffic, such as transactions.
//!
//! A [`Table`] is an ordered map in memory. Every write becomes part of a log entry, which the owner appends and confirms. When
//! the log is much larger than the map, the table writes a snapshot: its rows again, a few at a time, between other writes.
//! Once the last of them is durable, the log before the snapshot is no longer needed.
//!
//! **Invariants**
//! - I1  a write is in one entry, so a replay finds all of its changes or none.
//! - I2  a replay gives the same rows from any entry at or before the start of the last complete snapshot.
//! - I3  one entry of a snapshot is in flight at a time, so writes never wait behind more than [`ENTRY_BYTES`].
//!
//! **Out of scope**  The log, and which node owns it (`topic::table_log`).
//!
//! **Tests**  `tests.rs`: random writes and crashes against a plain map.

mod change;
#[cfg(test)]
mod tests;

use bytes::Bytes;
pub use change::{Change, CorruptEntry};
use std::collections::{BTreeMap, VecDeque};
use std::ops::Bound;

/// An entry takes no further write or row once it has this size.
pub const ENTRY_BYTES: usize = 256 << 10;
/// A snapshot starts when the log has grown, or the rows have shrunk, by this much and by the size of the rows.
pub const SNAPSHOT_BYTES_MIN: u64 = 1 << 20;

/// The memory of a row besides its key and value.
const ROW_OVERHEAD_BYTES: usize = 80;

/// The number of an entry among those that this instance has produced, from 1.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Version(u64);

/// An entry for the owner to append.
#[derive(Debug)]
pub struct LogEntry {
    pub version: Version,
    pub bytes: Bytes,
    pub starts_snapshot: bool,
    /// Once this entry is durable, nothing before the start of its snapshot is needed.
    pub ends_snapshot: bool,
}

#[derive(Debug)]
struct Snapshot {
    /// The last key that was written.
    after: Bound<Box<[u8]>>,
    /// The entry that has it.
    in_flight: Version,
}

/// An ordered map whose changes are logged.
#[derive(Debug)]
pub struct Table {
    rows: BTreeMap<Box<[u8]>, Box<[u8]>>,
    row_bytes: u64,
    /// Entries that the owner has not taken; the last one takes further writes.
    unwritten: VecDeque<Vec<u8>>,
    /// The last of them takes the next write whatever its size.
    joins_next_write: bool,
    taken: Version,
    durable: Version,
    /// The replayed rows, which have the default version, wait for a confirmation.
    is_replay_unconfirmed: bool,
    /// Bytes of writes since the last snapshot started.
    log_bytes: u64,
    /// The size of the rows when the last snapshot started.
    snapshot_row_bytes: u64,
    snapshot_bytes_min: u64,
    snapshot: Option<Snapshot>,
    /// A prefix, and the keys with it that have changed.
    watched: Option<(&'static [u8], Vec<Vec<u8>>)>,
}

impl Table {
    /// An empty table. Outside tests, `snapshot_bytes_min` is [`SNAPSHOT_BYTES_MIN`].
    pub fn new(snapshot_bytes_min: u64) -> Self {
        Self {
            rows: BTreeMap::new(),
            row_bytes: 0,
            unwritten: VecDeque::new(),
            joins_next_write: false,
            taken: Version(0),
            durable: Version(0),
            is_replay_unconfirmed: false,
            log_bytes: 0,
            snapshot_row_bytes: 0,
            snapshot_bytes_min,
            snapshot: None,
            watched: None,
        }
    }

    /// Applies the next entry of the log, before any write.
    ///
    /// # Errors
    /// The entry is not one that a table of this version wrote.
    pub fn replay(&mut self, entry: &[u8]) -> Result<(), CorruptEntry> {
        self.log_bytes += entry.len() as u64;
        for change in Change::all_of(entry) {
            self.apply(change?);
        }
        Ok(())
    }

    /// The size of all keys and values.
    pub fn row_bytes(&self) -> u64 {
        self.row_bytes
    }

    pub fn memory_bytes(&self) -> usize {
        self.row_bytes as usize + self.rows.len() * ROW_OVERHEAD_BYTES
    }

    /// The value of a key, including writes that are not durable yet.
    pub fn get(&self, key: &[u8]) -> Option<&[u8]> {
        self.rows.get(key).map(|value| &**value)
    }

    /// The rows whose keys start with `prefix`, in key order.
    pub fn rows<'a>(&'a self, prefix: &'a [u8]) -> impl Iterator<Item = (&'a [u8], &'a [u8])> {
        self.rows_from(prefix, prefix)
    }

    /// Like [`Self::rows`], starting at the key `from`.
    pub fn rows_from<'a>(
        &'a self,
        prefix: &'a [u8],
        from: &[u8],
    ) -> impl Iterator<Item = (&'a [u8], &'a [u8])> + use<'a> {
        let rows = self.rows.range::<[u8], _>((Bound::Included(prefix.max(from)), Bound::Unbounded));
        rows.map(|(key, value)| (&**key, &**value)).take_while(move |(key, _)| key.starts_with(prefix))
    }

    /// Applies the changes atomically (I1), and returns the entry that makes them durable. The caller bounds their size.
    ///
    /// An empty write also gets an entry. When that is durable, no other owner had taken the log over at the time of the call.
    pub fn write(&mut self, changes: &[Change<'_>]) -> Version {
        let is_joined = std::mem::take(&mut self.joins_next_write);
        let mut entry = self.unwritten.pop_back_if(|entry| is_joined || entry.len() < ENTRY_BYTES).unwrap_or_default();
        let before = entry.len();
        for change in changes {
            change.encode(&mut entry);
            self.apply(*change);
        }
        // An empty entry counts too: it has a size in the log.
        self.log_bytes += (entry.len() - before).max(64) as u64;
        self.unwritten.push_back(entry);
        Version(self.taken.0 + self.unwritten.len() as u64)
    }

    /// Makes the last write and the next one atomic. No entry may be taken between them.
    pub fn join_next_write(&mut self) {
        self.joins_next_write = true;
    }

    /// Records from now on which keys with this prefix change. The owner takes them regularly.
    pub fn watch(&mut self, prefix: &'static [u8]) {
        self.watched = Some((prefix, Vec::new()));
    }

    pub fn take_changed(&mut self) -> Vec<Vec<u8>> {
        self.watched.as_mut().map(|(_, changed)| std::mem::take(changed)).unwrap_or_default()
    }

    fn apply(&mut self, change: Change<'_>) {
        if let (Some((prefix, changed)), Change::Put(key, _) | Change::Remove(key)) = (&mut self.watched, change)
            && key.starts_with(prefix)
        {
            changed.push(key.to_vec());
        }
        let size = |key: &[u8], value: &[u8]| (key.len() + value.len()) as u64;
        match change {
            Change::Put(key, value) => {
                self.row_bytes += size(key, value);
                self.row_bytes -= self.rows.insert(key.into(), value.into()).map_or(0, |old| size(key, &old));
            }
            Change::Remove(key) => self.row_bytes -= self.rows.remove(key).map_or(0, |old| size(key, &old)),
            Change::RemovePrefix(prefix) => {
                let keys: Vec<Vec<u8>> = self.rows(prefix).map(|(key, _)| key.to_vec()).collect();
                keys.iter().for_each(|key| self.apply(Change::Remove(key)));
            }
        }
    }

    /// Starts a new snapshot, whatever the size of the log.
    pub fn restart_snapshot(&mut self) {
        self.snapshot = None;
        self.log_bytes = u64::MAX / 2;
    }

    /// The next entry to append, if any.
    pub fn take_entry(&mut self) -> Option<LogEntry> {
        let version = Version(self.taken.0 + 1);
        let entry = match self.unwritten.pop_front() {
            Some(bytes) => LogEntry { version, bytes: bytes.into(), starts_snapshot: false, ends_snapshot: false },
            None => self.snapshot_entry(version)?,
        };
        self.taken = version;
        Some(entry)
    }

    /// The next rows of a snapshot. All writes are in earlier entries, so the rows are those that a replay has here (I2).
    fn snapshot_entry(&mut self, version: Version) -> Option<LogEntry> {
        let starts_snapshot = self.snapshot.is_none();
        let removed_bytes = self.snapshot_row_bytes.saturating_sub(self.row_bytes);
        if starts_snapshot && self.log_bytes.max(removed_bytes) < self.snapshot_bytes_min.max(self.row_bytes) {
            return None;
        }
        if starts_snapshot {
            self.log_bytes = 0;
            self.snapshot_row_bytes = self.row_bytes;
        }
        let snapshot = self.snapshot.get_or_insert(Snapshot { after: Bound::Unbounded, in_flight: Version(0) });
        if snapshot.in_flight > self.durable {
            return None; // I3
        }
        let limit = ENTRY_BYTES.min(usize::try_from(self.snapshot_bytes_min).unwrap_or(usize::MAX));
        let mut bytes = Vec::new();
        let mut rows = self.rows.range((snapshot.after.clone(), Bound::Unbounded));
        let last = rows.find(|(key, value)| {
            Change::Put(key, value).encode(&mut bytes);
            bytes.len() >= limit
        });
        self.snapshot = last.map(|(key, _)| Snapshot { after: Bound::Excluded(key.clone()), in_flight: version });
        Some(LogEntry { version, bytes: bytes.into(), starts_snapshot, ends_snapshot: self.snapshot.is_none() })
    }

    /// Makes the replayed entries count as durable only after the next [`Self::confirm`].
    pub fn await_confirmation_of_replay(&mut self) {
        self.is_replay_unconfirmed = true;
    }

    /// Records that the entries up to this one are durable.
    pub fn confirm(&mut self, version: Version) {
        self.is_replay_unconfirmed = false;
        self.durable = self.durable.max(version);
    }

    pub fn is_durable(&self, version: Version) -> bool {
        version <= self.durable && !self.is_replay_unconfirmed
    }
}
