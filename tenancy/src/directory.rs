//! Local cache of the region's metadata, so that no decision waits for the store.
//!
//! Fed with each metadata change in order ([`Directory::apply`]); serves tenants, clusters, namespaces with their policies,
//! topics and partitioned topics synchronously. Topics are stored as sorted local names only, which take about 15 bytes besides
//! what they do not share with their neighbours, and can be listed page by page.
//!
//! **Invariants**
//! - I1  it reflects the changes applied so far; the order in which records of different families arrive does not matter (a topic
//!   may be known before its namespace).
//! - I2  an unreadable record counts as absent, so that it allows nothing, and is reported as damaged. Data must never be deleted
//!   because a record is absent here: deletion follows the store.
//!
//! **Out of scope**  Reading or writing the store; authorization (`authorize`).

mod acls;
mod change;
pub(crate) mod functions;
pub(crate) mod groups;
pub(crate) mod kafka;
pub(crate) mod kafka_cleanup;
pub(crate) mod kafka_log;
mod protection;
pub(crate) mod queues;
mod records;
mod region;
pub(crate) mod services;
pub(crate) mod topic_ids;
mod topic_quota;
mod topic_set;

use crate::acl::Acls;
use crate::cluster::ClusterData;
use crate::defaults::BrokerDefaults;
use crate::effective::{EffectivePolicies, PolicySources};
use crate::generations::Generations;
use crate::keys::Key;
use crate::policies::{Policies, PolicyRecord};
use crate::primary::PrimaryRecord;
use crate::resource_group::ResourceGroup;
use crate::revocation::Revocations;
use crate::tenant::TenantInfo;
use crate::tombstones::Tombstones;
use crate::topic_policies::{TopicPolicies, TopicPolicyRecord};
use crate::users::Users;
use base::{Domain, NamespaceName, RegionName, TenantName, TopicName};
pub use change::DirectoryChange;
pub use protection::TopicDigests;
pub use records::{PartitionedRecord, TopicRecord};
use serde::de::DeserializeOwned;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Bound;
use topic_set::TopicSet;

/// How many deleted partitioned topics are remembered.
const DELETED_PARTITIONED_MAX: usize = 1000;

/// What a namespace holds besides its policies. Each topic has its [`Directory::incarnation`].
#[derive(Debug, Default)]
struct NamespaceTopics {
    persistent: TopicSet,
    non_persistent: TopicSet,
    /// Built by the first search for a topic id, so that it takes no memory without Kafka clients.
    by_name_hash: std::sync::OnceLock<BTreeSet<(u64, Box<str>)>>,
    /// The topics and partitioned topics whose own record has [`kafka::KAFKA_TOPIC`].
    kafka: BTreeSet<(Box<str>, kafka::Record)>,
    kafka_logs: kafka_log::KafkaLogs,
    partitioned: BTreeMap<(Domain, Box<str>), PartitionedRecord>,
    policies: BTreeMap<(Domain, Box<str>), Box<TopicPolicyRecord>>,
    digests: TopicDigests,
    /// The partitions of `partitioned` that have no record.
    unused_partitions: usize,
}

impl NamespaceTopics {
    fn of(&self, domain: Domain) -> &TopicSet {
        match domain {
            Domain::Persistent => &self.persistent,
            Domain::NonPersistent => &self.non_persistent,
        }
    }

    fn of_mut(&mut self, domain: Domain) -> &mut TopicSet {
        match domain {
            Domain::Persistent => &mut self.persistent,
            Domain::NonPersistent => &mut self.non_persistent,
        }
    }

    fn is_empty(&self) -> bool {
        self.persistent.is_empty()
            && self.non_persistent.is_empty()
            && self.partitioned.is_empty()
            && self.policies.is_empty()
            && self.kafka.is_empty()
            && self.kafka_logs.is_empty()
    }
}

/// The local view of a region's metadata.
#[derive(Debug)]
pub struct Directory {
    cluster: RegionName,
    configured: BrokerDefaults,
    /// `configured` with what was changed at run time.
    defaults: BrokerDefaults,
    resource_groups: BTreeMap<String, ResourceGroup>,
    tenants: BTreeMap<TenantName, TenantInfo>,
    /// For each region, the tenants that are mirrored with it.
    mirrored: BTreeMap<RegionName, BTreeSet<TenantName>>,
    clusters: BTreeMap<RegionName, ClusterData>,
    namespaces: BTreeMap<NamespaceName, Box<PolicyRecord>>,
    topics: BTreeMap<NamespaceName, NamespaceTopics>,
    dynamic: BTreeMap<String, String>,
    revocations: Revocations,
    users: Users,
    acls: Acls,
    primaries: BTreeMap<NamespaceName, PrimaryRecord>,
    tombstones: Tombstones,
    generations: Generations,
    /// Partitioned topics whose deletion this process saw, oldest first, with their partition counts. Not stored.
    deleted_partitioned: VecDeque<(TopicName, u32)>,
    generation: u64,
}

impl Directory {
    /// An empty view for the region `cluster`.
    pub fn new(cluster: RegionName, defaults: BrokerDefaults) -> Self {
        Self {
            cluster,
            configured: defaults.clone(),
            defaults,
            resource_groups: BTreeMap::new(),
            tenants: BTreeMap::new(),
            mirrored: BTreeMap::new(),
            clusters: BTreeMap::new(),
            namespaces: BTreeMap::new(),
            topics: BTreeMap::new(),
            dynamic: BTreeMap::new(),
            revocations: Revocations::default(),
            users: Users::default(),
            acls: Acls::default(),
            primaries: BTreeMap::new(),
            tombstones: Tombstones::default(),
            generations: Generations::default(),
            deleted_partitioned: VecDeque::new(),
            generation: 0,
        }
    }

    /// Applies one change of the store, idempotently: the key and its new value, `None` when it was deleted.
    pub fn apply(&mut self, key: &str, value: Option<&[u8]>) -> DirectoryChange {
        let Some(parsed) = Key::parse(key) else { return DirectoryChange::Unrelated };
        let outcome = match parsed {
            Key::Tenant(name) => self.apply_tenant(name, value),
            Key::Cluster(name) => self.apply_cluster(name, value),
            Key::Namespace(name) => self.apply_namespace(name, value),
            Key::Partitioned(topic) => self.apply_partitioned(topic, value),
            Key::Topic(topic) => Ok(self.apply_topic(topic, value)),
            Key::TopicPolicies(topic) => self.apply_topic_policies(topic, value),
            Key::DynamicConfig(name) => self.apply_dynamic_config(name, value),
            Key::ResourceGroup(name) => {
                set(&mut self.resource_groups, name.clone(), value).map(|()| DirectoryChange::ResourceGroup(name))
            }
            Key::RevokedTokens(tokens) => {
                self.generation += 1;
                self.revocations.apply(&tokens, value).map(|()| DirectoryChange::RevokedTokens(tokens))
            }
            Key::User(user) => {
                self.users.set(&user, None); // I2
                read(value).map(|record| self.users.set(&user, record)).map(|()| DirectoryChange::User(user))
            }
            Key::Acl(namespace, acl) => self.apply_acl(namespace, &acl, value),
            Key::Primary(name) => self.apply_primary(name, value),
            Key::Generation(topic) => read(value).map(|record| {
                self.generations.set(&topic, record);
                DirectoryChange::Generation(topic)
            }),
            Key::DeletedNamespace(name) => read(value).map(|tombstone| {
                self.tombstones.set_namespace(name, tombstone);
                DirectoryChange::Unrelated
            }),
            Key::DeletedTopic(topic) => read(value).map(|tombstone| {
                self.tombstones.set_topic(topic, tombstone);
                DirectoryChange::Unrelated
            }),
            Key::ManagedLedger(_)
            | Key::Schema(..)
            | Key::Ledger(_)
            | Key::LedgerCounter
            | Key::Node(_)
            | Key::Alive(_)
            | Key::Owner(..)
            | Key::Cookie(_)
            | Key::Stamp(_)
            | Key::NodeCounter => return DirectoryChange::Unrelated,
        };
        outcome.unwrap_or_else(|reason| DirectoryChange::Damaged { key: key.to_owned(), reason })
    }

    fn apply_tenant(&mut self, name: TenantName, value: Option<&[u8]>) -> Result<DirectoryChange, String> {
        self.generation += 1;
        let result = set(&mut self.tenants, name.clone(), value);
        self.index_mirror(&name);
        result.map(|()| DirectoryChange::Tenant(name))
    }

    fn apply_cluster(&mut self, name: RegionName, value: Option<&[u8]>) -> Result<DirectoryChange, String> {
        self.generation += 1;
        set(&mut self.clusters, name.clone(), value)?;
        Ok(DirectoryChange::Cluster(name))
    }

    fn apply_namespace(&mut self, name: NamespaceName, value: Option<&[u8]>) -> Result<DirectoryChange, String> {
        self.generation += 1;
        set(&mut self.namespaces, name.clone(), value)?;
        Ok(DirectoryChange::Namespace(name))
    }

    fn apply_partitioned(&mut self, topic: TopicName, value: Option<&[u8]>) -> Result<DirectoryChange, String> {
        if value.is_some() {
            self.deleted_partitioned.retain(|(name, _)| *name != topic);
        } else if let Some(count) = self.partitions(&topic) {
            if self.deleted_partitioned.len() == DELETED_PARTITIONED_MAX {
                self.deleted_partitioned.pop_front();
            }
            self.deleted_partitioned.push_back((topic.clone(), count));
        }
        self.apply_kafka_property(&topic, kafka::Record::Partitioned, value);
        self.apply_kafka_log(&topic, kafka::Record::Partitioned, value);
        let result = self.in_namespace(&topic, |topics, key| set(&mut topics.partitioned, key, value));
        result.map(|()| DirectoryChange::Partitioned(topic))
    }

    /// Whether the name was a partition of a topic that was deleted recently and has not been recreated with partitions.
    pub fn was_partition(&self, name: &TopicName) -> bool {
        name.partition().is_some_and(|index| {
            let topic = name.partitioned();
            self.deleted_partitioned.iter().any(|(deleted, count)| *deleted == topic && index < *count)
        })
    }

    fn apply_topic(&mut self, topic: TopicName, value: Option<&[u8]>) -> DirectoryChange {
        let with_properties = value.filter(|record| TopicRecord::may_have_properties(record));
        self.apply_kafka_property(&topic, kafka::Record::Topic, with_properties);
        self.apply_kafka_log(&topic, kafka::Record::Topic, with_properties);
        self.in_namespace(&topic, |topics, (domain, local)| match value {
            Some(record) => topics.of_mut(domain).insert(&local, groups::incarnation_of(record)),
            None => topics.of_mut(domain).remove(&local),
        });
        DirectoryChange::Topic(topic)
    }

    fn apply_topic_policies(&mut self, topic: TopicName, value: Option<&[u8]>) -> Result<DirectoryChange, String> {
        self.generation += 1;
        let result = self.in_namespace(&topic, |topics, key| set(&mut topics.policies, key, value));
        result.map(|()| DirectoryChange::TopicPolicies(topic))
    }

    /// Modifies the topics of the topic's namespace, and removes the entry if it becomes empty.
    fn in_namespace<T>(
        &mut self,
        topic: &TopicName,
        change: impl FnOnce(&mut NamespaceTopics, (Domain, Box<str>)) -> T,
    ) -> T {
        let topics = self.topics.entry(topic.namespace().clone()).or_default();
        topics.toggle_digests(topic);
        topics.unused_partitions -= topics.unused_partitions_of(topic);
        let result = change(topics, (topic.domain(), topic.local().into()));
        topics.unused_partitions += topics.unused_partitions_of(topic);
        topics.toggle_digests(topic);
        topics.reindex(topic);
        if topics.is_empty() {
            self.topics.remove(topic.namespace());
        }
        result
    }

    /// Increases with every change that may alter a decision (tenants, clusters, namespaces, topic policies, dynamic
    /// configuration), so that cached decisions can be invalidated.
    pub fn generation(&self) -> u64 {
        self.generation
    }

    /// The region whose view this is.
    pub fn cluster_name(&self) -> &RegionName {
        &self.cluster
    }

    pub fn defaults(&self) -> &BrokerDefaults {
        &self.defaults
    }

    pub fn tenant(&self, name: &TenantName) -> Option<&TenantInfo> {
        self.tenants.get(name)
    }

    /// All tenants, sorted.
    pub fn tenants(&self) -> impl Iterator<Item = (&TenantName, &TenantInfo)> {
        self.tenants.iter()
    }

    pub fn cluster(&self, name: &RegionName) -> Option<&ClusterData> {
        self.clusters.get(name)
    }

    /// All clusters, sorted.
    pub fn clusters(&self) -> impl Iterator<Item = (&RegionName, &ClusterData)> {
        self.clusters.iter()
    }

    /// The policies of a namespace; `None` when it does not exist.
    pub fn namespace(&self, name: &NamespaceName) -> Option<&Policies> {
        self.namespaces.get(name).map(|record| &record.policies)
    }

    /// The whole record of a namespace.
    pub fn namespace_record(&self, name: &NamespaceName) -> Option<&PolicyRecord> {
        self.namespaces.get(name).map(AsRef::as_ref)
    }

    /// The tenant's namespaces, sorted.
    pub fn namespaces_of<'a>(
        &'a self,
        tenant: &'a TenantName,
    ) -> impl Iterator<Item = (&'a NamespaceName, &'a PolicyRecord)> {
        // A tenant's namespaces are contiguous, because names compare by tenant first. '-' is the smallest allowed character.
        let from = NamespaceName::new(tenant.as_str(), "-").ok();
        let all = from.map(|from| self.namespaces.range(from..));
        all.into_iter()
            .flatten()
            .take_while(move |(name, _)| name.tenant() == tenant)
            .map(|(name, record)| (name, record.as_ref()))
    }

    /// All namespaces, sorted.
    pub fn namespaces(&self) -> impl Iterator<Item = (&NamespaceName, &PolicyRecord)> {
        self.namespaces.iter().map(|(name, record)| (name, record.as_ref()))
    }

    /// Whether the topic, or this partition, exists.
    pub fn has_topic(&self, topic: &TopicName) -> bool {
        self.topics.get(topic.namespace()).is_some_and(|topics| topics.of(topic.domain()).contains_key(topic.local()))
    }

    /// Whether the other domain has a topic of this name, with which it shares its schemas.
    pub fn exists_in_other_domain(&self, topic: &TopicName) -> bool {
        let other = if topic.is_persistent() { Domain::NonPersistent } else { Domain::Persistent };
        let twin = TopicName::new(other, topic.namespace().clone(), topic.local());
        twin.is_ok_and(|twin| self.has_topic(&twin) || self.partitions(&twin).is_some())
    }

    /// Up to `limit` topics, partitions and system topics of a namespace, sorted, after `after` (which need not exist).
    pub fn topics_of(
        &self,
        namespace: &NamespaceName,
        domain: Domain,
        after: Option<&str>,
        limit: usize,
    ) -> Vec<TopicName> {
        self.iter_topics(namespace, domain, after).take(limit).collect()
    }

    /// Like [`Self::topics_of`], one at a time.
    pub fn iter_topics<'a>(
        &'a self,
        namespace: &'a NamespaceName,
        domain: Domain,
        after: Option<&'a str>,
    ) -> impl Iterator<Item = TopicName> {
        let topics = self.topics.get(namespace).into_iter();
        let locals = topics.flat_map(move |topics| topics.of(domain).names_from(after.unwrap_or_default()));
        let locals = locals.skip_while(move |local| Some(local.as_str()) == after);
        locals.filter_map(move |local| TopicName::new(domain, namespace.clone(), &local).ok())
    }

    /// How many topics (partitions one by one) the namespace has in both domains.
    pub fn topic_count(&self, namespace: &NamespaceName) -> usize {
        self.topics.get(namespace).map_or(0, NamespaceTopics::count)
    }

    fn topics_in<'a>(&'a self, tenant: &'a TenantName) -> impl Iterator<Item = &'a NamespaceTopics> {
        let from = NamespaceName::new(tenant.as_str(), "-").ok();
        let all = from.map(|from| self.topics.range(from..)).into_iter().flatten();
        all.take_while(move |(name, _)| name.tenant() == tenant).map(|(_, topics)| topics)
    }

    /// Partitioned topics of a namespace, sorted, those after `after`, at most `limit`.
    pub fn partitioned_of(
        &self,
        namespace: &NamespaceName,
        domain: Domain,
        after: Option<&str>,
        limit: usize,
    ) -> Vec<(TopicName, u32)> {
        let Some(topics) = self.topics.get(namespace) else { return Vec::new() };
        let from = match after {
            Some(local) => Bound::Excluded((domain, Box::from(local))),
            None => Bound::Included((domain, Box::from(""))),
        };
        let own = topics.partitioned.range((from, Bound::Unbounded)).take_while(|((own, _), _)| *own == domain);
        own.take(limit)
            .filter_map(|((_, local), record)| {
                Some((TopicName::new(domain, namespace.clone(), local).ok()?, record.partitions))
            })
            .collect()
    }

    /// The number of partitions of a partitioned topic; `None` when the topic is not partitioned or does not exist.
    pub fn partitions(&self, topic: &TopicName) -> Option<u32> {
        self.partitioned(topic).map(|record| record.partitions)
    }

    /// The record of a partitioned topic.
    pub fn partitioned(&self, topic: &TopicName) -> Option<&PartitionedRecord> {
        self.topics.get(topic.namespace())?.partitioned.get(&(topic.domain(), topic.local().into()))
    }

    /// The policies set on the topic, or on the partitioned topic that it is a partition of.
    pub fn topic_policies(&self, topic: &TopicName) -> Option<&TopicPolicyRecord> {
        let base = topic.partitioned();
        let own = self.topics.get(base.namespace())?.policies.get(&(base.domain(), base.local().into()));
        own.map(AsRef::as_ref)
    }

    /// The first topic of a namespace after `after` that has a policy record.
    pub fn next_topic_policies(
        &self,
        namespace: &NamespaceName,
        after: Option<&TopicName>,
    ) -> Option<(TopicName, &TopicPolicyRecord)> {
        let from = after.map_or(Bound::Unbounded, |topic| Bound::Excluded((topic.domain(), topic.local().into())));
        let ((domain, local), record) = self.topics.get(namespace)?.policies.range((from, Bound::Unbounded)).next()?;
        Some((TopicName::new(*domain, namespace.clone(), local).ok()?, record))
    }

    /// Whether the namespace, or the policies of one of its topics, name another region.
    pub fn may_replicate(&self, namespace: &NamespaceName) -> bool {
        let has_other = |regions: &BTreeSet<RegionName>| regions.iter().any(|region| *region != self.cluster);
        let mut records = self.topics.get(namespace).into_iter().flat_map(|topics| topics.policies.values());
        self.namespace(namespace).is_some_and(|policies| has_other(&policies.replication_clusters))
            || records.any(|record| record.effective().replication_clusters.as_ref().is_some_and(has_other))
    }

    /// The effective policies of a topic; `None` if its namespace does not exist.
    pub fn effective(&self, topic: &TopicName) -> Option<EffectivePolicies> {
        let own = self.topic_policies(topic).map(TopicPolicyRecord::effective).unwrap_or_default();
        let policies = self.with_kafka_defaults(topic, &own, self.resolve(topic.namespace(), &own)?);
        let policies = self.with_service_rules(topic, self.with_function_rules(topic, policies));
        let is_copied =
            topic.is_system() && self.primary(topic.namespace()).is_some_and(|record| record.copies.is_some());
        Some(groups::with_log_rules(topic, policies, is_copied))
    }

    /// The effective policies of a topic in this namespace that has no policies of its own.
    pub fn effective_of_namespace(&self, namespace: &NamespaceName) -> Option<EffectivePolicies> {
        self.resolve(namespace, &TopicPolicies::default())
    }

    fn resolve(&self, namespace: &NamespaceName, topic: &TopicPolicies) -> Option<EffectivePolicies> {
        let policies = EffectivePolicies::resolve(PolicySources {
            cluster: &self.cluster,
            defaults: &self.defaults,
            tenant: self.tenant(namespace.tenant()),
            namespace: self.namespace(namespace)?,
            topic,
        });
        Some(self.with_protection(namespace, policies))
    }

    pub fn users(&self) -> &Users {
        &self.users
    }

    /// The revoked tokens.
    pub fn revocations(&self) -> &Revocations {
        &self.revocations
    }

    /// Topics and namespaces deleted here that may still exist in other regions.
    pub fn tombstones(&self) -> &Tombstones {
        &self.tombstones
    }

    /// A setting changed at run time.
    pub fn dynamic_config(&self, name: &str) -> Option<&str> {
        self.dynamic.get(name).map(String::as_str)
    }

    /// All settings changed at run time, sorted.
    pub fn dynamic_configs(&self) -> impl Iterator<Item = (&str, &str)> {
        self.dynamic.iter().map(|(name, value)| (name.as_str(), value.as_str()))
    }
}

/// Parses an optional JSON record.
fn read<V: DeserializeOwned>(value: Option<&[u8]>) -> Result<Option<V>, String> {
    value.map(serde_json::from_slice).transpose().map_err(|error| error.to_string())
}

/// Puts or removes a JSON record. A record that cannot be read is removed (I2).
fn set<K: Ord, V: DeserializeOwned>(map: &mut BTreeMap<K, V>, key: K, value: Option<&[u8]>) -> Result<(), String> {
    map.remove(&key);
    map.extend(read(value)?.map(|record| (key, record)));
    Ok(())
}
