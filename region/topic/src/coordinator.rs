//! Runs a transaction coordinator in its system topic: loads its table, passes requests to it, and executes its effects.
//!
//! The topic is one of a region's coordinators, or the transaction log of a namespace. A standby's copy of that runs none.
//!
//! **States**  Loading (requests wait) → Running; or Corrupt (requests fail).
//!
//! A producer's request also waits while the row of its transactional id is read from the log.

use crate::call::reply::{fail, reply};
use crate::call::txn::{Action, CoordinatorCall, respond, respond_moved, respond_to_producer};
use crate::data_path::DataPath;
use crate::log::TopicLog;
use crate::log::requests;
use crate::log::requests::{Completion, ReadResult};
use crate::table_log::{Pager, TableLoad, TableWriter};
use crate::{TopicEnv, WAITERS_MAX};
use api::admin_command::{AdminReply, FailureKind};
use api::event::ErrorCode;
use api::io::AdminId;
use api::producer_txn::{ProducerCall, ProducerOp, ProducerReply};
use api::txn::{CoordinatorOp, CoordinatorStats, Outcome, Signal, TxnMessage};
use base::{Mono, Now, Position, TxnId};
use context::broker_context::LOG_FULL;
use context::outbox::TopicEvent;
use managed::ReadId;
use std::time::Duration;
use table::{CorruptEntry, Table};
use tenancy::accounts::{Account, Charge, MemoryKind};
use txn::coordinator::{Call, Coordinator, Effect, OwnLog, PAGED_KIND, Producers, Requester};

/// Transactions in one reply to an admin request.
const LISTED_MAX: u32 = 1_000;
/// The memory for transactional ids that have changed: about 40,000 of them.
const BUDGET_BYTES: usize = 16 << 20;

/// A request or message for the coordinator.
#[derive(Debug)]
pub(crate) enum CoordinatorInput {
    Call(Box<CoordinatorCall>),
    Message(TxnMessage),
    Admin(AdminId, CoordinatorOp),
}

#[derive(Debug)]
struct Running {
    coordinator: Coordinator,
    producers: Producers,
    writer: TableWriter,
    pager: Pager,
    /// The requests that wait for pages, in the order of their arrival.
    waiting: Vec<(TxnId, Box<ProducerCall>)>,
    /// The table of a transaction log is charged to its tenant.
    memory: Charge,
    confirm_at: Option<Mono>,
}

impl Running {
    fn handle_producer(&mut self, txn: TxnId, call: Box<ProducerCall>, env: &mut TopicEnv<'_>) {
        let Self { coordinator, producers, waiting, .. } = self;
        // It must not overtake a request whose page has just arrived.
        if coordinator.table_mut().is_round_due() && !waiting.is_empty() {
            return waiting.push((txn, call));
        }
        let deleted_up_to = env.core.deleted_up_to(&call.namespace);
        match producers.fetch(&call, coordinator, deleted_up_to, env.now) {
            Ok(true) => (),
            Ok(false) if waiting.len() < Pager::WAITERS_MAX => return waiting.push((txn, call)),
            Ok(false) => {
                let error =
                    (ErrorCode::TooMany, "many requests wait for their transactional ids: try again".to_owned());
                return respond_to_producer(call.reply_to, txn, Err(error), env.out);
            }
            Err(error) => return respond_to_producer(call.reply_to, txn, Err(error), env.out),
        }

        let has_log = env.core.txn_log_of(&call.namespace).is_some();
        if let Some(message) = producers.pass_on(&call, has_log, coordinator, env.now) {
            return env.out.notify(TopicEvent::Txn(Box::new(message)));
        }
        let outcome = match call.op {
            ProducerOp::Init { .. } | ProducerOp::Add { .. } if env.core.is_log_full() => {
                Some(Err((ErrorCode::Storage, LOG_FULL.to_owned())))
            }
            _ => producers.handle(&call, coordinator, deleted_up_to, env.now),
        };
        if let Some(Ok(ProducerReply::Ids(ids) | ProducerReply::Listed { ids, .. })) = &outcome {
            env.out.work.add(ids.len() as u64);
        }
        outcome.into_iter().for_each(|outcome| respond_to_producer(call.reply_to, txn, outcome, env.out));
    }

    /// Continues what has waited for pages.
    fn resume(&mut self, env: &mut TopicEnv<'_>) {
        let is_new_round = self.coordinator.table_mut().begin_round();
        if is_new_round {
            for (txn, call) in std::mem::take(&mut self.waiting) {
                self.handle_producer(txn, call, env);
            }
        }
        if let Some(reason) = self.pager.take_failure() {
            self.fail_waiting(&reason, env);
        }
        let core = env.core;
        self.producers.sweep(&mut self.coordinator, is_new_round, &|namespace| core.deleted_up_to(namespace), env.now);
    }

    fn fail_waiting(&mut self, reason: &str, env: &mut TopicEnv<'_>) {
        for (txn, call) in self.waiting.drain(..) {
            respond_to_producer(call.reply_to, txn, Err((ErrorCode::CoordinatorNotFound, reason.to_owned())), env.out);
        }
    }
}

#[derive(Debug)]
enum State {
    Loading { id: u64, load: Box<TableLoad>, waiting: Vec<CoordinatorInput> },
    Running(Box<Running>),
    Corrupt(String),
}

/// Empty in every topic but a coordinator's.
#[derive(Debug, Default)]
pub struct CoordinatorHost(Option<Box<State>>);

impl CoordinatorHost {
    pub(crate) fn is_hosted(&self) -> bool {
        self.0.is_some()
    }

    pub(crate) fn running(&self) -> Option<&Coordinator> {
        match self.0.as_deref()? {
            State::Running(running) => Some(&running.coordinator),
            State::Loading { .. } | State::Corrupt(_) => None,
        }
    }

    fn running_mut(&mut self) -> Option<&mut Running> {
        match self.0.as_deref_mut()? {
            State::Running(running) => Some(running),
            State::Loading { .. } | State::Corrupt(_) => None,
        }
    }

    pub(crate) fn is_writing(&self) -> bool {
        matches!(self.0.as_deref(), Some(State::Running(running)) if running.writer.is_writing())
    }

    pub fn stats(&self, now: Now) -> Option<CoordinatorStats> {
        Some(self.running()?.stats(now))
    }

    /// Aborts the Kafka transactions of a namespace whose producers have left. They would hold back its replication.
    pub fn abort_open(&mut self, namespace: &base::NamespaceName) {
        if let Some(running) = self.running_mut() {
            Producers::abort_open(namespace, &mut running.coordinator);
        }
    }

    /// As [`Producers::mark_deleted`]. A coordinator that is loading checks all namespaces afterwards.
    pub fn mark_deleted(&mut self, namespace: &base::NamespaceName, revision: u64, env: &TopicEnv<'_>) {
        if let Some(Running { coordinator, producers, .. }) = self.running_mut() {
            producers.mark_deleted(namespace, revision, env.now.mono);
            if env.core.directory.namespace(namespace).is_none() {
                coordinator.abort_orphans(namespace, |other| env.core.directory.namespace(other).is_some(), env.now);
            }
        }
    }

    pub(crate) fn open(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        let loading = |id| {
            Box::new(State::Loading {
                id,
                load: Box::new(TableLoad::new(requests::Requester::TxnCoordinator, Some(PAGED_KIND), env)),
                waiting: Vec::new(),
            })
        };
        let is_own_log = path.log.name().is_txn_log() && !path.log.is_copy_standby();
        let id = if is_own_log { Some(api::txn_log::COORDINATOR) } else { api::txn::coordinator_of(path.log.name()) };
        self.0 = id.map(loading);
    }

    pub(crate) fn handle(&mut self, input: CoordinatorInput, env: &mut TopicEnv<'_>) {
        match (self.0.as_deref_mut(), input) {
            (Some(State::Running(running)), input) => match input {
                CoordinatorInput::Message(TxnMessage { txn, signal: Signal::Request(call), .. }) => {
                    running.handle_producer(txn, call, env);
                }
                CoordinatorInput::Call(call) => handle_call(&mut running.coordinator, *call, env),
                CoordinatorInput::Message(message) => running.coordinator.handle_message(message, env.now),
                CoordinatorInput::Admin(id, op) => handle_admin(&mut running.coordinator, id, &op, env),
            },
            (Some(State::Loading { waiting, .. }), input) if waiting.len() < WAITERS_MAX => waiting.push(input),
            (Some(State::Corrupt(reason)), CoordinatorInput::Call(call)) => {
                respond(call.call.requester, call.txn, Err((ErrorCode::Storage, reason.clone())), env.out);
            }
            (Some(State::Corrupt(reason)), input) => reject(input, reason, env),
            (Some(State::Loading { .. }), input) => reject(input, "the coordinator is loading; try again", env),
            (None, input) => reject(input, "this topic has no transaction coordinator", env),
        }
    }

    /// Exchanges entries with the log, and executes the coordinator's effects.
    pub(crate) fn settle(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        let Some(running) = self.running_mut() else { return };
        running.resume(env);
        let Running { coordinator, writer, pager, memory, confirm_at, .. } = running;
        if path.log.copy_role().is_some() {
            *confirm_at = writer.confirm_replicated(coordinator.table_mut(), path, env);
        } else {
            writer.confirm(coordinator.table_mut(), &mut path.log, env);
        }
        coordinator.handle_durable(env.now, |namespace| env.core.records_commits(namespace));
        let table = coordinator.table_mut();
        pager.apply_budget(table, env);
        writer.append(table, path, env);
        pager.settle(table, &mut path.log, env);
        memory.set(table.memory_bytes());
        for effect in coordinator.take_effects() {
            match effect {
                Effect::Respond { to, txn, result } => respond(to, txn, result, env.out),
                Effect::Send(message) => env.out.notify(TopicEvent::Txn(Box::new(message))),
                Effect::Alarm(text) => env.out.alarm(text),
            }
        }
    }

    pub(crate) fn handle_persisted(&mut self, position: Position, log: &TopicLog) {
        if let Some(Running { coordinator, writer, .. }) = self.running_mut() {
            writer.handle_persisted(position, coordinator.table_mut(), log);
        }
    }

    pub(crate) fn handle_page(&mut self, done: (ReadId, ReadResult), log: &TopicLog, env: &mut TopicEnv<'_>) {
        if let Some(Running { coordinator, pager, .. }) = self.running_mut() {
            pager.handle_read(done, coordinator.table_mut(), log, env);
        }
    }

    pub(crate) fn complete(&mut self, done: Completion, env: &mut TopicEnv<'_>) {
        if let Some(State::Loading { id, load, .. }) = self.0.as_deref_mut()
            && let Err(error) = load.complete(done, env.now.mono)
        {
            let state = corrupt(*id, error, env);
            self.finish_loading(state, env);
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        match self.0.as_deref()? {
            State::Loading { load, .. } => load.next_deadline(),
            State::Running(running) => {
                let Running { coordinator, producers, pager, confirm_at, .. } = &**running;
                let deadlines =
                    [coordinator.next_deadline(), producers.next_deadline(), pager.next_deadline(), *confirm_at];
                deadlines.into_iter().flatten().min()
            }
            State::Corrupt(_) => None,
        }
    }

    pub(crate) fn on_deadline(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        match self.0.as_deref_mut() {
            Some(State::Loading { id, load, .. }) => {
                let Some(table) = load.advance(&mut path.log, env).transpose() else { return };
                let opened = table.and_then(|table| start(*id, table, &path.log, env));
                let state = opened.unwrap_or_else(|error| corrupt(*id, error, env));
                self.finish_loading(state, env);
            }
            Some(State::Running(running)) => running.coordinator.on_deadline(env.now),
            Some(State::Corrupt(_)) | None => (),
        }
    }

    fn finish_loading(&mut self, state: State, env: &mut TopicEnv<'_>) {
        if let Some(State::Loading { waiting, .. }) = self.0.replace(Box::new(state)).map(|old| *old) {
            waiting.into_iter().for_each(|input| self.handle(input, env));
        }
    }

    /// The topic is gone: the requests that wait must go to the next owner.
    pub(crate) fn end(&mut self, reason: &str, env: &mut TopicEnv<'_>) {
        match self.0.take().map(|state| *state) {
            Some(State::Loading { waiting, .. }) => waiting.into_iter().for_each(|input| reject(input, reason, env)),
            Some(State::Running(mut running)) => {
                running.fail_waiting(reason, env);
                running.coordinator.close().into_iter().for_each(|(to, txn)| respond_moved(to, txn, reason, env.out));
            }
            Some(State::Corrupt(_)) | None => (),
        }
    }
}

fn start(id: u64, table: Table, log: &TopicLog, env: &TopicEnv<'_>) -> Result<State, CorruptEntry> {
    let core = env.core;
    let topic = log.name();
    let mut coordinator = if topic.is_txn_log() {
        let namespace = topic.namespace().clone();
        let former = core.former_copies(&namespace).map(|former| former.copies);
        let copies = core.log_copies(&namespace).or(former).unwrap_or_default();
        Coordinator::open_log(OwnLog { namespace, copies }, core.options.region, table, env.now)?
    } else {
        Coordinator::open(id, core.options.region, table, env.now)?
    };
    let producers = Producers::open(&mut coordinator, core.accounts.clone(), core.known_revision(), env.now)?;
    coordinator.take_over(env.now);
    let mut writer = TableWriter::default();
    if log.is_copy_primary() && coordinator.stats(env.now).unfinished > 0 {
        writer.confirm_replay_again(coordinator.table_mut(), log);
    }
    // All tenants share a region's coordinator, whose memory has a fixed bound.
    let account = if topic.is_txn_log() { core.accounts.of(topic.tenant()) } else { Account::default() };
    let memory = account.charge(MemoryKind::Transactions, 0);
    let pager = Pager::new(requests::Requester::TxnPage, BUDGET_BYTES, account, log);
    let running = Running { coordinator, producers, writer, pager, waiting: Vec::new(), memory, confirm_at: None };
    Ok(State::Running(Box::new(running)))
}

fn corrupt(id: u64, error: CorruptEntry, env: &mut TopicEnv<'_>) -> State {
    let text = format!("transaction coordinator {id} cannot start: {error}; run the newest version on every node");
    env.out.alarm(text.clone());
    State::Corrupt(text)
}

fn reject(input: CoordinatorInput, reason: &str, env: &mut TopicEnv<'_>) {
    match input {
        CoordinatorInput::Call(call) => respond_moved(call.call.requester, call.txn, reason, env.out),
        CoordinatorInput::Admin(id, _) => fail(env.out, id, FailureKind::Unavailable, reason),
        CoordinatorInput::Message(TxnMessage { txn, signal: Signal::Request(call), .. }) => {
            respond_to_producer(call.reply_to, txn, Err((ErrorCode::CoordinatorNotFound, reason.to_owned())), env.out);
        }
        CoordinatorInput::Message(_) => (), // Its sender repeats it.
    }
}

fn handle_call(
    coordinator: &mut Coordinator,
    CoordinatorCall { call, txn, action }: CoordinatorCall,
    env: &mut TopicEnv<'_>,
) {
    let result = match action {
        Action::Connect => Ok(()),
        Action::Begin { .. } if env.core.is_log_full() => Err((ErrorCode::Storage, LOG_FULL.to_owned())),
        Action::Begin { .. } if !env.core.is_format_6_enabled() => {
            Err((ErrorCode::NotAllowed, api::txn::NEEDS_UPGRADE.to_owned()))
        }
        Action::Begin { timeout_ms } => return coordinator.begin(call, timeout_ms, env.now),
        Action::Add(members) => {
            let tenure_of = |namespace: &base::NamespaceName| Some(env.core.log_copies(namespace)?.tenure);
            return coordinator.add(&call, txn, &members, &tenure_of, env.now);
        }
        Action::End(outcome) => return coordinator.end(&call, txn, outcome, env.now),
    };
    respond(call.requester, txn, result, env.out);
}

fn handle_admin(coordinator: &mut Coordinator, id: AdminId, op: &CoordinatorOp, env: &mut TopicEnv<'_>) {
    let requester = Requester::Admin(id);
    match *op {
        CoordinatorOp::Stats => reply(env.out, id, AdminReply::Coordinator(Box::new(coordinator.stats(env.now)))),
        CoordinatorOp::List { older_than_ms, limit } => {
            let found = coordinator.list(Duration::from_millis(older_than_ms), env.now);
            reply(env.out, id, AdminReply::Transactions(found.take(limit.min(LISTED_MAX) as usize).collect()));
        }
        CoordinatorOp::Describe(txn) => match coordinator.describe(txn) {
            Ok(info) => reply(env.out, id, AdminReply::Transactions(vec![info])),
            Err(error) => respond(requester, txn, Err(error), env.out),
        },
        CoordinatorOp::Abort(txn) => {
            coordinator.end(&Call { requester, role: None, is_super_user: true }, txn, Outcome::Abort, env.now);
        }
    }
}
