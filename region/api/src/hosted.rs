//! Requests and events of the MQTT and AMQP services (ADR 0031): those of their clients, and those of their hosts.
//!
//! A client on the host's node exchanges bytes with the host directly. The bytes of a *forwarded* client, which has a remote
//! session, pass through the broker. Both directions have their own flow control, so these events use no outbound window.

use crate::conn::{ConnId, Credentials};
use crate::usage::Amount;
use base::{NamespaceName, NodeId};
use bytes::Bytes;
use service::{AdminRequest, AdminResponse, ClientInfo, IdleState, Kind, Metadata, Permissions, Refusal, StopReason};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;
use tenancy::{Direction, Rate, RoleQuotas};

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ServiceId {
    pub namespace: NamespaceName,
    pub kind: Kind,
}

impl fmt::Display for ServiceId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the {} service of namespace {}", self.kind.name().to_uppercase(), self.namespace)
    }
}

/// A request of a service's client.
#[derive(Debug)]
pub enum ServiceRequest {
    /// The response is one of the first four [`ServiceEvent`]s. A remote session ends unless it is accepted.
    Attach {
        service: ServiceId,
        hello: Bytes,
        is_forwarded: bool,
        /// See [`service::Handshake::client_id`].
        client_id: Option<String>,
    },
    Input(ServiceInput),
}

/// What a host learns about an attached client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ServiceInput {
    Data(Bytes),
    /// This many bytes have left the process.
    Written(usize),
    PermissionsChanged(Arc<Permissions>),
    CredentialsRenewed,
    /// The client has no permission any more, and is about to be closed.
    CredentialsRevoked,
    /// With the error for the client.
    CredentialsExpired(String),
    /// The node that forwards the client stops or is lost. The host closes the client.
    Interrupted,
    Detached,
}

/// An event for a service's client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ServiceEvent {
    /// A local client may join the host that has this session.
    Admitted {
        host: ConnId,
        info: Box<ClientInfo>,
    },
    /// A forwarded client has joined the host.
    Attached,
    HostedBy(NodeId),
    /// The client retries after [`Refusal::Unavailable`].
    Refused {
        refusal: Refusal,
        reason: String,
    },
    /// A local client passes this on, so that it cannot reach the host before the client does.
    PermissionsChanged(Arc<Permissions>),
    /// From the client's own node. The connection passes it to the host, whose node may not know yet.
    CredentialsRevoked,
    Write(Bytes),
    /// The host has processed this many more bytes.
    Consumed(usize),
    /// With the error, if there is one.
    Close(Option<String>),
}

/// A request of a host to its own node.
#[derive(Debug)]
pub enum HostRequest {
    /// The host has loaded its state, and ends when the state topic closes.
    Started,
    Forward(ConnId, ServiceEvent),
    RenewCredentials(ConnId, Box<Credentials>),
    /// The messages that the host has sent to its clients.
    ChargeDeliveries {
        amount: Amount,
        /// A client has had to wait for a dispatch rate.
        was_throttled: bool,
    },
    /// For messages that bypass the log.
    ChargePublishes {
        messages: u32,
        bytes: u64,
    },
    /// The traffic of the clients of a role that has a quota.
    ChargeRole(Arc<str>, Direction, Amount),
    AdminResponse(u64, AdminResponse),
    /// Gets [`HostEvent::OwnershipConfirmed`], unless the host must stop.
    ConfirmOwnership,
    /// The response to [`HostEvent::CheckIdle`]; `None` if the service must keep running.
    Idle(Option<Box<IdleState>>),
}

/// An event for a host.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HostEvent {
    /// The broker sends this only for a forwarded client.
    Attached(ConnId, ClientInfo),
    Client(ConnId, ServiceInput),
    /// With the id of its command.
    Admin(u64, AdminRequest),
    Regions(NamespaceRegions),
    Metadata(Metadata),
    /// The strictest of the dispatch rates that the host's clients share. A host starts without one.
    DispatchRate(Rate),
    /// One of these rates is used up for this long.
    Throttled(Duration),
    /// The same for a publish quota.
    PublishThrottled(Duration),
    RoleQuotas(Arc<RoleQuotas>),
    /// This role's quota is used up for this long.
    RoleThrottled(Arc<str>, Direction, Duration),
    /// The host must end and close its session, for this reason.
    Stop(StopReason),
    /// Gets [`HostRequest::Idle`].
    CheckIdle,
    /// Like `Stop`, for a host that has reported that it is idle. Its gauges keep their values.
    Evict,
    /// No other node had taken over the service when the host sent its request.
    OwnershipConfirmed,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NamespaceRegions {
    /// The term and step of the primary record, if there is one.
    pub primary: Option<(u64, u64)>,
    pub regions: Vec<String>,
    /// When the primary region took over, if its last move was a failover. Unix milliseconds.
    pub failed_over_ms: Option<u64>,
}

impl NamespaceRegions {
    pub fn term(&self) -> u64 {
        self.primary.map_or(0, |(term, _)| term)
    }
}

/// What a host starts with.
#[derive(Debug)]
pub struct HostSpec {
    pub service: ServiceId,
    pub regions: NamespaceRegions,
    pub metadata: Metadata,
    pub account: service::Account,
}
