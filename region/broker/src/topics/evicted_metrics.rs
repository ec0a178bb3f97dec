//! The metrics of evicted topics, in the pages that follow those of the loaded ones.
//!
//! A scrape cannot hold a million topics. So each namespace lists those with the largest backlogs, and the others as sums.
//!
//! **Invariants**
//! - I1  each evicted topic is listed, or is in one sum.
//! - I2  up to [`LISTED_MAX`] topics are all listed. Beyond that, the namespaces list equally many.

use crate::topics::Topics;
use crate::topics::evicted::{NamespaceTopics, Place};
use api::admin_command::AdminReply;
use api::stats::{MetricsSource, SubscriptionMetrics, SubscriptionTraffic, TopicMetrics, TopicTraffic};
use base::{Domain, OwnerId, RegionName, SubscriptionName, TenantName, TopicName};
use context::BrokerContext;
use parity::Lag;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use topic::TopicEnv;
use topic::settings::TopicSettings;
use topic::summary::Summary;
use topic::summary::replicas::replicator_stats;

const LISTED_MAX: usize = 10_000;
/// The topics and subscriptions that one page reads, and those that it lists. Each takes about a millisecond.
const READ_WEIGHT_MAX: usize = 8_192;
const LISTED_WEIGHT_MAX: usize = 512;
/// Set in the cursors of these pages. No slot has it, and the shard's index is above it.
const CURSOR_BIT: u64 = 1 << 55;

/// The place at which a page begins, if it is one of evicted topics.
pub(crate) fn place_of(cursor: OwnerId) -> Option<Place> {
    let bits = (cursor.0 & CURSOR_BIT != 0).then_some(cursor.0 & !CURSOR_BIT)?;
    Some(Place { namespace: (bits >> 32) as u32, hash: bits as u32 })
}

pub(crate) fn cursor_at(place: Place) -> OwnerId {
    OwnerId(CURSOR_BIT | u64::from(place.namespace) << 32 | u64::from(place.hash))
}

impl Topics {
    pub(super) fn evicted_page(&self, tenant: Option<&TenantName>, from: Place, env: &TopicEnv<'_>) -> AdminReply {
        let share = match self.evicted.len() {
            ..=LISTED_MAX => usize::MAX,
            _ => (LISTED_MAX / self.evicted.namespace_count()).max(1), // I2
        };
        let mut list = Vec::new();
        let mut weight = 0;
        let mut next = None;
        for (id, namespace) in self.evicted.namespaces_from(from.namespace) {
            if weight >= READ_WEIGHT_MAX {
                next = Some(Place { namespace: id, hash: 0 });
                break;
            }
            weight += 1;
            if tenant.is_some_and(|tenant| tenant != namespace.name.tenant()) {
                continue;
            }
            let first = list.len();
            let hash = if id == from.namespace { from.hash } else { 0 };
            let rest = add_part(namespace, hash, share.min(namespace.len()), &mut weight, &mut list, env);
            for topic in &mut list[first..] {
                topic.namespace_counters = self.namespace_counters.of(&namespace.name);
                add_limits(topic, env.core);
            }
            if let Some(hash) = rest {
                next = Some(Place { namespace: id, hash });
                break;
            }
        }
        AdminReply::TopicMetrics { list, last: next.map(cursor_at) }
    }
}

/// Adds the topics from a hash on, of a namespace that lists `listed` of all. Returns the hash at which the next page begins.
fn add_part(
    namespace: &NamespaceTopics,
    from: u32,
    listed: usize,
    weight: &mut usize,
    list: &mut Vec<TopicMetrics>,
    env: &TopicEnv<'_>,
) -> Option<u32> {
    // The larger the listed fraction, the more a topic weighs.
    let factor = (READ_WEIGHT_MAX / LISTED_WEIGHT_MAX * listed / namespace.len()).max(1);
    let mut part = Vec::new();
    let mut last_hash = None;
    let mut rest = None;
    for (hash, local, topic) in namespace.from(from) {
        if *weight >= READ_WEIGHT_MAX && last_hash.is_some_and(|last| last != hash) {
            rest = Some(hash);
            break;
        }
        *weight += factor * (1 + topic.summary.subscriptions.len());
        last_hash = Some(hash);
        part.push((Reverse(topic.summary.backlog()), local, &topic.summary));
    }

    let count = (part.len() * listed).div_ceil(namespace.len());
    if count < part.len() {
        part.select_nth_unstable_by_key(count, |(backlog, local, _)| (*backlog, *local));
    }
    let (largest, others) = part.split_at(count);
    list.extend(largest.iter().filter_map(|(_, local, summary)| Some(summary.metrics(namespace.name_of(local)?, env))));
    if !others.is_empty() {
        list.push(sum(namespace, others.iter().map(|(.., summary)| *summary), env)); // I1
    }
    rest
}

fn sum<'a>(
    namespace: &NamespaceTopics,
    summaries: impl ExactSizeIterator<Item = &'a Summary>,
    env: &TopicEnv<'_>,
) -> TopicMetrics {
    let name = TopicName::min_in(Domain::Persistent, namespace.name.clone());
    let mut total = TopicMetrics::new(name, TopicTraffic::default());
    let topics = summaries.len() as u64;
    let mut subscriptions = 0;
    let mut backlog = 0;
    let mut lags = BTreeMap::<&RegionName, Lag>::new();
    for summary in summaries {
        for (region, replica) in summary.replicas(env.core) {
            lags.entry(region).or_default().add(replica.lag(env.now));
        }
        subscriptions += summary.subscriptions.len() as u64;
        backlog += summary.backlog();
        total.storage.storage_size += summary.storage_bytes;
        total.storage.offloaded_storage_size += summary.offloaded_bytes;
        total.storage.backlog_size += summary.backlog_bytes;
    }
    total.replication = lags.into_iter().map(|(region, lag)| replicator_stats(region, lag, env.core)).collect();
    total.source = MetricsSource::Sum { topics, subscriptions };
    if let Ok(name) = SubscriptionName::parse("all") {
        let mut all = SubscriptionMetrics::new(name, SubscriptionTraffic::default());
        all.is_internal = true;
        all.backlog.msg_backlog = backlog;
        all.backlog.msg_backlog_no_delayed = backlog;
        total.subscriptions.push(all);
    }
    total
}

/// The backlog quotas follow from the policies, so no summary has them.
fn add_limits(topic: &mut TopicMetrics, core: &BrokerContext) {
    let policies = TopicSettings::resolve(&topic.name, core).policies;
    let shown = |limit: Option<u64>| limit.and_then(|limit| i64::try_from(limit).ok()).unwrap_or(-1);
    topic.storage.backlog_quota_limit_size = shown(policies.backlog_by_bytes.limit_bytes);
    topic.storage.backlog_quota_limit_time = shown(policies.backlog_by_age.limit_s);
}
