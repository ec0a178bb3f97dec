//! Tests of acknowledgements within transactions.

use super::txn_fixture::{KINDS, Txn, admin, backlog, consume, fixture, received, restart};
use crate::fixture::TestBroker;
use api::admin_command::{Force, StartAt, TopicOp};
use base::SubscriptionName;
use tenancy::Policies;
use wire::pulsar::base_command::Command;
use wire::pulsar::command_ack::AckType;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{
    CommandRedeliverUnacknowledgedMessages, CommandSubscribe, KeyValue, MessageIdData, MessageMetadata,
};

const NOTHING: [&str; 0] = [];

/// A consumer on connection 2, and the messages `a`, `b` and `c`.
fn consumed(kind: SubType, set: impl FnOnce(&mut Policies)) -> TestBroker {
    let mut broker = fixture(set);
    consume(&mut broker, 2, kind);
    ["a", "b", "c"].into_iter().zip(0..).for_each(|(text, sequence_id)| broker.publish(1, sequence_id, text));
    broker.lines(2);
    broker
}

#[test]
fn a_pending_message_is_withheld_across_a_restart_until_its_transaction_aborts() {
    for kind in KINDS {
        let mut broker = consumed(kind, |_| ());
        let one = Txn::begin(&mut broker);
        let two = Txn::begin(&mut broker);
        assert_eq!([one.ack(&mut broker, 2, 0), two.ack(&mut broker, 2, 1)], ["acked", "acked"]);
        assert_eq!(two.ack(&mut broker, 2, 0), "TransactionConflict");
        broker.send_command(2, CommandRedeliverUnacknowledgedMessages { consumer_id: 1, ..Default::default() });
        assert_eq!(received(&mut broker, 2), ["c"]);
        restart(&mut broker);
        assert_eq!((consume(&mut broker, 2, kind), backlog(&mut broker)), (vec!["c".to_owned()], 3));
        broker.ack(2, &[2], None);
        one.abort(&mut broker);
        assert_eq!(received(&mut broker, 2), ["a"], "{kind:?}");
        two.commit(&mut broker);
        assert_eq!(Txn::begin(&mut broker).ack(&mut broker, 2, 1), "TransactionConflict");
        assert_eq!(two.ack(&mut broker, 2, 0), "TransactionNotFound");
        restart(&mut broker);
        assert_eq!(consume(&mut broker, 2, kind), ["a"]);
    }
}

#[test]
fn the_response_waits_for_storage() {
    let mut broker = consumed(SubType::Shared, |_| ());
    let txn = Txn::begin(&mut broker);
    broker.hold_storage = true;
    assert_eq!([txn.ack(&mut broker, 2, 0), txn.ack(&mut broker, 2, 1)], ["", ""]);
    broker.release_storage();
    assert_eq!(broker.lines(2), ["acked 1 7", "acked 1 7"]);
}

#[test]
fn a_transaction_may_exceed_the_unacked_limit_and_an_abort_counts_as_a_redelivery() {
    for kind in [SubType::Shared, SubType::KeyShared] {
        let mut broker = consumed(kind, |policies| policies.max_unacked_messages_per_consumer = Some(1));
        let one = Txn::begin(&mut broker);
        assert_eq!(one.ack(&mut broker, 2, 0), "message 1 at 1 b; acked");
        assert_eq!(one.ack(&mut broker, 2, 1), "message 1 at 2 c; acked");
        assert_eq!(one.ack(&mut broker, 2, 2), "acked");
        one.abort(&mut broker);
        assert_eq!(broker.lines(2), ["message 1 at 0 a again 1"]);
        let two = Txn::begin(&mut broker);
        assert_eq!(two.ack(&mut broker, 2, 0), "message 1 at 1 b again 1; acked");
        two.commit(&mut broker);
        assert_eq!((broker.lines(2), backlog(&mut broker)), (Vec::new(), 2));
    }
}

#[test]
fn a_cumulative_acknowledgement_is_held_by_one_transaction_at_a_time() {
    let mut broker = consumed(SubType::Failover, |_| ());
    let one = Txn::begin(&mut broker);
    let two = Txn::begin(&mut broker);
    let id = broker.id(1);
    let mut ack = |txn: Txn| txn.ack_id(&mut broker, 2, AckType::Cumulative, id.clone());
    assert_eq!([ack(one), ack(two)], ["acked", "TransactionConflict"]);
    restart(&mut broker);
    assert_eq!(consume(&mut broker, 2, SubType::Failover), NOTHING);
    one.abort(&mut broker);
    assert_eq!(received(&mut broker, 2), ["a", "b", "c"]);
    assert_eq!(two.ack_id(&mut broker, 2, AckType::Cumulative, id), "acked");
    two.commit(&mut broker);
    assert_eq!(backlog(&mut broker), 1);
}

#[test]
fn transactions_share_a_batch_and_an_abort_redelivers_only_what_is_not_held() {
    let mut broker = fixture(|_| ());
    consume(&mut broker, 2, SubType::Shared);
    broker.send(1, 0, MessageMetadata { num_messages_in_batch: Some(2), ..Default::default() }, &[0; 64]);
    broker.lines(2);
    let ack = |broker: &mut TestBroker, txn: Txn, left| {
        let id = MessageIdData { ack_set: vec![left], ..broker.id(0) };
        txn.ack_id(broker, 2, AckType::Individual, id)
    };
    let [one, two, three] = [(); 3].map(|()| Txn::begin(&mut broker));
    assert_eq!([ack(&mut broker, one, 0b10), ack(&mut broker, two, 0b01)], ["acked", "acked"]);
    two.abort(&mut broker);
    let [Command::Message(message)] = &broker.take_commands(2)[..] else { panic!("one message") };
    assert_eq!(message.ack_set, [0b10]);
    one.commit(&mut broker);
    assert_eq!([ack(&mut broker, three, 0b10), ack(&mut broker, three, 0b01)], ["TransactionConflict", "acked"]);
    three.commit(&mut broker);
    assert_eq!((received(&mut broker, 2), backlog(&mut broker)), (Vec::new(), 0));
}

#[test]
fn a_commit_applies_after_a_reset_but_not_to_a_new_subscription_of_the_same_name() {
    let name = SubscriptionName::parse("s").unwrap();
    let mut broker = consumed(SubType::Shared, |_| ());
    let one = Txn::begin(&mut broker);
    let two = Txn::begin(&mut broker);
    assert_eq!([one.ack(&mut broker, 2, 1), two.ack(&mut broker, 2, 2)], ["acked", "acked"]);
    admin(&mut broker, TopicOp::Reset { name: name.clone(), to: StartAt::Earliest });
    one.commit(&mut broker);
    assert_eq!(consume(&mut broker, 3, SubType::Shared), ["a"]);
    admin(&mut broker, TopicOp::DeleteSubscription { name, force: Force::Yes });
    for _ in 0..2 {
        restart(&mut broker);
    }
    assert_eq!(consume(&mut broker, 2, SubType::Shared), ["a", "b", "c"]);
    two.commit(&mut broker);
    assert_eq!((received(&mut broker, 2), backlog(&mut broker)), (NOTHING.map(String::from).to_vec(), 3));
}

#[test]
fn an_abort_redelivers_a_delayed_message_that_a_restart_released_again() {
    const COUNT: u64 = 1_500;
    let mut broker = fixture(|_| ());
    let second = std::time::Duration::from_secs(1);
    consume(&mut broker, 2, SubType::Shared);
    broker.flow(2, 1_000);
    let deliver_at_time = i64::try_from(broker.now.wall_ms + 10_000).ok();
    for sequence_id in 0..COUNT {
        broker.send(1, sequence_id, MessageMetadata { deliver_at_time, ..Default::default() }, b"m");
    }
    broker.advance(10 * second);
    assert_eq!(received(&mut broker, 2).len() as u64, COUNT);
    broker.ack(2, &(0..COUNT - 1).collect::<Vec<_>>(), None);
    let txn = Txn::begin(&mut broker);
    assert_eq!(txn.ack(&mut broker, 2, COUNT - 1), "acked");
    restart(&mut broker);
    assert_eq!(consume(&mut broker, 2, SubType::Shared), NOTHING);
    broker.advance(second);
    txn.abort(&mut broker);
    broker.advance(second);
    assert_eq!(received(&mut broker, 2), ["m"]);
}

/// If it got later messages, its cumulative acknowledgement of those would cover the aborted ones.
#[test]
fn a_new_consumer_waits_for_the_outcome_of_a_pending_cumulative_acknowledgement() {
    for (commits, expected) in [(true, &["c"][..]), (false, &["a", "b", "c"])] {
        let mut broker = consumed(SubType::Exclusive, |_| ());
        let txn = Txn::begin(&mut broker);
        let id = broker.id(1);
        assert_eq!(txn.ack_id(&mut broker, 2, AckType::Cumulative, id), "acked");
        broker.close(2);
        assert_eq!(consume(&mut broker, 3, SubType::Exclusive), NOTHING);
        if commits {
            txn.commit(&mut broker)
        } else {
            txn.abort(&mut broker)
        }
        assert_eq!(received(&mut broker, 3), expected);
    }
}

#[test]
fn a_new_consumer_of_a_function_also_waits_for_individual_acknowledgements() {
    for (commits, expected) in [(true, &["b", "c"][..]), (false, &["a", "b", "c"])] {
        let mut broker = consumed(SubType::Exclusive, |_| ());
        let txn = Txn::begin(&mut broker);
        assert_eq!(txn.ack(&mut broker, 2, 0), "acked");
        broker.close(2);
        broker.connect(3);
        let metadata = vec![KeyValue { key: "application".into(), value: "pulsar-function".into() }];
        broker.subscribe(3, CommandSubscribe { metadata, ..CommandSubscribe::default() });
        broker.lines(3);
        broker.flow(3, 10);
        assert_eq!(received(&mut broker, 3), NOTHING);
        if commits {
            txn.commit(&mut broker)
        } else {
            txn.abort(&mut broker)
        }
        assert_eq!(received(&mut broker, 3), expected);
    }
}
