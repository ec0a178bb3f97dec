//! Probe for the entries of one ledger that a bookie is missing: reads the metadata, then queries the bookie.
//!
//! **States**  reading the metadata → querying missing entries (range by range) → result; for the last bookie of a recovered
//! ledger: → marking the ledger as checked in the metadata.
//!
//! **Invariants**
//! - I1  at most [`RANGES_MAX`] missing ranges are kept; all later entries count as missing.
//!
//! **Out of scope**  Copying entries (`task`).

use super::unchecked::IsLastBookie;
use super::{AuditorEffect, REQUEST_TIMEOUT, scan};
use base::{Effects, EntryId, LedgerId, Mono, NodeId, Now, RequestId};
use ledger::{MetadataOutcome, RequestIds, VersionedMetadata};
use meta_api::{Compare, MetaRequest, MetaResponse, Write};
use wire::bookie::{BookieRequest, BookieResponse, EntryRange};

/// Maximum missing ranges kept.
const RANGES_MAX: usize = 100_000;

/// A bookie that may be missing entries of a ledger.
#[derive(Clone, Copy, Debug)]
pub(super) struct RefillTarget {
    pub(super) node: NodeId,
    pub(super) ledger: LedgerId,
    pub(super) reason: RefillReason,
}

/// Why entries may be missing.
#[derive(Clone, Copy, Debug)]
pub(super) enum RefillReason {
    /// The bookie reported loss number `loss`; the repair was first attempted at `since`.
    Limbo { loss: u32, since: Mono },
    /// The ledger was closed by a recovery.
    Unchecked(IsLastBookie),
}

/// The result of a probe.
#[derive(Debug)]
pub(super) enum ProbeResult {
    /// The ledger is deleted; a delete request was sent to the bookie.
    Deleted,
    /// The metadata says that the ledger was checked.
    Checked,
    /// The ledger is still being written, or was never closed.
    Open(VersionedMetadata),
    /// The ranges that the bookie is missing, possibly none.
    Missing(VersionedMetadata, Vec<EntryRange>),
    NoResponse,
}

#[derive(Debug)]
pub(super) struct Refill {
    ids: RequestIds,
    pub(super) target: RefillTarget,
    pending: RequestId,
    pub(super) deadline: Mono,
    metadata: Option<VersionedMetadata>,
    /// Start of the range requested last.
    first: EntryId,
    end: EntryId,
    ranges: Vec<EntryRange>,
}

impl Refill {
    pub(super) fn start(mut ids: RequestIds, target: RefillTarget, now: Now, fx: &mut Effects<AuditorEffect>) -> Self {
        let pending = ids.allocate();
        let deadline = now.mono + REQUEST_TIMEOUT;
        let first = EntryId(0);
        let end = EntryId(0);
        fx.push(AuditorEffect::Meta { id: pending, request: MetaRequest::Get { key: target.ledger.key() } });
        Self { ids, target, pending, deadline, metadata: None, first, end, ranges: Vec::new() }
    }

    /// Marks the complete ledger as checked in the metadata, unless the metadata has changed.
    pub(super) fn mark_checked(&mut self, now: Now, current: &VersionedMetadata, fx: &mut Effects<AuditorEffect>) {
        self.pending = self.ids.allocate();
        self.deadline = now.mono + REQUEST_TIMEOUT;
        let key = self.target.ledger.key();
        let value = scan::encode(&current.metadata.checked());
        let compare = vec![Compare::Version { key: key.clone(), version: current.version }];
        let request = MetaRequest::Txn { compare, writes: vec![Write::Put { key, value }] };
        fx.push(AuditorEffect::Meta { id: self.pending, request });
    }

    pub(super) fn handle_meta(
        &mut self,
        now: Now,
        id: RequestId,
        response: MetaResponse,
        fx: &mut Effects<AuditorEffect>,
    ) -> Option<ProbeResult> {
        if id != self.pending || self.metadata.is_some() {
            return None;
        }
        match scan::outcome(response) {
            MetadataOutcome::Current(None) => {
                let id = self.ids.allocate();
                let ledger = self.target.ledger;
                fx.push(AuditorEffect::Bookie { to: self.target.node, request: BookieRequest::Delete { id, ledger } });
                Some(ProbeResult::Deleted)
            }
            MetadataOutcome::Current(Some(current)) => {
                let Some((last, _)) = current.metadata.closed() else { return Some(ProbeResult::Open(current)) };
                let here =
                    current.metadata.fragments.iter().any(|fragment| fragment.bookies.contains(&self.target.node));
                if !here || last < EntryId(0) {
                    return Some(ProbeResult::Missing(current, Vec::new()));
                }
                self.end = last.next();
                self.metadata = Some(current);
                self.request_missing(now, EntryId(0), fx);
                None
            }
            MetadataOutcome::Committed { .. } => Some(ProbeResult::Checked),
            MetadataOutcome::Conflict { .. } | MetadataOutcome::Unavailable => Some(ProbeResult::NoResponse),
        }
    }

    pub(super) fn handle_bookie(
        &mut self,
        now: Now,
        response: BookieResponse,
        fx: &mut Effects<AuditorEffect>,
    ) -> Option<ProbeResult> {
        let BookieResponse::Missing { id, until, ranges, .. } = response else { return None };
        if id != self.pending {
            return None;
        }
        if until <= self.first && until < self.end {
            return Some(ProbeResult::NoResponse); // The bookie does not yet know the extent of its loss.
        }
        self.ranges.extend(ranges);
        if until < self.end && self.ranges.len() >= RANGES_MAX {
            self.ranges.push(EntryRange { first: until, end: self.end }); // I1
        } else if until < self.end {
            self.request_missing(now, until, fx);
            return None;
        }
        self.metadata.take().map(|metadata| ProbeResult::Missing(metadata, std::mem::take(&mut self.ranges)))
    }

    fn request_missing(&mut self, now: Now, first: EntryId, fx: &mut Effects<AuditorEffect>) {
        self.pending = self.ids.allocate();
        self.deadline = now.mono + REQUEST_TIMEOUT;
        self.first = first;
        let range = EntryRange { first, end: self.end };
        let request = BookieRequest::Missing { id: self.pending, ledger: self.target.ledger, range };
        fx.push(AuditorEffect::Bookie { to: self.target.node, request });
    }

    pub(super) fn owns(&self, id: RequestId) -> bool {
        self.ids.owns(id)
    }
}
