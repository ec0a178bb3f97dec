//! Restores between a backup at 1,000 ms and one at 2,000 ms.

use super::*;
use crate::index::IndexBuilder;
use crate::restore::point_in_time;
use crate::samples::{log, manifest, segment, topic};
use api::log_command::LogOffsets;
use base::LedgerId;
use futures_util::FutureExt;

#[derive(Default)]
struct Indexes(BTreeMap<Position, Vec<Row>>);

impl Indexes {
    /// Entries of ten records, each with its storage time and its transaction; 0 for none.
    fn segment(&mut self, ledger: u64, first: u32, entries: &[(u64, u64)]) -> Segment {
        let plain = segment(ledger, first.into(), entries.len().try_into().unwrap());
        let mut builder = IndexBuilder::new();
        for (entry, &(stored_ms, sequence)) in (u64::from(first)..).zip(entries) {
            let position = Position::new(LedgerId(ledger), entry.cast_signed());
            let txn = (sequence > 0).then_some(TxnId { coordinator: 0, sequence });
            let row = Row {
                position,
                stored_ms,
                first_offset: entry * 10,
                end_offset: entry * 10 + 10,
                txn,
                origin: 0,
                is_displaced: false,
            };
            builder.push(row);
            self.0.entry(plain.start()).or_default().push(row);
        }
        Segment { index: Some(builder.finish().0), earliest_ms: 9_000, ..plain }
    }

    /// The log `t` at that time, and the omissions.
    fn restore(&self, earlier: &Log, later: &[(&'static str, Log)], at_ms: u64) -> (Log, String) {
        let base = manifest(1_000, [("t", earlier.clone())]);
        let later = manifest(2_000, later.to_vec());
        let image = point_in_time::image(Some(base), vec![later], at_ms).unwrap();
        let mut logs = image.contents.logs;
        let read = async |_: &TopicName, segment: &Segment| Ok(self.0.get(&segment.start()).cloned());
        let missing = image.timeline.unwrap().apply(&mut logs, &read).now_or_never().unwrap().unwrap();
        (logs.remove(&topic("t")).unwrap(), crate::missing::texts(&missing).concat())
    }
}

fn entries(log: &Log) -> Vec<i64> {
    let all = log.pieces.iter().flat_map(|segment| segment.first..=segment.end().entry.0);
    all.filter(|entry| !log.excludes(Position::new(LedgerId(7), *entry))).collect()
}

#[test]
fn i1_a_transaction_is_restored_from_the_time_of_its_last_entry() {
    let mut indexes = Indexes::default();
    let old = indexes.segment(7, 0, &[(900, 1), (950, 0)]);
    let new = indexes.segment(7, 2, &[(1_100, 2), (1_200, 0), (1_300, 2), (1_400, 3)]);
    let earlier = Log { excluded: vec![(LedgerId(7), 0, 0)], ..log(5, [old.clone()]) };
    let own = Log { excluded: vec![(LedgerId(7), 5, 5)], ..log(5, [old, new]) };
    let later = [("t", own), ("created-later", log(1_600, [indexes.segment(8, 0, &[(1_700, 1)])]))];
    for (at_ms, wanted) in [(1_050, &[1][..]), (1_299, &[1, 3]), (1_300, &[1, 2, 3, 4]), (1_700, &[0, 1, 2, 3, 4])] {
        let (found, missing) = indexes.restore(&earlier, &later, at_ms);
        assert_eq!((&entries(&found)[..], &missing[..]), (wanted, ""), "{at_ms}");
    }
}

#[test]
fn i2_an_absent_or_unreadable_index_is_reported_if_it_is_needed() {
    let old = segment(7, 0, 1);
    let mut indexes = Indexes::default();
    let earlier = log(5, [old.clone()]);
    let new = indexes.segment(7, 1, &[(1_100, 0), (1_900, 0)]);
    let restore = |indexes: &Indexes, new| indexes.restore(&earlier, &[("t", log(5, [old.clone(), new]))], 1_500);
    assert_eq!(restore(&indexes, new.clone()).1, "");
    for new in [Segment { index: None, ..new.clone() }, segment(7, 1, 2), new] {
        let (found, missing) = restore(&Indexes::default(), new);
        assert!(
            missing.contains("lack storage times") && found.pieces[1..].iter().all(|one| one.until_ms == Some(1_500))
        );
    }
}

#[test]
fn a_transaction_that_may_lack_its_offsets_is_reported() {
    let mut indexes = Indexes::default();
    let group = GroupPosition { entry: Position::EARLIEST, skip: 1, metadata: String::new(), offset: None };
    let input = Log { groups: [("g".to_owned(), group)].into(), ..log(5, []) };
    let later = [("t", log(5, [indexes.segment(7, 0, &[(1_100, 0), (1_200, 1)])])), ("input", input)];
    let is_reported = |at_ms| indexes.restore(&log(5, []), &later, at_ms).1.contains("processed again");
    assert_eq!([1_100, 1_200].map(is_reported), [false, true]);
}

#[test]
fn a_deletion_counts_from_its_time_or_is_reported() {
    let mut indexes = Indexes::default();
    let indexed = log(5, [indexes.segment(7, 0, &[(100, 0), (200, 0)])]);
    let start = |earlier: &Log, deletions: &[(u64, u64)], at_ms| {
        let (found, missing) =
            indexes.restore(earlier, &[("t", Log { deletions: deletions.to_vec(), ..log(5, []) })], at_ms);
        (found.start.map(|start| (start.entry.entry.0, start.skip)), missing.contains("they are back"))
    };
    let all = [(0, 0), (13, 1_200), (20, 1_400)];
    assert_eq!(
        [1_199, 1_200, 1_400].map(|at_ms| start(&indexed, &all, at_ms)),
        [(None, false), (Some((1, 3)), false), (Some((2, 0)), false)]
    );
    assert_eq!(start(&indexed, &all[2..], 1_300), (None, true));
    assert_eq!(start(&log(5, [segment(7, 0, 2)]), &all, 1_300), (None, true));
    assert!(!start(&Log { deletions: vec![(13, 1_000)], ..indexed }, &[(13, 2_000)], 1_300).1);
}

#[test]
fn a_deletion_before_a_backup_without_deletion_times_is_not_reported() {
    let start = |skip| {
        Some(GroupPosition { entry: Position::new(LedgerId(7), 0), skip, metadata: String::new(), offset: None })
    };
    let earlier = Log { start: start(2), ..log(5, [segment(7, 0, 1)]) };
    let is_reported = |skip: u32| {
        let later = Log { start: start(skip), deletions: vec![(skip.into(), 2_000)], ..earlier.clone() };
        Indexes::default().restore(&earlier, &[("t", later)], 1_500).1.contains("they are back")
    };
    assert_eq!([2, 3].map(is_reported), [false, true]);
}

#[test]
fn i2_a_transaction_that_may_continue_in_unknown_entries_is_reported() {
    let mut indexes = Indexes::default();
    let own = log(5, [indexes.segment(7, 0, &[(1_100, 0), (1_200, 1)])]);
    let trimmed = Log { trimmed: Some(segment(8, 0, 1).end()), ..log(5, [indexes.segment(9, 0, &[(1_400, 0)])]) };
    let unreadable = log(5, [Indexes::default().segment(8, 0, &[(1_400, 1)])]);
    let is_reported = |other: &Log, at_ms| {
        let (_, missing) = indexes.restore(&log(5, []), &[("t", own.clone()), ("other", other.clone())], at_ms);
        missing.contains("/t can have part of a transaction")
    };
    assert_eq!([1_100, 1_300, 1_400].map(|at_ms| is_reported(&trimmed, at_ms)), [false, true, false]);
    assert!(is_reported(&unreadable, 1_300) && is_reported(&log(5, [segment(8, 0, 1)]), 1_300));
}

#[test]
fn i2_a_log_that_may_have_been_deleted_after_the_time_is_incomplete() {
    let base = manifest(1_000, [("t", log(5, []))]);
    let is_incomplete = |created_ms: Option<u64>| {
        let later = manifest(2_000, created_ms.map(|created_ms| ("t", log(created_ms, []))));
        Timeline::new(Some(&base), &[later], 1_500).incomplete.is_some()
    };
    assert_eq!([None, Some(5), Some(1_400), Some(1_600)].map(is_incomplete), [true, false, false, true]);
}

#[test]
fn i3_the_bounds_include_the_offsets_of_aborted_and_trimmed_entries() {
    let mut indexes = Indexes::default();
    let offsets = |start, end| Some(LogOffsets { start, end, uses_kafka: true, has_one_writer: false });
    let earlier = Log { offsets: offsets(0, 10), ..log(5, [indexes.segment(7, 0, &[(900, 0)])]) };
    let own = log(5, [indexes.segment(7, 3, &[(1_300, 0), (1_400, 0)])]);
    let later = [("t", Log { offsets: offsets(25, 70), deletions: vec![(0, 0), (25, 1_200)], ..own })];
    assert_eq!(
        [1_100, 1_200, 1_300, 1_400].map(|at_ms| indexes.restore(&earlier, &later, at_ms).0.offsets),
        [offsets(0, 30), offsets(25, 30), offsets(25, 40), offsets(25, 70)]
    );
}
