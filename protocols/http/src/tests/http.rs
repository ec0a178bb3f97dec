//! Publishing, reading and acknowledging with plain HTTP.

use super::fixture::{Client, at, entry, request, sequence_id_of, stored};
use crate::SessionEnd;
use crate::route::{Request, Verb};
use api::event::{ClientEvent, ErrorCode};
use api::request::ClientRequest;
use serde_json::json;
use std::time::Duration;
use wire::payload::{PayloadView, decode_key};

const TOPIC: &str = "/topics/persistent/public/default/orders";

fn post(content_type: &str, query: &str, body: &str) -> Client {
    let request = request(Verb::Post, &format!("{TOPIC}{query}"));
    Client::serving(&Request { content_type: Some(content_type.to_owned()), ..request }, body, 0)
}

fn reads(query: &str) -> Client {
    Client::serving(&request(Verb::Get, &format!("{TOPIC}/subscription/audit{query}")), "", 0)
}

#[test]
fn a_body_that_is_no_json_is_one_message() {
    let mut client = post("application/x-www-form-urlencoded", "?key=k", "hello=1&x");
    let publish = client.published();
    let view = PayloadView::parse(&publish.body).unwrap();
    assert_eq!((view.payload.as_ref(), view.metadata.partition_key.as_deref()), (&b"hello=1&x"[..], Some("k")));
    client.handle_event(stored(&publish, 3));
    let result = json!({ "messageId": "7:3:-1", "errorCode": 0, "schemaVersion": 0 });
    assert_eq!(client.response(), (200, json!({ "messagePublishResults": [result], "schemaVersion": 0 })));
}

#[test]
fn each_message_of_a_request_has_its_own_result() {
    let body = "\u{feff}".to_owned()
        + r#"{"producerName":"x","messages":[{"payload":"a"},{"payload":{"b":1}},{"payload":"c"}]}"#;
    let mut client = post("application/json; charset=utf-8", "", &body);
    let publishes = [client.published(), client.published(), client.published()];
    assert_eq!(PayloadView::parse(&publishes[1].body).unwrap().payload, r#"{"b":1}"#);
    client.handle_event(stored(&publishes[2], 9));
    let producer_id = publishes[0].producer_id;
    let sequence_id = sequence_id_of(&publishes[0]);
    client.handle_event(ClientEvent::SendError {
        producer_id,
        sequence_id,
        code: ErrorCode::Storage,
        text: "full".to_owned(),
    });
    assert_eq!(client.end, None);
    client.advance(Duration::from_secs(30));
    let (status, response) = client.response();
    let results = &response["messagePublishResults"];
    assert_eq!((status, &results[0]["errorMsg"], &results[0]["errorCode"]), (200, &json!("full"), &json!(1)));
    assert!(results[1]["errorMsg"].as_str().unwrap().contains("unknown"), "post I1");
    assert_eq!(results[2]["messageId"], "7:9:-1");
}

#[test]
fn the_error_of_a_single_message_becomes_the_http_status() {
    let mut client = post("text/plain", "", "hello");
    let publish = client.published();
    let producer_id = publish.producer_id;
    let sequence_id = sequence_id_of(&publish);
    client.handle_event(ClientEvent::SendError {
        producer_id,
        sequence_id,
        code: ErrorCode::Invalid,
        text: "too large".to_owned(),
    });
    assert_eq!(client.response(), (400, json!({ "reason": "too large" })));
}

#[test]
fn a_publisher_to_a_moving_topic_is_told_to_try_again() {
    let mut client = Client::resolved(&request(Verb::Post, TOPIC), "hello", 0);
    let text = "Namespace bundle for topic (t) not served by this instance. Please redo the lookup.".to_owned();
    client.handle_event(ClientEvent::Rejected { request_id: 0, code: ErrorCode::NotOwned, text });
    let reason = "Namespace bundle for topic (t) is moving to another node: try again";
    assert_eq!(client.response(), (503, json!({ "reason": reason })));
}

#[test]
fn a_single_message_with_an_unknown_outcome_is_an_error() {
    let mut client = post("text/plain", "", "hello");
    client.published();
    client.advance(Duration::from_secs(30));
    let (status, response) = client.response();
    assert!(status == 503 && response["reason"].as_str().unwrap().contains("unknown"), "{response}");
}

#[test]
fn a_message_needs_only_the_partition_that_it_goes_to() {
    let mut client = Client::resolved(&request(Verb::Post, &format!("{TOPIC}?key=k")), "hello", 100);
    let ClientRequest::CreateProducer(publish) = client.requests.remove(0) else { panic!("no producer") };
    assert!(client.requests.is_empty(), "no other producer is created");
    client.handle_event(super::fixture::ready(publish.producer_id));
    assert_eq!(client.published().producer_id, publish.producer_id);
}

#[test]
fn a_partition_that_moves_takes_no_results_of_others_with_it() {
    let keyed = |key: &str| json!({ "payload": key, "key": key });
    let body = json!({ "messages": [keyed("a"), keyed("b"), keyed("a")] }).to_string();
    let request = Request { content_type: Some("application/json".to_owned()), ..request(Verb::Post, TOPIC) };
    let mut client = Client::serving(&request, &body, 2);
    let publishes = [client.published(), client.published(), client.published()];
    assert_ne!(publishes[0].producer_id, publishes[1].producer_id);
    client.handle_event(ClientEvent::ProducerClosed { producer_id: publishes[1].producer_id });
    client.handle_event(stored(&publishes[0], 1));
    assert_eq!(client.end, None);
    let mut fx = base::Effects::new();
    client.session.abort("the node is lost", &mut fx);
    let [crate::Effect::SessionEnd(SessionEnd::Response(response))] = &fx.take()[..] else { panic!("no answer") };
    let results: serde_json::Value = serde_json::from_str(&response.body).unwrap();
    let results = &results["messagePublishResults"];
    assert!(results[0]["messageId"].is_string(), "{results}");
    assert!(results[1]["errorMsg"].is_string() && results[2]["errorMsg"].is_string(), "post I1: {results}");
}

#[test]
fn a_read_ends_when_the_client_has_what_it_wants() {
    let mut client = reads("?max=2");
    for number in 0..3 {
        client.handle_event(ClientEvent::Entry(Box::new(entry(0, number, "x"))));
    }
    assert_eq!(client.payloads().len(), 2, "stream I1");
    client.advance(Duration::ZERO);
    assert!(matches!(client.end, Some(SessionEnd::Close { code: 1000, .. })), "{:?}", client.end);
    assert!(
        !client.requests.iter().any(|publish| matches!(publish, ClientRequest::Ack(_))),
        "that is for the client to say"
    );
}

#[test]
fn with_automatic_acknowledgement_a_message_counts_once_it_was_taken() {
    let mut client = reads("?ack=auto");
    client.handle_event(ClientEvent::Entry(Box::new(entry(0, 0, "x"))));
    client.handle_event(ClientEvent::Entry(Box::new(entry(0, 1, "y"))));
    let acks =
        |client: &Client| client.requests.iter().filter(|publish| matches!(publish, ClientRequest::Ack(_))).count();
    assert!(client.text().is_some() && acks(&client) == 0);
    assert!(client.text().is_some() && acks(&client) == 1);
    assert!(client.text().is_none() && acks(&client) == 2);
}

#[test]
fn a_read_ends_when_the_client_waits_no_longer() {
    let mut client = reads("?wait=50");
    client.advance(Duration::from_secs(49));
    client.handle_event(ClientEvent::Entry(Box::new(entry(0, 0, "x"))));
    assert_eq!(client.payloads(), ["x"]);
    client.advance(Duration::from_secs(49));
    assert_eq!(client.end, None);
    client.advance(Duration::from_secs(1));
    assert!(matches!(client.end, Some(SessionEnd::Close { code: 1000, .. })), "{:?}", client.end);
}

#[test]
fn text_is_readable_and_the_rest_is_base64() {
    let mut client = reads("");
    client.handle_event(ClientEvent::Entry(Box::new(entry(0, 0, "grüße"))));
    let line = client.json();
    assert!(line["payload"] == "grüße" && line.get("payloadBase64").is_none());
    let body = wire::payload::build_body(&Default::default(), &[0xff, 0]);
    client.handle_event(ClientEvent::Entry(Box::new(super::fixture::delivered(0, 1, body))));
    let line = client.json();
    assert!(line["payloadBase64"] == "/wA=" && line.get("payload").is_none());
}

#[test]
fn messages_are_acknowledged_by_their_ids_or_by_the_lines_that_were_read() {
    let target = format!("{TOPIC}/subscription/audit/ack");
    for body in [
        "7:1 7:2:-1\n",
        "\u{feff}7:1\r\n7:2\r\n",
        "\u{feff}{\"messageId\":\"7:1\"}\r\n{\"messageId\":\"7:2\"}\r\n",
        r#"["7:1","7:2"]"#,
        r#"{"messageIds":["7:1","7:2"]}"#,
        "{\"messageId\":\"7:1\",\"payload\":\"x\"}\n\n{\"messageId\":\"7:2\"}\n",
    ] {
        let mut client = Client::resolved(&request(Verb::Post, &target), body, 0);
        let ClientRequest::AckSubscription(publish) = client.requests.remove(0) else { panic!("no acknowledgement") };
        assert_eq!(publish.ids.iter().map(|id| id.position).collect::<Vec<_>>(), [at(1), at(2)], "{body}");
        client.handle_event(ClientEvent::Success { request_id: 0 });
        assert_eq!(client.response().0, 204);
    }
}

#[test]
fn a_key_in_the_query_keeps_its_bytes() {
    for (query, key) in [("%00%FE", &b"\0\xfe"[..]), ("a+%FF&key=b", b"a \xff"), ("%C3%A9", "é".as_bytes())] {
        let post = request(Verb::Post, &format!("{TOPIC}?key={query}"));
        let body = Client::serving(&post, "v", 0).published().body;
        let metadata = PayloadView::parse(&body).unwrap().metadata;
        let stored = decode_key(metadata.partition_key().as_bytes(), metadata.partition_key_b64_encoded());
        assert_eq!(&stored[..], key, "{query}");
    }
}
