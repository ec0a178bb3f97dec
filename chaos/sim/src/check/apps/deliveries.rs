//! Checks of deliveries that apply to every workload.
//!
//! **Invariants** checked
//! - M1  a subscription in any region gets every visible message of its topic. For transactions this is half of atomicity.
//! - M2  a message has one position in a region, and it is the one in its receipt. A copy that was given up as lost does not count.
//! - M3  an ordered subscription first gets the messages of a producer in the order in which they were published to
//!   each region.
//! - M4  the last message id is not before an ordinary message that had its receipt when the id was requested.
//! - M5  if the standbys are exact copies, a position names one entry in all receipts and deliveries, through all moves.

use crate::history::SubKey;
use crate::history::apps::{AppHistory, MessageNumber, Received};
use std::collections::BTreeMap;

/// The first delivery of each message to each subscription.
pub(super) fn first_deliveries(history: &AppHistory) -> BTreeMap<(MessageNumber, &SubKey), &Received> {
    history.received.iter().rev().map(|one| ((one.message, &one.sub), one)).collect()
}

pub(crate) fn missing_delivery(history: &AppHistory) -> Option<String> {
    let first = first_deliveries(history);
    history.complete.iter().find_map(|sub| {
        let mut visible = history.of_topic(&sub.topic).filter(|(_, message)| history.is_visible(message));
        let (number, message) = visible.find(|(number, _)| !first.contains_key(&(*number, sub)))?;
        Some(format!("M1: {sub:?} lacks message {number}: {message:?}"))
    })
}

pub(super) fn check_positions(history: &AppHistory) -> Vec<String> {
    let receipts = history.messages.iter().enumerate();
    let mut positions: BTreeMap<_, _> = receipts
        .filter_map(|(number, sent)| Some(((number, sent.region, &sent.topic), sent.receipt?.position?)))
        .collect();
    // A consumer can get a message whose receipt never arrives. If that copy is lost, the producer's retry stores it again.
    let is_lost = |at| history.salvaged.as_ref().is_some_and(|salvaged| salvaged.is_declared(at));
    let is_checked = |one: &&Received| !history.messages[one.message].may_repeat && !is_lost(one.position);
    let moved = history.received.iter().filter(is_checked).filter_map(|one| {
        let known = *positions.entry((one.message, one.sub.region, &one.sub.topic)).or_insert(one.position);
        (known != one.position).then(|| format!("M2: a message is also at {known}: {one:?}"))
    });
    moved.collect()
}

pub(super) fn check_one_log(history: &AppHistory) -> Vec<String> {
    let receipts =
        history.messages.iter().enumerate().filter_map(|(number, sent)| Some((number, sent.receipt?.position?)));
    let deliveries = history.received.iter().map(|one| (one.message, one.position));
    let mut first = BTreeMap::new();
    let reused = receipts.chain(deliveries).filter(|_| history.has_one_log).filter_map(|(number, at)| {
        let sent = &history.messages[number];
        let other = *first.entry((&sent.topic, at)).or_insert(sent.first_of_entry);
        (other != sent.first_of_entry).then(|| format!("M5: {at} has the messages {other} and {number}: {sent:?}"))
    });
    reused.collect()
}

pub(super) fn check_order(history: &AppHistory) -> Vec<String> {
    let first = first_deliveries(history);
    let is_first = |one: &&Received| std::ptr::eq(first[&(one.message, &one.sub)], *one);
    let mut newest = BTreeMap::new();
    let ordered = history.received.iter().filter(|one| history.ordered.contains(&one.sub)).filter(is_first);
    let overtaken = ordered.filter_map(|one| {
        let sent = Some(&history.messages[one.message]).filter(|sent| !sent.may_repeat)?;
        let before = newest.insert((&one.sub, &sent.producer, sent.region), one.message)?;
        (before > one.message).then(|| format!("M3: message {before} came before {one:?}"))
    });
    overtaken.collect()
}

pub(super) fn check_last_ids(history: &AppHistory) -> Vec<String> {
    // An open transaction holds later messages back.
    let stale = history.last_ids.iter().filter(|_| history.txns.is_empty()).filter_map(|last| {
        let own = history.of_topic(&last.sub.topic).filter(|(_, sent)| sent.region == last.sub.region);
        let mut receipts = own.filter_map(|(_, sent)| sent.receipt);
        let newer =
            receipts.find(|receipt| receipt.step < last.request_step && receipt.position > Some(last.position))?;
        Some(format!("M4: {last:?} is before {newer:?}"))
    });
    stale.collect()
}
