//! Tests of producers, schemas and deletions in two regions, each a whole broker.

use super::replicated::{EAST, Regions, WEST};
use crate::fixture::TOPIC;
use crate::fixture::clients::named;
use api::admin_command::{AdminReply, Force, TopicOp};
use base::{RegionName, TopicName};
use std::time::Duration;
use wire::payload::build_body;
use wire::pulsar::base_command::Command;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{CommandGetSchema, CommandProducer, CommandSend, MessageMetadata, Schema, schema};
use wire::region::RegionFrame;

/// Connects a producer and returns the response, which has its last sequence id.
fn connect_producer(regions: &mut Regions, at: usize, conn: u64, name: &str) -> Vec<String> {
    regions.brokers[at].connect(conn);
    regions.brokers[at].produce(conn, named(7, name));
    regions.brokers[at].lines(conn)
}

/// Sends a message with the given sequence id.
fn send(regions: &mut Regions, at: usize, conn: u64, number: u64, name: &str) {
    let metadata = MessageMetadata { producer_name: name.to_owned(), sequence_id: number, ..Default::default() };
    let command = CommandSend { producer_id: 1, sequence_id: number, ..CommandSend::default() };
    let body = build_body(&metadata, format!("{name}{number}").as_bytes());
    regions.brokers[at].frame(conn, command, Some(body));
    regions.settle();
}

#[test]
fn a_producer_that_moves_region_gets_its_last_sequence_id_and_is_deduplicated() {
    let mut regions = Regions::deduplicating();
    assert_eq!(connect_producer(&mut regions, EAST, 3, "app"), ["producer 7 app"]);
    (0..3).for_each(|number| send(&mut regions, EAST, 3, number, "app"));
    regions.cut();
    send(&mut regions, EAST, 3, 3, "app");
    for restarted in [false, true] {
        if restarted {
            regions.brokers[WEST].restart();
        }
        assert_eq!(connect_producer(&mut regions, WEST, 3, "app"), ["producer 7 app last 2"], "restarted: {restarted}");
        regions.brokers[WEST].close(3);
    }
    connect_producer(&mut regions, WEST, 4, "app");
    (1..5).for_each(|number| send(&mut regions, WEST, 4, number, "app"));
    assert_eq!(regions.consume(WEST, 2, SubType::Shared, false), ["app0", "app1", "app2", "app3", "app4"]);
    regions.connect();
    (0..4).for_each(|_| regions.settle());
    assert_eq!(regions.texts(WEST, 2), ["app3"], "what was stranded comes as well, whatever its number");
    regions.brokers[EAST].close(3);
    assert_eq!(connect_producer(&mut regions, EAST, 4, "app"), ["producer 7 app last 4"], "and when it moves back");
}

#[test]
fn one_producer_name_in_two_regions_loses_nothing_and_raises_an_alarm() {
    let mut regions = Regions::deduplicating();
    connect_producer(&mut regions, EAST, 3, "app");
    connect_producer(&mut regions, WEST, 3, "app");
    for number in 0..3 {
        send(&mut regions, EAST, 3, 100 + number, "app");
        send(&mut regions, WEST, 3, number, "app");
    }
    regions.brokers[WEST].close(3);
    connect_producer(&mut regions, WEST, 4, "app");
    send(&mut regions, WEST, 4, 3, "app");
    assert_eq!(regions.consume(WEST, 2, SubType::Shared, false).len(), 7);
    assert!(regions.brokers[WEST].alarms.iter().any(|text| text.contains("two regions at once")));
}

fn topic_exists(regions: &Regions, at: usize) -> bool {
    regions.brokers[at].broker.core().directory.has_topic(&TopicName::parse(TOPIC).unwrap())
}

#[test]
fn replication_does_not_recreate_a_deleted_topic_until_a_client_uses_it() {
    let mut regions = Regions::new();
    regions.publish(EAST, &["a0", "a1"]);
    regions.publish(WEST, &["b0"]);
    assert!(matches!(regions.brokers[WEST].topic_op(TopicOp::Delete { force: Force::Yes })[..], [AdminReply::Done]));
    (0..4).for_each(|_| regions.settle());
    regions.publish(EAST, &["a2"]);
    assert!(!topic_exists(&regions, WEST));
    for restarted in [false, true] {
        regions.cut();
        if restarted {
            regions.brokers[WEST].restart();
        }
        regions.connect();
        (0..4).for_each(|_| regions.settle());
        assert!(!topic_exists(&regions, WEST), "restarted: {restarted}");
    }
    let stats = regions.brokers[EAST].topic_op(TopicOp::Stats);
    let [AdminReply::Stats(stats)] = &stats[..] else { panic!("{stats:?}") };
    let link = &stats.replication["west"];
    let health = link.watch.as_ref().and_then(|watch| watch.replicator_health.clone()).unwrap();
    assert!(health.healthy && health.message.as_ref().unwrap().contains("deleted in region west"), "{health:?}");
    assert_eq!(link.replication_backlog, 0);
    regions.settle();
    assert!(regions.brokers.iter().all(|broker| broker.sent.is_empty()), "no region retries the link");

    let mut got = regions.consume(WEST, 5, SubType::Shared, false);
    (0..4).for_each(|_| regions.settle());
    got.extend(regions.texts(WEST, 5));
    assert_eq!(got, ["a0", "a1", "a2"], "what is there comes again");
    regions.publish(EAST, &["a3"]);
    assert_eq!(regions.texts(WEST, 5), ["a3"]);
}

#[test]
fn a_declined_link_is_retried_periodically() {
    let mut regions = Regions::new();
    regions.publish(EAST, &["a0"]);
    regions.brokers[WEST].topic_op(TopicOp::Delete { force: Force::Yes });
    (0..4).for_each(|_| regions.settle());
    regions.brokers[EAST].advance(Duration::from_secs(700));
    let asked = |(_, frame): &(RegionName, RegionFrame)| matches!(frame, RegionFrame::Open { .. });
    assert!(regions.brokers[EAST].sent.iter().any(asked));
    (0..4).for_each(|_| regions.settle());
    assert!(!topic_exists(&regions, WEST));
}

/// Connects a producer with a one-field schema and returns the schema version.
fn register(regions: &mut Regions, at: usize, conn: u64, field: &'static str) -> String {
    let definition =
        format!(r#"{{"type":"record","name":"R","fields":[{{"name":"{field}","type":"int","default":0}}]}}"#);
    let schema = Schema {
        name: "t".to_owned(),
        schema_data: definition.into(),
        r#type: schema::Type::Json as i32,
        properties: Vec::new(),
    };
    regions.brokers[at].connect(conn);
    let name = format!("{field}{conn}");
    regions.brokers[at].produce(conn, CommandProducer { schema: Some(schema), ..named(7, &name) });
    let said = regions.brokers[at].lines(conn);
    said[0].strip_prefix(&format!("producer 7 {name} schema ")).unwrap_or_else(|| panic!("{said:?}")).to_owned()
}

/// The field name in a schema version; `None` if there is no response yet.
fn definition(regions: &mut Regions, at: usize, version: u64) -> Option<Result<String, String>> {
    regions.brokers[at].connect(9);
    let schema_version = Some(version.to_be_bytes().to_vec().into());
    regions.brokers[at].send_command(9, CommandGetSchema { request_id: 5, topic: TOPIC.to_owned(), schema_version });
    schema_response(regions, at)
}

fn schema_response(regions: &mut Regions, at: usize) -> Option<Result<String, String>> {
    regions.brokers[at].take_commands(9).into_iter().find_map(|command| match command {
        Command::GetSchemaResponse(found) => Some(match found.schema {
            Some(schema) => {
                let text = String::from_utf8(schema.schema_data.to_vec()).unwrap();
                Ok(text.split('"').nth(13).unwrap().to_owned())
            }
            None => Err(found.error_message.unwrap_or_default()),
        }),
        _ => None,
    })
}

#[test]
fn a_schema_is_known_in_the_other_region_by_the_same_version() {
    let mut regions = Regions::new();
    assert_eq!(register(&mut regions, EAST, 3, "one"), "1");
    // A message with this version may arrive before the schema.
    assert_eq!(definition(&mut regions, WEST, 1), None);
    regions.settle();
    assert_eq!(schema_response(&mut regions, WEST), Some(Ok("one".to_owned())));
    assert_eq!(register(&mut regions, WEST, 3, "one"), "1", "it is the same schema");
    assert_eq!(register(&mut regions, WEST, 4, "two"), "1002");
    regions.settle();
    assert_eq!(definition(&mut regions, EAST, 1002), Some(Ok("two".to_owned())));
    assert_eq!(definition(&mut regions, EAST, 7), None);
    regions.brokers[EAST].advance(Duration::from_secs(6));
    assert!(matches!(schema_response(&mut regions, EAST), Some(Err(text)) if text.contains("no such schema")));
}

#[test]
fn two_schemas_that_are_registered_at_once_are_both_known_in_both_regions() {
    let mut regions = Regions::new();
    regions.cut();
    assert_eq!(
        (register(&mut regions, EAST, 3, "one"), register(&mut regions, WEST, 3, "two")),
        ("1".into(), "2".into())
    );
    regions.connect();
    regions.settle();
    for at in [EAST, WEST] {
        assert_eq!(definition(&mut regions, at, 1), Some(Ok("one".to_owned())));
        assert_eq!(definition(&mut regions, at, 2), Some(Ok("two".to_owned())));
        assert_eq!(register(&mut regions, at, 5, "three"), "1001", "the next one is a new version for both");
        regions.settle();
    }
    assert!(regions.brokers.iter().all(|broker| broker.alarms.is_empty()));
}
