//! The join procedure: bootstrapping or joining a region, and taking the next incarnation.
//!
//! **States**  no `node.json` → cookie chosen → (bootstrapping | requesting an id) → id assigned → incarnation taken
//!
//! **Out of scope**  Which node may bootstrap (`bootstrap`), which disk may participate (`node_identity`).

use super::bootstrap::{BootstrapAction, JoinStatus, ProbeError, ProbeResult, decide};
use super::calls::{ClusterCall, ClusterResponse, JoinRequest, RegisteredNode, decode_response, encode};
use super::handler::{ClusterHandler, create_node_txn, too_old_for_roles};
use super::survivors::{DIAL_INTERVAL_MAX, Survivors, unlisted_pods};
use super::{former_standalone, removal, stamps};
use crate::boot_error::BootError;
use crate::config::{ConfigError, ServerConfig};
use crate::data_dir::DataDirState;
use crate::node_identity::{DiskVersion, IdentityMismatch, NodeIdentity};
use base::{NodeId, RegionName, error_text};
use bytes::Bytes;
use membership::{NodeRecord, NodeRole};
use meta::MetaHandle;
use meta_api::{Compare, MetaRequest, MetaResponse, Write};
use net::peer::{CallError, PeerEndpoint};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tenancy::keys;
use tokio::task::JoinSet;
use tokio::time::Instant;

/// The id of the node that bootstraps a region.
const FIRST_NODE: NodeId = NodeId(1);
/// Delay between rounds of calls.
const RETRY_DELAY: Duration = Duration::from_millis(200);
const CALL_TIMEOUT: Duration = Duration::from_secs(3);
/// Timeout for looking up this node's record: a region with a leader responds in milliseconds.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(1);
/// How long the region may take to detect that this node's previous process exited: an election, a timeout and a write.
const EXIT_DETECTION_MAX: Duration = Duration::from_secs(10);
/// A member that assigns no id for this long may have no majority.
const ELECTION_TIME_MAX: Duration = Duration::from_secs(5);
const RECOVERY_HINT: &str =
    ". If most of the region's disks are lost, run `meridian admin cluster recover` against that node";
/// An unchanged reason for waiting is logged again after this many rounds.
const LOG_EVERY_ROUNDS: u32 = 50;

/// This node's id and identity, and the members known so far.
#[derive(Debug)]
pub(crate) struct Membership {
    pub(crate) node: NodeId,
    pub(crate) identity: NodeIdentity,
    /// The members' peer addresses.
    pub(crate) members: BTreeMap<NodeId, String>,
}

/// Delays a retry, and logs the reason when it changes and periodically.
#[derive(Default)]
struct RetryLogger {
    last_reason: String,
    rounds: u32,
}

impl RetryLogger {
    async fn wait(&mut self, text: String) {
        if self.last_reason != text || self.rounds.is_multiple_of(LOG_EVERY_ROUNDS) {
            tracing::info!("waiting for the region: {text}");
            crate::notify::waiting(&format!("waiting for the region: {text}"));
        }
        self.rounds += 1;
        self.last_reason = text;
        tokio::time::sleep(RETRY_DELAY).await;
    }
}

fn node_file_error(error: &std::io::Error) -> BootError {
    BootError::Storage(format!("node.json: {error}"))
}

/// Loads the node identity, or obtains one. Waits as long as necessary.
///
/// # Errors
/// [`BootError`] when the disk belongs to another region, or the configuration can never work.
pub(crate) async fn load_or_join(
    config: &ServerConfig,
    peers: &Arc<PeerEndpoint>,
    handler: &ClusterHandler,
    cookie: u64,
    dir_state: DataDirState,
) -> Result<Membership, BootError> {
    let loaded = NodeIdentity::load(&config.data).map_err(|error| node_file_error(&error))?;
    let mut identity = match loaded {
        Some(identity) if identity.region != config.region => {
            return Err(identity_error(IdentityMismatch::Region {
                found: identity.region,
                wanted: config.region.clone(),
            }));
        }
        Some(identity) => identity,
        None => {
            let fresh = NodeIdentity::fresh(config.region.clone(), cookie);
            fresh.store(&config.data).map_err(|error| node_file_error(&error))?;
            fresh
        }
    };
    if let Some(node) = identity.node {
        handler.set_member();
        verify_disk(config, peers, node, &identity).await?;
        return Ok(Membership { node, identity, members: BTreeMap::new() });
    }
    let (node, members) = obtain_node_id(config, peers, handler, identity.cookie, dir_state).await?;
    identity.node = Some(node);
    identity.founding = node == FIRST_NODE;
    identity.store(&config.data).map_err(|error| node_file_error(&error))?;
    handler.set_member();
    Ok(Membership { node, identity, members })
}

pub(super) fn identity_error(error: IdentityMismatch) -> BootError {
    ConfigError::new("node.json", error.to_string()).into()
}

async fn obtain_node_id(
    config: &ServerConfig,
    peers: &PeerEndpoint,
    handler: &ClusterHandler,
    cookie: u64,
    dir_state: DataDirState,
) -> Result<(NodeId, BTreeMap<NodeId, String>), BootError> {
    let own = config.peer_address();
    let configured = config.node.seed_nodes.iter().chain(&config.node.join);
    let mut others: Vec<&String> = configured.filter(|address| **address != own).collect();
    let first = config.node.seed_nodes.first() == Some(&own);
    let started = Instant::now();
    let mut survivors = Survivors::default();
    let mut retry = RetryLogger::default();
    loop {
        let has_listened = started.elapsed() >= DIAL_INTERVAL_MAX;
        let mut probes = survivors.probe(peers, &others).await;
        handler.set_knows_survivor(!probes.is_empty());
        for address in &others {
            probes.push(probe(peers, address).await);
        }
        if decide(&config.region, first, &probes) == BootstrapAction::Create && has_listened {
            for address in unlisted_pods(config).await {
                probes.push(probe(peers, &address).await);
            }
        }
        let text = match decide(&config.region, first, &probes) {
            BootstrapAction::Create if !has_listened && !others.is_empty() => {
                "a node that [node] founders does not list may still have its data".to_owned()
            }
            BootstrapAction::Create => return Ok((FIRST_NODE, BTreeMap::new())),
            BootstrapAction::Fail(text) => return Err(ConfigError::new("[node]", text).into()),
            BootstrapAction::Wait(text) if !config.node.role.stores() => {
                format!("a broker needs running storage nodes, and {text}")
            }
            BootstrapAction::Wait(text) => text,
            BootstrapAction::Join(address) => {
                dir_state.check_no_metadata(config)?;
                match join(peers, &address, join_request(config, cookie)).await {
                    Ok(ClusterResponse::Joined { node, members }) => return Ok((node, members)),
                    Ok(ClusterResponse::Refused(rule)) => return Err(ConfigError::new("--node-role", rule).into()),
                    Ok(_) => unexpected_response().reason,
                    Err(error) => {
                        // This member may be partitioned from the majority, so try another one first in the next round.
                        others.sort_by_key(|other| **other == address);
                        let remedy = if started.elapsed() >= ELECTION_TIME_MAX { RECOVERY_HINT } else { "" };
                        format!("{address} did not assign a node id: {}{remedy}", error.reason)
                    }
                }
            }
        };
        retry.wait(text).await;
    }
}

/// Asks the other nodes whether this disk may still participate, before it votes. If none can respond, as when all nodes are
/// starting, the check happens when the incarnation is taken.
async fn verify_disk(
    config: &ServerConfig,
    peers: &Arc<PeerEndpoint>,
    node: NodeId,
    identity: &NodeIdentity,
) -> Result<(), BootError> {
    let since = Instant::now();
    let mut retry = RetryLogger::default();
    loop {
        let Some(known) = lookup_on_any_peer(config, peers, node, identity).await? else { return Ok(()) };
        let age = |known: RegisteredNode| DiskVersion { incarnation: known.incarnation, stamp: known.stamp };
        let seen = known.map(|known| (known.cookie, age(known)));
        let alive = known.is_some_and(|known| known.alive);
        match identity.next_incarnation(node, seen) {
            // Detecting that the previous process exited takes a moment. A process that still runs makes copies of its disk
            // stale.
            Ok(_) | Err(IdentityMismatch::StaleCopy { .. }) if alive => {
                if since.elapsed() >= EXIT_DETECTION_MAX {
                    return Err(identity_error(IdentityMismatch::Running(node)));
                }
            }
            Ok(_) => return Ok(()),
            Err(error @ IdentityMismatch::Removed(_)) => {
                exit_if_left_or_excluded(config, peers, node, identity).await;
                return Err(identity_error(error));
            }
            Err(error) => return Err(identity_error(error)),
        }
        retry.wait(format!("a process counts as alive as node {node}")).await;
    }
}

/// Returns if no other node knows why this one was removed.
async fn exit_if_left_or_excluded(config: &ServerConfig, peers: &PeerEndpoint, node: NodeId, identity: &NodeIdentity) {
    let call = ClusterCall::Removal { node, cookie: identity.cookie };
    for address in other_addresses(config, identity) {
        if let Ok(ClusterResponse::Removal(Some(cause))) = call_peer(peers, address, &call, LOOKUP_TIMEOUT).await {
            removal::exit(&config.data, cause);
        }
    }
}

/// The configured and the remembered addresses of other nodes.
fn other_addresses<'a>(config: &'a ServerConfig, identity: &'a NodeIdentity) -> BTreeSet<&'a String> {
    let own = config.peer_address();
    let configured = config.node.seed_nodes.iter().chain(&config.node.join);
    configured.chain(identity.members.values()).filter(|address| **address != own).collect()
}

/// The first successful lookup of the node id on another node; `None` if all lookups fail.
async fn lookup_on_any_peer(
    config: &ServerConfig,
    peers: &Arc<PeerEndpoint>,
    node: NodeId,
    identity: &NodeIdentity,
) -> Result<Option<Option<RegisteredNode>>, BootError> {
    let mut probes = JoinSet::new();
    for address in other_addresses(config, identity) {
        let peers = Arc::clone(peers);
        let address = address.clone();
        probes.spawn(async move { lookup_node(&peers, &address, node).await.map_err(|error| (address, error)) });
    }
    let mut foreign = None;
    let mut others = 0_usize;
    while let Some(response) = probes.join_next().await {
        match response {
            Ok(Ok(known)) => return Ok(Some(known)),
            Ok(Err((address, error))) if error.untrusted => foreign = Some((address, error.reason)),
            Ok(Err(_)) | Err(_) => others += 1,
        }
    }
    match foreign {
        Some((address, reason)) if others == 0 => {
            let text = format!("{address} and this node cannot be of one region: {reason}");
            Err(ConfigError::new("[node] identity", text).into())
        }
        Some(_) | None => Ok(None),
    }
}

async fn lookup_node(peers: &PeerEndpoint, address: &str, node: NodeId) -> Result<Option<RegisteredNode>, ProbeError> {
    match call_peer(peers, address, &ClusterCall::Known(node), LOOKUP_TIMEOUT).await? {
        ClusterResponse::Known(known) => Ok(known),
        _ => Err(unexpected_response()),
    }
}

async fn probe(peers: &PeerEndpoint, address: &str) -> ProbeResult {
    let standing = ask_standing(peers, address).await;
    (address.to_owned(), standing.map(|standing| (standing.region, standing.status)))
}

/// What another node says of itself.
pub(super) struct Standing {
    pub(super) region: RegionName,
    pub(super) status: JoinStatus,
    pub(super) role: NodeRole,
}

pub(super) async fn ask_standing(peers: &PeerEndpoint, address: &str) -> Result<Standing, ProbeError> {
    match call_peer(peers, address, &ClusterCall::Standing, CALL_TIMEOUT).await? {
        ClusterResponse::Standing { region, standing, role } => Ok(Standing { region, status: standing, role }),
        _ => Err(unexpected_response()),
    }
}

fn unexpected_response() -> ProbeError {
    "unexpected response type".to_owned().into()
}

async fn call_peer(
    peers: &PeerEndpoint,
    address: &str,
    call: &ClusterCall,
    timeout: Duration,
) -> Result<ClusterResponse, ProbeError> {
    let response = peers.call_address(address, encode(call), timeout).await;
    let (_, response) = response.map_err(|error| ProbeError {
        untrusted: matches!(error, CallError::Unreachable { untrusted: true, .. }),
        reason: error.to_string(),
    })?;
    Ok(decode_response(&response)?)
}

fn join_request(config: &ServerConfig, cookie: u64) -> JoinRequest {
    JoinRequest {
        cookie,
        peer_address: config.peer_address(),
        zone: config.node.zone.clone(),
        role: config.node.role,
        newest_format: Some(entry::DATA_FORMAT_NEWEST),
        data_format: Some(config.data_format).filter(|format| *format > entry::DATA_FORMAT_DEFAULT),
    }
}

async fn join(peers: &PeerEndpoint, address: &str, request: JoinRequest) -> Result<ClusterResponse, ProbeError> {
    let call = if request.role.is_all() { ClusterCall::Join(request) } else { ClusterCall::JoinWithRole(request) };
    match call_peer(peers, address, &call, CALL_TIMEOUT).await {
        Err(error) if error_text::is_not_understood(&error.reason) => {
            Ok(ClusterResponse::Refused(too_old_for_roles(address)))
        }
        response => response,
    }
}

/// Registers the first node in the metadata that it has just bootstrapped.
///
/// # Errors
/// When the write fails; there can be no other writer yet.
pub(crate) async fn register_first_node(
    meta: &MetaHandle,
    config: &ServerConfig,
    membership: &mut Membership,
) -> Result<(), BootError> {
    former_standalone::add_replica_slots(meta, config).await?;
    let node = join_request(config, membership.identity.cookie);
    let counter = Write::Put { key: keys::NODE_COUNTER.to_owned(), value: Bytes::from(FIRST_NODE.0.to_string()) };
    match meta.request(create_node_txn(membership.node, &node, None, vec![counter])).await {
        // A conflict means that an earlier start already wrote the record.
        MetaResponse::Committed { .. } | MetaResponse::Conflict { .. } => (),
        other => return Err(BootError::Storage(format!("the region cannot be founded: {other:?}"))),
    }
    membership.identity.founding = false;
    membership.identity.store(&config.data).map_err(|error| node_file_error(&error))
}

/// Takes the next incarnation and publishes this process's addresses. Waits for the metadata as long as necessary.
///
/// # Errors
/// [`BootError`] when this disk may not participate.
pub(crate) async fn take_incarnation(
    meta: &MetaHandle,
    data: &Path,
    membership: &mut Membership,
    set_addresses: impl Fn(&mut NodeRecord),
) -> Result<NodeRecord, BootError> {
    let announced = membership.identity.expected_incarnation();
    let key = keys::node_key(membership.node);
    let mut retry = RetryLogger::default();
    loop {
        let found = match meta.request(MetaRequest::Get { key: key.clone() }).await {
            MetaResponse::Value(found) => found,
            MetaResponse::Unavailable { reason } => {
                retry.wait(reason).await;
                continue;
            }
            other => return Err(BootError::Storage(format!("{key} cannot be read: {other:?}"))),
        };
        let known: Option<(NodeRecord, u64)> =
            found.and_then(|found| Some((NodeRecord::decode(&found.value)?, found.version)));
        let stamp = match stamps::fetch(meta, membership.node).await {
            MetaResponse::Value(stamp) => stamp.map_or(0, |stamp| stamps::parse(&stamp)),
            MetaResponse::Unavailable { reason } => {
                retry.wait(reason).await;
                continue;
            }
            other => return Err(BootError::Storage(format!("the stamp cannot be read: {other:?}"))),
        };
        let age = |record: &NodeRecord| DiskVersion { incarnation: record.incarnation, stamp };
        let seen = known.as_ref().map(|(record, _)| (record.cookie, age(record)));
        let incarnation = membership.identity.next_incarnation(membership.node, seen).map_err(identity_error)?;
        let Some((mut record, version)) = known else { continue };
        membership.identity.taking = Some(incarnation);
        membership.identity.store(data).map_err(|error| node_file_error(&error))?;
        record.incarnation = incarnation;
        record.cancel_stop();
        record.is_replaced = false;
        set_addresses(&mut record);
        let value = record.encode();
        let compare = vec![Compare::Version { key: key.clone(), version }];
        let request = MetaRequest::Txn { compare, writes: vec![Write::Put { key: key.clone(), value }] };
        match meta.request(request).await {
            MetaResponse::Committed { .. } => {
                membership.identity.incarnation = incarnation;
                membership.identity.taking = None;
                membership.identity.store(data).map_err(|error| node_file_error(&error))?;
                // After a start that never registered, one more is needed: the leader has seen the announced one.
                if incarnation >= announced {
                    return Ok(record);
                }
            }
            MetaResponse::Unavailable { reason } => retry.wait(reason).await,
            // A concurrent write: the leader draining this node, or another process with this disk.
            MetaResponse::Conflict { .. } => (),
            other => return Err(BootError::Storage(format!("{key} cannot be written: {other:?}"))),
        }
    }
}
