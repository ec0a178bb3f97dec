//! Options of runs with several shards, disks or gateways, or with many nodes.

use super::{Options, Takeovers, Workload};
use crate::clocks::Clocks;
use crate::queue::{MS, SECOND};
use base::Rng;

/// What such a run concentrates on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Variant {
    Shards,
    Disks,
    Gateways,
    /// Several gateways, and no faults but elections.
    Elections,
    /// Six nodes, of which one is lost for good.
    Repair,
    /// Fifty nodes.
    Large,
    /// Five nodes, whose disks are replaced, which are scaled down and up, and which lose their majority.
    Operations,
}

impl Variant {
    pub const ALL: [Self; 7] =
        [Self::Shards, Self::Disks, Self::Gateways, Self::Elections, Self::Repair, Self::Large, Self::Operations];

    /// The command that runs it.
    pub fn name(self) -> &'static str {
        match self {
            Self::Shards => "shards",
            Self::Disks => "disks",
            Self::Gateways => "gateways",
            Self::Elections => "elections",
            Self::Repair => "repair",
            Self::Large => "large",
            Self::Operations => "operations",
        }
    }
}

/// The size of nodes and regions. Without it, a node has one shard and one FIFO disk, and the metadata leader is the gateway.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Scale {
    pub variant: Variant,
    /// Each start of a node draws between one and this many shards.
    pub shards_max: u64,
    /// Times that one shard's thread stops while the others run.
    pub shard_stalls: u64,
    pub disks: u64,
    /// Per region, all on one node: losses on two could destroy an acknowledged entry.
    pub disk_faults: u64,
    /// Gateways of the first region, and of each other one.
    pub gateways: (u8, u8),
    /// At half of its starts, the first node of each region registers as a version without shards and lanes.
    pub has_rollbacks: bool,
    pub first_region_nodes: u64,
}

impl Options {
    /// The options of a seed for a variant, with the clients and faults of one of the other kinds of run.
    pub fn of_scale_seed(variant: Variant, seed: u64) -> Self {
        let mut rng = Rng::new(seed).fork(variant.name());
        let mut options = base_of(variant, seed, &mut rng);
        let is_calm = variant == Variant::Elections || options.geo.fault_free;
        let is_sharded = variant == Variant::Shards || variant != Variant::Large && rng.percent(25);
        let disks = if variant == Variant::Disks || rng.percent(20) { rng.range(2, 3) } else { 1 };
        // A region that is scaled keeps its number of lanes.
        let gateways_max = if variant == Variant::Operations { 3 } else { u8::MAX };
        let mut gateways = || rng.pick(&[1, 2, 3, 3, 8]).map_or(1, |count| gateways_max.min(*count));
        let gateways = (gateways(), gateways());
        let scale = Scale {
            variant,
            shards_max: if is_sharded { 4 } else { 1 },
            // The history dates a primary's change by its arrival at the node, not at the shard.
            shard_stalls: if is_sharded && !is_calm && !options.geo.primary.has_primary() { rng.below(6) } else { 0 },
            disks,
            disk_faults: if variant == Variant::Disks { rng.range(2, 5) } else { 0 },
            gateways,
            has_rollbacks: !is_calm && variant != Variant::Operations && options.nodes > 1 && rng.percent(20),
            first_region_nodes: match variant {
                Variant::Repair => 6,
                Variant::Large => 50,
                Variant::Operations => 5,
                _ => options.nodes,
            },
        };
        if variant == Variant::Shards && !is_calm && options.geo.recovery.is_none() {
            options.crashes += 2;
        }
        let options = Self { scale: Some(scale), quota: None, ..options };
        let hosts = (0..options.regions).flat_map(|region| 0..options.nodes_in(region)).count();
        if hosts == options.clocks.len() { options } else { Self { clocks: Clocks::of_seed(seed, hosts), ..options } }
    }

    pub(crate) fn is(&self, variant: Variant) -> bool {
        self.scale.is_some_and(|scale| scale.variant == variant)
    }

    /// With disk faults, large messages get a quiet first topic beside them, so that their writes are sliced.
    pub(crate) fn payload_max_of(&self, producer: usize) -> u64 {
        match self.is(Variant::Disks) && self.payload_max >= 2000 {
            true if producer < self.regions => 16,
            true => 8000,
            false => self.payload_max,
        }
    }

    pub(crate) fn nodes_in(&self, region: usize) -> u64 {
        if self.is_witness(region) {
            return 1;
        }
        self.scale.filter(|_| region == 0).map_or(self.nodes, |scale| scale.first_region_nodes)
    }

    /// Whether a region may have several brokers, so that bundles have owners.
    pub(crate) fn has_owners(&self) -> bool {
        self.nodes > 1 || self.scale.is_some_and(|scale| scale.shards_max > 1)
    }

    /// The configured number of gateways.
    pub(crate) fn gateways_in(&self, region: usize) -> Option<u8> {
        self.scale
            .filter(|_| self.nodes_in(region) > 1)
            .map(|scale| if region == 0 { scale.gateways.0 } else { scale.gateways.1 })
    }

    /// The lanes of a region while all its nodes know lanes.
    pub(crate) fn lanes_in(&self, region: usize) -> u8 {
        // A broker is never a gateway.
        let candidates = u8::try_from(self.bookies_in(region)).unwrap_or(u8::MAX);
        self.gateways_in(region).unwrap_or(1).min(candidates)
    }
}

fn base_of(variant: Variant, seed: u64, rng: &mut Rng) -> Options {
    // A few messages for each topic, spread over the faults.
    let spread = |base: Options, topics: u64| Options {
        topics,
        producers_per_topic: 1,
        messages: 24,
        batch_max: base.batch_max.min(2),
        faults_for: 12 * SECOND,
        pause_max: SECOND,
        ledger_entries: base.ledger_entries.min(1000),
        ..base
    };
    match (variant, seed % 10) {
        (Variant::Shards, 0 | 5) => spread(Options::of_seed(seed), 3),
        (Variant::Shards, 2) => Options::of_workload_seed(Workload::Transactions, seed),
        (Variant::Shards, 3) => Options::of_primary_seed(seed),
        (Variant::Shards, 4) => Options::of_recreate_seed(seed),
        (Variant::Shards, 7) => Options::of_offload_seed(seed),
        (Variant::Shards, 9) => Options::of_recovery_seed(seed),
        (Variant::Gateways, 2 | 7) => {
            let mut options = spread(Options::of_cluster_seed(seed), 2).with_regions(3);
            options.geo.shape = if rng.percent(50) { super::Topology::Chain } else { super::Topology::Mesh };
            Options { late_topic: false, seeks: 0, ..options }
        }
        (Variant::Shards, 6) | (Variant::Gateways, 0 | 3..=5 | 9) => spread(Options::of_cluster_seed(seed), 3),
        (Variant::Shards | Variant::Gateways, 8) => spread(Options::of_reset_seed(seed), 3),
        (Variant::Shards | Variant::Gateways | Variant::Repair, _) => spread(Options::of_takeover_seed(seed), 3),
        (Variant::Disks, _) => spread(Options::of_takeover_seed(seed), 2),
        (Variant::Elections, _) => {
            let mut options = spread(Options::of_takeover_seed(seed), 3).without_faults().with_true_clocks();
            options.cluster.takeovers = options.cluster.takeovers.map(|rest| Takeovers { scenarios: 0, ..rest });
            options.cluster.watch_lag = 200 * MS;
            options
        }
        (Variant::Operations, _) => {
            let base = spread(Options::of_takeover_seed(seed), 2);
            Options { messages: 90, faults_for: 60 * SECOND, pause_max: 2 * SECOND, ..base }
        }
        (Variant::Large, _) => {
            Options { crashes: 5, messages: 12, faults_for: 6 * SECOND, ..spread(Options::of_takeover_seed(seed), 12) }
        }
    }
}
