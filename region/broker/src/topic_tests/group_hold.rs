//! Tests of the records that Kafka's groups keep in a topic without retention.

use super::offsets::{bounds, find, open_as};
use crate::fixture::clients::named;
use crate::fixture::{TOPIC, TestBroker, options};
use api::admin_command::{AdminCommand, AdminReply, TopicOp};
use api::group::coordinator_topic;
use api::group_admin::{GroupOffset, KafkaOp};
use api::offsets::OffsetQuery;
use api::request::Credentials;
use base::TopicName;
use std::time::Duration;
use tenancy::{BacklogPolicy, BacklogQuota, BacklogQuotaType, InactiveTopics, Policies, Retention};
use wire::pulsar::base_command::Command;

/// Longer than a topic without subscriptions keeps its messages.
const HOUR: Duration = Duration::from_secs(3_600);
const MINUTE: Duration = Duration::from_secs(60);

fn name() -> TopicName {
    TopicName::parse(TOPIC).unwrap()
}

fn group_op(broker: &mut TestBroker, op: KafkaOp) {
    let topic = coordinator_topic(name().namespace()).unwrap();
    let replies = broker.command(AdminCommand::Topic { topic, op: TopicOp::Kafka(Box::new(op)) });
    assert!(!replies.iter().any(|reply| matches!(reply, AdminReply::Failed(_))), "{replies:?}");
    broker.advance(Duration::ZERO);
}

fn commit(broker: &mut TestBroker, group: &str, offset: i64) {
    let offsets = vec![GroupOffset { topic: name().local().to_owned(), offset, ..GroupOffset::default() }];
    group_op(broker, KafkaOp::Commit { group: group.to_owned(), offsets });
}

fn restart(broker: &mut TestBroker) {
    broker.restart();
    open_as(broker, Credentials::default());
}

/// Offsets 0 to 5 in three ledgers, of which group `g` has read up to offset 3.
fn fixture(set: impl FnOnce(&mut Policies)) -> TestBroker {
    let mut broker = TestBroker::new(options(), set);
    for first in [0, 2, 4] {
        broker.connect(1);
        broker.produce(1, named(1, "p"));
        (first..first + 2).for_each(|number| broker.publish(1, number, &"v".repeat(1_000)));
        restart(&mut broker);
    }
    assert_eq!(bounds(&mut broker), (0, 6));
    commit(&mut broker, "g", 3);
    broker
}

fn start_after(broker: &mut TestBroker, time: Duration) -> u64 {
    open_as(broker, Credentials::default());
    bounds(broker);
    broker.advance(time);
    open_as(broker, Credentials::default());
    bounds(broker).0
}

fn quota(policies: &mut Policies, policy: BacklogPolicy) {
    let quota = BacklogQuota { limit_bytes: Some(1_500), limit_s: None, policy };
    policies.backlog_quotas.insert(BacklogQuotaType::DestinationStorage, quota);
}

#[test]
fn the_slowest_group_keeps_its_ledgers_through_a_restart() {
    let mut broker = fixture(|_| ());
    commit(&mut broker, "fast", 5);
    assert_eq!(start_after(&mut broker, HOUR), 2);
    restart(&mut broker);
    assert_eq!(start_after(&mut broker, HOUR), 2);
    commit(&mut broker, "g", 6);
    assert_eq!(start_after(&mut broker, MINUTE), 4);
}

#[test]
fn everything_that_ends_a_subscriptions_backlog_ends_that_of_a_group() {
    type Release = fn(&mut TestBroker);
    let cases: [(&str, Release, u64); 7] = [
        ("read", |broker| commit(broker, "g", 6), 6),
        ("deleted group", |broker| group_op(broker, KafkaOp::Delete { group: "g".to_owned(), is_share: false }), 6),
        ("expired offsets", |broker| broker.advance(groups::limits::OFFSETS_RETENTION), 6),
        ("deleted records", |broker| drop(find(broker, OffsetQuery::DeleteBefore(None))), 6),
        ("TTL", |broker| broker.set_policies(|policies| policies.message_ttl_s = Some(60)), 6),
        ("eviction", |broker| broker.set_policies(|own| quota(own, BacklogPolicy::ConsumerBacklogEviction)), 4),
        ("retention", |broker| broker.set_policies(|own| own.retention = Some(Retention::new(1, -1))), 6),
    ];
    for (case, release, start) in cases {
        let mut broker = fixture(|_| ());
        assert_eq!(start_after(&mut broker, HOUR), 2, "{case}");
        release(&mut broker);
        assert_eq!(start_after(&mut broker, MINUTE), start, "{case}");
    }
}

#[test]
fn a_group_over_the_backlog_quota_stops_producers_until_it_catches_up() {
    let mut broker = fixture(|policies| quota(policies, BacklogPolicy::ProducerException));
    for (offset, is_admitted) in [(3, false), (5, true)] {
        commit(&mut broker, "g", offset);
        broker.advance(MINUTE);
        broker.connect(offset.cast_unsigned());
        broker.produce(offset.cast_unsigned(), named(1, "p"));
        let is_ready = broker
            .take_commands(offset.cast_unsigned())
            .iter()
            .any(|response| matches!(response, Command::ProducerSuccess(_)));
        assert_eq!(is_ready, is_admitted, "offset {offset}");
    }
}

#[test]
fn a_topic_is_not_inactive_while_a_group_has_unread_records() {
    let mut broker = fixture(|policies| {
        policies.inactive_topics = Some(InactiveTopics { delete_while_inactive: true, ..Default::default() });
    });
    for (offset, exists) in [(3, true), (6, false)] {
        commit(&mut broker, "g", offset);
        broker.advance(HOUR);
        assert_eq!(broker.broker.core.directory.has_topic(&name()), exists, "offset {offset}");
    }
}
