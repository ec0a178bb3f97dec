//! One client connection: who it is, what it has, and what it asks for, whatever its protocol.
//!
//! **States**  Handshaking → Active → Closing.  Before the handshake a client can only say who it is.
//!
//! **Invariants**
//! - I1  every ask that names an object is authorised against that object before anything else happens.
//! - I2  producers and consumers of a session are exactly those that the topics know of, up to notes not yet delivered.
//!
//! **Not here**  What topics do with asks (`topic`). Pulsar's protocol has `pulsar`, which reads its commands, `asks` and `speech`.
//!
//! **Tests**  `tests/`: a broker with its metadata and storage, to which clients are connected.

pub(crate) mod asks;
mod connect;
mod consume;
mod held;
pub(crate) mod keys;
pub(crate) mod lanes;
pub(crate) mod layouts;
pub(crate) mod listing;
pub(crate) mod listing_queue;
mod login;
pub(crate) mod lookup;
mod name_scan;
pub(crate) mod pattern;
mod produce;
mod pulsar;
mod queries;
pub(crate) mod refusals;
mod renewal;
pub(crate) mod revoked;
mod scalable;
pub(crate) mod schema;
pub(crate) mod speech;
pub(crate) mod teardown;
#[cfg(test)]
mod tests;
#[cfg(test)]
mod tests_matrix;
mod topic_list;
mod watch_topics;
pub(crate) mod watchers;

use crate::ask::Ask;
use crate::broker::Broker;
use crate::fact::{Fact, Why};
use crate::io::{BrokerEffect, ClientEffect, ConnId, ConnInfo};
use crate::outbox::Speech;
use crate::ownership::proof::Proof;
use crate::payers::Payer;
use crate::topic::call::Handle;
use crate::work::HANDLE_UNITS;
use ::auth::AuditCaller;
use base::{Mono, Now, OwnerId, SubscriptionName, TenantName, TopicName};
use std::collections::{BTreeMap, BTreeSet};
use teardown::Orphan;
use tenancy::Caller;
use wire::pulsar::FeatureFlags;

/// Producers and consumers that one connection may have.
pub(crate) const HANDLES_MAX: usize = 10_000;

/// Where a connection stands.
#[derive(Debug)]
pub(crate) enum Phase {
    Handshaking { since: Mono },
    Active(Box<login::Login>),
    Closing,
}

/// A producer of the connection.
#[derive(Debug)]
pub(crate) struct ProducerHandle {
    pub slot: OwnerId,
    pub topic: TopicName,
}

/// A consumer of the connection.
#[derive(Debug)]
pub(crate) struct ConsumerHandle {
    pub slot: OwnerId,
    pub topic: TopicName,
    pub subscription: SubscriptionName,
    /// It reads for a super user's backup, and does not count for the tenant.
    pub is_backup: bool,
}

/// A consumer that the connection had.
#[derive(Debug)]
pub(crate) struct SentAway {
    pub slot: OwnerId,
    pub subscription: SubscriptionName,
    pub until: Mono,
}

/// One connection.
#[derive(Debug)]
pub(crate) struct Session {
    pub info: ConnInfo,
    pub phase: Phase,
    pub protocol_version: i32,
    pub client_version: String,
    pub features: FeatureFlags,
    pub producers: BTreeMap<u64, ProducerHandle>,
    pub consumers: BTreeMap<u64, ConsumerHandle>,
    /// Producers closed from our side lately: what was already under way for them is dropped, not an error.
    pub closed_producers: BTreeMap<u64, Mono>,
    /// Consumers that were sent to another region lately: they may acknowledge what they got.
    pub sent_away: BTreeMap<u64, SentAway>,
    /// Tenants that count this connection.
    pub tenants: BTreeSet<TenantName>,
    pub payer: Payer,
    pub last_heard: Mono,
    pub pinged: Option<Mono>,
    pub next_auth_check: Mono,
    pub since_ms: u64,
    /// Credentials that wait for keys.
    pub unproven: Option<keys::Waiting>,
}

impl Session {
    /// Who has proven to be at the other end.
    pub(crate) fn caller(&self) -> Option<Caller<'_>> {
        match &self.phase {
            Phase::Active(login) => Some(login.caller()),
            Phase::Handshaking { .. } | Phase::Closing => None,
        }
    }

    pub(crate) fn audit_caller(&self) -> AuditCaller {
        login::audited(self.caller())
    }
}

impl Broker {
    pub(crate) fn open_session(&mut self, now: Now, conn: ConnId, info: ConnInfo, speech: Speech) {
        self.out.open_window(conn, speech);
        self.ingress.open(conn);
        let over = self.sessions.len() as u64 >= self.core.options.connections_max;
        let session = Session {
            info,
            phase: Phase::Handshaking { since: now.mono },
            protocol_version: 0,
            client_version: String::new(),
            features: FeatureFlags::default(),
            producers: BTreeMap::new(),
            consumers: BTreeMap::new(),
            closed_producers: BTreeMap::new(),
            sent_away: BTreeMap::new(),
            tenants: BTreeSet::new(),
            payer: Payer::NOBODY,
            last_heard: now.mono,
            pinged: None,
            next_auth_check: now.mono + self.core.options.auth_check,
            since_ms: now.wall_ms,
            unproven: None,
        };
        self.sessions.insert(now, conn, session);
        if over {
            let text = format!(
                "this broker has reached its limit of {} connections; close some or connect to another",
                self.core.options.connections_max
            );
            self.refuse_connection(conn, Why::TooMany, &text);
        }
    }

    pub(crate) fn close_session(&mut self, now: Now, conn: ConnId) {
        self.sessions.lanes.close(conn);
        let Some(session) = self.sessions.remove(&conn) else { return };
        self.out.drop_window(conn);
        self.ingress.close(conn, &mut self.out);
        self.close_handles(now, conn, session.producers, session.consumers);
        self.sessions.watchers.close_all_of(conn);
        self.sessions.layouts.close_all_of(conn);
        self.note_ended(now, conn);
        for tenant in session.tenants {
            self.sessions.usage.release_connection(&tenant);
        }
    }

    /// Producers and consumers leave their topics, in several steps if they are many.
    pub(crate) fn close_handles(
        &mut self,
        now: Now,
        conn: ConnId,
        producers: BTreeMap<u64, ProducerHandle>,
        consumers: BTreeMap<u64, ConsumerHandle>,
    ) {
        producers.values().for_each(|handle| self.sessions.usage.release_producer(handle.topic.tenant()));
        consumers.values().for_each(|handle| self.sessions.usage.release_consumer(handle));
        self.sessions.teardown.push(now.mono, conn, producers, consumers);
        self.continue_teardown(now);
    }

    pub(crate) fn continue_teardown(&mut self, now: Now) {
        while !self.out.work.is_spent()
            && let Some(orphan) = self.sessions.teardown.pop()
        {
            self.out.work.add(HANDLE_UNITS);
            match orphan {
                Orphan::Producer(slot, key) => {
                    self.with_topic(slot, now, |topic, env| topic.remove_producer(key, env));
                    self.with_fleeting(slot, now, |topic, env| topic.remove_producer(key, env));
                }
                Orphan::Consumer(slot, name, key) => {
                    self.with_topic(slot, now, |topic, env| topic.close_consumer(&name, key, env));
                    self.with_fleeting(slot, now, |topic, env| topic.close_consumer(&name, key, env));
                }
            }
        }
    }

    /// Producers and consumers that ended before they came to their topics: nothing is to come of them any more.
    pub(crate) fn drop_coming(&mut self, has_ended: impl Fn(Handle) -> bool) {
        self.schemas.drop_coming(&has_ended);
        self.bundles.drop_held(has_ended);
    }

    /// Says why and closes: an answer that nobody asked for, then the end.
    pub(crate) fn refuse_connection(&mut self, conn: ConnId, why: Why, text: &str) {
        self.out.tell(conn, Fact::Trouble { why, text: text.to_owned() });
        self.end_connection(conn, text);
    }

    pub(crate) fn end_connection(&mut self, conn: ConnId, reason: &str) {
        if let Some(session) = self.sessions.get_mut(&conn) {
            if matches!(session.phase, Phase::Closing) {
                return;
            }
            session.phase = Phase::Closing;
            self.sessions.watchers.close_all_of(conn);
            self.sessions.layouts.close_all_of(conn);
            self.out.effect(BrokerEffect::Client(ClientEffect::Close { conn, reason: reason.to_owned() }));
        }
    }

    /// A client of another protocol wants something.
    pub(crate) fn handle_asker(&mut self, now: Now, conn: ConnId, ask: Ask) {
        self.note_heard(now, conn);
        self.note_at_work(now.mono, conn);
        let Some(session) = self.sessions.get_mut(&conn) else { return };
        session.last_heard = now.mono;
        session.pinged = None;
        match (&session.phase, ask) {
            (Phase::Closing, _) | (_, Ask::Here) => (),
            (Phase::Handshaking { .. }, Ask::Login(credentials)) => self.on_login(now, conn, credentials),
            (Phase::Handshaking { .. }, _) => {
                self.refuse_connection(conn, Why::NotAllowed, "a client logs in before it asks for anything else");
            }
            (Phase::Active(_), ask) => self.handle_ask(now, conn, ask),
        }
    }

    /// What any client that has logged in may want.
    pub(crate) fn handle_ask(&mut self, now: Now, conn: ConnId, ask: Ask) {
        let Some(ask) = self.hold(conn, ask) else { return };
        let Some(ask) = self.ask_fleeting(now, conn, ask) else { return };
        match ask {
            Ask::Publish(ask) => self.publish_or_hold(now, conn, ask),
            Ask::Ack(ask) => self.ack(now, conn, ask),
            Ask::AckFor(ask) => self.ack_for(now, conn, *ask),
            Ask::Flow { consumer_id, messages } => self.flow(now, conn, consumer_id, messages),
            Ask::GiveBack(ask) => self.give_back(now, conn, ask),
            Ask::Fail(ask) => self.fail(now, conn, ask),
            Ask::Owner { request_id, topic } => self.find_owner_for(now, conn, request_id, &topic),
            Ask::Partitions { request_id, topic, create } => {
                self.find_partitions(now, conn, request_id, &topic, create)
            }
            Ask::Topics(ask) => self.find_topics(now, conn, *ask),
            Ask::Produce(ask) => self.produce(now, conn, *ask, Proof::Missing),
            Ask::CloseProducer { request_id, producer_id } => self.close_producer(now, conn, request_id, producer_id),
            Ask::Subscribe(ask) => self.subscribe(now, conn, *ask, Proof::Missing),
            Ask::CloseConsumer { request_id, consumer_id } => self.close_consumer(now, conn, request_id, consumer_id),
            Ask::Unsubscribe { request_id, consumer_id, force } => {
                self.unsubscribe(now, conn, request_id, consumer_id, force);
            }
            Ask::Seek(ask) => self.seek(now, conn, ask),
            Ask::Here => (),
            Ask::Login(_) => self.refuse_connection(conn, Why::NotAllowed, "a connection logs in once"),
        }
    }

    /// A connection takes bytes again: its consumers' topics go on.
    pub(crate) fn wake_connection(&mut self, now: Now, conn: ConnId) {
        self.send_blocked_layouts(now, conn); // First, because dispatch may fill the window again.
        let Some(session) = self.sessions.get(&conn) else { return };
        let slots: BTreeSet<OwnerId> = session.consumers.values().map(|handle| handle.slot).collect();
        for slot in slots {
            self.with_topic(slot, now, |topic, env| {
                if topic.is_ready() {
                    topic.wake_all(env);
                }
            });
        }
        self.sessions.watchers.note_writable(now, conn);
        self.tell_watchers(now);
    }

    fn handles(&self, conn: ConnId) -> usize {
        self.sessions.get(&conn).map_or(0, |session| session.producers.len() + session.consumers.len())
    }
}
