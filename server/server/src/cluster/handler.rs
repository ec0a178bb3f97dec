//! Handler for calls from other nodes: metadata messages, join status and node id assignment.
//!
//! **Invariants**
//! - I1  a cookie gets exactly one node id, regardless of retries and of the member asked: a node record is written
//!   only in the same transaction as its cookie key.

use super::bootstrap::JoinStatus;
use super::calls::{Call, ClusterCall, ClusterResponse, JoinRequest, RegisteredNode, decode, encode_response};
use super::stamps;
use crate::clock;
use base::{NodeId, RegionName};
use bytes::Bytes;
use membership::NodeRecord;
use meta::{MetaHandle, PeerRequest};
use meta_api::{Compare, MetaRequest, MetaResponse, Write};
use net::peer::{CallFuture, CallHandler};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::OnceLock;
use tenancy::keys;
use tenancy::keys::Key;

const META_UNAVAILABLE: &str = "the region's metadata is unavailable; retry later";

/// Handles peer calls. Until the metadata store is open, only the join status is available.
#[derive(Debug)]
pub(crate) struct ClusterHandler {
    region: RegionName,
    meta: OnceLock<MetaHandle>,
    /// Set once the node has an id.
    member: OnceLock<()>,
}

impl ClusterHandler {
    pub(crate) fn new(region: RegionName) -> Self {
        Self { region, meta: OnceLock::new(), member: OnceLock::new() }
    }

    /// Marks this node as a member, which stops other nodes from bootstrapping a new region with it.
    pub(crate) fn set_member(&self) {
        let _ = self.member.set(());
    }

    pub(crate) fn set_meta(&self, meta: MetaHandle) {
        let _ = self.meta.set(meta);
    }

    async fn dispatch(&self, bytes: Bytes) -> Result<Bytes, String> {
        match decode(bytes)? {
            Call::Meta(message) => {
                let request = PeerRequest::decode(&message).map_err(|error| error.to_string())?;
                let response = self.meta()?.handle_peer_request(request).await;
                let response = response.map_err(|error| error.to_string())?;
                response.encode().map(Bytes::from).map_err(|error| error.to_string())
            }
            Call::Cluster(ClusterCall::Standing) => {
                let standing = if self.member.get().is_some() { JoinStatus::Member } else { JoinStatus::Empty };
                Ok(encode_response(&ClusterResponse::Standing { region: self.region.clone(), standing }))
            }
            Call::Cluster(ClusterCall::Join(request)) => {
                let (node, members) = assign_node_id(self.meta()?, request).await?;
                Ok(encode_response(&ClusterResponse::Joined { node, members }))
            }
            Call::Cluster(ClusterCall::Time) => {
                let region_ms = clock::region_epoch().map(|epoch| epoch.saturating_add(clock::uptime_ms()));
                Ok(encode_response(&ClusterResponse::Time { system_ms: clock::system_ms(), region_ms }))
            }
            Call::Cluster(ClusterCall::Known(node)) => {
                Ok(encode_response(&ClusterResponse::Known(lookup_node(self.meta()?, node).await?)))
            }
        }
    }

    fn meta(&self) -> Result<&MetaHandle, String> {
        self.meta.get().ok_or_else(|| "this node is still starting; retry later".to_owned())
    }
}

impl CallHandler for ClusterHandler {
    fn handle_call(&self, _from: Option<NodeId>, bytes: Bytes) -> CallFuture<'_> {
        Box::pin(self.dispatch(bytes))
    }
}

/// Looks up a node id. The caller's startup waits for this, so it fails immediately without a leader.
async fn lookup_node(meta: &MetaHandle, node: NodeId) -> Result<Option<RegisteredNode>, String> {
    if meta.status().leader.is_none() {
        return Err(META_UNAVAILABLE.to_owned());
    }
    let found = meta.request(MetaRequest::Get { key: keys::node_key(node) }).await;
    let MetaResponse::Value(found) = found else { return Err(META_UNAVAILABLE.to_owned()) };
    let Some(record) = found.and_then(|found| NodeRecord::decode(&found.value)) else { return Ok(None) };
    let alive = list_alive(meta).await?.contains(&node);
    let MetaResponse::Value(stamp) = stamps::fetch(meta, node).await else { return Err(META_UNAVAILABLE.to_owned()) };
    let stamp = stamp.map_or(0, |stamp| stamps::parse(&stamp));
    Ok(Some(RegisteredNode { cookie: record.cookie, incarnation: record.incarnation, stamp, alive }))
}

/// Every node in the metadata.
pub(crate) async fn list_nodes(meta: &MetaHandle) -> Result<BTreeMap<NodeId, NodeRecord>, String> {
    let read = |key: &str, value: &[u8]| match Key::parse(key) {
        Some(Key::Node(node)) => Some((node, NodeRecord::decode(value)?)),
        _ => None,
    };
    list(|request| meta.request(request), keys::NODES, read).await
}

/// Every node that counts as alive.
pub(super) async fn list_alive(meta: &MetaHandle) -> Result<BTreeSet<NodeId>, String> {
    let read = |key: &str, _: &[u8]| if let Some(Key::Alive(node)) = Key::parse(key) { Some(node) } else { None };
    list(|request| meta.request(request), keys::ALIVE, read).await
}

/// All parsable records under a prefix.
pub(crate) async fn list<T, C: Default + Extend<T>, F: Future<Output = MetaResponse>>(
    send: impl Fn(MetaRequest) -> F,
    prefix: &str,
    read: impl Fn(&str, &[u8]) -> Option<T>,
) -> Result<C, String> {
    let (mut all, mut after) = (C::default(), None);
    loop {
        let request = MetaRequest::Range { prefix: prefix.to_owned(), after, limit: 1000 };
        let MetaResponse::Range { items, more } = send(request).await else {
            return Err(META_UNAVAILABLE.to_owned());
        };
        all.extend(items.iter().filter_map(|(key, found)| read(key, &found.value)));
        after = items.into_iter().next_back().map(|(key, _)| key);
        if !more {
            return Ok(all);
        }
    }
}

/// Assigns a node id, or returns the one that the cookie already has.
async fn assign_node_id(meta: &MetaHandle, request: JoinRequest) -> Result<(NodeId, BTreeMap<NodeId, String>), String> {
    let known = meta.request(MetaRequest::Get { key: keys::cookie_key(request.cookie) }).await;
    let node = match known {
        MetaResponse::Value(Some(found)) => parse_node(&found.value)?,
        MetaResponse::Value(None) => create_node(meta, &request).await?,
        _ => return Err(META_UNAVAILABLE.to_owned()),
    };
    let members = list_nodes(meta).await?.into_iter().map(|(node, record)| (node, record.peer_address)).collect();
    Ok((node, members))
}

fn parse_node(value: &[u8]) -> Result<NodeId, String> {
    let number = std::str::from_utf8(value).ok().and_then(|text| text.parse().ok());
    number.map(NodeId).ok_or_else(|| "the metadata of this cookie is damaged".to_owned())
}

async fn create_node(meta: &MetaHandle, request: &JoinRequest) -> Result<NodeId, String> {
    let reserve = MetaRequest::Reserve { key: keys::NODE_COUNTER.to_owned(), by: 1 };
    let MetaResponse::Reserved { first } = meta.request(reserve).await else {
        return Err("cannot allocate a node id: the region's metadata is unavailable; retry later".to_owned());
    };
    let node = NodeId(first + 1);
    match meta.request(create_node_txn(node, request, Vec::new())).await {
        MetaResponse::Committed { .. } => Ok(node),
        // I1: a concurrent request from the same node won.
        MetaResponse::Conflict { actual: Some(found), .. } => parse_node(&found.value),
        other => Err(format!("cannot store the node record: {other:?}")),
    }
}

/// The transaction that registers a node.
pub(super) fn create_node_txn(node: NodeId, request: &JoinRequest, more: Vec<Write>) -> MetaRequest {
    let (key, cookie) = (keys::node_key(node), keys::cookie_key(request.cookie));
    let (peer_address, zone) = (request.peer_address.clone(), request.zone.clone());
    let value = NodeRecord { cookie: request.cookie, peer_address, zone, ..NodeRecord::default() }.encode();
    let compare = vec![Compare::Absent { key: cookie.clone() }, Compare::Absent { key: key.clone() }];
    let mut writes =
        vec![Write::Put { key: cookie, value: Bytes::from(node.0.to_string()) }, Write::Put { key, value }];
    writes.extend(more);
    MetaRequest::Txn { compare, writes }
}
