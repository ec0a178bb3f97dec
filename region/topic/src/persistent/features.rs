//! Passes inputs to the components that most topics never use: transactions, the compacted log, indexes and the coordinator.

use crate::data_path::data_path;
use crate::log::completion::Completion;
use crate::{Topic, TopicEnv};
use api::job::JobDone;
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
