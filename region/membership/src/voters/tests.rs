//! Membership changes for given members and nodes.

use super::{Members, NodeHealth, VoterChange};
use base::NodeId;
use std::collections::{BTreeMap, BTreeSet};

const UP: NodeHealth =
    NodeHealth { started: true, alive: true, lost: false, has_successor: false, is_broker: false, is_leaving: false };
const DOWN: NodeHealth = NodeHealth { alive: false, ..UP };
const LOST: NodeHealth = NodeHealth { alive: false, lost: true, ..UP };

fn set(ids: &[u64]) -> BTreeSet<NodeId> {
    ids.iter().copied().map(NodeId).collect()
}

fn next(nodes: &[(u64, NodeHealth)], voters: &[u64], learners: &[u64]) -> Option<VoterChange> {
    let nodes: BTreeMap<NodeId, NodeHealth> = nodes.iter().map(|(node, known)| (NodeId(*node), *known)).collect();
    Members { leader: NodeId(1), nodes, voters: set(voters), learners: set(learners) }.next_change()
}

#[test]
fn nodes_become_learners_and_then_voters_two_at_a_time() {
    assert_eq!(next(&[(1, UP), (2, UP)], &[1], &[]), Some(VoterChange::AddLearner(NodeId(2))));
    assert_eq!(next(&[(1, UP), (2, UP)], &[1], &[2]), None, "I1: two voters tolerate no failure");
    let three = [(1, UP), (2, UP), (3, UP)];
    assert_eq!(next(&three, &[1], &[2, 3]), Some(VoterChange::Promote(NodeId(2))));
    assert_eq!(next(&three, &[1, 2], &[3]), Some(VoterChange::Promote(NodeId(3))));
    assert_eq!(next(&three, &[1, 2, 3], &[]), None);
}

#[test]
fn i2_a_node_is_promoted_only_when_started_and_alive() {
    let joining = NodeHealth { started: false, ..UP };
    let nodes = |third, fourth| [(1, UP), (2, UP), (3, third), (4, fourth)];
    assert_eq!(next(&nodes(joining, DOWN), &[1, 2], &[3, 4]), None);
    assert_eq!(next(&nodes(joining, UP), &[1, 2], &[3, 4]), Some(VoterChange::Promote(NodeId(4))));
}

#[test]
fn a_removed_node_leaves_whatever_it_was() {
    assert_eq!(next(&[(1, UP), (2, UP), (3, UP)], &[1, 2], &[9]), Some(VoterChange::Remove(NodeId(9))));
    assert_eq!(next(&[(1, UP), (2, UP)], &[1, 2, 3], &[]), Some(VoterChange::Remove(NodeId(3))));
    assert_eq!(next(&[(2, UP), (3, UP)], &[1, 2, 3], &[]), Some(VoterChange::Remove(NodeId(1))), "the leader itself");
    assert_eq!(next(&[(1, UP), (2, UP)], &[1, 2], &[]), None, "of two voters neither is spared");
    // The new node takes the place of the removed one.
    assert_eq!(next(&[(1, UP), (2, UP), (4, UP)], &[1, 2], &[]), Some(VoterChange::AddLearner(NodeId(4))));
    assert_eq!(next(&[(1, UP), (2, UP), (4, UP)], &[1, 2], &[4]), Some(VoterChange::Promote(NodeId(4))));
    assert_eq!(
        next(&[(1, UP), (2, UP), (3, UP), (4, UP)], &[1, 2, 3, 4, 5], &[]),
        Some(VoterChange::Remove(NodeId(5)))
    );
    assert_eq!(next(&[(1, UP), (2, UP), (3, UP), (4, UP)], &[1, 2, 3, 4], &[]), Some(VoterChange::Demote(NodeId(4))));
}

#[test]
fn i3_a_voter_that_stays_down_gives_its_vote_to_a_live_node() {
    let four = |second, fourth| [(1, UP), (2, second), (3, UP), (4, fourth)];
    assert_eq!(next(&four(DOWN, UP), &[1, 2, 3], &[4]), None, "its grace is not over");
    assert_eq!(next(&four(LOST, DOWN), &[1, 2, 3], &[4]), None, "no live learner can replace it");
    assert_eq!(next(&four(LOST, UP), &[1, 2, 3], &[4]), Some(VoterChange::Promote(NodeId(4))));
    assert_eq!(next(&four(LOST, UP), &[1, 2, 3, 4], &[]), Some(VoterChange::Demote(NodeId(2))));
    assert_eq!(next(&four(LOST, UP), &[1, 3, 4], &[2]), None);
    assert_eq!(
        next(&four(DOWN, UP), &[1, 2, 3, 4], &[]),
        Some(VoterChange::Demote(NodeId(2))),
        "three that live can lose one"
    );
    // The node came back in between, so another voter is demoted.
    assert_eq!(next(&four(UP, UP), &[1, 2, 3, 4], &[]), Some(VoterChange::Demote(NodeId(4))));
}

#[test]
fn i4_brokers_neither_vote_nor_raise_the_number_of_voters() {
    let broker = NodeHealth { is_broker: true, ..UP };
    assert_eq!(next(&[(1, UP), (2, UP), (3, LOST), (4, broker)], &[1, 2, 3], &[4]), None);
    assert_eq!(next(&[(1, UP), (2, UP), (3, UP), (4, UP), (5, broker)], &[1, 2, 3], &[4, 5]), None);
}

#[test]
fn i3_a_successor_takes_the_vote_of_its_predecessor_without_a_grace_period() {
    let replaced = NodeHealth { has_successor: true, ..DOWN };
    let nodes = [(1, UP), (2, UP), (3, replaced), (4, UP)];
    assert_eq!(next(&nodes, &[1, 2, 3], &[4]), Some(VoterChange::Promote(NodeId(4))));
    assert_eq!(next(&nodes, &[1, 2, 3, 4], &[]), Some(VoterChange::Demote(NodeId(3))));
    assert_eq!(next(&nodes, &[1, 2, 4], &[3]), None);

    let with_spare = [(1, UP), (2, UP), (3, replaced), (4, UP), (5, UP)];
    assert_eq!(next(&with_spare, &[1, 2, 4], &[3, 5]), None, "four nodes remain, which need three voters");
}

#[test]
fn i5_nodes_that_leave_give_their_votes_to_those_that_stay() {
    let leaving = NodeHealth { is_leaving: true, ..UP };
    let five = [(1, leaving), (2, leaving), (3, UP), (4, UP), (5, UP)];
    assert_eq!(next(&five, &[1, 2, 3, 4, 5], &[]), Some(VoterChange::Demote(NodeId(1))), "the leader itself");
    assert_eq!(next(&five, &[2, 3, 4, 5], &[1]), Some(VoterChange::Demote(NodeId(2))));
    assert_eq!(next(&five, &[2, 3, 4], &[1, 5]), Some(VoterChange::Promote(NodeId(5))));
    assert_eq!(next(&five, &[3, 4, 5], &[1, 2]), None);

    let one_down = [(1, UP), (2, leaving), (3, DOWN), (4, UP), (5, UP)];
    assert_eq!(next(&one_down, &[1, 2, 3, 4, 5], &[]), Some(VoterChange::Demote(NodeId(3))), "I3");
}
