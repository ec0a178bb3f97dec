//! Counters of this node's bundle operations since startup.

use meta_api::MetaResponse;

/// Attempts of an operation, by outcome.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Outcomes {
    pub done: u64,
    /// No longer needed or no longer possible.
    pub skipped: u64,
    pub failed: u64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct BalanceCounts {
    /// Bundles that were given an owner.
    pub assigned: Outcomes,
    /// Bundles that the balancer moved between nodes.
    pub moved: Outcomes,
    pub split: Outcomes,
}

impl Outcomes {
    /// Counts the response to the operation's transaction.
    pub fn count(&mut self, response: &MetaResponse) {
        match response {
            MetaResponse::Committed { .. } => self.done += 1,
            MetaResponse::Conflict { .. } => self.skipped += 1,
            _ => self.failed += 1,
        }
    }
}
