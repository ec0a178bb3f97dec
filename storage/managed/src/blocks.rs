//! Block cache for catch-up reads and read-ahead.
//!
//! **Invariants**
//! - I1  a block is consecutive in the log and never empty; no rank is in two blocks.
//! - I2  `bytes` is the sum of the costs of the entries held.
//! - I3  after unread blocks were evicted, read-ahead pauses until readers have read [`WASTE_PENALTY`] times as many bytes.
//!
//! **Out of scope**  Fetching and the memory budget (`reads`).

use crate::Entry;
use crate::cache::{cost, take_within};

/// Bounds the bytes that are read twice to a quarter of those that are used, plus one read-ahead window.
const WASTE_PENALTY: u64 = 4;

#[derive(Debug)]
struct Block {
    first_rank: u64,
    entries: Vec<Entry>,
    bytes: u64,
    last_used: u64,
    /// The first rank that no reader has read.
    unread_from: u64,
}

impl Block {
    fn end_rank(&self) -> u64 {
        self.first_rank + self.entries.len() as u64
    }

    /// The bytes of the unread entries before `rank`, by the mean entry size.
    fn unread_bytes_before(&self, rank: u64) -> u64 {
        self.bytes * rank.saturating_sub(self.unread_from) / self.entries.len() as u64
    }
}

/// The result of a cache hit.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct BlockRead {
    pub(crate) entries: Vec<Entry>,
    /// The first rank after the block.
    pub(crate) block_end: u64,
    /// Whether the reader is past the middle of the block, which triggers read-ahead.
    pub(crate) past_middle: bool,
}

/// A small LRU cache of blocks.
#[derive(Debug, Default)]
pub(crate) struct Blocks {
    blocks: Vec<Block>,
    bytes: u64,
    clock: u64,
    evicted: u64,
    /// Bytes that readers must read before read-ahead resumes (I3).
    penalty: u64,
}

impl Blocks {
    /// Caches entries starting at `first_rank`, without those that other blocks already contain.
    pub(crate) fn insert(&mut self, mut first_rank: u64, mut entries: Vec<Entry>) {
        while let Some(block) = self.block_at(first_rank) {
            let held = usize::try_from(block.end_rank() - first_rank).unwrap_or(usize::MAX).min(entries.len());
            first_rank = block.end_rank();
            entries.drain(..held);
        }
        if let Some(next) = self.next_after(first_rank) {
            entries.truncate(usize::try_from(next - first_rank).unwrap_or(usize::MAX));
        }
        if entries.is_empty() {
            return; // I1
        }
        let bytes = entries.iter().map(cost).sum();
        self.bytes += bytes;
        self.clock += 1;
        self.blocks.push(Block { first_rank, entries, bytes, last_used: self.clock, unread_from: first_rank });
    }

    /// The start of the first block after this rank.
    pub(crate) fn next_after(&self, rank: u64) -> Option<u64> {
        self.blocks.iter().map(|block| block.first_rank).filter(|first| *first > rank).min()
    }

    fn block_at(&self, rank: u64) -> Option<&Block> {
        self.blocks.iter().find(|block| (block.first_rank..block.end_rank()).contains(&rank))
    }

    pub(crate) fn get(&mut self, rank: u64, entries_max: u32, bytes_max: u64) -> Option<BlockRead> {
        self.clock += 1;
        let clock = self.clock;
        let block = self.blocks.iter_mut().find(|block| (block.first_rank..block.end_rank()).contains(&rank))?;
        block.last_used = clock;
        let start = usize::try_from(rank - block.first_rank).unwrap_or(0);
        let entries = take_within(block.entries[start..].iter(), entries_max, bytes_max);
        let past_middle = (start + entries.len()) * 2 >= block.entries.len();
        let block_end = block.end_rank();
        self.record_read(rank + entries.len() as u64);
        Some(BlockRead { entries, block_end, past_middle })
    }

    /// Records that a reader has read up to `end_rank`, exclusive.
    pub(crate) fn record_read(&mut self, end_rank: u64) {
        let holds_last = |block: &&mut Block| block.first_rank < end_rank && end_rank <= block.end_rank();
        let Some(block) = self.blocks.iter_mut().find(holds_last) else { return };
        self.penalty = self.penalty.saturating_sub(block.unread_bytes_before(end_rank));
        block.unread_from = block.unread_from.max(end_rank);
    }

    /// Whether no read-ahead penalty is outstanding (I3).
    pub(crate) fn may_read_ahead(&self) -> bool {
        self.penalty == 0
    }

    /// Like [`Self::evict_to`], when other logs need the memory. Unread bytes incur the read-ahead penalty (I3).
    pub(crate) fn evict_under_pressure(&mut self, bytes: u64) {
        let unread = |all: &Self| all.blocks.iter().map(|b| b.unread_bytes_before(b.end_rank())).sum::<u64>();
        let before = unread(self);
        self.evict_to(bytes);
        self.penalty += WASTE_PENALTY * (before - unread(self));
    }

    /// Drops the blocks that were read to their end and end at or before `rank`.
    pub(crate) fn evict_read_before(&mut self, rank: u64) {
        self.evict_where(|block| block.end_rank() <= rank.min(block.unread_from));
    }

    /// The first uncached rank at or after `rank` and the bytes cached before it; `None` if those reach `bytes`. The blocks
    /// passed are marked as recently used, because their reader is approaching.
    pub(crate) fn gap_within(&mut self, mut rank: u64, bytes: u64) -> Option<(u64, u64)> {
        let mut held = 0;
        while let Some(block) = self.blocks.iter_mut().find(|b| (b.first_rank..b.end_rank()).contains(&rank)) {
            rank = block.end_rank();
            block.last_used = self.clock;
            held += block.bytes;
            if held >= bytes {
                return None;
            }
        }
        Some((rank, held))
    }

    #[cfg(test)]
    fn holds(&self, rank: u64) -> bool {
        self.block_at(rank).is_some()
    }

    /// Drops least recently used blocks until at most `bytes` are held.
    pub(crate) fn evict_to(&mut self, bytes: u64) {
        while self.bytes > bytes {
            let oldest =
                self.blocks.iter().enumerate().min_by_key(|(_, block)| block.last_used).map(|(index, _)| index);
            let Some(index) = oldest else { panic!("Blocks I2: {} bytes of no block", self.bytes) };
            let block = self.blocks.swap_remove(index);
            self.bytes -= block.bytes;
            self.evicted += block.entries.len() as u64;
        }
    }

    /// Drops blocks that end at or before `rank`.
    pub(crate) fn evict_before(&mut self, rank: u64) {
        self.evict_where(|block| block.end_rank() <= rank);
    }

    fn evict_where(&mut self, is_evicted: impl Fn(&Block) -> bool) {
        for block in self.blocks.extract_if(.., |block| is_evicted(block)) {
            self.bytes -= block.bytes;
            self.evicted += block.entries.len() as u64;
        }
    }

    /// Entries evicted since the last call.
    pub(crate) fn take_evicted(&mut self) -> u64 {
        std::mem::take(&mut self.evicted)
    }

    /// Frees unused capacity.
    pub(crate) fn shrink(&mut self) {
        self.blocks.shrink_to_fit();
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::{EntryData, LedgerId, Position};

    fn entries(ranks: std::ops::Range<i64>) -> Vec<Entry> {
        ranks.map(|n| Entry { position: Position::new(LedgerId(1), n), data: EntryData::default() }).collect()
    }

    #[test]
    fn no_rank_is_kept_twice() {
        let mut blocks = Blocks::default();
        blocks.insert(10, entries(10..20));
        blocks.insert(5, entries(5..15));
        blocks.insert(12, entries(12..30));
        let read = blocks.get(5, 100, u64::MAX).unwrap();
        assert_eq!((read.entries.len(), read.block_end, read.past_middle), (5, 10, true));
        assert_eq!(blocks.get(19, 100, u64::MAX).unwrap().block_end, 20);
        assert_eq!(blocks.get(20, 100, u64::MAX).unwrap().entries.len(), 10);
        assert_eq!(blocks.bytes(), 25 * cost(&entries(0..1)[0]));
    }

    #[test]
    fn the_least_recently_used_block_leaves_first() {
        let mut blocks = Blocks::default();
        blocks.insert(0, entries(0..4));
        let one = blocks.bytes();
        blocks.insert(4, entries(4..8));
        blocks.get(0, 1, 1);
        blocks.evict_to(one);
        assert!(blocks.holds(0) && !blocks.holds(4));
        blocks.evict_before(4);
        assert_eq!(blocks.bytes(), 0);
    }

    #[test]
    fn gap_search_stops_at_a_gap_or_the_limit_and_refreshes_blocks() {
        let mut blocks = Blocks::default();
        blocks.insert(4, entries(4..8));
        let one = blocks.bytes();
        blocks.insert(0, entries(0..4));
        blocks.insert(8, entries(8..12));
        assert_eq!([2 * one, 2 * one + 1].map(|bytes| blocks.gap_within(4, bytes)), [None, Some((12, 2 * one))]);
        assert_eq!(blocks.gap_within(12, 0), Some((12, 0)), "at least one block is always read ahead");
        blocks.evict_to(2 * one);
        assert!(blocks.holds(4) && !blocks.holds(0));
    }

    #[test]
    fn evicting_unread_entries_suspends_read_ahead() {
        let mut blocks = Blocks::default();
        blocks.insert(0, entries(0..10));
        blocks.get(0, 10, u64::MAX);
        blocks.evict_under_pressure(0);
        assert!(blocks.may_read_ahead(), "everything was read");
        blocks.insert(10, entries(10..20));
        blocks.get(10, 8, u64::MAX);
        blocks.evict_under_pressure(0);
        blocks.insert(18, entries(18..40));
        blocks.get(18, 7, u64::MAX);
        assert!(!blocks.may_read_ahead(), "I3");
        blocks.get(25, 1, u64::MAX);
        assert!(blocks.may_read_ahead());
    }

    #[test]
    fn passing_the_middle_of_a_block_triggers_read_ahead() {
        let mut blocks = Blocks::default();
        blocks.insert(0, entries(0..10));
        assert!(!blocks.get(0, 4, u64::MAX).unwrap().past_middle);
        assert!(blocks.get(4, 1, u64::MAX).unwrap().past_middle);
    }
}
