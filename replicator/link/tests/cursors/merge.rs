//! Model test: regions acknowledge, seek, restart, and lose, duplicate and reorder frames; compared with plain sets.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use base::{LedgerId, Mono, Position, RegionId};
use link::cursors::{
    AckDiff, AckSync, AckSyncReply, AckedSet, CursorView, Epoch, EpochState, OriginIndex, ReplicatedCursor, SyncAction,
    first_after,
};
use proptest::prelude::{Strategy, any, prop_assert, prop_assert_eq, proptest};
use proptest::test_runner::TestCaseError;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

const REGIONS: usize = 3;

/// The durable state of a region: its log as (local, origin) positions, and its cursor.
struct Replica {
    id: RegionId,
    log: Vec<(Position, Position)>,
    /// Origin positions of entries that are not replicated.
    local: BTreeSet<Position>,
    index: OriginIndex,
    acked: BTreeSet<Position>,
    epoch_state: EpochState,
    /// Ledgers before this one are trimmed.
    first: LedgerId,
}

impl CursorView for Replica {
    fn index(&self) -> &OriginIndex {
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

    fn individual_acks(&self, page: std::ops::Range<Position>) -> AckedSet {
        let mark_delete = self.mark_delete();
        let mut beyond = AckedSet::default();
        for place in self.acked.iter().filter(|place| **place > mark_delete && page.contains(place)) {
            beyond.insert(place.ledger, place.entry.0, place.entry.0);
        }
        beyond
    }
}

impl Replica {
    fn new(region: usize) -> Self {
        let id = RegionId(u8::try_from(region).unwrap() + 1);
        let index = OriginIndex::new(id);
        let epoch_state = EpochState::default();
        let first = LedgerId(0);
        Self { id, log: Vec::new(), local: BTreeSet::new(), index, acked: BTreeSet::new(), epoch_state, first }
    }

    /// Stores an entry, sometimes in a new ledger; without an origin position it is published here.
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

    fn acked_origins(&self) -> BTreeSet<Position> {
        self.log.iter().filter(|(place, _)| self.acked.contains(place)).map(|(_, name)| *name).collect()
    }
}

#[derive(Clone, Debug)]
enum Frame {
    Sync(AckSync),
    Reply(AckSyncReply),
}

struct World {
    now: Mono,
    replicas: Vec<Replica>,
    cursors: Vec<ReplicatedCursor<usize>>,
    /// Which entry of a region's log is forwarded next to another.
    forwarded: BTreeMap<(usize, usize), usize>,
    frames: BTreeMap<(usize, usize), Vec<Frame>>,
    /// The origin positions that clients acknowledged, by epoch.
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
        let replicas: Vec<Replica> = (0..REGIONS).map(Replica::new).collect();
        let cursors =
            replicas.iter().map(|replica| ReplicatedCursor::new(replica.id, EpochState::default(), replica)).collect();
        let mut world = Self {
            now: Mono(1),
            replicas,
            cursors,
            forwarded: BTreeMap::new(),
            frames: BTreeMap::new(),
            clients: BTreeMap::new(),
            bases: BTreeMap::from([(Epoch::default(), Vec::new())]),
        };
        (0..REGIONS).for_each(|region| world.connect(region));
        world
    }

    /// Reopens a region's links in both directions.
    fn connect(&mut self, region: usize) {
        for other in (0..REGIONS).filter(|other| *other != region) {
            for (from, to) in [(region, other), (other, region)] {
                self.frames.remove(&(from, to));
                self.cursors[from].link_up(self.now, to);
            }
        }
    }

    fn act(&mut self, Action { kind, region, other, pick }: Action) {
        match kind {
            0..20 => {
                let name = self.replicas[region].store(None);
                if pick.is_multiple_of(5) {
                    self.replicas[region].local.insert(name);
                }
            }
            20..40 => self.forward(region, other),
            40..58 => self.acknowledge(region, pick),
            58..60 => self.trim(region),
            60..65 => {
                self.now = self.now + Duration::from_millis(1 + pick as u64 % 200);
                self.send_frames();
            }
            65..85 => {
                let frames = self.frames.entry((region, other)).or_default();
                if !frames.is_empty() {
                    let at = pick % frames.len();
                    // Always reordered, sometimes duplicated.
                    let frame = if pick.is_multiple_of(7) { frames[at].clone() } else { frames.remove(at) };
                    self.deliver(region, other, frame);
                }
            }
            85..92 => {
                let frames = self.frames.entry((region, other)).or_default();
                if !frames.is_empty() {
                    frames.remove(pick % frames.len());
                }
            }
            92..96 => {
                let replica = &self.replicas[region];
                self.cursors[region] = ReplicatedCursor::new(replica.id, replica.epoch_state.clone(), replica);
                self.connect(region);
            }
            _ => self.seek(region, pick),
        }
    }

    fn forward(&mut self, from: usize, to: usize) {
        let next = self.forwarded.entry((from, to)).or_default();
        while let Some((place, name)) = self.replicas[from].log.get(*next).copied() {
            *next += 1;
            if place == name && !self.replicas[from].local.contains(&name) {
                self.replicas[to].store(Some(name));
                return self.apply_ready(to);
            }
        }
    }

    fn acknowledge(&mut self, region: usize, pick: usize) {
        let replica = &mut self.replicas[region];
        let open: Vec<_> = replica.log.iter().filter(|(place, _)| !replica.acked.contains(place)).copied().collect();
        if open.is_empty() {
            return;
        }
        let at = pick % open.len();
        let chosen = if pick.is_multiple_of(3) { &open[..=at] } else { &open[at..=at] };
        let mut places = AckedSet::default();
        for (place, name) in chosen {
            replica.acked.insert(*place);
            places.insert(place.ledger, place.entry.0, place.entry.0);
            self.clients.entry(replica.epoch_state.epoch).or_default().insert(*name);
        }
        self.cursors[region].add(self.now, &places, &*replica);
    }

    /// Trims the ledgers of a region that are fully acknowledged and replicated.
    fn trim(&mut self, region: usize) {
        let sent = (0..REGIONS).filter(|other| *other != region);
        let sent = sent.map(|other| self.forwarded.get(&(region, other)).copied().unwrap_or(0)).min().unwrap();
        let replica = &mut self.replicas[region];
        let mark_delete = replica.mark_delete();
        let last = replica.log.last().map(|(place, _)| place.ledger);
        let needed = |(at, (place, _)): &(usize, &(Position, Position))| {
            *at >= sent || *place > mark_delete || Some(place.ledger) == last
        };
        if let Some((_, (first, _))) = replica.log.iter().enumerate().find(needed) {
            replica.first = replica.first.max(first.ledger);
            if self.cursors[region].is_confirmed() {
                replica.index.trim(Position::new(replica.first, 0));
            }
        }
    }

    fn seek(&mut self, region: usize, pick: usize) {
        let replica = &mut self.replicas[region];
        if replica.log.is_empty() {
            return;
        }
        let kept = replica.log.iter().filter(|(place, _)| place.ledger < replica.first).count();
        let at = kept + pick % (replica.log.len() + 1 - kept);
        let to = at.checked_sub(1).map_or(Position::EARLIEST, |at| replica.log[at].0);
        replica.acked = replica.log[..at].iter().map(|(place, _)| *place).collect();
        replica.epoch_state = self.cursors[region].state_after_seek(to, &replica.index);
        self.bases.insert(replica.epoch_state.epoch, replica.epoch_state.base.clone());
        self.cursors[region].start_epoch(self.now, replica.epoch_state.clone(), replica);
    }

    fn send_frames(&mut self) {
        for region in 0..REGIONS {
            for (to, sync) in self.cursors[region].poll(self.now, "s", &self.replicas[region]) {
                let sync = AckSync::decode(&sync.encode()).unwrap();
                self.frames.entry((region, to)).or_default().push(Frame::Sync(sync));
            }
        }
    }

    fn deliver(&mut self, from: usize, to: usize, frame: Frame) {
        match frame {
            Frame::Reply(reply) => {
                self.cursors[to].handle_reply(self.now, &from, &reply, &self.replicas[to]);
            }
            Frame::Sync(sync) => match self.cursors[to].handle_sync(&sync, &self.replicas[to]) {
                SyncAction::Reply(reply) => {
                    let reply = AckSyncReply::decode(&reply.encode()).unwrap();
                    self.frames.entry((to, from)).or_default().push(Frame::Reply(reply));
                }
                SyncAction::Seek { epoch_state, first } => {
                    let replica = &mut self.replicas[to];
                    assert_eq!(first, first_after(&epoch_state.base, replica));
                    let gone = replica.first;
                    let before = |place: &Position| place.ledger < gone || first.is_none_or(|first| *place < first);
                    replica.acked = replica.log.iter().map(|(place, _)| *place).filter(before).collect();
                    replica.epoch_state = epoch_state.started_at(replica.mark_delete(), &replica.index);
                    self.cursors[to].start_epoch(self.now, replica.epoch_state.clone(), replica);
                }
                SyncAction::InboxFull => panic!("the inbox cannot be full in this test"),
            },
        }
        self.apply_ready(to);
    }

    fn apply_ready(&mut self, region: usize) {
        let ready = self.cursors[region].take_ready(&self.replicas[region]);
        for (ledger, start, end) in ready.ranges() {
            self.replicas[region].acked.extend((start..=end).map(|entry| Position::new(ledger, entry)));
        }
    }

    /// Only entries that a client acknowledged, or a seek skipped, count as acknowledged.
    fn check_nothing_lost(&self) -> Result<(), TestCaseError> {
        for replica in &self.replicas {
            let epoch = replica.epoch_state.epoch;
            let nobody = BTreeSet::new();
            let acked = self.clients.get(&epoch).unwrap_or(&nobody);
            let base = &self.bases[&epoch];
            let trimmed: BTreeSet<Position> =
                replica.log.iter().filter(|(place, _)| place.ledger < replica.first).map(|(_, name)| *name).collect();
            for name in replica.acked_origins().difference(&trimmed) {
                let passed = base.iter().any(|base| base.ledger.region() == name.ledger.region() && name <= base);
                prop_assert!(passed || acked.contains(name), "{:?} lost {name} in {epoch:?}", replica.id);
            }
        }
        Ok(())
    }

    /// Regions with equal acks show no difference; a region that forgets one ack shows exactly that one.
    fn check_diffs(&mut self, acked: &BTreeSet<Position>, pick: proptest::sample::Index) -> Result<(), TestCaseError> {
        let lacking = |world: &Self, of: usize, at: usize| {
            let sync = world.cursors[of].full_state("s", Position::EARLIEST..Position::LATEST, &world.replicas[of]);
            world.cursors[at].diff(&AckSync::decode(&sync.encode()).unwrap(), &world.replicas[at])
        };
        for (of, at) in (0..REGIONS).flat_map(|of| (0..REGIONS).map(move |at| (of, at))) {
            prop_assert_eq!(lacking(self, of, at), AckDiff::Entries { count: 0, first: None }, "{} of {}", at, of);
        }
        let at = pick.index(REGIONS);
        let before = |floors: &[Position], name: &Position| {
            floors.iter().any(|floor| floor.ledger.region() == name.ledger.region() && name <= floor)
        };
        let replica = &self.replicas[at];
        let known: Vec<_> = replica
            .log
            .iter()
            .filter(|(place, name)| {
                place.ledger >= replica.first && acked.contains(name) && replica.acked.contains(place)
            })
            .copied()
            .collect();
        if known.is_empty() {
            return Ok(());
        }
        let (place, name) = known[pick.index(known.len())];
        self.replicas[at].acked.remove(&place);
        for of in (0..REGIONS).filter(|of| *of != at) {
            let other = &self.replicas[of];
            let stands = other.log.iter().any(|(place, known)| *known == name && place.ledger >= other.first);
            // A region does not report entries before its start position.
            if stands && !before(&other.epoch_state.start, &name) {
                prop_assert_eq!(lacking(self, of, at), AckDiff::Entries { count: 1, first: Some(place) });
            }
        }
        Ok(())
    }

    /// Delivers all entries and frames without loss until the regions converge.
    fn settle(&mut self) {
        for round in 0.. {
            assert!(round < 1_000, "the regions do not converge");
            for (from, to) in (0..REGIONS).flat_map(|a| (0..REGIONS).map(move |b| (a, b))).filter(|(a, b)| a != b) {
                (0..self.replicas[from].log.len()).for_each(|_| self.forward(from, to));
            }
            self.now = self.now + Duration::from_millis(100);
            self.send_frames();
            let frames: Vec<_> = std::mem::take(&mut self.frames).into_iter().collect();
            let quiet = frames.iter().all(|(_, frames)| frames.is_empty());
            if quiet && self.cursors.iter().all(ReplicatedCursor::is_confirmed) {
                return;
            }
            for ((from, to), frames) in frames {
                frames.into_iter().for_each(|frame| self.deliver(from, to, frame));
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
        for replica in &world.replicas {
            prop_assert_eq!(replica.epoch_state.epoch, epoch);
            let known = replica.acked_origins();
            for (_, name) in replica.log.iter().filter(|(place, _)| place.ledger >= replica.first) {
                let base = &world.bases[&epoch];
                let passed = base.iter().any(|base| base.ledger.region() == name.ledger.region() && name <= base);
                prop_assert_eq!(known.contains(name), passed || acked.contains(name), "{} in {:?}", name, replica.id);
            }
        }
        world.check_diffs(&acked, pick)?;
    }
}
