//! Retention for backfill: replicated entries here that another region has not yet received from their origin.
//!
//! The log keeps such an entry until the other region is known to have it, so that it survives the loss of the region that
//! published it. Consecutive entries form a group, which is retained until its last entry has arrived.
//!
//! **Invariants**
//! - I1  a group holds a sixteenth of all pending entries, so there are few groups regardless of the backlog.
//!
//! **Out of scope**  Sending them when their origin is lost (the owner, using [`backfill_source`]).

use base::{LedgerId, Position, RegionId};
use std::collections::{BTreeMap, VecDeque};
use wire::stored::Origin;

/// Minimum group capacity, in entries.
const GROUP_ENTRIES: u64 = 16;
/// Above that, a group holds this fraction (1/n) of all pending entries.
const GROUP_DIVISOR: u64 = 16;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Group {
    /// Local position of the first entry.
    first: Position,
    /// Origin position of the last entry.
    last: Position,
    entries: u64,
}

/// The entries that one remote region has not received yet.
#[derive(Clone, Debug, Default)]
pub struct BackfillRetention {
    groups: BTreeMap<RegionId, VecDeque<Group>>,
}

impl BackfillRetention {
    /// Retains the entry at this local position for the region. Entries of one origin come in order, possibly repeated.
    pub fn retain_entry(&mut self, origin: Origin, local: Position) {
        let groups = self.groups.entry(origin.region).or_default();
        let most = GROUP_ENTRIES.max(groups.iter().map(|group| group.entries).sum::<u64>() / GROUP_DIVISOR); // I1
        match groups.back_mut() {
            Some(group) if group.last >= origin.position => (),
            Some(group) if group.entries < most => {
                group.last = origin.position;
                group.entries += 1;
            }
            _ => groups.push_back(Group { first: local, last: origin.position, entries: 1 }),
        }
    }

    /// The origin position of each origin's last pending entry: enough to resume after a restart.
    pub fn to_text(&self) -> String {
        let last = self.groups.values().filter_map(VecDeque::back).map(|group| group.last.to_string());
        last.collect::<Vec<_>>().join(" ")
    }

    /// Parses the output of [`Self::to_text`]; all pending entries are at or after local position `first`.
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

    /// An upper bound of the entries of an origin that the region has not received.
    pub fn entries_of(&self, origin: RegionId) -> u64 {
        self.groups.get(&origin).into_iter().flatten().map(|group| group.entries).sum()
    }

    /// The origin of the first pending entry.
    pub fn first_origin(&self) -> Option<RegionId> {
        self.groups
            .iter()
            .filter_map(|(origin, groups)| Some((groups.front()?.first, *origin)))
            .min()
            .map(|first| first.1)
    }

    /// Whether a pending entry of another origin precedes this local position. `None` is this region.
    pub fn precedes(&self, origin: Option<RegionId>, local: Position) -> bool {
        let others = self.groups.iter().filter(|(region, _)| Some(**region) != origin);
        others.filter_map(|(_, groups)| groups.front()).any(|group| group.first < local)
    }

    /// The first local position that must be retained for the region.
    pub fn first_retained(&self) -> Option<Position> {
        self.groups.values().filter_map(VecDeque::front).map(|group| group.first).min()
    }
}

/// The region that backfills a lost region's entries: the one that has the most; ties go to the lowest number.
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
