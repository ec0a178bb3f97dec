//! Makes the work of a batch durable.
//!
//! **Invariants**
//! - I1  an input is acknowledged only after its outputs and state changes are durable.
//! - I2  outside a transaction, the state changes only after the outputs are durable. A function that uses the state to skip
//!   repeated inputs therefore loses no output.
//! - I3  acknowledgements are sent in the order of their batches. Otherwise a restart could repeat an old input without the newer ones.

use super::Instance;
use super::outbox::Outbox;
use super::store::Store;
use client::clock::now;
use client::error::ClientError;
use client::pulsar::{Client, Consumer, Coordinator, Receipt, Ticket};
use functions::placement::stable_hash;
use functions::state::Change;
use futures_util::FutureExt;
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::task::JoinSet;

const IN_FLIGHT_MAX: usize = 64;
const IN_FLIGHT_BYTES_MAX: usize = 8 << 20;
const BATCH_BYTES: usize = 512 << 10;
const TRANSACTION_BYTES: usize = 8 << 20;
/// The transaction of a killed worker holds its topics back for this long.
const TRANSACTION_TIMEOUT: Duration = Duration::from_secs(4);
const SLOWDOWN_MAX: u32 = 6;

/// Adapts transactions to a publish quota or a slow disk, across sessions.
#[derive(Default)]
pub(super) struct Pace {
    pub commits: u64,
    /// A sink's status keeps the error until a write succeeds.
    pub has_failed_write: bool,
    /// Each step doubles the timeout, and quarters the size.
    slowdown: u32,
}

impl Pace {
    pub(super) fn bytes_max(&self) -> usize {
        TRANSACTION_BYTES >> (2 * self.slowdown)
    }

    pub(super) fn timeout(&self) -> Duration {
        TRANSACTION_TIMEOUT * (1 << self.slowdown)
    }

    pub(super) fn record(&mut self, took: Duration) {
        if took > self.timeout() / 2 {
            self.slowdown = (self.slowdown + 1).min(SLOWDOWN_MAX);
        } else if took < self.timeout() / 32 {
            self.slowdown = self.slowdown.saturating_sub(1);
        }
    }
}

pub(super) struct Committer<'a> {
    subscription: &'a str,
    pub store: Option<Store>,
    coordinator: Option<Coordinator>,
    pace: &'a mut Pace,
    /// Commits without state or transaction, which overlap with further work. Each returns its size.
    in_flight: JoinSet<Result<usize, ClientError>>,
    pub in_flight_bytes: usize,
    /// Completes when the last of them has sent its acknowledgements, or has failed.
    last_sent: Option<oneshot::Receiver<Result<(), ClientError>>>,
}

impl<'a> Committer<'a> {
    pub(super) async fn open(
        instance: &'a Instance,
        client: &Client,
        store: Option<Store>,
        pace: &'a mut Pace,
    ) -> Result<Self, ClientError> {
        let seed = stable_hash(&instance.function.record.id) ^ u64::from(instance.index);
        let coordinator =
            if instance.spec().is_transactional() { Some(Coordinator::find(client, seed).await?) } else { None };
        Ok(Self {
            subscription: &instance.spec().subscription,
            store,
            coordinator,
            pace,
            in_flight: JoinSet::new(),
            in_flight_bytes: 0,
            last_sent: None,
        })
    }

    pub(super) fn batch_bytes_max(&self) -> usize {
        if self.coordinator.is_some() { self.pace.bytes_max() } else { BATCH_BYTES }
    }

    pub(super) async fn commit(
        &mut self,
        outbox: &mut Outbox<'_>,
        changes: Vec<Change>,
        consumer: &Consumer,
        acks: Vec<Ticket>,
    ) -> Result<(), ClientError> {
        if outbox.bytes == 0 && changes.is_empty() && acks.is_empty() {
            return Ok(());
        }
        if self.coordinator.is_some() {
            return Box::pin(self.transact(outbox, changes, consumer, acks)).await;
        }
        let bytes = outbox.bytes;
        let mut receipts = outbox.flush(None);
        if !changes.is_empty() {
            Receipt::all(std::mem::take(&mut receipts)).await?; // I2
            if let Some(Store { writer, follower }) = &mut self.store {
                writer.write(changes, follower).await?;
            }
        }
        // Without a budget, the first poll sends all requests.
        let mut acknowledge = Box::pin(tokio::task::coop::unconstrained(consumer.ack(acks, None)));
        let (sent, on_sent) = oneshot::channel();
        let previous = self.last_sent.replace(on_sent);
        self.in_flight_bytes += bytes;
        self.in_flight.spawn(async move {
            let mut ready = Receipt::all(receipts).await.map(drop); // I1
            if let Some(previous) = previous {
                ready = previous.await.map_err(ClientError::failed)?.and(ready); // I3
            }
            let outcome = if ready.is_ok() { (&mut acknowledge).now_or_never() } else { Some(ready) };
            drop(sent.send(outcome.clone().unwrap_or(Ok(()))));
            match outcome {
                Some(result) => result?,
                None => acknowledge.await?,
            }
            Ok(bytes)
        });
        while self.in_flight.len() >= IN_FLIGHT_MAX || self.in_flight_bytes > IN_FLIGHT_BYTES_MAX {
            self.next_completion().await?;
        }
        Ok(())
    }

    async fn transact(
        &mut self,
        outbox: &mut Outbox<'_>,
        changes: Vec<Change>,
        consumer: &Consumer,
        acks: Vec<Ticket>,
    ) -> Result<(), ClientError> {
        let Some(coordinator) = &self.coordinator else { return Ok(()) };
        let mut store = self.store.as_mut().filter(|_| !changes.is_empty());
        let mut topics = outbox.queued_partitions();
        topics.extend(store.iter().map(|store| store.writer.topic().to_owned()));
        let started = now();
        let attempt = async {
            let transaction =
                coordinator.begin(self.pace.timeout(), &topics, self.subscription, &consumer.topics_of(&acks)).await?;
            let mut receipts = outbox.flush(Some(&transaction));
            if let Some(Store { writer, follower }) = &mut store {
                receipts.extend(writer.send(changes, &follower.rows, Some(&transaction)));
            }
            // I1. An instance that takes over a partition then finds these changes before its own first row in the state topic.
            let last = Receipt::all(receipts).await?;
            consumer.ack(acks, Some(&transaction)).await?;
            transaction.commit().await.map(|()| last)
        };
        let result = attempt.await;
        self.pace.record(started.elapsed());
        let last = result?;
        self.pace.commits += 1;
        if let Some(store) = store {
            store.follower.reach(last).await?;
        }
        Ok(())
    }

    /// Waits until a commit completes, or the state fails. Cancel-safe.
    pub(super) async fn next_completion(&mut self) -> Result<(), ClientError> {
        let state_failure = async {
            match &self.store {
                Some(store) => store.follower.watch(|| ()).await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            Some(done) = self.in_flight.join_next() => self.in_flight_bytes -= done.map_err(ClientError::failed)??,
            error = state_failure => return Err(error),
        }
        self.pace.commits += 1;
        Ok(())
    }

    pub(super) async fn drain(&mut self) -> Result<(), ClientError> {
        while !self.in_flight.is_empty() {
            self.next_completion().await?;
        }
        Ok(())
    }
}
