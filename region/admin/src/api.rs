//! The machine: requests in, answers out, everything between kept in one bounded table.
//!
//! **States**  A request is answered at once or becomes a task; a task waits for the metadata, for broker commands, or for
//! the directory to show what was committed.
//!
//! **Invariants**
//! - I1  each request gets exactly one answer: a task that heard nothing for [`TASK_TIME_MAX`] is answered 503.
//! - I2  nothing is done for a request before `access` has allowed it.
//! - I3  at most [`TASKS_MAX`] tasks exist, each with at most [`COMMANDS_IN_FLIGHT`] broker commands under way.
//! - I4  a write is answered only after it is committed, and once a read here shows it or [`VISIBLE_TIME_MAX`] has passed.
//!
//! **Not here**  Sockets and HTTP syntax (`server`); which path does what (`routes`); what other nodes do of it (`elsewhere`).
//!
//! **Tests**  `tests/`: every endpoint through a broker and a metadata model.

mod commands;

use crate::access::{self, KeyFetch};
use crate::console::snapshot::Snapshot;
use crate::forwarding;
use crate::peer_requests::{PeerRequests, Requester};
use crate::response::ApiError;
use crate::step::{Context, Next, Step, Then, Until};
use crate::tenant_limiter::TenantLimiter;
use crate::warnings::WarningLog;
use crate::{HttpId, HttpRequest, HttpResponse, Scheme, audit};
use auth::{AuditEvent, AuditKind};
use base::{Effects, Mono, NodeId, Now, OwnerId, RequestId, earliest};
use broker::Broker;
use broker::admin_command::{AdminCommand, AdminReply};
use broker::io::AdminId;
use bytes::Bytes;
use meta_api::{MetaRequest, MetaResponse};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

/// Requests under way at once.
const TASKS_MAX: usize = 1024;
/// Broker commands under way for one request.
const COMMANDS_IN_FLIGHT: usize = 64;
/// Requests of one tenant, or of the super users, that let others have their turn: each holds what it has gathered.
const YIELDED_MAX: u64 = 4;
/// A task that heard nothing for so long is given up.
const TASK_TIME_MAX: Duration = Duration::from_secs(30);
/// So long a committed change may stay invisible before its writer is answered all the same.
const VISIBLE_TIME_MAX: Duration = Duration::from_secs(5);
/// Bytes that other nodes may answer to one request.
const GATHERED_BYTES_MAX: usize = 64 << 20;

/// What the API wants done.
#[derive(Debug)]
pub enum AdminEffect {
    Reply {
        id: HttpId,
        response: HttpResponse,
    },
    Meta {
        id: RequestId,
        request: MetaRequest,
    },
    Broker {
        id: AdminId,
        command: AdminCommand,
    },
    /// For another node of the region; the answer names the number.
    PeerRequest {
        to: NodeId,
        id: u64,
        content: Bytes,
    },
    PeerResponse {
        to: Requester,
        content: Bytes,
    },
    /// For the audit log.
    Audit(Box<AuditEvent>),
    /// For the server log.
    Warn {
        text: String,
    },
}

/// Settings of the API.
#[derive(Clone, Debug)]
pub struct AdminOptions {
    /// Owner of the metadata requests.
    pub owner: OwnerId,
    /// With authentication on `/metrics`: the roles that read all of it, besides super users. `None`: it is open.
    pub metrics_roles: Option<BTreeSet<String>>,
}

/// The admin REST API.
pub struct AdminApi {
    options: AdminOptions,
    tasks: BTreeMap<u64, Task>,
    /// Number of a metadata request or broker command → task, and place among the task's commands.
    in_flight: BTreeMap<u64, (u64, usize)>,
    last_number: u64,
    peers: PeerRequests,
    limiter: TenantLimiter,
    snapshot: Option<Arc<Snapshot>>,
    /// How requests that may be redirected came, with path and query; empty in a region of one node.
    targets: BTreeMap<HttpId, (Scheme, String)>,
    /// Changes that the audit log is told of once they are answered.
    changes: BTreeMap<HttpId, Box<AuditEvent>>,
    warnings: WarningLog,
}

struct Task {
    http: HttpId,
    deadline: Mono,
    state: State,
}

enum State {
    Keys {
        request: Box<HttpRequest>,
    },
    Meta {
        then: Then<MetaResponse>,
    },
    Broker {
        queue: VecDeque<(usize, AdminCommand)>,
        replies: Vec<Option<AdminReply>>,
        open: usize,
        /// Bytes that other nodes answered.
        gathered: usize,
        then: Then<Vec<AdminReply>>,
    },
    Wait {
        until: Until,
        then: Then<()>,
    },
    /// Goes on at the next deadline, which is now.
    Yield {
        then: Then<()>,
    },
    /// The same, beside those that [`YIELDED_MAX`] counts.
    Queue {
        then: Then<()>,
    },
}

impl fmt::Debug for AdminApi {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("AdminApi").field("tasks", &self.tasks.len()).field("asked", &self.in_flight.len()).finish()
    }
}

impl AdminApi {
    pub fn new(options: AdminOptions) -> Self {
        Self {
            options,
            tasks: BTreeMap::new(),
            in_flight: BTreeMap::new(),
            last_number: 0,
            peers: PeerRequests::default(),
            limiter: TenantLimiter::new(),
            snapshot: None,
            targets: BTreeMap::new(),
            changes: BTreeMap::new(),
            warnings: WarningLog::default(),
        }
    }

    /// Takes one request.
    pub fn handle_http(
        &mut self,
        now: Now,
        id: HttpId,
        request: HttpRequest,
        broker: &Broker,
        fx: &mut Effects<AdminEffect>,
    ) {
        self.expire_tasks(now, broker, fx);
        let context = Context { now, broker };
        if broker.core().cluster.view().is_some() {
            let query = if request.query.is_empty() { String::new() } else { format!("?{}", request.query) };
            self.targets.insert(id, (request.scheme, format!("{}{query}", request.path)));
        }
        self.dispatch(&context, id, request, KeyFetch::Allowed, fx);
    }

    /// Whether the request's tenant has room for one more request that holds gathered data.
    fn may_yield(&self, http: HttpId) -> bool {
        let mut budget = broker::budget::TenantBudget::new(YIELDED_MAX);
        for task in self.tasks.values().filter(|task| task.holds_data()) {
            budget.take(&self.limiter.tenant_of(task.http), 1);
        }
        budget.has_room(&self.limiter.tenant_of(http), 1)
    }

    /// Lets a request in, or says why not.
    fn dispatch(
        &mut self,
        context: &Context<'_>,
        id: HttpId,
        request: HttpRequest,
        keys: KeyFetch,
        fx: &mut Effects<AdminEffect>,
    ) {
        let mut audit = None;
        let next = if self.tasks.len() >= TASKS_MAX {
            let reason = format!("{TASKS_MAX} admin requests are under way: try again in a moment"); // I3
            Err(ApiError::new(503, reason))
        } else {
            let (slot, warnings) = ((&mut self.limiter, id), self.warnings.begin(id, &request.path));
            access::dispatch(context, request, self.options.metrics_roles.as_ref(), keys, slot, warnings, &mut audit) // I2
        };
        match audit {
            Some(event) if event.kind == AuditKind::Change => {
                self.changes.insert(id, event);
            }
            Some(event) => fx.push(AdminEffect::Audit(event)),
            None => (),
        }
        let number = self.next_number();
        self.advance(context, number, id, next, fx);
    }

    /// The metadata answered.
    pub fn handle_meta(
        &mut self,
        now: Now,
        id: RequestId,
        response: MetaResponse,
        broker: &Broker,
        fx: &mut Effects<AdminEffect>,
    ) {
        let Some((number, _)) = self.in_flight.remove(&id.seq) else { return };
        let Some(Task { http, state: State::Meta { then }, .. }) = self.tasks.remove(&number) else { return };
        let context = Context { now, broker };
        let next = then(&context, response);
        self.advance(&context, number, http, next, fx);
    }

    /// The broker answered.
    pub fn handle_broker(
        &mut self,
        now: Now,
        id: AdminId,
        reply: AdminReply,
        broker: &Broker,
        fx: &mut Effects<AdminEffect>,
    ) {
        match self.peers.handle_reply(id.0, &reply, broker) {
            Some(effect) => fx.push(effect),
            None => self.record_reply(now, id.0, reply, 0, broker, fx),
        }
    }

    /// The keys of an issuer came, or could not be had: the request is looked at again.
    fn finish_key_fetch(
        &mut self,
        context: &Context<'_>,
        number: u64,
        reply: AdminReply,
        fx: &mut Effects<AdminEffect>,
    ) {
        let Some(Task { http, state: State::Keys { request }, .. }) = self.tasks.remove(&number) else { return };
        match reply {
            AdminReply::Failed(failure) => self.advance(context, number, http, Err(failure.into()), fx),
            _ => self.dispatch(context, http, *request, KeyFetch::Done, fx),
        }
    }

    /// Another node asks for something that an operator wants of a topic here.
    pub fn handle_peer_request(
        &mut self,
        now: Now,
        requester: Requester,
        content: &Bytes,
        broker: &Broker,
        fx: &mut Effects<AdminEffect>,
    ) {
        let number = self.next_number();
        self.peers
            .handle_request(now, number, requester, content, broker)
            .into_iter()
            .for_each(|effect| fx.push(effect));
    }

    /// Another node answers.
    pub fn handle_peer_response(
        &mut self,
        now: Now,
        from: NodeId,
        id: u64,
        content: &Bytes,
        broker: &Broker,
        fx: &mut Effects<AdminEffect>,
    ) {
        if let Some(reply) = self.peers.handle_response(from, id, content) {
            self.record_reply(now, id, reply, content.len(), broker, fx);
        }
    }

    /// What another node was to be asked could not be sent.
    pub fn handle_unsent(&mut self, now: Now, to: NodeId, id: u64, broker: &Broker, fx: &mut Effects<AdminEffect>) {
        if let Some(reply) = self.peers.handle_unsent(to, id, broker) {
            self.record_reply(now, id, reply, 0, broker, fx);
        }
    }

    /// Another node is lost.
    pub fn handle_node_down(&mut self, now: Now, node: NodeId, broker: &Broker, fx: &mut Effects<AdminEffect>) {
        for (id, reply) in self.peers.handle_node_down(node, broker) {
            self.record_reply(now, id, reply, 0, broker, fx);
        }
    }

    /// When something has waited too long: a request, another node, or this one for another.
    pub fn next_deadline(&self) -> Option<Mono> {
        earliest(self.peers.next_deadline(), self.tasks.values().map(|task| task.deadline).min())
    }

    pub fn on_deadline(&mut self, now: Now, broker: &Broker, fx: &mut Effects<AdminEffect>) {
        self.peers.expire_incoming(now).into_iter().for_each(|effect| fx.push(effect));
        for (id, reply) in self.peers.expire_outgoing(now, broker) {
            self.record_reply(now, id, reply, 0, broker, fx);
        }
        // One of them at a time: its portion of work is as long as others may have to wait.
        let yielded = self.tasks.iter().find(|(_, task)| task.is_yielded()).map(|(number, _)| *number);
        if let Some(number) = yielded
            && let Some(Task { http, state: State::Yield { then } | State::Queue { then }, .. }) =
                self.tasks.remove(&number)
        {
            let context = Context { now, broker };
            let next = then(&context, ());
            self.advance(&context, number, http, next, fx);
        }
        self.expire_tasks(now, broker, fx);
    }

    /// The metadata view changed.
    pub fn poll(&mut self, now: Now, broker: &Broker, fx: &mut Effects<AdminEffect>) {
        self.peers.poll(broker).into_iter().for_each(|effect| fx.push(effect));
        let visible: Vec<u64> =
            self.tasks.iter().filter(|(_, task)| task.is_visible(broker)).map(|(n, _)| *n).collect();
        for number in visible {
            self.finish_wait(&Context { now, broker }, number, fx);
        }
        self.expire_tasks(now, broker, fx);
    }

    /// Requests that are not answered yet.
    pub fn pending(&self) -> usize {
        self.tasks.len()
    }

    fn next_number(&mut self) -> u64 {
        self.last_number += 1;
        self.last_number
    }

    /// Answers a request, and has the audit log told of a change.
    fn reply(&mut self, id: HttpId, mut response: HttpResponse, fx: &mut Effects<AdminEffect>) {
        self.targets.remove(&id);
        self.limiter.release(id);
        let audit = self.changes.remove(&id).and_then(|event| audit::with_outcome(event, &response));
        audit.into_iter().for_each(|event| fx.push(AdminEffect::Audit(event)));
        self.warnings.finish(id, &mut response).into_iter().for_each(|text| fx.push(AdminEffect::Warn { text }));
        fx.push(AdminEffect::Reply { id, response });
    }

    /// Does the next step of a request, as far as it goes without anybody's answer.
    fn advance(&mut self, context: &Context<'_>, number: u64, http: HttpId, next: Next, fx: &mut Effects<AdminEffect>) {
        let step = match next {
            Ok(step) => step,
            Err(error) => Step::Reply(error.into()),
        };
        let now = context.now.mono;
        match step {
            Step::Reply(response) => self.reply(http, response, fx),
            Step::NoRedirect(step) => {
                self.targets.remove(&http);
                self.advance(context, number, http, Ok(*step), fx);
            }
            Step::Redispatch(request) => self.dispatch(context, http, *request, KeyFetch::Done, fx),
            Step::FetchKeys { issuer, request } => {
                let command_id = self.next_number();
                self.in_flight.insert(command_id, (number, 0));
                self.tasks.insert(number, Task { http, deadline: now + TASK_TIME_MAX, state: State::Keys { request } });
                fx.push(AdminEffect::Broker { id: AdminId(command_id), command: AdminCommand::FetchKeys { issuer } });
            }
            Step::Meta { request, then } => {
                let seq = self.next_number();
                self.in_flight.insert(seq, (number, 0));
                self.tasks.insert(number, Task { http, deadline: now + TASK_TIME_MAX, state: State::Meta { then } });
                fx.push(AdminEffect::Meta { id: RequestId::new(self.options.owner, seq), request });
            }
            Step::Broker { commands, then, search } if forwarding::may_be_remote(context.broker, &commands) => {
                self.route_commands(context, number, http, (commands, then, search), fx);
            }
            Step::Broker { commands, then, .. } => self.start_commands(context, number, http, commands, then, fx),
            Step::Yield { .. } if !self.may_yield(http) => {
                let error = ApiError::new(503, "others are asking for as much: try again in a moment");
                self.reply(http, error.into(), fx);
            }
            Step::Yield { then } => {
                self.tasks.insert(number, Task { http, deadline: now, state: State::Yield { then } });
            }
            Step::Queue { then } => {
                self.tasks.insert(number, Task { http, deadline: now, state: State::Queue { then } });
            }
            Step::Snapshot { new, then } => {
                let kept = self.snapshot.clone();
                self.snapshot = new.or_else(|| kept.clone());
                self.advance(context, number, http, then(context, kept), fx);
            }
            Step::Wait { until, then } => {
                let task = Task { http, deadline: now + VISIBLE_TIME_MAX, state: State::Wait { until, then } };
                let visible = task.is_visible(context.broker); // I4
                self.tasks.insert(number, task);
                if visible {
                    self.finish_wait(context, number, fx);
                }
            }
        }
    }

    fn finish_wait(&mut self, context: &Context<'_>, number: u64, fx: &mut Effects<AdminEffect>) {
        if let Some(Task { http, state: State::Wait { then, .. }, .. }) = self.tasks.remove(&number) {
            let next = then(context, ());
            self.advance(context, number, http, next, fx);
        }
    }

    /// Ends what waits for too long (I1).
    fn expire_tasks(&mut self, now: Now, broker: &Broker, fx: &mut Effects<AdminEffect>) {
        let is_late = |task: &Task| task.deadline <= now.mono && !task.is_yielded();
        let late: Vec<u64> = self.tasks.iter().filter(|(_, task)| is_late(task)).map(|(n, _)| *n).collect();
        for number in late {
            self.finish_wait(&Context { now, broker }, number, fx);
            if self.tasks.get(&number).is_some_and(|task| task.deadline <= now.mono)
                && let Some(task) = self.tasks.remove(&number)
            {
                let reason = "no answer came in time and the outcome is not known: look before trying again";
                self.reply(task.http, ApiError::new(503, reason).into(), fx);
            }
        }
        if !self.in_flight.is_empty() {
            let tasks = &self.tasks;
            self.in_flight.retain(|_, (task, _)| tasks.contains_key(task));
        }
    }
}

impl Task {
    fn is_yielded(&self) -> bool {
        matches!(self.state, State::Yield { .. } | State::Queue { .. })
    }

    fn holds_data(&self) -> bool {
        matches!(self.state, State::Yield { .. })
    }

    fn is_visible(&self, broker: &Broker) -> bool {
        matches!(&self.state, State::Wait { until, .. } if until(broker))
    }
}
