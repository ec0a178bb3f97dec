//! Merges the memtable and the newest runs into one new run, and commits the index. For a compaction it also sorts the winners.
//!
//! **States**  Feeding ⇄ Working (in the pool) → Closing → Committing.

use crate::keys::filter::{Filter, FilterBuilder};
use crate::keys::host::{Error, Io, Task, Ticket};
use crate::keys::ledgers::{Appender, Feeder};
use crate::keys::memtable::Memtable;
use crate::keys::resolve::{Pruning, Resolver};
use crate::keys::row::{KeyRow, Seed, WORDS};
use crate::keys::sort::Sorter;
use crate::keys::stored::{self, Coverage, StoredRun};
use crate::runs::{Merge, Next, Run, RunReader, RunWriter};
use bytes::Bytes;
use managed::AttachmentRequest;

/// Rows that one job consumes.
const JOB_ROWS: usize = 32 << 10;
/// Runs of similar size are merged once there are this many.
const FAN_IN: usize = 8;
/// With this many runs, all are merged.
const RUNS_MAX: usize = 24;

/// How many of the oldest runs the next flush leaves alone.
pub(crate) fn runs_to_keep(runs: &[StoredRun]) -> usize {
    let rows = |run: &StoredRun| run.run.meta().rows;
    let is_outgrown = |first: &usize| 2 * rows(&runs[*first]) <= runs[first + 1..].iter().map(rows).sum();
    let first = (0..(runs.len() + 1).saturating_sub(FAN_IN)).find(is_outgrown);
    if runs.len() >= RUNS_MAX { 0 } else { first.unwrap_or(runs.len()) }
}

/// The inputs of a merge.
#[derive(Debug)]
pub(crate) struct Plan {
    pub task: Task,
    pub seed: Seed,
    pub coverage: Coverage,
    pub memtable: Memtable,
    pub runs: Vec<StoredRun>,
    /// How many of the oldest runs stay. With none, this is a full merge.
    pub kept: usize,
    pub pruning: Pruning,
    pub sorter: Option<Sorter>,
}

/// The result of a committed merge.
#[derive(Debug)]
pub(crate) struct Merged {
    pub runs: Vec<StoredRun>,
    /// The locations that the compacted log keeps, in log order.
    pub winners: Option<(Merge<3>, Feeder)>,
    /// See [`crate::compacted::KafkaState::tombstone_ms`].
    pub tombstone_ms: u64,
}

/// The state that moves to the pool and back.
#[derive(Debug)]
struct Work {
    /// Becomes the last source in the first job.
    memtable: Option<Memtable>,
    sources: Merge<WORDS>,
    resolver: Resolver,
    pruning: Pruning,
    writer: RunWriter<WORDS>,
    filter: Option<FilterBuilder>,
    sorter: Option<Sorter>,
    time_max_ms: u64,
    tombstone_ms: u64,
    blocks: Vec<Bytes>,
    finished: Option<(Run<WORDS>, Filter)>,
}

impl Work {
    fn run(mut self: Box<Self>) -> Box<Self> {
        let Self { memtable, sources, resolver, pruning, writer, filter, sorter, time_max_ms, tombstone_ms, .. } =
            &mut *self;
        if let Some(memtable) = memtable.take() {
            *sources.source_mut(sources.sources().len() - 1) = RunReader::of_rows(memtable.to_sorted());
        }
        let mut keep = |row: KeyRow| {
            writer.push(row.0);
            *time_max_ms = row.time_ms().max(*time_max_ms);
            if let Some(filter) = filter {
                filter.insert(row.hash());
            }
            if let Some(sorter) = sorter
                && row.position() <= pruning.new_horizon
                && pruning.is_visible(row)
            {
                sorter.push(row.location());
                *tombstone_ms = pruning.retained_since_ms(row).unwrap_or(0).max(*tombstone_ms);
            }
        };
        for _ in 0..JOB_ROWS {
            let Next::Row((_, row)) = sources.pop() else { break };
            resolver.push(KeyRow(row), &mut keep);
        }
        if sources.peek() != Next::End {
            self.blocks = self.writer.take_blocks();
            return self;
        }
        resolver.finish(&mut keep);
        sorter.iter_mut().for_each(Sorter::sort_buffer);
        let filter = filter.take().map(FilterBuilder::finish).unwrap_or_default();
        let (run, mut blocks) = std::mem::replace(writer, RunWriter::new(0)).finish();
        blocks.extend_from_slice(filter.pages());
        self.blocks = blocks;
        self.finished = Some((run, filter));
        self
    }
}

/// A merge in progress.
#[derive(Debug)]
pub(crate) struct Merging {
    pub task: Task,
    seed: Seed,
    coverage: Coverage,
    /// The runs that stay; from the commit on, also the new one.
    runs: Vec<StoredRun>,
    /// `None` while it is in the pool.
    work: Option<Box<Work>>,
    job: Option<Ticket>,
    feeder: Feeder,
    output: Appender,
    spill: Appender,
    commit: Option<u64>,
}

impl Merging {
    pub(crate) fn new(Plan { task, seed, coverage, memtable, mut runs, kept, pruning, sorter }: Plan) -> Self {
        let merged = runs.split_off(kept);
        let rows = merged.iter().map(|run| run.run.meta().rows).sum::<u64>() + memtable.rows() as u64;
        let readers = merged.iter().map(|run| RunReader::new(&run.run, [0; WORDS]));
        let work = Work {
            filter: (kept > 0 && rows > 0).then(|| FilterBuilder::new(rows)),
            memtable: Some(memtable),
            sources: Merge::new(readers.chain([RunReader::of_rows(Vec::new())]).collect()),
            resolver: Resolver::new((kept == 0).then_some(pruning)),
            pruning,
            writer: RunWriter::new(rows),
            sorter,
            time_max_ms: 0,
            tombstone_ms: 0,
            blocks: Vec::new(),
            finished: None,
        };
        let feeder = Feeder::new(merged.iter().map(|run| (run.ledger, 0)).collect());
        let work = Some(Box::new(work));
        let output = Appender::default();
        let spill = Appender::default();
        Self { task, seed, coverage, runs, work, job: None, feeder, output, spill, commit: None }
    }

    pub(crate) fn poll(&mut self, io: &mut Io<'_>) -> Result<Option<Merged>, Error> {
        let task = self.task;
        if let Some(mut work) = self.job.and_then(|job| io.take_output::<Box<Work>>(job)) {
            self.output.push(std::mem::take(&mut work.blocks));
            self.spill.push(work.sorter.as_mut().map(Sorter::take_blocks).unwrap_or_default());
            self.work = Some(work);
            self.job = None;
        }
        let has_room = self.output.poll(task, io)? & self.spill.poll(task, io)?;
        let Some(work) = &mut self.work else { return Ok(None) };
        let Some((run, filter)) = &work.finished else {
            if has_room
                && !io.is_throttled()
                && self.feeder.poll(&mut work.sources, task, io)?
                && let Some(work) = self.work.take()
            {
                self.job = Some(io.spawn(task, move || work.run()));
            }
            return Ok(None);
        };
        if !(self.output.poll_close(task, io)? & self.spill.poll_close(task, io)?) {
            return Ok(None);
        }
        let Some(commit) = self.commit else {
            let time_max_ms = work.time_max_ms;
            let stored = |ledger| StoredRun { ledger, run: run.clone(), filter: filter.clone(), time_max_ms };
            self.runs.extend(self.output.ledger().map(stored));
            let sets = vec![stored::commit(self.seed, self.coverage, &self.runs)];
            self.commit = Some(io.submit(task, AttachmentRequest::Commit { sets }));
            return Ok(None);
        };
        Ok(io.take_response(commit).transpose()?.map(|_| Merged {
            runs: std::mem::take(&mut self.runs),
            winners: work.sorter.take().map(|sorter| sorter.into_merge(self.spill.ledger())),
            tombstone_ms: work.tombstone_ms,
        }))
    }
}
