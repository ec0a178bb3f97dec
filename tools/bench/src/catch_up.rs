//! `catch-up` benchmarks: one client reads a backlog, compared with a raw read, while another topic is published to.
//!
//! The subscription is created before the backlog, because a server may drop messages without a subscription.

use super::args::ConsumerLoad;
use super::drain::Drain;
use super::harness::Harness;
use super::local_region::LocalRegion;
use super::process::{measure_usage, wait_until_idle};
use super::publish::{Load, Outcome, Publisher, UNTIL_DONE, join_all};
use super::raw_read::BacklogFiles;
use super::report::mb_per_s;
use super::row::{Measure, Metric, Row};
use super::sides::Target;
use client::exit::Failure;
use client::{clock, runtime};
use serde_json::{Value, json};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::sync_channel;
use std::time::Duration;
use tokio::task::JoinSet;

const SUBSCRIPTION: &str = "bench";
/// Messages per second of the concurrent publisher.
const LIVE_RATE: f64 = 1000.0;
const INTERLEAVED_TOPICS: u64 = 200;
/// The default batch size of Kafka's producer, and the default receiver queue of Pulsar's consumer.
const INTERLEAVED: ConsumerLoad = ConsumerLoad { message_size: 1024, batch: 16, permits: 1000 };
const NO_DATA_DIR_NOTE: &str = "the baseline is a file of the same size, and the server may have read from the page cache: give its data \
     directory with --server-data or --peer-data";
const METRICS: &[Metric] = &[
    Metric::new("MB/s", "/mb_per_s"),
    Metric::new("raw read, buffered, MB/s", "/buffered_read_mb_per_s"),
    Metric::new("raw read, direct, MB/s", "/direct_read_mb_per_s"),
    Metric::new("÷ the buffered raw read", "/ratio_to_buffered_read"),
    Metric::new("÷ the faster raw read", "/ratio_to_raw_read").at_least(0.5),
    Metric::new("CPU s per GB", "/server/cpu_s_per_gb"),
    Metric::new("clients, CPU s per GB", "/client_cpu_s_per_gb"),
    Metric::new("read from disk ÷ payload", "/server/read_per_payload").at_least(0.9),
    Metric::new("publisher's p99 alone, µs", "/publisher_alone/p99"),
    Metric::new("publisher's p99 meanwhile, µs", "/publisher_meanwhile/p99"),
    Metric::new("p99 meanwhile ÷ alone", "/ratio_p99").at_most(3.0),
];

pub(super) fn row(reading: ConsumerLoad, backlog_mib: u64, alone: Duration) -> Result<Row, Failure> {
    let backlog = Backlog { topics: 1, load: Load::for_consumers(reading, backlog_mib)?, permits: reading.permits };
    Ok(backlog.row("catch-up", backlog_mib, alone))
}

/// With one batch in flight for each topic, their entries alternate in a shared log.
pub(super) fn interleaved(backlog_mib: u64, alone: Duration) -> Result<Row, Failure> {
    let load = Load::for_consumers(INTERLEAVED, backlog_mib)?.up_to((backlog_mib << 20) / INTERLEAVED_TOPICS);
    let backlog =
        Backlog { topics: INTERLEAVED_TOPICS, load: Load { window: 1, ..load }, permits: INTERLEAVED.permits };
    Ok(backlog.row("catch-up-interleaved", backlog_mib, alone))
}

/// `load` and `permits` are per topic.
#[derive(Clone, Copy)]
struct Backlog {
    topics: u64,
    load: Load,
    permits: u32,
}

impl Backlog {
    fn row(self, name: &'static str, backlog_mib: u64, alone: Duration) -> Row {
        let settings = json!({
            "backlog_mib": backlog_mib, "topics": self.topics, "message_bytes": self.load.message_bytes,
            "batch": self.load.batch, "permits": self.permits, "publisher_rate": LIVE_RATE, "seconds": alone.as_secs_f64(),
        });
        let measure = Measure::Cold(Box::new(move |harness, target, own| round(harness, target, own, self, alone)));
        Row { name, settings, metrics: METRICS, measure }
    }

    /// Returns the number of messages.
    async fn store(self, target: &Target, topics: &[String]) -> Result<u64, Failure> {
        let mut publishers = Vec::new();
        for (topic, seed) in topics.iter().zip(1..) {
            publishers.push(Publisher::open(target, topic, self.load, seed).await?);
            Drain::open(target, topic, SUBSCRIPTION).await?.close().await?;
        }
        let outcomes = join_all(publishers.into_iter().map(|publisher| publisher.run(clock::now())).collect()).await?;
        Ok(outcomes.iter().map(|outcome| outcome.messages).sum())
    }

    /// Reads all topics at once with one client, like the consumer of a partitioned topic.
    async fn read(self, target: &Target, topics: &[String]) -> Result<Vec<Drain>, Failure> {
        let client = Arc::new(target.client());
        let mut readers = JoinSet::new();
        for topic in topics {
            let client = Arc::clone(&client);
            let target = target.clone();
            let topic = topic.clone();
            readers.spawn(async move {
                let mut drain = Drain::open_with(&client, &target, &topic, SUBSCRIPTION).await?;
                let taken = drain.take(self.load, self.permits, || ()).await;
                taken.map(|()| drain)
            });
        }
        join_all(readers).await
    }
}

/// Empties the server's caches, and loads the topics again without reading them.
fn restart(harness: &Harness, region: &mut LocalRegion, topics: &[String]) -> Result<Target, Failure> {
    region.kill();
    region.launch()?;
    let target = region.target()?;
    for topic in topics {
        harness.block_on(Publisher::open(&target, topic, Load::unbatched(UNTIL_DONE).up_to(1), 1))?;
    }
    wait_until_idle(&target.pids).map(|()| target)
}

/// Publish alone, store, restart, read raw, publish alone, read through the server while publishing.
fn round(
    harness: &Harness,
    target: &Target,
    own: Option<&mut LocalRegion>,
    backlog: Backlog,
    alone: Duration,
) -> Result<Value, Failure> {
    let prefix = harness.fresh_topic();
    let live = format!("{}-live", harness.topic);
    let began_ms = clock::wall_ms();
    let topics: Vec<String> = (0..backlog.topics).map(|number| format!("{prefix}-{number}")).collect();
    let first = publish_alone(target, &live, alone)?;
    let messages = harness.block_on(backlog.store(target, &topics))?;
    let payload_bytes = messages * backlog.load.message_bytes as u64;
    wait_until_idle(&target.pids)?;
    let restarted = own.map(|region| restart(harness, region, &topics)).transpose()?;
    let target = restarted.as_ref().unwrap_or(target);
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
        harness.block_on(backlog.read(target, &topics)).map(|drains| (drains, start.elapsed()))
    };
    let run = || measure_usage(&[std::process::id()], || measure_usage(&target.pids, read));
    let ((((drains, took), used), clients), meanwhile) = beside_publisher(target, &live, run)?;
    drains.into_iter().try_for_each(|drain| harness.block_on(drain.unsubscribe()))?;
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
    let over = &AtomicBool::new(false);
    let (opened, is_open) = sync_channel(1);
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
