//! The steady load: numbered messages from every region, read in every other one.
//!
//! **Invariants**
//! - I1  a number is used once; what is unconfirmed is sent again under the same sequence id (`ResendingProducer`).
//! - I2  a run does not count the messages of an earlier run on the same data.

use super::setup::LOAD_TOPIC;
use super::world::World;
use base::Backoff;
use client::access::{Caller, ServiceUrl};
use client::clock;
use client::error::ClientError;
use client::pulsar::{Batch, ConsumerOptions, Message, ResendingProducer, Selection, Subscriber};
use client::task::lock;
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::MissedTickBehavior;
use wire::pulsar::command_subscribe::{InitialPosition, SubType};

/// Maximum messages awaiting a receipt.
const UNCONFIRMED_MAX: u64 = 2_000;
const RECONNECT_BACKOFF: Backoff = Backoff::from_millis(100, 300);
/// A reader's flow permits.
const PERMITS: u32 = 1_000;
/// Reconnect after this long without traffic, since the server may be frozen permanently.
const SILENCE_MAX: Duration = Duration::from_secs(20);

/// The payload of a load message.
#[derive(Debug, Deserialize, Serialize)]
struct Numbered {
    region: String,
    run: u64,
    n: u64,
    sent_ms: u64,
}

/// Starts writers and readers for every region.
pub(super) fn start(world: &Arc<World>, caller: &Caller, per_second: u32, tasks: &mut JoinSet<()>) {
    let run = clock::wall_ms();
    for region in world.regions() {
        let writer = Writer::new(world, &region, caller, run);
        tasks.spawn(writer.run(per_second));
        let reader = Reader { world: Arc::clone(world), region, caller: caller.clone(), run };
        tasks.spawn(reader.run());
    }
}

struct Writer {
    world: Arc<World>,
    region: String,
    caller: Caller,
    run: u64,
    last: u64,
    /// When the unconfirmed numbers were sent.
    sent_ms: VecDeque<u64>,
}

impl Writer {
    fn new(world: &Arc<World>, region: &str, caller: &Caller, run: u64) -> Self {
        let world = Arc::clone(world);
        let region = region.to_owned();
        let caller = caller.clone();
        Self { world, region, caller, run, last: 0, sent_ms: VecDeque::new() }
    }

    async fn run(mut self, per_second: u32) {
        let url = ServiceUrl::parse(&self.world.pulsar_urls(&self.region));
        let Ok(url) = url else { return };
        let name = format!("playground-{}-{}", self.region, self.run);
        let mut failures = 0;
        let mut producer = loop {
            match ResendingProducer::open(&url, &self.caller, LOAD_TOPIC, Some(&name)).await {
                Ok(producer) => break producer,
                Err(error) => self.retry(&error, &mut failures).await,
            }
        };
        let mut ticks = tokio::time::interval(Duration::from_secs(1) / per_second.max(1));
        ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
        loop {
            let done = self.step(&mut producer, &mut ticks).await;
            let Err(mut error) = done else { continue };
            let mut failures = 0;
            loop {
                self.retry(&error, &mut failures).await;
                match producer.reopen().await {
                    Ok(()) => break,
                    Err(again) => error = again,
                }
            }
        }
    }

    async fn retry(&self, error: &ClientError, failures: &mut u32) {
        tracing::debug!("the load of {} waits: {error}", self.region);
        tokio::time::sleep(RECONNECT_BACKOFF.record_failure(failures)).await;
    }

    async fn step(
        &mut self,
        producer: &mut ResendingProducer,
        ticks: &mut tokio::time::Interval,
    ) -> Result<(), ClientError> {
        let silence = tokio::time::sleep(SILENCE_MAX);
        tokio::select! {
            confirmed = producer.receipt() => {
                let confirmed = confirmed?;
                let mut invariants = lock(&self.world.invariants);
                for _ in confirmed.messages() {
                    let sent_ms = self.sent_ms.pop_front().unwrap_or_default();
                    invariants.confirmed(&self.region, sent_ms);
                }
                Ok(())
            }
            _ = ticks.tick(), if producer.unconfirmed() < UNCONFIRMED_MAX => self.send(producer).await,
            () = silence, if producer.unconfirmed() > 0 => Err(ClientError::Timeout(SILENCE_MAX.as_secs())),
        }
    }

    async fn send(&mut self, producer: &mut ResendingProducer) -> Result<(), ClientError> {
        self.last += 1; // I1
        let sent_ms = clock::wall_ms();
        self.sent_ms.push_back(sent_ms);
        let message = Numbered { region: self.region.clone(), run: self.run, n: self.last, sent_ms };
        producer.send(Batch::single(serde_json::to_vec(&message).unwrap_or_default())).await
    }
}

struct Reader {
    world: Arc<World>,
    region: String,
    caller: Caller,
    run: u64,
}

impl Reader {
    async fn run(self) {
        let Ok(url) = ServiceUrl::parse(&self.world.pulsar_urls(&self.region)) else { return };
        let options = ConsumerOptions {
            subscription: "playground".to_owned(),
            kind: SubType::Exclusive,
            from: InitialPosition::Earliest,
            durable: true,
            ..ConsumerOptions::default()
        };
        let mut failures = 0;
        loop {
            if let Err(error) = self.read(&url, &options).await {
                tracing::debug!("the reader in {} waits: {error}", self.region);
            }
            tokio::time::sleep(RECONNECT_BACKOFF.record_failure(&mut failures)).await;
        }
    }

    async fn read(&self, url: &ServiceUrl, options: &ConsumerOptions) -> Result<(), ClientError> {
        let selection = Selection { topics: vec![LOAD_TOPIC.to_owned()], permits: PERMITS, ..Selection::default() };
        let (mut subscriber, _) = Subscriber::open(url, &self.caller, selection, options).await?;
        while let Some(received) = subscriber.next(Some(SILENCE_MAX)).await? {
            self.count(&received.message);
            subscriber.ack(&received.ticket).await?;
        }
        Err(ClientError::Timeout(SILENCE_MAX.as_secs()))
    }

    fn count(&self, message: &Message) {
        let Ok(numbered) = serde_json::from_slice::<Numbered>(message.value.as_deref().unwrap_or_default()) else {
            return;
        };
        if numbered.run != self.run || numbered.region == self.region {
            return; // I2
        }
        let position = (message.id.ledger, message.id.entry, message.id.batch_index.max(0).cast_unsigned());
        let mut invariants = lock(&self.world.invariants);
        invariants.delivered(&self.region, position, &numbered.region, numbered.n, numbered.sent_ms, clock::wall_ms());
    }
}
