//! Span export from the node thread to an OpenTelemetry collector.
//!
//! **Invariants**
//! - I1  the node thread never waits: beyond [`QUEUED_SPANS_MAX`], new spans are dropped and counted.
//! - I2  shutdown waits for the collector for at most [`FLUSH_TIMEOUT`].
//!
//! **Out of scope**  Span creation (`api::spans`), encoding (`otlp`), the connection (`collector`).

mod collector;
mod otlp;

use crate::config::ServerConfig;
use crate::metrics::ServerMetrics;
use crate::task;
use api::spans::Spans;
use base::NodeId;
use collector::{Collector, ExportError};
use otlp::{FunctionSpan, SpanGroup};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio::time::{Instant, timeout_at};

const QUEUED_SPANS_MAX: usize = 16_384;
/// A batch is sent when it has this many spans, or [`BATCH_WAIT`] after its first span.
const BATCH_SPANS: usize = 512;
const BATCH_WAIT: Duration = Duration::from_millis(200);
const RETRY_DELAYS: [Duration; 3] = [Duration::from_millis(500), Duration::from_secs(2), Duration::from_secs(5)];
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);
/// Between two log lines about partial successes.
const PARTIAL_SUCCESS_LOG_INTERVAL: Duration = Duration::from_secs(60);

/// Spans with their queue permits.
type QueuedSpans = (SpanGroup, OwnedSemaphorePermit);

/// The node thread's end of the queue. Queued spans are still sent after it is dropped.
#[derive(Debug)]
pub(crate) struct SpanQueue {
    sender: mpsc::Sender<QueuedSpans>,
    capacity: Arc<Semaphore>,
    overflowed: Arc<AtomicU64>,
}

/// The end of the queue for the spans of workers. It does not keep the exporter running.
#[derive(Debug)]
pub(crate) struct FunctionSpans(Weak<SpanQueue>);

impl FunctionSpans {
    pub(crate) fn of(queue: &Arc<SpanQueue>) -> Self {
        Self(Arc::downgrade(queue))
    }

    pub(crate) fn offer(&self, spans: Vec<FunctionSpan>) {
        if let Some(queue) = self.0.upgrade() {
            spans.into_iter().for_each(|span| queue.push(SpanGroup::Function(Box::new(span))));
        }
    }
}

/// Waits for the exporter to finish.
#[derive(Debug)]
pub(crate) struct ExporterHandle(std::sync::mpsc::Receiver<()>);

struct Exporter {
    collector: Collector,
    resource: otlp::Resource,
    metrics: ServerMetrics,
    overflowed: Arc<AtomicU64>,
    exported: u64,
    rejected: u64,
    is_failing: bool,
    /// When the next partial success may be logged.
    quiet_until: Instant,
}

/// Starts the exporter, if a collector is configured.
pub(crate) fn start(
    config: &ServerConfig,
    node: NodeId,
    metrics: &ServerMetrics,
    pool: &Handle,
) -> (Option<Arc<SpanQueue>>, ExporterHandle) {
    let (running, ended) = std::sync::mpsc::sync_channel(0);
    let Some(traces) = &config.traces else { return (None, ExporterHandle(ended)) };
    let (queue, queued) = SpanQueue::new();
    let exporter = Exporter {
        collector: Collector::new(traces.clone()),
        resource: otlp::resource(traces, &config.region, node),
        metrics: metrics.clone(),
        overflowed: Arc::clone(&queue.overflowed),
        exported: 0,
        rejected: 0,
        is_failing: false,
        quiet_until: Instant::now(),
    };
    tracing::info!("spans of traced messages go to {}", exporter.collector.name());
    task::spawn(pool, "spans", async move {
        Box::pin(exporter.run(queued)).await;
        drop(running);
    });
    (Some(Arc::new(queue)), ExporterHandle(ended))
}

impl SpanQueue {
    fn new() -> (Self, mpsc::Receiver<QueuedSpans>) {
        let (sender, receiver) = mpsc::channel(QUEUED_SPANS_MAX);
        (Self { sender, capacity: Arc::new(Semaphore::new(QUEUED_SPANS_MAX)), overflowed: Arc::default() }, receiver)
    }

    pub(crate) fn offer(&self, spans: Box<Spans>) {
        self.push(SpanGroup::Entry(spans));
    }

    fn push(&self, spans: SpanGroup) {
        let count = u32::try_from(spans.count()).unwrap_or(u32::MAX);
        let permits = Arc::clone(&self.capacity).try_acquire_many_owned(count).ok();
        if permits.is_none_or(|permits| self.sender.try_send((spans, permits)).is_err()) {
            self.overflowed.fetch_add(count.into(), Ordering::Relaxed); // I1
        }
    }
}

impl ExporterHandle {
    /// Call after the queue has been dropped.
    pub(crate) fn wait(self) {
        // Nothing is ever sent: this returns when the exporter exits, or on timeout (I2).
        let _ = self.0.recv_timeout(FLUSH_TIMEOUT);
    }
}

impl Exporter {
    async fn run(mut self, mut queued: mpsc::Receiver<QueuedSpans>) {
        self.update_metrics();
        while let Some((first, _)) = queued.recv().await {
            let mut count = first.count();
            let mut batch = vec![first];
            let until = Instant::now() + BATCH_WAIT;
            while count < BATCH_SPANS
                && let Ok(Some((more, _))) = timeout_at(until, queued.recv()).await
            {
                count += more.count();
                batch.push(more);
            }
            let accepted = self.export(batch, count as u64).await;
            self.exported += accepted;
            self.rejected += count as u64 - accepted;
            self.update_metrics();
            tokio::task::yield_now().await; // Let this thread's sockets run.
        }
    }

    /// Returns the number of spans that the collector accepted.
    async fn export(&mut self, batch: Vec<SpanGroup>, count: u64) -> u64 {
        let request = otlp::request(&self.resource, batch);
        let mut pauses = RETRY_DELAYS.into_iter();
        loop {
            let error = match self.collector.post(request.clone()).await {
                Ok(response) => {
                    if std::mem::take(&mut self.is_failing) {
                        tracing::info!("the collector {} takes spans again", self.collector.name());
                    }
                    let (rejected, message) = otlp::partial_success(&response);
                    self.log_partial_success(rejected, &message);
                    return count.saturating_sub(rejected);
                }
                Err(error) => error,
            };
            self.log_failure(&error);
            match pauses.next().filter(|_| error.retryable) {
                Some(pause) => tokio::time::sleep(pause.max(error.retry_after)).await,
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

    /// Logs only the first failure until the collector recovers.
    fn log_failure(&mut self, error: &ExportError) {
        self.update_metrics();
        if !std::mem::replace(&mut self.is_failing, true) {
            tracing::warn!(
                "the collector {} takes no spans: {}. Spans are dropped meanwhile, and messages are not delayed; \
                 check the collector, and that [tracing] endpoint is its OTLP/HTTP endpoint",
                self.collector.name(),
                error.reason
            );
        }
    }

    fn update_metrics(&self) {
        self.metrics.counter(
            "meridian_spans_exported_total",
            "Spans accepted by the collector.",
            &[],
            self.exported as f64,
        );
        for (reason, count) in [("queue", self.overflowed.load(Ordering::Relaxed)), ("collector", self.rejected)] {
            let help = "Spans dropped because the queue was full or the collector did not accept them.";
            self.metrics.counter("meridian_spans_dropped_total", help, &[("reason", reason)], count as f64);
        }
    }
}
