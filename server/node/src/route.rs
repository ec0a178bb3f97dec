//! The routing table between the state machines of a node.
//!
//! A step handles one input ([`Node::handle`]) or the timers that are due (`timers`). It calls state machines and queues their
//! effects. Each effect then becomes an output, or an input of another state machine, whose effects join the queue.
//!
//! **Invariants**
//! - I1  after each input every state machine's effects are routed; none stays queued.
//! - I2  outputs are emitted in the order in which the state machines produced them.

mod admin_api;
mod balance;
mod bookies;
mod disks;
mod faults;
mod gateways;
mod io;
mod journals;
mod limiters;
mod offloading;
mod peers;
mod remote;
mod shards;
mod timers;
mod transit;
mod tunnels;
mod zone_reads;

pub use io::{Input, Output};

use crate::client_zones::ClientZones;
use crate::lanes::{LaneEffect, Lanes};
use crate::orphans::Orphans;
use crate::peer_requests::PeerRequests;
use crate::relay::{Relay, RelayEffect};
use crate::zone_reader::{ZoneReadEffect, ZoneReadResponse, ZoneReader};
use admin::{AdminApi, AdminEffect};
use api::io::{BrokerEffect, BrokerInput};
use base::{Effects, Mono, NodeId, Now, OwnerId};
use bookie::{Bookie, BookieOptions, DiskSet, DiskSetEffect, LedgerListing};
use broker::Broker;
use context::owners::Component;
use link::RelayRouter;
use membership::{
    Auditor, AuditorEffect, AuditorOptions, BalanceOptions, Balancer, Controller, ControllerEffect, ControllerInput,
    View,
};
use meta_api::MetaEvent;
use offloader::{Collector, JournalEffect, Journals, Uploader, UploaderEffect};
use std::collections::{BTreeSet, VecDeque};
use wire::cluster::ClusterFrame;

/// The owner of the admin API's requests.
pub const ADMIN_OWNER: OwnerId = Component::Admin.id();

/// An effect that waits to be routed.
enum Effect {
    Broker(BrokerEffect),
    Bookie(DiskSetEffect),
    Admin(AdminEffect),
    Controller(ControllerEffect),
    Auditor(AuditorEffect),
    Gateway(LaneEffect),
    Relay(RelayEffect),
    ZoneRead(ZoneReadEffect),
    Uploader(UploaderEffect),
    Journal(JournalEffect),
}

/// The state machines of one shard of a process.
pub struct Node {
    id: NodeId,
    broker: Broker,
    bookie: DiskSet,
    admin: AdminApi,
    controller: Controller,
    auditor: Auditor,
    balancer: Balancer,
    uploader: Uploader,
    collector: Collector,
    journals: Option<Journals>,
    orphans: Orphans,
    gateway: Lanes,
    relay: Relay,
    client_zones: ClientZones,
    zone_reader: ZoneReader,
    transit: RelayRouter,
    /// The auditor's view in a single-node region.
    sole_view: Option<View>,
    /// Outstanding requests to other nodes' bookies.
    requests: PeerRequests,
    limiters: limiters::Limiters,
    shards: shards::Shards,
    /// `None` until the first check of the object store has ended.
    faults: Option<faults::Faults>,
    /// Empty between steps (I1).
    effects: VecDeque<Effect>,
    /// Empty between calls; kept to reuse its allocation.
    bookie_fx: Effects<DiskSetEffect>,
}

impl Node {
    /// `listing`: the ledgers in the metadata at startup. Any other earlier ledger on the bookie is an orphan.
    pub fn new(
        now: Now,
        id: NodeId,
        broker: Broker,
        bookie: impl Into<DiskSet>,
        admin: AdminApi,
        listing: &LedgerListing,
        out: &mut Vec<Output>,
    ) -> Self {
        let options = &broker.core().options;
        let journals = journals::start(now, options);
        let relay = Relay::new(options.incarnation).with_own_node(id);
        let transit = RelayRouter::new(options.region_name.clone());
        let uploader = Uploader::new(Component::Uploader.id(), id, options.incarnation);
        let mut node = Self {
            id,
            broker: broker.with_protocol(&pulsar_protocol::Pulsar),
            bookie: bookie.into(),
            admin,
            controller: Controller::new(id, Component::Controller.id()),
            auditor: Auditor::new(Component::Auditor.id(), AuditorOptions::standard()),
            balancer: Balancer::new(Component::Balancer.id(), BalanceOptions::standard()),
            uploader,
            collector: Collector::new(Component::Collector.id()),
            journals,
            orphans: Orphans::new(Component::Orphans.id(), listing.below.region()),
            gateway: Lanes::new(id),
            relay,
            client_zones: ClientZones::default(),
            zone_reader: ZoneReader::default(),
            transit,
            sole_view: None,
            requests: PeerRequests::default(),
            limiters: limiters::Limiters::new(),
            shards: shards::Shards::default(),
            faults: None,
            effects: VecDeque::new(),
            bookie_fx: Effects::new(),
        };

        // A standalone node has no elections, so it takes the leader's roles at once.
        if node.view().is_none() {
            node.with_gateway(|gateway, effects| gateway.set_gateways(&[id], effects));
            node.sole_view = Some(bookies::single_node_view(id));
            node.with_auditor(|auditor, view, _| auditor.set_single_node(now, view));
            node.set_collecting(true);
        }

        node.search_orphans_soon(now);
        let mut fx = Effects::new();
        node.bookie.retain_ledgers(now, listing, &mut fx);
        node.effects.extend(fx.drain().map(Effect::Bookie));
        node.route(now, out);
        node
    }

    /// A further shard, whose broker has the options of [`context::BrokerOptions::for_shard`]. Its bookie stays empty.
    pub fn new_shard(broker: Broker, admin: AdminApi) -> Self {
        let id = broker.core().options.node;
        let options = BookieOptions { scrub_pass: None, ..BookieOptions::standard() };
        let bookie = Bookie::new(id, options, bookie::RecoveredLog::default());
        let listing = LedgerListing { known: BTreeSet::new(), below: base::LedgerId(0) };
        let now = Now { mono: Mono(0), wall_ms: 0 };
        Self::new(now, id, broker, bookie, admin, &listing, &mut Vec::new())
    }

    /// Whether this shard may serve clients: shard 0 always, the others while every node of the region knows shards.
    pub fn is_active(&self) -> bool {
        self.id.shard_index() == 0 || self.view().is_some_and(|view| view.node(self.id).is_some())
    }

    pub fn broker(&self) -> &Broker {
        &self.broker
    }

    /// See [`Broker::take_largest_touched_topic`].
    pub fn take_largest_touched_topic(&mut self) -> Option<base::TopicName> {
        self.broker.take_largest_touched_topic()
    }

    pub fn charge_cpu(&mut self, now: Now, charge: broker::CpuCharge) {
        self.broker.charge_cpu(now, charge);
    }

    /// Configures re-replication; call before the first input.
    pub fn set_auditor_options(&mut self, options: AuditorOptions) {
        self.auditor.set_options(options);
    }

    /// Sets the time between two searches for orphaned ledgers; call before the first input.
    pub fn set_orphan_interval(&mut self, interval: std::time::Duration) {
        self.orphans.interval = interval;
    }

    pub fn bookie(&self) -> &DiskSet {
        &self.bookie
    }

    /// Handles one input to completion.
    pub fn handle(&mut self, now: Now, input: Input, out: &mut Vec<Output>) {
        let first_output = out.len();
        self.dispatch(now, input, out);
        self.finish_step(now, first_output, out);
    }

    /// Handles the snapshot of the metadata as one [`Input::MetaEvents`], without having the records of all topics in memory.
    pub fn load_metadata(
        &mut self,
        now: Now,
        records: Vec<MetaEvent>,
        topics: impl Iterator<Item = MetaEvent>,
        out: &mut Vec<Output>,
    ) {
        let first_output = out.len();
        self.handle_meta_events(now, records, topics);
        self.finish_step(now, first_output, out);
    }

    /// Ends a step whose outputs begin at `first_output`.
    fn finish_step(&mut self, now: Now, first_output: usize, out: &mut Vec<Output>) {
        self.route(now, out);
        if self.has_sibling_shards() {
            // Commands add outputs, so they run before the outputs are wrapped.
            shards::deliver_commands(self, now, out);
            shards::wrap_outputs(self.id, first_output, out);
        }
        debug_assert!(self.effects.is_empty(), "Node I1: an effect stays queued after a step");
    }

    fn has_sibling_shards(&self) -> bool {
        self.broker.core().options.shard_count() > 1
    }

    fn dispatch(&mut self, now: Now, input: Input, out: &mut Vec<Output>) {
        match input {
            Input::Shard { from, message } => shards::handle_message(self, now, from, message, out),
            Input::Client(input) => {
                self.client_zones.record_input(&input, |name| self.broker.core().has_zone(name));
                if let Some(input) = tunnels::forward(self, now, input, out) {
                    self.handle_client(now, input);
                }
            }
            Input::Relay(input) => self.handle_relay(now, input),
            Input::Disk(input) => disks::handle(self, now, input, out),
            Input::Meta { id, response } => self.dispatch_meta(now, id, response),
            Input::MetaEvents(events) => self.handle_meta_events(now, events, std::iter::empty()),
            Input::Lane { lane, event } => self.handle_connection(now, lane, event, out),
            Input::RegionUnsent { to, frame } => self.handle_unsent(now, to, frame),
            Input::Http { id, request } => {
                // The admin API reads the state of the disks from the broker's context.
                self.broker.set_disks(disks::stats(self));
                self.with_admin(|admin, core, fx| admin.handle_http(now, id, request, core, fx));
            }
            Input::SampleTraffic => self.with_admin(|admin, core, fx| admin.sample_traffic(now, core, fx)),
            Input::RequestStop(kind) => self.with_admin(|admin, core, fx| admin.request_stop(now, kind, core, fx)),
            Input::StoreChecked { has_access } => self.handle_store_access(now, has_access),
            Input::Memory(budgets) => budgets.apply(&mut self.broker),
            Input::Store { id, result } => self.handle_store(now, id, result),
            Input::JobDone(done) if done.owner == ADMIN_OWNER => {
                self.with_admin(|admin, core, fx| admin.handle_job(now, done, core, fx));
            }
            Input::JobDone(done) => self.send_to_broker(now, BrokerInput::JobDone(done)),
            Input::Keys { issuer, fetched } => self.send_to_broker(now, BrokerInput::Keys { issuer, fetched }),
            Input::Passwords(users) => self.send_to_broker(now, BrokerInput::Passwords(users)),
            Input::PeerRequest { from, request } => {
                self.with_bookie(|bookie, fx| bookie.handle_request(now, from, request, fx));
            }
            Input::PeerResponse { from, response } => self.handle_peer_responses(now, vec![(from, response)]),
            Input::PeerResponses(responses) => self.handle_peer_responses(now, responses),
            Input::PeerUnsent { to, id } => self.handle_unsent_request(now, to, id),
            Input::Leadership { leader, term, isolated } => self.handle_leadership(now, leader, term, isolated),
            Input::Members { voters, learners } => {
                self.broker.set_members(voters, learners);
                gateways::refresh(self, now);
            }
            Input::PeerUp { node, incarnation } => self.handle_peer_up(now, node, incarnation),
            Input::PeerDown { node, refused } => self.handle_peer_down(now, node, refused),
            Input::PeerActivity { node } => self.send_to_controller(now, ControllerInput::PeerActivity { node }),
            Input::ClusterFrame { from, frame } => self.handle_cluster_frame(now, from, frame),
        }
    }

    fn handle_meta_events(&mut self, now: Now, events: Vec<MetaEvent>, topics: impl Iterator<Item = MetaEvent>) {
        // This node may have been taken for dead, or another may have died before it sent its delete requests.
        if events.iter().any(|event| event.key.starts_with(tenancy::keys::ALIVE)) {
            self.search_orphans_soon(now);
        }
        journals::flush_for_moves(self, now, &events);
        self.review_faults_after(now, &events);

        // The broker applies the events to the view of the metadata, which all the components below read.
        self.broker.apply_metadata(now, &mut events.into_iter().chain(topics));
        self.queue_broker_effects();
        shards::refresh(self, now);
        gateways::refresh(self, now);
        self.with_admin(|admin, core, fx| admin.poll(now, core, fx));
        self.send_to_controller(now, ControllerInput::ViewChanged);
        if let Some(view) = self.broker.core().cluster.view() {
            self.balancer.handle_view(now, view);
        }
        self.with_auditor(|auditor, view, _| auditor.handle_view(now, view));
    }

    /// Passes a metadata response to the component that sent the request.
    fn dispatch_meta(&mut self, now: Now, id: base::RequestId, response: meta_api::MetaResponse) {
        match Component::of(id.owner) {
            Some(Component::Admin) => {
                self.with_admin(|admin, core, fx| admin.handle_meta(now, id, response, core, fx));
            }
            Some(Component::Controller) => self.send_to_controller(now, ControllerInput::Meta { id, response }),
            Some(Component::Auditor) => {
                self.with_auditor(|auditor, view, fx| auditor.handle_meta(now, id, response, view, fx))
            }
            Some(Component::ZoneReader) => self.handle_zone_read(now, id, ZoneReadResponse::Meta(response)),
            Some(Component::Bookie) => self.handle_ledger_check(id, &response),
            Some(Component::Orphans) => self.handle_orphans_meta(now, id, &response),
            Some(Component::Balancer) => self.handle_balancer_meta(id, &response),
            Some(Component::Collector) => self.collector.handle_meta(now, id, response),
            Some(Component::Journals) => journals::with(self, |journals| journals.handle_meta(now, id, response)),
            Some(Component::Uploader) => self.with_uploader(|uploader, fx| uploader.handle_meta(now, id, response, fx)),
            // All other owners are the broker's, and only its writes go through the limiter.
            _ => {
                self.limiters.writes.complete(id);
                self.send_to_broker(now, BrokerInput::Meta { id, response });
            }
        }
    }

    /// Starts a graceful shutdown by closing every topic; finished when [`Node::is_idle`].
    pub fn begin_shutdown(&mut self, now: Now, out: &mut Vec<Output>) {
        let first_output = out.len();
        journals::flush_for_handover(self, now);
        self.broker.begin_shutdown(now);
        self.queue_broker_effects();
        self.finish_step(now, first_output, out);
    }

    pub fn is_idle(&self) -> bool {
        self.broker.is_idle()
    }

    fn send_to_broker(&mut self, now: Now, input: BrokerInput) {
        self.broker.handle(now, input);
        self.queue_broker_effects();
    }

    /// Must follow every call into the broker that can emit effects (I1).
    fn queue_broker_effects(&mut self) {
        self.effects.extend(self.broker.drain_effects().map(Effect::Broker));
    }

    fn with_bookie(&mut self, act: impl FnOnce(&mut DiskSet, &mut Effects<DiskSetEffect>)) {
        act(&mut self.bookie, &mut self.bookie_fx);
        self.effects.extend(self.bookie_fx.drain().map(Effect::Bookie));

        let has_changed = self.broker.set_log_full(self.bookie.is_read_only());
        if has_changed {
            // The other nodes learn from the load report whether this bookie accepts entries.
            self.balancer.report_now();
            self.queue_broker_effects();
        }
    }

    fn with_gateway(&mut self, act: impl FnOnce(&mut Lanes, &mut Vec<LaneEffect>)) {
        let mut effects = Vec::new();
        act(&mut self.gateway, &mut effects);
        self.effects.extend(effects.into_iter().map(Effect::Gateway));
    }

    /// This node's view of its region; `None` on a standalone node with one shard.
    fn view(&self) -> Option<&View> {
        self.broker.core().cluster.view()
    }

    /// Routes effects in FIFO order until only outputs are left (I1, I2).
    fn route(&mut self, now: Now, out: &mut Vec<Output>) {
        loop {
            self.route_queued(now, out);

            // Responses have made room in the limiters' windows. A read of the local bookie queues more effects.
            self.send_admitted_writes(now, out);
            let Some((to, read)) = self.limiters.reads.next(now.mono) else { break };
            self.send_to_bookie(now, to, read, out);
        }
        // The collector's effects are all outputs, so they need no place in the queue.
        self.route_collector(out);
    }

    fn route_queued(&mut self, now: Now, out: &mut Vec<Output>) {
        while let Some(effect) = self.effects.pop_front() {
            match effect {
                Effect::Broker(effect) => self.route_broker(now, effect, out),
                Effect::Bookie(effect) => self.route_bookie(now, effect, out),
                Effect::Controller(ControllerEffect { id, request }) => out.push(Output::LeaderWrite { id, request }),
                Effect::Auditor(AuditorEffect::Meta { id, request }) => out.push(Output::Meta { id, request }),
                Effect::Auditor(AuditorEffect::Peer { to, content }) => {
                    out.push(Output::ClusterFrame { to, frame: ClusterFrame::Repair { content } });
                }
                Effect::Auditor(AuditorEffect::Alarm { text }) => out.push(Output::Alarm { text }),
                Effect::Auditor(AuditorEffect::Bookie { to, request }) => self.send_to_bookie(now, to, request, out),
                Effect::Gateway(effect) => gateways::route(self, now, effect, out),
                Effect::ZoneRead(effect) => self.route_zone_read(now, effect, out),
                Effect::Relay(effect) => self.route_relay(now, effect, out),
                Effect::Admin(effect) => self.route_admin(now, effect, out),
                Effect::Journal(effect) => journals::route(self, now, effect, out),
                Effect::Uploader(effect) => self.route_uploader(now, effect, out),
            }
        }
    }

    fn route_broker(&mut self, now: Now, effect: BrokerEffect, out: &mut Vec<Output>) {
        match effect {
            BrokerEffect::Client(effect) => self.route_client(now, effect, out),
            BrokerEffect::Bookie { to, request } => self.schedule_bookie(now, to, request, out),
            BrokerEffect::Meta { id, request } => self.schedule_meta(now, id, request, out),
            // A standalone node is its own gateway.
            BrokerEffect::Region { to, group, frame } if self.view().is_none() => {
                self.send_region(now, (to, group), frame, out);
            }
            BrokerEffect::Region { to, group, frame } => {
                self.with_gateway(|gateway, effects| gateway.send(to, group, frame, effects));
            }
            // The command may have come from the admin API of another shard.
            BrokerEffect::Admin { id, reply } if self.has_sibling_shards() => {
                let message = crate::shard_commands::reply(id, reply, self.broker.core());
                shards::send_command(self, now, message, out);
            }
            BrokerEffect::Admin { id, reply } => {
                self.with_admin(|admin, core, fx| admin.handle_broker(now, id, reply, core, fx));
            }
            BrokerEffect::Offload { id, request } => self.route_offload(now, id, request, out),
            BrokerEffect::Job(job) => out.push(Output::Job(job)),
            BrokerEffect::BrokerMessage { to, content } => {
                out.push(Output::ClusterFrame { to, frame: ClusterFrame::BrokerMessage { content } });
            }
            BrokerEffect::FetchKeys { issuer } => out.push(Output::FetchKeys { issuer }),
            BrokerEffect::Alarm { text } => out.push(Output::Alarm { text }),
            BrokerEffect::Log(record) => out.push(Output::Log(record)),
            BrokerEffect::Audit(event) => out.push(Output::Audit(event)),
            BrokerEffect::Spans(spans) => out.push(Output::Spans(spans)),
            BrokerEffect::Stop => out.push(Output::Stop),
        }
    }
}
