//! A subscription falls behind, and the topic has a quota for that.

use crate::admin_command::{AdminCommand, AdminReply, TopicOp};
use crate::bed::clients::{earliest, named};
use crate::bed::{Bed, TOPIC, options};
use std::time::Duration;
use tenancy::{BacklogPolicy, BacklogQuota, BacklogQuotaType};
use wire::pulsar::command_subscribe::SubType;

/// Within this time a backlog is judged.
const SOON: Duration = Duration::from_millis(300);

/// A producer, and a consumer that got ten messages of 100 bytes and acknowledged none.
fn bed(kind: BacklogQuotaType, limit: u64, policy: BacklogPolicy) -> Bed {
    let mut bed = Bed::new(options(), |policies| {
        let is_bytes = kind == BacklogQuotaType::DestinationStorage;
        let quota =
            BacklogQuota { limit_bytes: is_bytes.then_some(limit), limit_s: (!is_bytes).then_some(limit), policy };
        policies.backlog_quotas.insert(kind, quota);
    });
    bed.connect(1);
    bed.connect(2);
    bed.produce(1, named(1, "p"));
    bed.subscribe(2, earliest(2, SubType::Shared));
    bed.flow(2, 100);
    publish(&mut bed, 0, 10);
    assert_eq!((bed.said(1).len(), bed.said(2).len()), (11, 11));
    bed
}

fn publish(bed: &mut Bed, from: u64, to: u64) {
    (from..to).for_each(|sequence| bed.publish(1, sequence, &"x".repeat(100)));
}

fn backlog(bed: &mut Bed) -> u64 {
    let replies = bed.ask(TopicOp::Stats);
    let [AdminReply::Stats(stats)] = &replies[..] else { panic!("{replies:?}") };
    stats.subscriptions["s"].backlog.msg_backlog
}

#[test]
fn an_operator_has_backlogs_judged_at_once() {
    let mut bed = bed(BacklogQuotaType::DestinationStorage, 1_000, BacklogPolicy::ProducerException);
    let replies = bed.command(AdminCommand::CheckBacklogs { after: None });
    assert!(matches!(replies[..], [AdminReply::Checked { last: None }]), "{replies:?}");
    assert_eq!(bed.said(1), ["close producer 1"]);
}

#[test]
fn producers_are_sent_away_until_the_backlog_is_within_its_quota_again() {
    for (policy, code) in [
        (BacklogPolicy::ProducerRequestHold, "ProducerBlockedQuotaExceededError"),
        (BacklogPolicy::ProducerException, "ProducerBlockedQuotaExceededException"),
    ] {
        let mut bed = bed(BacklogQuotaType::DestinationStorage, 1_000, policy);
        bed.pass(SOON);
        assert_eq!(bed.said(1), ["close producer 1"]);
        bed.produce(1, named(7, "p"));
        assert_eq!(bed.refusal(1, &[TOPIC, "quota of 1000 bytes"]), format!("error 7 {code}"));
        bed.ack(2, &[0, 1, 2, 3, 4, 5, 6, 7, 8], None);
        bed.produce(1, named(8, "p"));
        assert_eq!(bed.said(1), ["producer 8 p"]);
    }
}

#[test]
fn a_backlog_within_its_quota_disturbs_nobody() {
    let mut bed = bed(BacklogQuotaType::DestinationStorage, 1_000_000, BacklogPolicy::ProducerException);
    bed.pass(Duration::from_secs(10));
    assert_eq!((bed.said(1).len(), bed.said(2).len(), backlog(&mut bed)), (0, 0, 10));
}

#[test]
fn the_oldest_messages_are_given_up_where_the_quota_says_so() {
    let mut bed = bed(BacklogQuotaType::DestinationStorage, 1_000, BacklogPolicy::ConsumerBacklogEviction);
    bed.pass(SOON);
    let left = backlog(&mut bed);
    assert!((1..10).contains(&left), "{left}");
    assert!(bed.said(1).is_empty() && bed.said(2).is_empty(), "nobody is disconnected");
    publish(&mut bed, 10, 20);
    bed.pass(SOON);
    assert_eq!(backlog(&mut bed), left);
}

#[test]
fn a_message_may_wait_for_so_long_before_producers_are_refused() {
    let mut bed = bed(BacklogQuotaType::MessageAge, 5, BacklogPolicy::ProducerException);
    bed.pass(Duration::from_secs(4));
    assert!(bed.said(1).is_empty());
    bed.pass(Duration::from_secs(3));
    assert_eq!(bed.said(1), ["close producer 1"]);
    bed.produce(1, named(7, "p"));
    assert_eq!(bed.refusal(1, &[TOPIC, "quota is 5 s"]), "error 7 ProducerBlockedQuotaExceededException");
}

#[test]
fn what_nobody_has_subscribed_to_is_no_backlog() {
    let mut bed = Bed::new(options(), |policies| {
        let quota = BacklogQuota { limit_bytes: Some(10), limit_s: Some(1), policy: BacklogPolicy::ProducerException };
        policies.backlog_quotas.insert(BacklogQuotaType::DestinationStorage, quota);
    });
    bed.connect(1);
    bed.produce(1, named(1, "p"));
    publish(&mut bed, 0, 10);
    bed.pass(Duration::from_secs(10));
    assert_eq!(bed.said(1).len(), 11);
}

#[test]
fn a_backlog_that_stands_still_is_left_alone_until_it_moves_or_is_too_old() {
    let mut bed = bed(BacklogQuotaType::MessageAge, 100, BacklogPolicy::ProducerException);
    let rest = |bed: &Bed| bed.broker.topics.next_deadline().unwrap().since(bed.now.mono);
    bed.pass(Duration::from_secs(50));
    assert_eq!(rest(&bed), Duration::from_secs(51), "backlog I2");
    publish(&mut bed, 10, 11);
    assert!(rest(&bed) < SOON, "backlog I1");
    bed.pass(Duration::from_secs(1));
    bed.ack(2, &[0, 1, 2, 3, 4, 5, 6, 7, 8, 9], None);
    assert!(rest(&bed) < SOON, "backlog I2");
    bed.pass(Duration::from_secs(99));
    assert_eq!(bed.said(1).len(), 1, "only the receipt");
    bed.pass(Duration::from_secs(1));
    assert_eq!(bed.said(1), ["close producer 1"]);
}
