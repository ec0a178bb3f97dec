//! The session of a source. The connector fills a queue, while the batches that were queued before commit as one transaction.
//!
//! **Invariants**
//! - I1  every transaction writes to the state topic, whose producer is the instance's lock. A replaced session commits nothing.
//!
//! **Tests**  `chaos/live/python/connectors/kills.py`, `chaos/live/python/connectors/failover.py`.

use super::Instance;
use super::commit::Pace;
use super::destinations::Destinations;
use super::standby::Standby;
use super::store::Store;
use crate::environment::Environment;
use crate::tables::mirror;
use async_trait::async_trait;
use base::{Domain, TopicName};
use client::clock::{now, wall_ms};
use client::error::ClientError;
use client::pulsar::{Client, Coordinator, Receipt};
use client::task::lock;
use connectors::framework::{Batch, Context, Source, SourceWriter};
use functions::message::Output;
use functions::placement::stable_hash;
use functions::positions::{self, COMMITTED, PARTITIONS, REPLICATED};
use functions::sequence::Numbering;
use functions::state::Change;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use tokio::sync::{Semaphore, SemaphorePermit, mpsc, watch};

/// Of the batches that are queued or being committed.
const BUFFER_BYTES: u64 = 32 << 20;
const QUEUED_BATCHES_MAX: usize = 4096;

pub(super) async fn run(instance: &Instance, client: &Client, pace: &mut Pace) -> Result<(), ClientError> {
    let Instance { worker, function, index, stats, .. } = instance;
    let environment = Environment::new(worker, function, *index, Arc::clone(stats)).await?;
    let source: Arc<dyn Source> = environment.source()?.into();
    let coordinator = Coordinator::find(client, stable_hash(&function.record.id) ^ u64::from(*index)).await;
    let coordinator = coordinator.map_err(|error| format!("cannot reach a transaction coordinator: {error}"))?;
    let (mut store, _) = Box::pin(Store::open(instance, client)).await?;
    let writer = worker.region.position_writer(&function.name.namespace);
    let changes = writer.take_over(&store.follower.rows.lock());
    store.writer.write(changes, &store.follower).await?;
    let positions = positions::read(&store.follower.rows.lock(), COMMITTED);

    let standby = Standby::new(instance, store.follower.rows.clone());
    let capacity = BUFFER_BYTES.min(instance.spec().limits.memory_bytes / 2) as usize;
    let room = Semaphore::new(capacity);
    let (sender, batches) = mpsc::channel(QUEUED_BATCHES_MAX);
    let queue = Queue { instance, sender, room: &room, capacity, last_number: Mutex::new(0), standby: &standby };
    let mut destinations = Destinations::new(instance, &environment, client);
    let fence = writer.row();
    // Batching by key changes the order.
    if source.is_numbered() && !instance.spec().batching.by_key {
        destinations.numbering = Some(Numbering::load(&function.record.id, &writer, None, &store.follower.rows.lock()));
    }
    let committer =
        GroupCommit { queue: &queue, destinations, store, coordinator, pace, fence, group: Group::default() };
    *lock(&stats.source) = Some(Arc::downgrade(&source));
    let mut commits = Box::pin(committer.run(batches));
    let error = tokio::select! {
        biased;
        result = &mut commits => return result,
        Err(error) = Box::pin(standby.follow(client, &*environment)) => return Err(error),
        Err(error) = source.run(Arc::clone(&environment) as Arc<dyn Context>, positions, &queue) => error,
    };
    // What was read before the error is committed, so that a source that always fails at one place gets there.
    let last = *lock(&queue.last_number);
    let mut committed = queue.committed();
    tokio::select! {
        result = commits => result,
        _ = committed.wait_for(|number| *number >= last) => Err(environment.failure(&error)),
    }
}

type Queued<'a> = (u64, Batch, SemaphorePermit<'a>);

struct Queue<'a> {
    instance: &'a Instance,
    sender: mpsc::Sender<Queued<'a>>,
    /// A permit per byte.
    room: &'a Semaphore,
    capacity: usize,
    last_number: Mutex<u64>,
    standby: &'a Standby<'a>,
}

#[async_trait]
impl SourceWriter for Queue<'_> {
    async fn write(&self, batch: Batch) -> Result<u64, connectors::framework::Error> {
        // The commit in progress shares this task.
        tokio::task::yield_now().await;
        let mut bytes: usize = batch.messages.iter().map(Output::bytes).sum();
        bytes += batch.rejected.iter().map(|(message, cause)| message.bytes() + cause.len()).sum::<usize>();
        for (key, value) in &batch.positions {
            positions::check(key, value.as_deref())?;
            bytes += key.len() + value.as_ref().map_or(0, String::len);
        }
        let permit =
            self.room.acquire_many(bytes.min(self.capacity) as u32).await.map_err(connectors::framework::Error::new)?;
        let slot = self.sender.reserve().await.map_err(connectors::framework::Error::new)?;
        let mut number = lock(&self.last_number);
        let mut report = self.instance.stats.report();
        if let count @ 1.. = batch.messages.len() + batch.rejected.len() {
            report.total.received += count as u64;
            report.last_invocation_ms = wall_ms();
        }
        report.running = true;
        report.error = String::new();
        report.memory_bytes = report.state_bytes + (self.capacity - self.room.available_permits()) as u64;
        *number += 1;
        slot.send((*number, batch, permit));
        Ok(*number)
    }

    async fn create_topic(&self, name: &str) -> Result<Result<(), String>, connectors::framework::Error> {
        let Instance { worker, function, .. } = self.instance;
        let topic = match TopicName::new(Domain::Persistent, function.name.namespace.clone(), name) {
            Ok(topic) => topic,
            Err(error) => return Ok(Err(error.to_string())),
        };
        match mirror::create_topic(&worker.region, &topic).await {
            Err(error) if !matches!(error.status, 403 | 412) => Err(connectors::framework::Error::new(error.reason)),
            result => Ok(result.map_err(|error| error.reason)),
        }
    }

    fn committed(&self) -> watch::Receiver<u64> {
        self.standby.committed.subscribe()
    }

    fn durable(&self) -> watch::Receiver<u64> {
        self.standby.replicated.subscribe()
    }
}

/// The batches of the next transaction.
#[derive(Default)]
struct Group<'a> {
    last_number: u64,
    messages: u64,
    bytes: usize,
    positions: BTreeMap<String, Option<String>>,
    /// The rows of start positions, which need not wait for replication.
    starts: Vec<Change>,
    permits: Vec<SemaphorePermit<'a>>,
}

struct GroupCommit<'a, 'q> {
    queue: &'a Queue<'q>,
    destinations: Destinations<'a>,
    store: Store,
    coordinator: Coordinator,
    pace: &'a mut Pace,
    fence: Change,
    group: Group<'q>,
}

impl<'q> GroupCommit<'_, 'q> {
    async fn run(mut self, mut batches: mpsc::Receiver<Queued<'q>>) -> Result<(), ClientError> {
        loop {
            let mut next = tokio::select! {
                biased;
                _ = self.queue.instance.stopped() => return Ok(()),
                error = self.store.follower.watch(|| ()) => return Err(error),
                Some(first) = batches.recv() => Some(first),
            };
            self.destinations.prune().await?;
            while let Some(queued) = next {
                Box::pin(self.add(queued)).await?;
                next = if self.group.bytes < self.pace.bytes_max() { batches.try_recv().ok() } else { None };
            }
            Box::pin(self.commit()).await?;
        }
    }

    async fn add(&mut self, (number, batch, permit): Queued<'q>) -> Result<(), ClientError> {
        let routes = self.destinations.route(&batch).await?;
        // Batching by key sorts the messages of a commit.
        let commits_alone = batch.barrier.is_some() && self.queue.instance.spec().batching.by_key;
        if commits_alone || self.destinations.would_reorder(&routes) {
            Box::pin(self.commit()).await?;
        }
        let count = batch.messages.len();
        let refused = self.destinations.queue(batch.messages, &routes, batch.barrier);
        self.group.messages += (count - refused.len()) as u64;
        for (message, cause) in batch.rejected.into_iter().chain(refused) {
            self.destinations.queue_dead_letter(message, &cause).await?;
        }
        self.group.last_number = number;
        self.group.bytes += permit.num_permits();
        if batch.is_start {
            let rows = batch.positions.iter().map(|(key, value)| positions::row(REPLICATED, key, value.as_deref()));
            self.group.starts.extend(rows);
        }
        self.group.positions.extend(batch.positions);
        self.group.permits.push(permit);
        if commits_alone {
            Box::pin(self.commit()).await?;
        }
        Ok(())
    }

    async fn commit(&mut self) -> Result<(), ClientError> {
        if self.group.permits.is_empty() {
            return Ok(());
        }
        let group = std::mem::take(&mut self.group);
        let partitions = self.destinations.queued_partitions();
        if !partitions.is_empty() || !group.positions.is_empty() {
            let mut changes: Vec<_> =
                partitions.iter().map(|name| positions::row(PARTITIONS, name, Some(""))).collect();
            changes.retain(|(key, _)| self.store.follower.rows.lock().get(key).is_none());
            changes.extend(group.starts);
            if let Some(numbering) = &mut self.destinations.numbering {
                changes.extend(numbering.take_changes());
            }
            changes.extend(group.positions.iter().map(|(key, value)| positions::row(COMMITTED, key, value.as_deref())));
            changes.push(self.fence.clone()); // I1
            let started = now();
            let result = self.transact(partitions.clone(), changes).await;
            self.pace.record(started.elapsed());
            result?;
        }
        self.pace.commits += u64::from(!partitions.is_empty());
        self.queue.standby.record(group.last_number, partitions, &group.positions);
        drop(group.permits);
        let state_bytes = self.store.follower.rows.lock().bytes();
        let mut report = self.queue.instance.stats.report();
        report.total.processed += group.messages;
        report.dead_letters += std::mem::take(&mut self.destinations.dead_letters);
        report.state_bytes = state_bytes;
        report.memory_bytes = state_bytes + (self.queue.capacity - self.queue.room.available_permits()) as u64;
        Ok(())
    }

    async fn transact(&mut self, mut topics: Vec<String>, changes: Vec<Change>) -> Result<(), ClientError> {
        topics.push(self.store.writer.topic().to_owned());
        let transaction = self.coordinator.begin(self.pace.timeout(), &topics, "", &[]).await?;
        let mut receipts = self.destinations.flush(Some(&transaction));
        receipts.extend(self.store.writer.send(changes, &self.store.follower.rows, Some(&transaction)));
        Receipt::all(receipts).await?;
        transaction.commit().await
    }
}
