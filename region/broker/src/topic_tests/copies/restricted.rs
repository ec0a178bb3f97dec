//! Tests of messages that their producers have restricted to the primary region.

use super::rejoin::{late, reconnect};
use super::{copied, fail_over, first_offset_of_last_ledger, log, positions, read, retaining, switch_over};
use crate::topic_tests::mirror::{drain, run};
use crate::topic_tests::replicated::{EAST, Regions, WEST};
use api::admin_command::{AdminReply, TopicOp};
use api::late::{HoldReason, LateOp};
use base::Position;
use std::time::Duration;
use wire::pulsar::MessageMetadata;
use wire::pulsar::command_subscribe::SubType;
use wire::region::RegionFrame;

const SECRET: &[u8] = b"restricted";

fn publish_local(regions: &mut Regions) {
    let replicate_to = vec!["__local__".to_owned()];
    let metadata = MessageMetadata { replicate_to, partition_key: Some("k".to_owned()), ..Default::default() };
    regions.brokers[EAST].send(1, 100, metadata, SECRET);
    regions.settle();
}

/// Loses no frame, and fails the test if one has the restricted payload.
fn assert_no_secret(frame: &RegionFrame) -> bool {
    let bytes = match frame {
        RegionFrame::Entry { data, .. } => &data.body,
        RegionFrame::AckSync { payload, .. } | RegionFrame::AckSyncReply { payload, .. } => payload,
        _ => return false,
    };
    assert!(!bytes.windows(SECRET.len()).any(|part| part == SECRET), "restricted I1: {frame:?}");
    false
}

fn last_message(regions: &mut Regions, at: usize) -> Position {
    regions.brokers[at].replies();
    let replies = regions.brokers[at].topic_op(TopicOp::LastMessageId);
    let [AdminReply::MessageId(id)] = &replies[..] else { panic!("{replies:?}") };
    id.position
}

#[test]
fn a_standby_keeps_the_position_of_a_restricted_message_and_no_reader_gets_it_there() {
    let mut regions = retaining();
    regions.drops = assert_no_secret;
    regions.publish(EAST, &["a"]);
    publish_local(&mut regions);
    assert_eq!(positions(&regions, WEST), positions(&regions, EAST));
    for _ in 0..2 {
        assert_eq!(last_message(&mut regions, WEST), positions(&regions, WEST)[0]);
        regions.brokers[WEST].topic_op(TopicOp::Unload);
        run(&mut regions, 3);
    }

    regions.publish(EAST, &["b"]);
    assert_eq!(read(&mut regions, WEST, 5), ["a", "b"]);
    let found = drain(&mut regions, EAST).missing_in;
    assert!(matches!(&found[..], [(_, one)] if one.what.contains("kept from region west")), "{found:?}");
}

#[test]
fn a_new_primary_skips_a_placeholder_and_the_region_with_the_body_keeps_it() {
    let mut regions = retaining();
    publish_local(&mut regions);
    switch_over(&mut regions, EAST);
    regions.publish(WEST, &["b"]);
    assert_eq!(first_offset_of_last_ledger(&regions, WEST), 1);
    assert_eq!(regions.consume(WEST, 2, SubType::Shared, false), ["b"]);
    assert_eq!(regions.backlog(WEST), 1);
    assert_eq!(read(&mut regions, EAST, 5), ["restricted", "b"]);
}

#[test]
fn a_restricted_late_message_is_held_until_its_region_is_the_primary() {
    let mut regions = retaining();
    regions.drops = |_| true;
    publish_local(&mut regions);
    regions.publish(EAST, &["x"]);
    fail_over(&mut regions);
    regions.drops = assert_no_secret;
    regions.connect();
    run(&mut regions, 8);
    assert_eq!(late(&mut regions, LateOp::Publish(None)), [(HoldReason::Restricted, 1)]);
    reconnect(&mut regions);

    switch_over(&mut regions, WEST);
    regions.drops = assert_no_secret;
    assert_eq!(late(&mut regions, LateOp::Publish(None)), []);
    assert_eq!(read(&mut regions, EAST, 5), ["x", "restricted"]);
    assert_eq!(read(&mut regions, WEST, 5), ["x"]);
}

#[test]
fn a_copy_of_the_compacted_log_has_no_restricted_value() {
    let mut regions = copied(|_| ());
    regions.cut();
    regions.drops = |_| true;
    publish_local(&mut regions);
    regions.brokers[EAST].topic_op(TopicOp::Compact);
    regions.brokers[EAST].set_disk_usage(95);
    for _ in 0..4 {
        regions.brokers[EAST].advance(Duration::from_secs(60));
    }
    assert_eq!(positions(&regions, EAST), []);

    regions.drops = assert_no_secret;
    regions.connect();
    run(&mut regions, 10);
    assert_eq!(log(&regions, WEST).compacted().horizon(), log(&regions, EAST).compacted().horizon());
}
