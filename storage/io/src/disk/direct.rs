//! Direct I/O (`O_DIRECT`), where the file system supports it.
//!
//! Buffered writes would copy each log page into cold memory and cache data that is rarely read, since the broker serves the
//! newest entries from its own memory. Instead a group is gathered in one small buffer that stays in the CPU cache and is written
//! from there. If the file system rejects direct I/O (`EINVAL`), buffered writes are used.
//!
//! **Invariants**
//! - I1  writes start and end at multiples of [`ALIGN`], in the file and in memory.
//!
//! **Out of scope**  Fsync, which is still needed: direct I/O does not bypass the disk's own cache.

use crate::disk::buffer_pool::BufferPool;
use crate::disk::log_files::LogFiles;
use bookie::disk::FileId;
use bookie::layout::{GROUP_ALIGN, WritePlan};
use bytes::Bytes;
use rustix::fs::OFlags;
use rustix::io::Errno;
use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::Path;

/// The largest alignment that a block device requires.
const ALIGN: usize = 4096;
/// Size of one write: large enough for full disk bandwidth, small enough to stay in the CPU cache.
const BUFFER_BYTES: usize = 1 << 20;
const FLAGS: i32 = OFlags::DIRECT.bits().cast_signed();

const _: () = assert!((GROUP_ALIGN as usize).is_multiple_of(ALIGN) && BUFFER_BYTES.is_multiple_of(ALIGN));

/// Opens a file for direct writes; `None` if the file system does not support them.
///
/// # Errors
/// Any other failure to open the file.
pub(crate) fn open(path: &Path) -> io::Result<Option<File>> {
    match OpenOptions::new().write(true).custom_flags(FLAGS).open(path) {
        Ok(file) => Ok(Some(file)),
        Err(error) if is_unsupported(&error) => Ok(None),
        Err(error) => Err(error),
    }
}

/// Reads `len` bytes at `offset` without copying; fewer only at end of file. `read_at` makes one request, and may shorten it.
///
/// # Errors
/// If opening or reading fails, including when direct I/O is unsupported.
pub(crate) fn read(
    path: &Path,
    offset: u64,
    len: usize,
    pool: &BufferPool,
    read_at: impl Fn(&File, &mut [u8], u64) -> io::Result<usize>,
) -> io::Result<Bytes> {
    let file = OpenOptions::new().read(true).custom_flags(FLAGS).open(path)?;
    let before = (offset % ALIGN as u64) as usize;
    let whole = (before + len).next_multiple_of(ALIGN);
    let mut memory = pool.take(whole + ALIGN);
    let start = memory.as_ptr().align_offset(ALIGN).min(ALIGN);
    let mut got = 0;
    while got < whole {
        let room = &mut memory[start + got..][..whole - got];
        match read_at(&file, room, offset - before as u64 + got as u64)? {
            0 => break,
            read => got += read,
        }
    }
    Ok(pool.wrap(memory).slice(start + before..start + got.clamp(before, before + len)))
}

/// Whether the error means that the file system does not support direct I/O.
pub(crate) fn is_unsupported(error: &io::Error) -> bool {
    [Errno::INVAL, Errno::OPNOTSUPP].iter().any(|errno| error.raw_os_error() == Some(errno.raw_os_error()))
}

/// Memory that begins at a multiple of [`ALIGN`].
#[derive(Debug)]
pub(crate) struct AlignedBuffer {
    memory: Vec<u8>,
    start: usize,
    len: usize,
}

impl AlignedBuffer {
    /// A zeroed buffer.
    pub(crate) fn new() -> Self {
        let memory = vec![0; BUFFER_BYTES + ALIGN];
        let start = memory.as_ptr().align_offset(ALIGN).min(ALIGN);
        Self { memory, start, len: 0 }
    }

    /// The first `len` bytes, zeros as long as nothing was pushed.
    pub(crate) fn zeros(&self, len: usize) -> &[u8] {
        &self.memory[self.start..self.start + len.min(BUFFER_BYTES)]
    }

    /// Appends as much as fits and returns the rest.
    fn push<'a>(&mut self, bytes: &'a [u8]) -> &'a [u8] {
        let (taken, rest) = bytes.split_at(bytes.len().min(BUFFER_BYTES - self.len));
        let at = self.start + self.len;
        self.memory[at..at + taken.len()].copy_from_slice(taken);
        self.len += taken.len();
        rest
    }

    /// Writes the buffered bytes at `offset` and empties the buffer.
    fn write_to(&mut self, file: &File, offset: u64) -> io::Result<u64> {
        assert!(self.len.is_multiple_of(ALIGN), "DirectWriter I1: {} bytes", self.len);
        let bytes = &self.memory[self.start..self.start + self.len];
        file.write_all_at(bytes, offset)?;
        Ok(std::mem::take(&mut self.len) as u64)
    }
}

/// Writes groups with direct I/O as long as the file system supports it.
#[derive(Debug)]
pub(crate) struct DirectWriter {
    /// The file of the last group.
    open: Option<(FileId, File)>,
    buffer: AlignedBuffer,
    unsupported: bool,
}

impl DirectWriter {
    pub(crate) fn new() -> Self {
        Self { open: None, buffer: AlignedBuffer::new(), unsupported: false }
    }

    /// Writes a plan to its file. Returns false if direct I/O is unavailable; the caller must then write the whole plan
    /// with buffered I/O, which overwrites any partial write.
    ///
    /// # Errors
    /// If opening or writing fails.
    pub(crate) fn write(&mut self, log: &LogFiles, plan: &WritePlan) -> io::Result<bool> {
        if self.unsupported {
            return Ok(false);
        }
        match self.try_write(log, plan) {
            // Out of descriptors: write this group through the buffered handle, and retry with the next.
            Err(error) if files::is_out_of_files(&error) => Ok(false),
            Err(error) if is_unsupported(&error) => {
                tracing::info!(%error, "the file system does not support direct I/O; using buffered writes");
                self.unsupported = true;
                self.open = None;
                Ok(false)
            }
            done => done,
        }
    }

    fn try_write(&mut self, log: &LogFiles, plan: &WritePlan) -> io::Result<bool> {
        if self.open.as_ref().is_none_or(|(file, _)| *file != plan.file) {
            self.open = None; // Close first, in case descriptors are exhausted.
            self.open = open(&log.log_path(plan.file))?.map(|opened| (plan.file, opened));
        }
        let Some((_, file)) = &self.open else {
            self.unsupported = true;
            return Ok(false);
        };
        for (mut at, buffers) in plan.writes() {
            assert!(at.is_multiple_of(GROUP_ALIGN), "DirectWriter I1: at {at}");
            self.buffer.len = 0;
            for part in buffers {
                let mut rest = &part[..];
                while !rest.is_empty() {
                    rest = self.buffer.push(rest);
                    if self.buffer.len == BUFFER_BYTES {
                        at += self.buffer.write_to(file, at)?;
                    }
                }
            }
            self.buffer.write_to(file, at)?;
        }
        Ok(true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_range_is_read_correctly_at_any_request_size() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let all: Vec<u8> = (0..16_384_u32).flat_map(u32::to_le_bytes).collect();
        std::fs::write(&file, &all).unwrap();
        let pool = BufferPool::default();
        let is_possible = open(file.path()).unwrap().is_some();
        for (offset, len) in [(0, 65_536), (1, 1), (4095, 20_000), (60_001, 20_000), (70_001, 10)] {
            for step in [ALIGN, usize::MAX] {
                let expected = &all[offset.min(all.len())..(offset + len).min(all.len())];
                let read_at =
                    |file: &File, room: &mut [u8], at| file.read_at(room.chunks_mut(step).next().unwrap(), at);
                let got = read(file.path(), offset as u64, len, &pool, read_at).ok();
                assert!(got.as_deref() == is_possible.then_some(expected), "{len} bytes at {offset}");
            }
        }
    }
}
