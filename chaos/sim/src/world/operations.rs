//! What Kubernetes and an operator do to a region's machines, between the other faults (ADR 0066, ADR 0068).
//!
//! A node's disk is destroyed as soon as the node permits its stop, and the next operation begins as soon as the new node is ready. So
//! the checks of the clients' history show whether those two answers were right.
//!
//! **Invariants** checked
//! - O1  each operation ends within its time, and afterwards the region has registered exactly the nodes that exist.
//! - O2  a recovery keeps every message that its survivor has. The majority is lost at a moment when the survivor has all of them.

use super::store::LATE_LONG;
use super::voters::REGION;
use super::{Event, Fault, World};
use crate::history::scale::Path;
use crate::host::ShardRef;
use crate::options::{Options, Variant};
use crate::queue::{SECOND, Time};
use admin::{RecoveryPlan, StopKind};
use base::{EntryId, LedgerId, Rng};
use node::Input;
use std::collections::{BTreeSet, VecDeque};
use wire::bookie::EntryRange;

const OPERATIONS: usize = 5;
const OPERATION_TIME_MAX: Time = 200 * SECOND;
/// The first region's machines, and those that remain after it is scaled down.
const MACHINES: usize = 5;
const MACHINES_MIN: usize = 3;
/// How often a process repeats its request to stop. A machine also stays off for this long, so that its last frames have arrived.
const INTERVAL: Time = SECOND;
/// More than any simulated ledger has.
const ENTRIES_MAX: i64 = 2000;

/// One step of an operation. Each waits for its condition.
#[derive(Clone, Debug)]
enum Step {
    /// These hosts get SIGTERM, and lose their disks when they exit.
    Stop(BTreeSet<usize>, StopKind),
    /// All hosts but this one are destroyed.
    LoseMajority {
        survivor: usize,
    },
    Recover {
        survivor: usize,
    },
    /// This host starts on an empty disk.
    Join(usize),
    /// Every node is ready, and those that are gone are removed.
    Settle(Path),
}

#[derive(Debug, Default)]
pub(super) struct Operations {
    steps: VecDeque<Step>,
    step_began: Time,
    next_attempt: Time,
}

impl Operations {
    pub(super) fn plan(options: &Options) -> Self {
        if !options.is(Variant::Operations) {
            return Self::default();
        }
        let mut rng = Rng::new(options.seed).fork("operations");
        let has_three_replicas = options.cluster.takeovers.is_some_and(|takeovers| takeovers.quorums == (3, 3, 2));
        let extra = MACHINES_MIN..MACHINES;
        let mut machines = MACHINES;
        let mut steps = VecDeque::new();
        for _ in 0..OPERATIONS {
            let host = usize::try_from(rng.below(machines as u64)).unwrap_or(0);
            match (machines, rng.below(4)) {
                (MACHINES, 1..) => {
                    steps
                        .extend([Step::Stop(extra.clone().collect(), StopKind::Leave), Step::Settle(Path::ScaledDown)]);
                    machines = MACHINES_MIN;
                }
                (MACHINES_MIN, 1) => {
                    steps.extend(extra.clone().map(Step::Join).chain([Step::Settle(Path::ScaledUp)]));
                    machines = MACHINES;
                }
                (MACHINES_MIN, 2) if has_three_replicas => {
                    steps.extend([Step::LoseMajority { survivor: host }, Step::Recover { survivor: host }]);
                    steps.extend((0..machines).filter(|other| *other != host).map(Step::Join));
                    steps.push_back(Step::Settle(Path::MajorityRecovered));
                }
                _ => {
                    steps.extend([Step::Stop([host].into(), StopKind::Restart), Step::Join(host)]);
                    steps.push_back(Step::Settle(Path::NodeReplaced));
                }
            }
        }
        Self { steps, ..Self::default() }
    }

    /// Describes the step that has not ended.
    pub(super) fn unfinished(&self) -> Option<String> {
        self.steps.front().map(|step| format!("O1: the operator waits in {step:?}"))
    }

    pub(super) fn is_within_time(&self, now: Time) -> bool {
        !self.steps.is_empty() && now < self.step_began + OPERATION_TIME_MAX
    }
}

/// Called regularly.
pub(super) fn advance(world: &mut World) {
    let Some(step) = world.operations.steps.front().cloned() else { return };
    if world.now < world.operations.next_attempt {
        return;
    }
    let is_done = match &step {
        Step::Stop(hosts, kind) => request_stops(world, hosts, *kind),
        Step::LoseMajority { survivor } => lose_majority(world, *survivor),
        Step::Recover { survivor } => recover(world, *survivor),
        Step::Join(host) => join(world, *host),
        Step::Settle(path) => settle(world, *path),
    };
    if is_done {
        world.trace.record(world.now, format_args!("operation {step:?} has ended"));
        world.operations.steps.pop_front();
        world.operations.step_began = world.now;
    }
}

fn request_stops(world: &mut World, hosts: &BTreeSet<usize>, kind: StopKind) -> bool {
    world.operations.next_attempt = world.now + INTERVAL;
    // The region removes a leaving node that has crashed, and Kubernetes does not start its pod again.
    let registered = world.regions[REGION].nodes();
    for host in hosts {
        let host = &mut world.hosts[*host];
        host.is_lost |= host.process.is_none() && !registered.contains_key(&host.node);
    }
    let running: Vec<usize> = hosts.iter().copied().filter(|host| !world.hosts[*host].is_lost).collect();
    for host in &running {
        // An isolated node stops unasked after a while, and Kubernetes would not evict it: it is not ready.
        if world.hosts[*host].is_awake() && world.reaches_metadata(*host) {
            world.feed(world.hosts[*host].shard(0), Input::RequestStop(kind));
        }
    }
    running.is_empty()
}

/// Handles a node's answer to its request to stop.
pub(super) fn permit_stop(world: &mut World, by: ShardRef) {
    match world.operations.steps.front() {
        Some(Step::Stop(hosts, _)) if hosts.contains(&by.host) => {
            world.queue.schedule(world.now, Event::Fault(Fault::Crash { host: by.host, down_for: 0 }));
            world.hosts[by.host].is_lost = true;
        }
        _ => world.alarms.push(format!("node {by} stops without a request")),
    }
}

/// O2
fn lose_majority(world: &mut World, survivor: usize) -> bool {
    let lost: Vec<usize> = (0..MACHINES_MIN).filter(|host| *host != survivor).collect();
    let has_everything = world.regions[REGION].ledgers().all(|(ledger, metadata)| {
        // A bookie may have unconfirmed entries beyond the end of a closed ledger.
        let end = metadata.closed().map_or(ENTRIES_MAX, |(last_entry, _)| last_entry.0 + 1);
        let entries_of = |host| stored_entries(world, host, ledger, end);
        let Some(kept) = entries_of(survivor) else { return false };
        lost.iter().all(|host| entries_of(*host).is_some_and(|entries| entries.is_subset(&kept)))
    });
    if has_everything {
        for host in lost {
            world.crash(host);
            world.hosts[host].is_lost = true;
        }
        // Until then, a write of the lost nodes with an unknown outcome may be applied.
        world.operations.next_attempt = world.now + LATE_LONG + INTERVAL;
    }
    has_everything
}

/// Those before `end`; `None` if the host's process does not run.
fn stored_entries(world: &World, host: usize, ledger: LedgerId, end: i64) -> Option<BTreeSet<i64>> {
    let bookie = world.hosts[host].process.as_ref()?.shards[0].node.bookie();
    let (missing, until) = bookie.missing(ledger, EntryRange { first: EntryId(0), end: EntryId(ENTRIES_MAX) });
    let is_missing = |entry: &i64| missing.iter().any(|range| (range.first.0..range.end.0).contains(entry));
    Some((0..until.0.min(end)).filter(|entry| !is_missing(entry)).collect())
}

fn recover(world: &mut World, survivor: usize) -> bool {
    let host = &world.hosts[survivor];
    let node = host.node;
    let wall_ms = host.clocks(world.now, world.now).wall_ms;
    let plan = RecoveryPlan::new(world.regions[REGION].metadata(), &BTreeSet::from([node]), wall_ms);
    for request in &plan.requests {
        world.apply(REGION, None, request);
    }
    if let Some(group) = &mut world.voters {
        group.force(node);
    }
    true
}

fn join(world: &mut World, host: usize) -> bool {
    let leader = world.leaders[REGION].leader;
    if !leader.is_some_and(|leader| world.reaches_metadata(leader)) {
        return false;
    }
    // A node that was frozen meanwhile has not noticed that its connection ended.
    let former = world.hosts[host].node;
    for other in world.hosts_of(REGION) {
        world.feed_all(other, || Input::PeerDown { node: former, refused: true });
    }
    let node = world.regions[REGION].join(host as u64 + 1, &world.options);
    world.hosts[host].become_node(node, &world.options);
    world.announce_changes(REGION);
    world.start_host(host);
    true
}

/// O1
fn settle(world: &mut World, path: Path) -> bool {
    let hosts = world.hosts.iter().filter(|host| host.region == REGION && !host.is_lost);
    let are_ready = hosts.clone().all(|host| {
        let core = host.process.as_ref().map(|process| process.shards[0].node.broker().core());
        core.is_some_and(|core| core.readiness(host.node).is_ok())
    });
    let existing: BTreeSet<_> = hosts.map(|host| host.node).collect();
    let is_settled = are_ready && world.regions[REGION].nodes().into_keys().eq(existing);
    if is_settled {
        world.history.scale.reached.insert(path);
    }
    is_settled
}
