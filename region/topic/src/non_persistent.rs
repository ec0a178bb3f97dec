//! Non-persistent topic: dispatches from producers straight to consumers, without storage.
//!
//! For each subscription, a message goes to a consumer that can take it now, and is then discarded. Dropped messages are counted
//! by reason (`drops`). Sessions and the admin API use the same calls as for persistent topics (`topic::call::TopicCall`).
//!
//! **States**  Opening (the name is registered in the metadata store, so that every node lists it) → Ready → Deleting → Gone. A
//! topic that is unused for a minute is deleted.
//!
//! **Invariants**
//! - I1  the name is in the metadata store while the topic is Ready; at most [`WAITERS_MAX`] calls wait for that.
//!
//! **Out of scope**  Choosing the consumer (`subscription::non_persistent`), commands and permissions (`session`).
//!
//! **Tests**  `region/broker/src/topic_tests/non_persistent.rs`: whole brokers with clients.

pub mod admin;
mod backpressure;
pub mod consume;
pub mod links;
pub mod produce;
pub mod publish;
pub mod record;

pub use api::stats::drops::{DropReason, DropStats};

use crate::call::spec::send_close_producer;
use crate::call::takeover::{ConnSet, PendingTakeovers};
use crate::call::{ClientHandle, TopicCall, reply as answers};
use crate::log::meters::TopicMeters;
use crate::log::replay::CreateTopic;
use crate::publishing::producers::Producers;
use crate::settings::TopicSettings;
use crate::{TopicEnv, WAITERS_MAX};
use api::client::ProducerKey;
use api::event::ErrorCode;
use api::io::AdminId;
use api::stats::drops::DropCounters;
use base::{FixedMap, Mono, OwnerId, SubscriptionName, TopicName};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use subscription::NonPersistentSubscription;
use tenancy::accounts::{Charge, MemoryKind};

/// Idle time after which a topic is deleted, unless a policy overrides it.
const IDLE_MAX: Duration = Duration::from_secs(60);

/// Lifecycle state of a topic.
#[derive(Debug)]
pub enum Phase {
    /// The topic's record is being read or created.
    Opening(CreateTopic),
    Ready,
    /// The topic's record is being deleted.
    Deleting,
    /// Finished; the broker drops the topic. `code` tells waiting clients whether to retry.
    Gone {
        code: ErrorCode,
        reason: String,
    },
}

/// A loaded non-persistent topic.
pub struct NonPersistentTopic {
    pub(crate) slot: OwnerId,
    pub name: TopicName,
    phase: Phase,
    /// Sequence number of the last metadata request.
    seq: u64,
    pub settings: Arc<TopicSettings>,
    pub producers: Producers,
    pub(crate) takeovers: PendingTakeovers,
    pub subs: BTreeMap<SubscriptionName, NonPersistentSubscription>,
    waiters: Vec<TopicCall>,
    deleting: Vec<AdminId>,
    /// When the topic is deleted unless a client attaches.
    idle_until: Option<Mono>,
    created_ms: u64,
    pub(crate) meters: TopicMeters,
    /// Usage since the accountant last took it.
    pub usage: api::usage::Usage,
    drops: DropCounters,
    producer_drops: FixedMap<ProducerKey, DropCounters>,
    links: links::RemoteDrops,
    backpressure: backpressure::WaitBudget,
    memory: Charge,
}

impl NonPersistentTopic {
    /// Starts opening a topic.
    pub fn open(slot: OwnerId, name: TopicName, create: CreateTopic, env: &mut TopicEnv<'_>) -> Self {
        env.limits.attach(slot, &name, env.core);
        let mut topic = Self {
            slot,
            settings: env.settings.of(&name, env.core),
            phase: Phase::Opening(create),
            seq: 0,
            producers: Producers::default(),
            takeovers: PendingTakeovers::default(),
            subs: BTreeMap::new(),
            waiters: Vec::new(),
            deleting: Vec::new(),
            idle_until: None,
            created_ms: env.now.wall_ms,
            meters: TopicMeters::default(),
            usage: Default::default(),
            drops: DropCounters::default(),
            producer_drops: FixedMap::default(),
            links: links::RemoteDrops::default(),
            backpressure: backpressure::WaitBudget::new(env.now.mono),
            memory: env.core.accounts.of(name.tenant()).charge(MemoryKind::Topics, crate::TOPIC_BYTES),
            name,
        };
        topic.open_record(env);
        topic
    }

    /// Reports the topic's size to its tenant's account.
    pub fn charge_memory(&mut self) {
        self.memory.set(crate::TOPIC_BYTES + self.subs.len() * crate::SUBSCRIPTION_BYTES);
    }

    pub(crate) fn is_ready(&self) -> bool {
        matches!(self.phase, Phase::Ready)
    }

    pub fn is_gone(&self) -> bool {
        matches!(self.phase, Phase::Gone { .. })
    }

    /// The partition index; −1 for a non-partitioned topic.
    fn partition(&self) -> i32 {
        self.name.partition().and_then(|index| i32::try_from(index).ok()).unwrap_or(-1)
    }

    /// Handles a request now, or queues it until the topic is ready (I1).
    pub fn handle_call(&mut self, call: TopicCall, env: &mut TopicEnv<'_>) {
        match &self.phase {
            Phase::Ready => self.serve(call, &ConnSet::new(), env),
            Phase::Opening(_) if self.waiters.len() < WAITERS_MAX => self.waiters.push(call),
            Phase::Opening(_) => {
                let reason = format!("{WAITERS_MAX} requests already wait for topic {} to open; try again", self.name);
                call.reject(ErrorCode::TooMany, &reason, env.out);
            }
            Phase::Deleting => {
                let reason = format!("topic {} is being deleted; look it up again", self.name);
                call.reject(ErrorCode::NotReady, &reason, env.out);
            }
            Phase::Gone { code, reason } => call.reject(*code, reason, env.out),
        }
    }

    /// `probed`: connections whose liveness this call has already waited for.
    fn serve(&mut self, call: TopicCall, probed: &ConnSet, env: &mut TopicEnv<'_>) {
        match call {
            TopicCall::Produce(spec) => self.handle_produce(*spec, probed, env),
            TopicCall::Subscribe(spec) => self.handle_subscribe(*spec, probed, env),
            // Nothing to acknowledge: delivery is at most once.
            TopicCall::AckFor { conn, request_id, .. } => {
                env.out.emit(conn, api::event::ClientEvent::Success { request_id });
            }
            TopicCall::Admin { id, op } => self.handle_admin(id, op, env),
            TopicCall::Txn(_) | TopicCall::Coordinator(_) => {
                let reason = format!("topic {} is non-persistent, and transactions need a persistent one", self.name);
                call.reject(ErrorCode::TopicNotFound, &reason, env.out);
            }
            TopicCall::LastMessage { .. }
            | TopicCall::Offsets(_)
            | TopicCall::GroupSync(..)
            | TopicCall::Group(_)
            | TopicCall::LinkOpen { .. } => {
                let reason = format!("topic {} is non-persistent and has no log", self.name);
                call.reject(ErrorCode::NotAllowed, &reason, env.out);
            }
        }
    }

    /// Runs after every input: retries pending takeovers and updates the idle deadline.
    pub fn settle(&mut self, env: &mut TopicEnv<'_>) {
        while self.is_ready()
            && let Some(calls) = self.takeovers.take_changed()
        {
            for (call, probed) in calls {
                self.serve(call, &probed, env);
            }
        }
        if self.is_used() || !self.is_ready() {
            self.idle_until = None;
        } else if self.idle_until.is_none() {
            self.idle_until = self.idle_max(env).map(|idle| env.now.mono + idle);
        }
    }

    fn is_used(&self) -> bool {
        !self.producers.is_empty() || self.producers.waiting() > 0 || !self.subs.is_empty()
    }

    /// `None`: the policies keep inactive topics.
    fn idle_max(&self, env: &TopicEnv<'_>) -> Option<Duration> {
        let directory = &env.core.directory;
        let own = directory.topic_policies(&self.name).and_then(|record| record.effective().inactive_topics);
        let namespace = directory.namespace(self.name.namespace()).and_then(|policies| policies.inactive_topics);
        let region = Some(directory.defaults().inactive_topics).filter(|policy| policy.delete_while_inactive);
        let Some(policy) = own.or(namespace).or(region) else { return Some(IDLE_MAX) };
        let seconds = u64::try_from(policy.max_inactive_duration_seconds).ok().filter(|seconds| *seconds > 0);
        policy.delete_while_inactive.then(|| seconds.map_or(IDLE_MAX, Duration::from_secs))
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        self.idle_until
    }

    pub fn on_deadline(&mut self, env: &mut TopicEnv<'_>) {
        if self.idle_until.is_some_and(|until| until <= env.now.mono) {
            self.idle_until = None;
            self.delete_record(env);
        }
    }

    /// Applies changed policies.
    pub fn handle_policies_changed(&mut self, env: &mut TopicEnv<'_>) {
        self.settings = env.settings.of(&self.name, env.core);
        env.limits.reconfigure(self.slot, &self.name, &self.settings.policies.rates, env.core);
        self.idle_until = None; // Restart the idle timer under the new policy.
        self.apply_primary(env);
    }

    /// A probed connection has ended: removes its producers and consumers.
    pub fn handle_conn_ended(&mut self, conn: api::io::ConnId, env: &mut TopicEnv<'_>) {
        self.takeovers.forget_conn(conn);
        for key in self.producers.keys_of(conn) {
            self.remove_producer(key, env);
        }
        let consumers =
            self.subs.iter().flat_map(|(name, sub)| sub.consumers.keys_of(conn).map(|key| (name.clone(), key)));
        for (name, key) in consumers.collect::<Vec<_>>() {
            self.close_consumer(&name, key, env);
        }
        self.takeovers.record_departure();
    }

    /// Closes all producers and consumers; their clients repeat the lookup.
    pub(crate) fn disconnect_all(&mut self, env: &mut TopicEnv<'_>) {
        for key in self.producers.take_all() {
            send_close_producer(key, env);
        }
        for spec in self.producers.take_waiting() {
            send_close_producer(spec.key, env);
        }
        self.producer_drops = FixedMap::default();
        for (_, mut sub) in std::mem::take(&mut self.subs) {
            self.meters.retain_sent(&sub.traffic(env.now.mono));
            sub.disconnect_all(env.out);
        }
        self.takeovers.end(env.out);
    }

    /// Closes the topic immediately, on an ownership change, shutdown or namespace deletion.
    pub fn close(&mut self, env: &mut TopicEnv<'_>) {
        self.disconnect_all(env);
        self.end(ErrorCode::NotReady, "the topic was unloaded; look it up again".to_owned(), env);
    }

    /// Enters Gone and rejects all waiting calls.
    fn end(&mut self, code: ErrorCode, reason: String, env: &mut TopicEnv<'_>) {
        for call in std::mem::take(&mut self.waiters) {
            call.reject(code, &reason, env.out);
        }
        for id in std::mem::take(&mut self.deleting) {
            answers::fail(env.out, id, api::admin_command::FailureKind::Unavailable, reason.clone());
        }
        self.phase = Phase::Gone { code, reason };
    }

    /// Drops the waiting call of a client that disconnected or cancelled it.
    fn forget_waiting(&mut self, handle: ClientHandle) {
        self.waiters.retain(|call| call.handle() != Some(handle));
        self.takeovers.forget(handle);
    }
}
