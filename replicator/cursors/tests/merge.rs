//! Regions that acknowledge, seek, restart and lose, double and reorder what they tell each other, against plain sets.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use base::{LedgerId, Mono, Position, RegionId};
use cursors::{
    Acked, CursorView, Epoch, Heard, Lacking, NameIndex, SharedCursor, Standing, Told, Verdict, first_after,
};
use proptest::prelude::{Strategy, any, prop_assert, prop_assert_eq, proptest};
use proptest::test_runner::TestCaseError;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

const REGIONS: usize = 3;

/// The durable part of a region: its log, by place and name, and its cursor.
struct Copy {
    id: RegionId,
    log: Vec<(Position, Position)>,
    /// Names of entries that stay in their region.
    local: BTreeSet<Position>,
    index: NameIndex,
    acked: BTreeSet<Position>,
    standing: Standing,
    /// Ledgers before this one are gone from the log.
    first: LedgerId,
}

impl CursorView for Copy {
    fn index(&self) -> &NameIndex {
        &self.index
    }

    fn ledgers_from(&self, first: LedgerId) -> impl DoubleEndedIterator<Item = (LedgerId, i64)> {
        let kept = self.log.iter().filter(|(place, _)| place.ledger >= self.first.max(first));
        let last: BTreeMap<LedgerId, i64> = kept.map(|(place, _)| (place.ledger, place.entry.0)).collect();
        last.into_iter()
    }

    fn mark_delete(&self) -> Position {
        let acked = self.log.iter().take_while(|(place, _)| self.acked.contains(place));
        acked.last().map_or(Position::EARLIEST, |(place, _)| *place)
    }

    /// Pages of two entries, so that every catch-up takes several.
    fn page_end(&self, from: Position, _: usize) -> Position {
        self.acked.range(from.max(self.mark_delete().next())..).nth(2).copied().unwrap_or(Position::LATEST)
    }

    fn beyond(&self, page: std::ops::Range<Position>) -> Acked {
        let (mark_delete, mut beyond) = (self.mark_delete(), Acked::default());
        for place in self.acked.iter().filter(|place| **place > mark_delete && page.contains(place)) {
            beyond.insert(place.ledger, place.entry.0, place.entry.0);
        }
        beyond
    }
}

impl Copy {
    fn new(region: usize) -> Self {
        let id = RegionId(u8::try_from(region).unwrap() + 1);
        let (index, standing, first) = (NameIndex::new(id), Standing::default(), LedgerId(0));
        Self { id, log: Vec::new(), local: BTreeSet::new(), index, acked: BTreeSet::new(), standing, first }
    }

    /// Stores an entry, now and then in a new ledger; without a name it is published here.
    fn store(&mut self, name: Option<Position>) -> Position {
        let first = Position::new(LedgerId::compose(self.id, 1), 0);
        let place = self.log.last().map_or(first, |(last, _)| match last.entry.0 {
            6 => Position::new(LedgerId(last.ledger.0 + 3), 0),
            _ => last.next(),
        });
        self.log.push((place, name.unwrap_or(place)));
        if let Some(name) = name {
            self.index.observe(name, place);
        }
        place
    }

    fn acked_names(&self) -> BTreeSet<Position> {
        self.log.iter().filter(|(place, _)| self.acked.contains(place)).map(|(_, name)| *name).collect()
    }
}

#[derive(Clone, Debug)]
enum Frame {
    Told(Told),
    Heard(Heard),
}

struct World {
    now: Mono,
    copies: Vec<Copy>,
    shared: Vec<SharedCursor<usize>>,
    /// Which entry of a region's log is forwarded next to another.
    forwarded: BTreeMap<(usize, usize), usize>,
    frames: BTreeMap<(usize, usize), Vec<Frame>>,
    /// What clients acknowledged, by name, since which seek.
    clients: BTreeMap<Epoch, BTreeSet<Position>>,
    bases: BTreeMap<Epoch, Vec<Position>>,
}

#[derive(Clone, Copy, Debug)]
struct Action {
    kind: u8,
    region: usize,
    other: usize,
    pick: usize,
}

fn action() -> impl Strategy<Value = Action> {
    (0_u8..100, 0..REGIONS, 1..REGIONS, any::<u16>()).prop_map(|(kind, region, ahead, pick)| Action {
        kind,
        region,
        other: (region + ahead) % REGIONS,
        pick: usize::from(pick),
    })
}

impl World {
    fn new() -> Self {
        let copies: Vec<Copy> = (0..REGIONS).map(Copy::new).collect();
        let shared = copies.iter().map(|copy| SharedCursor::new(copy.id, Standing::default(), copy)).collect();
        let mut world = Self {
            now: Mono(1),
            copies,
            shared,
            forwarded: BTreeMap::new(),
            frames: BTreeMap::new(),
            clients: BTreeMap::new(),
            bases: BTreeMap::from([(Epoch::default(), Vec::new())]),
        };
        (0..REGIONS).for_each(|region| world.connect(region));
        world
    }

    /// Links of a region in both directions begin anew.
    fn connect(&mut self, region: usize) {
        for other in (0..REGIONS).filter(|other| *other != region) {
            for (from, to) in [(region, other), (other, region)] {
                self.frames.remove(&(from, to));
                self.shared[from].link_up(self.now, to);
            }
        }
    }

    fn act(&mut self, Action { kind, region, other, pick }: Action) {
        match kind {
            0..20 => {
                let name = self.copies[region].store(None);
                if pick.is_multiple_of(5) {
                    self.copies[region].local.insert(name);
                }
            }
            20..40 => self.forward(region, other),
            40..58 => self.acknowledge(region, pick),
            58..60 => self.trim(region),
            60..65 => {
                self.now = self.now + Duration::from_millis(1 + pick as u64 % 200);
                self.speak();
            }
            65..85 => {
                let frames = self.frames.entry((region, other)).or_default();
                if !frames.is_empty() {
                    let at = pick % frames.len();
                    // Reordered always, doubled now and then.
                    let frame = if pick.is_multiple_of(7) { frames[at].clone() } else { frames.remove(at) };
                    self.hear(region, other, frame);
                }
            }
            85..92 => {
                let frames = self.frames.entry((region, other)).or_default();
                if !frames.is_empty() {
                    frames.remove(pick % frames.len());
                }
            }
            92..96 => {
                let copy = &self.copies[region];
                self.shared[region] = SharedCursor::new(copy.id, copy.standing.clone(), copy);
                self.connect(region);
            }
            _ => self.seek(region, pick),
        }
    }

    fn forward(&mut self, from: usize, to: usize) {
        let next = self.forwarded.entry((from, to)).or_default();
        while let Some((place, name)) = self.copies[from].log.get(*next).copied() {
            *next += 1;
            if place == name && !self.copies[from].local.contains(&name) {
                self.copies[to].store(Some(name));
                return self.take_over(to);
            }
        }
    }

    fn acknowledge(&mut self, region: usize, pick: usize) {
        let copy = &mut self.copies[region];
        let open: Vec<_> = copy.log.iter().filter(|(place, _)| !copy.acked.contains(place)).copied().collect();
        if open.is_empty() {
            return;
        }
        let at = pick % open.len();
        let chosen = if pick.is_multiple_of(3) { &open[..=at] } else { &open[at..=at] };
        let mut places = Acked::default();
        for (place, name) in chosen {
            copy.acked.insert(*place);
            places.insert(place.ledger, place.entry.0, place.entry.0);
            self.clients.entry(copy.standing.epoch).or_default().insert(*name);
        }
        self.shared[region].add(self.now, &places, &copy.index);
    }

    /// The log of a region loses the ledgers that nobody needs there: everything is acknowledged and forwarded.
    fn trim(&mut self, region: usize) {
        let sent = (0..REGIONS).filter(|other| *other != region);
        let sent = sent.map(|other| self.forwarded.get(&(region, other)).copied().unwrap_or(0)).min().unwrap();
        let copy = &mut self.copies[region];
        let (mark_delete, last) = (copy.mark_delete(), copy.log.last().map(|(place, _)| place.ledger));
        let needed = |(at, (place, _)): &(usize, &(Position, Position))| {
            *at >= sent || *place > mark_delete || Some(place.ledger) == last
        };
        if let Some((_, (first, _))) = copy.log.iter().enumerate().find(needed) {
            copy.first = copy.first.max(first.ledger);
            if self.shared[region].is_heard() {
                copy.index.trim(Position::new(copy.first, 0));
            }
        }
    }

    fn seek(&mut self, region: usize, pick: usize) {
        let copy = &mut self.copies[region];
        if copy.log.is_empty() {
            return;
        }
        let kept = copy.log.iter().filter(|(place, _)| place.ledger < copy.first).count();
        let at = kept + pick % (copy.log.len() + 1 - kept);
        let to = at.checked_sub(1).map_or(Position::EARLIEST, |at| copy.log[at].0);
        copy.acked = copy.log[..at].iter().map(|(place, _)| *place).collect();
        copy.standing = self.shared[region].moved_here(to, &copy.index);
        self.bases.insert(copy.standing.epoch, copy.standing.base.clone());
        self.shared[region].begin(self.now, copy.standing.clone(), copy);
    }

    fn speak(&mut self) {
        for region in 0..REGIONS {
            for (to, told) in self.shared[region].speak(self.now, "s", &self.copies[region]) {
                let told = Told::decode(&told.encode()).unwrap();
                self.frames.entry((region, to)).or_default().push(Frame::Told(told));
            }
        }
    }

    fn hear(&mut self, from: usize, to: usize, frame: Frame) {
        match frame {
            Frame::Heard(heard) => {
                self.shared[to].handle_heard(self.now, &from, &heard, &self.copies[to]);
            }
            Frame::Told(told) => match self.shared[to].handle_told(&told, &self.copies[to]) {
                Verdict::Answer(heard) => {
                    let heard = Heard::decode(&heard.encode()).unwrap();
                    self.frames.entry((to, from)).or_default().push(Frame::Heard(heard));
                }
                Verdict::Move { standing, first } => {
                    let copy = &mut self.copies[to];
                    assert_eq!(first, first_after(&standing.base, copy));
                    let gone = copy.first;
                    let before = |place: &Position| place.ledger < gone || first.is_none_or(|first| *place < first);
                    copy.acked = copy.log.iter().map(|(place, _)| *place).filter(before).collect();
                    copy.standing = standing.begun_at(copy.mark_delete(), &copy.index);
                    self.shared[to].begin(self.now, copy.standing.clone(), copy);
                }
                Verdict::Nothing => panic!("so little finds room"),
            },
        }
        self.take_over(to);
    }

    fn take_over(&mut self, region: usize) {
        let ready = self.shared[region].take_ready(&self.copies[region]);
        for (ledger, start, end) in ready.ranges() {
            self.copies[region].acked.extend((start..=end).map(|entry| Position::new(ledger, entry)));
        }
    }

    /// Nothing counts as acknowledged that nobody acknowledged.
    fn check_nothing_lost(&self) -> Result<(), TestCaseError> {
        for copy in &self.copies {
            let (epoch, nobody) = (copy.standing.epoch, BTreeSet::new());
            let (acked, base) = (self.clients.get(&epoch).unwrap_or(&nobody), &self.bases[&epoch]);
            let trimmed: BTreeSet<Position> =
                copy.log.iter().filter(|(place, _)| place.ledger < copy.first).map(|(_, name)| *name).collect();
            for name in copy.acked_names().difference(&trimmed) {
                let passed = base.iter().any(|base| base.ledger.region() == name.ledger.region() && name <= base);
                prop_assert!(passed || acked.contains(name), "{:?} lost {name} in {epoch:?}", copy.id);
            }
        }
        Ok(())
    }

    /// Regions that hold the same find nothing lacking; one that forgets an entry is found to lack it.
    fn check_proofs(&mut self, acked: &BTreeSet<Position>, pick: proptest::sample::Index) -> Result<(), TestCaseError> {
        let lacking = |world: &Self, of: usize, at: usize| {
            let told = world.shared[of].whole("s", Position::EARLIEST..Position::LATEST, &world.copies[of]);
            world.shared[at].lacks(&Told::decode(&told.encode()).unwrap(), &world.copies[at])
        };
        for (of, at) in (0..REGIONS).flat_map(|of| (0..REGIONS).map(move |at| (of, at))) {
            prop_assert_eq!(lacking(self, of, at), Lacking::Entries { count: 0, first: None }, "{} of {}", at, of);
        }
        let at = pick.index(REGIONS);
        let before = |floors: &[Position], name: &Position| {
            floors.iter().any(|floor| floor.ledger.region() == name.ledger.region() && name <= floor)
        };
        let copy = &self.copies[at];
        let known: Vec<_> = copy
            .log
            .iter()
            .filter(|(place, name)| place.ledger >= copy.first && acked.contains(name) && copy.acked.contains(place))
            .copied()
            .collect();
        if known.is_empty() {
            return Ok(());
        }
        let (place, name) = known[pick.index(known.len())];
        self.copies[at].acked.remove(&place);
        for of in (0..REGIONS).filter(|of| *of != at) {
            let other = &self.copies[of];
            let stands = other.log.iter().any(|(place, known)| *known == name && place.ledger >= other.first);
            // What lies before the place where a region began it does not claim.
            if stands && !before(&other.standing.start, &name) {
                prop_assert_eq!(lacking(self, of, at), Lacking::Entries { count: 1, first: Some(place) });
            }
        }
        Ok(())
    }

    /// Everything is forwarded and said, and nothing lost any more.
    fn settle(&mut self) {
        for round in 0.. {
            assert!(round < 1_000, "they never come to rest");
            for (from, to) in (0..REGIONS).flat_map(|a| (0..REGIONS).map(move |b| (a, b))).filter(|(a, b)| a != b) {
                (0..self.copies[from].log.len()).for_each(|_| self.forward(from, to));
            }
            self.now = self.now + Duration::from_millis(100);
            self.speak();
            let frames: Vec<_> = std::mem::take(&mut self.frames).into_iter().collect();
            let quiet = frames.iter().all(|(_, frames)| frames.is_empty());
            if quiet && self.shared.iter().all(SharedCursor::is_heard) {
                return;
            }
            for ((from, to), frames) in frames {
                frames.into_iter().for_each(|frame| self.hear(from, to, frame));
            }
        }
    }
}

proptest! {
    #[test]
    fn all_regions_end_with_what_any_client_acknowledged_since_the_last_seek(
        actions in proptest::collection::vec(action(), 0..250),
        pick in any::<proptest::sample::Index>(),
    ) {
        let mut world = World::new();
        for action in actions {
            world.act(action);
            world.check_nothing_lost()?;
        }
        world.settle();
        world.check_nothing_lost()?;
        let epoch = *world.bases.keys().max().unwrap();
        let acked = world.clients.remove(&epoch).unwrap_or_default();
        for copy in &world.copies {
            prop_assert_eq!(copy.standing.epoch, epoch);
            let known = copy.acked_names();
            for (_, name) in copy.log.iter().filter(|(place, _)| place.ledger >= copy.first) {
                let base = &world.bases[&epoch];
                let passed = base.iter().any(|base| base.ledger.region() == name.ledger.region() && name <= base);
                prop_assert_eq!(known.contains(name), passed || acked.contains(name), "{} in {:?}", name, copy.id);
            }
        }
        world.check_proofs(&acked, pick)?;
    }
}
