//! The host tasks of this node.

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
use tokio::runtime::Handle;
use tokio::sync::{mpsc, watch};

/// Messages of local clients that may wait for a host.
const MESSAGES_MAX: usize = 4096;
const STOP_TIME_MAX: Duration = Duration::from_secs(2);

#[derive(Debug)]
pub(crate) struct Hosts {
    pub(super) context: Arc<HostContext>,
    /// By the id of the host's session.
    running: Mutex<BTreeMap<ConnId, mpsc::Sender<FromClient>>>,
    /// Each task holds a receiver.
    is_stopping: watch::Sender<bool>,
}

impl Hosts {
    pub(crate) fn new(
        config: &ServerConfig,
        node: &NodeHandle,
        clock: Clock,
        (metrics, audit): (&ServerMetrics, &AuditLog),
        key: Option<InternalKey>,
    ) -> Arc<Self> {
        let (node, metrics, audit) = (node.clone(), metrics.clone(), audit.clone());
        let (region, message_bytes_max) = (config.region.to_string(), config.message_bytes_max);
        let context = HostContext { node, clock, metrics, audit, key, region, message_bytes_max };
        let is_stopping = watch::Sender::new(false);
        Arc::new(Self { context: Arc::new(context), running: Mutex::default(), is_stopping })
    }

    /// Starts the host whose session the broker has opened, and returns the inbox of that session.
    pub(crate) fn start(self: &Arc<Self>, conn: ConnId, spec: HostSpec, pool: &Handle) -> Arc<Inbox> {
        let (inbox, is_stopping) = (Inbox::new(), self.is_stopping.subscribe());
        if *is_stopping.borrow() {
            return inbox;
        }
        let (hosts, (sender, clients)) = (Arc::clone(self), mpsc::channel(MESSAGES_MAX));
        self.running().insert(conn, sender);
        let host = HostTask::new(conn, spec, Arc::clone(&inbox), Arc::clone(&self.context));
        task::spawn(pool, "service", async move {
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

    fn running(&self) -> MutexGuard<'_, BTreeMap<ConnId, mpsc::Sender<FromClient>>> {
        self.running.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
