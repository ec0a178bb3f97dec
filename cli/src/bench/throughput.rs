//! The rows `publish` and `unbatched`: durable publishing beside the sink, which gets writes of the same size.

use super::probe::{self, disk_probe, is_steady};
use super::process::during;
use super::publish::{self, Load};
use super::rig::Rig;
use super::row::{Figure, Measure, Row};
use super::sides::Target;
use crate::exit::Failure;
use serde_json::{Value, json};

const BATCHED: &[Figure] = &[
    Figure::new("MB/s", "/mb_per_s"),
    Figure::new("sink, MB/s", "/sink_mb_per_s"),
    Figure::new("÷ sink", "/ratio_to_sink").at_least(0.95),
    Figure::new("CPU s per GB", "/server/cpu_s_per_gb").at_most(0.6),
    Figure::new("written ÷ payload", "/server/written_per_payload"),
    Figure::new("receipt p99, µs", "/latency_from_intended/p99"),
];
const UNBATCHED: &[Figure] = &[
    Figure::new("MB/s", "/mb_per_s"),
    Figure::new("sink, MB/s", "/sink_mb_per_s"),
    Figure::new("÷ sink", "/ratio_to_sink"),
    Figure::new("CPU s per million", "/server/cpu_s_per_million").at_most(4.0),
];

pub(super) fn batched(load: Load) -> Row {
    let measure = Measure::AnyServer(Box::new(move |rig, target| round(rig, target, load)));
    Row { name: "publish", settings: load.json(), figures: BATCHED, measure }
}

pub(super) fn unbatched(load: Load) -> Row {
    Row { name: "unbatched", figures: UNBATCHED, ..batched(load) }
}

/// Disk, sink, publish, disk.
fn round(rig: &mut Rig, target: &Target, load: Load) -> Result<Value, Failure> {
    let (block, probing) = (load.batch_bytes(), probe::time_beside(load.lasting));
    let before = rig.probe(|file| disk_probe(file, block, probing))?;
    let sink = rig.probe(|file| probe::sink(file, block, load.lasting))?;
    let (outcome, used) = during(&target.pids, || rig.block_on(publish::run(target, &rig.topic, load)))?;
    let after = rig.probe(|file| disk_probe(file, block, probing))?;
    let floor = json!({
        "disk_before": before.json(), "disk_after": after.json(), "disk_steady": is_steady(&before, &after),
        "sink_mb_per_s": sink, "ratio_to_sink": outcome.mb_per_s() / sink,
    });
    Ok(outcome.added_to(floor, used))
}
