//! Reads and writes a compacted topic as a table.

use base::TopicName;
use client::error::ClientError;
use client::pulsar::{
    Client, Consumer, ConsumerOptions, EntryConsumer, Position, Producer, Receipt, Received, Transaction,
};
use client::task::Task;
use functions::message::Output;
use functions::name::SystemTopic;
use functions::spec::Batching;
use functions::state::{Change, SharedRows};
use std::time::Duration;
use tokio::sync::watch;
use wire::pulsar::command_subscribe::InitialPosition;

const QUEUE_SIZE: u32 = 20_000;
/// Longer than a transaction of a worker can hold a topic back.
const STALL_TIME_MAX: Duration = Duration::from_secs(330);

type Progress = Result<Option<Position>, ClientError>;

/// Keeps the latest values of a topic in memory.
pub(crate) struct Follower {
    pub rows: SharedRows,
    partition: EntryConsumer,
    progress: watch::Receiver<Progress>,
    _task: Task,
}

impl Follower {
    /// Starts to read the keys with this prefix. It fails once they take more than `bytes_max`.
    pub(crate) async fn open(
        client: &Client,
        topic: &SystemTopic,
        prefix: String,
        bytes_max: u64,
    ) -> Result<Self, ClientError> {
        let options = ConsumerOptions { reads_compacted: true, ..ConsumerOptions::reader(InitialPosition::Earliest)? };
        let mut consumer = Consumer::new(client.clone(), options);
        consumer.subscribe(&TopicName::parse(&topic.full_name()).map_err(ClientError::failed)?, QUEUE_SIZE).await?;
        let rows = SharedRows::default();
        let partition = consumer.partition(0).clone();
        let (report, progress) = watch::channel(Ok(None));
        let target = rows.clone();
        let task = Task::spawn(async move {
            let error = follow(consumer, &target, &prefix, bytes_max, &report).await;
            drop(report.send(Err(error)));
        });
        Ok(Self { rows, partition, progress, _task: task })
    }

    /// Waits until the rows have every message that consumers can get now.
    pub(crate) async fn catch_up(&self) -> Result<(), ClientError> {
        let last = self.partition.last_message_id().await?.last_message_id;
        self.reach((last.entry_id != u64::MAX).then_some((last.ledger_id, last.entry_id))).await
    }

    /// Waits until the rows have the messages up to this one. By then, every transaction with an earlier message has ended.
    pub(crate) async fn reach(&self, position: Option<Position>) -> Result<(), ClientError> {
        let mut progress = self.progress.clone();
        while progress.borrow_and_update().clone()? < position {
            let changed = tokio::time::timeout(STALL_TIME_MAX, progress.changed()).await;
            changed
                .map_err(|_| ClientError::failed("a system topic of the function delivers no messages"))?
                .map_err(ClientError::failed)?;
        }
        Ok(())
    }

    pub(crate) fn is_open(&self) -> bool {
        self.progress.borrow().is_ok()
    }

    /// Calls `on_change` after the rows have changed, until the follower fails.
    pub(crate) async fn watch(&self, mut on_change: impl FnMut()) -> ClientError {
        let mut progress = self.progress.clone();
        loop {
            if let Err(error) = progress.borrow_and_update().clone() {
                return error;
            }
            on_change();
            if let Err(error) = progress.changed().await {
                return ClientError::failed(error);
            }
        }
    }
}

async fn follow(
    mut consumer: Consumer,
    rows: &SharedRows,
    prefix: &str,
    bytes_max: u64,
    report: &watch::Sender<Progress>,
) -> ClientError {
    loop {
        if let Err(error) = consumer.wait(true).await {
            return error;
        }
        tokio::task::consume_budget().await;
        // An entry is applied under one lock, so readers see all of it or nothing.
        let mut rows = rows.lock();
        while let Some(Received { message, .. }) = consumer.try_next() {
            if let Some(key) = message.key.filter(|key| key.starts_with(prefix)) {
                rows.apply(
                    key,
                    message.value.as_deref(),
                    message.origin.as_deref().unwrap_or_default(),
                    message.publish_time_ms,
                );
            }
            if consumer.position().is_some() {
                break;
            }
        }
        if rows.bytes() > bytes_max {
            return format!("the stored state takes more than {} MiB; raise --ram", bytes_max >> 20).into();
        }
        drop(report.send(Ok(consumer.position())));
    }
}

/// Writes rows. A name is a lock: the server admits one producer of that name, and stores nothing of a previous one afterwards.
pub(crate) struct RowWriter(Producer);

impl RowWriter {
    pub(crate) async fn open(client: &Client, topic: &SystemTopic, name: Option<&str>) -> Result<Self, ClientError> {
        Producer::open(client, topic.full_name(), name, None).await.map(Self)
    }

    pub(crate) fn topic(&self) -> &str {
        self.0.topic()
    }

    /// `current` has the rows that the changes replace.
    pub(crate) fn send(
        &mut self,
        changes: Vec<Change>,
        current: &SharedRows,
        transaction: Option<&Transaction>,
    ) -> Vec<Receipt> {
        let publish_time = current.lock().publish_time_for(&changes, client::clock::wall_ms());
        let messages: Vec<_> =
            changes.into_iter().map(|(key, value)| Output { key: Some(key), value, ..Output::default() }).collect();
        self.0.send(&messages, &Batching::default(), publish_time, transaction)
    }

    /// Writes outside a transaction, and waits until the follower has the changes.
    pub(crate) async fn write(&mut self, changes: Vec<Change>, follower: &Follower) -> Result<(), ClientError> {
        follower.reach(Receipt::all(self.send(changes, &follower.rows, None)).await?).await
    }
}
