//! Passes the requests of the consumer protocol to a group. A group changes its protocol only while it has no members.

use crate::consumer::{Env, report};
use crate::group::{Group, Step};
use crate::member::MemberIds;
use crate::{Catalog, Outcome};
use api::group::consumer::{ConsumerOp, JOIN_EPOCH};
use api::group::{GroupError, GroupReply};

pub(crate) fn handle(
    (name, group): (&str, &mut Group),
    op: ConsumerOp,
    catalog: &dyn Catalog,
    ids: &mut MemberIds,
    step: &mut Step,
) -> Outcome {
    let env = Env {
        group: name,
        catalog,
        now: step.now.mono,
        room: step.room,
        account: step.account.clone(),
        growth: step.growth,
    };
    let reply = match (op, &mut group.consumer) {
        (ConsumerOp::Describe, Some(own)) => GroupReply::ConsumerGroup(report::describe(own, &env)?),
        (ConsumerOp::Refresh(found), Some(own)) => own.refresh(found, &env).map(|()| GroupReply::Done)?,
        (ConsumerOp::Describe | ConsumerOp::Refresh(_), None) => return Err(GroupError::NotFound),
        (ConsumerOp::Heartbeat(mut request), _) => {
            let is_new = group.consumer.is_none();
            if is_new && !group.is_idle() {
                return Err(GroupError::InconsistentProtocol);
            }
            if request.epoch == JOIN_EPOCH && request.member.id.is_empty() {
                request.member.id = ids.issue(&request.client_id);
            }
            let reply = group.consumer.get_or_insert_default().heartbeat(*request, &env);
            group.consumer.take_if(|_| is_new && reply.is_err());
            GroupReply::ConsumerHeartbeat(reply?)
        }
    };
    group.adopt_consumer_state(step);
    Ok(reply)
}

/// The memory of a response that waits for the log. A description is about as large as its group.
pub(crate) fn reply_bytes(outcome: &Outcome, group_bytes: usize) -> usize {
    match outcome {
        Ok(GroupReply::ConsumerHeartbeat(reply)) => reply.assignment.iter().flatten().map(size_of_val).sum(),
        Ok(GroupReply::ConsumerGroup(_)) => group_bytes,
        _ => 0,
    }
}
