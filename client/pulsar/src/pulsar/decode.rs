//! Turns entries into messages: joins chunks, decompresses, and splits batches.

use super::Position;
use super::duplicates::CompletedMessages;
use super::encode::in_log;
use super::inbox::Delivery;
use super::settings::Mode;
use crate::error::ClientError;
use crate::notice::Notice;
use bytes::Bytes;
use entry::batch::Batch;
use entry::chunks::{ChunkedMessage, Joiner};
use entry::compression::{DECOMPRESSED_BYTES_MAX, decompress_within};
use entry::message::{Message, MessageId, Properties};
use std::collections::VecDeque;
use std::sync::Arc;
use wire::payload::PayloadView;
use wire::pulsar::{KeyValue, MessageMetadata, SingleMessageMetadata};

/// A message whose first chunk is this much older than the current entry counts as abandoned.
const INCOMPLETE_AGE_MAX_MS: u64 = 600_000;

/// One consumer's limits on chunked messages.
struct ChunkLimits {
    /// Of one message, also after decompression.
    message_bytes: usize,
    incomplete_messages: usize,
    /// Of all incomplete messages, with their bookkeeping.
    incomplete_bytes: usize,
}

impl ChunkLimits {
    fn of(mode: Mode) -> Self {
        match mode {
            Mode::Tool => Self { message_bytes: 256 << 20, incomplete_messages: 1000, incomplete_bytes: 256 << 20 },
            // Tenants share the worker's memory. The total is four of the largest messages, and 1 MiB for bookkeeping.
            Mode::Worker => Self { message_bytes: 32 << 20, incomplete_messages: 100, incomplete_bytes: 129 << 20 },
        }
    }
}

pub struct Received {
    pub message: Message,
    pub ticket: Ticket,
}

/// What acknowledges a message.
#[derive(Clone, Debug)]
pub struct Ticket {
    pub(super) entry: Arc<Entry>,
    pub(super) index: u32,
    pub(super) ends_entry: bool,
}

impl Ticket {
    /// The index of its partition among those of the consumer.
    pub fn partition(&self) -> usize {
        self.entry.partition
    }

    /// `None` unless the consumer has requested heads, and the server is a Meridian that sends them.
    pub fn stored(&self) -> Option<Stored> {
        self.entry.stored.map(|first| Stored { offset: first.offset + u64::from(self.index), ..first })
    }

    /// Why a lenient consumer could not read the entry. The message's value is then the whole entry.
    pub fn defect(&self) -> Option<&str> {
        self.entry.defect.as_deref()
    }

    pub fn producer_name(&self) -> &str {
        &self.entry.producer_name
    }

    pub fn redeliveries(&self) -> u32 {
        self.entry.redeliveries
    }

    /// Unix milliseconds; 0 if the message is not delayed. Only a shared subscription waits for this time.
    pub fn deliver_at_ms(&self) -> u64 {
        self.entry.deliver_at_ms
    }

    pub fn schema_version(&self) -> Option<&[u8]> {
        self.entry.schema_version.as_deref()
    }

    /// Whether the consumer returns no further message of this entry.
    pub fn ends_entry(&self) -> bool {
        self.ends_entry
    }
}

/// Where and when this region has stored a message.
#[derive(Clone, Copy, Debug, Default)]
pub struct Stored {
    /// As Kafka clients see it.
    pub offset: u64,
    pub time_ms: u64,
    pub position: Position,
    /// The entry's position in the region where it was published, which names it in all regions (ADR 0016).
    pub origin: Position,
    /// The first entry that later messages need: the next one, or an earlier chunk.
    pub resume_at: Position,
    pub is_kafka: bool,
}

impl Stored {
    /// The entries of one origin region have the same order in all regions.
    pub fn origin_region(&self) -> u8 {
        base::LedgerId(self.origin.0).region().0
    }
}

impl Received {
    /// A message that is an entry of its own, and comes from no consumer.
    pub fn detached(message: Message, stored: Stored) -> Self {
        let entry = Arc::new(Entry { stored: Some(stored), messages: 1, ..Entry::default() });
        Self { message, ticket: Ticket { entry, index: 0, ends_entry: true } }
    }
}

/// What the messages of an entry have in common.
#[derive(Clone, Debug, Default)]
pub(super) struct Entry {
    pub partition: usize,
    pub position: Position,
    pub messages: u32,
    pub producer_name: String,
    pub redeliveries: u32,
    pub deliver_at_ms: u64,
    pub earlier_chunks: Vec<Position>,
    pub schema_version: Option<Bytes>,
    /// Of the first message.
    pub stored: Option<Stored>,
    pub defect: Option<String>,
}

/// The entry of a chunk.
struct Chunk {
    /// Counts the chunks of all partitions, in order of arrival.
    number: u64,
    topic: Arc<str>,
    id: MessageId,
    stored: Option<Stored>,
}

impl Chunk {
    fn note_skipped(&self, reason: &str) {
        let Self { id, topic, .. } = self;
        Notice::Note(&format!("chunked message {id} of {topic} is skipped and not acknowledged: {reason}")).emit();
    }
}

pub(super) enum Unreadable {
    Encrypted,
    TooLarge,
    Corrupt(String),
}

impl Unreadable {
    fn reason(self, mode: Mode) -> String {
        match self {
            Self::Encrypted => "it is encrypted end to end".to_owned(),
            Self::TooLarge => format!("its chunks have more than {} MiB", ChunkLimits::of(mode).message_bytes >> 20),
            Self::Corrupt(reason) => reason,
        }
    }

    pub(super) fn into_error(self, Message { id, topic, .. }: &Message, mode: Mode) -> ClientError {
        let remedy = if mode == Mode::Worker { "; drop it with `meridian admin topics skip`" } else { "" };
        match (self, mode) {
            (Self::Encrypted, Mode::Tool) => ClientError::Unsupported("reading encrypted messages".to_owned()),
            (Self::TooLarge, Mode::Tool) => ClientError::Unsupported(format!(
                "reading a chunked message of over {} MiB ({id} of {topic})",
                ChunkLimits::of(mode).message_bytes >> 20
            )),
            (other, _) => format!("message {id} of {topic} cannot be read: {}{remedy}", other.reason(mode)).into(),
        }
    }
}

#[derive(Default)]
pub(super) struct Decoder {
    mode: Mode,
    /// By partition and UUID.
    chunks: Joiner<(usize, String), Chunk>,
    chunks_seen: u64,
    completed: CompletedMessages,
    /// The last decoded entry repeats a chunk of a completed message, as a producer does after a reconnect.
    pub was_resent_chunk: bool,
    pub has_heads: bool,
    pub is_lenient: bool,
}

impl Decoder {
    pub(super) fn new(mode: Mode) -> Self {
        Self { mode, ..Self::default() }
    }

    pub(super) fn has_seen_chunks(&self) -> bool {
        self.chunks_seen > 0
    }

    /// Appends the unacknowledged messages of an entry, and returns their size. `template` has the topic and the entry's ID.
    pub(super) fn decode(
        &mut self,
        delivery: &Delivery,
        template: &Message,
        out: &mut VecDeque<Received>,
    ) -> Result<usize, Unreadable> {
        let mut template = template.clone();
        let mut body = delivery.body.clone();
        let partition = delivery.partition;
        let position = (template.id.ledger, template.id.entry);
        let redeliveries = delivery.command.redelivery_count();
        let mut entry = Entry { partition, position, redeliveries, messages: 1, ..Entry::default() };
        if self.has_heads
            && let Some((head, origin, rest)) = entry::with_head::split(&delivery.body)
        {
            let position = in_log(position.0, position.1);
            template.origin = (!origin.is_empty()).then(|| origin.into());
            body = rest;
            let origin = head.origin.map_or(position, |at| (at.position.ledger.0, at.position.entry.0.cast_unsigned()));
            let offset = head.first_index();
            let time_ms = head.broker_timestamp_ms;
            entry.stored = Some(Stored {
                offset,
                time_ms,
                position,
                origin,
                resume_at: (position.0, position.1 + 1),
                is_kafka: head.format == entry::EntryFormat::Kafka,
            });
        }
        self.was_resent_chunk = false;
        let before = out.len();
        let bytes = match self.unpack(entry.clone(), &body, &delivery.command.ack_set, &template, out) {
            Err(defect) if self.is_lenient => {
                let entry = self.share(Entry { defect: Some(defect.reason(self.mode)), ..entry });
                let message = Message { value: Some(body), ..template };
                out.truncate(before);
                out.push_back(Received { message, ticket: Ticket { entry, index: 0, ends_entry: false } });
                delivery.body.len()
            }
            unpacked => unpacked?,
        };
        out.back_mut().into_iter().for_each(|last| last.ticket.ends_entry = true);
        Ok(bytes)
    }

    fn share(&self, mut entry: Entry) -> Arc<Entry> {
        if let Some(stored) = &mut entry.stored {
            let incomplete = self.chunks.incomplete().iter();
            let begun = incomplete
                .filter(|((partition, _), message)| *partition == entry.partition && message.has_first_chunk());
            let starts = begun.filter_map(|(_, message)| message.entries[0].stored);
            let open = starts.filter(|first| first.time_ms + INCOMPLETE_AGE_MAX_MS > stored.time_ms);
            stored.resume_at = open.map(|first| first.position).min().unwrap_or(stored.resume_at);
        }
        Arc::new(entry)
    }

    fn unpack(
        &mut self,
        mut entry: Entry,
        body: &Bytes,
        unacked: &[i64],
        template: &Message,
        out: &mut VecDeque<Received>,
    ) -> Result<usize, Unreadable> {
        let PayloadView { mut metadata, mut payload, .. } =
            PayloadView::parse(body).map_err(|error| Unreadable::Corrupt(error.to_string()))?;
        if !metadata.encryption_keys.is_empty() {
            return Err(Unreadable::Encrypted);
        }
        entry.messages = metadata.num_messages_in_batch().unsigned_abs();
        entry.deliver_at_ms = u64::try_from(metadata.deliver_at_time()).unwrap_or(0);
        entry.schema_version = metadata.schema_version.take().filter(|version| !version.is_empty());
        let origin = template.origin.clone().or_else(|| metadata.replicated_from.take().map(Arc::from));
        entry.producer_name = std::mem::take(&mut metadata.producer_name);
        let mut limit = DECOMPRESSED_BYTES_MAX;
        if metadata.num_chunks_from_msg() > 1 {
            let Some(whole) = self.join(&entry, template, &metadata, &payload)? else { return Ok(0) };
            entry.earlier_chunks = whole.entries.iter().map(|chunk| (chunk.id.ledger, chunk.id.entry)).collect();
            payload = whole.payload();
            limit = ChunkLimits::of(self.mode).message_bytes;
        }
        let payload = decompress_within(metadata.compression(), &payload, metadata.uncompressed_size(), limit)
            .map_err(Unreadable::Corrupt)?;
        let entry = self.share(entry);
        let bytes = payload.len();
        let publish_time_ms = metadata.publish_time;
        let mut push = |batch_index: i32, single: SingleMessageMetadata, value: Bytes| {
            let message = Message {
                topic: Arc::clone(&template.topic),
                id: MessageId { batch_index, ..template.id },
                key_is_binary: single.partition_key_b64_encoded(),
                value: (!single.null_value()).then_some(value),
                publish_time_ms,
                event_time_ms: single.event_time(),
                key: single.partition_key,
                ordering_key: single.ordering_key,
                properties: pairs(single.properties),
                schema: None,
                origin: origin.clone(),
            };
            let index = batch_index.max(0).cast_unsigned();
            out.push_back(Received { message, ticket: Ticket { entry: Arc::clone(&entry), index, ends_entry: false } });
        };
        match metadata.num_messages_in_batch {
            None => push(-1, as_single(metadata), payload),
            Some(0) => (),
            Some(size) => {
                let mut batch = Batch::new(payload, size, unacked.to_vec()).map_err(Unreadable::Corrupt)?;
                if self.mode == Mode::Worker {
                    batch.limit_properties();
                }
                while let Some(next) = batch.next() {
                    match next {
                        Ok((index, message)) => push(index.cast_signed(), message.metadata, message.payload),
                        // Bytes after the last message are ignored.
                        Err(_) if batch.is_done() => break,
                        Err(reason) => return Err(Unreadable::Corrupt(reason)),
                    }
                }
            }
        }
        Ok(bytes)
    }

    /// Chunks that are dropped here stay unacknowledged, and are delivered to the next consumer.
    fn join(
        &mut self,
        entry: &Entry,
        template: &Message,
        metadata: &MessageMetadata,
        payload: &[u8],
    ) -> Result<Option<ChunkedMessage<Chunk>>, Unreadable> {
        self.chunks_seen += 1;
        let limits = ChunkLimits::of(self.mode);
        // The worker goes by the bytes that arrive, so that an abandoned or partly skipped message does not stop it.
        let declared_bytes = usize::try_from(metadata.total_chunk_msg_size()).unwrap_or(0);
        if self.mode == Mode::Tool && declared_bytes > limits.message_bytes {
            return Err(Unreadable::TooLarge);
        }
        let key = (entry.partition, metadata.uuid().to_owned());
        let chunk = Chunk {
            number: self.chunks_seen,
            topic: Arc::clone(&template.topic),
            id: template.id,
            stored: entry.stored,
        };
        if metadata.chunk_id() == 0 {
            // Earlier chunks may belong to another message with the same UUID.
            self.chunks.restart(&key);
            self.completed.remove(&key);
        } else if !self.chunks.incomplete().contains_key(&key) {
            if self.completed.is_complete_before(&key, entry.position) {
                self.was_resent_chunk = true;
                return Ok(None);
            }
            chunk.note_skipped("its first chunk was not delivered");
        }
        let can_complete =
            metadata.chunk_id() == 0 || self.chunks.incomplete().get(&key).is_some_and(ChunkedMessage::has_first_chunk);
        // A slice would keep the socket's whole buffer in memory.
        let payload = if can_complete { Bytes::copy_from_slice(payload) } else { Bytes::new() };
        let whole = self.chunks.add(key.clone(), chunk, metadata, payload);
        let message = whole.as_ref().or_else(|| self.chunks.incomplete().get(&key));
        if message.is_some_and(|message| message.payload_bytes() > limits.message_bytes) {
            self.chunks.remove(&key);
            return Err(Unreadable::TooLarge);
        }
        while self.chunks.incomplete().len() > limits.incomplete_messages || self.bytes() > limits.incomplete_bytes {
            let latest_chunks = self.chunks.incomplete().values().filter_map(|message| message.entries.last());
            let oldest = latest_chunks.map(|chunk| chunk.number).min();
            let dropped = self.chunks.expire(|chunk| Some(chunk.number) == oldest);
            if oldest == Some(self.chunks_seen) {
                return Err(Unreadable::TooLarge);
            }
            dropped[0].note_skipped("too many chunked messages are incomplete");
        }
        if whole.is_some() {
            self.completed.insert(key, entry.position);
        }
        Ok(whole)
    }

    pub(super) fn bytes(&self) -> usize {
        self.chunks.bytes()
    }
}

fn as_single(metadata: MessageMetadata) -> SingleMessageMetadata {
    let MessageMetadata {
        properties,
        partition_key,
        partition_key_b64_encoded,
        event_time,
        ordering_key,
        null_value,
        ..
    } = metadata;
    SingleMessageMetadata {
        properties,
        partition_key,
        partition_key_b64_encoded,
        event_time,
        ordering_key,
        null_value,
        ..Default::default()
    }
}

fn pairs(properties: Vec<KeyValue>) -> Properties {
    properties.into_iter().map(|KeyValue { key, value }| (key, value)).collect()
}
