//! Checkpoint scheduling. Checkpoints save the state derived from the log, which shortens replay and allows trimming.
//!
//! **Invariants**
//! - I1  at most one checkpoint is in flight, unless a later one cannot wait.
//! - I2  a checkpoint is due after [`ENTRIES`] entries or [`BYTES`] bytes, or [`IDLE`] after the first unsaved change.
//!   If only deduplication needs it, the policies set the interval and the server configuration sets the entry count.
//! - I3  in a multi-node region it is due after [`TAKEOVER_ENTRIES`] entries, or one entry per byte of the last checkpoint if
//!   that is
//!   more: producers wait for the replay after a takeover, and saving costs at most about one byte per entry.
//! - I4  in a topic with Kafka's configs or idempotent producers, a trim does not wait for these limits.
//! - I5  a new primary region does not wait either if it tracks offsets. Consumers bring the former primary's offsets, and after a
//!   crash they would repeat all records that the saved reports of that region do not cover.

mod dedup_policy;

use crate::TopicEnv;
use crate::data_path::DataPath;
use crate::log::TopicLog;
use crate::log::requests::{Requester, Ticket};
use api::io::AdminId;
use base::{Mono, Position, earliest};
use managed::{Checkpoint, CheckpointRule};
use std::time::Duration;
use subscription::MoveReply;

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

    /// Called when the log grew: saves now or sets the deadline.
    pub(crate) fn consider_checkpoint(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        self.start_for_idempotence(path, env);
        self.save_failover(path, env);
        // An offloaded ledger keeps its replicas until a checkpoint covers it, even if there is no state to save yet.
        let delays_release = || {
            env.core.options.offload.is_some()
                && path.log.settings().derives_state()
                && path.log.state().observed() > Position::EARLIEST
        };
        // A log that is copied has no state about other regions, but is trimmed only up to its checkpoint too.
        let delays_trim = path.log.copy_role().is_some() && path.log.state().observed() > Position::EARLIEST;
        if !path.log.state().needs_checkpoint() && !delays_trim && !delays_release() {
            return self.shorten_replay(path, env);
        }
        let since = self.saved.unwrap_or(Position::EARLIEST);
        let entries_max = env.core.options.sim_overrides.map(|overrides| overrides.checkpoint_entries);
        let entries_max = entries_max.unwrap_or_else(|| self.checkpoint_entries(&path.log, env));
        let is_due =
            path.log.chain().entries_after(since) >= entries_max || path.log.chain().bytes_after(since) >= BYTES; // I2
        if is_due {
            self.save_checkpoint(path, env);
        } else if self.due.is_none() {
            self.due = checkpoint_delay(&path.log).map(|delay| env.now.mono + delay);
        }
        path.log.schedule_dedup_expiry(env);
    }

    /// Saves a long replicated log's state even if it is empty: the next owner would search the log for other regions' entries.
    pub(crate) fn shorten_replay(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        let DataPath { log, .. } = path;
        if !log.settings().remote_regions.is_empty()
            && log.chain().bytes_after(log.ledger().cursors().durable_checkpoint()) >= BYTES
        {
            self.save_checkpoint(path, env);
        }
    }

    /// Saves at once after a topic's first idempotent batch, because only a checkpoint makes the next owner replay the log.
    fn start_for_idempotence(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        let DataPath { log, .. } = path;
        if log.state().has_idempotent_producers() && log.ledger().options().checkpoint == CheckpointRule::Unused {
            log.apply_checkpoint_rule(env);
            self.checkpoint_change(path, env);
        }
    }

    /// Applies a failover to the state of idempotent producers. Called when the topic is open, and when the primary region changed.
    pub(crate) fn apply_failover(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        if path.log.is_ready() {
            let record = env.core.directory.primary(path.log.name().namespace());
            path.log.observe_failover(record.filter(|record| record.failed_over).map(|record| record.term));
            self.save_failover(path, env);
        }
    }

    /// The log does not show which batches precede a failover, so only a checkpoint tells the next owner.
    fn save_failover(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        if path.log.take_unsaved_failover() {
            self.checkpoint_now(path, env);
        }
    }

    /// Saves the offset layouts that other regions have reported (I5). Called when the primary region changed.
    pub(crate) fn save_remote_offsets(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        let record = env.core.primary_record(path.log.name().namespace()).filter(|record| record.to.is_none());
        let is_primary = record.is_some_and(|record| record.home.as_ref() == Some(&env.core.options.region_name));
        if is_primary && self.due.is_some() && path.log.is_ready() && path.log.state().offsets.is_some() {
            self.checkpoint_now(path, env);
        }
    }

    fn checkpoint_entries(&self, log: &TopicLog, env: &TopicEnv<'_>) -> u64 {
        let wanted = u64::from(env.core.directory.defaults().deduplication_entries_interval);
        let entries = if log.is_dedup_enabled() { wanted.clamp(1, ENTRIES_MAX) } else { ENTRIES };
        let may_move = env.core.nodes > 1 || env.core.cluster.view().is_some_and(|view| view.nodes().nth(1).is_some());
        if may_move { entries.min(self.takeover_entries()) } else { entries } // I3
    }

    /// Called after a policy change, which may shorten the checkpoint interval.
    pub(crate) fn reschedule_checkpoint(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        if path.log.state().observed() != Position::EARLIEST && self.saved != Some(path.log.state().observed()) {
            let due = checkpoint_delay(&path.log).map(|delay| env.now.mono + delay);
            self.due = earliest(self.due, due);
            self.consider_checkpoint(path, env);
        }
    }

    pub(crate) fn on_checkpoint_deadline(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        if self.due.is_some_and(|due| due <= env.now.mono) {
            self.due = None;
            self.save_checkpoint(path, env);
        }
    }

    /// Saves a change that is not in the log: now, or after the in-flight checkpoint.
    pub(crate) fn checkpoint_change(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        if path.log.state().observed() == Position::EARLIEST {
            return; // An empty log has no derived state to save.
        }
        self.saved = None;
        if self.in_flight.is_some() {
            self.changed = true;
            self.due = Some(env.now.mono + IDLE);
        } else {
            self.save_checkpoint(path, env);
        }
    }

    /// Saves a change that is not in the log, and that a crash may lose.
    pub(crate) fn checkpoint_later(&mut self, log: &TopicLog, now: Mono) {
        let observed = log.state().observed();
        if observed != Position::EARLIEST {
            self.saved = self.saved.map(|saved| saved.min(observed.previous()));
            self.due.get_or_insert(now + IDLE);
        }
    }

    /// Saves before any later cursor operation, even if the log is empty or another checkpoint is in flight.
    pub(crate) fn checkpoint_now(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        *self = Checkpointing::default();
        self.save_checkpoint(path, env);
    }

    /// Saves now what would be saved later, or what trimming waits for.
    pub(crate) fn checkpoint_unsaved(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        let ledger = path.log.ledger();
        let is_required = ledger.options().checkpoint == CheckpointRule::Required;
        let is_behind = ledger.cursors().durable_checkpoint() < path.log.state().observed();
        if self.in_flight.is_none() && (self.due.is_some() || (is_required && is_behind)) {
            self.due = None;
            self.save_checkpoint(path, env);
        }
    }

    /// Responds to an admin request when the checkpoint of [`Self::checkpoint_now`] is durable.
    pub(crate) fn respond_when_saved(&self, id: AdminId, log: &mut TopicLog) {
        if let Some((ctx, _)) = self.in_flight {
            log.expect(Ticket::Context(ctx), Requester::Reply(MoveReply::Admin(id)));
        }
    }

    /// Saves now if trimming up to `position` would wait for it.
    pub(crate) fn checkpoint_up_to(&mut self, position: Position, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        let is_behind = self.saved.is_none_or(|saved| saved < position);
        if is_behind
            && path.log.ledger().options().checkpoint == CheckpointRule::Required
            && path.log.chain().contains(position)
        {
            self.save_checkpoint(path, env);
        }
    }

    /// Saves now if the ledger that a trim removes next is closed and not covered (I4).
    pub(crate) fn checkpoint_oldest_ledger(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        let DataPath { log, .. } = path;
        if !log.is_ready() || (log.settings().kafka.is_none() && !log.state().has_idempotent_producers()) {
            return;
        }
        let chain = log.chain();
        let end = chain.ledgers().next().and_then(|oldest| chain.end_of_closed(oldest.ledger));
        if let Some(end) = end.filter(|end| *end > log.ledger().cursors().durable_checkpoint()) {
            self.checkpoint_up_to(end, path, env);
        }
    }

    fn save_checkpoint(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        let position = path.log.state().observed();
        if self.in_flight.is_some() || self.saved == Some(position) {
            // I1
            return;
        }
        self.due = None;
        path.replication.replicated.trim_origin_index(&mut path.log, &path.subs, &path.replication.links);
        let checkpoint = Checkpoint { position, bytes: path.log.state().save() };
        self.bytes = u32::try_from(checkpoint.bytes.len()).unwrap_or(u32::MAX);
        self.in_flight = Some((path.log.checkpoint(env.now, checkpoint), position));
    }
}

/// How long a change may stay unsaved; `None`: until the entry or byte limit is reached.
fn checkpoint_delay(log: &TopicLog) -> Option<Duration> {
    let policies = &log.settings().policies;
    let wanted = policies.deduplication_snapshot_interval_s.map(|seconds| Duration::from_secs(u64::from(seconds)));
    match (policies.deduplication_enabled, log.settings().remote_regions.is_empty()) {
        (true, true) => wanted,
        (true, false) => Some(wanted.unwrap_or(IDLE).min(IDLE)),
        (false, _) => Some(IDLE),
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
