//! The handles of all shards of this node.

use crate::node_handle::{NodeGone, NodeHandle, ShardInput};
use node::Input;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use tokio::sync::mpsc;

/// A cheap handle. There is at least one shard.
#[derive(Clone, Debug)]
pub(crate) struct ShardSet(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    handles: Vec<NodeHandle>,
    /// Whether each shard takes clients of the ports that all shards share.
    is_active: Vec<AtomicBool>,
    next: AtomicUsize,
}

impl ShardSet {
    pub(crate) fn channels(count: usize) -> (Self, Vec<mpsc::Receiver<ShardInput>>) {
        let cpu = Arc::default();
        let (handles, inputs) = (0..count).map(|_| NodeHandle::with_scheduler(Arc::clone(&cpu))).unzip();
        let is_active = (0..count).map(|_| AtomicBool::new(false)).collect();
        (Self(Arc::new(Shared { handles, is_active, next: AtomicUsize::new(0) })), inputs)
    }

    /// By shard index.
    pub(crate) fn all(&self) -> &[NodeHandle] {
        &self.0.handles
    }

    /// Shard 0, which also runs the bookie, the gateway and the REST API.
    pub(crate) fn first(&self) -> &NodeHandle {
        &self.0.handles[0]
    }

    pub(crate) fn set_active(&self, shard: usize, is_active: bool) {
        self.0.is_active[shard].store(is_active, Ordering::Relaxed);
    }

    /// The shard for a client that any shard can serve: the active ones in turn, or else shard 0.
    pub(crate) fn pick(&self) -> (usize, NodeHandle) {
        let Shared { handles, is_active, next } = &*self.0;
        let mut turns = handles.iter().map(|_| next.fetch_add(1, Ordering::Relaxed) % handles.len());
        let shard = turns.find(|shard| is_active[*shard].load(Ordering::Relaxed)).unwrap_or(0);
        (shard, handles[shard].clone())
    }

    /// Queues an input for every shard. Shard 0 is last, so that what the REST API reports is already queued for the others.
    pub(crate) async fn broadcast<T: Clone>(&self, value: T, input: impl Fn(T) -> Input) -> Result<(), NodeGone> {
        for shard in &self.all()[1..] {
            shard.send(ShardInput::Node(input(value.clone()))).await?;
        }
        self.first().send(ShardInput::Node(input(value))).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clients_are_spread_evenly_over_the_active_shards() {
        let (shards, _inputs) = ShardSet::channels(4);
        assert_eq!(shards.pick().0, 0);
        shards.set_active(1, true);
        shards.set_active(2, true);
        assert_eq!([(); 4].map(|()| shards.pick().0), [1, 2, 1, 2]);
    }
}
