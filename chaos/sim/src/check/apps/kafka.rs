//! Checks of the Kafka clients' history.
//!
//! Within one region every rule holds at all times. Between regions, most hold only while these have the same log: with a primary
//! region, and without a failover.
//!
//! **Tests**  `kafka/tests.rs`: each rule fails on a history that breaks it.

mod errors;
mod evidence;
mod groups;
mod logs;
#[cfg(test)]
mod tests;
mod transactions;

pub(crate) use evidence::durable_records;

use crate::check::{PER_CHECK_MAX, Violation, ViolationKind};
use crate::history::apps::kafka::{Fetch, KafkaHistory, Record, RecordNumber};
use evidence::Evidence;

pub(super) fn check(history: &KafkaHistory, has_failover: bool, moves: Vec<(usize, u64)>, found: &mut Vec<Violation>) {
    type Check = fn(&Evidence<'_>) -> Vec<String>;
    let checks: [(ViolationKind, Check); _] = [
        (ViolationKind::FatalError, errors::check_retriable),
        (ViolationKind::Lost, logs::check_durability),
        (ViolationKind::Duplicate, logs::check_idempotence),
        (ViolationKind::Order, logs::check_order),
        (ViolationKind::Position, logs::check_stable_offsets),
        (ViolationKind::Position, logs::check_listed_offsets),
        (ViolationKind::DeliveryOrder, logs::check_complete_fetches),
        (ViolationKind::Liveness, logs::check_ends_reached),
        (ViolationKind::Isolation, transactions::check_isolation),
        (ViolationKind::Outcome, transactions::check_fencing),
        (ViolationKind::Duplicate, transactions::check_exactly_once),
        (ViolationKind::Isolation, transactions::check_takeover),
        (ViolationKind::Sharing, groups::check_single_owner),
        (ViolationKind::Fence, groups::check_members_rejoin),
        (ViolationKind::AckForgotten, groups::check_commits_kept),
        (ViolationKind::Position, groups::check_committed_values),
        (ViolationKind::Lost, groups::check_nothing_skipped),
        (ViolationKind::AckForgotten, groups::check_share_acknowledgements),
    ];
    let evidence = Evidence::new(history, has_failover, moves);
    for (kind, check) in checks {
        found.extend(check(&evidence).into_iter().take(PER_CHECK_MAX).map(|text| Violation::new(kind, text)));
    }
}

/// Whether a consumer has read past the record in a primary that lacked it, and it has stayed in place. ADR 0065 lists that limit.
fn was_passed_in_revived_tail(history: &KafkaHistory, number: RecordNumber) -> bool {
    let Record { partition, stored_at, .. } = &history.records[number];
    let Some((writer, offset)) = stored_at.filter(|_| !history.revived_tails.is_empty()) else { return false };
    let log = format!("{}-partition-{}", partition.topic, partition.index);
    let has_passed =
        |fetch: &Fetch| fetch.partition == *partition && fetch.trip.region != writer && fetch.offsets.end > offset;
    history.revived_tails.contains(&log) && history.fetches.iter().chain(&history.uncommitted_fetches).any(has_passed)
}

/// A durable record that an application has yet to process. The workload does not end while there is one.
pub(crate) fn unprocessed_record(history: &KafkaHistory) -> Option<String> {
    let durable = durable_records(history, u64::MAX);
    for &number in &durable {
        let record = &history.records[number];
        if was_passed_in_revived_tail(history, number) {
            continue;
        }
        let mut readers = history.readers.iter().filter(|(_, reader)| reader.topics.contains(&record.partition.topic));
        if let Some((name, _)) = readers.find(|(_, reader)| !reader.processed.contains_key(&number)) {
            return Some(format!("{name} has not processed record {number}: {record:?}"));
        }
        let needs_result = history.transformed_topic.as_ref() == Some(&record.partition.topic);
        if needs_result && !durable.iter().any(|result| history.records[*result].source == Some(number)) {
            return Some(format!("record {number} has no committed result: {record:?}"));
        }
    }
    None
}
