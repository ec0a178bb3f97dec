//! What a queue remembers of the messages that it has returned to its backlog (`release`), until it reads them again.

use crate::queues::purge_state::is_through;
use base::Position;
use service::MessageId;
use std::collections::BTreeMap;

/// Roughly the memory of an element of `Released::delivery_counts`.
const DELIVERY_COUNT_BYTES: usize = 64;

#[derive(Default)]
pub(crate) struct Released {
    /// The highest released position of each partition.
    through: Vec<Position>,
    /// Of the messages that are flagged as redelivered.
    delivery_counts: BTreeMap<MessageId, u32>,
}

impl Released {
    pub(crate) fn is_empty(&self) -> bool {
        self.through.is_empty()
    }

    pub(crate) fn has_delivery_counts(&self) -> bool {
        !self.delivery_counts.is_empty()
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.delivery_counts.len() * DELIVERY_COUNT_BYTES
    }

    /// With the delivery count of a message that must return as redelivered.
    pub(crate) fn insert(&mut self, id: MessageId, delivery_count: Option<u32>) {
        let partition = id.partition as usize;
        if self.through.len() <= partition {
            self.through.resize(partition + 1, Position::EARLIEST);
        }
        self.through[partition] = self.through[partition].max(id.position);
        self.delivery_counts.extend(delivery_count.map(|count| (id, count)));
    }

    /// Whether a message that arrives without a delivery delay was in the window before.
    pub(crate) fn covers(&self, id: MessageId) -> bool {
        is_through(id, &self.through)
    }

    pub(crate) fn take_delivery_count(&mut self, id: MessageId) -> Option<u32> {
        self.delivery_counts.remove(&id)
    }
}
