//! Spreads replication over several gateways (ADR 0037).
//!
//! Each lane has a [`Gateway`] of its own. [`Lanes`] presents them to the broker as one connection per region.
//!
//! **Invariants**
//! - I1  the broker sees a region as connected while any lane is.
//! - I2  with one lane, frames pass unchanged and no link is tracked.
//!
//! **Out of scope**  Choosing the gateways (`membership::gateways`), a link's lane (`region_lanes`).

mod region_lanes;
#[cfg(test)]
mod tests;

use crate::gateway::{Gateway, GatewayEffect};
use api::io::RegionEvent;
use base::{Mono, NodeId, RegionName, TopicName};
use region_lanes::RegionLanes;
use std::collections::BTreeMap;
use std::time::Duration;
use wire::cluster::ClusterFrame;
use wire::region::{BASE_LANE, LANES_MAX, Lane, RegionFrame};

/// A gateway that cannot reach a live node for this long gives up its lanes. A dead node is declared down much sooner.
const PARTITIONED_AFTER: Duration = Duration::from_secs(5);
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
const MOVED: &str = "the link moves to another gateway";

/// An effect, and the lane that it concerns.
pub(crate) type LaneEffect = (Lane, GatewayEffect);

/// All lanes, as one node sees them.
#[derive(Debug)]
pub(crate) struct Lanes {
    /// Unused lanes have no gateway, but keep reports that arrive before this node's view has the lane.
    lanes: [Gateway; LANES_MAX as usize],
    gateways: Vec<NodeId>,
    /// The connected regions (I1).
    regions: BTreeMap<RegionName, RegionLanes>,
    /// Since when a live node has been unreachable.
    partitioned_since: Option<Mono>,
    check_at: Option<Mono>,
    /// Empty between calls; kept to reuse its allocation.
    effects: Vec<GatewayEffect>,
}

impl Lanes {
    /// Starts without gateways.
    pub(crate) fn new(me: NodeId) -> Self {
        let lanes = std::array::from_fn(|_| Gateway::new(me));
        Self {
            lanes,
            gateways: Vec::new(),
            regions: BTreeMap::new(),
            partitioned_since: None,
            check_at: None,
            effects: Vec::new(),
        }
    }

    /// The first lane whose gateway is this node.
    pub(crate) fn own_lane(&self) -> Option<Lane> {
        (0..LANES_MAX).find(|lane| self.lanes[usize::from(*lane)].is_gateway())
    }

    /// Sets the gateway of each lane.
    pub(crate) fn set_gateways(&mut self, gateways: &[NodeId], out: &mut Vec<LaneEffect>) {
        if self.gateways == gateways {
            return;
        }
        for lane in 0..LANES_MAX {
            self.with_lane(lane, out, |gateway, fx| gateway.set_gateway(gateways.get(usize::from(lane)).copied(), fx));
        }
        let had_several = self.has_several();
        let has_several = gateways.len() > 1;
        self.gateways = gateways.to_vec();
        for (region, lanes) in &mut self.regions {
            if has_several {
                notify(RegionEvent::Lanes { region: region.clone(), up: lanes.up() }, out);
            }
            if had_several != has_several {
                // I2: tracking starts or ends, so all links reopen.
                lanes.forget_links();
                notify(RegionEvent::Down { region: region.clone(), reason: MOVED.to_owned() }, out);
                notify(RegionEvent::Up { region: region.clone() }, out);
            }
        }
    }

    pub(crate) fn start_checks(&mut self, now: Mono) {
        self.check_at.get_or_insert(now + CHECK_INTERVAL);
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.check_at
    }

    /// Called at the deadline with the other live nodes. Returns whether this node is to be marked as partitioned, or `None` to leave
    /// the mark as it is.
    pub(crate) fn check_reach(&mut self, now: Mono, mut live: impl Iterator<Item = NodeId>) -> Option<bool> {
        self.check_at = Some(now + CHECK_INTERVAL);
        if live.all(|node| self.lanes[0].reaches(node)) {
            self.partitioned_since = None;
            return Some(false);
        }
        let since = *self.partitioned_since.get_or_insert(now);
        (now >= since + PARTITIONED_AFTER && self.own_lane().is_some()).then_some(true)
    }

    /// Sends a frame to all reachable nodes.
    pub(crate) fn broadcast(&mut self, frame: &ClusterFrame, out: &mut Vec<LaneEffect>) {
        self.with_lane(BASE_LANE, out, |gateway, fx| gateway.broadcast(frame, fx));
    }

    /// Handles an event of this node's own connection. `owner` returns the node that owns a topic.
    pub(crate) fn handle_region(
        &mut self,
        lane: Lane,
        event: RegionEvent,
        owner: impl FnOnce(&TopicName) -> Option<NodeId>,
        out: &mut Vec<LaneEffect>,
    ) {
        self.with_lane(lane, out, |gateway, fx| gateway.handle_region(event, owner, fx));
    }

    /// Sends a frame for this node's broker.
    pub(crate) fn send(&mut self, to: RegionName, group: u64, frame: RegionFrame, out: &mut Vec<LaneEffect>) {
        let lane = if self.has_several() {
            self.regions.get_mut(&to).and_then(|lanes| lanes.choose(group, &frame))
        } else {
            Some(BASE_LANE)
        };
        if let Some(lane) = lane {
            self.with_lane(lane, out, |gateway, fx| gateway.send(to, group, frame, fx));
        }
    }

    /// Handles a frame from another node.
    pub(crate) fn handle_node_frame(&mut self, from: NodeId, frame: ClusterFrame, out: &mut Vec<LaneEffect>) {
        let (lane, frame) = frame.split_lane();
        let has_several = self.has_several();
        self.with_lane(lane, out, |gateway, fx| match frame {
            // The sender relies on an old report, and would keep its links off the lanes that work.
            ClusterFrame::Outbound { to: region, .. } if has_several && !gateway.is_connected(&region) => {
                let frame = ClusterFrame::RegionDown { region, reason: "the gateway is not connected".to_owned() };
                fx.push(GatewayEffect::Node { to: from, frame });
            }
            frame => gateway.handle_node_frame(from, frame, fx),
        });
    }

    pub(crate) fn handle_node_up(&mut self, node: NodeId, out: &mut Vec<LaneEffect>) {
        (0..LANES_MAX).for_each(|lane| self.with_lane(lane, out, |gateway, fx| gateway.handle_node_up(node, fx)));
    }

    pub(crate) fn handle_node_down(&mut self, node: NodeId, out: &mut Vec<LaneEffect>) {
        (0..LANES_MAX).for_each(|lane| self.with_lane(lane, out, |gateway, fx| gateway.handle_node_down(node, fx)));
    }

    fn has_several(&self) -> bool {
        self.gateways.len() > 1
    }

    fn with_lane(
        &mut self,
        lane: Lane,
        out: &mut Vec<LaneEffect>,
        act: impl FnOnce(&mut Gateway, &mut Vec<GatewayEffect>),
    ) {
        let Some(gateway) = self.lanes.get_mut(usize::from(lane)) else { return };
        let mut effects = std::mem::take(&mut self.effects);
        act(gateway, &mut effects);
        for effect in effects.drain(..) {
            match effect {
                GatewayEffect::Broker(RegionEvent::Up { region }) => self.handle_lane_up(lane, region, out),
                GatewayEffect::Broker(RegionEvent::Down { region, reason }) => {
                    self.handle_lane_down(lane, region, reason, out);
                }
                GatewayEffect::Broker(RegionEvent::Frame { from, frame }) if self.has_several() => {
                    if self.regions.get_mut(&from).is_none_or(|lanes| lanes.accept(lane, &frame)) {
                        notify(RegionEvent::Frame { from, frame }, out);
                    }
                }
                effect => out.push((lane, effect)),
            }
        }
        self.effects = effects;
    }

    fn handle_lane_up(&mut self, lane: Lane, region: RegionName, out: &mut Vec<LaneEffect>) {
        let is_first = !self.regions.contains_key(&region);
        let has_several = self.has_several();
        let lanes = self.regions.entry(region.clone()).or_default();
        let moving = lanes.add_lane(lane);
        if has_several {
            notify(RegionEvent::Lanes { region: region.clone(), up: lanes.up() }, out);
        }
        for old in moving {
            let close = RegionFrame::Close { link: old.link, reason: MOVED.to_owned() };
            self.with_lane(old.lane, out, |gateway, fx| gateway.send(region.clone(), old.group, close, fx));
            let frame = RegionFrame::Refused { link: old.link, retry: true, reason: MOVED.to_owned() };
            notify(RegionEvent::Frame { from: region.clone(), frame }, out);
        }
        if is_first {
            notify(RegionEvent::Up { region }, out);
        }
    }

    fn handle_lane_down(&mut self, lane: Lane, region: RegionName, reason: String, out: &mut Vec<LaneEffect>) {
        let Some(lanes) = self.regions.get_mut(&region) else { return };
        if lanes.up() == [lane] {
            self.regions.remove(&region);
            return notify(RegionEvent::Down { region, reason }, out);
        }
        for frame in lanes.remove_lane(lane, MOVED) {
            notify(RegionEvent::Frame { from: region.clone(), frame }, out);
        }
        notify(RegionEvent::Lanes { up: lanes.up(), region }, out);
    }
}

/// Passes an event to this node's broker, which does not distinguish lanes.
fn notify(event: RegionEvent, out: &mut Vec<LaneEffect>) {
    out.push((BASE_LANE, GatewayEffect::Broker(event)));
}
