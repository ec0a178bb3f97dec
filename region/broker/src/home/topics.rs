//! Producers and consumers of a topic whose namespace is served in another region.
//!
//! **What**  They are sent there: a client of Pulsar's protocol is told where to look, then its producer or consumer is closed, after
//! which it looks the topic up again. Whoever is sent away by a home that is being left goes in order: producers behind their last
//! receipts, consumers when they have acknowledged all that they got, or when the time is nearly over.
//!
//! **Invariants**
//! - I5  while a home is being left nothing is delivered of its replicated subscriptions, and acknowledgements are taken.
//! - I6  what was stored is answered before its producer is sent away: nobody sends it a second time.
//! - I7  a newcomer is let in before it is sent away. A consumer of the official C++ client stands still for ever, and its connection
//!   with it, when it is told to move while its command is not answered (`ClientConnection::handleTopicMigrated` of 4.2.0); the Go
//!   client gives up when its first command is refused.

use crate::client_library::ClientLibrary;
use crate::env::SubId;
use crate::fact::{Fact, Moved, ProducerReady, Why};
use crate::home::{SERVED, Stand, says_everywhere};
use crate::io::ConnId;
use crate::outbox::Note;
use crate::subscription::{ConsumerSpec, Durability, MoveReply, Subscription};
use crate::topic::producers::ProducerSpec;
use crate::topic::subscribe::SubscribeSpec;
use crate::topic::{Topic, TopicEnv};
use base::{Mono, RegionName, TopicName};
use managed::Cursor;
use std::time::Duration;
use wire::commands::BrokerUrls;

/// So long before the end of a move the last consumers are sent away.
const FAREWELL: Duration = Duration::from_millis(500);

/// The last sequence id of a producer's name in the primary region.
#[derive(Clone, Copy, Debug)]
pub(crate) enum LastSequenceId {
    /// `None`: the name is new, or deduplication is off.
    Known(Option<u64>),
    Unknown,
}

/// What a producer is told that goes on at once: what it brought stays as it is.
fn passing(spec: &ProducerSpec, last_sequence_id: Option<u64>) -> ProducerReady {
    let ProducerSpec { request_id, schema_version, topic_epoch, .. } = *spec;
    ProducerReady { request_id, name: spec.name.clone(), last_sequence_id, schema_version, topic_epoch }
}

/// Where clients of a topic are told to look; nowhere, while that is not known.
pub(crate) fn way_to(topic: &TopicName, region: Option<&RegionName>, env: &TopicEnv<'_>) -> BrokerUrls {
    region.map(|region| env.core.way_to(region, topic.namespace())).unwrap_or_default()
}

fn way_out(topic: &TopicName, stand: Stand<'_>, env: &TopicEnv<'_>) -> Option<(BrokerUrls, String)> {
    let way = match stand {
        Stand::Here => return None,
        Stand::By(home) => way_to(topic, Some(home), env),
        Stand::Moving(..) | Stand::Doubtful => BrokerUrls::default(),
    };
    let has_way = way.plain.is_some() || way.tls.is_some();
    Some((way, stand.reason(topic.namespace(), has_way)))
}

/// Sends a producer that is served elsewhere there; false when it is served here. It gets a success response only if its last
/// sequence id is known: it would reuse ids otherwise, and its messages would be dropped as duplicates.
pub(crate) fn turn_producer_away(
    topic: &TopicName,
    last: LastSequenceId,
    spec: &ProducerSpec,
    env: &mut TopicEnv<'_>,
) -> bool {
    let core = env.core;
    let Some((way, text)) = way_out(topic, core.producers_stand(topic.namespace()), env) else { return false };
    let (conn, producer_id) = (spec.key.conn, spec.key.producer_id);
    let is_let_in = match last {
        LastSequenceId::Known(last) if env.out.can_move(conn, &way) => {
            env.out.tell(conn, Fact::ProducerReady(Box::new(passing(spec, last)))); // I7
            true
        }
        _ => false,
    };
    env.out.tell(conn, Fact::Moved { what: Moved::Producer(producer_id), urls: way });
    if is_let_in {
        env.out.tell(conn, Fact::ProducerClosed { producer_id });
    } else {
        env.out.refuse(conn, spec.request_id, (Why::NotReady, text));
    }
    env.out.note(Note::ProducerGone { conn, producer_id });
    true
}

impl Topic {
    fn way(&self, region: Option<&RegionName>, env: &TopicEnv<'_>) -> BrokerUrls {
        way_to(&self.name, region, env)
    }

    // ---- newcomers ----

    /// Sends a producer that is served elsewhere there; false when it is served here.
    pub(crate) fn turn_producer_away(&mut self, spec: &ProducerSpec, env: &mut TopicEnv<'_>) -> bool {
        // The Go client retries only after its first success, which raises its epoch and fixes its sequence ids. Each further
        // success resets its backoff, which errors would raise to a minute.
        let is_go = env.out.library(spec.key.conn) == ClientLibrary::Go;
        if !self.settings.policies.deduplication_enabled || (is_go && spec.epoch > 0) {
            return turn_producer_away(&self.name, LastSequenceId::Known(None), spec, env);
        }
        if let Stand::By(primary) = env.core.producers_stand(self.name.namespace())
            && is_go
            && self.settings.remote_regions.contains(primary)
            && self.replicated.sequence_queries.add(env.now.mono, spec)
        {
            return true;
        }
        turn_producer_away(&self.name, LastSequenceId::Unknown, spec, env)
    }

    /// The same of a consumer.
    pub(crate) fn turn_consumer_away(&mut self, spec: &SubscribeSpec, env: &mut TopicEnv<'_>) -> bool {
        let core = env.core;
        let stand = core.consumers_stand(self.name.namespace());
        if stand == Stand::Here || !self.wants_home(spec) {
            return false;
        }
        let Some((way, text)) = way_out(&self.name, stand, env) else { return false };
        let (conn, consumer_id) = (spec.consumer.key.conn, spec.consumer.key.consumer_id);
        match stand {
            Stand::By(primary) if env.out.can_move(conn, &way) => self.forward_subscribe(spec, primary, env),
            _ => {
                env.out.tell(conn, spec.consumer.refused(Why::NotReady, &text));
                env.out.note(Note::ConsumerGone { conn, consumer_id });
            }
        }
        true
    }

    /// Confirms a subscribe request and redirects the consumer to the primary region.
    pub(crate) fn redirect_consumer(&self, consumer: &ConsumerSpec, primary: &RegionName, env: &mut TopicEnv<'_>) {
        let (conn, consumer_id, urls) = (consumer.key.conn, consumer.key.consumer_id, self.way(Some(primary), env));
        env.out.tell(conn, Fact::Done { request_id: consumer.request_id }); // I7
        env.out.redirect_new_consumer(conn, consumer_id, urls);
        env.out.note(Note::ConsumerSentAway { conn, consumer_id });
    }

    /// Whether what a client subscribes to is replicated, and served at home alone.
    fn wants_home(&self, spec: &SubscribeSpec) -> bool {
        if spec.durability == Durability::Volatile || !self.name.is_persistent() {
            return false;
        }
        if says_everywhere(&spec.properties) || says_everywhere(&spec.consumer.metadata) {
            return false;
        }
        match self.subs.by_name.get(&spec.name) {
            Some(id) => (spec.replicated || self.is_replicated(*id)) && !self.is_everywhere(*id),
            None => spec.replicated || self.settings.policies.replicate_subscription_state == Some(true),
        }
    }

    fn is_replicated(&self, id: SubId) -> bool {
        self.subs.by_id.get(&id).is_some_and(Subscription::is_replicated)
    }

    fn is_everywhere(&self, id: SubId) -> bool {
        let cursor = self.subs.by_id.get(&id).and_then(|sub| self.ledger.cursor(sub.cursor()));
        cursor.is_some_and(|cursor| says_everywhere(cursor.properties()))
    }

    /// A client that was let in says that every region serves its subscription: that is kept with it.
    pub(crate) fn keep_served(&mut self, id: SubId, spec: &SubscribeSpec, env: &mut TopicEnv<'_>) {
        let says = says_everywhere(&spec.properties) || says_everywhere(&spec.consumer.metadata);
        if !says || spec.durability == Durability::Volatile || self.is_everywhere(id) {
            return;
        }
        let Some(cursor) = self.subs.by_id.get(&id).map(Subscription::cursor) else { return };
        let mut properties = self.ledger.cursor(cursor).map(Cursor::properties).cloned().unwrap_or_default();
        properties.insert(SERVED.to_owned(), super::EVERYWHERE.to_owned());
        let ctx = self.requests.context(SubId(0));
        self.admin.expect_cursor(ctx, MoveReply::Nobody);
        self.ledger.set_cursor_properties(env.now, cursor, properties, ctx, &mut self.ledger_fx);
        self.with_sub(id, env, |sub, sub_env| sub.set_paused(false, sub_env));
    }

    // ---- those who are here ----

    /// Where the namespace is served changed, or what is replicated.
    pub(crate) fn follow_home(&mut self, env: &mut TopicEnv<'_>) {
        if !self.is_ready() {
            return; // Nobody was let in, and whoever waits is looked at then.
        }
        let (core, namespace) = (env.core, self.name.namespace().clone());
        match core.producers_stand(&namespace) {
            Stand::Here => (),
            Stand::By(to) => self.send_producers(Some(to), env),
            Stand::Moving(_, to) => self.send_producers(to, env),
            Stand::Doubtful => self.send_producers(None, env),
        }
        let stand = core.consumers_stand(&namespace);
        let is_left = matches!(stand, Stand::Moving(from, _) if *from == core.options.region_name);
        self.leaving = if is_left { Some(self.farewell_at(env)) } else { None };
        let subs: Vec<SubId> = self.subs.by_id.keys().copied().collect();
        for id in subs {
            let is_concerned = self.is_replicated(id) && !self.is_everywhere(id);
            let paused = is_concerned && stand != Stand::Here;
            self.with_sub(id, env, |sub, sub_env| sub.set_paused(paused, sub_env)); // I5
            match stand {
                _ if !paused => (),
                Stand::Here => (),
                Stand::By(to) => self.send_consumers(id, Some(to), env),
                Stand::Moving(..) if is_left => (),
                Stand::Moving(_, to) => self.send_consumers(id, to, env),
                Stand::Doubtful => self.send_consumers(id, None, env),
            }
        }
        self.settle_leaving(env);
    }

    /// When those who have not acknowledged everything are sent away.
    fn farewell_at(&self, env: &TopicEnv<'_>) -> Mono {
        let until_ms = env.core.home_record(self.name.namespace()).and_then(|record| record.until_ms).unwrap_or(0);
        let left = Duration::from_millis(until_ms.saturating_sub(env.now.wall_ms));
        env.now.mono + left.saturating_sub(FAREWELL)
    }

    /// Producers go behind their last receipts (I6).
    fn send_producers(&mut self, to: Option<&RegionName>, env: &mut TopicEnv<'_>) {
        let way = self.way(to, env);
        self.refuse_unready("the namespace is served in another region: look the topic up again", env);
        for key in self.producers.take_all() {
            let crate::topic::producers::ProducerKey { conn, producer_id } = key;
            env.out.tell(conn, Fact::Moved { what: Moved::Producer(producer_id), urls: way.clone() });
            env.out.note(Note::ProducerGone { conn, producer_id });
            if let Err(closed) = self.publishing.close_after(key, Fact::ProducerClosed { producer_id }) {
                env.out.tell(conn, closed);
            }
        }
    }

    fn send_consumers(&mut self, id: SubId, to: Option<&RegionName>, env: &mut TopicEnv<'_>) {
        let way = self.way(to, env);
        self.with_sub(id, env, |sub, sub_env| sub.send_away(&way, sub_env));
    }

    /// Sends away the consumers that have acknowledged all that they got; everybody once the time is nearly over.
    pub(crate) fn settle_leaving(&mut self, env: &mut TopicEnv<'_>) {
        let Some(until) = self.leaving else { return };
        let all = until <= env.now.mono;
        let (core, ledger) = (env.core, &self.ledger);
        let is_done = |sub: &Subscription| sub.is_paused() && sub.is_active() && (all || sub.is_settled(ledger));
        let done: Vec<SubId> = self.subs.connected().filter(|sub| is_done(sub)).map(Subscription::id).collect();
        let to = core.home_record(self.name.namespace()).and_then(|record| record.to.as_ref());
        for id in done {
            self.send_consumers(id, to, env);
        }
    }

    /// When [`Topic::settle_leaving`] has something to do because of the time.
    pub(crate) fn farewell(&self) -> Option<Mono> {
        self.leaving.filter(|_| self.subs.connected().any(Subscription::is_paused))
    }

    /// A connection whose consumer was sent away acknowledges what it got before.
    pub(crate) fn handle_late_ack(
        &mut self,
        name: &base::SubscriptionName,
        conn: ConnId,
        ack: crate::ask::AckAsk,
        env: &mut TopicEnv<'_>,
    ) {
        if let Some((id, cursor)) = self.subs.named(name).map(|sub| (sub.id(), sub.cursor())) {
            let ack = crate::ask::AckAsk { acked: self.acked_here(ack.acked, cursor), ..ack };
            self.with_sub(id, env, |sub, sub_env| sub.handle_late_ack(conn, ack, sub_env));
        }
    }
}
