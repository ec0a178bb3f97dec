//! The producer of one partition.

use super::connection::{Connection, Handle, HandleKind};
use super::encode::EncodedEntry;
use super::lookup::Client;
use super::transaction::Transaction;
use super::{Position, encode, schema};
use crate::error::ClientError;
use bytes::Bytes;
use entry::message::{Batching, Outgoing, Schema};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use tokio::sync::oneshot;
use wire::pulsar::base_command::Command;
use wire::pulsar::{CommandProducer, CommandSend, CompressionType, MessageMetadata};

/// What a frame may have beyond the largest message, less the producer's own metadata.
pub(super) const PADDING_BYTES: usize = 8 << 10;

/// Resolves to the position of an entry once that is durable.
#[derive(Debug)]
pub struct Receipt(oneshot::Receiver<Result<Position, ClientError>>);

impl Receipt {
    /// Waits until all entries are durable, and returns the position of the last. A quota can delay that for any time.
    pub async fn all(receipts: Vec<Self>) -> Result<Option<Position>, ClientError> {
        let mut last = None;
        for receipt in receipts {
            last = Some(receipt.await?);
        }
        Ok(last)
    }
}

impl Future for Receipt {
    type Output = Result<Position, ClientError>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        Pin::new(&mut self.0)
            .poll(cx)
            .map(|reply| reply.unwrap_or(Err(ClientError::Detached("the producer is closed"))))
    }
}

#[derive(Debug)]
pub struct Producer {
    handle: Handle,
    pub(super) topic: String,
    name: String,
    schema_version: Option<Bytes>,
    /// It starts after the last sequence ID that the server has stored for this name.
    pub next_sequence: u64,
    pub(super) message_bytes_max: usize,
}

impl Producer {
    /// Without a name, the server chooses one.
    pub async fn open(
        client: &Client,
        topic: String,
        name: Option<&str>,
        schema: Option<&Schema>,
    ) -> Result<Self, ClientError> {
        let connection = client.owner(&topic).await?;
        let producer_name = name.map(str::to_owned);
        let schema = schema.and_then(schema::to_wire);
        Self::create(&connection, CommandProducer { topic, producer_name, schema, ..Default::default() }).await
    }

    /// Creates the producer on this connection, without a lookup. The IDs of `command` are filled in.
    pub async fn create(connection: &Arc<Connection>, command: CommandProducer) -> Result<Self, ClientError> {
        let topic = command.topic.clone();
        let has_schema = command.schema.is_some();
        let user_provided_producer_name = Some(command.producer_name.is_some());
        let request = |producer_id, request_id| CommandProducer {
            producer_id,
            request_id,
            user_provided_producer_name,
            ..command
        };
        let (handle, response) = Handle::open(connection, HandleKind::Producer, request).await?;
        let Command::ProducerSuccess(created) = response else { return Err(ClientError::unexpected()) };
        Ok(Self {
            handle,
            topic,
            next_sequence: u64::try_from(created.last_sequence_id().saturating_add(1)).unwrap_or(0),
            name: created.producer_name,
            schema_version: created.schema_version.filter(|version| has_schema && !version.is_empty()),
            message_bytes_max: connection.message_bytes_max,
        })
    }

    pub fn connection(&self) -> &Arc<Connection> {
        &self.handle.connection
    }

    pub fn topic(&self) -> &str {
        &self.topic
    }

    pub fn name(&self) -> &str {
        &self.name
    }

    pub fn entry_bytes_max(&self) -> usize {
        self.message_bytes_max + PADDING_BYTES
    }

    pub fn is_open(&self) -> bool {
        self.handle.is_open()
    }

    /// Ready with the reason once the producer is closed.
    pub fn poll_closed(&self, cx: &Context<'_>) -> Poll<ClientError> {
        self.connection().routes().poll_closed(self.handle.id, cx)
    }

    /// Waits until the name is free.
    pub async fn close(self) -> Result<(), ClientError> {
        self.handle.close().await
    }

    /// Sends an encoded body unchanged, with the sequence IDs of `command`.
    pub fn send_body(&self, command: CommandSend, body: Bytes) -> Receipt {
        self.send_entry(&EncodedEntry { command, prefix: Vec::new(), payload: body })
    }

    /// Like [`Self::send_body`], for a caller that calls [`Connection::flush`] next. It does not wake the socket's task.
    pub fn queue_body(&self, command: CommandSend, body: Bytes) -> Receipt {
        self.queue_entry(&EncodedEntry { command, prefix: Vec::new(), payload: body })
    }

    pub(super) fn send_entry(&self, entry: &EncodedEntry) -> Receipt {
        let receipt = self.queue_entry(entry);
        self.connection().wake_writer();
        receipt
    }

    pub(super) fn queue_entry(&self, entry: &EncodedEntry) -> Receipt {
        let (reply, receipt) = oneshot::channel();
        self.handle.queue_entry(entry.command.sequence_id, entry.frame(self.handle.id), reply);
        Receipt(receipt)
    }

    /// Whether this sequence ID has been used under its name.
    pub fn has_stored(&self, sequence_id: u64) -> bool {
        sequence_id < self.next_sequence
    }

    /// Stores the messages as one entry, in which the last has this sequence ID.
    pub async fn send_sequenced(&mut self, messages: &[Outgoing], last_sequence_id: u64) -> Result<(), ClientError> {
        if messages.is_empty() {
            return Ok(());
        }
        self.next_sequence = last_sequence_id.saturating_sub(messages.len() as u64 - 1);
        let entry = self.encode_batch(messages);
        self.send_entry(&entry).await.map(drop)
    }

    /// One uncompressed entry with the next sequence IDs.
    pub(super) fn encode_batch(&mut self, messages: &[Outgoing]) -> EncodedEntry {
        self.encode(messages, self.metadata(crate::clock::wall_ms()), CompressionType::None, None)
    }

    fn metadata(&self, publish_time: u64) -> MessageMetadata {
        let producer_name = self.name.clone();
        let schema_version = self.schema_version.clone();
        MessageMetadata { publish_time, producer_name, schema_version, ..MessageMetadata::default() }
    }

    /// Sends the messages in order, in as few entries as `batching` allows.
    pub fn send(
        &mut self,
        mut messages: &[Outgoing],
        batching: &Batching,
        publish_time: u64,
        transaction: Option<&Transaction>,
    ) -> Vec<Receipt> {
        let codec = CompressionType::from_str_name(batching.compression).unwrap_or_default();
        let bytes_max = batching.bytes_max.min(self.message_bytes_max);
        let mut receipts = Vec::new();
        while let Some(first) = messages.first() {
            // The entry's metadata repeats the key of its first message.
            let mut bytes = first.key.as_ref().map_or(0, String::len);
            let fits = |message: &&Outgoing| {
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
                Some(value) => {
                    receipts.extend(self.send_chunks(first, value, self.metadata(publish_time), transaction))
                }
                None => {
                    let entry = self.encode(batch, self.metadata(publish_time), codec, transaction);
                    receipts.push(self.send_entry(&entry));
                }
            }
        }
        receipts
    }

    fn send_chunks(
        &mut self,
        message: &Outgoing,
        value: &Bytes,
        mut metadata: MessageMetadata,
        transaction: Option<&Transaction>,
    ) -> Vec<Receipt> {
        let chunks = value.chunks((self.message_bytes_max / 2).max(1));
        metadata.uuid = Some(format!("{}-{}", self.name, self.next_sequence));
        metadata.num_chunks_from_msg = Some(chunks.len() as i32);
        metadata.total_chunk_msg_size = Some(value.len() as i32);
        metadata.uncompressed_size = Some(value.len() as u32);
        let send = |(index, chunk)| {
            let part = Outgoing { value: Some(value.slice_ref(chunk)), ..message.clone() };
            let metadata = MessageMetadata { chunk_id: Some(index), ..metadata.clone() };
            let entry = self.encode(&[part], metadata, CompressionType::None, transaction);
            self.send_entry(&entry)
        };
        (0..).zip(chunks).map(send).collect()
    }

    fn encode(
        &mut self,
        batch: &[Outgoing],
        metadata: MessageMetadata,
        codec: CompressionType,
        transaction: Option<&Transaction>,
    ) -> EncodedEntry {
        let (txnid_most_bits, txnid_least_bits) = transaction.map(|transaction| transaction.id).unzip();
        let sequence_id = self.next_sequence;
        self.next_sequence += batch.len() as u64;
        let send = CommandSend {
            sequence_id,
            num_messages: Some(batch.len() as i32),
            highest_sequence_id: Some(self.next_sequence - 1),
            txnid_least_bits,
            txnid_most_bits,
            is_chunk: metadata.chunk_id.map(|_| true),
            ..CommandSend::default()
        };
        encode::entry(send, MessageMetadata { sequence_id, ..metadata }, batch, codec)
    }
}

/// What a Key_Shared subscription dispatches by.
pub(super) fn batch_key(message: &Outgoing) -> Option<&[u8]> {
    message.ordering_key.as_deref().or_else(|| message.key.as_deref().map(str::as_bytes))
}
