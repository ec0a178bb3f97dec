//! Faults of whole regions and between more than two regions.
//!
//! Temporary outages, permanent region loss, one-way cuts, and operators who remove a region from the namespace's replication and
//! add it back.
//!
//! **Invariants**
//! - I1  in the end the namespace is replicated to all regions, whatever happened to the operators' requests.

use super::nemesis::one_of;
use super::{Event, Fault, World};
use crate::history::Lost;
use crate::options::NAMESPACE;
use crate::queue::{MS, SECOND, Time};
use crate::region::name_of;
use admin::Method;
use base::Rng;
use bytes::Bytes;
use meta_api::{MetaRequest, Write};
use std::collections::BTreeSet;

/// In a run without other faults, the minimum time before the region is lost.
const QUIET_PERIOD: Time = 4 * SECOND;
/// How soon subscriptions of a lost region resume in another one.
const RESUME_WITHIN: Time = 3 * SECOND;
/// Maximum ack sync delay on top of the link delay: acks are collected for 100 ms.
const ACK_SYNC_WITHIN: Time = 100 * MS;
/// Time until a topic that moved to another node replicates again.
const OPEN_WITHIN: Time = 2 * SECOND;
/// Pause between two tries to have the namespace replicated to all.
const RETRY_INTERVAL: Time = 2 * SECOND;
/// Percentage of the isolations during which a voter loses its ballots.
const BALLOT_LOSS_PERCENT: u64 = 25;

/// The start or end of a region-level fault.
#[derive(Clone, Copy, Debug)]
pub enum GeoFault {
    /// All nodes crash, and restart with their disks.
    Outage { region: usize, down_for: Time },
    /// All nodes crash, and their disks are lost.
    Loss { region: usize },
    /// The disks of a region are copied, if it is running.
    Snapshot { region: usize },
    /// A lost region starts again under its name, on that copy or else on empty disks.
    Wipe { region: usize },
    /// The current primary, or sometimes a standby, is cut off, paused or down.
    Isolation { for_time: Time },
    /// A voter restarts without its ballots, like a witness that has lost its disk.
    BallotLoss { region: usize },
    /// One direction is cut, and no new connection is made meanwhile.
    OneWayCut { link: usize, side: usize, for_time: Time },
    /// An operator in region `via` removes `region` from the namespace's replication.
    Departure { via: usize, region: usize, for_time: Time },
    /// It is put back.
    Return { via: usize },
}

/// How a region fails for a while.
#[derive(Clone, Copy, Debug)]
pub(super) enum Isolation {
    Outage,
    Pause,
    OneWayCut,
    Cut,
}

impl World {
    pub(super) fn plan_geo_faults(&mut self, from: Time, until: Time) {
        let regions = self.regions.len();
        let ways = self.links.len();
        let geo = self.options.geo.clone();
        let mut rng = self.rng.nemesis.fork("wide");
        let mut faults = Vec::new();
        for _ in 0..geo.outages {
            faults.push(GeoFault::Outage {
                region: one_of(regions, &mut rng),
                down_for: rng.range(100 * MS, 12 * SECOND),
            });
        }
        for _ in 0..geo.one_way_cuts {
            let link = one_of(ways, &mut rng);
            let side = one_of(2, &mut rng);
            faults.push(GeoFault::OneWayCut { link, side, for_time: rng.range(100 * MS, 20 * SECOND) });
        }
        for _ in 0..geo.departures {
            let via = one_of(regions, &mut rng);
            let region = one_of(regions, &mut rng);
            faults.push(GeoFault::Departure { via, region, for_time: rng.range(100 * MS, 10 * SECOND) });
        }
        if let Some(auto) = geo.primary.auto_failover {
            let timeout = auto.timeout_ms * MS;
            faults.extend(
                (0..auto.isolations).map(|_| GeoFault::Isolation { for_time: rng.range(timeout / 2, 3 * timeout) }),
            );
        }
        for fault in faults {
            self.queue.schedule(from + rng.below(until - from), Event::Fault(Fault::Geo(fault)));
        }
        let able: Vec<usize> = (0..regions).filter(|region| geo.shape.stays_connected(*region, regions)).collect();
        if let Some(region) = rng.pick(&able).copied().filter(|_| geo.loses_region) {
            let peace = if geo.fault_free { QUIET_PERIOD } else { 0 };
            let at = from + peace + rng.below(until - from - peace);
            self.queue.schedule(at, Event::Fault(Fault::Geo(GeoFault::Loss { region })));
            self.plan_wipe(region, from..at);
        }
    }

    pub(super) fn on_geo_fault(&mut self, fault: GeoFault) {
        match fault {
            GeoFault::Outage { region, down_for } => {
                for host in self.hosts_of(region) {
                    self.on_fault(Fault::Crash { host, down_for });
                }
            }
            GeoFault::Loss { region } => self.lose(region),
            GeoFault::Snapshot { region } => self.snapshot_region(region),
            GeoFault::Wipe { region } => self.wipe_region(region),
            GeoFault::Isolation { for_time } => self.isolate(for_time),
            GeoFault::BallotLoss { region } => self.lose_ballots(region),
            GeoFault::OneWayCut { link, side, for_time } => {
                self.links[link].cut_one_way(side, self.now + for_time);
                self.notice_stall(link, for_time);
            }
            GeoFault::Departure { via, region, for_time } => {
                self.replicate_to(via, |other| other != region);
                let back = Fault::Geo(GeoFault::Return { via });
                self.queue.schedule(self.now + for_time, Event::Fault(back));
            }
            GeoFault::Return { via } => self.replicate_to(via, |_| true),
        }
    }

    fn isolate(&mut self, for_time: Time) {
        let records = self.regions.iter().map(|region| region.primary_record());
        let home = records.max_by_key(|record| (record.term, record.step)).and_then(|record| record.home);
        let primary = self.regions.iter().position(|region| Some(&region.name) == home.as_ref());
        let region = primary
            .filter(|_| self.rng.nemesis.percent(75))
            .unwrap_or_else(|| one_of(self.regions.len(), &mut self.rng.nemesis));
        let kind = match self.rng.nemesis.below(5) {
            0 => Isolation::Outage,
            1 => Isolation::Pause,
            2 => Isolation::OneWayCut,
            _ => Isolation::Cut,
        };
        self.isolate_region(region, kind, for_time);
        if self.rng.nemesis.percent(BALLOT_LOSS_PERCENT) {
            let region = one_of(self.regions.len(), &mut self.rng.nemesis);
            let after = self.rng.nemesis.below(for_time);
            self.queue.schedule(self.now + after, Event::Fault(Fault::Geo(GeoFault::BallotLoss { region })));
        }
    }

    pub(super) fn isolate_region(&mut self, region: usize, kind: Isolation, for_time: Time) {
        let links: Vec<_> =
            (0..self.links.len()).filter_map(|link| Some((link, self.links[link].side_of(region)?))).collect();
        let faults: Vec<Fault> = match kind {
            Isolation::Outage => vec![Fault::Geo(GeoFault::Outage { region, down_for: for_time })],
            Isolation::Pause => {
                self.hosts_of(region).into_iter().map(|host| Fault::Freeze { host, for_time }).collect()
            }
            Isolation::OneWayCut => {
                let flip = one_of(2, &mut self.rng.nemesis);
                links
                    .into_iter()
                    .map(|(link, side)| Fault::Geo(GeoFault::OneWayCut { link, side: side ^ flip, for_time }))
                    .collect()
            }
            Isolation::Cut => links.into_iter().map(|(link, _)| Fault::Cut { link, for_time }).collect(),
        };
        faults.into_iter().for_each(|fault| self.on_fault(fault));
    }

    fn lose_ballots(&mut self, region: usize) {
        // Two voters without their ballots leave no majority, and a composed run has no operator who overrules it.
        let is_second_loss =
            !self.lost.is_empty() || self.regions.iter().any(|other| !other.has_ballot() || other.is_emptied());
        // `geo add-witness` refuses a new disk while a replaced primary has not heard of the election.
        let terms: BTreeSet<u64> =
            self.regions[..self.options.regions].iter().map(|own| own.primary_record().term).collect();
        if (is_second_loss || terms.len() > 1) && self.options.disaster().is_some() {
            return;
        }
        self.operators.has_lost_ballots = true;
        self.on_geo_fault(GeoFault::Outage { region, down_for: 100 * MS });
        let ballots = self.regions[region].metadata().iter_prefix(tenancy::keys::BALLOTS);
        let writes = ballots.map(|(key, _)| Write::Delete { key: key.to_owned() }).collect();
        self.regions[region].apply(&MetaRequest::Txn { compare: Vec::new(), writes });
    }

    /// Removes a region and all its clients; its replicated subscriptions resume elsewhere.
    fn lose(&mut self, region: usize) {
        let is_open = self.owners_changed_at == 0 || self.now > self.owners_changed_at + OPEN_WITHIN;
        let synced_until = (self.options.geo.fault_free && is_open).then(|| {
            let late = ACK_SYNC_WITHIN + self.options.link_delay;
            self.now.saturating_sub(late)
        });
        self.history.lost.push(Lost { region, synced_until });
        self.record_verdicts(region);
        self.stop_region(region);
        self.plan_successor(region);
        let mut rng = Rng::new(self.rng.nemesis.next_u64());
        for client in self.take_failover_consumers(region) {
            self.wake_at(client, self.now + rng.below(RESUME_WITHIN));
        }
    }

    /// Its nodes do not start again until it is rebuilt or replaced.
    pub(super) fn stop_region(&mut self, region: usize) {
        for host in self.hosts_of(region) {
            self.crash(host);
        }
        self.lost.insert(region);
    }

    fn replicate_to(&mut self, asked: usize, wanted: impl Fn(usize) -> bool) {
        let names: Vec<&str> = (0..self.regions.len()).filter(|region| wanted(*region)).map(name_of).collect();
        let body = serde_json::to_vec(&names).map_or_else(|_| Bytes::new(), Bytes::from);
        let path = format!("/admin/v2/namespaces/{}/{}/replication", NAMESPACE.0, NAMESPACE.1);
        self.admin_request(asked, Method::Post, path, String::new(), body);
    }

    /// Whether the namespace is replicated to all regions, in all of them; asks for it when it is not (I1).
    pub(super) fn is_fully_replicated(&mut self) -> bool {
        let all = self.regions.len();
        let lacking = (0..all).find(|region| !self.lost.contains(region) && !self.regions[*region].replicates_to(all));
        let Some(region) = lacking.filter(|_| self.options.geo.departures > 0) else { return true };
        if self.now >= self.retry_replication_at {
            self.retry_replication_at = self.now + RETRY_INTERVAL;
            self.replicate_to(region, |_| true);
        }
        false
    }
}
