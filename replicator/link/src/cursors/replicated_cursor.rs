//! One region's side of a replicated subscription: sending acks, applying received acks, and tracking the epoch.
//!
//! The owner holds the cursor and exposes it as a [`CursorView`]. It reports new acks, passes frames in both directions, and
//! applies the result of [`ReplicatedCursor::take_ready`]. `R` identifies other regions.
//!
//! **Invariants**
//! - I1  entries before this region's start position are not sent as acknowledged: another region that started earlier still
//!   delivers them.
//! - I2  a later seek elsewhere moves the cursor here before any ack of its epoch is applied.

use crate::cursors::ack_sender::{AckSender, CatchUp};
use crate::cursors::inbox::{AckInbox, floor_of};
use crate::cursors::view::{CursorView, first_after};
use crate::cursors::{AckSync, AckSyncReply, AckedSet, EpochState, OriginIndex};
use base::{LedgerId, Mono, Position, RegionId, earliest};
use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::ops::Range;

/// A region that reconnects is sent what it lacks in pages of about this size, one per step.
const PAGE_WEIGHT: usize = 8_000;

/// What the owner must do after an [`AckSync`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SyncAction {
    Reply(AckSyncReply),
    /// Another region performed a seek. Reset the cursor so that `first` is the next entry (to the end of the log if `None`),
    /// then call [`ReplicatedCursor::start_epoch`].
    Seek {
        epoch_state: EpochState,
        first: Option<Position>,
    },
    /// The frame was dropped; the other region resends it.
    InboxFull,
}

/// State machine of one replicated subscription in one region.
#[derive(Clone, Debug)]
pub struct ReplicatedCursor<R> {
    own: RegionId,
    epoch_state: EpochState,
    senders: BTreeMap<R, AckSender>,
    inbox: AckInbox,
}

impl<R: Ord + Clone> ReplicatedCursor<R> {
    /// A subscription in region `own`, with the epoch state from its cursor's properties.
    pub fn new(own: RegionId, epoch_state: EpochState, view: &impl CursorView) -> Self {
        let mut inbox = AckInbox::default();
        inbox.reset(&epoch_state, &view.index().floors(view.mark_delete()));
        Self { own, epoch_state, senders: BTreeMap::new(), inbox }
    }

    pub(crate) fn own(&self) -> RegionId {
        self.own
    }

    pub fn epoch_state(&self) -> &EpochState {
        &self.epoch_state
    }

    /// The epoch state after a seek in this region to just after position `to`.
    pub fn state_after_seek(&self, to: Position, index: &OriginIndex) -> EpochState {
        let base = index.floors(to);
        EpochState { epoch: self.epoch_state.epoch.after(self.own), start: base.clone(), base }
    }

    /// The cursor was reset and now stores this state. All earlier acks, sent or received, are discarded.
    pub fn start_epoch(&mut self, now: Mono, epoch_state: EpochState, view: &impl CursorView) {
        self.inbox.reset(&epoch_state, &view.index().floors(view.mark_delete()));
        self.epoch_state = epoch_state;
        self.senders.values_mut().filter(|sender| !sender.is_offline()).for_each(|sender| sender.restart(now));
    }

    // ---- sending ----

    /// A link to a region was opened or reopened.
    pub fn link_up(&mut self, now: Mono, region: R) {
        self.senders.entry(region).or_default().restart(now);
    }

    /// The link to a region was closed.
    pub fn link_down(&mut self, region: &R) {
        self.senders.remove(region);
    }

    /// Whether new acks are streamed to any region.
    pub fn is_streaming(&self) -> bool {
        self.senders.values().any(AckSender::is_streaming)
    }

    /// Whether new acks are streamed to this region.
    pub fn is_streaming_to(&self, region: &R) -> bool {
        self.senders.get(region).is_some_and(AckSender::is_streaming)
    }

    /// Whether every linked region has confirmed all acks.
    pub fn is_confirmed(&self) -> bool {
        self.senders.values().all(AckSender::is_confirmed)
    }

    /// Whether this region has confirmed all acks.
    pub fn is_confirmed_by(&self, region: &R) -> bool {
        self.senders.get(region).is_some_and(AckSender::is_confirmed)
    }

    /// Whether this region has confirmed all acks that were added at or before `at`.
    pub fn has_confirmed_until(&self, region: &R, at: Mono) -> bool {
        self.senders.get(region).is_some_and(|sender| sender.has_confirmed_until(at))
    }

    /// Whether this region has everything that was acknowledged when its link opened.
    pub fn is_synced_with(&self, region: &R) -> bool {
        self.senders.get(region).is_some_and(AckSender::is_synced)
    }

    /// Clients of this region durably acknowledged these local positions.
    pub fn add(&mut self, now: Mono, locals: &AckedSet, view: &impl CursorView) {
        if !self.is_streaming() {
            return;
        }
        let origins = self.to_send(view.index().to_origin(locals), view);
        self.senders.values_mut().for_each(|sender| sender.add(now, &origins));
    }

    fn to_send(&self, mut origins: AckedSet, view: &impl CursorView) -> AckedSet {
        for start in &self.epoch_state.start {
            origins.take_up_to(start.ledger.region(), *start); // I1
        }
        for (first, last) in view.withheld() {
            let earlier = origins.take_up_to(first.ledger.region(), first.previous());
            origins.take_up_to(last.ledger.region(), *last);
            origins.merge(&earlier);
        }
        origins
    }

    /// All acks here that are above another region's floors, except this region's own entries up to the mark-delete, which every
    /// frame carries as one range. After the mark-delete, only acks within `page`.
    pub(crate) fn acks_above(&self, floors: &[Position], page: Range<Position>, view: &impl CursorView) -> AckedSet {
        let mark_delete = view.mark_delete();
        let mut origins = view.index().to_origin(&view.individual_acks(page));
        if let Some((_, last)) = self.own_up_to(view) {
            origins.insert(last.ledger, last.entry.0, last.entry.0); // Ensures that a frame is sent.
        }
        for floor in floors {
            origins.take_up_to(floor.ledger.region(), *floor);
        }
        origins.merge(&view.index().origins_up_to(mark_delete, floors));
        self.to_send(origins, view)
    }

    /// Handles a region's reply.
    pub fn handle_reply(&mut self, now: Mono, from: &R, reply: &AckSyncReply, view: &impl CursorView) {
        let Some(sender) = self.senders.get_mut(from) else { return };
        match reply.epoch.cmp(&self.epoch_state.epoch) {
            Ordering::Less => (), // The region is applying our seek and replies again afterwards.
            Ordering::Greater => sender.handle_newer_epoch(now),
            Ordering::Equal => {
                if sender.handle_reply(reply.seq, reply.floors.is_some()) {
                    let floors = reply.floors.clone().unwrap_or_default();
                    self.add_page(now, from, CatchUp { floors, from: Position::EARLIEST }, view);
                }
            }
        }
    }

    /// Queues the next page of what a region lacks. Acknowledgements that arrive meanwhile are sent as they arrive, and those that
    /// the mark-delete passes are covered by every page.
    fn add_page(&mut self, now: Mono, region: &R, CatchUp { floors, from }: CatchUp, view: &impl CursorView) {
        let end = view.page_end(from, PAGE_WEIGHT);
        let missing = self.acks_above(&floors, from..end, view);
        if let Some(sender) = self.senders.get_mut(region) {
            sender.add_page(now, &missing, (end < Position::LATEST).then_some(CatchUp { floors, from: end }));
        }
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        self.senders.values().fold(None, |next, sender| earliest(next, sender.next_deadline()))
    }

    /// The range of this region's own entries that is acknowledged without a gap; the start is exclusive (I1).
    pub(crate) fn own_up_to(&self, view: &impl CursorView) -> Option<(Position, Position)> {
        let passed = Some(view.last_passed()).filter(|at| at.entry.0 >= 0)?;
        let up_to = if passed.ledger.region() == self.own { passed } else { self.last_own_before(passed, view)? };
        let after = floor_of(&self.epoch_state.start, self.own);
        (after < up_to || up_to == view.mark_delete()).then_some((after, up_to))
    }

    /// Only a former copy has ledgers of other regions.
    fn last_own_before(&self, position: Position, view: &impl CursorView) -> Option<Position> {
        let earlier = view.ledgers_from(LedgerId(0)).take_while(|(ledger, _)| *ledger < position.ledger);
        let (ledger, last) = earlier.filter(|(ledger, _)| ledger.region() == self.own).last()?;
        Some(Position::new(ledger, last))
    }

    /// The frames to send now, with their destinations.
    pub fn poll(&mut self, now: Mono, subscription: &str, view: &impl CursorView) -> Vec<(R, AckSync)> {
        let mut frames = Vec::new();
        if self.next_deadline().is_none_or(|at| at > now) {
            return frames;
        }
        let due = |(region, sender): (&R, &mut AckSender)| sender.take_due_page(now).map(|page| (region.clone(), page));
        for (region, page) in self.senders.iter_mut().filter_map(due).collect::<Vec<_>>() {
            self.add_page(now, &region, page, view);
        }
        let up_to = self.own_up_to(view);
        for (region, sender) in &mut self.senders {
            while let Some(step) = sender.step(now) {
                let subscription = subscription.to_owned();
                let epoch_state = self.epoch_state.clone();
                let sync = AckSync {
                    subscription,
                    epoch_state,
                    seq: step.seq,
                    wants_floors: step.wants_floors,
                    up_to,
                    acked: step.acked,
                };
                frames.push((region.clone(), sync));
            }
        }
        frames
    }

    /// Takes back a frame from [`Self::poll`] that must wait. The region gets no further frame until it is released.
    pub fn hold(&mut self, region: &R, sync: AckSync) {
        if let Some(sender) = self.senders.get_mut(region) {
            sender.hold(sync);
        }
    }

    /// The held frames, which are sent now. There are none if the link or the epoch has changed meanwhile.
    pub fn release(&mut self, now: Mono, region: &R) -> Vec<AckSync> {
        self.senders.get_mut(region).map(|sender| sender.release(now)).unwrap_or_default()
    }

    // ---- receiving ----

    /// Counts what precedes another region's start of this epoch as acknowledged. Two regions that have each created the subscription
    /// have one epoch, and each has its own base.
    pub fn adopt_base(&mut self, theirs: &EpochState, view: &impl CursorView) {
        if theirs.epoch == self.epoch_state.epoch && theirs.base != self.epoch_state.base {
            let floors = view.index().floors(view.mark_delete());
            theirs.base.iter().for_each(|base| self.inbox.add_range((Position::EARLIEST, *base), &floors));
        }
    }

    /// Handles acks from another region.
    pub fn handle_sync(&mut self, sync: &AckSync, view: &impl CursorView) -> SyncAction {
        let reply = |floors| AckSyncReply {
            subscription: sync.subscription.clone(),
            epoch: self.epoch_state.epoch,
            seq: sync.seq,
            floors,
        };
        match sync.epoch_state.epoch.cmp(&self.epoch_state.epoch) {
            Ordering::Less => SyncAction::Reply(reply(None)),
            Ordering::Greater => {
                let first = first_after(&sync.epoch_state.base, view);
                SyncAction::Seek { epoch_state: sync.epoch_state.clone(), first } // I2
            }
            Ordering::Equal if self.inbox.try_add(&sync.acked) => {
                let floors = view.index().floors(view.mark_delete());
                if let Some(up_to) = sync.up_to {
                    self.inbox.add_range(up_to, &floors);
                }
                SyncAction::Reply(reply(sync.wants_floors.then_some(floors)))
            }
            Ordering::Equal => SyncAction::InboxFull,
        }
    }

    /// Whether received acks are waiting to be applied.
    pub fn has_pending_acks(&self) -> bool {
        !self.inbox.is_empty()
    }

    /// Removes and returns the local positions that can now be acknowledged.
    pub fn take_ready(&mut self, view: &impl CursorView) -> AckedSet {
        self.inbox.take_ready(self.own, view)
    }

    /// Returns acks from `take_ready` that could not be applied yet.
    pub fn put_back(&mut self, locals: &AckedSet, index: &OriginIndex) {
        self.inbox.put_back(&index.to_origin(locals));
    }
}
