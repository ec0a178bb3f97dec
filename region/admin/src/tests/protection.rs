//! Tests of the endpoints for protected namespaces, and of what protection changes in the others.

use super::fixture::Fixture;
use crate::Method::{Delete, Post, Put};
use serde_json::{Value, json};

const PRIMARY: &str = "/admin/v2/meridian/geo/homes/acme/orders";
const MIRROR: &str = "/admin/v2/meridian/geo/tenants/acme";
const NAMESPACE: &str = "/admin/v2/namespaces/acme/orders";
const TOPIC: &str = "/admin/v2/persistent/acme/orders/t";

/// `acme/orders` is in `east` (local) and `west`, and has a topic.
fn fixture() -> Fixture {
    with_west(Fixture::seeded())
}

fn with_west(mut fixture: Fixture) -> Fixture {
    fixture.ok(Put, "/admin/v2/clusters/west", r#"{"brokerServiceUrl":"pulsar://west:6650","regionNumber":2}"#);
    fixture.ok(Post, MIRROR, r#"{"regions":["east","west"]}"#);
    fixture.ok(Post, &format!("{NAMESPACE}/replication"), r#"["east","west"]"#);
    fixture.ok(Put, TOPIC, "");
    fixture
}

fn settle(fixture: &mut Fixture, home: &str, protected: bool) -> String {
    let record = fixture.get(PRIMARY);
    json!({"do": "settle", "home": home, "protected": protected, "term": record["term"], "step": record["step"]})
        .to_string()
}

fn protect(fixture: &mut Fixture, home: &str) {
    let body = settle(fixture, home, true);
    fixture.ok(Post, PRIMARY, &body);
}

fn deletions(fixture: &mut Fixture) -> Value {
    fixture.get("/admin/v2/meridian/geo/check/acme/orders")["inventory"]["namespace"]["digests"]["deletions"].clone()
}

#[test]
fn i3_only_a_super_user_protects_and_protection_begins_without_earlier_deletions() {
    let mut fixture = fixture();
    let body = settle(&mut fixture, "east", true);
    fixture.set_role(Some("boss"));
    assert_eq!(fixture.rejected(Post, PRIMARY, &body).0, 403, "primaries I3");
    fixture.set_role(Some("super"));
    protect(&mut fixture, "east");
    fixture.ok(Delete, &format!("{TOPIC}?force=true"), "");
    assert_ne!(deletions(&mut fixture), json!(0));
    let body = settle(&mut fixture, "east", false);
    fixture.ok(Post, PRIMARY, &body);
    protect(&mut fixture, "east");
    assert_eq!(deletions(&mut fixture), json!(0), "primaries I3");
}

#[test]
fn i1_a_standby_refuses_what_it_would_follow_and_rebuilds_on_request() {
    let mut fixture = fixture();
    assert_eq!(fixture.rejected(Delete, &format!("{TOPIC}?rebuild=true"), "").0, 412);
    protect(&mut fixture, "west");
    for (method, path) in [(Delete, "?force=true"), (Delete, "/truncate"), (Post, "/terminate")] {
        let (status, reason) = fixture.rejected(method, &format!("{TOPIC}{path}"), "");
        assert!(status == 412 && reason.contains("mirrors region west"), "I1: {reason}");
    }
    fixture.ok(Delete, &format!("{TOPIC}?force=true&rebuild=true"), "");
    assert_eq!(deletions(&mut fixture), json!(0));
    assert_eq!(fixture.get("/admin/v2/meridian/geo/deleted/acme/orders"), json!({}));
}

#[test]
fn i2_a_protected_namespace_is_not_deleted() {
    let mut fixture = fixture();
    protect(&mut fixture, "east");
    for path in [format!("{NAMESPACE}?force=true"), "/admin/v2/tenants/acme?force=true".to_owned()] {
        let (status, reason) = fixture.rejected(Delete, &path, "");
        assert!(status == 412 && reason.contains("geo unprotect"), "I2: {reason}");
    }
}

#[test]
fn a_new_namespace_of_a_protected_tenant_joins_the_others() {
    let mut fixture = fixture();
    fixture.ok(Post, MIRROR, r#"{"regions":["east","west"],"primary":"east"}"#);
    protect(&mut fixture, "west");
    // Pulsar's tools know nothing of the mirror.
    fixture.ok(Post, "/admin/v2/tenants/acme", r#"{"allowedClusters":["east","west"]}"#);
    fixture.ok(Put, "/admin/v2/namespaces/acme/later", "");
    let record = fixture.get("/admin/v2/meridian/geo/homes/acme/later");
    assert_eq!((&record["home"], &record["protected"]), (&json!("west"), &json!(true)));
    assert_eq!(fixture.get("/admin/v2/namespaces/acme/later/replication"), json!(["east", "west"]));
    assert_eq!(fixture.get("/admin/v2/tenants/acme").get("mirror"), None);
}

#[test]
fn a_rate_of_a_protected_namespace_applies_in_all_regions() {
    let mut fixture = fixture();
    protect(&mut fixture, "east");
    fixture.ok(Post, &format!("{NAMESPACE}/publishRate"), r#"{"publishThrottlingRateInMsg":7}"#);
    assert_eq!(fixture.get(NAMESPACE)["publishMaxMessageRate"]["west"]["publishThrottlingRateInMsg"], json!(7));
    fixture.ok(Delete, &format!("{NAMESPACE}/publishRate"), "");
    assert_eq!(fixture.get(NAMESPACE)["publishMaxMessageRate"], json!({}));
}

#[test]
fn only_a_super_user_sees_the_accepted_credentials() {
    let mut fixture = fixture();
    for (role, is_shown) in [("super", true), ("boss", false)] {
        fixture.set_role(Some(role));
        let text = fixture.get("/admin/v2/meridian/geo/check/acme/orders").to_string();
        assert_eq!(text.contains("\"credentials\""), is_shown, "{role}: {text}");
    }
}

const FAILOVER: &str = "/admin/v2/meridian/geo/failover/acme/orders";
const START: &str = r#"{"do":"start","timeout_ms":5000}"#;

/// East is the primary, and its automatic failover is starting.
fn with_auto_failover() -> Fixture {
    let mut fixture = fixture();
    fixture.ok(Put, "/admin/v2/clusters/witness", r#"{"regionNumber":9,"witness":true}"#);
    assert!(fixture.rejected(Post, FAILOVER, START).1.contains("needs a protected namespace"));
    protect(&mut fixture, "east");
    fixture.ok(Post, FAILOVER, START);
    fixture
}

#[test]
fn a_tenant_admin_can_neither_change_an_automatic_failover_nor_replace_its_record() {
    let mut fixture = with_auto_failover();
    let record = fixture.get(PRIMARY);
    fixture.set_role(Some("boss"));
    assert_eq!(fixture.rejected(Post, FAILOVER, r#"{"do":"pause"}"#).0, 401);
    let without = json!({"do": "learn", "record": {"term": 9, "home": "east", "protected": true}});
    fixture.ok(Post, PRIMARY, &without.to_string());
    assert_eq!(fixture.get(PRIMARY), record);
}

#[test]
fn a_witness_is_no_region_and_stays_while_it_votes() {
    let mut fixture = with_auto_failover();
    assert!(!fixture.get("/admin/v2/clusters").to_string().contains("witness"));
    assert_eq!(fixture.rejected(Put, "/admin/v2/tenants/other", r#"{"allowedClusters":["witness"]}"#).0, 412);
    assert_eq!(fixture.rejected(Post, "/admin/v2/clusters/west", r#"{"witness":true}"#).0, 409);
    assert!(fixture.rejected(Delete, "/admin/v2/clusters/witness", "").1.contains("pause-failover"));
    fixture.ok(Post, FAILOVER, r#"{"do":"pause"}"#);
    fixture.ok(Delete, "/admin/v2/clusters/witness", "");
    assert!(fixture.rejected(Post, FAILOVER, r#"{"do":"resume"}"#).1.contains("add-witness"));
}

#[test]
fn a_later_namespace_of_a_protected_tenant_gets_its_automatic_failover() {
    let mut fixture = with_auto_failover();
    fixture.ok(Post, MIRROR, r#"{"regions":["east","west"],"primary":"east"}"#);
    fixture.ok(Put, "/admin/v2/namespaces/acme/later", "");
    let auto = &fixture.get("/admin/v2/meridian/geo/homes/acme/later")["auto_failover"];
    assert_eq!((&auto["timeout_ms"], &auto["voters"]), (&json!(5000), &json!(["east", "west", "witness"])));
}

#[test]
fn a_later_namespace_that_cannot_get_the_automatic_failover_of_its_tenant_is_refused() {
    let mut fixture = with_auto_failover();
    fixture.ok(Post, MIRROR, r#"{"regions":["east","west"],"primary":"east"}"#);
    fixture.ok(Post, FAILOVER, r#"{"do":"pause"}"#);
    fixture.ok(Delete, "/admin/v2/clusters/witness", "");
    let (status, reason) = fixture.rejected(Put, "/admin/v2/namespaces/acme/later", "");
    assert!(status == 412 && reason.contains("add-witness"), "{reason}");
}

#[test]
fn a_later_namespace_needs_a_lease_and_keeps_its_regions_until_it_is_paused() {
    let mut fixture = with_auto_failover();
    let later = "/admin/v2/namespaces/acme/later";
    fixture.ok(Post, MIRROR, r#"{"regions":["east","west"],"primary":"east"}"#);
    fixture.ok(Put, later, "");
    fixture.ok(Put, "/admin/v2/persistent/acme/later/t", "");
    for path in ["/readyz/primary/acme/later", "/topics/persistent/acme/later/t/keys/k"] {
        assert_eq!(fixture.rejected(crate::Method::Get, path, "").0, 503, "{path}");
    }
    let replication = format!("{later}/replication");
    assert!(fixture.rejected(Post, &replication, r#"["east"]"#).1.contains("pause-failover"));
    fixture.ok(Post, "/admin/v2/meridian/geo/failover/acme/later", r#"{"do":"pause","force":true}"#);
    fixture.ok(Post, &replication, r#"["east"]"#);
}

#[test]
fn the_removal_of_the_last_standby_warns_that_the_automatic_failover_has_ended() {
    let mut fixture = with_auto_failover();
    let replication = format!("{NAMESPACE}/replication");
    assert_eq!(fixture.ok(Post, &replication, r#"["east","west"]"#).warnings(), [""; 0]);
    let response = fixture.ok(Post, &replication, r#"["east"]"#);
    assert!(matches!(response.warnings()[..], [only] if only.contains("acme/orders no longer works")));
}

#[test]
fn an_update_of_a_voter_warns_if_it_may_disarm_the_automatic_failover() {
    let mut fixture = with_auto_failover();
    let mut update = |cluster: &str, body: &str| {
        fixture.ok(Post, &format!("/admin/v2/clusters/{cluster}"), body).warnings().concat()
    };
    assert_eq!(update("west", r#"{"brokerServiceUrl":"pulsar://moved:6650"}"#), "");
    assert!(update("west", r#"{"serviceUrl":"http://west:8080"}"#).contains("can no longer redirect clients"));
    let moved = r#"{"replicatorUrl":"quic://moved:6660"}"#;
    assert!(update("witness", moved).contains("acme/orders, which may no longer work"));
    assert_eq!(update("witness", moved), "");
}

#[test]
fn the_check_the_status_and_the_console_get_the_same_verdict() {
    let mut fixture = with_auto_failover();
    let verdicts = fixture.get("/admin/v2/meridian/geo/failover?verdicts=true")["verdicts"]["acme/orders"].clone();
    let blocker = &verdicts[0]["blockers"][0];
    assert!(blocker["what"].as_str().unwrap().contains("no majority of the voters has confirmed"), "{verdicts}");
    assert_eq!(fixture.get("/admin/v2/meridian/console/lags")["namespaces"][0]["verdicts"], verdicts);

    let primary: parity::Readiness =
        serde_json::from_value(fixture.get("/admin/v2/meridian/geo/check/acme/orders")).unwrap();
    let mut standby = primary.clone();
    standby.inventory.region.name = base::RegionName::parse("west").unwrap();
    assert_eq!(json!(parity::Verdict::between(&primary, &standby).blockers), json!([blocker]));
}

const EMPTIED: &str = "/admin/v2/meridian/geo/emptied";

fn mark_emptied(fixture: &mut Fixture) {
    fixture.put("/emptied/acme/orders".to_owned(), "true".into());
    assert_eq!(fixture.get(EMPTIED), json!(["acme/orders"]));
}

#[test]
fn an_emptied_region_becomes_the_primary_only_after_a_super_user_has_started_it_fresh() {
    let mut fixture = fixture();
    protect(&mut fixture, "west");
    mark_emptied(&mut fixture);
    let take = r#"{"do":"take","home":"east","term":0,"step":1}"#;
    assert!(fixture.rejected(Post, PRIMARY, take).1.contains("geo start-fresh"));

    fixture.set_role(Some("boss"));
    assert_eq!(fixture.rejected(Delete, &format!("{EMPTIED}/acme/orders"), "").0, 401);
    fixture.set_role(Some("super"));
    for _ in 0..2 {
        fixture.ok(Delete, &format!("{EMPTIED}/acme/orders"), "");
    }
    fixture.ok(Post, PRIMARY, take);
}

#[test]
fn no_route_of_an_emptied_region_reports_a_topic_group_or_subject_as_missing() {
    let names_data = |pattern: &str| {
        pattern.contains(":namespace")
            && [":domain", ":topic", ":group", ":subject"].iter().any(|name| pattern.contains(name))
    };
    for (primary, has_namespace) in [("east", true), ("east", false), ("west", true)] {
        let mut replaced = 0;
        let routes = crate::router::routes::all().filter(|route| names_data(route.pattern));
        for route in routes.filter(|route| primary == "east" || !route.pattern.contains("meridian/geo/")) {
            let mut fixture = with_west(Fixture::seeded());
            protect(&mut fixture, primary);
            mark_emptied(&mut fixture);
            if !has_namespace {
                fixture.delete(tenancy::keys::namespace_key(&base::NamespaceName::new("acme", "orders").unwrap()));
            }
            let path = format!("{}/", super::matrix::path_of(route)).replace("/t/", "/lost/");
            let status = fixture.call(route.method, &path, "").map(|response| response.status);
            assert_ne!(status, Some(404), "dispatch I3: {:?} {path}", route.method);
            replaced += usize::from(status == Some(503));
        }
        assert!(replaced > 50, "{replaced}");
    }
}

#[test]
fn an_emptied_region_does_not_start_fresh_while_a_connected_region_has_the_data() {
    let mut fixture = fixture();
    protect(&mut fixture, "west");
    mark_emptied(&mut fixture);
    let region = base::RegionName::parse("west").unwrap();
    fixture.feed_broker(api::io::BrokerInput::Region(api::io::RegionEvent::Up { region }));
    assert!(fixture.rejected(Delete, &format!("{EMPTIED}/acme/orders"), "").1.contains("geo remove-region east"));
    assert_eq!(fixture.get(EMPTIED), json!(["acme/orders"]));
}

#[test]
fn a_restored_primary_of_exact_copies_starts_fresh_with_a_failover_to_itself() {
    let mut fixture = fixture();
    protect(&mut fixture, "east");
    fixture.ok(Put, "/admin/v2/persistent/acme/orders/restored", "");
    let mut record = fixture.get(PRIMARY);
    record["copies"] = json!({});
    fixture.put("/homes/acme/orders".to_owned(), record.to_string().into());
    mark_emptied(&mut fixture);
    let region = base::RegionName::parse("west").unwrap();
    fixture.feed_broker(api::io::BrokerInput::Region(api::io::RegionEvent::Up { region }));

    fixture.ok(Delete, &format!("{EMPTIED}/acme/orders"), "");
    let record = fixture.get(PRIMARY);
    assert_eq!((&record["home"], &record["copies"]["gaps"]), (&json!("east"), &json!(tenancy::FAILOVER_GAP)));
    assert_eq!(fixture.get(EMPTIED), json!([]));
}

#[test]
fn a_switchover_between_two_regions_lets_new_topics_start_at_zero_again() {
    let mut fixture = fixture();
    protect(&mut fixture, "east");
    let mut record = fixture.get(PRIMARY);
    record["copies"] = json!({"gaps": 7});
    fixture.put("/homes/acme/orders".to_owned(), record.to_string().into());
    let leave = json!({"do": "leave", "to": "west", "term": record["term"], "step": record["step"]});
    assert_eq!(fixture.ok(Post, PRIMARY, &leave.to_string()).json()["copies"]["closed_gaps"], 0);
    let body = settle(&mut fixture, "west", true);
    assert_eq!(fixture.ok(Post, PRIMARY, &body).json()["copies"]["closed_gaps"], 7);
}

#[test]
fn local_policies_and_properties_get_versions_once_every_node_keeps_them() {
    let wide = "/admin/v2/persistent/acme/orders/wide";
    let name = base::TopicName::parse("persistent://acme/orders/wide").unwrap();
    let mut fixture = with_west(Fixture::of_nodes(1).seed());
    fixture.ok(Put, &format!("{wide}/partitions"), "2");
    let change = |fixture: &mut Fixture, value: u32| {
        fixture.ok(Post, &format!("{wide}/maxProducers?isGlobal=false"), &value.to_string());
        fixture.ok(Put, &format!("{wide}/properties"), &json!({ "owner": value.to_string() }).to_string());
        let directory = &fixture.broker.core().directory;
        let of_policies = &directory.topic_policies(&name).unwrap().local_history;
        [of_policies, &directory.partitioned(&name).unwrap().property_history].map(|history| !history.is_empty())
    };
    assert_eq!(change(&mut fixture, 1), [false; 2], "the namespace is not protected");

    let older = membership::NodeRecord { newest_format: Some(18), ..Default::default() };
    fixture.put(tenancy::keys::node_key(base::NodeId(1)), older.encode());
    protect(&mut fixture, "east");
    assert_eq!(change(&mut fixture, 2), [false; 2], "mirrored_settings I1");

    let upgraded = membership::NodeRecord { newest_format: Some(20), ..older };
    fixture.put(tenancy::keys::node_key(base::NodeId(1)), upgraded.encode());
    assert_eq!(change(&mut fixture, 3), [true; 2]);
}

#[test]
fn a_forced_deletion_of_schemas_leaves_only_its_marker() {
    let path = "/admin/v2/schemas/acme/orders/t/schema";
    let name = base::TopicName::parse("persistent://acme/orders/t").unwrap();
    let mut fixture = fixture();
    protect(&mut fixture, "east");
    fixture.ok(Post, path, r#"{"type":"STRING"}"#);
    let erased = fixture.get(path)["version"].as_u64().unwrap();
    for _ in 0..2 {
        fixture.ok(Delete, &format!("{path}?force=true"), "");
        let versions = fixture.broker.core().schemas.versions(&name).unwrap();
        assert_eq!(
            Vec::from_iter(versions.values().map(|one| (one.version, one.is_erasure()))),
            [(erased + 1000, true)]
        );
    }
    assert_eq!(fixture.rejected(crate::Method::Get, &format!("{path}/{erased}"), "").0, 404);

    fixture.ok(Post, path, r#"{"type":"INT32"}"#);
    assert_eq!(fixture.get(path)["version"], erased + 2000, "no number is used again");
}
