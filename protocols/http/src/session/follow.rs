//! Reconnection of a session's producers and consumers when their topics move.

use super::{Effect, Phase, Session};
use crate::handler::{HandlerResult, Transition};
use crate::lookup::LOCAL_NODE;
use crate::response::WebError;
use api::event::{ClientEvent, ErrorCode, LookupResult};
use api::request::ClientRequest;
use base::{Effects, Now, seeded};

impl Session {
    /// Whether an event belongs to the reconnection of a lost partition. A successful reopen goes to the handler.
    pub(super) fn is_reconnect_event(&mut self, now: Now, event: &ClientEvent) -> bool {
        let Some(id) = event.request_id().filter(|id| self.reconnects.is_lost(*id)) else { return false };
        match event {
            ClientEvent::Lookup { .. } => true,
            ClientEvent::Rejected { code, .. } | ClientEvent::ConsumerRejected { code, .. }
                if self.is_transient(id, *code) =>
            {
                self.reconnects.mark_lost(now.mono, id);
                true
            }
            _ => {
                self.reconnects.remove(id);
                false
            }
        }
    }

    fn is_transient(&self, id: u64, code: ErrorCode) -> bool {
        match code.general() {
            ErrorCode::NotReady | ErrorCode::NodeUnavailable | ErrorCode::Storage => true,
            // The owner may still have the producer or consumer of a connection that has failed.
            ErrorCode::ProducerBusy | ErrorCode::ConsumerBusy => {
                self.reconnects.was_open(id) && !seeded::is_active("HttpBusyEndsReconnect")
            }
            _ => false,
        }
    }

    /// Reopens a lost partition at the owner that its lookup returned.
    pub(super) fn handle_new_owner(&mut self, now: Now, event: ClientEvent, fx: &mut Effects<Effect>) -> HandlerResult {
        let ClientEvent::Lookup { request_id: id, outcome } = event else { return Ok(Transition::Wait) };
        let Ok(owner) = outcome else {
            self.reconnects.mark_lost(now.mono, id);
            return Ok(Transition::Wait);
        };
        let node = self.node_of(&owner)?;
        self.placement.owners.insert(id, node);
        let mut actions = Effects::new();
        if let Phase::Serving(handler) = &mut self.phase {
            handler.reopen(id, &mut actions);
        }
        self.dispatch(actions, fx);
        Ok(Transition::Wait)
    }

    /// The node index for an owner.
    fn node_of(&mut self, owner: &LookupResult) -> Result<usize, WebError> {
        self.placement.index_of(owner).ok_or_else(|| match &owner.region {
            Some(region) => WebError::new(503, format!("region {region} serves the topic now: connect again")),
            None => WebError::new(503, "another node serves the topic now: connect again"),
        })
    }

    /// Looks up the lost partitions whose retry is due.
    pub(super) fn look_up_lost(&mut self, now: Now, fx: &mut Effects<Effect>) {
        let Some(due) = self.reconnects.take_due(now.mono) else {
            let text = "the topic, or a part of it, is unavailable: connect again";
            return self.conclude(Err(WebError::new(503, text)), fx);
        };
        for request_id in due {
            let topic = self.placement.topics.get(&request_id).map(ToString::to_string).unwrap_or_default();
            fx.push(Effect::Request { node: LOCAL_NODE, request: ClientRequest::Lookup { request_id, topic } });
        }
    }

    /// Handles a lost relay connection, and with it the client's producers and consumers on that node.
    pub fn handle_node_lost(&mut self, now: Now, node: usize, reason: &str, fx: &mut Effects<Effect>) {
        let Phase::Serving(handler) = &mut self.phase else { return self.abort(reason, fx) };
        if !self.accepted || !handler.can_reconnect() {
            return self.abort(reason, fx);
        }
        let mut actions = Effects::new();
        for (&id, _) in self.placement.owners.iter().filter(|(_, owner)| **owner == node) {
            handler.handle_lost(id, &mut actions);
            self.reconnects.mark_lost(now.mono, id);
        }
        // Retire this index, so that the node gets a new connection.
        if let Some(route) = self.placement.routes.get_mut(node - LOCAL_NODE - 1) {
            *route = None;
        }
        self.dispatch(actions, fx);
    }
}
