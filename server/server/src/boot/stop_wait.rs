//! The wait between SIGTERM and the shutdown, while the region cannot do without this node (ADR 0066).
//!
//! **Out of scope**  The decision (`admin::cluster::stopping`).

use super::Server;
use crate::node_handle::ShardInput;
use crate::notify;
use crate::signals::Signals;
use node::Input;
use std::time::Duration;
use tokio::time::Instant;

const RETRY_INTERVAL: Duration = Duration::from_secs(1);

impl Server {
    /// Returns when the region permits the stop, after `[node] stop_wait_seconds`, or on SIGINT. The node serves meanwhile.
    pub fn wait_for_region(&self, signals: &Signals) {
        if self.stop_wait.is_zero() || signals.must_stop_within(Duration::ZERO) {
            return;
        }
        let started = Instant::now();
        while started.elapsed() < self.stop_wait {
            self.shards.first().send_blocking(ShardInput::Node(Input::RequestStop));
            if signals.must_stop_within(RETRY_INTERVAL) {
                return;
            }
            notify::delaying_stop();
        }
        let seconds = self.stop_wait.as_secs();
        tracing::warn!(
            "the region still needs this node after {seconds} s ([node] stop_wait_seconds); stopping anyway"
        );
    }
}
