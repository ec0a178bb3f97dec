//! A namespace's policies, in Pulsar's JSON.
//!
//! [`Policies`] is parsed leniently and writes every key, `null` where unset. Meridian's own keys, the namespace-wide rates,
//! appear only when set. [`PolicyRecord`] is the stored form: the policies plus the versions that geo-synchronisation needs.
//!
//! **Out of scope**  Resolving the value for a topic (`effective`).

use crate::backlog::BacklogQuotas;
use crate::bundle::Bundles;
use crate::field_merge::{FieldVersion, FieldVersions, MergeMode, merge};
use crate::filter_grants::FilterGrants;
use crate::geo_durability::GeoDurability;
use crate::lenient;
use crate::local_settings::{PolicyScope, is_local};
use crate::offload_credentials::{self, OffloadPolicies};
use crate::rates::{DispatchRate, PublishRate, SubscribeRate};
use crate::retention::Retention;
use crate::storage_class::StorageClass;
use crate::values::{
    AutoSubscriptionCreation, AutoTopicCreation, BookieAffinity, DelayedDelivery, EntryFilters, InactiveTopics,
    Persistence, SchemaCompatibility, SubType, SubscriptionAuthMode,
};
use auth::Grants;
use base::RegionName;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::collections::{BTreeMap, BTreeSet};

/// The policies of a namespace. Field names are ours, JSON keys are Pulsar's. The default grants and overrides nothing.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Policies {
    #[serde(rename = "auth_policies", deserialize_with = "lenient::or_default")]
    pub grants: Grants,
    #[serde(deserialize_with = "lenient::or_default")]
    pub replication_clusters: BTreeSet<RegionName>,
    #[serde(deserialize_with = "lenient::or_default")]
    pub allowed_clusters: BTreeSet<RegionName>,
    #[serde(deserialize_with = "lenient::or_default")]
    pub bundles: Bundles,
    #[serde(rename = "backlog_quota_map", deserialize_with = "lenient::or_default")]
    pub backlog_quotas: BacklogQuotas,
    #[serde(rename = "clusterDispatchRate", deserialize_with = "lenient::or_default")]
    pub cluster_dispatch_rate: BTreeMap<String, DispatchRate>,
    #[serde(rename = "topicDispatchRate", deserialize_with = "lenient::or_default")]
    pub topic_dispatch_rate: BTreeMap<String, DispatchRate>,
    #[serde(rename = "subscriptionDispatchRate", deserialize_with = "lenient::or_default")]
    pub subscription_dispatch_rate: BTreeMap<String, DispatchRate>,
    #[serde(rename = "replicatorDispatchRate", deserialize_with = "lenient::or_default")]
    pub replicator_dispatch_rate: BTreeMap<String, DispatchRate>,
    #[serde(rename = "clusterSubscribeRate", deserialize_with = "lenient::or_default")]
    pub subscribe_rate: BTreeMap<String, SubscribeRate>,
    /// Per topic of the namespace, by cluster.
    #[serde(rename = "publishMaxMessageRate", deserialize_with = "lenient::or_default")]
    pub topic_publish_rate: BTreeMap<String, PublishRate>,
    /// Publish limit for all topics of the namespace together, per region; Meridian extension.
    #[serde(rename = "namespacePublishRate", skip_serializing_if = "Option::is_none")]
    pub namespace_publish_rate: Option<PublishRate>,
    /// Dispatch limit for all topics of the namespace together, per region; Meridian extension.
    #[serde(rename = "namespaceDispatchRate", skip_serializing_if = "Option::is_none")]
    pub namespace_dispatch_rate: Option<DispatchRate>,
    /// Outbound replication limit for all topics of the namespace together, per region; Meridian extension.
    #[serde(rename = "namespaceReplicationRate", skip_serializing_if = "Option::is_none")]
    pub namespace_replication_rate: Option<DispatchRate>,
    pub persistence: Option<Persistence>,
    #[serde(rename = "deduplicationEnabled", deserialize_with = "lenient::maybe_flag")]
    pub deduplication_enabled: Option<bool>,
    #[serde(rename = "deduplicationSnapshotIntervalSeconds", deserialize_with = "lenient::maybe_number")]
    pub deduplication_snapshot_interval_s: Option<i32>,
    #[serde(rename = "autoTopicCreationOverride")]
    pub auto_topic_creation: Option<AutoTopicCreation>,
    #[serde(rename = "autoSubscriptionCreationOverride")]
    pub auto_subscription_creation: Option<AutoSubscriptionCreation>,
    #[serde(rename = "latency_stats_sample_rate", deserialize_with = "lenient::or_default")]
    pub latency_stats_sample_rate: BTreeMap<String, i32>,
    #[serde(rename = "message_ttl_in_seconds", deserialize_with = "lenient::maybe_number")]
    pub message_ttl_s: Option<i32>,
    #[serde(rename = "subscription_expiration_time_minutes", deserialize_with = "lenient::maybe_number")]
    pub subscription_expiration_minutes: Option<i32>,
    #[serde(rename = "retention_policies")]
    pub retention: Option<Retention>,
    #[serde(deserialize_with = "lenient::flag")]
    pub deleted: bool,
    #[serde(deserialize_with = "lenient::flag")]
    pub encryption_required: bool,
    #[serde(rename = "delayed_delivery_policies")]
    pub delayed_delivery: Option<DelayedDelivery>,
    #[serde(rename = "inactive_topic_policies")]
    pub inactive_topics: Option<InactiveTopics>,
    #[serde(deserialize_with = "lenient::or_default")]
    pub subscription_auth_mode: SubscriptionAuthMode,
    #[serde(deserialize_with = "lenient::maybe_number")]
    pub max_producers_per_topic: Option<i32>,
    #[serde(deserialize_with = "lenient::maybe_number")]
    pub max_consumers_per_topic: Option<i32>,
    #[serde(deserialize_with = "lenient::maybe_number")]
    pub max_consumers_per_subscription: Option<i32>,
    #[serde(deserialize_with = "lenient::maybe_number")]
    pub max_unacked_messages_per_consumer: Option<i32>,
    #[serde(deserialize_with = "lenient::maybe_number")]
    pub max_unacked_messages_per_subscription: Option<i32>,
    #[serde(deserialize_with = "lenient::maybe_number")]
    pub max_subscriptions_per_topic: Option<i32>,
    #[serde(deserialize_with = "lenient::maybe_number")]
    pub max_topics_per_namespace: Option<i32>,
    #[serde(rename = "compaction_threshold", deserialize_with = "lenient::maybe_number")]
    pub compaction_threshold_bytes: Option<i64>,
    #[serde(rename = "offload_threshold")]
    pub offload_threshold_bytes: OffloadThreshold,
    #[serde(rename = "offload_threshold_in_seconds")]
    pub offload_threshold_s: OffloadThreshold,
    #[serde(deserialize_with = "lenient::maybe_number")]
    pub offload_deletion_lag_ms: Option<i64>,
    #[serde(deserialize_with = "offload_credentials::without_credentials")]
    pub offload_policies: Option<OffloadPolicies>,
    pub schema_auto_update_compatibility_strategy: Option<String>,
    #[serde(rename = "schema_compatibility_strategy", deserialize_with = "lenient::or_default")]
    pub schema_compatibility: SchemaCompatibility,
    #[serde(deserialize_with = "lenient::maybe_flag")]
    pub is_allow_auto_update_schema: Option<bool>,
    #[serde(deserialize_with = "lenient::flag")]
    pub schema_validation_enforced: bool,
    #[serde(deserialize_with = "lenient::or_default")]
    pub subscription_types_enabled: BTreeSet<SubType>,
    #[serde(deserialize_with = "lenient::or_default")]
    pub properties: BTreeMap<String, String>,
    pub resource_group_name: Option<String>,
    #[serde(deserialize_with = "lenient::flag")]
    pub migrated: bool,
    #[serde(deserialize_with = "lenient::maybe_flag")]
    pub replicate_subscription_state: Option<bool>,
    #[serde(rename = "entryFilters")]
    pub entry_filters: Option<EntryFilters>,
    #[serde(rename = "dispatcherPauseOnAckStatePersistentEnabled", deserialize_with = "lenient::maybe_flag")]
    pub dispatcher_pause_on_ack_state_persistent: Option<bool>,
    #[serde(rename = "allowed_topic_property_keys_for_metrics", skip_serializing_if = "Option::is_none")]
    pub metric_property_keys: Option<BTreeSet<String>>,
    #[serde(rename = "scalableTopicAutoScalePolicy", skip_serializing_if = "Option::is_none")]
    pub scalable_topic_auto_scale: Option<Map<String, Value>>,
    #[serde(rename = "is_allow_auto_update_schema_with_replicator", skip_serializing_if = "Option::is_none")]
    pub auto_update_schema_with_replicator: Option<bool>,
    /// What other regions must have stored before a producer gets its receipt; Meridian extension.
    #[serde(rename = "geoDurability", skip_serializing_if = "Option::is_none")]
    pub geo_durability: Option<GeoDurability>,
    /// Whether a receipt may precede the fsync; Meridian extension.
    #[serde(rename = "writeCaching", skip_serializing_if = "Option::is_none")]
    pub write_caching: Option<bool>,
    /// Meridian extension.
    #[serde(rename = "storageClass", skip_serializing_if = "Option::is_none")]
    pub storage_class: Option<StorageClass>,
    /// Grants by MQTT topic filter; Meridian extension.
    #[serde(rename = "mqttPermissions", deserialize_with = "lenient::or_default")]
    #[serde(skip_serializing_if = "FilterGrants::is_empty")]
    pub mqtt_permissions: FilterGrants,
    /// The number of shards of the MQTT service; Meridian extension.
    #[serde(rename = "mqttShards", skip_serializing_if = "Option::is_none")]
    pub mqtt_shards: Option<u8>,
}

/// Bytes or seconds after which ledgers are offloaded; Pulsar writes −1 if it is not set.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct OffloadThreshold(#[serde(deserialize_with = "lenient::number_or_unset")] pub i64);

impl Default for OffloadThreshold {
    fn default() -> Self {
        Self(-1)
    }
}

impl Policies {
    /// Normalizes the policies of a new namespace: without replication clusters, it lives in the creating region.
    #[must_use]
    pub fn at_creation(mut self, local: &RegionName) -> Self {
        if self.replication_clusters.is_empty() {
            self.replication_clusters.insert(local.clone());
        }
        self
    }
}

/// Policies that Pulsar keeps per cluster, outside of [`Policies`]; they are not synchronised between regions.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct LocalPolicies {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bookie_affinity: Option<BookieAffinity>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub anti_affinity_group: Option<String>,
    /// Keyed by bundle range.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub resource_quotas: BTreeMap<String, crate::ResourceQuota>,
}

/// The metadata record of a namespace.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct PolicyRecord {
    pub policies: Policies,
    /// Grows with every write in any region.
    pub version: u64,
    /// The region that wrote this version.
    pub writer: Option<RegionName>,
    pub local: LocalPolicies,
    /// A metadata revision of this region from before its creation; 0 if unknown. Older state belongs to a deleted namespace.
    #[serde(skip_serializing_if = "is_zero")]
    pub created_after: u64,
    /// When each policy was changed; `None`: all with this version.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fields: Option<FieldVersions>,
    /// The regions that it was replicated with before it was restored from a bucket. Each side would get its messages again, so
    /// it is never replicated with them.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub former_peers: BTreeSet<RegionName>,
}

/// A namespace's property: a restore has brought back all topics that the bucket knew at this time, in Unix milliseconds.
pub const RESTORED_UNTIL: &str = "meridian.restore.until";
/// The property of a namespace while a restore into it is unfinished.
pub const RESTORING: &str = "meridian.restore";

fn is_zero(number: &u64) -> bool {
    *number == 0
}

/// The merge mode of each namespace policy. A cluster list is one value: otherwise two regions that each remove the other would
/// both be removed.
fn merge_mode(key: &str) -> MergeMode {
    match key {
        "auth_policies" | "mqttPermissions" => MergeMode::Sets,
        "backlog_quota_map"
        | "clusterDispatchRate"
        | "topicDispatchRate"
        | "subscriptionDispatchRate"
        | "replicatorDispatchRate"
        | "clusterSubscribeRate"
        | "publishMaxMessageRate"
        | "latency_stats_sample_rate"
        | "properties" => MergeMode::Map,
        _ if is_local(PolicyScope::Namespace, key) => MergeMode::Local,
        _ => MergeMode::Whole,
    }
}

impl Policies {
    /// Gives all regions the rates of `own`, which otherwise apply in one region: those that differ from `before`, or else all.
    pub fn share_rates(&mut self, own: &RegionName, before: Option<&Self>) {
        fn share<T: Clone + PartialEq>(
            rates: &mut BTreeMap<String, T>,
            before: Option<&BTreeMap<String, T>>,
            (own, regions): (&str, &BTreeSet<RegionName>),
        ) {
            let rate = rates.get(own).cloned();
            if before.is_none_or(|before| before.get(own) != rate.as_ref()) {
                *rates = regions.iter().filter_map(|region| Some((region.to_string(), rate.clone()?))).collect();
            }
        }
        let scope = (own.as_str(), &self.replication_clusters);
        share(&mut self.cluster_dispatch_rate, before.map(|old| &old.cluster_dispatch_rate), scope);
        share(&mut self.topic_dispatch_rate, before.map(|old| &old.topic_dispatch_rate), scope);
        share(&mut self.subscription_dispatch_rate, before.map(|old| &old.subscription_dispatch_rate), scope);
        share(&mut self.replicator_dispatch_rate, before.map(|old| &old.replicator_dispatch_rate), scope);
        share(&mut self.subscribe_rate, before.map(|old| &old.subscribe_rate), scope);
        share(&mut self.topic_publish_rate, before.map(|old| &old.topic_publish_rate), scope);
    }
}

impl PolicyRecord {
    /// The record of a namespace that `region` creates; `above`: the version of a namespace of this name that was deleted there.
    pub fn created(policies: Policies, region: &RegionName, above: u64) -> Self {
        let nothing = Self { version: above, fields: Some(FieldVersions::default()), ..Self::default() };
        Self { policies, ..Self::default() }.versioned(&nothing, region, 0)
    }

    /// # Errors
    /// If one of `regions` is a [former peer](Self::former_peers).
    pub fn check_former_peers(&self, regions: &BTreeSet<RegionName>) -> Result<(), String> {
        let Some(peer) = self.former_peers.intersection(regions).next() else { return Ok(()) };
        Err(format!(
            "the namespace was restored from a bucket, and region {peer} had its messages before, so replication would store \
             them twice. Replicate it with a new region, or delete it here to use that of {peer}"
        ))
    }

    fn fields(&self) -> FieldVersions {
        self.fields.clone().unwrap_or_else(|| FieldVersions::all(FieldVersion(self.version, self.writer.clone())))
    }

    /// Assigns the next version, for a write by `region` that replaces `before`.
    #[must_use]
    pub fn versioned(mut self, before: &Self, region: &RegionName, now_ms: u64) -> Self {
        self.version = now_ms.max(before.version + 1);
        self.writer = Some(region.clone());
        let mut fields = before.fields();
        let now = FieldVersion(self.version, self.writer.clone());
        let recorded = fields.record_changes(&before.policies, &self.policies, &now, merge_mode);
        self.fields = recorded.ok().map(|()| fields);
        self
    }

    /// Gives all regions the rates of the primary, with a new version if any region had others.
    ///
    /// That happens if a region has set a rate before it knew of the protection, or of a region that was being added.
    #[must_use]
    pub fn with_rates_of(self, primary: &RegionName) -> Self {
        let mut shared = self.clone();
        shared.policies.share_rates(primary, None);
        if shared == self { self } else { shared.versioned(&self, primary, 0) }
    }

    /// Merges another region's record: the newer value of each policy wins. Bundles and local policies stay.
    ///
    /// # Errors
    /// The merged policies do not deserialize.
    pub fn merged(&self, theirs: &Self) -> Result<Self, serde_json::Error> {
        let ours = self.fields();
        let other = theirs.fields();
        let (policies, fields) = merge(&self.policies, &ours, &theirs.policies, &other, merge_mode)?;
        let newest = if (theirs.version, &theirs.writer) > (self.version, &self.writer) { theirs } else { self };
        let version = newest.version;
        let writer = newest.writer.clone();
        let is_one = fields.is_uniform() && *fields.newest() == FieldVersion(version, writer.clone());
        Ok(Self {
            policies: Policies { bundles: self.policies.bundles.clone(), ..policies },
            version,
            writer,
            local: self.local.clone(),
            created_after: self.created_after,
            fields: (!is_one).then_some(fields),
            former_peers: self.former_peers.clone(),
        })
    }
}
