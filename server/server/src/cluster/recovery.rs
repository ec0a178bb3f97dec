//! The recovery of a region that has lost its majority: finds the survivors, and has one of them take over (ADR 0068).
//!
//! **Invariants**
//! - I1  it is refused while any node reaches a majority, or the nodes that respond could elect a leader.
//! - I2  the survivor with the newest log applies it, so no other survivor has a committed entry that is dropped.
//! - I3  it gives up exactly the nodes that the operator has seen in the preview.
//! - I4  a node that runs and cannot take part is never taken for lost.
//!
//! **Out of scope**  The changes of the metadata (`admin::RecoveryPlan`), the election (`meta`), the former members (`removal`).
//!
//! **Tests**  `chaos/live/python/operations/lost_majority.py`.

use super::calls::{ClusterCall, ClusterResponse, NodeSurvey, decode_response, encode};
use crate::node_identity::NodeIdentity;
use crate::{clock, task};
use admin::{RecoveryPlan, RecoveryReport, RecoveryRequest};
use base::{NodeId, error_text};
use membership::NodeRecord;
use meta::MetaHandle;
use meta_api::{MetaRequest, MetaResponse, RANGE_ITEMS_MAX};
use net::peer::{CallError, PeerEndpoint};
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tenancy::keys::{self, Key};
use tokio::runtime::Handle;
use tokio::sync::{Mutex, oneshot};
use tokio::task::JoinSet;

/// Longer than an election.
const MAJORITY_WAIT: Duration = Duration::from_secs(2);
const SURVEY_TIMEOUT: Duration = Duration::from_secs(5);
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(25);

/// A storage node that responds.
#[derive(Debug)]
struct Survivor {
    address: String,
    survey: NodeSurvey,
}

/// This node's part in a recovery.
pub(crate) struct RegionRecovery {
    meta: MetaHandle,
    endpoint: Arc<PeerEndpoint>,
    data: PathBuf,
    /// Held while this node plans or applies a recovery.
    running: Mutex<()>,
}

impl std::fmt::Debug for RegionRecovery {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("RegionRecovery").finish_non_exhaustive()
    }
}

impl RegionRecovery {
    pub(super) fn new(meta: MetaHandle, endpoint: Arc<PeerEndpoint>, data: PathBuf) -> Self {
        Self { meta, endpoint, data, running: Mutex::new(()) }
    }

    pub(crate) fn meta(&self) -> &MetaHandle {
        &self.meta
    }

    /// Serves an operator's request, on any node of the region. It runs to its end even if the operator disconnects.
    ///
    /// # Errors
    /// Why the region is not recovered.
    pub(crate) async fn run(self: &Arc<Self>, request: RecoveryRequest) -> Result<RecoveryReport, String> {
        let recovery = Arc::clone(self);
        let (reply, outcome) = oneshot::channel();
        task::spawn(&Handle::current(), "region-recovery", async move {
            let _ = reply.send(recovery.coordinate(request).await);
        });
        outcome.await.map_err(|_| "the server is stopping".to_owned())?
    }

    async fn coordinate(&self, request: RecoveryRequest) -> Result<RecoveryReport, String> {
        let survivors = self.find_survivors().await?;
        if let Some((node, _)) = survivors.iter().find(|(_, survivor)| survivor.survey.has_majority) {
            // I1
            return Err(format!(
                "node {node} reaches a majority, so the region needs no recovery; to give up a single node, use `meridian \
                 admin cluster remove-node`"
            ));
        }

        let me = self.meta.status().node;
        // A tie goes to this node, so that the request is not passed back and forth.
        let newest = survivors.iter().max_by_key(|(node, survivor)| (survivor.survey.log_end, **node == me));
        match newest {
            None => Err("no storage node of the region responds: start those that have their disks".to_owned()),
            Some((node, _)) if *node == me => self.take_over(request, survivors.into_keys().collect()).await,
            Some((node, survivor)) => self.forward(*node, &survivor.address, request).await, // I2
        }
    }

    /// The storage nodes that respond, including this one.
    async fn find_survivors(&self) -> Result<BTreeMap<NodeId, Survivor>, String> {
        let me = self.meta.status().node;
        let mut calls = JoinSet::new();
        for (node, address) in self.storage_nodes() {
            let meta = self.meta.clone();
            let endpoint = Arc::clone(&self.endpoint);
            calls.spawn(async move {
                let survey =
                    if node == me { Ok(Some(survey(&meta).await)) } else { ask(&endpoint, node, &address).await };
                (node, address, survey)
            });
        }

        let mut survivors = BTreeMap::new();
        for (node, address, survey) in calls.join_all().await {
            if let Some(survey) = survey? {
                survivors.insert(node, Survivor { address, survey });
            }
        }
        Ok(survivors)
    }

    /// With their peer addresses, as far as this node knows them.
    fn storage_nodes(&self) -> BTreeMap<NodeId, String> {
        let limit = u32::try_from(RANGE_ITEMS_MAX).unwrap_or(u32::MAX);
        let request = MetaRequest::Range { prefix: keys::NODES.to_owned(), after: None, limit };
        let MetaResponse::Range { items, .. } = self.meta.read_local(&request) else { return BTreeMap::new() };
        // A survivor that has restarted at a new address could not record it, but connects to this node.
        let mut connected = self.endpoint.inbound_peers();
        let mut nodes = BTreeMap::new();
        for (key, stored) in items {
            let (Some(Key::Node(node)), Some(record)) = (Key::parse(&key), NodeRecord::decode(&stored.value)) else {
                continue;
            };
            if record.role.stores() {
                nodes.insert(node, connected.remove(&node).unwrap_or(record.peer_address));
            }
        }
        nodes
    }

    async fn forward(&self, node: NodeId, address: &str, request: RecoveryRequest) -> Result<RecoveryReport, String> {
        let call = encode(&ClusterCall::Recover(request));
        let failed =
            |reason: String| format!("node {node} has the newest metadata, and its response is missing: {reason}");
        let result = self.endpoint.call_address(address, call, RECOVERY_TIMEOUT).await;
        let (_, response) = result.map_err(|error| failed(error.to_string()))?;
        match decode_response(&response).map_err(failed)? {
            ClusterResponse::Recovered(outcome) => outcome,
            _ => Err(failed("unexpected response type".to_owned())),
        }
    }

    async fn take_over(
        &self,
        request: RecoveryRequest,
        responding: BTreeSet<NodeId>,
    ) -> Result<RecoveryReport, String> {
        let me = self.meta.status().node;
        let failed = |reason: String| format!("node {me} cannot recover the region: {reason}");
        let _running = self.running.try_lock().map_err(|_| failed("another recovery is in progress".to_owned()))?;
        if self.meta.could_elect(&responding) {
            // I1
            let reason = "a majority of the voters responds, and has not elected a leader yet; try again in a moment";
            return Err(failed(reason.to_owned()));
        }

        let logged = tokio::task::block_in_place(|| self.meta.logged_state()).map_err(failed)?;
        let wall_ms = u64::try_from(clock::system_ms()).unwrap_or(0);
        let plan = tokio::task::block_in_place(|| RecoveryPlan::new(&logged.state, &responding, wall_ms));
        let report = RecoveryReport { last_contact_ms: NodeIdentity::last_written_ms(&self.data), ..plan.report };
        let survivors = report.survivor_ids();
        if !survivors.contains(&me) {
            return Err(failed("it was being removed from the region; stop it, and try again".to_owned()));
        }

        let RecoveryRequest::Apply { survivors: accepted } = request else { return Ok(report) };
        if accepted != survivors {
            return Err(failed("other nodes respond now than in the preview; run the command again".to_owned())); // I3
        }
        self.meta.force_membership(&logged, plan.requests, &survivors).await.map_err(failed)?;

        let lost: Vec<String> = report.lost_nodes.iter().map(|node| node.id.to_string()).collect();
        let topics = report.affected_topics;
        tracing::warn!(
            "the region was recovered without the nodes {}; {topics} topics may have lost data",
            lost.join(", ")
        );
        Ok(RecoveryReport { recovered: true, ..report })
    }
}

pub(super) async fn survey(meta: &MetaHandle) -> NodeSurvey {
    let has_majority = tokio::time::timeout(MAJORITY_WAIT, meta.catch_up()).await.unwrap_or(false);
    NodeSurvey { has_majority, log_end: meta.log_end() }
}

/// `None` if nothing responds at the address, or another node does.
async fn ask(endpoint: &PeerEndpoint, node: NodeId, address: &str) -> Result<Option<NodeSurvey>, String> {
    let standing = endpoint.call_address(address, encode(&ClusterCall::Standing), SURVEY_TIMEOUT).await;
    if !standing.is_ok_and(|(hello, _)| hello.node == Some(node)) {
        return Ok(None);
    }

    // I4
    let unusable =
        |reason: String| format!("node {node} at {address} runs, and cannot take part in a recovery: {reason}");
    match endpoint.call_address(address, encode(&ClusterCall::Survey), SURVEY_TIMEOUT).await {
        Ok((_, response)) => match decode_response(&response).map_err(unusable)? {
            ClusterResponse::Survey(survey) => Ok(Some(survey)),
            _ => Err(unusable("unexpected response type".to_owned())),
        },
        Err(CallError::Failed(reason)) if error_text::is_not_understood(&reason) => {
            Err(unusable("it runs an older version; restart it with this one".to_owned()))
        }
        Err(error) => Err(unusable(error.to_string())),
    }
}
