//! Persistent topic: its log, producers, subscriptions and replication links, from opening to closing.
//!
//! **States**  Record → Log → Replay → Ready → Closing | Deleting → Gone. On an unrecoverable error a topic goes straight to
//! Gone; the broker drops it, and the next use reopens it from the log.
//!
//! **Invariants**
//! - I1  nothing is served before Ready: at most [`WAITERS_MAX`] calls wait.
//! - I2  a topic that is Gone sends nothing more to storage.
//!
//! **Out of scope**  Commands and permissions (`session`), the protocol between log and bookies (`managed`).
//!
//! **Tests**  `session/tests/` drives whole brokers; `chaos/sim` crashes them.

pub mod account;
pub mod accounting;
mod ack_check;
pub mod admin;
mod admin_reads;
pub mod any;
pub mod backfill;
pub mod backlog;
mod backlog_age;
pub mod call;
pub mod checkpoint;
pub mod compaction;
pub mod consume;
mod creations;
pub mod declined;
pub mod dedup;
pub mod dedup_geo;
mod dedup_policy;
pub mod digest;
mod dispatch_rates;
pub mod divergence;
pub mod drain_status;
mod encryption;
pub mod foreign_ids;
mod id_claims;
pub mod inactivity;
pub mod incoming;
mod insight;
pub mod lags;
mod link_rates;
pub mod links;
mod log_ops;
pub mod log_state;
pub mod meters;
pub mod non_persistent;
pub mod open;
pub mod produce;
pub mod producers;
pub mod publish;
pub mod receipts;
pub mod record;
pub mod redirects;
pub mod replicas;
pub mod replicated;
pub mod revoke;
pub mod settings;
pub mod settle;
pub mod spans;
pub mod stats;
mod stats_job;
pub mod subscribe;
mod subscription_index;
pub mod takeover;
pub mod time_search;
mod truncation;
mod unsubscribe;

use api::event::{ClientEvent, ErrorCode};
use base::lazy_box::LazyBox;
use base::{Effects, Mono, Now, OwnerId, Position, Rng, SmallMap, SubscriptionName, TopicName, untouched};
use call::TopicCall;
use checkpoint::Checkpointing;
use compaction::Compaction;
use context::BrokerContext;
use context::close_limiter::CloseLimiter;
use context::ingress::Ingress;
use context::limits::{Limits, SubscriptionDispatch, Unlimited};
use context::outbox::{Outbox, TopicEvent};
use context::work::SUBSCRIPTION_UNITS;
use creations::PendingSubscriptions;
use dispatch_rates::PublishRateSample;
use links::Links;
use log_state::LogState;
use managed::{ManagedEffect, ManagedLedger};
use meters::TopicMeters;
use open::Opening;
use producers::Producers;
use publish::PublishQueue;
use record::RecordStore;
use settings::{SharedSettings, TopicSettings};
use std::sync::Arc;
use subscription::env::{Env, StorageRequests, SubId};
use subscription::outflow::Outflow;
use subscription::{CALL_ENTRIES_MAX, Subscription};
use subscription_index::SubscriptionIndex;
use takeover::PendingTakeovers;
use tenancy::PublishRates;
use time_search::TimeSearches;

/// Maximum calls that wait for a topic to open.
pub const WAITERS_MAX: usize = 10_000;

/// The broker state available to a topic while it handles one input.
pub struct TopicEnv<'a> {
    pub now: Now,
    pub core: &'a BrokerContext,
    pub out: &'a mut Outbox,
    pub ingress: &'a mut Ingress,
    pub limits: &'a mut Limits,
    pub settings: &'a mut SharedSettings,
    pub close_limiter: &'a mut CloseLimiter,
}

/// Lifecycle state of a topic.
#[derive(Debug)]
pub enum Phase {
    Opening(Opening),
    Ready,
    /// Closing the log after an unload or before a reopen.
    Closing,
    /// Deleting the log and then the record; the requester gets its response at the end.
    Deleting,
    /// Finished; the broker drops the topic. `code` tells waiting clients whether to retry.
    Gone {
        code: ErrorCode,
        reason: String,
    },
}

/// All subscriptions of a topic. Consumers and deadlines change only within [`Topic::with_sub`], which updates the index.
#[derive(Debug, Default)]
pub struct Subscriptions {
    pub by_id: SmallMap<SubId, Subscription>,
    pub by_name: SmallMap<SubscriptionName, SubId>,
    pub creating: LazyBox<PendingSubscriptions>,
    pub index: LazyBox<SubscriptionIndex>,
    last_id: u32,
}

impl Subscriptions {
    pub(crate) fn fresh_id(&mut self) -> SubId {
        self.last_id += 1;
        SubId(self.last_id)
    }

    pub(crate) fn insert(&mut self, sub: Subscription) {
        self.index.add(&sub);
        self.by_name.insert(sub.name().clone(), sub.id());
        self.by_id.insert(sub.id(), sub);
    }

    pub fn remove(&mut self, id: SubId) -> Option<Subscription> {
        let sub = self.by_id.remove(&id)?;
        self.by_name.remove(sub.name());
        self.index.remove(&sub);
        Some(sub)
    }

    /// The subscriptions that have consumers.
    pub fn connected(&self) -> impl Iterator<Item = &Subscription> {
        self.index.connected().filter_map(|id| self.by_id.get(&id))
    }

    /// The durable subscriptions with their mark-deletes, slowest first.
    pub(crate) fn slowest(&self, ledger: &ManagedLedger) -> impl Iterator<Item = (Position, SubId)> {
        ledger.slowest_cursors().filter_map(|(mark, cursor)| Some((mark, self.of_cursor(ledger, cursor)?.id())))
    }

    /// The subscription that owns a cursor; links and compaction have cursors too.
    fn of_cursor(&self, ledger: &ManagedLedger, cursor: managed::CursorId) -> Option<&Subscription> {
        let name = SubscriptionName::parse(ledger.cursor(cursor)?.name()).ok()?;
        self.by_id.get(self.by_name.get(&name)?).filter(|sub| sub.cursor() == cursor)
    }

    pub(crate) fn named(&mut self, name: &SubscriptionName) -> Option<&mut Subscription> {
        let id = self.by_name.get(name)?;
        self.by_id.get_mut(id)
    }
}

/// One loaded topic.
pub struct Topic {
    pub slot: OwnerId,
    pub name: TopicName,
    pub phase: Phase,
    pub(crate) record: Box<RecordStore>,
    pub settings: Arc<TopicSettings>,
    pub ledger: ManagedLedger,
    pub ledger_fx: Effects<ManagedEffect>,
    pub(crate) log: LogState,
    pub(crate) log_grew: bool,
    pub(crate) terminated: Option<Position>,
    pub producers: Producers,
    pub takeovers: PendingTakeovers,
    pub(crate) awaiting_epoch: produce::PendingProducers,
    pub publishing: PublishQueue,
    pub(crate) checkpointing: Checkpointing,
    /// When deduplication next expires idle producer names.
    dedup_expiry: Option<Mono>,
    pub compaction: LazyBox<Compaction>,
    pub subs: Subscriptions,
    pub(crate) searches: TimeSearches,
    pub(crate) links: Links,
    pub replicated: LazyBox<replicated::ReplicatedSubs>,
    pub(crate) requests: StorageRequests,
    /// Calls that wait for the topic to open; once it is ready, consumers that wait for a later step (`subscribe` I3).
    pub(crate) waiters: Vec<TopicCall>,
    /// During a switchover, when the remaining consumers are redirected.
    pub(crate) drain_until: Option<Mono>,
    pub(crate) backlog: LazyBox<backlog::BacklogGuard>,
    pub admin: LazyBox<admin::AdminPending>,
    pub meters: TopicMeters,
    pub account: Box<account::Account>,
    pub(crate) outflow: LazyBox<Outflow>,
    stats_requests: LazyBox<backlog_age::StatsRequests>,
    pub(crate) publish_rate: LazyBox<PublishRateSample>,
    pub(crate) rng: Rng,
    /// Whether the topic is among those that may keep spare buffer capacity (`Topics` I4).
    pub has_spare_capacity: bool,
}

untouched!(Compaction);
untouched!(PublishRateSample);
untouched!(backlog::BacklogGuard);
untouched!(replicated::ReplicatedSubs);
untouched!(admin::AdminPending);

impl Topic {
    pub fn is_ready(&self) -> bool {
        matches!(self.phase, Phase::Ready)
    }

    pub fn is_gone(&self) -> bool {
        matches!(self.phase, Phase::Gone { .. })
    }

    /// The partition index; −1 for a non-partitioned topic.
    pub(crate) fn partition(&self) -> i32 {
        self.name.partition().and_then(|index| i32::try_from(index).ok()).unwrap_or(-1)
    }

    /// Runs `act` on one subscription with its environment; `None` if it does not exist.
    pub fn with_sub<R>(
        &mut self,
        id: SubId,
        env: &mut TopicEnv<'_>,
        act: impl FnOnce(&mut Subscription, &mut Env<'_>) -> R,
    ) -> Option<R> {
        let partition = self.partition();
        let sub = self.subs.by_id.get_mut(&id)?;
        let rate = self.settings.rate_of_subscription(sub.name());
        let mut published = PublishRates::default();
        if self.settings.has_relative_rate(rate) {
            published = self.publish_rate.at(env.now.mono, &self.meters);
            self.settings.apply_relative_rate(self.slot, published, env.limits);
        }
        let mut own = sub.take_limiter(env.now.mono, rate.rate_above(published));
        let mut limit = SubscriptionDispatch {
            topic: env.limits.dispatch(self.slot),
            own: own.as_deref_mut(),
            was_throttled: false,
        };
        let mut sub_env = Env {
            now: env.now,
            ledger: &mut self.ledger,
            ledger_fx: &mut self.ledger_fx,
            out: &mut *env.out,
            requests: &mut self.requests,
            limit: if sub.is_backup() { &mut Unlimited } else { &mut limit },
            outflow: &mut self.outflow,
            regions: &env.core.region_names,
            compaction_cursor: self.compaction.cursor(),
            partition,
            traced: env.core.options.traces.then(|| (&self.name, sub.name().clone())),
        };
        let before = sub.consumer_count();
        let done = act(sub, &mut sub_env);
        let has_unread = |next| self.ledger.entries_after(self.ledger.previous_position(next)) > 0;
        if limit.was_throttled && sub.read_position().is_some_and(has_unread) {
            let until = own.as_ref().map(|own| own.wait_until(env.now.mono));
            env.limits.record_dispatch_throttled(env.now, self.slot, &self.name, until);
        }
        sub.restore_limiter(own);
        if let Some(warning) = sub.take_ack_warning(env.now.mono, &self.ledger) {
            let text = format!("subscription '{}' of topic {} {warning}", sub.name(), self.name);
            env.out.effect(api::io::BrokerEffect::Alarm { text });
        }
        if sub.is_replicated() {
            self.replicated.active.insert(id);
        }
        self.subs.index.update(sub, before);
        let has_yielded = sub.next_deadline() == Some(env.now.mono);
        env.out.work.add(if has_yielded { CALL_ENTRIES_MAX.into() } else { SUBSCRIPTION_UNITS });
        if sub.consumer_count() < before {
            self.takeovers.record_departure();
        }
        Some(done)
    }

    /// Frees memory that only a busy topic needs, and the cache if there are no consumers or links.
    pub fn shrink(&mut self) {
        if self.links.out.is_empty() && self.subs.index.consumers() == 0 {
            self.ledger.evict_to(0);
        }
        self.ledger.shrink();
        self.publishing.shrink();
        self.outflow.if_used().into_iter().for_each(|outflow| outflow.prune(&self.ledger));
        self.subs.by_id.values_mut().for_each(Subscription::shrink);
        if self.subs.index.is_empty() {
            self.subs.index = LazyBox::default();
        }
        if self.subs.creating.is_empty() {
            self.subs.creating = LazyBox::default();
        }
    }

    /// Closes all producers and consumers; their clients repeat the lookup.
    pub(crate) fn disconnect_all(&mut self, env: &mut TopicEnv<'_>) {
        self.disconnect_producers(env);
        self.disconnect_consumers(env);
    }

    pub(crate) fn disconnect_producers(&mut self, env: &mut TopicEnv<'_>) {
        for key in self.producers.take_all() {
            self.send_close_producer(key, env);
        }
        self.disconnect_waiting_producers(env);
    }

    pub(crate) fn disconnect_waiting_producers(&mut self, env: &mut TopicEnv<'_>) {
        for spec in self.producers.take_waiting() {
            self.send_close_producer(spec.key, env);
        }
    }

    fn disconnect_consumers(&mut self, env: &mut TopicEnv<'_>) {
        if self.is_ready() {
            for call in std::mem::take(&mut self.waiters) {
                call.reject(ErrorCode::NotReady, "the topic is closing; look it up again", env.out);
            }
        }
        let subs: Vec<SubId> = self.subs.index.connected().collect();
        for id in subs {
            self.with_sub(id, env, |sub, sub_env| sub.disconnect_all(sub_env));
        }
        // Their cursors may still become durable, and these consumers would then join a closing topic without being notified.
        for creating in self.subs.creating.if_used().into_iter().flat_map(PendingSubscriptions::iter_mut) {
            creating.reject_waiting(ErrorCode::NotReady, "the topic is closing; look it up again", env.out);
        }
        self.reject_forwarded("the topic is closing; look it up again", env.out);
        self.end_takeovers(env);
    }

    pub(crate) fn send_close_producer(&mut self, key: api::client::ProducerKey, env: &mut TopicEnv<'_>) {
        env.out.emit(key.conn, ClientEvent::ProducerClosed { producer_id: key.producer_id });
        env.out.notify(TopicEvent::ProducerGone { conn: key.conn, producer_id: key.producer_id });
    }

    /// Ends the topic after an unrecoverable error. Clients reconnect, which reopens it from its log.
    pub fn abort(&mut self, reason: String, env: &mut TopicEnv<'_>) {
        if self.is_gone() {
            return;
        }
        self.handle_adds_unknown(env);
        self.disconnect_all(env);
        self.links.stop(&reason, env.out);
        self.end(ErrorCode::NotReady, reason, env);
    }

    /// Enters Gone and rejects all waiting requests.
    pub(crate) fn end(&mut self, code: ErrorCode, reason: String, env: &mut TopicEnv<'_>) {
        for call in std::mem::take(&mut self.waiters) {
            call.reject(code, &reason, env.out);
        }
        self.admin.fail_all(&reason, env.out);
        for creating in
            std::mem::take(&mut self.subs.creating).if_used().into_iter().flat_map(PendingSubscriptions::iter_mut)
        {
            creating.reject_waiting(code, &reason, env.out);
        }
        self.fail_expiries(&reason, env);
        self.fail_collecting(&reason, env);
        self.reject_forwarded(&reason, env.out);
        self.expire_age_requests(Mono(u64::MAX), env);
        self.forget_receipts(|_| true, env);
        self.phase = Phase::Gone { code, reason };
        self.ledger_fx.take(); // I2
        env.out.notify(TopicEvent::TopicChanged { slot: self.slot });
    }

    /// Starts a graceful close: consumers are closed at once, and the log finishes pending adds. Producers are closed after their
    /// last receipts, so that they do not resend stored messages.
    pub fn begin_close(&mut self, env: &mut TopicEnv<'_>) {
        match self.phase {
            Phase::Ready => {
                self.disconnect_waiting_producers(env);
                self.disconnect_consumers(env);
                if !self.wait_for_receipts(env) {
                    self.close_log(env);
                }
            }
            Phase::Opening(_) => self.abort("the topic is unloaded".to_owned(), env),
            Phase::Closing | Phase::Deleting | Phase::Gone { .. } => (),
        }
    }

    fn close_log(&mut self, env: &mut TopicEnv<'_>) {
        self.save_link_cursors(env);
        self.links.stop("the topic is unloaded", env.out);
        self.phase = Phase::Closing;
        self.ledger.begin_close(&mut self.ledger_fx);
        // A log with pending adds bypasses the close limiter: it may wait for bookies and would block other topics.
        if self.ledger.pending_adds() > 0 || env.close_limiter.try_begin(self.slot) {
            self.handle_close_permit(env);
        }
    }

    pub fn handle_close_permit(&mut self, env: &mut TopicEnv<'_>) {
        if matches!(self.phase, Phase::Closing) {
            self.ledger.close(env.now, &mut self.ledger_fx);
        }
    }
}
