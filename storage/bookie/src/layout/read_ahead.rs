//! Buffered access to a log file, with read-ahead.

use super::types::DiskReadError;
use bytes::Bytes;

/// Random access to the bytes of one log file.
pub trait LogBytes {
    /// Size of the file, bytes.
    fn size(&self) -> u64;

    /// Reads `len` bytes at `offset`; fewer only at the end of the file.
    ///
    /// # Errors
    /// On an I/O error.
    fn read_at(&self, offset: u64, len: usize) -> Result<Bytes, DiskReadError>;

    /// The first offset at or after `offset` that may contain data, as far as is known without reading (`SEEK_DATA`).
    fn next_written(&self, offset: u64) -> u64 {
        offset
    }
}

impl LogBytes for Bytes {
    fn size(&self) -> u64 {
        self.len() as u64
    }

    fn read_at(&self, offset: u64, len: usize) -> Result<Bytes, DiskReadError> {
        let start = usize::try_from(offset).map_or(self.len(), |start| start.min(self.len()));
        Ok(self.slice(start..self.len().min(start.saturating_add(len))))
    }
}

const READ_AHEAD_BYTES: usize = 1 << 20;

/// A file reader that caches its last read.
pub(crate) struct ReadAhead<'a> {
    source: &'a dyn LogBytes,
    start: u64,
    buffer: Bytes,
}

impl<'a> ReadAhead<'a> {
    pub(crate) fn new(source: &'a dyn LogBytes) -> Self {
        Self { source, start: 0, buffer: Bytes::new() }
    }

    pub(crate) fn size(&self) -> u64 {
        self.source.size()
    }

    pub(crate) fn next_written(&self, offset: u64) -> u64 {
        self.source.next_written(offset).max(offset)
    }

    /// Exactly `len` bytes at `offset`; `None` if the file is too short or the range is unreadable.
    pub(crate) fn get(&mut self, offset: u64, len: usize) -> Option<Bytes> {
        if offset.checked_add(len as u64)? > self.size() {
            return None;
        }
        if let Some(found) = self.within(offset, len) {
            return Some(found);
        }
        self.buffer = self.source.read_at(offset, len.max(READ_AHEAD_BYTES)).unwrap_or_default();
        self.start = offset;
        if self.buffer.len() < len {
            // One bad block fails the whole read-ahead; retry with only the requested range.
            self.buffer = self.source.read_at(offset, len).ok()?;
        }
        self.within(offset, len)
    }

    fn within(&self, offset: u64, len: usize) -> Option<Bytes> {
        let from = usize::try_from(offset.checked_sub(self.start)?).ok()?;
        let to = from.checked_add(len)?;
        (to <= self.buffer.len()).then(|| self.buffer.slice(from..to))
    }
}
