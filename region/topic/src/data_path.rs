//! The log, subscriptions, replication and publishing of a topic, and the procedures that need several of them: a change of the
//! primary region, sync frames, and the sending links (`links`).

mod links;
mod standby_retention;
mod subscribers;

use crate::TopicEnv;
use crate::log::TopicLog;
use crate::publishing::Publishing;
use crate::replication::Replication;
use crate::replication::replicated::Attempt;
use crate::replication::replicated::forward::handle_create_request;
use crate::replication::replicated::redirects::{drain_end, redirect_consumers, redirect_urls};
use crate::replication::replicated::sequence_query::handle_sequence_request;
use crate::replication::sync_frames::SyncMessage;
use crate::subscriptions::Subscriptions;
use crate::subscriptions::creation::mark_unconfirmed;
use api::client::Durability;
use api::event::ClientEvent;
use api::properties::REPLICATED;
use api::request::AckRequest;
use base::{RegionName, SubscriptionName};
use context::outbox::TopicEvent;
use context::primary::Routing;
use link::cursors::AckSync;
use std::collections::BTreeMap;
use subscription::env::{Env, SubId};
use subscription::{MoveReply, Subscription};
use tenancy::service::{Shard, is_mqtt_log};

/// The four components that messages pass through.
pub struct DataPath {
    pub log: TopicLog,
    pub subs: Subscriptions,
    pub replication: Replication,
    pub publishing: Publishing,
}

impl DataPath {
    pub(crate) fn new(log: TopicLog) -> Self {
        Self { log, subs: Default::default(), replication: Default::default(), publishing: Default::default() }
    }

    /// Runs `act` on one subscription with its environment; `None` if it does not exist.
    pub fn with_sub<R>(
        &mut self,
        id: SubId,
        env: &mut TopicEnv<'_>,
        act: impl FnOnce(&mut Subscription, &mut Env<'_>) -> R,
    ) -> Option<R> {
        self.subs.with_sub(id, &mut self.log, env, act)
    }

    /// Like [`Self::with_sub`], for the subscription of this name.
    pub fn with_named<R>(
        &mut self,
        name: &SubscriptionName,
        env: &mut TopicEnv<'_>,
        act: impl FnOnce(&mut Subscription, &mut Env<'_>) -> R,
    ) -> Option<R> {
        self.with_sub(*self.subs.by_name.get(name)?, env, act)
    }

    /// Like [`Self::with_named`], and passes on `ack` with its message IDs translated to local positions.
    pub fn with_local_ack<R>(
        &mut self,
        name: &SubscriptionName,
        ack: AckRequest,
        env: &mut TopicEnv<'_>,
        act: impl FnOnce(&mut Subscription, AckRequest, &mut Env<'_>) -> R,
    ) -> Option<R> {
        let sub = self.subs.named(name)?;
        let ack = AckRequest { acked: self.log.local_ack(ack.acked, sub.cursor()), ..ack };
        self.with_sub(sub.id(), env, |sub, sub_env| act(sub, ack, sub_env))
    }

    /// Called when the primary region or the set of replicated subscriptions changed.
    pub(crate) fn apply_primary(&mut self, env: &mut TopicEnv<'_>) {
        if env.core.is_fenced(self.log.name().namespace()) {
            self.publishing.queue.drop_responses(&self.log, env);
        }
        if !self.log.is_ready() {
            return; // No client is attached yet; waiting ones are checked once the topic is ready.
        }
        let core = env.core;
        let namespace = self.log.name().namespace().clone();
        match core.producer_routing(&namespace) {
            Routing::Local => (),
            Routing::Remote(to) => self.redirect_producers(Some(to), env),
            Routing::Switchover(_, to) => self.redirect_producers(to, env),
            Routing::Unconfirmed | Routing::Emptied => self.redirect_producers(None, env),
        }
        let routing = core.consumer_routing(&namespace);
        let is_draining = matches!(routing, Routing::Switchover(from, _) if *from == core.options.region_name);
        self.replication.replicated.set_drain_end(is_draining.then(|| drain_end(&self.log, env)));
        let subs: Vec<SubId> = self.subs.by_id.keys().copied().collect();
        for id in subs {
            if routing != Routing::Local
                && self.subs.by_id.get(&id).is_some_and(|sub| !sub.is_replicated() && sub.consumers.read_by_offset())
            {
                redirect_consumers(id, None, &mut self.log, &mut self.subs, env);
            }
            let is_affected = self.subs.is_replicated(id) && !self.subs.serves_everywhere(id, &self.log);
            let paused = is_affected && (routing != Routing::Local || self.log.awaits_commits());
            self.with_sub(id, env, |sub, sub_env| sub.set_paused(paused, sub_env)); // `redirects` I5
            match routing {
                _ if !paused => (),
                Routing::Local => (),
                Routing::Remote(to) => redirect_consumers(id, Some(to), &mut self.log, &mut self.subs, env),
                Routing::Switchover(..) if is_draining => (),
                Routing::Switchover(_, to) => redirect_consumers(id, to, &mut self.log, &mut self.subs, env),
                Routing::Unconfirmed | Routing::Emptied => {
                    redirect_consumers(id, None, &mut self.log, &mut self.subs, env)
                }
            }
        }
        self.replication.replicated.settle_drain(&mut self.log, &mut self.subs, env);
    }

    /// Redirects all producers, each after its last receipt (`redirects` I6).
    fn redirect_producers(&mut self, to: Option<&RegionName>, env: &mut TopicEnv<'_>) {
        let redirect = redirect_urls(self.log.name(), to, env);
        self.publishing.reject_unconfirmed("the namespace is served in another region: look the topic up again", env);
        for key in self.publishing.producers.take_all() {
            let api::client::ProducerKey { conn, producer_id } = key;
            env.out.redirect_connected_producer(conn, producer_id, redirect.clone());
            env.out.notify(TopicEvent::ProducerGone { conn, producer_id });
            self.publishing.queue.close_in_order(key, ClientEvent::ProducerClosed { producer_id }, env);
        }
    }

    /// Enables or disables replication of a subscription. The reply is sent once that is durable.
    pub(crate) fn set_replicated(&mut self, id: SubId, on: bool, reply: MoveReply, env: &mut TopicEnv<'_>) {
        let Self { log, subs, replication, .. } = self;
        let mut changes = BTreeMap::from([(REPLICATED.to_owned(), if on { "1" } else { "0" }.to_owned())]);
        if on && !replication.replicated.is_replicated(id) && subs.cursor_property(id, REPLICATED, log).is_none() {
            mark_unconfirmed(&mut changes, log);
        }
        subs.edit_cursor_properties(id, reply, log, env, |properties| properties.extend(changes));
        replication.replicated.refresh_replicated(id, log, subs, env);
        self.apply_primary(env);
    }

    /// Enables replication of a durable subscription at a client's request.
    pub(crate) fn request_replication(&mut self, id: SubId, env: &mut TopicEnv<'_>) {
        let durable = self.subs.by_id.get(&id).is_some_and(|sub| sub.durability() == Durability::Durable);
        if durable && self.subs.cursor_property(id, REPLICATED, &self.log) != Some("1") {
            self.set_replicated(id, true, MoveReply::Ignore, env);
        }
    }

    /// Handles a sync frame on another region's link to this topic.
    pub(crate) fn handle_sync(&mut self, from: &RegionName, link: u64, message: SyncMessage, env: &mut TopicEnv<'_>) {
        let Self { log, subs, replication, publishing } = self;
        if !log.is_ready() {
            return;
        }
        let key = replication.links.incoming_key(from, link);
        let Some(receiver) = key.and_then(|key| replication.links.incoming.get_mut(&key)) else {
            return replication.links.reject_attempt(from, link, env);
        };
        receiver.mark_used();

        match message {
            SyncMessage::Acks(sync) => self.apply_ack_sync(from, link, sync, Attempt::First, env),
            SyncMessage::Positions(positions) => {
                replication.links.handle_remote_positions(from, link, positions, log, env);
                self.resume_waiting_links(env);
            }
            SyncMessage::IdClaim(announcement) => {
                replication.replicated.handle_id_claim(from, link, announcement, log, subs, env);
            }
            SyncMessage::CreateSubscription { request, subscription } => {
                handle_create_request(from, link, request, subscription, log, subs, env);
            }
            SyncMessage::GetSequence { request, producer } => {
                let in_use = publishing.producers.has_name(&producer);
                handle_sequence_request(from, link, request, &producer, log, in_use, env);
            }
            // On an open link, these have gone to their components.
            SyncMessage::DelayEdits(_)
            | SyncMessage::Progress(_)
            | SyncMessage::Late(_)
            | SyncMessage::Values(_)
            | SyncMessage::Unknown => (),
            SyncMessage::Unreadable(error) => {
                let text = format!(
                    "acknowledgements from region {from} for a subscription of {} cannot be read: {error}",
                    log.name()
                );
                env.out.alarm(text);
            }
        }
    }

    /// Settles the active subscriptions, and retries the deferred ack syncs whose cursors are ready.
    pub(crate) fn settle_acks(&mut self, env: &mut TopicEnv<'_>) {
        let found = self.replication.replicated.ready_syncs(&self.subs, &self.replication.links);
        self.replication.replicated.settle_each(&mut self.log, &mut self.subs, env);
        if !found.is_empty() {
            for key in found {
                if let Some((link, sync)) = self.replication.replicated.take_deferred(&key) {
                    self.apply_ack_sync(&key.1, link, sync, Attempt::Retry, env);
                }
            }
            self.replication.replicated.settle_each(&mut self.log, &mut self.subs, env);
        }
    }

    /// Applies the acknowledgements that another region sent for a subscription.
    fn apply_ack_sync(
        &mut self,
        from: &RegionName,
        link: u64,
        sync: AckSync,
        attempt: Attempt,
        env: &mut TopicEnv<'_>,
    ) {
        let Self { log, subs, replication, .. } = self;
        if let Some(routed) = replication.replicated.route_ack_sync(from, link, sync, log, subs, env) {
            self.request_replication(routed.id, env);
            self.replication.replicated.merge_ack_sync(routed, attempt, &mut self.log, &mut self.subs, env);
        }
    }

    /// Pending entries that an MQTT shard counts as its backlog. Their publisher no longer waits for them, so a resent QoS 2
    /// message would otherwise pass the shard's barrier before its first copy is stored.
    pub(crate) fn pending_mqtt_backlog(&self, subscription: &SubscriptionName) -> u64 {
        let log = &self.log;
        let publishing = &self.publishing;
        let is_shard = is_mqtt_log(log.name()) && Shard::is_subscription(subscription.as_str());
        if !is_shard {
            return 0;
        }
        publishing.queue.count_through_abandoned(|key| publishing.producers.contains(key))
    }
}
