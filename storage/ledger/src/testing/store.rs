//! The model metadata store: one linearizable register with compare-and-put.

use super::Violation;
use crate::{Fragment, LedgerMetadata, LedgerState, MetadataOutcome, VACANT, VersionedMetadata};
use base::EntryId;

#[derive(Debug)]
pub(super) struct ModelStore {
    pub(super) current: VersionedMetadata,
    /// Whether puts are accepted regardless of their version: a seeded bug of the metadata store.
    pub(super) ignores_versions: bool,
}

impl ModelStore {
    pub(super) fn read(&self) -> MetadataOutcome {
        MetadataOutcome::Current(Some(self.current.clone()))
    }

    /// Applies a compare-and-put and checks the transition.
    pub(super) fn cas(&mut self, version: u64, metadata: LedgerMetadata) -> Result<MetadataOutcome, Violation> {
        if version != self.current.version && !self.ignores_versions {
            return Ok(MetadataOutcome::Conflict { actual: Some(self.current.clone()) });
        }
        check_step(&self.current.metadata, &metadata)?;
        let version = self.current.version;
        self.current = VersionedMetadata { metadata, version: version + 1 };
        Ok(MetadataOutcome::Committed { version: version + 1 })
    }

    pub(super) fn closed_at(&self) -> Option<EntryId> {
        self.current.metadata.closed().map(|(last_entry, _)| last_entry)
    }
}

/// The fragment that a repair changed, and the fragments that replace it.
pub(super) fn repaired<'a>(
    before: &'a LedgerMetadata,
    after: &'a LedgerMetadata,
) -> Option<(&'a Fragment, &'a [Fragment])> {
    let old = &before.fragments;
    let new = &after.fragments;
    let same = before.state == after.state && before.replication == after.replication;
    let mut found = old.iter().enumerate().filter_map(|(index, fragment)| {
        let end = (new.len() + index + 1).checked_sub(old.len())?;
        let parts =
            new.get(index..end).filter(|parts| parts.first().map(|p| p.first_entry) == Some(fragment.first_entry))?;
        (new[..index] == old[..index] && new[end..] == old[index + 1..]).then_some((fragment, parts))
    });
    found.next().filter(|_| same && old != new)
}

/// R2: other bookies in one settled fragment or parts of it, nothing else.
fn is_repair(before: &LedgerMetadata, after: &LedgerMetadata) -> bool {
    repaired(before, after).is_some_and(|(fragment, _)| before.settled_end(fragment.first_entry).is_some())
}

/// Below the last fragment, slots may only become vacant. A recovery's close may drop fragments at the end.
fn preserves_history(before: &LedgerMetadata, after: &LedgerMetadata) -> bool {
    let end = before.last_fragment().first_entry;
    let firsts = before.fragments.iter().chain(&after.fragments).map(|fragment| fragment.first_entry);
    let fewer = after.fragments.len() < before.fragments.len();
    firsts.filter(|entry| *entry < end).all(|entry| {
        let old = &before.fragment_of(entry).bookies;
        let new = &after.fragment_of(entry).bookies;
        fewer || old.iter().zip(new).all(|(old, new)| new == old || *new == VACANT)
    })
}

/// Checks that a metadata transition is legal.
fn check_step(before: &LedgerMetadata, after: &LedgerMetadata) -> Result<(), Violation> {
    after.check().map_err(|error| format!("B7: invalid metadata: {error}"))?;
    let legal = match (before.state, after.state) {
        (LedgerState::Open, _) => true,
        (LedgerState::InRecovery, LedgerState::Closed { .. }) => true,
        (LedgerState::InRecovery, LedgerState::Open | LedgerState::InRecovery) | (LedgerState::Closed { .. }, _) => {
            false
        }
    };
    if is_repair(before, after) {
        return Ok(());
    }
    if legal && preserves_history(before, after) && before.replication == after.replication {
        return Ok(());
    }
    Err(format!("B7: metadata went from {before:?} to {after:?}"))
}
