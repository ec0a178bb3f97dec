//! Policy resolution: a topic's own value, else its namespace's, else the broker's default.
//!
//! [`EffectivePolicies::resolve`] yields one value per policy, with Pulsar's "0 or negative is no limit" turned into `None`, so
//! that the broker needs no further interpretation.
//!
//! **Invariants**
//! - I1  a value set on the topic wins over the namespace's, a value set on the namespace over the broker's.
//! - I2  no policy raises a limit above its tenant's.
//! - I3  topics and subscriptions of a suspended tenant never expire for inactivity.

use crate::backlog::{BacklogQuota, BacklogQuotaType};
use crate::defaults::BrokerDefaults;
use crate::geo_durability::GeoDurability;
use crate::offload::EffectiveOffload;
use crate::policies::Policies;
use crate::rates::{DispatchRate, PublishRate, Rate};
use crate::retention::Retention;
use crate::storage_class::StorageClass;
use crate::tenant::TenantInfo;
use crate::topic_policies::TopicPolicies;
use crate::values::{AutoTopicCreation, DelayedDelivery, InactiveTopics, Persistence, SchemaCompatibility, SubType};
use base::RegionName;
use std::collections::{BTreeMap, BTreeSet};

/// Where a topic's policies come from.
#[derive(Clone, Copy, Debug)]
pub struct PolicySources<'a> {
    pub cluster: &'a RegionName,
    pub defaults: &'a BrokerDefaults,
    pub tenant: Option<&'a TenantInfo>,
    pub namespace: &'a Policies,
    pub topic: &'a TopicPolicies,
}

/// The resolved policies of one topic.
#[derive(Clone, Debug, PartialEq)]
pub struct EffectivePolicies {
    pub rates: EffectiveRates,
    pub limits: EffectiveLimits,
    pub storage: EffectiveStorage,
    pub backlog_by_bytes: BacklogQuota,
    pub backlog_by_age: BacklogQuota,
    pub deduplication_enabled: bool,
    /// Seconds until deduplication state is snapshotted; `None`: by entry count only.
    pub deduplication_snapshot_interval_s: Option<u32>,
    pub auto_topic_creation: AutoTopicCreation,
    pub auto_subscription_creation: bool,
    pub delayed_delivery: DelayedDelivery,
    pub inactive_topics: InactiveTopics,
    pub schema_compatibility: SchemaCompatibility,
    pub schema_validation_enforced: bool,
    pub allow_auto_update_schema: bool,
    pub encryption_required: bool,
    /// The names of tables' subscriptions are reserved.
    pub may_have_table: bool,
    /// Empty: all four kinds.
    pub subscription_types_enabled: BTreeSet<SubType>,
    /// The regions to which the topic is replicated.
    pub replication_clusters: BTreeSet<RegionName>,
    /// `None`: as the consumer asks.
    pub replicate_subscription_state: Option<bool>,
    /// The standby regions mirror all state of the namespace.
    pub is_protected: bool,
    /// What other regions must have stored before a producer gets its receipt.
    pub geo_durability: GeoDurability,
    /// A receipt may precede the fsync. Kafka's `write.caching` overrides it.
    pub write_caching: bool,
    pub storage_class: StorageClass,
}

/// Rate limits of the topic, its namespace and its tenant.
#[derive(Clone, Debug, PartialEq)]
pub struct EffectiveRates {
    pub topic_publish: Rate,
    pub topic_dispatch: DispatchRate,
    pub subscription_dispatch: DispatchRate,
    /// Exceptions from `subscription_dispatch`, by subscription.
    pub dispatch_of_subscription: BTreeMap<String, DispatchRate>,
    pub replicator_dispatch: DispatchRate,
    /// Subscribe commands of one consumer.
    pub subscribe: Rate,
    pub namespace_publish: Rate,
    pub namespace_dispatch: Rate,
    pub namespace_replication: Rate,
    pub tenant_replication: Rate,
    pub tenant_publish: Rate,
    pub tenant_dispatch: Rate,
    /// Burst allowance of `tenant_publish`, in seconds.
    pub tenant_burst_s: u32,
    pub producer_publish: Rate,
    /// The tenant's weight relative to others when storage is the bottleneck.
    pub share_weight: u32,
    /// The group whose rates it shares, if the region has one of this name.
    pub resource_group: Option<String>,
}

/// Count and size limits; `None` is no limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EffectiveLimits {
    pub producers_per_topic: Option<u32>,
    pub consumers_per_topic: Option<u32>,
    pub consumers_per_subscription: Option<u32>,
    pub unacked_messages_per_consumer: Option<u32>,
    pub unacked_messages_per_subscription: Option<u32>,
    /// The tenant's quota, which is the only limit on the unacknowledged messages of an AMQP queue.
    pub unacked_messages_quota: Option<u32>,
    pub subscriptions_per_topic: Option<u32>,
    pub topics_per_namespace: Option<u32>,
    /// Bytes; never above the broker's own limit.
    pub message_bytes: u32,
}

/// Retention, replica counts and expiry; `None` is off.
#[derive(Clone, Debug, PartialEq)]
pub struct EffectiveStorage {
    pub retention: Retention,
    pub persistence: Persistence,
    pub message_ttl_s: Option<u32>,
    pub compaction_threshold_bytes: Option<u64>,
    pub subscription_expiration_minutes: Option<u32>,
    pub offload: EffectiveOffload,
}

pub(crate) fn positive<N: TryInto<u32>>(value: N) -> Option<u32> {
    value.try_into().ok().filter(|number| *number > 0)
}

/// The first that is set (I1).
fn pick<T>(topic: Option<T>, namespace: Option<T>, broker: T) -> T {
    topic.or(namespace).unwrap_or(broker)
}

/// As [`pick`], where 0 and negative mean "no limit": the first that is set decides, also when it says "none".
fn limit(topic: Option<i32>, namespace: Option<i32>, broker: u32) -> Option<u32> {
    topic.or(namespace).map_or_else(|| positive(broker), positive)
}

impl EffectivePolicies {
    /// Resolves every policy (I1).
    pub fn resolve(from: PolicySources<'_>) -> Self {
        let PolicySources { defaults, namespace, topic, .. } = from;
        let quota = |kind, broker| {
            pick(topic.backlog_quotas.get(&kind).copied(), namespace.backlog_quotas.get(&kind).copied(), broker)
        };
        let set = |strategy: &SchemaCompatibility| *strategy != SchemaCompatibility::Undefined;
        Self {
            rates: EffectiveRates::resolve(from),
            limits: EffectiveLimits::resolve(from).within(from.tenant),
            storage: EffectiveStorage::resolve(from),
            backlog_by_bytes: quota(BacklogQuotaType::DestinationStorage, defaults.backlog_by_bytes),
            backlog_by_age: quota(BacklogQuotaType::MessageAge, defaults.backlog_by_age),
            deduplication_enabled: pick(
                topic.deduplication_enabled,
                namespace.deduplication_enabled,
                defaults.deduplication_enabled,
            ),
            deduplication_snapshot_interval_s: limit(
                topic.deduplication_snapshot_interval_s,
                namespace.deduplication_snapshot_interval_s,
                defaults.deduplication_snapshot_interval_s,
            ),
            auto_topic_creation: pick(
                None,
                namespace.auto_topic_creation.clone(),
                defaults.auto_topic_creation.clone(),
            ),
            auto_subscription_creation: topic
                .auto_subscription_creation
                .or(namespace.auto_subscription_creation)
                .map_or(defaults.auto_subscription_creation, |own| own.allow_auto_subscription_creation),
            delayed_delivery: pick(topic.delayed_delivery, namespace.delayed_delivery, defaults.delayed_delivery),
            inactive_topics: inactive_topics(from),
            schema_compatibility: pick(
                topic.schema_compatibility.filter(set),
                Some(namespace.schema_compatibility).filter(set).or_else(|| {
                    SchemaCompatibility::of_older_policy(
                        namespace.schema_auto_update_compatibility_strategy.as_deref()?,
                    )
                }),
                defaults.schema_compatibility,
            ),
            schema_validation_enforced: topic
                .schema_validation_enforced
                .unwrap_or(namespace.schema_validation_enforced || defaults.schema_validation_enforced),
            allow_auto_update_schema: pick(
                None,
                namespace.is_allow_auto_update_schema,
                defaults.allow_auto_update_schema,
            ),
            encryption_required: namespace.encryption_required || defaults.encryption_required,
            may_have_table: false,
            subscription_types_enabled: pick(
                topic.subscription_types_enabled.clone(),
                Some(namespace.subscription_types_enabled.clone()).filter(|kinds| !kinds.is_empty()),
                defaults.subscription_types_enabled.clone(),
            ),
            replication_clusters: replication_clusters(namespace, topic),
            replicate_subscription_state: topic.replicate_subscription_state.or(namespace.replicate_subscription_state),
            is_protected: false,
            write_caching: namespace.write_caching.unwrap_or(defaults.write_caching),
            storage_class: pick(topic.storage_class, namespace.storage_class, StorageClass::Disk),
            geo_durability: pick(topic.geo_durability, namespace.geo_durability, GeoDurability::Async),
        }
    }
}

fn inactive_topics(from: PolicySources<'_>) -> InactiveTopics {
    let set = pick(from.topic.inactive_topics, from.namespace.inactive_topics, from.defaults.inactive_topics);
    let is_suspended = from.tenant.is_some_and(TenantInfo::is_suspended);
    InactiveTopics { delete_while_inactive: set.delete_while_inactive && !is_suspended, ..set } // I3
}

/// The regions of a topic: its own choice, of those that its namespace allows.
fn replication_clusters(namespace: &Policies, topic: &TopicPolicies) -> BTreeSet<RegionName> {
    let chosen = topic.replication_clusters.as_ref().unwrap_or(&namespace.replication_clusters);
    let allowed = &namespace.allowed_clusters;
    chosen.iter().filter(|region| allowed.is_empty() || allowed.contains(*region)).cloned().collect()
}

impl EffectiveRates {
    fn resolve(from: PolicySources<'_>) -> Self {
        let PolicySources { cluster, defaults, tenant, namespace, topic } = from;
        let here = cluster.as_str();
        Self {
            topic_publish: pick(
                topic.publish_rate,
                namespace.topic_publish_rate.get(here).copied(),
                defaults.topic_publish_rate,
            )
            .rate(),
            topic_dispatch: pick(
                topic.dispatch_rate,
                namespace.topic_dispatch_rate.get(here).or_else(|| namespace.cluster_dispatch_rate.get(here)).copied(),
                defaults.topic_dispatch_rate,
            ),
            subscription_dispatch: pick(
                topic.subscription_dispatch_rate,
                namespace.subscription_dispatch_rate.get(here).copied(),
                defaults.subscription_dispatch_rate,
            ),
            dispatch_of_subscription: topic.dispatch_rate_of_subscription.clone(),
            replicator_dispatch: pick(
                topic.replicator_dispatch_rate,
                namespace.replicator_dispatch_rate.get(here).copied(),
                defaults.replicator_dispatch_rate,
            ),
            subscribe: pick(topic.subscribe_rate, namespace.subscribe_rate.get(here).copied(), defaults.subscribe_rate)
                .rate(),
            namespace_publish: namespace.namespace_publish_rate.map_or(Rate::NONE, PublishRate::rate),
            namespace_dispatch: namespace.namespace_dispatch_rate.map_or(Rate::NONE, DispatchRate::rate),
            namespace_replication: namespace.namespace_replication_rate.map_or(Rate::NONE, DispatchRate::rate),
            tenant_replication: tenant.and_then(|own| own.replication_rate).map_or(Rate::NONE, DispatchRate::rate),
            tenant_publish: tenant.and_then(|own| own.publish_rate).map_or(Rate::NONE, PublishRate::rate),
            tenant_dispatch: tenant.and_then(|own| own.dispatch_rate).map_or(Rate::NONE, DispatchRate::rate),
            tenant_burst_s: tenant.and_then(|own| own.publish_burst_seconds).unwrap_or(0),
            producer_publish: tenant.and_then(|own| own.producer_publish_rate).map_or(Rate::NONE, PublishRate::rate),
            share_weight: tenant.and_then(|own| own.share_weight).unwrap_or(1).max(1),
            resource_group: topic.resource_group.as_ref().or(namespace.resource_group_name.as_ref()).cloned(),
        }
    }
}

impl EffectiveLimits {
    /// Caps the limits at the tenant's (I2).
    fn within(self, tenant: Option<&TenantInfo>) -> Self {
        let Some(tenant) = tenant else { return self };
        let least = |own: Option<u32>, most: Option<u32>| own.into_iter().chain(most.and_then(positive)).min();
        Self {
            subscriptions_per_topic: least(self.subscriptions_per_topic, tenant.max_subscriptions_per_topic),
            unacked_messages_per_subscription: least(
                self.unacked_messages_per_subscription,
                tenant.max_unacked_messages_per_subscription,
            ),
            unacked_messages_quota: tenant.max_unacked_messages_per_subscription.and_then(positive),
            message_bytes: self.message_bytes.min(tenant.max_message_size.and_then(positive).unwrap_or(u32::MAX)),
            ..self
        }
    }

    fn resolve(from: PolicySources<'_>) -> Self {
        let PolicySources { defaults, namespace, topic, .. } = from;
        Self {
            producers_per_topic: limit(
                topic.max_producers,
                namespace.max_producers_per_topic,
                defaults.max_producers_per_topic,
            ),
            consumers_per_topic: limit(
                topic.max_consumers,
                namespace.max_consumers_per_topic,
                defaults.max_consumers_per_topic,
            ),
            consumers_per_subscription: limit(
                topic.max_consumers_per_subscription,
                namespace.max_consumers_per_subscription,
                defaults.max_consumers_per_subscription,
            ),
            unacked_messages_per_consumer: limit(
                topic.max_unacked_messages_on_consumer,
                namespace.max_unacked_messages_per_consumer,
                defaults.max_unacked_messages_per_consumer,
            ),
            unacked_messages_per_subscription: limit(
                topic.max_unacked_messages_on_subscription,
                namespace.max_unacked_messages_per_subscription,
                defaults.max_unacked_messages_per_subscription,
            ),
            unacked_messages_quota: None,
            subscriptions_per_topic: limit(
                topic.max_subscriptions_per_topic,
                namespace.max_subscriptions_per_topic,
                defaults.max_subscriptions_per_topic,
            ),
            topics_per_namespace: limit(None, namespace.max_topics_per_namespace, defaults.max_topics_per_namespace),
            message_bytes: topic
                .max_message_size
                .and_then(positive)
                .map_or(defaults.max_message_bytes, |own| own.min(defaults.max_message_bytes)),
        }
    }
}

impl EffectiveStorage {
    fn resolve(from: PolicySources<'_>) -> Self {
        let PolicySources { defaults, namespace, topic, .. } = from;
        let compaction = pick(
            topic.compaction_threshold_bytes,
            namespace.compaction_threshold_bytes,
            i64::try_from(defaults.compaction_threshold_bytes).unwrap_or(i64::MAX),
        );
        Self {
            retention: pick(topic.retention, namespace.retention, defaults.retention),
            // Each loaded topic would otherwise hold a copy of a name that nothing reads.
            persistence: Persistence {
                managed_ledger_storage_class_name: None,
                ..*pick(topic.persistence.as_ref(), namespace.persistence.as_ref(), &defaults.persistence)
            },
            message_ttl_s: limit(topic.message_ttl_s, namespace.message_ttl_s, defaults.message_ttl_s),
            compaction_threshold_bytes: u64::try_from(compaction).ok().filter(|bytes| *bytes > 0),
            subscription_expiration_minutes: limit(
                topic.subscription_expiration_minutes,
                namespace.subscription_expiration_minutes,
                defaults.subscription_expiration_minutes,
            )
            .filter(|_| !from.tenant.is_some_and(TenantInfo::is_suspended)), // I3
            offload: EffectiveOffload::resolve(namespace, topic),
        }
    }
}
