//! Placement in a region whose nodes have roles.

use super::{World, bundle};
use crate::{BalanceEffect, NodeFaults, NodeLoad, NodeRecord, NodeRole};
use base::{Effects, NodeId};
use meta_api::{MetaRequest, MetaResponse, Write};
use std::collections::BTreeMap;
use tenancy::keys;

/// Adds nodes, and runs one tick.
fn join(world: &mut World, nodes: &[u64], role: NodeRole) {
    for node in nodes {
        let value = NodeRecord { incarnation: 1, role, ..NodeRecord::default() }.encode();
        let writes = vec![Write::Put { key: keys::node_key(NodeId(*node)), value }];
        world.apply(&MetaRequest::Txn { compare: Vec::new(), writes });
        world.set_alive(*node, true);
    }
    world.balancer.handle_view(world.now, &world.view);
    tick(world);
}

fn tick(world: &mut World) {
    Vec::from_iter(world.view.live_nodes()).into_iter().for_each(|node| world.report_load(node.0));
    let mut fx = Effects::new();
    world.balancer.on_tick(world.now, NodeLoad::default(), &world.view, &mut fx);
    for effect in fx.take() {
        let BalanceEffect::Meta { id, request } = effect else { continue };
        world.apply(&request);
        world.balancer.handle_meta(id, &MetaResponse::Committed { revision: world.view.revision() });
        world.hand_over();
    }
}

#[test]
fn new_brokers_double_their_bundles_with_each_tick_until_they_have_their_share_of_the_traffic() {
    let loads = [0, 0, 0, 0, 0, 0, 900, 900, 900, 900, 900, 900];
    let mut world = World::new(&[&loads, &loads]);
    join(&mut world, &[3], NodeRole::Broker);
    for count in [1, 2, 4] {
        assert_eq!(world.counts(3)[2], count);
        tick(&mut world);
    }
    assert_eq!((world.counts(3), world.units(3), world.moves.len()), (vec![8; 3], 3_600, 8));
    join(&mut world, &[4, 5, 6], NodeRole::Broker);
    (0..2).for_each(|_| tick(&mut world));
    assert_eq!(world.counts(6), [4; 6]);
}

#[test]
fn a_new_broker_gets_its_share_only_once_it_can_use_the_store() {
    let mut world = World::new(&[&[0; 4]]);
    let faults = NodeFaults { store: true, ..NodeFaults::default() };
    let value = NodeRecord { incarnation: 1, role: NodeRole::Broker, faults, ..NodeRecord::default() }.encode();
    let writes = vec![Write::Put { key: keys::node_key(NodeId(2)), value }];
    world.apply(&MetaRequest::Txn { compare: Vec::new(), writes });
    world.set_alive(2, true);
    world.balancer.handle_view(world.now, &world.view);
    world.rounds(20);
    assert_eq!(world.moves, []);

    join(&mut world, &[2], NodeRole::Broker);
    tick(&mut world);
    assert_eq!(world.counts(2), [2, 2]);
}

#[test]
fn a_new_broker_gets_no_pinned_bundle() {
    let mut world = World::new(&[&[0; 6]]);
    world.balancer.set_pinned((0..5).map(bundle).collect());
    join(&mut world, &[2], NodeRole::Broker);
    assert_eq!(world.moves, [(bundle(5), NodeId(2))]);
}

#[test]
fn a_storage_node_gets_no_bundle_even_without_a_broker() {
    let mut world = World::new(&[&[5_000; 6]]);
    join(&mut world, &[2], NodeRole::Storage);
    world.rounds(20);
    assert_eq!(world.moves, []);
    assert_eq!(world.view.move_bundle(&bundle(0), NodeId(2)), None);
    world.set_alive(1, false);
    assert_eq!(world.view.assign(&bundle(0), &BTreeMap::new()), None);
    assert_eq!(world.view.assign_to(&bundle(0), NodeId(2)), None);
}
