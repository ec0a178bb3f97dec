//! One non-persistent topic: who produces, who consumes, and nothing in between.
//!
//! **What**  A message goes to each subscription's consumer that can take it now, and is forgotten. What a subscription misses is
//! counted with the reason (`drops`). Sessions and operators reach these topics by the same calls as those with a log
//! (`topic::call::TopicCall`).
//!
//! **States**  Opening (the metadata learns the name, so that every node lists it) → Ready → Deleting → Gone.  Nobody who uses it for
//! a minute deletes it.
//!
//! **Invariants**
//! - I1  the name is in the metadata while the topic is Ready; calls wait for it, bounded by [`WAITERS_MAX`].
//!
//! **Not here**  Who of a subscription's consumers gets a message (`subscription::fleeting`), commands and rights (`session`).
//!
//! **Tests**  `tests.rs`: whole brokers with clients.

pub(crate) mod admin;
mod backpressure;
pub(crate) mod consume;
pub mod drops;
pub(crate) mod links;
pub(crate) mod produce;
pub(crate) mod publish;
pub(crate) mod record;
pub(crate) mod routing;
#[cfg(test)]
mod tests;

pub use drops::{DropReason, DropStats};

use crate::event::ErrorCode;
use crate::io::AdminId;
use crate::outbox::TopicEvent;
use crate::subscription::NonPersistentSubscription;
use crate::topic::call::{ClientHandle, TopicCall};
use crate::topic::meters::TopicMeters;
use crate::topic::open::CreateTopic;
use crate::topic::producers::{ProducerKey, Producers};
use crate::topic::settings::TopicSettings;
use crate::topic::takeover::{ConnSet, PendingTakeovers};
use crate::topic::{TopicEnv, WAITERS_MAX, admin as answers};
use base::{FixedMap, Mono, OwnerId, SubscriptionName, TopicName};
use drops::DropCounters;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// How long nobody uses a topic before it is deleted, where no policy says otherwise.
const IDLE_MAX: Duration = Duration::from_secs(60);

/// Where a topic stands.
#[derive(Debug)]
enum Phase {
    /// The metadata is asked for the name, or told it.
    Opening(CreateTopic),
    Ready,
    /// The name is being taken from the metadata.
    Deleting,
    /// Finished; the broker drops the topic. `why` tells waiting clients whether to come back.
    Gone {
        code: ErrorCode,
        reason: String,
    },
}

/// One loaded topic.
pub(crate) struct NonPersistentTopic {
    pub(crate) slot: OwnerId,
    pub(crate) name: TopicName,
    phase: Phase,
    /// The last request to the metadata.
    seq: u64,
    settings: Arc<TopicSettings>,
    pub(crate) producers: Producers,
    takeovers: PendingTakeovers,
    pub(crate) subs: BTreeMap<SubscriptionName, NonPersistentSubscription>,
    waiters: Vec<TopicCall>,
    deleting: Vec<AdminId>,
    /// When it is deleted unless somebody comes.
    idle_until: Option<Mono>,
    created_ms: u64,
    pub(crate) meters: TopicMeters,
    /// Since the accountant last took it.
    pub(crate) usage: crate::accounting::Usage,
    drops: DropCounters,
    producer_drops: FixedMap<ProducerKey, DropCounters>,
    links: links::RemoteDrops,
    backpressure: backpressure::WaitBudget,
}

impl NonPersistentTopic {
    /// Starts opening a topic.
    pub(crate) fn open(slot: OwnerId, name: TopicName, create: CreateTopic, env: &mut TopicEnv<'_>) -> Self {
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
            name,
        };
        topic.open_record(env);
        topic
    }

    pub(crate) fn is_ready(&self) -> bool {
        matches!(self.phase, Phase::Ready)
    }

    pub(crate) fn is_gone(&self) -> bool {
        matches!(self.phase, Phase::Gone { .. })
    }

    /// −1 for a topic that is no partition.
    fn partition(&self) -> i32 {
        self.name.partition().and_then(|index| i32::try_from(index).ok()).unwrap_or(-1)
    }

    /// A request for this topic: handled now, or kept until the topic is ready (I1).
    pub(crate) fn handle_call(&mut self, call: TopicCall, env: &mut TopicEnv<'_>) {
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
            Phase::Gone { code, reason } => {
                let (code, reason) = (*code, reason.clone());
                call.reject(code, &reason, env.out);
            }
        }
    }

    /// `asked`: connections that this call has waited for already.
    fn serve(&mut self, call: TopicCall, probed: &ConnSet, env: &mut TopicEnv<'_>) {
        match call {
            TopicCall::Produce(spec) => self.handle_produce(*spec, probed, env),
            TopicCall::Subscribe(spec) => self.handle_subscribe(*spec, probed, env),
            // There is nothing to acknowledge: whoever got a message has it.
            TopicCall::AckFor { conn, request_id, .. } => {
                env.out.emit(conn, crate::event::ClientEvent::Success { request_id });
            }
            TopicCall::Admin { id, op } => self.handle_admin(id, op, env),
            TopicCall::LastMessage { .. } | TopicCall::LinkOpen { .. } => {
                let reason = format!("topic {} is non-persistent and has no log", self.name);
                call.reject(ErrorCode::NotAllowed, &reason, env.out);
            }
        }
    }

    /// After every input: whoever waited for a place that is free now gets it, and a topic that nobody uses is noticed.
    pub(crate) fn settle(&mut self, env: &mut TopicEnv<'_>) {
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

    /// `None`: the policies keep topics that nobody uses.
    fn idle_max(&self, env: &TopicEnv<'_>) -> Option<Duration> {
        let directory = &env.core.directory;
        let own = directory.topic_policies(&self.name).and_then(|record| record.effective().inactive_topics);
        let namespace = directory.namespace(self.name.namespace()).and_then(|policies| policies.inactive_topics);
        let region = Some(directory.defaults().inactive_topics).filter(|policy| policy.delete_while_inactive);
        let Some(policy) = own.or(namespace).or(region) else { return Some(IDLE_MAX) };
        let seconds = u64::try_from(policy.max_inactive_duration_seconds).ok().filter(|seconds| *seconds > 0);
        policy.delete_while_inactive.then(|| seconds.map_or(IDLE_MAX, Duration::from_secs))
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.idle_until
    }

    pub(crate) fn on_deadline(&mut self, env: &mut TopicEnv<'_>) {
        if self.idle_until.is_some_and(|until| until <= env.now.mono) {
            self.idle_until = None;
            self.delete_record(env);
        }
    }

    /// A policy that concerns this topic changed.
    pub(crate) fn handle_policies_changed(&mut self, env: &mut TopicEnv<'_>) {
        self.settings = env.settings.of(&self.name, env.core);
        env.limits.reconfigure(self.slot, &self.name, &self.settings.policies.rates, env.core);
        self.idle_until = None; // Counted anew, by the policy that holds now.
        self.apply_primary(env);
    }

    /// A connection that was asked lives: its places are taken.
    pub(crate) fn handle_conn_alive(&mut self, conn: crate::io::ConnId, env: &mut TopicEnv<'_>) {
        self.takeovers.reject_waiting_for(conn, env.out);
    }

    /// A connection that was asked has ended: whatever it held is free.
    pub(crate) fn handle_conn_ended(&mut self, conn: crate::io::ConnId, env: &mut TopicEnv<'_>) {
        self.takeovers.forget_conn(conn);
        for key in self.producers.keys_of(conn) {
            self.remove_producer(key, env);
        }
        let consumers = self.subs.iter().flat_map(|(name, sub)| sub.keys().into_iter().map(|key| (name.clone(), key)));
        for (name, key) in consumers.filter(|(_, key)| key.conn == conn).collect::<Vec<_>>() {
            self.close_consumer(&name, key, env);
        }
        self.takeovers.record_departure();
    }

    /// Ends every producer and consumer: their clients look the topic up again.
    pub(crate) fn disconnect_all(&mut self, env: &mut TopicEnv<'_>) {
        for key in self.producers.take_all() {
            produce::close(key, env);
        }
        for spec in self.producers.take_waiting() {
            produce::close(spec.key, env);
        }
        self.producer_drops = FixedMap::default();
        for (_, mut sub) in std::mem::take(&mut self.subs) {
            self.meters.retain_sent(&sub.traffic(env.now.mono));
            sub.disconnect_all(env.out);
        }
        self.takeovers.end(env.out);
    }

    /// Ends the topic here at once: another node serves it, the process ends, or its namespace is gone.
    pub(crate) fn close(&mut self, env: &mut TopicEnv<'_>) {
        self.disconnect_all(env);
        self.end(ErrorCode::NotReady, "the topic was unloaded; look it up again".to_owned(), env);
    }

    /// Enters Gone and refuses who still waits.
    fn end(&mut self, code: ErrorCode, reason: String, env: &mut TopicEnv<'_>) {
        for call in std::mem::take(&mut self.waiters) {
            call.reject(code, &reason, env.out);
        }
        for id in std::mem::take(&mut self.deleting) {
            answers::fail(env.out, id, crate::admin_command::FailureKind::Unavailable, reason.clone());
        }
        self.phase = Phase::Gone { code, reason };
        env.out.notify(TopicEvent::TopicChanged { slot: self.slot });
    }

    /// The client that waits is gone, or does not want it any more.
    fn forget_waiting(&mut self, handle: ClientHandle) {
        self.waiters.retain(|call| call.handle() != Some(handle));
        self.takeovers.forget(handle);
    }
}
