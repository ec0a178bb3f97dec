//! The effect of every property, subscription option and CONNECT flag that a client can set, also through a restart.

use super::fixture::{Broker, NONE, bytes, clean, message, persistent, retained, subscription, with_will};
use super::messages::user;
use mqtt_proto::v5::{self, Packet, RetainHandling};
use mqtt_proto::{Pid, QoS};
use service::ClientId;

/// Ends all connections, and takes 2 s.
type Interruption = fn(&mut Broker);
type Check = fn(&mut Broker, Interruption);

const INTERRUPTIONS: [(&str, Interruption); 3] = [
    ("lost connections", |broker| {
        let clients: Vec<ClientId> = broker.host.env.clients.keys().copied().collect();
        clients.into_iter().for_each(|client| broker.detach(client));
        broker.elapse(2);
    }),
    ("a restart that reads the log again", |broker| {
        broker.host.crash();
        broker.elapse(2);
    }),
    ("a restart from a checkpoint", |broker| {
        broker.elapse(2);
        broker.host.crash();
    }),
];

const CHECKS: [(&str, Check); 20] = [
    ("Clean Start", clean_start),
    ("Session Expiry Interval", session_expiry),
    ("Session Expiry Interval of DISCONNECT", session_expiry_of_disconnect),
    ("Keep Alive", keep_alive),
    ("Receive Maximum", receive_maximum),
    ("Maximum Packet Size", maximum_packet_size),
    ("Maximum Packet Size in a shared group", maximum_packet_size_of_members),
    ("Topic Alias and Topic Alias Maximum", topic_aliases),
    ("Request Problem Information and Request Response Information", problem_information),
    ("Will QoS, Will Retain and the properties of a will", will_message),
    ("Will Delay Interval", will_delay),
    ("DISCONNECT with Will Message", disconnect_with_will),
    ("the properties of a queued and of a retained message", message_properties),
    ("Message Expiry Interval", message_expiry),
    ("Maximum QoS", maximum_qos),
    ("No Local", no_local),
    ("No Local for retained messages", no_local_retained),
    ("Retain As Published", retain_as_published),
    ("Retain Handling", retain_handling),
    ("Subscription Identifier", subscription_identifiers),
];

#[test]
fn every_property_option_and_flag_has_its_effect() {
    for (subject, check) in CHECKS {
        for (cause, interrupt) in INTERRUPTIONS {
            println!("{subject}, with {cause}");
            check(&mut Broker::new(), interrupt);
        }
    }
}

fn connect_with(change: impl FnOnce(&mut v5::ConnectProperties)) -> v5::Connect {
    let mut connect = persistent("a");
    change(&mut connect.properties);
    connect
}

fn subscribe_with(broker: &mut Broker, client: ClientId, change: impl FnOnce(&mut v5::SubscriptionOptions)) {
    let mut packet = subscription("t", 1);
    change(&mut packet.topics[0].1);
    assert_eq!(broker.request(client, packet), 1);
}

fn connack(broker: &mut Broker, connect: v5::Connect) -> (ClientId, v5::Connack) {
    let client = broker.host.connect(crate::handshake(), &bytes(connect)).unwrap();
    let Packet::Connack(connack) = broker.next(client) else { panic!("no CONNACK") };
    (client, connack)
}

/// The messages that session `a` gets when it is resumed.
fn resume(broker: &mut Broker) -> Vec<v5::Publish> {
    let client = broker.connect(persistent("a"));
    broker.messages(client)
}

fn all_properties() -> v5::PublishProperties {
    let pairs = [("b", "1"), ("a", "2"), ("b", "1"), ("", ""), ("meridian.mqtt.retain", "true"), ("ttl-ms", "1")];
    v5::PublishProperties {
        payload_is_utf8: Some(true),
        response_topic: "back".try_into().ok(),
        correlation_data: Some(vec![0xFF, 0].into()),
        user_properties: user(&pairs),
        content_type: Some("text/plain".into()),
        ..Default::default()
    }
}

fn clean_start(broker: &mut Broker, interrupt: Interruption) {
    broker.subscriber(persistent("a"), "t");
    for (clean_start, is_kept) in [(false, true), (true, false)] {
        interrupt(broker);
        broker.publish(message("t", "x", 1));
        let (client, connack) = connack(broker, v5::Connect { clean_start, ..persistent("a") });
        assert_eq!((connack.session_present, broker.payloads(client).len()), (is_kept, usize::from(is_kept)));
    }
}

/// Further interruptions do not extend it.
fn session_expiry(broker: &mut Broker, interrupt: Interruption) {
    broker.connect(connect_with(|properties| properties.session_expiry_interval = Some(100)));
    broker.connect(clean("none"));
    for (seconds, exists) in [(50, true), (43, true), (3, false)] {
        interrupt(broker);
        broker.elapse(seconds);
        assert_eq!((broker.get("sessions/a") != 404, broker.get("sessions/none") != 404), (exists, false));
    }
    assert!(!connack(broker, persistent("a")).1.session_present);
}

fn session_expiry_of_disconnect(broker: &mut Broker, interrupt: Interruption) {
    for (seconds, is_kept) in [(0, false), (10, false), (7200, true)] {
        let client = broker.connect(persistent("a"));
        let mut packet = v5::Disconnect::new_normal();
        packet.properties.session_expiry_interval = Some(seconds);
        broker.host.send(client, &bytes(packet));
        broker.host.settle();
        interrupt(broker);
        broker.elapse(if is_kept { 7000 } else { 8 });
        assert_eq!(connack(broker, persistent("a")).1.session_present, is_kept);
    }
}

fn keep_alive(broker: &mut Broker, interrupt: Interruption) {
    broker.connect(persistent("a"));
    interrupt(broker);
    let client = broker.connect(v5::Connect { keep_alive: 10, ..persistent("a") });
    broker.elapse(14);
    broker.host.send(client, &bytes(Packet::Pingreq));
    assert_eq!(broker.next(client), Packet::Pingresp);
    broker.elapse(14);
    assert!(!broker.host.client(client).is_closed);
    broker.elapse(1);
    assert_eq!(broker.code(client), 0x8D);
}

/// It also limits the messages that are sent again.
fn receive_maximum(broker: &mut Broker, interrupt: Interruption) {
    broker.subscriber(persistent("a"), "t");
    (0..5).for_each(|_| broker.publish(message("t", "x", 1)));
    interrupt(broker);
    let client = broker.connect(connect_with(|properties| properties.receive_max = Some(2)));
    assert_eq!([(); 4].map(|()| broker.read_once(client).len()), [2, 2, 1, 0]);
}

fn maximum_packet_size(broker: &mut Broker, interrupt: Interruption) {
    broker.subscriber(persistent("a"), "t");
    let packets = [92, 93, 1].map(|size| message("t", &"x".repeat(size), 1));
    assert_eq!(bytes(packets[0].clone()).len(), 100);
    packets.into_iter().for_each(|packet| broker.publish(packet));
    interrupt(broker);
    let client = broker.connect(connect_with(|properties| properties.max_packet_size = Some(100)));
    assert_eq!(broker.payloads(client).iter().map(String::len).collect::<Vec<_>>(), [92, 1]);
    assert!(broker.explains("a", "Maximum Packet Size: 1"));
}

fn maximum_packet_size_of_members(broker: &mut Broker, interrupt: Interruption) {
    let mut members = [connect_with(|properties| properties.max_packet_size = Some(100)), persistent("b")];
    members[1].properties.receive_max = Some(1);
    members.iter().for_each(|member| _ = broker.subscriber(member.clone(), "$share/g/t"));
    interrupt(broker);
    let [small, large] = members.map(|member| broker.connect(member));
    (0..4).for_each(|_| broker.publish(message("t", &"x".repeat(93), 1)));
    assert_eq!([small, large].map(|client| broker.payloads(client).len()), [0, 4]);
}

/// Aliases last for one connection, in both directions.
fn topic_aliases(broker: &mut Broker, interrupt: Interruption) {
    let connect = connect_with(|properties| properties.topic_alias_max = Some(1));
    let aliased = |topic| {
        let properties = v5::PublishProperties { topic_alias: Some(64), ..Default::default() };
        v5::Publish { properties, ..message(topic, "x", 1) }
    };
    broker.subscriber(connect.clone(), "+");
    let publisher = broker.connect(persistent("b"));
    assert_eq!(["t", "", "u", ""].map(|topic| broker.request(publisher, aliased(topic))), [0; 4]);
    interrupt(broker);
    let client = broker.connect(connect);
    let got = broker.messages(client);
    let got: Vec<_> = got.iter().map(|got| (&*got.topic_name, got.properties.topic_alias)).collect();
    assert_eq!(got, [("t", Some(1)), ("", Some(1)), ("u", None), ("u", None)]);
    let publisher = broker.connect(persistent("b"));
    assert_eq!(broker.request(publisher, aliased("")), 0x82);
}

fn problem_information(broker: &mut Broker, interrupt: Interruption) {
    for wanted in [None, Some(false), Some(true)] {
        let connect = connect_with(|properties| {
            properties.request_problem_info = wanted;
            properties.request_response_info = wanted;
            properties.user_properties = user(&[("a", "1")]);
        });
        let (client, connack) = connack(broker, connect);
        assert_eq!(connack.properties.response_info, None);
        broker.host.send(client, &bytes(subscription("a/+b", 0)));
        let Packet::Suback(suback) = broker.next(client) else { panic!("no SUBACK") };
        assert_eq!(suback.properties.reason_string.is_some(), wanted != Some(false));
        interrupt(broker);
    }
}

/// Its expiry starts when it is published.
fn will_message(broker: &mut Broker, interrupt: Interruption) {
    let expected = v5::PublishProperties { message_expiry_interval: Some(60), ..all_properties() };
    let v5::PublishProperties { response_topic, correlation_data, user_properties, content_type, .. } =
        all_properties();
    let properties = v5::WillProperties {
        delay_interval: None,
        payload_is_utf8: Some(true),
        message_expiry_interval: Some(60),
        content_type,
        response_topic,
        correlation_data,
        user_properties,
    };
    let will = v5::LastWill::new(QoS::Level2, "w".try_into().unwrap(), "gone".into());
    broker.connect(v5::Connect { last_will: Some(v5::LastWill { retain: true, properties, ..will }), ..clean("a") });
    broker.elapse(100);
    interrupt(broker);
    broker.elapse(30);
    let client = broker.connect(clean("watcher"));
    assert_eq!(broker.request(client, subscription("w", 2)), 2);
    let Packet::Publish(mut got) = broker.next(client) else { panic!("no will") };
    assert!(matches!(got.properties.message_expiry_interval.replace(60), Some(28..=60)));
    assert_eq!((got.qos_pid.qos(), got.retain, &got.payload[..]), (QoS::Level2, true, &b"gone"[..]));
    assert_eq!(got.properties, expected);
}

/// The end of the session ends the delay, and a new connection cancels the will.
fn will_delay(broker: &mut Broker, interrupt: Interruption) {
    broker.connect(with_will(connect_with(|properties| properties.session_expiry_interval = Some(40)), "w", 1000));
    ["delayed", "resumed"].iter().for_each(|name| _ = broker.connect(with_will(persistent(name), "w", 60)));
    interrupt(broker);
    let watcher = broker.subscriber(clean("watcher"), "w");
    broker.elapse(35);
    broker.connect(persistent("resumed"));
    for (seconds, expected) in [(2, &NONE[..]), (3, &["a"]), (17, &[]), (3, &["delayed"]), (4000, &[])] {
        broker.elapse(seconds);
        assert_eq!(broker.payloads(watcher), expected);
    }
}

fn disconnect_with_will(broker: &mut Broker, interrupt: Interruption) {
    broker.subscriber(persistent("a"), "w");
    for (name, code) in [("normal", 0), ("with-will", 4)] {
        let client = broker.connect(with_will(clean(name), "w", 0));
        broker.host.send(client, &[0xE0, 1, code]);
        broker.host.settle();
    }
    interrupt(broker);
    broker.elapse(60);
    assert_eq!(resume(broker).iter().map(|got| &got.payload).collect::<Vec<_>>(), ["with-will"]);
}

fn message_properties(broker: &mut Broker, interrupt: Interruption) {
    broker.subscriber(persistent("a"), "+");
    let unspecified = v5::PublishProperties { payload_is_utf8: Some(false), ..Default::default() };
    broker.publish(v5::Publish { properties: all_properties(), ..retained("t", "x") });
    broker.publish(v5::Publish { properties: all_properties(), ..message("u", "x", 1) });
    broker.publish(v5::Publish { properties: unspecified.clone(), ..message("u", "x", 1) });
    interrupt(broker);
    let late = broker.subscriber(clean("late"), "+");
    let got: Vec<_> = [broker.messages(late), resume(broker)].concat().into_iter().map(|got| got.properties).collect();
    assert_eq!(got, [all_properties(), all_properties(), all_properties(), unspecified]);
}

fn message_expiry(broker: &mut Broker, interrupt: Interruption) {
    let client = broker.subscriber(persistent("a"), "+");
    broker.detach(client);
    for (topic, seconds) in [("short", 10), ("long", 11), ("longest", u32::MAX)] {
        let properties = v5::PublishProperties { message_expiry_interval: Some(seconds), ..Default::default() };
        broker.publish(v5::Publish { properties, ..retained(topic, "x") });
    }
    interrupt(broker);
    broker.elapse(8);
    let summary = broker.get("");
    assert_eq!([&summary["queuedMessages"], &summary["retainedMessages"]], [2, 2]);
    let late = broker.subscriber(clean("late"), "+");
    for got in [broker.messages(late), resume(broker)] {
        let left: Vec<_> = got.iter().map(|got| got.properties.message_expiry_interval).collect();
        assert_eq!(left, [Some(1), Some(u32::MAX - 10)]);
    }
}

fn maximum_qos(broker: &mut Broker, interrupt: Interruption) {
    let client = broker.connect(persistent("a"));
    (0..3).for_each(|qos| assert_eq!(broker.request(client, subscription(&qos.to_string(), qos)), qos));
    interrupt(broker);
    let client = broker.connect(persistent("a"));
    for (granted, published) in (0..3).flat_map(|granted| (0..3).map(move |published| (granted, published))) {
        broker.produce(&granted.to_string(), "x", &[("meridian.mqtt.qos", &published.to_string())]);
        let Packet::Publish(got) = broker.next(client) else { panic!("no message") };
        assert_eq!(got.qos_pid.qos() as u8, u8::min(granted, published));
    }
}

fn no_local(broker: &mut Broker, interrupt: Interruption) {
    let client = broker.connect(with_will(persistent("a"), "t", 0));
    subscribe_with(broker, client, |options| options.no_local = true);
    assert_eq!(broker.request(client, message("t", "before", 1)), 0);
    interrupt(broker);
    broker.elapse(60);
    let client = broker.connect(persistent("a"));
    assert_eq!(broker.request(client, message("t", "after", 1)), 0);
    broker.publish(message("t", "other", 1));
    assert_eq!(broker.payloads(client), ["other"]);
}

fn no_local_retained(broker: &mut Broker, interrupt: Interruption) {
    let client = broker.connect(clean("a"));
    assert_eq!(broker.request(client, retained("t", "own")), 0);
    interrupt(broker);
    for (client_id, is_set, expected) in [("a", true, &[][..]), ("a", false, &["own"]), ("b", true, &["own"])] {
        let client = broker.connect(clean(client_id));
        subscribe_with(broker, client, |options| options.no_local = is_set);
        assert_eq!(broker.payloads(client), expected, "{client_id}");
    }
}

fn retain_as_published(broker: &mut Broker, interrupt: Interruption) {
    for (name, is_set) in [("a", true), ("b", false)] {
        let client = broker.connect(persistent(name));
        subscribe_with(broker, client, |options| options.retain_as_published = is_set);
    }
    broker.publish(retained("t", "queued"));
    interrupt(broker);
    [retained("t", "later"), message("t", "plain", 1)].into_iter().for_each(|packet| broker.publish(packet));
    for (name, expected) in [("a", [true, true, false]), ("b", [false; 3])] {
        let client = broker.connect(persistent(name));
        assert_eq!(broker.messages(client).iter().map(|got| got.retain).collect::<Vec<_>>(), expected);
    }
}

fn retain_handling(broker: &mut Broker, interrupt: Interruption) {
    use RetainHandling::{DoNotSend, SendAtSubscribe, SendAtSubscribeIfNotExist};
    broker.publish(retained("t", "x"));
    for (handling, counts) in [(SendAtSubscribe, [1, 1]), (SendAtSubscribeIfNotExist, [1, 0]), (DoNotSend, [0, 0])] {
        for count in counts {
            let client = broker.connect(persistent(&format!("{handling:?}")));
            subscribe_with(broker, client, |options| options.retain_handling = handling);
            assert_eq!(broker.payloads(client).len(), count);
            broker.elapse(1);
            interrupt(broker);
        }
    }
}

/// One copy has the identifiers of all 32 filters that match, but not that of a replaced subscription.
fn subscription_identifiers(broker: &mut Broker, interrupt: Interruption) {
    let client = broker.connect(persistent("a"));
    let ids = (1..=32).map(|number| (1 << 28) - number);
    for id in [64].into_iter().chain(ids.clone()) {
        let filter = (0..5).map(|bit| if id >> bit & 1 == 0 { "t" } else { "+" }).collect::<Vec<_>>().join("/");
        let mut packet = subscription(&filter, 1);
        packet.properties.subscription_id = v5::VarByteInt::try_from(id).ok();
        packet.properties.user_properties = user(&[("a", "1")]);
        assert_eq!(broker.request(client, packet), 1);
    }
    broker.publish(message("t/t/t/t/t", "x", 1));
    interrupt(broker);
    let client = broker.connect(persistent("a"));
    // The codec decodes only one identifier.
    let output = broker.host.receive(client);
    let (header, properties) = output.split_at(3 + 11 + 2 + 2);
    let decode = |property: &[u8]| property[1..].iter().rev().fold(0, |id, byte| id << 7 | u32::from(byte & 0x7F));
    let mut got: Vec<u32> = properties.strip_suffix(b"x").unwrap().chunks(5).map(decode).collect();
    got.sort_unstable();
    assert_eq!((&header[14..16], got), (&Pid::default().value().to_be_bytes()[..], ids.rev().collect()));
}
