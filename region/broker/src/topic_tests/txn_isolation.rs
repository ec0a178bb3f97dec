//! Tests of transactional publishing: what consumers, operators and other regions see of open and aborted messages.

use super::regions::{self, from_west, to_west, west};
use super::txn_fixture::{
    CONTROL, KINDS, TIMEOUT, Txn, admin, backlog, consume, enable, fixture, received, restart, stats,
};
use crate::fixture::TestBroker;
use crate::fixture::clients::{earliest, named};
use api::admin_command::{AdminReply, FailureKind, StartAt, TopicOp};
use api::log_command::LogOp;
use base::{Position, RegionName, SubscriptionName};
use std::time::Duration;
use tenancy::GeoDurability;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{CommandConnect, CommandGetLastMessageId, CommandSubscribe, MessageMetadata, TxnAction};
use wire::region::RegionFrame;
use wire::stored::StoredHead;

const NOTHING: [&str; 0] = [];

fn name() -> SubscriptionName {
    SubscriptionName::parse("s").unwrap()
}

fn create_subscription(broker: &mut TestBroker) {
    let op = TopicOp::CreateSubscription { name: name(), start: StartAt::Earliest, properties: Default::default() };
    admin(broker, op);
}

/// Publishes `a`, then `x`, `b`, `y`, `z` with `x` and `z` in the first transaction and `y` in the second.
fn interleave(broker: &mut TestBroker) -> (Txn, Txn) {
    let one = Txn::begin(broker);
    let two = Txn::begin(broker);
    broker.publish(1, 0, "a");
    one.publish(broker, 1, 1, "x");
    broker.publish(1, 2, "b");
    two.publish(broker, 1, 3, "y");
    one.publish(broker, 1, 4, "z");
    assert_eq!(broker.lines(1).iter().filter(|line| line.starts_with("receipt")).count(), 5);
    (one, two)
}

#[test]
fn every_subscription_type_gets_only_committed_messages_in_log_order() {
    for (kind, crashes) in KINDS.into_iter().flat_map(|kind| [(kind, false), (kind, true)]) {
        let mut broker = fixture(|_| ());
        create_subscription(&mut broker);
        let (one, two) = interleave(&mut broker);
        if crashes {
            restart(&mut broker);
        }
        assert_eq!(consume(&mut broker, 2, kind), ["a"]);
        one.abort(&mut broker);
        assert_eq!(received(&mut broker, 2), ["b"]);
        two.commit(&mut broker);
        assert_eq!((received(&mut broker, 2), backlog(&mut broker)), (vec!["y".to_owned()], 3));
        restart(&mut broker);
        assert_eq!(consume(&mut broker, 2, kind), ["a", "b", "y"]);
    }
}

#[test]
fn a_timeout_releases_the_messages_behind_a_transaction_and_later_sends_fail() {
    let mut broker = fixture(|_| ());
    consume(&mut broker, 2, SubType::Exclusive);
    let (one, _) = interleave(&mut broker);
    broker.advance(TIMEOUT + Duration::from_secs(2));
    assert_eq!(received(&mut broker, 2), ["a", "b"]);
    one.publish(&mut broker, 1, 5, "late");
    assert_eq!(broker.error_line(1, &[&format!("(0,{})", one.0), "not open"]), "refused 1:5 NotAllowedError");

    broker.open(3);
    let client_version = "Pulsar Go 0.20".to_owned();
    broker.send_command(3, CommandConnect { client_version, protocol_version: Some(21), ..Default::default() });
    broker.produce(3, named(1, "go"));
    broker.lines(3);
    one.publish(&mut broker, 3, 0, "late");
    assert_eq!(broker.lines(3), ["error - NotAllowedError", "close producer 1"]);
}

#[test]
fn aborted_messages_leave_no_backlog_without_consumers_or_after_a_reset() {
    let mut broker = fixture(|policies| policies.retention = Some(tenancy::Retention::new(-1, -1)));
    let (one, two) = interleave(&mut broker);
    one.abort(&mut broker);
    create_subscription(&mut broker);
    assert_eq!(backlog(&mut broker), 4);
    two.abort(&mut broker);
    assert_eq!(backlog(&mut broker), 2);
    broker.topic_op(TopicOp::Reset { name: name(), to: StartAt::Earliest });
    assert_eq!(backlog(&mut broker), 2);
    let counts = stats(&mut broker).transactions;
    assert_eq!((counts.ongoing_txn_count, counts.aborted_txn_count, counts.committed_txn_count), (0, 2, 0));
}

#[test]
fn a_reader_reaches_the_end_of_a_terminated_topic_whose_last_messages_abort() {
    let mut broker = fixture(|_| ());
    let (one, two) = interleave(&mut broker);
    broker.connect(2);
    broker.subscribe(2, CommandSubscribe { durable: Some(false), ..earliest(1, SubType::Exclusive) });
    broker.flow(2, 10);
    broker.topic_op(TopicOp::Terminate);
    one.abort(&mut broker);
    two.abort(&mut broker);
    assert_eq!(received(&mut broker, 2), ["a", "b"]);
    broker.ack(2, &[0, 2], None);
    assert_eq!(broker.lines(2), ["end of topic 1"]);
}

#[test]
fn the_last_message_id_is_the_last_committed_one_with_its_batch_size() {
    let mut broker = fixture(|_| ());
    create_subscription(&mut broker);
    let txn = Txn::begin(&mut broker);
    broker.send(1, 0, MessageMetadata { num_messages_in_batch: Some(3), ..Default::default() }, &[0; 64]);
    txn.publish(&mut broker, 1, 3, "x");
    let last = |broker: &mut TestBroker| {
        restart(broker); // The entry is not cached.
        broker.connect(2);
        broker.subscribe(2, earliest(1, SubType::Exclusive));
        broker.send_command(2, CommandGetLastMessageId { consumer_id: 1, request_id: 2 });
        broker.lines(2).pop().unwrap()
    };
    assert_eq!(last(&mut broker), "last 2 0 batch 2 acked -1");
    txn.abort(&mut broker);
    assert_eq!(last(&mut broker), "last 2 0 batch 2 acked -1");
}

#[test]
fn operators_see_which_transaction_is_open_but_not_its_messages() {
    let mut broker = fixture(|_| ());
    consume(&mut broker, 2, SubType::Shared);
    let (one, _) = interleave(&mut broker);
    let id = format!("(0,{})", one.0);
    assert_eq!(broker.failure(TopicOp::Peek { name: name(), nth: 2 }, &[&id]), FailureKind::NotFound);
    assert_eq!(broker.failure(TopicOp::Log(LogOp::Truncate), &[&id]), FailureKind::Precondition);
    let replies = broker.topic_op(TopicOp::Log(LogOp::Dispatching(name())));
    let [AdminReply::Dispatching(status)] = &replies[..] else { panic!("{replies:?}") };
    let open = status.open_transaction.as_ref().unwrap();
    assert_eq!((status.unread, status.unstable, open.txn.sequence), (0, 4, one.0));
    let replies = broker.topic_op(TopicOp::Transactions);
    let [AdminReply::Participant(topic)] = &replies[..] else { panic!("{replies:?}") };
    assert_eq!((topic.open.len(), Some(topic.stable.next())), (2, open.first));
    one.abort(&mut broker);
    broker.failure(TopicOp::Entry { position: open.first.unwrap() }, &["aborted"]);
}

#[test]
fn a_resend_is_deduplicated_but_the_id_of_an_aborted_message_gets_no_receipt() {
    let mut broker = fixture(|policies| policies.deduplication_enabled = Some(true));
    let first = Txn::begin(&mut broker);
    first.publish(&mut broker, 1, 0, "x");
    restart(&mut broker);
    first.publish(&mut broker, 1, 0, "x");
    assert_eq!(broker.lines(1), ["receipt 1:0 known"]);
    first.abort(&mut broker);
    Txn::begin(&mut broker).publish(&mut broker, 1, 0, "x");
    assert_eq!(broker.error_line(1, &["sequence id 0"]), "refused 1:0 NotAllowedError");
}

#[test]
fn a_transaction_ends_after_its_topic_was_unloaded_or_deleted() {
    let mut broker = fixture(|_| ());
    create_subscription(&mut broker);
    let (one, two) = interleave(&mut broker);
    admin(&mut broker, TopicOp::Unload);
    one.commit(&mut broker);
    assert_eq!(consume(&mut broker, 2, SubType::Exclusive), ["a", "x", "b"]);
    admin(&mut broker, TopicOp::Delete { force: api::admin_command::Force::Yes });
    two.commit(&mut broker);
}

#[test]
fn only_a_forced_deletion_drops_an_open_transaction() {
    let mut broker = fixture(|_| ());
    let (one, two) = interleave(&mut broker);
    broker.close(1);
    one.commit(&mut broker);
    let delete = || TopicOp::Delete { force: api::admin_command::Force::No };
    assert_eq!(broker.failure(delete(), &[&format!("transaction (0,{})", two.0)]), FailureKind::Precondition);
    two.abort(&mut broker);
    admin(&mut broker, delete());
}

#[test]
fn a_subscription_from_the_latest_message_gets_all_of_an_open_transaction() {
    let mut broker = fixture(|_| ());
    let txn = Txn::begin(&mut broker);
    broker.publish(1, 0, "a");
    txn.publish(&mut broker, 1, 1, "x");
    admin(&mut broker, TopicOp::CreateSubscription { name: name(), start: StartAt::Latest, properties: [].into() });
    txn.publish(&mut broker, 1, 2, "y");
    txn.commit(&mut broker);
    assert_eq!(consume(&mut broker, 2, SubType::Exclusive), ["x", "y"]);
}

/// Java's reader of the latest message has one available only if the acknowledged position is not beyond it.
#[test]
fn the_acknowledged_position_that_is_reported_does_not_pass_the_last_committed_message() {
    let mut broker = fixture(|_| ());
    let txn = Txn::begin(&mut broker);
    create_subscription(&mut broker);
    broker.publish(1, 0, "a");
    txn.publish(&mut broker, 1, 1, "x");
    txn.abort(&mut broker);
    assert_eq!(consume(&mut broker, 2, SubType::Exclusive), ["a"]);
    broker.ack(2, &[0], None);
    broker.send_command(2, CommandGetLastMessageId { consumer_id: 1, request_id: 2 });
    assert_eq!(broker.lines(2), ["last 2 0 batch -1 acked 0"]);
}

/// A replicated topic with an open link.
fn replicated(durability: GeoDurability) -> (TestBroker, u64) {
    let mut broker = regions::fixture();
    enable(&mut broker);
    broker.set_policies(|policies| {
        policies.replication_clusters = [RegionName::parse("east").unwrap(), west()].into();
        policies.geo_durability = Some(durability);
    });
    let Some(RegionFrame::Open { link, .. }) = to_west(&mut broker).pop() else { panic!("no link") };
    from_west(&mut broker, RegionFrame::Opened { link, incarnation: 42, watermark: None, credit_bytes: 1 << 20 });
    (broker, link)
}

/// Confirms the entries that the other region was sent, and returns their ids.
fn replicate(broker: &mut TestBroker, link: u64) -> Vec<i64> {
    let entries = to_west(broker).into_iter().filter_map(|frame| match frame {
        RegionFrame::Entry { position, data, .. } => {
            assert!(StoredHead::txn_of(&data.head).is_none() && StoredHead::decode(&data.head).is_ok());
            Some(position)
        }
        _ => None,
    });
    let positions: Vec<Position> = entries.collect();
    if let Some(&position) = positions.last() {
        from_west(broker, RegionFrame::Ack { link, position, credit_bytes: 1 << 20 });
    }
    positions.iter().map(|position| position.entry.0).collect()
}

fn behind(broker: &mut TestBroker) -> u64 {
    let Some(AdminReply::Drain(drain)) = broker.topic_op(TopicOp::Drain).pop() else { panic!("no status") };
    drain.behind[&west()].0
}

#[test]
fn another_region_gets_only_committed_entries_and_a_switchover_waits_for_them() {
    let (mut broker, link) = replicated(GeoDurability::Async);
    let (one, two) = interleave(&mut broker);
    assert_eq!((replicate(&mut broker, link), behind(&mut broker)), (vec![0], 4));
    one.abort(&mut broker);
    assert_eq!((replicate(&mut broker, link), behind(&mut broker)), (vec![2], 2));
    two.commit(&mut broker);
    assert_eq!((replicate(&mut broker, link), behind(&mut broker)), (vec![3], 0));
}

#[test]
fn with_synchronous_durability_the_commit_waits_for_the_region_and_the_sends_do_not() {
    let (mut broker, link) = replicated(GeoDurability::Sync { regions: 1 });
    broker.connect(2);
    broker.produce(2, named(1, "plain"));
    broker.lines(2);
    let txn = Txn::begin(&mut broker);
    txn.publish(&mut broker, 1, 0, "x");
    broker.publish(2, 0, "a");
    txn.publish(&mut broker, 1, 1, "y");
    assert_eq!(broker.lines(1), ["receipt 1:0 at 0", "receipt 1:1 at 2"]);
    assert!(!txn.try_end(&mut broker, TxnAction::Commit));
    assert_eq!(broker.lines(2), NOTHING);
    assert_eq!(replicate(&mut broker, link), [0, 1, 2]);
    broker.advance(Duration::ZERO);
    assert_eq!((broker.lines(2), broker.lines(CONTROL).len()), (vec!["receipt 1:0 at 1".to_owned()], 1));
}
