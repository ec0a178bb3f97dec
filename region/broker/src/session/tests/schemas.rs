//! GET_SCHEMA, GET_OR_CREATE_SCHEMA, and the schemas of producers and consumers.

use crate::fixture::{TOPIC, TestBroker, options};
use bytes::Bytes;
use std::time::Duration;
use tenancy::TenantInfo;
use wire::commands::schema_version_bytes;
use wire::pulsar::base_command::Command;
use wire::pulsar::schema::Type;
use wire::pulsar::{CommandGetOrCreateSchema, CommandGetSchema, CommandProducer, CommandSubscribe, Schema};

fn setup() -> TestBroker {
    let mut fixture = TestBroker::new(options(), |_| ());
    fixture.connect(1);
    fixture
}

/// A record with a field of this name.
fn definition(field: &str) -> Bytes {
    format!(r#"{{"type":"record","name":"R","fields":[{{"name":"{field}","type":"int","default":0}}]}}"#).into()
}

fn schema(kind: Type, field: &str) -> Schema {
    let schema_data = if field.is_empty() { Bytes::new() } else { definition(field) };
    Schema { name: "s".to_owned(), schema_data, r#type: kind as i32, ..Schema::default() }
}

fn producer(id: u64, schema: Schema) -> CommandProducer {
    let producer_name = Some(format!("p{id}"));
    CommandProducer { producer_id: id, request_id: id, producer_name, schema: Some(schema), ..Default::default() }
}

fn create(schema: Schema) -> CommandGetOrCreateSchema {
    CommandGetOrCreateSchema { request_id: 9, topic: TOPIC.to_owned(), schema, ..Default::default() }
}

fn get(version: Option<Bytes>) -> CommandGetSchema {
    CommandGetSchema { request_id: 9, topic: TOPIC.to_owned(), schema_version: version }
}

/// Definition and version of what GET_SCHEMA found.
fn found(fixture: &mut TestBroker, version: Option<u64>) -> (Bytes, Bytes) {
    fixture.send_command(1, get(version.map(|version| schema_version_bytes(Some(version)))));
    match &fixture.take_commands(1)[..] {
        [Command::GetSchemaResponse(found)] => {
            (found.schema.clone().unwrap().schema_data, found.schema_version().to_vec().into())
        }
        other => panic!("{other:?}"),
    }
}

#[test]
fn each_definition_that_a_producer_brings_is_a_version_once() {
    let mut fixture = setup();
    fixture.produce(1, producer(1, schema(Type::Json, "one")));
    fixture.produce(1, producer(2, schema(Type::Json, "two")));
    fixture.produce(1, producer(3, schema(Type::Json, "one")));
    fixture.produce(1, producer(4, schema(Type::None, "")));
    assert_eq!(
        fixture.lines(1),
        ["producer 1 p1 schema 0", "producer 2 p2 schema 1", "producer 3 p3 schema 0", "producer 4 p4"]
    );
    assert_eq!(found(&mut fixture, None), (definition("two"), schema_version_bytes(Some(1))));
    assert_eq!(found(&mut fixture, Some(0)), (definition("one"), schema_version_bytes(Some(0))));
}

#[test]
fn the_version_of_bytes_without_structure_is_never_that_of_another_schema() {
    let mut fixture = setup();
    fixture.produce(1, producer(1, schema(Type::None, "")));
    fixture.take_commands(1);
    fixture.send_command(1, create(schema(Type::None, "")));
    let [Command::GetOrCreateSchemaResponse(created)] = &fixture.take_commands(1)[..] else { panic!() };
    let version = created.schema_version.clone();
    fixture.produce(1, producer(2, schema(Type::Json, "one")));
    assert_eq!(fixture.lines(1), ["producer 2 p2 schema 0"]);
    fixture.send_command(1, get(version.clone()));
    let [Command::GetSchemaResponse(found)] = &fixture.take_commands(1)[..] else { panic!() };
    assert_eq!((found.schema.as_ref().unwrap().r#type(), &found.schema_version), (Type::None, &version));
}

#[test]
fn two_producers_that_register_at_once_get_their_own_versions_or_the_same() {
    let mut fixture = setup();
    fixture.hold_meta = true;
    fixture.produce(1, producer(1, schema(Type::Json, "one")));
    fixture.produce(1, producer(2, schema(Type::Json, "two")));
    fixture.produce(1, producer(3, schema(Type::Json, "one")));
    fixture.release_meta();
    let mut lines = fixture.lines(1);
    lines.sort_unstable();
    assert_eq!(lines, ["producer 1 p1 schema 0", "producer 2 p2 schema 1", "producer 3 p3 schema 0"]);
}

#[test]
fn a_schema_that_does_not_fit_is_refused_and_its_producer_does_not_join() {
    let mut fixture = setup();
    fixture.produce(1, producer(1, schema(Type::Json, "one")));
    fixture.take_commands(1);
    fixture.produce(1, producer(2, schema(Type::String, "")));
    assert_eq!(fixture.error_line(1, &[TOPIC, "Json", "new schema type String"]), "error 2 IncompatibleSchema");
    fixture.set_policies(|policies| policies.is_allow_auto_update_schema = Some(false));
    fixture.produce(1, producer(2, schema(Type::Json, "two")));
    assert_eq!(fixture.error_line(1, &[TOPIC, "auto updating is disabled"]), "error 2 IncompatibleSchema");
    fixture.produce(1, producer(2, schema(Type::Json, "one")));
    assert_eq!(fixture.lines(1), ["producer 2 p2 schema 0"], "what is known is welcome");
}

#[test]
fn a_consumer_registers_what_it_reads_by_unless_it_takes_anything() {
    let mut fixture = setup();
    let consumer = |consumer_id, schema| CommandSubscribe {
        consumer_id,
        request_id: consumer_id,
        subscription: format!("s{consumer_id}"),
        schema: Some(schema),
        ..CommandSubscribe::default()
    };
    fixture.subscribe(1, consumer(1, schema(Type::AutoConsume, "")));
    fixture.subscribe(1, consumer(2, schema(Type::Json, "one")));
    fixture.subscribe(1, consumer(3, schema(Type::String, "")));
    assert_eq!(fixture.error_line(1, &[]), "success 1, success 2, error 3 IncompatibleSchema");
    assert_eq!(found(&mut fixture, None).0, definition("one"));
}

#[test]
fn a_schema_can_be_registered_by_itself_for_a_topic_that_exists() {
    let mut fixture = setup();
    fixture.send_command(1, create(schema(Type::Json, "one")));
    assert_eq!(fixture.error_line(1, &["Topic not found", TOPIC]), "registered 9 TopicNotFound");
    fixture.produce(1, CommandProducer::default());
    fixture.take_commands(1);
    for (field, version) in [("one", 0), ("two", 1), ("one", 0)] {
        fixture.send_command(1, create(schema(Type::Json, field)));
        let received = fixture.take_commands(1);
        let [Command::GetOrCreateSchemaResponse(made)] = &received[..] else { panic!("{received:?}") };
        assert_eq!((made.error_code, made.schema_version()), (None, &schema_version_bytes(Some(version))[..]));
    }
    fixture.send_command(1, create(schema(Type::Avro, "one")));
    assert_eq!(fixture.error_line(1, &[TOPIC, "Json"]), "registered 9 IncompatibleSchema");
    fixture.send_command(1, create(schema(Type::Json, &"x".repeat(512 * 1024))));
    assert_eq!(fixture.error_line(1, &["at most 524288 bytes"]), "registered 9 IncompatibleSchema");
    fixture.meta_unavailable = true;
    fixture.send_command(1, create(schema(Type::Json, "three")));
    assert_eq!(fixture.error_line(1, &[TOPIC, "could not be stored"]), "registered 9 ServiceNotReady");
}

#[test]
fn producers_with_large_schemas_join_over_several_steps_unless_they_have_left() {
    let mut fixture = setup();
    let large = |id: u64| producer(id, schema(Type::Json, &"x".repeat(200_000 + id as usize)));
    (1..=4).for_each(|id| fixture.produce(1, large(id)));
    fixture.send_command(1, wire::pulsar::CommandCloseProducer { producer_id: 2, request_id: 7, ..Default::default() });
    assert_eq!(fixture.lines(1), ["success 7"]);
    fixture.advance(Duration::ZERO);
    assert_eq!(fixture.lines(1), ["producer 1 p1 schema 0", "producer 3 p3 schema 1", "producer 4 p4 schema 2"]);
}

#[test]
fn schemas_count_towards_stored_bytes_while_they_are_written_and_after_a_restart() {
    let mut fixture = setup();
    let limit = |fixture: &mut TestBroker, bytes| {
        fixture.set_tenant(&TenantInfo { max_stored_bytes: Some(bytes), ..Default::default() })
    };
    let sized = |id, topic: &str| CommandProducer {
        topic: format!("{TOPIC}{topic}"),
        ..producer(id, schema(Type::Json, &"x".repeat(1_000)))
    };
    limit(&mut fixture, 2_000);
    fixture.hold_meta = true;
    (1..=3).for_each(|id| fixture.produce(1, sized(id, "")));
    fixture.produce(1, sized(4, "-other"));
    let text = ["tenant acme", "maxStoredBytes", "erase schemas"];
    assert_eq!(fixture.error_line(1, &text), "error 4 ProducerBlockedQuotaExceededException", "Registrar I4");
    fixture.release_meta();
    assert_eq!(fixture.lines(1).iter().filter(|line| line.ends_with("schema 0")).count(), 3, "they share one version");

    limit(&mut fixture, 1_000);
    fixture.restart();
    fixture.connect(1);
    fixture.produce(1, sized(5, ""));
    assert_eq!(fixture.error_line(1, &text), "error 5 ProducerBlockedQuotaExceededException");
}

#[test]
fn a_schema_that_is_not_there_is_not_found() {
    let mut fixture = setup();
    fixture.send_command(1, get(None));
    assert_eq!(fixture.error_line(1, &[TOPIC, "no such schema"]), "schema 9 TopicNotFound");
    fixture.produce(1, producer(1, schema(Type::Json, "one")));
    fixture.take_commands(1);
    fixture.send_command(1, get(Some(schema_version_bytes(Some(7)))));
    assert_eq!(fixture.error_line(1, &[TOPIC, "no such schema"]), "schema 9 TopicNotFound");
    fixture.send_command(1, get(Some(Bytes::new())));
    assert_eq!(fixture.error_line(1, &["Empty schema version"]), "schema 9 IncompatibleSchema");
    fixture.send_command(1, CommandGetSchema { topic: "persistent://acme".to_owned(), ..get(None) });
    assert_eq!(fixture.error_line(1, &["persistent://acme"]), "schema 9 InvalidTopicName");
}
