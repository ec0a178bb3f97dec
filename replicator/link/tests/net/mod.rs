//! Seeded single-threaded network of regions: each publishes and replicates to all others over the current connections, via
//! relays where two have no direct connection.
//!
//! The checker knows what was published and for which regions:
//! - N1  a replica holds each origin's entries for its region: in order, none twice, none missing.
//! - N2  when the remaining connections join all regions, everything arrives everywhere, whatever happened before.

mod region;

use base::{Mono, Now, RegionName, Rng};
use link::RelayEffect;
use region::TestRegion;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;
use wire::region::RegionFrame;

/// A connection between two regions. It may be cut before a side notices.
#[derive(Debug, Default)]
struct Edge {
    alive: bool,
    /// The regions that consider it connected.
    seen_up_by: BTreeSet<usize>,
}

/// The fault rates of a run.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FaultRates {
    pub(crate) steps: u32,
    /// One step in this many cuts or makes a connection, or crashes a region; 0: never.
    pub(crate) change_one_in: u64,
    pub(crate) crash_one_in: u64,
    /// Percentage of frames that are lost or duplicated.
    pub(crate) lose: u64,
    pub(crate) repeat: u64,
    /// Per cent of messages that name the regions they are for.
    pub(crate) choose: u64,
}

pub(crate) struct Net {
    faults: FaultRates,
    rng: Rng,
    now: Now,
    regions: Vec<TestRegion>,
    edges: BTreeMap<(usize, usize), Edge>,
    queues: BTreeMap<(usize, usize), VecDeque<RegionFrame>>,
    /// Bytes of entries that went over each connection, in either direction.
    pub(crate) bytes_by_edge: BTreeMap<(usize, usize), u64>,
    faults_stopped: bool,
}

pub(crate) fn name(index: usize) -> RegionName {
    RegionName::parse(&format!("r{index}")).expect("a name")
}

fn pair(a: usize, b: usize) -> (usize, usize) {
    (a.min(b), a.max(b))
}

/// Bytes of the entry in a frame.
fn body_of(frame: &RegionFrame) -> u64 {
    match frame {
        RegionFrame::Entry { data, .. } => data.len() as u64,
        RegionFrame::Relay { frame, .. } => body_of(frame),
        _ => 0,
    }
}

impl Net {
    pub(crate) fn new(seed: u64, regions: usize, faults: FaultRates) -> Self {
        let rng = Rng::new(seed);
        let sites = (0..regions).map(|index| TestRegion::new(index, regions, &rng)).collect();
        let now = Now { mono: Mono(1), wall_ms: 1_000_000 };
        let edges = BTreeMap::new();
        let queues = BTreeMap::new();
        let bytes_by_edge = BTreeMap::new();
        Self { faults, rng, now, regions: sites, edges, queues, bytes_by_edge, faults_stopped: false }
    }

    /// Runs with faults, then with only these connections, over which everything must arrive.
    pub(crate) fn run(&mut self, last: &[(usize, usize)]) -> Result<(), String> {
        for _ in 0..self.faults.steps {
            self.step()?;
            self.inject_faults();
        }
        self.heal(last)
    }

    /// N2
    pub(crate) fn heal(&mut self, edges: &[(usize, usize)]) -> Result<(), String> {
        self.faults_stopped = true;
        for edge in self.edges.keys().copied().collect::<Vec<_>>() {
            if !edges.contains(&edge) {
                self.cut(edge);
            }
        }
        for _ in 0..200_000 {
            edges.iter().for_each(|edge| self.connect(*edge));
            if self.missing().is_none() {
                return Ok(());
            }
            self.step()?;
        }
        Err(format!("N2: {}", self.missing().unwrap_or_default()))
    }

    /// How many entries of an origin the other regions hold.
    pub(crate) fn replica_sizes(&self, origin: usize) -> Vec<usize> {
        let others = self.regions.iter().enumerate().filter(|(index, _)| *index != origin);
        others.map(|(_, site)| site.replica_of(origin).len()).collect()
    }

    fn missing(&self) -> Option<String> {
        for (to, site) in self.regions.iter().enumerate() {
            for (from, origin) in self.regions.iter().enumerate().filter(|(from, _)| *from != to) {
                let due: Vec<_> = origin.published_for(to).collect();
                let has = site.replica_of(from);
                if has != due {
                    let has = has.len();
                    let due = due.len();
                    return Some(format!("{to} has {has} of {due} from {from}, {:?}", origin.phase(to)));
                }
            }
        }
        None
    }

    pub(crate) fn publish(&mut self, at: usize, bytes: usize, to: Option<BTreeSet<usize>>) {
        self.regions[at].publish(self.now, bytes, to);
        self.flush(at);
    }

    pub(crate) fn step(&mut self) -> Result<(), String> {
        self.advance();
        let at = self.rng.below(self.regions.len() as u64) as usize;
        if !self.faults_stopped && self.rng.one_in(8) {
            let chosen = self.rng.percent(self.faults.choose);
            let to = chosen.then(|| (0..self.regions.len()).filter(|_| self.rng.one_in(2)).collect());
            self.publish(at, 40, to);
        }
        for _ in 0..4 {
            self.deliver()?;
        }
        self.regions[at].complete_reads(self.now, &mut self.rng);
        self.flush(at);
        for index in 0..self.regions.len() {
            self.regions[index].on_deadline(self.now);
            self.flush(index);
        }
        self.detect_cuts();
        Ok(())
    }

    /// Advances the clock; an idle network jumps to its next deadline.
    fn advance(&mut self) {
        let quiet = self.queues.values().all(VecDeque::is_empty) && self.regions.iter().all(TestRegion::is_idle);
        let deadline = self.regions.iter().filter_map(TestRegion::next_deadline).min().filter(|_| quiet);
        let mono = deadline.map_or(self.now.mono + Duration::from_millis(1), |at| at.max(self.now.mono));
        self.now = Now { mono, wall_ms: self.now.wall_ms + mono.since(self.now.mono).as_millis() as u64 };
    }

    fn deliver(&mut self) -> Result<(), String> {
        let busy: Vec<(usize, usize)> =
            self.queues.iter().filter(|(_, queue)| !queue.is_empty()).map(|(key, _)| *key).collect();
        let Some(&(from, to)) = busy.get(self.rng.below(busy.len().max(1) as u64) as usize) else { return Ok(()) };
        let Some(frame) = self.queues.get_mut(&(from, to)).and_then(VecDeque::pop_front) else { return Ok(()) };
        let (lose, repeat) = if self.faults_stopped { (0, 0) } else { (self.faults.lose, self.faults.repeat) };
        // Route advertisements use a reliable stream.
        let is_advertisement = matches!(frame, RegionFrame::Routes { .. });
        if !is_advertisement && self.rng.percent(lose) {
            return Ok(());
        }
        *self.bytes_by_edge.entry(pair(from, to)).or_default() += body_of(&frame);
        for _ in 0..=u64::from(!is_advertisement && self.rng.percent(repeat)) {
            self.regions[to].receive(self.now, name(from), frame.clone())?;
            self.flush(to);
        }
        Ok(())
    }

    fn flush(&mut self, at: usize) {
        for effect in self.regions[at].take_sent() {
            let RelayEffect::Send { to, frame, .. } = effect else { continue };
            let to = (0..self.regions.len()).find(|index| name(*index) == to).unwrap_or(at);
            let edge = self.edges.get(&pair(at, to));
            if edge.is_some_and(|edge| edge.alive && edge.seen_up_by.contains(&at)) {
                self.queues.entry((at, to)).or_default().push_back(frame);
            }
        }
    }

    pub(crate) fn connect(&mut self, (a, b): (usize, usize)) {
        let edge = self.edges.entry(pair(a, b)).or_default();
        if edge.alive || !edge.seen_up_by.is_empty() {
            return;
        }
        edge.alive = true;
        edge.seen_up_by = BTreeSet::from([a, b]);
        for (at, other) in [(a, b), (b, a)] {
            self.regions[at].connected(self.now, name(other));
            self.flush(at);
        }
    }

    /// Cuts a connection; each side notices independently, later.
    fn cut(&mut self, (a, b): (usize, usize)) {
        if let Some(edge) = self.edges.get_mut(&pair(a, b)) {
            edge.alive = false;
            self.queues.remove(&(a, b));
            self.queues.remove(&(b, a));
        }
    }

    fn detect_cuts(&mut self) {
        let dead = self.edges.iter().filter(|(_, edge)| !edge.alive);
        let unaware: Vec<_> = dead.flat_map(|(key, edge)| edge.seen_up_by.iter().map(|at| (*key, *at))).collect();
        for (key, at) in unaware {
            if self.faults_stopped || self.rng.one_in(20) {
                self.edges.entry(key).or_default().seen_up_by.remove(&at);
                self.regions[at].disconnected(self.now, &name(key.0 + key.1 - at));
                self.flush(at);
            }
        }
    }

    fn inject_faults(&mut self) {
        let happens = |rng: &mut Rng, n: u64| n > 0 && rng.one_in(n);
        let regions = self.regions.len() as u64;
        if happens(&mut self.rng, self.faults.change_one_in) {
            let a = self.rng.below(regions) as usize;
            let b = self.rng.below(regions) as usize;
            if a != b && self.edges.get(&pair(a, b)).is_some_and(|edge| edge.alive) {
                self.cut(pair(a, b));
            } else if a != b {
                self.connect(pair(a, b));
            }
        }
        if happens(&mut self.rng, self.faults.crash_one_in) {
            let at = self.rng.below(regions) as usize;
            for key in self.edges.keys().copied().filter(|(a, b)| *a == at || *b == at).collect::<Vec<_>>() {
                self.cut(key);
                self.edges.entry(key).or_default().seen_up_by.remove(&at);
            }
            self.regions[at].restart(self.now);
        }
    }
}
