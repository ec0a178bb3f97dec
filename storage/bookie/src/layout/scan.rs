//! Sequential scan of one log file: builds its index, finds the end of the data and detects corruption.
//!
//! **Invariants**
//! - I1  only groups of this file incarnation are indexed: header, position, nonce and checksums must match.
//! - I2  a bad group is truncated only if no later group of this incarnation proves that it was durable.
//! - I3  durable records that can no longer be identified are reported as lost, never skipped silently.
//!
//! **Out of scope**  Combining the results of several files (`recover`).

use super::FooterRef;
use super::caching::BootTag;
use super::files_list::FilesList;
use super::group::{GROUP_ALIGN, GROUP_HEADER_BYTES, GroupHeader};
use super::index::{FileIndex, StoredIndex};
use super::read_ahead::{LogBytes, ReadAhead};
use super::record::{RECORD_HEADER_BYTES, RecordHeader, RecordKind, RecordView};
use super::types::FileId;
use bytes::Bytes;
use std::fmt;

/// Interval at which a search checks for unwritten regions (holes) that it can skip.
const HOLE_CHECK_BYTES: u64 = 1 << 20;

/// One corrupt location.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DamageReport {
    pub file: FileId,
    pub offset: u64,
    pub reason: &'static str,
}

impl fmt::Display for DamageReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "log file {} is damaged at byte {}: {}", self.file.0, self.offset, self.reason)
    }
}

/// A write torn by a crash; its records were never acknowledged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TornTail {
    pub file: FileId,
    pub offset: u64,
}

/// The result of scanning one file.
#[derive(Clone, Debug)]
pub struct ScanOutcome {
    pub index: FileIndex,
    /// Where the next group would go.
    pub end: u64,
    /// Sequence number and checksum of the last group; `None` when the file holds none.
    pub last: Option<(u64, u32)>,
    /// The highest sequence number seen, including unreadable groups; 0 = none.
    pub seq_max: u64,
    pub nonce: u64,
    /// The tag of the last group.
    pub boot: BootTag,
    pub torn: Option<TornTail>,
    pub damage: Vec<DamageReport>,
    /// Unidentified records below this offset are lost; 0 = none.
    pub lost_up_to: u64,
    /// The footer and the file that it announces.
    pub sealed: Option<(FooterRef, FileId)>,
    pub freed: Vec<FileId>,
    pub(crate) files: Option<FilesList>,
}

/// Reads the whole file.
pub fn scan(file: FileId, bytes: &dyn LogBytes) -> ScanOutcome {
    scan_among(file, bytes, |_| false)
}

/// Like [`scan`]. Recycling renames a file, so the first header of an older file that still `exists` is a misdirected write.
pub(super) fn scan_among(file: FileId, bytes: &dyn LogBytes, exists: impl Fn(FileId) -> bool) -> ScanOutcome {
    let mut scanner = Scanner {
        file,
        window: ReadAhead::new(bytes),
        out: ScanOutcome {
            index: FileIndex::default(),
            end: 0,
            last: None,
            seq_max: 0,
            nonce: 0,
            boot: BootTag::default(),
            torn: None,
            damage: Vec::new(),
            lost_up_to: 0,
            sealed: None,
            freed: Vec::new(),
            files: None,
        },
    };
    // I1. Tenant data is never at the start of a file, so only the first header can be trusted without a nonce.
    match scanner.window.get(0, GROUP_HEADER_BYTES).and_then(|raw| GroupHeader::decode(&raw)) {
        // Recycled, not yet written.
        Some((first, _)) if first.offset == 0 && first.file < file && !exists(first.file) => return scanner.out,
        Some((first, _)) if first.file == file => scanner.out.nonce = first.nonce,
        _ => (),
    }
    while scanner.step() {}
    scanner.out
}

/// Reads a sealed file's index from its footer; `None` when the footer is damaged.
pub(crate) fn read_footer(file: FileId, bytes: &dyn LogBytes, footer: FooterRef) -> Option<StoredIndex> {
    let raw = bytes.read_at(footer.offset, usize::try_from(footer.len).ok()?).ok()?;
    let (header, _) = GroupHeader::decode(&raw)?;
    let records_len = usize::try_from(header.records_len).ok()?;
    let records =
        raw.slice(GROUP_HEADER_BYTES..GROUP_HEADER_BYTES.checked_add(records_len).filter(|e| *e <= raw.len())?);
    let (records, good) = split_records(&header, &records, footer.offset + GROUP_HEADER_BYTES as u64)?;
    let here = header.file == file && header.offset == footer.offset;
    let record = records.first().filter(|r| here && good && r.view.kind == RecordKind::Footer)?;
    StoredIndex::decode(&record.content)
}

/// The result of validating a group.
enum GroupStatus {
    Good(GroupHeader, u32, Vec<LocatedRecord>),
    /// The record headers are valid, but some content fails its checksum.
    BadContent(GroupHeader, u32, Vec<LocatedRecord>),
    /// The group header is valid, but the record headers do not match it.
    BadRecords,
    /// No group header of this file incarnation.
    NoHeader,
}

pub(super) struct LocatedRecord {
    pub(super) view: RecordView,
    pub(super) offset: u64,
    pub(super) content: Bytes,
}

struct Scanner<'a> {
    file: FileId,
    window: ReadAhead<'a>,
    out: ScanOutcome,
}

impl Scanner<'_> {
    /// Processes the next group; returns whether another may follow.
    fn step(&mut self) -> bool {
        let at = self.out.end;
        match self.group_at(at) {
            // Readers would take stale bytes in the padding for a damaged record.
            GroupStatus::Good(header, ..) if !self.is_padded(&header) && self.later_group(at).is_none() => {
                self.skip_bad_group(at, None, true)
            }
            GroupStatus::Good(header, crc, records) => {
                self.check_chain(&header);
                self.apply_group(&header, crc, records);
                true
            }
            GroupStatus::BadContent(header, crc, records) => match self.later_group(at) {
                // The next group is at the expected offset, so nothing in between is lost.
                Some(later) if later == at + header.footprint() => {
                    for record in records.iter().filter(|record| !record.view.content_matches(&record.content)) {
                        self.report(record.offset, "a record's content does not match its checksum");
                    }
                    self.check_chain(&header);
                    self.apply_group(&header, crc, records);
                    true
                }
                later => self.skip_bad_group(at, later, true),
            },
            GroupStatus::BadRecords => {
                let later = self.later_group(at);
                self.skip_bad_group(at, later, true)
            }
            GroupStatus::NoHeader => {
                let later = self.later_group(at);
                self.skip_bad_group(at, later, false)
            }
        }
    }

    /// I2: without a later group, the bad one is a torn write (or unwritten space); with one, durable data is lost.
    fn skip_bad_group(&mut self, at: u64, later: Option<u64>, began: bool) -> bool {
        let Some(later) = later else {
            self.out.torn = began.then_some(TornTail { file: self.file, offset: at });
            return false;
        };
        self.report(at, "a durable group is unreadable; its records are lost on this bookie");
        self.out.lost_up_to = later;
        self.out.end = later;
        self.out.last = None;
        true
    }

    fn report(&mut self, offset: u64, reason: &'static str) {
        self.out.damage.push(DamageReport { file: self.file, offset, reason });
    }

    fn follows(&self, header: &GroupHeader) -> bool {
        self.out.last.is_none_or(|(seq, crc)| header.seq == seq + 1 && header.prev_crc == crc)
    }

    /// If adjacent groups are not consecutive, the groups between them are lost (I3).
    fn check_chain(&mut self, header: &GroupHeader) {
        if !self.follows(header) {
            self.report(header.offset, "gap in the group sequence; the missing records are lost on this bookie");
            self.out.lost_up_to = header.offset;
        }
    }

    fn apply_group(&mut self, header: &GroupHeader, crc: u32, records: Vec<LocatedRecord>) {
        for record in &records {
            self.out.index.apply(&record.view, record.offset);
            match record.view.kind {
                RecordKind::Files if record.view.content_matches(&record.content) => {
                    self.out.files = FilesList::decode(&record.content);
                }
                RecordKind::Freed => self.out.freed.push(record.view.freed_file()),
                RecordKind::Footer => {
                    let footer = FooterRef { offset: header.offset, len: header.footprint() };
                    self.out.sealed = Some((footer, record.view.next_file()));
                }
                RecordKind::Files
                | RecordKind::Entry
                | RecordKind::Relocated
                | RecordKind::Fence
                | RecordKind::Delete
                | RecordKind::Loss
                | RecordKind::Suspect
                | RecordKind::Repaired => (),
            }
        }
        self.out.nonce = header.nonce;
        self.out.boot = header.boot;
        self.out.last = Some((header.seq, crc));
        self.out.end = header.offset + header.footprint();
    }

    fn header_at(&mut self, at: u64) -> Option<(GroupHeader, u32)> {
        let raw = self.window.get(at, GROUP_HEADER_BYTES)?;
        let (header, crc) = GroupHeader::decode(&raw)?;
        // I1. Once the file's nonce is known, tenant data cannot be mistaken for a group.
        let same_incarnation = self.out.nonce == 0 || header.nonce == self.out.nonce;
        if header.file != self.file || header.offset != at || !same_incarnation {
            return None;
        }
        self.out.seq_max = self.out.seq_max.max(header.seq);
        Some((header, crc))
    }

    fn group_at(&mut self, at: u64) -> GroupStatus {
        let Some((header, crc)) = self.header_at(at) else {
            return GroupStatus::NoHeader;
        };
        // An unsynced group that outlived its predecessor in a power loss stays in the file until it is overwritten.
        if header.unsynced_len > 0 && !self.follows(&header) {
            return GroupStatus::NoHeader;
        }
        let Ok(records_len) = usize::try_from(header.records_len) else {
            return GroupStatus::BadRecords;
        };
        let start = at + GROUP_HEADER_BYTES as u64;
        let Some(raw) = self.window.get(start, records_len) else {
            return GroupStatus::BadRecords;
        };
        match split_records(&header, &raw, start) {
            Some((records, true)) => GroupStatus::Good(header, crc, records),
            Some((records, false)) => GroupStatus::BadContent(header, crc, records),
            None => GroupStatus::BadRecords,
        }
    }

    /// Whether the write reached the end of the group. An unreadable padding says nothing about that.
    fn is_padded(&mut self, header: &GroupHeader) -> bool {
        let used = GROUP_HEADER_BYTES as u64 + u64::from(header.records_len);
        let padding = self.window.get(header.offset + used, (header.footprint() - used) as usize);
        padding.is_none_or(|padding| padding.iter().all(|byte| *byte == 0))
    }

    /// The next group of this file incarnation after a bad offset, if any group proves that this offset was durable.
    fn later_group(&mut self, bad: u64) -> Option<u64> {
        let seq = self.out.last.map_or(0, |(seq, _)| seq);
        let mut at = bad + GROUP_ALIGN;
        let mut next = None;
        while at < self.window.size() {
            if at.is_multiple_of(HOLE_CHECK_BYTES) {
                at = at.max(self.window.next_written(at) / GROUP_ALIGN * GROUP_ALIGN);
            }
            if let Some((header, _)) = self.header_at(at).filter(|(header, _)| header.seq > seq) {
                next = next.or(Some(at));
                if at - bad > u64::from(header.unsynced_len) {
                    return next;
                }
            }
            at += GROUP_ALIGN;
        }
        None
    }
}

/// Splits a group into records and returns whether all content is valid; `None` if the record headers are corrupt.
pub(super) fn split_records(header: &GroupHeader, raw: &Bytes, start: u64) -> Option<(Vec<LocatedRecord>, bool)> {
    let mut records = Vec::new();
    let mut at = 0usize;
    let mut records_crc = 0;
    let mut good = true;
    while at < raw.len() {
        let bytes = raw.get(at..at.checked_add(RECORD_HEADER_BYTES)?)?;
        let record_header: &RecordHeader = bytes.try_into().ok()?;
        let view = RecordView::decode(record_header)?;
        let end = at.checked_add(view.len())?;
        if end > raw.len() {
            return None;
        }
        records_crc = crc32c::crc32c_append(records_crc, record_header);
        let content = raw.slice(at + RECORD_HEADER_BYTES..end);
        good &= view.content_matches(&content);
        records.push(LocatedRecord { view, offset: start + at as u64, content });
        at = end;
    }
    let count = u32::try_from(records.len()).ok()?;
    (count == header.record_count && records_crc == header.records_crc).then_some((records, good))
}
