//! Requests that have to go through the topics of a namespace, which can take many steps.
//!
//! **What**  Each tenant's requests run one at a time, in order; tenants take turns.
//!
//! **Invariants**
//! - I1  the requests of one tenant that wait take at most [`WAITING_BYTES_MAX`].
//!
//! **Not here**  What the requests do (`listing`, `watch_topics`).

use crate::payers::Payer;
use base::Mono;
use std::collections::{BTreeMap, VecDeque};

const WAITING_BYTES_MAX: usize = 16 << 20;
/// What a request takes besides its texts.
const REQUEST_BYTES: usize = 512;

#[derive(Debug)]
struct OfTenant<J> {
    jobs: VecDeque<(J, usize)>,
    bytes: usize,
}

/// See the module.
#[derive(Debug)]
pub(crate) struct ListingQueue<J> {
    by_payer: BTreeMap<Payer, OfTenant<J>>,
    turns: VecDeque<(Payer, Mono)>,
}

/// A job that was taken out to run.
#[derive(Debug)]
pub(super) struct Turn<J> {
    pub job: J,
    payer: Payer,
    bytes: usize,
}

impl<J> Default for ListingQueue<J> {
    fn default() -> Self {
        Self { by_payer: BTreeMap::new(), turns: VecDeque::new() }
    }
}

impl<J> ListingQueue<J> {
    /// Queues a job whose texts have `bytes`; false when its tenant has too many waiting (I1).
    pub(super) fn push(&mut self, now: Mono, payer: Payer, job: J, bytes: usize) -> bool {
        let bytes = bytes + REQUEST_BYTES;
        if self.by_payer.get(&payer).is_some_and(|own| own.bytes + bytes > WAITING_BYTES_MAX) {
            return false;
        }
        self.of(now, payer, bytes).push_back((job, bytes));
        true
    }

    /// The first job of the tenant whose turn it is.
    pub(super) fn pop(&mut self) -> Option<Turn<J>> {
        let (payer, since) = self.turns.pop_front()?;
        let own = self.by_payer.get_mut(&payer)?;
        let (job, bytes) = own.jobs.pop_front()?;
        own.bytes -= bytes;
        if own.jobs.is_empty() {
            self.by_payer.remove(&payer);
        } else {
            self.turns.push_back((payer, since));
        }
        Some(Turn { job, payer, bytes })
    }

    /// An unfinished job goes on at its tenant's next turn.
    pub(super) fn put_back(&mut self, now: Mono, Turn { job, payer, bytes }: Turn<J>) {
        self.of(now, payer, bytes).push_front((job, bytes));
    }

    fn of(&mut self, now: Mono, payer: Payer, added_bytes: usize) -> &mut VecDeque<(J, usize)> {
        let own = self.by_payer.entry(payer).or_insert_with(|| {
            self.turns.push_back((payer, now));
            OfTenant { jobs: VecDeque::new(), bytes: 0 }
        });
        own.bytes += added_bytes;
        &mut own.jobs
    }

    pub(super) fn jobs_mut(&mut self) -> impl Iterator<Item = &mut J> {
        self.by_payer.values_mut().flat_map(|own| own.jobs.iter_mut().map(|(job, _)| job))
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.turns.front().map(|(_, since)| *since)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tenants_take_turns_and_each_has_its_own_bound() {
        let (mut queue, now, large) = (ListingQueue::default(), Mono(1), WAITING_BYTES_MAX / 2 - REQUEST_BYTES);
        let pushed =
            [(1, "a1"), (1, "a2"), (1, "a3"), (2, "b1")].map(|(payer, job)| queue.push(now, Payer(payer), job, large));
        assert_eq!(pushed, [true, true, false, true], "ListingQueue I1");
        let unfinished = queue.pop().unwrap();
        queue.put_back(now, unfinished);
        let order: Vec<&str> = std::iter::from_fn(|| queue.pop()).map(|turn| turn.job).collect();
        assert_eq!((order, queue.next_deadline()), (vec!["b1", "a1", "a2"], None));
        assert!(queue.by_payer.is_empty());
    }
}
