//! Isolation, fencing and exactly-once processing.

use super::evidence::{Evidence, durable_records};
use std::collections::BTreeMap;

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

/// An input has one result. After a failover, processing is at-least-once.
pub(super) fn check_exactly_once(evidence: &Evidence<'_>) -> Vec<String> {
    if evidence.has_failover {
        return Vec::new();
    }
    let (records, mut results) = (&evidence.history.records, BTreeMap::new());
    let repeated = durable_records(evidence.history, u64::MAX).into_iter().filter_map(|result| {
        // Any other producer may have stored the input twice.
        let input = records[result].source.filter(|input| records[*input].producer_id.is_some())?;
        let first = results.insert(input, result)?;
        Some(format!("record {input} has the results {first} and {result}"))
    });
    repeated.collect()
}
