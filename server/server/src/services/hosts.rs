//! The host tasks of this node, and the threads that they share with their clients.

use super::host_task::{ClientMessage, HostContext, HostDriver, metric_prefix};
use crate::audit::AuditLog;
use crate::clock::Clock;
use crate::config::ServerConfig;
use crate::cpu::Pool;
use crate::metrics::ServerMetrics;
use crate::shard_set::ShardSet;
use crate::task;
use api::hosted::{HostSpec, ServiceId};
use api::io::ConnId;
use auth::InternalKey;
use base::NodeId;
use node::tasks::Inbox;
use node::tasks::service::{HostOptions, HostTask};
use std::collections::BTreeMap;
use std::hash::{BuildHasher, RandomState};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::runtime::{Builder, Handle, Runtime};
use tokio::sync::{mpsc, watch};

/// Messages of local clients that may wait for a host.
const MESSAGES_MAX: usize = 4096;
const STOP_TIME_MAX: Duration = Duration::from_secs(2);

#[derive(Debug)]
pub(crate) struct Hosts {
    node: NodeId,
    pub(super) shards: ShardSet,
    pub(super) context: Arc<HostContext>,
    /// With an MQTT or AMQP port, it is not the I/O pool, where a storm of clients would delay the heartbeats between nodes.
    pub(crate) pool: Handle,
    threads: Mutex<Option<Runtime>>,
    /// By the shard and the id of the host's session.
    running: Mutex<BTreeMap<(usize, ConnId), mpsc::Sender<ClientMessage>>>,
    /// The task of each host and of each forwarded client holds a receiver.
    pub(super) is_stopping: watch::Sender<bool>,
}

impl Hosts {
    pub(crate) fn new(
        config: &ServerConfig,
        (node, shards, io_pool): (NodeId, &ShardSet, &Runtime),
        clock: Clock,
        (metrics, audit): (&ServerMetrics, &AuditLog),
        key: Option<InternalKey>,
    ) -> std::io::Result<Arc<Self>> {
        let port = config.mqtt_port.or(config.amqp_port).or(config.tls.mqtt_port).or(config.tls.amqp_port);
        let count = config.resources().service_threads;
        let build =
            |_| Builder::new_multi_thread().worker_threads(count).thread_name("meridian-svc").enable_all().build();
        let threads = port.map(build).transpose()?;
        let pool = threads.as_ref().unwrap_or(io_pool).handle().clone();
        let threads = Mutex::new(threads);
        let shards = shards.clone();
        let metrics = metrics.clone();
        let audit = audit.clone();
        let region = config.region.to_string();
        let message_bytes_max = config.message_bytes_max;
        let context =
            HostContext { clock, metrics, audit, options: Arc::new(HostOptions { key, region, message_bytes_max }) };
        let is_stopping = watch::Sender::new(false);
        Ok(Arc::new(Self {
            node,
            shards,
            context: Arc::new(context),
            pool,
            threads,
            running: Mutex::default(),
            is_stopping,
        }))
    }

    /// Starts the host whose session the broker has opened.
    pub(crate) fn start(self: &Arc<Self>, shard: usize, conn: ConnId, spec: HostSpec, inbox: Arc<Inbox>) {
        let is_stopping = self.is_stopping.subscribe();
        if *is_stopping.borrow() {
            return;
        }
        let hosts = Arc::clone(self);
        let (sender, clients) = mpsc::channel(MESSAGES_MAX);
        self.running().insert((shard, conn), sender);
        // The standard library seeds its hashers with system entropy.
        let context = Arc::clone(&self.context);
        let seed = RandomState::new().hash_one(conn);
        let task = HostTask::new(context.clock.now(), conn, spec, inbox, Arc::clone(&context.options), seed);
        let host = HostDriver { task, node: self.shards.all()[shard].clone(), context, clients, is_stopping };
        task::spawn(&self.pool, "service", async move {
            let cpu = Arc::clone(&host.node.cpu);
            let inbox = Arc::clone(host.task.inbox());
            cpu.run_task(Pool::Services, host.context.clock, &inbox, Box::pin(host.run())).await;
            hosts.running().remove(&(shard, conn));
        });
    }

    /// Removes the gauges of an evicted service, which has no shards.
    pub(crate) fn forget(&self, service: &ServiceId) {
        let namespace = service.namespace.to_string();
        self.context.metrics.remove(&metric_prefix(service), &[("namespace", &namespace)]);
    }

    pub(super) fn shard_ids(&self) -> Vec<NodeId> {
        (0..self.shards.all().len()).map(|index| self.node.shard(index)).collect()
    }

    pub(super) fn get(&self, shard: usize, host: ConnId) -> Option<mpsc::Sender<ClientMessage>> {
        self.running().get(&(shard, host)).cloned()
    }

    /// Lets all hosts finish their writes, and those of other nodes close the forwarded clients, before the node closes its topics.
    pub(crate) async fn stop(&self) {
        self.is_stopping.send_replace(true);
        // A write that is not finished was not acknowledged.
        let _ = tokio::time::timeout(STOP_TIME_MAX, self.is_stopping.closed()).await;
    }

    pub(crate) fn stop_threads(&self) {
        if let Some(threads) = self.threads.lock().unwrap_or_else(PoisonError::into_inner).take() {
            threads.shutdown_background();
        }
    }

    fn running(&self) -> MutexGuard<'_, BTreeMap<(usize, ConnId), mpsc::Sender<ClientMessage>>> {
        self.running.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
