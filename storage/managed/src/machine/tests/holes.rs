//! Cursors with many holes: what is stored, in which form, and how it is listed in pages.

use super::fixture::{TestLog, options};
use crate::cursor_record::{CursorOp, RecordWriter, decode, pack};
use crate::testing::Executed;
use crate::{AckSet, Cursor, CursorId, ManagedEffect, ManagedOptions};
use base::{LedgerId, Position};
use std::collections::BTreeMap;
use wire::bookie::BookieRequest;

type Acks = Vec<(Position, Option<AckSet>)>;

/// Of every four entries the second is acknowledged and the fourth partly.
fn with_holes(positions: &[Position]) -> Acks {
    positions
        .as_chunks::<4>()
        .0
        .iter()
        .flat_map(|four| [(four[1], None), (four[3], Some(AckSet::from_wire(&[5])))])
        .collect()
}

/// Acknowledges, and returns the bytes written to each cursor ledger meanwhile.
fn ack_and_measure(rig: &mut TestLog, id: CursorId, acks: &[(Position, Option<AckSet>)]) -> BTreeMap<LedgerId, usize> {
    let mut records = BTreeMap::new();
    rig.log.ack_each(rig.now, id, acks, 0, &mut rig.fx);
    while !rig.fx.is_empty() {
        for effect in rig.fx.take() {
            if let ManagedEffect::Bookie { request: BookieRequest::Add { ledger, entry, data, .. }, .. } = &effect {
                records.insert((*ledger, *entry), data.len());
            }
            if let Executed::Response(answer) = rig.storage.execute(effect) {
                answer.deliver(rig.now, &mut rig.log, &mut rig.fx);
            }
        }
    }
    let mut ledgers = BTreeMap::new();
    records.into_iter().for_each(|((ledger, _), bytes)| *ledgers.entry(ledger).or_default() += bytes);
    ledgers
}

fn listed(cursor: &Cursor) -> Vec<CursorOp> {
    cursor.snapshot(0, usize::MAX).collect()
}

#[test]
fn a_large_cursor_is_stored_packed_and_returns_to_the_plain_form_when_it_shrinks() {
    let mut rig = TestLog::new(ManagedOptions { cursor_plain_max: 1000, ledger_entries_max: 1500, ..options() });
    let id = rig.cursor("s", Position::EARLIEST);
    let positions = rig.add(0..4000);
    let acks = with_holes(&positions);
    rig.ack(id, &acks[1..]).unwrap();
    rig.reopen();
    let id = rig.by_name("s");
    let packed = ack_and_measure(&mut rig, id, &acks[..1])[&rig.log.store().cursor_ledger().unwrap()];
    assert!(packed < 3 * acks.len(), "{packed} bytes");
    let before = listed(rig.log.cursor(id).unwrap());
    assert_eq!(before.len(), 1 + acks.len());
    rig.reopen();
    assert_eq!(listed(rig.log.cursor(id).unwrap()), before);

    rig.ack(id, &[(positions[0], None)]).unwrap();
    let packed_ledger = rig.log.store().cursor_ledger().unwrap();
    let filled = positions[..2000].iter().map(|at| (*at, None));
    let written = ack_and_measure(&mut rig, id, &filled.collect::<Acks>());
    let plain_ledger = rig.log.store().cursor_ledger().unwrap();
    let mut plain = RecordWriter::default();
    rig.log.cursor(id).unwrap().snapshot(id.0, usize::MAX).for_each(|op| plain.push(&op));
    assert_ne!(plain_ledger, packed_ledger, "a rollback needs a ledger without the packed form");
    assert_eq!(written[&plain_ledger], plain.len());
}

#[test]
fn the_packed_bytes_do_not_change() {
    let mut rig = TestLog::new(ManagedOptions { ledger_entries_max: 100, ..options() });
    let id = rig.cursor("s", Position::EARLIEST);
    let positions = rig.add(0..9);
    rig.ack(id, &with_holes(&positions)).unwrap();
    rig.ack(id, &[(positions[6], None)]).unwrap();
    let cursor = rig.log.cursor(id).unwrap();
    let mut record = RecordWriter::default();
    let mut items = Vec::new();
    pack(0, cursor, false, |op| {
        record.push_encoded(op);
        items.push(op.to_vec());
    });
    assert!(items.iter().all(|op| op.starts_with(&[9, 0])));
    assert!(items[0].ends_with(&[4, 1, 0, 4, 2]) && items[1].ends_with(&[6, 3, 3, 5, 4, 3, 5]), "{items:?}");
    assert_eq!(decode(&record.finish()).unwrap(), listed(cursor)[1..]);
}

#[test]
fn pages_list_every_acknowledgement_once() {
    let mut rig = TestLog::new(ManagedOptions { ledger_entries_max: 30, ..options() });
    let id = rig.cursor("s", Position::EARLIEST);
    let positions = rig.add(0..100);
    rig.ack(id, &with_holes(&positions)).unwrap();
    let cursor = rig.log.cursor(id).unwrap();
    for size in [1, 7, 1000] {
        let mut from = Position::EARLIEST;
        let mut ranges = Vec::new();
        let mut batches = Vec::new();
        while from < Position::LATEST {
            let end = cursor.page_end(from, size);
            assert!(end > from && cursor.acked_within(from..end).count() <= size);
            ranges.extend(cursor.acked_within(from..end));
            batches.extend(cursor.batch_acks_within(from..end));
            from = end;
        }
        assert!(cursor.individually_acked().eq(ranges) && cursor.batch_acks().eq(batches), "pages of {size}");
    }
}
