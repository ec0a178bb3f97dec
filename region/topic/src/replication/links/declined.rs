//! Regions that have declined replication of a topic.
//!
//! A region that deleted the topic rejects its link permanently. The link and its cursor are then dropped, so nothing is retained
//! for that region. If the topic is recreated there, the region opens its own link, which resumes ours. For one-way replication,
//! the link is also retried periodically.
//!
//! **Out of scope**  Why a region declines (`deleted`).

use api::stats::{ReplicatorHealth, ReplicatorStats, ReplicatorWatch};
use base::{Mono, RegionName, untouched};
use parity::{Lag, TopicLink};
use std::collections::BTreeMap;
use std::time::Duration;

/// Delay before the link to a declining region is retried.
pub(crate) const RETRY_AFTER: Duration = Duration::from_secs(600);

/// A region's reason for declining, and the time of the next retry.
#[derive(Debug)]
struct Decline {
    reason: String,
    retry_at: Mono,
    /// A retry has started and has no response yet.
    is_retrying: bool,
}

/// The regions that have declined a topic.
#[derive(Debug, Default)]
pub(crate) struct DeclinedRegions {
    by_region: BTreeMap<RegionName, Decline>,
}

untouched!(DeclinedRegions);

impl DeclinedRegions {
    pub(crate) fn contains(&self, region: &RegionName) -> bool {
        self.by_region.get(region).is_some_and(|decline| !decline.is_retrying)
    }

    /// True if the region had not declined before.
    pub(crate) fn insert(&mut self, region: &RegionName, reason: String, now: Mono) -> bool {
        let decline = Decline { reason, retry_at: now + RETRY_AFTER, is_retrying: false };
        self.by_region.insert(region.clone(), decline).is_none()
    }

    pub(crate) fn remove(&mut self, region: &RegionName) -> bool {
        self.by_region.remove(region).is_some()
    }

    pub(crate) fn retry_due(&mut self, now: Mono) {
        self.by_region.values_mut().for_each(|decline| decline.is_retrying |= decline.retry_at <= now);
    }

    /// Retries all regions, after a policy change.
    pub(crate) fn retry_all(&mut self) {
        self.by_region.values_mut().for_each(|decline| decline.is_retrying = true);
    }

    fn not_retrying(&self) -> impl Iterator<Item = (&RegionName, &Decline)> {
        self.by_region.iter().filter(|(_, decline)| !decline.is_retrying)
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.not_retrying().map(|(_, decline)| decline.retry_at).min()
    }

    /// The link status of these regions, which have no lag.
    pub(crate) fn links(&self) -> impl Iterator<Item = TopicLink> + '_ {
        self.not_retrying().map(|(region, _)| TopicLink {
            region: region.clone(),
            lag: Lag::default(),
            error: None,
            progress_ms: None,
            is_deleted_there: true,
            is_diverged: false,
            blocks_publishing: false,
        })
    }

    /// These regions in the format of Pulsar's replicator stats.
    pub(crate) fn stats(&self) -> impl Iterator<Item = (String, ReplicatorStats)> + '_ {
        self.not_retrying().map(|(region, decline)| {
            let health = ReplicatorHealth { healthy: true, message: Some(decline.reason.clone()) };
            let watch = ReplicatorWatch {
                replicator_state: Some("TERMINATED".to_owned()),
                producer_state: Some("TERMINATED".to_owned()),
                replicator_health: Some(health),
                ..ReplicatorWatch::default()
            };
            (region.to_string(), ReplicatorStats { watch: Some(watch), ..ReplicatorStats::default() })
        })
    }
}
