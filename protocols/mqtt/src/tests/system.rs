//! The server's messages under `$SYS`.

use super::fixture::{Broker, NONE, bytes, clean, message, persistent};
use mqtt_proto::v5;
use serde_json::Value;

#[test]
fn figures_cover_all_shards_and_are_sent_when_they_change() {
    for shards in [1, 4] {
        let mut broker = Broker::new();
        broker.host.set_shards(shards);
        let everything = broker.subscriber(clean("b"), "#");
        broker.publish(message("t", "123", 1));
        broker.elapse(2);
        let counter = broker.subscriber(clean("a"), "$SYS/broker/clients/connected");
        assert_eq!(broker.payloads(counter), ["2"]);
        let traffic = broker.subscriber(clean("g"), "$SYS/broker/publish/+/received");
        broker.elapse(30);
        assert_eq!(broker.payloads(traffic), ["1", "3"], "messages and bytes");
        assert_eq!(broker.on("a").payloads(counter), ["3"]);
        assert_eq!(broker.on("b").payloads(everything), ["123"]);
        assert_eq!(broker.log().log.len(), 1, "other protocols get none of them");
    }
}

#[test]
fn events_name_each_client_and_why_it_left() {
    for (shards, filter) in [(1, "$SYS/brokers/+/clients/+/+"), (4, "$SYS/brokers/#"), (4, "$share/g/$SYS/brokers/#")] {
        let mut broker = Broker::new();
        broker.host.set_shards(shards);
        let watcher = broker.subscriber(clean("b"), filter);
        let [_, second] = [(); 2].map(|()| broker.connect(clean("x/#")));
        broker.host.send(second, &bytes(v5::Disconnect::new_normal()));
        let events = broker.on("b").messages(watcher).into_iter().map(|event| {
            let fields: Value = serde_json::from_slice(&event.payload).unwrap();
            assert_eq!(fields["clientid"], "x/#");
            let kind = event.topic_name.strip_prefix("$SYS/brokers/east/clients/x%2F%23/").unwrap();
            format!("{kind} {}", fields["reason"].as_str().unwrap_or("-"))
        });
        assert_eq!(
            Vec::from_iter(events),
            ["connected -", "disconnected takenover", "connected -", "disconnected normal"]
        );
    }
}

#[test]
fn a_client_that_does_not_return_after_a_restart_gets_its_event() {
    let mut broker = Broker::new();
    broker.connect(persistent("a"));
    broker.host.crash();
    let watcher = broker.subscriber(clean("b"), "$SYS/brokers/+/clients/a/disconnected");
    assert_eq!(broker.payloads(watcher), NONE);
    broker.elapse(31);
    assert!(broker.payloads(watcher)[0].contains("server_shutting_down"));
}

#[test]
fn a_revoked_client_leaves_as_not_authorized() {
    let mut broker = Broker::new();
    let client = broker.connect(clean("a"));
    let watcher = broker.subscriber(clean("b"), "$SYS/brokers/#");
    broker.host.env.events.push_back(service::Event::PermissionsChanged(client, Default::default()));
    broker.detach(client);
    assert!(broker.payloads(watcher)[0].contains("not_authorized"));
}
