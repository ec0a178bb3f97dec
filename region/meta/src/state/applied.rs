//! The applied state, shared by the Raft node that changes it and the handles that read it.
//!
//! **Invariants**
//! - I1  only committed entries are applied, each once, in log order.
//! - I2  watchers are notified of a change under the lock under which it is made.
//! - I3  no snapshot is built from a state that is ahead of Raft (`apply_ahead`).
//!
//! **Tests**  `applied/tests.rs`, and `tests/` through the whole store.

use crate::raft_types::{Entry, LogId, SnapshotMeta, StoredMembership, WriteResponses};
use crate::state::difference::difference;
use crate::state::watch::{WatchClosed, WatchReceiver, Watchers};
use meta_api::{MetaEvent, MetaRequest, PagedState, Prefetch, ReadError};
use openraft::EntryPayload;
use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};
use tokio::sync::{Mutex, Notify, OwnedMutexGuard};

/// The result of applying the log.
#[derive(Debug, Default)]
pub(crate) struct Applied {
    pub(crate) state: PagedState,
    pub(crate) last: Option<LogId>,
    pub(crate) membership: StoredMembership,
    /// Raft has not applied `last` yet.
    is_ahead: bool,
    watchers: Watchers,
    /// A voter change may have been proposed but not yet applied here.
    expects_other_voters: bool,
    /// The last entry known at startup; the state is stale until it has been applied.
    last_at_start: Option<LogId>,
    membership_changed: Arc<Notify>,
    updates: Arc<Mutex<()>>,
}

/// Shared handle to [`Applied`]. The lock is never held while waiting.
#[derive(Clone, Debug, Default)]
pub(crate) struct SharedApplied(Arc<RwLock<Applied>>);

impl Applied {
    pub(crate) fn next_index(&self) -> u64 {
        self.last.map_or(0, |last| last.index + 1)
    }

    /// Applies a committed entry for Raft. One that was applied ahead is skipped, and has no responses.
    pub(crate) fn apply(&mut self, entry: &Entry) -> WriteResponses {
        if self.is_ahead {
            self.is_ahead = Some(entry.log_id) < self.last;
            return WriteResponses::default();
        }
        self.apply_next(entry)
    }

    /// Applies a committed entry ahead of Raft, if it is the next one.
    pub(crate) fn apply_ahead(&mut self, entry: &Entry) {
        if entry.log_id.index == self.next_index() {
            self.apply_next(entry);
            self.is_ahead = true;
        }
    }

    fn apply_next(&mut self, entry: &Entry) -> WriteResponses {
        assert!(
            self.last.is_none_or(|last| last.index < entry.log_id.index),
            "Applied I1: each entry is applied once, in log order"
        );
        self.last = Some(entry.log_id);
        match &entry.payload {
            EntryPayload::Blank => WriteResponses::default(),
            EntryPayload::Membership(membership) => {
                self.set_membership(StoredMembership::new(Some(entry.log_id), membership.clone()));
                WriteResponses::default()
            }
            EntryPayload::Normal(batch) => {
                let mut all_events = Vec::new();
                let mut responses = Vec::with_capacity(batch.requests().len());
                let is_admitted = batch.requests().first().is_some_and(MetaRequest::is_admitted_marker);
                let apply = if is_admitted { PagedState::apply_admitted } else { PagedState::apply };
                for request in batch.requests() {
                    let (response, events) = apply(&mut self.state, request);
                    responses.push(response);
                    all_events.extend(events);
                }
                self.watchers.deliver(&all_events);
                WriteResponses(responses)
            }
        }
    }

    /// Replaces everything with a snapshot's content and returns the old state. Watchers receive the difference as ordinary
    /// events (I2). A snapshot that is older than what was applied ahead is returned unused.
    pub(crate) fn replace(
        &mut self,
        state: PagedState,
        last: Option<LogId>,
        membership: StoredMembership,
        events: &[MetaEvent],
    ) -> PagedState {
        self.is_ahead &= last < self.last;
        if self.is_ahead {
            return state;
        }
        self.watchers.deliver(events);
        self.last = last;
        self.set_membership(membership);
        std::mem::replace(&mut self.state, state)
    }

    /// Like `replace`, for a snapshot that Raft does not get.
    pub(crate) fn replace_ahead(&mut self, state: PagedState, meta: SnapshotMeta, events: &[MetaEvent]) -> PagedState {
        if meta.last_log_id <= self.last {
            return state;
        }
        let before = self.replace(state, meta.last_log_id, meta.last_membership, events);
        self.is_ahead = true;
        before
    }

    /// The state to write as a snapshot; `None` while it is ahead of Raft (I3).
    pub(crate) fn fork_for_snapshot(&mut self) -> Option<PagedState> {
        (!self.is_ahead).then(|| self.state.fork())
    }

    fn set_membership(&mut self, membership: StoredMembership) {
        self.membership = membership;
        self.expects_other_voters = false;
        self.membership_changed.notify_one();
    }

    /// Called before a voter change is proposed, and when startup finds one in the log.
    pub(crate) fn expect_other_voters(&mut self) {
        self.expects_other_voters = true;
    }

    /// Called at startup with the last entry that this node has, or once had.
    pub(crate) fn set_last_at_start(&mut self, last: Option<LogId>) {
        self.last_at_start = self.last_at_start.max(last);
    }

    /// Begins a watch, and returns the state from which its events continue.
    ///
    /// # Errors
    /// [`WatchClosed::TooMany`].
    pub(crate) fn watch(&mut self, prefixes: &[&str]) -> Result<(PagedState, WatchReceiver), WatchClosed> {
        let events = self.watchers.add(prefixes)?;
        Ok((self.state.fork(), events))
    }

    pub(crate) fn close_watchers(&mut self) {
        self.watchers.close_all(WatchClosed::Stopped);
    }

    pub(crate) fn watchers(&self) -> usize {
        self.watchers.len()
    }

    /// Whether `node` is the sole voter and up to date, so that a local read is linearizable.
    ///
    /// That requires: it is the only voter; its log has no unapplied voter change; it has applied an entry of its own, and so
    /// everything that earlier leaders committed; and it has reapplied all entries it knew at startup.
    pub(crate) fn is_sole_leader(&self, node: u64) -> bool {
        let voters = self.membership.membership().get_joint_config();
        let is_sole_voter = matches!(voters.as_slice(), [only] if only.len() == 1 && only.contains(&node));
        let has_led = self.last.is_some_and(|last| last.leader_id.node_id == node);
        is_sole_voter && has_led && !self.expects_other_voters && self.last >= self.last_at_start
    }
}

impl SharedApplied {
    /// The events that the watchers get if `later` replaces the state. Blocks, but holds no lock meanwhile.
    ///
    /// # Errors
    /// [`ReadError`] if either state is unreadable.
    pub(crate) fn difference(&self, later: &PagedState) -> Result<Vec<MetaEvent>, ReadError> {
        let mut applied = self.write();
        let earlier = applied.state.fork();
        let prefixes = applied.watchers.prefixes();
        drop(applied);
        difference(&earlier, later, &prefixes)
    }

    /// Reads the blocks that requests are about to need on a blocking thread, so that a slow disk stalls neither the caller's
    /// thread nor those that wait for the lock.
    pub(crate) async fn prefetch(&self, plan: impl FnOnce(&PagedState) -> Option<Prefetch>) {
        let prefetch = plan(&self.read().state);
        if let Some(prefetch) = prefetch
            && let Ok(runtime) = tokio::runtime::Handle::try_current()
        {
            // If it has not run, the requests read the blocks themselves.
            let _ = runtime.spawn_blocking(|| prefetch.run()).await;
        }
    }

    /// Held for each change of the state and each new watch, so that the difference to a snapshot stays valid until it is
    /// delivered.
    pub(crate) async fn lock_updates(&self) -> OwnedMutexGuard<()> {
        let updates = Arc::clone(&self.read().updates);
        updates.lock_owned().await
    }

    /// Notified when a membership is applied.
    pub(crate) fn membership_changed(&self) -> Arc<Notify> {
        Arc::clone(&self.read().membership_changed)
    }

    pub(crate) fn read(&self) -> RwLockReadGuard<'_, Applied> {
        self.0.read().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn write(&self) -> RwLockWriteGuard<'_, Applied> {
        self.0.write().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests;
