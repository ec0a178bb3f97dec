//! The messages of replication barriers (`replication::barriers`).

use base::{NamespaceName, NodeId, RegionName, TenantName};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum BarrierMessage {
    /// Asks a shard to respond once its links have sent what its topics have stored.
    Request(BarrierRound),
    Passed(BarrierRound),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct BarrierRound {
    pub scope: Scope,
    pub round: u64,
    /// The digest of the scope's owners, as the requesting shard sees them.
    pub owners: u64,
    /// The shard that sends the message.
    pub from: NodeId,
}

/// The topics that a barrier waits for.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Scope {
    pub tenant: TenantName,
    /// `None` for all of the tenant's protected namespaces whose primary is this region.
    pub namespace: Option<NamespaceName>,
    /// Topics of this stage and of later ones are left out.
    pub before: Stage,
    pub region: RegionName,
    /// For an automatic failover: all shards must have the same primary record, and no link is left out.
    pub is_catch_up: bool,
}

/// The order in which things reach a standby. Each stage waits only for the earlier ones, so that there is no cycle.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Stage {
    Messages,
    FunctionState,
    Commits,
    /// All other progress.
    Rest,
    /// Only where standbys are exact copies. It waits for the topics' progress too.
    RedoCursor,
}
