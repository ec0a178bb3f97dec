//! `/ws/v3/consumer`: one WebSocket for a list of topics or a pattern.

use super::fixture::{Client, at, entry, local_owner, ready, request};
use crate::SessionEnd;
use crate::id::MessageId;
use crate::route::{Verb, route};
use api::event::{ClientEvent, ErrorCode, LookupResult, OwnedDelivery};
use api::request::ClientRequest;
use serde_json::json;
use std::time::Duration;
use wire::commands::BrokerUrls;
use wire::payload::PayloadView;

const SECOND: Duration = Duration::from_secs(1);

fn full(local: &str) -> String {
    format!("persistent://public/default/{local}")
}

fn authenticated(query: &str) -> Client {
    let mut client = Client::new(&request(Verb::Get, &format!("/ws/v3/consumer/s?{query}")), "");
    client.requests.clear();
    client.handle_event(ClientEvent::Connected);
    client
}

/// Answers every lookup with this node and accepts every consumer. Returns those, as `number topic start`.
fn serve(client: &mut Client) -> Vec<String> {
    let mut subscribed = Vec::new();
    while !client.requests.is_empty() {
        match client.requests.remove(0) {
            ClientRequest::GetPartitions { request_id, topic, .. } => {
                client.handle_event(ClientEvent::Partitions {
                    is_kafka: false,
                    request_id,
                    outcome: Ok(if topic == full("parts") { 2 } else { 0 }),
                });
            }
            ClientRequest::Lookup { request_id, .. } => {
                client.handle_event(ClientEvent::Lookup { request_id, outcome: Ok(local_owner()) })
            }
            ClientRequest::Subscribe(broker_request) => {
                subscribed.push(format!(
                    "{} {} {:?}",
                    broker_request.consumer_id,
                    broker_request.topic.replace(&full(""), ""),
                    broker_request.start
                ));
                client.handle_event(ClientEvent::Success { request_id: broker_request.request_id });
            }
            ClientRequest::Flow { .. } => (),
            other => panic!("{other:?}"),
        }
    }
    subscribed
}

/// Answers the listing that the client has requested.
fn list(client: &mut Client, locals: &[&str]) {
    assert!(
        matches!(&client.requests.remove(0), ClientRequest::ListTopics(broker_request) if broker_request.pattern == "public/default/a.*")
    );
    client.handle_event(ClientEvent::Topics(Ok(locals.iter().map(|local| full(local)).collect())));
}

fn close_code(client: &Client) -> Option<u16> {
    client.end.as_ref().map(|end| if let SessionEnd::Close { code, .. } = end { *code } else { panic!("{end:?}") })
}

#[test]
fn each_topic_of_a_list_is_read_once_and_an_acknowledgement_goes_to_its_own_topic() {
    let mut client = authenticated(&format!("topics={},b,parts,public/default/a,parts-partition-1", full("a")));
    let expected = ["0 a Latest", "1 b Latest", "2 parts-partition-0 Latest", "3 parts-partition-1 Latest"];
    assert_eq!(serve(&mut client), expected);
    assert!(client.begun);
    for (consumer, local) in [(1, "b"), (0, "a")] {
        client.handle_event(ClientEvent::Entry(Box::new(entry(consumer, 5, "same position"))));
        let message = client.json();
        assert_eq!(message["topic"], full(local));
        assert_eq!(MessageId::parse(message["messageId"].as_str().unwrap()), Some(MessageId::new(at(5), -1)));
        client.requests.clear();
        client.send(&json!({ "messageId": message["messageId"] }).to_string());
        assert!(
            matches!(&client.requests[0], ClientRequest::Ack(broker_request) if broker_request.consumer_id == consumer)
        );
    }
    client.requests.clear();
    client.send(r#"{"messageId":"7:5"}"#);
    assert_eq!((close_code(&client), client.requests.len()), (Some(1008), 0), "an id without a topic is not guessed");
}

#[test]
fn partitions_that_are_added_later_are_read_from_their_beginning() {
    for path in [
        "/ws/v3/consumer/s?topics=parts",
        "/ws/v2/consumer/persistent/public/default/parts/s",
        "/topics/persistent/public/default/parts/subscription/s",
    ] {
        let mut client = Client::new(&request(Verb::Get, path), "");
        client.requests.clear();
        client.handle_event(ClientEvent::Connected);
        assert_eq!(serve(&mut client).len(), 2, "{path}");
        for outcome in [Err((ErrorCode::TooMany, "later".to_owned())), Ok(3)] {
            client.advance(30 * SECOND);
            let ClientRequest::GetPartitions { request_id, create: false, .. } = client.requests.remove(0) else {
                panic!("{path}")
            };
            client.handle_event(ClientEvent::Partitions { is_kafka: false, request_id, outcome });
        }
        client.advance(SECOND);
        assert_eq!((serve(&mut client), close_code(&client)), (vec!["2 parts-partition-2 Earliest".to_owned()], None));
    }
}

#[test]
fn a_topic_of_another_node_is_read_there() {
    let mut client = authenticated("topics=a,b");
    (0..2).for_each(|request_id| {
        client.handle_event(ClientEvent::Partitions { is_kafka: false, request_id, outcome: Ok(0) })
    });
    client.requests.clear();
    let urls = BrokerUrls { plain: Some("pulsar://node-2:6650".to_owned()), tls: None };
    client.handle_event(ClientEvent::Lookup {
        request_id: 1,
        outcome: Ok(LookupResult { is_local: false, urls, ..local_owner() }),
    });
    client.handle_event(ClientEvent::Lookup { request_id: 0, outcome: Ok(local_owner()) });
    assert!(
        matches!(&client.requests[..], [ClientRequest::Subscribe(broker_request)] if broker_request.topic == full("a"))
    );
    assert!(
        matches!(&client.remote_requests[..], [(1, ClientRequest::Authenticate(_)), (1, ClientRequest::Subscribe(broker_request))] if broker_request.topic == full("b"))
    );
}

#[test]
fn a_pattern_picks_up_new_topics_from_their_beginning_and_outlives_deleted_ones() {
    let mut client = authenticated("topicsPattern=a.*");
    list(&mut client, &["a1"]);
    assert_eq!(serve(&mut client), ["0 a1 Latest"]);
    client.advance(5 * SECOND);
    list(&mut client, &["a0", "a1"]);
    client.advance(SECOND);
    assert_eq!(serve(&mut client), ["1 a0 Earliest"]);

    client.handle_event(ClientEvent::ConsumerClosed { consumer_id: 0 });
    client.advance(SECOND);
    client.requests.clear();
    client.handle_event(ClientEvent::Lookup { request_id: 0, outcome: Ok(local_owner()) });
    assert!(
        matches!(client.requests.remove(0), ClientRequest::Subscribe(broker_request) if !broker_request.create_topic)
    );
    client.handle_event(ClientEvent::ConsumerRejected {
        request_id: 0,
        consumer_id: 0,
        code: ErrorCode::TopicNotFound,
        text: String::new(),
    });
    client.handle_event(ClientEvent::Entry(Box::new(entry(1, 0, "still read"))));
    assert_eq!(client.json()["topic"], full("a0"));

    client.requests.clear();
    client.advance(60 * SECOND);
    list(&mut client, &["a0", "a1"]);
    client.advance(SECOND);
    assert_eq!((serve(&mut client), close_code(&client)), (vec!["0 a1 Earliest".to_owned()], None));
}

#[test]
fn a_pattern_without_a_match_waits_until_its_permission_is_revoked() {
    let mut client = authenticated("topicsPattern=persistent://public/default/a.*");
    list(&mut client, &[]);
    assert!(client.begun);
    client.send(r#"{"type":"isEndOfTopic"}"#);
    assert_eq!(client.json(), json!({ "endOfTopic": false }));
    for (error_code, code) in [(ErrorCode::TooMany, None), (ErrorCode::Unauthorized, Some(1008))] {
        client.advance(5 * SECOND);
        assert!(matches!(client.requests.remove(0), ClientRequest::ListTopics(_)));
        client.handle_event(ClientEvent::Topics(Err((error_code, "no".to_owned()))));
        assert_eq!(close_code(&client), code);
    }
}

#[test]
fn a_dead_letter_names_its_own_topic_and_is_not_read_again_by_the_pattern() {
    let mut client = authenticated("topicsPattern=a.*&subscriptionType=Shared&maxRedeliverCount=1");
    list(&mut client, &["a1", "a2"]);
    serve(&mut client);
    client.handle_event(ClientEvent::Entry(Box::new(OwnedDelivery { redeliveries: 2, ..entry(1, 0, "dead") })));
    assert_eq!(client.text(), None);
    serve(&mut client);
    client.advance(SECOND);
    assert!(
        matches!(client.requests.remove(0), ClientRequest::Lookup { request_id: 1000, topic } if topic == full("a.*-s-DLQ"))
    );
    client.handle_event(ClientEvent::Lookup { request_id: 1000, outcome: Ok(local_owner()) });
    client.requests.clear();
    client.handle_event(ready(1000));
    let properties = PayloadView::parse(&client.published().body).unwrap().metadata.properties;
    assert!(properties.iter().any(|pair| pair.key == "REAL_TOPIC" && pair.value == full("a2")), "{properties:?}");

    client.advance(5 * SECOND);
    list(&mut client, &["a.*-s-DLQ", "a1", "a2", "a3"]);
    client.advance(SECOND);
    assert_eq!(serve(&mut client), ["2 a3 Earliest"]);
}

#[test]
fn lookups_over_the_tenants_rate_are_repeated_for_a_while() {
    let throttled = || ClientEvent::Partitions {
        is_kafka: false,
        request_id: 1,
        outcome: Err((ErrorCode::NotReady, "lookupRate".to_owned())),
    };
    for refusals in [20, 21] {
        let mut client = authenticated("topics=a,b");
        client.handle_event(ClientEvent::Partitions { is_kafka: false, request_id: 0, outcome: Ok(0) });
        for _ in 0..refusals {
            client.requests.clear();
            client.handle_event(throttled());
            client.advance(SECOND);
        }
        match refusals {
            20 => assert_eq!(serve(&mut client), ["0 a Latest", "1 b Latest"]),
            _ => assert_eq!(client.response(), (503, json!({ "reason": "lookupRate" }))),
        }
    }
}

#[test]
fn invalid_parameters_and_too_many_topics_are_refused() {
    let long = format!("topics={}", vec!["a"; 1001].join(","));
    for (query, status) in [
        ("", 400),
        ("topics=a&topicsPattern=a.*", 400),
        ("topics=a,,b", 412),
        ("topicsPattern=persistent://a.*", 400),
        ("topicsPattern=persistent://public/.*/a", 412),
        (&long, 412),
    ] {
        let found = route(&request(Verb::Get, &format!("/ws/v3/consumer/s?{query}"))).unwrap();
        assert_eq!(found.unwrap_err().status, status, "{query}");
    }
    let mut client = authenticated("topics=a,b");
    (0..2).for_each(|request_id| {
        client.handle_event(ClientEvent::Partitions { is_kafka: false, request_id, outcome: Ok(600) })
    });
    assert_eq!(client.response().0, 412);
    let mut client = authenticated("topicsPattern=a.*");
    client.handle_event(ClientEvent::Topics(Ok((0..1001).map(|number| full(&format!("a{number}"))).collect())));
    assert_eq!(client.response().0, 412);
}
