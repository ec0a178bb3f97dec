//! The region's nodes, for protocols whose clients route their requests themselves.

use base::{NodeId, RegionName};
use wire::commands::BrokerUrls;

/// The response to [`crate::request::ClientRequest::ListNodes`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeList {
    pub request_id: u64,
    pub region: RegionName,
    /// The responding node.
    pub own: NodeId,
    /// Clients keep the address they used for this node, because its own is not known to be reachable.
    pub keep_address: bool,
    /// The nodes that are up, including the responding one.
    pub nodes: Vec<NodeAddresses>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeAddresses {
    pub id: NodeId,
    /// As a lookup names them.
    pub urls: BrokerUrls,
    /// `host:port` of the Kafka ports that are open.
    pub kafka: Option<String>,
    pub kafka_tls: Option<String>,
}
