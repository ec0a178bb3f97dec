//! Dead letters of WebSocket consumers.

use super::fixture::{Client, at, entry, local_owner, ready, request, sequence_id_of, stored};
use crate::id::MessageId;
use crate::route::Verb;
use api::event::{ClientEvent, ErrorCode, OwnedDelivery};
use api::request::{AckedIds, ClientRequest, PublishRequest};
use std::time::Duration;
use wire::payload::PayloadView;

const CONSUMER: &str = "/ws/v2/consumer/persistent/public/default/orders/audit";

fn refused(query: &str) -> (u16, String) {
    let found = crate::route(&request(Verb::Get, &format!("{CONSUMER}?{query}"))).unwrap();
    let response = found.unwrap_err();
    (response.status, response.body)
}

fn redelivered(number: i64, redeliveries: u32) -> ClientEvent {
    ClientEvent::Entry(Box::new(OwnedDelivery { redeliveries, ..entry(0, number, "x") }))
}

/// A client with a limit of one redelivery whose message is redelivered twice, and the published copy.
fn with_dead_letter() -> (Client, PublishRequest) {
    let query = "?subscriptionType=Shared&maxRedeliverCount=1&negativeAckRedeliveryDelay=5000";
    let mut client = Client::serving(&request(Verb::Get, &format!("{CONSUMER}{query}")), "", 0);
    client.requests.clear();
    client.handle_event(redelivered(0, 1));
    assert!(client.text().is_some(), "the last time");
    client.handle_event(redelivered(1, 2));
    assert_eq!(client.text(), None);
    assert!(matches!(&client.requests.remove(0), ClientRequest::GetPartitions { topic, create: true, .. }
        if topic == "persistent://public/default/orders-audit-DLQ"));
    client.handle_event(ClientEvent::Partitions { is_kafka: false, request_id: 1, outcome: Ok(0) });
    client.advance(Duration::from_secs(1));
    assert!(matches!(client.requests.remove(0), ClientRequest::Lookup { request_id: 1, .. }));
    client.handle_event(ClientEvent::Lookup { request_id: 1, outcome: Ok(local_owner()) });
    assert!(matches!(client.requests.remove(0), ClientRequest::CreateProducer(ask) if ask.producer_id == 1));
    client.handle_event(ready(1));
    let copy = client.published();
    (client, copy)
}

#[test]
fn a_message_that_was_refused_too_often_goes_to_the_dead_letter_topic_and_is_acknowledged_there() {
    let (mut client, copy) = with_dead_letter();
    let view = PayloadView::parse(&copy.body).unwrap();
    let origin: Vec<_> = view.metadata.properties.iter().map(|pair| (pair.key.as_str(), pair.value.as_str())).collect();
    assert_eq!(&view.payload[..], b"x");
    assert_eq!(origin, [("ORIGIN_MESSAGE_ID", "7:1:-1"), ("REAL_TOPIC", "persistent://public/default/orders")]);
    assert!(client.requests.is_empty() && !client.session.is_drained(), "not before the copy is stored");
    client.handle_event(stored(&copy, 9));
    let acked = AckedIds::Individual(vec![MessageId::new(at(1), -1).acked()]);
    assert!(
        matches!(&client.requests[..], [ClientRequest::Ack(request)] if request.acked == acked),
        "{:?}",
        client.requests
    );
    assert!(client.session.is_drained());
}

#[test]
fn a_message_whose_copy_is_not_stored_comes_again_later() {
    let (mut client, copy) = with_dead_letter();
    let producer_id = copy.producer_id;
    let sequence_id = sequence_id_of(&copy);
    client.handle_event(ClientEvent::SendError {
        producer_id,
        sequence_id,
        code: ErrorCode::BacklogQuotaExceeded,
        text: "full".to_owned(),
    });
    assert!(client.requests.is_empty());
    client.advance(Duration::from_secs(5));
    assert!(
        matches!(&client.requests[..], [ClientRequest::Redeliver(request)] if request.entries == api::request::Redelivery::Only(vec![at(1)])),
        "{:?}",
        client.requests
    );
    client.requests.clear();
    client.handle_event(redelivered(1, 3));
    assert_eq!(client.text(), None);
    assert_eq!(sequence_id_of(&client.published()), sequence_id_of(&copy) + 1, "the producer is kept");
}

#[test]
fn dead_letters_wait_for_a_topic_that_moves() {
    let (mut client, _) = with_dead_letter();
    client.handle_event(ClientEvent::ProducerClosed { producer_id: 1 });
    assert!(
        matches!(&client.requests.remove(0), ClientRequest::Redeliver(request) if request.entries == api::request::Redelivery::Only(vec![at(1)]))
    );
    client.handle_event(redelivered(1, 3));
    assert!(client.text().is_none() && client.requests.is_empty());
    client.advance(Duration::from_secs(1));
    client.requests.clear();
    client.handle_event(ClientEvent::Lookup { request_id: 1, outcome: Ok(local_owner()) });
    client.requests.clear();
    client.handle_event(ready(1));
    assert_eq!(client.published().producer_id, 1);
}

#[test]
fn the_dead_letter_topic_is_named_with_a_number_of_redeliveries() {
    for query in ["maxRedeliverCount=0", "maxRedeliverCount=x", "deadLetterTopic=dead"] {
        let (status, body) = refused(query);
        assert!(status == 400 && body.contains("maxRedeliverCount"), "{query}: {status} {body}");
    }
    assert_eq!(refused("maxRedeliverCount=3&deadLetterTopic=a//b").0, 412);
    let target = format!("{CONSUMER}?subscriptionType=Shared&maxRedeliverCount=1&deadLetterTopic=a/b/dead");
    let mut client = Client::serving(&request(Verb::Get, &target), "", 0);
    client.requests.clear();
    client.handle_event(redelivered(0, 2));
    assert_eq!(client.text(), None);
    assert!(
        matches!(&client.requests[..], [ClientRequest::GetPartitions { topic, .. }] if topic == "persistent://a/b/dead")
    );
    client.handle_event(ClientEvent::Partitions {
        is_kafka: false,
        request_id: 1,
        outcome: Err((ErrorCode::TopicNotFound, String::new())),
    });
    assert!(
        matches!(&client.end, Some(crate::SessionEnd::Close { code: 1008, reason }) if reason.contains("a/b/dead"))
    );
}
