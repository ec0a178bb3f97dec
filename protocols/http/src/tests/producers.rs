//! WebSocket producers.

use super::fixture::{Client, at, local_owner, ready, request, sequence_id_of, stored};
use crate::SessionEnd;
use crate::id::MessageId;
use crate::route::Verb;
use api::event::{ClientEvent, ErrorCode, LookupResult};
use api::request::ClientRequest;
use serde_json::json;
use std::time::Duration;
use wire::commands::BrokerUrls;
use wire::payload::PayloadView;
use wire::pulsar::CompressionType;

const PRODUCER: &str = "/ws/v2/producer/persistent/public/default/orders";

fn client(query: &str, partitions: u32) -> Client {
    Client::serving(&request(Verb::Get, &format!("{PRODUCER}{query}")), "", partitions)
}

#[test]
fn a_message_is_stored_as_pulsars_clients_store_it_and_answered_when_it_is_durable() {
    let mut client = client("", 0);
    assert!(client.begun);
    client.send(
        r#"{"payload":"aGVsbG8=","properties":{"a":"b"},"context":"7","key":"k","eventTime":"2026-01-02T03:04:05.678Z",
            "deliverAfterMs":1000,"replicationClusters":["west"]}"#,
    );
    let publish = client.published();
    let view = PayloadView::parse(&publish.body).unwrap();
    assert_eq!(view.payload, "hello");
    let metadata = view.metadata;
    assert_eq!((metadata.producer_name.as_str(), metadata.sequence_id), ("producer-0", 0));
    assert_eq!((metadata.partition_key.as_deref(), metadata.event_time()), (Some("k"), 1_767_323_045_678));
    assert_eq!(metadata.deliver_at_time, Some(i64::try_from(client.now.wall_ms).unwrap() + 1000));
    assert_eq!((metadata.properties.len(), metadata.replicate_to), (1, vec!["west".to_owned()]));
    assert!(!client.session.has_text(), "nothing is said before it is durable");
    client.handle_event(stored(&publish, 3));
    let id = MessageId::new(at(3), -1).encode();
    assert_eq!(
        client.json(),
        json!({"result": "ok", "messageId": id, "context": "7", "errorCode": 0, "schemaVersion": 0})
    );
}

/// Pulsar reads these with Jackson, and the Python example in its documentation sends a number as `context`.
#[test]
fn scalars_are_converted_to_the_type_of_their_field_and_null_is_absent() {
    let mut client = client("?initialSequenceId=-1", 0);
    client.send(
        r#"{"payload":"aGk=","context":5,"key":7,"properties":{"a":1,"b":true,"c":1.5,"d":null},"deliverAt":null,
            "deliverAfterMs":"100","sequenceId":-1,"disableReplication":null,"replicationClusters":null}"#,
    );
    let publish = client.published();
    let metadata = PayloadView::parse(&publish.body).unwrap().metadata;
    let properties: Vec<_> = metadata.properties.iter().map(|pair| (pair.key.as_str(), pair.value.as_str())).collect();
    assert_eq!(properties, [("a", "1"), ("b", "true"), ("c", "1.5")]);
    assert_eq!((metadata.partition_key(), metadata.sequence_id, metadata.replicate_to.len()), ("7", 0, 0));
    assert_eq!(metadata.deliver_at_time, Some(i64::try_from(client.now.wall_ms).unwrap() + 100));
    client.handle_event(stored(&publish, 3));
    assert_eq!(client.json()["context"], "5");

    client
        .send(r#"{"payload":"","deliverAt":1800000000000.7,"disableReplication":"true","properties":null,"key":null}"#);
    let metadata = PayloadView::parse(&client.published().body).unwrap().metadata;
    assert_eq!((metadata.deliver_at_time, metadata.partition_key), (Some(1_800_000_000_000), None));
    assert_eq!(metadata.replicate_to, ["__local__"]);
    for field in [r#""key":[1]"#, r#""properties":{"a":{}}"#, r#""deliverAt":"soon""#, r#""disableReplication":"x""#] {
        client.send(&format!(r#"{{"payload":"",{field}}}"#));
        assert_eq!(client.json()["result"], "send-error:3", "{field}");
    }
}

#[test]
fn an_invalid_message_gets_an_error_and_does_not_affect_others() {
    let mut client = client("", 0);
    for (text, code) in [
        ("hello", 3),
        ("[", 3),
        ("{}", 7),
        (r#"{"payload":"!"}"#, 7),
        (r#"{"payload":"","eventTime":"soon"}"#, 7),
        (r#"{"payload":5}"#, 7),
    ] {
        client.send(text);
        let response = client.json();
        assert_eq!(response["result"], format!("send-error:{code}"), "{text}: {response}");
        assert!(response["errorMsg"].is_string());
    }
    client.send(r#"{"payload":"","context":"c"}"#);
    let publish = client.published();
    let text = "the backlog is over its quota".to_owned();
    let producer_id = publish.producer_id;
    let sequence_id = sequence_id_of(&publish);
    client.handle_event(ClientEvent::SendError {
        producer_id,
        sequence_id,
        code: ErrorCode::BacklogQuotaExceeded,
        text,
    });
    let response = client.json();
    assert_eq!((&response["result"], &response["context"]), (&json!("send-error:8"), &json!("c")));
    assert_eq!(client.end, None);
}

#[test]
fn keys_have_their_partition_and_other_messages_keep_their_order() {
    let mut client = client("", 4);
    let partitions = |client: &mut Client, text: &str| {
        for _ in 0..8 {
            client.send(text);
        }
        let mut partitions: Vec<u64> = (0..8).map(|_| client.published().producer_id).collect();
        partitions.dedup();
        partitions
    };
    assert_eq!(partitions(&mut client, r#"{"payload":"","key":"hello"}"#), [99_162_322 % 4]);
    assert_eq!(partitions(&mut client, r#"{"payload":""}"#).len(), 1);
    let mut spread = self::client("?messageRoutingMode=RoundRobinPartition", 4);
    assert_eq!(partitions(&mut spread, r#"{"payload":""}"#).len(), 8);
}

#[test]
fn the_default_hash_follows_the_topic_and_a_named_one_does_not() {
    let java = 96_354 % 7;
    let murmur2 = 479_470_107 % 7;
    for (is_kafka, query, expected) in [
        (false, "", java),
        (true, "", murmur2),
        (true, "hashingScheme=JavaStringHash", java),
        (false, "hashingScheme=Murmur2", murmur2),
    ] {
        let mut socket = Client::serving_as(&request(Verb::Get, &format!("{PRODUCER}?{query}")), "", 7, is_kafka);
        socket.send(r#"{"payload":"","key":"abc"}"#);
        assert_eq!(socket.published().producer_id, expected, "{is_kafka} {query}");
        let path = format!("/topics/persistent/public/default/orders?key=abc&{query}");
        let mut post = Client::serving_as(&request(Verb::Post, &path), "v", 7, is_kafka);
        assert_eq!(post.published().producer_id, expected, "{is_kafka} {query}");
    }
}

#[test]
fn messages_without_a_key_keep_their_partition_when_it_moves() {
    let mut client = client("", 8);
    client.send(r#"{"payload":""}"#);
    let first = client.published().producer_id;
    for id in 0..8 {
        client.handle_event(ClientEvent::ProducerClosed { producer_id: id });
        client.advance(Duration::from_secs(1));
        client.handle_event(ClientEvent::Lookup { request_id: id, outcome: Ok(local_owner()) });
        client.requests.clear();
        let ClientEvent::ProducerReady(mut anew) = ready(id) else { unreachable!() };
        anew.name = format!("another-{id}");
        client.handle_event(ClientEvent::ProducerReady(anew));
        client.send(r#"{"payload":""}"#);
        assert_eq!(client.published().producer_id, first, "their order would be lost");
    }
}

#[test]
fn a_client_that_reads_no_responses_is_paused() {
    let mut client = client("", 0);
    let mut sent = 0;
    while client.session.may_read() {
        client.send("{}");
        sent += 1;
    }
    assert_eq!(sent, 1000, "produce I1");
    client.json();
    assert!(client.session.may_read());
    let large = json!({ "payload": "AAAA".repeat(1 << 20) }).to_string();
    let mut client = self::client("", 0);
    for _ in 0..4 {
        assert!(client.session.may_read());
        client.send(&large);
    }
    assert!(!client.session.may_read(), "produce I1: 16 MiB are under way");
    let publish = client.published();
    client.handle_event(stored(&publish, 0));
    assert!(!client.session.may_read(), "the answer may be as large");
    client.json();
    assert!(client.session.may_read());
}

#[test]
fn a_client_may_encrypt_its_payloads_itself() {
    use base64::Engine;
    let keys = base64::engine::general_purpose::STANDARD.encode(r#"{"k":{"keyValue":"AAEC","metadata":{"v":"1"}}}"#);
    let mut client = client(&format!("?encryptionKeys={}", keys.replace('+', "%2B")), 0);
    client.send(r#"{"payload":"AAEC","encryptionParam":"AQI=","compressionType":"LZ4","uncompressedMessageSize":9}"#);
    let metadata = PayloadView::parse(&client.published().body).unwrap().metadata;
    assert_eq!((metadata.encryption_keys[0].key.as_str(), metadata.compression()), ("k", CompressionType::Lz4));
    assert_eq!((metadata.uncompressed_size(), metadata.encryption_param().len()), (9, 2));
    client.send(r#"{"payload":"AAEC","compressionType":"LZ4"}"#);
    assert_eq!(client.json()["result"], "send-error:7");
}

#[test]
fn a_moved_topic_is_followed_and_unknown_outcomes_are_reported() {
    let mut client = client("", 0);
    client.send(r#"{"payload":"","context":"a"}"#);
    client.published();
    client.handle_event(ClientEvent::ProducerClosed { producer_id: 0 });
    assert_eq!((client.json()["context"].as_str(), client.session.may_read()), (Some("a"), false));
    client.advance(Duration::from_secs(1));
    assert!(matches!(client.requests.remove(0), ClientRequest::Lookup { .. }));
    let urls = BrokerUrls { plain: Some("pulsar://node-2:6650".to_owned()), tls: None };
    client.handle_event(ClientEvent::Lookup {
        request_id: 0,
        outcome: Ok(LookupResult { is_local: false, urls, ..local_owner() }),
    });
    assert_eq!(client.remote_urls, ["pulsar://node-2:6650"]);
    assert!(matches!(
        client.remote_requests[..],
        [(1, ClientRequest::Authenticate(_)), (1, ClientRequest::CreateProducer(_))]
    ));
    client.handle_event(ready(0));
    client.send(r#"{"payload":""}"#);
    assert!(matches!(client.remote_requests[2..], [(1, ClientRequest::Publish(_))]));
}

#[test]
fn an_unavailable_topic_closes_the_session() {
    let mut client = client("", 0);
    client.handle_event(ClientEvent::ProducerClosed { producer_id: 0 });
    for _ in 0..31 {
        client.advance(Duration::from_secs(1));
        if client.requests.pop().is_some() {
            client.handle_event(ClientEvent::Lookup {
                request_id: 0,
                outcome: Err((ErrorCode::NotReady, "not yet".to_owned())),
            });
        }
    }
    assert!(matches!(client.end, Some(SessionEnd::Close { code: 1013, .. })), "{:?}", client.end);
}
