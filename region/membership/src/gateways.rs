//! Chooses the gateway of each lane to other regions (ADR 0037).
//!
//! The choice is a function of the view, so the nodes agree without a record or an election of their own.
//!
//! **Invariants**
//! - I1  the choice depends on the metadata leader only while a live node predates lanes.
//! - I2  a node that goes down changes only the lanes that it held.

use crate::{NodeRecord, View};
use base::NodeId;
use meta_api::{Compare, MetaRequest, Write};
use std::collections::BTreeSet;
use tenancy::keys;
use wire::region::LANES_MAX;

/// The gateway of each lane, by lane number; empty while this node is isolated.
///
/// The registered nodes are dealt to the lanes in turn. A lane prefers a healthy node, then one of its own, then the one that has
/// been alive longest. A single lane prefers a Raft voter: regions set up before lanes may have opened only those to other regions.
/// A broker is never a gateway, because other regions do not know its address.
pub fn choose_gateways(view: &View, leader: Option<NodeId>, learners: &BTreeSet<NodeId>) -> Vec<NodeId> {
    if view.is_isolated() {
        return Vec::new();
    }
    let live = || {
        view.bookies().enumerate().filter_map(|(index, (node, record, _))| {
            let (incarnation, since) = view.alive(node)?;
            // A joining node has incarnation 0 until it completes its record.
            (incarnation == record.incarnation && incarnation > 0).then_some((index, node, record, since))
        })
    };
    let own = || view.node(view.me().node()).map(|record| record.gateways);
    let Some(wanted) = live().map(|(_, _, record, _)| record.gateways).min().or_else(own).flatten() else {
        return leader.map(NodeId::node).into_iter().collect(); // I1
    };
    let lanes = usize::from(wanted.clamp(1, LANES_MAX)).min(view.bookies().count());
    let gateway = |lane| {
        let ranks = live().map(|(index, node, record, since)| {
            let is_preferred = if lanes == 1 { !learners.contains(&node) } else { index % lanes == lane };
            (record.draining, record.partitioned || view.is_full(node), !is_preferred, since, node)
        });
        ranks.min().map(|(.., node)| node)
    };
    (0..lanes).filter_map(gateway).collect()
}

/// The write that sets [`NodeRecord::partitioned`] for this node; `None` if it would change nothing.
pub fn set_partitioned(view: &View, partitioned: bool) -> Option<MetaRequest> {
    let (_, record, version) = view.nodes().find(|(node, ..)| *node == view.me())?;
    (record.gateways.is_some() && record.partitioned != partitioned).then(|| {
        let key = keys::node_key(view.me());
        let value = NodeRecord { partitioned, ..record.clone() }.encode();
        let compare = vec![Compare::Version { key: key.clone(), version }];
        MetaRequest::Txn { compare, writes: vec![Write::Put { key, value }] }
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{AliveRecord, written_values};

    fn register(view: &mut View, node: u64, gateways: Option<u8>, draining: bool) {
        let record = NodeRecord { incarnation: 1, gateways, draining, ..NodeRecord::default() }.encode();
        view.apply(&keys::node_key(NodeId(node)), view.revision() + 1, Some(&record));
    }

    fn set_alive(view: &mut View, node: u64, is_alive: bool) {
        let record = is_alive.then(|| AliveRecord { incarnation: 1 }.encode());
        view.apply(&keys::alive_key(NodeId(node)), view.revision() + 1, record.as_deref());
    }

    fn region(nodes: u64, gateways: u8) -> View {
        let mut view = View::new(NodeId(1), 1);
        for node in 1..=nodes {
            register(&mut view, node, Some(gateways), false);
            set_alive(&mut view, node, true);
        }
        view
    }

    fn chosen(view: &View) -> Vec<u64> {
        choose_gateways(view, Some(NodeId(3)), &BTreeSet::new()).iter().map(|node| node.0).collect()
    }

    #[test]
    fn i1_the_leader_is_the_gateway_only_while_an_older_node_is_alive() {
        let mut view = region(3, 2);
        assert_eq!(choose_gateways(&view, None, &BTreeSet::new()), [NodeId(1), NodeId(2)]);
        register(&mut view, 4, None, false);
        assert_eq!(chosen(&view), [1, 2]);
        set_alive(&mut view, 4, true);
        assert_eq!(chosen(&view), [3]);
    }

    #[test]
    fn i2_a_lost_node_changes_only_its_own_lanes() {
        for (nodes, gateways) in [(3, 1), (3, 2), (3, 8), (9, 4)] {
            let mut view = region(nodes, gateways);
            for lost in 1..nodes {
                let before = chosen(&view);
                set_alive(&mut view, lost, false);
                let after = chosen(&view);
                assert_eq!(after.len() as u64, nodes.min(gateways.into()));
                assert!(before.iter().zip(&after).all(|(old, new)| (*old == lost) == (old != new)), "{after:?}");
            }
        }
    }

    #[test]
    fn a_returning_node_takes_its_lane_back_only_from_a_node_of_another_lane() {
        for (gateways, expected) in [(1, vec![2]), (2, vec![3, 2]), (3, vec![1, 2, 3])] {
            let mut view = region(3, gateways);
            set_alive(&mut view, 1, false);
            set_alive(&mut view, 1, true);
            assert_eq!(chosen(&view), expected);
        }
    }

    #[test]
    fn a_single_lane_prefers_a_voter() {
        let learners = BTreeSet::from([NodeId(1)]);
        assert_eq!(choose_gateways(&region(4, 1), None, &learners), [NodeId(2)]);
        assert_eq!(choose_gateways(&region(4, 2), None, &learners), [NodeId(1), NodeId(2)]);
    }

    #[test]
    fn draining_and_partitioned_nodes_are_the_last_choice() {
        let mut view = region(3, 3);
        assert_eq!(set_partitioned(&view, false), None);
        for (key, value) in written_values(&set_partitioned(&view, true).unwrap()) {
            view.apply(&key, view.revision() + 1, value.as_deref());
        }
        register(&mut view, 2, Some(3), true);
        assert_eq!(chosen(&view), [3, 3, 3]);
        set_alive(&mut view, 3, false);
        assert_eq!(chosen(&view), [1, 1, 1]);
        view.set_isolated(true);
        assert!(chosen(&view).is_empty());
    }
}
