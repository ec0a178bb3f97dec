//! Load generator: publishes pre-encoded batches at maximum speed or at a fixed rate.
//!
//! **Invariants**
//! - I1  at a fixed rate, the `intended` latency counts from the scheduled send time, not from when the window had room
//!   (no coordinated omission); the latency from the actual send is reported beside it.

use super::args::{BLOCK_BYTES_MAX, ConsumerLoad};
use super::process::UsageDelta;
use super::report::{Latencies, mb_per_s, seconds_json, to_f64};
use super::sides::Target;
use base::Rng;
use bytes::Bytes;
use client::clock;
use client::error::ClientError;
use client::exit::Failure;
use client::pulsar::{Producer, Receipt};
use serde_json::{Value, json};
use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use wire::payload::{BatchBuilder, build_body};
use wire::pulsar::{CommandSend, MessageMetadata, SingleMessageMetadata};

/// Distinct batches per connection: payloads that repeat too soon would favor caches and compressing disks.
const BODIES: usize = 16;
/// Memory for the batches of all connections, in bytes.
const BODIES_BYTES_MAX: usize = 8 << 30;
/// In-flight limits, in bytes and batches, of a publisher that feeds consumers.
const AHEAD_BYTES: usize = 8 << 20;
const AHEAD_BATCHES_MAX: usize = 1000;
/// Duration of a load that ends on another condition.
pub(super) const UNTIL_DONE: Duration = Duration::from_secs(365 * 86_400);

/// What to publish.
#[derive(Clone, Copy, Debug)]
pub(super) struct Load {
    pub(super) connections: u32,
    pub(super) message_bytes: usize,
    /// 1 publishes single messages without a batch.
    pub(super) batch: u32,
    /// Maximum batches awaiting a receipt, per connection.
    pub(super) window: usize,
    pub(super) duration: Duration,
    /// A connection stops early after this many batches.
    pub(super) batches_max: u64,
    /// Messages per second over all connections; 0 is unlimited.
    pub(super) rate: f64,
}

impl Load {
    pub(super) fn batched(duration: Duration) -> Self {
        Self { connections: 4, message_bytes: 1024, batch: 128, window: 32, duration, batches_max: u64::MAX, rate: 0.0 }
    }

    /// Each message is a frame, and each frame a write.
    pub(super) fn unbatched(duration: Duration) -> Self {
        Self { batch: 1, window: 1000, ..Self::batched(duration) }
    }

    pub(super) fn paced(rate: f64, duration: Duration) -> Self {
        Self { connections: 1, window: 10_000, rate, ..Self::unbatched(duration) }
    }

    /// A load of `mib` MiB on one connection.
    pub(super) fn for_consumers(reading: ConsumerLoad, mib: u64) -> Result<Self, Failure> {
        let ConsumerLoad { message_size: message_bytes, batch, .. } = reading;
        let load = Self { connections: 1, message_bytes, batch, ..Self::batched(UNTIL_DONE) }.checked()?;
        Ok(Self { window: (AHEAD_BYTES / load.batch_bytes()).clamp(2, AHEAD_BATCHES_MAX), ..load.up_to(mib << 20) })
    }

    /// Limits the load to `bytes` of payload, rounded up to whole batches.
    pub(super) fn up_to(self, bytes: u64) -> Self {
        Self { batches_max: bytes.div_ceil(self.payload_bytes(u64::from(self.connections))), ..self }
    }

    /// # Errors
    /// If the values are valid individually but too large in combination.
    pub(super) fn checked(self) -> Result<Self, Failure> {
        let bytes = self.batch_bytes();
        let most = BLOCK_BYTES_MAX.min(BODIES_BYTES_MAX / BODIES / self.connections as usize);
        if bytes > most {
            return Err(Failure::usage(format!(
                "--message-size times --batch is {bytes} bytes, and {most} is the most on {} connections: lower one of them",
                self.connections
            )));
        }
        Ok(self)
    }

    pub(super) fn batch_bytes(self) -> usize {
        self.message_bytes.saturating_mul(self.batch as usize)
    }

    pub(super) fn payload_bytes(self, batches: u64) -> u64 {
        batches * self.batch_bytes() as u64
    }

    pub(super) fn json(self) -> Value {
        json!({
            "connections": self.connections, "message_bytes": self.message_bytes, "batch": self.batch,
            "window": self.window, "seconds": seconds_json(self.duration), "rate": self.rate,
        })
    }
}

/// Totals of the acknowledged messages.
#[derive(Debug, Default)]
pub(super) struct Outcome {
    pub(super) messages: u64,
    pub(super) payload_bytes: u64,
    pub(super) took: Duration,
    /// Latencies from the send.
    pub(super) sent: Latencies,
    /// Latencies from the intended send.
    pub(super) intended: Latencies,
}

impl Outcome {
    pub(super) fn mb_per_s(&self) -> f64 {
        mb_per_s(self.payload_bytes, self.took)
    }

    /// Completes the raw data of a round.
    pub(super) fn added_to(&self, mut raw: Value, used: Option<UsageDelta>) -> Value {
        raw["mb_per_s"] = json!(self.mb_per_s());
        raw["messages"] = json!(self.messages);
        raw["payload_bytes"] = json!(self.payload_bytes);
        raw["seconds"] = json!(self.took.as_secs_f64());
        raw["latency_from_send"] = self.sent.json();
        raw["latency_from_intended"] = self.intended.json();
        raw["server"] = json!(used.map(|used| used.json(self.payload_bytes, self.messages)));
        raw
    }
}

/// One run. The topic of connection `k` is `{topic}-{k}`.
///
/// # Errors
/// The first error of any connection.
pub(super) async fn run(target: &Target, topic: &str, load: Load) -> Result<Outcome, Failure> {
    let mut ready = Vec::new();
    for k in 0..load.connections {
        ready.push(Publisher::open(target, &format!("{topic}-{k}"), load, u64::from(k) + 1).await?);
    }
    let start = clock::now();
    let mut sum = Outcome::default();
    for outcome in join_all(ready.into_iter().map(|publisher| publisher.run(start)).collect()).await? {
        sum.messages += outcome.messages;
        sum.payload_bytes += outcome.payload_bytes;
        sum.took = sum.took.max(outcome.took);
        sum.sent.add(&outcome.sent);
        sum.intended.add(&outcome.intended);
    }
    Ok(sum)
}

/// Collects all results; the first failure aborts the other tasks.
pub(super) async fn join_all<T: 'static>(mut tasks: JoinSet<Result<T, Failure>>) -> Result<Vec<T>, Failure> {
    let mut all = Vec::new();
    while let Some(done) = tasks.join_next().await {
        all.push(done.map_err(|error| Failure::io("a client failed", error))??);
    }
    Ok(all)
}

/// A batch that awaits its receipt.
struct Pending {
    intended: Instant,
    sent: Instant,
    receipt: Receipt,
}

/// One producer on its own connection.
pub(super) struct Publisher {
    target: Target,
    producer: Producer,
    bodies: Vec<Bytes>,
    load: Load,
    /// Each batch takes one permit from every semaphore.
    windows: Vec<Arc<Semaphore>>,
    pending: VecDeque<Pending>,
    sent: u64,
    outcome: Outcome,
}

impl Publisher {
    /// Creates the producer, and with it the topic. `seed` chooses the payloads.
    pub(super) async fn open(target: &Target, topic: &str, load: Load, seed: u64) -> Result<Self, Failure> {
        let failed = |error| target.failed(&format!("while creating a producer on {topic}"), error);
        let producer = Producer::open(&target.client(), topic.to_owned(), None, None).await.map_err(failed)?;
        let mut rng = Rng::new(seed);
        Ok(Self {
            target: target.clone(),
            producer,
            bodies: (0..load.batches_max.max(1)).take(BODIES).map(|_| body(load, &mut rng)).collect(),
            load,
            windows: Vec::new(),
            pending: VecDeque::new(),
            sent: 0,
            outcome: Outcome::default(),
        })
    }

    pub(super) fn with_windows(self, windows: Vec<Arc<Semaphore>>) -> Self {
        Self { windows, ..self }
    }

    /// Publishes the load, one batch at least, and waits for all receipts.
    pub(super) async fn run(self, start: Instant) -> Result<Outcome, Failure> {
        self.run_until(start, &AtomicBool::new(false)).await
    }

    /// Like `run`, but stops sending once `stop` is set.
    pub(super) async fn run_until(mut self, start: Instant, stop: &AtomicBool) -> Result<Outcome, Failure> {
        match self.publish(start, stop).await {
            Ok(()) => Ok(self.outcome),
            Err(error) => {
                let when = format!("with {} of a producer's {} sends unanswered", self.pending.len(), self.sent);
                Err(self.target.failed(&when, error))
            }
        }
    }

    async fn publish(&mut self, start: Instant, stop: &AtomicBool) -> Result<(), ClientError> {
        let load = self.load;
        let pace = (load.rate > 0.0).then(|| f64::from(load.batch) * f64::from(load.connections) / load.rate);
        let end = start + load.duration;
        loop {
            let now = clock::now();
            let due = pace.map_or(now, |pace| start + Duration::from_secs_f64(pace * to_f64(self.sent)));
            let over = self.sent > 0 && (due >= end || self.sent >= load.batches_max || stop.load(Ordering::Acquire));
            if over && self.pending.is_empty() {
                return Ok(());
            }
            let may_send = !over && self.pending.len() < load.window;
            if may_send && due <= now {
                if now.duration_since(due) > self.producer.connection().timeout() {
                    let behind = self.producer.connection().timeout().as_secs();
                    return Err(ClientError::Failed(format!("it is more than {behind} s behind: lower --rate")));
                }
                self.send(due).await?; // I1
                continue;
            }
            tokio::select! {
                received = self.take_receipt(start) => received?,
                () = async { tokio::time::sleep_until(due.into()).await }, if may_send => (),
            }
        }
    }

    async fn send(&mut self, intended: Instant) -> Result<(), ClientError> {
        for window in &self.windows {
            window.acquire().await.map_err(std::io::Error::other)?.forget();
        }
        let index = usize::try_from(self.sent).unwrap_or(0) % BODIES;
        let body = self.bodies.get(index).cloned().unwrap_or_default();
        let batch = self.load.batch;
        let first = self.sent * u64::from(batch);
        let command = CommandSend {
            sequence_id: first,
            num_messages: i32::try_from(batch).ok(),
            highest_sequence_id: (batch > 1).then(|| first + u64::from(batch) - 1),
            ..CommandSend::default()
        };
        self.pending.push_back(Pending {
            intended,
            sent: clock::now(),
            receipt: self.producer.queue_body(command, body),
        });
        self.sent += 1;
        self.producer.connection().flush().await
    }

    /// Cancel-safe.
    async fn take_receipt(&mut self, start: Instant) -> Result<(), ClientError> {
        let Some(oldest) = self.pending.front_mut() else {
            return Err(std::future::poll_fn(|cx| self.producer.poll_closed(cx)).await);
        };
        // The timeout starts at the send or at the previous receipt, whichever is later.
        self.producer
            .connection()
            .with_timeout(oldest.sent.max(start + self.outcome.took), &mut oldest.receipt)
            .await?;
        let now = clock::now();
        let outcome = &mut self.outcome;
        outcome.intended.record(now.duration_since(oldest.intended));
        outcome.sent.record(now.duration_since(oldest.sent));
        outcome.messages += u64::from(self.load.batch);
        outcome.payload_bytes += self.load.payload_bytes(1);
        outcome.took = now.duration_since(start);
        self.pending.pop_front();
        Ok(())
    }
}

/// Checksum, metadata and payload; half of every message is random, as OpenMessaging Benchmark has it.
pub(super) fn body(load: Load, rng: &mut Rng) -> Bytes {
    let mut payload = || {
        let mut payload = vec![b'm'; load.message_bytes];
        for chunk in payload.chunks_mut(16) {
            let random = rng.next_u64().to_le_bytes();
            chunk.iter_mut().zip(random).for_each(|(place, byte)| *place = byte);
        }
        payload
    };
    let metadata = MessageMetadata {
        producer_name: "bench".to_owned(),
        publish_time: clock::wall_ms(),
        ..MessageMetadata::default()
    };
    if load.batch == 1 {
        return build_body(&metadata, &payload());
    }
    let mut batch = BatchBuilder::default();
    for _ in 0..load.batch {
        batch.push(SingleMessageMetadata::default(), &payload());
    }
    let metadata = MessageMetadata { num_messages_in_batch: i32::try_from(batch.messages()).ok(), ..metadata };
    build_body(&metadata, &batch.finish())
}
