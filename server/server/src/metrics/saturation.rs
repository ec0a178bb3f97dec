//! Reports a shard whose thread is saturated while the node has idle cores.

use super::ServerMetrics;
use super::process::{TICKS_PER_SECOND, cpu_s};
use std::path::Path;
use std::sync::PoisonError;
use std::time::Duration;
use tokio::time::Instant;

const WINDOW: Duration = Duration::from_secs(30);
/// A shard's busy share and the idle cores at which a report starts, and the lower ones at which it continues.
const STARTS: (f64, f64) = (0.8, 0.75);
const CONTINUES: (f64, f64) = (0.7, 0.5);

/// What relieves a saturated shard, on a node that has `shards`.
pub fn saturation_remedy(shard: usize, shards: usize) -> &'static str {
    match (shard, shards) {
        (_, ..=1) => {
            "restart the node with more --shards, and open their ports to clients (docs/guides/production.md#shards)"
        }
        (0, 4..) => "this shard runs the node's storage and geo-replication: publish in larger batches, or add nodes",
        _ => "raise --shards if the others are busy too; otherwise split busy bundles, or add partitions",
    }
}

/// Cumulative seconds.
struct Sample {
    at: Instant,
    busy: Vec<f64>,
    process: f64,
    machine_idle: f64,
}

impl Sample {
    fn take(metrics: &ServerMetrics) -> Option<Self> {
        let machine_idle = idle_seconds(&std::fs::read_to_string("/proc/stat").ok()?)?;
        let process = cpu_s(Path::new("/"))?;
        let shards = metrics.shards.lock().unwrap_or_else(PoisonError::into_inner);
        let busy = shards.iter().map(|shard| shard.busy_seconds.get()).collect();
        Some(Self { at: Instant::now(), busy, process, machine_idle })
    }

    /// Updates each shard's state with the window since `before`, and logs the changes.
    fn update(&self, before: &Self, cores: usize, saturated: &mut [bool]) {
        let rate = |now: f64, then: f64| (now - then) / self.at.duration_since(before.at).as_secs_f64();
        // A container cannot use the idle cores beyond its CPU limit.
        let idle = rate(self.machine_idle, before.machine_idle).min(cores as f64 - rate(self.process, before.process));
        for (shard, ((now, then), state)) in self.busy.iter().zip(&before.busy).zip(saturated).enumerate() {
            let (busy_min, idle_min) = if *state { CONTINUES } else { STARTS };
            let was_saturated = std::mem::replace(state, rate(*now, *then) >= busy_min && idle >= idle_min);
            if *state && !was_saturated {
                let remedy = saturation_remedy(shard, self.busy.len());
                tracing::warn!(shard, "a shard is saturated while {idle:.1} of {cores} cores are idle; {remedy}");
            } else if was_saturated && !*state {
                tracing::info!(shard, "the shard is no longer saturated beside idle cores");
            }
        }
    }
}

/// The idle and I/O wait time of all cores, from `/proc/stat`.
fn idle_seconds(stat: &str) -> Option<f64> {
    stat.split_whitespace().skip(4).take(2).map(|ticks| Some(ticks.parse::<f64>().ok()? / TICKS_PER_SECOND)).sum()
}

pub(crate) async fn watch(cores: usize, shards: usize, metrics: ServerMetrics) {
    let mut saturated = vec![false; shards];
    let mut before = Sample::take(&metrics);
    loop {
        for (shard, state) in saturated.iter().enumerate() {
            let help = "1 while the shard's thread is saturated and the node has idle cores.";
            metrics.gauge(
                "meridian_shard_saturated",
                help,
                &[("shard", shard.to_string().as_str())],
                f64::from(*state),
            );
        }
        tokio::time::sleep(WINDOW).await;
        let now = Sample::take(&metrics);
        if let Some((now, before)) = now.as_ref().zip(before.as_ref()) {
            now.update(before, cores, &mut saturated);
        }
        before = now;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_busy_shard_is_reported_only_beside_idle_cores_that_the_node_may_use() {
        let before = Sample { at: Instant::now(), busy: vec![0.0; 2], process: 0.0, machine_idle: 0.0 };
        let mut saturated = [false; 2];
        for (case, busy, process, machine_idle, expected) in [
            ("below the threshold", 0.75, 1.5, 2.5, false),
            ("other processes use the cores", 1.0, 1.5, 0.2, false),
            ("at the CPU limit", 1.0, 3.8, 60.0, false),
            ("saturated", 0.95, 1.5, 2.5, true),
            ("slightly less load", 0.75, 1.5, 2.5, true),
            ("relieved", 0.5, 1.5, 2.5, false),
        ] {
            let now = Sample { at: before.at + Duration::from_secs(1), busy: vec![0.1, busy], process, machine_idle };
            now.update(&before, 4, &mut saturated);
            assert_eq!(saturated, [false, expected], "{case}");
        }
        assert_eq!(idle_seconds("cpu  1 2 3 400 50 6 7 8\ncpu0 1"), Some(4.5));
    }
}
