//! Tests of controllers on one store: liveness decisions, and safety with two leaders.

use super::{Controller, ControllerEffect, ControllerInput, FAILURE_TIMEOUT, OBSERVED_MIN, TICK, UNFIT_MAX};
use crate::{NodeFaults, NodeRecord, OwnerRecord, View};
use base::{Effects, Mono, NamespaceName, NodeId, Now, OwnerId, Rng};
use meta_api::{MetaEvent, MetaRequest, MetaResponse, MetaState, Write};
use proptest::prelude::{any, prop_assert, proptest};
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;
use tenancy::{Bundles, keys};

struct TestNode {
    controller: Controller,
    view: View,
    requests: VecDeque<ControllerEffect>,
    events: VecDeque<MetaEvent>,
}

struct World {
    store: MetaState,
    now: Now,
    nodes: Vec<TestNode>,
    /// The owners that each bundle had, in order.
    owners: BTreeMap<String, Vec<OwnerRecord>>,
}

impl World {
    /// Nodes 1 to `nodes`, each with a controller and a view.
    fn new(nodes: u64) -> Self {
        let index = |node| TestNode {
            controller: Controller::new(NodeId(node), OwnerId(9)),
            view: View::new(NodeId(node), 1),
            requests: VecDeque::new(),
            events: VecDeque::new(),
        };
        let now = Now { mono: Mono(10_000_000_000), wall_ms: 0 };
        let mut world =
            Self { store: MetaState::new(), now, nodes: (1..=nodes).map(index).collect(), owners: BTreeMap::new() };
        for node in 1..=nodes {
            let value = NodeRecord { incarnation: 1, ..NodeRecord::default() }.encode();
            world.write(vec![Write::Put { key: keys::node_key(NodeId(node)), value }]);
        }
        world.deliver_all();
        world
    }

    fn write(&mut self, writes: Vec<Write>) {
        self.apply(&MetaRequest::Txn { compare: Vec::new(), writes });
    }

    fn apply(&mut self, request: &MetaRequest) -> MetaResponse {
        let (response, events) = self.store.apply(request);
        for event in &events {
            if let (true, Some(value)) = (event.key.starts_with(keys::OWNERS), &event.value) {
                self.owners.entry(event.key.clone()).or_default().push(OwnerRecord::decode(value).unwrap());
            }
        }
        self.nodes.iter_mut().for_each(|index| index.events.extend(events.iter().cloned()));
        response
    }

    fn send(&mut self, index: usize, input: ControllerInput) {
        let mut fx = Effects::new();
        let TestNode { controller, view, .. } = &mut self.nodes[index];
        controller.handle(self.now, input, view, &mut fx);
        self.nodes[index].requests.extend(fx.take());
    }

    /// Applies one request of a node to the store and delivers the response.
    fn respond(&mut self, index: usize) -> bool {
        let Some(ControllerEffect { id, request }) = self.nodes[index].requests.pop_front() else { return false };
        let response = self.apply(&request);
        self.send(index, ControllerInput::Meta { id, response });
        true
    }

    fn event(&mut self, index: usize) -> bool {
        let Some(event) = self.nodes[index].events.pop_front() else { return false };
        self.nodes[index].view.apply(&event.key, event.revision, event.value.as_deref());
        self.send(index, ControllerInput::ViewChanged);
        true
    }

    /// Advances time without a stall.
    fn tick(&mut self, by: Duration) {
        let mut left = by;
        while left > TICK {
            self.jump(TICK);
            left -= TICK;
        }
        self.jump(left);
    }

    /// Advances time with all nodes stalled.
    fn jump(&mut self, by: Duration) {
        self.now.mono = self.now.mono + by;
        for index in 0..self.nodes.len() {
            let mut fx = Effects::new();
            let TestNode { controller, view, .. } = &mut self.nodes[index];
            controller.on_deadline(self.now, view, &mut fx);
            self.nodes[index].requests.extend(fx.take());
        }
    }

    fn deliver_all(&mut self) {
        loop {
            let some = (0..self.nodes.len()).any(|index| self.respond(index) || self.event(index));
            if !some {
                return;
            }
        }
    }

    fn lead(&mut self, index: usize, term: u64) {
        let leader = Some(NodeId(index as u64 + 1));
        self.send(index, ControllerInput::Leadership { leader, term });
        for peer in (1..=self.nodes.len() as u64).filter(|peer| *peer != index as u64 + 1) {
            self.send(index, ControllerInput::PeerUp { node: NodeId(peer), incarnation: 1 });
        }
    }

    /// Every bundle of one namespace is assigned, as lookups would have it.
    fn assign_all(&mut self, bundles: u32) {
        for range in Bundles::even(bundles).ranges() {
            let bundle = (NamespaceName::parse("a/b").unwrap(), range);
            let request = self.nodes[0].view.assign(&bundle, &BTreeMap::new()).unwrap().request;
            self.apply(&request);
            self.deliver_all();
        }
    }

    fn alive(&self) -> Vec<u64> {
        self.nodes[0].view.live_nodes().map(|node| node.0).collect()
    }
}

#[test]
fn i1_only_a_leader_declares_nodes_up() {
    let mut world = World::new(3);
    world.send(0, ControllerInput::PeerUp { node: NodeId(2), incarnation: 1 });
    world.deliver_all();
    assert_eq!(world.alive(), [0; 0], "I1");
    world.lead(0, 1);
    world.deliver_all();
    assert_eq!(world.alive(), [1, 2, 3]);
}

#[test]
fn i5_a_node_that_cannot_use_the_store_loses_its_bundles_unless_no_node_can() {
    for (failing, expected) in [(&[3][..], vec![1, 2]), (&[1, 2, 3], vec![])] {
        let mut world = World::new(3);
        world.lead(0, 1);
        world.deliver_all();
        world.assign_all(6);
        let faults = NodeFaults { store: true, ..NodeFaults::default() };
        for node in failing {
            let value = NodeRecord { incarnation: 1, faults, ..NodeRecord::default() }.encode();
            world.write(vec![Write::Put { key: keys::node_key(NodeId(*node)), value }]);
        }
        world.deliver_all();

        let mut targets_after = |time: Duration| {
            for _ in 0..time.as_millis() / TICK.as_millis() {
                [2, 3].into_iter().for_each(|node| world.send(0, ControllerInput::PeerActivity { node: NodeId(node) }));
                world.tick(TICK);
                world.deliver_all();
            }
            let moves = world.nodes[0].view.bundles().filter_map(|(_, owner)| owner.moving_to);
            moves.map(|node| node.0).collect::<Vec<_>>()
        };
        assert_eq!(targets_after(UNFIT_MAX - TICK), [0; 0]);
        assert_eq!(targets_after(TICK), expected, "I5");
    }
}

#[test]
fn i2_silence_needs_the_timeout_and_a_refused_connection_does_not() {
    let mut world = World::new(3);
    world.lead(0, 1);
    world.deliver_all();
    world.send(0, ControllerInput::PeerDown { node: NodeId(3), refused: true });
    world.deliver_all();
    assert_eq!(world.alive(), [1, 2], "I2");
    world.send(0, ControllerInput::PeerDown { node: NodeId(2), refused: false });
    world.tick(FAILURE_TIMEOUT - Duration::from_millis(1));
    world.deliver_all();
    assert_eq!(world.alive(), [1, 2]);
    assert_eq!(world.nodes[0].controller.next_deadline(), Some(world.now.mono + Duration::from_millis(1)));
    world.tick(Duration::from_millis(1));
    world.deliver_all();
    assert_eq!(world.alive(), [1], "I2");
}

#[test]
fn i2_a_new_leader_waits_before_declaring_nodes_down() {
    let mut world = World::new(2);
    world.lead(0, 1);
    world.deliver_all();
    world.tick(Duration::from_secs(60));
    world.nodes[0].requests.clear();
    world.send(0, ControllerInput::Leadership { leader: Some(NodeId(2)), term: 2 });
    world.send(1, ControllerInput::Leadership { leader: Some(NodeId(2)), term: 2 });
    world.deliver_all();
    assert_eq!(world.alive(), [1, 2], "I2");
}

#[test]
fn i2_silence_observed_as_a_follower_counts_after_the_election() {
    let mut world = World::new(3);
    world.lead(0, 1);
    world.deliver_all();
    world.assign_all(6);
    for peer in [1, 3] {
        world.send(1, ControllerInput::PeerUp { node: NodeId(peer), incarnation: 1 });
    }
    // Node 1 freezes, and the election takes as long as the failure timeout.
    world.send(0, ControllerInput::Leadership { leader: Some(NodeId(2)), term: 2 });
    world.tick(FAILURE_TIMEOUT);
    world.send(1, ControllerInput::PeerActivity { node: NodeId(3) });
    world.send(1, ControllerInput::Leadership { leader: Some(NodeId(2)), term: 2 });
    world.deliver_all();
    world.tick(OBSERVED_MIN - Duration::from_millis(1));
    world.send(1, ControllerInput::PeerActivity { node: NodeId(3) });
    world.send(1, ControllerInput::ViewChanged);
    world.deliver_all();
    assert_eq!(world.alive(), [1, 2, 3], "I2: a leader that was frozen itself may have unread pings");
    assert_eq!(world.nodes[1].controller.next_deadline(), Some(world.now.mono + Duration::from_millis(1)));
    world.tick(Duration::from_millis(1));
    world.deliver_all();
    assert_eq!(world.alive(), [2, 3], "I2");
    let left = world.owners.values().filter(|owners| owners.last().unwrap().node == NodeId(1)).count();
    assert_eq!(left, 0, "reassignment does not wait for a node known to be down");
}

#[test]
fn i3_bundles_of_a_dead_node_go_to_the_others_evenly_and_nothing_else_moves() {
    let mut world = World::new(3);
    world.lead(0, 1);
    world.deliver_all();
    world.assign_all(12);
    world.tick(FAILURE_TIMEOUT / 2);
    let before = world.owners.clone();
    world.send(0, ControllerInput::PeerDown { node: NodeId(3), refused: true });
    world.send(0, ControllerInput::PeerActivity { node: NodeId(2) });
    world.deliver_all();
    world.tick(FAILURE_TIMEOUT / 2);
    world.deliver_all();
    let mut loads: BTreeMap<u64, usize> = BTreeMap::new();
    for (key, owners) in &world.owners {
        let last = owners.last().unwrap();
        *loads.entry(last.node.0).or_default() += 1;
        if before[key].last().unwrap().node != NodeId(3) {
            assert_eq!(owners.len(), before[key].len(), "I3: {key} moved");
        } else {
            assert_eq!(owners.len(), before[key].len() + 1);
        }
    }
    assert_eq!(loads, BTreeMap::from([(1, 6), (2, 6)]));
}

#[test]
fn a_node_that_started_again_is_replaced() {
    let mut world = World::new(2);
    world.lead(0, 1);
    world.deliver_all();
    let value = NodeRecord { incarnation: 2, ..NodeRecord::default() }.encode();
    world.write(vec![Write::Put { key: keys::node_key(NodeId(2)), value }]);
    world.deliver_all();
    assert_eq!(world.alive(), [1]);
    world.send(0, ControllerInput::PeerUp { node: NodeId(2), incarnation: 2 });
    world.tick(Duration::from_millis(200));
    world.deliver_all();
    assert_eq!(world.nodes[0].view.alive(NodeId(2)).map(|(incarnation, _)| incarnation), Some(2));
}

proptest! {
    /// Two nodes that both consider themselves leader, a third that flaps, and responses and events in any order.
    #[test]
    fn two_controllers_at_once_never_move_a_bundle_of_a_living_owner(seed in any::<u64>()) {
        let mut world = World::new(3);
        let mut rng = Rng::new(seed);
        world.lead(0, 1);
        world.deliver_all();
        world.assign_all(6);
        world.lead(1, 1);
        for _ in 0..300 {
            let index = usize::try_from(rng.range(0, 1)).unwrap();
            match rng.range(0, 7) {
                0 => world.send(index, ControllerInput::PeerDown { node: NodeId(3), refused: true }),
                1 => world.send(index, ControllerInput::PeerUp { node: NodeId(3), incarnation: 1 }),
                2 => world.tick(Duration::from_millis(rng.range(1, 200))),
                3 | 4 => { world.respond(index); }
                _ => { world.event(index); }
            }
            for (index, peer) in [(0, 2), (1, 1)] {
                world.send(index, ControllerInput::PeerActivity { node: NodeId(peer) });
            }
        }
        for (key, owners) in &world.owners {
            let ascends = owners.windows(2).all(|pair| pair[0].epoch + 1 == pair[1].epoch);
            prop_assert!(ascends, "epochs of {key} ascend: {owners:?}");
            // Nodes 1 and 2 never went down: what they own stays theirs.
            let stays = owners.windows(2).all(|pair| pair[0].node == NodeId(3));
            prop_assert!(stays, "I3: {key} moved from a living owner: {owners:?}");
        }
        // Both keep leading, and the region converges: every bundle has a live owner.
        for index in 0..2 {
            world.send(index, ControllerInput::PeerUp { node: NodeId(3), incarnation: 1 });
        }
        for _ in 0..20 {
            world.deliver_all();
            world.tick(Duration::from_millis(110));
            for (index, peers) in [(0, [2, 3]), (1, [1, 3])] {
                for peer in peers {
                    world.send(index, ControllerInput::PeerActivity { node: NodeId(peer) });
                }
            }
        }
        world.deliver_all();
        prop_assert!(world.nodes[0].view.orphans().next().is_none());
    }
}

#[test]
fn i2_a_stalled_leader_observes_before_declaring_nodes_down() {
    let mut world = World::new(3);
    world.lead(0, 1);
    world.deliver_all();
    world.assign_all(6);
    let before = world.owners.clone();
    // The leader wakes up, and its timer fires before it reads its sockets.
    world.jump(FAILURE_TIMEOUT * 5);
    world.deliver_all();
    world.tick(OBSERVED_MIN - Duration::from_millis(1));
    world.deliver_all();
    assert_eq!(world.alive(), [1, 2, 3], "I2: unread pings may be in its sockets");
    world.send(0, ControllerInput::PeerActivity { node: NodeId(2) });
    world.tick(Duration::from_millis(1));
    world.deliver_all();
    assert_eq!(world.alive(), [1, 2], "I2");
    assert!(
        before.iter().all(|(key, owners)| {
            owners.last().unwrap().node == NodeId(3) || world.owners[key].len() == owners.len()
        })
    );
}

#[test]
fn nodes_are_declared_up_again_when_their_connections_resume() {
    let mut world = World::new(3);
    world.lead(0, 1);
    world.deliver_all();
    assert_eq!(world.nodes[0].view.live_nodes().count(), 3);
    world.tick(FAILURE_TIMEOUT);
    world.deliver_all();
    assert_eq!(world.nodes[0].view.live_nodes().collect::<Vec<_>>(), [NodeId(1)]);
    for node in [2, 3] {
        world.send(0, ControllerInput::PeerActivity { node: NodeId(node) });
    }
    world.deliver_all();
    assert_eq!(world.nodes[0].view.live_nodes().count(), 3);
}
