//! `fan-out` benchmark: many subscriptions tail one topic, compared with as many raw loopback connections.
//!
//! The publisher stays at most one window ahead of the slowest subscription. Otherwise it would outrun them, and the benchmark
//! would measure catch-up reads.

use super::args::ConsumerLoad;
use super::drain::Drain;
use super::harness::Harness;
use super::probe;
use super::process::measure_usage;
use super::publish::{Load, Publisher, join_all};
use super::report::mb_per_s;
use super::row::{Measure, Metric, Row};
use super::sides::Target;
use client::clock;
use client::exit::Failure;
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;

const METRICS: &[Metric] = &[
    Metric::new("delivered, MB/s", "/mb_per_s"),
    Metric::new("loopback, MB/s", "/loopback_mb_per_s"),
    Metric::new("÷ loopback", "/ratio_to_loopback").at_least(0.5),
    Metric::new("CPU s per GB", "/server/cpu_s_per_gb"),
    Metric::new("clients, CPU s per GB", "/client_cpu_s_per_gb"),
];

pub(super) fn row(reading: ConsumerLoad, volume_mib: u64, subscriptions: u32) -> Result<Row, Failure> {
    let load = Load::for_consumers(reading, volume_mib)?;
    let settings = json!({
        "subscriptions": subscriptions, "volume_mib": volume_mib, "message_bytes": load.message_bytes,
        "batch": load.batch, "window": load.window, "permits": reading.permits,
    });
    let measure = Measure::AnyServer(Box::new(move |harness, target| {
        round(harness, target, load, reading.permits, subscriptions)
    }));
    Ok(Row { name: "fan-out", settings, metrics: METRICS, measure })
}

/// Half of the bytes over the loopback, all through the server, the other half over the loopback.
fn round(harness: &Harness, target: &Target, load: Load, permits: u32, subscriptions: u32) -> Result<Value, Failure> {
    let loopback = || {
        probe::loopback(subscriptions, load.payload_bytes(load.batches_max) / 2)
            .map_err(|error| Failure::io("the loopback probe failed", error))
    };
    let before = loopback()?;
    let topic = harness.fresh_topic();
    let publisher = harness.block_on(Publisher::open(target, &topic, load, 1))?;
    let drains =
        (0..subscriptions).map(|number| harness.block_on(Drain::open(target, &topic, &format!("bench-{number}"))));
    let drains = drains.collect::<Result<Vec<_>, _>>()?;
    let run = || measure_usage(&target.pids, || harness.block_on(deliver(publisher, drains, load, permits)));
    let (((took, drains), used), clients) = measure_usage(&[std::process::id()], run)?;
    drains.into_iter().try_for_each(|drain| harness.block_on(drain.unsubscribe()))?;
    let after = loopback()?;
    let entries = load.batches_max * u64::from(subscriptions);
    let bytes = load.payload_bytes(entries);
    let messages = entries * u64::from(load.batch);
    let speed = mb_per_s(bytes, took);
    let baseline = f64::midpoint(before, after);
    Ok(json!({
        "loopback_before_mb_per_s": before, "loopback_after_mb_per_s": after, "loopback_mb_per_s": baseline,
        "mb_per_s": speed, "ratio_to_loopback": speed / baseline,
        "messages": messages, "payload_bytes": bytes, "seconds": took.as_secs_f64(),
        "server": used.map(|used| used.json(bytes, messages)),
        "client_cpu_s_per_gb": clients.map(|used| used.cpu_s_per_gb(bytes)),
    }))
}

/// Times from the first send until every subscription has received everything.
async fn deliver(
    publisher: Publisher,
    drains: Vec<Drain>,
    load: Load,
    permits: u32,
) -> Result<(Duration, Vec<Drain>), Failure> {
    let mut tasks = JoinSet::new();
    let mut windows = Vec::new();
    for mut drain in drains {
        let window = Arc::new(Semaphore::new(load.window));
        windows.push(Arc::clone(&window));
        tasks.spawn(async move { drain.take(load, permits, || window.add_permits(1)).await.map(|()| Some(drain)) });
    }
    let start = clock::now();
    tasks.spawn(async move { publisher.with_windows(windows).run(start).await.map(|_| None) });
    let drains = join_all(tasks).await?;
    Ok((start.elapsed(), drains.into_iter().flatten().collect()))
}
