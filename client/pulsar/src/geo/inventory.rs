//! The topics of a namespace in all of its regions, and the regions in which each one is compared.

use super::deleted::DeletedTopics;
use super::regions::{send_with_retry, strings};
use super::scope::{Scope, namespace_path};
use crate::exit::Failure;
use crate::geo::regions::RegionClients;
use base::{NamespaceName, RegionName, TopicName};
use parity::ReplicationPolicies;
use std::collections::{BTreeMap, BTreeSet};

/// For each topic, the regions that list it.
type Listing = BTreeMap<TopicName, Vec<RegionName>>;

/// What `geo verify` does with one topic.
#[derive(Debug)]
pub enum Task {
    /// Compares it in these regions.
    Compare(RegionClients),
    /// Reports that it has partitions in only one of two regions.
    Conflict { partitioned: RegionName, plain: RegionName },
}

/// Lists the replicated topics in `scope`, sorted. `places` has the namespace's regions and those that its topics add.
pub async fn tasks(
    places: &RegionClients,
    namespace: &NamespaceName,
    policies: &ReplicationPolicies,
    scope: &Scope,
) -> Result<Vec<(TopicName, Task)>, Failure> {
    let mut topics = list(places, namespace, "").await?;
    if let Scope::Topic(wanted) = scope {
        topics.retain(|topic, _| topic == wanted || topic.partitioned() == *wanted);
        if topics.is_empty() {
            return Err(Failure::refused(format!("no region has a topic {wanted}")));
        }
    }
    let partitioned = list(places, namespace, "/partitioned").await?;
    let deleted = DeletedTopics::fetch(places, namespace).await?;
    let task = |(topic, holders): (TopicName, Vec<RegionName>)| {
        let regions = &policies.topics.get(&topic.partitioned()).unwrap_or(&policies.namespace).regions;
        // No regions: the policies come from an older version.
        let replicates = |region: &RegionName| regions.is_empty() || regions.contains(region);
        let own: RegionClients = places.iter().filter(|(region, _)| replicates(region)).cloned().collect();
        let first = |among: &[RegionName]| among.iter().find(|region| replicates(region)).cloned();
        let with_partitions = partitioned.get(&topic).map(Vec::as_slice).unwrap_or_default();
        let mut holders = holders;
        holders.sort_by_key(|region| with_partitions.contains(region));
        let task = match (first(with_partitions), first(&holders)?) {
            _ if own.len() < 2 || tenancy::is_temporary_topic(&topic) || tenancy::ServiceTopic::is_peers(&topic) => {
                return None;
            }
            (Some(partitioned), plain) => Task::Conflict { partitioned, plain },
            (None, _) => Task::Compare(deleted.others(&own, &topic)),
        };
        Some((topic, task))
    };
    Ok(topics.into_iter().filter_map(task).collect())
}

/// The regions that topics of the namespace are replicated to by their own policies.
pub fn regions_of_topics(policies: &ReplicationPolicies) -> BTreeSet<RegionName> {
    policies.topics.values().flat_map(|policy| policy.regions.iter().cloned()).collect()
}

async fn list(places: &RegionClients, namespace: &NamespaceName, kind: &str) -> Result<Listing, Failure> {
    let mut all = Listing::new();
    for (region, http) in places {
        let path = format!("/admin/v2/persistent/{}{kind}", namespace_path(namespace));
        let response = send_with_retry(http, "GET", &path, None).await?;
        if !response.is_success() {
            return Err(Failure::refused(format!("region {region}: {}", response.reason())));
        }
        for name in strings(&response.json()) {
            all.entry(TopicName::parse(&name).map_err(Failure::refused)?).or_default().push(region.clone());
        }
    }
    Ok(all)
}
