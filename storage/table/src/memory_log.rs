//! A log in memory, for the tests of a table and of its users.

use crate::{LogEntry, Table};
use base::{EntryId, LedgerId, Position};
use bytes::Bytes;
use std::collections::BTreeMap;

/// The entries since the start of the last complete snapshot.
#[derive(Debug, Default)]
pub struct MemoryLog {
    entries: BTreeMap<Position, Bytes>,
    appended: i64,
    snapshot_start: Option<Position>,
}

impl MemoryLog {
    /// Stores and confirms an entry. The end of a snapshot trims the log.
    pub fn append(&mut self, entry: LogEntry, table: &mut Table) {
        let position = Position { ledger: LedgerId(1), entry: EntryId(self.appended) };
        self.appended += 1;
        self.entries.insert(position, entry.bytes);
        if entry.starts_snapshot {
            self.snapshot_start = Some(position);
        }
        if let Some(start) = self.snapshot_start.take_if(|_| entry.ends_snapshot) {
            self.entries = self.entries.split_off(&start);
        }
        table.locate(entry.version, position);
        table.confirm(entry.version);
    }

    /// Executes the table's next read. False if it has none.
    ///
    /// # Panics
    /// The entry was trimmed, or is not the page that the table expects.
    pub fn read(&self, table: &mut Table) -> bool {
        let Some(read) = table.take_read() else { return false };
        assert_eq!(table.load_page(&read, &self.entries[&read.position]), Ok(()));
        true
    }

    /// Fills an empty table.
    ///
    /// # Panics
    /// An entry is damaged.
    pub fn replay(&self, mut table: Table) -> Table {
        for (position, entry) in &self.entries {
            assert_eq!(table.replay_at(entry, *position), Ok(()));
        }
        table
    }

    pub fn bytes(&self) -> usize {
        self.entries.values().map(Bytes::len).sum()
    }
}
