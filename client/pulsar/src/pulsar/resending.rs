//! A producer for a topic or all its partitions that survives a reconnect.
//!
//! **Invariants**
//! - I1  unconfirmed batches stay in `pending`, in order, until their receipt; [`ResendingProducer::reconnect`] resends them with
//!   the same sequence ids and producer name, so that a topic with deduplication stores them once.

use super::batch::{Batch, Batcher};
use super::encode::EncodedEntry;
use super::lookup::{Client, request_all};
use super::producer::{Producer, Receipt};
use super::{Position, flags};
use crate::access::{Caller, ServiceUrl};
use crate::clock;
use crate::error::ClientError;
use api::request::ONLY_EXISTING;
use base::{Rng, TopicName};
use entry::message::MessageId;
use futures_util::FutureExt;
use std::collections::VecDeque;
use std::future::poll_fn;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker};
use tokio::sync::mpsc;
use tokio::task::unconstrained;
use wire::payload::Partitioner;
use wire::pulsar::{CommandProducer, ServerError};

/// Limits on what waits for a receipt; see [`ResendingProducer::is_full`].
const UNCONFIRMED_MAX: u64 = 5_000;
const UNCONFIRMED_BYTES_MAX: usize = 32 << 20;

struct Pending {
    entry: EncodedEntry,
    numbers: Vec<u64>,
    /// `None` once it has resolved, also by the loss of its producer.
    receipt: Option<Receipt>,
    /// The server's confirmation or rejection.
    outcome: Option<Result<Position, ClientError>>,
}

impl Pending {
    /// Whether the server has stored or rejected it.
    fn poll_settled(&mut self, waker: &Waker) -> bool {
        // Under the runtime's cooperative budget, a receipt that has arrived could look pending, and be resent.
        if let Some(receipt) = &mut self.receipt
            && let Poll::Ready(outcome) = unconstrained(receipt).poll_unpin(&mut Context::from_waker(waker))
        {
            self.receipt = None;
            self.outcome = matches!(outcome, Ok(_) | Err(ClientError::Refused(..))).then_some(outcome);
        }
        self.outcome.is_some()
    }
}

/// Queues a partition to be polled, so that the cost of a receipt does not depend on the number of partitions.
struct PartitionWaker {
    index: usize,
    is_queued: AtomicBool,
    woken: mpsc::Sender<Arc<Self>>,
}

impl Wake for PartitionWaker {
    fn wake(self: Arc<Self>) {
        if !self.is_queued.swap(true, Ordering::SeqCst) {
            // The queue has room for every partition, so this fails only while the producer is being dropped.
            self.woken.try_send(Arc::clone(&self)).unwrap_or_default();
        }
    }
}

struct Partition {
    topic: TopicName,
    /// The producer has been requested, so a reconnect creates it again.
    is_used: bool,
    producer: Option<Producer>,
    pending: VecDeque<Pending>,
    waker: Waker,
}

impl Partition {
    /// Removes the oldest batch if the server has stored or rejected it.
    fn take_settled(&mut self) -> Option<Pending> {
        self.pending.pop_front_if(|oldest| oldest.poll_settled(&self.waker))
    }
}

/// The confirmation of one batch.
#[derive(Debug)]
pub struct BatchReceipt {
    entry: MessageId,
    numbers: Vec<u64>,
}

impl BatchReceipt {
    /// The number and the id of each message.
    pub fn messages(&self) -> impl Iterator<Item = (u64, MessageId)> {
        let id = |index| MessageId { batch_index: if self.numbers.len() > 1 { index } else { -1 }, ..self.entry };
        self.numbers.iter().zip(0..).map(move |(number, index)| (*number, id(index)))
    }

    /// Whether deduplication has dropped the batch.
    pub fn is_duplicate(&self) -> bool {
        (self.entry.ledger, self.entry.entry) == (u64::MAX, u64::MAX)
    }
}

pub struct ResendingProducer {
    client: Client,
    name: Option<String>,
    /// Whether a producer request may create a missing topic.
    may_create: bool,
    partitions: Vec<Partition>,
    partitioner: Partitioner,
    /// Where round robin starts. Random, so that many short runs spread over the partitions too.
    first_partition: usize,
    /// The partitions to poll.
    woken: mpsc::Receiver<Arc<PartitionWaker>>,
    /// Why a producer was lost, until the next reconnect.
    lost: Option<ClientError>,
    unconfirmed: u64,
    unconfirmed_bytes: usize,
    /// The largest payload that the server accepts.
    pub message_bytes_max: usize,
    /// Opening the producer created the topic.
    pub created_topic: bool,
}

impl ResendingProducer {
    /// Connects and creates the producer. Sequence ids continue from the server's last for `name`.
    pub async fn open(url: &ServiceUrl, caller: &Caller, topic: &str, name: Option<&str>) -> Result<Self, ClientError> {
        let client = Client::new(url, caller);
        let message_bytes_max = client.connect().await?.message_bytes_max;
        let layout = client.probe(topic, true).await?;
        let (sender, woken) = mpsc::channel(layout.topics.len());
        let partition = |(index, topic)| {
            let waker =
                Arc::new(PartitionWaker { index, is_queued: AtomicBool::new(false), woken: sender.clone() }).into();
            Partition { topic, is_used: false, producer: None, pending: VecDeque::new(), waker }
        };
        let mut producer = Self {
            client,
            name: name.map(str::to_owned),
            may_create: true,
            first_partition: Rng::new(clock::wall_us()).below(layout.topics.len() as u64) as usize,
            partitions: layout.topics.into_iter().enumerate().map(partition).collect(),
            partitioner: layout.partitioner,
            woken,
            lost: None,
            unconfirmed: 0,
            unconfirmed_bytes: 0,
            message_bytes_max,
            created_topic: layout.was_missing,
        };
        producer.attach(&[producer.first_partition]).await?;
        Ok(producer)
    }

    /// Creates the producers of these partitions, and sends what they have pending (I1).
    async fn attach(&mut self, indexes: &[usize]) -> Result<(), ClientError> {
        indexes.iter().for_each(|index| self.partitions[*index].is_used = true);
        let open = |at: usize| {
            let client = &self.client;
            let topic = &self.partitions[indexes[at]].topic;
            let command = CommandProducer {
                topic: topic.to_string(),
                producer_name: self.name.clone(),
                metadata: flags((!self.may_create && topic.is_persistent()).then_some(ONLY_EXISTING)),
                ..CommandProducer::default()
            };
            async move { Producer::create(&client.owner(&command.topic).await?, command).await }
        };
        let producers = request_all(indexes.len(), open).await?;
        for (index, mut producer) in indexes.iter().zip(producers) {
            let partition = &mut self.partitions[*index];
            if let Some(previous) = &partition.producer {
                producer.next_sequence = previous.next_sequence;
            }
            for pending in &mut partition.pending {
                if !pending.poll_settled(&partition.waker) {
                    pending.receipt = Some(producer.send_entry(&pending.entry));
                }
            }
            self.name = Some(producer.name().to_owned());
            partition.producer = Some(producer);
            partition.waker.wake_by_ref();
        }
        self.client.close_unused().await;
        Ok(())
    }

    /// Connects again, follows a redirect to another region, and resends what is unconfirmed.
    ///
    /// # Errors
    /// Also if the topic was deleted. The call may be repeated.
    pub async fn reconnect(&mut self) -> Result<(), ClientError> {
        self.client.reconnect(true).await?;
        self.may_create = false;
        // Pulsar and older nodes ignore `ONLY_EXISTING`, so ask first. The owner knows of a deletion before the other nodes.
        let first = &self.partitions[self.first_partition].topic;
        let _owner = self.client.owner(&first.to_string()).await?;
        self.client.close_unused().await;
        let topic = first.partitioned().to_string();
        let deleted = ClientError::Refused(ServerError::TopicNotFound, format!("topic {topic} was deleted"));
        if self.client.probe(&topic, false).await?.was_missing {
            return Err(deleted);
        }
        self.attach_used().await.map_err(|error| if error.is(ServerError::TopicNotFound) { deleted } else { error })
    }

    /// Like [`Self::reconnect`], but always connects to the service URL, and creates the topic if it is missing.
    pub async fn reopen(&mut self) -> Result<(), ClientError> {
        self.client.reconnect(false).await?;
        self.may_create = true;
        self.attach_used().await
    }

    async fn attach_used(&mut self) -> Result<(), ClientError> {
        let used: Vec<_> = (0..self.partitions.len()).filter(|index| self.partitions[*index].is_used).collect();
        self.attach(&used).await?;
        self.lost = None;
        Ok(())
    }

    /// A batcher for this topic that puts up to `messages_max` messages into a batch.
    pub fn batcher(&self, messages_max: usize) -> Batcher {
        let mut batcher =
            Batcher::new(self.partitions.len(), self.first_partition, messages_max, self.message_bytes_max);
        batcher.partitioner = self.partitioner;
        batcher
    }

    /// Creates the producer of the batch's partition, if there is none yet.
    ///
    /// # Errors
    /// If the partition rejects the producer or a connection is lost; then `reconnect` creates the producer.
    pub async fn prepare(&mut self, batch: &Batch) -> Result<(), ClientError> {
        if self.partitions[batch.partition].producer.is_none() {
            // Doubles the number of producers: a short run loads few partitions, and a long one pauses only a few times.
            let total = self.partitions.len();
            let from_here = (batch.partition..total).chain(0..batch.partition);
            let mut unattached: Vec<_> = from_here.filter(|index| self.partitions[*index].producer.is_none()).collect();
            unattached.truncate(total - unattached.len());
            Box::pin(self.attach(&unattached)).await?;
        }
        Ok(())
    }

    /// Sends a batch; [`Self::receipt`] reports its receipt.
    ///
    /// # Errors
    /// If [`Self::prepare`] fails, which drops the batch, or if the connection is lost; then `reconnect` resends it.
    pub async fn send(&mut self, batch: Batch) -> Result<(), ClientError> {
        self.prepare(&batch).await?;
        let partition = &mut self.partitions[batch.partition];
        let producer = partition.producer.as_mut().ok_or(ClientError::Closed)?;
        let entry = producer.encode_batch(&batch.messages);
        self.unconfirmed += batch.numbers.len() as u64;
        self.unconfirmed_bytes += entry.bytes();
        let receipt = Some(producer.queue_entry(&entry));
        if partition.pending.is_empty() {
            partition.waker.wake_by_ref();
        }
        partition.pending.push_back(Pending { entry, numbers: batch.numbers, receipt, outcome: None });
        producer.connection().flush().await
    }

    /// Waits for the next receipt. Cancel-safe.
    ///
    /// # Errors
    /// [`ClientError::Refused`] if the server rejects a message; it is not resent.
    pub async fn receipt(&mut self) -> Result<BatchReceipt, ClientError> {
        // Under the runtime's cooperative budget, `woken` could look empty, and a loss be reported before a receipt.
        unconstrained(poll_fn(|cx| self.poll_receipt(cx))).await
    }

    /// Reports a lost producer only after all receipts that have arrived.
    fn poll_receipt(&mut self, cx: &mut Context<'_>) -> Poll<Result<BatchReceipt, ClientError>> {
        while let Poll::Ready(Some(woken)) = self.woken.poll_recv(cx) {
            woken.is_queued.store(false, Ordering::SeqCst);
            let index = woken.index;
            let partition = &mut self.partitions[index];
            let Some(Pending { entry, numbers, outcome: Some(outcome), .. }) = partition.take_settled() else {
                if let Some(producer) = &partition.producer
                    && let Poll::Ready(error) = producer.poll_closed(&Context::from_waker(&partition.waker))
                {
                    self.lost.get_or_insert(error);
                }
                continue;
            };
            // Its next batch is polled after the other partitions.
            partition.waker.wake_by_ref();
            self.unconfirmed -= numbers.len() as u64;
            self.unconfirmed_bytes -= entry.bytes();
            let (ledger, entry) = outcome?;
            let partition = partition.topic.partition().map_or(-1, u32::cast_signed);
            return Poll::Ready(Ok(BatchReceipt {
                entry: MessageId { ledger, entry, partition, batch_index: -1 },
                numbers,
            }));
        }
        self.lost.clone().map_or(Poll::Pending, |error| Poll::Ready(Err(error)))
    }

    /// Messages without a receipt.
    pub fn unconfirmed(&self) -> u64 {
        self.unconfirmed
    }

    /// Whether the caller should wait for receipts before it sends more.
    pub fn is_full(&self) -> bool {
        self.unconfirmed >= UNCONFIRMED_MAX || self.unconfirmed_bytes >= UNCONFIRMED_BYTES_MAX
    }

    pub fn name(&self) -> &str {
        self.name.as_deref().unwrap_or_default()
    }
}
