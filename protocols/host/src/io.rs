//! The inputs and effects of a host.

use api::admin_command::{FailureCause, Method};
use api::event::ClientEvent;
use api::hosted::{HostEvent, NamespaceRegions, ServiceInput};
use api::request::ClientRequest;
use base::{NamespaceName, NodeId};
use bytes::Bytes;
use service::{Action, ClientId, Kind, Metadata};

/// The index of the host's session on its own node, which is authenticated before the host starts.
pub const LOCAL: usize = 0;

#[derive(Clone, Debug)]
pub struct HostConfig {
    pub kind: Kind,
    pub namespace: NamespaceName,
    pub region: String,
    pub replication: NamespaceRegions,
    pub metadata: Metadata,
    pub account: service::Account,
    pub message_bytes_max: u32,
    /// From system entropy.
    pub seed: u64,
}

#[derive(Debug)]
pub enum Input {
    /// A client may attach at once, and then waits until the state is loaded. The sender bounds the data that
    /// [`Effect::Consumed`] has not returned. A stop closes the clients, and takes up to about a second to finish writes.
    Node(HostEvent),
    /// An event of the session with this index.
    Event(usize, ClientEvent),
    Paused(usize),
    Resumed(usize),
    /// A remote session has ended.
    SessionEnded(usize),
    /// The id of an [`Effect::Http`], a status and a body.
    HttpResponse(u64, u16, Bytes, FailureCause),
}

impl Input {
    /// Whether this is in the ordered stream of one client's input.
    pub(crate) fn is_from_client(&self) -> bool {
        match self {
            Self::Node(HostEvent::Attached(..)) => true,
            Self::Node(HostEvent::Client(_, input)) => !matches!(input, ServiceInput::Written(_)),
            _ => false,
        }
    }
}

#[derive(Debug)]
pub enum Effect {
    /// Of any size.
    Write(ClientId, Bytes),
    /// This many more bytes of the client's data are processed. Sent once they add up to 16 KiB.
    Consumed(ClientId, usize),
    /// After the earlier writes. An error is logged.
    Close(ClientId, Option<String>),
    AuditDenied {
        client: ClientId,
        action: Action,
        object: String,
        reason: String,
    },
    AuditChange {
        client: ClientId,
        operation: &'static str,
        object: String,
    },
    /// For the server's log.
    Warn(String),
    /// Opens a remote session with this new index.
    OpenSession(usize, NodeId),
    Request(usize, ClientRequest),
    /// Returns this total of [`ClientEvent::bytes`] to a session's window.
    EventsConsumed(usize, u64),
    /// A request without a body to the admin API, with the host's identity, for a topic on any node.
    Http {
        id: u64,
        method: Method,
        path: String,
        query: &'static str,
    },
    /// The last effect, with the reason. The host's clients and sessions are then closed.
    Stopped(String),
}
