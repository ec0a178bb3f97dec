//! The migration of one partition, or of a topic without partitions. Every step may be cancelled and repeated.

use crate::cursors::Mirror;
use crate::source::{Context, Observation, Source};
use crate::spans::at_offset;
use crate::stamped::Entry;
use crate::target_log::TargetLog;
use crate::verify::{compare, mismatch};
use crate::writer::Writer;
use backup::shared::path_of;
use base::{Position, TopicName};
use client::clock;
use client::exit::Failure;
use std::time::Duration;

/// After this long a visit ends, so that other partitions get their turn.
const VISIT_TIME_MAX: Duration = Duration::from_secs(30);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Step {
    Plan,
    Observe,
    Copy,
    Pause,
    Finish,
}

pub(crate) struct Partition<'a> {
    context: &'a Context<'a>,
    source: &'a dyn Source,
    pub(crate) log: TargetLog<'a>,
    mirror: Mirror,
    pub(crate) seen: Observation,
    /// The target has everything in `seen`.
    pub(crate) is_synced: bool,
    /// The last observation differs from the one before.
    pub(crate) has_changed: bool,
    /// The target's last entry has been compared with the source, which has not been replaced since.
    is_compared: bool,
    /// The source's position after the last entry that the status counts.
    counted: Position,
}

impl<'a> Partition<'a> {
    pub(crate) fn new(context: &'a Context<'a>, source: &'a dyn Source, topic: TopicName) -> Self {
        let log = TargetLog::new(&context.target, topic);
        let mirror = Mirror::default();
        let seen = Observation::default();
        Self {
            context,
            source,
            log,
            mirror,
            seen,
            is_synced: false,
            has_changed: false,
            is_compared: false,
            counted: Position::EARLIEST,
        }
    }

    pub(crate) fn lag(&self) -> u64 {
        self.seen.spans.len() - self.seen.spans.ordinal(self.log.scanned.max(self.log.copied.next))
    }

    pub(crate) async fn run(&mut self, step: Step) -> Result<(), Failure> {
        let done = match step {
            Step::Plan => Box::pin(self.plan()).await,
            Step::Observe => self.observe().await,
            Step::Copy if self.is_synced => Ok(()),
            Step::Copy => Box::pin(self.visit()).await,
            Step::Pause => Box::pin(self.pause()).await,
            Step::Finish => Box::pin(self.finish()).await,
        };
        done.map_err(|failure| failure.map_reason(|reason| format!("{}: {reason}", self.log.topic)))
    }

    /// Changes nothing.
    async fn plan(&mut self) -> Result<(), Failure> {
        self.log.refresh().await?;
        self.seen = self.source.observe(&self.log.topic).await?;
        // The lag may consist of markers and aborted messages.
        if self.log.has_foreign_entries()
            && self.lag() > 0
            && (self.log.copied.messages == 0 || self.has_uncopied_entry().await?)
        {
            self.log.check_appendable()?;
        }
        self.check_resumable().await
    }

    async fn has_uncopied_entry(&self) -> Result<bool, Failure> {
        let mut feed = self.source.open(&self.log.topic, &self.seen, self.log.copied.next);
        Ok(!feed.next().await?.is_empty())
    }

    async fn check_resumable(&mut self) -> Result<(), Failure> {
        self.check_continuity()?;
        if !self.is_compared {
            Box::pin(compare(self.source, &self.seen, &self.log, self.log.in_sequence.saturating_sub(1))).await?;
            self.is_compared = true;
        }
        Ok(())
    }

    async fn observe(&mut self) -> Result<(), Failure> {
        let seen = self.source.observe(&self.log.topic).await?;
        self.seen.held_from = seen.held_from;
        self.has_changed = seen != self.seen;
        self.is_synced &= !self.has_changed && !seen.has_open_transaction;
        self.seen = seen;
        if self.is_synced && self.seen.held_from.is_none() {
            return Ok(());
        }
        self.source.hold(&self.log.topic, &self.seen, self.log.copied.next).await
    }

    /// Whether the source still has what follows the copy.
    fn check_continuity(&self) -> Result<(), Failure> {
        let topic = &self.log.topic;
        let stored = &self.seen.log;
        let next = self.log.scanned.max(self.log.copied.next);
        if self.log.copied.next > stored.end && (self.context.is_kafka() || !stored.is_empty()) {
            return Err(mismatch(stored.end));
        }
        if self.log.copied.messages == 0 || stored.start <= next {
            return Ok(());
        }
        if self.context.is_kafka() {
            let gap = format!(
                "Kafka deleted the offsets {} to {} before they were copied",
                next.entry,
                stored.start.previous().entry
            );
            if !self.context.options.accept_gaps {
                return Err(Failure::refused(format!("{gap}; raise its retention, and continue with --accept-gaps")));
            }
            self.context.warn(format!("{topic}: {gap}"));
        } else if self.seen.held_from.is_none_or(|held| held > next && held.entry.0 > 0) {
            self.context.warn(format!(
                "{topic}: the source may have deleted acknowledged or expired messages before they were copied"
            ));
        }
        Ok(())
    }

    async fn visit(&mut self) -> Result<(), Failure> {
        self.log.refresh().await?;
        self.is_compared &= self.log.copied.next <= self.seen.log.end;
        // A recreated Kafka topic uses the same offsets again, and may have outgrown the copy since the last visit.
        self.is_compared &= !self.context.is_kafka() || self.lag() == 0;
        self.check_resumable().await?;
        Box::pin(self.prepare_offsets()).await?;
        let is_complete = Box::pin(self.copy()).await?;
        // Markers and aborted records leave a gap at the end, and applications store the offset after it.
        let end = self.seen.log.end.entry.0.cast_unsigned();
        if is_complete
            && !self.log.has_foreign_entries()
            && self.log.offsets.as_ref().is_some_and(|kept| kept.end < end)
        {
            self.log.offsets = Some(self.log.raise_bounds(0..end).await?);
        }
        self.mirror.update(self.context, &mut self.log, &self.seen.cursors).await?;
        self.is_synced = is_complete;
        Ok(())
    }

    /// Marks an empty target as a copy, and decides whether it keeps Kafka's offsets.
    async fn prepare_offsets(&mut self) -> Result<(), Failure> {
        let log = &mut self.log;
        let is_kafka = self.context.is_kafka();
        let is_empty = log.copied.messages == 0 && !log.has_foreign_entries();
        if !is_kafka && !is_empty {
            return Ok(());
        }
        let mut bounds = log.read_bounds().await?;
        if is_empty && bounds.is_some() {
            let start = if is_kafka { self.seen.log.start.entry.0.cast_unsigned() } else { 0 };
            bounds = Some(log.raise_bounds(start..start).await?);
        }
        let is_aligned = log.copied.messages == 0 || log.copied.next == at_offset(log.copied.messages.cast_signed());
        log.offsets = bounds.filter(|_| is_kafka && is_aligned);
        if is_kafka && log.offsets.is_none() {
            self.context.warn(format!(
                "{}: its offsets can change, because an earlier version runs the target or began the copy. Those of groups are \
                 translated, but not those that applications store; to keep them, upgrade the target and delete the topic there",
                log.topic.partitioned()
            ));
        }
        Ok(())
    }

    /// Returns whether it has reached the observed end.
    async fn copy(&mut self) -> Result<bool, Failure> {
        let topic = self.log.topic.clone();
        let from = self.log.copied;
        let until = clock::now() + VISIT_TIME_MAX;
        let mut feed = self.source.open(&topic, &self.seen, from.next);
        let mut entries = feed.next().await?;
        if !entries.is_empty() {
            let mut writer = Box::pin(Writer::open(&mut self.log)).await?;
            if writer.sent != from {
                return Ok(false); // Entries of an interrupted visit have arrived meanwhile.
            }
            loop {
                let before = writer.sent;
                for entry in &entries {
                    writer.send(entry, |bytes| self.count(entry, bytes)).await?;
                }
                let passed = self.seen.spans.ordinal(writer.sent.next) - self.seen.spans.ordinal(before.next);
                self.reduce_lag(passed);
                entries = feed.next().await?;
                if entries.is_empty() || clock::now() >= until {
                    break;
                }
            }
            Box::pin(writer.close(&mut self.log)).await?;
        }
        if entries.is_empty() && !self.seen.has_open_transaction {
            self.log.scanned = self.seen.log.end;
        }
        Ok(entries.is_empty())
    }

    /// Counts an entry once, however often it is sent.
    fn count(&mut self, entry: &Entry, bytes: usize) {
        if entry.end() > self.counted {
            self.counted = entry.end();
            let mut status = self.context.status.borrow_mut();
            status.messages += u64::from(entry.messages());
            status.bytes += bytes as u64;
        }
    }

    fn reduce_lag(&self, positions: u64) {
        let mut status = self.context.status.borrow_mut();
        status.lag = status.lag.saturating_sub(positions);
    }

    /// Records trailing markers, so that the next run does not take their deletion for a gap.
    async fn pause(&mut self) -> Result<(), Failure> {
        if !self.context.is_kafka() || self.log.scanned <= self.log.copied.next {
            return Ok(());
        }
        self.log.refresh().await?;
        self.log.store_checkpoint().await
    }

    async fn finish(&self) -> Result<(), Failure> {
        let target = &self.context.target;
        let topic = &self.log.topic;
        let first = if self.context.options.verify { 0 } else { self.log.in_sequence.saturating_sub(1) };
        let surplus = compare(self.source, &self.seen, &self.log, first).await?;
        if surplus > 0 {
            self.context.warn(format!(
                "{topic}: the source no longer has the values of {surplus} of its keys, whose tombstones may have expired before \
                 they were copied; delete the topic in the target, and migrate it again"
            ));
        }
        self.log.store_checkpoint().await?;
        if self.seen.has_open_transaction {
            self.context
                .warn(format!("{topic}: an open transaction holds back messages; migrate again once it has ended"));
        }
        if self.seen.is_compacted {
            // From its first run on, compaction protects the latest values from retention.
            target.request("PUT", &format!("{}/compaction", path_of(topic)), None, &[409]).await?;
        }
        if self.seen.is_terminated && !self.seen.has_open_transaction {
            target.request("POST", &format!("{}/terminate", path_of(topic)), None, &[]).await?;
        }
        self.source.release(topic).await
    }
}
