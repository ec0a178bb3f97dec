//! Stats of a whole broker.

use super::{BalanceCounts, OffloaderStats};
use crate::txn::{COORDINATORS, CoordinatorStats};

/// Broker-wide stats.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct BrokerStats {
    pub connections: u64,
    pub topics: u64,
    /// Topics of which only a summary is in memory.
    pub evicted_topics: u64,
    /// Topics that were evicted since startup, and evicted ones that were loaded again.
    pub evictions_total: u64,
    pub reloads_total: u64,
    /// The MQTT and AMQP services that do not run because they are idle.
    pub evicted_services: u64,
    /// Loaded topics that a power loss may have shortened.
    pub truncated_topics: u64,
    /// Topics that have lost data which is not recorded.
    pub damaged_topics: u64,
    /// Ranges recorded as lost since startup.
    pub recorded_losses: u64,
    pub cache_bytes: u64,
    pub pending_publish_bytes: u64,
    /// Entries made durable since startup.
    pub publishes_total: u64,
    /// Total publish latency of those entries, in microseconds.
    pub publish_latency_us_total: u64,
    pub cache: CacheStats,
    /// Under-replicated entries and their repair.
    pub audit: base::storage_stats::AuditStats,
    pub offloader: OffloaderStats,
    pub primaries: PrimaryStats,
    pub balance: BalanceCounts,
    /// The transaction coordinators that run on this node, by id.
    pub coordinators: [Option<CoordinatorStats>; COORDINATORS],
}

/// Stats of namespaces with a primary region, and of redirected clients.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PrimaryStats {
    /// Namespaces whose primary is this region.
    pub here: u64,
    /// Namespaces whose primary is another region.
    pub elsewhere: u64,
    /// Namespaces in a switchover.
    pub switching: u64,
    /// Lookups waiting for a switchover to finish.
    pub waiting_lookups: u64,
    /// Lookups redirected to another region.
    pub redirected_total: u64,
    /// Consumers redirected to another region.
    pub redirected_consumers_total: u64,
}

/// How the caches of all topics served reads; rates per second, throughput in bytes per second.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct CacheStats {
    pub hits_rate: f64,
    pub hits_throughput: f64,
    pub misses_rate: f64,
    pub misses_throughput: f64,
    /// Entries evicted during about the last minute.
    pub evictions: f64,
}
