//! The list of files in use, with which each file begins.

use super::types::FileId;
use super::{FooterRef, record};
use bytes::Bytes;
use std::collections::BTreeMap;

/// The body of a file's first record: how large the file is, and which older files are in use.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct FilesList {
    pub(crate) file_bytes: u64,
    pub(crate) sealed: BTreeMap<FileId, FooterRef>,
}

impl FilesList {
    const FILE_BYTES: usize = 24;

    pub(super) fn encoded_len(files: usize) -> usize {
        8 + files * Self::FILE_BYTES
    }

    pub(super) fn encode(&self) -> Bytes {
        let mut out = Vec::with_capacity(Self::encoded_len(self.sealed.len()));
        out.extend_from_slice(&self.file_bytes.to_le_bytes());
        for (file, footer) in &self.sealed {
            out.extend_from_slice(&file.0.to_le_bytes());
            out.extend_from_slice(&footer.offset.to_le_bytes());
            out.extend_from_slice(&footer.len.to_le_bytes());
        }
        Bytes::from(out)
    }

    pub(crate) fn decode(bytes: &[u8]) -> Option<Self> {
        let (size, files) = bytes.split_at_checked(8)?;
        if files.len() % Self::FILE_BYTES != 0 {
            return None;
        }
        let sealed = files.as_chunks::<{ Self::FILE_BYTES }>().0.iter().map(|raw| {
            let footer = FooterRef { offset: record::u64_at(raw, 8), len: record::u64_at(raw, 16) };
            (FileId(record::u64_at(raw, 0)), footer)
        });
        Some(Self { file_bytes: record::u64_at(size, 0), sealed: sealed.collect() })
    }
}
