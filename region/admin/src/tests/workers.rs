//! Tests of the routes for workers and functions, and of the tokens and topics that they create.

use super::fixture::Fixture;
use crate::Method::{self, Delete, Get, Post, Put};
use base::TopicName;
use serde_json::{Value, json};

const VIEW: &str = "/admin/v2/worker/view";
const CATALOG: &str = "acme/orders/__transaction_functions";
const STATE: &str = "acme/orders/__transaction_functions_state_0123456789abcdef";

fn create(fixture: &mut Fixture, topic: &str) -> u16 {
    fixture.exec(Put, &format!("/admin/v2/worker/topics/{topic}"), "").status
}

fn status_with(fixture: &mut Fixture, token: &str, method: Method, path: &str) -> u16 {
    let request =
        crate::HttpRequest { authorization: Some(format!("Bearer {token}")), ..fixture.request(method, path, "") };
    let id = fixture.send(request);
    fixture.response_to(id).unwrap().status
}

#[test]
fn a_relayed_request_needs_its_grant_and_carries_the_callers_scope() {
    let mut fixture = Fixture::seeded();
    let function = "/admin/v3/functions/acme/orders/f";
    fixture.ok(Post, "/admin/v2/namespaces/acme/orders/permissions/dev", r#"["functions"]"#);
    assert_eq!(fixture.rejected(Get, "/admin/v3/functions/acme/missing", "").0, 404);
    assert_eq!(fixture.rejected(Get, "/admin/v2/worker/peers/a%2Fb/status", "").0, 400);
    for (role, scope) in [("super", "Tenant"), ("boss", "Tenant"), ("dev", "Namespace")] {
        fixture.set_role(Some(role));
        let call = fixture.exec(Post, function, "").body;
        assert!(call.contains(&format!(r#"account: "acme", worker: None, role: "{role}", scope: {scope}"#)), "{call}");
    }
    assert_eq!(fixture.rejected(Get, "/admin/v3/packages/function/acme/orders", "").0, 403);
    fixture.restrict_metrics(crate::MetricsAccess::Authenticated);
    assert_eq!(fixture.rejected(Get, "/metrics/functions?nodeOnly=true", "").0, 403);
}

#[test]
fn the_view_has_the_namespaces_with_a_complete_catalog() {
    let mut fixture = Fixture::seeded();
    fixture.ok(Post, "/admin/v2/tenants/acme", r#"{"allowedClusters":["east"],"maxFunctionCpuMillis":500}"#);
    assert_eq!(fixture.get(VIEW)["namespaces"], json!([]));
    let topics = [CATALOG, CATALOG, "acme/orders/other", "acme/missing/__transaction_functions"];
    assert_eq!(topics.map(|topic| create(&mut fixture, topic)), [204, 204, 412, 404]);
    let view = fixture.get(VIEW);
    let catalog = fixture.broker.core().directory.incarnation(&TopicName::parse(CATALOG).unwrap()).unwrap();
    assert_eq!(
        view["namespaces"],
        json!([{ "name": "acme/orders", "catalog": catalog, "clusters": ["east"], "primary": null, "term": 0, "moving": false }])
    );
    assert_eq!(view["tenants"], json!({ "acme": { "cpuMillis": 500, "memoryBytes": null, "suspended": false } }));
    fixture.ok(Put, "/admin/v2/namespaces/acme/orders/property/meridian.restore.functions/true", "");
    assert_eq!(fixture.get(VIEW)["namespaces"], json!([]));
}

#[test]
fn function_topics_ignore_message_policies_and_go_with_their_namespace() {
    let mut fixture = Fixture::seeded();
    let namespace = "/admin/v2/namespaces/acme/own";
    fixture.ok(
        Put,
        namespace,
        r#"{"message_ttl_in_seconds":1,"deduplicationEnabled":true,"max_producers_per_topic":1}"#,
    );
    for topic in [CATALOG, STATE].map(|topic| topic.replace("orders", "own")) {
        assert_eq!(create(&mut fixture, &topic), 204);
        let policies = fixture.broker.core().directory.effective(&TopicName::parse(&topic).unwrap()).unwrap();
        assert_eq!((policies.storage.message_ttl_s, policies.limits.producers_per_topic), (None, None));
        assert!(policies.storage.compaction_threshold_bytes.is_some() && !policies.deduplication_enabled);
    }
    for other in ["A", "z"].map(|name| format!("/admin/v2/persistent/acme/own/{name}")) {
        fixture.ok(Put, &other, "");
        assert_eq!(fixture.rejected(Delete, namespace, "").0, 409);
        fixture.ok(Delete, &other, "");
    }
    fixture.ok(Delete, namespace, "");
    assert_eq!(fixture.get(VIEW)["namespaces"], json!([]));
}

#[test]
fn a_function_token_opens_its_state_and_no_administration_until_it_is_revoked() {
    let mut fixture = Fixture::seeded();
    assert_eq!([CATALOG, STATE].map(|topic| create(&mut fixture, topic)), [204; 2]);
    let request = r#"{"function":"acme/orders/f","id":"0123456789abcdef","scope":"tenant"}"#;
    assert_eq!(fixture.rejected(Post, "/admin/v2/worker/token", &request.replace("0123", "")).0, 412);
    let response = fixture.ok(Post, "/admin/v2/worker/token", request).json();
    let token = response["token"].as_str().unwrap();
    let [state, catalog] = [STATE, CATALOG].map(|topic| format!("/admin/v2/persistent/{topic}/stats"));
    let paths = [&state, &catalog, "/admin/v3/functions/acme/orders", VIEW];
    assert_eq!(paths.map(|path| status_with(&mut fixture, token, Get, path)), [200, 403, 403, 401]);
    let subject = tenancy::RevocationTarget::Subject("function:acme/orders/f".to_owned());
    fixture.put(tenancy::keys::revoked_key(&subject), "{}".into());
    assert_eq!(status_with(&mut fixture, token, Get, &state), 401);
}

#[test]
fn concurrent_usage_reports_are_all_added() {
    let mut fixture = Fixture::seeded();
    let row = |namespace| json!({ "namespace": namespace, "invocations": 1, "cpuMs": 10, "memoryMibSeconds": 100 });
    let report = json!(["acme/orders", "acme/gone", "acme/orders"].map(row)).to_string();
    let posts = std::iter::repeat_n(("/admin/v2/worker/usage".to_owned(), report), 3);
    assert_eq!(fixture.post_together(posts), [204; 3]);
    let usage = fixture.get("/admin/v2/tenants/acme/usage");
    assert_eq!(
        [&usage["functionInvocations"], &usage["functionCpuMs"], &usage["functionMemoryMibSeconds"]],
        [9, 90, 900]
    );
    let table = fixture.ok(Get, "/admin/v2/tenants/acme/usage?format=csv", "").body;
    assert!(table.ends_with(",6,60,600,0,0,0,0,0\r\n"), "{table}");
}

#[test]
fn a_tenant_is_not_billed_for_work_that_began_before_its_creation() {
    let mut fixture = Fixture::seeded();
    for (wait_s, age_ms, total) in [(2, 1_000, 1), (0, 30_000, 1), (60, 90_000, 2)] {
        fixture.now.wall_ms += wait_s * 1_000;
        let row =
            json!({ "namespace": "acme/orders", "ageMs": age_ms, "invocations": 1, "cpuMs": 0, "memoryMibSeconds": 0 });
        fixture.ok(Post, "/admin/v2/worker/usage", &json!([row]).to_string());
        assert_eq!(fixture.get("/admin/v2/tenants/acme/usage")["functionInvocations"], total);
    }
}

fn readable(fixture: &mut Fixture, caller: &Value, mut query: Value) -> (u16, Value) {
    query["caller"] = caller.to_string().into();
    let response = fixture.exec(Post, "/admin/v2/worker/readable", &query.to_string());
    (response.status, response.json())
}

#[test]
fn a_topic_is_readable_with_any_role_of_a_token_and_only_if_a_proxy_may_read_it_too() {
    let mut fixture = Fixture::seeded();
    fixture.ok(Put, "/admin/v2/persistent/acme/orders/t", "");
    for (caller, expected) in [
        (json!([["consumer", [], null], null]), [200, 404]),
        (json!([["stranger", ["consumer"], null], null]), [200, 404]),
        (json!([["producer", [], null], null]), [403, 403]),
        (json!([["super", [], null], ["producer", [], null]]), [403, 403]),
        (json!([["producer", [], null], ["consumer", [], null]]), [403, 403]),
        (json!(""), [400, 400]),
    ] {
        let status = |topic| readable(&mut fixture, &caller, json!({ "topic": topic })).0;
        assert_eq!(["acme/orders/t", "acme/orders/missing"].map(status), expected, "{caller}");
    }
}

#[test]
fn readable_topics_are_listed_in_pages_and_without_their_partitions() {
    let mut fixture = Fixture::seeded();
    let caller = json!([["analyst", [], null], null]);
    fixture.ok(Put, "/admin/v2/persistent/acme/orders/many/partitions", "120");
    fixture.ok(Put, "/admin/v2/persistent/acme/orders/t", "");
    for topic in ["many", "t"] {
        fixture.ok(Post, &format!("/admin/v2/persistent/acme/orders/{topic}/permissions/analyst"), r#"["consume"]"#);
    }
    let mut list = |query| readable(&mut fixture, &caller, query).1;
    let page = |name: &str, partitions: u32, has_more: bool| {
        let name = format!("persistent://acme/orders/{name}");
        json!({ "topics": [{ "name": name, "partitions": partitions }], "hasMore": has_more })
    };
    assert_eq!(list(json!({ "limit": 1 })), page("many", 120, true));
    assert_eq!(list(json!({ "after": "acme/orders/many" })), page("t", 0, false));
    assert_eq!(list(json!({ "namespaces": true })), json!({ "namespaces": ["acme/orders"] }));
}

#[test]
fn a_tenant_cannot_create_the_subscription_of_a_table() {
    let mut fixture = Fixture::seeded();
    fixture.ok(Put, "/admin/v2/namespaces/acme/without-tables", "");
    assert_eq!(create(&mut fixture, CATALOG), 204);
    fixture.set_role(Some("boss"));
    let mut status = |namespace, name| {
        fixture.exec(Put, &format!("/admin/v2/persistent/acme/{namespace}/t/subscription/{name}"), "").status
    };
    assert_eq!(status("orders", "__table_0123456789abcdef"), 403);
    assert_eq!(status("orders", "__table_own"), 204);
    assert_eq!(status("without-tables", "__table_0123456789abcdef"), 204);
}
