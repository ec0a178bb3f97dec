//! Checks the choice of gateways, and that it does not follow the metadata leader.
//!
//! **Invariants** checked
//! - G1  without other faults, an election moves no gateway and reopens no link.
//! - G2  after the faults, each lane of a region has exactly one gateway, and no other lane has any.

use super::nemesis::one_of;
use super::{Event, Fault, Phase, World};
use crate::history::scale::Path;
use crate::host::ShardRef;
use crate::options::Variant;
use crate::queue::{SECOND, Time};
use node::Output;
use wire::region::RegionFrame;

/// Links open for this long after a topic's first message, or after it has moved.
const OPEN_WITHIN: Time = 4 * SECOND;
const ELECTIONS: usize = 8;

pub(super) fn plan_elections(world: &mut World, until: Time) {
    let mut rng = world.seed.fork("elections");
    for _ in 0..if world.options.is(Variant::Elections) { ELECTIONS } else { 0 } {
        let region = one_of(world.regions.len(), &mut rng);
        world.queue.schedule(rng.range(world.now + OPEN_WITHIN, until), Event::Fault(Fault::Depose { region }));
    }
}

/// Leaves a region without a leader until its next election.
pub(super) fn depose(world: &mut World, region: usize) {
    if are_links_settled(world) {
        world.history.scale.reached.insert(Path::WatchedElection);
    }
    world.leaders[region].leader = None;
}

/// Whether the faults may begin: G1 needs all lanes to be connected first.
pub(super) fn are_ready(world: &World) -> bool {
    !world.options.is(Variant::Elections)
        || wrong_gateways(world).is_none()
            && world.links.iter().all(|link| {
                link.alive && link.up == [true; 2] || link.between.iter().any(|side| link.lane >= lanes(world, *side))
            })
}

fn are_links_settled(world: &World) -> bool {
    let Phase::Faults { until } = world.phase else { return false };
    world.now >= world.owners_changed_at.max(until - world.options.faults_for) + OPEN_WITHIN
}

/// G1
pub(super) fn record_output(world: &mut World, by: ShardRef, output: &Output) {
    let is_reset = match output {
        Output::ConnectRegions { .. } => matches!(world.phase, Phase::Faults { .. }),
        Output::Region { frame: RegionFrame::Open { .. }, .. } => are_links_settled(world),
        Output::Region { lane: 1.., frame: RegionFrame::Entry { .. }, .. } => {
            world.history.scale.reached.insert(Path::FurtherLane);
            false
        }
        _ => false,
    };
    if is_reset && world.options.is(Variant::Elections) {
        world.history.scale.gateway_violation = Some(format!("G1: an election made host {by} emit {output:?}"));
        world.phase = Phase::Over;
    }
}

/// A region has one lane while a node without lanes runs.
fn lanes(world: &World, region: usize) -> u8 {
    let mut processes =
        world.hosts.iter().filter(|host| host.region == region).filter_map(|host| host.process.as_ref());
    if processes.all(|process| process.knows_lanes) { world.options.lanes_in(region) } else { 1 }
}

/// Describes a violation of G2, if there is one.
pub(super) fn wrong_gateways(world: &World) -> Option<String> {
    world.options.scale?;
    (0..world.regions.len()).filter(|region| !world.lost.contains(region)).find_map(|region| {
        let processes =
            world.hosts.iter().filter(|host| host.region == region).filter_map(|host| host.process.as_ref());
        let mut held: Vec<u8> = processes.flat_map(|process| &process.lanes).copied().collect();
        held.sort_unstable();
        let is_wrong = !held.iter().copied().eq(0..lanes(world, region));
        is_wrong.then(|| format!("G2: the gateways of region {region} hold the lanes {held:?}"))
    })
}
