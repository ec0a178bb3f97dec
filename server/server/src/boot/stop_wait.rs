//! The wait between SIGTERM and the shutdown, while the region cannot do without this node (ADR 0066).
//!
//! **Out of scope**  The decision (`admin::cluster::stopping`).

use super::Server;
use crate::config::NodeConfig;
use crate::node_handle::ShardInput;
use crate::signals::Signals;
use crate::{notify, stateful_set};
use admin::StopKind;
use node::Input;
use std::path::PathBuf;
use std::time::Duration;
use tokio::time::Instant;

const RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// If Kubernetes gives no answer for this long, the stop counts as a restart.
const KUBERNETES_WAIT_MAX: Duration = Duration::from_secs(10);

/// The settings of the wait.
#[derive(Debug)]
pub(super) struct StopWait {
    time_max: Duration,
    kubernetes_dir: Option<PathBuf>,
}

impl StopWait {
    pub(super) fn of(config: &NodeConfig) -> Self {
        let can_leave = config.is_multi_node() && config.role.stores();
        let kubernetes_dir = config.kubernetes_dir.clone().filter(|_| can_leave);
        Self { time_max: Duration::from_secs(config.stop_wait_s), kubernetes_dir }
    }
}

impl Server {
    /// Returns when the region permits the stop, after `[node] stop_wait_seconds`, or on SIGINT. The node serves meanwhile.
    pub fn wait_for_region(&self, signals: &Signals) {
        if self.stop_wait.time_max.is_zero() || signals.must_stop_within(Duration::ZERO) {
            return;
        }
        let started = Instant::now();
        let mut kind = None;
        while started.elapsed() < self.stop_wait.time_max {
            // Asked each time, because the StatefulSet may be scaled again during the wait.
            match self.ask_stop_kind() {
                Ok(current) => kind = Some(current),
                Err(reason) if kind.is_none() && started.elapsed() >= KUBERNETES_WAIT_MAX => {
                    tracing::warn!(
                        "cannot ask Kubernetes whether the region is scaled down, so this node stays a member: {reason}"
                    );
                    kind = Some(StopKind::Restart);
                }
                Err(_) => (),
            }
            if let Some(kind) = kind {
                self.shards.first().send_blocking(ShardInput::Node(Input::RequestStop(kind)));
            }
            if signals.must_stop_within(RETRY_INTERVAL) {
                return;
            }
            notify::delaying_stop();
        }
        let seconds = self.stop_wait.time_max.as_secs();
        tracing::warn!(
            "the region still needs this node after {seconds} s ([node] stop_wait_seconds); stopping anyway"
        );
    }

    fn ask_stop_kind(&self) -> Result<StopKind, String> {
        match &self.stop_wait.kubernetes_dir {
            Some(dir) => self.pool.block_on(stateful_set::stop_kind(dir)),
            None => Ok(StopKind::Restart),
        }
    }
}
