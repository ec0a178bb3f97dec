//! Checks that a bookie keeps its promises through disk faults.
//!
//! Quorums hide most wrong responses of one bookie from clients. So the simulator records what the bookie confirms to other nodes,
//! and probes it with requests that change nothing if it is correct.
//!
//! **Invariants** checked
//! - B1  a bookie never denies an entry that it has stored or cached, while the metadata assigns that entry to it.
//! - B2  a bookie that has confirmed a fence stores no later add without the recovery flag.

use super::nemesis::one_of;
use super::{Event, Phase, World};
use crate::history::scale::Path;
use crate::host::ShardRef;
use crate::queue::{MS, Time};
use base::{EntryData, EntryId, LedgerId, NodeId, OwnerId, RequestId, Rng};
use bytes::Bytes;
use node::Input;
use std::collections::{BTreeMap, BTreeSet};
use wire::bookie::{AddOutcome, BookieRequest, BookieResponse, EntryRange, LacOutcome, ReadOutcome};

/// The sender of probes; no node has this id.
const PROBER: NodeId = NodeId(9999);
const INTERVAL: Time = 500 * MS;
/// Beyond the end of every simulated ledger.
const UNUSED_ENTRY: EntryId = EntryId(1_000_000);

#[derive(Debug, Default)]
struct Promises {
    /// The entry that was stored last; the one in limbo while there is one.
    stored: BTreeMap<LedgerId, EntryId>,
    in_limbo: BTreeSet<LedgerId>,
    /// Fencing requests without a response.
    fencing: BTreeSet<(NodeId, RequestId, LedgerId)>,
    fenced: BTreeSet<LedgerId>,
}

/// The promises of the hosts whose disks fail.
#[derive(Debug, Default)]
pub(super) struct Probes(BTreeMap<usize, Promises>);

impl Probes {
    pub(super) fn hosts(&self) -> Vec<usize> {
        self.0.keys().copied().collect()
    }

    pub(super) fn record_request(&mut self, host: usize, from: NodeId, request: &BookieRequest) {
        if let BookieRequest::Read { id, ledger, fence: true, .. } | BookieRequest::ReadLac { id, ledger, fence: true } =
            request
            && let Some(promises) = self.0.get_mut(&host)
        {
            promises.fencing.insert((from, *id, *ledger));
        }
    }
}

/// Chooses the host of each region whose disks or power fail.
pub(super) fn start(world: &mut World) {
    if world.options.scale.is_some_and(|scale| scale.disk_faults > 0) || world.options.has_node_power_losses() {
        let mut rng: Rng = world.seed.fork("probes");
        for region in 0..world.regions.len() {
            let hosts = world.hosts_of(region);
            world.probes.0.insert(hosts[one_of(hosts.len(), &mut rng)], Promises::default());
        }
        world.queue.schedule(INTERVAL, Event::ProbeTick);
    }
}

pub(super) fn on_tick(world: &mut World) {
    if !world.history.scale.bookie_violations.is_empty() {
        world.phase = Phase::Over;
    }
    for host in world.probes.hosts() {
        probe(world, host);
    }
    world.queue.schedule(world.now + INTERVAL, Event::ProbeTick);
}

/// Also called right after a start or a disk fault, when the loss is not recorded yet.
pub(super) fn probe(world: &mut World, index: usize) {
    let host = &world.hosts[index];
    let Some(promises) = world.probes.0.get_mut(&index).filter(|_| host.is_awake()) else { return };
    promises.stored.retain(|ledger, _| world.regions[host.region].has_key(&ledger.key()));
    // The response to a read names its entry only through the id.
    let id = |entry: EntryId| RequestId::new(OwnerId(0), entry.0.cast_unsigned());
    let reads = promises.stored.iter().map(|(&ledger, &from)| BookieRequest::Read {
        id: id(from),
        ledger,
        from,
        entries_max: 1,
        bytes_max: 1,
        fence: false,
    });
    let adds = promises.fenced.iter().map(|&ledger| {
        let entry = UNUSED_ENTRY;
        let data = EntryData::new(Bytes::new(), Bytes::from_static(b"probe"));
        BookieRequest::Add { id: id(entry), ledger, entry, lac: EntryId::NONE, recovery: false, cached: false, data }
    });
    let to = host.shard(0);
    let requests = reads.chain(adds).collect::<Vec<_>>();
    for request in requests {
        world.feed(to, Input::PeerRequest { from: PROBER, request });
    }
}

pub(super) fn record_response(world: &mut World, by: ShardRef, to: NodeId, response: &BookieResponse) {
    if to == PROBER {
        return check(world, by.host, response);
    }
    let Some(promises) = world.probes.0.get_mut(&by.host) else { return };
    match *response {
        BookieResponse::Added { ledger, entry, outcome: AddOutcome::Stored | AddOutcome::Written, .. }
            if !promises.in_limbo.contains(&ledger) =>
        {
            // The fsync of an earlier entry is reported after the write of the one that is at risk.
            let cached = promises.stored.get(&ledger).copied().filter(|_| world.options.caching.is_some());
            promises.stored.insert(ledger, cached.map_or(entry, |cached| cached.max(entry)));
        }
        BookieResponse::Read { outcome: ReadOutcome::Unknown, .. }
        | BookieResponse::Lac { outcome: LacOutcome::Unknown, .. } => (),
        BookieResponse::Read { id, ledger, .. } | BookieResponse::Lac { id, ledger, .. } => {
            promises.fenced.extend(promises.fencing.remove(&(to, id, ledger)).then_some(ledger));
        }
        _ => (),
    }
}

fn check(world: &mut World, index: usize, response: &BookieResponse) {
    let Some(promises) = world.probes.0.get_mut(&index) else { return };
    let host = &world.hosts[index];
    let history = &mut world.history.scale;
    match *response {
        BookieResponse::Added { ledger, outcome: AddOutcome::Stored, .. } => {
            history.bookie_violations.push(format!("B2: host {index} has forgotten its fence of ledger {ledger}"));
        }
        BookieResponse::Read { id, ledger, outcome: ReadOutcome::NoSuchEntry | ReadOutcome::NoSuchLedger } => {
            let entry = EntryId(id.seq.cast_signed());
            let is_assigned = world.regions[host.region].ledger(ledger).is_some_and(|metadata| {
                metadata.closed().is_none_or(|(last, _)| entry <= last)
                    && metadata.is_assigned(host.node, EntryRange { first: entry, end: entry.next() })
            });
            if is_assigned {
                history.bookie_violations.push(format!("B1: host {index} denies entry {entry} of ledger {ledger}"));
            }
            promises.stored.remove(&ledger);
            promises.in_limbo.remove(&ledger);
        }
        BookieResponse::Read { ledger, outcome: ReadOutcome::Unknown, .. } => {
            promises.in_limbo.insert(ledger);
            history.reached.insert(Path::EntryInLimbo);
        }
        BookieResponse::Read { ledger, .. } => {
            history.reached.extend(promises.in_limbo.remove(&ledger).then_some(Path::EntryRestored));
        }
        _ => (),
    }
}
