//! Checks the history of the HTTP and WebSocket clients against `docs/reference/http-api.md`.

#[cfg(test)]
mod tests;

use crate::check::{Violation, ViolationKind};
use crate::history::apps::http::{Delivery, HttpHistory, Message, Place, Read, Source};
use crate::history::operations::Operations;
use base::LedgerId;
use std::collections::{BTreeMap, BTreeSet};

pub(super) fn check(history: &HttpHistory, operations: &Operations, found: &mut Vec<Violation>) {
    let findings = [
        (ViolationKind::Position, ambiguous_place(history)),
        (ViolationKind::Duplicate, extra_copy(history, operations)),
        (ViolationKind::Lost, lost_message(history, operations)),
        (ViolationKind::Lost, unprocessed_message(history, operations)),
        (ViolationKind::Order, reordered_message(history, operations)),
        (ViolationKind::DeliveryOrder, history.reads.iter().find_map(|read| wrong_read(history, read))),
        (ViolationKind::AckForgotten, history.reads.iter().find_map(|read| forgotten_ack(history, operations, read))),
    ];
    found
        .extend(findings.into_iter().filter_map(|(kind, text)| Some(Violation::new(kind, format!("HTTP: {}", text?)))));
}

/// Every statement of a server about where a message is.
fn sightings(history: &HttpHistory) -> impl Iterator<Item = Delivery> {
    let receipts = history
        .messages
        .iter()
        .enumerate()
        .filter_map(|(message, sent)| Some(Delivery { message, place: sent.place? }));
    let logged = history.log.iter().flatten().map(|(&place, &message)| Delivery { message, place });
    history.reads.iter().flat_map(|read| &read.deliveries).copied().chain(receipts).chain(logged)
}

fn ambiguous_place(history: &HttpHistory) -> Option<String> {
    let mut known = BTreeMap::new();
    sightings(history).find_map(|Delivery { message, place }| {
        let other = known.insert(place, message).filter(|other| *other != message)?;
        Some(format!("{place:?} has the messages {other} and {message}"))
    })
}

/// Each attempt stores at most one copy, and with deduplication all attempts in one region do. A late message has another place in a later tenure.
fn extra_copy(history: &HttpHistory, operations: &Operations) -> Option<String> {
    let mut copies: BTreeMap<_, BTreeSet<Place>> = BTreeMap::new();
    sightings(history).find_map(|Delivery { message, place }| {
        let sent = &history.messages[message];
        let tenure = LedgerId(place.ledger.cast_unsigned()).tenure();
        let tenure = operations.may_cut_between(sent.step, u64::MAX).then_some(tenure);
        let places = copies.entry((message, place.region, tenure)).or_default();
        places.insert(place);
        let allowed =
            if sent.is_deduplicated { BTreeSet::from_iter(&sent.attempts).len() } else { sent.attempts.len() };
        (places.len() > allowed).then(|| format!("message {message}, {sent:?}, is stored at {places:?}"))
    })
}

fn first_confirmed_outside(history: &HttpHistory, operations: &Operations, present: &BTreeSet<usize>) -> Option<usize> {
    // A late message is held if its producer has used its sequence id again in the next primary (ADR 0065, section 6).
    let may_be_held = |sent: &Message| sent.continues_sequence && operations.may_cut_between(sent.step, u64::MAX);
    let mut messages = history.messages.iter().enumerate();
    messages.find_map(|(number, sent)| {
        (sent.is_confirmed && !present.contains(&number) && !may_be_held(sent)).then_some(number)
    })
}

fn lost_message(history: &HttpHistory, operations: &Operations) -> Option<String> {
    let lost = first_confirmed_outside(history, operations, &history.log.as_ref()?.values().copied().collect())?;
    Some(format!("message {lost}, {:?}, is not in the topic", history.messages[lost]))
}

/// The log is read when no subscription has a backlog.
fn unprocessed_message(history: &HttpHistory, operations: &Operations) -> Option<String> {
    history.log.as_ref()?;
    history.processed.iter().find_map(|(subscription, processed)| {
        Some(format!(
            "subscription {subscription} skipped message {}",
            first_confirmed_outside(history, operations, processed)?
        ))
    })
}

/// A key has one partition. Its messages from one producer in one region stay in order, unless they were sent again without deduplication.
fn reordered_message(history: &HttpHistory, operations: &Operations) -> Option<String> {
    let mut partitions = BTreeMap::new();
    let mut latest = BTreeMap::new();
    history.log.iter().flatten().find_map(|(place, &message)| {
        let sent = &history.messages[message];
        if *partitions.entry(&sent.key).or_insert(place.partition) != place.partition {
            return Some(format!("key {} is in two partitions", sent.key));
        }
        let (region, retries) = sent.attempts.split_first()?;
        if !retries.iter().all(|other| sent.is_deduplicated && other == region) {
            return None;
        }
        let before = latest.insert((sent.producer, &sent.key, region), message).filter(|before| *before > message)?;
        // A late message follows those that the next primary has stored meanwhile.
        if operations.may_cut_between(sent.step, history.messages[before].step) {
            return None;
        }
        Some(format!("message {message} is stored after message {before} of the same producer and key"))
    })
}

/// A reader gets each partition in order and without gaps, from where it asked to start.
fn wrong_read(history: &HttpHistory, read: &Read) -> Option<String> {
    let mut latest: BTreeMap<i64, Place> = match read.source {
        Source::Subscription(_) => return None,
        Source::After(place) => BTreeMap::from([(place.partition, place)]),
        Source::Earliest | Source::Latest => BTreeMap::new(),
    };
    let reader = format!("the reader from {:?} of step {}", read.source, read.accept_step);
    read.deliveries.iter().find_map(|&Delivery { place, .. }| {
        let before = latest.insert(place.partition, place);
        if before >= Some(place) {
            return Some(format!("{reader} got {place:?} after {before:?}"));
        }
        let from =
            before.map_or(Place { ledger: 0, entry: 0, ..place }, |last| Place { entry: last.entry + 1, ..last });
        let may_skip = |message: usize| {
            read.source == Source::Latest && before.is_none() && history.messages[message].step <= read.accept_step
        };
        let (skipped, _) = history.log.as_ref()?.range(from..place).find(|(_, message)| !may_skip(**message))?;
        Some(format!("{reader} skipped {skipped:?}"))
    })
}

fn forgotten_ack(history: &HttpHistory, operations: &Operations, read: &Read) -> Option<String> {
    let Source::Subscription(subscription) = read.source else { return None };
    read.deliveries.iter().find_map(|delivery| {
        let acked =
            history.confirmed_acks.get(&(subscription, delivery.place)).filter(|step| **step < read.request_step)?;
        // An exact copy that becomes the primary again has replaced its own progress by the other region's.
        if operations.has_copies && operations.failover_between(*acked, read.accept_step) {
            return None;
        }
        Some(format!(
            "{subscription} got {delivery:?} after step {}, but had acknowledged it by step {acked}",
            read.request_step
        ))
    })
}
