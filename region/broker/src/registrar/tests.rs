//! Tests of the registrar alone, with hand-written metadata responses.

use super::*;
use crate::fixture::options;
use api::io::BrokerEffect;
use auth::Authenticator;
use base::Mono;
use meta_api::Versioned;
use tenancy::{Authorization, BrokerDefaults};
use wire::pulsar::schema::Type;

const NOW: Now = Now { mono: Mono(1), wall_ms: 1_700_000_000_000 };

struct Fixture {
    registrar: Registrar,
    core: BrokerContext,
}

impl Fixture {
    fn new() -> Self {
        let core = BrokerContext::new(options(), BrokerDefaults::standalone(), Authenticator::Off, Authorization::Off);
        Self { registrar: Registrar::new(), core }
    }
}

/// A record whose only field has this name and a default.
fn json(name: &str) -> Schema {
    let field = format!(r#"{{"name":"{name}","type":"int","default":0}}"#);
    let schema_data = format!(r#"{{"type":"record","name":"R","fields":[{field}]}}"#).into();
    Schema { r#type: Type::Json as i32, schema_data, ..Schema::default() }
}

fn topic() -> TopicName {
    TopicName::parse("persistent://acme/orders/t").unwrap()
}

fn submission(topic: TopicName, schema: Schema) -> SchemaSubmission {
    SchemaSubmission { topic, schema, permission: Ok(()), then: SchemaWait::Respond { conn: ConnId(1), request_id: 1 } }
}

fn submit(fixture: &mut Fixture, schema: Schema) -> Result<RequestId, Result<SchemaVerdict, BrokerError>> {
    let mut out = Outbox::new();
    match fixture.registrar.register(NOW, submission(topic(), schema), &fixture.core, &mut out) {
        Some(registered) => Err(registered.outcome),
        None => Ok(sent_request(&mut out)),
    }
}

fn sent_request(out: &mut Outbox) -> RequestId {
    let effects = out.take_effects();
    let [BrokerEffect::Meta { id, .. }] = &effects[..] else { panic!("{effects:?}") };
    *id
}

/// The conflict response when this schema won the version.
fn taken_by(schema: &Schema) -> MetaResponse {
    let value = schema::encode(schema, 0);
    MetaResponse::Conflict { index: 1, actual: Some(Versioned { value, version: 9 }) }
}

#[test]
fn i1_a_schema_waits_for_the_metadata_once_and_is_known_from_then_on() {
    let mut fixture = Fixture::new();
    let id = submit(&mut fixture, json("a")).unwrap();
    let committed = || MetaResponse::Committed { revision: 9 };
    let registered =
        fixture.registrar.handle_meta(NOW, id, committed(), &mut fixture.core, &mut Outbox::new()).unwrap();
    assert_eq!(registered.outcome, Ok(SchemaVerdict::Registered(0)));
    assert!(fixture.registrar.handle_meta(NOW, id, committed(), &mut fixture.core, &mut Outbox::new()).is_none(), "I1");
    assert_eq!(submit(&mut fixture, json("a")), Err(Ok(SchemaVerdict::Registered(0))));
}

#[test]
fn i2_the_loser_of_a_race_takes_the_winners_version_or_the_next() {
    let mut fixture = Fixture::new();
    let id = submit(&mut fixture, json("a")).unwrap();
    let registered =
        fixture.registrar.handle_meta(NOW, id, taken_by(&json("a")), &mut fixture.core, &mut Outbox::new()).unwrap();
    assert_eq!(registered.outcome, Ok(SchemaVerdict::Registered(0)), "I2");

    let mut fixture = Fixture::new();
    let id = submit(&mut fixture, json("a")).unwrap();
    let mut out = Outbox::new();
    assert!(fixture.registrar.handle_meta(NOW, id, taken_by(&json("b")), &mut fixture.core, &mut out).is_none());
    let again = sent_request(&mut out);
    let committed = MetaResponse::Committed { revision: 10 };
    let registered =
        fixture.registrar.handle_meta(NOW, again, committed, &mut fixture.core, &mut Outbox::new()).unwrap();
    assert_eq!(registered.outcome, Ok(SchemaVerdict::Registered(1)), "I2");
}

#[test]
fn a_registration_fails_when_the_metadata_is_unavailable() {
    let mut fixture = Fixture::new();
    let id = submit(&mut fixture, json("a")).unwrap();
    let unavailable = MetaResponse::Unavailable { reason: "no majority".to_owned() };
    let registered =
        fixture.registrar.handle_meta(NOW, id, unavailable, &mut fixture.core, &mut Outbox::new()).unwrap();
    let (code, text) = registered.outcome.unwrap_err();
    assert!(code == ErrorCode::NotReady && text.contains("persistent://acme/orders/t") && text.contains("no majority"));
}

#[test]
fn an_invalid_or_incompatible_schema_is_rejected_with_the_reason() {
    let mut fixture = Fixture::new();
    let id = submit(&mut fixture, json("a")).unwrap();
    fixture
        .registrar
        .handle_meta(NOW, id, MetaResponse::Committed { revision: 9 }, &mut fixture.core, &mut Outbox::new())
        .unwrap();
    let refused = |fixture: &mut Fixture, text: &str| {
        let schema = Schema { schema_data: text.as_bytes().to_vec().into(), ..json("a") };
        submit(fixture, schema).unwrap_err().unwrap()
    };
    assert!(
        matches!(refused(&mut fixture, "no JSON"), SchemaVerdict::Invalid(text) if text.contains("it is not JSON"))
    );
    let other = r#"{"type":"record","name":"R","fields":[{"name":"b","type":"int"}]}"#;
    let SchemaVerdict::Incompatible(text) = refused(&mut fixture, other) else { panic!() };
    assert!(text.contains("b: it is missing") && text.contains("strategy is FULL"), "{text}");
}

fn put(fixture: &mut Fixture, version: u64, schema: &Schema) {
    fixture.core.schemas.apply(&keys::schema_version_key(&topic(), version), Some(&schema::encode(schema, 0)));
}

fn commit(fixture: &mut Fixture, id: RequestId, out: &mut Outbox) -> Registered {
    fixture.registrar.handle_meta(NOW, id, MetaResponse::Committed { revision: 9 }, &mut fixture.core, out).unwrap()
}

#[test]
fn a_schema_that_java_cannot_parse_is_registered_with_one_warning() {
    let mut fixture = Fixture::new();
    let mut out = Outbox::new();
    let id = submit(&mut fixture, json("b-c")).unwrap();
    let registered = commit(&mut fixture, id, &mut out);
    assert_eq!(registered.outcome, Ok(SchemaVerdict::Registered(0)));
    let effects = out.take_effects();
    let [BrokerEffect::Alarm { text }] = &effects[..] else { panic!("{effects:?}") };
    assert!(text.contains("acme/orders/t") && text.contains("field 'b-c'"), "{text}");
    assert_eq!(registered.warning.as_ref(), Some(text));

    let again = fixture.registrar.register(NOW, submission(topic(), json("b-c")), &fixture.core, &mut out).unwrap();
    assert_eq!(again.outcome, Ok(SchemaVerdict::Registered(0)));
    let id = submit(&mut fixture, json("b")).unwrap();
    assert_eq!(commit(&mut fixture, id, &mut out).warning, None);
    assert!(out.take_effects().is_empty());
}

#[test]
fn a_name_or_properties_beyond_the_size_of_a_metadata_record_are_refused_for_good() {
    let long = "x".repeat(VALUE_BYTES_MAX);
    let properties = vec![wire::pulsar::KeyValue { key: "k".to_owned(), value: long.clone() }];
    for schema in [Schema { name: long, ..json("a") }, Schema { properties, ..json("a") }] {
        let (code, text) = submit(&mut Fixture::new(), schema).unwrap_err().unwrap_err();
        assert!(code == ErrorCode::IncompatibleSchema && text.contains("shorten the name or the properties"), "{text}");
    }
    assert!(submit(&mut Fixture::new(), Schema { name: "x".repeat(VALUE_BYTES_MAX - 200), ..json("a") }).is_ok());
}

#[test]
fn a_consumer_with_a_stored_version_is_not_refused_for_a_default_that_does_not_fit() {
    let with_bad_default = |name: &str| {
        let text = String::from_utf8_lossy(&json(name).schema_data).replace(":0", ":null");
        Schema { schema_data: text.into(), ..json(name) }
    };
    let mut fixture = Fixture::new();
    put(&mut fixture, 0, &json("a"));
    put(&mut fixture, 1, &with_bad_default("b"));
    let read = |schema: &Schema| {
        let versions = fixture.core.schemas.versions(&topic()).unwrap();
        let strategy = SchemaCompatibility::FullTransitive;
        SchemaCheck::new(true).advance(schema, versions, strategy, &mut Budget::new(STEP_WORK))
    };
    assert_eq!(
        [json("a"), with_bad_default("b")].map(|stored| read(&stored)),
        [const { Poll::Ready(SchemaVerdict::Compatible) }; 2]
    );
    assert!(matches!(read(&with_bad_default("c")), Poll::Ready(SchemaVerdict::Incompatible(_))));
    assert_eq!(submit(&mut fixture, with_bad_default("b")), Err(Ok(SchemaVerdict::Registered(1))));
}

#[test]
fn after_a_deletion_any_schema_is_taken_and_old_versions_are_still_read() {
    let mut fixture = Fixture::new();
    let topic = topic();
    put(&mut fixture, 0, &json("a"));
    put(&mut fixture, 1, &schema::deletion());
    let registry = &fixture.core.schemas;
    assert!(registry.latest(&topic).is_none() && registry.first_in_force(&topic).is_none());
    assert!(registry.get(&topic, 0).is_some() && registry.get(&topic, 1).is_none());
    let id = submit(&mut fixture, Schema { r#type: Type::String as i32, ..Schema::default() }).unwrap();
    let registered = fixture.registrar.handle_meta(
        NOW,
        id,
        MetaResponse::Committed { revision: 9 },
        &mut fixture.core,
        &mut Outbox::new(),
    );
    assert_eq!(registered.unwrap().outcome, Ok(SchemaVerdict::Registered(2)));
    assert_eq!(fixture.core.schemas.first_in_force(&topic), Some(2));
}

/// The same as [`json`], with a comment that makes it as large as one step's budget.
fn large(name: &str) -> Schema {
    let padding = format!(r#"{{"doc":"{}","#, "x".repeat(STEP_WORK));
    Schema { schema_data: [padding.as_bytes(), &json(name).schema_data[1..]].concat().into(), ..json(name) }
}

/// Runs the waiting checks; returns the outcomes in their order, and the number of steps.
fn drain(fixture: &mut Fixture) -> (Vec<Result<SchemaVerdict, BrokerError>>, usize) {
    let mut outcomes = Vec::new();
    let mut steps = 0;
    while fixture.registrar.next_deadline().is_some() {
        outcomes.extend(
            fixture.registrar.on_deadline(NOW, &fixture.core, &mut Outbox::new()).into_iter().map(|one| one.outcome),
        );
        steps += 1;
    }
    (outcomes, steps)
}

fn dry_run(fixture: &mut Fixture, topic: TopicName, schema: Schema) -> Option<Result<SchemaVerdict, BrokerError>> {
    let new = SchemaSubmission {
        then: SchemaWait::Admin { id: AdminId(1), is_dry_run: true, version_min: 0 },
        ..submission(topic, schema)
    };
    fixture.registrar.register(NOW, new, &fixture.core, &mut Outbox::new()).map(|registered| registered.outcome)
}

#[test]
fn i3_each_large_version_takes_a_step_and_is_parsed_for_its_fingerprint_once() {
    let mut fixture = Fixture::new();
    (0..20).for_each(|version| put(&mut fixture, version, &large(&format!("f{version}"))));
    for expected_steps in [20..24, 1..3] {
        assert_eq!(dry_run(&mut fixture, topic(), json("f3")), None);
        let (outcomes, steps) = drain(&mut fixture);
        assert_eq!(outcomes, [Ok(SchemaVerdict::Registered(3))]);
        assert!(expected_steps.contains(&steps), "SchemaCheck I1: {steps}");
    }
}

#[test]
fn a_transitive_check_is_sliced_and_reaches_the_oldest_version() {
    let mut fixture = Fixture::new();
    put(&mut fixture, 0, &Schema { r#type: Type::String as i32, ..Schema::default() });
    (1..=20).for_each(|version| put(&mut fixture, version, &large(&format!("f{version}"))));
    let mut check = SchemaCheck::new(true);
    let versions = fixture.core.schemas.versions(&topic()).unwrap();
    let mut advance =
        || check.advance(&json("g"), versions, SchemaCompatibility::FullTransitive, &mut Budget::new(STEP_WORK));
    assert!((0..20).all(|_| advance().is_pending()));
    assert!(matches!(advance(), Poll::Ready(SchemaVerdict::Incompatible(text)) if text.contains("type String")));
}

#[test]
fn a_version_that_arrives_during_a_check_is_taken_into_account() {
    let mut fixture = Fixture::new();
    (0..5).for_each(|version| put(&mut fixture, version, &large(&format!("f{version}"))));
    assert_eq!(dry_run(&mut fixture, topic(), json("new")), None);
    put(&mut fixture, 5, &json("new"));
    assert_eq!(drain(&mut fixture).0, [Ok(SchemaVerdict::Registered(5))], "SchemaCheck I2");
}

#[test]
fn one_tenants_checks_neither_hold_up_nor_lock_out_another_tenant() {
    let mut fixture = Fixture::new();
    (0..5).for_each(|version| put(&mut fixture, version, &large(&format!("f{version}"))));
    for _ in 0..queue::REQUESTS_MAX {
        assert_eq!(dry_run(&mut fixture, topic(), json("f0")), None);
    }
    assert!(matches!(dry_run(&mut fixture, topic(), json("f0")), Some(Err((ErrorCode::NotReady, _)))), "FairQueue I2");
    assert_eq!(dry_run(&mut fixture, TopicName::parse("globex/events/t").unwrap(), json("a")), None);
    let finished: Vec<_> =
        (0..2).flat_map(|_| fixture.registrar.on_deadline(NOW, &fixture.core, &mut Outbox::new())).collect();
    assert!(matches!(&finished[..], [one] if one.topic.tenant().as_str() == "globex"), "FairQueue I1");

    let late = Now { mono: NOW.mono + CHECK_TIME_MAX, ..NOW };
    while fixture.registrar.next_deadline().is_some() {
        let expired = fixture.registrar.on_deadline(late, &fixture.core, &mut Outbox::new());
        assert!(expired.iter().all(|one| matches!(one.outcome, Err((ErrorCode::NotReady, _)))));
    }
    assert_eq!(dry_run(&mut fixture, topic(), large("f4")), Some(Ok(SchemaVerdict::Registered(4))));
}
