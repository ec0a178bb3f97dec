//! Scan of one page of ledger metadata for under-replicated ledgers.

use super::predecessors::Predecessors;
use base::{LedgerId, NodeId};
use bytes::Bytes;
use ledger::{LedgerMetadata, MetadataOutcome, UnderReplicatedFragment, UnderReplication, VACANT, VersionedMetadata};
use meta_api::{MetaResponse, Versioned};
use std::collections::{BTreeMap, BTreeSet};
use tenancy::keys::Key;

/// The lost bookies, stored as the complement: those that keep their ensemble slots.
pub(super) struct LostBookies {
    pub(super) kept: BTreeSet<NodeId>,
}

impl LostBookies {
    pub(super) fn is_lost(&self, node: NodeId) -> bool {
        node != VACANT && !self.kept.contains(&node)
    }
}

/// An under-replicated ledger.
#[derive(Debug)]
pub(super) struct DegradedLedger {
    pub(super) key: String,
    pub(super) ledger: LedgerId,
    pub(super) metadata: VersionedMetadata,
    /// The bookies whose replicas are missing; [`VACANT`] for empty ensemble slots.
    pub(super) bookies: BTreeSet<NodeId>,
    pub(super) replicas_left: u32,
    /// The ledger must be recovered (closed) before it is repaired.
    pub(super) needs_recovery: bool,
    fragments: Vec<UnderReplicatedFragment>,
}

impl DegradedLedger {
    /// Whether a repair can make progress: a settled fragment has a vacant slot or a lost bookie, and one of the `open` bookies
    /// can replace it.
    pub(super) fn is_repairable(&self, lost: &LostBookies, open: &[NodeId]) -> bool {
        self.fragments.iter().any(|fragment| fragment.settled && self.has_spare(fragment, lost, open))
    }

    /// Like `is_repairable`, for the fragment that is still being written.
    pub(super) fn is_unsettled(&self, lost: &LostBookies, open: &[NodeId]) -> bool {
        self.fragments.iter().any(|fragment| !fragment.settled && self.has_spare(fragment, lost, open))
    }

    /// Whether some of its entries are on no live bookie. One that is being drained counts as lost, and can still be read.
    pub(super) fn is_unreadable(&self, alive: &BTreeSet<NodeId>) -> bool {
        self.replicas_left == 0 && self.bookies.is_disjoint(alive)
    }

    fn has_spare(&self, fragment: &UnderReplicatedFragment, lost: &LostBookies, open: &[NodeId]) -> bool {
        let taken = &self.metadata.metadata.fragment_of(fragment.first_entry).bookies;
        let concerned = fragment.lost.iter().any(|node| *node == VACANT || lost.is_lost(*node));
        concerned && open.iter().any(|node| !taken.contains(node))
    }
}

/// The accumulated result of a scan.
#[derive(Debug, Default)]
pub(super) struct ScanResult {
    /// The last key seen.
    pub(super) after: Option<String>,
    /// Ledgers that had a job when the scan began; it may outdate what the scan reads.
    pub(super) assigned: BTreeSet<LedgerId>,
    pub(super) degraded: Vec<DegradedLedger>,
    pub(super) ledgers: u64,
    pub(super) entries: u64,
    pub(super) entries_below_ack_quorum: u64,
    /// Ledgers that a recovery closed, and their bookies.
    pub(super) unchecked: BTreeMap<LedgerId, BTreeSet<NodeId>>,
    pub(super) predecessors: Predecessors,
}

/// Adds a page to the scan result. At most `ledgers_max` ledgers are kept; all are counted.
pub(super) fn read_page(
    items: &[(String, Versioned)],
    alive: &BTreeSet<NodeId>,
    ledgers_max: usize,
    found: &mut ScanResult,
) {
    for (key, value) in items {
        let Some(Key::Ledger(ledger)) = Key::parse(key) else { continue };
        let Some(metadata) = decode(value) else { continue };
        found.predecessors.count_ledger(&metadata.metadata);
        if metadata.metadata.unchecked && metadata.metadata.closed().is_some() && found.unchecked.len() < ledgers_max {
            found.unchecked.insert(ledger, metadata.metadata.bookies());
        }
        let report = UnderReplication::find([(ledger, &metadata.metadata)], alive);
        let Some(worst) = report.fragments.first() else { continue };
        let replicas_left = worst.replicas_left;
        found.ledgers += 1;
        found.entries += report.entries;
        found.entries_below_ack_quorum += report.entries_below_ack_quorum;
        if found.degraded.len() < ledgers_max {
            let bookies = report.fragments.iter().flat_map(|fragment| fragment.lost.iter().copied()).collect();
            let key = key.clone();
            let fragments = report.fragments;
            found.degraded.push(DegradedLedger {
                key,
                ledger,
                metadata,
                bookies,
                replicas_left,
                needs_recovery: false,
                fragments,
            });
        }
    }
}

fn decode(value: &Versioned) -> Option<VersionedMetadata> {
    let metadata: LedgerMetadata = serde_json::from_slice(&value.value).ok()?;
    metadata.check().ok()?;
    Some(VersionedMetadata { metadata, version: value.version })
}

/// A ledger's metadata as stored.
pub(super) fn encode(metadata: &LedgerMetadata) -> Bytes {
    // Numbers and lists always serialise.
    Bytes::from(serde_json::to_vec(&metadata.stored_form()).unwrap_or_default())
}

/// Converts a metadata response for the ledger state machines. Corrupt metadata counts as unavailable.
pub(super) fn outcome(response: MetaResponse) -> MetadataOutcome {
    let known = |value: Option<Versioned>| match value {
        None => Some(None),
        Some(value) => decode(&value).map(Some),
    };
    match response {
        MetaResponse::Value(value) => known(value).map_or(MetadataOutcome::Unavailable, MetadataOutcome::Current),
        MetaResponse::Committed { revision } => MetadataOutcome::Committed { version: revision },
        MetaResponse::Conflict { actual, .. } => {
            known(actual).map_or(MetadataOutcome::Unavailable, |actual| MetadataOutcome::Conflict { actual })
        }
        MetaResponse::Range { .. }
        | MetaResponse::Reserved { .. }
        | MetaResponse::Refused { .. }
        | MetaResponse::Unavailable { .. } => MetadataOutcome::Unavailable,
    }
}
