//! Recognizes the Pulsar connections that the relay tunnels to another shard (ADR 0057, ADR 0067).

use crate::addresses::shard_at;
use crate::broker::Broker;
use crate::session::table::Phase;
use api::client::{ConnId, ConnInfo};
use api::protocol::Decoded;
use api::request::ClientRequest;
use base::{NodeId, Now};
use std::collections::BTreeSet;
use wire::frame::RawFrame;

impl Broker {
    /// Sets the nodes to which lookups may proxy clients.
    pub fn set_zone_peers(&mut self, nodes: BTreeSet<NodeId>) {
        self.core.zone_peers = nodes;
    }

    /// Counts a connection whose session has moved to another shard in this shard's limit, until it closes.
    pub fn count_tunnel(&mut self, conn: ConnId) {
        self.sessions.tunnels.insert(conn);
    }

    /// The shard that a new connection's CONNECT names, if that is another one.
    pub fn proxy_target(&self, now: Now, conn: ConnId, frame: &RawFrame) -> Option<(NodeId, ConnInfo)> {
        let session = self.sessions.get(&conn).filter(|session| matches!(session.phase, Phase::Handshaking { .. }))?;
        let decoded = self.sessions.protocol?.decode(frame.clone(), now.wall_ms);
        let Decoded::Request(ClientRequest::Connect(connect)) = decoded else { return None };
        let shard = shard_at(&self.core, connect.target_broker.as_deref()?, session.info.tls)?;
        (shard != self.core.options.node).then(|| (shard, session.info.clone()))
    }
}
