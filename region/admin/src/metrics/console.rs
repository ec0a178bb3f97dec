//! The console's snapshot of all loaded topics. Sorting and summing are deferred until a response is written.

use super::groups::{GroupMetrics, older};
use api::lag::{GroupKind, GroupLag};
use api::stats::{SubscriptionMetrics, TopicMetrics};
use base::{Mono, NamespaceName, TenantName, TopicName};
use parity::TopicLink;
use serde::Serialize;
use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock, OnceLock};
use tenancy::Directory;

pub(crate) type Groups = BTreeMap<NamespaceName, Group>;

/// Batches in the order of collection.
pub(crate) type Batches<T> = Vec<Vec<T>>;

pub(crate) struct Snapshot {
    /// When collection started, in Unix milliseconds.
    pub(crate) taken_ms: u64,
    pub(crate) fresh_until: Mono,
    /// The request that has collected the topics sets this afterwards. Until `surveyed_by`, the others wait for it.
    pub(crate) survey: Arc<OnceLock<GroupMetrics>>,
    pub(crate) surveyed_by: Mono,
    /// Must not be forced on the node thread (`console::snapshot` I2).
    pub(crate) namespaces: LazyLock<Groups, Box<dyn FnOnce() -> Groups + Send>>,
    pub(crate) tenants: BTreeMap<TenantName, Tenant>,
    pub(crate) links: Batches<(TopicName, Vec<TopicLink>)>,
}

/// One topic or partition.
pub(crate) struct Row {
    log: TopicName,
    /// For a partition, the name of its partitioned topic.
    name: TopicName,
    /// Of its partitioned topic; 0 if it is not a partition.
    partitions: u32,
    /// The fraction of the topic that this row accounts for in the region's [`Distinct`] totals.
    share: f64,
    /// It is the sum of evicted topics, which count only for their namespace.
    is_sum: bool,
    sum: Sum,
    subscriptions: Vec<SubscriptionMetrics>,
    /// As in a [`Group`].
    flows: Vec<(String, f64, f64)>,
}

/// The loaded topics of one namespace.
#[derive(Debug, Default)]
pub(crate) struct Group {
    pub sum: Sum,
    /// Partitions are added up under their topic.
    pub topics: BTreeMap<TopicName, Sum>,
    pub subscriptions: BTreeMap<(TopicName, String, GroupKind), SubscriptionSum>,
    /// By remote region: inbound and outbound messages per second.
    pub flows: BTreeMap<String, (f64, f64)>,
}

#[derive(Debug)]
pub(crate) struct Tenant {
    /// Loaded or not; each partition counts.
    pub topics: usize,
    pub throttling: api::throttling::Throttling,
}

/// Stats of one or more topics. Rates are per second over about the last minute; counters start at topic load.
#[derive(Clone, Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Sum {
    pub loaded: u64,
    pub rate_in: f64,
    pub rate_out: f64,
    pub throughput_in: f64,
    pub throughput_out: f64,
    pub messages_in: u64,
    pub messages_out: u64,
    pub bytes_in: u64,
    pub bytes_out: u64,
    pub stored: u64,
    pub backlog: u64,
    /// These three count each partition separately; consoles of older nodes read them.
    pub producers: u64,
    pub consumers: u64,
    pub subscriptions: u64,
    pub distinct: Distinct,
    /// Topics that are holding back publish receipts.
    pub held: u64,
    /// The largest lag of a group, and its name. That of a subscription is on one topic or partition.
    pub slowest: Option<(u64, String)>,
}

/// Counts in which a partitioned topic, and a client or subscription of all its partitions, counts once.
///
/// For one topic, these are the maxima over its partitions. In a total, a topic is weighted by the fraction of its partitions that
/// this node has loaded, so that the totals of all nodes can be added without listing the topics.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub(crate) struct Distinct {
    topics: f64,
    producers: f64,
    consumers: f64,
    subscriptions: f64,
}

/// One subscription, over this node's partitions of its topic; or a group of another kind, over all partitions.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct SubscriptionSum {
    /// Of the topic; 0 if it is not partitioned.
    partitions: u32,
    /// How many partitions are summed here.
    loaded: u32,
    /// The lag in messages.
    pub backlog: u64,
    lag_seconds: Option<u64>,
    unacked: u64,
    rate_out: f64,
    /// The maximum over the partitions.
    consumers: u64,
    is_blocked: bool,
}

impl Distinct {
    fn combine(self, other: Self, combine: impl Fn(f64, f64) -> f64) -> Self {
        Self {
            topics: combine(self.topics, other.topics),
            producers: combine(self.producers, other.producers),
            consumers: combine(self.consumers, other.consumers),
            subscriptions: combine(self.subscriptions, other.subscriptions),
        }
    }
}

impl SubscriptionSum {
    fn of(group: &GroupLag, partitions: u32) -> Self {
        let GroupLag { consumers, lag, lag_seconds, unacked, rate_out, .. } = *group;
        let loaded = partitions.max(1);
        let backlog = lag.unwrap_or(0);
        Self { partitions, loaded, backlog, lag_seconds, unacked, rate_out, consumers, is_blocked: false }
    }

    fn add(&mut self, partition: &SubscriptionMetrics, (lag, lag_seconds): (u64, Option<u64>)) {
        self.lag_seconds = if self.loaded == 0 { lag_seconds } else { older(self.lag_seconds, lag_seconds) };
        self.loaded += 1;
        self.backlog += lag;
        self.unacked += partition.backlog.unacked_messages;
        self.rate_out += partition.traffic.msg_rate_out;
        self.consumers = self.consumers.max(partition.consumers.len() as u64);
        self.is_blocked |= partition.backlog.blocked_subscription_on_unacked_msgs;
    }
}

impl Sum {
    fn of(topic: &TopicMetrics) -> Self {
        let traffic = &topic.traffic;
        let counters = &topic.counters;
        Self {
            loaded: 1,
            rate_in: traffic.msg_rate_in,
            rate_out: traffic.msg_rate_out,
            throughput_in: traffic.msg_throughput_in,
            throughput_out: traffic.msg_throughput_out,
            messages_in: counters.messages_in,
            messages_out: counters.messages_out,
            bytes_in: counters.bytes_in,
            bytes_out: counters.bytes_out,
            stored: topic.storage.storage_size,
            producers: topic.producers,
            distinct: Distinct { topics: 1.0, producers: topic.producers as f64, ..Distinct::default() },
            held: topic.is_publishing_held.into(),
            ..Self::default()
        }
    }

    /// Each partition counts as a topic.
    fn of_evicted(sum: &TopicMetrics) -> Self {
        let loaded = sum.topic_count();
        let subscriptions = sum.subscription_count();
        let distinct = Distinct { topics: loaded as f64, subscriptions: subscriptions as f64, ..Distinct::default() };
        let stored = sum.storage.storage_size;
        Self { loaded, stored, backlog: sum.backlog(), subscriptions, distinct, ..Self::default() }
    }

    fn add_group(&mut self, name: &str, lag: u64, consumers: u64) {
        self.backlog += lag;
        self.consumers += consumers;
        self.subscriptions += 1;
        self.distinct.consumers += consumers as f64;
        self.distinct.subscriptions += 1.0;
        if lag > 0 && self.slowest.as_ref().is_none_or(|(largest, other)| (lag, name) > (*largest, other.as_str())) {
            self.slowest = Some((lag, name.to_owned()));
        }
    }

    /// Adds another partition of the same topic.
    fn add_partition(&mut self, other: &Self) {
        let distinct = self.distinct.combine(other.distinct, f64::max);
        self.add(other);
        self.distinct = distinct;
    }

    pub(crate) fn add(&mut self, other: &Self) {
        self.loaded += other.loaded;
        self.rate_in += other.rate_in;
        self.rate_out += other.rate_out;
        self.throughput_in += other.throughput_in;
        self.throughput_out += other.throughput_out;
        self.messages_in += other.messages_in;
        self.messages_out += other.messages_out;
        self.bytes_in += other.bytes_in;
        self.bytes_out += other.bytes_out;
        self.stored += other.stored;
        self.backlog += other.backlog;
        self.producers += other.producers;
        self.consumers += other.consumers;
        self.subscriptions += other.subscriptions;
        self.distinct = self.distinct.combine(other.distinct, |own, other| own + other);
        self.held += other.held;
        if other.slowest > self.slowest {
            self.slowest.clone_from(&other.slowest);
        }
    }
}

impl Row {
    pub(crate) fn of(topic: TopicMetrics, directory: &Directory, is_only_node: bool) -> Self {
        let whole = topic.name.partition().map(|_| topic.name.partitioned());
        let whole = whole.and_then(|whole| directory.partitions(&whole).map(|partitions| (whole, partitions)));
        let is_sum = !topic.is_one_topic();
        let sum = if is_sum { Sum::of_evicted(&topic) } else { Sum::of(&topic) };
        let flows = topic.replication.into_iter().map(|(region, link)| (region, link.msg_rate_in, link.msg_rate_out));
        let (name, partitions) = whole.unwrap_or_else(|| (topic.name.clone(), 0));
        let share = if is_only_node { 1.0 } else { 1.0 / f64::from(partitions.max(1)) };
        Self {
            is_sum,
            log: topic.name,
            name,
            partitions,
            share,
            sum,
            subscriptions: topic.subscriptions,
            flows: flows.collect(),
        }
    }
}

pub(crate) fn grouped(rows: Batches<Row>, survey: &GroupMetrics) -> Groups {
    let mut groups = Groups::new();
    let mut shares: BTreeMap<TopicName, f64> = BTreeMap::new();
    for Row { log, name, partitions, share, is_sum, mut sum, subscriptions, flows } in rows.into_iter().flatten() {
        let group = groups.entry(name.namespace().clone()).or_default();
        if is_sum {
            group.sum.add(&sum);
            continue;
        }
        for subscription in subscriptions.iter().filter(|subscription| !subscription.is_internal) {
            let key = (name.clone(), subscription.name.to_string(), GroupKind::Subscription);
            let total = group.subscriptions.entry(key).or_default();
            let lag = survey.lag_of(&log, subscription);
            total.partitions = partitions;
            total.add(subscription, lag);
            sum.add_group(subscription.name.as_str(), lag.0, subscription.consumers.len() as u64);
        }
        *shares.entry(name.clone()).or_default() += share;
        group.topics.entry(name).or_default().add_partition(&sum);
        for (region, from, to) in flows {
            let flow = group.flows.entry(region).or_default();
            *flow = (flow.0 + from, flow.1 + to);
        }
    }
    for group in groups.values_mut() {
        for (name, sum) in &group.topics {
            let share = shares.get(name).map_or(1.0, |share| share.min(1.0));
            let distinct = group.sum.distinct.combine(sum.distinct, |total, count| total + count * share);
            group.sum.add(sum);
            group.sum.distinct = distinct;
        }
    }
    // Only this node reports these groups, so they count in full.
    for other in &survey.groups {
        let group = groups.entry(other.topic.namespace().clone()).or_default();
        let sum = SubscriptionSum::of(other, survey.partitions.get(&other.topic).copied().unwrap_or(0));
        for total in [group.topics.entry(other.topic.clone()).or_default(), &mut group.sum] {
            total.add_group(&other.name, sum.backlog, sum.consumers);
        }
        group.subscriptions.insert((other.topic.clone(), other.name.clone(), other.kind), sum);
    }
    groups
}
