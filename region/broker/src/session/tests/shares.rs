//! Two tenants at one node, whose storage is the limit.

use crate::bed::{Bed, TOPIC, options};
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
pub(super) fn two_tenants() -> Bed {
    let mut bed = Bed::new(options(), |_| ());
    let events = NamespaceName::parse("globex/events").unwrap();
    bed.put(keys::tenant_key(events.tenant()), &json!({}));
    bed.put(keys::namespace_key(&events), &json!({}));
    set_window(&mut bed, WINDOW);
    for (conn, topic) in [(1, TOPIC), (2, OTHER)] {
        bed.connect(conn);
        bed.produce(conn, CommandProducer { topic: topic.to_owned(), ..CommandProducer::default() });
        bed.publish(conn, 0, "first");
        bed.taken(conn);
    }
    bed
}

pub(super) fn send_as(bed: &mut Bed, conn: u64, producer_id: u64, sequence_id: u64) {
    let metadata = MessageMetadata { producer_name: "p".to_owned(), sequence_id, ..MessageMetadata::default() };
    let command = CommandSend { producer_id, sequence_id, ..CommandSend::default() };
    bed.frame(conn, command, Some(build_body(&metadata, b"x")));
}

fn set_window(bed: &mut Bed, bytes: u64) {
    bed.write(Write::Put {
        key: keys::dynamic_config_key("tenantSharedWindowInBytes"),
        value: bytes.to_string().into(),
    });
}

fn flood(bed: &mut Bed, conn: u64, count: u64) {
    bed.hold_storage = true;
    (1..=count).for_each(|sequence| bed.send(conn, sequence, MessageMetadata::default(), &[0; MESSAGE_BYTES]));
}

fn is_about(count: usize, expected: usize) -> bool {
    count.abs_diff(expected) <= 1 + expected / 20
}

#[test]
fn a_flood_has_one_window_under_way_and_a_quiet_tenant_goes_right_behind_it() {
    let mut bed = two_tenants();
    flood(&mut bed, 1, 500);
    let before = bed.held_storage.len();
    assert!(is_about(before, 100), "{before}");
    bed.publish(2, 1, "quiet");
    assert_eq!(bed.held_storage.len(), before + 1, "Shares I1");
    bed.release_storage();
    let receipts: Vec<String> = (1..=500).map(|number| format!("receipt 1:{number} at {number}")).collect();
    assert!(bed.said(1) == receipts && bed.said(2).len() == 1);
    bed.pass(Duration::from_secs(1));
    assert_eq!(bed.broker.limits.shares.next_deadline(), None);
}

#[test]
fn two_floods_get_through_by_their_weights() {
    for weight in [1, 3] {
        let mut bed = two_tenants();
        bed.set_tenant(&TenantInfo { share_weight: Some(weight), ..TenantInfo::default() });
        flood(&mut bed, 1, 1_200);
        flood(&mut bed, 2, 1_200);
        let sync = |bed: &mut Bed| {
            bed.answer_held_storage();
            [1, 2].map(|conn| bed.said(conn).len())
        };
        sync(&mut bed);
        let [first, second] =
            (0..8).map(|_| sync(&mut bed)).fold([0, 0], |sum, got| [sum[0] + got[0], sum[1] + got[1]]);
        assert!(is_about(first, second * weight as usize) && is_about(first + second, 800), "{first} {second}");
    }
}

#[test]
fn producers_of_one_tenant_take_turns() {
    let mut bed = two_tenants();
    bed.connect(3);
    bed.produce(3, CommandProducer::default());
    bed.taken(3);
    flood(&mut bed, 1, 1_000);
    bed.publish(3, 0, "small");
    (0..3).for_each(|_| bed.answer_held_storage());
    assert!(bed.said(3).len() == 1 && bed.said(1).len() < 400, "Shares I4");
}

#[test]
fn nobody_waits_when_alone_or_when_shares_are_off() {
    let ways: [fn(&mut Bed); 2] = [|bed| bed.pass(Duration::from_secs(11)), |bed| set_window(bed, 0)];
    for way in ways {
        let mut bed = two_tenants();
        way(&mut bed);
        flood(&mut bed, 1, 500);
        assert_eq!(bed.held_storage.len(), 500);
    }
}

#[test]
fn a_topic_that_makes_no_progress_does_not_hold_up_the_others_of_its_tenant() {
    let mut bed = two_tenants();
    bed.connect(3);
    bed.produce(3, CommandProducer { topic: format!("{TOPIC}-other"), ..CommandProducer::default() });
    bed.publish(3, 0, "first");
    bed.taken(3);
    flood(&mut bed, 1, 200);
    bed.held_storage.clear();
    bed.publish(3, 1, "next");
    assert!(bed.held_storage.is_empty());
    bed.pass(Duration::from_millis(250));
    bed.release_storage();
    assert_eq!((bed.said(3).len(), bed.said(1).len()), (1, 0), "Shares I3");
}
