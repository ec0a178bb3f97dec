//! Moving a subscription's cursor, for a client's seek or an admin request.

use crate::TopicEnv;
use crate::call::reply::respond_move;
use crate::data_path::DataPath;
use crate::subscriptions::consume::no_consumer;
use crate::subscriptions::fail_if_deleted;
use crate::subscriptions::time_search::{SearchOutcome, SearchPurpose, StartTarget};
use api::admin_command::StartAt;
use api::client::ConsumerKey;
use base::SubscriptionName;
use managed::AckSet;
use subscription::MoveReply;
use subscription::env::SubId;

pub(crate) fn seek(
    name: &SubscriptionName,
    key: ConsumerKey,
    request_id: u64,
    target: (StartAt, Option<AckSet>),
    path: &mut DataPath,
    env: &mut TopicEnv<'_>,
) {
    let DataPath { log, subs, replication, .. } = path;
    let (start, partial) = target;
    let reply = MoveReply::Client { conn: key.conn, request_id };
    match subs.by_name.get(name).copied() {
        Some(id) => {
            let is_accepted = subs.by_id.get(&id).is_some_and(|sub| !sub.reset.is_running());
            let is_continued = is_accepted && replication.replicated.continue_ids_above(id, start, log, subs, env);
            let to = log.mark_delete_for(start);
            reset_subscription(id, start, partial, reply, path, env);
            if is_continued {
                path.subs.keep_start_id(id, start, to, &path.log);
            }
        }
        None => env.out.reject(key.conn, request_id, no_consumer()),
    }
}

/// Resets a subscription's cursor, for a client's seek or an admin request.
pub(crate) fn reset_subscription(
    sub: SubId,
    start: StartAt,
    partial: Option<AckSet>,
    reply: MoveReply,
    path: &mut DataPath,
    env: &mut TopicEnv<'_>,
) {
    match start {
        StartAt::Time(ms) => {
            let purpose = SearchPurpose::Start(StartTarget::Reset { sub, reply });
            if let Some((outcome, _)) = path.subs.search_time(ms, purpose, &mut path.log, env) {
                reset_to_found(sub, reply, outcome, path, env);
            }
        }
        start => {
            let to = path.log.mark_delete_for(start);
            let is_freed = to < path.log.chain().dropped_up_to() && start == StartAt::Position(to.next());
            let partial = partial.filter(|_| is_freed || path.log.named_start(start, to).is_some());
            path.replication.replicated.record_reset(sub, to, &path.log, &mut path.subs);
            path.with_sub(sub, env, |sub, sub_env| sub.begin_reset(to, partial, reply, sub_env));
        }
    }
}

pub(crate) fn reset_to_found(
    sub: SubId,
    reply: MoveReply,
    outcome: SearchOutcome,
    path: &mut DataPath,
    env: &mut TopicEnv<'_>,
) {
    let to = match outcome {
        Ok(found) => path.log.mark_delete_for_found(found),
        Err(text) => return respond_move(reply, Err(text), env.out),
    };
    path.replication.replicated.record_reset(sub, to, &path.log, &mut path.subs);
    let started = path.with_sub(sub, env, |sub, sub_env| sub.begin_reset(to, None, reply, sub_env));
    fail_if_deleted(started, reply, &path.log, env);
}
