//! The output formats of `meridian consume`.

use crate::json_payload::{JsonMessage, JsonPayload};
use crate::template::rfc3339;
use base::TopicName;
use base64::prelude::{BASE64_STANDARD, Engine};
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
            Format::Json => serde_json::to_string(&as_json(topic, received))?,
        };
        term::line(&if self.is_terminal { term::escape_controls(&text) } else { text })
    }

    fn long(&self, topic: &TopicName, Received { message, ticket }: &Received) -> String {
        let id = message.id;
        let producer = ticket.producer_name();
        let origin = if self.has_legacy_columns {
            legacy_id(id)
        } else {
            let partition = topic.partition().map_or_else(|| "-".to_owned(), |partition| partition.to_string());
            format!("{id} topic={} partition={partition}", topic.partitioned())
        };
        let key = message.key.as_deref().unwrap_or("-");
        let text = String::from_utf8_lossy(payload(message));
        format!("{} {origin} key={key} from={producer} {text}", rfc3339(message.publish_time_ms))
    }
}

/// `LEDGER:ENTRY:INDEX`, without the partition.
fn legacy_id(id: MessageId) -> String {
    format!("{}:{}:{}", id.ledger, id.entry, id.batch_index)
}

fn as_json(topic: &TopicName, Received { message, ticket }: &Received) -> JsonMessage {
    let properties: Map<String, Value> =
        message.properties.iter().map(|(key, value)| (key.clone(), Value::from(value.clone()))).collect();
    let mut details = json!({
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
    });
    if message.value.is_none() {
        details["nullValue"] = json!(true);
    } else if std::str::from_utf8(payload(message)).is_err() {
        details["payloadBase64"] = json!(BASE64_STANDARD.encode(payload(message)));
    }
    JsonMessage { details, payload: Some(JsonPayload::new(payload(message))) }
}

fn payload(message: &Message) -> &[u8] {
    message.value.as_deref().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use client::pulsar::Stored;

    /// The fields that follow the properties.
    fn payload_fields(value: Option<&'static [u8]>) -> String {
        let received =
            Received::detached(Message { value: value.map(Into::into), ..Message::default() }, Stored::default());
        let line = serde_json::to_string(&as_json(&TopicName::parse("acme/orders/t").unwrap(), &received)).unwrap();
        line.split_once(r#""properties":{},"#).unwrap().1.strip_suffix('}').unwrap().to_owned()
    }

    #[test]
    fn json_payloads_lose_only_whitespace() {
        for (sent, shown) in [
            ("123456789012345678901234567890", "123456789012345678901234567890"),
            ("{\"a\": 1.10,\r\n \"a\": 2}\n", r#"{"a":1.10,"a":2}"#),
            (r#"["a \" b\\", " ", 1e2]"#, r#"["a \" b\\"," ",1e2]"#),
            ("1 2", r#""1 2""#),
        ] {
            assert_eq!(payload_fields(Some(sent.as_bytes())), format!(r#""payload":{shown}"#));
        }
    }

    #[test]
    fn null_empty_and_binary_values_differ_in_json() {
        assert_eq!(payload_fields(None), r#""nullValue":true,"payload":"""#);
        assert_eq!(payload_fields(Some(b"")), r#""payload":"""#);
        assert_eq!(payload_fields(Some(b"null")), r#""payload":null"#);
        assert_eq!(payload_fields(Some(b"\xff")), "\"payloadBase64\":\"/w==\",\"payload\":\"\u{fffd}\"");
    }
}
