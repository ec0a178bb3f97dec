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
//! - I8  a producer of the C++ client is redirected only while its command is unanswered, because it cannot be sending then.

use crate::TopicEnv;
use crate::call::spec::{ProducerSpec, SubscribeSpec, reject_consumer};
use crate::log::TopicLog;
use crate::replication::links::Links;
use crate::replication::replicated::ReplicatedSubs;
use crate::subscriptions::Subscriptions;
use api::client::{ConsumerSpec, Durability};
use api::client_library::ClientLibrary;
use api::event::{BrokerUrls, ClientEvent, ErrorCode, Redirected};
use base::{Mono, RegionName, TopicName};
use context::outbox::TopicEvent;
use context::primary::{Routing, SERVED_PROPERTY, is_served_everywhere};
use std::time::Duration;
use subscription::env::SubId;
use subscription::{MoveReply, Subscription};

/// The remaining consumers are redirected this long before the switchover's deadline.
const DRAIN_MARGIN: Duration = Duration::from_millis(500);

/// The last sequence id of a producer's name in the primary region.
#[derive(Clone, Copy, Debug)]
pub enum LastSequenceId {
    /// `None`: the name is new, or deduplication is off.
    Known(Option<u64>),
    Unknown,
}

/// The URLs that a topic's clients are redirected to; empty while the region is unknown.
pub fn redirect_urls(topic: &TopicName, region: Option<&RegionName>, env: &TopicEnv<'_>) -> BrokerUrls {
    region.map(|region| env.core.redirect_urls(region, topic.namespace())).unwrap_or_default()
}

fn redirect_for(topic: &TopicName, routing: Routing<'_>, env: &TopicEnv<'_>) -> Option<(BrokerUrls, String)> {
    let redirect = match routing {
        Routing::Local => return None,
        Routing::Remote(primary) => redirect_urls(topic, Some(primary), env),
        Routing::Switchover(..) | Routing::Unconfirmed | Routing::Emptied => BrokerUrls::default(),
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
    let conn = spec.key.conn;
    let producer_id = spec.key.producer_id;
    let is_accepted = match last {
        _ if env.out.library(conn) == ClientLibrary::Cpp => false, // I8
        LastSequenceId::Known(last) if env.out.can_redirect(conn, &redirect) => {
            env.out.emit(conn, ClientEvent::ProducerReady(spec.ready(last, spec.topic_epoch))); // I7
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

impl ReplicatedSubs {
    /// Redirects a producer that another region serves; false if it is served here.
    pub(crate) fn redirect_new_producer(
        &mut self,
        spec: &ProducerSpec,
        log: &TopicLog,
        env: &mut TopicEnv<'_>,
    ) -> bool {
        // The Go client retries only after its first success, which raises its epoch and fixes its sequence ids. Each further
        // success resets its backoff, which errors would raise to a minute.
        let is_go = env.out.library(spec.key.conn) == ClientLibrary::Go;
        if !log.is_dedup_enabled() || (is_go && spec.epoch > 0) {
            return redirect_if_remote(log.name(), LastSequenceId::Known(None), spec, env);
        }
        // The Java client picks a region of the URL at random, so repeated errors would raise its backoff too.
        let is_java_retry = env.out.library(spec.key.conn) == ClientLibrary::Java && spec.epoch > 1;
        if let Routing::Remote(primary) = env.core.producer_routing(log.name().namespace())
            && (is_go || is_java_retry)
            && log.settings().remote_regions.contains(primary)
            && self.state.or_default().sequence_queries.add(env.now.mono, spec)
        {
            return true;
        }
        redirect_if_remote(log.name(), LastSequenceId::Unknown, spec, env)
    }

    /// Redirects a consumer that another region serves; false if it is served here.
    pub(crate) fn redirect_new_consumer(
        &mut self,
        spec: &SubscribeSpec,
        log: &TopicLog,
        subs: &Subscriptions,
        links: &Links,
        env: &mut TopicEnv<'_>,
    ) -> bool {
        let core = env.core;
        let routing = core.consumer_routing(log.name().namespace());
        if routing == Routing::Local || !needs_primary(spec, log, subs) {
            return false;
        }
        let Some((redirect, text)) = redirect_for(log.name(), routing, env) else { return false };
        match routing {
            Routing::Remote(primary) if env.out.can_redirect(spec.consumer.key.conn, &redirect) => {
                self.forward_subscribe(spec, primary, log, subs, links, env)
            }
            _ => reject_consumer(&spec.consumer, ErrorCode::NotReady, &text, env.out),
        }
        true
    }

    /// Redirects the consumers that have acknowledged everything they received, or all of them at the drain deadline.
    /// Their subscriptions are paused (I5), and the producers were redirected after their receipts (I6).
    pub(crate) fn settle_drain(&self, log: &mut TopicLog, subs: &mut Subscriptions, env: &mut TopicEnv<'_>) {
        let Some(until) = self.state.drain_until else { return };
        let all = until <= env.now.mono;
        let core = env.core;
        let ledger = log.ledger();
        let is_done = |sub: &Subscription| sub.is_paused() && sub.is_active() && (all || sub.is_settled(ledger));
        let done: Vec<SubId> = subs.connected().filter(|sub| is_done(sub)).map(Subscription::id).collect();
        let to = core.primary_record(log.name().namespace()).and_then(|record| record.to.as_ref());
        for id in done {
            redirect_consumers(id, to, log, subs, env);
        }
    }

    pub(crate) fn set_drain_end(&mut self, until: Option<Mono>) {
        if self.state.drain_until != until {
            self.state.or_default().drain_until = until;
        }
    }

    /// The next deadline of [`Self::settle_drain`].
    pub(crate) fn drain_deadline(&self, subs: &Subscriptions) -> Option<Mono> {
        self.state.drain_until.filter(|_| subs.connected().any(Subscription::is_paused))
    }
}

/// Confirms a subscribe request and redirects the consumer to the primary region.
pub(crate) fn redirect_consumer(consumer: &ConsumerSpec, primary: &RegionName, log: &TopicLog, env: &mut TopicEnv<'_>) {
    let conn = consumer.key.conn;
    let consumer_id = consumer.key.consumer_id;
    let urls = redirect_urls(log.name(), Some(primary), env);
    env.out.emit(conn, ClientEvent::Success { request_id: consumer.request_id }); // I7
    env.out.redirect_new_consumer(conn, consumer_id, urls);
    env.out.notify(TopicEvent::ConsumerRedirected { conn, consumer_id });
}

/// Whether the requested subscription is replicated and served only in the primary region.
fn needs_primary(spec: &SubscribeSpec, log: &TopicLog, subs: &Subscriptions) -> bool {
    if spec.durability == Durability::NonDurable || !log.name().is_persistent() {
        return spec.consumer.options.by_offset;
    }
    if is_served_everywhere(&spec.properties) || is_served_everywhere(&spec.consumer.metadata) {
        return false;
    }
    match subs.by_name.get(&spec.name) {
        Some(id) => (spec.replicated || subs.is_replicated(*id)) && !subs.serves_everywhere(*id, log),
        None => spec.replicated || log.settings().policies.replicate_subscription_state == Some(true),
    }
}

/// Stores in the cursor that an admitted consumer asked for its subscription to be served in every region.
pub(crate) fn store_served_property(
    id: SubId,
    spec: &SubscribeSpec,
    log: &mut TopicLog,
    subs: &mut Subscriptions,
    env: &mut TopicEnv<'_>,
) {
    let is_requested = is_served_everywhere(&spec.properties) || is_served_everywhere(&spec.consumer.metadata);
    if !is_requested || spec.durability == Durability::NonDurable || subs.serves_everywhere(id, log) {
        return;
    }
    subs.edit_cursor_properties(id, MoveReply::Ignore, log, env, |properties| {
        properties.insert(SERVED_PROPERTY.to_owned(), context::primary::EVERYWHERE.to_owned());
    });
    subs.with_sub(id, log, env, |sub, sub_env| sub.set_paused(false, sub_env));
}

/// When consumers are redirected even if they have unacknowledged messages.
pub(crate) fn drain_end(log: &TopicLog, env: &TopicEnv<'_>) -> Mono {
    let deadline = env.core.switchover_deadlines.get(log.name().namespace());
    let left = deadline.map_or(Duration::ZERO, |deadline| deadline.since(env.now.mono));
    env.now.mono + left.saturating_sub(DRAIN_MARGIN)
}

pub(crate) fn redirect_consumers(
    id: SubId,
    to: Option<&RegionName>,
    log: &mut TopicLog,
    subs: &mut Subscriptions,
    env: &mut TopicEnv<'_>,
) {
    let redirect = redirect_urls(log.name(), to, env);
    subs.with_sub(id, log, env, |sub, sub_env| sub.redirect_all(&redirect, sub_env));
}
