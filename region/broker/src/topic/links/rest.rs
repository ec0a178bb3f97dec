//! Links of a topic that nobody uses rest: they are closed and keep their cursors. So other regions learn that this one can do without
//! the topic, and it does not bring back what they delete.
//!
//! **Not here**  When they rest, and what follows (`upkeep::idle`).

use super::OutLink;
use crate::core::Core;
use crate::topic::{Topic, TopicEnv};

impl Topic {
    /// Whether a link is awake although every region has everything.
    pub(crate) fn may_rest_links(&self) -> bool {
        let is_done = |link: &OutLink| {
            let cursor = self.ledger.cursor(link.cursor).filter(|_| link.creating.is_none());
            cursor.is_some_and(|cursor| self.ledger.entries_after(cursor.mark_delete()) == 0)
        };
        self.links.out.values().any(|link| !link.is_resting) && self.links.out.values().all(is_done)
    }

    pub(crate) fn rest_links(&mut self, env: &mut TopicEnv<'_>) {
        for region in self.links.out.keys().cloned().collect::<Vec<_>>() {
            self.with_sender(&region, env, |sender, _, fx| sender.close("nobody uses the topic here", fx));
            if let Some(link) = self.links.out.get_mut(&region) {
                (link.sender, link.reading, link.is_resting) = (None, None, true);
            }
        }
    }

    /// Wakes the links; false when none rested.
    pub(crate) fn end_rest_of_links(&mut self, env: &mut TopicEnv<'_>) -> bool {
        let rested = self.links.out.values().any(|link| link.is_resting);
        if rested {
            self.links.out.values_mut().for_each(|link| link.is_resting = false);
            self.reconcile_links(env);
        }
        rested
    }

    /// Whether all other regions can be reached, and no link leads to them or from them.
    pub(crate) fn is_left_alone(&self, core: &Core) -> bool {
        let links = &self.links;
        links.incoming.is_empty()
            && self.settings.remote_regions.iter().all(|region| {
                let rests = links.out.get(region).is_some_and(|link| link.is_resting);
                core.is_region_up(region) && (rests || links.unwanted.contains(region))
            })
    }
}
