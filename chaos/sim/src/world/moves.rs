//! Moves of the primary region in composed runs, and what the applications know about them.
//!
//! **Out of scope**  Executing a move (`primary`).

use super::geo_faults::GeoFault;
use super::nemesis::one_of;
use super::{Event, Fault, Phase, World};
use crate::history::operations::Action;
use crate::queue::{MS, SECOND, Time};
use meta_api::{MetaRequest, Write};
use tenancy::{PrimaryPhase, PrimaryRecord, keys};

const COMMIT_POLL: Time = 20 * MS;

pub(super) fn plan(world: &mut World, until: Time) {
    let primary = world.options.geo.primary;
    for number in 0..primary.switchovers + primary.failovers {
        let at = world.rng.nemesis.range(world.now + SECOND, until - SECOND);
        world.queue.schedule(at, Event::Fault(Fault::LeavePrimary { planned: number < primary.switchovers }));
    }
}

/// Moves the primary to another region. Most failovers follow a failure of the old primary, and are followed by a failback.
pub(super) fn leave_primary(world: &mut World, planned: bool) {
    let (Some(old), Phase::Faults { until }) = (world.apps.app().and_then(|app| app.primary()), world.phase) else {
        return;
    };
    // A protected primary fails right after a commit, when the standby has only a part of the transaction.
    let is_targeted = !planned && world.options.geo.primary.protected;
    let committed_at = world.apps.app().and_then(|app| app.shared().committed_at).filter(|_| is_targeted);
    let awaits_commit = committed_at.is_some_and(|at| at + COMMIT_POLL < world.now) && world.now + 2 * SECOND < until;
    if awaits_commit {
        return world.queue.schedule(world.now + COMMIT_POLL, Event::Fault(Fault::LeavePrimary { planned }));
    }
    let regions = world.options.regions;
    let to = (old + 1 + one_of(regions - 1, &mut world.rng.nemesis)) % regions;
    if planned {
        return world.move_primary(to, true);
    }
    // Clients need time to read from the new primary before the former one returns.
    let (for_time_min, kinds) = if committed_at.is_some() { (5 * SECOND, 4) } else { (SECOND, 5) };
    let for_time = world.rng.nemesis.range(for_time_min, for_time_min + 4 * SECOND);
    match world.rng.nemesis.below(kinds) {
        0 | 1 => world.on_fault(Fault::Geo(GeoFault::Outage { region: old, down_for: for_time })),
        2 | 3 => {
            for link in 0..world.links.len() {
                if world.links[link].between.contains(&old) {
                    world.on_fault(Fault::Cut { link, for_time });
                }
            }
        }
        _ => (),
    }
    let failover_at = world.now + world.rng.nemesis.below(800 * MS);
    world.queue.schedule(failover_at, Event::Fault(Fault::MovePrimary { to, planned: false }));
    if world.rng.nemesis.percent(60) {
        let failback_at = (world.now + for_time + world.rng.nemesis.below(3 * SECOND)).min(until - MS);
        world.queue.schedule(failback_at, Event::Fault(Fault::MovePrimary { to: old, planned: true }));
    }
}

/// No operator announces an election, so the applications learn of one as it is written.
pub(super) fn track_write(world: &mut World, request: &MetaRequest) {
    let MetaRequest::Txn { writes, .. } = request else { return };
    let is_record = |write: &Write| matches!(write, Write::Put { key, .. } if key.starts_with(keys::PRIMARIES));
    if world.options.disaster().is_some() && writes.iter().any(is_record) {
        track(world);
    }
}

/// Tells the applications the newest primary, and ends the moves on whose result all regions agree.
pub(super) fn track(world: &mut World) {
    let Some(app) = world.apps.app().filter(|_| world.options.geo.primary.has_primary()) else { return };
    let running = (0..world.options.regions).filter(|region| !world.lost.contains(region));
    let records: Vec<PrimaryRecord> = running.map(|region| world.regions[region].primary_record()).collect();
    let Some(newest) = records.iter().max_by_key(|record| (record.term, record.step)) else { return };
    let known = &world.operators.newest_record;
    // The others may not have heard of the last change of a region that is lost.
    if newest.auto_failover.is_some() && (newest.term, newest.step) < (known.term, known.step) {
        return;
    }
    app.shared().primary = world.regions.iter().position(|region| Some(&region.name) == newest.home.as_ref());

    let previous = std::mem::replace(&mut world.operators.newest_record, newest.clone());
    let is_first_failover = previous.term == 1 && newest.term > 1 && newest.protected && world.options.regions == 2;
    let taken_over_by = if is_first_failover { app.primary() } else { app.shared().taken_over_by };
    let are_apart = world.links.iter().all(|link| !link.alive || world.options.is_witness(link.between[1]));
    app.shared().taken_over_by = taken_over_by.filter(|_| are_apart);
    let mut operations = app.operations();
    let is_election = newest.auto_failover.is_some() && previous.term > 0 && newest.term > previous.term;
    if let Some(to) = app.primary().filter(|_| is_election) {
        operations.begin(Action::Failover { to }, world.step, world.now);
    }
    // An automatic failover also changes the record when a standby's state changes.
    let has_moved = match newest.auto_failover {
        Some(_) => (previous.term, previous.step) != (newest.term, newest.step),
        None => previous != *newest,
    };
    if has_moved {
        // A write with an unknown outcome may take effect after its operator has given up.
        let is_failover = newest.term > previous.term;
        let mut moves = operations.list.iter_mut().filter(|one| one.action.is_move());
        if let Some(cause) = moves.rfind(|one| one.action.is_failover() == is_failover) {
            cause.end_step = None;
            cause.end_time = None;
        }
    }
    let is_agreed = newest.phase == PrimaryPhase::Settled && records.iter().all(|record| record == newest);
    if is_agreed && world.operators.are_idle() {
        for operation in operations.list.iter_mut().filter(|one| one.action.is_move()) {
            operation.end(world.step, world.now);
        }
    }
}
