//! What a former primary knows that its successor had (ADR 0065, section 7).
//!
//! The target of a switchover has the whole log. If its offer later lacks a part of that, it runs on old disks. The former primary then
//! keeps its log, because those entries are no tail: clients have read them, and would get them again as late messages.
//!
//! **Tests**  `region/broker/src/topic_tests/copies/rejoin.rs`.

use crate::log::TopicLog;
use crate::log::copy::put;
use crate::log::requests::Requester;
use base::{Now, Position, RegionName};
use context::BrokerContext;
use link::copy::ends::{self, Comparison};
use managed::CursorId;
use wire::region::CopyOffer;

/// The last position that the next primary has confirmed as a standby.
pub(super) const KEY: &[u8] = b"u";

impl TopicLog {
    /// Called in a former primary before it deletes the cursor of its link to `region`.
    pub(crate) fn note_handed_over(&mut self, region: &RegionName, cursor: CursorId, now: Now, core: &BrokerContext) {
        let is_successor = self.copy_role().is_some_and(|role| core.region_number(region) == Some(role.primary));
        let Some(confirmed) = self.ledger.cursor(cursor).map(managed::Cursor::mark_delete) else { return };
        if is_successor && is_without_failover_since(confirmed, self, core) {
            // After a failure, the cursor is not deleted either.
            let _ = self.write_owner_records(Requester::Log, now, vec![put(KEY, &confirmed)]);
        }
    }

    /// Whether the new primary's offer lacks entries that it confirmed while it was this region's standby.
    pub(crate) fn has_handed_over_more(&self, offer: &CopyOffer, core: &BrokerContext) -> bool {
        let Some(confirmed) = self.decode_record::<Position>(KEY) else { return false };
        let Comparison::Diverged { last_common } = ends::compare(&self.tenure_ends(), offer) else { return false };
        // Entries are counted, because several positions name the gap between two ledgers.
        let lacks_confirmed = self.chain().entries_after(last_common) > self.chain().entries_after(confirmed);
        lacks_confirmed && is_without_failover_since(confirmed, self, core)
    }
}

/// A failover may choose a region that has lost entries, and the others must then follow it.
fn is_without_failover_since(position: Position, log: &TopicLog, core: &BrokerContext) -> bool {
    let tenure = position.ledger.tenure();
    let copies = core.log_copies(log.name().namespace());
    copies.is_some_and(|copies| copies.failover.max(copies.first_tenure) <= tenure)
}
