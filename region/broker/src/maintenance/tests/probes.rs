//! Client probes that detect whether a policy is in effect. Each starts with the clients of `with_clients`.

use super::{SECOND, backlog, exists, publish, topic};
use crate::fixture::clients::{earliest, named};
use crate::fixture::{TOPIC, TestBroker};
use topic::Topic;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{
    CommandPartitionedTopicMetadata, CommandProducer, CommandSubscribe, MessageMetadata, Schema, schema,
};

fn loaded(broker: &TestBroker) -> &Topic {
    &broker.broker.topics.by_slot[&broker.broker.topics.slot_of(&topic()).unwrap()]
}

fn is_refused(broker: &mut TestBroker, conn: u64) -> bool {
    let last = broker.lines(conn).pop().unwrap();
    last.starts_with("error") || last.starts_with("refused")
}

/// Whether, of 40 messages of about 120 bytes, a connection gets about ten in the first second and all in the end.
fn is_slowed(broker: &mut TestBroker, conn: u64) -> bool {
    publish(broker, 40);
    broker.advance(SECOND);
    let first = broker.lines(conn).len();
    broker.advance(5 * SECOND);
    assert_eq!(first + broker.lines(conn).len(), 40);
    (8..=13).contains(&first)
}

pub(super) fn publishing_is_slowed(broker: &mut TestBroker) -> bool {
    is_slowed(broker, 1)
}

pub(super) fn delivery_is_slowed(broker: &mut TestBroker) -> bool {
    is_slowed(broker, 2)
}

pub(super) fn delivery_stops(broker: &mut TestBroker) -> bool {
    publish(broker, 5);
    broker.lines(2).len() == 2
}

pub(super) fn backlog_shrinks(broker: &mut TestBroker) -> bool {
    publish(broker, 10);
    broker.advance(7 * SECOND);
    backlog(broker, "s").unwrap() < 10
}

pub(super) fn acknowledged_messages_stay(broker: &mut TestBroker) -> bool {
    publish(broker, 2);
    broker.ack(2, &[0, 1], None);
    broker.advance(1_800 * SECOND);
    loaded(broker).path.log.chain().entries() == 2
}

pub(super) fn subscription_expires(broker: &mut TestBroker) -> bool {
    broker.close(2);
    broker.advance(61 * SECOND);
    backlog(broker, "s").is_none()
}

pub(super) fn topic_is_deleted(broker: &mut TestBroker) -> bool {
    broker.close(1);
    broker.close(2);
    broker.advance(6 * SECOND);
    !exists(broker)
}

pub(super) fn topic_is_compacted(broker: &mut TestBroker) -> bool {
    publish(broker, 10);
    loaded(broker).path.log.is_compacted()
}

pub(super) fn duplicate_is_dropped(broker: &mut TestBroker) -> bool {
    publish(broker, 1);
    publish(broker, 1);
    broker.lines(2).len() == 1
}

pub(super) fn add_is_cached(broker: &mut TestBroker) -> bool {
    publish(broker, 1);
    publish(broker, 2);
    broker.storage.cached_adds > 0
}

fn delay(broker: &mut TestBroker, ms: u64) {
    let publish_time = broker.now.wall_ms;
    let deliver_at_time = i64::try_from(broker.now.wall_ms + ms).ok();
    broker.send(1, ms, MessageMetadata { publish_time, deliver_at_time, ..MessageMetadata::default() }, b"x");
}

pub(super) fn delay_is_ignored(broker: &mut TestBroker) -> bool {
    delay(broker, 5_000);
    broker.lines(2).len() == 1
}

pub(super) fn long_delay_is_refused(broker: &mut TestBroker) -> bool {
    delay(broker, 5_000);
    assert!(!is_refused(broker, 1));
    delay(broker, 5_001);
    is_refused(broker, 1)
}

pub(super) fn large_message_is_refused(broker: &mut TestBroker) -> bool {
    broker.publish(1, 0, &"x".repeat(20_000));
    is_refused(broker, 1)
}

pub(super) fn producer_is_refused(broker: &mut TestBroker) -> bool {
    broker.produce(3, named(7, "q"));
    is_refused(broker, 3)
}

pub(super) fn new_topic_is_refused(broker: &mut TestBroker) -> bool {
    broker.produce(3, CommandProducer { topic: format!("{TOPIC}-new"), ..CommandProducer::default() });
    is_refused(broker, 3)
}

pub(super) fn new_topic_has_three_partitions(broker: &mut TestBroker) -> bool {
    broker.send_command(
        3,
        CommandPartitionedTopicMetadata { topic: format!("{TOPIC}-new"), request_id: 7, ..Default::default() },
    );
    broker.lines(3) == ["partitions 7 3"]
}

pub(super) fn consumer_is_refused(broker: &mut TestBroker) -> bool {
    broker.subscribe(3, earliest(7, SubType::Shared));
    is_refused(broker, 3)
}

pub(super) fn new_subscription_is_refused(broker: &mut TestBroker) -> bool {
    broker.subscribe(3, CommandSubscribe { subscription: "new".to_owned(), ..earliest(7, SubType::Exclusive) });
    is_refused(broker, 3)
}

/// Other consumers are not rejected, and neither is this one ten seconds later.
pub(super) fn third_subscribe_is_refused(broker: &mut TestBroker) -> bool {
    let turns = [(10, "a", 0), (11, "a", 0), (12, "a", 9), (13, "b", 0), (14, "a", 1)];
    let refused = turns.map(|(conn, name, after_s)| {
        broker.advance(after_s * SECOND);
        broker.connect(conn);
        broker
            .subscribe(conn, CommandSubscribe { consumer_name: Some(name.to_owned()), ..earliest(7, SubType::Shared) });
        is_refused(broker, conn)
    });
    refused == [false, false, true, false, false]
}

pub(super) fn produce_with_schema(broker: &mut TestBroker, producer_id: u64) {
    let field = format!(r#"{{"name":"f{producer_id}","type":"int","default":0}}"#);
    let schema_data = format!(r#"{{"type":"record","name":"R","fields":[{field}]}}"#).into();
    let schema = Some(Schema { schema_data, r#type: schema::Type::Avro as i32, ..Schema::default() });
    broker.produce(3, CommandProducer { producer_id, schema, ..CommandProducer::default() });
}

pub(super) fn second_schema_is_refused(broker: &mut TestBroker) -> bool {
    produce_with_schema(broker, 2);
    produce_with_schema(broker, 3);
    is_refused(broker, 3)
}

pub(super) fn producer_without_schema_is_refused(broker: &mut TestBroker) -> bool {
    produce_with_schema(broker, 2);
    producer_is_refused(broker)
}
