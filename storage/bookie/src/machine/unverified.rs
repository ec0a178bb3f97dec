//! Existence checks for ledgers that may have been deleted while this bookie was down.
//!
//! Deleting a ledger also removes its fence, and the set of deleted ledgers is lost on restart. A writer that was paused while
//! its ledger was recovered and deleted may resume later; restarted bookies would then accept its entries and confirm data that
//! can never be read. So an add to a ledger that is neither in the startup listing nor newer than it waits until the ledger has
//! been looked up in the metadata store.
//!
//! **States**  unverified → checking (adds wait) → exists (treated normally), or gone (deleted permanently).
//!
//! **Invariants**
//! - I1  deferred adds total at most [`BYTES_MAX`], or one single add; further adds get `Unknown`.
//! - I2  at most one lookup per ledger is in flight.
//!
//! **Out of scope**  Ledgers that are deleted while the process runs (`index`).

use super::id_ranges::IdRanges;
use super::{Add, Bookie, Fx, respond};
use crate::options::{BookieEffect, LedgerListing};
use base::{LedgerId, NodeId};
use std::collections::BTreeMap;
use wire::bookie::{AddOutcome, BookieResponse};

/// Maximum total size of the adds that wait for a metadata lookup.
const BYTES_MAX: usize = 16 << 20;
/// Overhead charged per deferred add, on top of its entry.
const ADD_BYTES: usize = 128;

/// The result of a linearizable metadata lookup of a ledger.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LedgerExistence {
    Exists,
    /// It was deleted or will never exist: a ledger is in the metadata before its first entry is sent.
    Gone,
    /// The lookup failed; the next add retries it.
    Unknown,
}

#[derive(Debug, Default)]
pub(super) struct UnverifiedLedgers {
    ids: IdRanges,
    waiting: BTreeMap<LedgerId, Vec<(NodeId, Add)>>,
    bytes: usize,
}

impl UnverifiedLedgers {
    pub(super) fn from_listing(listing: &LedgerListing) -> Self {
        let first = LedgerId::compose(listing.below.region(), 0);
        let known = listing.known.iter().copied();
        Self { ids: IdRanges::between(first, listing.below, known), ..Self::default() }
    }

    pub(super) fn contains(&self, ledger: LedgerId) -> bool {
        self.ids.contains(ledger)
    }

    pub(super) fn checking(&self) -> Vec<LedgerId> {
        self.waiting.keys().copied().collect()
    }

    /// Whether a metadata lookup is in flight.
    pub(super) fn is_checking(&self, ledger: LedgerId) -> bool {
        self.waiting.contains_key(&ledger)
    }
}

impl Bookie {
    /// Defers an add until the metadata lookup completes.
    pub(super) fn defer_add(&mut self, from: NodeId, add: Add, fx: &mut Fx) {
        let id = add.id;
        let ledger = add.ledger;
        let entry = add.entry;
        let bytes = ADD_BYTES + add.data.len();
        let unverified = &mut self.unverified;
        if unverified.bytes > 0 && unverified.bytes + bytes > BYTES_MAX {
            self.stats.overloaded_total += 1;
            return respond(from, BookieResponse::Added { id, ledger, entry, outcome: AddOutcome::Unknown }, fx); // I1
        }
        unverified.bytes += bytes;
        let waiting = unverified.waiting.entry(ledger).or_default();
        if waiting.is_empty() {
            fx.push(BookieEffect::CheckLedger { ledger }); // I2
        }
        waiting.push((from, add));
    }

    /// Handles the result of a metadata lookup ([`BookieEffect::CheckLedger`]).
    pub fn handle_existence(&mut self, ledger: LedgerId, existence: LedgerExistence, fx: &mut Fx) {
        match existence {
            LedgerExistence::Exists => self.unverified.ids.remove(ledger),
            LedgerExistence::Gone => {
                self.unverified.ids.remove(ledger);
                self.delete(ledger, None, fx); // Bookie I7
            }
            LedgerExistence::Unknown => (),
        }
        for (from, add) in self.unverified.waiting.remove(&ledger).unwrap_or_default() {
            self.unverified.bytes -= ADD_BYTES + add.data.len();
            if existence == LedgerExistence::Unknown {
                let id = add.id;
                let ledger = add.ledger;
                let entry = add.entry;
                respond(from, BookieResponse::Added { id, ledger, entry, outcome: AddOutcome::Unknown }, fx);
            } else {
                self.add(from, add, fx);
            }
        }
        self.release_files(fx);
    }
}
