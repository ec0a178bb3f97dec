//! Key_Shared subscriptions.

use super::SubscriptionOptions;
use super::tests_fixture::{Cache, Draft, Fixture, OPTIONS, key, positions};
use api::client::{ConsumerSpec, KeyOrder, KeySharedMode, KeySharedSpec, SubType};
use api::event::{BrokerError, ErrorCode};
use base::Position;
use std::collections::BTreeMap;
use wire::payload::{murmur3_32, sticky_key_slot};

fn keyed(name: &str) -> Draft {
    Draft { key: Some(name.into()), ..Draft::default() }
}

fn slot(name: &str) -> i32 {
    i32::from(sticky_key_slot(murmur3_32(name.as_bytes())))
}

fn spec(conn: u64, mode: KeySharedMode, order: KeyOrder) -> ConsumerSpec {
    ConsumerSpec { key_shared: Some(KeySharedSpec { mode, order }), ..Fixture::spec(conn, SubType::KeyShared) }
}

fn error_code(result: Result<(), BrokerError>) -> ErrorCode {
    result.unwrap_err().0
}

/// A name whose slot lies in the lower (or the upper) half of all slots.
fn name_in(half: std::ops::Range<i32>, nth: usize) -> String {
    (0..).map(|n| format!("k{n}")).filter(|name| half.contains(&slot(name))).nth(nth).unwrap()
}

const LOW: std::ops::Range<i32> = 0..32768;
const HIGH: std::ops::Range<i32> = 32768..65536;

#[test]
fn every_key_has_one_consumer_and_stays_in_order() {
    let mut fixture = Fixture::new();
    for conn in 1..=3 {
        fixture.consumer(conn, SubType::KeyShared, 1000);
    }
    let mut by_key: BTreeMap<Position, String> = BTreeMap::new();
    for n in 0..120 {
        let name = format!("key-{}", n % 17);
        let position = fixture.publish_one(&keyed(&name));
        by_key.insert(position, name);
    }
    assert_eq!(positions(&fixture.delivered), fixture.published);
    let mut owners = BTreeMap::new();
    for delivered in &fixture.delivered {
        let owner = owners.entry(by_key[&delivered.position].clone()).or_insert(delivered.to);
        assert_eq!(*owner, delivered.to);
    }
    assert!((1..=3).all(|conn| !fixture.got(conn).is_empty()));
}

#[test]
fn a_key_waits_for_its_former_owner_and_others_do_not_wait_for_it() {
    let mut fixture = Fixture::new();
    let moving = name_in(HIGH, 0);
    let staying = name_in(LOW, 0);
    fixture.consumer(1, SubType::KeyShared, 1000);
    let first = fixture.publish_one(&keyed(&moving));
    fixture.consumer(2, SubType::KeyShared, 1000);
    let second = fixture.publish_one(&keyed(&moving));
    let other = fixture.publish_one(&keyed(&staying));
    assert_eq!((fixture.got(1), fixture.got(2)), (vec![first, other], vec![]));
    let draining = fixture.sub.stats(&fixture.log, fixture.now).draining;
    assert_eq!((draining.draining_hashes_count, draining.draining_hashes_unacked_messages), (1, 1));
    fixture.ack(1, &[first]);
    assert_eq!(fixture.got(2), vec![second]);
    let draining = fixture.sub.stats(&fixture.log, fixture.now).draining;
    assert_eq!((draining.draining_hashes_count, draining.draining_hashes_cleared_total), (0, 1));
}

#[test]
fn a_key_is_not_released_before_its_acknowledgement_is_durable() {
    let mut fixture = Fixture::new();
    let moving = name_in(HIGH, 0);
    fixture.consumer(1, SubType::KeyShared, 1000);
    let first = fixture.publish_one(&keyed(&moving));
    fixture.consumer(2, SubType::KeyShared, 1000);
    fixture.publish_one(&keyed(&moving));
    fixture.taken();
    fixture.send_ack(1, wire::pulsar::command_ack::AckType::Individual, vec![wire::commands::message_id(first)]);
    fixture.act(|sub, env| sub.wake(env));
    assert_eq!(fixture.got(2), vec![], "the acknowledgement is under way");
    fixture.settle();
    assert_eq!(fixture.got(2).len(), 1);
}

#[test]
fn a_departed_consumers_entries_precede_newer_ones_of_the_key() {
    for cache in [Cache::Warm, Cache::Cold] {
        let mut fixture = Fixture::with(OPTIONS, cache);
        fixture.consumer(1, SubType::KeyShared, 1000);
        fixture.consumer(2, SubType::KeyShared, 0);
        let name = name_in(LOW, 0);
        (0..4).for_each(|_| fixture.add(&keyed(&name)));
        fixture.advance(1000);
        let conn = if fixture.got(1).is_empty() { 2 } else { 1 };
        assert_eq!(conn, 1, "the first consumer keeps the lower half");
        fixture.leave(1);
        fixture.add(&keyed(&name));
        fixture.settle();
        assert_eq!(fixture.got(2), vec![]);
        fixture.flow(2, 1000);
        fixture.advance(1000);
        assert_eq!(fixture.got(2), fixture.published);
    }
}

#[test]
fn a_redelivered_entry_blocks_only_its_own_key() {
    let mut fixture = Fixture::new();
    fixture.consumer(1, SubType::KeyShared, 2);
    let a = name_in(LOW, 0);
    let b = name_in(LOW, 1);
    let first = fixture.publish_one(&keyed(&a));
    let second = fixture.publish_one(&keyed(&b));
    fixture.redeliver(1, &[first]);
    let third = fixture.publish_one(&keyed(&a));
    fixture.taken();
    fixture.flow(1, 1);
    assert_eq!(fixture.got(1), vec![first]);
    fixture.flow(1, 1);
    assert_eq!(fixture.got(1), vec![first, third]);
    fixture.ack(1, &[first, second, third]);
    assert_eq!(fixture.backlog(), 0);
}

#[test]
fn a_slow_consumer_does_not_hold_up_the_keys_of_others() {
    let mut fixture = Fixture::new();
    fixture.consumer(1, SubType::KeyShared, 0);
    fixture.consumer(2, SubType::KeyShared, 10_000);
    let slow = name_in(LOW, 0);
    let fast = name_in(HIGH, 0);
    let mut expected = Vec::new();
    for n in 0..300 {
        let position = fixture.publish_one(&keyed(if n % 3 == 0 { &fast } else { &slow }));
        if n % 3 == 0 {
            expected.push(position);
        }
    }
    assert_eq!(fixture.got(2), expected);
    assert_eq!(fixture.sub.stats(&fixture.log, fixture.now).backlog.msg_in_replay, 200);
    fixture.flow(1, 10_000);
    let rest: Vec<Position> = fixture.published.iter().copied().filter(|p| !expected.contains(p)).collect();
    assert_eq!(fixture.got(1), rest);
}

#[test]
fn a_consumer_at_its_unacked_limit_holds_up_its_own_keys_only() {
    let options = SubscriptionOptions { unacked_max_per_consumer: 2, ..OPTIONS };
    let mut fixture = Fixture::with(options, Cache::Warm);
    fixture.consumer(1, SubType::KeyShared, 1000);
    fixture.consumer(2, SubType::KeyShared, 1000);
    let slow = name_in(LOW, 0);
    let fast = name_in(HIGH, 0);
    for n in 1..=10 {
        fixture.publish_one(&keyed(&slow));
        let position = fixture.publish_one(&keyed(&fast));
        assert_eq!(fixture.got(2).len(), n);
        fixture.ack(2, &[position]);
    }
    assert_eq!(fixture.got(1).len(), 2);
    let acked = fixture.got(1);
    fixture.ack(1, &acked);
    assert_eq!(fixture.got(1).len(), 4);
}

#[test]
fn reading_ahead_of_a_slow_consumer_is_bounded_and_nothing_is_lost() {
    let mut fixture = Fixture::new();
    fixture.consumer(1, SubType::KeyShared, 0);
    fixture.consumer(2, SubType::KeyShared, 100_000);
    let slow = name_in(LOW, 0);
    let fast = name_in(HIGH, 0);
    (0..5000).for_each(|_| fixture.add(&keyed(&slow)));
    fixture.add(&keyed(&fast));
    fixture.settle();
    let waiting = fixture.sub.stats(&fixture.log, fixture.now).backlog.msg_in_replay;
    assert_eq!(waiting, 4000, "2000 for each consumer");
    assert_eq!(fixture.got(2), vec![]);
    fixture.flow(1, 100_000);
    assert_eq!((fixture.got(1).len(), fixture.got(2).len()), (5000, 1));
    assert_eq!(fixture.got(1), fixture.published[..5000]);
}

#[test]
fn out_of_order_delivery_waives_the_wait() {
    let mut fixture = Fixture::new();
    let moving = name_in(HIGH, 0);
    fixture.join(spec(1, KeySharedMode::AutoSplit, KeyOrder::Relaxed)).unwrap();
    fixture.flow(1, 100);
    fixture.publish_one(&keyed(&moving));
    fixture.join(spec(2, KeySharedMode::AutoSplit, KeyOrder::Relaxed)).unwrap();
    fixture.flow(2, 100);
    let second = fixture.publish_one(&keyed(&moving));
    assert_eq!(fixture.got(2), vec![second]);
    assert!(fixture.sub.stats(&fixture.log, fixture.now).allow_out_of_order_delivery);
}

#[test]
fn sticky_consumers_get_their_ranges_and_uncovered_keys_wait() {
    let mut fixture = Fixture::new();
    let low = name_in(LOW, 0);
    let high = name_in(HIGH, 0);
    fixture.join(spec(1, KeySharedMode::Sticky(vec![(0, 32767)]), KeyOrder::Strict)).unwrap();
    fixture.flow(1, 100);
    let covered = fixture.publish_one(&keyed(&low));
    let uncovered = fixture.publish_one(&keyed(&high));
    assert_eq!(positions(&fixture.delivered), vec![covered]);
    fixture.join(spec(2, KeySharedMode::Sticky(vec![(slot(&high), slot(&high))]), KeyOrder::Strict)).unwrap();
    fixture.flow(2, 100);
    assert_eq!(fixture.got(2), vec![uncovered]);
    let stats = fixture.sub.stats(&fixture.log, fixture.now);
    assert_eq!(stats.key_shared_mode.as_deref(), Some("STICKY"));
    assert_eq!(stats.consumers[0].key_hash_ranges, Some(vec!["[0, 32767]".to_owned()]));
}

#[test]
fn bad_ranges_and_other_modes_are_refused() {
    let mut fixture = Fixture::new();
    let sticky = |ranges: &[(i32, i32)]| KeySharedMode::Sticky(ranges.to_vec());
    for bad in [&[][..], &[(7, 3)], &[(0, 70_000)], &[(0, 5), (5, 9)]] {
        assert_eq!(error_code(fixture.join(spec(1, sticky(bad), KeyOrder::Strict))), ErrorCode::HashRangeConflict);
        assert!(!fixture.sub.is_active() && fixture.sub.read_position().is_none());
    }
    fixture.join(spec(1, sticky(&[(0, 9)]), KeyOrder::Strict)).unwrap();
    assert_eq!(error_code(fixture.join(spec(2, sticky(&[(9, 12)]), KeyOrder::Strict))), ErrorCode::HashRangeConflict);
    assert_eq!(error_code(fixture.join(spec(2, KeySharedMode::AutoSplit, KeyOrder::Strict))), ErrorCode::ConsumerBusy);
    assert_eq!(error_code(fixture.join(spec(2, sticky(&[(10, 12)]), KeyOrder::Relaxed))), ErrorCode::ConsumerBusy);
    fixture.join(spec(2, sticky(&[(10, 12)]), KeyOrder::Strict)).unwrap();
}

#[test]
fn an_exclusive_consumer_of_some_keys_gets_these_and_the_next_one_the_others() {
    let mut fixture = Fixture::new();
    let reader = |ranges: &[(i32, i32)]| ConsumerSpec {
        key_shared: spec(3, KeySharedMode::Sticky(ranges.to_vec()), KeyOrder::Strict).key_shared,
        ..Fixture::spec(3, SubType::Exclusive)
    };
    let all: Vec<(Position, bool)> = (0..40)
        .map(|number| {
            let name = format!("k{number}");
            let is_low = sticky_key_slot(murmur3_32(name.as_bytes()) & 0x7fff_ffff) < 30_000;
            (fixture.publish_one(&keyed(&name)), is_low)
        })
        .collect();
    assert_eq!(error_code(fixture.join(reader(&[(7, 3)]))), ErrorCode::HashRangeConflict);
    fixture.join(reader(&[(0, 9_999), (10_000, 29_999)])).unwrap();
    fixture.flow(3, 1000);
    let low: Vec<Position> = all.iter().filter(|(_, is_low)| *is_low).map(|(position, _)| *position).collect();
    assert!(!low.is_empty() && low.len() < 40);
    assert_eq!((fixture.got(3), fixture.backlog()), (low, 40));
    fixture.leave(3);
    fixture.consumer(4, SubType::Exclusive, 1000);
    assert_eq!(fixture.got(4).len(), 40);
}

#[test]
fn messages_without_a_key_are_spread_and_each_is_delivered_once() {
    let mut fixture = Fixture::new();
    for conn in 1..=2 {
        fixture.consumer(conn, SubType::KeyShared, 1000);
    }
    fixture.publish(60);
    let mut all = [fixture.got(1), fixture.got(2)].concat();
    assert!(!fixture.got(1).is_empty() && !fixture.got(2).is_empty());
    all.sort();
    assert_eq!(all, fixture.published);
}

#[test]
fn a_delayed_message_of_a_key_does_not_hold_up_the_key() {
    let mut fixture = Fixture::new();
    fixture.consumer(1, SubType::KeyShared, 1000);
    let due = i64::try_from(fixture.now.wall_ms).unwrap() + 500;
    let delayed = fixture.publish_one(&Draft { deliver_at_ms: Some(due), ..keyed("a") });
    let prompt = fixture.publish_one(&keyed("a"));
    assert_eq!(fixture.got(1), vec![prompt]);
    fixture.advance(500);
    assert_eq!(fixture.got(1), vec![prompt, delayed]);
    assert_eq!(fixture.delivered[1].to, key(1));
}
