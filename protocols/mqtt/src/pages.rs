//! The directory of the pages, which hold queued messages outside memory.
//!
//! A page has some bodies, and one *run* of entries for each holder that needs them. Entries keep their ids there, so the runs of a
//! queue may overlap each other and its entries in memory. A page is removed with its last run.

use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// The id of a run is that of its page, which is a multiple of this number, plus its index there.
pub(crate) const RUNS_PER_PAGE: u64 = 4096;
/// A page is rewritten when its runs need less than this part of it.
const SPARSE_DIVISOR: usize = 4;
/// Roughly the memory of each, without its row.
const RUN_BYTES: usize = 160;
const PAGE_BYTES: usize = 96;

pub(crate) fn page_of(run: u64) -> u64 {
    run - run % RUNS_PER_PAGE
}

fn runs_in(page: u64) -> Range<u64> {
    page..page.saturating_add(RUNS_PER_PAGE)
}

/// A stored row.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) struct Run {
    pub(crate) holder: u64,
    /// It has the messages in flight of a session. Otherwise its entries wait.
    pub(crate) is_window: bool,
    /// The lowest id of its entries.
    pub(crate) first: u64,
    /// What a merge of two states has added to the ids of the entries and bodies since the page was written.
    pub(crate) id_shift: u64,
    pub(crate) entries: usize,
    /// Its size in the holder's queue, and its part of the namespace's limit.
    pub(crate) bytes: usize,
    pub(crate) charged_bytes: usize,
    /// Unix milliseconds.
    pub(crate) oldest_publish_time_ms: Option<u64>,
}

/// A stored row.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) struct PageRecord {
    /// The size of a run that has all its bodies.
    pub(crate) bytes: usize,
    /// When half of its expiring messages have expired, in Unix milliseconds.
    pub(crate) repack_at_ms: Option<u64>,
}

struct Page {
    record: PageRecord,
    /// The total of its runs.
    used_bytes: usize,
}

#[derive(Default)]
pub(crate) struct Pages {
    runs: BTreeMap<u64, Run>,
    pages: BTreeMap<u64, Page>,
    /// The pages whose runs return to memory, to be written again without their garbage or together with others. Each follows the
    /// time for that, in Unix milliseconds.
    repacks: BTreeSet<(u64, u64)>,
    /// Of all pages.
    pub(crate) bytes: usize,
    pub(crate) entries: usize,
}

impl Pages {
    pub(crate) fn is_empty(&self) -> bool {
        self.pages.is_empty()
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.runs.len() * RUN_BYTES + self.pages.len() * PAGE_BYTES
    }

    pub(crate) fn run(&self, id: u64) -> Option<&Run> {
        self.runs.get(&id)
    }

    pub(crate) fn runs_of(&self, page: u64) -> impl Iterator<Item = u64> {
        self.runs.range(runs_in(page)).map(|(id, _)| *id)
    }

    /// `None` if the page has no run.
    pub(crate) fn size_of(&self, page: u64) -> Option<usize> {
        self.pages.get(&page).map(|page| page.record.bytes)
    }

    pub(crate) fn insert(&mut self, id: u64, run: Run, record: PageRecord) {
        let page = self.pages.entry(page_of(id)).or_insert_with(|| {
            self.bytes += record.bytes;
            self.repacks.extend(record.repack_at_ms.map(|at| (at, page_of(id))));
            Page { record, used_bytes: 0 }
        });
        page.used_bytes += run.bytes;
        self.entries += run.entries;
        self.runs.insert(id, run);
    }

    pub(crate) fn set_charge(&mut self, id: u64, charged_bytes: usize) {
        self.runs.entry(id).and_modify(|run| run.charged_bytes = charged_bytes);
    }

    pub(crate) fn remove(&mut self, id: u64) -> Option<Run> {
        let run = self.runs.remove(&id)?;
        self.entries -= run.entries;
        let page = page_of(id);
        let own = self.pages.get_mut(&page)?;
        own.used_bytes -= run.bytes;
        if own.used_bytes > 0 {
            self.repack_if_sparse(page);
            return Some(run);
        }
        let record = self.pages.remove(&page)?.record;
        self.bytes -= record.bytes;
        for at in record.repack_at_ms.into_iter().chain([0]) {
            self.repacks.remove(&(at, page));
        }
        Some(run)
    }

    pub(crate) fn repack(&mut self, page: u64) {
        self.repacks.insert((0, page));
    }

    pub(crate) fn repack_if_sparse(&mut self, page: u64) {
        if self.pages.get(&page).is_some_and(|page| page.used_bytes * SPARSE_DIVISOR < page.record.bytes) {
            self.repack(page);
        }
    }

    pub(crate) fn next_repack_ms(&self) -> Option<u64> {
        self.repacks.first().map(|(at, _)| *at)
    }

    pub(crate) fn pop_repack(&mut self, now_ms: u64) -> Option<u64> {
        self.next_repack_ms().filter(|at| *at <= now_ms)?;
        self.repacks.pop_first().map(|(_, page)| page)
    }
}
