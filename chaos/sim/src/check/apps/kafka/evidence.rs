//! What the responses together reveal about the logs.

use crate::history::apps::kafka::{Fetch, KafkaHistory, Log, Partition, Record, RecordNumber, RoundTrip};
use std::collections::{BTreeMap, BTreeSet};

/// A response that showed a record at an offset.
#[derive(Clone, Copy, Debug)]
pub(super) struct Observation {
    pub(super) region: usize,
    pub(super) offset: i64,
    pub(super) record: RecordNumber,
}

pub(super) struct Evidence<'a> {
    pub(super) history: &'a KafkaHistory,
    pub(super) has_failover: bool,
    /// The target of each move of the primary, and the step in which it began.
    moves: Vec<(usize, u64)>,
    pub(super) observations: Vec<Observation>,
    /// The durable records that are known, by [`Self::log_id`] and partition.
    pub(super) logs: BTreeMap<(usize, &'a Partition), Log>,
}

impl<'a> Evidence<'a> {
    pub(super) fn new(history: &'a KafkaHistory, has_failover: bool, moves: Vec<(usize, u64)>) -> Self {
        let mut observations = Vec::new();
        for fetch in &history.fetches {
            let region = fetch.trip.region;
            observations.extend(fetch.records.iter().map(|(&offset, &record)| Observation { region, offset, record }));
        }
        for one in &history.acquisitions {
            observations.push(Observation { region: one.trip.region, offset: one.offset, record: one.record });
        }
        for record in durable_records(history, u64::MAX) {
            let stored_at = history.records[record].stored_at;
            observations.extend(stored_at.map(|(region, offset)| Observation { region, offset, record }));
        }
        let mut evidence = Self { history, has_failover, moves, observations, logs: BTreeMap::new() };
        for Observation { region, offset, record } in &evidence.observations {
            let partition = &history.records[*record].partition;
            if !evidence.is_cut(partition, *offset) {
                let key = (evidence.log_id(*region), partition);
                evidence.logs.entry(key).or_default().entry(*offset).or_insert(*record);
            }
        }
        evidence
    }

    /// Whether a new primary may have lacked a record that a client had seen.
    pub(super) fn may_lose(&self) -> bool {
        self.has_failover && !self.history.is_lossless
    }

    /// Whether the offset was in the tail of a former primary. [`super::logs::check_durability`] looks for its record.
    pub(super) fn is_cut(&self, partition: &Partition, offset: i64) -> bool {
        let lacks = |read: &Fetch| read.partition == *partition && !read.records.contains_key(&offset);
        self.history.has_copies && self.may_lose() && self.history.final_reads.iter().any(lacks)
    }

    /// Whether the record was in the tail of a former primary at the time of this fetch, and that region was then forced to take over
    /// again before it had rejoined. Its tail stays in place then, which ADR 0065 lists as a limit.
    pub(super) fn is_in_revived_tail(&self, offset: i64, record: RecordNumber, fetch: &Fetch) -> bool {
        let region = fetch.trip.region;
        // No response names the writer if the region has failed before it could confirm this copy of the record.
        let writer = self.history.records[record].stored_at.filter(|at| at.1 == offset).map(|at| at.0);
        let may_have_written = |other: usize| other != region && writer.is_none_or(|writer| writer == other);
        let has_returned = self.moves.iter().any(|(to, step)| may_have_written(*to) && *step > fetch.trip.sent);
        let next = fetch.records.range(offset..).next().map_or(fetch.offsets.end, |(next, _)| *next);
        let crosses_gap = next.abs_diff(offset) > tenancy::ELECTION_GAP / 2;
        self.history.has_copies && self.may_lose() && has_returned && crosses_gap
    }

    /// Equal for regions whose offsets and groups must agree.
    pub(super) fn log_id(&self, region: usize) -> usize {
        if self.has_failover || self.history.has_several_writers { region } else { 0 }
    }

    pub(super) fn log(&self, region: usize, partition: &'a Partition) -> &Log {
        static EMPTY: Log = Log::new();
        self.logs.get(&(self.log_id(region), partition)).unwrap_or(&EMPTY)
    }

    /// Whether a new primary may have hidden the record, and published it again when its region returned.
    pub(super) fn may_be_copied(&self, record: &Record) -> bool {
        self.has_failover && self.history.is_protected && !self.history.has_copies && record.txn.is_some()
    }

    /// Whether a log may also have the record before `offset`, where no client has fetched. It is never below its origin offset.
    pub(super) fn may_precede_unread(&self, record: &Record, log_id: usize, offset: i64) -> bool {
        let fetches = self.history.fetches.iter();
        let fetches =
            fetches.filter(|fetch| fetch.partition == record.partition && self.log_id(fetch.trip.region) == log_id);
        let lowest = record.stored_at.map_or(0, |(_, origin_offset)| origin_offset);
        (lowest..offset).any(|earlier| !fetches.clone().any(|fetch| fetch.offsets.contains(&earlier)))
    }

    /// Whether the second request must see the effect of the first.
    pub(super) fn is_ordered(&self, first: RoundTrip, second: RoundTrip) -> bool {
        // An exact copy that becomes the primary again has replaced its own progress by the other region's.
        let has_returned =
            |(region, step): &(usize, u64)| *region == second.region && (first.sent..second.received).contains(step);
        let is_replaced = self.history.has_copies && self.has_failover && self.moves.iter().any(has_returned);
        first.precedes(second) && self.log_id(first.region) == self.log_id(second.region) && !is_replaced
    }
}

/// The records that must never be lost: those that were acknowledged or committed, those that were fetched up to a step, and the
/// rest of each transaction of which a record was fetched.
pub(crate) fn durable_records(history: &KafkaHistory, step: u64) -> BTreeSet<RecordNumber> {
    let fetches = history.fetches.iter().filter(|fetch| fetch.trip.received <= step);
    let mut durable: BTreeSet<_> = fetches.flat_map(|fetch| fetch.records.values().copied()).collect();
    let visible_txns: BTreeSet<_> = durable.iter().filter_map(|number| history.records[*number].txn).collect();
    for (number, record) in history.records.iter().enumerate() {
        let is_committed = |txn: usize| history.transactions[txn].is_committed || visible_txns.contains(&txn);
        if record.txn.map_or(record.is_acknowledged, is_committed) {
            durable.insert(number);
        }
    }
    // A former primary holds the results whose input has been processed again. The final log shows whether it has.
    if history.has_copies && !history.is_lossless {
        let results = durable.iter().filter_map(|number| Some((history.records[*number].source?, *number)));
        let last_results: BTreeMap<_, _> = results.collect();
        durable.retain(|number| history.records[*number].source.is_none_or(|input| last_results[&input] == *number));
    }
    durable
}
