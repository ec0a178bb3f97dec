//! Background sweep that reads the summaries of evicted topics, and loads the topics without one that have a backlog, uncounted
//! usage or an unfinished offload.
//!
//! After startup and after ownership changes, a node scans all log records and their usage marks. A topic with a subscription
//! backlog stays loaded until it is evicted; otherwise no metric, alert or listing would show the backlog. Other topics are unloaded
//! once counted, or skipped if they were closed cleanly. A mark without a log is deleted, and its stored bytes are subtracted.
//!
//! **Invariants**
//! - I2  a sweep that found work is followed by another, with exponential backoff; one that found none is the last.

use base::{Backoff, Mono, earliest};
use std::time::Duration;

pub const START_DELAY: Duration = Duration::from_secs(2);
/// The delay between consecutive sweeps (I2).
const REPEAT: Backoff = Backoff::new(START_DELAY, Duration::from_secs(512));

/// When the next sweep starts; the broker runs it.
#[derive(Debug, Default)]
pub struct Sweep {
    has_started: bool,
    next: Option<Mono>,
    /// Consecutive sweeps that found work.
    streak: u32,
    summaries: Summaries,
}

/// Whether the stored summaries of this shard's topics are in memory.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Summaries {
    #[default]
    Unread,
    Reading,
    Read,
}

impl Sweep {
    pub fn next_start(&self) -> Option<Mono> {
        self.next
    }

    /// Records that the scheduled sweep has started.
    pub fn begin(&mut self) {
        self.next = None;
        if self.summaries == Summaries::Unread {
            self.summaries = Summaries::Reading;
        }
    }

    /// Records that the running sweep has read all records.
    pub fn record_scanned(&mut self) {
        if self.summaries == Summaries::Reading {
            self.summaries = Summaries::Read;
        }
    }

    /// Called when this shard may own other topics now.
    pub fn handle_owners_changed(&mut self, now: Mono) {
        self.summaries = Summaries::Unread;
        self.schedule(now);
    }

    /// Whether a topic that is neither loaded nor known as evicted has no summary.
    pub fn has_read_summaries(&self) -> bool {
        self.summaries == Summaries::Read
    }

    /// Called on metadata updates; the first call schedules the first sweep.
    pub fn ensure_started(&mut self, now: Mono) {
        if !std::mem::replace(&mut self.has_started, true) {
            self.schedule(now);
        }
    }

    pub fn schedule(&mut self, now: Mono) {
        self.next = earliest(self.next, Some(now + START_DELAY));
    }

    pub fn finish(&mut self, now: Mono, has_found: bool) {
        if has_found {
            self.next = earliest(self.next, Some(now + REPEAT.delay(self.streak))); // I2
        }
        self.streak = if has_found { self.streak + 1 } else { 0 };
    }
}
