//! Routing between the broker, the lanes and this node's connections to other regions.

use super::{Effect, Node, Output};
use crate::gateway::GatewayEffect;
use crate::lanes::LaneEffect;
use api::io::{BrokerInput, RegionEvent};
use base::{Now, RequestId, TopicName};
use context::owners::NO_REPLY;
use membership::Owner;
use wire::region::{BASE_LANE, Lane};

/// Chooses the gateways again; call after the view, the leader or the Raft membership changed.
pub(super) fn refresh(node: &mut Node, now: Now) {
    let Some(view) = node.view() else { return };
    if view.node(node.id.node()).is_some_and(|record| record.gateways.is_some()) {
        node.gateway.start_checks(now.mono);
    }
    let gateways = node.broker.refresh_gateways().to_vec();
    node.with_gateway(|lanes, fx| lanes.set_gateways(&gateways, fx));
}

/// Applies load reports to the choice of gateways, and records whether this node is partitioned from another.
pub(super) fn on_deadline(node: &mut Node, now: Now, out: &mut Vec<Output>) {
    let core = node.broker.core();
    let Some(view) = core.cluster.view() else { return };
    let others = view.live_nodes().filter(|other| *other != node.id);
    let partitioned = node.gateway.check_reach(now.mono, others);

    // Without a leader, a dead node still counts as alive.
    if core.leader.is_some()
        && let Some(partitioned) = partitioned
        && let Some(request) = membership::set_partitioned(view, partitioned)
    {
        out.push(Output::Meta { id: RequestId::new(NO_REPLY, 0), request });
    }
    refresh(node, now);
}

/// Passes a region event to the broker on a sole node, otherwise to its lane.
pub(super) fn handle_region(node: &mut Node, now: Now, lane: Lane, event: RegionEvent) {
    if node.view().is_none() {
        return node.send_to_broker(now, BrokerInput::Region(event));
    }
    let mut effects = Vec::new();
    let me = node.id;
    let core = node.broker.core();
    let owner = |topic: &TopicName| match core.owner_of(topic) {
        Owner::Local { .. } => Some(me),
        Owner::Remote(node) => Some(node),
        Owner::Unowned => None,
    };
    node.gateway.handle_region(lane, event, owner, &mut effects);
    node.effects.extend(effects.into_iter().map(Effect::Gateway));
}

pub(super) fn route(node: &mut Node, now: Now, (lane, effect): LaneEffect, out: &mut Vec<Output>) {
    match effect {
        GatewayEffect::Broker(event) => node.send_to_broker(now, BrokerInput::Region(event)),
        GatewayEffect::Region { to, group, frame } if lane == BASE_LANE => {
            node.send_region(now, (to, group), frame, out);
        }
        GatewayEffect::Region { to, group, frame } => out.push(Output::Region { to, lane, group, frame }),
        GatewayEffect::Node { to, frame } => out.push(Output::ClusterFrame { to, frame: frame.on_lane(lane) }),
        GatewayEffect::Connect { active } => out.push(Output::ConnectRegions { lane, active }),
    }
}
