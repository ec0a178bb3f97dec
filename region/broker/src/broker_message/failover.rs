//! The messages of automatic failovers (`replication::failover`). They have the same JSON within a region and between regions.

use base::{NamespaceName, NodeId, RegionName, Tenure};
use bytes::Bytes;
use context::verdicts::RehearsalReport;
use lease::{Election, Renewal, Renewed, Votes};
use serde::{Deserialize, Serialize};

/// For each namespace: a time on its primary's clock before which a standby has every message, in Unix milliseconds.
pub(crate) type CompleteUntil = Vec<(NamespaceName, u64)>;

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct FailoverMessage {
    pub from: RegionName,
    /// The shard that has sent the request, and gets the response.
    pub shard: NodeId,
    pub body: Body,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Body {
    Renewal(Renewal),
    Renewed(Renewed),
    /// Instead of a renewal, to a voter that has not responded lately.
    Ping,
    Pong,
    Election(Election),
    Votes(Votes),
    /// From the primary to a standby.
    Progress(CompleteUntil),
    /// From a standby that misses the primary to the others.
    Standing(CompleteUntil),
    /// From a standby to the regions of the namespaces that it has rehearsed.
    Rehearsed(Vec<RehearsalReport>),
    /// The same, from the gateway of such a region to one of its shards.
    RehearsedForShard(Vec<RehearsalReport>),
    /// From the primary of this tenure to a standby that had lost its data, and has caught up.
    Rebuilt(NamespaceName, Tenure),
    /// From a primary to the voters: they may elect a standby although they hear it.
    Resignation(Vec<NamespaceName>),
}

impl FailoverMessage {
    pub(crate) fn encode(&self) -> Bytes {
        // Names and numbers always serialise.
        serde_json::to_vec(self).unwrap_or_default().into()
    }

    /// `None` for a message of a newer version.
    pub(crate) fn decode(content: &[u8]) -> Option<Self> {
        serde_json::from_slice(content).ok()
    }
}
