//! Primary regions; protected namespaces, whose standby regions mirror all state, and the digests by which regions compare topic records.

use super::kafka_log::KAFKA_CONFIG_PREFIX;
use super::{Directory, DirectoryChange, NamespaceTopics, set};
use crate::effective::EffectivePolicies;
use crate::generations::Generations;
use crate::{PrimaryRecord, TopicPolicies, digest_of};
use base::{NamespaceName, RegionName, TenantName, TopicName};
use std::ops::Bound;

/// Digests of a namespace's topic records. They are updated with each change, so reading them costs nothing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TopicDigests {
    /// Partition counts and Kafka's configs.
    pub partitioned: u64,
    pub policies: u64,
    /// Changes whenever a topic is created or deleted here. It is not comparable between regions.
    pub incarnations: u64,
}

impl NamespaceTopics {
    /// Adds the records of a name to the digests, or removes them if they are in.
    pub(super) fn toggle_digests(&mut self, topic: &TopicName) {
        self.digests.incarnations ^= self.of(topic.domain()).incarnation(topic.local()).unwrap_or(0);
        if self.partitioned.is_empty() && self.policies.is_empty() {
            return;
        }
        let key = (topic.domain(), topic.local().into());
        if let Some(record) = self.partitioned.get(&key) {
            let configs = record.properties.iter().filter(|(name, _)| name.starts_with(KAFKA_CONFIG_PREFIX));
            self.digests.partitioned ^= digest_of(&(topic, record.partitions, configs.collect::<Vec<_>>()));
            self.digests.incarnations ^= record.created_ms.unwrap_or(0);
        }
        // Each region deletes the record of a retired topic in its own time.
        let is_compared = |own: &TopicPolicies| *own != TopicPolicies::default() && own.is_retired != Some(true);
        if let Some(policies) = self.policies.get(&key).map(|record| record.effective()).filter(|own| is_compared(own))
        {
            self.digests.policies ^= digest_of(&(topic, policies));
        }
    }
}

impl Directory {
    pub(super) fn apply_primary(
        &mut self,
        name: NamespaceName,
        value: Option<&[u8]>,
    ) -> Result<DirectoryChange, String> {
        let was_protected = self.is_protected(&name);
        let result = set(&mut self.primaries, name.clone(), value);
        self.generation += u64::from(was_protected != self.is_protected(&name));
        result.map(|()| DirectoryChange::Primary(name))
    }

    pub(super) fn with_protection(&self, namespace: &NamespaceName, policies: EffectivePolicies) -> EffectivePolicies {
        if !self.is_protected(namespace) {
            return policies;
        }
        EffectivePolicies { is_protected: true, replicate_subscription_state: Some(true), ..policies }
    }

    /// The primary region record of a namespace; `None` if none was ever set.
    pub fn primary(&self, namespace: &NamespaceName) -> Option<&PrimaryRecord> {
        self.primaries.get(namespace)
    }

    /// All primary region records after `after`, sorted by namespace.
    pub fn primaries(&self, after: Option<&NamespaceName>) -> impl Iterator<Item = (&NamespaceName, &PrimaryRecord)> {
        let from = after.map_or(Bound::Unbounded, Bound::Excluded);
        self.primaries.range((from, Bound::Unbounded))
    }

    pub fn is_protected(&self, namespace: &NamespaceName) -> bool {
        self.protected_primary(namespace).is_some()
    }

    /// The primary region of a protected namespace.
    pub fn protected_primary(&self, namespace: &NamespaceName) -> Option<&RegionName> {
        self.primary(namespace).filter(|record| record.protected)?.home.as_ref()
    }

    /// Whether a tenant is mirrored with this region, so that the two share their token revocations.
    pub fn mirrors_with(&self, region: &RegionName) -> bool {
        self.mirrored.get(region).is_some_and(|tenants| !tenants.is_empty())
    }

    pub(super) fn index_mirror(&mut self, name: &TenantName) {
        self.mirrored.values_mut().for_each(|tenants| _ = tenants.remove(name));
        let mirror = self.tenants.get(name).and_then(|tenant| tenant.mirror.as_ref());
        for region in mirror.into_iter().flat_map(|mirror| &mirror.regions) {
            self.mirrored.entry(region.clone()).or_default().insert(name.clone());
        }
    }

    pub fn generations(&self) -> &Generations {
        &self.generations
    }

    /// The name whose generation record makes room for another one in this namespace.
    pub fn evicted_generation(&self, namespace: &NamespaceName) -> Option<&TopicName> {
        self.generations.evicted(namespace, |name| self.has_topic(name) || self.partitions(name).is_some())
    }

    pub fn topic_digests(&self, namespace: &NamespaceName) -> TopicDigests {
        self.topics.get(namespace).map(|topics| topics.digests).unwrap_or_default()
    }
}
