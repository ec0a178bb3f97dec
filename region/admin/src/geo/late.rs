//! Endpoints for the late messages that this region holds (ADR 0065). A Meridian extension.
//!
//! **Tests**  `chaos/live/python/geo/exact_copies.py`.

use super::switchover::query_all;
use crate::handler::call::Call;
use crate::handler::commands::{command, unexpected};
use crate::handler::step::{Context, Next, Step};
use crate::http::response::json;
use api::admin_command::{AdminReply, TopicOp};
use api::late::{LateOp, LateStatus};
use std::collections::BTreeMap;

/// Leaves out the topics without late messages.
pub(crate) fn list(context: &Context<'_>, call: Call) -> Next {
    let namespace = call.known_namespace(context)?;
    query_all(context, &namespace, TopicOp::Late(LateOp::List), |_, replies| {
        let mut all = BTreeMap::new();
        for (topic, reply) in replies {
            let AdminReply::Late(status) = reply else { return Err(unexpected()) };
            if *status != LateStatus::default() {
                all.insert(topic, status);
            }
        }
        Ok(Step::Reply(json(&all)))
    })
}

pub(crate) fn resolve(context: &Context<'_>, call: Call) -> Next {
    let topic = call.topic_in_known_namespace(context)?;
    let op: LateOp = call.required("operation ({\"do\":\"publish\"|\"drop\", \"reason\":…})")?;
    Step::command(command(topic, TopicOp::Late(op)), |_, reply| match reply {
        AdminReply::Late(status) => Ok(Step::Reply(json(&status))),
        _ => Err(unexpected()),
    })
}
