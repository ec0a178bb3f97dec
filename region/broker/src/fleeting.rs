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
pub(crate) mod consume;
pub mod drops;
pub(crate) mod links;
pub(crate) mod name;
mod patience;
pub(crate) mod produce;
pub(crate) mod publish;
pub(crate) mod reach;
#[cfg(test)]
mod tests;

pub use drops::{Reason, Stats};

use crate::fact::Why;
use crate::io::AdminId;
use crate::outbox::Note;
use crate::subscription::FleetingSubscription;
use crate::topic::call::{Handle, TopicCall};
use crate::topic::contest::{Contests, Silent};
use crate::topic::meters::TopicMeters;
use crate::topic::open::CreateTopic;
use crate::topic::producers::{ProducerKey, Producers};
use crate::topic::settings::TopicSettings;
use crate::topic::{TopicEnv, WAITERS_MAX, admin as answers};
use base::{FixedMap, Mono, OwnerId, SubscriptionName, TopicName};
use drops::Drops;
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
        why: Why,
        reason: String,
    },
}

/// One loaded topic.
pub(crate) struct Fleeting {
    pub(crate) slot: OwnerId,
    pub(crate) name: TopicName,
    phase: Phase,
    /// The last request to the metadata.
    seq: u64,
    settings: Arc<TopicSettings>,
    pub(crate) producers: Producers,
    contests: Contests,
    pub(crate) subs: BTreeMap<SubscriptionName, FleetingSubscription>,
    waiters: Vec<TopicCall>,
    deleting: Vec<AdminId>,
    /// When it is deleted unless somebody comes.
    idle_until: Option<Mono>,
    created_ms: u64,
    pub(crate) meters: TopicMeters,
    /// Since the accountant last took it.
    pub(crate) usage: crate::accounting::Usage,
    drops: Drops,
    dropped_of: FixedMap<ProducerKey, Drops>,
    links: links::Links,
    patience: patience::Patience,
}

impl Fleeting {
    /// Starts opening a topic.
    pub(crate) fn open(slot: OwnerId, name: TopicName, create: CreateTopic, env: &mut TopicEnv<'_>) -> Self {
        env.limits.attach(slot, &name, env.core);
        let mut topic = Self {
            slot,
            settings: env.settings.of(&name, env.core),
            phase: Phase::Opening(create),
            seq: 0,
            producers: Producers::default(),
            contests: Contests::default(),
            subs: BTreeMap::new(),
            waiters: Vec::new(),
            deleting: Vec::new(),
            idle_until: None,
            created_ms: env.now.wall_ms,
            meters: TopicMeters::default(),
            usage: Default::default(),
            drops: Drops::default(),
            dropped_of: FixedMap::default(),
            links: links::Links::default(),
            patience: patience::Patience::new(env.now.mono),
            name,
        };
        topic.find_name(env);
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
            Phase::Ready => self.serve(call, &Silent::new(), env),
            Phase::Opening(_) if self.waiters.len() < WAITERS_MAX => self.waiters.push(call),
            Phase::Opening(_) => {
                let reason = format!("{WAITERS_MAX} requests already wait for topic {} to open; try again", self.name);
                call.refuse(Why::TooMany, &reason, env.out);
            }
            Phase::Deleting => {
                let reason = format!("topic {} is being deleted; look it up again", self.name);
                call.refuse(Why::NotReady, &reason, env.out);
            }
            Phase::Gone { why, reason } => {
                let (why, reason) = (*why, reason.clone());
                call.refuse(why, &reason, env.out);
            }
        }
    }

    /// `asked`: connections that this call has waited for already.
    fn serve(&mut self, call: TopicCall, asked: &Silent, env: &mut TopicEnv<'_>) {
        match call {
            TopicCall::Produce(spec) => self.handle_produce(*spec, asked, env),
            TopicCall::Subscribe(spec) => self.handle_subscribe(*spec, asked, env),
            // There is nothing to acknowledge: whoever got a message has it.
            TopicCall::AckFor { conn, request_id, .. } => {
                env.out.tell(conn, crate::fact::Fact::Done { request_id });
            }
            TopicCall::Admin { id, op } => self.handle_admin(id, op, env),
            TopicCall::LastMessage { .. } | TopicCall::LinkOpen { .. } => {
                let reason = format!("topic {} is non-persistent and has no log", self.name);
                call.refuse(Why::NotAllowed, &reason, env.out);
            }
        }
    }

    /// After every input: whoever waited for a place that is free now gets it, and a topic that nobody uses is noticed.
    pub(crate) fn settle(&mut self, env: &mut TopicEnv<'_>) {
        while self.is_ready()
            && let Some(calls) = self.contests.take_changed()
        {
            for (call, asked) in calls {
                self.serve(call, &asked, env);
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
        let own = directory.topic_policies(&self.name).and_then(|record| record.holding().inactive_topics);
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
            self.delete_name(env);
        }
    }

    /// A policy that concerns this topic changed.
    pub(crate) fn handle_policies_changed(&mut self, env: &mut TopicEnv<'_>) {
        self.settings = env.settings.of(&self.name, env.core);
        env.limits.reconfigure(self.slot, &self.name, &self.settings.policies.rates, env.core);
        self.idle_until = None; // Counted anew, by the policy that holds now.
        self.follow_home(env);
    }

    /// A connection that was asked lives: its places are taken.
    pub(crate) fn handle_alive(&mut self, conn: crate::io::ConnId, env: &mut TopicEnv<'_>) {
        self.contests.refuse_rivals_of(conn, env.out);
    }

    /// A connection that was asked has ended: whatever it held is free.
    pub(crate) fn handle_ended(&mut self, conn: crate::io::ConnId, env: &mut TopicEnv<'_>) {
        self.contests.forget_conn(conn);
        for key in self.producers.keys_of(conn) {
            self.remove_producer(key, env);
        }
        let consumers = self.subs.iter().flat_map(|(name, sub)| sub.keys().into_iter().map(|key| (name.clone(), key)));
        for (name, key) in consumers.filter(|(_, key)| key.conn == conn).collect::<Vec<_>>() {
            self.close_consumer(&name, key, env);
        }
        self.contests.note_left();
    }

    /// Ends every producer and consumer: their clients look the topic up again.
    pub(crate) fn disconnect_all(&mut self, env: &mut TopicEnv<'_>) {
        for key in self.producers.take_all() {
            produce::close(key, env);
        }
        for spec in self.producers.take_waiting() {
            produce::close(spec.key, env);
        }
        self.dropped_of = FixedMap::default();
        for (_, mut sub) in std::mem::take(&mut self.subs) {
            self.meters.keep_sent(&sub.traffic(env.now.mono));
            sub.disconnect_all(env.out);
        }
        self.contests.end(env.out);
    }

    /// Ends the topic here at once: another node serves it, the process ends, or its namespace is gone.
    pub(crate) fn close(&mut self, env: &mut TopicEnv<'_>) {
        self.disconnect_all(env);
        self.end(Why::NotReady, "the topic was unloaded; look it up again".to_owned(), env);
    }

    /// Enters Gone and refuses who still waits.
    fn end(&mut self, why: Why, reason: String, env: &mut TopicEnv<'_>) {
        for call in std::mem::take(&mut self.waiters) {
            call.refuse(why, &reason, env.out);
        }
        for id in std::mem::take(&mut self.deleting) {
            answers::fail(env.out, id, crate::admin_command::FailureKind::Unavailable, reason.clone());
        }
        self.phase = Phase::Gone { why, reason };
        env.out.note(Note::TopicChanged { slot: self.slot });
    }

    /// The client that waits is gone, or does not want it any more.
    fn forget_waiting(&mut self, handle: Handle) {
        self.waiters.retain(|call| call.handle() != Some(handle));
        self.contests.forget(handle);
    }
}
