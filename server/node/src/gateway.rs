//! Routing between this node's broker and other regions through the gateway of one lane (ADR 0010).
//!
//! The gateway reports the connected regions to every node, sends the nodes' frames, and forwards incoming frames to the right
//! node. Other nodes exchange the same frames through it. A sole node is its own gateway.
//!
//! **States**  no gateway ⇄ this node ⇄ another node
//!
//! **Invariants**
//! - I1  this node's broker sees a region as connected exactly while the current gateway reports it and is reachable. A node's
//!   report is kept while it is unreachable: its own connection to this node may not have broken, and then it does not repeat the
//!   report.
//! - I2  a link route ends with its node, its region's connection, or its link. If the node is lost, the other side is notified
//!   so that it reopens the link.
//!
//! **Out of scope**  Choosing the gateway (`membership`), frame semantics (`broker`, `link`), topic ownership (passed in).

use api::io::RegionEvent;
use base::error_text::LinkRefusal;
use base::{NodeId, RegionName, TopicName};
use link::link_number;
use std::collections::{BTreeMap, BTreeSet};
use tenancy::keys::PRIMARIES;
use wire::cluster::ClusterFrame;
use wire::region::{RegionFrame, RegionMessage};

/// Maximum number of link routes per direction; a further `Open` is rejected and retried later.
const ROUTES_MAX: usize = 1_000_000;

/// An effect of the gateway state machine.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum GatewayEffect {
    /// For this node's broker.
    Broker(RegionEvent),
    /// For another region, over this node's own connection.
    Region { to: RegionName, group: u64, frame: RegionFrame },
    /// For another node of this region.
    Node { to: NodeId, frame: ClusterFrame },
    /// Whether this node is to hold connections to other regions.
    Connect { active: bool },
}

/// A link's route: its local node and its last `link` field.
#[derive(Clone, Copy, Debug)]
struct LinkRoute {
    node: NodeId,
    link: u64,
}

type Routes = BTreeMap<(RegionName, u64), LinkRoute>;

/// The gateway state machine; runs on every node.
#[derive(Debug)]
pub(crate) struct Gateway {
    me: NodeId,
    gateway: Option<NodeId>,
    /// Other nodes that can be reached.
    nodes: BTreeSet<NodeId>,
    /// Other nodes that were reachable and no longer are.
    lost: BTreeSet<NodeId>,
    /// The connected regions that each node has reported.
    reported: BTreeMap<NodeId, BTreeSet<RegionName>>,
    /// The regions that the broker sees as connected.
    up: BTreeSet<RegionName>,
    /// Links on which nodes of this region send.
    sending: Routes,
    /// Links on which nodes of this region receive.
    receiving: Routes,
}

impl Gateway {
    /// Starts without a gateway.
    pub(crate) fn new(me: NodeId) -> Self {
        Self {
            me,
            gateway: None,
            nodes: BTreeSet::new(),
            lost: BTreeSet::new(),
            reported: BTreeMap::new(),
            up: BTreeSet::new(),
            sending: BTreeMap::new(),
            receiving: BTreeMap::new(),
        }
    }

    pub(crate) fn is_gateway(&self) -> bool {
        self.gateway == Some(self.me)
    }

    /// Whether this node has a connection or route of its own to the region.
    pub(crate) fn is_connected(&self, region: &RegionName) -> bool {
        self.reported.get(&self.me).is_some_and(|regions| regions.contains(region))
    }

    pub(crate) fn reaches(&self, node: NodeId) -> bool {
        self.nodes.contains(&node)
    }

    /// Sets the gateway node, if any.
    pub(crate) fn set_gateway(&mut self, gateway: Option<NodeId>, out: &mut Vec<GatewayEffect>) {
        if self.gateway == gateway {
            return;
        }

        let was_gateway = self.is_gateway();
        if was_gateway {
            // Other nodes keep a report until its sender withdraws it (I1).
            for region in self.reported.remove(&self.me).unwrap_or_default() {
                self.broadcast(&ClusterFrame::RegionDown { region, reason: MOVED.to_owned() }, out);
            }
        }
        self.sending.clear();
        self.receiving.clear();
        self.gateway = gateway;

        // Even a region that both gateways hold: the links of the old one are gone.
        for region in std::mem::take(&mut self.up) {
            out.push(GatewayEffect::Broker(RegionEvent::Down { region, reason: MOVED.to_owned() }));
        }
        if self.is_gateway() != was_gateway {
            out.push(GatewayEffect::Connect { active: self.is_gateway() });
        }
        // The new gateway's report may have arrived before this node learned of the move.
        self.refresh(MOVED, out);
    }

    /// Updates the broker's view from the gateway's report (I1). `reason` is for the regions that are no longer connected.
    fn refresh(&mut self, reason: &str, out: &mut Vec<GatewayEffect>) {
        debug_assert!(self.nodes.is_disjoint(&self.lost), "a node is either reachable or lost");
        let gateway = self.gateway.filter(|gateway| !self.lost.contains(gateway));
        let reported = gateway.and_then(|gateway| self.reported.get(&gateway)).cloned().unwrap_or_default();
        for region in self.up.difference(&reported) {
            out.push(GatewayEffect::Broker(RegionEvent::Down { region: region.clone(), reason: reason.to_owned() }));
        }
        for region in reported.difference(&self.up) {
            out.push(GatewayEffect::Broker(RegionEvent::Up { region: region.clone() }));
        }
        self.up = reported;
    }

    pub(crate) fn broadcast(&self, frame: &ClusterFrame, out: &mut Vec<GatewayEffect>) {
        for to in &self.nodes {
            out.push(GatewayEffect::Node { to: *to, frame: frame.clone() });
        }
    }

    // ---- this node's own connections to regions ----

    /// `owner` returns the node that owns a topic.
    pub(crate) fn handle_region(
        &mut self,
        event: RegionEvent,
        owner: impl FnOnce(&TopicName) -> Option<NodeId>,
        out: &mut Vec<GatewayEffect>,
    ) {
        match event {
            RegionEvent::Up { region } => self.handle_region_up(region, out),
            RegionEvent::Down { region, reason } => self.handle_region_down(&region, &reason, out),
            event @ (RegionEvent::Unreachable { .. } | RegionEvent::Routed { .. } | RegionEvent::Lanes { .. }) => {
                out.push(GatewayEffect::Broker(event))
            }
            RegionEvent::Frame { from, frame } => self.handle_region_frame(from, frame, owner, out),
        }
    }

    pub(crate) fn handle_region_up(&mut self, region: RegionName, out: &mut Vec<GatewayEffect>) {
        self.reported.entry(self.me).or_default().insert(region.clone());
        if self.is_gateway() {
            self.broadcast(&ClusterFrame::RegionUp { region }, out);
        }
        self.refresh("", out);
    }

    fn handle_region_down(&mut self, region: &RegionName, reason: &str, out: &mut Vec<GatewayEffect>) {
        if let Some(regions) = self.reported.get_mut(&self.me) {
            regions.remove(region);
        }
        self.sending.retain(|(other, _), _| other != region);
        self.receiving.retain(|(other, _), _| other != region);
        if self.is_gateway() {
            let frame = ClusterFrame::RegionDown { region: region.clone(), reason: reason.to_owned() };
            self.broadcast(&frame, out);
        }
        self.refresh(reason, out);
    }

    /// Routes a frame received on this node's own connection.
    pub(crate) fn handle_region_frame(
        &mut self,
        from: RegionName,
        frame: RegionFrame,
        owner: impl FnOnce(&TopicName) -> Option<NodeId>,
        out: &mut Vec<GatewayEffect>,
    ) {
        match &frame {
            // The transport has handled the first, and `transit` the others.
            RegionFrame::Hello { .. }
            | RegionFrame::EntryRef { .. }
            | RegionFrame::Routes { .. }
            | RegionFrame::Relay { .. } => (),

            RegionFrame::Policy { key, .. } => {
                // Records go into the metadata, which every node sees. But a newly started node acts as a namespace's primary only
                // after another region has confirmed it, and a record that changes nothing is not stored.
                if key.starts_with(PRIMARIES) {
                    self.broadcast(&ClusterFrame::Inbound { from: from.clone(), frame: frame.clone() }, out);
                }
                self.deliver(self.me, from, frame, out);
            }
            RegionFrame::Message { message, .. } => {
                if is_for_every_node(message) {
                    self.broadcast(&ClusterFrame::Inbound { from: from.clone(), frame: frame.clone() }, out);
                }
                self.deliver(self.me, from, frame, out);
            }
            RegionFrame::NonPersistent { topic, .. } | RegionFrame::Dropped { topic, .. } => {
                // An unowned topic has no consumers waiting for its messages.
                if let Some(node) = owner(topic) {
                    self.deliver(node, from, frame, out);
                }
            }

            // From the sender of a link. Without a route it gets a refusal, because it would otherwise wait for its stall timeout.
            RegionFrame::Open { link, topic, .. } | RegionFrame::OpenBackfill { link, topic, .. } => {
                let key = route_key(&from, *link);
                if self.receiving.len() >= ROUTES_MAX && !self.receiving.contains_key(&key) {
                    return reject_link(&from, *link, NO_RECEIVER, out);
                }
                // An unowned topic goes to this node's broker, which assigns an owner; the sender retries.
                let node = owner(topic).unwrap_or(self.me);
                // The view names an owner that has exited until its bundles are assigned again.
                if self.lost.contains(&node) {
                    return reject_link(&from, *link, &LinkRefusal::no_owner_text(topic, true), out); // I2
                }
                self.receiving.insert(key, LinkRoute { node, link: *link });
                self.deliver(node, from, frame, out);
            }
            RegionFrame::Entry { link, .. } | RegionFrame::AckSync { link, .. } => {
                match self.receiving.get(&route_key(&from, *link)) {
                    Some(route) => self.deliver(route.node, from, frame, out),
                    None => reject_link(&from, *link, NO_RECEIVER, out),
                }
            }
            RegionFrame::Close { link, .. } => {
                if let Some(route) = self.receiving.remove(&route_key(&from, *link)) {
                    self.deliver(route.node, from, frame, out);
                }
            }

            // From the receiver of a link.
            RegionFrame::Opened { link, .. }
            | RegionFrame::Refused { link, .. }
            | RegionFrame::Ack { link, .. }
            | RegionFrame::Dequeued { link, .. }
            | RegionFrame::Rewind { link, .. }
            | RegionFrame::AckSyncReply { link, .. } => {
                if let Some(route) = self.sending.get(&route_key(&from, *link)) {
                    self.deliver(route.node, from, frame, out);
                }
            }
        }
    }

    fn deliver(&self, node: NodeId, from: RegionName, frame: RegionFrame, out: &mut Vec<GatewayEffect>) {
        if node == self.me {
            out.push(GatewayEffect::Broker(RegionEvent::Frame { from, frame }));
        } else {
            out.push(GatewayEffect::Node { to: node, frame: ClusterFrame::Inbound { from, frame } });
        }
    }

    // ---- nodes ----

    /// Sends a frame for this node's broker.
    pub(crate) fn send(&mut self, to: RegionName, group: u64, frame: RegionFrame, out: &mut Vec<GatewayEffect>) {
        self.send_for(self.me, to, group, frame, out);
    }

    fn send_for(&mut self, node: NodeId, to: RegionName, group: u64, frame: RegionFrame, out: &mut Vec<GatewayEffect>) {
        if !self.is_gateway() {
            // Without a gateway no region is connected, and links wait for one. Another node's frame is dropped, because two nodes
            // that each take the other for the gateway would pass it back and forth.
            if node == self.me
                && let Some(gateway) = self.gateway
            {
                out.push(GatewayEffect::Node { to: gateway, frame: ClusterFrame::Outbound { to, group, frame } });
            }
            return;
        }

        // The responses find their node by this route.
        match &frame {
            RegionFrame::Open { link, .. } | RegionFrame::OpenBackfill { link, .. }
                if self.sending.len() < ROUTES_MAX =>
            {
                self.sending.insert(route_key(&to, *link), LinkRoute { node, link: *link });
            }
            RegionFrame::Close { link, .. } => {
                self.sending.remove(&route_key(&to, *link));
            }
            _ => (),
        }
        out.push(GatewayEffect::Region { to, group, frame });
    }

    /// Handles a frame from another node.
    pub(crate) fn handle_node_frame(&mut self, from: NodeId, frame: ClusterFrame, out: &mut Vec<GatewayEffect>) {
        match frame {
            ClusterFrame::RegionUp { region } => {
                if self.gateway == Some(from) && self.up.contains(&region) {
                    // The gateway's connection to this node broke meanwhile, which dropped this node's link routes.
                    self.up.remove(&region);
                    out.push(GatewayEffect::Broker(RegionEvent::Down {
                        region: region.clone(),
                        reason: LOST.to_owned(),
                    }));
                }
                self.reported.entry(from).or_default().insert(region);
                self.refresh("", out);
            }
            ClusterFrame::RegionDown { region, reason } => {
                if let Some(regions) = self.reported.get_mut(&from) {
                    regions.remove(&region);
                }
                self.refresh(&reason, out);
            }
            ClusterFrame::Outbound { to, group, frame } => self.send_for(from, to, group, frame, out),
            ClusterFrame::Inbound { from: region, frame } if self.gateway == Some(from) => {
                out.push(GatewayEffect::Broker(RegionEvent::Frame { from: region, frame }));
            }
            // A former gateway's frames belong to links that have ended. Load reports and admin requests are handled elsewhere.
            _ => (),
        }
    }

    pub(crate) fn handle_node_up(&mut self, node: NodeId, out: &mut Vec<GatewayEffect>) {
        self.nodes.insert(node);
        let was_lost = self.lost.remove(&node);
        if was_lost {
            self.refresh("", out);
        }

        // The node has missed the reports while it was unreachable.
        if self.is_gateway() {
            for region in self.reported.get(&self.me).into_iter().flatten() {
                out.push(GatewayEffect::Node { to: node, frame: ClusterFrame::RegionUp { region: region.clone() } });
            }
        }
    }

    /// Closes an unreachable node's links in both directions (I2).
    pub(crate) fn handle_node_down(&mut self, node: NodeId, out: &mut Vec<GatewayEffect>) {
        self.nodes.remove(&node);
        self.lost.insert(node);

        for ((region, number), route) in self.sending.extract_if(.., |_, route| route.node == node) {
            let frame = RegionFrame::Close { link: route.link, reason: LOST.to_owned() };
            out.push(GatewayEffect::Region { to: region, group: number, frame });
        }
        for ((region, _), route) in self.receiving.extract_if(.., |_, route| route.node == node) {
            reject_link(&region, route.link, LOST, out);
        }
        self.refresh(LOST, out);
    }
}

const MOVED: &str = "the region's gateway has moved to another node";
const LOST: &str = "the node that served this link is gone";
const NO_RECEIVER: &str = "this link has no receiver any more; open it again";

/// All attempts of a link share its route.
fn route_key(region: &RegionName, link: u64) -> (RegionName, u64) {
    (region.clone(), link_number(link))
}

/// Otherwise only the gateway's own broker gets the message.
fn is_for_every_node(message: &RegionMessage) -> bool {
    match message {
        // Each node keeps these in memory.
        RegionMessage::Inventory { .. }
        | RegionMessage::Listeners { .. }
        | RegionMessage::QuotaUsage { .. }
        | RegionMessage::KafkaNodes { .. }
        | RegionMessage::NoKafkaPort => true,
        // Each node responds for its own topics, and drops the responses for other nodes.
        RegionMessage::Seals { .. } => true,
        // All nodes but the one that the message is for drop it.
        RegionMessage::KafkaGroups { .. } | RegionMessage::UnknownKafka(_) => true,
        // The broker forwards it to the voter, or to the shard that awaits the response.
        RegionMessage::Failover { .. } => false,
        // The broker forwards it to the owner of its topic.
        RegionMessage::Transaction { .. } => false,
        // The broker stores it in the metadata, which every node sees.
        RegionMessage::Cluster { .. } => false,
        // Only the gateway sends records.
        RegionMessage::UsersRequest { .. } | RegionMessage::AclsRequest { .. } => false,
    }
}

fn reject_link(to: &RegionName, link: u64, reason: &str, out: &mut Vec<GatewayEffect>) {
    let frame = RegionFrame::Refused { link, retry: true, reason: reason.to_owned() };
    out.push(GatewayEffect::Region { to: to.clone(), group: link_number(link), frame });
}

#[cfg(test)]
#[path = "gateway_tests.rs"]
mod tests;
