//! Tests of subscription expiry and inactive topic deletion.

use super::probes::produce_with_schema;
use super::{SECOND, backlog, exists, fixture, publish, set_at_run_time, topic};
use crate::fixture::clients::{earliest, named};
use crate::fixture::{TOPIC, TestBroker, options};
use api::io::BrokerInput;
use meta_api::{MetaRequest, MetaResponse};
use serde_json::json;
use tenancy::InactiveTopicDeleteMode::{DeleteWhenNoSubscriptions, DeleteWhenSubscriptionsCaughtUp};
use tenancy::{InactiveTopicDeleteMode, InactiveTopics, Policies, Retention, keys};
use wire::pulsar::CommandProducer;
use wire::pulsar::command_subscribe::SubType;

fn expiring(policies: &mut Policies) {
    policies.subscription_expiration_minutes = Some(1);
}

fn inactive(policies: &mut Policies, inactive_topic_delete_mode: InactiveTopicDeleteMode) {
    policies.inactive_topics = Some(InactiveTopics {
        inactive_topic_delete_mode,
        max_inactive_duration_seconds: 10,
        delete_while_inactive: true,
    });
}

fn caught_up(policies: &mut Policies) {
    inactive(policies, DeleteWhenSubscriptionsCaughtUp);
}

fn leave(broker: &mut TestBroker) {
    (1..=3).for_each(|conn| broker.close(conn));
}

/// Seconds until `is_there` turns false; `None` if that takes 700 or more.
fn lasts(broker: &mut TestBroker, is_there: fn(&mut TestBroker) -> bool) -> Option<u32> {
    (1..700).find(|_| {
        broker.advance(SECOND);
        !is_there(broker)
    })
}

fn topic_lasts(broker: &mut TestBroker) -> Option<u32> {
    lasts(broker, |broker| exists(broker))
}

fn subscription_lasts(broker: &mut TestBroker) -> Option<u32> {
    lasts(broker, |broker| backlog(broker, "s").is_some())
}

#[test]
fn a_subscription_expires_with_its_backlog_when_its_last_consumer_has_been_away_for_long_enough() {
    let mut broker = fixture(expiring);
    publish(&mut broker, 3);
    assert_eq!(subscription_lasts(&mut broker), None);
    broker.close(2);
    broker.advance(59 * SECOND);
    broker.subscribe(3, earliest(7, SubType::Shared));
    broker.close(3);
    assert_eq!(subscription_lasts(&mut broker), Some(60));
    assert!(broker.alarms[0].contains(TOPIC), "{:?}", broker.alarms);
    broker.restart();
    assert_eq!(backlog(&mut broker, "s"), None);
}

#[test]
fn i1_neither_a_restart_nor_a_wrong_clock_ends_anything_early() {
    let mut broker = fixture(|policies| {
        expiring(policies);
        inactive(policies, DeleteWhenNoSubscriptions);
    });
    broker.advance(500 * SECOND);
    broker.restart();
    broker.advance(2 * SECOND);
    broker.now.wall_ms += 1 << 36;
    assert_eq!(subscription_lasts(&mut broker), Some(60));
    broker.now.wall_ms -= 1 << 37;
    assert_eq!(topic_lasts(&mut broker), Some(10));
}

#[test]
fn i2_a_policy_that_is_raised_or_removed_in_time_ends_nothing() {
    for (minutes, left_s) in [(Some(2), Some(61)), (Some(0), None), (None, None)] {
        let mut broker = fixture(expiring);
        broker.close(2);
        broker.advance(59 * SECOND);
        broker.set_policies(|policies| policies.subscription_expiration_minutes = minutes);
        assert_eq!(subscription_lasts(&mut broker), left_s);
    }
}

#[test]
fn clients_subscriptions_and_backlogs_keep_a_topic() {
    for (mode, closed, messages, after_s) in [
        (DeleteWhenSubscriptionsCaughtUp, &[1, 2][..], 0, Some(10)),
        (DeleteWhenSubscriptionsCaughtUp, &[1], 0, None),
        (DeleteWhenSubscriptionsCaughtUp, &[2], 0, None),
        (DeleteWhenSubscriptionsCaughtUp, &[1, 2], 1, None),
        (DeleteWhenNoSubscriptions, &[1, 2], 0, None),
    ] {
        let mut broker = fixture(|policies| inactive(policies, mode));
        publish(&mut broker, messages);
        closed.iter().for_each(|conn| broker.close(*conn));
        assert_eq!(topic_lasts(&mut broker), after_s, "{mode:?} {closed:?} {messages}");
    }
}

#[test]
fn retention_and_compaction_keep_a_topic_that_holds_messages() {
    for (minutes, threshold, messages, after_s) in [
        (2, 0, 1, Some(120)),
        (-1, 0, 1, None),
        (-1, 0, 0, Some(10)),
        (2, 1, 1, None),
        (2, 1 << 30, 1, None),
        (2, 1 << 30, 0, None),
    ] {
        let mut broker = fixture(|policies| {
            caught_up(policies);
            policies.retention = Some(Retention::new(minutes, -1));
            policies.compaction_threshold_bytes = Some(threshold);
        });
        publish(&mut broker, messages);
        (0..messages).for_each(|entry| broker.ack(2, &[entry], None));
        leave(&mut broker);
        assert_eq!(topic_lasts(&mut broker), after_s, "{minutes} {threshold} {messages}");
    }
}

#[test]
fn schemas_and_policies_are_deleted_with_an_inactive_topic() {
    let mut broker = fixture(caught_up);
    produce_with_schema(&mut broker, 1);
    broker.put(keys::topic_policies_key(&topic()), &json!({ "policies": { "maxProducers": 5 } }));
    let has = |broker: &TestBroker| {
        [
            broker.broker.core().schemas.latest(&topic()).is_some(),
            broker.broker.core.directory.topic_policies(&topic()).is_some(),
        ]
    };
    assert_eq!(has(&broker), [true; 2]);
    leave(&mut broker);
    assert_eq!((topic_lasts(&mut broker), has(&broker)), (Some(10), [false; 2]));
    assert!(broker.broker.is_idle());
}

#[test]
fn a_client_retries_at_any_step_of_a_deletion_and_gets_a_new_topic() {
    let mut broker = fixture(caught_up);
    leave(&mut broker);
    broker.connect(4);
    broker.advance(9 * SECOND);
    broker.hold_meta = true;
    broker.advance(SECOND);
    while let Some((id, MetaRequest::Txn { writes, .. })) = broker.held_meta.pop() {
        let events: Vec<_> = writes.into_iter().flat_map(|write| broker.write_unnotified(write)).collect();
        broker.handle(BrokerInput::Meta { id, response: MetaResponse::Committed { revision: events[0].revision } });
        broker.produce(4, named(7, "p"));
        assert_eq!(broker.lines(4), ["error 7 ServiceNotReady"], "inactive I1");
        broker.handle(BrokerInput::MetaEvents(events));
    }
    assert!(!exists(&broker));
    broker.release_meta();
    broker.produce(4, named(8, "p"));
    broker.publish(4, 0, "x");
    assert_eq!(broker.lines(4), ["producer 8 p", "receipt 1:0 at 0"]);
}

#[test]
fn partitions_are_deleted_individually_and_their_topic_with_the_last_if_enabled() {
    for (setting, left) in [("false", Some(2)), ("true", None)] {
        let mut broker = TestBroker::new(options(), caught_up);
        set_at_run_time(&mut broker, "brokerDeleteInactivePartitionedTopicMetadataEnabled", setting);
        broker.put(keys::partitioned_key(&topic()), &json!({ "partitions": 2 }));
        for conn in [1, 2] {
            broker.connect(conn);
            broker.produce(
                conn,
                CommandProducer { topic: format!("{TOPIC}-partition-{}", conn - 1), ..Default::default() },
            );
        }
        for (conn, expected) in [(1, (1, Some(2))), (2, (0, left))] {
            broker.close(conn);
            broker.advance(11 * SECOND);
            let directory = &broker.broker.core.directory;
            assert_eq!((directory.topic_count(topic().namespace()), directory.partitions(&topic())), expected);
        }
    }
}
