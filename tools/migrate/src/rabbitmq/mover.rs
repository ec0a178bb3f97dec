//! Moves the messages of a classic or quorum queue, in batches: take, store, and only then acknowledge.

use crate::endpoint::{RETRY_TIMEOUT, classify};
use crate::options::RabbitOptions;
use crate::rabbitmq::connection::Connection;
use crate::rabbitmq::queue::Queue;
use crate::rabbitmq::target::{TargetQueue, body_bytes, entry_of};
use crate::source::Context;
use amqp::client::{Command, Delivery};
use api::publish::Numbering;
use client::clock;
use client::exit::Failure;
use client::pulsar::EntryWriter;
use std::cell::Cell;
use std::time::Duration;
use tokio::time::sleep;
use wire::payload::build_body;

const BATCH_MAX: u64 = 500;
/// The aim for a batch, if its messages are as large as those of the previous one.
const BATCH_BYTES: u64 = 8 << 20;
const BATCH_FIRST: u64 = 8;
const RETRY_PAUSE: Duration = Duration::from_millis(250);
/// A quorum queue counts a cancelled consumer until it has applied the acknowledgements.
const SETTLE_PAUSE: Duration = Duration::from_millis(10);
const SETTLE_ATTEMPTS: u32 = 200;

pub(super) struct Mover<'a> {
    context: &'a Context<'a>,
    target: TargetQueue<'a>,
    is_stopping: &'a Cell<bool>,
    writer: Option<EntryWriter>,
    /// At least the bytes of the bodies in the target.
    backlog_bytes: u64,
    largest_entry: usize,
    /// How many messages of the current batch have a receipt.
    stored: usize,
}

fn full(key: &str) -> String {
    format!("it is at its {key} in the target; consume it there, or raise the limit")
}

impl<'a> Mover<'a> {
    pub(super) fn new(context: &'a Context<'a>, target: TargetQueue<'a>, is_stopping: &'a Cell<bool>) -> Self {
        Self { context, target, is_stopping, writer: None, backlog_bytes: 0, largest_entry: 0, stored: 0 }
    }

    /// Moves as many messages as the queue had when it was listed. Returns the obstacle, if the others must wait.
    pub(super) async fn run(mut self, options: &RabbitOptions, queue: &Queue) -> Result<Option<String>, Failure> {
        self.target.check_policies(queue).await?;
        self.writer = Some(self.open().await?);
        let mut source = Connection::open(options).await?;
        let outcome = Box::pin(self.move_batches(&mut source, queue)).await;
        // A dropped connection could lose the last acknowledgement.
        if !outcome.as_ref().is_err_and(Failure::is_unreachable) {
            drop(source.close().await);
        }
        outcome
    }

    async fn move_batches(&mut self, source: &mut Connection, queue: &Queue) -> Result<Option<String>, Failure> {
        let name = queue.name();
        let mut left = queue.count.messages;
        let mut size = BATCH_FIRST;
        loop {
            let Some(waiting) = unconsumed(source, name).await? else {
                return Ok(Some("a consumer has started in the source; stop it".to_owned()));
            };
            if waiting.min(left) == 0 || self.is_stopping.get() {
                return Ok(None);
            }
            let batch = match size.min(waiting).min(left).min(self.target.room().await?) as u16 {
                0 => return Ok(Some(full("max-length"))),
                count if queue.listed["auto_delete"] == true => source.get(name, count).await?,
                count => source.take(name, count).await?,
            };
            let Some(largest) = batch.iter().map(body_bytes).max() else {
                return Err(Failure::unreachable("the source counts messages, but delivers none"));
            };
            let outcome = Box::pin(self.store(&batch)).await;
            let stored = &batch[..self.stored];
            self.context.count_copied(stored.len() as u64, stored.iter().map(body_bytes).sum());
            let lag = self.context.status.borrow().lag;
            self.context.status.borrow_mut().lag = lag.saturating_sub(stored.len() as u64);
            if let Some(last) = stored.last() {
                source.send(&[Command::Ack(last.tag)]).await?;
            }
            outcome?;
            left = left.saturating_sub(batch.len() as u64);
            size = (BATCH_BYTES / largest.max(1)).clamp(1, BATCH_MAX);
        }
    }

    async fn open(&mut self) -> Result<EntryWriter, Failure> {
        let busy = || Failure::unreachable("another migration is writing to it in the target");
        let mut writer = Box::pin(self.target.endpoint.produce(&self.target.topic, false)).await?.ok_or_else(busy)?;
        // Deduplication must not mistake a message for one that an earlier producer still has in flight.
        writer.producer.next_sequence = writer.producer.next_sequence.max(clock::wall_ms() * 1000);
        self.backlog_bytes = self.target.check_producer().await?;
        Ok(writer)
    }

    /// Holds the batch while the target is down. Its errors are final, so that retries do not use up a delivery limit.
    async fn store(&mut self, batch: &[Delivery]) -> Result<(), Failure> {
        let mut progress = (clock::now(), 0);
        self.stored = 0;
        loop {
            let Err(failure) = self.try_store(batch).await else { return Ok(()) };
            if self.stored > progress.1 {
                progress = (clock::now(), self.stored);
            }
            if !failure.is_unreachable() || progress.0.elapsed() > RETRY_TIMEOUT || self.is_stopping.get() {
                return Err(Failure::refused(failure));
            }
            self.context.status.borrow_mut().errors = vec![format!("the target: {failure}")];
            sleep(RETRY_PAUSE).await;
        }
    }

    async fn try_store(&mut self, batch: &[Delivery]) -> Result<(), Failure> {
        let mut writer = match self.writer.take() {
            Some(writer) => writer,
            None => self.open().await?,
        };
        let bytes_max = self.target.limit("max-length-bytes").unwrap_or(u64::MAX);
        for delivery in &batch[self.stored..] {
            let sequence_id = writer.producer.next_sequence;
            writer.producer.next_sequence += 1;
            self.backlog_bytes = self.backlog_bytes.saturating_add(body_bytes(delivery));
            let body = entry_of(delivery, sequence_id).map(|entry| build_body(&entry.metadata, &entry.payload));
            let bytes = body.as_ref().map_or(0, bytes::Bytes::len);
            let body = match body {
                _ if self.backlog_bytes > bytes_max => Err(Failure::refused(full("max-length-bytes"))),
                _ if bytes > writer.producer.entry_bytes_max() => Err(Failure::refused(format!(
                    "the next message has {bytes} bytes; raise the target's max_message_size, or consume it in the source"
                ))),
                other => other,
            };
            if body.is_err() {
                self.drain(&mut writer).await?;
            }
            writer.send(Numbering::single(sequence_id), body?).await.map_err(classify)?;
            // The server would store the entries behind one that it rejects for its size.
            if bytes > self.largest_entry {
                self.drain(&mut writer).await?;
                self.largest_entry = bytes;
            }
        }
        self.drain(&mut writer).await?;
        self.writer = Some(writer);
        Ok(())
    }

    async fn drain(&mut self, writer: &mut EntryWriter) -> Result<(), Failure> {
        while writer.receipt().await.map_err(classify)?.is_some() {
            self.stored += 1;
        }
        Ok(())
    }
}

/// The number of waiting messages, or `None` if the queue has a consumer.
async fn unconsumed(source: &mut Connection, queue: &str) -> Result<Option<u64>, Failure> {
    for _ in 0..SETTLE_ATTEMPTS {
        let count = source.count(queue).await?;
        if count.consumers == 0 {
            return Ok(Some(count.messages));
        }
        sleep(SETTLE_PAUSE).await;
    }
    Ok(None)
}
