//! Tests with what real clients send: quoted numbers, no content type, empty bodies.

use super::fixture::Fixture;
use crate::Method::{Delete, Post, Put};
use serde_json::json;

#[test]
fn quoted_numbers_and_empty_bodies_are_accepted() {
    let mut fixture = Fixture::seeded();
    let base = "/admin/v2/persistent/acme/orders";
    for (topic, body) in
        [("rs", "\"2\""), ("node", "2"), ("go", r#"{"properties":null,"partitions":2}"#), ("text", "2 ")]
    {
        assert_eq!(fixture.ok(Put, &format!("{base}/{topic}/partitions"), body).status, 204, "{body}");
        assert_eq!(fixture.get(&format!("{base}/{topic}/partitions"))["partitions"], json!(2));
        assert_eq!(fixture.ok(Delete, &format!("{base}/{topic}/partitions"), "{}").status, 204);
    }
    for (topic, body) in [("a", ""), ("b", "null"), ("c", "{}"), ("d", r#"{"k":"v"}"#)] {
        assert_eq!(fixture.ok(Put, &format!("{base}/{topic}"), body).status, 204, "{body}");
        assert_eq!(fixture.ok(Delete, &format!("{base}/{topic}"), "null").status, 204);
    }
}

#[test]
fn namespaces_take_partial_policies() {
    let mut fixture = Fixture::seeded();
    let body =
        r#"{"auth_policies":{"namespace_auth":{"anonymous":["produce","consume"]}},"replication_clusters":["east"]}"#;
    fixture.ok(Put, "/admin/v2/namespaces/acme/py", body);
    assert_eq!(fixture.get("/admin/v2/namespaces/acme/py/permissions"), json!({"anonymous": ["produce", "consume"]}));
}

#[test]
fn legacy_names_and_quoted_policy_values_are_accepted() {
    let mut fixture = Fixture::seeded();
    let base = "/admin/v2/namespaces/acme/orders";
    fixture.ok(Post, &format!("{base}/backlogQuota"), r#"{"limit":"10240","policy":"consumer_backlog_eviction"}"#);
    assert_eq!(fixture.get(&format!("{base}/backlogQuotaMap"))["destination_storage"]["limitSize"], json!(10240));
    for (policy, body, value) in [
        ("deduplication", "true", json!(true)),
        ("deduplication", "\"false\"", json!(false)),
        ("messageTTL", "\"60\"", json!(60)),
    ] {
        fixture.ok(Post, &format!("{base}/{policy}"), body);
        assert_eq!(fixture.get(&format!("{base}/{policy}")), value);
    }
    fixture.ok(Post, &format!("{base}/publishRate"), r#"{"publishThrottlingRateInMsg":"10"}"#);
    assert_eq!(fixture.get(&format!("{base}/publishRate"))["publishThrottlingRateInMsg"], json!(10));
}
