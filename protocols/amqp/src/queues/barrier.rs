//! The requests that wait for a queue to catch up.
//!
//! They pass in rounds: the earlier publishes become durable, the queue syncs with its topic, and the requests are answered.

use crate::queues::api::{Caller, ConsumeSpec, ConsumerHandle};
use crate::queues::limits::PUBLISH_WAIT;
use crate::queues::outbox::JobId;
use base::Mono;
use service::{Blocker, Ticket};
use std::collections::VecDeque;

pub(crate) enum Operation {
    Declare(Caller),
    Delete {
        caller: Caller,
        if_unused: bool,
        if_empty: bool,
    },
    Purge(Caller),
    /// With the ticket of the deferred response.
    AdminPurge(Ticket),
    Consume(Caller, ConsumeSpec),
    Get {
        caller: Caller,
        is_auto_ack: bool,
    },
    Drain(ConsumerHandle),
}

/// What requests need of the backlog. Each needs at least as much as the one before.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Interest {
    #[default]
    None,
    Get,
    Length,
    Consume,
}

impl Operation {
    fn interest(&self) -> Interest {
        match self {
            Self::Get { .. } | Self::Drain(_) => Interest::Get,
            Self::Declare(_) | Self::Delete { .. } | Self::Purge(_) | Self::AdminPurge(_) => Interest::Length,
            Self::Consume(..) => Interest::Consume,
        }
    }

    pub(crate) fn caller(&self) -> Option<Caller> {
        match *self {
            Self::Declare(caller)
            | Self::Delete { caller, .. }
            | Self::Purge(caller)
            | Self::Consume(caller, _)
            | Self::Get { caller, .. } => Some(caller),
            Self::AdminPurge(_) | Self::Drain(_) => None,
        }
    }
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Stage {
    #[default]
    Idle,
    /// `left` of the publishes up to this number are not yet durable.
    Publishing {
        through: u64,
        left: usize,
    },
    /// A purge asks where the log ends.
    FindingEnds(JobId),
    /// A purge empties the window. The sync follows.
    Purging,
    Syncing(Ticket),
    /// The queue delivers, expires and drops what it can, for at most this many steps.
    Settling(usize),
}

#[derive(Default)]
pub(crate) struct Barrier {
    pub stage: Stage,
    pub round: VecDeque<Operation>,
    pub next_round: VecDeque<Operation>,
    /// These join the round at the queue's `count_at`.
    pub deferred: Vec<Operation>,
    /// When the round stops waiting for publishes, if they are all other clients'.
    pub publish_deadline: Option<Mono>,
    /// A round is due even without requests, to count the messages of other producers.
    pub needs_count: bool,
    /// The queue did not read throughout the sync, so the window may lack messages.
    pub was_paused: bool,
    /// It paused before it had its full read-ahead.
    pub was_paced: bool,
    /// The round has synced a second time for that reason.
    pub has_synced_again: bool,
    /// The highest of the round's requests.
    interest: Interest,
    /// The window's sequence when the sync began, if the queue was reading.
    pub reading_from: Option<u64>,
    /// The syncs in a row that have brought none of the unread entries, as behind an open transaction or at a quota.
    pub stalled_syncs: u32,
    /// When the queue pauses to end the sync, which would last for a whole backlog if consumers kept the window short.
    pub sync_deadline: Mono,
    /// Messages are discarded as they arrive.
    pub is_purging: bool,
    pub purged: u64,
    /// The entries that the sync has not brought.
    pub unread: u64,
    pub blocker: Option<Blocker>,
    /// Since the sync began, the window has dropped a message that could not be read again, and which may still exist.
    pub is_stale: bool,
    last_publish: u64,
    /// The last publish that a sync has covered.
    pub synced_through: u64,
    pub unfinished_publishes: usize,
}

impl Barrier {
    /// Returns the number for `on_published`.
    pub(crate) fn on_publish(&mut self) -> u64 {
        self.unfinished_publishes += 1;
        self.last_publish += 1;
        self.last_publish
    }

    pub(crate) fn on_published(&mut self, number: u64) {
        self.unfinished_publishes -= 1;
        if let Stage::Publishing { through, left } = &mut self.stage {
            *left -= usize::from(number <= *through);
        }
    }

    pub(crate) fn start_round_if_due(&mut self, now: Mono, is_publishing: impl Fn(Caller) -> bool) {
        if self.stage == Stage::Idle && (std::mem::take(&mut self.needs_count) || !self.next_round.is_empty()) {
            self.round = std::mem::take(&mut self.next_round);
            self.interest = self.round.iter().map(Operation::interest).max().unwrap_or_default();
            self.has_synced_again = false;
            let has_publisher = self.round.iter().filter_map(Operation::caller).any(is_publishing);
            self.publish_deadline = (!has_publisher).then_some(now + PUBLISH_WAIT);
            self.stage = Stage::Publishing { through: self.last_publish, left: self.unfinished_publishes };
        }
    }

    pub(crate) fn interest(&self) -> Interest {
        if self.stage == Stage::Idle { Interest::None } else { self.interest }
    }

    /// Whether the round only gets messages, and the last sync is recent and covers all publishes.
    pub(crate) fn can_reuse_sync(&self, now: Mono) -> bool {
        let only_gets =
            !self.round.is_empty() && self.round.iter().all(|operation| matches!(operation, Operation::Get { .. }));
        only_gets && !self.is_stale && self.synced_through == self.last_publish && now < self.sync_deadline
    }

    pub(crate) fn pause_at(&self) -> Option<Mono> {
        matches!(self.stage, Stage::Syncing(_)).then_some(self.sync_deadline)
    }

    pub(crate) fn abort(&mut self) -> Vec<Operation> {
        self.stage = Stage::Idle;
        self.is_purging = false;
        self.purged = 0;
        self.round.drain(..).chain(self.next_round.drain(..)).chain(self.deferred.drain(..)).collect()
    }
}
