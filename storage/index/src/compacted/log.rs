//! Reads of the committed compacted log, shared by all consumers, lookups and runs of a topic.
//!
//! The first read loads the index. After that a read takes one request to a bookie, or none if its block is cached.
//!
//! **Invariants**
//! - I1  every read that returns [`CompactedRead::Pending`] completes exactly once.
//! - I2  a read that is pending when the log is replaced continues on the new log.

use crate::compacted::block::{Damaged, LiveEntry, decode};
use crate::compacted::index::{PAGE_ROWS, Row, decode_page};
use crate::compacted::summary::Summary;
use crate::compacted::{Response, Submit};
use base::{EntryData, LedgerId, Position, untouched};
use managed::{AttachedSet, AttachmentError, AttachmentRequest, AttachmentResponse};
use std::collections::{BTreeMap, VecDeque};

const CACHED_BLOCKS: usize = 4;
/// A block with a larger entry is not cached.
const CACHED_ENTRY_BYTES_MAX: usize = 64 << 10;
/// Blocks and stored bytes of one read of a scan.
const SCAN_BLOCKS: u64 = 16;
const READ_BYTES: u32 = 1 << 20;

/// The immediate result of a read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CompactedRead {
    /// At least one entry, consecutive in the compacted log.
    Ready(Vec<LiveEntry>),
    /// [`CompactedLog::take_completed`] will return the result.
    Pending,
    /// There is no such entry.
    End,
}

/// Why a read failed. It may be repeated.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReadError {
    #[error("the compacted log cannot be read: {0}")]
    Storage(#[from] AttachmentError),
    #[error(transparent)]
    Damaged(#[from] Damaged),
}

/// The entries that a read asks for.
#[derive(Clone, Copy, Debug)]
enum Query {
    From(Position),
    Scan(Position),
    Only(Position),
    /// The first block that ends at or after this broker timestamp.
    Time(u64),
}

impl Query {
    fn first(self) -> Position {
        match self {
            Self::From(first) | Self::Scan(first) | Self::Only(first) => first,
            Self::Time(_) => Position::EARLIEST,
        }
    }

    fn select(self, entries: &[LiveEntry]) -> Vec<LiveEntry> {
        let rest = &entries[entries.partition_point(|entry| entry.position < self.first())..];
        match self {
            Self::Only(only) => rest.first().filter(|entry| entry.position == only).cloned().into_iter().collect(),
            Self::From(_) | Self::Scan(_) | Self::Time(_) => rest.to_vec(),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Target {
    Index,
    Block(usize),
    Scan(usize),
    /// A part of a log that has been replaced.
    Replaced,
}

/// A request in flight, with the tickets and queries that wait for it.
#[derive(Debug)]
struct Fetch {
    target: Target,
    waiters: Vec<(u64, Query)>,
}

/// A topic's compacted log; the default is that of a topic that was never compacted.
#[derive(Debug, Default)]
pub struct CompactedLog {
    summary: Option<Summary>,
    ledger: Option<LedgerId>,
    /// The pages of the index that are loaded.
    rows: Vec<Row>,
    /// Decoded blocks by number, newest first.
    cache: VecDeque<(usize, Vec<LiveEntry>)>,
    fetches: BTreeMap<u64, Fetch>,
    completed: VecDeque<(u64, Result<Vec<LiveEntry>, ReadError>)>,
}

untouched!(CompactedLog);

impl CompactedLog {
    /// Whether this version can read the committed set. The owner must not serve a topic for which it cannot.
    ///
    /// # Errors
    /// [`Damaged`] otherwise.
    pub fn check(set: &AttachedSet) -> Result<(), Damaged> {
        let summary =
            Summary::decode(&set.state).filter(|summary| set.ledgers.len() == usize::from(summary.blocks > 0));
        summary.map(drop).ok_or(Damaged("summary"))
    }

    /// Switches to the committed set, unless it is the current one.
    pub fn adopt(&mut self, set: Option<&AttachedSet>, submit: Submit<'_>) {
        let summary = set.and_then(|set| Summary::decode(&set.state));
        let ledger = set.and_then(|set| set.ledgers.first()).map(|ledger| ledger.id);
        if (summary, ledger) == (self.summary, self.ledger) {
            return;
        }
        self.summary = summary;
        self.ledger = ledger;
        (self.rows, self.cache) = Default::default();
        let mut waiters = Vec::new();
        for fetch in self.fetches.values_mut() {
            fetch.target = Target::Replaced;
            waiters.append(&mut fetch.waiters);
        }
        self.restart(waiters, submit); // I2
    }

    pub fn summary(&self) -> Option<&Summary> {
        self.summary.as_ref()
    }

    /// The last position that compaction has covered.
    #[inline]
    pub fn horizon(&self) -> Option<Position> {
        self.summary.as_ref().map(|summary| summary.horizon)
    }

    /// The number of entries in `after` (exclusive) to `last` (inclusive). Exact if the blocks at both ends are cached or are the
    /// ends of the log, and otherwise an upper bound.
    pub fn entries_between(&self, after: Position, last: Position) -> u64 {
        self.rank(last).1.saturating_sub(self.rank(after).0)
    }

    /// The lower and upper bound of the number of entries up to and including `position`.
    fn rank(&self, position: Position) -> (u64, u64) {
        let Some(Summary { entries, first, last: Some((last, _)), .. }) = self.summary else { return (0, 0) };
        if Some(position) < first {
            return (0, 0);
        }
        if position >= last {
            return (entries, entries);
        }
        let block = self.rows.partition_point(|row| row.last <= position);
        let before = block.checked_sub(1).map_or(0, |before| self.rows[before].entries);
        let within = self.cached(block).map(|all| all.partition_point(|entry| entry.position <= position) as u64);
        let end = self.rows.get(block).map_or(entries, |row| row.entries);
        within.map_or((before, end), |within| (before + within, before + within))
    }

    /// The entries at or after `from` in one block.
    pub fn read(&mut self, from: Position, ticket: u64, submit: Submit<'_>) -> CompactedRead {
        self.start(ticket, Query::From(from), submit)
    }

    /// Like [`Self::read`] for about 1 MiB of blocks, which are not cached.
    pub fn scan(&mut self, from: Position, ticket: u64, submit: Submit<'_>) -> CompactedRead {
        self.start(ticket, Query::Scan(from), submit)
    }

    /// The entry at `position`.
    pub fn get(&mut self, position: Position, ticket: u64, submit: Submit<'_>) -> CompactedRead {
        self.start(ticket, Query::Only(position), submit)
    }

    /// The block that holds the first entry with a broker timestamp of at least `ms`.
    pub fn read_at_time(&mut self, ms: u64, ticket: u64, submit: Submit<'_>) -> CompactedRead {
        self.start(ticket, Query::Time(ms), submit)
    }

    /// Whether the request with this context is one of this log's.
    pub fn owns(&self, ctx: u64) -> bool {
        self.fetches.contains_key(&ctx)
    }

    /// Handles the response to one of its requests.
    pub fn handle(&mut self, ctx: u64, response: Response, submit: Submit<'_>) {
        let Some(Fetch { target, waiters }) = self.fetches.remove(&ctx) else { return };
        let outcome = match response {
            Ok(AttachmentResponse::Read { entries, .. }) if !entries.is_empty() => self.load(target, &entries),
            Ok(_) => Err(Damaged("ledger").into()),
            Err(error) => Err(error.into()),
        };
        if target == Target::Index && outcome.is_ok() {
            return self.restart(waiters, submit);
        }
        for (ticket, query) in waiters {
            let result = outcome.as_ref().map(|entries| query.select(entries)).map_err(ReadError::clone);
            self.completed.push_back((ticket, result)); // I1
        }
        if let (Target::Block(block), Ok(entries)) = (target, outcome)
            && entries.iter().all(|entry| entry.data.body.len() <= CACHED_ENTRY_BYTES_MAX)
        {
            self.cache.truncate(CACHED_BLOCKS - 1);
            self.cache.push_front((block, entries));
        }
    }

    /// The ticket and result of a read that was pending. An empty list stands for [`CompactedRead::End`].
    pub fn take_completed(&mut self) -> Option<(u64, Result<Vec<LiveEntry>, ReadError>)> {
        self.completed.pop_front()
    }

    /// Frees the cached blocks of an idle topic.
    pub fn shrink(&mut self) {
        self.cache = VecDeque::new();
    }

    /// Decodes what was read: pages extend the index, and the entries of blocks are returned.
    fn load(&mut self, target: Target, stored: &[EntryData]) -> Result<Vec<LiveEntry>, ReadError> {
        let mut entries = Vec::new();
        for data in stored {
            match target {
                Target::Index => {
                    let page = decode_page(data)?;
                    if page.len() != PAGE_ROWS.min(self.blocks() - self.rows.len()) {
                        return Err(Damaged("index").into());
                    }
                    self.rows.extend(page);
                }
                Target::Block(_) | Target::Scan(_) => entries.append(&mut decode(data)?),
                Target::Replaced => (),
            }
        }
        Ok(entries)
    }

    fn restart(&mut self, waiters: Vec<(u64, Query)>, submit: Submit<'_>) {
        for (ticket, query) in waiters {
            match self.start(ticket, query, submit) {
                CompactedRead::Ready(entries) => self.completed.push_back((ticket, Ok(entries))),
                CompactedRead::End => self.completed.push_back((ticket, Ok(Vec::new()))),
                CompactedRead::Pending => (),
            }
        }
    }

    fn start(&mut self, ticket: u64, query: Query, submit: Submit<'_>) -> CompactedRead {
        let has_entries = self.summary.and_then(|summary| summary.last).is_some_and(|(last, _)| query.first() <= last);
        let Some(ledger) = self.ledger.filter(|_| has_entries) else {
            return CompactedRead::End;
        };
        let block = match query {
            Query::Time(ms) => self.rows.partition_point(|row| row.last_ms < ms),
            _ => self.rows.partition_point(|row| row.last < query.first()),
        };
        let target = match query {
            _ if block == self.blocks() => return CompactedRead::End,
            _ if block == self.rows.len() => Target::Index,
            Query::Scan(_) => Target::Scan(block),
            _ => match self.cached(block).map(|entries| query.select(entries)) {
                Some(entries) if entries.is_empty() => return CompactedRead::End,
                Some(entries) => return CompactedRead::Ready(entries),
                None => Target::Block(block),
            },
        };
        if let Some(fetch) = self.fetches.values_mut().find(|fetch| fetch.target == target) {
            fetch.waiters.push((ticket, query));
            return CompactedRead::Pending;
        }
        let (first, count) = match target {
            Target::Index => (self.blocks() + self.rows.len() / PAGE_ROWS, 1),
            Target::Scan(_) => (block, SCAN_BLOCKS.min((self.blocks() - block) as u64)),
            Target::Block(_) | Target::Replaced => (block, 1),
        };
        let first = first as u64;
        let entries_max = u32::try_from(count).unwrap_or(1);
        let ctx = submit(AttachmentRequest::Read { ledger, first, entries_max, bytes_max: READ_BYTES });
        self.fetches.insert(ctx, Fetch { target, waiters: vec![(ticket, query)] });
        CompactedRead::Pending
    }

    fn blocks(&self) -> usize {
        self.summary.and_then(|summary| usize::try_from(summary.blocks).ok()).unwrap_or(0)
    }

    fn cached(&self, block: usize) -> Option<&[LiveEntry]> {
        self.cache.iter().find(|(number, _)| *number == block).map(|(_, entries)| &entries[..])
    }
}
