//! Logs whose positions differ from their addresses: copies of another region's log, and later tenures.

use super::fixture::{KEY, TestLog, data, options};
use super::keys::keys;
use crate::{
    AddRejected, Entry, FreeRule, ManagedEvent, ManagedOptions, ManagedRecord, OffloadInput, OffloadRule, Retention,
};
use base::{LedgerId, Position, RegionId, Rng, Tenure};
use offload::Destination;
use std::time::Duration;

/// A ledger of the region whose log is copied.
fn remote(counter: u64) -> LedgerId {
    LedgerId::compose(RegionId(2), counter).with_tenure(Tenure(32))
}

fn at(counter: u64, entry: i64) -> Position {
    Position::new(remote(counter), entry)
}

fn keeping(options: ManagedOptions) -> TestLog {
    TestLog::new(ManagedOptions { retention: Retention::FOREVER, unsubscribed: Retention::FOREVER, ..options })
}

fn try_copy(t: &mut TestLog, number: u64, position: Position) -> Result<(), AddRejected> {
    t.log.add_copy(t.now, number, Entry { position, data: data(number) }, &mut t.fx)
}

/// Copies entries whose numbers count from `first`.
fn copy(t: &mut TestLog, first: u64, positions: &[Position]) {
    for (number, position) in (first..).zip(positions) {
        try_copy(t, number, *position).unwrap();
    }
    let persisted = |event| if let ManagedEvent::Persisted { position, .. } = event { Some(position) } else { None };
    assert_eq!(t.take().into_iter().filter_map(persisted).collect::<Vec<_>>(), positions);
}

fn positions(t: &TestLog) -> Vec<Position> {
    let chain = t.log.chain();
    (0..chain.entries()).map(|n| chain.position_at(chain.first(), n).unwrap()).collect()
}

fn stored_record(t: &mut TestLog) -> Vec<u8> {
    t.storage.meta().iter_prefix(KEY).next().unwrap().1.value.to_vec()
}

fn offload_everything(t: &mut TestLog) {
    let destination = Destination { bucket: "cold".into(), directory: "east/t/n/".into() }.into();
    let rule = OffloadRule {
        destination,
        threshold_bytes: Some(0),
        threshold_age: None,
        deletion_lag: Duration::ZERO,
        journal_age: Duration::ZERO,
    };
    t.log.handle_offload(t.now, OffloadInput::Rule(Some(rule)), &mut t.fx);
    t.drive();
}

#[test]
fn a_copied_ledger_continues_after_a_takeover_and_stays_one_ledger() {
    let mut t = keeping(options());
    copy(&mut t, 0, &[at(7, 0), at(7, 1)]);
    t.reopen();
    assert_eq!(t.log.appender().last_copied(t.log.chain()), Some(at(7, 1)));
    copy(&mut t, 2, &[at(7, 2), at(9, 0)]);
    for _ in 0..2 {
        let ledgers: Vec<_> = t.log.chain().ledgers().map(|info| (info.ledger, info.entries, info.bytes)).collect();
        assert_eq!(ledgers, [(remote(7), 3, 33), (remote(9), 1, 11)]);
        assert_eq!((t.numbers(at(7, 1)), t.storage.stored_ledgers().len()), (vec![1, 2, 3], 3));
        t.reopen();
    }
}

#[test]
fn a_copy_must_follow_the_log_and_its_pending_adds() {
    let mut t = keeping(options());
    try_copy(&mut t, 0, at(7, 0)).unwrap();
    assert_eq!(try_copy(&mut t, 1, at(7, 0)), Err(AddRejected::OutOfOrder { position: at(7, 0), last: at(7, 0) }));
    t.log.add(t.now, 1, data(1), &mut t.fx).unwrap();
    assert_eq!(try_copy(&mut t, 2, at(7, 1)), Err(AddRejected::Mixed));
    t.drive();
    assert!(matches!(try_copy(&mut t, 2, at(7, 1)), Err(AddRejected::OutOfOrder { .. })));
    assert_eq!(t.numbers(Position::EARLIEST), [0, 1]);
}

#[test]
fn positions_that_a_copy_skips_are_lost_and_no_cursor_waits_for_them() {
    let mut t = keeping(options());
    let copied = [at(7, 2), at(7, 3), at(7, 6)];
    copy(&mut t, 0, &copied);
    let cursor = t.cursor("s", Position::EARLIEST);
    t.ack(cursor, &[(at(7, 6), None), (at(7, 2), None), (at(7, 3), None)]).unwrap();
    for _ in 0..2 {
        assert_eq!(positions(&t), copied);
        assert_eq!(t.log.chain().lost_in(remote(7)).cloned().collect::<Vec<_>>(), [0..2, 4..6]);
        assert_eq!(t.log.cursor(t.by_name("s")).unwrap().mark_delete(), at(7, 6));
        t.reopen();
    }
}

#[test]
fn own_entries_follow_the_copies_in_the_owners_tenure_or_in_the_next_one() {
    for (tenure, expected) in [(48, 48), (32, 33), (0, 33)] {
        let mut t = keeping(options());
        copy(&mut t, 0, &[at(7, 0)]);
        t.log.context_mut().set_tenure(Tenure(tenure));
        let own = t.add(1..7);
        assert!(own.iter().all(|own| (own.ledger.tenure(), own.ledger.region()) == (Tenure(expected), RegionId(1))));
        assert_eq!(own[0].entry.0, 0);
        t.reopen();
        assert_eq!(t.numbers(Position::EARLIEST), Vec::from_iter(0..7));
    }
}

#[test]
fn a_new_tenure_begins_a_ledger_and_only_then_excludes_older_versions() {
    let mut t = keeping(options());
    let before = t.add(0..1)[0];
    t.log.context_mut().set_tenure(Tenure(32));
    t.drive();
    assert!(serde_json::from_slice::<ManagedRecord>(&stored_record(&mut t)).is_ok());
    let after = t.add(1..2)[0];
    assert_eq!((before.ledger.tenure(), after.ledger.tenure(), after.entry.0), (Tenure(0), Tenure(32), 0));

    let stored = String::from_utf8(stored_record(&mut t)).unwrap();
    let error = serde_json::from_str::<ManagedRecord>(&stored).unwrap_err();
    assert!(error.to_string().contains("data format 21"), "record I7: {error}");
    let later = stored.replace(r#""required_format":21"#, r#""required_format":22"#);
    assert!(ManagedRecord::decode(later.as_bytes()).unwrap_err().to_string().contains("data format 22"));
}

#[test]
fn trimming_and_freeing_delete_every_part_of_a_ledger() {
    let mut t = TestLog::new(ManagedOptions { ledger_entries_max: 2, ..options() });
    t.log.context_mut().set_free_rule(FreeRule::Acknowledged);
    let cursor = t.cursor("s", Position::EARLIEST);
    let copied: Vec<_> =
        [7, 8, 9].into_iter().flat_map(|counter| (0..4).map(move |entry| at(counter, entry))).collect();
    copy(&mut t, 0, &copied);
    let stored_before = t.storage.stored_ledgers().len();

    t.ack(cursor, &copied[4..8].iter().map(|position| (*position, None)).collect::<Vec<_>>()).unwrap();
    t.advance_time(Duration::from_secs(5));
    assert_eq!(t.numbers(Position::EARLIEST), [0, 1, 2, 3, 8, 9, 10, 11]);
    assert_eq!(t.storage.stored_ledgers().len(), stored_before - 2);

    t.ack_up_to(cursor, at(7, 3)).unwrap();
    t.reopen();
    assert_eq!((t.log.store().trimmed_up_to(), t.numbers(Position::EARLIEST)), (at(7, 3), vec![8, 9, 10, 11]));
    assert_eq!(t.storage.stored_ledgers().len(), stored_before - 4);
}

#[test]
fn a_ledger_whose_beginning_is_being_trimmed_can_continue() {
    let mut t = TestLog::new(options());
    let cursor = t.cursor("s", Position::EARLIEST);
    copy(&mut t, 0, &[at(7, 0), at(7, 1)]);
    t.log.roll_over(t.now, &mut t.fx);
    t.drive();
    t.log.ack_up_to(t.now, cursor, at(7, 1), None, 1, &mut t.fx);
    copy(&mut t, 2, &[at(7, 2)]);
    t.reopen();
    assert_eq!(positions(&t).last(), Some(&at(7, 2)));
    assert_eq!(t.numbers(at(7, 2)), [2]);
}

#[test]
fn a_random_copy_reads_as_its_source_through_takeovers_pages_keys_and_the_object_store() {
    for seed in 0..60 {
        let mut rng = Rng::new(seed);
        let ledger_entries_max = rng.range(2, 9);
        let mut t = keeping(ManagedOptions { ledger_entries_max, page_ledgers: 2, ..options() });
        let mut key_versions = 0;
        let mut expected = Vec::new();
        let mut next = at(1, 0);
        for _ in 0..60 {
            match rng.range(0, 12) {
                0 => drop(t.reopen()),
                1 => key_versions += 1,
                2 => offload_everything(&mut t),
                3 | 4 => next = at(next.ledger.counter() + rng.range(1, 3), 0),
                5 => next = next.next(),
                _ => {
                    let count = rng.range(1, 5).cast_signed();
                    let batch: Vec<_> = (0..count).map(|n| Position::new(next.ledger, next.entry.0 + n)).collect();
                    copy(&mut t, expected.len() as u64, &batch);
                    next = Position::new(next.ledger, next.entry.0 + count);
                    expected.extend(batch);
                }
            }
            t.log.set_keys(t.now, (key_versions > 0).then(|| keys(1, key_versions)), &mut t.fx);
            t.log.read_path_mut().evict_to(0);
            assert_eq!(positions(&t), expected, "seed {seed}");

            let from = rng.range(0, expected.len() as u64 + 1).min(expected.len() as u64);
            let start = expected.get(usize::try_from(from).unwrap()).copied().unwrap_or(Position::LATEST);
            assert_eq!(t.numbers(start), Vec::from_iter(from..expected.len() as u64), "seed {seed}");
            let record = t.log.store().record();
            let addresses = expected.iter().map(|position| record.address_of(*position).unwrap());
            assert!(addresses.is_sorted_by(|a, b| a < b), "Addresses I1, seed {seed}");
        }
        t.log.delete(t.now, Vec::new(), &mut t.fx);
        assert!(t.take().contains(&ManagedEvent::Deleted { result: Ok(()) }));
        assert_eq!(t.storage.stored_ledgers(), [], "seed {seed}");
    }
}

fn cut(t: &mut TestLog, last: Position) {
    t.log.cut_at_close(crate::Cut { last, next_index: 9, divided_bytes: None });
    t.log.close(t.now, &mut t.fx);
    assert!(t.take().iter().any(|event| matches!(event, ManagedEvent::Closed)));
    t.reopen();
}

#[test]
fn a_cut_keeps_a_prefix_that_can_be_continued() {
    let all: Vec<_> = (1..=12).flat_map(|ledger| [at(ledger, 0), at(ledger, 1)]).collect();
    for kept in 0..=all.len() {
        let mut t = keeping(ManagedOptions { inline_growth_max: 3, page_ledgers: 2, ..options() });
        copy(&mut t, 0, &all);
        let cursor = t.cursor("s", Position::EARLIEST);
        t.ack_up_to(cursor, at(12, 1)).unwrap();
        let last = all[..kept].last().copied().unwrap_or(Position::EARLIEST);
        cut(&mut t, last);
        assert_eq!(positions(&t), all[..kept]);
        assert_eq!(t.log.cursor(t.by_name("s")).unwrap().mark_delete(), last);
        assert_eq!(t.log.store().record().all_ledgers().count(), kept.div_ceil(2));

        copy(&mut t, kept as u64, &all[kept..]);
        t.reopen();
        assert_eq!(t.numbers(all[0]), (0..24).collect::<Vec<_>>());
    }
}

#[test]
fn a_log_that_is_trimmed_beyond_its_cut_is_emptied_and_takes_earlier_positions() {
    let mut t = TestLog::new(options());
    let cursor = t.cursor("s", Position::EARLIEST);
    copy(&mut t, 0, &[at(1, 0), at(2, 0), at(3, 0), at(4, 0)]);
    t.ack_up_to(cursor, at(2, 0)).unwrap();
    t.advance_time(Duration::from_secs(60));
    assert_eq!(t.log.store().trimmed_up_to(), at(2, 0));

    cut(&mut t, at(1, 0));
    assert_eq!((positions(&t), t.log.store().record().next_index), (vec![], 9), "cut I2");
    copy(&mut t, 0, &[at(1, 0)]);
    assert_eq!(t.numbers(at(1, 0)), [0]);
}
