//! The load of each shard's thread. The shard stores it without a lock, and a scrape reads it.

use super::ServerMetrics;
use super::zones::{self, ZoneMetrics};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

#[derive(Debug, Default)]
pub(crate) struct Value(AtomicU64);

impl Value {
    pub(crate) fn set(&self, value: f64) {
        self.0.store(value.to_bits(), Ordering::Relaxed);
    }

    pub(crate) fn get(&self) -> f64 {
        f64::from_bits(self.0.load(Ordering::Relaxed))
    }
}

/// Aligned, so that two shards do not write to one cache line.
#[derive(Debug, Default)]
#[repr(align(128))]
pub(crate) struct ShardMetrics {
    pub busy_seconds: Value,
    pub connections: Value,
    pub queued_inputs: Value,
    pub longest_step_seconds: Value,
    pub slow_steps: Value,
    pub zones: ZoneMetrics,
}

pub(super) fn export(shards: &[Arc<ShardMetrics>], metrics: &ServerMetrics) {
    let Some(longest) = shards.iter().map(|shard| shard.longest_step_seconds.get()).reduce(f64::max) else { return };
    zones::export(shards.iter().map(|shard| &shard.zones), metrics);
    let help = "CPU time of the longest step on a shard's thread in the last one to two minutes.";
    metrics.gauge("meridian_longest_step_seconds", help, &[], longest);
    let help = "Steps on the shards' threads that used more than 50 ms of CPU time.";
    metrics.counter("meridian_slow_steps_total", help, &[], shards.iter().map(|shard| shard.slow_steps.get()).sum());
    for (index, shard) in shards.iter().enumerate() {
        let index = index.to_string();
        let labels = &[("shard", index.as_str())];
        let help = "Time in which the shard's thread was not waiting for input.";
        metrics.counter("meridian_shard_busy_seconds_total", help, labels, shard.busy_seconds.get());
        let help = "Client connections of all protocols on the shard.";
        metrics.gauge("meridian_shard_connections", help, labels, shard.connections.get());
        let help = "Inputs that wait for the shard's thread.";
        metrics.gauge("meridian_shard_queued_inputs", help, labels, shard.queued_inputs.get());
    }
}
