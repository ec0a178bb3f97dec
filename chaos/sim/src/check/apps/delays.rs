//! Checks of delayed delivery.
//!
//! A confirmed change applies at once in the region that made it. Other regions may deliver a near message before they learn of
//! the change, but not a far-off one.
//!
//! **Invariants** checked
//! - D1  no message is first delivered before its time by the sender's clock, and a cancelled one never.
//! - D2  every message that is due is delivered, whatever else is still waiting.
//! - D3  in a run without faults, a message is late by no more than a bound.
//! - D4  a request to change a far-off message is not refused.
//! - D5  each region lists the far-off messages with their current times, and no cancelled one.

use super::deliveries::first_deliveries;
use crate::history::apps::{AppHistory, ChangeResult, FAR_OFF_MS, MessageNumber, Published};
use crate::history::{AUDIT, SubKey};
use std::collections::BTreeMap;

/// The due time of a cancelled message.
const NEVER: u64 = u64::MAX;

fn is_far_off(message: &Published, due_ms: u64) -> bool {
    due_ms >= message.publish_time_ms + FAR_OFF_MS / 2
}

/// The earliest and the latest due time that a region may have for a message in this step.
fn due_times(history: &AppHistory, number: MessageNumber, region: usize, step: u64) -> (u64, u64) {
    let message = &history.messages[number];
    let original = message.deliver_at_ms.unwrap_or(0);
    // An HTTP request reaches its node in the step in which it is sent.
    let change = history.changes.iter().find(|change| change.message == number && change.request_step <= step);
    let Some(change) = change else { return (original, original) };
    let new = change.deliver_at_ms.unwrap_or(NEVER);
    match change.result {
        ChangeResult::Refused => (original, original),
        ChangeResult::Confirmed { step: confirmed }
            if confirmed < step
                && (change.region == region && !change.precedes_failover || is_far_off(message, original)) =>
        {
            (new, new)
        }
        _ => (original.min(new), original.max(new)),
    }
}

pub(super) fn check_times(history: &AppHistory) -> Vec<String> {
    let first = first_deliveries(history);
    let wrong = first.values().filter(|one| history.delaying.contains(&one.sub)).filter_map(|one| {
        let (earliest, latest) = due_times(history, one.message, one.sub.region, one.step);
        let change = history.changes.iter().find(|change| change.message == one.message);
        if one.wall_ms < earliest {
            return Some(format!("D1: {one:?} was due at {earliest}; change: {change:?}"));
        }
        let is_on_schedule = change.is_none() && !is_far_off(&history.messages[one.message], latest);
        let late_ms_max = history.late_ms_max.filter(|_| is_on_schedule)?;
        let arrived_ms = first.get(&(one.message, &SubKey { name: AUDIT.to_owned(), ..one.sub.clone() }))?.wall_ms;
        let late_ms = one.wall_ms.saturating_sub(latest.max(arrived_ms));
        (late_ms > late_ms_max).then(|| format!("D3: {one:?} is {late_ms} ms late"))
    });
    wrong.chain(missing_due_message(history, NEVER - 1).filter(|_| history.is_finished)).collect()
}

/// A message that is certainly due by this time, and has not been delivered.
pub(crate) fn missing_due_message(history: &AppHistory, due_by_ms: u64) -> Option<String> {
    let first = first_deliveries(history);
    history.delaying.iter().find_map(|sub| {
        let (number, message) = history.of_topic(&sub.topic).find(|(number, message)| {
            history.is_visible(message)
                && !first.contains_key(&(*number, sub))
                && due_times(history, *number, sub.region, u64::MAX).1 <= due_by_ms
        })?;
        let change = history.changes.iter().find(|change| change.message == number);
        Some(format!("D2: {sub:?} lacks message {number}: {message:?}; change: {change:?}"))
    })
}

pub(super) fn check_refusals(history: &AppHistory) -> Vec<String> {
    let refused = history.changes.iter().filter(|change| {
        let message = &history.messages[change.message];
        change.result == ChangeResult::Refused && is_far_off(message, message.deliver_at_ms.unwrap_or(0))
    });
    refused.map(|change| format!("D4: {change:?}")).collect()
}

/// Compares a region's list (message id → due time) with the history. `audit` has received every message in that region.
pub(crate) fn wrongly_listed(history: &AppHistory, audit: &SubKey, listed: &BTreeMap<String, u64>) -> Option<String> {
    // A late message is listed under its last position.
    let last: BTreeMap<_, _> =
        history.received.iter().filter(|one| one.sub == *audit).map(|one| (one.message, one)).collect();
    last.values().find_map(|one| {
        let (earliest, latest) = due_times(history, one.message, audit.region, u64::MAX);
        let id = format!("{}:{}", one.position.ledger.0, one.position.entry.0);
        let shown = listed.get(&id).copied().unwrap_or(NEVER);
        let is_wrong = is_far_off(&history.messages[one.message], earliest) && shown != earliest && shown != latest;
        is_wrong.then(|| format!("D5: {one:?} is listed with {:?} instead of {earliest}", listed.get(&id)))
    })
}
