//! Cursor operations: one behaviour each.

use super::fixture::{KEY, TestLog, options};
use crate::summary::SUMMARY_BYTES_MAX;
use crate::testing::{Executed, StorageResponse};
use crate::{
    AckSet, Checkpoint, CursorError, CursorId, ManagedEffect, ManagedEvent, ManagedLedger, ManagedOptions, OpenMode,
};
use base::{LedgerId, OwnerId, Position};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use wire::bookie::{BookieRequest, BookieResponse, ReadOutcome};

#[test]
fn single_cumulative_and_partial_acks_survive_a_crash() {
    let mut rig = TestLog::new(options());
    let positions = rig.add(0..10);
    let cursor = rig.cursor("s", Position::EARLIEST);
    rig.ack_up_to(cursor, positions[1]).unwrap();
    let half = AckSet::from_wire(&[0b1100]);
    rig.ack(cursor, &[(positions[3], None), (positions[5], Some(half.clone())), (positions[4], None)]).unwrap();
    for _ in 0..2 {
        let id = rig.by_name("s");
        let cursor = rig.log.cursor(id).unwrap();
        assert_eq!(cursor.mark_delete(), positions[1]);
        assert_eq!(cursor.backlog_entries(&rig.log), 6);
        assert!(cursor.is_acked(positions[4]) && !cursor.is_acked(positions[2]));
        assert_eq!(cursor.batch_ack(positions[5]), Some(&half));
        rig.reopen();
    }
    let id = rig.by_name("s");
    rig.ack(id, &[(positions[5], Some(AckSet::from_wire(&[0b0011]))), (positions[2], None)]).unwrap();
    assert_eq!(rig.log.cursor(id).unwrap().mark_delete(), positions[5], "two halves make a whole");
}

#[test]
fn acks_of_entries_that_do_not_exist_are_refused_with_the_object() {
    let mut rig = TestLog::new(options());
    let positions = rig.add(0..2);
    let id = rig.cursor("s", Position::EARLIEST);
    let beyond = positions[1].next();
    let error = rig.ack(id, &[(positions[0], None), (beyond, None)]).unwrap_err();
    assert_eq!(
        error.to_string(),
        format!("cursor 's': entry {beyond} does not exist; the log holds {} to {}", positions[0], positions[1])
    );
    assert!(!rig.log.cursor(id).unwrap().is_acked(positions[0]), "all or nothing");
    for foreign in [Position::LATEST, Position::new(LedgerId(3), i64::MAX), Position::new(beyond.ledger, i64::MAX)] {
        assert!(
            matches!(rig.ack(id, &[(foreign, None)]), Err(CursorError::NoSuchEntry { .. })) || foreign < positions[0]
        );
        let _ = rig.ack_up_to(id, foreign);
    }
    assert!(matches!(rig.ack(CursorId(99), &[]), Err(CursorError::NoSuchCursor { id: 99 })));
}

#[test]
fn the_cursor_ledger_is_replaced_when_it_has_grown_and_the_old_one_goes() {
    let mut rig = TestLog::new(ManagedOptions { cursor_log_bytes_max: 300, ledger_entries_max: 1000, ..options() });
    assert_eq!(rig.log.store().cursor_ledger(), None);
    let id = rig.cursor("s", Position::EARLIEST);
    let first = rig.log.store().cursor_ledger().unwrap();
    let positions = rig.add(0..100);
    for position in positions.iter().step_by(2) {
        rig.ack(id, &[(*position, None)]).unwrap();
    }
    assert_ne!(rig.log.store().cursor_ledger(), Some(first));
    assert_eq!(rig.storage.stored_ledgers().len(), 2);
    rig.reopen();
    let id = rig.by_name("s");
    let cursor = rig.log.cursor(id).unwrap();
    assert!(positions.iter().step_by(2).all(|position| cursor.is_acked(*position)));
    assert!(positions.iter().skip(1).step_by(2).all(|position| !cursor.is_acked(*position)));
    assert_eq!(cursor.individually_acked().count(), 49);
}

/// One owner acks every other of 200 entries individually and crashes; the next owner must recover all acks. Returns how many
/// cursor records it read. `writer` and `reader` are their `summary_every`.
fn read_at_takeover(writer: u32, reader: u32, checkpoint_bytes: usize) -> usize {
    let with = |summary_every| ManagedOptions { summary_every, ledger_entries_max: 1000, ..options() };
    let mut rig = TestLog::new(with(writer));
    let id = rig.cursor("s", Position::EARLIEST);
    let positions = rig.add(0..200);
    let checkpoint = Checkpoint { position: positions[0], bytes: vec![7; checkpoint_bytes].into() };
    rig.log.checkpoint(rig.now, checkpoint.clone(), 0, &mut rig.fx);
    rig.take();
    for position in positions.iter().step_by(2) {
        rig.ack(id, &[(*position, None)]).unwrap();
    }
    let ledger = rig.log.store().cursor_ledger();
    let nodes = rig.storage.nodes();
    let mut read = BTreeSet::new();
    rig.log =
        ManagedLedger::open(OwnerId(2), KEY.into(), OpenMode::MustExist, with(reader), nodes, rig.now, &mut rig.fx);
    while !rig.fx.is_empty() {
        for effect in rig.fx.take() {
            let answer = match rig.storage.execute(effect) {
                Executed::Response(answer) => answer,
                Executed::Event(event) => {
                    assert_eq!(event, ManagedEvent::Opened { checkpoint: Some(checkpoint.clone()) });
                    continue;
                }
            };
            if let StorageResponse::Bookie { response: BookieResponse::Read { ledger: of, outcome, .. }, .. } = &answer
                && let ReadOutcome::Entries(entries) = outcome
                && Some(*of) == ledger
            {
                read.extend(entries.iter().map(|stored| stored.entry));
            }
            answer.deliver(rig.now, &mut rig.log, &mut rig.fx);
        }
    }
    let cursor = rig.log.cursor(rig.by_name("s")).unwrap();
    assert!(positions.chunks(2).all(|pair| cursor.is_acked(pair[0]) && !cursor.is_acked(pair[1])));
    read.len()
}

#[test]
fn a_takeover_reads_the_cursor_ledger_from_its_last_summary_on() {
    assert_eq!(read_at_takeover(32, 32, 9), 6, "records 96 to 101");
}

#[test]
fn all_records_are_read_where_either_owner_knows_no_summaries_or_the_state_is_too_large() {
    assert_eq!(read_at_takeover(0, 32, 9), 102);
    assert_eq!(read_at_takeover(32, 0, 9), 102);
    assert_eq!(read_at_takeover(32, 32, SUMMARY_BYTES_MAX), 102);
}

#[test]
fn volatile_cursors_are_answered_at_once_and_hold_nothing() {
    let mut rig = TestLog::new(options());
    let positions = rig.add(0..3);
    let id = rig.log.create_volatile_cursor("reader", Position::EARLIEST, BTreeMap::new());
    rig.log.ack_each(rig.now, id, &[(positions[0], None)], 7, &mut rig.fx);
    assert_eq!(rig.fx.take(), [ManagedEffect::Event(ManagedEvent::CursorDone { ctx: 7, result: Ok(()) })]);
    assert_eq!(rig.log.cursor(id).unwrap().mark_delete(), positions[0]);
    assert_eq!(rig.log.store().cursor_ledger(), None);
    rig.add(3..20);
    assert_eq!(rig.log.chain().entries(), 20, "a first subscription may still come");
    rig.advance_time(Duration::from_secs(601));
    assert_eq!(rig.log.chain().entries(), 0);
    assert_eq!(rig.log.cursor(id).unwrap().backlog_entries(&rig.log), 0);
    rig.reopen();
    assert_eq!(rig.log.cursors().iter().count(), 0);
}

#[test]
fn a_reset_moves_in_both_directions_and_forgets_acks() {
    let mut rig = TestLog::new(options());
    let positions = rig.add(0..4);
    let keep = rig.cursor("keep", Position::EARLIEST);
    let id = rig.cursor("s", Position::LATEST);
    assert_eq!(rig.log.cursor(id).unwrap().mark_delete(), positions[3]);
    for (to, mark, backlog) in [
        (Position::EARLIEST, rig.log.chain().previous(positions[0]), 4),
        (positions[1], positions[1], 2),
        (Position::LATEST, positions[3], 0),
        (positions[0], positions[0], 3),
    ] {
        let ctx = rig.next_ctx();
        rig.log.reset_cursor(rig.now, id, to, ctx, &mut rig.fx);
        rig.result(ctx).unwrap();
        let cursor = rig.log.cursor(id).unwrap();
        assert_eq!((cursor.mark_delete(), cursor.backlog_entries(&rig.log)), (mark, backlog));
        rig.ack(id, &[(positions[3], None)]).unwrap();
    }
    rig.reopen();
    let id = rig.by_name("s");
    assert_eq!(rig.log.cursor(id).unwrap().mark_delete(), positions[0]);
    assert!(rig.log.cursor(id).unwrap().is_acked(positions[3]));
    assert_ne!(keep, id);
}

#[test]
fn names_are_unique_and_properties_are_kept() {
    let mut rig = TestLog::new(options());
    let id = rig.cursor("s", Position::EARLIEST);
    rig.log.create_cursor(rig.now, "s", Position::EARLIEST, BTreeMap::new(), 50, &mut rig.fx);
    assert_eq!(rig.result(50), Err(CursorError::NameTaken { name: "s".into() }));
    let properties = BTreeMap::from([("k".to_owned(), "v".to_owned())]);
    rig.log.set_cursor_properties(rig.now, id, properties.clone(), 51, &mut rig.fx);
    rig.result(51).unwrap();
    rig.log.delete_cursor(rig.now, id, 52, &mut rig.fx);
    rig.result(52).unwrap();
    rig.log.create_cursor(rig.now, "s", Position::EARLIEST, properties.clone(), 53, &mut rig.fx);
    rig.result(53).unwrap();
    rig.reopen();
    assert_eq!(rig.log.cursors().iter().count(), 1);
    let id = rig.by_name("s");
    assert_eq!(rig.log.cursor(id).unwrap().properties(), &properties);
}

#[test]
fn operations_that_come_while_a_record_is_written_share_the_next_one() {
    let mut rig = TestLog::new(ManagedOptions { ledger_entries_max: 1000, ..options() });
    let positions = rig.add(0..100);
    let id = rig.cursor("s", Position::EARLIEST);
    for (n, position) in positions.iter().enumerate() {
        rig.log.ack_each(rig.now, id, &[(*position, None)], 1000 + n as u64, &mut rig.fx);
    }
    // One record for the first ack and one for all others, with three replicas each.
    let mut adds = 0;
    while !rig.fx.is_empty() {
        for effect in rig.fx.take() {
            adds += usize::from(matches!(effect, ManagedEffect::Bookie { request: BookieRequest::Add { .. }, .. }));
            match rig.storage.execute(effect) {
                Executed::Response(answer) => answer.deliver(rig.now, &mut rig.log, &mut rig.fx),
                Executed::Event(event) => rig.events.push(event),
            }
        }
    }
    assert_eq!(adds, 6);
    let done: Vec<u64> = rig.events.iter().filter_map(done_ctx).collect();
    assert_eq!(done, (1000..1100).collect::<Vec<_>>());
}

fn done_ctx(event: &ManagedEvent) -> Option<u64> {
    match event {
        ManagedEvent::CursorDone { ctx, result: Ok(()) } => Some(*ctx),
        _ => None,
    }
}

#[test]
fn an_ack_that_changes_nothing_is_answered_no_earlier_than_the_one_it_repeats() {
    let mut rig = TestLog::new(options());
    let positions = rig.add(0..2);
    let id = rig.cursor("s", Position::EARLIEST);
    for ctx in 50..53 {
        rig.log.ack_each(rig.now, id, &[(positions[0], None)], ctx, &mut rig.fx);
    }
    assert!(!rig.fx.iter().any(|effect| matches!(effect, ManagedEffect::Event(_))));
    let done: Vec<u64> = rig.take().iter().filter_map(done_ctx).collect();
    assert_eq!(done, [50, 51, 52]);
    rig.log.ack_each(rig.now, id, &[(positions[0], None)], 53, &mut rig.fx);
    assert_eq!(rig.fx.take(), [ManagedEffect::Event(ManagedEvent::CursorDone { ctx: 53, result: Ok(()) })]);
}

#[test]
fn a_cursor_can_be_deleted_while_the_log_is_busy() {
    let mut rig = TestLog::new(ManagedOptions { pending_requests_max: 1, ..options() });
    let positions = rig.add(0..3);
    let id = rig.cursor("s", Position::EARLIEST);
    for (ctx, position) in [(101, positions[0]), (102, positions[1])] {
        rig.log.ack_each(rig.now, id, &[(position, None)], ctx, &mut rig.fx);
    }
    rig.log.delete_cursor(rig.now, id, 103, &mut rig.fx);
    let events = rig.take();
    let outcome = |wanted| {
        events.iter().find_map(|event| match event {
            ManagedEvent::CursorDone { ctx, result } if *ctx == wanted => Some(result.clone()),
            _ => None,
        })
    };
    assert!(matches!(outcome(102), Some(Err(CursorError::Busy { .. }))));
    assert_eq!(outcome(103), Some(Ok(())));
    rig.cursor("s", Position::EARLIEST);
}
