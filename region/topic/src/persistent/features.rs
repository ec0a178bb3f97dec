//! Passes inputs to the components that most topics never use: transactions, the compacted log, indexes and the coordinator.

use crate::data_path::data_path;
use crate::log::completion::Completion;
use crate::{Topic, TopicEnv};
use api::job::JobDone;
use api::stats::{CompactionMetrics, DelayMetrics, FeatureMetrics, TransactionCounts};
use base::{Mono, earliest};

impl Topic {
    pub(super) fn open_features(&mut self, env: &mut TopicEnv<'_>) {
        let path = &mut data_path!(self);
        self.delayed.open(path, env);
        self.coordinator.open(path, env);
    }

    pub(super) fn settle_features(&mut self, env: &mut TopicEnv<'_>) {
        for call in self.transactions.take_resumed() {
            self.handle_call(call, env);
        }
        self.settle_compacted(env);
        let path = &mut data_path!(self);
        self.transactions.settle(path, env);
        self.delayed.settle(path, env);
        self.coordinator.settle(path, env);
    }

    /// Offers a completion to each component until one takes it.
    pub(super) fn complete_feature(&mut self, done: Completion, env: &mut TopicEnv<'_>) -> Option<Completion> {
        let mut done = Some(done);
        self.complete_compacted(&mut done, env);
        let path = &mut data_path!(self);
        self.transactions.complete(&mut done, path, env);
        self.delayed.complete(&mut done, path, env);
        self.coordinator.complete(&mut done, path, env);
        self.compaction.complete(&mut done, path.log, env);
        done
    }

    /// `None` for a topic that uses none of the features.
    pub fn feature_metrics(&self) -> Option<Box<FeatureMetrics>> {
        let (runs, compacted) = (self.compaction.totals(), self.log.compacted.summary());
        let compaction = CompactionMetrics {
            succeeded: runs.succeeded,
            failed: runs.failed,
            removed_messages: runs.removed_messages,
            last_duration_ms: self.compaction.stats().last_compaction_duration_time_in_mills,
            entries: compacted.map_or(0, |summary| summary.entries),
            bytes: compacted.map_or(0, |summary| summary.bytes),
            index_memory_bytes: runs.index_memory_bytes,
        };
        let (txns, delays) = (&self.log.txns, self.log.delays.as_used());
        let transactions = TransactionCounts {
            ongoing_txn_count: txns.open().len() as u64,
            aborted_txn_count: txns.totals().aborted,
            committed_txn_count: txns.totals().committed,
        };
        let features = FeatureMetrics {
            transactions: Some(transactions).filter(|counts| *counts != TransactionCounts::default()),
            compaction: Some(compaction).filter(|metrics| *metrics != CompactionMetrics::default()),
            delays: delays.map(|index| DelayMetrics { pending: index.held().len(), index_memory_bytes: index.bytes() }),
        };
        (features != FeatureMetrics::default()).then(|| Box::new(features))
    }

    pub fn handle_job_done(&mut self, done: JobDone, env: &mut TopicEnv<'_>) {
        if self.log.is_ready() {
            self.complete_feature(Completion::Job(done), env);
        }
    }

    pub(super) fn end_features(&mut self, reason: &str, env: &mut TopicEnv<'_>) {
        self.transactions.end(reason, &mut self.log, env);
        self.delayed.end(reason, env);
        self.coordinator.end(reason, env);
        self.compaction.end(reason, env);
    }

    pub(super) fn features_deadline(&self) -> Option<Mono> {
        let transactions = earliest(self.transactions.next_deadline(), self.coordinator.next_deadline());
        earliest(transactions, self.delayed.next_deadline())
    }

    pub(super) fn on_features_deadline(&mut self, env: &mut TopicEnv<'_>) {
        let path = &mut data_path!(self);
        self.delayed.on_deadline(path, env);
        self.coordinator.on_deadline(path, env);
    }
}
