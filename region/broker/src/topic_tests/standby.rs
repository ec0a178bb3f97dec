//! Tests of producers and consumers that connect through a standby region.

use super::primary::{TO_EAST, change_primary, regions, set_primary};
use super::replicated::{EAST, Regions, WEST, region};
use crate::fixture::TestBroker;
use crate::fixture::clients::named;
use api::io::{BrokerInput, RegionEvent};
use link::cursors::ControlFrame;
use std::time::Duration;
use tenancy::{PrimaryTransition, TenantInfo};
use wire::pulsar::base_command::Command;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{CommandConnect, CommandProducer, CommandSubscribe, KeyValue};
use wire::region::RegionFrame;

/// East is the primary region and has one old message.
fn with_primary() -> Regions {
    let mut regions = regions();
    set_primary(&mut regions, EAST, EAST);
    regions.publish(EAST, &["old"]);
    regions.brokers[WEST].connect(2);
    regions
}

/// A replicated subscription from the latest message, through west.
fn subscribe(regions: &mut Regions) {
    let command = CommandSubscribe {
        request_id: 9,
        sub_type: SubType::Shared as i32,
        replicate_subscription_state: Some(true),
        subscription_properties: vec![KeyValue { key: "team".to_owned(), value: "a".to_owned() }],
        ..CommandSubscribe::default()
    };
    regions.brokers[WEST].subscribe(2, command);
}

fn redirected() -> [String; 3] {
    ["success 9".to_owned(), format!("moved consumer 1 {TO_EAST}"), "close consumer 1".to_owned()]
}

#[test]
fn a_subscription_is_confirmed_only_when_it_is_durable_in_the_primary_region() {
    let mut regions = with_primary();
    regions.brokers[EAST].hold_storage = true;
    subscribe(&mut regions);
    (0..4).for_each(|_| regions.settle());
    assert_eq!(regions.brokers[WEST].lines(2), [""; 0], "forward I1");
    regions.brokers[EAST].release_storage();
    regions.settle();
    assert_eq!(regions.brokers[WEST].lines(2), redirected());
    regions.publish(EAST, &["a0", "a1"]);
    assert_eq!(regions.stats(EAST).subscription_properties["team"], "a");
    assert_eq!(regions.consume(EAST, 2, SubType::Shared, true), ["a0", "a1"]);
}

#[test]
fn a_replica_of_a_deleted_subscription_does_not_stand_for_the_new_one() {
    let mut regions = with_primary();
    regions.consume(EAST, 2, SubType::Shared, true);
    regions.delete(EAST);
    subscribe(&mut regions);
    regions.settle();
    assert_eq!(regions.brokers[WEST].lines(2), redirected());
    regions.publish(EAST, &["a0"]);
    assert_eq!((regions.backlog(EAST), regions.backlog(WEST)), (1, 1));
}

#[test]
fn an_error_of_the_primary_region_reaches_the_client() {
    let mut regions = with_primary();
    regions.brokers[EAST].set_tenant(&TenantInfo { max_subscriptions_per_topic: Some(1), ..TenantInfo::default() });
    regions.brokers[EAST].connect(3);
    regions.brokers[EAST].subscribe(3, CommandSubscribe { subscription: "other".to_owned(), ..Default::default() });
    subscribe(&mut regions);
    regions.settle();
    assert_eq!(regions.brokers[WEST].error_line(2, &["limit of 1 subscriptions"]), "error 9 NotAllowedError");
}

#[test]
fn without_the_primary_region_only_a_known_subscription_is_confirmed() {
    let mut regions = with_primary();
    subscribe(&mut regions);
    regions.brokers[WEST].advance(Duration::from_secs(5));
    assert!(regions.brokers[WEST].error_line(2, &["primary region east"]).starts_with("error 9 ServiceNotReady"));
    regions.consume(EAST, 2, SubType::Shared, true);
    regions.cut();
    subscribe(&mut regions);
    assert_eq!(regions.brokers[WEST].lines(2), redirected());
}

#[test]
fn a_failover_serves_the_consumer_that_was_waiting() {
    let mut regions = with_primary();
    regions.cut();
    subscribe(&mut regions);
    change_primary(&mut regions, WEST, PrimaryTransition::Failover { home: region(WEST) });
    assert_eq!(regions.brokers[WEST].lines(2), ["success 9"]);
    assert!(regions.has_subscription(WEST));
}

#[test]
fn a_primary_region_of_an_older_version_gets_the_consumer_as_before() {
    let mut regions = with_primary();
    subscribe(&mut regions);
    for _ in 0..2 {
        for from in [WEST, EAST] {
            for (_, frame) in std::mem::take(&mut regions.brokers[from].sent) {
                if !matches!(&frame, RegionFrame::AckSync { payload, .. } if ControlFrame::decode(payload).is_ok()) {
                    regions.brokers[1 - from]
                        .handle(BrokerInput::Region(RegionEvent::Frame { from: region(from), frame }));
                }
            }
        }
        regions.brokers[WEST].advance(Duration::from_millis(500));
    }
    assert_eq!(regions.brokers[WEST].lines(2), redirected());
}

#[test]
fn a_go_consumer_is_redirected_only_after_its_flow() {
    for client_version in ["Pulsar-Go-v0.20.0", "Pulsar Go v0.12.0"] {
        let mut regions = regions();
        set_primary(&mut regions, EAST, EAST);
        connect_as(&mut regions.brokers[WEST], 2, client_version);
        subscribe(&mut regions);
        regions.settle();
        assert_eq!(regions.brokers[WEST].lines(2), redirected()[..1]);
        (0..2).for_each(|_| regions.brokers[WEST].flow(2, 10));
        assert_eq!(regions.brokers[WEST].lines(2), redirected()[1..]);
    }
}

fn connect_as(broker: &mut TestBroker, conn: u64, client_version: &str) {
    let client_version = client_version.to_owned();
    broker.open(conn);
    broker.send_command(conn, CommandConnect { client_version, protocol_version: Some(21), ..Default::default() });
    broker.take_commands(conn);
}

#[test]
fn the_redirect_url_of_a_java_client_changes_over_time() {
    let mut regions = with_primary();
    let west = &mut regions.brokers[WEST];
    connect_as(west, 3, "Pulsar-Java-v4.2.4");
    let mut redirect = |after_s| {
        west.advance(Duration::from_secs(after_s));
        west.produce(3, named(9, "j"));
        west.lines(3).into_iter().find(|line| line.starts_with("moved")).unwrap()
    };
    let first = redirect(0);
    let same = redirect(0);
    let later = redirect(5);
    assert!(first.starts_with(&format!("moved producer 1 {TO_EAST}/")), "{first}");
    assert!(first == same && first != later, "{first} {same} {later}");
}

/// Producer "p" has stored sequence ids 0 to 2 in east, and a Go client is connected to west.
fn deduplicating() -> Regions {
    let mut regions = regions();
    for broker in &mut regions.brokers {
        broker.set_policies(|policies| {
            policies.replication_clusters = [region(EAST), region(WEST)].into();
            policies.deduplication_enabled = Some(true);
        });
    }
    set_primary(&mut regions, EAST, EAST);
    regions.publish(EAST, &["a", "b", "c"]);
    connect_as(&mut regions.brokers[WEST], 3, "Pulsar-Go-v0.20.0");
    regions
}

#[test]
fn a_go_producer_gets_its_last_sequence_id_from_the_primary_region() {
    let mut regions = deduplicating();
    regions.brokers[WEST].produce(3, named(9, "p"));
    regions.settle();
    assert_eq!(regions.brokers[WEST].error_line(3, &["producer p", "region east"]), "error 9 ProducerBusy");
    // West never receives this message.
    regions.brokers[EAST].publish(1, 7, "d");
    regions.brokers[EAST].sent.clear();
    regions.brokers[EAST].close(1);
    regions.brokers[WEST].produce(3, named(10, "p"));
    regions.settle();
    let said = regions.brokers[WEST].take_commands(3);
    let [Command::ProducerSuccess(success), Command::TopicMigrated(_), Command::CloseProducer(_)] = &said[..] else {
        panic!("{said:?}")
    };
    assert_eq!(success.last_sequence_id, Some(7), "sequence_query I1");
}

#[test]
fn a_go_producer_that_reconnects_is_redirected_without_an_error() {
    let mut regions = deduplicating();
    regions.brokers[WEST].produce(3, CommandProducer { epoch: Some(1), ..named(9, "p") });
    let expected = ["producer 9 p".to_owned(), format!("moved producer 1 {TO_EAST}"), "close producer 1".to_owned()];
    assert_eq!(regions.brokers[WEST].lines(3), expected);
}

#[test]
fn a_go_producer_that_waits_for_the_primary_region_is_refused_in_time_or_served_after_a_failover() {
    let mut regions = deduplicating();
    regions.cut();
    regions.brokers[WEST].produce(3, named(9, "q"));
    assert_eq!(regions.brokers[WEST].lines(3), [""; 0]);
    regions.brokers[WEST].advance(Duration::from_secs(5));
    assert_eq!(regions.brokers[WEST].lines(3).last().unwrap(), "error 9 ServiceNotReady");
    regions.brokers[WEST].produce(3, named(10, "q"));
    change_primary(&mut regions, WEST, PrimaryTransition::Failover { home: region(WEST) });
    assert_eq!(regions.brokers[WEST].lines(3), ["producer 10 q"]);
}

#[test]
fn a_java_producer_that_keeps_coming_back_is_redirected_without_an_error() {
    let mut regions = deduplicating();
    connect_as(&mut regions.brokers[WEST], 4, "Pulsar-Java-v5.0.1");
    regions.brokers[EAST].close(1);
    regions.brokers[WEST].produce(4, CommandProducer { epoch: Some(2), ..named(9, "p") });
    regions.settle();
    let said = regions.brokers[WEST].take_commands(4);
    let [Command::ProducerSuccess(success), Command::TopicMigrated(_), Command::CloseProducer(_)] = &said[..] else {
        panic!("{said:?}")
    };
    assert_eq!(success.last_sequence_id, Some(2), "sequence_query I1");
}
