//! Limbo: tracking of possible data loss, during which the bookie gives no negative responses.
//!
//! A loss is damage to unidentified records, or a start that may have lost anything ([`BookieStart`]). The whole bookie is in
//! limbo until a metadata listing shows which ledgers existed. The loss is then *measured*: each of those ledgers is marked on
//! disk and fenced. Its stored entries are served, and all others read as `Unknown` until
//! [`BookieRequest::Repaired`](wire::bookie::BookieRequest::Repaired) reports that they have been restored.
//!
//! **States**  per loss: found → (whole disk: recorded) → measuring → measured. Per ledger: intact → suspect ⇄ repaired.
//!
//! **Invariants**
//! - I1  while a loss is unmeasured, no ledger gets negative responses or accepts adds; a loss counts as measured only
//!   when all its marks are durable, so a crash in between restarts the process.
//! - I2  marks carry ascending loss numbers: a repair clears only earlier losses, however the cleaner reorders records.
//! - I3  a ledger that was ever marked stays fenced, because its fence may have been lost.
//!
//! **Out of scope**  Repair (`ledger`), detecting that a start may have lost data (the node: cookie and incarnation).

use super::index::Index;
use super::pending::{AppendOp, Waiter};
use super::{Bookie, Fx, respond};
use crate::layout::{self, LimboMark, Loss, LostRange};
use crate::options::BookieStart;
use base::{LedgerId, NodeId, RequestId};
use std::collections::BTreeSet;
use wire::bookie::BookieResponse;

#[derive(Debug, Default)]
pub(super) struct LimboState {
    /// Losses whose affected ledgers are not yet known or not yet durably marked.
    unmeasured: Vec<Loss>,
    pub(super) measuring: bool,
    pub(super) marks_in_flight: usize,
    /// The ledgers whose [`LimboMark::POWER_LOSS`] is only in memory.
    pub(super) unwritten_marks: Vec<LedgerId>,
    /// A whole-disk loss that is not durable yet, and whether its append is in flight.
    unrecorded: Option<(Loss, bool)>,
}

impl LimboState {
    pub(super) fn open(start: BookieStart, lost: &[LostRange], index: &Index) -> Self {
        let found = lost.iter().map(|lost| Loss { file: lost.file, up_to: lost.up_to, measured: false });
        let whole: Vec<Loss> = index.losses().filter(|loss| loss.file == Loss::WHOLE_DISK).collect();
        let open = whole.iter().filter(|loss| !loss.measured && !whole.contains(&Loss { measured: true, ..**loss }));
        let mut state = Self { unmeasured: found.chain(open.copied()).collect(), ..Self::default() };
        let recorded = state.unmeasured.iter().any(|loss| loss.file == Loss::WHOLE_DISK);
        if start == BookieStart::MayHaveLost && !recorded {
            let up_to = whole.iter().map(|loss| loss.up_to).max().unwrap_or(0) + 1;
            let loss = Loss { file: Loss::WHOLE_DISK, up_to, measured: false };
            state.unmeasured.push(loss);
            state.unrecorded = Some((loss, false));
        }
        state
    }

    /// Whether some loss is unmeasured, which puts all ledgers in limbo.
    pub(super) fn is_global(&self) -> bool {
        !self.unmeasured.is_empty()
    }

    /// Whether a loss record must be written as soon as possible.
    pub(super) fn needs_write(&self) -> bool {
        matches!(self.unrecorded, Some((_, false))) || !self.unwritten_marks.is_empty()
    }
}

impl Bookie {
    /// Whether [`BookieStart::MayHaveLost`] has been recorded on disk. Until then the next start must pass it again, or the
    /// bookie would deny the entries it lost.
    pub fn start_is_recorded(&self) -> bool {
        self.limbo.unrecorded.is_none()
    }

    /// Whether "no such ledger" or "no such entry" could be wrong (Bookie I3).
    pub(super) fn may_have_lost(&self, ledger: LedgerId) -> bool {
        self.limbo.is_global() || self.index.mark(ledger).is_some_and(|mark| !mark.repaired)
    }

    /// Records a whole-disk loss or a power loss before anything else is written.
    pub(super) fn record_start(&mut self, fx: &mut Fx) {
        while let Some(ledger) = self.limbo.unwritten_marks.pop() {
            self.append_mark(ledger, LimboMark::POWER_LOSS, None, fx);
        }
        if let Some((loss, in_flight @ false)) = &mut self.limbo.unrecorded {
            *in_flight = true;
            let loss = *loss;
            self.append(AppendOp::Loss { loss }, layout::loss_record(loss), None, fx);
        }
    }

    /// Marks every ledger that existed before a loss. `known` is the metadata listing taken after this process started; a ledger
    /// that is neither listed nor on this disk was created later or is deleted.
    pub(super) fn measure_losses(&mut self, known: &BTreeSet<LedgerId>, fx: &mut Fx) {
        if self.limbo.measuring || !self.limbo.is_global() {
            return;
        }
        self.limbo.measuring = true;
        let on_disk: BTreeSet<LedgerId> = self.index.ids_from(LedgerId(0)).collect();
        let before = self.index.ledgers().filter_map(|(_, ledger)| ledger.mark).map(|(mark, _)| mark.loss).max();
        let mark = LimboMark { loss: before.unwrap_or(0) + 1, repaired: false }; // I2
        for &ledger in on_disk.union(known) {
            self.append_mark(ledger, mark, None, fx);
        }
        self.record_measured(fx); // I1: after all marks.
    }

    pub(super) fn append_mark(&mut self, ledger: LedgerId, mark: LimboMark, waiter: Option<Waiter>, fx: &mut Fx) {
        self.limbo.marks_in_flight += 1;
        self.append(AppendOp::Mark { ledger, mark }, layout::mark_record(ledger, mark), waiter, fx);
    }

    pub(super) fn record_measured(&mut self, fx: &mut Fx) {
        for loss in self.limbo.unmeasured.clone() {
            let loss = Loss { measured: true, ..loss };
            self.append(AppendOp::Loss { loss }, layout::loss_record(loss), None, fx);
        }
    }

    /// Called when a loss record, and hence every earlier append, is durable.
    pub(super) fn on_loss_durable(&mut self, loss: Loss) {
        let open = Loss { measured: false, ..loss };
        if loss.measured {
            self.limbo.unmeasured.retain(|other| *other != open);
            self.limbo.measuring = self.limbo.is_global();
        } else if self.limbo.unrecorded.is_some_and(|(unrecorded, _)| unrecorded == loss) {
            self.limbo.unrecorded = None;
        }
    }

    /// Handles the report that the entries which the ledger lost in `loss` have been restored.
    pub(super) fn handle_repaired(&mut self, to: NodeId, id: RequestId, ledger: LedgerId, loss: u32, fx: &mut Fx) {
        let has_capacity = self.pending.bytes() <= 2 * self.options.pending_bytes_max;
        match self.index.mark(ledger).filter(|mark| !mark.repaired) {
            // I2: the repair covers neither later losses nor damage found since.
            Some(mark)
                if mark.reported_loss() == loss
                    && has_capacity
                    && !self.limbo.is_global()
                    && !self.damaged.has_ledger(ledger) =>
            {
                let mark = LimboMark { repaired: true, ..mark };
                let waiting = Waiter::Repaired { to, id, ledger };
                self.append_mark(ledger, mark, Some(waiting), fx);
            }
            Some(_) | None => self.respond_repaired(to, id, ledger, fx),
        }
    }

    pub(super) fn respond_repaired(&self, to: NodeId, id: RequestId, ledger: LedgerId, fx: &mut Fx) {
        let lifted = !self.may_have_lost(ledger) && !self.damaged.has_ledger(ledger);
        respond(to, BookieResponse::Repaired { id, ledger, lifted }, fx);
    }
}
