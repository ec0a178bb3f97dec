//! Tests of the consumers of a service's host: what is billed, and which dispatch rates apply to them.

use crate::fixture::clients::named;
use crate::fixture::{TOPIC, TestBroker, options};
use api::admin_command::StartAt;
use api::client::{ConnInfo, METERS_DELIVERIES, SubType};
use api::event::ClientEvent;
use api::io::{BrokerInput, ClientInput, ConnId};
use api::remote::AuthenticatedClient;
use api::request::{AckRequest, AckedId, AckedIds, ClientRequest, SubscribeRequest};
use api::usage::{Meter, Usage};
use auth::{InternalIdentity, Principal};
use base::{Position, TopicName};
use serde_json::{Value, json};
use std::time::Duration;
use tenancy::keys;

const MESSAGES: usize = 5;
const CONN: u64 = 2;
const CONSUMER: u64 = 9;

fn topic() -> TopicName {
    TopicName::parse(TOPIC).unwrap()
}

fn host() -> Principal {
    InternalIdentity::Service(topic().namespace().clone()).into_principal()
}

fn with_messages() -> TestBroker {
    let mut fixture = TestBroker::new(options(), |_| ());
    fixture.connect(1);
    fixture.produce(1, named(1, "p"));
    (0..MESSAGES as u64).for_each(|number| fixture.publish(1, number, "x"));
    fixture
}

fn request(fixture: &mut TestBroker, request: ClientRequest) -> Vec<ClientEvent> {
    fixture.handle(BrokerInput::Client(ClientInput::Request { conn: ConnId(CONN), request }));
    fixture.events.remove(&CONN).unwrap_or_default()
}

/// Subscribes on a remote session, as a host on another node does.
fn subscribe(fixture: &mut TestBroker, principal: Principal, meters_deliveries: bool) {
    let info = ConnInfo { peer: "amqp-service:0".to_owned(), tls_common_name: None, tls: false, listener: None };
    let client = Box::new(AuthenticatedClient { info, principal, original: None, is_original_verified: false });
    fixture.handle(BrokerInput::Client(ClientInput::RelayedClientOpened { conn: ConnId(CONN), client }));
    let subscribe = SubscribeRequest {
        request_id: 1,
        consumer_id: CONSUMER,
        topic: TOPIC.to_owned(),
        subscription: "amqp".to_owned(),
        sub_type: SubType::Shared,
        start: StartAt::Earliest,
        metadata: meters_deliveries.then(|| (METERS_DELIVERIES.to_owned(), "true".to_owned())).into_iter().collect(),
        ..SubscribeRequest::default()
    };
    let events = request(fixture, ClientRequest::Subscribe(Box::new(subscribe)));
    assert!(events.contains(&ClientEvent::Success { request_id: 1 }), "{events:?}");
}

/// The entries that arrive at once.
fn read(fixture: &mut TestBroker) -> Vec<Position> {
    let events = request(fixture, ClientRequest::Flow { consumer_id: CONSUMER, messages: 100 });
    let position = |event| if let ClientEvent::Entry(entry) = event { Some(entry.position) } else { None };
    events.into_iter().filter_map(position).collect()
}

fn ack(fixture: &mut TestBroker, positions: Vec<Position>) {
    assert_eq!(positions.len(), MESSAGES);
    let ids = positions.into_iter().map(|position| AckedId { position, ack_set: Vec::new() });
    let acked = AckedIds::Individual(ids.collect());
    let ack = AckRequest { consumer_id: CONSUMER, request_id: Some(2), acked, txn: None };
    let events = request(fixture, ClientRequest::Ack(ack));
    assert_eq!(events, [ClientEvent::Acked { consumer_id: CONSUMER, request_id: 2, outcome: Ok(()) }]);
}

/// The messages in, out, sent and delivered.
fn billed(fixture: &mut TestBroker) -> [usize; 4] {
    fixture.advance(Duration::from_secs(5));
    let mut usage = Usage::default();
    fixture.meta.iter_prefix(keys::USAGE).for_each(|(_, record)| usage += Usage::decode(&record.value).unwrap());
    [Meter::In, Meter::Out, Meter::Egress, Meter::Delivered].map(|meter| usage[meter].0 as usize)
}

#[test]
fn reads_are_billed_unless_a_host_reports_its_deliveries() {
    let client = Principal { internal: None, ..host() };
    for (principal, meters_deliveries, out) in [(host(), true, 0), (host(), false, MESSAGES), (client, true, MESSAGES)]
    {
        let mut fixture = with_messages();
        subscribe(&mut fixture, principal, meters_deliveries);
        let positions = read(&mut fixture);
        ack(&mut fixture, positions);
        assert_eq!(billed(&mut fixture), [MESSAGES, out, out, out]);
    }
}

#[test]
fn entries_that_a_host_has_read_from_a_previous_owner_are_not_billed() {
    let mut fixture = with_messages();
    subscribe(&mut fixture, host(), true);
    let positions = read(&mut fixture);
    fixture.restart();
    subscribe(&mut fixture, host(), true);
    ack(&mut fixture, positions);
    assert_eq!(billed(&mut fixture), [MESSAGES, 0, 0, 0]);
}

/// How many entries a host gets at once under these settings. The resource group `slow` has a dispatch rate.
fn read_under(tenant: &Value, namespace: &Value, of_topic: &Value) -> usize {
    let mut fixture = with_messages();
    fixture.put(keys::resource_group_key("slow"), &json!({ "dispatchRateInMsgs": 1 }));
    fixture.put(keys::tenant_key(topic().tenant()), tenant);
    fixture.put(keys::namespace_key(topic().namespace()), &json!({ "policies": namespace }));
    fixture.put(keys::topic_policies_key(&topic()), &json!({ "policies": of_topic }));
    subscribe(&mut fixture, host(), true);
    read(&mut fixture).len()
}

#[test]
fn only_the_rates_of_the_topic_and_the_subscription_apply_to_the_reads_of_a_host() {
    let rate = json!({ "dispatchThrottlingRateInMsg": 1, "ratePeriodInSecond": 60 });
    let none = json!({});
    assert_eq!(read_under(&json!({ "dispatchRate": rate }), &none, &none), MESSAGES);
    for shared in [json!({ "namespaceDispatchRate": rate }), json!({ "resource_group_name": "slow" })] {
        assert_eq!(read_under(&none, &shared, &none), MESSAGES, "{shared}");
    }
    let group = json!({ "resourceGroup": "slow" });
    for own in [json!({ "dispatchRate": rate }), json!({ "subscriptionDispatchRate": rate }), group] {
        assert_eq!(read_under(&none, &none, &own), 1, "{own}");
    }
}
