//! A topic's transactions after a failover (ADR 0065): its transaction logs redo their commits, and it aborts the rest.
//!
//! **States**  Redoing (until every log is complete) → Aborting (until the log has answered for each transaction that stays
//! open) → done.
//!
//! **Invariants**
//! - I1  until it is done, the topic delivers nothing to subscriptions, gives no offsets to groups, takes no other message of a
//!   coordinator, and sends its standbys no progress.
//! - I2  a log hears that parts are stored only when their transactions have durably ended.
//! - I3  the last write marks the failover as recovered. Until that is durable, each new owner and each new primary begins again.
//! - I4  it is not done while a transaction that its log has aborted hides entries. The old primary may have shown them.
//!
//! **Tests**  `region/broker/src/topic_tests/copies/transactions.rs` and `region/broker/src/topic_tests/auto_failover/transactions.rs`.

use crate::TopicEnv;
use crate::data_path::DataPath;
use crate::group_host::GroupHost;
use crate::log::TopicLog;
use api::txn::{Outcome, Signal, TxnMessage};
use api::txn_log::{self, Committed, LogSignal, Pass};
use base::{Mono, NamespaceName, Position, Tenure, TopicName, TxnId, earliest};
use context::BrokerContext;
use context::outbox::TopicEvent;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Every topic of a namespace asks, so the pauses grow.
const ASK_INTERVAL_MIN: Duration = Duration::from_millis(20);
const ASK_INTERVAL_MAX: Duration = Duration::from_secs(1);
const RESOLVE_INTERVAL: Duration = Duration::from_millis(100);
/// A longer wait is logged.
const STALL_TIME: Duration = Duration::from_secs(30);

/// Asks the transaction logs of a topic until each has completed a pass.
#[derive(Debug)]
pub(crate) struct AwaitedLogs {
    pass: Pass,
    logs: BTreeSet<NamespaceName>,
    since: Mono,
    ask_at: Mono,
    is_reported: bool,
}

impl AwaitedLogs {
    pub(crate) fn new(pass: Pass, log: &TopicLog, now: Mono, core: &BrokerContext) -> Self {
        let used = txn::participant::other_logs(log.ledger()).chain([log.name().namespace().clone()]);
        let logs = used.filter(|namespace| has_txn_log(namespace, core)).collect();
        Self { pass, logs, since: now, ask_at: now, is_reported: false }
    }

    pub(crate) fn is_done(&self) -> bool {
        self.logs.is_empty()
    }

    pub(crate) fn handle_complete(&mut self, from: &NamespaceName, pass: Pass) {
        if pass == self.pass {
            self.logs.remove(from);
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.logs.first().map(|_| self.ask_at)
    }

    pub(crate) fn ask_if_due(&mut self, topic: &TopicName, env: &mut TopicEnv<'_>) {
        let now = env.now.mono;
        let Some(first) = self.logs.first().filter(|_| self.ask_at <= now) else { return };
        let waited = now.since(self.since);
        self.ask_at = now + waited.clamp(ASK_INTERVAL_MIN, ASK_INTERVAL_MAX);
        for log in &self.logs {
            send(topic, log, LogSignal::Await(self.pass), env);
        }
        if waited >= STALL_TIME && !std::mem::replace(&mut self.is_reported, true) {
            env.out.alarm(format!(
                "{topic} has waited {} s after a failover for the transaction log of namespace {first}; `meridian doctor` tells \
                 whether one of its topics is unavailable",
                STALL_TIME.as_secs()
            ));
        }
    }
}

/// The last parts of one log.
#[derive(Debug)]
struct Batch {
    last: Position,
    /// The request that gets its response once they are stored (I2).
    unconfirmed: Option<(Pass, Position)>,
}

#[derive(Debug)]
struct State {
    failover: Tenure,
    is_lossy: bool,
    awaited: AwaitedLogs,
    batches: BTreeMap<NamespaceName, Batch>,
    is_aborting: bool,
    /// The transactions that stay open unless their log has aborted them (I4).
    unresolved: BTreeSet<TxnId>,
    resolve_at: Mono,
}

#[derive(Debug, Default)]
pub(crate) struct Recovery(Option<Box<State>>);

/// The failover that a primary's topic has yet to recover from, and whether one since the last recovery was lossy.
pub(crate) fn unrecovered_failover(log: &TopicLog, core: &BrokerContext) -> Option<(Tenure, bool)> {
    let copies = core.log_copies(log.name().namespace()).filter(|_| log.is_copy_primary())?;
    let recovered = log.recovered_failover();
    (recovered < copies.failover).then_some((copies.failover, recovered < copies.lossy_failover))
}

impl Recovery {
    /// Called when the topic is ready.
    pub(crate) fn begin((failover, is_lossy): (Tenure, bool), path: &mut DataPath, env: &mut TopicEnv<'_>) -> Self {
        if path.log.txns().as_used().is_some() {
            path.log.participant().begin_redo();
        }
        path.log.set_awaits_commits(true); // I1
        path.apply_primary(env);
        let awaited = AwaitedLogs::new(Pass::Redo(failover), &path.log, env.now.mono, env.core);
        let state = State {
            failover,
            is_lossy,
            awaited,
            batches: BTreeMap::new(),
            is_aborting: false,
            unresolved: BTreeSet::new(),
            resolve_at: env.now.mono,
        };
        Self(Some(Box::new(state)))
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        let state = self.0.as_ref()?;
        earliest(state.awaited.next_deadline(), state.unresolved.first().map(|_| state.resolve_at))
    }

    pub(crate) fn handle_not_aborted(&mut self, txn: TxnId) {
        if let Some(state) = &mut self.0 {
            state.unresolved.remove(&txn);
        }
    }

    pub(crate) fn handle_aborted(&mut self, txn: TxnId, log: &mut TopicLog) {
        if self.0.as_mut().is_some_and(|state| state.unresolved.remove(&txn)) {
            log.participant().end(txn, Outcome::Abort);
        }
    }

    pub(crate) fn handle_complete(&mut self, from: &NamespaceName, pass: Pass) {
        self.0.iter_mut().for_each(|state| state.awaited.handle_complete(from, pass));
    }

    /// A request that gets no response is repeated.
    pub(crate) fn handle_parts(
        &mut self,
        (from, failover, last): (NamespaceName, Tenure, Position),
        parts: &[Committed],
        log: &mut TopicLog,
        groups: &mut GroupHost,
        env: &mut TopicEnv<'_>,
    ) {
        let pass = Pass::Redo(failover);
        let Some(state) = &mut self.0 else {
            // A topic whose node has not heard of the failover yet needs the parts later.
            if log.copy_role().is_none() || (log.is_copy_primary() && log.recovered_failover() >= failover) {
                send(log.name(), &from, LogSignal::Stored(pass, last), env);
            }
            return;
        };
        if groups.is_loading() {
            return;
        }

        let batch = state.batches.entry(from).or_insert(Batch { last: Position::EARLIEST, unconfirmed: None });
        batch.unconfirmed = Some((pass, last));
        if last <= batch.last || state.is_aborting {
            return;
        }
        batch.last = last;
        for committed in parts {
            let is_lacking = log.redo(committed, env.now);
            if is_lacking {
                groups.restore_offsets(committed);
                end(committed.txn, Outcome::Commit, log, groups, env);
            }
        }
        env.out.work.add(parts.len() as u64);
    }

    /// Called whenever the log has no effects left. Returns false if the topic must be aborted.
    pub(crate) fn settle(&mut self, path: &mut DataPath, groups: &mut GroupHost, env: &mut TopicEnv<'_>) -> bool {
        let Some(state) = &mut self.0 else { return true };
        let log = &mut path.log;
        state.awaited.ask_if_due(log.name(), env);
        if !is_settled(log, groups) {
            return true;
        }
        for (from, batch) in &mut state.batches {
            if let Some((pass, last)) = batch.unconfirmed.take() {
                send(log.name(), from, LogSignal::Stored(pass, last), env); // I2
            }
        }
        if !state.awaited.is_done() {
            return true;
        }

        if !std::mem::replace(&mut state.is_aborting, true) {
            state.abort_rest(log, groups, env);
        }
        if !state.unresolved.is_empty() {
            state.resolve_if_due(log, env); // I4
            return true;
        }
        if !is_settled(log, groups) {
            return true;
        }
        let is_written = log.mark_recovered(state.failover, env.now); // I3
        self.0 = None;
        log.set_awaits_commits(false);
        path.apply_primary(env);
        is_written
    }
}

impl State {
    fn abort_rest(&mut self, log: &mut TopicLog, groups: &mut GroupHost, env: &TopicEnv<'_>) {
        // The log of the groups may be ahead of its progress, which then lacks the registration of pending offsets.
        let mut aborted: BTreeSet<TxnId> = groups.pending_txns().into_iter().collect();
        if let Some(txns) = log.txns().as_used() {
            match self.is_lossy {
                true => aborted.extend(txns.open()),
                false => aborted.extend(txns.unable_to_continue(log.name().namespace())),
            }
            if has_txn_log(log.name().namespace(), env.core) {
                self.unresolved = txns.open().filter(|txn| !aborted.contains(txn) && txns.has_entries(*txn)).collect();
            }
            log.finish_redo();
        }
        for txn in aborted {
            end(txn, Outcome::Abort, log, groups, env);
        }
    }

    fn resolve_if_due(&mut self, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        if self.resolve_at <= env.now.mono {
            self.resolve_at = env.now.mono + RESOLVE_INTERVAL;
            self.unresolved.iter().for_each(|txn| super::send(*txn, Signal::Resolve, log, env));
        }
    }
}

fn has_txn_log(namespace: &NamespaceName, core: &BrokerContext) -> bool {
    txn_log::topic(namespace).is_some_and(|log| core.directory.has_topic(&log))
}

fn is_settled(log: &TopicLog, groups: &GroupHost) -> bool {
    log.txns().is_settled() && groups.has_ended_txns()
}

fn end(txn: TxnId, outcome: Outcome, log: &mut TopicLog, groups: &mut GroupHost, env: &TopicEnv<'_>) {
    if log.name().is_group_coordinator() {
        groups.end_txn(txn, outcome, log, env);
    } else {
        log.participant().end(txn, outcome);
    }
}

/// Sends a message of a pass, which is about no single transaction.
pub(crate) fn send(topic: &TopicName, log: &NamespaceName, signal: LogSignal, env: &mut TopicEnv<'_>) {
    let message =
        TxnMessage { txn: TxnId::default(), topic: topic.clone(), log: Some(log.clone()), signal: signal.into() };
    env.out.notify(TopicEvent::Txn(Box::new(message)));
}
