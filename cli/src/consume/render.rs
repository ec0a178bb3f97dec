//! The output formats of `meridian consume`.

use crate::template::rfc3339;
use base::TopicName;
use client::pulsar::{Message, MessageId, Received};
use serde_json::{Map, Value, json};
use std::io;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
pub(super) enum Format {
    /// The payload as UTF-8 text
    #[default]
    Text,
    /// The payload's bytes, unchanged, and a newline
    Raw,
    /// Time, id, topic, partition, key, producer and payload
    Long,
    /// One object per line
    Json,
}

pub(super) struct Printer {
    pub(super) format: Format,
    /// Escapes control characters in text.
    pub(super) is_terminal: bool,
    /// `long` has the columns of earlier versions, which scripts that read a single topic may parse.
    pub(super) has_legacy_columns: bool,
}

impl Printer {
    pub(super) fn print(&self, topic: &TopicName, received: &Received) -> io::Result<()> {
        let message = &received.message;
        let text = match self.format {
            Format::Raw => return term::byte_line(payload(message)),
            Format::Text => String::from_utf8_lossy(payload(message)).into_owned(),
            Format::Long => self.long(topic, received),
            Format::Json => as_json(topic, received).to_string(),
        };
        term::line(&if self.is_terminal { term::escape_controls(&text) } else { text })
    }

    fn long(&self, topic: &TopicName, Received { message, ticket }: &Received) -> String {
        let (id, producer) = (message.id, ticket.producer_name());
        let origin = if self.has_legacy_columns {
            legacy_id(id)
        } else {
            let partition = topic.partition().map_or_else(|| "-".to_owned(), |partition| partition.to_string());
            format!("{id} topic={} partition={partition}", topic.partitioned())
        };
        let (key, text) = (message.key.as_deref().unwrap_or("-"), String::from_utf8_lossy(payload(message)));
        format!("{} {origin} key={key} from={producer} {text}", rfc3339(message.publish_time_ms))
    }
}

/// `LEDGER:ENTRY:INDEX`, without the partition.
fn legacy_id(id: MessageId) -> String {
    format!("{}:{}:{}", id.ledger, id.entry, id.batch_index)
}

fn as_json(topic: &TopicName, Received { message, ticket }: &Received) -> Value {
    let properties: Map<String, Value> =
        message.properties.iter().map(|(key, value)| (key.clone(), Value::from(value.clone()))).collect();
    // Embedded JSON is easier to use with jq than a string.
    let payload = serde_json::from_slice::<Value>(payload(message))
        .unwrap_or_else(|_| Value::from(String::from_utf8_lossy(payload(message)).into_owned()));
    json!({
        "id": legacy_id(message.id),
        "messageId": message.id.to_string(),
        "topic": topic.partitioned().to_string(),
        "partition": topic.partition(),
        "key": message.key,
        "producer": ticket.producer_name(),
        "publishTime": rfc3339(message.publish_time_ms),
        "publishTimeMs": message.publish_time_ms,
        "eventTimeMs": (message.event_time_ms > 0).then_some(message.event_time_ms),
        "replicatedFrom": message.origin.as_deref(),
        "redeliveryCount": ticket.redeliveries(),
        "properties": properties,
        "payload": payload,
    })
}

fn payload(message: &Message) -> &[u8] {
    message.value.as_deref().unwrap_or_default()
}
