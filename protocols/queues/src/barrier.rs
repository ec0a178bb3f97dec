//! The requests that wait for a queue to catch up.
//!
//! They pass in rounds: the earlier publishes become durable, the queue syncs with its topic, and the requests are answered.

use crate::api::{Caller, ConsumeSpec, ConsumerHandle};
use crate::limits::PUBLISH_WAIT;
use base::Mono;
use service::Ticket;
use std::collections::VecDeque;

pub(crate) enum Operation {
    Declare(Caller),
    Delete {
        caller: Caller,
        if_unused: bool,
        if_empty: bool,
    },
    /// An operator's has no caller.
    Purge(Option<Caller>),
    Consume(Caller, ConsumeSpec),
    Get {
        caller: Caller,
        is_auto_ack: bool,
    },
    Drain(ConsumerHandle),
}

impl Operation {
    pub(crate) fn caller(&self) -> Option<Caller> {
        match *self {
            Self::Declare(caller)
            | Self::Delete { caller, .. }
            | Self::Consume(caller, _)
            | Self::Get { caller, .. } => Some(caller),
            Self::Purge(caller) => caller,
            Self::Drain(_) => None,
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
    /// A purge empties the window.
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
    /// When the round stops waiting for publishes, if they are all other clients'.
    pub publish_deadline: Option<Mono>,
    /// A round is due even without requests, to count the messages of other producers.
    pub needs_count: bool,
    /// The queue did not read throughout the sync, so the window may lack messages.
    pub was_paused: bool,
    /// The window's sequence when the sync began, if the queue was reading.
    pub reading_from: Option<u64>,
    /// The syncs in a row that have brought none of the unread entries, as behind an open transaction or at a quota.
    pub stalled_syncs: u32,
    /// When the queue pauses to end the sync, which would last for a whole backlog if consumers kept the window short.
    pub sync_deadline: Mono,
    /// Messages are discarded as they arrive.
    pub is_purging: bool,
    /// An operator's purge was interrupted. It goes on until a later message arrives, or none is left.
    pub is_resuming_purge: bool,
    /// The purge spares what is published later: it takes long, and an operator's request returns at once.
    pub purge_through_ms: u64,
    pub purged: u64,
    /// The entries that the sync has not brought.
    pub unread: u64,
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
            let has_publisher = self.round.iter().filter_map(Operation::caller).any(is_publishing);
            self.publish_deadline = (!has_publisher).then_some(now + PUBLISH_WAIT);
            self.stage = Stage::Publishing { through: self.last_publish, left: self.unfinished_publishes };
        }
    }

    /// Whether the round only gets messages, and the last sync is recent and covers all publishes.
    pub(crate) fn can_reuse_sync(&self, now: Mono) -> bool {
        let only_gets =
            !self.round.is_empty() && self.round.iter().all(|operation| matches!(operation, Operation::Get { .. }));
        only_gets && self.synced_through == self.last_publish && now < self.sync_deadline
    }

    /// Whether a purge discards an arriving message. Other producers set the publish time, and one in the future proves nothing.
    pub(crate) fn purges(&self, publish_time_ms: u64, is_own: bool, now_ms: u64) -> bool {
        self.is_purging && (publish_time_ms <= self.purge_through_ms || (!is_own && publish_time_ms > now_ms))
    }

    /// The same for an interrupted purge, which the first later message ends.
    pub(crate) fn resumes_purge(&mut self, publish_time_ms: u64) -> bool {
        if self.is_resuming_purge && publish_time_ms > self.purge_through_ms {
            (self.is_resuming_purge, self.needs_count) = (false, true);
        }
        self.is_resuming_purge
    }

    pub(crate) fn pause_at(&self) -> Option<Mono> {
        matches!(self.stage, Stage::Syncing(_)).then_some(self.sync_deadline)
    }

    pub(crate) fn abort(&mut self) -> Vec<Operation> {
        (self.stage, self.is_purging, self.purged) = (Stage::Idle, false, 0);
        self.round.drain(..).chain(self.next_round.drain(..)).collect()
    }
}
