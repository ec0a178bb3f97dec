//! The messages that all queues have in memory. The oldest make room for new ones, and are read again when needed.

use crate::queues::delivery_counts::DeliveryCounts;
use crate::queues::limits::CACHE_BYTES_MAX;
use crate::queues::message::Message;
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
    pub delivery_counts: DeliveryCounts,
}

impl Cache {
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
