//! Tests of rack and affinity placement during re-replication.

use super::*;
use crate::PlacementRule;
use base::NamespaceName;
use serde_json::{Value, from_value, json};

/// The bookies that hold the ledgers of nodes 1 to 3 after node 3 is permanently lost.
fn after_a_loss(racks: Value, local: Value) -> BTreeSet<u64> {
    let mut world = World::new(6);
    for node in (1..=6).map(NodeId) {
        let record = NodeRecord { incarnation: 1, peer_address: format!("b{}", node.0), ..NodeRecord::default() };
        world.write(Write::Put { key: keys::node_key(node), value: record.encode() });
    }
    world.view.set_rule(PlacementRule::Racks(from_value(racks).unwrap()));
    world.view.set_namespace(&NamespaceName::parse("a/b").unwrap(), &from_value(local).unwrap());
    (1..=12).for_each(|ledger| world.ledger(ledger, &[1, 2, 3].map(NodeId), 1));
    world.stop(NodeId(3));
    world.run(GRACE.as_secs() + 60);
    (1..=12).flat_map(|ledger| world.metadata(ledger).bookies()).map(|node| node.0).collect()
}

#[test]
fn a_new_replica_goes_to_a_rack_that_has_none() {
    assert_eq!(after_a_loss(json!({ "default": { "b5": { "rack": "/far" } } }), json!({})), [1, 2, 5].into());
}

#[test]
fn a_new_replica_stays_within_the_affinity_groups_if_possible() {
    let racks = json!({ "fast": { "b1": {}, "b2": {}, "b3": {} }, "spare": { "b6": {} } });
    let affinity = |secondary: &str| json!({ "bookieAffinity": { "bookkeeperAffinityGroupPrimary": "fast", "bookkeeperAffinityGroupSecondary": secondary } });
    assert_eq!(after_a_loss(racks.clone(), affinity("other, spare")), [1, 2, 6].into());
    assert_eq!(after_a_loss(racks, affinity("other")), [1, 2, 4, 5, 6].into());
}
