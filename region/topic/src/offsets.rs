//! Requests for offsets (`api::offsets`): the bounds of the log, the position of an offset, and the offset at a time.
//!
//! The bounds need no read, except of the first entry of the oldest open transaction, whose offset is then remembered.
//!
//! **Invariants**
//! - I1  every request gets exactly one response, and at most [`PENDING_MAX`] wait.
//! - I2  no readable message at or after the requested offset is at or before `start_after`.
//!
//! **Tests**  `region/broker/src/topic_tests/offsets.rs`.

use crate::TopicEnv;
use crate::call::offsets::OffsetsCall;
use crate::log::TopicLog;
use crate::log::completion::Completion;
use crate::subscriptions::Subscriptions;
use crate::subscriptions::time_search::{SearchOutcome, SearchPurpose};
use api::event::ErrorCode;
use api::offsets::{LogBounds, OffsetQuery, Offsets, TimedOffset};
use base::Position;
use base::lazy_box::LazyBox;
use compacted::{CompactedRead, LiveEntry};
use managed::{Entry, IndexSearch, IndexStep, Read, ReadId};
use std::collections::BTreeMap;
use subscription::env::SubId;
use wire::stored::StoredHead;

const PENDING_MAX: usize = 256;
const READ_BYTES: u64 = 1 << 20;

/// A topic's requests for offsets.
#[derive(Debug, Default)]
pub(crate) struct OffsetQueries {
    state: LazyBox<State>,
}

#[derive(Debug, Default)]
struct State {
    pending: BTreeMap<Awaited, Query>,
    /// The first entry of an open transaction, and its first offset.
    unstable: Option<(Position, u64)>,
}

base::untouched!(State);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Awaited {
    Read(ReadId),
    /// A search by time, or a read of the compacted log.
    Ticket(u64),
}

#[derive(Clone, Copy, Debug)]
struct Query {
    call: OffsetsCall,
    /// Unknown in [`Stage::End`].
    bounds: LogBounds,
    stage: Stage,
}

/// What a query reads.
#[derive(Clone, Copy, Debug)]
enum Stage {
    /// The first entry of the oldest open transaction.
    End,
    Index(IndexSearch),
    /// The entry that the search by time has found.
    Time,
}

/// The next thing to do for a query.
enum Step {
    Read { from: Position, entries: u32 },
    Search(u64),
    Found(SearchOutcome),
    Entries(Vec<Entry>),
    Wait(Awaited),
    Done { start_after: Option<Position>, found: Option<TimedOffset> },
    Failed(String),
}

const BOUNDS_ONLY: Step = Step::Done { start_after: None, found: None };

impl OffsetQueries {
    pub(crate) fn handle(
        &mut self,
        call: OffsetsCall,
        log: &mut TopicLog,
        subs: &mut Subscriptions,
        env: &mut TopicEnv<'_>,
    ) {
        let mut query = Query { call, bounds: LogBounds::default(), stage: Stage::End };
        // After a restart the state has not observed the entries that were trimmed.
        let last = log.state.observed().max(log.ledger.chain().dropped_up_to());
        let unstable = log.txns.as_used().and_then(|txns| txns.first_unstable()).filter(|first| *first <= last);
        let step = match (unstable, self.state.unstable) {
            (None, _) => query.begin(log.state.next_index, last, log),
            (Some(first), Some((known, end))) if first == known => {
                query.begin(end, log.ledger.chain().previous(first), log)
            }
            (Some(from), _) => Step::Read { from, entries: 1 },
        };
        if self.state.pending.len() >= PENDING_MAX && !matches!(step, Step::Done { .. }) {
            let text = format!("{PENDING_MAX} searches for offsets are under way in topic {}; try again", log.name);
            return call.respond(Err((ErrorCode::TooMany, text)), env.out); // I1
        }
        self.run(query, step, log, subs, env);
    }

    /// Handles a completion if it is this component's, and then takes it.
    pub(crate) fn complete(
        &mut self,
        done: &mut Option<Completion>,
        log: &mut TopicLog,
        subs: &mut Subscriptions,
        env: &mut TopicEnv<'_>,
    ) {
        let awaited = match done {
            Some(Completion::Read { read, .. }) => Awaited::Read(*read),
            Some(Completion::Compacted { ticket, .. }) => Awaited::Ticket(*ticket),
            _ => return,
        };
        let Some(query) = self.take(awaited) else { return };
        let entries = match done.take() {
            Some(Completion::Read { result, .. }) => result.map_err(|error| error.to_string()),
            Some(Completion::Compacted { result, .. }) => result.map(first_of).map_err(|error| error.to_string()),
            _ => Ok(Vec::new()),
        };
        self.run(query, entries.map_or_else(Step::Failed, Step::Entries), log, subs, env);
    }

    /// Continues the query that has waited for a search by time.
    pub(crate) fn handle_found(
        &mut self,
        ticket: u64,
        outcome: SearchOutcome,
        log: &mut TopicLog,
        subs: &mut Subscriptions,
        env: &mut TopicEnv<'_>,
    ) {
        if let Some(query) = self.take(Awaited::Ticket(ticket)) {
            self.run(query, Step::Found(outcome), log, subs, env);
        }
    }

    /// The topic is gone: fails the requests that wait (I1).
    pub(crate) fn end(&mut self, reason: &str, env: &mut TopicEnv<'_>) {
        for query in self.state.if_used().into_iter().flat_map(|state| std::mem::take(&mut state.pending).into_values())
        {
            query.call.respond(Err((ErrorCode::NotReady, reason.to_owned())), env.out);
        }
    }

    fn take(&mut self, awaited: Awaited) -> Option<Query> {
        self.state.if_used()?.pending.remove(&awaited)
    }

    /// Advances a query until it waits or has its response.
    fn run(
        &mut self,
        mut query: Query,
        mut step: Step,
        log: &mut TopicLog,
        subs: &mut Subscriptions,
        env: &mut TopicEnv<'_>,
    ) {
        let outcome = loop {
            step = match step {
                Step::Read { from, entries } => {
                    match log.ledger.read_sparse(env.now, from, entries, READ_BYTES, &mut log.ledger_fx) {
                        Read::Ready(entries) => Step::Entries(entries),
                        Read::AtTail => Step::Entries(Vec::new()),
                        Read::Pending(read) => Step::Wait(Awaited::Read(read)),
                        Read::Busy => Step::Failed("the log is busy".to_owned()),
                    }
                }
                Step::Search(time_ms) => {
                    let ticket = log.requests.context(SubId(0));
                    let finished = subs.search_time(time_ms, SearchPurpose::Offsets(ticket), log, env);
                    finished.map_or(Step::Wait(Awaited::Ticket(ticket)), |(outcome, _)| Step::Found(outcome))
                }
                Step::Found(Ok(None)) => BOUNDS_ONLY,
                Step::Found(Ok(Some(from))) if log.ledger.chain().contains(from) => Step::Read { from, entries: 1 },
                Step::Found(Ok(Some(from))) => match log.read_compacted(env.now, from) {
                    (_, CompactedRead::Ready(entries)) => Step::Entries(first_of(entries)),
                    (ticket, CompactedRead::Pending) => Step::Wait(Awaited::Ticket(ticket)),
                    (_, CompactedRead::End) => Step::Read { from, entries: 1 },
                },
                Step::Entries(entries) => self.apply(&mut query, &entries, log),
                Step::Wait(awaited) => {
                    self.state.pending.insert(awaited, query);
                    return;
                }
                Step::Done { start_after, found } => break Ok(Offsets { bounds: query.bounds, start_after, found }),
                Step::Failed(reason) | Step::Found(Err(reason)) => {
                    let text = format!("the offsets of topic {} cannot be read now; try again: {reason}", log.name);
                    break Err((ErrorCode::NotReady, text));
                }
            };
        };
        query.call.respond(outcome, env.out);
    }

    /// Takes the entries that the query has read.
    fn apply(&mut self, query: &mut Query, entries: &[Entry], log: &TopicLog) -> Step {
        let first = entries.first().and_then(|entry| Some((entry, StoredHead::decode(&entry.data.head).ok()?)));
        let Some((entry, head)) = first else { return Step::Failed("an entry is missing or damaged".to_owned()) };
        let offset = head.first_index();
        match &mut query.stage {
            Stage::End => {
                self.state.unstable = Some((entry.position, offset));
                query.begin(offset, log.ledger.chain().previous(entry.position), log)
            }
            Stage::Index(search) => search_index(search, entries, log),
            Stage::Time => {
                let found = TimedOffset { offset, time_ms: entry::seek_time_ms(&entry.data) };
                Step::Done { start_after: None, found: (offset < query.bounds.end).then_some(found) }
            }
        }
    }
}

impl Query {
    /// Starts the search once the end is known. `last` is the position before the offset `end`.
    fn begin(&mut self, end: u64, last: Position, log: &TopicLog) -> Step {
        self.bounds = LogBounds { start: first_offset(log).min(end), end };
        match self.call.query {
            OffsetQuery::Offset(offset) if offset == end => Step::Done { start_after: Some(last), found: None },
            OffsetQuery::Offset(offset) if (self.bounds.start..end).contains(&offset) => {
                let mut search = IndexSearch::new(offset);
                let step = search_index(&mut search, &[], log);
                self.stage = Stage::Index(search);
                step
            }
            OffsetQuery::Bounds | OffsetQuery::Offset(_) => BOUNDS_ONLY,
            OffsetQuery::Time(time_ms) => {
                self.stage = Stage::Time;
                Step::Search(time_ms)
            }
        }
    }
}

/// A lower bound of the readable offsets; `u64::MAX` if there is none. The compacted log does not record its first offset.
fn first_offset(log: &TopicLog) -> u64 {
    let chain = log.ledger.chain();
    if log.compacted.summary().is_some_and(|summary| summary.entries > 0) {
        0
    } else if chain.entries() == 0 {
        u64::MAX
    } else {
        managed::first_index(chain, log.ledger.store().record()).unwrap_or(0)
    }
}

fn search_index(search: &mut IndexSearch, entries: &[Entry], log: &TopicLog) -> Step {
    let chain = log.ledger.chain();
    let start_after = match search.step(chain, log.ledger.store().record(), entries) {
        IndexStep::Read { from, entries } => return Step::Read { from, entries },
        // Not the previous readable entry, which may precede freed ledgers whose compacted entries would be repeated.
        IndexStep::Found(position) => position.previous(),
        IndexStep::Absent => search.last_before(chain).unwrap_or(Position::EARLIEST), // I2
    };
    Step::Done { start_after: Some(start_after), found: None }
}

fn first_of(entries: Vec<LiveEntry>) -> Vec<Entry> {
    entries.into_iter().take(1).map(|LiveEntry { position, data, .. }| Entry { position, data }).collect()
}
