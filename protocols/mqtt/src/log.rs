//! The topic that holds all messages: pending publishes, the consumer, and its position.

use crate::bookmarks::{Bookmarks, Search};
use crate::mapping;
use crate::queues::Queues;
use base::{Mono, earliest};
use serde::{Deserialize, Serialize};
use service::{
    ClientId, ConsumerId, ConsumerSpec, Env, Error, Growth, Message, MessageId, Mode, Received, Start, Ticket,
};
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

pub(crate) const TOPIC: &str = service::MQTT_TOPIC;
const INBOX_BYTES_MAX: usize = 16 << 20;
/// For a tenant that is out of memory.
const INBOX_BYTES_MIN: usize = 256 << 10;
const RETRY_DELAY: Duration = Duration::from_secs(1);
/// The state and the subscription are replicated separately. This lets a checkpoint reach a standby region before the
/// acknowledgement of its messages.
const ACK_DELAY: Duration = Duration::from_secs(2);

#[derive(Clone, Copy)]
pub(crate) enum Sender {
    Client(ClientId),
    Will((u64, u64)),
}

/// How far a partition has been routed. It is part of a stored row.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) struct Progress {
    id: MessageId,
    /// The highest so far. Without a bookmark, it identifies new messages in a log whose ids start again.
    publish_time_ms: u64,
}

/// A message that no durable checkpoint covers yet.
struct Taken {
    id: MessageId,
    /// Its entries have the ids from this one up to that of the next message.
    first_entry: u64,
    /// It has a receipt or is retained, or entries may be in a page from here on.
    changes_state: bool,
}

/// The last message of each partition.
fn last_ids(taken: impl Iterator<Item = Taken>) -> impl Iterator<Item = MessageId> {
    let mut ids = BTreeMap::new();
    ids.extend(taken.map(|taken| (taken.id.partition, taken.id)));
    ids.into_values()
}

/// By partition.
pub(crate) type Positions = BTreeMap<u32, Progress>;

#[derive(Default)]
pub(crate) struct Log {
    pending: BTreeMap<Ticket, Sender>,
    pub(crate) last_published: Option<Ticket>,
    is_partitioned: bool,
    consumer: Option<ConsumerId>,
    pub(crate) is_subscribed: bool,
    /// The next message stays in the log until the tenant has memory for it.
    pub(crate) awaits_memory: bool,
    /// The same, until the clients that a dispatch rate throttles have caught up.
    pub(crate) awaits_dispatch: bool,
    /// Why the consumer failed, until there is a new one.
    pub(crate) error: Option<String>,
    retry_at: Option<Mono>,
    has_failed: bool,
    is_reading: bool,
    /// How often the consumer was paused or lost.
    pub(crate) interruptions: u64,
    inbox: VecDeque<Received>,
    pub(crate) inbox_bytes: usize,
    pub(crate) received: u64,
    pub(crate) positions: Positions,
    /// What was routed before this consumer started, for partitions that it has not read beyond that.
    covered: Positions,
    topic_id: Option<u128>,
    pub(crate) bookmarks: Bookmarks,
    /// In place of `covered`, for partitions whose bookmarks are from another topic.
    searches: BTreeMap<u32, Search>,
    /// The newest publish time in those bookmarks.
    moved_at_ms: Option<u64>,
    /// Messages that were routed although a search could not tell that they were new.
    pub(crate) maybe_repeated: u64,
    taken: Vec<Taken>,
    /// How many of them the checkpoint in flight covers.
    saving: usize,
    acks: VecDeque<(Mono, MessageId)>,
}

impl Log {
    /// Whether nothing is being published, routed or acknowledged.
    pub(crate) fn is_idle(&self) -> bool {
        let is_reading = self.consumer.is_none() || (self.is_subscribed && self.is_reading);
        let has_messages = !self.pending.is_empty() || !self.inbox.is_empty() || !self.acks.is_empty();
        is_reading && !has_messages && !self.is_searching() && !self.has_unsaved() && self.error.is_none()
    }

    pub(crate) fn publish(&mut self, message: Message, sender: Sender, env: &mut dyn Env) -> Ticket {
        let client = if let Sender::Client(client) = sender { Some(client) } else { None };
        let ticket = if crate::retained::deletes(&message, env) {
            env.publish_deletion(TOPIC, message, client)
        } else if client.is_none() || mapping::is_qos_2(&message) {
            // A will is deleted afterwards, and the receipt of a QoS 2 message would suppress its resend.
            env.publish_with_fsync(TOPIC, message, client)
        } else {
            env.publish(TOPIC, message, client)
        };
        self.last_published = Some(ticket);
        self.pending.insert(ticket, sender);
        ticket
    }

    pub(crate) fn on_done(&mut self, ticket: Ticket) -> Option<Sender> {
        self.pending.remove(&ticket)
    }

    pub(crate) fn is_pending(&self, ticket: Ticket) -> bool {
        self.pending.contains_key(&ticket)
    }

    pub(crate) fn pending(&self) -> impl DoubleEndedIterator<Item = Ticket> {
        self.pending.keys().copied()
    }

    /// Creates the topic and the consumer, if they are missing. The previous consumer's messages are routed first.
    pub(crate) fn open(&mut self, env: &mut dyn Env) {
        if self.consumer.is_some() || self.retry_at.is_some() || !self.inbox.is_empty() {
            return;
        }
        self.covered = self.positions.clone();
        (self.taken, self.saving, self.acks) = Default::default();
        let topic = TOPIC.to_owned();
        let subscription = env.metadata().shard.subscription();
        let spec = ConsumerSpec { topic, subscription, mode: Mode::Log, start: Start::Earliest, create_topic: true };
        self.consumer = Some(env.subscribe(spec));
    }

    pub(crate) fn on_subscribed(&mut self, topic_id: Option<u128>) {
        self.is_subscribed = true;
        self.error = None;
        self.topic_id = topic_id;
        let moved = self.bookmarks.iter().filter(|(_, bookmark)| bookmark.topic_id != topic_id);
        self.moved_at_ms = moved.clone().map(|(_, bookmark)| bookmark.publish_time_ms).max();
        self.searches = moved.map(|(partition, bookmark)| (*partition, Search::new(*bookmark))).collect();
        self.covered.retain(|partition, _| !self.searches.contains_key(partition));
    }

    pub(crate) fn on_failed(&mut self, error: Error, now: Mono) {
        self.retry_at = (!self.is_subscribed).then_some(now + RETRY_DELAY);
        self.consumer = None;
        self.is_subscribed = false;
        self.is_reading = false;
        self.interruptions += 1;
        self.has_failed = true;
        self.error = Some(error.text);
    }

    /// Why the last attempt to subscribe was refused, until the next one.
    pub(crate) fn refusal(&self) -> Option<&str> {
        self.retry_at.and(self.error.as_deref())
    }

    pub(crate) fn on_message(&mut self, received: Received) {
        self.received += 1;
        self.is_partitioned |= received.id.partition > 0;
        self.inbox_bytes += received.message.size();
        if let Some(search) = self.searches.get_mut(&received.id.partition) {
            self.maybe_repeated += search.observe(&received);
        }
        self.inbox.push_back(received);
    }

    /// Whether the next message stays in the log for now.
    pub(crate) fn is_held_back(&self) -> bool {
        self.awaits_memory || self.awaits_dispatch
    }

    /// Whether the next message must wait for later ones, which may show that it was routed before.
    pub(crate) fn is_searching(&self) -> bool {
        let next = self.inbox.front().map(|next| next.id);
        next.is_some_and(|id| self.searches.get(&id.partition).is_some_and(|search| search.is_undecided(id)))
    }

    /// Lets the next message proceed.
    pub(crate) fn end_search(&mut self) {
        let search = self.inbox.front().and_then(|next| self.searches.get_mut(&next.id.partition));
        self.maybe_repeated += search.map_or(0, Search::end);
    }

    /// Whether a message is older than the state that another region has passed on. After a failback, the log starts with such
    /// messages, which this region stored before it was replaced.
    pub(crate) fn predates_state(&self, received: &Received) -> bool {
        !received.is_own && !received.is_from_peer && Some(received.publish_time_ms) < self.moved_at_ms
    }

    pub(crate) fn peek(&self) -> Option<&Received> {
        self.inbox.front()
    }

    pub(crate) fn unrouted(&self) -> usize {
        self.inbox.len()
    }

    pub(crate) fn is_behind(&self) -> bool {
        !self.is_reading && !self.inbox.is_empty()
    }

    /// The consumer, unless it is paused.
    pub(crate) fn reader(&self) -> Option<ConsumerId> {
        self.consumer.filter(|_| self.is_reading)
    }

    /// Of the next message, if this run published it and the log has a total order.
    pub(crate) fn next_ticket(&self) -> Option<Ticket> {
        let next = self.inbox.front().filter(|next| next.is_own && !self.is_partitioned)?;
        Some(Ticket(next.stamp.sequence_id))
    }

    /// Takes the next message. `None` also if that was routed before.
    pub(crate) fn take(&mut self, first_entry: u64) -> Option<Received> {
        let received = self.inbox.pop_front()?;
        self.inbox_bytes -= received.message.size();
        let Received { id, publish_time_ms, .. } = received;
        self.taken.push(Taken { id, first_entry, changes_state: false });
        let covers = |old: &Progress| id <= old.id && publish_time_ms <= old.publish_time_ms;
        // The first consumer of a run gets the messages of that run for the first time, whatever their ids.
        let is_new = received.is_own && !self.has_failed;
        let is_restored = self.searches.get(&id.partition).is_some_and(|search| search.was_routed(id));
        if is_restored || (!is_new && self.covered.get(&id.partition).is_some_and(covers)) {
            return None;
        }
        self.covered.remove(&id.partition);
        self.bookmarks.entry(id.partition).or_default().advance(&received, self.topic_id);
        let progress = self.positions.entry(id.partition).or_insert(Progress { id, publish_time_ms });
        *progress = Progress { id, publish_time_ms: publish_time_ms.max(progress.publish_time_ms) };
        Some(received)
    }

    pub(crate) fn has_unsaved(&self) -> bool {
        self.taken.len() > self.saving
    }

    pub(crate) fn on_checkpoint_written(&mut self) {
        self.saving = self.taken.len();
    }

    pub(crate) fn on_checkpoint_durable(&mut self, now: Mono) {
        let saved = self.taken.drain(..std::mem::take(&mut self.saving));
        self.acks.extend(last_ids(saved).map(|id| (now + ACK_DELAY, id)));
        self.taken.shrink_to(1024);
    }

    /// Keeps the last message that was taken in the log until a checkpoint covers it.
    pub(crate) fn keep_last(&mut self) {
        if let Some(last) = self.taken.last_mut() {
            last.changes_state = true;
        }
    }

    /// Keeps all messages that no durable checkpoint covers yet in the log until one does.
    pub(crate) fn keep_unsaved(&mut self) {
        if let Some(first) = self.taken.first_mut() {
            first.changes_state = true;
        }
    }

    /// Acknowledges at once what durable checkpoints cover, and the later messages up to the first that the next run needs.
    pub(crate) fn ack_finished(&mut self, queues: &Queues, is_last_routed: bool, env: &mut dyn Env) {
        if !is_last_routed {
            self.keep_last();
        }
        let mut taken = std::mem::take(&mut self.taken);
        self.saving = 0;
        if let Some(entry) = taken.first().and_then(|first| queues.first_durable(first.first_entry)) {
            taken.truncate(taken.partition_point(|one| one.first_entry <= entry) - 1);
        }
        let finished = last_ids(taken.into_iter().take_while(|one| !one.changes_state));
        for id in self.acks.drain(..).map(|(_, id)| id).chain(finished) {
            self.consumer.into_iter().for_each(|consumer| env.ack_through(consumer, id));
        }
    }

    pub(crate) fn advance(&mut self, env: &mut dyn Env) {
        let now = env.now().mono;
        self.retry_at.take_if(|at| *at <= now);
        while let Some((_, id)) = self.acks.pop_front_if(|(at, _)| *at <= now) {
            self.consumer.into_iter().for_each(|consumer| env.ack_through(consumer, id));
        }
        let has_room = self.inbox_bytes < if self.is_reading { INBOX_BYTES_MAX } else { INBOX_BYTES_MAX / 2 };
        let has_room = has_room
            && (self.inbox_bytes < INBOX_BYTES_MIN || self.is_searching() || env.account().allows(Growth::Traffic));
        if let Some(consumer) = self.consumer.filter(|_| self.is_subscribed && has_room != self.is_reading) {
            self.is_reading = has_room;
            self.interruptions += u64::from(!has_room);
            env.set_reading(consumer, has_room);
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        earliest(self.retry_at, self.acks.front().map(|(at, _)| *at))
    }
}
