//! Requests for offsets (`api::offsets`): the bounds of the log, the position of an offset, the offset at a time, and
//! the deletion of records.
//!
//! The bounds need no read, except of the first entry of the oldest open transaction, whose offset is then remembered.
//!
//! **Invariants**
//! - I1  every request gets exactly one response, and at most [`PENDING_MAX`] wait.
//! - I2  no readable message at or after the requested offset is at or before `start_after`.
//! - I3  a fetch, which delays its connection, waits at most [`STORE_WAIT_MAX`] for the object store. Its search then continues and
//!   fills the caches. Until such a search succeeds, one runs at a time and no fetch waits for it.
//!
//! **Tests**  `region/broker/src/topic_tests/offsets.rs`.

pub(crate) mod adoption;
mod record_time;
mod retention;

use crate::TopicEnv;
use crate::call::offsets::OffsetsCall;
use crate::log::requests::{Completion, Requester, Ticket};
use crate::log::{TopicLog, imported, origin_offset, time_rule};
use crate::offset_sync::{epoch_end, leader_epochs};
use crate::publishing::queue::PublishQueue;
use crate::summary::Idle;
use adoption::Adoption;
use api::admin_command::AdminReply;
use api::event::{BrokerError, ErrorCode};
use api::log_command::LogOffsets;
use api::offsets::{LogBounds, OffsetQuery, Offsets, ProducerInfo, SLOW_STORAGE, TimedOffset};
use base::lazy_box::LazyBox;
use base::{Mono, Now, Position, RegionId};
use context::BrokerContext;
use context::limits::journal::STORE_WAIT_MAX;
use link::cursors::OffsetMap;
use managed::{Entry, IndexSearch, IndexStep, Read};
use record_time::{JobOutput, RecordSearch, TimeStep};
use retention::RetentionCheck;
use std::collections::BTreeMap;
use std::ops::Range;
use storage_index::compacted::{CompactedRead, LiveEntry};
use subscription::log_start::{self, LogStart};
use wire::stored::StoredHead;

const PENDING_MAX: usize = 256;
const READ_BYTES: u64 = 1 << 20;
/// Entries in one slice of a search by time.
const SCAN_ENTRIES: u32 = 2_000;

/// A topic's requests for offsets.
#[derive(Debug, Default)]
pub(crate) struct OffsetQueries {
    state: LazyBox<State>,
}

#[derive(Debug, Default)]
struct State {
    pending: BTreeMap<Ticket, Query>,
    /// The first entry of an open transaction, and its first offset.
    unstable: Option<(Position, u64)>,
    retention: Option<RetentionCheck>,
    adoption: Adoption,
    /// I3
    is_store_slow: bool,
}

base::untouched!(State);

#[derive(Debug)]
struct Query {
    call: OffsetsCall,
    /// Unknown in [`Stage::End`].
    bounds: LogBounds,
    /// The position before the end.
    last: Position,
    trailing_gap: Option<u64>,
    skipped: Vec<std::ops::Range<u64>>,
    stage: Stage,
    /// I3
    deadline: Option<Mono>,
    has_timed_out: bool,
}

/// What a query reads.
#[derive(Debug)]
enum Stage {
    /// The first entry of the oldest open transaction.
    End,
    Index(IndexSearch),
    Time(Box<RecordSearch>),
}

/// The next thing to do for a query.
enum Step {
    Read {
        from: Position,
        entries: u32,
    },
    Entries(Vec<Entry>),
    Time(TimeStep),
    /// The query's offset follows this position.
    Located(Position),
    Wait(Ticket),
    Done {
        start_after: Option<Position>,
        found: Option<TimedOffset>,
    },
    Failed(String),
}

const BOUNDS_ONLY: Step = Step::Done { start_after: None, found: None };

impl OffsetQueries {
    fn handle(&mut self, call: OffsetsCall, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        // A restore sets the first offset through the admin API, whatever the topic's policy has become since the deletion.
        if matches!(call.query, OffsetQuery::DeleteBefore(_))
            && !call.requester.is_admin()
            && log.keeps_latest_values()
            && !log.expires_latest_values()
        {
            let text = format!("topic {} is compacted; delete its records with tombstones", log.name());
            return call.respond(Err((ErrorCode::NotAllowed, text)), env.out);
        }
        let mut query = Query::new(call, LogBounds::default());
        let last = last_durable(log);
        // A log that has just opened withholds everything until its standbys respond, but an empty one has nothing to withhold.
        let is_empty = log.chain().entries() == 0;
        let txns = log.txns().as_used();
        let unstable = txns.and_then(|txns| if is_empty { txns.first_uncommitted() } else { txns.first_unstable() });
        let unstable = unstable.filter(|first| *first <= last);
        let is_durable =
            matches!(call.query, OffsetQuery::DurableBounds | OffsetQuery::DurableTime(_) | OffsetQuery::EpochEnd(_));
        let unstable = unstable.filter(|_| !is_durable);
        let step = match (unstable, self.state.unstable) {
            (None, _) => query.begin(log.state().next_index, last, log),
            (Some(first), Some((known, end))) if first == known => query.begin(end, log.chain().previous(first), log),
            (Some(from), _) => Step::Read { from, entries: 1 },
        };
        if self.state.pending.len() >= PENDING_MAX && !matches!(step, Step::Done { .. }) {
            let text = format!("{PENDING_MAX} searches for offsets are under way in topic {}; try again", log.name());
            return call.respond(Err((ErrorCode::TooMany, text)), env.out); // I1
        }
        let is_fetch = matches!(call.query, OffsetQuery::Offset(_)) && !call.requester.is_admin();
        if is_fetch && matches!(step, Step::Read { .. }) && log.settings().is_object {
            if self.state.pending.values().any(|other| other.has_timed_out) {
                return query.time_out(log, env); // I3
            }
            query.deadline = Some(if self.state.is_store_slow { env.now.mono } else { env.now.mono + STORE_WAIT_MAX });
        }
        self.run(query, step, log, env);
    }

    /// Raises the bounds of the log, and responds once that is durable.
    pub(crate) fn import_bounds(
        &mut self,
        call: OffsetsCall,
        wanted: &Range<u64>,
        queue: &mut PublishQueue,
        log: &mut TopicLog,
        env: &mut TopicEnv<'_>,
    ) {
        if let Err(error) = imported::check_offset(wanted.end, log, env.core) {
            return call.respond(Err(error), env.out);
        }
        if wanted.start > wanted.end {
            let text = format!("topic {} cannot start after its end; use at most {}", log.name(), wanted.end);
            return call.respond(Err((ErrorCode::NotAllowed, text)), env.out);
        }
        if queue.next_index != log.state().next_index || self.state.pending.len() >= PENDING_MAX {
            let text = format!("topic {} is in use; stop its clients, and try again", log.name());
            return call.respond(Err((ErrorCode::NotReady, text)), env.out);
        }
        let stored = log.write_owner_records(Requester::Offsets, env.now, vec![imported::change(wanted, log)]);
        if stored.is_ok() {
            queue.next_index = queue.next_index.max(wanted.end);
            log.skip_to_offset(queue.next_index);
        }
        let bounds = LogBounds { start: start_offset(log).min(queue.next_index), end: queue.next_index };
        let query = Query::new(call, bounds);
        self.run(query, stored.map_or_else(failed, Step::Wait), log, env);
    }

    /// Runs after every input of a ready topic.
    pub(crate) fn settle(&mut self, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        if let Some(state) = self.state.if_used() {
            let now = env.now.mono;
            for query in state.pending.values_mut().filter(|query| query.deadline.is_some_and(|at| at <= now)) {
                query.time_out(log, env);
                state.is_store_slow = true;
            }
        }
        let rule = time_rule::settle(env.now, log);
        if rule != self.state.retention.as_ref().map(|check| check.rule) {
            self.state.or_default().retention = rule.map(RetentionCheck::new);
        }
        if let Some(check) = self.retention() {
            check.settle(log, env);
        }
    }

    pub(crate) fn idle(&self) -> Idle {
        let of_retention = self.state.retention.as_ref().map_or(Idle::Forever, RetentionCheck::idle);
        of_retention.min(Idle::unless(!self.state.pending.is_empty()))
    }

    pub(crate) fn next_deadline(&self, log: &TopicLog) -> Option<Mono> {
        let retention = self.state.retention.as_ref().and_then(RetentionCheck::next_deadline);
        self.state.pending.values().filter_map(|query| query.deadline).chain(retention).min().filter(|_| log.is_ready())
    }

    fn retention(&mut self) -> Option<&mut RetentionCheck> {
        self.state.if_used()?.retention.as_mut()
    }

    pub(crate) fn complete(&mut self, done: Completion, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        if self.state.or_default().adoption.complete(&done) {
            return;
        }
        let Some(mut query) = self.state.or_default().pending.remove(&done.ticket()) else {
            if let Some(check) = self.retention() {
                check.complete(done, log, env);
            }
            return;
        };
        let search = if let Stage::Time(search) = &mut query.stage { Some(&mut **search) } else { None };
        let step = step_after(done, search, env.now, log);
        self.run(query, step, log, env);
    }

    /// The topic is gone: fails the requests that wait (I1).
    pub(crate) fn end(&mut self, reason: &str, env: &mut TopicEnv<'_>) {
        let Some(state) = self.state.if_used() else { return };
        for query in std::mem::take(&mut state.pending).into_values() {
            query.respond(Err((ErrorCode::NotReady, reason.to_owned())), env);
        }
        state.adoption.fail_waiting(reason, env);
    }

    /// Advances a query until it waits or has its response.
    fn run(&mut self, mut query: Query, mut step: Step, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        let outcome = loop {
            step = match step {
                Step::Read { from, entries } => read_log(from, entries, env.now, log),
                Step::Time(step) => continue_time_search(step, log, env),
                Step::Located(after) if matches!(query.call.query, OffsetQuery::DeleteBefore(_)) => {
                    store_start(LogStart { offset: query.bounds.start, after }, env.now, log)
                }
                Step::Located(after) => Step::Done { start_after: Some(after), found: None },
                Step::Entries(entries) => self.apply(&mut query, entries, log, env),
                Step::Wait(awaited) => {
                    self.state.or_default().pending.insert(awaited, query);
                    return;
                }
                Step::Done { start_after, found } => {
                    let mut bounds = query.bounds;
                    if let OffsetQuery::EpochEnd(epoch) = query.call.query {
                        bounds.end = bounds.end.min(epoch_end(epoch, bounds.start, log, env.core).unwrap_or(u64::MAX));
                    }
                    let producers =
                        if query.call.query == OffsetQuery::Producers { producers_of(log) } else { Vec::new() };
                    env.out.work.add(producers.len() as u64);
                    let durable_end = log.state().next_index;
                    let epochs = leader_epochs(log, env.core);
                    let trailing_gap = query.trailing_gap;
                    let skipped = std::mem::take(&mut query.skipped);
                    break Ok(Offsets {
                        bounds,
                        durable_end,
                        producers,
                        start_after,
                        found,
                        trailing_gap,
                        skipped,
                        epochs,
                    });
                }
                Step::Failed(reason) => {
                    let text = format!("the offsets of topic {} cannot be read now; try again: {reason}", log.name());
                    break Err((ErrorCode::NotReady, text));
                }
            };
        };
        if query.has_timed_out && outcome.is_ok() {
            self.state.or_default().is_store_slow = false;
        }
        query.respond(outcome, env);
    }

    /// Takes the entries that the query has read.
    fn apply(&mut self, query: &mut Query, entries: Vec<Entry>, log: &mut TopicLog, env: &mut TopicEnv<'_>) -> Step {
        env.out.work.add(entries.len() as u64);
        let first = entries.first().and_then(|entry| Some((entry.position, first_offset_of(entry)?)));
        match (&mut query.stage, first) {
            (Stage::Time(search), _) => feed_time_search(search, entries, env.now, log),
            (_, None) => failed("an entry is missing or damaged"),
            (Stage::End, Some((position, offset))) => {
                self.state.or_default().unstable = first;
                query.begin(offset, log.chain().previous(position), log)
            }
            (Stage::Index(search), _) => search_index(search, &entries, log),
        }
    }
}

impl Query {
    fn new(call: OffsetsCall, bounds: LogBounds) -> Self {
        Self {
            call,
            bounds,
            last: Position::EARLIEST,
            trailing_gap: None,
            skipped: Vec::new(),
            stage: Stage::End,
            deadline: None,
            has_timed_out: false,
        }
    }

    fn respond(&self, outcome: Result<Offsets, BrokerError>, env: &mut TopicEnv<'_>) {
        if !self.has_timed_out {
            self.call.respond(outcome, env.out); // I1
        }
    }

    fn time_out(&mut self, log: &TopicLog, env: &mut TopicEnv<'_>) {
        self.respond(
            Err((ErrorCode::StorageSlow, format!("topic {} cannot be read now: {SLOW_STORAGE}", log.name()))),
            env,
        );
        self.deadline = None;
        self.has_timed_out = true;
    }

    /// Starts the search once the end is known. `last` is the position before the offset `end`.
    fn begin(&mut self, end: u64, last: Position, log: &TopicLog) -> Step {
        let start = start_offset(log).min(end);
        self.bounds = LogBounds { start, end };
        self.last = last;
        let durable_end = log.state().next_index;
        match self.call.query {
            OffsetQuery::DurableBounds if self.call.requester.is_admin() => {
                self.trailing_gap = log.state().trailing_gap().map(|offset| offset.min(end));
                self.skipped = log_start::gaps(log.ledger()).collect();
                BOUNDS_ONLY
            }
            OffsetQuery::DurableBounds | OffsetQuery::Producers => BOUNDS_ONLY,
            OffsetQuery::Offset(offset) if offset == end => Step::Located(last),
            // A consumer may start behind an open transaction.
            OffsetQuery::Offset(offset) if offset == durable_end => Step::Located(last_durable(log)),
            OffsetQuery::Offset(offset) if (start..durable_end).contains(&offset) => self.locate(offset, log),
            OffsetQuery::DeleteBefore(offset) if offset <= Some(end) => {
                self.bounds.start = offset.unwrap_or(end).max(start);
                if self.bounds.start == end { Step::Located(last) } else { self.locate(self.bounds.start, log) }
            }
            OffsetQuery::Bounds | OffsetQuery::EpochEnd(_) | OffsetQuery::Offset(_) | OffsetQuery::DeleteBefore(_) => {
                BOUNDS_ONLY
            }
            OffsetQuery::Time(time_ms) => self.search_time(Some(time_ms), log),
            OffsetQuery::LargestTime => self.search_time(None, log),
            OffsetQuery::DurableTime(time_ms) => self.search_time(time_ms, log),
        }
    }

    fn locate(&mut self, offset: u64, log: &TopicLog) -> Step {
        let mut search = IndexSearch::new(offset);
        let cached = log.ledger().read_path().find_index(offset).cloned();
        let step = search_index(&mut search, cached.as_slice(), log);
        self.stage = Stage::Index(search);
        step
    }

    fn search_time(&mut self, target_ms: Option<u64>, log: &TopicLog) -> Step {
        let mut search = Box::new(RecordSearch::new(target_ms, self.bounds.start, self.last, log));
        let step = search.next(log);
        self.stage = Stage::Time(search);
        Step::Time(step)
    }
}

/// The bounds that [`OffsetQuery::DurableBounds`] finds.
pub(crate) fn durable_bounds(log: &TopicLog) -> LogBounds {
    let end = log.state().next_index;
    LogBounds { start: start_offset(log).min(end), end }
}

/// Whether no failover or replica has left a gap in the offsets.
pub(crate) fn are_dense(log: &TopicLog) -> bool {
    log.state().trailing_gap().is_none() && log_start::gaps(log.ledger()).next().is_none()
}

/// The position before the durable end. After a restart the state has not observed the entries that were trimmed.
fn last_durable(log: &TopicLog) -> Position {
    log.state().observed().max(log.chain().dropped_up_to())
}

fn failed(reason: impl ToString) -> Step {
    Step::Failed(reason.to_string())
}

fn producers_of(log: &TopicLog) -> Vec<ProducerInfo> {
    let info = |(producer, last_sequence)| {
        let is_in_transaction = log.txns().of_producer(producer).is_some_and(|txn| log.txns().has_entries(txn));
        ProducerInfo { producer, last_sequence, is_in_transaction }
    };
    log.state().idempotence.last_sequences().map(info).collect()
}

fn first_offset_of(entry: &Entry) -> Option<u64> {
    StoredHead::decode(&entry.data.head).ok().map(|head| head.first_index())
}

fn read_log(from: Position, entries: u32, now: Now, log: &mut TopicLog) -> Step {
    match log.read_sparse(Requester::Offsets, now, from, entries, READ_BYTES) {
        Read::Ready(entries) => Step::Entries(entries),
        Read::AtTail => Step::Entries(Vec::new()),
        Read::Pending(read) => Step::Wait(Ticket::Read(read)),
        Read::Busy => failed("the log is busy"),
    }
}

fn step_after(done: Completion, search: Option<&mut RecordSearch>, now: Now, log: &mut TopicLog) -> Step {
    match done {
        Completion::Read { result, .. } => result.map_or_else(failed, Step::Entries),
        Completion::Compacted { result, .. } => result.map_or_else(failed, live_entries),
        Completion::Cursor { result, .. } => result.map_or_else(failed, |()| {
            log.release_deleted(now);
            Step::Done { start_after: LogStart::of(log.ledger()).map(|start| start.after), found: None }
        }),
        Completion::Job(job) => match (search, job.output.downcast::<JobOutput>()) {
            (Some(search), Ok(output)) => Step::Time(search.handle_job(*output, now, log)),
            _ => failed("the search of a batch has failed"),
        },
        _ => BOUNDS_ONLY,
    }
}

fn feed_time_search(search: &mut RecordSearch, entries: Vec<Entry>, now: Now, log: &mut TopicLog) -> Step {
    search.handle_entries(entries, now, log).map_or_else(|| failed("a read has returned nothing"), Step::Time)
}

fn continue_time_search(step: TimeStep, log: &mut TopicLog, env: &mut TopicEnv<'_>) -> Step {
    match step {
        TimeStep::ReadLog(from) => Step::Read { from, entries: SCAN_ENTRIES },
        TimeStep::ReadCompacted(from) => match log.read_compacted(Requester::Offsets, env.now, from) {
            (_, CompactedRead::Ready(entries)) => live_entries(entries),
            (ticket, CompactedRead::Pending) => Step::Wait(Ticket::Context(ticket)),
            (_, CompactedRead::End) => Step::Entries(Vec::new()),
        },
        TimeStep::Search(search) => Step::Wait(Ticket::Context(log.spawn(Requester::Offsets, search, env))),
        TimeStep::Done(found) => Step::Done { start_after: None, found },
    }
}

/// Responds with the offset here of a consumer that is at `offset` in another region.
pub(crate) fn translate(from: RegionId, offset: u64, log: &TopicLog, core: &BrokerContext) -> AdminReply {
    let start = start_offset(log).min(log.state().next_index);
    let committed = offset;
    // The log may end with a gap, in which a consumer that has read everything keeps its offset.
    let unmapped = if log.copy_role().is_some() { offset.clamp(start, log.state().next_index) } else { start };
    let offset = log.offset_map().map_or(unmapped, |map| match map.translate(from, offset, start) {
        end if end >= map.layout().end() && log.copy_role().is_none() => offset.min(log.state().next_index).max(end),
        unread => unread,
    });
    let offset = log.translate_before_conversion(from, committed, start).map_or(offset, |earlier| earlier.min(offset));
    AdminReply::Translated { offset, leader_epoch: leader_epochs(log, core).at(offset) }
}

/// Refuses an offset that may name an earlier message in another region.
pub(crate) fn check_resume(offset: u64, log: &TopicLog, core: &BrokerContext) -> Result<(), BrokerError> {
    let state = log.state();
    let untracked = OffsetMap::new(core.options.region, state.next_index, state.origins.iter().next().is_some());
    let map = state.offsets.as_deref().unwrap_or(&untracked);
    if log.copy_role().is_some()
        || !map.may_skip_unknown(offset, start_offset(log), !log.settings().remote_regions.is_empty())
    {
        return Ok(());
    }
    let text = format!(
        "offset {offset} could skip messages that were replicated without their offsets; start at 'first' or at a timestamp in \
         topic {}",
        log.name()
    );
    Err((ErrorCode::NotAllowed, text))
}

fn start_offset(log: &TopicLog) -> u64 {
    // A replica or an imported log may begin with a gap, and a consumer in that gap has missed nothing.
    let imported = imported::bounds(log);
    let is_copy = log.offset_map().is_some() || imported.is_some();
    let is_whole = is_copy && log.chain().dropped_up_to() == Position::EARLIEST;
    log_start::start_offset(log.ledger(), log.compacted(), is_whole).max(imported.map_or(0, |bounds| bounds.start))
}

/// `None` if the log cannot import offsets.
pub(crate) fn describe(log: &TopicLog, core: &BrokerContext) -> Option<LogOffsets> {
    imported::check_offset(0, log, core).is_ok().then(|| LogOffsets {
        start: start_offset(log).min(log.state().next_index),
        end: log.state().next_index,
        uses_kafka: core.serves_kafka()
            || core.directory.uses_kafka(log.name().namespace())
            || origin_offset::may_be_stream(log, core),
        has_one_writer: origin_offset::has_one_writer(log, core),
    })
}

fn store_start(start: LogStart, now: Now, log: &mut TopicLog) -> Step {
    let stored = log.write_owner_records(Requester::Offsets, now, vec![start.change(log.ledger(), now.wall_ms)]);
    stored.map_or_else(failed, Step::Wait)
}

fn search_index(search: &mut IndexSearch, entries: &[Entry], log: &TopicLog) -> Step {
    let chain = log.chain();
    let start_after = match search.step(chain, log.ledger().store().record(), entries) {
        IndexStep::Read { from, entries } => return Step::Read { from, entries },
        // Not the previous readable entry, which may precede freed ledgers whose compacted entries would be repeated.
        IndexStep::Found(position) => position.previous(),
        IndexStep::Absent => search.last_before(chain).unwrap_or(Position::EARLIEST), // I2
    };
    Step::Located(start_after)
}

fn live_entries(entries: Vec<LiveEntry>) -> Step {
    Step::Entries(entries.into_iter().map(|LiveEntry { position, data, .. }| Entry { position, data }).collect())
}
