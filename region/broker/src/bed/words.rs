//! What a client hears, in one line per command. The words of a refusal are apart: tests look for what they must name.

use bytes::Bytes;
use wire::commands::{UNSOLICITED, schema_version};
use wire::payload::PayloadView;
use wire::pulsar::base_command::Command;
use wire::pulsar::command_lookup_topic_response::LookupType;
use wire::pulsar::{
    CommandLookupTopicResponse, CommandMessage, CommandProducerSuccess, CommandSendReceipt, MessageIdData, ServerError,
};

/// One command that a client was sent.
#[derive(Debug)]
pub(super) struct Heard {
    pub command: Command,
    /// What follows a MESSAGE.
    pub body: Option<Bytes>,
}

fn code(error: i32) -> &'static str {
    ServerError::try_from(error).unwrap().as_str_name()
}

fn request(id: u64) -> String {
    if id == UNSOLICITED { "-".to_owned() } else { id.to_string() }
}

/// The entry; −1 for none.
fn entry(id: &MessageIdData) -> i64 {
    id.entry_id.cast_signed()
}

pub(super) fn line(heard: &Heard) -> String {
    match &heard.command {
        Command::Connected(c) => format!("connected {}", c.protocol_version()),
        Command::Pong(_) => "pong".to_owned(),
        Command::Success(c) => format!("success {}", c.request_id),
        Command::Error(c) => format!("error {} {}", request(c.request_id), code(c.error)),
        Command::ProducerSuccess(c) => producer(c),
        Command::SendReceipt(c) => receipt(c),
        Command::SendError(c) => format!("refused {}:{} {}", c.producer_id, c.sequence_id, code(c.error)),
        Command::Message(c) => message(c, heard.body.as_ref()),
        Command::AckResponse(c) => {
            let outcome = c.error.map_or("acked", code);
            format!("{outcome} {} {}", c.consumer_id, c.request_id())
        }
        Command::CloseProducer(c) => format!("close producer {}", c.producer_id),
        Command::CloseConsumer(c) => format!("close consumer {}", c.consumer_id),
        Command::TopicMigrated(c) => {
            let what = c.resource_type().as_str_name().to_lowercase();
            format!("moved {what} {} {}", c.resource_id, c.broker_service_url())
        }
        Command::ActiveConsumerChange(c) if c.is_active() => format!("active {}", c.consumer_id),
        Command::ActiveConsumerChange(c) => format!("inactive {}", c.consumer_id),
        Command::ReachedEndOfTopic(c) => format!("end of topic {}", c.consumer_id),
        Command::LookupTopicResponse(c) => lookup(c),
        Command::PartitionMetadataResponse(c) => match c.error {
            Some(error) => format!("partitions {} {}", c.request_id, code(error)),
            None => format!("partitions {} {}", c.request_id, c.partitions()),
        },
        Command::GetLastMessageIdResponse(c) => {
            let mark_delete = c.consumer_mark_delete_position.as_ref().map_or(i64::MIN, entry);
            let (last, batch) = (&c.last_message_id, c.last_message_id.batch_index());
            format!("last {} {} batch {batch} acked {mark_delete}", c.request_id, entry(last))
        }
        Command::WatchTopicListSuccess(c) => {
            format!("watching {}:{}{}", c.request_id, c.watcher_id, names(" ", &c.topic))
        }
        Command::WatchTopicUpdate(c) => {
            format!("topics {}{}{}", c.watcher_id, names(" +", &c.new_topics), names(" -", &c.deleted_topics))
        }
        Command::ScalableTopicUpdate(c) => match c.error {
            Some(error) => format!("layout {} {}", c.session_id, code(error)),
            None => format!("layout {} of {}", c.session_id, c.dag.as_ref().unwrap().segments.len()),
        },
        other => refused(other).unwrap_or_else(|| format!("{other:?}")),
    }
}

/// Refusals of questions whose answers are too rich for a line.
fn refused(command: &Command) -> Option<String> {
    let (what, id, error) = match command {
        Command::ConsumerStatsResponse(c) => ("stats", c.request_id, c.error_code?),
        Command::ScalableTopicSubscribeResponse(c) => ("group", c.request_id, c.error?),
        Command::WatchScalableTopicsUpdate(c) => ("namespace", c.watch_id, c.error?),
        Command::GetSchemaResponse(c) => ("schema", c.request_id, c.error_code?),
        Command::GetOrCreateSchemaResponse(c) => ("registered", c.request_id, c.error_code?),
        _ => return None,
    };
    Some(format!("{what} {id} {}", code(error)))
}

/// The last parts of topic names, each behind `sign`.
fn names(sign: &str, topics: &[String]) -> String {
    topics.iter().map(|name| format!("{sign}{}", name.rsplit('/').next().unwrap())).collect()
}

fn producer(c: &CommandProducerSuccess) -> String {
    let mut line = format!("producer {} {}", c.request_id, c.producer_name);
    if !c.producer_ready() {
        return line + " waits";
    }
    if c.last_sequence_id() >= 0 {
        line += &format!(" last {}", c.last_sequence_id());
    }
    if let Some(epoch) = c.topic_epoch {
        line += &format!(" epoch {epoch}");
    }
    if let Some(version) = schema_version(c.schema_version()) {
        line += &format!(" schema {version}");
    }
    line
}

fn receipt(c: &CommandSendReceipt) -> String {
    let highest = c.highest_sequence_id.map(|highest| format!("-{highest}")).unwrap_or_default();
    let stored = entry(c.message_id.as_ref().unwrap());
    let stored = if stored < 0 { "known".to_owned() } else { format!("at {stored}") };
    format!("receipt {}:{}{highest} {stored}", c.producer_id, c.sequence_id)
}

fn message(c: &CommandMessage, body: Option<&Bytes>) -> String {
    let view = PayloadView::parse(body.unwrap()).unwrap();
    let text = String::from_utf8_lossy(&view.payload[..view.payload.len().min(20)]).into_owned();
    let mut line = format!("message {} at {} {text}", c.consumer_id, entry(&c.message_id));
    if let Some(from) = &view.metadata.replicated_from {
        line += &format!(" from {from}");
    }
    if c.redelivery_count() > 0 {
        line += &format!(" again {}", c.redelivery_count());
    }
    if !c.ack_set.is_empty() {
        line += &format!(" left {:?}", c.ack_set);
    }
    if let Some(epoch) = c.consumer_epoch {
        line += &format!(" epoch {epoch}");
    }
    line
}

fn lookup(c: &CommandLookupTopicResponse) -> String {
    let outcome = match (c.error, c.response()) {
        (Some(error), _) => code(error).to_owned(),
        (None, LookupType::Connect) => format!("connect {}", c.broker_service_url()),
        (None, other) => format!("{other:?} {}", c.broker_service_url()),
    };
    format!("lookup {} {outcome}", c.request_id)
}

/// The words of a refusal.
pub(super) fn words(command: &Command) -> Option<&str> {
    match command {
        Command::Error(c) => Some(&c.message),
        Command::SendError(c) => Some(&c.message),
        Command::AckResponse(c) => c.message.as_deref(),
        Command::LookupTopicResponse(c) => c.message.as_deref(),
        Command::PartitionMetadataResponse(c) => c.message.as_deref(),
        Command::ConsumerStatsResponse(c) => c.error_message.as_deref(),
        Command::ScalableTopicUpdate(c) => c.message.as_deref(),
        Command::ScalableTopicSubscribeResponse(c) => c.message.as_deref(),
        Command::WatchScalableTopicsUpdate(c) => c.message.as_deref(),
        Command::GetSchemaResponse(c) => c.error_message.as_deref(),
        Command::GetOrCreateSchemaResponse(c) => c.error_message.as_deref(),
        _ => None,
    }
}
