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
use crate::{LedgerEffect, VACANT};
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
        if self.has_unsynced() && !std::mem::replace(&mut self.caching.is_paused, true) {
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

    pub(super) fn advance_lac(&mut self, now: Now, fx: &mut WriterEffects) {
        let before = self.last_confirmed();
        while let Some((entry, add)) = self.pending.take_confirmed() {
            self.complete(entry, add, fx);
        }
        assert!(self.last_confirmed() >= before, "LedgerWriter I3: the LAC only grows from {before}");
        if std::mem::take(&mut self.caching.is_change_waiting) {
            self.start_change(now, fx);
        }
        // I1
        while let Some(ctx) = self.pending.written_ctx(self.caching.unsynced as usize)
            && self.may_cache()
            && self.pending.bytes() <= PENDING_BYTES_MAX
        {
            let entry = EntryId(self.pending.first().0 + i64::from(self.caching.unsynced));
            self.caching.unsynced += 1;
            fx.push(LedgerEffect::Event(WriterEvent::Confirmed { ctx, entry }));
        }
        self.caching.is_paused &= self.has_unsynced();
        self.close_when_drained(now, fx);
    }

    /// Returns whether an ensemble change may start (I2). If not, the next response tries again.
    pub(super) fn settle_unsynced(&mut self, fx: &mut WriterEffects) -> bool {
        let failed = self.slots.suspects().union(self.metadata.last_fragment().vacant());
        while self.has_unsynced() {
            let is_settled = self.pending.iter().next().is_some_and(|(_, add, missing)| {
                let replicas = add.acked().count();
                replicas >= self.metadata.replication.ack_quorum()
                    || (replicas > 0 && missing.without(failed).is_empty())
            });
            let Some((entry, add)) = is_settled.then(|| self.pending.take_first()).flatten() else {
                self.caching.is_change_waiting = true;
                self.pause_caching(fx);
                return false;
            };
            self.caching.lacks_replicas |= add.acked().count() < self.metadata.replication.ack_quorum();
            self.complete(entry, add, fx);
        }
        // Entries behind those may have their quorum, and get no further response.
        while self.caching.is_used
            && let Some((entry, add)) = self.pending.take_confirmed()
        {
            self.complete(entry, add, fx);
        }
        true
    }

    /// Accounts for an entry that has left the window, and confirms it unless that has happened.
    fn complete(&mut self, entry: EntryId, add: PendingAdd, fx: &mut WriterEffects) {
        self.length += u64::try_from(add.data.len()).unwrap_or(u64::MAX);
        let missing = self.metadata.replication.write_set(entry).without(add.acked());
        self.slots.record_confirmed(entry, missing.without(self.metadata.last_fragment().vacant()));
        if let Some(change) = &mut self.change {
            change.keep(entry, add.data);
        }
        match self.caching.unsynced.checked_sub(1) {
            Some(rest) => self.caching.unsynced = rest,
            None => fx.push(LedgerEffect::Event(WriterEvent::Confirmed { ctx: add.ctx, entry })),
        }
    }
}
