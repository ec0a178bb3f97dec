//! Options of runs whose clients are applications (`apps`).

use super::{GeoOptions, Geography, Options, Support};
use crate::queue::SECOND;
use base::Rng;

/// What the applications of a run do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Workload {
    /// Ordinary Pulsar messages.
    Pulsar,
    Mqtt,
    /// The same with a service of several shards.
    MqttShards,
    /// Topics, namespaces and regions that are added and removed.
    Lifecycle,
    /// Backup and restore.
    Backup,
    Kafka,
    /// HTTP and WebSocket.
    Http,
    Transactions,
    /// Compaction and key lookup.
    Compaction,
    /// Delayed delivery.
    Delays,
    Amqp,
    /// Users and ACLs.
    Access,
    /// Objects or entries are lost and given up. It suspends the checks of the object store, so it is not one of [`Self::ALL`].
    LostData,
}

impl Workload {
    pub const ALL: [Self; 12] = [
        Self::Pulsar,
        Self::Mqtt,
        Self::MqttShards,
        Self::Http,
        Self::Amqp,
        Self::Lifecycle,
        Self::Backup,
        Self::Transactions,
        Self::Compaction,
        Self::Delays,
        Self::Kafka,
        Self::Access,
    ];

    /// The command that runs it.
    pub fn name(self) -> &'static str {
        match self {
            Self::Pulsar => "pulsar",
            Self::Mqtt => "mqtt",
            Self::MqttShards => "mqtt-shards",
            Self::Lifecycle => "lifecycle",
            Self::Backup => "backup",
            Self::Kafka => "kafka",
            Self::Http => "http",
            Self::Transactions => "transactions",
            Self::Compaction => "compaction",
            Self::Delays => "delays",
            Self::Amqp => "amqp",
            Self::Access => "access",
            Self::LostData => "lost-data",
        }
    }

    /// The composed runs in which it takes part.
    pub fn support(self) -> Support {
        let without_primary = Support { geographies: &[Geography::Single, Geography::ActiveActive], ..Support::ALL };
        match self {
            Self::Pulsar
            | Self::Lifecycle
            | Self::Backup
            | Self::Kafka
            | Self::Mqtt
            | Self::MqttShards
            | Self::Amqp => Support::ALL,
            Self::Access => Support { geographies: &[Geography::ActiveActive, Geography::Failover], ..Support::ALL },
            Self::LostData => Support { geographies: &[Geography::Single], ..Support::ALL },
            Self::Http => Support { region_removal: false, ..Support::ALL },
            Self::Transactions | Self::Compaction => without_primary,
            // A clock that goes back by a day would postpone delayed messages beyond the end of the run.
            Self::Delays => Support { clock_faults: false, ..without_primary },
        }
    }
}

impl Options {
    /// Whether applications take the place of the producers and consumers.
    pub fn has_apps(&self) -> bool {
        !self.workloads.is_empty()
    }

    pub fn runs(&self, workload: Workload) -> bool {
        self.workloads.contains(&workload)
    }

    /// Half of the runs with MQTT page out nearly all offline queues. The others act as before data format 22.
    pub(crate) fn mqtt_offline_memory_bytes(&self) -> Option<usize> {
        let sizes = [Some(64), Some(256), Some(4096), None, None, None];
        let mut rng = Rng::new(self.seed).fork("random mqtt offline session bytes");
        let has_mqtt = self.runs(Workload::Mqtt) || self.runs(Workload::MqttShards);
        rng.pick(&sizes).copied().flatten().filter(|_| has_mqtt)
    }

    /// See [`Support::region_removal`].
    pub fn removes_region(&self) -> bool {
        self.composition.is_some_and(|composition| composition.removes_region)
    }

    /// The options of a seed for a Pulsar feature, with the regions and faults of one of the other kinds of run. No region is lost.
    pub fn of_workload_seed(workload: Workload, seed: u64) -> Self {
        let mut rng = Rng::new(seed).fork("workload options");
        let base = match rng.below(10) {
            0..3 => Self::of_seed(seed),
            3..5 => Self::of_geo_seed(seed),
            5..7 => Self::of_cluster_seed(seed),
            7..9 => Self::of_takeover_seed(seed),
            _ => Self::of_reset_seed(seed),
        };
        let options = Self {
            workloads: vec![workload],
            topics: if workload == Workload::Transactions { rng.range(2, 3) } else { 1 },
            faults_for: base.faults_for.min(12 * SECOND),
            index_records: rng.pick(&[None, Some(2), Some(4), Some(12)]).copied().flatten(),
            quota: None,
            late_topic: false,
            ledger_entries: *rng.pick(&[5, 20, 1000]).unwrap_or(&20),
            // A clock that goes back by a day would postpone delayed messages beyond the end of the run.
            clock_jumps: if workload == Workload::Delays { 0 } else { base.clock_jumps },
            geo: GeoOptions { loses_region: false, departures: 0, ..base.geo },
            ..base
        };
        if workload != Workload::Delays {
            return options;
        }
        if options.nodes == 1 && rng.percent(25) {
            let geo = GeoOptions { fault_free: true, skew_ms: Vec::new(), ..options.geo };
            return Self { geo, ..options }.without_faults().with_true_clocks();
        }
        // Regions differ by seconds instead of hours, so that near messages are near everywhere.
        let skew_ms = options.geo.skew_ms.iter().map(|skew| skew % 5_000).collect();
        Self { geo: GeoOptions { skew_ms, ..options.geo }, ..options }
    }
}
