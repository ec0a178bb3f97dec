//! Tests of what delayed messages cost: ledgers freed behind them, backlog quotas and TTL.

use super::replicated::{EAST, Regions, WEST};
use crate::fixture::clients::{earliest, named};
use crate::fixture::{SMALL_LEDGERS, TestBroker, options};
use api::admin_command::{AdminReply, TopicOp};
use api::stats::TopicStats;
use context::BrokerOptions;
use parity::DigestRequest;
use std::ops::Range;
use std::time::Duration;
use tenancy::{BacklogPolicy, BacklogQuota, BacklogQuotaType, Policies};
use wire::pulsar::base_command::Command;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{CommandAck, MessageIdData, MessageMetadata};

const SECOND: Duration = Duration::from_secs(1);
const YEAR_S: u64 = 365 * 86_400;

pub(super) fn small_ledgers() -> BrokerOptions {
    BrokerOptions { sim_overrides: Some(SMALL_LEDGERS), ..options() }
}

/// Ledgers of three entries, a producer on connection 1 and a Shared consumer on connection 2.
pub(super) fn fixture(set: impl FnOnce(&mut Policies)) -> TestBroker {
    let mut broker = TestBroker::new(small_ledgers(), set);
    broker.connect(1);
    broker.connect(2);
    broker.produce(1, named(1, "p"));
    broker.subscribe(2, earliest(2, SubType::Shared));
    broker.flow(2, 1_000);
    broker
}

fn with_quota(kind: BacklogQuotaType, limit: u64, policy: BacklogPolicy) -> TestBroker {
    let is_bytes = kind == BacklogQuotaType::DestinationStorage;
    let quota = BacklogQuota { limit_bytes: is_bytes.then_some(limit), limit_s: (!is_bytes).then_some(limit), policy };
    fixture(|policies| policies.backlog_quotas.extend([(kind, quota)]))
}

fn publish_delayed(broker: &mut TestBroker, sequence: u64, delay_s: u64) {
    let publish_time = broker.now.wall_ms;
    let at = broker.now.wall_ms + delay_s * 1000;
    let metadata = MessageMetadata { publish_time, deliver_at_time: Some(at.cast_signed()), ..Default::default() };
    broker.send(1, sequence, metadata, &[b'x'; 100]);
}

pub(super) fn publish(broker: &mut TestBroker, sequences: Range<u64>) {
    sequences.for_each(|sequence| broker.publish(1, sequence, &"x".repeat(100)));
}

pub(super) fn received(broker: &mut TestBroker) -> Vec<MessageIdData> {
    let id = |command| if let Command::Message(message) = command { Some(message.message_id) } else { None };
    broker.take_commands(2).into_iter().filter_map(id).collect()
}

pub(super) fn ack(broker: &mut TestBroker, message_id: Vec<MessageIdData>, request_id: Option<u64>) {
    broker.send_command(2, CommandAck { consumer_id: 1, message_id, request_id, ..CommandAck::default() });
}

/// Acknowledges what the consumer has received, and returns its ids.
fn consume(broker: &mut TestBroker) -> Vec<MessageIdData> {
    let ids = received(broker);
    ack(broker, ids.clone(), None);
    ids
}

fn stats(broker: &mut TestBroker) -> TopicStats {
    let replies = broker.topic_op(TopicOp::Stats);
    let [AdminReply::Stats(stats)] = &replies[..] else { panic!("{replies:?}") };
    (**stats).clone()
}

pub(super) fn backlog(broker: &mut TestBroker) -> u64 {
    stats(broker).subscriptions["s"].backlog.msg_backlog
}

pub(super) fn stored_entries(broker: &mut TestBroker) -> u64 {
    let replies = broker.topic_op(TopicOp::InternalStats);
    let [AdminReply::Internal(stats)] = &replies[..] else { panic!("{replies:?}") };
    stats.number_of_entries
}

fn is_producer_closed(broker: &mut TestBroker) -> bool {
    broker.lines(1).iter().any(|line| line == "close producer 1")
}

#[test]
fn a_distant_message_pins_only_its_own_ledger_and_is_delivered_after_a_restart() {
    let mut broker = fixture(|_| ());
    publish_delayed(&mut broker, 0, 100);
    publish(&mut broker, 1..31);
    let ids = consume(&mut broker);
    broker.advance(70 * SECOND);
    assert_eq!((ids.len(), stored_entries(&mut broker), backlog(&mut broker)), (30, 4, 1));
    ack(&mut broker, vec![ids[10].clone()], Some(9));
    assert_eq!(broker.lines(2), ["acked 1 9"], "a repeated acknowledgement is no error");
    let request = DigestRequest { among: Vec::new(), from: None, open: Vec::new(), block_entries: 1, only: None };
    let replies = broker.topic_op(TopicOp::Digest(Box::new(request)));
    let [AdminReply::Digest(page)] = &replies[..] else { panic!("{replies:?}") };
    assert_eq!(page.trimmed.map(|last| last.ledger.0), Some(ids[28].ledger_id), "a comparison starts after the gap");
    broker.restart();
    broker.connect(2);
    broker.subscribe(2, earliest(2, SubType::Shared));
    broker.flow(2, 1_000);
    assert_eq!((received(&mut broker).len(), backlog(&mut broker)), (0, 1));
    broker.advance(31 * SECOND);
    assert_eq!((consume(&mut broker).len(), backlog(&mut broker)), (1, 0));
}

#[test]
fn a_distant_message_trips_no_quota_but_other_messages_still_do() {
    for (kind, limit) in [(BacklogQuotaType::DestinationStorage, 500), (BacklogQuotaType::MessageAge, 5)] {
        let mut broker = with_quota(kind, limit, BacklogPolicy::ProducerException);
        publish_delayed(&mut broker, 0, YEAR_S);
        publish(&mut broker, 1..30);
        consume(&mut broker);
        broker.advance(20 * SECOND);
        assert!(!is_producer_closed(&mut broker), "{kind:?}");
        publish(&mut broker, 30..40);
        broker.advance(7 * SECOND);
        assert!(is_producer_closed(&mut broker), "{kind:?}");
        consume(&mut broker);
        broker.advance(SECOND);
        broker.produce(1, named(8, "p"));
        assert_eq!(broker.lines(1), ["producer 8 p"], "{kind:?}");
    }
}

#[test]
fn eviction_spares_messages_that_are_not_due() {
    let mut broker = with_quota(BacklogQuotaType::DestinationStorage, 500, BacklogPolicy::ConsumerBacklogEviction);
    (0..5).for_each(|sequence| publish_delayed(&mut broker, sequence, if sequence == 0 { 10 } else { YEAR_S }));
    publish(&mut broker, 5..30);
    broker.advance(2 * SECOND);
    assert!((5 + 2..=5 + 4).contains(&backlog(&mut broker)), "{}", backlog(&mut broker));
    consume(&mut broker);
    broker.advance(9 * SECOND);
    assert_eq!((consume(&mut broker).len(), backlog(&mut broker)), (1, 4));
}

#[test]
fn eviction_spares_a_first_delayed_message_after_an_immediate_restart() {
    let mut broker = with_quota(BacklogQuotaType::DestinationStorage, 500, BacklogPolicy::ConsumerBacklogEviction);
    publish(&mut broker, 0..1);
    publish_delayed(&mut broker, 1, YEAR_S);
    publish(&mut broker, 2..30);
    broker.restart();
    stats(&mut broker);
    broker.advance(2 * SECOND);
    assert_eq!(stats(&mut broker).subscriptions["s"].backlog.msg_delayed, 1);
}

#[test]
fn no_limit_removes_waiting_messages_whose_index_was_never_saved() {
    let evicting = |kind, limit| with_quota(kind, limit, BacklogPolicy::ConsumerBacklogEviction);
    let limits = [
        (fixture(|policies| policies.message_ttl_s = Some(10)), 20),
        (evicting(BacklogQuotaType::MessageAge, 10), 20),
        (evicting(BacklogQuotaType::DestinationStorage, 1_500), 25),
    ];
    for (mut broker, left) in limits {
        publish(&mut broker, 0..1);
        (1..21).for_each(|sequence| publish_delayed(&mut broker, sequence, 50));
        publish(&mut broker, 21..25);
        broker.restart();
        assert_eq!(stats(&mut broker).subscriptions["s"].backlog.msg_delayed, 0, "there is no index");
        broker.advance(20 * SECOND);
        assert_eq!(backlog(&mut broker), left);
    }
}

#[test]
fn limits_apply_to_an_earlier_owners_backlog_without_delayed_messages() {
    let by_size = with_quota(BacklogQuotaType::DestinationStorage, 1, BacklogPolicy::ConsumerBacklogEviction);
    for mut broker in [fixture(|policies| policies.message_ttl_s = Some(1)), by_size] {
        publish(&mut broker, 0..90);
        broker.restart();
        assert_eq!(backlog(&mut broker), 90);
        broker.advance(3 * SECOND);
        assert_eq!(backlog(&mut broker), 0);
    }
}

#[test]
fn the_ttl_of_a_delayed_message_starts_when_it_is_due() {
    let mut broker = fixture(|policies| policies.message_ttl_s = Some(10));
    publish_delayed(&mut broker, 0, 60);
    publish(&mut broker, 1..8);
    broker.advance(9 * SECOND);
    assert_eq!(backlog(&mut broker), 8);
    broker.advance(4 * SECOND);
    assert_eq!((received(&mut broker).len(), backlog(&mut broker)), (7, 1));
    broker.advance(56 * SECOND);
    assert_eq!((received(&mut broker).len(), backlog(&mut broker)), (1, 1));
    broker.restart();
    assert_eq!(backlog(&mut broker), 1);
    broker.advance(SECOND / 2);
    assert_eq!(backlog(&mut broker), 1);
    broker.advance(3 * SECOND);
    assert_eq!(backlog(&mut broker), 0);
}

#[test]
fn ledgers_stay_until_the_other_region_has_their_acknowledgements() {
    let mut regions = Regions::with_options(&small_ledgers());
    regions.consume(EAST, 2, SubType::Shared, true);
    publish_delayed(&mut regions.brokers[EAST], 0, YEAR_S);
    publish(&mut regions.brokers[EAST], 1..13);
    regions.settle();
    regions.cut();
    assert_eq!(consume(&mut regions.brokers[EAST]).len(), 12);
    regions.brokers.iter_mut().for_each(|broker| broker.advance(70 * SECOND));
    assert_eq!(stored_entries(&mut regions.brokers[EAST]), 13, "freeing I1");
    regions.connect();
    (0..8).for_each(|_| regions.settle());
    assert_eq!((regions.backlog(EAST), regions.backlog(WEST)), (1, 1));
    assert_eq!(regions.brokers.each_mut().map(stored_entries), [4, 4]);
}

#[test]
fn a_compacted_topic_frees_only_its_oldest_ledgers() {
    let mut broker = fixture(|_| ());
    publish_delayed(&mut broker, 0, 100);
    publish(&mut broker, 1..31);
    broker.topic_op(TopicOp::Compact);
    consume(&mut broker);
    broker.advance(70 * SECOND);
    assert_eq!(stored_entries(&mut broker), 31, "freeing I2");
}
