//! Reads the items of a stored snapshot by block, through a cache.
//!
//! **Invariants**
//! - I1  a block is used only if it has the checksum that it had when it was indexed.
//! - I2  a scan of a large snapshot caches only its first block, so that it does not evict the blocks of hot keys.

use super::block_cache::BlockCache;
use super::format::{HEADER_LEN, RawItem, SnapshotError};
use super::index::{SnapshotIndex, SnapshotIndexer};
use crate::Versioned;
use crate::items::ReadError;
use crate::limits::len_u64;
use bytes::{Buf, Bytes, BytesMut};
use std::fmt;
use std::ops::{Bound, RangeBounds};
use std::sync::{Mutex, MutexGuard, PoisonError};

/// The operating system's page cache is the second level.
const CACHE_BYTES: usize = 8 << 20;

/// The bytes of a snapshot, which never change.
pub trait SnapshotSource: Send + Sync {
    /// Reads exactly `len` bytes. May block.
    ///
    /// # Errors
    /// The reason why they cannot be read.
    fn read(&self, offset: u64, len: usize) -> Result<Bytes, String>;

    /// Called when a read has failed or has returned damaged bytes.
    fn report(&self, _error: &ReadError) {}
}

impl SnapshotSource for Bytes {
    fn read(&self, offset: u64, len: usize) -> Result<Bytes, String> {
        let rest = usize::try_from(offset).ok().and_then(|offset| self.get(offset..));
        let bytes = rest.and_then(|rest| rest.get(..len)).ok_or("they are beyond its end")?;
        Ok(self.slice_ref(bytes))
    }
}

/// A snapshot whose items are read on demand.
pub struct IndexedSnapshot {
    index: SnapshotIndex,
    source: Box<dyn SnapshotSource>,
    cache: Mutex<BlockCache>,
    fits_in_cache: bool,
}

impl IndexedSnapshot {
    /// `source` must have the bytes from which the index was built.
    pub fn new(index: SnapshotIndex, source: impl SnapshotSource + 'static) -> Self {
        Self::with_cache_bytes(index, source, CACHE_BYTES)
    }

    pub(crate) fn with_cache_bytes(index: SnapshotIndex, source: impl SnapshotSource + 'static, bytes: usize) -> Self {
        let fits_in_cache = index.snapshot_bytes() <= len_u64(bytes / 2);
        Self { index, source: Box::new(source), cache: Mutex::new(BlockCache::new(bytes)), fits_in_cache }
    }

    /// A snapshot that is in memory.
    ///
    /// # Errors
    /// [`SnapshotError`] when the bytes are damaged, cut, or of an unknown format.
    pub fn from_bytes(bytes: Bytes) -> Result<Self, SnapshotError> {
        let mut indexer = SnapshotIndexer::default();
        indexer.push(&bytes)?;
        Ok(Self::new(indexer.finish()?, bytes))
    }

    pub fn revision(&self) -> u64 {
        self.index.header.revision
    }

    /// Number of keys.
    pub(crate) fn len(&self) -> usize {
        usize::try_from(self.index.header.items).unwrap_or(usize::MAX)
    }

    /// Bytes of all keys and values.
    pub(crate) fn item_bytes(&self) -> u64 {
        self.index.item_bytes
    }

    /// Length of the encoded snapshot.
    pub fn snapshot_bytes(&self) -> u64 {
        self.index.snapshot_bytes()
    }

    /// The encoded snapshot from `offset` on: `len` bytes, or fewer at its end.
    ///
    /// # Errors
    /// [`ReadError`] when they are unreadable or damaged by now.
    pub fn read_encoded(&self, offset: u64, len: usize) -> Result<Bytes, ReadError> {
        let end = offset.saturating_add(len_u64(len)).min(self.snapshot_bytes());
        let mut out = BytesMut::new();
        while offset + len_u64(out.len()) < end {
            let position = offset + len_u64(out.len());
            let (start, section) = self.section_at(position)?;
            let skipped = usize::try_from(position - start).unwrap_or(usize::MAX);
            out.extend_from_slice(&section[skipped..]);
        }
        out.truncate(len);
        Ok(out.freeze())
    }

    /// The header, block or checksum that contains the position, and where it starts.
    fn section_at(&self, position: u64) -> Result<(u64, Bytes), ReadError> {
        if position < len_u64(HEADER_LEN) {
            let mut header = BytesMut::new();
            self.index.header.encode(&mut header);
            return Ok((0, header.freeze()));
        }
        let checksum = self.index.crc.to_le_bytes();
        let checksum_start = self.snapshot_bytes() - len_u64(checksum.len());
        if position >= checksum_start {
            return Ok((checksum_start, Bytes::copy_from_slice(&checksum)));
        }
        let number = self.index.blocks.partition_point(|block| block.offset <= position) - 1;
        Ok((self.index.blocks[number].offset, self.read_block(number)?))
    }

    pub(crate) fn find(&self, key: &str) -> Result<Option<Versioned>, ReadError> {
        let Some(number) = self.block_of(key) else { return Ok(None) };
        let block = self.cached_block(number)?;
        let mut rest = &block[..];
        while let Some(item) = RawItem::first_of(rest) {
            if item.key == key.as_bytes() {
                return Ok(Some(item.to_versioned()));
            }
            rest.advance(item.encoded_len());
        }
        Ok(None)
    }

    /// The items from `start` on, for as long as their keys have the prefix.
    pub(crate) fn scan<'a>(&'a self, prefix: &'a str, start: Bound<&'a str>) -> Scan<'a> {
        let first_block = match start {
            Bound::Included(key) | Bound::Excluded(key) => self.block_of(key).unwrap_or(0),
            Bound::Unbounded => 0,
        };
        Scan { snapshot: self, prefix, start, first_block, next_block: first_block, rest: Bytes::new() }
    }

    /// The block that a search for the key would have to read from the source. `None` for a small snapshot, of which each block is
    /// read only once.
    pub(crate) fn uncached_block_of(&self, key: &str) -> Option<usize> {
        if self.fits_in_cache {
            return None;
        }
        self.block_of(key).filter(|number| self.cache().get(*number).is_none())
    }

    pub(crate) fn cached_block(&self, number: usize) -> Result<Bytes, ReadError> {
        let cached = self.cache().get(number);
        if let Some(block) = cached {
            return Ok(block);
        }
        let block = self.read_block(number)?;
        self.cache().insert(number, block.clone());
        Ok(block)
    }

    /// The only block that can have the key.
    fn block_of(&self, key: &str) -> Option<usize> {
        self.index.blocks.partition_point(|block| *block.first_key <= *key.as_bytes()).checked_sub(1)
    }

    fn read_block(&self, number: usize) -> Result<Bytes, ReadError> {
        let block = &self.index.blocks[number];
        let reason = match self.source.read(block.offset, block.len) {
            Ok(bytes) if crc32c::crc32c(&bytes) == block.crc => return Ok(bytes), // I1
            Ok(_) => "their checksum has changed".to_owned(),
            Err(reason) => reason,
        };
        let error = ReadError { offset: block.offset, len: block.len, reason };
        self.source.report(&error);
        Err(error)
    }

    fn cache(&self) -> MutexGuard<'_, BlockCache> {
        self.cache.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl fmt::Debug for IndexedSnapshot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("IndexedSnapshot").field("header", &self.index.header).finish_non_exhaustive()
    }
}

/// The iterator of [`IndexedSnapshot::scan`]. It must not be used after an error.
pub(crate) struct Scan<'a> {
    snapshot: &'a IndexedSnapshot,
    prefix: &'a str,
    start: Bound<&'a str>,
    first_block: usize,
    next_block: usize,
    /// The unread items of the current block.
    rest: Bytes,
}

impl Scan<'_> {
    fn read_next_block(&mut self) -> Result<(), ReadError> {
        let number = self.next_block;
        self.next_block += 1;
        let is_cached = number == self.first_block || self.snapshot.fits_in_cache; // I2
        self.rest = if is_cached { self.snapshot.cached_block(number)? } else { self.snapshot.read_block(number)? };
        Ok(())
    }
}

impl Iterator for Scan<'_> {
    type Item = Result<(String, Versioned), ReadError>;

    fn next(&mut self) -> Option<Self::Item> {
        let wanted: (Bound<&[u8]>, Bound<&[u8]>) = (self.start.map(str::as_bytes), Bound::Unbounded);
        loop {
            let Some(item) = RawItem::first_of(&self.rest) else {
                self.snapshot.index.blocks.get(self.next_block)?;
                match self.read_next_block() {
                    Ok(()) => continue,
                    Err(error) => return Some(Err(error)),
                }
            };
            let len = item.encoded_len();
            if !RangeBounds::<[u8]>::contains(&wanted, item.key) {
                self.rest.advance(len);
                continue;
            }
            if !item.key.starts_with(self.prefix.as_bytes()) {
                return None;
            }
            // The indexer has verified that the key is UTF-8.
            let found = (String::from_utf8_lossy(item.key).into_owned(), item.to_versioned());
            self.rest.advance(len);
            return Some(Ok(found));
        }
    }
}
