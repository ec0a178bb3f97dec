//! The topic as a participant in transactions: passes the coordinator's messages to `txn::participant`, applies outcomes to
//! subscriptions, and sends the replies.
//!
//! **Invariants**
//! - I1  nothing after the stable position is trimmed, nor a hidden entry that is still to be copied.
//! - I2  with synchronous geo durability, a commit is confirmed once other regions have the log up to the stable position. It
//!   cannot wait for more, because other open transactions may wait for this one. Under an automatic failover it waits for its own
//!   entries too: that ends, at the latest, when the voters bar the standby.
//! - I3  with the storage class `object`, a commit is confirmed once the node has saved its outcome in the object store, or has
//!   stopped waiting for the store (`log::saved_state`).
//!
//! **Tests**  `region/broker/src/topic_tests/txn_isolation.rs`, `region/broker/src/topic_tests/txn_acks.rs`.

pub(crate) mod commit_log;
pub(crate) mod commits;
mod last_message;
pub(crate) mod late_copies;
mod pass;
pub(crate) mod recovery;
pub(crate) mod redo;
pub(crate) mod stats;
pub(crate) mod undecided;

use crate::TopicEnv;
use crate::call::TopicCall;
use crate::data_path::DataPath;
use crate::log::TopicLog;
use crate::log::requests::ReadResult;
use crate::memory::Meter;
use crate::publishing::queue::PublishQueue;
use api::client::ConsumerKey;
use api::event::{ClientEvent, ErrorCode};
use api::txn::{Outcome, Signal, TxnMessage};
use api::txn_log::LogSignal;
use base::lazy_box::LazyBox;
use base::{Mono, Position, TxnId, earliest};
use context::outbox::TopicEvent;
use last_message::LastMessageCalls;
use managed::{CursorId, TrimHolder};
use std::collections::BTreeMap;
use subscription::Subscription;
use subscription::env::{Env, SubId};
use tenancy::accounts::{Growth, MemoryKind};
use txn::participant::{EndStep, Notice, other_logs};

/// The work of one step of [`txn::participant::Participant::continue_ending`] on entries.
const HIDE_UNITS: u64 = 64;
/// The transactions that may be open on a topic whatever its tenant's memory use, so that transactional consumers can free memory.
const OPEN_MIN: usize = 10;

#[derive(Debug, Default)]
pub struct Transactions {
    state: LazyBox<State>,
}

#[derive(Debug, Default)]
struct State {
    due: Option<Mono>,
    memory: Option<Meter>,
    last_message: LastMessageCalls,
    /// Commits that wait for other regions (I2) or for the lease, with the position that those must have, and since when.
    replicating: BTreeMap<TxnId, (Position, Mono)>,
    /// The positions of the trim holds (I1).
    held: [Option<Position>; 2],
    /// At the last sweep: the aborted transactions and their last entry, the stable position if that follows, and the subscriptions.
    swept_for: Option<((u64, Position), Option<Position>, usize)>,
    /// Subscriptions that are still to be woken, so that they acknowledge aborted entries.
    to_wake: Vec<SubId>,
    /// Committed transactions whose coordinator waits for this topic's part.
    describable: Vec<TxnId>,
    commits: commits::Commits,
    /// The same for a transaction log, each with the number of its preparation.
    prepared: Vec<(TxnId, u64)>,
    recovery: recovery::Recovery,
    redo_records: redo::RedoRecords,
}

base::untouched!(State);

impl Transactions {
    pub(crate) fn handle_message(&mut self, message: TxnMessage, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        let log = &mut path.log;
        let txn = message.txn;
        match message.signal {
            Signal::Log(signal) if *signal == LogSignal::Prepare => log.prepare_txn(txn),
            Signal::Register(wanted) => {
                let other = message.log.filter(|namespace| namespace != log.name().namespace());
                if let Some(other) = other.filter(|other| other_logs(log.ledger()).all(|known| known != *other)) {
                    log.participant().add_other_log(&other);
                }
                let access = wanted.access;
                let last = log.chain().last_confirmed();
                let grows = log.txns().open().len() >= OPEN_MIN && log.txns().describe(txn).is_none();
                let allowed =
                    if grows { env.core.check_growth(env.now.mono, log.name(), Growth::Memory) } else { Ok(()) };
                if let Err(reason) = allowed.and_then(|()| log.participant().register(txn, wanted, last, env.now)) {
                    let refusal = Some(format!("topic {} refuses the transaction: {reason}", log.name()));
                    send(txn, Signal::Registered { access, refusal }, log, env);
                }
            }
            Signal::End(outcome) => {
                if outcome == Outcome::Commit {
                    log.record_commit(txn);
                }
                log.participant().end(txn, outcome);
            }
            _ => (),
        }
    }

    pub(crate) fn is_used(&self) -> bool {
        self.state.as_used().is_some()
    }

    pub(crate) fn commits(&mut self) -> &mut commits::Commits {
        &mut self.state.or_default().commits
    }

    pub(crate) fn take_describable(&mut self) -> Vec<TxnId> {
        self.state.if_used().map(|state| std::mem::take(&mut state.describable)).unwrap_or_default()
    }

    pub(crate) fn take_prepared(&mut self) -> Vec<(TxnId, u64)> {
        self.state.if_used().map(|state| std::mem::take(&mut state.prepared)).unwrap_or_default()
    }

    pub(crate) fn recovery(&mut self) -> &mut recovery::Recovery {
        &mut self.state.or_default().recovery
    }

    pub(crate) fn redo_records(&mut self) -> &mut redo::RedoRecords {
        &mut self.state.or_default().redo_records
    }

    /// Called whenever the log has no effects left.
    pub(crate) fn settle(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        if path.log.txns().as_used().is_some() && path.log.is_ready() {
            self.state.or_default().settle(path, env);
        }
    }

    /// Handles a durable cursor operation, which may be a write of the participant.
    pub(crate) fn handle_durable(&mut self, ctx: u64, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        if let Some(state) = self.state.if_used()
            && path.log.participant().handle_durable(ctx)
        {
            state.report(path, env);
        }
    }

    pub(crate) fn handle_read(&mut self, result: ReadResult, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        self.state.or_default().last_message.handle_read(result.as_deref(), log, env);
    }

    /// Called when the topic opens, and withholds all entries until its standbys have confirmed them.
    pub(crate) fn await_confirmation(&mut self, log: &TopicLog) {
        if let Some(last) = log.state().last {
            self.state.or_default().last_message.await_confirmation(last.position);
        }
    }

    /// Returns `call`, unless it asks for the topic's latest state, and that needs a read or the standbys' confirmation first.
    pub(crate) fn admit(&mut self, call: TopicCall, log: &mut TopicLog, env: &mut TopicEnv<'_>) -> Option<TopicCall> {
        if log.txns().as_used().is_none() {
            Some(call)
        } else {
            self.state.or_default().last_message.admit(call, log, env)
        }
    }

    /// The calls that [`Self::admit`] held back and that can be handled now.
    pub(crate) fn take_resumed(&mut self, log: &TopicLog) -> Vec<TopicCall> {
        self.state.if_used().map(|state| state.last_message.take_resumed(log)).unwrap_or_default()
    }

    /// The topic is gone: fails the requests that wait.
    pub(crate) fn end(&mut self, reason: &str, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        self.state.if_used().into_iter().for_each(|state| state.last_message.reject_all(reason, env));
        if log.txns().as_used().is_none() {
            return;
        }
        for notice in log.participant().take_waiting() {
            if let Notice::Acked { consumer: ConsumerKey { conn, consumer_id }, request_id } = notice {
                let outcome = Err((ErrorCode::NotReady, reason.to_owned()));
                env.out.emit(conn, ClientEvent::Acked { consumer_id, request_id, outcome });
            }
        }
    }

    /// When the topic must settle again.
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        let state = self.state.as_used()?;
        let of_log = earliest(state.recovery.next_deadline(), state.redo_records.next_deadline());
        earliest(earliest(state.due, state.commits.next_deadline()), of_log)
    }
}

impl State {
    fn settle(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        let has_ended = continue_ending(path, env);
        let log = &mut path.log;
        while let Some(txn) = log.participant().pop_resolve(env.now) {
            send(txn, Signal::Resolve, log, env);
        }
        log.write_txn_records(env.now);
        self.report(path, env);
        let log = &mut path.log;
        let queue = &path.publishing.queue;
        for txn in log.take_saved_commits() {
            self.confirm_commit(txn, log, queue, env);
        }
        let confirmed: Vec<_> =
            self.replicating.extract_if(.., |_, (position, _)| queue.may_confirm(*position, log, env)).collect();
        confirmed.into_iter().for_each(|(txn, _)| send(txn, Signal::Ended, log, env));
        let report_at =
            self.replicating.values().min().and_then(|oldest| queue.report_blocked_commit(*oldest, log, env));
        let first_hidden = first_awaited(log, env);
        if !log.txns().replicated().hidden().is_empty() && log.participant().set_abandoned(first_hidden.is_none()) {
            path.subs.active.extend(path.subs.by_id.keys());
        }
        let needed = [(TrimHolder::Transactions, first_unstable(log)), (TrimHolder::Hidden, first_hidden)];
        for ((holder, first), held) in needed.into_iter().zip(&mut self.held) {
            let hold = first.map(Position::previous);
            if std::mem::replace(held, hold) != hold {
                log.hold_trim(env.now, holder, hold.unwrap_or(Position::LATEST)); // I1
            }
        }
        self.wake_for_aborted(path, env);
        let memory = self.memory.get_or_insert_with(|| Meter::new(MemoryKind::Transactions, path.log.name(), env.core));
        memory.set(path.log.txns().memory_bytes());
        let is_unfinished = !has_ended || !self.to_wake.is_empty();
        self.due =
            earliest(earliest(path.log.txns().next_deadline(), report_at), is_unfinished.then_some(env.now.mono));
    }

    /// Sends the replies whose changes are durable.
    fn report(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        let log = &mut path.log;
        while let Some(notice) = log.participant().pop_notice() {
            match notice {
                Notice::Registered { txn, access } => send(txn, Signal::Registered { access, refusal: None }, log, env),
                Notice::Ended { txn, outcome, first } => {
                    if first.is_some() {
                        log.request_wake();
                    }
                    let stable = log.last_stable_entry();
                    path.publishing.queue.record_stable(stable, env.now.mono);
                    match outcome {
                        Outcome::Abort => send(txn, Signal::Ended, log, env),
                        Outcome::Commit if log.settings().is_object => log.save_commit(txn), // I3
                        Outcome::Commit => self.confirm_commit(txn, log, &path.publishing.queue, env),
                    }
                }
                Notice::Describable(txn) => self.describable.push(txn),
                Notice::Prepared { txn, number } => self.prepared.push((txn, number)),
                Notice::Acked { consumer: ConsumerKey { conn, consumer_id }, request_id } => {
                    env.out.emit(conn, ClientEvent::Acked { consumer_id, request_id, outcome: Ok(()) });
                }
            }
        }
    }

    fn confirm_commit(&mut self, txn: TxnId, log: &mut TopicLog, queue: &PublishQueue, env: &mut TopicEnv<'_>) {
        // The transaction log has waited for the standbys before it told anyone.
        if log.copy_role().is_some() {
            return send(txn, Signal::Ended, log, env);
        }
        let stable = log.last_stable_entry();
        let finished = log.txns().last_finished().filter(|_| queue.promises_no_loss());
        let position = finished.map_or(stable, |last| last.max(stable));
        if queue.may_confirm(position, log, env) {
            send(txn, Signal::Ended, log, env);
        } else {
            self.replicating.entry(txn).or_insert((position, env.now.mono)); // I2
        }
    }

    /// Wakes the subscriptions without consumers when there may be aborted entries that they have not acknowledged.
    fn wake_for_aborted(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        let DataPath { log, subs, .. } = path;
        let Some(last) = log.txns().aborted().last() else { return };
        let stable = first_unstable(log);
        let state =
            Some(((log.txns().totals().aborted, last), stable.filter(|first| *first <= last), subs.by_id.len()));
        if self.to_wake.is_empty() && self.swept_for != state {
            self.swept_for = state;
            self.to_wake = subs.by_id.values().filter(|sub| !sub.is_active()).map(|sub| sub.id()).collect();
        }
        while let Some(id) = self.to_wake.pop_if(|_| !env.out.work.is_spent()) {
            subs.with_sub(id, log, env, |sub, sub_env| sub.wake(sub_env));
        }
    }
}

/// The first entry that is hidden until its region returns.
pub(crate) fn first_awaited(log: &TopicLog, env: &TopicEnv<'_>) -> Option<Position> {
    let may_return =
        |origin| env.core.region_names.get(origin).is_some_and(|name| log.settings().replicates_with(name));
    let hidden = log.txns().replicated().hidden().iter().filter(|(origin, ..)| may_return(origin));
    hidden.map(|(_, first, _)| *first).min()
}

fn first_unstable(log: &TopicLog) -> Option<Position> {
    log.undecided().map(|(first, _)| first).into_iter().chain(log.txns().oldest_entry()).min()
}

/// Works on the transactions that have their decision; false if the step's budget ended first.
fn continue_ending(path: &mut DataPath, env: &mut TopicEnv<'_>) -> bool {
    let mut previous = None;
    while let Some(txn) = path.log.txns().next_ending(previous) {
        if env.out.work.is_spent() {
            return false;
        }
        match path.log.participant().continue_ending(txn) {
            EndStep::Wait | EndStep::Done => previous = Some(txn),
            EndStep::Hidden => env.out.work.add(HIDE_UNITS),
            EndStep::Commit(cursor, acks) => {
                if with_acks(cursor, path, env, |sub, sub_env| sub.txn_acks().commit(&acks, sub_env)) == Some(false) {
                    previous = Some(txn);
                } else {
                    env.out.work.add(acks.len() as u64);
                    path.log.participant().release_acks(txn, cursor);
                    path.log.request_wake(); // A dispatcher may wait for it.
                }
            }
            EndStep::Redeliver(cursor, acks) => {
                with_acks(cursor, path, env, |sub, sub_env| sub.txn_acks().abort(&acks, sub_env));
                env.out.work.add(acks.len() as u64);
                path.log.request_wake();
            }
        }
    }
    true
}

/// Runs `act` on the subscription of a cursor; `None` if it was deleted.
fn with_acks<R>(
    cursor: CursorId,
    path: &mut DataPath,
    env: &mut TopicEnv<'_>,
    act: impl FnOnce(&mut Subscription, &mut Env<'_>) -> R,
) -> Option<R> {
    let id = path.subs.of_cursor(path.log.ledger(), cursor)?.id();
    path.with_sub(id, env, act)
}

/// Sends a message to the transaction's coordinator.
pub(crate) fn send(txn: TxnId, signal: Signal, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
    let is_participant = log.txns().as_used().is_some();
    let txn_log = if is_participant { log.participant().take_log(txn) } else { None };
    env.out.notify(TopicEvent::Txn(Box::new(TxnMessage { txn, topic: log.name().clone(), log: txn_log, signal })));
}
