//! Per-topic switchover status: work that must drain from this region, and entries received from other regions.
//!
//! **Out of scope**  Aggregation over topics and presentation (`admin`).

use crate::TopicEnv;
use crate::data_path::DataPath;
use crate::log::TopicLog;
use crate::stats::divergence::switchover_blockers;
use crate::stats::lags::lags;
use api::admin_command::{OriginWatermark, TopicDrain};
use base::RegionName;

/// The outstanding work of clients and replication.
pub(crate) fn drain_status(path: &DataPath, env: &TopicEnv<'_>) -> TopicDrain {
    let DataPath { log, subs, .. } = path;
    let replicated = subs.by_id.values().filter(|sub| sub.merger.is_replicated());
    let is_replicated = |cursor| subs.of_cursor(log.ledger(), cursor).is_some_and(|sub| sub.merger.is_replicated());
    let in_txns = log.txns().open().filter(|txn| log.txns().acks().of(*txn).any(|(cursor, ..)| is_replicated(cursor)));
    let behind = lags(env.now, path).into_iter().map(|link| (link.region, (link.lag.messages, link.lag.bytes)));
    TopicDrain {
        producers: (path.publishing.producers.len() + path.publishing.producers.waiting()) as u64,
        publishing: path.publishing.queue.unanswered(),
        unacked: replicated.map(|sub| sub.unacked(path.log.ledger())).sum::<u64>() + in_txns.count() as u64,
        behind: behind.collect(),
        untold: unsynced_subscriptions(path, env),
        blockers: switchover_blockers(env.now, env.core, path),
    }
}

/// Counts subscriptions with acks not yet replicated to the switchover target or, without one, to each connected region.
fn unsynced_subscriptions(path: &DataPath, env: &TopicEnv<'_>) -> u64 {
    let DataPath { log, subs, replication, .. } = path;
    let to = env.core.primary_record(log.name().namespace()).and_then(|record| record.to.as_ref());
    let matters = |region: &&RegionName| to.map_or_else(|| env.core.is_region_up(region), |to| to == *region);
    log.settings()
        .remote_regions
        .iter()
        .filter(matters)
        .map(|region| replication.replicated.unsynced_to(region, subs))
        .sum()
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
