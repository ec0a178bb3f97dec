//! `/ws/v3/consumer`: one WebSocket for a list of topics or a pattern.

use super::bed::{Client, at, entry, here, ready, request};
use crate::End;
use crate::id::MessageId;
use crate::route::{Verb, find};
use broker::ask::Ask;
use broker::fact::{Delivered, Fact, Home, Why};
use serde_json::json;
use std::time::Duration;
use wire::commands::BrokerUrls;
use wire::payload::PayloadView;

const SECOND: Duration = Duration::from_secs(1);

fn full(local: &str) -> String {
    format!("persistent://public/default/{local}")
}

fn logged_in(query: &str) -> Client {
    let mut client = Client::new(&request(Verb::Get, &format!("/ws/v3/consumer/s?{query}")), "");
    client.asks.clear();
    client.hear(Fact::Welcome);
    client
}

/// Answers every lookup with this node and accepts every consumer. Returns those, as `number topic start`.
fn serve(client: &mut Client) -> Vec<String> {
    let mut subscribed = Vec::new();
    while !client.asks.is_empty() {
        match client.asks.remove(0) {
            Ask::Partitions { request_id, topic, .. } => {
                client.hear(Fact::Partitions { request_id, outcome: Ok(if topic == full("parts") { 2 } else { 0 }) });
            }
            Ask::Owner { request_id, .. } => client.hear(Fact::Owner { request_id, outcome: Ok(here()) }),
            Ask::Subscribe(ask) => {
                subscribed.push(format!("{} {} {:?}", ask.consumer_id, ask.topic.replace(&full(""), ""), ask.start));
                client.hear(Fact::Done { request_id: ask.request_id });
            }
            Ask::Flow { .. } => (),
            other => panic!("{other:?}"),
        }
    }
    subscribed
}

/// Answers the listing that the client has requested.
fn list(client: &mut Client, locals: &[&str]) {
    assert!(matches!(&client.asks.remove(0), Ask::Topics(ask) if ask.pattern == "public/default/a.*"));
    client.hear(Fact::Topics(Ok(locals.iter().map(|local| full(local)).collect())));
}

fn close_code(client: &Client) -> Option<u16> {
    client.end.as_ref().map(|end| if let End::Close { code, .. } = end { *code } else { panic!("{end:?}") })
}

#[test]
fn each_topic_of_a_list_is_read_once_and_an_acknowledgement_goes_to_its_own_topic() {
    let mut client = logged_in(&format!("topics={},b,parts,public/default/a,parts-partition-1", full("a")));
    let expected = ["0 a Latest", "1 b Latest", "2 parts-partition-0 Latest", "3 parts-partition-1 Latest"];
    assert_eq!(serve(&mut client), expected);
    assert!(client.begun);
    for (consumer, local) in [(1, "b"), (0, "a")] {
        client.hear(Fact::Entry(Box::new(entry(consumer, 5, "same position"))));
        let message = client.json();
        assert_eq!(message["topic"], full(local));
        assert_eq!(MessageId::parse(message["messageId"].as_str().unwrap()), Some(MessageId::new(at(5), -1)));
        client.asks.clear();
        client.says(&json!({ "messageId": message["messageId"] }).to_string());
        assert!(matches!(&client.asks[0], Ask::Ack(ask) if ask.consumer_id == consumer));
    }
    client.asks.clear();
    client.says(r#"{"messageId":"7:5"}"#);
    assert_eq!((close_code(&client), client.asks.len()), (Some(1008), 0), "an id without a topic is not guessed");
}

#[test]
fn partitions_that_are_added_later_are_read_from_their_beginning() {
    for path in [
        "/ws/v3/consumer/s?topics=parts",
        "/ws/v2/consumer/persistent/public/default/parts/s",
        "/topics/persistent/public/default/parts/subscription/s",
    ] {
        let mut client = Client::new(&request(Verb::Get, path), "");
        client.asks.clear();
        client.hear(Fact::Welcome);
        assert_eq!(serve(&mut client).len(), 2, "{path}");
        for outcome in [Err((Why::TooMany, "later".to_owned())), Ok(3)] {
            client.pass(30 * SECOND);
            let Ask::Partitions { request_id, create: false, .. } = client.asks.remove(0) else { panic!("{path}") };
            client.hear(Fact::Partitions { request_id, outcome });
        }
        client.pass(SECOND);
        assert_eq!((serve(&mut client), close_code(&client)), (vec!["2 parts-partition-2 Earliest".to_owned()], None));
    }
}

#[test]
fn a_topic_of_another_node_is_read_there() {
    let mut client = logged_in("topics=a,b");
    (0..2).for_each(|request_id| client.hear(Fact::Partitions { request_id, outcome: Ok(0) }));
    client.asks.clear();
    let urls = BrokerUrls { plain: Some("pulsar://node-2:6650".to_owned()), tls: None };
    client.hear(Fact::Owner { request_id: 1, outcome: Ok(Home { is_here: false, urls, ..here() }) });
    client.hear(Fact::Owner { request_id: 0, outcome: Ok(here()) });
    assert!(matches!(&client.asks[..], [Ask::Subscribe(ask)] if ask.topic == full("a")));
    assert!(matches!(&client.elsewhere[..], [(1, Ask::Login(_)), (1, Ask::Subscribe(ask))] if ask.topic == full("b")));
}

#[test]
fn a_pattern_picks_up_new_topics_from_their_beginning_and_outlives_deleted_ones() {
    let mut client = logged_in("topicsPattern=a.*");
    list(&mut client, &["a1"]);
    assert_eq!(serve(&mut client), ["0 a1 Latest"]);
    client.pass(5 * SECOND);
    list(&mut client, &["a0", "a1"]);
    client.pass(SECOND);
    assert_eq!(serve(&mut client), ["1 a0 Earliest"]);

    client.hear(Fact::ConsumerClosed { consumer_id: 0 });
    client.pass(SECOND);
    client.asks.clear();
    client.hear(Fact::Owner { request_id: 0, outcome: Ok(here()) });
    assert!(matches!(client.asks.remove(0), Ask::Subscribe(ask) if !ask.create_topic));
    client.hear(Fact::ConsumerRefused { request_id: 0, consumer_id: 0, why: Why::NoTopic, text: String::new() });
    client.hear(Fact::Entry(Box::new(entry(1, 0, "still read"))));
    assert_eq!(client.json()["topic"], full("a0"));

    client.asks.clear();
    client.pass(60 * SECOND);
    list(&mut client, &["a0", "a1"]);
    client.pass(SECOND);
    assert_eq!((serve(&mut client), close_code(&client)), (vec!["0 a1 Earliest".to_owned()], None));
}

#[test]
fn a_pattern_without_a_match_waits_until_its_permission_is_revoked() {
    let mut client = logged_in("topicsPattern=persistent://public/default/a.*");
    list(&mut client, &[]);
    assert!(client.begun);
    client.says(r#"{"type":"isEndOfTopic"}"#);
    assert_eq!(client.json(), json!({ "endOfTopic": false }));
    for (why, code) in [(Why::TooMany, None), (Why::Unauthorized, Some(1008))] {
        client.pass(5 * SECOND);
        assert!(matches!(client.asks.remove(0), Ask::Topics(_)));
        client.hear(Fact::Topics(Err((why, "no".to_owned()))));
        assert_eq!(close_code(&client), code);
    }
}

#[test]
fn a_dead_letter_names_its_own_topic_and_is_not_read_again_by_the_pattern() {
    let mut client = logged_in("topicsPattern=a.*&subscriptionType=Shared&maxRedeliverCount=1");
    list(&mut client, &["a1", "a2"]);
    serve(&mut client);
    client.hear(Fact::Entry(Box::new(Delivered { redeliveries: 2, ..entry(1, 0, "dead") })));
    assert_eq!(client.text(), None);
    serve(&mut client);
    client.pass(SECOND);
    assert!(matches!(client.asks.remove(0), Ask::Owner { request_id: 1000, topic } if topic == full("a.*-s-DLQ")));
    client.hear(Fact::Owner { request_id: 1000, outcome: Ok(here()) });
    client.asks.clear();
    client.hear(ready(1000));
    let properties = PayloadView::parse(&client.published().body).unwrap().metadata.properties;
    assert!(properties.iter().any(|pair| pair.key == "REAL_TOPIC" && pair.value == full("a2")), "{properties:?}");

    client.pass(5 * SECOND);
    list(&mut client, &["a.*-s-DLQ", "a1", "a2", "a3"]);
    client.pass(SECOND);
    assert_eq!(serve(&mut client), ["2 a3 Earliest"]);
}

#[test]
fn lookups_over_the_tenants_rate_are_repeated_for_a_while() {
    let throttled = || Fact::Partitions { request_id: 1, outcome: Err((Why::NotReady, "lookupRate".to_owned())) };
    for refusals in [20, 21] {
        let mut client = logged_in("topics=a,b");
        client.hear(Fact::Partitions { request_id: 0, outcome: Ok(0) });
        for _ in 0..refusals {
            client.asks.clear();
            client.hear(throttled());
            client.pass(SECOND);
        }
        match refusals {
            20 => assert_eq!(serve(&mut client), ["0 a Latest", "1 b Latest"]),
            _ => assert_eq!(client.answer(), (503, json!({ "reason": "lookupRate" }))),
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
        let found = find(&request(Verb::Get, &format!("/ws/v3/consumer/s?{query}"))).unwrap();
        assert_eq!(found.unwrap_err().status, status, "{query}");
    }
    let mut client = logged_in("topics=a,b");
    (0..2).for_each(|request_id| client.hear(Fact::Partitions { request_id, outcome: Ok(600) }));
    assert_eq!(client.answer().0, 412);
    let mut client = logged_in("topicsPattern=a.*");
    client.hear(Fact::Topics(Ok((0..1001).map(|number| full(&format!("a{number}"))).collect())));
    assert_eq!(client.answer().0, 412);
}
