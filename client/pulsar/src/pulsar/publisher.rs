//! A producer for a topic or all its partitions.

use super::lookup::{Client, Layout};
use super::producer::{PADDING_BYTES, Producer, Receipt, batch_key};
use super::transaction::Transaction;
use crate::error::ClientError;
use base::TopicName;
use bytes::Bytes;
use entry::message::{Batching, Outgoing, Schema};
use futures_util::future::try_join_all;
use std::collections::BTreeMap;
use wire::payload::Partitioner;

const OPENED_AT_ONCE: usize = 32;
const CHUNKS_MAX: usize = 1000;
/// The server's limits, less the properties that name the input.
const PROPERTIES_MAX: usize = 1022;
const PROPERTY_BYTES_MAX: usize = 62 << 10;

/// Such a message keeps its place among all others: it may be a table's truncation, or the update of a row's key.
fn may_affect_other_keys(message: &Outgoing) -> bool {
    batch_key(message).is_none() || message.properties.iter().any(|(name, _)| name.starts_with("__debezium."))
}

/// Collects messages by partition until [`Self::flush`].
pub struct Publisher {
    producers: Vec<Producer>,
    queued: BTreeMap<usize, Vec<Outgoing>>,
    /// The partition of messages without a key; it advances with each flush.
    round_robin: usize,
    partitioner: Partitioner,
    topic: TopicName,
    delay_ms_max: u64,
}

impl Publisher {
    pub async fn open(client: &Client, topic: &TopicName, schema: Option<&Schema>) -> Result<Self, ClientError> {
        let mut producers = Vec::new();
        let Layout { topics, partitioner, .. } = client.layout(&topic.to_string(), true).await?;
        for partitions in topics.chunks(OPENED_AT_ONCE) {
            let opening =
                partitions.iter().map(|partition| Producer::open(client, partition.to_string(), None, schema));
            producers.extend(try_join_all(opening).await?);
        }
        let round_robin = crate::clock::wall_us() as usize % producers.len();
        Ok(Self {
            producers,
            queued: BTreeMap::new(),
            round_robin,
            partitioner,
            topic: topic.clone(),
            delay_ms_max: u64::MAX,
        })
    }

    pub async fn has_all_partitions(&self, client: &Client) -> Result<bool, ClientError> {
        let is_partitioned = self.producers[0].topic != self.topic.to_string();
        Ok(!is_partitioned || client.partitions(&self.topic).await?.len() == self.producers.len())
    }

    /// Applies the limits of the topic's policies, which the protocol does not report.
    pub fn restrict(&mut self, message_bytes_max: u64, delay_ms_max: u64) {
        self.producers
            .iter_mut()
            .for_each(|one| one.message_bytes_max = one.message_bytes_max.min(message_bytes_max as usize));
        self.delay_ms_max = delay_ms_max;
    }

    pub fn is_open(&self) -> bool {
        self.producers.iter().all(Producer::is_open)
    }

    /// # Errors
    /// The server would refuse the message.
    pub fn check(&self, message: &Outgoing) -> Result<(), String> {
        let Producer { topic, message_bytes_max, .. } = &self.producers[0];
        let limit = *message_bytes_max;
        let value = message.value.as_ref().map_or(0, Bytes::len);
        if message.deliver_at_ms > 0
            && message.deliver_at_ms.saturating_sub(crate::clock::wall_ms()) > self.delay_ms_max
        {
            return Err(format!("a message for {topic} is delayed by more than its limit of {} ms", self.delay_ms_max));
        }
        let part = if message.is_copy && value / CHUNKS_MAX < limit / 2 { value.min(limit / 2) } else { value };
        if part > limit || message.bytes() - value + part > limit + PADDING_BYTES {
            return Err(format!(
                "a message of {} bytes is too large for {topic}: the limit is {limit}",
                message.bytes()
            ));
        }
        let property_bytes: usize = message.properties.iter().map(|(key, value)| 12 + key.len() + value.len()).sum();
        if message.properties.len() > PROPERTIES_MAX || property_bytes > PROPERTY_BYTES_MAX {
            return Err(format!(
                "a message for {topic} has more than {PROPERTIES_MAX} properties, or more than 62 KiB of them"
            ));
        }
        Ok(())
    }

    /// Keys are routed as Pulsar's Java client does by default, or as Kafka's if a Kafka client created the topic.
    pub fn queue(&mut self, message: Outgoing) {
        let partition = match &message.key {
            Some(key) if message.key_is_binary => self.partitioner.partition_of_base64(key, self.producers.len()),
            Some(key) if self.producers.len() > 1 => self.partitioner.partition(key, self.producers.len()),
            _ => self.round_robin,
        };
        self.queued.entry(partition).or_default().push(message);
    }

    pub fn queue_for_every_partition(&mut self, message: &Outgoing) {
        for partition in 0..self.producers.len() {
            self.queued.entry(partition).or_default().push(message.clone());
        }
    }

    /// The messages that are not flushed, in the order of each partition.
    pub fn into_queued(self) -> impl Iterator<Item = Outgoing> {
        self.queued.into_values().flatten()
    }

    /// The partitions that the next flush adds to a transaction.
    pub fn queued_partitions(&self) -> impl Iterator<Item = String> {
        self.queued.keys().filter(|_| self.topic.is_persistent()).map(|index| self.producers[*index].topic.clone())
    }

    pub fn flush(&mut self, batching: &Batching, transaction: Option<&Transaction>) -> Vec<Receipt> {
        let transaction = transaction.filter(|_| self.topic.is_persistent());
        let mut receipts = Vec::new();
        self.round_robin = (self.round_robin + usize::from(!self.queued.is_empty())) % self.producers.len();
        for (index, mut messages) in std::mem::take(&mut self.queued) {
            if batching.by_key {
                for run in messages.split_mut(may_affect_other_keys) {
                    run.sort_by(|a, b| batch_key(a).cmp(&batch_key(b)));
                }
            }
            receipts.extend(self.producers[index].send(&messages, batching, crate::clock::wall_ms(), transaction));
        }
        receipts
    }
}
