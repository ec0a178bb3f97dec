//! A lightweight consumer: sends permits and acknowledgements like a stock client, but does not parse entries.

use super::publish::Load;
use super::sides::Target;
use client::clock;
use client::error::ClientError;
use client::exit::Failure;
use client::pulsar::{Client, EntryConsumer};
use std::time::{Duration, Instant};
use wire::pulsar::command_ack::AckType;
use wire::pulsar::command_subscribe::{InitialPosition, SubType};
use wire::pulsar::{CommandSubscribe, MessageIdData};

/// Acknowledgements are grouped up to this time or count, the Java client's defaults.
const ACK_TIME: Duration = Duration::from_millis(100);
const ACKS_MAX: usize = 1000;

/// The consumer of a durable, exclusive subscription.
#[derive(Debug)]
pub(super) struct Drain {
    target: Target,
    consumer: EntryConsumer,
    unacked: Vec<MessageIdData>,
}

impl Drain {
    /// Subscribes to an existing topic at its start, without sending permits.
    pub(super) async fn open(target: &Target, topic: &str, subscription: &str) -> Result<Self, Failure> {
        Self::open_with(&target.client(), target, topic, subscription).await
    }

    /// Like `open`, on the connections of `client`.
    pub(super) async fn open_with(
        client: &Client,
        target: &Target,
        topic: &str,
        subscription: &str,
    ) -> Result<Self, Failure> {
        let failed = |error| target.failed(&format!("while subscribing to {topic}"), error);
        let connection = client.owner(topic).await.map_err(failed)?;
        let subscribe = CommandSubscribe {
            topic: topic.to_owned(),
            subscription: subscription.to_owned(),
            sub_type: SubType::Exclusive as i32,

            initial_position: Some(InitialPosition::Earliest as i32),
            force_topic_creation: Some(false),
            ..CommandSubscribe::default()
        };
        let consumer = EntryConsumer::subscribe(&connection, subscribe).await.map_err(failed)?;
        Ok(Self { target: target.clone(), consumer, unacked: Vec::new() })
    }

    /// Receives all entries of `load`, and calls `taken` for each.
    ///
    /// # Errors
    /// If an entry is missing, duplicated, out of order or too short.
    pub(super) async fn take(&mut self, load: Load, permits: u32, taken: impl Fn()) -> Result<(), Failure> {
        let mut count = 0;
        let each = || {
            count += 1;
            taken();
        };
        let done = self.take_each(load, permits, each).await;
        done.map_err(|error| {
            self.target.failed(&format!("after delivering {count} of {} entries", load.batches_max), error)
        })
    }

    /// Receives this many single-message entries and acknowledges every second one, with one command each.
    pub(super) async fn leave_holes(&mut self, entries: u32) -> Result<(), ClientError> {
        self.consumer.window = entries;
        self.consumer.replenish(0);
        for number in 0..entries {
            let (id, _) = self.entry(clock::now()).await?;
            if number % 2 == 1 {
                self.unacked.push(id);
                self.ack().await?;
            }
        }
        Ok(())
    }

    /// Closes the consumer and keeps the subscription.
    pub(super) async fn close(self) -> Result<(), Failure> {
        self.consumer.close().await.map_err(|error| self.target.failed("while a consumer was closed", error))
    }

    /// Removes the subscription.
    pub(super) async fn unsubscribe(self) -> Result<(), Failure> {
        self.consumer.unsubscribe().await.map_err(|error| self.target.failed("while unsubscribing", error))
    }

    async fn take_each(&mut self, load: Load, permits: u32, mut taken: impl FnMut()) -> Result<(), ClientError> {
        self.consumer.window = permits;
        self.consumer.replenish(0);
        let mut last = None;
        let mut acked = clock::now();
        for _ in 0..load.batches_max {
            let now = clock::now();
            let (id, bytes) = self.entry(now).await?;
            let position = Some((id.ledger_id, id.entry_id));
            if position <= last || bytes < load.batch_bytes() {
                let entry = format!("entry {}:{} of {bytes} bytes", id.ledger_id, id.entry_id);
                return Err(ClientError::Failed(format!("{entry} is not the next that was published")));
            }
            last = position;
            taken();
            self.unacked.push(MessageIdData {
                ledger_id: id.ledger_id,
                entry_id: id.entry_id,
                ..MessageIdData::default()
            });
            if self.consumer.replenish(load.batch) {
                // Permits go out at once, and not when this task next yields.
                self.consumer.connection().flush().await?;
            }
            if self.unacked.len() >= ACKS_MAX || now >= acked + ACK_TIME {
                self.ack().await?;
                acked = now;
            }
        }
        self.ack().await
    }

    async fn entry(&self, since: Instant) -> Result<(MessageIdData, usize), ClientError> {
        let delivery = self.consumer.connection().with_timeout(since, self.consumer.receive()).await?;
        Ok((delivery.command.message_id, delivery.body.len()))
    }

    async fn ack(&mut self) -> Result<(), ClientError> {
        if self.unacked.is_empty() {
            return Ok(());
        }
        self.consumer.ack_unconfirmed(AckType::Individual, std::mem::take(&mut self.unacked)).await
    }
}
