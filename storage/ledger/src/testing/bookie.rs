//! Model bookie: the rules of `wire::bookie`, an in-order journal, and crash behaviour.
//!
//! Adds and fences enter a FIFO journal and take effect (and are acknowledged) only when their write completes. A crash loses a
//! suffix of the journal; the prefix is durable although it was never acknowledged. A wiped bookie restarts in limbo: fenced, and
//! without negative responses.

use base::{EntryData, EntryId, OwnerId};
use std::collections::{BTreeMap, VecDeque};
use wire::bookie::{AddOutcome, BookieRequest, BookieResponse, EntryRange, LacOutcome, ReadOutcome, StoredEntry};

#[derive(Debug, Default)]
pub(super) struct ModelBookie {
    pub(super) up: bool,
    pub(super) read_only: bool,
    /// Counts crashes; completions from an earlier incarnation are ignored.
    pub(super) incarnation: u64,
    limbo: bool,
    known: bool,
    fenced: bool,
    entries: BTreeMap<EntryId, (EntryId, EntryData)>,
    /// What it held before its disk was wiped.
    wiped: BTreeMap<EntryId, (EntryId, EntryData)>,
    journal: VecDeque<BookieRequest>,
}

impl ModelBookie {
    /// Handles a request: responds immediately, or queues it in the journal (`None`).
    pub(super) fn handle(&mut self, request: BookieRequest) -> Option<BookieResponse> {
        let fences = match &request {
            BookieRequest::Add { .. } => true,
            BookieRequest::Read { fence, .. } | BookieRequest::ReadLac { fence, .. } => *fence,
            BookieRequest::Delete { .. }
            | BookieRequest::Repaired { .. }
            | BookieRequest::Sync { .. }
            | BookieRequest::Limbo { .. }
            | BookieRequest::Missing { .. } => false,
        };
        if fences {
            self.journal.push_back(request);
            return None;
        }
        Some(self.respond(request))
    }

    /// Completes the oldest journal write and returns its response.
    pub(super) fn complete(&mut self) -> Option<(OwnerId, BookieResponse)> {
        let request = self.journal.pop_front()?;
        Some((request.id().owner, self.apply(request)))
    }

    /// Loses the journal except for its first `durable` writes.
    pub(super) fn crash(&mut self, durable: usize) {
        for request in self.journal.drain(..).take(durable).collect::<Vec<_>>() {
            self.apply(request);
        }
        self.up = false;
        self.incarnation += 1;
    }

    /// Wipes the disk.
    pub(super) fn wipe(&mut self, limbo: bool) {
        let Self { incarnation, entries: wiped, .. } = std::mem::take(self);
        *self = Self { incarnation, wiped, limbo, known: true, fenced: true, ..Self::default() };
    }

    /// Loses the node and all its data.
    pub(super) fn lose(&mut self) {
        *self = Self { incarnation: self.incarnation + 1, ..Self::default() };
    }

    pub(super) fn is_fenced(&self) -> bool {
        self.fenced
    }

    pub(super) fn journal_len(&self) -> usize {
        self.journal.len()
    }

    pub(super) fn stored(&self, entry: EntryId) -> Option<&EntryData> {
        self.entries.get(&entry).or_else(|| self.wiped.get(&entry)).map(|(_, data)| data)
    }

    fn apply(&mut self, request: BookieRequest) -> BookieResponse {
        match request {
            BookieRequest::Add { id, ledger, entry, lac, recovery, data, .. } => {
                let outcome = self.add(entry, lac, recovery, data);
                BookieResponse::Added { id, ledger, entry, outcome }
            }
            BookieRequest::Read { .. } | BookieRequest::ReadLac { .. } => {
                self.known = true;
                self.fenced = true;
                self.respond(request)
            }
            BookieRequest::Delete { .. }
            | BookieRequest::Repaired { .. }
            | BookieRequest::Sync { .. }
            | BookieRequest::Limbo { .. }
            | BookieRequest::Missing { .. } => self.respond(request),
        }
    }

    fn add(&mut self, entry: EntryId, lac: EntryId, recovery: bool, data: EntryData) -> AddOutcome {
        if self.fenced && !recovery {
            return AddOutcome::Fenced;
        }
        if self.read_only {
            return AddOutcome::ReadOnly;
        }
        self.known = true;
        self.entries.entry(entry).or_insert((lac, data));
        AddOutcome::Stored
    }

    fn respond(&self, request: BookieRequest) -> BookieResponse {
        match request {
            BookieRequest::Read { id, ledger, from, entries_max, bytes_max, .. } => {
                BookieResponse::Read { id, ledger, outcome: self.read(from, entries_max, bytes_max) }
            }
            BookieRequest::ReadLac { id, ledger, .. } if !self.known => {
                BookieResponse::Lac { id, ledger, outcome: LacOutcome::NoSuchLedger }
            }
            BookieRequest::ReadLac { id, ledger, .. } => {
                let lac = self.entries.values().map(|(lac, _)| *lac).max().unwrap_or(EntryId::NONE);
                let last = self.entries.keys().next_back().copied().unwrap_or(EntryId::NONE);
                BookieResponse::Lac { id, ledger, outcome: LacOutcome::Lac { lac, last } }
            }
            BookieRequest::Delete { id, ledger } => BookieResponse::Deleted { id, ledger },
            BookieRequest::Repaired { id, ledger, .. } => BookieResponse::Repaired { id, ledger, lifted: true },
            BookieRequest::Missing { id, ledger, range } => {
                BookieResponse::Missing { id, ledger, until: range.end, ranges: self.missing(range) }
            }
            BookieRequest::Sync { .. } => unreachable!("no add is cached"),
            BookieRequest::Limbo { .. } => unreachable!("only the auditor sends Limbo requests"),
            BookieRequest::Add { id, ledger, entry, .. } => {
                BookieResponse::Added { id, ledger, entry, outcome: AddOutcome::Unknown }
            }
        }
    }

    fn missing(&self, range: EntryRange) -> Vec<EntryRange> {
        let held = self.entries.range(range.first..range.end.max(range.first)).map(|(entry, _)| *entry);
        let ends = held.chain([range.end]).scan(range.first, |next, held| {
            let gap = EntryRange { first: *next, end: held };
            *next = held.next();
            Some(gap)
        });
        ends.filter(|gap| gap.first < gap.end).collect()
    }

    fn read(&self, from: EntryId, entries_max: u32, bytes_max: u32) -> ReadOutcome {
        let mut found = Vec::new();
        let mut bytes = 0;
        for entry in (from.0..).map(EntryId).take(usize::try_from(entries_max).unwrap()) {
            let Some((lac, data)) = self.entries.get(&entry) else { break };
            bytes += data.len();
            if !found.is_empty() && bytes > usize::try_from(bytes_max).unwrap() {
                break;
            }
            found.push(StoredEntry { entry, lac: *lac, data: data.clone() });
        }
        match (found.is_empty(), self.limbo, self.known) {
            (false, _, _) => ReadOutcome::Entries(found),
            (true, true, _) => ReadOutcome::Unknown,
            (true, false, true) => ReadOutcome::NoSuchEntry,
            (true, false, false) => ReadOutcome::NoSuchLedger,
        }
    }
}
