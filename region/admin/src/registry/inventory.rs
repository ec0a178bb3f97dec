//! The records that a registry has replayed, and which of them still have an effect.

use crate::registry::record::StoredRecord;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug)]
struct Item {
    stamp: u64,
    bytes: usize,
    /// The versions and settings that need it.
    uses: usize,
}

#[derive(Debug, Default)]
pub(crate) struct Inventory {
    items: BTreeMap<u64, Item>,
    pub obsolete: BTreeSet<u64>,
    /// The wrapping sum of the stamps.
    pub digest: u64,
    pub bytes: usize,
}

impl Inventory {
    pub(crate) fn len(&self) -> usize {
        self.items.len()
    }

    pub(crate) fn last(&self) -> Option<u64> {
        self.items.keys().next_back().copied()
    }

    /// The record is obsolete until it is held.
    pub(crate) fn add(&mut self, record: &StoredRecord) {
        self.items.insert(record.number, Item { stamp: record.stamp, bytes: record.bytes.len(), uses: 0 });
        self.obsolete.insert(record.number);
        self.digest = self.digest.wrapping_add(record.stamp);
        self.bytes += record.bytes.len();
    }

    /// Ignores a record that is not stored yet, like `release`.
    pub(crate) fn hold(&mut self, number: u64) {
        if let Some(item) = self.items.get_mut(&number) {
            item.uses += 1;
            self.obsolete.remove(&number);
        }
    }

    pub(crate) fn release(&mut self, number: u64) {
        if let Some(item) = self.items.get_mut(&number) {
            item.uses -= 1;
            self.obsolete.extend((item.uses == 0).then_some(number));
        }
    }

    /// Forgets the oldest obsolete records until `count` records are left, or none is obsolete.
    pub(crate) fn erase_down_to(&mut self, count: usize) {
        while self.items.len() > count
            && let Some(item) = self.obsolete.pop_first().and_then(|number| self.items.remove(&number))
        {
            self.digest = self.digest.wrapping_sub(item.stamp);
            self.bytes -= item.bytes;
        }
    }
}
