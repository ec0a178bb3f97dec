//! Tests of backlog quotas.

use crate::fixture::clients::{earliest, named};
use crate::fixture::{TOPIC, TestBroker, options};
use api::admin_command::{AdminCommand, AdminReply, TopicOp};
use std::time::Duration;
use tenancy::{BacklogPolicy, BacklogQuota, BacklogQuotaType};
use wire::pulsar::command_subscribe::SubType;

/// A backlog is checked within this time.
const SOON: Duration = Duration::from_millis(300);

/// A producer, and a consumer that got ten messages of 100 bytes and acknowledged none.
fn fixture(kind: BacklogQuotaType, limit: u64, policy: BacklogPolicy) -> TestBroker {
    let mut broker = TestBroker::new(options(), |policies| {
        let is_bytes = kind == BacklogQuotaType::DestinationStorage;
        let quota =
            BacklogQuota { limit_bytes: is_bytes.then_some(limit), limit_s: (!is_bytes).then_some(limit), policy };
        policies.backlog_quotas.insert(kind, quota);
    });
    broker.connect(1);
    broker.connect(2);
    broker.produce(1, named(1, "p"));
    broker.subscribe(2, earliest(2, SubType::Shared));
    broker.flow(2, 100);
    publish(&mut broker, 0, 10);
    assert_eq!((broker.lines(1).len(), broker.lines(2).len()), (11, 11));
    broker
}

fn publish(broker: &mut TestBroker, from: u64, to: u64) {
    (from..to).for_each(|sequence| broker.publish(1, sequence, &"x".repeat(100)));
}

fn backlog(broker: &mut TestBroker) -> u64 {
    let replies = broker.topic_op(TopicOp::Stats);
    let [AdminReply::Stats(stats)] = &replies[..] else { panic!("{replies:?}") };
    stats.subscriptions["s"].backlog.msg_backlog
}

#[test]
fn an_admin_request_checks_backlogs_at_once() {
    let mut broker = fixture(BacklogQuotaType::DestinationStorage, 1_000, BacklogPolicy::ProducerException);
    let replies = broker.command(AdminCommand::CheckBacklogs { after: None });
    assert!(matches!(replies[..], [AdminReply::Checked { last: None }]), "{replies:?}");
    assert_eq!(broker.lines(1), ["close producer 1"]);
}

#[test]
fn producers_are_rejected_until_the_backlog_is_within_its_quota() {
    for (policy, code) in [
        (BacklogPolicy::ProducerRequestHold, "ProducerBlockedQuotaExceededError"),
        (BacklogPolicy::ProducerException, "ProducerBlockedQuotaExceededException"),
    ] {
        let mut broker = fixture(BacklogQuotaType::DestinationStorage, 1_000, policy);
        broker.advance(SOON);
        assert_eq!(broker.lines(1), ["close producer 1"]);
        broker.produce(1, named(7, "p"));
        assert_eq!(broker.error_line(1, &[TOPIC, "quota of 1000 bytes"]), format!("error 7 {code}"));
        broker.ack(2, &[0, 1, 2, 3, 4, 5, 6, 7, 8], None);
        broker.produce(1, named(8, "p"));
        assert_eq!(broker.lines(1), ["producer 8 p"]);
    }
}

#[test]
fn a_backlog_within_its_quota_affects_no_client() {
    let mut broker = fixture(BacklogQuotaType::DestinationStorage, 1_000_000, BacklogPolicy::ProducerException);
    broker.advance(Duration::from_secs(10));
    assert_eq!((broker.lines(1).len(), broker.lines(2).len(), backlog(&mut broker)), (0, 0, 10));
}

#[test]
fn the_eviction_policy_drops_the_oldest_messages() {
    let mut broker = fixture(BacklogQuotaType::DestinationStorage, 1_000, BacklogPolicy::ConsumerBacklogEviction);
    broker.advance(SOON);
    let left = backlog(&mut broker);
    assert!((1..10).contains(&left), "{left}");
    assert!(broker.lines(1).is_empty() && broker.lines(2).is_empty(), "no client is disconnected");
    publish(&mut broker, 10, 20);
    broker.advance(SOON);
    assert_eq!(backlog(&mut broker), left);
}

#[test]
fn an_age_quota_rejects_producers_once_exceeded() {
    let mut broker = fixture(BacklogQuotaType::MessageAge, 5, BacklogPolicy::ProducerException);
    broker.advance(Duration::from_secs(4));
    assert!(broker.lines(1).is_empty());
    broker.advance(Duration::from_secs(3));
    assert_eq!(broker.lines(1), ["close producer 1"]);
    broker.produce(1, named(7, "p"));
    assert_eq!(broker.error_line(1, &[TOPIC, "quota is 5 s"]), "error 7 ProducerBlockedQuotaExceededException");
}

#[test]
fn a_topic_without_subscriptions_has_no_backlog() {
    let mut broker = TestBroker::new(options(), |policies| {
        let quota = BacklogQuota { limit_bytes: Some(10), limit_s: Some(1), policy: BacklogPolicy::ProducerException };
        policies.backlog_quotas.insert(BacklogQuotaType::DestinationStorage, quota);
    });
    broker.connect(1);
    broker.produce(1, named(1, "p"));
    publish(&mut broker, 0, 10);
    broker.advance(Duration::from_secs(10));
    assert_eq!(broker.lines(1).len(), 11);
}

#[test]
fn an_unchanged_backlog_is_not_checked_until_it_moves_or_is_too_old() {
    let mut broker = fixture(BacklogQuotaType::MessageAge, 100, BacklogPolicy::ProducerException);
    let rest = |broker: &TestBroker| broker.broker.topics.next_deadline().unwrap().since(broker.now.mono);
    broker.advance(Duration::from_secs(50));
    assert_eq!(rest(&broker), Duration::from_secs(51), "backlog I2");
    publish(&mut broker, 10, 11);
    assert!(rest(&broker) < SOON, "backlog I1");
    broker.advance(Duration::from_secs(1));
    broker.ack(2, &[0, 1, 2, 3, 4, 5, 6, 7, 8, 9], None);
    assert!(rest(&broker) < SOON, "backlog I2");
    broker.advance(Duration::from_secs(99));
    assert_eq!(broker.lines(1).len(), 1, "only the receipt");
    broker.advance(Duration::from_secs(1));
    assert_eq!(broker.lines(1), ["close producer 1"]);
}
