//! Tests of acknowledgements: durability before the response, merging and errors.

use super::cursor_ops::ACK_OPS_MAX;
use super::tests_fixture::{Cache, Draft, Fixture, OPTIONS, key};
use api::client::SubType;
use base::{LedgerId, Position};
use wire::commands::message_id;
use wire::pulsar::command_ack::AckType;
use wire::pulsar::{CommandAck, CommandRedeliverUnacknowledgedMessages, MessageIdData, ServerError};

#[test]
fn an_acknowledgement_is_answered_only_when_it_is_durable() {
    let mut fixture = Fixture::new();
    fixture.publish(1);
    fixture.consumer(1, SubType::Shared, 10);
    let request = fixture.send_ack(1, AckType::Individual, vec![message_id(fixture.published[0])]);
    assert_eq!(fixture.ack_response(request), None, "Subscription I6");
    assert_eq!(fixture.sub.stats(&fixture.log, fixture.now).backlog.unacked_messages, 1, "it stays pending until then");
    fixture.settle();
    let response = fixture.ack_response(request).unwrap();
    assert_eq!((response.consumer_id, response.error, response.message), (10, None, None));
    assert_eq!(fixture.sub.stats(&fixture.log, fixture.now).backlog.unacked_messages, 0);
}

#[test]
fn a_second_acknowledgement_of_the_same_entry_waits_for_the_first() {
    let mut fixture = Fixture::new();
    fixture.publish(1);
    fixture.consumer(1, SubType::Exclusive, 10);
    let first = fixture.send_ack(1, AckType::Cumulative, vec![message_id(fixture.published[0])]);
    let second = fixture.send_ack(1, AckType::Cumulative, vec![message_id(fixture.published[0])]);
    let third = fixture.send_ack(1, AckType::Individual, vec![message_id(fixture.published[0])]);
    assert!([first, second, third].iter().all(|request| fixture.ack_response(*request).is_none()));
    fixture.settle();
    assert!([first, second, third].iter().all(|request| fixture.ack_response(*request).unwrap().error.is_none()));
}

#[test]
fn many_acknowledgements_are_merged_and_all_are_answered() {
    let mut fixture = Fixture::new();
    fixture.publish(200);
    fixture.consumer(1, SubType::Shared, 1000);
    let all = fixture.published.clone();
    let requests: Vec<u64> =
        all.iter().rev().map(|p| fixture.send_ack(1, AckType::Individual, vec![message_id(*p)])).collect();
    fixture.settle();
    assert!(requests.iter().all(|request| fixture.ack_response(*request).unwrap().error.is_none()));
    assert_eq!((fixture.backlog(), fixture.mark_delete()), (0, all[199]));
}

#[test]
fn acknowledgements_survive_a_busy_log() {
    let mut fixture = Fixture::with(OPTIONS, Cache::Cold);
    fixture.publish(100);
    fixture.consumer(1, SubType::Shared, 1000);
    for _ in 0..50 {
        fixture.advance(1000);
    }
    assert_eq!(fixture.got(1).len(), 100);
    for position in fixture.published.clone() {
        fixture.send_ack(1, AckType::Individual, vec![message_id(position)]);
        fixture.settle();
    }
    for _ in 0..50 {
        fixture.advance(1000);
    }
    assert_eq!(fixture.backlog(), 0);
    assert_eq!(fixture.sub.stats(&fixture.log, fixture.now).backlog.unacked_messages, 0);
    assert_eq!(fixture.sub.next_deadline(), None);
}

#[test]
fn an_unknown_id_fails_the_response_but_not_the_other_ids() {
    let mut fixture = Fixture::new();
    fixture.publish(3);
    fixture.consumer(1, SubType::Shared, 10);
    let foreign = Position::new(LedgerId(u64::MAX >> 2), 4);
    let response = fixture.ack(1, &[fixture.published[0], foreign, fixture.published[1]]);
    assert_eq!(response.error, Some(ServerError::MetadataError as i32));
    assert!(response.message.unwrap().contains(&foreign.to_string()));
    fixture.settle();
    assert_eq!(fixture.mark_delete(), fixture.published[1]);
    fixture.leave(1);
    fixture.consumer(2, SubType::Exclusive, 10);
    assert_eq!(fixture.ack_up_to(2, foreign).error, Some(ServerError::MetadataError as i32));
    assert_eq!(fixture.backlog(), 1);
}

#[test]
fn a_cumulative_acknowledgement_between_two_ledgers_covers_the_earlier_one() {
    let mut fixture = Fixture::new();
    fixture.publish(10);
    fixture.consumer(1, SubType::Exclusive, 100);
    let first_of_second = *fixture.published.iter().find(|p| p.ledger != fixture.published[0].ledger).unwrap();
    let response = fixture.ack_up_to(1, first_of_second.previous());
    assert_eq!(response.error, None);
    assert_eq!(fixture.mark_delete(), fixture.published[6]);
}

#[test]
fn oversized_ack_sets_are_refused() {
    let mut fixture = Fixture::new();
    fixture.publish(1);
    fixture.consumer(1, SubType::Shared, 10);
    let id = message_id(fixture.published[0]);
    let ack_set = vec![-1; wire::payload::BATCH_MESSAGES_MAX as usize / 64 + 1];
    let request = fixture.send_ack(1, AckType::Individual, vec![MessageIdData { ack_set, ..id }]);
    assert_eq!(fixture.ack_response(request).unwrap().error, Some(ServerError::MetadataError as i32));
    fixture.settle();
    assert_eq!(fixture.backlog(), 1);
}

#[test]
fn acks_of_unknown_consumers_are_dropped_without_a_response() {
    let mut fixture = Fixture::new();
    fixture.publish(1);
    let request = fixture.send_ack(5, AckType::Individual, vec![message_id(fixture.published[0])]);
    fixture.settle();
    assert_eq!((fixture.ack_response(request), fixture.backlog()), (None, 1));
}

#[test]
fn ids_without_a_request_are_acknowledged_silently() {
    let mut fixture = Fixture::new();
    fixture.publish(2);
    fixture.consumer(1, SubType::Shared, 10);
    let ids = fixture.published.iter().map(|p| message_id(*p)).collect();
    let ack = CommandAck { consumer_id: 10, message_id: ids, ..CommandAck::default() };
    fixture.handle_ack(1, ack);
    fixture.settle();
    assert_eq!((fixture.commands.len(), fixture.backlog()), (0, 0));
}

#[test]
fn ack_sets_of_one_batch_intersect() {
    let mut fixture = Fixture::new();
    let batch = fixture.publish_one(&super::tests_fixture::Draft { batch: 4, ..Default::default() });
    fixture.consumer(1, SubType::Shared, 10);
    for left in [0b1110, 0b1101, 0b1011, 0b0111] {
        fixture.send_ack(1, AckType::Individual, vec![MessageIdData { ack_set: vec![left], ..message_id(batch) }]);
    }
    fixture.settle();
    assert_eq!(fixture.backlog(), 0);
}

/// Two consumers. The first sends more acks than may be in flight, so its last one is queued.
fn with_queued_ack(sub_type: SubType) -> (Fixture, Position) {
    let mut fixture = Fixture::new();
    fixture.publish(ACK_OPS_MAX + 3);
    fixture.consumer(1, sub_type, 100);
    fixture.taken();
    for index in 0..=ACK_OPS_MAX {
        fixture.send_ack(1, AckType::Individual, vec![message_id(fixture.published[index])]);
    }
    let waiting = fixture.published[ACK_OPS_MAX];
    fixture.join(Fixture::spec(2, sub_type)).unwrap();
    fixture.act(|sub, env| sub.handle_flow(key(2), 100, env)).unwrap();
    (fixture, waiting)
}

#[test]
fn queued_acks_of_a_departed_consumer_prevent_redelivery() {
    for sub_type in [SubType::Shared, SubType::KeyShared] {
        let (mut fixture, waiting) = with_queued_ack(sub_type);
        fixture.act(|sub, env| sub.remove_consumer(key(1), env));
        let rest = fixture.published[ACK_OPS_MAX + 1..].to_vec();
        assert_eq!(fixture.got(2), rest, "{sub_type:?}: {waiting} is acknowledged");
        fixture.settle();
        assert_eq!((fixture.got(2), fixture.backlog(), fixture.mark_delete()), (rest, 2, waiting));
    }
}

#[test]
fn redelivery_of_an_acknowledged_entry_is_ignored() {
    let (mut fixture, waiting) = with_queued_ack(SubType::Shared);
    let command = CommandRedeliverUnacknowledgedMessages {
        consumer_id: 10,
        message_ids: vec![message_id(waiting)],
        consumer_epoch: None,
    };
    fixture.handle_redeliver(1, &command);
    assert_eq!(fixture.taken(), []);
    fixture.settle();
    assert_eq!((fixture.taken(), fixture.backlog()), (vec![], 2));
}

#[test]
fn messages_of_a_batch_whose_acknowledgement_waits_are_not_sent_again() {
    let mut fixture = Fixture::new();
    fixture.publish(ACK_OPS_MAX);
    let batch = fixture.publish_one(&Draft { batch: 4, ..Draft::default() });
    fixture.consumer(1, SubType::Shared, 100);
    for index in 0..ACK_OPS_MAX {
        fixture.send_ack(1, AckType::Individual, vec![message_id(fixture.published[index])]);
    }
    fixture.send_ack(1, AckType::Individual, vec![MessageIdData { ack_set: vec![0b0110], ..message_id(batch) }]);
    fixture.taken();
    fixture.join(Fixture::spec(2, SubType::Shared)).unwrap();
    fixture.act(|sub, env| sub.handle_flow(key(2), 100, env)).unwrap();
    fixture.act(|sub, env| sub.remove_consumer(key(1), env));
    let sent: Vec<_> = fixture.taken().into_iter().map(|d| (d.to, d.position, d.ack_set)).collect();
    assert_eq!(sent, [(key(2), batch, vec![0b0110])]);
}

#[test]
fn cumulative_acks_prevent_redelivery_after_failover() {
    let mut fixture = Fixture::new();
    fixture.publish(ACK_OPS_MAX + 3);
    fixture.consumer(1, SubType::Failover, 100);
    fixture.consumer(2, SubType::Failover, 100);
    for index in 0..=ACK_OPS_MAX {
        fixture.send_ack(1, AckType::Cumulative, vec![message_id(fixture.published[index])]);
    }
    fixture.taken();
    fixture.act(|sub, env| sub.remove_consumer(key(1), env));
    assert_eq!(fixture.got(2), fixture.published[ACK_OPS_MAX + 1..]);
}

#[test]
fn acks_deferred_by_a_busy_log_prevent_redelivery() {
    let mut fixture = Fixture::with(OPTIONS, Cache::Busy);
    fixture.publish(ACK_OPS_MAX + 2);
    fixture.consumer(1, SubType::Shared, 100);
    fixture.taken();
    for index in 0..ACK_OPS_MAX {
        fixture.send_ack(1, AckType::Individual, vec![message_id(fixture.published[index])]);
    }
    fixture.join(Fixture::spec(2, SubType::Shared)).unwrap();
    fixture.act(|sub, env| sub.handle_flow(key(2), 100, env)).unwrap();
    fixture.act(|sub, env| sub.remove_consumer(key(1), env));
    let rest = fixture.published[ACK_OPS_MAX..].to_vec();
    assert_eq!(fixture.got(2), rest, "the others are acknowledged, though the log has refused some");
    for _ in 0..ACK_OPS_MAX {
        fixture.advance(100);
    }
    assert_eq!((fixture.got(2), fixture.backlog()), (rest, 2));
}
