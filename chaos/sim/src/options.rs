//! Run options derived from a seed: workload, delays and faults.

mod caching;
mod composition;
mod geo;
mod limits;
mod object_class;
mod offload;
mod primary;
mod recovery;
mod roles;
mod scale;
mod system;
mod workload;
mod zones;

pub use caching::Caching;
pub use composition::{Composition, Geography, Pins, Support};
pub use geo::{GeoOptions, REGIONS_MAX, Topology};
pub(crate) use limits::MEMORY_QUOTA_BYTES;
pub use limits::TenantLimit;
pub use object_class::ObjectClass;
pub use offload::Offload;
pub use primary::{PrimaryOptions, ProtectionChange};
pub use recovery::Recovery;
pub use scale::{Scale, Variant};
pub use system::Disaster;
pub use workload::Workload;

use crate::clocks::{Clocks, Drifting};
use crate::queue::{MS, SECOND, Time};
use base::Rng;
use std::fmt;

/// A run's options; each seed has its own mix.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Options {
    pub seed: u64,
    pub regions: usize,
    /// Nodes of each region; `scale` may give the first one more.
    pub nodes: u64,
    /// See [`Self::with_roles`].
    pub has_roles: bool,
    pub has_zones: bool,
    pub topics: u64,
    pub producers_per_topic: u64,
    /// Per producer.
    pub messages: u64,
    /// Messages that one SEND may carry.
    pub batch_max: u64,
    pub payload_max: u64,
    /// Pending SENDs per producer.
    pub window: usize,
    /// Longest pause between two SENDs of a producer.
    pub pause_max: Time,
    /// How long faults are injected after all clients have connected.
    pub faults_for: Time,
    pub crashes: u64,
    pub freezes: u64,
    pub cuts: u64,
    pub kills: u64,
    pub unloads: u64,
    /// Longest delay of a client's bytes, an fsync, a metadata response, a frame between regions.
    pub client_delay: Time,
    pub disk_delay: Time,
    pub meta_delay: Time,
    pub link_delay: Time,
    /// Publish quota of the namespace in each region, messages per second.
    pub quota: Option<u32>,
    pub tenant_limit: Option<TenantLimit>,
    pub caching: Option<Caching>,
    /// Every second topic belongs to another tenant, and the two share a write window of this many bytes.
    pub shared_window: Option<u64>,
    /// Bytes of one log file.
    pub file_bytes: u64,
    /// Entries per ledger before a rollover, and entries between checkpoints.
    pub ledger_entries: u64,
    pub checkpoint_entries: u64,
    /// Bytes after which a topic's cursor ledger rolls over.
    pub cursor_log_bytes: u64,
    /// Number of one-directional stalls between regions.
    pub stalls: u64,
    /// Times that a disk is slow for seconds.
    pub slow_disks: u64,
    /// Times that a wall clock jumps.
    pub clock_jumps: u64,
    /// Percentage of disk reads that fail during the faults.
    pub read_errors: u64,
    /// Percentage of link frames that are duplicated, and of those that are reordered.
    pub scrambled: u64,
    /// A topic is created during the faults.
    pub late_topic: bool,
    /// One producer per topic and region publishes for its own region alone.
    pub local_messages: bool,
    /// Percentage of ack rounds that nack instead (Shared and Key_Shared).
    pub nacks: u64,
    /// Shared consumers acknowledge batches message by message.
    pub partial_acks: bool,
    /// Times that an extra topic is deleted while its producers create it again (`world::recreation`).
    pub topic_deletions: u64,
    /// Seeks of the subscription that seeks.
    pub seeks: u64,
    /// Times that a replicated subscription of each topic is deleted and created again.
    pub recreations: u64,
    /// Some producers publish the plain entry format, and audit subscriptions read the stored format.
    pub plain_format: bool,
    /// Applications take the place of the producers and consumers.
    pub workloads: Vec<Workload>,
    pub composition: Option<Composition>,
    /// Records that an index of keys or delayed messages keeps in memory; `None`: as in production.
    pub index_records: Option<usize>,
    /// Nodes have no memory for idle topics, and all clients are cut off for periods (`world::eviction`).
    pub evicts: bool,
    /// The coordinators of groups and transactions draw their budgets below this, and so evict at random; `None`: as in production.
    pub table_bytes_max: Option<u64>,
    /// Tiered storage is configured.
    pub offload: Option<Offload>,
    pub scale: Option<Scale>,
    /// Node → its clocks; those of the first region come first.
    pub clocks: Vec<Clocks>,
    /// Faults between the nodes of a region; none for single-node regions.
    pub cluster: ClusterOptions,
    /// Faults between more than two regions.
    pub geo: GeoOptions,
}

/// Faults between the nodes of a region.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ClusterOptions {
    /// Longest delay of a frame between two nodes.
    pub peer_delay: Time,
    /// Number of network partitions.
    pub partitions: u64,
    /// Number of spurious leader elections.
    pub elections: u64,
    /// Times that connections to a node are reset, which may be dead or not.
    pub resets: u64,
    /// Percentage of metadata writes with an unknown outcome during the faults.
    pub meta_unknown: u64,
    /// Longest time that a node lags behind the changes of the metadata.
    pub watch_lag: Time,
    /// Owners repeatedly lose their bundles and keep running.
    pub takeovers: Option<Takeovers>,
}

/// Options of a takeover run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Takeovers {
    /// Number of takeover scenarios (`world::takeover`).
    pub scenarios: u64,
    /// Ensemble, write quorum and ack quorum of the namespace.
    pub quorums: (u32, u32, u32),
    /// The time between two searches for orphaned ledgers.
    pub orphan_interval: Time,
}

impl Options {
    /// The options of a seed.
    pub fn of_seed(seed: u64) -> Self {
        let mut rng = Rng::new(seed).fork("options");
        let quota = rng.percent(25).then(|| u32::try_from(rng.range(5, 30)).unwrap_or(5));
        let some = |rng: &mut Rng, chance: u64| if rng.percent(chance) { rng.range(1, 4) } else { 0 };
        let mut options = Self {
            seed,
            regions: 2,
            nodes: 1,
            has_roles: false,
            has_zones: false,
            topics: rng.range(1, 2),
            producers_per_topic: rng.range(1, 2),
            messages: rng.range(20, 120),
            batch_max: rng.range(1, 4),
            payload_max: *rng.pick(&[16, 100, 2000, 6000]).unwrap_or(&16),
            window: usize::try_from(rng.range(1, 20)).unwrap_or(1),
            pause_max: rng.range(1, 300) * MS,
            faults_for: rng.range(5, 30) * SECOND,
            crashes: some(&mut rng, 75),
            freezes: some(&mut rng, 40),
            cuts: some(&mut rng, 60),
            kills: some(&mut rng, 60),
            unloads: some(&mut rng, 40),
            client_delay: rng.range(1, 20) * MS,
            disk_delay: rng.range(1, 40) * MS,
            meta_delay: rng.range(1, 60) * MS,
            link_delay: rng.range(1, 150) * MS,
            quota,
            tenant_limit: None,
            caching: None,
            shared_window: None,
            file_bytes: *rng.pick(&[64 << 10, 256 << 10, 1 << 20]).unwrap_or(&(64 << 10)),
            ledger_entries: *rng.pick(&[5, 20, 60, 1000]).unwrap_or(&20),
            checkpoint_entries: *rng.pick(&[5, 25, 100]).unwrap_or(&25),
            cursor_log_bytes: *rng.pick(&[500, 2000, 20_000]).unwrap_or(&2000),
            stalls: some(&mut rng, 40),
            slow_disks: some(&mut rng, 30),
            clock_jumps: some(&mut rng, 40),
            read_errors: *rng.pick(&[0, 0, 5, 40]).unwrap_or(&0),
            scrambled: *rng.pick(&[0, 0, 0, 2, 20]).unwrap_or(&0),
            late_topic: rng.percent(30),
            local_messages: rng.percent(25),
            nacks: *rng.pick(&[0, 10, 40]).unwrap_or(&0),
            partial_acks: rng.percent(60),
            seeks: rng.below(4),
            recreations: 0,
            plain_format: false,
            topic_deletions: 0,
            workloads: Vec::new(),
            composition: None,
            index_records: None,
            evicts: false,
            table_bytes_max: None,
            offload: None,
            scale: None,
            clocks: Clocks::of_seed(seed, 2),
            cluster: ClusterOptions::default(),
            geo: GeoOptions::default(),
        };
        if let Some(quota) = quota {
            options.exceed_quota(u64::from(quota), &mut rng);
        }
        options
    }

    /// The options of a seed for regions of three nodes. Quotas are tested only with single-node regions.
    pub fn of_cluster_seed(seed: u64) -> Self {
        let mut rng = Rng::new(seed).fork("cluster options");
        let some = |rng: &mut Rng, chance: u64| if rng.percent(chance) { rng.range(1, 4) } else { 0 };
        let base = Self::of_seed(seed);
        Self {
            nodes: 3,
            topics: rng.range(1, 3),
            producers_per_topic: 1,
            messages: rng.range(10, 60),
            pause_max: rng.range(20, 300) * MS,
            faults_for: rng.range(5, 20) * SECOND,
            crashes: some(&mut rng, 70),
            freezes: some(&mut rng, 60),
            disk_delay: rng.range(1, 20) * MS,
            meta_delay: rng.range(1, 40) * MS,
            quota: None,
            ledger_entries: *rng.pick(&[5, 20, 1000]).unwrap_or(&20),
            slow_disks: some(&mut rng, 20),
            clocks: Clocks::of_seed(seed, 6),
            cluster: ClusterOptions {
                peer_delay: *rng.pick(&[1, 5, 50]).unwrap_or(&1) * MS,
                partitions: some(&mut rng, 60),
                elections: some(&mut rng, 50),
                resets: 0,
                meta_unknown: *rng.pick(&[0, 0, 5, 25]).unwrap_or(&0),
                watch_lag: *rng.pick(&[10, 200, 2000]).unwrap_or(&10) * MS,
                takeovers: None,
            },
            ..base
        }
    }

    /// The options of a seed for regions of three nodes with repeated takeovers while clients keep publishing. Faults between
    /// regions are left to other kinds of run.
    pub fn of_takeover_seed(seed: u64) -> Self {
        let mut rng = Rng::new(seed).fork("takeover options");
        let base = Self::of_cluster_seed(seed);
        let faults_for = rng.range(8, 20) * SECOND;
        let pause_max = rng.range(100, 400) * MS;
        Self {
            topics: rng.range(1, 2),
            // Some publish throughout the faults, others half as long, so that the read-back sees the last writes.
            messages: (rng.range(1, 2) * faults_for / pause_max).clamp(30, 120),
            pause_max,
            faults_for,
            window: base.window.max(3),
            ledger_entries: *rng.pick(&[5, 5, 20, 1000]).unwrap_or(&20),
            crashes: rng.below(2),
            freezes: rng.below(2),
            unloads: rng.below(5),
            cuts: 0,
            stalls: 0,
            scrambled: 0,
            read_errors: 0,
            late_topic: false,
            cluster: ClusterOptions {
                peer_delay: *rng.pick(&[1, 5, 50]).unwrap_or(&1) * MS,
                partitions: rng.below(2),
                elections: rng.below(2),
                resets: 0,
                meta_unknown: *rng.pick(&[0, 10, 25]).unwrap_or(&0),
                watch_lag: *rng.pick(&[200, 2000, 2000]).unwrap_or(&200) * MS,
                takeovers: Some(Takeovers {
                    scenarios: rng.range(2, 5),
                    quorums: *rng.pick(&[(3, 3, 2), (3, 3, 2), (2, 2, 2), (3, 2, 2)]).unwrap_or(&(3, 3, 2)),
                    orphan_interval: rng.range(1, 10) * SECOND,
                }),
            },
            ..base
        }
    }

    /// The options of a seed for takeovers that begin at once, because connections are reset (`world::resets`).
    pub fn of_reset_seed(seed: u64) -> Self {
        let mut rng = Rng::new(seed).fork("reset options");
        let base = Self::of_takeover_seed(seed);
        let takeovers = base.cluster.takeovers.map(|takeovers| Takeovers { scenarios: rng.below(2), ..takeovers });
        Self { cluster: ClusterOptions { resets: rng.range(4, 12), takeovers, ..base.cluster }, ..base }
    }

    /// The options of a seed for two tenants under fair scheduling, on one node or on three.
    pub fn of_tenants_seed(seed: u64) -> Self {
        let mut rng = Rng::new(seed).fork("tenants options");
        let base = if rng.percent(50) { Self::of_seed(seed) } else { Self::of_cluster_seed(seed) };
        let shared_window = rng.pick(&[1, 2_000, 20_000]).copied();
        Self { topics: rng.range(2, 3), quota: None, shared_window, messages: base.messages.min(60), ..base }
    }

    /// The options of a seed for replicated subscriptions that are deleted and created again, on one node or on three.
    pub fn of_resubscribe_seed(seed: u64) -> Self {
        let mut rng = Rng::new(seed).fork("resubscribe options");
        let base = if rng.percent(80) { Self::of_seed(seed) } else { Self::of_cluster_seed(seed) };
        Self { recreations: rng.range(1, 6), quota: None, messages: base.messages.min(40), ..base }
    }

    /// The options of a seed for a topic that is deleted and created again, on one node or on three.
    pub fn of_recreate_seed(seed: u64) -> Self {
        let mut rng = Rng::new(seed).fork("recreate options");
        let base = if rng.percent(50) { Self::of_seed(seed) } else { Self::of_cluster_seed(seed) };
        Self { topic_deletions: rng.range(1, 4), topics: 1, messages: 10, quota: None, late_topic: false, ..base }
    }

    /// The same run with tiny budgets for groups and transactional ids. It has its own random stream, so other options stay the same.
    pub fn with_evicted_tables(self) -> Self {
        let mut rng = Rng::new(self.seed).fork("table budget");
        Self { table_bytes_max: rng.pick(&[1, 300, 1_000, 4_000]).copied(), ..self }
    }

    /// The tenant of a topic.
    pub(crate) fn tenant_of(&self, topic: u64) -> &'static str {
        if self.shared_window.is_some() && topic % 2 == 1 { OTHER_TENANT } else { NAMESPACE.0 }
    }

    /// The data format that every node is configured with, if it is raised.
    pub fn data_format(&self) -> Option<u32> {
        self.plain_format.then_some(entry::DATA_FORMAT_MAX)
    }

    /// Whether no clock drifts, jumps or differs from another.
    pub(crate) fn has_true_clocks(&self) -> bool {
        self.clock_jumps == 0
            && self.geo.skew_ms.iter().all(|skew| *skew == 0)
            && self.clocks.iter().all(|clocks| *clocks == Clocks::default())
    }

    /// These options without clock drift.
    pub fn with_true_clocks(self) -> Self {
        Self { clocks: vec![Clocks::default(); self.clocks.len()], ..self }
    }

    /// Messages that may exceed the quota: one charge; after a freeze also the one that each connection was holding, because all
    /// of their waits ended meanwhile.
    pub(crate) fn charge_max(&self) -> u64 {
        let topics = self.topics + u64::from(self.late_topic);
        let held = if self.freezes > 0 { topics * self.producers_per_topic } else { 0 };
        (1 + held) * self.batch_max
    }

    /// Makes producers offer much more than the quota, for longer than its measuring span. The checker sees receipts, not
    /// admissions, so the log must not delay receipts: these seeds have no ledger rollover.
    fn exceed_quota(&mut self, quota: u64, rng: &mut Rng) {
        let producers = self.topics * self.producers_per_topic;
        self.messages = (quota * rng.range(13, 18)).div_ceil(producers);
        self.pause_max = rng.range(1, 20) * MS;
        self.window = self.window.max(4);
        self.ledger_entries = 50_000;
        self.slow_disks = 0;
    }
}

impl fmt::Display for Options {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ms = |time: Time| time / MS;
        write!(
            f,
            "seed={} topics={} producers={} messages={} batch={} payload={} window={} pause={}ms faults={}ms \
             crash={} freeze={} cut={} kill={} unload={} client={}ms disk={}ms meta={}ms link={}ms quota={:?} file={} \
             ledger={} checkpoint={} cursors={} stall={} slow={} jump={} read-errors={}% scrambled={}% \
             late={} local={} nacks={}% partial={} seeks={} drift={}",
            self.seed,
            self.topics,
            self.producers_per_topic,
            self.messages,
            self.batch_max,
            self.payload_max,
            self.window,
            ms(self.pause_max),
            ms(self.faults_for),
            self.crashes,
            self.freezes,
            self.cuts,
            self.kills,
            self.unloads,
            ms(self.client_delay),
            ms(self.disk_delay),
            ms(self.meta_delay),
            ms(self.link_delay),
            self.quota,
            self.file_bytes,
            self.ledger_entries,
            self.checkpoint_entries,
            self.cursor_log_bytes,
            self.stalls,
            self.slow_disks,
            self.clock_jumps,
            self.read_errors,
            self.scrambled,
            self.late_topic,
            self.local_messages,
            self.nacks,
            self.partial_acks,
            self.seeks,
            Drifting(&self.clocks),
        )?;
        self.fmt_optional(f)
    }
}

impl Options {
    /// The workloads and the shape, in a few words.
    pub fn outline(&self) -> String {
        let mut words: Vec<&str> = self.workloads.iter().map(|workload| workload.name()).collect();
        let size = format!("regions={} nodes={}", self.regions, self.nodes);
        words.push(&size);
        words.extend(self.composition.map(|composition| composition.geography.name()));
        words.extend(self.scale.filter(|scale| scale.shards_max > 1).map(|_| "shards"));
        words.extend(self.offload.map(|offload| if offload.class.is_some() { "object" } else { "offload" }));
        words.extend((self.sites() > self.regions).then_some("witness"));
        words.extend(self.is_lossless().then_some("lossless"));
        words.extend(self.disaster().map(Disaster::name));
        words.extend(self.removes_region().then_some("region-removal"));
        words.extend(self.geo.fault_free.then_some("fault-free"));
        words.join(" ")
    }

    /// The options that only some kinds of run have.
    fn fmt_optional(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ms = |time: Time| time / MS;
        if let Some(bytes) = self.shared_window {
            write!(f, " shared-window={bytes}")?;
        }
        if let Some(caching) = self.caching {
            write!(f, ", {caching:?}")?;
        }
        if let Some(limit) = self.tenant_limit {
            write!(f, " limit={limit:?}")?;
        }
        if let Some(recovery) = self.geo.recovery {
            write!(f, " recovery={recovery:?}")?;
        }
        if let Some(composition) = self.composition {
            write!(f, " {composition:?}")?;
        }
        if self.has_apps() {
            write!(f, " [{}] keeps-all={} index={:?}", self.outline(), self.keeps_all(), self.index_records)?;
        }
        if let Some(offload) = self.offload {
            write!(f, " {offload:?}")?;
        }
        if let Some(scale) = self.scale {
            write!(f, " {scale:?}")?;
        }
        if let Some(bytes) = self.table_bytes_max {
            write!(f, " table-bytes={bytes}")?;
        }
        if self.plain_format {
            write!(f, " plain-format")?;
        }
        if self.recreations > 0 {
            write!(f, " recreations={}", self.recreations)?;
        }
        if self.topic_deletions > 0 {
            write!(f, " topic-deletions={}", self.topic_deletions)?;
        }
        if self.regions > 2 || self.composition.is_some() {
            write!(f, " regions={} {}", self.regions, self.geo)?;
        }
        if self.nodes == 1 {
            return Ok(());
        }
        let ClusterOptions { peer_delay, partitions, elections, resets, meta_unknown, watch_lag, takeovers } =
            self.cluster;
        write!(
            f,
            " nodes={} peer={}ms partition={partitions} election={elections} meta-unknown={meta_unknown}% watch={}ms",
            self.nodes,
            ms(peer_delay),
            ms(watch_lag),
        )?;
        let Some(Takeovers { scenarios, quorums, orphan_interval }) = takeovers else { return Ok(()) };
        write!(f, " stories={scenarios} resets={resets} copies={quorums:?} orphans={}ms", ms(orphan_interval))
    }
}

/// The namespace of every run.
pub(crate) const NAMESPACE: (&str, &str) = ("sim", "both");

/// Has a namespace of the same name in some runs.
pub(crate) const OTHER_TENANT: &str = "other";
