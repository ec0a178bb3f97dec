//! The permanent loss of a node, and which nodes repair its ledgers. `replicas` checks the result.

use super::{Event, Fault, World};
use crate::history::scale::Path;
use crate::options::Variant;
use crate::queue::{SECOND, Time};
use base::{LedgerId, OwnerId};
use context::owners::Component;
use wire::bookie::BookieRequest;

/// A read by a repair.
#[derive(Clone, Copy, Debug)]
pub(super) struct RepairRead {
    host: usize,
    ledger: LedgerId,
    at: Time,
}

pub(super) fn plan_loss(world: &mut World, until: Time) {
    if world.options.is(Variant::Repair) || world.options.is(Variant::Large) {
        let at = world.seed.fork("node loss").range(world.now + 3 * SECOND, until);
        world.queue.schedule(at, Event::Fault(Fault::LoseNode { region: 0 }));
    }
}

/// Destroys the node that stores the most ledgers.
pub(super) fn lose_node(world: &mut World, region: usize) {
    let replicas: Vec<_> = world.regions[region].ledgers().flat_map(|(_, metadata)| metadata.bookies()).collect();
    let stored = |host: &usize| replicas.iter().filter(|node| node.journal_writer() == world.hosts[*host].node).count();
    let Some(host) = world.hosts_of(region).into_iter().max_by_key(stored) else { return };
    world.trace.record(world.now, format_args!("{host} is lost"));
    world.crash(host);
    world.hosts[host].is_lost = true;
}

pub(super) fn record_request(world: &mut World, host: usize, request: &BookieRequest) {
    let BookieRequest::Read { id, ledger, .. } = *request else { return };
    // The upper bits carry the incarnation.
    if OwnerId(id.owner.0 & u64::from(u32::MAX)) == Component::Auditor.id()
        && let Some(last) =
            world.repair_reads.insert(world.hosts[host].region, RepairRead { host, ledger, at: world.now })
        && last.host != host
        && last.ledger != ledger
        && world.now < last.at + SECOND
        && !world.leads(host)
    {
        world.history.scale.reached.insert(Path::ParallelRepair);
    }
}
