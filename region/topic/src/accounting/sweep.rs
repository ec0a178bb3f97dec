//! Background sweep that loads unloaded topics which have a backlog or uncounted usage.
//!
//! After startup and after ownership changes, a node scans all log records and their usage marks. A topic with a subscription
//! backlog stays loaded; otherwise no metric, alert or listing would show the backlog. Other topics are unloaded once counted, or
//! skipped if they were closed cleanly. A mark without a log is deleted, and its stored bytes are subtracted.
//!
//! **Invariants**
//! - I1  at most [`COUNTING_MAX`] topics are counted at a time, to leave storage capacity for topics with clients.
//! - I2  a sweep that found work is followed by another, with exponential backoff; one that found none is the last.

use base::{Mono, OwnerId, TopicName, earliest};
use std::time::Duration;

pub const START_DELAY: Duration = Duration::from_secs(2);
/// Maximum doublings of the delay between sweeps (I2).
const DOUBLINGS_MAX: u32 = 8;

/// The running sweep and the start of the next one.
#[derive(Debug, Default)]
pub struct Sweep {
    has_started: bool,
    pub next: Option<Mono>,
    /// Consecutive sweeps that found work.
    streak: u32,
    /// Sequence number of the last request.
    pub seq: u64,
    pub pass: Option<SweepPass>,
}

#[derive(Debug, Default)]
pub struct SweepPass {
    pub due: Mono,
    /// The last key that was read.
    pub after: Option<String>,
    pub is_scanned: bool,
    pub has_found: bool,
    pub to_load: Vec<TopicName>,
    /// Topics that are being counted, each with its timeout.
    pub counting: Vec<(OwnerId, Mono)>,
}

impl Sweep {
    pub fn next_deadline(&self) -> Option<Mono> {
        self.pass.as_ref().map(|pass| pass.due).or(self.next)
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

    pub fn finish(&mut self, now: Mono, pass: &SweepPass) {
        if pass.has_found {
            self.next = earliest(self.next, Some(now + START_DELAY * (1 << self.streak.min(DOUBLINGS_MAX)))); // I2
        }
        self.streak = if pass.has_found { self.streak + 1 } else { 0 };
    }
}
