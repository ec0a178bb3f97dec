//! The index of one topic with its lookups and its compaction run. It exists only while it is in use.
//!
//! **Invariants**
//! - I1  a lookup is answered from an index that covers the stable position at its arrival.
//! - I2  at most [`LOOKUPS_MAX`] lookups wait, each for at most [`LOOKUP_TIMEOUT`].
//! - I3  a reset cancels nothing while a commit is in flight, so every commit's outcome is known.
//!
//! **Tests**  `tests/model.rs`, `tests/bounds.rs`.

use crate::keys::cache::Cache;
use crate::keys::compaction::Run;
use crate::keys::host::{Completion, Error, Host, Io, Requests, Task, Ticket};
use crate::keys::index::{Demand, Index};
use crate::keys::lookup::{Found, Lookup, LookupError};
use crate::keys::row::{ROW_BYTES, Seed};
use crate::keys::stored;
use base::{Mono, Position};
use managed::{AttachmentRequest, ManagedLedger, SetName};
use std::collections::VecDeque;
use std::time::Duration;

pub const LOOKUPS_MAX: usize = 1_024;
/// Shorter than the timeout of a request that is forwarded between nodes.
pub const LOOKUP_TIMEOUT: Duration = Duration::from_secs(5);
const ACTIVE_LOOKUPS_MAX: usize = 16;
/// The index follows the log for this long after a lookup.
const IDLE_TIMEOUT: Duration = Duration::from_secs(3_600);
/// An index with more memory than this checks its allowance at every [`MEMORY_CHECK`], even if nothing happens.
const UNCHECKED_BYTES: usize = 256 << 10;
const MEMORY_CHECK: Duration = Duration::from_secs(10);
/// Locations that a run sorts in memory: 6 MiB.
const SORT_ROWS: usize = 256 << 10;

/// An outcome for the topic.
#[derive(Debug)]
pub enum Event {
    Lookup {
        id: u64,
        result: Result<Found, LookupError>,
    },
    /// The run has ended, and has removed this many messages.
    Compacted(Result<u64, Error>),
    Reset(Result<(), Error>),
}

#[derive(Debug)]
struct Waiter {
    id: u64,
    target: Position,
    deadline: Mono,
    lookup: Lookup,
}

#[derive(Clone, Copy, Debug)]
enum Reset {
    Requested { horizon: Option<Position> },
    Committing(u64),
}

/// Call [`Engine::poll`] after every other call, when the log has grown, and at the deadline.
#[derive(Debug)]
pub struct Engine {
    index: Index,
    cache: Cache,
    requests: Requests,
    /// In order of arrival.
    waiters: VecDeque<Waiter>,
    serves_until: Mono,
    run: Option<Run>,
    reset: Option<Reset>,
    sort_rows: usize,
    allowance_max: usize,
}

impl Engine {
    /// `seed` is used if the log has no index yet.
    pub fn new(log: &ManagedLedger, seed: Seed) -> Self {
        Self {
            index: Index::open(log.store().attached(SetName::Keys), seed, false),
            cache: Cache::default(),
            requests: Requests::default(),
            waiters: VecDeque::new(),
            serves_until: Mono(0),
            run: None,
            reset: None,
            sort_rows: SORT_ROWS,
            allowance_max: usize::MAX,
        }
    }

    /// Limits the memtable and the sort buffer, so that tests with few keys flush, merge and spill.
    pub fn limit_rows(&mut self, rows: usize) {
        self.sort_rows = rows.max(1);
        self.allowance_max = 2 * rows.max(1) * ROW_BYTES;
    }

    /// Starts a lookup. `id` is unique among the pending ones.
    ///
    /// # Errors
    /// [`LookupError::TooMany`] (I2).
    pub fn get(&mut self, id: u64, key: &[u8], host: &dyn Host) -> Result<(), LookupError> {
        if self.waiters.len() >= LOOKUPS_MAX {
            return Err(LookupError::TooMany);
        }
        let now = host.now().mono;
        let lookup = Lookup::new(Task::Lookup(id), self.index.seed, key);
        let target = host.stable().max(host.compacted().map_or(Position::EARLIEST, |summary| summary.horizon));
        self.waiters.push_back(Waiter { id, target, deadline: now + LOOKUP_TIMEOUT, lookup });
        self.serves_until = now + IDLE_TIMEOUT;
        Ok(())
    }

    /// The ids of the pending lookups.
    pub fn lookups(&self) -> impl Iterator<Item = u64> {
        self.waiters.iter().map(|waiter| waiter.id)
    }

    /// Starts a compaction run, unless one is active.
    pub fn compact(&mut self) {
        self.run.get_or_insert(Run::Queued);
    }

    pub fn is_compacting(&self) -> bool {
        self.run.is_some()
    }

    /// Cancels the run and deletes the index and the compacted log. With a horizon, an empty compacted log takes its place.
    pub fn reset(&mut self, horizon: Option<Position>) {
        self.reset.get_or_insert(Reset::Requested { horizon });
    }

    pub fn is_resetting(&self) -> bool {
        self.reset.is_some()
    }

    /// Whether the engine can be dropped. Rows that it has not flushed are read from the log again when they are needed.
    pub fn is_idle(&self, now: Mono) -> bool {
        now >= self.serves_until && self.run.is_none() && self.reset.is_none() && self.requests.is_idle()
    }

    pub fn owns(&self, ticket: Ticket) -> bool {
        self.requests.owns(ticket)
    }

    pub fn complete(&mut self, ticket: Ticket, completion: Completion) {
        self.requests.complete(ticket, completion);
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        self.requests.deadline
    }

    pub fn poll(&mut self, host: &mut dyn Host) -> Vec<Event> {
        let mut requests = std::mem::take(&mut self.requests);
        let mut events = Vec::new();
        requests.deadline = None;
        let io = &mut Io { host, requests: &mut requests };
        let allowance = io.host.memory_allowance(self.memory_bytes()).min(self.allowance_max);
        self.poll_reset(io, &mut events);
        if !matches!(self.reset, Some(Reset::Committing(_))) {
            self.apply_key_rule(io);
            self.poll_index(allowance / 2, io, &mut events);
            if self.has_other_key_rule(io) && !io.requests.is_committing() && matches!(self.run, Some(Run::Queued)) {
                io.wake_at(io.now()); // The commit that delayed the change has just ended.
            }
            self.poll_lookups(io, &mut events);
            self.poll_reset(io, &mut events);
        }
        self.expire_lookups(io, &mut events);
        self.cache.evict_to(allowance / 2);
        if self.memory_bytes() > UNCHECKED_BYTES {
            io.wake_at(io.now() + MEMORY_CHECK);
        }
        io.discard_orphans();
        self.requests = requests;
        events
    }

    /// The size of the memtable and the cache.
    pub fn memory_bytes(&self) -> usize {
        self.index.memtable_bytes() + self.cache.bytes()
    }

    fn has_other_key_rule(&self, io: &Io<'_>) -> bool {
        self.index.coverage.has_byte_keys != io.host.key_rules().has_byte_keys
    }

    /// Reopens the index if the topic identifies keys by another rule, as soon as no run or commit is in progress.
    fn apply_key_rule(&mut self, io: &mut Io<'_>) {
        if self.has_other_key_rule(io) && matches!(self.run, None | Some(Run::Queued)) && !io.requests.is_committing() {
            [Task::Scan, Task::Merge].into_iter().for_each(|task| io.end(task));
            self.waiters.iter_mut().for_each(|waiter| waiter.lookup.restart(io));
            self.reopen_index(io);
        }
    }

    fn reopen_index(&mut self, io: &Io<'_>) {
        let set = io.host.log().store().attached(SetName::Keys);
        self.index = Index::open(set, self.index.seed, io.host.key_rules().has_byte_keys);
    }

    fn poll_index(&mut self, memtable_bytes: usize, io: &mut Io<'_>, events: &mut Vec<Event>) {
        let position = self.waiters.back().map_or(Position::EARLIEST, |waiter| waiter.target);
        let follows_tail = !io.is_due(self.serves_until);
        let is_outdated = self.has_other_key_rule(io);
        if let Some(run) = self.run.as_mut().filter(|run| !(is_outdated && matches!(run, Run::Queued))) {
            run.prepare(&mut self.index, self.sort_rows, io);
        }
        self.index.poll(Demand { position, follows_tail, memtable_bytes }, io);
        if let Some(result) = self.run.as_mut().and_then(|run| run.poll(&mut self.index, io).transpose()) {
            io.end(Task::Compaction);
            self.run = None;
            events.push(Event::Compacted(result));
        }
    }

    fn poll_lookups(&mut self, io: &mut Io<'_>, events: &mut Vec<Event>) {
        let mut next = 0;
        while next < ACTIVE_LOOKUPS_MAX
            && let Some(Waiter { id, target, lookup, .. }) = self.waiters.get_mut(next)
            && self.index.covers(*target)
        // I1
        {
            if let Some(result) = lookup.poll(&self.index, &mut self.cache, io).transpose() {
                io.end(lookup.task);
                events.push(Event::Lookup { id: *id, result });
                self.waiters.remove(next);
            } else {
                next += 1;
            }
        }
    }

    /// I2
    fn expire_lookups(&mut self, io: &mut Io<'_>, events: &mut Vec<Event>) {
        while let Some(Waiter { id, target, lookup, .. }) = self.waiters.pop_front_if(|one| io.is_due(one.deadline)) {
            io.end(lookup.task);
            let error = match self.index.error.clone() {
                Some(error) => error.into(),
                None if self.index.covers(target) => Error::Read("the storage is slow".to_owned()).into(),
                None => LookupError::Behind,
            };
            events.push(Event::Lookup { id, result: Err(error) });
            io.wake_at(io.now()); // The next lookup can start.
        }
    }

    fn poll_reset(&mut self, io: &mut Io<'_>, events: &mut Vec<Event>) {
        match self.reset {
            // I3
            Some(Reset::Requested { horizon }) if !io.requests.is_committing() => {
                [Task::Scan, Task::Merge, Task::Compaction].into_iter().for_each(|task| io.end(task));
                self.run = None;
                let compacted = horizon.and_then(|horizon| {
                    let mut writer = crate::compacted::Writer::new();
                    writer.finish(horizon, &mut |request| io.submit(Task::Reset, request));
                    writer.commit()
                });
                let sets = vec![compacted.unwrap_or_else(crate::compacted::removal), stored::removal()];
                self.reset = Some(Reset::Committing(io.submit(Task::Reset, AttachmentRequest::Commit { sets })));
            }
            Some(Reset::Committing(ctx)) => {
                let Some(response) = io.take_response(ctx) else { return };
                io.host.adopt_compacted();
                self.reopen_index(io);
                self.cache = Cache::default();
                self.reset = None;
                events.push(Event::Reset(response.map(drop).map_err(Error::from)));
            }
            Some(Reset::Requested { .. }) | None => (),
        }
    }
}
