//! The sender after an outage or a restore.

use super::*;

fn reopen(bench: &mut Bench, watermark: Position) {
    bench.sender.handle_connected(now(0), &mut bench.fx);
    answer_open(bench, watermark);
}

fn reopen_restored(bench: &mut Bench, watermark: Position) {
    bench.sender.handle_connected(now(0), &mut bench.fx);
    bench.sender.handle_unknown_watermark(watermark);
    answer_open(bench, watermark);
}

fn answer_open(bench: &mut Bench, watermark: Position) {
    bench.fx.take();
    let frame =
        RegionFrame::Opened { link: bench.link(), incarnation: 42, watermark: Some(watermark), credit_bytes: 1_000 };
    bench.sender.handle_frame(now(0), &frame, &mut bench.fx);
}

#[test]
fn entries_below_a_watermark_of_another_history_are_sent_above_it() {
    let mut bench = Bench::new(1);
    reopen_restored(&mut bench, at(8));
    bench.answer(all(0..2));
    let sent = bench.sent();
    let [(previous, first), (before, second)] = sent[..] else { panic!("{sent:?}") };
    assert!(previous == at(8) && first > at(1 << 40) && before == first && second > first, "{sent:?}");
    bench.ack(1, 8);
    assert_eq!(bench.sender.resume().mark_delete, Position::EARLIEST, "the old watermark confirms nothing");
    bench.ack(1, first.entry.0);
    assert_eq!((bench.sender.resume().mark_delete, bench.sender.resume().last_forwarded), (at(0), Some(first)));

    bench.rewind(1, Some(first));
    assert_eq!(bench.sender.phase(), LinkPhase::BackingOff);
    let later = Position::new(LedgerId(at(0).ledger.0 + 1), 0);
    bench.sender.handle_log(now(0), LogView { last_confirmed: later, ..view(2) }, &mut bench.fx);
    reopen_restored(&mut bench, first);
    bench.answer(vec![entry(1, Forward::Yes), LinkEntry { position: later, ..entry(2, Forward::Yes) }]);
    let sent = bench.sent();
    assert!(matches!(sent[..], [(a, b), (_, c)] if a == first && b > second && c == later), "{sent:?}");
}

#[test]
fn a_watermark_of_another_history_stays_one_when_the_log_reaches_its_position() {
    let mut bench = Bench::new(1);
    reopen_restored(&mut bench, at(3));
    bench.sender.handle_log(now(0), view(5), &mut bench.fx);
    reopen(&mut bench, at(3));
    bench.answer(all(0..6));
    assert_eq!(bench.sent().len(), 6);
}

#[test]
fn entries_count_as_delayed_when_confirmed_late_or_sent_after_reopening() {
    let mut bench = Bench::streaming(1, 1_000);
    bench.answer(all(0..2));
    assert!(bench.sender.was_delayed(at(0)), "not confirmed yet");
    bench.ack(1_100, 0);
    assert!(!bench.sender.was_delayed(at(0)));
    bench.ack(2_100, 1);
    assert!(bench.sender.was_delayed(at(1)));

    bench.sender.handle_log(now(0), view(2), &mut bench.fx);
    reopen(&mut bench, at(1));
    bench.answer(all(2..3));
    bench.ack(1_100, 2);
    assert!(bench.sender.was_delayed(at(2)));
    assert_eq!(bench.sender.resume().mark_delete, at(2));
}
