//! Log maintenance: trimming, rollover, close and delete, and the handling of metadata commits.

use super::{ManagedLedger, Phase};
use crate::context::{Fx, is_due};
use crate::pending_ops::CommitGroup;
use crate::store::{Change, StoreOutcome};
use crate::trim::{Floor, RolloverAction, plan};
use crate::{CheckpointRule, DeleteError, ManagedEffect, ManagedEvent, Retention, SeededBug};
use base::{LedgerId, Mono, NodeId, Now, Position, earliest};
use ledger::{ReplicationConfig, Zones};
use std::time::Duration;

/// Maximum ledgers deleted in the same transaction as the record; any more are trimmed first.
const REMOVED_TOGETHER_MAX: usize = 500;
/// Trimming and deletion pause while this many bookie delete requests are outstanding.
const DISCARDS_MAX: usize = 4096;

/// A ledger and the bookies that store it.
type LedgerReplicas = (LedgerId, Vec<NodeId>);

/// The state of trimming.
#[derive(Debug, Default)]
pub(super) struct TrimState {
    /// Something changed that may allow ledgers to be trimmed.
    recheck: bool,
    due: Option<Mono>,
    /// The ledgers of the trim that is being committed.
    in_flight: Option<Box<[LedgerReplicas]>>,
}

impl TrimState {
    pub(super) fn recheck(&mut self) {
        self.recheck = true;
    }

    pub(super) fn due(&self) -> Option<Mono> {
        self.due
    }

    pub(super) fn recheck_if_due(&mut self, now: Now) {
        if is_due(self.due, now) {
            (self.recheck, self.due) = (true, None);
        }
    }
}

impl ManagedLedger {
    /// Sets the retention and immediately trims what it no longer covers.
    pub fn set_retention(&mut self, now: Now, retention: Retention, fx: &mut Fx) {
        self.cx.set_options(|options| options.retention = retention);
        self.trimming.recheck();
        self.settle(now, fx);
    }

    /// Sets the checkpoint rule and immediately trims what it no longer covers.
    pub fn set_checkpoint_rule(&mut self, now: Now, rule: CheckpointRule, fx: &mut Fx) {
        self.cx.set_options(|options| options.checkpoint = rule);
        self.trimming.recheck();
        self.settle(now, fx);
    }

    /// Sets the replication of future ledgers.
    pub fn set_replication(&mut self, replication: ReplicationConfig) {
        self.cx.set_options(|options| options.replication = replication);
    }

    /// Sets the bookies that are available for new ledgers and as replacements.
    pub fn set_bookies(&mut self, now: Now, bookies: Vec<NodeId>, fx: &mut Fx) {
        self.cx.bookies = bookies;
        if let Phase::Opening(opening) = &mut self.phase {
            let outcome = opening.set_available(now, &mut self.cx, &mut self.store, fx);
            self.finish_open(now, outcome, fx);
        } else if self.is_running() {
            let events = self.appender.set_available(now, &self.cx, fx);
            self.handle_writer(now, events, fx);
            let outcomes = self.cursor_log.set_available(now, &mut self.store, &self.cx, fx);
            self.handle_log(now, outcomes, fx);
        }
        self.settle(now, fx);
    }

    /// Sets the bookies' zones, which apply to placement from the next [`ManagedLedger::set_bookies`] on.
    pub fn set_zones(&mut self, zones: Zones) {
        self.cx.zones = zones;
    }

    /// Frees spare capacity that only a busy log needs. Cached entries and pending operations are kept.
    pub fn shrink(&mut self) {
        self.appender.shrink();
        self.cursor_log.shrink();
        self.reads.shrink();
        self.cache.shrink();
    }

    /// Closes the current ledger, if there is one, so that all of it can be trimmed.
    pub fn roll_over(&mut self, now: Now, fx: &mut Fx) {
        if self.is_open() && self.appender.opened().is_some() {
            let events = self.appender.roll_over(now, fx);
            self.handle_writer(now, events, fx);
            self.settle(now, fx);
        }
    }

    // ---- trimming ----

    /// Trims all ledgers that are eligible now.
    pub fn trim_now(&mut self, now: Now, fx: &mut Fx) {
        self.trimming.recheck();
        self.settle(now, fx);
    }

    /// Starts one trim of the closed ledgers up to `last` that only retention keeps, unless a trim is in progress.
    /// [`Self::trimmed_up_to`] shows when it is durable and how far it went.
    pub fn trim_despite_retention(&mut self, now: Now, last: Position, fx: &mut Fx) {
        if !self.is_open() || self.trimming.in_flight.is_some() {
            return;
        }
        let floor = match self.floor() {
            Floor::Nothing => last,
            Floor::After(floor) => floor.min(last),
        };
        if let Some(last) = plan(&self.chain, Floor::After(floor), &[], &self.cx.options, now, None).up_to {
            self.begin_trim(now, last, fx);
            self.settle(now, fx);
        }
    }

    /// Schedules a trim check if these newly durable operations may have freed a ledger.
    pub(super) fn check_trim_after(&mut self, group: &CommitGroup) {
        let oldest = self.chain.ledgers().next().and_then(|oldest| self.chain.last_of(oldest.ledger));
        let frees = |mark: Position| oldest.is_some_and(|end| mark >= end);
        let marks = group.marks.iter().map(|(_, mark)| *mark);
        self.trimming.recheck |=
            group.checkpoint.is_some_and(frees) || marks.into_iter().any(|mark| mark.is_none_or(frees));
    }

    fn floor(&self) -> Floor {
        let seeded = self.cx.options.seeded;
        if seeded.has(SeededBug::TrimIgnoresCursors) {
            return Floor::Nothing;
        }
        let cursors = if seeded.has(SeededBug::TrimBeforeDurable) {
            self.cursors.durable().map(|(_, cursor)| cursor.mark_delete()).min()
        } else {
            self.cursors.floor()
        };
        let checkpoint = match self.cx.options.checkpoint {
            CheckpointRule::Unused => None,
            CheckpointRule::Required => Some(self.cursor_log.checkpoint_floor()),
        };
        let unmetered = Some(self.kept_after).filter(|kept| *kept != Position::LATEST);
        match cursors.into_iter().chain(checkpoint).chain(unmetered).min() {
            Some(floor) => Floor::After(floor),
            None => Floor::Nothing,
        }
    }

    /// Starts a trim or a rollover if the plan calls for one.
    pub(super) fn trim(&mut self, now: Now, fx: &mut Fx) {
        if !self.trimming.recheck || self.trimming.in_flight.is_some() || self.deletions.len() >= DISCARDS_MAX {
            return;
        }
        self.trimming.recheck = false;
        let options = &self.cx.options;
        let retentions = [options.retention, options.unsubscribed];
        // Without a durable cursor, both retention policies apply.
        let applicable = if self.cursors.floor().is_some() { &retentions[..1] } else { &retentions[..] };
        let plan = plan(&self.chain, self.floor(), applicable, options, now, self.appender.opened());
        self.trimming.due = plan.due;
        if let Some(last) = plan.up_to {
            self.begin_trim(now, last, fx);
        }
        if plan.current == RolloverAction::RollOver {
            let events = self.appender.roll_over(now, fx);
            self.handle_writer(now, events, fx);
        }
    }

    fn begin_trim(&mut self, now: Now, last: Position, fx: &mut Fx) {
        self.request_trim(last);
        self.trim_in_memory(now, last, fx);
    }

    fn request_trim(&mut self, last: Position) {
        let trimmed = self.store.record().all_ledgers().take_while(|ledger| ledger.id <= last.ledger);
        self.trimming.in_flight = Some(trimmed.map(|ledger| (ledger.id, ledger.bookies.to_vec())).collect());
        self.store.change(Change::Trim { last, next_index: self.chain.next_index() });
    }

    /// Drops ledgers from memory before the commit, so that no cursor is created or reset into them meanwhile. If the commit
    /// never happens, the next owner finds them again.
    fn trim_in_memory(&mut self, now: Now, last: Position, fx: &mut Fx) {
        self.chain.trim(last.ledger);
        self.cursors.skip_trimmed(&self.chain);
        let (reads, mut scope) = self.read_scope(now, fx);
        reads.handle_trimmed(&mut scope);
        let first = self.chain.first();
        fx.push(ManagedEffect::Event(ManagedEvent::Trimmed { first }));
    }

    fn handle_trimmed(&mut self, now: Now, fx: &mut Fx) {
        for (ledger, bookies) in self.trimming.in_flight.take().unwrap_or_default() {
            self.deletions.start(now, ledger, bookies, &mut self.cx, fx);
        }
        self.trimming.recheck();
    }

    // ---- commits of the record ----

    pub(super) fn handle_stored(&mut self, now: Now, outcome: StoreOutcome, fx: &mut Fx) {
        match (outcome, &self.phase) {
            (StoreOutcome::Done { changes, version }, _) => {
                changes.into_iter().for_each(|change| self.handle_change(now, change, version, fx));
            }
            (StoreOutcome::Postponed, Phase::Deleting(_)) => self.store.clear_queued(),
            (StoreOutcome::Postponed, _) => (),
            (StoreOutcome::Superseded, Phase::Deleting(_)) => self.finish_delete(Err(DeleteError::Superseded), fx),
            (StoreOutcome::Refused { reason }, Phase::Deleting(_)) => {
                self.finish_delete(Err(DeleteError::Metadata { reason }), fx);
            }
            (StoreOutcome::Superseded, _) => self.fence("another owner has taken the record over".to_owned(), fx),
            (StoreOutcome::Refused { reason }, _) => self.fence(format!("the metadata store refuses: {reason}"), fx),
        }
    }

    fn handle_change(&mut self, now: Now, change: Change, version: u64, fx: &mut Fx) {
        if let Phase::Deleting(to_delete) = &mut self.phase {
            match change {
                Change::StartLedger { ledger, metadata, .. }
                | Change::FirstCursorLedger { ledger, metadata }
                | Change::NextCursorLedger { ledger, metadata } => {
                    to_delete.push((ledger, metadata.bookies().into_iter().collect()));
                }
                Change::Remove => {
                    for (ledger, bookies) in std::mem::take(to_delete) {
                        self.deletions.start(now, ledger, bookies, &mut self.cx, fx);
                    }
                }
                Change::Trim { .. } => self.handle_trimmed(now, fx),
                Change::TakeOver
                | Change::EndLedger { .. }
                | Change::SwitchCursorLedger
                | Change::DropNextCursorLedger => (),
            }
            return;
        }
        match change {
            Change::StartLedger { ledger, metadata, .. } => {
                self.chain.start(ledger);
                self.appender.handle_started(now, ledger, metadata, version, &mut self.cx);
                // Schedule the first check of the new ledger's age.
                let age = self.cx.options.consumed_age_min.min(self.cx.options.ledger_age_max);
                self.trimming.due = earliest(self.trimming.due, Some(now.mono + age.max(Duration::from_millis(1))));
            }
            Change::EndLedger { record } => {
                self.chain.end(record.id, record.closed_ms.unwrap_or(now.wall_ms));
                if record.entries == 0 {
                    self.deletions.start(now, record.id, record.bookies.into(), &mut self.cx, fx);
                }
                self.trimming.recheck();
            }
            Change::FirstCursorLedger { ledger, metadata } | Change::NextCursorLedger { ledger, metadata } => {
                self.cursor_log.handle_registered(ledger, metadata, version, &mut self.cx);
            }
            Change::SwitchCursorLedger => {
                let outcomes = self.cursor_log.handle_switched();
                self.handle_log(now, outcomes, fx);
            }
            Change::Trim { .. } => self.handle_trimmed(now, fx),
            Change::TakeOver | Change::DropNextCursorLedger | Change::Remove => (),
        }
    }

    /// The reason why the metadata store currently rejects new ledgers, if it does. Added entries wait meanwhile.
    pub fn rollover_error(&self) -> Option<&str> {
        self.store.rejection()
    }

    // ---- closing ----

    /// The first half of [`Self::close`]: rejects new work and finishes pending work, but keeps the ledgers open.
    pub fn begin_close(&mut self, fx: &mut Fx) {
        if self.is_open() {
            self.reads.stop(&self.chain, fx);
            self.phase = Phase::Closing;
        }
    }

    /// Finishes pending work and stops; [`ManagedEvent::Closed`] follows. Pending reads end with an error.
    pub fn close(&mut self, now: Now, fx: &mut Fx) {
        self.begin_close(fx);
        self.close_requested = true;
        match self.phase {
            Phase::Open | Phase::Closing => self.settle(now, fx),
            Phase::Opening(_) | Phase::Stopped(_) => self.finish_close(fx),
            Phase::Deleting(_) => (),
        }
    }

    pub(super) fn advance_close(&mut self, now: Now, fx: &mut Fx) {
        if let Some(reason) = self.store.rejection() {
            // The waiting entries would delay the close for as long as the store is full.
            return self.fence(format!("the metadata store refuses: {reason}"), fx);
        }
        if self.appender.may_close() {
            let events = self.appender.roll_over(now, fx);
            self.handle_writer(now, events, fx);
        }
        if self.is_running() && self.cursor_log.close(now, fx) && self.appender.is_idle() && self.store.is_idle() {
            self.finish_close(fx);
        }
    }

    fn finish_close(&mut self, fx: &mut Fx) {
        self.phase = Phase::Stopped("closed");
        fx.push(ManagedEffect::Event(ManagedEvent::Closed));
    }

    // ---- deleting ----

    /// Deletes the managed ledger: first the metadata, then the replicas. [`ManagedEvent::Deleted`] follows; pending adds, reads
    /// and cursor operations end as unknown.
    pub fn delete(&mut self, now: Now, fx: &mut Fx) {
        if !self.is_running() {
            let result = Err(DeleteError::NotOpen { state: self.state_name() });
            return fx.push(ManagedEffect::Event(ManagedEvent::Deleted { result }));
        }
        let mut to_delete: Vec<_> = self.appender.bookies().into_iter().collect();
        to_delete.extend(self.cursor_log.ledgers());
        to_delete.extend(self.trimming.in_flight.take().unwrap_or_default());
        self.fail_pending("deleted", fx);
        self.store.clear_queued();
        self.phase = Phase::Deleting(to_delete);
        self.settle(now, fx);
    }

    /// Requests the next commit, or reports completion once the last replica deletions have finished or timed out.
    pub(super) fn advance_delete(&mut self, fx: &mut Fx) {
        if !self.store.is_idle() || self.deletions.len() >= DISCARDS_MAX {
            return;
        }
        match &mut self.phase {
            Phase::Deleting(to_delete) if to_delete.is_empty() && self.store.is_removed() => {
                if self.deletions.is_empty() {
                    self.finish_delete(Ok(()), fx);
                }
            }
            Phase::Deleting(to_delete) => {
                let oldest: Vec<_> = self.store.record().all_ledgers().take(REMOVED_TOGETHER_MAX + 1).collect();
                if oldest.len() > REMOVED_TOGETHER_MAX {
                    let last = oldest[REMOVED_TOGETHER_MAX / 2];
                    let entries = i64::try_from(last.entries).unwrap_or(i64::MAX);
                    return self.request_trim(Position::new(last.id, entries - 1));
                }
                to_delete.extend(oldest.iter().map(|ledger| (ledger.id, ledger.bookies.to_vec())));
                to_delete.sort_unstable();
                to_delete.dedup();
                self.store.change(Change::Remove);
            }
            Phase::Opening(_) | Phase::Open | Phase::Closing | Phase::Stopped(_) => (),
        }
    }

    fn finish_delete(&mut self, result: Result<(), DeleteError>, fx: &mut Fx) {
        self.phase = Phase::Stopped("deleted");
        fx.push(ManagedEffect::Event(ManagedEvent::Deleted { result }));
    }
}
