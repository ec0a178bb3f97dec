//! Isolation, fencing and exactly-once processing.

use super::evidence::{Evidence, durable_records};
use crate::history::apps::kafka::{OffsetQuery, RoundTrip, TxnNumber};
use std::collections::{BTreeMap, BTreeSet};

/// No record or offset of a transaction is visible before its producer asks to commit it.
pub(super) fn check_isolation(evidence: &Evidence<'_>) -> Vec<String> {
    let history = evidence.history;
    let is_uncommitted = |txn: Option<usize>, step: u64| {
        txn.is_some_and(|txn| history.transactions[txn].commit_requested.is_none_or(|requested| requested > step))
    };
    let records = history.fetches.iter().filter_map(|fetch| {
        let mut numbers = fetch.records.values();
        let number = numbers.find(|number| is_uncommitted(history.records[**number].txn, fetch.trip.received))?;
        Some(format!("record {number} of an open or aborted transaction is in {fetch:?}"))
    });
    let offsets = history.fetched_offsets.iter().filter_map(|fetched| {
        let is_exposed = is_uncommitted(history.commits[fetched.commit?].txn, fetched.trip.received);
        is_exposed.then(|| format!("an open or aborted transaction has committed {fetched:?}"))
    });
    records.chain(offsets).collect()
}

/// A producer cannot commit once its successor is initialized.
pub(super) fn check_fencing(evidence: &Evidence<'_>) -> Vec<String> {
    let history = evidence.history;
    let unfenced = history.transactions.iter().filter(|txn| txn.is_committed).filter_map(|txn| {
        let successor = history.initializations.iter().find(|other| {
            other.transactional_id == txn.initialization.transactional_id
                && evidence.is_ordered(txn.initialization.trip, other.trip)
                && Some(other.trip.received) <= txn.commit_requested
        })?;
        Some(format!("{txn:?} was committed after {successor:?}"))
    });
    unfenced.collect()
}

/// An input has one result. Unless it is an exact copy, a region that returns after a failover may bring a second one.
pub(super) fn check_exactly_once(evidence: &Evidence<'_>) -> Vec<String> {
    if evidence.history.has_copies {
        return check_final_results(evidence);
    }
    if evidence.has_failover {
        return Vec::new();
    }
    let records = &evidence.history.records;
    let mut results = BTreeMap::new();
    let repeated = durable_records(evidence.history, u64::MAX).into_iter().filter_map(|result| {
        // Any other producer may have stored the input twice.
        let input = records[result].source.filter(|input| records[*input].producer_id.is_some())?;
        let first = results.insert(input, result)?;
        Some(format!("record {input} has the results {first} and {result}"))
    });
    repeated.collect()
}

/// The final log has as many results of an input as it has that input.
fn check_final_results(evidence: &Evidence<'_>) -> Vec<String> {
    let history = evidence.history;
    let mut counts = BTreeMap::<_, (usize, usize)>::new();
    for read in &history.final_reads {
        for &number in read.records.values() {
            if history.transformed_topic.as_ref() == Some(&read.partition.topic) {
                counts.entry(number).or_default().0 += 1;
            }
            if let Some(input) = history.records[number].source {
                counts.entry(input).or_default().1 += 1;
            }
        }
    }
    // The processor may have stopped before a second copy of its input.
    let wrong = counts.into_iter().filter(|(_, (inputs, results))| !(1..=*inputs).contains(results));
    wrong
        .map(|(input, (inputs, results))| format!("record {input} is stored {inputs} times, with {results} results"))
        .collect()
}

/// The transactions of which a new primary has shown a record or an offset while the former one was cut off.
fn shown_at_takeover(evidence: &Evidence<'_>) -> BTreeSet<TxnNumber> {
    let history = evidence.history;
    let Some(takeover) = history.takeover else { return BTreeSet::new() };
    let is_early = |trip: RoundTrip| trip.region == takeover.by && trip.received <= takeover.until;
    let fetched = history.fetches.iter().filter(|fetch| is_early(fetch.trip)).flat_map(|fetch| fetch.records.values());
    let offsets = history.fetched_offsets.iter().filter(|fetched| is_early(fetched.trip));
    let of_offsets = offsets.filter_map(|fetched| history.commits[fetched.commit?].txn);
    fetched.filter_map(|number| history.records[*number].txn).chain(of_offsets).collect()
}

/// Such a transaction is whole: none of its records is missing, or arrives late at another offset. And no two of them have the same input.
pub(super) fn check_takeover(evidence: &Evidence<'_>) -> Vec<String> {
    let history = evidence.history;
    let shown = shown_at_takeover(evidence);
    let Some(takeover) = history.takeover else { return Vec::new() };
    let is_within =
        |trip: RoundTrip| trip.region == takeover.by && takeover.from <= trip.sent && trip.received <= takeover.until;
    let listed = history.listed_offsets.iter().filter(|one| one.query == OffsetQuery::Latest && is_within(one.trip));
    let ends: BTreeMap<_, _> = listed.rev().map(|one| (&one.partition, one.offset)).collect();
    let mut found = Vec::new();
    let mut results = BTreeMap::new();
    for (number, record) in history.records.iter().enumerate() {
        let Some(txn) = record.txn.filter(|txn| shown.contains(txn)) else { continue };
        let first = evidence.log(takeover.by, &record.partition).iter().find(|(_, stored)| **stored == number);
        let was_absent = |offset: i64| ends.get(&record.partition).is_some_and(|end| *end <= offset);
        let elsewhere = record.stored_at.filter(|(region, _)| *region != takeover.by).map(|(_, offset)| offset);
        if elsewhere.is_some_and(|there| was_absent(there) || first.is_some_and(|(here, _)| *here != there)) {
            found.push(format!("transaction {txn} was shown without record {number} during {takeover:?}: {record:?}"));
        }
        // Any other producer may have stored the input twice.
        let is_unique =
            |input: &usize| history.records[*input].producer_id.is_some() && history.records[*input].sent_to.len() == 1;
        if let Some(other) = record.source.filter(is_unique).and_then(|input| results.insert(input, number)) {
            found.push(format!("the results {other} and {number} of one input were shown during {takeover:?}"));
        }
    }
    found
}
