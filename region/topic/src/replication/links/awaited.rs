//! What a link does about the entries that its region should get from third regions.
//!
//! Each region sends only what it has published. So a region that is added or was away would store a namespace's history
//! grouped by origin, and would never get the entries that only another replica retains.
//!
//! **Invariants**
//! - I1  where [`has_one_order`] holds, a link passes an entry only when its region has all earlier entries of other origins. It stops
//!   waiting after [`WAIT_MAX`] without progress, and after [`STOPS_MAX`] stops until it has caught up.
//! - I2  this region backfills the entries that their origin does not send within [`STALL_TIME`]. Without protection the origin may
//!   retain older ones, which the backfill would skip, so it gets [`UNPROTECTED_STALL_TIME`].
//!
//! **Tests**  `region/broker/src/topic_tests/backfill.rs`.

use crate::log::{TopicLog, origin_offset};
use base::{Mono, Position, RegionId};
use context::BrokerContext;
use link::BackfillRetention;
use std::time::Duration;

/// A region reports its positions once a second.
const STALL_TIME: Duration = Duration::from_secs(3);
const UNPROTECTED_STALL_TIME: Duration = Duration::from_secs(600);
/// Each stop waits for a report. A history with more changes of origin is that of several writers, and has no common order.
const STOPS_MAX: u32 = 32;
const WAIT_MAX: Duration = Duration::from_secs(30);
/// A link that waits is woken by the region's report, and otherwise looks again after this time.
pub(crate) const RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// Whether all regions are to store the entries in one order: the namespace is protected, or consumers keep offsets through a move.
pub(crate) fn has_one_order(log: &TopicLog, core: &BrokerContext) -> bool {
    origin_offset::has_one_writer(log, core)
        && (log.settings().policies.is_protected || origin_offset::is_tracked(log, core))
}

/// The wait of a connected region for the entries of one origin.
#[derive(Debug)]
struct Wait {
    origin: RegionId,
    /// The origin's last entry there, and since when.
    arrived: Option<Position>,
    since: Mono,
    /// `None` once that time has passed.
    stalled_at: Option<Mono>,
}

#[derive(Debug, Default)]
pub(crate) struct Awaited {
    pub entries: BackfillRetention,
    wait: Option<Box<Wait>>,
    /// The link has stopped at a later entry, until those of this origin have arrived.
    blocked_by: Option<RegionId>,
    /// Since the link has last read to the end of the log.
    stops: u32,
}

impl Awaited {
    /// Called when entries were added or have arrived. `arrived` is `None` while the region is not connected.
    pub(crate) fn track(
        &mut self,
        now: Mono,
        is_protected: bool,
        arrived: Option<impl Fn(RegionId) -> Option<Position>>,
    ) {
        let Some((origin, arrived)) = self.entries.first_origin().zip(arrived) else {
            self.wait = None;
            return;
        };
        let arrived = arrived(origin);
        if self.wait.as_ref().is_none_or(|wait| (wait.origin, wait.arrived) != (origin, arrived)) {
            let stalled_at = Some(now + if is_protected { STALL_TIME } else { UNPROTECTED_STALL_TIME });
            self.wait = Some(Box::new(Wait { origin, arrived, since: now, stalled_at }));
        }
    }

    pub(crate) fn record_blocked(&mut self) {
        if self.blocked_by.is_none() {
            self.stops += 1;
        }
        self.blocked_by = self.entries.first_origin();
    }

    pub(crate) fn record_caught_up(&mut self) {
        self.stops = 0;
    }

    /// True once the entries that the link has stopped for have arrived.
    pub(crate) fn take_unblocked(&mut self) -> bool {
        let has_arrived = self.blocked_by.is_some_and(|origin| self.entries.entries_of(origin) == 0);
        if has_arrived {
            self.blocked_by = None;
        }
        has_arrived
    }

    /// Whether the entries keep their order (I1).
    pub(crate) fn keeps_order(&self, now: Mono) -> bool {
        self.stops <= STOPS_MAX
            && self.wait.as_ref().is_none_or(|wait| now < wait.since + WAIT_MAX)
            && !base::seeded::is_active("OriginsUnordered")
    }

    /// An origin that is only slow is left alone, unless the link waits for it.
    fn needing_help(&self) -> Option<&Wait> {
        self.wait.as_deref().filter(|wait| self.blocked_by.is_some() || wait.arrived.is_none())
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.needing_help()?.stalled_at
    }

    /// True if the wait has become stalled.
    pub(crate) fn on_deadline(&mut self, now: Mono) -> bool {
        let is_due = self.next_deadline().is_some_and(|due| due <= now);
        if is_due && let Some(wait) = &mut self.wait {
            wait.stalled_at = None;
        }
        is_due
    }

    /// The origin whose entries this region is to backfill (I2).
    pub(crate) fn stalled_origin(&self) -> Option<RegionId> {
        self.needing_help().filter(|wait| wait.stalled_at.is_none()).map(|wait| wait.origin)
    }
}
