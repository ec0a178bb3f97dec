//! Isolation, anti-affinity and resource quotas: at assignments, after a death, at hand-overs and in the balance.

use super::*;
use crate::{Controller, ControllerInput, Isolation, PlacementRule};
use proptest::collection::vec;
use serde_json::{Value, from_value, json};
use std::collections::BTreeSet;

fn named(namespace: &str) -> NamespaceName {
    NamespaceName::parse(namespace).unwrap()
}

impl World {
    fn of_nodes(count: usize) -> Self {
        Self::new(&vec![&[][..]; count])
    }

    /// The namespaces of tenant `vip` get these nodes.
    fn isolate(&mut self, (primary, secondary): (&str, &str), min_limit: u32, scope: &str) {
        let policy = json!({ "namespaces": ["vip/.*"], "primary": [primary], "secondary": [secondary], "unload_scope": scope,
            "auto_failover_policy": { "parameters": { "min_limit": min_limit.to_string() } } });
        self.view.set_rule(PlacementRule::Isolation(
            Isolation::default().updated(from_value(json!({ "p": policy })).unwrap()),
        ));
    }

    fn set_local(&mut self, namespace: &str, local: Value) {
        self.view.set_namespace(&named(namespace), &from_value(local).unwrap());
    }

    fn group(&mut self, namespaces: &[&str]) {
        namespaces.iter().for_each(|namespace| self.set_local(namespace, json!({ "antiAffinityGroup": "g" })));
    }

    /// Looks up `count` more bundles of a namespace.
    fn look_up(&mut self, namespace: &str, count: usize, units: u64) {
        for _ in 0..count {
            let bundle = (named(namespace), bundle(self.traffic.len()).1);
            self.apply(&self.view.assign(&bundle, &BTreeMap::new()).unwrap().request);
            self.traffic.insert(bundle, units);
        }
    }

    fn nodes_of(&self, namespace: &str) -> Vec<u64> {
        let bundles = self.traffic.keys().filter(|bundle| bundle.0 == named(namespace));
        let nodes: BTreeSet<NodeId> = bundles.filter_map(|bundle| self.view.served_by(bundle)).collect();
        nodes.into_iter().map(|node| node.0).collect()
    }

    /// A node dies, and the controller decides once, with no time passing.
    fn kill(&mut self, dead: u64) {
        self.set_alive(dead, false);
        let mut controller = Controller::new(NodeId(1), OwnerId(9));
        let mut fx = Effects::new();
        let mut tell = |input| controller.handle(self.now, input, &self.view, &mut fx);
        for (node, ..) in self.view.nodes() {
            tell(ControllerInput::PeerUp { node, incarnation: 1 });
            if self.view.alive(node).is_none() {
                tell(ControllerInput::PeerDown { node, refused: true });
            }
        }
        tell(ControllerInput::Leadership { leader: Some(NodeId(1)), term: 1 });
        fx.take().into_iter().for_each(|effect| self.apply(&effect.request));
    }

    fn carry_out(&mut self, request: Option<MetaRequest>) {
        self.apply(&request.unwrap());
        while self.view.bundles().any(|(_, record)| record.moving_to.is_some()) {
            self.hand_over();
        }
    }
}

#[test]
fn an_isolated_namespace_goes_to_its_secondary_and_comes_back_and_others_stay_off_its_primary() {
    let mut world = World::of_nodes(3);
    world.isolate(("n3", "n2"), 1, "changed");
    world.look_up("vip/a", 4, 50_000);
    world.look_up("zoo/a", 20, 0);
    world.rounds(50);
    assert_eq!((world.nodes_of("vip/a"), world.nodes_of("zoo/a")), (vec![3], vec![1, 2]), "View I6");
    assert_eq!(world.moves, [], "neither heat nor counts cross the border");
    world.kill(3);
    assert_eq!((world.nodes_of("vip/a"), world.view.orphans().count()), (vec![2], 0));
    world.set_alive(3, true);
    world.rounds(SAMPLES - 1);
    assert_eq!(world.moves, [], "I6: it may go again at once");
    world.rounds(50);
    assert_eq!((world.nodes_of("vip/a"), world.moves.len()), (vec![3], 4));
    world.kill(3);
    world.kill(2);
    assert_eq!((world.nodes_of("vip/a"), world.of(1).len()), (vec![], 20), "unassignable bundles do not block others");
}

#[test]
fn secondaries_join_while_fewer_primaries_have_room_than_the_policy_wants() {
    let mut world = World::of_nodes(4);
    let vip = named("vip/a");
    world.isolate(("n[34]", "n2:8080"), 2, "changed");
    assert_eq!(world.view.allowed(&vip), [3, 4].map(NodeId));
    world.read_only = Some(NodeId(4));
    world.round();
    world.look_up("vip/a", 6, 0);
    assert_eq!(world.nodes_of("vip/a"), [2, 3]);
    world.isolate(("(?:n).*0", "n"), 1, "changed");
    assert_eq!(world.view.allowed(&vip), [], "a pattern matches the whole host, and no port by chance");
}

#[test]
fn a_hot_primary_sheds_to_another_and_parts_of_a_bundle_stay_among_them() {
    let mut world = World::of_nodes(3);
    world.isolate(("n1", ""), 1, "changed");
    world.look_up("vip/a", 2, 9_000);
    let parts = [bundle(7).1, bundle(8).1];
    let change = world.view.split(&(named("vip/a"), bundle(0).1), &parts, |part| *part == parts[0]).unwrap();
    assert_eq!(change.compare.len(), 2, "no other node gets a part");
    world.isolate(("n[13]", ""), 1, "changed");
    world.rounds(50);
    assert_eq!((world.nodes_of("vip/a"), world.moves.len()), (vec![1, 3], 1));
}

#[test]
fn with_the_scope_none_bundles_stay_until_they_are_unloaded() {
    let mut world = World::of_nodes(3);
    world.look_up("vip/a", 3, 0);
    world.look_up("zoo/a", 3, 0);
    world.isolate(("n3", ""), 1, "none");
    world.rounds(50);
    assert_eq!((world.moves.len(), world.view.misplaced_namespaces()), (0, BTreeSet::new()));
    world.carry_out(world.view.unload(&named("vip/a")));
    assert_eq!(world.nodes_of("vip/a"), [3]);
    world.isolate(("n3", ""), 1, "changed");
    assert_eq!(world.view.misplaced_namespaces(), BTreeSet::from([named("zoo/a")]));
    world.carry_out(world.view.move_misplaced(&named("zoo/a")));
    assert_eq!((world.nodes_of("zoo/a"), world.moves.len()), (vec![1, 2], 4));
}

#[test]
fn namespaces_of_a_group_keep_apart_by_domains_then_by_nodes() {
    let mut world = World::of_nodes(4);
    let domains = json!({ "left": { "brokers": ["n1:8080", "http://N2:8080"] } });
    world.view.set_rule(PlacementRule::Domains(from_value(domains).unwrap()));
    world.group(&["t/a", "t/b", "stranger/a"]);
    world.look_up("t/a", 4, 0);
    world.look_up("t/b", 4, 0);
    let both = |world: &World| (world.nodes_of("t/a"), world.nodes_of("t/b"));
    assert_eq!(both(&world), (vec![1, 2], vec![3, 4]));
    world.kill(4);
    assert_eq!(both(&world), (vec![1, 2], vec![3]));
    world.kill(3);
    assert_eq!(world.view.orphans().count(), 0, "availability takes priority over anti-affinity");
    world.rounds(50);
    assert_eq!(both(&world), (vec![2], vec![1]));
}

#[test]
fn a_bundle_counts_for_as_many_as_its_quota_says_until_its_traffic_is_measured() {
    for (dynamic, later) in [(false, [1, 6]), (true, [3, 4])] {
        let mut world = World::of_nodes(2);
        let quota = json!({ "memory": 800, "dynamic": dynamic });
        world.set_local("t/big", json!({ "resourceQuotas": { bundle(0).1.to_string(): quota } }));
        world.look_up("t/big", 1, 10);
        world.look_up("t/small", 6, 0);
        assert_eq!(world.counts(2), [1, 6]);
        world.rounds(100);
        assert_eq!(world.counts(2), later);
        world.view.set_rule(PlacementRule::Quota(from_value(quota).unwrap()));
        world.rounds(100);
        assert_eq!(world.counts(2), [3, 4], "all are expected to be as large");
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    #[test]
    fn i6_rules_that_come_late_are_met_and_then_nothing_moves(
        domains in vec(0..3_u8, 3..6), bundles in vec((0..5_usize, 0..4_000_u64), 4..16)
    ) {
        let names = ["t/a", "t/b", "vip/a", "vip/b", "zoo/a"];
        let mut world = World::of_nodes(domains.len());
        bundles.iter().for_each(|(at, units)| world.look_up(names[*at], 1, *units));
        let mut said = tenancy::FailureDomains::new();
        for (node, domain) in (1..).zip(&domains) {
            said.entry(domain.to_string()).or_default().brokers.insert(format!("n{node}:8080"));
        }
        world.view.set_rule(PlacementRule::Domains(said));
        world.group(&names[..4]);
        world.isolate(("n1", ""), 1, "changed");
        world.rounds(200);
        let moved = world.moves.len();
        world.rounds(40);
        prop_assert_eq!(world.moves.len(), moved);
        for name in names {
            prop_assert!(world.nodes_of(name).iter().all(|node| (*node == 1) == name.starts_with("vip")));
        }
        prop_assert!(world.nodes_of("t/a").iter().all(|node| !world.nodes_of("t/b").contains(node)));
    }
}
