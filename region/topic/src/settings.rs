//! The effective settings of a topic, derived from its policies.

use api::event::{BrokerError, ErrorCode};
use base::{NamespaceName, RegionName, TopicName};
use context::{BrokerContext, offload_rules};
use ledger::ReplicationConfig;
use managed::{CheckpointRule, ManagedOptions, OffloadRule, Retention, SegmentLimits};
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::sync::Arc;
use std::time::Duration;
use subscription::{Subscription, SubscriptionOptions};
use tenancy::object_limits::ObjectLimit;
use tenancy::{CleanupPolicy, EffectivePolicies, KafkaCleanup, KafkaLog, Persistence, Rollover};

/// Maximum distinct log options kept for sharing.
const OPTIONS_MAX: usize = 32;
/// A ledger of a Kafka topic covers this fraction (1/n) of the retention time; or up to [`SHORT_RETENTION`] of it, if that is more.
const RETENTION_PARTS: u32 = 12;
const SHORT_RETENTION: Duration = Duration::from_secs(10);

/// The policies of one topic and the values derived from them.
#[derive(Clone, Debug, PartialEq)]
pub struct TopicSettings {
    pub policies: EffectivePolicies,
    /// Regions that this topic is forwarded to.
    pub remote_regions: BTreeSet<RegionName>,
    /// Set if a Kafka client has created or configured the topic.
    pub kafka: Option<KafkaLog>,
    pub is_protected_primary: bool,
    /// `None`: every receipt follows an fsync.
    pub caching: Option<WriteCaching>,
    /// New ledgers have the storage class `object`: the policy asks for it, and the topic and the region allow it.
    pub is_object: bool,
}

/// This region's part in a topic whose standbys are exact copies (ADR 0065).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CopyRole {
    pub tenure: base::Tenure,
    /// The tenure in which the copies began.
    pub first_tenure: base::Tenure,
    pub primary: base::RegionId,
    pub is_primary: bool,
}

impl CopyRole {
    /// `None` also if the topic is left out of its namespace's replication, or is not replicated with the primary region.
    pub(crate) fn of(name: &TopicName, remote_regions: &BTreeSet<RegionName>, core: &BrokerContext) -> Option<Self> {
        let copies = core.log_copies(name.namespace())?;
        // A primary whose standbys were removed may have yet to recover from its failover, and may get new ones.
        let has_no_standby = core.directory.namespace(name.namespace())?.replication_clusters.len() < 2;
        if remote_regions.is_empty() && !has_no_standby {
            return None;
        }
        let primary = core.directory.protected_primary(name.namespace())?;
        let is_primary = *primary == core.options.region_name;
        // A primary that is not registered yet can open no link, and its registration changes the role.
        let number = core.number_of(primary).unwrap_or(base::RegionId(0));
        (is_primary || remote_regions.contains(primary)).then_some(Self {
            tenure: copies.tenure,
            first_tenure: copies.first_tenure,
            primary: number,
            // A region that has lost its data follows the next primary, and changes nothing until then.
            is_primary: is_primary && !core.emptied.contains(name.namespace()),
        })
    }
}

/// How a topic with write caching follows Kafka's `flush.messages` and `flush.ms`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WriteCaching {
    pub flush_messages: u64,
    /// The fsync starts right after the write.
    pub is_eager: bool,
}

impl WriteCaching {
    /// No node has a longer fsync interval.
    const INTERVAL_MS_MAX: u64 = 1000;

    fn of(name: &TopicName, policy: bool, kafka: KafkaLog) -> Option<Self> {
        if !kafka.write_caching.unwrap_or(policy) || kafka.flush_ms == Some(0) {
            return None;
        }
        // Pulsar's clients move messages to these topics, and then acknowledge the originals.
        let has_moved_messages = ["-DLQ", "-RETRY"].iter().any(|suffix| name.partitioned().local().ends_with(suffix));
        (!is_state(name) && !has_moved_messages).then(|| Self {
            flush_messages: kafka.flush_messages.unwrap_or(u64::MAX).max(1),
            is_eager: kafka.flush_ms.is_some_and(|ms| ms < Self::INTERVAL_MS_MAX),
        })
    }
}

/// Whether the topic holds state of the broker, a service or a worker.
fn is_state(name: &TopicName) -> bool {
    name.is_system() || tenancy::ServiceTopic::is_internal(name) || tenancy::FunctionTopic::of(name).is_some()
}

/// Shares one settings instance among the topics of a namespace that have no topic-level policies.
#[derive(Debug, Default)]
pub struct SharedSettings {
    by_namespace: BTreeMap<NamespaceName, Arc<TopicSettings>>,
    /// Recently used log options, newest first.
    log_options: Vec<Arc<ManagedOptions>>,
    /// The last result of [`Self::rules_for`], since the topics of a namespace usually have the same settings.
    last_rules: Option<(TopicSettings, u32)>,
    /// The memory of all indexes of delayed messages.
    pub(crate) delay_budget: storage_index::delay::MemoryBudget,
}

impl SharedSettings {
    /// The current settings. They are resolved on every call, so a stale instance is never returned.
    pub(crate) fn of(&mut self, name: &TopicName, core: &BrokerContext) -> Arc<TopicSettings> {
        let settings = TopicSettings::resolve(name, core);
        let namespace = name.namespace();
        if let Some(shared) = self.by_namespace.get(namespace).filter(|shared| ***shared == settings) {
            return Arc::clone(shared);
        }
        let settings = Arc::new(settings);
        if core.directory.topic_policies(name).is_none() && core.directory.namespace(namespace).is_some() {
            self.by_namespace.insert(namespace.clone(), Arc::clone(&settings));
        }
        settings
    }

    /// A digest of the settings that decide when a topic without clients has work. It may differ between versions, which costs
    /// each evicted topic one load.
    pub fn rules_for(&mut self, settings: &TopicSettings, core: &BrokerContext) -> u32 {
        if let Some((_, rules)) = self.last_rules.as_ref().filter(|(last, _)| last == settings) {
            return *rules;
        }
        let TopicSettings { policies, remote_regions, kafka, is_object, .. } = settings;
        let backlog = (policies.backlog_by_bytes, policies.backlog_by_age, policies.may_have_table);
        let replication = (remote_regions, policies.is_protected);
        let offload = offload_rules::store(core).ok().map(|options| {
            (options.threshold_bytes, options.threshold_age, options.deletion_lag, options.journal_age, is_object)
        });
        let rules = (&policies.storage, backlog, policies.inactive_topics, kafka, replication, offload);
        let hash = BuildHasherDefault::<DefaultHasher>::default().hash_one(format!("{rules:?}"));
        let rules = (hash >> 32) as u32;
        self.last_rules = Some((settings.clone(), rules));
        rules
    }

    /// Returns an instance shared with other logs that have equal options.
    pub(crate) fn intern_options(&mut self, options: ManagedOptions) -> Arc<ManagedOptions> {
        if let Some(shared) = self.log_options.iter().find(|shared| ***shared == options) {
            return Arc::clone(shared);
        }
        let options = Arc::new(options);
        self.log_options.truncate(OPTIONS_MAX - 1);
        self.log_options.insert(0, Arc::clone(&options));
        options
    }

    /// Called when the namespace is deleted.
    pub fn forget(&mut self, namespace: &NamespaceName) {
        self.by_namespace.remove(namespace);
    }
}

impl TopicSettings {
    /// The current settings. A deleted namespace yields the broker's defaults; its topics are closing anyway.
    pub fn resolve(name: &TopicName, core: &BrokerContext) -> Self {
        let mut policies = core.directory.effective(name).unwrap_or_else(|| core.default_policies());
        if name.is_coordinator() {
            // Its log holds a table of this region, and no messages.
            policies.replication_clusters.clear();
            policies.storage.compaction_threshold_bytes = None;
        }
        let own = core.directory.cluster_name();
        let all = &policies.replication_clusters;
        // A region that was removed from the replication clusters keeps its data and exchanges nothing.
        let others = all.iter().filter(|region| all.contains(own) && *region != own);
        let remote_regions: BTreeSet<_> = others.cloned().collect();
        if !remote_regions.is_empty() && core.is_mirror_of(name.namespace()) {
            // What a standby skips counts as acknowledged in the primary, whose settings and backlog may differ.
            policies.storage.message_ttl_s = None;
            for quota in [&mut policies.backlog_by_bytes, &mut policies.backlog_by_age] {
                if quota.policy == tenancy::BacklogPolicy::ConsumerBacklogEviction {
                    quota.limit_bytes = None;
                    quota.limit_s = None;
                }
            }
        }
        let kafka = core.directory.kafka_log(name).filter(|_| !name.is_system());
        if let Some(kafka) = kafka {
            raise_quorums(&mut policies.storage.persistence, kafka.replicas.into());
        }
        let is_object = policies.storage_class == tenancy::StorageClass::Object
            && !is_state(name)
            && offload_rules::check_object_class(core).is_ok();
        let caching = WriteCaching::of(name, policies.write_caching, kafka.unwrap_or_default()).filter(|_| !is_object);
        Self {
            policies,
            remote_regions,
            kafka,
            caching,
            is_object,
            is_protected_primary: core.orders_progress(name.namespace()),
        }
    }

    /// The journal that takes new ledgers, unless the disks do.
    pub(crate) fn journal(&self, core: &BrokerContext) -> Option<base::NodeId> {
        self.is_object.then(|| core.options.node.node().journal())
    }

    pub(crate) fn kafka_cleanup(&self) -> Option<KafkaCleanup> {
        self.kafka.map(|kafka| kafka.cleanup)
    }

    /// Whether a Kafka client has set a `cleanup.policy` with `compact`, and the topic has the threshold that goes with it.
    pub(crate) fn is_kafka_compacted(&self) -> bool {
        self.policies.storage.compaction_threshold_bytes.is_some()
            && self.kafka.is_some_and(|kafka| kafka.cleanup.policy != CleanupPolicy::Delete)
    }

    /// Whether the topic derives state from its log that a restart must rebuild.
    pub(crate) fn derives_state(&self) -> bool {
        self.policies.deduplication_enabled || !self.remote_regions.is_empty()
    }

    /// Whether a worker writes the topic's table from this subscription.
    pub(crate) fn is_table(&self, sub: &Subscription) -> bool {
        self.policies.may_have_table && tenancy::is_table_subscription(sub.name().as_str())
    }

    /// Whether entries from `region` are accepted.
    pub fn replicates_with(&self, region: &RegionName) -> bool {
        self.remote_regions.contains(region)
    }

    /// The error says why the topic is not offloaded.
    pub(crate) fn offload_rule(&self, name: &TopicName, core: &BrokerContext) -> Result<OffloadRule, String> {
        if name.is_coordinator() || name.is_txn_log() {
            return Err("the log of a transaction coordinator stays on the disks".to_owned());
        }
        if name.is_group_coordinator() {
            return Err("the log of a group coordinator stays on the disks".to_owned());
        }
        if name.is_commit_log() {
            return Err("the commit log of transactions stays on the disks".to_owned());
        }
        if tenancy::FunctionTopic::of(name).is_some() {
            return Err("the system topics of functions stay on the disks".to_owned());
        }
        if tenancy::ServiceTopic::is_internal(name) {
            return Err("the state of MQTT and AMQP stays on the disks".to_owned());
        }
        offload_rules::rule(core, name.namespace(), &self.policies.storage.offload)
    }

    pub(crate) fn subscription_options(&self) -> SubscriptionOptions {
        let limits = &self.policies.limits;
        SubscriptionOptions {
            unacked_max_per_consumer: limits.unacked_messages_per_consumer.unwrap_or(0),
            unacked_max_per_subscription: limits.unacked_messages_per_subscription.unwrap_or(0),
            unacked_max_of_host: limits.unacked_messages_quota.unwrap_or(0),
            delayed_delivery: self.policies.delayed_delivery.active,
            is_kafka_compacted: self.is_kafka_compacted(),
        }
    }

    /// Checks a delivery delay: the time from publish to delivery, both by the producer's clock.
    pub(crate) fn check_delay(&self, delay_ms: i64) -> Result<(), BrokerError> {
        let policy = self.policies.delayed_delivery;
        let most = policy.max_delivery_delay_in_millis;
        if !policy.active || most <= 0 || delay_ms <= most {
            return Ok(());
        }
        let text = format!(
            "Exceeds max allowed delivery delay of {most} milliseconds: the message asks for {delay_ms}; shorten it or raise \
             maxDeliveryDelayInMillis of the policy delayedDelivery"
        );
        Err((ErrorCode::NotAllowed, text))
    }

    pub fn retention(&self) -> Retention {
        let retention = self.policies.storage.retention;
        let time = retention.ms().filter(|_| retention.minutes >= 0).map(Duration::from_millis);
        Retention { bytes: retention.bytes(), time }
    }

    /// Kafka's `min.insync.replicas`. An object store does its own replication.
    pub(crate) fn acks_min(&self) -> u32 {
        self.kafka.filter(|_| !self.is_object).map_or(0, |kafka| kafka.min_insync.into())
    }

    /// Retention deletes whole ledgers, so they must be short for Kafka's configs to hold.
    pub(crate) fn segments(&self) -> Option<SegmentLimits> {
        let kafka = self.kafka.filter(|_| !self.policies.storage.retention.keeps_nothing())?;
        let kept = self.retention().time.unwrap_or(Duration::MAX);
        let age = (kept / RETENTION_PARTS).max(kept.min(SHORT_RETENTION));
        Some(SegmentLimits {
            age: age.min(kafka.segment_ms.map_or(Duration::MAX, Duration::from_millis)),
            bytes: kafka.segment_bytes.unwrap_or(u64::MAX),
        })
    }

    /// The options of the topic's managed ledger.
    pub(crate) fn managed_options(&self, name: &TopicName, core: &BrokerContext) -> ManagedOptions {
        let mut options = ManagedOptions::new(core.options.region, self.replication(core));
        options.debug_log = core.options.debug_log;
        options.guard = core.guard_of(name);
        options.cursors_max = core.accounts.limits().values[ObjectLimit::TopicSubscriptions];
        options.retention = log_retention(self, false);
        options.acks_min = self.acks_min();
        options.journal = self.journal(core);
        options.set_segments(self.segments());
        options.local_bookie = Some(core.options.node.node());
        options.cache_bytes_max = core.options.topic_cache_bytes;
        options.cached_lag_bytes_max = core.options.cached_lag_bytes_max;
        set_rollover(&mut options, core.directory.defaults().rollover);
        if let Some(overrides) = core.options.sim_overrides {
            options.inline_growth_max = 4;
            options.page_ledgers = 2;
            options.ledger_entries_max = overrides.ledger_entries_max;
            options.cursor_log_bytes_max = overrides.cursor_log_bytes_max;
            options.cursor_plain_max = 3;
        }
        if self.derives_state() {
            options.checkpoint = CheckpointRule::Required;
        }
        options
    }

    /// The replication that the policies require, capped by the region's nodes, whether up or down. A ledger created while a node
    /// is down leaves that ensemble slot vacant.
    pub(crate) fn replication(&self, core: &BrokerContext) -> ReplicationConfig {
        replication_of(&self.policies.storage.persistence, core)
    }
}

/// Kafka's replication factor raises the persistence policy, and never lowers it.
fn raise_quorums(policy: &mut Persistence, replicas: u32) {
    if replicas > policy.bookkeeper_write_quorum {
        policy.bookkeeper_write_quorum = replicas;
        policy.bookkeeper_ensemble = policy.bookkeeper_ensemble.max(replicas);
        // Recovery needs all but an ack quorum of the replicas.
        policy.bookkeeper_ack_quorum = policy.bookkeeper_ack_quorum.max(replicas.div_ceil(2));
    }
}

fn set_rollover(options: &mut ManagedOptions, rollover: Rollover) {
    let or_unlimited = |limit: u64| if limit == 0 { u64::MAX } else { limit };
    let minutes = |count: u32| Duration::from_secs(u64::from(count) * 60);
    options.ledger_entries_max = or_unlimited(rollover.entries_max);
    options.ledger_bytes_max = or_unlimited(u64::from(rollover.mebibytes_max) << 20);
    options.ledger_age_min = minutes(rollover.minutes_min);
    if rollover.minutes_max > 0 {
        options.ledger_age_max = minutes(rollover.minutes_max);
        options.scales_ledger_age = false;
    }
}

/// The quorum sizes of `persistence`, capped by the number of nodes in the region.
pub fn replication_of(persistence: &Persistence, core: &BrokerContext) -> ReplicationConfig {
    let nodes = u32::try_from(core.nodes.max(core.bookies.len())).unwrap_or(u32::MAX).max(1);
    let write_quorum = persistence.bookkeeper_write_quorum.clamp(1, nodes);
    let ensemble = persistence.bookkeeper_ensemble.clamp(write_quorum, nodes);
    let ack_quorum = persistence.bookkeeper_ack_quorum.clamp(1, write_quorum);
    ReplicationConfig::new(ensemble, write_quorum, ack_quorum).unwrap_or(ReplicationConfig::SINGLE)
}

/// The retention of a topic's log. With a threshold, everything is kept for the first run (`compaction` I3). After that, a topic
/// with Kafka's `cleanup.policy=compact` retains nothing that is compacted.
pub(crate) fn log_retention(settings: &TopicSettings, is_compacted: bool) -> Retention {
    match settings.policies.storage.compaction_threshold_bytes {
        Some(_) if !is_compacted => Retention::FOREVER,
        Some(_) if settings.is_kafka_compacted() => Retention::NONE,
        Some(_) | None => settings.retention(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_replication_factor_raises_the_quorums_and_never_lowers_them() {
        let cases = [
            ([3, 3, 2], 1, [3, 3, 2]),
            ([3, 3, 2], 5, [5, 5, 3]),
            ([1, 1, 1], 3, [3, 3, 2]),
            ([4, 2, 1], 2, [4, 2, 1]),
        ];
        for (policy, replicas, raised) in cases {
            let mut own = Persistence::default();
            [own.bookkeeper_ensemble, own.bookkeeper_write_quorum, own.bookkeeper_ack_quorum] = policy;
            raise_quorums(&mut own, replicas);
            assert_eq!([own.bookkeeper_ensemble, own.bookkeeper_write_quorum, own.bookkeeper_ack_quorum], raised);
        }
    }
}
