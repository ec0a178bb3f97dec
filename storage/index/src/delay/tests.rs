//! The index and its store on a real managed ledger, against a reference model.

use crate::delay::{DelayIndex, DelayStore, MemoryBudget, Page, Record, Released, StoreEvent, Token};
use base::{EntryData, Position, Rng};
use managed::testing::Fixture;
use managed::{AttachmentError, AttachmentRequest, ManagedEvent, SetName};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// A topic that scans its log as the real one does.
struct World {
    fixture: Fixture,
    budget: MemoryBudget,
    index: DelayIndex,
    store: DelayStore,
    tokens: BTreeMap<u64, Token>,
    last_ctx: u64,
    events: Vec<StoreEvent>,
    /// The delivery time in each entry.
    entries: BTreeMap<Position, u64>,
    may_write: bool,
    fails_reads: bool,
}

impl World {
    fn new(budget: MemoryBudget) -> Self {
        let fixture = Fixture::new();
        let mut index = DelayIndex::default();
        let store = DelayStore::open(&mut index, &fixture.log, &budget, fixture.now.mono);
        let (tokens, events, entries) = Default::default();
        Self {
            fixture,
            budget,
            index,
            store,
            tokens,
            last_ctx: 0,
            events,
            entries,
            may_write: true,
            fails_reads: false,
        }
    }

    fn now_ms(&self) -> u64 {
        self.fixture.now.wall_ms
    }

    fn publish(&mut self, after_ms: u64) -> Position {
        let position = self.fixture.append(EntryData::default());
        self.entries.insert(position, self.now_ms() + after_ms);
        self.poll();
        position
    }

    fn due_ms(&self, position: Position) -> u64 {
        self.index.due_ms(position, Some(self.entries[&position].cast_signed()))
    }

    fn poll(&mut self) {
        let now = self.fixture.now;
        for event in self.fixture.take_events() {
            if let ManagedEvent::Attachment { ctx, result } = event {
                self.store.handle(
                    self.tokens.remove(&ctx).unwrap(),
                    result,
                    &mut self.index,
                    &self.fixture.log,
                    now.mono,
                );
            }
        }
        let unscanned = self.entries.range(self.store.scanned.next()..).map(|(position, _)| *position);
        for position in unscanned.filter(|_| !self.index.is_loading()).collect::<Vec<_>>() {
            if self.due_ms(position) > now.wall_ms {
                self.index.hold(position, self.due_ms(position), now.wall_ms);
            }
            self.store.scanned = position;
        }
        self.store.poll(&mut self.index, &self.fixture.log, now, || self.may_write);
        for (token, request) in self.store.take_requests() {
            if self.fails_reads && matches!(request, AttachmentRequest::Read { .. }) {
                let failure = Err(AttachmentError::Unavailable { reason: "no replica responds".into() });
                self.store.handle(token, failure, &mut self.index, &self.fixture.log, now.mono);
                continue;
            }
            self.last_ctx += 1;
            self.tokens.insert(self.last_ctx, token);
            self.fixture.submit(self.last_ctx, request);
        }
        self.events.extend(self.store.take_events());
    }

    fn settle(&mut self) {
        for _ in 0..10_000 {
            self.fixture.drive();
            self.poll();
            if self.tokens.is_empty() && self.store.next_deadline().is_none_or(|at| at > self.fixture.now.mono) {
                return;
            }
        }
        panic!("the store never becomes idle");
    }

    fn advance(&mut self, ms: u64) {
        self.fixture.advance(Duration::from_millis(ms));
        self.settle();
    }

    fn save(&mut self) {
        self.store.request_save();
        self.settle();
    }

    fn crash(&mut self) {
        self.fixture.storage.is_full = false;
        self.fixture.crash();
        (self.index, self.tokens, self.events) = Default::default();
        self.store = DelayStore::open(&mut self.index, &self.fixture.log, &self.budget, self.fixture.now.mono);
    }

    fn list(&mut self, limit: usize) -> Vec<Record> {
        let mut all: Vec<Record> = Vec::new();
        loop {
            self.store.list(1, all.last().copied(), limit);
            self.settle();
            let listed = self.events.extract_if(.., |event| matches!(event, StoreEvent::Listed { .. })).next();
            let Some(StoreEvent::Listed { result: Ok(Page { records, has_more }), .. }) = listed else {
                panic!("{listed:?}")
            };
            assert!(records.len() == limit || !has_more);
            all.extend(records);
            if !has_more {
                return all;
            }
        }
    }

    fn stored_runs(&self) -> usize {
        self.fixture.log.store().attached(SetName::Delay).map_or(0, |set| set.ledgers.len() - 1)
    }
}

/// What each entry's time may be after a crash, the current one last; `None` if it is cancelled.
type Outcomes = BTreeMap<Position, Vec<(u64, Option<u64>)>>;

fn edit(world: &mut World, outcomes: &mut Outcomes, rng: &mut Rng) {
    let positions: Vec<Position> = world.entries.keys().copied().collect();
    let is_editable = |at: &&Position| world.index.held().contains(**at) && world.due_ms(**at) > world.now_ms();
    let Some(&position) = rng.pick(&positions).filter(is_editable).filter(|_| !world.index.is_loading()) else {
        return;
    };
    let due_ms = rng.percent(70).then(|| world.now_ms() + rng.range(0, 60_000));
    match due_ms {
        Some(due_ms) => assert!(world.index.reschedule(position, world.entries[&position], due_ms, world.now_ms())),
        None => world.index.cancel(position),
    }
    world.store.request_save();
    outcomes.get_mut(&position).unwrap().push((world.index.changes(), due_ms));
}

fn check(world: &mut World, outcomes: &Outcomes) {
    world.settle();
    let now_ms = world.now_ms();
    let current = outcomes.iter().filter_map(|(&position, all)| Some(Record { due_ms: all.last()?.1?, position }));
    let expected: BTreeSet<Record> = current.filter(|record| record.due_ms > now_ms).collect();
    assert_eq!(world.index.held().len(), expected.len() as u64);
    assert_eq!(world.list(37), Vec::from_iter(expected));
}

fn crash(world: &mut World, outcomes: &mut Outcomes) {
    world.crash();
    world.settle();
    for (position, possible) in outcomes {
        let found = (!world.index.is_cancelled(*position)).then(|| world.due_ms(*position));
        let same = |due_ms: Option<u64>| due_ms.map(|due_ms| due_ms.max(world.now_ms()));
        assert!(possible.iter().any(|(_, due_ms)| same(*due_ms) == same(found)), "{position}: {found:?} {possible:?}");
        *possible = vec![(0, found)];
    }
}

fn run(seed: u64) {
    let mut world = World::new(MemoryBudget::new(128));
    let mut rng = Rng::new(seed);
    let mut outcomes = Outcomes::new();
    for _ in 0..700 {
        match rng.below(100) {
            0..45 if !world.fixture.storage.is_full => {
                let position = world.publish(rng.range(0, 90_000));
                outcomes.insert(position, vec![(0, Some(world.entries[&position]))]);
            }
            45..53 => edit(&mut world, &mut outcomes, &mut rng),
            53..61 => world.fixture.advance(Duration::from_millis(rng.range(1, 3_000))),
            61 => crash(&mut world, &mut outcomes),
            62 => check(&mut world, &outcomes),
            63..68 => world.fixture.storage.is_full = rng.one_in(4),
            _ => (0..rng.below(8)).for_each(|_| _ = world.fixture.step()),
        }
        world.poll();
        for event in std::mem::take(&mut world.events) {
            assert!(matches!(event, StoreEvent::Saved { .. } | StoreEvent::WriteFailed { .. }), "{event:?}");
            let StoreEvent::Saved { changes, result: Ok(()) } = event else { continue };
            for possible in outcomes.values_mut() {
                possible.drain(..possible.iter().rposition(|(change, _)| *change <= changes).unwrap());
            }
        }
        let is_early = |(at, all): (&Position, &Vec<(u64, Option<u64>)>)| {
            all.last().unwrap().1.is_some_and(|due_ms| due_ms > world.now_ms()) && !world.index.held().contains(*at)
        };
        assert!(!outcomes.iter().any(is_early), "seed {seed}");
    }
    world.fixture.storage.is_full = false;
    check(&mut world, &outcomes);
    world.advance(100_000);
    check(&mut world, &outcomes);
}

#[test]
fn random_operations_with_crashes_agree_with_the_model() {
    (0..8).for_each(run);
}

#[test]
fn records_move_to_few_runs_and_are_released_in_order_after_a_restart() {
    let mut world = World::new(MemoryBudget::new(512));
    for n in 0..1_500 {
        world.publish(100_000 + n * 7_919 % 1_000 * 10);
        world.settle();
        assert!(world.budget.records() <= 32);
    }
    world.save();
    assert!((2..=15).contains(&world.stored_runs()), "{}", world.stored_runs());
    let expected = world.list(1_000);
    let scanned = world.store.scanned;
    world.crash();
    assert_eq!(world.store.scanned, scanned, "nothing is scanned again");
    world.advance(99_999);
    let mut released = Vec::new();
    while !world.index.held().is_empty() {
        let wait = world.store.next_deadline().unwrap().since(world.fixture.now.mono);
        world.advance(u64::try_from(wait.as_millis()).unwrap());
        while let Released::Entry(position) = world.index.released(released.len() as u64) {
            released.push(Record { due_ms: world.now_ms(), position });
        }
    }
    assert_eq!(released, expected);
    world.advance(300_000);
    assert!(world.fixture.log.store().attached(SetName::Delay).is_none());
    world.advance(60_000);
    world.advance(60_000);
    assert_eq!((world.budget.records(), world.store.next_deadline()), (0, None));
    assert_eq!(world.fixture.storage.stored_ledgers().len(), world.fixture.log.chain().ledgers().count());
}

#[test]
fn a_jump_of_the_wall_clock_is_noticed_within_a_second() {
    let mut world = World::new(MemoryBudget::default());
    let soon = world.publish(3_600_000);
    let century = world.publish(100 * 365 * 86_400_000);
    assert_eq!(world.store.next_deadline(), Some(world.fixture.now.mono + Duration::from_secs(1)));
    world.fixture.now.wall_ms += 3_600_000;
    world.advance(1_000);
    assert_eq!((world.index.held().contains(soon), world.index.held().contains(century)), (false, true));
}

#[test]
fn many_topics_stay_within_the_budget_of_the_node() {
    let budget = MemoryBudget::new(128);
    let mut worlds: Vec<World> = (0..64).map(|_| World::new(budget.clone())).collect();
    for _ in 0..7 {
        for world in &mut worlds {
            world.publish(60_000);
            world.settle();
            assert!(budget.records() <= 2 * 128, "{}", budget.records());
        }
    }
    assert!(worlds.iter().all(|world| world.index.held().len() == 7));
    drop(worlds);
    assert_eq!(budget.records(), 0);
}

#[test]
fn an_index_that_cannot_be_written_holds_whole_ledgers_when_memory_is_full() {
    let mut world = World::new(MemoryBudget::new(16));
    world.may_write = false;
    (0..200).for_each(|_| _ = world.publish(60_000));
    let first_due = world.publish(10_000);
    assert_eq!((world.index.held().len(), world.budget.records(), world.stored_runs()), (201, 65, 0));
    world.advance(9_999);
    assert!(world.index.held().contains(first_due));
    world.advance(1);
    assert!(!world.index.held().contains(first_due));
    assert_eq!(world.index.released(0), Released::Gap);
}

#[test]
fn an_unreadable_index_is_rebuilt_unless_it_has_edits() {
    for has_edit in [false, true] {
        let mut world = World::new(MemoryBudget::new(64));
        let positions: Vec<Position> = (0..20).map(|_| world.publish(60_000)).collect();
        if has_edit {
            world.index.cancel(positions[0]);
        }
        world.save();
        world.crash();
        world.fails_reads = true;
        (0..5).for_each(|_| world.poll());
        assert_eq!(matches!(world.events[..], [StoreEvent::Unavailable { .. }]), has_edit, "{:?}", world.events);
        assert_eq!((world.index.is_loading(), world.index.held().len()), (has_edit, if has_edit { 0 } else { 20 }));
    }
}

#[test]
fn an_unreadable_run_holds_back_no_other_and_is_rebuilt_in_the_end() {
    let mut world = World::new(MemoryBudget::new(64));
    let stored: Vec<Position> = (0..4).map(|_| world.publish(20_000)).collect();
    world.settle();
    let recent = world.publish(21_000);
    world.fails_reads = true;
    world.advance(15_000);
    world.advance(6_000);
    assert_eq!((world.index.held().contains(stored[0]), world.index.held().contains(recent)), (true, false));
    (0..60).for_each(|_| world.advance(500));
    assert!(world.index.held().is_empty() && world.events.iter().any(|event| matches!(event, StoreEvent::Lost { .. })));
}
