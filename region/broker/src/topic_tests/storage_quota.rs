//! Tests of the tenant storage quota.

use crate::fixture::clients::{earliest, named};
use crate::fixture::{TOPIC, TestBroker, options};
use base::TopicName;
use std::time::Duration;
use tenancy::TenantInfo;
use wire::pulsar::command_subscribe::SubType;

fn limit(broker: &mut TestBroker, max_stored_bytes: Option<u64>) {
    broker.set_tenant(&TenantInfo { max_stored_bytes, ..TenantInfo::default() });
}

/// Ten unconsumed messages of about 140 bytes.
fn fixture(most: Option<u64>) -> TestBroker {
    let mut broker = TestBroker::new(options(), |_| ());
    limit(&mut broker, most);
    (1..=2).for_each(|conn| broker.connect(conn));
    broker.produce(1, named(1, "p"));
    broker.subscribe(2, earliest(2, SubType::Shared));
    (0..10).for_each(|sequence| broker.publish(1, sequence, &"x".repeat(100)));
    assert_eq!((broker.lines(1).len(), broker.lines(2).len()), (11, 1));
    broker.advance(Duration::from_secs(1));
    broker
}

#[test]
fn producers_are_refused_until_consumers_have_made_room() {
    let mut broker = fixture(Some(1_000));
    assert_eq!(broker.lines(1), ["close producer 1"]);
    broker.produce(1, named(7, "p"));
    let words = ["tenant acme", "maxStoredBytes of 1000 bytes", "consume", "--quota stored-bytes="];
    assert_eq!(broker.error_line(1, &words), "error 7 ProducerBlockedQuotaExceededException");
    let throttling = broker.broker.throttling(broker.now, TopicName::parse(TOPIC).unwrap().tenant()).unwrap();
    assert_eq!(
        (throttling.throttles[0].limit, throttling.throttles[0].owner.as_str()),
        ("maxStoredBytes", "tenant acme")
    );
    broker.flow(2, 100);
    assert_eq!(broker.lines(2).len(), 10);
    broker.ack(2, &(0..10).collect::<Vec<_>>(), None);
    broker.advance(Duration::from_secs(3));
    broker.produce(1, named(8, "p"));
    assert_eq!(broker.lines(1), ["producer 8 p"]);
}

#[test]
fn consumed_messages_stop_counting_within_seconds_also_below_the_limit() {
    let mut broker = fixture(Some(100_000));
    let tenant = TopicName::parse(TOPIC).unwrap().tenant().clone();
    let stored = |broker: &TestBroker| broker.broker.core.storage_quota(&tenant).unwrap().1;
    assert!(stored(&broker) > 1_000);
    broker.flow(2, 100);
    broker.ack(2, &(0..10).collect::<Vec<_>>(), None);
    broker.advance(Duration::from_secs(12));
    assert_eq!(stored(&broker), 0);
}

#[test]
fn a_limit_below_the_usage_applies_at_once_deletes_nothing_and_survives_a_restart() {
    let mut broker = fixture(None);
    limit(&mut broker, Some(1));
    assert_eq!(broker.lines(1), ["close producer 1"]);
    broker.advance(Duration::from_secs(3_000));
    broker.restart();
    (1..=2).for_each(|conn| broker.connect(conn));
    broker.produce(1, named(7, "p"));
    assert_eq!(broker.error_line(1, &["maxStoredBytes of 1 bytes"]), "error 7 ProducerBlockedQuotaExceededException");
    broker.subscribe(2, earliest(2, SubType::Shared));
    broker.flow(2, 100);
    assert_eq!(broker.lines(2).len(), 11);
    limit(&mut broker, None);
    broker.produce(1, named(8, "p"));
    assert_eq!(broker.lines(1), ["producer 8 p"]);
}

#[test]
fn near_the_limit_the_operator_is_warned() {
    let mut broker = fixture(Some(1_600));
    let inner = &mut broker.broker;
    crate::quotas::warn(broker.now, &inner.core, &mut inner.limits, &mut inner.sessions.usage, &mut inner.out);
    broker.publish(1, 10, "x");
    assert!(broker.lines(1)[0].starts_with("receipt"));
    assert!(
        matches!(&broker.alarms[..], [text] if text.contains("of its 1600 bytes (maxStoredBytes)")),
        "{:?}",
        broker.alarms
    );
}
