//! Tests of the clients and hosts of MQTT and AMQP services.

mod eviction;

use crate::fixture::authn::{claims, token_of};
use crate::fixture::clients::earliest;
use crate::fixture::{TOPIC, TestBroker, options};
use api::admin_command::{AdminCommand, AdminReply, TopicOp};
use api::client::ConnInfo;
use api::event::{ClientEvent, ErrorCode};
use api::hosted::{HostEvent, HostRequest, ServiceEvent, ServiceId, ServiceInput, ServiceRequest};
use api::io::{BrokerInput, ClientInput, ConnId};
use api::request::{ClientRequest, Credentials};
use base::TopicName;
use service::{Kind, Refusal};
use std::time::Duration;
use tenancy::{DispatchRate, Rate, TenantInfo};
use wire::pulsar::CommandSubscribe;
use wire::pulsar::command_subscribe::SubType;

const STATE: &str = "persistent://acme/orders/__transaction_mqtt";
const FIRST_HOST: u64 = (1 << 62) + 1;
const SECOND: Duration = Duration::from_secs(1);

fn request(fixture: &mut TestBroker, conn: u64, request: ClientRequest) -> ClientEvent {
    fixture.handle(BrokerInput::Client(ClientInput::Requests { conn: ConnId(conn), requests: vec![request] }));
    fixture.events.remove(&conn).unwrap().pop().unwrap()
}

fn open(fixture: &mut TestBroker, conn: u64, role: &str) -> Credentials {
    let info = ConnInfo { peer: format!("10.0.0.{conn}:1"), tls_common_name: None, tls: false, listener: None };
    fixture.handle(BrokerInput::Client(ClientInput::ApiClientOpened { conn: ConnId(conn), info }));
    Credentials { method: "token".to_owned(), data: token_of(&claims(role)), ..Default::default() }
}

/// Returns the host's session.
fn attach(fixture: &mut TestBroker, conn: u64, role: &str, namespace: &str) -> Result<u64, Refusal> {
    attach_as(fixture, conn, role, namespace, None)
}

fn attach_as(
    fixture: &mut TestBroker,
    conn: u64,
    role: &str,
    namespace: &str,
    client_id: Option<&str>,
) -> Result<u64, Refusal> {
    let credentials = open(fixture, conn, role);
    assert_eq!(request(fixture, conn, ClientRequest::Authenticate(Box::new(credentials))), ClientEvent::Connected);
    let service = ServiceId { namespace: base::NamespaceName::parse(namespace).unwrap(), kind: Kind::Mqtt };
    let attach = ServiceRequest::Attach {
        service,
        hello: Default::default(),
        is_forwarded: false,
        client_id: client_id.map(str::to_owned),
    };
    match request(fixture, conn, ClientRequest::Service(Box::new(attach))) {
        ClientEvent::Service(ServiceEvent::Admitted { host, .. }) => Ok(host.0),
        ClientEvent::Service(ServiceEvent::Refused { refusal, .. }) => Err(refusal),
        other => panic!("{other:?}"),
    }
}

fn send_from_host(fixture: &mut TestBroker, request: HostRequest) {
    let requests = vec![ClientRequest::Host(Box::new(request))];
    fixture.handle(BrokerInput::Client(ClientInput::Requests { conn: ConnId(FIRST_HOST), requests }));
}

fn with_client() -> TestBroker {
    let mut fixture = TestBroker::with_auth();
    assert_eq!(attach(&mut fixture, 1, "alice", "acme/orders"), Ok(FIRST_HOST));
    fixture
}

fn create(fixture: &mut TestBroker, topic: &str) -> bool {
    let topic = TopicName::parse(topic).unwrap();
    let op = TopicOp::Create { properties: [].into() };
    !matches!(fixture.command(AdminCommand::Topic { topic, op })[0], AdminReply::Failed(_))
}

#[test]
fn only_a_client_that_could_use_a_namespace_learns_that_it_is_missing() {
    let mut fixture = TestBroker::with_auth();
    assert_eq!(attach(&mut fixture, 1, "eve", "acme/orders"), Err(Refusal::Unauthorized));
    assert_eq!(attach(&mut fixture, 2, "eve", "acme/none"), Err(Refusal::Unauthorized));
    assert_eq!(attach(&mut fixture, 3, "boss", "acme/none"), Err(Refusal::UnknownNamespace));
    assert_eq!((fixture.audited.len(), fixture.events.contains_key(&FIRST_HOST)), (2, false));
}

#[test]
fn an_idle_client_is_not_pinged_and_counts_for_its_tenant_until_its_token_expires() {
    let mut fixture = with_client();
    fixture.set_tenant(&TenantInfo { max_connections: Some(1), ..TenantInfo::default() });
    assert_eq!(attach(&mut fixture, 2, "alice", "acme/orders"), Err(Refusal::QuotaExceeded));
    fixture.close(1);
    assert_eq!(attach(&mut fixture, 3, "alice", "acme/orders"), Ok(FIRST_HOST));
    fixture.advance(3598 * SECOND);
    assert_eq!((fixture.events.get(&3), fixture.close_reason(3)), (None, None));
    fixture.advance(3 * SECOND);
    assert!(fixture.close_reason(3).unwrap().contains("expired"));
}

#[test]
fn a_login_that_names_a_suspended_namespace_is_refused_with_that_reason() {
    let mut fixture = TestBroker::with_auth();
    fixture.put(tenancy::keys::tenant_key(&super::shares::acme()), &serde_json::json!({ "suspended": true }));
    for (conn, role, is_told) in [(1, "alice", true), (2, "eve", false)] {
        let namespace = Some(base::NamespaceName::parse("acme/orders").unwrap());
        let login = Credentials { namespace, ..open(&mut fixture, conn, role) };
        let event = request(&mut fixture, conn, ClientRequest::Authenticate(Box::new(login)));
        assert_eq!(event != ClientEvent::Connected, is_told);
        assert_eq!(fixture.close_reason(conn).is_some_and(|reason| reason.contains("is suspended")), is_told);
    }
}

#[test]
fn a_revocation_reaches_more_clients_than_one_step_checks() {
    let mut fixture = with_client();
    for conn in 2..200 {
        attach(&mut fixture, conn, if conn == 7 { "boss" } else { "alice" }, "acme/orders").unwrap();
    }
    fixture.grant(&[]);
    fixture.advance(SECOND);
    assert_eq!((1..200).filter(|conn| fixture.close_reason(*conn).is_none()).collect::<Vec<_>>(), [7]);
}

#[test]
fn a_host_reaches_only_its_namespace_and_no_other_system_topic() {
    let mut fixture = with_client();
    let denied = [TOPIC, STATE, "acme/other/t", "acme/orders/__transaction_functions"].map(|topic| {
        let event = request(&mut fixture, FIRST_HOST, ClientRequest::Lookup { request_id: 1, topic: topic.to_owned() });
        matches!(event, ClientEvent::Lookup { outcome: Err((ErrorCode::Unauthorized, _)), .. })
    });
    assert_eq!(denied, [false, false, true, true]);
}

#[test]
fn a_host_restarts_after_a_backoff_and_without_a_client_only_if_it_has_a_state_topic() {
    let mut fixture = with_client();
    fixture.close(FIRST_HOST);
    assert!(fixture.close_reason(1).unwrap().contains("has stopped"));
    assert_eq!(attach(&mut fixture, 2, "alice", "acme/orders"), Err(Refusal::Unavailable));
    fixture.advance(10 * SECOND);
    assert!(!fixture.events.contains_key(&(FIRST_HOST + 1)));
    assert!(create(&mut fixture, STATE));
    fixture.advance(SECOND);
    assert!(fixture.events.contains_key(&(FIRST_HOST + 1)));
}

#[test]
fn deleting_a_namespace_stops_its_host_and_the_creation_of_topics() {
    let mut fixture = with_client();
    let namespace = TopicName::parse(STATE).unwrap().namespace().clone();
    fixture.command(AdminCommand::BeginNamespaceDeletion { namespace });
    assert!(!create(&mut fixture, STATE));
    fixture.advance(SECOND);
    let stop = HostEvent::Stop("namespace acme/orders is being deleted".into());
    assert_eq!(fixture.events[&FIRST_HOST], [ClientEvent::Host(Box::new(stop))]);
}

#[test]
fn a_subscription_with_a_temporary_name_is_deleted_only_in_a_namespace_that_uses_amqp() {
    for (state, left) in [(STATE, 1), ("acme/orders/__transaction_amqp", 0)] {
        let mut fixture = TestBroker::new(options(), |_| ());
        assert!(create(&mut fixture, state));
        fixture.connect(1);
        fixture
            .subscribe(1, CommandSubscribe { subscription: "amqp.tmp-1".to_owned(), ..earliest(1, SubType::Shared) });
        fixture.close(1);
        fixture.advance(125 * SECOND);
        assert_eq!(
            fixture.broker.topics.by_slot.values().map(|topic| topic.path.subs.by_id.len()).sum::<usize>(),
            left
        );
    }
}

#[test]
fn a_takeover_inherits_the_place_of_its_predecessor_in_the_quota() {
    let mut fixture = TestBroker::with_auth();
    fixture.set_tenant(&TenantInfo { max_connections: Some(1), ..TenantInfo::default() });
    let admits =
        |fixture: &mut TestBroker, conn, id| attach_as(fixture, conn, "alice", "acme/orders", Some(id)).is_ok();
    let admitted = [(1, "a"), (2, "b"), (3, "a"), (4, "a")].map(|(conn, id)| admits(&mut fixture, conn, id));
    assert_eq!(admitted, [true, false, true, false], "Takeovers I1");
    fixture.close(1);
    assert!(!admits(&mut fixture, 5, "b") && admits(&mut fixture, 6, "a"));
    fixture.close(6);
    fixture.close(3);
    assert!(admits(&mut fixture, 7, "b"));
}

#[test]
fn only_a_token_of_the_same_role_extends_a_connection() {
    for (role, is_accepted) in [("alice", true), ("boss", false)] {
        let mut fixture = with_client();
        let mut claims = claims(role);
        claims["exp"] = (claims["exp"].as_u64().unwrap() + 100).into();
        let token = Credentials { data: token_of(&claims), ..Default::default() };
        send_from_host(&mut fixture, HostRequest::RenewCredentials(ConnId(1), Box::new(token)));
        let renewed = ClientEvent::Host(Box::new(HostEvent::Client(ConnId(1), ServiceInput::CredentialsRenewed)));
        assert_eq!(fixture.events[&FIRST_HOST].contains(&renewed), is_accepted);
        fixture.advance(3690 * SECOND);
        assert_eq!(fixture.close_reason(1).is_none(), is_accepted);
        fixture.advance(20 * SECOND);
        assert!(fixture.close_reason(1).is_some());
    }
}

#[test]
fn a_client_waits_for_the_next_host_once_the_state_topic_is_unloaded() {
    let mut fixture = with_client();
    assert!(create(&mut fixture, STATE));
    send_from_host(&mut fixture, HostRequest::Started);
    assert_eq!(attach(&mut fixture, 2, "alice", "acme/orders"), Ok(FIRST_HOST));
    fixture.command(AdminCommand::UnloadNamespace { namespace: TopicName::parse(STATE).unwrap().namespace().clone() });
    assert_eq!(attach(&mut fixture, 3, "alice", "acme/orders"), Err(Refusal::Unavailable));
}

#[test]
fn a_host_learns_the_strictest_shared_dispatch_rate_and_its_removal() {
    let rate = |messages| Some(DispatchRate { dispatch_throttling_rate_in_msg: messages, ..DispatchRate::default() });
    let told = |fixture: &mut TestBroker| {
        fixture.advance(2 * SECOND);
        fixture.events.remove(&FIRST_HOST).unwrap_or_default()
    };
    let event = |rate| ClientEvent::Host(Box::new(HostEvent::DispatchRate(rate)));
    let mut fixture = with_client();
    fixture.set_tenant(&TenantInfo { dispatch_rate: rate(20), ..TenantInfo::default() });
    fixture.set_policies(|policies| policies.namespace_dispatch_rate = rate(30));
    assert!(told(&mut fixture).contains(&event(Rate::messages_per_s(20))));
    fixture.set_tenant(&TenantInfo::default());
    assert!(told(&mut fixture).contains(&event(Rate::messages_per_s(30))));
    fixture.set_policies(|_| ());
    assert!(told(&mut fixture).contains(&event(Rate::NONE)));
}

#[test]
fn more_shards_restart_the_host_and_start_without_clients() {
    let mut fixture = with_client();
    assert!(create(&mut fixture, STATE));
    fixture.set_policies(|policies| policies.mqtt_shards = Some(4));
    fixture.advance(SECOND / 10);
    assert!(format!("{:?}", fixture.events[&FIRST_HOST]).contains("restarts with 4 shards"));
    assert!((1..4).all(|index| fixture.events.contains_key(&(FIRST_HOST + index))));
    assert_eq!(attach_as(&mut fixture, 2, "boss", "acme/orders", Some("a")), Err(Refusal::Unavailable));
    assert_eq!(attach_as(&mut fixture, 3, "boss", "acme/orders", Some("sensor-7")), Ok(FIRST_HOST + 2));
    fixture.close(FIRST_HOST);
    fixture.advance(SECOND / 5);
    assert!(fixture.events.contains_key(&(FIRST_HOST + 4)));
}

#[test]
fn i2_a_shard_whose_state_topic_was_deleted_starts_again_after_a_minute() {
    let mut fixture = TestBroker::new(options(), |policies| policies.mqtt_shards = Some(2));
    assert!(create(&mut fixture, STATE) && create(&mut fixture, &format!("{STATE}_shard_1")));
    fixture.advance(SECOND);
    fixture.write(meta_api::Write::Delete { key: tenancy::keys::topic_key(&TopicName::parse(STATE).unwrap()) });
    fixture.close(FIRST_HOST);
    fixture.advance(58 * SECOND);
    assert!(!fixture.events.contains_key(&(FIRST_HOST + 2)));
    fixture.advance(4 * SECOND);
    assert!(fixture.events.contains_key(&(FIRST_HOST + 2)));
}
