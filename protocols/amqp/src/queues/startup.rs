//! Opens the stored queues a few at a time after a start.
//!
//! Opening a queue loads its topic. If thousands did that at once, their requests would time out and be repeated, and a client would
//! wait for all of them.
//!
//! **Invariants**
//! - I1  a queue that has a request or a publish opens at once.
//! - I2  a queue that cannot open delays the others by at most [`OPEN_WAIT`].
//!
//! **Tests**  `tests/restarts.rs`.

use crate::queues::api::QueueId;
use crate::queues::queue::{Phase, Queue, Queues};
use crate::queues::schedule::Schedule;
use base::Mono;
use std::collections::BTreeSet;
use std::time::Duration;

pub(crate) const OPENING_MAX: usize = 64;
const OPEN_WAIT: Duration = Duration::from_secs(2);

#[derive(Default)]
pub(crate) struct Startup {
    waiting: BTreeSet<QueueId>,
    /// Each with the time at which it stops counting, earliest first.
    opening: Vec<(QueueId, Mono)>,
}

impl Startup {
    /// Called for each stored queue.
    pub(crate) fn add(&mut self, id: QueueId) {
        self.waiting.insert(id);
    }

    /// Whether a closed queue may begin to open.
    pub(crate) fn admits(&mut self, queue: &Queue) -> bool {
        let is_needed = !queue.barrier.next_round.is_empty() || !queue.outgoing.is_empty() || queue.is_delay_queue();
        if is_needed {
            self.waiting.remove(&queue.id); // I1
        }
        !self.waiting.contains(&queue.id)
    }

    /// Wakes the next queues, if earlier ones have opened.
    pub(crate) fn advance(&mut self, now: Mono, queues: &Queues, schedule: &mut Schedule) {
        let is_opening = |id| queues.get(id).is_some_and(|queue| !matches!(queue.phase, Phase::Open | Phase::Deleted));
        self.opening.retain(|(id, until)| now < *until && is_opening(*id)); // I2
        while self.opening.len() < OPENING_MAX
            && let Some(id) = self.waiting.pop_first()
        {
            if is_opening(id) {
                self.opening.push((id, now + OPEN_WAIT));
                schedule.wake(id);
            }
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.opening.first().map(|(_, until)| *until).filter(|_| !self.waiting.is_empty())
    }
}
