//! The key index of a topic: a memtable and sorted runs. It follows the log, and flushes the memtable when that is full.
//!
//! **Invariants**
//! - I1  the memtables and runs together hold the rows of every entry up to `coverage.last`, which never passes the stable position.
//! - I2  a commit lists the runs with the position that they cover, so a restart scans only the log after it.
//! - I3  the scan pauses while the memtables exceed twice their limit.
//!
//! **Tests**  `tests/model.rs`.

use crate::keys::hashing::Hashing;
use crate::keys::host::{Error, Io, SCAN_BYTES, Task, Ticket};
use crate::keys::ledgers::Feeder;
use crate::keys::memtable::Memtable;
use crate::keys::merge::{Merged, Merging, Plan, runs_to_keep};
use crate::keys::resolve::Pruning;
use crate::keys::row::{KeyHash, KeyRow, Seed};
use crate::keys::sort::Sorter;
use crate::keys::stored::{Coverage, Loader, Manifest, StoredRun};
use crate::runs::Merge;
use base::{Mono, Position};
use managed::AttachedSet;
use std::sync::Arc;
use std::time::Duration;

/// While it serves lookups, the index stays within this many bytes of the log's end: those are still in the tail cache.
const TAIL_BYTES: u64 = 128 << 10;
/// The memtable is flushed after this many bytes of the log, however small it is, which bounds the scan after a restart.
const UNFLUSHED_BYTES_MAX: usize = 128 << 20;
const RETRY: Duration = Duration::from_secs(2);

/// What the index has to do during a poll.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Demand {
    /// A lookup waits for this position.
    pub position: Position,
    pub follows_tail: bool,
    pub memtable_bytes: usize,
}

/// The messages that a compaction keeps.
#[derive(Debug)]
pub(crate) struct Winners {
    pub horizon: Position,
    /// Messages between the old horizon and the new one.
    pub messages: u64,
    pub locations: Merge<3>,
    pub feeder: Feeder,
    /// See [`crate::compacted::KafkaState::tombstone_ms`].
    pub tombstone_ms: u64,
}

#[derive(Clone, Copy, Debug)]
enum Scan {
    Idle,
    Reading { ticket: Ticket, limit: Position },
    Hashing(Ticket),
}

/// A compaction's request for a full merge.
#[derive(Debug)]
enum Selection {
    /// The new horizon will be between `target` and `limit`.
    Requested {
        target: Position,
        limit: Position,
        sorter: Sorter,
    },
    Merging {
        horizon: Position,
        messages: u64,
    },
    Done(Result<Winners, Error>),
}

#[derive(Debug)]
pub(crate) struct Index {
    pub seed: Seed,
    pub coverage: Coverage,
    /// Oldest first.
    pub runs: Arc<[StoredRun]>,
    /// The last failure, until the index makes progress again.
    pub error: Option<Error>,
    loader: Option<Loader>,
    active: Memtable,
    /// Rows that a merge is writing, or has failed to write.
    frozen: Memtable,
    unflushed_bytes: usize,
    scan: Scan,
    merging: Option<Merging>,
    selection: Option<Selection>,
    scan_retry_at: Mono,
    merge_retry_at: Mono,
}

impl Index {
    fn empty(seed: Seed, has_byte_keys: bool) -> Self {
        Self {
            seed,
            coverage: Coverage { has_byte_keys, ..Coverage::EMPTY },
            runs: Arc::new([]),
            error: None,
            loader: None,
            active: Memtable::default(),
            frozen: Memtable::default(),
            unflushed_bytes: 0,
            scan: Scan::Idle,
            merging: None,
            selection: None,
            scan_retry_at: Mono(0),
            merge_retry_at: Mono(0),
        }
    }

    /// The committed index, or an empty one with this seed. One that has hashed binary keys by the other rule is rebuilt.
    pub(crate) fn open(set: Option<&AttachedSet>, seed: Seed, has_byte_keys: bool) -> Self {
        let Some((set, manifest)) = set.and_then(|set| Some((set, Manifest::of(set)?))) else {
            return Self::empty(seed, has_byte_keys);
        };
        let empty = Self::empty(manifest.seed, has_byte_keys);
        let stored = manifest.coverage;
        if stored.has_binary_keys && stored.has_byte_keys != has_byte_keys {
            return empty;
        }
        let coverage = Coverage { has_byte_keys, ..stored }; // I2
        Self { coverage, loader: Some(Loader::new(set, manifest)), ..empty }
    }

    pub(crate) fn covers(&self, position: Position) -> bool {
        self.loader.is_none() && self.coverage.last >= position
    }

    pub(crate) fn memtable_bytes(&self) -> usize {
        self.active.bytes() + self.frozen.bytes()
    }

    pub(crate) fn find_in_memory(&self, hash: KeyHash) -> impl Iterator<Item = KeyRow> {
        self.active.find(hash).chain(self.frozen.find(hash))
    }

    /// Starts to find the winners up to at least `target` and at most `limit`. If lookups have moved the index beyond the limit,
    /// the messages after it supersede earlier ones too.
    pub(crate) fn select_winners(&mut self, target: Position, limit: Position, sorter: Sorter) {
        self.selection = Some(Selection::Requested { target, limit, sorter });
        self.scan_retry_at = Mono(0);
    }

    pub(crate) fn take_winners(&mut self) -> Option<Result<Winners, Error>> {
        match self.selection.take_if(|selection| matches!(selection, Selection::Done(_)))? {
            Selection::Done(result) => Some(result),
            Selection::Requested { .. } | Selection::Merging { .. } => None,
        }
    }

    pub(crate) fn poll(&mut self, demand: Demand, io: &mut Io<'_>) {
        if let Err(error) = self.try_poll(demand, io) {
            io.end(Task::Scan);
            if let Some(selection @ Selection::Requested { .. }) = &mut self.selection {
                *selection = Selection::Done(Err(error.clone()));
            }
            self.scan = Scan::Idle;
            self.error = Some(error);
            self.scan_retry_at = io.now() + RETRY;
            io.wake_at(self.scan_retry_at);
        }
    }

    fn try_poll(&mut self, demand: Demand, io: &mut Io<'_>) -> Result<(), Error> {
        if let Some(loader) = &mut self.loader {
            if !io.is_due(self.scan_retry_at) {
                return Ok(());
            }
            match loader.poll(io) {
                Ok(None) => return Ok(()),
                Ok(Some(runs)) => self.runs = runs.into(),
                Err(Error::Corrupt(_)) => {
                    self.coverage = Coverage { has_byte_keys: self.coverage.has_byte_keys, ..Coverage::EMPTY };
                }
                Err(error) => return Err(error),
            }
            self.loader = None;
        }
        if let Scan::Hashing(job) = self.scan
            && let Some(hashed) = io.take_output::<Hashing>(job)
        {
            if lag_bytes(hashed.coverage.last, io) > SCAN_BYTES {
                io.charge(hashed.bytes);
            }
            self.unflushed_bytes += hashed.bytes;
            self.active = hashed.memtable;
            self.coverage = hashed.coverage;
            self.scan = Scan::Idle;
            self.error = None;
        }
        self.poll_merge(io);
        // A hashing job returns a copy of the active memtable, which must not be frozen meanwhile.
        if self.merging.is_none() && !matches!(self.scan, Scan::Hashing(_)) {
            self.consider_merge(demand, io);
            self.poll_merge(io);
        }
        self.poll_scan(demand, io)
    }

    fn poll_scan(&mut self, demand: Demand, io: &mut Io<'_>) -> Result<(), Error> {
        if matches!(self.scan, Scan::Idle) && self.should_scan(demand, io) {
            let from = self.coverage.last.next();
            let limit = io.horizon().filter(|horizon| from <= *horizon).unwrap_or_else(|| io.host.stable()); // I1
            let limit = match self.selection {
                Some(Selection::Requested { limit: selected, .. }) if from <= selected => limit.min(selected),
                _ => limit,
            };
            if let Some(ticket) = io.scan(Task::Scan, from) {
                self.scan = Scan::Reading { ticket, limit };
            }
        }
        let Scan::Reading { ticket, limit } = self.scan else { return Ok(()) };
        let Some(mut entries) = io.take_entries(ticket)? else { return Ok(()) };
        let last = entries.last().map_or(limit, |entry| entry.position.min(limit));
        entries.retain(|entry| entry.position <= last && !io.host.is_aborted(entry.position));
        let seed = self.seed;
        let region = io.host.region();
        let coverage = self.coverage;
        let rules = io.host.key_rules();
        let hashing = Hashing { seed, region, rules, memtable: self.active.clone(), coverage, bytes: 0 };
        self.scan = Scan::Hashing(io.spawn(Task::Scan, move || hashing.run(&entries, last)));
        Ok(())
    }

    fn should_scan(&self, demand: Demand, io: &mut Io<'_>) -> bool {
        let last = self.coverage.last;
        let lag = lag_bytes(self.coverage.last, io);
        let is_selecting = matches!(self.selection, Some(Selection::Requested { target, .. }) if last < target);
        // A copy may have received the compacted log, and no entry.
        let end = io.host.stable().max(io.horizon().unwrap_or(Position::EARLIEST));
        (is_selecting || last < demand.position || (demand.follows_tail && lag >= TAIL_BYTES))
            && last < end
            && self.memtable_bytes() < 2 * demand.memtable_bytes // I3
            && io.is_due(self.scan_retry_at)
            && (lag <= SCAN_BYTES || !io.is_throttled())
    }

    fn consider_merge(&mut self, demand: Demand, io: &mut Io<'_>) {
        let last = self.coverage.last;
        let is_ready = |selection: &mut _| matches!(selection, Selection::Requested { target, .. } if last >= *target);
        let old_horizon = io.horizon().unwrap_or(Position::EARLIEST);
        let mut new_horizon = old_horizon;
        let (task, kept, sorter) =
            if let Some(Selection::Requested { limit, sorter, .. }) = self.selection.take_if(is_ready) {
                new_horizon = last.min(limit);
                let messages = std::mem::take(&mut self.coverage.messages);
                self.selection = Some(Selection::Merging { horizon: new_horizon, messages });
                (Task::Compaction, 0, Some(sorter))
            } else if (self.memtable_bytes() >= demand.memtable_bytes || self.unflushed_bytes >= UNFLUSHED_BYTES_MAX)
                && io.is_due(self.merge_retry_at)
            {
                (Task::Merge, runs_to_keep(&self.runs), None)
            } else {
                return;
            };
        let first = first_kept(io);
        self.coverage.opaque.take_if(|(_, last)| *last < first);
        self.coverage.last_sealed.take_if(|last| *last < first);
        let pruning = Pruning {
            first,
            first_opaque: self.coverage.opaque.map(|(first, _)| first),
            is_replicated: io.host.is_replicated() || self.coverage.has_several_origins(),
            old_horizon,
            new_horizon,
            rules: io.host.key_rules(),
            now_ms: io.host.now().wall_ms,
        };
        self.frozen.append(&mut self.active);
        self.unflushed_bytes = 0;
        let seed = self.seed;
        let coverage = self.coverage;
        let memtable = self.frozen.clone();
        let runs = self.runs.to_vec();
        self.merging = Some(Merging::new(Plan { task, seed, coverage, memtable, runs, kept, pruning, sorter }));
    }

    fn poll_merge(&mut self, io: &mut Io<'_>) {
        let Some(result) = self.merging.as_mut().and_then(|merging| merging.poll(io).transpose()) else { return };
        if self.merging.take().is_some_and(|merging| merging.task == Task::Merge) {
            io.end(Task::Merge);
        }
        match result {
            Ok(Merged { runs, winners, tombstone_ms }) => {
                self.runs = runs.into();
                self.frozen = Memtable::default();
                self.error = None;
                if let (Some((locations, feeder)), Some(Selection::Merging { horizon, messages })) =
                    (winners, &self.selection)
                {
                    let winners = Winners { horizon: *horizon, messages: *messages, locations, feeder, tombstone_ms };
                    self.selection = Some(Selection::Done(Ok(winners)));
                }
            }
            Err(error) => {
                if let Some(selection) = &mut self.selection {
                    *selection = Selection::Done(Err(error.clone()));
                }
                self.error = Some(error);
                self.merge_retry_at = io.now() + RETRY;
            }
        }
    }
}

/// The position before which no value is kept. A first compaction starts after any freed ledger, which may have had newer values.
fn first_kept(io: &Io<'_>) -> Position {
    let chain = io.host.log().chain();
    let summary = io.host.compacted();
    let stored = if summary.is_some() { io.compacted_start() } else { chain.first() };
    let has_values = summary.is_some_and(|summary| summary.entries > 0) || io.host.key_rules().has_hiding_cursor;
    if has_values { stored } else { stored.max(chain.dropped_up_to().next()) }
}

/// The approximate size of the logs after a position.
fn lag_bytes(position: Position, io: &Io<'_>) -> u64 {
    let compacted = io.host.compacted().filter(|summary| position < summary.horizon);
    compacted.map_or(0, |summary| summary.bytes) + io.host.log().chain().bytes_after(position)
}
