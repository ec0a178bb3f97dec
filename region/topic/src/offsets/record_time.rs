//! Search by the timestamps that Kafka's consumers see, which need not ascend.
//!
//! It reads the log in order, one slice at a time, and skips the spans that the time index rules out. Up to the horizon it reads the
//! compacted log, as a consumer does. The largest timestamp is searched in the spans with the highest bound first; a second pass
//! follows if that record is no longer readable.

use crate::log::TopicLog;
use crate::log::time_index::{Span, spans};
use crate::log::time_rule::TimeRule;
use api::offsets::TimedOffset;
use base::{EntryData, Now, Position};
use bytes::{Bytes, BytesMut};
use entry::{EntryFormat, EntryView};
use managed::Entry;
use std::cmp::Reverse;
use std::collections::VecDeque;
use subscription::log_start::{LogStart, deleted_before};
use wire::stored::StoredHead;

/// A job stops when it has decompressed so many bytes.
const JOB_BYTES_MAX: usize = 16 << 20;

/// A record, and the position of its entry.
type Found = Option<(TimedOffset, Position)>;

pub(super) enum JobOutput {
    Found(Found),
    /// The entries up to a position, each with an upper bound of its timestamps.
    Slice(Vec<(u64, Entry)>, Position),
}

pub(super) enum TimeStep {
    ReadLog(Position),
    ReadCompacted(Position),
    /// Reads the records of batches. It is for the thread pool, because they may be compressed.
    Search(Box<dyn FnOnce() -> JobOutput + Send>),
    Done(Option<TimedOffset>),
}

#[derive(Debug)]
pub(super) struct RecordSearch {
    /// `None` finds the largest timestamp.
    target_ms: Option<u64>,
    /// Earlier records do not count.
    floor_ms: u64,
    /// Messages of other protocols do not count.
    is_kafka_only: bool,
    start_offset: u64,
    /// The entries after `first` up to `last` are readable.
    first: Position,
    last: Position,
    /// Spans with a lower bound are skipped in this pass.
    min_ms: u64,
    /// The entries up to here have been read or skipped.
    at: Position,
    /// The end of the span, or of the gap between spans, that is being read.
    until: Position,
    /// The span that is being built in a gap.
    gap: Option<Span>,
    /// The horizon, while the compacted log is being read.
    horizon: Option<Position>,
    /// Entries that were read, whose records may have to be searched.
    candidates: VecDeque<(u64, Entry)>,
    best: Found,
}

fn as_kafka_batch(data: &EntryData, head: &StoredHead) -> Option<Bytes> {
    if head.format == EntryFormat::Kafka {
        return Some(data.body.clone());
    }
    let mut converted = BytesMut::new();
    entry::kafka::append_live(data, &[], &mut converted).ok()?;
    Some(converted.freeze())
}

fn decode_slice(entries: Vec<Entry>, end: Position) -> JobOutput {
    let mut slice = Vec::new();
    let mut cost = 0;
    for entry in entries {
        let position = entry.position;
        slice.push((entry::decode_record_time_ms(&entry.data, &mut cost), entry));
        if cost >= JOB_BYTES_MAX {
            return JobOutput::Slice(slice, position);
        }
    }
    JobOutput::Slice(slice, end)
}

impl RecordSearch {
    pub(super) fn new(target_ms: Option<u64>, start_offset: u64, last: Position, log: &TopicLog) -> Self {
        Self::between(Position::EARLIEST, last, target_ms, start_offset, log)
    }

    /// Finds the largest timestamp that has not expired, in the ledger that ends at `last`.
    pub(super) fn for_retention(last: Position, rule: TimeRule, now: Now, log: &TopicLog) -> Self {
        let search = Self::between(Position::new(last.ledger, -1), last, None, deleted_before(log.ledger()), log);
        let floor_ms = now.wall_ms.saturating_sub(rule.retention_ms) + 1;
        let min_ms = if search.min_ms < floor_ms { 0 } else { search.min_ms }; // No span is worth a pass of its own.
        Self { floor_ms, min_ms, is_kafka_only: rule.is_kafka_only, ..search }
    }

    fn between(after: Position, last: Position, target_ms: Option<u64>, start_offset: u64, log: &TopicLog) -> Self {
        let dropped = log.compacted().horizon().is_none().then(|| log.chain().dropped_up_to());
        let first = dropped.max(LogStart::of(log.ledger()).map(|start| start.after)).unwrap_or(after).max(after);
        let bounds = spans(log).filter(|span| span.last > first && span.after < last).map(|span| span.max_ms);
        let min_ms = target_ms.or_else(|| bounds.max()).unwrap_or(0);
        let gap = None;
        let horizon = None;
        let best = None;
        let candidates = VecDeque::new();
        Self {
            target_ms,
            floor_ms: 0,
            is_kafka_only: false,
            start_offset,
            first,
            last,
            min_ms,
            at: first,
            until: first,
            gap,
            horizon,
            candidates,
            best,
        }
    }

    /// Whether a record of this time, at this position or later, would be a better result.
    fn is_better(&self, time_ms: u64, position: Position) -> bool {
        match (self.target_ms, self.best) {
            _ if time_ms < self.floor_ms => false,
            (Some(target_ms), best) => best.is_none() && time_ms >= target_ms,
            (None, best) => best.is_none_or(|(best, at)| (time_ms, Reverse(position)) > (best.time_ms, Reverse(at))),
        }
    }

    pub(super) fn handle_job(&mut self, output: JobOutput, now: Now, log: &mut TopicLog) -> TimeStep {
        match output {
            JobOutput::Found(found) => {
                self.best = found.filter(|(found, position)| self.is_better(found.time_ms, *position)).or(self.best);
            }
            JobOutput::Slice(slice, end) => self.add_slice(slice, end, now, log),
        }
        self.next(log)
    }

    pub(super) fn next(&mut self, log: &TopicLog) -> TimeStep {
        if let Some(search) = self.search_candidates() {
            return search;
        }
        let best = self.best.map(|(best, _)| best);
        if self.target_ms.is_some() && best.is_some() {
            return TimeStep::Done(best);
        }
        self.skip_spans(log);
        if self.at >= self.last && self.target_ms.is_none() && best.map_or(0, |best| best.time_ms) < self.min_ms {
            self.at = self.first;
            self.min_ms = 0;
            self.skip_spans(log);
        }
        self.horizon = log.kafka_horizon().filter(|horizon| *horizon > self.at);
        match self.horizon {
            _ if self.at >= self.last => TimeStep::Done(best),
            Some(_) => TimeStep::ReadCompacted(self.at.next()),
            None => TimeStep::ReadLog(self.at.next()),
        }
    }

    fn search_candidates(&mut self) -> Option<TimeStep> {
        while let Some((time_ms, Entry { position, data })) = self.candidates.pop_front() {
            let head = StoredHead::decode(&data.head).ok().filter(|head| head.index >= self.start_offset);
            let head = head.filter(|head| head.format == EntryFormat::Kafka || !self.is_kafka_only);
            let Some(head) = head.filter(|_| self.is_better(time_ms, position)) else { continue };
            let first = head.first_index();
            let target_ms = self.target_ms;
            let offset = first.max(self.start_offset);
            if EntryView::of(&data).is_ok_and(|view| view.is_batch) {
                let find = move || {
                    let batch = as_kafka_batch(&data, &head)?;
                    let (delta, time_ms) = entry::kafka::find_by_time(&batch, offset - first, target_ms)?;
                    Some((TimedOffset { offset: first + delta, time_ms }, position))
                };
                return Some(TimeStep::Search(Box::new(move || JobOutput::Found(find()))));
            }
            self.best = Some((TimedOffset { offset, time_ms }, position));
        }
        None
    }

    /// Moves to the next span or gap that has to be read. Other searches may have added spans since the last call.
    fn skip_spans(&mut self, log: &TopicLog) {
        let mut until = self.last;
        let mut is_gap = true;
        for span in spans(log) {
            if span.last <= self.at {
                continue;
            }
            let is_compacted = log.kafka_horizon() > Some(self.at);
            is_gap = span.after > self.at && (is_compacted || log.chain().next(self.at) <= span.after);
            if is_gap || (span.max_ms >= self.min_ms && self.is_better(span.max_ms, self.at.next())) {
                until = if is_gap { span.after } else { span.last };
                break;
            }
            self.at = span.last;
            is_gap = true;
        }
        self.until = until.min(self.last);
        self.gap = is_gap.then(|| self.gap.filter(|gap| gap.last == self.at).unwrap_or_else(|| Span::after(self.at)));
    }

    /// Takes the result of a read; no entries mean that its log has none left. `None` if the log does have some.
    pub(super) fn handle_entries(&mut self, mut entries: Vec<Entry>, now: Now, log: &mut TopicLog) -> Option<TimeStep> {
        if self.horizon.is_none() && log.kafka_horizon() > Some(self.at) {
            // A compaction has ended meanwhile, so the read may have missed trimmed entries.
            return Some(self.next(log));
        }
        let end = match entries.last() {
            Some(entry) => entry.position.min(self.horizon.unwrap_or(Position::LATEST)),
            None if self.horizon.is_none() && log.chain().entries_after(self.at) > 0 => return None,
            None => self.horizon.unwrap_or(self.until),
        };
        let end = end.min(self.until);
        entries.retain(|entry| entry.position <= end);
        let time_ms = |Entry { data, .. }: &Entry| entry::record_time_ms(&EntryView::of(data).ok()?, &data.body);
        let Some(times) = entries.iter().map(time_ms).collect::<Option<Vec<_>>>() else {
            return Some(TimeStep::Search(Box::new(move || decode_slice(entries, end))));
        };
        self.add_slice(times.into_iter().zip(entries).collect(), end, now, log);
        Some(self.next(log))
    }

    fn add_slice(&mut self, slice: Vec<(u64, Entry)>, end: Position, now: Now, log: &mut TopicLog) {
        self.at = end;
        for (time_ms, entry) in slice {
            self.gap.iter_mut().for_each(|gap| gap.extend(entry.position, time_ms, entry.data.body.len() as u64));
            self.candidates.push_back((time_ms, entry));
        }
        if self.target_ms.is_none() {
            self.candidates.make_contiguous().sort_by_key(|(time_ms, _)| Reverse(*time_ms));
        }
        self.gap.iter_mut().for_each(|gap| gap.last = self.at);
        // The end of the log still grows, so it is stored only in full spans.
        let is_closed = self.at == self.until && self.until < self.last;
        if let Some(span) = self.gap.take_if(|gap| gap.is_full() || is_closed) {
            span.store(now, log);
        }
    }
}
