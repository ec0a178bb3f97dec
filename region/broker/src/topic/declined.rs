//! Regions that do not want a topic any more.
//!
//! **What**  A region that deleted the topic refuses its link for good. Then the link ends here, and with it its cursor: nothing is
//! kept for that region. When the topic is there again the region opens a link of its own, by which this one knows; where regions
//! replicate one way only, it is asked again now and then.
//!
//! **Not here**  Why a region refuses (`deleted`).

use crate::io::BrokerEffect;
use crate::lazy_box::untouched;
use crate::stats::{ReplicatorHealth, ReplicatorStats, ReplicatorWatch};
use crate::topic::{Topic, TopicEnv};
use base::{Mono, RegionName};
use parity::{Lag, TopicLink};
use std::collections::BTreeMap;
use std::time::Duration;

/// How long a region is left alone that said no.
const RETRY_AFTER: Duration = Duration::from_secs(600);

/// Why a region said no, and when it is asked again.
#[derive(Debug)]
struct Decline {
    reason: String,
    retry_at: Mono,
    /// Its answer is not known yet.
    is_retrying: bool,
}

/// Those regions.
#[derive(Debug, Default)]
pub(crate) struct DeclinedRegions {
    by_region: BTreeMap<RegionName, Decline>,
}

untouched!(DeclinedRegions);

impl DeclinedRegions {
    pub(crate) fn contains(&self, region: &RegionName) -> bool {
        self.by_region.get(region).is_some_and(|decline| !decline.is_retrying)
    }

    /// Policies changed: perhaps the regions want it now.
    pub(crate) fn retry_all(&mut self) {
        self.by_region.values_mut().for_each(|decline| decline.is_retrying = true);
    }

    fn not_retrying(&self) -> impl Iterator<Item = (&RegionName, &Decline)> {
        self.by_region.iter().filter(|(_, decline)| !decline.is_retrying)
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.not_retrying().map(|(_, decline)| decline.retry_at).min()
    }

    /// What surveys say of these regions: nothing waits for them.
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

    /// What Pulsar's stats say of them.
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

impl Topic {
    /// A region refuses the topic for good.
    pub(super) fn handle_declined(&mut self, region: &RegionName, reason: String, env: &mut TopicEnv<'_>) {
        let text = format!("topic {} is no longer replicated to region {region}: {reason}", self.name);
        let decline = Decline { reason, retry_at: env.now.mono + RETRY_AFTER, is_retrying: false };
        if self.links.declined.by_region.insert(region.clone(), decline).is_none() {
            env.out.effect(BrokerEffect::Alarm { text });
        }
        self.drop_link(region, env);
        self.reconcile_backfill(env);
    }

    /// A region has the topic, whatever it said before.
    pub(super) fn clear_declined(&mut self, region: &RegionName, env: &mut TopicEnv<'_>) {
        if self.links.declined.if_used().is_some_and(|declined| declined.by_region.remove(region).is_some()) {
            self.reconcile_links(env);
        }
    }

    pub(super) fn on_declined_deadline(&mut self, env: &mut TopicEnv<'_>) {
        if self.links.declined.next_deadline().is_some_and(|at| at <= env.now.mono) {
            let declines = self.links.declined.by_region.values_mut();
            declines.for_each(|decline| decline.is_retrying |= decline.retry_at <= env.now.mono);
            self.reconcile_links(env);
        }
    }
}
