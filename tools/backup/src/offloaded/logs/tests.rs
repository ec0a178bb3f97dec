//! Plans from nothing but a bucket: journals with the real format, and the records of the checkpoints.

use super::*;
use crate::offloaded::plan::{Content, Plan, Planner};
use crate::offloaded::scan::{hide_undecided, unstable_entries};
use crate::options::OffloadRestoreOptions;
use base::{EntryData, NodeId, Rng, TxnId};
use bytes::Bytes;
use offload::checkpoint::{DeltaWriter, Dependency, StateUpdate};
use offload::format::{ListedSection, to_json};
use offload::journal::{Directory, Flush, FlushSection, MERGE_BYTES_MAX, Merge, Piece, Run};
use offload::{Extent, JournalRequest, MemoryStore, ReadRequest, StoreRequest, StoreResponse, Upload};
use serde_json::{Value, json};
use std::sync::Arc;

const CREATED_MS: u64 = 7;
const SERIES: u64 = 5;

/// What remains of a region without its disks.
#[derive(Default)]
struct Bucket {
    store: MemoryStore,
    image: Image,
    runs: Vec<Arc<Run>>,
    offloaded: Vec<ListedSection>,
    now_ms: u64,
    /// Of the next flush; `None` in a version without checkpoints.
    dependency: Option<Dependency>,
}

fn name(local: &str) -> TopicName {
    TopicName::parse(&format!("persistent://acme/orders/{local}")).unwrap()
}

fn entry(ledger: u64, entry: u64) -> EntryData {
    EntryData::new(Bytes::from_static(b"head"), format!("{ledger}:{entry}").into())
}

/// A ledger in a journal; it is open without `entries`.
fn row(id: u64, entries: Option<u64>) -> Value {
    let closed_ms = entries.map(|_| 50);
    json!({ "id": id, "entries": entries.unwrap_or(0), "bytes": 0, "closed_ms": closed_ms, "bookies": [NodeId(1).journal()] })
}

impl Bucket {
    fn put_log(&mut self, local: &str, ledgers: &[Value], trimmed: Position) {
        let log = json!({
            "epoch": 1, "serial": 0, "ledgers": ledgers, "cursor_ledger": null, "cursor_ledger_next": null, "trimmed": trimmed,
            "next_index": 40,
        });
        self.image.written_ms = 100;
        self.image.put(keys::managed_ledger_key(&name(local)), 1, Some(to_json(&log)));
        self.image.put(keys::topic_key(&name(local)), 1, Some(to_json(&json!({ "created_ms": CREATED_MS }))));
    }

    fn upload(&self, parts: u32) -> Upload {
        Upload {
            bucket: "cold".to_owned(),
            name: format!("east/.journal/1/{:013}-{:06}", self.now_ms, self.store.writes),
            parts,
        }
    }

    fn write(&mut self, request: JournalRequest) -> Vec<Upload> {
        let result = self.store.execute(&StoreRequest::Journal(request));
        let Ok(StoreResponse::RunWritten(written)) = result else { panic!("{result:?}") };
        self.runs.extend(written.run);
        written.dropped
    }

    fn flush(&mut self, ledger: u64, entries: Range<u64>) {
        self.flush_after(ledger, entries.start, entries);
    }

    /// The entries before `confirmed` have receipts.
    fn flush_after(&mut self, ledger: u64, confirmed: u64, entries: Range<u64>) {
        let first_entry = entries.start;
        let entries = entries.map(|number| entry(ledger, number)).collect();
        let sections = vec![Arc::new(FlushSection { ledger: LedgerId(ledger), first_entry, entries })];
        let unconfirmed = (confirmed < first_entry).then_some((LedgerId(ledger), confirmed)).into_iter().collect();
        let flush = Flush { upload: self.upload(1), sections, unconfirmed, dependency: self.dependency };
        self.write(JournalRequest::Flush(flush));
    }

    fn save_state(&mut self, local: &str, last: Position) {
        let state = TopicState {
            version: (CREATED_MS, 1, 1),
            stable: last,
            last,
            open: BTreeSet::new(),
            aborted: Vec::new(),
            start_offset: 0,
            subscriptions: Vec::new(),
        };
        let log = keys::managed_ledger_key(&name(local));
        self.image.apply(StateUpdate { log, state, committed: BTreeSet::new(), is_awaited: false }, 0);
    }

    /// Returns the uploads that it has replaced.
    fn merge(&mut self, copied_bytes_max: u64) -> Vec<Upload> {
        let runs = std::mem::take(&mut self.runs);
        let upload = self.upload(Merge::parts_max(&runs));
        let deleted = Default::default();
        self.write(JournalRequest::Merge(Merge { upload, level: 1, runs, deleted, purges: false, copied_bytes_max }))
    }

    fn offload(&mut self, local: &str, ledger: u64, created_ms: u64) {
        let topic = TopicDescription { name: name(local).to_string(), created_ms, ..TopicDescription::default() };
        let description = LedgerDescription { ledger: LedgerId(ledger), entries: 5, topic, ..Default::default() };
        self.offloaded.push(ListedSection { description, extent: Extent::from([0, 5, 8, 90, 110, 0, 0]) });
    }

    fn plan(&self) -> Plan {
        let mut planner = Planner::default();
        planner.set_logs(Logs::new(Image::decode(&self.image.encode()).unwrap(), SERIES, |_| true));
        for object in self.store.objects.values().rev() {
            let locate = |piece: &Piece| {
                let key = ("cold".to_owned(), piece.upload.key(piece.part));
                self.store.objects.contains_key(&key).then(|| piece.upload.clone())
            };
            planner.add_journal_object(JournalObject::new(&Directory::decode(object).unwrap(), locate));
        }
        planner.add("cold", "east/acme/orders/1.0000", Content::Sections(self.offloaded.clone()));
        planner.finish(&OffloadRestoreOptions::default())
    }

    /// The entries that the region gets when it copies the ledger.
    fn copy(&mut self, ledger: &Ledger) -> Vec<EntryData> {
        let Stored::Journal(pieces) = &ledger.stored else { panic!("{ledger:?}") };
        let mut copied = Vec::new();
        for (range, pieces) in pieces.split(&(0..ledger.description.entries)) {
            assert!(range.start == copied.len() as u64 && pieces.len() <= offload::journal::CopyRequest::PIECES_MAX);
            for from in range {
                let has_entry = |piece: &&Piece| (piece.extent.first_entry..piece.extent.end_entry()).contains(&from);
                let Piece { upload, part, extent } = pieces.iter().find(has_entry).unwrap().clone();
                let location = Arc::new(Location::of_extent(ledger.description.ledger, upload, part, extent));
                let read = ReadRequest { location, from, entries_max: 1, bytes_max: 1, is_sparse: true, next: None };
                let Ok(StoreResponse::Entries(entries)) = self.store.execute(&StoreRequest::Read(read)) else {
                    panic!()
                };
                copied.extend(entries);
            }
        }
        copied
    }
}

fn ids(plan: &Plan, local: &str) -> Vec<u64> {
    plan.topics.get(&name(local)).into_iter().flatten().map(|one| one.description.ledger.0).collect()
}

/// The lost entries of each restored ledger.
fn losses(plan: &Plan, local: &str) -> Vec<(u64, Range<u64>)> {
    let lost = plan.topics[&name(local)].iter().flat_map(|one| &one.description.lost);
    lost.map(|loss| (loss.ledger.0, loss.entries())).collect()
}

/// Flushes are repeated, merged and deleted at random. A fenced ledger has entries beyond its end.
#[test]
fn every_confirmed_entry_is_restored_from_the_bucket_alone() {
    for seed in 0..40 {
        let mut rng = Rng::new(seed);
        let mut bucket = Bucket::default();
        let mut ends = [0; 2];
        let merge_percent = if seed % 8 == 0 { 0 } else { 10 };
        for _ in 0..if seed % 8 == 0 { 600 } else { 60 } {
            let index = usize::from(rng.percent(50));
            let first = ends[index] - if rng.percent(20) { rng.below(ends[index].min(3) + 1) } else { 0 };
            ends[index] += 1 + rng.below(3);
            bucket.flush(10 + index as u64, first..ends[index]);
            if rng.percent(merge_percent) {
                let replaced = bucket.merge(if rng.percent(70) { MERGE_BYTES_MAX } else { 0 });
                for upload in replaced.into_iter().filter(|_| rng.percent(60)) {
                    bucket.store.execute(&StoreRequest::Delete(upload)).unwrap();
                }
            }
        }
        ends[0] -= rng.below(3);
        bucket.put_log("t", &[row(10, Some(ends[0])), row(11, None)], Position::EARLIEST);

        let plan = bucket.plan();
        assert_eq!((ids(&plan, "t"), &plan.missing), (vec![10, 11], &Vec::new()), "seed {seed}");
        for (ledger, end) in plan.topics[&name("t")].iter().zip(ends) {
            let expected: Vec<_> = (0..end).map(|number| entry(ledger.description.ledger.0, number)).collect();
            assert_eq!(bucket.copy(ledger), expected, "seed {seed}");
        }
    }
}

#[test]
fn i1_trimmed_ledgers_and_deleted_topics_stay_out_but_newer_ones_do_not() {
    let mut bucket = Bucket::default();
    bucket.put_log("t", &[row(11, Some(5))], Position::new(LedgerId(10), 4));
    bucket.put_log("emptied", &[], Position::new(LedgerId(20), 4));
    for (local, ledger, created_ms) in [
        ("t", 9, 3),
        ("t", 10, 7),
        ("t", 11, 7),
        ("t", 12, 7),
        ("emptied", 20, 7),
        ("deleted", 30, 7),
        ("later", 40, 101),
    ] {
        bucket.offload(local, ledger, created_ms);
    }
    let plan = bucket.plan();
    assert_eq!(
        ["t", "emptied", "deleted", "later"].map(|local| ids(&plan, local)),
        [vec![11, 12], vec![], vec![], vec![40]]
    );
    let emptied = &plan.rests[&name("emptied")];
    assert!(emptied.is_empty && emptied.log.next_index == 40 && plan.missing.is_empty(), "{plan:?}");
}

#[test]
fn i2_i4_gaps_and_ledgers_on_the_disks_are_reported_and_recorded() {
    let mut bucket = Bucket::default();
    for (ledger, entries) in [(10, 0..2), (10, 4..6), (11, 0..3), (11, 5..6)] {
        bucket.flush(ledger, entries);
    }
    bucket.put_log("t", &[row(10, Some(8)), row(11, None)], Position::EARLIEST);
    let on_disks = json!({ "id": 20, "entries": 0, "bytes": 0, "closed_ms": null, "bookies": [], "start": [40, 1] });
    bucket.put_log("disk", &[on_disks], Position::EARLIEST);

    let plan = bucket.plan();
    assert_eq!(losses(&plan, "t"), [(10, 2..4), (10, 6..8), (11, 3..5)]);
    assert_eq!(plan.topics[&name("t")][1].description.entries, 6);
    let disk = &plan.rests[&name("disk")].log;
    assert_eq!(
        (disk.next_index, disk.lost[0].ledger, disk.lost[0].first_offset),
        (40 + (1 << 32), LedgerId(20), Some(40))
    );
    for (note, words) in plan.missing.iter().zip(["only on the disks", "10:2 to 10:3", "10:6 to 10:7", "11:3 to 11:4"])
    {
        assert!(note.contains(words), "{note}");
    }
    assert_eq!(plan.missing.len(), 4);
    assert!(plan.has_unexpected_loss);
}

#[test]
fn an_exact_copy_is_restored_without_its_cut_tail_and_its_saved_state_is_read_by_position() {
    let mut bucket = Bucket::default();
    let first = Position::new(LedgerId(3).with_tenure(base::Tenure(32)), 100);
    let mut copied = row(11, None);
    copied["first"] = json!(first);
    bucket.put_log("t", &[row(10, Some(3)), copied], Position::EARLIEST);
    bucket.offload("t", 10, CREATED_MS);
    bucket.flush(11, 0..4);
    bucket.save_state("t", Position::new(first.ledger, 101));

    let plan = bucket.plan();
    let [cut, open] = &plan.topics[&name("t")][..] else { panic!("{plan:?}") };
    assert_eq!(cut.description.topic.aborted, [(3, 4)]);
    assert_eq!((open.description.first, open.description.entries), (Some(first), 4));
    assert_eq!(unstable_entries(&open.description, plan.rests[&name("t")].state.as_ref()), 2..4);
    assert_eq!(plan.missing, [""; 0]);
}

#[test]
fn ledgers_of_a_topic_on_the_disks_are_an_expected_loss() {
    let mut bucket = Bucket::default();
    let on_disks = json!({ "id": 20, "entries": 0, "bytes": 0, "closed_ms": null, "bookies": [], "start": [40, 1] });
    bucket.put_log("disk", &[on_disks], Position::EARLIEST);
    let plan = bucket.plan();
    assert_eq!((plan.missing.len(), plan.has_unexpected_loss), (1, false));
}

#[test]
fn an_open_ledger_ends_at_a_gap_only_if_nothing_says_that_the_gap_was_confirmed() {
    let mut bucket = Bucket::default();
    bucket.put_log("t", &[row(10, None)], Position::EARLIEST);
    bucket.flush(10, 0..3);
    bucket.flush_after(10, 3, 5..6);
    let outcome = |bucket: &Bucket| {
        let plan = bucket.plan();
        (plan.topics[&name("t")][0].description.entries, losses(&plan, "t"), plan.missing.len())
    };
    assert_eq!(outcome(&bucket), (3, vec![], 0));
    bucket.flush_after(10, 5, 7..8);
    assert_eq!(outcome(&bucket), (6, vec![(10, 3..5)], 1));
    bucket.save_state("t", Position::new(LedgerId(10), 8));
    assert_eq!(outcome(&bucket), (9, vec![(10, 3..5), (10, 6..7), (10, 8..9)], 3));
}

#[test]
fn i2_a_merged_run_and_a_saved_state_prove_the_loss_of_the_last_objects() {
    let mut bucket = Bucket::default();
    bucket.put_log("merged", &[row(10, None)], Position::EARLIEST);
    bucket.put_log("saved", &[row(11, None)], Position::EARLIEST);
    bucket.save_state("saved", Position::new(LedgerId(11), 0));
    bucket.flush(10, 0..3);
    bucket.flush(10, 3..5);
    let last = bucket.runs[1].record.upload.clone();
    bucket.merge(0);
    bucket.store.execute(&StoreRequest::Delete(last)).unwrap();

    let plan = bucket.plan();
    assert_eq!((losses(&plan, "merged"), plan.missing.len()), (vec![(10, 3..5)], 2));
    assert_eq!(plan.rests[&name("saved")].log.lost[0].ledger, LedgerId(11));
    assert_eq!(["merged", "saved"].map(|local| plan.rests[&name(local)].has_stale_state), [true, false]);
}

#[test]
fn i3_only_transactions_with_a_known_commit_are_visible() {
    let txn = |sequence| TxnId { coordinator: 0, sequence };
    let ledger = LedgerId(10);
    let state = TopicState {
        version: (CREATED_MS, 1, 1),
        stable: Position::new(ledger, 1),
        last: Position::new(ledger, 5),
        open: [txn(1), txn(4)].into(),
        aborted: vec![(ledger, 4, 4)],
        start_offset: 0,
        subscriptions: Vec::new(),
    };
    let mut bucket = Bucket::default();
    bucket.flush(10, 0..9);
    bucket.put_log("t", &[row(10, None)], Position::EARLIEST);
    // Transactions 4 and 6 have been saved as committed by another topic.
    let log = keys::managed_ledger_key(&name("t"));
    bucket
        .image
        .apply(StateUpdate { log, state: state.clone(), committed: [txn(4), txn(6)].into(), is_awaited: true }, 0);

    let mut description = bucket.plan().topics[&name("t")][0].description.clone();
    assert_eq!([Some(&state), None].map(|state| unstable_entries(&description, state)), [2..9, 0..9]);
    let runs: Vec<_> =
        (2..).zip([1, 2, 3, 4, 5, 6, 1]).map(|(entry, sequence)| (txn(sequence), entry, entry)).collect();
    assert_eq!(hide_undecided(&mut description, &runs, Some(&state), &bucket.image), 3);
    assert_eq!(description.topic.aborted, [(2, 2), (4, 4), (6, 6), (8, 8)]);
}

/// Nodes take ledger IDs in blocks, so a new ledger may have a lower one than those of the checkpoints.
#[test]
fn i2_i4_ledgers_that_are_newer_than_the_checkpoints_are_reported_and_end_every_topic() {
    let needs = |series, revision| Some(Dependency { series, revision, last_change: 0 });
    for (dependency, now_ms, is_unknown) in [
        (None, 40_000, false),
        (None, 59_000, true),
        (None, 60_001, true),
        (needs(SERIES, 30), 90_000, false),
        (needs(SERIES, 31), 0, true),
        (needs(SERIES + 1, 31), 90_000, false),
    ] {
        let mut bucket = Bucket { dependency, now_ms, ..Bucket::default() };
        bucket.put_log("t", &[row(10, None)], Position::EARLIEST);
        bucket.put_log("emptied", &[], Position::new(LedgerId(8), 4));
        bucket.image.written_ms = 60_000;
        bucket.image.revision = 30;
        bucket.flush(10, 0..2);
        bucket.flush(9, 0..1);
        bucket.merge(MERGE_BYTES_MAX);

        let plan = bucket.plan();
        let next_index = plan.rests[&name("emptied")].log.next_index;
        if is_unknown {
            assert!(plan.missing.len() == 1 && plan.missing[0].contains("(1); the first, 9,"), "{plan:?}");
            assert_eq!((losses(&plan, "t"), next_index), (vec![(10, 2..u64::MAX)], 40 + (1 << 32)));
        } else {
            assert_eq!((losses(&plan, "t"), next_index, plan.missing), (vec![], 40, vec![]), "{dependency:?}");
        }
    }
}

#[test]
fn i2_a_change_that_a_flush_needs_and_the_checkpoints_lack_is_reported() {
    let mut bucket = Bucket::default();
    bucket.put_log("t", &[row(10, None)], Position::EARLIEST);
    bucket.image.revision = 30;
    for (entry, last_change, missing) in [(0, 30, 0), (1, 31, 1)] {
        bucket.dependency = Some(Dependency { series: SERIES, revision: 35, last_change });
        bucket.flush(10, entry..entry + 1);
        assert_eq!(bucket.plan().missing.len(), missing);
    }
}

#[test]
fn i1_a_topic_whose_record_was_in_a_lost_delta_is_not_taken_for_deleted() {
    let mut bucket = Bucket::default();
    bucket.put_log("t", &[row(10, None)], Position::EARLIEST);
    bucket.flush(10, 0..2);
    bucket.offload("offloaded", 11, CREATED_MS);
    bucket.offload("deleted", 12, CREATED_MS);
    let key = keys::managed_ledger_key(&name("t"));
    let log = bucket.image.get(&key).cloned();
    bucket.image = Image::default();
    bucket.image.written_ms = 100;
    bucket.image.put(key, 2, log);
    bucket.image.put(keys::topic_key(&name("deleted")), 3, None);
    bucket.image.add_numbers(DeltaWriter { node: NodeId(1), started_ms: 1 }, 1..2);

    let plan = bucket.plan();
    assert_eq!(["t", "offloaded", "deleted"].map(|local| ids(&plan, local)), [vec![10], vec![11], vec![]]);
}

#[test]
fn i3_an_offloaded_ledger_is_not_taken_from_the_journal_without_its_aborted_entries() {
    let mut bucket = Bucket::default();
    bucket.flush(10, 0..5);
    bucket.flush(11, 0..5);
    bucket.put_log("t", &[row(10, Some(5)), row(11, None)], Position::EARLIEST);
    let key = keys::managed_ledger_key(&name("t"));
    let mut log: Value = serde_json::from_slice(bucket.image.get(&key).unwrap()).unwrap();
    log["offloaded"] = json!({ "requested": 0, "intended": 10, "stored": 10, "released": 0, "bytes": 0, "released_bytes": 0, "times": [] });
    bucket.image.put(key, 2, Some(to_json(&log)));
    let plan = bucket.plan();
    assert!(ids(&plan, "t") == [11] && plan.missing[0].contains("10, is not in the store"), "{plan:?}");
}
