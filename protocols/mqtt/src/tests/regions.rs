//! Changes of the primary region, and messages from other regions.

use super::fixture::{Broker, NONE, clean, message, persistent, retained};
use service::Event;

/// Starts the service in another region, which has the state and the acknowledgements.
fn move_to_west(broker: &mut Broker, reason: &str) {
    let host = &mut broker.host;
    host.service.handle(Event::Stopping(reason.to_owned()), &mut host.env);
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
    move_to_west(&mut broker, "namespace a/b is moving from region east to region west");
    let [online, offline] = ["a", "b"].map(|name| broker.connect(persistent(name)));
    assert_eq!(broker.payloads(online), NONE);
    assert_eq!(broker.payloads(offline), ["stored", "queued"]);
}

#[test]
fn a_stop_acknowledges_nothing_that_the_next_primary_may_need() {
    for (reason, left) in [("namespace a/b is moving from region east to region west", 2), ("a failover", 3)] {
        let mut broker = Broker::new();
        for packet in [message("t", "x", 1), retained("t", "x"), message("t", "x", 1)] {
            broker.publish(packet);
        }
        move_to_west(&mut broker, reason);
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
        (stored.is_replicated, stored.publish_time_ms) = (true, stored.publish_time_ms.saturating_add_signed(later_ms));
        let client = broker.subscriber(clean("a"), "t");
        assert_eq!(broker.payloads(client), [expected]);
    }
}
