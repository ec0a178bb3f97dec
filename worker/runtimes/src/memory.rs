//! A hard limit on the memory of all functions together, which keeps the worker's container below its own limit.
//!
//! Kubernetes kills every process of a container that reaches its limit, and the scheduler evicts instances only once a second.
//!
//! **Invariants**
//! - I1  no instance fails here while all of them together are within the worker's `--memory`.
//! - I2  an instance must leave a quarter of its own size free, so a large one fails before it starves small ones.
//! - I3  an instance that has grown by at most an eighth since the worker was within `--memory` does not fail for others' growth.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

/// About how fast several cores fill new pages.
const GROWTH_BYTES_PER_MS: u64 = 8 << 20;
const SAMPLE_MS_MIN: u64 = 10;
const SAMPLE_MS_MAX: u64 = 100;

pub(crate) const EXHAUSTED: &str = "the worker is out of memory; use less, add workers, or raise their --memory";

/// Unlimited until it is configured.
pub static POOL: Pool = Pool::new();

pub struct Pool {
    budget: AtomicU64,
    instance_bytes: AtomicU64,
    instance_bytes_max: AtomicU64,
    compiler_bytes: AtomicU64,
    /// For instances and compilers together. Only compilers fail at it.
    total_bytes_max: AtomicU64,
}

impl Pool {
    const fn new() -> Self {
        Self {
            budget: AtomicU64::new(u64::MAX),
            instance_bytes: AtomicU64::new(0),
            instance_bytes_max: AtomicU64::new(u64::MAX),
            compiler_bytes: AtomicU64::new(0),
            total_bytes_max: AtomicU64::new(u64::MAX),
        }
    }

    /// `budget` is the worker's `--memory`, and `available` the memory of its machine or container.
    pub fn configure(&self, budget: u64, available: u64) {
        let lowest = budget.saturating_add(budget / 4); // I1
        let instance_bytes_max = (available / 4 * 3).clamp(lowest, budget.saturating_mul(2));
        self.budget.store(budget, Relaxed);
        self.instance_bytes_max.store(instance_bytes_max, Relaxed);
        self.total_bytes_max.store(instance_bytes_max.max(available / 8 * 7), Relaxed);
    }

    pub(crate) fn reserve(&self) -> Reservation<'_> {
        Reservation {
            share: Share { total: &self.instance_bytes, bytes: 0 },
            settled_bytes: 0,
            budget: self.budget.load(Relaxed),
            total_max: self.instance_bytes_max.load(Relaxed),
        }
    }

    /// Completes when the compiler with this process ID must be killed.
    pub async fn compiler_exceeds_limit(&self, pid: u32) {
        let status = std::path::PathBuf::from(format!("/proc/{pid}/status"));
        let mut share = Share { total: &self.compiler_bytes, bytes: 0 };
        loop {
            tokio::time::sleep(Duration::from_millis(SAMPLE_MS_MIN)).await;
            share.set(files::proc_bytes(&status, "RssAnon:").unwrap_or(0));
            let compilers = self.compiler_bytes.load(Relaxed);
            let is_larger_one = share.bytes * 2 >= compilers;
            if is_larger_one && compilers + self.instance_bytes.load(Relaxed) > self.total_bytes_max.load(Relaxed) {
                return;
            }
        }
    }
}

/// A part of a sum, until it is dropped.
struct Share<'a> {
    total: &'a AtomicU64,
    bytes: u64,
}

impl Share<'_> {
    fn set(&mut self, bytes: u64) {
        self.total.fetch_add(bytes.wrapping_sub(self.bytes), Relaxed);
        self.bytes = bytes;
    }
}

impl Drop for Share<'_> {
    fn drop(&mut self) {
        self.set(0);
    }
}

/// The memory of one instance.
pub(crate) struct Reservation<'a> {
    share: Share<'a>,
    /// Its size when all instances were last within the budget.
    settled_bytes: u64,
    budget: u64,
    total_max: u64,
}

impl Reservation<'_> {
    /// False if the instance may not grow to this size.
    pub(crate) fn resize(&mut self, bytes: u64) -> bool {
        let is_steady = bytes <= self.share.bytes.max(self.settled_bytes + self.settled_bytes / 8); // I3
        let limit = if is_steady { u64::MAX } else { self.total_max.saturating_sub(bytes / 4) }; // I2
        let own = self.share.bytes;
        let resized = |total: u64| (total - own).checked_add(bytes).filter(|total| *total <= limit);
        let Ok(previous) = self.share.total.try_update(Relaxed, Relaxed, resized) else { return false };
        self.share.bytes = bytes;
        self.settled_bytes = if previous - own + bytes <= self.budget { bytes } else { self.settled_bytes.min(bytes) };
        true
    }

    /// A process grows without asking, so it is measured more often as the limit nears.
    pub(crate) fn sample_interval(&self) -> Duration {
        let free = self.total_max.saturating_sub(self.share.total.load(Relaxed) + self.share.bytes / 4);
        Duration::from_millis((free / GROWTH_BYTES_PER_MS).clamp(SAMPLE_MS_MIN, SAMPLE_MS_MAX))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pool(budget_mib: u64, available_mib: u64) -> Pool {
        let pool = Pool::new();
        pool.configure(budget_mib << 20, available_mib << 20);
        pool
    }

    #[test]
    fn i1_the_whole_budget_is_usable() {
        for budget in [1, 512, 1000, 4096] {
            assert!(pool(budget, 1024).reserve().resize(budget << 20), "I1: {budget}");
        }
    }

    #[test]
    fn i2_growing_instances_stop_below_the_containers_limit_and_leave_room() {
        for count in [1, 2, 8] {
            let pool = pool(512, 1024);
            let mut greedy: Vec<_> = (0..count).map(|_| pool.reserve()).collect();
            assert_eq!(greedy[0].sample_interval().as_millis(), 96);
            for mib in 1..2048 {
                greedy.iter_mut().for_each(|one| _ = one.resize(mib << 20));
            }
            assert!((600..768).contains(&(pool.instance_bytes.load(Relaxed) >> 20)), "{count}");
            assert_eq!(greedy[0].sample_interval().as_millis(), 10);
            assert!(pool.reserve().resize(16 << 20), "I2: {count}");
            greedy.clear();
            assert_eq!(pool.instance_bytes.load(Relaxed), 0);
        }
    }

    #[test]
    fn i3_a_steady_instance_survives_the_growth_of_others() {
        let pool = pool(512, 1024);
        let mut steady = pool.reserve();
        let mut greedy = Vec::from_iter((0..10).map(|_| pool.reserve()));
        assert!(steady.resize(200 << 20));
        for mib in 1..200 {
            greedy.iter_mut().for_each(|one| _ = one.resize(mib << 20));
        }
        assert_eq!([201, 225, 226].map(|mib| steady.resize(mib << 20)), [true, true, false], "I3");
    }

    #[tokio::test]
    async fn a_compiler_gets_the_memory_that_instances_leave() {
        let pool = pool(1 << 19, 1 << 20);
        let watch =
            |ms| tokio::time::timeout(Duration::from_millis(ms), pool.compiler_exceeds_limit(std::process::id()));
        assert!(watch(50).await.is_err());
        let mut other = Share { total: &pool.compiler_bytes, bytes: 0 };
        other.set(1 << 40);
        assert!(watch(50).await.is_err(), "the larger compiler fails instead");
        drop(other);
        pool.instance_bytes.store(7 << 37, Relaxed);
        assert!(watch(60_000).await.is_ok());
        assert_eq!(pool.compiler_bytes.load(Relaxed), 0);
    }
}
