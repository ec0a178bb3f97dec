//! Tests of geo-replicated non-persistent topics.

use crate::fixture::clients::named;
use crate::fixture::{TestBroker, options};
use api::admin_command::{AdminCommand, AdminReply, TopicOp};
use api::io::{BrokerInput, RegionEvent};
use api::stats::TopicStats;
use base::{RegionName, TopicName};
use bytes::Bytes;
use std::collections::BTreeSet;
use wire::pulsar::{CommandProducer, CommandSubscribe, MessageMetadata};
use wire::region::RegionFrame;

const TOPIC: &str = "non-persistent://acme/orders/t";

fn region(name: &str) -> RegionName {
    RegionName::parse(name).unwrap()
}

fn event(broker: &mut TestBroker, event: RegionEvent) {
    broker.handle(BrokerInput::Region(event));
}

/// A producer on connection 1, a consumer on connection 2, and two other regions, of which west is up.
fn fixture() -> TestBroker {
    let regions = ["east", "north", "west"].map(region);
    let mut broker = TestBroker::new(options(), |policies| policies.replication_clusters = BTreeSet::from(regions));
    event(&mut broker, RegionEvent::Up { region: region("west") });
    (1..=2).for_each(|conn| broker.connect(conn));
    broker.produce(1, CommandProducer { topic: TOPIC.to_owned(), ..named(1, "p") });
    let topic = TOPIC.to_owned();
    let subscription = "s".to_owned();
    broker.subscribe(2, CommandSubscribe { topic, subscription, request_id: 2, ..CommandSubscribe::default() });
    broker.flow(2, 100);
    (1..=2).for_each(|conn| drop(broker.take_commands(conn)));
    broker.sent.clear();
    broker
}

/// Target region and body of each sent message.
fn sent(broker: &mut TestBroker) -> Vec<(String, Bytes)> {
    let body = |(to, frame): (RegionName, RegionFrame)| match frame {
        RegionFrame::NonPersistent { topic, messages: 1, body } if topic.to_string() == TOPIC => (to.to_string(), body),
        other => panic!("{other:?}"),
    };
    std::mem::take(&mut broker.sent).into_iter().map(body).collect()
}

fn stats(broker: &mut TestBroker) -> TopicStats {
    let replies = broker.command(AdminCommand::Topic { topic: TopicName::parse(TOPIC).unwrap(), op: TopicOp::Stats });
    let [AdminReply::Stats(stats)] = &replies[..] else { panic!("{replies:?}") };
    (**stats).clone()
}

/// Messages dropped for one region, and for all regions together.
fn missed(stats: &TopicStats, region: &str) -> (u64, Option<u64>) {
    let link = stats.replication[region].dropped.as_ref().unwrap();
    (link.msg_drop_counter, stats.dropped.as_ref().unwrap().msg_drop_reasons.get("region").copied())
}

#[test]
fn a_message_goes_once_to_each_reachable_region_and_counts_as_dropped_for_others() {
    let mut broker = fixture();
    broker.publish(1, 0, "a");
    broker.publish(1, 1, "b");
    assert_eq!(broker.lines(2), ["message 1 at 0 a", "message 1 at 0 b"]);
    let all = sent(&mut broker);
    assert!(all.len() == 2 && all.iter().all(|(to, _)| to == "west"), "{all:?}");
    let now = stats(&mut broker);
    assert_eq!((missed(&now, "north"), missed(&now, "west").0), ((2, Some(2)), 0));
    assert!(now.replication["west"].connected && !now.replication["north"].connected);
    assert!(now.replication["west"].msg_rate_out > 0.0);
    event(&mut broker, RegionEvent::Up { region: region("north") });
    assert!(broker.sent.iter().all(|(_, frame)| !frame.is_non_persistent()), "nothing is sent later");
}

#[test]
fn a_message_for_certain_regions_goes_to_no_other() {
    let mut broker = fixture();
    let only = |region: &str| MessageMetadata { replicate_to: vec![region.to_owned()], ..MessageMetadata::default() };
    broker.send(1, 0, only("north"), b"a");
    broker.send(1, 1, only("west"), b"b");
    assert_eq!(sent(&mut broker).len(), 1);
    assert_eq!(missed(&stats(&mut broker), "north").0, 1);
}

#[test]
fn l1_what_comes_from_another_region_reaches_consumers_here_and_goes_no_further() {
    let mut broker = fixture();
    broker.publish(1, 0, "a");
    let (_, body) = sent(&mut broker).remove(0);
    broker.take_commands(2);
    let frame = |body: &Bytes| RegionFrame::NonPersistent {
        topic: TopicName::parse(TOPIC).unwrap(),
        messages: 1,
        body: body.clone(),
    };
    event(&mut broker, RegionEvent::Frame { from: region("west"), frame: frame(&body) });
    assert_eq!(broker.take_commands(2).len(), 1);
    event(&mut broker, RegionEvent::Frame { from: region("south"), frame: frame(&body) });
    let damaged = Bytes::from_static(b"no message");
    event(&mut broker, RegionEvent::Frame { from: region("west"), frame: frame(&damaged) });
    assert!(
        broker.take_commands(2).is_empty(),
        "neither a region that the namespace does not know nor bytes that are no message"
    );
    assert!(broker.sent.is_empty());
}

#[test]
fn messages_dropped_by_a_congested_link_are_counted() {
    let mut broker = fixture();
    broker.publish(1, 0, "a");
    let frame = RegionFrame::Dropped { topic: TopicName::parse(TOPIC).unwrap(), messages: 3 };
    event(&mut broker, RegionEvent::Frame { from: region("west"), frame });
    assert_eq!(missed(&stats(&mut broker), "west").0, 3);
}
