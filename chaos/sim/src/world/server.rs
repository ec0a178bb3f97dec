//! Simulated servers: delivering their inputs and executing their outputs.

use super::peers::PeerFrame;
use super::store::PendingMeta;
use super::{Event, Fault, Phase, World, incarnation_id, objects};
use crate::disk::SimDisk;
use crate::history::{NodeIncarnation, Opened};
use crate::host::StartError;
use crate::queue::{MS, SECOND, Time};
use crate::trace::digest;
use api::io::{ClientEffect, ClientInput, Outgoing, RegionEvent};
use base::{OwnerId, RequestId};
use bookie::disk::DiskOp;
use bytes::Bytes;
use meta_api::{MetaRequest, Write};
use node::{ADMIN_OWNER, Input, Output};
use wire::bookie::{BookieRequest, BookieResponse};
use wire::cluster::ClusterFrame;
use wire::region::RegionFrame;

/// Longest time that a slow disk takes for one thing.
const SLOW_DISK: Time = 2 * SECOND;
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
        if host.process.is_some() || self.lost.contains(&host.region) {
            return;
        }
        host.booting = true;
        if !self.reaches_metadata(index) {
            self.queue.schedule(self.now + START_RETRY, Event::Start { host: index });
            return;
        }
        self.trace.record(self.now, format_args!("start {index}"));
        let (host, now) = (&mut self.hosts[index], self.now);
        host.booting = false;
        let region = &mut self.regions[host.region];
        match host.start(region, now, &self.options, self.injector.bug, &self.seed) {
            Ok(outputs) => {
                self.record_incarnation(index);
                self.record_primary_updates(index, &self.regions[self.hosts[index].region].snapshot());
                self.execute(index, outputs);
                self.arm(index);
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
        if let Some(process) = host.process.as_ref().filter(|_| self.options.nodes > 1) {
            let started = NodeIncarnation { node: host.node, incarnation: process.incarnation };
            self.incarnations.insert(incarnation_id(index, host.boot), started);
        }
    }

    /// Delivers an input to a process, unless it has restarted since.
    pub(super) fn feed(&mut self, index: usize, boot: u64, input: Input) {
        let host = &mut self.hosts[index];
        let Some(process) = host.process.as_mut().filter(|_| host.boot == boot) else { return };
        if process.frozen {
            process.inbox.push_back(input);
            return;
        }
        if self.trace.is_kept() {
            self.trace.record(self.now, format_args!("{index} < {}", describe_input(&input)));
        }
        if let Input::Client(ClientInput::Closed { conn }) = &input {
            process.conns.remove(conn);
        }
        let mut outputs = Vec::new();
        let started = process.started;
        let now = host.clocks(started, self.now);
        if let Some(process) = host.process.as_mut() {
            process.node.handle(now, input, &mut outputs);
        }
        self.execute(index, outputs);
        self.arm(index);
    }

    pub(super) fn thaw(&mut self, index: usize) {
        let boot = self.hosts[index].boot;
        let Some(process) = self.hosts[index].process.as_mut() else { return };
        process.frozen = false;
        for input in std::mem::take(&mut process.inbox) {
            self.feed(index, boot, input);
        }
        self.arm(index);
    }

    /// Plans the node's next deadline.
    fn arm(&mut self, index: usize) {
        let (now, host) = (self.now, &self.hosts[index]);
        let Some(process) = host.process.as_ref().filter(|process| !process.frozen) else { return };
        let Some(deadline) = process.node.next_deadline() else { return };
        // A deadline that is due already still takes a moment.
        let (at, boot) = (host.due(process.started, deadline).max(now + 1000), host.boot);
        let Some(process) = self.hosts[index].process.as_mut() else { return };
        if process.timer.is_none_or(|timer| at < timer) {
            process.timer = Some(at);
            self.queue.schedule(at, Event::Timer { host: index, boot });
        }
    }

    pub(super) fn on_timer(&mut self, index: usize, boot: u64) {
        let host = &mut self.hosts[index];
        let Some(process) = host.process.as_mut().filter(|_| host.boot == boot) else { return };
        if process.timer.is_some_and(|timer| timer <= self.now) {
            process.timer = None;
        }
        if process.frozen {
            return;
        }
        let started = process.started;
        let now = host.clocks(started, self.now);
        let Some(process) = host.process.as_mut() else { return };
        if process.node.next_deadline().is_some_and(|at| at <= now.mono) {
            self.trace.record(self.now, format_args!("{index} timer"));
            let mut outputs = Vec::new();
            process.node.on_deadline(now, &mut outputs);
            self.execute(index, outputs);
        }
        self.arm(index);
    }

    fn execute(&mut self, index: usize, outputs: Vec<Output>) {
        for output in outputs {
            if self.trace.is_kept() {
                self.trace.record(self.now, format_args!("{index} > {}", describe_output(&output)));
            }
            self.execute_one(index, output);
        }
    }

    fn execute_one(&mut self, index: usize, output: Output) {
        let boot = self.hosts[index].boot;
        match output {
            Output::Client(effect) => self.serve_client(effect),
            Output::Disk(op @ DiskOp::Read { .. }) => {
                let at = self.disk_done_at(index);
                self.queue.schedule(at, Event::DiskRead { host: index, boot, op });
            }
            Output::Disk(op) => {
                if let Some(process) = self.hosts[index].process.as_mut() {
                    process.disk.submit(op);
                }
                self.begin_write(index);
            }
            Output::Meta { id, request } => {
                self.plan_meta(index, PendingMeta { id, request, since: self.now, leader_only: false })
            }
            Output::LeaderWrite { id, request } => {
                self.plan_meta(index, PendingMeta { id, request, since: self.now, leader_only: true })
            }
            Output::Region { to, group, frame, .. } => self.send_frame(index, &to, group, frame),
            Output::Http { id, response } => {
                self.trace.record(self.now, format_args!("http {} {}", id.0, response.status));
                self.on_http_response(id, &response);
                self.on_status(id, &response);
                self.apps.on_http_response(id, &response, self.step);
            }
            Output::ConnectRegions { active, .. } => self.set_active(index, active),
            Output::PeerRequest { to, request } => {
                let (id, fake) = (request.id(), self.injector.fake_response(&request));
                let request = self.injector.to_bookie(request);
                if !self.send_to_peer(index, to, PeerFrame::Request(request)) {
                    let unsent = Input::PeerUnsent { to, id };
                    let input = fake.map_or(unsent, |response| Input::PeerResponse { from: to, response });
                    self.queue.schedule(self.now, Event::Input { host: index, boot, input: Box::new(input) });
                }
            }
            // If it is lost, the requester retries; links detect the gap and rewind.
            Output::PeerResponse { to, response } => {
                self.send_to_peer(index, to, PeerFrame::Response(response));
            }
            Output::ClusterFrame { to, frame } => {
                let request_id = if let ClusterFrame::AdminRequest { id, .. } = &frame { Some(*id) } else { None };
                if !self.send_to_peer(index, to, PeerFrame::Cluster(frame))
                    && let Some(id) = request_id
                {
                    let input = Input::PeerUnsent { to, id: RequestId::new(ADMIN_OWNER, id) };
                    self.queue.schedule(self.now, Event::Input { host: index, boot, input: Box::new(input) });
                }
            }
            Output::Job(job) => {
                let input = Box::new(Input::JobDone(job.run()));
                let at = self.now + self.rng.disk.below(JOB_TIME);
                self.queue.schedule(at, Event::Input { host: index, boot, input });
            }
            Output::Store { id, request } => objects::send(self, index, id, request),
            // No issuer is configured here.
            Output::FetchKeys { issuer } => {
                let fetched = Err(auth::IssuerError::Unreachable("no issuer in the simulation".to_owned()));
                let input = Input::Keys { issuer, fetched };
                self.queue.schedule(self.now, Event::Input { host: index, boot, input: Box::new(input) });
            }
            Output::Alarm { text } => self.alarms.push(format!("node {index}: {text}")),
            Output::Stop => self.alarms.push(format!("node {index} stops without a request")),
            Output::Log(record) => unreachable!("debug logging is off in simulated nodes: {record:?}"),
            Output::Relay(output) => unreachable!("every simulated client speaks Pulsar: {output:?}"),
            Output::Spans(spans) => unreachable!("no simulated node has a collector: {spans:?}"),
            Output::Audit(event) => {
                if self.trace.is_kept() {
                    self.trace.record(self.now, format_args!("audit {}", event.line("", None).trim_end()));
                }
            }
        }
    }

    fn serve_client(&mut self, effect: ClientEffect) {
        match effect {
            ClientEffect::Send { conn, bytes } => self.send_to_client(conn, bytes),
            ClientEffect::Emit { .. } | ClientEffect::StartHost { .. } => (), // Every client here speaks Pulsar.
            ClientEffect::Authenticated { conn } => self.set_authenticated(conn),
            ClientEffect::Close { conn, .. } => self.close_from_server(conn),
            ClientEffect::PauseReads { conn } => self.set_paused(conn, true),
            ClientEffect::ResumeReads { conn } => self.set_paused(conn, false),
        }
    }

    /// An owner's first write of a topic's log record opens the log.
    pub(super) fn record_opening(&mut self, index: usize, owner: OwnerId, request: &MetaRequest) {
        let MetaRequest::Txn { writes, .. } = request else { return };
        let host = &self.hosts[index];
        let (region, boot) = (host.region, incarnation_id(index, host.boot));
        for write in writes {
            let Write::Put { key, .. } = write else { continue };
            let log = key.strip_prefix("/ml/").filter(|_| !key.ends_with(tenancy::keys::USAGE_MARK));
            let Some(topic) = log.and_then(topic_of) else { continue };
            if !self.history.opened.iter().any(|known| (known.boot, known.owner) == (boot, owner)) {
                self.history.opened.push(Opened { region, topic, boot, owner, step: self.step });
            }
        }
    }

    // ---- disk

    /// When a disk operation that starts now completes.
    fn disk_done_at(&mut self, index: usize) -> Time {
        let slow = self.now < self.hosts[index].slow_until;
        let longest = if slow { SLOW_DISK } else { self.options.disk_delay };
        self.now + 1 + self.rng.disk.below(longest)
    }

    fn begin_write(&mut self, index: usize) {
        let boot = self.hosts[index].boot;
        let Some(process) = self.hosts[index].process.as_mut() else { return };
        let Some(early) = process.disk.begin_write() else { return };
        let at = self.disk_done_at(index);
        self.queue.schedule(at, Event::DiskWritten { host: index, boot });
        if let Some(event) = early {
            self.queue.schedule(self.now + 1, Event::Input { host: index, boot, input: Box::new(Input::Disk(event)) });
        }
    }

    pub(super) fn on_disk_written(&mut self, index: usize, boot: u64) {
        let host = &mut self.hosts[index];
        let Some(process) = host.process.as_mut().filter(|_| host.boot == boot) else { return };
        if let Some(event) = process.disk.finish_write() {
            self.feed(index, boot, Input::Disk(event));
        }
        self.begin_write(index);
    }

    pub(super) fn on_disk_read(&mut self, index: usize, boot: u64, op: &DiskOp) {
        let host = &self.hosts[index];
        let Some(process) = host.process.as_ref().filter(|_| host.boot == boot) else { return };
        let failing = matches!(self.phase, Phase::Faults { .. }) && self.rng.disk.percent(self.options.read_errors);
        let event = if failing { SimDisk::fail_read(op) } else { process.disk.read(op) };
        if let Some(event) = event {
            self.feed(index, boot, Input::Disk(event));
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
        Input::Region(RegionEvent::Frame { frame, .. }) => describe_frame(frame),
        Input::PeerRequest { from, request } => format!("from node {}: {}", from.0, describe_request(request)),
        Input::PeerResponse { from, response } => format!("from node {}: {}", from.0, describe_response(response)),
        Input::ClusterFrame { from, frame } => format!("from node {}: {}", from.0, describe_cluster(frame)),
        Input::Store { id, result: Ok(offload::StoreResponse::Entries(entries)) } => {
            format!("store {id:?}: {} entries", entries.len())
        }
        Input::PeerActivity { node } => format!("heard {}", node.0),
        Input::Disk(bookie::disk::DiskEvent::Read { id, outcome }) => {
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
        Output::Disk(DiskOp::Append { id, record }) => {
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
    match frame {
        RegionFrame::Entry { link, previous, position, data } => {
            format!("entry link {link} {previous} -> {position}, {} bytes {:x}", data.len(), digest(&data.head))
        }
        RegionFrame::Policy { key, version, .. } => format!("policy {key} {version}"),
        other => format!("{other:?}"),
    }
}

fn digest_pieces(pieces: &[Bytes]) -> u64 {
    pieces.iter().fold(0, |hash, piece| hash ^ digest(piece))
}

fn describe_request(request: &BookieRequest) -> String {
    if let BookieRequest::Add { id, ledger, entry, lac, recovery, data } = request {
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
        ClusterFrame::Outbound { to, frame, .. } => format!("out to {to}: {}", describe_frame(frame)),
        ClusterFrame::Inbound { from, frame } => format!("in from {from}: {}", describe_frame(frame)),
        other => format!("{other:?}"),
    }
}

/// The topic of `TENANT/NAMESPACE/DOMAIN/NAME`.
fn topic_of(path: &str) -> Option<String> {
    let mut parts = path.splitn(4, '/');
    let (tenant, namespace, domain) = (parts.next()?, parts.next()?, parts.next()?);
    Some(format!("{domain}://{tenant}/{namespace}/{}", parts.next()?))
}
