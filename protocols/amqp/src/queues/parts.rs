//! The components of a virtual host.

use crate::queues::api::{ChannelId, Notice, QueueId};
use crate::queues::cache::Cache;
use crate::queues::channels::Channels;
use crate::queues::cleanup::Cleanup;
use crate::queues::due::DueJobs;
use crate::queues::exchanges::Exchanges;
use crate::queues::outbox::Outbox;
use crate::queues::queue::Queues;
use crate::queues::schedule::Schedule;
use crate::queues::store::Store;
use crate::queues::warnings::Warnings;
use std::collections::VecDeque;

#[derive(Default)]
pub(crate) struct Parts {
    pub store: Store,
    pub exchanges: Exchanges,
    pub queues: Queues,
    pub channels: Channels,
    pub cache: Cache,
    pub outbox: Outbox,
    pub due: DueJobs,
    pub cleanup: Cleanup,
    pub schedule: Schedule,
    pub notices: VecDeque<Notice>,
    pub counters: Counters,
    pub warnings: Warnings,
}

impl Parts {
    pub(crate) fn is_ready(&self) -> bool {
        self.store.is_loaded() && !self.exchanges.is_tearing_down()
    }

    /// Makes the channel's next `FlushAcks` cover the queue.
    pub(crate) fn note_settlement(&mut self, channel: ChannelId, queue: QueueId) {
        if let Some(channel) = self.channels.by_id.get_mut(&channel)
            && channel.settled_in.insert(queue)
            && channel.settled_in.len().is_power_of_two()
        {
            channel.settled_in.retain(|queue| self.queues.get(*queue).is_some());
        }
    }
}

/// Messages since the service started.
#[derive(Default)]
pub(crate) struct Counters {
    pub published: u64,
    pub unroutable: u64,
    pub refused: u64,
    pub redelivered: u64,
    pub expired: u64,
    pub overflowed: u64,
    pub dead_lettered: u64,
    pub dead_letters_dropped: u64,
}
