//! Collection of status from all nodes of a running region, concurrently; an unresponsive node does not hide the others.

use client::access::Security;
use client::clock;
use client::exit::Failure;
use client::node::NodeClient;
use futures_util::future::join_all;
use parity::GeoStatus;
use serde::Deserialize;
use server::preflight::StoreReport;
use std::collections::BTreeMap;

pub(crate) const STATUS: &str = "/admin/v2/cluster/status";
pub(crate) const METRICS: &str = "/metrics?nodeOnly=true";
const METRICS_WITH_STANDBYS: &str = "/metrics?nodeOnly=true&standbys=true";
const STORE: &str = "/admin/v2/meridian/offload-store";
const DAMAGED: &str = "/admin/v2/meridian/damaged-topics";
const LOSSES: &str = "/admin/v2/meridian/recorded-losses";
const POLICIES: &str = "/admin/v2/meridian/policies-without-effect";

#[derive(Clone, Debug, Default, Deserialize)]
pub(crate) struct Status {
    pub(crate) region: String,
    pub(crate) nodes: Vec<Member>,
}

/// A node, as seen by the first node contacted.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(crate) struct Member {
    pub(crate) id: u64,
    pub(crate) up: bool,
    /// `broker`, `storage` or `all`; empty from older versions.
    pub(super) role: String,
    pub(super) draining: bool,
    pub(super) awaits_stop: bool,
    /// Why `/readyz` fails.
    pub(super) not_ready: Option<String>,
    /// The node that has taken its address.
    pub(super) replaced_by: Option<u64>,
    pub(super) disk_full: bool,
    /// `leader`, `voter`, `learner` or `none`.
    pub(super) metadata: String,
    pub(super) http_url: String,
    pub(super) https_url: Option<String>,
    /// Empty for a node with one shard.
    pub(super) shards: Vec<Shard>,
}

#[derive(Clone, Debug, Deserialize)]
pub(super) struct Shard {
    pub(super) active: bool,
}

/// One node's responses, or their errors.
#[derive(Clone, Debug)]
pub(super) struct NodeReport {
    /// None from a node of an older version.
    pub(super) damaged: Vec<DamagedTopic>,
    /// Whether it stored a message and read it back.
    pub(super) probe: Result<(), String>,
    pub(super) metrics: Result<String, String>,
    pub(super) survey: Result<GeoStatus, String>,
    /// `None`: it has no object store.
    pub(super) store: Result<Option<StoreReport>, String>,
    /// This machine's clock before and after the survey request.
    pub(super) sampled_ms: (u64, u64),
}

#[derive(Deserialize)]
struct StoreResponse {
    store: Option<StoreReport>,
}

/// A stored policy that has no effect.
#[derive(Clone, Debug, Deserialize)]
pub(super) struct UnusedPolicy {
    pub(super) warning: String,
    /// Namespaces and topics that have it.
    pub(super) count: u64,
    pub(super) examples: Vec<String>,
}

#[derive(Deserialize)]
struct Listing<T> {
    topics: Vec<T>,
}

/// A topic whose lost data is not given up.
#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct DamagedTopic {
    pub(super) topic: String,
    pub(super) first_loss: base::Loss,
}

/// A topic that has given up lost data.
#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct RecordedLoss {
    pub(super) topic: String,
    pub(super) ranges: u64,
    pub(super) recorded_ms: u64,
}

/// The input of the checks in `health`.
#[derive(Clone, Debug)]
pub(crate) struct Facts {
    pub(crate) status: Status,
    /// For each node recorded as up; an error if it did not respond at all.
    pub(super) reports: BTreeMap<u64, Result<NodeReport, String>>,
    /// An error from a node of an older version, for example.
    pub(super) unused_policies: Result<Vec<UnusedPolicy>, String>,
    /// Likewise.
    pub(super) recorded_losses: Result<Vec<RecordedLoss>, String>,
    pub(super) now_ms: u64,
}

impl Status {
    /// The client for a node. A single node is reached at the given address, since its own may be internal.
    pub(crate) fn client_for(&self, member: &Member, first: &NodeClient) -> Result<NodeClient, Failure> {
        match (self.nodes.len(), first.security, &member.https_url) {
            (1, ..) => Ok(first.clone()),
            (_, Security::Tls, Some(url)) => first.other(url),
            _ => first.other(&member.http_url),
        }
    }
}

impl Facts {
    /// Why a node did not respond.
    pub(crate) fn unreachable_reason(&self, member: &Member) -> Option<String> {
        self.reports
            .get(&member.id)
            .map_or_else(|| Some("it is down".to_owned()), |result| result.as_ref().err().cloned())
    }
}

pub(crate) async fn gather(first: &NodeClient) -> Result<Facts, Failure> {
    let status: Status = first.get(STATUS).await?;
    let query = async |member: &Member| {
        let result = async { report(&status.client_for(member, first)?).await };
        (member.id, result.await.map_err(|failure| failure.to_string()))
    };
    let reports = join_all(status.nodes.iter().filter(|member| member.up).map(query));
    let (reports, policies, losses) = tokio::join!(reports, first.get(POLICIES), first.get::<Listing<_>>(LOSSES));
    let unused_policies = policies.map_err(|failure| failure.to_string());
    let recorded_losses = losses.map(|listing| listing.topics).map_err(|failure| failure.to_string());
    Ok(Facts {
        status,
        reports: reports.into_iter().collect(),
        unused_policies,
        recorded_losses,
        now_ms: clock::wall_ms(),
    })
}

async fn report(node: &NodeClient) -> Result<NodeReport, Failure> {
    let timed = async {
        let before_ms = clock::wall_ms();
        let survey = node.get("/admin/v2/meridian/geo/status?topics=0").await;
        (survey, (before_ms, clock::wall_ms()))
    };
    let (probe, metrics, store, damaged, (survey, sampled_ms)) = tokio::join!(
        node.text("/admin/v2/brokers/health"),
        node.text(METRICS_WITH_STANDBYS),
        node.get::<StoreResponse>(STORE),
        node.get::<Listing<_>>(DAMAGED),
        timed
    );
    let message = |failure: Failure| failure.to_string();
    match (metrics, survey) {
        (Err(_), Err(failure)) if failure.is_unreachable() => Err(failure),
        (metrics, survey) => Ok(NodeReport {
            probe: probe.map(drop).map_err(message),
            metrics: metrics.map_err(message),
            survey: survey.map_err(message),
            store: store.map(|response| response.store).map_err(message),
            damaged: damaged.map(|listing| listing.topics).unwrap_or_default(),
            sampled_ms,
        }),
    }
}
