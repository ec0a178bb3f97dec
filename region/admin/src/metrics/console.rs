//! The console's snapshot of all loaded topics. Sorting and summing are deferred until a response is written.

use api::stats::TopicMetrics;
use base::{Mono, NamespaceName, SubscriptionName, TenantName, TopicName};
use parity::TopicLink;
use serde::Serialize;
use std::collections::BTreeMap;
use std::sync::LazyLock;
use tenancy::Directory;

pub(crate) type Groups = BTreeMap<NamespaceName, Group>;

/// Batches in the order of collection.
pub(crate) type Batches<T> = Vec<Vec<T>>;

pub(crate) struct Snapshot {
    /// When collection started, in Unix milliseconds.
    pub(crate) taken_ms: u64,
    pub(crate) fresh_until: Mono,
    /// Must not be forced on the node thread (`console::snapshot` I2).
    pub(crate) namespaces: LazyLock<Groups, Box<dyn FnOnce() -> Groups + Send>>,
    pub(crate) tenants: BTreeMap<TenantName, Tenant>,
    pub(crate) links: Batches<(TopicName, Vec<TopicLink>)>,
}

/// One topic or partition.
pub(crate) struct Row {
    /// For a partition, the name of its partitioned topic.
    name: TopicName,
    sum: Sum,
    /// As in a [`Group`].
    flows: Vec<(String, f64, f64)>,
}

/// The loaded topics of one namespace.
#[derive(Debug, Default)]
pub(crate) struct Group {
    pub sum: Sum,
    /// Partitions are added up under their topic.
    pub topics: BTreeMap<TopicName, Sum>,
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
    pub producers: u64,
    pub consumers: u64,
    pub subscriptions: u64,
    /// Topics that are holding back publish receipts.
    pub held: u64,
    /// The largest subscription backlog on one topic or partition, and that subscription.
    pub slowest: Option<(u64, SubscriptionName)>,
}

impl Sum {
    fn of(topic: &TopicMetrics) -> Self {
        let (traffic, counters) = (&topic.traffic, &topic.counters);
        let backlogs = topic.subscriptions.iter().map(|sub| (sub.backlog.msg_backlog, &sub.name));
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
            backlog: topic.backlog(),
            producers: topic.producers,
            consumers: topic.consumers(),
            subscriptions: topic.subscriptions.len() as u64,
            held: topic.is_publishing_held.into(),
            slowest: backlogs.max().filter(|(count, _)| *count > 0).map(|(count, name)| (count, name.clone())),
        }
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
        self.held += other.held;
        if other.slowest > self.slowest {
            self.slowest.clone_from(&other.slowest);
        }
    }
}

impl Row {
    pub(crate) fn of(topic: TopicMetrics, directory: &Directory) -> Self {
        let whole = topic.name.partition().map(|_| topic.name.partitioned());
        let sum = Sum::of(&topic);
        let flows = topic.replication.into_iter().map(|(region, link)| (region, link.msg_rate_in, link.msg_rate_out));
        let name = whole.filter(|whole| directory.partitions(whole).is_some()).unwrap_or(topic.name);
        Self { name, sum, flows: flows.collect() }
    }
}

pub(crate) fn grouped(rows: Batches<Row>) -> Groups {
    let mut groups = Groups::new();
    for Row { name, sum, flows } in rows.into_iter().flatten() {
        let group = groups.entry(name.namespace().clone()).or_default();
        group.sum.add(&sum);
        group.topics.entry(name).or_default().add(&sum);
        for (region, from, to) in flows {
            let flow = group.flows.entry(region).or_default();
            *flow = (flow.0 + from, flow.1 + to);
        }
    }
    groups
}
