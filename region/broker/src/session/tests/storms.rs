//! A tenant that asks without end, beside another.

use super::shares::{OTHER, acme, two_tenants};
use crate::admin_command::{AdminCommand, Force, TopicOp};
use crate::bed::clients::earliest;
use crate::bed::{Bed, TOPIC};
use crate::holdings::GRAIN_BYTES;
use crate::io::{ConnId, Outgoing};
use crate::outbox::{Outbox, Speech, TENANT_UNSENT_BYTES_MAX, WINDOW_BYTES};
use crate::payers::Payer;
use serde_json::{Value, json};
use std::time::Duration;
use tenancy::{AutoTopicCreation, keys};
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{CommandLookupTopic, CommandPartitionedTopicMetadata, CommandProducer, MessageMetadata};

const SECOND: Duration = Duration::from_secs(1);

fn limited(record: &Value) -> Bed {
    let mut bed = two_tenants();
    bed.put(keys::tenant_key(&acme()), record);
    bed
}

fn look_up(bed: &mut Bed, conn: u64, topic: &str) {
    bed.say(conn, CommandLookupTopic { topic: topic.to_owned(), request_id: 7, ..CommandLookupTopic::default() });
}

fn produce_new(bed: &mut Bed, number: u64) {
    let topic = format!("{TOPIC}{number}");
    bed.produce(1, CommandProducer { producer_id: number, request_id: number, topic, ..CommandProducer::default() });
}

fn count(lines: &[String], part: &str) -> usize {
    lines.iter().filter(|line| line.contains(part)).count()
}

#[test]
fn a_client_that_asks_again_at_once_is_refused_a_hundred_times_a_second_and_others_at_once() {
    let mut bed = limited(&json!({ "maxProducers": 1 }));
    let mut refusals = 0;
    produce_new(&mut bed, 2);
    for _ in 0..3_000 {
        while !bed.said(1).is_empty() {
            refusals += 1;
            assert!(refusals < 1_000, "the loop is not slowed");
            produce_new(&mut bed, 2);
        }
        bed.pass(Duration::from_millis(1));
    }
    assert!((398..=401).contains(&refusals), "{refusals}");
    let (topic, producer_name) = (OTHER.to_owned(), Some("x".repeat(300)));
    bed.produce(2, CommandProducer { producer_id: 2, topic, producer_name, ..Default::default() });
    assert_eq!(count(&bed.said(2), "NotAllowed"), 1);
}

#[test]
fn no_refusal_waits_longer_than_a_second_and_none_while_a_tenant_is_alone() {
    let mut bed = limited(&json!({ "lookupRate": 1 }));
    (0..1_000).for_each(|_| look_up(&mut bed, 1, TOPIC));
    let at_once = bed.said(1).len();
    bed.pass(SECOND);
    assert!(at_once <= 102 && at_once + bed.said(1).len() == 1_000, "Refusals I1: {at_once}");
    bed.pass(10 * SECOND);
    (0..1_000).for_each(|_| look_up(&mut bed, 1, TOPIC));
    assert_eq!(bed.said(1).len(), 1_000);
}

#[test]
fn new_connections_over_the_rate_are_to_try_again_and_those_that_are_in_go_on() {
    let mut bed = limited(&json!({ "connectionRate": 2 }));
    let mut lines = Vec::new();
    for conn in 3..13 {
        bed.connect(conn);
        bed.taken(conn);
        bed.subscribe(conn, earliest(7, SubType::Shared));
        lines.extend(bed.said(conn));
    }
    assert_eq!((count(&lines, "success"), count(&lines, "ServiceNotReady")), (3, 7), "{lines:?}");
    bed.produce(12, CommandProducer::default());
    bed.refusal(12, &["tenant acme has reached its limit connectionRate of 2 a second"]);
    produce_new(&mut bed, 2);
    assert_eq!(count(&bed.said(1), "producer"), 1);
    let told = bed.broker.throttling(bed.now, &acme()).unwrap();
    assert_eq!((told.throttles[0].limit, told.throttles[0].times), ("connectionRate", 8));
}

#[test]
fn topics_that_are_asked_for_at_once_do_not_pass_the_limit() {
    let mut bed = limited(&json!({ "maxTopics": 10 }));
    bed.hold_meta = true;
    (2..52).for_each(|number| produce_new(&mut bed, number));
    bed.release_meta();
    let lines = bed.said(1);
    assert_eq!((count(&lines, "producer"), count(&lines, "NotAllowed")), (9, 41), "Coming I1");
    assert_eq!(bed.broker.core.directory.topic_count_of_tenant(&acme()), 10);
    bed.put(keys::tenant_key(&acme()), &json!({ "maxTopics": 11 }));
    produce_new(&mut bed, 60);
    assert_eq!(count(&bed.said(1), "producer"), 1, "nothing is counted twice");
}

#[test]
fn questions_for_partitions_make_no_more_partitioned_topics_than_the_limit() {
    let mut bed = limited(&json!({ "maxTopics": 10 }));
    let (topic_type, default_num_partitions) = (Some("partitioned".to_owned()), Some(2));
    let creation = AutoTopicCreation { allow_auto_topic_creation: true, topic_type, default_num_partitions };
    bed.set_policies(|policies| policies.auto_topic_creation = Some(creation));
    for number in 0..50 {
        bed.hold_meta = number >= 4;
        bed.say(1, CommandPartitionedTopicMetadata { topic: format!("{TOPIC}{number}"), ..Default::default() });
    }
    bed.release_meta();
    assert_eq!((bed.broker.core.directory.partitioned_count_of_tenant(&acme()), bed.said(1).len()), (9, 50));
    for producer_id in 2..20 {
        let topic = format!("{TOPIC}{}-partition-{}", producer_id / 2 - 1, producer_id % 2);
        bed.produce(1, CommandProducer { producer_id, topic, ..CommandProducer::default() });
    }
    assert_eq!(bed.broker.core.directory.topic_count_of_tenant(&acme()), 10, "nor do their partitions pass it");
}

#[test]
fn a_client_does_not_create_its_topic_again_while_the_namespace_is_deleted_unless_that_is_given_up() {
    let mut bed = two_tenants();
    let namespace = base::NamespaceName::parse("acme/orders").unwrap();
    bed.command(AdminCommand::EndNamespace { namespace });
    bed.pass(9 * SECOND);
    bed.ask(TopicOp::Delete { force: Force::Yes });
    bed.pass(9 * SECOND);
    bed.taken(1);
    bed.produce(1, CommandProducer::default());
    assert!(bed.refusal(1, &["namespace acme/orders is being deleted"]).contains("ServiceNotReady"));
    bed.pass(SECOND);
    bed.produce(1, CommandProducer::default());
    assert_eq!(count(&bed.said(1), "producer"), 1, "Endings I1");
}

#[test]
fn tenants_that_clients_make_up_get_no_account_and_a_deleted_one_loses_its_own() {
    let mut bed = two_tenants();
    let payer = bed.broker.share_of_connection(ConnId(1)).payer;
    look_up(&mut bed, 1, "persistent://made/up/t");
    assert!(payer != Payer::NOBODY && bed.broker.share_of_connection(ConnId(1)).payer == payer, "Payers I1");
    bed.put(keys::tenant_key(&acme()), &json!({ "shareWeight": 7 }));
    assert_eq!(bed.broker.share_of_connection(ConnId(1)).weight, 7);
    bed.write(meta_api::Write::Delete { key: keys::tenant_key(&acme()) });
    assert_eq!(bed.broker.limits.payers.named(&acme()), None);
}

#[test]
fn what_waits_for_a_stuck_consumer_is_told_as_its_tenants() {
    let mut bed = two_tenants();
    bed.connect(3);
    bed.subscribe(3, earliest(7, SubType::Shared));
    bed.stuck.insert(3);
    bed.flow(3, 1_000);
    (1..=10).for_each(|sequence| bed.send(1, sequence, MessageMetadata::default(), &[0; 100 << 10]));
    let told = bed.broker.throttling(bed.now, &acme()).unwrap();
    assert!(told.unsent_bytes > 900 << 10 && told.cached_bytes > 1_000 << 10, "{told:?}");
    bed.close(3);
    assert_eq!(bed.broker.throttling(bed.now, &acme()).unwrap().unsent_bytes, 0);
}

#[test]
fn a_tenant_whose_consumers_take_nothing_gets_narrow_windows_and_no_other() {
    let (mut out, piece) = (Outbox::new(), bytes::Bytes::from(vec![0; GRAIN_BYTES as usize]));
    let mut fill = |conn, payer| {
        out.open_window(ConnId(conn), Speech::Pulsar { version: 21, tls: false });
        out.set_payer(ConnId(conn), Payer(payer));
        while out.writable(ConnId(conn)) {
            out.send(ConnId(conn), Outgoing::One(piece.clone()));
            out.handle_written(ConnId(conn), 0);
        }
        out.outstanding(ConnId(conn))
    };
    let held: u64 = (0..1_000).map(|conn| fill(conn, 1)).sum();
    assert_eq!(
        held,
        TENANT_UNSENT_BYTES_MAX + (1_000 - TENANT_UNSENT_BYTES_MAX / WINDOW_BYTES) * GRAIN_BYTES,
        "Outbox I3"
    );
    assert_eq!(fill(1_000, 2), WINDOW_BYTES);
    assert!(out.handle_written(ConnId(999), GRAIN_BYTES), "who reads is woken");
}
