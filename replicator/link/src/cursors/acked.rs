//! Set of acknowledged entries: ranges of fully acknowledged entries, and partially acknowledged batches.
//!
//! **Invariants**
//! - I1  no entry is both fully and partially acknowledged; a partial one has at least one unacknowledged message.

use crate::cursors::FrameError;
use crate::cursors::varint::{put, put_entry, put_position, take, take_count, take_entry, take_position};
use base::{IntervalSet, LedgerId, Position, RegionId};
use std::collections::BTreeMap;

/// Bitset of a batch: bit *i* is set if message *i* is not acknowledged.
pub type UnackedBits = Vec<i64>;

/// Maximum number of bitset words per batch in a frame.
const WORDS_MAX: usize = 1 << 14;

/// Acknowledged entries, by local position in one log or by origin position in any number of regions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AckedSet {
    whole: BTreeMap<LedgerId, IntervalSet>,
    partial: BTreeMap<Position, UnackedBits>,
    /// Total bitset words in `partial`.
    words: usize,
}

fn trimmed(mut unacked: UnackedBits) -> UnackedBits {
    while unacked.last() == Some(&0) {
        unacked.pop();
    }
    unacked
}

impl AckedSet {
    pub fn is_empty(&self) -> bool {
        self.whole.is_empty() && self.partial.is_empty()
    }

    /// The size of the set: ranges, plus partial batches and their bitset words.
    pub fn weight(&self) -> usize {
        self.whole.values().map(IntervalSet::range_count).sum::<usize>() + self.partial.len() + self.words
    }

    /// Adds `start..=end` of one ledger.
    pub fn insert(&mut self, ledger: LedgerId, start: i64, end: i64) {
        if start > end {
            return;
        }
        self.whole.entry(ledger).or_default().insert(start, end);
        let from = Position::new(ledger, start);
        let to = Position::new(ledger, end);
        while let Some(position) = self.partial.range(from..=to).next().map(|(position, _)| *position) {
            self.remove_partial(position); // I1
        }
    }

    /// Adds a partial ack: at most the messages in `unacked` remain unacknowledged.
    pub fn insert_partial(&mut self, position: Position, unacked: UnackedBits) {
        if self.contains(position) {
            return;
        }
        let unacked = match self.remove_partial(position) {
            Some(before) => before.iter().zip(&unacked).map(|(one, other)| one & other).collect(),
            None => unacked,
        };
        match trimmed(unacked) {
            unacked if unacked.is_empty() => self.insert(position.ledger, position.entry.0, position.entry.0),
            unacked => {
                self.words += unacked.len();
                self.partial.insert(position, unacked);
            }
        }
    }

    fn remove_partial(&mut self, position: Position) -> Option<UnackedBits> {
        let unacked = self.partial.remove(&position)?;
        self.words -= unacked.len();
        Some(unacked)
    }

    /// Adds everything that the other set has.
    pub fn merge(&mut self, other: &Self) {
        other.ranges().for_each(|(ledger, start, end)| self.insert(ledger, start, end));
        other.partial().for_each(|(position, unacked)| self.insert_partial(position, unacked.clone()));
    }

    /// Whether the whole entry is acknowledged.
    pub fn contains(&self, position: Position) -> bool {
        self.whole.get(&position.ledger).is_some_and(|set| set.contains(position.entry.0))
    }

    /// The unacknowledged messages of a partially acknowledged entry.
    pub(crate) fn partial_at(&self, position: Position) -> Option<&UnackedBits> {
        self.partial.get(&position)
    }

    /// The fully acknowledged entries of one ledger.
    pub(crate) fn of_ledger(&self, ledger: LedgerId) -> Option<&IntervalSet> {
        self.whole.get(&ledger)
    }

    /// Ranges of whole entries, in order: ledger, first and last entry (inclusive).
    pub fn ranges(&self) -> impl Iterator<Item = (LedgerId, i64, i64)> + '_ {
        self.whole.iter().flat_map(|(ledger, set)| set.iter().map(|(start, end)| (*ledger, start, end)))
    }

    /// Partly acknowledged entries, in order.
    pub fn partial(&self) -> impl Iterator<Item = (Position, &UnackedBits)> + '_ {
        self.partial.iter().map(|(position, unacked)| (*position, unacked))
    }

    /// Removes and returns the entries of `region` up to `last`.
    pub fn take_up_to(&mut self, region: RegionId, last: Position) -> Self {
        let mut taken = Self::default();
        // The ledgers of several regions alternate if they have several tenures.
        let ledgers = self.whole.range(..=last.ledger).map(|(ledger, _)| *ledger);
        for ledger in ledgers.filter(|ledger| ledger.region() == region).collect::<Vec<_>>() {
            let Some(mut set) = self.whole.remove(&ledger) else { continue };
            let up_to = if ledger == last.ledger { last.entry.0 } else { i64::MAX };
            set.iter().for_each(|(start, end)| taken.insert(ledger, start, end.min(up_to)));
            set.remove_up_to(up_to);
            if !set.is_empty() {
                self.whole.insert(ledger, set);
            }
        }
        let batches = self.partial.range(..=last).map(|(position, _)| *position);
        for position in batches.filter(|position| position.ledger.region() == region).collect::<Vec<_>>() {
            if let Some(unacked) = self.remove_partial(position) {
                taken.insert_partial(position, unacked);
            }
        }
        taken
    }

    /// Removes and returns a subset of about `weight`, oldest ledgers first; at least one range or batch unless empty.
    pub fn take_chunk(&mut self, weight: usize) -> Self {
        if self.weight() <= weight {
            return std::mem::take(self);
        }
        let mut taken = Self::default();
        let mut room = weight.max(1);
        while room > 0
            && let Some(mut first) = self.whole.first_entry()
        {
            let ledger = *first.key();
            let ranges: Vec<(i64, i64)> = first.get().iter().take(room).collect();
            for (start, end) in &ranges {
                taken.insert(ledger, *start, *end);
                first.get_mut().remove_up_to(*end);
            }
            if first.get().is_empty() {
                first.remove();
            }
            room -= ranges.len();
        }
        while room > 0
            && let Some((position, unacked)) = self.partial.pop_first()
        {
            self.words -= unacked.len();
            room = room.saturating_sub(1 + unacked.len());
            taken.insert_partial(position, unacked);
        }
        taken
    }

    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        put(out, self.whole.len() as u64);
        for (ledger, set) in &self.whole {
            put(out, ledger.0);
            put(out, set.range_count() as u64);
            let mut from = -1;
            for (start, end) in set.iter() {
                put(out, start.abs_diff(from));
                put(out, end.abs_diff(start));
                from = end;
            }
        }
        put(out, self.partial.len() as u64);
        for (position, unacked) in &self.partial {
            put_position(out, *position);
            put(out, unacked.len() as u64);
            unacked.iter().for_each(|word| out.extend_from_slice(&word.to_be_bytes()));
        }
    }

    pub(crate) fn decode(rest: &mut &[u8]) -> Result<Self, FrameError> {
        let mut acked = Self::default();
        for _ in 0..take_count(rest, 2)? {
            let ledger = LedgerId(take(rest)?);
            let mut from = -1_i64;
            for _ in 0..take_count(rest, 2)? {
                let start = from.checked_add_unsigned(take(rest)?).ok_or(FrameError::OutOfRange)?;
                let end = start.checked_add_unsigned(take(rest)?).filter(|end| *end < i64::MAX);
                let end = end.ok_or(FrameError::OutOfRange)?;
                acked.insert(ledger, start.max(0), end);
                from = end;
            }
        }
        for _ in 0..take_count(rest, 3)? {
            let position = take_position(rest)?;
            let words = take_count(rest, 8)?;
            if words > WORDS_MAX {
                return Err(FrameError::OutOfRange);
            }
            let (bytes, tail) = rest.split_at(words * 8);
            *rest = tail;
            let unacked = bytes.as_chunks::<8>().0.iter().map(|word| i64::from_be_bytes(*word)).collect();
            acked.insert_partial(position, unacked);
        }
        Ok(acked)
    }
}

/// Encodes a list of floors: the last acknowledged position of each region, in region order.
pub(crate) fn encode_floors(floors: &[Position], out: &mut Vec<u8>) {
    put(out, floors.len() as u64);
    for floor in floors {
        put(out, floor.ledger.0);
        put_entry(out, floor.entry.0);
    }
}

pub(crate) fn decode_floors(rest: &mut &[u8]) -> Result<Vec<Position>, FrameError> {
    let count = take_count(rest, 2)?;
    (0..count).map(|_| Ok(Position::new(LedgerId(take(rest)?), take_entry(rest)?))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::{Strategy, any, prop_assert, prop_assert_eq, prop_oneof, proptest};
    use std::collections::BTreeSet;

    #[derive(Clone, Debug)]
    enum Op {
        Whole(u8, i64, i64),
        Part(u8, i64, i64),
    }

    fn ops() -> impl Strategy<Value = Vec<Op>> {
        let ledger = || 0_u8..3;
        let whole = (ledger(), 0..20_i64, 0..4_i64).prop_map(|(l, start, more)| Op::Whole(l, start, start + more));
        let part = (ledger(), 0..20_i64, 0..8_i64).prop_map(|(l, entry, unacked)| Op::Part(l, entry, unacked));
        proptest::collection::vec(prop_oneof![whole, part], 0..30)
    }

    fn ledger(region: u8) -> LedgerId {
        LedgerId::compose(RegionId(region + 1), 5)
    }

    fn apply(ops: &[Op]) -> AckedSet {
        let mut acked = AckedSet::default();
        for op in ops {
            match *op {
                Op::Whole(region, start, end) => acked.insert(ledger(region), start, end),
                Op::Part(region, entry, unacked) => {
                    acked.insert_partial(Position::new(ledger(region), entry), vec![unacked])
                }
            }
        }
        acked
    }

    /// The acknowledged messages, assuming three per entry.
    fn messages(acked: &AckedSet) -> BTreeSet<(LedgerId, i64, i64)> {
        let whole =
            acked.ranges().flat_map(|(l, start, end)| (start..=end).flat_map(move |e| (0..3).map(move |m| (l, e, m))));
        let parts = acked.partial().flat_map(|(at, unacked)| {
            let word = unacked.first().copied().unwrap_or(0);
            (0..3).filter(move |m| word >> m & 1 == 0).map(move |m| (at.ledger, at.entry.0, m))
        });
        whole.chain(parts).collect()
    }

    proptest! {
        #[test]
        fn a_union_holds_what_either_side_acknowledged_in_any_order(a in ops(), b in ops()) {
            let a = apply(&a);
            let b = apply(&b);
            let mut one = a.clone();
            let mut other = b.clone();
            one.merge(&b);
            other.merge(&a);
            prop_assert_eq!(&one, &other);
            prop_assert_eq!(messages(&one), messages(&a).union(&messages(&b)).copied().collect());
            one.merge(&b);
            prop_assert_eq!(one, other, "merging is idempotent");
        }

        #[test]
        fn chunks_of_a_set_merge_into_the_same_set(ops in ops(), size in 1_usize..9, cut in -1..22_i64) {
            let whole = apply(&ops);
            let mut rest = whole.clone();
            let mut again = AckedSet::default();
            let of_one = rest.take_up_to(RegionId(2), Position::new(ledger(1), cut));
            prop_assert!(of_one.ranges().all(|(l, _, end)| l == ledger(1) && end <= cut));
            prop_assert!(rest.ranges().all(|(l, start, _)| l != ledger(1) || start > cut));
            again.merge(&of_one);
            while !rest.is_empty() {
                let piece = rest.take_chunk(size);
                prop_assert!(!piece.is_empty());
                again.merge(&piece);
            }
            prop_assert_eq!(rest.weight(), 0);
            prop_assert_eq!(again, whole);
        }

        #[test]
        fn a_set_reads_back_as_it_was_written(ops in ops()) {
            let acked = apply(&ops);
            let mut bytes = Vec::new();
            acked.encode(&mut bytes);
            let mut rest = bytes.as_slice();
            prop_assert_eq!(AckedSet::decode(&mut rest), Ok(acked));
            prop_assert!(rest.is_empty());
        }

        #[test]
        fn garbage_neither_panics_nor_takes_memory(bytes in proptest::collection::vec(any::<u8>(), 0..64)) {
            let _ = AckedSet::decode(&mut bytes.as_slice());
        }
    }
}
