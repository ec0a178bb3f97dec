//! The format of a snapshot file, and reading it.
//!
//! ```text
//! file = magic "MDNSNAP\x01", meta length u32, meta (JSON), state length u64, state (meta-api's bytes), CRC32C
//! ```

use crate::error::{IoFailure, OpenError};
use crate::fatal::FatalSwitch;
use crate::raft_types::SnapshotMeta;
use bytes::{BufMut, Bytes};
use meta_api::{IndexedSnapshot, ReadError, SnapshotIndex, SnapshotIndexer, SnapshotSource};
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

const MAGIC: &[u8; 8] = b"MDNSNAP\x01";
const CRC_LEN: usize = 4;
/// Far more than the description of any membership takes.
const META_BYTES_MAX: u32 = 16 << 20;
/// Bytes of one read at startup.
const PART_BYTES: usize = 256 << 10;

/// A snapshot in a file.
#[derive(Clone, Debug)]
pub(crate) struct StoredSnapshot {
    pub(crate) meta: SnapshotMeta,
    pub(crate) state: Arc<IndexedSnapshot>,
}

/// The state in an open file, which stays readable when a newer snapshot takes its name.
#[derive(Debug)]
pub(super) struct StateInFile {
    pub(super) file: Arc<File>,
    /// Length of the file's header.
    pub(super) offset: u64,
    pub(super) path: PathBuf,
    pub(super) fatal: FatalSwitch,
}

impl SnapshotSource for StateInFile {
    fn read(&self, offset: u64, len: usize) -> Result<Bytes, String> {
        let mut bytes = vec![0; len];
        self.file.read_exact_at(&mut bytes, self.offset + offset).map_err(|error| files::explain(&error))?;
        Ok(bytes.into())
    }

    fn report(&self, error: &ReadError) {
        let source = io::Error::other(error.clone());
        self.fatal.trip(IoFailure { what: "read", path: self.path.clone(), source }.into());
    }
}

/// The file header for a state of `state_bytes`. Its length does not depend on that number.
pub(super) fn header(meta: &SnapshotMeta, state_bytes: u64) -> io::Result<Vec<u8>> {
    let meta = serde_json::to_vec(meta).map_err(io::Error::other)?;
    let mut header = Vec::with_capacity(meta.len() + 32);
    header.put_slice(MAGIC);
    header.put_u32_le(u32::try_from(meta.len()).map_err(io::Error::other)?);
    header.put_slice(&meta);
    header.put_u64_le(state_bytes);
    Ok(header)
}

/// The end of the file with this header and state.
pub(super) fn checksum(header: &[u8], state: &SnapshotIndex) -> [u8; CRC_LEN] {
    let state_bytes = usize::try_from(state.snapshot_bytes()).unwrap_or(usize::MAX);
    crc32c::crc32c_combine(crc32c::crc32c(header), state.crc_of_snapshot(), state_bytes).to_le_bytes()
}

/// Verifies and indexes the whole file, if it exists. Blocks.
///
/// # Errors
/// [`OpenError`] when it is unreadable, or is not what was written.
pub(super) fn open(path: &Path, fatal: &FatalSwitch) -> Result<Option<StoredSnapshot>, OpenError> {
    let file = match files::retry_open(|| File::open(path)) {
        Ok(file) => file,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(source) => return Err(IoFailure { what: "read", path: path.to_owned(), source }.into()),
    };
    let mut reader = Reader { file: &file, path, offset: 0 };
    let (meta, header, state_bytes) = reader.read_header()?;
    let index = reader.read_state(state_bytes)?;
    if reader.read_array()? != checksum(&header, &index) || !reader.is_at_end()? {
        return Err(reader.damaged("the checksum of the file does not fit"));
    }
    let offset = header.len() as u64;
    let source = StateInFile { file: Arc::new(file), offset, path: path.to_owned(), fatal: fatal.clone() };
    Ok(Some(StoredSnapshot { meta, state: Arc::new(IndexedSnapshot::new(index, source)) }))
}

/// Reads a file from its start to its end.
struct Reader<'a> {
    file: &'a File,
    path: &'a Path,
    offset: u64,
}

impl Reader<'_> {
    /// Returns the description, the bytes of the header, and the length of the state.
    fn read_header(&mut self) -> Result<(SnapshotMeta, Vec<u8>, u64), OpenError> {
        if self.read_array()? != *MAGIC {
            return Err(self.damaged("it does not start like a snapshot"));
        }
        let meta_len = self.read_array()?;
        let mut text = vec![0; u32::from_le_bytes(meta_len).min(META_BYTES_MAX) as usize];
        self.read(&mut text)?;
        let meta = serde_json::from_slice(&text);
        let meta = meta.map_err(|error| self.damaged(format!("its description does not read: {error}")))?;
        let state_len = self.read_array()?;
        Ok((meta, [&MAGIC[..], &meta_len, &text, &state_len].concat(), u64::from_le_bytes(state_len)))
    }

    fn read_state(&mut self, bytes: u64) -> Result<SnapshotIndex, OpenError> {
        let mut indexer = SnapshotIndexer::default();
        let mut part = vec![0; PART_BYTES];
        let mut left = usize::try_from(bytes).unwrap_or(usize::MAX);
        while left > 0 {
            part.truncate(left);
            self.read(&mut part)?;
            indexer.push(&part).map_err(|error| self.damaged(error))?;
            left -= part.len();
        }
        indexer.finish().map_err(|error| self.damaged(error))
    }

    fn read_array<const N: usize>(&mut self) -> Result<[u8; N], OpenError> {
        let mut array = [0; N];
        self.read(&mut array)?;
        Ok(array)
    }

    fn read(&mut self, bytes: &mut [u8]) -> Result<(), OpenError> {
        match self.file.read_exact_at(bytes, self.offset) {
            Ok(()) => self.offset += bytes.len() as u64,
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => {
                return Err(self.damaged("it is shorter than a snapshot"));
            }
            Err(source) => return Err(self.failed(source)),
        }
        Ok(())
    }

    fn is_at_end(&self) -> Result<bool, OpenError> {
        let len = self.file.metadata().map_err(|source| self.failed(source))?.len();
        Ok(len == self.offset)
    }

    fn failed(&self, source: io::Error) -> OpenError {
        IoFailure { what: "read", path: self.path.to_owned(), source }.into()
    }

    fn damaged(&self, what: impl std::fmt::Display) -> OpenError {
        OpenError::Damaged { path: self.path.to_owned(), offset: self.offset, what: what.to_string() }
    }
}
