//! The broker: the way between the parts of one node that serve clients.
//!
//! **States**  Every input is handled to its end: the session or topic concerned acts, topics settle, notes are delivered, and
//! all effects leave in the order in which they arose.
//!
//! **Invariants**
//! - I1  after each input no topic has unsettled effects and no note is undelivered.
//!
//! **Not here**  What a command means (`session`), what a topic does (`topic`), who executes effects (`node`).

use crate::admin_command::BrokerStats;
use crate::closings::Closings;
use crate::core::{BrokerOptions, Core, Members};
use crate::endings::Endings;
use crate::fact::Refusal;
use crate::fleeting::Fleeting;
use crate::health::Health;
use crate::home::moves::Homes;
use crate::ingress::Ingress;
use crate::io::{BrokerEffect, BrokerInput, ClientInput};
use crate::limits::Limits;
use crate::outbox::{Note, Outbox, Speech};
use crate::ownership::Bundles;
use crate::policy_sync::PolicySync;
use crate::registrar::Registrar;
use crate::schema::SchemaRegistry;
use crate::schema_questions::SchemaQuestions;
use crate::sessions::Sessions;
use crate::topic::call::TopicCall;
use crate::topic::open::CreateTopic;
use crate::topic::settings::SharedSettings;
use crate::topic::{Topic, TopicEnv};
use crate::topics::Topics;
use crate::upkeep::refresh::Refresh;
use crate::upkeep::rounds::Rounds;
use base::{Mono, NodeId, Now, OwnerId, RequestId, Rng, TopicName, earliest};
use meta_api::MetaResponse;

/// Owners below this are no topics: here are the parts of the broker, from 8 to 12 the other machines of a node (`node::route`).
pub(crate) const FIRST_SLOT: u64 = 16;
/// The broker's ledger id reservations.
pub(crate) const LEDGER_IDS: OwnerId = OwnerId(1);
/// Partitioned topics that sessions create.
pub(crate) const PARTITIONS: OwnerId = OwnerId(2);
/// Answers that nobody waits for.
pub(crate) const NOBODY: OwnerId = OwnerId(3);
/// Schemas that sessions register.
pub(crate) const SCHEMAS: OwnerId = OwnerId(4);
/// Records that came from other regions.
pub(crate) const RECORDS: OwnerId = OwnerId(5);
/// Owners of bundles.
pub(crate) const BUNDLES: OwnerId = OwnerId(6);
/// Commands of clients that were perhaps sent here wrongly.
pub(crate) const PROOFS: OwnerId = OwnerId(7);
/// Usage, and how far topics are counted.
pub(crate) const ACCOUNTS: OwnerId = OwnerId(14);
/// The health check.
pub(crate) const HEALTH: OwnerId = OwnerId(15);

/// One node's broker.
pub struct Broker {
    pub(crate) core: Core,
    pub(crate) sessions: Sessions,
    pub(crate) topics: Topics,
    pub(crate) out: Outbox,
    pub(crate) ingress: Ingress,
    pub(crate) limits: Limits,
    closings: Closings,
    pub(crate) endings: Endings,
    pub(crate) settings: SharedSettings,
    pub(crate) schemas: Registrar,
    pub(crate) bundles: Bundles,
    pub(crate) health: Health,
    pub(crate) policy_sync: PolicySync,
    pub(crate) homes: Homes,
    pub(crate) refresh: Refresh,
    pub(crate) rounds: Rounds,
    pub(crate) schema_questions: SchemaQuestions,
}

impl Broker {
    pub fn new(core: Core, rng: Rng) -> Self {
        let options: &BrokerOptions = &core.options;
        let (region, pending) = (options.region, options.pending_bytes_max);
        Self {
            core,
            sessions: Sessions::new(rng.fork("boot").next_u64() >> 32),
            out: Outbox::new(),
            ingress: Ingress::new(pending),
            limits: Limits::new(),
            closings: Closings::default(),
            endings: Endings::default(),
            settings: SharedSettings::default(),
            schemas: Registrar::new(),
            bundles: Bundles::default(),
            health: Health::new(),
            policy_sync: PolicySync::default(),
            homes: Homes::default(),
            refresh: Refresh::default(),
            rounds: Rounds::default(),
            schema_questions: SchemaQuestions::default(),
            topics: Topics::new(region, rng),
        }
    }

    pub fn core(&self) -> &Core {
        &self.core
    }

    /// The revision of the newest metadata change that this broker has been told of.
    pub fn metadata_revision(&self) -> u64 {
        self.core.revision()
    }

    /// The newest revision that this broker knows something of: of owners it may have heard before it is told.
    pub fn known_revision(&self) -> u64 {
        self.core.known_revision()
    }

    /// The schemas of all topics.
    pub fn schemas(&self) -> &SchemaRegistry {
        &self.schemas.known
    }

    /// Handles one input; effects are taken with [`Broker::take_effects`].
    pub fn handle(&mut self, now: Now, input: BrokerInput) {
        self.limits.set_now(now.mono);
        self.out.wall_ms = now.wall_ms;
        self.out.work.begin_step();
        if !matches!(input, BrokerInput::MetaEvents(_)) {
            self.begin_homes(now);
        }
        match input {
            BrokerInput::Client(ClientInput::Opened { conn, info }) => {
                let speech = Speech::Pulsar { version: 0, tls: info.tls };
                self.open_session(now, conn, info, speech);
            }
            BrokerInput::Client(ClientInput::AskerOpened { conn, info }) => {
                self.open_session(now, conn, info, Speech::Facts)
            }
            BrokerInput::Client(ClientInput::Ask { conn, ask }) => self.handle_asker(now, conn, ask),
            BrokerInput::Client(ClientInput::Frames { conn, frames }) => self.handle_frames(now, conn, frames),
            BrokerInput::Client(ClientInput::Garbage { conn, reason }) => self.handle_garbage(conn, &reason),
            BrokerInput::Client(ClientInput::Closed { conn }) => self.close_session(now, conn),
            BrokerInput::Client(ClientInput::Written { conn, bytes }) => {
                if self.out.handle_written(conn, bytes) {
                    self.wake_connection(now, conn);
                }
            }
            BrokerInput::Bookie { from, response } => self.handle_answer(now, from, response),
            BrokerInput::Bookies(answers) => self.handle_answers(now, answers),
            BrokerInput::Meta { id, response } => self.handle_meta(now, id, response),
            BrokerInput::MetaEvents(events) => self.handle_meta_events(now, events),
            BrokerInput::Region(event) => self.handle_region(now, event),
            BrokerInput::Admin { id, command } => self.handle_admin(now, id, command),
            BrokerInput::Keys { issuer, fetched } => self.handle_keys(now, &issuer, fetched),
        }
        self.settle(now);
        self.give_turns(now);
    }

    /// The members of the metadata changed.
    pub fn set_members(&mut self, voters: Vec<NodeId>, learners: Vec<NodeId>) {
        let (voters, learners) = (voters.into_iter().collect(), learners.into_iter().collect());
        self.core.members = Members { voters, learners };
    }

    /// Whether this node's bookie has no room; true when that changed and the operator is told.
    pub fn set_log_full(&mut self, full: bool) -> bool {
        let told = self.core.set_log_full(full);
        if let Some(text) = told {
            self.out.effect(BrokerEffect::Alarm { text: text.to_owned() });
        }
        told.is_some()
    }

    /// Everything that is to be done, in order.
    pub fn take_effects(&mut self) -> Vec<BrokerEffect> {
        self.out.take_effects()
    }

    /// The same, and the memory of the list stays for the next input.
    pub fn drain_effects(&mut self) -> impl Iterator<Item = BrokerEffect> {
        self.out.drain_effects()
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        let clients = earliest(self.sessions.next_deadline(), self.sessions.lanes.next_deadline());
        let clients = earliest(clients, self.limits.shares.next_deadline());
        let clients = earliest(clients, self.sessions.refusals.next_deadline());
        let clients = earliest(clients, self.schema_questions.next_deadline());
        let clients = earliest(clients, self.schemas.next_deadline());
        let clients = earliest(clients, self.policy_sync.transfers.next_deadline());
        let clients = earliest(clients, self.health.next_deadline());
        let rest = earliest(self.topics.next_deadline(), self.bundles.next_deadline());
        let rest = earliest(rest, earliest(self.upkeep_deadline(), self.accounts_deadline()));
        earliest(earliest(clients, self.homes.next_deadline()), rest)
    }

    pub fn on_deadline(&mut self, now: Now) {
        self.limits.set_now(now.mono);
        self.out.work.begin_step();
        self.continue_teardown(now);
        self.out.work.begin_step(); // Each kind of job has its own budget, so that none starves another.
        self.on_lanes_deadline(now);
        self.tell_refusals(now);
        if self.sessions.are_due(now) {
            self.check_sessions(now);
            self.warn_of_quotas(now);
            let (topics, mut env) = self.topics_at(now);
            topics.refuse_overdue(&mut env);
        }
        self.on_schemas_deadline(now);
        self.look_at_suspects(now);
        self.end_silent(now);
        self.out.work.begin_step();
        self.tell_watchers(now);
        self.out.work.begin_step();
        self.policy_sync.transfers.advance(now.mono, &self.schemas.known, &self.core, &mut self.out);
        self.out.work.begin_step();
        self.send_due_layouts(now);
        self.out.work.begin_step();
        self.continue_listings(now);
        self.with_bundles(now, Bundles::on_deadline);
        self.with_health(now, Health::on_deadline);
        self.on_homes_deadline(now);
        self.on_upkeep_deadline(now);
        self.on_sweep_deadline(now);
        self.out.work.begin_step();
        let (topics, mut env) = self.topics_at(now);
        topics.on_deadline(&mut env);
        self.settle(now);
        self.give_turns(now);
    }

    /// The topics, and what they may use while they handle an input.
    pub(crate) fn topics_at(&mut self, now: Now) -> (&mut Topics, TopicEnv<'_>) {
        let Self { core, out, ingress, limits, settings, closings, topics, .. } = self;
        (topics, TopicEnv { now, core, out, ingress, limits, settings, closings })
    }

    /// Runs `act` on a topic and marks it for settling.
    pub(crate) fn with_topic<R>(
        &mut self,
        slot: OwnerId,
        now: Now,
        act: impl FnOnce(&mut Topic, &mut TopicEnv<'_>) -> R,
    ) -> Option<R> {
        let (topics, mut env) = self.topics_at(now);
        topics.with(slot, &mut env, act)
    }

    /// Runs `act` on the loaded topics whose names it concerns.
    pub(crate) fn with_topics(
        &mut self,
        now: Now,
        concerns: impl Fn(&TopicName) -> bool,
        mut act: impl FnMut(&mut Topic, &mut TopicEnv<'_>),
    ) {
        let concerned = self.topics.by_name.iter().filter(|(name, _)| concerns(name));
        for slot in concerned.map(|(_, slot)| *slot).collect::<Vec<_>>() {
            self.with_topic(slot, now, &mut act);
        }
    }

    /// Passes a call to a topic, loading it first when it is not loaded; a topic that another node serves refuses it.
    pub(crate) fn call(&mut self, now: Now, name: &TopicName, create: CreateTopic, call: TopicCall) {
        if let Err((why, text)) = self.check_call(now, name, &call) {
            return call.refuse(why, &text, &mut self.out);
        }
        self.refresh_early(now, name);
        let (topics, mut env) = self.topics_at(now);
        let slot = topics.slot_of(name).unwrap_or_else(|| topics.open(name, create, &mut env));
        if name.is_persistent() {
            topics.idle.note_call(slot, &call);
            topics.with(slot, &mut env, |topic, env| topic.handle_call(call, env));
        } else {
            topics.with_fleeting(slot, &mut env, |topic, env| topic.handle_call(call, env));
        }
    }

    fn check_call(&self, now: Now, name: &TopicName, call: &TopicCall) -> Result<(), Refusal> {
        self.bundles.require_ours(&self.core, name)?;
        self.core.require_copies(name)?;
        if !matches!(call, TopicCall::Admin { .. }) {
            self.endings.require_open(now.mono, name.namespace())?;
        }
        // Others may have taken the room while a client's schema was stored.
        let is_new = || !(self.topics.has(name) || self.core.directory.has_topic(name));
        if matches!(call, TopicCall::Produce(_) | TopicCall::Subscribe(_)) && is_new() {
            self.check_topic_limits(name, 1)?;
        }
        Ok(())
    }

    /// Settles every touched topic and delivers notes until nothing is left (I1).
    pub(crate) fn settle(&mut self, now: Now) {
        loop {
            let (topics, mut env) = self.topics_at(now);
            topics.settle(&mut env);
            let notes = self.out.take_notes();
            if notes.is_empty() && self.topics.touched.is_empty() {
                self.with_bundles(now, Bundles::release);
                if self.topics.touched.is_empty() {
                    return self.write_accounts(now);
                }
            }
            for note in notes {
                self.deliver(now, note);
            }
        }
    }

    fn deliver(&mut self, now: Now, note: Note) {
        match note {
            Note::TopicChanged { .. } => (),
            Note::ProducerGone { conn, producer_id } => {
                self.sessions.forget_producer(conn, producer_id, self.core.options.keep_alive);
            }
            Note::ConsumerGone { conn, consumer_id } => self.sessions.forget_consumer(conn, consumer_id),
            Note::ConsumerSentAway { conn, consumer_id } => {
                self.homes.sent_consumers += 1;
                self.sessions.note_sent_away(conn, consumer_id, self.core.options.keep_alive);
            }
            Note::AskLiveness { conn, slot } => self.ask_liveness(now, conn, slot),
            Note::LinkStarted { slot, number } => self.topics.links.send_from(slot, number),
            Note::LinkAccepted { slot, from, link } => self.topics.links.receive_at(slot, from, link),
            Note::ClaimedTopicDeleted { topic, claim } => self.core.deleted_claims.insert(topic, claim),
            Note::ReplicaIsNew { topic, region } => {
                crate::policy_sync::send_topic(&topic, &region, &self.schemas.known, &self.core, &mut self.out);
            }
        }
    }

    fn handle_meta(&mut self, now: Now, id: RequestId, response: MetaResponse) {
        match id.owner {
            PARTITIONS => self.handle_partitions_stored(now, id, &response),
            SCHEMAS => {
                let registered = self.schemas.handle_meta(now, id, response, &self.core, &mut self.out);
                self.go_on(now, registered);
            }
            RECORDS => self.policy_sync.handle_meta(id, &response, &self.core, &mut self.out),
            BUNDLES => self.with_bundles(now, |bundles, env| bundles.handle_meta(id, response, env)),
            PROOFS => self.with_bundles(now, |bundles, env| bundles.handle_proof(id, &response, env)),
            ACCOUNTS => self.handle_accounts_meta(now, id.seq, response),
            NOBODY => (),
            owner if self.health.asks_as(owner) => {
                self.with_health(now, |health, env| health.handle_meta(id, response, env))
            }
            _ => {
                let (topics, mut env) = self.topics_at(now);
                topics.handle_meta(id, response, &mut env);
            }
        }
    }

    /// Numbers of the whole broker, none of which takes a look at every topic.
    pub fn stats(&self, now: Now) -> BrokerStats {
        BrokerStats {
            connections: self.sessions.len() as u64,
            topics: self.topics.by_name.len() as u64,
            cache_bytes: self.topics.cache_bytes(),
            pending_publish_bytes: self.ingress.pending_bytes(),
            publishes_total: self.topics.totals.publishes.count,
            publish_latency_us_total: self.topics.totals.publishes.latency_us,
            cache: self.topics.totals.cache(now.mono),
            audit: self.core.audit,
            homes: self.home_stats(),
            balance: self.bundles.counts,
        }
    }

    /// What the auditor of this node says of lost copies.
    pub fn set_audit(&mut self, audit: cluster::AuditStats) {
        self.core.audit = audit;
    }

    /// Closes every topic in order, for a shutdown; done when [`Broker::is_idle`].
    pub fn begin_shutdown(&mut self, now: Now) {
        self.with_topics(now, |_| true, |topic, env| topic.begin_close(env));
        self.with_fleeting_topics(now, |_| true, Fleeting::close);
        self.with_bundles(now, Bundles::drain);
        self.topics.accountant.stop();
        self.settle(now);
    }

    /// Whether no topic is loaded, every bundle was given up and usage is written.
    pub fn is_idle(&self) -> bool {
        self.topics.by_name.is_empty() && !self.bundles.is_leaving() && self.topics.accountant.is_idle()
    }

    /// A connection with another node of the region exists, or has ended.
    pub fn set_peer(&mut self, now: Now, node: NodeId, connected: bool) {
        if !connected {
            self.sessions.usage.counts.forget_node(node);
        }
        self.with_bundles(now, |bundles, env| bundles.note_peer(node, connected, env));
        self.settle(now);
    }

    /// Whether this node has lost the majority of its region.
    pub fn set_apart(&mut self, now: Now, apart: bool) {
        self.with_bundles(now, |bundles, env| bundles.note_apart(apart, env));
        if apart {
            self.with_health(now, Health::handle_apart);
        }
        self.settle(now);
    }

    /// Another node leads the metadata, or nobody. The leader is the gateway: it alone sends records to other regions.
    pub fn set_leader(&mut self, leader: Option<NodeId>) {
        self.core.leader = leader;
        self.core.is_gateway = leader == Some(self.core.options.node);
    }
}
