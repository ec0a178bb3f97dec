//! The state of trimming: when to check next, which entries are still needed, and the trim that is being committed.
//!
//! **Invariants**
//! - I1  at most one trim is being committed; its ledgers are released for deletion only after the commit.
//!
//! **Out of scope**  Retention and rollover rules (`trim`), dropping ledgers from memory (`machine/maintenance`).
//!
//! **Tests**  `machine/tests/log.rs`, and the `machine` property tests.

use crate::chain::Chain;
use crate::context::{Context, is_due};
use crate::cursors::Cursors;
use crate::deletion::LedgerReplicas;
use crate::freeing::{Freeing, slowest_with_holes};
use crate::pending_ops::CommitGroup;
use crate::store::{Change, RecordStore};
use crate::trim::{Floor, TrimPlan, plan, retained};
use crate::{CheckpointRule, FreeRule, ManagedOptions};
use base::{Mono, Now, Position, earliest};
use std::time::Duration;

/// A component of the owner that holds back trimming until it has processed the entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TrimHolder {
    Usage,
    Compaction,
    Keys,
    Delay,
    Transactions,
    /// The entries are hidden, and are to be copied when their region returns.
    Hidden,
    /// The primary region still has the entries.
    Mirror,
    /// A standby does not know yet that the entries are acknowledged. It does not hold back freeing, which [`FreeRule`] does.
    Standbys,
    /// Unlike the others, it is moved only on demand ([`crate::ManagedLedger::awaits_groups`]), and keeps nothing from a deletion on request.
    Groups,
    /// The entries may have timestamps that are later than their ledger's end. It holds back only retention by time.
    Timestamps,
}

/// Decides when and how far a log is trimmed.
#[derive(Debug)]
pub(crate) struct Trimmer {
    /// Something changed that may allow ledgers to be trimmed.
    recheck: bool,
    due: Option<Mono>,
    /// The ledgers of the trim that is being committed.
    in_flight: Option<Box<[LedgerReplicas]>>,
    /// The owner has not yet metered the entries after this position, so they must not be trimmed.
    kept_after: Position,
    rare: Option<Box<RareState>>,
}

/// The state that few logs have.
#[derive(Debug, Default)]
struct RareState {
    /// Like `kept_after`, for the other holders.
    holds: Vec<(TrimHolder, Position)>,
    freeing: Option<Freeing>,
    /// Retention keeps only the entries after this position.
    retained_after: Option<Position>,
    /// The end of the ledgers that the last plan and the last freeing would have removed without [`TrimHolder::Groups`].
    removable: [Option<Position>; 2],
}

impl Trimmer {
    pub(crate) fn new() -> Self {
        Self { recheck: false, due: None, in_flight: None, kept_after: Position::LATEST, rare: None }
    }

    /// Prevents trimming after `position`. Returns whether that is a change.
    pub(crate) fn hold(&mut self, holder: TrimHolder, position: Position) -> bool {
        if holder == TrimHolder::Usage {
            return std::mem::replace(&mut self.kept_after, position) != position;
        }
        if self.rare.is_none() && position == Position::LATEST {
            return false;
        }
        let holds = &mut self.rare.get_or_insert_default().holds;
        let before = holds.extract_if(.., |(known, _)| *known == holder).next();
        holds.push((holder, position));
        before.map_or(Position::LATEST, |(_, held)| held) != position
    }

    pub(crate) fn end_retention(&mut self, last: Position) {
        self.rare.get_or_insert_default().retained_after = Some(last);
    }

    /// The position after which entries may belong to an open transaction.
    pub(crate) fn stable(&self) -> Position {
        self.hold_of(TrimHolder::Transactions)
    }

    fn hold_of(&self, wanted: TrimHolder) -> Position {
        let mut holds = self.rare.iter().flat_map(|rare| &rare.holds);
        holds.find(|(holder, _)| *holder == wanted).map_or(Position::LATEST, |(_, held)| *held)
    }

    pub(crate) fn awaits_groups(&self) -> Option<Position> {
        let last = self.rare.as_ref()?.removable.into_iter().max()?;
        last.filter(|last| *last > self.hold_of(TrimHolder::Groups))
    }

    // ---- scheduling ----

    pub(crate) fn recheck(&mut self) {
        self.recheck = true;
        self.freeing().into_iter().for_each(Freeing::recheck);
    }

    fn freeing(&mut self) -> Option<&mut Freeing> {
        self.rare.as_mut()?.freeing.as_mut()
    }

    pub(crate) fn due(&self) -> Option<Mono> {
        earliest(self.due, self.rare.as_ref().and_then(|rare| rare.freeing.as_ref()?.due()))
    }

    pub(crate) fn recheck_if_due(&mut self, now: Now) {
        if is_due(self.due, now) {
            self.recheck = true;
            self.due = None;
        }
    }

    /// Schedules a trim check if these newly durable operations may have freed a ledger.
    pub(crate) fn recheck_after(&mut self, group: &CommitGroup, chain: &Chain) {
        self.freeing().into_iter().for_each(Freeing::recheck);
        let oldest = chain.ledgers().next().and_then(|oldest| chain.last_of(oldest.ledger));
        let frees = |mark: Position| oldest.is_some_and(|end| mark >= end);
        let marks = group.marks.iter().map(|(_, mark)| *mark);
        self.recheck |= group.checkpoint.is_some_and(frees) || marks.into_iter().any(|mark| mark.is_none_or(frees));
    }

    /// Schedules the first check of a new ledger's age.
    pub(crate) fn handle_ledger_started(&mut self, now: Now, options: &ManagedOptions) {
        let age = options.consumed_age_min.min(options.ledger_age_max).min(options.segment_age(0, 0));
        self.due = earliest(self.due, Some(now.mono + age.max(Duration::from_millis(1))));
    }

    /// Whether anything has changed since the last plan.
    pub(crate) fn has_changes(&self) -> bool {
        self.recheck
    }

    /// Whether the last plan is current and has been carried out.
    pub(crate) fn is_idle(&self) -> bool {
        !self.recheck && self.in_flight.is_none()
    }

    /// Whether [`Self::plan`] should be called now (I1).
    pub(crate) fn wants_check(&self) -> bool {
        self.recheck && self.in_flight.is_none()
    }

    // ---- planning ----

    /// Plans a trim and schedules the next check. `opened` is when the current ledger, if any, was opened.
    pub(crate) fn plan(
        &mut self,
        now: Now,
        chain: &Chain,
        cursors: &Cursors,
        options: &ManagedOptions,
        opened: Option<Mono>,
    ) -> TrimPlan {
        let retentions = [options.retention, options.unsubscribed];
        // Without a durable cursor, both retention policies apply. Compaction counts as one: a first subscription gets its result.
        let mut holds = self.rare.iter().flat_map(|rare| &rare.holds);
        let is_compacted = holds.any(|(holder, held)| *holder == TrimHolder::Compaction && *held != Position::LATEST);
        let applicable =
            if is_compacted || cursors.set().floor().is_some() { &retentions[..1] } else { &retentions[..] };
        let floor = self.floor(cursors, options);
        let retention_floor = self.unexpired_after(chain, options).map_or(floor, |after| floor.at_most(after));
        let mut planned = plan(chain, retention_floor, applicable, options, now, opened);
        if let Some(rare) = &mut self.rare {
            rare.removable[0] = planned.up_to;
        }
        let read_by_groups = self.hold_of(TrimHolder::Groups);
        if planned.up_to > Some(read_by_groups) {
            planned = plan(chain, floor.at_most(read_by_groups), applicable, options, now, opened);
        }
        if let Some(last) = self.rare.as_ref().and_then(|rare| rare.retained_after) {
            planned = planned.merge(plan(chain, floor.at_most(last), &[], options, now, opened));
        }
        self.recheck = false;
        self.due = planned.due;
        planned
    }

    /// The end of the closed ledgers up to `last` that only retention keeps; `None` while a trim is being committed (I1).
    pub(crate) fn plan_despite_retention(
        &self,
        now: Now,
        last: Position,
        chain: &Chain,
        cursors: &Cursors,
        options: &ManagedOptions,
    ) -> Option<Position> {
        if self.in_flight.is_some() {
            return None;
        }
        plan(chain, self.floor(cursors, options).at_most(last), &[], options, now, None).up_to
    }

    /// See [`crate::ManagedLedger::expired_up_to`].
    pub(crate) fn expired_up_to(
        &self,
        now: Now,
        passed: Position,
        chain: &Chain,
        options: &ManagedOptions,
    ) -> Option<Position> {
        let passed = passed.min(self.stable()).min(self.hold_of(TrimHolder::Compaction));
        let retentions = [options.retention];
        if passed >= chain.last_confirmed() && retained(&retentions, 0, now.wall_ms, now).is_none() {
            return Some(chain.last_confirmed());
        }
        plan(chain, Floor::After(passed), &retentions, options, now, None).up_to
    }

    /// The position before the first ledger that [`TrimHolder::Timestamps`] keeps within the limit on size.
    fn unexpired_after(&self, chain: &Chain, options: &ManagedOptions) -> Option<Position> {
        let held = Some(self.hold_of(TrimHolder::Timestamps)).filter(|held| *held != Position::LATEST)?;
        let fits = |end: Position| options.retention.bytes.is_none_or(|bytes| chain.bytes_after(end) < bytes);
        let mut ends = chain.ledgers_from(held.ledger).filter_map(|info| chain.last_of(info.ledger));
        ends.find(|end| *end > held && fits(*end)).map(|end| Position::new(end.ledger, -1))
    }

    fn floor(&self, cursors: &Cursors, options: &ManagedOptions) -> Floor {
        // Seeded bug (Trimmer I1): a ledger is trimmed although a durable cursor has not passed it.
        if base::seeded::is_active("Managed(TrimIgnoresCursors)") {
            return Floor::Nothing;
        }
        // Seeded bug (Trimmer I1): a ledger is trimmed based on a mark-delete that is not durable yet.
        let unacked = if base::seeded::is_active("Managed(TrimBeforeDurable)") {
            cursors.set().durable().map(|(_, cursor)| cursor.mark_delete()).min()
        } else {
            cursors.set().floor()
        };
        let unconfirmed = Some(self.hold_of(TrimHolder::Standbys)).filter(|held| *held != Position::LATEST);
        unacked
            .into_iter()
            .chain(unconfirmed)
            .chain(self.held(cursors, options))
            .min()
            .map_or(Floor::Nothing, Floor::After)
    }

    /// The position after which the checkpoint or a holder needs all entries.
    fn held(&self, cursors: &Cursors, options: &ManagedOptions) -> Option<Position> {
        let checkpoint = match options.checkpoint {
            CheckpointRule::Unused => None,
            CheckpointRule::Required => Some(cursors.log.checkpoint_floor()),
        };
        let holds = self.rare.iter().flat_map(|rare| &rare.holds);
        let has_own_rule =
            |holder| matches!(holder, TrimHolder::Groups | TrimHolder::Timestamps | TrimHolder::Standbys);
        let holds = holds.filter(|(holder, _)| !has_own_rule(*holder));
        let holds = holds.map(|(_, held)| *held).chain([self.kept_after]);
        holds.filter(|held| *held != Position::LATEST).chain(checkpoint).min()
    }

    // ---- committing ----

    /// Queues the removal of the ledgers up to `last` from the record.
    pub(crate) fn begin(&mut self, last: Position, chain: &Chain, store: &mut RecordStore) {
        let trimmed = store.record().all_ledgers().take_while(|ledger| ledger.first_position() <= last);
        self.in_flight = Some(trimmed.map(|ledger| store.record().replicas(ledger)).collect());
        store.change(Change::Trim { last, next_index: chain.next_index() });
    }

    /// Queues the removal of ledgers in the middle of the chain, if the rule allows it and some are ready.
    pub(crate) fn free(
        &mut self,
        now: Now,
        chain: &Chain,
        cursors: &mut Cursors,
        store: &mut RecordStore,
        cx: &Context,
    ) {
        if cx.free_rule == FreeRule::Never {
            return self.stop_freeing();
        }
        let is_large = || chain.ledgers().nth(1).is_some() || chain.bytes() >= cx.options.consumed_bytes_min;
        if self.freeing().is_none() && !(is_large() && slowest_with_holes(cursors).is_some()) {
            return;
        }
        let held = self.held(cursors, &cx.options).unwrap_or(Position::LATEST);
        let is_busy = self.in_flight.is_some();
        let held = self.unexpired_after(chain, &cx.options).map_or(held, |after| after.min(held));
        let freeing = self.rare.get_or_insert_default().freeing.get_or_insert_default();
        if is_busy {
            return freeing.postpone(now); // I1
        }
        let mut ledgers = freeing.advance(now, held, chain, cursors, cx);
        if let Some((rare, ledger)) = self.rare.as_mut().zip(ledgers.last()) {
            rare.removable[1] = chain.last_of(*ledger);
        }
        ledgers.retain(|ledger| chain.last_of(*ledger) <= Some(self.hold_of(TrimHolder::Groups)));
        let Some(last) = ledgers.last().and_then(|ledger| chain.last_of(*ledger)) else { return };
        let rows = ledgers.iter().flat_map(|ledger| store.record().parts_of(*ledger));
        self.in_flight = Some(rows.map(|ledger| store.record().replicas(ledger)).collect());
        store.change(Change::Free { ledgers, last });
    }

    /// Whether [`Self::free`] has found that the current ledger should be rolled over.
    pub(crate) fn take_rollover(&mut self) -> bool {
        self.freeing().is_some_and(|freeing| std::mem::take(&mut freeing.wants_rollover))
    }

    pub(crate) fn stop_freeing(&mut self) {
        self.rare.iter_mut().for_each(|rare| rare.freeing = None);
    }

    /// Ends a committed trim. Returns the ledgers whose replicas can now be deleted.
    pub(crate) fn finish(&mut self) -> Vec<LedgerReplicas> {
        self.recheck();
        self.take_in_flight()
    }

    /// Takes the ledgers of the trim that is being committed.
    pub(crate) fn take_in_flight(&mut self) -> Vec<LedgerReplicas> {
        self.in_flight.take().unwrap_or_default().into_vec()
    }
}
