//! Sessions, wills and shared subscriptions.

use super::fixture::{Broker, NONE, bytes, clean, message, persistent, with_will};
use mqtt_proto::v5;
use service::Event;

#[test]
fn only_unacknowledged_messages_of_persistent_sessions_are_stored() {
    let mut broker = Broker::new();
    broker.subscriber(clean("clean"), "t");
    assert_eq!(broker.rows(), "");
    let [online, first, second] = ["a", "b", "c"].map(|name| broker.subscriber(persistent(name), "t"));
    [first, second].into_iter().for_each(|client| broker.detach(client));
    broker.publish(message("t", "x", 1));
    assert_eq!(broker.payloads(online), ["x"]);
    broker.elapse(5);
    assert_eq!(broker.rows(), "bceefffsss", "one body and two entries");
    assert!(broker.log().subscriptions["mqtt"].is_empty(), "offline sessions do not keep the log");
    assert_eq!(broker.get("sessions?after=a&limit=1")["next"], "b");
    assert_eq!(broker.get("match?topic=t")["items"][3]["clientId"], "clean");

    broker.admin(true, "sessions/a");
    assert_eq!(broker.code(online), 0x98);
    broker.elapse(3000);
    broker.host.crash();
    assert_eq!(broker.get("sessions/b")["queuedMessages"], 1);
    broker.elapse(600);
    assert_eq!(broker.get("sessions/b"), 404);
    assert_eq!(broker.rows(), "c");
}

#[test]
fn the_lag_of_sessions_and_shared_groups_survives_a_crash() {
    let mut broker = Broker::new();
    broker.subscriber(persistent("idle"), "other");
    for (name, filter) in [("device", "t/#"), ("member", "$share/g/t/1")] {
        let client = broker.subscriber(persistent(name), filter);
        broker.detach(client);
    }
    broker.publish(message("t/1", "x", 1));
    broker.elapse(7);
    broker.publish(message("t/2", "y", 1));
    broker.elapse(5);
    let before = broker.get("lag");
    let [device, group] = &before["items"].as_array().unwrap()[..] else { panic!("{before}") };
    assert_eq!((&device["name"], &device["lag"], &device["state"]), (&"device".into(), &2.into(), &"offline".into()));
    assert_eq!((&group["name"], &group["lag"]), (&"$share/g/t/1".into(), &1.into()));
    assert!(device["sinceMs"].is_u64() && device["sinceMs"] == group["sinceMs"], "{before}");
    broker.host.crash();
    assert_eq!(broker.get("lag"), before);
    assert_eq!(broker.get("lag?limit=1")["hasMore"], true);
    assert_eq!(broker.get("lag?idle=true")["items"][2]["name"], "idle");
    assert_eq!(broker.get("lag?name=$share/g/t/1")["items"][0], *group);
}

#[test]
fn a_will_follows_every_end_of_a_connection_except_a_normal_disconnect() {
    let mut broker = Broker::new();
    let watcher = broker.subscriber(clean("watcher"), "w");
    let [normal, lost, replaced] =
        ["normal", "lost", "replaced"].map(|name| broker.connect(with_will(clean(name), "w", 0)));
    let silent = broker.connect(with_will(v5::Connect::new("silent".into(), 10), "w", 0));
    broker.host.send(normal, &bytes(v5::Disconnect::new_normal()));
    broker.detach(lost);
    broker.connect(clean("replaced"));
    broker.elapse(14);
    assert_eq!(broker.payloads(watcher), ["lost", "replaced"]);
    broker.elapse(1);
    assert_eq!(broker.payloads(watcher), ["silent"]);
    assert_eq!([broker.code(replaced), broker.code(silent)], [0x8E, 0x8D]);
    assert_eq!(broker.rows(), "c");
}

#[test]
fn after_a_crash_only_the_wills_of_clients_that_stay_away_are_published() {
    let mut broker = Broker::new();
    for name in ["gone", "back"] {
        broker.connect(with_will(clean(name), "w", 0));
    }
    for name in ["delayed", "resumed"] {
        let client = broker.connect(with_will(persistent(name), "w", 20));
        broker.detach(client);
    }
    broker.elapse(10);
    broker.host.crash();
    let watcher = broker.subscriber(clean("watcher"), "w");
    broker.connect(clean("back"));
    broker.connect(persistent("resumed"));
    for (seconds, expected) in [(9, &NONE[..]), (1, &["delayed"]), (19, &[]), (1, &["gone"]), (4000, &[])] {
        broker.elapse(seconds);
        assert_eq!(broker.payloads(watcher), expected);
    }
}

#[test]
fn shared_messages_stay_in_a_takeover_and_move_when_a_member_disconnects() {
    let mut broker = Broker::new();
    let [_, other] = ["a", "b"].map(|name| broker.subscriber(persistent(name), "$share/g/t"));
    (0..4).for_each(|_| broker.publish(message("t", "x", 1)));
    assert_eq!(broker.payloads(other).len(), 2);
    let successor = broker.connect(persistent("a"));
    assert!(matches!(broker.next(successor), v5::Packet::Publish(again) if again.dup));
    assert_eq!(broker.payloads(other), NONE);
    broker.detach(successor);
    (0..2).for_each(|_| broker.publish(message("t", "y", 1)));
    assert_eq!(broker.payloads(other), ["x", "x", "y", "y"]);
}

#[test]
fn the_first_persistent_member_makes_the_backlog_of_a_group_durable() {
    let mut broker = Broker::new();
    let with_one_in_flight = |mut connect: v5::Connect| {
        connect.properties.receive_max = Some(1);
        connect
    };
    broker.subscriber(with_one_in_flight(clean("a")), "$share/g/t");
    ["0", "1"].into_iter().for_each(|payload| broker.publish(message("t", payload, 1)));
    broker.elapse(5);
    ["2", "3"].into_iter().for_each(|payload| broker.publish(message("t", payload, 1)));
    broker.subscriber(with_one_in_flight(persistent("b")), "$share/g/t");
    broker.host.crash();
    let member = broker.connect(persistent("b"));
    assert_eq!(broker.payloads(member), ["0", "1", "2", "3"]);
}

#[test]
fn the_last_member_keeps_its_messages_in_flight_when_it_unsubscribes() {
    for crashes in [false, true] {
        let mut broker = Broker::new();
        let member = broker.subscriber(persistent("a"), "$share/g/t");
        broker.publish(message("t", "x", 1));
        assert!(matches!(broker.next(member), v5::Packet::Publish(_)));
        broker.elapse(5);
        let filters = vec!["$share/g/t".try_into().unwrap()];
        assert_eq!(broker.request(member, v5::Unsubscribe::new(mqtt_proto::Pid::default(), filters)), 0);
        if crashes {
            broker.host.crash();
        } else {
            broker.detach(member);
        }
        let member = broker.connect(persistent("a"));
        assert_eq!(broker.payloads(member), ["x"]);
        broker.elapse(5);
        assert_eq!(broker.rows(), "cs");
    }
}

#[test]
fn a_group_without_connected_members_keeps_its_messages_for_any_member() {
    let mut broker = Broker::new();
    let member = broker.subscriber(persistent("a"), "$share/g/t");
    broker.detach(member);
    broker.publish(message("t", "x", 1));
    broker.elapse(5);
    broker.host.crash();
    let newcomer = broker.subscriber(clean("b"), "$share/g/t");
    assert_eq!(broker.payloads(newcomer), ["x"]);
}

#[test]
fn the_client_of_a_stopped_forwarding_node_has_time_to_return() {
    for (connect, returns) in
        [clean("a"), persistent("a")].into_iter().flat_map(|one| [(one.clone(), true), (one, false)])
    {
        let mut broker = Broker::new();
        let device = broker.subscriber(with_will(connect.clone(), "w", 0), "$share/g/w");
        broker.publish(message("w", "borrowed", 1));
        broker.host.receive(device);
        let watcher = broker.subscriber(clean("watcher"), "$share/g/w");
        broker.host.env.events.push_back(Event::Interrupted(device, "stopping".to_owned()));
        assert_eq!(broker.code(device), 0x8B);
        broker.elapse(29);
        assert_eq!(broker.payloads(watcher), ["borrowed"]);
        if returns {
            broker.connect(connect);
        }
        broker.elapse(2);
        assert_eq!(broker.get("")["wills"], u64::from(!returns));
    }
}
