//! The inputs and effects of a host.

use api::event::ClientEvent;
use api::request::{ClientRequest, Credentials};
use base::{NamespaceName, NodeId};
use bytes::Bytes;
use service::{Action, AdminRequest, AdminResponse, ClientId, ClientInfo, Kind, Metadata, Permissions, StopReason};
use std::sync::Arc;
use std::time::Duration;

/// The index of the host's session on its own node, which is authenticated before the host starts.
pub const LOCAL: usize = 0;

#[derive(Clone, Debug)]
pub struct HostConfig {
    pub kind: Kind,
    pub namespace: NamespaceName,
    pub region: String,
    pub replication: Replication,
    pub metadata: Metadata,
    pub message_bytes_max: u32,
    /// From system entropy.
    pub seed: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Replication {
    /// The term and step of the record that makes this region the namespace's primary; `None` if it has no primary.
    pub primary: Option<(u64, u64)>,
    /// The regions of the namespace.
    pub regions: Vec<String>,
}

impl Replication {
    pub(crate) fn term(&self) -> u64 {
        self.primary.map_or(0, |(term, _)| term)
    }
}

#[derive(Debug)]
pub enum Input {
    /// May come at once; the client then waits until the state is loaded.
    Attached(ClientId, ClientInfo),
    /// The sender bounds what has not been returned by [`Effect::Consumed`].
    Data(ClientId, Bytes),
    /// This many bytes of [`Effect::Write`] have left the process.
    Written(ClientId, usize),
    PermissionsChanged(ClientId, Arc<Permissions>),
    CredentialsRenewed(ClientId),
    CredentialsExpired(ClientId, String),
    /// The node that forwards the client stops or is lost.
    Interrupted(ClientId),
    Detached(ClientId),
    /// An event of the session with this index.
    Event(usize, ClientEvent),
    Paused(usize),
    Resumed(usize),
    /// A remote session has ended.
    SessionEnded(usize),
    /// The id of an [`Effect::Http`], a status and a body.
    HttpResponse(u64, u16, Bytes),
    Admin(u64, AdminRequest),
    Replication(Replication),
    Metadata(Metadata),
    /// A dispatch quota is used up for this long, after [`Effect::ChargeDeliveries`].
    Throttled(Duration),
    /// The response to [`Effect::ConfirmOwnership`].
    OwnershipConfirmed,
    /// Closes the clients, and takes up to about a second to finish pending writes.
    Stop(StopReason),
}

impl Input {
    /// Whether this is in the ordered stream of one client's input.
    pub(crate) fn is_from_client(&self) -> bool {
        matches!(
            self,
            Self::Attached(..)
                | Self::Data(..)
                | Self::PermissionsChanged(..)
                | Self::CredentialsRenewed(_)
                | Self::CredentialsExpired(..)
                | Self::Interrupted(_)
                | Self::Detached(_)
        )
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Method {
    Get,
    Put,
    Delete,
}

#[derive(Debug)]
pub enum Effect {
    /// The state is loaded.
    Started,
    /// Gets [`Input::OwnershipConfirmed`], or else the host is stopped.
    ConfirmOwnership,
    /// Of any size.
    Write(ClientId, Bytes),
    /// This many more bytes of the client's data are processed. Sent once they add up to 16 KiB.
    Consumed(ClientId, usize),
    /// After the earlier writes. An error is logged.
    Close(ClientId, Option<String>),
    RenewCredentials(ClientId, Box<Credentials>),
    AuditDenied {
        client: ClientId,
        action: Action,
        object: String,
        reason: String,
    },
    /// For the server's log.
    Warn(String),
    ChargeDeliveries {
        messages: u64,
        bytes: u64,
    },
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
    AdminResponse(u64, AdminResponse),
    /// The last effect, with the reason. The host's clients and sessions are then closed.
    Stopped(String),
}
