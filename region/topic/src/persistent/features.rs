//! Passes inputs to the components that most topics never use: transactions, the compacted log, indexes and the coordinator.

use crate::admin::TrimHolders;
use crate::log::group_hold;
use crate::log::requests::Completion;
use crate::mirror::Outstanding;
use crate::publishing::kafka::warn_of_missing_replicas;
use crate::replication::links::replicas::raise;
use crate::{Topic, TopicEnv};
use api::admin_command::TopicOp;
use api::group_admin::KafkaOp;
use api::io::AdminId;
use api::job::JobDone;
use api::stats::{CachingMetrics, CompactionMetrics, DelayMetrics, FeatureMetrics, OffloadMetrics, TransactionCounts};
use base::{Mono, earliest};

impl Topic {
    /// `None` for a topic that uses none of the features.
    pub fn feature_metrics(&self, now: Mono) -> Option<Box<FeatureMetrics>> {
        let runs = self.compaction.totals();
        let compacted = self.path.log.compacted().summary();
        let compaction = CompactionMetrics {
            succeeded: runs.succeeded,
            failed: runs.failed,
            removed_messages: runs.removed_messages,
            last_duration_ms: self.compaction.stats().last_compaction_duration_time_in_mills,
            entries: compacted.map_or(0, |summary| summary.entries),
            bytes: compacted.map_or(0, |summary| summary.bytes),
            index_memory_bytes: runs.index_memory_bytes,
        };
        let delays = self.path.log.delays().as_used();
        let transactions = crate::stats::transaction_counts(&self.path.log);
        let log = &self.path.log;
        let unsynced = log.ledger().appender().first_unsynced();
        let caching = CachingMetrics {
            unsynced_entries: unsynced.map_or(0, |first| log.chain().entries_after(first) + 1),
            was_truncated: log.was_truncated(),
        };
        let held_late_messages = log.tail_state().held.values().map(|held| held.messages).sum();
        let features = FeatureMetrics {
            held_late_messages: Some(held_late_messages).filter(|messages| *messages > 0),
            caching: (log.settings().caching.is_some() || caching.was_truncated).then_some(caching),
            transactions: Some(transactions).filter(|counts| *counts != TransactionCounts::default()),
            compaction: Some(compaction).filter(|metrics| *metrics != CompactionMetrics::default()),
            delays: delays.map(|index| DelayMetrics { pending: index.held().len(), index_memory_bytes: index.bytes() }),
            offload: self.path.log.meters().offload().map(|meters| {
                let progress = self.path.log.ledger().offload_progress();
                OffloadMetrics {
                    pending_bytes: progress.pending_bytes,
                    is_failing: progress.error.is_some(),
                    ..meters.metrics(now)
                }
            }),
        };
        (features != FeatureMetrics::default()).then(|| Box::new(features))
    }

    pub fn handle_job_done(&mut self, done: JobDone, env: &mut TopicEnv<'_>) {
        if self.path.log.is_ready() {
            self.complete(Completion::Job(done), env);
        }
    }

    pub(super) fn open_features(&mut self, env: &mut TopicEnv<'_>) {
        self.backlog.open(&self.path.log);
        let path = &mut self.path;
        path.log.release_deleted(env.now);
        warn_of_missing_replicas(&path.log, env);
        self.legacy_groups.open(&mut path.log, env);
        self.delayed.open(path, env);
        self.coordinator.open(path, env);
        self.groups.open(path, env);
        if path.log.name().is_commit_log() {
            self.transactions.commits().log.open(&path.log);
        }
    }

    pub(super) fn settle_features(&mut self, env: &mut TopicEnv<'_>) {
        for call in self.transactions.take_resumed(&self.path.log) {
            self.handle_call(call, env);
        }
        while let Some(done) = self.path.log.take_compacted_read() {
            self.complete(done, env);
        }
        self.groups.confirm(&mut self.path.log, env); // It ends transactions.
        self.settle_txn_log_parts(env);
        self.groups.settle(&mut self.path, env);
        self.settle_commits(env);
        let path = &mut self.path;
        self.transactions.settle(path, env);
        path.log.apply_offload(env);
        let subs = &path.subs;
        let cursors = || subs.by_id.values().map(subscription::Subscription::cursor).collect();
        path.log.settle_saved_state(subs.by_id.len(), cursors, env.now.mono);
        self.delayed.settle(path, env);
        if path.log.is_ready() {
            self.offsets.settle(&mut path.log, env);
            if path.log.is_copy_primary() {
                path.settle_retention(env);
            } else {
                path.replication.replicated.settle_freeing(&mut path.log, &path.subs, &path.replication.links, env);
            }
        }
        self.coordinator.settle(path, env);
        if path.log.is_ready() {
            self.offsets.adopt_remote_end(&mut path.publishing.queue, &mut path.log, env);
        }
        let core = env.core;
        self.offset_sync.settle(path, |log| self.offsets.durable_end(log, core), env);
        self.checkpointing.checkpoint_oldest_ledger(&mut self.path, env);
        if group_hold::is_active(&self.path.log) {
            let is_watched = crate::backlog::has_backlog_limit(&self.path.log) || self.is_unused_by_clients();
            group_hold::settle(is_watched, &mut self.path.log, env);
        }
        self.settle_rejoin(env);
        if self.is_ready() {
            self.path.replication.links.settle_reports(&self.path.log, env);
            self.mirror.hold_trim(&mut self.path, env);
            for operation in self.mirror.settle(&self.path, env) {
                self.follow(operation, env);
            }
        }
    }

    /// Performs an operation of the primary region. If it fails, it is attempted again.
    pub(super) fn follow(&mut self, operation: Outstanding, env: &mut TopicEnv<'_>) {
        let op = match operation {
            Outstanding::Compact | Outstanding::CompactAgain => TopicOp::Compact,
            Outstanding::DeleteBefore(offset) => TopicOp::Kafka(Box::new(KafkaOp::DeleteBefore { offset })),
            Outstanding::DeleteCompaction => {
                return self.compaction.delete_compaction(AdminId(0), &mut self.path.log, env);
            }
            Outstanding::Terminate => TopicOp::Terminate,
            Outstanding::RecordTruncation(floors) => {
                self.path.log.update_record(env, |record| raise(record.truncated.get_or_insert_default(), &floors));
                return;
            }
            Outstanding::Truncate(last, floors) => {
                let Self { path, compaction, account, checkpointing, admin, .. } = self;
                return admin.follow_truncation(
                    last,
                    floors,
                    path,
                    TrimHolders { compaction, account, checkpointing },
                    env,
                );
            }
        };
        self.handle_admin(AdminId(0), op, env);
    }

    pub(super) fn end_features(&mut self, reason: &str, env: &mut TopicEnv<'_>) {
        self.transactions.end(reason, &mut self.path.log, env);
        self.legacy_groups = Default::default();
        self.locator.end(reason, env);
        self.delayed.end(reason, env);
        self.coordinator.end(reason, env);
        self.groups.end(env);
        self.offsets.end(reason, env);
        self.compaction.end(reason, env);
        self.rejoin.if_used().into_iter().for_each(|rejoin| rejoin.end(reason, env));
    }

    pub(super) fn features_deadline(&self) -> Option<Mono> {
        let transactions = earliest(self.transactions.next_deadline(), self.coordinator.next_deadline());
        let transactions = earliest(transactions, self.path.log.save_deadline());
        earliest(
            earliest(transactions, earliest(self.offset_sync.next_deadline(), self.mirror.next_deadline())),
            earliest(self.delayed.next_deadline(), self.legacy_groups.next_deadline()),
        )
    }

    pub(super) fn on_features_deadline(&mut self, env: &mut TopicEnv<'_>) {
        let path = &mut self.path;
        self.legacy_groups.on_deadline(&mut path.log, env);
        self.delayed.on_deadline(path, env);
        self.coordinator.on_deadline(path, env);
        self.groups.on_deadline(path, env);
    }
}
