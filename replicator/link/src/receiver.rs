//! Link receiver: stores the entries of one link in the topic's replica and acknowledges them once durable.
//!
//! **States**  Streaming ⇄ Rewinding (requested the entry after the watermark), Streaming | Rewinding → Refused (the topic had no
//! room; retries after a pause) → Rewinding.
//!
//! **Invariants**
//! - I1  an entry is stored only as the exact successor of the tracker's accepted watermark.
//! - I2  no acknowledgement exceeds the tracker's durable watermark.
//! - I3  one `Rewind` per watermark: entries in flight after a gap are dropped silently.
//! - I4  accepted and not yet durable bytes ≤ the credit, or one entry alone.
//!
//! **Out of scope**  Opening the topic and rejecting regions that may not replicate into it (the broker); timeouts (the sender).
//!
//! **Tests**  `receiver_tests.rs`, `tests/lossy.rs`.

use crate::{EntryOrder, OriginTracker, ReceiverOptions, entry_cost, link_number};
use base::{Effects, EntryData, Mono, Now, Position, RegionId};
use entry::FormatSet;
use std::collections::VecDeque;
use wire::region::RegionFrame;
use wire::stored::Origin;

/// An effect of the receiver.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReceiverEffect {
    /// Send this frame to the region the link comes from.
    Send(RegionFrame),
}

/// What the owner does with an entry, at once and before the next frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub enum EntryAction {
    /// Append it to the log, with its origin inside the record; then call `handle_added` or `handle_refused`.
    Store,
    /// Discard it: it is a duplicate or out of order.
    Drop,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    Streaming,
    /// A rewind to this watermark was requested.
    Rewinding {
        requested: Option<Position>,
    },
    /// The topic rejected an entry; a rewind is requested at this instant.
    Refused {
        retry_at: Mono,
    },
}

/// The receiving end of one link.
#[derive(Debug)]
pub struct LinkReceiver {
    link: u64,
    region: RegionId,
    options: ReceiverOptions,
    phase: Phase,
    /// The entry that got `Store` and whose outcome the owner has not reported yet.
    storing: Option<Position>,
    /// Accepted through this link and not yet durable: position and cost, ascending.
    pending: VecDeque<(Position, u64)>,
    pending_bytes: u64,
    /// The last position acknowledged on this link.
    acked: Option<Position>,
    /// A frame has arrived on this link.
    used: bool,
}

impl LinkReceiver {
    /// Responds to an `Open` once the topic's log is open. `incarnation` identifies this replica of the topic and is chosen at
    /// random when it is created. The response carries the durable watermark, so that the sender relies on nothing that a crash
    /// could lose.
    pub fn open(
        link: u64,
        region: RegionId,
        incarnation: u64,
        options: ReceiverOptions,
        tracker: &OriginTracker,
        fx: &mut Effects<ReceiverEffect>,
    ) -> Self {
        let watermark = tracker.durable(region);
        let credit_bytes = options.credit_bytes;
        fx.push(ReceiverEffect::Send(RegionFrame::Opened { link, incarnation, watermark, credit_bytes }));
        Self {
            link,
            region,
            options,
            phase: Phase::Streaming,
            storing: None,
            pending: VecDeque::new(),
            pending_bytes: 0,
            acked: watermark,
            used: false,
        }
    }

    /// Tells the sender which entry formats this region stores; called once, after [`Self::open`].
    pub fn announce_formats(&self, formats: FormatSet, fx: &mut Effects<ReceiverEffect>) {
        if formats != FormatSet::PULSAR {
            fx.push(ReceiverEffect::Send(crate::formats::announcement(self.link, formats)));
        }
    }

    /// Decides whether to store one `Entry` frame of this link.
    pub fn handle_entry(
        &mut self,
        now: Now,
        tracker: &OriginTracker,
        previous: Position,
        position: Position,
        data: &EntryData,
        fx: &mut Effects<ReceiverEffect>,
    ) -> EntryAction {
        assert!(
            self.storing.is_none(),
            "LinkReceiver I1: {:?} got Store and its outcome was never reported",
            self.storing
        );
        self.used = true;
        match self.check(tracker, previous, position) {
            EntryOrder::Duplicate => self.ack_duplicate(tracker, position, fx),
            EntryOrder::Next => return self.accept_next(now, position, data),
            EntryOrder::Gap { watermark } => self.request_rewind(watermark, fx),
        }
        EntryAction::Drop
    }

    /// The last entry that got [`EntryAction::Store`] was handed to the log.
    pub fn handle_added(&mut self, tracker: &mut OriginTracker, position: Position, data: &EntryData) {
        assert_eq!(self.storing, Some(position), "LinkReceiver I1: only an entry that got Store is added");
        self.storing = None;

        tracker.accept(Origin { region: self.region, position });
        self.pending.push_back((position, entry_cost(data)));
        self.pending_bytes += entry_cost(data);
        assert!(
            self.pending_bytes <= self.options.credit_bytes || self.pending.len() == 1,
            "LinkReceiver I4: pending bytes within the credit"
        );
    }

    /// The topic rejected the last entry that got [`EntryAction::Store`] (queue full, quota). It is requested again after a
    /// pause.
    pub fn handle_refused(&mut self, now: Now) {
        self.storing = None;
        self.phase = Phase::Refused { retry_at: now.mono + self.options.refused_retry };
    }

    /// The tracker's durable watermark may have grown; call once per group of persisted entries.
    pub fn handle_persisted(&mut self, tracker: &OriginTracker, fx: &mut Effects<ReceiverEffect>) {
        let durable = tracker.durable(self.region);
        while let Some(&(position, cost)) = self.pending.front()
            && Some(position) <= durable
        {
            self.pending.pop_front();
            self.pending_bytes -= cost;
        }
        let ackable = self.ackable(tracker);
        assert!(
            ackable <= durable || base::seeded::is_active("Link(AckBeforeDurable)"),
            "LinkReceiver I2: acknowledged is durable"
        );
        if ackable > self.acked {
            self.send_ack(ackable, fx);
        }
    }

    /// The `link` field of this link's frames.
    pub fn link(&self) -> u64 {
        self.link
    }

    pub fn region(&self) -> RegionId {
        self.region
    }

    /// Accepted through this link and not yet durable.
    pub fn pending_bytes(&self) -> u64 {
        self.pending_bytes
    }

    /// Records that a frame other than an entry arrived.
    pub fn mark_used(&mut self) {
        self.used = true;
    }

    /// Whether a frame of another attempt of the same link shows that this receiver is stale: opened by a dead process's `Open`
    /// that arrived after its successor's. If this receiver has been used, the frame is late instead.
    pub fn is_superseded_by(&self, link: u64) -> bool {
        link_number(link) == link_number(self.link) && link != self.link && !self.used
    }

    /// Whether an `Open` with this number replaces this receiver; if not, it is a late one of an earlier attempt and is
    /// ignored. Numbers of different links say nothing about which is newer: the topic may have moved to a node with a
    /// lower number. Should a late one replace a link in use, that one's sender stalls and opens it again.
    pub fn is_replaced_by(&self, link: u64) -> bool {
        link_number(link) != link_number(self.link) || link > self.link
    }

    /// Closes the link (topic unloaded or deleted); the sender reopens it. Uses `Refused`, because two regions may use the same
    /// link number: `Close` always comes from a sender, `Refused` always from a receiver.
    pub fn close(&mut self, reason: &str, fx: &mut Effects<ReceiverEffect>) {
        let reason = reason.to_owned();
        fx.push(ReceiverEffect::Send(RegionFrame::Refused { link: self.link, retry: true, reason }));
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        match self.phase {
            Phase::Refused { retry_at } => Some(retry_at),
            Phase::Streaming | Phase::Rewinding { .. } => None,
        }
    }

    pub fn on_deadline(&mut self, now: Now, tracker: &OriginTracker, fx: &mut Effects<ReceiverEffect>) {
        if let Phase::Refused { retry_at } = self.phase
            && now.mono >= retry_at
        {
            self.phase = Phase::Streaming;
            self.request_rewind(tracker.accepted(self.region), fx);
        }
    }

    fn check(&self, tracker: &OriginTracker, previous: Position, position: Position) -> EntryOrder {
        match tracker.check(self.region, previous, position) {
            // Seeded bug: the receiver accepts an entry that is one step past the successor.
            EntryOrder::Gap { .. } if base::seeded::is_active("Link(OffByOneSuccessor)") => EntryOrder::Next,
            verdict => verdict,
        }
    }

    fn accept_next(&mut self, now: Now, position: Position, data: &EntryData) -> EntryAction {
        if let Phase::Refused { .. } = self.phase {
            return EntryAction::Drop; // It is requested again after the pause.
        }
        if !self.pending.is_empty() && self.pending_bytes + entry_cost(data) > self.options.credit_bytes {
            self.handle_refused(now); // The sender exceeded its credit: I4 still holds.
            return EntryAction::Drop;
        }
        self.phase = Phase::Streaming;
        self.storing = Some(position);
        EntryAction::Store
    }

    fn ack_duplicate(&mut self, tracker: &OriginTracker, position: Position, fx: &mut Effects<ReceiverEffect>) {
        // Seeded bug: the receiver acknowledges any entry at or below its watermark, durable or not.
        if base::seeded::is_active("Link(WatermarkAsDuplicateAck)") {
            return self.send_ack(Some(position), fx);
        }
        // The acknowledgement may have been lost; while nothing is durable there is none to repeat.
        if let Some(durable) = self.ackable(tracker) {
            self.send_ack(Some(durable), fx);
        }
    }

    fn request_rewind(&mut self, watermark: Option<Position>, fx: &mut Effects<ReceiverEffect>) {
        match self.phase {
            Phase::Refused { .. } => return,
            Phase::Rewinding { requested } if requested == watermark => return, // I3
            Phase::Rewinding { .. } | Phase::Streaming => (),
        }
        self.phase = Phase::Rewinding { requested: watermark };
        fx.push(ReceiverEffect::Send(RegionFrame::Rewind { link: self.link, watermark }));
    }

    /// I2: all that may be acknowledged.
    fn ackable(&self, tracker: &OriginTracker) -> Option<Position> {
        // Seeded bug: the receiver acknowledges what it accepted, before it is durable.
        if base::seeded::is_active("Link(AckBeforeDurable)") {
            return tracker.accepted(self.region);
        }
        tracker.durable(self.region)
    }

    fn send_ack(&mut self, position: Option<Position>, fx: &mut Effects<ReceiverEffect>) {
        self.acked = self.acked.max(position);
        fx.push(ReceiverEffect::Send(RegionFrame::Ack {
            link: self.link,
            position: position.unwrap_or(Position::EARLIEST),
            credit_bytes: self.options.credit_bytes,
        }));
    }
}

#[cfg(test)]
#[path = "receiver_tests.rs"]
mod tests;
