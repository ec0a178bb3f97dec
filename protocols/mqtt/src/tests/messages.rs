//! Properties, retained messages, ordering against SUBSCRIBE, and the log.

use super::fixture::{Broker, NONE, bytes, clean, message, persistent, retained, subscription};
use mqtt_proto::v5::{self, Packet};
use mqtt_proto::{Pid, QoS};
use serde_json::json;
use service::{ErrorKind, Event, Ticket};

pub(super) fn user(pairs: &[(&str, &str)]) -> Vec<v5::UserProperty> {
    pairs.iter().map(|&(name, value)| v5::UserProperty { name: name.into(), value: value.into() }).collect()
}

#[test]
fn properties_arrive_unchanged_even_with_reserved_names() {
    let mut broker = Broker::new();
    let client = broker.subscriber(clean("a"), "t");
    let pairs =
        [("specversion", "1.0"), ("x-y", "1"), ("x-y", "2"), ("ttl-ms", "1"), ("ce_id", "7"), ("reply-to", "r")];
    let properties = v5::PublishProperties {
        payload_is_utf8: Some(true),
        message_expiry_interval: Some(60),
        response_topic: "back".try_into().ok(),
        correlation_data: Some(vec![0xFF, 0].into()),
        user_properties: user(&pairs),
        content_type: Some("text/plain".into()),
        ..Default::default()
    };
    let sent = v5::Publish { properties, ..message("t", "x", 1) };
    broker.publish(sent.clone());
    assert_eq!(broker.messages(client), [sent]);
    let stored = &broker.log().log.values().next().unwrap().message;
    assert_eq!(["ce_specversion", "ttl-ms"].map(|name| stored.property(name)), [Some("1.0"), Some("60000")]);
}

#[test]
fn messages_of_other_protocols_become_valid_packets_or_are_skipped() {
    let mut broker = Broker::new();
    let client = broker.subscriber(clean("a"), "#");
    ["", "a/#", "a\0", "a\u{FFFF}"].iter().for_each(|key| broker.produce(key, "x", &[]));
    let long = "x".repeat(70_000);
    let forged = [("meridian.mqtt.qos", "9"), ("reply-to", "#"), ("a", "\0"), ("c", "x\ny"), ("b", &long)];
    broker.produce("t", vec![0xFF], &forged);
    let [got] = &broker.messages(client)[..] else { panic!("one message") };
    assert_eq!((got.qos_pid.qos(), &got.properties.user_properties), (QoS::Level1, &user(&[("reply-to", "#")])));
    assert_eq!(broker.get("")["skipped"], 4);
}

#[test]
fn a_payload_is_not_checked_against_its_format_and_an_empty_response_topic_is_none() {
    let mut broker = Broker::new();
    let client = broker.subscriber(clean("a"), "t");
    broker.host.send(client, b"\x30\x0a\0\x01t\x05\x01\x01\x08\0\0\xff");
    broker.host.settle();
    assert_eq!(broker.host.receive(client), b"\x30\x07\0\x01t\x02\x01\x01\xff");
}

#[test]
fn pipelined_packets_take_effect_in_order() {
    let mut broker = Broker::new();
    let input = [
        bytes(clean("a")),
        bytes(v5::Publish { retain: true, ..message("t", "retained", 0) }),
        bytes(message("t", "before", 0)),
        bytes(subscription("t", 0)),
        bytes(message("t", "after", 0)),
    ];
    let client = broker.host.connect(crate::handshake(), &input.concat()).unwrap();
    assert_eq!([broker.code(client), broker.code(client)], [0, 0]);
    assert_eq!(broker.payloads(client), ["retained", "after"]);

    let input = [bytes(clean("b")), bytes(subscription("u", 0)), bytes(message("t", "last", 0)), vec![0xE0, 0]];
    let brief = broker.host.connect(crate::handshake(), &input.concat()).unwrap();
    broker.detach(brief);
    assert_eq!(broker.payloads(client), ["last"]);
    let unsubscribe = v5::Unsubscribe::new(Pid::default(), vec!["t".try_into().unwrap()]);
    assert_eq!([broker.request(client, unsubscribe.clone()), broker.request(client, unsubscribe)], [0, 0x11]);
    broker.publish(message("t", "unwanted", 1));
    assert_eq!(broker.payloads(client), NONE);
}

#[test]
fn a_replay_gives_no_earlier_message_to_a_new_subscription() {
    let mut broker = Broker::new();
    let client = broker.connect(persistent("a"));
    broker.publish(message("t", "before", 1));
    broker.request(client, subscription("t", 1));
    broker.publish(message("t", "after", 1));
    broker.host.crash();
    let client = broker.connect(persistent("a"));
    assert_eq!(broker.payloads(client), ["after"]);
}

#[test]
fn retained_messages_survive_a_crash_and_can_be_listed_and_deleted() {
    let mut broker = Broker::new();
    for (topic, payload) in
        [("a", "1"), ("a!", "x"), ("a/b", "old"), ("a/b", "2"), ("a/c", "x"), ("a/c", ""), ("$a", "x")]
    {
        broker.publish(retained(topic, payload));
    }
    broker.host.crash();
    let client = broker.subscriber(clean("a"), "a/#");
    assert_eq!(broker.payloads(client), ["1", "2"]);
    assert_eq!(broker.get("retained?limit=2")["next"], "a!");
    assert_eq!(broker.get("retained?after=a!")["items"][0]["payload"], "2");
    assert_eq!(broker.admin(true, "retained"), 400);
    assert_eq!(broker.admin(true, "retained?filter=#"), json!({"deleted": 3, "next": null}));
    broker.host.settle();
    broker.host.crash();
    assert_eq!(broker.get("")["retainedMessages"], 1);
}

#[test]
fn a_slow_client_gets_retained_messages_before_later_ones() {
    let mut broker = Broker::new();
    ["a", "b", "c"].iter().for_each(|topic| broker.publish(retained(topic, topic)));
    let mut connect = clean("a");
    connect.properties.receive_max = Some(1);
    let client = broker.subscriber(connect, "+");
    ["c2", "c3"].iter().for_each(|payload| broker.publish(retained("c", payload)));
    assert!(broker.explains("a", "must acknowledge"));
    assert_eq!(broker.payloads(client), ["a", "b", "c2", "c3"]);
}

#[test]
fn queued_and_retained_messages_expire() {
    let mut broker = Broker::new();
    let client = broker.subscriber(persistent("a"), "+");
    broker.detach(client);
    for (topic, seconds) in [("short", 5), ("long", 60)] {
        let mut packet = retained(topic, topic);
        packet.properties.message_expiry_interval = Some(seconds);
        broker.publish(packet);
    }
    broker.elapse(10);
    let client = broker.connect(persistent("a"));
    let left: Vec<_> = broker.messages(client).iter().map(|got| got.properties.message_expiry_interval).collect();
    assert_eq!(left, [Some(50)]);
    assert_eq!(broker.get("")["retainedMessages"], 1);
}

#[test]
fn a_qos_2_message_that_is_stored_twice_is_delivered_once() {
    let mut broker = Broker::new();
    let client = broker.subscriber(clean("a"), "t");
    let publisher = broker.connect(clean("b"));
    for _ in 0..2 {
        broker.host.send(publisher, &bytes(message("t", "x", 2)));
        assert!(matches!(broker.next(publisher), Packet::Pubrec(_)));
        let copy = broker.log().log.values().last().unwrap().clone();
        broker.host.env.topics.append("mqtt", copy.message, copy.publish_time_ms, true).unwrap();
        broker.host.send(publisher, &bytes(v5::Pubrel::new_success(Pid::default())));
        assert!(matches!(broker.next(publisher), Packet::Pubcomp(_)));
        assert_eq!(broker.payloads(client), ["x"]);
    }
}

#[test]
fn a_message_that_is_not_stored_is_not_acknowledged() {
    let mut broker = Broker::new();
    let client = broker.connect(clean("a"));
    for (kind, code, is_closed) in [
        (ErrorKind::QuotaExceeded, 0x97, false),
        (ErrorKind::TooLarge, 0x97, false),
        (ErrorKind::Unavailable, 0x89, true),
    ] {
        broker.log().refusal = Some(kind);
        assert_eq!(
            (broker.request(client, message("t", "x", 1)), broker.host.client(client).is_closed),
            (code, is_closed)
        );
    }
}

#[test]
fn a_deleted_log_or_one_with_new_ids_loses_no_later_message() {
    let mut broker = Broker::new();
    let client = broker.subscriber(persistent("a"), "t");
    broker.host.env.topics.by_name.clear();
    broker.publish(message("t", "recreated", 1));
    assert_eq!(broker.payloads(client), ["recreated"]);

    broker.elapse(5);
    broker.host.crash();
    broker.host.env.topics = Default::default();
    broker.host.env.topics.by_name.insert("mqtt".to_owned(), Default::default());
    broker.produce("t", "restored", &[]);
    let client = broker.connect(persistent("a"));
    assert_eq!(broker.payloads(client), ["restored"]);
}

#[test]
fn a_subscription_starts_between_the_messages_of_another_client() {
    let mut broker = Broker::new();
    let publisher = broker.connect(clean("a"));
    for _ in 0..20 {
        let client = broker.connect(clean("b"));
        let input = [
            (publisher, bytes(message("t", "before", 0))),
            (client, bytes(subscription("t", 0))),
            (publisher, bytes(message("t", "after", 0))),
        ];
        broker.host.env.events.extend(input.map(|(sender, packet)| Event::Data(sender, packet.into())));
        assert_eq!(broker.code(client), 0);
        assert_eq!(broker.payloads(client), ["after"]);
    }
}

#[test]
fn pubcomp_waits_while_the_log_withholds_earlier_messages() {
    let mut broker = Broker::new();
    let client = broker.connect(clean("a"));
    let host = &mut broker.host;
    // The host gives up on a sync behind an open transaction.
    let timeouts = (0..100).rev().map(|ticket| Event::Synced { ticket: Ticket(ticket), unread: 1 });
    let pubrel = Event::Data(client, bytes(v5::Pubrel::new_success(Pid::default())).into());
    for event in [pubrel].into_iter().chain(timeouts) {
        host.service.handle(event, &mut host.env);
        host.service.advance(&mut host.env);
    }
    assert_eq!(host.receive(client), b"");
    assert!(matches!(broker.next(client), Packet::Pubcomp(_)));
}

#[test]
fn a_subscription_gets_no_earlier_message_after_the_clock_is_set_back() {
    let mut broker = Broker::new();
    let client = broker.connect(clean("a"));
    broker.elapse(10);
    broker.log().is_stalled = true;
    broker.publish(message("t", "first", 1));
    broker.host.env.now.wall_ms -= 5000;
    broker.publish(message("t", "second", 1));
    broker.host.send(client, &bytes(subscription("t", 1)));
    broker.host.step();
    broker.log().is_stalled = false;
    assert_eq!(broker.code(client), 1);
    assert_eq!(broker.payloads(client), NONE);
}
