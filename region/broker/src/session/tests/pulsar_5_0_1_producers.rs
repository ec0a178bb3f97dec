//! The producer cases of `pulsar_5_0_1`: publishes that race with other events.

use crate::fixture::clients::{earliest, named};
use crate::fixture::{TestBroker, options};
use api::admin_command::{AdminReply, TopicOp};
use base::EntryId;
use std::time::Duration;
use wire::pulsar::command_subscribe::SubType;

/// A producer `p` on connection 1 and a consumer on connection 2, which has acknowledged the only message.
fn setup(deduplication: bool) -> TestBroker {
    let mut fixture = TestBroker::new(options(), |policies| policies.deduplication_enabled = Some(deduplication));
    fixture.connect(1);
    fixture.connect(2);
    fixture.produce(1, named(1, "p"));
    fixture.subscribe(2, earliest(2, SubType::Shared));
    fixture.flow(2, 100);
    fixture.publish(1, 0, "a");
    fixture.ack(2, &[0], None);
    fixture.take_commands(1);
    fixture.take_commands(2);
    fixture
}

#[test]
fn a_message_for_a_terminated_topic_is_refused_behind_the_receipts_of_those_before_it() {
    let mut fixture = setup(false);
    fixture.hold_storage = true;
    fixture.publish(1, 1, "b");
    fixture.publish(1, 2, "c");
    assert!(fixture.topic_op(TopicOp::Terminate).is_empty(), "which message is the last is not known yet");
    fixture.publish(1, 3, "late");
    assert!(fixture.lines(1).is_empty() && fixture.lines(2).is_empty());
    fixture.release_storage();
    let lines = ["receipt 1:1 at 1", "receipt 1:2 at 2", "refused 1:3 TopicTerminatedError", "close producer 1"];
    assert_eq!(fixture.lines(1), lines);
    let replies = fixture.replies();
    let [AdminReply::MessageId(last)] = &replies[..] else { panic!("{replies:?}") };
    assert_eq!(last.position.entry, EntryId(2));
    assert_eq!(fixture.lines(2), ["message 1 at 1 b", "message 1 at 2 c"], "the end is not before them");
    fixture.ack(2, &[1, 2], None);
    assert_eq!(fixture.lines(2), ["end of topic 1"]);
}

#[test]
fn a_producer_that_comes_back_when_its_name_is_due_to_be_forgotten_stores_nothing_twice() {
    let mut fixture = setup(true);
    const SIX_HOURS: Duration = Duration::from_secs(6 * 3600);
    const SECOND: Duration = Duration::from_secs(1);
    fixture.close(1);
    fixture.advance(SIX_HOURS - SECOND);
    fixture.connect(1);
    fixture.produce(1, named(7, "p"));
    fixture.advance(SECOND + SECOND);
    fixture.publish(1, 0, "a");
    assert_eq!(
        fixture.lines(1),
        ["producer 7 p last 0", "receipt 1:0 known"],
        "it is connected when the time has come"
    );
    fixture.close(1);
    fixture.advance(SIX_HOURS + SECOND);
    fixture.connect(1);
    fixture.produce(1, named(8, "p"));
    fixture.publish(1, 0, "anew");
    assert_eq!(fixture.lines(1), ["producer 8 p", "receipt 1:0 at 0"], "in the next ledger");
}
