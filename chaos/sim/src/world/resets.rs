//! Connection resets: nodes treat one as the peer's death and act at once, whether or not the peer is dead.
//!
//! A node is killed or keeps running, and one or both of the others see their connections to it reset. When both lose their
//! leader, a new one is elected without delay, as in `meta`; the old one may continue as an owner.

use super::nemesis::one_of;
use super::{Event, Fault, World};
use crate::queue::{MS, SECOND, Time};

impl World {
    pub(super) fn plan_resets(&mut self, from: Time, until: Time) {
        let mut rng = self.rng.nemesis.fork("resets");
        let hosts = self.hosts.iter().filter(|host| !self.options.is_witness(host.region)).count();
        for _ in 0..self.options.cluster.resets {
            let host = one_of(hosts, &mut rng);
            let at = from + rng.below(until - from);
            let mut seen_by = self.hosts_of(self.hosts[host].region);
            seen_by.retain(|other| *other != host);
            match rng.below(3) {
                0 => self
                    .queue
                    .schedule(at, Event::Fault(Fault::Crash { host, down_for: rng.range(10 * MS, 2 * SECOND) })),
                1 => seen_by = vec![seen_by[one_of(seen_by.len(), &mut rng)]],
                _ => (),
            }
            self.queue.schedule(at + 1 + rng.below(5 * MS), Event::Fault(Fault::Reset { host, seen_by }));
        }
    }

    pub(super) fn reset(&mut self, host: usize, mut seen_by: Vec<usize>) {
        seen_by.retain(|other| self.reset_link(*other, host));
        let region = self.hosts[host].region;
        if self.leads(host) && 2 * seen_by.len() > self.hosts_of(region).len() {
            self.elect_other(region);
        }
    }
}
