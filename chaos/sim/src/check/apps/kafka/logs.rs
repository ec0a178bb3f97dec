//! The records of partitions, and their offsets.

use super::evidence::{Evidence, durable_records};
use crate::history::apps::kafka::OffsetQuery;
use std::collections::{BTreeMap, BTreeSet};

/// Every durable record is in the final log. For a transaction, this is its atomicity.
pub(super) fn check_durability(evidence: &Evidence<'_>) -> Vec<String> {
    let mut found = Vec::new();
    for read in &evidence.history.final_reads {
        let stored: BTreeSet<_> = read.records.values().copied().collect();
        for number in durable_records(evidence.history, read.trip.sent).difference(&stored) {
            let record = &evidence.history.records[*number];
            if record.partition == read.partition {
                found.push(format!("region {} lacks record {number}: {record:?}", read.trip.region));
            }
        }
    }
    found
}

/// An idempotent producer's record is stored once. After a failover, each region that received it may have stored it.
pub(super) fn check_idempotence(evidence: &Evidence<'_>) -> Vec<String> {
    let mut found = Vec::new();
    for log in evidence.logs.values() {
        let mut offsets = BTreeMap::<_, Vec<_>>::new();
        log.iter().for_each(|(offset, number)| offsets.entry(*number).or_default().push(offset));
        for (number, offsets) in offsets {
            let record = &evidence.history.records[number];
            let copies_max = if evidence.may_lose() { record.sent_to.len() } else { 1 };
            if record.producer_id.is_some() && offsets.len() > copies_max && !evidence.may_be_copied(record) {
                found.push(format!("record {number} is at the offsets {offsets:?}: {record:?}"));
            }
        }
    }
    found
}

/// An idempotent producer's records keep their order. After a failover, this holds among those that one region accepted.
pub(super) fn check_order(evidence: &Evidence<'_>) -> Vec<String> {
    let mut found = Vec::new();
    for (&(log_id, _), log) in &evidence.logs {
        let mut latest = BTreeMap::new();
        let mut seen = BTreeSet::new();
        for (offset, &number) in log {
            let record = &evidence.history.records[number];
            if !seen.insert(number) && evidence.may_be_copied(record) {
                continue;
            }
            let origins: BTreeSet<_> = record.sent_to.iter().map(|region| evidence.log_id(*region)).collect();
            let Some(producer) = record.producer_id.filter(|_| origins.len() == 1) else { continue };
            let previous = latest.entry((producer, origins)).or_insert(number);
            *previous = number.max(*previous);
            let may_be_copy = || evidence.may_be_copied(record) && evidence.may_precede_unread(record, log_id, *offset);
            if *previous > number && !may_be_copy() {
                found.push(format!("record {number} at offset {offset} follows record {previous}: {record:?}"));
            }
        }
    }
    found
}

/// All acknowledgements and fetches agree on the record at an offset.
pub(super) fn check_stable_offsets(evidence: &Evidence<'_>) -> Vec<String> {
    let mut first = BTreeMap::new();
    let conflicts = evidence.observations.iter().filter_map(|seen| {
        let partition = &evidence.history.records[seen.record].partition;
        let log_id = if evidence.history.has_copies { 0 } else { evidence.log_id(seen.region) };
        let other = *first.entry((log_id, partition, seen.offset)).or_insert(seen.record);
        (other != seen.record).then(|| format!("{partition:?} has record {other} at the offset of {seen:?}"))
    });
    conflicts.collect()
}

/// A fetch returns every record between the requested offset and the next one.
pub(super) fn check_complete_fetches(evidence: &Evidence<'_>) -> Vec<String> {
    let history = evidence.history;
    let gaps = history.fetches.iter().chain(&history.uncommitted_fetches).filter_map(|fetch| {
        let mut stored = evidence.log(fetch.trip.region, &fetch.partition).range(fetch.offsets.clone());
        let (offset, number) = stored.find(|&(&offset, &number)| {
            !fetch.records.contains_key(&offset) && !evidence.is_in_revived_tail(offset, number, fetch)
        })?;
        Some(format!("record {number} at offset {offset} is missing from {fetch:?}"))
    });
    gaps.collect()
}

/// A consumer reaches the end offset that ListOffsets gave it. Some applications see no control records, so a partition that was only
/// compacted ends with a record.
pub(super) fn check_ends_reached(evidence: &Evidence<'_>) -> Vec<String> {
    let reads = evidence.history.bounded_reads.iter();
    let short = reads.filter(|read| read.position < read.end || read.has_needless_marker);
    short.map(|read| format!("a consumer has not got the record before its end offset: {read:?}")).collect()
}

/// ListOffsets takes every record into account that was fetched before.
pub(super) fn check_listed_offsets(evidence: &Evidence<'_>) -> Vec<String> {
    let history = evidence.history;
    let wrong = history.listed_offsets.iter().filter_map(|listed| {
        let earlier = history.fetches.iter().filter(|fetch| evidence.is_ordered(fetch.trip, listed.trip));
        let mut records = earlier.filter(|fetch| fetch.partition == listed.partition).flat_map(|fetch| &fetch.records);
        let (offset, number) = records.find(|&(&offset, &number)| match listed.query {
            _ if evidence.is_cut(&listed.partition, offset) => false,
            OffsetQuery::Earliest => offset < listed.offset,
            OffsetQuery::Latest => offset >= listed.offset,
            OffsetQuery::Time(time) if history.records[number].timestamp < time => offset == listed.offset,
            OffsetQuery::Time(_) => !(0..=offset).contains(&listed.offset),
        })?;
        Some(format!("record {number} at offset {offset} contradicts {listed:?}"))
    });
    wrong.collect()
}
