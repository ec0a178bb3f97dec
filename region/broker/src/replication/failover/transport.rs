//! Carries the messages of automatic failovers between the shards of all regions and witnesses. Any may be lost.
//!
//! A request goes to its region's gateway, which is the voter. A response goes to the shard that has sent the request.

use crate::broker_message::BrokerMessage;
use crate::broker_message::failover::{Body, FailoverMessage};
use base::{NodeId, RegionName};
use context::BrokerContext;
use context::outbox::Outbox;
use std::collections::VecDeque;
use wire::region::RegionMessage;

#[derive(Debug)]
struct Outgoing {
    to: RegionName,
    /// In a response, the shard that awaits it.
    requester: Option<NodeId>,
    body: Body,
}

#[derive(Debug, Default)]
pub(super) struct Transport {
    outgoing: VecDeque<Outgoing>,
    /// Messages for any shard of this region.
    incoming: VecDeque<FailoverMessage>,
}

impl Transport {
    /// Sends to a region's gateway.
    pub(super) fn send(&mut self, to: &RegionName, body: Body) {
        self.outgoing.push_back(Outgoing { to: to.clone(), requester: None, body });
    }

    pub(super) fn respond(&mut self, to: RegionName, shard: NodeId, body: Body) {
        self.outgoing.push_back(Outgoing { to, requester: Some(shard), body });
    }

    /// Passes another region's message on to a shard of this region.
    pub(super) fn forward(&mut self, from: RegionName, shard: NodeId, body: Body) {
        self.incoming.push_back(FailoverMessage { from, shard, body });
    }

    pub(super) fn receive(&mut self, from: RegionName, content: &[u8]) {
        let Some(message) = FailoverMessage::decode(content) else { return };
        // The connection has authenticated the region; the name in the message could be any.
        self.incoming.push_back(FailoverMessage { from, ..message });
    }

    /// Passes on the messages for others, and returns the next one for this shard.
    pub(super) fn next_own(&mut self, core: &BrokerContext, out: &mut Outbox) -> Option<FailoverMessage> {
        let options = &core.options;
        for Outgoing { to, requester, body } in self.outgoing.drain(..) {
            let shard = requester.unwrap_or(options.node);
            let message = FailoverMessage { from: options.region_name.clone(), shard, body };
            if to == options.region_name {
                self.incoming.push_back(message);
            } else if core.is_region_up(&to) {
                out.send_message(to, options.region, RegionMessage::Failover { message: message.encode() });
            }
        }

        while let Some(message) = self.incoming.pop_front() {
            let Some(to) = destination(&message, core) else { continue };
            if to == options.node {
                return Some(message);
            }
            out.effect(BrokerMessage::Failover(message).into_effect(to));
        }
        None
    }
}

/// The shard of this region that handles a message; `None` while the region has no gateway.
fn destination(message: &FailoverMessage, core: &BrokerContext) -> Option<NodeId> {
    match message.body {
        Body::Renewed(_) | Body::Pong | Body::Votes(_) | Body::RehearsedForShard(_) => Some(message.shard),
        Body::Renewal(_)
        | Body::Ping
        | Body::Election(_)
        | Body::Progress(_)
        | Body::Standing(_)
        | Body::Rebuilt(..)
        | Body::Resignation(_)
        | Body::Rehearsed(_) => core.gateways.first().map(|gateway| gateway.node()),
    }
}
