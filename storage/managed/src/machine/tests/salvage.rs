//! Finding and recording lost entries, and the log afterwards.

use super::fixture::{KEY, TestLog, options};
use crate::testing::{Executed, StorageResponse};
use crate::{
    LOSSES_PREFIX, ManagedEffect, ManagedEvent, ManagedLedger, ManagedOptions, OffloadInput, OffloadRule, OpenMode,
    Retention, Salvage, SalvageError, SalvageInput, SalvageOptions, SalvageScope,
};
use base::{Effects, EntryData, LedgerId, LossKind, NodeId, OwnerId, Position, Rng};
use bytes::Bytes;
use offload::Destination;
use offload::format::BLOCK_BYTES;
use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

const NODES: [u64; 3] = [1, 2, 3];
const MINUTE: Duration = Duration::from_secs(60);

fn report() -> SalvageScope {
    SalvageScope::Report(BTreeSet::new())
}

fn accept() -> SalvageScope {
    SalvageScope::Accept(BTreeSet::new())
}

/// A log that keeps everything, in ledgers of four entries.
fn log_with(entries: u64) -> (TestLog, Vec<Position>) {
    let mut t =
        TestLog::new(ManagedOptions { retention: Retention::FOREVER, unsubscribed: Retention::FOREVER, ..options() });
    let positions = t.add(0..entries);
    (t, positions)
}

fn lose(t: &mut TestLog, nodes: &[u64], ledger: LedgerId, entries: Range<i64>) {
    nodes.iter().for_each(|node| t.storage.lose(NodeId(*node), ledger, entries.clone()));
}

/// Runs a salvage while the nodes `down` do not respond.
fn salvage_without(t: &mut TestLog, scope: SalvageScope, down: &[u64], members: &[u64]) -> Salvage {
    let members = Some(members.iter().copied().map(NodeId).collect());
    let options = SalvageOptions { key: KEY.into(), scope, log: t.log.options().clone().into(), keys: None, members };
    let mut fx = Effects::new();
    let mut salvage = Salvage::start(OwnerId(99), options, t.now, &mut fx);
    while salvage.outcome().is_none() {
        if fx.is_empty() {
            t.now.mono = t.now.mono.max(salvage.next_deadline().unwrap());
            salvage.handle(t.now, &SalvageInput::Deadline, &mut fx);
        }
        for effect in fx.take() {
            if matches!(&effect, ManagedEffect::Bookie { to, .. } if down.contains(&to.0)) {
                continue;
            }
            let input = match t.storage.execute(effect) {
                Executed::Response(StorageResponse::Bookie { from, response }) => SalvageInput::Bookie(from, response),
                Executed::Response(StorageResponse::Meta { id, response }) => SalvageInput::Meta(id, response),
                Executed::Response(StorageResponse::Offload { id, result }) => SalvageInput::Offload(id, result),
                other => panic!("{other:?}"),
            };
            salvage.handle(t.now, &input, &mut fx);
        }
    }
    salvage
}

fn losses(t: &mut TestLog, scope: SalvageScope) -> Vec<(LedgerId, Range<u64>)> {
    let salvage = salvage_without(t, scope, &[], &NODES);
    assert_eq!(salvage.outcome(), Some(&Ok(())));
    salvage.losses().iter().map(|loss| (loss.ledger, loss.entries())).collect()
}

fn offload(t: &mut TestLog, deletion_lag: Duration) {
    let destination = Destination { bucket: "cold".into(), directory: "east/t/n/".into() }.into();
    let rule =
        OffloadRule { destination, threshold_bytes: Some(0), threshold_age: None, deletion_lag, journal_age: MINUTE };
    t.log.handle_offload(t.now, OffloadInput::Rule(Some(rule)), &mut t.fx);
    t.drive();
}

#[test]
fn only_entries_without_any_replica_are_lost_and_a_report_changes_nothing() {
    let (mut t, at) = log_with(10);
    lose(&mut t, &NODES, at[0].ledger, 1..3);
    lose(&mut t, &[1, 2], at[0].ledger, 0..4);
    let before = t.storage.meta().clone();
    assert_eq!(losses(&mut t, report()), [(at[0].ledger, 1..3)]);
    assert!(t.storage.meta().iter_prefix("/").eq(before.iter_prefix("/")));
    assert_eq!(losses(&mut t, accept()), [(at[0].ledger, 1..3)]);
    t.reopen();
    assert_eq!(t.numbers(Position::EARLIEST), [0, 3, 4, 5, 6, 7, 8, 9]);
    assert_eq!(t.log.chain().next(at[0]), at[3]);
    assert_eq!(losses(&mut t, accept()), []);
}

#[test]
fn an_entry_that_a_bookie_lists_is_lost_only_if_its_own_reads_keep_failing() {
    // Entry 0 is absent or unreadable, 1 and 2 are readable in the end, and 3 is unreadable.
    for (is_absent, failures) in [(true, 0), (true, 10), (false, 0), (false, 10)] {
        let (mut t, at) = log_with(6);
        let ledger = at[0].ledger;
        lose(&mut t, &[1, 2], ledger, 0..4);
        if is_absent {
            lose(&mut t, &[3], ledger, 0..1);
        }
        for (entry, failures) in [(0, u32::MAX), (1, failures), (2, failures), (3, u32::MAX)] {
            t.storage.damage(NodeId(3), ledger, entry, failures);
        }
        assert_eq!(losses(&mut t, accept()), [(ledger, 0..1), (ledger, 3..4)]);
        t.reopen();
        assert_eq!(t.numbers(Position::EARLIEST), [1, 2, 4, 5]);
    }
}

#[test]
fn the_blocks_between_the_damaged_ones_of_an_object_are_kept() {
    let (mut t, _) = log_with(0);
    for _ in 0..5 {
        let ctx = t.next_ctx();
        let block = EntryData::new(Bytes::new(), vec![7; BLOCK_BYTES].into());
        t.log.add(t.now, ctx, block, &mut t.fx).unwrap();
        t.drive();
    }
    let ledger = t.log.chain().first().ledger;
    offload(&mut t, Duration::ZERO);
    let object = t.storage.objects.objects.values_mut().next().unwrap();
    let mut changed = object.to_vec();
    [0, 2].into_iter().for_each(|block| changed[block * BLOCK_BYTES + 1000] ^= 1);
    *object = changed.into();
    assert_eq!(losses(&mut t, report()), [(ledger, 0..1), (ledger, 2..3)]);
}

#[test]
fn cursors_and_trimming_pass_any_set_of_lost_entries() {
    for seed in 0..200 {
        let mut rng = Rng::new(seed);
        let (mut t, at) = log_with(12);
        let cursor = t.cursor("c", Position::EARLIEST);
        let acked: BTreeSet<u64> = (0..12).filter(|_| rng.percent(40)).collect();
        let acks: Vec<_> = acked.iter().map(|n| (at[*n as usize], None)).collect();
        t.ack(cursor, &acks).unwrap();
        t.reopen();
        let share = rng.range(10, 100);
        let (lost, kept): (Vec<u64>, Vec<u64>) = (0..12).partition(|_| rng.percent(share));
        for Position { ledger, entry } in lost.iter().map(|n| at[*n as usize]) {
            lose(&mut t, &NODES, ledger, entry.0..entry.0 + 1);
        }
        losses(&mut t, accept());
        t.reopen();
        assert_eq!(t.numbers(Position::EARLIEST), kept, "{seed}");
        let cursor = t.by_name("c");
        let unacked: Vec<_> = kept.iter().filter(|n| !acked.contains(n)).map(|n| (at[*n as usize], None)).collect();
        assert_eq!(t.log.cursor(cursor).unwrap().backlog_entries(&t.log), unacked.len() as u64, "{seed}");
        t.ack(cursor, &unacked).unwrap();
        let passed = t.log.cursor(cursor).unwrap();
        assert_eq!((passed.backlog_entries(&t.log), passed.backlog_bytes(&t.log), passed.holes()), (0, 0, 0), "{seed}");
        t.log.set_retention(t.now, Retention::NONE, &mut t.fx);
        t.drive();
        assert_eq!(t.log.chain().ledgers().count(), 0, "{seed}");
        t.add(20..21);
        assert_eq!(t.numbers(Position::EARLIEST), [20]);
    }
}

#[test]
fn a_node_that_is_down_has_lost_nothing_until_it_is_removed() {
    let (mut t, at) = log_with(6);
    t.reopen();
    let ledger = at[0].ledger;
    lose(&mut t, &[1, 2], ledger, 1..2);
    let waiting = salvage_without(&mut t, accept(), &[3], &NODES);
    assert_eq!(waiting.outcome(), Some(&Err(SalvageError::NodeUnreachable { node: NodeId(3), ledger })));
    let unknown_member = salvage_without(&mut t, accept(), &[], &[1, 2]);
    assert_eq!(
        (unknown_member.outcome(), waiting.losses(), unknown_member.losses()),
        (Some(&Ok(())), &[][..], &[][..])
    );
    assert_eq!(salvage_without(&mut t, accept(), &[3], &[1, 2]).losses()[0].entries(), 1..2);
}

#[test]
fn an_open_ledger_whose_end_is_lost_is_closed_and_its_writer_confirms_nothing_more() {
    let (mut t, at) = log_with(7);
    let ledger = at[6].ledger;
    lose(&mut t, &[1], ledger, 0..4);
    assert_eq!(losses(&mut t, accept()), [], "the other two know the end");
    lose(&mut t, &[2], ledger, 0..4);
    lose(&mut t, &[3], ledger, 2..4);
    assert_eq!(losses(&mut t, accept()), [(ledger, 2..u64::MAX)]);
    assert_eq!(t.add(7..8), []);
    t.reopen();
    assert_eq!(t.numbers(Position::EARLIEST), [0, 1, 2, 3, 4, 5]);
    assert!(t.log.resume_index(6) >= 1 << 32 && t.log.chain().is_lost(at[6]));
}

#[test]
fn a_damaged_cursor_ledger_takes_the_cursors_back_to_before_the_damage() {
    let (mut t, at) = log_with(4);
    let cursor = t.cursor("c", Position::EARLIEST);
    at[..3].iter().for_each(|position| t.ack_up_to(cursor, *position).unwrap());
    let ledger = t.log.store().cursor_ledger().unwrap();
    t.reopen();
    lose(&mut t, &NODES, ledger, 2..3);
    let salvage = salvage_without(&mut t, accept(), &[], &NODES);
    assert_eq!(
        Vec::from_iter(salvage.losses().iter().map(|loss| (loss.kind, loss.first_entry))),
        [(LossKind::Cursors, 2)]
    );
    t.reopen();
    assert_eq!(t.log.cursor(t.by_name("c")).unwrap().mark_delete(), at[0]);
}

#[test]
fn a_missing_object_is_lost_and_an_unreachable_store_is_not() {
    let (mut t, at) = log_with(14);
    offload(&mut t, Duration::ZERO);
    let second = t.storage.objects.objects.keys().nth(1).cloned().unwrap();
    t.storage.objects.objects.remove(&second);
    t.storage.objects.is_down = true;
    let waiting = salvage_without(&mut t, accept(), &[], &NODES);
    assert!(
        matches!(waiting.outcome(), Some(Err(SalvageError::StoreUnavailable { .. }))) && waiting.losses().is_empty()
    );
    t.storage.objects.is_down = false;
    assert_eq!(losses(&mut t, accept()), [(at[4].ledger, 0..4)]);
    t.reopen();
    assert_eq!(t.numbers(Position::EARLIEST), [0, 1, 2, 3, 8, 9, 10, 11, 12, 13]);
}

#[test]
fn an_offloaded_copy_stands_in_for_lost_replicas() {
    let (mut t, at) = log_with(6);
    offload(&mut t, MINUTE);
    lose(&mut t, &NODES, at[0].ledger, 0..4);
    assert_eq!(losses(&mut t, accept()), []);
    t.reopen();
    assert_eq!(t.numbers(Position::EARLIEST), [0, 1, 2, 3, 4, 5]);
}

#[test]
fn a_log_that_cannot_be_recovered_is_deleted_with_the_summary_of_its_losses() {
    let (mut t, at) = log_with(6);
    lose(&mut t, &NODES, at[0].ledger, 0..1);
    losses(&mut t, accept());
    assert_eq!(t.storage.meta().iter_prefix(LOSSES_PREFIX).count(), 1);
    lose(&mut t, &NODES, at[5].ledger, 0..4);
    let nodes = t.storage.nodes();
    t.log = ManagedLedger::open(OwnerId(2), KEY.into(), OpenMode::MustExist, options(), nodes, t.now, &mut t.fx);
    assert!(t.take().is_empty() && !t.log.is_stuck(t.now));
    t.advance_time(Duration::from_secs(6));
    t.log.delete(t.now, Vec::new(), &mut t.fx);
    assert_eq!(t.take(), [ManagedEvent::Deleted { result: Ok(()) }]);
    assert_eq!(t.storage.meta().iter_prefix("/").count(), 0);
}
