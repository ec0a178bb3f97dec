//! Routing of inputs from the region's other nodes, and from other regions through the gateway.

use super::{Input, Node, Output, Step, shards};
use crate::gateway::GatewayEffect;
use api::io::{BrokerInput, RegionEvent};
use base::{Now, TopicName};
use membership::{ControllerInput, Owner};

impl Node {
    /// Passes a region event to the broker on a sole node, otherwise to the gateway state machine.
    pub(super) fn handle_region(&mut self, now: Now, event: RegionEvent) {
        if self.view().is_none() {
            self.send_to_broker(now, BrokerInput::Region(event));
            return;
        }
        let (mut effects, me, core) = (Vec::new(), self.id, self.broker.core());
        let owner = |topic: &TopicName| match core.owner_of(topic) {
            Owner::Local { .. } => Some(me),
            Owner::Remote(node) => Some(node),
            Owner::Unowned => None,
        };
        self.gateway.handle_region(event, owner, &mut effects);
        self.steps.extend(effects.into_iter().map(Step::Gateway));
    }

    /// Handles an input concerning other nodes of this region.
    pub(super) fn handle_peer(&mut self, now: Now, input: Input, out: &mut Vec<Output>) {
        match input {
            Input::PeerUnsent { to, id } => {
                if !self.handle_unsent_admin(now, to, id)
                    && let Some(response) = self.untag_id(id).and_then(|id| self.requests.fail_unsent(to, id))
                {
                    self.route_bookie_response(now, to, response);
                }
            }
            Input::Leadership { leader, term, isolated } if self.view().is_some() => {
                // An isolated node cannot trust its last known leader, even if that is itself.
                let leader = leader.filter(|_| !isolated);
                self.broker.set_leader(leader);
                self.broker.set_isolated(now, isolated);
                self.collect();
                self.with_gateway(|gateway, effects| gateway.set_gateway(leader, effects));
                self.control(now, ControllerInput::Leadership { leader, term });
                let leads = leader == Some(self.id);
                self.balancer.set_leading(now, leads);
                self.set_collecting(leads);
                self.audit(|auditor, view, _| auditor.set_leading(now, leads, view));
            }
            Input::Members { voters, learners } => self.broker.set_members(voters, learners),
            Input::PeerUp { node, incarnation } => {
                self.with_gateway(|gateway, effects| gateway.handle_node_up(node, effects));
                self.shards.connected.insert(node);
                shards::refresh(self, now, out);
                self.control(now, ControllerInput::PeerUp { node, incarnation });
                self.broker.set_peer(now, node, true);
                self.collect();
            }
            Input::PeerDown { node, refused } => {
                for response in self.requests.fail_all(node) {
                    self.route_bookie_response(now, node, response);
                }
                self.with_gateway(|gateway, effects| gateway.handle_node_down(node, effects));
                self.shards.connected.remove(&node);
                shards::refresh(self, now, out);
                self.with_relay(|relay, _, fx| relay.handle_peer_down(node, fx));
                self.control(now, ControllerInput::PeerDown { node, refused });
                self.broker.set_peer(now, node, false);
                self.collect();
                self.with_admin(|admin, core, fx| admin.handle_node_down(now, node, core, fx));
            }
            Input::PeerActivity { node } => self.control(now, ControllerInput::PeerActivity { node }),
            Input::ClusterFrame { from, frame } => self.handle_cluster_frame(now, from, frame),
            _ => (),
        }
    }

    pub(super) fn route_gateway(&mut self, now: Now, effect: GatewayEffect, out: &mut Vec<Output>) {
        match effect {
            GatewayEffect::Broker(event) => self.send_to_broker(now, BrokerInput::Region(event)),
            GatewayEffect::Region { to, group, frame } => self.send_region(now, (to, group), frame, out),
            GatewayEffect::Node { to, frame } => out.push(Output::ClusterFrame { to, frame }),
            GatewayEffect::Connect { active } => out.push(Output::ConnectRegions { active }),
        }
    }
}
