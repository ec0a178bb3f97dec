//! Subscribe path: finding or creating the subscription, and adding the consumer to it.
//!
//! **States**  (by time: search →) cursor being created → subscription exists → consumer added.
//!
//! **Invariants**
//! - I1  a durable subscription responds with Success only after its cursor is durable.
//! - I2  consumers that arrive while the cursor is being created wait for it and are served in order.
//! - I3  consumers beyond a step's budget join in later steps, in order: all consumers of a topic reconnect at once when it
//!   moves.
//! - I4  of the service hosts that subscribe with an epoch, only the newest stays connected. A replaced host, or a lost session of
//!   the current one, would otherwise take a share of a queue's messages and return them out of order.

use crate::TopicEnv;
use crate::call::TopicCall;
use crate::call::reply::reply;
use crate::call::spec::{SubscribeSpec, reject_consumer};
use crate::call::takeover::{Conflict, ConnSet};
use crate::clients::Clients;
use crate::clients::seek::reset_to_found;
use crate::data_path::DataPath;
use crate::replication::replicated::redirects::store_served_property;
use crate::subscriptions::creation::{CreationWaiter, make_subscription};
use crate::subscriptions::time_search::{SearchOutcome, SearchPurpose, StartTarget};
use api::admin_command::{AdminReply, StartAt};
use api::client::{Durability, SubType};
use api::event::{BrokerError, ClientEvent, ErrorCode};
use api::properties::mark_replicated;
use base::{ErrorClass, Position};
use context::work::{HANDLE_UNITS, SUBSCRIPTION_UNITS};
use managed::{CursorError, CursorKind};
use subscription::FreedAcks;
use subscription::env::SubId;

impl Clients {
    /// Serves a consumer in this step if the budget allows it and no other consumer waits (I3).
    pub(crate) fn admit_consumer(&mut self, spec: Box<SubscribeSpec>, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        if self.waiters.is_empty() && !env.out.work.is_spent() {
            return self.handle_subscribe(*spec, &ConnSet::new(), path, env);
        }
        self.waiters.push(TopicCall::Subscribe(spec));
        path.subs.index.or_default().joins_due.get_or_insert(env.now.mono);
    }

    /// Serves at least one waiting consumer, and more while the step's budget lasts.
    pub(crate) fn continue_joining(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        if path.subs.index.if_used().and_then(|index| index.joins_due.take()).is_none() {
            return;
        }
        let mut waiting = std::mem::take(&mut self.waiters).into_iter();
        for call in waiting.by_ref() {
            match call {
                TopicCall::Subscribe(spec) if path.log.is_ready() && !path.publishing.queue.is_closing() => {
                    env.out.work.add(SUBSCRIPTION_UNITS);
                    self.handle_subscribe(*spec, &ConnSet::new(), path, env);
                }
                refused => self.queue_or_reject(refused, &path.log, env),
            }
            if env.out.work.is_spent() && path.log.is_ready() {
                break;
            }
        }
        self.waiters.extend(waiting);
        path.subs.index.or_default().joins_due = (!self.waiters.is_empty()).then_some(env.now.mono);
    }

    /// Handles a subscribe request.
    pub(crate) fn handle_subscribe(
        &mut self,
        spec: SubscribeSpec,
        probed: &ConnSet,
        path: &mut DataPath,
        env: &mut TopicEnv<'_>,
    ) {
        let DataPath { log, subs, replication, .. } = path;
        if replication.replicated.redirect_new_consumer(&spec, log, subs, &replication.links, env) {
            return;
        }
        if log.awaits_conversion_record(spec.start) {
            let text = format!("this standby is copying topic {} from its primary region: try again", log.name());
            return reject_consumer(&spec.consumer, ErrorCode::NotReady, &text, env.out);
        }
        if let Some(offset) = spec.consumer.options.resumes_at
            && let Err((code, text)) = crate::offsets::check_resume(offset, log, env.core)
        {
            return reject_consumer(&spec.consumer, code, &text, env.out);
        }
        if let Some(count) = spec.consumer.mqtt_shards() {
            subs.add_mqtt_shards(count, log, env);
        }
        if let Some(id) = subs.by_name.get(&spec.name).copied() {
            if spec.replicated {
                path.request_replication(id, env);
            }
            return self.add_consumer(id, spec, probed, path, env);
        }
        if let Some(creating) = path.subs.creating.if_used().and_then(|all| all.named(&spec.name)) {
            creating.waiting.push(CreationWaiter::Consumer(Box::new(spec))); // I2
            return;
        }
        if let Some((code, text)) = &spec.refusal_if_new {
            return reject_consumer(&spec.consumer, *code, text, env.out);
        }
        let may_create = !spec.consumer.options.only_existing;
        // MQTT shards wait for each other, so a limit must not admit only some of them.
        let is_shard = may_create && spec.consumer.mqtt_shards().is_some();
        if !spec.consumer.is_backup
            && !is_shard
            && let Err((code, text)) =
                path.subs.check_new_subscription(&spec.name, spec.durability, may_create, &path.log, env)
        {
            return reject_consumer(&spec.consumer, code, &text, env.out);
        }
        if spec.consumer.options.is_share_consumer
            && let Err((code, text)) = path.log.check_share_start(spec.start)
        {
            return reject_consumer(&spec.consumer, code, &text, env.out);
        }
        self.add_subscription(spec, path, env);
    }

    fn add_subscription(&mut self, spec: SubscribeSpec, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        match spec.durability {
            Durability::Durable => {
                let name = spec.name.clone();
                let start = spec.start;
                let mut properties = spec.properties.clone();
                if spec.replicated {
                    mark_replicated(&mut properties);
                }
                path.subs.create_subscription(
                    name,
                    start,
                    properties,
                    CreationWaiter::Consumer(Box::new(spec)),
                    &mut path.log,
                    env,
                );
            }
            Durability::NonDurable => match spec.start {
                StartAt::Time(ms) => {
                    let purpose = SearchPurpose::Start(StartTarget::Volatile(Box::new(spec)));
                    if let Some((outcome, SearchPurpose::Start(start))) =
                        path.subs.search_time(ms, purpose, &mut path.log, env)
                    {
                        self.handle_start_found(outcome, start, path, env);
                    }
                }
                start => {
                    let position = path.log.mark_delete_for(start);
                    self.add_volatile(spec, position, path, env);
                }
            },
        }
    }

    /// Handles the outcome of a cursor's creation.
    pub(crate) fn handle_created(
        &mut self,
        id: SubId,
        result: &Result<(), CursorError>,
        path: &mut DataPath,
        env: &mut TopicEnv<'_>,
    ) {
        let Some(mut creating) = path.subs.creating.or_default().remove(id) else { return };
        match (result, creating.cursor) {
            (Ok(()), Some(cursor)) => {
                // I1
                let sub = make_subscription(id, creating.name.clone(), cursor, Durability::Durable, &path.log);
                path.subs.insert(sub, &path.log, env.core);
                path.replication.replicated.refresh_replicated(id, &path.log, &mut path.subs, env);
                let mut deferred = Vec::new();
                for (nth, waiter) in creating.waiting.into_iter().enumerate() {
                    match waiter {
                        CreationWaiter::Consumer(spec) if nth > 0 && env.out.work.is_spent() && path.log.is_ready() => {
                            deferred.push(TopicCall::Subscribe(spec));
                        }
                        CreationWaiter::Consumer(spec) => self.add_consumer(id, *spec, &ConnSet::new(), path, env),
                        CreationWaiter::Admin(_) if path.must_await_standbys(cursor, env.core) => {
                            path.await_standbys(cursor, waiter, env);
                        }
                        CreationWaiter::Admin(admin) => reply(env.out, admin, AdminReply::Done),
                        CreationWaiter::Internal => (),
                    }
                }
                if !deferred.is_empty() {
                    self.waiters.splice(..0, deferred); // I3
                    path.subs.index.or_default().joins_due.get_or_insert(env.now.mono);
                }
            }
            (Err(error), _) => {
                let is_transient = matches!(error.class(), ErrorClass::Retry { .. });
                let code = if is_transient { ErrorCode::NotReady } else { ErrorCode::Storage };
                creating.reject_waiting(code, &error.to_string(), env.out);
            }
            (Ok(()), None) => creating.reject_waiting(ErrorCode::Failed, "the cursor was never created", env.out),
        }
    }

    /// Continues the requests that have waited for the standbys. Consumers join in the next steps (I3).
    pub(crate) fn resume_subscribers(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        let mut consumers = Vec::new();
        for request in path.take_confirmed_subscribers(env) {
            match request {
                CreationWaiter::Consumer(spec) => consumers.push(TopicCall::Subscribe(spec)),
                CreationWaiter::Admin(admin) => reply(env.out, admin, AdminReply::Done),
                CreationWaiter::Internal => (),
            }
        }
        if !consumers.is_empty() {
            self.waiters.splice(..0, consumers);
            path.subs.index.or_default().joins_due.get_or_insert(env.now.mono);
        }
    }

    fn add_volatile(
        &mut self,
        spec: SubscribeSpec,
        mark_delete: Position,
        path: &mut DataPath,
        env: &mut TopicEnv<'_>,
    ) {
        let id = path.subs.fresh_id();
        let properties = spec.properties.clone();
        let cursor = path.log.create_volatile_cursor(spec.name.as_str(), mark_delete, properties);
        let mut sub = make_subscription(id, spec.name.clone(), cursor, Durability::NonDurable, &path.log);
        if spec.consumer.read_compacted {
            sub.acks.restore_freed(FreedAcks::after(mark_delete, CursorKind::Volatile, path.log.compacted()));
        }
        path.subs.insert(sub, &path.log, env.core);
        path.replication.replicated.continue_ids_above(id, spec.start, &mut path.log, &mut path.subs, env);
        path.subs.keep_start_id(id, spec.start, mark_delete, &path.log);
        self.add_consumer(id, spec, &ConnSet::new(), path, env);
        path.subs.drop_volatile_if_idle(id, &mut path.log, env);
    }

    /// Closes the consumers that a host's new consumer replaces, or fails if that host has been replaced itself (I4).
    fn fence_hosts(
        &mut self,
        id: SubId,
        spec: &SubscribeSpec,
        path: &mut DataPath,
        env: &mut TopicEnv<'_>,
    ) -> Result<(), BrokerError> {
        let Some(epoch) = spec.consumer.epoch.filter(|_| spec.consumer.is_host) else { return Ok(()) };
        let Some(sub) = path.subs.by_id.get(&id) else { return Ok(()) };
        let others: Vec<_> =
            sub.consumers.host_epochs().filter(|(key, _)| key.conn != spec.consumer.key.conn).collect();
        if others.iter().any(|(_, other_epoch)| *other_epoch > epoch) {
            return Err((ErrorCode::ConsumerBusy, "a newer host of the service is connected".to_owned()));
        }
        for (key, _) in others {
            self.revoke_consumer(&spec.name, key, None, path, env);
        }
        Ok(())
    }

    fn add_consumer(
        &mut self,
        id: SubId,
        spec: SubscribeSpec,
        probed: &ConnSet,
        path: &mut DataPath,
        env: &mut TopicEnv<'_>,
    ) {
        if spec.durability == Durability::Durable
            && let Some(cursor) = path.subs.by_id.get(&id).map(subscription::Subscription::cursor)
            && path.must_await_standbys(cursor, env.core)
        {
            return path.await_standbys(cursor, CreationWaiter::Consumer(Box::new(spec)), env);
        }
        let fenced = self.fence_hosts(id, &spec, path, env);
        if let Err((code, text)) = fenced.and_then(|()| path.subs.check_consumer(id, &spec, &path.log, env)) {
            return reject_consumer(&spec.consumer, code, &text, env.out);
        }
        store_served_property(id, &spec, &mut path.log, &mut path.subs, env);
        path.replication.replicated.claim_ids_for(id, spec.consumer.sub_type, &mut path.log, &mut path.subs, env);
        if spec.consumer.sub_type == SubType::KeyShared {
            env.out.work.add(HANDLE_UNITS);
        }
        let consumer = spec.consumer.clone();
        let added = path.with_sub(id, env, |sub, sub_env| {
            let result = sub.add_consumer(consumer, sub_env);
            if result.is_ok() {
                sub_env.out.emit(spec.consumer.key.conn, ClientEvent::Success { request_id: spec.consumer.request_id });
                sub.after_added(sub_env);
            }
            result
        });
        match added {
            Some(Ok(())) => {
                let name = &spec.consumer.name;
                let key = spec.consumer.key;
                env.debug(path.log.name(), format_args!("consumer '{name}' joined '{}' ({key:?})", spec.name));
            }
            Some(Err((code, text))) => {
                let keys = path.subs.by_id.get(&id).map(|sub| sub.conflicting_consumers(&spec.consumer, code));
                let holders = keys.into_iter().flatten().map(|key| key.conn).collect();
                let busy = Conflict { code, text, holders };
                self.try_takeover(TopicCall::Subscribe(Box::new(spec)), busy, probed, path, env);
            }
            None => reject_consumer(&spec.consumer, ErrorCode::NotReady, "the subscription is gone", env.out),
        }
    }

    /// Handles the result of a search by time; `None` means after the last entry.
    pub(crate) fn handle_start_found(
        &mut self,
        outcome: SearchOutcome,
        start: StartTarget,
        path: &mut DataPath,
        env: &mut TopicEnv<'_>,
    ) {
        match (start, outcome) {
            (StartTarget::Create(id), outcome) => path.subs.create_at_found(id, outcome, &mut path.log, env),
            (StartTarget::Volatile(spec), Ok(_)) if path.subs.has_subscription(&spec.name) => {
                self.handle_subscribe(*spec, &ConnSet::new(), path, env); // Another request created it meanwhile.
            }
            (StartTarget::Volatile(spec), Ok(found)) => {
                self.add_volatile(*spec, path.log.mark_delete_for_found(found), path, env)
            }
            (StartTarget::Volatile(spec), Err(text)) => {
                reject_consumer(&spec.consumer, ErrorCode::Storage, &text, env.out);
            }
            (StartTarget::Reset { sub, reply }, outcome) => reset_to_found(sub, reply, outcome, path, env),
        }
    }
}
