//! Takeover scenarios: owners that lose their bundles without noticing, and successors with stale state.
//!
//! Each targets a node that currently serves a producer. A scenario is a sequence of ordinary faults that random scheduling
//! seldom produces.

use super::nemesis::one_of;
use super::{Event, Fault, World};
use crate::client::Client;
use crate::queue::{MS, SECOND, Time};
use base::Rng;

/// What happens to an owner.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scenario {
    /// It is partitioned from the metadata leader; the third node reaches both.
    Bridge,
    /// It freezes, resumes later, and has to catch up.
    Freeze,
    /// The others crash briefly; when they are back, it crashes.
    Relay,
    /// All nodes crash at once.
    Outage,
    /// It restarts so quickly that the others may not notice.
    Restart,
    /// Another node starts from a disk snapshot of an earlier incarnation, and then the owner crashes.
    OldDisk,
}

const SCENARIOS: [Scenario; 6] =
    [Scenario::Bridge, Scenario::Freeze, Scenario::Relay, Scenario::Outage, Scenario::Restart, Scenario::OldDisk];

impl World {
    pub(super) fn plan_scenarios(&mut self, from: Time, until: Time) {
        let mut rng = self.rng.nemesis.fork("stories");
        for _ in 0..self.options.cluster.takeovers.map_or(0, |takeovers| takeovers.scenarios) {
            let scenario = rng.pick(&SCENARIOS).copied().unwrap_or(Scenario::Bridge);
            let fault = Fault::Takeover { region: one_of(self.options.regions, &mut rng), scenario };
            self.queue.schedule(from + rng.below(until - from), Event::Fault(fault));
        }
    }

    /// A node that serves a producer, and two others of its region.
    fn pick_nodes(&mut self, region: usize) -> Option<(usize, [usize; 2])> {
        let mut hosts = self.hosts_of(region);
        let serves = |host: &usize| {
            self.conns
                .values()
                .any(|conn| conn.serves(*host) && !matches!(self.clients[conn.client()], Client::Consumer(_)))
        };
        let serving: Vec<usize> = hosts.iter().copied().filter(serves).collect();
        let rng = &mut self.rng.nemesis;
        let owner = rng.pick(if serving.is_empty() { &hosts } else { &serving }).copied()?;
        hosts.retain(|host| *host != owner);
        if rng.percent(50) {
            hosts.reverse();
        }
        Some((owner, *hosts.first_chunk()?))
    }

    fn schedule_fault(&mut self, after: Time, fault: Fault) {
        self.queue.schedule(self.now + after, Event::Fault(fault));
    }

    pub(super) fn run_scenario(&mut self, region: usize, scenario: Scenario) {
        let Some((owner, others)) = self.pick_nodes(region) else { return };
        self.trace.record(self.now, format_args!("{scenario:?} of {owner}, {others:?}"));
        let mut rng = Rng::new(self.rng.nemesis.next_u64());
        match scenario {
            Scenario::Bridge => {
                self.elect_this(others[0]);
                let pairs = vec![(owner, others[0]), (others[0], owner)];
                self.schedule_fault(0, Fault::CutPeers { pairs, for_time: rng.range(1500 * MS, 8 * SECOND) });
            }
            Scenario::Freeze => {
                self.schedule_fault(0, Fault::Freeze { host: owner, for_time: rng.range(1200 * MS, 6 * SECOND) });
            }
            Scenario::Relay => {
                let back = rng.range(400 * MS, 1500 * MS);
                for host in others {
                    self.schedule_fault(rng.below(50 * MS), Fault::Crash { host, down_for: back });
                }
                let down_for = rng.range(2 * SECOND, 5 * SECOND);
                self.schedule_fault(back + rng.below(300 * MS), Fault::Crash { host: owner, down_for });
            }
            Scenario::Outage => {
                for host in [owner, others[0], others[1]] {
                    let down_for = rng.range(100 * MS, 2 * SECOND);
                    self.schedule_fault(rng.below(100 * MS), Fault::Crash { host, down_for });
                }
            }
            Scenario::Restart => {
                self.schedule_fault(0, Fault::Crash { host: owner, down_for: rng.range(10 * MS, 150 * MS) });
            }
            Scenario::OldDisk => {
                // A snapshot of the current incarnation is undetectable, so restart once before installing it.
                let host = others[0];
                self.hosts[host].snapshot_disk();
                self.schedule_fault(0, Fault::Crash { host, down_for: rng.range(10 * MS, 150 * MS) });
                let at = rng.range(SECOND, 4 * SECOND);
                let down_for = rng.range(10 * MS, 150 * MS);
                self.schedule_fault(at, Fault::OldDisk { host, down_for });
                let down = Fault::Crash { host: owner, down_for: rng.range(SECOND, 4 * SECOND) };
                self.schedule_fault(at + down_for + rng.range(200 * MS, 2 * SECOND), down);
            }
        }
    }

    pub(super) fn put_old_disk(&mut self, host: usize, down_for: Time) {
        if self.hosts[host].process.is_some() {
            self.crash(host);
        }
        self.hosts[host].install_snapshot();
        self.schedule_fault(down_for, Fault::Restart { host });
    }
}
