//! The pages of a state: values that stay in its topic, of which memory has only the position.
//!
//! No position is stored. The host learns each when it reads the page's records, in a replay or after its own write, so pages
//! need no translation in another region or after a restore.

use super::replay::{PagePiece, Record};
use crate::context::Context;
use crate::topics::TopicTasks;
use base::Position;
use bytes::Bytes;
use service::{ConsumerId, Event, Received, page_key};
use std::collections::BTreeMap;
use table::Table;

/// Roughly the memory of a page's position, here and in the reader of the topic.
const PAGE_OVERHEAD_BYTES: usize = 192;
/// What a record counts at least in the size of the log, because the host remembers each until it is trimmed.
const RECORD_BYTES_MIN: usize = 2 << 10;

pub(super) fn weight(bytes: usize) -> u64 {
    bytes.max(RECORD_BYTES_MIN) as u64
}

/// The records of other regions can lie between those of a page.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Span {
    first: Position,
    records: u64,
}

struct Page {
    bytes: usize,
    /// `None` until the host has read its write.
    span: Option<Span>,
}

/// A page whose last record has not come yet.
struct PartialPage {
    page: u64,
    first: Position,
    /// The number of its first record among those that the host has read.
    first_number: u64,
    pieces: u32,
    bytes: usize,
}

struct Scan {
    id: ConsumerId,
    span: Span,
    records: u64,
    /// The host that wrote the first record.
    run: Option<u64>,
    pieces: u32,
    bytes: Vec<u8>,
    is_complete: bool,
}

impl Scan {
    fn add(&mut self, page: u64, payload: &[u8]) {
        self.records += 1;
        let Ok(Record { header, page: Some((piece, bytes)), .. }) = Record::decode(payload) else { return };
        let run = *self.run.get_or_insert(header.run);
        if piece.page == page && piece.index == self.pieces && header.run == run {
            self.pieces += 1;
            self.bytes.extend_from_slice(bytes);
            self.is_complete = piece.is_last;
        }
    }
}

#[derive(Default)]
struct Read {
    /// `None` until the page's position is known.
    scan: Option<Scan>,
    is_for_service: bool,
    is_for_copy: bool,
}

#[derive(Default)]
pub(crate) struct Pages {
    pages: BTreeMap<u64, Page>,
    /// The total [`weight`] of the pages.
    weight: u64,
    /// By the host that wrote it.
    partial: BTreeMap<u64, PartialPage>,
    records_read: u64,
    reads: BTreeMap<u64, Read>,
    /// The pages that have been read for [`Self::copy`].
    copies: Vec<(u64, Bytes)>,
}

impl Pages {
    pub(super) fn ids(&self) -> Vec<u64> {
        self.pages.keys().copied().collect()
    }

    pub(super) fn weight(&self) -> u64 {
        self.weight
    }

    pub(super) fn memory_bytes(&self) -> usize {
        let scans = self.reads.values().filter_map(|read| read.scan.as_ref());
        self.pages.len() * PAGE_OVERHEAD_BYTES + scans.map(|scan| scan.bytes.len()).sum::<usize>()
    }

    /// Returns the page, which keeps its position if it has one.
    fn insert(&mut self, page: u64, bytes: usize) -> &mut Page {
        self.pages.entry(page).or_insert_with(|| {
            self.weight += weight(bytes);
            Page { bytes, span: None }
        })
    }

    pub(super) fn on_written(&mut self, page: u64, bytes: usize) {
        self.insert(page, bytes);
    }

    /// A read of the page ends when its records have been read, as it would have anyway.
    pub(super) fn remove(&mut self, page: u64) {
        if let Some(removed) = self.pages.remove(&page) {
            self.weight -= weight(removed.bytes);
        }
    }

    /// Ends a replay.
    pub(super) fn remove_unused(&mut self, table: &Table) {
        self.partial.clear();
        for page in self.ids() {
            if table.get(&page_key(page)).is_none() {
                self.remove(page);
            }
        }
    }

    /// Called for each message of the topic, before [`Self::observe`].
    pub(super) fn count_record(&mut self) {
        self.records_read += 1;
    }

    /// Takes a page's record from the topic. Outside a replay, it adds no page.
    pub(super) fn observe(&mut self, position: Position, run: u64, piece: PagePiece, bytes: usize, is_replay: bool) {
        let page = piece.page;
        if piece.index == 0 {
            let first_number = self.records_read;
            self.partial.insert(run, PartialPage { page, first: position, first_number, pieces: 0, bytes: 0 });
        }
        let Some(mut partial) = self.partial.remove(&run).filter(|one| one.page == page && one.pieces == piece.index)
        else {
            return;
        };
        partial.pieces += 1;
        partial.bytes += bytes;
        if !piece.is_last {
            self.partial.insert(run, partial);
        } else if is_replay || self.pages.contains_key(&page) {
            let span = Span { first: partial.first, records: self.records_read - partial.first_number + 1 };
            self.insert(page, partial.bytes).span = Some(span);
        }
    }

    /// [`Event::Page`] follows.
    pub(crate) fn read(&mut self, page: u64, topics: &mut TopicTasks, cx: &mut Context) {
        self.reads.entry(page).or_default().is_for_service = true;
        self.start_scan(page, topics, cx);
    }

    /// Reads a page for [`Self::take_copies`], unless it has been removed.
    pub(super) fn copy(&mut self, page: u64, topics: &mut TopicTasks, cx: &mut Context) {
        self.reads.entry(page).or_default().is_for_copy = true;
        self.start_scan(page, topics, cx);
    }

    /// The number and the size of the pages that are being read for a copy.
    pub(super) fn copying(&self) -> (usize, usize) {
        let copied = self.reads.iter().filter(|(_, read)| read.is_for_copy);
        let sizes = copied.map(|(page, _)| self.pages.get(page).map_or(0, |page| page.bytes));
        sizes.fold((0, 0), |(count, total), bytes| (count + 1, total + bytes))
    }

    pub(super) fn take_copies(&mut self) -> Vec<(u64, Bytes)> {
        let mut copies = std::mem::take(&mut self.copies);
        copies.retain(|(page, _)| self.pages.contains_key(page));
        copies
    }

    /// Starts a read that waits for the page's position, if that is known now.
    pub(super) fn start_scan(&mut self, page: u64, topics: &mut TopicTasks, cx: &mut Context) {
        let Some(read) = self.reads.get_mut(&page).filter(|read| read.scan.is_none()) else { return };
        let Some(known) = self.pages.get(&page) else { return self.finish_read(page, None, cx) };
        let Some(span) = known.span else { return };
        let id = topics.read_range(&cx.state_topic, span.first, span.records, cx);
        read.scan = Some(Scan { id, span, records: 0, run: None, pieces: 0, bytes: Vec::new(), is_complete: false });
    }

    /// The page that a consumer reads.
    pub(super) fn read_by(&self, consumer: ConsumerId) -> Option<u64> {
        let is_own = |read: &Read| read.scan.as_ref().is_some_and(|scan| scan.id == consumer);
        self.reads.iter().find(|(_, read)| is_own(read)).map(|(page, _)| *page)
    }

    /// Takes a message of the consumer that reads this page.
    pub(super) fn on_message(
        &mut self,
        page: u64,
        message: &Received,
        topics: &mut TopicTasks,
        cx: &mut Context,
    ) -> Result<(), String> {
        let Some(read) = self.reads.get_mut(&page) else { return Ok(()) };
        if let Some(scan) = &mut read.scan {
            scan.add(page, &message.message.payload);
        }
        let Some(scan) = read.scan.take_if(|scan| scan.records == scan.span.records) else { return Ok(()) };
        topics.finish(scan.id.0, Ok(()), cx);
        if scan.is_complete {
            self.finish_read(page, Some(scan.bytes.into()), cx);
            return Ok(());
        }
        if self.pages.get(&page).is_some_and(|known| known.span == Some(scan.span)) {
            // The next replay finds out whether the loss is recorded.
            return Err(format!("topic {} lacks a page at {}", cx.full_name(&cx.state_topic), scan.span.first));
        }
        // The page has been copied or removed, and the log trimmed.
        self.start_scan(page, topics, cx);
        Ok(())
    }

    fn finish_read(&mut self, page: u64, bytes: Option<Bytes>, cx: &mut Context) {
        let Some(read) = self.reads.remove(&page) else { return };
        if read.is_for_copy {
            self.copies.extend(bytes.clone().map(|bytes| (page, bytes)));
        }
        if read.is_for_service {
            cx.events.push_back(Event::Page(page, bytes));
        }
    }
}
