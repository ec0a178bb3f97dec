//! Carries the messages of automatic failovers between the shards of all regions and witnesses. Any may be lost.

use api::io::BrokerEffect;
use base::{NamespaceName, NodeId, RegionName};
use context::BrokerContext;
use context::outbox::Outbox;
use lease::{Election, Renewal, Renewed, Votes};
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use wire::region::RegionMessage;

/// For each namespace: a time on its primary's clock before which a standby has every message, in Unix milliseconds.
pub(super) type CompleteUntil = Vec<(NamespaceName, u64)>;

#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Body {
    Renewal(Renewal),
    Renewed(Renewed),
    /// Instead of a renewal, to a voter that has not responded lately.
    Ping,
    Pong,
    Election(Election),
    Votes(Votes),
    /// From the primary to a standby.
    Progress(CompleteUntil),
    /// From a standby that misses the primary to the others.
    Standing(CompleteUntil),
}

/// Between the nodes of a region it uses the frame of transaction messages.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Message {
    pub(super) from: RegionName,
    /// The shard that has sent the request.
    pub(super) shard: NodeId,
    pub(super) body: Body,
}

#[derive(Debug, Default)]
pub(super) struct Transport {
    /// Each with its region, and the shard that awaits it if it is a response.
    outgoing: VecDeque<(RegionName, Option<NodeId>, Body)>,
    incoming: VecDeque<Message>,
}

impl Transport {
    /// Sends to a region's gateway.
    pub(super) fn send(&mut self, to: &RegionName, body: Body) {
        self.outgoing.push_back((to.clone(), None, body));
    }

    pub(super) fn respond(&mut self, to: RegionName, shard: NodeId, body: Body) {
        self.outgoing.push_back((to, Some(shard), body));
    }

    pub(super) fn receive(&mut self, from: RegionName, value: &[u8]) {
        self.incoming.extend(serde_json::from_slice(value).ok().map(|message| Message { from, ..message }));
    }

    /// Passes on the messages for others, and returns the next one for this shard.
    pub(super) fn next_own(&mut self, core: &BrokerContext, out: &mut Outbox) -> Option<Message> {
        let options = &core.options;
        // Names and numbers always serialise.
        let encode = |message: &Message| serde_json::to_vec(message).unwrap_or_default().into();
        for (to, shard, body) in self.outgoing.drain(..) {
            let message = Message { from: options.region_name.clone(), shard: shard.unwrap_or(options.node), body };
            if to == options.region_name {
                self.incoming.push_back(message);
            } else if core.is_region_up(&to) {
                out.send_message(to, options.region, RegionMessage::Failover { message: encode(&message) });
            }
        }
        while let Some(message) = self.incoming.pop_front() {
            let is_response = matches!(message.body, Body::Renewed(_) | Body::Pong | Body::Votes(_));
            match if is_response { Some(message.shard) } else { core.gateways.first().map(|gateway| gateway.node()) } {
                Some(to) if to == options.node => return Some(message),
                Some(to) => out.effect(BrokerEffect::TxnMessages { to, content: encode(&message) }),
                None => (),
            }
        }
        None
    }
}
