//! Per-topic switchover status: work that must drain from this region, and entries received from other regions.
//!
//! **Out of scope**  Aggregation over topics and presentation (`admin`).

use crate::{Topic, TopicEnv, divergence};
use api::admin_command::{OriginWatermark, TopicDrain};
use base::RegionName;

impl Topic {
    /// The outstanding work of clients and replication.
    pub(crate) fn drain_status(&self, env: &TopicEnv<'_>) -> TopicDrain {
        let replicated = self.subs.by_id.values().filter(|sub| sub.is_replicated());
        let behind = self.lags(env.now).into_iter().map(|link| (link.region, (link.lag.messages, link.lag.bytes)));
        TopicDrain {
            producers: (self.producers.len() + self.producers.waiting()) as u64,
            publishing: self.publishing.unanswered(),
            unacked: replicated.map(|sub| sub.unacked(&self.ledger)).sum(),
            behind: behind.collect(),
            untold: self.unsynced_subscriptions(env),
            blockers: divergence::switchover_blockers(self, env.now, env.core),
        }
    }

    /// Counts subscriptions with acks not yet replicated to the switchover target or, without one, to each connected region.
    fn unsynced_subscriptions(&self, env: &TopicEnv<'_>) -> u64 {
        let to = env.core.primary_record(self.name.namespace()).and_then(|record| record.to.as_ref());
        let matters = |region: &&RegionName| to.map_or_else(|| env.core.is_region_up(region), |to| to == *region);
        self.settings.remote_regions.iter().filter(matters).map(|region| self.unsynced_to(region)).sum()
    }

    /// How far this replica has received each other region's entries.
    pub(crate) fn origin_watermarks(&self, env: &TopicEnv<'_>) -> Vec<OriginWatermark> {
        let origins = self.log.origins.iter().filter_map(|origin| {
            let from = env.core.region_names.get(&origin.region)?.clone();
            let stored_ms = self.log.received_ms.get(&origin.region).copied();
            Some(OriginWatermark { from, up_to: origin.position, stored_ms })
        });
        origins.collect()
    }
}
