//! The groups of all protocols as a survey has found them (`groups`), their sums over partitions, and their series.

use super::kafka_groups::KafkaMetrics;
use super::number;
use super::text::{Families, Labels};
use api::lag::{GroupKind, GroupLag, PartitionLag};
use api::stats::{SubscriptionLag, SubscriptionMetrics, SubscriptionStats, TopicMetrics};
use base::{TenantName, TopicName};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// The groups with series on a node's page.
pub(super) const GROUPS_MAX: usize = 10_000;
/// The same on a tenant's page, and without series by topic.
pub(super) const FEW_GROUPS_MAX: usize = 1_000;

/// The findings of a survey.
#[derive(Clone, Debug, Default)]
pub(crate) struct GroupMetrics {
    /// Unix milliseconds.
    pub taken_ms: u64,
    /// A survey of one node has no subscriptions here.
    pub groups: Vec<GroupLag>,
    /// Of the partitioned topics of `groups`.
    pub partitions: BTreeMap<TopicName, u32>,
    /// In a survey of one node: by log and name, for the logs with the largest backlogs.
    pub subscription_lags: BTreeMap<TopicName, BTreeMap<String, SubscriptionLag>>,
    /// `None` if no coordinator was asked.
    pub kafka: Option<KafkaMetrics>,
    /// Set if the service has more queues.
    pub last_queue: Option<String>,
    /// Set if the coordinator has more groups.
    pub last_kafka_group: Option<String>,
    /// Services with more groups than they have listed.
    pub left_out: usize,
    /// Coordinators, services and partitions that did not respond.
    pub unavailable: usize,
    pub errors: Vec<String>,
}

/// A group on one partition, or on a whole topic.
#[derive(Default)]
pub(crate) struct Part {
    pub partition: Option<u32>,
    pub state: String,
    pub consumers: u64,
    pub lag: Option<u64>,
    pub lag_seconds: Option<u64>,
    pub unacked: u64,
    pub rate_out: f64,
}

pub(crate) fn age_s(now_ms: u64, since_ms: u64) -> u64 {
    now_ms.saturating_sub(since_ms) / 1000
}

/// The older of two lags in seconds. It is unknown if either is.
pub(super) fn older(one: Option<u64>, other: Option<u64>) -> Option<u64> {
    Some(one?.max(other?))
}

impl Part {
    pub(crate) fn of_stats(stats: &SubscriptionStats, now_ms: u64) -> Self {
        let is_blocked = stats.backlog.blocked_subscription_on_unacked_msgs;
        let state = match stats.sub_type.as_deref() {
            _ if is_blocked => "blocked",
            _ if !stats.is_durable => "non-durable",
            Some(kind) if !stats.consumers.is_empty() => kind,
            _ => "inactive",
        };
        Self {
            partition: None,
            state: state.to_owned(),
            consumers: stats.consumers.len() as u64,
            lag: stats.lag.map(|lag| lag.messages),
            lag_seconds: stats.lag.and_then(|lag| lag.since_ms).map(|since_ms| age_s(now_ms, since_ms)),
            unacked: stats.backlog.unacked_messages,
            rate_out: stats.traffic.msg_rate_out,
        }
    }
}

/// Adds up the partitions of each group and topic.
pub(crate) struct GroupSums {
    groups: BTreeMap<(TopicName, String, GroupKind), GroupLag>,
    with_partitions: bool,
}

impl GroupSums {
    pub(crate) fn new(with_partitions: bool) -> Self {
        Self { groups: BTreeMap::new(), with_partitions }
    }

    pub(crate) fn add(&mut self, topic: &TopicName, name: &str, kind: GroupKind, part: Part) {
        let Part { partition, state, consumers, lag, lag_seconds, unacked, rate_out } = part;
        let lag_seconds = lag.and_then(|lag| if lag == 0 { Some(0) } else { lag_seconds });
        let sum = self.groups.entry((topic.clone(), name.to_owned(), kind)).or_insert_with(|| GroupLag {
            name: name.to_owned(),
            kind,
            topic: topic.clone(),
            state: state.clone(),
            consumers: 0,
            lag: Some(0),
            lag_seconds: Some(0),
            unacked: 0,
            rate_out: 0.0,
            partitions: Vec::new(),
        });
        if state == "blocked" || consumers > sum.consumers && sum.state != "blocked" {
            sum.state = state;
        }
        // A client of a partitioned topic is a consumer of each partition.
        sum.consumers = sum.consumers.max(consumers);
        sum.lag = sum.lag.zip(lag).map(|(sum, lag)| sum.saturating_add(lag));
        sum.lag_seconds = older(sum.lag_seconds, lag_seconds);
        sum.unacked += unacked;
        sum.rate_out += rate_out;
        let partition = partition.filter(|_| self.with_partitions);
        sum.partitions.extend(partition.map(|partition| PartitionLag { partition, lag, lag_seconds }));
    }

    pub(crate) fn forget_subscription_lags(&mut self, topics: &BTreeSet<TopicName>) {
        let subscriptions = self.groups.values_mut().filter(|group| {
            matches!(group.kind, GroupKind::Subscription | GroupKind::Share) && topics.contains(&group.topic)
        });
        for group in subscriptions {
            group.lag = None;
            group.lag_seconds = None;
        }
    }

    pub(crate) fn into_groups(self) -> Vec<GroupLag> {
        self.groups.into_values().collect()
    }
}

/// Keeps the items with the largest weights, in equal shares for the tenants that need them.
pub(crate) struct Largest<T> {
    by_tenant: BTreeMap<TenantName, BTreeSet<(Reverse<u64>, T)>>,
    count_max: usize,
}

impl<T: Ord> Largest<T> {
    pub(crate) fn new(count_max: usize) -> Self {
        Self { by_tenant: BTreeMap::new(), count_max }
    }

    pub(crate) fn insert(&mut self, tenant: &TenantName, weight: u64, item: T) {
        let own = self.by_tenant.entry(tenant.clone()).or_default();
        own.insert((Reverse(weight), item));
        if own.len() > self.count_max {
            own.pop_last();
        }
    }

    /// The largest item of each tenant, then the second largest, and so on.
    pub(crate) fn into_items(self) -> Vec<T> {
        let mut tenants = Vec::from_iter(self.by_tenant.into_values());
        let mut items = Vec::new();
        while items.len() < self.count_max && !tenants.is_empty() {
            let mut round = Vec::from_iter(tenants.iter_mut().filter_map(BTreeSet::pop_first));
            round.sort_unstable();
            items.extend(round.into_iter().map(|(_, item)| item).take(self.count_max - items.len()));
            tenants.retain(|own| !own.is_empty());
        }
        items
    }
}

impl GroupMetrics {
    /// The lag of a subscription in messages and in seconds. Unless its log was read, a batch counts as one message.
    pub(super) fn lag_of(&self, log: &TopicName, sub: &SubscriptionMetrics) -> (u64, Option<u64>) {
        let read = self.subscription_lags.get(log).and_then(|lags| lags.get(sub.name.as_str()));
        match read.map_or((sub.backlog.msg_backlog_no_delayed, None), |lag| (lag.messages, lag.since_ms)) {
            (0, _) => (0, Some(0)),
            (messages, since_ms) => (messages, since_ms.map(|since_ms| age_s(self.taken_ms, since_ms))),
        }
    }

    /// Adds the series of at most `groups_max` groups. `batches` has the node's loaded topics.
    pub(super) fn add(
        &self,
        families: &mut Families,
        cluster: &Labels,
        batches: &[Vec<TopicMetrics>],
        groups_max: usize,
    ) {
        self.kafka.iter().for_each(|kafka| kafka.add(families, cluster));
        let mut sums = GroupSums::new(false);
        // A topic that is evicted or loaded during a collection can be in two pages.
        let mut seen = BTreeSet::new();
        let topics = batches.iter().flatten().rev().filter(|topic| seen.insert(&topic.name));
        for topic in topics.filter(|topic| topic.name.is_persistent() && !topic.name.is_system()) {
            for sub in topic.subscriptions.iter().filter(|sub| !sub.is_internal) {
                let (lag, lag_seconds) = self.lag_of(&topic.name, sub);
                let consumers = sub.consumers.len() as u64;
                let part = Part { consumers, lag: Some(lag), lag_seconds, ..Part::default() };
                sums.add(&topic.name.partitioned(), sub.name.as_str(), GroupKind::Subscription, part);
            }
        }
        let subscriptions = sums.into_groups();
        let all = Vec::from_iter(self.groups.iter().chain(&subscriptions));
        let mut largest = Largest::new(groups_max);
        for (index, group) in all.iter().enumerate() {
            largest.insert(group.topic.tenant(), group.lag.unwrap_or(0), index);
        }
        BTreeSet::from_iter(largest.into_items())
            .into_iter()
            .for_each(|index| add_series(families, cluster, all[index]));
        let summed = batches.iter().flatten().filter(|topic| !topic.is_one_topic() && topic.subscription_count() > 0);
        let left_out = all.len().saturating_sub(groups_max) + self.left_out + summed.count();
        let help = "Groups without series on this page, because of its size limit; a lower bound.";
        families.add("meridian_metrics_groups_left_out", help, cluster, left_out as f64);
        let help = "Coordinators, services and partitions of groups that did not respond for this page.";
        families.add("meridian_metrics_groups_unavailable", help, cluster, self.unavailable as f64);
    }
}

fn add_series(families: &mut Families, cluster: &Labels, group: &GroupLag) {
    let labels = cluster.and("namespace", &group.topic.namespace().to_string()).and("topic", &group.topic.to_string());
    let labels = labels.and("group", &group.name).and("kind", group.kind.name());
    let series = [
        ("meridian_group_consumers", "Consumers of the group.", Some(group.consumers)),
        ("meridian_group_lag_messages", "Messages that the group has yet to acknowledge or commit.", group.lag),
        ("meridian_group_lag_seconds", "How long the oldest of these messages has waited.", group.lag_seconds),
    ];
    for (name, help, value) in series {
        value.into_iter().for_each(|value| families.add(name, help, &labels, number(value)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_tenant_does_not_displace_the_others() {
        let [noisy, quiet] = ["noisy", "quiet"].map(|name| TenantName::parse(name).unwrap());
        let mut largest = Largest::new(4);
        (100..200).for_each(|weight| largest.insert(&noisy, weight, weight));
        largest.insert(&quiet, 1, 1);
        assert_eq!(largest.into_items(), [199, 1, 198, 197]);
    }

    #[test]
    fn a_sum_is_unknown_if_one_of_its_partitions_is() {
        let topic = TopicName::parse("t").unwrap();
        let sum = |parts: &[(Option<u64>, Option<u64>)]| {
            let mut sums = GroupSums::new(false);
            for &(lag, lag_seconds) in parts {
                sums.add(&topic, "g", GroupKind::Kafka, Part { lag, lag_seconds, ..Part::default() });
            }
            sums.into_groups().pop().map(|group| (group.lag, group.lag_seconds)).unwrap()
        };
        assert_eq!(sum(&[(Some(2), Some(9)), (Some(0), None), (Some(3), Some(4))]), (Some(5), Some(9)));
        assert_eq!(sum(&[(Some(2), Some(9)), (Some(3), None)]), (Some(5), None));
        assert_eq!(sum(&[(Some(2), Some(9)), (None, None)]), (None, None));
    }
}
