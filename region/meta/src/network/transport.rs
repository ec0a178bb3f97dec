//! The pluggable transport between metadata nodes.
//!
//! [`PeerTransport`] delivers one [`PeerRequest`] to another node and returns the response; the receiving side passes the request
//! to [`crate::MetaHandle::handle_peer_request`]. Framing is up to the transport.

use crate::network::messages::{PeerRequest, PeerResponse};
use base::NodeId;
use std::future::Future;
use std::pin::Pin;

pub(crate) const NO_TRANSPORT: &str = "this node has no transport to others";

/// No response arrived.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("metadata node {to} did not answer: {reason}")]
pub struct PeerError {
    pub to: NodeId,
    /// Whether the request may have arrived. `false` only when it certainly did not and never will: then a write may be
    /// sent again.
    pub sent: bool,
    pub reason: String,
}

impl PeerError {
    /// The request never left: there is no connection.
    pub fn not_sent(to: NodeId, reason: impl Into<String>) -> Self {
        Self { to, sent: false, reason: reason.into() }
    }

    /// The request was, or may have been, sent; its outcome is unknown.
    pub fn unanswered(to: NodeId, reason: impl Into<String>) -> Self {
        Self { to, sent: true, reason: reason.into() }
    }
}

/// A future that a transport returns.
pub type PeerFuture<'a> = Pin<Box<dyn Future<Output = Result<PeerResponse, PeerError>> + Send + 'a>>;

/// Transports requests between metadata nodes.
///
/// A request is delivered at most once: a transport never retries on its own. Requests may be reordered. If the future is
/// dropped, the caller no longer waits, and the request may or may not be delivered.
pub trait PeerTransport: Send + Sync + 'static {
    fn exchange(&self, to: NodeId, request: PeerRequest) -> PeerFuture<'_>;

    /// Whether the node certainly has no open connection to this one. A transport that cannot tell returns false, and a dead
    /// leader's lease is then waited out.
    fn has_hung_up(&self, _node: NodeId) -> bool {
        false
    }
}
