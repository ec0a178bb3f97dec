//! Tests of policy levels and scopes, concurrent edits, forced deletion and batched grants.

use super::fixture::Fixture;
use crate::Method::{Delete, Get, Post, Put};
use base::TopicName;
use serde_json::{Value, json};
use tenancy::{BrokerDefaults, EffectivePolicies, keys};

const NS: &str = "/admin/v2/namespaces/acme/orders";
const TP: &str = "/admin/v2/persistent/acme/orders/t";

fn fixture() -> Fixture {
    let mut bed = Fixture::seeded();
    bed.ok(Put, TP, "");
    bed
}

fn topic() -> TopicName {
    TopicName::parse("acme/orders/t").unwrap()
}

fn effective(fixture: &Fixture) -> EffectivePolicies {
    fixture.broker.core().directory.effective(&topic()).unwrap()
}

#[test]
fn the_most_specific_level_wins_in_both_api_and_broker() {
    let mut bed = fixture();
    let own = format!("{TP}/subscriptionExpirationTime");
    let above = format!("{NS}/subscriptionExpirationTime");
    let global = format!("{own}?isGlobal=true");
    for (method, path, body, minutes, source) in [
        (Post, &above, "1", 1, "NAMESPACE"),
        (Post, &global, "2", 2, "TOPIC"),
        (Post, &format!("{own}?subscriptionExpirationTime=3"), "", 3, "TOPIC"),
        (Post, &global, "4", 3, "TOPIC"),
        (Delete, &own, "", 4, "TOPIC"),
        (Delete, &global, "", 1, "NAMESPACE"),
        (Delete, &above, "", 0, "BROKER"),
    ] {
        bed.ok(method, path, body);
        assert_eq!(bed.get(&format!("{own}?applied=true")), json!(minutes), "{method:?} {path}");
        let all = bed.get(&format!("{TP}/policies?applied=true"));
        assert_eq!(all["subscriptionExpirationTimeInMinutes"], json!({"value": minutes, "source": source}));
        assert_eq!(effective(&bed).storage.subscription_expiration_minutes.unwrap_or(0), minutes);
    }
}

#[test]
fn all_policies_are_read_per_scope_and_deleted_together() {
    let mut bed = fixture();
    let all = format!("{TP}/policies");
    let before = effective(&bed);
    bed.ok(Post, &format!("{TP}/maxProducers?isGlobal=true"), "7");
    bed.ok(Post, &format!("{TP}/backlogQuota?isGlobal=true"), r#"{"limitSize":9}"#);
    bed.ok(Post, &format!("{TP}/s/dispatchRate?isGlobal=true"), r#"{"dispatchThrottlingRateInMsg":3}"#);
    assert_eq!(bed.get(&all), json!({}));
    bed.ok(Post, &format!("{TP}/delayedDelivery"), r#"{"active":false,"tickTime":5}"#);
    let local = json!({"delayedDeliveryEnabled": false, "delayedDeliveryTickTimeMillis": 5, "delayedDeliveryMaxDelayInMillis": 0});
    assert_eq!(bed.get(&all), local);
    let global = bed.get(&format!("{all}?isGlobal=true"));
    assert_eq!(global.as_object().unwrap().len(), 3, "{global}");
    assert_eq!(global["maxProducerPerTopic"], 7);
    assert_eq!(global["backLogQuotaMap"]["destination_storage"]["limitSize"], 9);
    assert_eq!(global["subscriptionPolicies"]["s"]["dispatchRate"]["dispatchThrottlingRateInMsg"], 3);
    assert_eq!(bed.rejected(Get, &format!("{all}?isGlobal=yes"), "").0, 400);
    bed.ok(Delete, &all, "");
    assert_eq!(effective(&bed), before);
}

#[test]
fn other_regions_and_older_builds_get_all_but_what_is_expressly_local() {
    let mut bed = fixture();
    bed.put(keys::topic_policies_key(&topic()), r#"{"policies":{"messageTtlS":5},"version":1}"#.into());
    assert_eq!(bed.get(&format!("{TP}/messageTTL")), 5);
    bed.ok(Post, &format!("{TP}/maxProducers"), "1");
    bed.ok(Post, &format!("{TP}/maxConsumers?isGlobal=true"), "2");
    bed.ok(Post, &format!("{TP}/maxMessageSize?isGlobal=false"), "3");
    let sent = json!(bed.broker.core().directory.topic_policies(&topic()).unwrap().shared());
    assert_eq!(sent["policies"], json!({"messageTtlS": 5, "maxProducers": 1, "maxConsumers": 2}));
    assert!(!sent.to_string().contains("maxMessageSize"), "{sent}");
    assert_eq!(effective(&bed).limits.message_bytes, 3);
}

#[test]
fn concurrent_edits_lose_no_change() {
    let mut bed = fixture();
    let grants = (0..12).map(|n| (format!("{NS}/permissions/role-{n}"), r#"["produce"]"#.to_owned()));
    let rates = (0..12).map(|n| (format!("{TP}/s{n}/dispatchRate"), "{}".to_owned()));
    assert_eq!(bed.post_together(grants.chain(rates)), [204; 24]);
    assert_eq!(bed.get(&format!("{NS}/permissions")).as_object().unwrap().len(), 12 + 2);
    assert_eq!(effective(&bed).rates.dispatch_of_subscription.len(), 12);
}

#[test]
fn force_deletes_only_where_it_is_allowed() {
    for (tenants, namespaces, path, setting) in [
        (true, false, NS, "forceDeleteNamespaceAllowed"),
        (true, false, "/admin/v2/tenants/acme", "forceDeleteNamespaceAllowed"),
        (false, true, "/admin/v2/tenants/acme", "forceDeleteTenantAllowed"),
    ] {
        let mut fixture = Fixture::with_defaults(BrokerDefaults {
            force_delete_tenant_allowed: tenants,
            force_delete_namespace_allowed: namespaces,
            ..BrokerDefaults::standalone()
        });
        fixture.ok(Put, TP, "");
        let before = fixture.meta.clone();
        let (status, reason) = fixture.rejected(Delete, &format!("{path}?force=true"), "");
        assert!(status == 405 && reason.contains(setting), "{status} {reason}");
        assert_eq!(fixture.meta, before);
        for path in [TP, NS, "/admin/v2/tenants/acme"] {
            fixture.ok(Delete, path, "");
        }
    }
}

#[test]
fn a_tenant_keeps_each_cluster_that_a_namespace_uses() {
    let mut bed = fixture();
    bed.ok(Put, "/admin/v2/clusters/alps", r#"{"regionNumber":2}"#);
    bed.ok(Put, "/admin/v2/clusters/west", r#"{"regionNumber":3}"#);
    bed.ok(Post, "/admin/v2/tenants/acme", r#"{"allowedClusters":["alps","east","west"]}"#);
    assert_eq!(bed.rejected(Post, "/admin/v2/tenants/acme", r#"{"allowedClusters":["west"]}"#).0, 409);
}

#[test]
fn a_batch_of_grants_is_applied_whole_or_not_at_all() {
    let mut bed = fixture();
    bed.ok(Put, &format!("{TP}2/partitions"), "2");
    bed.set_role(Some("boss"));
    let grant = "/admin/v2/namespaces/grantPermissionsOnTopics";
    let with = |other: &str| {
        json!(["acme/orders/t", other].map(|topic| json!({"topic": topic, "role": "guest", "actions": ["consume"]})))
            .to_string()
    };
    let granted = |bed: &mut Fixture| ["", "2"].map(|end| bed.get(&format!("{TP}{end}/permissions"))["guest"].take());
    assert_eq!(bed.rejected(Post, grant, &with("acme/orders/none")).0, 404);
    assert_eq!(bed.rejected(Post, grant, &with("globex/events/t")).0, 400);
    assert_eq!(granted(&mut bed), [Value::Null, Value::Null]);
    bed.ok(Post, grant, &with("acme/orders/t2"));
    assert_eq!(granted(&mut bed), [json!(["consume"]), json!(["consume"])]);
    bed.ok(Post, "/admin/v2/namespaces/revokePermissionsOnTopics", r#"[{"topic":"acme/orders/t","role":"guest"}]"#);
    assert_eq!(granted(&mut bed), [Value::Null, json!(["consume"])]);
}

#[test]
fn another_tenant_cannot_tell_what_exists() {
    let mut bed = fixture();
    bed.set_role(Some("other-boss"));
    for path in [NS.to_owned(), format!("{NS}/0x00000000_0x40000000/topicHashPositions"), format!("{TP}/policies")] {
        let (status, reason) = bed.rejected(Get, &path, "");
        for name in ["acme", "orders"] {
            assert_eq!(bed.rejected(Get, &path.replace(name, "none"), ""), (status, reason.replace(name, "none")));
        }
    }
}

#[test]
fn a_newer_remote_change_wins_except_over_local_values() {
    let mut bed = fixture();
    for path in
        ["maxProducers", "maxConsumers", "maxConsumers?isGlobal=false", "messageTTL", "messageTTL?isGlobal=true"]
    {
        bed.ok(Post, &format!("{TP}/{path}"), "1");
    }
    bed.ok(Post, &format!("{TP}/backlogQuota"), r#"{"limitSize":9}"#);
    let ours = bed.broker.core().directory.topic_policies(&topic()).unwrap();
    let mut theirs = ours.shared();
    theirs.policies = serde_json::from_value(json!({"maxProducers": 2, "maxConsumers": 2, "messageTtlS": 2})).unwrap();
    let merged = ours.merged(&theirs.versioned(&ours.shared(), &base::RegionName::parse("west").unwrap(), 0)).unwrap();
    assert_eq!(json!(merged.effective()), json!({"maxProducers": 2, "maxConsumers": 1, "messageTtlS": 1}));
}

#[test]
fn a_topic_that_another_node_has_just_created_takes_a_policy() {
    let mut fixture = Fixture::seeded();
    let writes = vec![meta_api::Write::Put { key: keys::topic_key(&topic()), value: "{}".into() }];
    let (_, events) = fixture.meta.apply(&meta_api::MetaRequest::Txn { compare: Vec::new(), writes });
    let ids = [Get, Post].map(|method| fixture.start(method, &format!("{TP}/maxProducers"), "3"));
    fixture.apply_events(events);
    assert_eq!(ids.map(|id| fixture.response_to(id).unwrap().status), [200, 204]);
    assert_eq!(effective(&fixture).limits.producers_per_topic, Some(3));
}
