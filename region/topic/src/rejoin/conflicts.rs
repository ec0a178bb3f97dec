//! Finds what the primary's log has stored since some late entries were first published: newer values of their keys, and their
//! producers' retries.

use crate::log::TopicLog;
use crate::log::state::{has_pulsar_sequence, stored_sequence};
use crate::log::tail::TailEntry;
use base::{EntryData, Position, Tenure};
use entry::{EntryView, kafka};
use std::collections::BTreeMap;
use storage_index::keys::keys_of;
use wire::stored::StoredHead;

/// A producer retries within this time after the new primary's first entry. Kafka's give up after two minutes by default.
const RETRY_TIME_MS: u64 = 15 * 60_000;

/// A producer whose retries the topic recognizes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Producer {
    Idempotent { id: u64, epoch: u16 },
    Named(String),
}

/// With the lowest and the highest sequence number of the entry.
fn producer_of(data: &EntryData, deduplicates: bool) -> Option<(Producer, u64, u64)> {
    let view = EntryView::of(data).ok()?;
    if let Some(batch) = kafka::sequence_of(view.format, &data.body) {
        let first = u64::from(batch.first);
        return Some((
            Producer::Idempotent { id: batch.producer_id, epoch: batch.epoch },
            first,
            first + u64::from(batch.records) - 1,
        ));
    }
    let sequence = (deduplicates && has_pulsar_sequence(&view)).then(|| stored_sequence(&view, &data.body))?;
    Some((Producer::Named(sequence.producer.to_owned()), view.sequence_id, sequence.highest))
}

#[derive(Debug)]
pub(super) struct Conflicts {
    /// Whether the topic keeps the latest value of each key.
    has_keys: bool,
    deduplicates: bool,
    /// For each key of the late entries, the last original position with a value.
    latest: BTreeMap<String, Position>,
    /// For each of their producers, its lowest sequence number in each tenure.
    lowest: BTreeMap<Producer, BTreeMap<Tenure, u64>>,
    /// The newest tenure of the late entries, and the time of the log's first entry after it.
    tenure: Tenure,
    continued_ms: Option<u64>,
    has_passed_retries: bool,
}

impl Conflicts {
    pub(super) fn new(has_keys: bool, log: &TopicLog) -> Self {
        Self {
            has_keys,
            deduplicates: log.is_dedup_enabled(),
            latest: BTreeMap::new(),
            lowest: BTreeMap::new(),
            tenure: Tenure::default(),
            continued_ms: None,
            has_passed_retries: false,
        }
    }

    /// Adds the bytes that were decompressed to `cost`, as the following functions do.
    fn keys(&self, data: &EntryData, cost: &mut usize) -> Vec<Option<String>> {
        // Compaction and tables cannot read such keys either.
        if self.has_keys { keys_of(data, cost).unwrap_or_default() } else { Vec::new() }
    }

    fn producer(&self, entry: &TailEntry) -> Option<(Producer, u64, u64)> {
        producer_of(&entry.data, self.deduplicates).filter(|_| !entry.is_in_txn)
    }

    /// Called for each late entry, before the log is read.
    pub(super) fn watch(&mut self, entry: &TailEntry, cost: &mut usize) {
        self.latest.extend(self.keys(&entry.data, cost).into_iter().flatten().map(|key| (key, Position::EARLIEST)));
        self.lowest.extend(self.producer(entry).map(|(producer, ..)| (producer, BTreeMap::new())));
        self.tenure = self.tenure.max(entry.origin.position.ledger.tenure());
    }

    /// Whether further entries of the log can matter.
    pub(super) fn needs_more(&self) -> bool {
        !self.latest.is_empty() || (!self.lowest.is_empty() && !self.has_passed_retries)
    }

    /// Called for each entry of the log that is not aborted. One that is still being stored has [`Position::LATEST`].
    pub(super) fn observe(&mut self, position: Position, data: &EntryData, cost: &mut usize) {
        let late = StoredHead::late_origin_of(&data.head);
        if !self.latest.is_empty() {
            let original = late.map_or(position, |late| late.position);
            for key in self.keys(data, cost).into_iter().flatten() {
                self.latest.entry(key).and_modify(|latest| *latest = original.max(*latest));
            }
        }

        let tenure = position.ledger.tenure();
        if let Some((producer, first, _)) = producer_of(data, self.deduplicates).filter(|_| late.is_none())
            && let Some(by_tenure) = self.lowest.get_mut(&producer)
        {
            by_tenure.entry(tenure).and_modify(|lowest| *lowest = first.min(*lowest)).or_insert(first);
        }
        if let Some(head) =
            StoredHead::decode(&data.head).ok().filter(|_| tenure > self.tenure && position < Position::LATEST)
        {
            let continued_ms = *self.continued_ms.get_or_insert(head.broker_timestamp_ms);
            self.has_passed_retries |= head.broker_timestamp_ms > continued_ms + RETRY_TIME_MS;
        }
    }

    /// Whether the topic recognizes the retries of the entry's producer.
    pub(super) fn has_producer(&self, entry: &TailEntry) -> bool {
        self.producer(entry).is_some()
    }

    /// Whether the producer has continued at or before this entry under a later primary.
    pub(super) fn is_repeated(&self, entry: &TailEntry) -> bool {
        let Some((producer, _, last)) = self.producer(entry) else { return false };
        let later = entry.origin.position.ledger.tenure().next()..;
        self.lowest.get(&producer).is_some_and(|by_tenure| by_tenure.range(later).any(|(_, lowest)| *lowest <= last))
    }

    /// For each message, `None` if it has no key that matters, and otherwise whether that has a newer value.
    pub(super) fn superseded(&self, entry: &TailEntry, place: Position, cost: &mut usize) -> Vec<Option<bool>> {
        let is_superseded = |key: String| self.latest.get(&key).is_some_and(|latest| *latest > place);
        self.keys(&entry.data, cost).into_iter().map(|key| key.map(is_superseded)).collect()
    }
}
