//! The acknowledged entries of one ledger as a bitmap that covers only the words between the first and the last of them.
//!
//! **Invariants**
//! - I1  the first and the last word are not zero.
//! - I2  `ranges` and `entries` count what the words hold.
//!
//! **Tests**  `range_set.rs` checks I1 and I2 against an interval set.

use std::collections::VecDeque;

/// A set of entry ids, which are not negative.
#[derive(Clone, Debug, Default)]
pub(crate) struct Bitmap {
    /// The index of the first word; word `i` holds the entries from `64 * i` on, lowest bit first.
    first: usize,
    words: VecDeque<u64>,
    ranges: usize,
    entries: u64,
}

/// The index of the word that holds `entry`, and the entry's bit.
fn locate(entry: i64) -> (usize, u32) {
    let entry = entry.max(0);
    (usize::try_from(entry / 64).unwrap_or(usize::MAX), (entry % 64) as u32)
}

fn entry_at(index: usize, bit: u32) -> i64 {
    (index as u64).cast_signed() * 64 + i64::from(bit)
}

/// The bits up to and including `bit`.
fn mask_up_to(bit: u32) -> u64 {
    u64::MAX >> (63 - bit)
}

impl Bitmap {
    fn word(&self, index: usize) -> u64 {
        index.checked_sub(self.first).and_then(|at| self.words.get(at)).copied().unwrap_or(0)
    }

    /// The number of ranges that start in this word or the next.
    fn starts_near(&self, index: usize) -> usize {
        let before = index.checked_sub(1).map_or(0, |index| self.word(index));
        let word = self.word(index);
        let next = self.word(index + 1);
        let starts = |word: u64, before: u64| (word & !(word << 1 | before >> 63)).count_ones() as usize;
        starts(word, before) + starts(next, word)
    }

    /// Replaces a word that the bitmap covers (I2).
    fn set_word(&mut self, index: usize, word: u64) {
        self.ranges -= self.starts_near(index);
        let before = std::mem::replace(&mut self.words[index - self.first], word);
        self.ranges += self.starts_near(index);
        self.entries = self.entries + u64::from(word.count_ones()) - u64::from(before.count_ones());
    }

    pub(super) fn insert_word(&mut self, index: usize, word: u64) {
        if word == 0 {
            return; // I1
        }
        if self.words.is_empty() {
            self.first = index;
        }
        while index < self.first {
            self.words.push_front(0);
            self.first -= 1;
        }
        if index - self.first >= self.words.len() {
            self.words.resize(index - self.first + 1, 0);
        }
        self.set_word(index, self.word(index) | word);
    }

    /// Adds `start..=end`.
    pub(super) fn insert(&mut self, start: i64, end: i64) {
        let (first, low) = locate(start);
        let (last, high) = locate(end);
        for index in first..=last {
            let from = if index == first { u64::MAX << low } else { u64::MAX };
            self.insert_word(index, if index == last { from & mask_up_to(high) } else { from });
        }
    }

    /// The number of words after an insertion of `start..=end`.
    pub(super) fn words_with(&self, start: i64, end: i64) -> usize {
        (self.first + self.words.len()).max(locate(end).0 + 1) - self.first.min(locate(start).0)
    }

    /// Removes every entry at or below `entry`.
    pub(super) fn remove_up_to(&mut self, entry: i64) {
        let (last, bit) = locate(entry);
        while let Some(word) = self.words.front().copied().filter(|_| entry >= 0) {
            let kept = match self.first.cmp(&last) {
                std::cmp::Ordering::Less => 0,
                std::cmp::Ordering::Equal => word & !mask_up_to(bit),
                std::cmp::Ordering::Greater => word,
            };
            self.set_word(self.first, kept);
            if kept != 0 {
                return;
            }
            self.words.pop_front(); // I1
            self.first += 1;
        }
    }

    pub(super) fn contains(&self, entry: i64) -> bool {
        let (index, bit) = locate(entry);
        entry >= 0 && self.word(index) >> bit & 1 == 1
    }

    /// The first entry at or after `from` whose bit differs from those of `skipped`, within the words.
    fn find(&self, from: i64, skipped: u64) -> Option<i64> {
        let (start, bit) = locate(from);
        (start.max(self.first)..self.first + self.words.len()).find_map(|index| {
            let word = (self.word(index) ^ skipped) & if index == start { u64::MAX << bit } else { u64::MAX };
            (word != 0).then(|| entry_at(index, word.trailing_zeros()))
        })
    }

    /// The entry after the range that holds `member`.
    pub(super) fn next_absent(&self, member: i64) -> i64 {
        self.find(member, u64::MAX).unwrap_or_else(|| entry_at(self.first + self.words.len(), 0))
    }

    /// The ranges in ascending order, without their parts before `from`.
    pub(super) fn iter_from(&self, mut from: i64) -> impl Iterator<Item = (i64, i64)> + '_ {
        std::iter::from_fn(move || {
            let start = self.find(from, 0)?;
            from = self.next_absent(start);
            Some((start, from - 1))
        })
    }

    pub(super) fn count_up_to(&self, entry: i64) -> u64 {
        let (last, bit) = locate(entry);
        let whole: u64 =
            self.words.iter().take(last.saturating_sub(self.first)).map(|word| u64::from(word.count_ones())).sum();
        if entry < 0 { 0 } else { whole + u64::from((self.word(last) & mask_up_to(bit)).count_ones()) }
    }

    pub(super) fn last(&self) -> Option<i64> {
        self.words.back().map(|word| entry_at(self.first + self.words.len() - 1, 63 - word.leading_zeros()))
    }

    pub(super) fn first_word(&self) -> usize {
        self.first
    }

    pub(super) fn words(&self) -> &VecDeque<u64> {
        &self.words
    }

    pub(super) fn range_count(&self) -> usize {
        self.ranges
    }

    pub(super) fn entry_count(&self) -> u64 {
        self.entries
    }
}
