//! The admin API state machine: requests in, responses out, pending work in one bounded task table.
//!
//! **States**  A request gets an immediate response or becomes a task. A task waits for the metadata store, for broker commands,
//! or for a commit to become visible in the directory.
//!
//! **Invariants**
//! - I1  each request gets exactly one response: a task without progress for [`TASK_TIME_MAX`] gets 503.
//! - I2  nothing is done for a request before `router` has authorized it.
//! - I3  at most [`TASKS_MAX`] tasks exist, each with at most [`COMMANDS_IN_FLIGHT`] broker commands in flight.
//! - I4  a write returns only after its commit, once local reads see it or [`VISIBLE_TIME_MAX`] has passed.
//!
//! **Out of scope**  Sockets and HTTP syntax (`server`); routing (`router`); work on other nodes (`forwarding`).
//!
//! **Tests**  `tests/`: every endpoint through a broker and a metadata model.

mod commands;
pub(crate) mod effect;
mod jobs;
mod own_stop;
pub(crate) mod peer_requests;
mod sampling;
mod task;

use crate::handler::forwarding;
use crate::handler::step::{Context, Next, Step, Then, VISIBLE_TIME_MAX};
use crate::http::listeners::RequestListeners;
use crate::http::response::ApiError;
use crate::http::warnings::WarningLog;
use crate::metrics::console::Snapshot;
use crate::router::audit;
use crate::router::dispatch::{self, AuthnWait, FollowUp};
use crate::router::tenant_limiter::TenantLimiter;
use crate::state_machine::peer_requests::PeerRequests;
use crate::{HttpId, HttpRequest, HttpResponse, Method, Scheme};
use api::admin_command::{AdminFailure, AdminReply};
use api::io::AdminId;
use api::job::{Job, JobDone};
use api::tenant_view::ReadJob;
use auth::{AuditEvent, AuditKind};
use base::{Effects, Mono, NodeId, Now, OwnerId, RequestId, earliest};
use bytes::Bytes;
use context::BrokerContext;
use effect::{AdminEffect, Requester};
use meta_api::{MetaRequest, MetaResponse};
use offload::StoreResult;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;
use task::{State, Task};

/// Maximum concurrent requests.
const TASKS_MAX: usize = 1024;
/// Maximum concurrent broker commands per request.
const COMMANDS_IN_FLIGHT: usize = 64;
/// Maximum yielded requests per tenant, or for all super users: each holds its partial results in memory.
const YIELDED_MAX: u64 = 4;
/// A task without progress for this long times out.
const TASK_TIME_MAX: Duration = Duration::from_secs(30);
/// Maximum total bytes of peer responses for one request.
const GATHERED_BYTES_MAX: usize = 64 << 20;

/// Settings of the API.
#[derive(Clone, Debug)]
pub struct AdminOptions {
    /// Owner of the metadata requests.
    pub owner: OwnerId,
    pub metrics: crate::MetricsAccess,
}

/// The admin REST API.
pub struct AdminApi {
    options: AdminOptions,
    tasks: BTreeMap<u64, Task>,
    /// Id of a metadata request or broker command → its task and its index among the task's commands.
    in_flight: BTreeMap<u64, (u64, usize)>,
    last_number: u64,
    peers: PeerRequests,
    /// Tenant views that other nodes have requested. They run as tasks, under ids that count down.
    peer_views: BTreeMap<HttpId, Requester>,
    limiter: TenantLimiter,
    snapshot: Option<Arc<Snapshot>>,
    history: Arc<crate::metrics::history::History>,
    /// Scheme, path and query of requests that may still be redirected; empty in a single-node region.
    targets: BTreeMap<HttpId, (Scheme, String)>,
    /// Audit events for changes, emitted with the response.
    changes: BTreeMap<HttpId, Box<AuditEvent>>,
    /// The responses that replace a 404, in a region that has lost the request's namespace.
    if_not_found: BTreeMap<HttpId, ApiError>,
    /// The requests whose writes ask the tenant's account. Deletions and failovers also enlarge records, and are never refused.
    growing: BTreeSet<HttpId>,
    warnings: WarningLog,
    listeners: RequestListeners,
    jobs: jobs::Jobs,
    own_stop: own_stop::OwnStop,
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
            peer_views: BTreeMap::new(),
            limiter: TenantLimiter::new(),
            snapshot: None,
            history: Arc::default(),
            targets: BTreeMap::new(),
            changes: BTreeMap::new(),
            if_not_found: BTreeMap::new(),
            growing: BTreeSet::new(),
            warnings: WarningLog::default(),
            listeners: RequestListeners::default(),
            jobs: jobs::Jobs::default(),
            own_stop: own_stop::OwnStop::default(),
        }
    }

    pub fn handle_http(
        &mut self,
        now: Now,
        id: HttpId,
        mut request: HttpRequest,
        core: &BrokerContext,
        fx: &mut Effects<AdminEffect>,
    ) {
        self.expire_tasks(now, core, fx);
        self.listeners.begin(id, &mut request, core);
        if matches!(request.method, Method::Put | Method::Post) && !request.path.starts_with("/admin/v2/meridian/geo/")
        {
            self.growing.insert(id);
        }
        let context = Context { now, core };
        if core.cluster.view().is_some() && !request.query.split('&').any(|pair| pair == "redirect=false") {
            let query = if request.query.is_empty() { String::new() } else { format!("?{}", request.query) };
            self.targets.insert(id, (request.scheme, format!("{}{query}", request.path)));
        }
        self.dispatch(&context, id, request, AuthnWait::Allowed, fx);
    }

    /// Whether the request's tenant may have one more yielded request.
    fn may_yield(&self, http: HttpId) -> bool {
        let mut budget = api::budget::TenantBudget::new(YIELDED_MAX);
        for task in self.tasks.values().filter(|task| task.holds_data()) {
            budget.take(&self.limiter.tenant_of(task.http), 1);
        }
        budget.has_room(&self.limiter.tenant_of(http), 1)
    }

    /// Admits and runs a request, or rejects it.
    fn dispatch(
        &mut self,
        context: &Context<'_>,
        id: HttpId,
        request: HttpRequest,
        wait: AuthnWait,
        fx: &mut Effects<AdminEffect>,
    ) {
        let mut follow_up = FollowUp::default();
        let next = if self.tasks.len() >= TASKS_MAX {
            let reason = format!("{TASKS_MAX} admin requests are in progress: try again in a moment"); // I3
            Err(ApiError::new(503, reason))
        } else {
            let slot = dispatch::TenantSlot { limiter: &mut self.limiter, id };
            let warnings = self.warnings.begin(id, &request.path);
            dispatch::dispatch(context, request, &self.options.metrics, wait, slot, warnings, &mut follow_up) // I2
        };
        if let Some(error) = follow_up.if_not_found {
            self.if_not_found.insert(id, error);
        }
        match follow_up.audit_event {
            Some(event) if event.kind == AuditKind::Change => {
                self.changes.insert(id, event);
            }
            Some(event) => fx.push(AdminEffect::Audit(event)),
            None => (),
        }
        let number = self.next_number();
        self.advance(context, number, id, next, fx);
    }

    /// Handles a metadata response.
    pub fn handle_meta(
        &mut self,
        now: Now,
        id: RequestId,
        response: MetaResponse,
        core: &BrokerContext,
        fx: &mut Effects<AdminEffect>,
    ) {
        let Some((number, _)) = self.in_flight.remove(&id.seq) else { return };
        let Some(Task { http, state: State::Meta { then, reserved }, .. }) = self.tasks.remove(&number) else { return };
        drop(reserved);
        let context = Context { now, core };
        let next = then(&context, response);
        self.advance(&context, number, http, next, fx);
    }

    /// Handles a response of the object store.
    pub fn handle_store(
        &mut self,
        now: Now,
        id: RequestId,
        result: StoreResult,
        core: &BrokerContext,
        fx: &mut Effects<AdminEffect>,
    ) {
        let Some((number, _)) = self.in_flight.remove(&id.seq) else { return };
        let Some(Task { http, state: State::Store { then }, .. }) = self.tasks.remove(&number) else { return };
        let context = Context { now, core };
        self.advance(&context, number, http, then(&context, result), fx);
    }

    pub fn handle_job(&mut self, now: Now, done: JobDone, core: &BrokerContext, fx: &mut Effects<AdminEffect>) {
        let context = Context { now, core };
        let number = done.ctx;
        if let Some(then) = self.jobs.finish(done)
            && let Some(task) = self.tasks.remove(&number)
        {
            self.advance(&context, number, task.http, then(&context, ()), fx);
        }
        self.start_jobs(&context, fx);
    }

    #[cfg(test)]
    pub(crate) fn registry_work(&self, namespace: &base::NamespaceName) -> Option<u64> {
        self.jobs.registries.by_namespace.get(namespace).map(|(_, registry)| registry.work())
    }

    fn start_jobs(&mut self, context: &Context<'_>, fx: &mut Effects<AdminEffect>) {
        while let Some(job) = self.jobs.start(context, self.options.owner, |task| self.tasks.contains_key(&task)) {
            fx.push(AdminEffect::Job(job));
        }
    }

    /// Handles the reply to a broker command.
    pub fn handle_broker(
        &mut self,
        now: Now,
        id: AdminId,
        reply: AdminReply,
        core: &BrokerContext,
        fx: &mut Effects<AdminEffect>,
    ) {
        match self.peers.handle_reply(id.0, &reply, core) {
            Some(effect) => fx.push(effect),
            None => self.record_reply(now, id.0, reply, 0, core, fx),
        }
    }

    /// Dispatches a request again after its issuer's keys were fetched or its password was checked, or fails it if that failed.
    fn finish_key_fetch(
        &mut self,
        context: &Context<'_>,
        number: u64,
        reply: AdminReply,
        fx: &mut Effects<AdminEffect>,
    ) {
        let Some(Task { http, state: State::Authentication { request }, .. }) = self.tasks.remove(&number) else {
            return;
        };
        match reply {
            AdminReply::Failed(failure) => self.advance(context, number, http, Err(failure.into()), fx),
            _ => self.dispatch(context, http, *request, AuthnWait::Done, fx),
        }
    }

    /// Handles an admin operation that another node forwards for a topic served here.
    pub fn handle_peer_request(
        &mut self,
        now: Now,
        requester: Requester,
        content: &Bytes,
        core: &BrokerContext,
        fx: &mut Effects<AdminEffect>,
    ) {
        let number = self.next_number();
        if let Ok(request) = serde_json::from_slice(content) {
            let id = HttpId(u64::MAX - number);
            self.peer_views.insert(id, requester);
            let next = crate::monitoring::tenant_views::for_peer(request, self.peer_views.len());
            return self.advance(&Context { now, core }, number, id, next, fx);
        }
        self.peers.handle_request(now, number, requester, content, core).into_iter().for_each(|effect| fx.push(effect));
    }

    pub fn handle_peer_response(
        &mut self,
        now: Now,
        from: NodeId,
        id: u64,
        content: &Bytes,
        core: &BrokerContext,
        fx: &mut Effects<AdminEffect>,
    ) {
        if let Some(reply) = self.peers.handle_response(from, id, content) {
            self.record_reply(now, id, reply, content.len(), core, fx);
        }
    }

    /// Handles a peer request that could not be sent.
    pub fn handle_unsent(
        &mut self,
        now: Now,
        to: NodeId,
        id: u64,
        core: &BrokerContext,
        fx: &mut Effects<AdminEffect>,
    ) {
        if let Some(reply) = self.peers.handle_unsent(to, id, core) {
            self.record_reply(now, id, reply, 0, core, fx);
        }
    }

    /// Fails all requests to a node that went down.
    pub fn handle_node_down(&mut self, now: Now, node: NodeId, core: &BrokerContext, fx: &mut Effects<AdminEffect>) {
        for (id, reply) in self.peers.handle_node_down(node, core) {
            self.record_reply(now, id, reply, 0, core, fx);
        }
    }

    /// The earliest timeout of a task, an outgoing peer request or an incoming one.
    pub fn next_deadline(&self) -> Option<Mono> {
        earliest(self.peers.next_deadline(), self.tasks.values().map(Task::due_at).min())
    }

    pub fn on_deadline(&mut self, now: Now, core: &BrokerContext, fx: &mut Effects<AdminEffect>) {
        self.peers.expire_incoming(now).into_iter().for_each(|effect| fx.push(effect));
        for (id, reply) in self.peers.expire_outgoing(now, core) {
            self.record_reply(now, id, reply, 0, core, fx);
        }
        // Resume one task at a time, so that other work waits for at most one batch.
        let yielded = self.tasks.iter().find(|(_, task)| task.is_yielded()).map(|(number, _)| *number);
        if let Some(number) = yielded {
            self.resume(&Context { now, core }, number, fx);
        }
        self.expire_tasks(now, core, fx);
    }

    /// Call after the metadata view changed.
    pub fn poll(&mut self, now: Now, core: &BrokerContext, fx: &mut Effects<AdminEffect>) {
        self.peers.poll(core).into_iter().for_each(|effect| fx.push(effect));
        let visible: Vec<u64> = self.tasks.iter().filter(|(_, task)| task.is_visible(core)).map(|(n, _)| *n).collect();
        for number in visible {
            self.finish_wait(&Context { now, core }, number, fx);
        }
        self.expire_tasks(now, core, fx);
    }

    /// Number of requests without a response yet.
    pub fn pending(&self) -> usize {
        self.tasks.len()
    }

    fn next_number(&mut self) -> u64 {
        self.last_number += 1;
        self.last_number
    }

    /// Sends the response and, for a change, its audit event.
    fn reply(&mut self, id: HttpId, mut response: HttpResponse, fx: &mut Effects<AdminEffect>) {
        if id == sampling::SAMPLER {
            return;
        }
        if id == own_stop::OWN_STOP {
            return self.own_stop.handle_result(&response, fx);
        }
        if let Some(to) = self.peer_views.remove(&id) {
            return fx.push(AdminEffect::PeerResponse { to, content: Bytes::copy_from_slice(response.body.whole()) });
        }
        if let Some(error) = self.if_not_found.remove(&id)
            && response.status == 404
        {
            response = error.into();
        }
        self.targets.remove(&id);
        self.limiter.release(id);
        self.growing.remove(&id);
        let audit = self.changes.remove(&id).and_then(|event| audit::with_outcome(event, &response));
        audit.into_iter().for_each(|event| fx.push(AdminEffect::Audit(event)));
        self.warnings.finish(id, &mut response).into_iter().for_each(|text| fx.push(AdminEffect::Warn { text }));
        self.listeners.finish(id, &mut response);
        fx.push(AdminEffect::Reply { id, response });
    }

    /// Runs a request until it responds or has to wait.
    fn advance(&mut self, context: &Context<'_>, number: u64, http: HttpId, next: Next, fx: &mut Effects<AdminEffect>) {
        let now = context.now.mono;
        match next.unwrap_or_else(|error| Step::Reply(error.into())) {
            Step::Reply(response) => self.reply(http, response, fx),
            Step::NoRedirect(step) => {
                self.targets.remove(&http);
                self.advance(context, number, http, Ok(*step), fx);
            }
            Step::Redispatch(request) => self.dispatch(context, http, *request, AuthnWait::Done, fx),
            Step::AwaitAuthentication { command, request } => {
                let id = AdminId(self.await_response(now, number, http, State::Authentication { request }).seq);
                fx.push(AdminEffect::Broker { id, command: *command });
            }
            Step::Meta { request, then } => self.send_meta(context, number, http, (request, then), fx),
            Step::Store { request, then } => {
                let id = self.await_response(now, number, http, State::Store { then });
                fx.push(AdminEffect::Store { id, request });
            }
            Step::Broker { commands, then, search } if forwarding::may_be_remote(context.core, &commands) => {
                self.route_commands(context, number, http, (commands, then, search), fx);
            }
            Step::Broker { commands, then, .. } => self.send_all(context, number, http, (commands, then, None), fx),
            Step::BestEffort { commands, time, then } => {
                self.send_all(context, number, http, (commands, then, Some(time)), fx);
            }
            Step::Job { namespace, prepare } => {
                self.tasks.insert(number, Task { http, deadline: now + TASK_TIME_MAX, state: State::Job });
                self.jobs.push(number, namespace, prepare);
                self.start_jobs(context, fx);
            }
            Step::Read(work) => {
                let owner = self.options.owner;
                self.tasks.insert(number, Task { http, deadline: now + TASK_TIME_MAX, state: State::Job });
                fx.push(AdminEffect::Read(ReadJob::new(move |data| Job::new(owner, number, move || work(&*data)))));
            }
            Step::Yield { .. } if !self.may_yield(http) => {
                let error = ApiError::new(503, "too many large requests are in progress: try again in a moment");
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
            Step::History { new, then } => {
                self.history = new.unwrap_or_else(|| Arc::clone(&self.history));
                self.advance(context, number, http, then(context, Arc::clone(&self.history)), fx);
            }
            Step::Wait { until, deadline, then } => {
                let deadline = deadline.unwrap_or(now + VISIBLE_TIME_MAX);
                let task = Task { http, deadline, state: State::Wait { until, then } };
                let visible = task.is_visible(context.core); // I4
                self.tasks.insert(number, task);
                if visible {
                    self.finish_wait(context, number, fx);
                }
            }
        }
    }

    fn send_meta(
        &mut self,
        context: &Context<'_>,
        number: u64,
        http: HttpId,
        (request, then): (MetaRequest, Then<MetaResponse>),
        fx: &mut Effects<AdminEffect>,
    ) {
        let now = context.now.mono;
        let core = context.core;
        let writes = match &request {
            MetaRequest::Txn { writes, .. } if self.growing.contains(&http) => writes.as_slice(),
            _ => &[],
        };
        match core.metadata_memory.reserve(now, writes, &core.accounts) {
            Ok(reserved) => {
                let id = self.await_response(now, number, http, State::Meta { then, reserved });
                fx.push(AdminEffect::Meta { id, request });
            }
            Err(refusal) => self.reply(http, ApiError::from(AdminFailure::from(refusal)).into(), fx),
        }
    }

    /// Stores a task that waits for one response, and returns the id for its request.
    fn await_response(&mut self, now: Mono, number: u64, http: HttpId, state: State) -> RequestId {
        let seq = self.next_number();
        self.in_flight.insert(seq, (number, 0));
        self.tasks.insert(number, Task { http, deadline: now + TASK_TIME_MAX, state });
        RequestId::new(self.options.owner, seq)
    }

    fn finish_wait(&mut self, context: &Context<'_>, number: u64, fx: &mut Effects<AdminEffect>) {
        if let Some(Task { http, state: State::Wait { then, .. }, .. }) = self.tasks.remove(&number) {
            let next = then(context, ());
            self.advance(context, number, http, next, fx);
        }
    }

    /// Times out tasks that are past their deadline (I1).
    fn expire_tasks(&mut self, now: Now, core: &BrokerContext, fx: &mut Effects<AdminEffect>) {
        let is_late = |task: &Task| task.deadline <= now.mono && !task.is_yielded();
        let late: Vec<u64> = self.tasks.iter().filter(|(_, task)| is_late(task)).map(|(n, _)| *n).collect();
        for number in late {
            self.time_out(&Context { now, core }, number, fx);
        }
        if !self.in_flight.is_empty() {
            let tasks = &self.tasks;
            self.in_flight.retain(|_, (task, _)| tasks.contains_key(task));
        }
    }
}
