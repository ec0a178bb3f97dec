//! Subscriptions: dispatch and acknowledgement between a cursor and its consumers.
//!
//! Consumers join, grant permits, acknowledge and request redelivery; the subscription reads the topic's log and dispatches to
//! them. The cursor in the managed ledger is the only durable state. Pending, waiting and redelivered entries are tracked in
//! memory and restart from the mark-delete position.
//!
//! [`Subscription`] routes inputs between components that own their state: [`Consumers`], the dispatcher (`dispatcher`), the
//! entry filter (`filter`), [`Acknowledger`], [`CursorReset`], [`AckMerger`], [`SubscriptionMeters`] and [`LimiterSlot`].
//!
//! **A dispatch**  New entries ([`Subscription::wake`]), permits ([`Subscription::handle_flow`]), a finished read or a durable
//! acknowledgement call the dispatcher (`single_active` or `shared`). It reads the log, chooses a consumer for each entry, and sends
//! it (`deliver`), until permits, a connection's window, a rate limit or the entries run out.
//!
//! **An acknowledgement**  [`Subscription::handle_ack`] validates it (`acknowledger`) and queues it for the cursor (`cursor_ops`).
//! Once that is durable, [`Subscription::handle_cursor_done`] releases the entry, responds, and dispatches again.
//!
//! **States**  Idle (no consumers, no dispatcher, minimal memory) ⇄ Serving;  either → Resetting (consumers disconnected, the
//! cursor moves) → back.
//!
//! **Invariants**
//! - I1  an entry stays deliverable until its acknowledgement is durable: nothing is lost.
//! - I2  Shared and Key_Shared: an entry is pending with at most one consumer (`shared`, `pending`).
//! - I3  Key_Shared: a key's entries are sent in log order, never to two consumers at once (`route`, `draining`), and
//!   never past a negatively acknowledged one (`retrying`).
//! - I4  Exclusive and Failover: entries are sent in log order to one consumer (`single_active`).
//! - I5  nothing is sent without permits, to a full connection or beyond a dispatch limit (`deliver`, `pace`).
//! - I6  acknowledgement responses are sent in order, once durable (`cursor_ops`).
//! - I7  all consumers have the same type and Key_Shared mode.
//!
//! **Out of scope**  Creating and deleting cursors, start positions, permissions, the limits' values (`topic`); storage
//! (`managed`).
//!
//! **Tests**  The `tests_` modules: cases per type, and random runs against a reference model over a real managed ledger.

mod acknowledger;
mod acks;
mod admission;
mod analysis;
pub mod backlog;
mod capacity;
mod chunks;
mod compacted_acks;
mod compacted_position;
mod compacted_reads;
mod consumer;
mod cursor_ops;
mod deliver;
mod diagnostics;
mod disconnect;
mod dispatcher;
mod draining;
mod due;
mod elect;
pub mod env;
mod expiry;
mod filter;
mod holes;
mod key_shared;
mod late;
mod limiter;
pub mod log_start;
mod merge;
mod meters;
mod moves;
mod non_persistent;
pub mod outflow;
mod pace;
mod pending;
mod rebalance;
mod redelivery;
mod replay;
pub mod reply;
mod reset;
mod retrying;
mod round_robin;
mod route;
mod shared;
mod single_active;
mod slot_table;
pub mod spans;
mod stats;

#[cfg(test)]
mod tests_acks;
#[cfg(test)]
mod tests_delayed;
#[cfg(test)]
mod tests_deliver;
#[cfg(test)]
mod tests_draft;
#[cfg(test)]
mod tests_filter;
#[cfg(test)]
mod tests_fixture;
#[cfg(test)]
mod tests_holes;
#[cfg(test)]
mod tests_key_shared;
#[cfg(test)]
mod tests_keys;
#[cfg(test)]
mod tests_model;
#[cfg(test)]
mod tests_moves;
#[cfg(test)]
mod tests_parts;
#[cfg(test)]
mod tests_retrying;
#[cfg(test)]
mod tests_shared;
#[cfg(test)]
mod tests_single;
#[cfg(test)]
mod tests_stats;

use crate::env::{Env, SubId, mark_delete};
pub use crate::reply::MoveReply;
pub use crate::reply::respond_unsubscribe;
pub use acknowledger::Acknowledger;
pub use analysis::analyze;
use api::client::{ConsumerKey, ConsumerSpec, Durability, SubType};
use api::event::BrokerError;
use api::request::{OrderedNackRequest, RedeliverRequest};
use base::lazy_box::LazyBox;
use base::{Mono, Position, SubscriptionName, earliest};
pub use compacted_acks::FreedAcks;
pub use consumer::Consumers;
#[cfg(feature = "testing")]
pub use consumer::VISITS;
use cursor_ops::OpTarget;
use deliver::DispatchCtx;
use dispatcher::Dispatcher;
pub use elect::distance;
use filter::Filter;
pub use key_shared::{KeyRanges, MovedRanges, RangeError, SlotRange};
pub use limiter::LimiterSlot;
use link::cursors::IdMapping;
use managed::{CursorId, Entry, ReadError, ReadId};
pub use merge::{AckMerger, between};
pub use meters::SubscriptionMeters;
pub use non_persistent::{NonPersistentMessage, NonPersistentSubscription};
pub use pace::CALL_ENTRIES_MAX;
use pending::RedeliveryCounts;
pub use reset::CursorReset;
pub use stats::ConsumerReport;

/// Roughly the memory of a pending or waiting entry with its slot or its share-group lock, and of a redelivery count or a size.
const PENDING_BYTES: usize = 192;
const COUNTER_BYTES: usize = 64;

/// Settings of one subscription; a limit of 0 means unlimited.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SubscriptionOptions {
    /// Messages sent to one Shared or Key_Shared consumer and not acknowledged.
    pub unacked_max_per_consumer: u32,
    /// The same limit for all consumers together.
    pub unacked_max_per_subscription: u32,
    /// Replaces both limits while a service's host is the only consumer.
    pub unacked_max_of_host: u32,
    /// Whether delayed delivery is enabled.
    pub delayed_delivery: bool,
    /// Whether Kafka's `cleanup.policy` compacts the topic.
    pub is_kafka_compacted: bool,
}

impl SubscriptionOptions {
    fn applied_to(self, consumers: &Consumers) -> Self {
        if !consumers.is_only_host() {
            return self;
        }
        Self { unacked_max_per_consumer: 0, unacked_max_per_subscription: self.unacked_max_of_host, ..self }
    }
}

/// A Flow command that would overflow a consumer's permits; the connection should be closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("consumer {consumer_id} asks for {requested} more permits and has {held}; the limit is {permits_max}")]
pub struct FlowError {
    pub consumer_id: u64,
    pub requested: u32,
    pub held: i64,
    pub permits_max: i64,
}

/// One subscription of a topic.
#[derive(Debug)]
pub struct Subscription {
    name: SubscriptionName,
    durability: Durability,
    options: SubscriptionOptions,
    /// The type of the last consumers.
    kind: Option<SubType>,
    pub consumers: Consumers,
    dispatcher: Dispatcher,
    redeliveries: RedeliveryCounts,
    filter: Filter,
    pub acks: Acknowledger,
    pub reset: CursorReset,
    pub merger: AckMerger,
    /// The standbys copy its cursor, so nothing is merged.
    is_copied: bool,
    /// The log has refused an operation, because this is a standby's copy of the cursor. A loaded topic keeps that role.
    is_read_only: bool,
    pub meters: LazyBox<SubscriptionMeters>,
    pub limiter: LimiterSlot,
    /// The message ids that its consumers see.
    pub ids: LazyBox<IdMapping>,
    /// The generation of its ids is not stored yet.
    awaits_ids: bool,
    /// Its consumers are served in another region, or temporarily in none.
    paused: bool,
    terminated: bool,
}

impl Subscription {
    /// A subscription without consumers on a cursor that exists already.
    pub fn new(
        id: SubId,
        name: SubscriptionName,
        cursor: CursorId,
        durability: Durability,
        options: SubscriptionOptions,
    ) -> Self {
        Self {
            name,
            durability,
            options,
            kind: None,
            consumers: Consumers::default(),
            dispatcher: Dispatcher::Idle,
            redeliveries: RedeliveryCounts::default(),
            filter: Filter::default(),
            acks: Acknowledger::new(OpTarget { sub: id, cursor }),
            reset: CursorReset::default(),
            merger: AckMerger::default(),
            is_copied: false,
            is_read_only: false,
            meters: LazyBox::default(),
            limiter: LimiterSlot::default(),
            ids: LazyBox::default(),
            awaits_ids: false,
            paused: false,
            terminated: false,
        }
    }

    /// Whether other regions get its acknowledgements.
    pub fn is_replicated(&self) -> bool {
        self.is_copied || self.merger.is_replicated()
    }

    pub fn set_copied(&mut self, is_copied: bool) {
        self.is_copied = is_copied;
    }

    /// Adds a consumer. The caller sends Success right after `Ok` and then calls [`Self::after_added`].
    ///
    /// # Errors
    /// [`BrokerError`]: nothing changed.
    pub fn add_consumer(&mut self, mut spec: ConsumerSpec, env: &mut Env<'_>) -> Result<(), BrokerError> {
        // Its choice must not affect another consumer, now or through a durable cursor.
        spec.options.reads_uncommitted &=
            self.durability == Durability::NonDurable && spec.sub_type == SubType::Exclusive;
        self.consumers.check_joining(&spec, self.kind, &self.name)?; // I7
        if let Some(by_key) = self.dispatcher.by_key() {
            by_key.mode.check_joining(&spec, &self.name)?; // I7
        }
        self.filter.set_key_ranges(&spec)?;
        self.reload_filter(env);
        let key = spec.key;
        let kind = spec.sub_type;

        // The first consumer chooses the dispatcher.
        if self.consumers.is_empty() {
            if let Some(compacted) = self.acks.ops.compacted.if_used() {
                compacted.set_read(spec.read_compacted);
            }
            let (dispatcher, cx) = self.split();
            *dispatcher = Dispatcher::new(&spec, &cx, env);
        }

        // Key_Shared can refuse the consumer, so it is asked before the consumer is added. An election needs it added.
        let read_from = self.read_position().unwrap_or_else(|| mark_delete(env, self.cursor()).next());
        let taken = match &mut self.dispatcher {
            Dispatcher::Idle | Dispatcher::Single(_) => Ok(()),
            Dispatcher::Shared(shared) => shared.add(&spec),
        };
        if let Err(error) = taken {
            self.release_if_idle();
            return Err(error.into());
        }
        self.consumers.insert(spec, read_from);
        self.reset.handle_consumer_added();
        self.kind = Some(kind);
        if let (Dispatcher::Single(single), cx) = self.split() {
            single.add(key, &cx, env);
        }
        Ok(())
    }

    /// Sends the notifications and messages that follow a new consumer's Success.
    pub fn after_added(&mut self, env: &mut Env<'_>) {
        if let (Dispatcher::Single(single), cx) = self.split() {
            single.announce(&cx, env);
        }
        self.notify_end_of_topic(env);
        self.dispatch(env);
    }

    /// Removes a consumer that closed or disconnected; its pending entries go to the others.
    pub fn remove_consumer(&mut self, key: ConsumerKey, env: &mut Env<'_>) {
        let Some(consumer) = self.consumers.remove(key) else { return };
        match self.split() {
            (Dispatcher::Idle, _) => {}
            (Dispatcher::Single(single), mut cx) => single.remove(&consumer, &mut cx, env),
            (Dispatcher::Shared(shared), mut cx) => shared.remove(key, &mut cx, env),
        }
        self.acknowledge_dropped(env);
        self.release_if_idle();
    }

    /// Gives a consumer more permits. Unknown consumers are ignored.
    ///
    /// # Errors
    /// [`FlowError`]: nothing changed.
    pub fn handle_flow(&mut self, key: ConsumerKey, permits: u32, env: &mut Env<'_>) -> Result<(), FlowError> {
        let Some(consumer) = self.consumers.get_mut(key) else { return Ok(()) };
        // The permits of a share group's member replace those that it holds.
        let held = if consumer.is_share_member() { 0 } else { consumer.permits };
        consumer.grant(held, permits, env.now)?;
        self.meters.or_default().traffic.last_flow_ms = env.now.wall_ms;

        // A consumer without permits was taken out of the rotation.
        if let Dispatcher::Shared(shared) = &mut self.dispatcher {
            shared.resume(key);
        }
        self.dispatch(env);
        Ok(())
    }

    /// Exclusive and Failover subscriptions always redeliver all unacknowledged entries.
    pub fn handle_redeliver(&mut self, key: ConsumerKey, request: RedeliverRequest, env: &mut Env<'_>) {
        if !self.consumers.contains(key) {
            return;
        }
        match self.split() {
            (Dispatcher::Idle, _) => {}
            (Dispatcher::Single(single), mut cx) => single.redeliver(key, request.epoch, &mut cx, env),
            (Dispatcher::Shared(shared), mut cx) => shared.redeliver(key, request.entries, &mut cx, env),
        }
        self.acknowledge_dropped(env);
    }

    /// Handles negatively acknowledged and returned entries. Ignored for Exclusive and Failover, which can only rewind.
    pub fn handle_failed(&mut self, key: ConsumerKey, request: &OrderedNackRequest, env: &mut Env<'_>) {
        if let (Dispatcher::Shared(shared), mut cx) = self.split()
            && cx.consumers.contains(key)
        {
            shared.negative_ack(key, request, &mut cx, env);
        }
    }

    /// Handles the completion of a read that this subscription started.
    pub fn handle_read_done(&mut self, read: ReadId, result: Result<Vec<Entry>, ReadError>, env: &mut Env<'_>) {
        match self.split() {
            (Dispatcher::Idle, _) => {}
            (Dispatcher::Single(single), mut cx) => single.handle_read(read, result, &mut cx, env),
            (Dispatcher::Shared(shared), mut cx) => shared.handle_read(read, result, &mut cx, env),
        }
        self.acknowledge_dropped(env);
    }

    /// New entries are confirmed or due, a connection became writable, or dispatch limits changed.
    pub fn wake(&mut self, env: &mut Env<'_>) {
        match self.split() {
            (Dispatcher::Idle, _) => {}
            (Dispatcher::Single(single), mut cx) => single.dispatch(&mut cx, env),
            (Dispatcher::Shared(shared), mut cx) => shared.wake(&mut cx, env),
        }
        self.acknowledge_dropped(env);
    }

    /// When to call [`Self::on_deadline`].
    pub fn next_deadline(&self) -> Option<Mono> {
        let dispatch = match &self.dispatcher {
            // A paused dispatcher does not clear its deadlines, which would then fire in a loop.
            _ if self.is_dispatch_paused() => None,
            Dispatcher::Idle => None,
            Dispatcher::Single(single) => single.next_deadline(),
            Dispatcher::Shared(shared) => shared.next_deadline(),
        };
        let own = earliest(self.reset.next_deadline(), self.merger.next_deadline());
        earliest(earliest(self.acks.ops.next_deadline(), own), dispatch)
    }

    /// A dispatch limit allows more, or the log may be less busy.
    pub fn on_deadline(&mut self, env: &mut Env<'_>) {
        self.acks.submit(env);
        self.acks.ops.respond_finished(env);
        self.dispatch(env);
    }

    /// Marks a new subscription of an already terminated topic, so that its consumers are notified.
    pub fn mark_terminated(&mut self) {
        self.terminated = true;
    }

    /// Handles topic termination: consumers are notified once they have acknowledged everything.
    pub fn handle_terminated(&mut self, env: &mut Env<'_>) {
        self.terminated = true;
        self.notify_end_of_topic(env);
    }

    /// Fails all pending cursor operations because the subscription is deleted.
    pub fn end(&mut self, env: &mut Env<'_>) {
        self.acks.ops.reject_all(&self.name, env);
    }

    /// New limits take effect at once.
    pub fn set_options(&mut self, options: SubscriptionOptions, env: &mut Env<'_>) {
        self.options = options;
        if let Dispatcher::Shared(shared) = &mut self.dispatcher {
            shared.resume_all();
        }
        self.dispatch(env);
    }

    pub fn id(&self) -> SubId {
        self.acks.target().sub
    }

    pub fn name(&self) -> &SubscriptionName {
        &self.name
    }

    pub fn cursor(&self) -> CursorId {
        self.acks.target().cursor
    }

    pub fn durability(&self) -> Durability {
        self.durability
    }

    /// Whether its consumer reads for a backup. Such a consumer is Exclusive, so there is no other.
    pub fn is_backup(&self) -> bool {
        self.durability == Durability::NonDurable && self.consumers.iter().next().is_some_and(|one| one.spec.is_backup)
    }

    /// The number of MQTT shards, if its consumer is one of several.
    pub fn mqtt_shards(&self) -> Option<u8> {
        // A shard subscribes exclusively.
        if self.consumers.len() != 1 {
            return None;
        }
        self.consumers.iter().next()?.spec.mqtt_shards()
    }

    /// Whether its only consumer is a host that paces and reports the deliveries to its clients.
    pub fn is_metered_by_host(&self) -> bool {
        self.consumers.len() == 1 && self.consumers.iter().all(|one| one.spec.meters_deliveries())
    }

    /// Whether any consumer is connected.
    pub fn is_active(&self) -> bool {
        !self.consumers.is_empty()
    }

    /// The type of the most recent consumers; `None` before the first.
    pub fn kind(&self) -> Option<SubType> {
        self.kind
    }

    /// Where the next read of the log starts; `None` without consumers.
    pub fn read_position(&self) -> Option<Position> {
        self.dispatcher.read_position()
    }

    /// How often consumers have rejected each entry that is still unacknowledged. These counts are not in the cursor.
    pub fn redelivery_counts(&self) -> impl ExactSizeIterator<Item = (Position, u32)> {
        self.redeliveries.iter()
    }

    /// Takes the counts that it had before its topic was evicted.
    pub fn restore_redelivery_counts(&mut self, counts: &[(Position, u32)]) {
        self.redeliveries.extend(counts);
    }

    /// Roughly the memory that it takes beyond that of an idle subscription. Takes constant time.
    pub fn memory_bytes(&self, ledger: &managed::ManagedLedger, outflow: &outflow::Outflow) -> usize {
        let pending = self.dispatcher.shared().map_or(0, |shared| shared.pending.len() + shared.replay.len());
        let counters = self.redeliveries.len() + outflow.remembered(self.cursor());
        let cursor = ledger.cursor(self.cursor()).map_or(0, managed::Cursor::memory_bytes);
        pending * PENDING_BYTES + counters * COUNTER_BYTES + cursor
    }

    /// Sends as many entries as possible.
    fn dispatch(&mut self, env: &mut Env<'_>) {
        match self.split() {
            (Dispatcher::Idle, _) => {}
            (Dispatcher::Single(single), mut cx) => single.dispatch(&mut cx, env),
            (Dispatcher::Shared(shared), mut cx) => shared.dispatch(&mut cx, env),
        }
        self.acknowledge_dropped(env);
    }

    fn is_dispatch_paused(&self) -> bool {
        self.reset.is_running() || self.paused || self.awaits_ids
    }

    /// Splits the borrow into the dispatcher and its context, and gives the filter a new work budget.
    fn split(&mut self) -> (&mut Dispatcher, DispatchCtx<'_>) {
        self.filter.begin();
        let cx = DispatchCtx {
            id: self.id(),
            cursor: self.cursor(),
            options: self.options.applied_to(&self.consumers),
            paused: self.is_dispatch_paused(),
            ids: &self.ids,
            merged_up_to: self.merger.merged_up_to(),
            consumers: &mut self.consumers,
            redeliveries: &mut self.redeliveries,
            meters: &mut self.meters,
            ops: &mut self.acks.ops,
            filter: &mut self.filter,
        };
        (&mut self.dispatcher, cx)
    }

    /// Drops the dispatcher if there are no consumers; only the counters stay in memory.
    fn release_if_idle(&mut self) {
        if self.consumers.is_empty() {
            self.dispatcher = Dispatcher::Idle;
        }
    }
}
