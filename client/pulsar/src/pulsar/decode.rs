//! Turns entries into messages: joins chunks, decompresses, and splits batches.

use crate::Position;
use crate::encode::in_log;
use crate::inbox::Delivery;
use bytes::Bytes;
use entry::compression::{DECOMPRESSED_BYTES_MAX, decompress};
use functions::message::{Message, MessageId, Properties};
use std::collections::VecDeque;
use std::sync::Arc;
use wire::payload::{BatchView, PayloadView};
use wire::pulsar::{KeyValue, MessageMetadata, SingleMessageMetadata};

const INCOMPLETE_MAX: usize = 100;
/// A message whose first chunk is this much older than the current entry counts as abandoned.
const INCOMPLETE_AGE_MAX_MS: u64 = 600_000;
const METADATA_BYTES_MAX: usize = 1 << 20;
const BATCH_PROPERTIES_MAX: usize = 1_000_000;

pub struct Received {
    pub message: Message,
    pub ticket: Ticket,
}

/// What acknowledges a message.
#[derive(Clone, Debug)]
pub struct Ticket {
    pub(crate) entry: Arc<Entry>,
    pub(crate) index: u32,
    pub(crate) ends_entry: bool,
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
pub(crate) struct Entry {
    pub partition: usize,
    pub position: Position,
    pub messages: u32,
    pub earlier_chunks: Vec<Position>,
    pub schema_version: Option<Bytes>,
    /// Of the first message.
    pub stored: Option<Stored>,
    pub defect: Option<String>,
}

#[derive(Default)]
struct Incomplete {
    key: (usize, String),
    first: Option<Stored>,
    next_chunk: i32,
    payload: Vec<u8>,
    positions: Vec<Position>,
}

#[derive(Default)]
pub(crate) struct Decoder {
    incomplete: VecDeque<Incomplete>,
    pub has_seen_chunks: bool,
    pub has_heads: bool,
    pub is_lenient: bool,
}

impl Decoder {
    /// Appends the unacknowledged messages of an entry, and returns their size. `template` has the topic and the entry's ID.
    pub(crate) fn decode(
        &mut self,
        delivery: &Delivery,
        template: &Message,
        out: &mut VecDeque<Received>,
    ) -> Result<usize, String> {
        let (mut template, mut body) = (template.clone(), delivery.body.clone());
        let (partition, position) = (delivery.partition, (template.id.ledger, template.id.entry));
        let mut entry = Entry { partition, position, messages: 1, ..Entry::default() };
        if self.has_heads
            && let Some((head, origin, rest)) = entry::with_head::split(&delivery.body)
        {
            let position = in_log(position.0, position.1);
            (template.origin, body) = ((!origin.is_empty()).then(|| origin.into()), rest);
            let origin = head.origin.map_or(position, |at| (at.position.ledger.0, at.position.entry.0.cast_unsigned()));
            let (offset, time_ms) = (head.first_index(), head.broker_timestamp_ms);
            entry.stored = Some(Stored {
                offset,
                time_ms,
                position,
                origin,
                resume_at: (position.0, position.1 + 1),
                is_kafka: head.format == entry::EntryFormat::Kafka,
            });
        }
        let before = out.len();
        let bytes = match self.unpack(entry.clone(), &body, &delivery.command.ack_set, &template, out) {
            Err(reason) if self.is_lenient => {
                let entry = self.share(Entry { defect: Some(reason), ..entry });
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
            let begun = self.incomplete.iter().filter(|one| one.key.0 == entry.partition && one.next_chunk > 0);
            let open =
                begun.filter_map(|one| one.first).filter(|at| at.time_ms + INCOMPLETE_AGE_MAX_MS > stored.time_ms);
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
    ) -> Result<usize, String> {
        let PayloadView { mut metadata, mut payload, .. } =
            PayloadView::parse(body).map_err(|error| error.to_string())?;
        if !metadata.encryption_keys.is_empty() {
            return Err("it is encrypted end to end".to_owned());
        }
        entry.messages = metadata.num_messages_in_batch().unsigned_abs();
        entry.schema_version = metadata.schema_version.take().filter(|version| !version.is_empty());
        let origin = template.origin.clone().or_else(|| metadata.replicated_from.take().map(Arc::from));
        if metadata.num_chunks_from_msg() > 1 {
            let Some(whole) = self.join(&entry, &metadata, &payload)? else { return Ok(0) };
            (payload, entry.earlier_chunks) = (whole.payload.into(), whole.positions);
        }
        let payload = decompress(metadata.compression(), &payload, metadata.uncompressed_size())?;
        let (entry, bytes, publish_time_ms) = (self.share(entry), payload.len(), metadata.publish_time);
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
            out.push_back(Received {
                message,
                ticket: Ticket {
                    entry: Arc::clone(&entry),
                    index: batch_index.max(0).cast_unsigned(),
                    ends_entry: false,
                },
            });
        };
        if metadata.num_messages_in_batch.is_none() {
            push(-1, as_single(metadata), payload);
            return Ok(bytes);
        }
        let (mut batch, mut offset, mut properties) = (BatchView::new(payload.clone(), entry.messages), 0, 0);
        for index in 0..entry.messages as usize {
            // The server cannot check the properties in a compressed batch, and decoded ones take many times their size.
            let metadata_bytes = payload[offset..].first_chunk().map_or(0, |size| u32::from_be_bytes(*size) as usize);
            if metadata_bytes > METADATA_BYTES_MAX || properties > BATCH_PROPERTIES_MAX {
                return Err("its batch has too many properties".to_owned());
            }
            let Some(message) = batch.next().transpose().map_err(|error| error.to_string())? else { break };
            offset += 4 + metadata_bytes + message.payload.len();
            properties += message.metadata.properties.len();
            let is_unacked = unacked.get(index / 64).map_or(unacked.is_empty(), |word| word >> (index % 64) & 1 == 1);
            if is_unacked && !message.metadata.compacted_out() {
                push(index as i32, message.metadata, message.payload);
            }
        }
        Ok(bytes)
    }

    /// Chunks that are dropped here stay unacknowledged, and are delivered to the next consumer.
    fn join(&mut self, entry: &Entry, metadata: &MessageMetadata, chunk: &[u8]) -> Result<Option<Incomplete>, String> {
        self.has_seen_chunks = true;
        let key = (entry.partition, metadata.uuid().to_owned());
        let found = self.incomplete.iter().position(|message| message.key == key);
        let mut message = found.and_then(|at| self.incomplete.remove(at)).unwrap_or_else(|| Incomplete {
            key,
            first: entry.stored,
            ..Incomplete::default()
        });
        // Any other chunk is one that the producer sent twice.
        if metadata.chunk_id() == message.next_chunk {
            message.payload.extend_from_slice(chunk);
            message.next_chunk += 1;
        }
        if message.payload.len() + size_of_val(&message.positions[..]) > DECOMPRESSED_BYTES_MAX {
            return Err(format!("its chunks have more than {} MiB", DECOMPRESSED_BYTES_MAX >> 20));
        }
        if message.next_chunk == metadata.num_chunks_from_msg() {
            return Ok(Some(message));
        }
        message.positions.push(entry.position);
        self.incomplete.push_back(message);
        while self.incomplete.len() > INCOMPLETE_MAX || self.bytes() > 4 * DECOMPRESSED_BYTES_MAX {
            self.incomplete.pop_front();
        }
        Ok(None)
    }

    pub(crate) fn bytes(&self) -> usize {
        self.incomplete.iter().map(|message| message.payload.len()).sum()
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
