//! Long ledger lists: pages, and the stored forms that older versions must or must not read.

use super::fixture::{KEY, TestLog, data, options};
use crate::record::{LedgerRecord, ManagedRecord};
use crate::testing::Executed;
use crate::{ManagedEffect, ManagedEvent, ManagedLedger, ManagedOptions, OpenError, OpenMode, PAGES_PREFIX, Retention};
use base::{Epoch, LedgerId, NodeId, OwnerId, Position};
use meta_api::{GROWTH_BYTES_MAX, MetaRequest, MetaResponse, Write};
use serde::Deserialize;

fn one_entry_per_ledger() -> ManagedOptions {
    ManagedOptions { ledger_entries_max: 1, retention: Retention::FOREVER, ..options() }
}

fn small_pages() -> TestLog {
    TestLog::new(ManagedOptions { inline_growth_max: 10, page_ledgers: 4, ..one_entry_per_ledger() })
}

fn pages(rig: &mut TestLog) -> usize {
    rig.storage.meta().iter_prefix(PAGES_PREFIX).count()
}

fn write(rig: &mut TestLog, writes: Vec<Write>) {
    let (response, _) = rig.storage.meta().apply(&MetaRequest::Txn { compare: Vec::new(), writes });
    assert!(matches!(response, MetaResponse::Committed { .. }), "{response:?}");
}

/// The record as commit 1831921 declares it.
#[derive(Debug, Deserialize)]
struct OldRecord {
    #[serde(rename = "epoch")]
    _epoch: Epoch,
    ledgers: Vec<OldLedger>,
}

#[derive(Debug, PartialEq, Deserialize)]
struct OldLedger {
    id: LedgerId,
    entries: u64,
    bytes: u64,
    closed_ms: Option<u64>,
    bookies: Vec<NodeId>,
}

fn read_as_old_version(rig: &mut TestLog) -> serde_json::Result<OldRecord> {
    serde_json::from_slice(&rig.storage.meta().get(KEY).unwrap().value)
}

/// Ledgers of 50,000 entries, with ids below those that the fixture allocates.
fn closed_ledgers(count: u64) -> Vec<LedgerRecord> {
    let closed_ms = Some(1_800_000_000_000);
    let bookies = [1, 2, 3].map(NodeId);
    let ledger = |n| LedgerRecord {
        id: LedgerId((1 << 40) - count + n),
        entries: 50_000,
        bytes: 50_000_000,
        closed_ms,
        bookies: bookies.into(),
        key: None,
        start: None,
        first: None,
    };
    (0..count).map(ledger).collect()
}

/// Bytes of the metadata requests that adding one entry causes.
fn written_by_add(rig: &mut TestLog, number: u64) -> usize {
    rig.log.add(rig.now, number, data(number), &mut rig.fx).unwrap();
    let mut bytes = 0;
    while !rig.fx.is_empty() {
        for effect in rig.fx.take() {
            if let ManagedEffect::Meta { request, .. } = &effect {
                bytes += request.encoded_len();
            }
            if let Executed::Response(answer) = rig.storage.execute(effect) {
                answer.deliver(rig.now, &mut rig.log, &mut rig.fx);
            }
        }
    }
    bytes
}

#[test]
fn older_versions_read_a_list_until_it_is_paged_and_again_once_its_pages_are_trimmed() {
    let mut rig = small_pages();
    let first = rig.add(0..10)[0];
    let bookies = [1, 2, 3].map(NodeId).to_vec();
    let expected = OldLedger { id: first.ledger, entries: 1, bytes: 11, closed_ms: Some(rig.now.wall_ms), bookies };
    let old = read_as_old_version(&mut rig).unwrap();
    assert_eq!((old.ledgers.len(), &old.ledgers[0]), (10, &expected));
    rig.add(10..11);
    let error = read_as_old_version(&mut rig).unwrap_err().to_string();
    assert!(error.contains("paged ledger list"), "ManagedRecord I3: {error}");
    rig.log.set_retention(rig.now, Retention::NONE, &mut rig.fx);
    let cursor = rig.cursor("s", Position::EARLIEST);
    rig.ack_up_to(cursor, Position::new(LedgerId(first.ledger.0 + 8), 0)).unwrap();
    assert_eq!((pages(&mut rig), read_as_old_version(&mut rig).unwrap().ledgers.len()), (0, 2));
}

#[test]
fn a_paged_log_is_read_corrected_and_trimmed_across_takeovers() {
    let mut rig = small_pages();
    let cursor = rig.cursor("s", Position::EARLIEST);
    let positions = rig.add(0..150);
    let end = rig.log.chain().end_of_closed(positions[9].ledger).unwrap();
    rig.log.correct_bytes(rig.now, end, 111, &mut rig.fx);
    rig.log.set_retention(rig.now, Retention::NONE, &mut rig.fx);
    rig.ack_up_to(cursor, positions[5]).unwrap();
    rig.reopen();
    assert_eq!(rig.numbers(Position::EARLIEST), Vec::from_iter(6..150));
    assert_eq!(pages(&mut rig), 36, "more than one request reads");
    let stored = ManagedRecord::read(&rig.storage.meta().get(KEY).unwrap().value).unwrap();
    assert_eq!((stored.plain_bytes(), rig.log.chain().bytes()), (144 * 11 + 100, 144 * 11 + 100), "Pages I2");
    assert_eq!(rig.storage.stored_ledgers().len(), 144 + 1);
    let mut all = rig.storage.meta().iter_prefix(PAGES_PREFIX);
    assert_eq!(all.find_map(|(key, page)| crate::log_of_page(key, &page.value, positions[70].ledger)), Some(KEY));
}

#[test]
fn deleting_a_paged_log_leaves_nothing() {
    let mut rig = small_pages();
    rig.add(0..1_100);
    rig.log.delete(rig.now, Vec::new(), &mut rig.fx);
    assert_eq!(rig.take(), [ManagedEvent::Deleted { result: Ok(()) }]);
    assert_eq!((rig.storage.meta().len(), rig.storage.stored_ledgers().len()), (0, 0));
}

#[test]
fn a_log_that_lacks_a_page_does_not_open() {
    let mut rig = small_pages();
    rig.add(0..20);
    let key = rig.storage.meta().iter_prefix(PAGES_PREFIX).nth(1).unwrap().0.to_owned();
    write(&mut rig, vec![Write::Delete { key }]);
    let options = rig.log.options().clone();
    let nodes = rig.storage.nodes();
    rig.log = ManagedLedger::open(OwnerId(9), KEY.into(), OpenMode::MustExist, options, nodes, rig.now, &mut rig.fx);
    let events = rig.take();
    assert!(matches!(events[..], [ManagedEvent::OpenFailed { error: OpenError::Metadata { .. } }]), "{events:?}");
}

#[test]
fn an_inherited_list_is_paged_only_near_the_limit_of_one_value() {
    for (count, is_paged) in [(5_000, false), (40_000, true)] {
        let mut rig = TestLog::new(one_entry_per_ledger());
        let mut record = serde_json::to_value(ManagedRecord::created()).unwrap();
        record["ledgers"] = serde_json::to_value(closed_ledgers(count)).unwrap();
        write(&mut rig, vec![Write::Put { key: KEY.into(), value: record.to_string().into() }]);
        rig.reopen();
        assert_eq!(rig.add(0..2).len(), 2);
        assert_eq!(pages(&mut rig) > 0, is_paged);
        rig.reopen();
        assert_eq!(rig.log.chain().entries(), count * 50_000 + 2);
    }
}

#[test]
fn a_million_ledgers_fit_and_a_rollover_writes_only_the_newest() {
    const LEDGERS: u64 = 1_000_000;
    let mut rig = TestLog::new(one_entry_per_ledger());
    let mut ledgers = closed_ledgers(LEDGERS);
    let mut record = ManagedRecord::created();
    record.ledgers = ledgers.split_off(ledgers.len() - 64);
    for page in ledgers.chunks(rig.log.options().page_ledgers) {
        let mut writes = Vec::new();
        record.pages.get_or_insert_default().push(KEY, page.into(), &mut writes);
        write(&mut rig, writes);
    }
    write(&mut rig, vec![Write::Put { key: KEY.into(), value: record.encode() }]);
    rig.reopen();
    assert_eq!(rig.log.chain().entries(), LEDGERS * 50_000);

    let most = (0..300).map(|number| written_by_add(&mut rig, number)).max().unwrap();
    assert!(most < 32 << 10, "{most} bytes for one rollover");
    assert_eq!(rig.log.chain().entries(), LEDGERS * 50_000 + 300);
    // The seeded ledgers have no records of their own: count them as large as a real one with longer numbers.
    let meta = rig.storage.meta();
    let own_record =
        meta.iter_prefix(LedgerId::KEY_PREFIX).map(|(key, item)| key.len() + item.value.len()).max().unwrap();
    let bytes = meta.bytes() + LEDGERS * (own_record as u64 + 16);
    println!("a million ledgers: {bytes} bytes, {most} written by one rollover");
    assert!(bytes < GROWTH_BYTES_MAX / 6, "{bytes}");

    rig.log.trim_despite_retention(rig.now, rig.log.chain().last_confirmed(), &mut rig.fx);
    rig.drive();
    assert_eq!(rig.log.store().trimmed_up_to(), Position::new(ledgers[255].id, 49_999), "one transaction trims 256");
}
