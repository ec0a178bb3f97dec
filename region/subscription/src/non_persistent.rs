//! Subscriptions of non-persistent topics: a message is delivered immediately or dropped.
//!
//! Consumers are chosen by the same rules as on persistent topics. If the chosen consumer cannot take a message, it is dropped
//! and the reason is reported.
//!
//! **Invariants**
//! - I1  nothing is sent to a consumer without permits, or to a connection whose window is full.
//! - I2  Exclusive and Failover: only the active consumer gets anything. Key_Shared: a key goes to the owner of its slot.
//!
//! **Out of scope**  Topic and publisher counters (`topic::non_persistent`).

use super::FlowError;
use super::consumer::{Consumer, Consumers};
use super::elect::{Candidates, record_change};
use super::filter::Filter;
use super::key_shared::KeyRanges;
use super::meters::{ConsumerMeters, Sent};
use super::round_robin::{Readiness, RoundRobin};
use super::route::{KeyMode, Split};
use api::client::{ConsumerKey, ConsumerSpec, KeyOrder, KeySharedMode, SubType};
use api::event::{BrokerError, ClientEvent, Delivery, ErrorCode};
use api::stats::drops::DropCounters;
use api::stats::drops::DropReason;
use api::stats::{SubscriptionMetrics, SubscriptionStats, SubscriptionTraffic};
use api::usage::Amount;
use base::{Now, Position, RegionName, SubscriptionName};
use context::limits::DispatchLimit;
use context::outbox::Outbox;
use entry::EntryView;
use managed::Entry;
use std::collections::{BTreeMap, BTreeSet};
use wire::payload::{key_hash, sticky_key_slot};

/// A message or batch to deliver.
#[derive(Debug)]
pub struct NonPersistentMessage<'a> {
    pub entry: &'a Entry,
    pub hints: &'a EntryView,
    /// The region where it was published, if that is another one.
    pub origin: Option<&'a RegionName>,
    /// −1 if the topic is not a partition.
    pub partition: i32,
}

/// How a consumer is chosen.
#[derive(Debug)]
pub(crate) enum Routing {
    /// Exclusive and Failover: the active consumer gets everything.
    Active(Option<ConsumerKey>, Candidates),
    RoundRobin(RoundRobin),
    ByKey {
        ranges: KeyRanges,
        mode: KeyMode,
    },
}

#[derive(Debug)]
pub struct NonPersistentSubscription {
    kind: SubType,
    pub consumers: Consumers,
    routing: Routing,
    /// Messages that the filter excludes do not count as drops.
    filter: Filter,
    /// Consumers still to be notified of the active consumer.
    unannounced: Vec<ConsumerKey>,
    pub traffic: ConsumerMeters,
    drops: DropCounters,
}

fn readiness(consumers: &Consumers, out: &Outbox, key: ConsumerKey) -> Readiness {
    match consumers.get(key).is_some_and(|consumer| consumer.permits > 0) {
        false => Readiness::Exhausted,
        true if out.writable(key.conn) => Readiness::Ready,
        true => Readiness::Blocked,
    }
}

impl NonPersistentSubscription {
    /// An empty subscription configured for its first consumer.
    pub fn for_first(spec: &ConsumerSpec) -> Self {
        let routing = match spec.sub_type {
            SubType::Exclusive | SubType::Failover => Routing::Active(None, Candidates::default()),
            SubType::Shared => Routing::RoundRobin(RoundRobin::default()),
            SubType::KeyShared => Routing::ByKey { ranges: KeyRanges::new(), mode: KeyMode::of(spec) },
        };
        Self {
            kind: spec.sub_type,
            consumers: Consumers::default(),
            routing,
            filter: Filter::default(),
            unannounced: Vec::new(),
            traffic: ConsumerMeters::default(),
            drops: DropCounters::default(),
        }
    }

    /// Loads the selector from the first consumer's subscription properties.
    pub fn configure_filter(&mut self, properties: &BTreeMap<String, String>) {
        self.filter.configure(Some(properties));
    }

    /// Adds a consumer. The caller sends the success response and then calls [`Self::announce`].
    ///
    /// # Errors
    /// [`BrokerError`]: nothing changed.
    pub fn add(&mut self, spec: ConsumerSpec, name: &SubscriptionName, partition: i32) -> Result<(), BrokerError> {
        self.consumers.check_joining(&spec, Some(self.kind), name)?;
        if let Routing::ByKey { mode, .. } = self.routing {
            mode.check_joining(&spec, name)?;
        }
        self.filter.set_key_ranges(&spec)?;
        let key = spec.key;
        match &mut self.routing {
            Routing::Active(..) => self.unannounced.push(key),
            Routing::RoundRobin(roster) => roster.add(key, spec.priority_level),
            Routing::ByKey { ranges, .. } => drop(ranges.add(&spec)?),
        }
        self.consumers.insert(spec, Position::EARLIEST);
        if let (Routing::Active(_, candidates), Some(consumer)) = (&mut self.routing, self.consumers.get(key)) {
            candidates.add(consumer, partition);
        }
        self.elect(partition);
        Ok(())
    }

    /// The consumers that caused a rejection; empty if it would be rejected regardless of them.
    pub fn conflicting_consumers(&self, spec: &ConsumerSpec, code: ErrorCode) -> BTreeSet<ConsumerKey> {
        match (code.general(), &self.routing, spec.key_shared.as_ref().map(|key_shared| &key_shared.mode)) {
            (ErrorCode::ConsumerBusy, _, _) => self.consumers.one_per_connection().collect(),
            (ErrorCode::HashRangeConflict, Routing::ByKey { ranges, .. }, Some(KeySharedMode::Sticky(named))) => {
                ranges.owners_within(named)
            }
            _ => BTreeSet::new(),
        }
    }

    /// The consumer closed or its connection is gone.
    pub fn remove(&mut self, key: ConsumerKey, partition: i32, out: &mut Outbox) {
        let Some(consumer) = self.consumers.remove(key) else { return };
        match &mut self.routing {
            Routing::Active(_, candidates) => {
                candidates.remove(&consumer, partition);
                self.unannounced.retain(|waiting| *waiting != key);
            }
            Routing::RoundRobin(roster) => roster.remove(key),
            Routing::ByKey { ranges, mode } if mode.split == Split::Auto => drop(ranges.remove_auto(key)),
            Routing::ByKey { ranges, .. } => drop(ranges.remove_sticky(key)),
        }
        self.elect(partition);
        self.announce(out);
    }

    fn elect(&mut self, partition: i32) {
        let Routing::Active(active, candidates) = &mut self.routing else { return };
        let former = std::mem::replace(active, candidates.elect(partition));
        if former != *active {
            record_change(&mut self.unannounced, &self.consumers, [former, *active]);
        }
    }

    /// Sends the pending active-consumer notifications.
    pub fn announce(&mut self, out: &mut Outbox) {
        let Routing::Active(active, _) = self.routing else { return };
        for key in std::mem::take(&mut self.unannounced).into_iter().filter(|_| self.kind == SubType::Failover) {
            out.emit(
                key.conn,
                ClientEvent::ActiveChanged { consumer_id: key.consumer_id, is_active: active == Some(key) },
            );
        }
    }

    /// Gives a consumer more permits. Unknown consumers are ignored.
    ///
    /// # Errors
    /// [`FlowError`]: nothing changed.
    pub fn handle_flow(&mut self, key: ConsumerKey, permits: u32, now: Now) -> Result<(), FlowError> {
        let Some(consumer) = self.consumers.get_mut(key) else { return Ok(()) };
        consumer.grant(consumer.permits, permits, now)?;
        self.traffic.last_flow_ms = now.wall_ms;
        if let Routing::RoundRobin(roster) = &mut self.routing {
            roster.resume(key);
        }
        Ok(())
    }

    /// Sends a message to its consumer if that can take it now, and returns the amounts sent and delivered.
    ///
    /// # Errors
    /// The reason for the drop, which is also counted.
    pub fn offer(
        &mut self,
        message: &NonPersistentMessage<'_>,
        now: Now,
        limit: &mut dyn DispatchLimit,
        out: &mut Outbox,
    ) -> Result<(Amount, Amount), DropReason> {
        let messages = message.hints.num_messages;
        self.filter.begin();
        let is_wanted = !self.filter.is_out_of_range(message.entry) && self.filter.accepts(message.entry);
        self.filter.charge(&mut out.work);
        if !is_wanted {
            self.filter.record_dropped(messages);
            return Ok(Default::default());
        }
        let chosen =
            self.choose(message.hints, out).and_then(|key| self.consumers.get_mut(key).ok_or(DropReason::NoConsumer));
        let consumer = match chosen {
            Ok(consumer) => consumer,
            Err(reason) => {
                self.drops.record(now.mono, reason, messages);
                return Err(reason);
            }
        };
        consumer.permits -= i64::from(messages);
        self.filter.record_sent(messages);
        let sent = Sent { messages, bytes: message.entry.data.body.len() as u64, redeliveries: 0 };
        consumer.meters.record_sent(now, sent);
        self.traffic.record_sent(now, sent);
        let bytes = self.filter.delivered_bytes(message.entry, &consumer.spec, out);
        limit.charge(now.mono, messages, bytes);
        limit.charge_role(now.mono, consumer.spec.key.conn, messages, bytes);
        let delivery = Delivery {
            consumer_id: consumer.spec.key.consumer_id,
            entry: message.entry,
            id: message.entry.position,
            partition: message.partition,
            redeliveries: 0,
            permits: messages,
            ack_set: Vec::new(),
            epoch: consumer.spec.epoch,
            origin: message.origin,
        };
        out.deliver(consumer.spec.key.conn, delivery);
        Ok((Amount(messages.into(), sent.bytes), Amount(messages.into(), bytes)))
    }

    /// Whether a message would be dropped only because a connection is full.
    pub fn is_backpressured(&mut self, hints: &EntryView, out: &Outbox) -> bool {
        self.find(hints, out) == Err(DropReason::ConnectionFull)
    }

    /// I1, I2.
    fn choose(&mut self, hints: &EntryView, out: &Outbox) -> Result<ConsumerKey, DropReason> {
        let found = self.find(hints, out)?;
        let Self { consumers, routing: Routing::RoundRobin(roster), .. } = self else { return Ok(found) };
        let chosen = roster.pick(|key| readiness(consumers, out, key));
        roster.end_turn(); // Rotate after every message.
        Ok(chosen.unwrap_or(found))
    }

    /// A consumer that can take the message; for Shared, any ready one.
    fn find(&mut self, hints: &EntryView, out: &Outbox) -> Result<ConsumerKey, DropReason> {
        let readiness = |key| readiness(&self.consumers, out, key);
        let owner = match &mut self.routing {
            Routing::RoundRobin(roster) => {
                roster.unblock(|conn| out.writable(conn));
                let ready = roster.available(readiness).next();
                return ready.ok_or_else(|| {
                    if roster.has_blocked() { DropReason::ConnectionFull } else { DropReason::NoPermits }
                });
            }
            Routing::Active(active, _) => *active,
            Routing::ByKey { ranges, .. } => ranges.owner(sticky_key_slot(key_hash(hints))),
        };
        let owner = owner.ok_or(DropReason::NoConsumer)?;
        match readiness(owner) {
            Readiness::Ready => Ok(owner),
            Readiness::Exhausted => Err(DropReason::NoPermits),
            Readiness::Blocked => Err(DropReason::ConnectionFull),
        }
    }

    /// Closes every consumer from the broker's side; the clients reconnect.
    pub fn disconnect_all(&mut self, out: &mut Outbox) {
        std::mem::take(&mut self.consumers).keys().into_iter().for_each(|key| out.close_consumer(key));
    }

    /// Outgoing messages and bytes per second.
    pub fn sent_rates(&self, now: Now) -> (f64, f64) {
        (self.traffic.messages.rate(now.mono), self.traffic.bytes.rate(now.mono))
    }

    /// The subscription's admin stats.
    pub fn stats(&self, now: Now) -> SubscriptionStats {
        let active = match self.routing {
            Routing::Active(active, _) => active.and_then(|key| self.consumers.get(key)),
            Routing::RoundRobin(_) | Routing::ByKey { .. } => None,
        };
        let mut stats = SubscriptionStats {
            sub_type: Some(self.kind.name().to_owned()),
            active_consumer_name: active.map(|consumer| consumer.spec.name.clone()),
            consumers: self.consumers.iter().map(|consumer| self.stats_of(consumer, now)).collect(),
            dropped: Some(self.drops.stats(now.mono)),
            ..SubscriptionStats::default()
        };
        if let Routing::ByKey { mode, .. } = &self.routing {
            stats.allow_out_of_order_delivery = mode.order == KeyOrder::Relaxed;
            stats.key_shared_mode = Some(super::stats::split_name(mode.split).to_owned());
        }
        stats.traffic = self.traffic(now.mono);
        stats.times.last_consumed_flow_timestamp = self.traffic.last_flow_ms;
        stats.times.last_consumed_timestamp = self.traffic.last_sent_ms;
        stats
    }

    pub fn traffic(&self, now: base::Mono) -> SubscriptionTraffic {
        self.traffic.of_subscription(now)
    }

    pub fn metrics(&self, name: &base::SubscriptionName, now: base::Mono) -> SubscriptionMetrics {
        SubscriptionMetrics {
            drop_rate: self.drops.rate(now),
            consumers: self.consumers.iter().map(|consumer| (consumer.spec.name.clone(), 0.0)).collect(),
            ..SubscriptionMetrics::new(name.clone(), self.traffic(now))
        }
    }

    fn stats_of(&self, consumer: &Consumer, now: Now) -> api::stats::ConsumerStats {
        let mut stats = super::stats::base_consumer_stats(consumer, now.mono);
        if let Routing::ByKey { ranges, .. } = &self.routing {
            super::stats::fill_ranges(&mut stats, &ranges.ranges_of(consumer.spec.key));
        }
        stats
    }

    /// One consumer's stats; `None` if it is not connected.
    pub fn consumer_stats(&self, key: ConsumerKey, now: Now) -> Option<super::ConsumerReport> {
        let consumer = self.consumers.get(key)?;
        let stats = self.stats_of(consumer, now);
        Some(super::ConsumerReport { stats, sub_type: self.kind.name(), expired_rate: 0.0, backlog: 0 })
    }
}
