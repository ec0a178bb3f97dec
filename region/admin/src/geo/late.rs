//! Endpoints for the late messages that this region holds (ADR 0065). A Meridian extension.
//!
//! **Tests**  `chaos/live/python/geo/exact_copies.py`.

use super::topic_scan::{Collector, scan};
use crate::handler::call::Call;
use crate::handler::commands::{command, unexpected};
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, json};
use api::admin_command::{AdminReply, TopicOp};
use api::late::{LateOp, LateStatus};
use base::TopicName;
use std::collections::BTreeMap;

impl Collector for BTreeMap<TopicName, Box<LateStatus>> {
    fn add(&mut self, _: &Context<'_>, topic: TopicName, reply: AdminReply) -> Result<(), ApiError> {
        let AdminReply::Late(status) = reply else { return Err(unexpected()) };
        if *status != LateStatus::default() {
            self.insert(topic, status);
        }
        Ok(())
    }
}

/// Leaves out the topics without late messages.
pub(crate) fn list(context: &Context<'_>, call: Call) -> Next {
    let namespace = call.known_namespace(context)?;
    let all: BTreeMap<TopicName, Box<LateStatus>> = BTreeMap::new();
    scan(context, namespace, TopicOp::Late(LateOp::List), all, |_, all| Ok(Step::Reply(json(&all))))
}

pub(crate) fn resolve(context: &Context<'_>, call: Call) -> Next {
    let topic = call.topic_in_known_namespace(context)?;
    let op: LateOp = call.required("operation ({\"do\":\"publish\"|\"drop\", \"reason\":…})")?;
    Step::command(command(topic, TopicOp::Late(op)), |_, reply| match reply {
        AdminReply::Late(status) => Ok(Step::Reply(json(&status))),
        _ => Err(unexpected()),
    })
}
