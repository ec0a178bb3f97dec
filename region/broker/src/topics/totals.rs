//! Broker-wide counters over all topics, including unloaded ones.
//!
//! **Out of scope**  Per-topic counters (`topic::log::meters`), presentation (`admin`).

use api::admin_command::CacheStats;
use api::stats::RateMeter;
use base::Mono;
use managed::ReadCounts;
use topic::log::meters::PublishTotals;

/// Counters since the start of the broker.
#[derive(Debug, Default)]
pub(crate) struct Totals {
    pub(crate) publishes: PublishTotals,
    hit_entries: RateMeter,
    hit_bytes: RateMeter,
    miss_entries: RateMeter,
    miss_bytes: RateMeter,
    evictions: RateMeter,
}

impl Totals {
    /// Adds what a topic counted since the last call.
    pub(crate) fn add(&mut self, now: Mono, publishes: PublishTotals, reads: ReadCounts) {
        self.publishes.count += publishes.count;
        self.publishes.latency_us = self.publishes.latency_us.saturating_add(publishes.latency_us);
        if reads == ReadCounts::default() {
            return;
        }
        self.hit_entries.record(now, reads.hit_entries);
        self.hit_bytes.record(now, reads.hit_bytes);
        self.miss_entries.record(now, reads.miss_entries);
        self.miss_bytes.record(now, reads.miss_bytes);
        self.evictions.record(now, reads.evicted_entries);
    }

    pub(crate) fn cache(&self, now: Mono) -> CacheStats {
        CacheStats {
            hits_rate: self.hit_entries.rate(now),
            hits_throughput: self.hit_bytes.rate(now),
            misses_rate: self.miss_entries.rate(now),
            misses_throughput: self.miss_bytes.rate(now),
            evictions: self.evictions.count(now) as f64,
        }
    }
}
