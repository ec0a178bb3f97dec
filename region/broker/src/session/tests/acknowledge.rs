//! ACK and REDELIVER.

use crate::fixture::clients::earliest;
use crate::fixture::{TestBroker, options};
use context::BrokerOptions;
use wire::pulsar::base_command::Command;
use wire::pulsar::command_ack::AckType;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{
    CommandAck, CommandCloseConsumer, CommandConnect, CommandNegativeAck, CommandProducer,
    CommandRedeliverUnacknowledgedMessages, MessageIdData, MessageMetadata,
};

/// A consumer on connection 2 that has five messages, the last of which is a batch of three.
fn setup(kind: SubType) -> TestBroker {
    let mut fixture = TestBroker::new(options(), |_| ());
    fixture.connect(1);
    fixture.connect(2);
    fixture.produce(1, CommandProducer::default());
    for (sequence, text) in [(0, "a"), (1, "b"), (2, "c"), (3, "d")] {
        fixture.publish(1, sequence, text);
    }
    fixture.send(1, 4, MessageMetadata { num_messages_in_batch: Some(3), ..MessageMetadata::default() }, b"batch");
    fixture.subscribe(2, earliest(7, kind));
    fixture.flow(2, 100);
    assert_eq!(fixture.lines(2).len(), 6);
    fixture
}

fn up_to(fixture: &TestBroker, entry: u64) -> CommandAck {
    let ack_type = AckType::Cumulative as i32;
    let message_id = vec![fixture.id(entry)];
    CommandAck { consumer_id: 1, ack_type, message_id, request_id: Some(9), ..CommandAck::default() }
}

/// The messages that the next consumer of the same type receives.
fn redelivered(fixture: &mut TestBroker, kind: SubType) -> Vec<String> {
    fixture.send_command(2, CommandCloseConsumer { consumer_id: 1, request_id: 98, ..CommandCloseConsumer::default() });
    fixture.subscribe(2, earliest(99, kind));
    fixture.flow(2, 100);
    let lines = fixture.lines(2);
    assert_eq!(lines[..2], ["success 98", "success 99"]);
    lines[2..].to_vec()
}

#[test]
fn an_acknowledgement_is_answered_when_it_is_stored_and_only_if_it_asks_for_that() {
    let mut fixture = setup(SubType::Shared);
    fixture.hold_storage = true;
    fixture.ack(2, &[1, 2], Some(8));
    assert!(fixture.lines(2).is_empty());
    fixture.release_storage();
    assert_eq!(fixture.lines(2), ["acked 1 8"]);
    fixture.ack(2, &[0], None);
    assert!(fixture.lines(2).is_empty());
    assert_eq!(redelivered(&mut fixture, SubType::Shared), ["message 1 at 3 d", "message 1 at 4 batch"]);
}

#[test]
fn a_cumulative_acknowledgement_covers_everything_before_it() {
    let mut fixture = setup(SubType::Exclusive);
    fixture.send_command(2, up_to(&fixture, 2));
    assert_eq!(fixture.lines(2), ["acked 1 9"]);
    assert_eq!(redelivered(&mut fixture, SubType::Exclusive), ["message 1 at 3 d", "message 1 at 4 batch"]);
}

#[test]
fn a_part_of_a_batch_is_acknowledged_and_the_rest_comes_again() {
    let mut fixture = setup(SubType::Shared);
    fixture.ack(2, &[0, 1, 2, 3], None);
    let first_gone = MessageIdData { ack_set: vec![0b110], ..fixture.id(4) };
    let ack = |id| CommandAck { consumer_id: 1, message_id: vec![id], request_id: Some(9), ..CommandAck::default() };
    fixture.send_command(2, ack(first_gone));
    assert_eq!(fixture.lines(2), ["acked 1 9"]);
    assert_eq!(redelivered(&mut fixture, SubType::Shared), ["message 1 at 4 batch left [6]"]);
    let others_gone = MessageIdData { ack_set: vec![0b001], ..fixture.id(4) };
    fixture.send_command(2, ack(others_gone));
    assert_eq!(fixture.lines(2), ["acked 1 9"]);
    assert!(redelivered(&mut fixture, SubType::Shared).is_empty());
}

#[test]
fn an_entry_that_does_not_exist_fails_the_answer_and_not_the_other_ids() {
    let mut fixture = setup(SubType::Shared);
    let unknown = MessageIdData { entry_id: 77, ..fixture.id(0) };
    let message_id = vec![fixture.id(0), unknown, fixture.id(1)];
    fixture.send_command(2, CommandAck { consumer_id: 1, message_id, request_id: Some(9), ..CommandAck::default() });
    assert_eq!(fixture.error_line(2, &[":77", "does not exist in this topic"]), "MetadataError 1 9");
    assert_eq!(redelivered(&mut fixture, SubType::Shared)[0], "message 1 at 2 c");
}

#[test]
fn acks_of_unknown_transactions_are_rejected_and_those_of_unknown_consumers_dropped() {
    let mut fixture = setup(SubType::Shared);
    let ack =
        CommandAck { consumer_id: 1, message_id: vec![fixture.id(0)], txnid_most_bits: Some(1), ..Default::default() };
    fixture.send_command(2, ack.clone());
    assert!(fixture.lines(2).is_empty(), "it asks for no answer");
    fixture.send_command(2, CommandAck { request_id: Some(9), ..ack });
    assert_eq!(fixture.error_line(2, &["(1,0)"]), "TransactionNotFound 1 9");
    fixture.send_command(
        2,
        CommandAck { consumer_id: 5, message_id: vec![fixture.id(0)], request_id: Some(9), ..Default::default() },
    );
    assert!(fixture.lines(2).is_empty(), "there is no such consumer");
    assert_eq!(redelivered(&mut fixture, SubType::Shared).len(), 5, "nothing was acknowledged");
}

#[test]
fn redeliveries_to_a_shared_consumer_are_counted() {
    let mut fixture = setup(SubType::Shared);
    let message_ids = vec![fixture.id(3), fixture.id(1)];
    fixture
        .send_command(2, CommandRedeliverUnacknowledgedMessages { consumer_id: 1, message_ids, consumer_epoch: None });
    assert_eq!(fixture.lines(2), ["message 1 at 1 b again 1", "message 1 at 3 d again 1"]);
    fixture.ack(2, &[0, 1, 4], None);
    fixture.send_command(2, CommandRedeliverUnacknowledgedMessages { consumer_id: 1, ..Default::default() });
    assert_eq!(fixture.lines(2), ["message 1 at 2 c again 1", "message 1 at 3 d again 2"], "all that it still has");
    fixture.send_command(2, CommandRedeliverUnacknowledgedMessages { consumer_id: 5, ..Default::default() });
    assert!(fixture.lines(2).is_empty(), "there is no such consumer");
}

#[test]
fn an_exclusive_consumer_starts_again_after_what_it_acknowledged_in_a_new_epoch() {
    let mut fixture = setup(SubType::Exclusive);
    fixture.send_command(2, up_to(&fixture, 2));
    fixture.take_commands(2);
    let message_ids = vec![fixture.id(4)];
    fixture.send_command(
        2,
        CommandRedeliverUnacknowledgedMessages { consumer_id: 1, message_ids, consumer_epoch: Some(6) },
    );
    assert_eq!(fixture.lines(2), ["message 1 at 3 d epoch 6", "message 1 at 4 batch epoch 6"]);
}

#[test]
fn key_order_survives_a_negative_ack_if_the_feature_is_advertised() {
    for ordered_negative_ack in [true, false] {
        let mut fixture = TestBroker::new(BrokerOptions { ordered_negative_ack, ..options() }, |_| ());
        fixture.open(1);
        fixture.send_command(1, CommandConnect { protocol_version: Some(21), ..CommandConnect::default() });
        let received = fixture.take_commands(1);
        let [Command::Connected(connected)] = &received[..] else { panic!("{received:?}") };
        let advertised = connected.feature_flags.unwrap().supports_key_ordered_negative_ack;
        assert_eq!(advertised, ordered_negative_ack.then_some(true), "the flag is omitted when the feature is off");
        fixture.produce(1, CommandProducer::default());
        let of_key = MessageMetadata { partition_key: Some("k".to_owned()), ..MessageMetadata::default() };
        (0..2).for_each(|sequence| fixture.send(1, sequence, of_key.clone(), b"x"));
        fixture.connect(2);
        fixture.subscribe(2, earliest(7, SubType::KeyShared));
        fixture.flow(2, 100);
        fixture.take_commands(2);
        let negative_acked = vec![fixture.id(0)];
        let returned = vec![fixture.id(1)];
        fixture.send_command(2, CommandNegativeAck { consumer_id: 1, negative_acked, returned });
        let again = ["message 1 at 1 x"];
        assert_eq!(fixture.lines(2), if ordered_negative_ack { &[][..] } else { &again });
        fixture.ack(2, &[0], None);
        assert_eq!(fixture.lines(2), if ordered_negative_ack { &again[..] } else { &[] });
    }
}
