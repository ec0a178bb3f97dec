//! Tests with many frames or many bookie responses in one input.

use crate::fixture::clients::earliest;
use crate::fixture::{TestBroker, options};
use api::io::{BrokerInput, ClientInput, ConnId};
use bytes::Bytes;
use std::time::Duration;
use wire::frame::{RawFrame, encode_command};
use wire::payload::build_body;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{BaseCommand, CommandCloseProducer, CommandProducer, CommandSend, MessageMetadata};

/// A producer on connection 1 whose first message is stored; storage holds back what follows.
fn setup() -> TestBroker {
    let mut fixture = TestBroker::new(options(), |_| ());
    fixture.connect(1);
    fixture.produce(1, CommandProducer::default());
    fixture.publish(1, 0, "first");
    fixture.take_commands(1);
    fixture.hold_storage = true;
    fixture
}

fn frame(command: impl Into<BaseCommand>, payload: Option<Bytes>) -> RawFrame {
    RawFrame { command: encode_command(&command.into()).slice(8..), payload }
}

fn send(sequence_id: u64, body: &Bytes) -> RawFrame {
    frame(CommandSend { producer_id: 1, sequence_id, ..CommandSend::default() }, Some(body.clone()))
}

fn body(bytes: usize) -> Bytes {
    build_body(&MessageMetadata::default(), &vec![b'm'; bytes])
}

fn send_frames(fixture: &mut TestBroker, frames: Vec<RawFrame>) {
    fixture.handle(BrokerInput::Client(ClientInput::Frames { conn: ConnId(1), frames }));
}

#[test]
fn clients_receive_the_same_with_and_without_batching() {
    let received = |together: bool| {
        let mut fixture = setup();
        fixture.release_storage();
        fixture.connect(2);
        fixture.subscribe(2, earliest(0, SubType::Shared));
        fixture.flow(2, 10);
        fixture.take_commands(2);
        fixture.hold_storage = true;
        let good = body(3);
        let cut = body(3).slice(..12);
        let close = frame(CommandCloseProducer { producer_id: 1, request_id: 9, ..Default::default() }, None);
        let later = vec![send(2, &good), send(3, &cut), send(4, &good), close];
        send_frames(&mut fixture, vec![send(1, &good)]);
        fixture.ack(2, &[0], Some(8));
        if together {
            send_frames(&mut fixture, later);
            fixture.release_storage_at_once();
        } else {
            later.into_iter().for_each(|frame| send_frames(&mut fixture, vec![frame]));
            fixture.release_storage();
        }
        (fixture.lines(1), fixture.lines(2))
    };
    let (producer, consumer) = received(true);
    assert_eq!((producer.len(), consumer.len()), (5, 4), "{producer:?} {consumer:?}");
    assert_eq!((producer, consumer), received(false));
}

#[test]
fn a_message_after_a_rejected_one_does_not_keep_its_buffer_alive() {
    let mut fixture = setup();
    let before = body(3);
    let after = body(3);
    send_frames(&mut fixture, vec![send(1, &before), send(2, &body(3).slice(..12)), send(3, &after)]);
    assert_eq!((before.is_unique(), after.is_unique()), (false, true));
    fixture.release_storage();
    assert_eq!(fixture.lines(1)[2], "receipt 1:3 at 2");
}

#[test]
fn a_producer_that_is_far_ahead_of_the_disk_is_slowed_and_gets_every_receipt() {
    for (count, bytes) in [(20_000, 10), (20, 4 << 20)] {
        let mut fixture = setup();
        let body = body(bytes);
        send_frames(&mut fixture, (1..=count).map(|number| send(number, &body)).collect());
        fixture.advance(Duration::from_millis(20));
        assert!(fixture.lines(1).is_empty() && fixture.paused.contains(&1));
        assert!(
            fixture.broker.stats(fixture.now).pending_publish_bytes < count * body.len() as u64,
            "some are held back"
        );
        fixture.release_storage_at_once();
        fixture.advance(Duration::from_millis(20));
        let receipts: Vec<String> = (1..=count).map(|number| format!("receipt 1:{number} at {number}")).collect();
        assert!(fixture.lines(1) == receipts && !fixture.paused.contains(&1));
    }
}
