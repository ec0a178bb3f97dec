//! A set of log positions: one bitmap per ledger, so a member costs at most one bit for each entry of its ledger.
//!
//! **Invariants**
//! - I1  no bitmap is empty, and the counts equal the bits that are set.

use base::{LedgerId, Position};
use bytes::{Buf, BufMut};
use std::collections::BTreeMap;

const WORD_BITS: usize = 64;
/// Bounds the allocation for a stored bitmap: 2^32 entries in one ledger.
const WORDS_MAX: usize = 1 << 26;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Bitmap {
    words: Vec<u64>,
    count: u64,
}

impl Bitmap {
    /// The first bit at or after `from` that differs from the bits of `skipped` (all zeros or all ones).
    fn find(&self, from: usize, skipped: u64) -> Option<usize> {
        let first = from / WORD_BITS;
        self.words.iter().enumerate().skip(first).find_map(|(index, word)| {
            let mask = if index == first { u64::MAX << (from % WORD_BITS) } else { u64::MAX };
            let found = (word ^ skipped) & mask;
            (found != 0).then(|| index * WORD_BITS + found.trailing_zeros() as usize)
        })
    }

    fn count_from(&self, from: usize) -> u64 {
        let mut words = self.words.iter().skip(from / WORD_BITS);
        let first = words.next().map_or(0, |word| word >> (from % WORD_BITS));
        words.chain([&first]).map(|word| u64::from(word.count_ones())).sum()
    }
}

/// The bit of a position; that of the first entry for a position before it.
fn bit(position: Position) -> usize {
    usize::try_from(position.entry.0).unwrap_or(0)
}

fn at(ledger: LedgerId, bit: usize) -> Position {
    Position::new(ledger, i64::try_from(bit).unwrap_or(i64::MAX))
}

/// A set of positions of entries.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PositionSet {
    ledgers: BTreeMap<LedgerId, Bitmap>,
    /// Of all bitmaps.
    words: usize,
    len: u64,
}

impl PositionSet {
    pub fn len(&self) -> u64 {
        self.len
    }

    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    pub fn contains(&self, position: Position) -> bool {
        let word = self.ledgers.get(&position.ledger).and_then(|bitmap| bitmap.words.get(bit(position) / WORD_BITS));
        position.entry.0 >= 0 && word.is_some_and(|word| word >> (bit(position) % WORD_BITS) & 1 == 1)
    }

    /// The number of members after `position`. O(ledgers with members).
    pub fn count_after(&self, position: Position) -> u64 {
        let before: u64 = self.ledgers.range(..=position.ledger).map(|(_, bitmap)| bitmap.count).sum();
        let from = usize::try_from(position.entry.0).map_or(0, |entry| entry.saturating_add(1));
        self.len - before + self.ledgers.get(&position.ledger).map_or(0, |bitmap| bitmap.count_from(from))
    }

    pub fn count_in(&self, ledger: LedgerId) -> u64 {
        self.ledgers.get(&ledger).map_or(0, |bitmap| bitmap.count)
    }

    /// The first position at or after `from`, in the same ledger, that is no member. It may be past the ledger's end.
    pub fn next_absent(&self, from: Position) -> Position {
        let Some(bitmap) = self.ledgers.get(&from.ledger).filter(|_| self.contains(from)) else { return from };
        at(from.ledger, bitmap.find(bit(from), u64::MAX).unwrap_or(bitmap.words.len() * WORD_BITS))
    }

    /// The first member at or after `from`.
    pub fn next_member(&self, from: Position) -> Option<Position> {
        self.ledgers.range(from.ledger..).find_map(|(&ledger, bitmap)| {
            let first = if ledger == from.ledger { bit(from) } else { 0 };
            Some(at(ledger, bitmap.find(first, 0)?))
        })
    }

    /// Approximate memory use.
    pub(crate) fn bytes(&self) -> u64 {
        (64 * self.ledgers.len() + 8 * self.words) as u64
    }

    /// Adds the position of an entry; false if it is a member already.
    pub(crate) fn insert(&mut self, position: Position) -> bool {
        let bitmap = self.ledgers.entry(position.ledger).or_default();
        let index = bit(position) / WORD_BITS;
        let mask = 1 << (bit(position) % WORD_BITS);
        if bitmap.words.len() <= index {
            self.words += index + 1 - bitmap.words.len();
            bitmap.words.resize(index + 1, 0);
        }
        let is_new = bitmap.words[index] & mask == 0;
        bitmap.words[index] |= mask;
        bitmap.count += u64::from(is_new);
        self.len += u64::from(is_new);
        is_new
    }

    /// False if it was no member.
    pub(crate) fn remove(&mut self, position: Position) -> bool {
        let Some(bitmap) = self.ledgers.get_mut(&position.ledger) else { return false };
        let mask = 1 << (bit(position) % WORD_BITS);
        let Some(word) = bitmap.words.get_mut(bit(position) / WORD_BITS).filter(|word| **word & mask != 0) else {
            return false;
        };
        *word &= !mask;
        bitmap.count -= 1;
        self.len -= 1;
        if bitmap.count == 0 {
            self.words -= bitmap.words.len();
            self.ledgers.remove(&position.ledger); // I1
        }
        true
    }

    /// Removes the members in the ledgers for which `is_kept` is false.
    pub(crate) fn retain_ledgers(&mut self, is_kept: impl Fn(LedgerId) -> bool) {
        for (_, bitmap) in self.ledgers.extract_if(.., |ledger, _| !is_kept(*ledger)) {
            self.len -= bitmap.count;
            self.words -= bitmap.words.len();
        }
    }

    /// Writes each bitmap as groups of a count of zero words, a count of other words, and those words.
    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        out.put_u64(self.ledgers.len() as u64);
        for (ledger, bitmap) in &self.ledgers {
            out.put_u64(ledger.0);
            let mut rest = &bitmap.words[..];
            loop {
                let zeros = rest.iter().take_while(|word| **word == 0).count();
                let words = rest[zeros..].iter().take_while(|word| **word != 0).count();
                out.put_u32(u32::try_from(zeros).unwrap_or(u32::MAX));
                out.put_u32(u32::try_from(words).unwrap_or(u32::MAX));
                if words == 0 {
                    break;
                }
                rest[zeros..zeros + words].iter().for_each(|word| out.put_u64(*word));
                rest = &rest[zeros + words..];
            }
        }
    }

    pub(crate) fn decode(input: &mut &[u8]) -> Option<Self> {
        let mut set = Self::default();
        for _ in 0..input.try_get_u64().ok()? {
            let ledger = LedgerId(input.try_get_u64().ok()?);
            let mut bitmap = Bitmap::default();
            while let (zeros, words @ 1..) = (input.try_get_u32().ok()?, input.try_get_u32().ok()?) {
                bitmap.words.resize(Some(bitmap.words.len() + zeros as usize).filter(|len| *len < WORDS_MAX)?, 0);
                for _ in 0..words {
                    bitmap.words.push(input.try_get_u64().ok()?);
                }
            }
            bitmap.count = Some(bitmap.count_from(0)).filter(|count| *count > 0)?;
            set.len += bitmap.count;
            set.words += bitmap.words.len();
            set.ledgers.insert(ledger, bitmap);
        }
        Some(set)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::Rng;
    use std::collections::BTreeSet;

    #[test]
    fn it_agrees_with_a_plain_set() {
        for seed in 0..20 {
            let mut rng = Rng::new(seed);
            let mut set = PositionSet::default();
            let mut model = BTreeSet::new();
            for _ in 0..seed * 3 {
                let first = at(LedgerId(rng.range(1, 4)), rng.range(0, 400) as usize);
                let inserts = !rng.one_in(3);
                for position in
                    std::iter::successors(Some(first), |at| Some(at.next())).take(rng.range(1, 140) as usize)
                {
                    match inserts {
                        true => assert_eq!(set.insert(position), model.insert(position)),
                        false => assert_eq!(set.remove(position), model.remove(&position)),
                    }
                }
            }
            assert_eq!(set.len(), model.len() as u64, "I1");
            for from in (0..6).flat_map(|ledger| (-1..600).step_by(13).map(move |n| Position::new(LedgerId(ledger), n)))
            {
                assert_eq!(set.contains(from), model.contains(&from));
                assert_eq!(set.next_member(from), model.range(from..).next().copied());
                assert_eq!(set.count_after(from), model.range(from.next()..).count() as u64);
                let absent = std::iter::successors(Some(from), |at| Some(at.next())).find(|at| !model.contains(at));
                assert_eq!(Some(set.next_absent(from)), absent);
            }
            let mut bytes = Vec::new();
            set.encode(&mut bytes);
            let decoded = PositionSet::decode(&mut &bytes[..]).unwrap();
            assert_eq!(decoded.len(), set.len());
            assert!(model.iter().all(|position| decoded.contains(*position)));
            assert_eq!(PositionSet::decode(&mut &bytes[..bytes.len() - 1]), None);
            assert_eq!(set.count_after(Position::LATEST), 0);
        }
    }
}
