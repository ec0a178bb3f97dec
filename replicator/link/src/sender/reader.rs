//! The sender's read position in the log, with one read at a time.
//!
//! **Invariants**
//! - I1  at most one read is outstanding; the response to any other is ignored.
//! - I2  after an empty response nothing is read until the log has grown.

use base::{Mono, Position};
use std::num::NonZeroU64;

#[derive(Clone, Copy, Debug)]
struct Outstanding {
    seq: u64,
    /// The end of the log when the read was made.
    tail: Position,
}

#[derive(Debug)]
pub(crate) struct Reader {
    /// Everything up to here was read in this attempt, or need not be.
    after: Position,
    outstanding: Option<Outstanding>,
    next_seq: u64,
    /// The log ended here when a read found nothing more.
    exhausted_at: Option<Position>,
    retry_at: Option<Mono>,
    /// `retry_at` is due to throttling, not to a failed read.
    is_throttled: bool,
    /// The publish time (Unix ms) of the next entry, while it waits for the link to open or for its format to be announced.
    blocked_ms: Option<u64>,
    /// While streaming: the next entry needs this much room in the window; no use reading it yet.
    room_needed: Option<NonZeroU64>,
}

impl Reader {
    pub(crate) fn new(after: Position) -> Self {
        Self {
            after,
            outstanding: None,
            next_seq: 0,
            exhausted_at: None,
            retry_at: None,
            is_throttled: false,
            blocked_ms: None,
            room_needed: None,
        }
    }

    /// Moves the read position; the response to an outstanding read is ignored.
    pub(crate) fn seek(&mut self, after: Position) {
        *self = Self { next_seq: self.next_seq, ..Self::new(after) };
    }

    /// Whether the log has something unread.
    pub(crate) fn has_more(&self, tail: Position) -> bool {
        self.after < tail && self.exhausted_at != Some(tail) // I2
    }

    /// Starts a read if there are unread entries and nothing blocks it; returns its sequence number.
    pub(crate) fn begin(&mut self, tail: Position) -> Option<u64> {
        if self.outstanding.is_some() || self.retry_at.is_some() || self.blocked_ms.is_some() || !self.has_more(tail) {
            return None;
        }
        let seq = self.next_seq;
        self.next_seq += 1;
        self.outstanding = Some(Outstanding { seq, tail }); // I1: there was none.
        Some(seq)
    }

    /// Completes the outstanding read if `seq` matches it; returns whether it did.
    pub(crate) fn finish(&mut self, seq: u64) -> bool {
        let matches = self.outstanding.is_some_and(|read| read.seq == seq);
        if matches {
            self.outstanding = None;
        }
        matches
    }

    /// Records that the read found nothing up to the end of the log at that time.
    pub(crate) fn record_exhausted(&mut self, seq: u64) {
        if let Some(read) = self.outstanding
            && read.seq == seq
        {
            self.exhausted_at = Some(read.tail);
        }
    }

    pub(crate) fn advance(&mut self, position: Position) {
        assert!(position > self.after, "LinkSender: entries ascend, {position} after {}", self.after);
        self.after = position;
        self.room_needed = None;
    }

    pub(crate) fn pause_until(&mut self, at: Mono) {
        self.retry_at = Some(at);
    }

    pub(crate) fn throttle_until(&mut self, at: Mono) {
        self.retry_at = Some(at);
        self.is_throttled = true;
    }

    pub(crate) fn is_throttled(&self) -> bool {
        self.is_throttled
    }

    pub(crate) fn block(&mut self, published_ms: u64) {
        self.blocked_ms = Some(published_ms);
    }

    pub(crate) fn wait_for_room(&mut self, cost: u64) {
        self.room_needed = NonZeroU64::new(cost);
    }

    pub(crate) fn on_deadline(&mut self, now: Mono) {
        if self.retry_at.is_some_and(|at| now >= at) {
            self.end_pause();
        }
    }

    pub(crate) fn end_pause(&mut self) {
        self.retry_at = None;
        self.is_throttled = false;
    }

    pub(crate) fn after(&self) -> Position {
        self.after
    }

    pub(crate) fn room_needed(&self) -> Option<u64> {
        self.room_needed.map(NonZeroU64::get)
    }

    pub(crate) fn retry_at(&self) -> Option<Mono> {
        self.retry_at
    }

    pub(crate) fn blocked_ms(&self) -> Option<u64> {
        self.blocked_ms
    }
}
