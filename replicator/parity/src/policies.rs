//! The replication policies of a namespace and its topics, and whether they block publishing after a failover.
//!
//! **Out of scope**  Resolving policies (`tenancy`), delaying receipts (`broker`).

use crate::humanize::pluralize;
use base::{NamespaceName, RegionName, TopicName};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use tenancy::{EffectivePolicies, GeoDurability};

/// Where messages are replicated, and what a receipt waits for.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct ReplicationPolicy {
    pub regions: BTreeSet<RegionName>,
    pub geo_durability: GeoDurability,
}

impl From<EffectivePolicies> for ReplicationPolicy {
    fn from(policies: EffectivePolicies) -> Self {
        Self { regions: policies.replication_clusters, geo_durability: policies.geo_durability }
    }
}

impl ReplicationPolicy {
    /// Why producers in `primary` get no receipts while only the `is_up` regions run, if that is so.
    fn blocks_receipts(&self, primary: &RegionName, is_up: &impl Fn(&RegionName) -> bool) -> Option<String> {
        let others = self.regions.iter().filter(|region| *region != primary);
        let (up, down): (Vec<&RegionName>, Vec<&RegionName>) = others.partition(|region| is_up(region));
        let down = down.first()?;
        let when = match self.geo_durability {
            GeoDurability::Sync { regions } if (up.len() as u64) < u64::from(regions) => String::new(),
            GeoDurability::Bounded { seconds } => format!("after {seconds} s "),
            GeoDurability::Sync { .. } | GeoDurability::Async => return None,
        };
        Some(format!(
            "geoDurability is {} and region {down} is unavailable, so {when}producers in {primary} get no receipts",
            self.geo_durability
        ))
    }
}

/// The policy of a namespace, and those of its topics that differ from it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ReplicationPolicies {
    pub namespace: ReplicationPolicy,
    pub topics: BTreeMap<TopicName, ReplicationPolicy>,
    /// If the list is incomplete: the `after` parameter for the next page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

impl ReplicationPolicies {
    /// What will block publishing once `primary` has taken over, each with the command that unblocks it.
    pub fn failover_warnings(
        &self,
        namespace: &NamespaceName,
        primary: &RegionName,
        is_up: impl Fn(&RegionName) -> bool,
    ) -> Vec<String> {
        let remedy = |kind: &str, name: &dyn std::fmt::Display| {
            format!("to continue without it: meridian admin {kind} set-geo-durability {name} --mode async")
        };
        let of_namespace = self.namespace.blocks_receipts(primary, &is_up);
        let mut topics =
            self.topics.iter().filter_map(|(topic, policy)| Some((topic, policy.blocks_receipts(primary, &is_up)?)));
        let of_topics = topics.next().map(|(topic, reason)| {
            let all = pluralize(1 + topics.count() as u64, "topic");
            format!("{all} with a policy of its own, first {topic}: {reason}; {}", remedy("topics", topic))
        });
        let of_namespace = of_namespace.map(|reason| format!("{reason}; {}", remedy("namespaces", namespace)));
        of_namespace.into_iter().chain(of_topics).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn policy(regions: &[&str], geo_durability: GeoDurability) -> ReplicationPolicy {
        let regions = regions.iter().map(|name| RegionName::parse(name).unwrap()).collect();
        ReplicationPolicy { regions, geo_durability }
    }

    /// East is down and west takes over.
    fn warnings(namespace: ReplicationPolicy, topic: Option<ReplicationPolicy>) -> Vec<String> {
        let topics = topic.map(|policy| (TopicName::parse("acme/orders/t").unwrap(), policy)).into_iter().collect();
        let name = NamespaceName::parse("acme/orders").unwrap();
        let west = RegionName::parse("west").unwrap();
        ReplicationPolicies { namespace, topics, next: None }
            .failover_warnings(&name, &west, |region| region.as_str() != "east")
    }

    #[test]
    fn sync_warns_only_if_too_few_regions_are_left() {
        let sync = |regions| GeoDurability::Sync { regions };
        let found = warnings(policy(&["east", "west"], sync(1)), None);
        assert!(found[0].contains("sync (1) and region east is unavailable"), "{found:?}");
        assert!(found[0].ends_with("namespaces set-geo-durability acme/orders --mode async"), "{found:?}");
        assert!(warnings(policy(&["east", "north", "west"], sync(1)), None).is_empty());
        assert_eq!(warnings(policy(&["east", "north", "west"], sync(2)), None).len(), 1);
    }

    #[test]
    fn bounded_warns_if_any_region_is_down_and_async_never() {
        let found = warnings(policy(&["east", "north", "west"], GeoDurability::Bounded { seconds: 5 }), None);
        assert!(found[0].contains("after 5 s producers in west get no receipts"), "{found:?}");
        assert!(warnings(policy(&["east", "west"], GeoDurability::Async), None).is_empty());
    }

    #[test]
    fn a_topic_with_its_own_policy_is_named() {
        let sync = policy(&["east", "west"], GeoDurability::Sync { regions: 1 });
        let found = warnings(policy(&["east", "west"], GeoDurability::Async), Some(sync));
        let [only] = &found[..] else { panic!("{found:?}") };
        assert!(only.contains("topics set-geo-durability persistent://acme/orders/t"), "{only}");
    }
}
