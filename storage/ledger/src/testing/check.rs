//! The invariant checker: compares the writer's confirmations with the contents of the bookies and the store.
//!
//! **Invariants**
//! - C1  entries are confirmed in order, each once, with the context they were added under.
//! - C2  a confirmed entry is durable on an ack quorum of its write set.
//! - C3  nothing above a closed ledger's last entry was or will ever be confirmed.
//! - C4  when a ledger is closed, each of its entries is durable on an ack quorum of its write set, with the content
//!   that was written.
//! - C5  every recovery reports the last entry that the store has.
//! - C6  every add ends confirmed or unknown, never both, never neither.
//! - C7  when a recovery reads, enough bookies of the current ensemble are fenced that no ack quorum is left.
//! - C8  when a recovery (the only one) closes a ledger, enough bookies are fenced without the next entry that it can
//!   never be confirmed.
//! - C9  the LAC carried by an add is durable on an ack quorum of its write set according to the stored metadata.

use super::Bookies;
use crate::{LedgerMetadata, LedgerState, VACANT};
use base::{EntryData, EntryId};

/// A description of a violated invariant, with its number.
pub type Violation = String;

#[derive(Debug, Default)]
pub(super) struct Checker {
    /// Context and content of every entry that was added, by entry id.
    added: Vec<(u64, EntryData)>,
    confirmed: usize,
    unknown: Option<usize>,
    closed_at: Option<EntryId>,
}

impl Checker {
    pub(super) fn record_added(&mut self, entry: EntryId, ctx: u64, data: EntryData) -> Result<(), Violation> {
        if usize::try_from(entry.0) != Ok(self.added.len()) {
            return Err(format!("C1: entry {entry} was given out after {} entries", self.added.len()));
        }
        self.added.push((ctx, data));
        Ok(())
    }

    pub(super) fn check_confirmed(&mut self, entry: EntryId, ctx: u64) -> Result<(), Violation> {
        let expected = self.added.get(self.confirmed).map(|(ctx, _)| *ctx);
        if usize::try_from(entry.0) != Ok(self.confirmed) || expected != Some(ctx) || self.unknown.is_some() {
            return Err(format!("C1: entry {entry} confirmed with context {ctx} after {} entries", self.confirmed));
        }
        self.confirmed += 1;
        match self.closed_at {
            Some(end) if entry > end => {
                Err(format!("C3: entry {entry} confirmed after the ledger was closed at {end}"))
            }
            _ => Ok(()),
        }
    }

    pub(super) fn check_fenced(&mut self, unknown: &[u64]) -> Result<(), Violation> {
        let pending: Vec<u64> = self.added[self.confirmed..].iter().map(|(ctx, _)| *ctx).collect();
        if pending != unknown || self.unknown.replace(unknown.len()).is_some() {
            return Err(format!("C6: fenced with unknown {unknown:?} while {pending:?} were pending"));
        }
        Ok(())
    }

    /// Checks that the entries in `range` are stored where `metadata` says (C2, C4, C9).
    pub(super) fn check_replicas(
        &self,
        metadata: &LedgerMetadata,
        range: std::ops::RangeInclusive<i64>,
        bookies: &impl Bookies,
    ) -> Result<(), Violation> {
        let replication = metadata.replication;
        for entry in range.map(EntryId) {
            let fragment = metadata.fragment_of(entry);
            let content = usize::try_from(entry.0).ok().and_then(|index| self.added.get(index)).map(|(_, data)| data);
            let node = |slot: u32| fragment.bookies[usize::try_from(slot).unwrap()];
            let has = |slot: &u32| node(*slot) != VACANT && bookies.entry(node(*slot), entry) == content;
            let copies = replication.write_set(entry).iter().filter(has).count();
            if content.is_none() || copies < usize::try_from(replication.ack_quorum()).unwrap() {
                return Err(format!("C2/C4/C9: entry {entry} has {copies} replicas on {:?}", fragment.bookies));
            }
        }
        Ok(())
    }

    pub(super) fn check_closed(&mut self, end: EntryId) -> Result<(), Violation> {
        self.closed_at = Some(end);
        if end.count() < u64::try_from(self.confirmed).unwrap() {
            return Err(format!("C3: closed at {end} although {} entries were confirmed", self.confirmed));
        }
        Ok(())
    }

    pub(super) fn check_recovered(&self, last_entry: EntryId) -> Result<(), Violation> {
        if self.closed_at != Some(last_entry) {
            return Err(format!("C5: recovered up to {last_entry}, but the ledger ends at {:?}", self.closed_at));
        }
        Ok(())
    }

    pub(super) fn check_read(&self, entry: EntryId, data: &EntryData) -> Result<(), Violation> {
        let written = usize::try_from(entry.0).ok().and_then(|index| self.added.get(index));
        if written.map(|(_, data)| data) != Some(data) {
            return Err(format!("C4: entry {entry} reads as something else than was written"));
        }
        Ok(())
    }

    pub(super) fn confirmed(&self) -> usize {
        self.confirmed
    }
}

/// C7: at the moment of a recovery's read.
pub(super) fn check_fenced(metadata: &LedgerMetadata, bookies: &impl Bookies) -> Result<(), Violation> {
    let ensemble = &metadata.last_fragment().bookies;
    // A vacant slot cannot accept an entry.
    let fenced = ensemble.iter().filter(|node| **node == VACANT || bookies.is_fenced(**node)).count();
    if u32::try_from(fenced).unwrap() < metadata.replication.fence_coverage() {
        return Err(format!("C7: a recovery reads while only {fenced} of {ensemble:?} are fenced"));
    }
    Ok(())
}

/// C8: at the moment of a recovery's close. `before` is the metadata that the close replaced.
pub(super) fn check_end(before: &LedgerMetadata, end: EntryId, bookies: &impl Bookies) -> Result<(), Violation> {
    if before.state != LedgerState::InRecovery {
        return Ok(()); // Its own writer closed it.
    }
    let ensemble = &before.last_fragment().bookies;
    let denies = |slot: &u32| {
        let node = ensemble[usize::try_from(*slot).unwrap()];
        node == VACANT || bookies.is_fenced(node) && bookies.entry(node, end.next()).is_none()
    };
    let denying = before.replication.write_set(end.next()).iter().filter(denies).count();
    if u32::try_from(denying).unwrap() < before.replication.negative_coverage() {
        return Err(format!("C8: closed at {end} while only {denying} of {ensemble:?} exclude the next entry"));
    }
    Ok(())
}
