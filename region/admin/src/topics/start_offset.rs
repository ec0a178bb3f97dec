//! Reads and moves a subscription by offset, for Kafka's share groups.

use crate::handler::call::Call;
use crate::handler::commands::{command, unexpected};
use crate::handler::step::{Context, Next, Step};
use crate::handler::topic::single;
use crate::http::response::{json, no_content};
use api::admin_command::{AdminReply, StartAt, TopicOp};
use api::log_command::LogOp;
use base::Position;

/// The offset of the first unacknowledged message, or else of the next message to be published.
pub(crate) fn get(context: &Context<'_>, call: Call) -> Next {
    let op = TopicOp::Log(LogOp::StartOffset(call.subscription()?));
    Step::command(command(single(context, &call)?, op), |_, reply| match reply {
        AdminReply::Size(offset) => Ok(Step::Reply(json(&offset))),
        _ => Err(unexpected()),
    })
}

/// An offset outside the log means its nearer end.
pub(crate) fn set(context: &Context<'_>, call: Call) -> Next {
    let topic = single(context, &call)?;
    let name = call.subscription()?;
    let offset = call.number("offset")?;
    let find = command(topic.clone(), TopicOp::Log(LogOp::FindOffset(offset)));
    Step::command(find, move |_, reply| {
        let AdminReply::MessageId(id) = reply else { return Err(unexpected()) };
        let op = match id.position {
            Position::EARLIEST => TopicOp::Reset { name, to: StartAt::Earliest },
            position => TopicOp::Log(LogOp::ResetToOffset { name, position, offset }),
        };
        Step::command(command(topic, op), |_, _| Ok(Step::Reply(no_content())))
    })
}
