//! Metadata messages over the connections between nodes.

use super::calls::encode_meta;
use super::removal::{self, Removal};
use crate::stop;
use base::{NodeId, error_text};
use membership::NodeRole;
use meta::{PeerError, PeerFuture, PeerRequest, PeerResponse, PeerTransport};
use net::peer::{CallError, PeerEndpoint};
use std::path::PathBuf;
use std::sync::Arc;

/// Carries messages of the metadata store.
pub(crate) struct MetaTransport {
    pub(crate) endpoint: Arc<PeerEndpoint>,
    /// The data directory of a storage node.
    pub(crate) data: Option<PathBuf>,
    pub(crate) node: NodeId,
}

impl MetaTransport {
    /// Ends the process, because another node has responded that the region was recovered without this one.
    fn exit_as_excluded(&self) -> ! {
        match &self.data {
            Some(data) => removal::exit(data, Removal::Excluded),
            None => stop::removed(self.node, NodeRole::Broker),
        }
    }
}

impl PeerTransport for MetaTransport {
    fn exchange(&self, to: NodeId, request: PeerRequest) -> PeerFuture<'_> {
        Box::pin(async move {
            let call = request.encode().map_err(|error| PeerError::not_sent(to, error.to_string()))?;
            let wait_max = request.response_timeout();
            let answer = self.endpoint.call(to, encode_meta(&call), wait_max).await.map_err(|error| match error {
                CallError::Down | CallError::Full | CallError::TooLarge { .. } => {
                    PeerError::not_sent(to, error.to_string())
                }
                CallError::Failed(reason) if error_text::is_excluded(&reason) => self.exit_as_excluded(),
                _ => PeerError::unanswered(to, error.to_string()),
            })?;
            PeerResponse::decode(&answer).map_err(|error| PeerError::unanswered(to, error.to_string()))
        })
    }

    fn has_hung_up(&self, node: NodeId) -> bool {
        !self.endpoint.inbound_peers().contains_key(&node)
    }
}
