//! Termination of a topic: it accepts no more messages, and consumers learn when they have reached its end.

use crate::TopicEnv;
use crate::admin::Admin;
use crate::call::reply::reply;
use crate::log::TopicLog;
use crate::publishing::Publishing;
use crate::replication::links::Links;
use crate::subscriptions::Subscriptions;
use api::admin_command::AdminReply;
use api::io::{AdminId, BrokerEffect};
use subscription::env::SubId;

impl Admin {
    pub(crate) fn admin_terminate(
        &mut self,
        id: AdminId,
        log: &mut TopicLog,
        publishing: &mut Publishing,
        env: &mut TopicEnv<'_>,
    ) {
        if log.is_terminated_durably() {
            let last = log.last_message_id();
            return reply(env.out, id, AdminReply::MessageId(last));
        }
        log.terminated.get_or_insert_with(|| Box::new(log.ledger.chain().last_confirmed()));
        self.pending.terminating.push(id);
        log.is_terminating = true;
        self.settle_termination(log, publishing, env);
    }

    /// Stores the termination once the last message accepted before it is durable.
    pub(crate) fn settle_termination(
        &mut self,
        log: &mut TopicLog,
        publishing: &mut Publishing,
        env: &mut TopicEnv<'_>,
    ) {
        let is_written = self.pending.terminating.is_empty() || self.pending.termination.is_some();
        if is_written || publishing.queue.unanswered() > 0 {
            return;
        }
        // Producers get the error when they reconnect: some clients do not understand it as a send error.
        publishing.disconnect_producers(env);
        log.ledger.roll_over(env.now, &mut log.ledger_fx); // Only a closed ledger can be offloaded or trimmed.
        log.record.value.terminated = Some(log.ledger.chain().last_confirmed());
        log.terminated = log.record.value.terminated.map(Box::new);
        let (change, request) = log.record.changed();
        if let Some((id, request)) = request {
            env.out.effect(BrokerEffect::Meta { id, request });
        }
        self.pending.termination = Some(change);
    }

    /// The record is durable up to `change`.
    pub(crate) fn handle_terminated_stored(
        &mut self,
        change: u64,
        log: &mut TopicLog,
        subs: &mut Subscriptions,
        links: &Links,
        env: &mut TopicEnv<'_>,
    ) {
        if self.pending.termination.is_none_or(|waits| waits > change) {
            return;
        }
        self.pending.termination = None;
        log.is_terminating = false;
        let last = log.last_message_id();
        for id in std::mem::take(&mut self.pending.terminating) {
            reply(env.out, id, AdminReply::MessageId(last));
        }
        let ids: Vec<SubId> = subs.by_id.keys().copied().collect();
        for sub in ids {
            subs.with_sub(sub, log, env, |sub, sub_env| sub.handle_terminated(sub_env));
        }
        links.report_replica_state(|_| true, env.out, log);
    }
}
