//! WebSockets that publish.

use super::bed::{Client, at, here, ready, request, stored};
use crate::End;
use crate::id::MessageId;
use crate::route::Verb;
use broker::ask::Ask;
use broker::fact::{Fact, Home, Why};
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
    client.says(
        r#"{"payload":"aGVsbG8=","properties":{"a":"b"},"context":"7","key":"k","eventTime":"2026-01-02T03:04:05.678Z",
            "deliverAfterMs":1000,"replicationClusters":["west"]}"#,
    );
    let ask = client.published();
    let view = PayloadView::parse(&ask.body).unwrap();
    assert_eq!(view.payload, "hello");
    let metadata = view.metadata;
    assert_eq!((metadata.producer_name.as_str(), metadata.sequence_id), ("producer-0", 0));
    assert_eq!((metadata.partition_key.as_deref(), metadata.event_time()), (Some("k"), 1_767_323_045_678));
    assert_eq!(metadata.deliver_at_time, Some(i64::try_from(client.now.wall_ms).unwrap() + 1000));
    assert_eq!((metadata.properties.len(), metadata.replicate_to), (1, vec!["west".to_owned()]));
    assert!(!client.session.has_text(), "nothing is said before it is durable");
    client.hear(stored(&ask, 3));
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
    client.says(
        r#"{"payload":"aGk=","context":5,"key":7,"properties":{"a":1,"b":true,"c":1.5,"d":null},"deliverAt":null,
            "deliverAfterMs":"100","sequenceId":-1,"disableReplication":null,"replicationClusters":null}"#,
    );
    let ask = client.published();
    let metadata = PayloadView::parse(&ask.body).unwrap().metadata;
    let properties: Vec<_> = metadata.properties.iter().map(|pair| (pair.key.as_str(), pair.value.as_str())).collect();
    assert_eq!(properties, [("a", "1"), ("b", "true"), ("c", "1.5")]);
    assert_eq!((metadata.partition_key(), metadata.sequence_id, metadata.replicate_to.len()), ("7", 0, 0));
    assert_eq!(metadata.deliver_at_time, Some(i64::try_from(client.now.wall_ms).unwrap() + 100));
    client.hear(stored(&ask, 3));
    assert_eq!(client.json()["context"], "5");

    client
        .says(r#"{"payload":"","deliverAt":1800000000000.7,"disableReplication":"true","properties":null,"key":null}"#);
    let metadata = PayloadView::parse(&client.published().body).unwrap().metadata;
    assert_eq!((metadata.deliver_at_time, metadata.partition_key), (Some(1_800_000_000_000), None));
    assert_eq!(metadata.replicate_to, ["__local__"]);
    for field in [r#""key":[1]"#, r#""properties":{"a":{}}"#, r#""deliverAt":"soon""#, r#""disableReplication":"x""#] {
        client.says(&format!(r#"{{"payload":"",{field}}}"#));
        assert_eq!(client.json()["result"], "send-error:3", "{field}");
    }
}

#[test]
fn what_is_no_message_is_answered_and_hurts_no_other() {
    let mut client = client("", 0);
    for (text, code) in [
        ("hello", 3),
        ("[", 3),
        ("{}", 7),
        (r#"{"payload":"!"}"#, 7),
        (r#"{"payload":"","eventTime":"soon"}"#, 7),
        (r#"{"payload":5}"#, 7),
    ] {
        client.says(text);
        let answer = client.json();
        assert_eq!(answer["result"], format!("send-error:{code}"), "{text}: {answer}");
        assert!(answer["errorMsg"].is_string());
    }
    client.says(r#"{"payload":"","context":"c"}"#);
    let ask = client.published();
    let text = "the backlog is over its quota".to_owned();
    let (producer_id, sequence_id) = (ask.producer_id, ask.sequence_id);
    client.hear(Fact::NotStored { producer_id, sequence_id, why: Why::BacklogRefuses, text });
    let answer = client.json();
    assert_eq!((&answer["result"], &answer["context"]), (&json!("send-error:8"), &json!("c")));
    assert_eq!(client.end, None);
}

#[test]
fn keys_have_their_partition_and_other_messages_keep_their_order() {
    let mut client = client("", 4);
    let lanes = |client: &mut Client, text: &str| {
        for _ in 0..8 {
            client.says(text);
        }
        let mut lanes: Vec<u64> = (0..8).map(|_| client.published().producer_id).collect();
        lanes.dedup();
        lanes
    };
    assert_eq!(lanes(&mut client, r#"{"payload":"","key":"hello"}"#), [99_162_322 % 4]);
    assert_eq!(lanes(&mut client, r#"{"payload":""}"#).len(), 1);
    let mut spread = self::client("?messageRoutingMode=RoundRobinPartition", 4);
    assert_eq!(lanes(&mut spread, r#"{"payload":""}"#).len(), 8);
}

#[test]
fn messages_without_a_key_keep_their_partition_when_it_moves() {
    let mut client = client("", 8);
    client.says(r#"{"payload":""}"#);
    let first = client.published().producer_id;
    for lane in 0..8 {
        client.hear(Fact::ProducerClosed { producer_id: lane });
        client.pass(Duration::from_secs(1));
        client.hear(Fact::Owner { request_id: lane, outcome: Ok(here()) });
        client.asks.clear();
        let Fact::ProducerReady(mut anew) = ready(lane) else { unreachable!() };
        anew.name = format!("another-{lane}");
        client.hear(Fact::ProducerReady(anew));
        client.says(r#"{"payload":""}"#);
        assert_eq!(client.published().producer_id, first, "their order would be lost");
    }
}

#[test]
fn a_client_that_takes_no_answers_is_not_read_further() {
    let mut client = client("", 0);
    let mut sent = 0;
    while client.session.may_read() {
        client.says("{}");
        sent += 1;
    }
    assert_eq!(sent, 1000, "produce I1");
    client.json();
    assert!(client.session.may_read());
    let large = json!({ "payload": "AAAA".repeat(1 << 20) }).to_string();
    let mut client = self::client("", 0);
    for _ in 0..4 {
        assert!(client.session.may_read());
        client.says(&large);
    }
    assert!(!client.session.may_read(), "produce I1: 16 MiB are under way");
    let ask = client.published();
    client.hear(stored(&ask, 0));
    assert!(!client.session.may_read(), "the answer may be as large");
    client.json();
    assert!(client.session.may_read());
}

#[test]
fn a_client_may_encrypt_its_payloads_itself() {
    use base64::Engine;
    let keys = base64::engine::general_purpose::STANDARD.encode(r#"{"k":{"keyValue":"AAEC","metadata":{"v":"1"}}}"#);
    let mut client = client(&format!("?encryptionKeys={}", keys.replace('+', "%2B")), 0);
    client.says(r#"{"payload":"AAEC","encryptionParam":"AQI=","compressionType":"LZ4","uncompressedMessageSize":9}"#);
    let metadata = PayloadView::parse(&client.published().body).unwrap().metadata;
    assert_eq!((metadata.encryption_keys[0].key.as_str(), metadata.compression()), ("k", CompressionType::Lz4));
    assert_eq!((metadata.uncompressed_size(), metadata.encryption_param().len()), (9, 2));
    client.says(r#"{"payload":"AAEC","compressionType":"LZ4"}"#);
    assert_eq!(client.json()["result"], "send-error:7");
}

#[test]
fn a_topic_that_moves_is_followed_and_what_is_uncertain_is_said() {
    let mut client = client("", 0);
    client.says(r#"{"payload":"","context":"a"}"#);
    client.published();
    client.hear(Fact::ProducerClosed { producer_id: 0 });
    assert_eq!((client.json()["context"].as_str(), client.session.may_read()), (Some("a"), false));
    client.pass(Duration::from_secs(1));
    assert!(matches!(client.asks.remove(0), Ask::Owner { .. }));
    let urls = BrokerUrls { plain: Some("pulsar://node-2:6650".to_owned()), tls: None };
    client.hear(Fact::Owner { request_id: 0, outcome: Ok(Home { is_here: false, urls, ..here() }) });
    assert_eq!(client.others, ["pulsar://node-2:6650"]);
    assert!(matches!(client.elsewhere[..], [(1, Ask::Login(_)), (1, Ask::Produce(_))]));
    client.hear(ready(0));
    client.says(r#"{"payload":""}"#);
    assert!(matches!(client.elsewhere[2..], [(1, Ask::Publish(_))]));
}

#[test]
fn a_topic_that_is_served_nowhere_ends_its_client() {
    let mut client = client("", 0);
    client.hear(Fact::ProducerClosed { producer_id: 0 });
    for _ in 0..31 {
        client.pass(Duration::from_secs(1));
        if client.asks.pop().is_some() {
            client.hear(Fact::Owner { request_id: 0, outcome: Err((Why::NotReady, "not yet".to_owned())) });
        }
    }
    assert!(matches!(client.end, Some(End::Close { code: 1013, .. })), "{:?}", client.end);
}
