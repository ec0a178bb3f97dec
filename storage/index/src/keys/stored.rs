//! The committed part of the index: its runs, each in a ledger of its own, and the state of the set `Keys`.
//!
//! A run's ledger holds its data blocks, its sparse index and then its filter. The oldest run has no filter. The state is a version
//! byte and a [`Manifest`] in postcard encoding. An index that cannot be decoded is rebuilt from the logs.

use crate::keys::filter::Filter;
use crate::keys::host::{Error, Io, Task};
use crate::keys::row::{Seed, WORDS};
use crate::runs::{CorruptRun, Run, RunMeta};
use base::{LedgerId, Position, RegionId};
use bytes::Bytes;
use managed::{AttachedSet, SetCommit, SetName};
use serde::{Deserialize, Serialize};

const VERSION: u8 = 1;
/// The version of an index that has hashed binary keys by their bytes. A version of the server without this rule rebuilds it.
const BYTE_KEYS_VERSION: u8 = 2;
/// Added to the version if some row has a tagged origin. A version of the server without tags rebuilds the index.
const HAS_TAGS: u8 = 0x80;
const LOAD_BYTES: u32 = 1 << 20;

/// The part of the log that some rows cover, and what was seen in it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Coverage {
    pub last: Position,
    /// Messages since the last compaction.
    pub messages: u64,
    /// The lowest and highest origin.
    pub origins: Option<(RegionId, RegionId)>,
    /// The first and last entry whose keys cannot be read.
    pub opaque: Option<(Position, Position)>,
    /// The last such entry that a consumer can read.
    pub last_sealed: Option<Position>,
    pub has_binary_keys: bool,
    /// [`crate::keys::KeyRules::has_byte_keys`]. It is stored as the version.
    #[serde(skip)]
    pub has_byte_keys: bool,
    /// Some origin has a tag. It is stored in the version.
    #[serde(skip)]
    pub has_tags: bool,
}

impl Coverage {
    pub(crate) const EMPTY: Self = Self {
        last: Position::EARLIEST,
        messages: 0,
        origins: None,
        opaque: None,
        last_sealed: None,
        has_binary_keys: false,
        has_byte_keys: false,
        has_tags: false,
    };

    pub(crate) fn has_several_origins(&self) -> bool {
        self.origins.is_some_and(|(lowest, highest)| lowest != highest)
    }
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct RunRecord {
    meta: RunMeta,
    filter_blocks: u32,
    time_max_ms: u64,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Manifest {
    pub seed: Seed,
    pub coverage: Coverage,
    /// Oldest first, in the order of the set's ledgers.
    runs: Vec<RunRecord>,
}

impl Manifest {
    pub(crate) fn of(set: &AttachedSet) -> Option<Self> {
        let (first, encoded) = set.state.split_first()?;
        let version @ (VERSION | BYTE_KEYS_VERSION) = first & !HAS_TAGS else { return None };
        let mut manifest: Self = postcard::from_bytes(encoded).ok()?;
        manifest.coverage.has_byte_keys = version == BYTE_KEYS_VERSION;
        manifest.coverage.has_tags = first & HAS_TAGS != 0;
        (manifest.runs.len() == set.ledgers.len()).then_some(manifest)
    }
}

/// A run with its sparse index and filter in memory.
#[derive(Clone, Debug)]
pub(crate) struct StoredRun {
    pub ledger: LedgerId,
    pub run: Run<WORDS>,
    pub filter: Filter,
    /// The highest time of its rows.
    pub time_max_ms: u64,
}

/// The commit that makes these runs the index.
pub(crate) fn commit(seed: Seed, coverage: Coverage, runs: &[StoredRun]) -> SetCommit {
    let record = |run: &StoredRun| RunRecord {
        meta: run.run.meta(),
        filter_blocks: run.filter.pages().len() as u32,
        time_max_ms: run.time_max_ms,
    };
    let manifest = Manifest { seed, coverage, runs: runs.iter().map(record).collect() };
    let version = if coverage.has_byte_keys && coverage.has_binary_keys { BYTE_KEYS_VERSION } else { VERSION };
    let version = if coverage.has_tags { version | HAS_TAGS } else { version };
    let mut state = vec![version];
    postcard::to_extend(&manifest, &mut state).expect("a vector grows");
    SetCommit { set: SetName::Keys, ledgers: runs.iter().map(|run| run.ledger).collect(), state: state.into() }
}

/// The commit that removes the index.
pub(crate) fn removal() -> SetCommit {
    SetCommit { set: SetName::Keys, ledgers: Vec::new(), state: Bytes::new() }
}

/// Reads the sparse indexes and filters of the committed runs.
#[derive(Debug)]
pub(crate) struct Loader {
    records: Vec<(LedgerId, RunRecord)>,
    loaded: Vec<StoredRun>,
    blocks: Vec<Bytes>,
    read: Option<u64>,
}

impl Loader {
    pub(crate) fn new(set: &AttachedSet, manifest: Manifest) -> Self {
        let records = set.ledgers.iter().map(|ledger| ledger.id).zip(manifest.runs).collect();
        Self { records, loaded: Vec::new(), blocks: Vec::new(), read: None }
    }

    /// May be polled again after a failed read.
    pub(crate) fn poll(&mut self, io: &mut Io<'_>) -> Result<Option<Vec<StoredRun>>, Error> {
        if let Some(ctx) = self.read.take() {
            let Some(blocks) = io.take_blocks(ctx)? else {
                self.read = Some(ctx);
                return Ok(None);
            };
            self.blocks.extend(blocks);
        }
        while let Some(&(ledger, RunRecord { meta, filter_blocks, time_max_ms })) = self.records.get(self.loaded.len())
        {
            let read = self.blocks.len() as u32;
            let total = meta.index_blocks + filter_blocks;
            if read < total {
                self.read = Some(io.read_blocks(Task::Scan, ledger, meta.data_blocks + read, total - read, LOAD_BYTES));
                return Ok(None);
            }
            let filter = Filter::open(self.blocks.split_off(meta.index_blocks as usize)).ok_or(CorruptRun)?;
            let run = Run::open(meta, &std::mem::take(&mut self.blocks))?;
            self.loaded.push(StoredRun { ledger, run, filter, time_max_ms });
        }
        Ok(Some(std::mem::take(&mut self.loaded)))
    }
}
