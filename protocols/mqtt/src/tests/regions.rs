//! Changes of the primary region, and messages from other regions.

use super::fixture::{Broker, NONE, bytes, clean, message, packets, persistent, retained, subscription};
use mqtt_proto::v5::{Packet, Publish};
use service::testing::TestHost;
use service::{Event, StopReason};
use std::time::Duration;

/// Starts the service in another region, which has the state and the acknowledgements.
fn move_to_west(broker: &mut Broker, is_switchover: bool) {
    let host = &mut broker.host;
    host.service.handle(Event::Stopping(StopReason { text: String::new(), is_switchover }), &mut host.env);
    host.settle();
    host.env.region = "west".to_owned();
    host.crash();
    broker.log().log.values_mut().for_each(|stored| stored.is_replicated = true);
}

#[test]
fn a_switchover_repeats_neither_stored_nor_delivered_messages() {
    let mut broker = Broker::new();
    let [online, offline] = ["a", "b"].map(|name| broker.subscriber(persistent(name), name));
    broker.detach(offline);
    broker.publish(message("b", "stored", 1));
    broker.elapse(1);
    for (topic, payload) in [("a", "delivered"), ("b", "queued"), ("c", "unmatched")] {
        broker.publish(message(topic, payload, 1));
    }
    assert_eq!(broker.payloads(online), ["delivered"]);
    move_to_west(&mut broker, true);
    let [online, offline] = ["a", "b"].map(|name| broker.connect(persistent(name)));
    assert_eq!(broker.payloads(online), NONE);
    assert_eq!(broker.payloads(offline), ["stored", "queued"]);
}

#[test]
fn a_stop_acknowledges_nothing_that_the_next_primary_may_need() {
    for (is_switchover, left) in [(true, 2), (false, 3)] {
        let mut broker = Broker::new();
        for packet in [message("t", "x", 1), retained("t", "x"), message("t", "x", 1)] {
            broker.publish(packet);
        }
        move_to_west(&mut broker, is_switchover);
        assert_eq!(broker.log().subscriptions["mqtt"].len(), left);
    }
}

#[test]
fn regions_agree_on_the_newest_retained_message() {
    for (remote, later_ms, expected) in [("z", -1, "local"), ("a", 1, "a"), ("a", 0, "local"), ("z", 0, "z")] {
        let mut broker = Broker::new();
        broker.publish(retained("t", "local"));
        broker.produce("t", remote, &[("meridian.mqtt.retain", "true")]);
        let stored = broker.log().log.values_mut().last().unwrap();
        stored.is_replicated = true;
        stored.publish_time_ms = stored.publish_time_ms.saturating_add_signed(later_ms);
        let client = broker.subscriber(clean("a"), "t");
        assert_eq!(broker.payloads(client), [expected]);
    }
}

#[test]
fn a_failback_keeps_the_retained_message_of_the_interim_primary() {
    let mut broker = Broker::new();
    broker.host.env.has_primary = true;
    let failed_at_ms = broker.host.env.now.wall_ms;
    broker.elapse(5);
    broker.publish(retained("t", "interim"));
    broker.elapse(5);
    move_to_west(&mut broker, true);
    broker.produce("t", "before the failover", &[("meridian.mqtt.retain", "true")]);
    broker.log().log.values_mut().last().unwrap().publish_time_ms = failed_at_ms;
    let client = broker.subscriber(clean("a"), "t");
    assert_eq!(broker.payloads(client), ["interim"]);
}

/// Other regions have no receipts, so they would deliver both copies.
#[test]
fn a_closing_connection_does_not_store_a_resent_qos_2_message_again() {
    let mut broker = Broker::new();
    let client = broker.connect(persistent("a"));
    let first = message("t", "x", 2);
    let input = [bytes(first.clone()), bytes(Publish { dup: true, ..first })].concat();
    broker.host.env.events.extend([Event::Data(client, input.into()), Event::Interrupted(client, String::new())]);
    broker.host.settle();
    assert_eq!(broker.log().log.len(), 1);
}

#[test]
fn a_late_older_message_does_not_undo_a_deletion() {
    for (by_admin, later_ms, expected) in [(false, -1, 0), (true, -1, 0), (false, 1, 1)] {
        let mut broker = Broker::new();
        broker.host.env.is_replicated = true;
        let deleted_at_ms = broker.host.env.now.wall_ms;
        broker.publish(retained("t", if by_admin { "local" } else { "" }));
        broker.admin(true, "retained?filter=t");
        broker.elapse(5);
        broker.host.crash();
        broker.produce("t", "remote", &[("meridian.mqtt.retain", "true")]);
        let stored = broker.log().log.values_mut().last().unwrap();
        stored.is_replicated = true;
        stored.publish_time_ms = deleted_at_ms.saturating_add_signed(later_ms);
        let client = broker.subscriber(clean("a"), "t");
        assert_eq!(broker.payloads(client).len(), expected);
        assert_eq!(broker.rows().matches('d').count(), 1 - expected);
    }
}

#[test]
fn remembered_deletions_are_bounded() {
    let mut broker = Broker::new();
    broker.host.env.is_replicated = true;
    (0..300).for_each(|number| broker.publish(retained(&format!("{number:065472}"), "")));
    assert_eq!(broker.rows().matches('d').count(), 256);
}

#[test]
fn a_failover_does_not_reuse_a_packet_identifier_that_was_not_replicated() {
    let ids = [0, 1, 31].map(|term| {
        let mut broker = Broker::new();
        broker.host.env.primary_term = term;
        let client = broker.connect(persistent("a"));
        assert_eq!(broker.request(client, subscription("t", 2)), 2);
        broker.produce("t", "x", &[("meridian.mqtt.qos", "2")]);
        let Packet::Publish(packet) = broker.next(client) else { panic!("no message") };
        packet.qos_pid.pid().unwrap().value()
    });
    assert_eq!(ids, [1, 2048, 63_458]);
}

#[test]
fn the_late_state_of_a_lost_primary_adds_what_the_current_one_lacks() {
    let [east, mut west] = [(1, "east"), (2, "west")].map(|(seed, region)| {
        let mut broker = Broker { host: TestHost::new(crate::service, seed) };
        for (name, filter) in [(region, "t"), ("both", "t"), (&format!("{region}-member"), "$share/g/t")] {
            let client = broker.subscriber(persistent(name), filter);
            broker.detach(client);
        }
        ["t", region].into_iter().for_each(|topic| broker.publish(retained(topic, region)));
        broker.elapse(5);
        broker
    });
    west.host.merge_state(&east.host);
    west.publish(message("t", "new", 1));
    for (name, expected) in
        [("east", "east new"), ("west", "west new"), ("both", "west new"), ("east-member", "west east new")]
    {
        let client = west.connect(persistent(name));
        assert_eq!(west.payloads(client).join(" "), expected, "{name}");
    }
    let client = west.subscriber(clean("reader"), "+");
    assert_eq!(west.payloads(client), ["east", "west", "west"]);
}

#[test]
fn a_resent_qos_2_message_is_stored_once_for_other_regions_and_later_shards_however_long_routing_takes() {
    for (before, seconds) in [(Vec::new(), 50), (bytes(subscription("other", 1)), 50), (Vec::new(), 100)] {
        let mut broker = Broker::new();
        let first = broker.connect(persistent("a"));
        broker.log().is_stalled = true;
        broker.host.send(first, &bytes(message("t", "x", 2)));
        broker.host.settle();
        let second = broker.connect(persistent("a"));
        broker.host.send(second, &[before, bytes(Publish { dup: true, ..message("t", "x", 2) })].concat());
        // The barrier polls a stalled log, so the host does not settle.
        for _ in 0..seconds {
            broker.host.env.now.mono = broker.host.env.now.mono + Duration::from_secs(1);
            broker.host.step();
        }
        broker.log().is_stalled = false;
        broker.elapse(1);
        let last = packets(&broker.host.receive(second)).pop();
        assert!(
            matches!((seconds, &last), (50, Some(Packet::Pubrec(_))) | (100, Some(Packet::Disconnect(_)))),
            "{last:?}"
        );
        assert_eq!(broker.log().log.len(), 1);
    }
}
