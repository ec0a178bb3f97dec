//! The request to store one message or batch.

use base::TxnId;
use bytes::Bytes;
use entry::EntryFormat;
use entry::kafka::RecordSummary;

/// One message or batch to be stored.
#[derive(Clone, Debug)]
pub struct PublishRequest {
    pub producer_id: u64,
    /// The messages, encoded in [`Self::format`].
    pub body: Bytes,
    pub kind: PublishKind,
}

/// Decides how a publish is deduplicated, and which receipt it gets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PublishKind {
    /// Deduplicated by producer name and sequence id. Its receipt is a `SendReceipt`.
    Message(MessagePublish),
    /// Deduplicated by the producer id and sequence numbers in the batch. Its receipt is an `OffsetReceipt`.
    Kafka(KafkaPublish),
}

/// A publish of any protocol other than Kafka's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MessagePublish {
    pub numbering: Numbering,
    /// A format other than Pulsar's needs a persistent topic, and a data format that has it.
    pub format: EntryFormat,
    pub txn: Option<TxnId>,
    /// The receipt follows the fsync, also with write caching.
    pub awaits_fsync: bool,
}

/// A record batch from a Kafka producer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct KafkaPublish {
    /// The topic could not read these facts without decompressing the records.
    pub records: RecordSummary,
    /// The batch belongs to the transaction that is open for its producer id and epoch.
    pub is_transactional: bool,
}

/// How the producer numbers its messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Numbering {
    Sequence(SequenceIds),
    /// For a producer with [`crate::request::KEEPS_OFFSETS`].
    Offsets(ImportOffsets),
}

/// The sequence ids of a publish, which its receipt repeats.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SequenceIds {
    pub first: u64,
    /// Set for a batch. Some clients set it to 0 instead of leaving it out.
    pub highest: Option<u64>,
}

/// Where an imported entry goes in the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ImportOffsets {
    /// The entry is rejected unless the log ends here, so that no gap hides a rejected entry before it.
    pub expected_end: u64,
    /// The offset of the entry's first message; `None` for the end of the log.
    pub first_offset: Option<u64>,
}

impl PublishRequest {
    pub fn format(&self) -> EntryFormat {
        match self.kind {
            PublishKind::Message(message) => message.format,
            PublishKind::Kafka(_) => EntryFormat::Kafka,
        }
    }

    /// This publish as a producer with [`crate::request::KEEPS_OFFSETS`] means it.
    pub fn to_import(&self) -> Self {
        let mut import = self.clone();
        if let PublishKind::Message(message) = &mut import.kind {
            let offsets = ImportOffsets::decode(message.numbering.sequence_ids());
            message.numbering = Numbering::Offsets(offsets);
        }
        import
    }
}

impl MessagePublish {
    /// A message outside any transaction, to which write caching applies.
    pub fn single(sequence_id: u64, format: EntryFormat) -> Self {
        Self { numbering: Numbering::single(sequence_id), format, txn: None, awaits_fsync: false }
    }
}

impl Numbering {
    pub fn single(sequence_id: u64) -> Self {
        Self::Sequence(SequenceIds { first: sequence_id, highest: None })
    }

    /// The ids in the client's send command.
    pub fn sequence_ids(self) -> SequenceIds {
        match self {
            Self::Sequence(ids) => ids,
            Self::Offsets(offsets) => offsets.encode(),
        }
    }
}

impl SequenceIds {
    /// The id of the last message.
    pub fn last(self) -> u64 {
        self.first.max(self.highest.unwrap_or(0))
    }
}

impl ImportOffsets {
    /// The offset of the entry's first message.
    pub fn first(self) -> u64 {
        self.first_offset.unwrap_or(self.expected_end)
    }

    /// Pulsar's SEND command has no field for offsets, so an importer sends them as its sequence ids.
    pub fn encode(self) -> SequenceIds {
        SequenceIds { first: self.expected_end, highest: self.first_offset }
    }

    fn decode(ids: SequenceIds) -> Self {
        Self { expected_end: ids.first, first_offset: ids.highest }
    }
}

/// Whether an entry has the mark [`service::property::COPY`].
pub fn is_marked_as_copy(body: &[u8]) -> bool {
    let Ok(labels) = wire::payload::Labels::of_entry(body) else { return false };
    labels.properties.iter().any(|(name, _)| *name == service::property::COPY)
}
