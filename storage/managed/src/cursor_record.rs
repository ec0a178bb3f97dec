//! The encoding of cursor ledger entries.
//!
//! One entry holds one record: version (1 byte), CRC32C of the rest (4 bytes, little-endian), operations. An operation is a tag
//! byte and its fields; numbers are LEB128, entry ids are stored plus one (−1 becomes 0), and strings are length-prefixed.
//! Snapshots of large cursors use two more operations: `packed` and `bitmap`.
//!
//! **Invariants**
//! - I1  a record with any corrupt byte is rejected, never partly applied.
//!
//! **Out of scope**  Applying the operations (`cursor_set`), writing them (`cursor_log`).
//!
//! **Tests**  golden bytes, and property tests of round trips and corruption, below.

mod bitmap;
mod packed;

pub(crate) use packed::pack;

use crate::{AckSet, Checkpoint, CursorId, RecordChange};
use base::{EntryId, LedgerId, Position, varint};
use bytes::Bytes;
use std::collections::BTreeMap;

/// Version of the record format.
const VERSION: u8 = 1;
/// Version byte and checksum.
const HEAD_BYTES: usize = 5;

/// One durable change of the cursors.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum CursorOp {
    Create {
        id: u64,
        name: String,
        mark_delete: Position,
        properties: BTreeMap<String, String>,
    },
    MarkDelete {
        id: u64,
        position: Position,
    },
    /// Entries `start..=end` of one ledger are acknowledged.
    Ack {
        id: u64,
        ledger: LedgerId,
        start: i64,
        end: i64,
    },
    /// The entries with a bit in `words` are acknowledged; bit 0 of the first word is entry `64 * first`. Only in snapshots.
    Bitmap {
        id: u64,
        ledger: LedgerId,
        first: usize,
        words: Vec<u64>,
    },
    /// At most these messages of the entry are still unacknowledged.
    Partial {
        id: u64,
        position: Position,
        left: AckSet,
    },
    Reset {
        id: u64,
        to: Position,
    },
    Properties {
        id: u64,
        properties: BTreeMap<String, String>,
    },
    Delete {
        id: u64,
    },
    Checkpoint(Checkpoint),
    Owner(RecordChange),
}

impl CursorOp {
    /// The cursor that it changes.
    pub(crate) fn cursor(&self) -> Option<CursorId> {
        match self {
            Self::Create { id, .. }
            | Self::MarkDelete { id, .. }
            | Self::Ack { id, .. }
            | Self::Bitmap { id, .. }
            | Self::Partial { id, .. }
            | Self::Reset { id, .. }
            | Self::Properties { id, .. }
            | Self::Delete { id } => Some(CursorId(*id)),
            Self::Checkpoint(_) | Self::Owner(_) => None,
        }
    }

    /// The same operation on another cursor.
    pub(crate) fn for_cursor(mut self, cursor: CursorId) -> Self {
        match &mut self {
            Self::Create { id, .. }
            | Self::MarkDelete { id, .. }
            | Self::Ack { id, .. }
            | Self::Bitmap { id, .. }
            | Self::Partial { id, .. }
            | Self::Reset { id, .. }
            | Self::Properties { id, .. }
            | Self::Delete { id } => *id = cursor.0,
            Self::Checkpoint(_) | Self::Owner(_) => (),
        }
        self
    }

    /// Roughly its memory, which is more than its encoded size.
    pub(crate) fn memory_bytes(&self) -> usize {
        let of_properties = |properties: &BTreeMap<String, String>| {
            properties.iter().map(|pair| size_of_val(&pair) + pair.0.len() + pair.1.len()).sum::<usize>()
        };
        let content = match self {
            Self::Create { name, properties, .. } => name.len() + of_properties(properties),
            Self::Properties { properties, .. } => of_properties(properties),
            Self::Bitmap { words, .. } => size_of_val(&words[..]),
            Self::Partial { left, .. } => size_of_val(left.words()),
            Self::Checkpoint(checkpoint) => checkpoint.bytes.len(),
            Self::Owner(change) => change.bytes(),
            Self::MarkDelete { .. } | Self::Ack { .. } | Self::Reset { .. } | Self::Delete { .. } => 0,
        };
        size_of::<Self>() + content
    }
}

const CREATE: u8 = 1;
const MARK_DELETE: u8 = 2;
const ACK: u8 = 3;
const PARTIAL: u8 = 4;
const RESET: u8 = 5;
const PROPERTIES: u8 = 6;
const DELETE: u8 = 7;
const CHECKPOINT: u8 = 8;
const PACKED: u8 = 9;
const OWNER_PUT: u8 = 10;
const OWNER_REMOVE: u8 = 11;
const BITMAP: u8 = 12;

/// An error decoding a record.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum RecordError {
    #[error("version {0} instead of {VERSION}")]
    Version(u8),
    #[error("the checksum does not match")]
    Checksum,
    #[error("unknown operation {0}")]
    Tag(u8),
    #[error("{0} is truncated or out of range")]
    Field(&'static str),
}

/// Collects operations into one record.
#[derive(Debug, Default)]
pub(crate) struct RecordWriter {
    bytes: Vec<u8>,
}

impl RecordWriter {
    /// Appends one operation.
    pub(crate) fn push(&mut self, op: &CursorOp) {
        put_op(self.body(), op);
    }

    /// Appends an operation that [`pack`] has encoded.
    pub(crate) fn push_encoded(&mut self, op: &[u8]) {
        self.body().extend_from_slice(op);
    }

    fn body(&mut self) -> &mut Vec<u8> {
        if self.bytes.is_empty() {
            self.bytes.resize(HEAD_BYTES, 0);
        }
        &mut self.bytes
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.bytes.len() <= HEAD_BYTES
    }

    pub(crate) fn len(&self) -> usize {
        self.bytes.len()
    }

    /// The finished record; the writer is empty afterwards.
    pub(crate) fn finish(&mut self) -> Bytes {
        let mut bytes = std::mem::take(&mut self.bytes);
        let crc = crc32c::crc32c(&bytes[HEAD_BYTES..]);
        bytes[0] = VERSION;
        bytes[1..HEAD_BYTES].copy_from_slice(&crc.to_le_bytes());
        bytes.into()
    }
}

/// All operations of one record.
pub(crate) fn decode(record: &[u8]) -> Result<Vec<CursorOp>, RecordError> {
    let (head, mut rest) = record.split_at_checked(HEAD_BYTES).ok_or(RecordError::Field("record"))?;
    if head[0] != VERSION {
        return Err(RecordError::Version(head[0]));
    }
    if crc32c::crc32c(rest).to_le_bytes() != head[1..] {
        return Err(RecordError::Checksum); // I1
    }
    let mut ops = Vec::new();
    while !rest.is_empty() {
        if let Some(fields) = rest.strip_prefix(&[PACKED]) {
            rest = fields;
            packed::unpack(&mut rest, &mut ops)?;
        } else {
            ops.push(take_op(&mut rest)?);
        }
    }
    Ok(ops)
}

fn put_op(out: &mut Vec<u8>, op: &CursorOp) {
    match op {
        CursorOp::Create { id, name, mark_delete, properties } => {
            put_head(out, CREATE, *id);
            put_bytes(out, name.as_bytes());
            put_position(out, *mark_delete);
            put_properties(out, properties);
        }
        CursorOp::MarkDelete { id, position } => {
            put_head(out, MARK_DELETE, *id);
            put_position(out, *position);
        }
        CursorOp::Ack { id, ledger, start, end } => {
            put_head(out, ACK, *id);
            varint::put(out, ledger.0);
            put_entry(out, *start);
            varint::put(out, end.abs_diff(*start));
        }
        CursorOp::Bitmap { id, ledger, first, words } => bitmap::put(out, *id, *ledger, *first, words),
        CursorOp::Partial { id, position, left } => {
            put_head(out, PARTIAL, *id);
            put_position(out, *position);
            varint::put(out, left.words().len() as u64);
            left.words().iter().for_each(|word| out.extend_from_slice(&word.to_le_bytes()));
        }
        CursorOp::Reset { id, to } => {
            put_head(out, RESET, *id);
            put_position(out, *to);
        }
        CursorOp::Properties { id, properties } => {
            put_head(out, PROPERTIES, *id);
            put_properties(out, properties);
        }
        CursorOp::Delete { id } => put_head(out, DELETE, *id),
        CursorOp::Checkpoint(checkpoint) => {
            out.push(CHECKPOINT);
            put_position(out, checkpoint.position);
            put_bytes(out, &checkpoint.bytes);
        }
        CursorOp::Owner(RecordChange::Put { key, value }) => {
            out.push(OWNER_PUT);
            put_bytes(out, key);
            put_bytes(out, value);
        }
        CursorOp::Owner(RecordChange::Remove { prefix }) => {
            out.push(OWNER_REMOVE);
            put_bytes(out, prefix);
        }
    }
}

fn put_head(out: &mut Vec<u8>, tag: u8, id: u64) {
    out.push(tag);
    varint::put(out, id);
}

fn put_entry(out: &mut Vec<u8>, entry: i64) {
    varint::put(out, entry.wrapping_add(1).cast_unsigned());
}

fn put_position(out: &mut Vec<u8>, position: Position) {
    varint::put(out, position.ledger.0);
    put_entry(out, position.entry.0);
}

fn put_bytes(out: &mut Vec<u8>, bytes: &[u8]) {
    varint::put(out, bytes.len() as u64);
    out.extend_from_slice(bytes);
}

fn put_properties(out: &mut Vec<u8>, properties: &BTreeMap<String, String>) {
    varint::put(out, properties.len() as u64);
    for (key, value) in properties {
        put_bytes(out, key.as_bytes());
        put_bytes(out, value.as_bytes());
    }
}

fn take_op(rest: &mut &[u8]) -> Result<CursorOp, RecordError> {
    let tag = take(rest, 1, "tag")?[0];
    let copy = |rest: &mut &[u8]| take_bytes(rest).map(Bytes::copy_from_slice);
    match tag {
        CHECKPOINT => {
            return Ok(CursorOp::Checkpoint(Checkpoint { position: take_position(rest)?, bytes: copy(rest)? }));
        }
        OWNER_PUT => return Ok(CursorOp::Owner(RecordChange::Put { key: copy(rest)?, value: copy(rest)? })),
        OWNER_REMOVE => return Ok(CursorOp::Owner(RecordChange::Remove { prefix: copy(rest)? })),
        _ => (),
    }
    let id = take_varint(rest)?;
    Ok(match tag {
        CREATE => {
            let name = take_text(rest)?;
            let mark_delete = take_position(rest)?;
            CursorOp::Create { id, name, mark_delete, properties: take_properties(rest)? }
        }
        MARK_DELETE => CursorOp::MarkDelete { id, position: take_position(rest)? },
        ACK => {
            let Position { ledger, entry: EntryId(start) } = take_position(rest)?;
            let length = i64::try_from(take_varint(rest)?).map_err(|_| RecordError::Field("range"))?;
            CursorOp::Ack { id, ledger, start, end: start.checked_add(length).ok_or(RecordError::Field("range"))? }
        }
        BITMAP => bitmap::take(id, rest)?,
        PARTIAL => {
            let position = take_position(rest)?;
            let words = take_length(rest, 8)?;
            let (words, _) = take(rest, words * 8, "ack set")?.as_chunks::<8>();
            let words = words.iter().map(|word| u64::from_le_bytes(*word));
            CursorOp::Partial { id, position, left: AckSet::from_words(words.collect()) }
        }
        RESET => CursorOp::Reset { id, to: take_position(rest)? },
        PROPERTIES => CursorOp::Properties { id, properties: take_properties(rest)? },
        DELETE => CursorOp::Delete { id },
        unknown => return Err(RecordError::Tag(unknown)),
    })
}

fn take<'a>(rest: &mut &'a [u8], count: usize, what: &'static str) -> Result<&'a [u8], RecordError> {
    let (taken, left) = rest.split_at_checked(count).ok_or(RecordError::Field(what))?;
    *rest = left;
    Ok(taken)
}

fn take_varint(rest: &mut &[u8]) -> Result<u64, RecordError> {
    varint::take(rest).map_err(|_| RecordError::Field("number"))
}

/// A count of items of at least `item_bytes` each, which must fit what is left.
fn take_length(rest: &mut &[u8], item_bytes: usize) -> Result<usize, RecordError> {
    let length = usize::try_from(take_varint(rest)?).map_err(|_| RecordError::Field("length"))?;
    if length > rest.len() / item_bytes { Err(RecordError::Field("length")) } else { Ok(length) }
}

fn take_position(rest: &mut &[u8]) -> Result<Position, RecordError> {
    let ledger = take_varint(rest)?;
    let entry = i64::try_from(take_varint(rest)?).map_err(|_| RecordError::Field("entry id"))?;
    Ok(Position::new(LedgerId(ledger), entry - 1))
}

fn take_bytes<'a>(rest: &mut &'a [u8]) -> Result<&'a [u8], RecordError> {
    let length = take_length(rest, 1)?;
    take(rest, length, "bytes")
}

fn take_text(rest: &mut &[u8]) -> Result<String, RecordError> {
    String::from_utf8(take_bytes(rest)?.to_vec()).map_err(|_| RecordError::Field("text"))
}

fn take_properties(rest: &mut &[u8]) -> Result<BTreeMap<String, String>, RecordError> {
    let count = take_length(rest, 2)?;
    (0..count).map(|_| Ok((take_text(rest)?, take_text(rest)?))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::{Just, Strategy, any, prop_assert, prop_assert_eq, prop_oneof, proptest};

    fn position() -> impl Strategy<Value = Position> {
        (any::<u64>(), -1i64..i64::MAX).prop_map(|(ledger, entry)| Position::new(LedgerId(ledger), entry))
    }

    fn op() -> impl Strategy<Value = CursorOp> {
        let properties = proptest::collection::btree_map("[a-z]{0,4}", ".{0,4}", 0..3);
        prop_oneof![
            (any::<u64>(), ".{0,9}", position(), properties.clone())
                .prop_map(|(id, name, mark_delete, properties)| CursorOp::Create { id, name, mark_delete, properties }),
            (any::<u64>(), position()).prop_map(|(id, position)| CursorOp::MarkDelete { id, position }),
            (any::<u64>(), any::<u64>(), 0..1i64 << 60, 0..1i64 << 60).prop_map(|(id, l, start, len)| CursorOp::Ack {
                id,
                ledger: LedgerId(l),
                start,
                end: start + len
            }),
            (any::<u64>(), position(), proptest::collection::vec(any::<u64>(), 0..4))
                .prop_map(|(id, position, w)| { CursorOp::Partial { id, position, left: AckSet::from_words(w) } }),
            (any::<u64>(), position()).prop_map(|(id, to)| CursorOp::Reset { id, to }),
            (any::<u64>(), properties).prop_map(|(id, properties)| CursorOp::Properties { id, properties }),
            any::<u64>().prop_map(|id| CursorOp::Delete { id }),
            (".{0,4}", ".{0,4}")
                .prop_map(|(key, value)| CursorOp::Owner(RecordChange::Put { key: key.into(), value: value.into() })),
            (position(), Just(Bytes::from_static(b"state")))
                .prop_map(|(position, bytes)| CursorOp::Checkpoint(Checkpoint { position, bytes })),
        ]
    }

    fn encode(ops: &[CursorOp]) -> Bytes {
        let mut writer = RecordWriter::default();
        ops.iter().for_each(|op| {
            writer.push(op);
        });
        writer.finish()
    }

    proptest! {
        #[test]
        fn every_record_reads_back_as_it_was_written(ops in proptest::collection::vec(op(), 1..8)) {
            prop_assert_eq!(decode(&encode(&ops)).unwrap(), ops);
        }

        #[test]
        fn a_record_damaged_in_any_byte_is_refused(
            ops in proptest::collection::vec(op(), 1..4), at in any::<usize>(), flip in 1u8..,
        ) {
            let mut bytes = encode(&ops).to_vec();
            let at = at % bytes.len();
            bytes[at] ^= flip;
            prop_assert!(decode(&bytes).is_err());
        }

        #[test]
        fn garbage_behind_a_valid_checksum_neither_panics_nor_takes_memory(
            tag in 0..=BITMAP, fields in proptest::collection::vec(prop_oneof![any::<u8>(), 0..16_u8], 0..64),
        ) {
            let body = [&[tag][..], &fields].concat();
            let mut bytes = vec![VERSION];
            bytes.extend_from_slice(&crc32c::crc32c(&body).to_le_bytes());
            bytes.extend_from_slice(&body);
            let _ = decode(&bytes);
        }
    }

    #[test]
    fn the_bytes_on_disk_do_not_change() {
        let ledger = LedgerId(300);
        let position = Position::new(LedgerId(300), 6);
        let ops = [
            CursorOp::Create {
                id: 1,
                name: "s".into(),
                mark_delete: Position::new(ledger, -1),
                properties: BTreeMap::from([("k".into(), "v".into())]),
            },
            CursorOp::MarkDelete { id: 1, position },
            CursorOp::Ack { id: 1, ledger, start: 8, end: 9 },
            CursorOp::Partial { id: 1, position: position.next(), left: AckSet::from_wire(&[5]) },
            CursorOp::Reset { id: 1, to: position },
            CursorOp::Properties { id: 1, properties: BTreeMap::new() },
            CursorOp::Delete { id: 1 },
            CursorOp::Checkpoint(Checkpoint { position, bytes: Bytes::from_static(b"x") }),
        ];
        let bytes = encode(&ops);
        assert_eq!(
            bytes[HEAD_BYTES..],
            [
                1, 1, 1, b's', 172, 2, 0, 1, 1, b'k', 1, b'v', 2, 1, 172, 2, 7, 3, 1, 172, 2, 9, 1, 4, 1, 172, 2, 8, 1,
                5, 0, 0, 0, 0, 0, 0, 0, 5, 1, 172, 2, 7, 6, 1, 0, 7, 1, 8, 172, 2, 7, 1, b'x'
            ]
        );
        assert_eq!(bytes[0], 1);
    }
}
