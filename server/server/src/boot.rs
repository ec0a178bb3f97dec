//! Server startup, in dependency order, and shutdown.

mod executors;
pub(crate) mod format;
mod journals;
mod listeners;
mod options;
mod records;
mod role;
mod shards;
mod storage;
mod supervisor;

use crate::boot_error::{BootError, io_error};
use crate::certificates::Certificates;
use crate::clock::Clock;
use crate::clock_sync::ClockSync;
use crate::cluster::stamps::Stamps;
use crate::cluster::startup::{ClusterStartup, LocalNode};
use crate::config::{ConfigError, ServerConfig};
use crate::conn::ConnContext;
use crate::geo::GeoHandle;
use crate::http::pages::Pages;
use crate::issuers::IssuerClient;
use crate::listener::Ports;
use crate::lock::DataLock;
use crate::metrics::{ServerMetrics, metadata, saturation, volume};
use crate::node_handle::ShardInput;
use crate::node_identity::random_cookie;
use crate::protocols::HandlerContext;
use crate::shard_set::ShardSet;
use crate::urls::Urls;
use crate::view_sync::ViewSync;
use crate::watch::{ResponseQueue, feed_snapshot, watch};
use crate::{cluster, geo, memory, task, tiered};
use base::{RegionId, RegionName};
use executors::{Background, Parts};
use listeners::Listeners;
use meta::{MetaHandle, MetaStore};
use net::peer::OwnerThread;
use options::{broker_options, io_threads};
use quic::{Identity, QuicConfig, QuicLimits};
use shards::ShardThreads;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use storage::{STANDALONE_NODE, disk_set, lock_data_dir, open_log, open_metadata};
use supervisor::Supervisor;
use tokio::runtime::{Handle, Runtime};

const STANDALONE: LocalNode =
    LocalNode { node: STANDALONE_NODE, incarnation: 0, shared: false, role: membership::NodeRole::All };

/// A running server.
#[derive(Debug)]
pub struct Server {
    pub region: RegionName,
    pub ports: Ports,
    pub quic: SocketAddr,
    pub data: PathBuf,
    /// The ports of the shards after the first.
    shard_ports: Vec<Ports>,
    shards: ShardSet,
    threads: ShardThreads,
    meta: MetaStore,
    pool: Runtime,
    tasks: Tasks,
    background: Background,
    /// Released last.
    _lock: DataLock,
}

/// The tasks that take part in a graceful shutdown.
#[derive(Debug)]
struct Tasks {
    worker: Option<Supervisor>,
    stamps: Option<Stamps>,
}

impl Server {
    /// Starts a server and returns when it is ready.
    ///
    /// # Errors
    /// [`BootError`] with its exit code.
    pub fn start(config: ServerConfig) -> Result<Self, BootError> {
        Self::start_with(config, None)
    }

    /// Starts a server with an optional handler for the pages under `/ui`.
    ///
    /// # Errors
    /// [`BootError`] with its exit code.
    pub fn start_with(mut config: ServerConfig, pages: Option<Arc<dyn Pages>>) -> Result<Self, BootError> {
        config.check()?;
        let secrets = shards::load_secrets(&config)?;
        let issuer_client = IssuerClient::of(&config)?;
        let offload = tiered::configure(&config)?;
        let worker = supervisor::binary(&config)?;
        let (_lock, dir_state) = lock_data_dir(&config)?;
        let pool = io_threads(&config).map_err(io_error("start threads"))?;
        let name_detected = complete_config(&mut config, &pool)?;
        // The certificate needs the host name resolved above.
        let mut certificates = Certificates::open(&config)?;
        let clock = Clock::start();
        let listeners = pool.block_on(Listeners::open(&config))?;
        let (shards, inputs) = ShardSet::channels(secrets.len());
        let node = shards.first();
        let (device, log) = open_log(&config, dir_state, node.clone())?;
        let identity = load_identity(&config)?;
        certificates.add_region(identity.clone(), config.region.clone(), identity_dir(&config));
        let seed = seed_of(clock.now().wall_ms, std::process::id());
        let join = || pool.block_on(ClusterStartup::start(&config, &identity, random_cookie(), dir_state));
        let mut startup = config.node.is_multi_node().then(join).transpose()?;
        let mut storage = pool.block_on(open_metadata(&config, &identity, startup.as_mut()))?;
        if startup.is_none() {
            dir_state.check_log_present(&config, storage.ledgers.known.len())?;
        }
        let (geo, geo_events) = pool.block_on(async { open_quic(&config, storage.number, identity, seed) })?;
        let urls = Urls::of(&config, listeners.ports.clone(), geo.local_addr());
        let meta = storage.meta.handle();
        let registered = startup.as_mut().map(|startup| pool.block_on(startup.register(&meta, &config, &urls)));
        let me = registered.transpose()?.unwrap_or(STANDALONE);
        pool.block_on(records::publish_own_cluster(&meta, &config, &urls, me.shared, &mut storage.watch.items))?;

        let clock_sync = pool.block_on(ClockSync::start(startup.as_ref()));
        let options = broker_options(&config, &urls, storage.number, me, offload.as_ref());
        let (brokers, accounts) =
            shards::brokers(&config, &options, (secrets, storage.internal_key.as_ref()), name_detected, seed);
        let bookie = disk_set(&config, me, log);
        let mut nodes = shards::nodes(&config, clock.now(), brokers, bookie, &storage);
        let clusters = feed_snapshot(&mut nodes, clock, &storage.watch);
        geo.set_peers(&config.region, &clusters);

        let (meta_responses, responses) = ResponseQueue::channel();
        let parts =
            Parts { clock, me, shards: shards.clone(), geo: geo.clone(), meta_responses, issuer_client, offload };
        let (executors, renderer, background) = executors::start(&config, &pool, &storage, startup.as_ref(), parts)?;
        let metrics = renderer.metrics.clone();
        let (threads, connections) = ShardThreads::spawn(nodes, inputs, &executors, device, &metrics)?;
        task::spawn(pool.handle(), "quic-events", geo::forward_events(geo_events, node.clone(), metrics.clone()));
        task::spawn(pool.handle(), "clock-sync", clock_sync.run(metrics.clone()));
        let contacts = startup.as_ref().map(|own| (own.address_book.clone(), me, format::roles_hook(&config.data)));
        let view = watch(storage.watch, responses, shards.clone(), geo, config.region.clone(), clusters, contacts);
        task::spawn(pool.handle(), "meta-watch", view);
        let stamped = startup.as_ref().filter(|_| config.node.role.stores());
        let stamps = stamped.map(|startup| Stamps::start(&meta, &config.data, startup, pool.handle()));
        if let Some(startup) = startup {
            spawn_cluster_tasks(startup, &config, &meta, &shards, &connections, pool.handle());
        }
        let view = me.shared.then(|| ViewSync::start(meta.clone(), executors.meta_responses.clone(), pool.handle()));
        let served = (&shards, connections, &listeners.ports[..], view.unwrap_or_default());
        let context = HandlerContext::new(served, pool.handle(), pages, renderer, &background.hosts, &config);
        let mut shard_ports = listeners.serve(certificates.ports().as_ref(), &context);
        let ports = shard_ports.remove(0);
        spawn_size_monitors(&config, &shards, accounts, &meta, &metrics, pool.handle());
        // A pipe can be read only once.
        if let Some((path, loaded)) =
            config.auth.basic_file.clone().filter(|path| path.is_file()).zip(config.auth.basic_users.clone())
        {
            task::spawn(pool.handle(), "passwords", crate::passwords::watch(path, loaded, shards.clone()));
        }
        task::spawn(pool.handle(), "certificates", certificates.watch(clock, metrics));
        let worker = worker.map(|binary| supervisor::command(binary, &config, &urls, me.node));
        let worker = worker.map(|command| Supervisor::start(command, storage.internal_key, clock, pool.handle()));
        let region = config.region;
        let data = config.data;
        let quic = urls.quic;
        let meta = storage.meta;
        let tasks = Tasks { worker, stamps };
        Ok(Self { region, ports, quic, data, shard_ports, shards, threads, meta, pool, tasks, background, _lock })
    }

    /// The line that reports readiness; scripts wait for it.
    pub fn ready_line(&self) -> String {
        let mut ports = self.ports.to_string();
        for (shard, Ports(own)) in (1..).zip(&self.shard_ports) {
            ports.extend(own.iter().map(|(key, address)| format!(" shard{shard}_{key}={address}")));
        }
        format!("ready region={}{ports} quic={} data={}", self.region, self.quic, self.data.display())
    }

    /// Closes topics, flushes queued writes and stops the threads; waits at most 8 s, after the worker and the hosts have stopped.
    pub fn stop(self) {
        if let Some(worker) = self.tasks.worker {
            self.pool.block_on(worker.stop());
        }
        self.pool.block_on(self.background.hosts.stop());
        self.shards.all().iter().for_each(|shard| shard.send_blocking(ShardInput::Shutdown));
        let (done, finished) = std::sync::mpsc::sync_channel(1);
        let threads = self.threads;
        let audit = self.background.audit;
        let waiter = std::thread::Builder::new().name("meridian-stop".to_owned()).spawn(move || {
            threads.join();
            audit.finish();
            // The receiver is gone if the wait below timed out.
            let _ = done.send(());
        });
        if waiter.is_ok() && finished.recv_timeout(Duration::from_secs(8)).is_err() {
            tracing::warn!("topics did not close within 8 s; exiting anyway: no acknowledged data is lost");
        }
        if let Some(stamps) = self.tasks.stamps {
            self.pool.block_on(stamps.finish());
        }
        self.background.last_spans.wait();
        drop(self.meta);
        self.background.hosts.stop_threads();
        self.pool.shutdown_timeout(Duration::from_secs(1));
    }
}

/// Returns whether the host name was detected.
fn complete_config(config: &mut ServerConfig, pool: &Runtime) -> Result<bool, ConfigError> {
    config.clamp_message_size();
    let name_detected = config.detect_host(pool);
    config.check().map(|()| name_detected) // The seed node list must contain the resolved name.
}

/// Spawns the tasks that watch the shards' load and traffic, and the size of the process, of the metadata and of the data volume.
fn spawn_size_monitors(
    config: &ServerConfig,
    shards: &ShardSet,
    accounts: tenancy::accounts::Accounts,
    meta: &MetaHandle,
    metrics: &ServerMetrics,
    pool: &Handle,
) {
    let resources = config.resources();
    task::spawn(pool, "saturation", saturation::watch(resources.cores, resources.shards, metrics.clone()));
    task::spawn(pool, "memory", memory::watch(resources, shards.clone(), accounts, metrics.clone()));
    task::spawn(pool, "history", crate::sampler::sample(shards.first().clone()));
    task::spawn(pool, "metadata-size", metadata::watch(meta.clone(), metrics.clone()));
    volume::spawn(config, metrics, pool);
}

/// Spawns the background tasks of a multi-node region, and waits for its voters.
fn spawn_cluster_tasks(
    startup: ClusterStartup,
    config: &ServerConfig,
    meta: &MetaHandle,
    shards: &ShardSet,
    connections: &[ConnContext],
    pool: &Handle,
) {
    let ConnContext { thread, load, .. } = connections[0].clone();
    startup.endpoint.set_owner_thread(OwnerThread::new(thread, move || load.is_busy()));
    let mut reporter = Some(meta.clone());
    for (events, shard) in startup.events.into_iter().zip(connections) {
        task::spawn(
            &shard.thread,
            "peer-events",
            cluster::events::forward(events, shard.node.clone(), reporter.take()),
        );
    }
    task::spawn(pool, "leadership", cluster::events::forward_leadership(meta.clone(), shards.clone()));
    let grace = Duration::from_secs(config.node.voter_grace_s);
    task::spawn(pool, "voters", cluster::voters::manage_voters(meta.clone(), shards.clone(), grace, config.node.role));
    pool.block_on(cluster::voters::wait_for_voters(meta, config.node.seed_nodes.len()));
    startup.handler.set_ready();
}

/// The directory of the region's identity: the configured one that all nodes share, or one in the data directory.
pub(crate) fn identity_dir(config: &ServerConfig) -> PathBuf {
    config.node.identity.clone().unwrap_or_else(|| config.data.join("identity"))
}

pub(crate) fn load_identity(config: &ServerConfig) -> Result<Identity, BootError> {
    let dir = identity_dir(config);
    if config.node.is_multi_node() && !dir.join("key.pem").exists() {
        let rule = format!(
            "{} holds no identity: all nodes of a region share one. Make it once with `meridian identity create \
             --region {} --out DIR` and copy it to every node",
            dir.display(),
            config.region
        );
        return Err(ConfigError::new("[node] identity", rule).into());
    }
    Identity::load_or_create(&dir, &config.region).map_err(|error| BootError::Storage(error.to_string()))
}

fn seed_of(wall_ms: u64, process: u32) -> u64 {
    // Not for secrets: names, jitter and incarnation numbers only have to differ between starts.
    wall_ms.rotate_left(20) ^ u64::from(process)
}

fn open_quic(
    config: &ServerConfig,
    number: RegionId,
    identity: Identity,
    instance: u64,
) -> Result<(GeoHandle, geo::GeoEvents), BootError> {
    let quic = QuicConfig {
        bind: SocketAddr::new(config.bind, config.quic_port),
        region: config.region.clone(),
        number,
        identity,
        instance,
        limits: QuicLimits {
            congestion: config.replication.congestion,
            compression: config.replication.compression,
            ..QuicLimits::standard()
        },
    };
    GeoHandle::open(quic).map_err(|error| BootError::Storage(error.to_string()))
}
