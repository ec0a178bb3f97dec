//! The index blocks and values that recent lookups have read. Both are immutable, so nothing is ever invalidated.
//!
//! Eviction is first in, first out, with a second chance for items that were used again.

use crate::keys::message::Value;
use crate::keys::row::{Location, WORDS};
use crate::runs::Block;
use base::LedgerId;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

/// The memory of an item beyond its data.
const OVERHEAD_BYTES: usize = 384;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Key {
    Block(LedgerId, u32),
    Value(Location),
}

#[derive(Clone, Debug)]
pub(crate) enum Item {
    Block(Block<WORDS>),
    Value(Arc<Value>),
}

#[derive(Debug, Default)]
pub(crate) struct Cache {
    /// Each with whether it was used since it was last queued.
    items: BTreeMap<Key, (Item, bool)>,
    queue: VecDeque<(Key, usize)>,
    bytes: usize,
}

impl Cache {
    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    pub(crate) fn get(&mut self, key: Key) -> Option<&Item> {
        let (item, is_used) = self.items.get_mut(&key)?;
        *is_used = true;
        Some(item)
    }

    pub(crate) fn insert(&mut self, key: Key, item: Item, data_bytes: usize) {
        if self.items.insert(key, (item, false)).is_none() {
            self.queue.push_back((key, data_bytes + OVERHEAD_BYTES));
            self.bytes += data_bytes + OVERHEAD_BYTES;
        }
    }

    pub(crate) fn evict_to(&mut self, bytes_max: usize) {
        while self.bytes > bytes_max
            && let Some((key, bytes)) = self.queue.pop_front()
        {
            if self.items.get_mut(&key).is_some_and(|(_, is_used)| std::mem::take(is_used)) {
                self.queue.push_back((key, bytes));
            } else {
                self.items.remove(&key);
                self.bytes -= bytes;
            }
        }
    }
}
