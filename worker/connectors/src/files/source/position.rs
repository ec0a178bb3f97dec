//! A position in a file, with checksums that recognize the file under another name or inode.

use crc32c::crc32c;
use serde::{Deserialize, Serialize};
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::os::unix::fs::MetadataExt;

const SAMPLE_BYTES: u64 = 1024;
pub(super) const HEAD_BYTES: usize = 64 << 10;
/// Also the limit of a record.
pub(super) const CHUNK_BYTES: usize = 4 << 20;

#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Position {
    pub(super) name: String,
    pub(super) inode: u64,
    pub(super) offset: u64,
    /// Of the file's first bytes, and of those before `offset`.
    checksums: [u32; 2],
    /// The offset is inside a line that is too long.
    pub(super) is_in_line: bool,
    /// The offset is between the elements of a JSON array.
    #[serde(default)]
    pub(super) is_in_array: bool,
}

fn read(mut file: &File, offset: u64, length: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    file.seek(SeekFrom::Start(offset))?;
    file.take(length).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// `None` if the file is shorter.
fn checksums(file: &File, offset: u64) -> io::Result<Option<[u32; 2]>> {
    let length = offset.min(SAMPLE_BYTES);
    let head = read(file, 0, length)?;
    let tail = read(file, offset - length, length)?;
    Ok((tail.len() as u64 == length).then(|| [crc32c(&head), crc32c(&tail)]))
}

pub(super) fn is_prefix(part: &File, whole: &File) -> io::Result<bool> {
    let size = part.metadata()?.len();
    Ok(checksums(part, size)? == checksums(whole, size)?)
}

impl Position {
    pub(super) fn is_in(&self, file: &File) -> io::Result<bool> {
        Ok(checksums(file, self.offset)? == Some(self.checksums))
    }

    /// Moves back to the end of a copy that was made before the last lines were read. Returns whether the file is one.
    pub(super) fn move_to_end_of(&mut self, copy: &File) -> io::Result<bool> {
        let size = copy.metadata()?.len();
        let found = checksums(copy, size)?.filter(|found| size < self.offset && found[0] == self.checksums[0]);
        if let Some(found) = found {
            self.offset = size;
            self.checksums = found;
        }
        Ok(found.is_some())
    }
}

/// The start of a file, and its bytes from a position on.
pub(super) struct Chunk {
    pub(super) head: Vec<u8>,
    offset: u64,
    /// Starts with the sample before `offset`.
    bytes: Vec<u8>,
}

impl Chunk {
    /// `None` if the position is not in this file. That is verified after reading, because of concurrent truncations.
    pub(super) fn read(file: &File, position: &Position) -> io::Result<Option<Self>> {
        let offset = position.offset;
        let sample = position.offset.min(SAMPLE_BYTES);
        let bytes = read(file, offset - sample, sample + CHUNK_BYTES as u64)?;
        let head = read(file, 0, (offset - sample + bytes.len() as u64).min(HEAD_BYTES as u64))?;
        let chunk = Self { head, offset, bytes };
        let is_same = file.metadata()?.ino() == position.inode
            && chunk.checksums(0) == Some(position.checksums)
            && chunk.checksums(chunk.data().len()).is_some();
        Ok(is_same.then_some(chunk))
    }

    pub(super) fn data(&self) -> &[u8] {
        &self.bytes[self.offset.min(SAMPLE_BYTES) as usize..]
    }

    pub(super) fn ends_at(&self, size: u64) -> bool {
        self.offset + self.data().len() as u64 == size
    }

    fn checksums(&self, consumed: usize) -> Option<[u32; 2]> {
        let end = self.offset.min(SAMPLE_BYTES) as usize + consumed;
        let length = end.min(SAMPLE_BYTES as usize);
        Some([crc32c(self.head.get(..length)?), crc32c(self.bytes.get(end - length..end)?)])
    }

    pub(super) fn advance(&self, position: &mut Position, consumed: usize) {
        position.offset = self.offset + consumed as u64;
        position.checksums = self.checksums(consumed).unwrap_or_default();
    }
}
