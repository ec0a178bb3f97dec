//! Copies the values that only a topic's compacted log still has, because compaction has freed their ledgers.
//!
//! They go to sparse segments, which fill the gaps between the segments of the topic's log. A restore publishes both in position
//! order, and compacts the topic again up to the same horizon.
//!
//! **Invariants**
//! - I1  the compacted log is read after the topic's log, and up to the horizon of the last run that overlaps the copy. So a value
//!   that a run has replaced meanwhile is in the backup in its newer version.
//! - I2  no segment of the topic's log precedes an entry that was trimmed before it was copied: that may have been a tombstone.
//!
//! **Tests**  `chaos/live/python/compaction/backup.py`.

use super::cut::{Compaction, LogSnapshot};
use super::manifest::{Acks, Log, Segment};
use super::reader::{Entry, View, subscribe};
use super::region::{Outage, Region};
use super::segment::EntrySummary;
use base::{EntryData, LedgerId, Position, TopicName};
use bytes::Bytes;
use client::exit::Failure;
use client::pulsar::EntryConsumer;
use entry::compression::{compress, decompress};
use entry::{EntryFormat, tagged};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use wire::payload::{BatchBuilder, BatchView, PayloadView, build_body};
use wire::pulsar::MessageMetadata;

/// After this long without an entry, check whether a run has removed the one that is awaited.
const IDLE_TIMEOUT: Duration = Duration::from_secs(1);

/// The live messages of batches in the compacted log, one bit for each.
pub(super) type LiveSets = BTreeMap<Position, Vec<i64>>;

/// Reads the live entries that lie outside the segments of the topic's log.
#[derive(Debug)]
pub(super) struct CompactedReader<'a> {
    region: &'a Region,
    topic: &'a TopicName,
    created_ms: u64,
    copied: &'a [Segment],
    /// The compacted log that is being read.
    pub(super) compaction: Compaction,
    /// The live set of the last entry returned; empty for all of it.
    pub(super) live: Vec<i64>,
    next: Position,
    /// Entries received; `None` once a run has replaced the log.
    received: Option<u64>,
    consumer: Option<EntryConsumer>,
}

impl<'a> CompactedReader<'a> {
    pub(super) fn new(
        region: &'a Region,
        topic: &'a TopicName,
        (created_ms, compaction): (u64, Compaction),
        copied: &'a [Segment],
    ) -> Self {
        Self {
            region,
            topic,
            created_ms,
            copied,
            compaction,
            live: Vec::new(),
            next: Position::EARLIEST,
            received: Some(0),
            consumer: None,
        }
    }

    pub(super) async fn next(&mut self) -> Result<Option<Entry>, Failure> {
        let mut outage = Outage::default();
        loop {
            let problem = match self.compaction.last.filter(|last| self.next <= *last) {
                None => None,
                Some(last) => match self.receive().await {
                    Ok(Some((Entry { position, body, row, .. }, live))) if position <= last => {
                        self.next = position.next();
                        self.received = self.received.map(|n| n + 1);
                        outage = Outage::default();
                        if covers(self.copied, position) {
                            continue;
                        }
                        let body = live_part(body, &live)
                            .map_err(|how| Failure::refused(format!("entry {position}: {how}")))?;
                        self.live = live;
                        return Ok(Some(Entry { position, summary: EntrySummary::of(&body), body, row }));
                    }
                    Ok(_) => Some(Failure::unreachable(format!("entry {last} of the compacted log was not delivered"))),
                    Err(failure) => Some(failure),
                },
            };
            self.consumer = None;
            let snapshot = Box::pin(self.region.snapshot(self.topic)).await?;
            let Some(now) = snapshot.filter(|now| now.created_ms == self.created_ms).and_then(|now| now.compaction)
            else {
                return Ok(None);
            };
            if now != self.compaction {
                self.compaction = now;
                self.received = None; // I1
                continue;
            }
            let Some(problem) = problem else {
                let is_whole = self.received.is_none_or(|received| received == now.entries);
                return if is_whole { Ok(None) } else { Err(Failure::unreachable("its reader's backlog was cleared")) };
            };
            outage.back_off(problem).await?;
        }
    }

    /// The next entry with its live set; `None` on an idle timeout.
    async fn receive(&mut self) -> Result<Option<(Entry, Vec<i64>)>, Failure> {
        let consumer = match &mut self.consumer {
            Some(consumer) => consumer,
            None => {
                self.consumer.insert(Box::pin(subscribe(self.region, self.topic, self.next, View::Compacted)).await?)
            }
        };
        let delivery = consumer.next(IDLE_TIMEOUT).await?;
        Ok(delivery.map(|delivery| (Entry::new(delivery.position(), delivery.body), delivery.command.ack_set)))
    }
}

/// Whether one of these ordered segments spans `position`.
fn covers(segments: &[Segment], position: Position) -> bool {
    segments.get(segments.partition_point(|one| one.end() < position)).is_some_and(|one| one.start() <= position)
}

/// Whether none of these ordered segments starts between two positions.
pub(super) fn is_same_gap(segments: &[Segment], one: Position, other: Position) -> bool {
    let gap = |position| segments.partition_point(|segment| segment.start() < position);
    gap(one) == gap(other)
}

/// A batch with only the messages whose bit is set in `live`; an empty set stands for all.
pub fn live_part(body: Bytes, live: &[i64]) -> Result<Bytes, String> {
    if live.is_empty() {
        return Ok(body);
    }
    let body = match tagged::untag(body) {
        (EntryFormat::Pulsar, body) => body,
        // Pulsar's format cannot hold every header, and makes a tombstone of an empty value.
        (EntryFormat::Kafka, body) => {
            let kept = entry::kafka::extract(&body, |index| has_bit(live, index as usize));
            return kept
                .map(|(body, count)| tagged::tag(EntryFormat::Kafka, count, &body))
                .map_err(|error| error.to_string());
        }
        (format, body) => {
            let data = EntryData::new(entry::with_format(&[0; 2], format), body);
            entry::try_to_pulsar(&data).ok_or("its format is unknown")?.into_owned()
        }
    };
    Ok(regroup(&body, 1, |index| has_bit(live, index).then_some(0))?.remove(0))
}

/// Cuts a result of [`live_part`] into batches with these numbers of messages.
pub(super) fn divide(body: Bytes, counts: &[u32]) -> Result<Vec<Bytes>, String> {
    let (format, body) = tagged::untag(body);
    if format == EntryFormat::Kafka {
        let parts = entry::kafka::divide(&body, counts).map_err(|error| error.to_string())?;
        return Ok(parts.iter().zip(counts).map(|(part, count)| tagged::tag(format, *count, part)).collect());
    }
    let mut parts = counts.iter().enumerate().flat_map(|(part, count)| std::iter::repeat_n(part, *count as usize));
    regroup(&body, counts.len(), |_| parts.next())
}

/// Distributes the messages of a Pulsar batch over new batches. `part_of` gets each index in turn.
fn regroup(body: &Bytes, parts: usize, mut part_of: impl FnMut(usize) -> Option<usize>) -> Result<Vec<Bytes>, String> {
    let PayloadView { metadata, payload, .. } = PayloadView::parse(body).map_err(|error| error.to_string())?;
    let plain = decompress(metadata.compression(), &payload, metadata.uncompressed_size())?;
    let mut batches: Vec<_> = std::iter::repeat_with(BatchBuilder::default).take(parts).collect();
    for (index, message) in BatchView::new(plain, metadata.num_messages_in_batch().cast_unsigned()).enumerate() {
        let message = message.map_err(|error| error.to_string())?;
        if let Some(part) = part_of(index) {
            batches[part].push(message.metadata, &message.payload);
        }
    }
    let finish = |batch: BatchBuilder| {
        let num_messages_in_batch = Some(batch.messages().cast_signed());
        let plain = batch.finish();
        let metadata = MessageMetadata {
            num_messages_in_batch,
            uncompressed_size: plain.len().try_into().ok(),
            ..metadata.clone()
        };
        Ok(build_body(&metadata, &compress(metadata.compression(), plain).ok_or("it cannot be compressed")?))
    };
    batches.into_iter().map(finish).collect()
}

/// The bits of `left` at these indexes, as the unacknowledged messages of a smaller batch: empty for none, and `None` for all.
pub(super) fn select_bits(left: &[i64], indexes: impl Iterator<Item = usize>) -> Option<Vec<i64>> {
    let is_left: Vec<bool> = indexes.map(|index| has_bit(left, index)).collect();
    let end = is_left.iter().rposition(|is_left| *is_left).map_or(0, |last| last + 1);
    let word = |bits: &[bool]| bits.iter().rfold(0, |word, bit| word << 1 | i64::from(*bit));
    is_left.contains(&false).then(|| is_left[..end].chunks(64).map(word).collect())
}

fn has_bit(words: &[i64], index: usize) -> bool {
    words.get(index / 64).is_some_and(|word| word >> (index % 64) & 1 == 1)
}

/// The partly acknowledged batches that these segments lack, with an empty live set for each.
pub(super) fn freed_batches<'a>(acks: impl Iterator<Item = &'a Acks>, copied: &[Segment]) -> LiveSets {
    let all = acks.flat_map(|acks| &acks.batches).map(|(ledger, entry, _)| Position::new(*ledger, *entry));
    all.filter(|position| !covers(copied, *position)).map(|position| (position, Vec::new())).collect()
}

/// Renumbers the messages of partly acknowledged batches as [`live_part`] does.
pub(super) fn renumber(acks: &mut Acks, live_sets: &LiveSets) {
    acks.batches.retain_mut(|(ledger, entry, left)| {
        let Some(live) = live_sets.get(&Position::new(*ledger, *entry)).filter(|live| !live.is_empty()) else {
            return true;
        };
        let Some(own) = select_bits(left, (0..live.len() * 64).filter(|index| has_bit(live, *index))) else {
            return false;
        };
        acks.ranges.extend(own.is_empty().then_some((*ledger, *entry, *entry)));
        *left = own;
        !left.is_empty()
    });
}

/// Drops the segments before the last part of `cut` that was trimmed before it was copied (I2).
pub(super) fn drop_before_loss(segments: &mut Vec<Segment>, cut: &LogSnapshot, trimmed: Option<Position>) {
    let mut ends = cut.spans_after(None).into_iter().map(|span| span.last);
    let lost = ends.rfind(|last| Some(*last) <= trimmed && !covers(segments, *last));
    segments.retain(|segment| Some(segment.start()) > lost);
}

/// `copied` merged with the sparse segments of an earlier backup, if those still fill exactly its gaps.
pub(super) fn reuse(
    before: &Log,
    copied: &[Segment],
    horizon: Position,
    is_present: impl Fn(&Segment) -> bool,
) -> Option<Vec<Segment>> {
    let (sparse, dense): (Vec<Segment>, Vec<Segment>) = before.pieces.iter().cloned().partition(Segment::is_sparse);
    let ledgers = |segments: &[Segment]| -> BTreeSet<LedgerId> {
        segments.iter().map(|segment| segment.ledger).filter(|ledger| *ledger <= horizon.ledger).collect()
    };
    let is_same =
        before.horizon == Some(horizon) && ledgers(&dense) == ledgers(copied) && sparse.iter().all(is_present);
    is_same.then(|| merge(copied, sparse)).filter(|all| all.is_sorted_by(|one, next| one.end() < next.start()))
}

pub(super) fn merge(copied: &[Segment], mut sparse: Vec<Segment>) -> Vec<Segment> {
    sparse.extend_from_slice(copied);
    sparse.sort_by_key(Segment::start);
    sparse
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::samples::{log, segment};
    use wire::pulsar::{CompressionType, SingleMessageMetadata};

    fn at(ledger: u64, entry: i64) -> Position {
        Position::new(LedgerId(ledger), entry)
    }

    #[test]
    fn a_batch_keeps_its_live_messages_and_its_codec() {
        let body = |payloads: &[&str]| {
            let mut batch = BatchBuilder::default();
            payloads.iter().for_each(|text| batch.push(SingleMessageMetadata::default(), text.as_bytes()));
            let num_messages_in_batch = Some(batch.messages().cast_signed());
            let plain = batch.finish();
            let compression = Some(CompressionType::Lz4 as i32);
            let uncompressed_size = plain.len().try_into().ok();
            let metadata =
                MessageMetadata { num_messages_in_batch, compression, uncompressed_size, ..Default::default() };
            build_body(&metadata, &compress(CompressionType::Lz4, plain).unwrap())
        };
        assert_eq!(live_part(body(&["a", "b", "c", "d"]), &[0b0110]), Ok(body(&["b", "c"])));
        assert_eq!(divide(body(&["a", "b", "c"]), &[1, 2]), Ok(vec![body(&["a"]), body(&["b", "c"])]));
        assert_eq!(live_part(body(&["a", "b"]), &[]), Ok(body(&["a", "b"])));
    }

    #[test]
    fn a_kafka_batch_keeps_its_append_time() {
        let body = |count: u32| {
            let mut batch = entry::kafka::Builder::default();
            (0..count)
                .for_each(|offset_delta| batch.push(&entry::kafka::Record { offset_delta, ..Default::default() }));
            tagged::tag(EntryFormat::Kafka, count, &entry::kafka::with_append_time(&batch.finish(None), 1_000))
        };
        assert_eq!(divide(body(3), &[1, 2]), Ok(vec![body(1), body(2)]));
        assert_eq!(live_part(body(3), &[0b110]), Ok(body(2)));
    }

    #[test]
    fn acknowledgements_in_a_batch_follow_its_live_messages() {
        let ledger = LedgerId(3);
        let live = vec![0b1_0110, 1];
        let batches = [vec![0b1_1001], vec![0b1001], vec![-1, 1], vec![0b100]];
        let mut acks = Acks {
            batches: (0..).zip(batches).map(|(entry, left)| (ledger, entry, left)).collect(),
            ..Acks::default()
        };
        renumber(&mut acks, &(0..3).map(|entry| (at(3, entry), live.clone())).collect());
        assert_eq!(acks.batches, [(ledger, 0, vec![0b100]), (ledger, 3, vec![0b100])]);
        assert_eq!(acks.ranges, [(ledger, 1, 1)]);
    }

    #[test]
    fn segments_before_a_trimmed_gap_are_dropped() {
        let cut = LogSnapshot { ledgers: [6, 7, 8].map(|id| (LedgerId(id), 4)).into(), ..LogSnapshot::default() };
        let kept = |mut segments: Vec<Segment>, trimmed| {
            drop_before_loss(&mut segments, &cut, Some(trimmed));
            segments.iter().map(|segment| segment.ledger.0).collect::<Vec<_>>()
        };
        assert_eq!(kept(vec![segment(6, 0, 4), segment(7, 0, 4), segment(8, 0, 4)], at(7, 3)), [6, 7, 8]);
        assert_eq!(kept(vec![segment(6, 0, 4), segment(7, 0, 2), segment(8, 0, 4)], at(7, 3)), [8]);
        assert_eq!(kept(vec![segment(6, 0, 4), segment(8, 0, 4)], at(5, 3)), [6, 8], "ledger 6 is still a backlog");
    }

    #[test]
    fn sparse_segments_are_reused_until_a_run_or_a_trim() {
        let sparse = Segment { last: Some(at(5, 9)), ..segment(2, 1, 3) };
        let before = Log { horizon: Some(at(7, 1)), ..log(5, [sparse.clone(), segment(6, 0, 4), segment(7, 0, 2)]) };
        let grown = [segment(6, 0, 4), segment(7, 0, 2), segment(8, 0, 1)];
        assert_eq!(reuse(&before, &grown, at(7, 1), |_| true), Some([&[sparse], &grown[..]].concat()));
        assert_eq!(reuse(&before, &grown, at(7, 1), |_| false), None);
        assert_eq!(reuse(&before, &grown, at(8, 0), |_| true), None);
        assert_eq!(reuse(&before, &grown[1..], at(7, 1), |_| true), None);
    }
}
