//! The subscriptions of a topic: their set, their creation, and the consumer requests that concern only one of them.

pub mod consume;
pub(crate) mod creation;
mod index;
mod last_message;
mod mqtt_shards;
pub mod time_search;

use crate::TopicEnv;
use crate::call::reply::respond_move;
use crate::log::TopicLog;
use crate::log::requests::Requester;
use crate::subscriptions::creation::PendingSubscriptions;
use crate::subscriptions::index::SubscriptionIndex;
use crate::subscriptions::time_search::TimeSearches;
use api::client::Durability;
use base::lazy_box::LazyBox;
use base::{Now, Position, SmallMap, SubscriptionName};
use context::limits::{DispatchLimit, Unlimited};
use context::primary::is_served_everywhere;
use context::work::SUBSCRIPTION_UNITS;
use managed::{Cursor, ManagedLedger};
use std::collections::{BTreeMap, BTreeSet};
use subscription::env::{Env, SubId};
use subscription::{CALL_ENTRIES_MAX, MoveReply, Subscription};
use tenancy::{Directory, PublishRates, Rate};

/// All subscriptions of a topic. Consumers and deadlines change only within [`Subscriptions::with_sub`], which updates the index.
#[derive(Debug, Default)]
pub struct Subscriptions {
    pub by_id: SmallMap<SubId, Subscription>,
    pub by_name: SmallMap<SubscriptionName, SubId>,
    pub creating: LazyBox<PendingSubscriptions>,
    pub index: LazyBox<SubscriptionIndex>,
    /// Replicated subscriptions that may have acknowledgements to exchange. The others cost nothing per input.
    pub active: BTreeSet<SubId>,
    pub(crate) searches: LazyBox<TimeSearches>,
    /// A consumer has left since [`Subscriptions::take_departure`].
    has_departure: bool,
    last_id: u32,
}

impl Subscriptions {
    pub(crate) fn fresh_id(&mut self) -> SubId {
        self.last_id += 1;
        SubId(self.last_id)
    }

    /// Whether a consumer has left since the last call, which may resolve a conflict.
    pub(crate) fn take_departure(&mut self) -> bool {
        std::mem::take(&mut self.has_departure)
    }

    pub(crate) fn insert(&mut self, sub: Subscription, log: &TopicLog, core: &context::BrokerContext) {
        self.index.or_default().charge(&sub, log, core);
        self.index.or_default().add(&sub);
        self.by_name.insert(sub.name().clone(), sub.id());
        self.by_id.insert(sub.id(), sub);
    }

    pub fn remove(&mut self, id: SubId) -> Option<Subscription> {
        let sub = self.by_id.remove(&id)?;
        self.by_name.remove(sub.name());
        self.index.or_default().remove(&sub);
        Some(sub)
    }

    /// The subscriptions that have consumers.
    pub fn connected(&self) -> impl Iterator<Item = &Subscription> {
        self.index.connected().filter_map(|id| self.by_id.get(&id))
    }

    /// The durable subscriptions with their mark-deletes, slowest first.
    pub(crate) fn slowest(&self, ledger: &ManagedLedger) -> impl Iterator<Item = (Position, SubId)> {
        ledger
            .cursors()
            .slowest_durable()
            .filter_map(|(mark, cursor)| Some((mark, self.of_cursor(ledger, cursor)?.id())))
    }

    /// Those of [`Self::slowest`] that backlog quotas and TTL apply to. A table neither holds producers back nor loses messages.
    pub(crate) fn slowest_limited(&self, log: &TopicLog) -> impl Iterator<Item = (Position, SubId)> {
        let is_table = |sub: &Subscription| log.settings().is_table(sub);
        self.slowest(log.ledger()).filter(move |(_, id)| !self.by_id.get(id).is_some_and(is_table))
    }

    /// The subscription that owns a cursor; links and compaction have cursors too.
    pub(crate) fn of_cursor(&self, ledger: &ManagedLedger, cursor: managed::CursorId) -> Option<&Subscription> {
        let name = SubscriptionName::parse(ledger.cursor(cursor)?.name()).ok()?;
        self.named(&name).filter(|sub| sub.cursor() == cursor)
    }

    /// Frees memory that only a busy topic needs.
    pub(crate) fn shrink(&mut self) {
        self.by_id.values_mut().for_each(|sub| sub.acks.shrink());
        if self.index.is_empty() {
            self.index = LazyBox::default();
        }
        if self.creating.is_empty() {
            self.creating = LazyBox::default();
        }
    }

    pub(crate) fn named(&self, name: &SubscriptionName) -> Option<&Subscription> {
        self.by_id.get(self.by_name.get(name)?)
    }

    /// The mark-delete of the slowest durable subscription but a table's; `None` without any.
    pub(crate) fn slowest_mark(&self, log: &TopicLog) -> Option<(Position, SubId)> {
        self.slowest_limited(log).next()
    }

    /// Bytes after the slowest durable subscription's mark-delete.
    pub(crate) fn backlog_bytes(&self, log: &TopicLog) -> u64 {
        self.slowest_mark(log).map_or(0, |(position, _)| log.chain().bytes_after(position))
    }

    /// Runs `act` on one subscription with its environment; `None` if it does not exist.
    pub fn with_sub<R>(
        &mut self,
        id: SubId,
        log: &mut TopicLog,
        env: &mut TopicEnv<'_>,
        act: impl FnOnce(&mut Subscription, &mut Env<'_>) -> R,
    ) -> Option<R> {
        let sub = self.by_id.get_mut(&id)?;
        let now = env.now.mono;
        let key = (log.slot(), id.0);

        // The dispatch limits. The subscription's own limiter is taken out, because `act` borrows all of the subscription.
        let is_shard = sub.mqtt_shards().is_some();
        let rate = refresh_dispatch_rate(sub, is_shard, log, env);
        let mut own_limiter = sub.limiter.take(now, rate);
        let mut limit = env.limits.subscription_dispatch(key, log.name().tenant(), own_limiter.as_deref_mut());
        if is_shard {
            limit.exempt_from_shared_rates();
        } else if sub.is_metered_by_host() {
            limit.exempt_from_rates_above_topic(has_own_resource_group(log, &env.core.directory));
        }
        let applied: &mut dyn DispatchLimit = if sub.is_backup() { &mut Unlimited } else { &mut limit };

        let index = self.index.or_default();
        let is_short_of_memory = sub.is_active() && index.meter(log, env.core).is_short(now);
        let consumers_before = sub.consumers.len();
        let decoding_before = env.out.work.decoding;

        let mut sub_env = log.subscription_env(sub.name(), env.now, env.core, env.out, applied);
        sub_env.is_short_of_memory = is_short_of_memory;
        let done = act(sub, &mut sub_env);

        // A limit counts as throttling only if there were entries to send.
        let has_unread = |next| log.chain().entries_after(log.chain().previous(next)) > 0;
        let was_throttled = limit.was_throttled;
        for role in limit.throttled_roles.into_inner() {
            env.limits.await_role(env.now, log.name(), key, &role, sub.read_position().is_some_and(has_unread));
        }
        env.limits.cpu.record_decoding(key, log.name(), env.out.work.decoding - decoding_before);
        if was_throttled && sub.read_position().is_some_and(has_unread) {
            let until = own_limiter.as_ref().map(|limiter| limiter.wait_until(now));
            env.limits.record_dispatch_throttled(env.now, log.slot(), log.name(), until);
        }
        sub.limiter.restore(own_limiter);

        if let Some(warning) = sub.acks.take_warning(now, log.ledger()) {
            let text = format!("subscription '{}' of topic {} {warning}", sub.name(), log.name());
            env.out.alarm(text);
        }

        // Any call can change the consumers, the deadline and the memory (`index` I1).
        if sub.is_replicated() {
            self.active.insert(id);
        }
        index.update(sub, consumers_before);
        index.charge(sub, log, env.core);
        if is_short_of_memory {
            index.poll_for_memory(sub, now);
        }
        if sub.consumers.len() < consumers_before {
            self.has_departure = true;
        }

        // A dispatcher that asks to continue at once has spent the budget of a whole call.
        let has_yielded = sub.next_deadline() == Some(now);
        env.out.work.add(if has_yielded { CALL_ENTRIES_MAX.into() } else { SUBSCRIPTION_UNITS });
        Some(done)
    }

    /// Messages and bytes per second, in and out.
    pub fn traffic(&self, now: Now, log: &TopicLog) -> (f64, f64) {
        let own = (log.meters().messages_in.rate(now.mono), log.meters().bytes_in.rate(now.mono));
        self.by_id.values().fold(own, |(messages, bytes), sub| {
            let (more, larger) = sub.meters.sent_rates(now);
            (messages + more, bytes + larger)
        })
    }

    /// Closes a subscription's consumers and removes it. Returns its cursor, which it leaves as it is.
    pub(crate) fn end_subscription(
        &mut self,
        id: SubId,
        log: &mut TopicLog,
        env: &mut TopicEnv<'_>,
    ) -> Option<managed::CursorId> {
        self.with_sub(id, log, env, |sub, sub_env| {
            sub.disconnect_all(sub_env);
            sub.end(sub_env);
        });
        let sub = self.remove(id)?;
        log.meters_mut().retain_sent(&sub.meters.traffic(env.now.mono));
        Some(sub.cursor())
    }

    pub(crate) fn is_replicated(&self, id: SubId) -> bool {
        self.by_id.get(&id).is_some_and(|sub| sub.is_replicated())
    }

    pub(crate) fn serves_everywhere(&self, id: SubId, log: &TopicLog) -> bool {
        let cursor = self.by_id.get(&id).and_then(|sub| log.ledger().cursor(sub.cursor()));
        cursor.is_some_and(|cursor| is_served_everywhere(cursor.properties()))
    }

    pub(crate) fn cursor_property<'a>(&self, id: SubId, name: &str, log: &'a TopicLog) -> Option<&'a str> {
        let cursor = log.ledger().cursor(self.by_id.get(&id)?.cursor())?;
        cursor.properties().get(name).map(String::as_str)
    }

    /// The reply is sent once the change is durable.
    pub(crate) fn edit_cursor_properties(
        &self,
        id: SubId,
        reply: MoveReply,
        log: &mut TopicLog,
        env: &TopicEnv<'_>,
        change: impl FnOnce(&mut BTreeMap<String, String>),
    ) {
        let Some(cursor) = self.by_id.get(&id).map(|sub| sub.cursor()) else { return };
        let mut properties = log.ledger().cursor(cursor).map(Cursor::properties).cloned().unwrap_or_default();
        change(&mut properties);
        log.set_cursor_properties(Requester::Reply(reply), env.now, cursor, properties);
    }

    pub(crate) fn sub_named(&self, name: &str) -> Option<SubId> {
        self.by_name.get(&SubscriptionName::parse(name).ok()?).copied()
    }

    pub(crate) fn apply_subscription_options(&mut self, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        let options = log.settings().subscription_options();
        let subs: Vec<subscription::env::SubId> = self.by_id.keys().copied().collect();
        for id in subs {
            self.with_sub(id, log, env, |sub, sub_env| sub.set_options(options, sub_env));
        }
    }

    /// Wakes at least one subscription, and more while the step's budget lasts.
    pub(crate) fn continue_waking(&mut self, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        loop {
            let Some(index) = self.index.if_used() else { return };
            let Some(id) = index.next_to_wake(env.now.mono) else { return };
            self.with_sub(id, log, env, |sub, sub_env| sub.wake(sub_env));
            // The rest of the round has an immediate deadline.
            if env.out.work.is_spent() {
                return;
            }
        }
    }

    /// Whether `count` subscriptions or consumers reach a limit. Those of backups, one of each, do not count.
    pub(crate) fn is_at_limit(&self, limit: Option<u32>, count: usize) -> bool {
        let backups = || self.connected().filter(|sub| sub.is_backup()).count();
        limit.is_some_and(|max| count >= max as usize && count - backups() >= max as usize)
    }

    /// A volatile subscription ends with its last consumer.
    pub(crate) fn drop_volatile_if_idle(&mut self, id: SubId, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        let sub = self.by_id.get(&id);
        if sub.is_some_and(|sub| sub.durability() == Durability::NonDurable && sub.is_abandoned(env.now.mono)) {
            self.remove_subscription(id, log, env);
        }
    }

    fn remove_subscription(&mut self, id: SubId, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        self.with_sub(id, log, env, Subscription::end);
        if let Some(sub) = self.remove(id) {
            log.meters_mut().retain_sent(&sub.meters.traffic(env.now.mono));
            log.delete_cursor(Requester::Log, env.now, sub.cursor());
        }
    }
}

/// Whether the topic is in another resource group than its namespace.
fn has_own_resource_group(log: &TopicLog, directory: &Directory) -> bool {
    let Some(group) = &log.settings().policies.rates.resource_group else { return false };
    let namespace = directory.namespace(log.name().namespace());
    namespace.is_some_and(|policies| policies.resource_group_name.as_ref() != Some(group))
}

/// The subscription's own dispatch rate. Rates that are relative to the publish rate follow a new sample of it, also the topic's.
fn refresh_dispatch_rate(sub: &Subscription, is_mqtt_shard: bool, log: &mut TopicLog, env: &mut TopicEnv<'_>) -> Rate {
    let name = if is_mqtt_shard { tenancy::service::MQTT_TOPIC } else { sub.name().as_str() };
    let configured = log.settings().rate_of_subscription(name);
    let mut published = PublishRates::default();
    if log.settings().has_relative_rate(configured) {
        published = log.sample_publish_rate(env.now.mono);
        log.settings().apply_relative_rate(log.slot(), published, env.limits);
    }

    let rate = configured.rate_above(published);
    if is_mqtt_shard {
        // All MQTT shards read the same messages, so each has the topic's whole rate.
        return rate.stricter(log.settings().policies.rates.topic_dispatch.rate_above(published));
    }
    rate
}

/// Responds with an error if an operation could not start because the subscription was deleted meanwhile.
pub(crate) fn fail_if_deleted(started: Option<()>, reply: MoveReply, log: &TopicLog, env: &mut TopicEnv<'_>) {
    if started.is_none() {
        let text = format!("the subscription was deleted meanwhile from topic {}", log.name());
        respond_move(reply, Err(text), env.out);
    }
}
