//! Creation of durable subscriptions: the start position is resolved, then the cursor is made durable.
//!
//! **Out of scope**  Serving the consumers that wait for it (`subscribe`).
//!
//! **Tests**  `region/broker/src/topic_tests/scale.rs`.

use crate::TopicEnv;
use crate::call::reply::fail;
use crate::call::spec::{SubscribeSpec, reject_consumer};
use crate::log::requests::Requester;
use crate::log::{COMPACTION_CURSOR, TopicLog};
use crate::subscriptions::Subscriptions;
use crate::subscriptions::time_search::{SearchOutcome, SearchPurpose, StartTarget};
use api::admin_command::{FailureKind, StartAt};
use api::client::{ConsumerKey, Durability};
use api::event::{BrokerError, ErrorCode, Limit};
use api::io::AdminId;
use api::properties::{COMPACTED_POSITION, EPOCH_START, REPLICATED, UNCONFIRMED, is_internal_property};
use base::{Position, RegionName, SubscriptionName, untouched};
use context::outbox::Outbox;
use link::cursors::{Epoch, EpochState};
use managed::{CursorId, CursorKind};
use std::collections::BTreeMap;
use subscription::env::SubId;
use subscription::{FreedAcks, Subscription};
use tenancy::accounts::Growth;

/// Subscriptions that are being created, by id and by name.
#[derive(Debug, Default)]
pub struct PendingSubscriptions {
    by_id: BTreeMap<SubId, PendingSubscription>,
    by_name: BTreeMap<SubscriptionName, SubId>,
}

untouched!(PendingSubscriptions);

impl PendingSubscriptions {
    pub(crate) fn len(&self) -> usize {
        self.by_id.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    pub(crate) fn insert(&mut self, id: SubId, creating: PendingSubscription) {
        self.by_name.insert(creating.name.clone(), id);
        self.by_id.insert(id, creating);
    }

    pub(crate) fn remove(&mut self, id: SubId) -> Option<PendingSubscription> {
        let creating = self.by_id.remove(&id)?;
        self.by_name.remove(&creating.name);
        Some(creating)
    }

    pub(crate) fn is_created_by(&self, id: SubId, ctx: u64) -> bool {
        self.by_id.get(&id).is_some_and(|creating| creating.ctx == ctx)
    }

    pub(crate) fn contains(&self, name: &SubscriptionName) -> bool {
        self.by_name.contains_key(name)
    }

    pub(crate) fn named(&mut self, name: &SubscriptionName) -> Option<&mut PendingSubscription> {
        self.by_id.get_mut(self.by_name.get(name)?)
    }

    pub(crate) fn iter_mut(&mut self) -> impl Iterator<Item = &mut PendingSubscription> {
        self.by_id.values_mut()
    }
}

/// A subscription whose cursor is not durable yet, with its waiters.
#[derive(Debug)]
pub(crate) struct PendingSubscription {
    pub(crate) name: SubscriptionName,
    pub(crate) cursor: Option<CursorId>,
    ctx: u64,
    properties: BTreeMap<String, String>,
    pub(crate) waiting: Vec<CreationWaiter>,
}

#[derive(Debug)]
pub(crate) enum CreationWaiter {
    Consumer(Box<SubscribeSpec>),
    Admin(AdminId),
    Internal,
}

impl PendingSubscription {
    fn is_share_group(&self) -> bool {
        matches!(self.waiting.first(), Some(CreationWaiter::Consumer(spec)) if spec.consumer.options.is_share_consumer)
    }

    /// Rejects the waiters; the cursor is still created.
    pub(crate) fn reject_waiting(&mut self, code: ErrorCode, reason: &str, out: &mut Outbox) {
        for waiter in std::mem::take(&mut self.waiting) {
            waiter.reject(code, reason, out);
        }
    }
}

impl CreationWaiter {
    pub(crate) fn is_consumer(&self, key: ConsumerKey) -> bool {
        matches!(self, Self::Consumer(spec) if spec.consumer.key == key)
    }

    pub(crate) fn reject(self, code: ErrorCode, reason: &str, out: &mut Outbox) {
        match self {
            Self::Consumer(spec) => reject_consumer(&spec.consumer, code, reason, out),
            Self::Admin(id) => fail(out, id, code.into(), reason),
            Self::Internal => (),
        }
    }
}

pub(crate) fn set_unconfirmed<'a>(properties: &mut BTreeMap<String, String>, regions: impl Iterator<Item = &'a str>) {
    let list = regions.collect::<Vec<_>>().join(",");
    if !list.is_empty() {
        properties.insert(UNCONFIRMED.to_owned(), list);
    }
}

impl Subscriptions {
    /// Creates a durable subscription at the earliest message unless it exists (dead letter and retry topics).
    pub(crate) fn ensure_subscription(
        &mut self,
        name: String,
        log: &mut TopicLog,
        env: &mut TopicEnv<'_>,
    ) -> Result<(), String> {
        let name = SubscriptionName::parse(&name).map_err(|error| error.to_string())?;
        if !log.settings().policies.auto_subscription_creation {
            return Err(format!("subscription {name} cannot be created: automatic creation is off in this namespace"));
        }
        if !self.has_subscription(&name) {
            env.core.check_growth(env.now.mono, log.name(), Growth::Memory)?;
            self.create_subscription(name, StartAt::Earliest, BTreeMap::new(), CreationWaiter::Internal, log, env);
        }
        Ok(())
    }

    pub(crate) fn check_new_subscription(
        &self,
        name: &SubscriptionName,
        durability: Durability,
        may_create: bool,
        log: &TopicLog,
        env: &TopicEnv<'_>,
    ) -> Result<(), BrokerError> {
        if name.as_str() == COMPACTION_CURSOR {
            return Err((
                ErrorCode::NotAllowed,
                format!("{COMPACTION_CURSOR} belongs to the topic's compaction; use another name"),
            ));
        }
        self.check_subscription_limit(durability, log, env)?;
        if durability == Durability::Durable && !(may_create && log.settings().policies.auto_subscription_creation) {
            let rule = if may_create { "automatic creation is off" } else { "this client joins only one that exists" };
            let text =
                format!("subscription {name} does not exist on topic {} and {rule}; create it first", log.name());
            return Err((ErrorCode::SubscriptionNotFound, text));
        }
        Ok(())
    }

    fn check_subscription_limit(
        &self,
        durability: Durability,
        log: &TopicLog,
        env: &TopicEnv<'_>,
    ) -> Result<(), BrokerError> {
        // A reader ends with its consumer, and a topic that was admitted must be readable.
        if durability == Durability::Durable && self.by_id.len() + self.creating.len() > 0 {
            env.core
                .check_growth(env.now.mono, log.name(), Growth::Memory)
                .map_err(|text| (ErrorCode::NotAllowed, text))?;
        }
        let limit = log.settings().policies.limits.subscriptions_per_topic;
        let count = self.by_id.len() + self.creating.len();
        if self.is_at_limit(limit, count) {
            let text = format!("topic {} has reached its limit of {} subscriptions", log.name(), limit.unwrap_or(0));
            return Err((ErrorCode::LimitReached(Limit::Subscriptions), text));
        }
        Ok(())
    }

    pub(crate) fn create_subscription(
        &mut self,
        name: SubscriptionName,
        start: StartAt,
        properties: BTreeMap<String, String>,
        waiter: CreationWaiter,
        log: &mut TopicLog,
        env: &mut TopicEnv<'_>,
    ) {
        let id = self.fresh_id();
        let creating = PendingSubscription { name, cursor: None, ctx: 0, properties, waiting: vec![waiter] };
        self.creating.or_default().insert(id, creating);
        match start {
            StartAt::Time(ms) => {
                if let Some((outcome, _)) =
                    self.search_time(ms, SearchPurpose::Start(StartTarget::Create(id)), log, env)
                {
                    self.create_at_found(id, outcome, log, env);
                }
            }
            start => self.create_cursor(id, log.mark_delete_for(start), log, env),
        }
    }

    /// Creates a subscription at the position of another cursor of this log.
    pub(crate) fn create_after(
        &mut self,
        name: SubscriptionName,
        mark_delete: Position,
        properties: BTreeMap<String, String>,
        log: &mut TopicLog,
        env: &mut TopicEnv<'_>,
    ) {
        let id = self.fresh_id();
        let creating = PendingSubscription { name, cursor: None, ctx: 0, properties, waiting: Vec::new() };
        self.creating.or_default().insert(id, creating);
        self.create_cursor(id, mark_delete, log, env);
    }

    fn create_cursor(&mut self, id: SubId, mark_delete: Position, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        let Some(mut creating) = self.creating.or_default().remove(id) else { return };
        let name = creating.name.as_str();
        let mut properties = std::mem::take(&mut creating.properties);
        init_cursor_properties(name, mark_delete, &mut properties, log);
        // The service of a region that lacked this subscription began without a state, and merges the lost one.
        if let Some(term) =
            env.core.mqtt_failover_term(log.name()).filter(|_| tenancy::service::Shard::is_subscription(name))
        {
            properties.insert(api::properties::PRIMARY_TERM.to_owned(), term);
        }
        if let Some(freed) = FreedAcks::after(mark_delete, CursorKind::Durable, log.compacted()) {
            properties.insert(COMPACTED_POSITION.to_owned(), freed.to_text());
        }
        let (cursor, ctx) = log.create_cursor(Requester::Subscription(id), env.now, name, mark_delete, properties);
        self.creating.or_default().insert(id, PendingSubscription { ctx, cursor: Some(cursor), ..creating });
    }

    /// Drops a consumer that closed while it waited for its cursor; the subscription is still created.
    pub(crate) fn forget_creating(&mut self, name: &SubscriptionName, key: ConsumerKey) {
        if let Some(creating) = self.creating.if_used().and_then(|all| all.named(name)) {
            creating.waiting.retain(|waiter| !waiter.is_consumer(key));
        }
    }

    /// Whether a subscription of this name exists or is being created.
    pub(crate) fn has_subscription(&self, name: &SubscriptionName) -> bool {
        self.by_name.contains_key(name) || self.creating.contains(name)
    }

    /// Creates a subscription for an admin request.
    pub(crate) fn admin_create_subscription(
        &mut self,
        id: AdminId,
        name: SubscriptionName,
        start: StartAt,
        mut properties: BTreeMap<String, String>,
        log: &mut TopicLog,
        env: &mut TopicEnv<'_>,
    ) {
        properties.retain(|name, _| !is_internal_property(name));
        if self.has_subscription(&name) || name.as_str() == COMPACTION_CURSOR {
            let reason = format!("subscription {name} exists already on topic {}", log.name());
            return fail(env.out, id, FailureKind::AlreadyExists, reason);
        }
        if let Err((_, text)) = self.check_subscription_limit(Durability::Durable, log, env) {
            return CreationWaiter::Admin(id).reject(ErrorCode::TooMany, &text, env.out);
        }
        self.create_subscription(name, start, properties, CreationWaiter::Admin(id), log, env);
    }

    pub(crate) fn create_at_found(
        &mut self,
        id: SubId,
        outcome: SearchOutcome,
        log: &mut TopicLog,
        env: &mut TopicEnv<'_>,
    ) {
        let is_share_group = self.creating.by_id.get(&id).is_some_and(PendingSubscription::is_share_group);
        let checked = outcome.map_err(|text| (ErrorCode::Storage, text)).and_then(|found| match found {
            Some(first) if is_share_group => log.check_share_start(StartAt::Position(first)).map(|()| found),
            _ => Ok(found),
        });
        match checked {
            Ok(found) => self.create_cursor(id, log.mark_delete_for_found(found), log, env),
            Err((code, text)) => {
                if let Some(mut creating) = self.creating.or_default().remove(id) {
                    creating.reject_waiting(code, &text, env.out);
                }
            }
        }
    }
}

pub(crate) fn make_subscription(
    id: SubId,
    name: SubscriptionName,
    cursor: CursorId,
    durability: Durability,
    log: &TopicLog,
) -> Subscription {
    let mut sub = Subscription::new(id, name, cursor, durability, log.settings().subscription_options());
    sub.acks.restore_freed(log.ledger().cursor(cursor).and_then(|cursor| FreedAcks::of(cursor.properties())));
    if log.is_terminated_durably() {
        sub.mark_terminated();
    }
    sub
}

/// Completes the properties of a cursor that is created at `mark_delete`, unless another region has supplied them.
fn init_cursor_properties(
    name: &str,
    mark_delete: Position,
    properties: &mut BTreeMap<String, String>,
    log: &TopicLog,
) {
    if log.copy_role().is_some() {
        properties.insert(api::properties::CREATED_AFTER.to_owned(), mark_delete.to_string());
        return;
    }
    let generation = log.state().tombstones.next_generation(name);
    if properties.contains_key(EPOCH_START) || (generation == 0 && log.settings().remote_regions.is_empty()) {
        return;
    }
    let base = log.state().origin_index.floors(mark_delete);
    let epoch_state = EpochState { epoch: Epoch::first_of(generation), start: base.clone(), base };
    properties.insert(EPOCH_START.to_owned(), epoch_state.to_text());
    if properties.contains_key(REPLICATED) || log.settings().policies.replicate_subscription_state == Some(true) {
        mark_unconfirmed(properties, log);
    }
}

/// Replication of a subscription begins: no other region has confirmed it yet.
pub(crate) fn mark_unconfirmed(properties: &mut BTreeMap<String, String>, log: &TopicLog) {
    if log.copy_role().is_none() {
        set_unconfirmed(properties, log.settings().remote_regions.iter().map(RegionName::as_str));
    }
}
