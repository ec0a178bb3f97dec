//! The region's nodes, for protocols whose clients route their requests themselves.

use base::{Mono, NodeId, RegionId, TopicName};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;
use tenancy::{BundleRange, topic_hash};
use wire::commands::BrokerUrls;

/// The response to [`crate::request::ClientRequest::ListNodes`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeList {
    pub request_id: u64,
    /// The region of `nodes`.
    pub region: RegionId,
    /// The responding region. It differs in a standby region, where `nodes` are those of the namespace's primary.
    pub own_region: RegionId,
    /// In a standby region, the age of the primary's last announcement, unless the next one is overdue.
    pub announcement_age: Option<Duration>,
    /// Nodes that serve nothing, but that clients must keep (ADR 0029).
    pub extra: Vec<(RegionId, NodeAddresses)>,
    pub former: FormerNodes,
    /// See [`crate::leader_epoch::current`].
    pub leader_epoch: i32,
    pub owner_epochs: OwnerEpochs,
    /// The responding node.
    pub own: NodeId,
    /// Clients keep the address they used for this node, because its own is not known to be reachable.
    pub keep_address: bool,
    /// The nodes that are up.
    pub nodes: Vec<NodeAddresses>,
    /// The namespace's transactions have their coordinator where its groups have theirs ([`crate::txn_log`]).
    pub has_txn_log: bool,
    /// Empty except in a standby region.
    pub owners: BundleOwners,
}

/// The nodes of regions that have served the namespace until recently. Clients must keep their ids, but cannot use their addresses.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FormerNodes {
    pub ids: Vec<(RegionId, NodeId)>,
    /// Their ids should not lead to this node, or a client that asks every broker gets each group twice.
    pub group_coordinator: Option<NodeId>,
}

/// The epochs of the owners of a namespace's bundles.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum OwnerEpochs {
    /// Owners do not change, or not every node counts them, or they are those of another region.
    #[default]
    Constant,
    /// Several regions serve the namespace, and a client could not compare their epochs.
    Incomparable,
    /// By the lower bound of each bundle, ascending.
    ByBundle(Vec<(u32, u64)>),
}

impl OwnerEpochs {
    /// The leader epoch in the metadata of a partition; -1 is Kafka's value for an unknown one.
    pub fn leader_epoch(&self, namespace_epoch: i32, topic: &str) -> i32 {
        let (bundles, topic) = match (self, TopicName::parse(topic)) {
            (Self::Incomparable, _) => return -1,
            (Self::Constant, _) | (_, Err(_)) => return namespace_epoch,
            (Self::ByBundle(bundles), Ok(topic)) => (bundles, topic),
        };
        let hash = topic_hash(&topic);
        let bundle = bundles[..bundles.partition_point(|(lower, _)| *lower <= hash)].last();
        crate::leader_epoch::of_partition(namespace_epoch, bundle.map_or(0, |(_, epoch)| *epoch))
    }
}

/// What another region has announced.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RegionNodes {
    pub nodes: Vec<NodeAddresses>,
    /// The host is detected, and may be unreachable for clients.
    pub is_host_detected: bool,
    #[serde(skip)]
    pub received_at: Mono,
    /// By namespace, for those that use Kafka and have a primary region.
    #[serde(default)]
    pub owners: BTreeMap<String, BundleOwners>,
}

/// The lower bound, upper bound and owner of a namespace's assigned bundles, ascending.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BundleOwners(pub Vec<(u32, u32, NodeId)>);

impl BundleOwners {
    pub fn owner_of(&self, topic: &str) -> Option<NodeId> {
        let hash = topic_hash(&TopicName::parse(topic).ok()?);
        let &(lower, upper, node) = self.0[..self.0.partition_point(|(lower, ..)| *lower <= hash)].last()?;
        BundleRange { lower, upper }.contains(hash).then_some(node)
    }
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
    /// Known only within its region, and only with zone reads.
    #[serde(skip)]
    pub zone: Option<String>,
    /// The responding node is connected to it, and each can serve the other's topics in its own zone (ADR 0057).
    #[serde(skip)]
    pub has_zone_reads: bool,
}
