//! Tests of access by offset, and of the default policies of topics that Kafka clients create.

use super::txn_fixture::{self, Txn};
use crate::fixture::authn::{claims, token_of};
use crate::fixture::clients::named;
use crate::fixture::{TOPIC, TestBroker, options};
use api::admin_command::{AdminReply, StartAt, TopicOp};
use api::client::{ConnInfo, Durability, SubType};
use api::event::{ClientEvent, ErrorCode};
use api::group_admin::{KafkaOp, KafkaReply};
use api::io::{BrokerInput, ClientInput, ConnId};
use api::log_command::LogOp;
use api::offsets::{
    BY_OFFSET, KAFKA_TOPIC, OffsetQuery, Offsets, OffsetsRequest, READ_UNCOMMITTED, StoredDelivery, TimedOffset,
};
use api::request::{AckRequest, AckedId, AckedIds, ClientRequest, Credentials, SubscribeRequest};
use base::{Position, TopicName};
use std::collections::BTreeMap;
use std::time::Duration;
use tenancy::{InactiveTopics, PartitionedRecord, Policies, Retention, keys};
use wire::payload::BatchBuilder;
use wire::pulsar::{MessageMetadata, SingleMessageMetadata};
use wire::stored::StoredHead;

pub(super) const API: u64 = 50;
const SECOND: Duration = Duration::from_secs(1);
const DAY: Duration = Duration::from_secs(86_400);

pub(super) fn request(broker: &mut TestBroker, request: ClientRequest) -> Vec<ClientEvent> {
    broker.handle(BrokerInput::Client(ClientInput::Request { conn: ConnId(API), request }));
    broker.events.remove(&API).unwrap_or_default()
}

pub(super) fn open_as(broker: &mut TestBroker, credentials: Credentials) {
    broker.close(API);
    broker.events.remove(&API);
    let info = ConnInfo { peer: "10.0.0.1:1".to_owned(), tls_common_name: None, tls: false, listener: None };
    broker.handle(BrokerInput::Client(ClientInput::ApiClientOpened { conn: ConnId(API), info }));
    assert_eq!(request(broker, ClientRequest::Authenticate(Box::new(credentials))), [ClientEvent::Connected]);
}

pub(super) fn offsets_request(topic: &str, query: OffsetQuery, create: bool) -> ClientRequest {
    ClientRequest::Offsets(Box::new(OffsetsRequest { request_id: 3, topic: topic.to_owned(), query, create }))
}

pub(super) fn outcome(events: &[ClientEvent]) -> Result<Offsets, ErrorCode> {
    let [ClientEvent::Offsets(response)] = events else { panic!("{events:?}") };
    response.outcome.clone().map_err(|(code, _)| code)
}

pub(super) fn ask(
    broker: &mut TestBroker,
    topic: &str,
    query: OffsetQuery,
    create: bool,
) -> Result<Offsets, ErrorCode> {
    outcome(&request(broker, offsets_request(topic, query, create)))
}

pub(super) fn find(broker: &mut TestBroker, query: OffsetQuery) -> Offsets {
    ask(broker, TOPIC, query, false).unwrap()
}

pub(super) fn bounds(broker: &mut TestBroker) -> (u64, u64) {
    let bounds = find(broker, OffsetQuery::Bounds).bounds;
    (bounds.start, bounds.end)
}

/// Connects the API client, which creates the topic, and a producer.
fn connect(broker: &mut TestBroker) {
    open_as(broker, Credentials::default());
    ask(broker, TOPIC, OffsetQuery::Bounds, true).unwrap();
    broker.connect(1);
    broker.produce(1, named(1, "p"));
}

fn fixture(set: impl FnOnce(&mut Policies)) -> TestBroker {
    let mut broker = TestBroker::new(options(), set);
    connect(&mut broker);
    broker
}

fn restart(broker: &mut TestBroker) {
    broker.restart();
    connect(broker);
}

/// Publishes a batch with one message for each character of `keys`.
fn put(broker: &mut TestBroker, keys: &str) {
    let mut batch = BatchBuilder::default();
    for key in keys.chars() {
        batch.push(SingleMessageMetadata { partition_key: Some(key.to_string()), ..Default::default() }, b"v");
    }
    let num_messages_in_batch = Some(batch.messages().cast_signed());
    let publish_time = broker.now.wall_ms;
    broker.send(1, 0, MessageMetadata { num_messages_in_batch, publish_time, ..Default::default() }, &batch.finish());
}

fn subscribe(broker: &mut TestBroker, after: Position) {
    subscribe_with(broker, after, &[BY_OFFSET], Durability::NonDurable);
}

fn subscribe_with(broker: &mut TestBroker, after: Position, keys: &[&str], durability: Durability) {
    request(broker, ClientRequest::CloseConsumer { request_id: 4, consumer_id: 9 });
    let subscribe = SubscribeRequest {
        request_id: 5,
        consumer_id: 9,
        topic: TOPIC.to_owned(),
        subscription: "fetch".to_owned(),
        sub_type: SubType::Exclusive,
        durability,
        consumer_name: String::new(),
        priority_level: 0,
        key_shared: None,
        epoch: None,
        metadata: keys.iter().map(|key| ((*key).to_owned(), String::new())).collect(),
        start: StartAt::After(after),
        properties: BTreeMap::new(),
        replicated: false,
        schema: None,
        read_compacted: true,
        create_topic: false,
    };
    assert_eq!(
        request(broker, ClientRequest::Subscribe(Box::new(subscribe))),
        [ClientEvent::Success { request_id: 5 }]
    );
}

fn flow(broker: &mut TestBroker, messages: u32) -> Vec<StoredDelivery> {
    let stored = |event| match event {
        ClientEvent::Stored(stored) => *stored,
        other => panic!("{other:?}"),
    };
    request(broker, ClientRequest::Flow { consumer_id: 9, messages }).into_iter().map(stored).collect()
}

fn first_offsets(entries: &[StoredDelivery]) -> Vec<u64> {
    entries.iter().map(|entry| StoredHead::decode(&entry.data.head).unwrap().first_index()).collect()
}

fn read_from(broker: &mut TestBroker, offset: u64) -> Vec<StoredDelivery> {
    let after = find(broker, OffsetQuery::Offset(offset)).start_after.unwrap();
    subscribe(broker, after);
    flow(broker, 1_000)
}

#[test]
fn the_bounds_follow_publishes_truncation_and_restarts() {
    let mut broker = fixture(|_| ());
    assert_eq!(bounds(&mut broker), (0, 0));
    put(&mut broker, "abc");
    broker.hold_storage = true;
    put(&mut broker, "de");
    assert_eq!(bounds(&mut broker), (0, 3), "only durable messages count");
    broker.release_storage();
    restart(&mut broker);
    assert_eq!(bounds(&mut broker), (0, 5));
    broker.topic_op(TopicOp::Log(LogOp::Truncate));
    broker.advance(20 * SECOND);
    assert_eq!(bounds(&mut broker), (5, 5));
    restart(&mut broker);
    let end = find(&mut broker, OffsetQuery::Offset(5)).start_after.unwrap();
    put(&mut broker, "f");
    assert_eq!(bounds(&mut broker), (5, 6));
    subscribe(&mut broker, end);
    assert_eq!(first_offsets(&flow(&mut broker, 10)), [5]);
    for outside in [4, 7, u64::MAX] {
        assert_eq!(find(&mut broker, OffsetQuery::Offset(outside)).start_after, None);
    }
}

#[test]
fn every_offset_and_time_leads_to_its_entry() {
    let mut broker = fixture(|_| ());
    let mut entries = Vec::new();
    for keys in ["abc", "d", "efghi", "jk", "l", "mnop"] {
        entries.push(TimedOffset { offset: bounds(&mut broker).1, time_ms: broker.now.wall_ms });
        put(&mut broker, keys);
        broker.advance(SECOND);
        if keys.len() > 3 {
            restart(&mut broker);
        }
    }
    let firsts: Vec<u64> = entries.iter().map(|entry| entry.offset).collect();
    for offset in 0..16 {
        let holder = firsts.partition_point(|first| *first <= offset) - 1;
        assert_eq!(first_offsets(&read_from(&mut broker, offset)), firsts[holder..], "offset {offset}");
    }
    assert_eq!(read_from(&mut broker, 16), []);
    restart(&mut broker);
    for entry in entries {
        assert_eq!(find(&mut broker, OffsetQuery::Time(entry.time_ms - 1)).found, Some(entry));
    }
    assert_eq!(find(&mut broker, OffsetQuery::Time(u64::MAX)).found, None);
}

#[test]
fn one_permit_delivers_a_whole_batch_and_the_rest_is_owed() {
    let mut broker = fixture(|_| ());
    put(&mut broker, "abc");
    put(&mut broker, "d");
    subscribe(&mut broker, Position::EARLIEST);
    let [batch] = &flow(&mut broker, 1)[..] else { panic!("one entry") };
    assert_eq!((batch.permits, batch.live.len()), (3, 0));
    let acked = AckedIds::Cumulative(AckedId { position: batch.position, ack_set: Vec::new() });
    request(&mut broker, ClientRequest::Ack(AckRequest { consumer_id: 9, request_id: None, acked, txn: None }));
    assert_eq!(flow(&mut broker, 2), []);
    assert_eq!(first_offsets(&flow(&mut broker, 1)), [3]);
}

#[test]
fn a_compacted_topic_keeps_its_offsets() {
    let mut broker = fixture(|policies| policies.retention = Some(Retention::new(0, 0)));
    put(&mut broker, "a");
    let time_ms = broker.now.wall_ms;
    put(&mut broker, "abc");
    put(&mut broker, "b");
    broker.topic_op(TopicOp::Compact);
    broker.advance(SECOND);
    restart(&mut broker);
    broker.advance(120 * SECOND);
    put(&mut broker, "d");
    assert_eq!(bounds(&mut broker), (0, 6));
    assert_eq!(find(&mut broker, OffsetQuery::Time(0)).found, Some(TimedOffset { offset: 1, time_ms }));
    let entries = read_from(&mut broker, 0);
    assert_eq!((first_offsets(&entries), &entries[0].live[..]), (vec![1, 4, 5], &[0b101][..]));
    assert!(first_offsets(&read_from(&mut broker, 4)).ends_with(&[4, 5]));
    assert_eq!(first_offsets(&read_from(&mut broker, 5)), [5]);
}

#[test]
fn the_end_stays_before_an_open_transaction() {
    let mut broker = txn_fixture::fixture(|policies| policies.retention = Some(Retention::new(-1, -1)));
    let txn = Txn::begin(&mut broker);
    broker.publish(1, 0, "a");
    txn.publish(&mut broker, 1, 1, "x");
    broker.publish(1, 2, "b");
    txn_fixture::restart(&mut broker);
    open_as(&mut broker, Credentials::default());
    assert_eq!([bounds(&mut broker), bounds(&mut broker)], [(0, 1); 2]);
    let end = find(&mut broker, OffsetQuery::Offset(1)).start_after.unwrap();
    txn.commit(&mut broker);
    assert_eq!(bounds(&mut broker), (0, 3));
    subscribe(&mut broker, end);
    assert_eq!(first_offsets(&flow(&mut broker, 10)), [1, 2]);
}

#[test]
fn the_lag_and_the_reset_of_a_group_see_beyond_an_open_transaction() {
    let mut broker = txn_fixture::fixture(|policies| policies.retention = Some(Retention::new(-1, -1)));
    Txn::begin(&mut broker).publish(&mut broker, 1, 0, "x");
    broker.advance(SECOND);
    put(&mut broker, "a");
    for (time_ms, expected) in [(None, None), (Some(broker.now.wall_ms), Some(1))] {
        let replies = broker.topic_op(TopicOp::Kafka(Box::new(KafkaOp::Offsets { time_ms })));
        let [AdminReply::Kafka(KafkaReply::Offsets { start, end, at_time, .. })] = replies[..] else {
            panic!("{replies:?}")
        };
        assert_eq!((start, end, at_time), (0, 2, expected));
    }
}

fn last_message(broker: &mut TestBroker) -> Position {
    let events = request(broker, ClientRequest::GetLastMessageId { request_id: 6, consumer_id: 9 });
    let [ClientEvent::LastMessage { last, .. }] = &events[..] else { panic!("{events:?}") };
    last.position
}

#[test]
fn only_a_non_durable_consumer_that_asks_for_it_reads_beyond_an_open_transaction() {
    for is_cached in [true, false] {
        let mut broker = txn_fixture::fixture(|policies| policies.retention = Some(Retention::new(-1, -1)));
        let [open, aborted] = [(); 2].map(|()| Txn::begin(&mut broker));
        broker.publish(1, 0, "a");
        open.publish(&mut broker, 1, 1, "x");
        aborted.publish(&mut broker, 1, 2, "y");
        broker.publish(1, 3, "b");
        aborted.publish(&mut broker, 1, 4, "z");
        aborted.abort(&mut broker);
        if !is_cached {
            txn_fixture::restart(&mut broker);
        }
        open_as(&mut broker, Credentials::default());
        let uncommitted = [BY_OFFSET, READ_UNCOMMITTED];
        let cases: [(u64, &[&str], Durability, &[u64]); _] = [
            (0, &uncommitted, Durability::NonDurable, &[0, 1, 3]),
            (3, &uncommitted, Durability::NonDurable, &[3]),
            (0, &[BY_OFFSET], Durability::NonDurable, &[0]),
            (0, &uncommitted, Durability::Durable, &[0]),
        ];
        for (offset, keys, durability, expected) in cases {
            let after = find(&mut broker, OffsetQuery::Offset(offset)).start_after.unwrap();
            subscribe_with(&mut broker, after, keys, durability);
            let entries = flow(&mut broker, 10);
            assert_eq!(first_offsets(&entries), expected, "{keys:?} {durability:?} from {offset}");
            assert_eq!(last_message(&mut broker), entries.last().unwrap().position);
        }
    }
}

#[test]
fn a_search_by_time_passes_an_open_transaction_only_if_it_is_durable() {
    let mut broker = txn_fixture::fixture(|policies| policies.retention = Some(Retention::new(-1, -1)));
    Txn::begin(&mut broker).publish(&mut broker, 1, 0, "x");
    broker.advance(SECOND);
    put(&mut broker, "a");
    let later = TimedOffset { offset: 1, time_ms: broker.now.wall_ms };
    open_as(&mut broker, Credentials::default());
    assert_eq!(find(&mut broker, OffsetQuery::Time(later.time_ms)).found, None);
    for time_ms in [Some(later.time_ms), None] {
        assert_eq!(find(&mut broker, OffsetQuery::DurableTime(time_ms)).found, Some(later));
    }
}

#[test]
fn waiting_searches_are_bounded_and_each_gets_one_response_despite_an_unload() {
    let mut broker = fixture(|_| ());
    // Opening caches the last ledger and the entries whose usage is not stored yet, so the searches need others.
    for _ in 0..3 {
        (0..3).for_each(|_| put(&mut broker, "a"));
        broker.advance(600 * SECOND);
        restart(&mut broker);
    }
    broker.hold_storage = true;
    for query in [OffsetQuery::Offset(1), OffsetQuery::Time(0)].repeat(128) {
        assert_eq!(request(&mut broker, offsets_request(TOPIC, query, false)), []);
    }
    assert_eq!(ask(&mut broker, TOPIC, OffsetQuery::Offset(1), false), Err(ErrorCode::TooMany));
    assert_eq!(bounds(&mut broker), (0, 9));
    broker.topic_op(TopicOp::Unload);
    broker.release_storage();
    broker.advance(SECOND);
    let events = broker.events.remove(&API).unwrap();
    assert_eq!(events.len(), 256);
    assert!(events.chunks(1).all(|event| matches!(outcome(event), Ok(_) | Err(ErrorCode::NotReady))));
}

#[test]
fn the_bounds_need_any_permission_and_a_search_needs_consume() {
    let mut broker = TestBroker::with_auth();
    let mut grants = auth::Grants::default();
    grants.grant_namespace("writer", [auth::Action::Produce].into());
    grants.grant_namespace("reader", [auth::Action::Consume].into());
    broker.set_grants(grants);
    let denied = Some(ErrorCode::Unauthorized);
    for (role, expected) in [("other", [denied; 3]), ("writer", [None, denied, denied]), ("reader", [None; 3])] {
        let data = token_of(&claims(role));
        open_as(&mut broker, Credentials { method: "token".to_owned(), data, ..Credentials::default() });
        let queries = [OffsetQuery::Bounds, OffsetQuery::Offset(0), OffsetQuery::Time(0)];
        assert_eq!(queries.map(|query| ask(&mut broker, TOPIC, query, true).err()), expected, "{role}");
        assert_eq!(ask(&mut broker, TOPIC, OffsetQuery::DeleteBefore(None), false).err(), denied, "{role}");
    }
    let missing = format!("{TOPIC}2");
    assert_eq!(ask(&mut broker, &missing, OffsetQuery::Bounds, false), Err(ErrorCode::TopicNotFound));
    assert_eq!(ask(&mut broker, &format!("non-{TOPIC}"), OffsetQuery::Bounds, true), Err(ErrorCode::NotAllowed));
}

#[test]
fn a_kafka_topic_retains_seven_days_and_is_not_deleted_for_inactivity() {
    let mut broker = fixture(|policies| {
        policies.inactive_topics = Some(InactiveTopics { delete_while_inactive: true, ..Default::default() });
    });
    put(&mut broker, "ab");
    for (days, expected) in [(6, (0, 2)), (2, (2, 2))] {
        broker.restart();
        broker.advance(days * DAY);
        open_as(&mut broker, Credentials::default());
        assert_eq!(bounds(&mut broker), expected);
    }
}

#[test]
fn partitions_inherit_the_default_retention_and_a_policy_overrides_it() {
    let mut broker = TestBroker::new(options(), |_| ());
    let name = TopicName::parse(TOPIC).unwrap();
    let retention = |broker: &TestBroker| {
        broker.broker.core.directory.effective(&name.with_partition(1)).unwrap().storage.retention
    };
    let properties = BTreeMap::from([(KAFKA_TOPIC.to_owned(), "true".to_owned())]);
    broker.put(keys::partitioned_key(&name), &PartitionedRecord { partitions: 2, properties, ..Default::default() });
    assert_eq!(retention(&broker), Retention::new(10_080, -1));
    let own = Retention::new(5, 1);
    broker.set_policies(|policies| policies.retention = Some(own));
    assert_eq!(retention(&broker), own);
}

#[test]
fn deleted_records_stay_hidden_after_a_restart_and_their_ledgers_are_trimmed() {
    let mut broker = fixture(|_| ());
    for keys in ["ab", "cd", "efg"] {
        put(&mut broker, keys);
        restart(&mut broker);
    }
    assert_eq!(find(&mut broker, OffsetQuery::DeleteBefore(Some(8))).start_after, None);
    for before in [5, 1] {
        assert_eq!(find(&mut broker, OffsetQuery::DeleteBefore(Some(before))).bounds.start, 5);
    }
    restart(&mut broker);
    assert_eq!((bounds(&mut broker), find(&mut broker, OffsetQuery::Offset(4)).start_after), ((5, 7), None));
    assert_eq!(find(&mut broker, OffsetQuery::Time(0)).found.unwrap().offset, 5);
    broker.advance(120 * SECOND);
    restart(&mut broker);
    subscribe(&mut broker, Position::EARLIEST);
    assert_eq!(first_offsets(&flow(&mut broker, 10)), [4]);

    broker.hold_storage = true;
    assert_eq!(request(&mut broker, offsets_request(TOPIC, OffsetQuery::DeleteBefore(None), false)), []);
    broker.release_storage();
    assert_eq!(outcome(&broker.events.remove(&API).unwrap()).unwrap().bounds.start, 7);
}

#[test]
fn a_delivery_tells_a_running_consumer_where_the_log_starts() {
    let by_retention = |broker: &mut TestBroker| {
        broker.set_policies(|policies| policies.retention = Some(Retention::new(1, -1)));
        broker.advance(1_200 * SECOND);
    };
    let by_request = |broker: &mut TestBroker| drop(find(broker, OffsetQuery::DeleteBefore(None)));
    for remove in [by_retention, by_request] {
        let mut broker = fixture(|_| ());
        put(&mut broker, "a");
        put(&mut broker, "bc");
        restart(&mut broker);
        subscribe(&mut broker, Position::EARLIEST);
        assert_eq!(flow(&mut broker, 1)[0].log_start, 0);
        remove(&mut broker);
        broker.connect(2);
        broker.produce(2, named(1, "q"));
        broker.publish(2, 0, "d");
        assert_eq!(flow(&mut broker, 10)[0].log_start, 3);
    }
}
