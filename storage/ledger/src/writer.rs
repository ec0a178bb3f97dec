//! The ledger writer: appends entries to one open ledger and confirms them in order.
//!
//! **States**  Open → Draining → Closing → Closed;  any of them → Fenced. Closed and Fenced are terminal. While Open or Draining,
//! at most one ensemble change is in progress (`writer/change.rs`).
//!
//! **Invariants**
//! - I1  ensemble ≥ write_quorum ≥ ack_quorum ≥ 1, fixed at creation.
//! - I2  entry ids are dense: the next id is one above the last assigned.
//! - I3  the LAC only grows; it covers entry e only when every entry ≤ e has ack_quorum acks from its own write set.
//! - I4  after Fenced or Closed nothing is confirmed; a late ack is ignored, a pending add ends as unknown, not failed.
//! - I5  a new ensemble starts at LAC + 1 and is used only once its compare-and-put won.
//! - I6  pending adds ≤ `options.pending_adds_max`, their bytes ≤ `options.pending_bytes_max` (or one single entry).
//! - I7  during an ensemble change only bookies of both ensembles count, so that entries confirmed meanwhile have
//!   their ack quorum in whichever of the two a recovery finds.
//! - I8  the writer closes the ledger only when nothing is pending, at its LAC; missing replicas are recorded then.
//!
//! An ack stays valid (this bookie has this entry), so it is accepted from any response for that entry, whichever retry of the
//! request it belongs to.
//!
//! **Out of scope**  Choosing bookies (`placement`), taking over a dead writer's ledger (`recovery`), re-replicating the
//! confirmed entries of a replaced bookie (background repair).
//!
//! **Tests**  `writer/tests.rs`; the simulator in `tests/`.

mod caching;
mod change;
mod slots;
#[cfg(test)]
mod tests;
mod unacked;

use crate::cas::{CasStatus, MetadataCas};
use crate::pending::PendingAdds;
use crate::{
    LedgerEffect, LedgerMetadata, LedgerState, MetadataOutcome, Placement, RequestIds, SlotSet, VACANT,
    VersionedMetadata, Zones,
};
use base::{Effects, EntryData, EntryId, LedgerId, Mono, NodeId, Now, RequestId, earliest};
use caching::Caching;
use change::EnsembleChange;
use slots::SlotMonitor;
use std::time::Duration;
use wire::bookie::{AddOutcome, BookieRequest, BookieResponse};

/// How long a close waits for acks beyond the ack quorum, so that a slow third replica does not cause a repair.
const CLOSE_WAIT: Duration = Duration::from_millis(200);

/// The effects of a writer.
pub type WriterEffects = Effects<LedgerEffect<WriterEvent>>;

/// Limits and timeouts of a writer.
#[derive(Clone, Copy, Debug, Hash)]
pub struct WriterOptions {
    /// Maximum number of unconfirmed entries.
    pub pending_adds_max: usize,
    /// Maximum bytes of unconfirmed entries. One entry is always admitted when nothing is pending.
    pub pending_bytes_max: usize,
    /// A bookie that does not respond to an add within this time is replaced; without a spare, the add is resent.
    pub add_timeout: Duration,
}

/// An event for the writer's owner.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WriterEvent {
    /// The entry is durable on its ack quorum, and so are all before it. Strictly in entry order. A cached entry is only
    /// written there, and durable once [`LedgerWriter::last_confirmed`] covers it.
    Confirmed { ctx: u64, entry: EntryId },
    /// Another node has taken the ledger over; nothing more will be confirmed. Whether the pending adds are in the ledger is
    /// unknown until the recovery's result is read; `unknown` lists their `ctx` in entry order.
    Fenced { unknown: Vec<u64> },
    /// [`LedgerWriter::metadata`] has a new ensemble; readers of the open ledger need it.
    EnsembleChanged,
    /// The ledger is closed and contains all added entries. This is the final event.
    Closed { last_entry: EntryId, length: u64 },
}

/// A rejected add; nothing was sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AddError {
    #[error(
        "the ledger writer has {pending_adds} unconfirmed entries of {pending_bytes} bytes, which is its limit; \
         wait for confirmations"
    )]
    Full { pending_adds: usize, pending_bytes: usize },
    #[error("the ledger is closed or being closed; open another one")]
    Closed,
    #[error("the ledger was taken over by another owner; reopen it")]
    Fenced,
}

#[derive(Clone, Debug, Hash)]
enum Phase {
    Open,
    /// Takes no more adds; waits for those pending.
    Draining,
    Closing(Box<MetadataCas>),
    Closed,
    Fenced,
}

/// The writer of one open ledger.
#[derive(Clone, Debug, Hash)]
pub struct LedgerWriter {
    ids: RequestIds,
    ledger: LedgerId,
    metadata: LedgerMetadata,
    version: u64,
    options: WriterOptions,
    placement: Placement,
    phase: Phase,
    pending: PendingAdds,
    caching: Caching,
    slots: SlotMonitor,
    change: Option<Box<EnsembleChange>>,
    /// When an unavailable bookie is replaced if no add triggers that earlier.
    replace_at: Option<Mono>,
    /// Until when the close waits for acks beyond the ack quorum.
    close_by: Option<Mono>,
    /// Bytes of the confirmed entries.
    length: u64,
}

impl LedgerWriter {
    /// A writer for a ledger that was just created: open, empty, one fragment.
    ///
    /// # Panics
    /// When the ledger is not open or has more than one fragment: only a recovery may continue such a ledger.
    pub fn new(
        ids: RequestIds,
        ledger: LedgerId,
        metadata: VersionedMetadata,
        options: WriterOptions,
        placement: Placement,
    ) -> Self {
        let VersionedMetadata { metadata, version } = metadata;
        assert!(metadata.check().is_ok(), "LedgerWriter I1: {metadata:?}");
        assert!(metadata.state == LedgerState::Open && metadata.fragments.len() == 1, "LedgerWriter I2: a new ledger");
        Self {
            pending: PendingAdds::new(metadata.replication, EntryId(0)),
            slots: SlotMonitor::new(metadata.replication, options.add_timeout),
            ids,
            ledger,
            metadata,
            version,
            options,
            placement,
            phase: Phase::Open,
            caching: Caching::new(),
            change: None,
            replace_at: None,
            close_by: None,
            length: 0,
        }
    }

    /// Appends one entry and sends it to its write set. `ctx` comes back in the event.
    ///
    /// # Errors
    /// [`AddError`]; then nothing was sent.
    pub fn add_entry(
        &mut self,
        now: Now,
        ctx: u64,
        data: EntryData,
        fx: &mut WriterEffects,
    ) -> Result<EntryId, AddError> {
        self.add(now, ctx, data, false, fx)
    }

    /// Like [`Self::add_entry`]. A `cached` entry may be confirmed before its fsync.
    ///
    /// # Errors
    /// [`AddError`]; then nothing was sent.
    pub fn add(
        &mut self,
        now: Now,
        ctx: u64,
        data: EntryData,
        cached: bool,
        fx: &mut WriterEffects,
    ) -> Result<EntryId, AddError> {
        self.check_add(data.len())?;

        // A bookie that is being replaced gets nothing (I7); its successor gets the entry when the change has won.
        let entry = self.last_added().next();
        let slots = self.metadata.replication.write_set(entry).without(self.masked());
        let delays_fsync = cached && self.may_cache();
        self.send_adds(now, entry, &data, slots, delays_fsync, fx);

        let assigned = self.pending.push(ctx, data, now.mono + self.options.add_timeout);
        assert!(assigned == entry, "LedgerWriter I2: {assigned} follows {entry}");
        let within = self.pending.len() <= self.options.pending_adds_max || self.pending.len() == 1;
        assert!(within, "LedgerWriter I6: {} pending adds", self.pending.len());
        self.pending.set_cached(cached && entry > EntryId(0)); // `caching` I1

        // An idle ledger waits for an unavailable bookie to return. An add ends that wait.
        if self.replace_at.is_some() {
            self.start_change(now, fx);
        }
        Ok(entry)
    }

    /// Whether an entry of `bytes` would be accepted now.
    ///
    /// # Errors
    /// The error that [`LedgerWriter::add_entry`] would return.
    pub fn check_add(&self, bytes: usize) -> Result<(), AddError> {
        match self.phase {
            Phase::Open => (),
            Phase::Draining | Phase::Closing(_) | Phase::Closed => return Err(AddError::Closed),
            Phase::Fenced => return Err(AddError::Fenced),
        }
        let pending_adds = self.pending.len();
        let pending_bytes = self.pending.bytes();
        let fits = pending_adds < self.options.pending_adds_max
            && pending_bytes.saturating_add(bytes) <= self.options.pending_bytes_max;
        if fits || pending_adds == 0 { Ok(()) } else { Err(AddError::Full { pending_adds, pending_bytes }) } // I6
    }

    /// Handles a bookie's response to an add. Other responses are ignored.
    pub fn handle_add_response(&mut self, now: Now, from: NodeId, response: &BookieResponse, fx: &mut WriterEffects) {
        match self.phase {
            Phase::Closed | Phase::Fenced => return, // I4: late responses are expected.
            Phase::Open | Phase::Draining | Phase::Closing(_) => (),
        }
        let BookieResponse::Added { ledger, entry, outcome, .. } = response else { return };
        if *ledger != self.ledger {
            return;
        }
        let slot = self.slot_of(from); // None: a bookie that was replaced meanwhile.
        match (outcome, slot) {
            (AddOutcome::Stored, Some(slot)) => self.record_stored(now, slot, *entry, fx),
            (AddOutcome::Written, Some(slot)) => self.record_written(now, slot, *entry, fx),
            // Seeded bug (B1): the writer counts a `Fenced` response as an ack.
            (AddOutcome::Fenced, Some(slot)) if base::seeded::is_active("Ledger(AnyAnswerCountsAsAck)") => {
                self.record_stored(now, slot, *entry, fx);
            }
            (AddOutcome::Fenced, _) => self.become_fenced(fx),
            (AddOutcome::ReadOnly, Some(slot)) => {
                self.slots.suspect(SlotSet::from_iter([slot]));
                self.start_change(now, fx);
            }
            // Unknown: the deadline sends the entry again or replaces the bookie.
            (AddOutcome::Unknown, _) | (AddOutcome::Stored | AddOutcome::Written | AddOutcome::ReadOnly, None) => (),
        }
    }

    /// Handles the response to a metadata request of this writer; others are ignored.
    pub fn handle_metadata(&mut self, now: Now, id: RequestId, outcome: MetadataOutcome, fx: &mut WriterEffects) {
        match &mut self.phase {
            Phase::Closing(cas) => match cas.handle(&mut self.ids, now, id, outcome, fx) {
                CasStatus::Pending => (),
                CasStatus::Won { version } => {
                    let metadata = cas.proposed().clone();
                    self.become_closed(VersionedMetadata { metadata, version }, fx);
                }
                CasStatus::Lost(actual) => self.handle_close_conflict(now, actual, fx),
            },
            Phase::Open | Phase::Draining => self.handle_change_metadata(now, id, outcome, fx),
            Phase::Closed | Phase::Fenced => (), // I4
        }
    }

    /// Confirms entries only with so many acks, if that is above the ack quorum. A recovery still needs only the ack quorum, so the
    /// ledger stays readable while it cannot be written.
    pub fn require_acks(&mut self, now: Now, acks: u32, fx: &mut WriterEffects) {
        let needs_fewer = self.pending.require_acks(acks);
        if needs_fewer {
            self.advance_lac(now, fx);
        }
    }

    /// Updates the zones used to choose replacements.
    pub fn set_zones(&mut self, zones: Zones) {
        self.placement.set_zones(zones);
    }

    /// The bookies that may be chosen as replacements from now on.
    pub fn set_available(&mut self, now: Now, bookies: Vec<NodeId>, fx: &mut WriterEffects) {
        self.placement.set_available(bookies);
        if self.check_availability(now) {
            self.start_change(now, fx);
        }
    }

    /// Takes no more adds, waits until all are confirmed, then closes the ledger. Ends in `Closed` or `Fenced`.
    pub fn close(&mut self, now: Now, fx: &mut WriterEffects) {
        match self.phase {
            Phase::Open => self.phase = Phase::Draining,
            Phase::Draining | Phase::Closing(_) | Phase::Closed | Phase::Fenced => return,
        }
        self.send_sync(fx);
        self.close_when_drained(now, fx);
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        match &self.phase {
            Phase::Closing(cas) => Some(cas.next_deadline()),
            Phase::Open | Phase::Draining => {
                let change = self.change.as_ref().map(|change| change.next_deadline());
                // The close deadline matters only when nothing else blocks the close.
                let close = self.close_by.filter(|_| self.change.is_none() && self.pending.is_empty());
                let change = earliest(change, earliest(self.replace_at, close));
                earliest(change, earliest(self.pending.next_deadline(), self.slots.next_deadline()))
            }
            Phase::Closed | Phase::Fenced => None,
        }
    }

    pub fn on_deadline(&mut self, now: Now, fx: &mut WriterEffects) {
        match &mut self.phase {
            Phase::Closing(cas) => return cas.on_deadline(&mut self.ids, now, fx),
            Phase::Closed | Phase::Fenced => return,
            Phase::Open | Phase::Draining => (),
        }
        if let Some(change) = &mut self.change {
            change.on_deadline(&mut self.ids, now, fx);
        }
        // Slow bookies become suspects first, so that the change replaces them and the resend leaves them out.
        let overdue = self.pending.overdue_slots(now.mono);
        self.slots.suspect(overdue.without(self.masked()));
        self.slots.check_timeouts(now.mono);
        if self.replace_at.is_some_and(|at| at <= now.mono) {
            self.replace_at = None;
        }
        self.start_change(now, fx);

        let count = self.pending.postpone_overdue(now.mono, now.mono + self.options.add_timeout);
        self.resend(now, count, SlotSet::first(self.metadata.replication.ensemble()), fx);
        self.close_when_drained(now, fx);
    }

    /// Whether `id` is a request of this writer.
    pub fn owns(&self, id: RequestId) -> bool {
        self.ids.owns(id)
    }

    /// Frees the allocations of empty queues.
    pub fn shrink(&mut self) {
        self.pending.shrink();
    }

    pub fn ledger(&self) -> LedgerId {
        self.ledger
    }

    /// The highest entry that is confirmed and durable (LAC).
    pub fn last_confirmed(&self) -> EntryId {
        self.pending.first().previous()
    }

    /// The highest assigned entry id.
    pub fn last_added(&self) -> EntryId {
        self.pending.end().previous()
    }

    /// Bytes of all confirmed entries.
    pub fn length(&self) -> u64 {
        self.length
    }

    /// Unconfirmed entries.
    pub fn pending_adds(&self) -> usize {
        self.pending.len()
    }

    /// Bytes of the unconfirmed entries.
    pub fn pending_bytes(&self) -> usize {
        self.pending.bytes()
    }

    pub fn is_fenced(&self) -> bool {
        matches!(self.phase, Phase::Fenced)
    }

    /// The metadata as last committed by or read by this writer.
    pub fn metadata(&self) -> &LedgerMetadata {
        &self.metadata
    }

    /// The version of [`LedgerWriter::metadata`].
    pub fn version(&self) -> u64 {
        self.version
    }

    fn slot_of(&self, node: NodeId) -> Option<u32> {
        let index = self.metadata.last_fragment().bookies.iter().position(|bookie| *bookie == node)?;
        u32::try_from(index).ok()
    }

    /// Slots whose bookies are being replaced: nothing is sent to them and nothing counts from them (I7).
    fn masked(&self) -> SlotSet {
        self.change.as_ref().map_or(SlotSet::EMPTY, |change| change.replaced())
    }

    fn record_stored(&mut self, now: Now, slot: u32, entry: EntryId, fx: &mut WriterEffects) {
        if self.masked().contains(slot) {
            return; // I7
        }
        self.slots.record_acked(now.mono, slot, entry);
        self.pending.record_ack(entry, slot);
        self.advance_lac(now, fx); // I3
    }

    fn close_when_drained(&mut self, now: Now, fx: &mut WriterEffects) {
        if !matches!(self.phase, Phase::Draining) || !self.pending.is_empty() || self.change.is_some() {
            return;
        }
        if self.waits_for_replicas(now) {
            return;
        }
        assert!(self.last_confirmed() == self.last_added(), "LedgerWriter I8: nothing pending at the close");
        let metadata = self.with_unacked_vacated(SlotSet::first(self.metadata.replication.ensemble()));
        let closed = metadata.closed_at(self.last_confirmed(), self.length);
        let cas = MetadataCas::start(&mut self.ids, self.ledger, self.version, closed, now, fx);
        self.phase = Phase::Closing(Box::new(cas));
    }

    /// Whether an available bookie has outstanding acks and `CLOSE_WAIT` has not expired.
    fn waits_for_replicas(&mut self, now: Now) -> bool {
        let ensemble = self.metadata.last_fragment().bookies.iter().zip(0..);
        let mut available = ensemble.filter(|(node, _)| self.placement.available().contains(node));
        if !available.any(|(_, slot)| self.slots.unacked(slot).next().is_some()) {
            return false;
        }
        let until = *self.close_by.get_or_insert(now.mono + CLOSE_WAIT);
        now.mono < until
    }

    fn handle_close_conflict(&mut self, now: Now, actual: Option<VersionedMetadata>, fx: &mut WriterEffects) {
        let Some(actual) = actual else { return self.become_fenced(fx) };
        match actual.metadata.state {
            // A recovery closed it at the same last entry.
            LedgerState::Closed { last_entry, .. } if last_entry == self.last_confirmed() => {
                self.become_closed(actual, fx);
            }
            LedgerState::Open if actual.metadata.last_fragment() == self.metadata.last_fragment() => {
                self.adopt(actual);
                self.phase = Phase::Draining;
                self.close_when_drained(now, fx);
            }
            LedgerState::Open | LedgerState::InRecovery | LedgerState::Closed { .. } => self.become_fenced(fx),
        }
    }

    fn adopt(&mut self, actual: VersionedMetadata) {
        self.metadata = actual.metadata;
        self.version = actual.version;
    }

    fn become_closed(&mut self, closed: VersionedMetadata, fx: &mut WriterEffects) {
        let last_entry = self.last_confirmed();
        let length = self.length;
        self.adopt(closed);
        self.phase = Phase::Closed;
        fx.push(LedgerEffect::Event(WriterEvent::Closed { last_entry, length }));
    }

    fn become_fenced(&mut self, fx: &mut WriterEffects) {
        self.phase = Phase::Fenced;
        self.change = None;
        // The oldest pending entries may be cached ones, which were reported as confirmed and get no second event.
        let mut abandoned = self.pending.abandon();
        let unknown = abandoned.split_off(self.caching.unsynced as usize);
        self.caching.unsynced = 0;
        assert!(self.pending.is_empty(), "LedgerWriter I4: nothing is pending after a fence");
        fx.push(LedgerEffect::Event(WriterEvent::Fenced { unknown }));
    }

    /// Sends the first `count` pending entries again to those of `slots` that have not acknowledged them.
    fn resend(&mut self, now: Now, count: usize, slots: SlotSet, fx: &mut WriterEffects) {
        let slots = slots.without(self.masked());
        let mut resends = Vec::new();
        for (entry, add, missing) in self.pending.iter().take(count) {
            let targets = missing.intersection(slots);
            if !targets.is_empty() {
                resends.push((entry, add.data.clone(), targets));
            }
        }
        for (entry, data, slots) in resends {
            self.send_adds(now, entry, &data, slots, false, fx);
        }
    }

    fn send_adds(
        &mut self,
        now: Now,
        entry: EntryId,
        data: &EntryData,
        slots: SlotSet,
        cached: bool,
        fx: &mut WriterEffects,
    ) {
        let ledger = self.ledger;
        let lac = self.last_confirmed();
        self.caching.is_used |= cached;
        assert!(slots.intersection(self.masked()).is_empty(), "LedgerWriter I7: no add to a bookie being replaced");
        for (&to, slot) in self.metadata.last_fragment().bookies.iter().zip(0..) {
            if to != VACANT && slots.contains(slot) {
                self.slots.record_sent(now.mono, slot, entry);
                let id = self.ids.allocate();
                let data = data.clone();
                let request = BookieRequest::Add { id, ledger, entry, lac, recovery: false, cached, data };
                fx.push(LedgerEffect::Bookie { to, request });
            }
        }
    }
}
