//! Tests of the routes of the MQTT and AMQP services, and of MQTT permissions.

use super::fixture::Fixture;
use super::scripted::remote_topics;
use crate::AdminEffect;
use crate::Method::{Delete, Get, Post, Put};
use crate::state_machine::peer_requests::PeerRequest;
use api::admin_command::AdminReply;
use base::TopicName;
use serde_json::json;
use service::AdminRequest;
use std::time::Duration;
use tenancy::keys;

const MQTT: &str = "/admin/v2/meridian/mqtt/acme/orders";
const NAMESPACE: &str = "/admin/v2/namespaces/acme/orders";

#[test]
fn an_unused_protocol_has_empty_results_and_is_not_started() {
    let mut fixture = Fixture::seeded();
    let before = fixture.meta.clone();
    assert_eq!(fixture.get(&format!("{MQTT}/sessions")), json!({ "items": [], "next": null }));
    let (status, reason) = fixture.rejected(Delete, "/admin/v2/meridian/amqp/acme/orders/queues/q/messages", "");
    assert_eq!((status, reason.as_str()), (404, "queue 'q' does not exist: no AMQP client has used acme/orders"));
    assert_eq!(fixture.rejected(Get, "/admin/v2/meridian/mqtt/acme/missing", "").0, 404);
    assert_eq!(fixture.meta, before);
}

#[test]
fn a_request_goes_to_the_host_and_is_audited_with_its_outcome() {
    let mut fixture = remote_topics();
    let state = TopicName::parse("acme/orders/__transaction_mqtt").unwrap();
    fixture.put(keys::topic_key(&state), "{}".into());
    let http = fixture.start(Delete, &format!("{MQTT}/sessions/a%2Fb+%2525"), "");
    let Some(AdminEffect::PeerRequest { to, id, content }) = fixture.out.pop() else { panic!("it was not forwarded") };
    let sent: PeerRequest<AdminRequest> = serde_json::from_slice(&content).unwrap();
    assert_eq!((sent.topic, sent.op.is_delete, json!(sent.op.path)), (state, true, json!(["sessions", "a/b+%25"])));
    let reply = AdminReply::Service(Err((404, "no such session".to_owned())));
    fixture.peer_response(to, id, &serde_json::to_vec(&reply).unwrap().into());
    assert_eq!(fixture.response_to(http).unwrap().reason(), "no such session");
    assert_eq!(fixture.audited.last().unwrap().code, "404");
}

#[test]
fn a_state_topic_keeps_its_subscription_and_goes_with_its_namespace() {
    let mut fixture = Fixture::seeded();
    let state = "/admin/v2/persistent/acme/orders/__transaction_amqp";
    fixture.ok(Put, state, "");
    fixture.ok(Put, &format!("{state}/subscription/state"), "");
    // The request first waits for the service, which this fixture does not run.
    let http = fixture.start(Post, &format!("{NAMESPACE}/unsubscribe/state"), "");
    assert!(fixture.response_to(http).is_none());
    fixture.advance(Duration::from_secs(3));
    assert_eq!(fixture.response_to(http).unwrap().status, 204);
    assert_eq!(fixture.get(&format!("{state}/subscriptions")), json!(["state"]));
    fixture.ok(Delete, NAMESPACE, "");
}

#[test]
fn permissions_are_validated_granted_and_revoked() {
    let mut fixture = Fixture::seeded();
    let all = format!("{MQTT}/permissions");
    for rule in ["app/a%2F+%2F%23", "app/b", "*/c"] {
        fixture.ok(Post, &format!("{all}/{rule}"), r#"["consume"]"#);
    }
    for (rule, actions) in [("app/a%23", r#"["consume"]"#), ("app/a", r#"["functions"]"#), ("app/a", "[]")] {
        assert_eq!(fixture.rejected(Post, &format!("{all}/{rule}"), actions).0, 412, "{rule} {actions}");
    }
    let invalid = json!({ "mqttPermissions": { "app": { "a+": ["consume"] } } }).to_string();
    assert_eq!(fixture.rejected(Put, "/admin/v2/namespaces/acme/new", &invalid).0, 412);
    assert_eq!(
        ["app/b", "app/b", "*"].map(|rule| fixture.exec(Delete, &format!("{all}/{rule}"), "").status),
        [204, 404, 204]
    );
    assert_eq!(fixture.get(&all)["items"], json!([{ "role": "app", "filter": "a/+/#", "actions": ["consume"] }]));
}

#[test]
fn the_number_of_shards_is_a_power_of_two_and_only_grows_once_there_is_a_state() {
    let mut fixture = Fixture::seeded();
    let path = format!("{MQTT}/shards");
    let statuses = ["0", "3", "32", "260", "8", "4"].map(|count| fixture.exec(Post, &path, count).status);
    assert_eq!(statuses, [412, 412, 412, 412, 204, 204]);
    assert_eq!(fixture.rejected(Put, "/admin/v2/namespaces/acme/new", r#"{"mqttShards":3}"#).0, 412);
    fixture.ok(Put, "/admin/v2/persistent/acme/orders/__transaction_mqtt_shard_1", "");
    assert!(fixture.rejected(Post, &path, "2").1.contains("can only grow"));
    assert_eq!(fixture.get(&path), json!(4));
}
