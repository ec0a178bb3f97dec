//! External sort of the winners' locations, from hash order into log order. Full buffers are spilled to one temporary ledger.

use crate::keys::ledgers::Feeder;
use crate::keys::row::Location;
use crate::runs::{Merge, RunReader, RunWriter};
use base::LedgerId;
use bytes::Bytes;

#[derive(Debug)]
pub(crate) struct Sorter {
    buffer: Vec<Location>,
    buffer_rows: usize,
    /// The spilled runs, each with the entry id of its first block.
    spilled: Vec<(RunReader<3>, u32)>,
    next_block: u32,
    blocks: Vec<Bytes>,
}

impl Sorter {
    pub(crate) fn new(buffer_rows: usize) -> Self {
        Self { buffer: Vec::new(), buffer_rows, spilled: Vec::new(), next_block: 0, blocks: Vec::new() }
    }

    pub(crate) fn push(&mut self, location: Location) {
        if self.buffer.len() >= self.buffer_rows {
            self.sort_buffer();
            let mut writer = RunWriter::new(self.buffer.len() as u64);
            self.buffer.drain(..).for_each(|location| writer.push(location));
            let (run, blocks) = writer.finish();
            self.spilled.push((RunReader::new(&run, [0; 3]), self.next_block));
            self.next_block += run.meta().data_blocks;
            self.blocks.extend(blocks.into_iter().take(run.meta().data_blocks as usize));
        }
        self.buffer.push(location);
    }

    /// Must follow the last push.
    pub(crate) fn sort_buffer(&mut self) {
        self.buffer.sort_unstable();
    }

    /// The next blocks of the temporary ledger.
    pub(crate) fn take_blocks(&mut self) -> Vec<Bytes> {
        std::mem::take(&mut self.blocks)
    }

    /// All locations in order. `ledger` holds the blocks, if there were any.
    pub(crate) fn into_merge(self, ledger: Option<LedgerId>) -> (Merge<3>, Feeder) {
        let sources = self.spilled.iter().filter_map(|(_, base)| Some((ledger?, *base))).collect();
        let readers = self.spilled.into_iter().map(|(reader, _)| reader).chain([RunReader::of_rows(self.buffer)]);
        (Merge::new(readers.collect()), Feeder::new(sources))
    }
}
