//! Model bookie without a disk: a request takes effect durably as soon as it is delivered.
//!
//! Writes lost in a crash are equivalent to undelivered requests, so a crash needs no action of its own. Disk loss does: the
//! bookie restarts in limbo. Supports one ledger only.
//!
//! **Out of scope**  Disks, layout and space: `sim` and `ledger/tests` exercise the real bookie.

use base::{EntryData, EntryId};
use std::collections::BTreeMap;
use wire::bookie::{AddOutcome, BookieRequest, BookieResponse, LacOutcome, ReadOutcome, StoredEntry};

/// One bookie's replica of the ledger.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct ModelBookie {
    known: bool,
    fenced: bool,
    limbo: bool,
    entries: BTreeMap<EntryId, (EntryId, EntryData)>,
}

impl ModelBookie {
    /// Drops all data. Without `limbo`, the bookie denies the lost entries (the seeded bug `Ledger(LimboDenies)`).
    pub fn lose_disk(&mut self, limbo: bool) {
        *self = Self { known: true, fenced: true, limbo, entries: BTreeMap::new() };
    }

    /// The data of a stored entry.
    pub fn entry_data(&self, entry: EntryId) -> Option<&EntryData> {
        self.entries.get(&entry).map(|(_, data)| data)
    }

    /// Executes a request and returns the response.
    pub fn handle(&mut self, request: BookieRequest) -> BookieResponse {
        match request {
            BookieRequest::Add { id, ledger, entry, lac, recovery, data, .. } => {
                let outcome = self.add(entry, lac, recovery, data);
                BookieResponse::Added { id, ledger, entry, outcome }
            }
            BookieRequest::Read { id, ledger, from, entries_max, fence, .. } => {
                self.fence(fence);
                BookieResponse::Read { id, ledger, outcome: self.read(from, entries_max) }
            }
            BookieRequest::ReadLac { id, ledger, fence } => {
                self.fence(fence);
                BookieResponse::Lac { id, ledger, outcome: self.lac() }
            }
            BookieRequest::Delete { id, ledger } => BookieResponse::Deleted { id, ledger },
            BookieRequest::Sync { .. } => unreachable!("no add is cached"),
            BookieRequest::Repaired { .. } | BookieRequest::Limbo { .. } | BookieRequest::Missing { .. } => {
                unreachable!("nothing repairs in this model")
            }
        }
    }

    fn fence(&mut self, fence: bool) {
        self.known |= fence;
        self.fenced |= fence;
    }

    fn add(&mut self, entry: EntryId, lac: EntryId, recovery: bool, data: EntryData) -> AddOutcome {
        if self.fenced && !recovery {
            return AddOutcome::Fenced;
        }
        self.known = true;
        self.entries.entry(entry).or_insert((lac, data));
        AddOutcome::Stored
    }

    fn read(&self, from: EntryId, entries_max: u32) -> ReadOutcome {
        let wanted = (from.0..).map(EntryId).take(usize::try_from(entries_max).unwrap_or(usize::MAX));
        let found = wanted.map_while(|entry| {
            let (lac, data) = self.entries.get(&entry)?;
            Some(StoredEntry { entry, lac: *lac, data: data.clone() })
        });
        let found: Vec<StoredEntry> = found.collect();
        match (found.is_empty(), self.limbo, self.known) {
            (false, _, _) => ReadOutcome::Entries(found),
            (true, true, _) => ReadOutcome::Unknown,
            (true, false, true) => ReadOutcome::NoSuchEntry,
            (true, false, false) => ReadOutcome::NoSuchLedger,
        }
    }

    fn lac(&self) -> LacOutcome {
        if !self.known {
            return LacOutcome::NoSuchLedger;
        }
        let lac = self.entries.values().map(|(lac, _)| *lac).max().unwrap_or(EntryId::NONE);
        LacOutcome::Lac { lac, last: self.entries.keys().next_back().copied().unwrap_or(EntryId::NONE) }
    }
}
