//! Options and faults for runs with more than two regions.

use super::{ClusterOptions, Options, PrimaryOptions, Recovery};
use crate::clocks::Clocks;
use crate::queue::{MS, SECOND};
use base::Rng;
use std::fmt;

/// A world has at most so many regions.
pub const REGIONS_MAX: usize = 5;
/// How far the wall clocks of a region are off at most, in milliseconds.
const SKEWS: [u64; 4] = [0, 50, 60_000, 7_200_000];
/// Percentage of runs with regions of three nodes.
const MULTI_NODE_PERCENT: u64 = 8;
/// Percentage of runs that lose a region permanently; half of those have no other faults.
const REGION_LOSS_PERCENT: u64 = 40;

/// Which regions are directly connected.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Topology {
    /// Each with each.
    #[default]
    Mesh,
    /// Each with the next, the last with the first.
    Ring,
    /// Each with the next.
    Chain,
    /// Each with the first.
    Star,
}

impl Topology {
    pub const ALL: [(&'static str, Self); 4] =
        [("mesh", Self::Mesh), ("ring", Self::Ring), ("chain", Self::Chain), ("star", Self::Star)];

    /// The directly connected pairs of regions.
    pub fn links(self, regions: usize) -> Vec<(usize, usize)> {
        let pairs = (0..regions).flat_map(|a| (a + 1..regions).map(move |b| (a, b)));
        pairs.filter(|(a, b)| self.joins(*a, *b, regions)).collect()
    }

    fn joins(self, a: usize, b: usize, regions: usize) -> bool {
        match self {
            Self::Mesh => true,
            Self::Ring => b == a + 1 || (a, b + 1) == (0, regions),
            Self::Chain => b == a + 1,
            Self::Star => a == 0,
        }
    }

    /// Whether the other regions stay connected when this one is lost.
    pub fn stays_connected(self, lost: usize, regions: usize) -> bool {
        match self {
            Self::Mesh | Self::Ring => true,
            Self::Chain => lost == 0 || lost + 1 == regions,
            Self::Star => lost != 0,
        }
    }
}

/// Multi-region faults.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GeoOptions {
    pub shape: Topology,
    /// Times that a whole region is down, and comes back with its disks.
    pub outages: u64,
    /// One region is lost for ever.
    pub loses_region: bool,
    /// No other faults, so everything sent long enough before the loss has arrived.
    pub fault_free: bool,
    /// Times that one direction between two regions is cut.
    pub one_way_cuts: u64,
    /// Region → how far its wall clocks are off, in milliseconds.
    pub skew_ms: Vec<i64>,
    /// Times that a region is taken out of the namespace's replication for a while.
    pub departures: u64,
    /// Moves of the namespace's primary region, if it has one.
    pub primary: PrimaryOptions,
    /// The first region fails and comes back. Such a run has its own checks.
    pub recovery: Option<Recovery>,
}

impl Options {
    /// The options of a seed for three regions.
    pub fn of_geo_seed(seed: u64) -> Self {
        let mut rng = Rng::new(seed).fork("geo options");
        let nodes = if rng.percent(MULTI_NODE_PERCENT) { 3 } else { 1 };
        let base = if nodes > 1 { Self::of_cluster_seed(seed) } else { Self::of_seed(seed) };
        let some = |rng: &mut Rng, chance: u64| if rng.percent(chance) { rng.range(1, 3) } else { 0 };
        let loses_region = rng.percent(REGION_LOSS_PERCENT);
        let fault_free = loses_region && rng.percent(50);
        let options = Self {
            topics: rng.range(1, 2),
            producers_per_topic: 1,
            messages: rng.range(10, 50),
            batch_max: rng.range(1, 4),
            window: usize::try_from(rng.range(1, 20)).unwrap_or(1),
            pause_max: rng.range(20, 400) * MS,
            faults_for: rng.range(5, 15) * SECOND,
            quota: None,
            ledger_entries: *rng.pick(&[5, 20, 1000]).unwrap_or(&20),
            crashes: some(&mut rng, 50),
            freezes: some(&mut rng, 30),
            cuts: some(&mut rng, 60),
            stalls: some(&mut rng, 30),
            late_topic: false,
            seeks: 0,
            geo: GeoOptions {
                shape: Topology::Mesh,
                outages: some(&mut rng, 40),
                loses_region,
                fault_free,
                one_way_cuts: some(&mut rng, 50),
                skew_ms: Vec::new(),
                departures: if loses_region { 0 } else { some(&mut rng, 40) },
                primary: PrimaryOptions::default(),
                recovery: None,
            },
            ..base
        };
        let options = if fault_free { options.without_faults() } else { options };
        options.with_regions(3)
    }

    /// These options with no faults except the loss of a region.
    pub(super) fn without_faults(self) -> Self {
        let geo = GeoOptions { outages: 0, one_way_cuts: 0, departures: 0, ..self.geo };
        let cluster = ClusterOptions { partitions: 0, elections: 0, meta_unknown: 0, ..self.cluster };
        Self {
            crashes: 0,
            freezes: 0,
            cuts: 0,
            stalls: 0,
            kills: 0,
            unloads: 0,
            slow_disks: 0,
            clock_jumps: 0,
            read_errors: 0,
            scrambled: 0,
            cluster,
            geo,
            ..self
        }
    }

    /// The same with so many regions; each has its own clocks.
    pub fn with_regions(self, regions: usize) -> Self {
        let regions = regions.clamp(2, REGIONS_MAX);
        let mut rng = Rng::new(self.seed).fork("skew");
        let farthest = *rng.pick(&SKEWS).unwrap_or(&0);
        let mut skew = || i64::try_from(rng.range(0, 2 * farthest)).unwrap_or(0) - i64::try_from(farthest).unwrap_or(0);
        let skew_ms = (0..regions).map(|_| skew()).collect();
        let nodes = regions * usize::try_from(self.nodes).unwrap_or(1);
        Self { regions, clocks: Clocks::of_seed(self.seed, nodes), geo: GeoOptions { skew_ms, ..self.geo }, ..self }
    }

    /// These options with another topology.
    pub fn with_shape(self, shape: Topology) -> Self {
        Self { geo: GeoOptions { shape, ..self.geo }, ..self }
    }

    /// Whether retention is unlimited, so that a returning or promoted region can get everything.
    pub(crate) fn keeps_all(&self) -> bool {
        self.geo.loses_region
            || (self.geo.primary.protected && !self.has_apps())
            || self.geo.departures > 0
            || self.geo.recovery.is_some()
            || self.recreations > 0
            || self.topic_deletions > 0
            || self.offload.is_some_and(|offload| offload.keeps_all)
            || self.removes_region()
            || self.has_apps() && self.seed.is_multiple_of(3)
    }
}

impl fmt::Display for GeoOptions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { shape, outages, loses_region, fault_free, one_way_cuts, skew_ms, departures, primary, .. } = self;
        write!(f, "shape={shape:?} outage={outages} loss={loses_region} calm={fault_free} one-way={one_way_cuts} ")?;
        write!(f, "departure={departures} switchover={} failover={} ", primary.switchovers, primary.failovers)?;
        primary.auto_failover.iter().try_for_each(|auto| write!(f, "{auto:?} "))?;
        write!(f, "skew={skew_ms:?}ms")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_topology_defines_which_regions_are_linked() {
        assert_eq!(Topology::Mesh.links(2), [(0, 1)]);
        assert_eq!(Topology::Mesh.links(4).len(), 6);
        assert_eq!(Topology::Ring.links(4), [(0, 1), (0, 3), (1, 2), (2, 3)]);
        assert_eq!(Topology::Chain.links(4), [(0, 1), (1, 2), (2, 3)]);
        assert_eq!(Topology::Star.links(4), [(0, 1), (0, 2), (0, 3)]);
    }

    #[test]
    fn seeds_cover_region_loss_departures_and_fault_free_runs() {
        let seeds: Vec<GeoOptions> = (0..500).map(|seed| Options::of_geo_seed(seed).geo).collect();
        let count = |what: fn(&GeoOptions) -> bool| seeds.iter().filter(|geo| what(geo)).count();
        assert!((150..250).contains(&count(|geo| geo.loses_region)));
        assert!((70..130).contains(&count(|geo| geo.fault_free)));
        assert!(count(|geo| geo.departures > 0) > 50);
        assert!(count(|geo| geo.skew_ms.iter().any(|skew| skew.abs() > 60_000)) > 50);
    }
}
