//! Applies the memory limit: samples the resident size, and lowers the shards' budgets when it nears the limit. At the limit,
//! the largest tenants are restricted.
//!
//! **Invariants**
//! - I1  each level of pressure ends below the size at which it starts, so that it does not flap.
//! - I2  connected clients make progress at every level: memory that backpressure cannot free must not stop a node.

use crate::config::{CACHE_BYTES_MIN, Resources};
use crate::limits;
use crate::metrics::ServerMetrics;
use crate::shard_set::ShardSet;
use api::tenant_view::NodeResources;
use base::TenantName;
use broker::MemoryBudgets;
use context::ingress::PENDING_BYTES_CONN_MAX;
use files::proc_bytes;
use node::Input;
use std::path::Path;
use std::time::Duration;
use tenancy::accounts::{Account, Accounts, Restriction};
use tokio::time::Instant;

const SAMPLE_INTERVAL: Duration = Duration::from_millis(200);
/// From this percentage of the limit on, the resident size is also read between the samples.
const POLLED_PERCENT: u64 = 60;
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// Without pressure, the accounts are reviewed one sample less often for each so many tenants, so idle ones cost no more CPU time.
const TENANTS_PER_SAMPLE: usize = 250;
const REVIEWS_PER_EXPORT: u64 = 5;
const SAMPLES_PER_RELEASE: u64 = 5;
const RESIDENT_METRIC: &str = "meridian_memory_resident_bytes";
const CORES_METRIC: &str = "meridian_cpu_cores";
const LIMIT_METRIC: &str = "meridian_memory_limit_bytes";
const PRESSURE_METRIC: &str = "meridian_memory_pressure";

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Pressure {
    Normal = 0,
    High = 1,
    Exhausted = 2,
    /// Memory that no account covers keeps growing. The metric shows this as `Exhausted`.
    Overrun = 3,
}

impl Pressure {
    /// The level when the process uses `percent` of the limit (I1).
    fn next(self, percent: u64) -> Self {
        match (self, percent) {
            (_, 110..) | (Self::Overrun, 108..) => Self::Overrun,
            (_, 100..) | (Self::Exhausted | Self::Overrun, 95..) => Self::Exhausted,
            (_, 85..) | (Self::High | Self::Exhausted | Self::Overrun, 75..) => Self::High,
            _ => Self::Normal,
        }
    }

    /// The budgets of one shard.
    fn budgets(self, resources: &Resources) -> MemoryBudgets {
        let divisor = match self {
            Self::Normal => 1,
            Self::High => 4,
            Self::Exhausted | Self::Overrun => 32,
        };
        let share = |bytes: u64| bytes / resources.shards as u64 / divisor;
        MemoryBudgets {
            cache_bytes: share(resources.entry_cache_bytes).max(CACHE_BYTES_MIN), // I2
            idle_topic_bytes: share(resources.idle_topic_bytes),
            pending_publish_bytes: PENDING_BYTES_CONN_MAX / divisor,
            throttle_queue_bytes: share(resources.throttle_queue_bytes),
            dispatch_buffer_bytes: share(resources.dispatch_buffer_bytes),
            key_index_bytes: share(resources.key_index_bytes),
            is_exhausted: self >= Self::Exhausted,
        }
    }

    fn restriction(self) -> Restriction {
        match self {
            Self::Normal | Self::High => Restriction::None,
            Self::Exhausted => Restriction::Largest,
            Self::Overrun => Restriction::AboveShare,
        }
    }

    fn log(self, resident_mib: u64, limit_mib: u64) {
        let state = match self {
            Self::Normal => return tracing::info!(resident_mib, limit_mib, "memory use is back to normal"),
            Self::High => "near the limit: caches and buffers are reduced",
            Self::Exhausted => "at the limit: the largest tenants cannot grow",
            Self::Overrun => "above the limit: no tenant can grow beyond its guaranteed share",
        };
        tracing::warn!(resident_mib, limit_mib, "memory use is {state}; raise --memory-limit, or add nodes");
    }
}

/// Reports the effective settings. The returned task keeps the budgets of `shards` current until they exit.
pub(crate) fn watch(
    resources: Resources,
    shards: ShardSet,
    accounts: Accounts,
    metrics: ServerMetrics,
) -> impl Future<Output = ()> {
    report(&resources, &metrics);
    async move {
        let limit = resources.memory_limit_bytes;
        let mut pressure = Pressure::Normal;
        let mut applied = None;
        let mut next_review = 0;
        let mut reviews = 0_u64;
        for sample in 0_u64.. {
            if pressure > Pressure::Normal || sample.is_multiple_of(SAMPLES_PER_RELEASE) {
                release_freed_memory(pressure);
            }
            let resident = resident_bytes();
            if let Some(resident) = resident {
                let next = pressure.next(percent_of(resident, limit));
                if std::mem::replace(&mut pressure, next) != next {
                    next.log(resident >> 20, limit >> 20);
                }
                metrics.gauge(RESIDENT_METRIC, "Resident size of the process.", &[], resident as f64);
            }
            if sample >= next_review || pressure > Pressure::High || applied != Some(pressure) {
                let tenants = accounts.review(pressure.restriction());
                if reviews.is_multiple_of(REVIEWS_PER_EXPORT) {
                    export(&tenants, &metrics);
                }
                reviews += 1;
                next_review = sample + 1 + (tenants.len() / TENANTS_PER_SAMPLE) as u64;
            }
            if applied.replace(pressure) != Some(pressure) {
                let Ok(()) = shards.broadcast(pressure.budgets(&resources), Input::Memory).await else { return };
                let help = "0: normal; 1: near the memory limit; 2: at the limit.";
                metrics.gauge(PRESSURE_METRIC, help, &[], f64::from(pressure.min(Pressure::Exhausted) as u8));
            }
            if resident.is_some_and(|resident| percent_of(resident, limit) >= POLLED_PERCENT) {
                await_rise(pressure, limit).await;
            } else {
                tokio::time::sleep(SAMPLE_INTERVAL).await;
            }
        }
    }
}

/// Returns memory to the system that has been free for a few seconds, and under pressure all of it. By itself the allocator does that
/// only after many further allocations, so a quiet node would stay at its limit long after a burst.
fn release_freed_memory(pressure: Pressure) {
    let is_forced = pressure > Pressure::Normal;
    mimalloc::collect(is_forced);
}

/// Waits for the next sample, or until the pressure rises. Within one interval, a tenant could take a small node from below its limit
/// to far above it.
async fn await_rise(pressure: Pressure, limit: u64) {
    let end = Instant::now() + SAMPLE_INTERVAL;
    let has_risen = || resident_bytes().is_some_and(|resident| pressure.next(percent_of(resident, limit)) > pressure);
    while Instant::now() < end && !has_risen() {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// `None` while file descriptors are exhausted; the last level then stays.
fn resident_bytes() -> Option<u64> {
    proc_bytes(Path::new("/proc/self/status"), "VmRSS:")
}

fn percent_of(resident: u64, limit: u64) -> u64 {
    resident * 100 / limit.max(1)
}

/// The figures of the last sample, and the open files. It may block.
pub(crate) fn sampled(metrics: &ServerMetrics) -> NodeResources {
    NodeResources {
        resident_bytes: metrics.value(RESIDENT_METRIC) as u64,
        memory_limit_bytes: metrics.value(LIMIT_METRIC) as u64,
        is_memory_exhausted: metrics.value(PRESSURE_METRIC) as u8 >= Pressure::Exhausted as u8,
        disk_reserve_bytes: bookie::BookieOptions::standard().reserve_bytes,
        open_files: limits::open_files(),
        open_files_limit: limits::open_files_limit(),
        cores: metrics.value(CORES_METRIC) as u64,
    }
}

fn export(tenants: &[(TenantName, Account)], metrics: &ServerMetrics) {
    let existing = || tenants.iter().filter(|(_, account)| account.exists());
    let all = || existing().map(|(name, account)| (("tenant", name.as_str()), account));
    let used =
        all().flat_map(|(tenant, own)| own.used_by_kind().map(move |(kind, bytes)| ([tenant, ("kind", kind)], bytes)));
    let help = "Estimated memory of a tenant's state and clients.";
    metrics.replace("meridian_tenant_memory_bytes", help, used.filter(|(_, bytes)| *bytes > 0));
    let limits = all().filter_map(|(tenant, own)| Some(([tenant], own.memory_limit()?)));
    metrics.replace("meridian_tenant_memory_limit_bytes", "A tenant's memory quota, or its default share.", limits);
    let refusals = all().flat_map(|(tenant, own)| {
        own.refusals().into_iter().map(move |(limit, refusals)| ([tenant, ("limit", limit.name())], refusals.total))
    });
    metrics.replace("meridian_tenant_state_refusals_total", "Refusals of new state or clients.", refusals);
}

fn report(resources: &Resources, metrics: &ServerMetrics) {
    tracing::info!("{resources}");
    metrics.gauge(CORES_METRIC, "Cores available to the process.", &[], resources.cores as f64);
    metrics.gauge(LIMIT_METRIC, "The node's memory limit.", &[], resources.memory_limit_bytes as f64);
    for (pool, count) in resources.threads() {
        metrics.gauge("meridian_threads", "Configured size of a thread pool.", &[("pool", pool)], count as f64);
    }
    for (budget, bytes) in resources.budgets() {
        let help = "Size of a memory budget while there is no memory pressure.";
        metrics.gauge("meridian_memory_budget_bytes", help, &[("budget", budget)], bytes as f64);
    }
}

#[cfg(test)]
mod tests {
    use super::Pressure::{Exhausted, High, Normal, Overrun};

    #[test]
    fn pressure_ends_below_the_size_at_which_it_starts() {
        let mut pressure = Normal;
        let levels = [84, 85, 75, 99, 100, 95, 94, 74, 300, 108, 107, 10].map(|percent| {
            pressure = pressure.next(percent);
            pressure
        });
        assert_eq!(
            levels,
            [Normal, High, High, High, Exhausted, Exhausted, High, Normal, Overrun, Overrun, Exhausted, Normal]
        );
    }
}
