//! Routes admin requests to the topic's components.

use crate::admin::TrimHolders;
use crate::admin::ack_check::admin_ack_check;
use crate::admin::{
    admin_expire, admin_first_at, admin_reset, admin_unsubscribe, find_subscription, list_subscriptions, on_sub,
    set_properties,
};
use crate::call::reply::{fail, reply};
use crate::coordinator::CoordinatorInput;
use crate::log::COMPACTION_CURSOR;
use crate::offsets::translate;
use crate::stats::drain_status::{drain_status, origin_watermarks};
use crate::stats::job::StatsJob;
use crate::{Topic, TopicEnv};
use api::admin_command::{AdminReply, FailureKind, TopicDrain, TopicOp};
use api::io::AdminId;
use subscription::MoveReply;

impl Topic {
    pub(crate) fn handle_admin(&mut self, id: AdminId, op: TopicOp, env: &mut TopicEnv<'_>) {
        let Self { compaction, account, checkpointing, backlog, clients, stats_requests, admin, .. } = self;
        let path = &mut self.path;
        match op {
            TopicOp::Create { .. } => {
                fail(env.out, id, FailureKind::AlreadyExists, format!("topic {} exists already", path.log.name()));
            }
            TopicOp::Delete { force } => admin.admin_delete(id, force, path, account, clients, env),
            TopicOp::Unload => {
                admin.expect_unload(id);
                self.begin_close(env);
            }
            TopicOp::Stats => stats_requests.start(StatsJob::stats(id, None), path, compaction, env),
            TopicOp::DatedStats(dated) => stats_requests.start(StatsJob::stats(id, Some(dated)), path, compaction, env),
            TopicOp::InternalStats => stats_requests.start(StatsJob::internal_stats(id), path, compaction, env),
            TopicOp::Subscriptions => list_subscriptions(id, &path.subs, env),
            TopicOp::CreateSubscription { name, start, properties } => {
                path.subs.admin_create_subscription(id, name, start, properties, &mut path.log, env);
            }
            TopicOp::DeleteSubscription { name, .. } if name.as_str() == COMPACTION_CURSOR => {
                compaction.delete_compaction(id, &mut path.log, env);
            }
            TopicOp::DeleteSubscription { name, force } => {
                admin_unsubscribe(id, &name, force, path, checkpointing, env);
            }
            TopicOp::SkipAll { name } => {
                on_sub(id, &name, path, env, |sub, reply, e| sub.acks.clear_backlog(reply, e));
            }
            TopicOp::Skip { name, entries } => {
                on_sub(id, &name, path, env, |sub, reply, e| sub.acks.skip(entries, reply, e));
            }
            TopicOp::Expire { name, older_than_s } => admin_expire(id, name, older_than_s, path, backlog, env),
            TopicOp::Reset { name, to } => admin_reset(id, &name, to, path, env),
            TopicOp::SetSubscriptionProperties { name, properties } => {
                let Some(sub) = find_subscription(id, &name, path, env) else { return };
                set_properties(sub, properties, id, path, env);
            }
            TopicOp::SetReplicated { name, on } => {
                let Some(sub) = find_subscription(id, &name, path, env) else { return };
                path.set_replicated(sub, on, MoveReply::Admin(id), env);
            }
            TopicOp::Peek { name, nth } => admin.admin_peek(id, &name, nth, path, env),
            TopicOp::Entry { position } => admin.admin_entry(id, path.log.local_position(position), &mut path.log, env),
            TopicOp::FirstAt { publish_time_ms } => admin_first_at(id, publish_time_ms, path, env),
            TopicOp::LastMessageId => reply(env.out, id, AdminReply::MessageId(path.log.last_message_id())),
            TopicOp::Log(op) => {
                admin.handle_log_op(id, op, path, TrimHolders { compaction, account, checkpointing }, env)
            }
            TopicOp::Digest(request) => admin.admin_digest(id, request, &mut path.log, env),
            TopicOp::Acked(request) => {
                admin_ack_check(id, &request, path, env);
            }
            TopicOp::Drain => {
                let status = self.drain(env);
                reply(env.out, id, AdminReply::Drain(Box::new(status)));
            }
            TopicOp::TranslateOffset(from, at) => reply(env.out, id, translate(from, at, &path.log, env.core)),
            TopicOp::Heard => reply(env.out, id, AdminReply::Heard(origin_watermarks(&path.log, env))),
            TopicOp::Late(op) => self.rejoin.or_default().handle_admin(id, op, &path.log, env),
            TopicOp::Terminate => admin.admin_terminate(id, path, env),
            TopicOp::GetKey { key } => compaction.get_key(id, key, &mut path.log, env),
            TopicOp::Delayed(op) => self.delayed.handle_admin(id, op, path, env),
            TopicOp::Transactions => crate::transactions::stats::respond(id, &path.log, &path.subs, env),
            TopicOp::Coordinator(op) => self.coordinator.handle(CoordinatorInput::Admin(id, op), env),
            TopicOp::Kafka(op) => self.handle_kafka_admin(id, *op, env),
            TopicOp::Compact => compaction.admin_compact(id, &mut path.log, env),
            TopicOp::Compaction => reply(env.out, id, AdminReply::Compaction(compaction.status())),
        }
    }

    pub(super) fn drain(&self, env: &TopicEnv<'_>) -> TopicDrain {
        let log = &self.path.log;
        let of_messages = || drain_status(&self.path, &self.offset_sync, env);
        let mut status = self.groups.drain_status(log, env).unwrap_or_else(of_messages);
        if log.is_copy_primary() {
            // Coordinators and transactions go on without producers, until this node has seen the switchover begin.
            let is_hosting = self.coordinator.is_hosted() || log.name().is_group_coordinator();
            let is_running = log.may_change(env.core) && (is_hosting || log.txns().open().len() > 0);
            status.producers += u64::from(is_running);
            status.untold += u64::from(self.coordinator.is_writing() || self.groups.is_writing());

            let target = env.core.primary_record(log.name().namespace()).and_then(|record| record.to.as_ref());
            status.untold += u64::from(target.is_some_and(|region| self.delayed.lacks_edits(region, env.now.mono)));
        }
        status
    }
}
