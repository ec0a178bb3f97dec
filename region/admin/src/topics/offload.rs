//! Offloading a topic on request, and its status.

use crate::handler::call::Call;
use crate::handler::commands::{command, unexpected};
use crate::handler::step::{Context, Next, Step};
use crate::handler::topic::{existing, unpartitioned};
use crate::http::response::{ApiError, json, no_content};
use crate::topics::message_id::{message_id, required_start};
use api::admin_command::{AdminReply, MessageIdView, TopicOp};
use api::log_command::{LogOp, OffloadStatus, RunState};
use base::Position;
use context::offload_rules;
use serde_json::{Value, json as object};

pub(crate) fn trigger(context: &Context<'_>, call: Call) -> Next {
    let topic = existing(context, &call)?;
    if let Err(reason) = offload_rules::store(context.core) {
        return Err(ApiError::bad_value(format!("{topic} cannot be offloaded: {reason}")));
    }
    let op = TopicOp::Log(LogOp::Offload(required_start(&call.value())?));
    Step::command(command(unpartitioned(context, &call)?, op), |_, _| Ok(Step::Reply(no_content())))
}

pub(crate) fn status(context: &Context<'_>, call: Call) -> Next {
    existing(context, &call)?;
    let topic = unpartitioned(context, &call)?;
    if offload_rules::store(context.core).is_err() {
        // The owner may be too old to know the command.
        return Ok(Step::Reply(json(&in_pulsar_format(&RunState::NotRun, Position::EARLIEST))));
    }
    Step::command(command(topic, TopicOp::Log(LogOp::OffloadStatus)), |_, reply| {
        let AdminReply::Offload(status) = reply else { return Err(unexpected()) };
        let OffloadStatus { state, first_unoffloaded, offloaded_bytes, released_bytes, pending_bytes } = *status;
        let mut shown = in_pulsar_format(&state, first_unoffloaded);
        shown["offloadedBytes"] = offloaded_bytes.into();
        shown["releasedBytes"] = released_bytes.into();
        shown["pendingBytes"] = pending_bytes.into();
        Ok(Step::Reply(json(&shown)))
    })
}

fn in_pulsar_format(state: &RunState, position: Position) -> Value {
    let (status, error) = state.status_and_error();
    let first = message_id(MessageIdView { position, partition: -1, batch_index: -1 });
    object!({ "status": status, "lastError": error, "firstUnoffloadedMessage": first })
}
