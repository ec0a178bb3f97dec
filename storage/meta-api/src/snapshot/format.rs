//! The header and the items of a snapshot, as bytes.

use crate::Versioned;
use crate::codec::{DecodeError, FieldReader, put_bytes};
use crate::limits::{KEY_BYTES_MAX, VALUE_BYTES_MAX, len_u64};
use bytes::{BufMut, Bytes, BytesMut};

const MAGIC: &[u8; 7] = b"MDNMETA";
const FORMAT: u8 = 1;
pub(super) const WHAT: &str = "metadata snapshot";
pub(super) const HEADER_LEN: usize = MAGIC.len() + 1 + 8 + 8;
pub(super) const CRC_LEN: usize = 4;
/// Bytes of one item beside its key and value.
const ITEM_OVERHEAD: usize = 16;
pub(super) const ITEM_BYTES_MAX: usize = ITEM_OVERHEAD + KEY_BYTES_MAX + VALUE_BYTES_MAX;

/// Why a snapshot could not be decoded. No part of a rejected snapshot is used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SnapshotError {
    #[error("the metadata snapshot does not start with its magic: these bytes are something else")]
    Magic,
    #[error("the metadata snapshot is damaged: its checksum is {actual:#010x}, its bytes give {computed:#010x}")]
    Checksum { actual: u32, computed: u32 },
    #[error(transparent)]
    Decode(#[from] DecodeError),
    #[error("the metadata snapshot has an invalid key order or version at key {key:?}")]
    Order { key: String },
    #[error("the metadata snapshot is damaged: the item after key {key:?} is larger than any item can be")]
    Oversized { key: String },
}

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Header {
    pub(crate) revision: u64,
    pub(crate) items: u64,
}

impl Header {
    pub(crate) fn encode(self, out: &mut BytesMut) {
        out.put_slice(MAGIC);
        out.put_u8(FORMAT);
        out.put_u64_le(self.revision);
        out.put_u64_le(self.items);
    }

    pub(super) fn decode(bytes: &[u8]) -> Result<Self, SnapshotError> {
        let rest = bytes.strip_prefix(MAGIC).ok_or(SnapshotError::Magic)?;
        let mut fields = FieldReader::new(WHAT, rest);
        fields.take_format(FORMAT)?;
        Ok(Self { revision: fields.take_u64()?, items: fields.take_u64()? })
    }

    /// Length of the snapshot, if its keys and values take `bytes`.
    pub(crate) fn snapshot_bytes(self, bytes: u64) -> u64 {
        len_u64(HEADER_LEN + CRC_LEN) + self.items * len_u64(ITEM_OVERHEAD) + bytes
    }
}

pub(crate) fn encode_item(out: &mut BytesMut, key: &str, item: &Versioned) {
    put_bytes(out, key.as_bytes());
    out.put_u64_le(item.version);
    put_bytes(out, &item.value);
}

/// An item that borrows from the encoded bytes.
#[derive(Clone, Copy, Debug)]
pub(super) struct RawItem<'a> {
    pub(super) key: &'a [u8],
    pub(super) version: u64,
    pub(super) value: &'a [u8],
}

impl<'a> RawItem<'a> {
    /// The item at the start of `bytes`; `None` if they end before it does.
    pub(super) fn first_of(bytes: &'a [u8]) -> Option<Self> {
        let (key, rest) = split_field(bytes)?;
        let (version, rest) = rest.split_first_chunk()?;
        let (value, _) = split_field(rest)?;
        Some(Self { key, version: u64::from_le_bytes(*version), value })
    }

    pub(super) fn encoded_len(self) -> usize {
        ITEM_OVERHEAD + self.key.len() + self.value.len()
    }

    /// Copies the value, so that it does not keep its block in memory.
    pub(super) fn to_versioned(self) -> Versioned {
        Versioned { value: Bytes::copy_from_slice(self.value), version: self.version }
    }
}

fn split_field(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let (len, rest) = bytes.split_first_chunk()?;
    rest.split_at_checked(usize::try_from(u32::from_le_bytes(*len)).ok()?)
}
