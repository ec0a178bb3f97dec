//! Saves what a restore of the storage class `object` needs from the cursor ledger, which is on the disks (ADR 0064).
//!
//! **Invariants**
//! - I1  a commit is released only by the response to an awaited update that was made after the commit was applied.
//! - I2  the first update that shows a transaction as committed also names it, so that a restore shows it in its other topics.
//! - I3  an idle topic sends nothing and has no deadline.
//!
//! **Tests**  `region/broker/src/topic_tests/saved_state.rs`.

use super::TopicLog;
use base::{Mono, RequestId, TxnId};
use managed::{CursorId, CursorKind};
use offload::OffloadRequest;
use offload::checkpoint::{SavedSubscription, StateUpdate, TopicState};
use std::collections::BTreeSet;
use std::time::Duration;
use subscription::log_start::deleted_before;

/// How long after a change the positions are saved.
const INTERVAL: Duration = Duration::from_secs(10);
const RETRY: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(super) struct SavedState {
    serial: u64,
    /// The state of the last update.
    last: Option<TopicState>,
    /// The number of subscriptions and the start offset. A change of either is saved at once.
    outline: Option<(usize, u64)>,
    /// For the next update (I2).
    committed: BTreeSet<TxnId>,
    /// Applied commits that wait for the next update (I1).
    waiting: BTreeSet<TxnId>,
    /// Those whose update is in the store.
    saved: BTreeSet<TxnId>,
    is_urgent: bool,
    sent: Option<Sent>,
    /// When the next update is considered. After a failure, an urgent one waits for it too.
    due: Option<Mono>,
    has_failed: bool,
}

base::untouched!(SavedState);

/// The update in flight.
#[derive(Debug)]
struct Sent {
    id: RequestId,
    committed: BTreeSet<TxnId>,
    waiting: BTreeSet<TxnId>,
}

impl TopicLog {
    /// Called before the participant applies a commit (I2).
    pub(crate) fn record_commit(&mut self, txn: TxnId) {
        if self.settings.is_object {
            self.rare.or_default().saved_state.or_default().committed.insert(txn);
        }
    }

    /// Saves the outcome of an applied commit. [`Self::take_saved_commits`] returns it afterwards (I1).
    pub(crate) fn save_commit(&mut self, txn: TxnId) {
        let saving = self.rare.or_default().saved_state.or_default();
        saving.waiting.insert(txn);
        saving.is_urgent = true;
    }

    pub(crate) fn take_saved_commits(&mut self) -> BTreeSet<TxnId> {
        let saving = self.rare.if_used().and_then(|rare| rare.saved_state.if_used());
        saving.map(|saving| std::mem::take(&mut saving.saved)).unwrap_or_default()
    }

    pub(crate) fn save_deadline(&self) -> Option<Mono> {
        self.rare.saved_state.as_used().filter(|saving| saving.sent.is_none())?.due
    }

    /// Sends an update if one is due. `cursors` returns those of the subscriptions.
    pub(crate) fn settle_saved_state(
        &mut self,
        subscriptions: usize,
        cursors: impl FnOnce() -> Vec<CursorId>,
        now: Mono,
    ) {
        let is_active = self.settings.is_object || self.rare.saved_state.as_used().is_some_and(SavedState::has_work);
        if !is_active || !self.is_ready() {
            return;
        }
        let outline = (subscriptions, deleted_before(&self.ledger));
        let saving = self.rare.or_default().saved_state.or_default();
        saving.is_urgent |= saving.outline.replace(outline).is_some_and(|before| before != outline);
        let due = *saving.due.get_or_insert(now + INTERVAL);
        let is_due = due <= now || (saving.is_urgent && !saving.has_failed);
        if !is_due || saving.sent.is_some() {
            return;
        }
        saving.due = None;

        let state = self.current_state(cursors());
        let saving = self.rare.or_default().saved_state.or_default();
        let is_awaited = std::mem::take(&mut saving.is_urgent);
        if !is_awaited && saving.committed.is_empty() && saving.last.as_ref() == Some(&state) {
            return; // I3
        }
        saving.last = Some(state.clone());
        saving.serial += 1;
        let state = TopicState { version: (state.version.0, state.version.1, saving.serial), ..state };
        let committed = std::mem::take(&mut saving.committed);
        let waiting = std::mem::take(&mut saving.waiting);
        let log = tenancy::keys::managed_ledger_key(&self.name);
        let update = StateUpdate { log, state, committed: committed.clone(), is_awaited };
        let id = self.ledger.send_offload(OffloadRequest::SaveState(Box::new(update)), &mut self.ledger_fx);
        saving.sent = Some(Sent { id, committed, waiting });
    }

    /// With the serial number 0.
    fn current_state(&self, cursors: Vec<CursorId>) -> TopicState {
        let store = self.ledger.store();
        let stable = self.stable_position();
        // Another region's transactions are not among the open ones.
        let last = if self.undecided().is_some() { stable } else { self.chain().last_confirmed() };
        // The objects of offloaded ledgers list their aborted entries.
        let unstored = store.record().end_of(store.record().offloaded().stored);
        let durable = cursors.into_iter().filter_map(|id| self.ledger.cursor(id));
        let subscriptions =
            durable.filter(|cursor| cursor.kind() == CursorKind::Durable).map(|cursor| SavedSubscription {
                name: cursor.name().to_owned(),
                mark_delete: cursor.mark_delete(),
                properties: cursor.properties().clone(),
            });
        TopicState {
            version: (self.record.value.created_ms, store.epoch().0, 0),
            stable,
            last,
            open: self.txns.open().collect(),
            aborted: self.txns.aborted().runs_from(unstored).map(|run| (run.ledger, run.first, run.last)).collect(),
            start_offset: deleted_before(&self.ledger),
            subscriptions: subscriptions.collect(),
        }
    }

    pub(super) fn is_saving_state(&self) -> bool {
        self.rare.saved_state.as_used().is_some_and(|saving| saving.sent.is_some() || saving.is_urgent)
    }

    pub(super) fn awaits_save(&self, id: RequestId) -> bool {
        self.rare.saved_state.as_used().and_then(|saving| saving.sent.as_ref()).is_some_and(|sent| sent.id == id)
    }

    pub(super) fn finish_save(&mut self, is_saved: bool, now: Mono) {
        let saving = self.rare.or_default().saved_state.or_default();
        let Some(sent) = saving.sent.take() else { return };
        saving.has_failed = !is_saved;
        if is_saved {
            saving.saved.extend(sent.waiting);
        } else {
            saving.committed.extend(sent.committed);
            saving.waiting.extend(sent.waiting);
            saving.is_urgent = true;
            saving.due = Some(now + RETRY);
        }
    }
}

impl SavedState {
    /// Whether something remains to be done after a change to the class `disk`.
    fn has_work(&self) -> bool {
        self.is_urgent || self.due.is_some()
    }
}
