//! Server startup, in dependency order, and shutdown.

pub(crate) mod format;
mod listeners;
mod options;
mod records;
mod storage;
mod supervisor;

use crate::audit::{AuditLog, AuditThread};
use crate::boot_error::{BootError, io_error};
use crate::certificates::Certificates;
use crate::clock::Clock;
use crate::cluster::startup::{ClusterStartup, LocalNode};
use crate::config::{ConfigError, ServerConfig};
use crate::conn::ConnContext;
use crate::geo::GeoHandle;
use crate::http::Renderer;
use crate::http::pages::Pages;
use crate::http::worker_calls::WorkerCalls;
use crate::issuers::{IssuerClient, Issuers};
use crate::listener::Ports;
use crate::lock::DataLock;
use crate::metrics::{ServerMetrics, metadata, volume};
use crate::node_handle::{NodeHandle, ShardInput};
use crate::protocols::HandlerContext;
use crate::services::Hosts;
use crate::shard::{Executors, Shard};
use crate::spans::{ExporterHandle, FunctionSpans};
use crate::tiered::{self, StoreThreads};
use crate::urls::Urls;
use crate::watch::{ResponseQueue, feed_snapshot, watch};
use crate::workers::hub::Hub;
use crate::{cluster, geo, spans, task};
use admin::{AdminApi, AdminOptions};
use auth::{Authenticator, InternalKey};
use base::{NodeId, RegionId, RegionName, Rng};
use bookie::{Bookie, LedgerListing};
use broker::Broker;
use context::keyring::Keyring;
use context::{BrokerContext, BrokerOptions};
use disk::LogDevice;
use listeners::Listeners;
use meta::{MetaHandle, MetaStore};
use node::{ADMIN_OWNER, Node, Output};
use options::{broker_options, defaults, io_threads, set_cluster_options};
use peer::OwnerThread;
use quic::{Identity, QuicConfig, QuicLimits};
use std::hash::{BuildHasher, RandomState};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;
use storage::{STANDALONE_NODE, bookie_options, lock_data_dir, open_log, open_metadata};
use supervisor::Supervisor;
use tokio::runtime::{Builder, Handle, Runtime};

/// How often the node thread yields to its connections after the node has stopped.
const SHUTDOWN_YIELDS: u32 = 64;

/// A running server.
#[derive(Debug)]
pub struct Server {
    pub region: RegionName,
    pub ports: Ports,
    pub quic: SocketAddr,
    pub data: PathBuf,
    node: NodeHandle,
    thread: JoinHandle<LogDevice>,
    meta: MetaStore,
    pool: Runtime,
    audit: AuditThread,
    last_spans: ExporterHandle,
    worker: Option<Supervisor>,
    hosts: Arc<Hosts>,
    /// Released last, in this order.
    _guards: (StoreThreads, DataLock),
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
        let secrets = (config.authenticator()?, crate::master_key::keyring(&config)?);
        let (issuer_client, offload) = (IssuerClient::of(&config)?, tiered::configure(&config)?);
        let (worker, (lock, dir_state)) = (supervisor::binary(&config)?, lock_data_dir(&config)?);
        let pool = io_threads(&config).map_err(io_error("start threads"))?;
        let name_detected = complete_config(&mut config, &pool)?;
        // The certificate needs the host name resolved above.
        let mut certificates = Certificates::open(&config)?;
        let (clock, listeners) = (Clock::start(), pool.block_on(Listeners::open(&config))?);
        let ((node, inputs), (meta_responses, responses)) = (NodeHandle::channel(), ResponseQueue::channel());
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
        let me = registered.transpose()?.unwrap_or(LocalNode { node: STANDALONE_NODE, incarnation: 0, shared: false });
        pool.block_on(records::publish_own_cluster(&meta, &config, &urls, me.shared, &mut storage.watch.items))?;

        let options = broker_options(&config, &urls, storage.number, me, offload.as_ref());
        let core = broker_context(&config, options, secrets, storage.internal_key.clone(), name_detected);
        let parts = (Broker::new(core, Rng::new(seed).fork("broker")), Bookie::new(me.node, bookie_options(me), log));
        let (mut machines, mut first) = build_node(&config, clock, me.node, parts, &storage.ledgers);
        let clusters = feed_snapshot(&mut machines, clock, &storage.watch, &mut first);
        geo.set_peers(&config.region, &clusters);

        let (metrics, log, audit) = open_audit(&config, clock)?;
        let (spans, last_spans) = spans::start(&config, me.node, &metrics, pool.handle());
        let (store, tier) = tiered::start(offload, &config.region, me.peer_id(), (&meta, &metrics, pool.handle()))?;
        let renderer = Renderer { metrics: metrics.clone(), store, workers: worker_calls(&config, clock, &spans) };
        let hosts = Hosts::new(&config, (&node, &pool), clock, (&metrics, &log), storage.internal_key.clone());
        let hosts = hosts.map_err(io_error("start threads"))?;
        let executors = Executors {
            clock,
            device,
            meta: storage.meta.handle(),
            meta_responses,
            geo: geo.clone(),
            pool: pool.handle().clone(),
            node: node.clone(),
            issuers: Issuers::start(issuer_client, &config, pool.handle(), &node),
            audit: log,
            spans,
            store: renderer.store.clone(),
            hosts: Arc::clone(&hosts),
            peers: startup.as_ref().map(|startup| (Arc::clone(&startup.endpoint), startup.active.clone())),
        };
        let shard = Shard::new(machines, executors, first, metrics.clone());
        let (thread, connections) = spawn_node(shard, inputs, node.clone(), config.message_bytes_max)?;
        task::spawn(pool.handle(), "quic-events", geo::forward_events(geo_events, node.clone(), metrics.clone()));
        let contacts = startup.as_ref().map(|startup| (startup.address_book.clone(), me));
        let view = watch(storage.watch, responses, node.clone(), geo, config.region.clone(), clusters, contacts);
        task::spawn(pool.handle(), "meta-watch", view);
        if let Some(startup) = startup {
            spawn_cluster_tasks(startup, &config, &meta, &connections, pool.handle());
            pool.block_on(cluster::voters::wait_for_voters(&meta, config.node.seed_nodes.len()));
        }
        let context = HandlerContext::new(connections, pool.handle(), pages, renderer, &hosts, &config)?;
        let ports = listeners.serve(certificates.ports().as_ref(), &context);
        spawn_size_monitors(&config, &meta, &metrics, pool.handle());
        task::spawn(pool.handle(), "certificates", certificates.watch(clock, metrics));
        let worker = worker.map(|binary| supervisor::command(binary, &config, &urls, me.node));
        let worker = worker.map(|command| Supervisor::start(command, storage.internal_key, clock, pool.handle()));
        let (region, data, quic, meta, _guards) = (config.region, config.data, urls.quic, storage.meta, (tier, lock));
        Ok(Self { region, ports, quic, data, node, thread, meta, pool, audit, last_spans, worker, hosts, _guards })
    }

    /// The line that reports readiness; scripts wait for it.
    pub fn ready_line(&self) -> String {
        format!("ready region={}{} quic={} data={}", self.region, self.ports, self.quic, self.data.display())
    }

    /// Closes topics, flushes queued writes and stops the threads; waits at most 8 s, after the worker and the hosts have stopped.
    pub fn stop(self) {
        if let Some(worker) = self.worker {
            self.pool.block_on(worker.stop());
        }
        self.pool.block_on(self.hosts.stop());
        self.node.send_blocking(ShardInput::Shutdown);
        let (done, finished) = std::sync::mpsc::sync_channel(1);
        let (thread, audit) = (self.thread, self.audit);
        let waiter = std::thread::Builder::new().name("meridian-stop".to_owned()).spawn(move || {
            if let Ok(device) = thread.join() {
                device.close();
            }
            audit.finish();
            // The receiver is gone if the wait below timed out.
            let _ = done.send(());
        });
        if waiter.is_ok() && finished.recv_timeout(Duration::from_secs(8)).is_err() {
            tracing::warn!("topics did not close within 8 s; exiting anyway: no acknowledged data is lost");
        }
        self.last_spans.wait();
        drop(self.meta);
        self.hosts.stop_threads();
        self.pool.shutdown_timeout(Duration::from_secs(1));
    }
}

/// Returns whether the host name was detected.
fn complete_config(config: &mut ServerConfig, pool: &Runtime) -> Result<bool, ConfigError> {
    config.clamp_message_size();
    let name_detected = config.detect_host(pool);
    config.check().map(|()| name_detected) // The seed node list must contain the resolved name.
}

fn worker_calls(config: &ServerConfig, clock: Clock, spans: &Option<Arc<spans::SpanQueue>>) -> Arc<WorkerCalls> {
    let hub = Hub::new(config.worker.is_enabled(), clock.now().wall_ms);
    Arc::new(WorkerCalls::new(hub, spans.as_ref().map(FunctionSpans::of)))
}

/// Creates the server metrics and starts the audit log, which reports to them.
fn open_audit(config: &ServerConfig, clock: Clock) -> Result<(ServerMetrics, AuditLog, AuditThread), BootError> {
    let metrics = ServerMetrics::new(&config.region).with_process(clock, config.network_gbps);
    let started = AuditLog::start(config, clock, &metrics);
    let (log, thread) = started.map_err(io_error("start the audit log: set [audit] folder, or enabled = false"))?;
    Ok((metrics, log, thread))
}

/// Spawns the tasks that export the size of the metadata and of the data volume.
fn spawn_size_monitors(config: &ServerConfig, meta: &MetaHandle, metrics: &ServerMetrics, pool: &Handle) {
    task::spawn(pool, "metadata-size", metadata::watch(meta.clone(), metrics.clone()));
    task::spawn(pool, "volume", volume::watch(config.data.clone(), metrics.clone()));
}

/// Spawns the background tasks of a multi-node region.
fn spawn_cluster_tasks(
    startup: ClusterStartup,
    config: &ServerConfig,
    meta: &MetaHandle,
    connections: &ConnContext,
    pool: &Handle,
) {
    let (node, load) = (&connections.node, connections.load.clone());
    startup.endpoint.set_owner_thread(OwnerThread::new(connections.thread.clone(), move || load.is_busy()));
    task::spawn(
        &connections.thread,
        "peer-events",
        cluster::events::forward(startup.events, node.clone(), meta.clone()),
    );
    task::spawn(pool, "leadership", cluster::events::forward_leadership(meta.clone(), node.clone()));
    let grace = Duration::from_secs(config.node.voter_grace_s);
    task::spawn(pool, "voters", cluster::voters::manage_voters(meta.clone(), node.clone(), grace));
    let (data, identity) = (config.data.clone(), startup.membership.identity);
    task::spawn(pool, "stamps", cluster::stamps::run(meta.clone(), data, startup.address_book, identity));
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

/// A random cookie; the standard library seeds its hashers with system entropy.
fn random_cookie() -> u64 {
    RandomState::new().hash_one(0) | 1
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
) -> Result<(GeoHandle, tokio::sync::mpsc::Receiver<quic::QuicEvent>), BootError> {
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

/// Builds the context that all parts of the broker share.
fn broker_context(
    config: &ServerConfig,
    options: BrokerOptions,
    secrets: (Authenticator, Keyring),
    internal_key: Option<InternalKey>,
    name_detected: bool,
) -> BrokerContext {
    let (mut authenticator, keyring) = secrets;
    if let Authenticator::On(providers) = &mut authenticator {
        providers.internal = internal_key;
    }
    let clients_stay = name_detected && !options.shared;
    let mut core = BrokerContext::new(options, defaults(config), authenticator, config.authorization());
    core.proxies = config.auth.proxies.clone();
    core.keyring = keyring;
    core.keep_client_address = clients_stay;
    core
}

/// Builds the node from its state machines, and returns its initial effects.
fn build_node(
    config: &ServerConfig,
    clock: Clock,
    node: NodeId,
    (broker, bookie): (Broker, Bookie),
    ledgers: &LedgerListing,
) -> (Node, Vec<Output>) {
    let auth = &config.auth;
    if auth.authorization_enabled && !auth.authenticate_metrics {
        tracing::warn!(
            "/metrics needs no credentials and names all tenants' topics: set authenticate_metrics_endpoint"
        );
    }
    let metrics_roles = auth.authenticate_metrics.then(|| auth.metrics_roles.clone());
    let options = AdminOptions { owner: ADMIN_OWNER, metrics_roles };
    let mut first = Vec::new();
    let mut machines = Node::new(clock.now(), node, broker, bookie, AdminApi::new(options), ledgers, &mut first);
    set_cluster_options(&mut machines, config);
    (machines, first)
}

/// Starts the node thread, whose runtime can also serve connections.
fn spawn_node(
    shard: Shard,
    inputs: tokio::sync::mpsc::Receiver<ShardInput>,
    node: NodeHandle,
    message_bytes_max: u32,
) -> Result<(JoinHandle<LogDevice>, ConnContext), BootError> {
    let runtime = Builder::new_current_thread().enable_all().build().map_err(io_error("start the node thread"))?;
    let context = ConnContext { node, thread: runtime.handle().clone(), load: shard.load(), message_bytes_max };
    let run = async move {
        let device = Box::pin(shard.run(inputs)).await;
        // Let the connections served here move back to the pool with their unsent data.
        for _ in 0..SHUTDOWN_YIELDS {
            tokio::task::yield_now().await;
        }
        device
    };
    let thread = std::thread::Builder::new()
        .name("meridian-node".to_owned())
        .spawn(move || runtime.block_on(run))
        .map_err(io_error("start the node thread"))?;
    Ok((thread, context))
}
