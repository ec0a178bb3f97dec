//! Regions that have declined replication of a topic.
//!
//! A region that deleted the topic rejects its link permanently. The link and its cursor are then dropped, so nothing is retained
//! for that region. If the topic is recreated there, the region opens its own link, which resumes ours. For one-way replication,
//! the link is also retried periodically.
//!
//! **Out of scope**  Why a region declines (`deleted`).

use crate::TopicEnv;
use crate::log::TopicLog;
use crate::replication::Replication;
use crate::subscriptions::Subscriptions;
use api::io::BrokerEffect;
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

impl Replication {
    /// Handles a region's permanent rejection of the topic.
    pub(crate) fn handle_declined(
        &mut self,
        region: &RegionName,
        reason: String,
        log: &mut TopicLog,
        subs: &mut Subscriptions,
        env: &mut TopicEnv<'_>,
    ) {
        let text = format!("topic {} is no longer replicated to region {region}: {reason}", log.name());
        let decline = Decline { reason, retry_at: env.now.mono + RETRY_AFTER, is_retrying: false };
        if self.links.declined.or_default().by_region.insert(region.clone(), decline).is_none() {
            env.out.effect(BrokerEffect::Alarm { text });
        }
        self.drop_link(region, log, subs, env);
        self.links.reconcile_backfill(log, env);
    }

    /// Resumes replication to a region that has the topic again.
    pub(crate) fn clear_declined(
        &mut self,
        region: &RegionName,
        log: &mut TopicLog,
        subs: &mut Subscriptions,
        env: &mut TopicEnv<'_>,
    ) {
        if self.links.declined.if_used().is_some_and(|declined| declined.by_region.remove(region).is_some()) {
            self.reconcile_links(log, subs, env);
        }
    }

    pub(crate) fn on_declined_deadline(
        &mut self,
        log: &mut TopicLog,
        subs: &mut Subscriptions,
        env: &mut TopicEnv<'_>,
    ) {
        if self.links.declined.next_deadline().is_some_and(|at| at <= env.now.mono) {
            let declines = self.links.declined.or_default().by_region.values_mut();
            declines.for_each(|decline| decline.is_retrying |= decline.retry_at <= env.now.mono);
            self.reconcile_links(log, subs, env);
        }
    }
}
