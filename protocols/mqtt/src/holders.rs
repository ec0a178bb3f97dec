//! The queue of each *holder* (a session or a shared group), and the choice of the one that loses a message at a limit.
//!
//! Connected and offline holders have separate limits, so that neither kind displaces the messages of the other. The limits include
//! the messages in pages.

use crate::limits::{
    NAMESPACE_CONNECTED_QUEUE_BYTES_MAX, NAMESPACE_OFFLINE_QUEUE_BYTES_MAX, NAMESPACE_QUEUE_BYTES_MIN, PAGE_BYTES_MAX,
    QUEUE_BYTES_MAX,
};
use crate::pages::Run;
use base::FixedMap;
use std::collections::{BTreeMap, BTreeSet};

/// A run is dropped as a whole. So a limit is raised by the size of one, and never keeps fewer messages because of pages.
fn with_margin(limit: usize, paged_bytes: usize) -> usize {
    if paged_bytes > 0 { limit + PAGE_BYTES_MAX } else { limit }
}

/// The part of a queue that is in pages.
#[derive(Default)]
pub(crate) struct PagedQueue {
    /// The runs of waiting entries, by their first entries.
    pub(crate) runs: BTreeMap<u64, u64>,
    /// The run with its session's messages in flight. Nothing is sent to the session until that is in memory again.
    pub(crate) window: Option<u64>,
    /// The numbers of their entries.
    pub(crate) waiting: usize,
    pub(crate) taken: usize,
    charged_bytes: usize,
}

/// What a queue loses first.
pub(crate) enum Oldest {
    Entry(u64),
    Run(u64),
}

#[derive(Default)]
pub(crate) struct Queue {
    pub(crate) waiting: BTreeSet<u64>,
    /// Entries that are in a window.
    pub(crate) taken: BTreeSet<u64>,
    pub(crate) paged: PagedQueue,
    /// Counts each message in full, also if other queues share it.
    pub(crate) bytes: usize,
    /// The total of the entries that were delivered.
    pub(crate) completed_bytes: u64,
    pub(crate) dropped: u64,
    pub(crate) expired: u64,
    /// Its part of the namespace's limit. A message that several queues share is charged to one of them.
    charged_bytes: usize,
    /// While it is offline: the part of that which may be paged out.
    pageable_bytes: usize,
    /// While it is connected: the size of the messages that have come from pages, and are still queued.
    pub(crate) loaded_bytes: usize,
    connected_subscribers: usize,
    /// At least its `true_rank`. It is lowered only when a queue must lose a message.
    rank: u32,
}

impl Queue {
    pub(crate) fn is_offline(&self) -> bool {
        self.connected_subscribers == 0
    }

    pub(crate) fn is_over_limit(&self) -> bool {
        self.bytes > with_margin(QUEUE_BYTES_MAX, self.paged.charged_bytes)
    }

    /// The number of waiting entries, in memory or not.
    pub(crate) fn waiting_count(&self) -> usize {
        self.waiting.len() + self.paged.waiting
    }

    pub(crate) fn taken_count(&self) -> usize {
        self.taken.len() + self.paged.taken
    }

    /// The id of the first waiting entry, in memory or not.
    pub(crate) fn first_waiting(&self) -> Option<u64> {
        self.waiting.first().into_iter().chain(self.paged.runs.keys().next()).min().copied()
    }

    /// The run with the first waiting entry.
    fn front_run(&self) -> Option<u64> {
        self.paged.runs.get(&self.first_waiting()?).copied()
    }

    /// The run that must be read before the next message can be sent.
    pub(crate) fn blocking_run(&self) -> Option<u64> {
        self.paged.window.or_else(|| self.front_run())
    }

    /// Takes the oldest waiting entry or run, and those in flight last. The caller removes it.
    pub(crate) fn pop_oldest(&mut self) -> Option<Oldest> {
        if self.front_run().is_some() {
            return self.paged.runs.pop_first().map(|(_, run)| Oldest::Run(run));
        }
        let entry = self.waiting.pop_first().or_else(|| self.taken.pop_first());
        entry.map(Oldest::Entry).or_else(|| self.paged.window.take().map(Oldest::Run))
    }

    /// The highest rank loses a message first. That is a queue at least half as large as any other, except that offline holders
    /// lose all waiting messages before any that is in flight.
    fn true_rank(&self) -> u32 {
        let has_offline_backlog = self.is_offline() && self.waiting_count() > 0;
        usize::BITS - self.bytes.leading_zeros() + if has_offline_backlog { usize::BITS } else { 0 }
    }
}

/// The queues that share a limit.
#[derive(Default)]
struct Pool {
    bytes: usize,
    /// The part of them that is in pages.
    paged_bytes: usize,
    /// Ranks above 0, and their holders.
    by_rank: BTreeSet<(u32, u64)>,
}

impl Pool {
    fn set_rank(&mut self, holder: u64, queue: &mut Queue, rank: u32) {
        self.by_rank.remove(&(queue.rank, holder));
        self.by_rank.extend((rank > 0).then_some((rank, holder)));
        queue.rank = rank;
    }

    fn raise_rank(&mut self, holder: u64, queue: &mut Queue) {
        let rank = queue.true_rank();
        if rank > queue.rank {
            self.set_rank(holder, queue, rank);
        }
    }

    fn add(&mut self, holder: u64, queue: &mut Queue) {
        self.bytes += queue.charged_bytes;
        self.paged_bytes += queue.paged.charged_bytes;
        self.set_rank(holder, queue, queue.true_rank());
    }

    fn remove(&mut self, holder: u64, queue: &mut Queue) {
        self.bytes -= queue.charged_bytes;
        self.paged_bytes -= queue.paged.charged_bytes;
        self.set_rank(holder, queue, 0);
    }
}

#[derive(Default)]
struct Pools {
    connected: Pool,
    offline: Pool,
}

impl Pools {
    fn of(&mut self, queue: &Queue) -> &mut Pool {
        if queue.is_offline() { &mut self.offline } else { &mut self.connected }
    }

    fn over_limit(&self) -> Option<&Pool> {
        let limits = [
            (&self.offline, NAMESPACE_OFFLINE_QUEUE_BYTES_MAX),
            (&self.connected, NAMESPACE_CONNECTED_QUEUE_BYTES_MAX),
        ];
        limits.into_iter().find_map(|(pool, limit)| (pool.bytes > with_margin(limit, pool.paged_bytes)).then_some(pool))
    }
}

/// The offline queues that are worth paging out.
#[derive(Default)]
pub(crate) struct Pageable {
    /// What each queue may keep in memory, because a page would cost about as much.
    pub(crate) allowance_bytes: usize,
    /// Those that have more, and the total by which they exceed it.
    pub(crate) holders: BTreeSet<u64>,
    pub(crate) excess_bytes: usize,
}

impl Pageable {
    fn set(&mut self, holder: u64, queue: &mut Queue, bytes: usize) {
        let old = std::mem::replace(&mut queue.pageable_bytes, bytes).saturating_sub(self.allowance_bytes);
        let new = bytes.saturating_sub(self.allowance_bytes);
        self.excess_bytes = self.excess_bytes - old + new;
        if old == 0 && new > 0 {
            self.holders.insert(holder);
        } else if old > 0 && new == 0 {
            self.holders.remove(&holder);
        }
    }
}

#[derive(Default)]
pub(crate) struct Holders {
    queues: FixedMap<u64, Queue>,
    pools: Pools,
    pub(crate) pageable: Pageable,
    /// The total of [`Queue::loaded_bytes`].
    pub(crate) loaded_bytes: usize,
}

impl Holders {
    pub(crate) fn bytes(&self) -> usize {
        self.pools.connected.bytes + self.pools.offline.bytes
    }

    /// Without the messages in pages.
    pub(crate) fn memory_bytes(&self) -> usize {
        self.bytes() - self.pools.connected.paged_bytes - self.pools.offline.paged_bytes
    }

    /// Whether further messages need the consent of the tenant's account.
    pub(crate) fn has_backlog(&self) -> bool {
        self.memory_bytes() > NAMESPACE_QUEUE_BYTES_MIN
    }

    pub(crate) fn connected_bytes(&self) -> usize {
        self.pools.connected.bytes
    }

    pub(crate) fn offline_bytes(&self) -> usize {
        self.pools.offline.bytes
    }

    /// Up to `count` connected holders and as many offline ones, about the largest first. Their queues may be empty by now.
    pub(crate) fn largest(&self, count: usize) -> impl Iterator<Item = u64> {
        let pools = [&self.pools.connected, &self.pools.offline];
        pools.into_iter().flat_map(move |pool| pool.by_rank.iter().rev().take(count)).map(|(_, holder)| *holder)
    }

    pub(crate) fn get(&self, holder: u64) -> Option<&Queue> {
        self.queues.get(&holder)
    }

    pub(crate) fn get_mut(&mut self, holder: u64) -> Option<&mut Queue> {
        self.queues.get_mut(&holder)
    }

    /// Creates the queue if it is missing.
    pub(crate) fn add_entry(&mut self, holder: u64, id: u64, is_taken: bool, bytes: usize) {
        let queue = self.queues.entry(holder).or_default();
        if is_taken { &mut queue.taken } else { &mut queue.waiting }.insert(id);
        queue.bytes += bytes;
        self.pools.of(queue).raise_rank(holder, queue);
    }

    /// Creates the queue if it is missing.
    pub(crate) fn add_run(&mut self, id: u64, run: &Run) {
        let queue = self.queues.entry(run.holder).or_default();
        if run.is_window {
            queue.paged.window = Some(id);
            queue.paged.taken += run.entries;
        } else {
            queue.paged.runs.insert(run.first, id);
            queue.paged.waiting += run.entries;
        }
        queue.bytes += run.bytes;
        queue.charged_bytes += run.charged_bytes;
        queue.paged.charged_bytes += run.charged_bytes;
        let pool = self.pools.of(queue);
        pool.bytes += run.charged_bytes;
        pool.paged_bytes += run.charged_bytes;
        pool.raise_rank(run.holder, queue);
    }

    pub(crate) fn remove_run(&mut self, run: &Run) {
        let Some(queue) = self.queues.get_mut(&run.holder) else { return };
        if run.is_window {
            queue.paged.window = None;
            queue.paged.taken -= run.entries;
        } else {
            queue.paged.runs.remove(&run.first);
            queue.paged.waiting -= run.entries;
        }
        queue.bytes -= run.bytes;
        queue.charged_bytes -= run.charged_bytes;
        queue.paged.charged_bytes -= run.charged_bytes;
        let pool = self.pools.of(queue);
        pool.bytes -= run.charged_bytes;
        pool.paged_bytes -= run.charged_bytes;
    }

    /// Counts a message that has come from a page.
    pub(crate) fn count_loaded(&mut self, holder: u64, bytes: usize) {
        if let Some(queue) = self.queues.get_mut(&holder).filter(|queue| !queue.is_offline()) {
            queue.loaded_bytes += bytes;
            self.loaded_bytes += bytes;
        }
    }

    /// Counts a message that has left the holder's memory. Those from pages are the oldest, so they leave first.
    pub(crate) fn discount_loaded(&mut self, holder: u64, bytes: usize) {
        let Some(queue) = self.queues.get_mut(&holder) else { return };
        let bytes = bytes.min(queue.loaded_bytes);
        queue.loaded_bytes -= bytes;
        self.loaded_bytes -= bytes;
    }

    /// What the queue has in memory now cannot be paged out.
    pub(crate) fn keep_in_memory(&mut self, holder: u64) {
        if let Some(queue) = self.queues.get_mut(&holder) {
            self.pageable.set(holder, queue, 0);
        }
    }

    pub(crate) fn charge(&mut self, holder: u64, bytes: usize) {
        let Some(queue) = self.queues.get_mut(&holder) else { return };
        queue.charged_bytes += bytes;
        self.pools.of(queue).bytes += bytes;
        if queue.is_offline() {
            self.pageable.set(holder, queue, queue.pageable_bytes + bytes);
        }
    }

    pub(crate) fn refund(&mut self, holder: u64, bytes: usize) {
        let Some(queue) = self.queues.get_mut(&holder) else { return };
        queue.charged_bytes -= bytes;
        self.pools.of(queue).bytes -= bytes;
        self.pageable.set(holder, queue, queue.pageable_bytes.saturating_sub(bytes));
    }

    /// One more or one fewer of the holder's subscribers is connected.
    pub(crate) fn count_subscriber(&mut self, holder: u64, is_connected: bool) {
        let queue = self.queues.entry(holder).or_default();
        self.pools.of(queue).remove(holder, queue);
        let count = queue.connected_subscribers;
        queue.connected_subscribers = if is_connected { count + 1 } else { count - 1 };
        self.pools.of(queue).add(holder, queue);
        if queue.is_offline() {
            self.loaded_bytes -= std::mem::take(&mut queue.loaded_bytes);
            self.pageable.set(holder, queue, queue.charged_bytes - queue.paged.charged_bytes);
        } else {
            self.pageable.set(holder, queue, 0);
        }
    }

    pub(crate) fn remove(&mut self, holder: u64) -> Option<Queue> {
        let mut queue = self.queues.remove(&holder)?;
        self.pools.of(&queue).remove(holder, &mut queue);
        self.pageable.set(holder, &mut queue, 0);
        self.loaded_bytes -= queue.loaded_bytes;
        Some(queue)
    }

    pub(crate) fn is_over_limit(&self) -> bool {
        self.pools.over_limit().is_some()
    }

    /// The holder that must lose a message. `None` also if this call has only corrected a rank.
    pub(crate) fn choose_for_drop(&mut self) -> Option<u64> {
        let &(rank, holder) = self.pools.over_limit()?.by_rank.last()?;
        let queue = self.queues.get_mut(&holder)?;
        if queue.true_rank() == rank {
            return Some(holder);
        }
        self.pools.of(queue).set_rank(holder, queue, queue.true_rank());
        None
    }
}
