//! Checks of transactions. That a committed one is delivered whole is M1 of `deliveries`.
//!
//! **Invariants** checked
//! - T1  no consumer in any region gets a message of a transaction before its commit is requested, or of one that is aborted.
//! - T2  all responses to END_TXN of one transaction imply the same outcome, and a commit only if one was requested.
//! - T3  a region gives out each transaction id once.
//! - T4  exactly one committed transaction consumes each visible input message.
//! - T5  the last message id names no entry, or one that consumers could get at that moment.
//! - T6  the last message id is not before a message that the subscription had already got, unless its ledger may have been freed.
//! - T7  with exact copies, the final log has the results of an input at most as often as it has that input, whatever a failover has cut off.

use crate::history::apps::{AppHistory, FINAL_READER, LastId, MessageNumber, Outcome, Received, TxnNumber};
use std::collections::{BTreeMap, BTreeSet};

/// Why consumers must not see a message in this step.
pub(super) fn why_hidden(history: &AppHistory, message: MessageNumber, step: u64) -> Option<String> {
    let number = history.messages[message].txn?;
    let txn = &history.txns[number];
    let is_hidden = txn.outcome() == Some(Outcome::Aborted) || txn.commit_step.is_none_or(|commit| step < commit);
    is_hidden.then(|| format!("it belongs to transaction {number}: {txn:?}"))
}

pub(super) fn check_isolation(history: &AppHistory) -> Vec<String> {
    let exposed = history.received.iter().filter_map(|one| Some((one, why_hidden(history, one.message, one.step)?)));
    exposed.map(|(one, reason)| format!("T1: {one:?}, but {reason}")).collect()
}

pub(super) fn check_outcomes(history: &AppHistory) -> Vec<String> {
    let mut found = Vec::new();
    let mut ids = BTreeSet::new();
    for (number, txn) in history.txns.iter().enumerate() {
        if txn.reports.iter().any(|report| Some(report.outcome) != txn.outcome()) {
            found.push(format!("T2: contradictory outcomes of transaction {number}: {txn:?}"));
        }
        if !ids.insert((txn.region, txn.id)) {
            found.push(format!("T3: transaction {number} has the id of an earlier one: {txn:?}"));
        }
    }
    found
}

/// The committed transactions that consumed each message.
fn consumers(history: &AppHistory) -> BTreeMap<MessageNumber, Vec<TxnNumber>> {
    let mut consumers: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (number, txn) in history.txns.iter().enumerate().filter(|(_, txn)| txn.outcome() == Some(Outcome::Committed)) {
        txn.consumed.iter().for_each(|message| consumers.entry(*message).or_default().push(number));
    }
    consumers
}

pub(crate) fn unconsumed_input(history: &AppHistory) -> Option<String> {
    let input = history.input.as_ref()?;
    let consumers = consumers(history);
    let mut visible = history.of_topic(&input.topic).filter(|(_, message)| history.is_visible(message));
    // A client cannot learn the outcome of a commit whose response a move has lost.
    let in_doubt = history.txns.iter().filter(|txn| history.has_one_log && txn.outcome().is_none());
    let maybe_consumed: BTreeSet<_> = in_doubt.flat_map(|txn| &txn.consumed).collect();
    let (number, message) =
        visible.find(|(number, _)| !consumers.contains_key(number) && !maybe_consumed.contains(number))?;
    Some(format!("T4: no committed transaction has consumed message {number}: {message:?}"))
}

pub(super) fn check_exactly_once(history: &AppHistory) -> Vec<String> {
    let is_current = |txn: &&TxnNumber| !history.txns[**txn].is_superseded;
    let repeated = consumers(history).into_iter().filter(|(_, txns)| txns.iter().filter(is_current).count() > 1);
    let repeated = repeated.map(|(message, txns)| format!("T4: transactions {txns:?} all consumed message {message}"));
    repeated.chain(unconsumed_input(history).filter(|_| history.is_finished)).collect()
}

pub(super) fn check_final_results(history: &AppHistory) -> Vec<String> {
    let mut positions: BTreeMap<MessageNumber, BTreeSet<_>> = BTreeMap::new();
    for one in history.received.iter().filter(|one| one.sub.name == FINAL_READER && history.complete.contains(&one.sub))
    {
        positions.entry(one.message).or_default().insert(one.position);
    }
    let stored: BTreeSet<TxnNumber> = positions.keys().filter_map(|number| history.messages[*number].txn).collect();
    let doubled = positions.iter().filter(|_| history.has_one_log && history.is_finished).filter_map(|(input, at)| {
        let results: Vec<_> = stored.iter().filter(|txn| history.txns[**txn].consumed.contains(input)).collect();
        (results.len() > at.len()).then(|| format!("T7: message {input} at {at:?} has the results of {results:?}"))
    });
    doubled.collect()
}

/// A ledger that every subscription has acknowledged is freed, even if an earlier one stays (`managed::freeing`).
fn may_be_freed(history: &AppHistory, later: &Received, last: &LastId) -> bool {
    let earlier = history.received.iter().filter(|one| one.sub.topic == last.sub.topic && one.step < last.step);
    let subscriptions: BTreeSet<_> = earlier.clone().map(|one| &one.sub.name).collect();
    let receivers: BTreeSet<_> = earlier.filter(|one| one.message == later.message).map(|one| &one.sub.name).collect();
    last.is_acknowledged && later.position.ledger > last.position.ledger && receivers == subscriptions
}

pub(super) fn check_last_ids(history: &AppHistory) -> Vec<String> {
    let wrong = |last: &LastId| {
        let mut own = history.received.iter().filter(|one| one.sub == last.sub);
        let mut later = own.clone().filter(|one| one.position > last.position && one.step < last.request_step);
        if let Some(later) = later.find(|one| !may_be_freed(history, one, last)) {
            return Some(format!("T6: {last:?} is before {later:?}"));
        }
        let reason = match own.find(|one| one.position == last.position) {
            Some(named) => why_hidden(history, named.message, last.step)?,
            None if history.is_finished => "the subscription never got that entry".to_owned(),
            None => return None,
        };
        Some(format!("T5: {last:?}, but {reason}"))
    };
    history.last_ids.iter().filter(|last| last.position.entry.0 >= 0).filter_map(wrong).collect()
}
