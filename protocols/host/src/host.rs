//! One running service.
//!
//! **States**  Loading → Running → Draining → Stopping → Stopped. Any failure of the state topic stops the host.

#[cfg(test)]
mod tests;

use crate::clients::Connections;
use crate::context::{Context, Reply};
use crate::env::{DeferredAdmin, HostEnv, Unlogged};
use crate::io::{Effect, HostConfig, Input, LOCAL};
use crate::ownership::OwnershipGate;
use crate::state::StateLog;
use crate::topics::TopicTasks;
use api::event::ClientEvent;
use api::hosted::{HostEvent, HostRequest, ServiceInput};
use api::request::ClientRequest;
use base::{Mono, Now, Rng, earliest};
use service::{
    AdminRequest, AdminResponse, Charge, ClientId, Event, Growth, IdleState, Kind, MemoryKind, Metric, Service,
    StopReason, Version,
};
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

const RESUME_TIME_MAX: Duration = Duration::from_secs(2);
const RESUME_POLL_INTERVAL: Duration = Duration::from_millis(5);
/// The work of one turn, for storage and again for clients, in bytes plus [`EVENT_COST`] for each event.
const TURN_COST_MAX: usize = 1 << 20;
const EVENT_COST: usize = 512;
/// A client's bytes may be many small packets.
const DATA_COST_FACTOR: usize = 4;
/// Roughly the memory of an idle host and its task.
const HOST_BYTES: usize = 256 << 10;
const DRAIN_TIMEOUT: Duration = Duration::from_millis(250);
const STOP_TIMEOUT: Duration = Duration::from_secs(1);

#[derive(PartialEq, Eq)]
enum Phase {
    Loading,
    Running,
    /// The service gets no more input, but learns which of its changes are durable.
    Draining(StopReason, Mono),
    /// The state topic has failed. If a switchover is the cause, a stop with that reason follows.
    Failed(String, Mono),
    Stopping(String, Mono),
    Stopped,
}

/// Call [`Self::advance`] after each group of inputs, and at the deadline.
pub struct Host {
    service: Box<dyn Service>,
    env: HostEnv,
    memory: Charge,
    phase: Phase,
    /// The process is stopping, and still owns the service.
    is_shutting_down: bool,
    /// The node waits for [`HostRequest::Idle`].
    must_check_idle: bool,
    is_evicted: bool,
    /// Until when admin requests wait for a service that runs again, and when the next one is served.
    resumes_by: Option<Mono>,
    admin_at: Mono,
    unconfirmed: OwnershipGate<Input>,
    /// By session; `None` is its end.
    from_broker: VecDeque<(usize, Option<ClientEvent>)>,
    admin_requests: VecDeque<(u64, AdminRequest)>,
    admin_responses: VecDeque<(Version, u64, AdminResponse)>,
}

impl Host {
    pub fn new(now: Now, config: HostConfig, service: Box<dyn Service>) -> Self {
        let rng = Rng::new(config.seed);
        let cx = Context::new(now, config);
        let mut topics = TopicTasks::default();
        let state = StateLog::new(&mut topics, &cx);
        let kind = match cx.config.kind {
            Kind::Mqtt => MemoryKind::Mqtt,
            Kind::Amqp => MemoryKind::Amqp,
        };
        Self {
            service,
            memory: cx.config.account.charge(kind, HOST_BYTES),
            env: HostEnv {
                cx,
                clients: Connections::default(),
                topics,
                state,
                rng,
                deferred: DeferredAdmin::default(),
                unlogged: Unlogged::default(),
            },
            phase: Phase::Loading,
            is_shutting_down: false,
            must_check_idle: false,
            is_evicted: false,
            resumes_by: None,
            admin_at: Mono::default(),
            unconfirmed: OwnershipGate::default(),
            from_broker: VecDeque::new(),
            admin_requests: VecDeque::new(),
            admin_responses: VecDeque::new(),
        }
    }

    pub fn handle(&mut self, now: Now, input: Input) {
        if input.is_from_client() {
            self.unconfirmed.push(now.mono, input);
        } else {
            self.apply(now, input);
        }
        while let Some(input) = self.unconfirmed.pop() {
            self.apply(now, input);
        }
    }

    /// Stops the host because its process is stopping. It still stores the messages that it has received.
    pub fn shut_down(&mut self, now: Now) {
        let is_running = self.phase == Phase::Running;
        self.handle(now, Input::Node(HostEvent::Stop("the server is stopping".into())));
        self.is_shutting_down = is_running;
    }

    fn apply(&mut self, now: Now, input: Input) {
        let HostEnv { cx, clients, topics, state, .. } = &mut self.env;
        cx.now = now;
        self.is_shutting_down &= !matches!(input, Input::Node(HostEvent::Stop(_)));
        match input {
            Input::Node(HostEvent::Attached(conn, info)) => {
                let id = ClientId(conn.0);
                clients.add(id);
                clients.roles.add(now.mono, id, &info.role);
                clients.push(id, Event::Attached(id, info));
            }
            Input::Node(HostEvent::Client(conn, input)) => self.apply_client(ClientId(conn.0), input),
            Input::Node(HostEvent::Stop(reason)) if self.phase == Phase::Running => {
                self.phase = Phase::Draining(reason, now.mono + DRAIN_TIMEOUT)
            }
            Input::Event(LOCAL, ClientEvent::ConnectionError { text, .. }) => self.stop(text.into()),
            Input::Node(HostEvent::Stop(reason)) => self.stop(reason),
            Input::Event(session, event) => self.from_broker.push_back((session, Some(event))),
            Input::SessionEnded(session) => self.from_broker.push_back((session, None)),
            Input::Paused(session) => drop(cx.paused_sessions.insert(session)),
            Input::Resumed(session) => drop(cx.paused_sessions.remove(&session)),
            Input::HttpResponse(id, status, body, cause) => {
                topics.handle_reply(id, Reply::Http(status, body, cause), cx)
            }
            Input::Node(HostEvent::Admin(id, request)) => self.admin_requests.push_back((id, request)),
            Input::Node(HostEvent::Regions(replication)) if replication == cx.config.replication => (),
            Input::Node(HostEvent::Regions(replication)) => {
                cx.config.replication = replication;
                state.start_epoch(topics, cx);
            }
            Input::Node(HostEvent::Metadata(metadata)) => cx.config.metadata = metadata,
            Input::Node(HostEvent::CheckIdle) => self.must_check_idle = true,
            Input::Node(HostEvent::Evict) => {
                self.is_evicted = true;
                self.apply(now, Input::Node(HostEvent::Stop("the service is idle".into())));
            }
            Input::Node(HostEvent::OwnershipConfirmed) => self.unconfirmed.confirm(),
            Input::Node(HostEvent::DispatchRate(rate)) => clients.deliveries.set_rate(now.mono, rate),
            Input::Node(HostEvent::Throttled(time)) => clients.deliveries.pause(now.mono, now.mono + time),
            Input::Node(HostEvent::PublishThrottled(time)) => self.env.unlogged.throttled_until = now.mono + time,
            Input::Node(HostEvent::RoleQuotas(quotas)) => clients.roles.set_quotas(now.mono, quotas),
            Input::Node(HostEvent::RoleThrottled(role, direction, time)) => {
                clients.roles.handle_throttled(role, direction, now.mono + time)
            }
        }
    }

    fn apply_client(&mut self, id: ClientId, input: ServiceInput) {
        let HostEnv { cx, clients, .. } = &mut self.env;
        match input {
            ServiceInput::Data(data) => clients.push(id, Event::Data(id, data)),
            ServiceInput::PermissionsChanged(permissions) => {
                clients.push(id, Event::PermissionsChanged(id, permissions))
            }
            ServiceInput::CredentialsRevoked => clients.push(id, Event::PermissionsChanged(id, Default::default())),
            ServiceInput::CredentialsRenewed => clients.push(id, Event::CredentialsRenewed(id)),
            ServiceInput::CredentialsExpired(text) => clients.push(id, Event::CredentialsExpired(id, text)),
            ServiceInput::Interrupted => {
                let text = "the node of this connection is stopping or unreachable; connect again";
                clients.push(id, Event::Interrupted(id, text.to_owned()));
            }
            ServiceInput::Detached => clients.detach(id),
            ServiceInput::Written(bytes) => {
                cx.events.extend(clients.confirm_written(id, bytes).then_some(Event::Writable(id)))
            }
        }
    }

    /// Does a bounded amount of work. If more is left, the deadline has passed.
    pub fn advance(&mut self, now: Now) -> Vec<Effect> {
        if self.phase == Phase::Stopped {
            return Vec::new();
        }
        self.env.cx.now = now;
        if self.unconfirmed.take_request(now.mono) {
            self.env.cx.request_node(HostRequest::ConfirmOwnership);
        }
        self.env.clients.resume_throttled(now.mono, &mut self.env.cx.events);
        self.serve_storage();
        if self.phase == Phase::Running && self.env.state.restart_at.is_some_and(|at| at <= now.mono) {
            let reason = "the service restarts to add the state of the previous primary region";
            self.handle(now, Input::Node(HostEvent::Stop(reason.into())));
        }
        if let Phase::Draining(reason, deadline) = &self.phase
            && (*deadline <= now.mono || self.env.state.written <= self.env.state.durable)
        {
            self.stop(reason.clone());
        }
        if self.phase == Phase::Running {
            self.serve_clients();
            self.serve_admin();
            self.service.advance(&mut self.env);
        }
        self.charge_tenant();
        let HostEnv { cx, clients, topics, state, .. } = &mut self.env;
        let is_still_owner = self.is_shutting_down && topics.state_error.is_none();
        cx.is_stopping = !is_still_owner && !matches!(self.phase, Phase::Loading | Phase::Running);
        state.flush(topics, cx);
        topics.poll(cx);
        clients.flush(&mut cx.effects, &mut cx.events);
        clients.roles.take_charges(now.mono).for_each(|charge| cx.request_node(charge));
        if let Some(charge) = clients.deliveries.take_charge(&mut cx.prepaid) {
            cx.request_node(charge);
        }
        if let Some(error) = topics.state_error.clone() {
            self.fail(error.text);
        }
        if let Phase::Stopping(reason, deadline) = &self.phase
            && (*deadline <= now.mono || self.env.topics.close_idle(&mut self.env.cx))
        {
            let waiting = self
                .admin_requests
                .drain(..)
                .map(|(id, _)| id)
                .chain(std::mem::take(&mut self.env.deferred.waiting).into_values())
                .chain(self.admin_responses.drain(..).map(|(_, id, _)| id));
            waiting.for_each(|id| self.env.cx.request_node(HostRequest::AdminResponse(id, Err((503, reason.clone())))));
            self.env.cx.effects.push(Effect::Stopped(reason.clone()));
            self.phase = Phase::Stopped;
        }
        if std::mem::take(&mut self.must_check_idle) {
            let idle = self.idle_state().map(Box::new);
            self.env.cx.request_node(HostRequest::Idle(idle));
        }
        std::mem::take(&mut self.env.cx.effects)
    }

    fn idle_state(&self) -> Option<IdleState> {
        let HostEnv { cx, clients, topics, state, deferred, .. } = &self.env;
        let has_input = !self.from_broker.is_empty() || !cx.events.is_empty() || !clients.is_empty();
        let has_requests =
            !self.admin_requests.is_empty() || !self.admin_responses.is_empty() || !deferred.waiting.is_empty();
        if self.phase != Phase::Running || has_input || has_requests || !state.is_idle() || !topics.is_idle() {
            return None;
        }
        self.service.idle_state(&self.env)
    }

    pub fn was_evicted(&self) -> bool {
        self.env.cx.config.metadata.memo.is_some()
    }

    pub fn is_evicted(&self) -> bool {
        self.is_evicted
    }

    fn charge_tenant(&mut self) {
        let HostEnv { cx, clients, state, unlogged, .. } = &mut self.env;
        self.memory.set(HOST_BYTES + self.service.memory_bytes() + state.memory_bytes() + clients.memory_bytes());
        self.memory.set_stored(state.stored_bytes());
        clients.is_short_of_memory = !cx.config.account.allows(Growth::Traffic);
        let messages = std::mem::take(&mut unlogged.messages);
        let bytes = std::mem::take(&mut unlogged.bytes);
        if messages > 0 {
            cx.request_node(HostRequest::ChargePublishes { messages, bytes });
        }
        if unlogged.throttled_until <= cx.now.mono {
            clients.end_throttling();
        }
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        let now = Some(self.env.cx.now.mono);
        let own = match self.phase {
            Phase::Stopped => return None,
            _ if !self.from_broker.is_empty() || !self.env.cx.events.is_empty() => now,
            Phase::Running if !self.env.deferred.responses.is_empty() => now,
            Phase::Running if self.may_serve_clients() => now,
            Phase::Running => {
                let admin_at = self.admin_requests.front().map(|_| self.admin_at.max(self.env.cx.now.mono));
                earliest(earliest(self.service.next_deadline(), self.env.state.restart_at), admin_at)
            }
            Phase::Draining(_, deadline) | Phase::Failed(_, deadline) | Phase::Stopping(_, deadline) => Some(deadline),
            Phase::Loading => None,
        };
        let throttled = self.env.clients.throttled.first().map(|_| self.env.unlogged.throttled_until);
        let throttled = earliest(throttled, self.env.clients.roles.next_deadline());
        let throttled = earliest(throttled, self.env.clients.deliveries.next_deadline(self.env.cx.now.mono));
        earliest(earliest(own, throttled), self.env.topics.next_deadline())
    }

    /// Empty while the state loads, because the gauges would read 0.
    pub fn metrics(&self) -> Vec<Metric> {
        if self.phase == Phase::Loading { Vec::new() } else { self.service.metrics() }
    }

    fn fail(&mut self, reason: String) {
        let Context { now, config, .. } = &self.env.cx;
        match &self.phase {
            _ if base::seeded::is_active("HostMissesSwitchover") => self.stop(reason.into()),
            Phase::Running if config.replication.primary.is_some() => {
                self.phase = Phase::Failed(reason, now.mono + DRAIN_TIMEOUT)
            }
            Phase::Failed(_, deadline) if now.mono < *deadline => (),
            Phase::Failed(first, _) => self.stop(first.as_str().into()),
            _ => self.stop(reason.into()),
        }
    }

    fn stop(&mut self, reason: StopReason) {
        let reason = if let Phase::Draining(first, _) = &self.phase { first.clone() } else { reason };
        match self.phase {
            Phase::Running | Phase::Draining(..) | Phase::Failed(..) => {
                self.service.handle(Event::Stopping(reason.clone()), &mut self.env)
            }
            Phase::Loading => (),
            Phase::Stopping(..) | Phase::Stopped => return,
        }
        for input in self.unconfirmed.drain() {
            if let Input::Node(HostEvent::Attached(conn, _)) = input {
                self.env.clients.add(ClientId(conn.0));
            }
        }
        self.env.clients.close_all(&mut self.env.cx.effects);
        self.phase = Phase::Stopping(reason.text, self.env.cx.now.mono + STOP_TIMEOUT);
    }

    fn serve_storage(&mut self) {
        let mut cost = 0;
        let mut consumed = BTreeMap::new();
        while cost < TURN_COST_MAX {
            let HostEnv { cx, topics, .. } = &mut self.env;
            if let Some(event) = cx.events.pop_front() {
                if let Event::Message(_, one) | Event::Reloaded(_, _, Some(one)) = &event {
                    cost += one.message.payload.len();
                }
                cost += EVENT_COST;
                self.deliver(event);
                continue;
            }
            let Some((session, event)) = self.from_broker.pop_front() else { break };
            *consumed.entry(session).or_insert(0) += event.as_ref().map_or(0, ClientEvent::bytes);
            match event {
                Some(ClientEvent::Ping) => cx.request(session, ClientRequest::Pong),
                Some(event) => topics.handle_event(event, cx),
                None => {
                    cx.end_session(session);
                    topics.schedule_all(cx.now.mono);
                }
            }
        }
        let HostEnv { cx, clients, .. } = &mut self.env;
        consumed.retain(|session, _| cx.is_open(*session));
        cx.effects.extend(consumed.into_iter().map(|(session, bytes)| Effect::EventsConsumed(session, bytes)));
        cx.completed.drain(..).for_each(|(client, bytes)| clients.complete_publish(client, bytes));
    }

    fn deliver(&mut self, event: Event) {
        match self.env.state.filter(event, &*self.service, &mut self.env.topics, &mut self.env.cx) {
            Ok(Some(event)) => {
                if matches!((&event, &self.phase), (Event::Started, Phase::Loading)) {
                    self.phase = Phase::Running;
                    self.env.cx.request_node(HostRequest::Started);
                }
                if matches!(self.phase, Phase::Running | Phase::Draining(..)) {
                    self.service.handle(event, &mut self.env);
                }
            }
            Ok(None) => (),
            Err(reason) => {
                // A snapshot of a table that is incomplete must not replace the state.
                self.env.topics.state_error.get_or_insert_with(|| crate::context::unavailable(&reason));
                self.fail(reason);
            }
        }
    }

    fn may_serve_clients(&self) -> bool {
        self.env.clients.has_input() && !self.env.clients.is_congested() && !self.env.state.is_congested()
    }

    fn serve_clients(&mut self) {
        let mut cost = 0;
        while cost < TURN_COST_MAX
            && self.may_serve_clients()
            && let Some(event) = self.env.clients.next_event(&mut self.env.cx.effects)
        {
            cost += EVENT_COST + if let Event::Data(_, data) = &event { DATA_COST_FACTOR * data.len() } else { 0 };
            let closing = match &event {
                Event::CredentialsExpired(id, text) | Event::Interrupted(id, text) => Some((*id, text.clone())),
                _ => None,
            };
            self.service.handle(event, &mut self.env);
            if let Some((id, text)) = closing.filter(|(id, _)| self.env.clients.contains(*id)) {
                self.env.clients.close(id, Some(&text), &mut self.env.cx.effects);
                self.service.handle(Event::Detached(id), &mut self.env);
            }
        }
    }

    /// Whether admin requests wait for a service that runs again after an eviction, so that they do not notice that.
    fn is_resuming(&mut self) -> bool {
        if !self.was_evicted() || self.admin_requests.is_empty() {
            return false;
        }
        let now = self.env.cx.now.mono;
        let until = *self.resumes_by.get_or_insert(now + RESUME_TIME_MAX);
        now < until
            && match self.service.handle_admin(&AdminRequest::default(), &mut self.env) {
                Ok(summary) => summary["state"] == "starting",
                Err((status, _)) => status == 503,
            }
    }

    fn serve_admin(&mut self) {
        let is_resuming = self.is_resuming();
        let now = self.env.cx.now.mono;
        self.admin_at = if is_resuming { now + RESUME_POLL_INTERVAL } else { now };
        if let Some((id, request)) = self.admin_requests.pop_front_if(|_| !is_resuming) {
            let response = self.service.handle_admin(&request, &mut self.env);
            match self.env.deferred.current.take().filter(|_| response.is_ok()) {
                Some(ticket) => _ = self.env.deferred.waiting.insert(ticket, id),
                None => self.admin_responses.push_back((self.env.state.written, id, response)),
            }
        }
        let HostEnv { deferred, state, .. } = &mut self.env;
        for (ticket, response) in deferred.responses.drain(..) {
            self.admin_responses.extend(deferred.waiting.remove(&ticket).map(|id| (state.written, id, response)));
        }
        while let Some((_, id, response)) =
            self.admin_responses.pop_front_if(|(version, ..)| *version <= self.env.state.durable)
        {
            self.env.cx.request_node(HostRequest::AdminResponse(id, response));
        }
    }
}
