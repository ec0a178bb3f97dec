//! The row `many-topics`: what topics with a subscription each cost one node in memory, and in its start after `kill -9`.
//!
//! **What**  The floor is the same server before it has them.

use super::drain::Drain;
use super::own::OwnRegion;
use super::process::{Used, during};
use super::publish::{Load, Publisher, UNTIL_DONE};
use super::report::{mib, to_f64};
use super::rig::Rig;
use super::row::{Figure, Measure, Row};
use super::topics;
use crate::clock;
use crate::exit::Failure;
use serde_json::{Value, json};

const SUBSCRIPTION: &str = "bench";
const IN_FLIGHT: usize = 512;
const FIGURES: &[Figure] = &[
    Figure::new("topics", "/topics"),
    Figure::new("created in, s", "/create_s"),
    Figure::new("memory without them, MiB", "/empty/rss_mib"),
    Figure::new("memory, MiB", "/rss_mib").at_most(1024.0),
    Figure::new("memory after a restart, MiB", "/restarted/rss_mib"),
    Figure::new("ready without them, s", "/empty/ready_s"),
    Figure::new("ready, s", "/restarted/ready_s").at_most(2.0),
    Figure::new("ready ÷ without them", "/ratio_ready"),
    Figure::new("first receipt, s", "/restarted/first_receipt_s").at_most(2.0),
];

/// Times count from the start of the process.
#[derive(Debug, serde::Serialize)]
struct Restart {
    ready_s: f64,
    first_receipt_s: f64,
    rss_mib: Option<f64>,
}

pub(super) fn row(count: u64) -> Row {
    let measure = Measure::OwnNode(Box::new(move |rig, region| round(rig, region, count)));
    Row { name: "many-topics", settings: json!({ "topics": count, "in_flight": IN_FLIGHT }), figures: FIGURES, measure }
}

fn round(rig: &Rig, region: &mut OwnRegion, count: u64) -> Result<Value, Failure> {
    let name = |number: u64| format!("{}-{number}", rig.topic);
    let empty = restart(rig, region, &rig.topic)?;
    let (target, start) = (region.target()?, clock::now());
    let names = (0..count).map(name).collect();
    let (latencies, used) =
        during(&target.pids, || rig.block_on(topics::leave_subscribed(&target, names, IN_FLIGHT, SUBSCRIPTION)))?;
    let took = start.elapsed();
    let restarted = restart(rig, region, &name(count / 2))?;
    // A start that has forgotten the newest topic is none.
    rig.block_on(Drain::open(&region.target()?, &name(count - 1), SUBSCRIPTION))?;
    Ok(json!({
        "topics": count, "create_s": took.as_secs_f64(), "creates_per_s": to_f64(count) / took.as_secs_f64(),
        "create_latency": latencies.json(), "rss_mib": used.map(rss_mib),
        "ratio_ready": restarted.ready_s / empty.ready_s, "empty": empty, "restarted": restarted,
    }))
}

fn restart(rig: &Rig, region: &mut OwnRegion, topic: &str) -> Result<Restart, Failure> {
    region.kill();
    let start = clock::now();
    region.launch()?;
    let (ready_s, target) = (start.elapsed().as_secs_f64(), region.target()?);
    let publisher = rig.block_on(Publisher::open(&target, topic, Load::unbatched(UNTIL_DONE).up_to(1), 1))?;
    let (outcome, used) = during(&target.pids, || rig.block_on(publisher.run(start)))?;
    Ok(Restart { ready_s, first_receipt_s: outcome.took.as_secs_f64(), rss_mib: used.map(rss_mib) })
}

fn rss_mib(used: Used) -> f64 {
    mib(used.rss_bytes)
}
