//! One transaction that is open on the topic.

use super::positions::{BLOCK_RUNS_MAX, Block, Run, decode_block, encode_blocks, push_run};
use api::producer_txn::ProducerEpoch;
use api::txn::{Access, Registration};
use base::{Mono, Now, Position};
use std::time::Duration;

/// When the coordinator is first asked about a transaction that stays open; the pauses double from here.
pub(super) const RESOLVE_AFTER: Duration = Duration::from_secs(4);
const RESOLVE_PAUSE_MIN: Duration = Duration::from_millis(500);
const RESOLVE_PAUSE_MAX: Duration = Duration::from_secs(30);
/// Runs that one step of an abort hides.
const SLICE_RUNS: usize = 1_024;

#[derive(Debug)]
pub(super) struct Open {
    pub(super) owner: Option<String>,
    pub(super) producer: Option<ProducerEpoch>,
    pub(super) deadline_ms: u64,
    /// By [`Access`]: the journal's push that stores the registration.
    pub(super) registered: [Option<u64>; 2],
    /// Its entries are after this position; `None` unless it may publish.
    pub(super) after: Option<Position>,
    pub(super) first: Option<Position>,
    pub(super) last: Option<Position>,
    /// When this node saw its first entry, in Unix milliseconds.
    pub(super) first_ms: u64,
    /// Entries that were added to the log and are not durable yet.
    pub(super) appending: usize,
    /// The number of its next record of acknowledgements.
    pub(super) next_acks: u64,
    /// It is committed, and its coordinator has asked for its part.
    pub(super) is_described: bool,
    pub(super) resolve_at: Mono,
    pause: Duration,
    saved: Vec<Block>,
    unsaved: Vec<Run>,
}

impl Open {
    /// A transaction whose coordinator is asked after `pause`.
    pub(super) fn new(registration: &Registration, now: Now, pause: Duration) -> Self {
        Self {
            owner: registration.owner.clone(),
            deadline_ms: registration.deadline_ms,
            producer: registration.producer,
            registered: [None; 2],
            after: None,
            first: None,
            last: None,
            first_ms: 0,
            appending: 0,
            next_acks: 0,
            is_described: false,
            resolve_at: now.mono + pause,
            pause,
            saved: Vec::new(),
            unsaved: Vec::new(),
        }
    }

    pub(super) fn register(&mut self, access: Access, after: Position, push: u64) {
        self.registered[access as usize] = Some(push);
        self.after = self.after.or_else(|| (access == Access::Publish).then_some(after));
    }

    /// Schedules the next question to the coordinator: after a longer pause, or just after the deadline.
    pub(super) fn back_off(&mut self, now: Now) {
        self.pause = (self.pause * 2).clamp(RESOLVE_PAUSE_MIN, RESOLVE_PAUSE_MAX);
        let left = self.deadline_ms.checked_sub(now.wall_ms).map(|ms| Duration::from_millis(ms) + RESOLVE_PAUSE_MIN);
        self.resolve_at = now.mono + left.map_or(self.pause, |left| left.min(self.pause));
    }

    pub(super) fn add_entry(&mut self, position: Position, wall_ms: u64) {
        self.cover(Run::of(position), wall_ms);
        push_run(&mut self.unsaved, Run::of(position));
    }

    pub(super) fn restore(&mut self, block: Block, wall_ms: u64) {
        decode_block(block.0, &block.1).for_each(|run| self.cover(run, wall_ms));
        self.saved.push(block);
    }

    fn cover(&mut self, run: Run, wall_ms: u64) {
        if self.first.is_none() {
            self.first = Some(run.start());
            self.first_ms = wall_ms;
        }
        self.last = Some(run.end());
    }

    /// Encodes the entries since the last call, and returns their blocks.
    pub(super) fn save(&mut self) -> &[Block] {
        let before = self.saved.len();
        self.saved.extend(encode_blocks(&std::mem::take(&mut self.unsaved)));
        &self.saved[before..]
    }

    /// Takes some of its entries, ascending; none once all are taken.
    pub(super) fn take_runs(&mut self) -> Vec<Run> {
        if !self.unsaved.is_empty() {
            return self.unsaved.split_off(self.unsaved.len().saturating_sub(SLICE_RUNS));
        }
        let blocks = self.saved.split_off(self.saved.len().saturating_sub(SLICE_RUNS / BLOCK_RUNS_MAX));
        blocks.iter().flat_map(|(key, bytes)| decode_block(*key, bytes)).collect()
    }
}
