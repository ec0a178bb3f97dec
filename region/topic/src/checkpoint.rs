//! Checkpoint scheduling. Checkpoints save the state derived from the log, which shortens replay and allows trimming.
//!
//! **Invariants**
//! - I1  at most one checkpoint is in flight, unless a later one cannot wait.
//! - I2  a checkpoint is due after [`ENTRIES`] entries or [`BYTES`] bytes, or [`IDLE`] after the first unsaved change.
//!   If only deduplication needs it, the policies set the interval and the server configuration sets the entry count.
//! - I3  in a multi-node region it is due after [`TAKEOVER_ENTRIES`] entries, or one entry per byte of the last checkpoint if
//!   that is
//!   more: producers wait for the replay after a takeover, and saving costs at most about one byte per entry.

use crate::{Topic, TopicEnv};
use base::{Mono, Position, earliest};
use managed::{Checkpoint, CheckpointRule};
use std::time::Duration;
use subscription::env::SubId;

const ENTRIES: u64 = 20_000;
/// Caps the configured entry count, to keep restarts fast.
pub const ENTRIES_MAX: u64 = 100_000;
const TAKEOVER_ENTRIES: u64 = 500;
const BYTES: u64 = 64 << 20;
const IDLE: Duration = Duration::from_secs(30);

/// The last saved position and the next deadline.
#[derive(Debug, Default)]
pub struct Checkpointing {
    saved: Option<Position>,
    in_flight: Option<(u64, Position)>,
    due: Option<Mono>,
    /// The in-flight checkpoint misses a change that is not in the log.
    changed: bool,
    /// Size of the last checkpoint.
    bytes: u32,
}

impl Checkpointing {
    pub(crate) fn handle_done(&mut self, ctx: u64) {
        if let Some((waiting, position)) = self.in_flight
            && waiting == ctx
        {
            self.saved = (!std::mem::take(&mut self.changed)).then_some(position);
            self.in_flight = None;
        }
    }

    /// Entries between checkpoints when another node may take over (I3).
    fn takeover_entries(&self) -> u64 {
        TAKEOVER_ENTRIES.max(u64::from(self.bytes))
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.due
    }
}

impl Topic {
    /// Called when the log grew: saves now or sets the deadline.
    pub(crate) fn consider_checkpoint(&mut self, env: &mut TopicEnv<'_>) {
        if !self.log.needs_checkpoint() {
            return;
        }
        let since = self.checkpointing.saved.unwrap_or(Position::EARLIEST);
        let entries_max = env.core.options.sim_overrides.map(|rehearsal| rehearsal.checkpoint_entries);
        let entries_max = entries_max.unwrap_or_else(|| self.checkpoint_entries(env));
        let is_due = self.ledger.entries_after(since) >= entries_max || self.ledger.bytes_after(since) >= BYTES; // I2
        if is_due {
            self.save_checkpoint(env);
        } else if self.checkpointing.due.is_none() {
            self.checkpointing.due = self.checkpoint_delay().map(|delay| env.now.mono + delay);
        }
        self.schedule_dedup_expiry(env);
    }

    fn checkpoint_entries(&self, env: &TopicEnv<'_>) -> u64 {
        let wanted = u64::from(env.core.directory.defaults().deduplication_entries_interval);
        let entries = if self.settings.policies.deduplication_enabled { wanted.clamp(1, ENTRIES_MAX) } else { ENTRIES };
        if env.core.nodes > 1 { entries.min(self.checkpointing.takeover_entries()) } else { entries } // I3
    }

    /// How long a change may stay unsaved; `None`: until the entry or byte limit is reached.
    fn checkpoint_delay(&self) -> Option<Duration> {
        let policies = &self.settings.policies;
        let wanted = policies.deduplication_snapshot_interval_s.map(|seconds| Duration::from_secs(u64::from(seconds)));
        match (policies.deduplication_enabled, self.settings.remote_regions.is_empty()) {
            (true, true) => wanted,
            (true, false) => Some(wanted.unwrap_or(IDLE).min(IDLE)),
            (false, _) => Some(IDLE),
        }
    }

    /// Called after a policy change, which may shorten the checkpoint interval.
    pub(crate) fn reschedule_checkpoint(&mut self, env: &mut TopicEnv<'_>) {
        if self.log.observed() != Position::EARLIEST && self.checkpointing.saved != Some(self.log.observed()) {
            let due = self.checkpoint_delay().map(|delay| env.now.mono + delay);
            self.checkpointing.due = earliest(self.checkpointing.due, due);
            self.consider_checkpoint(env);
        }
    }

    pub(crate) fn on_checkpoint_deadline(&mut self, env: &mut TopicEnv<'_>) {
        if self.checkpointing.due.is_some_and(|due| due <= env.now.mono) {
            self.checkpointing.due = None;
            self.save_checkpoint(env);
        }
    }

    /// Saves a change that is not in the log: now, or after the in-flight checkpoint.
    pub(crate) fn checkpoint_change(&mut self, env: &mut TopicEnv<'_>) {
        if self.log.observed() == Position::EARLIEST {
            return; // An empty log has no derived state to save.
        }
        self.checkpointing.saved = None;
        if self.checkpointing.in_flight.is_some() {
            self.checkpointing.changed = true;
            self.checkpointing.due = Some(env.now.mono + IDLE);
        } else {
            self.save_checkpoint(env);
        }
    }

    /// Saves before any later cursor operation, even if the log is empty or another checkpoint is in flight.
    pub(crate) fn checkpoint_now(&mut self, env: &mut TopicEnv<'_>) {
        self.checkpointing = Checkpointing::default();
        self.save_checkpoint(env);
    }

    /// Saves now if trimming up to `position` would wait for it.
    pub(super) fn checkpoint_up_to(&mut self, position: Position, env: &mut TopicEnv<'_>) {
        let is_behind = self.checkpointing.saved.is_none_or(|saved| saved < position);
        if is_behind && self.ledger.options().checkpoint == CheckpointRule::Required && self.ledger.contains(position) {
            self.save_checkpoint(env);
        }
    }

    fn save_checkpoint(&mut self, env: &mut TopicEnv<'_>) {
        let position = self.log.observed();
        if self.checkpointing.in_flight.is_some() || self.checkpointing.saved == Some(position) {
            // I1
            return;
        }
        let ctx = self.requests.context(SubId(0));
        self.checkpointing.in_flight = Some((ctx, position));
        self.checkpointing.due = None;
        self.trim_origin_index();
        let checkpoint = Checkpoint { position, bytes: self.log.save() };
        self.checkpointing.bytes = u32::try_from(checkpoint.bytes.len()).unwrap_or(u32::MAX);
        self.ledger.checkpoint(env.now, checkpoint, ctx, &mut self.ledger_fx);
    }
}

#[cfg(test)]
mod tests {
    use super::Checkpointing;

    #[test]
    fn i3_a_small_state_is_saved_often_and_a_large_one_seldom() {
        let entries =
            [0, 80, 9_000].map(|bytes| Checkpointing { bytes, ..Checkpointing::default() }.takeover_entries());
        assert_eq!(entries, [500, 500, 9_000], "I3");
    }
}
