//! Executes disk operations, and injects the faults of single disks.

use super::nemesis::one_of;
use super::{Event, Fault, Phase, World};
use crate::disk::SimDisk;
use crate::history::scale::Path;
use crate::host::{DISK_BYTES, ShardRef, disk_space};
use crate::queue::{MS, SECOND, Time};
use crate::storage::DiskChange;
use base::{Mono, Position};
use bookie::disk::{DiskEvent, DiskOp};
use bookie::{DiskId, DiskInput, DiskOutput};
use node::Input;

/// Longest time that a slow disk takes for one operation.
const SLOW_DISK: Time = 2 * SECOND;

/// What happens to one of a node's disks.
#[derive(Clone, Copy, Debug)]
pub enum DiskFault {
    BackUp,
    /// It tears its write and stops; the node keeps running.
    Fail,
    /// The node crashes, and restarts with the change.
    Change(DiskChange),
    Space {
        free_bytes: u64,
    },
}

pub(super) fn execute(world: &mut World, by: ShardRef, output: DiskOutput) {
    match output {
        DiskOutput::Op { disk, op: op @ DiskOp::Read { .. } } => {
            let at = done_at(world, by.host);
            world.queue.schedule(at, Event::DiskRead { by, disk, op });
        }
        DiskOutput::Op { disk, op } => {
            super::roles::check_disk_use(world, by.host);
            let now = Mono(world.now);
            if let Some(device) = device(world, by, disk) {
                device.submit(now, op);
            }
            begin_write(world, by, disk);
        }
        DiskOutput::LossesRecorded { failed } => world.hosts[by.host].storage.record_losses(&failed),
        DiskOutput::Stop { disk } => world.broken = Some(format!("node {by} stops for {disk:?}, but has another")),
    }
}

fn device(world: &mut World, by: ShardRef, disk: DiskId) -> Option<&mut SimDisk> {
    world.hosts[by.host].process_of(by)?.devices[disk.0].as_mut()
}

fn input(disk: DiskId, event: DiskEvent) -> Input {
    Input::Disk(DiskInput::Event { disk, event })
}

/// When an operation that starts now completes.
fn done_at(world: &mut World, host: usize) -> Time {
    let longest = if world.now < world.hosts[host].slow_until { SLOW_DISK } else { world.options.disk_delay };
    world.now + 1 + world.rng.disk.below(longest)
}

/// Fills the page cache, and starts or plans its fsync.
pub(super) fn advance_cache(world: &mut World, by: ShardRef, disk: DiskId) {
    let now = Mono(world.now);
    while let Some(event) = device(world, by, disk).and_then(|device| device.write_cached(now)) {
        world.feed(by, input(disk, event));
    }
    match device(world, by, disk).map(|device| device.begin_sync(now)) {
        Some(Ok(())) => {
            let at = done_at(world, by.host);
            world.queue.schedule(at, Event::DiskWritten { by, disk });
        }
        Some(Err(Some(due))) => world.queue.schedule(due.0, Event::DiskDue { by, disk }),
        Some(Err(None)) | None => (),
    }
}

pub(super) fn plan_power_losses(world: &mut World, until: Time) {
    let Some(caching) = world.options.caching else { return };
    let mut rng = world.seed.fork("power losses");
    let targets: Vec<Vec<usize>> = match caching.hits_region {
        true => (0..world.regions.len()).map(|region| world.hosts_of(region)).collect(),
        false => world.probes.hosts().into_iter().map(|host| vec![host]).collect(),
    };
    for hosts in targets {
        for _ in 0..rng.range(2, 6) {
            world
                .queue
                .schedule(rng.range(world.now, until), Event::Fault(Fault::ArmPowerLoss { hosts: hosts.clone() }));
        }
    }
}

/// An armed power loss strikes just before one of the next fsyncs of cached entries ends, when there is most to lose.
fn lose_power_if_armed(world: &mut World, host: usize) {
    let Some(caching) = world.options.caching.filter(|_| matches!(world.phase, Phase::Faults { .. })) else { return };
    if world.hosts[host].armed_power_loss.is_empty() || !world.rng.disk.percent(50) {
        return;
    }
    world.trace.record(world.now, format_args!("power loss at host {host}"));
    if caching.hits_region {
        let since = world.now.saturating_sub(caching.interval + 2 * world.options.disk_delay + MS);
        world.history.power_losses.push((world.hosts[host].region, since..=world.now));
    }
    for host in std::mem::take(&mut world.hosts[host].armed_power_loss) {
        let devices = world.hosts[host].process.iter_mut().flat_map(|process| process.devices.iter_mut().flatten());
        devices.for_each(|device| device.lose_power(&mut world.rng.disk));
        let down_for = world.rng.nemesis.range(10 * MS, 2 * SECOND);
        world.on_fault(Fault::Crash { host, down_for });
    }
}

fn begin_write(world: &mut World, by: ShardRef, disk: DiskId) {
    if world.options.caching.is_some() {
        return world.queue.schedule(world.now + 1, Event::DiskDue { by, disk });
    }
    let now = Mono(world.now);
    let Some(device) = device(world, by, disk) else { return };
    let Some(early) = device.begin_write(now) else { return };
    if device.is_writing_slice() {
        world.history.scale.reached.insert(Path::SlicedWrite);
    }
    let at = done_at(world, by.host);
    world.queue.schedule(at, Event::DiskWritten { by, disk });
    if let Some(event) = early {
        world.feed_at(world.now + 1, by, input(disk, event));
    }
}

pub(super) fn on_written(world: &mut World, by: ShardRef, disk: DiskId) {
    if device(world, by, disk).is_some_and(|device| device.has_cached_entries()) {
        lose_power_if_armed(world, by.host);
    }
    if let Some(event) =
        device(world, by, disk).and_then(|device| device.finish_sync().or_else(|| device.finish_write()))
    {
        world.feed(by, input(disk, event));
    }
    begin_write(world, by, disk);
}

pub(super) fn on_read(world: &mut World, by: ShardRef, disk: DiskId, op: &DiskOp) {
    let Some(read) = device(world, by, disk).map(|device| device.read(op)) else { return };
    let fails = matches!(world.phase, Phase::Faults { .. })
        && !world.awaits_drills()
        && world.rng.disk.percent(world.options.read_errors);
    if let Some(event) = if fails { SimDisk::fail_read(op) } else { read } {
        world.feed(by, input(disk, event));
    }
}

/// Damages up to three consecutive ones of these entries on every node. Returns those.
pub(super) fn lose_entries(world: &mut World, stored: &[Position]) -> Vec<Position> {
    let first = one_of(stored.len(), &mut world.rng.disk);
    let count = 1 + one_of(3, &mut world.rng.disk);
    let lost: Vec<Position> = stored.iter().copied().skip(first).take(count).collect();
    world.trace.record(world.now, format_args!("the entries {lost:?} are damaged on all disks"));
    for host in &mut world.hosts {
        for position in &lost {
            host.storage.damage(*position);
            let devices = host.process.iter_mut().flat_map(|process| &mut process.devices).flatten();
            devices.for_each(|device| device.damage(*position));
        }
    }
    lost
}

pub(super) fn plan_faults(world: &mut World, until: Time) {
    let Some(scale) = world.options.scale else { return };
    let mut rng = world.seed.fork("disk faults");
    let from = world.now;
    for host in world.probes.hosts() {
        for _ in 0..scale.disk_faults {
            let disk = DiskId(one_of(usize::try_from(scale.disks).unwrap_or(1), &mut rng));
            let at = rng.range(from, until);
            // Some crashes come before the other disks have recorded the failure.
            let longest = if rng.percent(30) { world.options.disk_delay } else { 6 * SECOND };
            let later = until.min(at + rng.below(longest));
            let change = DiskChange::ALL[one_of(DiskChange::ALL.len(), &mut rng)];
            let mut faults = match rng.below(8) {
                0 => {
                    vec![(at, DiskFault::Space { free_bytes: 0 }), (later, DiskFault::Space { free_bytes: DISK_BYTES })]
                }
                1 | 2 => vec![(at, DiskFault::Change(change))],
                3 => vec![(at, DiskFault::Fail)],
                _ => vec![(at, DiskFault::Fail), (later, DiskFault::Change(change))],
            };
            faults.push((rng.range(from, at), DiskFault::BackUp));
            for (at, fault) in faults {
                world.queue.schedule(at, Event::Fault(Fault::Disk { host, disk, fault }));
            }
        }
    }
}

pub(super) fn on_fault(world: &mut World, index: usize, disk: DiskId, fault: DiskFault) {
    let host = &mut world.hosts[index];
    let shard = host.shard(0);
    let device = host.process.as_mut().map(|process| &mut process.devices[disk.0]);
    match fault {
        DiskFault::BackUp => device.into_iter().flatten().for_each(|device| host.storage.back_up(disk, device)),
        DiskFault::Fail => {
            let Some(device) = device.filter(|_| host.storage.may_fail(disk)).and_then(Option::take) else { return };
            host.storage.fail(disk, device.crash(&mut world.rng.disk));
            world.history.scale.reached.insert(Path::DiskFailed);
            world.feed(shard, Input::Disk(DiskInput::Failed { disk }));
        }
        DiskFault::Change(change) => {
            let down_for = world.rng.nemesis.range(10 * MS, SECOND);
            world.on_fault(Fault::Crash { host: index, down_for });
            if world.hosts[index].storage.change(disk, change) {
                world.history.scale.reached.insert(Path::DiskChanged(change));
            }
        }
        DiskFault::Space { free_bytes } => world.feed(shard, disk_space(disk, free_bytes)),
    }
}
