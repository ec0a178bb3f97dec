//! Finds the ledgers on this node's disks whose deletion it has missed.
//!
//! The owner of a log sends a delete request a few times and then forgets the ledger. So a node compares its disks with the
//! metadata soon after it starts, soon after a peer connects or any node is declared dead or alive, and at an interval.
//!
//! **States**  Idle → for each slice of the node's ledgers: Counter → Listing (page by page) → Confirming (batch by batch);
//! then Idle. A failure starts over.
//!
//! **Invariants**
//! - I1  the candidates are taken from the disks before the metadata is read. A ledger is in the metadata before its first record
//!   is sent to a bookie, and its id is never used again, so a candidate that the metadata lacks was deleted.
//! - I2  a candidate is deleted only after a transaction has found it absent. That goes through the Raft log, so a stale read
//!   cannot cause a deletion.
//! - I3  an id that this region's counter has not allocated is kept: the metadata may be older than the disk.
//! - I4  at most one request is awaited.

use base::{LedgerId, Mono, OwnerId, RegionId, RequestId};
use meta_api::{Compare, MetaRequest, MetaResponse};
use std::collections::BTreeSet;
use std::time::Duration;
use tenancy::keys::{self, Key};

#[cfg(test)]
mod tests;

/// The time between two searches without a cause.
const INTERVAL: Duration = Duration::from_secs(600);
/// The delay of a search that has a cause, so that one serves many connection changes; also the delay after a failure.
const DELAY: Duration = Duration::from_secs(3);
/// The pause between two requests of a search.
const PAUSE: Duration = Duration::from_millis(50);
const TIMEOUT: Duration = Duration::from_secs(30);
/// Ledgers of this node that are candidates at a time, so that neither a step nor the memory grows with their number.
const SLICE: usize = 10_000;
/// Ledgers per page of the listing.
const PAGE: u32 = 1000;
/// Ledgers that are confirmed and deleted at once.
const BATCH: usize = 256;

#[derive(Debug)]
enum Stage {
    Counter,
    /// The keys of the candidates are above `after`, and at most `last`.
    Listing {
        after: String,
        last: String,
    },
    Confirming,
}

#[derive(Debug)]
struct Search {
    /// The ledgers that no page has listed so far.
    candidates: BTreeSet<LedgerId>,
    /// Where the next slice starts; `None` in the last one.
    next_slice: Option<LedgerId>,
    stage: Stage,
    awaited: Option<RequestId>,
    /// When to send the next request, or to give up the awaited one.
    due: Mono,
}

impl Search {
    fn of_slice(now: Mono, candidates: BTreeSet<LedgerId>) -> Self {
        let last = candidates.last().filter(|_| candidates.len() == SLICE);
        let next_slice = last.and_then(|last| last.0.checked_add(1)).map(LedgerId);
        Self { candidates, next_slice, stage: Stage::Counter, awaited: None, due: now }
    }

    /// The listing that covers the candidates. Keys sort as text, not by number.
    fn listing(&self) -> Stage {
        let keys: Vec<String> = self.candidates.iter().map(|ledger| ledger.key()).collect();
        let mut after = keys.iter().min().cloned().unwrap_or_default();
        after.pop();
        Stage::Listing { after, last: keys.into_iter().max().unwrap_or_default() }
    }
}

/// The search for orphaned ledgers.
#[derive(Debug)]
pub(crate) struct Orphans {
    owner: OwnerId,
    region: RegionId,
    pub(crate) interval: Duration,
    /// When the next search starts; `None` until the first cause.
    next_at: Option<Mono>,
    search: Option<Search>,
    requests: u64,
}

impl Orphans {
    pub(crate) fn new(owner: OwnerId, region: RegionId) -> Self {
        Self { owner, region, interval: INTERVAL, next_at: None, search: None, requests: 0 }
    }

    /// Called when this node may have missed a deletion.
    pub(crate) fn search_soon(&mut self, now: Mono) {
        self.next_at = base::earliest(self.next_at, Some(now + DELAY));
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.search.as_ref().map(|search| search.due).or(self.next_at)
    }

    /// Returns the next request, if one is due. `on_disks` lists up to so many ledgers of this node, from an id on.
    pub(crate) fn on_deadline(
        &mut self,
        now: Mono,
        on_disks: impl Fn(LedgerId, usize) -> BTreeSet<LedgerId>,
    ) -> Option<(RequestId, MetaRequest)> {
        self.next_deadline().filter(|at| *at <= now)?;
        let mut search = self.search.take().unwrap_or_else(|| {
            self.next_at = Some(now + self.interval);
            Search::of_slice(now, on_disks(LedgerId(0), SLICE)) // I1
        });
        if search.awaited.is_some() {
            self.search_soon(now);
            return None;
        }
        if let Some(first) = search.next_slice.filter(|_| search.candidates.is_empty()) {
            search = Search::of_slice(now, on_disks(first, SLICE)); // I1
        }
        let request = match &search.stage {
            _ if search.candidates.is_empty() => return None,
            Stage::Counter => MetaRequest::Get { key: keys::LEDGER_COUNTER.to_owned() },
            Stage::Listing { after, .. } => {
                MetaRequest::Range { prefix: keys::LEDGERS.to_owned(), after: Some(after.clone()), limit: PAGE }
            }
            Stage::Confirming => {
                let batch = search.candidates.iter().take(BATCH);
                let compare = batch.map(|ledger| Compare::Absent { key: ledger.key() }).collect();
                MetaRequest::Txn { compare, writes: Vec::new() } // I2
            }
        };
        self.requests += 1;
        let id = RequestId::new(self.owner, self.requests);
        search.awaited = Some(id);
        search.due = now + TIMEOUT; // I4
        self.search = Some(search);
        Some((id, request))
    }

    /// Returns the ledgers to delete.
    pub(crate) fn handle_meta(&mut self, now: Mono, id: RequestId, response: &MetaResponse) -> Vec<LedgerId> {
        let Some(search) = self.search.as_mut().filter(|search| search.awaited == Some(id)) else { return Vec::new() };
        search.awaited = None;
        search.due = now + PAUSE;
        match (&search.stage, response) {
            (Stage::Counter, MetaResponse::Value(counter)) => {
                let next = counter.as_ref().and_then(|counter| str::from_utf8(&counter.value).ok()?.parse().ok());
                let first = LedgerId::compose(self.region, 0);
                let allocated = first..LedgerId(first.0.saturating_add(next.unwrap_or(0)));
                search.candidates.retain(|ledger| ledger.region() == self.region && allocated.contains(ledger)); // I3
                search.stage = search.listing();
            }
            (Stage::Listing { last, .. }, MetaResponse::Range { items, more }) => {
                for (key, _) in items {
                    if let Some(Key::Ledger(ledger)) = Key::parse(key) {
                        search.candidates.remove(&ledger);
                    }
                }
                search.stage = match items.last() {
                    Some((key, _)) if *more && key < last => Stage::Listing { after: key.clone(), last: last.clone() },
                    Some(_) | None => Stage::Confirming,
                };
            }
            (Stage::Confirming, MetaResponse::Committed { .. }) => {
                return std::iter::from_fn(|| search.candidates.pop_first()).take(BATCH).collect();
            }
            _ => {
                self.search = None;
                self.search_soon(now);
            }
        }
        Vec::new()
    }
}
