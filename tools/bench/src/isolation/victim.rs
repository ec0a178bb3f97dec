//! The quiet tenant: single messages at a fixed rate, and their consumer, on one connection or in another region.

use super::fixture::Fixture;
use crate::publish::{Load, UNTIL_DONE, body};
use crate::report::Latencies;
use base::Rng;
use bytes::Bytes;
use client::clock;
use client::error::ClientError;
use client::exit::Failure;
use client::pulsar::{EntryConsumer, Producer, Receipt};
use serde_json::{Value, json};
use std::collections::VecDeque;
use std::time::{Duration, Instant};
use wire::pulsar::{CommandProducer, CommandSend, CommandSubscribe};

pub(super) const TENANT: &str = "victim";
/// Messages per second.
pub(super) const RATE: u32 = 1_000;
/// A companion on the same connection sends this many per victim message, with a bounded window like a stock client.
const COMPANION_TIMES: usize = 10;
const COMPANION_WINDOW: usize = 1_000;

/// Latencies from the send.
#[derive(Debug, Default)]
pub(super) struct VictimStats {
    pub(super) receipt: Latencies,
    pub(super) delivery: Latencies,
    /// Receipts that arrived before the run ended.
    pub(super) in_time: u64,
}

impl VictimStats {
    pub(super) fn json(&self) -> Value {
        json!({ "receipt": self.receipt.json(), "delivery": self.delivery.json(), "receipts_in_time": self.in_time })
    }
}

/// One run. `companion` is another tenant's topic, which is flooded over the victim's connection.
pub(super) async fn measure(
    fixture: &Fixture,
    run: &str,
    duration: Duration,
    companion: Option<&str>,
) -> Result<VictimStats, Failure> {
    let topic = format!("persistent://{TENANT}/default/{run}");
    let stats = async {
        let mut victim = Victim::open(fixture, &topic, companion).await?;
        // Warm up: a topic's first message pays for creating its ledger.
        victim.run(Duration::from_secs(1) / RATE).await?;
        victim.run(duration).await
    };
    Box::pin(stats)
        .await
        .map_err(|error| fixture.target.failed(&format!("while the victim published to {topic}"), error))
}

/// A producer, with the send time of each message that awaits its receipt.
struct Sender {
    producer: Producer,
    pending: VecDeque<(Instant, Receipt)>,
}

impl Sender {
    fn send(&mut self, body: &Bytes) {
        let command = CommandSend { sequence_id: self.producer.next_sequence, ..CommandSend::default() };
        self.producer.next_sequence += 1;
        self.pending.push_back((clock::now(), self.producer.queue_body(command, body.clone())));
    }

    /// Waits for the oldest receipt, and returns its latency; `None` if nothing is pending. Cancel-safe.
    async fn receipt(&mut self) -> Option<Result<Duration, ClientError>> {
        let (sent, receipt) = self.pending.front_mut()?;
        let latency = receipt.await.map(|_| sent.elapsed());
        self.pending.pop_front();
        Some(latency)
    }
}

struct Victim {
    sender: Sender,
    companion: Option<Sender>,
    consumer: EntryConsumer,
    body: Bytes,
}

impl Victim {
    async fn open(fixture: &Fixture, topic: &str, companion: Option<&str>) -> Result<Self, ClientError> {
        let connection = fixture.target.client().owner(topic).await?;
        let open = async |topic: &str| {
            let command = CommandProducer { topic: topic.to_owned(), ..CommandProducer::default() };
            Producer::create(&connection, command).await.map(|producer| Sender { producer, pending: VecDeque::new() })
        };
        let sender = open(topic).await?;
        let companion = match companion {
            Some(topic) => Some(open(topic).await?),
            None => None,
        };
        let reading = match &fixture.remote {
            Some(remote) => remote.client().owner(topic).await?,
            None => connection,
        };
        let subscribe =
            CommandSubscribe { topic: topic.to_owned(), subscription: "bench".to_owned(), ..Default::default() };
        let mut consumer = EntryConsumer::subscribe(&reading, subscribe).await?;
        consumer.window = 1 << 30;
        consumer.replenish(0);
        Ok(Self { sender, companion, consumer, body: body(Load::unbatched(UNTIL_DONE), &mut Rng::new(1)) })
    }

    async fn run(&mut self, duration: Duration) -> Result<VictimStats, ClientError> {
        let mut stats = VictimStats::default();
        let mut undelivered = VecDeque::<Instant>::new();
        let mut due = clock::now();
        let end = clock::now() + duration;
        while due < end || !self.sender.pending.is_empty() || !undelivered.is_empty() {
            let unconfirmed = self.sender.pending.front().map(|(sent, _)| sent);
            let since = unconfirmed.into_iter().chain(undelivered.front()).copied().fold(due, Instant::min);
            tokio::select! {
                biased;
                Some(latency) = self.sender.receipt() => {
                    stats.receipt.record(latency?);
                    stats.in_time += u64::from(clock::now() <= end);
                }
                delivery = self.consumer.connection().with_timeout(since, self.consumer.receive()) => {
                    delivery?;
                    undelivered.pop_front().into_iter().for_each(|sent| stats.delivery.record(sent.elapsed()));
                }
                Some(latency) = async { self.companion.as_mut()?.receipt().await } => latency.map(drop)?,
                () = tokio::time::sleep_until(due.into()), if due < end => {
                    undelivered.push_back(clock::now());
                    self.send().await?;
                    due += Duration::from_secs(1) / RATE;
                }
            }
        }
        Ok(stats)
    }

    /// Sends the companion's messages, then the victim's.
    async fn send(&mut self) -> Result<(), ClientError> {
        if let Some(companion) = &mut self.companion {
            (0..COMPANION_TIMES.min(COMPANION_WINDOW - companion.pending.len()))
                .for_each(|_| companion.send(&self.body));
        }
        self.sender.send(&self.body);
        self.sender.producer.connection().flush().await
    }
}
