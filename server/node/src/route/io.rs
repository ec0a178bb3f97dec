//! A node's inputs, and the effects that it leaves to the I/O layer.

use crate::relay::{RelayInput, RelayOutput};
use crate::shard_message::ShardMessage;
use admin::{HttpId, HttpRequest, HttpResponse};
use api::io::{ClientEffect, ClientInput, RegionEvent};
use auth::{AuditEvent, FetchedKeys};
use base::{NodeId, RegionName, RequestId};
use bookie::{DiskInput, DiskOutput};
use meta_api::{MetaEvent, MetaRequest, MetaResponse};
use offload::{StoreRequest, StoreResult};
use wire::bookie::{BookieRequest, BookieResponse};
use wire::cluster::ClusterFrame;
use wire::region::{Lane, RegionFrame};

/// All inputs of a node.
#[derive(Debug)]
pub enum Input {
    /// For the broker.
    Client(ClientInput),
    /// For remote sessions.
    Relay(RelayInput),
    /// From another shard of this process.
    Shard {
        from: NodeId,
        message: ShardMessage,
    },
    Disk(DiskInput),
    Meta {
        id: RequestId,
        response: MetaResponse,
    },
    MetaEvents(Vec<MetaEvent>),
    /// Sent at startup, and when memory pressure changes.
    Memory(broker::MemoryBudgets),
    /// Sent to the first shard every [`admin::SAMPLE_INTERVAL`], for the console's charts.
    SampleTraffic,
    /// Sent to the first shard repeatedly, until it emits [`Output::Stop`] because the region can do without this node.
    RequestStop(admin::StopKind),
    /// The result of a check of the object store, for the first shard.
    StoreChecked {
        has_access: bool,
    },
    /// An event on this node's own connection to another region.
    Lane {
        lane: Lane,
        event: RegionEvent,
    },
    /// The transport could not accept a frame for another region or its relay.
    RegionUnsent {
        to: RegionName,
        frame: RegionFrame,
    },
    Http {
        id: HttpId,
        request: HttpRequest,
    },
    /// A request from another node to this node's bookie.
    PeerRequest {
        from: NodeId,
        request: BookieRequest,
    },
    /// A response from another node's bookie.
    PeerResponse {
        from: NodeId,
        response: BookieResponse,
    },
    /// Several such responses that arrived together, in order.
    PeerResponses(Vec<(NodeId, BookieResponse)>),
    /// The transport could not accept a request for another node's bookie or admin API.
    PeerUnsent {
        to: NodeId,
        id: RequestId,
    },
    /// The metadata leader changed, possibly to none. `isolated`: this node is partitioned from the majority.
    Leadership {
        leader: Option<NodeId>,
        term: u64,
        isolated: bool,
    },
    /// The voters and learners of the metadata Raft group.
    Members {
        voters: Vec<NodeId>,
        learners: Vec<NodeId>,
    },
    /// A connection to this incarnation of another node was established.
    PeerUp {
        node: NodeId,
        incarnation: u64,
    },
    /// The connection was lost. `refused`: no process listens at the node's address.
    PeerDown {
        node: NodeId,
        refused: bool,
    },
    /// The other node sent something.
    PeerActivity {
        node: NodeId,
    },
    /// The response to [`Output::FetchKeys`].
    Keys {
        issuer: String,
        fetched: FetchedKeys,
    },
    /// The password file has changed.
    Passwords(Box<auth::BasicUsers>),
    /// The response to [`Output::Store`].
    Store {
        id: RequestId,
        result: StoreResult,
    },
    /// The result of [`Output::Job`].
    JobDone(api::job::JobDone),
    /// A frame from the broker or the admin API of another node of the region.
    ClusterFrame {
        from: NodeId,
        frame: ClusterFrame,
    },
}

/// All effects that a node leaves to the I/O layer.
#[derive(Debug)]
pub enum Output {
    Client(ClientEffect),
    Relay(RelayOutput),
    /// For another shard of this process, as [`Input::Shard`].
    Shard {
        to: NodeId,
        message: ShardMessage,
    },
    Disk(DiskOutput),
    Meta {
        id: RequestId,
        request: MetaRequest,
    },
    /// A metadata write that is made only while this node is the leader.
    LeaderWrite {
        id: RequestId,
        request: MetaRequest,
    },
    Region {
        to: RegionName,
        lane: Lane,
        group: u64,
        frame: RegionFrame,
    },
    Http {
        id: HttpId,
        response: HttpResponse,
    },
    PeerRequest {
        to: NodeId,
        request: BookieRequest,
    },
    PeerResponse {
        to: NodeId,
        response: BookieResponse,
    },
    /// A frame for the broker or the admin API of another node of the region.
    ClusterFrame {
        to: NodeId,
        frame: ClusterFrame,
    },
    /// Whether this node is to hold a lane's connections to other regions.
    ConnectRegions {
        lane: Lane,
        active: bool,
    },
    /// Fetch this issuer's token signing keys; always gets a response, even on failure.
    FetchKeys {
        issuer: String,
    },
    /// A request to the object store; always gets a response, even on failure.
    Store {
        id: RequestId,
        request: StoreRequest,
    },
    /// Check the object store again soon; the result is [`Input::StoreChecked`].
    CheckStore,
    /// Run this off the node's thread.
    Job(api::job::Job),
    Read(api::tenant_view::ReadJob),
    /// An alarm for the operator.
    Alarm {
        text: String,
    },
    /// A debug record; only if debug logging is on.
    Log(Box<base::LogRecord>),
    /// For the audit log.
    Audit(Box<AuditEvent>),
    /// For a collector of traces.
    Spans(Box<api::spans::Spans>),
    /// Shut the process down gracefully, as after SIGTERM.
    Stop,
}
