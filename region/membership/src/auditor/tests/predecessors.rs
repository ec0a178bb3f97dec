//! A node whose disk is replaced by an empty one.

use super::{World, scan};
use crate::NodeRecord;
use base::{EntryId, LedgerId, NodeId};
use ledger::{LedgerMetadata, LedgerState, ReplicationConfig};
use meta_api::Write;
use std::collections::BTreeMap;
use tenancy::keys;

const OLD: NodeId = NodeId(3);
const NEW: NodeId = NodeId(4);

fn register(world: &mut World, node: NodeId) {
    let record = NodeRecord { incarnation: 1, peer_address: "pod-2:6655".to_owned(), ..NodeRecord::default() };
    world.write(Write::Put { key: keys::node_key(node), value: record.encode() });
}

/// Three nodes have ledger 1. Then the third stops, and a new one starts at its address.
fn replaced() -> World {
    let mut world = World::new(3);
    register(&mut world, OLD);
    world.ledger(1, &[NodeId(1), NodeId(2), OLD], 10);
    world.run(1);
    world.stop(OLD);
    register(&mut world, NEW);
    world.bookies.insert(NEW, BTreeMap::new());
    world.start(NEW);
    world
}

#[test]
fn a_successor_gets_the_entries_without_a_grace_period_and_its_predecessor_is_removed() {
    let mut world = replaced();
    world.run(5);
    assert_eq!(world.bookies[&NEW].len(), 10);
    assert!(world.store.get(&keys::replaced_key(OLD)).is_some());
    assert_eq!(world.view.node(OLD), None);
}

#[test]
fn a_predecessor_stays_while_its_entries_cannot_be_copied() {
    let mut world = replaced();
    for node in [1, 2] {
        world.bookies.get_mut(&NodeId(node)).unwrap().clear();
    }
    world.run(120);
    assert!(world.view.node(OLD).is_some_and(|record| !record.is_replaced), "I1");
}

#[test]
fn entries_with_one_replica_keep_the_predecessor_but_do_not_delay_its_successor() {
    let mut world = replaced();
    let metadata = LedgerMetadata::new(ReplicationConfig::new(1, 1, 1).unwrap(), vec![OLD], 0).unwrap();
    let state = LedgerState::Closed { last_entry: EntryId(0), length: 0 };
    world.write(Write::Put { key: LedgerId(2).key(), value: scan::encode(&LedgerMetadata { state, ..metadata }) });
    world.run(20);
    assert!(world.view.node(OLD).is_some_and(|record| record.is_replaced), "I1: {:?}", world.alarms);
    assert_eq!(world.alarms.iter().filter(|text| text.contains("remove-node 3 --force")).count(), 1);

    world.write(Write::Delete { key: LedgerId(2).key() });
    world.run(700);
    assert_eq!(world.view.node(OLD), None);
}

#[test]
fn a_node_that_leaves_is_removed_once_it_is_down_and_its_entries_are_copied() {
    let mut world = World::new(4);
    world.ledger(1, &[NodeId(1), NodeId(2), OLD], 10);
    let record = NodeRecord { cookie: 7, incarnation: 1, is_leaving: true, retiring: true, ..NodeRecord::default() };
    world.write(Write::Put { key: keys::node_key(OLD), value: record.encode() });
    world.run(10);
    assert_eq!(world.bookies[&NEW].len(), 10);
    assert!(world.view.node(OLD).is_some(), "it still runs");

    world.stop(OLD);
    world.run(5);
    assert_eq!(world.view.node(OLD), None);
    assert!(world.store.get(&keys::left_key(7)).is_some());
}

#[test]
fn a_node_that_has_long_been_down_is_removed_as_soon_as_it_is_leaving() {
    let mut world = World::new(4);
    world.ledger(1, &[NodeId(1), NodeId(2), OLD], 10);
    world.stop(OLD);
    world.run(2000);
    assert!(world.view.node(OLD).is_some());

    let mut record = world.view.node(OLD).unwrap().clone();
    record.begin_leaving();
    world.write(Write::Put { key: keys::node_key(OLD), value: record.encode() });
    world.run(5);
    assert_eq!(world.view.node(OLD), None);
}
