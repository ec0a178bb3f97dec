//! The broker: routes inputs and events between the client-facing components of one node.
//!
//! **States**  Every input runs to completion: the session or topic acts, topics settle, topic events are delivered, and all
//! effects are emitted in the order in which they arose.
//!
//! **Invariants**
//! - I1  after each input no topic has unsettled effects and no topic event is undelivered.
//!
//! **Out of scope**  Command semantics (`session`), topic behaviour (`topic`), executing effects (`node`).

mod admin;
mod regions;
mod reports;
mod timers;
mod watch;

use crate::broker_message::BrokerMessage;
use crate::health::Health;
use crate::maintenance::Maintenance;
use crate::ownership::Bundles;
use crate::registrar::Registrar;
use crate::replication::barriers::Barriers;
use crate::replication::cluster_records::ClusterRecords;
use crate::replication::conversions::Conversions;
use crate::replication::deletions::PendingDeletions;
use crate::replication::failover::Failover;
use crate::replication::inventories::Inventories;
use crate::replication::kafka::NodeAnnouncer;
use crate::replication::listeners::ListenerAnnouncer;
use crate::replication::policy_sync::PolicySync;
use crate::replication::seals::Seals;
use crate::replication::switchover::PrimaryState;
use crate::router::TopicRouter;
use crate::session::clients::Clients;
use crate::session::env::SessionEnv;
use crate::session::table::Sessions;
use crate::topics::Topics;
use crate::topics::deleting_namespaces::DeletingNamespaces;
use crate::txn_routing::TxnRouting;
use crate::usage::sweep::Sweeper;
use api::admin_command::{FailureKind, TopicScope};
use api::io::{BrokerEffect, BrokerInput};
use api::protocol::WireProtocol;
use base::{NamespaceName, NodeId, Now, OwnerId, RequestId, Rng};
use context::close_limiter::CloseLimiter;
use context::ingress::Ingress;
use context::limits::Limits;
use context::outbox::{Discarded, Outbox, TopicEvent};
use context::owners::{Component, SWEEP_REQUEST};
use context::{BrokerContext, BrokerOptions, Members};
use meta_api::MetaResponse;
use tenancy::object_limits::LimitUsage;
use topic::settings::SharedSettings;

/// One node's broker.
pub struct Broker {
    pub(crate) core: BrokerContext,
    pub(crate) sessions: Sessions,
    pub(crate) clients: Clients,
    pub(crate) topics: Topics,
    pub(crate) out: Outbox,
    pub(crate) ingress: Ingress,
    pub(crate) limits: Limits,
    pub(crate) close_limiter: CloseLimiter,
    pub(crate) deleting_namespaces: DeletingNamespaces,
    pub(crate) settings: SharedSettings,
    pub(crate) schemas: Registrar,
    pub(crate) bundles: Bundles,
    pub(crate) health: Health,
    pub(crate) policy_sync: PolicySync,
    pub(crate) primaries: PrimaryState,
    pub(crate) maintenance: Maintenance,
    sweeper: Sweeper,
    announcer: NodeAnnouncer,
    listeners: ListenerAnnouncer,
    cluster_records: ClusterRecords,
    inventories: Inventories,
    conversions: Conversions,
    deletions: PendingDeletions,
    barriers: Barriers,
    seals: Seals,
    failover: Failover,
    txn_routing: TxnRouting,
    limit_usage: LimitUsage,
}

/// The broker's router, and the components that reach topics through it.
struct RouterUsers<'a> {
    router: TopicRouter<'a>,
    sessions: &'a mut Sessions,
    schemas: &'a mut Registrar,
    clients: &'a mut Clients,
    primaries: &'a mut PrimaryState,
    maintenance: &'a mut Maintenance,
    sweeper: &'a mut Sweeper,
    txn_routing: &'a mut TxnRouting,
    deletions: &'a mut PendingDeletions,
    barriers: &'a mut Barriers,
    seals: &'a mut Seals,
}

impl Broker {
    pub fn new(mut core: BrokerContext, rng: Rng) -> Self {
        let options: &BrokerOptions = &core.options;
        let region = options.region;
        let pending = options.pending_bytes_max;
        let mut limits = Limits::new();
        limits.pools.is_sharded = options.shard_count() > 1;
        Self {
            out: Outbox::with_listeners(core.refresh_listeners()),
            sessions: Sessions::new(core.accounts.clone()),
            limit_usage: core.accounts.limits().register("this node".to_owned()),
            core,
            clients: Clients::new(rng.fork("boot").next_u64() >> 32),
            ingress: Ingress::new(pending),
            limits,
            close_limiter: CloseLimiter::default(),
            deleting_namespaces: DeletingNamespaces::default(),
            settings: SharedSettings::default(),
            schemas: Registrar::new(),
            bundles: Bundles::default(),
            health: Health::new(),
            policy_sync: PolicySync::default(),
            primaries: PrimaryState::default(),
            maintenance: Maintenance::default(),
            sweeper: Sweeper::default(),
            announcer: NodeAnnouncer::default(),
            listeners: ListenerAnnouncer::default(),
            cluster_records: ClusterRecords::default(),
            inventories: Inventories::default(),
            conversions: Conversions::default(),
            deletions: PendingDeletions::default(),
            barriers: Barriers::default(),
            seals: Seals::default(),
            failover: Failover::new(rng.fork("lease").next_u64()),
            txn_routing: TxnRouting::default(),
            topics: Topics::new(region, rng),
        }
    }

    /// Sets the protocol of the connections that arrive as [`ClientInput::Opened`]; required before the first one.
    #[must_use]
    pub fn with_protocol(mut self, protocol: &'static dyn WireProtocol) -> Self {
        self.sessions.protocol = Some(protocol);
        self
    }

    pub fn core(&self) -> &BrokerContext {
        &self.core
    }

    /// The identity of a connection, for a session on another node; `None` unless it is authenticated.
    pub fn authenticated_client(&self, conn: api::io::ConnId) -> Option<api::remote::AuthenticatedClient> {
        self.sessions.get(&conn)?.authenticated_client()
    }

    /// Handles one input; effects are taken with [`Broker::take_effects`].
    pub fn handle(&mut self, now: Now, input: BrokerInput) {
        self.out.wall_ms = now.wall_ms;
        self.begin_step(now);
        // The tracking of primaries starts from the snapshot of the metadata, which arrives as events before any other input.
        if !matches!(input, BrokerInput::MetaEvents(_)) {
            self.start_primaries(now);
        }

        match input {
            BrokerInput::Client(input) => self.handle_client(now, input),
            BrokerInput::Bookie { from, response } => self.handle_bookie_response(now, from, response),
            BrokerInput::Bookies(responses) => self.handle_bookie_responses(now, responses),
            BrokerInput::Meta { id, response } => self.handle_meta(now, id, response),
            BrokerInput::MetaEvents(events) => self.handle_meta_events(now, events),
            BrokerInput::Region(event) => self.handle_region(now, event),
            BrokerInput::Admin { id, command } => self.handle_admin(now, id, command),
            BrokerInput::Offload { id, result } if self.topics.salvages.owns(id.owner) => {
                let input = managed::SalvageInput::Offload(id, result);
                self.router(now).with_table(|topics, env| topics.handle_salvage(id.owner, &input, env));
            }
            BrokerInput::Offload { id, result } => {
                self.router(now).with_persistent(id.owner, |topic, env| topic.path.log.handle_offload(id, result, env));
            }
            BrokerInput::JobDone(done) => {
                self.router(now).with_persistent(done.owner, |topic, env| topic.handle_job_done(done, env));
            }
            BrokerInput::BrokerMessage(content) => self.handle_broker_message(now, &content),
            BrokerInput::Passwords(users) => self.with_clients(now, |_, env| Clients::reload_passwords(*users, env)),
            BrokerInput::Keys { issuer, fetched } => {
                self.with_clients(now, |clients, env| clients.handle_keys(&issuer, fetched, env))
            }
        }
        self.finish_step(now);
    }

    /// Prepares for an input or a round of timers.
    #[inline]
    fn begin_step(&mut self, now: Now) {
        self.limits.set_now(now.mono);
        self.maintenance.evicted.set_clock(now);
        self.out.work.begin_step();
        // A lease can expire before its timer fires, and no request may be served under it from then on.
        self.check_leases(now);
    }

    fn finish_step(&mut self, now: Now) {
        self.settle(now);
        // Settling completes publishes, which frees the shares that these producers wait for.
        self.resume_waiting_producers(now);
    }

    fn handle_broker_message(&mut self, now: Now, content: &[u8]) {
        let Some(message) = BrokerMessage::decode(content) else { return };
        match message {
            BrokerMessage::Transactions(messages) => crate::txn_routing::receive(messages, &mut self.router(now)),
            BrokerMessage::Barrier(message) => {
                let RouterUsers { router, barriers, .. } = &mut self.split(now);
                barriers.receive(message, router);
            }
            BrokerMessage::Failover(message) => {
                self.with_failover(now, |failover, env| failover.receive_from_shard(message, env));
            }
            BrokerMessage::GroupHold(message) => crate::group_holds::receive(message, &mut self.router(now)),
        }
    }

    /// Updates the membership of the metadata Raft group.
    pub fn set_members(&mut self, voters: Vec<NodeId>, learners: Vec<NodeId>) {
        self.core.members = Members { voters: voters.into_iter().collect(), learners: learners.into_iter().collect() };
    }

    /// Sets whether this node's bookie is full; returns true if that changed.
    pub fn set_log_full(&mut self, full: bool) -> bool {
        let Some(alarm) = self.core.set_log_full(full) else { return false };
        // Every shard learns of the change, and one alarm is enough.
        if self.core.options.node.shard_index() == 0 {
            self.out.alarm(alarm.to_owned());
        }
        true
    }

    /// Takes all pending effects, in order.
    pub fn take_effects(&mut self) -> Vec<BrokerEffect> {
        self.out.take_effects()
    }

    /// Like `take_effects`, but keeps the buffer's allocation.
    pub fn drain_effects(&mut self) -> impl Iterator<Item = BrokerEffect> {
        self.out.drain_effects()
    }

    /// Runs `act` on the components that serve clients.
    pub(crate) fn with_clients<R>(&mut self, now: Now, act: impl FnOnce(&mut Clients, &mut SessionEnv<'_>) -> R) -> R {
        let RouterUsers { router, sessions, schemas, clients, .. } = self.split(now);
        let done = act(clients, &mut SessionEnv { now, sessions, schemas, router });
        self.clients.release_closing(&mut self.sessions);
        done
    }

    #[inline]
    fn split(&mut self, now: Now) -> RouterUsers<'_> {
        let Self {
            sessions,
            schemas,
            clients,
            primaries,
            maintenance,
            sweeper,
            txn_routing,
            deletions,
            barriers,
            seals,
            ..
        } = self;
        let router = TopicRouter {
            now,
            core: &mut self.core,
            out: &mut self.out,
            ingress: &mut self.ingress,
            limits: &mut self.limits,
            settings: &mut self.settings,
            close_limiter: &mut self.close_limiter,
            topics: &mut self.topics,
            bundles: &mut self.bundles,
            health: &mut self.health,
            deleting_namespaces: &mut self.deleting_namespaces,
        };
        RouterUsers {
            router,
            sessions,
            schemas,
            clients,
            primaries,
            maintenance,
            sweeper,
            txn_routing,
            deletions,
            barriers,
            seals,
        }
    }

    pub(crate) fn router(&mut self, now: Now) -> TopicRouter<'_> {
        self.split(now).router
    }

    fn start_primaries(&mut self, now: Now) {
        let RouterUsers { router, primaries, .. } = &mut self.split(now);
        primaries.start(router);
    }

    fn handle_policy_change(&mut self, now: Now, scope: TopicScope) {
        let RouterUsers { router, maintenance, .. } = &mut self.split(now);
        maintenance.handle_policy_change(scope, router);
    }

    /// Settles every touched topic and delivers topic events until none are left (I1).
    pub(crate) fn settle(&mut self, now: Now) {
        loop {
            self.router(now).with_table(Topics::settle);
            let has_lost_confirmation = self.bundles.confirmations.take_loss();
            if has_lost_confirmation {
                self.discard_unconfirmed(now);
            }

            // An event can touch a topic, and a topic that settles can raise an event.
            let events = self.out.take_topic_events();
            if !events.is_empty() || !self.topics.touched.is_empty() {
                for event in events {
                    self.deliver_event(now, event);
                }
                continue;
            }

            // A bundle is released once its last topic has closed, which only settling shows.
            self.router(now).with_bundles(Bundles::release);
            if self.topics.touched.is_empty() {
                break;
            }
        }

        // These combine what all topics have produced in this step, so they come last.
        self.txn_routing.flush(&mut self.out);
        let is_handover_complete = !self.bundles.is_releasing();
        self.out.settle_handover(now.mono, is_handover_complete);
        self.bundles.confirmations.settle(&self.core, &mut self.out);
        self.topics.flush_usage(now, &self.core, &mut self.out);
    }

    /// Ends the requests whose responses may be those of a former owner. Clients retry after a lost connection in every protocol.
    fn discard_unconfirmed(&mut self, now: Now) {
        let Discarded { conns, commands, closes } = self.out.discard_unconfirmed();
        // This turns confirmations off on a node that no longer serves, so that the effects below are not held.
        self.bundles.confirmations.settle(&self.core, &mut self.out);

        for close in closes {
            self.out.effect(BrokerEffect::Client(close));
        }
        let reason = "another node may have taken over this node's topics; try again";
        self.with_clients(now, |_, env| {
            for conn in conns {
                env.end_connection(conn, reason);
            }
        });
        for id in commands {
            topic::call::reply::fail(&mut self.out, id, FailureKind::Unavailable, reason.to_owned());
        }
    }

    fn deliver_event(&mut self, now: Now, event: TopicEvent) {
        match event {
            TopicEvent::ProducerGone { conn, producer_id } => {
                self.with_clients(now, |clients, env| clients.handles.producers.forget(conn, producer_id, env));
            }
            TopicEvent::ConsumerGone { conn, consumer_id } => {
                self.with_clients(now, |clients, env| clients.handles.consumers.forget(conn, consumer_id, env))
            }
            TopicEvent::ConsumerRedirected { conn, consumer_id } => {
                self.primaries.redirected_consumers += 1;
                self.with_clients(now, |clients, env| {
                    clients.handles.consumers.record_redirected(conn, consumer_id, env)
                });
            }
            TopicEvent::CheckLiveness { conn, slot } => {
                self.with_clients(now, |clients, env| clients.check_liveness(conn, slot, env))
            }
            TopicEvent::Command { topic, op } => admin::route_without_reply(&topic, *op, &mut self.router(now)),
            TopicEvent::LinkStarted { slot, number } => self.topics.links.add_sender(slot, number),
            TopicEvent::LinkAccepted { slot, from, link } => self.topics.links.add_receiver(slot, from, link),
            TopicEvent::ClaimedTopicDeleted { topic, claim } => self.core.deleted_claims.insert(topic, claim),
            TopicEvent::Txn(message) => {
                let RouterUsers { router, txn_routing, .. } = &mut self.split(now);
                txn_routing.route(*message, router);
            }
            TopicEvent::GroupHold(message) => crate::group_holds::route(*message, &mut self.router(now)),
            TopicEvent::Barrier(request) => self.barriers.request(*request, now.mono, &self.core),
            TopicEvent::StandbyOverdue { topic, region, blocks_receipts } => {
                self.with_failover(now, |failover, env| failover.handle_overdue(topic, region, blocks_receipts, env));
            }
            TopicEvent::StandbyLacksData { topic, region } => {
                self.with_failover(now, |failover, env| failover.handle_missing_data(&topic, &region, env));
            }
            TopicEvent::StandbyAhead { topic, region } => self.handle_standby_ahead(&topic, &region),
            TopicEvent::ReplicaIsNew { topic, region } => {
                crate::replication::policy_sync::send_topic(&topic, &region, &self.core, &mut self.out);
            }
        }
    }

    fn handle_meta(&mut self, now: Now, id: RequestId, response: MetaResponse) {
        match Component::of(id.owner) {
            Some(Component::Partitions) => {
                self.with_clients(now, |clients, env| clients.handle_partitions_response(id, &response, env))
            }
            Some(Component::Schemas) => {
                let registered = self.schemas.handle_meta(now, id, response, &mut self.core, &mut self.out);
                self.with_clients(now, |clients, env| clients.resume_after_schema(registered, env));
            }
            Some(Component::PolicySync) => {
                self.policy_sync.handle_meta(now.mono, id, &response, &self.core, &mut self.out)
            }
            Some(Component::Failover | Component::Voter) => {
                self.with_failover(now, |failover, env| failover.handle_meta(id, response, env));
            }
            Some(Component::Bundles) => {
                self.router(now).with_bundles(|bundles, env| bundles.handle_meta(id, response, env))
            }
            Some(Component::OwnershipChecks) => {
                let checked =
                    self.router(now).with_bundles(|bundles, env| bundles.handle_check_response(id, &response, env));
                if let Some(held) = checked {
                    self.with_clients(now, |clients, env| clients.resume_held(held, env));
                }
            }
            Some(Component::Confirmations) => {
                self.bundles.confirmations.handle_meta(now.mono, id, &response, &mut self.out)
            }
            Some(Component::Accounting) if id.seq & SWEEP_REQUEST != 0 => {
                let RouterUsers { router, sweeper, maintenance, .. } = &mut self.split(now);
                sweeper.handle_page(id.seq, response, router);
                maintenance.loader.handle_sweep_page(now.mono, &router.topics.sweep);
            }
            Some(Component::Accounting) => {
                self.router(now).with_table(|topics, env| topics.handle_usage_meta(id.seq, response, env))
            }
            Some(Component::NoReply) => (),
            _ if self.health.owns(id.owner) => {
                self.router(now).with_health(|health, env| health.handle_meta(id, response, env))
            }
            _ => self.router(now).with_table(|topics, env| topics.handle_meta(id, response, env)),
        }
    }

    /// Whether this node is creating a topic of the namespace that the directory does not show yet.
    pub fn is_creating_in(&self, namespace: &NamespaceName) -> bool {
        self.core.new_topics.holds_any(namespace.tenant(), |topic| topic.namespace() == namespace)
    }

    /// Starts a graceful shutdown by closing every topic; finished when [`Broker::is_idle`].
    pub fn begin_shutdown(&mut self, now: Now) {
        self.router(now).with_topics(|_| true, |topic, env| topic.begin_close(env));
        self.router(now).with_bundles(Bundles::drain);
        self.topics.accountant.stop();
        self.settle(now);
    }

    /// Whether no topic is loaded, every bundle is released and usage is written.
    pub fn is_idle(&self) -> bool {
        self.topics.by_name.is_empty() && !self.bundles.is_releasing() && self.topics.accountant.is_idle()
    }

    /// Records that a connection to another node of the region was established or lost.
    pub fn set_peer(&mut self, now: Now, node: NodeId, connected: bool) {
        if !connected {
            self.sessions.usage.remote.forget_node(node);
        }
        self.router(now).with_bundles(|bundles, env| bundles.set_peer(node, connected, env));
        self.settle(now);
    }

    /// Sets whether this node is partitioned from the majority of its region.
    pub fn set_isolated(&mut self, now: Now, isolated: bool) {
        self.router(now).with_bundles(|bundles, env| bundles.set_isolated(isolated, env));
        if isolated {
            self.router(now).with_health(Health::handle_isolated);
        }
        self.settle(now);
    }

    /// Whether requests with this owner come from a search for lost data.
    pub fn is_salvage(&self, owner: OwnerId) -> bool {
        self.topics.salvages.owns(owner)
    }

    /// Sets the metadata leader, if any, and the Raft term.
    pub fn set_leader(&mut self, leader: Option<NodeId>, term: u64) {
        self.core.leader = leader;
        self.core.term = term;
    }

    /// Chooses the gateway of each lane from the view and the leader.
    pub fn refresh_gateways(&mut self) -> &[NodeId] {
        if let Some(view) = self.core.cluster.view() {
            self.core.gateways = membership::choose_gateways(view, self.core.leader, &self.core.members.learners);
            self.core.is_gateway = self.core.gateways.first() == Some(&self.core.options.node);
        }
        &self.core.gateways
    }
}
