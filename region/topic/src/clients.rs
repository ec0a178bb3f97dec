//! Admission and removal of a topic's producers and consumers, and the calls that wait for it.

mod produce;
mod revoke;
pub mod seek;
mod subscribe;
pub(crate) mod unsubscribe;

use crate::backlog::BacklogGuard;
use crate::call::takeover::{Conflict, ConnSet, PendingTakeovers};
use crate::call::{ClientHandle, TopicCall};
use crate::data_path::DataPath;
use crate::log::{Phase, TopicLog};
use crate::subscriptions::creation::PendingSubscriptions;
use crate::{TopicEnv, WAITERS_MAX};
use api::client::ConsumerKey;
use api::event::ErrorCode;
use api::io::ConnId;
use base::SubscriptionName;
use subscription::env::SubId;

/// The calls that cannot be served yet.
#[derive(Debug, Default)]
pub struct Clients {
    /// Calls that wait for the topic to open; once it is ready, consumers that wait for a later step (`subscribe` I3).
    pub(crate) waiters: Vec<TopicCall>,
    pub takeovers: PendingTakeovers,
}

/// A tenant at its quota must be able to delete functions, and to consume through a service. The worker refuses uploads instead,
/// and a service asks the tenant's account before it adds state.
fn is_held_to_storage_quota(log: &TopicLog) -> bool {
    use tenancy::FunctionTopic;
    !matches!(FunctionTopic::of(log.name()), Some(FunctionTopic::Catalog | FunctionTopic::Code))
        && !tenancy::ServiceTopic::is_internal(log.name())
}

/// Whether a producer that applies the storage quota itself stays exempt. AMQP's host moves messages beyond the quota, and may copy each
/// to several queues. Twice the quota has room to move all messages once.
fn may_exceed_storage_quota(log: &TopicLog, core: &context::BrokerContext) -> bool {
    let has_room = core.storage_quota(log.name().tenant()).is_none_or(|(most, used)| used / 2 < most);
    has_room || tenancy::service::is_mqtt_log(log.name())
}

impl Clients {
    /// Closes the producers because the tenant reached its storage quota. They get the reason when they reconnect.
    pub(crate) fn enforce_storage_quota(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        if path.log.is_ready() && is_held_to_storage_quota(&path.log) {
            self.takeovers.record_departure();
            let may_exceed = may_exceed_storage_quota(&path.log, env.core);
            path.publishing.disconnect_producers_unless(|spec| may_exceed && spec.options.checks_storage_quota, env);
        }
    }

    /// Removes a consumer that closed or lost its connection, even if it was still waiting to be added.
    pub(crate) fn close_consumer(
        &mut self,
        name: &SubscriptionName,
        key: ConsumerKey,
        path: &mut DataPath,
        env: &mut TopicEnv<'_>,
    ) {
        self.waiters.retain(|call| call.handle() != Some(ClientHandle::Consumer(key)));
        self.takeovers.forget(ClientHandle::Consumer(key));
        path.subs.forget_creating(name, key);
        if let Some(copies) = path.replication.copies.0.if_used() {
            copies.subscribers.forget(key);
        }
        path.replication.replicated.forget_forwarded(key);
        if let Some(searches) = path.subs.searches.if_used() {
            searches.forget(key);
        }
        if let Some(id) = path.subs.by_name.get(name).copied() {
            path.subs.remove_consumer(id, key, &mut path.log, env);
        }
    }

    /// Closes all producers and consumers; their clients repeat the lookup.
    pub(crate) fn disconnect_all(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        path.publishing.disconnect_producers(env);
        self.disconnect_consumers(path, env);
    }

    pub(crate) fn disconnect_consumers(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        if path.log.is_ready() {
            for call in std::mem::take(&mut self.waiters) {
                call.reject(ErrorCode::NotReady, "the topic is closing; look it up again", env.out);
            }
        }
        let ids: Vec<SubId> = path.subs.index.connected().collect();
        for id in ids {
            path.with_sub(id, env, |sub, sub_env| sub.disconnect_all(sub_env));
        }
        // Their cursors may still become durable, and these consumers would then join a closing topic without being notified.
        for creating in path.subs.creating.if_used().into_iter().flat_map(PendingSubscriptions::iter_mut) {
            creating.reject_waiting(ErrorCode::NotReady, "the topic is closing; look it up again", env.out);
        }
        if let Some(copies) = path.replication.copies.0.if_used() {
            copies.subscribers.reject_all("the topic is closing; look it up again", env.out);
        }
        path.replication.replicated.reject_forwarded("the topic is closing; look it up again", env.out);
        self.takeovers.end(env.out);
    }

    /// Handles a call that cannot be served now: it waits if the topic is opening.
    pub(crate) fn queue_or_reject(&mut self, call: TopicCall, log: &TopicLog, env: &mut TopicEnv<'_>) {
        match log.phase() {
            Phase::Opening(_) if self.waiters.len() < WAITERS_MAX => self.waiters.push(call),
            Phase::Opening(_) => {
                let reason = format!("{WAITERS_MAX} requests already wait for topic {} to open; try again", log.name());
                call.reject(ErrorCode::TooMany, &reason, env.out);
            }
            Phase::Ready | Phase::Closing | Phase::Deleting => {
                let reason = format!("topic {} is closing; look it up again", log.name());
                call.reject(ErrorCode::NotReady, &reason, env.out);
            }
            Phase::Gone { code, reason } => call.reject(*code, reason, env.out),
        }
    }

    /// Handles a conflicting call ([`PendingTakeovers::add`]).
    pub(crate) fn try_takeover(
        &mut self,
        call: TopicCall,
        busy: Conflict,
        probed: &ConnSet,
        path: &mut DataPath,
        env: &mut TopicEnv<'_>,
    ) {
        if path.subs.take_departure() {
            self.takeovers.record_departure();
        }
        self.takeovers.add(path.log.slot(), call, busy, probed, env.out);
    }

    /// A probed connection has ended: removes its producers and consumers, including any unknown to its session.
    pub(crate) fn handle_conn_ended(&mut self, conn: ConnId, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        self.takeovers.forget_conn(conn);
        for key in path.publishing.producers.keys_of(conn) {
            self.remove_producer(key, path, env);
        }
        let consumers = path.subs.connected().flat_map(|sub| sub.consumers.keys_of(conn).map(|key| (sub.id(), key)));
        for (id, key) in consumers.collect::<Vec<_>>() {
            path.subs.remove_consumer(id, key, &mut path.log, env);
        }
        self.takeovers.record_departure();
    }

    /// Retries the waiting calls in arrival order; false if no holder has left.
    pub(crate) fn settle_takeovers(
        &mut self,
        path: &mut DataPath,
        backlog: &BacklogGuard,
        env: &mut TopicEnv<'_>,
    ) -> bool {
        if path.subs.take_departure() {
            self.takeovers.record_departure();
        }
        let Some(calls) = self.takeovers.take_changed() else { return false };
        for (call, probed) in calls {
            match call {
                TopicCall::Produce(spec) => self.handle_produce(*spec, &probed, path, backlog, env),
                TopicCall::Subscribe(spec) => self.handle_subscribe(*spec, &probed, path, env),
                // These calls never conflict.
                _ => (), // Only producers and consumers take over.
            }
        }
        true
    }
}
