//! Tests of filter grants, of the permissions that services get, and of the policies of their topics.

#![allow(clippy::unwrap_used, reason = "a test may stop at the first surprise")]

use auth::{Action, AuthMethod, Principal};
use base::{NamespaceName, RegionName, SubscriptionName, TopicName};
use proptest::prelude::{any, prop_assert, proptest};
use serde_json::{Value, json};
use tenancy::service::{Kind, Permissions};
use tenancy::{
    Authorization, BrokerDefaults, Directory, FilterGrants, Object, Operation, Policies, PolicyRecord, ServiceTopic,
    SubscriptionAuthMode, authorize, keys, service_permissions,
};

fn namespace() -> NamespaceName {
    NamespaceName::parse("acme/iot").unwrap()
}

fn topic(local: &str) -> TopicName {
    TopicName::parse(&format!("acme/iot/{local}")).unwrap()
}

fn put(directory: &mut Directory, key: &str, record: &Value) {
    directory.apply(key, Some(record.to_string().as_bytes()));
}

fn directory_with(policies: &Value) -> Directory {
    let mut directory = Directory::new(RegionName::parse("east").unwrap(), BrokerDefaults::standalone());
    put(&mut directory, &keys::tenant_key(namespace().tenant()), &json!({ "adminRoles": ["boss"] }));
    put(&mut directory, &keys::namespace_key(&namespace()), &json!({ "policies": policies }));
    directory
}

fn rules() -> Authorization {
    Authorization::Enforced { super_users: ["super".to_owned()].into() }
}

fn permissions(directory: &Directory, role: &str, method: AuthMethod) -> Permissions {
    service_permissions(directory, Some((&Principal::new(role, method)).into()), &rules(), &namespace())
}

/// Each bit selects one grant or restriction for the roles `a` and `b`.
fn policies_from(mut bits: u32) -> Policies {
    let mut next = || {
        bits >>= 1;
        bits & 1 == 1
    };
    let mut policies = Policies::default();
    for role in ["a", "b"] {
        let mut actions = || [Action::Produce, Action::Consume].into_iter().filter(|_| next()).collect();
        policies.grants.grant_namespace(role, actions());
        policies.grants.grant_topic(&topic("t"), role, actions());
        policies.grants.grant_topic(&topic("u"), role, actions());
    }
    for name in ["a1", "b1"] {
        let roles = ["a", "b"].into_iter().filter(|_| next()).map(str::to_owned).collect();
        policies.grants.restrict_subscription(&SubscriptionName::parse(name).unwrap(), roles);
    }
    if next() {
        policies.subscription_auth_mode = SubscriptionAuthMode::Prefix;
    }
    policies
}

proptest! {
    #[test]
    fn permissions_agree_with_authorize(bits in any::<u32>(), has_two_roles in any::<bool>()) {
        let directory = directory_with(&json!(policies_from(bits)));
        let mut principal = Principal::new("a", AuthMethod::Token);
        principal.other_roles.extend(has_two_roles.then(|| "b".to_owned()));
        let caller = Some((&principal).into());
        let own = service_permissions(&directory, caller, &rules(), &namespace());
        let allows = |operation, on: Object<'_>| authorize(&directory, caller, &rules(), operation, on).is_ok();
        for topic in ["t", "u", "other"].map(topic) {
            let may_produce = allows(Operation::Produce, Object::Topic(&topic));
            prop_assert!(own.allows(tenancy::service::Action::Produce, topic.local()) == may_produce);
            for name in ["a1", "b1", "c1"].map(|name| SubscriptionName::parse(name).unwrap()) {
                let expected = allows(Operation::Consume, Object::Subscription(&topic, &name));
                let found = own.allows_subscription(topic.local(), name.as_str());
                prop_assert!(found == expected || (has_two_roles && !found), "{topic} {name}");
            }
        }
    }
}

#[test]
fn filters_apply_to_their_role_or_to_every_authenticated_one_until_a_suspension() {
    let grants = json!({ "*": { "d/${role}": ["produce"] }, "app": { "d/#": ["consume"] } });
    let mut directory = directory_with(&json!({ "mqttPermissions": grants }));
    let filters = |role| -> Vec<_> {
        permissions(&directory, role, AuthMethod::Token).filters.into_iter().map(|rule| rule.filter).collect()
    };
    assert_eq!(filters("app"), ["d/#", "d/${role}"]);
    assert_eq!(filters("device"), ["d/${role}"]);
    assert_eq!(permissions(&directory, "guest", AuthMethod::Anonymous), Permissions::default());
    let roles = ["super", "boss", "app"];
    assert_eq!(roles.map(|role| permissions(&directory, role, AuthMethod::Token).is_admin), [true, true, false]);
    put(&mut directory, &keys::tenant_key(namespace().tenant()), &json!({ "adminRoles": ["boss"], "suspended": true }));
    for role in roles {
        assert_eq!(permissions(&directory, role, AuthMethod::Token), Permissions::default());
    }
}

#[test]
fn filters_are_validated_and_bounded() {
    let is_valid = |filter: &str, roles: usize| {
        let mut grants = FilterGrants::default();
        (0..roles).for_each(|role| grants.grant(&role.to_string(), filter, [Action::Consume].into()));
        grants.validate().is_ok()
    };
    for filter in ["#", "/", "+/a//#", "$SYS/#", "dev-${clientid}/${role}"] {
        assert!(is_valid(filter, 500), "{filter}");
    }
    for filter in ["", "#/a", "a+", "a/b#", "a\0", "${user}", "${role", "$share/g/a", &"/".repeat(32), &"a".repeat(513)]
    {
        assert!(!is_valid(filter, 1), "{filter}");
    }
    assert!(!is_valid("a", 501) && !is_valid(&"a".repeat(512), 128));
}

#[test]
fn a_grant_and_a_revocation_in_two_regions_both_survive_the_merge() {
    let edit = |before: &PolicyRecord, region, change: fn(&mut FilterGrants)| {
        let mut record = before.clone();
        change(&mut record.policies.mqtt_permissions);
        record.versioned(before, &RegionName::parse(region).unwrap(), 0)
    };
    let common = edit(&PolicyRecord::default(), "east", |grants| grants.grant("app", "a/#", [Action::Consume].into()));
    let east = edit(&common, "east", |grants| assert!(grants.revoke("app", Some("a/#"))));
    let west = edit(&common, "west", |grants| grants.grant("app", "b/+", [Action::Produce].into()));
    assert_eq!(json!(east.policies).get("mqttPermissions"), None);
    for merged in [east.merged(&west), west.merged(&east)] {
        assert_eq!(json!(merged.unwrap().policies)["mqttPermissions"], json!({ "app": { "b/+": ["produce"] } }));
    }
}

#[test]
fn a_state_topic_never_expires_and_is_replicated_only_with_a_primary_region() {
    let policies =
        json!({ "replication_clusters": ["east", "west"], "message_ttl_in_seconds": 1, "compaction_threshold": 1 });
    let mut directory = directory_with(&policies);
    let state = ServiceTopic::state(Kind::Mqtt, &namespace()).unwrap();
    let own = directory.effective(&state).unwrap();
    assert_eq!((own.storage.message_ttl_s, own.storage.compaction_threshold_bytes), (None, None));
    assert_eq!(json!(own.replication_clusters), json!(["east"]));
    put(&mut directory, &keys::primary_key(&namespace()), &json!({ "home": "west" }));
    assert_eq!(json!(directory.effective(&state).unwrap().replication_clusters), json!(["east", "west"]));
    let peers = directory.effective(&topic(tenancy::service::MQTT_PEERS_TOPIC)).unwrap();
    assert_eq!(json!(peers.replication_clusters), json!(["east"]));
}

#[test]
fn a_topic_is_temporary_only_in_a_namespace_that_uses_amqp() {
    let mut directory = directory_with(&json!({}));
    let queue = topic("amq.gen-tmp-1");
    assert!(!directory.effective(&queue).unwrap().inactive_topics.delete_while_inactive);
    put(&mut directory, &keys::topic_key(&topic(Kind::Amqp.state_topic())), &json!({}));
    assert!(directory.effective(&queue).unwrap().inactive_topics.delete_while_inactive);
}

#[test]
fn a_retired_topic_is_deleted_once_it_is_unused() {
    let mut directory = directory_with(&json!({}));
    put(&mut directory, &keys::topic_policies_key(&topic("old")), &json!({ "policies": { "isRetired": true } }));
    let is_deleted = |name| directory.effective(&topic(name)).unwrap().inactive_topics.delete_while_inactive;
    assert_eq!(["old", "other"].map(is_deleted), [true, false]);
}

#[test]
fn the_number_of_shards_is_that_of_the_policy_unless_state_topics_need_more() {
    let mut directory = directory_with(&json!({ "mqttShards": 2 }));
    for (index, count) in [("03", 2), ("16", 2), ("1", 2), ("2", 4), ("10", 16)] {
        put(&mut directory, &keys::topic_key(&topic(&format!("__transaction_mqtt_shard_{index}"))), &json!({}));
        assert_eq!(directory.mqtt_shards(&namespace()), count, "{index}");
    }
    assert!(directory.has_state_topic(Kind::Mqtt, &namespace()));
}

#[test]
fn each_shard_has_a_bundle_of_its_own() {
    for count in [2_u8, 4, 8, 16] {
        let bundles = tenancy::Bundles::even(count.into());
        let states = (0..count).map(|index| ServiceTopic::state_of_shard(Kind::Mqtt, &namespace(), index).unwrap());
        let used: std::collections::BTreeSet<_> = states.map(|state| bundles.range_of(&state)).collect();
        assert_eq!(used.len(), usize::from(count));
    }
}

#[test]
fn only_the_logs_of_services_groups_and_transactions_are_state_logs() {
    let is_state_log = |local: &str| tenancy::is_state_log(&TopicName::parse(&format!("acme/orders/{local}")).unwrap());
    let of_services =
        ["__transaction_mqtt", "__transaction_mqtt_shard_1", "__transaction_mqtt_peers", "__transaction_amqp"];
    let of_coordinators = [TopicName::GROUP_COORDINATOR, TopicName::COMMIT_LOG, TopicName::TXN_LOG];
    assert!(of_services.into_iter().chain(of_coordinators).all(is_state_log));
    assert!(!["mqtt", "__transaction_amqp_delayed", TopicName::LEGACY_GROUPS].into_iter().any(is_state_log));
}
