//! Search by the timestamps that Kafka's consumers see, which need not ascend.
//!
//! It reads the log in order, one slice at a time, and skips the spans that the time index rules out. Up to the horizon it reads the
//! compacted log, as a consumer does. The largest timestamp is searched in the spans with the highest bound first; a second pass
//! follows if that record is no longer readable.

use crate::log::TopicLog;
use crate::log::time_index::{Span, spans, time_ms};
use api::offsets::TimedOffset;
use base::{EntryData, Now, Position};
use bytes::{Bytes, BytesMut};
use entry::{EntryFormat, EntryView};
use managed::Entry;
use std::cmp::Reverse;
use std::collections::VecDeque;
use subscription::log_start::LogStart;
use wire::stored::StoredHead;

/// A record, and the position of its entry.
pub(super) type Found = Option<(TimedOffset, Position)>;

pub(super) enum TimeStep {
    ReadLog(Position),
    ReadCompacted(Position),
    /// Searches the records of a batch. It is for the thread pool, because they may be compressed.
    Search(Box<dyn FnOnce() -> Found + Send>),
    Done(Option<TimedOffset>),
}

#[derive(Debug)]
pub(super) struct RecordSearch {
    /// `None` finds the largest timestamp.
    target_ms: Option<u64>,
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

impl RecordSearch {
    pub(super) fn new(target_ms: Option<u64>, start_offset: u64, last: Position, log: &TopicLog) -> Self {
        let dropped = log.compacted.horizon().is_none().then(|| log.ledger.chain().dropped_up_to());
        let first = dropped.max(LogStart::of(&log.ledger).map(|start| start.after)).unwrap_or(Position::EARLIEST);
        let bounds = spans(log).filter(|span| span.last > first && span.after < last).map(|span| span.max_ms);
        let min_ms = target_ms.or_else(|| bounds.max()).unwrap_or(0);
        let (gap, horizon, best, candidates) = (None, None, None, VecDeque::new());
        Self { target_ms, start_offset, first, last, min_ms, at: first, until: first, gap, horizon, candidates, best }
    }

    /// Whether a record of this time, at this position or later, would be a better result.
    fn is_better(&self, time_ms: u64, position: Position) -> bool {
        match (self.target_ms, self.best) {
            (Some(target_ms), best) => best.is_none() && time_ms >= target_ms,
            (None, best) => best.is_none_or(|(best, at)| (time_ms, Reverse(position)) > (best.time_ms, Reverse(at))),
        }
    }

    pub(super) fn handle_found(&mut self, found: Found) {
        self.best = found.filter(|(found, position)| self.is_better(found.time_ms, *position)).or(self.best);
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
            (self.at, self.min_ms) = (self.first, 0);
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
            let Some(head) = head.filter(|_| self.is_better(time_ms, position)) else { continue };
            let (first, target_ms) = (head.first_index(), self.target_ms);
            let offset = first.max(self.start_offset);
            if EntryView::of(&data).is_ok_and(|view| view.is_batch) {
                return Some(TimeStep::Search(Box::new(move || {
                    let batch = as_kafka_batch(&data, &head)?;
                    let (delta, time_ms) = entry::kafka::find_by_time(&batch, offset - first, target_ms)?;
                    Some((TimedOffset { offset: first + delta, time_ms }, position))
                })));
            }
            self.best = Some((TimedOffset { offset, time_ms }, position));
        }
        None
    }

    /// Moves to the next span or gap that has to be read. Other searches may have added spans since the last call.
    fn skip_spans(&mut self, log: &TopicLog) {
        let (mut until, mut is_gap) = (self.last, true);
        for span in spans(log) {
            if span.last <= self.at {
                continue;
            }
            let is_compacted = log.kafka_horizon() > Some(self.at);
            is_gap = span.after > self.at && (is_compacted || log.ledger.chain().next(self.at) <= span.after);
            if is_gap || (span.max_ms >= self.min_ms && self.is_better(span.max_ms, self.at.next())) {
                until = if is_gap { span.after } else { span.last };
                break;
            }
            (self.at, is_gap) = (span.last, true);
        }
        self.until = until.min(self.last);
        self.gap = is_gap.then(|| self.gap.filter(|gap| gap.last == self.at).unwrap_or_else(|| Span::after(self.at)));
    }

    /// Takes the result of a read; no entries mean that its log has none left. Returns false if the log does have some.
    pub(super) fn handle_entries(&mut self, entries: Vec<Entry>, now: Now, log: &mut TopicLog) -> bool {
        if self.horizon.is_none() && log.kafka_horizon() > Some(self.at) {
            return true; // A compaction has ended meanwhile, so the read may have missed trimmed entries.
        }
        let end = match entries.last() {
            Some(entry) => entry.position.min(self.horizon.unwrap_or(Position::LATEST)),
            None if self.horizon.is_none() && log.ledger.chain().entries_after(self.at) > 0 => return false,
            None => self.horizon.unwrap_or(self.until),
        };
        self.at = end.min(self.until);
        for entry in entries.into_iter().take_while(|entry| entry.position <= self.at) {
            let time_ms = time_ms(&entry.data);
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
        true
    }
}
