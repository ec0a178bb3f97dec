//! The nemesis: schedules and applies faults.
//!
//! **Invariants**
//! - I1  every fault schedules its own end: eventually every region runs and all links are healed.

use super::disks::{self, DiskFault};
use super::geo_faults::GeoFault;
use super::recovery::RecoveryStep;
use super::takeover::Scenario;
use super::{Event, World, gateways, moves, probes, repair, shards};
use crate::options::{NAMESPACE, Variant};
use crate::queue::{MS, SECOND, Time};
use admin::{HttpId, HttpRequest, Method, Scheme};
use base::Rng;
use bookie::DiskId;
use bytes::Bytes;
use node::Input;

/// Idle timeout of a connection between regions.
pub(super) const IDLE_TIMEOUT: Time = 10 * SECOND;
/// Maximum bundle splits per run.
const SPLITS_MAX: u64 = 4;

/// The start or end of a fault.
#[derive(Clone, Debug)]
pub enum Fault {
    Crash {
        host: usize,
        down_for: Time,
    },
    /// These hosts are to lose power together.
    ArmPowerLoss {
        hosts: Vec<usize>,
    },
    Restart {
        host: usize,
    },
    Freeze {
        host: usize,
        for_time: Time,
    },
    Thaw {
        host: usize,
        boot: u64,
    },
    Cut {
        link: usize,
        for_time: Time,
    },
    Heal {
        link: usize,
    },
    /// One direction stalls.
    Stall {
        link: usize,
        side: usize,
        for_time: Time,
    },
    /// A stall reaches the idle timeout and closes the connection, if it is still the same one.
    StallNoticed {
        link: usize,
        conn: u64,
    },
    SlowDisk {
        host: usize,
        for_time: Time,
    },
    ClockJump {
        host: usize,
        by_ms: i64,
    },
    Kill {
        client: usize,
    },
    Unload {
        region: usize,
        topic: u64,
    },
    /// An operator splits the bundle with the most topics; `unload`: the halves are reassigned.
    Split {
        region: usize,
        unload: bool,
    },
    /// Frames of these nodes do not reach those.
    CutPeers {
        pairs: Vec<(usize, usize)>,
        for_time: Time,
    },
    HealPeers {
        pairs: Vec<(usize, usize)>,
    },
    /// These nodes see their connections to one reset, dead or not.
    Reset {
        host: usize,
        seen_by: Vec<usize>,
    },
    /// Another node leads the metadata.
    Election {
        region: usize,
    },
    /// The metadata has no leader until an election ends.
    Depose {
        region: usize,
    },
    /// One shard stops while the others run.
    StallShard {
        host: usize,
        for_time: Time,
    },
    Disk {
        host: usize,
        disk: DiskId,
        fault: DiskFault,
    },
    /// A node is lost for good, with its disks.
    LoseNode {
        region: usize,
    },
    /// An owner is to lose its bundles.
    Takeover {
        region: usize,
        scenario: Scenario,
    },
    Geo(GeoFault),
    Recovery(RecoveryStep),
    /// An operator deletes the topic that its producers create again.
    DeleteTopic {
        region: usize,
    },
    /// An operator converts the namespace, or ends its protection.
    ChangeProtection,
    /// An operator moves the namespace's primary region.
    MovePrimary {
        to: usize,
        planned: bool,
    },
    /// The same, to any region other than the current primary.
    LeavePrimary {
        planned: bool,
    },
    /// A node stops, and restarts from an older disk snapshot.
    OldDisk {
        host: usize,
        down_for: Time,
    },
}

/// A random index below `count`. Two has its own draw, so that pinned seeds stay reproducible.
pub(super) fn one_of(count: usize, rng: &mut Rng) -> usize {
    match count {
        0 | 1 => 0,
        2 => usize::from(rng.percent(50)),
        _ => usize::try_from(rng.below(count as u64)).unwrap_or(0),
    }
}

impl Fault {
    /// False for moves of the primary, and for faults of a client's connection or a link between regions.
    fn disturbs_nodes(&self) -> bool {
        !matches!(
            self,
            Self::MovePrimary { .. }
                | Self::ChangeProtection
                | Self::LeavePrimary { .. }
                | Self::Kill { .. }
                | Self::Cut { .. }
                | Self::Heal { .. }
        )
    }
}

impl World {
    pub(super) fn plan_faults(&mut self, until: Time) {
        let options = self.options.clone();
        let from = self.now;
        let hosts = self.hosts.len();
        let ways = self.links.len();
        let regions = self.regions.len();
        let mut faults = self.draw_cluster_faults();
        let rng = &mut self.rng.nemesis;
        let any = |rng: &mut Rng| one_of(hosts, rng);
        for _ in 0..options.crashes {
            faults.push(Fault::Crash { host: any(rng), down_for: rng.range(10 * MS, 3 * SECOND) });
        }
        for _ in 0..options.freezes {
            faults.push(Fault::Freeze { host: any(rng), for_time: rng.range(100 * MS, 15 * SECOND) });
        }
        for _ in 0..options.cuts {
            faults.push(Fault::Cut { link: one_of(ways, rng), for_time: rng.range(100 * MS, 15 * SECOND) });
        }
        for _ in 0..options.kills {
            // Half of them hit a producer (they come first), which then resends its pending messages.
            let among = if rng.percent(50) { self.history.producers.len() } else { self.clients.len() };
            let client = usize::try_from(rng.below(among as u64)).unwrap_or(0);
            faults.push(Fault::Kill { client });
        }
        for _ in 0..options.stalls {
            let link = one_of(ways, rng);
            let side = one_of(2, rng);
            faults.push(Fault::Stall { link, side, for_time: rng.range(100 * MS, 15 * SECOND) });
        }
        for _ in 0..options.slow_disks {
            faults.push(Fault::SlowDisk { host: any(rng), for_time: rng.range(SECOND, 6 * SECOND) });
        }
        for _ in 0..options.clock_jumps {
            let size = *rng.pick(&[30, 5_000, 600_000, 90_000_000]).unwrap_or(&30);
            let by_ms = if rng.percent(50) { size } else { -size };
            faults.push(Fault::ClockJump { host: any(rng), by_ms });
        }
        for _ in 0..options.unloads {
            faults.push(Fault::Unload {
                region: one_of(regions, rng),
                topic: rng.below(options.topics + u64::from(options.late_topic)),
            });
        }
        for fault in faults {
            let at = from + rng.below(until - from);
            self.queue.schedule(at, Event::Fault(fault));
        }
        self.plan_splits(from, until);
        self.plan_scenarios(from, until);
        self.plan_resets(from, until);
        self.plan_recovery(from, until);
        self.plan_geo_faults(from, until);
        self.plan_protection_change(from, until);
        match options.composition {
            Some(_) => moves::plan(self, until),
            None => self.plan_moves(from, until),
        }
        self.plan_deletions(from, until);
        shards::plan_stalls(self, until);
        disks::plan_faults(self, until);
        disks::plan_power_losses(self, until);
        gateways::plan_elections(self, until);
        repair::plan_loss(self, until);
    }

    /// Schedules bundle splits where bundles have owners. Uses its own RNG fork, so that pinned seeds stay reproducible.
    fn plan_splits(&mut self, from: Time, until: Time) {
        let mut rng = self.rng.nemesis.fork("splits");
        let splits =
            self.options.has_owners() && !self.options.is(Variant::Elections) && self.options.composition.is_none();
        for _ in 0..if splits { rng.below(SPLITS_MAX + 1) } else { 0 } {
            let split = Fault::Split { region: one_of(self.regions.len(), &mut rng), unload: rng.percent(50) };
            self.queue.schedule(from + rng.below(until - from), Event::Fault(split));
        }
    }

    /// Draws the faults between the nodes of a region.
    fn draw_cluster_faults(&mut self) -> Vec<Fault> {
        let mut faults = Vec::new();
        for _ in 0..self.options.cluster.partitions {
            let pairs = self.draw_cut();
            faults.push(Fault::CutPeers { pairs, for_time: self.rng.nemesis.range(100 * MS, 10 * SECOND) });
        }
        for _ in 0..self.options.cluster.elections {
            faults.push(Fault::Election { region: one_of(self.options.regions, &mut self.rng.nemesis) });
        }
        faults
    }

    pub(super) fn on_fault(&mut self, fault: Fault) {
        self.trace.record(self.now, format_args!("fault {fault:?}"));
        if let Some(app) = self.apps.app().filter(|_| fault.disturbs_nodes()) {
            app.operations().first_node_fault_step.get_or_insert(self.step);
        }
        if !matches!(fault, Fault::Kill { .. } | Fault::ClockJump { .. }) {
            self.record_disturbance(self.now);
        }
        match fault {
            Fault::Crash { host, down_for } if self.hosts[host].process.is_some() => {
                self.crash(host);
                self.queue.schedule(self.now + down_for, Event::Fault(Fault::Restart { host })); // I1
            }
            Fault::ArmPowerLoss { hosts } => self.hosts[hosts[0]].armed_power_loss.clone_from(&hosts),
            Fault::Restart { host } => self.start_host(host),
            Fault::Freeze { host, for_time } => self.freeze(host, for_time),
            // The process that was frozen has crashed. A pause of its successor lasts for its own time.
            Fault::Thaw { host, boot } if boot != self.hosts[host].boot && !self.hosts[host].is_awake() => (),
            Fault::Thaw { host, .. } => self.thaw(host),
            Fault::CutPeers { pairs, for_time } => {
                self.peers.cut(&pairs);
                self.queue.schedule(self.now + for_time, Event::Fault(Fault::HealPeers { pairs }));
            }
            Fault::HealPeers { pairs } => self.peers.heal(&pairs),
            Fault::Reset { host, seen_by } => self.reset(host, seen_by),
            Fault::Election { region } => self.elect_other(region),
            Fault::Depose { region } => gateways::depose(self, region),
            Fault::StallShard { host, for_time } => shards::stall(self, host, for_time),
            Fault::Disk { host, disk, fault } => {
                disks::on_fault(self, host, disk, fault);
                probes::probe(self, host);
            }
            Fault::LoseNode { region } => repair::lose_node(self, region),
            Fault::Takeover { region, scenario } => self.run_scenario(region, scenario),
            Fault::OldDisk { host, down_for } => self.put_old_disk(host, down_for),
            Fault::Cut { link, for_time } => {
                self.links[link].cut = true;
                self.break_link(link);
                self.queue.schedule(self.now + for_time, Event::Fault(Fault::Heal { link }));
            }
            Fault::Heal { link } => self.links[link].cut = false,
            Fault::Stall { link, side, for_time } => {
                self.links[link].stall(side, self.now + for_time);
                self.notice_stall(link, for_time);
            }
            Fault::StallNoticed { link, conn } if conn == self.links[link].conn => self.break_link(link),
            Fault::Recovery(step) => self.on_recovery_step(step),
            Fault::Geo(fault) => self.on_geo_fault(fault),
            Fault::ChangeProtection => self.change_protection(),
            Fault::MovePrimary { to, planned } => self.move_primary(to, planned),
            Fault::LeavePrimary { planned } => moves::leave_primary(self, planned),
            Fault::SlowDisk { host, for_time } => self.hosts[host].slow_until = self.now + for_time,
            Fault::ClockJump { host, by_ms } => self.hosts[host].wall_jump(by_ms),
            Fault::Kill { client } => {
                if let Some(conn) = self.conn_of.get(&client).copied() {
                    self.kill_conn(conn);
                }
            }
            Fault::Unload { region, topic } => {
                let tenant = self.options.tenant_of(topic);
                let path = format!("/admin/v2/persistent/{tenant}/{}/topic-{topic}/unload", NAMESPACE.1);
                self.admin_request(region, Method::Put, path, String::new(), Bytes::new());
            }
            Fault::DeleteTopic { region } => self.delete_topic(region),
            Fault::Split { region, unload } => {
                let path = format!("/admin/v2/namespaces/{}/{}/LARGEST/split", NAMESPACE.0, NAMESPACE.1);
                let query = format!("unload={unload}&splitAlgorithmName=topic_count_equally_divide");
                self.admin_request(region, Method::Put, path, query, Bytes::new());
            }
            Fault::Crash { .. } | Fault::StallNoticed { .. } => (),
        }
    }

    pub(super) fn crash(&mut self, host: usize) {
        let conns = self.hosts[host].crash(&mut self.rng.disk);
        self.regions[self.hosts[host].region].crash(self.injector.bug);
        for conn in conns {
            self.drop_conn(conn);
        }
        super::tasks::crash(self, host);
        self.lose_ends(host);
    }

    /// A stall longer than the idle timeout closes the connection.
    pub(super) fn notice_stall(&mut self, link: usize, for_time: Time) {
        if for_time > IDLE_TIMEOUT {
            let conn = self.links[link].conn;
            self.queue.schedule(self.now + IDLE_TIMEOUT, Event::Fault(Fault::StallNoticed { link, conn }));
        }
    }

    fn freeze(&mut self, host: usize, for_time: Time) {
        let Some(process) = self.hosts[host].process.as_mut().filter(|process| !process.frozen) else { return };
        process.frozen = true;
        self.queue.schedule(self.now + for_time, Event::Fault(Fault::Thaw { host, boot: self.hosts[host].boot }));
        if for_time > IDLE_TIMEOUT {
            self.break_ends(host);
        }
    }

    /// Sends an admin request to every node of a region.
    pub(super) fn admin_request(&mut self, region: usize, method: Method, path: String, query: String, body: Bytes) {
        self.http_ids += 1;
        let id = HttpId(self.http_ids);
        // Nodes that do not own the resource respond with a redirect.
        for host in self.hosts_of(region) {
            self.send_http(host, id, method, path.clone(), query.clone(), body.clone());
        }
    }

    pub(super) fn send_http(
        &mut self,
        host: usize,
        id: HttpId,
        method: Method,
        path: String,
        query: String,
        body: Bytes,
    ) {
        let request = HttpRequest {
            scheme: Scheme::Http,
            method,
            path,
            query,
            peer: "10.0.0.1:1".to_owned(),
            host: None,
            listener: None,
            authorization: None,
            original_principal: None,
            tls_common_name: None,
            body,
        };
        self.feed(self.hosts[host].shard(0), Input::Http { id, request });
    }
}
