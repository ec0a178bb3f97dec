//! `catch-up` benchmark: one consumer reads a backlog, compared with a raw read, while another topic is published to.
//!
//! The subscription is created before the backlog, because a server may drop messages without a subscription.

use super::args::ConsumerLoad;
use super::drain::Drain;
use super::harness::Harness;
use super::process::{measure_usage, wait_until_idle};
use super::publish::{Load, Outcome, Publisher, UNTIL_DONE};
use super::raw_read::BacklogFiles;
use super::report::mb_per_s;
use super::row::{Measure, Metric, Row};
use super::sides::Target;
use client::exit::Failure;
use client::{clock, runtime};
use serde_json::{Value, json};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::sync_channel;
use std::time::Duration;

const SUBSCRIPTION: &str = "bench";
/// Messages per second of the concurrent publisher.
const LIVE_RATE: f64 = 1000.0;
const NO_DATA_DIR_NOTE: &str = "the baseline is a file of the same size, and the server may have read from the page cache: give its data \
     directory with --server-data or --peer-data";
const METRICS: &[Metric] = &[
    Metric::new("MB/s", "/mb_per_s"),
    Metric::new("raw read, buffered, MB/s", "/buffered_read_mb_per_s"),
    Metric::new("raw read, direct, MB/s", "/direct_read_mb_per_s"),
    Metric::new("÷ the buffered raw read", "/ratio_to_buffered_read"),
    Metric::new("÷ the faster raw read", "/ratio_to_raw_read").at_least(0.6),
    Metric::new("CPU s per GB", "/server/cpu_s_per_gb"),
    Metric::new("clients, CPU s per GB", "/client_cpu_s_per_gb"),
    Metric::new("read from disk ÷ payload", "/server/read_per_payload"),
    Metric::new("publisher's p99 alone, µs", "/publisher_alone/p99"),
    Metric::new("publisher's p99 meanwhile, µs", "/publisher_meanwhile/p99"),
    Metric::new("p99 meanwhile ÷ alone", "/ratio_p99").at_most(3.0),
];

pub(super) fn row(reading: ConsumerLoad, backlog_mib: u64, alone: Duration) -> Result<Row, Failure> {
    let load = Load::for_consumers(reading, backlog_mib)?;
    let settings = json!({
        "backlog_mib": backlog_mib, "message_bytes": load.message_bytes, "batch": load.batch,
        "permits": reading.permits, "publisher_rate": LIVE_RATE, "seconds": alone.as_secs_f64(),
    });
    let measure =
        Measure::AnyServer(Box::new(move |harness, target| round(harness, target, load, reading.permits, alone)));
    Ok(Row { name: "catch-up", settings, metrics: METRICS, measure })
}

/// Publish alone, store, read raw, publish alone, read through the server while publishing.
fn round(harness: &Harness, target: &Target, load: Load, permits: u32, alone: Duration) -> Result<Value, Failure> {
    let (topic, live, began_ms) = (harness.fresh_topic(), format!("{}-live", harness.topic), clock::wall_ms());
    let first = publish_alone(target, &live, alone)?;
    let publisher = harness.block_on(Publisher::open(target, &topic, load, 1))?;
    harness.block_on(harness.block_on(Drain::open(target, &topic, SUBSCRIPTION))?.close())?;
    let Outcome { payload_bytes, messages, .. } = harness.block_on(publisher.run(clock::now()))?;
    wait_until_idle(&target.pids)?;
    let stored = match &target.data {
        Some(dir) => BacklogFiles::written_since(dir, began_ms),
        None => BacklogFiles::substitute(&harness.scratch, payload_bytes),
    };
    let raw = stored.and_then(|stored| stored.read_cold(payload_bytes));
    let raw = raw.map_err(|error| Failure::io("the raw read failed", error))?;
    let second = publish_alone(target, &live, alone)?;
    // Use the better run, so that background work left by storing and reading does not inflate the baseline.
    let alone = std::cmp::min_by_key(&first, &second, |outcome| outcome.sent.at(0.99));
    // Timed from the subscribe: a server may read ahead before it has permits.
    let read = || {
        let start = clock::now();
        let mut drain = harness.block_on(Drain::open(target, &topic, SUBSCRIPTION))?;
        harness.block_on(drain.take(load, permits, || ())).map(|()| (drain, start.elapsed()))
    };
    let run = || measure_usage(&[std::process::id()], || measure_usage(&target.pids, read));
    let ((((drain, took), used), clients), meanwhile) = beside_publisher(target, &live, run)?;
    harness.block_on(drain.unsubscribe())?;
    let speed = mb_per_s(payload_bytes, took);
    Ok(json!({
        "note": target.data.is_none().then_some(NO_DATA_DIR_NOTE), "raw_read_bytes": raw.bytes,
        "buffered_read_mb_per_s": raw.buffered, "direct_read_mb_per_s": raw.direct,
        "mb_per_s": speed, "ratio_to_raw_read": speed / raw.buffered.max(raw.direct.unwrap_or(0.0)),
        "ratio_to_buffered_read": speed / raw.buffered,
        "messages": messages, "payload_bytes": payload_bytes, "seconds": took.as_secs_f64(),
        "publisher_alone": alone.sent.json(), "publisher_meanwhile": meanwhile.sent.json(),
        "publisher_alone_first": first.sent.json(), "publisher_alone_second": second.sent.json(),
        "publisher_alone_from_intended": alone.intended.json(),
        "publisher_meanwhile_from_intended": meanwhile.intended.json(),
        "ratio_p99": meanwhile.sent.ratio_to(&alone.sent, 0.99),
        "server": used.map(|used| used.json(payload_bytes, messages)),
        "client_cpu_s_per_gb": clients.map(|used| used.cpu_s_per_gb(payload_bytes)),
    }))
}

fn publish_alone(target: &Target, topic: &str, duration: Duration) -> Result<Outcome, Failure> {
    let rest = || {
        clock::sleep(duration);
        Ok(())
    };
    beside_publisher(target, topic, rest).map(|((), outcome)| outcome)
}

/// Publishes while `work` runs, on a separate thread so that the consumer never delays a receipt.
fn beside_publisher<T>(
    target: &Target,
    topic: &str,
    work: impl FnOnce() -> Result<T, Failure>,
) -> Result<(T, Outcome), Failure> {
    let (over, (opened, is_open)) = (&AtomicBool::new(false), sync_channel(1));
    std::thread::scope(|scope| {
        let publishing = scope.spawn(move || {
            runtime::block_on(async {
                let load = Load::paced(LIVE_RATE, UNTIL_DONE);
                // Warm up: a topic's first message pays for creating its ledger.
                Publisher::open(target, topic, load.up_to(1), 1).await?.run(clock::now()).await?;
                let publisher = Publisher::open(target, topic, load, 1).await?;
                // The other end outlives this thread.
                let _ = opened.send(());
                publisher.run_until(clock::now(), over).await
            })
        });
        let done =
            is_open.recv().map_err(|error| Failure::io("the publisher did not begin", error)).and_then(|()| work());
        over.store(true, Ordering::Release);
        let outcome = publishing.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))?;
        Ok((done?, outcome))
    })
}
