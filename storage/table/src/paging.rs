//! Keeps the rows of one kind in the log, with only a cache of them in memory (ADR 0073).
//!
//! A change goes to the table's map as always. When the changed rows exceed the budget, the table merges them into *pages*, one range
//! of keys after the other, and appends those to the log. A table that stays within its budget has no page.
//!
//! A caller asks whether its rows are in memory, and waits if they are not. The owner reads the pages that are missing. Then it begins
//! a *round*, in which every caller that waits asks again, and after that it evicts.

use crate::page::{self, KeyRange, PageRows};
use crate::page_index::{PageIndex, PageRead};
use crate::{Change, CorruptEntry, ENTRY_BYTES, ROW_OVERHEAD_BYTES, Table, Version, merge};
use base::Position;
use bytes::Bytes;
use std::ops::Bound::{Excluded, Included, Unbounded};

/// The usual size of a page.
const PAGE_BYTES: usize = 32 << 10;
/// Pages that are read ahead, and that are on their way to the log at a time (I3).
const PAGES_AT_ONCE: usize = ENTRY_BYTES / PAGE_BYTES;
/// Small pages that one entry replaces.
const MERGED_PAGES_MAX: usize = 64;
/// The changed rows may exceed the budget by this much before the table counts as congested.
const BACKLOG_BYTES_MAX: usize = 32 << 20;

/// Consecutive rows, from [`Table::scan`].
#[derive(Debug)]
pub struct ScannedRows {
    /// It may be empty although more rows follow.
    pub rows: Vec<(Vec<u8>, Vec<u8>)>,
    /// The key at which the scan continues; `None` at the end.
    pub next: Option<Vec<u8>>,
}

/// The result of a snapshot's step through the pages.
pub(crate) enum Rewrite {
    Entry(Bytes),
    Waiting,
    Done,
}

impl Table {
    /// An empty table in which the keys that begin with the letter `kind` are paged. Its budget is unlimited at first.
    pub fn paged(snapshot_bytes_min: u64, kind: u8) -> Self {
        let range = Bytes::from(vec![kind])..Bytes::from(vec![kind + 1]);
        Self { pages: PageIndex::new(range), ..Self::new(snapshot_bytes_min) }
    }

    /// Like [`Self::replay`], but the rows of a page stay in the log.
    ///
    /// # Errors
    /// The entry is not one that a table of this version wrote.
    pub fn replay_at(&mut self, entry: &Bytes, position: Position) -> Result<(), CorruptEntry> {
        if !page::is_page(entry) {
            return self.replay(entry);
        }
        let (range, rows) = PageRows::decode(entry.clone())?;
        if self.pages.find(&range.start).is_none() {
            return self.replay(entry);
        }
        let before = self.pages.row_bytes;
        self.replace_page(range, rows, Version::default(), Some(position));
        self.snapshot_row_bytes = self.snapshot_row_bytes.max(self.pages.row_bytes);
        // Only what a snapshot would free counts, or each load would rewrite all pages.
        self.log_bytes += (entry.len() as u64).saturating_sub(self.pages.row_bytes.saturating_sub(before));
        Ok(())
    }

    /// Whether some rows may be only in the log.
    pub fn has_pages(&self) -> bool {
        self.pages.has_entries()
    }

    /// Whether rows change faster than pages are written. The caller should add no new ones for a while.
    pub fn is_congested(&self) -> bool {
        self.unpaged_bytes().saturating_sub(self.budget_bytes) > BACKLOG_BYTES_MAX
    }

    fn unpaged_bytes(&self) -> usize {
        self.changed_bytes + self.pages.removal_bytes
    }

    // ---- for callers ----

    /// Whether the rows with this prefix can be read now. If not, they are requested.
    pub fn fetch_prefix(&mut self, prefix: &[u8]) -> bool {
        self.fetch_prefixes(&[prefix])
    }

    /// Like [`Self::fetch_prefix`], for rows that must all be in memory at the same time.
    pub fn fetch_prefixes(&mut self, prefixes: &[impl AsRef<[u8]>]) -> bool {
        let pages = prefixes.iter().flat_map(|prefix| self.pages.overlapping(prefix.as_ref(), prefix.as_ref()));
        let (starts, resident): (Vec<_>, Vec<_>) =
            pages.map(|(start, page)| (start.clone(), page.is_resident())).unzip();
        self.fetch(&starts, !resident.contains(&false))
    }

    /// Like [`Self::fetch_prefix`], for one row.
    pub fn fetch_key(&mut self, key: &[u8]) -> bool {
        let Some((start, page)) = self.pages.find(key).filter(|_| !self.rows.contains_key(key)) else { return true };
        let is_resident = page.is_resident();
        let starts = [start.clone()];
        self.fetch(&starts, is_resident)
    }

    fn fetch(&mut self, starts: &[Bytes], are_resident: bool) -> bool {
        if are_resident {
            starts.iter().for_each(|start| self.pages.mark_referenced(start));
        } else {
            self.pages.await_pages(starts);
        }
        are_resident
    }

    /// At most `rows_max` rows with this prefix, starting at the key `from`. `None` if they are requested and not in memory yet.
    pub fn scan(&mut self, prefix: &[u8], from: &[u8], rows_max: usize) -> Option<ScannedRows> {
        let from = prefix.max(from);
        let ahead = self.pages.overlapping(prefix, from).take(PAGES_AT_ONCE);
        let (starts, resident): (Vec<_>, Vec<_>) =
            ahead.map(|(start, page)| (start.clone(), page.is_resident())).unzip();
        if resident.first() == Some(&false) {
            self.pages.await_pages(&starts);
            return None;
        }

        let next_page = starts.get(1).map(|start| &start[..]);
        let changed = self.rows.range::<[u8], _>((Included(from), next_page.map_or(Unbounded, Excluded)));
        let stored = self.pages.rows_of(self.pages.overlapping(prefix, from).take(1), from);
        let all = merge(changed.map(|(key, value)| (&**key, &**value)), stored);
        let mut all = all.take_while(|(key, _)| key.starts_with(prefix));
        let rows = all.by_ref().take(rows_max).map(|(key, value)| (key.to_vec(), value.to_vec())).collect();
        let next = all.next().map(|(key, _)| key).or(next_page);
        Some(ScannedRows { rows, next: next.map(<[u8]>::to_vec) })
    }

    /// The rows with this prefix that were written after their page. They are always in memory.
    pub fn changed_rows<'a>(&'a self, prefix: &'a [u8]) -> impl Iterator<Item = (&'a [u8], &'a [u8])> {
        self.changed_rows_from(prefix, prefix)
    }

    // ---- for the owner ----

    /// Sets the memory for the changed rows of the paged kind. Cached pages get half as much in addition.
    pub fn set_budget(&mut self, bytes: usize) {
        self.budget_bytes = bytes;
    }

    /// Records where the log has stored an entry. The owner reports all entries, in order.
    pub fn locate(&mut self, version: Version, position: Position) {
        self.pages.locate(version, position);
    }

    /// The next entry to read, if any.
    pub fn take_read(&mut self) -> Option<PageRead> {
        self.pages.reads().pop_front()
    }

    /// Returns a read that has failed, so that it is taken again.
    pub fn repeat_read(&mut self, read: PageRead) {
        self.pages.reads().push_back(read);
    }

    /// # Errors
    /// The entry is not the page that was requested.
    pub fn load_page(&mut self, read: &PageRead, entry: &[u8]) -> Result<(), CorruptEntry> {
        self.pages.load(read, entry, |key| self.rows.contains_key(key))
    }

    /// Whether [`Self::begin_round`] would return true.
    pub fn is_round_due(&self) -> bool {
        self.pages.has_loaded()
    }

    /// True if pages have arrived. Then every caller that waits must ask again before the next [`Self::evict`].
    pub fn begin_round(&mut self) -> bool {
        self.pages.begin_round()
    }

    /// Frees cached pages beyond the budget.
    pub fn evict(&mut self) {
        self.pages.evict(self.budget_bytes / 2);
    }

    // ---- writing pages ----

    /// The next page with changed rows, if those exceed the budget. The pages take turns, so each collects as many changes as possible.
    pub(crate) fn flush_page(&mut self, version: Version) -> Option<Bytes> {
        if self.unpaged_bytes() <= self.budget_bytes {
            return None;
        }
        let changed = &self.pages.changed;
        let in_turn = changed.range(self.flushed_to.clone()..).chain(changed.range(..self.flushed_to.clone()));
        let starts: Vec<Bytes> = in_turn.take(PAGES_AT_ONCE).cloned().collect();
        let (entry, end) = self.write_first_page(&starts, version)?;
        self.flushed_to = end;
        self.log_bytes += entry.len() as u64;
        Some(entry)
    }

    /// The next page from the key `next` on whose entry is older than the snapshot that began with version `started`.
    pub(crate) fn rewrite_page(&mut self, next: &mut Bytes, started: Version, version: Version) -> Rewrite {
        let older = self.pages.starting_at(next).filter(|(_, page)| page.version.is_some_and(|own| own < started));
        let starts: Vec<Bytes> = older.take(PAGES_AT_ONCE).map(|(start, _)| start.clone()).collect();
        let Some(first) = starts.first() else { return Rewrite::Done };
        *next = first.clone();
        self.write_first_page(&starts, version).map_or(Rewrite::Waiting, |(entry, _)| Rewrite::Entry(entry))
    }

    /// Requests all these pages, and writes the first one if that is possible now. Returns its entry and the end of its range.
    fn write_first_page(&mut self, starts: &[Bytes], version: Version) -> Option<(Bytes, Bytes)> {
        self.pages.await_pages(starts);
        if self.pages.writing() >= PAGES_AT_ONCE {
            return None; // I3
        }
        let entry = self.encode_page(starts.first()?)?;
        let (range, rows) = PageRows::decode(entry.clone()).ok()?;
        let end = range.end.clone();
        self.replace_page(range, rows, version, None);
        Some((entry, end))
    }

    /// The entry for the page at `start`, together with small pages after it, or only for its first part if it is large.
    fn encode_page(&self, start: &Bytes) -> Option<Bytes> {
        let page_bytes = PAGE_BYTES.min(usize::try_from(self.snapshot_bytes_min / 8).unwrap_or(usize::MAX)).max(1);
        let mut stored_bytes = 0;
        let mut pages = Vec::new();
        for (start, page) in self.pages.starting_at(start).take(MERGED_PAGES_MAX) {
            stored_bytes += page.row_bytes;
            let fits = pages.is_empty() || stored_bytes <= page_bytes as u64;
            if !fits || !page.is_resident() || page.is_writing() {
                break;
            }
            pages.push((start, page));
        }
        let mut end = pages.last()?.1.end.clone();

        let changed = self.rows.range::<[u8], _>((Included(&start[..]), Excluded(&end[..])));
        let changed = changed.map(|(key, value)| (&**key, &**value));
        let mut puts = Vec::new();
        let mut cut = None;
        for (key, value) in merge(changed, self.pages.rows_of(pages.into_iter(), start)) {
            if puts.len() >= page_bytes {
                let (length, first_left_out) = *cut.get_or_insert((puts.len(), key));
                // A page is split only if the rest is worth a page too.
                if puts.len() >= page_bytes + page_bytes / 2 {
                    puts.truncate(length);
                    end = Bytes::copy_from_slice(first_left_out);
                    break;
                }
            }
            Change::Put(key, value).encode(&mut puts);
        }
        Some(page::encode(&(start.clone()..end), &puts))
    }

    fn replace_page(&mut self, range: KeyRange, rows: PageRows, version: Version, position: Option<Position>) {
        let keys = Box::<[u8]>::from(&range.start[..])..Box::from(&range.end[..]);
        for (key, value) in self.rows.extract_if(keys, |_, _| true) {
            self.row_bytes -= (key.len() + value.len()) as u64;
            self.changed_bytes -= key.len() + value.len() + ROW_OVERHEAD_BYTES;
        }
        self.pages.replace(range, rows, version, position);
    }
}
