//! The outcomes of finished transactions, at two bits each, so that a commit can be repeated long after it succeeded.
//!
//! A row holds a block of consecutive sequence numbers. Beyond [`BLOCKS_MAX`] rows the oldest is dropped.

use super::rows::numbered_key;
use api::txn::Outcome;
use table::{Change, Table};

const OUTCOMES: u8 = b'o';
const BLOCK_BYTES: usize = 128;
const BLOCK_OUTCOMES: u64 = 4 * BLOCK_BYTES as u64;
/// About 33 million outcomes.
const BLOCKS_MAX: usize = if cfg!(test) { 4 } else { 1 << 16 };

const COMMITTED: u8 = 1;
const ABORTED: u8 = 2;

#[derive(Debug)]
pub(super) struct Outcomes {
    blocks: usize,
}

/// The key of an outcome's row, its byte there, and its shift in that byte.
fn locate(sequence: u64) -> ([u8; 9], usize, u64) {
    let byte = usize::try_from(sequence % BLOCK_OUTCOMES / 4).unwrap_or(0);
    (numbered_key(OUTCOMES, sequence / BLOCK_OUTCOMES), byte, sequence % 4 * 2)
}

impl Outcomes {
    pub(super) fn open(table: &Table) -> Self {
        Self { blocks: table.rows(&[OUTCOMES]).count() }
    }

    pub(super) fn get(table: &Table, sequence: u64) -> Option<Outcome> {
        let (key, byte, shift) = locate(sequence);
        match table.get(&key)?.get(byte)? >> shift & 3 {
            COMMITTED => Some(Outcome::Commit),
            ABORTED => Some(Outcome::Abort),
            _ => None,
        }
    }

    /// Stores an outcome, atomically with another change.
    pub(super) fn record(&mut self, table: &mut Table, sequence: u64, outcome: Outcome, with: Change<'_>) {
        let (key, byte, shift) = locate(sequence);
        let stored: Option<[u8; BLOCK_BYTES]> = table.get(&key).and_then(|block| block.try_into().ok());
        if stored.is_none() && self.blocks < BLOCKS_MAX {
            self.blocks += 1;
        } else if stored.is_none() {
            let oldest = table.rows(&[OUTCOMES]).next().map(|(key, _)| key.to_vec()).unwrap_or_default();
            table.write(&[Change::Remove(&oldest)]);
        }
        let mut block = stored.unwrap_or([0; BLOCK_BYTES]);
        block[byte] |= if outcome == Outcome::Commit { COMMITTED } else { ABORTED } << shift;
        table.write(&[Change::Put(&key, &block), with]);
    }
}
