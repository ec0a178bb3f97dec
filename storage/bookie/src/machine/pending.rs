//! In-flight appends and the requests that wait for them.
//!
//! **Invariants**
//! - I1  an entry, fence or deletion is in flight at most once; duplicate requests wait for the same append.
//! - I2  at most [`WAITERS_MAX`] requests wait in total.

use super::files::FileNo;
use crate::disk::AppendId;
use crate::layout::{LimboMark, Loss};
use base::{EntryId, FixedMap, LedgerId, NodeId, RequestId};
use std::collections::VecDeque;

/// Maximum number of waiting requests across all appends.
pub(crate) const WAITERS_MAX: usize = 65_536;

/// A request that is completed or resumed when an append is durable.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Waiter {
    Add { to: NodeId, id: RequestId },
    Delete { to: NodeId, id: RequestId, ledger: LedgerId },
    Read { to: NodeId, params: ReadParams },
    Lac { to: NodeId, id: RequestId, ledger: LedgerId },
    Repaired { to: NodeId, id: RequestId, ledger: LedgerId },
}

/// A read request without its fence flag.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ReadParams {
    /// Only a recovery fences.
    pub(crate) fence: bool,
    pub(crate) id: RequestId,
    pub(crate) ledger: LedgerId,
    pub(crate) from: EntryId,
    pub(crate) entries_max: u32,
    pub(crate) bytes_max: u32,
}

/// The state change that an append applies once it is durable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum AppendOp {
    Entry {
        ledger: LedgerId,
        entry: EntryId,
        lac: EntryId,
        cached: bool,
    },
    Fence {
        ledger: LedgerId,
    },
    Delete {
        ledger: LedgerId,
    },
    Mark {
        ledger: LedgerId,
        mark: LimboMark,
    },
    Loss {
        loss: Loss,
    },
    /// A relocation by the cleaner out of file `from`, as are the following variants.
    MovedEntry {
        ledger: LedgerId,
        entry: EntryId,
        from: FileNo,
    },
    MovedFence {
        ledger: LedgerId,
        from: FileNo,
    },
    MovedTombstone {
        ledger: LedgerId,
    },
    MovedMark {
        ledger: LedgerId,
        mark: LimboMark,
        from: FileNo,
    },
    MovedLoss {
        loss: Loss,
    },
}

#[derive(Debug)]
struct InFlightAppend {
    op: AppendOp,
    bytes: u64,
    /// There is almost always exactly one waiter; `more` does not allocate while empty.
    first: Option<Waiter>,
    more: Vec<Waiter>,
}

#[derive(Debug)]
pub(crate) struct FinishedAppend {
    pub(crate) op: AppendOp,
    first: Option<Waiter>,
    more: Vec<Waiter>,
}

impl FinishedAppend {
    pub(crate) fn waiters(self) -> impl Iterator<Item = Waiter> {
        self.first.into_iter().chain(self.more)
    }
}

#[derive(Debug, Default)]
pub(crate) struct Pending {
    /// The appends up to `last_id`, oldest first; `None` for one that completed before an older one.
    appends: VecDeque<Option<InFlightAppend>>,
    len: usize,
    /// Per ledger, sorted by entry id, which is nearly always the order of arrival and completion.
    entries: FixedMap<LedgerId, VecDeque<(EntryId, AppendId)>>,
    fences: FixedMap<LedgerId, AppendId>,
    deletes: FixedMap<LedgerId, AppendId>,
    last_id: u64,
    bytes: u64,
    waiter_count: usize,
}

impl Pending {
    /// Registers an append; the caller submits it to the disk under the returned id.
    pub(crate) fn begin(&mut self, op: AppendOp, bytes: u64, waiter: Option<Waiter>) -> AppendId {
        self.last_id += 1;
        let id = AppendId(self.last_id);
        let duplicate = match op {
            AppendOp::Entry { ledger, entry, .. } => {
                let entries = self.entries.entry(ledger).or_default();
                match search(entries, entry) {
                    Ok(at) => Some(entries[at].1),
                    Err(at) => {
                        entries.insert(at, (entry, id));
                        None
                    }
                }
            }
            AppendOp::Fence { ledger } => self.fences.insert(ledger, id),
            AppendOp::Delete { ledger } => self.deletes.insert(ledger, id),
            AppendOp::Mark { .. }
            | AppendOp::Loss { .. }
            | AppendOp::MovedEntry { .. }
            | AppendOp::MovedFence { .. }
            | AppendOp::MovedTombstone { .. }
            | AppendOp::MovedMark { .. }
            | AppendOp::MovedLoss { .. } => None,
        };
        assert!(duplicate.is_none(), "Pending I1: {op:?} is in flight only once");
        self.bytes += bytes;
        self.waiter_count += usize::from(waiter.is_some());
        self.appends.push_back(Some(InFlightAppend { op, bytes, first: waiter, more: Vec::new() }));
        self.len += 1;
        id
    }

    /// Adds a waiter to an in-flight append; false if there are too many waiters (I2).
    pub(crate) fn join(&mut self, id: AppendId, waiter: Waiter) -> bool {
        if self.waiter_count >= WAITERS_MAX {
            return false;
        }
        let Some(index) = self.index_of(id) else { return false };
        let Some(append) = &mut self.appends[index] else { return false };
        append.more.push(waiter);
        self.waiter_count += 1;
        true
    }

    /// Completes a durable append. `None` if the id is not in flight.
    pub(crate) fn finish(&mut self, id: AppendId) -> Option<FinishedAppend> {
        let index = self.index_of(id)?;
        let InFlightAppend { op, bytes, first, more } = self.appends[index].take()?;
        self.len -= 1;
        while self.appends.front().is_some_and(Option::is_none) {
            self.appends.pop_front();
        }
        match op {
            AppendOp::Entry { ledger, entry, .. } => {
                if let Some(entries) = self.entries.get_mut(&ledger)
                    && let Ok(at) = search(entries, entry)
                {
                    entries.remove(at);
                    if entries.is_empty() {
                        self.entries.remove(&ledger);
                    }
                }
            }
            AppendOp::Fence { ledger } => {
                self.fences.remove(&ledger);
            }
            AppendOp::Delete { ledger } => {
                self.deletes.remove(&ledger);
            }
            AppendOp::Mark { .. }
            | AppendOp::Loss { .. }
            | AppendOp::MovedEntry { .. }
            | AppendOp::MovedFence { .. }
            | AppendOp::MovedTombstone { .. }
            | AppendOp::MovedMark { .. }
            | AppendOp::MovedLoss { .. } => (),
        }
        self.bytes -= bytes;
        self.waiter_count -= usize::from(first.is_some()) + more.len();
        Some(FinishedAppend { op, first, more })
    }

    pub(crate) fn entry(&self, ledger: LedgerId, entry: EntryId) -> Option<AppendId> {
        let entries = self.entries.get(&ledger)?;
        search(entries, entry).ok().map(|at| entries[at].1)
    }

    /// An append in flight, and the request that began it.
    pub(crate) fn get(&self, id: AppendId) -> Option<(AppendOp, Waiter)> {
        let append = self.appends[self.index_of(id)?].as_ref()?;
        Some((append.op, append.first?))
    }

    fn index_of(&self, id: AppendId) -> Option<usize> {
        let later = usize::try_from(self.last_id.checked_sub(id.0)?).ok()?;
        self.appends.len().checked_sub(later)?.checked_sub(1)
    }

    pub(crate) fn fence(&self, ledger: LedgerId) -> Option<AppendId> {
        self.fences.get(&ledger).copied()
    }

    pub(crate) fn delete(&self, ledger: LedgerId) -> Option<AppendId> {
        self.deletes.get(&ledger).copied()
    }

    /// Whether entries or a fence of the ledger are in flight.
    pub(crate) fn has_ledger(&self, ledger: LedgerId) -> bool {
        self.entries.contains_key(&ledger) || self.fences.contains_key(&ledger)
    }

    pub(crate) fn ledgers(&self) -> impl Iterator<Item = LedgerId> {
        self.entries.keys().chain(self.fences.keys()).copied()
    }

    /// Every waiting request, with its append.
    pub(crate) fn into_waiters(self) -> impl Iterator<Item = (AppendOp, Waiter)> {
        self.appends.into_iter().flatten().flat_map(|InFlightAppend { op, first, more, .. }| {
            first.into_iter().chain(more).map(move |waiter| (op, waiter))
        })
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.bytes
    }

    pub(crate) fn len(&self) -> usize {
        self.len
    }
}

/// Binary search for an entry, with fast paths for both ends.
fn search(entries: &VecDeque<(EntryId, AppendId)>, entry: EntryId) -> Result<usize, usize> {
    match (entries.front(), entries.back()) {
        (Some((first, _)), _) if *first == entry => Ok(0),
        (_, Some((last, _))) if *last < entry => Err(entries.len()),
        _ => entries.binary_search_by_key(&entry, |(entry, _)| *entry),
    }
}
