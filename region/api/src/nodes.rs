//! The region's nodes, for protocols whose clients route their requests themselves.

use base::{NodeId, RegionId};
use serde::{Deserialize, Serialize};
use wire::commands::BrokerUrls;

/// Prefix of the records that regions exchange for Kafka clients and never store.
pub const KAFKA_KEYS: &str = "kafka/";
pub const KAFKA_NODES_KEY: &str = "kafka/nodes";
/// A namespace follows.
pub const KAFKA_GROUPS_KEY: &str = "kafka/groups/";

/// The response to [`crate::request::ClientRequest::ListNodes`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeList {
    pub request_id: u64,
    /// The region of `nodes`.
    pub region: RegionId,
    /// That is the namespace's primary region, and not the responding one.
    pub is_remote: bool,
    /// See [`crate::leader_epoch::current`].
    pub leader_epoch: i32,
    /// The responding node.
    pub own: NodeId,
    /// Clients keep the address they used for this node, because its own is not known to be reachable.
    pub keep_address: bool,
    /// The nodes that are up.
    pub nodes: Vec<NodeAddresses>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeAddresses {
    pub id: NodeId,
    /// As a lookup names them.
    #[serde(skip)]
    pub urls: BrokerUrls,
    /// `host:port` of the Kafka ports that are open.
    pub kafka: Option<String>,
    pub kafka_tls: Option<String>,
}
