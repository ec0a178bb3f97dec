//! Reader threads: read ranges of log files through a bounded block cache.
//!
//! A read within one block fetches the whole block, for nearby reads. A longer (catch-up) read fetches exactly its range,
//! contiguously and without copying; readers that follow each other request the same ranges. The first long read of a range
//! bypasses all caches (`read_history`). Long reads are paced (`bookie::schedule`), because the disk may serialize requests. A
//! selective read of an interleaved ledger goes through the page cache, which the interleaved ledgers share.
//!
//! **Invariants**
//! - I1  the cache holds only ranges that will never be written again.

use crate::disk::buffer_pool::BufferPool;
use crate::disk::direct;
use crate::disk::log_files::read_block;
use crate::disk::read_history::ReadHistory;
use crate::disk::shared::{ReadJob, Shared};
use bookie::disk::{DiskEvent, DiskReadError, FileId, Selection};
use bookie::layout::RecordLocator;
use bytes::Bytes;
use foyer::{Cache, CacheBuilder, S3FifoConfig};
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::sync::Arc;

/// Bytes fetched for a short read.
const BLOCK_BYTES: u64 = 256 << 10;
/// Approximate per-entry overhead of the cache, in bytes.
const CACHE_ENTRY_OVERHEAD: usize = 256;

/// A range of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct FileRange {
    file: FileId,
    start: u64,
    len: u64,
}

pub(crate) type BlockCache = Cache<FileRange, Bytes>;

/// A cache of about `bytes`. S3-FIFO is scan-resistant: one pass over an old log does not evict hot blocks.
pub(crate) fn block_cache(bytes: usize) -> BlockCache {
    CacheBuilder::new(bytes)
        .with_name("log blocks")
        .with_shards(4)
        .with_eviction_config(S3FifoConfig::default())
        .with_weighter(|_: &FileRange, bytes: &Bytes| bytes.len() + CACHE_ENTRY_OVERHEAD)
        .build()
}

pub(crate) struct Reader {
    shared: Arc<Shared>,
    cache: BlockCache,
    history: ReadHistory,
    locator: RecordLocator,
    buffers: BufferPool,
}

impl Reader {
    pub(crate) fn new(shared: Arc<Shared>, cache: BlockCache) -> Self {
        let (history, locator, buffers) = Default::default();
        Self { shared, cache, history, locator, buffers }
    }

    pub(crate) fn run(mut self) {
        while let Some(job) = self.next_job() {
            let outcome = self.read(&job);
            self.shared.emit(DiskEvent::Read { id: job.id, outcome });
        }
    }

    fn next_job(&self) -> Option<ReadJob> {
        let mut inbox = self.shared.reader.lock();
        loop {
            if inbox.closing {
                return None;
            }
            if let Some(job) = inbox.jobs.pop_front() {
                return Some(job);
            }
            inbox = self.shared.reader.wait(inbox);
        }
    }

    fn read(&mut self, job: &ReadJob) -> Result<Bytes, DiskReadError> {
        if let Some(selection) = &job.only {
            return self.read_selected(job, selection);
        }
        let requested = FileRange { file: job.file, start: job.offset, len: u64::from(job.len) };
        let start = job.offset / BLOCK_BYTES * BLOCK_BYTES;
        let block = FileRange { start, len: BLOCK_BYTES, ..requested };
        let within = requested.start + requested.len <= start + BLOCK_BYTES;
        let range = if within && self.is_final(block) { block } else { requested };
        let bytes = self.read_range(range)?;
        let wanted = slice(&bytes, requested.start - range.start, requested.start - range.start + requested.len);
        // A slice would keep the whole block in memory after the cache has dropped it.
        Ok(if range == requested { wanted } else { Bytes::copy_from_slice(&wanted) })
    }

    fn read_selected(&mut self, job: &ReadJob, selection: &Selection) -> Result<Bytes, DiskReadError> {
        let file = self.shared.open.get(job.file).map_err(|error| unreadable(job.file, job.offset, &error))?;
        let file = file.ok_or(DiskReadError::NoSuchFile)?;
        Ok(self.locator.select(job.file, selection, |range| {
            let len = usize::try_from(range.end - range.start).unwrap_or(0);
            let block = read_buffered(&self.shared, &file, range.start, len, u64::from(job.len));
            block.map_err(|error| unreadable(job.file, range.start, &error)).unwrap_or_default()
        }))
    }

    fn is_final(&self, range: FileRange) -> bool {
        self.shared.is_final(range.file, range.start + range.len)
    }

    fn read_range(&mut self, range: FileRange) -> Result<Bytes, DiskReadError> {
        let unreadable = |error: io::Error| unreadable(range.file, range.start, &error);
        if !self.shared.open.has(range.file) {
            return Err(DiskReadError::NoSuchFile);
        }
        if let Some(cached) = self.cache.get(&range) {
            return Ok(cached.value().clone());
        }
        let file = self.shared.open.get(range.file).map_err(unreadable)?.ok_or(DiskReadError::NoSuchFile)?;
        let cacheable = self.is_final(range); // I1; checked before the read.
        let len = usize::try_from(range.len).unwrap_or(usize::MAX);
        if let Some(bytes) = self.read_first_pass(range, len) {
            return Ok(bytes);
        }
        let bytes = read_buffered(&self.shared, &file, range.start, len, range.len).map_err(unreadable)?;
        if cacheable {
            self.cache.insert(range, bytes.clone());
        }
        Ok(bytes)
    }

    /// Reads with direct I/O. `None` means: use the page cache. Errors also give `None`; the buffered read reports them.
    fn read_first_pass(&mut self, range: FileRange, len: usize) -> Option<Bytes> {
        if range.len <= BLOCK_BYTES || !self.history.record_read(range.file, range.start, range.len) {
            return None;
        }
        let read_at = |file: &File, room: &mut [u8], offset| {
            let len = room.len();
            self.shared.paced(|bytes_max| file.read_at(&mut room[..len.min(bytes_max)], offset))
        };
        direct::read(&self.shared.files.log_path(range.file), range.start, len, &self.buffers, read_at).ok()
    }
}

/// Reads part of a range of `range_bytes` through the page cache, whose read-ahead chooses the size of the requests.
fn read_buffered(shared: &Shared, file: &File, offset: u64, len: usize, range_bytes: u64) -> io::Result<Bytes> {
    let read = || read_block(file, offset, len);
    if range_bytes > BLOCK_BYTES { shared.paced(|_| read()) } else { read() }
}

fn unreadable(file: FileId, offset: u64, error: &io::Error) -> DiskReadError {
    tracing::error!(file = file.0, offset, error = files::explain(error), "a log file cannot be read");
    DiskReadError::Unreadable
}

/// A part of a block, which may be short at the end of its file.
fn slice(block: &Bytes, from: u64, to: u64) -> Bytes {
    let bound = |at: u64| usize::try_from(at).map_or(block.len(), |at| at.min(block.len()));
    block.slice(bound(from)..bound(to.max(from)))
}
