//! Each rule fails on a history that breaks it.

use super::check;
use crate::check::ViolationKind as Kind;
use crate::history::apps::http::{Delivery, HttpHistory, Message, Place, Read, Source};
use crate::history::operations::Operations;

fn at(entry: usize) -> Place {
    Place { ledger: 1, entry: entry as i64, ..Place::default() }
}

/// Three confirmed messages from the steps 0, 10 and 20, each sent twice with deduplication.
fn stored(log: &[usize]) -> HttpHistory {
    let message =
        |step| Message { step, is_deduplicated: true, attempts: vec![0, 0], is_confirmed: true, ..Message::default() };
    let log = log.iter().enumerate().map(|(entry, message)| (at(entry), *message)).collect();
    HttpHistory { messages: [0, 10, 20].map(message).into(), log: Some(log), ..HttpHistory::default() }
}

fn read(source: Source, messages: &[usize]) -> HttpHistory {
    let deliveries = messages.iter().map(|&message| Delivery { message, place: at(message) }).collect();
    HttpHistory { reads: vec![Read { source, request_step: 4, accept_step: 5, deliveries }], ..stored(&[0, 1, 2]) }
}

fn violations(history: &HttpHistory) -> Vec<Kind> {
    let mut found = Vec::new();
    check(history, &Operations::default(), &mut found);
    found.into_iter().map(|violation| violation.kind).collect()
}

#[test]
fn confirmed_messages_are_stored_once_and_in_order() {
    assert_eq!(violations(&stored(&[0, 1, 2])), []);
    assert_eq!(violations(&stored(&[0, 2])), [Kind::Lost]);
    assert_eq!(violations(&stored(&[0, 1, 1, 2])), [Kind::Duplicate]);
    assert_eq!(violations(&stored(&[0, 2, 1])), [Kind::Order]);
}

#[test]
fn a_retry_without_deduplication_may_be_stored_again() {
    let mut history = stored(&[0, 1, 2, 1]);
    history.messages[1].is_deduplicated = false;
    assert_eq!(violations(&history), []);
}

#[test]
fn a_receipt_names_the_place_of_its_message() {
    let mut history = stored(&[0, 1, 2]);
    history.messages[0].place = Some(at(1));
    assert!(violations(&history).contains(&Kind::Position));
}

#[test]
fn a_reader_neither_skips_nor_repeats() {
    for (source, good, bad) in [
        (Source::Earliest, &[0, 1][..], &[0, 2][..]),
        (Source::Earliest, &[0], &[0, 0]),
        (Source::After(at(0)), &[1, 2], &[0, 1]),
        (Source::Latest, &[1, 2], &[2]),
    ] {
        assert_eq!(violations(&read(source.clone(), good)), []);
        assert_eq!(violations(&read(source, bad)), [Kind::DeliveryOrder]);
    }
}

#[test]
fn a_subscription_gets_every_message_until_it_is_acknowledged() {
    let mut history = read(Source::Subscription("s"), &[0]);
    history.confirmed_acks.insert(("s", at(0)), 6);
    assert_eq!(violations(&history), []);
    history.confirmed_acks.insert(("s", at(0)), 3);
    history.processed.insert("s", [0, 2].into());
    assert_eq!(violations(&history), [Kind::Lost, Kind::AckForgotten]);
}
