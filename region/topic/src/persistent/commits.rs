//! A topic's part in the commit log of a protected namespace (ADR 0043): the primary region describes it, and a standby applies it.
//!
//! **Invariants**
//! - I1  parts are confirmed only when their acknowledgements, offsets and transaction ids are durable.
//! - I2  if a record arrives after its entries were hidden, it is confirmed only when they are copied.

use crate::data_path::DataPath;
use crate::transactions::commits::Applying;
use crate::transactions::{commit_log, undecided};
use crate::{Topic, TopicEnv};
use api::commit_log::{CommitSignal, PROGRESS_BYTES_MAX, Part};
use base::{Position, TopicName, TxnId};
use base64::Engine;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use link::cursors::AckSync;

impl Topic {
    pub(super) fn handle_commit_signal(
        &mut self,
        txn: TxnId,
        topic: TopicName,
        signal: CommitSignal,
        env: &mut TopicEnv<'_>,
    ) {
        match signal {
            CommitSignal::Describe => self.path.log.participant().close(txn),
            CommitSignal::Apply(last, _)
                if self.transactions.commits().applying.as_ref().is_some_and(|own| own.last == last) => {}
            CommitSignal::Apply(last, parts) => {
                self.transactions.commits().applying = self.apply_parts(last, &parts, env).map(Box::new)
            }
            CommitSignal::AllApplied(term) => self.transactions.commits().undecided.handle_all_applied(term),
            signal => self.transactions.commits().log.handle((txn, topic), signal, &mut self.path, env),
        }
    }

    /// Called when the topic is open, and when the primary region may have changed.
    pub(super) fn await_commits_after_failover(&mut self, env: &mut TopicEnv<'_>) {
        if let Some(term) = undecided::recent_failover(&self.path.log, env) {
            self.transactions.commits().undecided.await_commits(term, &mut self.path, env);
        }
    }

    pub(super) fn settle_commits(&mut self, env: &mut TopicEnv<'_>) {
        let is_unused = !self.transactions.is_used() && self.path.log.txns().as_used().is_none();
        if is_unused || self.path.log.is_copy_standby() {
            return;
        }
        if self.path.log.is_copy_primary() {
            // The log may have hidden entries from before its conversion.
            if !self.path.log.txns().replicated().hidden().is_empty() {
                self.transactions.commits().copies.settle(&mut self.path, env);
            }
            return;
        }
        let log = &mut self.path.log;
        if log.settings().is_protected_primary && log.txns().open().len() > 0 {
            log.participant().begin_recording();
        }
        for txn in self.transactions.take_describable() {
            if let Some(part) = self.describe(txn, env) {
                crate::transactions::send(txn, CommitSignal::Described(part).into(), &mut self.path.log, env);
            }
        }
        self.transactions.commits().log.settle(&mut self.path.log, env);
        self.transactions.commits().undecided.settle(&mut self.path, env);
        self.transactions.commits().copies.settle(&mut self.path, env);
        if self.transactions.commits().applying.is_some() && self.is_ready() {
            self.confirm_parts(env);
        }
    }

    /// `None` if it is not known yet. The coordinator asks again.
    fn describe(&self, txn: TxnId, env: &mut TopicEnv<'_>) -> Option<Part> {
        let DataPath { log, subs, replication, .. } = &self.path;
        if log.txns().is_appending(txn) {
            return None;
        }
        let progress = match log.name().is_group_coordinator() {
            true => self.groups.describe_txn(txn, env)?,
            false => replication.replicated.describe_acks(txn, log, subs),
        };
        let last = log.txns().last_entry(txn);
        let decided = last.map(|_| log.ended_position()).filter(|ended| *ended > Position::EARLIEST);
        let progress = progress.iter().map(|bytes| STANDARD_NO_PAD.encode(bytes)).collect();
        let mut part = Part { last, decided, progress };
        env.out.work.add((part.progress_bytes() >> 6) as u64);
        if part.progress_bytes() > PROGRESS_BYTES_MAX {
            part.progress.clear();
        }
        Some(part)
    }

    /// `None` if a cursor or the groups are not ready. The commit log sends the parts again.
    fn apply_parts(&mut self, last: Position, parts: &[(TxnId, Part)], env: &mut TopicEnv<'_>) -> Option<Applying> {
        let DataPath { log, subs, replication, .. } = &mut self.path;
        let encoded = parts.iter().flat_map(|(_, part)| &part.progress);
        let progress: Vec<Vec<u8>> = encoded.filter_map(|text| STANDARD_NO_PAD.decode(text).ok()).collect();
        env.out.work.add((parts.len() + progress.iter().map(|bytes| bytes.len() >> 6).sum::<usize>()) as u64);
        let mut offsets = None;
        let mut subscriptions = Vec::new();
        let mut hidden = Vec::new();
        if log.name().is_group_coordinator() {
            offsets = Some(self.groups.apply_described(&progress, log, env)?);
        } else {
            for sync in progress.iter().filter_map(|bytes| AckSync::decode(bytes).ok()) {
                replication.replicated.apply_described(&sync, log, subs, env).then_some(())?;
                subscriptions.push(sync.subscription);
            }
        }
        subscriptions.dedup();
        let participant = log.participant();
        let floor = parts.iter().filter_map(|(_, part)| part.decided);
        let with_output = parts.iter().filter_map(|(txn, part)| Some((*txn, part.last?)));
        for (txn, entry) in with_output.clone() {
            let replicated = participant.replicated();
            let origin = entry.ledger.region();
            if replicated.has_hidden(origin) && !replicated.is_decided(txn, entry) {
                self.transactions.commits().copies.request(origin); // I2
                hidden.push(origin);
            }
        }
        if hidden.is_empty() {
            let mut floors = Vec::new();
            crate::replication::links::replicas::raise(&mut floors, &floor.collect::<Vec<_>>());
            floors.into_iter().for_each(|floor| participant.raise_floor(floor));
            with_output.for_each(|(txn, entry)| participant.add_commit(txn, entry));
        }
        Some(Applying { last, change: participant.last_change(), offsets, subscriptions, hidden })
    }

    /// I1
    fn confirm_parts(&mut self, env: &mut TopicEnv<'_>) {
        if self.transactions.commits().applying.as_ref().is_some_and(|applying| !applying.subscriptions.is_empty()) {
            self.path.settle_acks(env); // Starts the merges.
        }
        let DataPath { log, subs, .. } = &self.path;
        let is_merged = |name: &String| {
            subs.sub_named(name).and_then(|id| subs.by_id.get(&id)).is_none_or(|sub| sub.merger.is_merged())
        };
        let done = self.transactions.commits().applying.take_if(|applying| {
            log.txns().is_durable(applying.change)
                && applying.offsets.is_none_or(|version| self.groups.is_durable(version))
                && applying.subscriptions.iter().all(is_merged)
                && !applying.hidden.iter().any(|origin| log.txns().replicated().has_hidden(*origin))
        });
        if let Some(applied) = done {
            commit_log::send(log.name().clone(), CommitSignal::Applied(applied.last), env);
        }
    }
}
