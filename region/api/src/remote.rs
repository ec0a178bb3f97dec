//! Remote sessions: how a protocol reaches topics that another node of the region owns.
//!
//! A protocol authenticates its client on this node and looks the topic up. If [`LookupResult::relay_to`] names a node, it opens
//! a remote session there, and exchanges the same requests and events as with the local broker. The owner authorizes, throttles
//! and accounts them. Closing the client's connection closes its remote sessions, after their requests have been delivered.
//!
//! **Out of scope**  The transport (`node::relay`).
//!
//! [`LookupResult::relay_to`]: crate::event::LookupResult::relay_to

use crate::client::ConnId;
use crate::client::ConnInfo;
use crate::event::ClientEvent;
use crate::request::ClientRequest;
use auth::Principal;
use base::NodeId;
use std::fmt;

/// One remote session of a connection. The protocol chooses `index`, and never reuses it on that connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RemoteId {
    pub conn: ConnId,
    pub index: usize,
}

/// A protocol's input to a remote session.
#[derive(Debug)]
pub enum RemoteInput {
    /// Opens the session on this node, with the connection's principal. Requests may follow at once.
    Open(NodeId),
    Request(ClientRequest),
    /// The client has consumed events of this total [`ClientEvent::bytes`].
    Consumed(u64),
    /// Ends the session before its connection closes.
    Close,
}

/// What a remote session reports to its protocol.
#[derive(Debug, PartialEq)]
pub enum RemoteEvent {
    Event(ClientEvent),
    /// The owner is not keeping up: stop reading from the client until `Resumed`.
    Paused,
    Resumed,
    /// The last event of every session.
    Ended(SessionEnd),
}

/// Why a session has ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SessionEnd {
    /// This node has no connection to the owner, so none of the session's requests has left it.
    NotConnected(NodeId),
    /// Requests without a response may or may not have taken effect.
    Other(String),
}

impl fmt::Display for SessionEnd {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotConnected(owner) => write!(f, "node {} is not connected", owner.node()),
            Self::Other(reason) => f.write_str(reason),
        }
    }
}

/// A client as the node that it connected to has authenticated it. Contains no secret.
#[derive(Clone, Debug)]
pub struct AuthenticatedClient {
    pub info: ConnInfo,
    pub principal: Principal,
    /// The principal on whose behalf a proxy connects.
    pub original: Option<Principal>,
    /// The original principal presented credentials, so their expiry counts instead of the proxy's.
    pub is_original_verified: bool,
}
