//! Routing of changes in the region: its leader, and the connections to its other nodes.

use super::{ADMIN_OWNER, Node, gateways, shards, tunnels};
use base::{NodeId, Now, RequestId};
use membership::ControllerInput;

impl Node {
    /// Fails a request that the transport could not accept, so that its sender need not wait for a timeout.
    pub(super) fn handle_unsent_request(&mut self, now: Now, to: NodeId, id: RequestId) {
        if id.owner == ADMIN_OWNER {
            self.with_admin(|admin, core, fx| admin.handle_unsent(now, to, id.seq, core, fx));
            return;
        }
        let Some(id) = self.untag_id(id) else { return };
        if let Some(response) = self.requests.fail_unsent(to, id) {
            self.route_bookie_response(now, to, response);
        }
    }

    pub(super) fn handle_leadership(&mut self, now: Now, leader: Option<NodeId>, term: u64, isolated: bool) {
        if self.view().is_none() {
            return;
        }
        // An isolated node cannot trust its last known leader, even if that is itself.
        let leader = if isolated { None } else { leader };
        self.broker.set_leader(leader, term);
        self.broker.set_isolated(now, isolated);
        self.queue_broker_effects();

        // The choice of gateways reads the leader from the broker's context.
        gateways::refresh(self, now);

        let leads = leader == Some(self.id);
        self.send_to_controller(now, ControllerInput::Leadership { leader, term });
        self.balancer.set_leading(now, leads);
        self.set_collecting(leads);
        self.with_auditor(|auditor, view, _| auditor.set_leading(now, leads, view));
    }

    pub(super) fn handle_peer_up(&mut self, now: Now, node: NodeId, incarnation: u64) {
        self.with_gateway(|gateway, effects| gateway.handle_node_up(node, effects));
        // The peer's delete requests did not reach this node while they were disconnected.
        self.search_orphans_soon(now);

        self.shards.connected.insert(node);
        shards::refresh(self, now);

        self.send_to_controller(now, ControllerInput::PeerUp { node, incarnation });
        self.broker.set_peer(now, node, true);
        self.queue_broker_effects();
    }

    pub(super) fn handle_peer_down(&mut self, now: Now, node: NodeId, refused: bool) {
        // Writers and readers turn to other bookies at once, without waiting for their timeouts.
        for response in self.requests.fail_all(node) {
            self.route_bookie_response(now, node, response);
        }
        self.with_gateway(|gateway, effects| gateway.handle_node_down(node, effects));

        self.shards.connected.remove(&node);
        shards::refresh(self, now);

        self.with_relay(|relay, _, fx| relay.handle_peer_down(node, fx));
        tunnels::refresh_peers(self);

        self.send_to_controller(now, ControllerInput::PeerDown { node, refused });
        self.broker.set_peer(now, node, false);
        self.queue_broker_effects();
        self.with_admin(|admin, core, fx| admin.handle_node_down(now, node, core, fx));
    }
}
