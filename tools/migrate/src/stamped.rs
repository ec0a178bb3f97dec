//! An entry of the source, and its form in the target, whose *stamp* no client sees.
//!
//! The stamp has the entry's position in the source, and the low 32 bits of the index of its first message in the target.
//! A Kafka batch has them as its base offset and leader epoch, which the server replaces for readers. Pulsar's metadata ends with
//! the unassigned field 1900: u64 ledger, i64 entry and u32 count, big-endian.

use crate::spans::{advance, at_offset};
use base::{LedgerId, Position};
use bytes::{Buf, BufMut, Bytes};
use client::exit::Failure;
use entry::{EntryFormat, tagged};
use kafka_client::RecordBatch;
use prost::Message;
use std::hash::{DefaultHasher, Hash, Hasher};
use wire::payload::PayloadView;
use wire::pulsar::MessageMetadata;

/// The field's key and length.
const FIELD: [u8; 3] = [0xe2, 0x76, 20];
const STAMP_BYTES: usize = FIELD.len() + 20;
const CHECKSUM_MAGIC: u16 = 0x0e01;
/// Keeps the leader epochs of ordinary producers, 0 and −1, from looking like a stamp.
const EPOCH_MASK: u32 = 0xa5c3_96e1;

#[derive(Debug)]
pub(crate) enum Entry {
    Pulsar(Position, Box<PayloadView>),
    /// It has a record at each of its offsets.
    Kafka(RecordBatch),
}

/// A message or a record, reduced to hashes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Digest {
    pub(crate) position: Position,
    content: u64,
    /// Only of a Kafka record.
    pub(crate) key: Option<u64>,
    pub(crate) is_tombstone: bool,
}

impl Entry {
    /// Its first position in the source.
    pub(crate) fn start(&self) -> Position {
        match self {
            Self::Pulsar(position, _) => *position,
            Self::Kafka(batch) => at_offset(batch.offsets.start),
        }
    }

    /// The number of its positions in the source.
    pub(crate) fn width(&self) -> u64 {
        if matches!(self, Self::Kafka(_)) { self.messages().into() } else { 1 }
    }

    pub(crate) fn end(&self) -> Position {
        advance(self.start(), self.width())
    }

    pub(crate) fn messages(&self) -> u32 {
        match self {
            Self::Pulsar(_, view) => view.metadata.num_messages_in_batch().max(1).cast_unsigned(),
            Self::Kafka(batch) => batch.count(),
        }
    }

    /// The body to publish at `index`.
    pub(crate) fn encode(&self, index: u64) -> Bytes {
        let mut body = Vec::new();
        match self {
            Self::Kafka(batch) => {
                body.put_slice(&tagged::tag(EntryFormat::Kafka, batch.count(), &Bytes::new()));
                batch.append_anonymous(index as u32 ^ EPOCH_MASK, &mut body);
            }
            Self::Pulsar(position, view) => {
                let metadata_bytes = view.metadata.encoded_len() + STAMP_BYTES;
                body.reserve_exact(10 + metadata_bytes + view.payload.len());
                body.put_u16(CHECKSUM_MAGIC);
                body.put_u32(0);
                body.put_u32(metadata_bytes as u32);
                view.metadata.encode(&mut body).expect("a Vec grows");
                body.put_slice(&FIELD);
                body.put_u64(position.ledger.0);
                body.put_i64(position.entry.0);
                body.put_u32(index as u32);
                body.put_slice(&view.payload);
                let checksum = crc32c::crc32c(&body[6..]);
                (&mut body[2..]).put_u32(checksum);
            }
        }
        body.into()
    }

    /// The inverse of [`Self::encode`], with the low bits of the index.
    pub(crate) fn decode(body: Bytes) -> Option<(Self, u32)> {
        let (format, body) = tagged::untag(body);
        if format == EntryFormat::Kafka {
            let batch = RecordBatch::parse(body).ok()?;
            let index = batch.leader_epoch() ^ EPOCH_MASK;
            return Some((Self::Kafka(batch), index));
        }
        let view = PayloadView::parse(&body).ok()?;
        let mut stamp = body[..body.len() - view.payload.len()].last_chunk::<STAMP_BYTES>()?.strip_prefix(&FIELD)?;
        let position = Position::new(LedgerId(stamp.get_u64()), stamp.get_i64());
        Some((Self::Pulsar(position, Box::new(view)), stamp.get_u32()))
    }

    /// A hash of the content at each of its positions.
    pub(crate) fn digests(&self) -> Result<Vec<Digest>, Failure> {
        fn digest(content: impl Hash) -> u64 {
            let mut hasher = DefaultHasher::new();
            content.hash(&mut hasher);
            hasher.finish()
        }
        let mut all = Vec::new();
        match self {
            Self::Pulsar(position, view) => {
                // The source may have deleted the schema since.
                let metadata = MessageMetadata { schema_version: None, ..view.metadata.clone() };
                let content = digest((metadata.encode_to_vec(), &view.payload));
                all.push(Digest { position: *position, content, key: None, is_tombstone: false });
            }
            Self::Kafka(batch) => batch
                .for_each(|offset, one| {
                    let key = one.key.map(digest);
                    let is_tombstone = one.value.is_none();
                    let content = digest((one.timestamp_ms, one.key, one.value, one.headers));
                    all.push(Digest { position: at_offset(offset), content, key, is_tombstone });
                })
                .map_err(Failure::refused)?,
        }
        Ok(all)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stamp_leaves_the_message_as_it_was() {
        let metadata = MessageMetadata { partition_key: Some("key".repeat(9)), ..MessageMetadata::default() };
        let body = wire::payload::build_body(&metadata, b"value");
        let position = Position::new(LedgerId(7), 9);
        let view = PayloadView::parse(&body).unwrap();
        let stamped = Entry::Pulsar(position, Box::new(view.clone())).encode((1 << 32) + 5);
        assert_eq!(PayloadView::parse(&stamped).unwrap(), view);
        assert_eq!(Entry::decode(stamped).map(|(entry, index)| (entry.start(), index)), Some((position, 5)));
        assert!(Entry::decode(body).is_none());
    }
}
