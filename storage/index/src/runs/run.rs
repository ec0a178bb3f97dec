//! A run's sparse index: the first row and the row count of each data block, and the run's last row.
//!
//! An index block is a u32 length, a block of that length with the rows, and a block of one column with the number of rows before
//! each of them. The last row of the run is the last row of the index.

use crate::runs::block::{Block, CorruptRun, Row};
use bytes::{Buf, BufMut, Bytes};
use serde::{Deserialize, Serialize};
use std::ops::Range;
use std::sync::Arc;

const INDEX_BLOCK_ROWS: usize = 8_192;
/// A block grows by up to this many rows to keep rows with the same first word together.
pub(crate) const GROUP_ROWS_MAX: usize = 768;

/// What the owner of a run stores in order to open it again.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunMeta {
    pub rows: u64,
    pub data_blocks: u32,
    pub index_blocks: u32,
}

impl RunMeta {
    /// The blocks that [`Run::open`] needs.
    pub fn index_range(&self) -> Range<u32> {
        self.data_blocks..self.blocks()
    }

    pub fn blocks(&self) -> u32 {
        self.data_blocks.saturating_add(self.index_blocks)
    }
}

/// The sparse index of a run. Clones share it.
#[derive(Clone, Debug)]
pub struct Run<const N: usize> {
    meta: RunMeta,
    /// Per data block its first row, then the run's last row; each with the number of rows before it. Empty for an empty run.
    fences: Arc<[(Row<N>, u64)]>,
}

impl<const N: usize> Run<N> {
    /// A new run and its index blocks.
    pub(crate) fn build(fences: Vec<(Row<N>, u64)>, rows: u64) -> (Self, Vec<Bytes>) {
        let encode = |fences: &[(Row<N>, u64)]| {
            let (rows, counts): (Vec<_>, Vec<_>) = fences.iter().map(|(row, before)| (*row, [*before])).unzip();
            let rows = Block::encode(&rows);
            let mut out = Vec::new();
            out.put_u32_le(rows.len() as u32);
            out.put(rows);
            out.put(Block::encode(&counts));
            Bytes::from(out)
        };
        let blocks: Vec<_> = fences.chunks(INDEX_BLOCK_ROWS).map(encode).collect();
        let data_blocks = fences.len().saturating_sub(1) as u32;
        let meta = RunMeta { rows, data_blocks, index_blocks: blocks.len() as u32 };
        (Self { meta, fences: fences.into() }, blocks)
    }

    /// Opens a run from the blocks of [`RunMeta::index_range`].
    ///
    /// # Errors
    /// A block is malformed, or the blocks do not match `meta`.
    pub fn open(meta: RunMeta, index_blocks: &[Bytes]) -> Result<Self, CorruptRun> {
        let mut fences = Vec::new();
        for mut bytes in index_blocks.iter().cloned() {
            let split = bytes.try_get_u32_le().map_err(|_| CorruptRun)? as usize;
            if split > bytes.len() {
                return Err(CorruptRun);
            }
            let rows = Block::<N>::parse(bytes.split_to(split))?;
            let counts = Block::<1>::parse(bytes)?;
            if rows.len() != counts.len() || rows.len() > INDEX_BLOCK_ROWS {
                return Err(CorruptRun);
            }
            fences.extend((0..rows.len()).map(|index| (rows.row(index), counts.row(index)[0])));
        }
        let rows = fences.last().map_or(0, |(_, before)| before.saturating_add(1));
        if fences.len().saturating_sub(1) != meta.data_blocks as usize || rows != meta.rows {
            return Err(CorruptRun);
        }
        Ok(Self { meta, fences: fences.into() })
    }

    pub fn meta(&self) -> RunMeta {
        self.meta
    }

    pub fn first(&self) -> Option<Row<N>> {
        self.fences.first().map(|(row, _)| *row)
    }

    pub fn last(&self) -> Option<Row<N>> {
        self.fences.last().map(|(row, _)| *row)
    }

    pub fn memory_bytes(&self) -> usize {
        size_of_val(&*self.fences)
    }

    /// The first block that may hold a row not below `from`; `None` if there is no such row.
    pub fn seek(&self, from: &Row<N>) -> Option<u32> {
        let below = self.block_fences().partition_point(|(first, _)| first < from);
        (self.last()? >= *from).then(|| below.saturating_sub(1) as u32)
    }

    /// The blocks that may hold rows whose first word is `word`: at most one, unless the writer had to split such a group.
    pub fn blocks_of(&self, word: u64) -> Range<u32> {
        let fences = self.block_fences();
        let start = fences.partition_point(|(first, _)| first[0] < word) as u32;
        let end = fences.partition_point(|(first, _)| first[0] <= word) as u32;
        let Some(before) = start.checked_sub(1) else { return 0..end };
        let was_split = self.rows_before(start) - self.rows_before(before) > GROUP_ROWS_MAX as u64;
        if start == end || was_split { before..end } else { start..end }
    }

    /// The number of rows in the blocks before `block`.
    pub fn rows_before(&self, block: u32) -> u64 {
        self.block_fences().get(block as usize).map_or(self.meta.rows, |(_, before)| *before)
    }

    fn block_fences(&self) -> &[(Row<N>, u64)] {
        &self.fences[..self.meta.data_blocks as usize]
    }
}
