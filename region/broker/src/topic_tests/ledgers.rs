//! Tests of a log with many ledgers, which clients see as one sequence of messages.

use crate::fixture::clients::{earliest, named};
use crate::fixture::{SMALL_LEDGERS, TestBroker, options};
use api::admin_command::{AdminReply, StartAt, TopicOp};
use base::SubscriptionName;
use context::BrokerOptions;
use std::time::Duration;
use wire::pulsar::base_command::Command;
use wire::pulsar::command_ack::AckType;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{CommandAck, CommandGetLastMessageId, CommandSeek, MessageIdData};

/// Messages that a test publishes.
const MESSAGES: u64 = 10;

/// Ledgers of three entries with the messages 0 to 9, one published per second, and a consumer.
fn fixture(kind: SubType) -> TestBroker {
    let mut broker = TestBroker::new(BrokerOptions { sim_overrides: Some(SMALL_LEDGERS), ..options() }, |_| ());
    broker.connect(1);
    broker.connect(2);
    broker.produce(1, named(1, "p"));
    broker.subscribe(2, earliest(2, kind));
    for sequence in 0..MESSAGES {
        broker.publish(1, sequence, &sequence.to_string());
        broker.advance(Duration::from_secs(1));
    }
    broker.take_commands(1);
    broker.take_commands(2);
    broker
}

/// Ids and texts of the messages that the consumer gets now.
fn read(broker: &mut TestBroker) -> Vec<(MessageIdData, String)> {
    broker.delivered.clear();
    broker.flow(2, 100);
    let ids = broker.take_commands(2).into_iter().filter_map(|command| match command {
        Command::Message(message) => Some(message.message_id),
        _ => None,
    });
    let texts = broker.delivered.iter().map(|body| wire::payload::PayloadView::parse(body).unwrap().payload);
    ids.zip(texts).map(|(id, payload)| (id, String::from_utf8(payload.to_vec()).unwrap())).collect()
}

fn texts(broker: &mut TestBroker) -> Vec<u64> {
    read(broker).into_iter().map(|(_, text)| text.parse().unwrap()).collect()
}

fn resubscribe(broker: &mut TestBroker, kind: SubType) {
    broker.connect(2);
    broker.subscribe(2, earliest(7, kind));
    broker.take_commands(2);
}

fn sub() -> SubscriptionName {
    SubscriptionName::parse("s").unwrap()
}

#[test]
fn everything_comes_in_order_and_single_acknowledgements_outlast_a_restart() {
    let mut broker = fixture(SubType::Shared);
    let got = read(&mut broker);
    assert!(got.last().unwrap().0.ledger_id > got[0].0.ledger_id, "there are several ledgers");
    let message_id = [1, 2, 3, 7].map(|index: usize| got[index].0.clone()).into();
    broker.send_command(2, CommandAck { consumer_id: 1, message_id, request_id: Some(9), ..CommandAck::default() });
    assert_eq!(broker.lines(2), ["acked 1 9"]);
    broker.restart();
    resubscribe(&mut broker, SubType::Shared);
    assert_eq!(texts(&mut broker), [0, 4, 5, 6, 8, 9]);
}

#[test]
fn a_cumulative_acknowledgement_covers_earlier_ledgers() {
    for acked in 0..MESSAGES {
        let mut broker = fixture(SubType::Exclusive);
        let got = read(&mut broker);
        let ack_type = AckType::Cumulative as i32;
        let message_id = vec![got[acked as usize].0.clone()];
        broker.send_command(
            2,
            CommandAck { consumer_id: 1, ack_type, message_id, request_id: Some(9), ..CommandAck::default() },
        );
        assert_eq!(broker.lines(2), ["acked 1 9"]);
        if acked % 2 == 0 {
            broker.restart();
        }
        broker.close(2);
        resubscribe(&mut broker, SubType::Exclusive);
        assert_eq!(texts(&mut broker), Vec::from_iter(acked + 1..MESSAGES));
    }
}

#[test]
fn every_message_can_be_sought_by_its_id_and_by_its_time() {
    let mut broker = fixture(SubType::Shared);
    let start = broker.now.wall_ms - MESSAGES * 1_000;
    let ids: Vec<MessageIdData> = read(&mut broker).into_iter().map(|(id, _)| id).collect();
    for (wanted, id) in (0..MESSAGES).zip(ids) {
        let by_id = CommandSeek { message_id: Some(id), ..CommandSeek::default() };
        let by_time = CommandSeek { message_publish_time: Some(start + wanted * 1_000), ..CommandSeek::default() };
        for seek in [by_id, by_time] {
            broker.send_command(2, CommandSeek { consumer_id: 1, request_id: 9, ..seek });
            assert_eq!(broker.lines(2), ["close consumer 1", "success 9"]);
            resubscribe(&mut broker, SubType::Shared);
            assert_eq!(texts(&mut broker), Vec::from_iter(wanted..MESSAGES));
        }
    }
}

#[test]
fn operators_count_messages_across_ledgers() {
    let mut broker = fixture(SubType::Shared);
    for nth in 1..=MESSAGES {
        let replies = broker.topic_op(TopicOp::Peek { name: sub(), nth });
        let [AdminReply::Entry(found)] = &replies[..] else { panic!("{nth}: {replies:?}") };
        assert_eq!(found.head.index, nth - 1);
    }
    broker.topic_op(TopicOp::Skip { name: sub(), entries: 5 });
    assert_eq!(texts(&mut broker), [5, 6, 7, 8, 9]);
    broker.topic_op(TopicOp::Reset { name: sub(), to: StartAt::Earliest });
    resubscribe(&mut broker, SubType::Shared);
    broker.topic_op(TopicOp::Expire { name: Some(sub()), older_than_s: 3 });
    assert_eq!(texts(&mut broker), [7, 8, 9]);
}

#[test]
fn the_last_message_is_known_where_a_ledger_has_just_ended() {
    for published in 1..=MESSAGES {
        let mut broker = fixture(SubType::Shared);
        for sequence in MESSAGES..MESSAGES + published {
            broker.publish(1, sequence, "more");
        }
        let last = |broker: &mut TestBroker| {
            broker.send_command(2, CommandGetLastMessageId { consumer_id: 1, request_id: 9 });
            match broker.take_commands(2).pop() {
                Some(Command::GetLastMessageIdResponse(found)) => found.last_message_id,
                other => panic!("{other:?}"),
            }
        };
        let before = last(&mut broker);
        assert_eq!(
            before,
            MessageIdData { partition: Some(-1), batch_index: Some(-1), ..read(&mut broker).pop().unwrap().0 }
        );
        broker.restart();
        resubscribe(&mut broker, SubType::Shared);
        assert_eq!(last(&mut broker), before, "after a restart");
    }
}

#[test]
fn fully_acknowledged_ledgers_are_deleted_and_the_rest_is_kept() {
    let mut broker = fixture(SubType::Shared);
    let ledgers = |broker: &mut TestBroker| match &broker.topic_op(TopicOp::InternalStats)[..] {
        [AdminReply::Internal(stats)] => stats.ledgers.len(),
        other => panic!("{other:?}"),
    };
    let before = ledgers(&mut broker);
    let ids = read(&mut broker);
    let message_id = ids[..7].iter().map(|(id, _)| id.clone()).collect();
    broker.send_command(2, CommandAck { consumer_id: 1, message_id, ..CommandAck::default() });
    broker.advance(Duration::from_secs(120));
    assert_eq!((before, ledgers(&mut broker)), (4, 2));
    broker.close(2);
    resubscribe(&mut broker, SubType::Shared);
    assert_eq!(texts(&mut broker), [7, 8, 9]);
    broker.topic_op(TopicOp::Reset { name: sub(), to: StartAt::Earliest });
    resubscribe(&mut broker, SubType::Shared);
    assert_eq!(texts(&mut broker), [6, 7, 8, 9], "the earliest message that there is");
}
