//! The newest rows of the index, in memory: immutable sorted arrays, of which short ones are merged.
//!
//! A clone shares the arrays, so the pool adds rows to a clone while lookups read the original.

use crate::keys::resolve::Resolver;
use crate::keys::row::{KeyHash, KeyRow, ROW_BYTES, Row};
use std::sync::Arc;

/// Longer arrays are not merged. The allocator keeps freed memory for a second, so copying them would raise the peak severalfold.
const MERGED_ROWS_MAX: usize = 4_096;

#[derive(Clone, Debug, Default)]
pub(crate) struct Memtable {
    levels: Vec<Arc<Vec<Row>>>,
}

impl Memtable {
    pub(crate) fn rows(&self) -> usize {
        self.levels.iter().map(|level| level.len()).sum()
    }

    pub(crate) fn bytes(&self) -> usize {
        self.rows() * ROW_BYTES
    }

    /// Adds rows in any order. Runs in the pool.
    pub(crate) fn add(&mut self, mut rows: Vec<Row>) {
        while let Some(level) = self.levels.pop_if(|level| level.len() <= MERGED_ROWS_MAX.min(2 * rows.len())) {
            rows.reserve_exact(level.len());
            rows.extend_from_slice(&level);
        }
        if !rows.is_empty() {
            self.levels.push(Arc::new(Resolver::reduce(rows)));
        }
    }

    /// Takes over the rows of another table, without merging.
    pub(crate) fn append(&mut self, other: &mut Self) {
        self.levels.append(&mut other.levels);
    }

    pub(crate) fn find(&self, hash: KeyHash) -> impl Iterator<Item = KeyRow> {
        self.levels.iter().flat_map(move |level| {
            let start = level.partition_point(|row| KeyRow(*row).hash() < hash);
            level[start..].iter().copied().map(KeyRow).take_while(move |row| row.hash() == hash)
        })
    }

    pub(crate) fn to_sorted(&self) -> Vec<Row> {
        let mut rows = Vec::with_capacity(self.rows());
        self.levels.iter().for_each(|level| rows.extend_from_slice(level));
        rows.sort_unstable();
        rows
    }
}
