//! Stream of the entries of one backed-up log, in order and in the form to be published.
//!
//! Where offsets are kept, a compacted batch becomes one entry for each run of consecutive offsets.

use super::Restorer;
use super::offsets::Original;
use super::ordinals::PositionMap;
use super::schemas::Versions;
use crate::catalog::Catalog;
use crate::cut::LogSnapshot;
use crate::groups::Translator;
use crate::index::Row;
use crate::manifest::{Acks, Log, Segment};
use crate::meter::Meter;
use crate::segment::EntrySummary;
use base::{Position, TopicName};
use bytes::Bytes;
use client::exit::Failure;
use entry::{EntryFormat, tagged};
use std::collections::VecDeque;
use std::ops::Range;
use wire::payload::{PayloadView, build_body};

/// The year 2100. Only a message that is not due can be cancelled again.
const CANCELLED_DUE_MS: u64 = 4_102_444_800_000;

/// An entry of the backup, or a part of it that follows `skipped` messages.
struct Part {
    position: Position,
    skipped: u32,
    offsets: Range<u64>,
    body: Bytes,
}

pub(super) struct EntryStream<'a> {
    /// The original positions of the entries returned so far.
    pub(super) positions: PositionMap,
    /// Message count of the last entry returned.
    pub(super) messages: u32,
    /// Its offsets in the restored log.
    pub(super) offsets: Range<u64>,
    /// `None` unless the restored log has the original offsets.
    pub(super) original: Option<Original>,
    /// Whether entries in Kafka's format, and in others, were returned.
    has_kafka: bool,
    has_others: bool,
    pub(super) groups: Translator<'a>,
    /// The offset after the returned records that precede the log's first offset.
    pub(super) start_offset: u64,
    log: &'a Log,
    catalog: &'a Catalog,
    meter: &'a Meter<'a>,
    topic: &'a TopicName,
    versions: Option<&'a Versions>,
    segments: std::slice::Iter<'a, Segment>,
    /// The remaining entries of the current segment.
    bodies: std::vec::IntoIter<(Position, Bytes)>,
    until_ms: Option<u64>,
    /// The index of the current segment, if offsets are kept.
    rows: Vec<Row>,
    parts: VecDeque<Part>,
}

impl<'a> EntryStream<'a> {
    pub(super) fn new(
        Restorer { catalog, meter, originals, .. }: &'a Restorer<'a>,
        topic: &'a TopicName,
        log: &'a Log,
        versions: Option<&'a Versions>,
        target: &LogSnapshot,
    ) -> Self {
        let positions = PositionMap::default();
        let segments = log.pieces.iter();
        let bodies = Vec::new().into_iter();
        let original = originals.get(topic).copied().filter(|_| target.offsets.is_some());
        let groups = Translator::new(&log.groups, original.map_or(0..0, |own| own.offsets.start..own.offsets.end));
        Self {
            positions,
            messages: 0,
            offsets: 0..0,
            original,
            has_kafka: false,
            has_others: false,
            rows: Vec::new(),
            parts: VecDeque::new(),
            groups,
            start_offset: 0,
            log,
            catalog,
            meter,
            topic,
            versions,
            segments,
            bodies,
            until_ms: None,
        }
    }

    /// # Errors
    /// A damaged segment, before any of its entries is returned.
    pub(super) async fn next(&mut self) -> Result<Option<Bytes>, Failure> {
        loop {
            if let Some(part) = self.parts.pop_front() {
                return Ok(Some(self.pass(part)));
            }
            let Some((position, body)) = self.bodies.next() else {
                let Some(segment) = self.segments.next() else { return Ok(None) };
                let bodies = Box::pin(self.catalog.entries(self.topic, segment)).await?;
                let bodies = bodies.map_err(|problem| {
                    Failure::refused(problem).hint("`meridian backup verify` shows which backups are intact")
                })?;
                self.bodies = bodies.into_iter();
                self.until_ms = segment.until_ms;
                if self.original.is_some() {
                    self.rows = Box::pin(self.catalog.index(self.topic, segment)).await?.map_err(Failure::refused)?;
                }
                continue;
            };
            let summary = EntrySummary::of(&body);
            let is_late = self.until_ms.is_some_and(|until_ms| summary.publish_ms > until_ms);
            let is_wanted = !body.is_empty() && !is_late;
            // Segments of two backups may overlap.
            if is_wanted && !self.log.excludes(position) && self.positions.is_before(position) {
                let body = self.rewritten(position, body, &summary)?;
                self.add_parts(position, body, summary.messages())
                    .map_err(|how| Failure::refused(format!("entry {position} of the backup: {how}")))?;
            }
        }
    }

    fn add_parts(&mut self, position: Position, body: Bytes, messages: u32) -> Result<(), String> {
        let Some(original) = self.original else {
            let offsets = self.offsets.end..self.offsets.end + u64::from(messages);
            self.parts.push_back(Part { position, skipped: 0, offsets, body });
            return Ok(());
        };
        let rows = &self.rows[self.rows.partition_point(|row| row.position < position)..];
        let rows = &rows[..rows.partition_point(|row| row.position == position)];
        let body = original.with_origin(body, rows.first().ok_or("it is not in the index")?);
        let counts: Vec<_> = rows.iter().map(|row| row.end_offset.saturating_sub(row.first_offset) as u32).collect();
        let bodies = if rows.len() == 1 { vec![body] } else { crate::compacted::divide(body, &counts)? };
        let mut skipped = 0;
        for ((row, count), body) in rows.iter().zip(counts).zip(bodies) {
            self.parts.push_back(Part { position, skipped, offsets: row.first_offset..row.end_offset, body });
            skipped += count;
        }
        Ok(())
    }

    /// Makes a part the last entry returned.
    fn pass(&mut self, Part { position, skipped, offsets, body }: Part) -> Bytes {
        self.messages = (offsets.end - offsets.start) as u32;
        if skipped == 0 && self.parts.is_empty() {
            self.positions.push(position);
        } else {
            self.positions.push_part(position, self.messages);
        }
        self.groups.push(position, skipped, &offsets);
        if let Some(start) = self.log.start.as_ref().filter(|start| (position, skipped) < (start.entry, start.skip)) {
            let deleted = if position == start.entry { start.skip - skipped } else { u32::MAX };
            self.start_offset = offsets.start + u64::from(deleted.min(self.messages));
        }
        let is_kafka = matches!(tagged::read_tag(&body), Some((EntryFormat::Kafka, _)));
        self.has_kafka = self.has_kafka || is_kafka;
        self.has_others = self.has_others || !is_kafka;
        self.meter.advance(self.messages.into());
        self.offsets = offsets;
        body
    }

    /// At the end of the stream: the bounds of the restored log, if it keeps the offsets.
    pub(super) fn bounds(&self) -> Option<Range<u64>> {
        self.original.map(|own| own.offsets.start..own.offsets.end.max(self.offsets.end))
    }

    /// At the end of the stream: how the restored log can differ for Kafka's clients.
    pub(super) fn change(&self, target: &LogSnapshot) -> Option<String> {
        let topic = self.topic.partitioned();
        let log = self.log;
        if let Some(original) = self.original {
            return (original.has_several_origins && log.compacted && self.has_kafka && self.has_others).then(|| {
                format!("{topic} has messages of several regions: a key that both Kafka and Pulsar clients wrote can have another value")
            });
        }
        let is_emptied = log.pieces.is_empty() && log.trimmed != Some(Position::EARLIEST) && !log.lacks_messages;
        let may_be_kafka = is_emptied && target.offsets.is_some_and(|offsets| offsets.uses_kafka);
        let cause = if target.offsets.is_some() { "the backup lacks them" } else { "a node runs an earlier version" };
        let values = if log.compacted { ". A key that several regions wrote can have another value" } else { "" };
        (self.has_kafka || may_be_kafka || log.offsets.is_some() || !log.groups.is_empty()).then(|| format!(
            "the Kafka offsets of {topic} can change, because {cause}: those of groups are translated, but reset those that \
             applications store{values}"
        ))
    }

    /// Whether the last entry returned lies after a position of the backup.
    pub(super) fn is_after(&self, position: Position) -> bool {
        !self.positions.is_before(position.next())
    }

    /// Whether the log has subscriptions, and each has acknowledged something.
    pub(super) fn has_acks(&self) -> bool {
        let mut all = self.log.subscriptions.values().peekable();
        all.peek().is_some() && all.all(|subscription| subscription.acknowledged != Acks::default())
    }

    /// The entry with its new schema version and delivery time.
    fn rewritten(&self, position: Position, body: Bytes, summary: &EntrySummary) -> Result<Bytes, Failure> {
        let other = |old| self.versions?.get(&old).filter(|new| **new != old);
        let version = summary.schema_version().and_then(other);
        let edits = &self.log.delay_edits;
        let edit = edits.binary_search_by_key(&position, |(at, _)| *at).ok().map(|index| edits[index].1);
        if version.is_none() && edit.is_none() {
            return Ok(body);
        }
        let mut view =
            PayloadView::parse(&body).map_err(|error| Failure::refused(format!("a message of the backup: {error}")))?;
        if let Some(version) = version {
            view.metadata.schema_version = Some(Bytes::copy_from_slice(&version.to_be_bytes()));
        }
        if let Some(due_ms) = edit {
            view.metadata.deliver_at_time = Some(due_ms.unwrap_or(CANCELLED_DUE_MS).cast_signed());
        }
        Ok(build_body(&view.metadata, &view.payload))
    }
}
