//! Unpacking of an entry into its messages.
//!
//! Batches are split and payloads decompressed. An entry that is encrypted, a chunk or corrupt is delivered as stored, with the
//! metadata that the client needs to decode it.
//!
//! **Out of scope**  Flow control ([`crate::consume`]).

use crate::id::{BatchIndex, MessageId};
use api::event::OwnedDelivery;
use api::request::AckedId;
use base::Position;
use bytes::Bytes;
use entry::batch::Batch;
use entry::compression::decompress_for_delivery;
use serde::Serialize;
use std::collections::BTreeMap;
use wire::payload::PayloadView;
use wire::pulsar::{EncryptionKeys, KeyValue, MessageMetadata};

/// One message for a client.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Message {
    pub id: MessageId,
    pub payload: Bytes,
    pub key: Option<String>,
    pub properties: BTreeMap<String, String>,
    pub publish_ms: u64,
    /// 0 when its producer gave none.
    pub event_ms: u64,
    pub redeliveries: u32,
    /// Set if the payload is delivered as stored.
    pub raw: Option<Box<RawPayloadInfo>>,
}

/// The metadata for decoding a payload, and why it was not decoded here.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct RawPayloadInfo {
    pub keys: Vec<EncryptionKeys>,
    pub param: Bytes,
    pub algorithm: String,
    pub compression: &'static str,
    pub uncompressed_size: u32,
    /// `None` for a single message.
    pub batch_size: Option<i32>,
    pub chunk: Option<Chunk>,
    /// `None` when the payload is encrypted or a chunk.
    pub error: Option<String>,
}

/// Identifies one chunk of a message that was split across several entries.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Chunk {
    /// The same for all chunks.
    pub uuid: String,
    /// From 0.
    pub index: i32,
    pub count: i32,
    /// The total size of all chunks.
    pub total_bytes: i32,
}

/// The messages of one entry that are still to be delivered.
#[derive(Debug)]
pub(crate) struct UnpackedEntry {
    position: Position,
    partition: i32,
    redeliveries: u32,
    metadata: MessageMetadata,
    rest: Rest,
}

#[derive(Debug)]
enum Rest {
    One(Box<Message>),
    Batch(Batch),
    Nothing,
}

/// The number of an entry's messages still to be delivered, which equals the permits that it used.
pub(crate) fn message_count(delivered: &OwnedDelivery) -> u32 {
    if !delivered.ack_set.is_empty() {
        return delivered.ack_set.iter().map(|word| word.count_ones()).sum::<u32>().max(1);
    }
    let hints = entry::tagged::view(&delivered.body);
    hints.map_or(1, |hints| hints.num_messages.max(1))
}

impl UnpackedEntry {
    pub(crate) fn new(delivered: OwnedDelivery) -> Self {
        let OwnedDelivery { position, partition, redeliveries, ack_set, body, .. } = delivered;
        let (metadata, payload) = match PayloadView::parse(&body) {
            Ok(view) => (view.metadata, Ok(view.payload)),
            Err(error) => (MessageMetadata::default(), Err(error.to_string())),
        };
        let mut entry = Self { position, partition, redeliveries, metadata, rest: Rest::Nothing };
        entry.rest = match payload {
            Ok(payload) => entry.unpack(payload, ack_set),
            Err(error) => entry.as_raw(body, Some(error)),
        };
        entry
    }

    fn unpack(&self, payload: Bytes, ack_set: Vec<i64>) -> Rest {
        let metadata = &self.metadata;
        if !metadata.encryption_keys.is_empty() || metadata.num_chunks_from_msg() > 1 {
            return self.as_raw(payload, None);
        }
        let plain = match decompress_for_delivery(metadata.compression(), &payload, metadata.uncompressed_size()) {
            Ok(plain) => plain,
            Err(error) => return self.as_raw(payload, Some(error)),
        };
        match metadata.num_messages_in_batch {
            None => Rest::One(Box::new(self.message(plain))),
            Some(size) => {
                Batch::new(plain, size, ack_set).map_or_else(|error| self.as_raw(payload, Some(error)), Rest::Batch)
            }
        }
    }

    /// The entry as one message.
    fn message(&self, payload: Bytes) -> Message {
        let metadata = &self.metadata;
        Message {
            id: MessageId::new(self.position, self.partition),
            payload,
            key: metadata.partition_key.clone(),
            properties: map_of(&metadata.properties),
            publish_ms: metadata.publish_time,
            event_ms: metadata.event_time(),
            redeliveries: self.redeliveries,
            raw: None,
        }
    }

    fn as_raw(&self, payload: Bytes, error: Option<String>) -> Rest {
        let metadata = &self.metadata;
        let raw = RawPayloadInfo {
            keys: metadata.encryption_keys.clone(),
            param: metadata.encryption_param.clone().unwrap_or_default(),
            algorithm: metadata.encryption_algo.clone().unwrap_or_default(),
            compression: metadata.compression().as_str_name(),
            uncompressed_size: metadata.uncompressed_size(),
            batch_size: metadata.num_messages_in_batch,
            chunk: (metadata.num_chunks_from_msg() > 1).then(|| Chunk {
                uuid: metadata.uuid().to_owned(),
                index: metadata.chunk_id(),
                count: metadata.num_chunks_from_msg(),
                total_bytes: metadata.total_chunk_msg_size(),
            }),
            error,
        };
        Rest::One(Box::new(Message { raw: Some(Box::new(raw)), ..self.message(payload) }))
    }

    /// Whether nothing is left.
    pub(crate) fn is_done(&self) -> bool {
        match &self.rest {
            Rest::Nothing => true,
            Rest::One(_) => false,
            Rest::Batch(batch) => batch.is_done(),
        }
    }

    /// The acknowledgement for all messages returned so far.
    pub(crate) fn remaining(&self) -> AckedId {
        let ack_set = match &self.rest {
            Rest::Batch(batch) => batch.remaining(),
            Rest::One(_) | Rest::Nothing => Vec::new(),
        };
        AckedId { position: self.position, ack_set }
    }

    /// The next message. A corrupt batch ends with the whole batch as a raw payload.
    pub(crate) fn next(&mut self) -> Option<Message> {
        let mut batch = match std::mem::replace(&mut self.rest, Rest::Nothing) {
            Rest::Nothing => return None,
            Rest::One(message) => return Some(*message),
            Rest::Batch(batch) => batch,
        };
        let (index, single) = match batch.next()? {
            Ok(next) => next,
            Err(error) => {
                self.rest = self.as_raw(batch.into_payload(), Some(error));
                return self.next();
            }
        };
        let mut message = self.message(single.payload);
        message.id.batch = Some(BatchIndex { index, size: batch.size() });
        message.properties = map_of(&single.metadata.properties);
        message.event_ms = single.metadata.event_time();
        message.key = single.metadata.partition_key;
        self.rest = Rest::Batch(batch);
        Some(message)
    }
}

fn map_of(pairs: &[KeyValue]) -> BTreeMap<String, String> {
    pairs.iter().map(|pair| (pair.key.clone(), pair.value.clone())).collect()
}
