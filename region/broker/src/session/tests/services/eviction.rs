//! Tests that idle services stop, and that they run again whenever they are needed.

use super::*;
use crate::fixture::clients::named;
use base::Mono;
use context::BrokerOptions;
use serde_json::{Value, json};
use service::{AdminRequest, IdleState};

const SECOND_HOST: u64 = FIRST_HOST + 1;
const MINUTE: Duration = Duration::from_secs(60);

fn idle() -> IdleState {
    let groups = [3, 0].map(|lag| (lag, json!({ "lag": lag }).to_string())).to_vec();
    IdleState { until: None, groups, hides_idle_groups: true, memo: None }
}

/// A running host that has no client.
fn with_host(idle_topic_bytes_max: u64) -> TestBroker {
    let mut fixture = TestBroker::new(BrokerOptions { idle_topic_bytes_max, ..options() }, |_| ());
    assert!(create(&mut fixture, STATE));
    fixture.advance(SECOND / 2);
    assert!(fixture.events.contains_key(&FIRST_HOST));
    send_from_host(&mut fixture, HostRequest::Started);
    fixture
}

/// Takes the events of the first host, and returns whether this one is among them.
fn was_told(fixture: &mut TestBroker, event: HostEvent) -> bool {
    fixture.events.remove(&FIRST_HOST).unwrap_or_default().contains(&ClientEvent::Host(Box::new(event)))
}

fn asked() -> TestBroker {
    // This is enough for the state topic, on which this host has no producer.
    let mut fixture = with_host(1 << 20);
    fixture.advance(3 * SECOND);
    assert!(was_told(&mut fixture, HostEvent::CheckIdle));
    fixture
}

/// Returns whether the host is then evicted.
fn report_idle(fixture: &mut TestBroker, state: IdleState) -> bool {
    send_from_host(fixture, HostRequest::Idle(Some(Box::new(state))));
    was_told(fixture, HostEvent::Evict)
}

fn evicted(state: IdleState) -> TestBroker {
    let mut fixture = asked();
    assert!(report_idle(&mut fixture, state));
    fixture.close(FIRST_HOST);
    fixture
}

fn runs_again(fixture: &TestBroker) -> bool {
    fixture.events.contains_key(&SECOND_HOST)
}

fn admin_request(event: &ClientEvent) -> Option<(u64, &AdminRequest)> {
    let ClientEvent::Host(event) = event else { return None };
    if let HostEvent::Admin(id, request) = &**event { Some((*id, request)) } else { None }
}

/// The response, if it comes at once.
fn get(fixture: &mut TestBroker, path: &str, query: &[(&str, &str)]) -> Option<Value> {
    let query = query.iter().map(|&(name, value)| (name.into(), value.into())).collect();
    let request = AdminRequest { path: vec![path.to_owned()], query, ..AdminRequest::default() };
    match fixture.command(AdminCommand::Service { topic: TopicName::parse(STATE).unwrap(), request }).pop()? {
        AdminReply::Service(response) => Some(response.unwrap()),
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_host_within_the_budget_keeps_running() {
    let mut fixture = with_host(4 << 20);
    fixture.advance(10 * MINUTE);
    assert!(!was_told(&mut fixture, HostEvent::CheckIdle));
}

#[test]
fn a_survey_does_not_start_an_evicted_service_and_any_other_request_does() {
    let mut fixture = evicted(idle());
    fixture.advance(60 * MINUTE);
    let lagging = json!({ "items": [{ "lag": 3 }], "hasMore": false });
    assert_eq!(get(&mut fixture, "lag", &[("limit", "10")]), Some(lagging));
    let first_of_all = json!({ "items": [{ "lag": 3 }], "hasMore": true });
    assert_eq!(get(&mut fixture, "lag", &[("limit", "1"), ("idle", "true")]), Some(first_of_all));
    assert!(!runs_again(&fixture));

    assert_eq!(get(&mut fixture, "sessions", &[]), None);
    assert!(runs_again(&fixture));
}

#[test]
fn an_evicted_service_runs_again_at_its_deadline() {
    let mut fixture = asked();
    let until = Some(fixture.now.mono + 10 * MINUTE);
    assert!(report_idle(&mut fixture, IdleState { until, ..idle() }));
    fixture.close(FIRST_HOST);
    fixture.advance(10 * MINUTE - SECOND);
    assert!(!runs_again(&fixture));
    fixture.advance(3 * SECOND);
    assert!(runs_again(&fixture));
}

#[test]
fn a_service_with_work_in_a_moment_keeps_running() {
    let mut fixture = asked();
    assert!(!report_idle(&mut fixture, IdleState { until: Some(Mono(0)), ..idle() }));
}

#[test]
fn a_service_keeps_running_if_a_policy_needs_its_consumers() {
    let changes: [fn(&mut TestBroker); 2] = [
        |fixture| fixture.set_policies(|policies| policies.message_ttl_s = Some(60)),
        |fixture| fixture.set_policies(|policies| policies.subscription_expiration_minutes = Some(1)),
    ];
    for change in changes {
        let mut fixture = with_host(1 << 20);
        change(&mut fixture);
        fixture.advance(3 * SECOND);
        assert!(was_told(&mut fixture, HostEvent::CheckIdle));
        assert!(!report_idle(&mut fixture, idle()));

        let mut fixture = evicted(idle());
        change(&mut fixture);
        fixture.advance(3 * SECOND);
        assert!(runs_again(&fixture));
    }
}

#[test]
fn a_message_from_another_protocol_starts_an_evicted_service() {
    let mut fixture = evicted(idle());
    fixture.advance(10 * MINUTE);
    assert!(!runs_again(&fixture));
    fixture.connect(1);
    fixture.produce(1, named(1, "p"));
    fixture.publish(1, 0, "text");
    fixture.advance(MINUTE);
    assert!(runs_again(&fixture));
}

#[test]
fn a_change_of_policies_starts_an_evicted_service() {
    let mut fixture = evicted(idle());
    fixture.set_policies(|policies| policies.mqtt_shards = Some(2));
    fixture.advance(SECOND);
    assert!(runs_again(&fixture));
}

#[test]
fn i1_a_host_that_is_used_after_it_was_asked_keeps_running() {
    let mut fixture = asked();
    assert_eq!(get(&mut fixture, "sessions", &[]), None);
    let id = fixture.events[&FIRST_HOST].iter().find_map(admin_request).unwrap().0;
    send_from_host(&mut fixture, HostRequest::AdminResponse(id, Ok(Value::Null)));
    assert!(!report_idle(&mut fixture, idle()));
}

#[test]
fn i2_a_request_during_the_eviction_goes_to_the_next_host() {
    let mut fixture = asked();
    assert!(report_idle(&mut fixture, idle()));
    assert_eq!(get(&mut fixture, "sessions", &[]), None);
    fixture.close(FIRST_HOST);
    assert!(fixture.replies().is_empty());
    assert_eq!(fixture.events[&SECOND_HOST].iter().find_map(admin_request).unwrap().1.path, ["sessions"]);
}

#[test]
fn a_deleted_service_is_forgotten() {
    let mut fixture = evicted(idle());
    assert_eq!(fixture.broker.clients.services.hosts.evicted_count(), 1);
    fixture.write(meta_api::Write::Delete { key: tenancy::keys::topic_key(&TopicName::parse(STATE).unwrap()) });
    fixture.advance(10 * SECOND);
    assert_eq!(fixture.broker.clients.services.hosts.evicted_count(), 0);
    assert!(!runs_again(&fixture));
}
