//! Finds the ledgers on this node's disks whose deletion it has missed.
//!
//! The owner of a log sends a delete request a few times and then forgets the ledger. So a node compares its disks with the
//! metadata soon after it starts, soon after a peer connects or any node is declared dead or alive, and at an interval.
//!
//! **States**  Idle → Counter → Listing (page by page) → Confirming (batch by batch) → Idle. A failure starts over.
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
/// Ledgers per page of the listing.
const PAGE: u32 = 1000;
/// Ledgers that are confirmed and deleted at once.
const BATCH: usize = 256;

#[derive(Debug)]
enum Stage {
    Counter,
    Listing { after: Option<String> },
    Confirming,
}

#[derive(Debug)]
struct Search {
    /// The ledgers that no page has listed so far.
    candidates: BTreeSet<LedgerId>,
    stage: Stage,
    awaited: Option<RequestId>,
    /// When to send the next request, or to give up the awaited one.
    due: Mono,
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

    /// Returns the next request, if one is due. `on_disks` lists the ledgers of this node.
    pub(crate) fn on_deadline(
        &mut self,
        now: Mono,
        on_disks: impl FnOnce() -> BTreeSet<LedgerId>,
    ) -> Option<(RequestId, MetaRequest)> {
        self.next_deadline().filter(|at| *at <= now)?;
        let mut search = self.search.take().unwrap_or_else(|| {
            self.next_at = Some(now + self.interval);
            Search { candidates: on_disks(), stage: Stage::Counter, awaited: None, due: now } // I1
        });
        if search.awaited.is_some() {
            self.search_soon(now);
            return None;
        }
        let request = match &search.stage {
            _ if search.candidates.is_empty() => return None,
            Stage::Counter => MetaRequest::Get { key: keys::LEDGER_COUNTER.to_owned() },
            Stage::Listing { after } => {
                MetaRequest::Range { prefix: keys::LEDGERS.to_owned(), after: after.clone(), limit: PAGE }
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
                search.stage = Stage::Listing { after: None };
            }
            (Stage::Listing { .. }, MetaResponse::Range { items, more }) => {
                for (key, _) in items {
                    if let Some(Key::Ledger(ledger)) = Key::parse(key) {
                        search.candidates.remove(&ledger);
                    }
                }
                let last = items.last().filter(|_| *more).map(|(key, _)| key.clone());
                search.stage = if last.is_some() { Stage::Listing { after: last } } else { Stage::Confirming };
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
