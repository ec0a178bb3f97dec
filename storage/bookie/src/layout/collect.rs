//! Record parsing for blocks read from the log.
//!
//! [`RecordScanner`] iterates over records across group boundaries. [`collect`] gathers one ledger's entries and returns only
//! those whose checksum and ids match.

use super::group::{GROUP_ALIGN, GROUP_FIRST_BYTE, GROUP_HEADER_BYTES, GroupHeader};
use super::record::{RECORD_HEADER_BYTES, RecordHeader, RecordView};
use base::{EntryData, EntryId, LedgerId};
use bytes::Bytes;
use wire::bookie::StoredEntry;

/// The next item in a block.
#[derive(Clone, Debug)]
pub enum ScanStep {
    /// A record. The caller must verify `content` (head and body).
    Record { view: RecordView, offset: u64, content: Bytes },
    /// The block ends before the record or group at `offset` does.
    End { offset: u64 },
    /// The bytes at `offset` are neither a group nor a record.
    Damaged { offset: u64 },
}

/// Iterates over a block of a log file that starts at a record or group boundary.
#[derive(Clone, Debug)]
pub struct RecordScanner {
    block: Bytes,
    base: u64,
    at: usize,
}

impl RecordScanner {
    /// Scans `block`, which was read at file offset `base`.
    pub fn new(block: Bytes, base: u64) -> Self {
        Self { block, base, at: 0 }
    }

    /// The next record. After `End` or `Damaged`, further calls return the same result.
    pub fn step(&mut self) -> ScanStep {
        loop {
            let offset = self.base + self.at as u64;
            let rest = self.block.get(self.at..).unwrap_or_default();
            let Some(&first) = rest.first() else {
                return ScanStep::End { offset };
            };
            if first == 0 {
                let border = (offset + 1).next_multiple_of(GROUP_ALIGN);
                self.at += usize::try_from(border - offset).unwrap_or(usize::MAX);
                continue;
            }
            if offset.is_multiple_of(GROUP_ALIGN) && first == GROUP_FIRST_BYTE {
                if rest.len() < GROUP_HEADER_BYTES {
                    return ScanStep::End { offset };
                }
                if GroupHeader::decode(rest).is_none_or(|(header, _)| header.offset != offset) {
                    return ScanStep::Damaged { offset };
                }
                self.at += GROUP_HEADER_BYTES;
                continue;
            }
            return self.record(offset);
        }
    }

    /// Skips to the next possible group boundary.
    pub(crate) fn skip_damage(&mut self) {
        let offset = self.base + self.at as u64;
        let border = (offset + 1).next_multiple_of(GROUP_ALIGN);
        self.at += usize::try_from(border - offset).unwrap_or(0);
    }

    fn record(&mut self, offset: u64) -> ScanStep {
        let Some(raw) = self.block.get(self.at..self.at + RECORD_HEADER_BYTES) else {
            return ScanStep::End { offset };
        };
        let header: Option<&RecordHeader> = raw.try_into().ok();
        let Some(view) = header.and_then(RecordView::decode) else {
            return ScanStep::Damaged { offset };
        };
        let end = self.at.saturating_add(view.len());
        if end > self.block.len() {
            return ScanStep::End { offset };
        }
        let content = self.block.slice(self.at + RECORD_HEADER_BYTES..end);
        self.at = end;
        ScanStep::Record { view, offset, content }
    }
}

/// The result of [`collect`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Collected {
    /// Consecutive from the requested entry; all verified.
    pub entries: Vec<StoredEntry>,
    /// The scan stopped at corrupt data.
    pub damaged: bool,
}

/// Collects consecutive entries of `ledger`, starting at `from`, up to `entries_max` entries and `bytes_max` bytes. The first
/// entry is returned regardless of its size.
pub fn collect(
    mut scanner: RecordScanner,
    ledger: LedgerId,
    from: EntryId,
    entries_max: u32,
    bytes_max: u32,
) -> Collected {
    let mut found = Collected { entries: Vec::new(), damaged: false };
    let mut next = from;
    let mut bytes = 0;
    while found.entries.len() < entries_max.max(1) as usize {
        match scanner.step() {
            ScanStep::Record { view, content, .. } => {
                if !view.is_entry() || view.ledger != ledger || view.entry != next {
                    continue;
                }
                if !view.content_matches(&content) {
                    found.damaged = true;
                    break;
                }
                if !found.entries.is_empty() && bytes + content.len() > bytes_max as usize {
                    break;
                }
                bytes += content.len();
                found.entries.push(StoredEntry { entry: next, lac: view.lac, data: entry_data(&view, &content) });
                next = next.next();
            }
            ScanStep::End { .. } => break,
            ScanStep::Damaged { .. } => {
                found.damaged = true;
                break;
            }
        }
    }
    found
}

/// Head and body of an entry as slices of the block, with the checksum that was stored.
pub(crate) fn entry_data(view: &RecordView, content: &Bytes) -> EntryData {
    EntryData::with_checksum(content.slice(..view.head_len), content.slice(view.head_len..), view.content_crc)
}
