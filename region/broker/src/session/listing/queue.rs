//! A fair queue for requests that scan a namespace's topics, which can take many steps.
//!
//! Each tenant's requests run one at a time, in order; tenants are served round robin.
//!
//! **Invariants**
//! - I1  the waiting requests of one tenant take at most [`WAITING_BYTES_MAX`].
//!
//! **Out of scope**  What the requests do (`listing`, `watch_topics`).

use base::Mono;
use context::scheduling::SchedulingClass;
use std::collections::{BTreeMap, VecDeque};

const WAITING_BYTES_MAX: usize = 16 << 20;
/// Memory overhead of a request besides its strings.
const REQUEST_BYTES: usize = 512;

#[derive(Debug)]
struct TenantJobs<J> {
    jobs: VecDeque<(J, usize)>,
    bytes: usize,
}

/// Jobs of type `J`, by scheduling class.
#[derive(Debug)]
pub(crate) struct ListingQueue<J> {
    by_class: BTreeMap<SchedulingClass, TenantJobs<J>>,
    round_robin: VecDeque<(SchedulingClass, Mono)>,
}

/// A job that was taken out to run.
#[derive(Debug)]
pub(super) struct RunningJob<J> {
    pub job: J,
    class: SchedulingClass,
    bytes: usize,
}

impl<J> Default for ListingQueue<J> {
    fn default() -> Self {
        Self { by_class: BTreeMap::new(), round_robin: VecDeque::new() }
    }
}

impl<J> ListingQueue<J> {
    /// Queues a job whose texts have `bytes`; false when its tenant has too many waiting (I1).
    pub(super) fn push(&mut self, now: Mono, class: SchedulingClass, job: J, bytes: usize) -> bool {
        let bytes = bytes + REQUEST_BYTES;
        if self.by_class.get(&class).is_some_and(|own| own.bytes + bytes > WAITING_BYTES_MAX) {
            return false;
        }
        self.of(now, class, bytes).push_back((job, bytes));
        true
    }

    /// The first job of the tenant whose turn it is.
    pub(super) fn pop(&mut self) -> Option<RunningJob<J>> {
        let (class, since) = self.round_robin.pop_front()?;
        let own = self.by_class.get_mut(&class)?;
        let (job, bytes) = own.jobs.pop_front()?;
        own.bytes -= bytes;
        if own.jobs.is_empty() {
            self.by_class.remove(&class);
        } else {
            self.round_robin.push_back((class, since));
        }
        Some(RunningJob { job, class, bytes })
    }

    /// Requeues an unfinished job for its tenant's next turn.
    pub(super) fn put_back(&mut self, now: Mono, RunningJob { job, class, bytes }: RunningJob<J>) {
        self.of(now, class, bytes).push_front((job, bytes));
    }

    fn of(&mut self, now: Mono, class: SchedulingClass, added_bytes: usize) -> &mut VecDeque<(J, usize)> {
        let own = self.by_class.entry(class).or_insert_with(|| {
            self.round_robin.push_back((class, now));
            TenantJobs { jobs: VecDeque::new(), bytes: 0 }
        });
        own.bytes += added_bytes;
        &mut own.jobs
    }

    pub(super) fn jobs_mut(&mut self) -> impl Iterator<Item = &mut J> {
        self.by_class.values_mut().flat_map(|own| own.jobs.iter_mut().map(|(job, _)| job))
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.round_robin.front().map(|(_, since)| *since)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tenants_take_turns_and_each_has_its_own_bound() {
        let mut queue = ListingQueue::default();
        let now = Mono(1);
        let large = WAITING_BYTES_MAX / 2 - REQUEST_BYTES;
        let pushed = [(1, "a1"), (1, "a2"), (1, "a3"), (2, "b1")]
            .map(|(class, job)| queue.push(now, SchedulingClass(class), job, large));
        assert_eq!(pushed, [true, true, false, true], "ListingQueue I1");
        let unfinished = queue.pop().unwrap();
        queue.put_back(now, unfinished);
        let order: Vec<&str> = std::iter::from_fn(|| queue.pop()).map(|running| running.job).collect();
        assert_eq!((order, queue.next_deadline()), (vec!["b1", "a1", "a2"], None));
        assert!(queue.by_class.is_empty());
    }
}
