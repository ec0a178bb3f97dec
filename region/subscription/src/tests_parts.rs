//! Unit tests of the data structures: key ranges, round robin, the replay queue and pending entries.

use super::key_shared::{KeyRanges, RangeError, SlotRange};
use super::pending::{Pending, PendingEntry, RedeliveryCounts};
use super::rebalance::RANGES_MAX;
use super::replay::Replay;
use super::round_robin::Readiness::{Exhausted, Ready};
use super::round_robin::{RoundRobin, TURN_ENTRIES_MAX};
use super::tests_fixture::key;
use api::client::ConsumerKey;
use base::{LedgerId, Position};
use proptest::prelude::{prop_assert, prop_assert_eq, proptest};
use std::collections::{BTreeMap, BTreeSet};
use wire::payload::{murmur3_32, sticky_key_slot};

fn at(entry: i64) -> Position {
    Position::new(LedgerId(5), entry)
}

/// Slots of each consumer.
fn shares(ranges: &KeyRanges) -> BTreeMap<ConsumerKey, u32> {
    let width = |range: &SlotRange| u32::from(range.end) - u32::from(range.start) + 1;
    ranges.by_owner().into_iter().map(|(owner, ranges)| (owner, ranges.iter().map(width).sum())).collect()
}

/// The largest deviation of the counts from their mean, in percent.
fn off_percent(counts: impl IntoIterator<Item = u32>) -> f64 {
    let counts: Vec<f64> = counts.into_iter().map(f64::from).collect();
    let mean = counts.iter().sum::<f64>() / counts.len() as f64;
    counts.iter().map(|count| (count / mean - 1.0).abs() * 100.0).fold(0.0, f64::max)
}

/// The number of slots that changed owner, among those whose former owner is still connected.
fn moved(before: &KeyRanges, after: &KeyRanges) -> usize {
    let stays: BTreeSet<ConsumerKey> = after.iter().map(|(_, owner)| owner).collect();
    let moved = |slot: &u16| before.owner(*slot) != after.owner(*slot);
    (0..=u16::MAX).filter(|slot| before.owner(*slot).is_some_and(|owner| stays.contains(&owner))).filter(moved).count()
}

#[test]
fn every_consumer_has_an_even_share_however_many_come() {
    let mut ranges = KeyRanges::new();
    for n in 1..=100 {
        let before = ranges.clone();
        ranges.add_auto(key(n)).unwrap();
        assert!(off_percent(shares(&ranges).into_values()) <= 2.1, "{n} consumers: {:?}", shares(&ranges));
        let mean = 65536 / usize::try_from(n).unwrap();
        assert!(moved(&before, &ranges) <= mean + 1, "consumer {n} takes its share and no more");
    }
}

#[test]
fn even_shares_of_slots_are_even_shares_of_real_keys() {
    for consumers in [3, 8, 16, 32] {
        let mut ranges = KeyRanges::new();
        (1..=consumers).for_each(|n| drop(ranges.add_auto(key(n)).unwrap()));
        let mut keys: BTreeMap<ConsumerKey, u32> = BTreeMap::new();
        for n in 0..10_000 {
            let slot = sticky_key_slot(murmur3_32(format!("order-{n}").as_bytes()));
            *keys.entry(ranges.owner(slot).unwrap()).or_default() += 1;
        }
        let off = off_percent(keys.into_values());
        assert!(off <= 15.0, "{consumers} consumers: {off:.1} %");
    }
}

#[test]
fn a_leave_moves_no_slots_of_other_consumers() {
    let mut ranges = KeyRanges::new();
    (1..=33).for_each(|n| drop(ranges.add_auto(key(n)).unwrap()));
    for n in [17, 1, 33, 8] {
        let before = ranges.clone();
        ranges.remove_auto(key(n));
        assert_eq!(moved(&before, &ranges), 0);
        assert!(off_percent(shares(&ranges).into_values()) <= 2.1);
    }
    let alone = key(2);
    (3..=32).for_each(|n| drop(ranges.remove_auto(key(n))));
    assert_eq!(ranges.iter().collect::<Vec<_>>(), vec![(SlotRange { start: 0, end: u16::MAX }, alone)]);
    ranges.remove_auto(alone);
    assert_eq!(ranges.owner(5), None);
}

#[test]
fn the_ranges_that_move_per_consumer_do_not_grow_with_their_number_and_shares_stay_even() {
    let mut ranges = KeyRanges::new();
    let count = 1_200;
    let mut moved = 0;
    for step in 1..2 * count {
        let consumers = if step <= count { step } else { 2 * count - step };
        moved +=
            if step <= count { ranges.add_auto(key(step)).unwrap() } else { ranges.remove_auto(key(step - count)) }
                .len();
        if step % 100 == 0 {
            let mean = 65536.0 / consumers as f64;
            let is_even = |share: u32| (f64::from(share) - mean).abs() <= mean * 0.02 + 2.0;
            assert!(shares(&ranges).into_values().all(is_even), "Rebalance I1: {consumers} consumers");
            assert!(ranges.by_owner().values().all(|ranges| ranges.len() <= RANGES_MAX), "Rebalance I2");
        }
    }
    assert!(moved < 2 * 1_200 * 64, "{moved} ranges moved");
}

#[test]
fn sticky_ranges_are_refused_with_the_rule_that_they_break() {
    let mut ranges = KeyRanges::new();
    assert_eq!(ranges.add_sticky(key(1), &[]), Err(RangeError::NoRange));
    assert_eq!(ranges.add_sticky(key(1), &[(5, 4)]), Err(RangeError::Malformed { start: 5, end: 4 }));
    assert_eq!(ranges.add_sticky(key(1), &[(0, 65536)]), Err(RangeError::Malformed { start: 0, end: 65536 }));
    assert_eq!(ranges.add_sticky(key(1), &[(-1, 4)]), Err(RangeError::Malformed { start: -1, end: 4 }));
    ranges.add_sticky(key(1), &[(10, 20), (30, 40)]).unwrap();
    let overlap = |start, end, with_start, with_end| Err(RangeError::Overlap { start, end, with_start, with_end });
    assert_eq!(ranges.add_sticky(key(2), &[(0, 5), (20, 25)]), overlap(20, 25, 10, 20));
    assert_eq!(ranges.add_sticky(key(2), &[(0, 65535)]), overlap(0, 65535, 30, 40));
    assert_eq!(ranges.add_sticky(key(2), &[(50, 60), (55, 70)]), overlap(55, 70, 50, 60));
    assert!(!ranges.by_owner().contains_key(&key(2)), "a refused consumer owns nothing");
    assert_eq!((ranges.owner(20), ranges.owner(21), ranges.owner(0)), (Some(key(1)), None, None));
    ranges.remove_sticky(key(1));
    assert_eq!(ranges.iter().count(), 0);
}

proptest! {
    #[test]
    fn auto_split_ranges_cover_all_slots_evenly_whoever_comes_and_goes(
        ops in proptest::collection::vec((0u64..40, 0u8..5), 1..120)
    ) {
        let mut ranges = KeyRanges::new();
        let mut members = BTreeSet::new();
        for (consumer, op) in ops {
            if op > 1 && members.insert(consumer) {
                ranges.add_auto(key(consumer)).unwrap();
            } else if op <= 1 {
                members.remove(&consumer);
                ranges.remove_auto(key(consumer));
            }
            let shares = shares(&ranges);
            prop_assert_eq!(shares.keys().copied().collect::<Vec<_>>(), members.iter().map(|n| key(*n)).collect::<Vec<_>>());
            prop_assert_eq!(shares.values().sum::<u32>(), if members.is_empty() { 0 } else { 65536 });
            prop_assert!(members.is_empty() || off_percent(shares.into_values()) <= 2.1);
            prop_assert!(ranges.by_owner().values().all(|ranges| ranges.len() <= RANGES_MAX));
            let all: Vec<(SlotRange, ConsumerKey)> = ranges.iter().collect();
            for pair in all.windows(2) {
                prop_assert_eq!(u32::from(pair[0].0.end) + 1, u32::from(pair[1].0.start));
                prop_assert!(pair[0].1 != pair[1].1, "ranges of one consumer that touch are one");
            }
        }
    }

    #[test]
    fn sticky_ranges_behave_like_an_array_of_owners(
        ops in proptest::collection::vec((0u64..6, proptest::collection::vec((0i32..50, 0i32..12), 0..3)), 1..40)
    ) {
        let mut ranges = KeyRanges::new();
        let mut owners: BTreeMap<u16, u64> = BTreeMap::new();
        for (consumer, named) in ops {
            if owners.values().any(|owner| *owner == consumer) {
                ranges.remove_sticky(key(consumer));
                owners.retain(|_, owner| *owner != consumer);
                continue;
            }
            let named: Vec<(i32, i32)> = named.iter().map(|(start, length)| (*start, start + length)).collect();
            let slots: Vec<u16> = named.iter().flat_map(|(s, e)| *s..=*e).map(|slot| u16::try_from(slot).unwrap()).collect();
            let distinct: BTreeSet<u16> = slots.iter().copied().collect();
            let fits = !named.is_empty() && distinct.len() == slots.len() && slots.iter().all(|s| !owners.contains_key(s));
            prop_assert_eq!(ranges.add_sticky(key(consumer), &named).is_ok(), fits);
            if fits {
                owners.extend(slots.iter().map(|slot| (*slot, consumer)));
            }
            for slot in 0..70 {
                prop_assert_eq!(ranges.owner(slot), owners.get(&slot).map(|n| key(*n)));
            }
        }
    }

    #[test]
    fn waiting_entries_keep_both_orders(ops in proptest::collection::vec((0i64..40, 0u16..5, 0u8..3), 0..80)) {
        let mut replay = Replay::default();
        let mut model = BTreeMap::new();
        for (entry, slot, op) in ops {
            if op == 0 {
                prop_assert_eq!(replay.remove(at(entry)), model.remove(&at(entry)));
            } else {
                replay.insert(at(entry), slot);
                model.insert(at(entry), slot);
            }
            prop_assert_eq!(replay.up_to(Position::LATEST), model.keys().copied().collect::<Vec<_>>());
            prop_assert_eq!(replay.len(), model.len());
            for slot in 0..5 {
                let of_slot: Vec<Position> = model.iter().filter(|(_, s)| **s == slot).map(|(p, _)| *p).collect();
                prop_assert_eq!(replay.of(slot).collect::<Vec<_>>(), of_slot.clone());
                prop_assert_eq!(replay.first_of(slot), of_slot.first().copied());
            }
            let occupied: BTreeSet<u16> = model.values().copied().collect();
            prop_assert_eq!(replay.occupied_slots(0..=u16::MAX).collect::<Vec<_>>(), occupied.into_iter().collect::<Vec<_>>());
            prop_assert_eq!(replay.up_to(at(20)), model.range(..=at(20)).map(|(p, _)| *p).collect::<Vec<_>>());
        }
    }

    #[test]
    fn pending_entries_add_up(ops in proptest::collection::vec((0u64..4, 0i64..30, 1u32..9, 0u8..6), 0..100)) {
        let mut pending = Pending::default();
        let mut model: BTreeMap<Position, (u64, u32)> = BTreeMap::new();
        for (consumer, entry, messages, op) in ops {
            match op {
                0 => {
                    let removed = pending.remove(at(entry)).map(|(holder, entry)| (holder, entry.messages));
                    prop_assert_eq!(removed, model.remove(&at(entry)).map(|(holder, messages)| (key(holder), messages)));
                }
                1 => {
                    let taken = pending.take_consumer(key(consumer));
                    let expected: Vec<Position> = model.iter().filter(|(_, h)| h.0 == consumer).map(|(p, _)| *p).collect();
                    prop_assert_eq!(taken.keys().copied().collect::<Vec<_>>(), expected);
                    model.retain(|_, holder| holder.0 != consumer);
                }
                2 => {
                    pending.shrink(at(entry), messages);
                    if let Some((_, left)) = model.get_mut(&at(entry)) {
                        *left = (*left).min(messages);
                    }
                }
                _ if !model.contains_key(&at(entry)) => {
                    pending.insert(key(consumer), at(entry), PendingEntry { messages, slot: 3 });
                    model.insert(at(entry), (consumer, messages));
                }
                _ => {}
            }
            for consumer in 0..4 {
                let sum: u64 = model.values().filter(|h| h.0 == consumer).map(|h| u64::from(h.1)).sum();
                prop_assert_eq!(pending.unacked(key(consumer)), sum);
                prop_assert_eq!(pending.unacked_by_slot(key(consumer)).values().sum::<u64>(), sum);
            }
            prop_assert_eq!(pending.unacked_total(), model.values().map(|h| u64::from(h.1)).sum::<u64>());
            prop_assert_eq!(pending.len(), model.len());
            prop_assert!(model.iter().all(|(p, h)| pending.holder(*p) == Some(key(h.0))));
        }
    }
}

#[test]
fn round_robin_serves_the_highest_ready_priority() {
    let mut rotation = RoundRobin::default();
    rotation.add(key(1), 0);
    rotation.add(key(2), 0);
    rotation.add(key(3), 1);
    let mut rounds = Vec::new();
    for _ in 0..4 {
        rounds.push(rotation.pick(|_| Ready).unwrap());
        rotation.end_turn();
    }
    assert_eq!(rounds, vec![key(1), key(2), key(1), key(2)]);
    let only_third = |k| if k == key(3) { Ready } else { Exhausted };
    assert_eq!(rotation.pick(only_third), Some(key(3)), "a lower priority gets what nobody above can take");
    assert_eq!(rotation.pick(|_| Exhausted), None);
}

#[test]
fn a_turn_has_a_bounded_number_of_entries() {
    let mut rotation = RoundRobin::default();
    rotation.add(key(1), 0);
    rotation.add(key(2), 0);
    let picked: Vec<ConsumerKey> = (0..TURN_ENTRIES_MAX * 2).map(|_| rotation.pick(|_| Ready).unwrap()).collect();
    let turn = TURN_ENTRIES_MAX as usize;
    assert!(picked[..turn].iter().all(|k| *k == key(1)) && picked[turn..].iter().all(|k| *k == key(2)));
}

#[test]
fn round_robin_continues_after_removals() {
    let mut rotation = RoundRobin::default();
    (1..=3).for_each(|n| rotation.add(key(n), 0));
    rotation.pick(|_| Ready);
    rotation.end_turn();
    rotation.pick(|_| Ready);
    rotation.end_turn();
    rotation.remove(key(3));
    assert_eq!(rotation.pick(|_| Ready), Some(key(1)));
    rotation.remove(key(1));
    assert_eq!(rotation.pick(|_| Ready), Some(key(2)));
    rotation.remove(key(2));
    assert_eq!(rotation.pick(|_| Ready), None);
}

#[test]
fn redelivery_counts_are_dropped_on_acknowledgement() {
    let mut counts = RedeliveryCounts::default();
    counts.increment(at(1));
    counts.increment(at(1));
    counts.increment(at(9));
    assert_eq!((counts.count(at(1)), counts.count(at(2)), counts.count(at(9))), (2, 0, 1));
    counts.forget_up_to(at(5));
    counts.forget(at(9));
    assert_eq!((counts.count(at(1)), counts.count(at(9))), (0, 0));
}
