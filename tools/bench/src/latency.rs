//! `latency` benchmark: publish latency at a fixed rate, compared with two baselines of a raw write and fsync.
//!
//! The first baseline is a tight loop, so the disk and CPU never idle. The second writes at the message rate, as the server must,
//! and sleeps in between. Both run immediately before and after every run, on a preallocated file.
//!
//! **Invariants**
//! - I1  ratios compare latencies with the same start point: tight and `from_ready` with the latency from the send,
//!   and the paced latency from the scheduled time with the publisher's from the scheduled time.

use super::harness::Harness;
use super::probe::{SYNC_BYTES, disk_probe, is_steady, paced_probe};
use super::process::measure_usage;
use super::publish::Load;
use super::row::{Measure, Metric, Row};
use super::sides::Target;
use super::{probe, publish};
use client::exit::Failure;
use client::runtime;
use serde_json::{Value, json};
use std::time::Duration;

/// A paced probe lasts half as long as its run, up to this limit.
const PACED_TIME_MAX: Duration = Duration::from_secs(2);
const METRICS: &[Metric] = &[
    Metric::new("receipt p50, µs", "/latency_from_send/p50"),
    Metric::new("receipt p99, µs", "/latency_from_send/p99"),
    Metric::new("raw sync p50, µs", "/paced_p50"),
    Metric::new("raw sync p99, µs", "/paced_p99"),
    Metric::new("p50 ÷ raw sync", "/ratio_paced_p50").at_most(1.5),
    Metric::new("p99 ÷ raw sync", "/ratio_paced_p99").at_most(1.3),
    Metric::new("p50 ÷ raw syncs in a loop", "/ratio_loop_p50"),
];

pub(super) fn row(load: Load) -> Row {
    let measure = Measure::AnyServer(Box::new(move |harness, target| round(harness, target, load)));
    Row { name: "latency", settings: load.json(), metrics: METRICS, measure }
}

/// Tight, paced, publish, paced, tight.
fn round(harness: &mut Harness, target: &Target, load: Load) -> Result<Value, Failure> {
    let writes_per_s = load.rate / f64::from(load.batch);
    let probing = probe::probe_time(load.duration);
    let pacing = PACED_TIME_MAX.min(load.duration / 2);
    let mut tight = harness.probe(|file| disk_probe(file, SYNC_BYTES, probing))?;
    let mut paced = harness.probe(|file| paced_probe(file, SYNC_BYTES, writes_per_s, pacing))?;
    // One thread: the publisher's own threads must not wake each other.
    let (outcome, used) =
        measure_usage(&target.pids, || runtime::block_on(publish::run(target, &harness.topic, load)))?;
    let paced_after = harness.probe(|file| paced_probe(file, SYNC_BYTES, writes_per_s, pacing))?;
    let after = harness.probe(|file| disk_probe(file, SYNC_BYTES, probing))?;
    let mut raw = json!({
        "disk_before": tight.json(), "disk_after": after.json(), "disk_steady": is_steady(&tight, &after),
        "paced_before": paced.json(), "paced_after": paced_after.json(),
    });
    tight.syncs.add(&after.syncs);
    paced.add(&paced_after);
    for (name, quantile) in [("p50", 0.5), ("p99", 0.99)] {
        raw[format!("paced_{name}")] = json!(paced.from_ready.at(quantile));
        raw[format!("ratio_loop_{name}")] = json!(outcome.sent.ratio_to(&tight.syncs, quantile)); // I1
        raw[format!("ratio_paced_{name}")] = json!(outcome.sent.ratio_to(&paced.from_ready, quantile));
        raw[format!("ratio_paced_intended_{name}")] = json!(outcome.intended.ratio_to(&paced.intended, quantile));
    }
    Ok(outcome.added_to(raw, used))
}
