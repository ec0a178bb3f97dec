//! One simulated node: its durable state, and its process, built as the server builds it.

use crate::bugs::Bug;
use crate::clocks::Clocks;
use crate::disk::SimDisk;
use crate::options::{NAMESPACE, Offload, Options, Variant, Workload};
use crate::queue::{MS, Time};
use crate::region::{NodeSetup, Region, kafka_address, url_of};
use crate::storage::{Devices, Storage};
use admin::{AdminApi, AdminOptions, HttpBody, ProcessUsage};
use api::io::ConnId;
use base::{Mono, NodeId, Now, Rng, TenantName};
use bookie::disk::DiskEvent;
use bookie::layout::LayoutOptions;
use bookie::{BookieOptions, DiskId, DiskInput};
use broker::Broker;
use bytes::Bytes;
use context::keyring::{EncryptionScope, Keyring};
use context::logins::UserLogins;
use context::{BrokerContext, BrokerOptions, OffloadOptions, SimOverrides};
use crypt::{MasterKey, Secret};
use membership::{AuditorOptions, BalanceOptions, ShardAddresses};
use node::{ADMIN_OWNER, Input, Node, Output};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt;
use std::time::Duration;
use tenancy::BrokerDefaults;
use tenancy::accounts::{Accounts, Charge, MemoryKind};
use wire::commands::BrokerUrls;

/// What the wall clocks show at the start.
pub(crate) const WALL_START_MS: u64 = 1_800_000_000_000;
/// Interval of load reports; shorter than in production, so that the balancer moves bundles too.
const LOAD_REPORT_INTERVAL: Duration = Duration::from_secs(1);
/// How long a node may be down before its ledgers are repaired, where nodes are lost; short, so that repairs meet other faults.
const REPAIR_GRACE: Duration = Duration::from_secs(2);
/// The last data format without shards, lanes and repair workers.
const OLDER_FORMAT: u32 = 9;
pub(crate) const DISK_BYTES: u64 = 100 << 30;

/// One shard of one process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ShardRef {
    pub(crate) host: usize,
    /// See [`Host::boot`].
    pub(crate) boot: u64,
    pub(crate) shard: usize,
}

impl ShardRef {
    /// The number that identifies it in the history.
    pub(crate) fn id(self) -> u64 {
        (self.shard as u64) << 48 | (self.host as u64) << 32 | self.boot
    }
}

impl fmt::Display for ShardRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.shard == 0 { write!(f, "{}", self.host) } else { write!(f, "{}.{}", self.host, self.shard) }
    }
}

/// A node, running or not.
pub(crate) struct Host {
    index: usize,
    pub(crate) region: usize,
    pub(crate) node: NodeId,
    pub(crate) storage: Storage,
    /// A snapshot of the disk.
    snapshot: Option<Storage>,
    /// Another one, which was taken together with those of the region's other nodes.
    region_snapshot: Option<Storage>,
    /// The current disk, while the snapshot is installed instead.
    current_storage: Option<Storage>,
    /// When it last reached the metadata store: about the age of its local view.
    pub(crate) last_synced_at: Time,
    /// How fast its clocks run.
    clocks: Clocks,
    /// What the wall clock has jumped, in milliseconds.
    wall_offset_ms: i64,
    /// Until when the disk is slow.
    pub(crate) slow_until: Time,
    /// The hosts that lose power during one of its next fsyncs.
    pub(crate) armed_power_loss: Vec<usize>,
    /// Counts the starts of the process.
    pub(crate) boot: u64,
    /// The process is there, but has no metadata yet.
    pub(crate) booting: bool,
    /// It never starts again.
    pub(crate) is_lost: bool,
    /// The shards of its latest process.
    pub(crate) shard_count: usize,
    pub(crate) process: Option<Process>,
}

/// Why a process does not start.
#[derive(Debug)]
pub(crate) enum StartError {
    /// The region has seen a later incarnation than this disk has: `server::cluster` refuses it.
    StaleDisk,
    Log(String),
}

/// A running server.
pub(crate) struct Process {
    pub(crate) shards: Vec<Shard>,
    /// Sending and receiving shard → when their last message arrives.
    pub(crate) channels: BTreeMap<(usize, usize), Time>,
    pub(crate) devices: Devices,
    pub(crate) started: Time,
    pub(crate) incarnation: u64,
    pub(crate) frozen: bool,
    /// The number of metadata changes that it has received.
    pub(crate) watched: usize,
    /// The lanes to other regions whose gateway it is.
    pub(crate) lanes: BTreeSet<u8>,
    pub(crate) knows_lanes: bool,
    /// Its view of the metadata leader and term.
    pub(crate) leadership: (Option<NodeId>, u64),
    pub(crate) conns: BTreeSet<ConnId>,
    /// The memory that `world::memory` takes from the tenant.
    pub(crate) ballast: Charge,
}

/// One thread of a server.
pub(crate) struct Shard {
    pub(crate) node: Node,
    pub(crate) is_stalled: bool,
    /// What came while it was stalled, or the process frozen.
    pub(crate) inbox: VecDeque<Input>,
    /// The earliest timer that is planned.
    pub(crate) timer: Option<Time>,
}

impl Host {
    pub(crate) fn new(index: usize, region: usize, node: NodeId, options: &Options) -> Self {
        Self {
            index,
            region,
            node,
            storage: Storage::new(options.scale.map_or(1, |scale| scale.disks)),
            snapshot: None,
            region_snapshot: None,
            current_storage: None,
            last_synced_at: 0,
            clocks: options.clocks[index],
            wall_offset_ms: 0,
            slow_until: 0,
            armed_power_loss: Vec::new(),
            boot: 0,
            booting: false,
            is_lost: false,
            shard_count: 0,
            process: None,
        }
    }

    /// A shard of its latest process.
    pub(crate) fn shard(&self, shard: usize) -> ShardRef {
        ShardRef { host: self.index, boot: self.boot, shard }
    }

    /// All shards of its latest process, shard 0 last.
    pub(crate) fn shards(&self) -> impl Iterator<Item = ShardRef> + use<> {
        let first = self.shard(0);
        (0..self.shard_count).rev().map(move |shard| ShardRef { shard, ..first })
    }

    /// The process, if it is the one with this shard.
    pub(crate) fn process_of(&mut self, shard: ShardRef) -> Option<&mut Process> {
        self.process.as_mut().filter(|_| self.boot == shard.boot && shard.shard < self.shard_count)
    }

    /// A shard and the start of its process, unless it is gone, frozen or stalled.
    pub(crate) fn running(&mut self, shard: ShardRef) -> Option<(&mut Shard, Time)> {
        let process = self.process_of(shard).filter(|process| !process.frozen)?;
        let shard = &mut process.shards[shard.shard];
        (!shard.is_stalled).then_some((shard, process.started))
    }

    /// Whether its process is running and not frozen.
    pub(crate) fn is_awake(&self) -> bool {
        self.process.as_ref().is_some_and(|process| !process.frozen)
    }

    /// What the clocks show to the process that was started at `started`.
    pub(crate) fn clocks(&self, started: Time, at: Time) -> Now {
        let wall_ms = WALL_START_MS + self.clocks.wall.local_time(at) / MS;
        Now { mono: Mono(self.waited(started, at)), wall_ms: wall_ms.saturating_add_signed(self.wall_offset_ms) }
    }

    /// How long the time between two instants is for this node.
    pub(crate) fn waited(&self, since: Time, at: Time) -> Time {
        self.clocks.mono.local_time(at - since)
    }

    /// When the clock of the process that was started at `started` shows `deadline`.
    pub(crate) fn due(&self, started: Time, deadline: Mono) -> Time {
        started.saturating_add(self.clocks.mono.true_time(deadline.0))
    }

    /// The sum of all jumps of the wall clock.
    pub(crate) fn wall_offset_ms(&self) -> i64 {
        self.wall_offset_ms
    }

    pub(crate) fn wall_jump(&mut self, by_ms: i64) {
        self.wall_offset_ms += by_ms;
    }

    /// Takes a snapshot of the disk of a running process.
    pub(crate) fn snapshot_disk(&mut self) {
        self.snapshot = self.process.as_ref().map(|process| self.storage.snapshot(&process.devices));
    }

    /// Replaces the disk of a stopped node with the snapshot, if there is one.
    pub(crate) fn install_snapshot(&mut self) {
        if let Some(copy) = self.snapshot.take().filter(|_| self.process.is_none()) {
            self.current_storage = Some(std::mem::replace(&mut self.storage, copy));
        }
    }

    pub(crate) fn snapshot_with_region(&mut self) {
        self.region_snapshot = self.process.as_ref().map(|process| self.storage.snapshot(&process.devices));
    }

    /// Replaces the disks of a stopped node for good.
    pub(crate) fn restore_with_region(&mut self) {
        if let Some(copy) = self.region_snapshot.take() {
            self.storage = copy;
            self.snapshot = None;
            self.current_storage = None;
        }
    }

    /// Gives a stopped node empty disks.
    pub(crate) fn wipe(&mut self, options: &Options) {
        self.storage = Storage::new(options.scale.map_or(1, |scale| scale.disks));
    }

    /// Makes a stopped host another node, on empty disks.
    pub(crate) fn become_node(&mut self, node: NodeId, options: &Options) {
        self.wipe(options);
        self.node = node;
        self.snapshot = None;
        self.current_storage = None;
        self.is_lost = false;
    }

    /// Undoes `install_snapshot`.
    fn restore_current_disk(&mut self) {
        if let Some(disk) = self.current_storage.take() {
            self.storage = disk;
        }
    }

    /// Starts the process as `server::boot` does, and returns the first outputs of each shard.
    ///
    /// # Errors
    /// [`StartError`].
    pub(crate) fn start(
        &mut self,
        region: &mut Region,
        at: Time,
        options: &Options,
        bug: Option<Bug>,
        rng: &Rng,
    ) -> Result<Vec<Vec<Output>>, StartError> {
        let shared = options.nodes_in(self.region) > 1;
        let setup = self.draw_setup(region, options, bug, rng);
        let mut incarnation = 0;
        if shared {
            let Some(taken) = region.take_incarnation(self.node, self.storage.incarnation, &setup, bug) else {
                self.restore_current_disk();
                return Err(StartError::StaleDisk);
            };
            incarnation = taken;
        }
        self.current_storage = None;
        self.storage.incarnation = incarnation;
        self.boot += 1;
        let layout = LayoutOptions { file_bytes: options.file_bytes, group_bytes_max: 1 << 20 };
        let (mut devices, disks) = self
            .storage
            .open(self.node, bookie_options(options), layout, bug)
            .map_err(|error| StartError::Log(error.to_string()))?;
        if options.scale.is_some() {
            devices.iter_mut().flatten().for_each(SimDisk::enable_scheduling);
        }
        if let Some(caching) = options.caching {
            devices.iter_mut().flatten().for_each(|device| device.enable_caching(caching.interval));
        }
        let mut listing = region.list_ledgers((bug == Some(Bug::StaleReads)).then_some(self.last_synced_at));
        if bug == Some(Bug::OrphansByMistake) {
            listing.known.clear();
        }
        let common = BrokerOptions { shards: setup.shards, ..self.broker_options(region, incarnation, options) };
        self.shard_count = common.shard_count();
        let accounts = Accounts::default();
        let tenant = TenantName::parse(NAMESPACE.0).expect("a valid name");
        let broker = |shard| self.broker(common.for_shard(shard), &accounts, options, rng);
        let admin = || AdminApi::new(AdminOptions { owner: ADMIN_OWNER, metrics: admin::MetricsAccess::Open });
        let now = self.clocks(at, at);
        let mut outputs: Vec<Vec<Output>> = (0..self.shard_count).map(|_| Vec::new()).collect();
        let mut nodes = vec![Node::new(now, self.node, broker(0), disks, admin(), &listing, &mut outputs[0])];
        nodes.extend((1..self.shard_count).map(|shard| Node::new_shard(broker(shard), admin())));
        nodes.iter_mut().for_each(|node| configure(node, options));
        for disk in (0..devices.len()).map(DiskId) {
            nodes[0].handle(now, disk_space(disk, DISK_BYTES), &mut outputs[0]);
        }
        for (node, out) in nodes.iter_mut().zip(&mut outputs) {
            node.handle(now, Input::MetaEvents(region.snapshot()), out);
        }
        let shard = |node| Shard { node, is_stalled: false, inbox: VecDeque::new(), timer: None };
        self.process = Some(Process {
            shards: nodes.into_iter().map(shard).collect(),
            channels: BTreeMap::new(),
            devices,
            started: at,
            incarnation,
            frozen: false,
            watched: region.changes(),
            lanes: BTreeSet::new(),
            knows_lanes: setup.gateways.is_some(),
            leadership: (None, 0),
            conns: BTreeSet::new(),
            ballast: accounts.of(&tenant).charge(MemoryKind::Topics, 0),
        });
        Ok(outputs)
    }

    fn draw_setup(&self, region: &Region, options: &Options, bug: Option<Bug>, seed: &Rng) -> NodeSetup {
        let plain = NodeSetup { shards: Vec::new(), gateways: None, newest_format: entry::DATA_FORMAT_NEWEST };
        let Some(scale) = options.scale.filter(|_| !options.is_witness(self.region)) else { return plain };
        let mut rng = seed.fork(&format!("setup {} {}", self.index, self.boot));
        if scale.has_rollbacks && self.node == NodeId(1) && rng.percent(50) {
            return NodeSetup { newest_format: OLDER_FORMAT, ..plain };
        }
        let count = usize::try_from(rng.range(1, scale.shards_max)).unwrap_or(1);
        let addresses = |shard| ShardAddresses {
            pulsar_url: Some(url_of(&region.name, self.node.shard(shard))),
            kafka_address: options.composition.map(|_| kafka_address(&region.name, self.node, Some(shard))),
            ..ShardAddresses::default()
        };
        let shards = if count > 1 { (0..count).map(addresses).collect() } else { Vec::new() };
        let gateways = options.gateways_in(self.region).filter(|_| bug != Some(Bug::GatewayFollowsLeader));
        NodeSetup { shards, gateways, ..plain }
    }

    fn broker(&self, own: BrokerOptions, accounts: &Accounts, options: &Options, rng: &Rng) -> Broker {
        let name = match options.has_owners() {
            true => format!("broker {} {} {}", own.region_name, own.node.0, self.boot),
            false => format!("broker {} {}", own.region_name, self.boot),
        };
        let mut core = BrokerContext::new(
            own,
            BrokerDefaults::standalone(),
            auth::Authenticator::Off,
            tenancy::Authorization::Off,
        );
        core.accounts = accounts.clone();
        if options.runs(Workload::Access) {
            let mut entropy = rng.fork(&format!("secrets of {name}"));
            core.user_logins = Some(UserLogins::new(std::array::from_fn(|_| entropy.next_u64().to_le_bytes()[0])));
            core.authorization = tenancy::Authorization::Enforced { super_users: ["anonymous".to_owned()].into() };
        }
        if options.offload.is_some_and(|offload| offload.is_encrypted) {
            core.keyring = keyring(rng.fork(&format!("keys of {name}")));
        }
        Broker::new(core, rng.fork(&name))
    }

    fn broker_options(&self, region: &Region, incarnation: u64, options: &Options) -> BrokerOptions {
        BrokerOptions {
            zone_reads: options.has_zones,
            node: self.node,
            incarnation,
            shared: options.nodes_in(self.region) > 1,
            is_witness: options.is_witness(self.region),
            urls: BrokerUrls { plain: Some(url_of(&region.name, self.node)), tls: None },
            http_url: format!("http://{}-{}:8080", region.name, self.node.0),
            kafka_address: options.composition.map(|_| kafka_address(&region.name, self.node, None)),
            server_version: "sim".to_owned(),
            topic_cache_bytes: options.offload.map_or(64 << 10, |offload| offload.cache_bytes),
            cache_bytes_max: 128 << 10,
            idle_topic_bytes_max: if options.evicts { 0 } else { u64::MAX },
            connections_max: 1000,
            load_wait_max: options.object_class().map(|_| context::limits::journal::STORE_WAIT_MAX),
            data_format: options.data_format().unwrap_or(entry::DATA_FORMAT_DEFAULT),
            mqtt_offline_memory_bytes: options.mqtt_offline_memory_bytes(),
            offload: options.offload.map(offload_options),
            sim_overrides: Some(SimOverrides {
                ledger_entries_max: options.ledger_entries,
                cursor_log_bytes_max: options.cursor_log_bytes,
                checkpoint_entries: options.checkpoint_entries,
                index_records: options.index_records,
                table_bytes_max: options.table_bytes_max,
                moves_topics_singly: options.evicts,
            }),
            ..BrokerOptions::standard(region.name.clone(), region.number)
        }
    }

    /// Kills the process and returns its connections.
    pub(crate) fn crash(&mut self, rng: &mut Rng) -> BTreeSet<ConnId> {
        self.booting = false;
        let Some(process) = self.process.take() else { return BTreeSet::new() };
        self.storage.crash(process.devices, rng);
        process.conns
    }
}

/// The bytes that the server would make of a body of the admin API.
pub(crate) fn render_body(body: HttpBody) -> Bytes {
    match body {
        HttpBody::Whole(bytes) => bytes,
        HttpBody::Report(report) => report.write(&ProcessUsage::default).into(),
        HttpBody::Compressed(_)
        | HttpBody::Metrics(_)
        | HttpBody::StoreCheck
        | HttpBody::Recovery(_)
        | HttpBody::Worker(_) => {
            unreachable!("sim: no client requests such a body")
        }
    }
}

/// A device's report of its free space.
pub(crate) fn disk_space(disk: DiskId, free_bytes: u64) -> Input {
    Input::Disk(DiskInput::Event { disk, event: DiskEvent::Space { free_bytes, total_bytes: DISK_BYTES } })
}

fn bookie_options(options: &Options) -> BookieOptions {
    BookieOptions {
        scrub_pass: None,
        deletes_unlisted: options.nodes == 1,
        unpacked_ledgers_max: 2,
        ..BookieOptions::standard()
    }
}

fn configure(node: &mut Node, options: &Options) {
    if let Some(takeovers) = options.cluster.takeovers {
        node.set_orphan_interval(Duration::from_nanos(takeovers.orphan_interval));
    }
    if let Some(offload) = options.offload.filter(|offload| offload.deletion_delay > 0) {
        node.set_deletion_delay(Duration::from_nanos(offload.deletion_delay));
    }
    // Load reports grow with the square of the number of nodes.
    if !options.is(Variant::Large) {
        node.set_balance_options(BalanceOptions::interval(LOAD_REPORT_INTERVAL));
    }
    if options.is(Variant::Repair) || options.is(Variant::Large) {
        node.set_auditor_options(AuditorOptions { grace: REPAIR_GRACE, ..AuditorOptions::standard() });
    }
}

fn offload_options(offload: Offload) -> OffloadOptions {
    let has_threshold = offload.class.is_none_or(|class| class.has_threshold);
    OffloadOptions {
        driver: "aws-s3".to_owned(),
        bucket: "cold".to_owned(),
        prefix: String::new(),
        allowed: Vec::new(),
        threshold_bytes: (has_threshold && offload.threshold_age.is_none()).then_some(0),
        threshold_age: offload.threshold_age.filter(|_| has_threshold).map(Duration::from_nanos),
        deletion_lag: Duration::from_nanos(offload.deletion_lag),
        early_percent: 100,
        flush_interval: Duration::from_nanos(offload.class.map_or(250 * MS, |class| class.flush_interval)),
        journal_age: Duration::from_nanos(offload.class.map_or(0, |class| class.journal_age)),
        unclean_recovery: false,
    }
}

/// Encrypts all tenants, with the same master key on every node.
fn keyring(entropy: Rng) -> Keyring {
    let secret = |mut rng: Rng| {
        let Ok(secret) = Secret::filled(|bytes| {
            bytes.fill_with(|| rng.below(256).to_le_bytes()[0]);
            Ok::<(), std::convert::Infallible>(())
        });
        secret
    };
    Keyring::new(MasterKey::new(secret(Rng::new(0))), Vec::new(), EncryptionScope::All, secret(entropy))
}
