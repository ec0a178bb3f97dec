//! The output formats of `meridian consume`.

use crate::template::rfc3339;
use client::pulsar::{MessageId, Received};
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
    pub(super) fn print(&self, message: &Received) -> io::Result<()> {
        let text = match self.format {
            Format::Raw => return term::byte_line(&message.payload),
            Format::Text => String::from_utf8_lossy(&message.payload).into_owned(),
            Format::Long => self.long(message),
            Format::Json => as_json(message).to_string(),
        };
        term::line(&if self.is_terminal { term::escape_controls(&text) } else { text })
    }

    fn long(&self, message: &Received) -> String {
        let Received { id, topic, producer, .. } = message;
        let origin = if self.has_legacy_columns {
            legacy_id(*id)
        } else {
            let partition = id.partition.map_or_else(|| "-".to_owned(), |partition| partition.to_string());
            format!("{id} topic={} partition={partition}", topic.partitioned())
        };
        let (key, text) = (message.key.as_deref().unwrap_or("-"), String::from_utf8_lossy(&message.payload));
        format!("{} {origin} key={key} from={producer} {text}", rfc3339(message.publish_time_ms))
    }
}

/// `LEDGER:ENTRY:INDEX`, without the partition.
fn legacy_id(id: MessageId) -> String {
    format!("{}:{}:{}", id.ledger, id.entry, id.batch_index.map_or(-1, i64::from))
}

fn as_json(message: &Received) -> Value {
    let properties: Map<String, Value> =
        message.properties.iter().map(|property| (property.key.clone(), Value::from(property.value.clone()))).collect();
    // Embedded JSON is easier to use with jq than a string.
    let payload = serde_json::from_slice::<Value>(&message.payload)
        .unwrap_or_else(|_| Value::from(String::from_utf8_lossy(&message.payload).into_owned()));
    json!({
        "id": legacy_id(message.id),
        "messageId": message.id.to_string(),
        "topic": message.topic.partitioned().to_string(),
        "partition": message.id.partition,
        "key": message.key,
        "producer": message.producer,
        "publishTime": rfc3339(message.publish_time_ms),
        "publishTimeMs": message.publish_time_ms,
        "eventTimeMs": message.event_time_ms,
        "replicatedFrom": message.replicated_from,
        "redeliveryCount": message.redeliveries,
        "properties": properties,
        "payload": payload,
    })
}
