//! Removal of brokers that are gone. A broker joins as a new node at each start (ADR 0056).

use base::NodeId;
use membership::NodeRecord;
use meta::MetaHandle;
use meta_api::{Compare, MetaRequest, MetaResponse};
use std::collections::BTreeMap;
use std::time::Duration;
use tenancy::keys;

/// Kafka's clients need a broker to stay listed for a while after it stops.
const STOPPED_GRACE: Duration = Duration::from_secs(10);
/// A silent broker may only be cut off.
const SILENT_GRACE: Duration = Duration::from_secs(30);
/// A joining broker first receives all metadata.
const JOINING_GRACE: Duration = Duration::from_secs(240);

/// How long a node may be down before it is removed; `None` if only an operator removes it.
pub(super) fn grace(node: NodeId, nodes: &BTreeMap<NodeId, NodeRecord>) -> Option<Duration> {
    let record = nodes.get(&node).filter(|record| !record.role.stores())?;
    let is_replaced = nodes.range(node..).skip(1).any(|(_, later)| later.peer_address == record.peer_address);
    Some(match record {
        _ if is_replaced => Duration::ZERO,
        NodeRecord { draining: true, .. } => STOPPED_GRACE,
        NodeRecord { incarnation: 0, .. } => JOINING_GRACE,
        _ => SILENT_GRACE,
    })
}

/// Removes a broker unless it is up again.
pub(super) async fn remove(meta: &MetaHandle, node: NodeId, record: &NodeRecord) {
    let compare = vec![Compare::Exists { key: keys::node_key(node) }, Compare::Absent { key: keys::alive_key(node) }];
    let response = meta.request(MetaRequest::Txn { compare, writes: record.removal(node) }).await;
    if matches!(response, MetaResponse::Committed { .. }) {
        tracing::info!("broker {node} at {} is gone, and its record is removed", record.peer_address);
    }
}
