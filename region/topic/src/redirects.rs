//! Redirection of a topic's producers and consumers to the namespace's primary region.
//!
//! A Pulsar client is sent the new service URL, then its producer or consumer is closed, and it repeats the lookup. During a
//! switchover the old primary drains first: producers are redirected after their last receipts, consumers once they have
//! acknowledged everything that they received, or shortly before the deadline.
//!
//! **Invariants**
//! - I5  during a switchover the old primary dispatches nothing on replicated subscriptions, but accepts acknowledgements.
//! - I6  stored messages get their receipts before the producer is redirected, so that it does not resend them.
//! - I7  a new client gets a success response before it is redirected. A consumer of the official C++ client hangs for ever, with
//!   its connection, if redirected while its command is unanswered (`ClientConnection::handleTopicMigrated` of 4.2.0); the Go
//!   client gives up if its first command is rejected.

use crate::producers::ProducerSpec;
use crate::subscribe::SubscribeSpec;
use crate::{Topic, TopicEnv};
use api::client::{ConsumerSpec, Durability};
use api::client_library::ClientLibrary;
use api::event::{ClientEvent, ErrorCode, ProducerReady, Redirected};
use api::io::ConnId;
use base::{Mono, RegionName, TopicName};
use context::outbox::TopicEvent;
use context::primary::{Routing, SERVED_PROPERTY, is_served_everywhere};
use managed::Cursor;
use std::time::Duration;
use subscription::env::SubId;
use subscription::{MoveReply, Subscription};
use wire::commands::BrokerUrls;

/// The remaining consumers are redirected this long before the switchover's deadline.
const DRAIN_MARGIN: Duration = Duration::from_millis(500);

/// The last sequence id of a producer's name in the primary region.
#[derive(Clone, Copy, Debug)]
pub enum LastSequenceId {
    /// `None`: the name is new, or deduplication is off.
    Known(Option<u64>),
    Unknown,
}

/// The success response for a producer that is redirected at once; it echoes the request's values.
fn ready_for_redirect(spec: &ProducerSpec, last_sequence_id: Option<u64>) -> ProducerReady {
    let ProducerSpec { request_id, schema_version, topic_epoch, .. } = *spec;
    ProducerReady { request_id, name: spec.name.clone(), last_sequence_id, schema_version, topic_epoch }
}

/// The URLs that a topic's clients are redirected to; empty while the region is unknown.
pub fn redirect_urls(topic: &TopicName, region: Option<&RegionName>, env: &TopicEnv<'_>) -> BrokerUrls {
    region.map(|region| env.core.redirect_urls(region, topic.namespace())).unwrap_or_default()
}

fn redirect_for(topic: &TopicName, routing: Routing<'_>, env: &TopicEnv<'_>) -> Option<(BrokerUrls, String)> {
    let redirect = match routing {
        Routing::Local => return None,
        Routing::Remote(primary) => redirect_urls(topic, Some(primary), env),
        Routing::Switchover(..) | Routing::Unconfirmed => BrokerUrls::default(),
    };
    let has_url = redirect.plain.is_some() || redirect.tls.is_some();
    Some((redirect, routing.reason(topic.namespace(), has_url)))
}

/// Redirects a producer that another region serves; false if it is served here. It gets a success response only if its last
/// sequence id is known: otherwise it would reuse ids, and its messages would be dropped as duplicates.
pub fn redirect_if_remote(
    topic: &TopicName,
    last: LastSequenceId,
    spec: &ProducerSpec,
    env: &mut TopicEnv<'_>,
) -> bool {
    let core = env.core;
    let Some((redirect, text)) = redirect_for(topic, core.producer_routing(topic.namespace()), env) else {
        return false;
    };
    let (conn, producer_id) = (spec.key.conn, spec.key.producer_id);
    let is_accepted = match last {
        LastSequenceId::Known(last) if env.out.can_redirect(conn, &redirect) => {
            env.out.emit(conn, ClientEvent::ProducerReady(Box::new(ready_for_redirect(spec, last)))); // I7
            true
        }
        _ => false,
    };
    env.out.emit(conn, ClientEvent::Redirect { handle: Redirected::Producer(producer_id), urls: redirect });
    if is_accepted {
        env.out.emit(conn, ClientEvent::ProducerClosed { producer_id });
    } else {
        env.out.reject(conn, spec.request_id, (ErrorCode::NotReady, text));
    }
    env.out.notify(TopicEvent::ProducerGone { conn, producer_id });
    true
}

impl Topic {
    fn urls_of(&self, region: Option<&RegionName>, env: &TopicEnv<'_>) -> BrokerUrls {
        redirect_urls(&self.name, region, env)
    }

    // ---- new clients ----

    /// Redirects a producer that another region serves; false if it is served here.
    pub(crate) fn redirect_new_producer(&mut self, spec: &ProducerSpec, env: &mut TopicEnv<'_>) -> bool {
        // The Go client retries only after its first success, which raises its epoch and fixes its sequence ids. Each further
        // success resets its backoff, which errors would raise to a minute.
        let is_go = env.out.library(spec.key.conn) == ClientLibrary::Go;
        if !self.settings.policies.deduplication_enabled || (is_go && spec.epoch > 0) {
            return redirect_if_remote(&self.name, LastSequenceId::Known(None), spec, env);
        }
        if let Routing::Remote(primary) = env.core.producer_routing(self.name.namespace())
            && is_go
            && self.settings.remote_regions.contains(primary)
            && self.replicated.sequence_queries.add(env.now.mono, spec)
        {
            return true;
        }
        redirect_if_remote(&self.name, LastSequenceId::Unknown, spec, env)
    }

    /// Redirects a consumer that another region serves; false if it is served here.
    pub(crate) fn redirect_new_consumer(&mut self, spec: &SubscribeSpec, env: &mut TopicEnv<'_>) -> bool {
        let core = env.core;
        let routing = core.consumer_routing(self.name.namespace());
        if routing == Routing::Local || !self.needs_primary(spec) {
            return false;
        }
        let Some((redirect, text)) = redirect_for(&self.name, routing, env) else { return false };
        let (conn, consumer_id) = (spec.consumer.key.conn, spec.consumer.key.consumer_id);
        match routing {
            Routing::Remote(primary) if env.out.can_redirect(conn, &redirect) => {
                self.forward_subscribe(spec, primary, env)
            }
            _ => {
                env.out.emit(conn, spec.consumer.rejection(ErrorCode::NotReady, &text));
                env.out.notify(TopicEvent::ConsumerGone { conn, consumer_id });
            }
        }
        true
    }

    /// Confirms a subscribe request and redirects the consumer to the primary region.
    pub(crate) fn redirect_consumer(&self, consumer: &ConsumerSpec, primary: &RegionName, env: &mut TopicEnv<'_>) {
        let (conn, consumer_id, urls) = (consumer.key.conn, consumer.key.consumer_id, self.urls_of(Some(primary), env));
        env.out.emit(conn, ClientEvent::Success { request_id: consumer.request_id }); // I7
        env.out.redirect_new_consumer(conn, consumer_id, urls);
        env.out.notify(TopicEvent::ConsumerRedirected { conn, consumer_id });
    }

    /// Whether the requested subscription is replicated and served only in the primary region.
    fn needs_primary(&self, spec: &SubscribeSpec) -> bool {
        if spec.durability == Durability::NonDurable || !self.name.is_persistent() {
            return false;
        }
        if is_served_everywhere(&spec.properties) || is_served_everywhere(&spec.consumer.metadata) {
            return false;
        }
        match self.subs.by_name.get(&spec.name) {
            Some(id) => (spec.replicated || self.is_replicated(*id)) && !self.serves_everywhere(*id),
            None => spec.replicated || self.settings.policies.replicate_subscription_state == Some(true),
        }
    }

    fn is_replicated(&self, id: SubId) -> bool {
        self.subs.by_id.get(&id).is_some_and(Subscription::is_replicated)
    }

    fn serves_everywhere(&self, id: SubId) -> bool {
        let cursor = self.subs.by_id.get(&id).and_then(|sub| self.ledger.cursor(sub.cursor()));
        cursor.is_some_and(|cursor| is_served_everywhere(cursor.properties()))
    }

    /// Stores in the cursor that an admitted consumer asked for its subscription to be served in every region.
    pub(crate) fn store_served_property(&mut self, id: SubId, spec: &SubscribeSpec, env: &mut TopicEnv<'_>) {
        let is_requested = is_served_everywhere(&spec.properties) || is_served_everywhere(&spec.consumer.metadata);
        if !is_requested || spec.durability == Durability::NonDurable || self.serves_everywhere(id) {
            return;
        }
        let Some(cursor) = self.subs.by_id.get(&id).map(Subscription::cursor) else { return };
        let mut properties = self.ledger.cursor(cursor).map(Cursor::properties).cloned().unwrap_or_default();
        properties.insert(SERVED_PROPERTY.to_owned(), context::primary::EVERYWHERE.to_owned());
        let ctx = self.requests.context(SubId(0));
        self.admin.expect_cursor(ctx, MoveReply::Ignore);
        self.ledger.set_cursor_properties(env.now, cursor, properties, ctx, &mut self.ledger_fx);
        self.with_sub(id, env, |sub, sub_env| sub.set_paused(false, sub_env));
    }

    // ---- connected clients ----

    /// Called when the primary region or the set of replicated subscriptions changed.
    pub fn apply_primary(&mut self, env: &mut TopicEnv<'_>) {
        if !self.is_ready() {
            return; // No client is attached yet; waiting ones are checked once the topic is ready.
        }
        let (core, namespace) = (env.core, self.name.namespace().clone());
        match core.producer_routing(&namespace) {
            Routing::Local => (),
            Routing::Remote(to) => self.redirect_producers(Some(to), env),
            Routing::Switchover(_, to) => self.redirect_producers(to, env),
            Routing::Unconfirmed => self.redirect_producers(None, env),
        }
        let routing = core.consumer_routing(&namespace);
        let is_draining = matches!(routing, Routing::Switchover(from, _) if *from == core.options.region_name);
        self.drain_until = if is_draining { Some(self.drain_end(env)) } else { None };
        let subs: Vec<SubId> = self.subs.by_id.keys().copied().collect();
        for id in subs {
            let is_affected = self.is_replicated(id) && !self.serves_everywhere(id);
            let paused = is_affected && routing != Routing::Local;
            self.with_sub(id, env, |sub, sub_env| sub.set_paused(paused, sub_env)); // I5
            match routing {
                _ if !paused => (),
                Routing::Local => (),
                Routing::Remote(to) => self.redirect_consumers(id, Some(to), env),
                Routing::Switchover(..) if is_draining => (),
                Routing::Switchover(_, to) => self.redirect_consumers(id, to, env),
                Routing::Unconfirmed => self.redirect_consumers(id, None, env),
            }
        }
        self.settle_drain(env);
    }

    /// When consumers are redirected even if they have unacknowledged messages.
    fn drain_end(&self, env: &TopicEnv<'_>) -> Mono {
        let until_ms = env.core.primary_record(self.name.namespace()).and_then(|record| record.until_ms).unwrap_or(0);
        let left = Duration::from_millis(until_ms.saturating_sub(env.now.wall_ms));
        env.now.mono + left.saturating_sub(DRAIN_MARGIN)
    }

    /// Redirects all producers, each after its last receipt (I6).
    fn redirect_producers(&mut self, to: Option<&RegionName>, env: &mut TopicEnv<'_>) {
        let redirect = self.urls_of(to, env);
        self.reject_unconfirmed("the namespace is served in another region: look the topic up again", env);
        for key in self.producers.take_all() {
            let api::client::ProducerKey { conn, producer_id } = key;
            env.out.emit(
                conn,
                ClientEvent::Redirect { handle: Redirected::Producer(producer_id), urls: redirect.clone() },
            );
            env.out.notify(TopicEvent::ProducerGone { conn, producer_id });
            if let Err(closed) = self.publishing.close_after(key, ClientEvent::ProducerClosed { producer_id }) {
                env.out.emit(conn, closed);
            }
        }
    }

    fn redirect_consumers(&mut self, id: SubId, to: Option<&RegionName>, env: &mut TopicEnv<'_>) {
        let redirect = self.urls_of(to, env);
        self.with_sub(id, env, |sub, sub_env| sub.redirect_all(&redirect, sub_env));
    }

    /// Redirects the consumers that have acknowledged everything they received, or all of them at the drain deadline.
    pub(crate) fn settle_drain(&mut self, env: &mut TopicEnv<'_>) {
        let Some(until) = self.drain_until else { return };
        let all = until <= env.now.mono;
        let (core, ledger) = (env.core, &self.ledger);
        let is_done = |sub: &Subscription| sub.is_paused() && sub.is_active() && (all || sub.is_settled(ledger));
        let done: Vec<SubId> = self.subs.connected().filter(|sub| is_done(sub)).map(Subscription::id).collect();
        let to = core.primary_record(self.name.namespace()).and_then(|record| record.to.as_ref());
        for id in done {
            self.redirect_consumers(id, to, env);
        }
    }

    /// The next deadline of [`Topic::settle_drain`].
    pub(crate) fn drain_deadline(&self) -> Option<Mono> {
        self.drain_until.filter(|_| self.subs.connected().any(Subscription::is_paused))
    }

    /// Handles an ack from a connection whose consumer was already redirected.
    pub fn handle_late_ack(
        &mut self,
        name: &base::SubscriptionName,
        conn: ConnId,
        ack: api::request::AckRequest,
        env: &mut TopicEnv<'_>,
    ) {
        if let Some((id, cursor)) = self.subs.named(name).map(|sub| (sub.id(), sub.cursor())) {
            let ack = api::request::AckRequest { acked: self.local_ack(ack.acked, cursor), ..ack };
            self.with_sub(id, env, |sub, sub_env| sub.handle_late_ack(conn, ack, sub_env));
        }
    }
}
