//! Checksum verification of a single stored group, without building an index.

use super::group::{GROUP_HEADER_BYTES, GroupHeader, group_footprint};
use super::record::RecordView;
use super::scan::split_records;
use super::types::FileId;
use bytes::Bytes;

/// The result of verifying a group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum GroupCheck {
    /// A group of `footprint` bytes; `damaged` lists the records whose content fails its checksum.
    Group { footprint: u64, damaged: Vec<(RecordView, u64)> },
    /// The buffer ends before the group, which is `footprint` bytes long.
    Incomplete { footprint: u64 },
    /// Not a group, or its record boundaries cannot be determined.
    Unreadable,
}

/// Verifies the group expected at the start of `raw`, which was read at `offset` of the file.
pub(crate) fn check_group(file: FileId, offset: u64, raw: &Bytes) -> GroupCheck {
    let Some((header, _)) = GroupHeader::decode(raw).filter(|(h, _)| h.file == file && h.offset == offset) else {
        return GroupCheck::Unreadable;
    };
    let footprint = group_footprint(u64::from(header.records_len));
    let end = usize::try_from(header.records_len).ok().and_then(|len| len.checked_add(GROUP_HEADER_BYTES));
    let Some(end) = end.filter(|end| *end <= raw.len()) else {
        return GroupCheck::Incomplete { footprint };
    };
    let records = raw.slice(GROUP_HEADER_BYTES..end);
    let Some((records, _)) = split_records(&header, &records, offset + GROUP_HEADER_BYTES as u64) else {
        return GroupCheck::Unreadable;
    };
    let damaged = records.iter().filter(|record| !record.view.content_matches(&record.content));
    GroupCheck::Group { footprint, damaged: damaged.map(|record| (record.view, record.offset)).collect() }
}
