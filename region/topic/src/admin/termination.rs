//! Termination of a topic: it accepts no more messages, and consumers learn when they have reached its end.

use crate::TopicEnv;
use crate::admin::Admin;
use crate::call::reply::reply;
use crate::data_path::DataPath;
use api::admin_command::AdminReply;
use api::io::AdminId;
use subscription::env::SubId;

impl Admin {
    pub(crate) fn admin_terminate(&mut self, id: AdminId, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        if path.log.is_terminated_durably() {
            let last = path.log.last_message_id();
            return reply(env.out, id, AdminReply::MessageId(last));
        }
        path.log.begin_termination();
        self.pending.or_default().terminating.push(id);
        self.settle_termination(path, env);
    }

    /// Stores the termination once the last message accepted before it is durable.
    pub(crate) fn settle_termination(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        let is_written = self.pending.terminating.is_empty() || self.pending.termination.is_some();
        if is_written || path.publishing.queue.unanswered() > 0 {
            return;
        }
        // Producers get the error when they reconnect: some clients do not understand it as a send error.
        path.publishing.disconnect_producers(env);
        self.pending.or_default().termination = Some(path.log.store_termination(env));
    }

    /// The record is durable up to `change`.
    pub(crate) fn handle_terminated_stored(&mut self, change: u64, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        if self.pending.termination.is_none_or(|waits| waits > change) {
            return;
        }
        self.pending.or_default().termination = None;
        path.log.handle_termination_stored();
        let last = path.log.last_message_id();
        for id in std::mem::take(&mut self.pending.or_default().terminating) {
            reply(env.out, id, AdminReply::MessageId(last));
        }
        let ids: Vec<SubId> = path.subs.by_id.keys().copied().collect();
        for sub in ids {
            path.with_sub(sub, env, |sub, sub_env| sub.handle_terminated(sub_env));
        }
        path.replication.links.report_replica_state(|_| true, env.out, &path.log);
    }
}
