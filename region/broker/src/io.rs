//! What goes into a broker and what comes out of it.

use crate::event::ClientEvent;
use crate::request::ClientRequest;
use auth::{AuditEvent, FetchedKeys};
use base::{NodeId, RegionName, RequestId};
use bytes::Bytes;
use meta_api::{MetaEvent, MetaRequest, MetaResponse};
use wire::bookie::{BookieRequest, BookieResponse};
use wire::frame::RawFrame;
use wire::region::RegionFrame;

/// One client connection; never reused within the life of a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ConnId(pub u64);

/// Names one admin command, echoed in its reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct AdminId(pub u64);

/// What a connection is, as the listener that accepted it knows it.
#[derive(Clone, Debug)]
pub struct ConnInfo {
    /// `ip:port` of the peer, for stats and logs.
    pub peer: String,
    /// Common name of a verified client certificate.
    pub tls_common_name: Option<String>,
    /// Whether the connection is encrypted; decides which URL a lookup names first.
    pub tls: bool,
}

/// What happens on a client's connection. Whoever holds the sockets tells it; nobody between them and the broker looks inside.
#[derive(Debug)]
pub enum ClientInput {
    Opened {
        conn: ConnId,
        info: ConnInfo,
    },
    /// A client of another protocol than Pulsar's is there: it brings asks, and is told facts.
    ApiClientOpened {
        conn: ConnId,
        info: ConnInfo,
    },
    /// What came together, in order.
    Frames {
        conn: ConnId,
        frames: Vec<RawFrame>,
    },
    Request {
        conn: ConnId,
        request: ClientRequest,
    },
    /// The peer sent bytes that are no frame; the connection is told why and ends.
    Malformed {
        conn: ConnId,
        reason: String,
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

/// What a client's connection is to do; for whoever holds the sockets.
#[derive(Debug)]
pub enum ClientEffect {
    /// Frames for one connection, in order.
    Send {
        conn: ConnId,
        bytes: Outgoing,
    },
    /// A fact for a client of another protocol than Pulsar's, in order.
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
}

/// What is heard of another region.
#[derive(Debug, PartialEq, Eq)]
pub enum RegionEvent {
    Up {
        region: RegionName,
    },
    Down {
        region: RegionName,
        reason: String,
    },
    /// A region that is up is reached by way of these, the nearest first; by none when it is connected.
    Routed {
        region: RegionName,
        via: Vec<RegionName>,
    },
    /// An attempt to connect failed, for another reason than the one before.
    Unreachable {
        region: RegionName,
        reason: String,
    },
    Frame {
        from: RegionName,
        frame: RegionFrame,
    },
}

/// Everything that can happen to a broker.
#[derive(Debug)]
pub enum BrokerInput {
    Client(ClientInput),
    Region(RegionEvent),
    Bookie {
        from: NodeId,
        response: BookieResponse,
    },
    /// Answers of bookies that came together, in order.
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
    /// The answer to [`BrokerEffect::FetchKeys`].
    Keys {
        issuer: String,
        fetched: FetchedKeys,
    },
}

/// Everything that a broker can want.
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
    /// Ask this issuer for the keys of its tokens; answered whatever comes of it.
    FetchKeys {
        issuer: String,
    },
    /// Something that an operator must hear; logged as a warning and counted.
    Alarm {
        text: String,
    },
    /// For the audit log.
    Audit(Box<AuditEvent>),
    /// For a collector of traces; nobody waits for it.
    Spans(Box<crate::spans::Spans>),
    /// The process is to end in order.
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
