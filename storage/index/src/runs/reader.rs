//! Sequential reading of one run, and the k-way merge of several. The caller reads the blocks and decides how far to read ahead.

use crate::runs::block::{Block, CorruptRun, Row};
use crate::runs::run::Run;
use bytes::Bytes;
use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};
use std::ops::Range;

/// The next item of a reader or a merge.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Next<T> {
    Row(T),
    /// This source needs a block first. A lone [`RunReader`] is source 0.
    Starved {
        source: usize,
    },
    End,
}

/// Reads rows in ascending order.
#[derive(Clone, Debug)]
pub struct RunReader<const N: usize> {
    from: Row<N>,
    wanted: Range<u32>,
    /// The decoded rows of the current block; empty only if `blocks` is.
    rows: VecDeque<Row<N>>,
    blocks: VecDeque<Block<N>>,
}

impl<const N: usize> RunReader<N> {
    /// A reader of the rows that are not below `from`.
    pub fn new(run: &Run<N>, from: Row<N>) -> Self {
        let end = run.meta().data_blocks;
        Self { from, wanted: run.seek(&from).unwrap_or(end)..end, rows: VecDeque::new(), blocks: VecDeque::new() }
    }

    /// A reader of sorted rows in memory.
    pub fn of_rows(rows: Vec<Row<N>>) -> Self {
        Self { from: [0; N], wanted: 0..0, rows: rows.into(), blocks: VecDeque::new() }
    }

    /// The data blocks that have not been fed.
    pub fn wanted(&self) -> Range<u32> {
        self.wanted.clone()
    }

    /// Blocks that were fed and are not fully consumed.
    pub fn buffered_blocks(&self) -> usize {
        self.blocks.len() + usize::from(!self.rows.is_empty())
    }

    /// Takes the first wanted block, and ignores any other.
    ///
    /// # Errors
    /// The block is malformed.
    pub fn feed(&mut self, number: u32, block: Bytes) -> Result<(), CorruptRun> {
        if number == self.wanted.start && !self.wanted.is_empty() {
            self.blocks.push_back(Block::parse(block)?);
            self.wanted.start += 1;
            self.refill();
        }
        Ok(())
    }

    pub fn peek(&self) -> Next<Row<N>> {
        match self.rows.front() {
            Some(row) => Next::Row(*row),
            None if self.wanted.is_empty() => Next::End,
            None => Next::Starved { source: 0 },
        }
    }

    pub fn pop(&mut self) -> Next<Row<N>> {
        let next = self.peek();
        self.rows.pop_front();
        self.refill();
        next
    }

    fn is_starved(&self) -> bool {
        self.rows.is_empty() && !self.wanted.is_empty()
    }

    fn refill(&mut self) {
        while self.rows.is_empty()
            && let Some(block) = self.blocks.pop_front()
        {
            self.rows.extend(block.rows_from(&self.from));
        }
    }
}

/// Merges readers. Equal rows are all returned, the lowest source first.
#[derive(Clone, Debug)]
pub struct Merge<const N: usize> {
    sources: Vec<RunReader<N>>,
    /// The first row of every source that has not ended. Empty if a source is starved or may have changed.
    heads: BinaryHeap<Reverse<(Row<N>, usize)>>,
}

impl<const N: usize> Merge<N> {
    pub fn new(sources: Vec<RunReader<N>>) -> Self {
        Self { sources, heads: BinaryHeap::new() }
    }

    pub fn sources(&self) -> &[RunReader<N>] {
        &self.sources
    }

    /// # Panics
    /// If there is no such source.
    pub fn source_mut(&mut self, source: usize) -> &mut RunReader<N> {
        self.heads.clear();
        &mut self.sources[source]
    }

    /// The lowest row and its source.
    pub fn peek(&self) -> Next<(usize, Row<N>)> {
        if let Some(Reverse((row, source))) = self.heads.peek() {
            return Next::Row((*source, *row));
        }
        if let Some(source) = self.sources.iter().position(RunReader::is_starved) {
            return Next::Starved { source };
        }
        first_rows(&self.sources).min().map_or(Next::End, |(row, source)| Next::Row((source, row)))
    }

    pub fn pop(&mut self) -> Next<(usize, Row<N>)> {
        let next = self.peek();
        let Next::Row((source, _)) = next else { return next };
        if self.heads.is_empty() {
            self.heads.extend(first_rows(&self.sources).map(Reverse));
        }
        self.heads.pop();
        self.sources[source].pop();
        match self.sources[source].peek() {
            Next::Row(row) => self.heads.push(Reverse((row, source))),
            Next::Starved { .. } => self.heads.clear(),
            Next::End => (),
        }
        next
    }
}

fn first_rows<const N: usize>(sources: &[RunReader<N>]) -> impl Iterator<Item = (Row<N>, usize)> {
    sources.iter().enumerate().filter_map(|(source, reader)| Some((*reader.rows.front()?, source)))
}
