//! Options of composed runs: one or several workloads, on regions whose shape the seed draws.

use super::{Disaster, GeoOptions, Offload, Options, PrimaryOptions, Scale, Topology, Variant, Workload};
use crate::queue::SECOND;
use base::Rng;

/// How the regions of a run share the namespace.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Geography {
    /// One region.
    Single,
    /// Several regions without a primary.
    ActiveActive,
    /// A primary region that moves only by switchovers.
    Switchover,
    /// A primary region with failovers, failbacks and switchovers. A failed region returns with its disks.
    Failover,
}

impl Geography {
    pub const ALL: [Self; 4] = [Self::Single, Self::ActiveActive, Self::Switchover, Self::Failover];

    /// The value of `--geography`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Single => "single",
            Self::ActiveActive => "active-active",
            Self::Switchover => "switchover",
            Self::Failover => "failover",
        }
    }

    /// Its relative frequency.
    fn weight(self) -> usize {
        if self == Self::Single { 3 } else { 1 }
    }
}

/// The shapes and faults with which a workload can run.
#[derive(Clone, Copy, Debug)]
pub struct Support {
    pub geographies: &'static [Geography],
    pub shards: bool,
    /// Clocks that jump, drift, or differ between regions.
    pub clock_faults: bool,
    /// The operator removes the last region from the namespace's replication, and adds it again.
    pub region_removal: bool,
}

impl Support {
    pub const ALL: Self = Self { geographies: &Geography::ALL, shards: true, clock_faults: true, region_removal: true };
}

/// Choices of the command line. They override the seed and each workload's [`Support`].
#[derive(Clone, Debug, Default)]
pub struct Pins {
    /// The workloads of a mixed run.
    pub workloads: Option<Vec<Workload>>,
    pub nodes: Option<u64>,
    pub regions: Option<usize>,
    pub topology: Option<Topology>,
    pub shards: Option<u64>,
    pub geography: Option<Geography>,
    pub is_fault_free: bool,
    pub has_no_operator: bool,
    pub is_strict: bool,
    /// These two apply to `system` runs.
    pub is_lossless: bool,
    pub disaster: Option<Disaster>,
}

/// What only a composed run has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Composition {
    pub geography: Geography,
    /// The checkers also report the known faults that the manual describes.
    pub is_strict: bool,
    /// How many actions the operator attempts during the faults.
    pub operator_actions: u64,
    /// See [`Support::region_removal`].
    pub removes_region: bool,
}

impl Options {
    /// The options of a seed for two or three workloads at once.
    pub fn of_mixed_seed(seed: u64, pins: &Pins) -> Self {
        if let Some(workloads) = &pins.workloads {
            return Self::compose(workloads.clone(), seed, pins);
        }
        let mut rng = Rng::new(seed).fork("mixed workloads");
        // The geography comes first, or the workloads that support the fewest would decide it in most runs.
        let geography = draw_geography(&[], pins, &mut rng);
        let mut workloads = Workload::ALL.to_vec();
        workloads.retain(|workload| workload.support().geographies.contains(&geography));
        // It turns authorization on, and the other clients have no credentials.
        workloads.retain(|workload| *workload != Workload::Access);
        // It would share the service with the other MQTT workload.
        workloads.retain(|workload| *workload != Workload::MqttShards);
        workloads.sort_by_key(|workload| rng.fork(workload.name()).next_u64());
        workloads.truncate(if rng.percent(60) { 2 } else { 3 });
        Self::compose(workloads, seed, &Pins { geography: Some(geography), ..pins.clone() })
    }

    /// The options of a seed for these workloads, in a shape that all of them support.
    pub fn compose(workloads: Vec<Workload>, seed: u64, pins: &Pins) -> Self {
        let mut rng = Rng::new(seed).fork("composition");
        let all_support = |feature: fn(Support) -> bool| workloads.iter().all(|workload| feature(workload.support()));
        let geography = draw_geography(&workloads, pins, &mut rng);
        let is_single = geography == Geography::Single;
        // Several regions of several nodes take long to simulate.
        let has_three_nodes = rng.percent(if is_single { 70 } else { 15 });
        let nodes = pins.nodes.unwrap_or(if has_three_nodes { 3 } else { 1 });
        let drawn_regions = if rng.percent(30) { 3 } else { 2 };
        let regions = pins.regions.unwrap_or(drawn_regions);
        let is_sharded = rng.percent(20) && all_support(|support| support.shards);
        let is_fault_free = rng.percent(15) && geography != Geography::Failover || pins.is_fault_free;
        let has_clock_faults = rng.percent(50) && !is_fault_free && all_support(|support| support.clock_faults);
        let has_operator = rng.percent(70) && !is_fault_free && !pins.has_no_operator;
        let may_remove_region = geography == Geography::ActiveActive && all_support(|support| support.region_removal);
        let composition = Composition {
            geography,
            is_strict: pins.is_strict,
            operator_actions: rng.range(2, 10) * u64::from(has_operator),
            removes_region: rng.percent(40) && has_operator && may_remove_region,
        };
        let base = draw_faults(seed, nodes, is_fault_free, &mut rng);
        // The other workloads use one subscription name in each region, and protection would make those one subscription.
        let may_protect = workloads.iter().all(|workload| {
            matches!(
                workload,
                Workload::Kafka
                    | Workload::Mqtt
                    | Workload::MqttShards
                    | Workload::Amqp
                    | Workload::Lifecycle
                    | Workload::Backup
                    | Workload::Access
            )
        });
        let options = Self {
            workloads,
            composition: Some(composition),
            topics: 2,
            faults_for: rng.range(6, 12) * SECOND,
            index_records: rng.pick(&[None, Some(2), Some(4), Some(12)]).copied().flatten(),
            ledger_entries: *rng.pick(&[5, 20, 1000]).unwrap_or(&20),
            quota: None,
            late_topic: false,
            // The operator unloads the topics that the workloads really use.
            unloads: 0,
            scale: draw_scale(pins.shards.unwrap_or(if is_sharded { 3 } else { 1 }), nodes, is_fault_free, &mut rng),
            geo: draw_geo(geography, is_fault_free, may_protect, &mut rng),
            offload: draw_offload(seed).filter(|_| has_operator && rng.percent(20)),
            ..base
        };
        let options = if is_single { options.with_one_region() } else { options.with_regions(regions) };
        let options = if has_clock_faults { options } else { options.without_clock_faults() };
        if is_fault_free { options.without_faults() } else { options }
    }

    fn with_one_region(mut self) -> Self {
        self.clocks.truncate(self.clocks.len() / self.regions);
        Self { regions: 1, cuts: 0, stalls: 0, geo: GeoOptions { one_way_cuts: 0, ..self.geo }, ..self }
    }

    fn without_clock_faults(self) -> Self {
        Self { clock_jumps: 0, geo: GeoOptions { skew_ms: Vec::new(), ..self.geo }, ..self }.with_true_clocks()
    }
}

fn draw_geography(workloads: &[Workload], pins: &Pins, rng: &mut Rng) -> Geography {
    let choices: Vec<Geography> = Geography::ALL
        .into_iter()
        .filter(|geography| workloads.iter().all(|workload| workload.support().geographies.contains(geography)))
        .filter(|geography| pins.regions.is_none_or(|regions| (regions == 1) == (*geography == Geography::Single)))
        .flat_map(|geography| std::iter::repeat_n(geography, geography.weight()))
        .collect();
    let fallback = if pins.regions > Some(1) { Geography::ActiveActive } else { Geography::Single };
    let drawn = rng.pick(&choices).copied();
    pins.geography.or(drawn).unwrap_or(fallback)
}

/// The delays and faults of one of the basic kinds of run.
fn draw_faults(seed: u64, nodes: u64, is_fault_free: bool, rng: &mut Rng) -> Options {
    match rng.below(5) {
        _ if nodes == 1 => Options::of_seed(seed),
        0 | 1 if !is_fault_free => Options::of_takeover_seed(seed),
        2 if !is_fault_free => Options::of_reset_seed(seed),
        _ => Options::of_cluster_seed(seed),
    }
}

fn draw_scale(shards_max: u64, nodes: u64, is_fault_free: bool, rng: &mut Rng) -> Option<Scale> {
    let scale = Scale {
        variant: Variant::Shards,
        shards_max,
        shard_stalls: rng.below(4) * u64::from(!is_fault_free),
        disks: 1,
        disk_faults: 0,
        gateways: (2, 2),
        has_rollbacks: false,
        first_region_nodes: nodes,
    };
    (shards_max > 1).then_some(scale)
}

/// Tiered storage, without the scenarios that need the clients of an `offload` run.
fn draw_offload(seed: u64) -> Option<Offload> {
    let offload = Options::of_offload_seed(seed).offload?;
    Some(Offload { has_long_outage: false, reads_back: false, awaits_abandonment: false, ..offload })
}

fn draw_geo(geography: Geography, fault_free: bool, may_protect: bool, rng: &mut Rng) -> GeoOptions {
    let (switchovers, failovers) = match geography {
        Geography::Single | Geography::ActiveActive => (0, 0),
        Geography::Switchover => (rng.range(1, 3), 0),
        Geography::Failover => (rng.below(2), rng.range(1, 2)),
    };
    let protected = switchovers + failovers > 0 && rng.fork("protection").percent(50) && may_protect;
    GeoOptions {
        outages: u64::from(rng.percent(10)),
        one_way_cuts: u64::from(rng.percent(20)),
        fault_free,
        primary: PrimaryOptions { switchovers, failovers, protected, ..PrimaryOptions::default() },
        ..GeoOptions::default()
    }
}
