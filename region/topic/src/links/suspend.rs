//! Suspension of an inactive topic's links: they close but keep their cursors. Other regions thereby learn that this one does not
//! need the topic, and this one does not recreate it after they delete it.
//!
//! **Out of scope**  When links are suspended, and what follows (`upkeep::idle`).

use super::OutLink;
use crate::{Topic, TopicEnv};
use context::BrokerContext;

impl Topic {
    /// Whether a link is still active although every region has all entries.
    pub fn may_suspend_links(&self) -> bool {
        let is_done = |link: &OutLink| {
            let cursor = self.ledger.cursor(link.cursor).filter(|_| link.creating.is_none());
            cursor.is_some_and(|cursor| self.ledger.entries_after(cursor.mark_delete()) == 0)
        };
        self.links.out.values().any(|link| !link.is_suspended) && self.links.out.values().all(is_done)
    }

    pub fn suspend_links(&mut self, env: &mut TopicEnv<'_>) {
        for region in self.links.out.keys().cloned().collect::<Vec<_>>() {
            self.with_sender(&region, env, |sender, _, fx| sender.close("the topic is inactive in this region", fx));
            if let Some(link) = self.links.out.get_mut(&region) {
                (link.sender, link.reading, link.is_suspended) = (None, None, true);
            }
        }
    }

    /// Resumes the links; false if none was suspended.
    pub fn resume_links(&mut self, env: &mut TopicEnv<'_>) -> bool {
        let was_suspended = self.links.out.values().any(|link| link.is_suspended);
        if was_suspended {
            self.links.out.values_mut().for_each(|link| link.is_suspended = false);
            self.reconcile_links(env);
        }
        was_suspended
    }

    /// Whether all other regions are reachable and no link to or from them is active.
    pub fn has_no_active_links(&self, core: &BrokerContext) -> bool {
        let links = &self.links;
        links.incoming.is_empty()
            && self.settings.remote_regions.iter().all(|region| {
                let is_idle = links.out.get(region).is_some_and(|link| link.is_suspended);
                core.is_region_up(region) && (is_idle || links.declined.contains(region))
            })
    }
}
