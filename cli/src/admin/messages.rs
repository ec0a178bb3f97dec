//! Per-message display of entries from the admin API, which sends them decompressed with metadata in headers.

use super::show;
use super::show::OutputFormat;
use crate::finding::print_json;
use crate::json_payload::JsonPayload;
use crate::template::rfc3339;
use base64::prelude::{BASE64_STANDARD, Engine};
use bytes::Bytes;
use client::admin::api::{Api, ensure_success};
use client::admin::request::Request;
use client::admin::value::scalar;
use client::exit::Failure;
use client::http::HttpResponse;
use serde_json::{Value, json};
use wire::payload::BatchView;

/// Displayed fields, and their header names after `X-Pulsar-`.
const DETAILS: [(&str, &str); 11] = [
    ("messageId", "message-id"),
    ("publishTime", "publish-time"),
    ("eventTime", "event-time"),
    ("deliverAt", "deliver-at-time"),
    ("producer", "producer-name"),
    ("replicatedFrom", "replicated-from"),
    ("key", "partition-key"),
    ("compression", "compression"),
    ("chunk", "chunk-id"),
    ("chunks", "num-chunks-from-msg"),
    ("marker", "marker-type"),
];
/// The status for a position past the end of the backlog.
const NO_MORE: u16 = 404;

#[derive(Debug)]
struct Message {
    details: Value,
    payload: Bytes,
}

pub(super) async fn peek(api: &Api, request: &Request, form: OutputFormat) -> Result<(), Failure> {
    let number = |key: &str| {
        let number = request.local[key].as_u64().and_then(|number| usize::try_from(number).ok());
        number.filter(|number| *number > 0).ok_or_else(|| Failure::usage(format!("--{key} must be 1 or more")))
    };
    let count = number("count")?;
    let first = number("position")?;
    let mut messages = Vec::new();
    for position in first.. {
        let response = api.request("GET", &format!("{}/{position}", request.path), None).await?;
        if response.status == NO_MORE && position > first {
            break;
        }
        if response.header("x-pulsar-marker-type").is_none() || request.is("markers") {
            messages.extend(unpack(ensure_success(response)?));
        }
        if messages.len() >= count {
            break;
        }
    }
    if request.is("details") || (form == OutputFormat::Table && term::is_terminal()) {
        return print(&messages, form);
    }
    // For scripts: only the payloads, with JSON payloads printed as JSON.
    for message in &messages {
        if form == OutputFormat::Json
            && let JsonPayload::Verbatim(json) = JsonPayload::new(&message.payload)
        {
            print_json(&json)?;
            continue;
        }
        let parsed = serde_json::from_slice(&message.payload)
            .ok()
            .filter(|_| form != OutputFormat::Table || messages.len() == 1);
        if form == OutputFormat::Yaml {
            term::output("---")?;
        }
        show::print(&parsed.unwrap_or_else(|| json!(readable(&message.payload))), form)?;
    }
    Ok(())
}

pub(super) async fn entry(api: &Api, request: &Request, form: OutputFormat) -> Result<(), Failure> {
    print(&unpack(ensure_success(api.request("GET", &request.path, None).await?)?), form)
}

/// Splits an entry into messages. If that fails, the entry is shown whole, with the reason.
fn unpack(mut response: HttpResponse) -> Vec<Message> {
    let payload = Bytes::from(std::mem::take(&mut response.body));
    let header = |name: &str| response.header(&format!("x-pulsar-{name}"));
    let mut details: Value = DETAILS.iter().filter_map(|(key, name)| Some((*key, header(name)?))).collect();
    details["properties"] =
        header("property").and_then(|text| serde_json::from_str(text).ok()).unwrap_or_else(|| json!({}));
    if header("is-encrypted") == Some("true") {
        details["unread"] = json!("it is encrypted");
    } else if let Some(count) = header("num-batch-message").and_then(|count| count.parse().ok()) {
        match BatchView::new(payload.clone(), count).collect::<Result<Vec<_>, _>>() {
            Ok(batch) => {
                return batch.into_iter().enumerate().map(|(index, one)| of_batch(&details, index, one)).collect();
            }
            Err(error) => details["unread"] = json!(error.to_string()),
        }
    }
    vec![Message { details, payload }]
}

fn of_batch(entry: &Value, index: usize, message: wire::payload::BatchMessage) -> Message {
    let mut details = entry.clone();
    let own = message.metadata;
    details["messageId"] = json!(format!("{}:{index}", scalar(&entry["messageId"])));
    details["key"] = json!(own.partition_key);
    details["eventTime"] = json!(own.event_time.filter(|time| *time > 0).map(rfc3339));
    details["properties"] = own.properties.into_iter().map(|pair| (pair.key, pair.value)).collect();
    if let Value::Object(details) = &mut details {
        details.retain(|_, value| !value.is_null());
    }
    Message { details, payload: message.payload }
}

fn print(messages: &[Message], form: OutputFormat) -> Result<(), Failure> {
    if form == OutputFormat::Table {
        let block = |one: &Message| format!("{}\n{}\n", show::rows(&one.details).join("\n"), readable(&one.payload));
        return show::lines(&messages.iter().map(block).collect::<Vec<_>>());
    }
    let whole = |Message { details, payload }: &Message| {
        let mut details = details.clone();
        match std::str::from_utf8(payload) {
            Ok(text) => details["payload"] = json!(text),
            Err(_) => details["payloadBase64"] = json!(BASE64_STANDARD.encode(payload)),
        }
        details
    };
    show::print(&messages.iter().map(whole).collect(), form)
}

/// Text as it is, anything else as a hex dump.
pub(super) fn readable(payload: &[u8]) -> String {
    let line = |(row, bytes): (usize, &[u8])| {
        let hex: String = bytes.iter().map(|byte| format!("{byte:02x} ")).collect();
        let letters: String =
            bytes.iter().map(|&byte| if matches!(byte, b' '..=b'~') { char::from(byte) } else { '.' }).collect();
        format!("{:08x}  {hex:<48} |{letters}|", row * 16)
    };
    match std::str::from_utf8(payload) {
        Ok(text) if !text.contains('\0') => text.to_owned(),
        _ => payload.chunks(16).enumerate().map(line).collect::<Vec<_>>().join("\n"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use wire::payload::BatchBuilder;
    use wire::pulsar::SingleMessageMetadata;

    #[test]
    fn batch_is_split_into_messages_and_a_corrupt_one_is_shown_whole() {
        let mut batch = BatchBuilder::default();
        batch.push(SingleMessageMetadata { partition_key: Some("k".to_owned()), ..Default::default() }, b"one");
        batch.push(SingleMessageMetadata::default(), b"\xffA");
        let headers = [("Message-ID", "3:4"), ("num-batch-message", "2"), ("partition-key", "k")];
        let headers = headers.map(|(name, value)| (format!("X-Pulsar-{name}"), value.to_owned()));
        let opened = |body: &[u8]| unpack(HttpResponse { status: 200, body: body.to_vec(), headers: headers.to_vec() });
        let messages = opened(&batch.finish());
        assert_eq!(messages[0].details, json!({ "messageId": "3:4:0", "key": "k", "properties": {} }));
        assert_eq!(messages[1].details, json!({ "messageId": "3:4:1", "properties": {} }));
        assert_eq!(readable(&messages[0].payload), "one");
        assert_eq!(readable(&messages[1].payload), format!("00000000  {:<48} |.A|", "ff 41"));
        assert!(
            matches!(opened(b"cut").as_slice(), [one] if one.payload == "cut" && one.details["unread"].is_string())
        );
    }
}
