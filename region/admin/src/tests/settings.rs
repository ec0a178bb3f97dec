//! Settings at run time, and resource groups.

use super::fixture::Fixture;
use crate::Method::{Delete, Get, Post, Put};
use serde_json::json;
use tenancy::{BrokerDefaults, RegionSetting};

const SETTINGS: &str = "/admin/v2/brokers/configuration";
const GROUP: &str = "/admin/v2/resourcegroups/gold";

#[track_caller]
fn assert_rejected((status, reason): (u16, String), expected: u16, names: &str) {
    assert!(status == expected && reason.contains(names), "{status} {reason}");
}

#[test]
fn a_setting_applies_until_it_is_removed() {
    let mut fixture = Fixture::seeded();
    let shown = |fixture: &mut Fixture| {
        ["values", "runtime"].map(|part| fixture.get(&format!("{SETTINGS}/{part}"))["allowAutoTopicCreation"].clone())
    };
    fixture.ok(Post, &format!("{SETTINGS}/allowautotopiccreation/False"), "");
    assert_eq!(shown(&mut fixture), [json!("False"), json!("false")]);
    fixture.ok(Delete, &format!("{SETTINGS}/allowAutoTopicCreation"), "");
    assert_eq!(shown(&mut fixture), [json!(null), json!("true")]);
}

#[test]
fn an_invalid_setting_is_rejected_with_the_reason() {
    let mut fixture = Fixture::seeded();
    for (given, reason) in [
        ("allowAutoTopicCreation/yes", "neither true nor false"),
        ("dispatchThrottlingRateInMsg/-5", "from 1 on"),
        ("maxTenants/99999999999", "32 bits"),
        ("defaultNumPartitions/0", "1 partition or more"),
        ("defaultNumberOfNamespaceBundles/99999999", "at most"),
        ("brokerDeleteInactiveTopicsMode/always", "delete_when_no_subscriptions"),
        ("subscriptionTypesEnabled/Shared,Other", "'Other'"),
        ("ttlDurationDefaultInSeconds/5", "restart"),
        ("superUserRoles/me", "security settings"),
        ("managedLedgerCacheSizeMB/5", "its own storage"),
    ] {
        assert_rejected(fixture.rejected(Post, &format!("{SETTINGS}/{given}"), ""), 412, reason);
    }
    assert_eq!(fixture.get(&format!("{SETTINGS}/values")), json!({}));
}

#[test]
fn every_setting_round_trips() {
    for RegionSetting { name, set, show, .. } in RegionSetting::all() {
        let mut defaults = BrokerDefaults::standalone();
        let value = show(&defaults);
        assert_eq!(set(&mut defaults, &value), Ok(()), "{name}");
    }
}

#[test]
fn settings_bound_what_is_created() {
    let mut fixture = Fixture::seeded();
    fixture.ok(Post, &format!("{SETTINGS}/defaultNumberOfNamespaceBundles/7"), "");
    for (setting, path, body, status) in [
        ("maxTenants", "/admin/v2/tenants/new", r#"{"allowedClusters":["east"]}"#, 412),
        ("maxNamespacesPerTenant", "/admin/v2/namespaces/acme/new", "", 412),
        ("maxNumPartitionsPerPartitionedTopic", "/admin/v2/persistent/acme/new/t/partitions", "2", 406),
    ] {
        fixture.ok(Post, &format!("{SETTINGS}/{setting}/1"), "");
        assert_rejected(fixture.rejected(Put, path, body), status, setting);
        fixture.ok(Delete, &format!("{SETTINGS}/{setting}"), "");
        fixture.ok(Put, path, body);
    }
    assert_eq!(fixture.get("/admin/v2/namespaces/acme/new/bundles")["numBundles"], 7);
}

#[test]
fn a_region_that_creates_partitioned_topics_gives_them_one_partition_unless_it_says_more() {
    let mut fixture = Fixture::seeded();
    for (setting, partitions) in [("allowAutoTopicCreationType/partitioned", 1), ("defaultNumPartitions/3", 3)] {
        fixture.ok(Post, &format!("{SETTINGS}/{setting}"), "");
        let path = format!("/admin/v2/persistent/acme/orders/new{partitions}/partitions?checkAllowAutoCreation=true");
        assert_eq!(fixture.get(&path)["partitions"], partitions);
    }
}

#[test]
fn a_tenant_has_namespaces_in_its_allowed_clusters_only() {
    let mut fixture = Fixture::seeded();
    fixture.ok(Put, "/admin/v2/clusters/far", r#"{"serviceUrl":"http://far.example:8080"}"#);
    let path = "/admin/v2/namespaces/acme/orders/replication";
    let clusters = r#"["east","far"]"#;
    assert_rejected(fixture.rejected(Post, path, clusters), 403, "far");
    fixture.ok(Post, "/admin/v2/tenants/acme", &format!(r#"{{"allowedClusters":{clusters}}}"#));
    fixture.ok(Post, path, clusters);
}

#[test]
fn a_resource_group_keeps_the_rates_that_a_change_does_not_name() {
    let mut fixture = Fixture::seeded();
    assert_eq!(fixture.rejected(Get, GROUP, ""), (404, "ResourceGroup does not exist".to_owned()));
    fixture.ok(Put, GROUP, r#"{"publishRateInMsgs":5}"#);
    fixture.ok(Put, GROUP, r#"{"publishRateInMsgs":null,"dispatchRateInBytes":7}"#);
    for (body, status, names) in [
        (r#"{"dispatchRateInMsgs":1,"publishRateInMsgs":-2}"#, 412, "publishRateInMsgs"),
        (r#"{"publishRateInMsgs":3000000000}"#, 412, "2147483647"),
        (r#"{"publishRateInBytes":"many"}"#, 400, "whole number"),
        (r#"{"publishRate":1}"#, 400, "publishRateInMsgs"),
        ("", 400, "resource group"),
    ] {
        assert_rejected(fixture.rejected(Put, GROUP, body), status, names);
    }
    let rates =
        json!({ "publishRateInMsgs": 5, "publishRateInBytes": -1, "dispatchRateInMsgs": -1, "dispatchRateInBytes": 7 });
    assert_eq!((fixture.get(GROUP), fixture.get("/admin/v2/resourcegroups")), (rates, json!(["gold"])));
}

#[test]
fn a_resource_group_in_use_is_not_deleted() {
    let mut fixture = Fixture::seeded();
    let attached = "/admin/v2/namespaces/acme/orders/resourcegroup";
    assert_rejected(fixture.rejected(Post, &format!("{attached}/gold"), ""), 412, "ResourceGroup does not exist");
    assert_rejected(
        fixture.rejected(Put, "/admin/v2/namespaces/acme/new", r#"{"resource_group_name":"gold"}"#),
        412,
        "gold",
    );
    fixture.ok(Put, GROUP, "{}");
    fixture.ok(Post, &format!("{attached}/gold"), "");
    assert_rejected(fixture.rejected(Delete, GROUP, ""), 412, "ResourceGroup is in use: namespace acme/orders");
    fixture.ok(Delete, attached, "");
    fixture.ok(Delete, GROUP, "");
    assert_eq!(fixture.rejected(Delete, GROUP, "").0, 404);
}

#[test]
fn a_tenant_admin_can_neither_join_nor_leave_a_resource_group() {
    let mut fixture = Fixture::seeded();
    let namespace = "/admin/v2/namespaces/acme/orders/resourcegroup";
    let topic = "/admin/v2/persistent/acme/orders/t";
    fixture.ok(Put, GROUP, "{}");
    fixture.ok(Put, "/admin/v2/resourcegroups/silver", "{}");
    fixture.ok(Put, topic, "");
    fixture.ok(Post, &format!("{namespace}/gold"), "");
    fixture.ok(Post, &format!("{topic}/resourceGroup"), r#""gold""#);
    fixture.set_role(Some("boss"));
    for (method, path, body) in [
        (Delete, namespace.to_owned(), ""),
        (Post, namespace.to_owned(), r#""silver""#),
        (Put, "/admin/v2/namespaces/acme/new".to_owned(), r#"{"resource_group_name":"silver"}"#),
        (Post, format!("{topic}/resourceGroup"), r#""silver""#),
        (Post, format!("{topic}/resourceGroup?isGlobal=true"), r#""silver""#),
        (Delete, format!("{topic}/resourceGroup"), ""),
        (Delete, format!("{topic}/policies"), ""),
    ] {
        assert_rejected(fixture.rejected(method, &path, body), 403, "only a super user");
    }
    assert_eq!(fixture.rejected(Post, &format!("{namespace}/silver"), "").0, 401);
    assert_eq!(fixture.ok(Post, namespace, r#""gold""#).status, 204, "it changes nothing");
}
