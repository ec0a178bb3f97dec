//! Tests of logs whose entries are acknowledged out of order: freeing in the middle of the chain, bitmaps and sparse reads.

use super::fixture::{TestLog, data, options};
use crate::testing::Fixture;
use crate::{
    CheckpointRule, CursorId, FreeRule, ManagedEffect, ManagedEvent, ManagedOptions, Read, Retention, TrimHolder,
};
use base::{EntryData, Position, Rng};
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

const SECOND: Duration = Duration::from_secs(1);

/// Five ledgers of four entries and an open one, with one cursor.
fn pinned(options: ManagedOptions) -> (TestLog, CursorId, Vec<Position>) {
    let mut rig = TestLog::new(options);
    rig.log.context_mut().set_free_rule(FreeRule::Acknowledged);
    let id = rig.cursor("s", Position::EARLIEST);
    let positions = rig.add(0..21);
    (rig, id, positions)
}

fn ack(rig: &mut TestLog, id: CursorId, positions: &[Position]) {
    rig.ack(id, &positions.iter().map(|position| (*position, None)).collect::<Vec<_>>()).unwrap();
    rig.advance_time(SECOND);
}

#[test]
fn an_unacknowledged_entry_pins_only_its_own_ledger() {
    for inline_growth_max in [100, 1] {
        let (mut rig, id, positions) = pinned(ManagedOptions { inline_growth_max, page_ledgers: 2, ..options() });
        ack(&mut rig, id, &[&positions[1..13], &positions[14..]].concat());
        for _ in 0..2 {
            assert_eq!(rig.numbers(Position::EARLIEST), [0, 1, 2, 3, 12, 13, 14, 15, 20]);
            assert_eq!(rig.numbers(positions[5]), [12, 13, 14, 15, 20]);
            let chain = rig.log.chain();
            assert_eq!((chain.entries(), chain.bytes(), chain.dropped_up_to()), (9, 99, positions[19]));
            assert!(chain.is_dropped(positions[4]) && !chain.is_dropped(positions[12]));
            assert_eq!(rig.log.cursor(rig.by_name("s")).unwrap().backlog_entries(&rig.log), 2);
            assert_eq!(rig.storage.stored_ledgers().len(), 4, "three ledgers and the cursor ledger");
            rig.reopen();
        }
        let id = rig.by_name("s");
        ack(&mut rig, id, &[positions[0], positions[13]]);
        assert_eq!((rig.log.cursor(id).unwrap().mark_delete(), rig.log.chain().entries()), (positions[20], 0));
        rig.log.delete(rig.now, Vec::new(), &mut rig.fx);
        rig.drive();
        assert_eq!((rig.storage.meta().len(), rig.storage.stored_ledgers()), (0, vec![]));
    }
}

#[test]
fn the_ledger_of_an_entry_that_stays_unacknowledged_is_rolled_over_as_early_as_a_consumed_one() {
    for (retention, entries) in [(Retention::NONE, 15..30), (Retention::FOREVER, 200..201)] {
        let mut rig =
            TestLog::new(ManagedOptions { ledger_entries_max: 1000, consumed_bytes_min: 100, retention, ..options() });
        rig.log.context_mut().set_free_rule(FreeRule::Acknowledged);
        let id = rig.cursor("s", Position::EARLIEST);
        for first in (0..200).step_by(5) {
            let positions = rig.add(first..first + 5);
            ack(&mut rig, id, &positions[usize::from(first == 0)..]);
        }
        assert!(entries.contains(&rig.log.chain().entries()), "{} entries", rig.log.chain().entries());
    }
}

#[test]
fn the_pinned_ledger_is_small_at_any_publish_rate() {
    let mut rig = TestLog::new(ManagedOptions { ledger_entries_max: 1000, ..options() });
    rig.log.context_mut().set_free_rule(FreeRule::Acknowledged);
    let id = rig.cursor("s", Position::EARLIEST);
    let body = Bytes::from(vec![0; 1 << 20]);
    rig.add(0..1);
    // No time passes.
    for number in 1..80 {
        rig.log.add(rig.now, number, EntryData::new(Bytes::new(), body.clone()), &mut rig.fx).unwrap();
        rig.take();
        let last = rig.log.chain().last_confirmed();
        rig.ack(id, &[(last, None)]).unwrap();
    }
    let pinned = rig.log.chain().ledgers().next().unwrap();
    assert!(pinned.closed_ms.is_some() && pinned.bytes < 70 << 20, "{pinned:?}");
}

#[test]
fn other_cursors_holders_retention_checkpoints_and_the_rule_keep_ledgers() {
    let (mut rig, id, positions) = pinned(options());
    let other = rig.cursor("other", Position::EARLIEST);
    ack(&mut rig, id, &positions[1..]);
    assert_eq!(rig.log.chain().entries(), 21);
    rig.log.hold_trim(rig.now, TrimHolder::Keys, positions[9], &mut rig.fx);
    ack(&mut rig, other, &positions[1..]);
    assert_eq!(rig.log.chain().entries(), 17);
    rig.log.set_checkpoint_rule(rig.now, CheckpointRule::Required, &mut rig.fx);
    rig.log.hold_trim(rig.now, TrimHolder::Keys, Position::LATEST, &mut rig.fx);
    rig.advance_time(SECOND);
    assert_eq!(rig.log.chain().entries(), 17);
    rig.log.set_retention(rig.now, Retention { bytes: None, time: Some(60 * SECOND) }, &mut rig.fx);
    rig.log.set_checkpoint_rule(rig.now, CheckpointRule::Unused, &mut rig.fx);
    rig.advance_time(SECOND);
    assert!(!rig.log.cursors().has_freeable_ledgers());
    rig.log.context_mut().set_free_rule(FreeRule::Paused);
    rig.advance_time(60 * SECOND);
    assert_eq!((rig.log.chain().entries(), rig.log.cursors().has_freeable_ledgers()), (17, true));
    rig.log.context_mut().set_free_rule(FreeRule::Acknowledged);
    rig.log.trim_now(rig.now, &mut rig.fx);
    rig.advance_time(SECOND);
    assert_eq!(rig.log.chain().entries(), 5);
    rig.advance_time(SECOND);
    assert!(rig.log.next_deadline().is_none_or(|due| due > rig.now.mono + 60 * SECOND), "an idle log is not polled");
}

#[test]
fn a_ledger_is_not_freed_before_its_acknowledgements_are_durable() {
    let (mut rig, id, positions) = pinned(options());
    ack(&mut rig, id, &positions[4..7]);
    rig.log.trim_now(rig.now, &mut rig.fx);
    rig.log.ack_each(rig.now, id, &[(positions[7], None)], 0, &mut rig.fx);
    rig.fx.take();
    rig.advance_time(SECOND);
    rig.reopen();
    assert_eq!(rig.log.chain().entries(), 21);
}

#[test]
fn a_pending_read_survives_the_freeing_of_another_ledger_or_its_own() {
    let (mut rig, id, positions) = pinned(ManagedOptions { cache_bytes_max: 0, ..options() });
    let reads = [2, 5, 9, 17].map(|n| rig.log.read(rig.now, positions[n], 1, 100, &mut rig.fx));
    let delayed = rig.fx.take();
    rig.ack(id, &[&positions[4..8], &positions[12..16]].concat().iter().map(|at| (*at, None)).collect::<Vec<_>>())
        .unwrap();
    rig.advance_time(SECOND);
    delayed.into_iter().for_each(|effect| rig.fx.push(effect));
    rig.advance_time(10 * SECOND);
    let events = rig.take();
    for (read, n) in reads.into_iter().zip([2, 8, 9, 17]) {
        let Read::Pending(read) = read else { panic!("{read:?}") };
        let result = Ok(vec![crate::Entry { position: positions[n], data: data(n as u64) }]);
        assert!(events.contains(&ManagedEvent::ReadDone { read, result }), "{n}: {events:?}");
    }
}

/// Random acknowledgements and seeks of two cursors, with crashes between any two effects.
#[test]
fn no_crash_loses_an_unacknowledged_entry_or_a_confirmed_acknowledgement() {
    // Freeing I3
    let mut freed = 0;
    for seed in 0..20 {
        let options = ManagedOptions { inline_growth_max: 1, page_ledgers: 2, cursor_plain_max: 0, ..options() };
        let mut t = Fixture::with_options(ManagedOptions { summary_every: 2, cursor_log_bytes_max: 200, ..options });
        let mut rng = Rng::new(seed);
        let names = ["a", "b"];
        for name in names {
            t.log.create_cursor(t.now, name, Position::EARLIEST, BTreeMap::new(), 0, &mut t.fx);
        }
        let positions: Vec<_> = (0..41).map(|n| t.append(data(n))).collect();
        let mut confirmed = BTreeSet::new();
        let mut pending = BTreeMap::new();
        for ctx in 1..200 {
            t.log.context_mut().set_free_rule(FreeRule::Acknowledged);
            t.log.context_mut().allow_dense_holes();
            let cursors: Vec<_> = t.log.cursors().iter().map(|(id, _)| id).collect();
            let cursor = ctx as usize % 2;
            let position = *rng.pick(&positions[1..]).unwrap();
            let acks: Vec<_> =
                [position, position.next()].into_iter().filter(|at| t.log.chain().contains(*at)).collect();
            t.log.ack_each(
                t.now,
                cursors[cursor],
                &acks.iter().map(|at| (*at, None)).collect::<Vec<_>>(),
                ctx,
                &mut t.fx,
            );
            pending.insert(ctx, acks.into_iter().map(|at| (cursor, at)).collect::<Vec<_>>());
            t.now.mono = t.now.mono + SECOND / 2;
            t.log.on_deadline(t.now, &mut t.fx);
            for _ in 0..rng.below(12) {
                t.step();
            }
            for event in t.take_events() {
                if let ManagedEvent::CursorDone { ctx, result: Ok(()) } = event {
                    confirmed.extend(pending.remove(&ctx).unwrap_or_default());
                }
            }
            if rng.one_in(15) {
                t.crash();
                confirmed.extend(check_recovered(&t, &positions, &confirmed, &std::mem::take(&mut pending)));
            }
        }
        freed += 41 - t.log.chain().entries();
    }
    assert!(freed > 20 * 10, "{freed}");
}

/// Checks the recovered cursors, and returns what they have acknowledged.
fn check_recovered(
    t: &Fixture,
    positions: &[Position],
    confirmed: &BTreeSet<(usize, Position)>,
    pending: &BTreeMap<u64, Vec<(usize, Position)>>,
) -> Vec<(usize, Position)> {
    let mut acked = Vec::new();
    for (index, (_, cursor)) in t.log.cursors().iter().enumerate() {
        let is_done = |at: &Position| cursor.is_acked(*at) || t.log.chain().is_dropped(*at);
        for at in positions {
            let is_pending = pending.values().flatten().any(|ack| *ack == (index, *at));
            assert!(is_done(at) == confirmed.contains(&(index, *at)) || (is_pending && is_done(at)), "{index} {at}");
        }
        assert_eq!(cursor.backlog_entries(&t.log), positions.iter().filter(|at| !is_done(at)).count() as u64);
        acked.extend(positions.iter().filter(|at| is_done(at)).map(|at| (index, *at)));
    }
    acked
}

#[test]
fn dense_holes_are_stored_in_about_a_bit_each_only_if_the_owner_allows_it() {
    let snapshot_bytes = |is_allowed| {
        let mut rig = TestLog::new(ManagedOptions { ledger_entries_max: 1_000, cursor_plain_max: 10, ..options() });
        let id = rig.cursor("s", Position::EARLIEST);
        let odd: Vec<_> = rig.add(0..2_000).into_iter().skip(1).step_by(2).collect();
        ack(&mut rig, id, &odd);
        rig.reopen();
        if is_allowed {
            rig.log.context_mut().allow_dense_holes();
        }
        rig.cursor("other", Position::EARLIEST);
        let bytes = rig.log.cursors().log.open_writer().unwrap().length();
        rig.reopen();
        let cursor = rig.log.cursor(rig.by_name("s")).unwrap();
        assert!(cursor.individually_acked().eq(odd.iter().map(|at| (at.ledger, at.entry.0, at.entry.0))));
        assert_eq!((cursor.holes(), cursor.weight()), (1_000, 16));
        bytes
    };
    assert!(snapshot_bytes(true) < 400 && snapshot_bytes(false) > 2_000);
}

#[test]
fn sparse_reads_fetch_only_their_entries_and_the_metadata_of_each_ledger_once() {
    let mut t = Fixture::with_options(options());
    let positions: Vec<_> = (0..40).map(|n| t.append(data(n))).collect();
    t.crash();
    for round in 0..2 {
        for position in positions.iter().skip(round).step_by(2) {
            assert!(matches!(t.log.read_sparse(t.now, *position, 1, 1 << 20, &mut t.fx), Read::Pending(_)));
        }
        let loads = t.fx.iter().filter(|effect| matches!(effect, ManagedEffect::Meta { .. })).count();
        t.drive();
        assert_eq!((loads, t.take_events().len()), ([10, 0][round], 20));
        assert_eq!((t.log.read_path_mut().take_counts().miss_entries, t.log.read_path().cache_bytes()), (20, 0));
    }
}
