//! Ensemble change: replaces suspect bookies of an open ledger, or vacates their slots.
//!
//! **States**  none → proposed (compare-and-put in flight) → won: new fragment in use, unconfirmed entries resent; or → lost:
//! fenced, or proposed again if only older fragments were repaired meanwhile.
//!
//! **Invariants**
//! - I1  the new fragment starts at LAC + 1 as of the proposal; entries confirmed later have their ack quorum among the
//!   remaining bookies (LedgerWriter I7).
//! - I2  every unconfirmed entry goes to the new bookies of its write set before their acks are counted.
//! - I3  a replaced bookie is not listed for entries confirmed without it, so the metadata shows the missing replicas.
//! - I4  the new fragment lists the new bookies for entries confirmed since the proposal, so those are sent to them too,
//!   up to [`KEPT_BYTES_MAX`] and [`KEPT_ENTRIES_MAX`]. The next change or the close records the rest as missing.
//!
//! **Tests**  `writer/tests.rs`; the simulator in `tests/`.

use super::{LedgerWriter, Phase, WriterEffects, WriterEvent};
use crate::cas::{CasStatus, MetadataCas};
use crate::{
    LedgerEffect, LedgerMetadata, LedgerState, MetadataOutcome, RequestIds, SlotSet, VACANT, VersionedMetadata,
};
use base::{EntryData, EntryId, Mono, Now, RequestId};
use std::time::Duration;

/// Maximum bytes buffered for the new bookies: about what a busy topic confirms during one metadata update.
const KEPT_BYTES_MAX: usize = 1 << 20;
/// Maximum number of entries buffered for the new bookies.
const KEPT_ENTRIES_MAX: usize = 1_000;
/// How long an idle ledger keeps an unavailable bookie.
const IDLE_MAX: Duration = Duration::from_secs(10);

/// A proposed ensemble and the slots in which it differs.
#[derive(Clone, Debug, Hash)]
pub(super) struct EnsembleChange {
    cas: MetadataCas,
    replaced: SlotSet,
    /// Confirmed since the proposal, in order.
    kept: Vec<(EntryId, EntryData)>,
    kept_bytes: usize,
}

impl EnsembleChange {
    pub(super) fn replaced(&self) -> SlotSet {
        self.replaced
    }

    /// Buffers an entry that the remaining bookies confirmed (I4).
    pub(super) fn keep(&mut self, entry: EntryId, data: EntryData) {
        let bytes = self.kept_bytes.saturating_add(data.len());
        if bytes <= KEPT_BYTES_MAX && self.kept.len() < KEPT_ENTRIES_MAX {
            self.kept_bytes = bytes;
            self.kept.push((entry, data));
        }
        assert!(self.kept_bytes <= KEPT_BYTES_MAX, "EnsembleChange I4: {} bytes", self.kept_bytes);
    }

    pub(super) fn next_deadline(&self) -> Mono {
        self.cas.next_deadline()
    }

    pub(super) fn on_deadline(&mut self, ids: &mut RequestIds, now: Now, fx: &mut WriterEffects) {
        self.cas.on_deadline(ids, now, fx);
    }
}

impl LedgerWriter {
    /// Proposes a new ensemble if there are suspects and spare bookies, or unavailable suspects. Otherwise the suspects stay:
    /// their entries are resent at each deadline, and the ledger continues with the acks it gets.
    pub(super) fn start_change(&mut self, now: Now, fx: &mut WriterEffects) {
        match self.phase {
            Phase::Open | Phase::Draining if self.change.is_none() => (),
            Phase::Open | Phase::Draining | Phase::Closing(_) | Phase::Closed | Phase::Fenced => return,
        }
        let ensemble = &self.metadata.last_fragment().bookies;
        let changed = self.placement.replace_suspects(ensemble, self.slots.suspects(), self.metadata.replication);
        let Some((bookies, replaced)) = changed else { return };
        self.replace_at = None;
        if !self.settle_unsynced(fx) {
            return;
        }
        let start = self.pending.first();
        assert!(start == self.last_confirmed().next(), "EnsembleChange I1: the new ensemble starts at LAC + 1");
        // Seeded bug (B7): the new ensemble starts at the LAC instead of LAC + 1.
        let start = if base::seeded::is_active("Ledger(EnsembleStartsAtLac)") { start.previous() } else { start };
        let proposed = self.with_unacked_vacated(replaced).with_ensemble(start.max(EntryId(0)), bookies);
        // Seeded bug (B1, B7): acks from a replaced bookie still count for the new ensemble.
        if !base::seeded::is_active("Ledger(LacCountsReplacedBookies)") {
            self.pending.forget_acks(replaced);
        }
        // Seeded bug (B7): the new ensemble is used before its compare-and-put has won.
        let early = base::seeded::is_active("Ledger(EnsembleBeforeCas)").then(|| proposed.clone());
        let cas = MetadataCas::start(&mut self.ids, self.ledger, self.version, proposed, now, fx);
        if let Some(metadata) = early {
            let won = VersionedMetadata { metadata, version: self.version };
            return self.use_ensemble(now, won, replaced, Vec::new(), fx);
        }
        self.change = Some(Box::new(EnsembleChange { cas, replaced, kept: Vec::new(), kept_bytes: 0 }));
        self.slots.begin_replace(replaced);
    }

    /// The metadata with the `leaving` slots vacated for the entries that were confirmed without their ack (I3).
    pub(super) fn with_unacked_vacated(&self, leaving: SlotSet) -> LedgerMetadata {
        let mut metadata = self.metadata.clone();
        metadata.unchecked |= self.caching.lacks_replicas;
        for (node, slot) in self.metadata.last_fragment().bookies.iter().zip(0..) {
            for (from, to) in self.slots.unacked(slot).filter(|_| leaving.contains(slot)) {
                metadata = metadata.with_vacated(*node, from, to.next());
            }
        }
        metadata
    }

    /// Marks the slots of unavailable bookies and returns whether an ensemble change is urgent. An idle ledger waits a while,
    /// because its bookie may return before it has missed anything.
    pub(super) fn check_availability(&mut self, now: Now) -> bool {
        let mut urgent = false;
        for (node, slot) in self.metadata.last_fragment().bookies.iter().zip(0..) {
            if node.is_journal() || self.placement.available().contains(node) {
                self.slots.clear_absence(slot);
            } else {
                self.slots.suspect_absent(slot);
                urgent |= *node == VACANT || self.slots.unacked(slot).next().is_some();
            }
        }
        let absent = !self.slots.suspects().is_empty();
        self.replace_at = absent.then(|| self.replace_at.unwrap_or(now.mono + IDLE_MAX));
        urgent || !self.pending.is_empty()
    }

    pub(super) fn handle_change_metadata(
        &mut self,
        now: Now,
        id: RequestId,
        outcome: MetadataOutcome,
        fx: &mut WriterEffects,
    ) {
        let Some(mut change) = self.change.take() else { return };
        match change.cas.handle(&mut self.ids, now, id, outcome, fx) {
            CasStatus::Pending => self.change = Some(change),
            CasStatus::Won { version } => {
                let EnsembleChange { cas, replaced, kept, .. } = *change;
                let won = VersionedMetadata { metadata: cas.into_proposed(), version };
                self.use_ensemble(now, won, replaced, kept, fx);
            }
            CasStatus::Lost(Some(actual)) => self.handle_change_conflict(now, actual, *change, fx),
            CasStatus::Lost(None) => self.become_fenced(fx),
        }
    }

    fn handle_change_conflict(
        &mut self,
        now: Now,
        mut actual: VersionedMetadata,
        change: EnsembleChange,
        fx: &mut WriterEffects,
    ) {
        // Seeded bug (B7): a writer that conflicts with a recovery reopens the ledger and continues.
        if base::seeded::is_active("Ledger(WriterOverwritesRecovery)") {
            actual.metadata.state = LedgerState::Open;
        }
        match actual.metadata.state {
            LedgerState::Open if actual.metadata.last_fragment() == change.cas.proposed().last_fragment() => {
                self.use_ensemble(now, actual, change.replaced, change.kept, fx);
            }
            // Only older fragments differ, due to a repair. Propose the same change on the current metadata.
            LedgerState::Open if actual.metadata.last_fragment() == self.metadata.last_fragment() => {
                self.adopt(actual);
                self.slots.suspect(change.replaced);
                self.start_change(now, fx);
                self.close_when_drained(now, fx); // If no change is needed any more, a waiting close can proceed.
            }
            // A recovery has begun or has ended (B7).
            LedgerState::Open | LedgerState::InRecovery | LedgerState::Closed { .. } => self.become_fenced(fx),
        }
    }

    fn use_ensemble(
        &mut self,
        now: Now,
        won: VersionedMetadata,
        replaced: SlotSet,
        kept: Vec<(EntryId, EntryData)>,
        fx: &mut WriterEffects,
    ) {
        let start = won.metadata.last_fragment().first_entry;
        assert!(start <= self.pending.first(), "LedgerWriter I5: the ensemble of {start} holds every pending entry");
        assert!(self.change.is_none(), "LedgerWriter I5: one change at a time");
        let counted = self.pending.iter().any(|(entry, _, missing)| {
            !self.metadata.replication.write_set(entry).intersection(replaced).without(missing).is_empty()
        });
        assert!(
            !counted || base::seeded::is_any_active("Ledger"),
            "EnsembleChange I2: nothing counted before it was sent"
        );
        self.adopt(won);
        self.slots.replace(replaced);
        // Entries that the remaining bookies confirmed since the proposal.
        for entry in (start.0..self.pending.first().0).map(EntryId) {
            let occupied = replaced.without(self.metadata.last_fragment().vacant());
            self.slots.record_confirmed(entry, self.metadata.replication.write_set(entry).intersection(occupied));
        }
        fx.push(LedgerEffect::Event(WriterEvent::EnsembleChanged));
        // Seeded bug (B7): after an ensemble change the unconfirmed entries are not sent to the new bookies.
        if !base::seeded::is_active("Ledger(EnsembleWithoutResend)") {
            self.resend(now, self.pending.len(), replaced, fx); // I2
        }
        for (entry, data) in kept {
            assert!(entry >= start, "EnsembleChange I4: {entry} is in the fragment that begins at {start}");
            let newcomers = self.metadata.replication.write_set(entry).intersection(replaced);
            self.send_adds(now, entry, &data, newcomers, false, fx);
        }
        self.check_availability(now);
        self.start_change(now, fx); // Others may have become suspects meanwhile.
        self.close_when_drained(now, fx);
    }
}
