//! Tests of the bound on the offsets that an exact copy may lack while it can be elected.

use super::{EAST, STEP, TIMEOUT, Voters, WEST};
use crate::topic_tests::lost_data::{last_ledger, lose, salvage};
use crate::topic_tests::primary::namespace;
use api::admin_command::TopicOp;
use api::log_command::SalvageOp;
use tenancy::{GeoDurability, LogCopies, PrimaryRecord, Standby, keys};
use wire::region::RegionFrame;

/// East loses its last entry, so its next offset is 2^32. Meanwhile and afterwards, West misses the frames that match.
fn skip_offsets(misses: fn(&RegionFrame) -> bool) -> Voters {
    let mut voters = Voters::new(2, None, GeoDurability::Async);
    let record = voters.record(EAST).clone();
    let record = PrimaryRecord { step: 2, copies: Some(LogCopies::new(0)), ..record };
    voters.brokers[EAST].put(keys::primary_key(&namespace()), &record);
    voters.run(TIMEOUT);
    voters.add_producer(EAST, 2);
    voters.brokers[EAST].publish(2, 0, "kept");
    voters.brokers[EAST].publish(2, 1, "lost");
    voters.run(TIMEOUT);

    voters.drops = Box::new(move |_, to, frame| to == WEST && misses(frame));
    let east = &mut voters.brokers[EAST];
    east.replies();
    let ledger = last_ledger(east);
    east.topic_op(TopicOp::Unload);
    east.topic_op(TopicOp::Stats);
    lose(east, ledger, 1..2);
    east.topic_op(TopicOp::Unload);
    salvage(east, SalvageOp::Accept);
    voters.run(TIMEOUT / 2);
    voters.brokers[EAST].close(1);
    voters.add_producer(EAST, 1);
    assert_eq!(voters.standby(EAST, WEST), Some(Standby::Eligible));
    voters
}

#[test]
fn a_partition_that_is_too_far_ahead_takes_no_message_until_the_standby_is_barred() {
    let mut voters = skip_offsets(|frame| matches!(frame, RegionFrame::AckSync { .. }));
    assert_eq!(voters.publish(10 * STEP), 0, "lead I1");
    voters.run(TIMEOUT / 2);
    assert_eq!(voters.receipts(), 1);
    assert!(voters.standby(EAST, WEST).unwrap().is_barred());
}

#[test]
fn a_standby_that_has_learned_of_skipped_offsets_delays_no_message() {
    let mut voters = skip_offsets(|_| false);
    assert_eq!((0..3).map(|_| voters.publish(STEP)).sum::<usize>(), 3);
}
