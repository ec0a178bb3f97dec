//! Geo-replication of non-persistent topics.
//!
//! [`NonPersistentTopic::forward`] sends each locally published message once to every reachable region of the topic. A message
//! for an unreachable region or a congested link is dropped and counted here.
//!
//! **Invariants**
//! - L1  messages from another region are not forwarded, so loops cannot form.
//! - L2  messages of one topic stay in order, because they share an ordering group.
//!
//! **Tests**  `region/broker/src/topic_tests/non_persistent_links.rs`.

use crate::TopicEnv;
use crate::non_persistent::{DropStats, NonPersistentTopic};
use api::io::BrokerEffect;
use api::stats::ReplicatorStats;
use api::stats::drops::{DropCounters, DropReason};
use api::usage::{Amount, Meter};
use base::{Mono, RegionName, TopicName};
use bytes::Bytes;
use context::limits::DispatchLimit;
use entry::EntryView;
use std::collections::BTreeMap;
use tenancy::topic_hash;
use wire::region::RegionFrame;

/// Ordering groups shared by all non-persistent topics. Bounded, because connections keep state per group.
const GROUPS: u64 = 256;
/// Far above link numbers, which are also used as groups.
const FIRST_GROUP: u64 = u64::MAX - GROUPS + 1;

/// Drop counters of a topic's remote regions.
#[derive(Debug, Default)]
pub(crate) struct RemoteDrops {
    /// Messages that were not sent to the region.
    by_region: BTreeMap<RegionName, DropCounters>,
}

impl RemoteDrops {
    fn record_drop(&mut self, region: &RegionName, now: Mono, messages: u32) {
        self.by_region.entry(region.clone()).or_default().record(now, DropReason::Region, messages);
    }
}

/// L2
fn group_of(topic: &TopicName) -> u64 {
    FIRST_GROUP + u64::from(topic_hash(topic)) % GROUPS
}

impl NonPersistentTopic {
    /// Forwards a locally published message after it was offered to the local subscriptions.
    pub(super) fn forward(&mut self, body: &Bytes, hints: &EntryView, env: &mut TopicEnv<'_>) {
        if self.settings.remote_regions.is_empty() {
            return;
        }
        let now = env.now.mono;
        let messages = hints.num_messages;
        let bytes = body.len() as u64;
        let is_target = |region: &&RegionName| {
            hints.replicate_to.is_empty() || hints.replicate_to.iter().any(|name| name == region.as_str().as_bytes())
        };
        let rates = self.settings.policies.rates.replication_path();
        for region in self.settings.remote_regions.iter().filter(is_target) {
            let mut limit = env.limits.replication(self.slot, &self.name, region, rates);
            let is_throttled = limit.as_ref().is_some_and(|limit| limit.blocked_until(now).is_some());
            if is_throttled || !env.core.is_region_up(region) {
                self.links.record_drop(region, now, messages);
                self.drops.record(now, DropReason::Region, messages);
                continue;
            }
            if let Some(limit) = &mut limit {
                limit.charge(now, messages, bytes);
            }
            self.meters.link(region).sent.record(now, messages, bytes);
            for meter in [Meter::ReplicatedOut, Meter::Egress] {
                self.usage[meter] += Amount::of(messages, body.len());
            }
            let frame = RegionFrame::NonPersistent { topic: self.name.clone(), messages, body: body.clone() };
            env.out.effect(BrokerEffect::Region { to: region.clone(), group: group_of(&self.name), frame });
        }
    }

    /// Counts messages from [`NonPersistentTopic::forward`] that a congested link dropped.
    pub fn handle_missed(&mut self, region: &RegionName, messages: u32, env: &TopicEnv<'_>) {
        self.links.record_drop(region, env.now.mono, messages);
        self.drops.record(env.now.mono, DropReason::Region, messages);
    }

    /// Replication stats by region.
    pub(super) fn replication(&self, env: &TopicEnv<'_>) -> BTreeMap<String, ReplicatorStats> {
        let now = env.now.mono;
        let of = |region: &RegionName| {
            let dropped: DropStats = self.links.by_region.get(region).map(|drops| drops.stats(now)).unwrap_or_default();
            let connected = env.core.is_region_up(region);
            let stats = ReplicatorStats { connected, dropped: Some(dropped), ..ReplicatorStats::default() };
            self.meters.with_traffic(now, region, stats)
        };
        self.settings.remote_regions.iter().map(|region| (region.to_string(), of(region))).collect()
    }
}
