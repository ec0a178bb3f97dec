//! Tests of namespaces and their policies.

use super::fixture::Fixture;
use crate::Method::{Delete, Get, Post, Put};
use crate::policies::namespace_policies::TABLE;
use crate::policies::policy::{Setter, Shape};
use serde_json::{Value, json};

const NS: &str = "/admin/v2/namespaces/acme/orders";

#[test]
fn namespaces_are_created_listed_read_and_deleted() {
    let mut fixture = Fixture::seeded();
    fixture.ok(Put, "/admin/v2/namespaces/acme/more", r#"{"bundles":{"numBundles":2},"unknown":1}"#);
    assert_eq!(fixture.get("/admin/v2/namespaces/acme"), json!(["acme/more", "acme/orders"]));
    let policies = fixture.get("/admin/v2/namespaces/acme/more");
    assert_eq!(policies["replication_clusters"], json!(["east"]));
    assert_eq!(policies["bundles"]["numBundles"], json!(2));
    assert_eq!(policies["schema_compatibility_strategy"], json!("UNDEFINED"));
    assert!(!policies.as_object().unwrap().contains_key("retention_policies"));
    assert_eq!(fixture.rejected(Put, "/admin/v2/namespaces/acme/more", "").0, 409);
    assert_eq!(fixture.rejected(Put, "/admin/v2/namespaces/nobody/x", "").0, 404);
    assert_eq!(fixture.rejected(Put, "/admin/v2/namespaces/acme/x", r#"{"replication_clusters":["nowhere"]}"#).0, 403);
    fixture.ok(Delete, "/admin/v2/namespaces/acme/more", "");
    assert_eq!(fixture.rejected(Get, "/admin/v2/namespaces/acme/more", "").0, 404);
    assert_eq!(fixture.rejected(Delete, "/admin/v2/namespaces/acme/more", "").0, 404);
}

#[test]
fn a_new_namespace_inherits_no_schema_of_an_unfinished_deletion() {
    let mut fixture = Fixture::seeded();
    let schema = "/admin/v2/schemas/acme/orders/paid/schema";
    fixture.ok(Post, schema, r#"{"type":"STRING","schema":"","properties":{}}"#);
    assert_eq!(fixture.rejected(Put, NS, "").0, 409);
    fixture.get(schema);
    fixture.delete(tenancy::keys::namespace_key(&base::NamespaceName::parse("acme/orders").unwrap()));
    fixture.ok(Put, NS, "");
    assert_eq!(fixture.rejected(Get, schema, "").0, 404);
}

#[test]
fn the_namespace_of_the_transaction_coordinators_is_not_deleted_once_they_are_used() {
    let mut fixture = Fixture::seeded();
    fixture.ok(Put, "/admin/v2/tenants/pulsar", r#"{"allowedClusters": ["east"]}"#);
    fixture.ok(Put, "/admin/v2/namespaces/pulsar/system", "");
    fixture.ok(Put, "/admin/v2/persistent/pulsar/system/other", "");
    fixture.ok(Delete, "/admin/v2/namespaces/pulsar/system?force=true", "");
    fixture.ok(Put, "/admin/v2/namespaces/pulsar/system", "");
    fixture.get("/admin/v3/transactions/coordinatorStats");
    let (status, reason) = fixture.rejected(Delete, "/admin/v2/namespaces/pulsar/system?force=true", "");
    assert_eq!((status, reason.contains("transactionCoordinatorEnabled")), (412, true), "{reason}");
}

#[test]
fn consumer_groups_are_not_listed_and_are_deleted_with_their_namespace() {
    let mut fixture = Fixture::seeded();
    fixture.ok(Put, &format!("/admin/v2/persistent/acme/orders/{}", api::group::COORDINATOR_TOPIC), "");
    assert_eq!(fixture.get("/admin/v2/persistent/acme/orders"), json!([]));
    fixture.ok(Delete, NS, "");
    for prefix in ["/topics/acme/", "/ml/acme/", "/namespaces/acme/"] {
        assert_eq!(fixture.meta.iter_prefix(prefix).count(), 0, "{prefix}");
    }
}

#[test]
fn a_namespace_with_topics_is_deleted_only_by_force() {
    let mut fixture = Fixture::seeded();
    fixture.ok(Put, "/admin/v2/persistent/acme/orders/t", "");
    fixture.ok(Put, "/admin/v2/persistent/acme/orders/t/subscription/s", "");
    fixture.ok(Put, "/admin/v2/persistent/acme/orders/p/partitions", "3");
    fixture.ok(Post, "/admin/v2/persistent/acme/orders/t/maxProducers", "3");
    let (status, reason) = fixture.rejected(Delete, NS, "");
    assert_eq!(status, 409);
    assert!(reason.contains("acme/orders") && reason.contains("force"), "{reason}");
    fixture.ok(Delete, &format!("{NS}?force=true"), "");
    assert_eq!(fixture.get("/admin/v2/namespaces/acme"), json!([]));
    for family in ["/topics/", "/partitioned/", "/topic-policies/", "/schemas/", "/ml/", "/namespaces/"] {
        let prefix = format!("{family}acme/");
        let left: Vec<&str> = fixture.meta.iter_prefix(&prefix).map(|(key, _)| key).collect();
        assert!(left.is_empty(), "{left:?}");
    }
}

#[test]
fn every_write_raises_the_version_and_names_the_writer() {
    let mut fixture = Fixture::seeded();
    let record = |fixture: &Fixture| -> Value {
        serde_json::from_slice(&fixture.meta.get("/namespaces/acme/orders").unwrap().value).unwrap()
    };
    let before = record(&fixture)["version"].as_u64().unwrap();
    fixture.ok(Post, &format!("{NS}/messageTTL"), "60");
    fixture.ok(Delete, &format!("{NS}/messageTTL"), "");
    assert_eq!(record(&fixture)["version"], json!(before + 2));
    assert_eq!(record(&fixture)["writer"], json!("east"));
}

/// A valid value for each policy.
fn sample(path: &str, shape: Shape) -> Value {
    match (path, shape) {
        ("subscriptionAuthMode", _) => json!("Prefix"),
        ("schemaCompatibilityStrategy", _) => json!("FULL"),
        ("schemaAutoUpdateCompatibilityStrategy", _) => json!("Backward"),
        ("autoTopicCreation", _) => {
            json!({"allowAutoTopicCreation": true, "topicType": "partitioned", "defaultNumPartitions": 3})
        }
        ("persistence", _) => json!({
            "bookkeeperEnsemble": 1, "bookkeeperWriteQuorum": 1, "bookkeeperAckQuorum": 1,
            "managedLedgerMaxMarkDeleteRate": 0.0
        }),
        ("retention", _) => json!({"retentionTimeInMinutes": 10, "retentionSizeInMB": 20}),
        ("entryFilters", _) => json!({"entryFilterNames": "jms"}),
        ("geoDurability", _) => json!({"mode": "bounded", "seconds": 1}),
        ("storageClass", _) => json!("disk"),
        (_, Shape::Number { .. }) => json!(7),
        (_, Shape::Flag) => json!(true),
        (_, Shape::Text | Shape::Name) => json!("text"),
        (_, Shape::List) => json!(["Exclusive", "Shared"]),
        (_, Shape::Object) => json!({}),
    }
}

#[test]
fn every_policy_is_unset_set_read_and_removed() {
    let mut fixture = Fixture::seeded();
    fixture.ok(Put, "/admin/v2/resourcegroups/text", "{}");
    for policy in TABLE {
        let path = format!("{NS}/{}", policy.path);
        let unset = fixture.ok(Get, &path, "");
        let value = sample(policy.path, policy.shape);
        let (setter, other) = if policy.setter == Setter::Post { (Post, Put) } else { (Put, Post) };
        assert_eq!(fixture.rejected(other, &path, &value.to_string()).0, 405, "{path}");
        assert_eq!(fixture.ok(setter, &path, &value.to_string()).status, 204, "{path}");
        let read =
            if policy.shape == Shape::Name { fixture.ok(Get, &path, "").body.into() } else { fixture.get(&path) };
        match (&read, &value) {
            (Value::Object(read), Value::Object(value)) => {
                assert!(value.iter().all(|(key, own)| read.get(key) == Some(own)), "{path}: {read:?}");
            }
            _ => assert_eq!(read, value, "{path}"),
        }
        assert_eq!(fixture.ok(Delete, &path, "").status, 204, "{path}");
        assert_eq!(fixture.ok(Get, &path, ""), unset, "{path}");
    }
    assert_eq!(fixture.rejected(Get, &format!("{NS}/nonsense"), "").0, 404);
}

#[test]
fn the_texts_that_clients_compare_are_literal() {
    let mut fixture = Fixture::seeded();
    let creation =
        |detail: &str| format!("Invalid configuration for autoTopicCreationOverride. the detail is {detail}");
    let path = format!("{NS}/autoTopicCreation");
    for (body, detail) in [
        (
            r#"{"allowAutoTopicCreation":true,"topicType":"partitioned"}"#,
            "[defaultNumPartitions] cannot be null when the type is partitioned.",
        ),
        (
            r#"{"allowAutoTopicCreation":true,"topicType":"partitioned","defaultNumPartitions":0}"#,
            "[defaultNumPartitions] cannot be less than 1 for partition type.",
        ),
        (
            r#"{"allowAutoTopicCreation":true,"topicType":"non-partitioned","defaultNumPartitions":1}"#,
            "[defaultNumPartitions] is not allowed to be set when the type is non-partition.",
        ),
    ] {
        assert_eq!(fixture.rejected(Post, &path, body), (412, creation(detail)));
    }
    fixture.ok(Post, &path, r#"{"allowAutoTopicCreation":false,"topicType":""}"#);
    for (tenant, text) in [("acme/none", "Namespace does not exist"), ("none/none", "Tenant does not exist")] {
        let base = format!("/admin/v2/namespaces/{tenant}");
        let body = r#"{"allowAutoTopicCreation":false}"#;
        assert_eq!(fixture.rejected(Post, &format!("{base}/autoTopicCreation"), body), (404, text.to_owned()));
        assert_eq!(
            fixture.rejected(Put, &format!("{base}/schemaCompatibilityStrategy"), "\"FULL\""),
            (404, text.to_owned())
        );
    }
    for (method, policy, body, text) in [
        (Post, "subscriptionExpirationTime", "-1", "Invalid value for subscription expiration time"),
        (Post, "maxTopicsPerNamespace", "-1", "maxTopicsPerNamespace must be 0 or more"),
    ] {
        assert_eq!(fixture.rejected(method, &format!("{NS}/{policy}"), body), (412, text.to_owned()));
    }
}

#[test]
fn invalid_policy_values_are_rejected() {
    let mut fixture = Fixture::seeded();
    let quorum = r#"{"bookkeeperEnsemble":1,"bookkeeperWriteQuorum":2,"bookkeeperAckQuorum":1}"#;
    assert_eq!(fixture.rejected(Post, &format!("{NS}/persistence"), quorum).0, 400);
    assert_eq!(fixture.rejected(Post, &format!("{NS}/deduplication"), "7").0, 400);
    assert_eq!(fixture.rejected(Post, &format!("{NS}/subscriptionTypesEnabled"), r#"["Odd"]"#).0, 400);
    fixture.ok(Post, &format!("{NS}/retention"), r#"{"retentionTimeInMinutes":10,"retentionSizeInMB":1}"#);
    assert_eq!(fixture.rejected(Post, &format!("{NS}/backlogQuota"), r#"{"limitSize":2097152}"#).0, 412);
    fixture.ok(Post, &format!("{NS}/backlogQuota"), r#"{"limitSize":1024,"policy":"producer_exception"}"#);
    let quotas = fixture.get(&format!("{NS}/backlogQuotaMap"));
    assert_eq!(quotas["destination_storage"]["policy"], json!("producer_exception"));
    fixture.ok(Post, &format!("{NS}/backlogQuota?backlogQuotaType=message_age"), r#"{"limitTime":60}"#);
    fixture.ok(Delete, &format!("{NS}/backlogQuota"), "");
    let quotas = fixture.get(&format!("{NS}/backlogQuotaMap"));
    assert!(quotas.get("destination_storage").is_none() && quotas["message_age"]["limitTime"] == json!(60), "{quotas}");
    assert_eq!(fixture.rejected(Post, &format!("{NS}/backlogQuota?backlogQuotaType=x"), "{}").0, 412);
}

#[test]
fn replication_stays_within_known_and_allowed_clusters() {
    let mut fixture = Fixture::seeded();
    let path = format!("{NS}/replication");
    assert_eq!(fixture.rejected(Post, &path, r#"["west"]"#).0, 403);
    assert_eq!(fixture.rejected(Post, &path, "[]").0, 412);
    fixture.ok(Put, "/admin/v2/clusters/west", r#"{"regionNumber":2}"#);
    let (status, reason) = fixture.rejected(Post, &path, r#"["east","west"]"#);
    assert_eq!(status, 403);
    assert!(reason.contains("[west]") && reason.contains("allowedClusters"), "{reason}");
    fixture.ok(Post, "/admin/v2/tenants/acme", r#"{"adminRoles":["boss"],"allowedClusters":["east","west"]}"#);
    fixture.set_role(Some("boss"));
    fixture.ok(Post, &path, r#"["east","west"]"#);
    assert_eq!(fixture.get(&path), json!(["east", "west"]));
    assert_eq!(fixture.rejected(Post, &format!("{NS}/allowedClusters"), r#"["east"]"#).0, 400);
    fixture.ok(Post, &format!("{NS}/allowedClusters"), r#"["east","west"]"#);
    assert_eq!(fixture.get(&format!("{NS}/allowedClusters")), json!(["east", "west"]));
}

#[test]
fn grants_take_effect_at_once_and_go_away() {
    let mut fixture = Fixture::seeded();
    let stats = "/lookup/v2/topic/persistent/acme/orders/t";
    fixture.set_role(Some("newcomer"));
    assert_eq!(fixture.rejected(Get, stats, "").0, 403);
    fixture.set_role(Some("boss"));
    fixture.ok(Post, &format!("{NS}/permissions/newcomer"), r#"["produce","consume"]"#);
    assert_eq!(fixture.get(&format!("{NS}/permissions"))["newcomer"], json!(["produce", "consume"]));
    fixture.set_role(Some("newcomer"));
    fixture.get(stats);
    fixture.set_role(Some("boss"));
    fixture.ok(Delete, &format!("{NS}/permissions/newcomer"), "null");
    fixture.set_role(Some("newcomer"));
    assert_eq!(fixture.rejected(Get, stats, "").0, 403);
    fixture.set_role(Some("boss"));
    assert_eq!(fixture.rejected(Post, &format!("{NS}/permissions/x"), r#"["fly"]"#).0, 400);
    fixture.ok(Post, &format!("{NS}/permissions/subscription/s"), r#"["consumer"]"#);
    assert_eq!(fixture.get(&format!("{NS}/permissions/subscription")), json!({"s": ["consumer"]}));
    fixture.ok(Delete, &format!("{NS}/permissions/s/consumer"), "");
    assert_eq!(fixture.get(&format!("{NS}/permissions/subscription")), json!({"s": []}));
}

#[test]
fn properties_and_settings_of_this_region_are_kept() {
    let mut fixture = Fixture::seeded();
    fixture.ok(Put, &format!("{NS}/properties"), r#"{"a":"1","b":"2"}"#);
    fixture.ok(Put, &format!("{NS}/property/c/x%2Fy"), "");
    assert_eq!(fixture.ok(Get, &format!("{NS}/property/c"), "").body, "x/y");
    assert_eq!(fixture.ok(Delete, &format!("{NS}/property/a"), "").body, "1");
    assert_eq!(fixture.get(&format!("{NS}/properties")), json!({"b": "2", "c": "x/y"}));
    fixture.ok(Delete, &format!("{NS}/properties"), "");
    assert_eq!(fixture.get(&format!("{NS}/properties")), json!({}));
    fixture.ok(Put, "/admin/v2/resourcegroups/rg", "{}");
    fixture.ok(Post, &format!("{NS}/resourcegroup/rg"), "");
    assert_eq!(fixture.ok(Get, &format!("{NS}/resourcegroup"), "").body, "rg");
    assert_eq!(fixture.get(&format!("{NS}/bundles"))["numBundles"], json!(4));
}

#[test]
fn namespace_operations_reach_all_topics() {
    let mut fixture = Fixture::seeded();
    for topic in ["a", "b"] {
        fixture.ok(Put, &format!("/admin/v2/persistent/acme/orders/{topic}"), "");
        fixture.ok(Put, &format!("/admin/v2/persistent/acme/orders/{topic}/subscription/s"), "");
    }
    fixture.ok(Post, &format!("{NS}/clearBacklog"), "");
    fixture.ok(Post, &format!("{NS}/clearBacklog/s"), "");
    fixture.ok(Put, &format!("{NS}/unload"), "");
    fixture.ok(Put, &format!("{NS}/0x00000000_0xffffffff/unload"), "");
    fixture.ok(Post, &format!("{NS}/unsubscribe/s"), "");
    assert_eq!(fixture.get("/admin/v2/persistent/acme/orders/b/subscriptions"), json!([]));
}

#[test]
fn geo_durability_cannot_exceed_the_replicated_regions() {
    let mut fixture = Fixture::seeded();
    let path = format!("{NS}/geoDurability");
    let topic = "/admin/v2/persistent/acme/orders/t";
    let sync = |regions: i64| json!({"mode": "sync", "regions": regions}).to_string();
    let (status, reason) = fixture.rejected(Post, &path, &sync(1));
    assert!(status == 412 && reason.contains("replicated to 0"), "{status} {reason}");
    fixture.ok(Put, "/admin/v2/clusters/west", r#"{"serviceUrl":"http://127.0.0.1:8081","regionNumber":2}"#);
    let tenant = r#"{"adminRoles":["boss"],"allowedClusters":["east","west"]}"#;
    fixture.ok(Post, "/admin/v2/tenants/acme", tenant);
    fixture.ok(Post, &format!("{NS}/replication"), r#"["east","west"]"#);
    fixture.ok(Post, &path, &sync(1));
    assert_eq!(fixture.get(&path), json!({"mode": "sync", "regions": 1}));
    for (body, part) in [
        (sync(2), "replicated to 1"),
        (sync(0), "1 or more"),
        (json!({"mode": "bounded"}).to_string(), "seconds from 1 to 86400"),
        (json!({"mode": "bounded", "seconds": 0}).to_string(), "seconds from 1 to 86400"),
        (json!({"mode": "async", "seconds": 1}).to_string(), "neither"),
        (json!({"mode": "all"}).to_string(), "use async, bounded with seconds, or sync with regions"),
    ] {
        let (status, reason) = fixture.rejected(Post, &path, &body);
        assert!(status == 412 && reason.contains(part), "{body}: {status} {reason}");
    }
    let (status, reason) = fixture.rejected(Post, &format!("{NS}/replication"), r#"["east"]"#);
    assert!(status == 412 && reason.contains("geoDurability sync"), "{status} {reason}");
    fixture.ok(Put, topic, "");
    assert_eq!(fixture.rejected(Post, &format!("{topic}/replication"), r#"["east"]"#).0, 412);
    assert_eq!(fixture.get(&format!("{topic}/geoDurability?applied=true")), json!({"mode": "sync", "regions": 1}));
    fixture.ok(Post, &format!("{topic}/geoDurability"), r#"{"mode":"async"}"#);
    fixture.ok(Post, &format!("{topic}/replication"), r#"["east"]"#);
}
