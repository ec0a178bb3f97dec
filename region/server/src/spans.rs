//! Spans on their way from the node's thread to a collector of OpenTelemetry.
//!
//! **Invariants**
//! - I1  the node's thread never waits: beyond [`WAITING_MAX`] spans new ones are dropped, and counted.
//! - I2  a stop waits for the collector at most [`LAST_WAIT`].
//!
//! **Not here**  Which spans there are (`broker::spans`), their bytes (`otlp`), the connection (`collector`).

mod collector;
mod otlp;

use crate::config::ServerConfig;
use crate::numbers::ShellNumbers;
use crate::task;
use base::NodeId;
use broker::spans::Spans;
use collector::{Collector, Refusal};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio::time::{Instant, timeout_at};

const WAITING_MAX: usize = 16_384;
/// A request leaves with so many spans, or so long after its first one.
const BATCH_SPANS: usize = 512;
const BATCH_WAIT: Duration = Duration::from_millis(200);
/// Between the tries of one request.
const PAUSES: [Duration; 3] = [Duration::from_millis(500), Duration::from_secs(2), Duration::from_secs(5)];
const LAST_WAIT: Duration = Duration::from_secs(1);
/// Between two log lines about partial successes.
const PARTIAL_SUCCESS_LOG_INTERVAL: Duration = Duration::from_secs(60);

/// Spans with their places in the queue.
type Waiting = (Box<Spans>, OwnedSemaphorePermit);

/// The node thread's end. When it is dropped, what waits is still sent.
#[derive(Debug)]
pub(crate) struct SpanQueue {
    waiting: mpsc::Sender<Waiting>,
    room: Arc<Semaphore>,
    crowded_out: Arc<AtomicU64>,
}

/// Ends when the last spans have left.
#[derive(Debug)]
pub(crate) struct LastSpans(std::sync::mpsc::Receiver<()>);

struct Exporter {
    collector: Collector,
    resource: otlp::Resource,
    numbers: ShellNumbers,
    crowded_out: Arc<AtomicU64>,
    exported: u64,
    refused: u64,
    is_failing: bool,
    /// When the next partial success may be logged.
    quiet_until: Instant,
}

/// Starts exporting, where a collector is named.
pub(crate) fn start(
    config: &ServerConfig,
    node: NodeId,
    numbers: &ShellNumbers,
    pool: &Handle,
) -> (Option<SpanQueue>, LastSpans) {
    let (running, ended) = std::sync::mpsc::sync_channel(0);
    let Some(traces) = &config.traces else { return (None, LastSpans(ended)) };
    let (queue, waiting) = SpanQueue::new();
    let exporter = Exporter {
        collector: Collector::new(traces.clone()),
        resource: otlp::resource(traces, &config.region, node),
        numbers: numbers.clone(),
        crowded_out: Arc::clone(&queue.crowded_out),
        exported: 0,
        refused: 0,
        is_failing: false,
        quiet_until: Instant::now(),
    };
    tracing::info!("spans of traced messages go to {}", exporter.collector.name());
    task::spawn(pool, "spans", async move {
        Box::pin(exporter.run(waiting)).await;
        drop(running);
    });
    (Some(queue), LastSpans(ended))
}

impl SpanQueue {
    fn new() -> (Self, mpsc::Receiver<Waiting>) {
        let (waiting, receiver) = mpsc::channel(WAITING_MAX);
        (Self { waiting, room: Arc::new(Semaphore::new(WAITING_MAX)), crowded_out: Arc::default() }, receiver)
    }

    pub(crate) fn offer(&self, spans: Box<Spans>) {
        let count = u32::try_from(spans.spans.len()).unwrap_or(u32::MAX);
        let places = Arc::clone(&self.room).try_acquire_many_owned(count).ok();
        if places.is_none_or(|places| self.waiting.try_send((spans, places)).is_err()) {
            self.crowded_out.fetch_add(count.into(), Ordering::Relaxed); // I1
        }
    }
}

impl LastSpans {
    /// For when the queue is gone.
    pub(crate) fn wait(self) {
        // Nothing is ever sent: it ends with the exporter, or with the time (I2).
        let _ = self.0.recv_timeout(LAST_WAIT);
    }
}

impl Exporter {
    async fn run(mut self, mut waiting: mpsc::Receiver<Waiting>) {
        self.count();
        while let Some((first, _)) = waiting.recv().await {
            let (mut count, mut batch, until) = (first.spans.len(), vec![*first], Instant::now() + BATCH_WAIT);
            while count < BATCH_SPANS
                && let Ok(Some((more, _))) = timeout_at(until, waiting.recv()).await
            {
                count += more.spans.len();
                batch.push(*more);
            }
            let taken = self.export(batch, count as u64).await;
            self.exported += taken;
            self.refused += count as u64 - taken;
            self.count();
            tokio::task::yield_now().await; // Sockets of this thread have their turn.
        }
    }

    /// How many of them the collector has taken.
    async fn export(&mut self, batch: Vec<Spans>, count: u64) -> u64 {
        let request = otlp::request(&self.resource, batch);
        let mut pauses = PAUSES.into_iter();
        loop {
            let refusal = match self.collector.post(request.clone()).await {
                Ok(answer) => {
                    if std::mem::take(&mut self.is_failing) {
                        tracing::info!("the collector {} takes spans again", self.collector.name());
                    }
                    let (rejected, message) = otlp::partial_success(&answer);
                    self.log_partial_success(rejected, &message);
                    return count.saturating_sub(rejected);
                }
                Err(refusal) => refusal,
            };
            self.tell(&refusal);
            match pauses.next().filter(|_| refusal.may_pass) {
                Some(pause) => tokio::time::sleep(pause.max(refusal.after)).await,
                None => return 0,
            }
        }
    }

    /// A message without rejected spans is a warning of the collector.
    fn log_partial_success(&mut self, rejected: u64, message: &str) {
        if (rejected > 0 || !message.is_empty()) && Instant::now() >= self.quiet_until {
            self.quiet_until = Instant::now() + PARTIAL_SUCCESS_LOG_INTERVAL;
            let message: String = message.chars().filter(|letter| !letter.is_control()).take(500).collect();
            let message = if message.is_empty() { "it gives no reason" } else { &message };
            tracing::warn!("the collector {} rejected {rejected} spans of a request: {message}", self.collector.name());
        }
    }

    /// Once, until it takes spans again.
    fn tell(&mut self, refusal: &Refusal) {
        self.count();
        if !std::mem::replace(&mut self.is_failing, true) {
            tracing::warn!(
                "the collector {} takes no spans: {}. They are dropped meanwhile, and no message waits for that; look at \
                 [tracing] endpoint, which is one for OTLP over HTTP, and at the collector",
                self.collector.name(),
                refusal.why
            );
        }
    }

    fn count(&self) {
        self.numbers.counter(
            "meridian_spans_exported_total",
            "Spans that the collector took.",
            &[],
            self.exported as f64,
        );
        for (reason, count) in [("queue", self.crowded_out.load(Ordering::Relaxed)), ("collector", self.refused)] {
            let help = "Spans that found the queue full, or that the collector did not take.";
            self.numbers.counter("meridian_spans_dropped_total", help, &[("reason", reason)], count as f64);
        }
    }
}
