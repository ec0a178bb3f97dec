//! Sender of one subscription's acks to one remote region.
//!
//! **States**  Offline (no link) → Probing (request the remote's floors) → Streaming (first what it lacks, then new acks) →
//! Probing, when a reply times out or too many acks are pending. If the remote has a newer epoch, the sender waits for the
//! remote's own frames to bring that seek here.
//!
//! **Invariants**
//! - I1  frames leave within [`ACK_SYNC_INTERVAL`] of a new ack, and not more often, unless one frame cannot hold all.
//! - I2  nothing depends on a frame's arrival: a frame without a reply within [`REPLY_TIMEOUT`] leads to a new probe.
//! - I3  at most [`IN_FLIGHT_MAX`] frames await a reply, and at most [`PENDING_WEIGHT_MAX`] is waiting to be sent.
//! - I4  while the owner holds frames back, none is added and none times out.

use crate::cursors::{AckSync, AckedSet};
use base::{Mono, Position};
use std::collections::BTreeMap;
use std::time::Duration;

/// Minimum interval between frames with new acks.
pub const ACK_SYNC_INTERVAL: Duration = Duration::from_millis(100);
const REPLY_TIMEOUT: Duration = Duration::from_secs(2);
/// How long to wait for the other region to send its later seek.
const NEWER_EPOCH_TIMEOUT: Duration = Duration::from_secs(30);
const IN_FLIGHT_MAX: usize = 16;
const PENDING_WEIGHT_MAX: usize = 200_000;
/// Ranges and bitset words per frame: about 20 KiB.
const FRAME_WEIGHT_MAX: usize = 4_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    Offline,
    /// The probe is sent at this instant.
    Probing(Mono),
    Streaming,
}

/// The content of the next frame.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct OutgoingSync {
    pub(crate) seq: u64,
    pub(crate) wants_floors: bool,
    pub(crate) acked: AckedSet,
}

/// The part of what the other region lacks that is not queued yet.
#[derive(Clone, Debug)]
pub(crate) struct CatchUp {
    /// The floors that the other region reported.
    pub(crate) floors: Vec<Position>,
    pub(crate) from: Position,
}

/// Sender state for one subscription and one region.
#[derive(Clone, Debug)]
pub(crate) struct AckSender {
    phase: Phase,
    pending: AckedSet,
    /// With the sequence number of the last frame that needs a reply first.
    catch_up: Option<(CatchUp, u64)>,
    seq: u64,
    /// Sequence number → reply deadline, and `pending_since` when it was sent.
    in_flight: BTreeMap<u64, (Mono, Mono)>,
    /// When `pending` last stopped being empty.
    pending_since: Mono,
    /// When pending acks may be sent next.
    send_at: Mono,
    /// The number of the last frame of the initial catch-up, once that has been sent.
    sync_end: Option<u64>,
    /// Frames that count as in flight, and that the owner has not sent yet.
    held: Vec<AckSync>,
}

impl Default for AckSender {
    fn default() -> Self {
        let phase = Phase::Offline;
        let pending = AckedSet::default();
        let in_flight = BTreeMap::new();
        Self {
            phase,
            pending,
            catch_up: None,
            seq: 0,
            in_flight,
            pending_since: Mono(0),
            send_at: Mono(0),
            sync_end: None,
            held: Vec::new(),
        }
    }
}

impl AckSender {
    /// Starts over, after a link was opened or the epoch changed.
    pub(crate) fn restart(&mut self, now: Mono) {
        self.probe_at(now);
    }

    fn probe_at(&mut self, at: Mono) {
        self.phase = Phase::Probing(at);
        self.pending = AckedSet::default();
        self.catch_up = None;
        self.in_flight.clear();
        self.sync_end = None;
        self.held = Vec::new();
    }

    pub(crate) fn hold(&mut self, sync: AckSync) {
        self.held.push(sync);
    }

    /// Returns the held frames, and begins to wait for their replies.
    pub(crate) fn release(&mut self, now: Mono) -> Vec<AckSync> {
        if !self.held.is_empty() {
            self.in_flight.values_mut().for_each(|(until, _)| *until = now + REPLY_TIMEOUT);
        }
        std::mem::take(&mut self.held)
    }

    pub(crate) fn is_offline(&self) -> bool {
        self.phase == Phase::Offline
    }

    /// Whether [`AckSender::add`] has an effect: until the region has reported its floors, the catch-up covers everything.
    pub(crate) fn is_streaming(&self) -> bool {
        self.phase == Phase::Streaming
    }

    /// Whether the other region has confirmed all acks.
    pub(crate) fn is_confirmed(&self) -> bool {
        self.is_streaming() && self.pending.is_empty() && self.catch_up.is_none() && self.in_flight.is_empty()
    }

    /// Queues one page of a catch-up. The `rest` waits for the reply to that page: a region that gets more than it can store
    /// within [`REPLY_TIMEOUT`] would be sent everything again and again.
    pub(crate) fn add_page(&mut self, now: Mono, page: &AckedSet, rest: Option<CatchUp>) {
        self.add(now, page);
        let last_frame = self.seq + self.pending.weight().div_ceil(FRAME_WEIGHT_MAX) as u64;
        self.catch_up = rest.filter(|_| self.is_streaming()).map(|rest| (rest, last_frame));
    }

    fn is_ready_for_page(&self) -> bool {
        self.catch_up.as_ref().is_some_and(|(_, last_frame)| {
            let is_sent = self.pending.is_empty() || self.seq >= *last_frame;
            is_sent && self.in_flight.range(..=*last_frame).next().is_none()
        })
    }

    /// The rest of a catch-up, if its next page is to be queued now.
    pub(crate) fn take_due_page(&mut self, now: Mono) -> Option<CatchUp> {
        let is_due = self.send_at <= now && self.is_ready_for_page();
        self.catch_up.take_if(|_| is_due).map(|(rest, _)| rest)
    }

    /// Whether the other region has confirmed the initial sync. Later acknowledgements may be in flight.
    pub(crate) fn is_synced(&self) -> bool {
        self.is_confirmed() || self.sync_end.is_some_and(|end| self.in_flight.keys().all(|number| *number > end))
    }

    /// Whether the other region has confirmed all acks that were added at or before `at`.
    pub(crate) fn has_confirmed_until(&self, at: Mono) -> bool {
        let is_sent = self.pending.is_empty() || self.pending_since > at;
        self.is_synced() && is_sent && self.in_flight.values().all(|(_, since)| *since > at)
    }

    /// Queues new acks.
    pub(crate) fn add(&mut self, now: Mono, acked: &AckedSet) {
        if !self.is_streaming() {
            return;
        }
        if self.pending.is_empty() {
            self.pending_since = now;
        }
        self.pending.merge(acked);
        if self.pending.weight() > PENDING_WEIGHT_MAX {
            self.probe_at(now + REPLY_TIMEOUT); // I3
        }
    }

    /// Handles a reply in the current epoch. Returns true if it answers the probe: the caller must now add what the other region
    /// lacks.
    pub(crate) fn handle_reply(&mut self, number: u64, has_floors: bool) -> bool {
        let expected = self.in_flight.remove(&number).is_some();
        let answered = expected && has_floors && !self.is_streaming();
        if answered {
            self.phase = Phase::Streaming;
            self.in_flight.clear();
        }
        answered
    }

    /// The other region has a later seek.
    pub(crate) fn handle_newer_epoch(&mut self, now: Mono) {
        if self.phase != Phase::Offline {
            self.probe_at(now + NEWER_EPOCH_TIMEOUT);
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        match self.phase {
            _ if !self.held.is_empty() => None, // I4
            Phase::Offline => None,
            Phase::Probing(at) => Some(at),
            Phase::Streaming => {
                let late = self.in_flight.values().map(|(until, _)| *until).min();
                let has_more = !self.pending.is_empty() || self.is_ready_for_page();
                let tell = (has_more && self.in_flight.len() < IN_FLIGHT_MAX).then_some(self.send_at);
                base::earliest(late, tell)
            }
        }
    }

    /// The next frame to send; call until it returns `None`.
    pub(crate) fn step(&mut self, now: Mono) -> Option<OutgoingSync> {
        if !self.held.is_empty() {
            return None; // I4
        }
        if self.in_flight.values().any(|(until, _)| *until <= now) && self.is_streaming() {
            self.probe_at(now); // I2
        }
        let wants_floors = match self.phase {
            Phase::Probing(at) if at <= now => {
                self.phase = Phase::Probing(now + REPLY_TIMEOUT);
                // Only the reply to the latest probe counts: earlier ones are stale.
                self.in_flight.clear();
                true
            }
            Phase::Streaming
                if self.send_at <= now && !self.pending.is_empty() && self.in_flight.len() < IN_FLIGHT_MAX =>
            {
                false
            }
            _ => return None,
        };
        let acked = self.pending.take_chunk(FRAME_WEIGHT_MAX);
        self.seq += 1;
        self.in_flight.insert(self.seq, (now + REPLY_TIMEOUT, self.pending_since));
        if !wants_floors && self.pending.is_empty() {
            self.send_at = now + ACK_SYNC_INTERVAL; // I1
            self.sync_end = self.sync_end.or_else(|| self.catch_up.is_none().then_some(self.seq));
        }
        Some(OutgoingSync { seq: self.seq, wants_floors, acked })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::LedgerId;

    const START: Mono = Mono(1_000_000_000);

    fn one(entry: i64) -> AckedSet {
        let mut acked = AckedSet::default();
        acked.insert(LedgerId(7), entry, entry);
        acked
    }

    /// A sender whose probe was answered.
    fn streaming() -> AckSender {
        let mut sender = AckSender::default();
        sender.restart(START);
        let probe = sender.step(START).unwrap();
        assert!(probe.wants_floors && sender.step(START).is_none());
        assert!(sender.handle_reply(probe.seq, true));
        sender
    }

    #[test]
    fn new_acks_are_sent_at_once_and_then_every_100_ms() {
        let mut sender = streaming();
        sender.add(START, &one(1));
        let first = sender.step(START).unwrap();
        assert_eq!((first.wants_floors, first.acked), (false, one(1)));
        sender.add(START, &one(2));
        assert_eq!((sender.step(START), sender.next_deadline()), (None, Some(START + ACK_SYNC_INTERVAL)));
        let second = sender.step(START + ACK_SYNC_INTERVAL).unwrap();
        assert_eq!(second.acked, one(2));
        assert!(!sender.is_confirmed());
        assert!(!sender.handle_reply(first.seq, false) && !sender.has_confirmed_until(START));
        assert!(sender.has_confirmed_until(Mono(START.0 - 1)) && !sender.handle_reply(second.seq, false));
        assert!(sender.is_confirmed() && sender.next_deadline().is_none(), "an idle sender has no deadline");
    }

    #[test]
    fn a_missing_reply_leads_to_a_new_probe() {
        let mut sender = streaming();
        sender.add(START, &one(1));
        sender.step(START).unwrap();
        let late = START + REPLY_TIMEOUT;
        assert_eq!(sender.next_deadline(), Some(late));
        assert!(sender.step(late).unwrap().wants_floors);
        assert!(!sender.handle_reply(2, false), "too late");
        assert!(sender.step(late + REPLY_TIMEOUT).unwrap().wants_floors, "probed again");
        assert!(!sender.handle_reply(3, true) && !sender.is_streaming(), "the reply to an earlier probe");
        assert!(sender.handle_reply(4, true));
    }

    #[test]
    fn a_large_set_is_split_into_frames_up_to_the_in_flight_limit() {
        let mut sender = streaming();
        let mut much = AckedSet::default();
        (0..100_000).for_each(|entry| much.insert(LedgerId(7), entry * 2, entry * 2));
        sender.add(START, &much);
        let frames: Vec<OutgoingSync> = std::iter::from_fn(|| sender.step(START)).collect();
        assert_eq!(frames.len(), IN_FLIGHT_MAX);
        assert!(frames.iter().all(|frame| frame.acked.weight() == FRAME_WEIGHT_MAX));
        sender.handle_reply(frames[0].seq, false);
        assert!(sender.step(START).is_some());
        sender.add(START, &{
            let mut more = AckedSet::default();
            (0..200_000).for_each(|entry| more.insert(LedgerId(9), entry * 2, entry * 2));
            more
        });
        assert!(
            !sender.is_streaming() && sender.next_deadline() == Some(START + REPLY_TIMEOUT),
            "overflow: it probes again later"
        );
    }

    #[test]
    fn the_next_catch_up_page_waits_only_for_the_reply_to_the_previous_one() {
        let mut sender = streaming();
        let later = START + ACK_SYNC_INTERVAL;
        sender.add_page(START, &one(1), Some(CatchUp { floors: Vec::new(), from: Position::EARLIEST }));
        let page = sender.step(START).unwrap();
        assert!(sender.take_due_page(later).is_none());
        assert_eq!(sender.next_deadline(), Some(START + REPLY_TIMEOUT));
        sender.add(later, &one(9));
        sender.step(later).unwrap();
        sender.handle_reply(page.seq, false);
        assert_eq!(sender.next_deadline(), Some(later + ACK_SYNC_INTERVAL));
        assert!(sender.take_due_page(later + ACK_SYNC_INTERVAL).is_some());
    }

    #[test]
    fn the_initial_sync_ends_with_its_last_page_while_later_frames_are_in_flight() {
        let mut sender = streaming();
        let later = START + ACK_SYNC_INTERVAL;
        sender.add_page(START, &one(1), Some(CatchUp { floors: Vec::new(), from: Position::EARLIEST }));
        let first = sender.step(START).unwrap();
        sender.handle_reply(first.seq, false);
        assert!(!sender.is_synced() && sender.take_due_page(later).is_some());
        sender.add_page(later, &one(3), None);
        let last = sender.step(later).unwrap();
        sender.add(later, &one(5));
        assert!(sender.step(later + ACK_SYNC_INTERVAL).is_some() && !sender.is_synced());
        sender.handle_reply(last.seq, false);
        assert!(sender.is_synced() && !sender.is_confirmed());
    }

    #[test]
    fn a_held_frame_neither_times_out_nor_is_overtaken() {
        let mut sender = streaming();
        let late = START + 10 * REPLY_TIMEOUT;
        sender.add(START, &one(1));
        let OutgoingSync { seq, wants_floors, acked } = sender.step(START).unwrap();
        let subscription = "s".to_owned();
        let epoch_state = Default::default();
        sender.hold(AckSync { subscription, epoch_state, seq, wants_floors, up_to: None, acked });
        sender.add(START, &one(2));
        assert_eq!((sender.next_deadline(), sender.step(late)), (None, None), "I4");
        assert_eq!(sender.release(late).len(), 1);
        assert_eq!(sender.step(late).unwrap().acked, one(2));
        assert_eq!(sender.next_deadline(), Some(late + REPLY_TIMEOUT));
    }

    #[test]
    fn without_a_link_nothing_is_sent() {
        let mut sender = AckSender::default();
        sender.add(START, &one(1));
        assert!(sender.next_deadline().is_none() && sender.step(START + REPLY_TIMEOUT).is_none());
    }
}
