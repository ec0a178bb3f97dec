//! A client session, for any protocol: its identity, its producers and consumers, and request dispatch.
//!
//! **States**  Handshaking → Active → Closing.  Before the handshake a client can only authenticate.
//!
//! **Invariants**
//! - I1  every request that names an object is authorized against that object before anything else happens.
//! - I2  a session's producers and consumers are exactly those that the topics know, apart from undelivered topic events.
//!
//! **Out of scope**  What topics do with requests (`topic`). The Pulsar protocol is in `pulsar`, `decoder` and `encoder`.
//!
//! **Tests**  `tests/`: a broker with its metadata and storage, to which clients are connected.

mod connect;
mod consume;
pub(crate) mod error_pacing;
mod identity;
pub(crate) mod issuer_keys;
pub(crate) mod layouts;
pub(crate) mod listing;
pub(crate) mod listing_queue;
pub(crate) mod lookup;
mod name_scan;
pub(crate) mod pattern;
mod produce;
mod pulsar;
mod queries;
mod relayed;
mod renewal;
pub(crate) mod revocation;
mod scalable;
pub(crate) mod schema;
pub(crate) mod teardown;
#[cfg(test)]
mod tests;
#[cfg(test)]
mod tests_matrix;
mod throttle;
pub(crate) mod throttle_queue;
mod topic_list;
mod watch_topics;
pub(crate) mod watchers;

use crate::broker::Broker;
use crate::ownership::check::OwnershipCheck;
use api::event::{ClientEvent, ErrorCode};
use api::io::{BrokerEffect, ClientEffect, ConnId, ConnInfo};
use api::request::ClientRequest;
use auth::AuditCaller;
use base::{Mono, Now, OwnerId, SubscriptionName, TenantName, TopicName};
use context::outbox::Protocol;
use context::scheduling::SchedulingClass;
use context::work::HANDLE_UNITS;
use std::collections::{BTreeMap, BTreeSet};
use teardown::Orphan;
use tenancy::Caller;
use topic::call::ClientHandle;
use wire::pulsar::FeatureFlags;

/// The state of a connection.
#[derive(Debug)]
pub(crate) enum Phase {
    Handshaking { since: Mono },
    Active(Box<identity::ConnIdentity>),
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

/// A consumer that was redirected to another region.
#[derive(Debug)]
pub(crate) struct RedirectedConsumer {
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
    /// Producers recently closed by the broker; their in-flight messages are dropped without an error.
    pub closed_producers: BTreeMap<u64, Mono>,
    /// Consumers recently redirected to another region; they may still acknowledge what they received.
    pub redirected: BTreeMap<u64, RedirectedConsumer>,
    /// Tenants that count this connection.
    pub tenants: BTreeSet<TenantName>,
    pub class: SchedulingClass,
    pub last_received: Mono,
    pub pong_deadline: Option<Mono>,
    pub next_auth_check: Mono,
    pub since_ms: u64,
    /// Credentials waiting for their issuer's keys.
    pub pending_auth: Option<issuer_keys::KeyWait>,
}

impl Session {
    /// The authenticated caller, if any.
    pub(crate) fn caller(&self) -> Option<Caller<'_>> {
        match &self.phase {
            Phase::Active(identity) => Some(identity.caller()),
            Phase::Handshaking { .. } | Phase::Closing => None,
        }
    }

    pub(crate) fn audit_caller(&self) -> AuditCaller {
        identity::audit_caller(self.caller())
    }
}

impl Broker {
    pub(crate) fn open_session(&mut self, now: Now, conn: ConnId, info: ConnInfo, protocol: Protocol) {
        self.out.open_window(conn, protocol);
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
            redirected: BTreeMap::new(),
            tenants: BTreeSet::new(),
            class: SchedulingClass::UNASSIGNED,
            last_received: now.mono,
            pong_deadline: None,
            next_auth_check: now.mono + self.core.options.auth_check,
            since_ms: now.wall_ms,
            pending_auth: None,
        };
        self.sessions.insert(now, conn, session);
        if over {
            let text = format!(
                "this broker has reached its limit of {} connections; close some or connect to another",
                self.core.options.connections_max
            );
            self.reject_connection(conn, ErrorCode::TooMany, &text);
        }
    }

    pub(crate) fn close_session(&mut self, now: Now, conn: ConnId) {
        self.sessions.throttled.close(conn);
        let Some(session) = self.sessions.remove(&conn) else { return };
        self.out.drop_window(conn);
        self.ingress.close(conn, &mut self.out);
        self.close_handles(now, conn, session.producers, session.consumers);
        self.sessions.watchers.close_all_of(conn);
        self.sessions.layouts.close_all_of(conn);
        self.record_ended(now, conn);
        for tenant in session.tenants {
            self.sessions.usage.release_connection(&tenant);
        }
    }

    /// Removes producers and consumers from their topics, over several steps if they are many.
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
                    self.with_non_persistent(slot, now, |topic, env| topic.remove_producer(key, env));
                }
                Orphan::Consumer(slot, name, key) => {
                    self.with_topic(slot, now, |topic, env| topic.close_consumer(&name, key, env));
                    self.with_non_persistent(slot, now, |topic, env| topic.close_consumer(&name, key, env));
                }
            }
        }
    }

    /// Cancels producers and consumers that closed before they reached their topics.
    pub(crate) fn cancel_pending(&mut self, has_ended: impl Fn(ClientHandle) -> bool) {
        self.schemas.cancel_pending(&has_ended);
        self.bundles.drop_held(has_ended);
    }

    /// Sends an unsolicited error and closes the connection.
    pub(crate) fn reject_connection(&mut self, conn: ConnId, code: ErrorCode, text: &str) {
        self.out.emit(conn, ClientEvent::ConnectionError { code, text: text.to_owned() });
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

    /// Handles a request from a non-Pulsar client.
    pub(crate) fn handle_api_request(&mut self, now: Now, conn: ConnId, request: ClientRequest) {
        self.record_alive(now, conn);
        self.record_activity(now.mono, conn);
        let Some(session) = self.sessions.get_mut(&conn) else { return };
        session.last_received = now.mono;
        session.pong_deadline = None;
        match (&session.phase, request) {
            (Phase::Closing, _) | (_, ClientRequest::Pong) => (),
            (Phase::Handshaking { .. }, ClientRequest::Authenticate(credentials)) => {
                self.on_authenticate(now, conn, credentials)
            }
            (Phase::Handshaking { .. }, _) => {
                self.reject_connection(
                    conn,
                    ErrorCode::NotAllowed,
                    "a client must authenticate before any other request",
                );
            }
            (Phase::Active(_), request) => self.handle_request(now, conn, request),
        }
    }

    /// Dispatches a request from any authenticated client.
    pub(crate) fn handle_request(&mut self, now: Now, conn: ConnId, request: ClientRequest) {
        let Some(request) = self.queue_if_throttled(conn, request) else { return };
        let Some(request) = self.route_non_persistent(now, conn, request) else { return };
        match request {
            ClientRequest::Publish(request) => self.publish_or_queue(now, conn, request),
            ClientRequest::Ack(request) => self.ack(now, conn, request),
            ClientRequest::AckSubscription(request) => self.ack_subscription(now, conn, *request),
            ClientRequest::Flow { consumer_id, messages } => self.flow(now, conn, consumer_id, messages),
            ClientRequest::Redeliver(request) => self.redeliver(now, conn, request),
            ClientRequest::OrderedNack(request) => self.ordered_nack(now, conn, request),
            ClientRequest::Lookup { request_id, topic } => self.handle_lookup(now, conn, request_id, &topic),
            ClientRequest::GetPartitions { request_id, topic, create } => {
                self.handle_get_partitions(now, conn, request_id, &topic, create)
            }
            ClientRequest::ListTopics(request) => self.list_matching_topics(now, conn, *request),
            ClientRequest::CreateProducer(request) => self.produce(now, conn, *request, OwnershipCheck::NotDone),
            ClientRequest::CloseProducer { request_id, producer_id } => {
                self.close_producer(now, conn, request_id, producer_id)
            }
            ClientRequest::Subscribe(request) => self.subscribe(now, conn, *request, OwnershipCheck::NotDone),
            ClientRequest::CloseConsumer { request_id, consumer_id } => {
                self.close_consumer(now, conn, request_id, consumer_id)
            }
            ClientRequest::Unsubscribe { request_id, consumer_id, force } => {
                self.unsubscribe(now, conn, request_id, consumer_id, force);
            }
            ClientRequest::Seek(request) => self.seek(now, conn, request),
            ClientRequest::Pong => (),
            ClientRequest::Authenticate(_) => {
                self.reject_connection(conn, ErrorCode::NotAllowed, "a connection may authenticate only once")
            }
        }
    }

    /// Resumes dispatch to a connection that became writable.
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
        self.sessions.watchers.record_writable(now, conn);
        self.notify_watchers(now);
    }

    fn handles(&self, conn: ConnId) -> usize {
        self.sessions.get(&conn).map_or(0, |session| session.producers.len() + session.consumers.len())
    }
}
