//! Simulated servers: delivering their inputs and executing their outputs.

use super::peers::PeerFrame;
use super::store::PendingMeta;
use super::{Event, Fault, World, disks, gateways, memory, objects, operations, probes, repair, shards, tasks};
use crate::history::{NodeIncarnation, Opened};
use crate::host::{ShardRef, StartError};
use crate::queue::{MS, SECOND, Time};
use crate::trace::digest;
use api::io::{ClientEffect, ClientInput, Outgoing, RegionEvent};
use base::{OwnerId, RequestId};
use bookie::disk::{DiskEvent, DiskOp};
use bookie::{DiskInput, DiskOutput};
use bytes::Bytes;
use meta_api::{MetaRequest, Write};
use node::{ADMIN_OWNER, Input, Output, RelayInput, RelayOutput};
use wire::bookie::{BookieRequest, BookieResponse};
use wire::cluster::ClusterFrame;
use wire::region::RegionFrame;

/// Longest time that the pool takes for a job.
const JOB_TIME: Time = 20 * MS;
/// How long it takes an operator to put the right disk back.
const OLD_DISK_FOR: Time = SECOND;
/// Retry interval of a starting process that cannot reach the metadata store.
const START_RETRY: Time = 200 * MS;

impl World {
    /// Starts a process, or begins to: without the metadata it waits.
    pub(super) fn start_host(&mut self, index: usize) {
        let host = &mut self.hosts[index];
        if host.process.is_some() || host.is_lost || self.lost.contains(&host.region) {
            return;
        }
        host.booting = true;
        if !self.reaches_metadata(index) {
            self.queue.schedule(self.now + START_RETRY, Event::Start { host: index });
            return;
        }
        self.trace.record(self.now, format_args!("start {index}"));
        let host = &mut self.hosts[index];
        let now = self.now;
        host.booting = false;
        let region = &mut self.regions[host.region];
        let shards_before = host.shard_count;
        match host.start(region, now, &self.options, self.injector.bug, &self.seed) {
            Ok(outputs) => {
                memory::update(self);
                self.record_incarnation(index);
                self.record_primary_updates(index, &self.regions[self.hosts[index].region].snapshot());
                shards::record_start(self, index, shards_before);
                for (shard, outputs) in outputs.into_iter().enumerate() {
                    self.execute(self.hosts[index].shard(shard), outputs);
                }
                probes::probe(self, index);
                self.announce_changes(self.hosts[index].region);
            }
            Err(StartError::StaleDisk) => {
                self.trace.record(self.now, format_args!("{index} has a stale disk and exits"));
                self.queue.schedule(self.now + OLD_DISK_FOR, Event::Fault(Fault::Restart { host: index }));
            }
            Err(StartError::Log(error)) => self.broken = Some(format!("node {index} does not start: {error}")),
        }
    }

    fn record_incarnation(&mut self, index: usize) {
        let host = &self.hosts[index];
        let Some(process) = host.process.as_ref() else { return };
        let is_shared = self.options.nodes_in(host.region) > 1;
        for shard in host.shards().filter(|_| is_shared || host.shard_count > 1) {
            // The owner records of a standalone node carry its number of shards.
            let incarnation = if is_shared { process.incarnation } else { host.shard_count as u64 };
            self.incarnations.insert(shard, NodeIncarnation { node: host.node.shard(shard.shard), incarnation });
        }
    }

    /// Delivers an input to a shard, unless its process has restarted since.
    pub(super) fn feed(&mut self, to: ShardRef, input: Input) {
        let host = &mut self.hosts[to.host];
        let Some(process) = host.process_of(to) else { return };
        let shard = &mut process.shards[to.shard];
        if process.frozen || shard.is_stalled {
            shard.inbox.push_back(input);
            return;
        }
        if self.trace.is_kept() {
            self.trace.record(self.now, format_args!("{to} < {}", describe_input(&input)));
        }
        match &input {
            Input::Client(ClientInput::Closed { conn }) => drop(process.conns.remove(conn)),
            Input::PeerRequest { from, request } => self.probes.record_request(to.host, *from, request),
            _ => (),
        }
        let started = process.started;
        let mut outputs = Vec::new();
        let now = host.clocks(started, self.now);
        if let Some((shard, _)) = host.running(to) {
            shard.node.handle(now, input, &mut outputs);
        }
        self.execute(to, outputs);
    }

    pub(super) fn feed_at(&mut self, at: Time, to: ShardRef, input: Input) {
        self.queue.schedule(at, Event::Input { to, input: Box::new(input) });
    }

    /// Delivers an input to every shard of a host.
    pub(super) fn feed_all(&mut self, host: usize, input: impl Fn() -> Input) {
        self.hosts[host].shards().for_each(|shard| self.feed(shard, input()));
    }

    pub(super) fn thaw(&mut self, index: usize) {
        let Some(process) = self.hosts[index].process.as_mut() else { return };
        process.frozen = false;
        if self.options.composition.is_some() && self.options.nodes > 1 && self.rng.nemesis.percent(75) {
            // A real node may read its clients' sockets before its metadata has caught up.
            for shard in &mut process.shards {
                shard
                    .inbox
                    .make_contiguous()
                    .sort_by_key(|input| matches!(input, Input::MetaEvents(_) | Input::Meta { .. }));
            }
        }
        self.tasks.resume(index);
        self.hosts[index].shards().for_each(|shard| self.resume(shard));
    }

    /// Delivers the inputs that have waited for a shard, if it runs again.
    pub(super) fn resume(&mut self, to: ShardRef) {
        let Some((shard, _)) = self.hosts[to.host].running(to) else { return };
        for input in std::mem::take(&mut shard.inbox) {
            self.feed(to, input);
        }
        self.arm(to);
    }

    /// Plans the shard's next deadline.
    fn arm(&mut self, to: ShardRef) {
        let host = &mut self.hosts[to.host];
        let Some((shard, started)) = host.running(to) else { return };
        let Some(deadline) = shard.node.next_deadline() else { return };
        // A deadline that is due already still takes a moment.
        let at = host.due(started, deadline).max(self.now + 1000);
        if let Some((shard, _)) = host.running(to)
            && shard.timer.is_none_or(|timer| at < timer)
        {
            shard.timer = Some(at);
            self.queue.schedule(at, Event::Timer(to));
        }
    }

    pub(super) fn on_timer(&mut self, to: ShardRef) {
        let host = &mut self.hosts[to.host];
        let Some(process) = host.process_of(to) else { return };
        process.shards[to.shard].timer.take_if(|timer| *timer <= self.now);
        let started = process.started;
        let mut outputs = Vec::new();
        let now = host.clocks(started, self.now);
        let Some((shard, _)) = host.running(to) else { return };
        if shard.node.next_deadline().is_some_and(|at| at <= now.mono) {
            self.trace.record(self.now, format_args!("{to} timer"));
            shard.node.on_deadline(now, &mut outputs);
        }
        self.execute(to, outputs);
    }

    /// Executes the outputs of one step, and plans the shard's next deadline.
    fn execute(&mut self, by: ShardRef, outputs: Vec<Output>) {
        for output in outputs {
            if self.trace.is_kept() {
                self.trace.record(self.now, format_args!("{by} > {}", describe_output(&output)));
            }
            gateways::record_output(self, by, &output);
            self.record_offer(by, &output);
            self.execute_one(by, output);
        }
        super::zones::record_reads(self, by);
        self.arm(by);
    }

    fn execute_one(&mut self, by: ShardRef, output: Output) {
        match output {
            Output::Client(effect) => self.serve_client(by, effect),
            Output::Shard { to, message } => shards::send(self, by, to, message),
            Output::Disk(output) => disks::execute(self, by, output),
            Output::Meta { id, request } => {
                self.plan_meta(by, PendingMeta { id, request, since: self.now, leader_only: false })
            }
            Output::LeaderWrite { id, request } => {
                self.plan_meta(by, PendingMeta { id, request, since: self.now, leader_only: true })
            }
            Output::Region { to, group, frame, lane } => self.send_frame(by.host, lane, &to, group, frame),
            Output::Http { id, response } => {
                self.trace.record(self.now, format_args!("http {} {}", id.0, response.status));
                self.on_http_response(id, &response);
                self.on_status(id, &response);
                self.tasks.on_http_response(id, &response);
                self.apps.on_http_response(id, &response, self.step);
            }
            Output::ConnectRegions { active, lane } => self.set_active(by.host, lane, active),
            Output::PeerRequest { to, request } => {
                repair::record_request(self, by.host, &request);
                let id = request.id();
                let fake = self.injector.fake_response(&request);
                let request = self.injector.to_bookie(request);
                if !self.send_to_peer(by, to, PeerFrame::Request(request)) {
                    let unsent = Input::PeerUnsent { to, id };
                    let input = fake.map_or(unsent, |response| Input::PeerResponse { from: to, response });
                    self.feed_at(self.now, by, input);
                }
            }
            // If it is lost, the requester retries; links detect the gap and rewind.
            Output::PeerResponse { to, response } => {
                probes::record_response(self, by, to, &response);
                self.send_to_peer(by, to, PeerFrame::Response(response));
            }
            Output::ClusterFrame { to, frame } => {
                let request_id = if let ClusterFrame::AdminRequest { id, .. } = &frame { Some(*id) } else { None };
                if !self.send_to_peer(by, to, PeerFrame::Cluster(frame))
                    && let Some(id) = request_id
                {
                    let input = Input::PeerUnsent { to, id: RequestId::new(ADMIN_OWNER, id) };
                    self.feed_at(self.now, by, input);
                }
            }
            Output::Job(job) => {
                let at = self.now + self.rng.disk.below(JOB_TIME);
                self.feed_at(at, by, Input::JobDone(job.run()));
            }
            Output::Read(job) => self.feed_at(self.now, by, Input::JobDone(job.bind(std::sync::Arc::new(())).run())),
            Output::Store { id, request } => objects::send(self, by, id, request),
            // No issuer is configured here.
            Output::FetchKeys { issuer } => {
                let fetched = Err(auth::IssuerError::Unreachable("no issuer in the simulation".to_owned()));
                let input = Input::Keys { issuer, fetched };
                self.feed_at(self.now, by, input);
            }
            Output::Alarm { text } => self.alarms.push(format!("node {by}: {text}")),
            Output::Stop => operations::permit_stop(self, by),
            Output::Log(record) => unreachable!("debug logging is off in simulated nodes: {record:?}"),
            Output::Relay(output) => self.execute_relay(by, output),
            Output::CheckStore => unreachable!("no simulated node has had a first check of its store"),
            Output::Spans(spans) => unreachable!("no simulated node has a collector: {spans:?}"),
            Output::Audit(event) => {
                if self.trace.is_kept() {
                    self.trace.record(self.now, format_args!("audit {}", event.line("", None).trim_end()));
                }
            }
        }
    }

    fn execute_relay(&mut self, by: ShardRef, output: RelayOutput) {
        match output {
            // The receiver detects a frame that is not sent.
            RelayOutput::Frame { to, chunks } => {
                _ = self.send_to_peer(by, to, PeerFrame::Relay(chunks.concat().into()))
            }
            RelayOutput::Client { id, event } => self.tasks.inboxes(by).route_remote(id, event),
            RelayOutput::Ready { conn } => {
                let at = self.now + self.tasks.draw_delay();
                self.feed_at(at, by, Input::Relay(RelayInput::Serve { conn }));
            }
        }
    }

    fn serve_client(&mut self, by: ShardRef, effect: ClientEffect) {
        let Some(effect) = self.tasks.inboxes(by).route(effect, std::task::Waker::wake) else { return };
        match effect {
            ClientEffect::Send { conn, bytes } => self.send_to_client(conn, bytes),
            ClientEffect::Emit { .. } => unreachable!("events are routed to inboxes"),
            ClientEffect::StartHost { conn, spec } => tasks::start_host(self, by, conn, *spec),
            ClientEffect::ForgetHost { .. } => (),
            ClientEffect::Authenticated { conn } => self.set_authenticated(conn),
            ClientEffect::Close { conn, .. } => self.close_from_server(conn),
            ClientEffect::PauseReads { conn } => self.set_paused(conn, true),
            ClientEffect::ResumeReads { conn } => self.set_paused(conn, false),
        }
    }

    /// An owner's first write of a topic's log record opens the log.
    pub(super) fn record_opening(&mut self, by: ShardRef, owner: OwnerId, request: &MetaRequest) {
        let MetaRequest::Txn { writes, .. } = request else { return };
        let region = self.hosts[by.host].region;
        let boot = by.id();
        for write in writes {
            let Write::Put { key, .. } = write else { continue };
            let log = key.strip_prefix("/ml/").filter(|_| !key.ends_with(tenancy::keys::USAGE_MARK));
            let Some(topic) = log.and_then(topic_of) else { continue };
            if !self.history.opened.iter().any(|known| (known.boot, known.owner) == (boot, owner)) {
                self.history.opened.push(Opened { region, topic, boot, owner, step: self.step });
            }
        }
    }
}

fn describe_input(input: &Input) -> String {
    match input {
        Input::Client(ClientInput::Frames { conn, frames }) => {
            let digests =
                frames.iter().map(|frame| (digest(&frame.command), frame.payload.as_deref().map_or(0, digest)));
            format!("frames {} {:x?}", conn.0, digests.collect::<Vec<_>>())
        }
        Input::Lane { event: RegionEvent::Frame { frame, .. }, .. } => describe_frame(frame),
        Input::PeerRequest { from, request } => format!("from node {}: {}", from.0, describe_request(request)),
        Input::PeerResponse { from, response } => format!("from node {}: {}", from.0, describe_response(response)),
        Input::ClusterFrame { from, frame } => format!("from node {}: {}", from.0, describe_cluster(frame)),
        Input::Store { id, result: Ok(offload::StoreResponse::Entries(entries)) } => {
            format!("store {id:?}: {} entries", entries.len())
        }
        Input::Store { id, result: Ok(offload::StoreResponse::Run(_) | offload::StoreResponse::RunWritten(_)) } => {
            format!("store {id:?}: run")
        }
        Input::Shard { from, .. } => format!("from shard {}", from.shard_index()),
        Input::PeerActivity { node } => format!("heard {}", node.0),
        Input::Disk(DiskInput::Event { event: DiskEvent::Read { id, outcome }, .. }) => {
            format!("read {} {:?}", id.0, outcome.as_ref().map(|bytes| bytes.len()))
        }
        other => format!("{other:?}"),
    }
}

fn describe_output(output: &Output) -> String {
    match output {
        Output::Client(ClientEffect::Send { conn, bytes }) => match bytes {
            Outgoing::One(bytes) => {
                let name = wire::frame::decode_command(&bytes.slice(8..))
                    .map(|command| command.r#type().as_str_name().to_owned());
                format!("send {} {:x} {}", conn.0, digest(bytes), name.unwrap_or_default())
            }
            Outgoing::Two(first, second) => format!("send {} message {:x} {}", conn.0, digest(first), second.len()),
        },
        Output::Disk(DiskOutput::Op { op: DiskOp::Append { id, record }, .. }) => {
            format!("append {} {:x} {}", id.0, digest(&record.header[..]), record.len())
        }
        Output::Store { id, request } => format!("store {id:?}: {}", objects::describe_request(request)),
        Output::Region { frame, .. } => describe_frame(frame),
        Output::PeerRequest { to, request } => format!("to node {}: {}", to.0, describe_request(request)),
        Output::PeerResponse { to, response } => format!("to node {}: {}", to.0, describe_response(response)),
        Output::ClusterFrame { to, frame } => format!("to node {}: {}", to.0, describe_cluster(frame)),
        other => format!("{other:?}"),
    }
}

fn describe_frame(frame: &RegionFrame) -> String {
    match as_on_the_wire(frame.clone()) {
        RegionFrame::Entry { link, previous, position, data } => {
            format!("entry link {link} {previous} -> {position}, {} bytes {:x}", data.len(), digest(&data.head))
        }
        RegionFrame::Policy { key, version, .. } => format!("policy {key} {version}"),
        other => format!("{other:?}"),
    }
}

/// Shows a message as the record that carries it, so that the traces of two versions can be compared.
fn as_on_the_wire(frame: RegionFrame) -> RegionFrame {
    match frame {
        RegionFrame::Message { sender, message } => {
            let wire::region::RawRecord { key, version, value } = message.to_record();
            RegionFrame::Policy { key, version, writer: sender, value }
        }
        RegionFrame::Relay { from, to, hops, group, frame } => {
            RegionFrame::Relay { from, to, hops, group, frame: Box::new(as_on_the_wire(*frame)) }
        }
        other => other,
    }
}

fn digest_pieces(pieces: &[Bytes]) -> u64 {
    pieces.iter().fold(0, |hash, piece| hash ^ digest(piece))
}

fn describe_request(request: &BookieRequest) -> String {
    if let BookieRequest::Add { id, ledger, entry, lac, recovery, data, .. } = request {
        return format!("add {id:?} {ledger} {entry} lac {lac} recovery {recovery} {:x}", digest(&data.head));
    }
    format!("{request:?}")
}

fn describe_response(response: &BookieResponse) -> String {
    if let BookieResponse::Read { id, ledger, .. } = response {
        let mut pieces = Vec::new();
        wire::bookie::encode_response(response, &mut pieces);
        return format!("read {id:?} {ledger} {:x}", digest_pieces(&pieces));
    }
    format!("{response:?}")
}

fn describe_cluster(frame: &ClusterFrame) -> String {
    match frame {
        ClusterFrame::Lane { lane, frame } => format!("lane {lane}: {}", describe_cluster(frame)),
        ClusterFrame::Outbound { to, frame, .. } => format!("out to {to}: {}", describe_frame(frame)),
        ClusterFrame::Inbound { from, frame } => format!("in from {from}: {}", describe_frame(frame)),
        other => format!("{other:?}"),
    }
}

/// The topic of `TENANT/NAMESPACE/DOMAIN/NAME`.
fn topic_of(path: &str) -> Option<String> {
    let mut parts = path.splitn(4, '/');
    let tenant = parts.next()?;
    let namespace = parts.next()?;
    let domain = parts.next()?;
    Some(format!("{domain}://{tenant}/{namespace}/{}", parts.next()?))
}
