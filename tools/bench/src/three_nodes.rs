//! `three-nodes` benchmark: publishing to a three-node region, compared with bare processes that keep three replicas.

use super::harness::Harness;
use super::process::measure_usage;
use super::publish::Load;
use super::report::mb_per_s;
use super::row::{Measure, Metric, Row};
use super::sides::Target;
use super::{bare_replicas, publish};
use client::exit::Failure;
use serde_json::{Value, json};

const METRICS: &[Metric] = &[
    Metric::new("MB/s", "/mb_per_s"),
    Metric::new("bare copies, MB/s", "/bare_mb_per_s"),
    Metric::new("÷ bare copies", "/ratio_to_bare").at_least(0.85),
    Metric::new("CPU s per GB", "/server/cpu_s_per_gb"),
    Metric::new("bare copies, CPU s per GB", "/bare_cpu_s_per_gb"),
    Metric::new("CPU ÷ bare copies", "/cpu_ratio_to_bare").at_most(1.4),
];

pub(super) fn row(load: Load) -> Row {
    let measure = Measure::ThreeNodes(Box::new(move |harness, target| round(harness, target, load)));
    Row { name: "three-nodes", settings: load.json(), metrics: METRICS, measure }
}

fn round(harness: &Harness, target: &Target, load: Load) -> Result<Value, Failure> {
    let bare = bare_replicas::run(harness, load)?;
    let (outcome, used) =
        measure_usage(&target.pids, || harness.block_on(publish::run(target, &harness.fresh_topic(), load)))?;
    let bare_speed = mb_per_s(bare.bytes, bare.took);
    let bare_cost = bare.used.map(|used| used.cpu_s_per_gb(bare.bytes));
    let baseline = json!({
        "bare_bytes": bare.bytes, "bare_mb_per_s": bare_speed, "bare_cpu_s_per_gb": bare_cost,
        "ratio_to_bare": outcome.mb_per_s() / bare_speed,
        "cpu_ratio_to_bare": used.zip(bare_cost).map(|(used, bare)| used.cpu_s_per_gb(outcome.payload_bytes) / bare),
    });
    Ok(outcome.added_to(baseline, used))
}
