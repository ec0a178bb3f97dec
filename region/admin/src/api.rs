//! The machine: requests in, answers out, everything between kept in one bounded table.
//!
//! **States**  A request is answered at once or becomes a task; a task waits for the metadata, for broker commands, or for
//! the directory to show what was committed.
//!
//! **Invariants**
//! - I1  each request gets exactly one answer: a task that heard nothing for [`TASK_TIME_MAX`] is answered 503.
//! - I2  nothing is done for a request before `access` has allowed it.
//! - I3  at most [`TASKS_MAX`] tasks exist, each with at most [`COMMANDS_AT_ONCE`] broker commands under way.
//! - I4  a write is answered only after it is committed, and once a read here shows it or [`VISIBLE_TIME_MAX`] has passed.
//!
//! **Not here**  Sockets and HTTP syntax (`server`); which path does what (`routes`); what other nodes do of it (`elsewhere`).
//!
//! **Tests**  `tests/`: every endpoint through a broker and a metadata model.

mod commands;

use crate::access::{self, Keys};
use crate::answer::Refusal;
use crate::asks::{Asker, Asks};
use crate::console::snapshot::Snapshot;
use crate::elsewhere;
use crate::places::Places;
use crate::step::{Context, Next, Step, Then, Until};
use crate::warnings::WarningLog;
use crate::{HttpId, HttpRequest, HttpResponse, Scheme, deed};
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
const COMMANDS_AT_ONCE: usize = 64;
/// Requests of one tenant, or of the super users, that let others have their turn: each holds what it has gathered.
const RESTING_MAX: u64 = 4;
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
    Ask {
        to: NodeId,
        id: u64,
        content: Bytes,
    },
    Answer {
        to: Asker,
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
    asked: BTreeMap<u64, (u64, usize)>,
    last_number: u64,
    asks: Asks,
    places: Places,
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
    Rest {
        then: Then<()>,
    },
    /// The same, beside those that [`RESTING_MAX`] counts.
    Queue {
        then: Then<()>,
    },
}

impl fmt::Debug for AdminApi {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("AdminApi").field("tasks", &self.tasks.len()).field("asked", &self.asked.len()).finish()
    }
}

impl AdminApi {
    pub fn new(options: AdminOptions) -> Self {
        Self {
            options,
            tasks: BTreeMap::new(),
            asked: BTreeMap::new(),
            last_number: 0,
            asks: Asks::default(),
            places: Places::new(),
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
        self.give_up_late(now, broker, fx);
        let context = Context { now, broker };
        if broker.core().cluster.view().is_some() {
            let query = if request.query.is_empty() { String::new() } else { format!("?{}", request.query) };
            self.targets.insert(id, (request.scheme, format!("{}{query}", request.path)));
        }
        self.enter(&context, id, request, Keys::Fetchable, fx);
    }

    /// Whether the request's tenant has room for one more request that holds gathered data.
    fn may_rest(&self, http: HttpId) -> bool {
        let mut budget = broker::budget::TenantBudget::new(RESTING_MAX);
        for task in self.tasks.values().filter(|task| task.holds_much()) {
            budget.take(&self.places.tenant_of(task.http), 1);
        }
        budget.has_room(&self.places.tenant_of(http), 1)
    }

    /// Lets a request in, or says why not.
    fn enter(
        &mut self,
        context: &Context<'_>,
        id: HttpId,
        request: HttpRequest,
        keys: Keys,
        fx: &mut Effects<AdminEffect>,
    ) {
        let mut told = None;
        let next = if self.tasks.len() >= TASKS_MAX {
            let reason = format!("{TASKS_MAX} admin requests are under way: try again in a moment"); // I3
            Err(Refusal::new(503, reason))
        } else {
            let (place, warnings) = ((&mut self.places, id), self.warnings.begin(id, &request.path));
            access::enter(context, request, self.options.metrics_roles.as_ref(), keys, place, warnings, &mut told) // I2
        };
        match told {
            Some(event) if event.kind == AuditKind::Change => {
                self.changes.insert(id, event);
            }
            Some(event) => fx.push(AdminEffect::Audit(event)),
            None => (),
        }
        let number = self.next_number();
        self.go_on(context, number, id, next, fx);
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
        let Some((number, _)) = self.asked.remove(&id.seq) else { return };
        let Some(Task { http, state: State::Meta { then }, .. }) = self.tasks.remove(&number) else { return };
        let context = Context { now, broker };
        let next = then(&context, response);
        self.go_on(&context, number, http, next, fx);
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
        match self.asks.replied(id.0, &reply, broker) {
            Some(effect) => fx.push(effect),
            None => self.take_reply(now, id.0, reply, 0, broker, fx),
        }
    }

    /// The keys of an issuer came, or could not be had: the request is looked at again.
    fn end_keys(&mut self, context: &Context<'_>, number: u64, reply: AdminReply, fx: &mut Effects<AdminEffect>) {
        let Some(Task { http, state: State::Keys { request }, .. }) = self.tasks.remove(&number) else { return };
        match reply {
            AdminReply::Failed(failure) => self.go_on(context, number, http, Err(failure.into()), fx),
            _ => self.enter(context, http, *request, Keys::Fetched, fx),
        }
    }

    /// Another node asks for something that an operator wants of a topic here.
    pub fn handle_ask(
        &mut self,
        now: Now,
        asker: Asker,
        content: &Bytes,
        broker: &Broker,
        fx: &mut Effects<AdminEffect>,
    ) {
        let number = self.next_number();
        self.asks.take(now, number, asker, content, broker).into_iter().for_each(|effect| fx.push(effect));
    }

    /// Another node answers.
    pub fn handle_answer(
        &mut self,
        now: Now,
        from: NodeId,
        id: u64,
        content: &Bytes,
        broker: &Broker,
        fx: &mut Effects<AdminEffect>,
    ) {
        if let Some(reply) = self.asks.answered(from, id, content) {
            self.take_reply(now, id, reply, content.len(), broker, fx);
        }
    }

    /// What another node was to be asked could not be sent.
    pub fn handle_unsent(&mut self, now: Now, to: NodeId, id: u64, broker: &Broker, fx: &mut Effects<AdminEffect>) {
        if let Some(reply) = self.asks.unsent(to, id, broker) {
            self.take_reply(now, id, reply, 0, broker, fx);
        }
    }

    /// Another node is lost.
    pub fn handle_node_down(&mut self, now: Now, node: NodeId, broker: &Broker, fx: &mut Effects<AdminEffect>) {
        for (id, reply) in self.asks.lost(node, broker) {
            self.take_reply(now, id, reply, 0, broker, fx);
        }
    }

    /// When something has waited too long: a request, another node, or this one for another.
    pub fn next_deadline(&self) -> Option<Mono> {
        earliest(self.asks.next_deadline(), self.tasks.values().map(|task| task.deadline).min())
    }

    pub fn on_deadline(&mut self, now: Now, broker: &Broker, fx: &mut Effects<AdminEffect>) {
        self.asks.overdue(now).into_iter().for_each(|effect| fx.push(effect));
        for (id, reply) in self.asks.late(now, broker) {
            self.take_reply(now, id, reply, 0, broker, fx);
        }
        // One of them at a time: its portion of work is as long as others may have to wait.
        let resting = self.tasks.iter().find(|(_, task)| task.rests()).map(|(number, _)| *number);
        if let Some(number) = resting
            && let Some(Task { http, state: State::Rest { then } | State::Queue { then }, .. }) =
                self.tasks.remove(&number)
        {
            let context = Context { now, broker };
            let next = then(&context, ());
            self.go_on(&context, number, http, next, fx);
        }
        self.give_up_late(now, broker, fx);
    }

    /// The metadata view changed.
    pub fn poll(&mut self, now: Now, broker: &Broker, fx: &mut Effects<AdminEffect>) {
        self.asks.poll(broker).into_iter().for_each(|effect| fx.push(effect));
        let shown: Vec<u64> = self.tasks.iter().filter(|(_, task)| task.is_shown(broker)).map(|(n, _)| *n).collect();
        for number in shown {
            self.end_wait(&Context { now, broker }, number, fx);
        }
        self.give_up_late(now, broker, fx);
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
        self.places.give_back(id);
        let told = self.changes.remove(&id).and_then(|event| deed::answered(event, &response));
        told.into_iter().for_each(|event| fx.push(AdminEffect::Audit(event)));
        self.warnings.finish(id, &mut response).into_iter().for_each(|text| fx.push(AdminEffect::Warn { text }));
        fx.push(AdminEffect::Reply { id, response });
    }

    /// Does the next step of a request, as far as it goes without anybody's answer.
    fn go_on(&mut self, context: &Context<'_>, number: u64, http: HttpId, next: Next, fx: &mut Effects<AdminEffect>) {
        let step = match next {
            Ok(step) => step,
            Err(refusal) => Step::Reply(refusal.into()),
        };
        let now = context.now.mono;
        match step {
            Step::Reply(response) => self.reply(http, response, fx),
            Step::Here(step) => {
                self.targets.remove(&http);
                self.go_on(context, number, http, Ok(*step), fx);
            }
            Step::Again(request) => self.enter(context, http, *request, Keys::Fetched, fx),
            Step::Keys { issuer, request } => {
                let asked = self.next_number();
                self.asked.insert(asked, (number, 0));
                self.tasks.insert(number, Task { http, deadline: now + TASK_TIME_MAX, state: State::Keys { request } });
                fx.push(AdminEffect::Broker { id: AdminId(asked), command: AdminCommand::FetchKeys { issuer } });
            }
            Step::Meta { request, then } => {
                let seq = self.next_number();
                self.asked.insert(seq, (number, 0));
                self.tasks.insert(number, Task { http, deadline: now + TASK_TIME_MAX, state: State::Meta { then } });
                fx.push(AdminEffect::Meta { id: RequestId::new(self.options.owner, seq), request });
            }
            Step::Broker { commands, then, search } if elsewhere::concerns_others(context.broker, &commands) => {
                self.go_out(context, number, http, (commands, then, search), fx);
            }
            Step::Broker { commands, then, .. } => self.begin(context, number, http, commands, then, fx),
            Step::Rest { .. } if !self.may_rest(http) => {
                let refusal = Refusal::new(503, "others are asking for as much: try again in a moment");
                self.reply(http, refusal.into(), fx);
            }
            Step::Rest { then } => {
                self.tasks.insert(number, Task { http, deadline: now, state: State::Rest { then } });
            }
            Step::Queue { then } => {
                self.tasks.insert(number, Task { http, deadline: now, state: State::Queue { then } });
            }
            Step::Snapshot { new, then } => {
                let kept = self.snapshot.clone();
                self.snapshot = new.or_else(|| kept.clone());
                self.go_on(context, number, http, then(context, kept), fx);
            }
            Step::Wait { until, then } => {
                let task = Task { http, deadline: now + VISIBLE_TIME_MAX, state: State::Wait { until, then } };
                let shown = task.is_shown(context.broker); // I4
                self.tasks.insert(number, task);
                if shown {
                    self.end_wait(context, number, fx);
                }
            }
        }
    }

    fn end_wait(&mut self, context: &Context<'_>, number: u64, fx: &mut Effects<AdminEffect>) {
        if let Some(Task { http, state: State::Wait { then, .. }, .. }) = self.tasks.remove(&number) {
            let next = then(context, ());
            self.go_on(context, number, http, next, fx);
        }
    }

    /// Ends what waits for too long (I1).
    fn give_up_late(&mut self, now: Now, broker: &Broker, fx: &mut Effects<AdminEffect>) {
        let is_late = |task: &Task| task.deadline <= now.mono && !task.rests();
        let late: Vec<u64> = self.tasks.iter().filter(|(_, task)| is_late(task)).map(|(n, _)| *n).collect();
        for number in late {
            self.end_wait(&Context { now, broker }, number, fx);
            if self.tasks.get(&number).is_some_and(|task| task.deadline <= now.mono)
                && let Some(task) = self.tasks.remove(&number)
            {
                let reason = "no answer came in time and the outcome is not known: look before trying again";
                self.reply(task.http, Refusal::new(503, reason).into(), fx);
            }
        }
        if !self.asked.is_empty() {
            let tasks = &self.tasks;
            self.asked.retain(|_, (task, _)| tasks.contains_key(task));
        }
    }
}

impl Task {
    fn rests(&self) -> bool {
        matches!(self.state, State::Rest { .. } | State::Queue { .. })
    }

    fn holds_much(&self) -> bool {
        matches!(self.state, State::Rest { .. })
    }

    fn is_shown(&self, broker: &Broker) -> bool {
        matches!(&self.state, State::Wait { until, .. } if until(broker))
    }
}
