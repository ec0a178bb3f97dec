//! Tests of fair shares: two tenants on one node whose storage is the bottleneck.

use crate::fixture::{TOPIC, TestBroker, options};
use base::{NamespaceName, TenantName};
use meta_api::Write;
use serde_json::json;
use std::time::Duration;
use tenancy::{TenantInfo, keys};
use wire::payload::build_body;
use wire::pulsar::{CommandProducer, CommandSend, MessageMetadata};

pub(super) const OTHER: &str = "persistent://globex/events/t";
const WINDOW: u64 = 1 << 20;
/// With its metadata and head a little less than a hundredth of the window.
const MESSAGE_BYTES: usize = 10_400;

pub(super) fn acme() -> TenantName {
    TenantName::parse("acme").unwrap()
}

/// Producer 1 of connection 1 is acme's, that of connection 2 globex's; each has published.
pub(super) fn two_tenants() -> TestBroker {
    let mut fixture = TestBroker::new(options(), |_| ());
    let events = NamespaceName::parse("globex/events").unwrap();
    fixture.put(keys::tenant_key(events.tenant()), &json!({}));
    fixture.put(keys::namespace_key(&events), &json!({}));
    set_window(&mut fixture, WINDOW);
    for (conn, topic) in [(1, TOPIC), (2, OTHER)] {
        fixture.connect(conn);
        fixture.produce(conn, CommandProducer { topic: topic.to_owned(), ..CommandProducer::default() });
        fixture.publish(conn, 0, "first");
        fixture.take_commands(conn);
    }
    fixture
}

pub(super) fn send_as(fixture: &mut TestBroker, conn: u64, producer_id: u64, sequence_id: u64) {
    let metadata = MessageMetadata { producer_name: "p".to_owned(), sequence_id, ..MessageMetadata::default() };
    let command = CommandSend { producer_id, sequence_id, ..CommandSend::default() };
    fixture.frame(conn, command, Some(build_body(&metadata, b"x")));
}

fn set_window(fixture: &mut TestBroker, bytes: u64) {
    fixture.write(Write::Put {
        key: keys::dynamic_config_key("tenantSharedWindowInBytes"),
        value: bytes.to_string().into(),
    });
}

fn flood(fixture: &mut TestBroker, conn: u64, count: u64) {
    fixture.hold_storage = true;
    (1..=count).for_each(|sequence| fixture.send(conn, sequence, MessageMetadata::default(), &[0; MESSAGE_BYTES]));
}

fn is_about(count: usize, expected: usize) -> bool {
    count.abs_diff(expected) <= 1 + expected / 20
}

#[test]
fn a_flood_has_one_window_in_flight_and_a_quiet_tenant_does_not_wait() {
    let mut fixture = two_tenants();
    flood(&mut fixture, 1, 500);
    let before = fixture.held_storage.len();
    assert!(is_about(before, 100), "{before}");
    fixture.publish(2, 1, "quiet");
    assert_eq!(fixture.held_storage.len(), before + 1, "Shares I1");
    fixture.release_storage();
    let receipts: Vec<String> = (1..=500).map(|number| format!("receipt 1:{number} at {number}")).collect();
    assert!(fixture.lines(1) == receipts && fixture.lines(2).len() == 1);
    fixture.advance(Duration::from_secs(1));
    assert_eq!(fixture.broker.limits.shares.next_deadline(), None);
}

#[test]
fn two_floods_get_through_by_their_weights() {
    for weight in [1, 3] {
        let mut fixture = two_tenants();
        fixture.set_tenant(&TenantInfo { share_weight: Some(weight), ..TenantInfo::default() });
        flood(&mut fixture, 1, 1_200);
        flood(&mut fixture, 2, 1_200);
        let sync = |fixture: &mut TestBroker| {
            fixture.flush_held_storage();
            [1, 2].map(|conn| fixture.lines(conn).len())
        };
        sync(&mut fixture);
        let [first, second] =
            (0..8).map(|_| sync(&mut fixture)).fold([0, 0], |sum, got| [sum[0] + got[0], sum[1] + got[1]]);
        assert!(is_about(first, second * weight as usize) && is_about(first + second, 800), "{first} {second}");
    }
}

#[test]
fn producers_of_one_tenant_take_turns() {
    let mut fixture = two_tenants();
    fixture.connect(3);
    fixture.produce(3, CommandProducer::default());
    fixture.take_commands(3);
    flood(&mut fixture, 1, 1_000);
    fixture.publish(3, 0, "small");
    (0..3).for_each(|_| fixture.flush_held_storage());
    assert!(fixture.lines(3).len() == 1 && fixture.lines(1).len() < 400, "Shares I4");
}

#[test]
fn a_tenant_never_waits_when_alone_or_when_shares_are_off() {
    let setups: [fn(&mut TestBroker); 2] =
        [|fixture| fixture.advance(Duration::from_secs(11)), |fixture| set_window(fixture, 0)];
    for prepare in setups {
        let mut fixture = two_tenants();
        prepare(&mut fixture);
        flood(&mut fixture, 1, 500);
        assert_eq!(fixture.held_storage.len(), 500);
    }
}

#[test]
fn a_topic_that_makes_no_progress_does_not_hold_up_the_others_of_its_tenant() {
    let mut fixture = two_tenants();
    fixture.connect(3);
    fixture.produce(3, CommandProducer { topic: format!("{TOPIC}-other"), ..CommandProducer::default() });
    fixture.publish(3, 0, "first");
    fixture.take_commands(3);
    flood(&mut fixture, 1, 200);
    fixture.held_storage.clear();
    fixture.publish(3, 1, "next");
    assert!(fixture.held_storage.is_empty());
    fixture.advance(Duration::from_millis(250));
    fixture.release_storage();
    assert_eq!((fixture.lines(3).len(), fixture.lines(1).len()), (1, 0), "Shares I3");
}
