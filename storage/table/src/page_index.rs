//! The pages of a table: where each is in the log, and which ones are in memory.
//!
//! **Invariants**
//! - I1  the pages cover the paged keys without a gap or an overlap.
//! - I2  a page in memory has only the rows that no later change has replaced or removed.
//! - I3  a page stays in memory until its entry has a position, and while a caller of the current round waits for it or its neighbours.

use crate::page::{KeyRange, PageRows};
use crate::{CorruptEntry, ROW_OVERHEAD_BYTES, Version};
use base::Position;
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Bound::{Excluded, Included, Unbounded};

/// The memory of a page in the index, besides its first key.
const PAGE_OVERHEAD_BYTES: usize = 320;

/// An entry that the owner must read and pass to [`crate::Table::load_page`].
#[derive(Debug)]
pub struct PageRead {
    pub position: Position,
    start: Bytes,
}

#[derive(Clone, Debug)]
struct Removal {
    key: Box<[u8]>,
    is_prefix: bool,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Page {
    pub end: Bytes,
    /// Of its entry; `None` if the range has never been stored. A replayed entry has the default version.
    pub version: Option<Version>,
    position: Option<Position>,
    /// The size of its rows (I2). After a replay it may be too high until the page has been read.
    pub row_bytes: u64,
    rows: Option<PageRows>,
    /// The removals since its entry was written.
    removals: Vec<Removal>,
    is_requested: bool,
    /// It was used since eviction last passed it.
    is_referenced: bool,
    awaited_in_round: Option<u64>,
}

impl Page {
    pub(crate) fn is_resident(&self) -> bool {
        self.rows.is_some() || self.row_bytes == 0
    }

    /// Whether its entry is on its way to the log.
    pub(crate) fn is_writing(&self) -> bool {
        self.version.is_some() && self.position.is_none()
    }

    fn rows(&self) -> Option<&PageRows> {
        assert!(self.is_resident(), "Table I4: a row was accessed whose page is not in memory");
        self.rows.as_ref()
    }

    fn removal_bytes(&self) -> usize {
        self.removals.iter().map(|removal| ROW_OVERHEAD_BYTES + removal.key.len()).sum()
    }

    fn retain(&mut self, is_kept: impl Fn(&[u8]) -> bool) {
        if let Some(rows) = &mut self.rows {
            rows.retain(is_kept);
            self.row_bytes = rows.row_bytes();
        }
    }
}

/// Empty in a table without pages.
#[derive(Debug, Default)]
pub(crate) struct PageIndex {
    /// By the start of their range.
    pages: BTreeMap<Bytes, Page>,
    /// The pages whose range has changed since their entry was written.
    pub changed: BTreeSet<Bytes>,
    cached: BTreeSet<Bytes>,
    /// Eviction continues after this page.
    last_visited: Bytes,
    /// The entries that have no position yet, each with its page.
    writing: VecDeque<(Version, Bytes)>,
    reads: VecDeque<PageRead>,
    round: u64,
    has_loaded: bool,
    pub row_bytes: u64,
    pub removal_bytes: usize,
    cached_bytes: usize,
    index_bytes: usize,
}

impl PageIndex {
    pub(crate) fn new(range: KeyRange) -> Self {
        let mut index = Self::default();
        index.insert(range.start, Page { end: range.end, ..Page::default() });
        index
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.removal_bytes + self.cached_bytes + if self.has_entries() { self.index_bytes } else { 0 }
    }

    /// Whether any page has been stored.
    pub(crate) fn has_entries(&self) -> bool {
        self.pages.len() > 1 || self.pages.values().any(|page| page.version.is_some())
    }

    fn insert(&mut self, start: Bytes, page: Page) {
        self.row_bytes += page.row_bytes;
        self.removal_bytes += page.removal_bytes();
        self.index_bytes += PAGE_OVERHEAD_BYTES + start.len();
        if let Some(rows) = &page.rows {
            self.cached_bytes += rows.memory_bytes();
            self.cached.insert(start.clone());
        }
        self.pages.insert(start, page);
    }

    fn remove(&mut self, start: &[u8]) -> Option<Page> {
        let page = self.pages.remove(start)?;
        self.row_bytes -= page.row_bytes;
        self.removal_bytes -= page.removal_bytes();
        self.index_bytes -= PAGE_OVERHEAD_BYTES + start.len();
        self.cached_bytes -= page.rows.as_ref().map_or(0, PageRows::memory_bytes);
        self.cached.remove(start);
        Some(page)
    }

    // ---- rows ----

    /// The page that covers this key.
    pub(crate) fn find(&self, key: &[u8]) -> Option<(&Bytes, &Page)> {
        self.pages.range::<[u8], _>((Unbounded, Included(key))).next_back().filter(|(_, page)| key < &page.end[..])
    }

    /// The page that covers `from`, and all later ones.
    pub(crate) fn starting_at<'a>(&'a self, from: &[u8]) -> impl Iterator<Item = (&'a Bytes, &'a Page)> + use<'a> {
        let first = self.find(from).map_or(from, |(start, _)| start);
        self.pages.range::<[u8], _>((Included(first), Unbounded))
    }

    /// Those of them that may have keys with this prefix.
    pub(crate) fn overlapping<'a>(
        &'a self,
        prefix: &'a [u8],
        from: &[u8],
    ) -> impl Iterator<Item = (&'a Bytes, &'a Page)> + use<'a> {
        self.starting_at(from).take_while(move |(start, _)| &start[..] < prefix || start.starts_with(prefix))
    }

    pub(crate) fn get(&self, key: &[u8]) -> Option<&[u8]> {
        self.find(key)?.1.rows()?.get(key)
    }

    /// The rows of consecutive pages, the first of which covers `from` if any page does.
    pub(crate) fn rows_of<'a, Pages: Iterator<Item = (&'a Bytes, &'a Page)>>(
        &self,
        pages: Pages,
        from: &[u8],
    ) -> impl Iterator<Item = (&'a [u8], &'a [u8])> + use<'a, Pages> {
        let first = self.find(from).and_then(|(_, page)| page.rows.as_ref());
        let mut skipped = first.map_or(0, |rows| rows.rank(from));
        pages.flat_map(move |(_, page)| {
            let skipped = std::mem::take(&mut skipped);
            page.rows().into_iter().flat_map(move |rows| rows.rows_after(skipped))
        })
    }

    /// Records that the table has a newer value of this key (I2). False if the key is not paged.
    pub(crate) fn record_put(&mut self, key: &[u8]) -> bool {
        let Some(start) = self.find(key).map(|(start, _)| start.clone()) else { return false };
        self.hide(start, key, false);
        true
    }

    /// Records the removal of a key, or of all keys with a prefix (I2).
    pub(crate) fn record_removal(&mut self, key: &[u8], is_prefix: bool) {
        let pages = self.overlapping(key, key).take_while(|(start, _)| is_prefix || &start[..] <= key);
        let starts: Vec<Bytes> = pages.filter(|(_, page)| page.row_bytes > 0).map(|(start, _)| start.clone()).collect();
        for start in starts {
            let Some(page) = self.pages.get_mut(&start) else { continue };
            page.removals.push(Removal { key: key.into(), is_prefix });
            self.removal_bytes += ROW_OVERHEAD_BYTES + key.len();
            self.hide(start, key, is_prefix);
        }
    }

    fn hide(&mut self, start: Bytes, key: &[u8], is_prefix: bool) {
        if let Some(Page { rows: Some(rows), row_bytes, .. }) = self.pages.get_mut(&start) {
            let bytes = rows.remove(key, is_prefix);
            *row_bytes -= bytes;
            self.row_bytes -= bytes;
        }
        self.changed.insert(start);
    }

    // ---- new entries ----

    /// Makes an entry the page of its range. A replayed one has a position, and is not kept in memory.
    pub(crate) fn replace(&mut self, range: KeyRange, rows: PageRows, version: Version, position: Option<Position>) {
        self.split_at(&range.end); // I1
        self.split_at(&range.start);
        let replaced: Vec<Bytes> = self.pages.range(range.clone()).map(|(start, _)| start.clone()).collect();
        let mut is_referenced = false;
        for start in replaced {
            is_referenced |= self.remove(&start).is_some_and(|old| old.is_referenced);
            self.changed.remove(&start);
        }
        if position.is_none() {
            self.writing.push_back((version, range.start.clone()));
        }
        let row_bytes = rows.row_bytes();
        let rows = position.is_none().then_some(rows);
        let version = Some(version);
        let page = Page { end: range.end, version, position, row_bytes, rows, is_referenced, ..Page::default() };
        self.insert(range.start, page);
    }

    /// Makes a page start at this key. Both parts refer to the same entry.
    fn split_at(&mut self, key: &Bytes) {
        let Some(start) = self.find(key).map(|(start, _)| start.clone()).filter(|start| start != key) else { return };
        let Some(mut left) = self.remove(&start) else { return };
        let mut right = Page { is_requested: false, ..left.clone() };
        left.end = key.clone();
        left.retain(|own| own < &key[..]);
        right.retain(|own| own >= &key[..]);
        if self.changed.contains(&start) {
            self.changed.insert(key.clone());
        }
        self.insert(start, left);
        self.insert(key.clone(), right);
    }

    /// The number of entries that have no position yet.
    pub(crate) fn writing(&self) -> usize {
        self.writing.len()
    }

    pub(crate) fn locate(&mut self, version: Version, position: Position) {
        if let Some((_, start)) = self.writing.pop_front_if(|(own, _)| *own == version)
            && let Some(page) = self.pages.get_mut(&start)
        {
            page.position = Some(position);
        }
    }

    // ---- reads and eviction ----

    pub(crate) fn mark_referenced(&mut self, start: &[u8]) {
        if let Some(page) = self.pages.get_mut(start) {
            page.is_referenced = true;
        }
    }

    /// Keeps these pages in memory for the current round (I3), and requests those that are not there.
    pub(crate) fn await_pages(&mut self, starts: &[Bytes]) {
        for start in starts {
            let Some(page) = self.pages.get_mut(start) else { continue };
            page.awaited_in_round = Some(self.round);
            if let Some(position) = page.position.filter(|_| !page.is_resident() && !page.is_requested) {
                page.is_requested = true;
                self.reads.push_back(PageRead { position, start: start.clone() });
            }
        }
    }

    pub(crate) fn reads(&mut self) -> &mut VecDeque<PageRead> {
        &mut self.reads
    }

    /// `is_replaced` tells whether the table has a newer value of a key.
    pub(crate) fn load(
        &mut self,
        read: &PageRead,
        entry: &[u8],
        is_replaced: impl Fn(&[u8]) -> bool,
    ) -> Result<(), CorruptEntry> {
        // A copy, because the entry may be part of a much larger buffer.
        let (stored, mut rows) = PageRows::decode(Bytes::copy_from_slice(entry))?;
        // A page is replaced only while it is in memory, so it is still the one that was requested.
        let end = self.pages.get(&read.start).map(|page| page.end.clone()).ok_or(CorruptEntry)?;
        if stored.start > read.start || stored.end < end {
            return Err(CorruptEntry);
        }
        let mut page = self.remove(&read.start).ok_or(CorruptEntry)?;
        for removal in &page.removals {
            rows.remove(&removal.key, removal.is_prefix);
        }
        page.rows = Some(rows);
        page.retain(|key| (&read.start[..]..&end[..]).contains(&key) && !is_replaced(key)); // I2
        page.is_requested = false;
        self.insert(read.start.clone(), page);
        self.has_loaded = true;
        Ok(())
    }

    pub(crate) fn has_loaded(&self) -> bool {
        self.has_loaded
    }

    pub(crate) fn begin_round(&mut self) -> bool {
        self.round += u64::from(self.has_loaded);
        std::mem::take(&mut self.has_loaded)
    }

    /// Frees pages by the clock algorithm: one that was used since the last visit gets a second chance.
    pub(crate) fn evict(&mut self, cached_bytes_max: usize) {
        for _ in 0..2 * self.cached.len() {
            if self.cached_bytes <= cached_bytes_max {
                return;
            }
            let next = self.cached.range::<[u8], _>((Excluded(&self.last_visited[..]), Unbounded)).next();
            let Some(start) = next.or_else(|| self.cached.first()).cloned() else { return };
            self.last_visited = start.clone();
            let Some(page) = self.pages.get_mut(&start) else { continue };
            let is_pinned = page.is_writing() || page.awaited_in_round == Some(self.round); // I3
            if !is_pinned && !std::mem::take(&mut page.is_referenced) {
                self.cached_bytes -= page.rows.take().map_or(0, |rows| rows.memory_bytes());
                self.cached.remove(&start);
            }
        }
    }
}
