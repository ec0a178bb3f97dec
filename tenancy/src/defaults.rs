//! Broker-level defaults for policies that neither a topic nor its namespace sets.
//!
//! Plain values from the server's configuration plus dynamic overrides; [`BrokerDefaults::standalone`] gives Pulsar's defaults.

use crate::backlog::BacklogQuota;
use crate::rates::{DispatchRate, PublishRate, SubscribeRate};
use crate::retention::Retention;
use crate::values::{AutoTopicCreation, DelayedDelivery, InactiveTopics, Persistence, SchemaCompatibility, SubType};
use base::NamespaceName;
use std::collections::BTreeSet;

/// Hard limit on the partitions of one topic, regardless of settings.
const PARTITIONS_MAX: u32 = 10_000;

/// Policy defaults from the server's configuration.
#[derive(Clone, Debug, PartialEq)]
pub struct BrokerDefaults {
    pub retention: Retention,
    pub persistence: Persistence,
    /// Replaces `persistence` in a multi-node region.
    pub persistence_shared: Persistence,
    /// Seconds; 0 is off.
    pub message_ttl_s: u32,
    pub backlog_by_bytes: BacklogQuota,
    pub backlog_by_age: BacklogQuota,
    pub deduplication_enabled: bool,
    pub write_caching: bool,
    /// Seconds after a change until deduplication state is snapshotted; 0: by entry count only.
    pub deduplication_snapshot_interval_s: u32,
    /// Entries after which deduplication state is always snapshotted.
    pub deduplication_entries_interval: u32,
    /// How long deduplication remembers a disconnected producer.
    pub deduplication_inactivity_minutes: u32,
    pub auto_topic_creation: AutoTopicCreation,
    pub auto_subscription_creation: bool,
    pub topic_publish_rate: PublishRate,
    pub topic_dispatch_rate: DispatchRate,
    pub subscription_dispatch_rate: DispatchRate,
    pub replicator_dispatch_rate: DispatchRate,
    pub subscribe_rate: SubscribeRate,
    /// Limit for all topics of one node together.
    pub node_publish_rate: PublishRate,
    pub node_dispatch_rate: DispatchRate,
    /// Bytes in flight to the disks while several tenants publish on one node; 0 is no limit.
    pub shared_window_bytes: u64,
    /// Empty: all four kinds.
    pub subscription_types_enabled: BTreeSet<SubType>,
    /// 0 is no limit, here and below.
    pub max_producers_per_topic: u32,
    pub max_consumers_per_topic: u32,
    pub max_consumers_per_subscription: u32,
    pub max_unacked_messages_per_consumer: u32,
    pub max_unacked_messages_per_subscription: u32,
    pub max_subscriptions_per_topic: u32,
    pub max_topics_per_namespace: u32,
    pub max_partitions: u32,
    pub max_namespaces_per_tenant: u32,
    pub max_tenants: u32,
    pub max_message_bytes: u32,
    pub compaction_threshold_bytes: u64,
    pub subscription_expiration_minutes: u32,
    pub delayed_delivery: DelayedDelivery,
    pub transactions: bool,
    pub inactive_topics: InactiveTopics,
    /// The duration of `inactive_topics` as it was given; without it the frequency is the duration, as in Pulsar.
    pub inactive_after_s: Option<i32>,
    pub inactive_frequency_s: i32,
    /// Whether a partitioned topic is deleted with its last inactive partition.
    pub delete_inactive_partitioned: bool,
    pub schema_compatibility: SchemaCompatibility,
    pub schema_validation_enforced: bool,
    pub allow_auto_update_schema: bool,
    pub encryption_required: bool,
    /// Whether a tenant may be deleted with all that it holds.
    pub force_delete_tenant_allowed: bool,
    /// Whether a namespace may be deleted with all that it holds.
    pub force_delete_namespace_allowed: bool,
    /// Whether the admin API refuses a body with a field that it does not know.
    pub fail_on_unknown_properties: bool,
    /// Bundle count of a new namespace that specifies none.
    pub namespace_bundles: u32,
    pub balancing: Balancing,
    pub rollover: Rollover,
}

/// When a topic starts its next ledger; Pulsar's `managedLedger…` settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rollover {
    /// 0 is no limit, here and for the size.
    pub entries_max: u64,
    pub mebibytes_max: u32,
    pub minutes_min: u32,
    /// 0: derived from the topic's retention.
    pub minutes_max: u32,
}

/// How bundles are spread over the nodes of a region; Pulsar's `loadBalancer…` settings.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Balancing {
    /// If false, disables both shedding and splitting.
    pub enabled: bool,
    /// Bundles move away from hot nodes and to nodes that serve few.
    pub shedding: bool,
    /// Namespaces excluded from shedding.
    pub excluded: BTreeSet<NamespaceName>,
    /// Whether bundles that exceed one of the limits are split.
    pub split: bool,
    pub bundle_topics_max: u64,
    /// Messages per second, in and out.
    pub bundle_messages_max: u64,
    /// MiB per second, in and out.
    pub bundle_mebibytes_max: u64,
    /// Bundle count of a namespace at which splitting stops.
    pub bundles_max: u64,
}

impl Default for Balancing {
    fn default() -> Self {
        Self {
            enabled: true,
            shedding: true,
            excluded: BTreeSet::new(),
            split: true,
            bundle_topics_max: 1_000,
            bundle_messages_max: 30_000,
            bundle_mebibytes_max: 100,
            bundles_max: 128,
        }
    }
}

fn quorums(bookkeeper_ensemble: u32, bookkeeper_write_quorum: u32, bookkeeper_ack_quorum: u32) -> Persistence {
    Persistence { bookkeeper_ensemble, bookkeeper_write_quorum, bookkeeper_ack_quorum, ..Persistence::default() }
}

impl BrokerDefaults {
    /// The most partitions that a topic may be given.
    pub fn partitions_max(&self) -> u32 {
        if self.max_partitions == 0 { PARTITIONS_MAX } else { self.max_partitions.min(PARTITIONS_MAX) }
    }

    /// Pulsar's defaults for a single node, with one replica.
    pub fn standalone() -> Self {
        Self {
            retention: Retention::default(),
            persistence: quorums(1, 1, 1),
            persistence_shared: quorums(3, 3, 2),
            message_ttl_s: 0,
            backlog_by_bytes: BacklogQuota::default(),
            backlog_by_age: BacklogQuota::default(),
            deduplication_enabled: false,
            write_caching: false,
            deduplication_snapshot_interval_s: 30,
            deduplication_entries_interval: 20_000,
            deduplication_inactivity_minutes: 360,
            auto_topic_creation: AutoTopicCreation {
                allow_auto_topic_creation: true,
                topic_type: Some("non-partitioned".to_owned()),
                default_num_partitions: None,
            },
            auto_subscription_creation: true,
            topic_publish_rate: PublishRate::default(),
            topic_dispatch_rate: DispatchRate::default(),
            subscription_dispatch_rate: DispatchRate::default(),
            replicator_dispatch_rate: DispatchRate::default(),
            subscribe_rate: SubscribeRate::default(),
            node_publish_rate: PublishRate::default(),
            shared_window_bytes: 4 << 20,
            node_dispatch_rate: DispatchRate::default(),
            subscription_types_enabled: BTreeSet::new(),
            max_producers_per_topic: 0,
            max_consumers_per_topic: 0,
            max_consumers_per_subscription: 0,
            max_unacked_messages_per_consumer: 50_000,
            max_unacked_messages_per_subscription: 200_000,
            max_subscriptions_per_topic: 0,
            max_topics_per_namespace: 0,
            max_partitions: 0,
            max_namespaces_per_tenant: 0,
            max_tenants: 0,
            max_message_bytes: 5 * 1024 * 1024,
            compaction_threshold_bytes: 0,
            subscription_expiration_minutes: 0,
            delayed_delivery: DelayedDelivery::default(),
            transactions: true,
            inactive_topics: InactiveTopics { max_inactive_duration_seconds: 60, ..InactiveTopics::default() },
            inactive_after_s: None,
            inactive_frequency_s: 60,
            delete_inactive_partitioned: false,
            schema_compatibility: SchemaCompatibility::Full,
            schema_validation_enforced: false,
            allow_auto_update_schema: true,
            encryption_required: false,
            force_delete_tenant_allowed: true,
            force_delete_namespace_allowed: true,
            fail_on_unknown_properties: false,
            namespace_bundles: crate::BUNDLES_DEFAULT,
            balancing: Balancing::default(),
            rollover: Rollover { entries_max: 50_000, mebibytes_max: 256, minutes_min: 0, minutes_max: 0 },
        }
    }
}
