//! The search for orphans, against the state machine of the metadata store.

use super::*;
use meta_api::{MetaState, Write};

const REGION: RegionId = RegionId(2);

fn ledger(counter: u64) -> LedgerId {
    LedgerId::compose(REGION, counter)
}

struct TestNode {
    orphans: Orphans,
    meta: MetaState,
    disk: BTreeSet<LedgerId>,
    now: Mono,
}

impl TestNode {
    /// A node that has just started with the ledgers `1..=count`, in a region that has allocated the ids below 10,000.
    fn with_ledgers(count: u64) -> Self {
        let orphans = Orphans::new(OwnerId(1), REGION);
        let mut node = Self { orphans, meta: MetaState::default(), disk: BTreeSet::new(), now: Mono(0) };
        node.meta.apply(&MetaRequest::Reserve { key: keys::LEDGER_COUNTER.to_owned(), by: 10_000 });
        (1..=count).for_each(|counter| node.create(ledger(counter)));
        node.orphans.search_soon(node.now);
        node
    }

    fn write(&mut self, write: Write) {
        self.meta.apply(&MetaRequest::Txn { compare: Vec::new(), writes: vec![write] });
    }

    fn create(&mut self, ledger: LedgerId) {
        self.write(Write::Put { key: ledger.key(), value: "{}".into() });
        self.disk.insert(ledger);
    }

    fn miss_deletion(&mut self, ledger: LedgerId) {
        self.write(Write::Delete { key: ledger.key() });
    }

    /// Runs the deadlines of the next `time`. A request for which `respond` returns `None` is lost.
    fn run_with(&mut self, time: Duration, mut respond: impl FnMut(&mut Self, &MetaRequest) -> Option<MetaResponse>) {
        let end = self.now + time;
        while let Some(at) = self.orphans.next_deadline().filter(|at| *at <= end) {
            self.now = self.now.max(at);
            let on_disks = |first, limit| self.disk.range(first..).take(limit).copied().collect();
            let Some((id, request)) = self.orphans.on_deadline(self.now, on_disks) else { continue };
            let Some(response) = respond(self, &request) else { continue };
            for ledger in self.orphans.handle_meta(self.now, id, &response) {
                self.disk.remove(&ledger);
            }
        }
        self.now = end;
    }

    fn run(&mut self, time: Duration) {
        self.run_with(time, |node, request| Some(node.meta.apply(request).0));
    }
}

#[test]
fn missed_deletions_are_found_after_a_start_after_a_connection_change_and_without_a_cause() {
    let mut node = TestNode::with_ledgers(3000);
    (1..=3000).filter(|counter| counter % 3 == 0).for_each(|counter| node.miss_deletion(ledger(counter)));
    node.run(2 * DELAY);
    assert_eq!(node.disk, (1..=3000).filter(|counter| counter % 3 != 0).map(ledger).collect());
    node.miss_deletion(ledger(1));
    node.orphans.search_soon(node.now);
    node.run(2 * DELAY);
    assert_eq!(node.disk.first(), Some(&ledger(2)));
    node.miss_deletion(ledger(2));
    node.run(INTERVAL);
    assert_eq!((node.disk.first(), node.disk.len()), (Some(&ledger(4)), 1998));
}

#[test]
fn many_ledgers_are_searched_in_slices_that_list_each_key_about_once() {
    let count = 2 * SLICE as u64 + 500;
    let mut node = TestNode::with_ledgers(count);
    node.meta.apply(&MetaRequest::Reserve { key: keys::LEDGER_COUNTER.to_owned(), by: count });
    let orphans = [1, SLICE as u64, SLICE as u64 + 1, count].map(ledger);
    orphans.into_iter().for_each(|orphan| node.miss_deletion(orphan));
    let mut pages = 0;
    node.run_with(3 * DELAY, |node, request| {
        assert!(node.orphans.search.as_ref().unwrap().candidates.len() <= SLICE);
        pages += u64::from(matches!(request, MetaRequest::Range { .. }));
        Some(node.meta.apply(request).0)
    });
    assert_eq!(node.disk, (1..=count).map(ledger).filter(|ledger| !orphans.contains(ledger)).collect());
    assert!(pages <= count / u64::from(PAGE) + 3, "{pages}");
}

#[test]
fn i1_ledgers_that_are_created_during_a_search_are_kept() {
    let mut node = TestNode::with_ledgers(1);
    node.miss_deletion(ledger(1));
    let mut next = 1;
    node.run_with(2 * DELAY, |node, request| {
        let response = node.meta.apply(request).0;
        next += 1;
        node.create(ledger(next));
        Some(response)
    });
    assert_eq!(node.disk, [2, 3, 4].map(ledger).into());
}

#[test]
fn i2_a_stale_listing_deletes_nothing() {
    let mut node = TestNode::with_ledgers(3);
    node.run_with(INTERVAL, |node, request| match request {
        MetaRequest::Range { .. } => Some(MetaResponse::Range { items: Vec::new(), more: false }),
        _ => Some(node.meta.apply(request).0),
    });
    assert_eq!(node.disk.len(), 3);
}

#[test]
fn i3_ids_that_the_region_has_not_allocated_are_kept() {
    let mut node = TestNode::with_ledgers(0);
    let kept = [LedgerId::compose(RegionId(1), 7), ledger(10_000), LedgerId::compose(RegionId(3), 7)];
    node.disk.extend(kept.into_iter().chain([ledger(9_999)]));
    node.run(2 * DELAY);
    assert_eq!(node.disk, kept.into());
}

#[test]
fn a_search_whose_request_fails_or_is_lost_deletes_nothing_and_is_repeated() {
    for failure in [None, Some(MetaResponse::Unavailable { reason: "no leader".to_owned() })] {
        for failing in 1..=3 {
            let mut node = TestNode::with_ledgers(2);
            node.miss_deletion(ledger(1));
            let mut sent = 0;
            node.run_with(DELAY + 4 * PAUSE, |node, request| {
                sent += 1;
                if sent == failing { failure.clone() } else { Some(node.meta.apply(request).0) }
            });
            assert_eq!(node.disk.len(), 2);
            node.run(TIMEOUT + 2 * DELAY);
            assert_eq!(node.disk, [ledger(2)].into());
        }
    }
}
