//! Keyed state on a log, with snapshots: the store for state that grows with traffic, such as transactions.
//!
//! A [`Table`] is an ordered map in memory. Every write becomes part of a log entry, which the owner appends and confirms. When
//! the log is much larger than the map, the table writes a snapshot: its rows again, a few at a time, between other writes.
//! Once the last of them is durable, the log before the snapshot is no longer needed.
//!
//! A table can keep the rows of one kind in the log, and only a cache of them in memory (`paging`).
//!
//! **Invariants**
//! - I1  a write is in one entry, so a replay finds all of its changes or none.
//! - I2  a replay gives the same rows from any entry at or before the start of the last complete snapshot.
//! - I3  one entry of a snapshot is in flight at a time, and a few pages. So writes wait behind about [`ENTRY_BYTES`] of each at most.
//! - I4  a paged row is read only after [`Table::fetch_key`] or [`Table::fetch_prefix`] has found it in memory. Any other read panics.
//! - I5  a snapshot writes every page again, so no page is in the part of the log that it frees.
//!
//! **Out of scope**  The log, and which node owns it (`topic::table_log`).
//!
//! **Tests**  `tests.rs` and `tests/paging.rs`: random writes, evictions and crashes against a plain map.

mod change;
mod memory_log;
mod page;
mod page_index;
mod paging;
#[cfg(test)]
mod tests;

use bytes::Bytes;
pub use change::{Change, CorruptEntry};
pub use memory_log::MemoryLog;
use page_index::PageIndex;
pub use page_index::PageRead;
use paging::Rewrite;
pub use paging::ScannedRows;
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

impl LogEntry {
    fn new(version: Version, bytes: Bytes) -> Self {
        Self { version, bytes, starts_snapshot: false, ends_snapshot: false }
    }
}

/// A change of a watched row.
#[derive(Debug)]
pub struct ChangedKey {
    pub key: Vec<u8>,
    pub is_removed: bool,
}

#[derive(Debug)]
enum Snapshot {
    /// It writes the rows of the map.
    Rows {
        started: Version,
        /// The last key that was written.
        after: Bound<Box<[u8]>>,
        /// The entry that has it.
        in_flight: Version,
    },
    /// It writes the pages from this key on (I5).
    Pages { started: Version, next: Bytes },
}

/// An ordered map whose changes are logged.
#[derive(Debug)]
pub struct Table {
    /// All rows but those that are unchanged since their page was written.
    rows: BTreeMap<Box<[u8]>, Box<[u8]>>,
    row_bytes: u64,
    pages: PageIndex,
    /// The memory of the rows in the map that are of the paged kind, and its limit.
    changed_bytes: usize,
    budget_bytes: usize,
    /// The end of the last page that was written for the budget.
    flushed_to: Bytes,
    /// A snapshot and the budget take turns in writing entries.
    is_snapshot_next: bool,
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
    watched: Option<(&'static [u8], Vec<ChangedKey>)>,
}

impl Table {
    /// An empty table. Outside tests, `snapshot_bytes_min` is [`SNAPSHOT_BYTES_MIN`].
    pub fn new(snapshot_bytes_min: u64) -> Self {
        Self {
            rows: BTreeMap::new(),
            row_bytes: 0,
            pages: PageIndex::default(),
            changed_bytes: 0,
            budget_bytes: usize::MAX,
            flushed_to: Bytes::new(),
            is_snapshot_next: false,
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
        self.row_bytes + self.pages.row_bytes
    }

    pub fn memory_bytes(&self) -> usize {
        self.row_bytes as usize + self.rows.len() * ROW_OVERHEAD_BYTES + self.pages.memory_bytes()
    }

    /// The value of a key, including writes that are not durable yet.
    pub fn get(&self, key: &[u8]) -> Option<&[u8]> {
        self.rows.get(key).map(|value| &**value).or_else(|| self.pages.get(key))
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
        let from = prefix.max(from);
        let stored = self.pages.rows_of(self.pages.overlapping(prefix, from), from);
        merge(self.changed_rows_from(prefix, from), stored.take_while(move |(key, _)| key.starts_with(prefix)))
    }

    fn changed_rows_from<'a>(
        &'a self,
        prefix: &'a [u8],
        from: &[u8],
    ) -> impl Iterator<Item = (&'a [u8], &'a [u8])> + use<'a> {
        let rows = self.rows.range::<[u8], _>((Bound::Included(from), Bound::Unbounded));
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
        self.last_version()
    }

    /// The entry with the last write, or a later one.
    pub fn last_version(&self) -> Version {
        Version(self.taken.0 + self.unwritten.len() as u64)
    }

    /// Makes the last write and the next one atomic. No entry may be taken between them.
    pub fn join_next_write(&mut self) {
        self.joins_next_write = true;
    }

    /// Records from now on which keys with this prefix change. The owner takes them regularly.
    ///
    /// The removal of a prefix reports only the rows that are in memory.
    pub fn watch(&mut self, prefix: &'static [u8]) {
        self.watched = Some((prefix, Vec::new()));
    }

    pub fn take_changed(&mut self) -> Vec<ChangedKey> {
        self.watched.as_mut().map(|(_, changed)| std::mem::take(changed)).unwrap_or_default()
    }

    fn apply(&mut self, change: Change<'_>) {
        match change {
            Change::Put(key, value) => {
                self.record_change(key, false);
                let old = self.rows.insert(key.into(), value.into());
                self.row_bytes += (key.len() + value.len()) as u64;
                if self.pages.record_put(key) {
                    self.changed_bytes += key.len() + value.len() + ROW_OVERHEAD_BYTES;
                }
                self.release(key, old);
            }
            Change::Remove(key) => {
                self.remove_row(key);
                self.pages.record_removal(key, false);
            }
            Change::RemovePrefix(prefix) => {
                let resident = self.pages.overlapping(prefix, prefix).filter(|(_, page)| page.is_resident());
                let stored = self.pages.rows_of(resident, prefix).take_while(|(key, _)| key.starts_with(prefix));
                let keys: Vec<Vec<u8>> =
                    merge(self.changed_rows(prefix), stored).map(|(key, _)| key.to_vec()).collect();
                keys.iter().for_each(|key| self.remove_row(key));
                self.pages.record_removal(prefix, true);
            }
        }
    }

    fn record_change(&mut self, key: &[u8], is_removed: bool) {
        if let Some((prefix, changed)) = &mut self.watched
            && key.starts_with(prefix)
        {
            changed.push(ChangedKey { key: key.to_vec(), is_removed });
        }
    }

    fn remove_row(&mut self, key: &[u8]) {
        self.record_change(key, true);
        let old = self.rows.remove(key);
        self.release(key, old);
    }

    /// Stops counting a value that has left the map.
    fn release(&mut self, key: &[u8], old: Option<Box<[u8]>>) {
        let Some(old) = old else { return };
        self.row_bytes -= (key.len() + old.len()) as u64;
        if self.pages.find(key).is_some() {
            self.changed_bytes -= key.len() + old.len() + ROW_OVERHEAD_BYTES;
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
            Some(bytes) => LogEntry::new(version, bytes.into()),
            None => self.background_entry(version)?,
        };
        self.taken = version;
        Some(entry)
    }

    /// Treats all writes as durable without an entry, in a table that only reads its log.
    pub fn discard_writes(&mut self) {
        while self.unwritten.pop_front().is_some() {
            self.taken.0 += 1;
            self.confirm(self.taken);
        }
    }

    /// A page or a part of a snapshot. All writes are in earlier entries, so the rows are those that a replay has here (I2).
    fn background_entry(&mut self, version: Version) -> Option<LogEntry> {
        for is_snapshot in [self.is_snapshot_next, !self.is_snapshot_next] {
            let entry = match is_snapshot {
                true => self.snapshot_entry(version),
                false => self.flush_page(version).map(|bytes| LogEntry::new(version, bytes)),
            };
            if entry.is_some() {
                self.is_snapshot_next = !is_snapshot;
                return entry;
            }
        }
        None
    }

    fn snapshot_entry(&mut self, version: Version) -> Option<LogEntry> {
        match self.snapshot.take() {
            None => {
                let row_bytes = self.row_bytes();
                let removed_bytes = self.snapshot_row_bytes.saturating_sub(row_bytes);
                if self.log_bytes.max(removed_bytes) < self.snapshot_bytes_min.max(row_bytes) {
                    return None;
                }
                self.log_bytes = 0;
                self.snapshot_row_bytes = row_bytes;
                Some(self.snapshot_rows(Bound::Unbounded, version, version))
            }
            Some(Snapshot::Rows { started, after, in_flight }) if in_flight <= self.durable => {
                Some(self.snapshot_rows(after, started, version))
            }
            waiting @ Some(Snapshot::Rows { .. }) => {
                self.snapshot = waiting; // I3
                None
            }
            Some(Snapshot::Pages { started, mut next }) => {
                let entry = match self.rewrite_page(&mut next, started, version) {
                    Rewrite::Entry(bytes) => Some(LogEntry::new(version, bytes)),
                    Rewrite::Waiting => None,
                    Rewrite::Done => {
                        return Some(LogEntry { ends_snapshot: true, ..LogEntry::new(version, Bytes::new()) });
                    }
                };
                self.snapshot = Some(Snapshot::Pages { started, next });
                entry
            }
        }
    }

    /// The next rows of the map, for the snapshot that began with version `started`.
    fn snapshot_rows(&mut self, after: Bound<Box<[u8]>>, started: Version, version: Version) -> LogEntry {
        let limit = ENTRY_BYTES.min(usize::try_from(self.snapshot_bytes_min).unwrap_or(usize::MAX));
        let mut bytes = Vec::new();
        let mut rows = self.rows.range((after, Bound::Unbounded));
        let last = rows.find(|(key, value)| {
            Change::Put(key, value).encode(&mut bytes);
            bytes.len() >= limit
        });
        self.snapshot = match last {
            Some((key, _)) => Some(Snapshot::Rows { started, after: Bound::Excluded(key.clone()), in_flight: version }),
            None => self.has_pages().then(|| Snapshot::Pages { started, next: Bytes::new() }),
        };
        let starts_snapshot = version == started;
        LogEntry { version, bytes: bytes.into(), starts_snapshot, ends_snapshot: self.snapshot.is_none() }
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

/// Merges two sequences of rows that are in key order and have no key in common.
fn merge<'a>(
    first: impl Iterator<Item = (&'a [u8], &'a [u8])>,
    second: impl Iterator<Item = (&'a [u8], &'a [u8])>,
) -> impl Iterator<Item = (&'a [u8], &'a [u8])> {
    let mut first = first.peekable();
    let mut second = second.peekable();
    std::iter::from_fn(move || {
        let bound = second.peek().map(|(key, _)| *key);
        first.next_if(|(key, _)| bound.is_none_or(|bound| *key < bound)).or_else(|| second.next())
    })
}
