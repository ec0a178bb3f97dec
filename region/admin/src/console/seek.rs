//! Translates an offset or a time to the position from which `messages` reads.

use crate::handler::call::Call;
use crate::handler::commands::{command, unexpected};
use crate::handler::step::{Context, Next, Step};
use crate::handler::topic::{require_persistent, single};
use crate::http::response::{ApiError, json};
use crate::kafka_groups::kafka_command;
use api::admin_command::{AdminReply, TopicOp};
use api::group_admin::{KafkaOp, KafkaReply};
use base::TopicName;

/// The first entry with a message at or after `offset` or `time`, or else the end of the log.
pub(crate) fn position(context: &Context<'_>, call: Call) -> Next {
    let topic = single(context, &call)?;
    require_persistent(&topic)?;
    let number = |name| call.query_param(name).map(str::parse::<u64>);
    match (number("offset"), number("time")) {
        (Some(Ok(offset)), None) => of_offset(topic, offset),
        // Kafka's producers choose their timestamps, which may be long before the time of storage.
        (None, Some(Ok(time))) if context.directory().is_kafka_topic(&topic) => {
            Step::command(kafka_command(topic.clone(), KafkaOp::Offsets { time_ms: Some(time) }), |_, reply| {
                let AdminReply::Kafka(KafkaReply::Offsets { end, at_time, .. }) = reply else {
                    return Err(unexpected());
                };
                of_offset(topic, at_time.unwrap_or(end))
            })
        }
        (None, Some(Ok(publish_time_ms))) => {
            Step::command(command(topic, TopicOp::FirstAt { publish_time_ms }), |_, reply| match reply {
                AdminReply::MessageId(id) => Ok(Step::Reply(json(&id.position))),
                _ => Err(unexpected()),
            })
        }
        _ => Err(ApiError::bad_value("pass either offset or time (Unix milliseconds), as a number from 0")),
    }
}

fn of_offset(topic: TopicName, offset: u64) -> Next {
    Step::command(kafka_command(topic, KafkaOp::Locate { offset }), |_, reply| match reply {
        AdminReply::Kafka(KafkaReply::Located(found)) => Ok(Step::Reply(json(&found.entry))),
        _ => Err(unexpected()),
    })
}
