//! The components of a virtual host.

use crate::queues::api::{ChannelId, ConsumerHandle, Notice, QueueId};
use crate::queues::cache::Cache;
use crate::queues::channels::Channels;
use crate::queues::cleanup::Cleanup;
use crate::queues::due::DueJobs;
use crate::queues::exchanges::{Binding, Exchanges};
use crate::queues::expressions::Expressions;
use crate::queues::outbox::Outbox;
use crate::queues::policies::Policies;
use crate::queues::queue::Queues;
use crate::queues::schedule::Schedule;
use crate::queues::startup::Startup;
use crate::queues::store::Store;
use crate::queues::stream_readers::StreamReaders;
use crate::queues::traffic::Traffic;
use crate::queues::warnings::Warnings;
use crate::queues::window::ENTRY_BYTES;
use service::{ClientId, Env, LimitUsage, LimitValues, ObjectLimit, Permissions};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

/// Roughly the memory of a queue with its reader and writer, and of an exchange or consumer.
pub(crate) const QUEUE_BYTES: usize = 8 << 10;
pub(crate) const OBJECT_BYTES: usize = 768;

#[derive(Default)]
pub(crate) struct Parts {
    pub store: Store,
    pub exchanges: Exchanges,
    pub queues: Queues,
    pub policies: Policies,
    pub streams: StreamReaders,
    pub channels: Channels,
    pub expressions: Expressions,
    pub rechecks: Rechecks,
    pub cache: Cache,
    pub outbox: Outbox,
    pub due: DueJobs,
    pub cleanup: Cleanup,
    pub schedule: Schedule,
    pub startup: Startup,
    pub notices: VecDeque<Notice>,
    pub counters: Counters,
    pub traffic: Traffic,
    pub warnings: Warnings,
    pub limits: LimitValues,
    /// `None` before the first turn.
    limit_usage: Option<LimitUsage>,
}

impl Parts {
    /// Takes the node's limits, and reports their use.
    pub(crate) fn update_limits(&mut self, env: &dyn Env) {
        let limits = env.account().limits();
        self.limits = limits.values;
        let usage =
            self.limit_usage.get_or_insert_with(|| limits.register(format!("virtual host {}", env.namespace())));
        usage.set(ObjectLimit::AmqpQueues, self.queues.by_name.len() + self.cleanup.count());
        usage.set(ObjectLimit::AmqpExchanges, self.exchanges.by_name.len());
        usage.set(ObjectLimit::AmqpBindings, self.exchanges.bindings.len());
        usage.set(ObjectLimit::AmqpBindingBytes, self.exchanges.bytes);
        usage.set(ObjectLimit::AmqpPolicies, self.policies.by_name.len());
        usage.set(ObjectLimit::AmqpConsumers, self.channels.consumers.len());
        usage.set(ObjectLimit::AmqpStreamConsumers, self.streams.by_scan.len());
    }

    pub(crate) fn is_ready(&self) -> bool {
        self.store.is_loaded() && !self.exchanges.is_tearing_down() && self.policies.is_applied()
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        let Self { exchanges, queues, channels, cache, outbox, cleanup, .. } = self;
        let queues = (queues.by_name.len() + cleanup.count()) * QUEUE_BYTES;
        let objects = (exchanges.by_name.len() + channels.consumers.len()) * OBJECT_BYTES
            + exchanges.bytes
            + channels.direct_replies.bytes
            + self.policies.bytes
            + self.expressions.bytes
            + self.streams.bytes;
        let entries = (cache.window_entries + channels.unsettled) * ENTRY_BYTES;
        queues + objects + entries + cache.released_bytes + cache.bytes + outbox.bytes
    }

    /// Attaches a client, or replaces its permissions.
    pub(crate) fn set_permissions(&mut self, client: ClientId, permissions: Arc<Permissions>) {
        self.expressions.add(&permissions);
        self.channels.attach(client, permissions);
        self.expressions.sweep(self.channels.clients.values().map(|own| &*own.permissions));
    }

    /// Makes the channel's next `FlushAcks` cover the queue.
    pub(crate) fn note_settlement(&mut self, channel: ChannelId, queue: QueueId) {
        let Some(channel) = self.channels.by_id.get_mut(&channel) else { return };
        let is_new = channel.settled_in.insert(queue);
        if is_new && channel.settled_in.len().is_power_of_two() {
            channel.settled_in.retain(|queue| self.queues.get(*queue).is_some());
        }
    }
}

/// What clients have started before their permissions changed. Each check may search regular expressions, so they take turns.
#[derive(Default)]
pub(crate) struct Rechecks {
    pub consumers: BTreeSet<ConsumerHandle>,
    /// Those of a client's exclusive queues, by their source.
    pub bindings: BTreeMap<(ClientId, String), Vec<Arc<Binding>>>,
}

impl Rechecks {
    pub(crate) fn is_empty(&self) -> bool {
        self.consumers.is_empty() && self.bindings.is_empty()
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
