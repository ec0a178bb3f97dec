//! Tests of the sender after an outage or a restore.

use super::*;

fn reopen(fixture: &mut Fixture, watermark: Position) {
    fixture.sender.handle_connected(now(0), &mut fixture.fx);
    send_opened(fixture, watermark);
}

fn reopen_restored(fixture: &mut Fixture, watermark: Position) {
    fixture.sender.handle_connected(now(0), &mut fixture.fx);
    fixture.sender.handle_unknown_watermark(watermark);
    send_opened(fixture, watermark);
}

fn send_opened(fixture: &mut Fixture, watermark: Position) {
    fixture.fx.take();
    let frame =
        RegionFrame::Opened { link: fixture.link(), incarnation: 42, watermark: Some(watermark), credit_bytes: 1_000 };
    fixture.sender.handle_frame(now(0), &frame, &mut fixture.fx);
}

#[test]
fn entries_below_a_watermark_of_another_history_are_sent_above_it() {
    let mut fixture = Fixture::new(1);
    reopen_restored(&mut fixture, at(8));
    fixture.complete_read(all(0..2));
    let sent = fixture.sent();
    let [(previous, first), (before, second)] = sent[..] else { panic!("{sent:?}") };
    assert!(previous == at(8) && first > at(1 << 40) && before == first && second > first, "{sent:?}");
    fixture.ack(1, 8);
    assert_eq!(fixture.sender.resume().mark_delete, Position::EARLIEST, "the old watermark confirms nothing");
    fixture.ack(1, first.entry.0);
    assert_eq!((fixture.sender.resume().mark_delete, fixture.sender.resume().last_forwarded), (at(0), Some(first)));

    fixture.rewind(1, Some(first));
    assert_eq!(fixture.sender.phase(), LinkPhase::BackingOff);
    let later = Position::new(LedgerId(at(0).ledger.0 + 1), 0);
    fixture.sender.handle_log(now(0), LogView { last_confirmed: later, ..view(2) }, &mut fixture.fx);
    reopen_restored(&mut fixture, first);
    fixture.complete_read(vec![entry(1, Forward::Yes), LinkEntry { position: later, ..entry(2, Forward::Yes) }]);
    let sent = fixture.sent();
    assert!(matches!(sent[..], [(a, b), (_, c)] if a == first && b > second && c == later), "{sent:?}");
}

#[test]
fn a_watermark_of_another_history_stays_one_when_the_log_reaches_its_position() {
    let mut fixture = Fixture::new(1);
    reopen_restored(&mut fixture, at(3));
    fixture.sender.handle_log(now(0), view(5), &mut fixture.fx);
    reopen(&mut fixture, at(3));
    fixture.complete_read(all(0..6));
    assert_eq!(fixture.sent().len(), 6);
}

#[test]
fn entries_count_as_delayed_when_confirmed_late_or_sent_after_reopening() {
    let mut fixture = Fixture::streaming(1, 1_000);
    fixture.complete_read(all(0..2));
    assert!(fixture.sender.was_delayed(at(0)), "not confirmed yet");
    fixture.ack(1_100, 0);
    assert!(!fixture.sender.was_delayed(at(0)));
    fixture.ack(2_100, 1);
    assert!(fixture.sender.was_delayed(at(1)));

    fixture.sender.handle_log(now(0), view(2), &mut fixture.fx);
    reopen(&mut fixture, at(1));
    fixture.complete_read(all(2..3));
    fixture.ack(1_100, 2);
    assert!(fixture.sender.was_delayed(at(2)));
    assert_eq!(fixture.sender.resume().mark_delete, at(2));
}
