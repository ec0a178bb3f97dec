//! The Raft membership of a region whose nodes change. Its leader makes the changes that the server's would.
//!
//! **Out of scope**  Elections (`store`).

use super::World;
use crate::options::{Options, Variant};
use base::NodeId;
use membership::{Members, VoterChange};
use node::Input;
use std::collections::{BTreeMap, BTreeSet};

/// The only region whose nodes change.
pub(super) const REGION: usize = 0;

#[derive(Debug)]
pub(super) struct Voters {
    pub(super) voters: BTreeSet<NodeId>,
    learners: BTreeSet<NodeId>,
    changes: u64,
    /// Host → its process, and the number of changes that it knows.
    notified: BTreeMap<usize, (u64, u64)>,
}

impl Voters {
    /// `None` for a run whose nodes stay the same.
    pub(super) fn of(options: &Options) -> Option<Self> {
        options.is(Variant::Operations).then(|| Self {
            voters: (1..=options.nodes_in(REGION)).map(NodeId).collect(),
            learners: BTreeSet::new(),
            changes: 0,
            notified: BTreeMap::new(),
        })
    }

    /// As `cluster recover` does.
    pub(super) fn force(&mut self, survivor: NodeId) {
        self.voters = BTreeSet::from([survivor]);
        self.learners.clear();
        self.changes += 1;
    }

    fn apply(&mut self, change: VoterChange) {
        let (VoterChange::AddLearner(node)
        | VoterChange::Promote(node)
        | VoterChange::Demote(node)
        | VoterChange::Remove(node)) = change;
        self.voters.remove(&node);
        self.learners.remove(&node);
        match change {
            VoterChange::AddLearner(_) | VoterChange::Demote(_) => self.learners.insert(node),
            VoterChange::Promote(_) => self.voters.insert(node),
            VoterChange::Remove(_) => false,
        };
        self.changes += 1;
    }
}

/// Makes the next change, and tells each node that reaches the leader.
pub(super) fn reconcile(world: &mut World) {
    if let Some(change) = next_change(world)
        && let Some(group) = &mut world.voters
    {
        group.apply(change);
        world.trace.record(world.now, format_args!("{change:?}"));
    }
    for host in world.hosts_of(REGION) {
        let is_reached = world.hosts[host].is_awake() && world.reaches_metadata(host);
        let Some(group) = world.voters.as_mut().filter(|_| is_reached) else { continue };
        let known = (world.hosts[host].boot, group.changes);
        if group.notified.insert(host, known) != Some(known) {
            let voters = Vec::from_iter(group.voters.iter().copied());
            let learners = Vec::from_iter(group.learners.iter().copied());
            world.feed_all(host, || Input::Members { voters: voters.clone(), learners: learners.clone() });
        }
    }
}

fn next_change(world: &World) -> Option<VoterChange> {
    let group = world.voters.as_ref()?;
    let leader = world.leaders[REGION].leader.filter(|leader| world.reaches_metadata(*leader))?;
    let region = &world.regions[REGION];
    let records = region.nodes();
    let alive = records.keys().copied().filter(|node| region.alive(*node).is_some()).collect();
    // No run lasts as long as a voter's grace period.
    let nodes = Members::health_of(&records, &alive, |_| false);
    let leader = world.hosts[leader].node;
    Members { leader, nodes, voters: group.voters.clone(), learners: group.learners.clone() }.next_change()
}
