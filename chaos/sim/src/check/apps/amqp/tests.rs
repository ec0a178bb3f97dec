//! Each rule fails on a small history that breaks it.

use super::*;
use crate::history::apps::amqp::{Consumer, Lookup, Message, QueueRules, Removal};
use crate::history::operations::Action;

const LATE_CONSUMER: usize = 1;
const DEAD_LETTER_CONSUMER: usize = 2;

fn acked(consumer: usize, message: usize, step: u64) -> Delivery {
    Delivery { consumer, message, step, settlement: Some(Settlement::Ack), ..Delivery::default() }
}

/// Two confirmed messages, which the first consumer has acknowledged.
fn valid() -> AmqpHistory {
    let work = QueueRules { dead_letter_queue: Some("dead".into()), ..QueueRules::default() };
    let consumer = |queue: &str, step| Consumer { queue: queue.into(), region: 0, step };
    AmqpHistory {
        queues: [("work".into(), work), ("dead".into(), QueueRules::default())].into(),
        messages: vec![Message { queues: vec!["work".into()], outcome: Outcome::Confirmed, ..Message::default() }; 2],
        consumers: vec![consumer("work", 0), consumer("work", 20), consumer("dead", 0)],
        deliveries: vec![acked(0, 0, 10), acked(0, 1, 11)],
        ..AmqpHistory::default()
    }
}

fn violations_with(history: &AmqpHistory, operations: &Operations) -> Vec<ViolationKind> {
    let mut found = Vec::new();
    check(&AppHistory { amqp: history.clone(), is_finished: true, ..AppHistory::default() }, operations, &mut found);
    found.iter().map(|violation| violation.kind).collect()
}

fn violations(history: &AmqpHistory) -> Vec<ViolationKind> {
    violations_with(history, &Operations::default())
}

#[test]
fn a_confirmed_message_returns_until_it_is_acknowledged() {
    let mut history = valid();
    assert_eq!(violations(&history), []);
    for settlement in [None, Some(Settlement::Requeue), Some(Settlement::DeadLetter)] {
        history.deliveries[0].settlement = settlement;
        assert_eq!(violations(&history), [ViolationKind::Lost]);
    }
    history.messages[0].outcome = Outcome::Unknown;
    assert_eq!(violations(&history), []);
}

#[test]
fn a_dead_letter_needs_a_reason() {
    let mut history = valid();
    history.deliveries.push(acked(DEAD_LETTER_CONSUMER, 0, 30));
    assert_eq!(violations(&history), [ViolationKind::Phantom]);
    history.deliveries[0].settlement = Some(Settlement::DeadLetter);
    assert_eq!(violations(&history), []);
}

#[test]
fn exactly_the_unroutable_messages_are_returned() {
    let mut history = valid();
    history.messages[0].outcome = Outcome::Returned;
    history.messages.push(Message { outcome: Outcome::Confirmed, ..Message::default() });
    assert_eq!(violations(&history), [ViolationKind::Lost; 2]);
}

#[test]
fn a_repetition_is_flagged_and_never_follows_a_durable_acknowledgement() {
    let mut history = valid();
    history.deliveries.push(acked(LATE_CONSUMER, 0, 30));
    assert_eq!(violations(&history), [ViolationKind::Duplicate]);
    history.deliveries[2].is_redelivered = true;
    assert_eq!(violations(&history), []);
    history.deliveries[0].durable_step = Some(15);
    assert_eq!(violations(&history), [ViolationKind::Duplicate]);
}

#[test]
fn a_purged_message_is_not_delivered() {
    let mut history = valid();
    history.deliveries.clear();
    history.removals.push(Removal { queue: "work".into(), next_message: 2, response_step: Some(15) });
    assert_eq!(violations(&history), []);
    history.deliveries.push(acked(LATE_CONSUMER, 0, 30));
    assert_eq!(violations(&history), [ViolationKind::Phantom]);
}

#[test]
fn deliveries_respect_commits_order_and_credit() {
    let mut history = valid();
    history.messages[0].outcome = Outcome::Uncommitted;
    history.deliveries.reverse();
    history.deliveries[0].credit = Some(0);
    assert_eq!(violations(&history), [ViolationKind::Isolation, ViolationKind::DeliveryOrder, ViolationKind::Permits]);
}

#[test]
fn only_a_failover_may_undo_a_declaration() {
    let mut history = valid();
    history.lookups.push(Lookup { exchange: "x".into(), declared_step: 1, step: 9, is_found: false });
    let during = |action| {
        let mut operations = Operations::default();
        operations.begin(action, 3, 0);
        operations
    };
    assert_eq!(violations_with(&history, &during(Action::Switchover { to: 1 })), [ViolationKind::Lost]);
    assert_eq!(violations_with(&history, &during(Action::Failover { to: 1 })), []);
}
