//! A producer for a topic or all its partitions.

use crate::connection::Handle;
use crate::error::Error;
use crate::lookup::Client;
use crate::transaction::Transaction;
use crate::{Position, encode, schema};
use base::TopicName;
use bytes::Bytes;
use functions::message::{Output, Schema};
use functions::spec::Batching;
use futures_util::future::try_join_all;
use std::collections::BTreeMap;
use tokio::sync::oneshot;
use wire::payload::Partitioner;
use wire::pulsar::base_command::Command;
use wire::pulsar::{CommandCloseProducer, CommandProducer, CommandSend, CompressionType, MessageMetadata};

const OPENED_AT_ONCE: usize = 32;
const CHUNKS_MAX: usize = 1000;
/// What a frame may have beyond the largest message, less the producer's own metadata.
const PADDING_BYTES: usize = 8 << 10;
/// The server's limits, less the properties that name the input.
const PROPERTIES_MAX: usize = 1022;
const PROPERTY_BYTES_MAX: usize = 62 << 10;

pub struct Receipt(oneshot::Receiver<Result<Position, Error>>);

impl Receipt {
    /// Waits until all entries are durable, and returns the position of the last. A quota can delay that for any time.
    pub async fn all(receipts: Vec<Self>) -> Result<Option<Position>, Error> {
        let mut last = None;
        for receipt in receipts {
            last = Some(receipt.0.await.map_err(|_| Error::failed("the producer is closed"))??);
        }
        Ok(last)
    }
}

/// The producer of one partition.
pub(crate) struct Producer {
    pub handle: Handle,
    pub topic: String,
    name: String,
    schema_version: Option<Bytes>,
    next_sequence: u64,
    message_bytes_max: usize,
}

impl Producer {
    pub(crate) async fn open(
        client: &Client,
        topic: String,
        name: Option<&str>,
        schema: Option<&Schema>,
    ) -> Result<Self, Error> {
        let handle = Handle::producer(client.owner(&topic).await?)?;
        let request = |request_id| CommandProducer {
            topic: topic.clone(),
            producer_id: handle.id,
            request_id,
            producer_name: name.map(str::to_owned),
            user_provided_producer_name: Some(name.is_some()),
            schema: schema.and_then(schema::to_wire),
            ..CommandProducer::default()
        };
        let Command::ProducerSuccess(created) = handle.connection.call(request).await? else {
            return Err(Error::unexpected());
        };
        let next_sequence = u64::try_from(created.last_sequence_id().saturating_add(1)).unwrap_or(0);
        let schema_version = created.schema_version.filter(|version| schema.is_some() && !version.is_empty());
        Ok(Self {
            message_bytes_max: handle.connection.message_bytes_max,
            handle,
            topic,
            name: created.producer_name,
            schema_version,
            next_sequence,
        })
    }

    /// Sends the messages in order, in as few entries as `batching` allows.
    pub(crate) fn send(
        &mut self,
        mut messages: &[Output],
        batching: &Batching,
        publish_time: u64,
        transaction: Option<&Transaction>,
    ) -> Vec<Receipt> {
        let mut metadata = MessageMetadata { publish_time, ..MessageMetadata::default() };
        (metadata.producer_name, metadata.schema_version) = (self.name.clone(), self.schema_version.clone());
        let codec = CompressionType::from_str_name(batching.compression).unwrap_or_default();
        let bytes_max = batching.bytes_max.min(self.message_bytes_max);
        let mut receipts = Vec::new();
        while let Some(first) = messages.first() {
            // The entry's metadata repeats the key of its first message.
            let mut bytes = first.key.as_ref().map_or(0, String::len);
            let fits = |message: &&Output| {
                bytes += message.bytes();
                bytes <= bytes_max
                    && message.deliver_at_ms == 0
                    && (!batching.by_key || batch_key(message) == batch_key(first))
            };
            let batch;
            (batch, messages) =
                messages.split_at(messages.iter().take(batching.messages_max).take_while(fits).count().max(1));
            match first.value.as_ref().filter(|value| {
                first.is_copy && first.bytes() > self.message_bytes_max && value.len() > self.message_bytes_max / 2
            }) {
                Some(value) => receipts.extend(self.send_chunks(first, value, metadata.clone(), transaction)),
                None => receipts.push(self.send_entry(batch, metadata.clone(), codec, transaction)),
            }
        }
        receipts
    }

    fn send_chunks(
        &mut self,
        message: &Output,
        value: &Bytes,
        mut metadata: MessageMetadata,
        transaction: Option<&Transaction>,
    ) -> Vec<Receipt> {
        let chunks = value.chunks((self.message_bytes_max / 2).max(1));
        metadata.uuid = Some(format!("{}-{}", self.name, self.next_sequence));
        (metadata.num_chunks_from_msg, metadata.total_chunk_msg_size) =
            (Some(chunks.len() as i32), Some(value.len() as i32));
        metadata.uncompressed_size = Some(value.len() as u32);
        let send = |(index, chunk)| {
            let part = Output { value: Some(value.slice_ref(chunk)), ..message.clone() };
            self.send_entry(
                &[part],
                MessageMetadata { chunk_id: Some(index), ..metadata.clone() },
                CompressionType::None,
                transaction,
            )
        };
        (0..).zip(chunks).map(send).collect()
    }

    fn send_entry(
        &mut self,
        batch: &[Output],
        metadata: MessageMetadata,
        codec: CompressionType,
        transaction: Option<&Transaction>,
    ) -> Receipt {
        let (txnid_most_bits, txnid_least_bits) = transaction.map(|transaction| transaction.id).unzip();
        let sequence_id = self.next_sequence;
        self.next_sequence += batch.len() as u64;
        let send = CommandSend {
            producer_id: self.handle.id,
            sequence_id,
            num_messages: Some(batch.len() as i32),
            highest_sequence_id: Some(self.next_sequence - 1),
            txnid_least_bits,
            txnid_most_bits,
            is_chunk: metadata.chunk_id.map(|_| true),
            ..CommandSend::default()
        };
        let (reply, receipt) = oneshot::channel();
        self.handle.publish(
            sequence_id,
            encode::frame(&send, MessageMetadata { sequence_id, ..metadata }, batch, codec),
            reply,
        );
        Receipt(receipt)
    }
}

/// A named producer of one partition, whose caller chooses increasing sequence IDs for the server's deduplication.
pub struct SequencedProducer(Producer);

impl SequencedProducer {
    pub async fn open(
        client: &Client,
        partition: &TopicName,
        name: &str,
        schema: Option<&Schema>,
    ) -> Result<Self, Error> {
        Producer::open(client, partition.to_string(), Some(name), schema).await.map(Self)
    }

    pub fn name(&self) -> &str {
        &self.0.name
    }

    pub fn entry_bytes_max(&self) -> usize {
        self.0.message_bytes_max + PADDING_BYTES
    }

    pub fn has_stored(&self, sequence_id: u64) -> bool {
        sequence_id < self.0.next_sequence
    }

    /// Stores the messages as one entry, in which the last has this sequence ID.
    pub async fn send(&mut self, messages: &[Output], last_sequence_id: u64) -> Result<(), Error> {
        if messages.is_empty() {
            return Ok(());
        }
        self.0.next_sequence = last_sequence_id.saturating_sub(messages.len() as u64 - 1);
        let metadata = MessageMetadata {
            publish_time: client::clock::wall_ms(),
            producer_name: self.0.name.clone(),
            schema_version: self.0.schema_version.clone(),
            ..MessageMetadata::default()
        };
        Receipt::all(vec![self.0.send_entry(messages, metadata, CompressionType::None, None)]).await.map(drop)
    }

    /// Waits until the name is free.
    pub async fn close(self) -> Result<(), Error> {
        let Handle { connection, id } = &self.0.handle;
        connection
            .call(|request_id| CommandCloseProducer { producer_id: *id, request_id, ..Default::default() })
            .await
            .map(drop)
    }
}

/// What a Key_Shared subscription dispatches by.
fn batch_key(message: &Output) -> Option<&[u8]> {
    message.ordering_key.as_deref().or_else(|| message.key.as_deref().map(str::as_bytes))
}

/// Collects messages by partition until [`Self::flush`].
pub struct Publisher {
    producers: Vec<Producer>,
    queued: BTreeMap<usize, Vec<Output>>,
    /// The partition of messages without a key; it advances with each flush.
    round_robin: usize,
    partitioner: Partitioner,
    topic: TopicName,
    delay_ms_max: u64,
}

impl Publisher {
    pub async fn open(client: &Client, topic: &TopicName, schema: Option<&Schema>) -> Result<Self, Error> {
        let mut producers = Vec::new();
        let (topics, partitioner) = client.routing(topic).await?;
        for partitions in topics.chunks(OPENED_AT_ONCE) {
            let opening =
                partitions.iter().map(|partition| Producer::open(client, partition.to_string(), None, schema));
            producers.extend(try_join_all(opening).await?);
        }
        let round_robin = client::clock::wall_us() as usize % producers.len();
        Ok(Self {
            producers,
            queued: BTreeMap::new(),
            round_robin,
            partitioner,
            topic: topic.clone(),
            delay_ms_max: u64::MAX,
        })
    }

    pub async fn has_all_partitions(&self, client: &Client) -> Result<bool, Error> {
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
        self.producers.iter().all(|producer| producer.handle.can_publish())
    }

    /// # Errors
    /// The server would refuse the message.
    pub fn check(&self, message: &Output) -> Result<(), String> {
        let Producer { topic, message_bytes_max, .. } = &self.producers[0];
        let (limit, value) = (*message_bytes_max, message.value.as_ref().map_or(0, Bytes::len));
        if message.deliver_at_ms > 0
            && message.deliver_at_ms.saturating_sub(client::clock::wall_ms()) > self.delay_ms_max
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
    pub fn queue(&mut self, message: Output) {
        let partition = match &message.key {
            Some(key) if message.key_is_binary => self.partitioner.partition_of_base64(key, self.producers.len()),
            Some(key) if self.producers.len() > 1 => self.partitioner.partition(key, self.producers.len()),
            _ => self.round_robin,
        };
        self.queued.entry(partition).or_default().push(message);
    }

    /// The partitions that the next flush adds to a transaction.
    pub fn queued_partitions(&self) -> impl Iterator<Item = String> {
        self.queued.keys().filter(|_| self.topic.is_persistent()).map(|index| self.producers[*index].topic.clone())
    }

    pub fn flush(&mut self, batching: &Batching, transaction: Option<&Transaction>) -> Vec<Receipt> {
        let (transaction, mut receipts) = (transaction.filter(|_| self.topic.is_persistent()), Vec::new());
        self.round_robin = (self.round_robin + usize::from(!self.queued.is_empty())) % self.producers.len();
        for (index, mut messages) in std::mem::take(&mut self.queued) {
            if batching.by_key {
                messages.sort_by(|a, b| batch_key(a).cmp(&batch_key(b)));
            }
            receipts.extend(self.producers[index].send(&messages, batching, client::clock::wall_ms(), transaction));
        }
        receipts
    }
}
