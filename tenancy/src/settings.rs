//! The table of region settings: the names, parser and formatter of each field of [`BrokerDefaults`].
//!
//! One table for files, the environment and the admin API, so that a value means the same wherever it is written. The doc comment
//! of a row is its description in docs/reference/configuration.md, which `cargo xtask docs` regenerates.
//!
//! **Out of scope**  Files and their precedence (`server`), storing dynamic changes (`admin`).

mod text;

use crate::defaults::BrokerDefaults;
use text::{
    choice, flag, gigabytes, kinds, limit, namespaces, number, optional, positive, quota, show_choice, show_list,
    show_quota,
};

/// Where a setting may be given, besides Meridian's own file and the environment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SettingScope {
    /// Nowhere else: the values in Pulsar's stock files would be harmful here.
    OwnFile,
    /// In Pulsar's files.
    AtStart,
    /// In Pulsar's files and through the admin API.
    AtRunTime,
}

/// The type of a setting's value in a TOML file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SettingType {
    Boolean,
    Integer,
    /// May have a fraction.
    Number,
    String,
    Path,
    List,
}

/// One setting.
#[derive(Debug)]
pub struct RegionSetting {
    pub section: &'static str,
    pub key: &'static str,
    /// Pulsar's name.
    pub name: &'static str,
    pub scope: SettingScope,
    pub value_type: SettingType,
    /// The row's doc comment.
    pub description: &'static str,
    /// Parses and sets a value, or returns the violated rule and changes nothing.
    pub set: fn(&mut BrokerDefaults, &str) -> Result<(), String>,
    pub show: fn(&BrokerDefaults) -> String,
}

impl RegionSetting {
    pub fn all() -> &'static [Self] {
        ROWS
    }

    /// The settings that the admin API can change.
    pub fn dynamic() -> impl Iterator<Item = &'static Self> {
        ROWS.iter().filter(|setting| setting.scope == SettingScope::AtRunTime)
    }
}

/// A row ends in `(reader field)`, or in `{ type, set, show }`.
macro_rules! rows {
    ($($(#[doc = $doc:literal])* $scope:ident $section:literal $key:literal $name:literal $how:tt)*) => {
        &[$(RegionSetting {
            section: $section,
            key: $key,
            name: $name,
            scope: SettingScope::$scope,
            value_type: rows!(@type $how),
            description: concat!($($doc),*),
            set: rows!(@set $how),
            show: rows!(@show $how),
        }),*]
    };
    (@type (flag $($field:tt)+)) => { SettingType::Boolean };
    (@type (choice $($field:tt)+)) => { SettingType::String };
    (@type (kinds $($field:tt)+)) => { SettingType::List };
    (@type (namespaces $($field:tt)+)) => { SettingType::List };
    (@type ($read:ident $($field:tt)+)) => { SettingType::Integer };
    (@type { $type:ident, $set:expr, $show:expr }) => { SettingType::$type };
    (@set ($read:ident $($field:ident).+)) => { |d, v| $read(v).map(|value| d.$($field).+ = value) };
    (@set { $type:ident, $set:expr, $show:expr }) => { $set };
    (@show (choice $($field:ident).+)) => { |d| show_choice(&d.$($field).+) };
    (@show (quota $($field:ident).+)) => { |d| show_quota(d.$($field).+) };
    (@show (kinds $($field:ident).+)) => { |d| show_list(&d.$($field).+) };
    (@show (namespaces $($field:ident).+)) => { |d| show_list(&d.$($field).+) };
    (@show ($read:ident $($field:ident).+)) => { |d| d.$($field).+.to_string() };
    (@show { $type:ident, $set:expr, $show:expr }) => { $show };
}

#[rustfmt::skip]
const ROWS: &[RegionSetting] = rows! {
    /// Create a topic on first use.
    AtRunTime "topics" "auto_creation" "allowAutoTopicCreation" (flag auto_topic_creation.allow_auto_topic_creation)
    /// `non-partitioned` or `partitioned`.
    AtRunTime "topics" "auto_creation_type" "allowAutoTopicCreationType" { String, set_topic_type, |d| d.auto_topic_creation.topic_type.clone().unwrap_or_default() }
    /// Partitions of an automatically created partitioned topic.
    AtRunTime "topics" "auto_creation_partitions" "defaultNumPartitions" {
        Integer,
        |d, v| number(v).map(|count| d.auto_topic_creation.default_num_partitions = Some(count)),
        |d| d.auto_topic_creation.default_num_partitions.unwrap_or(1).to_string()
    }
    /// Create a subscription on first use.
    AtRunTime "topics" "auto_subscription_creation" "allowAutoSubscriptionCreation" (flag auto_subscription_creation)
    /// Allowed types, from `Exclusive`, `Shared`, `Failover` and `Key_Shared`. Empty allows all.
    AtRunTime "topics" "subscription_types" "subscriptionTypesEnabled" (kinds subscription_types_enabled)
    /// How long acknowledged messages are retained; -1 is forever. Set both retention limits: if either is 0, nothing
    /// is retained.
    AtStart "topics" "retention_minutes" "defaultRetentionTimeInMinutes" (number retention.minutes)
    /// How many MiB of acknowledged messages are retained per topic; -1 is unlimited.
    AtStart "topics" "retention_megabytes" "defaultRetentionSizeInMB" (number retention.megabytes)
    /// Expire unacknowledged messages after this time.
    AtStart "topics" "message_ttl_seconds" "ttlDurationDefaultInSeconds" (limit message_ttl_s)
    /// Delete a durable subscription that has had no consumer for this long.
    AtStart "topics" "subscription_expiration_minutes" "subscriptionExpirationTimeMinutes" (limit subscription_expiration_minutes)
    /// Delete inactive topics.
    AtRunTime "topics" "delete_inactive" "brokerDeleteInactiveTopicsEnabled" (flag inactive_topics.delete_while_inactive)
    /// `delete_when_no_subscriptions` or `delete_when_subscriptions_caught_up`.
    AtRunTime "topics" "delete_inactive_mode" "brokerDeleteInactiveTopicsMode" (choice inactive_topics.inactive_topic_delete_mode)
    /// How long a topic must be inactive.
    AtRunTime "topics" "delete_inactive_after_seconds" "brokerDeleteInactiveTopicsMaxInactiveDurationSeconds" {
        Integer,
        |d, v| optional(v).map(|after_s| set_inactive(d, after_s, d.inactive_frequency_s)),
        |d| d.inactive_topics.max_inactive_duration_seconds.to_string()
    }
    /// Used only if `delete_inactive_after_seconds` is not set. Topics are deleted when due, not by a periodic scan.
    AtRunTime "topics" "delete_inactive_frequency_seconds" "brokerDeleteInactiveTopicsFrequencySeconds" {
        Integer,
        |d, v| positive(v).map(|frequency_s| set_inactive(d, d.inactive_after_s, frequency_s)),
        |d| d.inactive_frequency_s.to_string()
    }
    /// Also delete the metadata of an inactive partitioned topic.
    AtRunTime "topics" "delete_inactive_partitioned" "brokerDeleteInactivePartitionedTopicMetadataEnabled" (flag delete_inactive_partitioned)
    /// Backlog quota by size.
    AtStart "topics" "backlog_quota_bytes" "backlogQuotaDefaultLimitBytes" (quota backlog_by_bytes.limit_bytes)
    /// Backlog quota by size in GiB, such as 10 or 1.5; an alternative to `backlog_quota_bytes`.
    AtStart "topics" "backlog_quota_gigabytes" "backlogQuotaDefaultLimitGB" {
        Number,
        |d, v| gigabytes(v).map(|most| d.backlog_by_bytes.limit_bytes = most),
        |d| show_quota(d.backlog_by_bytes.limit_bytes.filter(|bytes| bytes.trailing_zeros() >= 30).map(|bytes| bytes >> 30))
    }
    /// Backlog quota by age.
    AtStart "topics" "backlog_quota_seconds" "backlogQuotaDefaultLimitSecond" (quota backlog_by_age.limit_s)
    /// Action at the quota: block producers, reject them (`producer_exception`) or skip the oldest messages
    /// (`consumer_backlog_eviction`).
    AtStart "topics" "backlog_quota_policy" "backlogQuotaDefaultRetentionPolicy" {
        String,
        |d, v| { let policy = choice(v)?; d.backlog_by_bytes.policy = policy; d.backlog_by_age.policy = policy; Ok(()) },
        |d| show_choice(&d.backlog_by_bytes.policy)
    }
    /// Producers per topic.
    AtStart "topics" "max_producers" "maxProducersPerTopic" (limit max_producers_per_topic)
    /// Consumers per topic.
    AtStart "topics" "max_consumers" "maxConsumersPerTopic" (limit max_consumers_per_topic)
    /// Consumers per subscription.
    AtStart "topics" "max_consumers_per_subscription" "maxConsumersPerSubscription" (limit max_consumers_per_subscription)
    /// Subscriptions per topic.
    AtStart "topics" "max_subscriptions" "maxSubscriptionsPerTopic" (limit max_subscriptions_per_topic)
    /// Topics per namespace.
    AtRunTime "topics" "max_per_namespace" "maxTopicsPerNamespace" (limit max_topics_per_namespace)
    /// Partitions per topic; never more than 10,000.
    AtRunTime "topics" "max_partitions" "maxNumPartitionsPerPartitionedTopic" (limit max_partitions)
    /// Pause delivery to a consumer at this many unacknowledged messages.
    AtStart "topics" "max_unacked_messages_per_consumer" "maxUnackedMessagesPerConsumer" (limit max_unacked_messages_per_consumer)
    /// Pause delivery to a whole subscription at this many unacknowledged messages.
    AtStart "topics" "max_unacked_messages_per_subscription" "maxUnackedMessagesPerSubscription" (limit max_unacked_messages_per_subscription)
    /// Compact a topic after it has grown by this many bytes; 0 disables automatic compaction.
    AtStart "topics" "compaction_threshold" "brokerServiceCompactionThresholdInBytes" (limit compaction_threshold_bytes)
    /// Let clients use transactions.
    AtStart "topics" "transactions" "transactionCoordinatorEnabled" (flag transactions)
    /// Honor the delivery times of messages.
    AtStart "topics" "delayed_delivery" "delayedDeliveryEnabled" (flag delayed_delivery.active)
    /// Longest delay that a producer may request.
    AtStart "topics" "max_delivery_delay_ms" "delayedDeliveryMaxDelayInMillis" (limit delayed_delivery.max_delivery_delay_in_millis)
    /// Require producers to encrypt their messages.
    AtStart "topics" "encryption_required" "encryptionRequireOnProducer" (flag encryption_required)
    /// Compatibility check for new schema versions.
    AtStart "topics" "schema_compatibility" "schemaCompatibilityStrategy" (choice schema_compatibility)
    /// Refuse producers without a schema on a topic that has one.
    AtStart "topics" "schema_validation" "isSchemaValidationEnforced" (flag schema_validation_enforced)
    /// Let clients register new schema versions.
    AtRunTime "topics" "auto_update_schema" "isAllowAutoUpdateSchemaEnabled" (flag allow_auto_update_schema)
    /// Maximum entries per ledger.
    AtStart "topics" "ledger_max_entries" "managedLedgerMaxEntriesPerLedger" (limit rollover.entries_max)
    /// Maximum MiB per ledger.
    AtStart "topics" "ledger_max_megabytes" "managedLedgerMaxSizePerLedgerMbytes" (limit rollover.mebibytes_max)
    /// Minimum age before a rollover.
    AtStart "topics" "ledger_min_rollover_minutes" "managedLedgerMinLedgerRolloverTimeMinutes" (limit rollover.minutes_min)
    /// Maximum age; 0 is automatic.
    AtStart "topics" "ledger_max_rollover_minutes" "managedLedgerMaxLedgerRolloverTimeMinutes" (limit rollover.minutes_max)
    /// Nodes across which a ledger is spread.
    OwnFile "topics" "ensemble_size" "managedLedgerDefaultEnsembleSize" (positive persistence_shared.bookkeeper_ensemble)
    /// Replicas of each entry.
    OwnFile "topics" "write_quorum" "managedLedgerDefaultWriteQuorum" (positive persistence_shared.bookkeeper_write_quorum)
    /// Replicas that must be on disk before a publish is acknowledged.
    OwnFile "topics" "ack_quorum" "managedLedgerDefaultAckQuorum" (positive persistence_shared.bookkeeper_ack_quorum)

    /// Messages published per topic.
    AtRunTime "rates" "topic_publish_messages" "maxPublishRatePerTopicInMessages" (limit topic_publish_rate.publish_throttling_rate_in_msg)
    /// Bytes published per topic.
    AtRunTime "rates" "topic_publish_bytes" "maxPublishRatePerTopicInBytes" (limit topic_publish_rate.publish_throttling_rate_in_byte)
    /// Messages delivered per topic.
    AtRunTime "rates" "topic_dispatch_messages" "dispatchThrottlingRatePerTopicInMsg" (limit topic_dispatch_rate.dispatch_throttling_rate_in_msg)
    /// Bytes delivered per topic.
    AtRunTime "rates" "topic_dispatch_bytes" "dispatchThrottlingRatePerTopicInByte" (limit topic_dispatch_rate.dispatch_throttling_rate_in_byte)
    /// Messages delivered per subscription.
    AtRunTime "rates" "subscription_dispatch_messages" "dispatchThrottlingRatePerSubscriptionInMsg" (limit subscription_dispatch_rate.dispatch_throttling_rate_in_msg)
    /// Bytes delivered per subscription.
    AtRunTime "rates" "subscription_dispatch_bytes" "dispatchThrottlingRatePerSubscriptionInByte" (limit subscription_dispatch_rate.dispatch_throttling_rate_in_byte)
    /// Messages replicated per topic to each region.
    AtRunTime "rates" "replicator_dispatch_messages" "dispatchThrottlingRatePerReplicatorInMsg" (limit replicator_dispatch_rate.dispatch_throttling_rate_in_msg)
    /// Bytes replicated per topic to each region.
    AtRunTime "rates" "replicator_dispatch_bytes" "dispatchThrottlingRatePerReplicatorInByte" (limit replicator_dispatch_rate.dispatch_throttling_rate_in_byte)
    /// Add the current publish rate to the dispatch limits of topics, subscriptions and replicators.
    AtRunTime "rates" "dispatch_relative_to_publish" "dispatchThrottlingRateRelativeToPublishRate" { Boolean, set_relative, |d| d.topic_dispatch_rate.relative_to_publish_rate.to_string() }
    /// Messages published per node.
    AtRunTime "rates" "node_publish_messages" "brokerPublisherThrottlingMaxMessageRate" (limit node_publish_rate.publish_throttling_rate_in_msg)
    /// Bytes published per node.
    AtRunTime "rates" "node_publish_bytes" "brokerPublisherThrottlingMaxByteRate" (limit node_publish_rate.publish_throttling_rate_in_byte)
    /// Messages delivered per node.
    AtRunTime "rates" "node_dispatch_messages" "dispatchThrottlingRateInMsg" (limit node_dispatch_rate.dispatch_throttling_rate_in_msg)
    /// Bytes delivered per node.
    AtRunTime "rates" "node_dispatch_bytes" "dispatchThrottlingRateInByte" (limit node_dispatch_rate.dispatch_throttling_rate_in_byte)
    /// Not a rate: bytes in flight to disk while several [tenants](docs/guides/tenants.md) publish on one node. 0
    /// disables fair sharing.
    AtRunTime "rates" "shared_window_bytes" "tenantSharedWindowInBytes" (limit shared_window_bytes)
    /// Subscribe requests per consumer in each period.
    AtRunTime "rates" "subscribes_per_consumer" "subscribeThrottlingRatePerConsumer" (limit subscribe_rate.subscribe_throttling_rate_per_consumer)
    /// Length of the period of `subscribes_per_consumer`.
    AtRunTime "rates" "subscribe_period_seconds" "subscribeRatePeriodPerConsumerInSecond" (positive subscribe_rate.rate_period_in_second)

    /// Allow deleting a tenant with all its contents.
    AtRunTime "admin" "force_delete_tenant_allowed" "forceDeleteTenantAllowed" (flag force_delete_tenant_allowed)
    /// Allow deleting a namespace with all its contents.
    AtRunTime "admin" "force_delete_namespace_allowed" "forceDeleteNamespaceAllowed" (flag force_delete_namespace_allowed)
    /// Refuse request bodies that have unknown fields.
    AtRunTime "admin" "fail_on_unknown_properties" "httpRequestsFailOnUnknownPropertiesEnabled" (flag fail_on_unknown_properties)
    /// Tenants per region; 0 is no limit.
    AtRunTime "admin" "max_tenants" "maxTenants" (limit max_tenants)
    /// Namespaces per tenant; 0 is no limit.
    AtRunTime "admin" "max_namespaces_per_tenant" "maxNamespacesPerTenant" (limit max_namespaces_per_tenant)
    /// Bundles of a new namespace.
    AtRunTime "admin" "namespace_bundles" "defaultNumberOfNamespaceBundles" { Integer, set_bundles, |d| d.namespace_bundles.to_string() }

    /// Move and split bundles automatically.
    AtStart "node" "load_balancer_enabled" "loadBalancerEnabled" (flag balancing.enabled)
    /// Move bundles to balance load.
    AtRunTime "node" "load_balancer_shedding_enabled" "loadBalancerSheddingEnabled" (flag balancing.shedding)
    /// Namespaces whose bundles move only manually or when their node fails.
    AtRunTime "node" "load_balancer_shedding_excluded_namespaces" "loadBalancerSheddingExcludedNamespaces" (namespaces balancing.excluded)
    /// Split a bundle that exceeds any of the `bundle_max_*` limits.
    AtRunTime "node" "auto_bundle_split_enabled" "loadBalancerAutoBundleSplitEnabled" (flag balancing.split)
    /// Topics per bundle.
    AtRunTime "node" "bundle_max_topics" "loadBalancerNamespaceBundleMaxTopics" (number balancing.bundle_topics_max)
    /// Messages per second per bundle, in and out.
    AtRunTime "node" "bundle_max_msg_rate" "loadBalancerNamespaceBundleMaxMsgRate" (number balancing.bundle_messages_max)
    /// MiB per second per bundle, in and out.
    AtRunTime "node" "bundle_max_bandwidth_mbytes" "loadBalancerNamespaceBundleMaxBandwidthMbytes" (number balancing.bundle_mebibytes_max)
    /// Stop splitting when a namespace has this many bundles.
    AtRunTime "node" "namespace_max_bundles" "loadBalancerNamespaceMaximumBundles" (number balancing.bundles_max)
};

fn set_topic_type(defaults: &mut BrokerDefaults, value: &str) -> Result<(), String> {
    let kind = value.to_ascii_lowercase().replace('_', "-");
    if !matches!(kind.as_str(), "partitioned" | "non-partitioned") {
        return Err(format!("'{value}' is neither partitioned nor non-partitioned"));
    }
    defaults.auto_topic_creation.topic_type = Some(kind);
    Ok(())
}

fn set_inactive(defaults: &mut BrokerDefaults, after_s: Option<i32>, frequency_s: i32) {
    defaults.inactive_after_s = after_s;
    defaults.inactive_frequency_s = frequency_s;
    defaults.inactive_topics.max_inactive_duration_seconds = after_s.unwrap_or(frequency_s);
}

fn set_relative(defaults: &mut BrokerDefaults, value: &str) -> Result<(), String> {
    let is_relative = flag(value)?;
    defaults.topic_dispatch_rate.relative_to_publish_rate = is_relative;
    defaults.subscription_dispatch_rate.relative_to_publish_rate = is_relative;
    defaults.replicator_dispatch_rate.relative_to_publish_rate = is_relative;
    Ok(())
}

fn set_bundles(defaults: &mut BrokerDefaults, value: &str) -> Result<(), String> {
    let count = positive(value)?;
    if count > crate::BUNDLES_MAX {
        return Err(format!("a namespace has at most {} bundles, not {count}", crate::BUNDLES_MAX));
    }
    defaults.namespace_bundles = count;
    Ok(())
}
