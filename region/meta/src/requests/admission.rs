//! The leader's side of admission control: checks a batch against the applied state, and gates the marker and the raised
//! limit on the members' versions.
//!
//! **Invariants**
//! - I1  the marker is not proposed while a connected member fails to confirm that it can decode it. An older node that is down
//!   meanwhile stops at that entry until it is upgraded; it never applies it differently.
//! - I2  the raised limit does not apply while a connected member would hold the whole state in memory, and would refuse all
//!   growth as the leader. No member is asked once the state is larger than such a leader lets it become.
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
use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use tokio::time::Instant;

const WARN_EVERY: Duration = Duration::from_secs(60);
/// How long the result of asking the members about a large state is used.
const PROBE_EVERY: Duration = Duration::from_secs(10);
/// Writes wait for the members' responses.
const PROBE_WAIT_MAX: Duration = Duration::from_secs(1);

/// What the members have said about a large state.
#[derive(Default)]
struct LargeStateSupport {
    confirmed: BTreeSet<NodeId>,
    /// When the others were asked, and a connected one that did not confirm.
    last_probe: Option<(Instant, Option<NodeId>)>,
}

/// Admission control of one node, used while it leads.
pub(crate) struct AdmissionControl {
    rules: Admission,
    raised_rules: Option<Admission>,
    support: tokio::sync::Mutex<LargeStateSupport>,
    applied: SharedApplied,
    leader_tracker: LeaderTracker,
    warned_at: Mutex<Option<Instant>>,
}

impl AdmissionControl {
    pub(crate) fn new(
        rules: Admission,
        raised_limit: Option<u64>,
        applied: SharedApplied,
        leader_tracker: LeaderTracker,
    ) -> Self {
        let raised_rules = raised_limit.map(|limit| rules.raised_to(limit));
        Self {
            rules,
            raised_rules,
            support: tokio::sync::Mutex::default(),
            applied,
            leader_tracker,
            warned_at: Mutex::default(),
        }
    }

    /// Decides which requests to reject, and whether to prepend the marker.
    pub(crate) async fn plan(&self, requests: &[MetaRequest]) -> AdmissionPlan {
        let plan = match self.plan_with_raised_limit(requests).await {
            Some(plan) => plan,
            None => self.plan_with_basic_limit(requests).await,
        };
        if let Some(reason) = plan.rejections.values().next() {
            self.warn(reason);
        }
        plan
    }

    /// `None` if the raised limit does not apply (I2).
    async fn plan_with_raised_limit(&self, requests: &[MetaRequest]) -> Option<AdmissionPlan> {
        let plan = self.raised_rules?.plan(&self.applied.read().state, requests);
        // A plan without the marker stays below the basic limit.
        let needs_support = plan.needs_marker && self.applied.read().state.bytes() <= self.rules.bytes_max;
        if needs_support && let Some(node) = self.member_without_large_state().await {
            let limit = self.rules.growth_bytes_max >> 20;
            self.warn(&format!(
                "the metadata store is limited to {limit} MiB until node {node} is upgraded or stopped"
            ));
            return None;
        }
        Some(plan)
    }

    async fn plan_with_basic_limit(&self, requests: &[MetaRequest]) -> AdmissionPlan {
        let mut plan = self.rules.plan(&self.applied.read().state, requests);
        if plan.needs_marker
            && let Some(node) = self.member_without_marker().await
        {
            plan.needs_marker = false; // I1
            self.warn(&format!(
                "the metadata store is full and cannot shrink until node {node} is upgraded or stopped"
            ));
        }
        plan
    }

    async fn member_without_large_state(&self) -> Option<NodeId> {
        let mut support = self.support.lock().await;
        if let Some((_, older)) = support.last_probe.filter(|(at, _)| at.elapsed() < PROBE_EVERY) {
            return older;
        }
        let probe = |node: NodeId| async move {
            let call = self.leader_tracker.call(node, PeerRequest::SupportsLargeState);
            (node, tokio::time::timeout(PROBE_WAIT_MAX, call).await)
        };
        let mut unconfirmed = self.other_members();
        unconfirmed.retain(|node| !support.confirmed.contains(node));
        let mut older = None;
        for (node, response) in join_all(unconfirmed.into_iter().map(probe)).await {
            match response {
                Ok(Ok(PeerResponse::SupportsLargeState)) => drop(support.confirmed.insert(node)),
                Ok(Err(error)) if !error.sent => (),
                Ok(_) | Err(_) => older = Some(node),
            }
        }
        support.last_probe = Some((Instant::now(), older));
        older
    }

    async fn member_without_marker(&self) -> Option<NodeId> {
        let probe = |node: NodeId| async move {
            match self.leader_tracker.call(node, PeerRequest::SupportsAdmitted).await {
                Ok(PeerResponse::SupportsAdmitted) => None,
                Err(error) if !error.sent => None,
                Ok(_) | Err(_) => Some(node),
            }
        };
        join_all(self.other_members().into_iter().map(probe)).await.into_iter().flatten().next()
    }

    fn other_members(&self) -> Vec<NodeId> {
        let applied = self.applied.read();
        let members = applied.membership.nodes().map(|(node, _)| NodeId(*node));
        members.filter(|node| *node != self.leader_tracker.node()).collect()
    }

    fn warn(&self, text: &str) {
        let mut warned_at = self.warned_at.lock().unwrap_or_else(PoisonError::into_inner);
        if warned_at.is_none_or(|at| at.elapsed() >= WARN_EVERY) {
            *warned_at = Some(Instant::now());
            tracing::warn!("{text}");
        }
    }
}
