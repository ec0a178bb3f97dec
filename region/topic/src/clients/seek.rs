//! Moving a subscription's cursor, for a client's seek or an admin request.

use crate::TopicEnv;
use crate::call::reply::respond_move;
use crate::log::TopicLog;
use crate::replication::replicated::ReplicatedSubs;
use crate::subscriptions::consume::no_consumer;
use crate::subscriptions::time_search::{SearchOutcome, SearchPurpose, StartTarget};
use crate::subscriptions::{Subscriptions, fail_if_deleted};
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
    (start, partial): (StartAt, Option<AckSet>),
    (log, subs, replicated): (&mut TopicLog, &mut Subscriptions, &mut ReplicatedSubs),
    env: &mut TopicEnv<'_>,
) {
    let reply = MoveReply::Client { conn: key.conn, request_id };
    match subs.by_name.get(name).copied() {
        Some(id) => {
            let is_accepted = subs.by_id.get(&id).is_some_and(|sub| !sub.reset.is_running());
            let is_continued = is_accepted && replicated.continue_ids_above(id, start, log, subs, env);
            let to = log.mark_delete_for(start);
            reset_subscription(id, start, partial, reply, (log, subs, replicated), env);
            if is_continued {
                subs.keep_start_id(id, start, to, log);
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
    (log, subs, replicated): (&mut TopicLog, &mut Subscriptions, &mut ReplicatedSubs),
    env: &mut TopicEnv<'_>,
) {
    match start {
        StartAt::Time(ms) => {
            let purpose = SearchPurpose::Start(StartTarget::Reset { sub, reply });
            if let Some((outcome, _)) = subs.search_time(ms, purpose, log, env) {
                reset_to_found(sub, reply, outcome, log, subs, replicated, env);
            }
        }
        start => {
            let to = log.mark_delete_for(start);
            let is_freed = to < log.chain().dropped_up_to() && start == StartAt::Position(to.next());
            let partial = partial.filter(|_| is_freed || log.named_start(start, to).is_some());
            replicated.record_reset(sub, to, log, subs);
            subs.with_sub(sub, log, env, |sub, sub_env| sub.begin_reset(to, partial, reply, sub_env));
        }
    }
}

pub(crate) fn reset_to_found(
    sub: SubId,
    reply: MoveReply,
    outcome: SearchOutcome,
    log: &mut TopicLog,
    subs: &mut Subscriptions,
    replicated: &mut ReplicatedSubs,
    env: &mut TopicEnv<'_>,
) {
    let to = match outcome {
        Ok(found) => log.mark_delete_for_found(found),
        Err(text) => return respond_move(reply, Err(text), env.out),
    };
    replicated.record_reset(sub, to, log, subs);
    let started = subs.with_sub(sub, log, env, |sub, sub_env| sub.begin_reset(to, None, reply, sub_env));
    fail_if_deleted(started, reply, log, env);
}
