//! Tests of cancellations of delayed messages in a namespace with exact copies.

use super::{allow_no_loss, positions, retaining};
use crate::topic_tests::mirror::run;
use crate::topic_tests::primary;
use crate::topic_tests::replicated::{EAST, Regions, WEST};
use api::admin_command::{AdminReply, FailureKind, TopicOp};
use api::delayed::DelayedOp;
use base::Position;
use storage_index::delay::EditFrame;
use wire::pulsar::MessageMetadata;
use wire::region::RegionFrame;

pub(in crate::topic_tests) fn is_edit(frame: &RegionFrame) -> bool {
    matches!(frame, RegionFrame::AckSync { payload, .. } if EditFrame::decode(payload).is_some())
}

/// Publishes two messages that are due in an hour. From then on, the frames with edits are lost.
fn publish_delayed(regions: &mut Regions) -> Vec<Position> {
    let deliver_at_time = i64::try_from(regions.brokers[EAST].now.wall_ms + 3_600_000).ok();
    for sequence in 0..2 {
        regions.brokers[EAST].send(1, sequence, MessageMetadata { deliver_at_time, ..Default::default() }, b"later");
    }
    run(regions, 2);
    regions.drops = is_edit;
    positions(regions, EAST)
}

/// The replies that arrive within a second.
fn request(regions: &mut Regions, at: usize, op: TopicOp) -> Vec<AdminReply> {
    regions.brokers[at].replies();
    let mut replies = regions.brokers[at].topic_op(op);
    run(regions, 1);
    replies.extend(regions.brokers[at].replies());
    replies
}

fn cancel(regions: &mut Regions, at: usize, id: Position) -> Vec<AdminReply> {
    request(regions, at, TopicOp::Delayed(DelayedOp::Cancel { id }))
}

fn listed(regions: &mut Regions, at: usize) -> Vec<Position> {
    let replies = request(regions, at, TopicOp::Delayed(DelayedOp::List { after: None, limit: 10 }));
    let [AdminReply::Delayed(page)] = &replies[..] else { panic!("{replies:?}") };
    page.messages.iter().map(|message| message.id).collect()
}

fn undrained(regions: &mut Regions) -> u64 {
    let replies = request(regions, EAST, TopicOp::Drain);
    let [AdminReply::Drain(drain)] = &replies[..] else { panic!("{replies:?}") };
    drain.untold
}

#[test]
fn with_no_loss_a_cancellation_is_confirmed_once_the_other_region_has_it() {
    for (at, other) in [(EAST, WEST), (WEST, EAST)] {
        let mut regions = retaining();
        allow_no_loss(&mut regions);
        let ids = publish_delayed(&mut regions);
        let replies = cancel(&mut regions, at, ids[0]);
        assert!(replies.is_empty(), "confirmations I1, I2: {replies:?}");

        regions.drops = |_| false;
        run(&mut regions, 3);
        let replies = regions.brokers[at].replies();
        assert!(matches!(replies[..], [AdminReply::Done]), "{replies:?}");
        assert_eq!(listed(&mut regions, other), ids[1..]);
    }
}

#[test]
fn a_switchover_waits_for_the_cancellations_and_admits_no_new_one() {
    let mut regions = retaining();
    let ids = publish_delayed(&mut regions);
    let replies = cancel(&mut regions, EAST, ids[0]);
    assert!(matches!(replies[..], [AdminReply::Done]), "{replies:?}");

    primary::start_switchover(&mut regions);
    let replies = cancel(&mut regions, EAST, ids[1]);
    let [AdminReply::Failed(failure)] = &replies[..] else { panic!("{replies:?}") };
    assert_eq!(failure.kind, FailureKind::Unavailable);
    assert_eq!(undrained(&mut regions), 1);

    regions.drops = |_| false;
    run(&mut regions, 2);
    assert_eq!(undrained(&mut regions), 0);
    assert_eq!(listed(&mut regions, WEST), ids[1..]);
}
