//! A snapshot of the metrics of a node and its loaded topics.

use super::process::ResourceUsage;
use super::usage::TenantsUsage;
use api::admin_command::BrokerStats;
use api::stats::{MetricsSource, TopicMetrics};
use base::NamespaceName;
use context::BrokerOptions;
use std::collections::BTreeMap;

#[derive(Clone, Debug)]
pub(crate) struct MetricsSnapshot {
    pub options: BrokerOptions,
    pub broker: BrokerStats,
    pub tenants: TenantsUsage,
    pub overdue_tables: usize,
    pub members: Members,
    pub disks: Vec<api::stats::DiskStats>,
    /// For each namespace whose primary is this region, and each of its standbys: the obstacles to a move by kind.
    pub obstacles: Obstacles,
    pub failovers: super::failover::Failovers,
    /// Kept in batches, because a single list would be copied whenever it grows.
    pub batches: Vec<Vec<TopicMetrics>>,
}

pub(crate) type Obstacles = BTreeMap<(NamespaceName, base::RegionName), BTreeMap<parity::StateKind, u64>>;

/// The nodes of the region, as this node sees them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Members {
    pub registered: usize,
    pub up: usize,
    pub brokers_up: usize,
    pub bookies_up: usize,
    /// Whether `/readyz` succeeds on this node.
    pub is_ready: bool,
    /// This node was asked to stop, and the region cannot do without it yet.
    pub awaits_stop: bool,
    /// This node's role.
    pub role: membership::NodeRole,
    /// This node's active shards.
    pub shards: Vec<ShardLoad>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct ShardLoad {
    pub bundles: usize,
    pub units: u64,
}

impl Members {
    pub(crate) fn of(core: &context::BrokerContext) -> Self {
        let is_ready = core.readiness(core.options.node).is_ok();
        let Some(view) = core.cluster.view() else {
            return Self { registered: 1, up: 1, brokers_up: 1, bookies_up: 1, is_ready, ..Self::default() };
        };
        // Without a majority no node can be marked as down, so the liveness records are stale.
        let up = if view.is_isolated() { 1 } else { view.live_nodes().count() };
        let owners: Vec<_> = view.bundles_on(view.me().node()).map(|(_, owner)| owner.node).collect();
        let shards = view.shards_of(view.me().node()).map(|shard| ShardLoad {
            bundles: owners.iter().filter(|owner| **owner == shard).count(),
            units: view.load(shard).map_or(0, |load| load.units),
        });
        Self {
            registered: view.expected_nodes().count(),
            up,
            brokers_up: view.open_brokers().count(),
            bookies_up: view.open_bookies().count(),
            is_ready,
            awaits_stop: view.node(view.me().node()).is_some_and(|record| record.awaits_stop),
            role: view.role(view.me()),
            shards: shards.collect(),
        }
    }
}

impl MetricsSnapshot {
    pub(crate) fn topics(&self) -> impl Iterator<Item = &TopicMetrics> + Clone {
        self.batches.iter().flatten()
    }

    /// The persistent topics that are loaded.
    pub(crate) fn loaded_logs(&self) -> impl Iterator<Item = &TopicMetrics> {
        self.topics().filter(|topic| topic.source == MetricsSource::Loaded && topic.name.is_persistent())
    }

    /// The topics of each namespace, in collection order.
    pub(crate) fn by_namespace(&self) -> BTreeMap<&NamespaceName, Vec<&TopicMetrics>> {
        let mut found: BTreeMap<_, Vec<_>> = BTreeMap::new();
        self.topics().for_each(|topic| found.entry(topic.name.namespace()).or_default().push(topic));
        found
    }

    /// The name of the node's host, without a port.
    pub(crate) fn host(&self) -> &str {
        let url = self.options.http_url.as_str();
        let address = url.split_once("://").map_or(url, |(_, address)| address);
        address.rsplit_once(':').map_or(address, |(host, _)| host)
    }

    /// Bytes of messages in memory; the equivalent of Pulsar's direct memory.
    pub(crate) fn message_memory(&self) -> ResourceUsage {
        let limit = (self.options.cache_bytes_max as f64 + self.options.pending_bytes_max as f64)
            * self.options.shard_count() as f64;
        ResourceUsage { usage: (self.broker.cache_bytes + self.broker.pending_publish_bytes) as f64, limit }
    }
}
