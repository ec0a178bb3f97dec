//! Group commit planning: packs records into groups. The real and the simulated device both execute its plans.
//!
//! [`GroupWriter::push`] and [`GroupWriter::free`] queue work; [`GroupWriter::next_write`] takes as much as fits into one group
//! and returns its bytes and offset. The device writes them, calls fdatasync, and only then requests the next plan.
//!
//! **States**  no file → (`add_file`, first work) → file open → (full) footer written → next file open → …
//!
//! **Invariants**
//! - I1  each plan is durable before the next is written, except after [`GroupWriter::set_unsynced_from`].
//! - I2  records keep the order in which they were pushed, except that later ones may overtake a sliced one (`sliced`).
//! - I3  an open file always has space for its footer.
//! - I4  a file is sealed only when the next one is ready, and records its id, so a missing successor is detected.
//! - I5  file ids only grow; each file begins with the list of all files in use, so a missing one is detected.
//! - I6  a plan covers at most `group_bytes_max` bytes of records, or one record.
//! - I7  freeing a file needs no new file: every file reserves [`CONTROL_BYTES`] for it.
//!
//! **Out of scope**  Files, fsync and write timing (the device); the meaning of records (`Bookie`).
//!
//! **Tests**  `layout/tests`.

use super::caching::{Caching, SyncRule};
use super::files_list::FilesList;
use super::group::{GROUP_ALIGN, GROUP_HEADER_BYTES, GroupHeader, group_footprint};
use super::index::{FOOTER_BYTES_PER_RECORD, FileIndex};
use super::record::{self, RECORD_HEADER_BYTES, RecordView};
use super::sliced::{SlicedRecord, byte_range};
use super::types::{AppendId, FileId, Placement, Record};
use super::{FooterRef, LayoutOptions};
use bytes::{Bytes, BytesMut};
use std::collections::{BTreeMap, VecDeque};

/// Bodies up to this size are copied next to their headers; larger ones are written without copying.
const COPY_BODY_BYTES_MAX: usize = 512;

/// Reserved in every file for groups that only free files.
const CONTROL_BYTES: u64 = 2 * GROUP_ALIGN;
/// The number of `Freed` records that fit in one block.
const FREES_PER_GROUP_MAX: usize = 64;

/// The writes that one fdatasync covers: a group, a slice of a large record, or both.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WritePlan {
    pub file: FileId,
    pub offset: u64,
    /// Back to back; together a multiple of 4 KiB.
    pub buffers: Vec<Bytes>,
    /// A slice of a large record, at a later offset of the file; aligned like a group.
    pub slice: Option<(u64, Vec<Bytes>)>,
    /// Where the next group begins. Nothing before it is written again.
    pub end: u64,
    /// The appends that this plan makes durable, in push order.
    pub placements: Vec<(AppendId, Placement)>,
    /// Files that can be recycled once this plan is durable.
    pub freed: Vec<FileId>,
    /// The appends among `placements` that use write caching.
    pub cached: Vec<AppendId>,
    pub sync: SyncRule,
}

impl WritePlan {
    /// Everything to write, by file offset.
    pub fn writes(&self) -> impl Iterator<Item = (u64, &[Bytes])> {
        let slice = self.slice.iter().map(|(offset, buffers)| (*offset, &buffers[..]));
        [(self.offset, &self.buffers[..])].into_iter().chain(slice).filter(|(_, buffers)| !buffers.is_empty())
    }

    /// Bytes to write.
    pub fn len(&self) -> u64 {
        self.writes().flat_map(|(_, buffers)| buffers).map(|buffer| buffer.len() as u64).sum()
    }

    /// Always false: a plan has at least a group header or a slice.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

/// What the device should do now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NextWrite {
    /// Nothing is queued.
    Idle,
    /// There is work, but no file with room: call [`GroupWriter::add_file`] first.
    NeedFile,
    Write(WritePlan),
}

/// The file that is being written.
#[derive(Debug)]
pub(crate) struct OpenFile {
    pub(crate) file: FileId,
    pub(crate) nonce: u64,
    /// Size of the file.
    pub(crate) file_bytes: u64,
    /// Where the next group goes.
    pub(crate) offset: u64,
    pub(crate) index: FileIndex,
}

/// The one writer of a log.
#[derive(Debug)]
pub struct GroupWriter {
    options: LayoutOptions,
    queue: VecDeque<(AppendId, Record)>,
    sliced: Option<SlicedRecord>,
    /// Files to free; they overtake appends.
    frees: VecDeque<FileId>,
    /// Set by [`GroupWriter::close`]: write an empty group to prove that the last one was complete.
    closing: bool,
    current: Option<OpenFile>,
    next: Option<(FileId, u64)>,
    next_file_id: FileId,
    /// Sealed files in use, with the locations of their footers.
    sealed: BTreeMap<FileId, FooterRef>,
    seq: u64,
    prev_crc: u32,
    pub(super) caching: Caching,
}

/// The writer state recovered from an existing log.
#[derive(Debug)]
pub(crate) struct Resume {
    pub(crate) current: Option<OpenFile>,
    pub(crate) next_file_id: FileId,
    pub(crate) sealed: BTreeMap<FileId, FooterRef>,
    pub(crate) seq: u64,
    pub(crate) prev_crc: u32,
}

impl GroupWriter {
    pub(crate) fn new(options: LayoutOptions, resume: Resume) -> Self {
        Self {
            options,
            queue: VecDeque::new(),
            sliced: None,
            frees: VecDeque::new(),
            closing: false,
            current: resume.current,
            next: None,
            next_file_id: resume.next_file_id,
            sealed: resume.sealed,
            seq: resume.seq,
            prev_crc: resume.prev_crc,
            caching: Caching::default(),
        }
    }

    /// Queues one record.
    ///
    /// # Panics
    /// When the record is larger than any file has room for ([`LayoutOptions::entry_bytes_max`]).
    pub fn push(&mut self, id: AppendId, record: Record) {
        let room = self.options.record_bytes_max();
        assert!(record.len() as u64 <= room, "GroupWriter I3: a record of {} bytes fits {room}", record.len());
        self.queue.push_back((id, record));
    }

    /// Queues a record that is written in slices of about `slice_bytes`, if the file has room for that.
    pub(crate) fn push_sliced(&mut self, id: AppendId, record: Record, slice_bytes: u64) {
        assert!(self.sliced.is_none(), "GroupWriter: one record is sliced at a time");
        self.sliced = Some(SlicedRecord::new(id, record, slice_bytes));
    }

    pub(crate) fn is_slicing(&self) -> bool {
        self.sliced.is_some()
    }

    /// Whether more records may be pushed without keeping earlier ones waiting. A new file's first group is written anyway.
    pub(crate) fn accepts_records(&self) -> bool {
        !self.has_backlog() || (self.queue.is_empty() && self.current.is_none())
    }

    /// Whether a record that is not sliced waits for its group.
    pub(crate) fn has_queued(&self) -> bool {
        !self.queue.is_empty()
    }

    /// Whether a pushed record has no place in the log yet.
    fn has_backlog(&self) -> bool {
        !self.queue.is_empty() || self.sliced.as_ref().is_some_and(|sliced| sliced.offset.is_none())
    }

    /// Queues freeing a file, which is later reported in [`WritePlan::freed`]. It overtakes queued appends, so that a full disk
    /// can recover. Ignored unless the file is sealed, in use and not yet queued.
    pub fn free(&mut self, file: FileId) {
        if self.sealed.contains_key(&file) && !self.frees.contains(&file) {
            self.frees.push_back(file);
        }
    }

    /// Requests a final empty group after everything queued, which proves that the previous group was complete.
    pub fn close(&mut self) {
        self.closing = true;
        self.caching.close();
    }

    /// Sets the offset of the first plan that is not durable yet. A device with write caching calls it before each plan.
    pub fn set_unsynced_from(&mut self, offset: Option<u64>) {
        self.caching.unsynced_from = offset;
    }

    /// The id that the next file must have; `None` if the writer already has one.
    pub fn wants_file(&self) -> Option<FileId> {
        self.next.is_none().then_some(self.next_file_id)
    }

    /// Supplies the next file, of size `file_bytes` (see [`LayoutOptions`]). `nonce` must be non-zero and unpredictable to
    /// clients, so that they cannot forge a group inside a record.
    pub fn add_file(&mut self, file: FileId, nonce: u64) {
        assert!(nonce != 0, "GroupWriter: nonce 0 is reserved for unknown");
        assert!(self.next.is_none() && file == self.next_file_id, "GroupWriter I5: {file:?} is the next file");
        self.next = Some((file, nonce));
        self.next_file_id = FileId(file.0 + 1);
    }

    /// The file being written and how many bytes of it are free for groups.
    pub fn current(&self) -> Option<(FileId, u64)> {
        self.current.as_ref().map(|open| (open.file, open.free_bytes()))
    }

    /// Takes what fits into one group. The plan must be durable before the next call (I1).
    pub fn next_write(&mut self) -> NextWrite {
        if let Some(plan) = self.place_sliced().or_else(|| self.next_slice()) {
            return NextWrite::Write(plan);
        }
        if !self.has_backlog() && self.frees.is_empty() && !(self.closing && self.current.is_some()) {
            return NextWrite::Idle;
        }
        self.open_next_file();
        let Some(open) = &self.current else {
            return NextWrite::NeedFile;
        };
        let control = self.control_len(open);
        let count = self.appends_that_fit(open);
        let fits = open.fits(control, 0, CONTROL_BYTES);
        let fits_reserve = open.fits(control, 0, 0);
        if count > 0 || (self.queue.is_empty() && fits) {
            return NextWrite::Write(self.group(count));
        }
        if let Some((next, _)) = self.next {
            return NextWrite::Write(self.seal(next)); // I4
        }
        // Without a next file, only freeing one can provide it, so a free must never wait for space (I7).
        let control_only = !self.frees.is_empty() || self.queue.is_empty();
        if control_only && fits_reserve { NextWrite::Write(self.group(0)) } else { NextWrite::NeedFile }
    }

    /// Reserves the sliced record's place once the records before it are written. Returns the footer if the file is too full.
    fn place_sliced(&mut self) -> Option<WritePlan> {
        let sliced = self.sliced.as_mut().filter(|sliced| sliced.offset.is_none() && self.queue.is_empty())?;
        // The file's first group sets its nonce, without which a slice could pass for a group.
        let open = self.current.as_ref().filter(|open| open.offset > 0)?;
        let gap = sliced.gap_bytes();
        if open.fits(gap + sliced.record.len() as u64, gap as usize / RECORD_HEADER_BYTES, CONTROL_BYTES) {
            sliced.offset = Some(open.offset + gap);
        } else if let Some((next, _)) = self.next.filter(|_| open.offset > open.file_bytes / 2) {
            return Some(self.seal(next));
        } else {
            let SlicedRecord { id, record, .. } = self.sliced.take()?;
            self.push(id, record);
        }
        None
    }

    /// The next slice, with a group of the queued records. If they overflow the gap, all the rest is written at once.
    fn next_slice(&mut self) -> Option<WritePlan> {
        let start = self.sliced.as_ref()?.offset?;
        let open = self.current.as_ref()?;
        let file = open.file;
        let offset = open.offset;
        let count = self.appends_that_fit(open);
        let queued: u64 = self.queue.iter().take(count).map(|(_, record)| record.len() as u64).sum();
        let fits_gap = offset + group_footprint(self.control_len(open) + queued) < start;
        if fits_gap && let slice @ Some(_) = self.sliced.as_mut()?.next_slice() {
            if count > 0 {
                return Some(WritePlan { slice, ..self.group(count) });
            }
            let (buffers, placements, freed, cached) = Default::default();
            let sync = SyncRule::Immediate;
            return Some(WritePlan { file, offset, buffers, slice, end: offset, placements, freed, cached, sync });
        }
        let SlicedRecord { id, record, written, .. } = self.sliced.take()?;
        let (count, queued) = if fits_gap { (count, queued) } else { (0, 0) };
        let gap = start - offset;
        let padding = record::padding_record((gap - queued) as usize - GROUP_HEADER_BYTES - RECORD_HEADER_BYTES);
        let records = self.queue.drain(..count).map(|(id, record)| (Some(id), record));
        let records = records.chain([(None, padding), (Some(id), record)]).collect();
        let whole = self.lay_out(records);
        let rest = (start + written, byte_range(&whole.buffers, gap + written..u64::MAX));
        Some(WritePlan { buffers: byte_range(&whole.buffers, 0..gap), slice: Some(rest), ..whole })
    }

    fn open_next_file(&mut self) {
        if self.current.is_none()
            && let Some((file, nonce)) = self.next.take()
        {
            let file_bytes = self.options.file_bytes;
            self.current = Some(OpenFile { file, nonce, file_bytes, offset: 0, index: FileIndex::default() });
        }
    }

    /// Bytes of the records that lead the next group: the list of files at the beginning of a file, and frees.
    fn control_len(&self, open: &OpenFile) -> u64 {
        let list = if open.offset == 0 { FilesList::encoded_len(self.sealed.len()) + RECORD_HEADER_BYTES } else { 0 };
        (list + self.frees.len().min(FREES_PER_GROUP_MAX) * RECORD_HEADER_BYTES) as u64
    }

    /// How many appends of the queue fit the next group.
    fn appends_that_fit(&self, open: &OpenFile) -> usize {
        let control = self.control_len(open);
        let mut records_len = control;
        for (count, (_, record)) in self.queue.iter().enumerate() {
            records_len += record.len() as u64;
            let fits = open.fits(records_len, count + 1, CONTROL_BYTES);
            assert!(fits || open.offset > 0 || count > 0, "GroupWriter I3: an empty file has room for any record");
            let within = count == 0 || records_len - control <= self.options.group_bytes_max; // I6
            if !fits || !within {
                return count;
            }
        }
        self.queue.len()
    }

    fn group(&mut self, count: usize) -> WritePlan {
        let mut records = Vec::with_capacity(count + 1);
        if self.current.as_ref().is_some_and(|open| open.offset == 0) {
            let list = FilesList { file_bytes: self.options.file_bytes, sealed: self.sealed.clone() };
            records.push((None, record::files_record(list.encode())));
        }
        let frees = self.frees.len().min(FREES_PER_GROUP_MAX);
        let freed: Vec<FileId> = self.frees.drain(..frees).collect();
        for &file in &freed {
            self.sealed.remove(&file);
            records.push((None, record::freed_record(file)));
        }
        records.extend(self.queue.drain(..count).map(|(id, record)| (Some(id), record))); // I2
        self.closing &= !self.queue.is_empty() || !self.frees.is_empty();
        let mut plan = self.lay_out(records);
        plan.freed = freed;
        plan
    }

    /// Writes the open file's footer and switches to the next file.
    fn seal(&mut self, next: FileId) -> WritePlan {
        let Some((file, offset, body)) = self.current.as_ref().map(|o| (o.file, o.offset, o.index.encode())) else {
            unreachable!("GroupWriter: only an open file is sealed");
        };
        let footer = FooterRef { offset, len: footer_footprint(body.len()) };
        let plan = self.lay_out(vec![(None, record::footer_record(next, body))]);
        assert!(plan.len() == footer.len, "GroupWriter I3: the footer is as long as was planned");
        self.sealed.insert(file, footer);
        self.current = None;
        WritePlan { sync: SyncRule::Barrier, ..plan }
    }

    fn lay_out(&mut self, records: Vec<(Option<AppendId>, Record)>) -> WritePlan {
        let Some(open) = self.current.as_mut() else {
            unreachable!("GroupWriter: groups go to an open file");
        };
        let mut placements = Vec::with_capacity(records.len());
        let mut records_len = 0u64;
        let mut records_crc = 0;
        let mut cached = Vec::new();
        let mut sync = Caching::initial_rule(open.offset);
        for (id, record) in &records {
            let offset = open.offset + GROUP_HEADER_BYTES as u64 + records_len;
            let Some(view) = RecordView::decode(&record.header) else {
                panic!("GroupWriter: a record that was built here can be read");
            };
            open.index.apply(&view, offset);
            sync = sync.max(self.caching.admit(*id, &view, &mut cached));
            if let Some(id) = id {
                placements.push((*id, Placement { file: open.file, offset, len: to_u32(record.len() as u64) }));
            }
            records_crc = crc32c::crc32c_append(records_crc, &record.header);
            records_len += record.len() as u64;
        }
        self.seq += 1;
        let header = GroupHeader {
            file: open.file,
            offset: open.offset,
            seq: self.seq,
            nonce: open.nonce,
            prev_crc: self.prev_crc,
            records_len: to_u32(records_len),
            record_count: to_u32(records.len() as u64),
            records_crc,
            boot: self.caching.tag,
            unsynced_len: self.caching.unsynced_from.map_or(0, |from| to_u32(open.offset - from)),
        };
        let (encoded, crc) = header.encode();
        let buffers = gather(&encoded, records, header.footprint());
        let offset = open.offset;
        self.prev_crc = crc;
        open.offset += header.footprint();
        assert!(open.offset <= open.file_bytes, "GroupWriter I3: a group ends within its file");
        let file = open.file;
        let end = open.offset;
        WritePlan { file, offset, buffers, slice: None, end, placements, freed: Vec::new(), cached, sync }
    }
}

impl OpenFile {
    /// Bytes left for groups, excluding the space reserved for the footer and frees.
    fn free_bytes(&self) -> u64 {
        let footer = footer_footprint(self.index.encoded_len());
        self.file_bytes.saturating_sub(self.offset + footer + CONTROL_BYTES)
    }

    /// Whether a group with these bytes of records, `appends` of them new to the index, fits and leaves `kept` bytes.
    fn fits(&self, records_len: u64, appends: usize, kept: u64) -> bool {
        let footer = footer_footprint(self.index.encoded_len() + appends * FOOTER_BYTES_PER_RECORD);
        self.offset + group_footprint(records_len) + footer + kept <= self.file_bytes
    }
}

fn footer_footprint(encoded_len: usize) -> u64 {
    group_footprint((RECORD_HEADER_BYTES + encoded_len) as u64)
}

fn to_u32(len: u64) -> u32 {
    let Ok(len) = u32::try_from(len) else {
        panic!("GroupWriter: {len} bytes lie within a file below 4 GiB");
    };
    len
}

/// Packs a group into as few buffers as possible without copying large bodies.
fn gather(header: &[u8], records: Vec<(Option<AppendId>, Record)>, footprint: u64) -> Vec<Bytes> {
    let copied = records.iter().map(|(_, record)| small_len(record)).sum::<usize>();
    let mut small = BytesMut::with_capacity(header.len() + copied + GROUP_ALIGN as usize);
    let mut buffers = Vec::new();
    let mut total = header.len();
    small.extend_from_slice(header);
    for (_, record) in records {
        total += record.len();
        small.extend_from_slice(&record.header);
        small.extend_from_slice(&record.head);
        if record.body.len() <= COPY_BODY_BYTES_MAX {
            small.extend_from_slice(&record.body);
        } else {
            buffers.push(small.split().freeze());
            buffers.push(record.body);
        }
    }
    let padding = usize::try_from(footprint).unwrap_or(total) - total;
    small.resize(small.len() + padding, 0);
    if !small.is_empty() {
        buffers.push(small.freeze());
    }
    buffers
}

fn small_len(record: &Record) -> usize {
    let body = if record.body.len() <= COPY_BODY_BYTES_MAX { record.body.len() } else { 0 };
    RECORD_HEADER_BYTES + record.head.len() + body
}
