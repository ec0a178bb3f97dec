//! Each rule accepts a correct history, and rejects one change of it.

use super::run::Run;
use super::{deliveries, matching, missing_mqtt_message, retained, sessions};
use crate::history::apps::mqtt::{
    Confirmation, Connection, Delivery, Message, Moment, MqttHistory, NEVER, Request, Session, Snapshot, Subscription,
    Will, WillOutcome,
};
use crate::history::operations::{Action, Operations};
use crate::queue::SECOND;

fn at(step: u64) -> Moment {
    Moment { step, time: step * SECOND }
}

/// It is confirmed one step later.
fn request(step: u64) -> Request {
    let confirmed = Some(Confirmation { at: at(step + 1), ..Confirmation::default() });
    Request { sent: at(step), was_repeated: false, confirmed }
}

fn delivery(message: usize, step: u64) -> Delivery {
    Delivery { message, qos: 2, at: at(step), ..Delivery::default() }
}

/// A client subscribes, gets two retained messages of its own, reconnects, and gets the will of its first connection.
fn correct() -> MqttHistory {
    let will = Message { topic: "a/b".to_owned(), qos: 2, payload_bytes: 8, ..Message::default() };
    let message = |step| Message {
        retain: true,
        session: Some(0),
        publish: request(step),
        completed: Some(at(step + 2)),
        ..will.clone()
    };
    let connection = |step, session_present| Connection {
        expiry_s: NEVER,
        connect: request(step),
        alive_at: at(step + 25),
        session_present,
        ..Connection::default()
    };
    let filter = "a/+".to_owned();
    MqttHistory {
        has_true_clocks: true,
        connections: vec![connection(0, false), connection(30, true)],
        sessions: vec![Session { is_persistent: true, ..Session::default() }],
        subscriptions: vec![Subscription {
            filter: filter.clone(),
            qos: 2,
            subscribe: request(2),
            ..Default::default()
        }],
        messages: vec![
            message(10),
            message(20),
            Message { publish: Request { confirmed: None, ..request(5) }, ..will.clone() },
        ],
        deliveries: vec![delivery(0, 22), delivery(1, 23), delivery(2, 32)],
        wills: vec![Will { message: 2, outcome: WillOutcome::Due, ..Will::default() }],
        snapshots: vec![Snapshot {
            filter,
            request: request(40),
            messages: [(will.topic, 1)].into(),
            finished: at(42),
        }],
        ..MqttHistory::default()
    }
}

#[track_caller]
fn assert_rejects(check: fn(&Run<'_>) -> Vec<String>, change: fn(&mut MqttHistory)) {
    let mut history = correct();
    let operations = Operations::default();
    assert_eq!(check(&Run::new(&history, &operations)), Vec::<String>::new());
    change(&mut history);
    assert!(!check(&Run::new(&history, &operations)).is_empty());
}

fn missing(run: &Run<'_>) -> Vec<String> {
    Vec::from_iter(missing_mqtt_message(run.history, run.operations))
}

fn operation(action: Action, start_step: u64) -> Operations {
    let mut operations = Operations::default();
    let index = operations.begin(action, start_step, 0);
    operations.list[index].end_step = Some(start_step + 1);
    operations
}

#[test]
fn confirmed_messages_must_arrive_in_order() {
    assert_rejects(missing, |history| _ = history.deliveries.remove(1));
    assert_rejects(missing, |history| history.consumed_by_pulsar = Some([0].into()));
    assert_rejects(deliveries::check_order, |history| history.deliveries.swap(0, 1));
    assert_rejects(deliveries::check_order, |history| _ = history.deliveries.remove(0));
}

#[test]
fn only_a_repeated_message_that_a_quota_may_have_refused_can_be_overtaken() {
    for (limits_memory, was_repeated) in [(false, true), (true, false), (true, true)] {
        let mut history = MqttHistory { limits_memory, ..correct() };
        history.messages[0].publish = Request { sent: at(10), was_repeated, ..request(21) };
        history.deliveries.swap(0, 1);
        let found = deliveries::check_order(&Run::new(&history, &Operations::default()));
        assert_eq!(found.is_empty(), limits_memory && was_repeated, "{found:?}");
    }
}

#[test]
fn a_failover_may_lose_only_what_was_not_replicated() {
    let mut history = correct();
    let failover = operation(Action::Failover { to: 1 }, 28);
    history.deliveries.remove(1);
    for (checked_at, is_owed) in [(15, false), (25, true)] {
        history.replication_checks.push(request(checked_at));
        assert_eq!(missing_mqtt_message(&history, &failover).is_some(), is_owed);
    }
}

#[test]
fn a_qos_2_message_may_repeat_only_if_it_is_in_flight_at_a_switchover() {
    assert_rejects(deliveries::check_exactly_once, |history| history.deliveries.push(delivery(1, 50)));
    let mut history = correct();
    history.deliveries.push(delivery(1, 50));
    for (step, violations) in [(21, 0), (40, 1)] {
        let switchover = operation(Action::Switchover { to: 1 }, step);
        assert_eq!(deliveries::check_exactly_once(&Run::new(&history, &switchover)).len(), violations);
    }
}

#[test]
fn a_delivery_must_fit_a_subscription() {
    let check = matching::check_deliveries;
    assert_rejects(check, |history| history.subscriptions[0].filter = "+".to_owned());
    assert_rejects(check, |history| history.subscriptions[0].subscribe = request(15));
    assert_rejects(check, |history| history.subscriptions[0].unsubscribe = Some(request(15)));
    assert_rejects(check, |history| history.subscriptions[0].no_local = true);
    assert_rejects(check, |history| history.subscriptions[0].retain_as_published = true);
    assert_rejects(check, |history| history.subscriptions[0].id = Some(1));
    assert_rejects(check, |history| history.deliveries[0].subscription_ids = vec![1]);
    assert_rejects(check, |history| history.deliveries[0].qos = 1);
    assert_rejects(check, |history| history.deliveries[2].retain = true);
}

#[test]
fn a_snapshot_must_have_the_newest_retained_message() {
    let check = retained::check_snapshots;
    assert_rejects(check, |history| history.snapshots[0].messages = [("a/b".to_owned(), 0)].into());
    assert_rejects(check, |history| history.snapshots[0].messages.clear());
    assert_rejects(check, |history| history.messages[1].expiry_s = Some(1));
}

#[test]
fn a_session_lasts_until_it_ends_and_has_one_connection() {
    assert_rejects(sessions::check_session_present, |history| history.connections[1].session_present = false);
    assert_rejects(sessions::check_session_present, |history| history.connections[1].clean_start = true);
    assert_rejects(sessions::check_session_present, |history| history.connections[0].is_session_gone = true);
    assert_rejects(sessions::check_takeovers, |history| history.connections[0].alive_at = at(33));
}

#[test]
fn a_will_arrives_exactly_if_it_is_due() {
    assert_rejects(missing, |history| _ = history.deliveries.pop());
    assert_rejects(sessions::check_wills, |history| history.wills[0].outcome = WillOutcome::Cancelled);
    assert_rejects(sessions::check_wills, |history| history.wills[0].delay_s = 10);
}
