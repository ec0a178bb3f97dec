//! Tests of the receiver, frame by frame.

use super::*;
use base::LedgerId;
use bytes::Bytes;
use std::time::Duration;

const A: RegionId = RegionId(1);
const LINK: u64 = 7 << 24 | 1;

fn at(entry: i64) -> Position {
    Position::new(LedgerId::compose(A, 3), entry)
}

fn now(ms: u64) -> Now {
    Now { mono: Mono(ms * 1_000_000), wall_ms: ms }
}

fn data(bytes: usize) -> EntryData {
    EntryData::new(Bytes::new(), Bytes::from(vec![0; bytes]))
}

struct Fixture {
    tracker: OriginTracker,
    receiver: LinkReceiver,
    fx: Effects<ReceiverEffect>,
}

impl Fixture {
    /// A receiver whose replica holds entries 0..=`held`, all durable.
    fn holding(held: Option<i64>) -> Self {
        let mut tracker = OriginTracker::new();
        if let Some(held) = held {
            tracker.observe(Origin { region: A, position: at(held) });
        }
        let options = ReceiverOptions { credit_bytes: 1_000, refused_retry: Duration::from_millis(50) };
        let mut fx = Effects::new();
        let receiver = LinkReceiver::open(LINK, A, 42, options, &tracker, &mut fx);
        Self { tracker, receiver, fx }
    }

    fn entry(&mut self, previous: Position, position: Position, bytes: usize) -> EntryAction {
        self.receiver.handle_entry(now(0), &self.tracker, previous, position, &data(bytes), &mut self.fx)
    }

    fn add(&mut self, previous: Position, position: Position) {
        assert_eq!(self.entry(previous, position, 10), EntryAction::Store);
        self.receiver.handle_added(&mut self.tracker, position, &data(10));
    }

    fn persist(&mut self, position: Position) {
        self.tracker.persisted(Origin { region: A, position });
        self.receiver.handle_persisted(&self.tracker, &mut self.fx);
    }

    fn frames(&mut self) -> Vec<RegionFrame> {
        self.fx.take().into_iter().map(|ReceiverEffect::Send(frame)| frame).collect()
    }
}

fn ack(position: Position) -> RegionFrame {
    RegionFrame::Ack { link: LINK, position, credit_bytes: 1_000 }
}

fn rewind(watermark: Option<Position>) -> RegionFrame {
    RegionFrame::Rewind { link: LINK, watermark }
}

#[test]
fn it_opens_with_the_durable_watermark_not_with_what_is_only_accepted() {
    let mut tracker = OriginTracker::new();
    tracker.observe(Origin { region: A, position: at(4) });
    tracker.accept(Origin { region: A, position: at(5) });
    let mut fx = Effects::new();
    LinkReceiver::open(LINK, A, 42, ReceiverOptions::standard(), &tracker, &mut fx);
    let opened = RegionFrame::Opened { link: LINK, incarnation: 42, watermark: Some(at(4)), credit_bytes: 16 << 20 };
    assert_eq!(fx.take(), [ReceiverEffect::Send(opened)]);
}

#[test]
fn nothing_is_acknowledged_before_it_is_durable() {
    let mut fixture = Fixture::holding(None);
    fixture.frames();
    fixture.add(Position::EARLIEST, at(0));
    fixture.add(at(0), at(1));
    assert_eq!(fixture.frames(), []);
    fixture.persist(at(0));
    assert_eq!(fixture.frames(), [ack(at(0))]);
    fixture.persist(at(1));
    assert_eq!(fixture.frames(), [ack(at(1))]);
}

/// The reference once acknowledged an entry as a duplicate because a later one had moved its watermark: the first of
/// several entries fails, the later ones are stored, the first comes again.
#[test]
fn an_entry_that_failed_behind_stored_ones_is_never_taken_for_a_duplicate() {
    let mut fixture = Fixture::holding(Some(0));
    fixture.frames();
    assert_eq!(fixture.entry(at(0), at(1), 10), EntryAction::Store);
    fixture.receiver.handle_refused(now(0));
    assert_eq!(fixture.entry(at(1), at(2), 10), EntryAction::Drop, "not the successor of what is held");
    assert_eq!(fixture.entry(at(2), at(3), 10), EntryAction::Drop);
    assert_eq!(fixture.receiver.next_deadline(), Some(Mono(50_000_000)));
    fixture.receiver.on_deadline(now(50), &fixture.tracker, &mut fixture.fx);
    assert_eq!(fixture.frames(), [rewind(Some(at(0)))]);
    fixture.add(at(0), at(1));
    fixture.add(at(1), at(2));
    fixture.persist(at(2));
    assert_eq!(fixture.frames(), [ack(at(2))]);
}

#[test]
fn a_gap_requests_one_rewind_and_drops_entries_until_the_successor_arrives() {
    let mut fixture = Fixture::holding(Some(0));
    fixture.frames();
    for entry in 2..6 {
        assert_eq!(fixture.entry(at(entry - 1), at(entry), 10), EntryAction::Drop);
    }
    assert_eq!(fixture.frames(), [rewind(Some(at(0)))]);
    fixture.add(at(0), at(1));
    assert_eq!(fixture.entry(at(2), at(3), 10), EntryAction::Drop);
    assert_eq!(fixture.frames(), [rewind(Some(at(1)))], "a new gap causes a new rewind");
}

#[test]
fn duplicates_repeat_the_acknowledgement_of_what_is_durable_and_of_nothing_else() {
    let mut fixture = Fixture::holding(None);
    fixture.frames();
    fixture.add(Position::EARLIEST, at(0));
    assert_eq!(fixture.entry(Position::EARLIEST, at(0), 10), EntryAction::Drop);
    assert_eq!(fixture.frames(), [], "nothing is durable yet");
    fixture.persist(at(0));
    fixture.add(at(0), at(1));
    fixture.frames();
    assert_eq!(fixture.entry(at(0), at(1), 10), EntryAction::Drop);
    assert_eq!(fixture.frames(), [ack(at(0))]);
}

#[test]
fn a_sender_that_ignores_its_credit_costs_no_more_memory_than_the_credit() {
    let mut fixture = Fixture::holding(None);
    fixture.frames();
    assert_eq!(fixture.entry(Position::EARLIEST, at(0), 900), EntryAction::Store);
    fixture.receiver.handle_added(&mut fixture.tracker, at(0), &data(900));
    assert_eq!(fixture.entry(at(0), at(1), 900), EntryAction::Drop);
    assert!(fixture.receiver.pending_bytes() <= 1_000);
    fixture.persist(at(0));
    fixture.receiver.on_deadline(now(50), &fixture.tracker, &mut fixture.fx);
    assert_eq!(fixture.frames(), [ack(at(0)), rewind(Some(at(0)))]);
}

#[test]
fn an_entry_larger_than_the_credit_is_taken_alone() {
    let mut fixture = Fixture::holding(None);
    assert_eq!(fixture.entry(Position::EARLIEST, at(0), 5_000), EntryAction::Store);
    fixture.receiver.handle_added(&mut fixture.tracker, at(0), &data(5_000));
}

#[test]
fn only_a_later_open_replaces_a_receiver() {
    let fixture = Fixture::holding(None);
    assert!(fixture.receiver.is_replaced_by(LINK + 1));
    assert!(!fixture.receiver.is_replaced_by(LINK));
    assert!(!fixture.receiver.is_replaced_by(LINK - 1));
    let other_node = LINK - (1 << crate::ATTEMPT_BITS);
    assert!(fixture.receiver.is_replaced_by(other_node), "the topic moved to a node with a lower number");
}

#[test]
fn a_receiver_opened_by_a_dead_process_is_superseded_by_the_new_one() {
    let mut fx = Effects::new();
    let options = ReceiverOptions::standard();
    let of = |attempt: u64| 7 << crate::ATTEMPT_BITS | attempt;
    let mut receiver = LinkReceiver::open(of(9), RegionId(1), 1, options, &OriginTracker::new(), &mut fx);
    assert!(receiver.is_superseded_by(of(1)) && !receiver.is_superseded_by(of(9)) && !receiver.is_superseded_by(1));
    receiver.mark_used();
    assert!(!receiver.is_superseded_by(of(1)), "a late frame does not close a receiver in use");
}
