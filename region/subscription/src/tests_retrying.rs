//! Tests of negative acknowledgements on Key_Shared: the key is blocked until the message is acknowledged.

use super::retrying::{Retrying, TRACKED_MAX};
use super::tests_fixture::{Draft, Fixture, key};
use api::client::{ConsumerSpec, KeyOrder, KeySharedMode, KeySharedSpec, SubType};
use base::{LedgerId, Position};
use pulsar_protocol::decoder;
use wire::commands::message_id;
use wire::pulsar::{CommandNegativeAck, MessageIdData};

/// Decodes and handles a negative acknowledgement as the session would.
pub(super) fn handle_nack(fixture: &mut Fixture, conn: u64, command: &CommandNegativeAck) {
    fixture.act(|sub, env| sub.handle_failed(key(conn), &decoder::ordered_nack(command), env));
}

fn nack(fixture: &mut Fixture, conn: u64, failed: &[Position], returned: &[Position]) {
    let ids = |positions: &[Position]| positions.iter().map(|position| message_id(*position)).collect();
    let negative_acked = ids(failed);
    let returned = ids(returned);
    handle_nack(fixture, conn, &CommandNegativeAck { consumer_id: key(conn).consumer_id, negative_acked, returned });
    fixture.settle();
}

fn keyed(name: &str) -> Draft {
    Draft { key: Some(name.into()), ..Draft::default() }
}

fn retrying(fixture: &Fixture) -> (u64, u64) {
    let stats = fixture.sub.stats(&fixture.log, fixture.now).retrying;
    (stats.retrying_hashes_count, stats.retrying_positions_count)
}

#[test]
fn a_nack_blocks_only_its_own_key_until_acknowledged() {
    let mut fixture = Fixture::new();
    fixture.consumer(1, SubType::KeyShared, 1000);
    let [a1, _, a2, a3] = ["a", "b", "a", "a"].map(|name| fixture.publish_one(&keyed(name)));
    fixture.taken();
    nack(&mut fixture, 1, &[a1], &[a2, a3]);
    let b2 = fixture.publish_one(&keyed("b"));
    let a4 = fixture.publish_one(&keyed("a"));
    assert_eq!((fixture.got(1), retrying(&fixture)), (vec![b2], (1, 1)));
    fixture.redeliver(1, &[a1]);
    assert_eq!(fixture.got(1), vec![b2, a1], "the retry itself, and nothing behind it");
    fixture.ack(1, &[a1]);
    assert_eq!((fixture.got(1), retrying(&fixture)), (vec![b2, a1, a2, a3, a4], (0, 0)));
    let counts: Vec<u32> = fixture.delivered.iter().map(|sent| sent.redeliveries).collect();
    assert_eq!(counts, vec![0, 1, 0, 0, 0], "what was returned was never tried");
}

#[test]
fn a_failed_message_keeps_its_place_when_its_consumer_leaves() {
    let mut fixture = Fixture::new();
    fixture.consumer(1, SubType::KeyShared, 1000);
    let [a1, a2, a3] = [0; 3].map(|_| fixture.publish_one(&keyed("a")));
    fixture.consumer(2, SubType::KeyShared, 1000);
    fixture.taken();
    nack(&mut fixture, 1, &[a2], &[a3]);
    fixture.leave(1);
    assert_eq!(fixture.got(2), vec![a1, a2], "the earlier one is as good as new");
    fixture.ack(2, &[a1]);
    assert_eq!(fixture.got(2), vec![a1, a2]);
    fixture.ack(2, &[a2]);
    assert_eq!(fixture.got(2), vec![a1, a2, a3]);
}

#[test]
fn part_of_a_batch_does_not_release_its_key() {
    let mut fixture = Fixture::new();
    fixture.consumer(1, SubType::KeyShared, 1000);
    let batch = fixture.publish_one(&Draft { batch: 3, ..keyed("a") });
    nack(&mut fixture, 1, &[batch], &[]);
    let next = fixture.publish_one(&keyed("a"));
    for (left, released) in [(0b110, false), (0b100, false), (0, true)] {
        let ack_set = if left == 0 { Vec::new() } else { vec![left] };
        let ids = vec![MessageIdData { ack_set, ..message_id(batch) }];
        fixture.send_ack(1, wire::pulsar::command_ack::AckType::Individual, ids);
        fixture.settle();
        assert_eq!(fixture.got(1).contains(&next), released, "{left:b} left");
    }
}

#[test]
fn only_the_holder_can_nack_or_return_an_entry() {
    let mut fixture = Fixture::new();
    fixture.consumer(1, SubType::KeyShared, 1000);
    fixture.consumer(2, SubType::KeyShared, 1000);
    let first = fixture.publish_one(&keyed("a"));
    let (holder, other) = if fixture.got(1).is_empty() { (2, 1) } else { (1, 2) };
    nack(&mut fixture, other, &[first], &[first]);
    assert_eq!((fixture.delivered.len(), retrying(&fixture)), (1, (0, 0)));
    nack(&mut fixture, holder, &[first], &[first]);
    nack(&mut fixture, holder, &[first, first.next()], &[]);
    assert_eq!(
        (fixture.delivered.len(), retrying(&fixture)),
        (1, (1, 1)),
        "said twice, or in both lists, it failed once"
    );
    fixture.ack(holder, &[first]);
    nack(&mut fixture, holder, &[first], &[]);
    assert_eq!(retrying(&fixture), (0, 0));
}

#[test]
fn skipping_the_backlog_releases_keys() {
    let mut fixture = Fixture::new();
    fixture.consumer(1, SubType::KeyShared, 1000);
    let first = fixture.publish_one(&keyed("a"));
    nack(&mut fixture, 1, &[first], &[]);
    let second = fixture.publish_one(&keyed("a"));
    fixture.act(|sub, env| sub.acks.mark_delete_to(first, super::MoveReply::Ignore, env));
    fixture.settle();
    assert_eq!((fixture.got(1), retrying(&fixture)), (vec![first, second], (0, 0)));
}

#[test]
fn without_order_and_for_shared_consumers_only_returning_counts() {
    let waived = KeySharedSpec { mode: KeySharedMode::AutoSplit, order: KeyOrder::Relaxed };
    let unordered = ConsumerSpec { key_shared: Some(waived), ..Fixture::spec(1, SubType::KeyShared) };
    for spec in [unordered, Fixture::spec(1, SubType::Shared)] {
        let mut fixture = Fixture::new();
        fixture.join(spec).unwrap();
        fixture.flow(1, 1000);
        let [first, second] = [0; 2].map(|_| fixture.publish_one(&keyed("a")));
        fixture.taken();
        nack(&mut fixture, 1, &[first], &[second]);
        let third = fixture.publish_one(&keyed("a"));
        assert_eq!((fixture.got(1), retrying(&fixture)), (vec![second, third], (0, 0)));
        assert_eq!(fixture.delivered[0].redeliveries, 0);
    }
}

#[test]
fn an_exclusive_consumers_nack_is_ignored() {
    let mut fixture = Fixture::new();
    fixture.consumer(1, SubType::Exclusive, 1000);
    let first = fixture.publish_one(&keyed("a"));
    nack(&mut fixture, 1, &[first], &[first]);
    assert_eq!(fixture.got(1), vec![first]);
}

#[test]
fn at_the_tracking_limit_only_tracked_slots_are_dispatched() {
    let at = |entry: usize| Position::new(LedgerId(1), i64::try_from(entry).unwrap());
    let mut retrying = Retrying::default();
    (0..TRACKED_MAX).for_each(|entry| retrying.insert(at(entry), u16::try_from(entry % 1000).unwrap()));
    assert!(retrying.may_dispatch(7) && !retrying.may_dispatch(1000));
    assert_eq!((retrying.remove(at(7)), retrying.last_allowed(7)), (Some(7), Some(at(1007))));
    assert!(retrying.may_dispatch(1000), "there is room again");
}
