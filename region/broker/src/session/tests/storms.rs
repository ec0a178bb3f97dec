//! Tests of request storms from one tenant on a shared node.

use super::shares::{OTHER, acme, two_tenants};
use crate::fixture::clients::earliest;
use crate::fixture::{TOPIC, TestBroker};
use api::admin_command::{AdminCommand, Force, TopicOp};
use api::io::{ConnId, Outgoing};
use context::outbox::{Outbox, Protocol, TENANT_UNSENT_BYTES_MAX, WINDOW_BYTES};
use context::scheduling::SchedulingClass;
use context::tenant_memory::GRAIN_BYTES;
use serde_json::{Value, json};
use std::time::Duration;
use tenancy::{AutoTopicCreation, keys};
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{CommandLookupTopic, CommandPartitionedTopicMetadata, CommandProducer, MessageMetadata};

const SECOND: Duration = Duration::from_secs(1);

fn limited(record: &Value) -> TestBroker {
    let mut fixture = two_tenants();
    fixture.put(keys::tenant_key(&acme()), record);
    fixture
}

fn look_up(fixture: &mut TestBroker, conn: u64, topic: &str) {
    fixture.send_command(
        conn,
        CommandLookupTopic { topic: topic.to_owned(), request_id: 7, ..CommandLookupTopic::default() },
    );
}

fn produce_new(fixture: &mut TestBroker, number: u64) {
    let topic = format!("{TOPIC}{number}");
    fixture
        .produce(1, CommandProducer { producer_id: number, request_id: number, topic, ..CommandProducer::default() });
}

fn count(lines: &[String], part: &str) -> usize {
    lines.iter().filter(|line| line.contains(part)).count()
}

#[test]
fn a_retry_loop_gets_a_hundred_errors_a_second_and_other_tenants_are_not_delayed() {
    let mut fixture = limited(&json!({ "maxProducers": 1 }));
    let mut errors = 0;
    produce_new(&mut fixture, 2);
    for _ in 0..3_000 {
        while !fixture.lines(1).is_empty() {
            errors += 1;
            assert!(errors < 1_000, "the loop is not slowed");
            produce_new(&mut fixture, 2);
        }
        fixture.advance(Duration::from_millis(1));
    }
    assert!((398..=401).contains(&errors), "{errors}");
    let topic = OTHER.to_owned();
    let producer_name = Some("x".repeat(300));
    fixture.produce(2, CommandProducer { producer_id: 2, topic, producer_name, ..Default::default() });
    assert_eq!(count(&fixture.lines(2), "NotAllowed"), 1);
}

#[test]
fn errors_are_delayed_at_most_a_second_and_not_for_a_sole_tenant() {
    let mut fixture = limited(&json!({ "lookupRate": 1 }));
    (0..1_000).for_each(|_| look_up(&mut fixture, 1, TOPIC));
    let at_once = fixture.lines(1).len();
    fixture.advance(SECOND);
    assert!(at_once <= 102 && at_once + fixture.lines(1).len() == 1_000, "DelayedErrors I1: {at_once}");
    fixture.advance(10 * SECOND);
    (0..1_000).for_each(|_| look_up(&mut fixture, 1, TOPIC));
    assert_eq!(fixture.lines(1).len(), 1_000);
}

#[test]
fn new_connections_over_the_rate_must_retry_and_existing_ones_continue() {
    let mut fixture = limited(&json!({ "connectionRate": 2 }));
    let mut lines = Vec::new();
    for conn in 3..13 {
        fixture.connect(conn);
        fixture.take_commands(conn);
        fixture.subscribe(conn, earliest(7, SubType::Shared));
        lines.extend(fixture.lines(conn));
    }
    assert_eq!((count(&lines, "success"), count(&lines, "ServiceNotReady")), (3, 7), "{lines:?}");
    fixture.produce(12, CommandProducer::default());
    fixture.error_line(12, &["tenant acme has reached its limit connectionRate of 2 a second"]);
    produce_new(&mut fixture, 2);
    assert_eq!(count(&fixture.lines(1), "producer"), 1);
    let report = fixture.broker.throttling(fixture.now, &acme()).unwrap();
    assert_eq!((report.throttles[0].limit, report.throttles[0].times), ("connectionRate", 8));
}

#[test]
fn concurrent_topic_creations_do_not_exceed_the_limit() {
    let mut fixture = limited(&json!({ "maxTopics": 10 }));
    fixture.hold_meta = true;
    (2..52).for_each(|number| produce_new(&mut fixture, number));
    fixture.release_meta();
    let lines = fixture.lines(1);
    assert_eq!((count(&lines, "producer"), count(&lines, "NotAllowed")), (9, 41), "PendingTopics I1");
    assert_eq!(fixture.broker.core.directory.counted_topics_of_tenant(&acme()), 10);
    fixture.put(keys::tenant_key(&acme()), &json!({ "maxTopics": 11 }));
    produce_new(&mut fixture, 60);
    assert_eq!(count(&fixture.lines(1), "producer"), 1, "nothing is counted twice");
}

#[test]
fn metadata_requests_create_no_more_partitioned_topics_than_the_limit() {
    let mut fixture = limited(&json!({ "maxTopics": 10 }));
    let topic_type = Some("partitioned".to_owned());
    let default_num_partitions = Some(2);
    let creation = AutoTopicCreation { allow_auto_topic_creation: true, topic_type, default_num_partitions };
    fixture.set_policies(|policies| policies.auto_topic_creation = Some(creation));
    for number in 0..50 {
        fixture.hold_meta = number >= 4;
        fixture.send_command(
            1,
            CommandPartitionedTopicMetadata { topic: format!("{TOPIC}{number}"), ..Default::default() },
        );
    }
    fixture.release_meta();
    assert_eq!((fixture.broker.core.directory.counted_topics_of_tenant(&acme()), fixture.lines(1).len()), (9, 50));
    for producer_id in 2..20 {
        let topic = format!("{TOPIC}{}-partition-{}", producer_id / 2 - 1, producer_id % 2);
        fixture.produce(1, CommandProducer { producer_id, topic, ..CommandProducer::default() });
    }
    assert_eq!(fixture.broker.core.directory.counted_topics_of_tenant(&acme()), 10, "nor do their partitions pass it");
}

#[test]
fn a_client_cannot_recreate_its_topic_during_namespace_deletion_unless_it_stalls() {
    let mut fixture = two_tenants();
    let namespace = base::NamespaceName::parse("acme/orders").unwrap();
    fixture.command(AdminCommand::BeginNamespaceDeletion { namespace });
    fixture.advance(9 * SECOND);
    fixture.topic_op(TopicOp::Delete { force: Force::Yes });
    fixture.advance(9 * SECOND);
    fixture.take_commands(1);
    fixture.produce(1, CommandProducer::default());
    assert!(fixture.error_line(1, &["namespace acme/orders is being deleted"]).contains("ServiceNotReady"));
    fixture.advance(SECOND);
    fixture.produce(1, CommandProducer::default());
    assert_eq!(count(&fixture.lines(1), "producer"), 1, "DeletingNamespaces I1");
}

#[test]
fn unknown_and_deleted_tenants_have_no_scheduling_class() {
    let mut fixture = two_tenants();
    let class = fixture.broker.share_of_connection(ConnId(1)).class;
    look_up(&mut fixture, 1, "persistent://made/up/t");
    assert!(
        class != SchedulingClass::UNASSIGNED && fixture.broker.share_of_connection(ConnId(1)).class == class,
        "SchedulingClasses I1"
    );
    fixture.put(keys::tenant_key(&acme()), &json!({ "shareWeight": 7 }));
    assert_eq!(fixture.broker.share_of_connection(ConnId(1)).weight, 7);
    fixture.write(meta_api::Write::Delete { key: keys::tenant_key(&acme()) });
    assert_eq!(fixture.broker.limits.classes.of_tenant(&acme()), None);
}

#[test]
fn unsent_bytes_of_a_stuck_consumer_are_reported_for_its_tenant() {
    let mut fixture = two_tenants();
    fixture.connect(3);
    fixture.subscribe(3, earliest(7, SubType::Shared));
    fixture.stuck.insert(3);
    fixture.flow(3, 1_000);
    (1..=10).for_each(|sequence| fixture.send(1, sequence, MessageMetadata::default(), &[0; 100 << 10]));
    let report = fixture.broker.throttling(fixture.now, &acme()).unwrap();
    assert!(report.unsent_bytes > 900 << 10 && report.cached_bytes > 1_000 << 10, "{report:?}");
    fixture.close(3);
    assert_eq!(fixture.broker.throttling(fixture.now, &acme()).unwrap().unsent_bytes, 0);
}

#[test]
fn only_a_tenant_with_stuck_consumers_gets_narrow_windows() {
    let mut out = Outbox::new();
    let piece = bytes::Bytes::from(vec![0; GRAIN_BYTES as usize]);
    let mut fill = |conn, class| {
        out.open_window(ConnId(conn), Protocol::plaintext(&pulsar_protocol::Pulsar, 21));
        out.set_class(ConnId(conn), SchedulingClass(class));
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
    assert!(out.handle_written(ConnId(999), GRAIN_BYTES), "a connection that reads is woken");
}
