//! [`Clients`]: opens and closes sessions, and passes each request to the component that serves it.
//!
//! **Invariants**
//! - I1  a connection that is closing has no watchers and no layout sessions once the current input has been handled.

mod checks;

use crate::ownership::check::{OwnershipCheck, PendingCheck};
use crate::registrar::Registered;
use crate::session::authentication::Authentication;
use crate::session::env::SessionEnv;
use crate::session::handles::Handles;
use crate::session::handles::consume::Consumers;
use crate::session::handles::liveness::Liveness;
use crate::session::handles::revocation::{RecheckQueue, RevocationScope};
use crate::session::listing::Listings;
use crate::session::lookup::Lookups;
use crate::session::lookup::layouts::LayoutSessions;
use crate::session::schema::queries::SchemaQueries;
use crate::session::services::Services;
use crate::session::table::{Phase, Session, Sessions};
use crate::session::transactions::TxnRequests;
use crate::session::users::UserMaintenance;
use api::client::ConnInfo;
use api::event::{ClientEvent, ErrorCode};
use api::hosted::HostRequest;
use api::io::{ConnId, Outgoing};
use api::protocol::Decoded;
use api::remote::AuthenticatedClient;
use api::request::ClientRequest;
use auth::FetchedKeys;
use base::{Mono, OwnerId, RequestId, earliest};
use context::outbox::Protocol;
use meta_api::MetaResponse;
use tenancy::Resource;

/// The components that serve clients.
pub(crate) struct Clients {
    pub(crate) auth: Authentication,
    rechecks: RecheckQueue,
    pub(crate) handles: Handles,
    liveness: Liveness,
    pub(crate) users: UserMaintenance,
    pub(crate) lookups: Lookups,
    pub(crate) layouts: LayoutSessions,
    pub(crate) listings: Listings,
    pub(crate) schema_queries: SchemaQueries,
    transactions: TxnRequests,
    pub(crate) services: Services,
}

impl Clients {
    /// `boot_id` is a number that no other start of this node has.
    pub(crate) fn new(boot_id: u64) -> Self {
        Self {
            auth: Authentication::default(),
            rechecks: RecheckQueue::default(),
            handles: Handles::new(boot_id),
            liveness: Liveness::default(),
            users: UserMaintenance::default(),
            lookups: Lookups::new(),
            layouts: LayoutSessions::default(),
            listings: Listings::default(),
            schema_queries: SchemaQueries::default(),
            transactions: TxnRequests::default(),
            services: Services::default(),
        }
    }

    // ---- connections ----

    pub(crate) fn open(conn: ConnId, info: ConnInfo, protocol: Protocol, env: &mut SessionEnv<'_>) {
        env.router.out.open_window(conn, protocol);
        info.listener.iter().for_each(|name| env.router.out.set_listener(conn, name.clone()));
        env.router.ingress.open(conn);
        let options = &env.router.core.options;
        env.sessions.insert(env.now, conn, Session::new(env.now, info, options));
        env.admit_unknown(conn);
    }

    /// Opens the session of a client that another node has authenticated.
    pub(crate) fn open_relayed(&mut self, conn: ConnId, client: AuthenticatedClient, env: &mut SessionEnv<'_>) {
        Self::open(conn, client.info.clone(), Protocol::Events, env);
        self.auth.on_relayed(conn, client, env);
    }

    pub(crate) fn close(&mut self, conn: ConnId, env: &mut SessionEnv<'_>) {
        self.handles.producers.throttled.close(conn);
        self.auth.passwords.close(conn);
        let Some(mut session) = env.sessions.remove(&conn) else { return };
        env.router.out.drop_window(conn);
        env.router.limits.roles.close(conn);
        env.router.ingress.close(conn, env.router.out);
        self.handles.close_all_of(conn, env);
        self.close_watches(conn);
        self.liveness.record_ended(conn, env);
        self.services.close(conn, &mut session, env);
        for tenant in session.tenants {
            env.sessions.usage.release(&tenant, Resource::Connections);
        }
    }

    /// Follows up on the connections that a component has ended (I1).
    #[inline]
    pub(crate) fn release_closing(&mut self, sessions: &mut Sessions) {
        while let Some(conn) = sessions.closing.pop() {
            self.close_watches(conn);
        }
    }

    fn close_watches(&mut self, conn: ConnId) {
        self.listings.watchers.close_all_of(conn);
        self.layouts.close_all_of(conn);
    }

    /// Resumes sending to a connection that became writable.
    pub(crate) fn wake(&mut self, conn: ConnId, env: &mut SessionEnv<'_>) {
        self.layouts.send_blocked_layouts(conn, &mut self.lookups, env); // First, because dispatch may fill the window again.
        if env.sessions.has(&conn) {
            self.handles.consumers.wake(conn, env);
            self.listings.watchers.record_writable(env.now, conn);
            self.listings.notify_watchers(env);
        }
    }

    // ---- requests ----

    /// Called once for the frames or the request of one input.
    pub(crate) fn record_activity(&mut self, conn: ConnId, env: &mut SessionEnv<'_>) {
        self.liveness.record_alive(conn, env);
        if let Some(session) = env.sessions.get(&conn) {
            env.router.limits.classes.record_activity(env.now.mono, session.class);
        }
    }

    /// Handles a frame of a wire protocol.
    pub(crate) fn handle_frame(&mut self, conn: ConnId, frame: Decoded, env: &mut SessionEnv<'_>) {
        let Some(session) = env.sessions.get_mut(&conn) else { return };
        session.record_input(env.now.mono);
        match (frame, &session.phase) {
            (Decoded::Request(request), Phase::Active(_)) => self.handle_request(conn, request, env),
            (Decoded::Unknown(text), _) => {
                env.router.out.emit(conn, ClientEvent::ConnectionError { code: ErrorCode::NotAllowed, text })
            }
            (Decoded::Malformed(reason), _) => env.reject_malformed(conn, &reason),
            (Decoded::Empty, _) | (_, Phase::Closing) | (Decoded::Answered(None), Phase::Active(_)) => (),
            (Decoded::Request(request), Phase::Handshaking { .. }) => {
                self.auth.handle_handshake(conn, Some(request), env)
            }
            (_, Phase::Handshaking { .. }) => self.auth.handle_handshake(conn, None, env),
            (Decoded::Answered(Some(event)), Phase::Active(_)) => env.router.out.emit(conn, event),
            (Decoded::AnsweredWithFrame(frame), Phase::Active(_)) => env.router.out.send(conn, Outgoing::One(frame)),
        }
    }

    /// Handles a request from an API client.
    pub(crate) fn handle_api_request(&mut self, conn: ConnId, request: ClientRequest, env: &mut SessionEnv<'_>) {
        self.record_activity(conn, env);
        let Some(session) = env.sessions.get_mut(&conn) else { return };
        session.record_input(env.now.mono);
        match (&session.phase, request) {
            (Phase::Closing, _) | (_, ClientRequest::Pong) => (),
            (Phase::Handshaking { .. }, ClientRequest::Authenticate(credentials)) => {
                self.auth.on_authenticate(conn, credentials, env)
            }
            (Phase::Handshaking { .. }, ClientRequest::GetScramVerifiers { user, hash }) => {
                Authentication::send_scram_verifiers(conn, &user, hash, env)
            }
            (Phase::Handshaking { .. }, _) => {
                let text = "a client must authenticate before any other request";
                env.reject_connection(conn, ErrorCode::NotAllowed, text);
            }
            (Phase::Active(_), request) => {
                if !super::misrouting::close_if_stuck(conn, &request, env) {
                    self.handle_request(conn, request, env);
                }
            }
        }
    }

    /// Handles a request from any authenticated client.
    pub(crate) fn handle_request(&mut self, conn: ConnId, request: ClientRequest, env: &mut SessionEnv<'_>) {
        let Some(request) = self.handles.producers.queue_if_throttled(conn, request, env) else { return };
        if env.may_lack_recent_permission(conn, &request) {
            return env.hold_until_current(conn, request);
        }
        self.dispatch(conn, request, OwnershipCheck::NotDone, env);
    }

    /// Decides a request that has waited for the metadata store.
    pub(crate) fn resume_held(&mut self, held: PendingCheck, env: &mut SessionEnv<'_>) {
        if env.sessions.has(&held.conn) {
            self.dispatch(held.conn, held.request, held.check, env);
        }
    }

    fn dispatch(&mut self, conn: ConnId, request: ClientRequest, check: OwnershipCheck, env: &mut SessionEnv<'_>) {
        use ClientRequest as Request;
        let Self { auth, rechecks, handles, lookups, layouts, listings, schema_queries, .. } = self;
        let Handles { producers, consumers, .. } = handles;
        match request {
            Request::CreateProducer(request) => handles.create_producer(conn, *request, check, env),
            Request::Publish(request) => producers.publish_or_queue(conn, request, env),
            Request::CloseProducer { request_id, producer_id } => producers.close(conn, request_id, producer_id, env),

            Request::Subscribe(request) => handles.create_consumer(conn, *request, check, env),
            Request::Flow { consumer_id, messages } => consumers.flow(conn, consumer_id, messages, env),
            Request::Ack(request) => consumers.ack(conn, request, env),
            Request::AckSubscription(request) => Consumers::ack_subscription(conn, *request, env),
            Request::Redeliver(request) => consumers.redeliver(conn, request, env),
            Request::OrderedNack(request) => consumers.ordered_nack(conn, request, env),
            Request::Seek(request) => consumers.seek(conn, request, env),
            Request::GetLastMessageId { request_id, consumer_id } => {
                consumers.on_last_message_id(conn, request_id, consumer_id, env)
            }
            Request::GetConsumerStats { request_id, consumer_id } => {
                consumers.on_consumer_stats(conn, request_id, consumer_id, env)
            }
            Request::CloseConsumer { request_id, consumer_id } => consumers.close(conn, request_id, consumer_id, env),
            Request::Unsubscribe { request_id, consumer_id, force } => {
                consumers.unsubscribe(conn, request_id, consumer_id, force, env)
            }

            Request::Lookup { request_id, topic } => lookups.handle_lookup(conn, request_id, &topic, env),
            Request::LookupInListener { request_id, topic, listener } => {
                env.router.out.name_listener(conn, request_id, &listener);
                lookups.handle_lookup(conn, request_id, &topic, env);
            }
            Request::GetPartitions { request_id, topic, create } => {
                lookups.handle_get_partitions(conn, request_id, &topic, create, env)
            }
            Request::CreateIfMissing { request_id, topic } => lookups.create_if_missing(conn, request_id, &topic, env),
            Request::FindTopic { request_id, query } => super::topic_ids::handle(conn, request_id, *query, env),
            Request::GetAuthorizedOperations(request) => super::authorized_operations::handle(conn, &request, env),
            Request::WatchLayout { session_id, topic, create } => {
                layouts.watch_layout(conn, session_id, &topic, create, lookups, env)
            }
            Request::CloseLayout { session_id } => layouts.close((conn, session_id)),

            Request::ListTopics(request) => listings.list_matching_topics(conn, *request, env),
            Request::ListNamespace(request) => listings.list_namespace(conn, *request, env),
            Request::WatchTopics(request) => listings.add_watcher(conn, *request, env),
            Request::CloseWatcher { request_id, watcher_id } => {
                listings.close_watcher(conn, request_id, watcher_id, env)
            }

            Request::GetSchema(request) => schema_queries.on_get_schema(conn, *request, env),
            Request::RegisterSchema { request_id, topic, schema } => {
                env.on_register_schema(conn, request_id, &topic, *schema)
            }

            Request::Txn(request) => self.transactions.handle(conn, *request, env),
            Request::ProducerTxn(request) => crate::session::producer_txns::handle(conn, *request, env),
            Request::ListNodes { request_id, namespace } => {
                crate::session::nodes::list(conn, request_id, &namespace, env)
            }
            Request::Offsets(request) => crate::session::offsets::handle(conn, *request, env),
            Request::Group(request) => crate::session::groups::handle(conn, *request, env),
            Request::Service(request) => self.services.handle(conn, *request, env),
            Request::Host(request) => self.handle_host_request(conn, *request, env),
            Request::RenewCredentials(credentials) => auth.on_auth_response(conn, credentials, rechecks, env),
            Request::Ping => env.router.out.emit(conn, ClientEvent::Pong),
            Request::Pong => (),
            Request::Connect(_) => {
                env.reject_connection(conn, ErrorCode::NotAllowed, "a connection may send CONNECT only once")
            }
            Request::GetScramVerifiers { user, hash } => Authentication::send_scram_verifiers(conn, &user, hash, env),
            Request::Authenticate(_) => {
                env.reject_connection(conn, ErrorCode::NotAllowed, "a connection may authenticate only once")
            }
        }
    }

    fn handle_host_request(&mut self, host: ConnId, request: HostRequest, env: &mut SessionEnv<'_>) {
        let HostRequest::RenewCredentials(conn, token) = request else {
            return self.services.hosts.handle_request(host, request, env);
        };
        if self.services.begin_renewal(host, conn, env) {
            self.auth.on_auth_response(conn, token, &mut self.rechecks, env);
        }
        self.services.finish_renewals(env);
    }

    // ---- results from other components ----

    pub(crate) fn handle_keys(&mut self, issuer: &str, fetched: FetchedKeys, env: &mut SessionEnv<'_>) {
        self.auth.handle_keys(issuer, fetched, &mut self.rechecks, env);
        self.services.finish_renewals(env);
    }

    pub(crate) fn handle_partitions_response(
        &mut self,
        id: RequestId,
        response: &MetaResponse,
        env: &mut SessionEnv<'_>,
    ) {
        if let Some(created) = self.lookups.handle_meta(id, response, env) {
            self.layouts.on_layout_topic_created(created, &mut self.lookups, env);
        }
    }

    /// Continues the request that waited for a schema, if its registration has finished.
    pub(crate) fn resume_after_schema(&mut self, registered: Option<Registered>, env: &mut SessionEnv<'_>) {
        if let Some((handle, slot)) = env.resume_after_schema(registered) {
            self.handles.set_slot(handle, slot);
        }
    }

    /// A new client of the topic in `slot` conflicts with this connection.
    pub(crate) fn check_liveness(&mut self, conn: ConnId, slot: OwnerId, env: &mut SessionEnv<'_>) {
        self.liveness.check_liveness(conn, slot, &mut self.handles, env);
    }

    pub(crate) fn reload_passwords(users: auth::BasicUsers, env: &mut SessionEnv<'_>) {
        Authentication::reload_passwords(users, env);
    }

    /// Called after a batch of metadata changes.
    pub(crate) fn handle_metadata_applied(&mut self, revoked: &RevocationScope, env: &mut SessionEnv<'_>) {
        if revoked.secrets {
            self.users.request_check();
        }
        self.rechecks.recheck_affected(revoked, &self.handles, env);
        self.transactions.retry(env);
        self.release_closing(env.sessions);
        self.listings.notify_watchers(env);
    }

    // ---- timers ----

    /// The periodic check of all connections.
    pub(crate) fn check_sessions(&mut self, env: &mut SessionEnv<'_>) {
        self.handles.expire(env.now.mono);
        Authentication::check_sessions(&mut self.rechecks, env);
        env.close_unused(&self.handles);
    }

    /// When to call [`Self::continue_queries`].
    pub(crate) fn queries_deadline(&self) -> Option<Mono> {
        earliest(self.layouts.next_deadline(), self.listings.queue_deadline())
    }

    /// Continues layouts and listings, each with a work budget of its own.
    pub(crate) fn continue_queries(&mut self, env: &mut SessionEnv<'_>) {
        env.router.out.work.begin_step();
        self.layouts.send_due_layouts(&mut self.lookups, env);
        env.router.out.work.begin_step();
        self.listings.continue_listings(env);
    }
}
