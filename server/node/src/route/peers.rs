//! Routing of inputs from the region's other nodes.

use super::{Input, Node, Output, gateways, shards};
use base::Now;
use membership::ControllerInput;

impl Node {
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
                self.broker.set_leader(leader, term);
                self.broker.set_isolated(now, isolated);
                self.collect();
                gateways::refresh(self, now);
                self.control(now, ControllerInput::Leadership { leader, term });
                let leads = leader == Some(self.id);
                self.balancer.set_leading(now, leads);
                self.set_collecting(leads);
                self.audit(|auditor, view, _| auditor.set_leading(now, leads, view));
            }
            Input::Members { voters, learners } => {
                self.broker.set_members(voters, learners);
                gateways::refresh(self, now);
            }
            Input::PeerUp { node, incarnation } => {
                self.with_gateway(|gateway, effects| gateway.handle_node_up(node, effects));
                self.search_orphans_soon(now);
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
                super::tunnels::refresh_peers(self);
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
}
