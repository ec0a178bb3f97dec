//! Routing of Pulsar connections that use this node as a proxy (ADR 0057, ADR 0067).
//!
//! **Invariants**
//! - I1  a tunnelled connection has a session only in the owner's broker, which authenticates it and applies all limits.

use super::{Node, Output};
use crate::relay::{RelayInput, tunnel_of};
use api::io::{BrokerInput, ClientEffect, ClientInput, ConnId};
use api::remote::{RemoteEvent, RemoteInput};
use base::Now;

/// Passes the input of a tunnelled connection to the relay, and returns any other.
pub(super) fn forward(node: &mut Node, now: Now, input: ClientInput, out: &mut Vec<Output>) -> Option<ClientInput> {
    if node.view().is_none() {
        return Some(input);
    }
    if let ClientInput::Frames { conn, frames } = &input
        && let Some((owner, info)) = frames.first().and_then(|first| node.broker.proxy_target(now, *conn, first))
    {
        let conn = *conn;
        node.send_to_broker(now, BrokerInput::Client(ClientInput::Closed { conn })); // I1
        node.broker.count_tunnel(conn);
        // The broker may have paused the connection, and has forgotten it now.
        out.push(Output::Client(ClientEffect::ResumeReads { conn }));
        node.with_relay(|relay, _, fx| relay.open_tunnel(now.mono, conn, owner, info, fx));
    }
    match input {
        ClientInput::Frames { conn, frames } if node.relay.has_tunnel(conn) => {
            node.with_relay(|relay, _, fx| relay.send_frames(conn, frames, fx));
        }
        ClientInput::Buffered { conn, bytes } if node.relay.has_tunnel(conn) => {
            node.with_relay(|relay, _, fx| relay.report_buffered(conn, bytes, fx));
        }
        ClientInput::Written { conn, bytes } if node.relay.has_tunnel(conn) => {
            node.handle_relay(now, RelayInput::Client { id: tunnel_of(conn), input: RemoteInput::Consumed(bytes) });
        }
        ClientInput::Malformed { conn, reason } if node.relay.has_tunnel(conn) => {
            out.push(Output::Client(ClientEffect::Close { conn, reason }));
        }
        other => return Some(other),
    }
    None
}

/// What an event of its tunnel means for the client's socket.
pub(super) fn socket_effect(conn: ConnId, event: RemoteEvent) -> Option<ClientEffect> {
    match event {
        RemoteEvent::Paused => Some(ClientEffect::PauseReads { conn }),
        RemoteEvent::Resumed => Some(ClientEffect::ResumeReads { conn }),
        RemoteEvent::Ended(end) => Some(ClientEffect::Close { conn, reason: end.to_string() }),
        RemoteEvent::Event(_) => None,
    }
}

/// Call after a node has connected or disconnected.
pub(super) fn refresh_peers(node: &mut Node) {
    if node.broker.core().options.zone_reads {
        node.broker.set_zone_peers(node.relay.zone_peers());
    }
}
