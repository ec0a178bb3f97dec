//! Log maintenance: trimming, rollover, close and delete, and the handling of metadata commits.

use super::phase::Stop;
use super::{ManagedLedger, Phase};
use crate::attachments::Attachments;
use crate::context::Fx;
use crate::removal::Removal;
use crate::store::{Change, StoreOutcome};
use crate::trim::RolloverAction;
use crate::{CheckpointRule, Cut, DeleteError, ManagedEffect, ManagedEvent, Retention};
use base::{NodeId, Now, Position};
use ledger::VersionedMetadata;
use meta_api::Write;
use std::time::Duration;

/// Far longer than the recovery of intact ledgers takes.
const STUCK_AFTER: Duration = Duration::from_secs(5);

impl ManagedLedger {
    /// Sets the retention and immediately trims what it no longer covers.
    pub fn set_retention(&mut self, now: Now, retention: Retention, fx: &mut Fx) {
        self.cx.set_options(|options| options.retention = retention);
        self.trimmer.recheck();
        self.settle(now, fx);
    }

    /// Sets the checkpoint rule and immediately trims what it no longer covers.
    pub fn set_checkpoint_rule(&mut self, now: Now, rule: CheckpointRule, fx: &mut Fx) {
        self.cx.set_options(|options| options.checkpoint = rule);
        self.trimmer.recheck();
        self.settle(now, fx);
    }

    /// Sets the bookies that are available for new ledgers and as replacements.
    pub fn set_bookies(&mut self, now: Now, bookies: Vec<NodeId>, fx: &mut Fx) {
        self.cx.bookies = bookies;
        if let Phase::Opening(opening) = &mut self.phase {
            let outcome = opening.set_available(now, &mut self.cx, &mut self.store, fx);
            self.finish_open(now, outcome, fx);
        } else if self.phase.is_running() {
            let events = self.appender.set_available(now, &self.cx, fx);
            self.handle_writer(now, events, fx);
            let outcomes = self.cursors.log.set_available(now, &mut self.store, &self.cx, fx);
            self.handle_log(now, outcomes, fx);
            self.with_attachments(now, fx, Attachments::set_available);
        }
        self.settle(now, fx);
    }

    /// Frees spare capacity that only a busy log needs. Cached entries and pending operations are kept.
    pub fn shrink(&mut self) {
        self.appender.shrink();
        self.cursors.log.shrink();
        self.read_path.shrink();
        self.attachments.take_if(|attachments| attachments.is_idle());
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
        self.trimmer.recheck();
        self.settle(now, fx);
    }

    /// The end of the oldest ledgers up to `passed` that neither retention, compaction nor an open transaction keeps. That may
    /// include the current ledger. The holders that follow on demand are not considered.
    pub fn expired_up_to(&self, now: Now, passed: Position) -> Option<Position> {
        self.trimmer.expired_up_to(now, passed, &self.chain, &self.cx.options)
    }

    /// Starts one trim of the closed ledgers up to `last` that only retention keeps, unless a trim is in progress.
    /// [`crate::RecordStore::trimmed_up_to`] shows when it is durable and how far it went.
    pub fn trim_despite_retention(&mut self, now: Now, last: Position, fx: &mut Fx) {
        if self.is_open()
            && let Some(last) =
                self.trimmer.plan_despite_retention(now, last, &self.chain, &self.cursors, &self.cx.options)
        {
            self.begin_trim(now, last, fx);
            self.settle(now, fx);
        }
    }

    /// Starts a trim, the freeing of later ledgers or a rollover, if one is called for.
    pub(super) fn trim(&mut self, now: Now, fx: &mut Fx) {
        let mut current = RolloverAction::Keep;
        if self.trimmer.wants_check() && !self.deletions.is_full() {
            let plan = self.trimmer.plan(now, &self.chain, &self.cursors, &self.cx.options, self.appender.opened());
            if let Some(last) = plan.up_to {
                self.begin_trim(now, last, fx);
            }
            current = plan.current;
        }
        self.trimmer.free(now, &self.chain, &mut self.cursors, &mut self.store, &self.cx);
        if (self.trimmer.take_rollover() && self.appender.opened().is_some()) || current == RolloverAction::RollOver {
            let events = self.appender.roll_over(now, fx);
            self.handle_writer(now, events, fx);
        }
    }

    /// Requests the commit of a trim, and drops its ledgers from memory at once, so that no cursor is created or reset into them
    /// meanwhile. If the commit never happens, the next owner finds them again.
    fn begin_trim(&mut self, now: Now, last: Position, fx: &mut Fx) {
        self.trimmer.begin(last, &self.chain, &mut self.store);
        self.cx.log(last.ledger, format_args!("log trimmed up to the end of this ledger"), fx);
        self.chain.trim(last.ledger);
        self.cursors.skip_trimmed(&self.chain);
        let (read_path, env) = self.read_env(now, fx);
        read_path.handle_trimmed(env);
        let first = self.chain.first();
        fx.push(ManagedEffect::Event(ManagedEvent::Trimmed { first }));
    }

    // ---- commits of the record ----

    pub(super) fn handle_stored(&mut self, now: Now, outcome: StoreOutcome, fx: &mut Fx) {
        match (outcome, &self.phase) {
            (StoreOutcome::Done { changes, version, released }, _) => {
                changes.into_iter().for_each(|change| self.handle_change(now, change, version, fx));
                for (ledger, bookies) in released {
                    self.attachments.iter_mut().for_each(|attachments| attachments.handle_released(ledger, fx));
                    self.deletions.start(now, ledger, bookies, &mut self.cx, fx);
                }
            }
            (StoreOutcome::Postponed | StoreOutcome::AttachedRefused { .. }, Phase::Deleting(_)) => {
                self.store.clear_queued()
            }
            (StoreOutcome::AttachedRefused { changes, reason }, _) => {
                self.with_attachments(now, fx, |attachments, env| {
                    changes.into_iter().for_each(|change| attachments.handle_change(change, Err(&reason), env));
                })
            }
            (StoreOutcome::Postponed, _) => (),
            (StoreOutcome::Superseded, Phase::Deleting(_)) => {
                self.phase.finish_delete(Err(DeleteError::Superseded), fx)
            }
            (StoreOutcome::Refused { reason }, Phase::Deleting(_)) => {
                self.phase.finish_delete(Err(DeleteError::Metadata { reason }), fx);
            }
            (StoreOutcome::Superseded, _) => self.fence("another owner has taken the record over".to_owned(), fx),
            (StoreOutcome::Refused { reason }, _) => self.fence(format!("the metadata store refuses: {reason}"), fx),
        }
    }

    fn handle_change(&mut self, now: Now, change: Change, version: u64, fx: &mut Fx) {
        if let Phase::Deleting(removal) = &mut self.phase {
            let released = removal.handle_change(change, &mut self.trimmer);
            return self.deletions.start_all(now, released, &mut self.cx, fx);
        }
        match change {
            Change::StartLedger { ledger, first, metadata, .. } => {
                self.cx.log(ledger, format_args!("ledger created"), fx);
                self.chain.start(first.ledger);
                self.appender.handle_started(now, ledger, first, VersionedMetadata { metadata, version }, &mut self.cx);
                self.trimmer.handle_ledger_started(now, &self.cx.options);
            }
            Change::EndLedger { record } => {
                self.cx.log(record.id, format_args!("ledger closed with {} entries", record.entries), fx);
                // A corrected size may concern a ledger that has been continued since.
                if self.appender.open_ledger() != Some(record.first_position().ledger) {
                    self.chain.end(record.first_position().ledger, record.closed_ms.unwrap_or(now.wall_ms));
                }
                if record.entries == 0 {
                    self.deletions.start(now, record.id, record.bookies.into(), &mut self.cx, fx);
                }
                self.trimmer.recheck();
            }
            Change::FirstCursorLedger { ledger, metadata } | Change::NextCursorLedger { ledger, metadata } => {
                self.cx.log(ledger, format_args!("cursor ledger created"), fx);
                self.cursors.log.handle_registered(ledger, metadata, version, &mut self.cx);
            }
            Change::SwitchCursorLedger => {
                let outcomes = self.cursors.log.handle_switched();
                self.handle_log(now, outcomes, fx);
            }
            Change::Trim { .. } => self.deletions.start_all(now, self.trimmer.finish(), &mut self.cx, fx),
            Change::Free { ledgers, last } => {
                self.cx.log(
                    last.ledger,
                    format_args!("{} acknowledged ledgers freed, up to this one", ledgers.len()),
                    fx,
                );
                let pending = self.read_path.pending_positions(&self.chain);
                let kept_from = self.chain.free(&ledgers);
                self.cursors.forget_ledgers(&ledgers, &self.chain);
                let (read_path, env) = self.read_env(now, fx);
                read_path.handle_freed(kept_from, &pending, env);
                self.deletions.start_all(now, self.trimmer.finish(), &mut self.cx, fx);
                fx.push(ManagedEffect::Event(ManagedEvent::Trimmed { first: self.chain.first() }));
            }
            Change::Attached(change) => {
                self.with_attachments(now, fx, |attachments, env| attachments.handle_change(change, Ok(version), env));
            }
            Change::Cut { removed, .. } => self.deletions.start_all(now, removed, &mut self.cx, fx),
            Change::Offload(change) => self.handle_offload_change(now, &change, fx),
            Change::TakeOver
            | Change::MarkTruncated
            | Change::AddLoss(_)
            | Change::DropNextCursorLedger
            | Change::Remove(_) => (),
        }
    }

    // ---- closing ----

    /// Makes [`Self::close`] remove the end of the log. If the owner crashes, the next one finds it partly removed.
    pub fn cut_at_close(&mut self, cut: Cut) {
        self.cut = Some(Box::new(cut));
    }

    /// The first half of [`Self::close`]: rejects new work and finishes pending work, but keeps the ledgers open.
    pub fn begin_close(&mut self, fx: &mut Fx) {
        if self.is_open() {
            self.read_path.stop(&self.chain, fx);
            self.attachments = None;
            self.trimmer.stop_freeing();
            self.phase = Phase::Closing { close_requested: false };
        }
    }

    /// Finishes pending work and stops; [`ManagedEvent::Closed`] follows. Pending reads end with an error.
    pub fn close(&mut self, now: Now, fx: &mut Fx) {
        self.begin_close(fx);
        match self.phase {
            Phase::Open | Phase::Closing { .. } => {
                self.phase = Phase::Closing { close_requested: true };
                self.store.discard_uncommitted();
                self.settle(now, fx);
            }
            Phase::Opening(_) | Phase::Stopped(_) => self.phase.finish_close(fx),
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
        if self.phase.is_running() && self.cursors.log.close(now, fx) && self.appender.is_idle() && self.store.is_idle()
        {
            let record = self.store.record();
            match self.cut.as_deref().copied().filter(|cut| record.needs_cut(*cut)) {
                Some(cut) => self.store.change(Change::Cut { cut, removed: record.next_cut_step(cut) }),
                None => self.phase.finish_close(fx),
            }
        }
    }

    // ---- deleting ----

    /// Deletes the managed ledger: first the metadata, then the replicas. [`ManagedEvent::Deleted`] follows; pending adds, reads
    /// and cursor operations end as unknown. It needs only the metadata, so the log may be open or [`Self::is_stuck`].
    /// The transaction that deletes its record also has `writes`.
    pub fn delete(&mut self, now: Now, writes: Vec<Write>, fx: &mut Fx) {
        if !self.phase.is_running() && !self.is_stuck(now) {
            let result = Err(DeleteError::NotOpen { state: self.phase.name() });
            return fx.push(ManagedEffect::Event(ManagedEvent::Deleted { result }));
        }
        let mut to_delete: Vec<_> = self.appender.bookies().into_iter().collect();
        to_delete.extend(self.cursors.log.ledgers());
        to_delete.extend(self.trimmer.take_in_flight());
        self.fail_pending("deleted", fx);
        self.store.clear_queued();
        self.trimmer.stop_freeing();
        self.phase = Phase::Deleting(Box::new(Removal::new(to_delete, writes)));
        self.settle(now, fx);
    }

    /// Whether this owner has taken the record over, and the open has failed on the ledgers or waits long for them.
    pub fn is_stuck(&self, now: Now) -> bool {
        match &self.phase {
            Phase::Opening(opening) => {
                opening.awaits_ledgers_since().is_some_and(|since| since + STUCK_AFTER <= now.mono)
            }
            Phase::Stopped(state) => *state == Stop::Unreadable,
            Phase::Open | Phase::Closing { .. } | Phase::Deleting(_) => false,
        }
    }

    /// From now on, retention does not keep the entries up to `last`; cursors and holds still do. Not durable.
    pub fn end_retention(&mut self, now: Now, last: Position, fx: &mut Fx) {
        self.trimmer.end_retention(last);
        self.trim_now(now, fx);
    }

    /// In a copy: the source had deleted the entries up to `last`, so those before the first one here count as dropped. Not durable.
    pub fn set_skipped(&mut self, last: Position) {
        self.chain.set_skipped(last);
    }

    /// The end of the ledgers that only [`crate::TrimHolder::Groups`] keeps, if there are any.
    pub fn awaits_groups(&self) -> Option<Position> {
        self.trimmer.awaits_groups().filter(|last| self.chain.info(last.ledger).is_some())
    }
}
