//! The holders that wait for a page, and the pages that are being read.

use crate::pages::{Run, page_of};
use base::Mono;
use bytes::Bytes;
use service::Env;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

const READS_MAX: usize = 16;

/// Holders in the order of their requests, each once.
#[derive(Default)]
pub(crate) struct Waiters {
    queue: VecDeque<u64>,
    members: BTreeSet<u64>,
}

impl Waiters {
    pub(crate) fn push(&mut self, holder: u64) {
        if self.members.insert(holder) {
            self.queue.push_back(holder);
        }
    }

    pub(crate) fn first(&self) -> Option<u64> {
        self.queue.front().copied()
    }

    pub(crate) fn pop(&mut self) {
        if let Some(holder) = self.queue.pop_front() {
            self.members.remove(&holder);
        }
    }
}

#[derive(Default)]
struct Read {
    /// With their holders, which are woken even if the run has been dropped meanwhile.
    runs: BTreeMap<u64, u64>,
    /// The memory that the runs will take.
    bytes: usize,
}

#[derive(Default)]
pub(crate) struct PageReads {
    /// Holders that have no message from a page left in memory. They come first.
    pub(crate) drained: Waiters,
    /// Those that have some, and room for more.
    pub(crate) reading_ahead: Waiters,
    /// When the next read may exceed the budget.
    pub(crate) overdraft_at: Mono,
    /// By page, until it is taken.
    reads: BTreeMap<u64, Read>,
    finished: VecDeque<(u64, Option<Bytes>)>,
}

impl PageReads {
    pub(crate) fn has_room(&self) -> bool {
        self.reads.len() < READS_MAX
    }

    pub(crate) fn bytes(&self) -> usize {
        self.reads.values().map(|read| read.bytes).sum()
    }

    pub(crate) fn has_waiters(&self) -> bool {
        self.drained.first().is_some() || self.reading_ahead.first().is_some()
    }

    pub(crate) fn has_finished(&self) -> bool {
        !self.finished.is_empty()
    }

    pub(crate) fn is_reading(&self, run: u64) -> bool {
        self.reads.get(&page_of(run)).is_some_and(|read| read.runs.contains_key(&run))
    }

    /// The runs of one page share a read.
    pub(crate) fn start(&mut self, id: u64, run: &Run, env: &mut dyn Env) {
        let read = self.reads.entry(page_of(id)).or_insert_with(|| {
            env.read_page(page_of(id));
            Read::default()
        });
        if read.runs.insert(id, run.holder).is_none() {
            read.bytes += run.bytes;
        }
    }

    pub(crate) fn on_page(&mut self, page: u64, bytes: Option<Bytes>) {
        self.finished.push_back((page, bytes));
    }

    /// A page that has been read, with the runs that are wanted of it.
    pub(crate) fn take_finished(&mut self) -> Option<(BTreeMap<u64, u64>, Option<Bytes>)> {
        let (page, bytes) = self.finished.pop_front()?;
        Some((self.reads.remove(&page).unwrap_or_default().runs, bytes))
    }
}
