//! The simulated world: regions, nodes, links, clients and faults, from one seed.
//!
//! [`World::run`] processes the event queue. All randomness comes from forks of the seed.
//!
//! **States**  connecting (until every subscription exists) → faults → healed → moving → counting → quiescent, or out of time;
//! takeover runs read everything back instead of moving, and runs with tiered storage end with collecting.
//!
//! **Invariants**
//! - I1  the same seed and bug give the same trace.
//!
//! **Out of scope**  Checking (`check`), deriving options from a seed (`options`).
//!
//! **Tests**  `tests/seeds.rs`.

mod apps;
mod clients;
mod disks;
mod eviction;
mod gateways;
mod geo_faults;
mod links;
mod memory;
mod moves;
mod nemesis;
mod object_class;
mod objects;
mod operations;
mod owners;
mod peers;
mod phases;
mod primary;
mod probes;
mod progress;
mod protection;
mod recovery;
mod recreation;
mod removal;
mod repair;
mod replicas;
mod resets;
mod roles;
mod server;
mod shards;
mod store;
mod takeover;
mod tasks;
mod usage;
mod verdicts;
mod voters;
mod wipes;
mod workload;
mod zones;

use crate::bugs::Bug;
use crate::client::Client;
use crate::history::{History, NodeIncarnation};
use crate::host::{Host, ShardRef};
use crate::injector::BugInjector;
use crate::net::RegionLink;
use crate::options::Options;
use crate::queue::{MS, Queue, Time};
use crate::region::Region;
use crate::trace::{Trace, TraceMode};
use admin::HttpId;
use api::io::ConnId;
use base::{NodeId, Rng};
use bookie::DiskId;
use bookie::disk::DiskOp;
use bytes::Bytes;
use clients::Conn;
use meta_api::MetaRequest;
use node::Input;
use peers::{Envelope, Peers};
use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, catch_unwind};
use store::{Leadership, PendingMeta};
use wire::region::RegionFrame;

pub use nemesis::Fault;

/// More events than this indicate a livelock.
const EVENTS_MAX: u64 = 3_000_000;

/// A simulation event. `boot` identifies the process incarnation that it is for.
enum Event {
    /// A completion or a change for a shard.
    Input {
        to: ShardRef,
        input: Box<Input>,
    },
    Timer(ShardRef),
    EndStall(ShardRef),
    /// A device with write caching may have work.
    DiskDue {
        by: ShardRef,
        disk: DiskId,
    },
    DiskWritten {
        by: ShardRef,
        disk: DiskId,
    },
    DiskRead {
        by: ShardRef,
        disk: DiskId,
        op: DiskOp,
    },
    ProbeTick,
    /// A process starts, if it reaches the metadata.
    Start {
        host: usize,
    },
    Meta {
        by: ShardRef,
        pending: PendingMeta,
    },
    /// A write with an unknown outcome is applied late.
    LateWrite {
        region: usize,
        by: Option<NodeIncarnation>,
        request: MetaRequest,
    },
    Watch {
        host: usize,
        boot: u64,
        up_to: usize,
    },
    StoreTick,
    PeerFrame {
        from: usize,
        to: usize,
        conn: u64,
        number: u64,
        frame: Box<Envelope>,
    },
    PeerTick,
    /// Bytes of a client reach its server.
    ToNode {
        conn: ConnId,
        bytes: Bytes,
    },
    /// Bytes of a server reach a client.
    ToClient {
        conn: ConnId,
        bytes: Bytes,
        stamp: crate::client::SendStamp,
    },
    /// A client notices that its connection is gone.
    ClientClosed {
        conn: ConnId,
    },
    Wake {
        client: usize,
    },
    Dial {
        client: usize,
    },
    Frame {
        link: usize,
        to: usize,
        conn: u64,
        frame: RegionFrame,
    },
    SideUp {
        link: usize,
        side: usize,
        conn: u64,
    },
    SideDown {
        link: usize,
        side: usize,
        conn: u64,
    },
    Connect {
        link: usize,
    },
    Fault(Fault),
    Task(tasks::TaskEvent),
    Object(Box<objects::ObjectEvent>),
    /// A move sends its next requests.
    Drive {
        index: usize,
    },
    /// A move's request times out.
    RequestTimeout {
        id: HttpId,
    },
    /// A deadline of an application is due.
    AppTimer,
    /// Checks whether the world can enter the next phase.
    CheckPhase,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    Connecting,
    Faults {
        until: Time,
    },
    Healed {
        since: Time,
    },
    /// Replicated subscriptions resume in another region.
    Moving {
        since: Time,
    },
    /// Everything is read once more.
    ReadBack {
        since: Time,
    },
    /// Usage catches up; it is checked again at `next`.
    Counting {
        since: Time,
        next: Time,
    },
    /// The clients have stopped, and offloaded objects are deleted; checked again at `next`.
    Collecting {
        since: Time,
        next: Time,
    },
    Over,
}

/// What a run leaves behind.
pub struct Outcome {
    pub history: History,
    pub trace: Trace,
    /// Events that were handled.
    pub events: u64,
    /// Simulated time.
    pub time: Time,
    /// The alarms that servers raised.
    pub alarms: Vec<String>,
    /// An internal server failure.
    pub broken: Option<String>,
}

/// The complete state of a simulation.
pub struct World {
    options: Options,
    now: Time,
    /// The global event counter, for [`crate::history`].
    step: u64,
    queue: Queue<Event>,
    /// A witness comes last.
    regions: Vec<Region>,
    hosts: Vec<Host>,
    /// Every start of every shard that needs owner records.
    incarnations: BTreeMap<ShardRef, NodeIncarnation>,
    leaders: Vec<Leadership>,
    /// Host → when its last leadership update arrives.
    leader_news_at: Vec<Time>,
    peers: Peers,
    tasks: tasks::Tasks,
    probes: probes::Probes,
    /// Region → the latest read of a repair.
    repair_reads: BTreeMap<usize, repair::RepairRead>,
    objects: objects::ObjectStores,
    /// Between which regions there are connections.
    links: Vec<RegionLink>,
    /// Regions that are lost for ever.
    lost: BTreeSet<usize>,
    /// The earliest retry of the request to replicate the namespace to all regions.
    retry_replication_at: Time,
    /// When a bundle of topics last went to another node.
    owners_changed_at: Time,
    clients: Vec<Client>,
    apps: apps::Apps,
    /// Client → its connection.
    conn_of: BTreeMap<usize, ConnId>,
    conns: BTreeMap<ConnId, Conn>,
    /// Client → the host and shard that it was sent to.
    targets: BTreeMap<usize, (usize, usize)>,
    /// Client → its only timer: a newer one replaces it.
    wakes: BTreeMap<usize, Time>,
    last_conn: u64,
    http_ids: u64,
    operators: primary::Operators,
    operations: operations::Operations,
    /// The Raft group of the first region, in the runs that change it.
    voters: Option<voters::Voters>,
    history: History,
    late: workload::LateClients,
    recreation: recreation::TopicRecreation,
    progress: progress::Progress,
    injector: BugInjector,
    trace: Trace,
    phase: Phase,
    alarms: Vec<String>,
    broken: Option<String>,
    rng: Rngs,
    seed: Rng,
}

/// One generator per purpose.
struct Rngs {
    disk: Rng,
    meta: Rng,
    link: Rng,
    net: Rng,
    clients: Rng,
    nemesis: Rng,
    peers: Rng,
}

impl Rngs {
    fn of(seed: &Rng) -> Self {
        Self {
            disk: seed.fork("disk"),
            meta: seed.fork("meta"),
            link: seed.fork("link"),
            net: seed.fork("net"),
            clients: seed.fork("clients"),
            nemesis: seed.fork("nemesis"),
            peers: seed.fork("peers"),
        }
    }
}

impl World {
    pub fn new(options: Options, bug: Option<Bug>, keep: TraceMode) -> Self {
        let seed = Rng::new(options.seed);
        let rng = Rngs::of(&seed);
        let regions: Vec<Region> = (0..options.sites()).map(|index| Region::new(index, &options, bug)).collect();
        let links = links::all_lanes(&options);
        let nodes = |region| (1..=options.nodes_in(region)).map(move |node| (region, NodeId(node)));
        let places = (0..options.sites()).flat_map(nodes).enumerate();
        let mut hosts: Vec<Host> =
            places.map(|(index, (region, node))| Host::new(index, region, node, &options)).collect();
        for host in &mut hosts {
            host.wall_jump(options.geo.skew_ms.get(host.region).copied().unwrap_or(0));
        }
        let primary = options.geo.primary;
        let history = History {
            regions: options.regions,
            retains_all: options.keeps_all(),
            is_fault_free: options.geo.fault_free,
            backfills: options.regions > 2,
            is_ordered: primary.protected && primary.failovers == 0 && primary.auto_failover.is_none(),
            has_copies: primary.has_copies,
            is_leased: primary.auto_failover.is_some(),
            is_sync: primary.auto_failover.is_some_and(|auto| auto.is_sync),
            has_primary: options.geo.primary.has_primary(),
            quota: options.quota,
            // Only regions of one node have a quota.
            quota_clocks: options.clocks.iter().map(|clocks| clocks.mono).collect(),
            receipt_delay: 2 * options.disk_delay,
            charge_max: options.charge_max(),
            ..History::default()
        };
        let mut world = Self {
            now: 0,
            step: 0,
            queue: Queue::default(),
            leaders: vec![Leadership::default(); regions.len()],
            leader_news_at: vec![0; hosts.len()],
            peers: Peers::default(),
            operations: operations::Operations::plan(&options),
            voters: voters::Voters::of(&options),
            tasks: tasks::Tasks::new(&seed),
            probes: probes::Probes::default(),
            repair_reads: BTreeMap::new(),
            objects: objects::ObjectStores::new(&options, &seed),
            regions,
            hosts,
            incarnations: BTreeMap::new(),
            links,
            lost: BTreeSet::new(),
            retry_replication_at: 0,
            owners_changed_at: 0,
            clients: Vec::new(),
            apps: apps::Apps::new(&options, keep),
            conn_of: BTreeMap::new(),
            conns: BTreeMap::new(),
            targets: BTreeMap::new(),
            wakes: BTreeMap::new(),
            last_conn: 0,
            http_ids: 0,
            operators: primary::Operators::default(),
            history,
            late: workload::LateClients::default(),
            recreation: recreation::TopicRecreation::default(),
            progress: progress::Progress::default(),
            injector: BugInjector::new(bug),
            trace: Trace::new(keep),
            phase: Phase::Connecting,
            alarms: Vec::new(),
            broken: None,
            rng,
            seed,
            options,
        };
        world.add_clients();
        world.add_recreated_topic();
        world
    }

    /// Runs to the end. A failed assertion ends the run, and keeps its trace.
    pub fn run(mut self) -> Outcome {
        let bug = self.injector.bug.and_then(Bug::switch);
        if let Err(panic) = catch_unwind(AssertUnwindSafe(|| base::seeded::with(bug, || self.process_events()))) {
            let text = panic.downcast_ref::<String>().map(String::as_str).or_else(|| panic.downcast_ref().copied());
            self.broken = Some(format!("panic: {}", text.unwrap_or("an assertion failed")));
        }
        let Self { mut history, apps, trace, step, now, alarms, broken, .. } = self;
        apps.finish(&mut history);
        Outcome { history, trace, events: step, time: now, alarms, broken }
    }

    fn process_events(&mut self) {
        moves::track(self);
        for host in 0..self.hosts.len() {
            self.start_host(host);
        }
        if self.options.nodes > 1 {
            self.queue.schedule(0, Event::StoreTick);
            self.queue.schedule(0, Event::PeerTick);
        }
        for link in 0..self.links.len() {
            self.queue.schedule(MS, Event::Connect { link });
        }
        self.queue.schedule(100 * MS, Event::CheckPhase);
        probes::start(self);
        while self.phase != Phase::Over && self.broken.is_none() {
            let Some((at, event)) = self.queue.pop() else { break };
            self.now = at;
            self.step += 1;
            if self.step > EVENTS_MAX {
                self.broken = Some(format!("{EVENTS_MAX} events without finishing: livelock"));
            }
            self.dispatch(event);
            apps::drive(self);
            tasks::schedule_woken(self);
        }
    }

    fn dispatch(&mut self, event: Event) {
        match event {
            Event::Wake { .. } | Event::Dial { .. } if matches!(self.phase, Phase::Collecting { .. }) => (),
            Event::Input { to, input } => self.feed(to, *input),
            Event::Timer(shard) => self.on_timer(shard),
            Event::EndStall(shard) => shards::end_stall(self, shard),
            Event::DiskWritten { by, disk } => disks::on_written(self, by, disk),
            Event::DiskDue { by, disk } => disks::advance_cache(self, by, disk),
            Event::DiskRead { by, disk, op } => disks::on_read(self, by, disk, &op),
            Event::ProbeTick => probes::on_tick(self),
            Event::Start { host } => self.start_host(host),
            Event::Meta { by, pending } => self.on_meta(by, pending),
            Event::LateWrite { region, by, request } => drop(self.apply(region, by, &request)),
            Event::Watch { host, boot, up_to } => self.on_watch(host, boot, up_to),
            Event::StoreTick => self.on_store_tick(),
            Event::PeerFrame { from, to, conn, number, frame } => self.on_peer_frame(from, to, conn, number, *frame),
            Event::PeerTick => self.on_peer_tick(),
            Event::ToNode { conn, bytes } => self.on_bytes_to_node(conn, &bytes),
            Event::ToClient { conn, bytes, stamp } => self.on_bytes_to_client(conn, &bytes, stamp),
            Event::ClientClosed { conn } => self.on_client_closed(conn),
            Event::Wake { client } => self.on_wake(client),
            Event::Dial { client } => self.dial(client),
            Event::Frame { link, to, conn, frame } => self.on_frame(link, to, conn, frame),
            Event::SideUp { link, side, conn } => self.on_side_up(link, side, conn),
            Event::SideDown { link, side, conn } => self.on_side_down(link, side, conn),
            Event::Connect { link } => self.on_connect(link),
            Event::Fault(fault) => self.on_fault(fault),
            Event::Task(event) => tasks::handle(self, event),
            Event::Object(event) => objects::handle(self, *event),
            Event::Drive { index } => self.drive(index),
            Event::RequestTimeout { id } => self.on_request_timeout(id),
            Event::AppTimer => self.apps.has_input = true,
            Event::CheckPhase => self.check_phase(),
        }
    }
}
