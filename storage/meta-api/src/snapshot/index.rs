//! Verifies a snapshot while it passes in parts of any size, and builds a sparse index of it.
//!
//! The index divides the items into blocks, and keeps the first key and the checksum of each. It is not stored.
//!
//! **Invariants**
//! - I1  an index exists only for a snapshot whose checksum is right, and whose keys are UTF-8 and in order.
//! - I2  a block holds whole items. It exceeds the block size only if it holds a single one.

use super::format::{CRC_LEN, HEADER_LEN, Header, ITEM_BYTES_MAX, RawItem, SnapshotError, WHAT};
use crate::codec::DecodeError;
use crate::limits::len_u64;

/// With keys of 60 bytes, the index takes 0.6% of the snapshot's size.
const BLOCK_BYTES: usize = 16 << 10;

#[derive(Debug)]
pub(super) struct Block {
    pub(super) first_key: Box<[u8]>,
    pub(super) offset: u64,
    pub(super) len: usize,
    pub(super) crc: u32,
}

/// The blocks of a verified snapshot.
#[derive(Debug, Default)]
pub struct SnapshotIndex {
    pub(super) header: Header,
    pub(super) blocks: Vec<Block>,
    /// Bytes of all keys and values.
    pub(super) item_bytes: u64,
    /// The checksum at the end of the snapshot.
    pub(super) crc: u32,
}

impl SnapshotIndex {
    /// Length of the snapshot.
    pub fn snapshot_bytes(&self) -> u64 {
        self.header.snapshot_bytes(self.item_bytes)
    }

    /// The CRC32C of all bytes of the snapshot, including its own checksum.
    pub fn crc_of_snapshot(&self) -> u32 {
        crc32c::crc32c_append(self.crc, &self.crc.to_le_bytes())
    }
}

/// Builds a [`SnapshotIndex`]. It is of no use after an error.
#[derive(Debug)]
pub struct SnapshotIndexer {
    block_bytes: usize,
    index: SnapshotIndex,
    /// The bytes from the start of the current block on.
    buffer: Vec<u8>,
    /// The position of `buffer` in the snapshot; 0 until the header is read.
    offset: u64,
    /// Bytes at the start of `buffer` that are verified items.
    verified: usize,
    items: u64,
    last_key: String,
}

impl Default for SnapshotIndexer {
    fn default() -> Self {
        Self::with_block_bytes(BLOCK_BYTES)
    }
}

impl SnapshotIndexer {
    pub(crate) fn with_block_bytes(block_bytes: usize) -> Self {
        let index = SnapshotIndex::default();
        Self { block_bytes, index, buffer: Vec::new(), offset: 0, verified: 0, items: 0, last_key: String::new() }
    }

    /// Takes the next bytes of the snapshot.
    ///
    /// # Errors
    /// [`SnapshotError`] when they cannot be part of a snapshot.
    pub fn push(&mut self, bytes: &[u8]) -> Result<(), SnapshotError> {
        // In pieces, so that the end of a block leaves few bytes to move.
        for piece in bytes.chunks(self.block_bytes.div_ceil(4)) {
            self.buffer.extend_from_slice(piece);
            self.read_buffer()?;
        }
        Ok(())
    }

    /// Ends the snapshot.
    ///
    /// # Errors
    /// [`SnapshotError`] when it is incomplete or damaged.
    pub fn finish(mut self) -> Result<SnapshotIndex, SnapshotError> {
        self.end_block();
        let has_items = self.offset > 0 && self.items == self.index.header.items;
        let Some(actual) = self.buffer.first_chunk().filter(|_| has_items) else {
            return Err(DecodeError::Truncated { what: WHAT, len: self.position(self.buffer.len()) }.into());
        };
        let actual = u32::from_le_bytes(*actual);
        if actual != self.index.crc {
            return Err(SnapshotError::Checksum { actual, computed: self.index.crc }); // I1
        }
        self.index.blocks.shrink_to_fit();
        Ok(self.index)
    }

    fn read_buffer(&mut self) -> Result<(), SnapshotError> {
        if self.offset == 0 {
            let Some(header) = self.buffer.get(..HEADER_LEN) else { return Ok(()) };
            self.index.header = Header::decode(header)?;
            self.consume(HEADER_LEN);
        }
        while self.items < self.index.header.items {
            let Some(len) = self.verify_next_item()? else { return Ok(()) };
            if self.verified + len > self.block_bytes {
                self.end_block(); // I2
            }
            self.verified += len;
            self.items += 1;
        }
        match (self.buffer.len() - self.verified).saturating_sub(CRC_LEN) {
            0 => Ok(()),
            extra => Err(DecodeError::Trailing { what: WHAT, extra }.into()),
        }
    }

    /// Returns the item's length, or `None` if more bytes are needed.
    fn verify_next_item(&mut self) -> Result<Option<usize>, SnapshotError> {
        let unread = &self.buffer[self.verified..];
        let Some(item) = RawItem::first_of(unread) else {
            // A damaged length must not make the buffer take the rest of the snapshot.
            if unread.len() > ITEM_BYTES_MAX {
                return Err(SnapshotError::Oversized { key: self.last_key.clone() });
            }
            return Ok(None);
        };
        let Ok(key) = std::str::from_utf8(item.key) else {
            return Err(DecodeError::Text { what: WHAT, offset: self.position(self.verified) }.into());
        };
        let is_in_order = self.items == 0 || self.last_key.as_str() < key;
        if !is_in_order || item.version > self.index.header.revision || item.version == 0 {
            return Err(SnapshotError::Order { key: key.to_owned() });
        }
        key.clone_into(&mut self.last_key);
        self.index.item_bytes += len_u64(item.key.len() + item.value.len());
        Ok(Some(item.encoded_len()))
    }

    /// Makes a block of the verified items, if there are any.
    fn end_block(&mut self) {
        let len = std::mem::take(&mut self.verified);
        let bytes = &self.buffer[..len];
        let Some(first) = RawItem::first_of(bytes) else { return };
        let block = Block { first_key: first.key.into(), offset: self.offset, len, crc: crc32c::crc32c(bytes) };
        self.index.blocks.push(block);
        self.consume(len);
    }

    fn consume(&mut self, len: usize) {
        self.index.crc = crc32c::crc32c_append(self.index.crc, &self.buffer[..len]);
        self.buffer.drain(..len);
        self.offset += len_u64(len);
    }

    /// The position in the snapshot of a byte of the buffer.
    fn position(&self, in_buffer: usize) -> usize {
        usize::try_from(self.offset).unwrap_or(usize::MAX).saturating_add(in_buffer)
    }
}
