//! Background sweep that loads unloaded topics which have a backlog, uncounted usage or an unfinished offload.
//!
//! After startup and after ownership changes, a node scans all log records and their usage marks. A topic with a subscription
//! backlog stays loaded; otherwise no metric, alert or listing would show the backlog. Other topics are unloaded once counted, or
//! skipped if they were closed cleanly. A mark without a log is deleted, and its stored bytes are subtracted.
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
}

impl Sweep {
    pub fn next_start(&self) -> Option<Mono> {
        self.next
    }

    /// Records that the scheduled sweep has started.
    pub fn begin(&mut self) {
        self.next = None;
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
