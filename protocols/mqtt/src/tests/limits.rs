//! Subscribers that are slow or absent, and the limits of memory.

use super::fixture::{Broker, bytes, clean, message, persistent, retained};
use crate::connections::Connection;
use crate::sessions::Session;
use bytes::Bytes;
use service::Event;
use std::time::Duration;

fn fill(broker: &mut Broker, topic: &str, mebibytes: usize, properties: &[(&str, &str)]) {
    let payload = Bytes::from(vec![0; 1 << 20]);
    (0..mebibytes).for_each(|index| broker.produce(&format!("{topic}/{index}"), payload.clone(), properties));
    broker.host.settle();
}

#[test]
fn an_idle_connection_and_its_session_take_under_a_kibibyte() {
    assert!(size_of::<Connection>() + size_of::<Session>() < 1024);
}

#[test]
fn only_the_largest_queues_lose_messages() {
    let mut broker = Broker::new();
    let [small, ..] = ["small", "a", "b"].map(|name| broker.subscriber(clean(name), &format!("{name}/#")));
    fill(&mut broker, "small", 10, &[]);
    fill(&mut broker, "a", 130, &[]);
    assert_eq!(broker.get("sessions/a")["dropped"], 3);
    assert!(broker.explains("a", "does not read") && broker.explains("a", "dropped"));
    fill(&mut broker, "b", 125, &[]);
    assert_eq!(broker.get("")["queuedMessages"], 255);
    assert_eq!(broker.messages(small).len(), 10);
}

#[test]
fn a_slow_subscriber_slows_its_publisher_and_a_stalled_one_does_not() {
    for is_reading in [true, false] {
        let mut broker = Broker::new();
        let (subscriber, publisher) = (broker.subscriber(clean("a"), "t"), broker.connect(clean("b")));
        let packet = bytes(message("t", &"x".repeat(256 << 10), 0));
        for _ in 0..60 {
            broker.host.send(publisher, &packet.repeat(4));
            broker.host.elapse(Duration::from_millis(100));
            if is_reading {
                broker.host.receive(subscriber);
            }
        }
        let summary = broker.get("");
        assert_eq!((summary["publisherPauses"] != 0, summary["dropped"] == 0), (is_reading, is_reading), "{summary}");
    }
}

#[test]
fn at_the_limit_retained_messages_can_only_be_replaced_or_deleted() {
    let mut broker = Broker::new();
    let client = broker.connect(clean("a"));
    fill(&mut broker, "t", 256, &[("meridian.mqtt.retain", "true")]);
    assert_eq!(["new", "t/0", "new"].map(|topic| broker.request(client, retained(topic, "x"))), [0x97, 0, 0]);
}

#[test]
fn partial_packets_are_bounded_for_the_namespace() {
    let mut broker = Broker::new();
    let bystander = broker.connect(clean("bystander"));
    let partial = Bytes::from(bytes(message("t", &"x".repeat(4 << 20), 0))).slice(..4 << 20);
    for _ in 0..66 {
        let client = broker.connect(clean(""));
        broker.host.env.events.push_back(Event::Data(client, partial.clone()));
    }
    assert_eq!(broker.request(bystander, message("t", "x", 1)), 0);
    assert_eq!(broker.get("")["connectionErrors"], 2);
}

#[test]
fn a_crash_within_a_sliced_checkpoint_loses_and_repeats_nothing() {
    let mut broker = Broker::new();
    let client = broker.subscriber(persistent("a"), "t");
    broker.detach(client);
    let sent: Vec<String> = (0..20_000).map(|number| number.to_string()).collect();
    sent.iter().for_each(|payload| broker.produce("t", payload.clone(), &[]));
    broker.host.settle();
    broker.host.env.now.mono = broker.host.env.now.mono + Duration::from_secs(1);
    assert!((0..6).all(|_| broker.host.step()));
    broker.host.crash();
    assert!((1..sent.len()).contains(&broker.rows().matches('e').count()));
    broker.elapse(5);
    broker.host.crash();
    let client = broker.connect(persistent("a"));
    assert!(broker.payloads(client) == sent);
}

#[test]
fn subscribers_share_one_copy_of_a_retained_message() {
    let mut broker = Broker::new();
    broker.publish(retained("t", &"x".repeat(100_000)));
    let clients = [(); 10].map(|()| broker.subscriber(clean(""), "t"));
    assert!(broker.get("")["queuedBytes"].as_u64() < Some(200_000));
    broker.publish(retained("t", "new"));
    let late = broker.subscriber(clean(""), "t");
    assert_eq!(broker.payloads(late), ["new"]);
    assert_eq!(clients.map(|client| broker.messages(client).len()), [2; 10]);
}
