//! Tests of publishes in Kafka's format: offsets in receipts, and idempotent producers.

mod configs;

use super::primary::{change_primary, regions, set_primary};
use super::replicated::{EAST, WEST, region};
use crate::fixture::clients::{earliest, named};
use crate::fixture::{TOPIC, TestBroker, options};
use api::client::ConnInfo;
use api::event::{ClientEvent, ErrorCode};
use api::io::{BrokerInput, ClientInput, ConnId};
use api::publish::{KafkaPublish, PublishKind};
use api::request::{ClientRequest, CreateProducer, PublishRequest, STORED_FORMAT};
use bytes::Bytes;
use entry::kafka::{Builder, ProducerSequence, Record};
use entry::{EntryFormat, tagged};
use std::time::Duration;
use tenancy::PrimaryTransition;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{CommandSend, CommandSubscribe, KeyValue};

const API: u64 = 50;
const OUT_OF_ORDER: Response = Err(ErrorCode::OutOfOrderSequence);

type Response = Result<Option<u64>, ErrorCode>;

/// Two records.
fn batch(sequence: Option<ProducerSequence>, value: &[u8]) -> Bytes {
    let mut batch = Builder::default();
    (0..2).for_each(|offset_delta| batch.push(&Record { offset_delta, value: Some(value), ..Record::default() }));
    batch.finish(sequence)
}

fn numbered(producer_id: u64, epoch: u16, first: u32) -> Bytes {
    batch(Some(ProducerSequence { producer_id, epoch, first, records: 2 }), b"v")
}

fn request(broker: &mut TestBroker, request: ClientRequest) {
    broker.handle(BrokerInput::Client(ClientInput::Request { conn: ConnId(API), request }));
}

fn connect(broker: &mut TestBroker) {
    let info = ConnInfo { peer: "10.0.0.1:1".to_owned(), tls_common_name: None, tls: false, listener: None };
    broker.handle(BrokerInput::Client(ClientInput::ApiClientOpened { conn: ConnId(API), info }));
    request(broker, ClientRequest::Authenticate(Box::default()));
    let create = CreateProducer { topic: TOPIC.to_owned(), ..Default::default() };
    request(broker, ClientRequest::CreateProducer(Box::new(create)));
    assert!(matches!(broker.events.remove(&API).unwrap().pop(), Some(ClientEvent::ProducerReady(_))));
}

fn fixture(deduplication: bool) -> TestBroker {
    let mut broker = TestBroker::new(options(), |policies| policies.deduplication_enabled = Some(deduplication));
    connect(&mut broker);
    broker
}

fn restart(broker: &mut TestBroker) {
    broker.restart();
    connect(broker);
}

/// Publishes the batches, and takes all responses so far.
fn send(broker: &mut TestBroker, batches: impl IntoIterator<Item = Bytes>) -> Vec<Response> {
    for body in batches {
        let publish = PublishRequest { producer_id: 0, body, kind: PublishKind::Kafka(KafkaPublish::default()) };
        request(broker, ClientRequest::Publish(publish));
    }
    let responses = broker.events.remove(&API).unwrap_or_default().into_iter().map(|event| match event {
        ClientEvent::OffsetReceipt { offset, .. } => Ok(offset),
        ClientEvent::SendError { code, .. } => Err(code),
        other => panic!("{other:?}"),
    });
    responses.collect()
}

pub(super) fn publish_idempotent_batch(broker: &mut TestBroker) {
    connect(broker);
    assert_eq!(send(broker, [numbered(7, 0, 0)]), [Ok(Some(0))]);
}

fn publish_as_pulsar_client(broker: &mut TestBroker) {
    broker.connect(1);
    broker.produce(1, named(1, "p"));
    broker.publish(1, 0, "pulsar");
}

#[test]
fn batches_without_a_producer_id_get_offsets_and_are_never_deduplicated() {
    let mut broker = fixture(true);
    publish_as_pulsar_client(&mut broker);
    assert_eq!(send(&mut broker, [batch(None, b"v"), batch(None, b"v")]), [Ok(Some(1)), Ok(Some(3))]);
    restart(&mut broker);
    assert_eq!(send(&mut broker, [batch(None, b"v")]), [Ok(Some(5))]);
}

#[test]
fn duplicates_and_gaps_are_answered_in_order_after_the_original_is_durable() {
    let mut broker = fixture(false);
    broker.hold_storage = true;
    assert_eq!(send(&mut broker, [0, 0, 4, 2, 0].map(|first| numbered(7, 0, first))), []);
    broker.release_storage();
    assert_eq!(send(&mut broker, []), [Ok(Some(0)), Ok(Some(0)), OUT_OF_ORDER, Ok(Some(2)), Ok(Some(0))]);
}

#[test]
fn only_the_last_five_batches_keep_their_offsets() {
    let mut broker = fixture(false);
    send(&mut broker, [0, 2, 4, 6, 8, 10].map(|first| numbered(7, 0, first)));
    let responses = send(&mut broker, [0, 2, 12].map(|first| numbered(7, 0, first)));
    assert_eq!(responses, [Ok(None), Ok(Some(2)), Ok(Some(12))]);
}

#[test]
fn an_unknown_producer_starts_anywhere_and_a_new_epoch_at_0() {
    let batches = [(0, 2), (0, 0), (1, 2), (1, 0), (0, 2)].map(|(epoch, first)| numbered(7, epoch, first));
    let expected = [Ok(Some(0)), OUT_OF_ORDER, OUT_OF_ORDER, Ok(Some(2)), Err(ErrorCode::ProducerFenced)];
    assert_eq!(send(&mut fixture(false), batches), expected);
}

#[test]
fn a_failover_excuses_one_gap_despite_clock_jumps_later_changes_and_restarts() {
    for is_loaded in [true, false] {
        let mut regions = regions();
        set_primary(&mut regions, EAST, EAST);
        publish_idempotent_batch(&mut regions.brokers[EAST]);
        assert_eq!(send(&mut regions.brokers[EAST], [numbered(8, 0, 0)]), [Ok(Some(2))]);
        set_primary(&mut regions, EAST, WEST);
        regions.cut();
        if !is_loaded {
            regions.brokers[EAST].restart();
        }
        regions.brokers[EAST].now.wall_ms -= 60_000;
        change_primary(&mut regions, EAST, PrimaryTransition::Failover { home: region(EAST) });
        change_primary(&mut regions, EAST, PrimaryTransition::Set { home: region(EAST) });

        let east = &mut regions.brokers[EAST];
        let mut restart_and_send = |batches: [Bytes; 2]| {
            east.restart();
            east.connect(1); // The first input starts the wait for another region's confirmation.
            east.advance(context::primary::CONFIRM_TIMEOUT + Duration::from_secs(1));
            connect(east);
            send(east, batches)
        };
        assert_eq!(restart_and_send([numbered(7, 0, 10), numbered(7, 0, 20)]), [Ok(Some(4)), OUT_OF_ORDER]);
        assert_eq!(restart_and_send([numbered(7, 0, 20), numbered(8, 0, 20)]), [OUT_OF_ORDER, Ok(Some(6))]);
    }
}

#[test]
fn a_batch_after_a_rejected_one_is_not_stored() {
    let mut broker = TestBroker::new(options(), |_| ());
    connect(&mut broker);
    let large = batch(Some(ProducerSequence { producer_id: 7, epoch: 0, first: 2, records: 2 }), &vec![7; 3 << 20]);
    let responses = send(&mut broker, [numbered(7, 0, 0), large, numbered(7, 0, 4), numbered(7, 0, 2)]);
    assert_eq!(responses, [Ok(Some(0)), Err(ErrorCode::TooLarge), OUT_OF_ORDER, Ok(Some(2))]);
}

#[test]
fn sequences_survive_a_crash_whatever_the_policy_and_the_age_of_the_checkpoint() {
    for (deduplication, idle_s) in [(false, 0), (false, 40), (true, 0), (true, 40)] {
        let mut broker = fixture(deduplication);
        send(&mut broker, [numbered(7, 0, 0), numbered(7, 0, 2), numbered(8, 3, 0)]);
        publish_as_pulsar_client(&mut broker);
        broker.close(API);
        broker.advance(Duration::from_secs(idle_s));
        connect(&mut broker);
        broker.hold_storage = true;
        send(&mut broker, [numbered(7, 0, 4)]);
        restart(&mut broker);
        let responses = send(&mut broker, [numbered(7, 0, 2), numbered(8, 3, 0), numbered(7, 0, 4)]);
        assert_eq!(responses, [Ok(Some(2)), Ok(Some(4)), Ok(Some(7))], "{deduplication} {idle_s}");
        broker.set_policies(|policies| policies.deduplication_enabled = Some(!deduplication));
        restart(&mut broker);
        assert_eq!(send(&mut broker, [numbered(7, 0, 4), numbered(8, 3, 2)]), [Ok(Some(7)), Ok(Some(9))]);
    }
}

#[test]
fn sequences_survive_a_crash_before_the_first_checkpoint() {
    let mut broker = fixture(false);
    send(&mut broker, [batch(None, b"opens the ledger")]);
    // The checkpoint needs a ledger of its own, which cannot be created now.
    broker.hold_meta = true;
    assert_eq!(send(&mut broker, [numbered(7, 0, 0), numbered(8, 0, 0)]), [Ok(Some(2)), Ok(Some(4))]);
    assert!(!broker.held_meta.is_empty());
    restart(&mut broker);
    assert_eq!(send(&mut broker, [numbered(7, 0, 0), numbered(8, 0, 2)]), [Ok(Some(2)), Ok(Some(6))]);
}

#[test]
fn sequences_survive_a_crash_before_the_first_checkpoint_if_other_messages_follow() {
    let mut broker = fixture(false);
    send(&mut broker, [batch(None, b"opens the ledger")]);
    broker.hold_meta = true;
    assert_eq!(send(&mut broker, [numbered(7, 0, 0)]), [Ok(Some(2))]);
    publish_as_pulsar_client(&mut broker);
    send(&mut broker, [batch(None, b"v")]);
    restart(&mut broker);
    assert_eq!(send(&mut broker, [numbered(7, 0, 0)]), [Ok(Some(2))]);
}

#[test]
fn other_messages_wait_until_the_first_checkpoint_is_durable() {
    let mut broker = fixture(false);
    send(&mut broker, [batch(None, b"opens the ledger")]);
    broker.hold_meta = true;
    broker.hold_storage = true;
    assert_eq!(send(&mut broker, [numbered(7, 0, 0), batch(None, b"v")]), []);
    broker.release_storage();
    broker.advance(Duration::from_millis(100));
    assert_eq!(send(&mut broker, []), [Ok(Some(2))]);
    broker.release_meta();
    broker.advance(Duration::from_millis(100));
    assert_eq!(send(&mut broker, []), [Ok(Some(4))]);
}

#[test]
fn conversion_for_a_pulsar_consumer_yields_after_a_large_batch() {
    for kind in [SubType::Exclusive, SubType::Shared, SubType::KeyShared] {
        let mut broker = fixture(false);
        broker.connect(2);
        broker.subscribe(2, earliest(1, kind));
        send(&mut broker, vec![batch(None, &vec![7; 80 << 10]); 3]);
        let before = broker.broker.out.work.total();
        broker.flow(2, 100);
        assert_eq!(broker.delivered.len(), 1, "{kind:?}");
        assert!(broker.broker.out.work.total() - before > u64::from(subscription::CALL_ENTRIES_MAX) + 300, "{kind:?}");
        broker.advance(Duration::ZERO);
        assert_eq!(broker.delivered.len(), 3, "{kind:?}");
    }
}

#[test]
fn a_restore_is_not_checked_and_a_backup_reads_what_it_wrote() {
    let mut broker = fixture(true);
    let metadata = vec![KeyValue { key: STORED_FORMAT.to_owned(), value: "true".to_owned() }];
    broker.connect(2);
    broker.subscribe(2, CommandSubscribe { metadata, ..earliest(1, SubType::Shared) });
    broker.connect(1);
    broker.produce(1, named(1, "meridian-restore"));
    broker.take_commands(1);
    let bodies = [40, 40, 10].map(|first| tagged::tag(EntryFormat::Kafka, 2, &numbered(7, 0, first)));
    for body in &bodies {
        broker.frame(1, CommandSend { producer_id: 1, ..CommandSend::default() }, Some(body.clone()));
    }
    let receipts = broker.take_commands(1);
    assert!(
        receipts.len() == 3 && receipts.iter().all(|one| format!("{one:?}").starts_with("SendReceipt")),
        "{receipts:?}"
    );
    broker.flow(2, 10);
    assert_eq!(broker.delivered, bodies);
}
