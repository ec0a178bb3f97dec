//! Compact sets of positions: the entries of an open transaction, and all aborted entries.
//!
//! A block holds up to [`BLOCK_RUNS_MAX`] runs of one ledger in about two bytes each. Its key is its first position, and its
//! bytes are shared with the owner record that stores it.
//!
//! **Invariants**
//! - I1  a block of a [`PositionSet`] ends before the key of the next one.

use base::{LedgerId, Position, varint};
use bytes::Bytes;
use std::collections::{BTreeMap, VecDeque};

pub(super) const BLOCK_RUNS_MAX: usize = 128;

/// Consecutive entries of one ledger; `last` is inclusive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Run {
    pub ledger: LedgerId,
    pub first: i64,
    pub last: i64,
}

impl Run {
    pub fn start(self) -> Position {
        Position::new(self.ledger, self.first)
    }

    pub fn end(self) -> Position {
        Position::new(self.ledger, self.last)
    }

    pub(super) fn of(position: Position) -> Self {
        Self { ledger: position.ledger, first: position.entry.0, last: position.entry.0 }
    }
}

/// Appends a run that starts no earlier than the last one, and merges the two if they touch.
pub(super) fn push_run(runs: &mut Vec<Run>, run: Run) {
    match runs.last_mut() {
        Some(last) if last.ledger == run.ledger && run.first <= last.last + 1 => last.last = last.last.max(run.last),
        Some(_) | None => runs.push(run),
    }
}

pub(super) type Block = (Position, Bytes);

/// Encodes ascending, disjoint runs in blocks of about equal size.
pub(super) fn encode_blocks(runs: &[Run]) -> impl Iterator<Item = Block> + '_ {
    let by_ledger = runs.chunk_by(|one, next| one.ledger == next.ledger);
    by_ledger.flat_map(|runs| runs.chunks(runs.len().div_ceil(runs.len().div_ceil(BLOCK_RUNS_MAX)))).map(|runs| {
        let mut bytes = Vec::new();
        let mut at = runs[0].first;
        for run in runs {
            varint::put(&mut bytes, (run.first - at).cast_unsigned());
            varint::put(&mut bytes, (run.last - run.first).cast_unsigned());
            at = run.last;
        }
        (runs[0].start(), Bytes::from(bytes.into_boxed_slice()))
    })
}

pub(super) fn decode_block(key: Position, mut bytes: &[u8]) -> impl Iterator<Item = Run> + '_ {
    let mut at = key.entry.0;
    std::iter::from_fn(move || {
        let first = at + varint::take(&mut bytes).ok()?.cast_signed();
        at = first + varint::take(&mut bytes).ok()?.cast_signed();
        Some(Run { ledger: key.ledger, first, last: at })
    })
}

/// A set of positions.
#[derive(Debug, Default)]
pub struct PositionSet {
    blocks: BTreeMap<Position, Bytes>,
    /// No member is greater; keeps lookups at the tail of the log cheap.
    last: Option<Position>,
}

impl PositionSet {
    pub(super) fn block_count(&self) -> usize {
        self.blocks.len()
    }

    pub fn last(&self) -> Option<Position> {
        self.last
    }

    /// The run that contains `position`.
    pub fn run_of(&self, position: Position) -> Option<Run> {
        self.last.filter(|last| position <= *last)?;
        let (key, bytes) = self.blocks.range(..=position).next_back()?;
        decode_block(*key, bytes).find(|run| run.end() >= position).filter(|run| run.start() <= position)
    }

    /// The runs that end at or after `from`, ascending.
    pub fn runs_from(&self, from: Position) -> impl Iterator<Item = Run> + '_ {
        let start = self.blocks.range(..=from).next_back().map_or(from, |(key, _)| *key);
        let runs = self.blocks.range(start..).flat_map(|(key, bytes)| decode_block(*key, bytes));
        runs.skip_while(move |run| run.end() < from)
    }

    /// Adds a stored block, or replaces the one with its key.
    pub(super) fn restore(&mut self, (key, bytes): Block) {
        self.last = self.last.max(decode_block(key, &bytes).last().map(Run::end));
        self.blocks.insert(key, bytes);
    }

    /// Adds ascending runs, and returns the blocks that changed.
    pub(super) fn insert(&mut self, runs: Vec<Run>) -> Vec<Block> {
        let mut runs = VecDeque::from(runs);
        let mut changed = Vec::new();
        while let Some(start) = runs.front().map(|run| run.start()) {
            let in_ledger = |(key, _): &(&Position, &Bytes)| key.ledger == start.ledger;
            let block = self.blocks.range(..=start).next_back().filter(in_ledger);
            let next = self.blocks.range(start.next()..).next().filter(in_ledger);
            let end = next.map_or(i64::MAX, |(key, _)| key.entry.0 - 1); // I1
            let mut all: Vec<Run> = block.into_iter().flat_map(|(key, bytes)| decode_block(*key, bytes)).collect();
            while let Some(run) = runs.pop_front_if(|run| run.ledger == start.ledger && run.first <= end) {
                if run.last > end {
                    runs.push_front(Run { first: end + 1, ..run });
                }
                all.push(Run { last: run.last.min(end), ..run });
            }
            all.sort_unstable();
            let mut merged = Vec::with_capacity(all.len());
            all.into_iter().for_each(|run| push_run(&mut merged, run));
            for block in encode_blocks(&merged) {
                self.restore(block.clone());
                changed.push(block);
            }
        }
        changed
    }

    /// Removes the first block if it ends before `position`, and returns its key.
    pub(super) fn pop_before(&mut self, position: Position) -> Option<Position> {
        let first = self.blocks.first_entry()?;
        decode_block(*first.key(), first.get()).last().filter(|run| run.end() < position)?;
        let (key, _) = first.remove_entry();
        self.last = self.last.filter(|_| !self.blocks.is_empty());
        Some(key)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::Rng;
    use std::collections::BTreeSet;

    fn members(runs: impl Iterator<Item = Run>) -> Vec<Position> {
        runs.flat_map(|run| (run.first..=run.last).map(move |entry| Position::new(run.ledger, entry))).collect()
    }

    #[test]
    fn overlapping_insertions_in_any_order_equal_a_plain_set() {
        let mut rng = Rng::new(3);
        let mut set = PositionSet::default();
        let mut stored = PositionSet::default();
        let mut model = BTreeSet::new();
        for _ in 0..1_500 {
            let ledger = LedgerId(rng.range(1, 2));
            let first = rng.range(0, 4_000).cast_signed();
            let run = Run { ledger, first, last: first + rng.range(0, 3).cast_signed() };
            model.extend(members([run].into_iter()));
            set.insert(vec![run]).into_iter().for_each(|block| stored.restore(block));
        }
        assert_eq!(members(stored.runs_from(Position::EARLIEST)), Vec::from_iter(model.iter().copied()));
        for position in members([1, 2].map(|id| Run { ledger: LedgerId(id), first: 0, last: 4_010 }).into_iter()) {
            assert_eq!(set.run_of(position).is_some(), model.contains(&position), "{position}");
        }
    }

    #[test]
    fn a_separate_entry_costs_about_two_bytes() {
        let mut set = PositionSet::default();
        set.insert((0..100_000).map(|entry| Run::of(Position::new(LedgerId(1), entry * 3))).collect());
        assert_eq!(set.blocks.values().map(Bytes::len).sum::<usize>(), 200_000);
        assert!(set.blocks.len() < 800);
        while set.pop_before(Position::new(LedgerId(2), 0)).is_some() {}
        assert_eq!((set.last(), set.blocks.len()), (None, 0));
    }
}
