//! The host tasks of this node, and the threads that they share with their clients.

use super::host_clients::FromClient;
use super::host_task::{HostContext, HostTask};
use crate::audit::AuditLog;
use crate::clock::Clock;
use crate::config::ServerConfig;
use crate::inbox::Inbox;
use crate::metrics::ServerMetrics;
use crate::node_handle::NodeHandle;
use crate::shard_set::ShardSet;
use crate::task;
use api::hosted::HostSpec;
use api::io::ConnId;
use auth::InternalKey;
use base::NodeId;
use std::collections::BTreeMap;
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
    running: Mutex<BTreeMap<(usize, ConnId), mpsc::Sender<FromClient>>>,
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
        let (pool, threads) = (threads.as_ref().unwrap_or(io_pool).handle().clone(), Mutex::new(threads));
        let (shards, metrics, audit) = (shards.clone(), metrics.clone(), audit.clone());
        let (region, message_bytes_max) = (config.region.to_string(), config.message_bytes_max);
        let context = HostContext { clock, metrics, audit, key, region, message_bytes_max };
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

    /// Starts the host whose session the broker has opened, and returns the inbox of that session.
    pub(crate) fn start(self: &Arc<Self>, shard: usize, conn: ConnId, spec: HostSpec) -> Arc<Inbox> {
        let (inbox, is_stopping) = (Inbox::new(), self.is_stopping.subscribe());
        if *is_stopping.borrow() {
            return inbox;
        }
        let (hosts, (sender, clients)) = (Arc::clone(self), mpsc::channel(MESSAGES_MAX));
        self.running().insert((shard, conn), sender);
        let host =
            HostTask::new(self.shards.all()[shard].clone(), conn, spec, Arc::clone(&inbox), Arc::clone(&self.context));
        task::spawn(&self.pool, "service", async move {
            Box::pin(host.run(clients, is_stopping)).await;
            hosts.running().remove(&(shard, conn));
        });
        inbox
    }

    /// The index and the handle of `owner`, if it is a shard of this node.
    pub(super) fn local_shard(&self, owner: NodeId) -> Option<(usize, NodeHandle)> {
        let handle = self.shards.all().get(owner.shard_index()).filter(|_| owner.node() == self.node)?;
        Some((owner.shard_index(), handle.clone()))
    }

    pub(super) fn get(&self, shard: usize, host: ConnId) -> Option<mpsc::Sender<FromClient>> {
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

    fn running(&self) -> MutexGuard<'_, BTreeMap<(usize, ConnId), mpsc::Sender<FromClient>>> {
        self.running.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
