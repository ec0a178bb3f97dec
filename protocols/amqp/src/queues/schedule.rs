//! The queues that have work, in turn, and the work that is left in this turn.

use crate::queues::api::QueueId;
use crate::queues::limits::TURN_WORK;
use base::timers::Timers;
use base::{FixedSet, Mono};
use std::collections::VecDeque;

#[derive(Default)]
pub(crate) struct Schedule {
    runnable: VecDeque<QueueId>,
    members: FixedSet<QueueId>,
    timers: Timers<QueueId>,
    work: usize,
}

impl Schedule {
    pub(crate) fn start_turn(&mut self, now: Mono) {
        self.work = 0;
        while let Some(id) = self.timers.pop_due(now) {
            self.wake(id);
        }
    }

    /// Whether the turn goes on after this work.
    pub(crate) fn spend(&mut self, work: usize) -> bool {
        self.work += work;
        self.work <= TURN_WORK
    }

    pub(crate) fn wake(&mut self, id: QueueId) {
        if self.members.insert(id) {
            self.runnable.push_back(id);
        }
    }

    /// Keeps an earlier deadline, after which the queue sets this one again.
    pub(crate) fn wake_at(&mut self, id: QueueId, at: Mono) {
        if self.timers.get(id).is_none_or(|earlier| at < earlier) {
            self.timers.set(id, Some(at));
        }
    }

    pub(crate) fn forget(&mut self, id: QueueId) {
        self.timers.set(id, None);
    }

    pub(crate) fn pop(&mut self) -> Option<QueueId> {
        let id = self.runnable.pop_front()?;
        self.members.remove(&id);
        Some(id)
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        if self.runnable.is_empty() { self.timers.next() } else { Some(Mono(0)) }
    }
}
