//! The relay's effects.

use super::references::Reference;
use api::io::{ClientEffect, ClientInput, ConnId};
use api::remote::{RemoteEvent, RemoteId};
use base::NodeId;
use bytes::Bytes;

/// An effect of the relay that the I/O layer executes.
#[derive(Debug)]
pub enum RelayOutput {
    /// One frame for another node. It may be lost: the receiver detects that.
    Frame {
        to: NodeId,
        chunks: Vec<Bytes>,
    },
    Client {
        id: RemoteId,
        event: RemoteEvent,
    },
    /// A session of another node's client has work. It waits for `RelayInput::Serve`.
    Ready {
        conn: ConnId,
    },
}

#[derive(Debug)]
pub(crate) enum RelayEffect {
    /// For this node's broker, from a client of another node.
    Broker(ClientInput),
    Output(RelayOutput),
    /// For the socket of a tunnelled connection.
    Socket(ClientEffect),
    /// For the zone reader, whose result goes to `Relay::handle_body`.
    Read(RemoteId, Reference),
}

impl RelayEffect {
    pub(super) fn client(id: RemoteId, event: RemoteEvent) -> Self {
        Self::Output(RelayOutput::Client { id, event })
    }
}
