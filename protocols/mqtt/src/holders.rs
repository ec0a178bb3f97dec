//! The queue of each *holder* (a session or a shared group), and the choice of the one that loses a message at a limit.
//!
//! Connected and offline holders have separate limits, so that neither kind displaces the messages of the other.

use crate::limits::{
    NAMESPACE_CONNECTED_QUEUE_BYTES_MAX, NAMESPACE_OFFLINE_QUEUE_BYTES_MAX, NAMESPACE_QUEUE_BYTES_MIN,
};
use base::FixedMap;
use std::collections::BTreeSet;

#[derive(Default)]
pub(crate) struct Queue {
    pub(crate) waiting: BTreeSet<u64>,
    /// Entries that are in a window.
    pub(crate) taken: BTreeSet<u64>,
    /// Counts each message in full, also if other queues share it.
    pub(crate) bytes: usize,
    /// The total of the entries that were delivered.
    pub(crate) completed_bytes: u64,
    pub(crate) dropped: u64,
    pub(crate) expired: u64,
    /// Its part of the namespace's memory. A message that several queues share is charged to one of them.
    charged_bytes: usize,
    connected_subscribers: usize,
    /// At least its `true_rank`. It is lowered only when a queue must lose a message.
    rank: u32,
}

impl Queue {
    pub(crate) fn pop_oldest(&mut self) -> Option<u64> {
        self.waiting.pop_first().or_else(|| self.taken.pop_first())
    }

    /// The highest rank loses a message first. That is a queue at least half as large as any other, except that offline holders
    /// lose all waiting messages before any that is in flight.
    fn true_rank(&self) -> u32 {
        let has_offline_backlog = self.connected_subscribers == 0 && !self.waiting.is_empty();
        usize::BITS - self.bytes.leading_zeros() + if has_offline_backlog { usize::BITS } else { 0 }
    }
}

/// The queues that share a limit.
#[derive(Default)]
struct Pool {
    bytes: usize,
    /// Ranks above 0, and their holders.
    by_rank: BTreeSet<(u32, u64)>,
}

impl Pool {
    fn set_rank(&mut self, holder: u64, queue: &mut Queue, rank: u32) {
        self.by_rank.remove(&(queue.rank, holder));
        self.by_rank.extend((rank > 0).then_some((rank, holder)));
        queue.rank = rank;
    }

    fn add(&mut self, holder: u64, queue: &mut Queue) {
        self.bytes += queue.charged_bytes;
        self.set_rank(holder, queue, queue.true_rank());
    }

    fn remove(&mut self, holder: u64, queue: &mut Queue) {
        self.bytes -= queue.charged_bytes;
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
        if queue.connected_subscribers > 0 { &mut self.connected } else { &mut self.offline }
    }

    fn over_limit(&self) -> Option<&Pool> {
        let limits = [
            (&self.offline, NAMESPACE_OFFLINE_QUEUE_BYTES_MAX),
            (&self.connected, NAMESPACE_CONNECTED_QUEUE_BYTES_MAX),
        ];
        limits.into_iter().find_map(|(pool, limit)| (pool.bytes > limit).then_some(pool))
    }
}

#[derive(Default)]
pub(crate) struct Holders {
    queues: FixedMap<u64, Queue>,
    pools: Pools,
}

impl Holders {
    pub(crate) fn bytes(&self) -> usize {
        self.pools.connected.bytes + self.pools.offline.bytes
    }

    /// Whether further messages need the consent of the tenant's account.
    pub(crate) fn has_backlog(&self) -> bool {
        self.bytes() > NAMESPACE_QUEUE_BYTES_MIN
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
        let rank = queue.true_rank();
        if rank > queue.rank {
            self.pools.of(queue).set_rank(holder, queue, rank);
        }
    }

    pub(crate) fn charge(&mut self, holder: u64, bytes: usize) {
        let Some(queue) = self.queues.get_mut(&holder) else { return };
        queue.charged_bytes += bytes;
        self.pools.of(queue).bytes += bytes;
    }

    pub(crate) fn refund(&mut self, holder: u64, bytes: usize) {
        let Some(queue) = self.queues.get_mut(&holder) else { return };
        queue.charged_bytes -= bytes;
        self.pools.of(queue).bytes -= bytes;
    }

    /// One more or one fewer of the holder's subscribers is connected.
    pub(crate) fn count_subscriber(&mut self, holder: u64, is_connected: bool) {
        let queue = self.queues.entry(holder).or_default();
        self.pools.of(queue).remove(holder, queue);
        let count = queue.connected_subscribers;
        queue.connected_subscribers = if is_connected { count + 1 } else { count - 1 };
        self.pools.of(queue).add(holder, queue);
    }

    pub(crate) fn remove(&mut self, holder: u64) -> Option<Queue> {
        let mut queue = self.queues.remove(&holder)?;
        self.pools.of(&queue).remove(holder, &mut queue);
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
