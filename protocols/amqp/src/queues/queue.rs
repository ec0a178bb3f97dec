//! One queue: its subscription, its window, and the rules by which messages enter and leave that. Also the set of all queues.

use crate::queues::api::{ConsumerHandle, Outcome, QueueId};
use crate::queues::backlog::Backlog;
use crate::queues::barrier::{Barrier, Interest, Stage};
use crate::queues::cache::Cache;
use crate::queues::definition::{Overflow, QueueDefinition, QueueSettings};
use crate::queues::error::Error;
use crate::queues::groups::{Bucket, Groups};
use crate::queues::limits::{
    DEAD_LETTERS_MAX, INDEXED_ENTRIES_MAX, PUBLISH_WAIT, READ_AHEAD_BYTES, SMALL_WINDOW_MESSAGES, WINDOW_ENTRIES_MAX,
};
use crate::queues::outbox::{JobId, Outgoing};
use crate::queues::policy::Policy;
use crate::queues::purge_state::{Purge, SCHEDULED_AT, is_through};
use crate::queues::read_ahead::{Content, Extent, ReadAhead};
use crate::queues::reason::Reason;
use crate::queues::released::Released;
use crate::queues::rotation::Rotation;
use crate::queues::store::{self, Store, Waiter};
use crate::queues::traffic::Traffic;
use crate::queues::unforwarded::Awaited;
use crate::queues::window::{Cursor, Entry, Source, Window};
use crate::queues::{filter, mapping, names, regions};
use base::{FixedMap, Mono, Now, Position, earliest};
use selector::Rule;
use service::{ClientId, ConsumerId, Env, MessageId, Received, Ticket, Version};
use std::borrow::Cow;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

/// A message with a TTL of 0 is offered to the consumers once, unless storing and reading it took longer than this.
const IMMEDIATE_MS: u64 = 5_000;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) enum Phase {
    /// A deleted queue may still have the subscription.
    #[default]
    Closed,
    /// Its row is not yet durable.
    Recording,
    Subscribing,
    /// Its length is not yet known.
    Counting(Ticket),
    Open,
    Failed {
        error: Error,
        retry_at: Mono,
    },
    /// It has lost its name, and keeps its subscription only to forward its dead letters.
    Deleted,
}

/// The messages that an earlier subscriber may have delivered.
#[derive(Default)]
pub(crate) struct Inherited {
    /// The end of each partition when the queue subscribed. Until it is known, every message counts.
    pub ends: Option<Vec<Position>>,
    /// The time of that. After a failover, older messages may still arrive from the former primary region.
    pub before_ms: u64,
}

impl Inherited {
    pub(crate) fn is_known_to_include(&self, id: MessageId) -> bool {
        self.ends.as_ref().is_some_and(|ends| is_through(id, ends))
    }

    fn includes(&self, received: &Received) -> bool {
        let is_in_backlog = self.ends.as_ref().is_none_or(|ends| is_through(received.id, ends));
        (is_in_backlog && !base::seeded::is_active("AmqpRedeliveredByPublishTime"))
            || (!received.is_own && received.publish_time_ms <= self.before_ms)
            // The publish time of a Kafka record is that of its arrival here.
            || (received.is_replicated && received.message.event_time_ms.is_some_and(|ms| ms <= self.before_ms))
    }
}

/// A queue's part of the totals in [`Cache`].
#[derive(Default)]
struct Share {
    window_entries: usize,
    read_ahead_bytes: usize,
    released_bytes: usize,
}

#[derive(Default)]
pub(crate) struct Queue {
    pub id: QueueId,
    pub definition: QueueDefinition,
    /// In effect: the declared ones, combined with its policy.
    pub settings: QueueSettings,
    pub policy: Option<Arc<Policy>>,
    /// When a stream records its size.
    pub checkpoint_at: Option<Mono>,
    /// Of its last change to the state.
    pub version: Version,
    /// The connection of an exclusive queue.
    pub owner: Option<ClientId>,
    pub phase: Phase,
    /// Its declaration has not succeeded yet.
    pub is_new: bool,
    pub is_topic_missing: bool,
    pub reader: Option<ConsumerId>,
    pub is_reading: bool,
    /// When it last paused or resumed reading.
    pub regulated_at: Mono,
    pub inherited: Option<Inherited>,

    pub outgoing: VecDeque<Outgoing>,
    pub writing_bytes: usize,
    /// When it began to write, or a write last completed.
    pub write_progress_at: Mono,
    /// The due `x-delay` messages that it has not stored yet, and since when.
    pub due_jobs: BTreeMap<JobId, Mono>,
    pub backlog: Backlog,
    /// Set while it reads the backlog from before its start to learn its size. Without progress, it gives up at this time.
    pub measure_until: Option<Mono>,
    /// A commit was checked against its length limit before it knew its size, so its writes check that again.
    pub has_unchecked_commit: bool,
    pub window: Window,
    pub read_ahead: ReadAhead,
    pub released: Released,
    share: Share,
    /// The window's sequence when no consumer could take more.
    pub offered: u64,
    /// The selector of a topic subscription, and how far it has been applied.
    pub rule: Option<Rule>,
    pub filtered: Cursor,
    pub rotation: Rotation,
    pub groups: Groups,
    pub unsettled: u64,
    pub traffic: Traffic,
    /// Of its dead letters in the outbox.
    pub forwarding_bytes: usize,
    /// The number of those dead letters.
    pub forwarding: u64,
    /// When it last forwarded one, or was deleted.
    pub forwarded_at: Mono,
    /// Dead letters that stay unacknowledged because they cannot be forwarded, and the last reason.
    pub stranded: u64,
    pub forward_error: Option<Error>,
    /// When its parked dead letters are routed again.
    pub unpark_at: Option<Mono>,
    pub awaited: Awaited,

    pub barrier: Barrier,
    pub purge: Purge,
    pub count_at: Option<Mono>,
    pub used_at: Mono,
    /// After a restart, it is deleted then unless a consumer has returned.
    pub auto_delete_at: Option<Mono>,
}

impl Queue {
    pub(crate) fn name(&self) -> &str {
        &self.definition.name
    }

    pub(crate) fn is_delay_queue(&self) -> bool {
        self.name() == names::DELAY_QUEUE
    }

    /// False for a browser, and for a consumer that stands by for the single active one.
    pub(crate) fn is_active(&self, handle: ConsumerHandle) -> bool {
        if self.settings.is_single_active {
            self.rotation.preferred() == Some(handle)
        } else {
            self.rotation.consumers.contains(&handle)
        }
    }

    pub(crate) fn has_priorities(&self) -> bool {
        self.settings.max_priority > Some(0) || self.definition.has_priorities
    }

    /// Whether it must index its whole backlog to choose or drop the right messages.
    pub(crate) fn needs_index(&self) -> bool {
        let needs_sizes = self.settings.max_bytes.is_some() && self.backlog.has_unknown_sizes();
        let needs_count = self.may_be_too_long() && !self.is_too_long_with(self.backlog.own_stored());
        !self.settings.is_stream()
            && (self.needs_priorities() || needs_sizes || needs_count || self.rotation.searches_backlog())
    }

    /// Whether it has priorities, and delivers, expires or drops messages in their order.
    fn needs_priorities(&self) -> bool {
        let settings = &self.settings;
        let has_ttl = settings.message_ttl_ms.is_some() || self.read_ahead.has_expirations;
        let may_drop = settings.overflow == Overflow::DropHead && settings.has_length_limit();
        self.has_priorities() && (self.has_readers() || self.read_ahead.is_in_use || has_ttl || may_drop)
    }

    /// Whether consumers or browsers read its window. Those of a stream scan the log instead.
    pub(crate) fn has_readers(&self) -> bool {
        self.rotation.members().len() > 0 && !self.settings.is_stream()
    }

    /// Whether it reads further than it is about to use, if there is spare memory.
    fn wants_full_read_ahead(&self) -> bool {
        let read_ahead = &self.read_ahead;
        if self.has_readers() || read_ahead.content == Content::Mixed {
            return true;
        }
        // A backlog from before a restart is examined once, when a client first needs its length.
        let may_be_mixed = read_ahead.content == Content::MixedReleased || self.released.is_empty();
        let must_count = may_be_mixed && self.backlog.has_unknown_entries();
        match self.barrier.interest() {
            Interest::None => false,
            Interest::Get => must_count,
            // The length excludes the messages that are about to expire.
            Interest::Length => must_count || read_ahead.is_moving(),
            // Its first deliveries follow the response at once, without the messages that have arrived with a TTL of 0.
            Interest::Consume => true,
        }
    }

    /// The messages that wait for a consumer. It is an estimate if other producers send batches.
    pub(crate) fn length(&self) -> u64 {
        self.window.ready_count() as u64 + self.backlog.estimate()
    }

    /// The dead letters that have not reached their target, stranded or not.
    pub(crate) fn dead_letters(&self) -> u64 {
        if self.is_delay_queue() { 0 } else { self.window.unrouted_count() as u64 + self.forwarding + self.stranded }
    }

    /// For the admin API. Only a running queue knows its length.
    pub(crate) fn state(&self) -> &'static str {
        match self.phase {
            Phase::Open | Phase::Deleted => "running",
            Phase::Failed { .. } => "down",
            _ if self.is_new => "running",
            _ => "starting",
        }
    }

    pub(crate) fn has_dead_letters(&self) -> bool {
        self.window.dead_count() > 0 || self.forwarding_bytes > 0 || !self.awaited.is_empty()
    }

    /// Includes messages that may turn out to be expired when they are read.
    pub(crate) fn may_have_dead_letters(&self) -> bool {
        let is_head_unread = self.window.ready_count() == 0 && self.backlog.stored().messages > 0;
        self.settings.dead_letter_exchange.is_some() && (is_head_unread || self.has_dead_letters())
    }

    /// Other producers' unread entries may be aborted or not due, so the queue reads them before it drops anything for them. Only
    /// when the index is full do they count unread.
    pub(crate) fn must_drop_head(&self, cache: &Cache) -> bool {
        let is_index_full = !self.is_reading && cache.window_entries >= INDEXED_ENTRIES_MAX;
        self.is_too_long_with(self.backlog.own_stored()) || (is_index_full && self.may_be_too_long())
    }

    /// Called when it opens. Publishes wait for the result, because a refusal depends on it.
    pub(crate) fn begin_measuring(&mut self, now: Mono) {
        let refuses_by_size = self.settings.overflow != Overflow::DropHead && self.settings.max_bytes.is_some();
        self.measure_until = refuses_by_size.then_some(now + PUBLISH_WAIT);
    }

    /// Whether it knows as much of its backlog as its length limits need.
    pub(crate) fn is_measured(&mut self, now: Mono) -> bool {
        self.measure_until.take_if(|until| *until <= now || !self.backlog.has_unknown_sizes());
        self.phase == Phase::Open && self.measure_until.is_none()
    }

    pub(crate) fn may_be_too_long(&self) -> bool {
        self.is_too_long_with(self.backlog.stored().messages)
    }

    pub(crate) fn stored_bytes(&self) -> u64 {
        self.window.bytes + self.backlog.stored().bytes + self.backlog.inherited_bytes
    }

    /// Of a delivery that is sent now.
    pub(crate) fn ack_deadline(&self, env: &dyn Env) -> Option<Mono> {
        let ms = self.settings.consumer_timeout_ms.or_else(|| env.metadata().consumer_timeout_ms)?;
        Some(env.now().mono + Duration::from_millis(ms))
    }

    fn is_too_long_with(&self, unread: u64) -> bool {
        let settings = &self.settings;
        let bytes = self.stored_bytes();
        settings.overflow == Overflow::DropHead
            && settings.is_exceeded_by(self.window.ready_count() as u64 + unread, bytes)
    }

    /// When its requests stop waiting for earlier publishes. At a backlog quota, those wait for a consumer or a purge in turn.
    pub(crate) fn publish_deadline(&self) -> Option<Mono> {
        let stalls_at = (self.writing_bytes > 0).then(|| self.write_progress_at + PUBLISH_WAIT);
        earliest(stalls_at, self.barrier.publish_deadline)
            .filter(|_| matches!(self.barrier.stage, Stage::Publishing { .. }))
    }

    /// Writes its row. Its requests wait until that is durable.
    pub(crate) fn record(&mut self, store: &mut Store, env: &mut dyn Env) {
        store.put(store::QUEUE, self.name(), &self.definition);
        self.version = store.commit_for(Waiter::Queue(self.id), env);
    }

    pub(crate) fn receive(&mut self, received: Received, cache: &mut Cache, env: &mut dyn Env) {
        let is_discarded_elsewhere = regions::is_discarded_elsewhere(&received, env);
        let is_delivered_elsewhere = regions::is_delivered_elsewhere(&received, env);
        self.read_ahead.on_received();
        if let Some(until) = &mut self.measure_until {
            *until = env.now().mono + PUBLISH_WAIT;
        }
        let awaited = self.awaited.take(received.id, received.publish_time_ms);
        let Some(reader) = self.reader.filter(|_| self.phase != Phase::Deleted || awaited.is_some()) else {
            return self.regulate(cache, env);
        };
        let is_purged = self.track_purge(reader, &received, env) && awaited.is_none();
        let released_count = self.released.take_delivery_count(received.id);
        let is_redelivered = released_count.is_some()
            || (received.is_rewound && self.definition.was_consumed)
            || self.inherited.as_ref().is_some_and(|inherited| inherited.includes(&received));
        let entry = Entry::new(reader, &received);
        let Received { id, message, publish_time_ms, is_own, .. } = received;
        if entry.source != Source::Service {
            self.read_ahead.on_mixed_entry();
        }
        if is_own || (entry.source == Source::Service && self.released.covers(id)) {
            self.backlog.on_read_own(entry.body_bytes);
        } else {
            self.backlog.on_read_other(id, entry.body_bytes);
        }
        if is_delivered_elsewhere {
            return self.leave_to_its_region(env);
        }
        if is_purged {
            self.barrier.purged += u64::from(self.barrier.is_purging);
            return env.ack(reader, id);
        }
        let message = mapping::decode(message);
        let settings = &self.settings;
        if message.origin.is_some()
            && self.definition.subscription.as_ref().is_some_and(|own| own.no_local == message.origin)
        {
            return env.ack(reader, id);
        }
        let size = message.size();
        let rank = settings.rank(message.priority);
        self.definition.has_priorities |= rank > 0 && settings.has_two_priorities();
        self.read_ahead.has_expirations |= message.ttl_ms.is_some();
        let stored_count =
            settings.effective_delivery_limit().map(|_| cache.delivery_counts.get(id, publish_time_ms, env));
        let reason = settings.keeps_dead_letters().then(|| cache.delivery_counts.reason(id, publish_time_ms, env));
        let entry = Entry {
            key: self.window.next_key(rank),
            ttl_ms: message.ttl_ms.filter(|_| !settings.is_stream()).unwrap_or(u64::MAX),
            is_persistent: message.delivery_mode == Some(mapping::PERSISTENT),
            group: message
                .group_id
                .as_deref()
                .filter(|id| !id.is_empty() && !settings.is_single_active)
                .map(Bucket::of),
            slot: cache.insert(message, size),
            size,
            is_redelivered,
            is_discarded_elsewhere,
            delivery_count: released_count.or(stored_count).unwrap_or(0),
            ..entry
        };
        if self.is_delay_queue() {
            self.discard(entry, Reason::Expired, cache, env);
        } else if let Some(reason) = awaited.or_else(|| reason.flatten()) {
            self.window.push_dead(entry, reason);
        } else {
            self.window.insert(entry);
        }
        self.regulate(cache, env);
    }

    /// Takes note of each message that the queue reads, and returns whether a purge has removed it.
    fn track_purge(&mut self, reader: ConsumerId, received: &Received, env: &mut dyn Env) -> bool {
        let purge = &mut self.purge;
        let id = received.id;
        let partition = received.id.partition as usize;
        purge.read.resize(purge.read.len().max(partition + 1), Position::EARLIEST);
        purge.read[partition] = purge.read[partition].max(id.position);
        let pending = self.definition.pending_purge.as_ref().filter(|range| range.end.covers(id));
        if pending.is_none() && purge.is_resuming {
            purge.is_resuming = false;
            self.barrier.needs_count = true;
        }
        is_through(id, &purge.ends)
            || pending.is_some_and(|range| !is_through(id, &range.after))
            || self.was_scheduled(reader, received, env)
    }

    /// Whether the message was stored and not due at the last purge, which therefore could not read it.
    fn was_scheduled(&self, reader: ConsumerId, received: &Received, env: &mut dyn Env) -> bool {
        let purged_at_ms = self.definition.purged_at_ms;
        let end = self.definition.purged_through.as_ref();
        if received.message.deliver_at_ms <= Some(purged_at_ms) {
            return false;
        }
        let scheduled_ms = received.message.property(SCHEDULED_AT).and_then(|text| text.parse::<u64>().ok());
        // The publish time protects a later message into which another producer has copied the mark.
        scheduled_ms.is_some_and(|ms| ms.max(received.publish_time_ms) <= purged_at_ms)
            || end.is_some_and(|end| end.covers(received.id) && end.is_valid(reader, env))
    }

    /// Pauses or resumes reading.
    pub(crate) fn regulate(&mut self, cache: &mut Cache, env: &mut dyn Env) {
        let ready = self.window.ready_count();
        let dead = self.window.dead_count();
        self.update_share(cache);
        self.read_ahead.update(ready, env.now().mono);
        let is_indexing = self.needs_index() && cache.window_entries < INDEXED_ENTRIES_MAX;
        // A consumer that skips the messages of other consumers' groups depends on the read-ahead.
        let is_full =
            is_indexing || self.rotation.has_starved() || (cache.has_spare_memory() && self.wants_full_read_ahead());
        self.read_ahead.extent = if is_full { Extent::Full } else { Extent::Paced };
        // A paused queue resumes at half its read-ahead.
        let shift = u32::from(!self.is_reading);
        let target = (self.read_ahead.target() >> shift).max(1);
        let is_short = ready < target && self.window.bytes < READ_AHEAD_BYTES >> shift;
        let may_grow = cache.window_entries < WINDOW_ENTRIES_MAX && !cache.is_short_of_memory;
        let has_room = dead < DEAD_LETTERS_MAX >> shift && (ready + dead == 0 || may_grow);
        let wants_more = (is_short || is_indexing) && self.barrier.pause_at().is_none_or(|at| env.now().mono < at);
        let is_purging = self.barrier.is_purging || self.purge.is_resuming;
        let is_reading =
            !self.awaited.is_empty() || (self.phase == Phase::Open && (is_purging || (has_room && wants_more)));
        self.barrier.was_paused |= !is_reading;
        self.barrier.was_paced |= !is_reading && !is_full;
        self.set_reading(is_reading, env);
    }

    fn update_share(&mut self, cache: &mut Cache) {
        let ready = self.window.ready_count();
        let share = Share {
            window_entries: ready + self.window.dead_count(),
            read_ahead_bytes: if ready > SMALL_WINDOW_MESSAGES { self.window.memory_bytes() } else { 0 },
            released_bytes: self.released.memory_bytes(),
        };
        cache.window_entries = cache.window_entries + share.window_entries - self.share.window_entries;
        cache.read_ahead_bytes = cache.read_ahead_bytes + share.read_ahead_bytes - self.share.read_ahead_bytes;
        cache.released_bytes = cache.released_bytes + share.released_bytes - self.share.released_bytes;
        self.share = share;
    }

    fn set_reading(&mut self, is_reading: bool, env: &mut dyn Env) {
        let was_reading = std::mem::replace(&mut self.is_reading, is_reading);
        let Some(reader) = self.reader else { return };
        let limit = self.read_ahead.request_size();
        if is_reading && (!was_reading || limit != self.read_ahead.limit) {
            env.set_read_limit(reader, limit);
            self.read_ahead.limit = limit;
            self.read_ahead.peak_limit = self.read_ahead.peak_limit.max(limit);
        }
        if is_reading != was_reading {
            env.set_reading(reader, is_reading);
            self.regulated_at = env.now().mono;
        }
    }

    /// When it is deleted, if it stays unused.
    pub(crate) fn expires_at(&self) -> Option<Mono> {
        earliest(self.settings.expires_ms.map(|ms| self.used_at + Duration::from_millis(ms)), self.auto_delete_at)
    }

    /// When the first message of any priority expires.
    pub(crate) fn head_expires_at(&self, now: Now) -> Option<Mono> {
        let expiry_ms = self.window.heads().map(|head| self.expiry_of(head)).min().filter(|ms| *ms != u64::MAX)?;
        Some(now.mono + Duration::from_millis(expiry_ms.saturating_sub(now.wall_ms).max(1)))
    }

    /// Unix milliseconds.
    pub(crate) fn expiry_of(&self, entry: &Entry) -> u64 {
        let max_age_ms = self.settings.message_ttl_ms.filter(|_| self.settings.is_stream());
        let (start_ms, ttl_ms) = entry.earliest_ttl(self.definition.ttl_at(entry.publish_time_ms).or(max_age_ms));
        match ttl_ms {
            0 if entry.is_redelivered || entry.key.sequence() <= self.offered => 0,
            0 => start_ms.saturating_add(IMMEDIATE_MS),
            ttl_ms => start_ms.saturating_add(ttl_ms),
        }
    }

    pub(crate) fn ack(&self, entry: &Entry, cache: &mut Cache, env: &mut dyn Env) {
        cache.remove(entry.slot);
        if self.reader == Some(entry.reader) {
            env.ack(entry.reader, entry.id);
            let settings = &self.settings;
            let has_count = entry.delivery_count > 0 && settings.effective_delivery_limit().is_some();
            if has_count || (entry.reason.is_some() && settings.keeps_dead_letters()) {
                cache.delivery_counts.remove(entry.id, entry.publish_time_ms, env);
            }
        }
    }

    pub(crate) fn discard(&mut self, entry: Entry, reason: Reason, cache: &mut Cache, env: &mut dyn Env) {
        let is_kept = self.definition.keeps_rejected && (reason == Reason::Rejected || entry.is_persistent);
        if entry.is_discarded_elsewhere && matches!(reason, Reason::Expired | Reason::MaxLength) {
            cache.remove(entry.slot);
            self.leave_to_its_region(env);
        } else if is_kept || self.is_delay_queue() || self.settings.dead_letter_exchange.is_some() {
            if self.settings.keeps_dead_letters() && matches!(reason, Reason::Rejected | Reason::DeliveryLimit) {
                cache.delivery_counts.set(entry.id, entry.publish_time_ms, &reason.name().into(), env);
            }
            self.window.push_dead(entry, reason);
        } else {
            self.ack(&entry, cache, env);
        }
    }

    /// For a replica that stays unacknowledged. A sync lets the host forget it, once its own region has acknowledged it.
    fn leave_to_its_region(&mut self, env: &dyn Env) {
        self.count_at.get_or_insert_with(|| env.now().mono + PUBLISH_WAIT);
    }

    /// Returns whether the message has exceeded the delivery limit.
    pub(crate) fn settle(&mut self, mut entry: Entry, outcome: Outcome, cache: &mut Cache, env: &mut dyn Env) -> bool {
        self.unsettled -= 1;
        entry.delivery_count = entry.delivery_count.saturating_add(u32::from(outcome == Outcome::Requeue));
        let limit = self.settings.effective_delivery_limit().filter(|_| outcome == Outcome::Requeue);
        let is_exhausted = limit.is_some_and(|limit| u64::from(entry.delivery_count) > limit);
        if limit.is_some() && !is_exhausted {
            cache.delivery_counts.set(entry.id, entry.publish_time_ms, &entry.delivery_count.into(), env);
        }
        match outcome {
            // The queue has subscribed again, and reads the message anew. A stream keeps it, whatever the outcome.
            _ if self.reader != Some(entry.reader) => cache.remove(entry.slot),
            Outcome::Ack => self.ack(&entry, cache, env),
            Outcome::Reject => self.discard(entry, Reason::Rejected, cache, env),
            _ if is_exhausted => self.discard(entry, Reason::DeliveryLimit, cache, env),
            _ if self.phase == Phase::Deleted => cache.remove(entry.slot),
            Outcome::Requeue | Outcome::Release => self.window.requeue(entry),
        }
        is_exhausted
    }

    fn selector(&self) -> Option<&str> {
        self.definition.subscription.as_ref()?.selector.as_deref()
    }
}

#[derive(Default)]
pub(crate) struct Queues {
    by_id: FixedMap<QueueId, Box<Queue>>,
    /// Without the delay queue.
    pub by_name: BTreeMap<String, QueueId>,
    pub delay_queue: Option<QueueId>,
    pub by_reader: FixedMap<ConsumerId, QueueId>,
    pub by_sync: FixedMap<Ticket, QueueId>,
    pub selector_bytes: usize,
    last_id: u64,
}

impl Queues {
    pub(crate) fn get(&self, id: QueueId) -> Option<&Queue> {
        self.by_id.get(&id).map(Box::as_ref)
    }

    pub(crate) fn get_mut(&mut self, id: QueueId) -> Option<&mut Queue> {
        self.by_id.get_mut(&id).map(Box::as_mut)
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = &Queue> {
        self.by_id.values().map(Box::as_ref)
    }

    pub(crate) fn named(&self, name: &str) -> Option<&Queue> {
        self.get(*self.by_name.get(name)?)
    }

    /// See [`names::resolve`].
    pub(crate) fn resolve<'a>(&self, name: &'a str) -> Cow<'a, str> {
        names::resolve(name, |name| self.by_name.contains_key(name))
    }

    /// A topic subscription takes messages only from its topic.
    pub(crate) fn routable(&self, name: &str) -> Option<&Queue> {
        self.named(name).filter(|queue| queue.definition.subscription.is_none())
    }

    pub(crate) fn reading_with(&mut self, reader: ConsumerId) -> Option<&mut Queue> {
        self.get_mut(*self.by_reader.get(&reader)?)
    }

    pub(crate) fn next_id(&mut self) -> QueueId {
        self.last_id += 1;
        QueueId(self.last_id)
    }

    pub(crate) fn insert(&mut self, definition: QueueDefinition, now: Mono) -> &mut Queue {
        let id = self.next_id();
        let was_consumed = definition.was_consumed && !base::seeded::is_active("AmqpRestartClearsRedelivered");
        let inherited = was_consumed.then(Inherited::default);
        let mut queue = Box::new(Queue { id, definition, inherited, used_at: now, ..Queue::default() });
        queue.settings = queue.definition.settings.clone();
        queue.backlog.inherited_bytes = queue.definition.stream_bytes;
        queue.window.turn = queue.settings.has_two_priorities().then_some(0);
        queue.rule = filter::parse(queue.selector()).ok().flatten();
        if queue.definition.subscription.is_some() {
            queue.read_ahead.on_mixed_entry();
        }
        self.selector_bytes += queue.selector().map_or(0, str::len);
        if queue.is_delay_queue() {
            self.delay_queue = Some(id);
        } else {
            self.by_name.insert(queue.name().to_owned(), id);
        }
        self.by_id.entry(id).or_insert(queue)
    }

    /// A queue that has not been deleted.
    pub(crate) fn existing(&mut self, id: QueueId) -> Option<&mut Queue> {
        self.get_mut(id).filter(|queue| queue.phase != Phase::Deleted)
    }

    /// Frees the name of an existing queue.
    pub(crate) fn unlist(&mut self, id: QueueId) -> Option<&mut Queue> {
        let queue = self.by_id.get_mut(&id).filter(|queue| queue.phase != Phase::Deleted)?;
        self.by_name.remove(queue.name());
        self.delay_queue.take_if(|own| *own == id);
        self.selector_bytes -= queue.selector().map_or(0, str::len);
        Some(queue.as_mut())
    }

    /// Follows [`Self::unlist`].
    pub(crate) fn remove(&mut self, id: QueueId) -> Option<Box<Queue>> {
        let queue = self.by_id.remove(&id)?;
        if let Some(reader) = queue.reader {
            self.by_reader.remove(&reader);
        }
        Some(queue)
    }
}
