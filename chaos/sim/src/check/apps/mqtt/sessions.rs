//! Sessions last exactly as long as they should and have one connection, and wills are published exactly when they are due.

use super::run::Run;
use crate::history::apps::mqtt::{Connection, NEVER, WillOutcome, matches};
use crate::queue::{MS, SECOND, Time};

/// A service that was replaced may respond for 0.4 s (ADR 0040), on a clock that may run at half the rate.
const LEASE: Time = 800 * MS;

/// Each connection, with the earlier ones of its client id.
fn with_predecessors<'a>(run: &Run<'a>) -> impl Iterator<Item = (&'a Connection, Vec<&'a Connection>)> {
    let all = &run.history.connections;
    all.iter().enumerate().map(move |(index, connection)| {
        (connection, all[..index].iter().filter(|earlier| earlier.client_id == connection.client_id).collect())
    })
}

pub(super) fn check_session_present(run: &Run<'_>) -> Vec<String> {
    with_predecessors(run)
        .filter(|(connection, earlier)| {
            expected_presence(run, connection, earlier) == Some(!connection.session_present)
        })
        .map(|(connection, _)| format!("Session Present is wrong in {connection:?}"))
        .collect()
}

/// `None` if both values are possible.
fn expected_presence(run: &Run<'_>, connection: &Connection, earlier: &[&Connection]) -> Option<bool> {
    let accepted = connection.connect.confirmed?.at;
    if connection.clean_start {
        return Some(false);
    }
    let Some(previous) = earlier.last() else { return Some(false) };
    run.durable(&connection.connect)?;
    if previous.is_session_gone && !run.operations.failover_between(previous.connect.sent.step, accepted.step) {
        return Some(false);
    }
    let keeps_session = |one: &&Connection| {
        let is_in_time = || accepted.time + MS < one.alive_at.time + Time::from(one.expiry_s) * SECOND;
        !one.clean_start && !one.is_deleted && (one.expiry_s == NEVER || (run.history.has_true_clocks && is_in_time()))
    };
    let was_stored = earlier.iter().any(|one| run.durable(&one.connect).is_some());
    (was_stored && earlier.iter().all(keeps_session)).then_some(true)
}

pub(super) fn check_takeovers(run: &Run<'_>) -> Vec<String> {
    let survivor = |(new, earlier): (&Connection, Vec<&Connection>)| {
        let accepted = new.connect.confirmed?.at;
        let old =
            earlier.into_iter().find(|old| old.region == new.region && old.alive_at.time > accepted.time + LEASE)?;
        Some(format!("an MQTT connection was still served after its takeover at {accepted:?}: {old:?}"))
    };
    with_predecessors(run).filter_map(survivor).collect()
}

/// No will is published while its connection is open, before its delay, or after it was cancelled.
pub(super) fn check_wills(run: &Run<'_>) -> Vec<String> {
    let history = run.history;
    let wrong = history.wills.iter().filter_map(|will| {
        let connection = &history.connections[will.connection];
        let at = history.deliveries.iter().find(|delivery| delivery.message == will.message)?.at;
        let delay_s = if history.has_true_clocks { will.delay_s.min(connection.expiry_s) } else { 0 };
        let is_early = at.time + MS < connection.alive_at.time + Time::from(delay_s) * SECOND;
        // A new primary cannot know what the client did at the old one.
        let is_wrong = (is_early || will.outcome == WillOutcome::Cancelled)
            && !run.operations.failover_between(connection.connect.sent.step, at.step);
        is_wrong.then(|| format!("a will that was not due arrived at {at:?}: {will:?} of {connection:?}"))
    });
    wrong.collect()
}

pub(super) fn missing_will(run: &Run<'_>) -> Option<String> {
    let history = run.history;
    history.wills.iter().filter(|will| will.outcome == WillOutcome::Due).find_map(|will| {
        let message = &history.messages[will.message];
        let connection = &history.connections[will.connection];
        // The old primary may have published it among the messages that a failover loses.
        if run.operations.failover_between(connection.connect.sent.step, u64::MAX) {
            return None;
        }
        let subscription = history.subscriptions.iter().find(|one| {
            let is_lasting = one.unsubscribe.is_none() && !history.sessions[one.session].has_ended;
            is_lasting
                && one.qos > 0
                && matches(&one.filter, &message.topic)
                && run.is_durable_by(&one.subscribe, message.publish.sent)
                && run.first_delivery(one.session, will.message).is_none()
        })?;
        Some(format!("{} lacks {will:?} of {connection:?}", run.client_id(subscription.session)))
    })
}
