//! A Pulsar producer for a topic or all its partitions: sends batches and tracks receipts.
//!
//! **Invariants**
//! - I1  unconfirmed batches stay in `pending`, in order, until their receipt; [`Producer::reconnect`] resends them with
//!   the same sequence ids and producer name, so that a topic with deduplication stores them once.

use super::connection::unexpected;
use super::pool::Pool;
use super::{Batch, Batcher, Incoming, MessageId, producer_command, server_error};
use crate::access::{Caller, ServiceUrl};
use crate::clock;
use crate::error::ClientError;
use base::{Rng, TopicName};
use bytes::{Bytes, BytesMut};
use std::collections::VecDeque;
use wire::frame::encode_send_start;
use wire::pulsar::base_command::Command;
use wire::pulsar::{CommandSend, ServerError};

/// Limits on what waits for a receipt; see [`Producer::is_full`].
const UNCONFIRMED_MAX: u64 = 5_000;
const UNCONFIRMED_BYTES_MAX: usize = 32 << 20;

#[derive(Debug)]
struct Pending {
    sequence_id: u64,
    numbers: Vec<u64>,
    frame: Bytes,
}

/// The producer of one partition. Its index is its producer id.
#[derive(Debug)]
struct Partition {
    topic: TopicName,
    /// The producer has been requested, so a reconnect creates it again.
    is_used: bool,
    /// `None` until the producer is created on the partition's owner.
    node: Option<ServiceUrl>,
    /// `None` until the server has reported the last sequence id.
    next_sequence: Option<u64>,
    pending: VecDeque<Pending>,
}

/// The confirmation of one batch.
#[derive(Debug)]
pub struct Receipt {
    entry: MessageId,
    numbers: Vec<u64>,
}

impl Receipt {
    /// The number and the id of each message.
    pub fn messages(&self) -> impl Iterator<Item = (u64, MessageId)> {
        let id = |index| MessageId { batch_index: (self.numbers.len() > 1).then_some(index), ..self.entry };
        self.numbers.iter().zip(0..).map(move |(number, index)| (*number, id(index)))
    }
}

#[derive(Debug)]
pub struct Producer {
    pool: Pool,
    name: Option<String>,
    partitions: Vec<Partition>,
    /// Where round robin starts. Random, so that many short runs spread over the partitions too.
    first_partition: usize,
    is_kafka_topic: bool,
    unconfirmed: u64,
    unconfirmed_bytes: usize,
    /// The largest payload that the server accepts.
    pub message_bytes_max: usize,
    /// Opening the producer created the topic.
    pub created_topic: bool,
}

impl Producer {
    /// Connects and creates the producer. Sequence ids continue from the server's last for `name`.
    ///
    /// # Errors
    /// [`ClientError`] of any kind.
    pub async fn open(url: &ServiceUrl, caller: &Caller, topic: &str, name: Option<&str>) -> Result<Self, ClientError> {
        let mut pool = Pool::open(url, caller).await?;
        let layout = pool.layout(topic, true).await?;
        let partition =
            |topic| Partition { topic, is_used: false, node: None, next_sequence: None, pending: VecDeque::new() };
        let partitions: Vec<_> = layout.topics.into_iter().map(partition).collect();
        let mut producer = Self {
            message_bytes_max: pool.any().message_bytes_max as usize,
            pool,
            name: name.map(str::to_owned),
            first_partition: Rng::new(clock::wall_us()).below(partitions.len() as u64) as usize,
            partitions,
            unconfirmed: 0,
            unconfirmed_bytes: 0,
            created_topic: layout.was_missing,
            is_kafka_topic: layout.is_kafka,
        };
        producer.attach(&[producer.first_partition]).await?;
        Ok(producer)
    }

    /// Creates the producers of these partitions.
    async fn attach(&mut self, indexes: &[usize]) -> Result<(), ClientError> {
        indexes.iter().for_each(|index| self.partitions[*index].is_used = true);
        let topics: Vec<&TopicName> = indexes.iter().map(|index| &self.partitions[*index].topic).collect();
        let requests: Vec<_> = self.pool.locate(&topics).await?.into_iter().zip(indexes.iter().copied()).collect();
        let build = |index: &usize, id| {
            producer_command(*index as u64, id, &self.partitions[*index].topic.to_string(), self.name.as_deref())
        };
        let responses = self.pool.call_all(&requests, build).await?;
        for ((node, index), response) in requests.into_iter().zip(responses) {
            let Command::ProducerSuccess(created) = response? else { return Err(unexpected("a producer")) };
            let partition = &mut self.partitions[index];
            partition.node = Some(node);
            partition.next_sequence.get_or_insert_with(|| u64::try_from(created.last_sequence_id() + 1).unwrap_or(0));
            self.name = Some(created.producer_name);
        }
        Ok(())
    }

    /// Connects again, follows a redirect to another region, and resends what is unconfirmed (I1).
    ///
    /// # Errors
    /// [`ClientError`], also if the topic was deleted; the call may be repeated.
    pub async fn reconnect(&mut self) -> Result<(), ClientError> {
        self.pool.reconnect().await?;
        // A producer request would create a missing topic. The owner is the first to know of a deletion.
        let first = &self.partitions[self.first_partition].topic;
        self.pool.locate(&[first]).await?;
        let topic = first.partitioned().to_string();
        if self.pool.layout(&topic, false).await?.was_missing {
            return Err(server_error(ServerError::TopicNotFound as i32, format!("topic {topic} was deleted")));
        }
        self.resend().await
    }

    /// Like [`Self::reconnect`], but always connects to `url`, and creates the topic if it is missing.
    ///
    /// # Errors
    /// [`ClientError`]; the producer may be reopened again.
    pub async fn reopen(&mut self, url: &ServiceUrl, caller: &Caller) -> Result<(), ClientError> {
        self.pool = Pool::open(url, caller).await?;
        self.resend().await
    }

    async fn resend(&mut self) -> Result<(), ClientError> {
        let used: Vec<_> = (0..self.partitions.len()).filter(|index| self.partitions[*index].is_used).collect();
        self.attach(&used).await?;
        for Partition { node, pending, .. } in &self.partitions {
            let Some(node) = node else { continue };
            for pending in pending {
                self.pool.to(node).await?.send_bytes(&pending.frame).await?;
            }
        }
        Ok(())
    }

    /// A batcher for this topic that puts up to `messages_max` messages into a batch.
    pub fn batcher(&self, messages_max: usize) -> Batcher {
        let mut batcher =
            Batcher::new(self.partitions.len(), self.first_partition, messages_max, self.message_bytes_max);
        batcher.partitioner = batcher.partitioner.unless_kafka(self.is_kafka_topic);
        batcher
    }

    /// Creates the producer of the batch's partition, if there is none yet.
    ///
    /// # Errors
    /// If the partition rejects the producer or a connection is lost; then `reconnect` creates the producer.
    pub async fn prepare(&mut self, batch: &Batch) -> Result<(), ClientError> {
        if self.partitions[batch.partition].node.is_none() {
            // Doubles the number of producers: a short run loads few partitions, and a long one pauses only a few times.
            let total = self.partitions.len();
            let from_here = (batch.partition..total).chain(0..batch.partition);
            let mut unattached: Vec<_> = from_here.filter(|index| self.partitions[*index].node.is_none()).collect();
            unattached.truncate(total - unattached.len());
            Box::pin(self.attach(&unattached)).await?;
        }
        Ok(())
    }

    /// Sends a batch; [`Self::receipt`] reports its receipt.
    ///
    /// # Errors
    /// If [`Self::prepare`] fails, which drops the batch, or if the connection is lost; then `reconnect` resends it.
    pub async fn send(&mut self, batch: &Batch) -> Result<(), ClientError> {
        self.prepare(batch).await?;
        let partition = &mut self.partitions[batch.partition];
        let (Some(node), Some(sequence_id)) = (&partition.node, partition.next_sequence) else {
            return Err(ClientError::Closed);
        };
        let (count, body) = (batch.len(), batch.body(self.name.as_deref().unwrap_or_default(), sequence_id));
        let send = CommandSend {
            producer_id: batch.partition as u64,
            sequence_id,
            num_messages: i32::try_from(count).ok(),
            highest_sequence_id: (count > 1).then(|| sequence_id + count - 1),
            ..CommandSend::default()
        };
        let mut frame = BytesMut::with_capacity(body.len() + 64);
        encode_send_start(&send, body.len(), &mut frame);
        frame.extend_from_slice(&body);
        let (frame, numbers) = (frame.freeze(), batch.messages.iter().map(|message| message.number).collect());
        partition.next_sequence = Some(sequence_id + count);
        partition.pending.push_back(Pending { sequence_id, numbers, frame: frame.clone() });
        self.unconfirmed += count;
        self.unconfirmed_bytes += frame.len();
        self.pool.to(node).await?.send_bytes(&frame).await
    }

    /// Waits for the next receipt. Cancel-safe.
    ///
    /// # Errors
    /// [`ClientError::Refused`] if the server rejects a message; it is not resent.
    pub async fn receipt(&mut self) -> Result<Receipt, ClientError> {
        loop {
            match self.pool.next().await? {
                Incoming::Receipt { producer_id, sequence_id, id } => {
                    // A receipt for a batch that is no longer pending is a duplicate.
                    if let Some((topic, numbers)) = self.settle(producer_id, sequence_id) {
                        return Ok(Receipt { entry: MessageId::of_entry(&id.unwrap_or_default(), topic), numbers });
                    }
                }
                Incoming::SendError { producer_id, sequence_id, code, message } => {
                    self.settle(producer_id, sequence_id);
                    return Err(ClientError::Refused { code, message });
                }
                Incoming::Closed(_) => return Err(ClientError::Closed),
                Incoming::Message { .. } | Incoming::Other(_) => (),
            }
        }
    }

    /// Like [`Self::receipt`], but returns only the number of messages.
    pub async fn confirmed(&mut self) -> Result<u64, ClientError> {
        Ok(self.receipt().await?.numbers.len() as u64)
    }

    /// Removes a pending batch, and returns its partition and the numbers of its messages.
    fn settle(&mut self, producer_id: u64, sequence_id: u64) -> Option<(&TopicName, Vec<u64>)> {
        let Partition { topic, pending, .. } = self.partitions.get_mut(usize::try_from(producer_id).ok()?)?;
        let done = pending.remove(pending.iter().position(|pending| pending.sequence_id == sequence_id)?)?;
        self.unconfirmed -= done.numbers.len() as u64;
        self.unconfirmed_bytes -= done.frame.len();
        Some((topic, done.numbers))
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
