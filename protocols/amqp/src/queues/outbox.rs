//! Writes that are not yet durable, and what happens when all writes of one job are.

use crate::queues::api::{Caller, QueueId, Reply};
use crate::queues::error::{Error, Result};
use crate::queues::limits::{PENDING_BYTES_MAX, WRITING_BYTES_MAX};
use crate::queues::window::Entry;
use base::{FixedMap, FixedSet, Mono};
use service::{ClientId, ConsumerId, Ticket};
use std::collections::VecDeque;
use std::sync::Arc;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct JobId(u64);

/// What a purge waits for.
#[derive(Clone, Copy)]
pub(crate) enum PurgeStep {
    FindEnds,
    /// The acknowledgements for the window, which the operator's response follows.
    Respond {
        ticket: Ticket,
        messages: u64,
    },
    /// All acknowledgements of the operator's purge at this time.
    Finish(u64),
}

pub(crate) enum Purpose {
    /// A client's message, and where its confirm goes.
    Publish(ClientId, Option<Caller>),
    /// A client's message that a full queue has refused and dead-lettered.
    Overflow(ClientId),
    /// A dead letter or delayed message, which is then acknowledged in this queue.
    Forward(QueueId, Box<Entry>),
    Reply(Caller, Box<Reply>),
    Purge(QueueId, PurgeStep),
    /// A queue that has just subscribed asks where its backlog ends.
    FindInherited(ConsumerId),
}

impl Purpose {
    pub(crate) fn client(&self) -> Option<ClientId> {
        match self {
            Self::Publish(client, _) | Self::Overflow(client) => Some(*client),
            Self::Forward(..) | Self::Reply(..) | Self::Purge(..) | Self::FindInherited(_) => None,
        }
    }
}

pub(crate) struct Job {
    pub purpose: Purpose,
    pub bytes: usize,
    pub writes_left: usize,
    has_written: bool,
    /// The first failure. A full queue, which publishers may ignore, hides no other.
    pub error: Option<Error>,
}

/// A message for one queue, before it is written.
pub(crate) struct Outgoing {
    pub job: JobId,
    /// From `Barrier::on_publish`.
    pub number: u64,
    pub message: Arc<service::Message>,
}

/// The same while it is written.
pub(crate) struct QueueWrite {
    pub queue: QueueId,
    pub number: u64,
    pub size: usize,
    /// `None` for a delayed message, which does not count until it is due.
    pub body_bytes: Option<u64>,
    /// Kept if a failure is retried.
    pub message: Option<Arc<service::Message>>,
}

pub(crate) struct Retry {
    pub at: Mono,
    pub job: JobId,
    pub queue: QueueId,
    pub message: Arc<service::Message>,
}

#[derive(Default)]
pub(crate) struct Outbox {
    jobs: FixedMap<JobId, Job>,
    last_job: u64,
    writes: FixedMap<Ticket, (JobId, Option<QueueWrite>)>,
    pub retries: VecDeque<Retry>,
    /// Of all jobs.
    pub bytes: usize,
    writing_bytes: usize,
    /// The queues that wait for `writing_bytes` to fall.
    blocked: VecDeque<QueueId>,
    blocked_set: FixedSet<QueueId>,
}

impl Outbox {
    pub(crate) fn is_congested(&self) -> bool {
        self.bytes >= PENDING_BYTES_MAX / 2
    }

    pub(crate) fn start(&mut self, purpose: Purpose, bytes: usize, writes: usize) -> JobId {
        self.last_job += 1;
        self.bytes += bytes;
        self.jobs
            .insert(JobId(self.last_job), Job { purpose, bytes, writes_left: writes, has_written: false, error: None });
        JobId(self.last_job)
    }

    /// Replies when all of one or more operations are done.
    pub(crate) fn reply_after(&mut self, tickets: &[Ticket], caller: Caller, reply: Reply) {
        let job = self.start(Purpose::Reply(caller, Box::new(reply)), 0, tickets.len());
        tickets.iter().for_each(|ticket| self.track(*ticket, job, None));
    }

    pub(crate) fn purpose(&self, job: JobId) -> Option<&Purpose> {
        self.jobs.get(&job).map(|job| &job.purpose)
    }

    /// Records a write. Returns whether it is the first of a client's publish, which is the only one that usage counts.
    pub(crate) fn begin_write(&mut self, job: JobId) -> bool {
        let Some(job) = self.jobs.get_mut(&job) else { return false };
        let is_first = !std::mem::replace(&mut job.has_written, true);
        is_first && matches!(job.purpose, Purpose::Publish(..))
    }

    pub(crate) fn forwarded_from(&self, queue: QueueId) -> impl Iterator<Item = &Entry> {
        self.jobs.values().filter_map(move |job| match &job.purpose {
            Purpose::Forward(source, entry) if *source == queue => Some(&**entry),
            _ => None,
        })
    }

    /// Returns the job after its last write.
    pub(crate) fn finish_write(&mut self, id: JobId, result: Result<()>) -> Option<Job> {
        let job = self.jobs.get_mut(&id)?;
        job.error = job.error.take().into_iter().chain(result.err()).min_by_key(Error::is_queue_full);
        job.writes_left -= 1;
        if job.writes_left > 0 {
            return None;
        }
        self.bytes -= job.bytes;
        self.jobs.remove(&id)
    }

    pub(crate) fn track(&mut self, ticket: Ticket, job: JobId, write: Option<QueueWrite>) {
        self.writing_bytes += write.as_ref().map_or(0, |write| write.size);
        self.writes.insert(ticket, (job, write));
    }

    pub(crate) fn untrack(&mut self, ticket: Ticket) -> Option<(JobId, Option<QueueWrite>)> {
        let (job, write) = self.writes.remove(&ticket)?;
        self.writing_bytes -= write.as_ref().map_or(0, |write| write.size);
        Some((job, write))
    }

    /// If there is no room for a write, `pop_unblocked` returns the queue when there is.
    pub(crate) fn admit(&mut self, queue: QueueId) -> bool {
        if !self.has_room() && !self.blocked_set.contains(&queue) {
            self.blocked_set.insert(queue);
            self.blocked.push_back(queue);
        }
        self.has_room()
    }

    pub(crate) fn pop_unblocked(&mut self) -> Option<QueueId> {
        if !self.has_room() {
            return None;
        }
        let queue = self.blocked.pop_front()?;
        self.blocked_set.take(&queue)
    }

    fn has_room(&self) -> bool {
        self.writing_bytes < WRITING_BYTES_MAX
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        if self.has_room() && !self.blocked.is_empty() {
            Some(Mono(0))
        } else {
            self.retries.front().map(|retry| retry.at)
        }
    }
}
