//! What one region is to get from others of the entries that this one has copies of.
//!
//! **What**  A region's log keeps such an entry until the other region is known to have it, so that the entry is not lost with the
//! region that published it. Neighbours are counted together: they are held until the last of them has arrived.
//!
//! **Invariants**
//! - I1  a group takes a sixteenth of what is awaited, so there are few, however much that is.
//!
//! **Not here**  Bringing them there when their origin is gone (the owner, by [`carrier`]).

use base::{LedgerId, Position, RegionId};
use std::collections::{BTreeMap, VecDeque};
use wire::stored::Origin;

/// Entries of the smallest groups.
const GROUP_ENTRIES: u64 = 16;
/// Others have this part of all.
const GROUP_DIVISOR: u64 = 16;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Group {
    /// Where the first of them stands here.
    first: Position,
    /// What the last of them is called at its origin.
    last: Position,
    entries: u64,
}

/// What one region is to get.
#[derive(Clone, Debug, Default)]
pub struct BackfillRetention {
    groups: BTreeMap<RegionId, VecDeque<Group>>,
}

impl BackfillRetention {
    /// An entry at this place is for the region; entries of one origin come in their order, perhaps again.
    pub fn retain_entry(&mut self, origin: Origin, local: Position) {
        let groups = self.groups.entry(origin.region).or_default();
        let most = GROUP_ENTRIES.max(groups.iter().map(|group| group.entries).sum::<u64>() / GROUP_DIVISOR); // I1
        match groups.back_mut() {
            Some(group) if group.last >= origin.position => (),
            Some(group) if group.entries < most => {
                (group.last, group.entries) = (origin.position, group.entries + 1);
            }
            _ => groups.push_back(Group { first: local, last: origin.position, entries: 1 }),
        }
    }

    /// Of each origin the last entry that has not arrived, as it is called there: enough to wait on after a restart.
    pub fn to_text(&self) -> String {
        let last = self.groups.values().filter_map(VecDeque::back).map(|group| group.last.to_string());
        last.collect::<Vec<_>>().join(" ")
    }

    /// What [`Self::to_text`] said; all of it stands from `first` on.
    pub fn from_text(text: &str, first: Position) -> Self {
        let position = |text: &str| {
            let (ledger, entry) = text.split_once(':')?;
            Some(Position::new(LedgerId(ledger.parse().ok()?), entry.parse().ok()?))
        };
        let mut retention = Self::default();
        for position in text.split(' ').filter_map(position) {
            retention.retain_entry(Origin { region: position.ledger.region(), position }, first);
        }
        retention
    }

    /// The region has the entries of an origin up to this one.
    pub fn record_arrival(&mut self, origin: RegionId, up_to: Position) {
        let Some(groups) = self.groups.get_mut(&origin) else { return };
        while groups.front().is_some_and(|group| group.last <= up_to) {
            groups.pop_front();
        }
    }

    /// From this place on the log is still needed for the region.
    pub fn first_retained(&self) -> Option<Position> {
        self.groups.values().filter_map(VecDeque::front).map(|group| group.first).min()
    }
}

/// Who brings the entries of a region that is gone to one that lacks some: of those that have most, the first by number.
pub fn backfill_source(holders: impl Iterator<Item = (RegionId, Position)>) -> Option<RegionId> {
    let key = |(region, up_to): &(RegionId, Position)| (*up_to, std::cmp::Reverse(*region));
    holders.max_by_key(key).map(|(region, _)| region)
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::LedgerId;

    fn at(entry: i64) -> Position {
        Position::new(LedgerId(7), entry)
    }

    fn of(region: u8, entry: i64) -> Origin {
        Origin { region: RegionId(region), position: at(entry) }
    }

    #[test]
    fn undelivered_entries_are_retained_and_few_others() {
        let mut retention = BackfillRetention::default();
        for entry in 0..100_000 {
            retention.retain_entry(of(1, entry), at(entry * 2));
            retention.retain_entry(of(1, entry), at(entry * 2));
        }
        assert!(retention.groups[&RegionId(1)].len() <= 200, "I1");
        for has in [0, 9, 31_000, 99_998] {
            retention.record_arrival(RegionId(1), at(has));
            let first = retention.first_retained().unwrap();
            assert!(first <= at(2 * (has + 1)) && first > at(2 * has - 20_000), "has {has}, keeps {first}");
        }
        retention.retain_entry(of(3, 5), at(150_001));
        retention.record_arrival(RegionId(1), at(99_999));
        assert_eq!(retention.first_retained(), Some(at(150_001)));
        retention.record_arrival(RegionId(3), at(5));
        assert_eq!(retention.first_retained(), None);
    }

    #[test]
    fn the_same_entries_are_retained_after_a_restart() {
        let name = |region: u8, entry| Position::new(LedgerId::compose(RegionId(region), 7), entry);
        let mut retention = BackfillRetention::default();
        for entry in 0..100 {
            retention.retain_entry(Origin { region: RegionId(2), position: name(2, entry) }, at(entry));
        }
        retention.retain_entry(Origin { region: RegionId(3), position: name(3, 5) }, at(100));
        let mut restored = BackfillRetention::from_text(&retention.to_text(), at(40));
        assert_eq!(restored.first_retained(), Some(at(40)));
        restored.record_arrival(RegionId(2), name(2, 98));
        restored.record_arrival(RegionId(3), name(3, 5));
        assert_eq!(restored.first_retained(), Some(at(40)), "one is missing");
        restored.record_arrival(RegionId(2), name(2, 99));
        assert_eq!((restored.first_retained(), restored.to_text()), (None, String::new()));
        assert_eq!(BackfillRetention::from_text("", at(0)).first_retained(), None);
    }

    #[test]
    fn the_lowest_region_with_the_most_entries_backfills() {
        let carries = |holders: &[(u8, i64)]| {
            backfill_source(holders.iter().map(|(region, up_to)| (RegionId(*region), at(*up_to))))
        };
        assert_eq!(carries(&[(1, 3), (2, 5), (4, 5)]), Some(RegionId(2)));
        assert_eq!(carries(&[]), None);
    }
}
