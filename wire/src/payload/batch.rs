//! Parser and builder for batches that are neither compressed nor encrypted.
//!
//! A batch repeats: u32 size of the single metadata, the metadata, the message's bytes.
//!
//! **Tests**  `payload/tests.rs`, `tests/properties.rs`, fuzz target `payload_view`.

use super::view::split_body;
use super::{PayloadError, PayloadHints};
use crate::protobuf::{FieldReader, FieldValue, int32};
use crate::pulsar::SingleMessageMetadata;
use bytes::{Buf, BufMut, Bytes, BytesMut};
use prost::Message;

/// Maximum messages of a stored or delivered batch. Only a Kafka batch can have so many, which is more than fit into 1 MiB.
pub const BATCH_MESSAGES_MAX: u32 = 1 << 19;
/// Maximum messages of a batch that is published in another format. The broker cannot always verify that count.
pub const PULSAR_BATCH_MESSAGES_MAX: u32 = 10_000;

/// One message of a batch.
#[derive(Clone, Debug, PartialEq)]
pub struct BatchMessage {
    pub metadata: SingleMessageMetadata,
    /// A slice of the batch.
    pub payload: Bytes,
}

/// Iterator over the messages of a batch. Yields an error and ends if the bytes do not match the declared count.
#[derive(Clone, Debug)]
pub struct BatchView {
    rest: Bytes,
    messages: u32,
    left: u32,
}

impl BatchView {
    /// `payload` is the part after the metadata, `messages` the count that the metadata declares.
    pub fn new(payload: Bytes, messages: u32) -> Self {
        Self { rest: payload, messages, left: messages }
    }

    fn read(&mut self) -> Result<BatchMessage, PayloadError> {
        let size = self.rest.try_get_u32().map_err(|_| PayloadError::Truncated { part: "single metadata size" })?;
        let metadata = self.take(usize::try_from(size).ok(), "single metadata")?;
        let metadata = SingleMessageMetadata::decode(metadata)
            .map_err(|error| PayloadError::UndecodableMetadata { reason: error.to_string() })?;
        let payload = self.take(usize::try_from(metadata.payload_size).ok(), "batched message")?;
        Ok(BatchMessage { metadata, payload })
    }

    fn take(&mut self, bytes: Option<usize>, part: &'static str) -> Result<Bytes, PayloadError> {
        match bytes {
            Some(bytes) if bytes <= self.rest.len() => Ok(self.rest.split_to(bytes)),
            Some(_) | None => Err(PayloadError::Truncated { part }),
        }
    }

    fn end(&mut self) {
        self.left = 0;
        self.rest.clear();
    }
}

impl Iterator for BatchView {
    type Item = Result<BatchMessage, PayloadError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.left == 0 && self.rest.is_empty() {
            return None;
        }
        let item = if self.left == 0 || self.rest.is_empty() {
            Err(PayloadError::BatchMismatch { messages: self.messages })
        } else {
            self.left -= 1;
            self.read()
        };
        if item.is_err() {
            self.end();
        }
        Some(item)
    }
}

/// Field numbers of SingleMessageMetadata that are read without decoding it.
const PAYLOAD_SIZE: u32 = 3;
const EVENT_TIME: u32 = 5;
const SEQUENCE_ID: u32 = 8;

/// The highest sequence id of a stored message. Some clients put only the first id of a batch in its metadata; then it is read
/// from the last message, unless the batch is compressed or encrypted.
pub fn last_sequence_id(body: &[u8], hints: &PayloadHints) -> u64 {
    let known = hints.last_sequence_id();
    let has_highest = hints.highest_sequence_id.is_some_and(|highest| highest > 0);
    if !hints.is_batch || has_highest || hints.compression != 0 || hints.has_encryption_keys {
        return known;
    }
    let payload = split_body(body).map(|(_, payload)| payload);
    payload.ok().and_then(last_in).map_or(known, |last| last.max(known))
}

/// The sequence id of a batch's last message; `None` when it has none, or the bytes are no batch.
fn last_in(payload: &[u8]) -> Option<u64> {
    let mut last = None;
    visit_field(payload, SEQUENCE_ID, |value| last = value)?;
    last
}

/// The latest event time in the uncompressed payload of a batch; `None` when it has none, or the bytes are no batch.
pub fn latest_event_time(payload: &[u8]) -> Option<u64> {
    let mut latest = None;
    visit_field(payload, EVENT_TIME, |value| latest = latest.max(value))?;
    latest
}

/// Visits one numeric field of each message; `None` when the bytes are no batch.
fn visit_field(mut rest: &[u8], field: u32, mut visit: impl FnMut(Option<u64>)) -> Option<()> {
    while !rest.is_empty() {
        let metadata;
        let size = usize::try_from(rest.try_get_u32().ok()?).ok()?;
        (metadata, rest) = rest.split_at_checked(size)?;
        let mut fields = FieldReader::new(metadata);
        let mut payload_bytes = 0;
        let mut found = None;
        while let Some((number, value)) = fields.next().ok()? {
            match (number, value) {
                (PAYLOAD_SIZE, FieldValue::Varint(value)) => payload_bytes = usize::try_from(int32(value)).ok()?,
                (_, FieldValue::Varint(value)) if number == field => found = Some(value),
                _ => (),
            }
        }
        rest = rest.get(payload_bytes..)?;
        visit(found);
    }
    Some(())
}

/// Builds the payload of a batch.
#[derive(Debug, Default)]
pub struct BatchBuilder {
    out: BytesMut,
    messages: u32,
}

impl BatchBuilder {
    /// Appends one message; `payload_size` of the metadata is set here.
    ///
    /// # Panics
    /// When the message reaches 2 GiB, which no frame can carry.
    pub fn push(&mut self, metadata: SingleMessageMetadata, payload: &[u8]) {
        let payload_size = i32::try_from(payload.len()).expect("batch: a message is below 2 GiB");
        let metadata = SingleMessageMetadata { payload_size, ..metadata };
        self.out.put_u32(u32::try_from(metadata.encoded_len()).expect("batch: metadata is below 4 GiB"));
        metadata.encode(&mut self.out).expect("a BytesMut grows");
        self.out.put_slice(payload);
        self.messages += 1;
    }

    /// Messages so far, for `num_messages_in_batch`.
    pub fn messages(&self) -> u32 {
        self.messages
    }

    /// The payload, which follows the metadata.
    pub fn finish(self) -> Bytes {
        self.out.freeze()
    }
}
