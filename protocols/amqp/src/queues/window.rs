//! The index of the messages that a queue has read and not delivered, in delivery order.

use crate::queues::cache::{Cache, Slot};
use crate::queues::groups::Bucket;
use crate::queues::limits::CACHE_BYTES_MAX;
use crate::queues::mapping;
use crate::queues::message::Message;
use crate::queues::reason::Reason;
use service::{ConsumerId, Env, MessageId, Received};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Roughly the memory of an [`Entry`] in the trees of its window and of the host, which are about half full.
pub(crate) const ENTRY_BYTES: usize = 384;
/// The same in the subscription, which charges the tenant itself.
const PENDING_ENTRY_BYTES: usize = 256;
const RELOAD_MESSAGES: usize = 256;
const RELOAD_BYTES: usize = CACHE_BYTES_MAX / 128;
const SEQUENCE_BITS: u32 = 56;
/// With two priorities, the normal one gets one of this many turns.
const TURNS: u8 = 3;

/// The inverted priority, then the order of arrival.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Key(u64);

impl Key {
    fn level(self) -> u64 {
        self.0 >> SEQUENCE_BITS
    }

    pub(crate) fn sequence(self) -> u64 {
        self.0 & ((1 << SEQUENCE_BITS) - 1)
    }
}

/// How a message counts while it is in the backlog.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    /// Some run of the service has published it, so it is one entry.
    Service,
    /// Another producer has published it, possibly in a batch.
    Other,
    /// It had a delivery delay, so its place in the log is not its place in the queue.
    Scheduled,
}

impl Source {
    pub(crate) fn of(received: &Received) -> Self {
        if received.message.deliver_at_ms.is_some() {
            Self::Scheduled
        } else if received.is_from_service {
            Self::Service
        } else {
            Self::Other
        }
    }
}

/// An unacknowledged message. It moves between a window, a channel and the outbox.
pub(crate) struct Entry {
    pub key: Key,
    pub reader: ConsumerId,
    pub id: MessageId,
    pub source: Source,
    pub slot: Slot,
    pub size: usize,
    pub body_bytes: u64,
    pub publish_time_ms: u64,
    /// The message's own, which counts from its publish; `u64::MAX` without one.
    pub ttl_ms: u64,
    /// Unix milliseconds, from which the queue's TTL counts.
    pub due_ms: u64,
    /// Its key in `Window::requeued`, or 0.
    pub requeued_as: u64,
    pub delivery_count: u32,
    pub is_redelivered: bool,
    pub is_persistent: bool,
    /// See `regions`.
    pub is_discarded_elsewhere: bool,
    pub group: Option<Bucket>,
    /// Set when it becomes a dead letter.
    pub reason: Option<Reason>,
}

impl Entry {
    /// Without a place in a window or in the cache.
    pub(crate) fn new(reader: ConsumerId, received: &Received) -> Self {
        Self {
            key: Key::default(),
            reader,
            id: received.id,
            source: Source::of(received),
            slot: Slot::default(),
            size: 0,
            body_bytes: received.message.payload.len() as u64,
            publish_time_ms: received.publish_time_ms,
            ttl_ms: u64::MAX,
            due_ms: received.publish_time_ms.max(received.message.deliver_at_ms.unwrap_or(0)),
            requeued_as: 0,
            delivery_count: 0,
            is_redelivered: false,
            is_persistent: false,
            is_discarded_elsewhere: false,
            group: None,
            reason: None,
        }
    }

    /// The start and length of the TTL that ends first.
    pub(crate) fn earliest_ttl(&self, queue_ttl_ms: Option<u64>) -> (u64, u64) {
        let own = (self.publish_time_ms, self.ttl_ms);
        let of_queue = (self.due_ms, queue_ttl_ms.unwrap_or(u64::MAX));
        std::cmp::min_by_key(own, of_queue, |(start_ms, ms)| start_ms.saturating_add(*ms))
    }
}

/// How far a consumer that skips messages has looked, so that it examines no message twice.
#[derive(Default)]
pub(crate) struct Cursor {
    by_level: BTreeMap<u64, Key>,
    requeued: u64,
    epoch: u64,
}

impl Cursor {
    /// Starts again if the epoch of the queue's groups has changed.
    pub(crate) fn set_epoch(&mut self, epoch: u64) {
        if self.epoch != epoch {
            *self = Self { epoch, ..Self::default() };
        }
    }

    pub(crate) fn pass(&mut self, entry: &Entry) {
        let next = self.by_level.entry(entry.key.level()).or_default();
        *next = Key(entry.key.0 + 1).max(*next);
    }

    pub(crate) fn pass_requeued(&mut self, entry: &Entry) {
        self.requeued = entry.requeued_as + 1;
    }

    /// Where it continues at the priority of a key that it has passed.
    pub(crate) fn beyond(&self, key: Key) -> Option<Key> {
        self.by_level.get(&key.level()).copied().filter(|next| key < *next)
    }
}

#[derive(Default)]
pub(crate) struct Window {
    ready: BTreeMap<Key, Entry>,
    /// Dead letters that are not routed yet.
    dead: BTreeMap<Key, Entry>,
    /// Dead letters that no queue could take, until they are routed again.
    parked: Vec<Entry>,
    /// The ready messages that have been requeued, in the order of their return.
    requeued: BTreeMap<u64, Key>,
    reloading: BTreeMap<MessageId, Key>,
    /// Messages that an operator or the topic's TTL has removed, with the sequence when a sync reported that.
    removed: BTreeMap<MessageId, u64>,
    /// Grows with every insertion.
    pub sequence: u64,
    /// Of the bodies of ready messages.
    pub bytes: u64,
    /// Of their decoded messages, whether or not the cache has those.
    message_bytes: usize,
    /// Counts up to [`TURNS`] in a queue whose two priorities share the deliveries.
    pub turn: Option<u8>,
}

impl Window {
    pub(crate) fn ready_count(&self) -> usize {
        self.ready.len()
    }

    /// What the ready messages cost the node while the cache has them.
    pub(crate) fn memory_bytes(&self) -> usize {
        self.ready.len() * (ENTRY_BYTES + PENDING_ENTRY_BYTES) + self.message_bytes
    }

    pub(crate) fn dead_count(&self) -> usize {
        self.dead.len() + self.parked.len()
    }

    /// Those of [`Self::dead_count`] that are not parked.
    pub(crate) fn unrouted_count(&self) -> usize {
        self.dead.len()
    }

    pub(crate) fn dead_letters(&self) -> impl Iterator<Item = &Entry> {
        self.dead.values().chain(&self.parked)
    }

    pub(crate) fn head(&self) -> Option<&Entry> {
        if self.turn == Some(TURNS - 1) {
            return self.heads().min_by_key(|entry| entry.key.sequence());
        }
        self.ready.values().next()
    }

    /// The first message of each priority.
    pub(crate) fn heads(&self) -> impl Iterator<Item = &Entry> {
        std::iter::successors(self.ready.values().next(), |entry| {
            let next_level = Key((entry.key.level() + 1).checked_mul(1 << SEQUENCE_BITS)?);
            self.ready.range(next_level..).next().map(|(_, entry)| entry)
        })
    }

    pub(crate) fn get(&self, key: Key) -> Option<&Entry> {
        self.ready.get(&key)
    }

    pub(crate) fn next_key(&mut self, priority: u8) -> Key {
        self.sequence += 1;
        Key(u64::from(!priority) << SEQUENCE_BITS | self.sequence)
    }

    pub(crate) fn insert(&mut self, entry: Entry) {
        self.bytes += entry.body_bytes;
        self.message_bytes += entry.size;
        self.ready.insert(entry.key, entry);
    }

    pub(crate) fn requeue(&mut self, entry: Entry) {
        self.sequence += 1;
        self.requeued.insert(self.sequence, entry.key);
        self.insert(Entry { requeued_as: self.sequence, is_redelivered: true, ..entry });
    }

    pub(crate) fn take(&mut self, key: Key) -> Option<Entry> {
        let entry = self.remove(key)?;
        self.turn = self.turn.map(|turn| (turn + 1) % TURNS);
        Some(entry)
    }

    /// Unlike [`Self::take`], it uses up no turn of a priority.
    pub(crate) fn remove(&mut self, key: Key) -> Option<Entry> {
        let entry = self.ready.remove(&key)?;
        self.bytes -= entry.body_bytes;
        self.message_bytes -= entry.size;
        self.requeued.remove(&entry.requeued_as);
        Some(entry)
    }

    /// The ready messages, starting with the newest of the lowest priority.
    pub(crate) fn last_to_first(&self) -> impl Iterator<Item = &Entry> {
        self.ready.values().rev()
    }

    pub(crate) fn take_head(&mut self) -> Option<Entry> {
        self.take(self.head()?.key)
    }

    pub(crate) fn push_dead(&mut self, entry: Entry, reason: Reason) {
        let key = self.next_key(0);
        self.dead.insert(key, Entry { key, reason: Some(reason), ..entry });
    }

    /// The first dead letter, once its message is in memory.
    pub(crate) fn pop_dead(&mut self, cache: &Cache, env: &mut dyn Env) -> Option<(Entry, Arc<Message>)> {
        let key = *self.dead.first_key_value()?.0;
        let message = self.message(key, cache, env)?;
        Some((self.dead.remove(&key)?, message))
    }

    /// Takes back the result of [`Self::pop_dead`].
    pub(crate) fn park(&mut self, entry: Entry) {
        self.parked.push(entry);
    }

    /// Returns their number.
    pub(crate) fn unpark(&mut self) -> usize {
        let parked = std::mem::take(&mut self.parked);
        let count = parked.len();
        self.dead.extend(parked.into_iter().map(|entry| (entry.key, entry)));
        count
    }

    /// The first message that the cursor has not passed.
    pub(crate) fn next_for(&self, cursor: &Cursor) -> Option<&Entry> {
        let mut entry = self.ready.values().next()?;
        while let Some(next) = cursor.beyond(entry.key) {
            entry = self.ready.range(next..).next()?.1;
        }
        Some(entry)
    }

    pub(crate) fn next_requeued_for(&self, cursor: &Cursor) -> Option<&Entry> {
        self.ready.get(self.requeued.range(cursor.requeued..).next()?.1)
    }

    /// If the message is not in memory, reloads it and those behind it.
    pub(crate) fn message(&mut self, key: Key, cache: &Cache, env: &mut dyn Env) -> Option<Arc<Message>> {
        let entries = if self.dead.contains_key(&key) { &self.dead } else { &self.ready };
        let first = entries.get(&key)?;
        let message = cache.get(first.slot).cloned();
        if message.is_none() && self.reloading.get(&first.id) != Some(&key) {
            let mut bytes = 0;
            for (key, entry) in entries.range(key..).take(RELOAD_MESSAGES) {
                if cache.get(entry.slot).is_none() {
                    let was_reloading = self.reloading.insert(entry.id, *key).is_some();
                    if !was_reloading {
                        env.reload(entry.reader, entry.id);
                    }
                }
                bytes += entry.size;
                if bytes > RELOAD_BYTES {
                    break;
                }
            }
        }
        message
    }

    pub(crate) fn on_reloaded(
        &mut self,
        id: MessageId,
        received: Option<Received>,
        cache: &mut Cache,
        env: &mut dyn Env,
    ) {
        let Some(key) = self.reloading.remove(&id) else {
            return self.removed.extend(received.is_none().then_some((id, self.sequence)));
        };
        let Some(entry) = self.ready.get_mut(&key).or_else(|| self.dead.get_mut(&key)) else { return };
        if let Some(received) = received {
            entry.slot = cache.insert(mapping::decode(received.message), entry.size);
        } else {
            env.ack(entry.reader, id);
            self.take(key);
            self.dead.remove(&key);
        }
    }

    pub(crate) fn drop_removed(&mut self, cache: &mut Cache) {
        let removed = std::mem::take(&mut self.removed);
        if removed.is_empty() {
            return;
        }
        let is_removed = |key: &Key, entry: &mut Entry| removed.get(&entry.id).is_some_and(|at| key.sequence() <= *at);
        for (_, entry) in self.ready.extract_if(.., is_removed) {
            self.bytes -= entry.body_bytes;
            self.message_bytes -= entry.size;
            self.requeued.remove(&entry.requeued_as);
            cache.remove(entry.slot);
        }
    }

    /// Forgets the messages that are no dead letters, without acknowledging them.
    pub(crate) fn clear_ready(&mut self, cache: &mut Cache) {
        std::mem::take(&mut self.ready).values().for_each(|entry| cache.remove(entry.slot));
        self.requeued.clear();
        self.bytes = 0;
        self.message_bytes = 0;
    }

    /// Forgets all messages without acknowledging them.
    pub(crate) fn clear(&mut self, cache: &mut Cache) {
        self.ready.values().chain(self.dead_letters()).for_each(|entry| cache.remove(entry.slot));
        *self = Self { sequence: self.sequence, turn: self.turn, ..Self::default() };
    }
}
