//! Per-topic switchover status: work that must drain from this region, and entries received from other regions.
//!
//! **Out of scope**  Aggregation over topics and presentation (`admin`).

use crate::TopicEnv;
use crate::log::TopicLog;
use crate::publishing::Publishing;
use crate::replication::Replication;
use crate::replication::replicated::ReplicatedSubs;
use crate::stats::divergence::switchover_blockers;
use crate::stats::lags::lags;
use crate::subscriptions::Subscriptions;
use api::admin_command::{OriginWatermark, TopicDrain};
use base::RegionName;

/// The outstanding work of clients and replication.
pub(crate) fn drain_status(
    log: &TopicLog,
    subs: &Subscriptions,
    replication: &Replication,
    publishing: &Publishing,
    env: &TopicEnv<'_>,
) -> TopicDrain {
    let replicated = subs.by_id.values().filter(|sub| sub.merger.is_replicated());
    let is_replicated = |cursor| subs.of_cursor(log.ledger(), cursor).is_some_and(|sub| sub.merger.is_replicated());
    let in_txns = log.txns().open().filter(|txn| log.txns().acks().of(*txn).any(|(cursor, ..)| is_replicated(cursor)));
    let behind = lags(env.now, log, &replication.links, &publishing.queue)
        .into_iter()
        .map(|link| (link.region, (link.lag.messages, link.lag.bytes)));
    TopicDrain {
        producers: (publishing.producers.len() + publishing.producers.waiting()) as u64,
        publishing: publishing.queue.unanswered(),
        unacked: replicated.map(|sub| sub.unacked(log.ledger())).sum::<u64>() + in_txns.count() as u64,
        behind: behind.collect(),
        untold: unsynced_subscriptions(log, subs, &replication.replicated, env),
        blockers: switchover_blockers(env.now, env.core, log, subs, replication, &publishing.queue),
    }
}

/// Counts subscriptions with acks not yet replicated to the switchover target or, without one, to each connected region.
fn unsynced_subscriptions(
    log: &TopicLog,
    subs: &Subscriptions,
    replicated: &ReplicatedSubs,
    env: &TopicEnv<'_>,
) -> u64 {
    let to = env.core.primary_record(log.name().namespace()).and_then(|record| record.to.as_ref());
    let matters = |region: &&RegionName| to.map_or_else(|| env.core.is_region_up(region), |to| to == *region);
    log.settings().remote_regions.iter().filter(matters).map(|region| replicated.unsynced_to(region, subs)).sum()
}

/// How far this replica has received each other region's entries.
pub(crate) fn origin_watermarks(log: &TopicLog, env: &TopicEnv<'_>) -> Vec<OriginWatermark> {
    let origins = log.state().origins.iter().filter_map(|origin| {
        let from = env.core.region_names.get(&origin.region)?.clone();
        let stored_ms = log.state().received_ms.get(&origin.region).copied();
        Some(OriginWatermark { from, up_to: origin.position, stored_ms })
    });
    origins.collect()
}
