//! A shard's node thread: the event loop that feeds inputs to the state machines and executes their effects.
//!
//! One thread owns the [`Node`]; other threads reach it through [`NodeHandle`]. Effects never block: the log device and the write
//! buffers accept them immediately, and metadata requests and HTTP responses go to their own tasks. While it is not busy, the
//! thread also reads low-traffic connections between batches (`conn`, `net::peer::bulk`). Tenants are scheduled fairly (`fair_queue`),
//! and every step is timed (`steps`).

mod cpu_time;
mod fair_queue;
mod siblings;
mod steps;

pub(crate) use siblings::Siblings;

use crate::audit::AuditLog;
use crate::clock::{Clock, DeadlineTimer};
use crate::cluster::events::ActivePeers;
use crate::disks::Disks;
use crate::geo::GeoHandle;
use crate::issuers::Issuers;
use crate::load::{Load, LoadMeter};
use crate::metrics::ShardMetrics;
use crate::node_handle::{AfterChanges, NodeHandle, ShardInput};
use crate::shard_set::ShardSet;
use crate::task;
use crate::tiered::StoreHandle;
use crate::write_buffer::WriteBuffer;
use admin::{HttpId, HttpResponse};
use api::io::{ClientEffect, ClientInput, ConnId, Outgoing};
use base::{FixedMap, NodeId, Now, RequestId};
use bookie::DiskOutput;
use broker::CpuCharge;
use bytes::Bytes;
use fair_queue::FairQueue;
use meta::MetaHandle;
use meta_api::MetaResponse;
use net::peer::{FrameKind, PeerEndpoint, SendOutcome};
use node::tasks::{Inboxes, ShardCall};
use node::{ADMIN_OWNER, Input, Node, Output, RelayOutput};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::task::Waker;
use std::time::Duration;
use steps::{Step, StepMonitor};
use tokio::runtime::Handle;
use tokio::sync::{mpsc, oneshot};
use wire::bookie::BookieResponse;
use wire::cluster::ClusterFrame;

/// Inputs handled before effects are flushed to sockets.
const BATCH_MAX: usize = 512;
/// Time slice for queued tenant inputs, after which effects are flushed and new inputs are received.
const SLICE: Duration = Duration::from_micros(200);

/// What all shards use to execute effects.
#[derive(Clone)]
pub(crate) struct Executors {
    pub clock: Clock,
    pub meta: MetaHandle,
    /// Responses reach the node through the watch, which keeps them behind earlier changes.
    pub meta_responses: mpsc::Sender<AfterChanges>,
    pub geo: GeoHandle,
    pub pool: Handle,
    pub shards: ShardSet,
    pub issuers: Issuers,
    pub audit: AuditLog,
    pub tenant_data: Arc<dyn api::tenant_view::TenantData>,
    pub spans: Option<Arc<crate::spans::SpanQueue>>,
    pub store: StoreHandle,
    pub hosts: Arc<crate::services::Hosts>,
    /// `None` in a single-node region.
    pub peers: Option<(Arc<PeerEndpoint>, ActivePeers)>,
}

/// The node and its I/O state.
pub(crate) struct Shard {
    id: NodeId,
    node: Node,
    executors: Executors,
    /// Only shard 0 has the bookie.
    device: Option<Disks>,
    siblings: Siblings,
    metrics: Arc<ShardMetrics>,
    write_buffers: FixedMap<ConnId, Arc<WriteBuffer>>,
    inboxes: Inboxes,
    /// Tasks are woken after the batch, so that each finds all of its events at once.
    wakers: Vec<Waker>,
    replies: FixedMap<HttpId, oneshot::Sender<HttpResponse>>,
    http_ids: u64,
    outputs: Vec<Output>,
    /// The current batch's outgoing data, by connection.
    sends: FixedMap<ConnId, Vec<Outgoing>>,
    /// The keys of `sends`, in the order of their first data.
    touched: Vec<ConnId>,
    /// Bytes written inline, reported to the node after the batch.
    written: Vec<(ConnId, u64)>,
    /// The current batch's operations for the log device.
    disk_ops: Vec<DiskOutput>,
    /// Consecutive responses from remote bookies, handled together.
    bookie_responses: Vec<(NodeId, BookieResponse)>,
    meter: LoadMeter,
    /// Nodes that frames were queued for in this batch.
    peers_to_flush: BTreeSet<NodeId>,
    /// Send failures to report back to the node.
    unsent: Vec<Input>,
    fair_queue: FairQueue,
    steps: StepMonitor,
    stopping: bool,
}

impl Shard {
    pub(crate) fn new(
        node: Node,
        first: Vec<Output>,
        executors: Executors,
        device: Option<Disks>,
        siblings: Siblings,
        metrics: Arc<ShardMetrics>,
    ) -> Self {
        Self {
            id: node.broker().core().options.node,
            node,
            executors,
            device,
            siblings,
            metrics: Arc::clone(&metrics),
            write_buffers: FixedMap::default(),
            inboxes: Inboxes::default(),
            wakers: Vec::new(),
            replies: FixedMap::default(),
            http_ids: 0,
            outputs: first,
            sends: FixedMap::default(),
            touched: Vec::new(),
            written: Vec::new(),
            disk_ops: Vec::new(),
            bookie_responses: Vec::new(),
            meter: LoadMeter::default(),
            peers_to_flush: BTreeSet::new(),
            unsent: Vec::new(),
            fair_queue: FairQueue::new(),
            steps: StepMonitor::new(metrics, crate::cpu::thread_cpu_time),
            stopping: false,
        }
    }

    /// How busy the thread is.
    pub(crate) fn load(&self) -> Load {
        self.meter.load()
    }

    /// Runs until a shutdown is complete. Returns the disks, if this shard has them.
    pub(crate) async fn run(mut self, mut inputs: mpsc::Receiver<ShardInput>) -> Option<Disks> {
        let mut batch = Vec::with_capacity(BATCH_MAX);
        let runtime = Handle::current().metrics();
        let mut timer = DeadlineTimer::new(self.executors.clock);

        // Startup has left effects.
        self.execute();
        loop {
            // The wait below belongs to no step, so no tenant is charged for it.
            self.switch_step(None);
            self.siblings.set_active(self.node.is_active());

            let deadline = self.node.next_deadline();
            let has_work = !self.written.is_empty() || !self.fair_queue.is_empty();
            let is_due = has_work || deadline.is_some_and(|at| at <= self.executors.clock.mono());
            if is_due || !inputs.is_empty() {
                // The `select!` will not wait, so the connections on this thread get their turn here.
                tokio::task::yield_now().await;
            }
            tokio::select! {
                // Inputs come first: the rest of the iteration does the other work, whichever branch is taken.
                biased;
                // While the fair queue is full, inputs stay in the channel, which holds their senders back.
                count = inputs.recv_many(&mut batch, BATCH_MAX), if !self.fair_queue.is_full() => {
                    if count == 0 {
                        return self.device; // Every sender is gone.
                    }
                }
                () = std::future::ready(()), if is_due => (),
                () = timer.wait(deadline) => (),
            }
            self.handle_batch(&mut batch);

            let now = self.switch_step(Some(Step::internal("timers")));
            self.record_load(now, runtime.worker_total_busy_duration(0), inputs.len());
            // The batch may have moved the deadline.
            if self.node.next_deadline().is_some_and(|at| at <= now.mono) {
                self.node.on_deadline(now, &mut self.outputs);
            }
            self.execute();

            // Written bytes open the connections' windows, so the node dispatches more. What that writes is reported in the next
            // iteration, so that a fast consumer cannot keep the thread from its inputs.
            self.report_written();
            self.execute();

            if self.stopping {
                self.siblings.set_idle(self.node.is_idle());
                if self.siblings.may_exit() {
                    self.inboxes.close_all("the server is stopping: connect again");
                    return self.device;
                }
            }
        }
    }

    /// `worked` is the thread's total busy time, and `in_channel` the number of inputs that it has not received yet.
    fn record_load(&mut self, now: Now, worked: Duration, in_channel: usize) {
        self.meter.record(Duration::from_nanos(now.mono.0), worked);
        self.metrics.busy_seconds.set(worked.as_secs_f64());
        self.metrics.zones.sample(&self.node, self.executors.peers.as_ref().map(|peers| &peers.0));
        self.metrics.connections.set((self.write_buffers.len() + self.inboxes.count()) as f64);
        self.metrics.queued_inputs.set((in_channel + self.fair_queue.len()) as f64);
    }

    /// Tells the node how many bytes were written inline to each connection.
    fn report_written(&mut self) {
        for (conn, bytes) in std::mem::take(&mut self.written) {
            let now = self.switch_step(Some(Step::written(conn)));
            self.node.handle(now, Input::Client(ClientInput::Written { conn, bytes }), &mut self.outputs);
        }
    }

    fn handle(&self) -> &NodeHandle {
        &self.executors.shards.all()[self.id.shard_index()]
    }

    /// Ends the running step and starts the next one, if any. Returns the time.
    fn switch_step(&mut self, next: Option<Step>) -> Now {
        self.measure_step(next).0
    }

    /// The same, and returns the CPU time of the ended step too.
    fn measure_step(&mut self, next: Option<Step>) -> (Now, Duration) {
        let now = self.executors.clock.now();
        let topic = self.node.take_largest_touched_topic();
        if let Some(slow) = self.steps.switch(now.mono, next) {
            slow.log(self.node.broker(), topic.as_ref());
        }

        let Some((conn, used)) = self.steps.ended.take() else { return (now, Duration::ZERO) };
        self.node.charge_cpu(now, CpuCharge::Step(conn, used));
        if let Some(conn) = conn {
            self.settle_task(now, conn);
        }
        (now, used)
    }

    fn settle_task(&mut self, now: Now, conn: ConnId) {
        let shard = &self.executors.shards.all()[self.id.shard_index()];
        cpu_time::settle_task(now, conn, &mut self.node, &self.inboxes, shard);
    }

    fn handle_batch(&mut self, batch: &mut Vec<ShardInput>) {
        // Only shard 0 has the controller, which decides whether a node is alive.
        if self.id.shard_index() == 0 {
            while let Some(node) = self.next_active_peer() {
                self.handle_input(ShardInput::Node(Input::PeerActivity { node }));
            }
        }

        // A single tenant needs no scheduling. But no input may overtake one of its connection that is still queued.
        let is_fair = !self.fair_queue.is_empty() || self.node.broker().is_shared(self.executors.clock.mono());
        for input in batch.drain(..) {
            let unqueued = if is_fair {
                self.fair_queue.offer(input, |conn| self.node.broker().share_of_connection(conn))
            } else {
                Some(input)
            };
            if let Some(input) = unqueued {
                self.handle_input(input);
            }
        }
        self.handle_bookie_responses();

        if is_fair {
            self.run_time_slice();
        }
    }

    fn next_active_peer(&self) -> Option<NodeId> {
        let (_, active) = self.executors.peers.as_ref()?;
        active.pop()
    }

    /// Handles queued inputs in the tenants' turns, for about [`SLICE`].
    fn run_time_slice(&mut self) {
        let end = self.executors.clock.mono() + SLICE;
        while let Some((class, input)) = self.fair_queue.pop() {
            self.handle_input(input);
            let (now, used) = self.measure_step(None);
            self.fair_queue.charge(class, used);
            if now.mono >= end {
                break;
            }
        }
    }

    fn handle_bookie_responses(&mut self) {
        if !self.bookie_responses.is_empty() {
            let responses = Input::PeerResponses(std::mem::take(&mut self.bookie_responses));
            let now = self.switch_step(Some(Step::internal("peer")));
            self.node.handle(now, responses, &mut self.outputs);
        }
    }

    fn handle_input(&mut self, input: ShardInput) {
        if let ShardInput::Peer(Input::PeerResponse { from, response }, _) = input {
            self.bookie_responses.push((from, response));
            return;
        }
        // The collected responses arrived before this input.
        self.handle_bookie_responses();

        let now = self.switch_step(Some(Step::of(&input, self.node.broker())));
        match input {
            ShardInput::Node(input) => {
                // All shards get the same events, and share one audit log.
                if let Input::MetaEvents(events) = &input
                    && self.id.shard_index() == 0
                {
                    self.executors.audit.follow_tenants(events);
                }
                self.feed(now, input);
            }
            ShardInput::Region(input, _permit) => self.feed(now, input),
            ShardInput::Peer(input, _permit) => self.feed(now, input),
            ShardInput::ConnOpened { conn, info, write_buffer } => {
                self.write_buffers.insert(conn, write_buffer);
                self.feed(now, Input::Client(ClientInput::Opened { conn, info }));
            }
            ShardInput::Frames { conn, frames, permit } => {
                drop(permit);
                self.feed(now, Input::Client(ClientInput::Frames { conn, frames }));
            }
            ShardInput::ApiClientOpened { conn, info, inbox } => {
                let opened = self.inboxes.open(conn, info, inbox);
                self.feed(now, opened);
            }
            ShardInput::RemoteOpened { id, owner } => {
                let opened = self.inboxes.open_remote(id, owner);
                self.feed(now, opened);
            }
            ShardInput::Requests { conn, requests } => {
                ShardCall::for_each_input(conn, requests, |input| self.feed(now, input));
            }
            ShardInput::JobDone(done, charge) => {
                if let Some(charge) = charge {
                    self.node.charge_cpu(now, charge);
                }
                self.feed(now, Input::JobDone(done));
            }
            ShardInput::ConnClosed { conn } => {
                // The task's CPU time can be charged only while the broker knows the connection's tenant.
                self.settle_task(now, conn);
                self.write_buffers.remove(&conn);
                let closed = self.inboxes.close(conn);
                self.feed(now, closed);
            }
            ShardInput::Http { request, reply } => {
                self.http_ids += 1;
                let id = HttpId(self.http_ids);
                self.replies.insert(id, reply);
                self.feed(now, Input::Http { id, request });
            }
            ShardInput::FindAddress { address, reply } => {
                // The client may have disconnected.
                let _ = reply.send(broker::owner_of_web_address(self.node.broker().core(), &address));
            }
            ShardInput::Mailbox => {
                for input in self.siblings.receive() {
                    self.handle_input(ShardInput::Node(input));
                }
            }
            ShardInput::Shutdown => {
                // Handle earlier acknowledgements while their topics are still open.
                while let Some((_, input)) = self.fair_queue.pop() {
                    self.handle_input(input);
                }
                self.stopping = true;
                self.node.begin_shutdown(self.executors.clock.now(), &mut self.outputs);
            }
        }
    }

    /// Passes an input to the node. Its outputs wait for [`Self::execute`].
    fn feed(&mut self, now: Now, input: Input) {
        self.node.handle(now, input, &mut self.outputs);
    }

    /// Executes all pending effects, then flushes the sockets.
    fn execute(&mut self) {
        if !self.outputs.is_empty() {
            self.switch_step(Some(Step::internal("effects")));
        }
        let mut outputs = std::mem::take(&mut self.outputs);
        loop {
            for output in outputs.drain(..) {
                self.execute_one(output);
            }
            // The node's reaction to a failed send has outputs too.
            let Some(unsent) = self.unsent.pop() else { break };
            let now = self.executors.clock.now();
            self.node.handle(now, unsent, &mut outputs);
        }
        self.outputs = outputs; // Keeps the allocation.

        // Each disk, shard, node, task and connection gets all that the batch has for it at once, and so is woken only once.
        if let Some(device) = &mut self.device {
            device.submit_all(&mut self.disk_ops);
        }
        self.siblings.flush();
        self.flush_peers();
        for waker in self.wakers.drain(..) {
            waker.wake();
        }
        for conn in std::mem::take(&mut self.touched) {
            self.flush(conn);
            self.sends.remove(&conn);
        }
        debug_assert!(self.sends.is_empty(), "`touched` lists every connection with outgoing data");
    }

    fn execute_one(&mut self, output: Output) {
        match output {
            Output::Client(effect) => self.execute_client_effect(effect),
            // The receiver detects a frame that is not sent.
            Output::Relay(RelayOutput::Frame { to, chunks }) => _ = self.send_to_node(to, FrameKind::Relay, chunks),
            Output::Relay(RelayOutput::Client { id, event }) => self.inboxes.route_remote(id, event),
            Output::Relay(RelayOutput::Ready { conn }) => {
                self.fair_queue.push_relayed(conn, self.node.broker().share_of_connection(conn));
            }
            Output::Disk(op) => self.disk_ops.push(op),
            Output::Meta { id, request } => {
                self.spawn_meta_request(id, |meta| async move { meta.request(request).await })
            }
            Output::LeaderWrite { id, request } => {
                self.spawn_meta_request(id, |meta| async move { meta.write_as_leader(request).await })
            }
            Output::Region { to, lane, group, frame } => {
                if let Err(frame) = self.executors.geo.send(&to, lane, group, frame) {
                    self.unsent.push(Input::RegionUnsent { to, frame: *frame });
                }
            }
            Output::Http { id, response } => {
                if let Some(reply) = self.replies.remove(&id) {
                    // The client may have gone.
                    let _ = reply.send(response);
                }
            }
            Output::ConnectRegions { lane, active } => self.executors.geo.set_lane(lane, active),
            Output::PeerRequest { to, request } => {
                let mut chunks = Vec::new();
                wire::bookie::encode_request(&request, &mut chunks);
                let is_queued = self.send_to_node(to, FrameKind::BookieRequest, chunks);
                if !is_queued {
                    self.unsent.push(Input::PeerUnsent { to, id: request.id() });
                }
            }
            Output::PeerResponse { to, response } => {
                let mut chunks = Vec::new();
                wire::bookie::encode_response(&response, &mut chunks);
                // If this is lost, the requester retries or uses another replica.
                self.send_to_node(to, FrameKind::BookieResponse, chunks);
            }
            Output::ClusterFrame { to, frame } => self.send_cluster_frame(to, frame),
            Output::Store { id, request } => self.executors.store.submit(id, request, self.handle()),
            Output::CheckStore => self.executors.store.request_check(),
            Output::Read(job) => self.execute_one(Output::Job(job.bind(Arc::clone(&self.executors.tenant_data)))),
            Output::Job(job) => {
                cpu_time::spawn_job(job, &self.node, self.handle(), self.executors.clock, &self.executors.pool)
            }
            Output::FetchKeys { issuer } => self.executors.issuers.refresh(&issuer),
            Output::Alarm { text } => tracing::warn!("{text}"),
            Output::Log(record) => crate::debug_log::write(&record),
            Output::Audit(event) => self.executors.audit.write(event),
            Output::Spans(spans) => {
                if let Some(queue) = &self.executors.spans {
                    queue.offer(spans);
                }
            }
            Output::Shard { to, message } => {
                self.siblings.queue(to.shard_index(), Input::Shard { from: self.id, message })
            }
            Output::Stop => crate::signals::request_shutdown(),
        }
    }

    fn execute_client_effect(&mut self, effect: ClientEffect) {
        if let ClientEffect::Close { conn, reason } = &effect {
            tracing::debug!(conn = conn.0, "closing connection: {reason}");
        }
        // The effects for tasks go to their inboxes. Only those for Pulsar's sockets and for hosts are left.
        let Some(effect) = self.inboxes.route(effect, |waker| self.wakers.push(waker)) else { return };
        match effect {
            ClientEffect::Send { conn, bytes } => {
                let items = self.sends.entry(conn).or_default();
                if items.is_empty() {
                    self.touched.push(conn);
                }
                items.push(bytes);
            }
            ClientEffect::Emit { .. } => unreachable!("events are routed to inboxes"),
            ClientEffect::Authenticated { conn } => self.with_write_buffer(conn, WriteBuffer::set_authenticated),
            ClientEffect::Close { conn, .. } => {
                // The client must get what this batch has sent before, such as the error.
                self.flush(conn);
                self.with_write_buffer(conn, WriteBuffer::close);
            }
            ClientEffect::StartHost { conn, spec } => {
                let inbox = self.inboxes.add_host(conn);
                self.executors.hosts.start(self.id.shard_index(), conn, *spec, inbox);
            }
            ClientEffect::ForgetHost { service, .. } => self.executors.hosts.forget(&service),
            ClientEffect::PauseReads { conn } => self.with_write_buffer(conn, WriteBuffer::pause),
            ClientEffect::ResumeReads { conn } => self.with_write_buffer(conn, WriteBuffer::resume),
        }
    }

    /// Runs a metadata request on the pool and feeds the response back to the node.
    fn spawn_meta_request<A>(&self, id: RequestId, ask: impl FnOnce(MetaHandle) -> A)
    where
        A: Future<Output = MetaResponse> + Send + 'static,
    {
        let pending = ask(self.executors.meta.clone());
        let responses = self.executors.meta_responses.clone();
        let shard = self.id.shard_index();
        task::spawn(&self.executors.pool, "meta-request", async move {
            let response = pending.await;
            let _ = responses.send(AfterChanges::Response { shard, id, response }).await;
        });
    }

    fn send_cluster_frame(&mut self, to: NodeId, frame: ClusterFrame) {
        let mut chunks = Vec::new();
        wire::cluster::encode(&frame, &mut chunks);
        let is_queued = self.send_to_node(to, FrameKind::Cluster, chunks);
        if is_queued {
            return;
        }

        // Links detect the gap and rewind, admin requests are answered locally, and admin responses are lost.
        let (_lane, frame) = frame.split_lane();
        match frame {
            ClusterFrame::AdminRequest { id, .. } => {
                self.unsent.push(Input::PeerUnsent { to, id: RequestId::new(ADMIN_OWNER, id) });
            }
            ClusterFrame::Outbound { to, frame, .. } => self.unsent.push(Input::RegionUnsent { to, frame }),
            _ => (),
        }
    }

    /// Returns whether the frame was queued.
    fn send_to_node(&mut self, to: NodeId, kind: FrameKind, chunks: Vec<Bytes>) -> bool {
        let Some((peers, _)) = &self.executors.peers else { return false };
        self.peers_to_flush.insert(to.node());
        peers.queue(self.id.shard_index(), to, kind, chunks) == SendOutcome::Queued
    }

    /// Flushes this batch's frames; small ones are written inline while the thread is not busy.
    fn flush_peers(&mut self) {
        let inline = !self.meter.load().is_busy();
        while let Some(to) = self.peers_to_flush.pop_first() {
            if let Some((peers, _)) = &self.executors.peers {
                peers.flush(to, inline);
            }
        }
    }

    fn flush(&mut self, conn: ConnId) {
        let Some(items) = self.sends.get_mut(&conn) else { return };
        let Some(write_buffer) = self.write_buffers.get(&conn) else { return };
        // A busy thread leaves the writing to the pool (`load`).
        if self.meter.load().is_busy() {
            write_buffer.reclaim();
        }
        let bytes = write_buffer.push_all(items.drain(..));
        if bytes > 0 {
            self.written.push((conn, bytes));
        }
    }

    fn with_write_buffer(&self, conn: ConnId, act: impl FnOnce(&WriteBuffer)) {
        if let Some(write_buffer) = self.write_buffers.get(&conn) {
            act(write_buffer);
        }
    }
}
