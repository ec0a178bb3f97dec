//! Requests that complete later: reads, cursor operations, attachments and jobs. Each names its [`Requester`], which gets the result.

use super::TopicLog;
use crate::TopicEnv;
use crate::call::reply::respond_move;
use api::io::BrokerEffect;
use api::job::{Job, JobDone};
use base::lazy_box::LazyBox;
use base::{Entry, Now, Position};
use context::outbox::Outbox;
use managed::{AttachmentError, AttachmentRequest, AttachmentResponse, Checkpoint, CursorError, CursorId};
use managed::{Read, ReadError, ReadId, RecordChange};
use std::collections::BTreeMap;
use storage_index::compacted::{self, LiveEntry};
use subscription::MoveReply;
use subscription::env::{StorageRequests, SubId};

pub(crate) type ReadResult = Result<Vec<Entry>, ReadError>;
type Properties = BTreeMap<String, String>;

/// The component that waits for the result of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Requester {
    /// The log's own parts (transaction participant, compacted log), and operations whose result is not needed.
    Log,
    /// A client or an operator that gets a response once a cursor operation is durable.
    Reply(MoveReply),
    Subscription(SubId),
    Account,
    Admin,
    Backfill,
    Backlog,
    CommitLog,
    Compaction,
    Delayed,
    GroupCoordinator,
    GroupHold,
    GroupPage,
    LastMessage,
    LateCopies,
    LegacyGroups,
    Link,
    Locator,
    Offsets,
    Progress,
    Redo,
    Rejoin,
    Replay,
    Stats,
    TimeSearch,
    TxnCoordinator,
    TxnPage,
    Undecided,
}

/// Identifies a pending request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Ticket {
    Read(ReadId),
    Context(u64),
}

/// The result of a request.
#[derive(Debug)]
pub(crate) enum Completion {
    Read { read: ReadId, result: ReadResult },
    Cursor { ctx: u64, result: Result<(), CursorError> },
    Attachment { ctx: u64, result: Result<AttachmentResponse, AttachmentError> },
    Compacted { ticket: u64, result: Result<Vec<LiveEntry>, compacted::ReadError> },
    Job(JobDone),
}

impl Completion {
    pub(crate) fn ticket(&self) -> Ticket {
        match self {
            Self::Read { read, .. } => Ticket::Read(*read),
            Self::Cursor { ctx, .. } | Self::Attachment { ctx, .. } => Ticket::Context(*ctx),
            Self::Compacted { ticket, .. } => Ticket::Context(*ticket),
            Self::Job(job) => Ticket::Context(job.ctx),
        }
    }
}

impl TopicLog {
    /// Routes the result of a pending request to `by`.
    pub(crate) fn expect(&mut self, ticket: Ticket, by: Requester) {
        if by != Requester::Log {
            self.requesters.or_default().insert(ticket, by);
        }
    }

    /// Whether no component waits for a result, and the topic's record is stored.
    pub(crate) fn is_idle(&self) -> bool {
        self.requesters.is_empty() && self.is_record_stored() && !self.is_saving_state()
    }

    /// Forgets a completed request, and returns its requester.
    pub(crate) fn take_requester(&mut self, ticket: Ticket) -> Requester {
        let subscription = match ticket {
            Ticket::Read(read) => self.requests.take_read(read),
            Ticket::Context(ctx) => Some(StorageRequests::owner(ctx)).filter(|id| *id != SubId::TOPIC),
        };
        if let Some(id) = subscription {
            return Requester::Subscription(id);
        }
        let requester = self.requesters.if_used().and_then(|all| all.remove(&ticket));
        if self.requesters.is_empty() {
            self.requesters = LazyBox::default();
        }
        requester.unwrap_or(Requester::Log)
    }

    /// Fails every pending [`Requester::Reply`] because the topic has ended.
    pub(crate) fn fail_replies(&mut self, reason: &str, out: &mut Outbox) {
        let Some(all) = self.requesters.if_used() else { return };
        for (_, requester) in all.extract_if(.., |_, requester| matches!(requester, Requester::Reply(_))) {
            if let Requester::Reply(reply) = requester {
                respond_move(reply, Err(reason.to_owned()), out);
            }
        }
    }

    /// The context of a new request that is certain to complete.
    pub(super) fn new_context(&mut self, by: Requester) -> u64 {
        if let Requester::Subscription(id) = by {
            return self.requests.context(id);
        }
        let ctx = self.requests.context(SubId::TOPIC);
        self.expect(Ticket::Context(ctx), by);
        ctx
    }

    fn track_read(&mut self, read: Read, by: Requester) -> Read {
        if let Read::Pending(id) = read {
            self.expect(Ticket::Read(id), by);
        }
        read
    }

    pub(crate) fn read(&mut self, by: Requester, now: Now, from: Position, entries: u32, bytes: u64) -> Read {
        let read = self.ledger.read(now, from, entries, bytes, &mut self.ledger_fx);
        self.track_read(read, by)
    }

    /// Reads without read-ahead.
    pub(crate) fn read_sparse(&mut self, by: Requester, now: Now, from: Position, entries: u32, bytes: u64) -> Read {
        let read = self.ledger.read_sparse(now, from, entries, bytes, &mut self.ledger_fx);
        self.track_read(read, by)
    }

    /// See [`managed::ManagedLedger::read_at_time`].
    pub(crate) fn read_at_time(&mut self, by: Requester, now: Now, from: Position, time_ms: u64) -> Option<Read> {
        let read = self.ledger.read_at_time(now, from, time_ms, &mut self.ledger_fx)?;
        Some(self.track_read(read, by))
    }

    /// Returns the cursor, and the context with which it is reported as durable.
    pub fn create_cursor(
        &mut self,
        by: Requester,
        now: Now,
        name: &str,
        mark_delete: Position,
        properties: Properties,
    ) -> (CursorId, u64) {
        let ctx = self.new_context(by);
        (self.ledger.create_cursor(now, name, mark_delete, properties, ctx, &mut self.ledger_fx), ctx)
    }

    pub(crate) fn create_volatile_cursor(&mut self, name: &str, after: Position, properties: Properties) -> CursorId {
        self.ledger.create_volatile_cursor(name, after, properties)
    }

    pub(crate) fn delete_cursor(&mut self, by: Requester, now: Now, id: CursorId) {
        let ctx = self.new_context(by);
        let name = self.txns.as_used().and_then(|_| Some(self.ledger.cursor(id)?.name().to_owned()));
        self.ledger.delete_cursor(now, id, ctx, &mut self.ledger_fx);
        if let Some(name) = name.filter(|_| self.ledger.cursor(id).is_none()) {
            self.participant().forget_cursor(id, &name);
        }
    }

    /// Like [`Self::delete_cursor`], if the result is not needed.
    pub(crate) fn delete_own_cursor(&mut self, now: Now, id: CursorId) {
        self.delete_cursor(Requester::Log, now, id);
    }

    pub(crate) fn set_cursor_properties(&mut self, by: Requester, now: Now, id: CursorId, all: Properties) -> u64 {
        let ctx = self.new_context(by);
        self.ledger.set_cursor_properties(now, id, all, ctx, &mut self.ledger_fx);
        ctx
    }

    /// Acknowledges cumulatively on an internal cursor, whose entries count as no traffic.
    pub(crate) fn ack_up_to(&mut self, now: Now, id: CursorId, last: Position) {
        let ctx = self.new_context(Requester::Log);
        self.ledger.ack_up_to(now, id, last, None, ctx, &mut self.ledger_fx);
    }

    /// Changes owner records of the cursor ledger. No completion follows an error.
    pub(crate) fn write_owner_records(
        &mut self,
        by: Requester,
        now: Now,
        changes: Vec<RecordChange>,
    ) -> Result<Ticket, CursorError> {
        let ctx = self.requests.context(SubId::TOPIC);
        self.ledger.write_owner_records(now, changes, ctx, &mut self.ledger_fx)?;
        self.expect(Ticket::Context(ctx), by);
        Ok(Ticket::Context(ctx))
    }

    pub(crate) fn checkpoint(&mut self, now: Now, checkpoint: Checkpoint) -> u64 {
        let ctx = self.new_context(Requester::Log);
        self.ledger.checkpoint(now, checkpoint, ctx, &mut self.ledger_fx);
        ctx
    }

    pub(crate) fn request_attachment(&mut self, by: Requester, now: Now, request: AttachmentRequest) -> u64 {
        let ctx = self.new_context(by);
        self.ledger.attachment(now, ctx, request, &mut self.ledger_fx);
        ctx
    }

    /// Runs `work` on the thread pool.
    pub(crate) fn spawn<T: Send + 'static>(
        &mut self,
        by: Requester,
        work: impl FnOnce() -> T + Send + 'static,
        env: &mut TopicEnv<'_>,
    ) -> u64 {
        let ctx = self.new_context(by);
        env.out.effect(BrokerEffect::Job(Job::new(self.slot, ctx, work).charged_to(self.name().namespace().clone())));
        ctx
    }
}
