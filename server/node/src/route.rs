//! The routing table between the state machines of a node.
//!
//! **Invariants**
//! - I1  after each input every state machine's effects are routed; none stays queued.
//! - I2  outputs are emitted in the order in which the state machines produced them.

mod admin_api;
mod balance;
mod bookies;
mod disks;
mod gateways;
mod io;
mod journals;
mod limiters;
mod offloading;
mod peers;
mod remote;
mod shards;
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
use base::{Effects, Mono, NodeId, Now, OwnerId, earliest};
use bookie::{Bookie, BookieOptions, DiskSet, DiskSetEffect, LedgerListing};
use broker::Broker;
use context::owners::Component;
use link::RelayRouter;
use membership::{
    Auditor, AuditorEffect, AuditorOptions, BalanceOptions, Balancer, Controller, ControllerEffect, ControllerInput,
    View,
};
use offloader::{Collector, JournalEffect, Journals, Uploader, UploaderEffect};
use std::collections::{BTreeSet, VecDeque};
use wire::cluster::ClusterFrame;

/// The owner of the admin API's requests.
pub const ADMIN_OWNER: OwnerId = Component::Admin.id();

/// An effect that waits to be routed.
enum Step {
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
    steps: VecDeque<Step>,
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
        let region = broker.core().options.region_name.clone();
        let relay = Relay::new(broker.core().options.incarnation).with_own_node(id);
        let uploader = Uploader::new(Component::Uploader.id(), id, broker.core().options.incarnation);
        let mut node = Self {
            id,
            journals: journals::start(now, &broker.core().options),
            broker: broker.with_protocol(&pulsar_protocol::Pulsar),
            bookie: bookie.into(),
            admin,
            controller: Controller::new(id, Component::Controller.id()),
            auditor: Auditor::new(Component::Auditor.id(), AuditorOptions::standard()),
            balancer: Balancer::new(Component::Balancer.id(), BalanceOptions::standard()),
            uploader,
            collector: Collector::new(Component::Collector.id()),
            orphans: Orphans::new(Component::Orphans.id(), listing.below.region()),
            gateway: Lanes::new(id),
            relay,
            client_zones: ClientZones::default(),
            zone_reader: ZoneReader::default(),
            transit: RelayRouter::new(region),
            sole_view: None,
            requests: PeerRequests::default(),
            limiters: limiters::Limiters::new(),
            shards: shards::Shards::default(),
            steps: VecDeque::new(),
            bookie_fx: Effects::new(),
        };
        if node.view().is_none() {
            node.with_gateway(|gateway, effects| gateway.set_gateways(&[id], effects));
            node.sole_view = Some(bookies::single_node_view(id));
            node.audit(|auditor, view, _| auditor.set_single_node(now, view));
            node.set_collecting(true);
        }
        node.search_orphans_soon(now);
        let mut fx = Effects::new();
        node.bookie.retain_ledgers(now, listing, &mut fx);
        node.steps.extend(fx.take().into_iter().map(Step::Bookie));
        node.route(now, out);
        node
    }

    /// A further shard, whose broker has the options of [`context::BrokerOptions::for_shard`]. Its bookie stays empty.
    pub fn new_shard(broker: Broker, admin: AdminApi) -> Self {
        let id = broker.core().options.node;
        let options = BookieOptions { scrub_pass: None, ..BookieOptions::standard() };
        let bookie = Bookie::new(id, options, bookie::RecoveredLog::default());
        let listing = LedgerListing { known: BTreeSet::new(), below: base::LedgerId(0) };
        Self::new(Now { mono: Mono(0), wall_ms: 0 }, id, broker, bookie, admin, &listing, &mut Vec::new())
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
        let start = out.len();
        self.dispatch(now, input, out);
        self.route(now, out);
        shards::finish_step(self, now, start, out);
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
            Input::MetaEvents(events) => {
                // This node may have been taken for dead, or another may have died before it sent its delete requests.
                if events.iter().any(|event| event.key.starts_with(tenancy::keys::ALIVE)) {
                    self.search_orphans_soon(now);
                }
                journals::flush_for_moves(self, now, &events);
                self.send_to_broker(now, BrokerInput::MetaEvents(events));
                shards::refresh(self, now, out);
                gateways::refresh(self, now);
                self.with_admin(|admin, core, fx| admin.poll(now, core, fx));
                self.handle_view_change(now);
                self.audit(|auditor, view, _| auditor.handle_view(now, view));
            }
            Input::Lane { lane, event } => self.handle_connection(now, lane, event, out),
            Input::RegionUnsent { to, frame } => self.handle_unsent(now, to, frame),
            Input::Http { id, request } => {
                self.broker.set_disks(disks::stats(self));
                self.with_admin(|admin, core, fx| admin.handle_http(now, id, request, core, fx));
            }
            Input::SampleTraffic => self.with_admin(|admin, core, fx| admin.sample_traffic(now, core, fx)),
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
            Input::PeerUnsent { .. }
            | Input::Leadership { .. }
            | Input::Members { .. }
            | Input::PeerUp { .. }
            | Input::PeerDown { .. }
            | Input::PeerActivity { .. }
            | Input::ClusterFrame { .. } => self.handle_peer(now, input, out),
        }
    }

    fn dispatch_meta(&mut self, now: Now, id: base::RequestId, response: meta_api::MetaResponse) {
        match Component::of(id.owner) {
            Some(Component::Admin) => {
                self.with_admin(|admin, core, fx| admin.handle_meta(now, id, response, core, fx));
            }
            Some(Component::Controller) => self.control(now, ControllerInput::Meta { id, response }),
            Some(Component::Auditor) => {
                self.audit(|auditor, view, fx| auditor.handle_meta(now, id, response, view, fx))
            }
            Some(Component::ZoneReader) => self.handle_zone_read(now, id, ZoneReadResponse::Meta(response)),
            Some(Component::Bookie) => self.handle_ledger_check(id, &response),
            Some(Component::Orphans) => self.handle_orphans_meta(now, id, &response),
            Some(Component::Balancer) => self.handle_balancer_meta(id, &response),
            Some(Component::Collector) => self.collector.handle_meta(now, id, response),
            Some(Component::Journals) => journals::with(self, |journals| journals.handle_meta(now, id, response)),
            Some(Component::Uploader) => self.with_uploader(|uploader, fx| uploader.handle_meta(now, id, response, fx)),
            _ => {
                self.limiters.writes.complete(id);
                self.send_to_broker(now, BrokerInput::Meta { id, response });
            }
        }
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        let leader = earliest(self.controller.next_deadline(), self.auditor.next_deadline());
        let leader = earliest(leader, earliest(self.balancer.next_deadline(), self.admin.next_deadline()));
        let broker = earliest(self.broker.next_deadline(), self.broker.usage_report_due());
        let broker = earliest(broker, earliest(self.limiters.next_deadline(), self.relay.next_deadline()));
        let broker = earliest(broker, earliest(self.shards.commands.next_deadline(), self.zone_reader.next_deadline()));
        let broker = earliest(broker, self.gateway.next_deadline());
        let offloading = earliest(self.uploader.next_deadline(), self.collector.next_deadline());
        let offloading = earliest(offloading, self.journals.as_ref().and_then(Journals::next_deadline));
        let storage = earliest(earliest(self.bookie.next_deadline(), self.orphans.next_deadline()), offloading);
        earliest(leader, earliest(broker, storage))
    }

    pub fn on_deadline(&mut self, now: Now, out: &mut Vec<Output>) {
        let start = out.len();
        if self.broker.next_deadline().is_some_and(|at| at <= now.mono) {
            self.broker.on_deadline(now);
            self.collect();
        }
        if self.bookie.next_deadline().is_some_and(|at| at <= now.mono) {
            self.with_bookie(|bookie, fx| bookie.on_deadline(now, fx));
        }
        if self.admin.next_deadline().is_some_and(|at| at <= now.mono) {
            self.with_admin(|admin, core, fx| admin.on_deadline(now, core, fx));
        }
        if self.zone_reader.next_deadline().is_some_and(|at| at <= now.mono) {
            self.with_zone_reader(|reader, core, fx| reader.on_deadline(now.mono, core, fx));
        }
        if self.relay.next_deadline().is_some_and(|at| at <= now.mono) {
            self.with_relay(|relay, _, fx| relay.on_deadline(now.mono, fx));
        }
        if self.uploader.next_deadline().is_some_and(|at| at <= now.mono) {
            self.with_uploader(|uploader, fx| uploader.on_deadline(now, fx));
        }
        if self.collector.next_deadline().is_some_and(|at| at <= now.mono) {
            self.collector.on_deadline(now);
        }
        if let Some((id, request)) = self.orphans.on_deadline(now.mono, || self.bookie.ledgers()) {
            out.push(Output::Meta { id, request });
        }
        journals::on_deadline(self, now);
        self.control_deadline(now);
        self.report_load(now, out);
        self.report_usage(now);
        gateways::on_deadline(self, now, out);
        self.on_limiters_deadline(now, out);
        if self.auditor.next_deadline().is_some_and(|at| at <= now.mono) {
            self.audit(|auditor, view, fx| auditor.on_deadline(now, view, fx));
        }
        self.route(now, out);
        shards::finish_step(self, now, start, out);
    }

    /// Starts a graceful shutdown by closing every topic; finished when [`Node::is_idle`].
    pub fn begin_shutdown(&mut self, now: Now, out: &mut Vec<Output>) {
        let start = out.len();
        journals::flush_for_handover(self, now);
        self.broker.begin_shutdown(now);
        self.collect();
        self.route(now, out);
        shards::finish_step(self, now, start, out);
    }

    pub fn is_idle(&self) -> bool {
        self.broker.is_idle()
    }

    fn send_to_broker(&mut self, now: Now, input: BrokerInput) {
        self.broker.handle(now, input);
        self.collect();
    }

    fn collect(&mut self) {
        self.steps.extend(self.broker.drain_effects().map(Step::Broker));
    }

    fn with_bookie(&mut self, act: impl FnOnce(&mut DiskSet, &mut Effects<DiskSetEffect>)) {
        act(&mut self.bookie, &mut self.bookie_fx);
        self.steps.extend(self.bookie_fx.drain().map(Step::Bookie));
        if self.broker.set_log_full(self.bookie.is_read_only()) {
            self.balancer.report_now();
            self.collect();
        }
    }

    fn with_gateway(&mut self, act: impl FnOnce(&mut Lanes, &mut Vec<LaneEffect>)) {
        let mut effects = Vec::new();
        act(&mut self.gateway, &mut effects);
        self.steps.extend(effects.into_iter().map(Step::Gateway));
    }

    /// This node's view of its region; `None` on a standalone node with one shard.
    fn view(&self) -> Option<&View> {
        self.broker.core().cluster.view()
    }

    /// Routes effects in FIFO order until only outputs are left (I1, I2).
    fn route(&mut self, now: Now, out: &mut Vec<Output>) {
        self.route_steps(now, out);
        while self.drain_limiters(now, out) {
            self.route_steps(now, out);
        }
        self.route_collector(out);
    }

    fn route_steps(&mut self, now: Now, out: &mut Vec<Output>) {
        while let Some(step) = self.steps.pop_front() {
            match step {
                Step::Broker(effect) => self.route_broker(now, effect, out),
                Step::Bookie(effect) => self.route_bookie(now, effect, out),
                Step::Controller(ControllerEffect { id, request }) => out.push(Output::LeaderWrite { id, request }),
                Step::Auditor(AuditorEffect::Meta { id, request }) => out.push(Output::Meta { id, request }),
                Step::Auditor(AuditorEffect::Peer { to, content }) => {
                    out.push(Output::ClusterFrame { to, frame: ClusterFrame::Repair { content } });
                }
                Step::Auditor(AuditorEffect::Alarm { text }) => out.push(Output::Alarm { text }),
                Step::Auditor(AuditorEffect::Bookie { to, request }) => self.send_to_bookie(now, to, request, out),
                Step::Gateway(pass) => gateways::route(self, now, pass, out),
                Step::ZoneRead(effect) => self.route_zone_read(now, effect, out),
                Step::Relay(effect) => self.route_relay(now, effect, out),
                Step::Admin(effect) => self.route_admin(now, effect, out),
                Step::Journal(effect) => journals::route(self, now, effect, out),
                Step::Uploader(effect) => self.route_uploader(now, effect, out),
            }
        }
    }

    fn route_broker(&mut self, now: Now, effect: BrokerEffect, out: &mut Vec<Output>) {
        match effect {
            BrokerEffect::Client(effect) => self.route_client(now, effect, out),
            BrokerEffect::Bookie { to, request } => self.schedule_bookie(now, to, request, out),
            BrokerEffect::Meta { id, request } => self.schedule_meta(now, id, request, out),
            BrokerEffect::Region { to, group, frame } if self.view().is_none() => {
                self.send_region(now, (to, group), frame, out);
            }
            BrokerEffect::Region { to, group, frame } => {
                self.with_gateway(|gateway, effects| gateway.send(to, group, frame, effects));
            }
            BrokerEffect::Admin { id, reply } if self.broker.core().options.shard_count() > 1 => {
                let message = crate::shard_commands::reply(id, reply, self.broker.core());
                shards::send_command(self, now, message, out);
            }
            BrokerEffect::Admin { id, reply } => {
                self.with_admin(|admin, core, fx| admin.handle_broker(now, id, reply, core, fx));
            }
            BrokerEffect::Offload { id, request } => self.route_offload(now, id, request, out),
            BrokerEffect::Job(job) => out.push(Output::Job(job)),
            BrokerEffect::TxnMessages { to, content } => {
                out.push(Output::ClusterFrame { to, frame: ClusterFrame::TxnMessages { content } });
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
