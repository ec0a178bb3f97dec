//! The `/metrics` page: selection of series and labels.
//!
//! A namespace is reported per topic, or *folded*: aggregated, without the `topic` label. Above the series limit, the namespaces
//! that save the most series are folded first, so one team's many topics do not cost others their detail.
//!
//! **Invariants**
//! - M2  nothing is counted twice or left out: `sum by (namespace)` of a gauge is the same, folded or not.
//! - M3  a folded namespace uses namespace-level counters, which keep the counts of closed topics.
//!
//! **Out of scope**  The metric definitions (`columns`, `node`), the text format (`text`).

use super::columns::{
    BACKLOG, CACHING, COMPACTION, CONSUMER, COUNTERS, DELAYS, DROPS, LAG, LATE, OFFLOAD, REPAIRS, REPLICATION,
    SUBSCRIPTION, TOPIC, TRANSACTIONS,
};
use super::groups::{FEW_GROUPS_MAX, GROUPS_MAX, GroupMetrics};
use super::node;
use super::process::ProcessUsage;
use super::snapshot::MetricsSnapshot;
use super::text::{Families, Labels, Table};
use api::stats::drops::DropReason;
use api::stats::{
    CachingMetrics, CompactionMetrics, Counters, DelayMetrics, FeatureMetrics, MetricsOptions, OffloadMetrics,
    ReplicatorStats, SubscriptionMetrics, TopicMetrics, TransactionCounts,
};
use base::NamespaceName;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// Whether a page has the series of tenants, namespaces and topics.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum TenantSeries {
    #[default]
    Shown,
    NotRequested,
    /// The caller may not read them.
    Hidden,
}

/// The values for one scrape.
#[derive(Clone, Default)]
pub struct MetricsPage {
    pub(crate) census: Option<MetricsSnapshot>,
    pub(crate) tenants: TenantSeries,
    pub(crate) groups: Option<GroupMetrics>,
    /// Filled in by the I/O layer.
    pub usage: ProcessUsage,
}

impl fmt::Debug for MetricsPage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("MetricsPage").finish_non_exhaustive()
    }
}

impl MetricsPage {
    pub fn shows_tenants(&self) -> bool {
        self.tenants == TenantSeries::Shown
    }

    /// The text in chunks. The call takes a few microseconds per topic; each chunk is cheap.
    pub fn into_chunks(self) -> impl Iterator<Item = String> + Send {
        let mut families = Families::default();
        if let Some(snapshot) = &self.census {
            let cluster = Labels::default().and("cluster", snapshot.options.region_name.as_str());
            if self.shows_tenants() {
                add_namespaces(&mut families, &cluster, &snapshot.batches, snapshot.options.metrics);
                snapshot.tenants.add(&mut families, &cluster);
                let groups_max = groups_max(snapshot.options.metrics);
                self.groups
                    .iter()
                    .for_each(|groups| groups.add(&mut families, &cluster, &snapshot.batches, groups_max));
            }
            let help = "1 if the series of tenants and topics are withheld: scrape as a role in metrics_roles.";
            let is_hidden = u8::from(self.tenants == TenantSeries::Hidden);
            families.add("meridian_metrics_tenants_hidden", help, &cluster, f64::from(is_hidden));
            let help = "Tables that may still have files 30 minutes after the deletion of their namespace.";
            families.add("meridian_deleted_tables_overdue", help, &cluster, snapshot.overdue_tables as f64);
            node::add(&mut families, &cluster, snapshot, &self.usage);
        }
        families
    }
}

/// A small limit on series also keeps the series of groups few, although they do not count towards it.
fn groups_max(options: MetricsOptions) -> usize {
    match options.series_max {
        _ if !options.topic_level => FEW_GROUPS_MAX,
        0 => GROUPS_MAX,
        series_max => (series_max / 10).clamp(FEW_GROUPS_MAX, GROUPS_MAX),
    }
}

type Namespaces<'a> = BTreeMap<&'a NamespaceName, Vec<&'a TopicMetrics>>;

pub(super) fn add_namespaces(
    families: &mut Families,
    cluster: &Labels,
    batches: &[Vec<TopicMetrics>],
    options: MetricsOptions,
) {
    let all = || batches.iter().flatten();
    let mut namespaces = grouped(all().map(|topic| (topic.name.namespace(), topic)));
    namespaces.values_mut().for_each(keep_latest);
    let mut tables = Tables::new();
    let tenants = grouped(all().flat_map(|topic| {
        topic.replication.iter().map(|(region, link)| ((topic.name.tenant().as_str(), region.as_str()), link))
    }));
    let folded = choose_folded(&namespaces, tenants.len() * LAG.len(), options);
    for ((tenant, region), links) in tenants {
        tables.lags.add(&cluster.and("tenant", tenant).and("remote_cluster", region), links);
    }
    for (namespace, topics) in &namespaces {
        let name = namespace.to_string();
        let labels = cluster.and("namespace", &name);
        let lag_labels = cluster.and("tenant", namespace.tenant().as_str()).and("namespace", &name);
        let count: u64 = topics.iter().map(|topic| topic.topic_count()).sum();
        families.add("pulsar_topics_count", "Loaded and evicted topics.", &labels, count as f64);
        for (region, links) in links_of(topics) {
            tables.lags.add(&lag_labels.and("remote_cluster", region), links);
        }
        if folded.contains(namespace) {
            tables.add_folded(&labels, topics); // M2
        } else {
            let (listed, sums): (Vec<_>, Vec<_>) = topics.iter().partition(|topic| topic.is_one_topic());
            listed.into_iter().for_each(|topic| tables.add_topic(&labels, &lag_labels, topic));
            tables.add_sums(&labels, &sums); // M2
        }
    }
    tables.finish(families);
    let series = families.series() as f64;
    families.add("meridian_metrics_series", "Series of tenants, namespaces and topics on this page.", cluster, series);
    let help = "Namespaces reported without per-topic series.";
    families.add("meridian_metrics_folded_namespaces", help, cluster, folded.len() as f64);
}

/// A topic that is evicted or loaded during a collection can be in two pages, and Prometheus refuses equal labels.
fn keep_latest(topics: &mut Vec<&TopicMetrics>) {
    let mut seen = BTreeSet::new();
    topics.reverse();
    topics.retain(|topic| !topic.is_one_topic() || seen.insert(&topic.name));
    topics.reverse();
}

/// `others`: series that belong to no namespace and count towards the limit.
fn choose_folded<'a>(
    namespaces: &Namespaces<'a>,
    others: usize,
    options: MetricsOptions,
) -> BTreeSet<&'a NamespaceName> {
    if !options.topic_level {
        return namespaces.keys().copied().collect();
    }
    let mut total = others;
    let mut savings = Vec::new();
    for (namespace, topics) in namespaces {
        let regions = links_of(topics).len();
        let each = topics.iter().copied().map(series_of_topic).sum::<usize>();
        total += 1 + regions * LAG.len() + each;
        savings.push((Reverse(each.saturating_sub(series_of_folded(topics, regions))), *namespace));
    }
    savings.sort_unstable();
    let mut folded = BTreeSet::new();
    for (Reverse(saved), namespace) in savings {
        if options.series_max == 0 || total <= options.series_max || saved == 0 {
            break;
        }
        total -= saved;
        folded.insert(namespace);
    }
    folded
}

/// An upper bound: consumers with the same name share a series.
fn series_of_topic(topic: &TopicMetrics) -> usize {
    let subs = topic.subscriptions.iter().map(|sub| SUBSCRIPTION.len() + sub.consumers.len() * CONSUMER.len());
    let links = topic.replication.len() * (REPLICATION.len() + LAG.len() + REPAIRS.len());
    series_of_common(&[topic], &topic.counters) + subs.sum::<usize>() + links
}

fn series_of_folded(topics: &[&TopicMetrics], regions: usize) -> usize {
    let subs = usize::from(topics.iter().any(|topic| !topic.subscriptions.is_empty())) * SUBSCRIPTION.len();
    let consumers = usize::from(topics.iter().any(|topic| topic.consumers() > 0)) * CONSUMER.len();
    let links = regions * REPLICATION.len() + regions.min(1) * REPAIRS.len();
    series_of_common(topics, &counters_of(topics)) + subs + consumers + links
}

fn features_of<'a>(topics: &[&'a TopicMetrics]) -> impl Iterator<Item = &'a FeatureMetrics> {
    topics.iter().filter_map(|topic| topic.features.as_deref())
}

fn series_of_common(topics: &[&TopicMetrics], counters: &Counters) -> usize {
    let if_used = |is_used: fn(&FeatureMetrics) -> bool, series| usize::from(features_of(topics).any(is_used)) * series;
    let features = if_used(|own| own.transactions.is_some(), TRANSACTIONS.len())
        + if_used(|own| own.compaction.is_some(), COMPACTION.len())
        + if_used(|own| own.delays.is_some(), DELAYS.len())
        + if_used(|own| own.caching.is_some(), CACHING.len())
        + if_used(|own| own.held_late_messages.is_some(), LATE.len())
        + if_used(|own| own.offload.is_some(), OFFLOAD.len());
    features + TOPIC.len() + BACKLOG.len() + COUNTERS.len() + counters.drops.iter().filter(|count| **count > 0).count()
}

/// The topic collected last has the newest namespace counters (M3).
fn counters_of(topics: &[&TopicMetrics]) -> Counters {
    topics.last().map(|topic| topic.namespace_counters).unwrap_or_default()
}

/// By remote region.
fn links_of<'a>(topics: &[&'a TopicMetrics]) -> BTreeMap<&'a str, Vec<&'a ReplicatorStats>> {
    grouped(topics.iter().flat_map(|topic| &topic.replication).map(|(region, link)| (region.as_str(), link)))
}

fn grouped<K: Ord, V>(pairs: impl Iterator<Item = (K, V)>) -> BTreeMap<K, Vec<V>> {
    let mut groups: BTreeMap<K, Vec<V>> = BTreeMap::new();
    pairs.for_each(|(key, value)| groups.entry(key).or_default().push(value));
    groups
}

struct Tables {
    topics: Table<TopicMetrics>,
    backlogs: Table<TopicMetrics>,
    counters: Table<Counters>,
    drops: Table<u64>,
    transactions: Table<TransactionCounts>,
    compaction: Table<CompactionMetrics>,
    delays: Table<DelayMetrics>,
    caching: Table<CachingMetrics>,
    late: Table<u64>,
    offload: Table<OffloadMetrics>,
    subscriptions: Table<SubscriptionMetrics>,
    consumers: Table<f64>,
    replication: Table<ReplicatorStats>,
    repairs: Table<u64>,
    lags: Table<ReplicatorStats>,
}

impl Tables {
    fn new() -> Self {
        Self {
            topics: Table::new(TOPIC),
            backlogs: Table::new(BACKLOG),
            counters: Table::new(COUNTERS),
            drops: Table::new(DROPS),
            transactions: Table::new(TRANSACTIONS),
            compaction: Table::new(COMPACTION),
            delays: Table::new(DELAYS),
            caching: Table::new(CACHING),
            late: Table::new(LATE),
            offload: Table::new(OFFLOAD),
            subscriptions: Table::new(SUBSCRIPTION),
            consumers: Table::new(CONSUMER),
            replication: Table::new(REPLICATION),
            repairs: Table::new(REPAIRS),
            lags: Table::new(LAG),
        }
    }

    fn add_topic(&mut self, namespace: &Labels, lag_labels: &Labels, topic: &TopicMetrics) {
        let name = topic.name.to_string();
        let labels = namespace.and("topic", &name);
        self.add_common(&labels, &[topic], &topic.counters);
        for sub in &topic.subscriptions {
            let labels = labels.and("subscription", sub.name.as_str());
            self.subscriptions.add(&labels, [sub]);
            // Prometheus refuses two lines with the same labels.
            for (consumer, rates) in grouped(sub.consumers.iter().map(|(name, rate)| (name, rate))) {
                self.consumers.add(&labels.and("consumer_name", consumer), rates);
            }
        }
        for (region, link) in &topic.replication {
            let labels = labels.and("remote_cluster", region);
            self.replication.add(&labels, [link]);
            self.repairs.add(&labels, [&link.link_repairs]);
            self.lags.add(&lag_labels.and("topic", &name).and("remote_cluster", region), [link]);
        }
    }

    fn add_folded(&mut self, labels: &Labels, topics: &[&TopicMetrics]) {
        let counters = counters_of(topics);
        let links = links_of(topics);
        self.add_common(labels, topics, &counters);
        let subs = || topics.iter().flat_map(|topic| &topic.subscriptions);
        self.subscriptions.add(labels, subs());
        self.consumers.add(labels, subs().flat_map(|sub| &sub.consumers).map(|(_, rate)| rate));
        self.repairs.add(labels, (!links.is_empty()).then_some(&counters.link_repairs));
        for (region, links) in links {
            self.replication.add(&labels.and("remote_cluster", region), links);
        }
    }

    /// Adds the evicted topics that are too many to list, without the label `topic`. They have no traffic and no counters.
    fn add_sums(&mut self, labels: &Labels, sums: &[&TopicMetrics]) {
        self.topics.add(labels, sums.iter().copied());
        self.backlogs.add(&labels.and("remote_cluster", "local"), sums.iter().copied());
        self.subscriptions.add(labels, sums.iter().flat_map(|sum| &sum.subscriptions));
    }

    /// Adds the families common to a topic and a folded namespace.
    fn add_common(&mut self, labels: &Labels, topics: &[&TopicMetrics], counters: &Counters) {
        self.topics.add(labels, topics.iter().copied());
        self.backlogs.add(&labels.and("remote_cluster", "local"), topics.iter().copied());
        self.counters.add(labels, [counters]);
        self.transactions.add(labels, features_of(topics).flat_map(|own| &own.transactions));
        self.compaction.add(labels, features_of(topics).flat_map(|own| &own.compaction));
        self.delays.add(labels, features_of(topics).flat_map(|own| &own.delays));
        self.caching.add(labels, features_of(topics).flat_map(|own| &own.caching));
        self.late.add(labels, features_of(topics).flat_map(|own| &own.held_late_messages));
        self.offload.add(labels, features_of(topics).flat_map(|own| &own.offload));
        for (reason, count) in DropReason::ALL.iter().zip(&counters.drops).filter(|(_, count)| **count > 0) {
            self.drops.add(&labels.and("reason", reason.name()), [count]);
        }
    }

    fn finish(self, families: &mut Families) {
        families.add_table(self.topics);
        families.add_table(self.backlogs);
        families.add_table(self.counters);
        families.add_table(self.drops);
        families.add_table(self.transactions);
        families.add_table(self.compaction);
        families.add_table(self.delays);
        families.add_table(self.caching);
        families.add_table(self.late);
        families.add_table(self.offload);
        families.add_table(self.subscriptions);
        families.add_table(self.consumers);
        families.add_table(self.replication);
        families.add_table(self.repairs);
        families.add_table(self.lags);
    }
}
