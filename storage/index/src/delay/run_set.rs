//! The runs of an index: releasing their records on time, and flushing and merging them.
//!
//! A flush first turns the index's recent records into a run in memory. A run keeps releasing while it is rewritten, and its
//! replacement continues where the inputs have got to.
//!
//! **Invariants**
//! - I1  records are released in ascending order over all runs, except that a run whose read failed does not hold back the others.
//! - I2  at most one flush and one merge are in progress, and their inputs stay until they end.
//! - I3  the runs and a snapshot fit into one attached set.
//!
//! **Tests**  `tests.rs`.

use crate::delay::index::DelayIndex;
use crate::delay::io::{Requests, Token};
use crate::delay::record::Record;
use crate::delay::rewrite::Rewrite;
use crate::delay::snapshot::SavedRun;
use crate::delay::source::Source;
use crate::runs::Run;
use base::{LedgerId, Mono, Now};
use managed::{AttachmentError, AttachmentResponse, SET_LEDGERS_MAX};
use std::time::Duration;

/// Runs of about the same size are merged once there are this many.
const MERGE_WIDTH: usize = 6;
/// With this many runs, the smallest are merged whatever their sizes.
const RUNS_MANY: usize = 20;
/// A run is read this long before its next record is due.
const READ_AHEAD_MS: u64 = 10_000;
const READ_BLOCKS: u32 = 8;
const READ_RETRY: Duration = Duration::from_millis(500);
const WRITE_RETRY: Duration = Duration::from_secs(5);
/// After this many failed reads in a row, a run counts as lost.
const READ_FAILURES_MAX: u32 = 60;

/// Why the runs need attention.
#[derive(Debug)]
pub(crate) enum RunError {
    /// A run could not be written; its records are still in its inputs.
    Write(AttachmentError),
    /// A run is corrupt or stays unreadable.
    Lost(String),
}

#[derive(Debug)]
struct Member {
    source: Source,
    /// `None` while it is only in memory.
    stored: Option<(LedgerId, Run<3>)>,
    records: u64,
    failures: u32,
    retry_at: Option<Mono>,
}

impl Member {
    /// Another reader of the remaining records, at least of those at or after `from`.
    fn reader(&self, from: Record, requests: &mut Requests) -> Option<Source> {
        let head = self.source.head()?;
        Some(match &self.stored {
            Some((ledger, run)) => Source::of_run(*ledger, run, head.max(from), requests),
            None => Source::of_records(self.in_memory().filter(|record| *record >= from), requests),
        })
    }

    fn in_memory(&self) -> impl Iterator<Item = Record> {
        let mut source = self.stored.is_none().then(|| self.source.clone());
        std::iter::from_fn(move || source.as_mut()?.pop())
    }
}

/// All runs of one index.
#[derive(Debug, Default)]
pub(crate) struct RunSet {
    members: Vec<Member>,
    flush: Option<Rewrite>,
    merge: Option<Rewrite>,
    write_retry_at: Option<Mono>,
    /// Ledgers that are no longer needed.
    pub(crate) retired: Vec<LedgerId>,
}

impl RunSet {
    pub(crate) fn is_empty(&self) -> bool {
        self.members.is_empty()
    }

    pub(crate) fn add(&mut self, ledger: LedgerId, run: Run<3>, from: Record, requests: &mut Requests) {
        let source = Source::of_run(ledger, &run, from, requests);
        let records = run.meta().rows;
        self.members.push(Member { source, stored: Some((ledger, run)), records, failures: 0, retry_at: None });
    }

    /// Drops all runs.
    pub(crate) fn clear(&mut self, requests: &mut Requests) {
        self.flush.take().into_iter().chain(self.merge.take()).for_each(|rewrite| rewrite.abandon(requests));
        self.retired.extend(self.members.drain(..).filter_map(|member| Some(member.stored?.0)));
    }

    /// A lower bound of the due times in each run.
    pub(crate) fn due_times(&self) -> impl Iterator<Item = u64> {
        self.members.iter().filter_map(|member| Some(member.source.head()?.due_ms))
    }

    pub(crate) fn records_in_memory(&self) -> usize {
        let unstored = self.members.iter().filter(|member| member.stored.is_none());
        unstored.map(|member| usize::try_from(member.records).unwrap_or(usize::MAX)).sum()
    }

    /// The records in memory and the stored runs, for a snapshot.
    pub(crate) fn describe(&self) -> (Vec<Record>, Vec<SavedRun>) {
        let saved = self.members.iter().filter_map(|member| {
            let (ledger, run) = member.stored.as_ref()?;
            // A merge may still read a run that has ended, so the commit must keep it.
            let end = || run.last().map_or(Record::FIRST, |last| Record::of_row(last).next());
            Some(SavedRun { ledger: *ledger, meta: run.meta(), from: member.source.head().unwrap_or_else(end) })
        });
        (self.members.iter().flat_map(Member::in_memory).collect(), saved.collect())
    }

    pub(crate) fn readers(&self, from: Record, requests: &mut Requests) -> Vec<Source> {
        self.members.iter().filter_map(|member| member.reader(from, requests)).collect()
    }

    /// Releases up to `records_max` due records, the index's recent ones included, and returns how many.
    pub(crate) fn release(
        &mut self,
        index: &mut DelayIndex,
        now: Now,
        records_max: u64,
        requests: &mut Requests,
    ) -> u64 {
        let mut released = 0;
        while released < records_max && self.release_next(index, now.wall_ms) {
            released += 1;
        }
        for member in &mut self.members {
            let is_near = member.source.head().is_some_and(|head| head.due_ms <= now.wall_ms + READ_AHEAD_MS);
            member.retry_at.take_if(|at| *at <= now.mono);
            if is_near && member.retry_at.is_none() {
                member.source.read_ahead(READ_BLOCKS, requests);
            }
        }
        let rewrites = [&self.flush, &self.merge];
        let is_input = |token| rewrites.into_iter().flatten().any(|rewrite| rewrite.replaces.contains(&token));
        let ended = self.members.extract_if(.., |one| one.source.head().is_none() && !is_input(one.source.token)); // I2
        self.retired.extend(ended.filter_map(|member| Some(member.stored?.0)));
        released
    }

    /// I1
    fn release_next(&mut self, index: &mut DelayIndex, now_ms: u64) -> bool {
        let usable = self.members.iter_mut().filter(|member| member.failures == 0);
        let heads = usable.filter_map(|member| Some((member.source.head()?, &mut member.source)));
        match heads.min_by_key(|(head, _)| *head) {
            Some((head, source)) if head.due_ms <= now_ms && index.recent.first().is_none_or(|own| head < *own) => {
                source.pop().map(|record| index.release(record)).is_some()
            }
            _ => index.release_recent(now_ms),
        }
    }

    /// Starts a flush if the index has `buffer_max` recent records, and a merge if there are many runs.
    pub(crate) fn start_rewrites(
        &mut self,
        index: &mut DelayIndex,
        buffer_max: usize,
        now: Mono,
        requests: &mut Requests,
    ) {
        if self.write_retry_at.is_some_and(|at| now < at) {
            return;
        }
        let has_room = self.members.len() + 1 < SET_LEDGERS_MAX; // I3
        if index.recent.len() >= buffer_max && has_room && self.members.iter().all(|member| member.stored.is_some()) {
            let records = index.recent.len() as u64;
            let source = Source::of_records(std::mem::take(&mut index.recent).into_iter(), requests);
            self.members.push(Member { source, stored: None, records, failures: 0, retry_at: None });
        }
        if self.flush.is_none() {
            self.flush = rewrite(self.members.iter().filter(|member| member.stored.is_none()).collect(), requests);
        }
        if self.merge.is_none() && self.members.len() >= MERGE_WIDTH {
            self.merge = rewrite(self.merge_inputs(), requests);
        }
    }

    fn merge_inputs(&self) -> Vec<&Member> {
        let mut stored: Vec<&Member> = self.members.iter().filter(|member| member.stored.is_some()).collect();
        stored.sort_by_key(|member| member.records);
        let is_even = |runs: &&[&Member]| runs[MERGE_WIDTH - 1].records <= runs[0].records * 3;
        let smallest = stored.get(..MERGE_WIDTH).filter(|_| stored.len() >= RUNS_MANY);
        stored.windows(MERGE_WIDTH).find(is_even).or(smallest).unwrap_or_default().to_vec()
    }

    /// Copies up to `records_max` records, the flush first, and returns how many.
    pub(crate) fn advance_rewrites(&mut self, index: &DelayIndex, records_max: u64, requests: &mut Requests) -> u64 {
        let rewrites = [&mut self.flush, &mut self.merge].into_iter().flatten();
        rewrites.map(|rewrite| rewrite.advance(index, records_max, requests)).sum()
    }

    pub(crate) fn expects(&self, token: Token) -> bool {
        self.members.iter().any(|member| member.source.token == token)
            || [&self.flush, &self.merge].into_iter().flatten().any(|rewrite| rewrite.expects(token))
    }

    /// Handles a response for which [`Self::expects`] holds. True if the set of ledgers changed.
    pub(crate) fn handle(
        &mut self,
        token: Token,
        result: Result<AttachmentResponse, AttachmentError>,
        now: Mono,
        requests: &mut Requests,
    ) -> Result<bool, RunError> {
        if let Some(member) = self.members.iter_mut().find(|member| member.source.token == token) {
            member.failures = if result.is_ok() { 0 } else { member.failures + 1 };
            member.retry_at = result.is_err().then(|| now + READ_RETRY);
            if let Some(error) = result.as_ref().err().filter(|_| member.failures >= READ_FAILURES_MAX) {
                return Err(RunError::Lost(error.to_string()));
            }
            return member
                .source
                .handle(result.ok())
                .map(|()| false)
                .map_err(|error| RunError::Lost(error.to_string()));
        }
        let is_flush = self.flush.as_ref().is_some_and(|flush| flush.expects(token));
        let slot = if is_flush { &mut self.flush } else { &mut self.merge };
        let Some(mut rewrite) = slot.take() else { return Ok(false) };
        let error = match result.map(|response| rewrite.handle(token, response, requests)) {
            Ok(Ok(None)) => {
                *slot = Some(rewrite);
                return Ok(false);
            }
            Ok(Ok(Some((ledger, run)))) => {
                self.replace(&rewrite.replaces, ledger, run, requests);
                return Ok(true);
            }
            Ok(Err(corrupt)) => RunError::Lost(corrupt.to_string()),
            Err(error) => RunError::Write(error),
        };
        rewrite.abandon(requests);
        self.write_retry_at = Some(now + WRITE_RETRY);
        Err(error)
    }

    fn replace(&mut self, inputs: &[Token], ledger: LedgerId, run: Run<3>, requests: &mut Requests) {
        let inputs: Vec<Member> = self.members.extract_if(.., |member| inputs.contains(&member.source.token)).collect();
        match inputs.iter().filter_map(|input| input.source.head()).min().filter(|_| run.meta().rows > 0) {
            Some(from) => self.add(ledger, run, from, requests),
            None => self.retired.push(ledger),
        }
        self.retired.extend(inputs.into_iter().filter_map(|input| Some(input.stored?.0)));
    }
}

/// Starts writing the remaining records of `inputs` to a new run; `None` without inputs.
fn rewrite(inputs: Vec<&Member>, requests: &mut Requests) -> Option<Rewrite> {
    if inputs.is_empty() {
        return None;
    }
    let sources = inputs.iter().filter_map(|input| input.reader(Record::FIRST, requests)).collect();
    let replaces = inputs.iter().map(|input| input.source.token).collect();
    Some(Rewrite::start(replaces, sources, inputs.iter().map(|input| input.records).sum(), requests))
}
