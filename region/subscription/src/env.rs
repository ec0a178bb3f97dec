//! The environment of a subscription while it handles one input: the topic's log, the outbox, limits and request ids.

use crate::outflow::Outflow;
use base::lazy_box::LazyBox;
use base::{Effects, FixedMap, Now, Position, RegionId, RegionName, SubscriptionName, TopicName};
use context::limits::DispatchLimit;
use context::outbox::Outbox;
use managed::{Cursor, CursorId, ManagedEffect, ManagedLedger, Read, ReadId};
use std::collections::BTreeMap;

/// A subscription's number within its topic, from 1. Never reused while the topic is loaded.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SubId(pub u32);

impl SubId {
    /// Owns the requests that belong to no subscription.
    pub const TOPIC: Self = Self(0);
}

/// Allocates context ids for storage calls and maps pending reads to subscriptions.
///
/// A context carries the [`SubId`] in its upper 24 bits, so that the topic can route the completion.
#[derive(Debug, Default)]
pub struct StorageRequests {
    next: u64,
    reads: FixedMap<ReadId, SubId>,
}

const SEQ_BITS: u32 = 40;

/// While its tenant is short of memory, a subscription gets no new entry beyond this many unacknowledged ones, or holes.
pub(crate) const SHORT_ENTRIES_MAX: usize = 100;

impl StorageRequests {
    /// A fresh context for `sub`.
    pub fn context(&mut self, sub: SubId) -> u64 {
        self.next += 1;
        u64::from(sub.0) << SEQ_BITS | self.next
    }

    /// The subscription that owns this context.
    pub fn owner(ctx: u64) -> SubId {
        SubId(u32::try_from(ctx >> SEQ_BITS).unwrap_or(0))
    }

    pub fn expect_read(&mut self, read: ReadId, sub: SubId) {
        self.reads.insert(read, sub);
    }

    /// Removes a pending read and returns the subscription that issued it.
    pub fn take_read(&mut self, read: ReadId) -> Option<SubId> {
        self.reads.remove(&read)
    }
}

/// Present in the primary region of a protected namespace, from a failover until the next move.
#[derive(Clone, Copy, Debug)]
pub struct LateRule {
    /// Entries of other regions that were stored from then on are late. Unix milliseconds.
    pub since_ms: u64,
    pub message_bytes_max: usize,
}

/// A subscription's environment during one call.
pub struct Env<'a> {
    pub now: Now,
    pub ledger: &'a mut ManagedLedger,
    pub ledger_fx: &'a mut Effects<ManagedEffect>,
    pub out: &'a mut Outbox,
    pub requests: &'a mut StorageRequests,
    pub limit: &'a mut dyn DispatchLimit,
    /// Counts what is sent and what is acknowledged.
    pub outflow: &'a mut LazyBox<Outflow>,
    /// Regions that may have published entries here; their names are sent to consumers.
    pub regions: &'a BTreeMap<RegionId, RegionName>,
    /// The cursor that acknowledges the entries which compaction hides from `read_compacted` consumers.
    pub compaction_cursor: Option<CursorId>,
    pub compacted: &'a mut LazyBox<storage_index::compacted::CompactedLog>,
    pub delays: &'a mut LazyBox<storage_index::delay::DelayIndex>,
    pub txns: &'a mut LazyBox<txn::participant::Participant>,
    pub late: Option<LateRule>,
    /// The tenant's account allows no more traffic, so [`SHORT_ENTRIES_MAX`] applies.
    pub is_short_of_memory: bool,
    /// `-1` for a topic that is no partition; goes into every message id.
    pub partition: i32,
    /// Topic and subscription names for spans; `None` when tracing is off.
    pub traced: Option<(&'a TopicName, SubscriptionName)>,
}

impl Env<'_> {
    /// Whether the connection's window and its role's dispatch rate allow another entry.
    pub(crate) fn may_send_to(&self, conn: api::io::ConnId) -> bool {
        self.out.writable(conn) && self.limit.role_blocked_until(self.now.mono, conn).is_none()
    }

    /// Reads from the topic's log, up to the stable position; a pending read is routed back to `sub`.
    pub fn read(&mut self, sub: SubId, from: Position, entries_max: u32, bytes_max: u64) -> Read {
        let end = self.txns.as_used().and_then(txn::participant::Participant::first_unstable);
        self.read_before(end, sub, from, entries_max, bytes_max)
    }

    /// Like [`Self::read`], with the entries of open transactions.
    pub(crate) fn read_uncommitted(&mut self, sub: SubId, from: Position, entries_max: u32, bytes_max: u64) -> Read {
        let end = self.txns.as_used().and_then(txn::participant::Participant::first_unconfirmed);
        self.read_before(end, sub, from, entries_max, bytes_max)
    }

    fn read_before(
        &mut self,
        end: Option<Position>,
        sub: SubId,
        from: Position,
        mut entries_max: u32,
        bytes_max: u64,
    ) -> Read {
        if let Some(end) = end {
            let entries_from = |position: Position| self.ledger.chain().entries_after(position.previous());
            let readable = entries_from(from).saturating_sub(entries_from(end));
            entries_max = entries_max.min(u32::try_from(readable).unwrap_or(u32::MAX));
            if entries_max == 0 {
                return Read::AtTail;
            }
        }
        let read = self.ledger.read(self.now, from, entries_max, bytes_max, self.ledger_fx);
        if let Read::Pending(id) = &read {
            self.requests.expect_read(*id, sub);
        }
        read
    }
}

/// The cursor, which exists as long as the subscription does.
pub(crate) fn cursor<'e>(env: &'e Env<'_>, id: CursorId) -> Option<&'e Cursor> {
    env.ledger.cursor(id)
}

/// The last position up to which everything is acknowledged.
pub(crate) fn mark_delete(env: &Env<'_>, id: CursorId) -> Position {
    cursor(env, id).map_or(Position::EARLIEST, Cursor::mark_delete)
}
