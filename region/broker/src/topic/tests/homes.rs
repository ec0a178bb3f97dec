//! A namespace with a home, in two regions: who is served, who is sent where, and what a move costs.

use super::everywhere::{EAST, Regions, WEST, region};
use crate::admin_command::{AdminReply, TopicOp};
use crate::bed::TOPIC;
use crate::bed::clients::named;
use crate::io::{BrokerInput, RegionEvent};
use base::{NamespaceName, RegionId};
use std::collections::BTreeSet;
use std::time::Duration;
use tenancy::{ClusterData, HomeAsk, HomePhase, HomeRecord, HomeStamp, Publishers, keys};
use wire::pulsar::command_subscribe::{InitialPosition, SubType};
use wire::pulsar::{
    CommandConnect, CommandLookupTopic, CommandProducer, CommandSubscribe, KeyValue, ProducerAccessMode,
};

/// What a client that is sent to west, or to east, is told.
const TO_WEST: &str = "pulsar://west:6650,east:6650";
pub(super) const TO_EAST: &str = "pulsar://east:6650,west:6650";

fn namespace() -> NamespaceName {
    NamespaceName::parse("acme/orders").unwrap()
}

/// Two regions that know each other's brokers, and the home of the namespace in east.
pub(super) fn regions() -> Regions {
    let mut regions = Regions::new();
    for bed in &mut regions.beds {
        for at in [EAST, WEST] {
            let name = region(at);
            let url = Some(format!("pulsar://{name}:6650"));
            let number = Some(RegionId(u8::try_from(at).unwrap() + 1));
            let data = ClusterData { number, broker_service_url: url, ..ClusterData::default() };
            bed.put(keys::cluster_key(&name), &data);
        }
    }
    regions
}

fn record(regions: &Regions, at: usize) -> HomeRecord {
    regions.beds[at].broker.core().directory.home(&namespace()).cloned().unwrap_or_default()
}

/// Somebody asks region `at` for a change.
pub(super) fn decide(regions: &mut Regions, at: usize, ask: HomeAsk) {
    let stamp = HomeStamp { writer: region(at), by: None, now_ms: regions.beds[at].now.wall_ms };
    let next = record(regions, at).after(ask, None, stamp).unwrap();
    regions.beds[at].put(keys::home_key(&namespace()), &next);
}

pub(super) fn settle_in(regions: &mut Regions, at: usize, home: usize) {
    decide(regions, at, HomeAsk::Settle { home: region(home) });
    regions.settle();
}

fn leave_east(regions: &mut Regions) {
    let until_ms = regions.beds[EAST].now.wall_ms + 10_000;
    decide(regions, EAST, HomeAsk::Leave { to: region(WEST), until_ms });
}

fn look_up(regions: &mut Regions, at: usize, conn: u64) -> Vec<String> {
    let lookup = CommandLookupTopic { topic: TOPIC.to_owned(), request_id: 7, ..CommandLookupTopic::default() };
    regions.beds[at].say(conn, lookup);
    regions.beds[at].said(conn)
}

fn replicated(request_id: u64) -> CommandSubscribe {
    CommandSubscribe {
        request_id,
        sub_type: SubType::Shared as i32,
        initial_position: Some(InitialPosition::Earliest as i32),
        replicate_subscription_state: Some(true),
        ..CommandSubscribe::default()
    }
}

#[test]
fn clients_of_another_region_are_sent_home_and_those_with_subscriptions_of_its_own_stay() {
    let mut regions = regions();
    regions.consume(WEST, 2, SubType::Shared, true);
    regions.consume(EAST, 2, SubType::Shared, true);
    regions.beds.iter_mut().for_each(|bed| drop(bed.said(1)));
    settle_in(&mut regions, EAST, EAST);
    assert_eq!(regions.beds[WEST].said(1), [format!("moved producer 1 {TO_EAST}"), "close producer 1".to_owned()]);
    assert_eq!(regions.beds[WEST].said(2), [format!("moved consumer 1 {TO_EAST}"), "close consumer 1".to_owned()]);
    assert!(regions.beds[EAST].said(1).is_empty() && regions.beds[EAST].said(2).is_empty(), "at home nobody notices");
    // Whoever comes back here is let in, and sent home again.
    regions.beds[WEST].produce(1, named(9, "p"));
    let sent = ["producer 9 p".to_owned(), format!("moved producer 1 {TO_EAST}"), "close producer 1".to_owned()];
    assert_eq!(regions.beds[WEST].said(1), sent, "home I7");
    regions.beds[WEST].subscribe(2, replicated(9));
    regions.settle();
    let sent = ["success 9".to_owned(), format!("moved consumer 1 {TO_EAST}"), "close consumer 1".to_owned()];
    assert_eq!(regions.beds[WEST].said(2), sent, "home I7");
    // A subscription that is this region's own, and one that says that it is served everywhere.
    regions.beds[WEST].connect(3);
    regions.beds[WEST]
        .subscribe(3, CommandSubscribe { subscription: "own".to_owned(), request_id: 5, ..replicated(5) }.own());
    assert_eq!(regions.beds[WEST].said(3), ["success 5"]);
    let everywhere = KeyValue { key: "meridian.served".to_owned(), value: "everywhere".to_owned() };
    let subscription = "both".to_owned();
    regions.beds[WEST].connect(4);
    regions.beds[WEST].subscribe(4, CommandSubscribe { subscription, metadata: vec![everywhere], ..replicated(5) });
    regions.settle();
    assert_eq!(regions.beds[WEST].said(4), ["success 5"]);
    regions.beds[WEST].flow(4, 10);
    regions.beds[EAST].publish(1, 0, "a");
    regions.settle();
    assert_eq!(regions.texts(WEST, 4), ["a"]);
}

trait Own {
    fn own(self) -> Self;
}

impl Own for CommandSubscribe {
    /// Not replicated.
    fn own(self) -> Self {
        Self { replicate_subscription_state: None, ..self }
    }
}

#[test]
fn a_lookup_leads_home_where_nobody_can_have_anything_here_or_the_client_cannot_be_sent_later() {
    let mut regions = regions();
    settle_in(&mut regions, EAST, EAST);
    regions.beds[WEST].connect(2);
    assert_eq!(look_up(&mut regions, WEST, 2), ["lookup 7 connect pulsar://broker-1:6650"]);
    regions.beds[WEST].open(3);
    regions.beds[WEST].say(3, CommandConnect { protocol_version: Some(19), ..CommandConnect::default() });
    regions.beds[WEST].taken(3);
    assert_eq!(look_up(&mut regions, WEST, 3), ["lookup 7 Redirect pulsar://east:6650"]);
    regions.beds[WEST].produce(3, named(9, "old"));
    assert_eq!(regions.beds[WEST].refusal(3, &["region east"]), "error 9 ServiceNotReady");
    for bed in &mut regions.beds {
        bed.set_policies(|policies| {
            policies.replication_clusters = BTreeSet::from([region(EAST), region(WEST)]);
            policies.replicate_subscription_state = Some(true);
        });
    }
    assert_eq!(look_up(&mut regions, WEST, 2), ["lookup 7 Redirect pulsar://east:6650"]);
    regions.beds[EAST].connect(2);
    assert_eq!(look_up(&mut regions, EAST, 2), ["lookup 7 connect pulsar://broker-1:6650"]);
}

#[test]
fn without_a_registered_url_clients_wait_and_are_told_why() {
    let mut regions = regions();
    let data = ClusterData { number: Some(RegionId(1)), ..ClusterData::default() };
    regions.beds[WEST].put(keys::cluster_key(&region(EAST)), &data);
    settle_in(&mut regions, EAST, EAST);
    regions.beds[WEST].said(1);
    regions.beds[WEST].produce(1, named(9, "p"));
    let words = ["acme/orders", "region east", "clusters update east --broker-url"];
    assert_eq!(regions.beds[WEST].refusal(1, &words), "error 9 ServiceNotReady");
}

#[test]
fn a_move_loses_nothing_and_delivers_nothing_twice() {
    let mut regions = regions();
    settle_in(&mut regions, EAST, EAST);
    regions.consume(EAST, 2, SubType::Shared, true);
    regions.publish(EAST, &["a0", "a1"]);
    assert_eq!(regions.texts(EAST, 2), ["a0", "a1"]);
    regions.beds[EAST].said(1);
    // One message is on its way to the disk.
    regions.beds[EAST].hold_storage = true;
    regions.beds[EAST].publish(1, 2, "a2");
    leave_east(&mut regions);
    assert_eq!(regions.beds[EAST].said(1), [format!("moved producer 1 {TO_WEST}")]);
    regions.beds[EAST].publish(1, 3, "too late");
    regions.beds[EAST].release_storage();
    assert_eq!(regions.beds[EAST].said(1), ["receipt 1:2 at 2", "close producer 1"], "home I6");
    regions.settle();
    assert!(regions.beds[EAST].said(2).is_empty(), "home I5");
    let lookups = [look_up(&mut regions, EAST, 1), look_up(&mut regions, WEST, 1)].concat();
    assert!(lookups.iter().all(|line| !line.starts_with("lookup")), "they wait: {lookups:?}");
    regions.beds[EAST].ack(2, &[0], None);
    assert!(regions.beds[EAST].said(2).is_empty(), "it has another one");
    regions.beds[EAST].ack(2, &[1], None);
    assert_eq!(regions.beds[EAST].said(2), [format!("moved consumer 1 {TO_WEST}"), "close consumer 1".to_owned()]);
    regions.settle();
    settle_in(&mut regions, EAST, WEST);
    assert_eq!(regions.beds[WEST].said(1).last().unwrap(), "lookup 7 connect pulsar://broker-1:6650");
    assert_eq!(regions.consume(WEST, 2, SubType::Shared, true), ["a2"]);
    regions.beds[WEST].produce(1, named(9, "p"));
    assert_eq!(regions.beds[WEST].said(1), ["producer 9 p"]);
}

#[test]
fn who_has_not_acknowledged_everything_is_sent_away_at_the_end_and_may_still_acknowledge() {
    for kind in [SubType::Shared, SubType::Exclusive] {
        let mut regions = regions();
        settle_in(&mut regions, EAST, EAST);
        regions.consume(EAST, 2, kind, true);
        regions.publish(EAST, &["a0", "a1", "a2"]);
        regions.texts(EAST, 2);
        leave_east(&mut regions);
        regions.beds[EAST].pass(Duration::from_secs(9));
        assert!(regions.beds[EAST].said(2).is_empty());
        regions.beds[EAST].pass(Duration::from_millis(600));
        assert_eq!(regions.beds[EAST].said(2).last().unwrap(), "close consumer 1");
        regions.beds[EAST].ack(2, &[0, 2], Some(8));
        assert_eq!(regions.beds[EAST].said(2), ["acked 1 8"]);
        regions.settle();
        decide(&mut regions, EAST, HomeAsk::Settle { home: region(WEST) });
        regions.settle();
        assert_eq!(regions.consume(WEST, 2, kind, true), ["a1"]);
    }
}

#[test]
fn a_move_that_nobody_ends_is_over_in_time_and_consumers_go_on_where_they_are() {
    let mut regions = regions();
    settle_in(&mut regions, EAST, EAST);
    regions.consume(EAST, 2, SubType::Shared, true);
    leave_east(&mut regions);
    regions.beds[EAST].connect(3);
    assert!(look_up(&mut regions, EAST, 3).is_empty());
    for _ in 0..25 {
        regions.settle();
    }
    let back = record(&regions, WEST);
    assert_eq!((back.phase, back.home, back.step), (HomePhase::Settled, Some(region(EAST)), 3), "home I4");
    assert_eq!(regions.beds[EAST].said(3), ["lookup 7 connect pulsar://broker-1:6650"]);
    assert!(regions.beds[EAST].alarms[0].contains("acme/orders"), "{:?}", regions.beds[EAST].alarms);
}

#[test]
fn a_move_that_is_called_off_goes_on_delivering() {
    let mut regions = regions();
    let everywhere = HomeRecord { publishers: Publishers::Everywhere, ..HomeRecord::default() };
    regions.beds[EAST].put(keys::home_key(&namespace()), &everywhere);
    settle_in(&mut regions, EAST, EAST);
    regions.consume(EAST, 2, SubType::Shared, true);
    regions.publish(EAST, &["a0"]);
    regions.texts(EAST, 2);
    leave_east(&mut regions);
    regions.publish(WEST, &["b0"]);
    assert!(regions.texts(EAST, 2).is_empty());
    settle_in(&mut regions, EAST, EAST);
    assert_eq!(regions.texts(EAST, 2), ["b0"]);
}

#[test]
fn a_home_that_comes_back_after_a_failover_serves_nobody_before_it_has_heard_of_it() {
    let mut regions = regions();
    settle_in(&mut regions, EAST, EAST);
    // At its start a broker is shown homes before namespaces.
    regions.beds[EAST].set_policies(|policies| {
        policies.replication_clusters = BTreeSet::from([region(EAST), region(WEST)]);
    });
    regions.cut();
    decide(&mut regions, WEST, HomeAsk::Take { home: region(WEST) });
    regions.beds[EAST].restart();
    regions.beds[EAST].connect(1);
    regions.beds[EAST].produce(1, named(9, "p"));
    assert_eq!(regions.beds[EAST].refusal(1, &["just started", "acme/orders"]), "error 9 ServiceNotReady", "home I1");
    assert!(look_up(&mut regions, EAST, 1).is_empty());
    regions.connect();
    regions.settle();
    assert_eq!(record(&regions, EAST).home, Some(region(WEST)));
    regions.beds[EAST].produce(1, named(10, "p"));
    let said = regions.beds[EAST].said(1);
    assert!(said.contains(&format!("moved producer 1 {TO_WEST}")), "{said:?}");
}

#[test]
fn a_home_that_starts_alone_serves_after_a_while_and_at_once_when_another_region_agrees() {
    let mut regions = regions();
    settle_in(&mut regions, EAST, EAST);
    regions.cut();
    regions.beds[EAST].restart();
    regions.beds[EAST].connect(1);
    assert!(look_up(&mut regions, EAST, 1).is_empty());
    regions.beds[EAST].pass(Duration::from_millis(5_100));
    assert_eq!(regions.beds[EAST].said(1), ["lookup 7 connect pulsar://broker-1:6650"]);
    regions.beds[EAST].restart();
    regions.beds[EAST].connect(1);
    assert!(look_up(&mut regions, EAST, 1).is_empty());
    regions.beds[WEST].hear(BrokerInput::Region(RegionEvent::Up { region: region(EAST) }));
    regions.settle();
    assert_eq!(regions.beds[EAST].said(1), ["lookup 7 connect pulsar://broker-1:6650"]);
}

#[test]
fn an_operator_sees_what_is_under_way_and_how_far_the_other_region_has_heard() {
    let mut regions = regions();
    settle_in(&mut regions, EAST, EAST);
    regions.consume(EAST, 2, SubType::Exclusive, true);
    regions.publish(EAST, &["a0", "a1", "a2"]);
    let drain = |regions: &mut Regions| {
        let replies = regions.beds[EAST].ask(TopicOp::Drain);
        let [AdminReply::Drain(drain)] = &replies[..] else { panic!("{replies:?}") };
        (drain.producers, drain.unacked, drain.behind[&region(WEST)].0, drain.untold)
    };
    assert_eq!(drain(&mut regions), (1, 3, 0, 0));
    regions.beds[EAST].ack(2, &[1], None);
    assert_eq!(drain(&mut regions), (1, 2, 0, 1), "west has not confirmed it");
    regions.settle();
    regions.beds[EAST].ack(2, &[0, 2], None);
    regions.settle();
    assert_eq!(drain(&mut regions), (1, 0, 0, 0));
    regions.cut();
    regions.publish(EAST, &["a3"]);
    assert_eq!(drain(&mut regions), (1, 1, 1, 0));
    let last = regions.beds[EAST].id(2);
    let replies = regions.beds[WEST].ask(TopicOp::Heard);
    let [AdminReply::Heard(heard)] = &replies[..] else { panic!("{replies:?}") };
    assert_eq!((heard.len(), &heard[0].from), (1, &region(EAST)));
    assert_eq!((heard[0].up_to.ledger.0, heard[0].up_to.entry.0), (last.ledger_id, 2));
    assert!(heard[0].stored_ms.is_some());
}

#[test]
fn stats_name_the_home() {
    let mut regions = regions();
    let home = |regions: &mut Regions| {
        let replies = regions.beds[WEST].ask(TopicOp::Stats);
        let [AdminReply::Stats(stats)] = &replies[..] else { panic!("{replies:?}") };
        stats.home.clone()
    };
    assert_eq!(home(&mut regions), None);
    settle_in(&mut regions, EAST, EAST);
    assert_eq!(home(&mut regions).as_deref(), Some("east"));
}

#[test]
fn an_exclusive_producer_that_moves_is_not_taken_for_one_that_lost_its_place() {
    let exclusive = |topic_epoch: Option<u64>| CommandProducer {
        producer_access_mode: Some(ProducerAccessMode::Exclusive as i32),
        topic_epoch,
        ..named(9, "x")
    };
    let mut regions = regions();
    regions.beds.iter_mut().for_each(|bed| bed.close(1));
    let epoch_in = |regions: &mut Regions, at: usize, given: Option<u64>| {
        regions.beds[at].connect(5);
        regions.beds[at].produce(5, exclusive(given));
        let said = regions.beds[at].said(5);
        regions.beds[at].close(5);
        said[0].strip_prefix("producer 9 x epoch ").unwrap_or_else(|| panic!("{said:?}")).parse::<u64>().unwrap()
    };
    // Several had the place in east before the producer that moves took it in west.
    let in_east = (0..3).map(|_| epoch_in(&mut regions, EAST, None)).max().unwrap();
    settle_in(&mut regions, EAST, WEST);
    let in_west = epoch_in(&mut regions, WEST, None);
    assert!(in_west > in_east);
    settle_in(&mut regions, WEST, EAST);
    assert_eq!(epoch_in(&mut regions, EAST, Some(in_west)), in_west);
    assert!(epoch_in(&mut regions, EAST, None) > in_west);
}

#[test]
fn producers_of_a_topic_without_a_log_are_sent_home_and_its_consumers_stay() {
    const FLEETING: &str = "non-persistent://acme/orders/t";
    let mut regions = regions();
    let west = &mut regions.beds[WEST];
    let producer =
        |request_id| CommandProducer { producer_id: 2, topic: FLEETING.to_owned(), ..named(request_id, "q") };
    west.produce(1, producer(2));
    west.connect(2);
    west.subscribe(2, CommandSubscribe { topic: FLEETING.to_owned(), ..replicated(3) });
    assert_eq!((west.said(1).len(), west.said(2)), (2, vec!["success 3".to_owned()]));
    settle_in(&mut regions, EAST, EAST);
    let west = &mut regions.beds[WEST];
    let said = west.said(1);
    assert!(said.contains(&format!("moved producer 2 {TO_EAST}")) && said.contains(&"close producer 2".to_owned()));
    west.produce(1, producer(9));
    let sent = ["producer 9 q".to_owned(), format!("moved producer 2 {TO_EAST}"), "close producer 2".to_owned()];
    assert_eq!(west.said(1), sent, "home I7");
    assert!(west.said(2).is_empty());
}
