//! Suspension of an inactive topic's links: they close but keep their cursors. Other regions thereby learn that this one does not
//! need the topic, and this one does not recreate it after they delete it.
//!
//! **Out of scope**  When links are suspended, and what follows (`upkeep::idle`).

use crate::log::TopicLog;
use crate::replication::links::{Links, OutLink};
use base::RegionName;
use context::BrokerContext;

impl Links {
    /// Whether a link is still active although every region has all entries.
    pub fn may_suspend_links(&self, log: &TopicLog) -> bool {
        let is_done = |link: &OutLink| {
            let cursor = log.ledger().cursor(link.cursor).filter(|_| link.creating.is_none());
            cursor.is_some_and(|cursor| log.chain().entries_after(cursor.mark_delete()) == 0)
        };
        self.out.values().any(|link| !link.is_suspended) && self.out.values().all(is_done)
    }

    /// Whether the link to a region is suspended. That region had all entries then, and a new one resumes the link.
    pub fn is_suspended(&self, region: &RegionName) -> bool {
        self.out.get(region).is_some_and(|link| link.is_suspended)
    }

    /// Whether all other regions are reachable and no link to or from them is active.
    pub fn has_no_active_links(&self, core: &BrokerContext, log: &TopicLog) -> bool {
        self.incoming.is_empty()
            && log.settings().remote_regions.iter().all(|region| {
                core.is_region_up(region) && (self.is_suspended(region) || self.declined.contains(region))
            })
    }
}
