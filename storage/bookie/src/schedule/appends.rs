//! Chooses the appends that share a group commit.
//!
//! Small entries of quiet ledgers go into the next group. All other records wait in the bulk queue. While a quiet topic is being
//! written, a group takes only as many bulk bytes as lengthen its commit by `bulk_percent`, and a larger record is sliced.
//!
//! **Invariants**
//! - I1  the records of a ledger keep their order. Only entries overtake, and never the record of a loss.
//! - I2  the bulk queue is FIFO, so tenants keep the shares that brokers give them.
//! - I3  without a quiet topic, groups are as large as the layout allows.
//! - I4  the bulk queue advances in all but one of [`PROBE_INTERVAL`] commits, however many quiet ledgers there are.

use super::cost::CommitCost;
use crate::disk::{AppendId, Record};
use crate::layout::{GroupWriter, LayoutOptions, NextWrite, RecordKind, RecordView, SyncRule};
use base::{FixedMap, LedgerId, Mono};
use std::collections::VecDeque;
use std::time::Duration;

/// The period over which a ledger's bytes are counted.
const PERIOD: Duration = Duration::from_millis(100);
/// Groups stay bounded for this long after a write of a quiet topic.
const HOLD: Duration = Duration::from_millis(250);
/// This many small writes are the most that a quiet ledger writes per period, and the lowest bound on a group's bulk bytes.
const BULK_FACTOR: u64 = 8;
/// One of this many bounded commits has no bulk bytes, to measure the fixed time.
const PROBE_INTERVAL: u32 = 16;

#[derive(Debug, Default)]
struct LedgerActivity {
    /// Recent bytes; they decay with each period.
    bytes: u64,
    /// The number of the ledger's last record in the bulk queue.
    last_bulk: u64,
    /// It has entries without a head, so it holds cursors or an index. A lone heavy topic writes such ledgers too (I3).
    is_auxiliary: bool,
}

/// The records that were queued when an fsync was requested.
#[derive(Clone, Copy, Debug)]
struct SyncRequest {
    last_bulk: u64,
    /// Some are still in the quiet queue.
    has_quiet: bool,
}

/// The queue in front of one log's [`GroupWriter`].
#[derive(Debug, Default)]
pub struct AppendScheduler {
    bulk_percent: u64,
    small_bytes: u64,
    group_bytes_max: u64,
    quiet: Vec<(AppendId, Record)>,
    bulk: VecDeque<(AppendId, Record)>,
    /// Bulk records are numbered from 1. Those up to `bulk_ordered` precede anything that the writer gets from now on.
    bulk_pushed: u64,
    bulk_ordered: u64,
    last_loss: u64,
    ledgers: FixedMap<LedgerId, LedgerActivity>,
    period_end: Mono,
    /// The ledger of the quiet topic that was written last, and until when it counts.
    quiet_topic: Option<(LedgerId, Mono)>,
    cost: CommitCost,
    commits_since_probe: u32,
    /// The last plan measures the fixed time.
    is_probing: bool,
    sync_request: Option<SyncRequest>,
}

impl AppendScheduler {
    /// With a `bulk_percent` of 0, all appends are written in FIFO order. `small_bytes` is [`super::SMALL_WRITE_BYTES`], or less
    /// in simulations.
    pub fn new(layout: LayoutOptions, bulk_percent: u32, small_bytes: u64) -> Self {
        let bulk_percent = bulk_percent.into();
        let group_bytes_max = layout.group_bytes_max;
        Self { bulk_percent, small_bytes, group_bytes_max, ..Self::default() }
    }

    /// Queues one record.
    ///
    /// # Panics
    /// If `layout` did not build the record.
    pub fn push(&mut self, now: Mono, id: AppendId, record: Record) {
        let Some(RecordView { kind, ledger, cached, .. }) = RecordView::decode(&record.header) else {
            panic!("AppendScheduler: a record that was built here can be read");
        };
        self.decay(now);
        let len = record.len() as u64;
        let activity = self.ledgers.entry(ledger).or_default();
        activity.bytes += len;
        activity.is_auxiliary |= record.head.is_empty();
        let is_light = len <= self.small_bytes && activity.bytes <= self.small_bytes * BULK_FACTOR;
        let may_overtake = kind == RecordKind::Entry && activity.last_bulk.max(self.last_loss) <= self.bulk_ordered; // I1
        // Groups are bounded only for a topic whose producers wait for the fsync (I3).
        if is_light && kind == RecordKind::Entry && !activity.is_auxiliary && !cached {
            self.quiet_topic = Some((ledger, now + HOLD));
        } else if !is_light && self.quiet_topic.is_some_and(|(quiet, _)| quiet == ledger) {
            self.quiet_topic = None;
        }

        if is_light && may_overtake && self.bulk_percent > 0 {
            return self.quiet.push((id, record));
        }
        self.bulk_pushed += 1;
        activity.last_bulk = self.bulk_pushed;
        if kind == RecordKind::Loss {
            self.last_loss = self.bulk_pushed;
        }
        self.bulk.push_back((id, record)); // I2
    }

    /// Whether a quiet topic was written recently.
    pub fn has_quiet_topic(&self, now: Mono) -> bool {
        self.quiet_topic.is_some_and(|(_, until)| now < until)
    }

    /// Gives the writer the records of the next group, and returns [`GroupWriter::next_write`].
    pub fn next_write(&mut self, now: Mono, writer: &mut GroupWriter) -> NextWrite {
        self.is_probing = false;

        // A request for an fsync lasts until all the records that it covers have been planned.
        if let Some(request) = self.sync_request
            && !request.has_quiet
            && request.last_bulk <= self.bulk_ordered
            && !writer.has_queued()
        {
            self.sync_request = None;
        }

        if writer.accepts_records() {
            let quiet_bytes = self.release_quiet(writer);
            if !writer.is_slicing() && !self.bulk.is_empty() {
                self.release_bulk(now, quiet_bytes, writer);
            }
        }

        let mut next = writer.next_write();
        if self.sync_request.is_some()
            && let NextWrite::Write(plan) = &mut next
        {
            plan.sync = plan.sync.max(SyncRule::Immediate);
        }
        // Quiet entries can overtake a record that is still being sliced, so it does not count as ordered (I1).
        self.bulk_ordered = self.bulk_pushed - self.bulk.len() as u64 - u64::from(writer.is_slicing());
        next
    }

    /// Gives the writer all quiet entries, and returns their bytes.
    fn release_quiet(&mut self, writer: &mut GroupWriter) -> u64 {
        if let Some(request) = &mut self.sync_request {
            request.has_quiet = false;
        }
        let mut bytes = 0;
        for (id, record) in self.quiet.drain(..) {
            bytes += record.len() as u64;
            writer.push(id, record);
        }
        bytes
    }

    /// Has the records that are queued now fsynced as soon as they are written.
    pub fn request_sync(&mut self) {
        self.sync_request = Some(SyncRequest { last_bulk: self.bulk_pushed, has_quiet: !self.quiet.is_empty() });
    }

    /// With write caching, the unsynced bytes at which the next plan must wait, because a quiet topic's fsync would cover them.
    pub fn unsynced_bytes_max(&self, now: Mono) -> Option<u64> {
        (self.bulk_percent > 0 && self.has_quiet_topic(now))
            .then(|| if self.is_probing { 0 } else { self.bulk_bytes_max(0) })
    }

    /// Records how long the write and fsync of a plan took, or the fsync of cached plans.
    pub fn record_commit(&mut self, bytes: u64, took: Duration) {
        self.commits_since_probe = self.commits_since_probe.saturating_add(1);
        if bytes <= 2 * self.small_bytes {
            self.cost.record_small(took);
        } else if bytes >= self.small_bytes * BULK_FACTOR / 2 {
            self.cost.record_large(bytes, took);
        }
    }

    fn release_bulk(&mut self, now: Mono, quiet_bytes: u64, writer: &mut GroupWriter) {
        let bound = (self.bulk_percent > 0 && self.has_quiet_topic(now)).then(|| self.bulk_bytes_max(quiet_bytes));
        let may_probe = bound.is_some() && (1..=self.small_bytes).contains(&quiet_bytes);
        if may_probe && self.commits_since_probe >= PROBE_INTERVAL {
            self.commits_since_probe = 0;
            self.is_probing = true;
            return; // I4
        }
        let mut taken = 0;
        while let Some((id, record)) = self.bulk.pop_front() {
            let len = record.len() as u64;
            // The bound is rounded to the nearest record, so that groups meet it on average.
            let is_full = bound.is_some_and(|bound| taken + len / 2 > bound);
            if taken > 0 && (is_full || quiet_bytes + taken + len > self.group_bytes_max) {
                return self.bulk.push_front((id, record));
            }
            if let Some(slice_bytes) = bound.filter(|_| is_full) {
                return writer.push_sliced(id, record, slice_bytes);
            }
            taken += len;
            writer.push(id, record);
        }
    }

    fn bulk_bytes_max(&self, quiet_bytes: u64) -> u64 {
        let without_bulk = self.cost.bytes_per_fixed_time().saturating_add(quiet_bytes);
        (without_bulk.saturating_mul(self.bulk_percent) / 100).max(self.small_bytes * BULK_FACTOR)
    }

    /// Deducts a quiet ledger's allowance for each period that has ended, and forgets the ledgers with nothing left.
    fn decay(&mut self, now: Mono) {
        if now < self.period_end {
            return;
        }
        let periods = 1 + (now.since(self.period_end).as_nanos() / PERIOD.as_nanos()) as u64;
        let allowance = self.small_bytes * BULK_FACTOR;
        self.period_end = now + PERIOD;
        self.ledgers.retain(|_, activity| {
            // However large its burst, a ledger is quiet again after four periods.
            activity.bytes = activity.bytes.min(4 * allowance).saturating_sub(allowance.saturating_mul(periods));
            activity.bytes > 0 || activity.last_bulk > self.bulk_ordered
        });
    }
}
