//! Configuration of a metadata node.

use crate::network::transport::PeerTransport;
use base::NodeId;
use meta_api::Admission;
use std::sync::Arc;

/// What a node does if its directory is empty. Ignored if the directory has state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Start {
    /// Bootstrap the region's metadata with this node as the only voter. At most one node may ever do so: two seed nodes create
    /// two regions.
    Bootstrap,
    /// Wait until a voter adds this node. No request is served until then.
    Join,
}

/// This node's identity and its transport to the others.
#[derive(Clone)]
pub struct MetaOptions {
    /// Never reused, even after the directory is lost: a voter that forgot its votes is a new node.
    pub node: NodeId,
    pub start: Start,
    /// The transport to other nodes; a single node needs none.
    pub transport: Option<Arc<dyn PeerTransport>>,
    /// The size limits that this node enforces while it leads.
    pub admission: Admission,
    /// A higher limit for new data, which applies once no member holds the whole state in memory.
    pub raised_limit: Option<u64>,
    /// Growth of the log at which a snapshot is due at the latest. The log is in memory, and so are the values that it has changed.
    pub log_bytes_max: u64,
}

impl MetaOptions {
    /// A longer log saves few writes, and delays the start.
    pub const LOG_BYTES_MAX: u64 = 256 << 20;

    /// A region whose metadata lives on this node alone.
    pub fn single(node: NodeId) -> Self {
        Self {
            node,
            start: Start::Bootstrap,
            transport: None,
            admission: Admission::default(),
            raised_limit: None,
            log_bytes_max: Self::LOG_BYTES_MAX,
        }
    }
}
