//! The acknowledged ranges of one ledger, in sorted pages: 16 bytes per range, and a cost per change that does not depend on
//! how many there are beyond a binary search.
//!
//! **Invariants**
//! - I1  ranges are inclusive, ascending and never adjacent; no page is empty or longer than [`PAGE_RANGES`].
//! - I2  `ranges` and `entries` count what the pages hold.

use std::collections::VecDeque;

const PAGE_RANGES: usize = if cfg!(test) { 4 } else { 256 };

/// A set of entry ids, which are below `i64::MAX`.
#[derive(Clone, Debug, Default)]
pub(crate) struct RangeList {
    pages: VecDeque<Vec<(i64, i64)>>,
    ranges: usize,
    entries: u64,
}

fn length((start, end): (i64, i64)) -> u64 {
    end.abs_diff(start) + 1
}

impl RangeList {
    /// The page and index of the first range that ends at or after `entry`; past the last page if there is none.
    fn locate(&self, entry: i64) -> (usize, usize) {
        let page = self.pages.partition_point(|page| page.last().is_some_and(|(_, end)| *end < entry));
        (page, self.pages.get(page).map_or(0, |page| page.partition_point(|(_, end)| *end < entry)))
    }

    /// Adds `start..=end`.
    pub(super) fn insert(&mut self, start: i64, end: i64) {
        let (page, index) = self.locate(start - 1);
        let mut merged = (start, end);
        let mut next = page;
        let mut from = index;
        while let Some(ranges) = self.pages.get_mut(next) {
            let to = from + ranges[from..].partition_point(|(first, _)| *first <= end + 1);
            let continues = to == ranges.len();
            for touched in ranges.drain(from..to) {
                merged = (merged.0.min(touched.0), merged.1.max(touched.1));
                self.ranges -= 1;
                self.entries -= length(touched);
            }
            if next > page && ranges.is_empty() {
                self.pages.remove(next);
            } else {
                next += 1;
            }
            from = 0;
            if !continues {
                break;
            }
        }
        self.insert_disjoint(page, index, merged);
    }

    /// Inserts a range that touches no other.
    fn insert_disjoint(&mut self, page: usize, index: usize, range: (i64, i64)) {
        self.ranges += 1;
        self.entries += length(range);
        let Some(ranges) = self.pages.get_mut(page) else {
            match self.pages.back_mut().filter(|last| last.len() < PAGE_RANGES) {
                Some(last) => last.push(range),
                None => self.pages.push_back(vec![range]),
            }
            return;
        };
        ranges.insert(index, range);
        let upper = (ranges.len() > PAGE_RANGES).then(|| ranges.split_off(PAGE_RANGES / 2));
        if ranges.len() * 3 < ranges.capacity() {
            ranges.shrink_to(ranges.len() * 2);
        }
        if let Some(upper) = upper {
            self.pages.insert(page + 1, upper);
        }
    }

    /// Removes every entry at or below `entry`.
    pub(super) fn remove_up_to(&mut self, entry: i64) {
        self.entries -= self.count_up_to(entry);
        let (page, index) = self.locate(entry + 1);
        self.ranges -= self.pages.drain(..page).map(|page| page.len()).sum::<usize>() + index;
        if let Some(first) = self.pages.front_mut() {
            first.drain(..index);
            first[0].0 = first[0].0.max(entry + 1);
        }
    }

    /// The range that holds `entry`.
    pub(super) fn range_of(&self, entry: i64) -> Option<(i64, i64)> {
        let (page, index) = self.locate(entry);
        self.pages.get(page)?.get(index).copied().filter(|(start, _)| *start <= entry)
    }

    /// The ranges that end at or after `entry`, ascending.
    pub(super) fn iter_from(&self, entry: i64) -> impl Iterator<Item = (i64, i64)> + '_ {
        let (page, index) = self.locate(entry);
        self.pages.range(page..).flatten().skip(index).copied()
    }

    /// How many entries are at or below `entry`.
    pub(super) fn count_up_to(&self, entry: i64) -> u64 {
        let below = self.pages.iter().flatten().take_while(|(start, _)| *start <= entry);
        below.map(|&(start, end)| length((start, end.min(entry)))).sum()
    }

    pub(super) fn last(&self) -> Option<i64> {
        self.pages.back()?.last().map(|(_, end)| *end)
    }

    /// The distance from the first entry to the last.
    pub(super) fn span(&self) -> u64 {
        self.pages.front().zip(self.last()).map_or(0, |(first, last)| last.abs_diff(first[0].0))
    }

    pub(super) fn range_count(&self) -> usize {
        self.ranges
    }

    pub(super) fn entry_count(&self) -> u64 {
        self.entries
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::IntervalSet;
    use proptest::prelude::{prop_assert, prop_assert_eq, proptest};

    proptest! {
        #[test]
        fn it_agrees_with_an_interval_set(ops in proptest::collection::vec((0i64..300, 0u8..60), 0..200)) {
            let mut set = RangeList::default();
            let mut model = IntervalSet::new();
            for (start, kind) in ops {
                if kind == 0 {
                    set.remove_up_to(start / 2);
                    model.remove_up_to(start / 2);
                } else {
                    let end = start + if kind == 1 { 70 } else { i64::from(kind % 2) };
                    set.insert(start, end);
                    model.insert(start, end);
                }
                prop_assert!(set.iter_from(0).eq(model.iter()), "I1: {set:?}");
                prop_assert!(set.pages.iter().all(|page| (1..=PAGE_RANGES).contains(&page.len())), "I1: {set:?}");
                prop_assert_eq!((set.range_count(), set.entry_count()), (model.range_count(), model.count()), "I2");
                prop_assert_eq!(set.last(), model.iter().next_back().map(|(_, end)| end));
            }
            for entry in (0..380).step_by(7) {
                prop_assert_eq!(set.range_of(entry), model.range_of(entry));
                prop_assert_eq!(set.count_up_to(entry), model.count_within(0, entry));
                prop_assert!(set.iter_from(entry).eq(model.iter().filter(|(_, end)| *end >= entry)));
            }
        }
    }
}
