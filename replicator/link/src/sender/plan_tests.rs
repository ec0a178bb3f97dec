//! Tests of the decision table in `plan`, row by row.

use super::*;
use base::{LedgerId, RegionId};

fn at(entry: i64) -> Position {
    Position::new(LedgerId::compose(RegionId(1), 3), entry)
}

/// Incarnation 7 acknowledged up to `acked`; the cursor is at `mark_delete`; the log ends at 100.
fn local_state(acked: Option<i64>, mark_delete: i64, trimmed_up_to: Option<i64>) -> LocalState {
    LocalState {
        durable: LinkResume {
            incarnation: acked.map(|_| 7),
            last_forwarded: acked.map(at),
            ..LinkResume::starting_after(at(mark_delete), 5)
        },
        log: LogView {
            freed_up_to: Position::EARLIEST,
            trimmed_up_to: trimmed_up_to.map_or(Position::EARLIEST, at),
            last_confirmed: at(100),
            messages_end: 101,
        },
        cursor_high: at(mark_delete),
    }
}

fn remote(incarnation: u64, watermark: Option<i64>) -> RemoteReplica {
    RemoteReplica { incarnation, watermark: watermark.map(at) }
}

fn resumption(known: LocalState, remote: RemoteReplica) -> Resumption {
    match decide(known, remote) {
        ResumeDecision::Resume(resumption) => resumption,
        ResumeDecision::Halt(alarm) => panic!("halted: {alarm}"),
    }
}

#[test]
fn a_first_contact_starts_after_the_cursor() {
    let r = resumption(local_state(None, 10, None), remote(7, None));
    assert_eq!((r.after, r.previous, r.alarms), (at(10), Position::EARLIEST, vec![]));
    assert_eq!(r.resume, LinkResume { incarnation: None, last_forwarded: None, ..local_state(None, 10, None).durable });
}

#[test]
fn a_first_contact_with_a_non_empty_replica_resumes_after_its_entries() {
    let r = resumption(local_state(None, 10, None), remote(7, Some(20)));
    assert_eq!((r.after, r.previous, r.alarms), (at(20), at(20), vec![]));
    assert_eq!((r.resume.incarnation, r.resume.last_forwarded, r.resume.mark_delete), (Some(7), Some(at(20)), at(20)));
}

#[test]
fn the_same_replica_resumes_after_the_later_of_watermark_and_cursor() {
    let ahead = resumption(local_state(Some(8), 10, None), remote(7, Some(20)));
    assert_eq!((ahead.after, ahead.previous, ahead.alarms), (at(20), at(20), vec![]));
    let behind = resumption(local_state(Some(8), 10, None), remote(7, Some(8)));
    assert_eq!((behind.after, behind.previous, behind.alarms), (at(10), at(8), vec![]));
}

#[test]
fn a_cursor_at_the_end_of_a_trimmed_ledger_is_no_missing_history() {
    // The log knows only that its first ledger starts beyond the cursor.
    let mut known = local_state(Some(8), 10, None);
    known.log.trimmed_up_to = Position::new(LedgerId(at(0).ledger.0 + 1), -1);
    assert_eq!(resumption(known, remote(7, Some(8))).after, at(10));
}

#[test]
fn a_replica_that_lost_entries_gets_them_again_with_an_alarm() {
    let r = resumption(local_state(Some(8), 10, Some(3)), remote(7, Some(4)));
    assert_eq!((r.after, r.previous), (at(4), at(4)));
    assert_eq!(r.alarms, [LinkAlarm::RemoteLostAcked { acked: at(8), watermark: Some(at(4)) }]);
    assert_eq!((r.resume.last_forwarded, r.resume.mark_delete), (Some(at(4)), at(4)));
}

#[test]
fn a_replica_that_lost_entries_which_are_trimmed_here_halts_the_link() {
    for watermark in [Some(2), None] {
        let alarm = LinkAlarm::Halted { acked: at(8), watermark: watermark.map(at), trimmed_up_to: at(3) };
        assert_eq!(decide(local_state(Some(8), 10, Some(3)), remote(7, watermark)), ResumeDecision::Halt(alarm));
    }
}

#[test]
fn freed_entries_halt_the_link_only_if_the_replica_has_lost_them() {
    let mut local = local_state(Some(8), 10, None);
    local.log.freed_up_to = at(5);
    let alarm = LinkAlarm::Halted { acked: at(8), watermark: Some(at(4)), trimmed_up_to: at(5) };
    assert_eq!(decide(local, remote(7, Some(4))), ResumeDecision::Halt(alarm));
    assert_eq!(resumption(local, remote(7, Some(5))).after, at(5));
    assert_eq!(resumption(local, remote(9, None)).after, Position::EARLIEST);
}

#[test]
fn a_new_replica_starts_from_the_beginning_while_the_log_is_complete() {
    let r = resumption(local_state(Some(8), 10, None), remote(9, None));
    assert_eq!((r.after, r.previous), (Position::EARLIEST, Position::EARLIEST));
    assert_eq!(r.alarms, [LinkAlarm::RemoteReplaced { was: 7, now: 9, watermark: None }]);
    assert_eq!(r.resume.mark_delete, Position::EARLIEST);
}

#[test]
fn a_new_replica_of_a_trimmed_log_gets_what_is_retained_with_an_alarm() {
    let r = resumption(local_state(Some(8), 10, Some(3)), remote(9, None));
    assert_eq!((r.after, r.previous, r.resume.mark_delete), (at(3), Position::EARLIEST, at(3)));
    assert_eq!(r.alarms[1], LinkAlarm::HistoryMissing { watermark: None, trimmed_up_to: at(3) });
}

#[test]
fn a_new_replica_is_never_credited_with_acks_of_the_old_one() {
    let r = resumption(local_state(Some(8), 10, None), remote(9, Some(4)));
    assert_eq!((r.after, r.previous, r.resume.mark_delete), (at(4), at(4), at(4)));
}

#[test]
fn a_watermark_from_another_history_is_an_alarm_and_confirms_nothing() {
    let mut restored = local_state(Some(90), 90, Some(3));
    restored.durable.diverged_at = at(120);
    let r = resumption(restored, remote(7, Some(120)));
    assert_eq!(r.alarms, [LinkAlarm::OriginBehind { resumed_after: at(90), watermark: at(120) }]);
    assert_eq!((r.after, r.previous, r.resume.mark_delete), (at(90), at(120), at(90)));
    assert_eq!(resumption(restored, remote(9, Some(120))).after, at(3), "a new replica gets all that is retained");
    assert_eq!(resumption(restored, remote(7, Some(95))).resume.diverged_at, Position::EARLIEST);
}

#[test]
fn a_recreated_origin_topic_resumes_after_the_old_watermark() {
    let mut fresh = local_state(None, 0, None);
    fresh.durable = LinkResume::starting_after(Position::EARLIEST, 0);
    fresh.log.last_confirmed = Position::EARLIEST;
    let r = resumption(fresh, remote(7, Some(50)));
    assert_eq!((r.after, r.previous, r.alarms), (at(50), at(50), vec![]));
}
