//! Passes requests to a group with the consumer protocol, including those of its classic members.

use crate::consumer::{Env, report};
use crate::group::{Group, Step};
use crate::member::MemberIds;
use crate::{Catalog, Outcome};
use api::group::consumer::{ConsumerOp, JOIN_EPOCH};
use api::group::{GroupError, GroupOp, GroupReply};

pub(crate) fn handle(
    (name, group): (&str, &mut Group),
    op: GroupOp,
    catalog: &dyn Catalog,
    ids: &mut MemberIds,
    step: &mut Step,
) -> Outcome {
    let env = Env { group: name, catalog, now: step.now.mono, account: step.account.clone(), growth: step.growth };
    let outcome = match (op, &mut group.consumer) {
        (GroupOp::Consumer(ConsumerOp::Describe), Some(own)) => {
            report::describe(own, &env).map(GroupReply::ConsumerGroup)
        }
        (GroupOp::Consumer(ConsumerOp::Refresh(found)), Some(own)) => {
            own.refresh(found, &env).map(|()| GroupReply::Done)
        }
        (GroupOp::Consumer(ConsumerOp::Heartbeat(mut request)), _) => {
            if request.epoch == JOIN_EPOCH && request.member.id.is_empty() {
                request.member.id = ids.issue(&request.client_id);
            }
            let reply = match &mut group.consumer {
                Some(own) => own.heartbeat(*request, &env),
                None => group.upgrade(*request, &env, step),
            };
            reply.map(GroupReply::ConsumerHeartbeat)
        }
        (GroupOp::Join(join), _) => group.join_consumers(join, ids, &env, step),
        (GroupOp::Sync { member, generation, protocol, .. }, Some(own)) => {
            own.classic_sync(&member, generation, protocol, env.now)
        }
        (GroupOp::Heartbeat { member, generation }, Some(own)) => own.classic_heartbeat(&member, generation, &env),
        _ => Err(GroupError::NotFound),
    };
    group.adopt_consumer_state(step);
    outcome
}

/// The memory of a response that waits for the log. A description is about as large as its group.
pub(crate) fn reply_bytes(outcome: &Outcome, group_bytes: usize) -> usize {
    match outcome {
        Ok(GroupReply::ConsumerHeartbeat(reply)) => reply.assignment.iter().flatten().map(size_of_val).sum(),
        Ok(GroupReply::ConsumerGroup(_)) => group_bytes,
        _ => 0,
    }
}
