//! Copies one log to segments, and describes it for the manifest.

use super::{BackupJob, unreadable};
use crate::catalog::{is_present, tier};
use crate::compacted::{self, CompactedReader, LiveSets};
use crate::cut::{Cut, LogSnapshot, Span};
use crate::groups;
use crate::index::IndexBuilder;
use crate::manifest::{Log, Segment, Subscription};
use crate::reader::{Entry, Reader};
use crate::region::{has_compaction, subscriptions};
use crate::segment::SegmentBuilder;
use crate::store::Listing;
use base::{Position, TopicName};
use bytes::Bytes;
use client::exit::Failure;
use futures_util::future::try_join;
use object::Tier;
use std::collections::BTreeMap;

/// A segment and its index, while they are filled.
struct Builders {
    segment: SegmentBuilder,
    /// `None` if the server does not send all that it needs.
    index: Option<IndexBuilder>,
}

/// A segment with its files.
struct Filled {
    segment: Segment,
    file: Bytes,
    index: Option<Bytes>,
}

impl Builders {
    fn new(segment: SegmentBuilder, snapshot: &LogSnapshot) -> Self {
        Self { segment, index: snapshot.sends_transactions().then(IndexBuilder::new) }
    }

    fn push(&mut self, entry: &Entry, live: &[i64]) {
        self.segment.push(entry.position, &entry.body, &entry.summary);
        match self.index.as_mut().zip(entry.row) {
            Some((index, row)) => row.runs(live).for_each(|run| index.push(run)),
            None if entry.body.is_empty() => (),
            None => self.index = None,
        }
    }

    fn finish(self) -> Filled {
        let (segment, file) = self.segment.finish();
        let (info, index) = self.index.map(IndexBuilder::finish).unzip();
        Filled { segment: Segment { index: info, ..segment }, file, index }
    }
}

impl BackupJob<'_> {
    pub(super) async fn log(
        &self,
        name: &TopicName,
        cut: &Cut,
        before: Option<&Log>,
        stored: &Listing,
    ) -> Result<Log, Failure> {
        let snapshot = &cut.shape;
        let infos =
            if snapshot.cursors.is_empty() { BTreeMap::new() } else { subscriptions(&self.region.api, name).await? };
        let offsets = snapshot.offsets.filter(|offsets| offsets.uses_kafka);
        let is_usable = |segment: &Segment| {
            (segment.index.is_some() || offsets.is_none())
                && is_present(segment, stored)
                && tier(segment, stored) != Tier::Archive
        };
        let mut segments = cut.reusable(before, is_usable);
        let reused = segments.len();
        if let Some(last) = segments.last()
            && !self.continues_after(name, snapshot, last).await?
        {
            segments.clear();
        }
        let before = before.filter(|log| log.created_ms == snapshot.created_ms && segments.len() == reused);
        let wanted = snapshot.spans_after(segments.last().map(Segment::end));
        let to_copy: u64 = wanted.iter().map(|span| span.last.entry.count() - span.next.entry.previous().count()).sum();
        self.meter.advance(snapshot.entries().saturating_sub(to_copy));
        let mut reader = Reader::new(&self.region, name, snapshot, wanted);
        let record = |earlier: &[Segment], segment: &Segment| {
            self.progress.borrow_mut().record(name, snapshot.created_ms, earlier, segment);
        };
        self.copy_entries(&mut reader, &mut segments, record).await?;
        let mut live_sets = compacted::freed_batches(snapshot.cursors.values(), &segments);
        let horizon =
            Box::pin(self.add_compacted(name, snapshot, before, (&mut segments, &mut live_sets), is_usable)).await?;
        let subscriptions = infos.into_iter().filter_map(|(name, (properties, replicated))| {
            let mut acknowledged = snapshot.cursors.get(name.as_str())?.clone();
            compacted::renumber(&mut acknowledged, &live_sets);
            Some((name, Subscription { properties, replicated, acknowledged, backlog: None }))
        });
        let is_known = horizon.is_some() || snapshot.is_compacted();
        // A first run has no horizon until it ends.
        let horizon =
            horizon.or((!is_known && has_compaction(&self.region.api, name).await?).then_some(Position::EARLIEST));
        Ok(Log {
            created_ms: snapshot.created_ms,
            properties: snapshot.properties.clone(),
            terminated: snapshot.terminated,
            compacted: is_known || horizon.is_some(),
            horizon,
            trimmed: Some(snapshot.trimmed.unwrap_or(Position::EARLIEST)),
            start: groups::locate_start(&self.region, name, snapshot.deleted_before, &segments).await?,
            deletions: snapshot.deletions(client::clock::wall_ms()),
            offsets,
            delay_edits: snapshot.delay_edits.clone().into_iter().collect(),
            pieces: segments,
            subscriptions: subscriptions.collect(),
            sequence_ids: snapshot.sequence_ids.clone(),
            ..Log::default()
        })
    }

    /// Adds the values that only the compacted log has, and returns its horizon. Fills in `live_sets`.
    async fn add_compacted(
        &self,
        name: &TopicName,
        cut: &LogSnapshot,
        before: Option<&Log>,
        (segments, live_sets): (&mut Vec<Segment>, &mut LiveSets),
        is_usable: impl Fn(&Segment) -> bool,
    ) -> Result<Option<Position>, Failure> {
        let copied: u64 = segments.iter().map(|segment| u64::from(segment.entries)).sum();
        if cut.compaction.is_none() && copied == cut.entries() {
            return Ok(None);
        }
        let now = self.region.snapshot(name).await.map_err(unreadable)?.filter(|now| now.created_ms == cut.created_ms);
        let Some((compaction, trimmed)) = now.and_then(|now| Some((now.compaction?, now.trimmed))) else {
            return Ok(None);
        };
        compacted::drop_before_loss(segments, cut, trimmed);
        // Truncation empties the compacted log without moving its horizon.
        let before = before.filter(|_| compaction.entries > 0);
        // Segments have no live sets, and versions that record no `trimmed` have converted Kafka's batches.
        let before = before.filter(|log| live_sets.is_empty() && log.trimmed.is_some());
        if let Some(all) = before.and_then(|log| compacted::reuse(log, segments, compaction.horizon, is_usable)) {
            *segments = all;
            return Ok(Some(compaction.horizon));
        }
        let mut reader = CompactedReader::new(&self.region, name, (cut.created_ms, compaction), segments);
        let mut next = reader.next().await.map_err(unreadable)?;
        let mut sparse = Vec::new();
        while let Some(start) = next.as_ref().map(|entry| entry.position) {
            let mut builder = Builders::new(self.start_segment(start, None).sparse(), cut);
            while let Some(entry) = next.take_if(|entry| {
                builder.segment.accepts(entry.position) && compacted::is_same_gap(segments, start, entry.position)
            }) {
                builder.push(&entry, &reader.live);
                live_sets.entry(entry.position).and_modify(|live| live.clone_from(&reader.live));
                next = reader.next().await.map_err(unreadable)?;
            }
            let filled = builder.finish();
            self.store(&filled).await?;
            sparse.push(filled.segment);
        }
        let horizon = reader.compaction.horizon;
        *segments = compacted::merge(segments, sparse);
        Ok(Some(horizon))
    }

    async fn store(&self, Filled { segment, file, index }: &Filled) -> Result<(), Failure> {
        let store_index = async {
            let Some(index) = index else { return Ok(()) };
            self.catalog.store.put(&segment.index_key(), index.clone()).await
        };
        try_join(self.catalog.store.put(&segment.key(), file.clone()), store_index).await.map(drop)
    }

    fn start_segment(&self, start: Position, spare: Option<Bytes>) -> SegmentBuilder {
        SegmentBuilder::new(self.id.clone(), self.next_segment.replace(self.next_segment.get() + 1), start, spare)
    }

    /// Whether the log still continues from this segment: a server restored from a disk copy reuses positions for other entries.
    /// A log with nothing new is not read, since that would count as topic activity.
    async fn continues_after(
        &self,
        name: &TopicName,
        snapshot: &LogSnapshot,
        segment: &Segment,
    ) -> Result<bool, Failure> {
        if snapshot.end() == Some(segment.end()) {
            return Ok(true);
        }
        let wanted = [Span { next: segment.end(), last: segment.end() }].into();
        let entry = Reader::new(&self.region, name, snapshot, wanted).next().await.map_err(unreadable)?;
        Ok(entry.is_none_or(|entry| crc32c::crc32c(&entry.body) == segment.last_crc32c))
    }

    /// Fills one segment while the previous one is being stored.
    async fn copy_entries(
        &self,
        reader: &mut Reader<'_>,
        segments: &mut Vec<Segment>,
        on_stored: impl Fn(&[Segment], &Segment),
    ) -> Result<(), Failure> {
        let mut next = reader.next().await.map_err(unreadable)?;
        let mut full: Option<Filled> = None;
        let mut spare = None;
        while next.is_some() || full.is_some() {
            let store = async {
                let Some(full) = &full else { return Ok(()) };
                self.store(full).await.map(|()| on_stored(segments, &full.segment))
            };
            let ((), filled) = try_join(store, self.fill(reader, &mut next, spare.take())).await?;
            if let Some(Filled { segment, file, .. }) = std::mem::replace(&mut full, filled) {
                segments.push(segment);
                spare = Some(file);
            }
        }
        Ok(())
    }

    /// Starts a segment with `next`, and leaves the first entry of the following segment in `next`.
    async fn fill(
        &self,
        reader: &mut Reader<'_>,
        next: &mut Option<Entry>,
        spare: Option<Bytes>,
    ) -> Result<Option<Filled>, Failure> {
        let Some(start) = next.as_ref().map(|entry| entry.position) else { return Ok(None) };
        let mut builder = Builders::new(self.start_segment(start, spare), reader.snapshot);
        // Drop each entry before reading the next, so that the socket buffer is reused.
        while let Some(entry) = next.take_if(|entry| builder.segment.accepts(entry.position)) {
            builder.push(&entry, &[]);
            drop(entry);
            self.meter.advance(1);
            *next = reader.next().await.map_err(unreadable)?;
        }
        Ok(Some(builder.finish()))
    }
}
