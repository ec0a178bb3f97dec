//! Writes a run: ascending rows in, blocks out.
//!
//! **Invariants**
//! - I1  rows with the same first word are in one block, unless there are more than [`GROUP_ROWS_MAX`].
//!
//! **Tests**  `tests.rs`.

use crate::runs::block::{Block, Row};
use crate::runs::run::{GROUP_ROWS_MAX, Run};
use bytes::Bytes;

const BLOCK_ROWS_MIN: u64 = 256;
const BLOCK_ROWS_MAX: u64 = 16_384;
/// Blocks grow so that the sparse index has at most this many rows.
const BLOCKS_TARGET: u64 = 65_536;

/// Builds the blocks of one run.
#[derive(Debug)]
pub struct RunWriter<const N: usize> {
    block_rows: usize,
    open: Vec<Row<N>>,
    fences: Vec<(Row<N>, u64)>,
    /// Rows in finished blocks.
    rows: u64,
    blocks: Vec<Bytes>,
    pending_bytes: usize,
}

impl<const N: usize> RunWriter<N> {
    /// `expected_rows` is an estimate that determines the block size.
    pub fn new(expected_rows: u64) -> Self {
        let block_rows = (expected_rows / BLOCKS_TARGET).clamp(BLOCK_ROWS_MIN, BLOCK_ROWS_MAX) as usize;
        Self { block_rows, open: Vec::new(), fences: Vec::new(), rows: 0, blocks: Vec::new(), pending_bytes: 0 }
    }

    /// Adds a row, which must not be below the previous one.
    pub fn push(&mut self, row: Row<N>) {
        if let Some(last) = self.open.last() {
            debug_assert!(*last <= row, "rows must ascend");
            let overflow = if last[0] == row[0] { GROUP_ROWS_MAX } else { 0 }; // I1
            if self.open.len() >= self.block_rows + overflow {
                self.finish_block();
            }
        }
        self.open.push(row);
    }

    /// The size of the blocks that [`Self::take_blocks`] returns.
    pub fn pending_bytes(&self) -> usize {
        self.pending_bytes
    }

    /// The next finished blocks.
    pub fn take_blocks(&mut self) -> Vec<Bytes> {
        self.pending_bytes = 0;
        std::mem::take(&mut self.blocks)
    }

    /// The run and its remaining blocks.
    pub fn finish(mut self) -> (Run<N>, Vec<Bytes>) {
        if let Some(last) = self.open.last().copied() {
            self.finish_block();
            self.fences.push((last, self.rows - 1));
        }
        let (run, index_blocks) = Run::build(self.fences, self.rows);
        self.blocks.extend(index_blocks);
        (run, self.blocks)
    }

    fn finish_block(&mut self) {
        let block = Block::encode(&self.open);
        self.fences.push((self.open[0], self.rows));
        self.rows += self.open.len() as u64;
        self.pending_bytes += block.len();
        self.blocks.push(block);
        self.open.clear();
    }
}
