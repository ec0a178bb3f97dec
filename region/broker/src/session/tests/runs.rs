//! Many frames and many answers in one input.

use crate::bed::clients::earliest;
use crate::bed::{Bed, options};
use crate::io::{BrokerInput, ClientInput, ConnId};
use bytes::Bytes;
use std::time::Duration;
use wire::frame::{RawFrame, encode_command};
use wire::payload::build_body;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{BaseCommand, CommandCloseProducer, CommandProducer, CommandSend, MessageMetadata};

/// A producer on connection 1 whose first message is stored; storage holds back what follows.
fn bed() -> Bed {
    let mut bed = Bed::new(options(), |_| ());
    bed.connect(1);
    bed.produce(1, CommandProducer::default());
    bed.publish(1, 0, "first");
    bed.taken(1);
    bed.hold_storage = true;
    bed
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

fn bring(bed: &mut Bed, frames: Vec<RawFrame>) {
    bed.hear(BrokerInput::Client(ClientInput::Frames { conn: ConnId(1), frames }));
}

#[test]
fn clients_hear_the_same_whether_things_come_together_or_one_by_one() {
    let heard = |together: bool| {
        let mut bed = bed();
        bed.release_storage();
        bed.connect(2);
        bed.subscribe(2, earliest(0, SubType::Shared));
        bed.flow(2, 10);
        bed.taken(2);
        bed.hold_storage = true;
        let (good, cut) = (body(3), body(3).slice(..12));
        let close = frame(CommandCloseProducer { producer_id: 1, request_id: 9, ..Default::default() }, None);
        let later = vec![send(2, &good), send(3, &cut), send(4, &good), close];
        bring(&mut bed, vec![send(1, &good)]);
        bed.ack(2, &[0], Some(8));
        if together {
            bring(&mut bed, later);
            bed.release_storage_at_once();
        } else {
            later.into_iter().for_each(|frame| bring(&mut bed, vec![frame]));
            bed.release_storage();
        }
        (bed.said(1), bed.said(2))
    };
    let (producer, consumer) = heard(true);
    assert_eq!((producer.len(), consumer.len()), (5, 4), "{producer:?} {consumer:?}");
    assert_eq!((producer, consumer), heard(false));
}

#[test]
fn a_producer_that_is_far_ahead_of_the_disk_is_slowed_and_gets_every_receipt() {
    for (count, bytes) in [(20_000, 10), (20, 4 << 20)] {
        let (mut bed, body) = (bed(), body(bytes));
        bring(&mut bed, (1..=count).map(|number| send(number, &body)).collect());
        bed.pass(Duration::from_millis(20));
        assert!(bed.said(1).is_empty() && bed.paused.contains(&1));
        assert!(bed.broker.stats(bed.now).pending_publish_bytes < count * body.len() as u64, "some are held back");
        bed.release_storage_at_once();
        bed.pass(Duration::from_millis(20));
        let receipts: Vec<String> = (1..=count).map(|number| format!("receipt 1:{number} at {number}")).collect();
        assert!(bed.said(1) == receipts && !bed.paused.contains(&1));
    }
}
