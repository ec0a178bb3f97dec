//! Subscribe path: resolving the start position, creating the cursor, and adding the consumer to the subscription.
//!
//! **States**  (by time: search →) cursor being created → subscription exists → consumer added.
//!
//! **Invariants**
//! - I1  a durable subscription responds with Success only after its cursor is durable.
//! - I2  consumers that arrive while the cursor is being created wait for it and are served in order.
//! - I3  consumers beyond a step's budget join in later steps, in order: all consumers of a topic reconnect at once when it
//!   moves.

use crate::call::TopicCall;
use crate::compaction::COMPACTION_CURSOR;
use crate::takeover::{Conflict, ConnSet};
use crate::time_search::SearchPurpose;
use crate::{Topic, TopicEnv};
use api::admin_command::{AdminFailure, AdminReply, FailureKind, StartAt};
use api::client::{ConsumerKey, ConsumerSpec, Durability, SubType};
use api::event::{BrokerError, ClientEvent, ErrorCode};
use api::io::{AdminId, BrokerEffect};
use api::properties::{is_internal_property, mark_replicated};
use api::request::ONLY_EXISTING;
use base::{ErrorClass, Position, SubscriptionName};
use context::outbox::{Outbox, TopicEvent};
use context::work::{HANDLE_UNITS, SUBSCRIPTION_UNITS};
use managed::{AckSet, CursorError, CursorId};
use std::collections::BTreeMap;
use subscription::env::SubId;
use subscription::{MoveReply, Subscription};

/// The parameters of a subscribe request.
#[derive(Clone, Debug)]
pub struct SubscribeSpec {
    pub name: SubscriptionName,
    pub durability: Durability,
    pub consumer: ConsumerSpec,
    /// Where a new subscription starts.
    pub start: StartAt,
    pub properties: BTreeMap<String, String>,
    /// Whether acknowledgements are replicated to other regions.
    pub replicated: bool,
}

/// A subscription whose cursor is not durable yet, with its waiters.
#[derive(Debug)]
pub struct PendingSubscription {
    pub(super) name: SubscriptionName,
    cursor: Option<CursorId>,
    ctx: u64,
    properties: BTreeMap<String, String>,
    waiting: Vec<CreationWaiter>,
}

#[derive(Debug)]
enum CreationWaiter {
    Consumer(Box<SubscribeSpec>),
    Admin(AdminId),
    Internal,
}

impl PendingSubscription {
    pub(crate) fn reject(mut self, code: ErrorCode, reason: &str, out: &mut Outbox) {
        self.reject_waiting(code, reason, out);
    }

    /// Rejects the waiters; the cursor is still created.
    pub(crate) fn reject_waiting(&mut self, code: ErrorCode, reason: &str, out: &mut Outbox) {
        for waiter in std::mem::take(&mut self.waiting) {
            waiter.reject(code, reason, out);
        }
    }
}

impl CreationWaiter {
    fn reject(self, code: ErrorCode, reason: &str, out: &mut Outbox) {
        match self {
            Self::Consumer(spec) => reject_consumer(&spec.consumer, code, reason, out),
            Self::Admin(id) => {
                let kind = crate::call::failure_kind(code);
                out.effect(BrokerEffect::Admin { id, reply: AdminReply::Failed(AdminFailure::new(kind, reason)) });
            }
            Self::Internal => (),
        }
    }
}

/// The operation that waits for a start position found by time.
#[derive(Debug)]
pub enum StartTarget {
    /// The creation of this subscription.
    Create(SubId),
    /// A volatile subscription's first consumer.
    Volatile(Box<SubscribeSpec>),
    Reset {
        sub: SubId,
        reply: MoveReply,
    },
}

pub fn reject_consumer(consumer: &ConsumerSpec, code: ErrorCode, text: &str, out: &mut Outbox) {
    let ConsumerKey { conn, consumer_id } = consumer.key;
    out.emit(conn, consumer.rejection(code, text));
    out.notify(TopicEvent::ConsumerGone { conn, consumer_id });
}

impl Topic {
    /// Serves a consumer in this step if the budget allows it and no other consumer waits (I3).
    pub(super) fn admit_consumer(&mut self, spec: Box<SubscribeSpec>, env: &mut TopicEnv<'_>) {
        if self.waiters.is_empty() && !env.out.work.is_spent() {
            return self.handle_subscribe(*spec, &ConnSet::new(), env);
        }
        self.waiters.push(TopicCall::Subscribe(spec));
        self.subs.index.joins_due.get_or_insert(env.now.mono);
    }

    /// Serves at least one waiting consumer, and more while the step's budget lasts.
    pub(super) fn continue_joining(&mut self, env: &mut TopicEnv<'_>) {
        if self.subs.index.if_used().and_then(|index| index.joins_due.take()).is_none() {
            return;
        }
        let mut waiting = std::mem::take(&mut self.waiters).into_iter();
        for call in waiting.by_ref() {
            match call {
                TopicCall::Subscribe(spec) if self.is_ready() && !self.publishing.is_closing() => {
                    env.out.work.add(SUBSCRIPTION_UNITS);
                    self.handle_subscribe(*spec, &ConnSet::new(), env);
                }
                refused => self.handle_call(refused, env),
            }
            if env.out.work.is_spent() && self.is_ready() {
                break;
            }
        }
        self.waiters.extend(waiting);
        self.subs.index.joins_due = (!self.waiters.is_empty()).then_some(env.now.mono);
    }

    /// Handles a subscribe request.
    pub fn handle_subscribe(&mut self, spec: SubscribeSpec, probed: &ConnSet, env: &mut TopicEnv<'_>) {
        if self.redirect_new_consumer(&spec, env) {
            return;
        }
        if let Some(id) = self.subs.by_name.get(&spec.name).copied() {
            if spec.replicated {
                self.request_replication(id, env);
            }
            return self.add_consumer(id, spec, probed, env);
        }
        if let Some(creating) = self.subs.creating.if_used().and_then(|all| all.named(&spec.name)) {
            creating.waiting.push(CreationWaiter::Consumer(Box::new(spec))); // I2
            return;
        }
        let may_create = !spec.consumer.metadata.contains_key(ONLY_EXISTING);
        if !spec.consumer.is_backup
            && let Err((code, text)) = self.check_new_subscription(&spec.name, spec.durability, may_create)
        {
            return reject_consumer(&spec.consumer, code, &text, env.out);
        }
        match spec.durability {
            Durability::Durable => {
                let (name, start, mut properties) = (spec.name.clone(), spec.start, spec.properties.clone());
                if spec.replicated {
                    mark_replicated(&mut properties);
                }
                self.create_subscription(name, start, properties, CreationWaiter::Consumer(Box::new(spec)), env);
            }
            Durability::NonDurable => match spec.start {
                StartAt::Time(ms) => {
                    self.search_time(ms, SearchPurpose::Start(StartTarget::Volatile(Box::new(spec))), env)
                }
                start => {
                    let position = self.mark_delete_for(start);
                    self.add_volatile(spec, position, env);
                }
            },
        }
    }

    pub(super) fn check_new_subscription(
        &self,
        name: &SubscriptionName,
        durability: Durability,
        may_create: bool,
    ) -> Result<(), BrokerError> {
        if name.as_str() == COMPACTION_CURSOR {
            return Err((
                ErrorCode::NotAllowed,
                format!("{COMPACTION_CURSOR} belongs to the topic's compaction; use another name"),
            ));
        }
        self.check_subscription_limit()?;
        if durability == Durability::Durable && !(may_create && self.settings.policies.auto_subscription_creation) {
            let rule = if may_create { "automatic creation is off" } else { "this client joins only one that exists" };
            let text = format!("subscription {name} does not exist on topic {} and {rule}; create it first", self.name);
            return Err((ErrorCode::SubscriptionNotFound, text));
        }
        Ok(())
    }

    fn check_subscription_limit(&self) -> Result<(), BrokerError> {
        let limit = self.settings.policies.limits.subscriptions_per_topic;
        let count = self.subs.by_id.len() + self.subs.creating.len();
        if self.is_at_limit(limit, count) {
            let text = format!("topic {} has reached its limit of {} subscriptions", self.name, limit.unwrap_or(0));
            return Err((ErrorCode::NotAllowed, text));
        }
        Ok(())
    }

    /// Whether `count` subscriptions or consumers reach a limit. Those of backups, one of each, do not count.
    fn is_at_limit(&self, limit: Option<u32>, count: usize) -> bool {
        let backups = || self.subs.connected().filter(|sub| sub.is_backup()).count();
        limit.is_some_and(|max| count >= max as usize && count - backups() >= max as usize)
    }

    /// The mark-delete that makes `start` the next entry read. A time must be searched for instead.
    pub(crate) fn mark_delete_for(&self, start: StartAt) -> Position {
        let start = self.local_start(start);
        let first = self.ledger.previous_position(self.ledger.first_position());
        let last = self.ledger.last_confirmed();
        let wanted = match start {
            StartAt::Earliest => first,
            StartAt::Latest | StartAt::Time(_) => last,
            StartAt::Position(position) if position == Position::EARLIEST => first,
            StartAt::Position(position) if position >= Position::LATEST => last,
            StartAt::Position(position) => self.ledger.previous_position(position),
            StartAt::After(position) => position,
        };
        wanted.clamp(first, last.max(first))
    }

    fn create_subscription(
        &mut self,
        name: SubscriptionName,
        start: StartAt,
        properties: BTreeMap<String, String>,
        waiter: CreationWaiter,
        env: &mut TopicEnv<'_>,
    ) {
        let id = self.subs.fresh_id();
        let creating = PendingSubscription { name, cursor: None, ctx: 0, properties, waiting: vec![waiter] };
        self.subs.creating.insert(id, creating);
        match start {
            StartAt::Time(ms) => self.search_time(ms, SearchPurpose::Start(StartTarget::Create(id)), env),
            start => self.create_cursor(id, self.mark_delete_for(start), env),
        }
    }

    fn create_cursor(&mut self, id: SubId, mark_delete: Position, env: &mut TopicEnv<'_>) {
        let ctx = self.requests.context(id);
        let Some(mut creating) = self.subs.creating.remove(id) else { return };
        let (name, mut properties) = (creating.name.as_str(), std::mem::take(&mut creating.properties));
        self.init_cursor_properties(name, mark_delete, &mut properties);
        let cursor = self.ledger.create_cursor(env.now, name, mark_delete, properties, ctx, &mut self.ledger_fx);
        self.subs.creating.insert(id, PendingSubscription { ctx, cursor: Some(cursor), ..creating });
    }

    /// The outcome of a cursor's creation; false when `id` is not being created.
    pub(crate) fn handle_created(
        &mut self,
        id: SubId,
        ctx: u64,
        result: &Result<(), CursorError>,
        env: &mut TopicEnv<'_>,
    ) -> bool {
        if self.subs.creating.get(id).is_none_or(|creating| creating.ctx != ctx) {
            return false;
        }
        let Some(creating) = self.subs.creating.remove(id) else { return false };
        match (result, creating.cursor) {
            (Ok(()), Some(cursor)) => {
                // I1
                let sub = self.make_subscription(id, creating.name.clone(), cursor, Durability::Durable);
                self.subs.insert(sub);
                self.refresh_replicated(id, env);
                let mut deferred = Vec::new();
                for (nth, waiter) in creating.waiting.into_iter().enumerate() {
                    match waiter {
                        CreationWaiter::Consumer(spec) if nth > 0 && env.out.work.is_spent() && self.is_ready() => {
                            deferred.push(TopicCall::Subscribe(spec));
                        }
                        CreationWaiter::Consumer(spec) => self.add_consumer(id, *spec, &ConnSet::new(), env),
                        CreationWaiter::Admin(admin) => {
                            env.out.effect(BrokerEffect::Admin { id: admin, reply: AdminReply::Done });
                        }
                        CreationWaiter::Internal => (),
                    }
                }
                if !deferred.is_empty() {
                    self.waiters.splice(..0, deferred); // I3
                    self.subs.index.joins_due.get_or_insert(env.now.mono);
                }
            }
            (Err(error), _) => {
                let is_transient = matches!(error.class(), ErrorClass::Retry { .. });
                creating.reject(
                    if is_transient { ErrorCode::NotReady } else { ErrorCode::Storage },
                    &error.to_string(),
                    env.out,
                );
            }
            (Ok(()), None) => creating.reject(ErrorCode::Failed, "the cursor was never created", env.out),
        }
        true
    }

    /// Drops a consumer that closed while it waited for its cursor; the subscription is still created.
    pub(crate) fn forget_creating(&mut self, name: &SubscriptionName, key: ConsumerKey) {
        if let Some(creating) = self.subs.creating.if_used().and_then(|all| all.named(name)) {
            creating.waiting.retain(|waiter| match waiter {
                CreationWaiter::Consumer(spec) => spec.consumer.key != key,
                CreationWaiter::Admin(_) | CreationWaiter::Internal => true,
            });
        }
    }

    fn add_volatile(&mut self, spec: SubscribeSpec, mark_delete: Position, env: &mut TopicEnv<'_>) {
        let id = self.subs.fresh_id();
        let properties = spec.properties.clone();
        let cursor = self.ledger.create_volatile_cursor(spec.name.as_str(), mark_delete, properties);
        let sub = self.make_subscription(id, spec.name.clone(), cursor, Durability::NonDurable);
        self.subs.insert(sub);
        self.continue_ids_above(id, spec.start, env);
        self.keep_start_id(id, spec.start, mark_delete);
        self.add_consumer(id, spec, &ConnSet::new(), env);
        self.drop_volatile_if_idle(id, env);
    }

    fn add_consumer(&mut self, id: SubId, spec: SubscribeSpec, probed: &ConnSet, env: &mut TopicEnv<'_>) {
        if let Err((code, text)) = self.check_consumer(id, &spec, env) {
            return reject_consumer(&spec.consumer, code, &text, env.out);
        }
        self.store_served_property(id, &spec, env);
        self.claim_ids_for(id, spec.consumer.sub_type, env);
        if spec.consumer.sub_type == SubType::KeyShared {
            env.out.work.add(HANDLE_UNITS);
        }
        let consumer = spec.consumer.clone();
        let added = self.with_sub(id, env, |sub, sub_env| {
            let result = sub.add_consumer(consumer, sub_env);
            if result.is_ok() {
                sub_env.out.emit(spec.consumer.key.conn, ClientEvent::Success { request_id: spec.consumer.request_id });
                sub.after_added(sub_env);
            }
            result
        });
        match added {
            Some(Ok(())) => (),
            Some(Err(error)) => {
                let keys = self.subs.by_id.get(&id).map(|sub| sub.conflicting_consumers(&spec.consumer, &error));
                let holders = keys.into_iter().flatten().map(|key| key.conn).collect();
                let busy = Conflict { code: error.code, text: error.message, holders };
                self.try_takeover(TopicCall::Subscribe(Box::new(spec)), busy, probed, env);
            }
            None => reject_consumer(&spec.consumer, ErrorCode::NotReady, "the subscription is gone", env.out),
        }
    }

    fn check_consumer(&self, id: SubId, spec: &SubscribeSpec, env: &TopicEnv<'_>) -> Result<(), BrokerError> {
        let Some(sub) = self.subs.by_id.get(&id) else {
            return Err((ErrorCode::NotReady, "the subscription is gone".to_owned()));
        };
        if !env.out.is_open(spec.consumer.key.conn) {
            return Err((ErrorCode::NotReady, "the connection is gone".to_owned()));
        }
        if sub.durability() != spec.durability {
            let text = format!("subscription {} exists and is {:?}; use another name", spec.name, sub.durability());
            return Err((ErrorCode::NotAllowed, text));
        }
        let limits = &self.settings.policies.limits;
        if !spec.consumer.is_backup && self.is_at_limit(limits.consumers_per_topic, self.subs.index.consumers()) {
            return Err((ErrorCode::ConsumerBusy, format!("topic {} has reached its limit of consumers", self.name)));
        }
        if limits.consumers_per_subscription.is_some_and(|max| sub.consumer_count() >= max as usize) {
            return Err((
                ErrorCode::ConsumerBusy,
                format!("subscription {} has reached its limit of consumers", spec.name),
            ));
        }
        Ok(())
    }

    /// Removes a consumer that closed or lost its connection.
    pub fn remove_consumer(&mut self, id: SubId, key: ConsumerKey, env: &mut TopicEnv<'_>) {
        self.with_sub(id, env, |sub, sub_env| sub.remove_consumer(key, sub_env));
        self.drop_volatile_if_idle(id, env);
    }

    /// A volatile subscription ends with its last consumer.
    pub(crate) fn drop_volatile_if_idle(&mut self, id: SubId, env: &mut TopicEnv<'_>) {
        let sub = self.subs.by_id.get(&id);
        if sub.is_some_and(|sub| sub.durability() == Durability::NonDurable && sub.is_abandoned(env.now.mono)) {
            self.remove_subscription(id, env);
        }
    }

    fn remove_subscription(&mut self, id: SubId, env: &mut TopicEnv<'_>) {
        self.with_sub(id, env, Subscription::end);
        if let Some(sub) = self.subs.remove(id) {
            self.meters.retain_sent(&sub.traffic(env.now.mono));
            let ctx = self.requests.context(SubId(0));
            self.ledger.delete_cursor(env.now, sub.cursor(), ctx, &mut self.ledger_fx);
        }
    }

    /// Creates a durable subscription for another region unless it is being created.
    pub(crate) fn create_subscription_as(
        &mut self,
        name: SubscriptionName,
        start: StartAt,
        properties: BTreeMap<String, String>,
        env: &mut TopicEnv<'_>,
    ) {
        if !self.subs.creating.contains(&name) {
            self.create_subscription(name, start, properties, CreationWaiter::Internal, env);
        }
    }

    /// Creates a durable subscription at the earliest message unless it exists (dead letter and retry topics).
    pub(crate) fn create_subscription_if_absent(&mut self, name: SubscriptionName, env: &mut TopicEnv<'_>) {
        if !self.has_subscription(&name) {
            self.create_subscription(name, StartAt::Earliest, BTreeMap::new(), CreationWaiter::Internal, env);
        }
    }

    /// Whether a subscription of this name exists or is being created.
    pub(super) fn has_subscription(&self, name: &SubscriptionName) -> bool {
        self.subs.by_name.contains_key(name) || self.subs.creating.contains(name)
    }

    /// Creates a subscription for an admin request.
    pub(crate) fn admin_create_subscription(
        &mut self,
        id: AdminId,
        name: SubscriptionName,
        start: StartAt,
        mut properties: BTreeMap<String, String>,
        env: &mut TopicEnv<'_>,
    ) {
        properties.retain(|name, _| !is_internal_property(name));
        if self.has_subscription(&name) || name.as_str() == COMPACTION_CURSOR {
            let reason = format!("subscription {name} exists already on topic {}", self.name);
            let failure = AdminFailure::new(FailureKind::AlreadyExists, reason);
            return env.out.effect(BrokerEffect::Admin { id, reply: AdminReply::Failed(failure) });
        }
        if let Err((_, text)) = self.check_subscription_limit() {
            return CreationWaiter::Admin(id).reject(ErrorCode::TooMany, &text, env.out);
        }
        self.create_subscription(name, start, properties, CreationWaiter::Admin(id), env);
    }

    /// Resets a subscription's cursor, for a client's seek or an admin request.
    pub(crate) fn reset_subscription(
        &mut self,
        sub: SubId,
        start: StartAt,
        partial: Option<AckSet>,
        reply: MoveReply,
        env: &mut TopicEnv<'_>,
    ) {
        match start {
            StartAt::Time(ms) => self.search_time(ms, SearchPurpose::Start(StartTarget::Reset { sub, reply }), env),
            start => {
                let to = self.mark_delete_for(start);
                let partial = partial.filter(|_| self.named_start(start, to).is_some());
                self.record_reset(sub, to);
                self.with_sub(sub, env, |sub, sub_env| sub.begin_reset(to, partial, reply, sub_env));
            }
        }
    }

    /// Responds with an error if an operation could not start because the subscription was deleted meanwhile.
    pub(crate) fn fail_if_deleted(&self, started: Option<()>, reply: MoveReply, env: &mut TopicEnv<'_>) {
        if started.is_none() {
            let text = format!("the subscription was deleted meanwhile from topic {}", self.name);
            crate::admin::respond_move(reply, Err(text), env.out);
        }
    }

    /// Handles the result of a search by time; `None` means after the last entry.
    pub(crate) fn handle_start_found(
        &mut self,
        outcome: Result<Option<Position>, String>,
        start: StartTarget,
        env: &mut TopicEnv<'_>,
    ) {
        let outcome = outcome.map(|found| match found {
            Some(position) => self.mark_delete_for(StartAt::Position(position)),
            None => self.mark_delete_for(StartAt::Latest),
        });
        match (start, outcome) {
            (StartTarget::Create(id), Ok(position)) => self.create_cursor(id, position, env),
            (StartTarget::Create(id), Err(text)) => {
                if let Some(creating) = self.subs.creating.remove(id) {
                    creating.reject(ErrorCode::Storage, &text, env.out);
                }
            }
            (StartTarget::Volatile(spec), Ok(_)) if self.has_subscription(&spec.name) => {
                self.handle_subscribe(*spec, &ConnSet::new(), env); // Another request created it meanwhile.
            }
            (StartTarget::Volatile(spec), Ok(position)) => self.add_volatile(*spec, position, env),
            (StartTarget::Volatile(spec), Err(text)) => {
                reject_consumer(&spec.consumer, ErrorCode::Storage, &text, env.out);
            }
            (StartTarget::Reset { sub, reply }, Ok(to)) => {
                self.record_reset(sub, to);
                let started = self.with_sub(sub, env, |sub, sub_env| sub.begin_reset(to, None, reply, sub_env));
                self.fail_if_deleted(started, reply, env);
            }
            (StartTarget::Reset { reply, .. }, Err(text)) => crate::admin::respond_move(reply, Err(text), env.out),
        }
    }
}
