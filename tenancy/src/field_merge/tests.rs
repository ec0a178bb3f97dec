//! Records of two regions, merged in every order.

use super::*;
use crate::{Policies, PolicyRecord, TenantInfo, TopicPolicies, TopicPolicyRecord};
use auth::Action;
use base::{SubscriptionName, TopicName};

fn region(name: &str) -> RegionName {
    RegionName::parse(name).unwrap()
}

fn namespace() -> PolicyRecord {
    let policies = Policies::default().at_creation(&region("east"));
    PolicyRecord::created(policies, &region("east"), 0)
}

fn edited(record: &PolicyRecord, by: &str, edit: impl FnOnce(&mut Policies)) -> PolicyRecord {
    let mut changed = record.clone();
    edit(&mut changed.policies);
    changed.versioned(record, &region(by), 0)
}

/// The policies of two regions after each has merged the other's record.
fn merge_both_ways(one: &PolicyRecord, two: &PolicyRecord) -> Policies {
    let first = one.merged(two).unwrap();
    let second = two.merged(one).unwrap();
    assert_eq!(first, second, "I1");
    assert_eq!(first.merged(&second).unwrap(), first, "I1");
    assert_eq!(first.merged(one).unwrap(), first, "I1");
    first.policies
}

#[test]
fn changes_of_different_fields_at_once_both_hold() {
    let base = namespace();
    let east = edited(&base, "east", |policies| policies.message_ttl_s = Some(60));
    let west = edited(&base, "west", |policies| policies.max_producers_per_topic = Some(3));
    let both = merge_both_ways(&east, &west);
    assert_eq!((both.message_ttl_s, both.max_producers_per_topic), (Some(60), Some(3)));
    let again = edited(&west, "west", |policies| policies.message_ttl_s = Some(7));
    assert_eq!(merge_both_ways(&east, &again).message_ttl_s, Some(7), "the newer one of the same field");
}

#[test]
fn a_revoked_permission_is_not_resurrected_by_an_older_or_concurrent_record() {
    let topic = TopicName::parse("persistent://acme/orders/a~[]b").unwrap();
    let sub = SubscriptionName::parse("s").unwrap();
    let base = edited(&namespace(), "east", |policies| {
        policies.grants.grant_namespace("app", BTreeSet::from([Action::Produce, Action::Consume]));
        policies.grants.grant_topic(&topic, "app", BTreeSet::from([Action::Produce]));
        policies.grants.restrict_subscription(&sub, BTreeSet::from(["app".to_owned(), "b".to_owned()]));
    });
    let revoked = edited(&base, "east", |policies| {
        policies.grants.revoke_namespace("app");
        policies.grants.revoke_topic(&topic, "app");
        policies.grants.revoke_subscription(&sub, "app");
    });
    let mut west = base.clone();
    for role in ["b", "c", "d"] {
        west =
            edited(&west, "west", |policies| policies.grants.grant_namespace(role, BTreeSet::from([Action::Consume])));
    }
    assert!(west.version > revoked.version);
    let both = merge_both_ways(&revoked, &west).grants;
    assert!(!both.allows_topic("app", Action::Produce, &topic) && !both.allows_namespace("app", Action::Consume));
    assert!(both.allows_namespace("d", Action::Consume));
    assert_eq!(both.subscription_roles()["s"], BTreeSet::from(["b".to_owned()]));
    let locked = edited(&revoked, "west", |policies| {
        policies.grants.revoke_subscription(&sub, "b");
    });
    assert!(merge_both_ways(&locked, &west).grants.subscription_roles()["s"].is_empty(), "it stays locked");
}

#[test]
fn a_record_of_an_older_build_was_changed_as_a_whole() {
    let east = edited(&namespace(), "east", |policies| policies.message_ttl_s = Some(60));
    let mut old: PolicyRecord = serde_json::from_value(serde_json::to_value(&east).unwrap()).unwrap();
    old.fields = None;
    old.version += 1;
    old.writer = Some(region("west"));
    old.policies.message_ttl_s = Some(7);
    assert_eq!(merge_both_ways(&east, &old).message_ttl_s, Some(7));
    let newer = edited(&old, "east", |policies| policies.max_producers_per_topic = Some(1));
    assert_eq!(merge_both_ways(&newer, &old).max_producers_per_topic, Some(1));
}

#[test]
fn a_region_keeps_its_own_bundles_and_local_policies() {
    let ours = namespace();
    let mut theirs = edited(&namespace(), "west", |policies| policies.message_ttl_s = Some(1));
    theirs.policies.bundles = crate::Bundles::even(9);
    theirs.local.anti_affinity_group = Some("theirs".to_owned());
    let merged = ours.merged(&theirs).unwrap();
    assert_eq!((merged.policies.bundles, merged.local), (ours.policies.bundles, ours.local));
}

#[test]
fn policies_of_a_topic_are_merged_as_well() {
    let set = |before: &TopicPolicyRecord, by: &str, edit: &dyn Fn(&mut TopicPolicies)| {
        let mut after = before.clone();
        edit(&mut after.policies);
        after.versioned(before, &region(by), 0)
    };
    let east = set(&TopicPolicyRecord::default(), "east", &|policies| policies.max_consumers = Some(1));
    let west = set(&TopicPolicyRecord::default(), "west", &|policies| policies.max_producers = Some(2));
    let both = east.merged(&west).unwrap();
    assert_eq!(both, west.merged(&east).unwrap());
    assert_eq!((both.policies.max_consumers, both.policies.max_producers), (Some(1), Some(2)));
}

#[test]
fn one_later_change_wins_over_many_earlier_ones_and_a_slow_clock_still_advances() {
    let set = |before: &PolicyRecord, by: &str, at: u16| {
        let mut after = before.clone();
        after.policies.message_ttl_s = Some(at.into());
        after.versioned(before, &region(by), at.into())
    };
    let west = (100..110).fold(namespace(), |record, at| set(&record, "west", at));
    let merged = west.merged(&set(&namespace(), "east", 200)).unwrap();
    assert_eq!(merged.policies.message_ttl_s, Some(200));
    assert_eq!(merged.merged(&set(&merged, "west", 7)).unwrap().policies.message_ttl_s, Some(7));
}

#[test]
fn only_admin_role_changes_of_a_tenant_are_merged() {
    let tenant = |roles: &[&str]| TenantInfo {
        admin_roles: roles.iter().map(|role| (*role).to_owned()).collect(),
        max_topics: Some(7),
        ..TenantInfo::default()
    };
    let east = tenant(&["alice", "bob"]);
    let west = tenant(&["carol", "bob"]);
    assert_eq!(west.merged(&east).unwrap(), west, "each region has made its own");
    let changed = TenantInfo { max_topics: None, ..tenant(&["alice", "dave"]) }.versioned(&east, &region("east"), 0);
    let merged = west.merged(&changed).unwrap();
    assert_eq!(merged.admin_roles, tenant(&["carol", "dave"]).admin_roles);
    assert_eq!(merged.max_topics, Some(7));
}

#[test]
fn beyond_the_bound_the_oldest_versions_are_collapsed() {
    let mut record = namespace();
    for round in 0..3 {
        record = edited(&record, "east", |policies| {
            for at in 0..FIELDS_MAX / 2 {
                policies.properties.insert(format!("{round}.{at}"), String::new());
            }
        });
    }
    let fields = record.fields.clone().unwrap();
    assert!(fields.changed.len() <= FIELDS_MAX && fields.since > FieldVersion::default(), "I3");
    let old =
        edited(&namespace(), "early", |policies| policies.properties = [("0.0".to_owned(), "x".to_owned())].into());
    assert_eq!(merge_both_ways(&record, &old).properties["0.0"], "");
}
