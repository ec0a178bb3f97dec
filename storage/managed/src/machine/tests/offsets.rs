//! Tests of durable message indexes, with counted reads.

use super::fixture::{KEY, TestLog, options};
use crate::{IndexSearch, IndexStep, ManagedEvent, ManagedOptions, Read, Retention};
use base::{EntryData, Position, Rng};
use bytes::BytesMut;
use meta_api::{MetaRequest, Write};
use wire::stored::{EntryFormat, StoredHead};

fn retained(ledger_entries_max: u64) -> ManagedOptions {
    ManagedOptions { ledger_entries_max, retention: Retention::FOREVER, ..options() }
}

/// Adds batches of these sizes, each stamped with its first index as the time. Returns the position of every message.
fn add(rig: &mut TestLog, mut next: u64, sizes: impl IntoIterator<Item = u32>) -> Vec<Position> {
    let mut positions = Vec::new();
    for messages in sizes {
        let index = next + u64::from(messages) - 1;
        let mut head = BytesMut::new();
        StoredHead { format: EntryFormat::Pulsar, broker_timestamp_ms: next, index, messages, origin: None }
            .encode(&mut head);
        rig.log.add(rig.now, next, EntryData::new(head.freeze(), "body".into()), &mut rig.fx).unwrap();
        for event in rig.take() {
            if let ManagedEvent::Persisted { position, .. } = event {
                positions.extend((0..messages).map(|_| position));
            }
        }
        next = index + 1;
    }
    positions
}

/// The entry of a message, and the number of reads that found it.
fn find(rig: &mut TestLog, index: u64) -> (Option<Position>, u32) {
    let mut search = IndexSearch::new(index);
    let mut read = Vec::new();
    let mut reads = 0;
    loop {
        let (from, entries) = match search.step(rig.log.chain(), rig.log.store().record(), &read) {
            IndexStep::Found(position) => return (Some(position), reads),
            IndexStep::Absent => return (None, reads),
            IndexStep::Read { from, entries } => (from, entries),
        };
        reads += 1;
        read = match (rig.log.read(rig.now, from, entries, 1 << 20, &mut rig.fx), rig.take().pop()) {
            (Read::Ready(entries), _) | (_, Some(ManagedEvent::ReadDone { result: Ok(entries), .. })) => entries,
            other => panic!("{other:?}"),
        };
    }
}

/// Reopens the log, finds every `step`-th message, and returns the most reads that one needed.
fn most_reads(rig: &mut TestLog, positions: &[Position], step: usize) -> u32 {
    rig.reopen();
    rig.log.resume_index(positions.len() as u64);
    let reads = (0..).zip(positions).step_by(step).map(|(index, position)| {
        let (found, reads) = find(rig, index);
        assert_eq!(found, Some(*position), "offsets I1: index {index}");
        reads
    });
    reads.max().unwrap()
}

#[test]
fn equal_batches_need_one_read_in_named_listed_and_paged_ledgers() {
    for (ledgers, messages, inline_growth_max) in [(3, 1, 100), (12, 5, 100), (12, 3, 4)] {
        let mut rig = TestLog::new(ManagedOptions { inline_growth_max, page_ledgers: 2, ..retained(7) });
        let positions = add(&mut rig, 0, vec![messages; ledgers * 7 - 2]);
        assert_eq!(most_reads(&mut rig, &positions, 1), 1, "offsets I2");
    }
}

#[test]
fn random_batches_need_two_reads() {
    let mut rig = TestLog::new(retained(2_000));
    let mut rng = Rng::new(1);
    let positions = add(&mut rig, 0, (0..3_000).map(|_| rng.range(1, 100) as u32));
    assert_eq!(most_reads(&mut rig, &positions, 397), 2, "offsets I2");
}

#[test]
fn skewed_batches_stay_within_the_bound() {
    let mut rig = TestLog::new(retained(2_048));
    let positions = add(&mut rig, 0, (0..2_048).map(|entry| if entry % 1_024 < 3 { 10_000 } else { 1 }));
    assert!((3..=3 + 11).contains(&most_reads(&mut rig, &positions, 97)), "offsets I2");
}

#[test]
fn an_older_version_reads_the_record_and_its_ledgers_are_bisected() {
    /// The fields that older versions know; they reject a row that has more.
    #[derive(serde::Serialize, serde::Deserialize)]
    struct OldLedger {
        id: u64,
        entries: u64,
        bytes: u64,
        closed_ms: Option<u64>,
        bookies: Vec<u64>,
        #[serde(default)]
        key: Option<crypt::KeyParams>,
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct OldRecord {
        epoch: u64,
        serial: u64,
        ledgers: Vec<OldLedger>,
        trimmed: Position,
    }
    let mut rig = TestLog::new(retained(4));
    let mut positions = add(&mut rig, 0, (0..40).map(|entry| 1 + entry % 3));
    let old: OldRecord = serde_json::from_slice(&rig.storage.meta().get(KEY).unwrap().value).unwrap();
    let writes = vec![Write::Put { key: KEY.into(), value: serde_json::to_vec(&old).unwrap().into() }];
    rig.storage.meta().apply(&MetaRequest::Txn { compare: Vec::new(), writes });
    assert!(most_reads(&mut rig, &positions, 1) > 2);
    let first_new = positions.len() as u64;
    positions.extend(add(&mut rig, first_new, [2; 8]));
    most_reads(&mut rig, &positions, 1);
    assert_eq!(find(&mut rig, first_new + 3).1, 1);
}

#[test]
fn the_next_index_survives_the_trimming_of_every_entry() {
    let mut rig = TestLog::new(retained(4));
    add(&mut rig, 0, [3; 6]);
    // This owner adds nothing: it learns the index from its replay.
    rig.reopen();
    assert_eq!(rig.log.resume_index(18), 18);
    rig.log.trim_despite_retention(rig.now, Position::LATEST, &mut rig.fx);
    rig.drive();
    rig.reopen();
    assert_eq!((rig.log.chain().entries(), rig.log.resume_index(0)), (0, 18));
    let positions = add(&mut rig, 18, [2]);
    assert_eq!([17, 19].map(|index| find(&mut rig, index)), [(None, 0), (Some(positions[1]), 1)]);
}

#[test]
fn the_starts_of_small_ledgers_take_about_two_bytes_each() {
    let mut rig = TestLog::new(retained(2));
    add(&mut rig, 0, [1; 100]);
    let stored = String::from_utf8(rig.storage.meta().get(KEY).unwrap().value.to_vec()).unwrap();
    assert!((100..120).contains(&stored.split_once(r#""starts":"#).unwrap().1.len()), "{stored}");
}

#[test]
fn a_time_is_narrowed_to_one_ledger_without_a_read() {
    let mut rig = TestLog::new(retained(4));
    add(&mut rig, 100, [1; 10]);
    assert_eq!(
        [100, 104, 105, 999].map(|ms| crate::entries_around_time(rig.log.chain(), rig.log.store().record(), ms)),
        [0..0, 0..4, 4..8, 8..10]
    );
}

#[test]
fn the_tail_cache_finds_exactly_the_messages_that_it_holds() {
    let mut rig = TestLog::new(retained(100));
    add(&mut rig, 0, [5]);
    rig.log.read_path_mut().evict_to(0);
    let positions = add(&mut rig, 5, [1, 7, 2]);
    for index in 0..20_usize {
        let found = rig.log.read_path().find_index(index as u64).map(|entry| &entry.position);
        assert_eq!(found, index.checked_sub(5).and_then(|at| positions.get(at)), "{index}");
    }
}
