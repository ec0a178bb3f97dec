//! A cached stats snapshot of all loaded topics, shared by all console requests.
//!
//! A request that finds the snapshot stale collects a new one, yielding between batches. Concurrent requests queue behind it and
//! reuse the result. Nothing is collected without a request.
//!
//! **Invariants**
//! - I1  a snapshot's lifetime grows with its topic count, so the node thread spends a bounded share of its time
//!   on snapshots, however many pages are open.
//! - I2  the node thread only copies the stats. Sorting, summing and freeing a replaced snapshot happen while a
//!   response is written, on another thread.

use crate::step::{Context, Next, Step, Then};
use crate::topics::unexpected;
use api::admin_command::{AdminCommand, AdminReply};
use api::stats::TopicMetrics;
use base::{Mono, NamespaceName, OwnerId, SubscriptionName, TenantName, TopicName};
use parity::TopicLink;
use serde::Serialize;
use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};
use std::time::Duration;
use tenancy::Directory;

/// Snapshot lifetime: per topic, minimum and maximum (I1).
const AGE_PER_TOPIC: Duration = Duration::from_micros(500);
const AGE_MIN: Duration = Duration::from_millis(1_500);
const AGE_MAX: Duration = Duration::from_secs(60);
/// Tenants collected before yielding.
const BATCH_TENANTS: usize = 50;

type Groups = BTreeMap<NamespaceName, Group>;
/// Batches in the order of collection.
type Batches<T> = Vec<Vec<T>>;

pub(crate) struct Snapshot {
    /// When collection started, in Unix milliseconds.
    pub(super) taken_ms: u64,
    fresh_until: Mono,
    /// Must not be forced on the node thread (I2).
    pub(super) namespaces: LazyLock<Groups, Box<dyn FnOnce() -> Groups + Send>>,
    pub(super) tenants: BTreeMap<TenantName, Tenant>,
    pub(super) links: Batches<(TopicName, Vec<TopicLink>)>,
}

/// One topic or partition.
struct Row {
    /// For a partition, the name of its partitioned topic.
    name: TopicName,
    sum: Sum,
    /// As in a [`Group`].
    flows: Vec<(String, f64, f64)>,
}

/// The loaded topics of one namespace.
#[derive(Debug, Default)]
pub(super) struct Group {
    pub sum: Sum,
    /// Partitions are added up under their topic.
    pub topics: BTreeMap<TopicName, Sum>,
    /// By remote region: inbound and outbound messages per second.
    pub flows: BTreeMap<String, (f64, f64)>,
}

#[derive(Debug)]
pub(super) struct Tenant {
    /// Loaded or not; each partition counts.
    pub topics: usize,
    pub throttling: api::throttling::Throttling,
}

/// Stats of one or more topics. Rates are per second over about the last minute; counters start at topic load.
#[derive(Clone, Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Sum {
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

    pub(super) fn add(&mut self, other: &Self) {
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

/// One request's reference to a snapshot.
pub(super) struct SnapshotRef {
    snapshot: Arc<Snapshot>,
    _replaced: Option<Arc<Snapshot>>, // I2
}

impl SnapshotRef {
    pub(super) fn snapshot(&self) -> &Snapshot {
        &self.snapshot
    }
}

/// Continues with a snapshot that is fresh enough.
pub(super) fn with(
    context: &Context<'_>,
    then: impl FnOnce(&Context<'_>, SnapshotRef) -> Next + Send + 'static,
) -> Next {
    let (rows, links, tenants) = Default::default();
    Collector { taken_ms: context.now.wall_ms, rows, links, tenants, then: Box::new(then) }
        .unless_fresh(Stage::Topics(None))
}

/// What to collect next, and where to resume.
#[derive(Clone, Copy)]
enum Stage {
    Topics(Option<OwnerId>),
    Links(Option<OwnerId>),
    Tenants,
}

struct Collector {
    taken_ms: u64,
    rows: Batches<Row>,
    links: Batches<(TopicName, Vec<TopicLink>)>,
    tenants: BTreeMap<TenantName, Tenant>,
    then: Then<SnapshotRef>,
}

impl Collector {
    fn unless_fresh(self, stage: Stage) -> Next {
        let then: Then<Option<Arc<Snapshot>>> =
            Box::new(move |context, kept| match kept.filter(|kept| context.now.mono < kept.fresh_until) {
                Some(snapshot) => (self.then)(context, SnapshotRef { snapshot, _replaced: None }),
                None => self.collect(context, stage),
            });
        Ok(Step::Snapshot { new: None, then })
    }

    fn yield_then(self, stage: Stage) -> Next {
        Ok(Step::Queue { then: Box::new(move |_, ()| self.unless_fresh(stage)) })
    }

    fn collect(mut self, context: &Context<'_>, stage: Stage) -> Next {
        match stage {
            Stage::Topics(after) => Step::command(AdminCommand::TopicMetrics { after }, move |context, reply| {
                let AdminReply::TopicMetrics { list, last } = reply else { return Err(unexpected()) };
                let mut rows = Vec::with_capacity(list.len());
                let shown = list.into_iter().filter(|topic| !topic.name.is_system());
                rows.extend(shown.map(|topic| Row::of(topic, context.directory())));
                self.rows.push(rows);
                match last {
                    Some(_) => self.yield_then(Stage::Topics(last)),
                    None if context.directory().clusters().nth(1).is_some() => {
                        self.collect(context, Stage::Links(None))
                    }
                    None => self.collect(context, Stage::Tenants),
                }
            }),
            Stage::Links(after) => Step::command(AdminCommand::Lags { after }, move |context, reply| {
                let AdminReply::Lags { list, last } = reply else { return Err(unexpected()) };
                self.links.push(list);
                if last.is_some() { self.yield_then(Stage::Links(last)) } else { self.collect(context, Stage::Tenants) }
            }),
            Stage::Tenants => self.collect_tenants(context),
        }
    }

    fn collect_tenants(mut self, context: &Context<'_>) -> Next {
        let next = context.directory().tenants_after(self.tenants.keys().next_back());
        let tenants: Vec<TenantName> = next.take(BATCH_TENANTS).cloned().collect();
        let is_last = tenants.len() < BATCH_TENANTS;
        Step::command(AdminCommand::Throttling { tenants }, move |context, reply| {
            let AdminReply::Throttling(list) = reply else { return Err(unexpected()) };
            for (name, throttling) in list {
                let topics = context.directory().topic_count_of_tenant(&name);
                self.tenants.insert(name, Tenant { topics, throttling });
            }
            if is_last { self.publish(context) } else { self.yield_then(Stage::Tenants) }
        })
    }

    fn publish(self, context: &Context<'_>) -> Next {
        let Self { taken_ms, rows, links, tenants, then } = self;
        let loaded: usize = rows.iter().map(Vec::len).sum();
        let age = AGE_PER_TOPIC.saturating_mul(u32::try_from(loaded).unwrap_or(u32::MAX));
        let fresh_until = context.now.mono + age.clamp(AGE_MIN, AGE_MAX); // I1
        let namespaces = LazyLock::new(Box::new(move || grouped(rows)) as Box<_>); // I2
        let snapshot = Arc::new(Snapshot { taken_ms, fresh_until, namespaces, tenants, links });
        let new = Some(Arc::clone(&snapshot));
        Ok(Step::Snapshot {
            new,
            then: Box::new(move |context, old| then(context, SnapshotRef { snapshot, _replaced: old })),
        })
    }
}

impl Row {
    fn of(topic: TopicMetrics, directory: &Directory) -> Self {
        let whole = topic.name.partition().map(|_| topic.name.partitioned());
        let sum = Sum::of(&topic);
        let flows = topic.replication.into_iter().map(|(region, link)| (region, link.msg_rate_in, link.msg_rate_out));
        let name = whole.filter(|whole| directory.partitions(whole).is_some()).unwrap_or(topic.name);
        Self { name, sum, flows: flows.collect() }
    }
}

fn grouped(rows: Batches<Row>) -> Groups {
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
