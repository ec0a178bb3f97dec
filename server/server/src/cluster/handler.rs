//! Handler for calls from other nodes: metadata messages, join status and node id assignment.
//!
//! **Invariants**
//! - I1  a cookie gets exactly one node id, regardless of retries and of the member asked: a node record is written
//!   only in the same transaction as its cookie key.
//! - I2  Raft gets no message of a node that a recovery has given up. Those nodes could elect a leader of a later term.

use super::bootstrap::JoinStatus;
use super::calls::{Call, ClusterCall, ClusterResponse, JoinRequest, RegisteredNode, decode, encode_response};
use super::recovery::{self, RegionRecovery};
use super::{removal, stamps};
use crate::clock;
use base::{NodeId, RegionName, error_text};
use bytes::Bytes;
use membership::{NodeRecord, NodeRole, ROLES_FORMAT};
use meta::{MetaHandle, PeerRequest};
use meta_api::{Compare, MetaRequest, MetaResponse, Write};
use net::peer::{CallFuture, CallHandler};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use tenancy::keys;
use tenancy::keys::Key;

const META_UNAVAILABLE: &str = "the region's metadata is unavailable; retry later";
const STILL_STARTING: &str = "this node is still starting; retry later";

/// Handles peer calls. Until the metadata store is open, only the join status is available.
#[derive(Debug)]
pub(crate) struct ClusterHandler {
    region: RegionName,
    role: NodeRole,
    /// The node has no id, and has found a member that the other founders may not know of.
    knows_survivor: AtomicBool,
    meta: OnceLock<MetaHandle>,
    /// Set once the node has an id.
    member: OnceLock<()>,
    ready: OnceLock<()>,
    /// Weak, because it holds the endpoint that holds this handler.
    forwarder: OnceLock<Weak<dyn CallHandler>>,
    /// Weak for the same reason.
    recovery: OnceLock<Weak<RegionRecovery>>,
}

impl ClusterHandler {
    pub(crate) fn new(region: RegionName, role: NodeRole) -> Self {
        Self {
            region,
            role,
            knows_survivor: AtomicBool::new(false),
            meta: OnceLock::new(),
            member: OnceLock::new(),
            ready: OnceLock::new(),
            forwarder: OnceLock::new(),
            recovery: OnceLock::new(),
        }
    }

    /// Marks this node as a member, which stops other nodes from bootstrapping a new region with it.
    pub(crate) fn set_member(&self) {
        let _ = self.member.set(());
    }

    /// While this is set, the first founder does not count this node as empty.
    pub(super) fn set_knows_survivor(&self, knows_survivor: bool) {
        self.knows_survivor.store(knows_survivor, Ordering::Relaxed);
    }

    /// Lets brokers join. While founders are missing, a broker would write too few replicas.
    pub(crate) fn set_ready(&self) {
        let _ = self.ready.set(());
    }

    pub(crate) fn set_meta(&self, meta: MetaHandle) {
        let _ = self.meta.set(meta);
    }

    pub(crate) fn set_forwarder(&self, forwarder: &Arc<impl CallHandler>) {
        let forwarder = Arc::downgrade(forwarder);
        let _ = self.forwarder.set(forwarder);
    }

    pub(crate) fn set_recovery(&self, recovery: &Arc<RegionRecovery>) {
        let _ = self.recovery.set(Arc::downgrade(recovery));
    }

    /// `None` until the metadata store is open.
    pub(crate) fn recovery(&self) -> Option<Arc<RegionRecovery>> {
        self.recovery.get().and_then(Weak::upgrade)
    }

    async fn dispatch(&self, from: Option<NodeId>, bytes: Bytes) -> Result<Bytes, String> {
        match decode(bytes)? {
            Call::Meta(message) => {
                if let Some(from) = from
                    && removal::is_excluded(self.meta()?, from)
                {
                    return Err(error_text::EXCLUDED.to_owned()); // I2
                }
                let request = PeerRequest::decode(&message).map_err(|error| error.to_string())?;
                let older = request.writes().iter().find_map(older_start);
                if let Some(address) = older {
                    check_older_start(self.meta()?, &address).await?;
                }
                let response = self.meta()?.handle_peer_request(request).await;
                let response = response.map_err(|error| error.to_string())?;
                response.encode().map(Bytes::from).map_err(|error| error.to_string())
            }
            Call::Admin(request) => {
                let forwarder = self.forwarder.get().and_then(Weak::upgrade).ok_or(STILL_STARTING)?;
                forwarder.handle_call(from, request).await
            }
            Call::Cluster(ClusterCall::Standing) => {
                let standing = if self.member.get().is_some() { JoinStatus::Member } else { JoinStatus::Empty };
                if standing == JoinStatus::Empty && self.knows_survivor.load(Ordering::Relaxed) {
                    return Err("it is joining a node that has the region's data".to_owned());
                }
                let region = self.region.clone();
                Ok(encode_response(&ClusterResponse::Standing { region, standing, role: self.role }))
            }
            Call::Cluster(ClusterCall::Join(request) | ClusterCall::JoinWithRole(request)) => {
                Ok(encode_response(&self.join(request).await?))
            }
            Call::Cluster(ClusterCall::Time) => {
                let region_ms = clock::region_epoch().map(|epoch| epoch.saturating_add(clock::uptime_ms()));
                Ok(encode_response(&ClusterResponse::Time { system_ms: clock::system_ms(), region_ms }))
            }
            Call::Cluster(ClusterCall::Known(node)) => {
                Ok(encode_response(&ClusterResponse::Known(lookup_node(self.meta()?, node).await?)))
            }
            Call::Cluster(ClusterCall::Removal { node, cookie }) => {
                Ok(encode_response(&ClusterResponse::Removal(removal::look_up(self.meta()?, node, cookie))))
            }
            Call::Cluster(ClusterCall::Survey) => {
                Ok(encode_response(&ClusterResponse::Survey(recovery::survey(self.meta()?).await)))
            }
            Call::Cluster(ClusterCall::Recover(request)) => {
                let recovery = self.recovery().ok_or(STILL_STARTING)?;
                Ok(encode_response(&ClusterResponse::Recovered(recovery.run(request).await)))
            }
        }
    }

    async fn join(&self, request: JoinRequest) -> Result<ClusterResponse, String> {
        if !request.role.stores() && self.ready.get().is_none() {
            return Err("the region's storage nodes are still starting; retry later".to_owned());
        }
        if request.newest_format < Some(18) {
            refuse_if_journals(self.meta()?, &request.peer_address).await?;
        }
        match version_conflict(&request, &list_nodes(self.meta()?).await?) {
            // An older node can log only an error.
            Some(reason) if request.role.is_all() => Err(reason),
            Some(reason) => Ok(ClusterResponse::Refused(reason)),
            None => {
                let (node, members) = assign_node_id(self.meta()?, request).await?;
                Ok(ClusterResponse::Joined { node, members })
            }
        }
    }

    fn meta(&self) -> Result<&MetaHandle, String> {
        self.meta.get().ok_or_else(|| STILL_STARTING.to_owned())
    }
}

impl CallHandler for ClusterHandler {
    fn handle_call(&self, from: Option<NodeId>, bytes: Bytes) -> CallFuture<'_> {
        Box::pin(self.dispatch(from, bytes))
    }
}

/// The address of the node, if this request registers a start of a version that knows neither roles nor journals.
fn older_start(request: &MetaRequest) -> Option<String> {
    let MetaRequest::Txn { writes, .. } = request else { return None };
    let [Write::Put { key, value }] = &writes[..] else { return None };
    let record = key.strip_prefix(keys::NODES).and_then(|_| NodeRecord::decode(value))?;
    (record.newest_format < Some(ROLES_FORMAT) && !record.draining).then_some(record.peer_address)
}

/// A member that was down when the region began to use roles or journals has a directory that older versions still open.
async fn check_older_start(meta: &MetaHandle, address: &str) -> Result<(), String> {
    if list_nodes(meta).await?.values().any(|record| !record.role.is_all()) {
        return Err(too_old_for_roles(address));
    }
    refuse_if_journals(meta, address).await
}

async fn refuse_if_journals(meta: &MetaHandle, address: &str) -> Result<(), String> {
    let fences: Vec<()> = list(|request| meta.request(request), offload::keys::FENCES, |_, _| Some(())).await?;
    if fences.is_empty() {
        return Ok(());
    }
    Err(format!("the node at {address} cannot read the storage class object, which the region uses: upgrade it first"))
}

/// Why the join would give the region both a node with a role and a node that ignores roles.
fn version_conflict(request: &JoinRequest, nodes: &BTreeMap<NodeId, NodeRecord>) -> Option<String> {
    if request.newest_format < Some(ROLES_FORMAT) && nodes.values().any(|record| !record.role.is_all()) {
        return Some(too_old_for_roles(&request.peer_address));
    }
    let older = nodes.values().find(|record| !request.role.is_all() && record.newest_format < Some(ROLES_FORMAT));
    older.map(|record| too_old_for_roles(&record.peer_address))
}

pub(super) fn too_old_for_roles(address: &str) -> String {
    format!("the node at {address} runs a version without node roles, and all nodes must know them: upgrade it first")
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
    let mut all = C::default();
    let mut after = None;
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
    let free = MetaRequest::Range { prefix: keys::FREE_USAGE_IDS.to_owned(), after: None, limit: 1 };
    let MetaResponse::Range { items, .. } = meta.request(free).await else { return Err(META_UNAVAILABLE.to_owned()) };
    let usage_id = items.first().filter(|_| request.role.serves()).and_then(|(_, id)| parse_node(&id.value).ok());
    match meta.request(create_node_txn(node, request, usage_id, Vec::new())).await {
        MetaResponse::Committed { .. } => Ok(node),
        // I1: a concurrent request from the same node won.
        MetaResponse::Conflict { actual: Some(found), .. } => parse_node(&found.value),
        MetaResponse::Conflict { .. } => Err("another node is joining; retry later".to_owned()),
        other => Err(format!("cannot store the node record: {other:?}")),
    }
}

/// The transaction that registers a node.
pub(super) fn create_node_txn(
    node: NodeId,
    request: &JoinRequest,
    usage_id: Option<NodeId>,
    more: Vec<Write>,
) -> MetaRequest {
    let key = keys::node_key(node);
    let cookie = keys::cookie_key(request.cookie);
    let JoinRequest { peer_address, zone, role, newest_format, data_format, .. } = request.clone();
    let value = NodeRecord {
        cookie: request.cookie,
        peer_address,
        zone,
        role,
        usage_id,
        newest_format,
        data_format,
        ..NodeRecord::default()
    }
    .encode();
    let mut compare = vec![Compare::Absent { key: cookie.clone() }, Compare::Absent { key: key.clone() }];
    let mut writes =
        vec![Write::Put { key: cookie, value: Bytes::from(node.0.to_string()) }, Write::Put { key, value }];
    if let Some(key) = usage_id.map(|id| format!("{}{}", keys::FREE_USAGE_IDS, id.0)) {
        compare.push(Compare::Exists { key: key.clone() });
        writes.push(Write::Delete { key });
    }
    writes.extend(more);
    MetaRequest::Txn { compare, writes }
}

#[cfg(test)]
mod tests {
    use super::*;
    use membership::NodeRole::{All, Broker, Storage};
    use meta_api::MetaState;

    #[test]
    fn only_the_registration_of_an_older_version_is_checked() {
        let is_checked = |key, newest_format| {
            let value = NodeRecord { newest_format, ..NodeRecord::default() }.encode();
            older_start(&MetaRequest::Txn { compare: Vec::new(), writes: vec![Write::Put { key, value }] }).is_some()
        };
        let formats = [None, Some(ROLES_FORMAT - 1), Some(ROLES_FORMAT)];
        assert_eq!(formats.map(|format| is_checked(keys::node_key(NodeId(3)), format)), [true, true, false]);
        assert!(!is_checked(keys::alive_key(NodeId(3)), None));
    }

    #[test]
    fn roles_and_older_versions_exclude_each_other_in_either_order() {
        let conflicts = |(role, newest_format), (member_role, member_format)| {
            let member = NodeRecord { role: member_role, newest_format: member_format, ..NodeRecord::default() };
            let request = JoinRequest { role, newest_format, ..JoinRequest::default() };
            version_conflict(&request, &BTreeMap::from([(NodeId(1), member)])).is_some()
        };
        for role in [All, Broker, Storage] {
            let current = (role, Some(ROLES_FORMAT));
            assert_eq!(conflicts(current, (All, Some(ROLES_FORMAT - 1))), role != All);
            assert_eq!(conflicts((All, None), current), role != All);
            assert!(!conflicts(current, (Storage, Some(ROLES_FORMAT))));
        }
    }

    #[test]
    fn successive_nodes_share_one_usage_id_and_leave_only_the_cookies_of_their_disks() {
        let mut store = MetaState::new();
        let mut expected = BTreeSet::from(["/free-usage-ids/4".to_owned()]);
        for (id, role) in (4..).zip([Broker, Broker, All, All, Broker]) {
            let node = NodeId(id);
            let request = JoinRequest { cookie: id, role, ..JoinRequest::default() };
            store.apply(&create_node_txn(node, &request, (id > 4).then_some(NodeId(4)), Vec::new()));
            assert_eq!(store.iter_prefix(keys::FREE_USAGE_IDS).count(), 0);
            let record = NodeRecord::decode(&store.get(&keys::node_key(node)).unwrap().value).unwrap();
            store.apply(&MetaRequest::Txn { compare: Vec::new(), writes: record.removal(node) });
            expected.extend(role.stores().then(|| keys::cookie_key(id)));
            assert_eq!(BTreeSet::from_iter(store.iter_prefix("/").map(|(key, _)| key.to_string())), expected);
        }
    }
}
