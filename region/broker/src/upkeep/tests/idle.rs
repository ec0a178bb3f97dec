//! Subscriptions and topics that nobody uses.

use super::probes::produce_with_schema;
use super::{SECOND, backlog, bed, exists, publish, set_at_run_time, topic};
use crate::bed::clients::{earliest, named};
use crate::bed::{Bed, TOPIC, options};
use crate::io::BrokerInput;
use meta_api::{MetaRequest, MetaResponse};
use serde_json::json;
use tenancy::InactiveTopicDeleteMode::{self, DeleteWhenNoSubscriptions, DeleteWhenSubscriptionsCaughtUp};
use tenancy::{InactiveTopics, Policies, Retention, keys};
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

fn leave(bed: &mut Bed) {
    (1..=3).for_each(|conn| bed.close(conn));
}

/// After how many seconds it is gone, of 700.
fn lasts(bed: &mut Bed, is_there: fn(&mut Bed) -> bool) -> Option<u32> {
    (1..700).find(|_| {
        bed.pass(SECOND);
        !is_there(bed)
    })
}

fn topic_lasts(bed: &mut Bed) -> Option<u32> {
    lasts(bed, |bed| exists(bed))
}

fn subscription_lasts(bed: &mut Bed) -> Option<u32> {
    lasts(bed, |bed| backlog(bed, "s").is_some())
}

#[test]
fn a_subscription_expires_with_its_backlog_when_its_last_consumer_has_been_away_for_long_enough() {
    let mut bed = bed(expiring);
    publish(&mut bed, 3);
    assert_eq!(subscription_lasts(&mut bed), None);
    bed.close(2);
    bed.pass(59 * SECOND);
    bed.subscribe(3, earliest(7, SubType::Shared));
    bed.close(3);
    assert_eq!(subscription_lasts(&mut bed), Some(60));
    assert!(bed.alarms[0].contains(TOPIC), "{:?}", bed.alarms);
    bed.restart();
    assert_eq!(backlog(&mut bed, "s"), None);
}

#[test]
fn i1_neither_a_restart_nor_a_wrong_clock_ends_anything_early() {
    let mut bed = bed(|policies| {
        expiring(policies);
        inactive(policies, DeleteWhenNoSubscriptions);
    });
    bed.pass(500 * SECOND);
    bed.restart();
    bed.pass(2 * SECOND);
    bed.now.wall_ms += 1 << 36;
    assert_eq!(subscription_lasts(&mut bed), Some(60));
    bed.now.wall_ms -= 1 << 37;
    assert_eq!(topic_lasts(&mut bed), Some(10));
}

#[test]
fn i2_a_policy_that_is_raised_or_removed_in_time_ends_nothing() {
    for (minutes, left_s) in [(Some(2), Some(61)), (Some(0), None), (None, None)] {
        let mut bed = bed(expiring);
        bed.close(2);
        bed.pass(59 * SECOND);
        bed.set_policies(|policies| policies.subscription_expiration_minutes = minutes);
        assert_eq!(subscription_lasts(&mut bed), left_s);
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
        let mut bed = bed(|policies| inactive(policies, mode));
        publish(&mut bed, messages);
        closed.iter().for_each(|conn| bed.close(*conn));
        assert_eq!(topic_lasts(&mut bed), after_s, "{mode:?} {closed:?} {messages}");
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
        let mut bed = bed(|policies| {
            caught_up(policies);
            policies.retention = Some(Retention { minutes, megabytes: -1 });
            policies.compaction_threshold_bytes = Some(threshold);
        });
        publish(&mut bed, messages);
        (0..messages).for_each(|entry| bed.ack(2, &[entry], None));
        leave(&mut bed);
        assert_eq!(topic_lasts(&mut bed), after_s, "{minutes} {threshold} {messages}");
    }
}

#[test]
fn schemas_and_policies_go_with_an_inactive_topic() {
    let mut bed = bed(caught_up);
    produce_with_schema(&mut bed, 1);
    bed.put(keys::topic_policies_key(&topic()), &json!({ "policies": { "maxProducers": 5 } }));
    let has = |bed: &Bed| {
        [bed.broker.schemas().latest(&topic()).is_some(), bed.broker.core.directory.topic_policies(&topic()).is_some()]
    };
    assert_eq!(has(&bed), [true; 2]);
    leave(&mut bed);
    assert_eq!((topic_lasts(&mut bed), has(&bed)), (Some(10), [false; 2]));
    assert!(bed.broker.is_idle());
}

#[test]
fn a_client_that_comes_at_any_step_of_a_deletion_tries_again_and_has_a_new_topic() {
    let mut bed = bed(caught_up);
    leave(&mut bed);
    bed.connect(4);
    bed.pass(9 * SECOND);
    bed.hold_meta = true;
    bed.pass(SECOND);
    while let Some((id, MetaRequest::Txn { writes, .. })) = bed.held_meta.pop() {
        let events: Vec<_> = writes.into_iter().flat_map(|write| bed.write_unheard(write)).collect();
        bed.hear(BrokerInput::Meta { id, response: MetaResponse::Committed { revision: events[0].revision } });
        bed.produce(4, named(7, "p"));
        assert_eq!(bed.said(4), ["error 7 ServiceNotReady"], "inactive I1");
        bed.hear(BrokerInput::MetaEvents(events));
    }
    assert!(!exists(&bed));
    bed.release_meta();
    bed.produce(4, named(8, "p"));
    bed.publish(4, 0, "x");
    assert_eq!(bed.said(4), ["producer 8 p", "receipt 1:0 at 0"]);
}

#[test]
fn partitions_go_one_by_one_and_their_topic_with_the_last_where_the_region_says_so() {
    for (setting, left) in [("false", Some(2)), ("true", None)] {
        let mut bed = Bed::new(options(), caught_up);
        set_at_run_time(&mut bed, "brokerDeleteInactivePartitionedTopicMetadataEnabled", setting);
        bed.put(keys::partitioned_key(&topic()), &json!({ "partitions": 2 }));
        for conn in [1, 2] {
            bed.connect(conn);
            bed.produce(
                conn,
                CommandProducer { topic: format!("{TOPIC}-partition-{}", conn - 1), ..Default::default() },
            );
        }
        for (conn, expected) in [(1, (1, Some(2))), (2, (0, left))] {
            bed.close(conn);
            bed.pass(11 * SECOND);
            let directory = &bed.broker.core.directory;
            assert_eq!((directory.topic_count(topic().namespace()), directory.partitions(&topic())), expected);
        }
    }
}
