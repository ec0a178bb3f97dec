//! Tests of cancellations of delayed messages that a standby does not confirm.

use super::{EAST, TIMEOUT, Voters, WEST};
use crate::topic_tests::copies::delays::is_edit;
use api::admin_command::{AdminReply, TopicOp};
use api::delayed::DelayedOp;
use tenancy::Standby;
use wire::pulsar::MessageMetadata;

#[test]
fn a_standby_that_lacks_a_cancellation_is_barred_and_becomes_eligible_only_with_it() {
    let mut voters = Voters::with_copies(Some(0));
    let east = &mut voters.brokers[EAST];
    let deliver_at_time = i64::try_from(east.now.wall_ms + 3_600_000).ok();
    east.send(1, 0, MessageMetadata { deliver_at_time, ..Default::default() }, b"later");
    voters.run(TIMEOUT / 5);
    voters.drops = Box::new(|_, _, frame| is_edit(frame));

    let east = &mut voters.brokers[EAST];
    east.replies();
    let replies = east.topic_op(TopicOp::LastMessageId);
    let [AdminReply::MessageId(last)] = &replies[..] else { panic!("{replies:?}") };
    east.topic_op(TopicOp::Delayed(DelayedOp::Cancel { id: last.position }));
    voters.run(2 * TIMEOUT);
    let replies = voters.brokers[EAST].replies();
    assert!(matches!(replies[..], [AdminReply::Done]), "{replies:?}");

    for _ in 0..4 {
        assert_ne!(voters.standby(EAST, WEST), Some(Standby::Eligible));
        voters.run(TIMEOUT);
    }
    voters.heal();
    voters.run(8 * TIMEOUT);
    assert_eq!(voters.standby(EAST, WEST), Some(Standby::Eligible));
}
