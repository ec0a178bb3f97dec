//! What clients do to find out whether a policy holds. Each begins with the clients of `with_clients`.

use super::{SECOND, backlog, exists, publish, topic};
use crate::bed::clients::{earliest, named};
use crate::bed::{Bed, TOPIC};
use crate::topic::Topic;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{
    CommandPartitionedTopicMetadata, CommandProducer, CommandSubscribe, MessageMetadata, Schema, schema,
};

fn loaded(bed: &Bed) -> &Topic {
    &bed.broker.topics.by_slot[&bed.broker.topics.slot_of(&topic()).unwrap()]
}

fn is_refused(bed: &mut Bed, conn: u64) -> bool {
    let last = bed.said(conn).pop().unwrap();
    last.starts_with("error") || last.starts_with("refused")
}

/// Of 40 messages of some 120 bytes a connection hears of about ten in a second, and of all in the end.
fn is_slowed(bed: &mut Bed, conn: u64) -> bool {
    publish(bed, 40);
    bed.pass(SECOND);
    let first = bed.said(conn).len();
    bed.pass(5 * SECOND);
    assert_eq!(first + bed.said(conn).len(), 40);
    (8..=13).contains(&first)
}

pub(super) fn publishing_is_slowed(bed: &mut Bed) -> bool {
    is_slowed(bed, 1)
}

pub(super) fn delivery_is_slowed(bed: &mut Bed) -> bool {
    is_slowed(bed, 2)
}

pub(super) fn delivery_stops(bed: &mut Bed) -> bool {
    publish(bed, 5);
    bed.said(2).len() == 2
}

pub(super) fn backlog_shrinks(bed: &mut Bed) -> bool {
    publish(bed, 10);
    bed.pass(7 * SECOND);
    backlog(bed, "s").unwrap() < 10
}

pub(super) fn acknowledged_messages_stay(bed: &mut Bed) -> bool {
    publish(bed, 2);
    bed.ack(2, &[0, 1], None);
    bed.pass(1_800 * SECOND);
    loaded(bed).ledger.total_entries() == 2
}

pub(super) fn subscription_expires(bed: &mut Bed) -> bool {
    bed.close(2);
    bed.pass(61 * SECOND);
    backlog(bed, "s").is_none()
}

pub(super) fn topic_is_deleted(bed: &mut Bed) -> bool {
    bed.close(1);
    bed.close(2);
    bed.pass(6 * SECOND);
    !exists(bed)
}

pub(super) fn topic_is_compacted(bed: &mut Bed) -> bool {
    publish(bed, 10);
    loaded(bed).compaction.cursor().is_some()
}

pub(super) fn duplicate_is_dropped(bed: &mut Bed) -> bool {
    publish(bed, 1);
    publish(bed, 1);
    bed.said(2).len() == 1
}

fn delay(bed: &mut Bed, ms: u64) {
    let (publish_time, deliver_at_time) = (bed.now.wall_ms, i64::try_from(bed.now.wall_ms + ms).ok());
    bed.send(1, ms, MessageMetadata { publish_time, deliver_at_time, ..MessageMetadata::default() }, b"x");
}

pub(super) fn delay_is_ignored(bed: &mut Bed) -> bool {
    delay(bed, 5_000);
    bed.said(2).len() == 1
}

pub(super) fn long_delay_is_refused(bed: &mut Bed) -> bool {
    delay(bed, 5_000);
    assert!(!is_refused(bed, 1));
    delay(bed, 5_001);
    is_refused(bed, 1)
}

pub(super) fn large_message_is_refused(bed: &mut Bed) -> bool {
    bed.publish(1, 0, &"x".repeat(20_000));
    is_refused(bed, 1)
}

pub(super) fn producer_is_refused(bed: &mut Bed) -> bool {
    bed.produce(3, named(7, "q"));
    is_refused(bed, 3)
}

pub(super) fn new_topic_is_refused(bed: &mut Bed) -> bool {
    bed.produce(3, CommandProducer { topic: format!("{TOPIC}-new"), ..CommandProducer::default() });
    is_refused(bed, 3)
}

pub(super) fn new_topic_has_three_partitions(bed: &mut Bed) -> bool {
    bed.say(3, CommandPartitionedTopicMetadata { topic: format!("{TOPIC}-new"), request_id: 7, ..Default::default() });
    bed.said(3) == ["partitions 7 3"]
}

pub(super) fn consumer_is_refused(bed: &mut Bed) -> bool {
    bed.subscribe(3, earliest(7, SubType::Shared));
    is_refused(bed, 3)
}

pub(super) fn new_subscription_is_refused(bed: &mut Bed) -> bool {
    bed.subscribe(3, CommandSubscribe { subscription: "new".to_owned(), ..earliest(7, SubType::Exclusive) });
    is_refused(bed, 3)
}

/// Other consumers are not, and neither is this one ten seconds later.
pub(super) fn third_subscribe_is_refused(bed: &mut Bed) -> bool {
    let turns = [(10, "a", 0), (11, "a", 0), (12, "a", 9), (13, "b", 0), (14, "a", 1)];
    let refused = turns.map(|(conn, name, after_s)| {
        bed.pass(after_s * SECOND);
        bed.connect(conn);
        bed.subscribe(conn, CommandSubscribe { consumer_name: Some(name.to_owned()), ..earliest(7, SubType::Shared) });
        is_refused(bed, conn)
    });
    refused == [false, false, true, false, false]
}

pub(super) fn produce_with_schema(bed: &mut Bed, producer_id: u64) {
    let field = format!(r#"{{"name":"f{producer_id}","type":"int","default":0}}"#);
    let schema_data = format!(r#"{{"type":"record","name":"R","fields":[{field}]}}"#).into();
    let schema = Some(Schema { schema_data, r#type: schema::Type::Avro as i32, ..Schema::default() });
    bed.produce(3, CommandProducer { producer_id, schema, ..CommandProducer::default() });
}

pub(super) fn second_schema_is_refused(bed: &mut Bed) -> bool {
    produce_with_schema(bed, 2);
    produce_with_schema(bed, 3);
    is_refused(bed, 3)
}

pub(super) fn producer_without_schema_is_refused(bed: &mut Bed) -> bool {
    produce_with_schema(bed, 2);
    producer_is_refused(bed)
}
