//! Tests of transactions that are open in a topic of the elected region.

use super::{EAST, STEP, TIMEOUT, Voters, WEST};
use crate::fixture::TOPIC;
use crate::topic_tests::copies::transactions::is_progress;
use crate::topic_tests::txn_fixture::{self, CONTROL, Txn};
use api::admin_command::{AdminReply, TopicOp};
use base::Position;
use wire::pulsar::base_command::Command;
use wire::pulsar::{CommandAddPartitionToTxn, TxnAction};

impl Voters {
    /// East publishes a message, one in a transaction that stays open, and a third one.
    fn with_open_transaction() -> (Self, Txn) {
        let mut voters = Self::with_copies(Some(0));
        voters.brokers[..=WEST].iter_mut().for_each(txn_fixture::enable);
        assert_eq!(voters.publish(10 * STEP), 1);

        let txn = Txn::begin_empty(&mut voters.brokers[EAST]);
        let add = CommandAddPartitionToTxn {
            txnid_most_bits: Some(0),
            txnid_least_bits: Some(txn.0),
            partitions: vec![TOPIC.to_owned()],
            ..Default::default()
        };
        voters.brokers[EAST].send_command(CONTROL, add);
        voters.run(TIMEOUT / 2);
        let responses = voters.brokers[EAST].take_commands(CONTROL);
        let is_added = matches!(&responses[..], [Command::AddPartitionToTxnResponse(added)] if added.error.is_none());
        assert!(is_added, "{responses:?}");

        txn.publish(&mut voters.brokers[EAST], 1, 1, "in the transaction");
        voters.published += 1;
        assert_eq!(voters.publish(TIMEOUT / 5), 2);
        (voters, txn)
    }

    /// The region's first answer after it has begun to serve.
    fn last_message(&mut self, region: usize) -> Position {
        for _ in 0..1_000 {
            let is_serving = self.serving() == [region];
            let broker = &mut self.brokers[region];
            let replies = if is_serving { broker.topic_op(TopicOp::LastMessageId) } else { broker.replies() };
            for reply in replies {
                if let AdminReply::MessageId(last) = reply {
                    return last.position;
                }
            }
            self.run(STEP);
        }
        panic!("region {region} has not answered");
    }
}

#[test]
fn an_abort_that_the_standby_s_topic_lacks_hides_no_later_message() {
    let (mut voters, txn) = Voters::with_open_transaction();
    let before_abort = voters.last_message(EAST);
    voters.drops = Box::new(|_, _, frame| is_progress(frame));
    txn.try_end(&mut voters.brokers[EAST], TxnAction::Abort);
    voters.run(10 * STEP);
    let shown = voters.last_message(EAST);
    assert!(shown > before_abort);

    voters.isolate(EAST);
    assert_eq!(voters.last_message(WEST), shown, "recovery I4");
}

#[test]
fn a_transaction_that_stays_open_does_not_delay_the_topic() {
    let (mut voters, _) = Voters::with_open_transaction();
    let shown = voters.last_message(EAST);
    voters.isolate(EAST);
    assert_eq!(voters.last_message(WEST), shown);
}
