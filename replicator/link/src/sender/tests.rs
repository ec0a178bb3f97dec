//! Tests of the sender, input by input.

mod formats;
mod recovery;

use super::*;
use crate::{Forward, entry_cost};
use base::{EntryData, LedgerId, RegionId};
use bytes::Bytes;
use std::time::Duration;

const OWNER: OwnerId = OwnerId(1);

fn at(entry: i64) -> Position {
    Position::new(LedgerId::compose(RegionId(1), 3), entry)
}

fn now(ms: u64) -> Now {
    Now { mono: Mono(ms * 1_000_000), wall_ms: ms }
}

fn entry(number: i64, forward: Forward) -> LinkEntry {
    LinkEntry {
        position: at(number),
        data: EntryData::new(Bytes::new(), Bytes::from(vec![7; 36])), // cost 100
        forward,
        messages_end: number as u64 + 1,
        published_ms: 1_000 + number as u64,
    }
}

fn view(last: i64) -> LogView {
    LogView {
        trimmed_up_to: Position::EARLIEST,
        freed_up_to: Position::EARLIEST,
        last_confirmed: at(last),
        messages_end: (last + 1) as u64,
    }
}

struct Fixture {
    sender: LinkSender,
    fx: Fx,
}

impl Fixture {
    fn new(last: i64) -> Self {
        let options = LinkOptions { window_bytes_max: 1_000, ..LinkOptions::standard() };
        let topic = TopicName::parse("persistent://acme/orders/t").unwrap();
        let resume = LinkResume::starting_after(Position::EARLIEST, 0);
        let sender = LinkSender::new(OWNER, 5, topic, resume, view(last), options, Rng::new(1));
        Self { sender, fx: Effects::new() }
    }

    /// Connected, and opened by an empty replica of incarnation 42 with this credit.
    fn streaming(last: i64, credit_bytes: u64) -> Self {
        let mut fixture = Self::new(last);
        fixture.sender.handle_connected(now(0), &mut fixture.fx);
        fixture.fx.take();
        fixture.opened(credit_bytes);
        fixture
    }

    fn link(&self) -> u64 {
        frame_link(5, self.sender.attempt)
    }

    fn opened(&mut self, credit_bytes: u64) {
        let frame = RegionFrame::Opened { link: self.link(), incarnation: 42, watermark: None, credit_bytes };
        self.sender.handle_frame(now(0), &frame, &mut self.fx);
    }

    fn ack(&mut self, ms: u64, number: i64) {
        let frame = RegionFrame::Ack { link: self.link(), position: at(number), credit_bytes: 1_000 };
        self.sender.handle_frame(now(ms), &frame, &mut self.fx);
    }

    fn rewind(&mut self, ms: u64, watermark: Option<Position>) {
        let frame = RegionFrame::Rewind { link: self.link(), watermark };
        self.sender.handle_frame(now(ms), &frame, &mut self.fx);
    }

    /// Drains the effects and returns the requested read.
    fn read(&mut self) -> Option<(RequestId, Position)> {
        self.fx.take().into_iter().find_map(|e| match e {
            LinkEffect::ReadFrom { id, from, .. } => Some((id, from)),
            _ => None,
        })
    }

    fn complete_read(&mut self, entries: Vec<LinkEntry>) {
        let (id, _) = self.read().expect("a read was requested");
        self.sender.handle_read(now(1), id, Ok(entries), &mut self.fx);
    }

    /// Drains the effects and returns `(previous, position)` of each entry sent.
    fn sent(&mut self) -> Vec<(Position, Position)> {
        let effects = self.fx.take();
        let entries = effects.into_iter().filter_map(|e| match e {
            LinkEffect::Send(RegionFrame::Entry { previous, position, .. }) => Some((previous, position)),
            _ => None,
        });
        entries.collect()
    }

    fn alarms(&mut self) -> Vec<LinkAlarm> {
        let effects = self.fx.take();
        let alarms = effects.into_iter().filter_map(|e| match e {
            LinkEffect::Alarm(alarm) => Some(alarm),
            _ => None,
        });
        alarms.collect()
    }
}

fn all(range: std::ops::Range<i64>) -> Vec<LinkEntry> {
    range.map(|n| entry(n, Forward::Yes)).collect()
}

#[test]
fn skipped_entries_leave_no_trace_in_what_is_sent() {
    let mut fixture = Fixture::streaming(3, 1_000);
    fixture.complete_read(vec![
        entry(0, Forward::Yes),
        entry(1, Forward::Skip),
        entry(2, Forward::Skip),
        entry(3, Forward::Yes),
    ]);
    assert_eq!(fixture.sent(), [(Position::EARLIEST, at(0)), (at(0), at(3))]);
}

#[test]
fn a_skipped_entry_moves_the_cursor_only_when_all_before_it_is_acknowledged() {
    let mut fixture = Fixture::streaming(2, 1_000);
    fixture.complete_read(vec![entry(0, Forward::Yes), entry(1, Forward::Skip), entry(2, Forward::Yes)]);
    assert_eq!(fixture.sender.resume().mark_delete, Position::EARLIEST);
    fixture.ack(2, 0);
    let resume = fixture.sender.resume();
    assert_eq!((resume.mark_delete, resume.last_forwarded, resume.incarnation), (at(1), Some(at(0)), Some(42)));
    assert!(fixture.fx.iter().any(|e| *e == LinkEffect::Acked(resume)));
}

#[test]
fn the_cursor_of_a_stream_is_reported_at_once_and_then_at_most_once_in_a_while() {
    let mut fixture = Fixture::streaming(3, 1_000);
    fixture.complete_read(all(0..4));
    (0..4).for_each(|entry| fixture.ack(2, entry));
    let reported = |fixture: &Fixture| fixture.fx.iter().filter(|e| matches!(e, LinkEffect::Acked(_))).count();
    assert_eq!(reported(&fixture), 1, "the first of the four");
    let at = fixture.sender.next_deadline().unwrap();
    fixture.sender.on_deadline(Now { mono: at, wall_ms: 0 }, &mut fixture.fx);
    let last = LinkEffect::Acked(fixture.sender.resume());
    assert!(reported(&fixture) == 2 && fixture.fx.iter().any(|e| *e == last), "the rest together");
    assert_eq!(fixture.sender.next_deadline(), None);
}

#[test]
fn the_window_bounds_bytes_in_flight_and_an_ack_opens_it() {
    let mut fixture = Fixture::streaming(9, 350);
    fixture.complete_read(all(0..10));
    assert_eq!(fixture.sent().len(), 3);
    assert_eq!(fixture.sender.lag(now(1)).unacked_bytes, 300);
    assert_eq!(fixture.read(), None, "no use reading while nothing fits");
    fixture.ack(2, 0);
    assert_eq!(fixture.read().map(|(_, from)| from), Some(at(3)));
}

#[test]
fn an_entry_larger_than_the_window_goes_alone() {
    let mut fixture = Fixture::streaming(1, 50);
    fixture.complete_read(all(0..2));
    assert_eq!(fixture.sent().len(), 1);
    fixture.ack(2, 0);
    fixture.complete_read(all(1..2));
    assert_eq!(fixture.sent(), [(at(0), at(1))]);
}

#[test]
fn no_credit_means_nothing_is_sent_until_an_ack_brings_some() {
    let mut fixture = Fixture::streaming(1, 0);
    assert_eq!(fixture.read(), None);
    let frame = RegionFrame::Ack { link: fixture.link(), position: Position::EARLIEST, credit_bytes: 500 };
    fixture.sender.handle_frame(now(1), &frame, &mut fixture.fx);
    fixture.complete_read(all(0..2));
    assert_eq!(fixture.sent().len(), 2);
}

#[test]
fn a_rewind_sends_again_from_after_the_watermark() {
    let mut fixture = Fixture::streaming(4, 1_000);
    fixture.complete_read(all(0..5));
    fixture.fx.take();
    fixture.rewind(2, Some(at(1)));
    fixture.complete_read(all(2..5));
    assert_eq!(fixture.sent(), [(at(1), at(2)), (at(2), at(3)), (at(3), at(4))]);
    fixture.ack(3, 4);
    assert_eq!(fixture.sender.resume().mark_delete, at(4));
}

#[test]
fn a_rewind_to_an_entry_sent_before_an_earlier_rewind_is_no_violation() {
    let mut fixture = Fixture::streaming(4, 1_000);
    fixture.complete_read(all(0..5));
    fixture.fx.take();
    fixture.rewind(2, Some(at(1)));
    fixture.rewind(3, Some(at(3)));
    assert_eq!(fixture.sender.phase(), LinkPhase::Streaming);
    fixture.complete_read(all(2..5));
    assert_eq!(fixture.sent(), [(at(1), at(2)), (at(2), at(3)), (at(3), at(4))]);
}

#[test]
fn a_rewind_during_a_read_makes_its_result_stale() {
    let mut fixture = Fixture::streaming(4, 1_000);
    fixture.complete_read(all(0..2));
    let (stale, from) = fixture.read().unwrap();
    assert_eq!(from, at(2));
    fixture.rewind(2, None);
    let (fresh, from) = fixture.read().unwrap();
    assert_eq!(from, Position::EARLIEST.next());
    fixture.sender.handle_read(now(3), stale, Ok(all(2..5)), &mut fixture.fx);
    assert_eq!(fixture.sent(), []);
    fixture.sender.handle_read(now(3), fresh, Ok(all(0..5)), &mut fixture.fx);
    assert_eq!(fixture.sent().first(), Some(&(Position::EARLIEST, at(0))));
}

#[test]
fn a_rewind_below_the_last_ack_reopens_the_link() {
    let mut fixture = Fixture::streaming(4, 1_000);
    fixture.complete_read(all(0..5));
    fixture.ack(2, 3);
    fixture.rewind(3, Some(at(1)));
    assert_eq!(fixture.sender.phase(), LinkPhase::BackingOff);
    assert_eq!(fixture.sender.resume().mark_delete, at(3));
}

#[test]
fn frames_of_an_earlier_attempt_are_ignored() {
    let mut fixture = Fixture::streaming(4, 1_000);
    fixture.complete_read(all(0..5));
    let old = fixture.link();
    fixture.sender.handle_disconnected(now(2), &mut fixture.fx);
    fixture.sender.handle_connected(now(3), &mut fixture.fx);
    fixture.opened(1_000);
    for frame in [
        RegionFrame::Ack { link: old, position: at(4), credit_bytes: 1_000 },
        RegionFrame::Refused { link: old, retry: true, reason: String::new() },
        RegionFrame::Opened { link: old, incarnation: 1, watermark: Some(at(9)), credit_bytes: 1 },
    ] {
        fixture.sender.handle_frame(now(4), &frame, &mut fixture.fx);
    }
    assert_eq!(fixture.sender.phase(), LinkPhase::Streaming);
    assert_eq!(fixture.sender.resume().mark_delete, Position::EARLIEST);
}

#[test]
fn an_ack_of_what_was_never_sent_is_an_alarm_and_moves_nothing() {
    let mut fixture = Fixture::streaming(4, 1_000);
    fixture.complete_read(all(0..5));
    fixture.ack(2, 50);
    assert!(matches!(fixture.alarms()[..], [LinkAlarm::ProtocolViolation { .. }]));
    assert_eq!(fixture.sender.resume().mark_delete, Position::EARLIEST);
}

#[test]
fn without_a_connection_the_cursor_passes_skipped_entries_and_stops_before_the_first_other() {
    let mut fixture = Fixture::new(3);
    fixture.sender.handle_disconnected(now(0), &mut fixture.fx);
    fixture.complete_read(vec![entry(0, Forward::Skip), entry(1, Forward::Skip), entry(2, Forward::Yes)]);
    assert_eq!(fixture.sender.resume().mark_delete, at(1));
    assert_eq!(fixture.sent(), []);
    let lag = fixture.sender.lag(now(5_000));
    assert_eq!((lag.messages, lag.oldest_ms), (2, 5_000 - 1_002));
    fixture.sender.handle_log(now(6_000), view(9), &mut fixture.fx);
    assert_eq!(fixture.read(), None, "it waits at an entry that needs the link");
}

#[test]
fn the_lag_ends_with_the_last_ack() {
    let mut fixture = Fixture::streaming(1, 1_000);
    fixture.complete_read(all(0..2));
    assert_eq!(fixture.sender.lag(now(2_000)), LinkLag { messages: 2, oldest_ms: 1_000, unacked_bytes: 200 });
    fixture.ack(2, 0);
    assert_eq!(fixture.sender.lag(now(2_000)), LinkLag { messages: 1, oldest_ms: 999, unacked_bytes: 100 });
    fixture.ack(2, 1);
    assert_eq!(fixture.sender.lag(now(2_000)), LinkLag::default());
}

#[test]
fn an_idle_link_has_no_deadline_and_reads_nothing() {
    let mut fixture = Fixture::streaming(1, 1_000);
    fixture.complete_read(all(0..2));
    fixture.ack(2, 1);
    assert_eq!(fixture.sender.next_deadline(), None);
    assert_eq!(fixture.read(), None);
}

#[test]
fn an_empty_read_is_not_repeated_until_the_log_grows() {
    let mut fixture = Fixture::streaming(1, 1_000);
    fixture.complete_read(Vec::new());
    assert_eq!(fixture.read(), None);
    fixture.sender.handle_log(now(2), view(2), &mut fixture.fx);
    assert!(fixture.read().is_some());
}

#[test]
fn unacknowledged_entries_without_progress_are_an_alarm_and_a_new_attempt() {
    let mut fixture = Fixture::streaming(1, 1_000);
    fixture.complete_read(all(0..2));
    fixture.fx.take();
    let due = fixture.sender.next_deadline().unwrap();
    assert_eq!(due, Mono(0) + Duration::from_secs(5));
    fixture.sender.on_deadline(now(5_000), &mut fixture.fx);
    assert_eq!(fixture.alarms(), [LinkAlarm::Stalled { unacked_bytes: 200 }]);
    let due = fixture.sender.next_deadline().unwrap();
    fixture.sender.on_deadline(Now { mono: due, wall_ms: 0 }, &mut fixture.fx);
    assert_eq!(fixture.sender.phase(), LinkPhase::Opening);
}

#[test]
fn idleness_before_new_work_is_no_stall() {
    let mut fixture = Fixture::streaming(0, 1_000);
    fixture.complete_read(all(0..1));
    fixture.ack(2, 0);
    fixture.sender.handle_log(now(60_000), view(1), &mut fixture.fx);
    assert_eq!(fixture.sender.next_deadline(), Some(now(65_000).mono));
}

#[test]
fn rejections_back_off_within_bounds_and_final_ones_raise_an_alarm() {
    let mut fixture = Fixture::new(0);
    fixture.sender.handle_connected(now(0), &mut fixture.fx);
    let mut at_ms = 0;
    for round in 0..12 {
        let frame = RegionFrame::Refused { link: fixture.link(), retry: true, reason: String::new() };
        fixture.sender.handle_frame(now(at_ms), &frame, &mut fixture.fx);
        let due = fixture.sender.next_deadline().unwrap();
        let pause = due.since(now(at_ms).mono);
        assert!(pause >= Duration::from_millis(50) && pause <= Duration::from_millis(7_500), "{round}: {pause:?}");
        at_ms = due.0 / 1_000_000 + 1;
        fixture.sender.on_deadline(now(at_ms), &mut fixture.fx);
    }
    fixture.fx.take();
    let frame = RegionFrame::Refused { link: fixture.link(), retry: false, reason: "not allowed".to_owned() };
    fixture.sender.handle_frame(now(at_ms), &frame, &mut fixture.fx);
    assert_eq!(fixture.alarms(), [LinkAlarm::Refused { reason: "not allowed".to_owned() }]);
    assert_eq!(fixture.sender.phase(), LinkPhase::Halted);
}

#[test]
fn a_sender_reopens_after_refused_and_ignores_close() {
    let mut fixture = Fixture::streaming(4, 1_000);
    let link = fixture.link();
    fixture.sender.handle_frame(now(1), &RegionFrame::Close { link, reason: String::new() }, &mut fixture.fx);
    assert_eq!(fixture.sender.phase(), LinkPhase::Streaming);
    let ended = RegionFrame::Refused { link, retry: true, reason: "unloaded".to_owned() };
    fixture.sender.handle_frame(now(1), &ended, &mut fixture.fx);
    assert_eq!(fixture.sender.phase(), LinkPhase::BackingOff);
    let due = fixture.sender.next_deadline().unwrap();
    fixture.sender.on_deadline(Now { mono: due, wall_ms: 0 }, &mut fixture.fx);
    assert_eq!(fixture.sender.phase(), LinkPhase::Opening);
}

#[test]
fn closing_notifies_the_remote_and_is_final() {
    let mut fixture = Fixture::streaming(4, 1_000);
    fixture.fx.take();
    fixture.sender.close("policy", &mut fixture.fx);
    let close = RegionFrame::Close { link: fixture.link(), reason: "policy".to_owned() };
    assert_eq!(fixture.fx.take(), [LinkEffect::Send(close)]);
    fixture.sender.handle_connected(now(9), &mut fixture.fx);
    assert_eq!(fixture.sender.phase(), LinkPhase::Closed);
    assert_eq!(fixture.sender.next_deadline(), None);
}

#[test]
fn the_cursor_properties_carry_the_whole_state() {
    let resume = LinkResume {
        incarnation: Some(u64::MAX),
        last_forwarded: Some(at(7)),
        mark_delete: at(9),
        messages_done: 12,
        delayed_up_to: at(5),
        diverged_at: at(20),
    };
    for resume in [resume, LinkResume::starting_after(at(3), 4)] {
        let properties = resume.properties();
        let lookup = |name: &str| properties.iter().find(|(n, _)| *n == name).map(|(_, v)| *v);
        assert_eq!(LinkResume::from_properties(resume.mark_delete, lookup), resume);
    }
}

#[test]
fn a_link_is_healthy_while_it_progresses_and_reports_the_cause_otherwise() {
    let mut fixture = Fixture::streaming(2, 1_000);
    fixture.complete_read(all(0..2));
    let health = |fixture: &Fixture, ms| fixture.sender.health(now(ms));
    assert_eq!(health(&fixture, 1_000), LinkHealth::Pending);
    fixture.ack(2_000, 0);
    assert_eq!(health(&fixture, 6_000), LinkHealth::Healthy);
    let times = LinkTimes { read_ms: Some(1), sent_ms: Some(1), acked_ms: Some(2_000) };
    assert_eq!(fixture.sender.times(), times);
    assert!(
        matches!(health(&fixture, 7_001), LinkHealth::Unhealthy(cause) if cause.contains("confirmed nothing for 5 s"))
    );
    fixture.sender.handle_disconnected(now(8_000), &mut fixture.fx);
    assert!(matches!(health(&fixture, 8_000), LinkHealth::Unhealthy(cause) if cause.contains("no connection")));
    fixture.sender.handle_connected(now(9_000), &mut fixture.fx);
    let reason = "region number 1 is unknown here".to_owned();
    let frame = RegionFrame::Refused { link: fixture.link(), retry: true, reason: reason.clone() };
    fixture.sender.handle_frame(now(9_000), &frame, &mut fixture.fx);
    assert!(matches!(health(&fixture, 9_000), LinkHealth::Unhealthy(cause) if cause.contains(&reason)));
    let mut idle = Fixture::new(-1);
    idle.sender.handle_disconnected(now(0), &mut idle.fx);
    idle.complete_read(Vec::new());
    assert_eq!(health(&idle, 1_000_000), LinkHealth::Healthy, "nothing waits");
}

#[test]
fn a_loaded_idle_link_is_small() {
    assert!(size_of::<LinkSender>() <= 800, "{}", size_of::<LinkSender>());
    assert_eq!(entry_cost(&entry(0, Forward::Yes).data), 100);
}

#[test]
fn a_throttled_link_resumes_on_time_and_is_not_stalled() {
    let mut fixture = Fixture::streaming(0, 1_000);
    let (id, _) = fixture.read().unwrap();
    let until = Mono(60_000 * 1_000_000);
    fixture.sender.handle_throttled(now(0), id, until, &mut fixture.fx);
    assert_eq!((fixture.read(), fixture.sender.next_deadline()), (None, Some(until)));
    assert_eq!(fixture.sender.health(now(30_000)), LinkHealth::Healthy);
    fixture.sender.on_deadline(now(60_000), &mut fixture.fx);
    assert_eq!(fixture.sender.phase(), crate::LinkPhase::Streaming);
    assert!(fixture.read().is_some());
}

#[test]
fn queued_bytes_are_bounded_until_they_are_reported_as_dequeued() {
    let mut fixture = Fixture::streaming(9, 1_000);
    fixture.sender.options.queued_bytes_max = 300;
    fixture.complete_read(all(0..10));
    assert_eq!(fixture.sent().len(), 3);
    let frame = RegionFrame::Dequeued { link: fixture.link(), bytes: 200 };
    fixture.sender.handle_frame(now(2), &frame, &mut fixture.fx);
    fixture.complete_read(all(3..10));
    assert_eq!(fixture.sent().len(), 2);
    fixture.ack(3, 4);
    fixture.complete_read(all(5..10));
    assert_eq!(fixture.sent().len(), 3, "what is acknowledged has left");
}

#[test]
fn a_backfill_does_not_skip_a_gap_that_the_origin_may_fill() {
    let mut fixture = Fixture::new(9);
    fixture.sender = fixture.sender.for_backfill(RegionId(1));
    fixture.sender.handle_log(now(0), LogView { trimmed_up_to: at(5), ..view(9) }, &mut fixture.fx);
    fixture.sender.handle_connected(now(0), &mut fixture.fx);
    let opened = |fixture: &Fixture, watermark| RegionFrame::Opened {
        link: fixture.link(),
        incarnation: 42,
        watermark: Some(at(watermark)),
        credit_bytes: 1_000,
    };
    fixture.fx.take();
    fixture.sender.handle_frame(now(0), &opened(&fixture, 3), &mut fixture.fx);
    assert_eq!(fixture.alarms(), [LinkAlarm::BackfillTrimmed { watermark: at(3), trimmed_up_to: at(5) }]);
    assert_eq!(fixture.sender.phase(), LinkPhase::Halted);

    let later = fixture.sender.next_deadline().expect("it retries");
    fixture.sender.on_deadline(Now { mono: later, wall_ms: 0 }, &mut fixture.fx);
    fixture.fx.take();
    fixture.sender.handle_frame(now(0), &opened(&fixture, 5), &mut fixture.fx);
    assert_eq!(fixture.read().map(|(_, from)| from), Some(at(6)), "nothing is missing between");
}

#[test]
fn a_region_added_later_is_backfilled_with_what_is_retained() {
    let mut fixture = Fixture::new(9);
    fixture.sender = fixture.sender.for_backfill(RegionId(1));
    fixture.sender.handle_log(now(0), LogView { trimmed_up_to: at(5), ..view(9) }, &mut fixture.fx);
    fixture.sender.handle_connected(now(0), &mut fixture.fx);
    fixture.fx.take();
    fixture.opened(1_000);
    assert_eq!(fixture.read().map(|(_, from)| from), Some(at(6)));
}
