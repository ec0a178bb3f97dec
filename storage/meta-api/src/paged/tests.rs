//! The paged state against the state in memory, and with a source that fails.

use super::*;
use crate::snapshot::index::SnapshotIndexer;
use crate::snapshot::reader::SnapshotSource;
use crate::state::tests::{any_request, put, txn};
use crate::{MetaResponse, SnapshotError, Write};
use bytes::Bytes;
use proptest::prelude::*;
use std::sync::Mutex;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;

/// Bytes that a test can damage, with counters.
#[derive(Default)]
struct Disk {
    bytes: Mutex<Bytes>,
    reads: AtomicUsize,
    reports: AtomicUsize,
}

impl SnapshotSource for Arc<Disk> {
    fn read(&self, offset: u64, len: usize) -> Result<Bytes, String> {
        self.reads.fetch_add(1, Relaxed);
        self.bytes.lock().unwrap().read(offset, len)
    }

    fn report(&self, _error: &ReadError) {
        self.reports.fetch_add(1, Relaxed);
    }
}

fn store(bytes: Bytes, block_bytes: usize, cache_bytes: usize) -> (Arc<IndexedSnapshot>, Arc<Disk>) {
    let mut indexer = SnapshotIndexer::with_block_bytes(block_bytes);
    indexer.push(&bytes).unwrap();
    let disk = Arc::new(Disk { bytes: Mutex::new(bytes), ..Disk::default() });
    let snapshot = IndexedSnapshot::with_cache_bytes(indexer.finish().unwrap(), Arc::clone(&disk), cache_bytes);
    (Arc::new(snapshot), disk)
}

/// A hundred keys in blocks of four, of which the cache holds four.
fn hundred_keys() -> (PagedState, Arc<Disk>) {
    let mut state = MetaState::new();
    state.apply(&txn(vec![], (0..100).map(|number| put(&format!("/{number:02}"), "value")).collect()));
    let (snapshot, disk) = store(state.to_snapshot(), 100, 400);
    (snapshot.into(), disk)
}

fn get(key: &str) -> MetaRequest {
    MetaRequest::Get { key: key.to_owned() }
}

fn everything() -> MetaRequest {
    MetaRequest::Range { prefix: String::new(), after: None, limit: u32::MAX }
}

#[derive(Clone, Debug)]
enum Step {
    Apply(MetaRequest),
    Fork,
    /// Writes one of the forks, which need not be the oldest, as a snapshot.
    Rebase(prop::sample::Index),
    DropFork(prop::sample::Index),
    Restart,
}

fn any_step() -> impl Strategy<Value = Step> {
    prop_oneof![
        12 => any_request().prop_map(Step::Apply),
        3 => Just(Step::Fork),
        2 => any::<prop::sample::Index>().prop_map(Step::Rebase),
        1 => any::<prop::sample::Index>().prop_map(Step::DropFork),
        1 => Just(Step::Restart),
    ]
}

proptest! {
    #[test]
    fn i1_i2_it_behaves_like_the_state_in_memory(
        steps in prop::collection::vec(any_step(), 0..120),
        block_bytes in 1usize..90,
        cache_bytes in 0usize..400,
    ) {
        let mut reference = MetaState::new();
        let mut state = PagedState::default();
        let mut forks: Vec<(PagedState, Bytes)> = Vec::new();
        for step in steps {
            match step {
                Step::Apply(request) => prop_assert_eq!(state.apply(&request), reference.apply(&request)),
                Step::Fork => forks.push((state.fork(), reference.to_snapshot())),
                Step::Rebase(_) | Step::DropFork(_) if forks.is_empty() => (),
                Step::Rebase(index) => {
                    let (fork, _) = forks.remove(index.index(forks.len()));
                    state.rebase(store(fork.to_snapshot(), block_bytes, cache_bytes).0);
                }
                Step::DropFork(index) => drop(forks.remove(index.index(forks.len()))),
                Step::Restart => state = store(state.to_snapshot(), block_bytes, cache_bytes).0.into(),
            }
            prop_assert_eq!(state.to_snapshot(), reference.to_snapshot());
            prop_assert_eq!(state.snapshot_bytes(), reference.to_snapshot().len() as u64);
            for (fork, expected) in &forks {
                prop_assert_eq!(&fork.to_snapshot(), expected, "I2");
            }
        }
    }

    #[test]
    fn any_part_of_the_encoding_reads_back(
        requests in prop::collection::vec(any_request(), 0..30),
        block_bytes in 1usize..90,
        offset in 0usize..300,
        len in 0usize..300,
    ) {
        let mut state = MetaState::new();
        requests.iter().for_each(|request| drop(state.apply(request)));
        let bytes = state.to_snapshot();
        let (snapshot, _) = store(bytes.clone(), block_bytes, 0);
        let expected: Bytes = bytes.iter().copied().skip(offset).take(len).collect();
        prop_assert_eq!(snapshot.read_encoded(offset as u64, len), Ok(expected));
    }
}

#[test]
fn a_new_snapshot_frees_the_changes_that_it_has() {
    let (mut state, _) = hundred_keys();
    state.apply(&txn(vec![], vec![put("/before", "1"), Write::Delete { key: "/00".to_owned() }]));
    let fork = state.fork();
    state.apply(&txn(vec![], vec![put("/after", "1"), put("/brief", "1"), Write::Delete { key: "/brief".to_owned() }]));
    state.rebase(store(fork.to_snapshot(), 100, 400).0);
    assert_eq!(Vec::from_iter(state.items.all_changes().flat_map(Changes::keys)), ["/after"]);
}

#[test]
fn hot_keys_stay_cached_during_a_scan_and_the_cache_is_bounded() {
    let (state, disk) = hundred_keys();
    let reads_of = |request: MetaRequest| {
        state.read(&request);
        disk.reads.swap(0, Relaxed)
    };
    assert_eq!([reads_of(get("/50")), reads_of(everything()), reads_of(get("/50"))], [1, 25, 0]);
    for _round in 0..2 {
        let reads: usize = (0..100).map(|number| reads_of(get(&format!("/{number:02}")))).sum();
        assert!((21..=25).contains(&reads), "{reads}");
    }
}

#[test]
fn a_prefetch_leaves_nothing_to_read() {
    let (mut state, disk) = hundred_keys();
    let request = txn(vec![crate::Compare::Exists { key: "/10".to_owned() }], vec![put("/90", "1")]);
    state.prefetch([&request]).unwrap().run();
    assert_eq!(disk.reads.swap(0, Relaxed), 2);
    assert!(state.prefetch([&request]).is_none());
    assert!(matches!(state.apply(&request).0, MetaResponse::Committed { .. }));
    assert_eq!(disk.reads.load(Relaxed), 0);
}

#[test]
fn i3_after_a_failed_read_there_are_no_responses_events_or_snapshots() {
    let absent = crate::Compare::Absent { key: "/99".to_owned() };
    let requests = [
        get("/99"),
        everything(),
        txn(vec![absent], vec![put("/new", "1")]),
        txn(vec![], vec![put("/00", "1"), Write::Delete { key: "/99".to_owned() }]),
        MetaRequest::Reserve { key: "/99".to_owned(), by: 1 },
    ];
    for (request, is_cut) in requests.iter().flat_map(|request| [(request, true), (request, false)]) {
        let (mut state, disk) = hundred_keys();
        let fork = state.fork();
        let intact = disk.bytes.lock().unwrap().clone();
        let mut damaged = intact.to_vec();
        if is_cut {
            damaged.truncate(intact.len() - 5);
        } else {
            damaged[intact.len() - 5] ^= 1;
        }
        *disk.bytes.lock().unwrap() = damaged.into();
        let (response, events) = state.apply(request);
        assert!(matches!(response, MetaResponse::Unavailable { .. }) && events.is_empty(), "{request:?}: {response:?}");
        assert!(disk.reports.load(Relaxed) > 0);

        *disk.bytes.lock().unwrap() = intact;
        for state in [state, fork] {
            assert!(matches!(state.read(&get("/00")), Some(MetaResponse::Unavailable { .. })));
            assert!(IndexedSnapshot::from_bytes(state.to_snapshot()).is_err());
        }
    }
}

#[test]
fn a_damaged_length_does_not_make_the_indexer_buffer_the_rest() {
    let mut state = MetaState::new();
    state.apply(&txn(vec![], vec![put("a", "1")]));
    let mut indexer = SnapshotIndexer::default();
    indexer.push(&state.to_snapshot()[..24]).unwrap();
    assert!(matches!(indexer.push(&vec![0xff; 5 << 20]), Err(SnapshotError::Oversized { .. })));
}
