//! A region of live nodes for tests, as node 1 sees it.

use crate::{AliveRecord, NodeRecord, View};
use base::NodeId;
use std::collections::BTreeSet;
use tenancy::keys;

pub(crate) fn ids(nodes: &[u64]) -> BTreeSet<NodeId> {
    nodes.iter().copied().map(NodeId).collect()
}

/// Nodes 1 to `count`, each with an address of its own.
pub(crate) fn region(count: u64) -> View {
    let mut view = View::new(NodeId(1), 1);
    for node in 1..=count {
        join(&mut view, node, &format!("node-{node}:6655"));
    }
    view
}

pub(crate) fn join(view: &mut View, node: u64, address: &str) {
    let record = NodeRecord { incarnation: 1, peer_address: address.to_owned(), ..NodeRecord::default() };
    view.apply(&keys::node_key(NodeId(node)), view.revision() + 1, Some(&record.encode()));
    let alive = AliveRecord { incarnation: 1 }.encode();
    view.apply(&keys::alive_key(NodeId(node)), view.revision() + 1, Some(&alive));
}

pub(crate) fn edit(view: &mut View, node: u64, change: impl FnOnce(&mut NodeRecord)) {
    let mut record = view.node(NodeId(node)).unwrap().clone();
    change(&mut record);
    view.apply(&keys::node_key(NodeId(node)), view.revision() + 1, Some(&record.encode()));
}

pub(crate) fn stop(view: &mut View, node: u64) {
    view.apply(&keys::alive_key(NodeId(node)), view.revision() + 1, None);
}

pub(crate) fn fill_disk(view: &mut View, node: u64) {
    view.set_load(NodeId(node), crate::NodeLoad { read_only: true, ..Default::default() });
}
