//! Server startup, in dependency order, and shutdown.

mod executors;
pub(crate) mod format;
mod journals;
mod listeners;
mod options;
mod own_record;
mod records;
mod role;
mod shards;
mod stop_wait;
mod storage;
mod supervisor;
mod waiting;

use crate::audit::AuditThread;
use crate::boot_error::{BootError, io_error};
use crate::certificates::Certificates;
use crate::clock::Clock;
use crate::clock_sync::ClockSync;
use crate::cluster::handler::ClusterHandler;
use crate::cluster::stamps::Stamps;
use crate::cluster::startup::{ClusterStartup, LocalNode};
use crate::config::{ConfigError, ServerConfig};
use crate::conn::ConnContext;
use crate::geo::GeoHandle;
use crate::http::forwarding::Forwarder;
use crate::http::pages::Pages;
use crate::issuers::IssuerClient;
use crate::listener::Ports;
use crate::lock::DataLock;
use crate::metrics::{ServerMetrics, metadata, saturation, volume};
use crate::node_handle::ShardInput;
use crate::node_identity::random_cookie;
use crate::protocols::{HandlerContext, ShardAccess};
use crate::shard_set::ShardSet;
use crate::urls::Urls;
use crate::view_sync::ViewSync;
use crate::watch::{NodeWatchers, ResponseQueue, feed_snapshot, watch};
use crate::{cluster, emptied, geo, memory, task, tiered};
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
use stop_wait::StopWait;
use storage::{STANDALONE_NODE, disk_set, first_log_file, lock_data_dir, open_log, open_metadata};
use supervisor::Supervisor;
use tokio::runtime::{Handle, Runtime};

const STANDALONE: LocalNode =
    LocalNode { node: STANDALONE_NODE, incarnation: 0, shared: false, role: membership::NodeRole::All };

/// How long a shutdown waits for the shards to close their topics, and for the audit log.
const CLOSE_TIME_MAX: Duration = Duration::from_secs(8);

/// A running server.
#[derive(Debug)]
pub struct Server {
    pub region: RegionName,
    pub ports: Ports,
    pub quic: SocketAddr,
    pub data: PathBuf,
    /// The ports of the shards after the first.
    shard_ports: Vec<Ports>,
    stop_wait: StopWait,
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
        // 1. Configuration. These checks come before the data directory is created or changed.
        config.check()?;
        crate::stateful_set::check_single_pod(&config.node)?;
        let secrets = shards::load_secrets(&config)?;
        let issuer_client = IssuerClient::of(&config)?;
        let offload = tiered::configure(&config)?;
        let worker_binary = supervisor::binary(&config)?;

        // 2. The data directory. The lock is declared before all that uses the directory, so a failed start releases it last.
        let (lock, dir_state) = lock_data_dir(&config)?;

        // 3. Addresses. The certificate names the host, so the host is resolved first. The ports are bound now and served last: a port
        // that is in use fails the start before the node joins its region, and the URLs need the numbers of freely chosen ports.
        let pool = io_threads(&config).map_err(io_error("start threads"))?;
        let name_detected = complete_config(&mut config, &pool)?;
        let mut certificates = Certificates::open(&config)?;
        let clock = Clock::start();
        let listeners = pool.block_on(Listeners::open(&config))?;

        // 4. The message log. Its events wait in the channel of shard 0 until that thread starts. It opens before the metadata, so that
        // a standalone node notices missing metadata before it creates any (`data_dir` I2).
        let (shards, inputs) = ShardSet::channels(secrets.len());
        let (disks, logs) = open_log(&config, dir_state, shards.first().clone())?;

        // 5. Identity and membership. The nodes of a region authenticate each other with the region's certificate.
        let identity = load_identity(&config)?;
        certificates.add_region(identity.clone(), config.region.clone(), identity_dir(&config));
        let seed = seed_of(clock.now().wall_ms, std::process::id());
        let mut cluster = None;
        let mut recovery_ports = None;
        if config.node.is_multi_node() {
            // The majority may be lost for good, so the HTTP ports say why the node waits, and serve `cluster recover`.
            let handler = Arc::new(ClusterHandler::new(config.region.clone(), config.node.role));
            let tls = certificates.ports();
            recovery_ports = Some(waiting::serve(&config, &listeners, tls.as_ref(), &handler, pool.handle())?);
            let joining = ClusterStartup::start(&config, &identity, handler, random_cookie(), dir_state);
            cluster = Some(pool.block_on(joining)?);
        }

        // 6. The metadata store. In a multi-node region it needs the node id and the peer connections, and waits for a leader. The
        // bookie builds its index meanwhile.
        let node = cluster.as_ref().map_or(STANDALONE.node, |cluster| cluster.membership.node);
        let bookie_config = config.clone();
        let bookie = pool.spawn_blocking(move || disk_set(&bookie_config, node, logs));
        let (mut storage, topics) = pool.block_on(open_metadata(&config, &identity, cluster.as_mut()))?;
        drop(recovery_ports);
        if cluster.is_none() {
            dir_state.check_log_present(&config, storage.ledgers.known.len())?;
            // The ledgers of the storage class `object` do not wait for that file by themselves.
            if config.offload.has_store() {
                pool.block_on(first_log_file(&config));
            }
        }
        let meta = storage.meta.handle();

        // 7. Registration. QUIC needs the region's number from the metadata, the node's record needs all its URLs, and the region's
        // record is built from the nodes' records.
        let (geo, geo_events) = pool.block_on(async { open_quic(&config, storage.number, identity.clone(), seed) })?;
        let urls = Urls::of(&config, listeners.ports.clone(), geo.local_addr());
        let me = match &mut cluster {
            Some(cluster) => {
                pool.block_on(cluster.register(&meta, &config, |record| urls.write_to(record, &config)))?
            }
            None => STANDALONE,
        };
        let own = own_record::OwnRecord { config: config.clone(), urls: urls.clone(), identity, shared: me.shared };
        pool.block_on(records::publish_own_cluster(&meta, &own, Some(&mut storage.watch.items)))?;

        // 8. The state machines. A wrong clock would expire messages early, so the clocks are compared before any topic can load.
        // Each shard gets the snapshot of the metadata as its first input.
        let clock_sync = pool.block_on(ClockSync::start(cluster.as_ref()));
        let options = broker_options(&config, &urls, storage.number, me, offload.as_ref());
        let (brokers, accounts) =
            shards::brokers(&config, &options, secrets, storage.internal_key.as_ref(), name_detected, seed);
        let bookie = pool.block_on(bookie).map_err(|error| BootError::Storage(error.to_string()))?;
        let mut nodes = shards::nodes(&config, clock.now(), brokers, bookie, &storage);
        let regions = feed_snapshot(&mut nodes, clock, &storage.watch, &topics);
        drop(topics);
        geo.set_peers(&config.region, &regions);

        // 9. The shards' threads, after all that executes their effects.
        let (meta_responses, responses) = ResponseQueue::channel();
        let parts =
            Parts { clock, me, shards: shards.clone(), geo: geo.clone(), meta_responses, issuer_client, offload };
        let (executors, renderer, background) = executors::start(&config, &pool, &storage, cluster.as_ref(), parts)?;
        let metrics = renderer.metrics.clone();
        let (threads, connections) = ShardThreads::spawn(nodes, inputs, &executors, disks, &metrics)?;

        // 10. The tasks that feed the shards: events of other regions, changes of the metadata, and events of other nodes.
        let quic_events = geo::forward_events(geo_events, shards.first().clone(), metrics.clone());
        task::spawn(pool.handle(), "quic-events", quic_events);
        task::spawn(pool.handle(), "clock-sync", clock_sync.run(metrics.clone()));
        let watchers = cluster.as_ref().map(|cluster| NodeWatchers {
            address_book: cluster.address_book.clone(),
            me,
            on_role: format::roles_hook(&config.data),
        });
        let changes = watch(storage.watch, responses, shards.clone(), geo, config.region.clone(), regions, watchers);
        task::spawn(pool.handle(), "meta-watch", changes);
        task::spawn(pool.handle(), "own-record", own.keep_current(meta.clone()));
        task::spawn(pool.handle(), "data-format", format::watch_for_copies(meta.clone(), config.data.clone()));
        let creates_public_default = config.create_defaults && config.create_public_default;
        let protected = emptied::keep_list(meta.clone(), identity_dir(&config), creates_public_default);
        task::spawn(pool.handle(), "protected-namespaces", protected);

        let peers = cluster.as_ref().map(|cluster| Arc::clone(&cluster.endpoint));
        let call_handler = cluster.as_ref().map(|cluster| Arc::clone(&cluster.handler));
        let mut stamps = None;
        let mut view = ViewSync::default();
        if let Some(cluster) = cluster {
            // Stamps reveal a stale copy of a disk. A broker stores nothing, and joins as a new node at each start.
            if config.node.role.stores() {
                stamps = Some(Stamps::start(&meta, &config.data, &cluster, pool.handle()));
            }
            task::spawn(pool.handle(), "store-checks", executors.store.clone().watch_access(shards.first().clone()));
            let handler = Arc::clone(&cluster.handler);
            spawn_cluster_tasks(cluster, &config, &meta, &shards, &connections, pool.handle());

            // While founders are missing, ledgers would get too few replicas. So clients and joining brokers wait for the voters.
            pool.block_on(cluster::voters::wait_for_voters(&meta, config.node.seed_nodes.len(), me));
            handler.set_ready();
            view = ViewSync::start(meta.clone(), executors.meta_responses.clone(), pool.handle());
        }

        // 11. Clients.
        let forwarder = Arc::new(Forwarder::new(shards.first().clone(), renderer.clone(), view.clone(), peers));
        if let Some(handler) = call_handler {
            handler.set_forwarder(&forwarder);
        }
        let access = ShardAccess { shards: &shards, connections, ports: &listeners.ports, view, forwarder };
        let context = HandlerContext::new(access, pool.handle(), pages, renderer, &background.hosts, &config);
        let mut shard_ports = listeners.serve(certificates.ports().as_ref(), &context);
        let ports = shard_ports.remove(0);

        // 12. Monitors and reloads, and the worker, which is a client of the ports above.
        spawn_size_monitors(&config, &shards, accounts, &meta, &metrics, pool.handle());
        spawn_password_reload(&config, &shards, pool.handle());
        task::spawn(pool.handle(), "certificates", certificates.watch(clock, metrics));
        let mut worker = None;
        if let Some(binary) = worker_binary {
            let command = supervisor::command(binary, &config, &urls, me.node);
            worker = Some(Supervisor::start(command, storage.internal_key, clock, pool.handle()));
        }

        Ok(Self {
            region: config.region,
            ports,
            quic: urls.quic,
            data: config.data,
            shard_ports,
            stop_wait: StopWait::of(&config.node),
            shards,
            threads,
            meta: storage.meta,
            pool,
            tasks: Tasks { worker, stamps },
            background,
            _lock: lock,
        })
    }

    /// The line that reports readiness; scripts wait for it.
    pub fn ready_line(&self) -> String {
        let mut ports = self.ports.to_string();
        for (shard, Ports(own)) in (1..).zip(&self.shard_ports) {
            ports.extend(own.iter().map(|(key, address)| format!(" shard{shard}_{key}={address}")));
        }
        format!("ready region={}{ports} quic={} data={}", self.region, self.quic, self.data.display())
    }

    /// Closes topics, flushes queued writes and stops the threads.
    pub fn stop(self) {
        // The worker and the hosts of MQTT and AMQP are clients of the shards, and finish their writes while the topics are open.
        if let Some(worker) = self.tasks.worker {
            self.pool.block_on(worker.stop());
        }
        self.pool.block_on(self.background.hosts.stop());

        for shard in self.shards.all() {
            shard.send_blocking(ShardInput::Shutdown);
        }
        wait_for_shards(self.threads, self.background.audit);

        // The last stamp must follow the node's last acknowledgement.
        if let Some(stamps) = self.tasks.stamps {
            self.pool.block_on(stamps.finish());
        }
        self.background.last_spans.wait();

        // Closing topics and the stamp write to the metadata store, and all of the above runs tasks on the pool.
        drop(self.meta);
        self.background.hosts.stop_threads();
        self.pool.shutdown_timeout(Duration::from_secs(1));
    }
}

/// Waits at most [`CLOSE_TIME_MAX`]. Joining a thread has no timeout, so another thread does it.
fn wait_for_shards(threads: ShardThreads, audit: AuditThread) {
    let (done, finished) = std::sync::mpsc::sync_channel(1);
    let waiter = std::thread::Builder::new().name("meridian-stop".to_owned()).spawn(move || {
        threads.join();
        // The shards write audit events until they exit.
        audit.finish();
        // The receiver is gone if the wait below timed out.
        let _ = done.send(());
    });
    if waiter.is_err() {
        return;
    }
    if finished.recv_timeout(CLOSE_TIME_MAX).is_err() {
        let seconds = CLOSE_TIME_MAX.as_secs();
        tracing::warn!("topics did not close within {seconds} s; exiting anyway: no acknowledged data is lost");
    }
}

/// Returns whether the host name was detected.
fn complete_config(config: &mut ServerConfig, pool: &Runtime) -> Result<bool, ConfigError> {
    config.clamp_message_size();
    let name_detected = config.detect_host(pool);
    // The seed node list must contain the resolved name.
    config.check()?;
    Ok(name_detected)
}

/// Spawns the task that reloads the password file when it changes.
fn spawn_password_reload(config: &ServerConfig, shards: &ShardSet, pool: &Handle) {
    let Some(path) = &config.auth.basic_file else { return };
    let Some(loaded) = &config.auth.basic_users else { return };
    // A pipe can be read only once.
    if path.is_file() {
        task::spawn(pool, "passwords", crate::passwords::watch(path.clone(), loaded.clone(), shards.clone()));
    }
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
    task::spawn(pool, "limits", crate::metrics::limits::export(accounts.clone(), metrics.clone()));
    task::spawn(pool, "memory", memory::watch(resources, shards.clone(), accounts, metrics.clone()));
    task::spawn(pool, "history", crate::sampler::sample(shards.first().clone()));
    task::spawn(pool, "metadata-size", metadata::watch(meta.clone(), config.metadata_limit_bytes(), metrics.clone()));
    volume::spawn(config, metrics, pool);
}

/// Spawns the background tasks of a multi-node region.
fn spawn_cluster_tasks(
    startup: ClusterStartup,
    config: &ServerConfig,
    meta: &MetaHandle,
    shards: &ShardSet,
    connections: &[ConnContext],
    pool: &Handle,
) {
    // While it is not busy, the thread of shard 0 reads the peer connections that carry few, small frames.
    let ConnContext { thread, load, .. } = connections[0].clone();
    startup.endpoint.set_owner_thread(OwnerThread::new(thread, move || load.is_busy()));

    for (index, (events, shard)) in startup.events.into_iter().zip(connections).enumerate() {
        // All shards learn of a change of connectivity, and one reports it to the metadata store.
        let reporter = if index == 0 { Some(meta.clone()) } else { None };
        task::spawn(&shard.thread, "peer-events", cluster::events::forward(events, shard.node.clone(), reporter));
    }

    task::spawn(pool, "leadership", cluster::events::forward_leadership(meta.clone(), shards.clone()));
    let grace = Duration::from_secs(config.node.voter_grace_s);
    task::spawn(pool, "voters", cluster::voters::manage_voters(meta.clone(), shards.clone(), grace, config.node.role));
    if let Some(dir) = config.node.kubernetes_dir.clone() {
        task::spawn(pool, "scale-down", cluster::scale_down::watch(meta.clone(), dir));
    } else if config.node.role.stores() {
        for address in &config.node.join {
            let peers = Arc::clone(&startup.endpoint);
            let announcing = cluster::survivors::announce_recovered_region(meta.clone(), peers, address.clone());
            task::spawn(pool, "announce-region", announcing);
        }
    }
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
