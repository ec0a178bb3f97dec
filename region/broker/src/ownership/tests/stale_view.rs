//! Tests of requests that this node's view refuses, although another node has just changed the setting.

use super::*;
use crate::fixture::authn::providers;
use auth::Action;
use std::collections::BTreeSet;
use tenancy::{AutoTopicCreation, SchemaCompatibility};
use wire::pulsar::{CommandGetOrCreateSchema, Schema, schema};

/// The owner of [`topic`], with a connected client.
fn owner() -> TwoNodeBroker {
    let mut fixture = TwoNodeBroker::new(true);
    fixture.assign_to(1);
    fixture.connect();
    fixture
}

/// Changes the namespace's policies in the store, and returns the events that the broker has yet to get.
fn change_unnotified(fixture: &mut TwoNodeBroker, change: impl FnOnce(&mut Policies)) -> Vec<MetaEvent> {
    let key = keys::namespace_key(topic().namespace());
    let mut record: PolicyRecord = serde_json::from_slice(&fixture.store.get(&key).unwrap().value).unwrap();
    change(&mut record.policies);
    let writes = vec![Write::Put { key, value: serde_json::to_vec(&record).unwrap().into() }];
    fixture.store.apply(&MetaRequest::Txn { compare: Vec::new(), writes }).1
}

fn change_policies(fixture: &mut TwoNodeBroker, change: impl FnOnce(&mut Policies)) {
    let events = change_unnotified(fixture, change);
    fixture.handle(BrokerInput::MetaEvents(events));
}

/// The request overtakes a change of the policies, which still precedes any response of the store.
fn overtake(fixture: &mut TwoNodeBroker, change: impl FnOnce(&mut Policies), request: impl Into<BaseCommand>) {
    let events = change_unnotified(fixture, change);
    fixture.responses.clear();
    fixture.delayed = Some(vec![BrokerInput::MetaEvents(events)]);
    fixture.frame(request);
    for input in fixture.delayed.take().unwrap() {
        fixture.handle(input);
    }
}

fn register(kind: schema::Type) -> CommandGetOrCreateSchema {
    let schema = Schema { r#type: kind as i32, ..Schema::default() };
    CommandGetOrCreateSchema { topic: topic().to_string(), schema, ..Default::default() }
}

fn with_a_string_schema() -> TwoNodeBroker {
    let mut fixture = owner();
    fixture.put(keys::topic_key(&topic()), "{}".into());
    fixture.frame(register(schema::Type::String));
    assert!(is_registered(&fixture));
    fixture
}

fn is_registered(fixture: &TwoNodeBroker) -> bool {
    let [Command::GetOrCreateSchemaResponse(response)] = &fixture.responses[..] else {
        panic!("{:?}", fixture.responses)
    };
    response.error_code.is_none()
}

fn allow_any_schema(policies: &mut Policies) {
    policies.schema_compatibility = SchemaCompatibility::AlwaysCompatible;
}

fn create_topics(is_allowed: bool) -> impl FnOnce(&mut Policies) {
    move |policies| {
        policies.auto_topic_creation = Some(AutoTopicCreation {
            allow_auto_topic_creation: is_allowed,
            topic_type: None,
            default_num_partitions: None,
        });
    }
}

#[test]
fn a_schema_is_checked_under_the_strategy_that_another_node_has_set() {
    let mut fixture = with_a_string_schema();
    overtake(&mut fixture, |_| (), register(schema::Type::Int32));
    assert!(!is_registered(&fixture));
    overtake(&mut fixture, allow_any_schema, register(schema::Type::Int32));
    assert!(is_registered(&fixture), "Registrar I5");
}

#[test]
fn a_schema_is_added_once_another_node_has_allowed_updates() {
    let mut fixture = with_a_string_schema();
    change_policies(&mut fixture, allow_any_schema);
    change_policies(&mut fixture, |policies| policies.is_allow_auto_update_schema = Some(false));
    overtake(&mut fixture, |policies| policies.is_allow_auto_update_schema = Some(true), register(schema::Type::Int32));
    assert!(is_registered(&fixture), "Registrar I5");
}

#[test]
fn a_topic_is_created_once_another_node_has_allowed_that() {
    let producer = CommandProducer { topic: topic().to_string(), ..Default::default() };
    let consumer = CommandSubscribe { topic: topic().to_string(), subscription: "s".to_owned(), ..Default::default() };
    for request in [BaseCommand::from(producer), consumer.into()] {
        let mut fixture = owner();
        change_policies(&mut fixture, create_topics(false));
        overtake(&mut fixture, |_| (), request.clone());
        assert!(matches!(fixture.responses[..], [Command::Error(_)]), "{:?}", fixture.responses);
        overtake(&mut fixture, create_topics(true), request);
        assert!(fixture.store.get(&keys::topic_key(&topic())).is_some(), "{:?}", fixture.responses);
    }
}

#[test]
fn a_permission_that_another_node_has_granted_applies_to_an_open_connection() {
    let lookup = CommandLookupTopic { topic: topic().to_string(), ..Default::default() };
    let producer = CommandProducer { topic: topic().to_string(), ..Default::default() };
    let consumer = CommandSubscribe { topic: topic().to_string(), subscription: "s".to_owned(), ..Default::default() };
    let grant = |policies: &mut Policies| {
        policies.grants.grant_namespace("guest", BTreeSet::from([Action::Produce, Action::Consume]));
    };
    let is_denied = |fixture: &TwoNodeBroker| format!("{:?}", fixture.responses).contains("guest");
    for request in [BaseCommand::from(lookup), producer.into(), consumer.into()] {
        let mut fixture = TwoNodeBroker::new(true);
        fixture.broker.core.authenticator = Authenticator::On(providers(Some("guest")));
        fixture.broker.core.authorization = Authorization::Enforced { super_users: BTreeSet::new() };
        fixture.assign_to(1);
        fixture.connect();
        overtake(&mut fixture, |_| (), request.clone());
        assert!(is_denied(&fixture), "{:?}", fixture.responses);
        overtake(&mut fixture, grant, request);
        assert!(!is_denied(&fixture), "{:?}", fixture.responses);
    }
}
