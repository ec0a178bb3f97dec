//! Checks whether this node can use the object store, for its readiness and the placement of bundles (ADR 0066).
//!
//! Requests cost money, so a healthy store is checked only at the start, after a failed request, and when another node's result changes.

use super::{StoreHandle, first_location, has_journals};
use crate::node_handle::{NodeHandle, ShardInput};
use crate::task;
use base::Backoff;
use node::Input;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};

const ATTEMPT_TIME_MAX: Duration = Duration::from_secs(5);
/// Between the two attempts of a check, and the least time after a failed check.
const SHORT_PAUSE: Duration = Duration::from_secs(1);
/// The least time after a check that has passed.
const LONG_PAUSE: Duration = Duration::from_secs(5);
const RETRY: Backoff = Backoff::from_millis(1_000, 30_000);

impl StoreHandle {
    pub(crate) fn request_check(&self) {
        self.check_wanted.notify_one();
    }

    /// Sends the result of each check to the node's first shard.
    pub(crate) async fn watch_access(self, node: NodeHandle) {
        let mut failures = 0;
        loop {
            let mut result = self.attempt().await;
            if result.is_err() {
                sleep(SHORT_PAUSE).await;
                result = self.attempt().await;
            }
            match &result {
                Err(reason) if failures == 0 => tracing::warn!("this node cannot use the object store: {reason}"),
                Ok(()) if failures > 0 => tracing::info!("this node can use the object store again"),
                Ok(()) | Err(_) => (),
            }
            let has_access = result.is_ok();
            if node.send(ShardInput::Node(Input::StoreChecked { has_access })).await.is_err() {
                return;
            }

            if has_access {
                failures = 0;
                sleep(LONG_PAUSE).await;
                self.check_wanted.notified().await;
            } else {
                sleep(SHORT_PAUSE).await;
                // Either a request or the time-out starts the next check.
                let _ = timeout(RETRY.record_failure(&mut failures), self.check_wanted.notified()).await;
            }
        }
    }

    async fn attempt(&self) -> Result<(), String> {
        let Some(store) = self.store.as_ref().map(Arc::clone) else {
            let has_offloaded = matches!(first_location(&self.meta).await, Ok(Some(_)));
            let is_needed = has_offloaded || has_journals(&self.meta).await;
            return if is_needed { Err(super::NO_STORE.to_owned()) } else { Ok(()) };
        };
        let (reply, result) = oneshot::channel();
        // The task goes on after the time-out, so that it deletes its object.
        task::spawn(&self.runtime, "store-access", async move { drop(reply.send(store.check_access().await)) });
        let finished = timeout(ATTEMPT_TIME_MAX, result).await.ok().and_then(Result::ok);
        finished.unwrap_or_else(|| Err(format!("it has not responded within {} s", ATTEMPT_TIME_MAX.as_secs())))
    }
}

impl super::NodeStore {
    /// Serving needs writes and reads. `meridian doctor` also reports the other operations.
    async fn check_access(&self) -> Result<(), String> {
        // A write would create a directory that is not mounted.
        if let Some(markers) = &self.markers {
            return markers.check(&self.bucket).await.map(drop).map_err(|error| error.message);
        }
        let checks = storage_io::tiered::check(self.executor.store(), &self.bucket, &self.probe_directory).await;
        let mut needed = checks.into_iter().filter(|check| ["write", "read"].contains(&check.operation));
        needed.find_map(|check| check.error).map_or(Ok(()), Err)
    }
}
