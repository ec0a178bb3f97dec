//! Tests of a namespace with a primary region: serving, redirection, switchover and failover.

use super::replicated::{EAST, Regions, WEST, region};
use crate::fixture::TOPIC;
use crate::fixture::clients::named;
use api::admin_command::{AdminReply, TopicOp};
use api::io::{BrokerInput, RegionEvent};
use base::{NamespaceName, RegionId};
use std::collections::BTreeSet;
use std::time::Duration;
use tenancy::{ClusterData, PrimaryAuthor, PrimaryPhase, PrimaryRecord, PrimaryTransition, Publishers, keys};
use wire::pulsar::command_subscribe::{InitialPosition, SubType};
use wire::pulsar::{
    CommandConnect, CommandLookupTopic, CommandProducer, CommandSubscribe, KeyValue, ProducerAccessMode,
};

/// The redirect URLs when west, or east, is primary.
const TO_WEST: &str = "pulsar://west:6650,east:6650";
pub(super) const TO_EAST: &str = "pulsar://east:6650,west:6650";

pub(super) fn namespace() -> NamespaceName {
    NamespaceName::parse("acme/orders").unwrap()
}

/// Two regions with each other's broker URLs registered.
pub(super) fn regions() -> Regions {
    let mut regions = Regions::new();
    for broker in &mut regions.brokers {
        for at in [EAST, WEST] {
            let name = region(at);
            let url = Some(format!("pulsar://{name}:6650"));
            let number = Some(RegionId(u8::try_from(at).unwrap() + 1));
            let data = ClusterData { number, broker_service_url: url, ..ClusterData::default() };
            broker.put(keys::cluster_key(&name), &data);
        }
    }
    regions
}

fn record(regions: &Regions, at: usize) -> PrimaryRecord {
    regions.brokers[at].broker.core().directory.primary(&namespace()).cloned().unwrap_or_default()
}

/// Applies a change of the primary record in region `at`.
pub(super) fn change_primary(regions: &mut Regions, at: usize, request: PrimaryTransition) {
    let writer_number = regions.brokers[at].broker.core().options.region;
    let stamp = PrimaryAuthor { writer: region(at), writer_number, by: None, now_ms: regions.brokers[at].now.wall_ms };
    let next = record(regions, at).apply(request, None, stamp).unwrap();
    regions.brokers[at].put(keys::primary_key(&namespace()), &next);
}

pub(super) fn set_primary(regions: &mut Regions, at: usize, primary: usize) {
    change_primary(regions, at, PrimaryTransition::Set { home: region(primary) });
    regions.settle();
}

pub(super) fn start_switchover(regions: &mut Regions) {
    let until_ms = regions.brokers[EAST].now.wall_ms + 10_000;
    change_primary(regions, EAST, PrimaryTransition::BeginSwitchover { to: region(WEST), until_ms });
}

fn look_up(regions: &mut Regions, at: usize, conn: u64) -> Vec<String> {
    let lookup = CommandLookupTopic { topic: TOPIC.to_owned(), request_id: 7, ..CommandLookupTopic::default() };
    regions.brokers[at].send_command(conn, lookup);
    regions.brokers[at].lines(conn)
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
fn standby_clients_are_redirected_except_those_of_local_subscriptions() {
    let mut regions = regions();
    regions.consume(WEST, 2, SubType::Shared, true);
    regions.consume(EAST, 2, SubType::Shared, true);
    regions.brokers.iter_mut().for_each(|broker| drop(broker.lines(1)));
    set_primary(&mut regions, EAST, EAST);
    assert_eq!(regions.brokers[WEST].lines(1), [format!("moved producer 1 {TO_EAST}"), "close producer 1".to_owned()]);
    assert_eq!(regions.brokers[WEST].lines(2), [format!("moved consumer 1 {TO_EAST}"), "close consumer 1".to_owned()]);
    assert!(
        regions.brokers[EAST].lines(1).is_empty() && regions.brokers[EAST].lines(2).is_empty(),
        "clients of the primary are unaffected"
    );
    // A client that reconnects here gets a success response and is redirected again.
    regions.brokers[WEST].produce(1, named(9, "p"));
    let sent = ["producer 9 p".to_owned(), format!("moved producer 1 {TO_EAST}"), "close producer 1".to_owned()];
    assert_eq!(regions.brokers[WEST].lines(1), sent, "primary I7");
    regions.brokers[WEST].subscribe(2, replicated(9));
    regions.settle();
    let sent = ["success 9".to_owned(), format!("moved consumer 1 {TO_EAST}"), "close consumer 1".to_owned()];
    assert_eq!(regions.brokers[WEST].lines(2), sent, "primary I7");
    // A local subscription, and one that asks to be served everywhere.
    regions.brokers[WEST].connect(3);
    regions.brokers[WEST].subscribe(
        3,
        CommandSubscribe { subscription: "own".to_owned(), request_id: 5, ..replicated(5) }.unreplicated(),
    );
    assert_eq!(regions.brokers[WEST].lines(3), ["success 5"]);
    let everywhere = KeyValue { key: "meridian.served".to_owned(), value: "everywhere".to_owned() };
    let subscription = "both".to_owned();
    regions.brokers[WEST].connect(4);
    regions.brokers[WEST].subscribe(4, CommandSubscribe { subscription, metadata: vec![everywhere], ..replicated(5) });
    regions.settle();
    assert_eq!(regions.brokers[WEST].lines(4), ["success 5"]);
    regions.brokers[WEST].flow(4, 10);
    regions.brokers[EAST].publish(1, 0, "a");
    regions.settle();
    assert_eq!(regions.texts(WEST, 4), ["a"]);
}

#[test]
fn a_producer_of_the_cpp_client_is_redirected_only_while_it_cannot_send() {
    let mut regions = regions();
    let west = &mut regions.brokers[WEST];
    west.open(5);
    let client_version = "Pulsar-CPP-v4.2.0".to_owned();
    west.send_command(5, CommandConnect { protocol_version: Some(21), client_version, ..CommandConnect::default() });
    west.produce(5, named(1, "cpp"));
    west.lines(5);
    set_primary(&mut regions, EAST, EAST);
    assert_eq!(regions.brokers[WEST].lines(5), ["close producer 1"], "redirects I8");
    regions.brokers[WEST].produce(5, named(9, "cpp"));
    assert_eq!(
        regions.brokers[WEST].lines(5),
        [format!("moved producer 1 {TO_EAST}"), "error 9 ServiceNotReady".to_owned()]
    );
}

trait Unreplicated {
    fn unreplicated(self) -> Self;
}

impl Unreplicated for CommandSubscribe {
    /// Not replicated.
    fn unreplicated(self) -> Self {
        Self { replicate_subscription_state: None, ..self }
    }
}

#[test]
fn a_lookup_is_redirected_if_everything_is_replicated_or_the_client_cannot_migrate() {
    let mut regions = regions();
    set_primary(&mut regions, EAST, EAST);
    regions.brokers[WEST].connect(2);
    assert_eq!(look_up(&mut regions, WEST, 2), ["lookup 7 connect pulsar://broker-1:6650"]);
    regions.brokers[WEST].open(3);
    regions.brokers[WEST].send_command(3, CommandConnect { protocol_version: Some(19), ..CommandConnect::default() });
    regions.brokers[WEST].take_commands(3);
    assert_eq!(look_up(&mut regions, WEST, 3), ["lookup 7 Redirect pulsar://east:6650"]);
    regions.brokers[WEST].produce(3, named(9, "old"));
    assert_eq!(regions.brokers[WEST].error_line(3, &["region east"]), "error 9 ServiceNotReady");
    for broker in &mut regions.brokers {
        broker.set_policies(|policies| {
            policies.replication_clusters = BTreeSet::from([region(EAST), region(WEST)]);
            policies.replicate_subscription_state = Some(true);
        });
    }
    assert_eq!(look_up(&mut regions, WEST, 2), ["lookup 7 Redirect pulsar://east:6650"]);
    regions.brokers[EAST].connect(2);
    assert_eq!(look_up(&mut regions, EAST, 2), ["lookup 7 connect pulsar://broker-1:6650"]);
}

#[test]
fn without_a_registered_url_clients_get_a_retryable_error_with_the_remedy() {
    let mut regions = regions();
    let data = ClusterData { number: Some(RegionId(1)), ..ClusterData::default() };
    regions.brokers[WEST].put(keys::cluster_key(&region(EAST)), &data);
    set_primary(&mut regions, EAST, EAST);
    regions.brokers[WEST].lines(1);
    regions.brokers[WEST].produce(1, named(9, "p"));
    let words = ["acme/orders", "region east", "clusters update east --broker-url"];
    assert_eq!(regions.brokers[WEST].error_line(1, &words), "error 9 ServiceNotReady");
}

#[test]
fn a_switchover_loses_nothing_and_delivers_nothing_twice() {
    let mut regions = regions();
    set_primary(&mut regions, EAST, EAST);
    regions.consume(EAST, 2, SubType::Shared, true);
    regions.publish(EAST, &["a0", "a1"]);
    assert_eq!(regions.texts(EAST, 2), ["a0", "a1"]);
    regions.brokers[EAST].lines(1);
    // One message is in flight to the disk.
    regions.brokers[EAST].hold_storage = true;
    regions.brokers[EAST].publish(1, 2, "a2");
    start_switchover(&mut regions);
    assert_eq!(regions.brokers[EAST].lines(1), [format!("moved producer 1 {TO_WEST}")]);
    regions.brokers[EAST].publish(1, 3, "too late");
    regions.brokers[EAST].release_storage();
    assert_eq!(regions.brokers[EAST].lines(1), ["receipt 1:2 at 2", "close producer 1"], "primary I6");
    regions.settle();
    assert!(regions.brokers[EAST].lines(2).is_empty(), "primary I5");
    let lookups = [look_up(&mut regions, EAST, 1), look_up(&mut regions, WEST, 1)].concat();
    assert!(lookups.iter().all(|line| !line.starts_with("lookup")), "they wait: {lookups:?}");
    regions.brokers[EAST].ack(2, &[0], None);
    assert!(regions.brokers[EAST].lines(2).is_empty(), "it has another one");
    regions.brokers[EAST].ack(2, &[1], None);
    assert_eq!(regions.brokers[EAST].lines(2), [format!("moved consumer 1 {TO_WEST}"), "close consumer 1".to_owned()]);
    regions.settle();
    set_primary(&mut regions, EAST, WEST);
    assert_eq!(regions.brokers[WEST].lines(1).last().unwrap(), "lookup 7 connect pulsar://broker-1:6650");
    assert_eq!(regions.consume(WEST, 2, SubType::Shared, true), ["a2"]);
    regions.brokers[WEST].produce(1, named(9, "p"));
    assert_eq!(regions.brokers[WEST].lines(1), ["producer 9 p"]);
}

#[test]
fn a_consumer_with_unacked_messages_is_redirected_at_the_deadline_and_may_still_ack() {
    for kind in [SubType::Shared, SubType::Exclusive] {
        let mut regions = regions();
        set_primary(&mut regions, EAST, EAST);
        regions.consume(EAST, 2, kind, true);
        regions.publish(EAST, &["a0", "a1", "a2"]);
        regions.texts(EAST, 2);
        start_switchover(&mut regions);
        regions.brokers[EAST].advance(Duration::from_secs(9));
        assert!(regions.brokers[EAST].lines(2).is_empty());
        regions.brokers[EAST].advance(Duration::from_millis(600));
        assert_eq!(regions.brokers[EAST].lines(2).last().unwrap(), "close consumer 1");
        regions.brokers[EAST].ack(2, &[0, 2], Some(8));
        assert_eq!(regions.brokers[EAST].lines(2), ["acked 1 8"]);
        regions.settle();
        change_primary(&mut regions, EAST, PrimaryTransition::Set { home: region(WEST) });
        regions.settle();
        assert_eq!(regions.consume(WEST, 2, kind, true), ["a1"]);
    }
}

#[test]
fn an_unfinished_switchover_is_rolled_back_and_clients_stay() {
    let mut regions = regions();
    set_primary(&mut regions, EAST, EAST);
    regions.consume(EAST, 2, SubType::Shared, true);
    start_switchover(&mut regions);
    regions.brokers[EAST].connect(3);
    assert!(look_up(&mut regions, EAST, 3).is_empty());
    for _ in 0..25 {
        regions.settle();
    }
    let back = record(&regions, WEST);
    assert_eq!((back.phase, back.home, back.step), (PrimaryPhase::Settled, Some(region(EAST)), 3), "primary I4");
    assert_eq!(regions.brokers[EAST].lines(3), ["lookup 7 connect pulsar://broker-1:6650"]);
    assert!(regions.brokers[EAST].alarms[0].contains("acme/orders"), "{:?}", regions.brokers[EAST].alarms);
}

#[test]
fn a_switchover_keeps_its_timeout_if_a_node_with_another_wall_clock_began_it() {
    for skew_ms in [-60_000, 60_000] {
        let mut regions = regions();
        set_primary(&mut regions, EAST, EAST);
        regions.consume(EAST, 2, SubType::Shared, true);
        regions.publish(EAST, &["a0"]);
        regions.texts(EAST, 2);
        let now_ms = regions.brokers[EAST].now.wall_ms.saturating_add_signed(skew_ms);
        let begin = PrimaryTransition::BeginSwitchover { to: region(WEST), until_ms: now_ms + 10_000 };
        let writer_number = regions.brokers[EAST].broker.core().options.region;
        let author = PrimaryAuthor { writer: region(EAST), writer_number, by: None, now_ms };
        let leaving = record(&regions, EAST).apply(begin, None, author).unwrap();
        regions.brokers[EAST].put(keys::primary_key(&namespace()), &leaving);

        regions.brokers[EAST].advance(Duration::from_secs(9));
        assert!(regions.brokers[EAST].lines(2).is_empty());
        regions.brokers[EAST].advance(Duration::from_millis(600));
        assert_eq!(regions.brokers[EAST].lines(2).last().unwrap(), "close consumer 1");
        assert_eq!(record(&regions, EAST).phase, PrimaryPhase::Leaving);
        regions.brokers[EAST].advance(Duration::from_millis(600));
        assert_eq!(record(&regions, EAST).phase, PrimaryPhase::Settled);
    }
}

#[test]
fn dispatch_resumes_after_a_cancelled_switchover() {
    let mut regions = regions();
    let everywhere = PrimaryRecord { publishers: Publishers::Everywhere, ..PrimaryRecord::default() };
    regions.brokers[EAST].put(keys::primary_key(&namespace()), &everywhere);
    set_primary(&mut regions, EAST, EAST);
    regions.consume(EAST, 2, SubType::Shared, true);
    regions.publish(EAST, &["a0"]);
    regions.texts(EAST, 2);
    start_switchover(&mut regions);
    regions.publish(WEST, &["b0"]);
    assert!(regions.texts(EAST, 2).is_empty());
    set_primary(&mut regions, EAST, EAST);
    assert_eq!(regions.texts(EAST, 2), ["b0"]);
}

#[test]
fn an_old_primary_that_returns_after_a_failover_serves_no_client() {
    let mut regions = regions();
    set_primary(&mut regions, EAST, EAST);
    // At startup a broker loads primary records before namespaces.
    regions.brokers[EAST].set_policies(|policies| {
        policies.replication_clusters = BTreeSet::from([region(EAST), region(WEST)]);
    });
    regions.cut();
    change_primary(&mut regions, WEST, PrimaryTransition::Failover { home: region(WEST) });
    regions.brokers[EAST].restart();
    regions.brokers[EAST].connect(1);
    regions.brokers[EAST].produce(1, named(9, "p"));
    assert_eq!(
        regions.brokers[EAST].error_line(1, &["just started", "acme/orders"]),
        "error 9 ServiceNotReady",
        "primary I1"
    );
    assert!(look_up(&mut regions, EAST, 1).is_empty());
    regions.connect();
    regions.settle();
    assert_eq!(record(&regions, EAST).home, Some(region(WEST)));
    regions.brokers[EAST].produce(1, named(10, "p"));
    let said = regions.brokers[EAST].lines(1);
    assert!(said.contains(&format!("moved producer 1 {TO_WEST}")), "{said:?}");
}

#[test]
fn a_restarted_primary_serves_after_a_timeout_or_once_another_region_confirms() {
    let mut regions = regions();
    set_primary(&mut regions, EAST, EAST);
    regions.cut();
    regions.brokers[EAST].restart();
    regions.brokers[EAST].connect(1);
    assert!(look_up(&mut regions, EAST, 1).is_empty());
    regions.brokers[EAST].advance(Duration::from_millis(5_100));
    assert_eq!(regions.brokers[EAST].lines(1), ["lookup 7 connect pulsar://broker-1:6650"]);
    regions.brokers[EAST].restart();
    regions.brokers[EAST].connect(1);
    assert!(look_up(&mut regions, EAST, 1).is_empty());
    regions.brokers[WEST].handle(BrokerInput::Region(RegionEvent::Up { region: region(EAST) }));
    regions.settle();
    assert_eq!(regions.brokers[EAST].lines(1), ["lookup 7 connect pulsar://broker-1:6650"]);
}

#[test]
fn drain_status_and_watermarks_show_the_outstanding_work() {
    let mut regions = regions();
    set_primary(&mut regions, EAST, EAST);
    regions.consume(EAST, 2, SubType::Exclusive, true);
    regions.publish(EAST, &["a0", "a1", "a2"]);
    let drain = |regions: &mut Regions| {
        let replies = regions.brokers[EAST].topic_op(TopicOp::Drain);
        let [AdminReply::Drain(drain)] = &replies[..] else { panic!("{replies:?}") };
        (drain.producers, drain.unacked, drain.behind[&region(WEST)].0, drain.untold)
    };
    assert_eq!(drain(&mut regions), (1, 3, 0, 0));
    regions.brokers[EAST].ack(2, &[1], None);
    assert_eq!(drain(&mut regions), (1, 2, 0, 1), "west has not confirmed it");
    regions.settle();
    regions.brokers[EAST].hold_storage = true;
    regions.brokers[EAST].ack(2, &[0, 2], None);
    assert_eq!(drain(&mut regions), (1, 0, 0, 1), "they are sent once they are durable");
    regions.brokers[EAST].release_storage();
    regions.settle();
    assert_eq!(drain(&mut regions), (1, 0, 0, 0));
    regions.cut();
    regions.publish(EAST, &["a3"]);
    assert_eq!(drain(&mut regions), (1, 1, 1, 0));
    let last = regions.brokers[EAST].id(2);
    let replies = regions.brokers[WEST].topic_op(TopicOp::Heard);
    let [AdminReply::Heard(heard)] = &replies[..] else { panic!("{replies:?}") };
    assert_eq!((heard.len(), &heard[0].from), (1, &region(EAST)));
    assert_eq!((heard[0].up_to.ledger.0, heard[0].up_to.entry.0), (last.ledger_id, 2));
    assert!(heard[0].stored_ms.is_some());
}

#[test]
fn stats_name_the_primary_region() {
    let mut regions = regions();
    let primary = |regions: &mut Regions| {
        let replies = regions.brokers[WEST].topic_op(TopicOp::Stats);
        let [AdminReply::Stats(stats)] = &replies[..] else { panic!("{replies:?}") };
        stats.home.clone()
    };
    assert_eq!(primary(&mut regions), None);
    set_primary(&mut regions, EAST, EAST);
    assert_eq!(primary(&mut regions).as_deref(), Some("east"));
}

#[test]
fn an_exclusive_producer_is_not_fenced_by_moving_region() {
    let exclusive = |topic_epoch: Option<u64>| CommandProducer {
        producer_access_mode: Some(ProducerAccessMode::Exclusive as i32),
        topic_epoch,
        ..named(9, "x")
    };
    let mut regions = regions();
    regions.brokers.iter_mut().for_each(|broker| broker.close(1));
    let epoch_in = |regions: &mut Regions, at: usize, given: Option<u64>| {
        regions.brokers[at].connect(5);
        regions.brokers[at].produce(5, exclusive(given));
        let said = regions.brokers[at].lines(5);
        regions.brokers[at].close(5);
        said[0].strip_prefix("producer 9 x epoch ").unwrap_or_else(|| panic!("{said:?}")).parse::<u64>().unwrap()
    };
    // Several producers had exclusive access in east before the moving producer got it in west.
    let in_east = (0..3).map(|_| epoch_in(&mut regions, EAST, None)).max().unwrap();
    set_primary(&mut regions, EAST, WEST);
    let in_west = epoch_in(&mut regions, WEST, None);
    assert!(in_west > in_east);
    set_primary(&mut regions, WEST, EAST);
    assert_eq!(epoch_in(&mut regions, EAST, Some(in_west)), in_west);
    assert!(epoch_in(&mut regions, EAST, None) > in_west);
}

#[test]
fn non_persistent_producers_are_redirected_and_consumers_stay() {
    const NON_PERSISTENT: &str = "non-persistent://acme/orders/t";
    let mut regions = regions();
    let west = &mut regions.brokers[WEST];
    let producer =
        |request_id| CommandProducer { producer_id: 2, topic: NON_PERSISTENT.to_owned(), ..named(request_id, "q") };
    west.produce(1, producer(2));
    west.connect(2);
    west.subscribe(2, CommandSubscribe { topic: NON_PERSISTENT.to_owned(), ..replicated(3) });
    assert_eq!((west.lines(1).len(), west.lines(2)), (2, vec!["success 3".to_owned()]));
    set_primary(&mut regions, EAST, EAST);
    let west = &mut regions.brokers[WEST];
    let said = west.lines(1);
    assert!(said.contains(&format!("moved producer 2 {TO_EAST}")) && said.contains(&"close producer 2".to_owned()));
    west.produce(1, producer(9));
    let sent = ["producer 9 q".to_owned(), format!("moved producer 2 {TO_EAST}"), "close producer 2".to_owned()];
    assert_eq!(west.lines(1), sent, "primary I7");
    assert!(west.lines(2).is_empty());
}
