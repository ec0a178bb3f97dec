//! Bounds the memory of large requests that have arrived in part, over all Kafka connections of a node.

use std::sync::Arc;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// A connection's first unit is free, so the requests of clients with default settings are never refused.
const UNIT_BYTES: usize = 2 << 20;
const UNITS_MAX: usize = 128;

pub(super) const EXHAUSTED: &str =
    "unfinished requests of more than 2 MiB have used up the node's 256 MiB for them; retry, or lower max.request.size";

/// One connection's share.
pub(super) struct RequestMemory {
    node: Arc<Semaphore>,
    held: Vec<OwnedSemaphorePermit>,
}

impl RequestMemory {
    pub(super) fn node_limit() -> Arc<Semaphore> {
        Arc::new(Semaphore::new(UNITS_MAX))
    }

    pub(super) fn new(node: Arc<Semaphore>) -> Self {
        Self { node, held: Vec::new() }
    }

    /// Returns false if the node has no room. Waiting instead could deadlock connections that each hold a part.
    pub(super) fn resize(&mut self, buffered_bytes: usize) -> bool {
        let units = buffered_bytes / UNIT_BYTES;
        self.held.truncate(units);
        self.held.extend((self.held.len()..units).map_while(|_| Arc::clone(&self.node).try_acquire_owned().ok()));
        self.held.len() == units
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_large_requests_are_refused_and_only_while_the_node_is_full() {
        let node = RequestMemory::node_limit();
        let (mut first, mut second) = (RequestMemory::new(Arc::clone(&node)), RequestMemory::new(node));
        assert!(first.resize(UNITS_MAX * UNIT_BYTES));
        assert!(second.resize(UNIT_BYTES - 1) && !second.resize(UNIT_BYTES));
        assert!(first.resize(0) && second.resize(UNITS_MAX * UNIT_BYTES));
    }
}
