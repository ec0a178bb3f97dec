//! Merges the replies of a node's shards. Figures that exist once per node come from shard 0, whose reply is the first.

use api::admin_command::{AdminReply, BrokerStats};
use api::stats::{Counters, TopicMetrics};
use api::throttling::Throttling;
use base::{NamespaceName, NodeId};
use std::collections::BTreeMap;
use tenancy::Directory;

/// Each namespace's counters on the node, and those that each shard last reported. The totals never decrease when bundles move.
#[derive(Debug, Default)]
pub(super) struct NamespaceTotals(BTreeMap<NamespaceKey, (Counters, BTreeMap<NodeId, Counters>)>);

/// With the creation time of its tenant, so that a later tenant of that name starts at zero.
type NamespaceKey = (NamespaceName, Option<u64>);

fn key_of(namespace: &NamespaceName, directory: &Directory) -> NamespaceKey {
    (namespace.clone(), directory.tenant(namespace.tenant()).and_then(|tenant| tenant.created_ms))
}

impl NamespaceTotals {
    /// Replaces a shard's counters for the topic's namespace with those of the node.
    pub(super) fn apply(&mut self, shard: NodeId, topic: &mut TopicMetrics, directory: &Directory) {
        let (total, reported) = self.0.entry(key_of(topic.name.namespace(), directory)).or_default();
        let before = reported.insert(shard, topic.namespace_counters).unwrap_or_default();
        total.add_growth(&before, &topic.namespace_counters);
        topic.namespace_counters = *total;
    }

    pub(super) fn forget_deleted(&mut self, directory: &Directory) {
        self.0.retain(|key, _| directory.namespace(&key.0).is_some() && *key == key_of(&key.0, directory));
    }
}

/// Adds the named fields of one value to those of another.
macro_rules! add {
    ($sum:expr, $more:expr; $($field:ident),*) => { $($sum.$field += $more.$field;)* };
}

pub(super) fn replies(mut first: AdminReply, next: AdminReply) -> AdminReply {
    match (&mut first, next) {
        (AdminReply::BrokerStats(sum), AdminReply::BrokerStats(more)) => add_stats(sum, &more),
        (AdminReply::IsCreatingTopics(any), AdminReply::IsCreatingTopics(more)) => *any |= more,
        (AdminReply::DamagedTopics(all), AdminReply::DamagedTopics(more)) => all.extend(more),
        // Every shard has the load reports of all; only the owner knows of traffic since then.
        (AdminReply::HottestBundle(known), AdminReply::HottestBundle(recent)) => *known = known.or(recent),
        (AdminReply::Survey { list, .. }, AdminReply::Survey { list: more, .. }) => {
            list.extend(more);
            list.sort_by(|one, other| (&one.0, one.1.is_err()).cmp(&(&other.0, other.1.is_err())));
            list.dedup_by(|one, other| one.0 == other.0);
        }
        (AdminReply::Throttling(sums), AdminReply::Throttling(more)) => {
            let mut more: BTreeMap<_, _> = more.into_iter().collect();
            for (tenant, sum) in sums {
                if let Some(more) = more.remove(tenant) {
                    add_throttling(sum, more);
                }
            }
        }
        (_, failure @ AdminReply::Failed(_)) => return failure,
        _ => (),
    }
    first
}

fn add_stats(sum: &mut BrokerStats, more: &BrokerStats) {
    add!(sum, more; connections, topics, cache_bytes, pending_publish_bytes, publishes_total, publish_latency_us_total);
    add!(sum, more; evicted_topics, evictions_total, reloads_total, evicted_services);
    add!(sum, more; truncated_topics, damaged_topics, recorded_losses);
    add!(sum.offloader, more.offloader; stalled_topics);
    add!(sum.cache, more.cache; hits_rate, hits_throughput, misses_rate, misses_throughput, evictions);
    add!(sum.offloader.uploader, more.offloader.uploader;
        waiting_ledgers, uploaded_ledgers, uploaded_bytes, verified_ledgers, damaged_ledgers, failed_ledgers);
    add!(sum.primaries, more.primaries; waiting_lookups, redirected_total, redirected_consumers_total);
    add!(sum.balance.assigned, more.balance.assigned; done, skipped, failed);
    add!(sum.balance.split, more.balance.split; done, skipped, failed);
    for (own, other) in sum.coordinators.iter_mut().zip(more.coordinators) {
        *own = own.or(other);
    }
}

fn add_throttling(sum: &mut Throttling, more: Throttling) {
    add!(sum, more; held_bytes, unstored_bytes, cached_bytes, unsent_bytes);
    // A shard with topics of the tenant already counts the usage of all others.
    for (own, other) in sum.quotas.iter_mut().zip(more.quotas) {
        if (own.limit, own.unit) == (other.limit, other.unit) && own.used < other.used {
            *own = other;
        }
    }
    for other in more.throttles {
        match sum.throttles.iter_mut().find(|own| own.limit == other.limit && own.owner == other.owner) {
            Some(own) => {
                own.active |= other.active;
                own.since = own.since.min(other.since);
                own.times += other.times;
                own.longest_wait_ms = own.longest_wait_ms.max(other.longest_wait_ms);
            }
            None => sum.throttles.push(other),
        }
    }
}
