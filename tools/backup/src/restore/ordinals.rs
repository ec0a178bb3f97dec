//! Mapping between positions and *ordinals* (indexes among the restored entries); a restore changes only positions.

use crate::compacted::select_bits;
use crate::manifest::Acks;
use base::Position;
use std::collections::BTreeMap;
use std::ops::Range;

/// The positions of entries with consecutive ordinals.
#[derive(Clone, Debug, Default)]
pub(super) struct PositionMap {
    pub(super) ordinals: Range<u64>,
    /// Each discontinuity in the positions, with its ordinal.
    jumps: Vec<(Position, u64)>,
    last: Option<Position>,
    /// The ordinals of entries whose ledgers were freed in the middle of the log.
    freed: Vec<Range<u64>>,
    /// The batches that became several entries, with the message count of each.
    divided: BTreeMap<Position, Vec<u32>>,
}

/// Acknowledgements by ordinal, in a canonical form that can be compared.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct OrdinalAcks {
    /// All lower ordinals are acknowledged.
    pub(super) below: u64,
    pub(super) ranges: Vec<Range<u64>>,
    pub(super) batches: BTreeMap<u64, Vec<i64>>,
}

impl OrdinalAcks {
    /// The entries that are acknowledged in full.
    pub(super) fn count(&self) -> u64 {
        self.below + self.ranges.iter().map(|range| range.end - range.start).sum::<u64>()
    }
}

impl PositionMap {
    pub(super) fn beginning_at(ordinal: u64) -> Self {
        Self { ordinals: ordinal..ordinal, ..Self::default() }
    }

    /// Whether `position` comes after all entries of the map.
    pub(super) fn is_before(&self, position: Position) -> bool {
        self.last < Some(position)
    }

    /// The ordinal of the entry at `position`, if the map has it.
    pub(super) fn ordinal(&self, position: Position) -> Option<u64> {
        self.ordinal_after(position).checked_sub(1).filter(|ordinal| self.position(*ordinal) == Some(position))
    }

    pub(super) fn push(&mut self, position: Position) {
        assert!(self.is_before(position), "PositionMap: {position} is out of order");
        if self.last.map(Position::next) != Some(position) {
            self.jumps.push((position, self.ordinals.end));
        }
        self.last = Some(position);
        self.ordinals.end += 1;
    }

    /// Like [`Self::push`], for the next part of a divided batch.
    pub(super) fn push_part(&mut self, position: Position, messages: u32) {
        self.divided.entry(position).or_default().push(messages);
        self.jumps.push((position, self.ordinals.end));
        self.last = Some(position);
        self.ordinals.end += 1;
    }

    /// The number of entries that dividing batches has added.
    pub(super) fn added(&self) -> u64 {
        self.divided.values().map(|counts| counts.len() as u64 - 1).sum()
    }

    /// Skips the ordinals before `end`, whose entries every subscription has acknowledged.
    pub(super) fn skip_freed(&mut self, end: u64) {
        self.freed.extend(Some(self.ordinals.end..end).filter(|range| !range.is_empty()));
        self.ordinals.end = end;
    }

    pub(super) fn position(&self, ordinal: u64) -> Option<Position> {
        let (start, first) = self.jumps[..self.jumps.partition_point(|(_, first)| *first <= ordinal)].last()?;
        let freed = self.freed.get(self.freed.partition_point(|range| range.end <= ordinal));
        (self.ordinals.contains(&ordinal) && !freed.is_some_and(|range| range.contains(&ordinal)))
            .then(|| Position::new(start.ledger, start.entry.0 + (ordinal - first).cast_signed()))
    }

    /// Converts acknowledgements to ordinals. Entries before `floor` count as acknowledged.
    pub(super) fn marks(&self, acks: &Acks, floor: u64) -> OrdinalAcks {
        let within = |ledger, first: i64, last| {
            self.ordinal_after(Position::new(ledger, first.saturating_sub(1)))
                ..self.ordinal_after(Position::new(ledger, last))
        };
        let mut ranges: Vec<_> = acks.ranges.iter().map(|&(ledger, first, last)| within(ledger, first, last)).collect();
        ranges.extend(acks.span.map(|(after, last)| self.ordinal_after(after)..self.ordinal_after(last)));
        ranges.extend(self.freed.iter().cloned());
        let mut batches = BTreeMap::new();
        for (ledger, entry, left) in &acks.batches {
            let ordinals = within(*ledger, *entry, *entry);
            let mut first = 0;
            let Some(counts) = self.divided.get(&Position::new(*ledger, *entry)) else {
                batches.extend(ordinals.take(1).map(|ordinal| (ordinal, left.clone())));
                continue;
            };
            for (ordinal, count) in ordinals.zip(counts) {
                match select_bits(left, first..first + *count as usize) {
                    Some(left) if left.is_empty() => ranges.push(ordinal..ordinal + 1),
                    left => batches.extend(left.map(|left| (ordinal, left))),
                }
                first += *count as usize;
            }
        }
        ranges.sort_by_key(|range| range.start);
        let mut marks = OrdinalAcks {
            below: acks.up_to.map_or(0, |up_to| self.ordinal_after(up_to)).max(floor),
            ..OrdinalAcks::default()
        };
        for range in ranges.into_iter().filter(|range| !range.is_empty()) {
            match marks.ranges.last_mut() {
                None if range.start <= marks.below => marks.below = marks.below.max(range.end),
                Some(last) if range.start <= last.end => last.end = last.end.max(range.end),
                _ => marks.ranges.push(range),
            }
        }
        marks.batches = batches.split_off(&marks.below);
        marks
    }

    /// The ordinal of the first entry after a position.
    fn ordinal_after(&self, position: Position) -> u64 {
        let passed = self.jumps.partition_point(|(start, _)| *start <= position);
        let end = self.jumps.get(passed).map_or(self.ordinals.end, |(_, first)| *first);
        match self.jumps[..passed].last() {
            Some((start, first)) if start.ledger == position.ledger => {
                end.min(first.saturating_add(position.entry.0.abs_diff(start.entry.0)).saturating_add(1))
            }
            _ => end,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::LedgerId;

    fn at(ledger: u64, entry: i64) -> Position {
        Position::new(LedgerId(ledger), entry)
    }

    #[test]
    fn acknowledgements_follow_the_parts_of_a_divided_batch() {
        let mut map = PositionMap::default();
        map.push(at(3, 0));
        [2, 1, 2].into_iter().for_each(|messages| map.push_part(at(3, 1), messages));
        map.push(at(3, 2));
        let below = |entry| map.marks(&Acks { up_to: Some(at(3, entry)), ..Acks::default() }, 0).below;
        assert_eq!([0, 1, 2].map(below), [1, 4, 5]);
        let marks = map.marks(&Acks { batches: vec![(LedgerId(3), 1, vec![0b1_0100])], ..Acks::default() }, 1);
        assert_eq!(marks, OrdinalAcks { below: 2, ranges: Vec::new(), batches: [(3, vec![0b10])].into() });
    }

    /// Tries every subset of acknowledged entries with every subset of restored entries.
    #[test]
    fn acknowledgements_map_to_exactly_the_same_entries() {
        let log = [at(3, 0), at(3, 1), at(3, 2), at(5, 0), at(5, 1), at(9, 0)];
        let chosen =
            |bits: u32| log.into_iter().enumerate().filter(move |(index, _)| bits >> index & 1 == 1).map(|(_, at)| at);
        for (restored, acked) in (0..64).flat_map(|restored| (0..64u32).map(move |acked| (restored, acked))) {
            let mut line = PositionMap::default();
            chosen(restored).for_each(|position| line.push(position));
            let up_to = chosen((1 << acked.trailing_ones()) - 1).next_back();
            let ranges =
                chosen(acked).filter(|at| Some(*at) > up_to).map(|at| (at.ledger, at.entry.0, at.entry.0)).collect();
            let marks = line.marks(&Acks { up_to, ranges, ..Acks::default() }, 0);
            let found = (0..marks.below)
                .chain(marks.ranges.iter().cloned().flatten())
                .map(|ordinal| line.position(ordinal).unwrap());
            assert_eq!(
                found.collect::<Vec<_>>(),
                chosen(restored & acked).collect::<Vec<_>>(),
                "{restored:b} {acked:b}"
            );
            let ends = [marks.below].into_iter().chain(marks.ranges.iter().flat_map(|range| [range.start, range.end]));
            assert!(ends.is_sorted_by(|one, next| one < next), "{marks:?} has one form");
        }
    }

    #[test]
    fn entries_of_freed_ledgers_count_as_acknowledged() {
        let mut line = PositionMap::default();
        line.push(at(3, 0));
        line.skip_freed(4);
        [at(9, 0), at(9, 1)].into_iter().for_each(|position| line.push(position));
        let marks = line.marks(&Acks { ranges: vec![(LedgerId(9), 0, 0)], ..Acks::default() }, 0);
        assert_eq!((marks.below, marks.ranges.first(), line.position(5)), (0, Some(&(1..5)), Some(at(9, 1))));
    }

    #[test]
    fn acknowledgements_beyond_the_restored_entries_are_ignored() {
        let mut line = PositionMap::beginning_at(10);
        [at(3, 4), at(3, 5)].into_iter().for_each(|position| line.push(position));
        let batches = vec![(LedgerId(3), 5, vec![2]), (LedgerId(3), 6, vec![1])];
        let acks = Acks { up_to: Some(at(3, 1)), span: None, ranges: vec![(LedgerId(4), i64::MIN, i64::MAX)], batches };
        assert_eq!(
            line.marks(&acks, 0),
            OrdinalAcks { below: 10, ranges: Vec::new(), batches: [(11, vec![2])].into() }
        );
        assert_eq!(
            line.marks(&Acks { up_to: Some(Position::LATEST), ..acks }, 0),
            OrdinalAcks { below: 12, ..OrdinalAcks::default() }
        );
    }
}
