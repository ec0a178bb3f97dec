//! The host tasks of this node, and the threads that they share with their clients.

use super::host_clients::FromClient;
use super::host_task::{HostContext, HostTask};
use crate::audit::AuditLog;
use crate::clock::Clock;
use crate::config::ServerConfig;
use crate::inbox::Inbox;
use crate::metrics::ServerMetrics;
use crate::node_handle::NodeHandle;
use crate::task;
use api::hosted::HostSpec;
use api::io::ConnId;
use auth::InternalKey;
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
    pub(super) context: Arc<HostContext>,
    /// With an MQTT or AMQP port, it is not the I/O pool, where a storm of clients would delay the heartbeats between nodes.
    pub(crate) pool: Handle,
    threads: Mutex<Option<Runtime>>,
    /// By the id of the host's session.
    running: Mutex<BTreeMap<ConnId, mpsc::Sender<FromClient>>>,
    /// Each task holds a receiver.
    is_stopping: watch::Sender<bool>,
}

impl Hosts {
    pub(crate) fn new(
        config: &ServerConfig,
        (node, io_pool): (&NodeHandle, &Runtime),
        clock: Clock,
        (metrics, audit): (&ServerMetrics, &AuditLog),
        key: Option<InternalKey>,
    ) -> std::io::Result<Arc<Self>> {
        let port = config.mqtt_port.or(config.amqp_port).or(config.tls.mqtt_port).or(config.tls.amqp_port);
        let build = |_| Builder::new_multi_thread().worker_threads(2).thread_name("meridian-svc").enable_all().build();
        let threads = port.map(build).transpose()?;
        let (pool, threads) = (threads.as_ref().unwrap_or(io_pool).handle().clone(), Mutex::new(threads));
        let (node, metrics, audit) = (node.clone(), metrics.clone(), audit.clone());
        let (region, message_bytes_max) = (config.region.to_string(), config.message_bytes_max);
        let context = HostContext { node, clock, metrics, audit, key, region, message_bytes_max };
        let is_stopping = watch::Sender::new(false);
        Ok(Arc::new(Self { context: Arc::new(context), pool, threads, running: Mutex::default(), is_stopping }))
    }

    /// Starts the host whose session the broker has opened, and returns the inbox of that session.
    pub(crate) fn start(self: &Arc<Self>, conn: ConnId, spec: HostSpec) -> Arc<Inbox> {
        let (inbox, is_stopping) = (Inbox::new(), self.is_stopping.subscribe());
        if *is_stopping.borrow() {
            return inbox;
        }
        let (hosts, (sender, clients)) = (Arc::clone(self), mpsc::channel(MESSAGES_MAX));
        self.running().insert(conn, sender);
        let host = HostTask::new(conn, spec, Arc::clone(&inbox), Arc::clone(&self.context));
        task::spawn(&self.pool, "service", async move {
            Box::pin(host.run(clients, is_stopping)).await;
            hosts.running().remove(&conn);
        });
        inbox
    }

    pub(super) fn get(&self, host: ConnId) -> Option<mpsc::Sender<FromClient>> {
        self.running().get(&host).cloned()
    }

    /// Lets all hosts finish their writes, before the node closes its topics.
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

    fn running(&self) -> MutexGuard<'_, BTreeMap<ConnId, mpsc::Sender<FromClient>>> {
        self.running.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
