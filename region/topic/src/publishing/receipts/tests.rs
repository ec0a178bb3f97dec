//! Scenario and property tests of the receipt rules, against a model that records every message's age.

use super::{BLOCKED_AFTER, BUCKETS_MAX, BUCKETS_PER_BOUND, BlockReason, Confirmed, Receipt, Receipts};
use base::{EntryId, LedgerId, Mono, Now, Position, RegionName};
use proptest::prelude::*;
use std::collections::BTreeSet;
use std::time::Duration;
use tenancy::GeoDurability;

const REGIONS: [&str; 3] = ["north", "south", "west"];
const START_MS: u64 = 1_700_000_000_000;

fn region(index: usize) -> RegionName {
    RegionName::parse(REGIONS[index]).unwrap()
}

/// The entry with this number, from 1; 0 is before all.
fn at(entry: usize) -> Position {
    if entry == 0 {
        return Position::EARLIEST;
    }
    Position { ledger: LedgerId(7), entry: EntryId(i64::try_from(entry).unwrap() - 1) }
}

fn ms(time: u64) -> Duration {
    Duration::from_millis(time)
}

/// A log, its remote regions, and its receipts, identified by entry number.
struct Model {
    receipts: Receipts<usize>,
    now: Now,
    accepted: Vec<Mono>,
    /// How many entries each region has.
    has: Vec<usize>,
    /// Whether the link knows the timestamp of the first unconfirmed entry.
    is_known: bool,
    catching_up: Option<usize>,
    sent: Vec<usize>,
}

impl Model {
    fn new(policy: GeoDurability, regions: usize) -> Self {
        let now = Now { mono: Mono(0) + ms(10_000), wall_ms: START_MS };
        let mut model = Self {
            receipts: Receipts::default(),
            now,
            accepted: Vec::new(),
            has: vec![0; regions],
            is_known: true,
            catching_up: None,
            sent: Vec::new(),
        };
        model.set_policy(policy);
        model
    }

    fn set_policy(&mut self, policy: GeoDurability) {
        let regions: BTreeSet<RegionName> = (0..self.has.len()).map(region).collect();
        self.receipts.set_policy(self.now.mono, policy, &regions, at(self.accepted.len()));
        self.poll();
    }

    fn pass(&mut self, time: Duration) {
        self.now.mono = self.now.mono + time;
        self.now.wall_ms += u64::try_from(time.as_millis()).unwrap();
        self.poll();
    }

    fn publish(&mut self, only: Option<&[usize]>) {
        self.accepted.push(self.now.mono);
        let entry = self.accepted.len();
        self.receipts.record_stored(self.now.mono, at(entry));
        let only = only.map(|only| only.iter().map(|index| region(*index)).collect());
        self.receipts.insert(self.now.mono, Receipt { response: entry, position: at(entry), only }, |_| true);
        self.poll();
    }

    fn confirm(&mut self, region: usize, entries: usize) {
        self.has[region] = entries.min(self.accepted.len());
        self.poll();
    }

    fn age(&self, region: usize) -> Duration {
        self.accepted.get(self.has[region]).map_or(Duration::ZERO, |taken| self.now.mono.since(*taken))
    }

    /// Updates every region's progress and pops the receipts that may be sent.
    fn poll(&mut self) {
        let reported: Vec<Confirmed> = (0..self.has.len())
            .map(|index| Confirmed {
                up_to: at(self.has[index]),
                waiting_since_ms: self
                    .is_known
                    .then(|| self.now.wall_ms - u64::try_from(self.age(index).as_millis()).unwrap()),
                is_exempt: self.catching_up == Some(index),
            })
            .collect();
        self.receipts.update_confirmed(|name| reported[REGIONS.iter().position(|own| *own == name.as_str()).unwrap()]);
        while let Some(entry) = self.receipts.pop(self.now) {
            assert_eq!(self.sent.last().copied().unwrap_or(0) + 1, entry, "I1");
            self.sent.push(entry);
        }
        assert!(self.receipts.buckets.len() <= BUCKETS_MAX, "I5");
    }
}

fn bounded() -> GeoDurability {
    GeoDurability::Bounded { seconds: 1 }
}

#[test]
fn with_the_link_down_publishing_blocks_after_the_bound() {
    let mut model = Model::new(bounded(), 1);
    for _ in 0..30 {
        model.publish(None);
        model.pass(ms(50));
    }
    let most = 1000 / 50 + 1;
    assert!((most - 1..=most).contains(&model.sent.len()), "{} left", model.sent.len());
    assert!(
        matches!(model.receipts.block_reason(model.now), Some(BlockReason::Behind { waited: Some(time), .. }) if time > ms(1400))
    );
    model.confirm(0, 30);
    assert_eq!((model.sent.len(), model.receipts.block_reason(model.now)), (30, None));
}

#[test]
fn an_idle_topic_is_not_blocked_but_one_old_message_blocks_the_next() {
    let mut model = Model::new(bounded(), 1);
    model.pass(ms(3_600_000));
    model.publish(None);
    assert_eq!(model.sent.len(), 1, "it has waited for no time");
    model.pass(ms(1_001));
    assert!(model.receipts.block_reason(model.now).is_some(), "the block is reported before the next publish");
    model.publish(None);
    assert_eq!(model.sent.len(), 1);
}

#[test]
fn message_age_keeps_counting_across_a_restart() {
    let mut model = Model::new(GeoDurability::Async, 1);
    model.publish(None);
    model.pass(ms(700));
    model.set_policy(bounded());
    model.publish(None);
    model.pass(ms(400));
    model.publish(None);
    assert_eq!(model.sent, [1, 2], "the first message has waited for 1.1 s");
}

#[test]
fn unknown_progress_holds_receipts_without_an_alarm() {
    let mut model = Model::new(GeoDurability::Async, 1);
    model.publish(None);
    model.is_known = false;
    model.sent = vec![1];
    model.set_policy(bounded());
    model.publish(None);
    assert_eq!((model.sent.len(), model.receipts.block_reason(model.now)), (1, None));
    model.is_known = true;
    model.poll();
    assert_eq!(model.sent.len(), 2);
}

#[test]
fn a_catching_up_or_removed_region_does_not_block_publishing() {
    let mut model = Model::new(bounded(), 2);
    model.catching_up = Some(1);
    for count in 1..=200 {
        model.publish(None);
        assert_eq!(model.sent.len(), count);
        model.pass(ms(100));
        model.confirm(0, count);
    }
    model.catching_up = None;
    model.publish(None);
    assert_eq!(model.sent.len(), 200, "now it counts");
    model.has.pop();
    model.set_policy(bounded());
    assert_eq!(model.sent.len(), 201);
}

#[test]
fn a_sync_receipt_waits_for_the_required_number_of_regions() {
    let mut model = Model::new(GeoDurability::Sync { regions: 2 }, 3);
    model.publish(None);
    model.publish(Some(&[1]));
    model.publish(Some(&[]));
    model.confirm(0, 3);
    assert!(model.sent.is_empty());
    model.confirm(2, 3);
    assert_eq!(model.sent, [1], "the second is for south alone");
    model.confirm(1, 2);
    assert_eq!(model.sent, [1, 2, 3], "and the third is for no region");
}

#[test]
fn a_blocked_receipt_raises_one_alarm_and_async_mode_releases_it() {
    let mut model = Model::new(GeoDurability::Sync { regions: 1 }, 1);
    model.publish(None);
    let due = model.receipts.next_deadline().unwrap();
    assert_eq!(due, model.now.mono + BLOCKED_AFTER);
    model.pass(BLOCKED_AFTER);
    let reported = model.receipts.on_deadline(model.now);
    assert_eq!(reported, Some(BlockReason::Unconfirmed { by: vec![region(0)], waited: BLOCKED_AFTER }));
    assert_eq!((model.receipts.on_deadline(model.now), model.receipts.next_deadline()), (None, None));
    model.set_policy(GeoDurability::Async);
    assert_eq!((model.sent.len(), model.receipts.is_pass_through()), (1, true));
    model.set_policy(GeoDurability::Sync { regions: 2 });
    model.publish(None);
    model.pass(BLOCKED_AFTER);
    assert_eq!(model.receipts.block_reason(model.now), Some(BlockReason::TooFew { regions: 1 }));
}

#[derive(Clone, Debug)]
enum Step {
    Publish,
    Pass(u64),
    Confirm(usize, usize),
    Rewind(usize, usize),
    Policy(GeoDurability),
}

fn policy() -> impl Strategy<Value = GeoDurability> {
    prop_oneof![
        1 => Just(GeoDurability::Async),
        4 => (1_u32..4).prop_map(|seconds| GeoDurability::Bounded { seconds }),
        2 => (1_u32..4).prop_map(|regions| GeoDurability::Sync { regions }),
    ]
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        10 => Just(Step::Publish),
        10 => (0_u64..700).prop_map(Step::Pass),
        8 => (0_usize..3, 1_usize..20).prop_map(|(region, more)| Step::Confirm(region, more)),
        1 => (0_usize..3, 1_usize..5).prop_map(|(region, less)| Step::Rewind(region, less)),
        1 => policy().prop_map(Step::Policy),
    ]
}

proptest! {
    #[test]
    fn no_receipt_is_sent_early_and_none_waits_for_ever(
        first in policy(),
        steps in proptest::collection::vec(step(), 1..200),
    ) {
        let mut model = Model::new(first, 3);
        let mut policy = first;
        let mut is_coarse = false;
        for step in steps {
            let before = model.sent.len();
            match step {
                Step::Publish => model.publish(None),
                Step::Pass(time) => model.pass(ms(time)),
                Step::Confirm(region, more) => model.confirm(region, model.has[region] + more),
                Step::Rewind(region, less) => model.confirm(region, model.has[region].saturating_sub(less)),
                Step::Policy(new) => {
                    policy = new;
                    model.set_policy(new);
                }
            }
            for entry in &model.sent[before..] {
                let have = model.has.iter().filter(|has| *has >= entry).count();
                match policy {
                    GeoDurability::Async => (),
                    GeoDurability::Sync { regions } => prop_assert!(have >= usize::try_from(regions).unwrap(), "I3"),
                    GeoDurability::Bounded { seconds } => {
                        let bound = Duration::from_secs(u64::from(seconds));
                        let holds = |region: usize| model.has[region] >= *entry || model.age(region) <= bound;
                        prop_assert!((0..3).all(holds), "I2");
                    }
                }
            }
            // After a long block, ages are less exact until everything is confirmed.
            let stretches = model.receipts.buckets.len();
            is_coarse = stretches == BUCKETS_MAX || (is_coarse && stretches > 0);
            // A bucket of an earlier, longer bound may make an entry look older than this.
            let strict = Duration::from_secs(1) - Duration::from_secs(3) / BUCKETS_PER_BOUND;
            if !is_coarse
                && matches!(policy, GeoDurability::Bounded { .. }) && (0..3).all(|region| model.age(region) < strict) {
                prop_assert_eq!(model.sent.len(), model.accepted.len(), "nothing is old, and something waits");
            }
        }
        (0..3).for_each(|region| model.confirm(region, usize::MAX));
        prop_assert_eq!(model.sent.len(), model.accepted.len());
        prop_assert_eq!(model.receipts.next_deadline(), None);
    }
}
