//! `meridian get`: the latest value of a key, from the HTTP API's key lookup.

use crate::finding::{one_line, print_json};
use crate::json_payload::{JsonMessage, JsonPayload};
use api::key_lookup::KEY_BYTES_MAX;
use base::TopicName;
use base64::prelude::{BASE64_STANDARD, Engine};
use client::exit::Failure;
use client::http::{HttpResponse, encode_bytes};
use client::node::{parse_topic, topic_path};
use client::runtime::block_on;
use serde_json::{Value, json};
use std::io::{Write, stdout};
use term::flags::RegionArgs;
use term::format::OutputArgs;

/// JSON fields, and their header names after `X-Pulsar-`.
const DETAILS: [(&str, &str); 5] = [
    ("messageId", "message-id"),
    ("publishTime", "publish-time"),
    ("eventTime", "event-time"),
    ("producer", "producer-name"),
    ("replicatedFrom", "replicated-from"),
];

#[derive(Debug, clap::Args)]
#[command(
    after_help = "Prints the value as text and a newline. The first lookup on a topic builds its key index, and \
    takes longer.\nRequires permission to consume from the topic.\nExit code 0: found; 1: the key is unknown or deleted, \
    or the request was refused.\n\nExamples:\n  meridian get acme/orders/status order-17\n  meridian get prices EUR/USD \
    --json\n  meridian get images logo --raw > logo.png"
)]
pub(crate) struct GetArgs {
    /// The topic; all partitions of a partitioned topic are searched
    #[arg(value_name = "TOPIC")]
    topic: String,
    /// The message key
    #[arg(value_name = "KEY")]
    key: String,
    /// KEY is a binary key, written in Base64
    #[arg(long)]
    base64: bool,
    /// Print exactly the bytes of the value, without a newline
    #[arg(long)]
    raw: bool,
    #[command(flatten)]
    region: RegionArgs,
    #[command(flatten)]
    output: OutputArgs,
}

/// Runs the command.
pub(crate) fn run(args: &GetArgs) -> Result<(), Failure> {
    let topic = parse_topic(&args.topic)?;
    if args.raw && args.output.is_json() {
        return Err(Failure::usage("give --raw or --json, not both"));
    }
    let response = block_on(fetch(args, &topic)).map_err(|failure| failure.map_reason(one_line))?;
    if args.output.is_json() {
        return print_json(&as_json(&topic, &args.key, &response));
    }
    if args.raw {
        let mut out = stdout().lock();
        return out.write_all(&response.body).and_then(|()| out.flush()).or_else(term::ignore_closed_pipe);
    }
    let text = String::from_utf8_lossy(&response.body);
    term::output(&if term::is_terminal() { term::escape_controls(&text) } else { text.into_owned() })
}

async fn fetch(args: &GetArgs, topic: &TopicName) -> Result<HttpResponse, Failure> {
    let key = match args.base64 {
        true => {
            BASE64_STANDARD.decode(&args.key).map_err(|error| Failure::usage(format!("KEY is not Base64: {error}")))?
        }
        false => args.key.clone().into_bytes(),
    };
    if key.len() > KEY_BYTES_MAX {
        return Err(Failure::usage(format!(
            "the key has {} bytes, and a lookup takes at most {KEY_BYTES_MAX}",
            key.len()
        )));
    }
    // In the query, a key like `..` is safe from proxies that normalize paths.
    let path = format!("/topics/{}/keys?key={}", topic_path(topic), encode_bytes(&key));
    match args.region.node()?.request(&path).await? {
        response if response.is_success() => Ok(response),
        response if response.is_unknown_path() => {
            Err(Failure::refused("the node is of an older version, which has no key lookup: upgrade it"))
        }
        response => Err(response.failure()),
    }
}

fn as_json(topic: &TopicName, key: &str, response: &HttpResponse) -> JsonMessage {
    let header = |name: &str| response.header(&format!("x-pulsar-{name}"));
    let mut shown: Value = DETAILS.iter().map(|(field, name)| (*field, header(name))).collect();
    shown["topic"] = json!(topic.partitioned().to_string());
    shown["partition"] = json!(header("partition").and_then(|number| number.parse::<u32>().ok()));
    shown["key"] = json!(key);
    shown["properties"] = header("property").and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default();
    let payload = std::str::from_utf8(&response.body).is_ok().then(|| JsonPayload::new(&response.body));
    if payload.is_none() {
        shown["payloadBase64"] = json!(BASE64_STANDARD.encode(&response.body));
    }
    JsonMessage { details: shown, payload }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn json_has_the_metadata_and_a_payload_that_loses_no_byte() {
        let topic = TopicName::parse("acme/orders/t").unwrap();
        let headers = [("Message-ID", "3:4:2"), ("partition", "2"), ("PROPERTY", r#"{"a":"\u00fc"}"#)];
        let headers = headers.map(|(name, value)| (format!("X-Pulsar-{name}"), value.to_owned())).to_vec();
        let message = |body: &[u8]| {
            as_json(&topic, "k", &HttpResponse { status: 200, body: body.to_vec(), headers: headers.clone() })
        };
        assert!(serde_json::to_string(&message(b"1.10")).unwrap().ends_with(r#""payload":1.10}"#));
        let shown = |body: &[u8]| json!(message(body));
        let one = shown(br#"{"n":1}"#);
        assert_eq!([&one["messageId"], &one["partition"]], [&json!("3:4:2"), &json!(2)]);
        assert_eq!([&one["properties"], &one["payload"]], [&json!({ "a": "ü" }), &json!({ "n": 1 })]);
        assert_eq!(shown(b"text")["payload"], "text");
        assert_eq!(shown(b"\xff")["payloadBase64"], "/w==");
    }
}
