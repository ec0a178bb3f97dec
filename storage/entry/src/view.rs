//! The format-neutral view of an entry: the fields that the broker needs, read without decoding the messages.
//!
//! **Invariants**
//! - I1  nothing is copied, and nothing is allocated unless the entry names its replication targets.
//! - I2  a stored entry of an unknown format has a view, made from its head.
//!
//! **Tests**  `tests.rs`.

use crate::error::EntryError;
use crate::{plain, record_batch};
use base::EntryData;
use bytes::Bytes;
use wire::payload::{self, Chunk, KeyFields, PayloadError, PayloadHints};
use wire::stored::{EntryFormat, StoredHead};

/// What the broker knows about an entry. Texts are slices of the body, not checked to be UTF-8.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EntryView {
    pub format: EntryFormat,
    /// Messages in the entry: 1 unless it is a batch.
    pub num_messages: u32,
    /// Whether its messages have batch indexes, which a batch of one has too.
    pub is_batch: bool,
    /// Of a batch: the key by which the whole entry is routed.
    pub partition_key: Option<Bytes>,
    /// `partition_key` is Base64 text of the real key.
    pub partition_key_b64: bool,
    pub ordering_key: Option<Bytes>,
    /// Unix milliseconds, by the producer's clock.
    pub publish_time_ms: u64,
    /// Unix milliseconds, given by the application.
    pub event_time_ms: Option<u64>,
    /// Unix milliseconds before which shared subscriptions hold the entry back.
    pub deliver_at_ms: Option<i64>,
    pub producer_name: Bytes,
    /// Of a batch: the lowest.
    pub sequence_id: u64,
    /// Of a batch: the highest.
    pub highest_sequence_id: Option<u64>,
    /// The id of its transaction: most and least significant bits.
    pub txn: Option<(u64, u64)>,
    /// Set on control entries, which are never delivered to clients.
    pub marker_type: Option<i32>,
    /// Regions to replicate the entry to; empty to follow the namespace policy.
    pub replicate_to: Vec<Bytes>,
    pub chunk: Option<Chunk>,
    pub is_compressed: bool,
    /// The producer encrypted it end to end.
    pub has_encryption_keys: bool,
}

/// Verifies the producer's checksum of a body.
///
/// # Errors
/// A mismatch, a truncated checksum or an unknown format.
pub fn verify_checksum(format: EntryFormat, body: &[u8]) -> Result<(), EntryError> {
    match format {
        EntryFormat::Pulsar => Ok(payload::verify_checksum(body).map(drop)?),
        EntryFormat::Plain => Ok(plain::verify_checksum(body)?),
        EntryFormat::Kafka => record_batch::verify_checksum(body),
        EntryFormat::Unknown(number) => Err(EntryError::UnknownFormat(number)),
    }
}

impl EntryView {
    /// The view of a stored or replicated entry, in the format that its head names.
    ///
    /// # Errors
    /// The body is malformed. An unknown format is no error (I2).
    #[inline]
    pub fn of(data: &EntryData) -> Result<Self, EntryError> {
        match EntryFormat::of_head(&data.head) {
            format @ EntryFormat::Unknown(_) => Ok(Self::of_unknown(format, &data.head)),
            format => Self::scan(format, &data.body),
        }
    }

    /// The view of a body that has no head. The checksum is not compared.
    ///
    /// # Errors
    /// The body is malformed, or its format is unknown.
    #[inline]
    pub fn scan(format: EntryFormat, body: &Bytes) -> Result<Self, EntryError> {
        match format {
            EntryFormat::Pulsar => Ok(Self::of_pulsar(PayloadHints::scan(body)?)),
            EntryFormat::Plain => Ok(Self::of_plain(body)?),
            EntryFormat::Kafka => Self::of_kafka(body),
            EntryFormat::Unknown(number) => Err(EntryError::UnknownFormat(number)),
        }
    }

    /// Like [`Self::scan`] for a body from a client; also checks that a plain body can be converted. Of a Kafka batch it checks
    /// the header; `kafka::validate` checks the records.
    ///
    /// # Errors
    /// As [`Self::scan`].
    #[inline]
    pub fn validate(format: EntryFormat, body: &Bytes) -> Result<Self, EntryError> {
        match format {
            EntryFormat::Plain => plain::Batch::parse(body)?.for_each(|_| ())?,
            EntryFormat::Kafka => record_batch::Batch::parse(body)?.check_header()?,
            EntryFormat::Pulsar | EntryFormat::Unknown(_) => (),
        }
        let view = Self::scan(format, body)?;
        let messages = view.num_messages.cast_signed();
        let max = payload::PULSAR_BATCH_MESSAGES_MAX;
        if format == EntryFormat::Pulsar && view.num_messages > max {
            return Err(PayloadError::BatchCount { messages, max }.into());
        }
        Ok(view)
    }

    /// Whether the format is unknown, so that only the message count and the broker's timestamp are known.
    pub fn is_opaque(&self) -> bool {
        matches!(self.format, EntryFormat::Unknown(_))
    }

    /// The highest sequence id that the entry declares.
    pub fn last_sequence_id(&self) -> u64 {
        self.highest_sequence_id.unwrap_or(0).max(self.sequence_id)
    }

    /// Like [`Self::last_sequence_id`], but reads the messages of a Pulsar batch that declares only its first id.
    pub fn last_sequence_id_in(&self, body: &Bytes) -> u64 {
        let is_undeclared = self.is_batch && self.highest_sequence_id.unwrap_or(0) == 0;
        let hints = (self.format == EntryFormat::Pulsar && is_undeclared).then(|| PayloadHints::scan(body).ok());
        hints.flatten().map_or_else(|| self.last_sequence_id(), |hints| payload::last_sequence_id(body, &hints))
    }

    #[inline]
    fn of_pulsar(hints: PayloadHints) -> Self {
        Self {
            format: EntryFormat::Pulsar,
            num_messages: hints.num_messages,
            is_batch: hints.is_batch,
            partition_key: hints.partition_key,
            partition_key_b64: hints.partition_key_b64,
            ordering_key: hints.ordering_key,
            publish_time_ms: hints.publish_time_ms,
            event_time_ms: hints.event_time_ms,
            deliver_at_ms: hints.deliver_at_ms,
            producer_name: hints.producer_name,
            sequence_id: hints.sequence_id,
            highest_sequence_id: hints.highest_sequence_id,
            txn: hints.txn,
            marker_type: hints.marker_type,
            replicate_to: hints.replicate_to,
            chunk: hints.chunk,
            is_compressed: hints.compression != 0,
            has_encryption_keys: hints.has_encryption_keys,
        }
    }

    fn of_plain(body: &Bytes) -> Result<Self, PayloadError> {
        let batch = plain::Batch::parse(body)?;
        let is_batch = batch.count > 1;
        Ok(Self {
            format: EntryFormat::Plain,
            num_messages: batch.count,
            is_batch,
            partition_key: batch.first()?.key.map(|key| body.slice_ref(key)),
            publish_time_ms: batch.header.publish_time_ms,
            producer_name: body.slice_ref(batch.header.producer.as_bytes()),
            sequence_id: batch.header.sequence_id,
            highest_sequence_id: is_batch.then(|| batch.last_sequence_id()),
            ..Self::default()
        })
    }

    fn of_kafka(body: &Bytes) -> Result<Self, EntryError> {
        let batch = record_batch::Batch::parse(body)?;
        let sequence_id = batch.sequence.map_or(0, |sequence| sequence.first.into());
        Ok(Self {
            format: EntryFormat::Kafka,
            num_messages: batch.offsets,
            is_batch: true,
            partition_key: batch.first_key().map(|key| body.slice_ref(key)),
            publish_time_ms: batch.time_ms(),
            producer_name: Bytes::from_static(record_batch::PRODUCER_NAME.as_bytes()),
            sequence_id,
            highest_sequence_id: Some(sequence_id + u64::from(batch.offsets) - 1),
            is_compressed: batch.is_compressed(),
            ..Self::default()
        })
    }

    pub(crate) fn of_unknown(format: EntryFormat, head: &[u8]) -> Self {
        let (messages, publish_time_ms) =
            StoredHead::decode(head).map_or((1, 0), |head| (head.messages.max(1), head.broker_timestamp_ms));
        Self { format, num_messages: messages, is_batch: messages > 1, publish_time_ms, ..Self::default() }
    }
}

impl<'a> From<&'a EntryView> for KeyFields<'a> {
    fn from(view: &'a EntryView) -> Self {
        Self {
            ordering_key: view.ordering_key.as_deref(),
            partition_key: view.partition_key.as_deref(),
            partition_key_b64: view.partition_key_b64,
            producer_name: &view.producer_name,
            sequence_id: view.sequence_id,
        }
    }
}
