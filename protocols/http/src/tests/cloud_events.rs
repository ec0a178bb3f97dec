//! Publishing and reading CloudEvents.

use super::fixture::{Client, delivered, request};
use crate::route::{Request, Verb};
use api::event::ClientEvent;
use serde_json::{Value, json};

const TOPIC: &str = "/topics/persistent/public/default/orders";
const VERSION: (&str, &str) = ("specversion", "1.0");
const STRUCTURED: &str = "application/CloudEvents+json; charset=utf-8";

fn post(content_type: &str, headers: &[(&str, &str)]) -> Request {
    let event_headers = headers.iter().map(|&(name, value)| (name.to_owned(), value.to_owned())).collect();
    Request { content_type: Some(content_type.to_owned()), event_headers, ..request(Verb::Post, TOPIC) }
}

/// The line that a reader with this query gets for a request's first message.
fn line(post: &Request, body: &str, query: &str) -> String {
    let publish = Client::serving(post, body, 0).published();
    let mut reader = Client::serving(&request(Verb::Get, &format!("{TOPIC}/subscription/audit{query}")), "", 0);
    reader.handle_event(ClientEvent::Entry(Box::new(delivered(0, 0, publish.body))));
    reader.text().unwrap()
}

fn round_trip(post: &Request, body: &str) -> Value {
    serde_json::from_str(&line(post, body, "?cloudEvents=true")).unwrap()
}

#[test]
fn binary_mode_stores_headers_as_properties() {
    let post = post("application/json", &[VERSION, ("partitionkey", "k")]);
    let message = round_trip(&post, r#"{"a": 1}"#);
    let properties = json!({ "ce_specversion": "1.0", "ce_partitionkey": "k", "content-type": "application/json" });
    assert_eq!((&message["properties"], &message["key"]), (&properties, &json!("k")));
    assert_eq!(message["payload"], r#"{"a": 1}"#);
    let event =
        json!({ "specversion": "1.0", "partitionkey": "k", "datacontenttype": "application/json", "data": { "a": 1 } });
    assert_eq!(message["cloudEvent"], event);
    assert!(!line(&post, "{}", "").contains("cloudEvent"));
    assert_eq!(round_trip(&Request { query: "key=own".to_owned(), ..post }, "{}")["key"], "own");
}

#[test]
fn header_values_are_decoded_once() {
    let cases =
        [("%E2%82%ac%20+%2541", "€ +%41"), (r#""a \"b\"""#, r#"a "b""#), ("5%", "5%"), ("%C0", "%C0"), ("\"", "\"")];
    for (sent, expected) in cases {
        assert_eq!(round_trip(&post("text/plain", &[VERSION, ("id", sent)]), "")["cloudEvent"]["id"], expected);
    }
}

#[test]
fn data_is_json_text_or_base64() {
    for (content_type, body, data, base64) in [
        ("application/json", r#"{"messages":[{"role":"x"}]}"#, json!({ "messages": [{ "role": "x" }] }), None),
        ("application/json", "1}", Value::Null, Some("MX0=")),
        ("application/json", "\"\n\"", Value::Null, Some("Igoi")),
        ("application/json", "", Value::Null, None),
        ("text/plain", "1\n", json!("1\n"), None),
        ("image/png", "1", Value::Null, Some("MQ==")),
    ] {
        let event = &round_trip(&post(content_type, &[VERSION, ("data", "reserved")]), body)["cloudEvent"];
        assert_eq!((&event["data"], event["data_base64"].as_str()), (&data, base64), "{body}");
    }
}

#[test]
fn structured_mode_keeps_the_body_and_ignores_headers() {
    let body = "{\"specversion\": \"1.0\",\r\n\"partitionkey\": \"k\", \"data\": 123456789012345678901234567890}\n";
    let post = post(STRUCTURED, &[VERSION]);
    let message = round_trip(&post, body);
    assert_eq!((&message["payload"], &message["key"]), (&json!(body), &json!("k")));
    assert_eq!(message["properties"], json!({ "content-type": STRUCTURED }));
    let end = r#""cloudEvent":{"specversion": "1.0","partitionkey": "k", "data": 123456789012345678901234567890}}"#;
    assert!(line(&post, body, "?cloudEvents=true").ends_with(end));
}

#[test]
fn an_invalid_structured_event_is_rejected() {
    for body in ["", "{}", "hello", r#"{"specversion":1}"#, &"[".repeat(100_000)] {
        assert_eq!(Client::resolved(&post(STRUCTURED, &[]), body, 0).response().0, 400);
    }
}

#[test]
fn other_requests_gain_no_properties() {
    let envelope = r#"{"messages":[{"payload":"x"}]}"#;
    for (post, body) in [(post("text/plain", &[("id", "1")]), "x"), (post("application/json", &[VERSION]), envelope)] {
        let message = round_trip(&post, body);
        assert_eq!((&message["payload"], &message["properties"]), (&json!("x"), &json!({})));
        assert_eq!(message.get("cloudEvent"), None);
    }
}
