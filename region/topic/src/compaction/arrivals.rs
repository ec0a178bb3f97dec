//! When the entries after the horizon were stored, for Kafka's compaction lags and `segment.ms`.
//!
//! It reads no entry: it samples the end of the log, and uses the closing times of the ledgers that were written before.
//!
//! **Invariants**
//! - I1  no entry of a span was stored after its `last_ms`.
//! - I2  there are at most [`SPANS_MAX`] spans.

use base::Position;
use managed::Chain;
use std::collections::VecDeque;

const SPANS_MAX: usize = 32;
/// A span covers this fraction (1/n) of the minimum lag, which is how much longer than that lag an entry may wait.
const SPANS_PER_LAG: u64 = 16;
const SPAN_MS_MIN: u64 = 100;

/// Consecutive entries. Times are Unix milliseconds.
#[derive(Clone, Copy, Debug)]
pub(super) struct Span {
    pub end: Position,
    /// When the first entry was stored, or else when its ledger was closed.
    pub first_ms: u64,
    /// `first_ms` is the closing time, so the entry may be much older.
    pub is_estimate: bool,
    pub last_ms: u64,
}

#[derive(Debug, Default)]
pub(super) struct Arrivals {
    /// Oldest first.
    spans: VecDeque<Span>,
}

impl Arrivals {
    /// Adds the new entries, and forgets those up to the horizon.
    pub(super) fn update(&mut self, chain: &Chain, horizon: Position, min_lag_ms: u64, now_ms: u64) {
        let removed = horizon.max(chain.first().previous());
        while self.spans.pop_front_if(|span| span.end <= removed).is_some() {}
        let known = self.spans.back().map_or(removed, |span| span.end);
        let span_ms = (min_lag_ms / SPANS_PER_LAG).max(SPAN_MS_MIN);
        for info in chain.ledgers_from(known.ledger) {
            let end = Position::new(info.ledger, info.entries.cast_signed() - 1);
            if info.entries > 0 && end > known {
                let time_ms = info.closed_ms.unwrap_or(now_ms);
                self.push(
                    Span { end, first_ms: time_ms, is_estimate: info.closed_ms.is_some(), last_ms: time_ms },
                    span_ms,
                );
            }
        }
    }

    fn push(&mut self, new: Span, span_ms: u64) {
        if let Some(last) = self.spans.back_mut().filter(|last| new.last_ms.saturating_sub(last.first_ms) < span_ms) {
            return last.extend(new);
        }
        if self.spans.len() == SPANS_MAX
            && let Some(second) = self.spans.remove(1)
        {
            self.spans[0].extend(second); // I2
        }
        self.spans.push_back(new);
    }

    pub(super) fn oldest(&self) -> Option<Span> {
        self.spans.front().copied()
    }

    /// The last position that is known to be `lag_ms` old, and the time at which a later one will be.
    pub(super) fn older_than(&self, lag_ms: u64, now_ms: u64) -> (Position, Option<u64>) {
        let mut end = Position::EARLIEST;
        for span in &self.spans {
            let old_at_ms = span.last_ms.saturating_add(lag_ms);
            if old_at_ms > now_ms {
                return (end, Some(old_at_ms));
            }
            end = span.end;
        }
        (end, None)
    }
}

impl Span {
    fn extend(&mut self, next: Self) {
        self.end = next.end;
        self.last_ms = next.last_ms.max(self.last_ms); // I1
    }
}
