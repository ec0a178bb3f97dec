//! The acknowledged entries of one ledger, as a list of ranges or, where that is smaller, as a bitmap.
//!
//! **Invariants**
//! - I1  a list of at least [`DENSE_RANGES_MIN`] ranges is no larger than their bitmap; a bitmap is at most [`SLACK`] times as
//!   large as their list.

mod dense;
mod sparse;

use dense::Bitmap;
use sparse::RangeList;

/// A shorter list is kept even if a bitmap would be smaller.
const DENSE_RANGES_MIN: usize = if cfg!(test) { 3 } else { 32 };
/// The size of a range of the list, in words of the bitmap.
const RANGE_WORDS: usize = 2;
/// Keeps a set from alternating between the two forms.
const SLACK: usize = 4;

/// A set of entry ids, which are at least 0 and below `i64::MAX`.
#[derive(Clone, Debug)]
pub(crate) enum RangeSet {
    Sparse(RangeList),
    Dense(Bitmap),
}

impl Default for RangeSet {
    fn default() -> Self {
        Self::Sparse(RangeList::default())
    }
}

impl RangeSet {
    /// Adds `start..=end`.
    pub(crate) fn insert(&mut self, start: i64, end: i64) {
        if matches!(self, Self::Dense(bitmap) if !fits(bitmap.words_with(start, end), bitmap.range_count())) {
            self.make_sparse();
        }
        match self {
            Self::Sparse(list) => list.insert(start, end),
            Self::Dense(bitmap) => bitmap.insert(start, end),
        }
        self.choose_form();
    }

    /// Adds the entries of `words`, in which bit 0 of the first is entry `64 * first`.
    pub(crate) fn insert_words(&mut self, first: usize, words: &[u64]) {
        self.make_dense();
        if let Self::Dense(bitmap) = self {
            (first..).zip(words).for_each(|(index, word)| bitmap.insert_word(index, *word));
        }
        self.choose_form();
    }

    /// Removes every entry at or below `entry`.
    pub(crate) fn remove_up_to(&mut self, entry: i64) {
        match self {
            Self::Sparse(list) => list.remove_up_to(entry),
            Self::Dense(bitmap) => bitmap.remove_up_to(entry),
        }
        self.choose_form();
    }

    /// I1
    fn choose_form(&mut self) {
        match self {
            Self::Sparse(list) if list.range_count() >= DENSE_RANGES_MIN => {
                if list.span() / 64 + 2 < (RANGE_WORDS * list.range_count()) as u64 {
                    self.make_dense();
                }
            }
            Self::Dense(bitmap) if !fits(bitmap.words().len(), bitmap.range_count()) => self.make_sparse(),
            Self::Sparse(_) | Self::Dense(_) => (),
        }
    }

    fn make_dense(&mut self) {
        let Self::Sparse(list) = self else { return };
        let mut bitmap = Bitmap::default();
        list.iter_from(0).for_each(|(start, end)| bitmap.insert(start, end));
        *self = Self::Dense(bitmap);
    }

    fn make_sparse(&mut self) {
        let mut list = RangeList::default();
        self.iter_from(0).for_each(|(start, end)| list.insert(start, end));
        *self = Self::Sparse(list);
    }

    pub(crate) fn contains(&self, entry: i64) -> bool {
        match self {
            Self::Sparse(list) => list.range_of(entry).is_some(),
            Self::Dense(bitmap) => bitmap.contains(entry),
        }
    }

    /// The last entry of the range that holds `entry`.
    pub(crate) fn end_of_range(&self, entry: i64) -> Option<i64> {
        match self {
            Self::Sparse(list) => list.range_of(entry).map(|(_, end)| end),
            Self::Dense(bitmap) => bitmap.contains(entry).then(|| bitmap.next_absent(entry) - 1),
        }
    }

    /// The ranges in ascending order, without their parts before `entry`.
    pub(crate) fn iter_from(&self, entry: i64) -> impl Iterator<Item = (i64, i64)> + '_ {
        let (list, bitmap) = match self {
            Self::Sparse(list) => (Some(list.iter_from(entry).map(move |(start, end)| (start.max(entry), end))), None),
            Self::Dense(bitmap) => (None, Some(bitmap.iter_from(entry))),
        };
        list.into_iter().flatten().chain(bitmap.into_iter().flatten())
    }

    /// How many entries are at or below `entry`.
    pub(crate) fn count_up_to(&self, entry: i64) -> u64 {
        match self {
            Self::Sparse(list) => list.count_up_to(entry),
            Self::Dense(bitmap) => bitmap.count_up_to(entry),
        }
    }

    pub(crate) fn last(&self) -> Option<i64> {
        match self {
            Self::Sparse(list) => list.last(),
            Self::Dense(bitmap) => bitmap.last(),
        }
    }

    pub(crate) fn range_count(&self) -> usize {
        match self {
            Self::Sparse(list) => list.range_count(),
            Self::Dense(bitmap) => bitmap.range_count(),
        }
    }

    pub(crate) fn entry_count(&self) -> u64 {
        match self {
            Self::Sparse(list) => list.entry_count(),
            Self::Dense(bitmap) => bitmap.entry_count(),
        }
    }

    /// Its size in memory, in ranges of a list.
    pub(crate) fn weight(&self) -> usize {
        match self {
            Self::Sparse(list) => list.range_count(),
            Self::Dense(bitmap) => bitmap.words().len().div_ceil(RANGE_WORDS),
        }
    }

    /// The index of the first word and the words, if the set is a bitmap.
    pub(crate) fn words(&self) -> Option<(usize, impl Iterator<Item = u64> + '_)> {
        let Self::Dense(bitmap) = self else { return None };
        Some((bitmap.first_word(), bitmap.words().iter().copied()))
    }
}

/// Whether a bitmap of this many words is worth keeping.
fn fits(words: usize, ranges: usize) -> bool {
    words <= SLACK * RANGE_WORDS * ranges
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::IntervalSet;
    use proptest::prelude::{prop_assert, prop_assert_eq, proptest};

    proptest! {
        #[test]
        fn both_forms_agree_with_an_interval_set(ops in proptest::collection::vec((0i64..400, 0u8..60), 0..120)) {
            let mut set = RangeSet::default();
            let mut model = IntervalSet::new();
            for (start, kind) in ops {
                if kind == 0 {
                    set.remove_up_to(start - 1);
                    model.remove_up_to(start - 1);
                } else {
                    let start = if kind == 2 { start * 20 } else { start };
                    let end = start + if kind == 1 { 200 } else { i64::from(kind % 2) };
                    set.insert(start, end);
                    model.insert(start, end);
                }
                prop_assert!(set.iter_from(0).eq(model.iter()), "{set:?}");
                prop_assert!(set.weight() <= SLACK * set.range_count(), "I1: {set:?}");
                prop_assert_eq!((set.range_count(), set.entry_count()), (model.range_count(), model.count()));
                prop_assert_eq!(set.last(), model.iter().next_back().map(|(_, end)| end));
            }
            for entry in (-1..640).step_by(7) {
                prop_assert_eq!(set.contains(entry), model.range_of(entry).is_some());
                prop_assert_eq!(set.end_of_range(entry), model.range_of(entry).map(|(_, end)| end));
                prop_assert_eq!(set.count_up_to(entry), model.iter().map(|(a, b)| (a..=b.min(entry)).count() as u64).sum::<u64>());
                let rest = model.iter().filter(|(_, end)| *end >= entry).map(|(start, end)| (start.max(entry), end));
                prop_assert!(set.iter_from(entry).eq(rest));
            }
        }
    }

    #[test]
    fn alternating_entries_take_a_bit_each_and_a_filled_set_one_range() {
        let mut set = RangeSet::default();
        (0..12_800).step_by(2).for_each(|entry| set.insert(entry, entry));
        assert_eq!((set.range_count(), set.weight()), (6_400, 100));
        (1..12_800).step_by(2).for_each(|entry| set.insert(entry, entry));
        assert_eq!((set.range_count(), set.weight()), (1, 1));
    }
}
