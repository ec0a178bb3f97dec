//! `publish` and `unbatched` benchmarks: durable publishing, compared with a sink that gets writes of the same size.

use super::harness::Harness;
use super::probe::{disk_probe, is_steady};
use super::process::measure_usage;
use super::publish::Load;
use super::row::{Measure, Metric, Row};
use super::sides::Target;
use super::{probe, publish};
use client::exit::Failure;
use serde_json::{Value, json};

const BATCHED: &[Metric] = &[
    Metric::new("MB/s", "/mb_per_s"),
    Metric::new("sink, MB/s", "/sink_mb_per_s"),
    Metric::new("÷ sink", "/ratio_to_sink").at_least(0.95),
    Metric::new("CPU s per GB", "/server/cpu_s_per_gb").at_most(0.6),
    Metric::new("written ÷ payload", "/server/written_per_payload"),
    Metric::new("receipt p99, µs", "/latency_from_intended/p99"),
];
const UNBATCHED: &[Metric] = &[
    Metric::new("MB/s", "/mb_per_s"),
    Metric::new("sink, MB/s", "/sink_mb_per_s"),
    Metric::new("÷ sink", "/ratio_to_sink"),
    Metric::new("CPU s per million", "/server/cpu_s_per_million").at_most(3.0),
];

pub(super) fn batched(load: Load) -> Row {
    let measure = Measure::AnyServer(Box::new(move |harness, target| round(harness, target, load)));
    Row { name: "publish", settings: load.json(), metrics: BATCHED, measure }
}

pub(super) fn unbatched(load: Load) -> Row {
    Row { name: "unbatched", metrics: UNBATCHED, ..batched(load) }
}

/// Disk, sink, publish, disk.
fn round(harness: &mut Harness, target: &Target, load: Load) -> Result<Value, Failure> {
    let block = load.batch_bytes();
    let probing = probe::probe_time(load.duration);
    let before = harness.probe(|file| disk_probe(file, block, probing))?;
    let sink = harness.probe(|file| probe::sink(file, block, load.duration))?;
    let (outcome, used) = measure_usage(&target.pids, || harness.block_on(publish::run(target, &harness.topic, load)))?;
    let after = harness.probe(|file| disk_probe(file, block, probing))?;
    let baseline = json!({
        "disk_before": before.json(), "disk_after": after.json(), "disk_steady": is_steady(&before, &after),
        "sink_mb_per_s": sink, "ratio_to_sink": outcome.mb_per_s() / sink,
    });
    Ok(outcome.added_to(baseline, used))
}
