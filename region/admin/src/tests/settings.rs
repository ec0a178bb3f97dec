//! Settings at run time, and resource groups.

use super::bed::Bed;
use crate::Method::{Delete, Get, Post, Put};
use serde_json::json;
use tenancy::{BrokerDefaults, Given, RegionSetting};

const SETTINGS: &str = "/admin/v2/brokers/configuration";
const GROUP: &str = "/admin/v2/resourcegroups/gold";

#[track_caller]
fn assert_refused((status, reason): (u16, String), expected: u16, names: &str) {
    assert!(status == expected && reason.contains(names), "{status} {reason}");
}

#[test]
fn a_setting_holds_until_it_is_removed() {
    let mut bed = Bed::furnished();
    let shown = |bed: &mut Bed| {
        ["values", "runtime"].map(|part| bed.get(&format!("{SETTINGS}/{part}"))["allowAutoTopicCreation"].clone())
    };
    bed.ok(Post, &format!("{SETTINGS}/allowautotopiccreation/False"), "");
    assert_eq!(shown(&mut bed), [json!("False"), json!("false")]);
    bed.ok(Delete, &format!("{SETTINGS}/allowAutoTopicCreation"), "");
    assert_eq!(shown(&mut bed), [json!(null), json!("true")]);
}

#[test]
fn a_setting_that_would_not_hold_is_refused_with_the_reason() {
    let mut bed = Bed::furnished();
    for (given, reason) in [
        ("allowAutoTopicCreation/yes", "neither true nor false"),
        ("dispatchThrottlingRateInMsg/-5", "from 1 on"),
        ("maxTenants/99999999999", "32 bits"),
        ("defaultNumPartitions/0", "1 partition or more"),
        ("defaultNumberOfNamespaceBundles/99999999", "at most"),
        ("brokerDeleteInactiveTopicsMode/always", "delete_when_no_subscriptions"),
        ("subscriptionTypesEnabled/Shared,Other", "'Other'"),
        ("ttlDurationDefaultInSeconds/5", "restart"),
        ("superUserRoles/me", "who is trusted"),
        ("managedLedgerCacheSizeMB/5", "its own storage"),
    ] {
        assert_refused(bed.refused(Post, &format!("{SETTINGS}/{given}"), ""), 412, reason);
    }
    assert_eq!(bed.get(&format!("{SETTINGS}/values")), json!({}));
}

#[test]
fn every_setting_reads_what_it_shows_and_has_its_row_in_the_docs() {
    const PAGE: &str = include_str!("../../../../docs/settings.md");
    for RegionSetting { section, key, name, given, set, show } in RegionSetting::all() {
        let mut defaults = BrokerDefaults::standalone();
        let value = show(&defaults);
        assert_eq!(set(&mut defaults, &value), Ok(()), "{name}");
        let row = match given {
            Given::OwnFile => format!("| `{section}.{key}` | | {value} | |"),
            Given::AtStart => format!("| `{section}.{key}` | `{name}` | {value} | |"),
            Given::AtRunTime => format!("| `{section}.{key}` | `{name}` | {value} | yes |"),
        };
        assert!(PAGE.contains(&row), "docs/settings.md lacks {row}");
    }
}

#[test]
fn settings_bound_what_is_created() {
    let mut bed = Bed::furnished();
    bed.ok(Post, &format!("{SETTINGS}/defaultNumberOfNamespaceBundles/7"), "");
    for (setting, path, body, status) in [
        ("maxTenants", "/admin/v2/tenants/new", r#"{"allowedClusters":["east"]}"#, 412),
        ("maxNamespacesPerTenant", "/admin/v2/namespaces/acme/new", "", 412),
        ("maxNumPartitionsPerPartitionedTopic", "/admin/v2/persistent/acme/new/t/partitions", "2", 406),
    ] {
        bed.ok(Post, &format!("{SETTINGS}/{setting}/1"), "");
        assert_refused(bed.refused(Put, path, body), status, setting);
        bed.ok(Delete, &format!("{SETTINGS}/{setting}"), "");
        bed.ok(Put, path, body);
    }
    assert_eq!(bed.get("/admin/v2/namespaces/acme/new/bundles")["numBundles"], 7);
}

#[test]
fn a_region_that_creates_partitioned_topics_gives_them_one_partition_unless_it_says_more() {
    let mut bed = Bed::furnished();
    for (setting, partitions) in [("allowAutoTopicCreationType/partitioned", 1), ("defaultNumPartitions/3", 3)] {
        bed.ok(Post, &format!("{SETTINGS}/{setting}"), "");
        let path = format!("/admin/v2/persistent/acme/orders/new{partitions}/partitions?checkAllowAutoCreation=true");
        assert_eq!(bed.get(&path)["partitions"], partitions);
    }
}

#[test]
fn a_tenant_has_namespaces_in_its_allowed_clusters_only() {
    let mut bed = Bed::furnished();
    bed.ok(Put, "/admin/v2/clusters/far", r#"{"serviceUrl":"http://far.example:8080"}"#);
    let (path, clusters) = ("/admin/v2/namespaces/acme/orders/replication", r#"["east","far"]"#);
    assert_refused(bed.refused(Post, path, clusters), 403, "far");
    bed.ok(Post, "/admin/v2/tenants/acme", &format!(r#"{{"allowedClusters":{clusters}}}"#));
    bed.ok(Post, path, clusters);
}

#[test]
fn a_resource_group_keeps_the_rates_that_a_change_does_not_name() {
    let mut bed = Bed::furnished();
    assert_eq!(bed.refused(Get, GROUP, ""), (404, "ResourceGroup does not exist".to_owned()));
    bed.ok(Put, GROUP, r#"{"publishRateInMsgs":5}"#);
    bed.ok(Put, GROUP, r#"{"publishRateInMsgs":null,"dispatchRateInBytes":7}"#);
    for (body, status, names) in [
        (r#"{"dispatchRateInMsgs":1,"publishRateInMsgs":-2}"#, 412, "publishRateInMsgs"),
        (r#"{"publishRateInMsgs":3000000000}"#, 412, "2147483647"),
        (r#"{"publishRateInBytes":"many"}"#, 400, "whole number"),
        (r#"{"publishRate":1}"#, 400, "publishRateInMsgs"),
        ("", 400, "resource group"),
    ] {
        assert_refused(bed.refused(Put, GROUP, body), status, names);
    }
    let rates =
        json!({ "publishRateInMsgs": 5, "publishRateInBytes": -1, "dispatchRateInMsgs": -1, "dispatchRateInBytes": 7 });
    assert_eq!((bed.get(GROUP), bed.get("/admin/v2/resourcegroups")), (rates, json!(["gold"])));
}

#[test]
fn a_resource_group_in_use_is_not_deleted() {
    let (mut bed, attached) = (Bed::furnished(), "/admin/v2/namespaces/acme/orders/resourcegroup");
    assert_refused(bed.refused(Post, &format!("{attached}/gold"), ""), 412, "ResourceGroup does not exist");
    assert_refused(bed.refused(Put, "/admin/v2/namespaces/acme/new", r#"{"resource_group_name":"gold"}"#), 412, "gold");
    bed.ok(Put, GROUP, "{}");
    bed.ok(Post, &format!("{attached}/gold"), "");
    assert_refused(bed.refused(Delete, GROUP, ""), 412, "ResourceGroup is in use: namespace acme/orders");
    bed.ok(Delete, attached, "");
    bed.ok(Delete, GROUP, "");
    assert_eq!(bed.refused(Delete, GROUP, "").0, 404);
}

#[test]
fn a_tenant_admin_can_neither_join_nor_leave_a_resource_group() {
    let (mut bed, namespace) = (Bed::furnished(), "/admin/v2/namespaces/acme/orders/resourcegroup");
    let topic = "/admin/v2/persistent/acme/orders/t";
    bed.ok(Put, GROUP, "{}");
    bed.ok(Put, "/admin/v2/resourcegroups/silver", "{}");
    bed.ok(Put, topic, "");
    bed.ok(Post, &format!("{namespace}/gold"), "");
    bed.ok(Post, &format!("{topic}/resourceGroup"), r#""gold""#);
    bed.become_role(Some("boss"));
    for (method, path, body) in [
        (Delete, namespace.to_owned(), ""),
        (Post, namespace.to_owned(), r#""silver""#),
        (Put, "/admin/v2/namespaces/acme/new".to_owned(), r#"{"resource_group_name":"silver"}"#),
        (Post, format!("{topic}/resourceGroup"), r#""silver""#),
        (Post, format!("{topic}/resourceGroup?isGlobal=true"), r#""silver""#),
        (Delete, format!("{topic}/resourceGroup"), ""),
        (Delete, format!("{topic}/policies"), ""),
    ] {
        assert_refused(bed.refused(method, &path, body), 403, "only a super user");
    }
    assert_eq!(bed.refused(Post, &format!("{namespace}/silver"), "").0, 401);
    assert_eq!(bed.ok(Post, namespace, r#""gold""#).status, 204, "it changes nothing");
}
