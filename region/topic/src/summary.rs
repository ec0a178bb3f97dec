//! The summary of an evicted topic: what metrics, lags and retention need to know while the topic is not loaded (ADR 0070).
//!
//! It is stored in the topic's usage mark. Older versions ignore it, and drop it when they write the mark.
//!
//! **Invariants**
//! - I1  a stored summary is valid only while its mark is newer than the log's record. Whoever opens the log writes that record.
//!
//! **Tests**  `region/broker/src/topic_tests/eviction.rs`.

pub mod replicas;

use crate::TopicEnv;
use crate::settings::{SharedSettings, TopicSettings};
use api::admin_command::{AdminReply, TopicOp};
use api::group_admin::{KafkaOp, KafkaReply, Selection};
use api::stats::{
    BacklogAgeScope, MetricsSource, SubscriptionBacklog, SubscriptionLag, SubscriptionMetrics, SubscriptionStats,
    SubscriptionTraffic, TopicMetrics, TopicStats, TopicStorage, TopicTraffic,
};
use base::{Mono, NamespaceName, Now, Position, SubscriptionName, TopicName};
use context::BrokerContext;
use groups::GroupsSummary;
use replicas::ReplicationSummary;
use serde::{Deserialize, Serialize};
use std::num::NonZeroU64;
use tenancy::ServiceTopic;

/// A topic with more subscriptions stays loaded, so that summaries are small.
pub(crate) const SUBSCRIPTIONS_MAX: usize = 1_000;
/// The same for the entries with a redelivery count, in all subscriptions.
pub(crate) const REDELIVERY_COUNTS_MAX: usize = 200;

/// Until when a component of a topic has nothing to do if it gets no input. The least value is that of the topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Idle {
    /// It has work that an eviction would interrupt, or a deadline that the next load would not set again.
    No,
    /// Unix milliseconds.
    Until(u64),
    Forever,
}

impl Idle {
    /// For a deadline that follows from stored times.
    pub(crate) fn until(deadline: Option<Mono>, now: Now) -> Self {
        deadline.map_or(Self::Forever, |at| Self::Until(wall_ms_at(at, now)))
    }

    pub(crate) fn unless(is_busy: bool) -> Self {
        if is_busy { Self::No } else { Self::Forever }
    }
}

/// The broker itself uses its system topics, apart from those that only the host of a service reads. A group coordinator decides by itself.
pub fn may_be_evicted(topic: &TopicName) -> bool {
    !topic.is_system() || ServiceTopic::is_state(topic)
}

/// The group coordinators of such a namespace exchange offsets, or wait for each other in a move. So they stay loaded.
pub(crate) fn spans_regions(namespace: &NamespaceName, core: &BrokerContext) -> bool {
    let directory = &core.directory;
    let mut regions = directory.namespace(namespace).into_iter().flat_map(|policies| &policies.replication_clusters);
    directory.primary(namespace).is_some() || regions.any(|region| region != directory.cluster_name())
}

/// The wall time at which the monotonic clock reaches `at`, rounded up.
pub fn wall_ms_at(at: Mono, now: Now) -> u64 {
    let wait_ms = at.since(now.mono).as_nanos().div_ceil(1_000_000);
    now.wall_ms.saturating_add(u64::try_from(wait_ms).unwrap_or(u64::MAX))
}

/// An evicted topic. The short field names are those of the stored form, which a region has millions of.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Summary {
    /// When the topic must be loaded again for its policies, in Unix milliseconds.
    #[serde(rename = "due", default, skip_serializing_if = "Option::is_none")]
    pub due_ms: Option<NonZeroU64>,
    /// The digest of the settings from which that time follows (`SharedSettings::rules_of`).
    pub rules: u32,
    /// The policy for inactive topics counts it as unused.
    #[serde(rename = "unused", default, skip_serializing_if = "std::ops::Not::not")]
    pub is_unused: bool,
    /// Kafka's offsets have no gap, so the bounds describe them.
    #[serde(rename = "dense")]
    pub has_dense_offsets: bool,
    #[serde(rename = "start")]
    pub start_offset: u64,
    #[serde(rename = "end")]
    pub end_offset: u64,
    #[serde(rename = "size")]
    pub storage_bytes: u64,
    #[serde(rename = "offloaded", default, skip_serializing_if = "is_zero")]
    pub offloaded_bytes: u64,
    #[serde(rename = "backlog", default, skip_serializing_if = "is_zero")]
    pub backlog_bytes: u64,
    #[serde(rename = "subs")]
    pub subscriptions: Box<[SubscriptionSummary]>,
    /// `None` if the topic is not replicated.
    #[serde(rename = "geo", default, skip_serializing_if = "Option::is_none")]
    pub replication: Option<Box<ReplicationSummary>>,
    /// Of a group coordinator. It is not stored, because offsets have their clients' metadata, which a tenant may have encrypted.
    #[serde(skip)]
    pub groups: Option<Box<GroupsSummary>>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SubscriptionSummary {
    pub name: SubscriptionName,
    /// Unacknowledged entries.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub entries: u64,
    /// Unacknowledged messages.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub messages: u64,
    /// Since when the oldest of them waits, in Unix milliseconds; `None` without one, or if it could not be read.
    #[serde(rename = "since", default, skip_serializing_if = "Option::is_none")]
    pub since_ms: Option<NonZeroU64>,
    /// The topic is replicated, and no other region has this subscription.
    #[serde(rename = "local", default, skip_serializing_if = "std::ops::Not::not")]
    pub is_local: bool,
    /// How often consumers have rejected each unacknowledged entry.
    #[serde(rename = "rejected", default, skip_serializing_if = "Option::is_none")]
    pub redelivery_counts: Option<Box<RedeliveryCounts>>,
}

/// Behind a thin pointer, because few subscriptions have any.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RedeliveryCounts(pub(crate) Box<[(Position, u32)]>);

fn is_zero(number: &u64) -> bool {
    *number == 0
}

impl Summary {
    /// The unacknowledged entries of all subscriptions.
    pub fn backlog(&self) -> u64 {
        self.subscriptions.iter().map(|sub| sub.entries).sum()
    }

    /// The bytes that it has on the heap.
    pub fn heap_bytes(&self) -> usize {
        /// The counters of a shared string, and the allocator's rounding.
        const NAME_BYTES: usize = 24;
        let of_subscription = |sub: &SubscriptionSummary| {
            let counts = sub.redelivery_counts.as_ref().map_or(0, |counts| size_of_val(&*counts.0));
            size_of::<SubscriptionSummary>() + NAME_BYTES + sub.name.as_str().len() + counts
        };
        let replication = self.replication.as_deref().map_or(0, ReplicationSummary::bytes);
        let groups = self.groups.as_deref().map_or(0, GroupsSummary::bytes);
        self.subscriptions.iter().map(of_subscription).sum::<usize>() + replication + groups
    }

    /// Whether the topic must be loaded, because its settings are no longer those that it was evicted with.
    pub fn is_outdated(
        &self,
        name: &TopicName,
        settings: &TopicSettings,
        shared: &mut SharedSettings,
        core: &BrokerContext,
    ) -> bool {
        self.rules != shared.rules_for(settings, core)
            || (name.is_group_coordinator() && spans_regions(name.namespace(), core))
    }

    pub fn metrics(&self, name: TopicName, env: &TopicEnv<'_>) -> TopicMetrics {
        let of_subscription = |sub: &SubscriptionSummary| SubscriptionMetrics {
            backlog: sub.backlog(),
            ..SubscriptionMetrics::new(sub.name.clone(), SubscriptionTraffic::default())
        };
        TopicMetrics {
            source: MetricsSource::Summary,
            storage: self.storage(),
            subscriptions: self.subscriptions.iter().map(of_subscription).collect(),
            replication: self.replicator_stats(env),
            ..TopicMetrics::new(name, TopicTraffic::default())
        }
    }

    /// Whether surveys of groups or of regions send this operation to every topic. It changes nothing, and does not count as use.
    pub fn is_survey(op: &TopicOp) -> bool {
        match op {
            TopicOp::DatedStats(scope) => *scope == BacklogAgeScope::Lag,
            TopicOp::Drain | TopicOp::Heard => true,
            TopicOp::Kafka(op) => matches!(
                **op,
                KafkaOp::Offsets { time_ms: None } | KafkaOp::Inspect(Selection::After(_) | Selection::Within(_))
            ),
            _ => false,
        }
    }

    /// The reply to an operation that does not need the topic itself.
    pub fn reply_to(&self, name: &TopicName, op: &TopicOp, core: &BrokerContext) -> Option<AdminReply> {
        match op {
            TopicOp::Unload => Some(AdminReply::Done),
            TopicOp::DatedStats(_) if Self::is_survey(op) => self.lags(),
            TopicOp::Kafka(op) if let KafkaOp::Inspect(selection) = &**op => {
                let topics_digest = core.directory.topic_digests(name.namespace()).incarnations;
                Some(AdminReply::Kafka(KafkaReply::Groups(self.groups.as_ref()?.page(selection, topics_digest)?)))
            }
            TopicOp::Kafka(_) if Self::is_survey(op) && self.has_dense_offsets => {
                let start = self.start_offset;
                let end = self.end_offset;
                Some(AdminReply::Kafka(KafkaReply::Offsets { start, end, at_time: None, skipped: Vec::new() }))
            }
            _ => None,
        }
    }

    /// `None` if the age of a backlog is unknown.
    fn lags(&self) -> Option<AdminReply> {
        let mut stats = TopicStats { storage: self.storage(), ..TopicStats::default() };
        for sub in &self.subscriptions {
            if sub.entries > 0 && sub.since_ms.is_none() {
                return None;
            }
            let lag = Some(SubscriptionLag { messages: sub.messages, since_ms: sub.since_ms.map(NonZeroU64::get) });
            let backlog = sub.backlog();
            let own = SubscriptionStats { backlog, lag, is_durable: true, durable: true, ..Default::default() };
            stats.subscriptions.insert(sub.name.to_string(), own);
        }
        Some(AdminReply::Stats(Box::new(stats)))
    }

    fn storage(&self) -> TopicStorage {
        TopicStorage {
            storage_size: self.storage_bytes,
            backlog_size: self.backlog_bytes,
            offloaded_storage_size: self.offloaded_bytes,
            oldest_backlog_message_age_seconds: -1,
            ..TopicStorage::default()
        }
    }
}

impl SubscriptionSummary {
    fn backlog(&self) -> SubscriptionBacklog {
        SubscriptionBacklog { msg_backlog: self.entries, msg_backlog_no_delayed: self.entries, ..Default::default() }
    }
}
