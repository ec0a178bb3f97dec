//! The memory budgets of one broker, which the server lowers while the process is near its memory limit.

use crate::broker::Broker;

/// The size of each budget. A lowered one delays work or evicts cached entries, and never discards a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MemoryBudgets {
    pub cache_bytes: u64,
    pub idle_topic_bytes: u64,
    /// Per connection. A lower total would let one tenant's stalled publishes pause all other tenants.
    pub pending_publish_bytes: u64,
    pub throttle_queue_bytes: u64,
    /// Per tenant.
    pub dispatch_buffer_bytes: u64,
    pub key_index_bytes: u64,
    /// The process is at its limit, so few connections may be without a tenant.
    pub is_exhausted: bool,
}

impl MemoryBudgets {
    /// Caches shrink at once. The other budgets apply from their next use.
    pub fn apply(self, broker: &mut Broker) {
        broker.core.options.cache_bytes_max = self.cache_bytes;
        broker.topics.bound_caches(self.cache_bytes);
        broker.core.options.idle_topic_bytes_max = self.idle_topic_bytes;
        broker.topics.eviction.review_now();
        broker.ingress.conn_bytes_max = self.pending_publish_bytes;
        broker.ingress.is_memory_exhausted = self.is_exhausted;
        broker.clients.handles.producers.throttled.total_max = Some(self.throttle_queue_bytes);
        broker.out.unsent_bytes_max = Some(self.dispatch_buffer_bytes);
        broker.limits.key_indexes.memory_bytes = usize::try_from(self.key_index_bytes).ok();
    }
}
