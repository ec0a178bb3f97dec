//! Tests of the storage class `object`, with a bookie in place of the journal.

use super::offload_policies::with_store;
use super::offsets::{API, ask, offsets_request, open_as, outcome, request};
use crate::fixture::clients::named;
use crate::fixture::{TOPIC, TestBroker, options};
use api::admin_command::TopicOp;
use api::event::{ClientEvent, ErrorCode};
use api::offsets::OffsetQuery;
use api::request::{ClientRequest, CreateProducer, Credentials};
use base::TopicName;
use context::BrokerOptions;
use serde_json::json;
use std::collections::BTreeSet;
use std::time::Duration;
use tenancy::{StorageClass, keys};
use wire::bookie::BookieRequest;
use wire::pulsar::base_command::Command;
use wire::pulsar::{CommandConsumerStats, CommandProducer, CommandSubscribe};

const SECOND: Duration = Duration::from_secs(1);
const OTHER: &str = "persistent://acme/orders/other";

fn set_class(broker: &mut TestBroker, class: StorageClass) {
    broker.set_policies(|policies| {
        policies.storage_class = Some(class);
        policies.deduplication_enabled = Some(true);
    });
}

/// A producer of the class, whose journal does not respond.
fn fixture(options: BrokerOptions) -> TestBroker {
    let mut broker = TestBroker::new(options, |_| ());
    set_class(&mut broker, StorageClass::Object);
    broker.connect(1);
    broker.produce(1, named(1, "p"));
    broker.lines(1);
    broker.hold_journal = true;
    broker
}

fn receipts(broker: &mut TestBroker, conn: u64) -> usize {
    broker.lines(conn).iter().filter(|line| line.starts_with("receipt")).count()
}

fn held_entries(broker: &TestBroker) -> usize {
    let entries = broker.held_storage.iter().filter_map(|(_, request)| match request {
        BookieRequest::Add { ledger, entry, .. } => Some((*ledger, *entry)),
        _ => None,
    });
    entries.collect::<BTreeSet<_>>().len()
}

fn publish_mebibytes(broker: &mut TestBroker, conn: u64, count: u64) {
    let payload = "x".repeat(1 << 20);
    (0..count).for_each(|sequence| broker.publish(conn, sequence, &payload));
}

fn produce_to_other(broker: &mut TestBroker, class: &str) {
    let key = keys::topic_policies_key(&TopicName::parse(OTHER).unwrap());
    broker.put(key, &json!({ "policies": { "storageClass": class } }));
    broker.connect(2);
    broker.produce(2, CommandProducer { topic: OTHER.to_owned(), ..named(1, "q") });
}

#[test]
fn the_class_applies_from_the_first_ledger_and_to_a_running_topic() {
    let mut broker = fixture(with_store());
    for (sequence, class, held) in
        [(0, StorageClass::Object, 1), (1, StorageClass::Disk, 0), (2, StorageClass::Object, 1)]
    {
        set_class(&mut broker, class);
        broker.hold_journal = true;
        broker.publish(1, sequence, "x");
        assert_eq!(held_entries(&broker), held, "{sequence}");
        broker.release_storage();
        assert_eq!(receipts(&mut broker, 1), 1);
    }
}

#[test]
fn a_region_without_a_store_uses_its_disks() {
    let mut broker = fixture(options());
    broker.publish(1, 0, "x");
    assert_eq!(receipts(&mut broker, 1), 1);
}

#[test]
fn a_full_disk_does_not_stop_the_class() {
    let mut broker = fixture(with_store());
    broker.set_disk_full(true);
    broker.publish(1, 0, "x");
    broker.advance(7 * SECOND);
    broker.release_storage();
    assert_eq!(receipts(&mut broker, 1), 1);
}

#[test]
fn the_class_has_a_window_of_its_own() {
    let mut broker = fixture(with_store());
    publish_mebibytes(&mut broker, 1, 70);
    assert_eq!((held_entries(&broker), broker.broker.ingress.pending_bytes(), broker.paused.len()), (64, 0, 0));
    produce_to_other(&mut broker, "disk");
    broker.publish(2, 0, "x");
    assert_eq!(receipts(&mut broker, 2), 1);
    broker.release_storage();
    assert_eq!(receipts(&mut broker, 1), 70);
}

#[test]
fn an_outage_frees_the_connection_and_resent_messages_are_stored_once() {
    let mut broker = fixture(with_store());
    publish_mebibytes(&mut broker, 1, 81);
    assert!(broker.paused.contains(&1));
    broker.advance(11 * SECOND);
    assert_eq!(
        (receipts(&mut broker, 1), held_entries(&broker), broker.paused.len(), broker.closed.len()),
        (0, 64, 0, 0)
    );
    broker.produce(1, named(1, "p"));
    produce_to_other(&mut broker, "object");
    for conn in [1, 2] {
        assert!(broker.error_line(conn, &["object store"]).contains("ServiceNotReady"), "JournalWindow I3");
    }
    broker.release_storage();
    broker.produce(1, named(1, "p"));
    broker.lines(1);
    (63..65).for_each(|sequence| broker.publish(1, sequence, "x"));
    assert_eq!(broker.lines(1), ["receipt 1:63 known", "receipt 1:64 at 64"]);
}

#[test]
fn a_topic_closes_during_an_outage_and_its_bytes_still_count() {
    let mut broker = fixture(with_store());
    publish_mebibytes(&mut broker, 1, 60);
    assert!(broker.topic_op(TopicOp::Unload).is_empty());
    broker.advance(3 * SECOND);
    assert_eq!((broker.replies().len(), broker.broker.topics.by_slot.len()), (1, 0));
    produce_to_other(&mut broker, "object");
    publish_mebibytes(&mut broker, 2, 10);
    assert_eq!(held_entries(&broker), 64, "JournalWindow I3");
}

#[test]
fn a_topic_that_waits_for_its_last_ledger_on_the_disks_does_not_stall_the_class() {
    let mut broker = fixture(with_store());
    set_class(&mut broker, StorageClass::Disk);
    broker.hold_storage = true;
    broker.publish(1, 0, "x");
    set_class(&mut broker, StorageClass::Object);
    publish_mebibytes(&mut broker, 1, 3);
    broker.advance(11 * SECOND);
    assert_eq!(broker.broker.limits.journal.stalled_topics(), 0);
}

/// A restarted broker whose topic has five messages, and a Kafka client.
fn restarted(class: StorageClass) -> TestBroker {
    let mut broker = fixture(with_store());
    broker.release_storage();
    set_class(&mut broker, class);
    (0..5).for_each(|sequence| broker.publish(1, sequence, "x"));
    broker.restart();
    let namespace = Some(TopicName::parse(TOPIC).unwrap().namespace().clone());
    open_as(&mut broker, Credentials { namespace, ..Credentials::default() });
    broker
}

fn assert_times_out(broker: &mut TestBroker, query: OffsetQuery, seconds: u32) {
    assert!(request(broker, offsets_request(TOPIC, query, false)).is_empty());
    broker.advance((seconds - 1) * SECOND);
    assert!(!broker.events.contains_key(&API));
    broker.advance(SECOND);
    assert_eq!(outcome(&broker.events.remove(&API).unwrap()).err(), Some(ErrorCode::StorageSlow));
    assert_eq!(ask(broker, TOPIC, query, false).err(), Some(ErrorCode::StorageSlow), "a retry does not wait");
}

#[test]
fn only_kafka_clients_stop_waiting_for_a_slow_load() {
    for (class, seconds) in [(StorageClass::Object, 3), (StorageClass::Disk, 10)] {
        let mut broker = restarted(class);
        broker.hold_storage = true;
        broker.connect(1);
        broker.produce(1, named(1, "p"));
        assert_times_out(&mut broker, OffsetQuery::Bounds, seconds);
        let create = CreateProducer { topic: TOPIC.to_owned(), ..CreateProducer::default() };
        let events = request(&mut broker, ClientRequest::CreateProducer(Box::new(create.clone())));
        assert!(matches!(events[..], [ClientEvent::Rejected { code: ErrorCode::StorageSlow, .. }]), "{events:?}");
        open_as(&mut broker, Credentials::default());
        assert!(request(&mut broker, ClientRequest::CreateProducer(Box::new(create))).is_empty());
        assert!(broker.lines(1).is_empty());
        broker.release_storage();
        broker.advance(2 * SECOND);
        assert!(matches!(broker.events.remove(&API).unwrap()[..], [ClientEvent::ProducerReady(_), ..]));
        assert_eq!(ask(&mut broker, TOPIC, OffsetQuery::Bounds, false).unwrap().bounds.end, 5);
    }
}

#[test]
fn a_fetch_stops_waiting_for_the_position_of_its_offset() {
    let mut broker = restarted(StorageClass::Object);
    ask(&mut broker, TOPIC, OffsetQuery::Bounds, false).unwrap();
    broker.broker.topics.bound_caches(0);
    broker.hold_journal = true;
    assert_times_out(&mut broker, OffsetQuery::Offset(2), 3);
    ask(&mut broker, TOPIC, OffsetQuery::Offset(5), false).unwrap();
    broker.release_storage();
    ask(&mut broker, TOPIC, OffsetQuery::Offset(2), false).unwrap();
}

fn backlog(broker: &mut TestBroker, conn: u64) -> u64 {
    broker.send_command(conn, CommandConsumerStats { consumer_id: 1, request_id: 9 });
    let received = broker.take_commands(conn);
    let Some(Command::ConsumerStatsResponse(stats)) = received.last() else { panic!("{received:?}") };
    stats.msg_backlog()
}

#[test]
fn an_mqtt_shard_counts_the_pending_messages_of_a_former_host_in_both_classes() {
    const MQTT: &str = "persistent://acme/orders/mqtt";
    for class in [StorageClass::Disk, StorageClass::Object] {
        let mut broker = TestBroker::new(with_store(), |_| ());
        set_class(&mut broker, class);
        (1..=3).for_each(|conn| broker.connect(conn));
        broker.produce(1, CommandProducer { topic: MQTT.to_owned(), ..named(1, "p") });
        for (conn, name) in [(2, "mqtt"), (3, "other")] {
            let topic = MQTT.to_owned();
            let subscription = name.to_owned();
            broker.subscribe(conn, CommandSubscribe { topic, subscription, ..CommandSubscribe::default() });
        }
        broker.hold_storage = true;
        broker.publish(1, 0, "x");
        assert_eq!(backlog(&mut broker, 2), 0, "its publisher still waits for it");
        broker.close(1);
        assert_eq!([2, 3].map(|conn| backlog(&mut broker, conn)), [1, 0], "{class:?}");
        broker.release_storage();
        assert_eq!([2, 3].map(|conn| backlog(&mut broker, conn)), [1, 1]);
    }
}
