//! Subscribers that are slow or absent, and the limits of memory.

use super::fixture::{Broker, bytes, clean, message, persistent, retained, with_will};
use crate::connections::Connection;
use crate::sessions::Session;
use bytes::Bytes;
use service::{ClientInfo, ErrorKind, Event, Permissions};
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
    let [small, ..] = ["small", "a", "b", "c"].map(|name| broker.subscriber(clean(name), &format!("{name}/#")));
    fill(&mut broker, "small", 10, &[]);
    fill(&mut broker, "a", 130, &[]);
    assert_eq!(broker.get("sessions/a")["dropped"], 3);
    assert!(broker.explains("a", "does not read") && broker.explains("a", "dropped"));
    fill(&mut broker, "b", 125, &[]);
    fill(&mut broker, "c", 70, &[]);
    assert_eq!(broker.get("")["queuedMessages"], 319);
    assert_eq!(broker.messages(small).len(), 10);
}

fn offline_subscriber(broker: &mut Broker, name: &str, filter: &str) {
    let client = broker.subscriber(persistent(name), filter);
    broker.detach(client);
}

#[test]
fn expired_messages_free_their_memory_and_rows_without_a_delivery() {
    for restarts in [false, true] {
        let mut broker = Broker::new();
        offline_subscriber(&mut broker, "a", "t");
        offline_subscriber(&mut broker, "b", "$share/g/t");
        for (payload, ttl_ms) in [("long", "60000"), ("short", "10000"), ("longest", "18446744073709551615")] {
            broker.produce("t", payload, &[("ttl-ms", ttl_ms)]);
        }
        broker.elapse(9);
        if restarts {
            broker.host.crash();
        }
        assert_eq!(broker.get("")["queuedMessages"], 6);
        broker.elapse(3);
        let summary = broker.get("");
        assert_eq!(["queuedMessages", "discarded", "dropped"].map(|field| &summary[field]), [4, 2, 0]);
        assert_eq!(broker.rows(), "bbceeeeffss");
        assert!(broker.explains("a", "expired before they were sent: 1"));
        for name in ["a", "b"] {
            let client = broker.connect(persistent(name));
            assert_eq!(broker.payloads(client), ["long", "longest"]);
        }
        assert_eq!(broker.get("")["queuedBytes"], 0);
    }
}

#[test]
fn offline_sessions_displace_neither_connected_subscribers_nor_messages_in_flight() {
    let mut broker = Broker::new();
    let interrupted = broker.subscriber(persistent("in-flight"), "flight/#");
    broker.produce("flight/0", vec![0; 4 << 20], &[]);
    broker.host.settle();
    broker.detach(interrupted);
    let subscribers = [("backend", "orders/#"), ("member", "$share/g/jobs/#")];
    let clients = subscribers.map(|(name, filter)| broker.subscriber(clean(name), filter));
    ["orders", "jobs"].iter().for_each(|topic| fill(&mut broker, topic, 20, &[]));
    for device in (0..260).map(|number| format!("device{number}")) {
        offline_subscriber(&mut broker, &device, &format!("{device}/#"));
        fill(&mut broker, &device, 1, &[]);
    }
    assert_eq!(broker.get("")["dropped"], 9);
    assert_eq!(clients.map(|client| broker.messages(client).len()), [20, 20]);
    let client = broker.connect(persistent("in-flight"));
    assert_eq!(broker.messages(client).len(), 1);
}

#[test]
fn stalled_subscribers_do_not_displace_offline_sessions_and_their_losses_are_logged() {
    let mut broker = Broker::new();
    offline_subscriber(&mut broker, "device", "d/#");
    fill(&mut broker, "d", 3, &[]);
    for name in ["a", "b", "c"] {
        broker.subscriber(clean(name), &format!("{name}/#"));
        fill(&mut broker, name, 110, &[]);
    }
    assert_eq!([&broker.get("")["dropped"], &broker.get("sessions/device")["dropped"]], [11, 0]);
    broker.elapse(60);
    let warnings = &broker.host.env.warnings;
    let counts = warnings.iter().map(|text| text.split(' ').next().unwrap().parse::<u32>().unwrap());
    assert_eq!((warnings.len(), counts.sum()), (2, 11), "{warnings:?}");
    assert!(warnings[1].contains("of client id \"") && warnings[1].contains("were dropped"), "{warnings:?}");
}

#[test]
fn a_queue_counts_as_offline_once_its_client_has_had_time_to_return_after_a_restart() {
    let mut broker = Broker::new();
    let offline_bytes = |broker: &mut Broker| broker.get("")["offlineQueuedBytes"].as_u64().unwrap();
    for (name, filter) in [("a", "t"), ("b", "$share/g/u")] {
        broker.subscriber(persistent(name), filter);
    }
    ["t", "u"].iter().for_each(|topic| broker.produce(topic, vec![0; 743], &[]));
    broker.elapse(5);
    broker.host.crash();
    broker.elapse(29);
    assert_eq!(offline_bytes(&mut broker), 0);
    broker.elapse(1);
    assert_eq!(offline_bytes(&mut broker), 2000);
    broker.host.crash();
    assert_eq!(offline_bytes(&mut broker), 2000);
    broker.connect(persistent("b"));
    assert_eq!(offline_bytes(&mut broker), 1000);
}

#[test]
fn a_shared_message_stays_counted_until_its_last_subscriber_has_it() {
    let mut broker = Broker::new();
    let first = broker.subscriber(clean("first"), "t");
    (0..5).for_each(|number| offline_subscriber(&mut broker, &number.to_string(), "t"));
    broker.produce("t", vec![0; 871], &[]);
    assert_eq!(broker.payloads(first).len(), 1);
    for left in (0..5).rev() {
        assert_eq!(broker.get("")["offlineQueuedBytes"], 1000 + 128 * (left + 1));
        broker.admin(true, &format!("sessions/{left}"));
    }
    assert_eq!(broker.get("")["queuedBytes"], 0);
}

#[test]
fn every_other_loss_is_logged() {
    let mut broker = Broker::new();
    let mut small = clean("small");
    small.properties.max_packet_size = Some(50);
    broker.subscriber(small, "t");
    broker.produce("t", vec![0; 50], &[]);
    broker.produce("#", "x", &[]);
    let device = broker.connect(with_will(clean("device"), "w", 0));
    broker.log().refusal = Some(ErrorKind::TooLarge);
    broker.detach(device);
    broker.elapse(10);
    let log = broker.host.env.warnings.join("\n");
    assert!(["Maximum Packet Size", "were skipped", "were wills"].iter().all(|words| log.contains(words)), "{log}");
    assert_eq!(broker.get("")["rejected"], 1);
}

#[test]
fn a_shared_message_that_fits_no_connected_member_is_counted_and_logged() {
    for qos in 0..=2 {
        let mut broker = Broker::new();
        offline_subscriber(&mut broker, "unlimited", "$share/g/t");
        for limit in [40, 50] {
            let mut connect = persistent(&limit.to_string());
            connect.properties.max_packet_size = Some(limit);
            let member = broker.connect(connect);
            assert_eq!(broker.request(member, super::fixture::subscription("$share/g/t", qos)), qos);
        }
        broker.produce("t", vec![0; 50], &[("meridian.mqtt.qos", "2")]);
        assert_eq!(broker.get("")["discarded"], 1);
        assert!(broker.host.env.warnings.concat().starts_with("1 messages exceeded the Maximum Packet Size"));
    }
}

#[test]
fn a_will_above_the_message_size_is_refused_at_connect() {
    for (bytes_max, code, wills) in [(6, 0, &["device"][..]), (5, 0x97, &[])] {
        let mut broker = Broker::new();
        let watcher = broker.subscriber(clean("watcher"), "w");
        let connect = bytes(with_will(clean("device"), "w", 0));
        let device = broker.host.attach(ClientInfo {
            permissions: Permissions { is_admin: true, ..Permissions::default() }.into(),
            hello: crate::decode::frame(&connect, usize::MAX).unwrap().unwrap().body.to_vec().into(),
            message_bytes_max: Some(bytes_max),
            ..ClientInfo::default()
        });
        assert_eq!(broker.code(device), code);
        broker.detach(device);
        assert_eq!(broker.payloads(watcher), wills);
    }
}

#[test]
fn a_slow_subscriber_slows_its_publisher_and_a_stalled_one_does_not() {
    for is_reading in [true, false] {
        let mut broker = Broker::new();
        let subscriber = broker.subscriber(clean("a"), "t");
        let publisher = broker.connect(clean("b"));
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
    fill(&mut broker, "u", 70, &[("meridian.mqtt.retain", "true")]);
    broker.produce("t/0", vec![0; 2 << 20], &[("meridian.mqtt.retain", "true")]);
    let late = broker.subscriber(clean("late"), "t/0");
    assert!(broker.payloads(late).is_empty(), "a value that cannot be retained deletes the previous one");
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
