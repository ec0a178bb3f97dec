//! The messages that all queues have in memory. The oldest make room for new ones, and are read again when needed.

use crate::queues::delivery_counts::DeliveryCounts;
use crate::queues::limits::{CACHE_BYTES_MAX, CACHE_BYTES_MIN, READ_AHEAD_BUDGET_BYTES};
use crate::queues::message::Message;
use service::{Account, Growth};
use std::collections::BTreeMap;
use std::sync::Arc;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Slot(u64);

#[derive(Default)]
pub(crate) struct Cache {
    messages: BTreeMap<Slot, (Arc<Message>, usize)>,
    last: Slot,
    pub bytes: usize,
    /// The entries of all windows, with or without their messages.
    pub window_entries: usize,
    /// What the windows take of [`READ_AHEAD_BUDGET_BYTES`].
    pub read_ahead_bytes: usize,
    /// The memory of what all queues remember of their released messages.
    pub released_bytes: usize,
    is_near_memory_limit: bool,
    /// The tenant has no memory for more traffic, so only a queue with an empty window reads.
    pub is_short_of_memory: bool,
    pub delivery_counts: DeliveryCounts,
}

impl Cache {
    /// Shrinks the cache by a step if the tenant is near its memory limit. The newest message stays, whatever its size.
    pub(crate) fn fit(&mut self, account: &Account) {
        self.is_short_of_memory = !account.allows(Growth::Traffic);
        self.is_near_memory_limit = !account.allows(Growth::Cache);
        let target = self.bytes.saturating_sub(CACHE_BYTES_MIN).max(CACHE_BYTES_MIN);
        while self.bytes > target
            && !account.allows(Growth::Cache)
            && let Some(oldest) = self.messages.first_entry().filter(|oldest| *oldest.key() != self.last)
        {
            self.bytes -= oldest.remove().1;
        }
    }

    /// Whether queues may read further than they need to.
    pub(crate) fn has_spare_memory(&self) -> bool {
        self.read_ahead_bytes < READ_AHEAD_BUDGET_BYTES && !self.is_near_memory_limit
    }

    pub(crate) fn insert(&mut self, message: Message, size: usize) -> Slot {
        self.bytes += size;
        while self.bytes > CACHE_BYTES_MAX
            && let Some((_, (_, evicted))) = self.messages.pop_first()
        {
            self.bytes -= evicted;
        }
        self.last.0 += 1;
        self.messages.insert(self.last, (Arc::new(message), size));
        self.last
    }

    pub(crate) fn get(&self, slot: Slot) -> Option<&Arc<Message>> {
        self.messages.get(&slot).map(|(message, _)| message)
    }

    pub(crate) fn remove(&mut self, slot: Slot) {
        self.bytes -= self.messages.remove(&slot).map_or(0, |(_, size)| size);
    }
}
