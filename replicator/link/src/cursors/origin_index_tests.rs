//! Tests of the origin index, complete and thinned, against a plain list of origin and local positions.

use super::*;
use proptest::prelude::{Strategy, prop_assert, prop_assert_eq, proptest};

const OWN: RegionId = RegionId(1);

fn at(region: u8, ledger: u64, entry: i64) -> Position {
    Position::new(LedgerId::compose(RegionId(region), ledger), entry)
}

/// A replica's log as (origin, local) positions, with random origin regions, gaps for entries that were not replicated, and
/// ledger rollovers.
fn log() -> impl Strategy<Value = Vec<(Position, Position)>> {
    proptest::collection::vec((1_u8..4, 0_i64..12), 0..80).prop_map(|steps| {
        let mut next: BTreeMap<u8, (u64, i64)> = BTreeMap::new();
        let mut log = Vec::new();
        let mut place = at(1, 1, 0);
        for (region, dice) in steps {
            if dice == 11 {
                place = at(1, place.ledger.counter() + 2, 0);
            }
            let name = if region == 1 {
                place
            } else {
                let (ledger, entry) = next.entry(region).or_insert((3, 0));
                if dice == 10 {
                    *ledger += 1;
                    *entry = 0;
                }
                *entry += i64::from(dice == 9) * 2;
                *entry += 1;
                at(region, *ledger, *entry - 1)
            };
            log.push((name, place));
            place = place.next();
        }
        log
    })
}

fn index_of(log: &[(Position, Position)]) -> OriginIndex {
    let mut index = OriginIndex::new(OWN);
    log.iter().filter(|(name, _)| name.ledger.region() != OWN).for_each(|(name, place)| index.observe(*name, *place));
    index
}

fn set(positions: impl Iterator<Item = Position>) -> AckedSet {
    let mut acked = AckedSet::default();
    positions.for_each(|position| acked.insert(position.ledger, position.entry.0, position.entry.0));
    acked
}

fn ledgers(log: &[(Position, Position)]) -> Vec<(LedgerId, i64)> {
    let last: BTreeMap<LedgerId, i64> = log.iter().map(|(_, place)| (place.ledger, place.entry.0)).collect();
    last.into_iter().collect()
}

proptest! {
    #[test]
    fn origin_and_local_positions_map_in_both_directions(log in log(), picks in proptest::collection::vec(proptest::bool::ANY, 80)) {
        let index = index_of(&log);
        let picked: Vec<_> = log.iter().zip(&picks).filter(|(_, pick)| **pick).map(|(entry, _)| *entry).collect();
        let names = set(picked.iter().map(|e| e.0));
        let places = set(picked.iter().map(|e| e.1));
        prop_assert_eq!(&index.to_local(&names), &places);
        let mut named = index.to_origin(&places);
        // Ranges of this region may span entries that other regions published.
        let own = named.take_up_to(OWN, Position::LATEST);
        let mut expected = names.clone();
        expected.take_up_to(OWN, Position::LATEST);
        prop_assert_eq!(named, expected);
        for (name, _) in log.iter().filter(|(name, _)| name.ledger.region() == OWN) {
            prop_assert_eq!(own.contains(*name), names.contains(*name));
        }
        for (name, place) in &log {
            prop_assert_eq!(index.find(*name), OriginLookup::At(*place));
            prop_assert_eq!(index.origin_of(*place), Some(*name));
        }
        prop_assert_eq!(OriginIndex::decode(OWN, &index.encode()), Ok(index));
    }

    #[test]
    fn floors_divide_the_log_where_they_were_taken(log in log(), cut in 0_usize..81) {
        let index = index_of(&log);
        let cut = cut.min(log.len());
        let Some((_, last)) = log[..cut].last() else { return Ok(()) };
        let floors = index.floors(*last);
        for (at, (name, _)) in log.iter().enumerate() {
            let floor = floors.iter().find(|floor| floor.ledger.region() == name.ledger.region());
            prop_assert_eq!(floor.is_some_and(|floor| name <= floor), at < cut, "{} {:?}", name, floors);
        }
        let end = log.last().unwrap().1;
        let first = index.first_above(&floors, end);
        prop_assert!(first.is_none_or(|first| first > *last), "{first:?} {last}");
        prop_assert!(log.get(cut).is_none_or(|(_, next)| first.is_some_and(|first| first <= *next)), "{first:?}");
    }

    #[test]
    fn entries_between_two_origin_positions_are_found(log in log(), from in 0_usize..80, to in 0_usize..80, region in 1_u8..4) {
        let index = index_of(&log);
        let of_region: Vec<_> = log.iter().filter(|(name, _)| name.ledger.region() == RegionId(region)).collect();
        let (Some(after), Some(up_to)) = (of_region.get(from), of_region.get(to)) else { return Ok(()) };
        let expected = of_region.iter().filter(|(name, _)| *name > after.0 && *name <= up_to.0).map(|(_, place)| *place);
        prop_assert_eq!(index.between(after.0, up_to.0, ledgers(&log)), set(expected));
    }

    #[test]
    fn a_thinned_index_never_returns_a_wrong_position(log in log(), thin in 1_usize..4, trimmed in 0_usize..80) {
        let mut index = index_of(&log);
        (0..thin).for_each(|_| index.thin());
        let gone = trimmed.min(log.len().saturating_sub(1));
        if let Some((_, first)) = log.get(gone) {
            index.trim(*first);
        }
        prop_assert_eq!(index.extents, index.origins.values().map(Vec::len).sum::<usize>());
        if let Some((_, lost)) = gone.checked_sub(1).and_then(|last| log.get(last)) {
            for region in [2, 3].map(RegionId) {
                let own = log.iter().take(gone).rev().find(|(name, _)| name.ledger.region() == region);
                let said = index.trimmed_up_to(region, *lost);
                prop_assert!(own.is_none_or(|(name, _)| said >= *name), "{said} says that {own:?} is there");
                let exact = index.origins.get(&region).is_none_or(|runs| runs.iter().all(|run| run.entries > 0));
                prop_assert!(!exact || said == own.map_or(Position::EARLIEST, |(name, _)| *name));
            }
        }
        for (name, place) in log.iter().skip(gone) {
            match index.find(*name) {
                OriginLookup::At(found) => prop_assert_eq!(found, *place),
                OriginLookup::Before(_) => prop_assert!(false, "{name} is here"),
                OriginLookup::Within(from, to) => prop_assert!(from <= *place && to.is_none_or(|to| *place < to)),
            }
            prop_assert!(index.origin_of(*place).is_none_or(|found| found == *name));
        }
        let own: BTreeMap<Position, Position> = log.iter().map(|(name, place)| (*place, *name)).collect();
        let all = index.between(at(1, 0, -1), at(1, 999, 0), ledgers(&log));
        for (ledger, start, end) in all.ranges() {
            let places = (start..=end).map(|entry| Position::new(ledger, entry));
            for place in places.filter(|place| *place >= log[gone].1) {
                prop_assert_eq!(own.get(&place), Some(&place), "not published here");
            }
        }
        let last = log.last().map_or_else(|| at(1, 1, 0), |(_, place)| *place);
        for (at, (_, cut)) in log.iter().enumerate().skip(gone) {
            let first = index.first_above(&index.floors(*cut), last);
            prop_assert!(log.get(at + 1).is_none_or(|(_, next)| first.is_some_and(|first| first <= *next)));
        }
    }
}

#[test]
fn a_receive_only_replica_has_one_extent_and_unindexed_entries_need_the_log() {
    let mut index = OriginIndex::new(OWN);
    (0..100_000).for_each(|entry| index.observe(at(2, 5, entry), at(1, 9, entry)));
    assert_eq!(index.extents, 1);
    let mut index = OriginIndex::unknown(OWN, [RegionId(2)].into_iter());
    assert_eq!(index.find(at(2, 5, 8)), OriginLookup::Within(at(1, 0, 0), None));
    assert_eq!(index.origin_of(at(1, 9, 1)), None);
    index.observe(at(2, 5, 9), at(1, 9, 7));
    assert_eq!(index.find(at(2, 5, 8)), OriginLookup::Within(at(1, 0, 0), Some(at(1, 9, 7))));
    assert_eq!(index.find(at(2, 5, 9)), OriginLookup::At(at(1, 9, 7)));
}

#[test]
fn two_regions_that_publish_alternately_take_bounded_memory() {
    let mut index = OriginIndex::new(OWN);
    (0..200_000).for_each(|entry| index.observe(at(2, 5, entry * 2), at(1, 9, entry * 2)));
    assert!(index.extents <= EXTENTS_MAX && index.encode().len() < 4 * EXTENTS_MAX, "{}", index.encode().len());
    assert_eq!(index.find(at(2, 5, 399_998)), OriginLookup::At(at(1, 9, 399_998)));
    assert!(matches!(index.find(at(2, 5, 64)), OriginLookup::At(_) | OriginLookup::Within(..)));
}
