//! `many-topics` benchmark: one node's memory and restart time after `kill -9`, with many subscribed topics.
//!
//! The baseline is the same server before the topics are created.

use super::drain::Drain;
use super::harness::Harness;
use super::local_region::LocalRegion;
use super::process::{UsageDelta, measure_usage};
use super::publish::{Load, Publisher, UNTIL_DONE};
use super::report::{mib, to_f64};
use super::row::{Measure, Metric, Row};
use super::topics;
use client::clock;
use client::exit::Failure;
use serde_json::{Value, json};

const SUBSCRIPTION: &str = "bench";
const IN_FLIGHT: usize = 512;
const METRICS: &[Metric] = &[
    Metric::new("topics", "/topics"),
    Metric::new("created in, s", "/create_s"),
    Metric::new("memory without them, MiB", "/empty/rss_mib"),
    Metric::new("memory, MiB", "/rss_mib").at_most(1024.0),
    Metric::new("memory after a restart, MiB", "/restarted/rss_mib"),
    Metric::new("ready without them, s", "/empty/ready_s"),
    Metric::new("ready, s", "/restarted/ready_s").at_most(2.0),
    Metric::new("ready ÷ without them", "/ratio_ready"),
    Metric::new("first receipt, s", "/restarted/first_receipt_s").at_most(2.0),
];

/// Times count from the start of the process.
#[derive(Debug, serde::Serialize)]
struct Restart {
    ready_s: f64,
    first_receipt_s: f64,
    rss_mib: Option<f64>,
}

pub(super) fn row(count: u64) -> Row {
    let measure = Measure::OwnNode(Box::new(move |harness, region| round(harness, region, count)));
    Row { name: "many-topics", settings: json!({ "topics": count, "in_flight": IN_FLIGHT }), metrics: METRICS, measure }
}

fn round(harness: &Harness, region: &mut LocalRegion, count: u64) -> Result<Value, Failure> {
    let name = |number: u64| format!("{}-{number}", harness.topic);
    let empty = restart(harness, region, &harness.topic)?;
    let target = region.target()?;
    let start = clock::now();
    let names = (0..count).map(name).collect();
    let (latencies, used) = measure_usage(&target.pids, || {
        harness.block_on(topics::create_subscribed(&target, names, IN_FLIGHT, SUBSCRIPTION))
    })?;
    let took = start.elapsed();
    let restarted = restart(harness, region, &name(count / 2))?;
    // The restart only counts if the newest topic survived it.
    harness.block_on(Drain::open(&region.target()?, &name(count - 1), SUBSCRIPTION))?;
    Ok(json!({
        "topics": count, "create_s": took.as_secs_f64(), "creates_per_s": to_f64(count) / took.as_secs_f64(),
        "create_latency": latencies.json(), "rss_mib": used.map(rss_mib),
        "ratio_ready": restarted.ready_s / empty.ready_s, "empty": empty, "restarted": restarted,
    }))
}

fn restart(harness: &Harness, region: &mut LocalRegion, topic: &str) -> Result<Restart, Failure> {
    region.kill();
    let start = clock::now();
    region.launch()?;
    let ready_s = start.elapsed().as_secs_f64();
    let target = region.target()?;
    let publisher = harness.block_on(Publisher::open(&target, topic, Load::unbatched(UNTIL_DONE).up_to(1), 1))?;
    let (outcome, used) = measure_usage(&target.pids, || harness.block_on(publisher.run(start)))?;
    Ok(Restart { ready_s, first_receipt_s: outcome.took.as_secs_f64(), rss_mib: used.map(rss_mib) })
}

fn rss_mib(used: UsageDelta) -> f64 {
    mib(used.rss_bytes)
}
