//! What the engine needs from its topic, and the bookkeeping of its requests.
//!
//! A completion waits in [`Requests`] until the state machine that started it is polled and takes it by its ticket.
//!
//! **Invariants**
//! - I1  when a task ends, every ledger that it has created and not committed is discarded, also one that is created later.
//!
//! **Tests**  `tests/model.rs`.

use crate::compacted::{CompactedRead, LiveEntry, Response, Summary};
use crate::keys::plan::RunPlan;
use crate::keys::resolve::KeyRules;
use base::{LedgerId, Mono, Now, Position, RegionId, earliest};
use bytes::Bytes;
use managed::{AttachmentError, AttachmentRequest, AttachmentResponse, ManagedLedger, Read, ReadId, SetName};
use std::any::Any;
use std::collections::BTreeMap;
use std::time::Duration;

const BUSY_RETRY: Duration = Duration::from_millis(50);
const SCAN_ENTRIES: u32 = 4_096;
pub(crate) const SCAN_BYTES: u64 = 1 << 20;

pub type Output = Box<dyn Any + Send>;
pub type Work = Box<dyn FnOnce() -> Output + Send>;

/// The topic that owns an engine. Every `u64` that it returns is a unique context, which names the completion.
pub trait Host {
    fn now(&self) -> Now;
    fn region(&self) -> RegionId;
    /// Whether other regions may publish to the topic.
    fn is_replicated(&self) -> bool;
    fn key_rules(&self) -> KeyRules;
    fn log(&self) -> &ManagedLedger;
    /// The last durable position that no open transaction holds back.
    fn stable(&self) -> Position;
    fn is_aborted(&self, position: Position) -> bool;
    fn compacted(&self) -> Option<Summary>;
    /// Switches to the compacted log that was just committed.
    fn adopt_compacted(&mut self);
    fn roll_over(&mut self);
    fn submit(&mut self, request: AttachmentRequest) -> u64;
    fn read_log(&mut self, from: Position, entries_max: u32, bytes_max: u64) -> Read;
    /// Reads one entry, without reading ahead.
    fn get_log(&mut self, position: Position) -> Read;
    fn scan_compacted(&mut self, from: Position) -> (u64, CompactedRead);
    fn get_compacted(&mut self, position: Position) -> (u64, CompactedRead);
    /// Runs work in the pool.
    fn spawn(&mut self, work: Work) -> u64;
    /// Counts background work against the node's rate, and returns when the next may start.
    fn charge(&mut self, bytes: u64) -> Mono;
    /// Reports the bytes of the memtable and cache, and returns how many they may take.
    fn memory_allowance(&mut self, used: usize) -> usize;
    /// Requests one of the node's slots for compaction runs, and returns what the run does. An error says when to try again.
    fn admit_run(&mut self) -> Result<RunPlan, Mono>;
}

/// Identifies a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Ticket {
    Context(u64),
    Read(ReadId),
    /// Completed at once.
    Immediate(u64),
}

/// The result of a request.
#[derive(Debug)]
pub enum Completion {
    Attachment(Response),
    Entries(Result<Vec<LiveEntry>, String>),
    Job(Output),
}

/// Why a task has failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    #[error(transparent)]
    Storage(#[from] AttachmentError),
    #[error("{0}")]
    Read(String),
    #[error(transparent)]
    Corrupt(#[from] crate::runs::CorruptRun),
}

/// The owner of requests and uncommitted ledgers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Task {
    Scan,
    Merge,
    Compaction,
    Reset,
    Lookup(u64),
}

#[derive(Debug, Default)]
pub(crate) struct Requests {
    /// `None` if the task has ended.
    pending: BTreeMap<Ticket, Option<Task>>,
    completed: BTreeMap<Ticket, (Task, Completion)>,
    commits: Vec<Ticket>,
    created: Vec<(Option<Task>, LedgerId)>,
    immediate: u64,
    /// The node's rate limit pauses background work until then.
    resume_at: Mono,
    pub deadline: Option<Mono>,
}

impl Requests {
    pub(crate) fn owns(&self, ticket: Ticket) -> bool {
        self.pending.contains_key(&ticket)
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.pending.is_empty() && self.created.is_empty()
    }

    /// Whether a task has yet to take the outcome of a commit.
    pub(crate) fn is_committing(&self) -> bool {
        !self.commits.is_empty()
    }

    pub(crate) fn complete(&mut self, ticket: Ticket, completion: Completion) {
        let Some(task) = self.pending.remove(&ticket) else { return };
        if let Completion::Attachment(Ok(AttachmentResponse::Created { ledger })) = completion {
            self.created.push((task, ledger));
        }
        if let Some(task) = task {
            self.completed.insert(ticket, (task, completion));
        }
    }
}

/// The host and the requests, during one poll.
pub(crate) struct Io<'a> {
    pub host: &'a mut dyn Host,
    pub requests: &'a mut Requests,
}

impl Io<'_> {
    pub(crate) fn now(&self) -> Mono {
        self.host.now().mono
    }

    pub(crate) fn wake_at(&mut self, at: Mono) {
        self.requests.deadline = earliest(self.requests.deadline, Some(at));
    }

    /// Whether `at` has come. If not, the engine is polled then.
    pub(crate) fn is_due(&mut self, at: Mono) -> bool {
        if at > self.now() {
            self.wake_at(at);
        }
        at <= self.now()
    }

    pub(crate) fn charge(&mut self, bytes: usize) {
        self.requests.resume_at = self.host.charge(bytes as u64);
    }

    pub(crate) fn is_throttled(&mut self) -> bool {
        !self.is_due(self.requests.resume_at)
    }

    pub(crate) fn horizon(&self) -> Option<Position> {
        self.host.compacted().map(|summary| summary.horizon)
    }

    pub(crate) fn is_compacted(&self, position: Position) -> bool {
        self.horizon().is_some_and(|horizon| position <= horizon)
    }

    /// Retention has removed the entries before this position from the compacted log.
    pub(crate) fn compacted_start(&self) -> Position {
        self.host.compacted().and_then(|summary| summary.kafka).map_or(Position::EARLIEST, |kafka| kafka.start)
    }

    /// False if the entry was certainly trimmed, or has expired. Also if a later ledger was freed, which may have had a newer value.
    pub(crate) fn may_be_stored(&self, position: Position) -> bool {
        let chain = self.host.log().chain();
        position >= self.compacted_start()
            && (self.is_compacted(position) || (chain.contains(position) && position > chain.dropped_up_to()))
    }

    pub(crate) fn end(&mut self, task: Task) {
        let requests = &mut *self.requests;
        let owners = requests.pending.values_mut().chain(requests.created.iter_mut().map(|(owner, _)| owner));
        owners.filter(|owner| **owner == Some(task)).for_each(|owner| *owner = None);
        requests.completed.retain(|_, (owner, _)| *owner != task);
    }

    /// I1
    pub(crate) fn discard_orphans(&mut self) {
        for (_, ledger) in self.requests.created.extract_if(.., |(owner, _)| owner.is_none()) {
            let store = self.host.log().store();
            let sets = [SetName::Keys, SetName::Compacted].into_iter().filter_map(|name| store.attached(name));
            if !sets.flat_map(|set| &set.ledgers).any(|committed| committed.id == ledger) {
                self.host.submit(AttachmentRequest::Discard { ledger });
            }
        }
    }

    fn expect(&mut self, task: Task, ticket: Ticket) -> Ticket {
        self.requests.pending.insert(ticket, Some(task));
        ticket
    }

    fn take(&mut self, ticket: Ticket) -> Option<Completion> {
        let (_, completion) = self.requests.completed.remove(&ticket)?;
        self.requests.commits.retain(|commit| *commit != ticket);
        Some(completion)
    }

    /// Returns the context, from which [`Ticket::Context`] is made.
    pub(crate) fn submit(&mut self, task: Task, request: AttachmentRequest) -> u64 {
        let is_commit = matches!(request, AttachmentRequest::Commit { .. });
        let ctx = self.host.submit(request);
        let ticket = self.expect(task, Ticket::Context(ctx));
        self.requests.commits.extend(is_commit.then_some(ticket));
        ctx
    }

    pub(crate) fn take_response(&mut self, ctx: u64) -> Option<Response> {
        match self.take(Ticket::Context(ctx))? {
            Completion::Attachment(response) => Some(response),
            other => unreachable!("an attachment request completed with {other:?}"),
        }
    }

    /// Reads at least the first of these blocks.
    pub(crate) fn read_blocks(&mut self, task: Task, ledger: LedgerId, first: u32, count: u32, bytes_max: u32) -> u64 {
        self.submit(task, AttachmentRequest::Read { ledger, first: first.into(), entries_max: count, bytes_max })
    }

    pub(crate) fn take_blocks(&mut self, ctx: u64) -> Result<Option<Vec<Bytes>>, Error> {
        match self.take_response(ctx).transpose()? {
            None => Ok(None),
            Some(AttachmentResponse::Read { entries, .. }) => {
                Ok(Some(entries.into_iter().map(|one| one.body).collect()))
            }
            Some(other) => unreachable!("a read completed with {other:?}"),
        }
    }

    pub(crate) fn spawn<T: Any + Send>(&mut self, task: Task, work: impl FnOnce() -> T + Send + 'static) -> Ticket {
        let ctx = self.host.spawn(Box::new(move || Box::new(work())));
        self.expect(task, Ticket::Context(ctx))
    }

    pub(crate) fn take_output<T: Any>(&mut self, ticket: Ticket) -> Option<T> {
        match self.take(ticket)? {
            Completion::Job(output) => Some(*output.downcast().expect("a job returns the type that its task expects")),
            other => unreachable!("a job completed with {other:?}"),
        }
    }

    /// Reads entries at or after `from`: from the compacted log up to its horizon, else from the topic's log. `None` if that is
    /// busy; the engine is then polled again soon.
    pub(crate) fn scan(&mut self, task: Task, from: Position) -> Option<Ticket> {
        if self.is_compacted(from) {
            let read = self.host.scan_compacted(from);
            return Some(self.track_compacted(task, read));
        }
        let read = self.host.read_log(from, SCAN_ENTRIES, SCAN_BYTES);
        self.track_read(task, read)
    }

    /// Like [`Self::scan`] for one entry. If that is missing, the result is empty or a later entry.
    pub(crate) fn get(&mut self, task: Task, position: Position) -> Option<Ticket> {
        if self.is_compacted(position) {
            let read = self.host.get_compacted(position);
            return Some(self.track_compacted(task, read));
        }
        let read = self.host.get_log(position);
        self.track_read(task, read)
    }

    pub(crate) fn take_entries(&mut self, ticket: Ticket) -> Result<Option<Vec<LiveEntry>>, Error> {
        match self.take(ticket) {
            None => Ok(None),
            Some(Completion::Entries(result)) => result.map(Some).map_err(Error::Read),
            Some(other) => unreachable!("a read completed with {other:?}"),
        }
    }

    fn track_compacted(&mut self, task: Task, (ctx, read): (u64, CompactedRead)) -> Ticket {
        match read {
            CompactedRead::Ready(entries) => self.ready(task, entries),
            CompactedRead::Pending => self.expect(task, Ticket::Context(ctx)),
            CompactedRead::End => self.ready(task, Vec::new()),
        }
    }

    fn track_read(&mut self, task: Task, read: Read) -> Option<Ticket> {
        match read {
            Read::Ready(entries) => Some(self.ready(task, whole_entries(entries))),
            Read::Pending(read) => Some(self.expect(task, Ticket::Read(read))),
            Read::AtTail => Some(self.ready(task, Vec::new())),
            Read::Busy => {
                self.wake_at(self.now() + BUSY_RETRY);
                None
            }
        }
    }

    fn ready(&mut self, task: Task, entries: Vec<LiveEntry>) -> Ticket {
        self.requests.immediate += 1;
        let ticket = Ticket::Immediate(self.requests.immediate);
        self.requests.completed.insert(ticket, (task, Completion::Entries(Ok(entries))));
        ticket
    }
}

/// Entries of the topic's log, in which every message is live.
pub fn whole_entries(entries: Vec<managed::Entry>) -> Vec<LiveEntry> {
    entries.into_iter().map(|entry| LiveEntry { position: entry.position, data: entry.data, live: None }).collect()
}
