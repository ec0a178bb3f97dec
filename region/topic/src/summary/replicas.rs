//! The part of a summary that describes the topic's replicas in other regions (ADR 0074).
//!
//! **Out of scope**  Whether those regions still have the replicas that the seals name (`broker::topics::comparisons`).

use crate::TopicEnv;
use crate::summary::Summary;
use api::admin_command::{OriginWatermark, TopicDrain};
use api::stats::ReplicatorStats;
use base::{Now, Position, RegionId, RegionName, Tenure, TopicName};
use context::BrokerContext;
use parity::{Lag, LocalSubscription, Obstacle, Severity, StateKind, TopicLink};
use serde::{Deserialize, Serialize};
use std::num::NonZeroU64;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplicationSummary {
    /// The tenure in which the namespace's standbys became exact copies, if they are.
    #[serde(rename = "copies", default, skip_serializing_if = "Option::is_none")]
    pub(crate) copies_since: Option<Tenure>,
    pub(crate) replicas: Box<[ReplicaSummary]>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplicaSummary {
    pub(crate) region: RegionId,
    /// The region has everything of this replica, as long as its own has the same seal. `None`: it was not connected.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seal: Option<NonZeroU64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) behind: Option<Box<Behind>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) received: Option<Received>,
}

/// What a region lacks that was not connected.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Behind {
    pub(crate) messages: u64,
    pub(crate) bytes: u64,
    /// When the oldest of those messages was stored, in Unix milliseconds.
    #[serde(rename = "since")]
    pub(crate) since_ms: u64,
    /// The log has entries that only this standby needs.
    #[serde(rename = "keeps")]
    pub(crate) keeps_entries: bool,
    #[serde(rename = "given_up")]
    pub(crate) is_given_up: bool,
}

/// The last entry that has come from a region.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Received {
    pub(crate) up_to: Position,
    /// Unix milliseconds.
    #[serde(rename = "at")]
    pub(crate) stored_ms: Option<u64>,
}

impl ReplicationSummary {
    pub(crate) fn copies_of(topic: &TopicName, core: &BrokerContext) -> Option<Tenure> {
        Some(core.log_copies(topic.namespace())?.first_tenure)
    }

    /// Its size in a box.
    pub(super) fn bytes(&self) -> usize {
        let behind = self.replicas.iter().filter(|replica| replica.behind.is_some()).count();
        size_of::<Self>() + size_of_val(&*self.replicas) + behind * size_of::<Behind>()
    }
}

impl ReplicaSummary {
    pub fn keeps_entries(&self) -> bool {
        self.behind.as_ref().is_some_and(|behind| behind.keeps_entries)
    }

    pub fn lag(&self, now: Now) -> Lag {
        let Some(behind) = self.behind.as_ref().filter(|behind| behind.messages > 0) else { return Lag::default() };
        Lag { messages: behind.messages, bytes: behind.bytes, age_ms: now.wall_ms.saturating_sub(behind.since_ms) }
    }
}

impl Summary {
    /// The other regions that had the topic when it was evicted.
    pub fn replicas<'a>(
        &'a self,
        core: &'a BrokerContext,
    ) -> impl Iterator<Item = (&'a RegionName, &'a ReplicaSummary)> {
        let all = self.replication.iter().flat_map(|replication| &replication.replicas);
        all.filter_map(|replica| Some((core.region_names.get(&replica.region)?, replica)))
    }

    /// A region's seal. It says nothing once the standbys have become exact copies, or have stopped being that.
    pub fn seal_with(&self, topic: &TopicName, region: &RegionName, core: &BrokerContext) -> Option<NonZeroU64> {
        if self.replication.as_ref()?.copies_since != ReplicationSummary::copies_of(topic, core) {
            return None;
        }
        self.replicas(core).find(|(name, _)| *name == region)?.1.seal
    }

    /// Called when a region has another replica than the seal names.
    pub fn remove_seal(&mut self, region: RegionId) {
        let all = self.replication.iter_mut().flat_map(|replication| &mut replication.replicas);
        all.filter(|replica| replica.region == region).for_each(|replica| replica.seal = None);
    }

    pub fn link_statuses(&self, now: Now, core: &BrokerContext) -> Vec<TopicLink> {
        let status = |(region, replica): (&RegionName, &ReplicaSummary)| {
            let lag = replica.lag(now);
            let is_stalled = !lag.is_zero() && !core.is_region_up(region);
            TopicLink {
                region: region.clone(),
                lag,
                error: is_stalled.then(|| link::NO_CONNECTION.to_owned()),
                progress_ms: None,
                is_deleted_there: false,
                is_diverged: false,
                blocks_publishing: false,
            }
        };
        self.replicas(core).map(status).collect()
    }

    pub(super) fn replicator_stats(&self, env: &TopicEnv<'_>) -> Vec<(String, ReplicatorStats)> {
        let replicas = self.replicas(env.core);
        replicas.map(|(region, replica)| replicator_stats(region, replica.lag(env.now), env.core)).collect()
    }

    /// What the loaded topic would report to a switchover, provided that the seals are confirmed.
    pub fn drain(&self, topic: &TopicName, env: &TopicEnv<'_>) -> TopicDrain {
        let mut drain = TopicDrain::default();
        for (region, replica) in self.replicas(env.core) {
            let lag = replica.lag(env.now);
            drain.behind.insert(region.clone(), (lag.messages, lag.bytes));
            if replica.behind.as_ref().is_some_and(|behind| behind.is_given_up) {
                drain.missing_in.push(given_up_standby(topic, region));
            }
        }
        for sub in self.subscriptions.iter().filter(|sub| sub.is_local) {
            drain.local_subscriptions.push(LocalSubscription {
                topic: topic.to_string(),
                name: sub.name.to_string(),
                backlog: sub.entries,
                has_consumers: false,
            });
        }
        drain
    }

    pub fn origin_watermarks(&self, core: &BrokerContext) -> Vec<OriginWatermark> {
        let watermark = |(from, replica): (&RegionName, &ReplicaSummary)| {
            let Received { up_to, stored_ms } = replica.received?;
            Some(OriginWatermark { from: from.clone(), up_to, stored_ms, is_rejoining: false })
        };
        self.replicas(core).filter_map(watermark).collect()
    }
}

pub(crate) fn given_up_standby(topic: &TopicName, to: &RegionName) -> (RegionName, Obstacle) {
    let what = format!("{topic} has given up region {to}, which was too far behind");
    let remedy = format!("start region {to} or make room in it, and wait until it has caught up");
    (to.clone(), Obstacle::new(StateKind::Messages, Severity::Loss, what, remedy).resolving_if(true))
}

/// The stats of evicted topics that have this lag in a region.
pub fn replicator_stats(region: &RegionName, lag: Lag, core: &BrokerContext) -> (String, ReplicatorStats) {
    let stats = ReplicatorStats {
        replication_backlog: lag.messages,
        replication_delay_in_seconds: lag.age_ms / 1000,
        connected: core.is_region_up(region),
        ..ReplicatorStats::default()
    };
    (region.to_string(), stats)
}
