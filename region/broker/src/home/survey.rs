//! What stands between a topic and its leaving this region, and what this region has of others.
//!
//! **Not here**  Sums over topics and words (`admin`).

use crate::admin_command::{TopicDrain, TopicHeard};
use crate::topic::{Topic, TopicEnv, divergence};
use base::RegionName;

impl Topic {
    /// What clients and other regions have not finished with.
    pub(crate) fn drain(&self, env: &TopicEnv<'_>) -> TopicDrain {
        let replicated = self.subs.by_id.values().filter(|sub| sub.is_replicated());
        let behind = self.lags(env.now).into_iter().map(|link| (link.region, (link.lag.messages, link.lag.bytes)));
        TopicDrain {
            producers: (self.producers.len() + self.producers.waiting()) as u64,
            publishing: self.publishing.unanswered(),
            unacked: replicated.map(|sub| sub.unacked(&self.ledger)).sum(),
            behind: behind.collect(),
            untold: self.untold(env),
            blockers: divergence::move_blockers(self, env.now, env.core),
        }
    }

    /// Subscriptions of whose acknowledgements a region lacks some: the one that the namespace moves to, or else every one that is
    /// connected.
    fn untold(&self, env: &TopicEnv<'_>) -> u64 {
        let to = env.core.home_record(self.name.namespace()).and_then(|record| record.to.as_ref());
        let matters = |region: &&RegionName| to.map_or_else(|| env.core.is_region_up(region), |to| to == *region);
        self.settings.remote_regions.iter().filter(matters).map(|region| self.untold_to(region)).sum()
    }

    /// How far this copy of the topic has the entries of other regions.
    pub(crate) fn heard(&self, env: &TopicEnv<'_>) -> Vec<TopicHeard> {
        let origins = self.log.origins.iter().filter_map(|origin| {
            let from = env.core.region_names.get(&origin.region)?.clone();
            let stored_ms = self.log.heard_ms.get(&origin.region).copied();
            Some(TopicHeard { from, up_to: origin.position, stored_ms })
        });
        origins.collect()
    }
}
