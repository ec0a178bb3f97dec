//! Log recovery: scans the tail file, reads the footers of the others, and finds where writing resumes.
//!
//! **Invariants**
//! - I1  a file in use that is missing, truncated or unreadable is reported as a loss, never treated as empty space.
//! - I2  a loss is reported until a loss record accounts for it.
//!
//! **Out of scope**  Applying the indexes (`Bookie`), opening files and fsyncing the tail (the device).

use super::caching::BootTag;
use super::read_ahead::LogBytes;
use super::record::Loss;
use super::scan::{DamageReport, ScanOutcome, TornTail, read_footer, scan, scan_among};
use super::types::FileId;
use super::writer::{GroupWriter, OpenFile, Resume};
use super::{FooterRef, LayoutOptions, StoredIndex};
use crate::layout::group::{GROUP_HEADER_BYTES, GroupHeader};
use std::collections::{BTreeMap, BTreeSet};

/// The recovered state from which a [`crate::Bookie`] starts.
#[derive(Clone, Debug, Default)]
pub struct RecoveredLog {
    /// Files in use, oldest first.
    pub files: Vec<RecoveredFile>,
    /// A write torn by the last crash. This is not damage: it was never acknowledged.
    pub torn: Option<TornTail>,
    /// Corrupt locations, to be logged as errors. A crash alone leaves this empty.
    pub damage: Vec<DamageReport>,
    /// Losses of unidentified records that no loss record accounts for yet.
    pub lost: Vec<LostRange>,
    /// Cached entries that were not fsynced may be gone; see [`Recovery::set_boot`].
    pub has_lost_cache: bool,
}

/// One log file in use.
#[derive(Clone, Debug)]
pub struct RecoveredFile {
    pub file: FileId,
    /// Bytes written.
    pub used: u64,
    /// Nothing will be written to it any more.
    pub sealed: bool,
    pub index: StoredIndex,
}

/// Unidentified records below this file offset are lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LostRange {
    pub file: FileId,
    pub up_to: u64,
}

/// An opened log.
#[derive(Debug)]
pub struct Recovery {
    pub log: RecoveredLog,
    pub writer: GroupWriter,
    /// The file being written. Its content may not be durable yet: fsync it before serving requests.
    pub tail: Option<FileId>,
    /// An empty preallocated file, which the writer uses next.
    pub spare: Option<FileId>,
    /// Files that can be recycled.
    pub unused: Vec<FileId>,
}

impl Recovery {
    /// Names the present boot. A device must call it if it reports entries before their fsync.
    pub fn set_boot(&mut self, boot: BootTag) {
        self.writer.caching.boot = boot;
        self.log.has_lost_cache = ![BootTag::default(), boot].contains(&self.writer.caching.tag);
    }
}

/// A fatal error while opening a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RecoverError {
    #[error("log file {} has format {format}, which this version cannot read; start the version that wrote it", file.0)]
    UnknownFormat { file: FileId, format: u8 },
}

/// Opens the log that consists of these files.
///
/// # Errors
/// When a newer version wrote it. Damage is not an error: it is reported in [`RecoveredLog::damage`].
pub fn recover(files: &BTreeMap<FileId, &dyn LogBytes>, options: LayoutOptions) -> Result<Recovery, RecoverError> {
    check_formats(files)?;
    let (tail, blank) = find_tail(files);
    let mut builder = RecoveryBuilder { files, options, log: RecoveredLog::default(), sealed: BTreeMap::new() };
    Ok(match tail {
        Some((file, outcome)) => builder.with_tail(file, outcome, &blank),
        None => builder.without_tail(&blank),
    })
}

fn check_formats(files: &BTreeMap<FileId, &dyn LogBytes>) -> Result<(), RecoverError> {
    for (&file, bytes) in files {
        let head = bytes.read_at(0, GROUP_HEADER_BYTES).unwrap_or_default();
        if let Some(format) = GroupHeader::unknown_format(&head) {
            return Err(RecoverError::UnknownFormat { file, format });
        }
    }
    Ok(())
}

/// The newest file that anything was written to, and the newer ones without any trace of writing.
fn find_tail(files: &BTreeMap<FileId, &dyn LogBytes>) -> (Option<(FileId, ScanOutcome)>, BTreeSet<FileId>) {
    let mut blank = BTreeSet::new();
    for (&file, &bytes) in files.iter().rev() {
        let outcome = scan_among(file, bytes, |older| files.contains_key(&older));
        if outcome.last.is_some() || !outcome.damage.is_empty() {
            return (Some((file, outcome)), blank);
        }
        blank.insert(file);
    }
    (None, blank)
}

struct RecoveryBuilder<'a> {
    files: &'a BTreeMap<FileId, &'a dyn LogBytes>,
    options: LayoutOptions,
    log: RecoveredLog,
    sealed: BTreeMap<FileId, FooterRef>,
}

impl RecoveryBuilder<'_> {
    fn without_tail(&mut self, blank: &BTreeSet<FileId>) -> Recovery {
        let first = FileId(1);
        // A log starts at file 1, so if there are only blank files with higher ids, older files are missing (I1).
        if let Some(&lowest) = blank.first().filter(|lowest| **lowest != first) {
            self.report_loss(lowest, 0, u64::MAX >> 1, "the files before it are missing");
        }
        let spare = self.is_usable(first, blank).then_some(first);
        if spare.is_none() && blank.contains(&first) {
            self.report_loss(first, 0, u64::MAX >> 1, "the file is truncated");
        }
        let next_file_id = spare.unwrap_or_else(|| self.next_free_id(FileId(0)));
        self.finish(None, spare, Resume { current: None, next_file_id, sealed: BTreeMap::new(), seq: 0, prev_crc: 0 })
    }

    fn with_tail(&mut self, tail: FileId, mut outcome: ScanOutcome, blank: &BTreeSet<FileId>) -> Recovery {
        self.log.torn = outcome.torn;
        self.log.damage.append(&mut outcome.damage);
        if outcome.lost_up_to > 0 {
            self.log.lost.push(LostRange { file: tail, up_to: outcome.lost_up_to });
        }
        self.load_sealed_files(tail, &outcome);
        let size = self.files.get(&tail).map_or(0, |bytes| bytes.size());
        // If the original size is unknown, assume one that leaves space for a footer.
        let unknown = size.max(self.options.file_bytes);
        let file_bytes = outcome.files.as_ref().map_or(unknown, |list| list.file_bytes);
        if size < file_bytes {
            self.report_loss(tail, size, file_bytes, "the file is truncated");
        }
        self.log.files.push(RecoveredFile {
            file: tail,
            used: outcome.end,
            sealed: outcome.sealed.is_some(),
            index: StoredIndex::from(&outcome.index),
        });
        let mut highest = tail;
        if let Some((footer, next)) = outcome.sealed {
            self.sealed.insert(tail, footer);
            highest = next;
            if !self.is_usable(next, blank) {
                self.report_loss(next, 0, u64::MAX >> 1, "the file was in use and is missing or truncated");
            }
        }
        let spare = Some(FileId(tail.0 + 1)).filter(|file| self.is_usable(*file, blank));
        let next_file_id = spare.unwrap_or_else(|| self.next_free_id(highest));
        let current = outcome.sealed.is_none().then_some(OpenFile {
            file: tail,
            nonce: outcome.nonce,
            file_bytes,
            offset: outcome.end,
            index: outcome.index,
        });
        let (seq, prev_crc) = outcome.last.unwrap_or((outcome.seq_max, 0));
        let sealed = std::mem::take(&mut self.sealed);
        let mut recovery = self.finish(Some(tail), spare, Resume { current, next_file_id, sealed, seq, prev_crc });
        recovery.writer.caching.tag = outcome.boot;
        recovery
    }

    /// A blank file is reused only if it has its full size: a truncated one may have contained data.
    fn is_usable(&self, file: FileId, blank: &BTreeSet<FileId>) -> bool {
        blank.contains(&file) && self.files.get(&file).is_some_and(|bytes| bytes.size() == self.options.file_bytes)
    }

    fn next_free_id(&self, highest: FileId) -> FileId {
        let present = self.files.keys().next_back().copied().unwrap_or(FileId(0));
        FileId(present.max(highest).0 + 1)
    }

    fn load_sealed_files(&mut self, tail: FileId, outcome: &ScanOutcome) {
        let Some(list) = &outcome.files else {
            self.report_loss(tail, 0, outcome.end, "the list of files in use cannot be read");
            for (&file, &bytes) in self.files.range(..tail) {
                let found = scan(file, bytes);
                let complete = found.sealed.is_some();
                self.keep_scanned(file, found, complete, None);
            }
            return;
        };
        for (&file, &footer) in list.sealed.iter().filter(|(file, _)| !outcome.freed.contains(file)) {
            let Some(&bytes) = self.files.get(&file) else {
                self.report_loss(file, 0, footer.offset + footer.len, "the file is missing");
                continue;
            };
            if let Some(index) = read_footer(file, bytes, footer) {
                self.sealed.insert(file, footer);
                self.log.files.push(RecoveredFile { file, used: footer.offset, sealed: true, index });
                continue;
            }
            let report =
                DamageReport { file, offset: footer.offset, reason: "the footer cannot be read; scanned the file" };
            self.log.damage.push(report);
            let found = scan(file, bytes);
            let complete = found.end == footer.offset;
            self.keep_scanned(file, found, complete, Some(footer));
        }
    }

    fn keep_scanned(&mut self, file: FileId, mut found: ScanOutcome, complete: bool, footer: Option<FooterRef>) {
        let footer = footer.or_else(|| found.sealed.map(|(footer, _)| footer));
        let up_to = footer.map_or(found.end, |footer| footer.offset + footer.len);
        self.log.damage.append(&mut found.damage);
        if !complete {
            self.report_loss(file, found.end, up_to.max(1), "the file ends before its footer");
        } else if found.lost_up_to > 0 {
            self.log.lost.push(LostRange { file, up_to: found.lost_up_to });
        }
        self.sealed.insert(file, footer.unwrap_or(FooterRef { offset: found.end, len: 0 }));
        self.log.files.push(RecoveredFile {
            file,
            used: found.end,
            sealed: true,
            index: StoredIndex::from(&found.index),
        });
    }

    fn report_loss(&mut self, file: FileId, offset: u64, up_to: u64, reason: &'static str) {
        self.log.damage.push(DamageReport { file, offset, reason });
        self.log.lost.push(LostRange { file, up_to });
    }

    fn finish(&mut self, tail: Option<FileId>, spare: Option<FileId>, resume: Resume) -> Recovery {
        let losses = self.log.files.iter().flat_map(|f| f.index.losses.iter().copied());
        let accounted: BTreeSet<Loss> = losses.filter(|loss| loss.measured).collect();
        self.log.lost.retain(|lost| !accounted.iter().any(|l| l.file == lost.file && l.up_to >= lost.up_to)); // I2
        let in_use: BTreeSet<FileId> = self.log.files.iter().map(|f| f.file).collect();
        let unused = self.files.keys().copied().filter(|f| !in_use.contains(f) && Some(*f) != spare).collect();
        let log = std::mem::take(&mut self.log);
        Recovery { log, writer: GroupWriter::new(self.options, resume), tail, spare, unused }
    }
}
