//! The table of region settings: the names, parser and formatter of each field of [`BrokerDefaults`].
//!
//! One table for files, the environment and the admin API, so that a value means the same wherever it is written.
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

/// One setting.
#[derive(Debug)]
pub struct RegionSetting {
    pub section: &'static str,
    pub key: &'static str,
    /// Pulsar's name.
    pub name: &'static str,
    pub scope: SettingScope,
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

/// A row ends in `(reader field)`, or in `{ set, show }`.
macro_rules! rows {
    ($($scope:ident $section:literal $key:literal $name:literal $how:tt)*) => {
        &[$(RegionSetting { section: $section, key: $key, name: $name, scope: SettingScope::$scope, set: rows!(@set $how), show: rows!(@show $how) }),*]
    };
    (@set ($read:ident $($field:ident).+)) => { |d, v| $read(v).map(|value| d.$($field).+ = value) };
    (@set { $set:expr, $show:expr }) => { $set };
    (@show (choice $($field:ident).+)) => { |d| show_choice(&d.$($field).+) };
    (@show (quota $($field:ident).+)) => { |d| show_quota(d.$($field).+) };
    (@show (kinds $($field:ident).+)) => { |d| show_list(&d.$($field).+) };
    (@show (namespaces $($field:ident).+)) => { |d| show_list(&d.$($field).+) };
    (@show ($read:ident $($field:ident).+)) => { |d| d.$($field).+.to_string() };
    (@show { $set:expr, $show:expr }) => { $show };
}

#[rustfmt::skip]
const ROWS: &[RegionSetting] = rows! {
    AtRunTime "topics" "auto_creation" "allowAutoTopicCreation" (flag auto_topic_creation.allow_auto_topic_creation)
    AtRunTime "topics" "auto_creation_type" "allowAutoTopicCreationType" { set_topic_type, |d| d.auto_topic_creation.topic_type.clone().unwrap_or_default() }
    AtRunTime "topics" "auto_creation_partitions" "defaultNumPartitions" {
        |d, v| number(v).map(|count| d.auto_topic_creation.default_num_partitions = Some(count)),
        |d| d.auto_topic_creation.default_num_partitions.unwrap_or(1).to_string()
    }
    AtRunTime "topics" "auto_subscription_creation" "allowAutoSubscriptionCreation" (flag auto_subscription_creation)
    AtRunTime "topics" "subscription_types" "subscriptionTypesEnabled" (kinds subscription_types_enabled)
    AtStart "topics" "retention_minutes" "defaultRetentionTimeInMinutes" (number retention.minutes)
    AtStart "topics" "retention_megabytes" "defaultRetentionSizeInMB" (number retention.megabytes)
    AtStart "topics" "message_ttl_seconds" "ttlDurationDefaultInSeconds" (limit message_ttl_s)
    AtStart "topics" "subscription_expiration_minutes" "subscriptionExpirationTimeMinutes" (limit subscription_expiration_minutes)
    AtRunTime "topics" "delete_inactive" "brokerDeleteInactiveTopicsEnabled" (flag inactive_topics.delete_while_inactive)
    AtRunTime "topics" "delete_inactive_mode" "brokerDeleteInactiveTopicsMode" (choice inactive_topics.inactive_topic_delete_mode)
    AtRunTime "topics" "delete_inactive_after_seconds" "brokerDeleteInactiveTopicsMaxInactiveDurationSeconds" {
        |d, v| optional(v).map(|after_s| set_inactive(d, after_s, d.inactive_frequency_s)),
        |d| d.inactive_topics.max_inactive_duration_seconds.to_string()
    }
    AtRunTime "topics" "delete_inactive_frequency_seconds" "brokerDeleteInactiveTopicsFrequencySeconds" {
        |d, v| positive(v).map(|frequency_s| set_inactive(d, d.inactive_after_s, frequency_s)),
        |d| d.inactive_frequency_s.to_string()
    }
    AtRunTime "topics" "delete_inactive_partitioned" "brokerDeleteInactivePartitionedTopicMetadataEnabled" (flag delete_inactive_partitioned)
    AtStart "topics" "backlog_quota_bytes" "backlogQuotaDefaultLimitBytes" (quota backlog_by_bytes.limit_bytes)
    AtStart "topics" "backlog_quota_gigabytes" "backlogQuotaDefaultLimitGB" {
        |d, v| gigabytes(v).map(|most| d.backlog_by_bytes.limit_bytes = most),
        |d| show_quota(d.backlog_by_bytes.limit_bytes.filter(|bytes| bytes.trailing_zeros() >= 30).map(|bytes| bytes >> 30))
    }
    AtStart "topics" "backlog_quota_seconds" "backlogQuotaDefaultLimitSecond" (quota backlog_by_age.limit_s)
    AtStart "topics" "backlog_quota_policy" "backlogQuotaDefaultRetentionPolicy" {
        |d, v| choice(v).map(|policy| (d.backlog_by_bytes.policy, d.backlog_by_age.policy) = (policy, policy)),
        |d| show_choice(&d.backlog_by_bytes.policy)
    }
    AtStart "topics" "max_producers" "maxProducersPerTopic" (limit max_producers_per_topic)
    AtStart "topics" "max_consumers" "maxConsumersPerTopic" (limit max_consumers_per_topic)
    AtStart "topics" "max_consumers_per_subscription" "maxConsumersPerSubscription" (limit max_consumers_per_subscription)
    AtStart "topics" "max_subscriptions" "maxSubscriptionsPerTopic" (limit max_subscriptions_per_topic)
    AtRunTime "topics" "max_per_namespace" "maxTopicsPerNamespace" (limit max_topics_per_namespace)
    AtRunTime "topics" "max_partitions" "maxNumPartitionsPerPartitionedTopic" (limit max_partitions)
    AtStart "topics" "max_unacked_messages_per_consumer" "maxUnackedMessagesPerConsumer" (limit max_unacked_messages_per_consumer)
    AtStart "topics" "max_unacked_messages_per_subscription" "maxUnackedMessagesPerSubscription" (limit max_unacked_messages_per_subscription)
    AtStart "topics" "compaction_threshold" "brokerServiceCompactionThresholdInBytes" (limit compaction_threshold_bytes)
    AtStart "topics" "delayed_delivery" "delayedDeliveryEnabled" (flag delayed_delivery.active)
    AtStart "topics" "max_delivery_delay_ms" "delayedDeliveryMaxDelayInMillis" (limit delayed_delivery.max_delivery_delay_in_millis)
    AtStart "topics" "encryption_required" "encryptionRequireOnProducer" (flag encryption_required)
    AtStart "topics" "schema_compatibility" "schemaCompatibilityStrategy" (choice schema_compatibility)
    AtStart "topics" "schema_validation" "isSchemaValidationEnforced" (flag schema_validation_enforced)
    AtRunTime "topics" "auto_update_schema" "isAllowAutoUpdateSchemaEnabled" (flag allow_auto_update_schema)
    AtStart "topics" "ledger_max_entries" "managedLedgerMaxEntriesPerLedger" (limit rollover.entries_max)
    AtStart "topics" "ledger_max_megabytes" "managedLedgerMaxSizePerLedgerMbytes" (limit rollover.mebibytes_max)
    AtStart "topics" "ledger_min_rollover_minutes" "managedLedgerMinLedgerRolloverTimeMinutes" (limit rollover.minutes_min)
    AtStart "topics" "ledger_max_rollover_minutes" "managedLedgerMaxLedgerRolloverTimeMinutes" (limit rollover.minutes_max)
    OwnFile "topics" "ensemble_size" "managedLedgerDefaultEnsembleSize" (positive persistence_shared.bookkeeper_ensemble)
    OwnFile "topics" "write_quorum" "managedLedgerDefaultWriteQuorum" (positive persistence_shared.bookkeeper_write_quorum)
    OwnFile "topics" "ack_quorum" "managedLedgerDefaultAckQuorum" (positive persistence_shared.bookkeeper_ack_quorum)

    AtRunTime "rates" "topic_publish_messages" "maxPublishRatePerTopicInMessages" (limit topic_publish_rate.publish_throttling_rate_in_msg)
    AtRunTime "rates" "topic_publish_bytes" "maxPublishRatePerTopicInBytes" (limit topic_publish_rate.publish_throttling_rate_in_byte)
    AtRunTime "rates" "topic_dispatch_messages" "dispatchThrottlingRatePerTopicInMsg" (limit topic_dispatch_rate.dispatch_throttling_rate_in_msg)
    AtRunTime "rates" "topic_dispatch_bytes" "dispatchThrottlingRatePerTopicInByte" (limit topic_dispatch_rate.dispatch_throttling_rate_in_byte)
    AtRunTime "rates" "subscription_dispatch_messages" "dispatchThrottlingRatePerSubscriptionInMsg" (limit subscription_dispatch_rate.dispatch_throttling_rate_in_msg)
    AtRunTime "rates" "subscription_dispatch_bytes" "dispatchThrottlingRatePerSubscriptionInByte" (limit subscription_dispatch_rate.dispatch_throttling_rate_in_byte)
    AtRunTime "rates" "replicator_dispatch_messages" "dispatchThrottlingRatePerReplicatorInMsg" (limit replicator_dispatch_rate.dispatch_throttling_rate_in_msg)
    AtRunTime "rates" "replicator_dispatch_bytes" "dispatchThrottlingRatePerReplicatorInByte" (limit replicator_dispatch_rate.dispatch_throttling_rate_in_byte)
    AtRunTime "rates" "dispatch_relative_to_publish" "dispatchThrottlingRateRelativeToPublishRate" { set_relative, |d| d.topic_dispatch_rate.relative_to_publish_rate.to_string() }
    AtRunTime "rates" "node_publish_messages" "brokerPublisherThrottlingMaxMessageRate" (limit node_publish_rate.publish_throttling_rate_in_msg)
    AtRunTime "rates" "node_publish_bytes" "brokerPublisherThrottlingMaxByteRate" (limit node_publish_rate.publish_throttling_rate_in_byte)
    AtRunTime "rates" "node_dispatch_messages" "dispatchThrottlingRateInMsg" (limit node_dispatch_rate.dispatch_throttling_rate_in_msg)
    AtRunTime "rates" "node_dispatch_bytes" "dispatchThrottlingRateInByte" (limit node_dispatch_rate.dispatch_throttling_rate_in_byte)
    AtRunTime "rates" "shared_window_bytes" "tenantSharedWindowInBytes" (limit shared_window_bytes)
    AtRunTime "rates" "subscribes_per_consumer" "subscribeThrottlingRatePerConsumer" (limit subscribe_rate.subscribe_throttling_rate_per_consumer)
    AtRunTime "rates" "subscribe_period_seconds" "subscribeRatePeriodPerConsumerInSecond" (positive subscribe_rate.rate_period_in_second)

    AtRunTime "admin" "force_delete_tenant_allowed" "forceDeleteTenantAllowed" (flag force_delete_tenant_allowed)
    AtRunTime "admin" "force_delete_namespace_allowed" "forceDeleteNamespaceAllowed" (flag force_delete_namespace_allowed)
    AtRunTime "admin" "fail_on_unknown_properties" "httpRequestsFailOnUnknownPropertiesEnabled" (flag fail_on_unknown_properties)
    AtRunTime "admin" "max_tenants" "maxTenants" (limit max_tenants)
    AtRunTime "admin" "max_namespaces_per_tenant" "maxNamespacesPerTenant" (limit max_namespaces_per_tenant)
    AtRunTime "admin" "namespace_bundles" "defaultNumberOfNamespaceBundles" { set_bundles, |d| d.namespace_bundles.to_string() }

    AtStart "node" "load_balancer_enabled" "loadBalancerEnabled" (flag balancing.enabled)
    AtRunTime "node" "load_balancer_shedding_enabled" "loadBalancerSheddingEnabled" (flag balancing.shedding)
    AtRunTime "node" "load_balancer_shedding_excluded_namespaces" "loadBalancerSheddingExcludedNamespaces" (namespaces balancing.excluded)
    AtRunTime "node" "auto_bundle_split_enabled" "loadBalancerAutoBundleSplitEnabled" (flag balancing.split)
    AtRunTime "node" "bundle_max_topics" "loadBalancerNamespaceBundleMaxTopics" (number balancing.bundle_topics_max)
    AtRunTime "node" "bundle_max_msg_rate" "loadBalancerNamespaceBundleMaxMsgRate" (number balancing.bundle_messages_max)
    AtRunTime "node" "bundle_max_bandwidth_mbytes" "loadBalancerNamespaceBundleMaxBandwidthMbytes" (number balancing.bundle_mebibytes_max)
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
    (defaults.inactive_after_s, defaults.inactive_frequency_s) = (after_s, frequency_s);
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
