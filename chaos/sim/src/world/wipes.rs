//! A lost region that returns under its name, on empty or old disks (ADR 0065, section 7).
//!
//! Its clients stay gone, and the checks treat the messages that only it had as lost.
//!
//! **Invariants**
//! - I1  the region becomes an exact copy again, and the primary after a switchover: a run does not end before. The other regions then
//!   follow its logs, so their readers notice what it lacks.

use super::geo_faults::GeoFault;
use super::{Event, Fault, World};
use crate::options::NAMESPACE;
use crate::queue::{MS, SECOND, Time};
use crate::region::{Region, name_of, spare_index};
use base::NamespaceName;
use std::ops::Range;

const OLD_DISKS_PERCENT: u64 = 40;
/// The region returns before or after its successor takes over.
const DOWN_FOR_MAX: Time = 8 * SECOND;
const SWITCHOVER_INTERVAL: Time = 5 * SECOND;
/// The skew up to which the server keeps its own clock.
const CLOCK_SKEW_MAX_MS: i64 = 2_000;

#[derive(Debug, Default)]
pub(super) struct Wipe {
    /// The region, until it has been the primary again.
    awaited: Option<usize>,
    snapshot_of: Option<usize>,
    switch_over_at: Time,
}

impl Wipe {
    /// Whether the run waits only for the switchover to the region that has returned.
    pub(super) fn is_rebuilding(&self) -> bool {
        self.switch_over_at > 0
    }
}

impl World {
    /// `running` ends when the region is lost.
    pub(super) fn plan_wipe(&mut self, region: usize, running: Range<Time>) {
        if !self.options.geo.primary.has_wipes {
            return;
        }
        self.operators.wipe.awaited = Some(region);
        let mut rng = self.rng.nemesis.fork("wipes");
        if rng.percent(OLD_DISKS_PERCENT) {
            let at = rng.range(running.start, running.end);
            self.queue.schedule(at, Event::Fault(Fault::Geo(GeoFault::Snapshot { region })));
        }
        let at = running.end + rng.range(100 * MS, DOWN_FOR_MAX);
        self.queue.schedule(at, Event::Fault(Fault::Geo(GeoFault::Wipe { region })));
    }

    pub(super) fn snapshot_region(&mut self, region: usize) {
        let hosts = self.hosts_of(region);
        if hosts.iter().any(|host| self.hosts[*host].process.is_none()) {
            return;
        }
        hosts.into_iter().for_each(|host| self.hosts[host].snapshot_with_region());
        self.regions[region].snapshot_metadata();
        self.operators.wipe.snapshot_of = Some(region);
    }

    pub(super) fn wipe_region(&mut self, region: usize) {
        let has_snapshot = self.operators.wipe.snapshot_of == Some(region);
        self.trace.record(self.now, format_args!("region {region} returns; old disks: {has_snapshot}"));
        if has_snapshot {
            self.regions[region].restore_metadata();
            self.history.old_disks = Some((region, self.step));
        } else {
            self.regions[region].wipe(
                region,
                &NamespaceName::new(NAMESPACE.0, NAMESPACE.1).expect("a valid name"),
                &self.options,
            );
        }
        self.restart_region(region, has_snapshot);
    }

    /// Starts a region with a new name and number in the place of a lost one. It and all other voters know each other.
    pub(super) fn replace_region(&mut self, region: usize) {
        let mut added = Region::replacement(region, &self.options);
        for other in (0..self.regions.len()).filter(|other| *other != region) {
            added.register(&self.regions[other], other, &self.options);
            self.regions[other].register(&added, region, &self.options);
            self.announce_changes(other);
        }
        // The others must not take the end of a connection to the lost region for news of the new one.
        for link in 0..self.links.len() {
            if let Some(side) = self.links[link].side_of(region) {
                self.on_side_down(link, 1 - side, self.links[link].conn);
            }
        }
        self.regions[region] = added;
        if let Some(app) = self.apps.app() {
            app.shared().region_names[region] = name_of(spare_index(&self.options));
            app.shared().unannounced_region = Some(region);
        }
        self.restart_region(region, false);
    }

    /// Does what `server::clock_sync` does before a node loads a topic: a clock that is far from the region's median is replaced by it.
    /// A region that has lost its latest counters relies on that to use no ledger id or transaction id twice.
    fn agree_on_time(&mut self, region: usize) {
        let hosts = self.hosts_of(region);
        let mut offsets: Vec<i64> = hosts.iter().map(|host| self.hosts[*host].wall_offset_ms()).collect();
        offsets.sort_unstable();
        let median = offsets[(offsets.len() - 1) / 2];
        for host in hosts {
            let correction = median - self.hosts[host].wall_offset_ms();
            if correction.abs() > CLOCK_SKEW_MAX_MS {
                self.hosts[host].wall_jump(correction);
            }
        }
    }

    fn restart_region(&mut self, region: usize, has_snapshot: bool) {
        self.lost.remove(&region);
        self.history.returned_at = Some(self.now);
        // Its meters have gone back with its disks.
        self.history.usage.retain(|(of, _)| *of != region);
        self.agree_on_time(region);
        for host in self.hosts_of(region) {
            if has_snapshot {
                self.hosts[host].restore_with_region();
            } else {
                self.hosts[host].wipe(&self.options);
            }
            self.queue.schedule(self.now, Event::Fault(Fault::Restart { host }));
        }
    }

    /// I1. Called when no move is running, and the clients have got everything.
    pub(super) fn has_rebuilt_wiped_region(&mut self) -> bool {
        let Some(region) = self.operators.wipe.awaited else { return true };
        if self.lost.contains(&region) || self.regions[region].is_emptied() {
            return false;
        }
        let name = Some(&self.regions[region].name);
        if self.regions.iter().all(|other| other.primary_record().home.as_ref() == name) {
            self.operators.wipe.awaited = None;
        } else if self.now >= self.operators.wipe.switch_over_at {
            self.operators.wipe.switch_over_at = self.now + SWITCHOVER_INTERVAL;
            self.move_primary(region, true);
        }
        false
    }
}
