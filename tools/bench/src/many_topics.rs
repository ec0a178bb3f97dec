//! `many-topics` benchmark: one node's memory and restart time after `kill -9`, with many idle topics. Each has a message, a
//! subscription and a retention, and the node has a memory limit of 1 GiB.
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
use std::time::{Duration, Instant};

const SUBSCRIPTION: &str = "bench";
const IN_FLIGHT: usize = 512;
const MEMORY_LIMIT: &str = "1G";
const RETENTION_MINUTES: u32 = 7 * 24 * 60;
/// Topics whose first message after the restart is timed.
const SAMPLED_TOPICS: u64 = 500;
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// How long the backlog may stay the same before it is complete.
const STALL_TIME: Duration = Duration::from_secs(60);
const METRICS: &[Metric] = &[
    Metric::new("topics", "/topics"),
    Metric::new("created in, s", "/create_s"),
    Metric::new("memory without them, MiB", "/empty/rss_mib"),
    Metric::new("memory, MiB", "/rss_mib").at_most(1024.0),
    Metric::new("memory after a restart, MiB", "/restarted/rss_mib"),
    Metric::new("ready without them, s", "/empty/ready_s"),
    Metric::new("ready, s", "/restarted/ready_s").at_most(3.0),
    Metric::new("ready ÷ without them", "/ratio_ready"),
    Metric::new("first receipt, s", "/restarted/first_receipt_s").at_most(3.0),
    Metric::new("all backlogs shown, s", "/backlogs_s").at_most(30.0),
    Metric::new("memory then, MiB", "/backlogs_rss_mib").at_most(1024.0),
    Metric::new("first message of an idle topic, p99 µs", "/idle_latency/p99"),
    Metric::new("… of a loaded topic, p99 µs", "/loaded_latency/p99"),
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
    region.flags = vec!["--memory-limit".to_owned(), MEMORY_LIMIT.to_owned()];
    let empty = restart(harness, region, &harness.topic)?;
    set_retention(harness, region)?;
    let target = region.target()?;
    let start = clock::now();
    let names = (0..count).map(name).collect();
    let (latencies, used) = measure_usage(&target.pids, || {
        harness.block_on(topics::publish_once(&target, names, IN_FLIGHT, SUBSCRIPTION))
    })?;
    let took = start.elapsed();

    let killed = clock::now();
    let restarted = restart(harness, region, &name(count / 2))?;
    let target = region.target()?;
    // One more message has been published for the first receipt.
    let ((), shown) = measure_usage(&target.pids, || await_backlog(harness, region, count + 1))?;
    let backlogs_s = killed.elapsed().as_secs_f64();

    let sampled: Vec<_> = (0..count.min(SAMPLED_TOPICS)).map(name).collect();
    let idle = harness.block_on(topics::publish_once(&target, sampled.clone(), 1, SUBSCRIPTION))?;
    let loaded = harness.block_on(topics::publish_once(&target, sampled, 1, SUBSCRIPTION))?;
    // The restart only counts if the newest topic survived it.
    harness.block_on(Drain::open(&target, &name(count - 1), SUBSCRIPTION))?;
    Ok(json!({
        "topics": count, "create_s": took.as_secs_f64(), "creates_per_s": to_f64(count) / took.as_secs_f64(),
        "create_latency": latencies.json(), "rss_mib": used.map(rss_mib),
        "ratio_ready": restarted.ready_s / empty.ready_s, "empty": empty, "restarted": restarted,
        "backlogs_s": backlogs_s, "backlogs_rss_mib": shown.map(rss_mib),
        "idle_latency": idle.json(), "loaded_latency": loaded.json(),
    }))
}

fn set_retention(harness: &Harness, region: &LocalRegion) -> Result<(), Failure> {
    let topic = base::TopicName::parse(&harness.topic).map_err(Failure::config)?;
    let path = format!("/admin/v2/namespaces/{}/retention", topic.namespace());
    let retention = json!({ "retentionTimeInMinutes": RETENTION_MINUTES, "retentionSizeInMB": -1 });
    let response = harness.block_on(region.admin()?.send("POST", &path, Some(&retention)))?;
    if response.is_success() { Ok(()) } else { Err(response.failure()) }
}

/// Waits until the node reports this many unacknowledged messages.
fn await_backlog(harness: &Harness, region: &LocalRegion, expected: u64) -> Result<(), Failure> {
    let admin = region.admin()?;
    let mut last: (u64, Instant) = (0, clock::now());
    loop {
        let response = harness.block_on(admin.send("GET", "/admin/v2/meridian/top?limit=0", None))?;
        let backlog = response.json()["total"]["backlog"].as_u64().ok_or_else(|| response.failure())?;
        if backlog == expected {
            return Ok(());
        }
        if backlog != last.0 {
            last = (backlog, clock::now());
        } else if last.1.elapsed() > STALL_TIME {
            return Err(Failure::refused(format!("the node reports a backlog of {backlog}, and not of {expected}")));
        }
        clock::sleep(POLL_INTERVAL);
    }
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
