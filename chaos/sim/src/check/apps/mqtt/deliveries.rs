//! QoS 1 and 2 messages arrive at least once and in order, and QoS 2 messages at most once.

use super::run::Run;
use crate::history::apps::mqtt::{Delivery, Message};
use std::collections::BTreeMap;

pub(super) fn missing(run: &Run<'_>) -> Option<String> {
    let history = run.history;
    let mut lasting = history.subscriptions.iter().filter(|one| !history.sessions[one.session].has_ended);
    lasting.find_map(|subscription| {
        let members = run.members(subscription);
        let is_missing = |number: usize| members.iter().all(|member| run.first_delivery(*member, number).is_none());
        let (number, message) = run.owed(subscription).find(|(number, _)| is_missing(*number))?;
        let client = run.client_id(subscription.session);
        Some(format!("{client} lacks MQTT message {number} for '{}': {message:?}", subscription.filter))
    })
}

/// A Pulsar consumer also gets the messages that a former primary replicates late.
pub(super) fn missing_in_pulsar(run: &Run<'_>) -> Option<String> {
    let consumed = run.history.consumed_by_pulsar.as_ref()?;
    let is_owed = |one: &Message| one.session.is_some() && one.payload_bytes > 0 && one.publish.confirmed.is_some();
    let mut messages = run.history.messages.iter().enumerate();
    let (number, message) = messages.find(|(number, message)| is_owed(message) && !consumed.contains(number))?;
    Some(format!("the Pulsar consumer lacks MQTT message {number}: {message:?}"))
}

/// Whether the first copy of one message is certainly before that of another in the topic `mqtt`.
fn precedes(run: &Run<'_>, earlier: usize, later: usize) -> bool {
    let first = &run.history.messages[earlier];
    let second = &run.history.messages[later];
    if earlier >= later || (run.history.is_partitioned && first.topic != second.topic) {
        return false;
    }
    let (Some(stored), Some(next)) = (run.durable(&first.publish), run.durable(&second.publish)) else { return false };
    let has_same_publisher = first.session.is_some() && first.session == second.session;
    // A client that misses a refusal repeats the message, after the server has accepted later ones.
    let may_be_refused = run.history.limits_memory && first.publish.was_repeated;
    stored.region == next.region && ((has_same_publisher && !may_be_refused) || stored.at <= second.publish.sent)
}

/// No message overtakes one that the session must get. This also finds losses in sessions that have ended.
pub(super) fn check_order(run: &Run<'_>) -> Vec<String> {
    let mut found = Vec::new();
    for subscription in run.history.subscriptions.iter().filter(|subscription| !subscription.is_shared) {
        let session = subscription.session;
        for (number, message) in run.owed(subscription) {
            let first = run.first_delivery(session, number);
            let before = &run.history.deliveries[..first.unwrap_or(run.history.deliveries.len())];
            let overtakes =
                |one: &&Delivery| one.session == session && !one.retain && precedes(run, number, one.message);
            if let Some(Delivery { message: later, at, .. }) = before.iter().find(overtakes) {
                let client = run.client_id(session);
                let relation = if first.is_some() { "before" } else { "without" };
                found.push(format!("{client} got MQTT message {later} at {at:?}, {relation} {number}: {message:?}"));
            }
        }
    }
    found
}

pub(super) fn check_exactly_once(run: &Run<'_>) -> Vec<String> {
    let history = run.history;
    // A shared group counts as its first member.
    let receivers: BTreeMap<usize, usize> =
        history.subscriptions.iter().map(|one| (one.session, run.members(one)[0])).collect();
    let mut seen = BTreeMap::new();
    let mut found = Vec::new();
    // Each SUBSCRIBE sends the retained messages again.
    for delivery in history.deliveries.iter().filter(|delivery| delivery.qos == 2 && !delivery.retain) {
        let message = &history.messages[delivery.message];
        if let Some(earlier) = seen.insert((receivers.get(&delivery.session), delivery.message), delivery)
            && message.session.is_some_and(|publisher| history.sessions[publisher].is_persistent)
            && !may_repeat(run, message, delivery)
        {
            let client = run.client_id(delivery.session);
            let number = delivery.message;
            found.push(format!(
                "{client} got QoS 2 message {number} at {:?} and at {:?}: {message:?}",
                earlier.at, delivery.at
            ));
        }
    }
    found
}

/// A failover may repeat a QoS 2 message, and so may a switchover while it is in flight.
fn may_repeat(run: &Run<'_>, message: &Message, repetition: &Delivery) -> bool {
    let sent = message.publish.sent.step;
    let completed = message.completed.unwrap_or(repetition.at).step;
    // Known fault: a switchover does not wait for a service that cannot acknowledge what it has routed.
    let may_lack_acks =
        run.operations.move_between(sent, repetition.at.step) && run.accepts_known_faults(repetition.at.step);
    may_lack_acks
        || run.operations.failover_between(sent, repetition.at.step)
        || run.operations.move_between(sent, completed)
}
