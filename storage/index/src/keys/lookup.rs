//! One lookup of a key, after the index has reached the position at which it arrived.
//!
//! **States**  Searching (memtables, then runs from the newest) → Fetching (the entry, or all chunks) → Decoding (in the pool).
//!
//! **Invariants**
//! - I1  a merge or a compaction may delete what a lookup is about to read. The lookup then starts again on the newer index.
//! - I2  it reads one block of the index and one entry, unless a filter errs, the value is chunked, or older runs may hold a later
//!   publish time from another region.
//!
//! **Tests**  `tests/model.rs`, `tests/formats.rs`, `tests/bounds.rs`.

use crate::compacted::LiveEntry;
use crate::keys::cache::{Cache, Item, Key};
use crate::keys::host::{Error, Io, Task, Ticket};
use crate::keys::index::Index;
use crate::keys::message::{Unreadable, Value, extract};
use crate::keys::resolve::latest_of;
use crate::keys::row::{Domain, KeyHash, KeyRow, Kind, Seed, hash};
use crate::keys::stored::{Coverage, StoredRun};
use crate::runs::Block;
use base::Position;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use entry::compression::DECOMPRESSED_BYTES_MAX;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

const RETRIES: u32 = 3;

/// Why a lookup has no result.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LookupError {
    #[error("too many lookups are waiting; try again")]
    TooMany,
    #[error("its key index is still being built; try again")]
    Behind,
    #[error("{0}; try again")]
    Failed(#[from] Error),
    #[error("the latest message of the key {0}; read it with a consumer")]
    Unreadable(#[from] Unreadable),
    #[error(
        "the batch at {0} may hold a later value, but is encrypted end to end or too large to read; read the topic with a \
         consumer, or publish without batching"
    )]
    Sealed(Position),
}

/// `None` if the topic has no message with the key.
pub type Found = Option<Arc<Value>>;

#[derive(Debug)]
struct Search {
    rows: Vec<KeyRow>,
    coverage: Coverage,
    runs: Arc<[StoredRun]>,
    /// The run that is being searched; those before it are still to come.
    run: usize,
    blocks: Range<u32>,
    read: Option<u64>,
}

#[derive(Debug)]
struct Fetch {
    winner: KeyRow,
    positions: Vec<Position>,
    entries: Vec<LiveEntry>,
    read: Option<Ticket>,
    job: Option<Ticket>,
}

#[derive(Debug)]
enum Stage {
    Start,
    Searching(Search),
    Fetching(Fetch),
}

#[derive(Debug)]
pub(crate) struct Lookup {
    pub task: Task,
    /// The hash of the key's bytes.
    hash: KeyHash,
    /// The hash of the key's Base64 text, which is tried second if that identifies binary keys.
    binary_hash: KeyHash,
    /// While that is tried: the result for the key as text.
    text_result: Option<Found>,
    /// The key is UTF-8. Otherwise only a binary key can match.
    is_text: bool,
    /// A winner that was not found in the logs.
    missing: Option<KeyRow>,
    retries: u32,
    stage: Stage,
}

impl Lookup {
    pub(crate) fn new(task: Task, seed: Seed, key: &[u8]) -> Self {
        let binary_hash = hash(seed, Domain::Key, STANDARD.encode(key).as_bytes());
        let hash = hash(seed, Domain::Key, key);
        Self {
            task,
            hash,
            binary_hash,
            text_result: None,
            is_text: std::str::from_utf8(key).is_ok(),
            missing: None,
            retries: 0,
            stage: Stage::Start,
        }
    }

    /// Starts again, because the index was replaced.
    pub(crate) fn restart(&mut self, io: &mut Io<'_>) {
        io.end(self.task);
        self.text_result = None;
        self.stage = Stage::Start;
    }

    pub(crate) fn poll(
        &mut self,
        index: &Index,
        cache: &mut Cache,
        io: &mut Io<'_>,
    ) -> Result<Option<Found>, LookupError> {
        if !self.is_text && !index.coverage.has_byte_keys {
            self.text_result.get_or_insert(None);
        }
        loop {
            let found = match self.poll_hash(index, cache, io) {
                Ok(None) => return Ok(None),
                Ok(Some(found)) => found,
                Err(LookupError::Failed(_)) if self.retries < RETRIES => {
                    self.retries += 1;
                    self.stage = Stage::Start; // I1
                    continue;
                }
                Err(error) => return Err(error),
            };
            if let Some(text_result) = self.text_result.take() {
                return Ok(Some(found.filter(|value| value.has_binary_key || value.payload.is_none()).or(text_result)));
            }
            let has_value = found.as_ref().is_some_and(|value| value.payload.is_some());
            if has_value || !index.coverage.has_binary_keys || index.coverage.has_byte_keys {
                return Ok(Some(found));
            }
            self.text_result = Some(found);
            self.stage = Stage::Start;
        }
    }

    fn poll_hash(&mut self, index: &Index, cache: &mut Cache, io: &mut Io<'_>) -> Result<Option<Found>, LookupError> {
        let hash = if self.text_result.is_some() { self.binary_hash } else { self.hash };
        loop {
            self.stage = match &mut self.stage {
                Stage::Start => {
                    let rows = index.find_in_memory(hash).collect();
                    let runs = Arc::clone(&index.runs);
                    let coverage = index.coverage;
                    let run = runs.len();
                    Stage::Searching(Search { rows, coverage, runs, run, blocks: 0..0, read: None })
                }
                Stage::Searching(search) => {
                    if !search.poll(hash, self.task, cache, io)? {
                        return Ok(None);
                    }
                    let winner = latest_of(&search.rows);
                    let sealed = search.coverage.last_sealed.filter(|sealed| io.may_be_stored(*sealed));
                    if let Some(sealed) = sealed.filter(|sealed| Some(*sealed) > winner.map(KeyRow::position)) {
                        return Err(LookupError::Sealed(sealed));
                    }
                    let Some(winner) = winner else { return Ok(Some(None)) };
                    if winner.kind() == Some(Kind::Tombstone) {
                        return Ok(Some(Some(Arc::new(tombstone(winner)))));
                    }
                    if self.missing == Some(winner) || !io.may_be_stored(winner.position()) {
                        return Ok(Some(None));
                    }
                    if let Some(Item::Value(value)) = cache.get(Key::Value(winner.location())) {
                        return Ok(Some(Some(Arc::clone(value))));
                    }
                    let positions = positions_of(winner, &search.rows);
                    Stage::Fetching(Fetch { winner, positions, entries: Vec::new(), read: None, job: None })
                }
                Stage::Fetching(fetch) => match fetch.poll(self.task, io)? {
                    None => return Ok(None),
                    Some(None) => {
                        self.missing = Some(fetch.winner);
                        Stage::Start // I1
                    }
                    Some(Some(value)) => {
                        let properties = value.properties.iter().map(|(name, text)| name.len() + text.len() + 64);
                        let bytes = properties.sum::<usize>() + value.payload.as_ref().map_or(0, Bytes::len);
                        cache.insert(Key::Value(fetch.winner.location()), Item::Value(Arc::clone(&value)), bytes);
                        return Ok(Some(Some(value)));
                    }
                },
            };
        }
    }
}

impl Search {
    /// True once `rows` determine the winner.
    fn poll(&mut self, hash: KeyHash, task: Task, cache: &mut Cache, io: &mut Io<'_>) -> Result<bool, Error> {
        loop {
            while self.blocks.is_empty() {
                if self.is_decided() {
                    return Ok(true);
                }
                self.run -= 1;
                let run = &self.runs[self.run];
                self.blocks = if run.filter.may_contain(hash) { run.run.blocks_of(hash[0]) } else { 0..0 };
            }
            let ledger = self.runs[self.run].ledger;
            let number = self.blocks.start;
            let block = if let Some(ctx) = self.read {
                let Some(blocks) = io.take_blocks(ctx)? else { return Ok(false) };
                let bytes = Bytes::copy_from_slice(blocks.first().ok_or(crate::runs::CorruptRun)?);
                let size = bytes.len();
                let block = Block::parse(bytes)?;
                cache.insert(Key::Block(ledger, number), Item::Block(block.clone()), size);
                block
            } else if let Some(Item::Block(block)) = cache.get(Key::Block(ledger, number)) {
                block.clone()
            } else {
                self.read = Some(io.read_blocks(task, ledger, number, 1, 1 << 20));
                return Ok(false);
            };
            let rows = block.rows_from(&[hash[0], hash[1], 0, 0, 0, 0]).map(KeyRow);
            self.rows.extend(rows.take_while(|row| row.hash() == hash));
            self.blocks.start = number + 1;
            self.read = None;
        }
    }

    /// Whether the older runs cannot change the result (I2).
    fn is_decided(&self) -> bool {
        let older = &self.runs[..self.run];
        older.is_empty()
            || latest_of(&self.rows).is_some_and(|winner| {
                winner.kind() != Some(Kind::Chunked)
                    && (!self.coverage.has_several_origins()
                        || older.iter().all(|run| run.time_max_ms < winner.time_ms()))
            })
    }
}

impl Fetch {
    fn poll(&mut self, task: Task, io: &mut Io<'_>) -> Result<Option<Found>, LookupError> {
        if let Some(job) = self.job {
            let value = io.take_output::<Result<Option<Value>, Unreadable>>(job).transpose()?;
            return Ok(value.map(|value| value.map(Arc::new)));
        }
        while let Some(&position) = self.positions.get(self.entries.len()) {
            self.read = self.read.or_else(|| io.get(task, position));
            let Some(ticket) = self.read else { return Ok(None) };
            let Some(entries) = io.take_entries(ticket)? else { return Ok(None) };
            let Some(entry) = entries.into_iter().find(|entry| entry.position == position) else {
                return Ok(Some(None));
            };
            self.read = None;
            self.entries.push(entry);
            if self.entries.iter().map(|entry| entry.data.len()).sum::<usize>() > DECOMPRESSED_BYTES_MAX {
                return Err(Unreadable::TooLarge.into());
            }
        }
        let entries = std::mem::take(&mut self.entries);
        let index = self.winner.index();
        self.job = Some(io.spawn(task, move || extract(&entries, index)));
        Ok(None)
    }
}

/// The entries that hold the winner's value, in log order.
fn positions_of(winner: KeyRow, rows: &[KeyRow]) -> Vec<Position> {
    let Some(last) = rows.iter().find(|row| row.is_last_chunk() && row.position() == winner.position()) else {
        return vec![winner.position()];
    };
    let chunks = rows.iter().filter(|row| row.chunked_message() == last.chunked_message()).map(|row| row.position());
    let mut positions: Vec<_> = chunks.filter(|position| *position <= winner.position()).collect();
    positions.sort_unstable();
    positions
}

fn tombstone(row: KeyRow) -> Value {
    Value {
        position: row.position(),
        batch_index: row.index(),
        offset: None,
        publish_time_ms: row.time_ms(),
        event_time_ms: None,
        properties: BTreeMap::new(),
        schema_version: None,
        has_binary_key: false,
        payload: None,
    }
}
