//! The outcomes of finished transactions, at two bits each, so that a commit can be repeated long after it succeeded.
//!
//! A row holds a block of consecutive keys. Beyond a number of rows, the oldest is dropped. The keys of a transaction log come from many
//! coordinators and say nothing about age, so there a block is followed by its serial number.

use super::rows::numbered_key;
use api::txn::Outcome;
use std::collections::VecDeque;
use table::{Change, Table, Version};

const OUTCOMES: u8 = b'o';
const BLOCK_BYTES: usize = 128;
const BLOCK_OUTCOMES: u64 = 4 * BLOCK_BYTES as u64;
/// About 33 million outcomes.
const BLOCKS_MAX: usize = if cfg!(test) { 4 } else { 1 << 16 };
/// A transaction log needs an outcome only until a region's coordinator has it.
const LOG_BLOCKS_MAX: usize = if cfg!(test) { 4 } else { 1 << 10 };

const COMMITTED: u8 = 1;
const ABORTED: u8 = 2;

#[derive(Debug)]
pub(super) struct Outcomes {
    /// The keys of the rows, oldest first.
    blocks: VecDeque<[u8; 9]>,
    /// Of the newest block; `None` in a region's coordinator.
    serial: Option<u64>,
}

/// The key of an outcome's row, its byte there, and its shift in that byte.
fn locate(key: u64) -> ([u8; 9], usize, u64) {
    let byte = usize::try_from(key % BLOCK_OUTCOMES / 4).unwrap_or(0);
    (numbered_key(OUTCOMES, key / BLOCK_OUTCOMES), byte, key % 4 * 2)
}

fn serial_of(block: &[u8]) -> u64 {
    block.get(BLOCK_BYTES..).and_then(|serial| serial.try_into().ok()).map_or(0, u64::from_be_bytes)
}

impl Outcomes {
    pub(super) fn open(table: &Table, is_of_log: bool) -> Self {
        let rows = table.rows(&[OUTCOMES]).filter_map(|(key, block)| Some((serial_of(block), key.try_into().ok()?)));
        let mut by_age: Vec<(u64, [u8; 9])> = rows.collect();
        by_age.sort_unstable();
        let serial = is_of_log.then(|| by_age.last().map_or(0, |(serial, _)| *serial));
        Self { blocks: by_age.into_iter().map(|(_, key)| key).collect(), serial }
    }

    pub(super) fn get(table: &Table, key: u64) -> Option<Outcome> {
        let (row, byte, shift) = locate(key);
        match table.get(&row)?.get(byte)? >> shift & 3 {
            COMMITTED => Some(Outcome::Commit),
            ABORTED => Some(Outcome::Abort),
            _ => None,
        }
    }

    /// Stores an outcome, atomically with another change.
    pub(super) fn record(&mut self, table: &mut Table, key: u64, outcome: Outcome, with: Change<'_>) -> Version {
        let (row, byte, shift) = locate(key);
        let stored = table.get(&row).filter(|block| block.len() >= BLOCK_BYTES).map(<[u8]>::to_vec);
        let mut block = stored.unwrap_or_else(|| self.add_block(row, table));
        let bits = if outcome == Outcome::Commit { COMMITTED } else { ABORTED };
        block[byte] = block[byte] & !(3 << shift) | bits << shift;
        table.write(&[Change::Put(&row, &block), with])
    }

    fn add_block(&mut self, row: [u8; 9], table: &mut Table) -> Vec<u8> {
        let blocks_max = if self.serial.is_some() { LOG_BLOCKS_MAX } else { BLOCKS_MAX };
        if self.blocks.len() >= blocks_max
            && let Some(oldest) = self.blocks.pop_front()
        {
            table.write(&[Change::Remove(&oldest)]);
        }
        self.blocks.push_back(row);

        let mut block = vec![0; BLOCK_BYTES];
        if let Some(serial) = &mut self.serial {
            *serial += 1;
            block.extend(serial.to_be_bytes());
        }
        block
    }
}
