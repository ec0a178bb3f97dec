//! Tests of ledger rollover, and of behaviour while the metadata store is full.

use super::fixture::{TestLog, data, options};
use crate::{ManagedEffect, ManagedEvent, ManagedOptions, Retention};
use base::Position;
use ledger::LedgerMetadata;
use meta_api::MetaResponse;
use std::time::Duration;

const HOUR: Duration = Duration::from_secs(3600);

/// Three full ledgers held by a cursor, in a full metadata store.
fn full_store() -> (TestLog, Vec<Position>) {
    let mut rig = TestLog::new(options());
    rig.cursor("s", Position::EARLIEST);
    let positions = rig.add(0..12);
    rig.storage.admission.growth_bytes_max = rig.storage.meta().bytes();
    (rig, positions)
}

#[test]
fn a_full_store_delays_the_next_ledger_until_trimming_has_made_space() {
    let (mut rig, positions) = full_store();
    assert_eq!(rig.add(12..13), []);
    rig.advance_time(HOUR);
    assert!(rig.log.store().rejection().is_some_and(|reason| reason.contains("is full")));
    assert_eq!(rig.ack_up_to(rig.by_name("s"), positions[11]), Ok(()));
    assert_eq!(rig.log.store().trimmed_up_to(), positions[11], "RecordStore I5");
    rig.advance_time(Duration::from_secs(30));
    assert_eq!(rig.log.store().rejection(), None);
    assert_eq!(rig.numbers(Position::EARLIEST), [12]);
}

#[test]
fn a_log_in_a_full_store_is_taken_over_acknowledged_and_deleted() {
    let (mut rig, positions) = full_store();
    rig.storage.admission.growth_bytes_max = 0;
    rig.add(12..13);
    rig.log.close(rig.now, &mut rig.fx);
    assert!(matches!(rig.take()[..], [ManagedEvent::AddsUnknown { .. }, ManagedEvent::Fenced { .. }]));
    rig.reopen();
    assert_eq!(rig.ack_up_to(rig.by_name("s"), positions[3]), Ok(()), "a cursor ledger may use the reserve");
    assert_eq!(rig.log.store().trimmed_up_to(), positions[3]);
    rig.add(12..13);
    rig.log.delete(rig.now, Vec::new(), &mut rig.fx);
    assert_eq!(rig.take().last(), Some(&ManagedEvent::Deleted { result: Ok(()) }));
    assert_eq!(rig.storage.meta().len(), 0);
}

#[test]
fn a_late_commit_of_a_rejected_transaction_is_not_mistaken_for_the_next() {
    let (mut rig, positions) = full_store();
    rig.log.add(rig.now, 12, data(12), &mut rig.fx).unwrap();
    let Some(ManagedEffect::NeedLedgerId { id }) = rig.fx.take().into_iter().next() else { panic!("no id is drawn") };
    rig.log.handle_ledger_id(rig.now, id, base::LedgerId(positions[11].ledger.0 + 100), &mut rig.fx);
    let Some(ManagedEffect::Meta { id, request }) = rig.fx.take().into_iter().next() else { panic!("no request") };
    rig.log.handle_meta(rig.now, id, MetaResponse::Refused { reason: "full".to_owned() }, &mut rig.fx);
    rig.storage.meta().apply(&request);
    rig.ack_up_to(rig.by_name("s"), positions[3]).unwrap();
    assert!(!rig.log.is_open(), "RecordStore I3");
    assert_eq!(rig.storage.stored_ledgers().len(), 4, "nothing is deleted that the record still lists");
}

#[test]
fn a_closed_ledger_is_stored_without_field_names_and_reads_back_the_same() {
    let mut rig = TestLog::new(options());
    let ledger = rig.add(0..4)[0].ledger;
    let stored = rig.storage.meta().get(&ledger.key()).unwrap().value.clone();
    let metadata: LedgerMetadata = serde_json::from_slice(&stored).unwrap();
    let [a, b, c] = metadata.fragments[0].bookies[..] else { panic!("{metadata:?}") };
    assert_eq!(stored, format!(r#"[{{"Closed":[3,44]}},[3,3,2],[[0,[{a},{b},{c}]]],1000000]"#));
    assert_eq!((metadata.closed(), metadata.created_ms), (Some((base::EntryId(3), 44)), 1_000_000));
}

/// Ledgers after one entry every hour for so many days, none of them consumed.
fn ledgers_after(days: u64, options: ManagedOptions) -> usize {
    let mut rig = TestLog::new(ManagedOptions { ledger_entries_max: 50_000, ..options });
    rig.cursor("s", Position::EARLIEST);
    for hour in 0..days * 24 {
        rig.add(hour..hour + 1);
        rig.advance_time(HOUR);
    }
    assert!(rig.log.chain().ledgers().rev().skip(1).all(|ledger| ledger.closed_ms.is_some()));
    rig.log.chain().ledgers().count()
}

#[test]
fn the_age_of_a_ledger_follows_what_the_log_keeps_unless_it_is_fixed() {
    let retained =
        |days: u32, bytes| ManagedOptions { retention: Retention { time: Some(HOUR * 24 * days), bytes }, ..options() };
    assert_eq!(ledgers_after(2, options()), 12);
    assert_eq!(ledgers_after(60, retained(120, None)), 6);
    assert_eq!(ledgers_after(60, ManagedOptions { retention: Retention::FOREVER, ..options() }), 2);
    assert_eq!(ledgers_after(2, retained(120, Some(12))), 12, "a small retention size needs small ledgers");
    assert_eq!(ledgers_after(10, ManagedOptions { scales_ledger_age: false, ..retained(120, None) }), 60);
    let of_backlog = ledgers_after(100, options());
    assert!((50..70).contains(&of_backlog), "{of_backlog}");
}

#[test]
fn no_limit_ends_a_ledger_before_its_minimum_age() {
    let mut rig = TestLog::new(ManagedOptions { ledger_age_min: 5 * HOUR, retention: Retention::FOREVER, ..options() });
    rig.add(0..10);
    rig.advance_time(4 * HOUR);
    rig.add(10..11);
    rig.advance_time(HOUR);
    rig.add(11..12);
    assert_eq!(Vec::from_iter(rig.log.chain().ledgers().map(|ledger| ledger.entries)), [11, 1]);
}
