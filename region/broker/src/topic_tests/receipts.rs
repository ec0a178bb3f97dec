//! Tests of geo durability: receipts that wait for other regions.

use super::regions::{fixture as replicated_bed, from_west, to_west, west};
use crate::fixture::clients::named;
use crate::fixture::{TOPIC, TestBroker, options};
use api::admin_command::{AdminReply, TopicOp};
use api::io::{BrokerInput, RegionEvent};
use base::{Position, RegionName, TopicName};
use std::collections::BTreeSet;
use std::time::Duration;
use tenancy::{GeoDurability, TopicPolicies, TopicPolicyRecord, keys};
use wire::pulsar::{CommandCloseProducer, CommandProducer};
use wire::region::RegionFrame;

const SYNC: GeoDurability = GeoDurability::Sync { regions: 1 };
const BOUNDED: GeoDurability = GeoDurability::Bounded { seconds: 1 };

fn set(broker: &mut TestBroker, mode: GeoDurability, others: &[RegionName]) {
    let east = RegionName::parse("east").unwrap();
    broker.set_policies(|policies| {
        policies.replication_clusters = others.iter().cloned().chain([east]).collect::<BTreeSet<_>>();
        policies.geo_durability = Some(mode);
        policies.deduplication_enabled = Some(true);
    });
}

/// A producer `p` on connection 1 of a topic with this mode, and the link to the other region. Deduplication is on.
fn fixture(mode: GeoDurability) -> (TestBroker, u64) {
    let mut broker = replicated_bed();
    set(&mut broker, mode, &[west()]);
    let link = open(&mut broker, None);
    (broker, link)
}

/// Accepts the link's last open request.
fn open(broker: &mut TestBroker, watermark: Option<Position>) -> u64 {
    let asked = to_west(broker).into_iter().rev().find_map(|frame| match frame {
        RegionFrame::Open { link, .. } => Some(link),
        _ => None,
    });
    let link = asked.expect("no link is asked for");
    from_west(broker, RegionFrame::Opened { link, incarnation: 42, watermark, credit_bytes: 1 << 20 });
    link
}

/// The other region confirms the first `count` entries that it was sent since the last call.
fn confirm(broker: &mut TestBroker, link: u64, count: usize) -> Position {
    let entries = to_west(broker).into_iter().filter_map(|frame| match frame {
        RegionFrame::Entry { position, .. } => Some(position),
        _ => None,
    });
    let position = entries.take(count).last().expect("nothing was sent");
    ack(broker, link, position);
    position
}

fn ack(broker: &mut TestBroker, link: u64, position: Position) {
    from_west(broker, RegionFrame::Ack { link, position, credit_bytes: 1 << 20 });
}

fn cut(broker: &mut TestBroker) {
    broker.handle(BrokerInput::Region(RegionEvent::Down { region: west(), reason: "no route".to_owned() }));
}

fn reconnect(broker: &mut TestBroker, watermark: Option<Position>) -> u64 {
    broker.handle(BrokerInput::Region(RegionEvent::Up { region: west() }));
    open(broker, watermark)
}

fn blocked_reason(broker: &mut TestBroker) -> Option<String> {
    let replies = broker.topic_op(TopicOp::Stats);
    let [AdminReply::Stats(stats)] = &replies[..] else { panic!("{replies:?}") };
    stats.publishing_held.clone()
}

fn seconds(count: u64) -> Duration {
    Duration::from_secs(count)
}

#[test]
fn sync_receipts_follow_remote_acks_in_order_including_duplicates() {
    let (mut broker, link) = fixture(SYNC);
    broker.publish(1, 0, "a");
    broker.publish(1, 1, "b");
    broker.publish(1, 0, "a");
    assert!(broker.lines(1).is_empty());
    let sent = confirm(&mut broker, link, 1);
    assert_eq!(broker.lines(1), ["receipt 1:0 at 0"]);
    ack(&mut broker, link, sent.next());
    assert_eq!(broker.lines(1), ["receipt 1:1 at 1", "receipt 1:0 known"]);
    assert_eq!(blocked_reason(&mut broker), None);
}

#[test]
fn after_a_restart_the_last_sequence_id_waits_for_the_remote_ack() {
    let (mut broker, _) = fixture(SYNC);
    broker.publish(1, 0, "a");
    broker.restart();
    broker.connect(1);
    broker.handle(BrokerInput::Region(RegionEvent::Up { region: west() }));
    broker.produce(1, named(1, "p"));
    broker.produce(1, CommandProducer { producer_id: 2, ..named(2, "new") });
    assert_eq!(broker.lines(1), ["producer 2 new"], "the message of the other one may be here alone");
    let link = open(&mut broker, None);
    confirm(&mut broker, link, 1);
    broker.publish(1, 0, "a");
    assert_eq!(broker.lines(1), ["producer 1 p last 0", "receipt 1:0 known"]);
}

#[test]
fn with_the_link_cut_publishing_blocks_after_the_bound_until_it_is_back() {
    let (mut broker, link) = fixture(BOUNDED);
    broker.publish(1, 0, "a");
    let first = confirm(&mut broker, link, 1);
    cut(&mut broker);
    broker.publish(1, 1, "b");
    broker.advance(Duration::from_millis(900));
    broker.publish(1, 2, "c");
    assert_eq!(broker.lines(1), ["receipt 1:0 at 0", "receipt 1:1 at 1", "receipt 1:2 at 2"]);
    broker.advance(Duration::from_millis(200));
    broker.publish(1, 3, "d");
    assert!(broker.lines(1).is_empty() && broker.alarms.is_empty());
    let reason = blocked_reason(&mut broker).unwrap();
    for part in [TOPIC, "west", "1.1 s", "bounded (1 s)", "namespaces set-geo-durability acme/orders --mode async"] {
        assert!(reason.contains(part), "{part}: {reason}");
    }
    broker.advance(seconds(30));
    assert_eq!(broker.alarms.len(), 1, "{:?}", broker.alarms);
    let link = reconnect(&mut broker, Some(first));
    assert!(broker.lines(1).is_empty());
    confirm(&mut broker, link, 3);
    assert_eq!((broker.lines(1), blocked_reason(&mut broker)), (vec!["receipt 1:3 at 3".to_owned()], None));
}

#[test]
fn a_restart_does_not_forget_how_long_messages_have_waited() {
    let (mut broker, _) = fixture(BOUNDED);
    cut(&mut broker);
    broker.publish(1, 0, "a");
    assert_eq!(broker.lines(1).len(), 1);
    broker.advance(Duration::from_millis(800));
    broker.restart();
    broker.connect(1);
    broker.produce(1, named(1, "p"));
    broker.publish(1, 1, "b");
    assert_eq!(broker.lines(1), ["producer 1 p last 0", "receipt 1:1 at 0"], "in a new ledger");
    broker.advance(Duration::from_millis(300));
    broker.publish(1, 2, "c");
    assert!(broker.lines(1).is_empty());
}

#[test]
fn switching_the_effective_policy_to_async_unblocks_publishing() {
    let (mut broker, _) = fixture(SYNC);
    cut(&mut broker);
    broker.publish(1, 0, "a");
    let key = keys::topic_policies_key(&TopicName::parse(TOPIC).unwrap());
    let policies = |mode| TopicPolicies { geo_durability: Some(mode), ..TopicPolicies::default() };
    broker.put(key.clone(), &TopicPolicyRecord { policies: policies(SYNC), ..TopicPolicyRecord::default() });
    broker.advance(seconds(1));
    assert!(blocked_reason(&mut broker).unwrap().contains(&format!("topics set-geo-durability {TOPIC} --mode async")));
    assert!(broker.lines(1).is_empty());
    broker.put(key, &TopicPolicyRecord { policies: policies(GeoDurability::Async), ..TopicPolicyRecord::default() });
    assert_eq!((broker.lines(1), blocked_reason(&mut broker)), (vec!["receipt 1:0 at 0".to_owned()], None));
}

#[test]
fn a_removed_region_does_not_block_and_a_new_one_counts_once_caught_up() {
    let (mut broker, _) = fixture(BOUNDED);
    cut(&mut broker);
    broker.publish(1, 0, "a");
    broker.advance(seconds(2));
    broker.publish(1, 1, "b");
    assert_eq!(broker.lines(1), ["receipt 1:0 at 0"]);
    set(&mut broker, BOUNDED, &[]);
    assert_eq!(broker.lines(1), ["receipt 1:1 at 1"]);
    set(&mut broker, BOUNDED, &[west()]);
    broker.publish(1, 2, "c");
    assert_eq!(broker.lines(1), ["receipt 1:2 at 2"], "it has years to catch up with");
    let link = reconnect(&mut broker, None);
    confirm(&mut broker, link, 3);
    cut(&mut broker);
    broker.publish(1, 3, "d");
    broker.advance(seconds(2));
    broker.publish(1, 4, "e");
    assert_eq!(broker.lines(1), ["receipt 1:3 at 3"]);
}

#[test]
fn a_closing_topic_sends_confirmed_receipts_first_and_never_unconfirmed_ones() {
    let (mut broker, link) = fixture(SYNC);
    broker.publish(1, 0, "a");
    broker.topic_op(TopicOp::Unload);
    broker.publish(1, 1, "b");
    assert!(broker.lines(1).is_empty());
    confirm(&mut broker, link, 1);
    assert_eq!(broker.lines(1), ["receipt 1:0 at 0", "close producer 1"]);
    broker.produce(1, named(2, "p"));
    broker.publish(1, 1, "b");
    broker.topic_op(TopicOp::Unload);
    broker.advance(seconds(2));
    assert_eq!(broker.lines(1), ["producer 2 p last 0", "close producer 1"]);
}

#[test]
fn a_producer_closes_after_its_receipts_or_at_once_while_blocked() {
    let (mut broker, link) = fixture(SYNC);
    let close = |request_id| CommandCloseProducer { producer_id: 1, request_id, ..CommandCloseProducer::default() };
    broker.publish(1, 0, "a");
    broker.send_command(1, close(7));
    assert!(broker.lines(1).is_empty());
    confirm(&mut broker, link, 1);
    assert_eq!(broker.lines(1), ["receipt 1:0 at 0", "success 7"]);
    for early in [true, false] {
        broker.produce(1, named(8, if early { "early" } else { "late" }));
        broker.publish(1, 1, "b");
        broker.take_commands(1);
        let (before, after) = if early { (0, 1) } else { (2, 0) };
        broker.advance(seconds(before));
        broker.send_command(1, close(9));
        broker.advance(seconds(after));
        assert_eq!(broker.lines(1), ["success 9"]);
    }
}

#[test]
fn nothing_is_kept_for_a_connection_that_is_gone() {
    let (mut broker, link) = fixture(SYNC);
    broker.connect(2);
    broker.produce(2, named(2, "q"));
    broker.take_commands(2);
    broker.publish(1, 0, "a");
    broker.publish(2, 0, "b");
    broker.close(1);
    confirm(&mut broker, link, 2);
    assert_eq!((broker.lines(1), broker.lines(2)), (vec![], vec!["receipt 1:0 at 1".to_owned()]));
}

#[test]
fn in_flight_publishes_do_not_wait_when_a_second_region_is_added() {
    let mut broker = TestBroker::new(options(), |_| ());
    broker.connect(1);
    broker.produce(1, named(1, "p"));
    broker.take_commands(1);
    broker.hold_storage = true;
    broker.publish(1, 0, "a");
    set(&mut broker, SYNC, &[west()]);
    broker.release_storage();
    assert_eq!(broker.lines(1), ["receipt 1:0 at 0", "close producer 1"]);
}
