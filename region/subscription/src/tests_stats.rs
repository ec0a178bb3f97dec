//! Tests of subscription and consumer stats.

use super::tests_fixture::{Draft, Fixture, key};
use api::client::{ConsumerSpec, SubType};

#[test]
fn stats_show_what_was_sent_held_and_acknowledged() {
    let mut fixture = Fixture::new();
    (0..4).for_each(|_| fixture.add(&Draft { batch: 5, bytes: 100, ..Draft::default() }));
    fixture.settle();
    fixture.consumer(1, SubType::Shared, 12);
    fixture.ack(1, &[fixture.published[0]]);
    let stats = fixture.sub.stats(&fixture.log, fixture.now);
    assert_eq!(stats.sub_type.as_deref(), Some("Shared"));
    assert!(stats.is_durable && stats.durable && !stats.is_replicated);
    assert_eq!((stats.traffic.msg_out_counter, stats.backlog.unacked_messages, stats.backlog.msg_backlog), (15, 10, 3));
    assert!(stats.traffic.bytes_out_counter > 300 && stats.traffic.msg_rate_out > 0.0);
    assert_eq!(stats.times.last_acked_timestamp, fixture.now.wall_ms);
    assert_eq!(stats.times.last_mark_delete_advanced_timestamp, fixture.now.wall_ms);
    let consumer = &stats.consumers[0];
    assert_eq!((consumer.available_permits, consumer.unacked_messages, consumer.avg_messages_per_entry), (-3, 10, 5));
    assert_eq!(consumer.address, "/127.0.0.1:1");
    assert_eq!(consumer.client_version, "Pulsar-Test-v1");
    assert_eq!(consumer.connected_since, "2023-11-14T22:13:20.000Z");
    assert_eq!(consumer.traffic.message_ack_rate, 5.0);
}

#[test]
fn consumer_stats_exist_only_for_known_consumers() {
    let mut fixture = Fixture::new();
    fixture.publish(2);
    fixture.consumer(1, SubType::KeyShared, 1);
    let known = fixture.sub.consumer_stats(key(1), &fixture.log, fixture.now).unwrap();
    assert_eq!((known.sub_type, known.backlog), ("Key_Shared", 2));
    assert_eq!((known.stats.available_permits, known.stats.unacked_messages), (0, 1));
    assert!(fixture.sub.consumer_stats(key(2), &fixture.log, fixture.now).is_none());
}

#[test]
fn the_active_consumer_is_named() {
    let mut fixture = Fixture::new();
    fixture.join(ConsumerSpec { name: "second".into(), ..Fixture::spec(2, SubType::Failover) }).unwrap();
    fixture.join(ConsumerSpec { name: "first".into(), ..Fixture::spec(1, SubType::Failover) }).unwrap();
    assert_eq!(fixture.sub.stats(&fixture.log, fixture.now).active_consumer_name.as_deref(), Some("second"));
    fixture.leave(2);
    fixture.leave(1);
    let stats = fixture.sub.stats(&fixture.log, fixture.now);
    assert_eq!((stats.active_consumer_name, stats.sub_type.as_deref()), (None, Some("Failover")));
}
