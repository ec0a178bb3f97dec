//! Links between regions: their gateways, and frame delivery.
//!
//! The run's [`Topology`](crate::options::Topology) decides which regions are linked. In each region one node, the gateway, holds
//! all connections of a lane, as in `server`; briefly two nodes may both act as gateway.

use super::nemesis::IDLE_TIMEOUT;
use super::{Event, Phase, World};
use crate::history::{History, MOVER};
use crate::net::RegionLink;
use crate::options::Options;
use crate::queue::{MS, SECOND, Time};
use api::io::RegionEvent;
use base::RegionName;
use node::Input;
use wire::region::RegionFrame;

/// One end of a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct LinkEnd {
    link: usize,
    side: usize,
}

/// A link for each lane that two connected regions both have.
pub(super) fn all_lanes(options: &Options) -> Vec<RegionLink> {
    let lanes =
        |(a, b)| (0..options.lanes_in(a).min(options.lanes_in(b))).map(move |lane| RegionLink::between(a, b, lane));
    options.geo.shape.links(options.sites()).into_iter().flat_map(lanes).collect()
}

impl World {
    /// The ends that a node holds, or would hold.
    fn ends_of(&self, host: usize) -> Vec<LinkEnd> {
        let region = self.hosts[host].region;
        let ends =
            self.links.iter().enumerate().filter_map(|(link, net)| Some(LinkEnd { link, side: net.side_of(region)? }));
        ends.filter(|end| self.links[end.link].ends[end.side] == host).collect()
    }

    /// The region at the other end.
    fn remote_region(&self, link: usize, side: usize) -> RegionName {
        self.regions[self.links[link].between[1 - side]].name.clone()
    }

    pub(super) fn set_active(&mut self, index: usize, lane: u8, active: bool) {
        let Some(process) = self.hosts[index].process.as_mut() else { return };
        if active {
            process.lanes.insert(lane);
            return;
        }
        process.lanes.remove(&lane);
        for end in self.ends_of(index) {
            if self.links[end.link].lane == lane {
                self.break_link(end.link);
            }
        }
    }

    /// Closes this node's connections to other regions.
    pub(super) fn break_ends(&mut self, host: usize) {
        for end in self.ends_of(host) {
            self.break_link(end.link);
        }
    }

    /// The node that held these ends is gone.
    pub(super) fn lose_ends(&mut self, host: usize) {
        for end in self.ends_of(host) {
            self.links[end.link].up[end.side] = false;
            self.break_link(end.link);
        }
    }

    /// Nothing gets through any more; the sides notice by themselves.
    pub(super) fn break_link(&mut self, link: usize) {
        if std::mem::take(&mut self.links[link].alive) {
            let conn = self.links[link].conn;
            for side in 0..2 {
                let at = self.now + self.rng.link.range(MS, IDLE_TIMEOUT);
                self.queue.schedule(at, Event::SideDown { link, side, conn });
            }
        }
    }

    /// Tries to connect two regions.
    pub(super) fn on_connect(&mut self, link: usize) {
        let ends = self.links[link].between.map(|region| self.gateway_of(region, self.links[link].lane));
        let [one, other] = self.links[link].between.map(|region| &self.regions[region]);
        let are_registered = one.knows(other) && other.knows(one);
        if let ([Some(a), Some(b)], true, true) =
            (ends, self.links[link].can_connect(self.now) && are_registered, self.phase != Phase::Over)
        {
            let delay = self.options.link_delay;
            let up_at = [0, 1].map(|_| self.now + 1 + self.rng.link.below(delay));
            let conn = self.links[link].connect([a, b], up_at);
            for (side, at) in up_at.into_iter().enumerate() {
                self.queue.schedule(at, Event::SideUp { link, side, conn });
            }
        }
        let pause = self.rng.link.range(50 * MS, SECOND);
        self.queue.schedule(self.now + pause, Event::Connect { link });
    }

    /// A node that acts as the lane's gateway; there may be two.
    fn gateway_of(&mut self, region: usize, lane: u8) -> Option<usize> {
        let active = |index: &usize| {
            self.hosts[*index].process.as_ref().is_some_and(|process| process.lanes.contains(&lane) && !process.frozen)
        };
        let able: Vec<usize> = self.hosts_of(region).into_iter().filter(active).collect();
        if able.len() < 2 { able.first().copied() } else { self.rng.link.pick(&able).copied() }
    }

    pub(super) fn send_frame(&mut self, index: usize, lane: u8, to: &RegionName, group: u64, frame: RegionFrame) {
        let leads_there =
            |end: &LinkEnd| self.links[end.link].lane == lane && self.remote_region(end.link, end.side) == *to;
        let Some(end) = self.ends_of(index).into_iter().find(leads_there) else { return };
        let there = self.links[end.link].between[1 - end.side];
        for frame in self.injector.outgoing(there, frame) {
            let scrambled = if self.awaits_drills() { 0 } else { self.options.scrambled };
            // Frames that belong to no link keep their order.
            let of_link = frame.link().is_some();
            if of_link && self.rng.link.percent(scrambled) {
                self.transmit(end, None, frame.clone());
            }
            let group = (!of_link || !self.rng.link.percent(scrambled)).then_some(group);
            self.transmit(end, group, frame);
        }
    }

    /// Sends a frame in the order of its group, or in none.
    fn transmit(&mut self, LinkEnd { link, side }: LinkEnd, group: Option<u64>, frame: RegionFrame) {
        let delay = 1 + self.rng.link.below(self.options.link_delay) + self.injector.delay(&frame);
        let delay = delay + self.lag_of(&frame);
        let net = &mut self.links[link];
        let at = match group {
            Some(group) => net.send(side, group, self.now, delay),
            None => net.send_unordered(side, self.now, delay),
        };
        if let Some(at) = at {
            self.queue.schedule(at, Event::Frame { link, to: 1 - side, conn: net.conn, frame });
        }
    }

    /// Holds back some topics of a protected namespace, so that acknowledgements and commits could overtake their entries.
    fn lag_of(&self, frame: &RegionFrame) -> Time {
        let geo = &self.options.geo;
        let may_lose = match self.options.composition {
            Some(_) => geo.primary.protected && geo.primary.failovers > 0,
            None => self.history.is_ordered && geo.loses_region,
        };
        u64::from(may_lose && matches!(frame, RegionFrame::Entry { position, .. } if position.ledger.0 % 2 == 0))
            * SECOND
    }

    pub(super) fn on_frame(&mut self, link: usize, to: usize, conn: u64, frame: RegionFrame) {
        if !self.links[link].arrives(conn, to) {
            return;
        }
        let end = self.links[link].ends[to];
        let from = self.remote_region(link, to);
        if let Some(ack) = self.injector.early_ack(&frame) {
            self.send_frame(end, self.links[link].lane, &from, 0, ack);
        }
        self.record_first_mover(self.hosts[end].region, &frame);
        let event = RegionEvent::Frame { from, frame };
        self.feed(self.hosts[end].shard(0), Input::Lane { lane: self.links[link].lane, event });
    }

    fn record_first_mover(&mut self, region: usize, frame: &RegionFrame) {
        let RegionFrame::AckSync { payload, .. } = frame else { return };
        let History { deleted_before_movers, acked, producers, .. } = &mut self.history;
        if payload.windows(MOVER.len()).any(|name| name == MOVER.as_bytes()) {
            let own = acked.iter().filter(|acked| producers[acked.producer].region == region);
            let ledgers = own.filter_map(|acked| Some(acked.position?.ledger));
            let deleted = ledgers.filter(|ledger| self.regions[region].ledger(*ledger).is_none());
            deleted_before_movers.entry(region).or_insert_with(|| deleted.collect());
        }
    }

    pub(super) fn on_side_up(&mut self, link: usize, side: usize, conn: u64) {
        let net = &mut self.links[link];
        let end = net.ends[side];
        if conn != net.conn || !net.alive || self.hosts[end].process.is_none() {
            return;
        }
        net.up[side] = true;
        let region = self.remote_region(link, side);
        let event = RegionEvent::Up { region };
        self.feed(self.hosts[end].shard(0), Input::Lane { lane: self.links[link].lane, event });
    }

    pub(super) fn on_side_down(&mut self, link: usize, side: usize, conn: u64) {
        let net = &mut self.links[link];
        if conn != net.conn || !std::mem::take(&mut net.up[side]) {
            return;
        }
        let end = net.ends[side];
        let region = self.remote_region(link, side);
        let event = RegionEvent::Down { region, reason: "silence".to_owned() };
        self.feed(self.hosts[end].shard(0), Input::Lane { lane: self.links[link].lane, event });
    }
}
