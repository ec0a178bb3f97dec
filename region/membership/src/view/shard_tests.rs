//! Ownership and placement with several shards per node.

use super::*;
use crate::{BalanceEffect, BalanceOptions, Balancer, ShardAddresses};
use base::{Effects, Mono, Now, OwnerId};

const ONE: NodeId = NodeId(1);
const TWO: NodeId = NodeId(2);

fn put(view: &mut View, key: &str, value: Option<&[u8]>) {
    view.apply(key, view.revision() + 1, value);
}

fn start(view: &mut View, node: NodeId, shards: usize, format: u32) {
    let shards = vec![ShardAddresses::default(); shards];
    let record = NodeRecord { incarnation: 1, newest_format: Some(format), shards, ..NodeRecord::default() };
    put(view, &keys::node_key(node), Some(&record.encode()));
    put(view, &keys::alive_key(node), Some(&AliveRecord { incarnation: 1 }.encode()));
}

fn assign_all(view: &mut View, bundles: u32) -> Vec<NodeId> {
    for range in tenancy::Bundles::even(bundles).ranges() {
        let bundle = (NamespaceName::parse("a/b").unwrap(), range);
        if let Some(assignment) = view.assign(&bundle, &BTreeMap::new()) {
            put(view, &keys::owner_key(&bundle.0, range), Some(&assignment.record.encode()));
        }
    }
    view.bundles().map(|(_, record)| record.node).collect()
}

#[test]
fn bundles_spread_over_shards_which_are_not_nodes_and_die_with_theirs() {
    let mut view = View::new(ONE, 1);
    start(&mut view, ONE, 2, 10);
    start(&mut view, TWO, 4, 10);
    assert_eq!(assign_all(&mut view, 5), [ONE, ONE.shard(1), TWO.shard(1), TWO.shard(2), TWO.shard(3)]);
    assert_eq!(view.open_nodes().collect::<Vec<_>>(), [ONE, TWO]);
    assert_eq!(view.bundles_on(TWO).count(), 3);
    put(&mut view, &keys::alive_key(TWO), None);
    assert_eq!(view.orphans().count(), 3);
}

#[test]
fn an_older_node_deactivates_shards_but_a_joining_one_does_not() {
    let mut view = View::new(ONE.shard(1), 1);
    start(&mut view, ONE, 4, 10);
    assign_all(&mut view, 3);
    put(&mut view, &keys::node_key(TWO), Some(&NodeRecord::default().encode()));
    assert_eq!(view.owned_bundles().count(), 1);
    start(&mut view, TWO, 0, 9);
    assert_eq!(view.owned_bundles().count(), 0);
    assert_eq!(assign_all(&mut view, 3), [ONE, TWO, ONE]);
}

#[test]
fn bundles_leave_a_dedicated_shard_0_after_the_upgrade() {
    let mut view = View::new(ONE, 1);
    start(&mut view, ONE, 4, 10);
    start(&mut view, TWO, 0, 9);
    assert_eq!(assign_all(&mut view, 2), [ONE, TWO]);
    start(&mut view, TWO, 0, 10);
    (0..4).map(|index| ONE.shard(index)).chain([TWO]).for_each(|shard| view.set_load(shard, NodeLoad::default()));
    let now = Now { mono: Mono(0), wall_ms: 0 };
    let mut fx = Effects::new();
    let mut balancer = Balancer::new(OwnerId(1), BalanceOptions::standard());
    balancer.set_leading(now, true);
    (0..3).for_each(|_| balancer.on_tick(now, NodeLoad::default(), &view, &mut fx));
    let Some(BalanceEffect::Meta { request, .. }) = fx.take().pop() else { panic!("no bundle moves") };
    assert_eq!(Some(request), view.move_bundle(view.bundles().next().unwrap().0, ONE.shard(1)));
}
