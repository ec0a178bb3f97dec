//! The row `fan-out`: the tail of one topic to many subscriptions, beside as many bare loopback connections.
//!
//! **What**  The publisher stays one window ahead of the slowest subscription at most. Without that it would run away from
//! them, and the row would measure catching up.

use super::args::Reading;
use super::drain::Drain;
use super::probe;
use super::process::during;
use super::publish::{Load, Publisher, joined};
use super::report::mb_per_s;
use super::rig::Rig;
use super::row::{Figure, Measure, Row};
use super::sides::Target;
use crate::clock;
use crate::exit::Failure;
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;

const FIGURES: &[Figure] = &[
    Figure::new("delivered, MB/s", "/mb_per_s"),
    Figure::new("loopback, MB/s", "/loopback_mb_per_s"),
    Figure::new("÷ loopback", "/ratio_to_loopback").at_least(0.5),
    Figure::new("CPU s per GB", "/server/cpu_s_per_gb"),
    Figure::new("clients, CPU s per GB", "/client_cpu_s_per_gb"),
];

pub(super) fn row(reading: Reading, volume_mib: u64, subscriptions: u32) -> Result<Row, Failure> {
    let load = Load::to_be_read(reading, volume_mib)?;
    let settings = json!({
        "subscriptions": subscriptions, "volume_mib": volume_mib, "message_bytes": load.message_bytes,
        "batch": load.batch, "window": load.window, "permits": reading.permits,
    });
    let measure =
        Measure::AnyServer(Box::new(move |rig, target| round(rig, target, load, reading.permits, subscriptions)));
    Ok(Row { name: "fan-out", settings, figures: FIGURES, measure })
}

/// Half of the bytes over the loopback, all through the server, the other half over the loopback.
fn round(rig: &Rig, target: &Target, load: Load, permits: u32, subscriptions: u32) -> Result<Value, Failure> {
    let loopback = || {
        probe::loopback(subscriptions, load.payload_bytes(load.batches_max) / 2)
            .map_err(|error| Failure::io("the loopback probe failed", error))
    };
    let before = loopback()?;
    let topic = rig.fresh_topic();
    let publisher = rig.block_on(Publisher::open(target, &topic, load, 1))?;
    let drains = (0..subscriptions).map(|number| rig.block_on(Drain::open(target, &topic, &format!("bench-{number}"))));
    let drains = drains.collect::<Result<Vec<_>, _>>()?;
    let leg = || during(&target.pids, || rig.block_on(deliver(publisher, drains, load, permits)));
    let (((took, drains), used), clients) = during(&[std::process::id()], leg)?;
    drains.into_iter().try_for_each(|drain| rig.block_on(drain.unsubscribe()))?;
    let after = loopback()?;
    let entries = load.batches_max * u64::from(subscriptions);
    let (bytes, messages) = (load.payload_bytes(entries), entries * u64::from(load.batch));
    let (speed, floor) = (mb_per_s(bytes, took), f64::midpoint(before, after));
    Ok(json!({
        "loopback_before_mb_per_s": before, "loopback_after_mb_per_s": after, "loopback_mb_per_s": floor,
        "mb_per_s": speed, "ratio_to_loopback": speed / floor,
        "messages": messages, "payload_bytes": bytes, "seconds": took.as_secs_f64(),
        "server": used.map(|used| used.json(bytes, messages)),
        "client_cpu_s_per_gb": clients.map(|used| used.cpu_s_per_gb(bytes)),
    }))
}

/// From the first send until everybody has everything.
async fn deliver(
    publisher: Publisher,
    drains: Vec<Drain>,
    load: Load,
    permits: u32,
) -> Result<(Duration, Vec<Drain>), Failure> {
    let (mut tasks, mut rooms) = (JoinSet::new(), Vec::new());
    for mut drain in drains {
        let room = Arc::new(Semaphore::new(load.window));
        rooms.push(Arc::clone(&room));
        tasks.spawn(async move { drain.take(load, permits, || room.add_permits(1)).await.map(|()| Some(drain)) });
    }
    let start = clock::now();
    tasks.spawn(async move { publisher.held_back_by(rooms).run(start).await.map(|_| None) });
    let drains = joined(tasks).await?;
    Ok((start.elapsed(), drains.into_iter().flatten().collect()))
}
