//! Producers and consumers that connect through a standby region.

use super::everywhere::{EAST, Regions, WEST, region};
use super::homes::{TO_EAST, decide, regions, settle_in};
use crate::bed::Bed;
use crate::bed::clients::named;
use crate::io::{BrokerInput, RegionEvent};
use cursors::Control;
use std::time::Duration;
use tenancy::{HomeAsk, TenantInfo};
use wire::pulsar::base_command::Command;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{CommandConnect, CommandProducer, CommandSubscribe, KeyValue};
use wire::region::RegionFrame;

/// East is the primary region and has one old message.
fn with_primary() -> Regions {
    let mut regions = regions();
    settle_in(&mut regions, EAST, EAST);
    regions.publish(EAST, &["old"]);
    regions.beds[WEST].connect(2);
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
    regions.beds[WEST].subscribe(2, command);
}

fn redirected() -> [String; 3] {
    ["success 9".to_owned(), format!("moved consumer 1 {TO_EAST}"), "close consumer 1".to_owned()]
}

#[test]
fn a_subscription_is_confirmed_only_when_it_is_durable_in_the_primary_region() {
    let mut regions = with_primary();
    regions.beds[EAST].hold_storage = true;
    subscribe(&mut regions);
    (0..4).for_each(|_| regions.settle());
    assert_eq!(regions.beds[WEST].said(2), [""; 0], "forward I1");
    regions.beds[EAST].release_storage();
    regions.settle();
    assert_eq!(regions.beds[WEST].said(2), redirected());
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
    assert_eq!(regions.beds[WEST].said(2), redirected());
    regions.publish(EAST, &["a0"]);
    assert_eq!((regions.backlog(EAST), regions.backlog(WEST)), (1, 1));
}

#[test]
fn a_refusal_of_the_primary_region_reaches_the_client() {
    let mut regions = with_primary();
    regions.beds[EAST].set_tenant(&TenantInfo { max_subscriptions_per_topic: Some(1), ..TenantInfo::default() });
    regions.beds[EAST].connect(3);
    regions.beds[EAST].subscribe(3, CommandSubscribe { subscription: "other".to_owned(), ..Default::default() });
    subscribe(&mut regions);
    regions.settle();
    assert_eq!(regions.beds[WEST].refusal(2, &["limit of 1 subscriptions"]), "error 9 NotAllowedError");
}

#[test]
fn without_the_primary_region_only_a_known_subscription_is_confirmed() {
    let mut regions = with_primary();
    subscribe(&mut regions);
    regions.beds[WEST].pass(Duration::from_secs(5));
    assert!(regions.beds[WEST].refusal(2, &["primary region east"]).starts_with("error 9 ServiceNotReady"));
    regions.consume(EAST, 2, SubType::Shared, true);
    regions.cut();
    subscribe(&mut regions);
    assert_eq!(regions.beds[WEST].said(2), redirected());
}

#[test]
fn a_failover_serves_the_consumer_that_was_waiting() {
    let mut regions = with_primary();
    regions.cut();
    subscribe(&mut regions);
    decide(&mut regions, WEST, HomeAsk::Take { home: region(WEST) });
    assert_eq!(regions.beds[WEST].said(2), ["success 9"]);
    assert!(regions.has_subscription(WEST));
}

#[test]
fn a_primary_region_of_an_older_version_gets_the_consumer_as_before() {
    let mut regions = with_primary();
    subscribe(&mut regions);
    for _ in 0..2 {
        for from in [WEST, EAST] {
            for (_, frame) in std::mem::take(&mut regions.beds[from].sent) {
                if !matches!(&frame, RegionFrame::Told { said, .. } if Control::decode(said).is_ok()) {
                    regions.beds[1 - from].hear(BrokerInput::Region(RegionEvent::Frame { from: region(from), frame }));
                }
            }
        }
        regions.beds[WEST].pass(Duration::from_millis(500));
    }
    assert_eq!(regions.beds[WEST].said(2), redirected());
}

#[test]
fn a_go_consumer_is_redirected_only_after_its_flow() {
    for client_version in ["Pulsar-Go-v0.20.0", "Pulsar Go v0.12.0"] {
        let mut regions = regions();
        settle_in(&mut regions, EAST, EAST);
        connect_as(&mut regions.beds[WEST], 2, client_version);
        subscribe(&mut regions);
        regions.settle();
        assert_eq!(regions.beds[WEST].said(2), redirected()[..1]);
        (0..2).for_each(|_| regions.beds[WEST].flow(2, 10));
        assert_eq!(regions.beds[WEST].said(2), redirected()[1..]);
    }
}

fn connect_as(bed: &mut Bed, conn: u64, client_version: &str) {
    let client_version = client_version.to_owned();
    bed.open(conn);
    bed.say(conn, CommandConnect { client_version, protocol_version: Some(21), ..Default::default() });
    bed.taken(conn);
}

#[test]
fn the_redirect_url_of_a_java_client_changes_over_time() {
    let mut regions = with_primary();
    let west = &mut regions.beds[WEST];
    connect_as(west, 3, "Pulsar-Java-v4.2.4");
    let mut redirect = |after_s| {
        west.pass(Duration::from_secs(after_s));
        west.produce(3, named(9, "j"));
        west.said(3).into_iter().find(|line| line.starts_with("moved")).unwrap()
    };
    let (first, same, later) = (redirect(0), redirect(0), redirect(5));
    assert!(first.starts_with(&format!("moved producer 1 {TO_EAST}/")), "{first}");
    assert!(first == same && first != later, "{first} {same} {later}");
}

/// Producer "p" has stored sequence ids 0 to 2 in east, and a Go client is connected to west.
fn deduplicating() -> Regions {
    let mut regions = regions();
    for bed in &mut regions.beds {
        bed.set_policies(|policies| {
            policies.replication_clusters = [region(EAST), region(WEST)].into();
            policies.deduplication_enabled = Some(true);
        });
    }
    settle_in(&mut regions, EAST, EAST);
    regions.publish(EAST, &["a", "b", "c"]);
    connect_as(&mut regions.beds[WEST], 3, "Pulsar-Go-v0.20.0");
    regions
}

#[test]
fn a_go_producer_gets_its_last_sequence_id_from_the_primary_region() {
    let mut regions = deduplicating();
    regions.beds[WEST].produce(3, named(9, "p"));
    regions.settle();
    assert_eq!(regions.beds[WEST].refusal(3, &["producer p", "region east"]), "error 9 ProducerBusy");
    // West never receives this message.
    regions.beds[EAST].publish(1, 7, "d");
    regions.beds[EAST].sent.clear();
    regions.beds[EAST].close(1);
    regions.beds[WEST].produce(3, named(10, "p"));
    regions.settle();
    let said = regions.beds[WEST].taken(3);
    let [Command::ProducerSuccess(success), Command::TopicMigrated(_), Command::CloseProducer(_)] = &said[..] else {
        panic!("{said:?}")
    };
    assert_eq!(success.last_sequence_id, Some(7), "sequence_query I1");
}

#[test]
fn a_go_producer_that_reconnects_is_redirected_without_an_error() {
    let mut regions = deduplicating();
    regions.beds[WEST].produce(3, CommandProducer { epoch: Some(1), ..named(9, "p") });
    let expected = ["producer 9 p".to_owned(), format!("moved producer 1 {TO_EAST}"), "close producer 1".to_owned()];
    assert_eq!(regions.beds[WEST].said(3), expected);
}

#[test]
fn a_go_producer_that_waits_for_the_primary_region_is_refused_in_time_or_served_after_a_failover() {
    let mut regions = deduplicating();
    regions.cut();
    regions.beds[WEST].produce(3, named(9, "q"));
    assert_eq!(regions.beds[WEST].said(3), [""; 0]);
    regions.beds[WEST].pass(Duration::from_secs(5));
    assert_eq!(regions.beds[WEST].said(3).last().unwrap(), "error 9 ServiceNotReady");
    regions.beds[WEST].produce(3, named(10, "q"));
    decide(&mut regions, WEST, HomeAsk::Take { home: region(WEST) });
    assert_eq!(regions.beds[WEST].said(3), ["producer 10 q"]);
}
