//! Passes inputs to the components that serve a transaction log (ADR 0065): in the log's own topic, and in those that it coordinates.

use crate::coordinator::CoordinatorInput;
use crate::log::TopicLog;
use crate::transactions::recovery::{Recovery, unrecovered_failover};
use crate::transactions::redo::RedoRecords;
use crate::{Topic, TopicEnv};
use api::commit_log::CommitSignal;
use api::txn::{Outcome, Signal, TxnMessage};
use api::txn_log::{LogSignal, Pass};
use base::TxnId;

/// Responds to a coordinator that began to record a commit before the conversion. No standby needs that record.
fn skip_commit_log(txn: TxnId, request: &CommitSignal, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
    let response = match request {
        CommitSignal::Describe => CommitSignal::Described(api::commit_log::Part::default()),
        CommitSignal::Record(_) => CommitSignal::Recorded,
        _ => return,
    };
    crate::transactions::send(txn, response.into(), log, env);
}

impl Topic {
    /// Called when the topic becomes ready.
    pub(super) fn open_txn_log_parts(&mut self, env: &mut TopicEnv<'_>) {
        if self.path.log.name().is_txn_log() {
            *self.transactions.redo_records() = RedoRecords::open(&mut self.path.log, env);
        } else if let Some(failover) = unrecovered_failover(&self.path.log, env.core) {
            *self.transactions.recovery() = Recovery::begin(failover, &mut self.path, env);
        }
    }

    /// Handles a message of a coordinator, or for one.
    pub(super) fn handle_txn_message(&mut self, message: TxnMessage, env: &mut TopicEnv<'_>) {
        if matches!(&message.signal, Signal::Log(signal) if signal.is_of_pass()) {
            return self.handle_pass_message(message, env);
        }
        if message.is_for_coordinator() {
            return self.coordinator.handle(CoordinatorInput::Message(message), env);
        }

        let log = &mut self.path.log;
        if matches!(&message.signal, Signal::Log(signal) if **signal == LogSignal::NotAborted) {
            return self.transactions.recovery().handle_not_aborted(message.txn);
        }
        if message.signal == Signal::End(Outcome::Abort) && log.is_recovering() {
            return self.transactions.recovery().handle_aborted(message.txn, log);
        }

        // The sender repeats its message, to this region or to the next primary.
        // A switchover waits for the transactions from before the conversion, because no other region could end them.
        let is_earlier = message.log.is_none() && log.is_copy_primary();
        if log.copy_role().is_some() && (log.awaits_commits() || !(is_earlier || log.may_change(env.core))) {
            return;
        }
        if let Some(namespace) = &message.log {
            log.participant().set_log(message.txn, namespace.clone());
        }
        match message.signal {
            Signal::End(outcome) if log.name().is_group_coordinator() => {
                self.groups.end_txn(message.txn, outcome, log, env);
            }
            Signal::Commit(signal) if log.copy_role().is_some() => skip_commit_log(message.txn, &signal, log, env),
            Signal::Commit(signal) => self.handle_commit_signal(message.txn, message.topic, *signal, env),
            _ => self.transactions.handle_message(message, &mut self.path, env),
        }
    }

    fn handle_pass_message(&mut self, message: TxnMessage, env: &mut TopicEnv<'_>) {
        let TxnMessage { topic, log: Some(from), signal: Signal::Log(signal), .. } = message else { return };
        let log = &mut self.path.log;
        match *signal {
            LogSignal::Await(pass) => self.transactions.redo_records().handle_await(&topic, pass, log, env),
            LogSignal::Stored(pass, last) => self.transactions.redo_records().handle_stored(&topic, pass, last),
            LogSignal::Parts(Pass::Redo(failover), last, parts) => {
                self.transactions.recovery().handle_parts((from, failover, last), &parts, log, &mut self.groups, env);
            }
            LogSignal::Parts(pass @ Pass::Late(_), last, parts) => {
                self.rejoin.or_default().handle_late_parts((from, pass, last), &parts, log, env);
            }
            LogSignal::Complete(pass @ Pass::Late(_)) => self.rejoin.or_default().handle_complete(&from, pass),
            LogSignal::Complete(pass) => self.transactions.recovery().handle_complete(&from, pass),
            LogSignal::Prepare
            | LogSignal::Prepared(_)
            | LogSignal::Delegated(..)
            | LogSignal::Reply(..)
            | LogSignal::NotAborted => (),
        }
    }

    /// Runs before the participant and the groups write their changes.
    pub(super) fn settle_txn_log_parts(&mut self, env: &mut TopicEnv<'_>) {
        if !self.transactions.is_used() {
            return;
        }
        for (txn, number) in self.transactions.take_prepared() {
            // The coordinator asks again.
            let Some(offsets) = self.groups.pending_offsets(txn) else { continue };
            let log = &mut self.path.log;
            let part = log.txns().part(txn, number, log.ledger()).map(|part| api::txn_log::Part { offsets, ..part });
            crate::transactions::send(txn, LogSignal::Prepared(part).into(), log, env);
        }
        self.transactions.redo_records().settle(self.coordinator.running(), &mut self.path.log, env);
        let may_continue = self.transactions.recovery().settle(&mut self.path, &mut self.groups, env);
        if !may_continue {
            self.abort("the end of its recovery from a failover cannot be stored".to_owned(), env);
        }
    }
}
