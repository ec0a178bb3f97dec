//! What this node has done to bundles since it started.

use crate::Broker;
use meta_api::MetaResponse;

/// How often something was tried, by how it ended.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Outcomes {
    pub done: u64,
    /// There was no need or no way any more.
    pub skipped: u64,
    pub failed: u64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct BalanceCounts {
    /// Bundles that were given an owner.
    pub assigned: Outcomes,
    /// Bundles that the balancer took from one node to another.
    pub moved: Outcomes,
    pub split: Outcomes,
}

impl Outcomes {
    /// Counts the answer to the transaction that does it.
    pub(crate) fn count(&mut self, response: &MetaResponse) {
        match response {
            MetaResponse::Committed { .. } => self.done += 1,
            MetaResponse::Conflict { .. } => self.skipped += 1,
            _ => self.failed += 1,
        }
    }
}

impl Broker {
    /// The metadata answered the balancer of this node.
    pub fn count_move(&mut self, response: &MetaResponse) {
        self.bundles.counts.moved.count(response);
    }
}
