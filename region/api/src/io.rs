//! The broker's inputs and effects.

pub use crate::client::ConnId;
use crate::client::ConnInfo;
use crate::event::ClientEvent;
use crate::request::ClientRequest;
use auth::{AuditEvent, FetchedKeys};
use base::{NodeId, RegionName, RequestId};
use bytes::Bytes;
use meta_api::{MetaEvent, MetaRequest, MetaResponse};
use wire::bookie::{BookieRequest, BookieResponse};
use wire::frame::RawFrame;
use wire::region::RegionFrame;

/// Identifies one admin command; echoed in its reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct AdminId(pub u64);

/// An input from a client connection. Produced by the I/O layer and opaque to the layers between it and the broker.
#[derive(Debug)]
pub enum ClientInput {
    Opened {
        conn: ConnId,
        info: ConnInfo,
    },
    /// A non-Pulsar client connected. It submits [`ClientRequest`]s and receives [`ClientEvent`]s.
    ApiClientOpened {
        conn: ConnId,
        info: ConnInfo,
    },
    /// Like `ApiClientOpened`, for a client that another node has authenticated.
    RelayedClientOpened {
        conn: ConnId,
        client: Box<crate::remote::AuthenticatedClient>,
    },
    /// Frames that arrived together, in order.
    Frames {
        conn: ConnId,
        frames: Vec<RawFrame>,
    },
    Request {
        conn: ConnId,
        request: ClientRequest,
    },
    /// Requests that are handled together, like frames.
    Requests {
        conn: ConnId,
        requests: Vec<ClientRequest>,
    },
    /// The connection holds up to this much of a request that has arrived in part. See [`BufferReporter`].
    Buffered {
        conn: ConnId,
        bytes: usize,
    },
    /// The peer sent an invalid frame; it is sent the reason and the connection is closed.
    Malformed {
        conn: ConnId,
        reason: String,
    },
    /// Like `Closed`, for a remote session that has lost the link to its node.
    RelayedClientLost {
        conn: ConnId,
    },
    /// The connection is gone; nothing sent to it from now on arrives.
    Closed {
        conn: ConnId,
    },
    /// `bytes` of what was sent to this connection have left the process.
    Written {
        conn: ConnId,
        bytes: u64,
    },
}

/// Reports a connection's read buffer in powers of two, and only if it is large.
#[derive(Debug, Default)]
pub struct BufferReporter(usize);

impl BufferReporter {
    const UNREPORTED_BYTES_MAX: usize = 512 << 10;

    pub fn update(&mut self, conn: ConnId, buffered: usize) -> Option<ClientInput> {
        let bytes = if buffered > Self::UNREPORTED_BYTES_MAX { buffered.next_power_of_two() } else { 0 };
        (std::mem::replace(&mut self.0, bytes) != bytes).then_some(ClientInput::Buffered { conn, bytes })
    }
}

/// An effect on a client connection, executed by the I/O layer.
#[derive(Debug)]
pub enum ClientEffect {
    /// Frames for one connection, in order.
    Send {
        conn: ConnId,
        bytes: Outgoing,
    },
    /// An event for a non-Pulsar client, in order.
    Emit {
        conn: ConnId,
        event: ClientEvent,
    },
    /// The handshake succeeded: frames may have their full size from now on.
    Authenticated {
        conn: ConnId,
    },
    /// Flush what was sent, then close.
    Close {
        conn: ConnId,
        reason: String,
    },
    /// Stop reading this socket until `ResumeReads`.
    PauseReads {
        conn: ConnId,
    },
    ResumeReads {
        conn: ConnId,
    },
    /// Run a host on this new, authenticated session, and close the session when the host has stopped.
    StartHost {
        conn: ConnId,
        spec: Box<crate::hosted::HostSpec>,
    },
    /// Remove the gauges of the evicted host that had this session.
    ForgetHost {
        conn: ConnId,
        service: Box<crate::hosted::ServiceId>,
    },
}

impl ClientEffect {
    pub fn conn(&self) -> ConnId {
        match *self {
            Self::Send { conn, .. }
            | Self::Emit { conn, .. }
            | Self::Authenticated { conn }
            | Self::Close { conn, .. }
            | Self::StartHost { conn, .. }
            | Self::ForgetHost { conn, .. }
            | Self::PauseReads { conn }
            | Self::ResumeReads { conn } => conn,
        }
    }
}

/// An event concerning a remote region.
#[derive(Debug, PartialEq, Eq)]
pub enum RegionEvent {
    Up {
        region: RegionName,
    },
    Down {
        region: RegionName,
        reason: String,
    },
    /// In a region with several gateways: the connected lanes or their gateways changed, so records may have been lost.
    Lanes {
        region: RegionName,
        up: Vec<wire::region::Lane>,
    },
    /// The relay regions on the route to a reachable region, nearest first; empty for a direct connection.
    Routed {
        region: RegionName,
        via: Vec<RegionName>,
    },
    /// A connection attempt failed, for a different reason than the previous one.
    Unreachable {
        region: RegionName,
        reason: String,
    },
    Frame {
        from: RegionName,
        frame: RegionFrame,
    },
}

/// All inputs of a broker.
#[derive(Debug)]
pub enum BrokerInput {
    Client(ClientInput),
    Region(RegionEvent),
    Bookie {
        from: NodeId,
        response: BookieResponse,
    },
    /// Bookie responses that arrived together, in order.
    Bookies(Vec<(NodeId, BookieResponse)>),
    Meta {
        id: RequestId,
        response: MetaResponse,
    },
    /// Changes of the metadata, in revision order.
    MetaEvents(Vec<MetaEvent>),
    Admin {
        id: AdminId,
        command: crate::admin_command::AdminCommand,
    },
    /// The response to [`BrokerEffect::FetchKeys`].
    Keys {
        issuer: String,
        fetched: FetchedKeys,
    },
    /// The password file has changed.
    Passwords(Box<auth::BasicUsers>),
    /// The response to [`BrokerEffect::Offload`].
    Offload {
        id: RequestId,
        result: offload::OffloadResult,
    },
    JobDone(crate::job::JobDone),
    /// A message that the broker of another node sent with [`BrokerEffect::BrokerMessage`].
    BrokerMessage(Bytes),
}

/// All effects of a broker.
#[derive(Debug)]
pub enum BrokerEffect {
    Client(ClientEffect),
    Bookie {
        to: NodeId,
        request: BookieRequest,
    },
    Meta {
        id: RequestId,
        request: MetaRequest,
    },
    /// One frame for a remote region; frames of one `group` keep their order.
    Region {
        to: RegionName,
        group: u64,
        frame: RegionFrame,
    },
    Admin {
        id: AdminId,
        reply: crate::admin_command::AdminReply,
    },
    /// Fetch this issuer's token signing keys; always gets a response, even on failure.
    FetchKeys {
        issuer: String,
    },
    /// A request of a topic's log for tiered storage; always gets a response.
    Offload {
        id: RequestId,
        request: offload::OffloadRequest,
    },
    /// Run this in the pool; the result returns as [`BrokerInput::JobDone`].
    Job(crate::job::Job),
    /// A `broker::broker_message::BrokerMessage` for another node; it may be lost.
    BrokerMessage {
        to: NodeId,
        content: Bytes,
    },
    /// An alarm for the operator; logged as a warning and counted.
    Alarm {
        text: String,
    },
    /// A debug record; only if debug logging is on.
    Log(Box<base::LogRecord>),
    /// For the audit log.
    Audit(Box<AuditEvent>),
    /// For the trace collector; fire and forget.
    Spans(Box<crate::spans::Spans>),
    /// Shut the process down gracefully.
    Stop,
}

/// Bytes for a socket: one piece, or a prefix and a body that is sent without being copied.
#[derive(Clone, Debug)]
pub enum Outgoing {
    One(Bytes),
    Two(Bytes, Bytes),
}

impl Outgoing {
    pub fn len(&self) -> usize {
        match self {
            Self::One(a) => a.len(),
            Self::Two(a, b) => a.len() + b.len(),
        }
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}
