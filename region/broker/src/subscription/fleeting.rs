//! A subscription of a non-persistent topic: who gets a message, now or never.
//!
//! **What**  The consumers, and the same rules as for a topic with a log by which one of them is chosen; but a message that this one
//! cannot take goes to nobody, and for which reason is told.
//!
//! **Invariants**
//! - I1  nothing is sent to a consumer without permits, or to a connection whose window is full.
//! - I2  Exclusive and Failover: only the active consumer gets anything. Key_Shared: a key goes to the owner of its slot.
//!
//! **Not here**  Counting for topic and publisher (`crate::fleeting`).

use super::consumer::{Consumer, ConsumerKey, ConsumerSpec, Consumers, KeyOrder, KeySharedMode, PERMITS_MAX, SubType};
use super::elect::{Candidates, note_change};
use super::filter::Filter;
use super::key_shared::KeyRanges;
use super::meters::{ConsumerMeters, Sent};
use super::roster::{Readiness, Roster};
use super::route::Split;
use super::{FlowError, SubscribeError, refused};
use crate::accounting::Amount;
use crate::env::DispatchLimit;
use crate::fact::{Delivery, Fact, Why};
use crate::fleeting::Reason;
use crate::fleeting::drops::Drops;
use crate::outbox::{Note, Outbox};
use crate::stats::{SubscriptionFigures, SubscriptionStats, SubscriptionTraffic};
use base::{Now, Position, RegionName, SubscriptionName};
use managed::Entry;
use std::collections::{BTreeMap, BTreeSet};
use wire::payload::{PayloadHints, key_hash, sticky_key_slot};

/// A message or batch that is offered.
#[derive(Debug)]
pub(crate) struct FleetingMessage<'a> {
    pub entry: &'a Entry,
    pub hints: &'a PayloadHints,
    /// The region where it was published, if that is another one.
    pub origin: Option<&'a RegionName>,
    /// −1 when the topic is no partition.
    pub partition: i32,
}

/// How a consumer is chosen.
#[derive(Debug)]
enum Choice {
    /// One gets everything.
    Active(Option<ConsumerKey>, Candidates),
    RoundRobin(Roster),
    ByKey {
        ranges: KeyRanges,
        split: Split,
        order: KeyOrder,
    },
}

/// One subscription.
#[derive(Debug)]
pub(crate) struct FleetingSubscription {
    kind: SubType,
    consumers: Consumers,
    choice: Choice,
    /// Keys that the only consumer does not want are none of its business, and nobody misses them.
    filter: Filter,
    /// Who has to be told which consumer is active.
    unannounced: Vec<ConsumerKey>,
    traffic: ConsumerMeters,
    drops: Drops,
}

fn readiness(consumers: &Consumers, out: &Outbox, key: ConsumerKey) -> Readiness {
    match consumers.get(key).is_some_and(|consumer| consumer.permits > 0) {
        false => Readiness::Exhausted,
        true if out.writable(key.conn) => Readiness::Ready,
        true => Readiness::Blocked,
    }
}

impl FleetingSubscription {
    /// The subscription that the first consumer brings, without it.
    pub(crate) fn for_first(spec: &ConsumerSpec) -> Self {
        let choice = match spec.sub_type {
            SubType::Exclusive | SubType::Failover => Choice::Active(None, Candidates::default()),
            SubType::Shared => Choice::RoundRobin(Roster::default()),
            SubType::KeyShared => {
                let key_shared = spec.key_shared.clone().unwrap_or_default();
                let (split, order) = (Split::of(&key_shared.mode), key_shared.order);
                Choice::ByKey { ranges: KeyRanges::new(), split, order }
            }
        };
        Self {
            kind: spec.sub_type,
            consumers: Consumers::default(),
            choice,
            filter: Filter::default(),
            unannounced: Vec::new(),
            traffic: ConsumerMeters::default(),
            drops: Drops::default(),
        }
    }

    /// Follows the rule in the properties that the first consumer brings.
    pub(crate) fn follow(&mut self, properties: &BTreeMap<String, String>) {
        self.filter.follow(Some(properties));
    }

    /// Takes a consumer. The caller tells it so, and then calls [`Self::announce`].
    ///
    /// # Errors
    /// [`SubscribeError`]: nothing changed.
    pub(crate) fn add(
        &mut self,
        spec: ConsumerSpec,
        name: &SubscriptionName,
        partition: i32,
    ) -> Result<(), SubscribeError> {
        self.check_joining(&spec, name)?;
        self.filter.take_in(&spec).map_err(|error| refused(Why::KeysTaken, error.to_string()))?;
        let key = spec.key;
        match &mut self.choice {
            Choice::Active(..) => self.unannounced.push(key),
            Choice::RoundRobin(roster) => roster.add(key, spec.priority_level),
            Choice::ByKey { ranges, .. } => match spec.key_shared.as_ref().map(|key_shared| &key_shared.mode) {
                None | Some(KeySharedMode::AutoSplit) => ranges.share_with(key),
                Some(KeySharedMode::Sticky(named)) => ranges.stick(key, named),
            }
            .map(drop)
            .map_err(|error| refused(Why::KeysTaken, error.to_string()))?,
        }
        self.consumers.insert(spec, Position::EARLIEST);
        if let (Choice::Active(_, candidates), Some(consumer)) = (&mut self.choice, self.consumers.get(key)) {
            candidates.add(consumer, partition);
        }
        self.elect(partition);
        Ok(())
    }

    fn check_joining(&self, spec: &ConsumerSpec, name: &SubscriptionName) -> Result<(), SubscribeError> {
        let busy = |why: String| Err(refused(Why::ConsumerBusy, why));
        if self.consumers.contains(spec.key) {
            return busy(format!("consumer id {} is in use on this connection", spec.key.consumer_id));
        }
        if self.consumers.is_empty() {
            return Ok(());
        }
        if spec.sub_type == SubType::Exclusive && self.kind == SubType::Exclusive {
            return busy(format!("Exclusive consumer is already connected to subscription '{name}'"));
        }
        if self.kind != spec.sub_type {
            return busy(format!("Subscription is of different type: '{name}' is in use with another type"));
        }
        let wanted = spec.key_shared.clone().unwrap_or_default();
        match &self.choice {
            Choice::ByKey { split, order, .. } if (*split, *order) != (Split::of(&wanted.mode), wanted.order) => {
                let words = "its consumers use another Key_Shared mode or another rule for out-of-order delivery";
                busy(format!("Subscription is of different type: '{name}': {words}"))
            }
            Choice::Active(..) | Choice::RoundRobin(_) | Choice::ByKey { .. } => Ok(()),
        }
    }

    /// Who has the place that a consumer was refused; nobody when it would be refused all the same.
    pub(crate) fn in_the_way(&self, spec: &ConsumerSpec, error: &SubscribeError) -> BTreeSet<ConsumerKey> {
        match (error.why, &self.choice, spec.key_shared.as_ref().map(|key_shared| &key_shared.mode)) {
            (Why::ConsumerBusy, _, _) => self.consumers.one_per_connection().collect(),
            (Why::KeysTaken, Choice::ByKey { ranges, .. }, Some(KeySharedMode::Sticky(named))) => {
                ranges.owners_within(named)
            }
            _ => BTreeSet::new(),
        }
    }

    /// The consumer closed or its connection is gone.
    pub(crate) fn remove(&mut self, key: ConsumerKey, partition: i32, out: &mut Outbox) {
        let Some(consumer) = self.consumers.remove(key) else { return };
        match &mut self.choice {
            Choice::Active(_, candidates) => {
                candidates.remove(&consumer, partition);
                self.unannounced.retain(|waiting| *waiting != key);
            }
            Choice::RoundRobin(roster) => roster.remove(key),
            Choice::ByKey { ranges, split: Split::Auto, .. } => drop(ranges.share_out(key)),
            Choice::ByKey { ranges, split: Split::Sticky, .. } => drop(ranges.unstick(key)),
        }
        self.elect(partition);
        self.announce(out);
    }

    fn elect(&mut self, partition: i32) {
        let Choice::Active(active, candidates) = &mut self.choice else { return };
        let former = std::mem::replace(active, candidates.elect(partition));
        if former != *active {
            note_change(&mut self.unannounced, &self.consumers, [former, *active]);
        }
    }

    /// Tells whoever must know which consumer is active.
    pub(crate) fn announce(&mut self, out: &mut Outbox) {
        let Choice::Active(active, _) = self.choice else { return };
        for key in std::mem::take(&mut self.unannounced).into_iter().filter(|_| self.kind == SubType::Failover) {
            out.tell(key.conn, Fact::Active { consumer_id: key.consumer_id, is_active: active == Some(key) });
        }
    }

    /// Gives a consumer more permits. Unknown consumers are ignored.
    ///
    /// # Errors
    /// [`FlowError`]: nothing changed.
    pub(crate) fn handle_flow(&mut self, key: ConsumerKey, permits: u32, now: Now) -> Result<(), FlowError> {
        let Some(consumer) = self.consumers.get_mut(key) else { return Ok(()) };
        let held = consumer.permits;
        if held + i64::from(permits) > PERMITS_MAX {
            return Err(FlowError { consumer_id: key.consumer_id, asked: permits, held, permits_max: PERMITS_MAX });
        }
        consumer.permits += i64::from(permits);
        consumer.meters.record_flow(now);
        self.traffic.last_flow_ms = now.wall_ms;
        if let Choice::RoundRobin(roster) = &mut self.choice {
            roster.resume(key);
        }
        Ok(())
    }

    /// Sends a message to the consumer whose it is, if that can take it now, and says what was sent.
    ///
    /// # Errors
    /// Why nobody of this subscription gets it; that is counted.
    pub(crate) fn offer(
        &mut self,
        message: &FleetingMessage<'_>,
        now: Now,
        limit: &mut dyn DispatchLimit,
        out: &mut Outbox,
    ) -> Result<Amount, Reason> {
        let messages = message.hints.num_messages;
        self.filter.begin();
        let is_wanted = !self.filter.is_of_others(message.entry) && self.filter.wants(message.entry);
        self.filter.charge(&mut out.work);
        if !is_wanted {
            self.filter.note_dropped(messages);
            return Ok(Amount::default());
        }
        let chosen =
            self.choose(message.hints, out).and_then(|key| self.consumers.get_mut(key).ok_or(Reason::NoConsumer));
        let consumer = match chosen {
            Ok(consumer) => consumer,
            Err(reason) => {
                self.drops.record(now.mono, reason, messages);
                return Err(reason);
            }
        };
        consumer.permits -= i64::from(messages);
        self.filter.note_sent(messages);
        let sent = Sent { messages, bytes: message.entry.data.body.len() as u64, redeliveries: 0 };
        consumer.meters.record_sent(now, sent);
        self.traffic.record_sent(now, sent);
        limit.charge(now.mono, sent.messages, sent.bytes);
        let delivery = Delivery {
            consumer_id: consumer.spec.key.consumer_id,
            entry: message.entry,
            id: message.entry.position,
            partition: message.partition,
            redeliveries: 0,
            permits: messages,
            left: Vec::new(),
            epoch: consumer.spec.epoch,
            origin: message.origin,
        };
        out.deliver(consumer.spec.key.conn, delivery);
        Ok(Amount(messages.into(), sent.bytes))
    }

    /// Whether a message would be dropped only because a connection is full.
    pub(crate) fn finds_full(&mut self, hints: &PayloadHints, out: &Outbox) -> bool {
        self.find(hints, out) == Err(Reason::ConnectionFull)
    }

    /// I1, I2.
    fn choose(&mut self, hints: &PayloadHints, out: &Outbox) -> Result<ConsumerKey, Reason> {
        let found = self.find(hints, out)?;
        let Self { consumers, choice: Choice::RoundRobin(roster), .. } = self else { return Ok(found) };
        let chosen = roster.pick(|key| readiness(consumers, out, key));
        roster.end_turn(); // Each message has its own.
        Ok(chosen.unwrap_or(found))
    }

    /// A consumer that can take a message; of several whose it may be, any.
    fn find(&mut self, hints: &PayloadHints, out: &Outbox) -> Result<ConsumerKey, Reason> {
        let readiness = |key| readiness(&self.consumers, out, key);
        let owner = match &mut self.choice {
            Choice::RoundRobin(roster) => {
                roster.unblock(|conn| out.writable(conn));
                let anybody = roster.able(readiness).next();
                return anybody
                    .ok_or_else(|| if roster.has_blocked() { Reason::ConnectionFull } else { Reason::NoPermits });
            }
            Choice::Active(active, _) => *active,
            Choice::ByKey { ranges, .. } => ranges.owner(sticky_key_slot(key_hash(hints))),
        };
        let owner = owner.ok_or(Reason::NoConsumer)?;
        match readiness(owner) {
            Readiness::Ready => Ok(owner),
            Readiness::Exhausted => Err(Reason::NoPermits),
            Readiness::Blocked => Err(Reason::ConnectionFull),
        }
    }

    /// Ends every consumer from the broker's side; their clients come back.
    pub(crate) fn disconnect_all(&mut self, out: &mut Outbox) {
        for ConsumerKey { conn, consumer_id } in self.consumers.keys() {
            out.tell(conn, Fact::ConsumerClosed { consumer_id });
            out.note(Note::ConsumerGone { conn, consumer_id });
        }
        self.consumers = Consumers::default();
    }

    pub(crate) fn has(&self, key: ConsumerKey) -> bool {
        self.consumers.contains(key)
    }

    pub(crate) fn len(&self) -> usize {
        self.consumers.len()
    }

    pub(crate) fn keys(&self) -> Vec<ConsumerKey> {
        self.consumers.keys()
    }

    /// Messages and bytes that go out per second.
    pub(crate) fn sent_rates(&self, now: Now) -> (f64, f64) {
        (self.traffic.messages.rate(now.mono), self.traffic.bytes.rate(now.mono))
    }

    /// Everything that tools show of it.
    pub(crate) fn stats(&self, now: Now) -> SubscriptionStats {
        let active = match self.choice {
            Choice::Active(active, _) => active.and_then(|key| self.consumers.get(key)),
            Choice::RoundRobin(_) | Choice::ByKey { .. } => None,
        };
        let mut stats = SubscriptionStats {
            sub_type: Some(self.kind.name().to_owned()),
            active_consumer_name: active.map(|consumer| consumer.spec.name.clone()),
            consumers: self.consumers.iter().map(|consumer| self.stats_of(consumer, now)).collect(),
            dropped: Some(self.drops.stats(now.mono)),
            ..SubscriptionStats::default()
        };
        if let Choice::ByKey { split, order, .. } = &self.choice {
            stats.allow_out_of_order_delivery = *order == KeyOrder::Waived;
            stats.key_shared_mode = Some(super::numbers::split_name(*split).to_owned());
        }
        stats.traffic = self.traffic(now.mono);
        stats.times.last_consumed_flow_timestamp = self.traffic.last_flow_ms;
        stats.times.last_consumed_timestamp = self.traffic.last_sent_ms;
        stats
    }

    pub(crate) fn traffic(&self, now: base::Mono) -> SubscriptionTraffic {
        self.traffic.of_subscription(now)
    }

    pub(crate) fn figures(&self, name: &base::SubscriptionName, now: base::Mono) -> SubscriptionFigures {
        SubscriptionFigures {
            drop_rate: self.drops.rate(now),
            consumers: self.consumers.iter().map(|consumer| (consumer.spec.name.clone(), 0.0)).collect(),
            ..SubscriptionFigures::new(name.clone(), self.traffic(now))
        }
    }

    fn stats_of(&self, consumer: &Consumer, now: Now) -> crate::stats::ConsumerStats {
        let mut stats = super::numbers::consumer_numbers(consumer, now.mono);
        if let Choice::ByKey { ranges, .. } = &self.choice {
            super::numbers::show_ranges(&mut stats, &ranges.ranges_of(consumer.spec.key));
        }
        stats
    }

    /// What one consumer is told of itself; `None` when it is not connected.
    pub(crate) fn consumer_stats(&self, key: ConsumerKey, now: Now) -> Option<super::ConsumerReport> {
        let consumer = self.consumers.get(key)?;
        let stats = self.stats_of(consumer, now);
        Some(super::ConsumerReport { stats, sub_type: self.kind.name(), expired_rate: 0.0, backlog: 0 })
    }
}
