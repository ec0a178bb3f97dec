//! The leader's side of admission control: checks a batch against the applied state, and gates the marker on the members'
//! versions.
//!
//! **Invariants**
//! - I1  the marker is not proposed while a connected member fails to confirm that it can decode it. An older node that is down
//!   meanwhile stops at that entry until it is upgraded; it never applies it differently.
//!
//! **Out of scope**  The rules (`meta_api::Admission`).
//!
//! **Tests**  `tests/admission.rs`.

use crate::election::leader_tracker::LeaderTracker;
use crate::network::messages::{PeerRequest, PeerResponse};
use crate::state::applied::SharedApplied;
use base::NodeId;
use futures_util::future::join_all;
use meta_api::{Admission, AdmissionPlan, MetaRequest};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use tokio::time::Instant;

const WARN_EVERY: Duration = Duration::from_secs(60);

/// Admission control of one node, used while it leads.
pub(crate) struct AdmissionControl {
    rules: Admission,
    applied: SharedApplied,
    leader_tracker: LeaderTracker,
    warned_at: Mutex<Option<Instant>>,
}

impl AdmissionControl {
    pub(crate) fn new(rules: Admission, applied: SharedApplied, leader_tracker: LeaderTracker) -> Self {
        Self { rules, applied, leader_tracker, warned_at: Mutex::default() }
    }

    /// Decides which requests to reject, and whether to prepend the marker.
    pub(crate) async fn plan(&self, requests: &[MetaRequest]) -> AdmissionPlan {
        let mut plan = self.rules.plan(&self.applied.read().state, requests);
        if plan.needs_marker
            && let Some(node) = self.unsupporting_member().await
        {
            plan.needs_marker = false; // I1
            self.warn(&format!(
                "the metadata store is full and cannot shrink until node {node} is upgraded or stopped"
            ));
        }
        if let Some(reason) = plan.rejections.values().next() {
            self.warn(reason);
        }
        plan
    }

    async fn unsupporting_member(&self) -> Option<NodeId> {
        let members: Vec<NodeId> = self.applied.read().membership.nodes().map(|(node, _)| NodeId(*node)).collect();
        let probe = |node: NodeId| async move {
            match self.leader_tracker.call(node, PeerRequest::SupportsAdmitted).await {
                Ok(PeerResponse::SupportsAdmitted) => None,
                Err(error) if !error.sent => None,
                Ok(_) | Err(_) => Some(node),
            }
        };
        let others = members.into_iter().filter(|node| *node != self.leader_tracker.node());
        join_all(others.map(probe)).await.into_iter().flatten().next()
    }

    fn warn(&self, text: &str) {
        let mut warned_at = self.warned_at.lock().unwrap_or_else(PoisonError::into_inner);
        if warned_at.is_none_or(|at| at.elapsed() >= WARN_EVERY) {
            *warned_at = Some(Instant::now());
            tracing::warn!("{text}");
        }
    }
}
