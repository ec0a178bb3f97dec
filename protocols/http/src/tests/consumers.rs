//! WebSocket consumers and readers.

use super::fixture::{Client, at, delivered, entry, request};
use crate::SessionEnd;
use crate::id::MessageId;
use crate::route::Verb;
use api::admin_command::StartAt;
use api::client::{Durability, SubType};
use api::event::{ClientEvent, ErrorCode, OwnedDelivery};
use api::request::{AckRequest, AckedIds, ClientRequest};
use serde_json::json;
use std::time::Duration;
use wire::payload::{BatchBuilder, build_body};
use wire::pulsar::{CompressionType, EncryptionKeys, MessageMetadata, SingleMessageMetadata};

fn consumer(query: &str, partitions: u32) -> Client {
    let target = format!("/ws/v2/consumer/persistent/public/default/orders/audit{query}");
    Client::serving(&request(Verb::Get, &target), "", partitions)
}

fn reader(query: &str) -> Client {
    Client::resolved(&request(Verb::Get, &format!("/ws/v2/reader/persistent/public/default/orders{query}")), "", 0)
}

/// Permits granted since the last call.
fn permits(client: &mut Client) -> u32 {
    let flows = client.requests.extract_if(.., |request| matches!(request, ClientRequest::Flow { .. }));
    flows.map(|request| if let ClientRequest::Flow { messages, .. } = request { messages } else { 0 }).sum()
}

fn acks(client: &mut Client) -> Vec<AckedIds> {
    let acks = client.requests.extract_if(.., |request| matches!(request, ClientRequest::Ack(_)));
    acks.filter_map(
        |request| if let ClientRequest::Ack(AckRequest { acked, .. }) = request { Some(acked) } else { None },
    )
    .collect()
}

fn batch(texts: &[&str]) -> OwnedDelivery {
    let mut builder = BatchBuilder::default();
    for text in texts {
        builder.push(SingleMessageMetadata::default(), text.as_bytes());
    }
    let plain = builder.finish();
    let mut metadata = MessageMetadata {
        producer_name: "p".to_owned(),
        num_messages_in_batch: i32::try_from(texts.len()).ok(),
        uncompressed_size: u32::try_from(plain.len()).ok(),
        ..MessageMetadata::default()
    };
    metadata.set_compression(CompressionType::Lz4);
    delivered(0, 1, build_body(&metadata, &lz4_flex::block::compress(&plain)))
}

#[test]
fn a_message_has_the_shape_of_pulsars_and_is_acknowledged_by_its_id() {
    let mut client = consumer("", 0);
    assert!(client.begun && permits(&mut client) == 1000);
    client.handle_event(ClientEvent::Entry(Box::new(entry(0, 3, "hello"))));
    assert_eq!(
        client.json(),
        json!({
            "messageId": MessageId::new(at(3), -1).encode(),
            "payload": "aGVsbG8=",
            "properties": {},
            "publishTime": "2027-01-15T08:00:00.000Z",
            "redeliveryCount": 0,
        })
    );
    client.send(&json!({ "messageId": MessageId::new(at(3), -1).encode() }).to_string());
    assert_eq!(acks(&mut client), [AckedIds::Individual(vec![MessageId::new(at(3), -1).acked()])]);
}

#[test]
fn the_messages_of_a_compressed_batch_come_one_by_one_and_are_acknowledged_alone() {
    let mut client = consumer("", 0);
    client.handle_event(ClientEvent::Entry(Box::new(batch(&["a", "b", "c"]))));
    assert_eq!(client.json()["payload"], "YQ==");
    let second = client.json();
    client.send(&json!({ "messageId": second["messageId"] }).to_string());
    let Some(AckedIds::Individual(ids)) = acks(&mut client).pop() else { panic!("no acknowledgement") };
    assert_eq!((ids[0].position, ids[0].ack_set.as_slice()), (at(1), [0b101].as_slice()));
    let again = OwnedDelivery { ack_set: vec![0b101], redeliveries: 1, ..batch(&["a", "b", "c"]) };
    let mut client = consumer("", 0);
    client.handle_event(ClientEvent::Entry(Box::new(again)));
    assert_eq!(client.payloads(), ["YQ==", "Yw=="], "not what is acknowledged");
}

#[test]
fn a_client_that_acknowledges_nothing_gets_only_so_many() {
    let mut client = consumer("?receiverQueueSize=2", 0);
    assert_eq!(permits(&mut client), 2);
    client.handle_event(ClientEvent::Entry(Box::new(batch(&["a", "b", "c"]))));
    assert_eq!(client.payloads().len(), 2, "consume I1");
    assert_eq!((permits(&mut client), client.consumed_bytes), (0, 64 * 4), "consume I2: the entry is held");
    client.send(&json!({ "messageId": MessageId::new(at(1), -1).encode() }).to_string());
    assert_eq!(client.payloads().len(), 1);
    assert!(client.consumed_bytes > 64 * 4, "the entry is let go");
}

#[test]
fn batches_larger_than_the_queue_never_leave_the_broker_without_permits() {
    let mut client = consumer("?receiverQueueSize=2", 0);
    let mut held = i64::from(permits(&mut client));
    for _ in 0..10 {
        assert!(held > 0, "the broker counts below zero, and sends nothing any more");
        client.handle_event(ClientEvent::Entry(Box::new(batch(&["a", "b", "c", "d", "e"]))));
        held -= 5;
        for _ in 0..5 {
            let message = client.json();
            client.send(&json!({ "messageId": message["messageId"] }).to_string());
            held += i64::from(permits(&mut client));
        }
    }
}

#[test]
fn an_entry_without_messages_for_the_client_makes_room_for_the_next() {
    let mut builder = BatchBuilder::default();
    builder.push(SingleMessageMetadata { compacted_out: Some(true), ..Default::default() }, b"");
    let metadata = MessageMetadata { num_messages_in_batch: Some(1), ..MessageMetadata::default() };
    let mut client = consumer("?receiverQueueSize=1", 0);
    assert_eq!(permits(&mut client), 1);
    client.handle_event(ClientEvent::Entry(Box::new(delivered(0, 1, build_body(&metadata, &builder.finish())))));
    assert_eq!((client.text(), permits(&mut client)), (None, 1));
}

#[test]
fn in_pull_mode_each_message_needs_a_permit() {
    let mut client = consumer("?pullMode=true", 0);
    assert_eq!(permits(&mut client), 0);
    client.send(r#"{"type":"permit","permitMessages":2}"#);
    assert_eq!(permits(&mut client), 2);
    client.handle_event(ClientEvent::Entry(Box::new(batch(&["a", "b", "c"]))));
    assert_eq!(client.payloads().len(), 2);
    client.send(r#"{"type":"permit","permitMessages":1}"#);
    assert_eq!((permits(&mut client), client.payloads().len()), (0, 1), "the third is here already");
}

#[test]
fn nacked_and_timed_out_messages_are_redelivered() {
    let mut client = consumer("?negativeAckRedeliveryDelay=5000&ackTimeoutMillis=20000", 0);
    for number in 0..3 {
        client.handle_event(ClientEvent::Entry(Box::new(entry(0, number, "x"))));
    }
    assert_eq!(client.payloads().len(), 3);
    let id = |number| MessageId::new(at(number), -1).encode();
    client.send(&json!({ "messageId": id(0) }).to_string());
    client.send(&json!({ "type": "negativeAcknowledge", "messageId": id(1) }).to_string());
    client.requests.clear();
    let back = |client: &mut Client| match client.requests.pop() {
        Some(ClientRequest::Redeliver(request)) => request.entries.into_list(),
        _ => Vec::new(),
    };
    client.advance(Duration::from_secs(5));
    assert_eq!(back(&mut client), [at(1)]);
    client.advance(Duration::from_secs(15));
    assert_eq!(back(&mut client), [at(2)]);
}

#[test]
fn a_client_asks_for_the_end_and_ends_its_subscription() {
    let mut client = consumer("", 2);
    client.send(r#"{"type":"isEndOfTopic"}"#);
    assert_eq!(client.json(), json!({ "endOfTopic": false }));
    client.handle_event(ClientEvent::EndOfTopic { consumer_id: 0 });
    client.handle_event(ClientEvent::EndOfTopic { consumer_id: 1 });
    client.send(r#"{"type":"isEndOfTopic"}"#);
    assert_eq!(client.json(), json!({ "endOfTopic": true }));
    client.send(r#"{"type":"unsubscribe"}"#);
    client.handle_event(ClientEvent::Success { request_id: 0 });
    client.handle_event(ClientEvent::ConsumerClosed { consumer_id: 0 });
    assert_eq!(client.end, None);
    client.handle_event(ClientEvent::Success { request_id: 1 });
    assert!(matches!(client.end, Some(SessionEnd::Close { code: 1000, .. })));
}

#[test]
fn an_invalid_command_closes_the_connection_with_a_reason() {
    for text in ["x", "{}", r#"{"messageId":"x"}"#, r#"{"type":"permit"}"#, r#"{"messageId":"1:2:9"}"#] {
        let mut client = consumer("", 0);
        client.send(text);
        assert!(matches!(&client.end, Some(SessionEnd::Close { code: 1008, reason }) if !reason.is_empty()), "{text}");
    }
}

#[test]
fn undecodable_payloads_are_delivered_raw_with_their_context() {
    let mut metadata = MessageMetadata { producer_name: "p".to_owned(), ..MessageMetadata::default() };
    metadata.encryption_keys.push(EncryptionKeys { key: "k".to_owned(), value: vec![1].into(), metadata: Vec::new() });
    let sealed = || ClientEvent::Entry(Box::new(delivered(0, 1, build_body(&metadata, b"secret"))));
    let mut client = consumer("", 0);
    client.handle_event(sealed());
    let message = client.json();
    assert_eq!(message["payload"], "c2VjcmV0");
    assert_eq!(message["encryptionContext"]["keys"]["k"]["keyValue"], "AQ==");
    let mut client = consumer("?cryptoFailureAction=DISCARD", 0);
    client.handle_event(sealed());
    assert_eq!((client.text(), acks(&mut client).len()), (None, 1));
    let mut client = consumer("?cryptoFailureAction=FAIL", 0);
    client.handle_event(sealed());
    assert_eq!(client.text(), None);
    client.advance(Duration::ZERO);
    assert!(matches!(client.end, Some(SessionEnd::Close { code: 1008, .. })));
    let mut damaged = MessageMetadata { uncompressed_size: Some(50), ..metadata };
    damaged.encryption_keys.clear();
    damaged.set_compression(CompressionType::Zstd);
    let mut client = consumer("", 0);
    client.handle_event(ClientEvent::Entry(Box::new(delivered(0, 1, build_body(&damaged, b"secret")))));
    let message = client.json();
    assert_eq!(
        (&message["payload"], &message["encryptionContext"]["compressionType"]),
        (&json!("c2VjcmV0"), &json!("ZSTD"))
    );
    assert!(message["error"].is_string());
}

#[test]
fn a_chunk_carries_its_chunk_metadata() {
    let metadata = MessageMetadata {
        uuid: Some("p-1".to_owned()),
        chunk_id: Some(1),
        num_chunks_from_msg: Some(3),
        total_chunk_msg_size: Some(15),
        ..MessageMetadata::default()
    };
    let mut client = consumer("", 0);
    client.handle_event(ClientEvent::Entry(Box::new(delivered(0, 1, build_body(&metadata, b"piece")))));
    let message = client.json();
    assert_eq!(message["chunk"], json!({ "uuid": "p-1", "index": 1, "count": 3, "totalBytes": 15 }));
    assert_eq!((&message["payload"], message.get("error")), (&json!("cGllY2U="), None));
}

#[test]
fn a_reader_begins_where_it_says_and_acknowledges_for_itself() {
    let start = |query: &str| match reader(query).requests.remove(0) {
        ClientRequest::Subscribe(ask) => (ask.start, ask.durability, ask.sub_type),
        other => panic!("{other:?}"),
    };
    let volatile = |start| (start, Durability::NonDurable, SubType::Exclusive);
    assert_eq!(start(""), volatile(StartAt::Latest));
    assert_eq!(start("?messageId=earliest"), volatile(StartAt::Earliest));
    assert_eq!(start("?messageId=7:1"), volatile(StartAt::After(at(1))));
    let mut client = Client::serving(&request(Verb::Get, "/ws/v2/reader/persistent/a/b/c?messageId=earliest"), "", 0);
    client.handle_event(ClientEvent::Entry(Box::new(batch(&["a", "b"]))));
    assert_eq!(client.payloads().len(), 2);
    assert_eq!(acks(&mut client).len(), 1, "the entry as a whole");
}

#[test]
fn a_reader_goes_on_in_the_middle_of_a_batch() {
    let mut client = consumer("", 0);
    client.handle_event(ClientEvent::Entry(Box::new(batch(&["a", "b", "c"]))));
    let first = client.json()["messageId"].as_str().unwrap().to_owned();
    for id in [first.replace('+', "%2B"), first.trim_end_matches('=').to_owned(), "7:1:-1:0".to_owned()] {
        let target = format!("/ws/v2/reader/persistent/public/default/orders?messageId={id}");
        let mut client = Client::serving(&request(Verb::Get, &target), "", 0);
        client.handle_event(ClientEvent::Entry(Box::new(batch(&["a", "b", "c"]))));
        assert_eq!(client.payloads(), ["Yg==", "Yw=="], "{id}");
    }
}

#[test]
fn acks_during_a_topic_move_are_sent_before_new_permits() {
    let mut client = consumer("", 0);
    client.handle_event(ClientEvent::Entry(Box::new(entry(0, 0, "x"))));
    let message = client.json();
    client.handle_event(ClientEvent::ConsumerClosed { consumer_id: 0 });
    client.requests.clear();
    client.send(&json!({ "messageId": message["messageId"] }).to_string());
    assert!(acks(&mut client).is_empty(), "the consumer is disconnected");
    client.advance(Duration::from_secs(1));
    client.handle_event(ClientEvent::Lookup { request_id: 0, outcome: Ok(super::fixture::local_owner()) });
    client.requests.clear();
    client.handle_event(ClientEvent::Success { request_id: 0 });
    assert!(
        matches!(client.requests[..], [ClientRequest::Ack(_), ClientRequest::Flow { .. }]),
        "{:?}",
        client.requests
    );
}

#[test]
fn what_a_client_acknowledged_before_it_left_reaches_a_topic_that_moves() {
    let mut client = consumer("", 0);
    client.handle_event(ClientEvent::Entry(Box::new(entry(0, 0, "x"))));
    let message = client.json();
    client.handle_event(ClientEvent::ConsumerClosed { consumer_id: 0 });
    client.send(&json!({ "messageId": message["messageId"] }).to_string());
    client.session.handle_disconnect();
    assert!(!client.session.is_drained());
    client.advance(Duration::from_secs(1));
    client.handle_event(ClientEvent::Lookup { request_id: 0, outcome: Ok(super::fixture::local_owner()) });
    client.requests.clear();
    client.handle_event(ClientEvent::Success { request_id: 0 });
    assert!(matches!(client.requests[..], [ClientRequest::Ack(_)]), "and no permits: {:?}", client.requests);
    assert!(client.session.is_drained());
}

#[test]
fn a_reader_whose_topic_moves_goes_on_where_it_was() {
    let mut client = Client::serving(&request(Verb::Get, "/ws/v2/reader/persistent/a/b/c?messageId=earliest"), "", 0);
    client.handle_event(ClientEvent::Entry(Box::new(entry(0, 0, "x"))));
    client.handle_event(ClientEvent::Entry(Box::new(batch(&["a", "b"]))));
    assert!(client.text().is_some() && client.text().is_some());
    client.handle_event(ClientEvent::ConsumerClosed { consumer_id: 0 });
    assert_eq!(client.text(), None, "what waited is gone");
    client.advance(Duration::from_secs(1));
    client.requests.clear();
    client.handle_event(ClientEvent::Lookup { request_id: 0, outcome: Ok(super::fixture::local_owner()) });
    assert!(matches!(&client.requests[..], [ClientRequest::Subscribe(ask)] if ask.start == StartAt::Position(at(1))));
    client.handle_event(ClientEvent::ConsumerRejected {
        request_id: 0,
        consumer_id: 0,
        code: ErrorCode::NotReady,
        text: String::new(),
    });
    client.advance(Duration::from_secs(1));
    client.handle_event(ClientEvent::Lookup { request_id: 0, outcome: Ok(super::fixture::local_owner()) });
    client.handle_event(ClientEvent::Success { request_id: 0 });
    assert!(permits(&mut client) > 0);
    client.handle_event(ClientEvent::Entry(Box::new(batch(&["a", "b"]))));
    assert_eq!((client.payloads(), client.end), (vec!["Yg==".to_owned()], None));
}

/// Lets the lookup of a lost consumer find this node, and returns where it subscribes again.
fn reopen(client: &mut Client) -> StartAt {
    client.advance(Duration::from_secs(1));
    client.handle_event(ClientEvent::Lookup { request_id: 0, outcome: Ok(super::fixture::local_owner()) });
    match client.requests.pop() {
        Some(ClientRequest::Subscribe(request)) => request.start,
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_reader_of_new_messages_skips_none_when_its_topic_moves_before_the_first() {
    let mut client = reader("");
    client.handle_event(ClientEvent::Success { request_id: 0 });
    let Some(ClientRequest::GetLastMessageId { request_id, .. }) = client.requests.pop() else { panic!("no request") };
    // The topic moves before the response.
    client.handle_event(ClientEvent::ConsumerClosed { consumer_id: 0 });
    client.handle_event(ClientEvent::Rejected { request_id, code: ErrorCode::Invalid, text: String::new() });
    assert_eq!(reopen(&mut client), StartAt::Latest);
    client.handle_event(ClientEvent::Success { request_id: 0 });
    assert!(!client.begun);
    let last = api::admin_command::MessageIdView { position: at(6), partition: -1, batch_index: -1 };
    client.handle_event(ClientEvent::LastMessage { request_id, last, acknowledged: at(5) });
    assert!(client.begun);
    client.handle_event(ClientEvent::ConsumerClosed { consumer_id: 0 });
    assert_eq!(reopen(&mut client), StartAt::After(at(5)));
}

#[test]
fn a_consumer_that_follows_its_topic_waits_while_the_subscription_is_busy() {
    let mut client = consumer("", 0);
    client.handle_event(ClientEvent::ConsumerClosed { consumer_id: 0 });
    reopen(&mut client);
    let code = ErrorCode::ConsumerBusy;
    let text = String::new();
    client.handle_event(ClientEvent::ConsumerRejected { request_id: 0, consumer_id: 0, code, text });
    reopen(&mut client);
    assert_eq!(client.end, None);
}
