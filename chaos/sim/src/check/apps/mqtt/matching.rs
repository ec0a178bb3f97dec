//! A session gets only what its subscriptions match, with the QoS, retain flag and identifiers that they ask for.

use super::run::{Run, is_ordered};
use crate::history::apps::mqtt::{Delivery, Message, Subscription, matches};

pub(super) fn check_deliveries(run: &Run<'_>) -> Vec<String> {
    let describe = |delivery: &Delivery| {
        let message = &run.history.messages[delivery.message];
        let problem = find_problem(run, delivery, message)?;
        Some(format!("{} got an MQTT message {problem}: {delivery:?} of {message:?}", run.client_id(delivery.session)))
    };
    run.history.deliveries.iter().filter_map(describe).collect()
}

fn find_problem(run: &Run<'_>, delivery: &Delivery, message: &Message) -> Option<&'static str> {
    let own = || run.history.subscriptions.iter().filter(|one| one.session == delivery.session);
    let possible: Vec<&Subscription> = own().filter(|one| may_match(run, one, message, delivery)).collect();
    if possible.is_empty() {
        return Some("that none of its subscriptions matches");
    }
    if !possible.iter().any(|one| one.qos.min(message.qos) == delivery.qos) {
        return Some("with the wrong QoS");
    }
    if !delivery.subscription_ids.iter().all(|id| possible.iter().any(|one| one.id == Some(*id))) {
        return Some("with a wrong Subscription Identifier");
    }
    if delivery.retain {
        let is_wanted = possible.iter().any(|one| one.retain_as_published || !one.skips_retained);
        return (!message.retain || !is_wanted).then_some("with a wrong retain flag");
    }
    let is_ignored = |one: &Subscription| {
        delivery.qos < one.qos.min(message.qos)
            || one.id.is_some_and(|id| !delivery.subscription_ids.contains(&id))
            || (message.retain && one.retain_as_published)
    };
    let is_current = |one: &Subscription| one.unsubscribe.is_none_or(|request| delivery.at < request.sent);
    own()
        .any(|one| is_ignored(one) && is_current(one) && run.must_match(one, message))
        .then_some("without the options of a matching subscription")
}

fn may_match(run: &Run<'_>, subscription: &Subscription, message: &Message, delivery: &Delivery) -> bool {
    let Subscription { subscribe, unsubscribe, .. } = subscription;
    if delivery.at < subscribe.sent || !matches(&subscription.filter, &message.topic) {
        return false;
    }
    let sent = message.publish.sent;
    let had_ended = unsubscribe.is_some_and(|request| run.is_durable_by(&request, sent));
    let is_late = run.history.has_copies && run.durable(&message.publish).is_none();
    // A message names its session only while that has a subscription with No Local, and a failover may undo an UNSUBSCRIBE.
    let is_anonymous = is_late && unsubscribe.is_some_and(|request| request.sent <= sent);
    let is_own = message.session == Some(subscription.session) && !is_anonymous;
    let is_excluded = subscription.no_local && is_own && run.is_durable_by(subscribe, sent);
    // A change of the primary can route a message again.
    let began_later =
        message.publish.confirmed.filter(|_| !is_late).zip(subscribe.confirmed).is_some_and(|(stored, granted)| {
            stored.region == granted.region
                && stored.at <= subscribe.sent
                && is_ordered(subscribe)
                && !run.operations.move_between(sent.step, delivery.at.step)
        });
    let gets_earlier_messages = subscription.is_shared || (delivery.retain && !subscription.skips_retained);
    !had_ended && !is_excluded && (!began_later || gets_earlier_messages)
}
