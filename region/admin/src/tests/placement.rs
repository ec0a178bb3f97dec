//! Tests of isolation, failure domains, racks, affinity and resource quotas, from request to actual placement.

use super::fixture::Fixture;
use super::multi_node::TestCluster;
use crate::Method::{Delete, Get, Post, Put};
use base::NodeId;
use ledger::LedgerMetadata;
use managed::testing::Storage;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::time::Duration;
use tenancy::keys;

const POLICIES: &str = "/admin/v2/clusters/east/namespaceIsolationPolicies";
const NS: &str = "/admin/v2/namespaces/acme/orders";
const BUNDLE: &str = "0x00000000_0x40000000";

fn policy(primary: &str) -> Value {
    json!({ "namespaces": ["acme/.*"], "primary": [primary], "secondary": [],
        "auto_failover_policy": { "policy_type": "min_available", "parameters": { "min_limit": "1", "usage_threshold": "80" } } })
}

fn owned_by(node: u64) -> String {
    format!("/admin/v2/brokers/east/10.0.0.{node}:8080/ownedNamespaces")
}

#[test]
fn setting_a_policy_waits_for_its_bundles_and_forbids_moving_them_back() {
    let mut cluster = TestCluster::of(3, 1);
    (0..4).for_each(|at| cluster.assign(at, u64::from(at % 2) + 1, 1));
    let counts = |cluster: &mut TestCluster| {
        [1, 2, 3].map(|node| cluster.ok(2, Get, &owned_by(node), "").json().as_object().unwrap().len())
    };
    let mut policy = policy(r"10\.0\.0\.3");
    for (scope, then) in [("none", [2, 2, 0]), ("changed", [0, 0, 4])] {
        policy["unload_scope"] = scope.into();
        cluster.ok(1, Post, &format!("{POLICIES}/p"), &policy.to_string());
        assert_eq!(counts(&mut cluster), then, "{scope}");
    }
    let state = json!({ "broker_assignment": "primary", "is_controlled": true, "is_active": true });
    assert_eq!(cluster.ok(1, Get, &owned_by(3), "").json()[format!("acme/orders/{BUNDLE}")], state);
    let by_hand = cluster.exec(1, Put, &format!("{NS}/{BUNDLE}/unload?destinationBroker=10.0.0.1:8080"), "");
    assert!(by_hand.status == 412 && by_hand.reason().contains("isolation"), "{by_hand:?}");
    policy["primary"] = json!([".*[23]"]);
    for (scope, then) in [("changed", [0, 0, 4]), ("all_matching", [0, 2, 2])] {
        policy["unload_scope"] = scope.into();
        cluster.ok(1, Post, &format!("{POLICIES}/p"), &policy.to_string());
        assert_eq!(counts(&mut cluster), then, "{scope}");
    }
}

#[test]
fn lookups_report_a_policy_that_leaves_no_node_until_it_is_removed() {
    let mut fixture = Fixture::of_nodes(1).seed();
    fixture.ok(Post, &format!("{POLICIES}/p"), &policy("elsewhere").to_string());
    let (status, reason) = fixture.rejected(Get, "/lookup/v2/topic/persistent/acme/orders/t", "");
    assert!(status == 503 && reason.contains("isolation policies keep"), "{status} {reason}");
    fixture.ok(Delete, &format!("{POLICIES}/p"), "");
    fixture.get("/lookup/v2/topic/persistent/acme/orders/t");
}

#[test]
fn invalid_input_is_reported_and_not_stored() {
    let mut fixture = Fixture::seeded();
    let before = fixture.meta.clone();
    for (field, value, named) in [
        ("/primary", json!([]), "primary"),
        ("/primary", json!(["a)|(b"]), "not a valid regular expression"),
        ("/secondary", json!(["(?!a).*"]), "look-around"),
        ("/namespaces", json!(["(a{999}){999}"]), "simpler"),
        ("/namespaces", json!(["a".repeat(5_000)]), "4096 bytes"),
        ("/auto_failover_policy", json!(null), "min_available"),
        ("/auto_failover_policy/parameters/min_limit", json!(-1), "min_limit"),
    ] {
        let mut policy = policy("a");
        *policy.pointer_mut(field).unwrap() = value;
        let (status, reason) = fixture.rejected(Post, &format!("{POLICIES}/p"), &policy.to_string());
        assert!(status == 400 && reason.contains(named), "{status} {reason}");
    }
    for (path, body, code, named) in [
        ("resource-quotas", json!({ "memory": -1 }), 412, "memory"),
        ("clusters/east/failureDomains/d", json!({ "brokers": ["b".repeat(200_000)] }), 412, "128 KiB"),
        ("clusters/east/migrate?migrated=true", json!({ "serviceUrl": "http://a" }), 412, "switchover"),
        ("namespaces/acme/orders/antiAffinity", json!("a\nb"), 412, "one line"),
        ("brokers/shutdown?maxConcurrentUnloadPerSec=few", json!(null), 400, "whole number"),
    ] {
        let (status, reason) = fixture.rejected(Post, &format!("/admin/v2/{path}"), &body.to_string());
        assert!(status == code && reason.contains(named), "{path}: {status} {reason}");
    }
    fixture.ok(Post, "/admin/v2/clusters/east/migrate?migrated=false", "{}");
    assert_eq!(fixture.meta, before);
}

#[test]
fn the_members_of_a_group_are_shown_to_their_tenant_alone() {
    let mut fixture = Fixture::seeded();
    fixture.ok(Post, &format!("{NS}/antiAffinity"), "1.50");
    fixture.ok(Post, "/admin/v2/namespaces/globex/events/antiAffinity", r#""1.50""#);
    let members = "/admin/v2/namespaces/east/antiAffinity/1.50";
    assert_eq!(fixture.get(&format!("{members}?property=globex")), json!(["globex/events"]));
    fixture.set_role(Some("boss"));
    assert_eq!(fixture.get(&format!("{members}?tenant=acme")), json!(["acme/orders"]));
    assert_eq!(fixture.rejected(Get, &format!("{members}?tenant=globex"), "").0, 403);
}

/// Six nodes, of which the first serves all of `acme`.
fn six() -> Fixture {
    let mut fixture = Fixture::of_nodes(6).seed();
    fixture.storage = Storage::new(6);
    fixture.ok(Post, &format!("{POLICIES}/p"), &policy(".*1").to_string());
    (0..16).for_each(|topic| drop(fixture.ok(Put, &format!("/admin/v2/persistent/acme/orders/t{topic}"), "")));
    fixture
}

/// The bookies of the first ledgers of some topics that are loaded, and of some new ones.
fn ensembles(fixture: &mut Fixture) -> Vec<BTreeSet<NodeId>> {
    for topic in 12..20 {
        fixture.exec(Put, &format!("/admin/v2/persistent/acme/orders/t{topic}"), "");
        fixture.ok(Put, &format!("/admin/v2/persistent/acme/orders/t{topic}/subscription/s"), "");
    }
    let ledgers =
        fixture.meta.iter_prefix(keys::LEDGERS).map(|(_, found)| serde_json::from_slice(&found.value).unwrap());
    let all: Vec<_> = ledgers.map(|ledger: LedgerMetadata| ledger.bookies()).collect();
    assert_eq!(all.len(), 8);
    all
}

#[test]
fn new_ledgers_spread_over_racks_and_prefer_affinity_groups() {
    let racks = [("a", "x"), ("a", "x"), ("a", "spare"), ("a", "fast"), ("b", "fast"), ("c", "x")];
    let affinity = r#"{"bookkeeperAffinityGroupPrimary":"fast","bookkeeperAffinityGroupSecondary":"spare"}"#;
    for (affinity, always) in [("null", &[5, 6][..]), (affinity, &[3, 4, 5])] {
        let mut fixture = six();
        for (node, (rack, group)) in (1..).zip(racks) {
            let path = format!("/admin/v2/bookies/racks-info/10.0.0.{node}:8080?group={group}");
            fixture.ok(Post, &path, &json!({ "rack": rack }).to_string());
        }
        fixture.ok(Post, &format!("{NS}/persistence/bookieAffinity"), affinity);
        for ensemble in ensembles(&mut fixture) {
            assert!(always.iter().all(|node| ensemble.contains(&NodeId(*node))), "{ensemble:?}");
        }
    }
}

#[test]
fn a_bundle_with_a_large_quota_has_its_node_to_itself() {
    let mut cluster = TestCluster::of(2, 1);
    (0..4).for_each(|at| cluster.assign(at, 2, 1));
    cluster.ok(2, Post, &format!("/admin/v2/resource-quotas/acme/orders/{BUNDLE}"), r#"{"msgRateIn":50000}"#);
    cluster.ok(1, Put, &format!("{NS}/unload"), "");
    assert_eq!(cluster.ok(1, Get, &owned_by(2), "").json().as_object().unwrap().len(), 3);
}

#[test]
fn shutdown_unloads_bundles_at_the_requested_rate() {
    let mut fixture = six();
    assert_eq!(fixture.ok(Post, "/admin/v2/brokers/shutdown?maxConcurrentUnloadPerSec=1", "").status, 204);
    for left in (0..=4).rev() {
        assert_eq!(fixture.get(&owned_by(1)).as_object().unwrap().len(), left);
        fixture.advance(Duration::from_secs(1));
    }
}

#[test]
fn health_needs_no_tenant_and_waits_until_a_new_node_counts_as_alive() {
    let mut fixture = Fixture::node(1, 3);
    fixture.storage = Storage::new(3);
    let id = fixture.start(Get, "/admin/v2/brokers/health", "");
    assert_eq!(fixture.response_to(id), None);
    Fixture::records(3).into_iter().rev().for_each(|write| fixture.write(write));
    assert_eq!(fixture.response_to(id).unwrap().body, "ok");
    let other = fixture.exec(Get, "/admin/v2/brokers/health?brokerId=10.0.0.2:8080", "");
    assert_eq!((other.status, other.headers[0].1.as_str()), (307, "http://10.0.0.2:8080/admin/v2/brokers/health"));
    fixture.delete(keys::alive_key(NodeId(3)));
    assert_eq!(fixture.meta.iter_prefix(keys::LEDGERS).count(), 0, "nothing is left to repair");
    fixture.advance(Duration::from_secs(1));
    fixture.ok(Get, "/admin/v2/brokers/health", "");
    fixture.broker.set_isolated(fixture.now, true);
    assert_eq!(fixture.rejected(Get, "/admin/v2/brokers/health", "").0, 503);
    fixture.ok(Get, "/livez", "");
}

#[test]
fn unsupported_features_are_named() {
    let mut fixture = Fixture::seeded();
    for (method, path, named) in [
        (Post, "/admin/v3/functions/upload", "functions"),
        (Put, "/admin/v2/worker/rebalance", "functions"),
        (Get, "/proxy-stats/topics", "proxy"),
    ] {
        let (status, reason) = fixture.rejected(method, path, "");
        assert!(status == 501 && reason.contains(named), "{path}: {status} {reason}");
    }
}
