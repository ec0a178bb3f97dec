//! The most recently used blocks of one snapshot.
//!
//! It has two generations of half the capacity each. A block that is used moves to the younger one, and when that is full, the
//! older one is dropped.

use bytes::Bytes;
use std::collections::BTreeMap;

#[derive(Debug)]
pub(super) struct BlockCache {
    generation_bytes_max: usize,
    younger_bytes: usize,
    younger: BTreeMap<usize, Bytes>,
    older: BTreeMap<usize, Bytes>,
}

impl BlockCache {
    pub(super) fn new(bytes_max: usize) -> Self {
        Self { generation_bytes_max: bytes_max / 2, younger_bytes: 0, younger: BTreeMap::new(), older: BTreeMap::new() }
    }

    pub(super) fn get(&mut self, number: usize) -> Option<Bytes> {
        if let Some(block) = self.younger.get(&number) {
            return Some(block.clone());
        }
        let block = self.older.remove(&number)?;
        self.insert(number, block.clone());
        Some(block)
    }

    pub(super) fn insert(&mut self, number: usize, block: Bytes) {
        if block.len() > self.generation_bytes_max {
            return;
        }
        if self.younger_bytes + block.len() > self.generation_bytes_max {
            self.older = std::mem::take(&mut self.younger);
            self.younger_bytes = 0;
        }
        self.younger_bytes += block.len();
        self.younger.insert(number, block);
    }
}
