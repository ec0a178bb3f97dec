//! The endpoint's public data types: frames, calls and events.

use crate::peer::Hello;
use base::NodeId;
use bytes::Bytes;
use std::future::Future;
use std::pin::Pin;
use std::time::Duration;
use tokio::sync::OwnedSemaphorePermit;

/// An event from the endpoint. `Up` and `Down` describe the outbound connection; frames use the inbound one, so they may arrive
/// before `Up` and after `Down`.
#[derive(Debug)]
pub enum PeerEvent {
    /// Frames and calls can be sent to the node.
    Up { node: NodeId, hello: Hello },
    /// The node is unreachable. Emitted once when a connection ends or the first attempt fails, and once more if a timeout is
    /// followed by a refused connection.
    Down {
        node: NodeId,
        reason: String,
        /// The remote host reports that the process is gone, as opposed to a timeout.
        refused: bool,
    },
    /// Data was received from the node; emitted at most every 50 ms.
    Activity { node: NodeId },
    /// One frame of the shard `from`, ordered per sender and kind. Hold `permit` as long as the bytes: it limits their memory.
    Frame { from: NodeId, to_shard: usize, kind: FrameKind, bytes: Bytes, permit: FramePermit },
}

/// The recipient of a frame on the remote node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FrameKind {
    /// For the bookie.
    BookieRequest,
    /// For the ledger client that sent the request.
    BookieResponse,
    /// Frames of other regions, between the gateway and the other nodes.
    Cluster,
    /// Client sessions that one node relays to another; only for a node whose [`Hello`] has a relay version.
    Relay,
}

/// Holds part of a sender's inbound byte budget until dropped.
#[derive(Debug)]
pub struct FramePermit(#[expect(dead_code, reason = "held until dropped")] pub(crate) OwnedSemaphorePermit);

/// A frame's payload as one or more chunks, written in sequence without copying.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Chunks {
    One(Bytes),
    Many(Vec<Bytes>),
}

impl Chunks {
    pub(crate) fn len(&self) -> usize {
        match self {
            Self::One(bytes) => bytes.len(),
            Self::Many(pieces) => pieces.iter().map(Bytes::len).sum(),
        }
    }
}

impl From<Bytes> for Chunks {
    fn from(bytes: Bytes) -> Self {
        Self::One(bytes)
    }
}

impl From<Vec<Bytes>> for Chunks {
    fn from(pieces: Vec<Bytes>) -> Self {
        Self::Many(pieces)
    }
}

/// The result of queuing a frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SendOutcome {
    /// It will be written, unless the connection ends before.
    Queued,
    /// Rejected: the queue is full.
    Full,
    /// Rejected: there is no connection to that node, or its version has no shards.
    Down,
    /// Rejected: the frame exceeds `frame_bytes_max`.
    TooLarge,
}

/// The pending response to a call.
pub type CallFuture<'a> = Pin<Box<dyn Future<Output = Result<Bytes, String>> + Send + 'a>>;

/// Handles calls from other nodes.
pub trait CallHandler: Send + Sync + 'static {
    /// `from` is `None` for a node that has not joined. The error message is sent to the caller.
    fn handle_call(&self, from: Option<NodeId>, bytes: Bytes) -> CallFuture<'_>;
}

/// A failed call. Only `Down`, `Full` and `TooLarge` guarantee that it was not executed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CallError {
    #[error("there is no connection to the node")]
    Down,
    #[error("too many in-flight calls to the node")]
    Full,
    #[error("the call has {size} bytes, more than the {max} allowed")]
    TooLarge { size: usize, max: u32 },
    #[error("no answer within {0:?}")]
    Timeout(Duration),
    #[error("the connection closed before the response arrived")]
    Lost,
    /// The other node responded with an error.
    #[error("{0}")]
    Failed(String),
    /// From `call_address`: the connection failed or was rejected.
    #[error("{reason}")]
    Unreachable {
        reason: String,
        refused: bool,
        /// The two nodes' certificates have different CAs, so retrying cannot help.
        untrusted: bool,
    },
}

/// The status of one peer, for operators and metrics.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerStatus {
    pub node: NodeId,
    pub address: String,
    /// The peer's hello on the active connection.
    pub hello: Option<Hello>,
    /// The reason why there is no connection.
    pub reason: Option<String>,
    /// Round-trip time of the last ping; 0 before the first.
    pub rtt_us: u64,
    /// Not yet written, in bytes.
    pub queued_bytes: u64,
    /// Bytes of frames, calls and responses since the node was first seen.
    pub sent_bytes: u64,
    pub received_bytes: u64,
}
