//! Send queues of one connection, bounded in bytes.
//!
//! Control frames (responses, ack sync, policies) go first; link frames are ordered by `scheduler`. Above `bytes_max` each of
//! these queues reports `Full`, and at half of that, writable again. Far above it frames are rejected. Non-persistent messages
//! have a third queue: they are sent when no link frame waits, and rejected when that queue backs up.
//!
//! **Invariants**
//! - I1  queued bytes ≤ [`REJECT_FACTOR`] × `bytes_max` + one frame; for control frames, [`CONTROL_REJECT_FACTOR`] ×.
//! - I2  after `Full` was returned a notification follows, unless the connection ends.
//! - I3  non-persistent messages take at most 1/[`NON_PERSISTENT_SHARE`] of `bytes_max`, and none of the other queues' room.

use crate::tls::Protocol;
use crate::{FrameSendError, SendErrorKind, SendStatus};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use tokio::sync::mpsc;
use wire::region::{COMPACTED_VALUES_MARKER, LATE_MESSAGES_MARKER, RegionFrame};

/// Overhead per frame.
const FRAME_OVERHEAD_BYTES: u64 = 128;
/// Frames are rejected at this multiple of the limit; it is high because each link may fill its own window.
const REJECT_FACTOR: u64 = 16;
const CONTROL_REJECT_FACTOR: u64 = 4;
/// Non-persistent messages are rejected above this fraction (1/n) of the limit: older ones would be useless.
const NON_PERSISTENT_SHARE: u64 = 8;
/// Channel capacity of each queue, in frames.
const FRAMES_MAX: usize = 1 << 20;

/// A queued frame with its cost in bytes.
#[derive(Debug)]
pub(crate) struct Queued {
    /// Frames of one group keep their order.
    pub(crate) group: u64,
    pub(crate) frame: RegionFrame,
    pub(crate) cost: u64,
}

/// The sending side of one queue.
#[derive(Debug)]
struct SendQueue {
    queue: mpsc::Sender<Queued>,
    bytes: AtomicU64,
    reported_full: AtomicBool,
}

/// The receiving sides of the queues.
#[derive(Debug)]
pub(crate) struct Queues {
    pub(crate) control: mpsc::Receiver<Queued>,
    pub(crate) links: mpsc::Receiver<Queued>,
    pub(crate) non_persistent: mpsc::Receiver<Queued>,
}

/// Which of the queues.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TrafficClass {
    Control,
    Links,
    /// Best effort, never resent.
    NonPersistent,
}

/// The sending half, shared by all senders.
#[derive(Debug)]
pub(crate) struct Outbound {
    control: SendQueue,
    links: SendQueue,
    non_persistent: SendQueue,
    bytes_max: u64,
    /// Frames that the peer's protocol version lacks are dropped.
    protocol: Protocol,
}

impl Outbound {
    pub(crate) fn new(bytes_max: u64, protocol: Protocol) -> (Self, Queues) {
        let send_queue = || {
            let (queue, rest) = mpsc::channel(FRAMES_MAX);
            (SendQueue { queue, bytes: AtomicU64::new(0), reported_full: AtomicBool::new(false) }, rest)
        };
        let (control, control_rx) = send_queue();
        let (links, links_rx) = send_queue();
        let (non_persistent, non_persistent_rx) = send_queue();
        let queues = Queues { control: control_rx, links: links_rx, non_persistent: non_persistent_rx };
        (Self { control, links, non_persistent, bytes_max, protocol }, queues)
    }

    /// Maximum bytes of link frames in the scheduler.
    pub(crate) fn links_bytes_max(&self) -> u64 {
        REJECT_FACTOR / 2 * self.bytes_max
    }

    /// Queues a frame.
    pub(crate) fn send(&self, group: u64, frame: RegionFrame) -> Result<SendStatus, FrameSendError> {
        if matches!(frame, RegionFrame::Dequeued { .. } | RegionFrame::Dropped { .. }) {
            return Ok(SendStatus::Writable);
        }
        let class = class_of(&frame);
        if self.protocol < min_protocol(&frame) {
            // Non-persistent messages are never resent, so the caller must learn of the drop.
            let refused = FrameSendError { kind: SendErrorKind::Unsupported, frame: Box::new(frame) };
            return if class == TrafficClass::NonPersistent { Err(refused) } else { Ok(SendStatus::Writable) };
        }
        let cost = frame_cost(&frame);
        let send_queue = self.send_queue(class);
        let limit = match class {
            TrafficClass::Control => CONTROL_REJECT_FACTOR * self.bytes_max,
            TrafficClass::Links => REJECT_FACTOR * self.bytes_max,
            TrafficClass::NonPersistent => self.bytes_max / NON_PERSISTENT_SHARE, // I3
        };
        if send_queue.bytes.load(Ordering::Relaxed) >= limit {
            return Err(FrameSendError { kind: SendErrorKind::Overflow, frame: Box::new(frame) }); // I1
        }
        send_queue.bytes.fetch_add(cost, Ordering::Relaxed);
        if let Err(error) = send_queue.queue.try_send(Queued { group, frame, cost }) {
            send_queue.bytes.fetch_sub(cost, Ordering::Relaxed);
            let (kind, queued) = match error {
                mpsc::error::TrySendError::Full(queued) => (SendErrorKind::Overflow, queued),
                mpsc::error::TrySendError::Closed(queued) => (SendErrorKind::Down, queued),
            };
            return Err(FrameSendError { kind, frame: Box::new(queued.frame) });
        }
        if send_queue.bytes.load(Ordering::SeqCst) <= self.bytes_max {
            return Ok(SendStatus::Writable);
        }
        send_queue.reported_full.store(true, Ordering::SeqCst);
        // I2: the writers may have drained everything between the two lines above, and would then never notify.
        Ok(if self.clear_full(send_queue) { SendStatus::Writable } else { SendStatus::Full })
    }

    /// Records written bytes. Returns whether the owner must be notified that there is room again.
    #[must_use]
    pub(crate) fn release(&self, class: TrafficClass, cost: u64) -> bool {
        let send_queue = self.send_queue(class);
        send_queue.bytes.fetch_sub(cost, Ordering::SeqCst);
        self.clear_full(send_queue)
    }

    /// A non-persistent frame enters the scheduler: from now on it counts as a link frame.
    pub(crate) fn admit(&self, cost: u64) {
        self.links.bytes.fetch_add(cost, Ordering::SeqCst);
        self.non_persistent.bytes.fetch_sub(cost, Ordering::SeqCst);
    }

    pub(crate) fn queued_bytes(&self) -> u64 {
        [&self.control, &self.links, &self.non_persistent]
            .iter()
            .map(|send_queue| send_queue.bytes.load(Ordering::Relaxed))
            .sum()
    }

    fn send_queue(&self, class: TrafficClass) -> &SendQueue {
        match class {
            TrafficClass::Control => &self.control,
            TrafficClass::Links => &self.links,
            TrafficClass::NonPersistent => &self.non_persistent,
        }
    }

    /// Clears the `Full` state if the queue is down to half; returns whether it did.
    fn clear_full(&self, send_queue: &SendQueue) -> bool {
        send_queue.bytes.load(Ordering::SeqCst) <= self.bytes_max / 2
            && send_queue.reported_full.swap(false, Ordering::SeqCst)
    }
}

/// Control frames are never delayed by bulk data.
fn class_of(frame: &RegionFrame) -> TrafficClass {
    match frame {
        RegionFrame::AckSync { payload, .. } if payload.starts_with(&[LATE_MESSAGES_MARKER]) => TrafficClass::Links,
        RegionFrame::AckSyncReply { payload, .. } if payload.starts_with(&[COMPACTED_VALUES_MARKER]) => {
            TrafficClass::Links
        }
        RegionFrame::Hello { .. }
        | RegionFrame::Opened { .. }
        | RegionFrame::Refused { .. }
        | RegionFrame::Ack { .. }
        | RegionFrame::Rewind { .. }
        | RegionFrame::AckSync { .. }
        | RegionFrame::AckSyncReply { .. }
        | RegionFrame::Dequeued { .. }
        | RegionFrame::Dropped { .. }
        | RegionFrame::Routes { .. }
        | RegionFrame::Policy { .. }
        | RegionFrame::Message { .. } => TrafficClass::Control,
        RegionFrame::Open { .. }
        | RegionFrame::OpenBackfill { .. }
        | RegionFrame::Entry { .. }
        | RegionFrame::EntryRef { .. }
        | RegionFrame::Close { .. } => TrafficClass::Links,
        RegionFrame::NonPersistent { .. } => TrafficClass::NonPersistent,
        RegionFrame::Relay { frame, .. } => class_of(frame),
    }
}

/// The first protocol version that supports a frame.
fn min_protocol(frame: &RegionFrame) -> Protocol {
    match frame {
        RegionFrame::NonPersistent { .. } => Protocol::V3,
        RegionFrame::Relay { frame, .. } => min_protocol(frame).max(Protocol::V2),
        RegionFrame::AckSync { .. }
        | RegionFrame::AckSyncReply { .. }
        | RegionFrame::OpenBackfill { .. }
        | RegionFrame::Routes { .. } => Protocol::V2,
        _ => Protocol::V1,
    }
}

/// The cost of a frame against a limit, in bytes: about its encoded length.
pub(crate) fn frame_cost(frame: &RegionFrame) -> u64 {
    let variable = match frame {
        RegionFrame::Entry { data, .. } => data.len(),
        RegionFrame::NonPersistent { body, .. } => body.len(),
        RegionFrame::Policy { key, value, .. } => key.len() + value.as_ref().map_or(0, bytes::Bytes::len),
        RegionFrame::Message { message, .. } => {
            let record = message.to_record();
            record.key.len() + record.value.map_or(0, |value| value.len())
        }
        RegionFrame::Refused { reason, .. } | RegionFrame::Close { reason, .. } => reason.len(),
        RegionFrame::AckSync { payload, .. } | RegionFrame::AckSyncReply { payload, .. } => payload.len(),
        RegionFrame::Open { topic, .. } | RegionFrame::OpenBackfill { topic, .. } => {
            topic.local().len() + topic.namespace().local().len()
        }
        RegionFrame::Routes { routes } => routes.iter().flatten().map(|region| region.as_str().len() + 4).sum(),
        RegionFrame::Relay { frame, .. } => return frame_cost(frame) + FRAME_OVERHEAD_BYTES,
        RegionFrame::Hello { .. }
        | RegionFrame::EntryRef { .. }
        | RegionFrame::Opened { .. }
        | RegionFrame::Ack { .. }
        | RegionFrame::Dequeued { .. }
        | RegionFrame::Dropped { .. }
        | RegionFrame::Rewind { .. } => 0,
    };
    variable as u64 + FRAME_OVERHEAD_BYTES
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::{EntryData, Position};
    use bytes::Bytes;

    fn entry(bytes: usize) -> RegionFrame {
        let data = EntryData::new(Bytes::new(), Bytes::from(vec![0; bytes]));
        RegionFrame::Entry { link: 1, previous: Position::EARLIEST, position: Position::EARLIEST, data }
    }

    const ACK: RegionFrame = RegionFrame::Ack { link: 1, position: Position::EARLIEST, credit_bytes: 1 };

    #[test]
    fn the_queue_reports_full_at_the_limit_writable_at_half_and_rejects_far_above() {
        let (outbound, mut queues) = Outbound::new(1_000, Protocol::V3);
        assert_eq!(outbound.send(1, entry(872)).unwrap(), SendStatus::Writable);
        assert_eq!(outbound.send(1, entry(872)).unwrap(), SendStatus::Full);
        assert_eq!(outbound.send(1, ACK).unwrap(), SendStatus::Writable, "control frames have their own limit");
        assert!(!outbound.release(TrafficClass::Control, queues.control.try_recv().unwrap().cost));
        assert!(!outbound.release(TrafficClass::Links, queues.links.try_recv().unwrap().cost));
        assert!(outbound.release(TrafficClass::Links, queues.links.try_recv().unwrap().cost));
        assert_eq!(outbound.queued_bytes(), 0);
        assert_eq!(outbound.send(1, entry(16_000)).unwrap(), SendStatus::Full);
        let error = outbound.send(1, entry(10)).unwrap_err();
        assert_eq!((error.kind, *error.frame), (SendErrorKind::Overflow, entry(10)));
        assert_eq!(outbound.send(1, ACK).unwrap(), SendStatus::Writable);
    }

    #[test]
    fn ack_sync_frames_are_not_sent_to_an_older_region() {
        let told = RegionFrame::AckSync { link: 1, payload: Bytes::from_static(b"s") };
        for (protocol, queued) in [(Protocol::V1, 0), (Protocol::V2, 1)] {
            let (outbound, queues) = Outbound::new(1_000, protocol);
            assert_eq!(outbound.send(1, told.clone()).unwrap(), SendStatus::Writable);
            assert_eq!(queues.control.len(), queued);
        }
    }

    #[test]
    fn late_messages_and_compacted_values_do_not_delay_control_frames() {
        let classes = |marker: u8| {
            let payload = Bytes::from(vec![marker]);
            let request = RegionFrame::AckSync { link: 1, payload: payload.clone() };
            (class_of(&request), class_of(&RegionFrame::AckSyncReply { link: 1, payload }))
        };
        assert_eq!(classes(LATE_MESSAGES_MARKER), (TrafficClass::Links, TrafficClass::Control));
        assert_eq!(classes(COMPACTED_VALUES_MARKER), (TrafficClass::Control, TrafficClass::Links));
    }

    fn non_persistent(bytes: usize) -> RegionFrame {
        let topic = base::TopicName::parse("non-persistent://a/b/c").unwrap();
        RegionFrame::NonPersistent { topic, messages: 1, body: Bytes::from(vec![0; bytes]) }
    }

    #[test]
    fn non_persistent_frames_for_an_older_region_are_rejected() {
        let region = |name| base::RegionName::parse(name).unwrap();
        let relayed = |frame| {
            let from = region("a");
            let to = region("c");
            RegionFrame::Relay { from, to, hops: 1, group: 1, frame: Box::new(frame) }
        };
        let (outbound, queues) = Outbound::new(10_000, Protocol::V2);
        for frame in [non_persistent(1), relayed(non_persistent(1))] {
            assert_eq!(outbound.send(1, frame).unwrap_err().kind, SendErrorKind::Unsupported);
        }
        assert_eq!(outbound.send(1, relayed(entry(1))).unwrap(), SendStatus::Writable);
        assert_eq!((queues.links.len(), queues.non_persistent.len()), (1, 0));
    }

    #[test]
    fn i3_non_persistent_frames_have_their_own_small_limit() {
        let (outbound, mut queues) = Outbound::new(8_000, Protocol::V3);
        assert_eq!(outbound.send(1, non_persistent(872)).unwrap(), SendStatus::Writable);
        let error = outbound.send(1, non_persistent(1)).unwrap_err();
        assert_eq!((error.kind, *error.frame), (SendErrorKind::Overflow, non_persistent(1)));
        assert_eq!(outbound.send(1, entry(7_872)).unwrap(), SendStatus::Writable);
        outbound.admit(queues.non_persistent.try_recv().unwrap().cost);
        assert_eq!(outbound.send(1, non_persistent(1)).unwrap(), SendStatus::Writable);
    }

    #[test]
    fn without_a_receiver_frames_come_back() {
        let (outbound, queues) = Outbound::new(1_000, Protocol::V3);
        drop(queues);
        assert_eq!(outbound.send(1, entry(1)).unwrap_err().kind, SendErrorKind::Down);
        assert_eq!(outbound.queued_bytes(), 0);
    }
}
