//! Regression tests for interleavings in which other replicators lost or duplicated messages, or stalled.
//!
//! The fixture has a log, a sender, and a replica with a receiver. The test drives every frame, read, fsync and clock tick
//! itself. Each test is named after what must not happen.

use base::{Effects, EntryData, LedgerId, Mono, Now, OwnerId, Position, RegionId, RequestId, Rng, TopicName};
use bytes::Bytes;
use link::{
    EntryAction, Forward, LinkEffect, LinkEntry, LinkHealth, LinkOptions, LinkReceiver, LinkResume, LinkSender,
    LogView, OriginTracker, ReadFailed, ReceiverEffect, ReceiverOptions,
};
use std::collections::VecDeque;
use wire::region::RegionFrame;
use wire::stored::Origin;

const ORIGIN: RegionId = RegionId(1);
const MS: u64 = 1_000_000;
const INCARNATION: u64 = 42;

/// Entry `number` of the log; each ledger has three.
fn at(number: i64) -> Position {
    Position::new(LedgerId::compose(ORIGIN, 7 + (number / 3).unsigned_abs()), number % 3)
}

fn entry(number: i64) -> LinkEntry {
    LinkEntry {
        position: at(number),
        data: EntryData::new(Bytes::new(), Bytes::from(number.to_string())),
        forward: Forward::Yes,
        messages_end: number.unsigned_abs() + 1,
        published_ms: 0,
    }
}

struct PendingRead {
    id: RequestId,
    from: Position,
}

/// Both ends of a link, and the frames in flight between them.
struct Pair {
    now: Now,
    /// Entries of the log.
    entries: i64,
    sender: LinkSender,
    fx: Effects<LinkEffect>,
    reads: VecDeque<PendingRead>,
    to_receiver: VecDeque<RegionFrame>,
    to_sender: VecDeque<RegionFrame>,
    /// The link's cursor, as last reported to the owner.
    cursor: LinkResume,
    replica: Vec<Position>,
    tracker: OriginTracker,
    receiver: Option<LinkReceiver>,
    /// The replica has no room.
    rejects: bool,
}

impl Pair {
    /// A connected link; nothing was sent yet.
    fn new(entries: i64) -> Self {
        let cursor = LinkResume::starting_after(Position::EARLIEST, 0);
        let topic = TopicName::parse("persistent://acme/orders/t").expect("a name");
        let log = Self::view(entries);
        let mut pair = Self {
            now: Now { mono: Mono(0), wall_ms: 0 },
            entries,
            sender: LinkSender::new(OwnerId(1), 5, topic, cursor, log, LinkOptions::standard(), Rng::new(1)),
            fx: Effects::new(),
            reads: VecDeque::new(),
            to_receiver: VecDeque::new(),
            to_sender: VecDeque::new(),
            cursor,
            replica: Vec::new(),
            tracker: OriginTracker::new(),
            receiver: None,
            rejects: false,
        };
        pair.sender.handle_connected(pair.now, &mut pair.fx);
        pair.take_effects();
        pair
    }

    fn view(entries: i64) -> LogView {
        let trimmed_up_to = Position::EARLIEST;
        LogView {
            trimmed_up_to,
            freed_up_to: trimmed_up_to,
            last_confirmed: at(entries - 1),
            messages_end: entries.unsigned_abs(),
        }
    }

    fn take_effects(&mut self) {
        for effect in self.fx.take() {
            match effect {
                LinkEffect::Send(frame) => self.to_receiver.push_back(frame),
                LinkEffect::ReadFrom { id, from, .. } => self.reads.push_back(PendingRead { id, from }),
                LinkEffect::Acked(cursor) | LinkEffect::Rewound(cursor) => self.cursor = cursor,
                LinkEffect::Alarm(_) => (),
            }
        }
    }

    fn publish(&mut self, count: i64) {
        self.entries += count;
        self.sender.handle_log(self.now, Self::view(self.entries), &mut self.fx);
        self.take_effects();
    }

    /// Completes the oldest outstanding read with up to `count` entries.
    fn read(&mut self, count: usize) {
        let PendingRead { id, from } = self.reads.pop_front().expect("a read is outstanding");
        let entries = (0..self.entries).map(entry).filter(|entry| entry.position >= from).take(count).collect();
        self.sender.handle_read(self.now, id, Ok(entries), &mut self.fx);
        self.take_effects();
    }

    fn fail_read(&mut self) {
        let PendingRead { id, .. } = self.reads.pop_front().expect("a read is outstanding");
        self.sender.handle_read(self.now, id, Err(ReadFailed), &mut self.fx);
        self.take_effects();
    }

    /// Delivers the next frame to the receiver.
    fn deliver_frame(&mut self) {
        let frame = self.to_receiver.pop_front().expect("a frame is in flight");
        let mut fx = Effects::new();
        match frame {
            RegionFrame::Open { link, .. } => {
                let options = ReceiverOptions::standard();
                let opened = LinkReceiver::open(link, ORIGIN, INCARNATION, options, &self.tracker, &mut fx);
                self.receiver = Some(opened);
            }
            RegionFrame::Entry { previous, position, data, .. } => {
                let Some(receiver) = &mut self.receiver else { return };
                match receiver.handle_entry(self.now, &self.tracker, previous, position, &data, &mut fx) {
                    EntryAction::Drop => (),
                    EntryAction::Store if self.rejects => receiver.handle_refused(self.now),
                    EntryAction::Store => {
                        receiver.handle_added(&mut self.tracker, position, &data);
                        self.replica.push(position);
                    }
                }
            }
            _ => (),
        }
        self.queue_responses(fx);
    }

    fn queue_responses(&mut self, mut fx: Effects<ReceiverEffect>) {
        self.to_sender.extend(fx.take().into_iter().map(|ReceiverEffect::Send(frame)| frame));
    }

    /// Makes the replica's entries durable.
    fn persist(&mut self) {
        let mut fx = Effects::new();
        if let Some(position) = self.replica.last().copied() {
            self.tracker.persisted(Origin { region: ORIGIN, position });
        }
        if let Some(receiver) = &mut self.receiver {
            receiver.handle_persisted(&self.tracker, &mut fx);
        }
        self.queue_responses(fx);
    }

    /// Delivers all responses to the sender.
    fn deliver_responses(&mut self) {
        while let Some(frame) = self.to_sender.pop_front() {
            self.sender.handle_frame(self.now, &frame, &mut self.fx);
            self.take_effects();
        }
    }

    fn wait(&mut self, ms: u64) {
        self.now = Now { mono: Mono(self.now.mono.0 + ms * MS), wall_ms: self.now.wall_ms + ms };
        self.sender.on_deadline(self.now, &mut self.fx);
        self.take_effects();
        let mut fx = Effects::new();
        if let Some(receiver) = &mut self.receiver {
            receiver.on_deadline(self.now, &self.tracker, &mut fx);
        }
        self.queue_responses(fx);
    }

    /// Drops the connection with its frames in flight, then reconnects.
    fn reconnect(&mut self) {
        self.to_receiver.clear();
        self.to_sender.clear();
        self.receiver = None;
        self.sender.handle_disconnected(self.now, &mut self.fx);
        self.sender.handle_connected(self.now, &mut self.fx);
        self.take_effects();
    }

    /// Opens the link; the first read is then outstanding.
    fn open(&mut self) {
        self.deliver_frame();
        self.deliver_responses();
    }

    /// Runs without faults for this many seconds.
    fn run_for(&mut self, seconds: u64) {
        for _ in 0..seconds * 10 {
            while !self.reads.is_empty() {
                self.read(4);
            }
            while !self.to_receiver.is_empty() {
                self.deliver_frame();
            }
            self.persist();
            self.deliver_responses();
            self.wait(100);
        }
    }

    /// The replica has every entry once, in order, and the cursor covers them.
    fn assert_exact(&self) {
        let all: Vec<Position> = (0..self.entries).map(at).collect();
        assert_eq!(self.replica, all);
        assert_eq!(self.cursor.mark_delete, at(self.entries - 1));
    }
}

/// The first of three entries in flight is rejected, the later ones arrive. If they were stored, the resent first one would look
/// like a duplicate, be acknowledged, and be lost for ever.
///
/// Source: <https://github.com/apache/pulsar/issues/26113>
#[test]
fn no_entry_is_taken_for_a_duplicate_because_later_ones_were_stored_before_it() {
    let mut pair = Pair::new(3);
    pair.open();
    pair.read(3);
    pair.rejects = true;
    pair.deliver_frame();
    pair.rejects = false;
    pair.deliver_frame();
    pair.deliver_frame();
    pair.persist();
    pair.deliver_responses();
    assert_eq!(pair.replica, [], "nothing is stored behind a gap");
    assert_eq!(pair.cursor.mark_delete, Position::EARLIEST, "nothing is acknowledged");
    pair.run_for(1);
    pair.assert_exact();
}

/// The same when the first entry gets lost on its way instead.
///
/// Source: <https://github.com/apache/pulsar/issues/26113>
#[test]
fn no_entry_is_passed_over_because_it_was_lost_and_later_ones_arrived() {
    let mut pair = Pair::new(5);
    pair.open();
    pair.read(5);
    pair.deliver_frame();
    pair.to_receiver.remove(0);
    pair.deliver_frame();
    pair.deliver_frame();
    pair.persist();
    pair.deliver_responses();
    assert_eq!((pair.replica.as_slice(), pair.cursor.mark_delete), ([at(0)].as_slice(), at(0)));
    pair.run_for(1);
    pair.assert_exact();
}

/// The replica stores entries of two ledgers after its last checkpoint, and reopens before the sender gets any ack. Its watermark
/// must be rebuilt from its log, because the sender restarts from its old cursor.
///
/// Source: <https://github.com/apache/pulsar/issues/25861>
#[test]
fn nothing_is_stored_twice_when_the_replica_reopens_with_a_stale_checkpoint() {
    for known_to_checkpoint in 0..=5 {
        let mut pair = Pair::new(5);
        pair.open();
        pair.read(5);
        let mut checkpoint = pair.tracker.encode();
        for stored in 1..=5 {
            pair.deliver_frame();
            pair.persist();
            if stored == known_to_checkpoint {
                checkpoint = pair.tracker.encode();
            }
        }
        pair.to_sender.clear();
        pair.tracker = OriginTracker::decode(&checkpoint).unwrap();
        for position in &pair.replica[known_to_checkpoint..] {
            pair.tracker.observe(Origin { region: ORIGIN, position: *position });
        }
        assert_eq!(pair.cursor.mark_delete, Position::EARLIEST, "the sender knows nothing");
        pair.reconnect();
        pair.publish(2);
        pair.run_for(1);
        pair.assert_exact();
    }
}

/// The link rewinds during a read. That read is for the old position: using its result would skip entries that must be resent,
/// and waiting for it would stall the link.
///
/// Source: <https://github.com/apache/pulsar/pull/26106>
#[test]
fn no_entry_is_skipped_when_a_read_completes_after_a_rewind() {
    for ends_late in [true, false] {
        let mut pair = Pair::new(6);
        pair.open();
        pair.read(3);
        assert_eq!(pair.reads.len(), 1, "the next read is outstanding");
        pair.rejects = true;
        pair.deliver_frame();
        pair.rejects = false;
        pair.wait(60);
        pair.deliver_responses();
        if ends_late {
            pair.read(3);
        } else {
            pair.reads.pop_front();
        }
        assert_eq!(
            pair.reads.front().map(|read| read.from),
            Some(Position::EARLIEST.next()),
            "it reads again from there"
        );
        pair.run_for(1);
        pair.assert_exact();
    }
}

/// During a burst, reads fail, the replica has no room, and responses are lost. Afterwards the link recovers by itself, without a
/// topic unload.
///
/// Source: <https://github.com/apache/pulsar/issues/25097>
#[test]
fn a_link_recovers_from_a_burst_without_a_topic_unload() {
    let mut pair = Pair::new(1);
    pair.open();
    for round in 0..200 {
        pair.publish(3);
        match round % 4 {
            0 if !pair.reads.is_empty() => pair.fail_read(),
            1 if !pair.reads.is_empty() => pair.read(2),
            2 => pair.to_sender.clear(),
            _ => pair.rejects = round % 8 < 4,
        }
        while !pair.to_receiver.is_empty() {
            pair.deliver_frame();
        }
        pair.persist();
        pair.deliver_responses();
        pair.wait(100);
    }
    pair.rejects = false;
    pair.run_for(15);
    pair.assert_exact();
    assert_eq!(pair.sender.health(pair.now), LinkHealth::Healthy);
}
