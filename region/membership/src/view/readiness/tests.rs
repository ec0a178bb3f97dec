//! Tests of the readiness of nodes, and of placement around their faults.

use super::{NodeFault, NotReady};
use crate::fixture::{edit, fill_disk, ids, join, region, stop};
use crate::{NodeRole, View};
use base::{NamespaceName, NodeId};
use std::collections::BTreeMap;
use tenancy::{Bundles, keys};

fn readiness(view: &View, node: u64) -> Result<(), NotReady> {
    view.readiness(NodeId(node), &ids(&[1, 2, 3]))
}

fn add_fault(view: &mut View, node: u64, fault: NodeFault) {
    match fault {
        NodeFault::Keys => edit(view, node, |record| record.faults.keys = true),
        NodeFault::Store => edit(view, node, |record| record.faults.store = true),
        NodeFault::Disk => fill_disk(view, node),
    }
}

#[test]
fn a_node_that_is_isolated_down_or_stopping_is_not_ready() {
    let mut view = region(3);
    assert_eq!([1, 2, 3].map(|node| readiness(&view, node)), [Ok(()); 3]);
    view.set_isolated(true);
    stop(&mut view, 2);
    edit(&mut view, 3, |record| record.draining = true);
    let expected = [NotReady::Isolated, NotReady::Down, NotReady::Stopping].map(Err);
    assert_eq!([1, 2, 3].map(|node| readiness(&view, node)), expected);
}

#[test]
fn a_fault_makes_a_node_unready_unless_all_nodes_have_it() {
    for fault in [NodeFault::Keys, NodeFault::Store, NodeFault::Disk] {
        let mut view = region(3);
        add_fault(&mut view, 1, fault);
        add_fault(&mut view, 2, fault);
        let unready = Err(NotReady::Fault(fault));
        assert_eq!([1, 2, 3].map(|node| readiness(&view, node)), [unready, unready, Ok(())]);
        add_fault(&mut view, 3, fault);
        assert_eq!([1, 2, 3].map(|node| readiness(&view, node)), [Ok(()); 3], "I7");
    }
}

#[test]
fn brokers_are_compared_with_brokers_and_storage_nodes_need_no_keys() {
    let mut view = region(4);
    for node in 1..=3 {
        edit(&mut view, node, |record| record.role = NodeRole::Storage);
    }
    edit(&mut view, 4, |record| record.role = NodeRole::Broker);
    add_fault(&mut view, 1, NodeFault::Keys);
    add_fault(&mut view, 4, NodeFault::Store);
    assert_eq!([1, 4].map(|node| readiness(&view, node)), [Ok(()); 2], "I7");
}

#[test]
fn a_node_with_a_fault_gets_a_bundle_only_if_no_other_node_can() {
    let range = Bundles::even(1).ranges().next().unwrap();
    let bundle = (NamespaceName::parse("a/b").unwrap(), range);
    let chosen = |view: &View| view.assign(&bundle, &BTreeMap::new()).unwrap().record.node.0;
    let mut view = region(3);
    add_fault(&mut view, 1, NodeFault::Store);
    add_fault(&mut view, 2, NodeFault::Keys);
    assert_eq!(chosen(&view), 3);
    add_fault(&mut view, 3, NodeFault::Disk);
    assert_eq!(chosen(&view), 3);
    stop(&mut view, 2);
    stop(&mut view, 3);
    assert_eq!(chosen(&view), 1);
}

#[test]
fn a_replacement_is_ready_once_it_has_its_predecessors_entries_and_vote() {
    let mut view = region(3);
    stop(&mut view, 3);
    join(&mut view, 4, "node-3:6655");
    assert_eq!(view.successor_of(NodeId(3)), Some(NodeId(4)));
    assert_eq!(view.readiness(NodeId(4), &ids(&[1, 2, 4])), Err(NotReady::Replacing(NodeId(3))));

    edit(&mut view, 3, |record| record.is_replaced = true);
    assert_eq!(readiness(&view, 4), Err(NotReady::AwaitsVote));
    assert_eq!(view.readiness(NodeId(4), &ids(&[1, 2, 4])), Ok(()));

    view.apply(&keys::node_key(NodeId(3)), view.revision() + 1, None);
    assert_eq!(readiness(&view, 4), Err(NotReady::AwaitsVote));
    assert_eq!(view.readiness(NodeId(4), &ids(&[1, 2, 4])), Ok(()));
}

#[test]
fn a_further_node_is_ready_without_a_vote_and_replaces_no_node_at_another_address() {
    let mut view = region(4);
    stop(&mut view, 3);
    assert_eq!(view.successor_of(NodeId(3)), None);
    assert_eq!(readiness(&view, 4), Ok(()));
}
