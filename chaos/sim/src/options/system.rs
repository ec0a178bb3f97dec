//! Options of `system` runs: composed runs whose namespace has exact copies and an automatic failover (ADR 0065).

use super::primary::AutoFailoverOptions;
use super::{Geography, Options, Pins, PrimaryOptions, Workload};
use crate::clocks::Clocks;
use crate::queue::SECOND;
use base::Rng;

/// The number of regions, and whether a witness votes too.
const VOTERS: [(usize, bool); 6] = [(2, true), (2, true), (2, true), (3, false), (3, false), (3, true)];
const MAX_LOSSES_S: [Option<u32>; 6] = [Some(0), Some(0), Some(0), Some(1), None, None];
/// The others have namespaces of their own.
const WORKLOADS: [Workload; 9] = [
    Workload::Pulsar,
    Workload::Transactions,
    Workload::Kafka,
    Workload::Mqtt,
    Workload::Amqp,
    Workload::Http,
    Workload::Lifecycle,
    Workload::Compaction,
    Workload::Delays,
];

/// What happens to one region of a `system` run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Disaster {
    /// It always returns with its disks.
    Outage,
    /// It returns under its name, on empty disks.
    EmptyDisks,
    /// It returns under its name, on a snapshot of its disks.
    OldDisks,
    /// An operator removes it, and adds a region with a new name.
    Replacement,
}

impl Disaster {
    pub const ALL: [Self; 4] = [Self::Outage, Self::EmptyDisks, Self::OldDisks, Self::Replacement];

    /// The value of `--disaster`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Outage => "outage",
            Self::EmptyDisks => "empty-disks",
            Self::OldDisks => "old-disks",
            Self::Replacement => "replacement",
        }
    }
}

impl Options {
    /// The options of a seed for up to three workloads, with elections in place of an operator's failovers.
    pub fn of_system_seed(seed: u64, pins: &Pins) -> Self {
        let mut rng = Rng::new(seed).fork("system options");
        let (drawn_regions, drawn_witness) = rng.pick(&VOTERS).copied().unwrap_or(VOTERS[0]);
        let regions = pins.regions.unwrap_or(drawn_regions).clamp(2, 3);
        let drawn_nodes = if rng.percent(30) { 3 } else { 1 };
        let drawn_max_loss_s = rng.pick(&MAX_LOSSES_S).copied().flatten();
        let drawn_disaster = rng.pick(&Disaster::ALL).copied().filter(|_| rng.percent(80));
        let disaster = pins.disaster.or(drawn_disaster).unwrap_or(Disaster::Outage);
        let auto = AutoFailoverOptions {
            timeout_ms: rng.range(2_000, 3_000),
            max_loss_s: if pins.is_lossless { Some(0) } else { drawn_max_loss_s },
            is_sync: false,
            isolations: rng.range(1, 2) * u64::from(!pins.is_fault_free),
            has_witness: drawn_witness || regions == 2,
            disaster: Some(disaster),
        };
        let primary = PrimaryOptions {
            switchovers: rng.below(3),
            protected: true,
            has_copies: true,
            auto_failover: Some(auto),
            ..PrimaryOptions::default()
        };

        let drawn_workloads = draw_workloads(&mut rng);
        let shape = Pins {
            geography: Some(Geography::Failover),
            regions: Some(regions),
            nodes: Some(pins.nodes.unwrap_or(drawn_nodes)),
            ..pins.clone()
        };
        let mut options = Self::compose(pins.workloads.clone().unwrap_or(drawn_workloads), seed, &shape);
        options.geo.primary = primary;
        // The guide asks for a largest loss of at least ten round trips.
        let least_loss_s = u32::try_from((20 * options.link_delay).div_ceil(SECOND)).unwrap_or(u32::MAX);
        if let Some(auto) = &mut options.geo.primary.auto_failover {
            auto.max_loss_s = auto.max_loss_s.map(|seconds| if seconds > 0 { seconds.max(least_loss_s) } else { 0 });
        }
        options.faults_for += 2 * SECOND;
        // The services' checkpoints grow in these longer runs, and an entry must fit into half a file.
        options.file_bytes = options.file_bytes.max(256 << 10);
        options.clocks.extend(auto.has_witness.then(Clocks::default));
        options.limit_clock_drift();
        // The checks of the object store would report the objects that the lost metadata had listed.
        options.offload.take_if(|_| disaster != Disaster::Outage);
        options
    }

    /// The regions, followed by the witness if there is one.
    pub(crate) fn sites(&self) -> usize {
        self.regions + usize::from(self.geo.primary.auto_failover.is_some_and(|auto| auto.has_witness))
    }

    pub(crate) fn is_witness(&self, site: usize) -> bool {
        site >= self.regions
    }

    /// `Some` in a `system` run.
    pub(crate) fn disaster(&self) -> Option<Disaster> {
        self.geo.primary.auto_failover?.disaster
    }

    /// Whether an election loses nothing that a client has seen.
    pub(crate) fn is_lossless(&self) -> bool {
        self.geo.primary.auto_failover.is_some_and(|auto| auto.max_loss_s == Some(0))
    }
}

fn draw_workloads(rng: &mut Rng) -> Vec<Workload> {
    let mut workloads = WORKLOADS.to_vec();
    if rng.percent(25) {
        workloads.retain(|workload| *workload != Workload::Mqtt);
        workloads.push(Workload::MqttShards);
    }
    workloads.sort_by_key(|workload| rng.fork(workload.name()).next_u64());
    workloads.truncate(rng.pick(&[1, 2, 2, 3]).copied().unwrap_or(1));
    workloads
}
