//! The confirmation of entries: when they are durable or, with write caching, when they are written.
//!
//! A cached entry stays pending until it is durable, so the LAC, resends and the close treat it like any other.
//!
//! **Invariants**
//! - I1  an entry that is not cached, and a ledger's first one, is confirmed only when it and all before it are durable.
//! - I2  no fragment starts at or below a confirmed entry, which its new bookies would deny. So an ensemble change waits until
//!   those entries are durable: on an ack quorum, or else on all their bookies that are not suspect, and at least on one.
//!
//! **Tests**  `tests/caching.rs`; `sim caching`.

use super::{LedgerWriter, WriterEffects, WriterEvent};
use crate::pending::PendingAdd;
use crate::{LedgerEffect, SlotSet, VACANT};
use base::{EntryId, Now};
use wire::bookie::BookieRequest;

/// With more pending bytes, confirmations wait for the fsync, which bounds the memory.
const PENDING_BYTES_MAX: usize = 64 << 20;

#[derive(Clone, Debug, Hash)]
pub(super) struct Caching {
    /// The pending entries that are confirmed already.
    pub(super) unsynced: u32,
    /// A cached add was sent, so the bookies know [`BookieRequest::Sync`].
    pub(super) is_used: bool,
    /// An entry has left the window without its ack quorum (I2).
    pub(super) lacks_replicas: bool,
    /// `unsynced` may not grow until it has been 0.
    is_paused: bool,
    is_change_waiting: bool,
    /// The last entry that a request for an fsync covers.
    requested: EntryId,
}

impl Caching {
    pub(super) fn new() -> Self {
        Self {
            unsynced: 0,
            is_used: false,
            lacks_replicas: false,
            is_paused: false,
            is_change_waiting: false,
            requested: EntryId::NONE,
        }
    }
}

impl LedgerWriter {
    /// Whether entries above [`Self::last_confirmed`] were reported as confirmed.
    pub fn has_unsynced(&self) -> bool {
        self.caching.unsynced > 0
    }

    /// Has the bookies fsync now, unless an earlier request is outstanding. Call it after each input while waiting.
    pub fn request_sync(&mut self, fx: &mut WriterEffects) {
        if self.has_unsynced() && self.caching.requested <= self.last_confirmed() {
            self.send_sync(fx);
        }
    }

    /// Confirms only durable entries until some input leaves [`Self::has_unsynced`] false.
    pub fn pause_caching(&mut self, fx: &mut WriterEffects) {
        if self.has_unsynced() && !self.caching.is_paused {
            self.caching.is_paused = true;
            self.send_sync(fx);
        }
    }

    pub(super) fn may_cache(&self) -> bool {
        !self.caching.is_paused && self.change.is_none()
    }

    pub(super) fn send_sync(&mut self, fx: &mut WriterEffects) {
        if !self.caching.is_used {
            return;
        }
        self.caching.requested = self.last_added();
        for &to in self.metadata.last_fragment().bookies.iter().filter(|node| **node != VACANT) {
            let request = BookieRequest::Sync { id: self.ids.allocate(), ledger: self.ledger };
            fx.push(LedgerEffect::Bookie { to, request });
        }
    }

    pub(super) fn record_written(&mut self, now: Now, slot: u32, entry: EntryId, fx: &mut WriterEffects) {
        if !self.masked().contains(slot) {
            self.pending.record_written(entry, slot);
            self.advance_lac(now, fx);
        }
    }

    /// Confirms the entries that an acknowledgement has completed, and continues what waited for them.
    pub(super) fn advance_lac(&mut self, now: Now, fx: &mut WriterEffects) {
        let before = self.last_confirmed();
        self.complete_durable(fx);
        assert!(self.last_confirmed() >= before, "LedgerWriter I3: the LAC only grows from {before}");

        // A waiting change goes first: each cached entry that is confirmed now would delay it again (I2).
        if self.caching.is_change_waiting {
            self.caching.is_change_waiting = false;
            self.start_change(now, fx);
        }
        self.confirm_written(fx);

        if !self.has_unsynced() {
            self.caching.is_paused = false;
        }
        self.close_when_drained(now, fx);
    }

    /// Completes the oldest entries that are durable on their ack quorum.
    fn complete_durable(&mut self, fx: &mut WriterEffects) {
        while let Some((entry, add)) = self.pending.take_confirmed() {
            self.complete(entry, add, fx);
        }
    }

    /// Confirms the cached entries that are written on their ack quorum, up to the first entry that is not (I1).
    fn confirm_written(&mut self, fx: &mut WriterEffects) {
        if !self.may_cache() || self.pending.bytes() > PENDING_BYTES_MAX {
            return;
        }
        while let Some(ctx) = self.pending.written_ctx(self.caching.unsynced as usize) {
            let entry = EntryId(self.pending.first().0 + i64::from(self.caching.unsynced));
            debug_assert!(entry > EntryId(0), "Caching I1: a ledger's first entry waits for its fsync");
            self.caching.unsynced += 1;
            fx.push(LedgerEffect::Event(WriterEvent::Confirmed { ctx, entry }));
        }
    }

    /// Returns whether an ensemble change may start (I2). If not, the next response tries again.
    pub(super) fn settle_unsynced(&mut self, fx: &mut WriterEffects) -> bool {
        let failed = self.slots.suspects().union(self.metadata.last_fragment().vacant());
        while self.has_unsynced() {
            let Some((entry, add)) = self.take_settled(failed) else {
                self.caching.is_change_waiting = true;
                self.pause_caching(fx);
                return false;
            };
            if add.acked().count() < self.metadata.replication.ack_quorum() {
                self.caching.lacks_replicas = true;
            }
            self.complete(entry, add, fx);
        }

        // Entries behind those may have their quorum, and get no further response.
        if self.caching.is_used {
            self.complete_durable(fx);
        }
        true
    }

    /// Takes the oldest entry if it is as durable as it can become without the `failed` slots (I2).
    fn take_settled(&mut self, failed: SlotSet) -> Option<(EntryId, PendingAdd)> {
        let (_, add, missing) = self.pending.iter().next()?;
        let replicas = add.acked().count();
        let has_quorum = replicas >= self.metadata.replication.ack_quorum();
        let has_all_healthy = replicas > 0 && missing.without(failed).is_empty();
        if has_quorum || has_all_healthy { self.pending.take_first() } else { None }
    }

    /// Accounts for an entry that has left the window, and confirms it unless that has happened.
    fn complete(&mut self, entry: EntryId, add: PendingAdd, fx: &mut WriterEffects) {
        self.length += u64::try_from(add.data.len()).unwrap_or(u64::MAX);
        let missing = self.metadata.replication.write_set(entry).without(add.acked());
        self.slots.record_confirmed(entry, missing.without(self.metadata.last_fragment().vacant()));
        if let Some(change) = &mut self.change {
            change.keep(entry, add.data);
        }
        if self.has_unsynced() {
            self.caching.unsynced -= 1;
        } else {
            fx.push(LedgerEffect::Event(WriterEvent::Confirmed { ctx: add.ctx, entry }));
        }
    }
}
